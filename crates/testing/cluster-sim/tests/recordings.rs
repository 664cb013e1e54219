//! Pacemaker is deterministic: each daemon of a simulated cluster behaves the same when its recording is replayed.

use executor::OwnAgents;
use pacemaker_core::recording::{Ending, Replay, Step};

/// The number of clusters, unless `RELEVO_SEEDS` overrides it.
const SEEDS: u64 = 4;
const NO_AGENTS: OwnAgents = OwnAgents { is_instant: |_| false, metadata: |_| None };

/// Replays a recording and returns the number of its inputs.
fn play(text: &str) -> Result<usize, String> {
    let mut replay = Replay::new(text, NO_AGENTS).map_err(|problem| problem.to_string())?;
    let mut inputs = 0;
    loop {
        match replay.step().map_err(|problem| problem.to_string())? {
            Some(Step::Input { otherwise: Some(difference), .. }) => return Err(format!("{difference:#?}")),
            Some(Step::Input { .. }) => inputs += 1,
            Some(Step::Effect(_) | Step::Log(_)) => {}
            Some(Step::End(Ending::Open)) => return Ok(inputs),
            other => return Err(format!("{other:#?}")),
        }
    }
}

#[test]
fn pacemaker_recordings_replay_identically() {
    let seeds = std::env::var("RELEVO_SEEDS").ok().and_then(|text| text.parse().ok()).unwrap_or(SEEDS);
    let mut inputs = 0;
    for seed in 0..seeds {
        for (run, text) in cluster_sim::record_cluster(seed).unwrap().iter().enumerate() {
            inputs += play(text).unwrap_or_else(|problem| panic!("seed {seed}, run {run}: {problem}"));
        }
    }
    assert!(inputs > 1_000, "hardly anything was recorded");
}
