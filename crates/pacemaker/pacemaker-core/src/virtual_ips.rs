//! Watches virtual IPs: when the kernel removes one, its resource's monitor runs immediately instead of at the next
//! interval. So does the monitor of a service whose health check begins to fail.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use cib_model::resource::Resource;
use executor::Operation;
use xml::{Document, Element};

/// Which resource holds which address here.
#[derive(Debug, Default)]
pub(crate) struct VirtualIps(BTreeMap<IpAddr, String>);

impl VirtualIps {
    /// Records a result: a successful start or monitor claims the address, and a stop releases it.
    pub fn note(&mut self, operation: &Operation, rc: i32) {
        if operation.agent.kind != "IPaddr2" {
            return;
        }
        let ip = operation.parameters.iter().find(|(name, _)| name == "ip");
        let Some(ip) = ip.and_then(|(_, text)| text.trim().parse::<IpAddr>().ok()) else { return };
        match (operation.task.as_str(), rc) {
            ("start" | "monitor", 0) => {
                self.0.insert(ip, operation.resource.clone());
            }
            ("stop", _) => {
                self.0.remove(&ip);
            }
            _ => {}
        }
    }

    pub fn addresses(&self) -> impl Iterator<Item = &IpAddr> + Clone {
        self.0.keys()
    }

    /// Resources that hold one of these addresses, or (`None`) any.
    pub fn lost(&self, gone: Option<&BTreeSet<IpAddr>>) -> BTreeSet<String> {
        let held = self.0.iter().filter(|(ip, _)| gone.is_none_or(|gone| gone.contains(ip)));
        held.map(|(_, resource)| resource.clone()).collect()
    }
}

/// If a client's attribute update gives the reason why the check of a unit fails, returns the resources of that unit.
pub(crate) fn failing_services(cib: &Document, update: Element<'_>) -> Vec<String> {
    let name = update.attr("attr_value").and(update.attr("attr_name"));
    let check = name.and_then(|name| Resource::find(cib, name.strip_suffix("-reason")?));
    let Some(unit) = check.and_then(|check| check.parameter("unit")) else { return Vec::new() };

    let mut services = Vec::new();
    for resource in Resource::all(cib) {
        let agent = resource.agent();
        if agent.class == "systemd" && agent.kind.trim_end_matches(".service") == unit {
            services.push(resource.id().to_owned());
        }
    }
    services
}
