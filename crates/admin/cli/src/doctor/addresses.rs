//! Finds virtual IPs of this node that another host uses too.

use cib_model::resource::Resource;
use sys::rtnl::Rtnl;
use xml::Document;

use super::{Check, failed};

/// Each probe waits for 0.3 s, in its own thread.
const PARALLEL_PROBES: usize = 64;

/// This node may be the one that should not have the address, as with a forgotten keepalived.
fn remedy(id: &str, holders: &[String]) -> String {
    if holders.is_empty() {
        return format!("remove it from this node, because the cluster has not started {id}");
    }

    let holders = holders.join(" and ");
    format!(
        "remove it from every host except {holders}, where the cluster runs {id}, or give {id} another address"
    )
}

pub(super) fn conflicts(cib: &Document) -> Vec<Check> {
    let (links, addresses) = match Rtnl::open()
        .and_then(|mut kernel| Ok((kernel.links()?, kernel.addresses()?)))
    {
        Ok(network) => network,
        Err(error) => {
            return vec![failed(format!("the addresses of this host are unknown: {error}"), "ip address")];
        }
    };
    let mut held = Vec::new();
    for vip in vip::list(cib) {
        // A cloned address is on several nodes by design.
        let is_cloned = Resource::find(cib, &vip.id).and_then(Resource::wrapper).is_some();
        let remedy = remedy(&vip.id, &vip.nodes);
        for address in addresses.iter().filter(|address| vip.addresses.contains(&address.ip) && !is_cloned) {
            let link = links.iter().find(|link| link.index == address.index);
            held.extend(link.map(|link| (vip.id.clone(), address.ip, link, remedy.clone())));
        }
    }
    let mut findings = Vec::new();
    for batch in held.chunks(PARALLEL_PROBES) {
        std::thread::scope(|scope| {
            let probes: Vec<_> = batch
                .iter()
                .map(|(id, ip, link, remedy)| {
                    (id, ip, remedy, scope.spawn(|| agents::ipaddr2::other_owner(link, *ip)))
                })
                .collect();
            for (id, ip, remedy, probe) in probes {
                if let Ok(Ok(Some(mac))) = probe.join() {
                    findings.push(failed(
                        format!("another host ({mac}) also answers for {ip}, an address of {id}"),
                        remedy.clone(),
                    ));
                }
            }
        });
    }
    findings
}
