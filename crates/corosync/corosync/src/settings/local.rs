//! Finding this host in the node list, and binding its addresses.

use std::net::{IpAddr, SocketAddr};

use corosync_core::Map;
use sys::rtnl::{Link, Rtnl};

use super::{Node, SettingsError, fail};

/// The position of the local node: by name if its address is configured here, else by address. knet can bind an address
/// that is not configured yet (DHCP, a slow bond), so with `may_be_late` the name alone is enough.
pub(super) fn find_local(
    nodes: &[Node],
    local: &[IpAddr],
    host_name: &str,
    may_be_late: bool,
) -> Result<usize, SettingsError> {
    let short = |name: &str| name.split('.').next().unwrap_or(name).to_ascii_lowercase();
    let named = |is_acceptable: &dyn Fn(&Node) -> bool| {
        let find = |is_same: &dyn Fn(&str) -> bool| {
            nodes.iter().position(|node| node.name.as_deref().is_some_and(is_same) && is_acceptable(node))
        };
        find(&|name| name.eq_ignore_ascii_case(host_name))
            .or_else(|| find(&|name| short(name) == short(host_name)))
    };
    let is_local = |node: &Node| node.links.values().any(|address| local.contains(address));
    let found = named(&is_local)
        .or_else(|| nodes.iter().position(is_local))
        .or_else(|| named(&|node| may_be_late || node.address.is_loopback()))
        // Debian's 127.0.1.1 is local although no interface lists it.
        .or_else(|| nodes.iter().position(|node| node.name.is_none() && node.address.is_loopback()));
    found.map_or_else(
        || fail("No address in the nodelist is configured on this host: check this node's ring0_addr"),
        Ok,
    )
}

/// Refuses a local node that has only loopback addresses while another node is on the network.
pub(super) fn refuse_loopback(map: &Map, position: usize, nodes: &[Node]) -> Result<(), SettingsError> {
    let is_unreachable = |node: &Node| node.links.values().all(IpAddr::is_loopback);
    let Some(own) = nodes.get(position).filter(|own| is_unreachable(own)) else { return Ok(()) };
    if nodes.iter().all(is_unreachable) {
        return Ok(());
    }
    let link = own.links.keys().next().copied().unwrap_or(0);
    let host = map.text(&format!("nodelist.node.{position}.ring{link}_addr")).unwrap_or_default();
    let address = own.address;
    fail(if host.parse::<IpAddr>().is_ok() {
        format!(
            "ring{link}_addr of this node is the loopback address {address}, which other nodes cannot reach"
        )
    } else {
        format!(
            "{host} resolves to the loopback address {address}, which other nodes cannot reach. Remove that line from \
             /etc/hosts, or set ring{link}_addr to the node's IP address (addr= in pcs cluster setup)"
        )
    })
}

/// The interface of a link-local IPv6 address: the one that `zone` names, else the one that has the address. `None` for
/// any other address.
#[must_use]
pub fn interface_of(address: IpAddr, zone: Option<&str>) -> Option<Link> {
    if !matches!(address, IpAddr::V6(address) if address.is_unicast_link_local()) {
        return None;
    }
    let mut kernel = Rtnl::open().ok()?;
    let mut links = kernel.links().ok()?.into_iter();
    match zone {
        Some(zone) => links.find(|link| link.name == zone || zone.parse() == Ok(link.index)),
        None => {
            let index = kernel.addresses().ok()?.into_iter().find(|own| own.ip == address)?.index;
            links.find(|link| link.index == index)
        }
    }
}

/// The address to bind. A socket that is bound to a link-local address sends through that interface, so the addresses of
/// the peers need no zone.
///
/// # Errors
/// When the address is link-local and its interface is not found.
pub fn scoped(mut address: SocketAddr, zone: Option<&str>) -> Result<SocketAddr, SettingsError> {
    if let SocketAddr::V6(v6) = &mut address
        && v6.ip().is_unicast_link_local()
    {
        let Some(interface) = interface_of(IpAddr::V6(*v6.ip()), zone) else {
            let ip = v6.ip();
            return fail(match zone {
                Some(zone) => {
                    format!("Interface {zone} of the link-local address {ip} does not exist; see ip link")
                }
                None => format!("No interface has the link-local address {ip}; specify one, as in {ip}%eth0"),
            });
        };
        v6.set_scope_id(interface.index);
    }
    Ok(address)
}
