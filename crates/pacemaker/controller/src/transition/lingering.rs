//! Keeps a node, and the unit behind its former virtual IP, running while it finishes the connections of a handover.
//!
//! The actions are left out of the transition instead of waiting in it, so no recovery and no timeout waits for them. The
//! end of the handover causes another transition.

use std::collections::BTreeSet;
use std::net::IpAddr;

use base::Task;
use cib_model::constraint;
use cib_model::resource::{self, Resource};
use cib_model::vip::{self, VirtualIp};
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

    /// Each former holder with the primitives that serve its connections.
    fn units<'a>(&'a self, cib: &'a Document) -> BTreeSet<(&'a str, &'a str)> {
        let mut units = BTreeSet::new();
        for vip in vip::all(cib) {
            for (node, address) in &self.handovers {
                if vip.addresses().any(|(_, ip)| ip == *address) {
                    units.extend(services(cib, &vip).into_iter().map(|id| (node.as_str(), id)));
                }
            }
        }
        units
    }
}

/// The unit of `--service`, and the clones that the administrator has ordered before an address.
fn services<'a>(cib: &'a Document, vip: &VirtualIp<'a>) -> Vec<&'a str> {
    let mut services = Vec::from_iter(vip.unit().and_then(|unit| vip::with_unit(cib, unit)));
    for order in constraint::all(cib).filter(|one| !one.id().starts_with(vip::CONSTRAINT_PREFIX)) {
        if vip.addresses().any(|(address, _)| order.attr("then") == Some(address.id()))
            && let Some(first) = order.attr("first").and_then(|id| Resource::find(cib, id))
            && first.is(resource::Kind::Clone)
            && !first.is_promotable()
        {
            services.extend(first.primitives());
        }
    }
    services.into_iter().map(Resource::id).collect()
}
