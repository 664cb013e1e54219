//! Why and when each missing node was fenced. The CIB does not tell a fenced node from one that has shut down.

use std::collections::BTreeMap;

use base::FenceAction;
use event_log::decision::Verb;
use event_log::incident::FenceCause;
use event_log::{DC_CLIENT, Entry, Event};
use serde::{Deserialize, Serialize};

/// The loss of a node may be noticed this long after its fencing.
const NOTICE_MS: i64 = 60_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFencing {
    pub cause: FenceCause,
    /// `None` until an attempt has succeeded.
    pub success: Option<FencingSuccess>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FencingSuccess {
    pub by: String,
    /// A Unix time.
    pub at_ms: i64,
}

/// The fencing of each node since it last joined.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fencings(BTreeMap<String, NodeFencing>);

impl Fencings {
    pub fn of(&self, node: &str) -> Option<&NodeFencing> {
        self.0.get(node)
    }

    pub fn note(&mut self, entry: &Entry) {
        match entry.event.clone() {
            Event::Fenced { action, .. } | Event::FencingRequested { action, .. }
                if FenceAction::parse(&action) == Some(FenceAction::On) => {}
            Event::FencingRequested { node, client, origin, user, .. } if client != DC_CLIENT => {
                self.add_cause(node, FenceCause::Request { client, origin, user });
            }
            Event::Decided(decision) => {
                for action in decision.actions {
                    if let (Verb::Fence, Some(reason)) = (action.verb, action.reason) {
                        self.add_cause(action.subject, FenceCause::Scheduler { reason });
                    }
                }
            }
            Event::Fenced { node, by, failure: None, .. } => {
                self.record(node).success = Some(FencingSuccess { by, at_ms: entry.at_ms });
            }
            // The scheduler retries, but a client's request that has failed explains no later fencing.
            Event::Fenced { node, .. } => self.forget_if(&node, |it| {
                it.success.is_none() && matches!(it.cause, FenceCause::Request { .. })
            }),
            // A node can rejoin before the result of its fencing arrives, which then outlasts that absence.
            Event::Lost { node, .. } => self.forget_if(&node, |it| {
                it.success.as_ref().is_some_and(|it| entry.at_ms.saturating_sub(it.at_ms) > NOTICE_MS)
            }),
            Event::Joined { node } | Event::Left { node } => {
                self.0.remove(&node);
            }
            _ => {}
        }
    }

    fn record(&mut self, node: String) -> &mut NodeFencing {
        self.0.entry(node).or_insert(NodeFencing { cause: FenceCause::Unknown, success: None })
    }

    /// The first cause is kept, because the scheduler also wants to fence a node that a client's request has just reset.
    fn add_cause(&mut self, node: String, cause: FenceCause) {
        let record = self.record(node);
        if record.cause == FenceCause::Unknown {
            record.cause = cause;
        }
    }

    fn forget_if(&mut self, node: &str, is_obsolete: impl Fn(&NodeFencing) -> bool) {
        if self.0.get(node).is_some_and(is_obsolete) {
            self.0.remove(node);
        }
    }
}
