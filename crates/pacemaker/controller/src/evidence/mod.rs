//! The one place that decides that a node is down, so that its resources may run elsewhere.
//!
//! Every controller keeps an [`Account`] of all cluster, remote and guest nodes. An entry describes the node's latest
//! incarnation, and is replaced when the node returns. The status section is written from the account, and
//! `docs/internals/safety.md` has the argument that rests on it.

mod exchange;

use std::collections::{BTreeMap, BTreeSet};

use cib_model::ClusterOptions;
pub(crate) use exchange::{ACCOUNT, Exchange};

use crate::fencing::has_fencing;

/// Proof that a node's resources may run elsewhere. Only this module can construct it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Evidence(Cause);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// The fencer has reported success: a device has acted, a watchdog has expired, or an administrator has confirmed.
    Fencing,
    /// The DC has permitted the node to exit, or has stopped its connection or container.
    CleanStop,
    /// Only the node's Corosync has been seen, so `node-pending-timeout` applies.
    NeverJoined,
    /// A DC that keeps no account has recorded one of the above in the status section.
    Reported,
    /// The administrator has disabled fencing, or `startup-fencing` for a node that has not joined.
    Policy,
}

impl Evidence {
    /// Only fencing proves that nothing at all runs. After a clean stop, the history still shows the unmanaged resources.
    pub fn is_fencing(self) -> bool {
        self.0 == Cause::Fencing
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
    /// This node has not been cut off from the majority since the standing was last certain, so it has missed no change.
    is_current: bool,
}

/// What is known about each node, by name. Nothing is known about a node without an entry.
#[derive(Debug, Default)]
pub(crate) struct Account {
    entries: BTreeMap<String, Entry>,
    /// Nodes whose entries were lost in a crash, together with this node's saved state.
    forgotten: BTreeSet<String>,
    /// The other nodes may not know all entries.
    has_news: bool,
}

impl Account {
    /// The evidence that was observed for a node's latest incarnation.
    pub fn evidence(&self, node: &str) -> Option<Evidence> {
        match self.standing(node)? {
            Standing::Down(evidence) => Some(evidence),
            Standing::Seen { .. } | Standing::Joined | Standing::Stopping => None,
        }
    }

    /// Decides whether an absent node is down. `None` means that it is unclean.
    pub fn verdict(&self, node: &str, options: &ClusterOptions) -> Option<Evidence> {
        let needs_evidence =
            has_fencing(options) && (self.has_joined(node) || options.is_on("startup-fencing"));
        match self.evidence(node) {
            None if !needs_evidence => Some(Evidence(Cause::Policy)),
            observed => observed,
        }
    }

    /// Whether a node has joined, and has neither stopped cleanly nor been fenced since.
    pub fn has_joined(&self, node: &str) -> bool {
        matches!(self.standing(node), Some(Standing::Joined | Standing::Stopping))
    }

    /// Whether a node has joined, or a crash has erased what was known about it.
    pub fn may_have_joined(&self, node: &str) -> bool {
        self.has_joined(node) || (!self.knows(node) && self.forgotten.contains(node))
    }

    /// Whether the node would be down if its controller exited now.
    pub fn expects_exit(&self, node: &str) -> bool {
        matches!(
            self.standing(node),
            Some(Standing::Down(_) | Standing::Stopping | Standing::Seen { earlier: Some(_) })
        )
    }

    fn knows(&self, node: &str) -> bool {
        self.entries.contains_key(node)
    }

    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().map(String::as_str)
    }

    /// A node's controller has appeared. Evidence for its earlier incarnation would let its new resources run twice.
    pub fn note_arrival(&mut self, node: &str, now_ms: u64) {
        if !self.has_joined(node) {
            self.set(node, Standing::Seen { earlier: self.evidence(node) }, now_ms);
        }
    }

    pub fn note_join(&mut self, node: &str, now_ms: u64) {
        self.set(node, Standing::Joined, now_ms);
    }

    /// A node had joined before this controller started. If only its Corosync is left, it must not pass for a node that has
    /// never run anything.
    pub fn recall_join(&mut self, node: &str) {
        self.entries
            .insert(node.to_string(), Entry { standing: Standing::Joined, since_ms: 0, is_current: false });
    }

