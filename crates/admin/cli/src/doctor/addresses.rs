//! Finds virtual IPs of this node that another host uses too.

use cib_model::resource::Resource;
use sys::rtnl::Rtnl;
use xml::Document;

use super::Finding;

/// Each probe waits for 0.3 s, in its own thread.
const PARALLEL_PROBES: usize = 64;

pub(super) fn conflicts(cib: &Document) -> Vec<Finding> {
    let Ok(mut kernel) = Rtnl::open() else { return Vec::new() };
    let (links, addresses) = (kernel.links().unwrap_or_default(), kernel.addresses().unwrap_or_default());
    let mut held = Vec::new();
    for vip in admin::vip::list(cib) {
        // A cloned address is on several nodes by design.
        let is_cloned = Resource::find(cib, &vip.id).and_then(Resource::wrapper).is_some();
        let address = addresses.iter().find(|address| address.ip == vip.ip && !is_cloned);
        held.extend(
            address
                .and_then(|address| links.iter().find(|link| link.index == address.index))
                .map(|link| (vip, link)),
        );
    }
    let mut findings = Vec::new();
    for batch in held.chunks(PARALLEL_PROBES) {
        std::thread::scope(|scope| {
            let probes: Vec<_> = batch
                .iter()
                .map(|(vip, link)| (vip, scope.spawn(|| agents::ipaddr2::other_owner(link, vip.ip))))
                .collect();
            for (vip, probe) in probes {
                if let Ok(Ok(Some(mac))) = probe.join() {
                    findings.push(Err((
                        format!(
                            "another host ({mac}) also answers for {}, the address of {}",
                            vip.ip, vip.id
                        ),
                        format!("remove it from that host, or: pcs resource update {} ip=ADDRESS", vip.id),
                    )));
                }
            }
        });
    }
    findings
}
