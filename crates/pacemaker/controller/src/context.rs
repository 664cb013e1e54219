//! What every part of the controller is given.

use base::NodeId;
use base::iso8601::{Moment, Zone};
use cib_model::ClusterOptions;
use pacemaker_wire::own::controller::Standing;
use xml::Document;

use crate::evidence::Account;
use crate::isolation::Tenures;
use crate::leadership::Age;
use crate::membership::{Peers, Quorum};
use crate::output::Outbox;
use crate::timers::Timers;

/// The parts on which all others build.
#[derive(Debug)]
pub(crate) struct Context {
    pub config: Config,
    pub peers: Peers,
    pub account: Account,
    pub quorum: Quorum,
    /// The standing of this node's copy of the CIB. Its `have-quorum` cannot tell, because each DC overwrites that in all
    /// copies as soon as partitions merge.
    pub standing: Standing,
    pub tenures: Tenures,
    pub timers: Timers,
    pub out: Outbox,
}

impl Context {
    pub fn new(config: Config) -> Context {
        let peers = Peers::new(&config);
        Context {
            config,
            peers,
            account: Account::default(),
            quorum: Quorum::default(),
            standing: Standing::default(),
            tenures: Tenures::default(),
            timers: Timers::default(),
            out: Outbox::default(),
        }
    }

    pub fn lose_quorum(&mut self) {
        self.quorum = Quorum::Lost;
        self.standing = self.standing.min(Standing::FormerlyQuorate);
    }

    /// The DC has compared the copies of its partition, and uses its own from now on.
    pub fn use_own_copy(&mut self) {
        if self.quorum.is_held() {
            self.standing = Standing::Quorate;
        }
    }

    pub fn are_all_nodes_running(&self) -> bool {
        self.config.nodes.iter().all(|(id, _)| self.peers.is_running(*id))
    }
}

/// Static configuration of this node and cluster.
#[derive(Debug, Clone)]
pub struct Config {
    pub id: NodeId,
    pub name: String,
    pub cluster_name: String,
    /// Corosync's node list. A name is empty if the list has only an address.
    pub nodes: Vec<(NodeId, String)>,
    /// Text for `dc-version`.
    pub version: String,
    /// Identifies this controller's transitions (a random UUID).
    pub uuid: String,
}

/// The time and the CIB during a call.
#[derive(Debug, Clone, Copy)]
pub struct Env<'a> {
    /// Monotonic time in ms.
    pub now_ms: u64,
    /// Seconds since 1970, for display, attributes and rules only.
    pub wall_s: i64,
    pub zone: Zone,
    pub age: Age,
    pub cib: &'a Document,
    /// The CIB has come from the disk, and has not yet been compared with another node's.
    pub lacks_status: bool,
}

impl Env<'_> {
    /// The cluster options, as the scheduler would evaluate them now.
    pub fn options(&self) -> ClusterOptions {
        ClusterOptions::of(self.cib, self.moment())
    }

    /// The time for which rules are evaluated.
    pub(crate) fn moment(&self) -> Moment {
        Moment { epoch_s: self.wall_s, zone: self.zone }
    }

    /// A cluster option that is a duration, in ms; `None` if it is unset or 0. `names` has its present and former name.
    pub(crate) fn duration_ms(&self, names: &[&str]) -> Option<u64> {
        let options = self.options();
        names.iter().find_map(|name| options.interval_ms(name)).filter(|ms| *ms > 0)
    }

    pub(crate) fn transition_delay_ms(&self) -> Option<u64> {
        self.duration_ms(&["transition-delay", "crmd-transition-delay"])
    }

    pub fn scheduler_options(&self) -> scheduler::Settings {
        scheduler::Settings { now_s: self.wall_s, zone: self.zone, ..scheduler::Settings::default() }
    }
}

#[cfg(test)]
impl<'a> Env<'a> {
    pub(crate) fn at_rest(cib: &'a Document, wall_s: i64) -> Self {
        Env { now_ms: 0, wall_s, zone: Zone::default(), age: Age::default(), cib, lacks_status: false }
    }
}

#[cfg(test)]
impl Config {
    /// One of the nodes `n1` and `n2`.
    pub(crate) fn of_pair(id: u32) -> Config {
        Config {
            id: NodeId(id),
            name: format!("n{id}"),
            cluster_name: "pair".into(),
            nodes: vec![(NodeId(1), "n1".into()), (NodeId(2), "n2".into())],
            version: "test".into(),
            uuid: "uuid".into(),
        }
    }
}
