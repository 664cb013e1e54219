//! Keeps a node, and the unit behind its former virtual IP, running while it finishes the connections of a handover.
//!
//! The actions are left out of the transition instead of waiting in it, so no recovery and no timeout waits for them. The
//! end of the handover causes another transition.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base::Task;
use xml::Document;

use super::{Action, Graph, Kind};
use crate::active::instance_of;

#[derive(Debug, Default)]
pub(crate) struct Lingering {
    /// Each former holder with its address.
    handovers: BTreeSet<(String, IpAddr)>,
    has_held: bool,
}

impl Lingering {
    /// Returns whether an action that was held back may be due now.
    pub fn update(&mut self, handovers: BTreeSet<(String, IpAddr)>) -> bool {
        let has_ended = !self.handovers.is_subset(&handovers);
        self.handovers = handovers;
        has_ended && std::mem::take(&mut self.has_held)
    }

    /// Call before actions are fired. A handover begins with the stop of its address, in the same transition.
    pub fn hold_actions(&mut self, cib: &Document, graph: &mut Graph) {
        if self.handovers.is_empty() || graph.is_urgent() {
            return;
        }

        let units = self.units(cib);
        let is_affected = |action: &Action| match (action.kind, &action.operation, action.resource()) {
            (Kind::Controller, Task::Shutdown, _) => {
                self.handovers.iter().any(|(node, _)| *node == action.node)
            }
            (Kind::Resource, Task::Stop, Some(id)) => {
                units.contains(&(action.node.as_str(), instance_of(id)))
            }
            _ => false,
        };

        // Any recovery of the unit waits for all of its stops, and matters more than the old connections.
        let affected = graph.actions().filter(|action| is_affected(action)).map(|action| action.id);
        let held: BTreeSet<i32> = affected.filter(|id| !graph.leads_to_activation(*id)).collect();
        let is_held = |action: &Action| held.contains(&action.id);
        let has_held = graph.hold_ready(is_held);
        self.has_held |= has_held;
    }

    /// Each former holder with the resource of the unit that serves its connections.
    fn units<'a>(&'a self, cib: &'a Document) -> BTreeSet<(&'a str, &'a str)> {
        let mut units = BTreeSet::new();
        for vip in cib_model::vip::all(cib) {
            let Some(service) = vip.unit().and_then(|unit| cib_model::vip::with_unit(cib, unit)) else {
                continue;
            };
            for (node, address) in &self.handovers {
                if vip.addresses().any(|(_, ip)| ip == *address) {
                    units.insert((node.as_str(), service.id()));
                }
            }
        }
        units
    }
}
