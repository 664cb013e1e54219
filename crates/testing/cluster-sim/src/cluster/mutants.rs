//! Deliberately broken Pacemaker daemons and schedulers: the checks must detect the former, and Pacemaker's guards must
//! block the actions of the latter.

use std::borrow::Cow;

use xml::{Document, Element, NodeId};

use super::Cluster;
use super::configuration::name;
use crate::node_ids;

/// The deliberate bugs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Broken {
    /// Pacemaker treats fencing as confirmed before it has happened.
    ConfirmsEarly,
    /// Pacemaker reports a change as saved, but does not save it.
    ForgetsChanges,
    /// Pacemaker waits for less than the watchdog timeout before it recovers the resources of a lost node.
    TrustsWatchdogsEarly,
    /// The scheduler orders starts after neither stops nor fencing.
    StartsAtOnce,
    /// The scheduler fences healthy nodes.
    ShootsTheWell,
    /// The scheduler omits pre-notifications.
    SkipsPreNotifications,
    /// The scheduler omits post-notifications.
    SkipsPostNotifications,
    /// The scheduler lets an abort of the transition skip post-notifications.
    AbortsPostNotifications,
    /// The scheduler ignores ticket constraints.
    IgnoresTickets,
    /// The scheduler ignores `maintenance-mode`.
    IgnoresMaintenance,
}

impl Broken {
    /// Whether Pacemaker's own guards block the bug's effects.
    pub(super) fn is_refused(self) -> bool {
        matches!(self, Broken::StartsAtOnce | Broken::ShootsTheWell)
    }
}

impl Cluster {
    /// The CIB as a broken scheduler reads it.
    pub(super) fn spoil_input<'a>(&self, cib: &'a Document) -> Cow<'a, Document> {
        let mut cib = Cow::Borrowed(cib);
        let is_ignored: fn(&Element<'_>) -> bool = match self.broken {
            Some(Broken::IgnoresTickets) => |element| element.name() == "rsc_ticket",
            Some(Broken::IgnoresMaintenance) => |element| element.attr("name") == Some("maintenance-mode"),
            _ => return cib,
        };

        let ignored = cib.root_element().descendants().filter(is_ignored);
        let ignored: Vec<NodeId> = ignored.map(|element| element.id()).collect();
        for element in ignored {
            cib.to_mut().remove(element);
        }
        cib
    }

    /// Corrupts a transition, if requested.
    pub(super) fn spoil(&mut self, graph: &mut Document) {
        match self.broken {
            Some(Broken::SkipsPreNotifications) => skip_notifications(graph, "pre"),
            Some(Broken::SkipsPostNotifications) => skip_notifications(graph, "post"),
            Some(Broken::AbortsPostNotifications) => remove_priorities(graph),
            Some(Broken::StartsAtOnce) if !self.is_calm => start_at_once(graph),
            Some(Broken::ShootsTheWell) if !self.is_calm => {
                let well: Vec<base::NodeId> = node_ids(self.nodes)
                    .filter(|id| self.checks.is_blameless(*id) && self.has_daemon(*id))
                    .collect();
                if let Some(target) = self.random.pick(&well).copied() {
                    self.tell(format!("the scheduler wants {} fenced, which is well", name(target)));
                    shoot(graph, target);
                }
            }
            _ => {}
        }
    }
}

/// Turns the notifications of this type into pseudo-actions, for which no agent is called.
fn skip_notifications(graph: &mut Document, kind: &str) {
    let is_meant = |action: &Element<'_>| {
        let kind_of = action.child("attributes").and_then(|meta| meta.attr("CRM_meta_notify_type"));
        action.name() == "rsc_op" && kind_of == Some(kind)
    };
    let meant = graph.root_element().descendants().filter(is_meant);
    let meant: Vec<(NodeId, String)> =
        meant.map(|op| (op.id(), op.attr("id").unwrap_or("").into())).collect();
    for (action, id) in meant {
        let Some(set) = graph.parent(action) else { continue };
        graph.remove(action);
        graph.append_with(set, "pseudo_event", &[("id", &id), ("operation", "notified")]);
    }
}

/// Only its priority makes a post-notification run after an abort.
fn remove_priorities(graph: &mut Document) {
    for synapse in graph.child_elements(graph.root()) {
        graph.remove_attr(synapse, "priority");
    }
}

fn start_at_once(graph: &mut Document) {
    let root = graph.root();
    let is_operation = |graph: &Document, id: NodeId, name: &str| {
        graph.element(id).descendants().any(|e| e.attr("operation") == Some(name))
    };
    for synapse in graph.child_elements(root) {
        let is_start =
            graph.child(synapse, "action_set").is_some_and(|set| is_operation(graph, set, "start"));
        let Some(inputs) = graph.child(synapse, "inputs").filter(|_| is_start) else { continue };
        // The guards cannot protect against state that is not known yet.
        for trigger in graph.child_elements(inputs) {
            if !is_operation(graph, trigger, "monitor") {
                graph.remove(trigger);
            }
        }
    }
}

fn shoot(graph: &mut Document, target: base::NodeId) {
    const NUMBER: &str = "99999";
    let root = graph.root();
    let synapse = graph.append_with(root, "synapse", &[("id", NUMBER)]);
    let set = graph.append(synapse, "action_set");
    let node = name(target);
    let order = [("id", NUMBER), ("operation", "stonith"), ("on_node", &node)];
    let order = graph.append_with(set, "crm_event", &order);
    graph.append_with(order, "attributes", &[("CRM_meta_stonith_action", "reboot")]);
    graph.append(synapse, "inputs");
}
