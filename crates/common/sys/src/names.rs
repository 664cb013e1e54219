//! Host name resolution through the system's name services.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, ToSocketAddrs as _};

/// Addresses by host.
pub type Addresses = BTreeMap<String, Vec<IpAddr>>;

/// Resolves hosts sequentially. An unknown host has no addresses, and an IP address resolves to itself.
///
/// # Errors
/// When the name services themselves fail. Unresponsive name servers can make this slow.
pub fn addresses<'a>(hosts: impl IntoIterator<Item = &'a str>) -> io::Result<Addresses> {
    let mut found = Addresses::new();
    for host in hosts {
        if !found.contains_key(host) {
            found.insert(host.to_owned(), address(host)?);
        }
    }
    Ok(found)
}

/// The addresses of one host, each once, in the order of preference.
///
/// # Errors
/// As [`addresses`].
pub fn address(host: &str) -> io::Result<Vec<IpAddr>> {
    if let Ok(address) = host.parse() {
        return Ok(vec![address]);
    }
    let mut found: Vec<IpAddr> = Vec::new();
    match (host, 0).to_socket_addrs() {
        Ok(all) => {
            for address in all.map(|address| address.ip()) {
                if !found.contains(&address) {
                    found.push(address);
                }
            }
        }
        // The standard library has no error kind for "no such host", but only system failures have an OS error code.
        Err(error) if error.raw_os_error().is_some() => return Err(error),
        Err(_) => {}
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_hosts_have_no_address_and_known_ones_keep_theirs() {
        // The C library answers for these without /etc/hosts or a name server. Only it can parse "127.1".
        let found = addresses(["empty..label", "127.1", "192.0.2.7", "::1", "-h"]).unwrap();
        assert!(found["empty..label"].is_empty());
        assert!(found["-h"].is_empty());
        assert_eq!(found["127.1"], [IpAddr::from([127, 0, 0, 1])]);
        assert_eq!(found["192.0.2.7"], ["192.0.2.7".parse::<IpAddr>().unwrap()]);
        assert_eq!(address("::1").unwrap(), ["::1".parse::<IpAddr>().unwrap()]);
    }
}
