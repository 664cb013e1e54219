//! The one place that decides that a node is down, so that its resources may run elsewhere.
//!
//! Every controller keeps an [`Account`] of all cluster, remote and guest nodes. An entry describes the node's latest
//! incarnation, and is replaced when the node returns. The status section is written from the account, and
//! `docs/internals/safety.md` has the argument that rests on it.

mod exchange;

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib_model::ClusterOptions;
pub(crate) use exchange::{Exchange, describe};

use crate::fencing::has_fencing;
use crate::membership::Node;

/// How many removed nodes are remembered.
const RETIRED_MAX: usize = 64;

/// Proof that a node's resources may run elsewhere. Only this module can construct it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Evidence(Cause);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The fencer has reported success: a device has acted, a watchdog has expired, or an administrator has confirmed.
    Fencing,
    /// The DC has permitted the node to exit, or has stopped its connection or container.
    CleanStop,
    /// The node has just been added, or only its Corosync has been seen, so that `node-pending-timeout` applies.
    NeverJoined,
    /// A DC that keeps no account has recorded one of the above in the status section, or the administrator has removed
    /// the node.
    Reported,
    /// The administrator has disabled fencing, or `startup-fencing` for a node that has not joined.
    Policy,
}

impl Evidence {
    /// Only fencing proves that nothing at all runs. After a clean stop, the history still shows the unmanaged resources.
    pub fn is_fencing(self) -> bool {
        self.0 == Cause::Fencing
    }

