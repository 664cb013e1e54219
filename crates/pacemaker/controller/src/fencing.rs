//! The controller's side of fencing: fencing actions of a transition, their results, and fencing requested by others.
//!
//! A node's resources start elsewhere only after it has been fenced successfully. The fencer handles the devices.

use std::collections::{BTreeMap, BTreeSet};

use base::FenceAction;
use cib_model::ClusterOptions;
use xml::Element;

use crate::output::Outbox;
use crate::transition::Graph;

/// How long transitions wait for a pending fencing operation, in ms, in case its result is never announced.
const PENDING_MAX_MS: u64 = 300_000;
/// When a node was unfenced; 0 if it was not.
pub(crate) const UNFENCED: &str = "#node-unfenced";
/// The node attributes that record an unfencing.
pub(crate) const UNFENCING_ATTRIBUTES: [&str; 3] = [UNFENCED, "#digests-all", "#digests-secure"];

/// The result of fencing. Only a confirmed result lets the node's resources start elsewhere.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fencing {
    /// A fence agent or an administrator confirmed that the node is down.
    Confirmed,
    /// The node was unfenced.
    Unfenced,
    Failed,
    /// Fencing failed, and retrying is pointless until something changes.
    GivenUp,
}

/// A fencing action of a transition.
#[derive(Debug, Clone)]
pub struct FenceOrder {
    /// The transition, and the action's id in it.
    pub(crate) transition: i32,
    pub(crate) id: i32,
    pub node: String,
    pub action: FenceAction,
    pub delay_s: i64,
    /// The digests of the devices, with and without private parameters, which an unfencing records.
    pub digests: [Option<String>; 2],
}

impl FenceOrder {
    pub(crate) fn read(transition: i32, id: i32, node: &str, order: Element<'_>) -> FenceOrder {
        FenceOrder {
            transition,
            id,
            node: node.to_string(),
            action: action_of(order),
            delay_s: meta(order, "priority_fencing_delay").and_then(|text| text.parse().ok()).unwrap_or(0),
            digests: ["digests_all", "digests_secure"].map(|name| meta(order, name).map(str::to_string)),
        }
    }
}

pub(crate) fn action_of(order: Element<'_>) -> FenceAction {
    let name = meta(order, "stonith_action").unwrap_or_default().to_ascii_lowercase();
    FenceAction::parse(&name).unwrap_or_default()
}

/// The fencing operations of all requesters.
#[derive(Debug, Default)]
pub(crate) struct Fencings {
    /// Nodes that are being fenced, and until when transitions wait for that.
    pending: BTreeMap<String, u64>,
    /// The remote nodes among them that have connected since the request.
    reconnected: BTreeSet<String>,
}

impl Fencings {
    pub fn is_any_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// A remote node has connected.
    pub fn note_connection(&mut self, node: &str) {
        if self.pending.contains_key(node) {
            self.reconnected.insert(node.to_string());
        }
    }

    /// Whether a remote node may have been given resources since its fencing was requested. The device may have acted before
    /// that. The fencer makes the same decision for cluster nodes.
    pub fn is_outdated(&self, node: &str, now_ms: u64) -> bool {
        self.reconnected.contains(node) && self.pending.get(node).is_some_and(|until_ms| *until_ms <= now_ms)
    }

    /// Records the targets of the pending operations; returns whether they have changed.
    pub fn set_targets(&mut self, targets: &BTreeSet<String>, now_ms: u64) -> bool {
        if self.pending.keys().eq(targets) {
            return false;
        }

        self.pending.retain(|node, _| targets.contains(node));
        self.reconnected.retain(|node| targets.contains(node));
        for node in targets {
            self.pending.entry(node.clone()).or_insert(now_ms + PENDING_MAX_MS);
        }
        true
    }

    /// Keeps a transition from placing resources on a node that an administrator or an earlier DC is having fenced. If the
    /// transition has begun, it is aborted. Otherwise it waits for the result, so that nothing is stopped in order to move
    /// there. Returns whether it waits.
    pub fn hold_back(&self, out: &mut Outbox, graph: &mut Graph, now_ms: u64) -> bool {
        let was_paused = graph.paused_until_ms.take().is_some();
        // The scheduler has ordered everything after the transition's own fencing.
        let is_in_the_way = |(node, until_ms): &(&String, &u64)| {
            **until_ms > now_ms
                && graph.will_place_on(node)
                && !graph.fencing_targets().any(|target| target == *node)
        };
        let Some((node, until_ms)) = self.pending.iter().find(is_in_the_way) else { return false };

        if graph.has_begun() {
            graph.abort(&format!("{node} is being fenced"));
            return false;
        }

        graph.paused_until_ms = Some(*until_ms);
        if !was_paused {
            out.log(format!("Transition {} waits until the fencing of {node} has ended", graph.id));
        }
        true
    }
}

/// Whether fencing is enabled.
pub(crate) fn has_fencing(options: &ClusterOptions) -> bool {
    options.is_on("fencing-enabled")
}

fn meta<'a>(order: Element<'a>, name: &str) -> Option<&'a str> {
    order.child("attributes")?.attr(&format!("CRM_meta_{name}"))
}
