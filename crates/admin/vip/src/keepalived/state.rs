//! The text that keepalived writes on SIGUSR1. Each function returns `None` while its part has not been written yet.

use std::net::IpAddr;

pub(super) fn is_master(text: &str, instance: &str) -> Option<bool> {
    let (_, section) = text.split_once(&format!("VRRP Instance = {instance}\n"))?;
    let (state, _) = section.split_once(" State = ")?.1.split_once('\n')?;
    Some(state == "MASTER")
}

/// The addresses of all instances, including the excluded ones.
pub(super) fn virtual_addresses(text: &str) -> Option<Vec<IpAddr>> {
    let (instances, _) = text.split_once("< Interfaces >")?;

    let mut addresses = Vec::new();
    for list in instances.split(" Virtual IP").skip(1) {
        addresses.extend(list.lines().skip(1).map_while(leading_address));
    }
    Some(addresses)
}

fn leading_address(line: &str) -> Option<IpAddr> {
    line.trim_start().split([' ', '/']).next()?.parse().ok()
}
