//! A two-node fence race while resources are moving between the nodes.

use std::time::Duration;

use base::NodeId;

use super::configuration::{Layout, name, set_standby};
use super::scenario::Script;
use super::{Cluster, FORMING};
use crate::random::Random;

/// How long the survivor has to fence its peer and start all resources.
const LIMIT: Duration = Duration::from_secs(70);

/// Both nodes enter and leave standby, and are partitioned at some point during that.
///
/// # Errors
/// A description of the outcome, unless exactly one node survives and runs all resources.
pub fn run_tie(seed: u64) -> Result<(), String> {
    let mut cluster = Cluster::new(Random::new(seed), &Layout::usual(2, true), 0)?;
    // A fenced node stays off.
    cluster.script = Some(Script::default());
    let outcome = cluster.play_tie(NodeId(1 + u32::try_from(seed % 2).unwrap_or(0)));
    outcome.map_err(|problem| format!("seed {seed}: {problem}\n{}", cluster.told()))
}

impl Cluster {
    fn play_tie(&mut self, first: NodeId) -> Result<(), String> {
        const SHORT_US: u64 = 300_000;
        const LONG_US: u64 = 12_000_000;
        self.until_well(FORMING)?;
        for (id, is_on) in
            [(first, true), (first, false), (NodeId(3 - first.0), true), (NodeId(3 - first.0), false)]
        {
            self.ask(id, |call| set_standby(call, id, is_on));
            let longest = *self.random.pick(&[SHORT_US, LONG_US]).unwrap_or(&SHORT_US);
            let pause = self.random.micros(0, longest);
            self.run(self.ring.now.after(pause))?;
        }
        self.cut(&[first]);
        self.run(self.ring.now.after(LIMIT))?;
        let left: Vec<_> = self.hosts.values().filter(|host| host.is_on).collect();
        let [survivor] = left.as_slice() else {
            return Err(format!("{} nodes are left", left.len()));
        };
        let missing = self.resources.iter().find(|resource| !survivor.active.contains(*resource));
        missing.map_or(Ok(()), |resource| Err(format!("{} does not run {resource}", name(survivor.id))))
    }
}
