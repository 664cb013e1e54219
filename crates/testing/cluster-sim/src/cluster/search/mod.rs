//! Exhaustive search over the orders of node losses, returns, fencing results, clean stops, DC changes and CIB replacements,
//! and long random histories of the same events.
//!
//! The cores cannot be copied, so each sequence runs in a new cluster. The simulator is deterministic, so the same choices
//! lead to the same state. `spaces` has the bounds, `step` the events, `run` their effects and the check of the recovery, and
//! `ledger` the check for needless fencing. As in every simulated cluster, each start is checked against what really runs.

mod ledger;
mod run;
mod spaces;
mod step;

pub(super) use ledger::Ledger;
use run::Run;
pub use run::{Extra, Setup};
pub use spaces::Space;
use step::{Pause, Step};

use crate::random::Random;

/// The least number of rounds in a long history.
const HISTORY_ROUNDS: u32 = 30;

/// Statistics of a search.
#[derive(Debug, Default)]
pub struct SearchReport {
    pub sequences: u32,
    pub fencings: u32,
    pub failures: u32,
}

/// Enumerates the paths of a tree of choices, depth first. The tree is discovered as it is walked.
#[derive(Debug, Default)]
struct Paths {
    /// The option taken at each choice of the current path, and the number of options there.
    choices: Vec<(usize, usize)>,
    depth: usize,
}

impl Paths {
    fn choose<T: Copy>(&mut self, options: &[T]) -> Option<T> {
        if self.depth == self.choices.len() {
            self.choices.push((0, options.len()));
        }
        let (taken, _) = self.choices[self.depth];
        self.depth += 1;
        options.get(taken).copied()
    }

    /// Moves to the next path; false if there is none.
    fn advance(&mut self) -> bool {
        self.depth = 0;
        while let Some((taken, count)) = self.choices.pop() {
            if taken + 1 < count {
                self.choices.push((taken + 1, count));
                return true;
            }
        }
        false
    }
}

/// Runs every sequence of a space, and passes each violation to `on_failure`.
///
/// # Errors
/// The cluster does not form.
pub fn search(space: &Space, nodes: u32, mut on_failure: impl FnMut(String)) -> Result<SearchReport, String> {
    let mut report = SearchReport::default();
    let mut paths = Paths::default();
    loop {
        let mut run = Run::new(Setup { nodes, extra: space.extra })?;
        if let Err(failure) = play(&mut run, space, |options| paths.choose(options)) {
            report.failures += 1;
            on_failure(failure);
        }
        report.sequences += 1;
        report.fencings += run.fencings();
        if !paths.advance() {
            return Ok(report);
        }
    }
}

/// Runs random sequences one after the other in one cluster, so that each meets whatever the earlier ones have left behind.
/// Returns the number of fencings.
///
/// # Errors
/// The violation, with the command that reproduces it.
pub fn run_history(seed: u64) -> Result<u32, String> {
    let mut random = Random::new(seed);
    let nodes = if seed % 3 == 2 { 2 } else { 3 };
    let mut run = Run::new(Setup { nodes, extra: (seed % 2 == 1).then_some(Extra::Promotable) })?;

    let mut rounds = 0;
    while rounds < HISTORY_ROUNDS {
        let spaces = if random.chance(600) { Space::QUICK } else { Space::FULL };
        let space = random.pick(spaces).ok_or("there are no spaces")?;
        play(&mut run, space, |options| random.pick(options).copied())
            .map_err(|failure| format!("seed {seed}: {failure}"))?;
        rounds += space.rounds;
    }
    Ok(run.fencings())
}

/// Runs one sequence, and returns its log.
///
/// # Errors
/// A word that is not a step, or the log followed by the violation.
pub fn run_sequence(setup: Setup, steps: &str) -> Result<String, String> {
    let mut run = Run::new(setup)?;
    for word in steps.split_whitespace() {
        run.take(word.parse()?).map_err(|failure| format!("{}\n{failure}", run.log()))?;
    }
    Ok(run.log())
}

fn play(run: &mut Run, space: &Space, mut choose: impl FnMut(&[Step]) -> Option<Step>) -> Result<(), String> {
    let devices: Vec<Step> = space.devices.iter().copied().map(Step::Device).collect();
    for _ in 0..space.rounds {
        run.take(choose(&devices).ok_or("the space has no device")?)?;
        play_events(run, space, &mut choose)?;
        run.take(Step::Pause(Pause::Settled))?;
        run.take(Step::Pause(Pause::Healed))?;
    }
    Ok(())
}

/// Ends when each group has had its event, or none of the remaining events is possible.
fn play_events(
    run: &mut Run,
    space: &Space,
    mut choose: impl FnMut(&[Step]) -> Option<Step>,
) -> Result<(), String> {
    let mut groups = space.groups.to_vec();
    loop {
        let mut distinct = groups.clone();
        distinct.dedup();
        let events = distinct.into_iter().flatten();
        let options: Vec<Step> = events.flat_map(|event| run.variants(*event, space.is_dc_only)).collect();
        let Some(step @ Step::Event { event, .. }) = choose(&options) else { return Ok(()) };
        run.take(step)?;

        if let Some(used) = groups.iter().position(|group| group.contains(&event)) {
            groups.remove(used);
        }
        if groups.is_empty() {
            return Ok(());
        }

        let pauses = space.pauses.iter().copied().filter(|pause| run.is_distinct(*pause));
        let pauses: Vec<Step> = pauses.map(Step::Pause).collect();
        run.take(choose(&pauses).unwrap_or(Step::Pause(Pause::Soon)))?;
    }
}

#[cfg(test)]
mod tests {
    use super::Paths;

    #[test]
    fn every_order_is_visited_once() {
        let mut paths = Paths::default();
        let mut orders = Vec::new();
        loop {
            let mut left = vec!['a', 'b', 'c'];
            let mut order = String::new();
            while let Some(letter) = paths.choose(&left) {
                left.retain(|other| *other != letter);
                order.push(letter);
            }
            orders.push(order);
            if !paths.advance() {
                break;
            }
        }
        assert_eq!(orders, ["abc", "acb", "bac", "bca", "cab", "cba"]);
    }
}
