//! Watches virtual IPs: when the kernel removes one, its resource's monitor runs immediately instead of at the next
//! interval.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use base::Task;
use cib_model::resource::Resource;
use cib_model::vip::{OWNED_PARAMETER, OWNER, Part};
use executor::Operation;

use crate::common::{ControllerInput, Effects, Shared};

#[derive(Debug, Default)]
pub(crate) struct VirtualIps {
    /// Which resource holds which address here.
    held: BTreeMap<IpAddr, String>,
}

impl VirtualIps {
    /// Records a result: a successful start or monitor claims the address, and a stop releases it.
    fn note(&mut self, operation: &Operation, rc: i32) {
        let ip = operation.parameters.iter().find(|(name, _)| name == "ip");
        let Some(ip) = ip.and_then(|(_, text)| text.trim().parse::<IpAddr>().ok()) else { return };
        match (operation.task.as_str(), rc) {
            ("start" | "monitor", 0) => {
                self.held.insert(ip, operation.resource.clone());
            }
            ("stop", _) => {
                self.held.remove(&ip);
            }
            _ => {}
        }
    }

    pub fn addresses(&self) -> impl Iterator<Item = &IpAddr> + Clone {
        self.held.keys()
    }

    pub fn addresses_of(&self, resources: &[String]) -> Vec<IpAddr> {
        self.held.iter().filter(|(_, resource)| resources.contains(resource)).map(|(ip, _)| *ip).collect()
    }

    /// Resources that hold one of these addresses, or (`None`) any.
    pub fn lost(&self, gone: Option<&BTreeSet<IpAddr>>) -> BTreeSet<String> {
        let held = self.held.iter().filter(|(ip, _)| gone.is_none_or(|gone| gone.contains(ip)));
        held.map(|(_, resource)| resource.clone()).collect()
    }

    pub fn note_result(&mut self, effects: &mut Effects, operation: &Operation, rc: i32) {
        if !is_local_address(operation) {
            return;
        }

        self.note(operation, rc);
        match operation.task {
            Task::Monitor if rc == 0 => note_start(effects, operation),
            // A copy that has failed is still a later or an earlier one, until its recovery has stopped it.
            Task::Monitor if operation.interval_ms > 0 => {}
            Task::Monitor | Task::Stop => {
                effects.tell_controller(ControllerInput::TenureEnded(operation.resource.clone()))
            }
            _ => {}
        }
    }
}

fn is_local_address(operation: &Operation) -> bool {
    operation.agent.kind == "IPaddr2" && operation.remote_node.is_none()
}

/// The built-in agent runs the addresses of `relevo vip` on every host, but an action lacks their meta attributes.
pub(crate) fn mark_owned(shared: &Shared, operation: &mut Operation) {
    if !is_local_address(operation) {
        return;
    }

    let cib = &shared.cib;
    let id = &operation.resource;
    let owner = Resource::find(cib, id).and_then(|resource| resource.meta(OWNER));
    let is_legacy =
        || Resource::find(cib, &format!("{id}-link")).and_then(Part::by_agent) == Some(Part::Check);
    if owner.is_some() || is_legacy() {
        operation.parameters.push((OWNED_PARAMETER.into(), "true".into()));
    }
}

/// A start counts from its request, because partitions may merge before it has ended.
pub(crate) fn note_start(effects: &mut Effects, operation: &Operation) {
    if is_local_address(operation) {
        effects.tell_controller(ControllerInput::TenureBegan(operation.resource.clone()));
    }
}
