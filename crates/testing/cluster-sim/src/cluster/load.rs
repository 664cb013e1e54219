//! Scaling with the number of resources: three nodes start them all, then one node goes into standby.

use std::time::Duration;

use base::NodeId;

use super::Cluster;
use super::configuration::{Layout, Resource, set_standby};
use super::scenario::Script;
use crate::random::Random;

/// The timeout of each phase, in virtual time.
const LIMIT: Duration = Duration::from_secs(3_600);

/// A cluster with many resources.
pub struct Load(Cluster);

impl Load {
    /// # Errors
    /// The cluster could not be created.
    pub fn new(resources: u32) -> Result<Load, String> {
        let resource = |number| Resource::new(&format!("d{number}"), "Dummy");
        let resources = (0..resources).map(resource).collect();
        let layout = Layout { resources, ..Layout::usual(3, false) };
        let mut cluster = Cluster::new(Random::new(1), &layout, 0)?;
        cluster.script = Some(Script::default());
        Ok(Load(cluster))
    }

    /// Runs until all resources have started, and returns the elapsed virtual time.
    ///
    /// # Errors
    /// The cluster did not settle.
    pub fn start(&mut self) -> Result<Duration, String> {
        self.until_well()
    }

    /// Moves all resources off one node.
    ///
    /// # Errors
    /// The cluster did not settle.
    pub fn move_away(&mut self) -> Result<Duration, String> {
        self.0.ask(NodeId(1), |call| set_standby(call, NodeId(2), true));
        self.0.run(self.0.ring.now.after(Duration::from_millis(500)))?;
        let time = self.until_well()?;
        let left = self.0.hosts.get(&NodeId(2)).map_or(0, |host| host.active.len());
        if left == 0 { Ok(time) } else { Err(format!("{left} resources are still on n2")) }
    }

    fn until_well(&mut self) -> Result<Duration, String> {
        let start = self.0.ring.now;
        self.0.until_well(LIMIT)?;
        Ok(self.0.ring.now.since(start))
    }
}
