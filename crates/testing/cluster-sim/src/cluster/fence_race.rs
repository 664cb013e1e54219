//! Two-node fence races: while resources are moving between the nodes, and with slow devices.

use std::time::Duration;

use base::NodeId;

use super::configuration::{Layout, Resource, name, set_standby};
use super::scenario::{Device, Does, Script};
use super::{Broken, Cluster, FORMING};
use crate::random::Random;

/// How long the survivor has to fence its peer and start all resources.
const LIMIT: Duration = Duration::from_secs(70);

/// How long a fence device takes.
#[derive(Debug, Clone, Copy)]
pub struct DeviceTiming {
    /// Until the agent sends its command. A monitor takes this long too.
    pub login: Duration,
    /// From the command until the target is off.
    pub switching: Duration,
}

/// A split of two nodes.
#[derive(Debug, Clone, Copy)]
pub struct Race {
    /// The devices that fence n1 and n2.
    pub devices: [DeviceTiming; 2],
    /// The first device fences both nodes instead, and the second is only their second fencing level.
    pub is_shared: bool,
    /// The node that runs the only resource.
    pub active: NodeId,
    /// Without time slots, both nodes fence at once, as upstream's do.
    pub has_slots: bool,
}

impl Race {
    /// Whether a node survives, and runs the resource.
    ///
    /// # Errors
    /// Any violation other than the loss of both nodes.
    pub fn has_survivor(self) -> Result<bool, String> {
        /// Long enough for the start of the resource not to count as recent.
        const UPTIME: Duration = Duration::from_secs(11);

        let resources = vec![Resource { prefers: vec![self.active], ..Resource::new("web", "Sim") }];
        let layout = Layout {
            nodes: 2,
            resources,
            devices: 2,
            has_device_per_node: !self.is_shared,
            ..Layout::default()
        };
        let mut script = Script::default();
        for timing in self.devices {
            script.devices.push(Device { usual: timing.switching, login: timing.login, does: Does::Its });
        }
        let mut cluster = Cluster::new(Random::new(0), &layout, 0)?;
        cluster.script = Some(script);
        cluster.broken = (!self.has_slots).then_some(Broken::ShootsAtOnce);
        cluster.until_well(FORMING)?;
        cluster.run(cluster.ring.now.after(UPTIME))?;

        cluster.cut(&[self.active]);
        let outcome = cluster.run(cluster.ring.now.after(LIMIT));
        if cluster.hosts.values().all(|host| !host.is_on) {
            return Ok(false);
        }
        outcome?;
        cluster.check_takeover()?;
        Ok(true)
    }
}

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
        self.check_takeover()
    }

    fn check_takeover(&self) -> Result<(), String> {
        let left: Vec<_> = self.hosts.values().filter(|host| host.is_on).collect();
        let [survivor] = left.as_slice() else {
            return Err(format!("{} nodes are left", left.len()));
        };
        let missing = self.resources.iter().find(|resource| !survivor.active.contains(*resource));
        missing.map_or(Ok(()), |resource| Err(format!("{} does not run {resource}", name(survivor.id))))
    }
}
