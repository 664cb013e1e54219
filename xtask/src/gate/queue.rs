//! Runs parts side by side, as far as their locks and their loads permit.

use std::io;
use std::sync::mpsc;

use super::part::{Load, Part};

/// How many parts may run at a time.
#[derive(Clone, Copy)]
pub struct Capacity {
    pub parts: usize,
    /// How many of them may keep processors busy. As many again may do so at a low priority.
    pub computing: usize,
}

impl Capacity {
    /// Labs mostly wait, and they miss their timeouts unless half of the processors are left for them.
    pub fn of(processors: usize) -> Capacity {
        Capacity { parts: 3 * processors, computing: processors.div_ceil(2) }
    }

    fn admits(self, part: &Part, running: &[&Part]) -> bool {
        let conflicts =
            |other: &&Part| other.lock == part.lock || [other.load, part.load].contains(&Load::Alone);
        let alike = running.iter().filter(|other| other.load == part.load).count();

        running.len() < self.parts
            && !running.iter().any(conflicts)
            && (part.load == Load::Waits || alike < self.computing)
    }
}

/// Always starts the first waiting part that fits. After an error, it only lets the running parts end.
pub fn run(
    mut waiting: Vec<&Part>,
    capacity: Capacity,
    work: impl Fn(&Part) -> io::Result<()> + Sync,
) -> io::Result<()> {
    let (sender, ended) = mpsc::channel();
    let mut running: Vec<&Part> = Vec::new();

    std::thread::scope(|scope| {
        loop {
            while let Some(position) = waiting.iter().position(|part| capacity.admits(part, &running)) {
                let part = waiting.remove(position);
                running.push(part);

                let sender = sender.clone();
                let work = &work;
                scope.spawn(move || sender.send((&part.name, work(part))).is_ok());
            }
            if running.is_empty() {
                return Ok(());
            }

            let (name, result) = ended.recv().map_err(io::Error::other)?;
            result?;
            running.retain(|part| part.name != *name);
        }
    })
}

#[cfg(test)]
mod tests {
    use std::process::Command;
    use std::sync::Mutex;
    use std::time::Duration;

    use super::*;
    use crate::gate::inputs::Inputs;

    fn part(name: &str, load: Load) -> Part {
        Part::new(name, 1, load, Inputs::EVERYTHING, Command::new("true")).with_group_lock()
    }

    #[test]
    fn a_part_waits_for_its_lock_and_for_room() {
        let capacity = Capacity { parts: 3, computing: 1 };
        let [lab, same_lock, other_lab] = ["a/1", "a/2", "b"].map(|name| part(name, Load::Waits));
        let [busy, other_busy] = ["c", "d"].map(|name| part(name, Load::Computes));
        let alone = part("e", Load::Alone);

        assert!(capacity.admits(&other_lab, &[&lab, &busy]));
        assert!(!capacity.admits(&same_lock, &[&lab]));
        assert!(!capacity.admits(&other_busy, &[&busy]));
        assert!(!capacity.admits(&part("f", Load::Waits), &[&lab, &other_lab, &busy]));

        let [quiet, other_quiet] = ["g", "h"].map(|name| part(name, Load::Yields));
        assert!(capacity.admits(&quiet, &[&lab, &busy]));
        assert!(!capacity.admits(&other_quiet, &[&quiet]));

        assert!(capacity.admits(&alone, &[]));
        assert!(!capacity.admits(&alone, &[&lab]));
        assert!(!capacity.admits(&lab, &[&alone]));
    }

    #[test]
    fn independent_parts_overlap_and_the_others_follow() {
        let parts = [("a/1", Load::Waits), ("a/2", Load::Waits), ("alone", Load::Alone), ("b", Load::Waits)]
            .map(|(name, load)| part(name, load));
        let started = Mutex::new(Vec::new());
        let has_started = |name: &str| started.lock().unwrap().iter().any(|own| own == name);

        // The first part ends only after the last one has started.
        let work = |part: &Part| {
            if part.name == "a/1" {
                live::wait_until(Duration::from_secs(60), || has_started("b"))
                    .ok_or(io::ErrorKind::TimedOut)?;
            }
            started.lock().unwrap().push(part.name.clone());
            Ok(())
        };
        run(parts.iter().collect(), Capacity { parts: 4, computing: 1 }, work).unwrap();

        assert_eq!(*started.lock().unwrap(), ["b", "a/1", "a/2", "alone"]);
    }
}
