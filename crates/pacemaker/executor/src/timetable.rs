//! The next deadline of each resource, so that a timeout visits only the resources that are due.

use std::collections::BTreeSet;

/// Resources ordered by deadline. The caller stores each resource's deadline alongside the resource.
#[derive(Debug, Default)]
pub(crate) struct Timetable {
    times: BTreeSet<(u64, String)>,
}

impl Timetable {
    /// Moves a resource from its `listed` deadline to a new one, or removes it.
    pub fn set(&mut self, id: &str, listed: &mut Option<u64>, at_ms: Option<u64>) {
        if *listed == at_ms {
            return;
        }
        if let Some(old_ms) = listed.take() {
            self.times.remove(&(old_ms, id.to_string()));
        }
        if let Some(at_ms) = at_ms {
            self.times.insert((at_ms, id.to_string()));
        }
        *listed = at_ms;
    }

    pub fn first_ms(&self) -> Option<u64> {
        self.times.first().map(|(at_ms, _)| *at_ms)
    }

    /// The resources that are due, earliest first.
    pub fn due(&self, now_ms: u64) -> Vec<String> {
        self.times.iter().take_while(|(at_ms, _)| *at_ms <= now_ms).map(|(_, id)| id.clone()).collect()
    }
}
