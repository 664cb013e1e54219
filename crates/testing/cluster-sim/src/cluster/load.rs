//! How the work grows with the resources: three nodes start them all, then one of them goes into standby.

use std::time::Duration;

use base::NodeId;

use super::Cluster;
use super::configuration::{Layout, Resource, set_standby};
use super::scenario::Script;
use crate::random::Random;

/// How long each part may take, in virtual time.
const LIMIT: Duration = Duration::from_secs(3_600);

/// A cluster with many resources.
pub struct Load(Cluster);

impl Load {
    /// # Errors
    /// Why there is no such cluster.
    pub fn new(resources: u32) -> Result<Load, String> {
        let resource = |number| Resource::new(&format!("d{number}"), "Dummy");
        let resources = (0..resources).map(resource).collect();
        let layout = Layout { resources, ..Layout::usual(3, false) };
        let mut cluster = Cluster::new(Random::new(1), &layout, 0)?;
        cluster.script = Some(Script::default());
        Ok(Load(cluster))
    }

    /// Until everything runs; gives the virtual time that it took.
    ///
    /// # Errors
    /// What is missing.
    pub fn start(&mut self) -> Result<Duration, String> {
        self.until_well()
    }

    /// Everything leaves one node.
    ///
    /// # Errors
    /// What is missing.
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
