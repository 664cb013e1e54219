//! Scaling with the number of resources or remote nodes: three cluster nodes start them all, then one node goes into standby.

use std::time::Duration;

use base::NodeId;

use super::Cluster;
use super::configuration::{Layout, Resource, remote_id, set_standby};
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
        Load::of(&Layout { resources, ..Layout::usual(3, false) })
    }

    /// Each remote node has one resource, which is probed nowhere else.
    ///
    /// # Errors
    /// The cluster could not be created.
    pub fn with_remotes(count: u32) -> Result<Load, String> {
        let remotes: Vec<NodeId> = (1..=count).map(remote_id).collect();
        let resource = |id: &NodeId| Resource {
            prefers: vec![*id],
            is_exclusive: true,
            ..Resource::new(&format!("d{id}"), "Dummy")
        };
        let resources = remotes.iter().map(resource).collect();
        Load::of(&Layout { resources, remotes, ..Layout::usual(3, false) })
    }

    fn of(layout: &Layout) -> Result<Load, String> {
        let mut cluster = Cluster::new(Random::new(1), layout, 0)?;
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
