//! Waits for the connections that the former holder of a virtual IP is finishing.

use std::time::{Duration, Instant};

use admin::{Env, Error, reports};
use connections::handovers::{self, Handover};

const POLL: Duration = Duration::from_millis(50);
/// The shortest time between two reports of the progress.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);

reports! {
    enum HandoverReport {
        Finishing { node: String, open: usize, remaining_s: u64 } = Other(
            "Waiting for {open} connection{} on {node} to finish, for at most {remaining_s} s",
            if *open == 1 { "" } else { "s" }
        ),
        Unknown { reason: String } = Other("Cannot tell whether a node is still finishing connections: {reason}"),
    }
}

/// Reports the number of remaining connections as it changes.
#[derive(Default)]
pub(crate) struct Progress {
    reported: Option<(usize, Instant)>,
}

impl Progress {
    /// Returns whether one of the chosen handovers is under way.
    pub fn is_under_way(
        &mut self,
        env: &mut Env<'_>,
        is_chosen: impl Fn(&Handover) -> bool,
    ) -> Result<bool, Error> {
        let mut chosen = handovers::under_way()
            .map_err(|error| Error::failed(HandoverReport::Unknown { reason: error.to_string() }))?;
        chosen.retain(is_chosen);
        let Some(last) = chosen.iter().max_by_key(|handover| handover.remaining()) else { return Ok(false) };

        let open = chosen.iter().filter_map(|handover| handover.open).sum();
        let is_news =
            self.reported.is_none_or(|(count, at)| count != open && at.elapsed() >= REPORT_INTERVAL);
        if open > 0 && is_news {
            self.reported = Some((open, Instant::now()));
            let remaining_s = last.remaining().as_secs_f64().ceil() as u64;
            env.info(HandoverReport::Finishing { node: last.node.clone(), open, remaining_s });
        }
        Ok(true)
    }
}

/// Returns when the chosen handovers have ended. Each has a time limit of its own.
///
/// # Errors
/// If the daemon's record of them cannot be read.
pub fn await_end(env: &mut Env<'_>, is_chosen: impl Fn(&Handover) -> bool) -> Result<(), Error> {
    let mut progress = Progress::default();
    while progress.is_under_way(env, &is_chosen)? {
        std::thread::sleep(POLL);
    }
    Ok(())
}