    /// The previous controller may have seen this node join, so `startup-fencing` applies even if its Corosync runs.
    pub fn note_forgotten(&mut self, node: &str) {
        self.forgotten.insert(node.to_string());
    }

    /// An upstream DC tells only the node itself that it may exit, so its request is all that the others see.
    pub fn note_request_to_upstream(&mut self, node: &str, now_ms: u64) {
        if self.evidence(node).is_none() {
            self.set(node, Standing::Stopping, now_ms);
        }
    }

    /// A node's controller has left. `has_exited`: the process has ended with nothing active, as opposed to the node falling
    /// silent or crashing during its stops.
    pub fn note_departure(&mut self, node: &str, has_exited: bool, now_ms: u64) {
        match self.standing(node) {
            // The DC has given this incarnation nothing to run, and upstream would not fence it.
            Some(Standing::Seen { earlier: Some(evidence) }) => {
                self.set(node, Standing::Down(evidence), now_ms)
            }
            Some(Standing::Stopping) if has_exited => {
                self.note_clean_stop(node, now_ms);
            }
            Some(Standing::Stopping) => self.note_join(node, now_ms),
            _ => {}
        }
    }

    /// This node is not the DC, so it cannot vouch that the nodes which have appeared stay without resources.
    pub fn stop_vouching(&mut self) {
        for entry in self.entries.values_mut() {
            if let Standing::Seen { earlier } = &mut entry.standing {
                *earlier = None;
            }
        }
    }

    pub fn note_fencing(&mut self, node: &str, now_ms: u64) -> Evidence {
        let evidence = Evidence(Cause::Fencing);
        self.set(node, Standing::Down(evidence), now_ms);
        evidence
    }

    pub fn note_clean_stop(&mut self, node: &str, now_ms: u64) -> Evidence {
        let evidence = Evidence(Cause::CleanStop);
        self.set(node, Standing::Down(evidence), now_ms);
        evidence
    }

    /// A node is in the ring without a controller. That says nothing about a node that has had one.
    pub fn note_pending(&mut self, node: &str, now_ms: u64) {
        if !self.knows(node) && !self.forgotten.contains(node) {
            self.set(node, Standing::Down(Evidence(Cause::NeverJoined)), now_ms);
        }
    }

    /// The connection to a remote or guest node has started, or has ended with nothing active. All nodes hear that.
    pub fn note_connection(&mut self, node: &str, is_up: bool, now_ms: u64) {
        let had_news = self.has_news;
        if is_up {
            self.note_join(node, now_ms);
        } else if self.has_joined(node) {
            self.note_clean_stop(node, now_ms);
        }
        self.has_news = had_news;
    }

    /// The administrator has removed a node from the cluster.
    pub fn forget(&mut self, node: &str) {
        self.has_news |= self.entries.remove(node).is_some();
    }

    /// The majority may continue without this node, and stop, fence or admit others.
    pub fn note_isolation(&mut self) {
        for entry in self.entries.values_mut() {
            entry.is_current = false;
        }
    }

    /// This DC has quorum, and has heard the accounts of all members.
    pub fn note_complete(&mut self) {
        for entry in self.entries.values_mut().filter(|entry| !entry.is_current) {
            entry.is_current = true;
            self.has_news = true;
        }
    }

    fn standing(&self, node: &str) -> Option<Standing> {
        self.entries.get(node).map(|entry| entry.standing)
    }

    fn set(&mut self, node: &str, standing: Standing, now_ms: u64) {
        // A controller that has just started sees nodes appear without knowing what the DC has permitted them.
        let is_current = match standing {
            Standing::Seen { .. } => self.entries.get(node).is_some_and(|entry| entry.is_current),
            Standing::Joined | Standing::Stopping | Standing::Down(_) => true,
        };
        self.has_news |= self.standing(node) != Some(standing);
        self.entries.insert(node.to_string(), Entry { standing, since_ms: now_ms, is_current });
    }
}

#[cfg(test)]
mod tests;