    /// A node that has never joined may still run what an earlier cluster has left there in maintenance mode.
    pub fn is_never_joined(self) -> bool {
        self.0 == Cause::NeverJoined
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Standing {
    /// Its controller has appeared, but is not known to have joined. `earlier` is the evidence that this has voided.
    Seen {
        earlier: Option<Evidence>,
    },
    /// It has joined, and may run resources until there is evidence.
    Joined,
    /// It has joined, and has asked an upstream DC for a shutdown.
    Stopping,
    Down(Evidence),
}

#[derive(Debug, Clone, Copy)]
struct Entry {
    standing: Standing,
    /// When this controller learned the standing, in ms.
    since_ms: u64,
    /// When this controller itself last saw the node leave or go down, in ms; 0 if it never has. The standing is not about an
    /// incarnation that had ended before then.
    witnessed_ms: u64,
    /// It has dropped out of the ring without leaving. Its Pacemaker may have died with resources running before any member
    /// saw it, and can no longer report them, so "never joined" is no evidence until it is back.
    is_silent: bool,
}

/// What is known about each node. Nothing is known about a node without an entry.
#[derive(Debug, Default)]
pub(crate) struct Account {
    entries: BTreeMap<Node, Entry>,
    /// Nodes whose entries were lost in a crash, together with this node's saved state.
    forgotten: BTreeSet<NodeId>,
    /// Nodes that were down when they were removed from the cluster, with their names.
    retired: BTreeMap<NodeId, (String, Evidence)>,
    /// The other nodes may not know all entries.
    has_news: bool,
}

impl Account {
    /// The evidence that was observed for a node's latest incarnation.
    pub fn evidence(&self, node: impl Into<Node>) -> Option<Evidence> {
        let entry = self.entries.get(&node.into())?;
        match entry.standing {
            Standing::Down(evidence) if evidence.is_never_joined() && entry.is_silent => None,
            Standing::Down(evidence) => Some(evidence),
            Standing::Seen { .. } | Standing::Joined | Standing::Stopping => None,
        }
    }

    /// Decides whether an absent node is down. `None` means that it is unclean.
    pub fn verdict(&self, node: impl Into<Node>, options: &ClusterOptions) -> Option<Evidence> {
        let node = &node.into();
        let needs_evidence =
            has_fencing(options) && (self.has_joined(node) || options.is_on("startup-fencing"));
        match self.evidence(node) {
            None if !needs_evidence => Some(Evidence(Cause::Policy)),
            observed => observed,
        }
    }

    /// Whether a node has joined, and has neither stopped cleanly nor been fenced since.
    pub fn has_joined(&self, node: impl Into<Node>) -> bool {
        matches!(self.standing(node), Some(Standing::Joined | Standing::Stopping))
    }

    pub fn has_never_joined(&self, node: impl Into<Node>) -> bool {
        match self.standing(node) {
            Some(Standing::Down(evidence) | Standing::Seen { earlier: Some(evidence) }) => {
                evidence.is_never_joined()
            }
            _ => false,
        }
    }

    pub fn is_silent(&self, node: &Node) -> bool {
        self.entries.get(node).is_some_and(|entry| entry.is_silent)
    }

    pub fn set_silent(&mut self, node: NodeId, is_silent: bool) {
        if let Some(entry) = self.entries.get_mut(&node.into()) {
            entry.is_silent = is_silent;
        }
    }

    /// Whether a node has joined, or a crash has erased what was known about it.
    pub fn may_have_joined(&self, node: NodeId) -> bool {
        self.has_joined(node) || (!self.knows(node) && self.forgotten.contains(&node))
    }

    /// Whether the node would be down if its controller exited now.
    pub fn expects_exit(&self, node: NodeId) -> bool {
        matches!(
            self.standing(node),
            Some(Standing::Down(_) | Standing::Stopping | Standing::Seen { earlier: Some(_) })
        )
    }

    fn knows(&self, node: NodeId) -> bool {
        self.entries.contains_key(&node.into())
    }

    /// The nodes without a Corosync id.
    pub fn named_nodes(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().filter_map(|node| match node {
            Node::Cluster(_) => None,
            Node::Named(name) => Some(name.as_str()),
        })
    }

    /// A node's controller has appeared. Evidence for its earlier incarnation would let its new resources run twice.
    pub fn note_arrival(&mut self, node: NodeId, now_ms: u64) {
        self.set_silent(node, false);
        if !self.has_joined(node) {
            self.set(node, Standing::Seen { earlier: self.evidence(node) }, now_ms);
        }
    }

    pub fn note_join(&mut self, node: impl Into<Node>, now_ms: u64) {
        self.set(node, Standing::Joined, now_ms);
    }

    /// A node had joined before this controller started. If only its Corosync is left, it must not pass for a node that has
    /// never run anything.
    pub fn recall_join(&mut self, node: NodeId) {
        let entry = Entry { standing: Standing::Joined, since_ms: 0, witnessed_ms: 0, is_silent: false };
        self.entries.insert(node.into(), entry);
    }

    /// The previous controller may have seen this node join, so `startup-fencing` applies even if its Corosync runs.
    pub fn note_forgotten(&mut self, node: NodeId) {
        self.forgotten.insert(node);
    }

    /// An upstream DC tells only the node itself that it may exit, so its request is all that the others see.
    pub fn note_request_to_upstream(&mut self, node: NodeId, now_ms: u64) {
        if self.evidence(node).is_none() {
            self.set(node, Standing::Stopping, now_ms);
        }
    }

    /// A node's controller has left. `has_exited`: the process has ended with nothing active, as opposed to the node falling
    /// silent or crashing during its stops.
    pub fn note_departure(&mut self, node: NodeId, has_exited: bool, now_ms: u64) {
        match self.standing(node) {
            // The DC has given this incarnation nothing to run, and upstream would not fence it.
            Some(Standing::Seen { earlier: Some(evidence) }) => {
                return self.set(node, Standing::Down(evidence), now_ms);
            }
            Some(Standing::Stopping) if has_exited => {
                self.note_clean_stop(node, now_ms);
            }
            Some(Standing::Stopping) => self.note_join(node, now_ms),
            _ => {}
        }
        self.witness(&node.into(), now_ms);
    }

    /// Another DC may give resources to the nodes that have appeared, or may have done so.
    pub fn stop_vouching(&mut self) {
        for entry in self.entries.values_mut() {
            if let Standing::Seen { earlier } = &mut entry.standing {
                *earlier = None;
            }
        }
    }

    pub fn note_fencing(&mut self, node: impl Into<Node>, now_ms: u64) -> Evidence {
        self.note_down(&node.into(), Cause::Fencing, now_ms)
    }

    pub fn note_clean_stop(&mut self, node: impl Into<Node>, now_ms: u64) -> Evidence {
        self.note_down(&node.into(), Cause::CleanStop, now_ms)
    }

    /// A node is new in the node list, or is in the ring without a controller. That says nothing about a node that has had one.
    pub fn note_pending(&mut self, node: NodeId, now_ms: u64) {
        if !self.knows(node) && !self.forgotten.contains(&node) {
            self.set(node, Standing::Down(Evidence(Cause::NeverJoined)), now_ms);
        }
    }

    /// The connection to a remote or guest node has started, or has ended with nothing active. All nodes hear that.
    pub fn note_connection(&mut self, node: &str, is_up: bool, now_ms: u64) {
        let node = &Node::Named(node.to_string());
        let had_news = self.has_news;
        if is_up {
            self.note_join(node, now_ms);
        } else if self.has_joined(node) {
            self.note_clean_stop(node, now_ms);
        }
        self.has_news = had_news;
    }

    /// The administrator has removed an absent node from the cluster, which counts as a confirmation.
    pub fn note_removal(&mut self, node: NodeId, now_ms: u64) {
        if self.evidence(node).is_none() {
            self.note_down(&node.into(), Cause::Reported, now_ms);
        }
    }

    pub fn forget(&mut self, node: impl Into<Node>) {
        self.has_news |= self.entries.remove(&node.into()).is_some();
    }

    /// A node is no longer part of the cluster. Its evidence is set aside, in case a backup of the configuration lists it again.
    pub fn retire(&mut self, node: NodeId, name: &str) {
        self.retired.remove(&node);
        if let Some(evidence) = self.evidence(node) {
            if self.retired.len() >= RETIRED_MAX {
                self.retired.pop_first();
            }
            self.retired.insert(node, (name.to_string(), evidence));
        }
        self.forget(node);
    }

    /// The CIB lists a node. If it was removed earlier, `startup-fencing` must not reboot a host that now serves another purpose.
    pub fn note_listed(&mut self, node: NodeId, name: &str, now_ms: u64) {
        if let Some((former_name, evidence)) = self.retired.remove(&node)
            && former_name.eq_ignore_ascii_case(name)
            && !self.knows(node)
        {
            self.set(node, Standing::Down(evidence), now_ms);
        }
    }

    /// Two entries have turned out to describe one host.
    pub fn transfer(&mut self, from: impl Into<Node>, to: NodeId) {
        let Some(entry) = self.entries.remove(&from.into()) else { return };
        if !self.knows(to) || entry.standing == Standing::Joined {
            self.entries.insert(to.into(), entry);
        }
        self.has_news = true;
    }

    fn note_down(&mut self, node: &Node, cause: Cause, now_ms: u64) -> Evidence {
        self.set(node, Standing::Down(Evidence(cause)), now_ms);
        self.witness(node, now_ms);
        Evidence(cause)
    }

    fn witness(&mut self, node: &Node, now_ms: u64) {
        if let Some(entry) = self.entries.get_mut(node) {
            entry.witnessed_ms = now_ms;
        }
    }

    fn standing(&self, node: impl Into<Node>) -> Option<Standing> {
        self.entries.get(&node.into()).map(|entry| entry.standing)
    }

    fn set(&mut self, node: impl Into<Node>, standing: Standing, since_ms: u64) {
        let node = node.into();
        let witnessed_ms = self.entries.get(&node).map_or(0, |entry| entry.witnessed_ms);
        let is_silent = self.is_silent(&node);
        self.has_news |= self.standing(&node) != Some(standing);
        self.entries.insert(node, Entry { standing, since_ms, witnessed_ms, is_silent });
    }
}

#[cfg(test)]
mod tests;
