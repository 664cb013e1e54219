//! Finds virtual IPs of this node that another host uses too.

use cib_model::resource::Resource;
use sys::rtnl::Rtnl;
use xml::Document;

use super::{Check, failed};

/// Each probe waits for 0.3 s, in its own thread.
const PARALLEL_PROBES: usize = 64;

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
        for address in addresses.iter().filter(|address| vip.addresses.contains(&address.ip) && !is_cloned) {
            let link = links.iter().find(|link| link.index == address.index);
            held.extend(link.map(|link| (vip.id.clone(), address.ip, link)));
        }
    }
    let mut findings = Vec::new();
    for batch in held.chunks(PARALLEL_PROBES) {
        std::thread::scope(|scope| {
            let probes: Vec<_> = batch
                .iter()
                .map(|(id, ip, link)| (id, ip, scope.spawn(|| agents::ipaddr2::other_owner(link, *ip))))
                .collect();
            for (id, ip, probe) in probes {
                if let Ok(Ok(Some(mac))) = probe.join() {
                    findings.push(failed(
                        format!("another host ({mac}) also answers for {ip}, an address of {id}"),
                        format!("remove it from that host, or give {id} another address"),
                    ));
                }
            }
        });
    }
    findings
}
