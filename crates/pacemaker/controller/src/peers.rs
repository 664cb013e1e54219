//! The state of peer controllers.

use std::collections::BTreeMap;

use base::NodeId;

use crate::fence_race::FenceRace;
use crate::throttle::Throttle;

/// A node's phase in the join process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Join {
    #[default]
    None,
    Offered,
    Requested,
    Acknowledged,
    Confirmed,
}

impl Join {
    /// The value of `join` in `<node_state>`.
    pub fn state_text(self) -> &'static str {
        match self {
            Join::None | Join::Offered => "down",
            Join::Requested | Join::Acknowledged => "pending",
            Join::Confirmed => "member",
        }
    }
}

/// One node.
#[derive(Debug, Clone, Default)]
pub struct Peer {
    pub id: NodeId,
    pub name: String,
    /// In Corosync's membership.
    pub is_member: bool,
    /// Its controller is in our process group.
    pub is_running: bool,
    /// Its controller has been in the process group at some time.
    pub has_run: bool,
    pub join: Join,
    /// The DC has permitted it to shut down, so it is not fenced when it leaves.
    pub is_leaving: bool,
    /// Its Corosync is gone but its host answers, so its resources are still running.
    pub is_host_up: bool,
    /// Its controller exited unexpectedly while its host stayed up; it has until this time to return.
    pub returns_by_ms: Option<u64>,
    /// When this node may fence it, counted from its loss.
    pub fence_race_state: Option<FenceRace>,
    /// Its capacity, if it has reported any.
    pub throttle: Option<Throttle>,
}

impl Peer {
    /// Its daemon or its Corosync has crashed, and the cluster is waiting for it to restart.
    pub fn is_restarting(&self) -> bool {
        self.returns_by_ms.is_some()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Peers(pub BTreeMap<NodeId, Peer>);

impl Peers {
    pub fn entry(&mut self, id: NodeId) -> &mut Peer {
        self.0.entry(id).or_insert_with(|| Peer { id, ..Peer::default() })
    }

    /// Names a node. An absent node of the same name is the same host under a former id, and is forgotten.
    pub fn set_name(&mut self, id: NodeId, name: &str) {
        if self.entry(id).name != name {
            self.0
                .retain(|_, peer| peer.is_running || peer.is_member || !peer.name.eq_ignore_ascii_case(name));
            self.entry(id).name = name.to_string();
        }
    }

    pub fn by_name(&self, name: &str) -> Option<&Peer> {
        self.0.values().find(|peer| peer.name == name)
    }

    pub fn by_name_mut(&mut self, name: &str) -> Option<&mut Peer> {
        self.0.values_mut().find(|peer| peer.name == name)
    }

    /// The earliest deadline for a controller to return.
    pub fn next_return_ms(&self) -> Option<u64> {
        self.0.values().filter_map(|peer| peer.returns_by_ms).min()
    }

    /// Stops waiting for controllers that are overdue; returns their names.
    pub fn give_up_returns(&mut self, now_ms: u64) -> Vec<String> {
        let late = self.0.values_mut().filter(|peer| peer.returns_by_ms.is_some_and(|at| at <= now_ms));
        late.map(|peer| {
            peer.returns_by_ms = None;
            peer.is_host_up = false;
            peer.name.clone()
        })
        .collect()
    }

    /// Nodes with an active controller, ordered by id.
    pub fn running(&self) -> impl Iterator<Item = &Peer> {
        self.0.values().filter(|peer| peer.is_running)
    }
}
