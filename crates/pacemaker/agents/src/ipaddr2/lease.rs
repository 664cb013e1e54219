//! In a container, an address is only leased from the kernel, so that it cannot outlive a container that is killed.
//!
//! The agent records each address that it finds in service. The container's first process renews those, so that they do not
//! depend on a daemon that may crash and be restarted.

use std::fs::{self, File};
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use sys::lease::{FOREVER, set_lifetime};
use sys::rtnl::{Address, Rtnl};

use crate::network_watcher::duty;

pub const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);
/// A lease lapses only after a stall for which the other nodes take the address over.
const LIFETIME_S: u32 = 5;
/// It has an empty file for each address, in a subdirectory that says whether the address needs a route to its network.
const DIRECTORY: &str = "/run/relevo-leases";

fn path(ip: IpAddr, has_route: bool) -> PathBuf {
    Path::new(DIRECTORY).join(if has_route { "routed" } else { "plain" }).join(ip.to_string())
}

/// Keeps a renewal from restoring an address that is being stopped.
fn lock() -> Option<File> {
    duty::lock_for_stop("@leases")
}

/// Does nothing outside a container.
pub(super) fn take(kernel: &mut Rtnl, address: &Address, has_route: bool) -> io::Result<()> {
    let record = path(address.ip, has_route);
    if !sys::service::is_in_container() || record.exists() && address.is_leased() {
        return Ok(());
    }

    record.parent().map_or(Ok(()), fs::create_dir_all)?;
    File::create(&record)?;
    Ok(set_lifetime(kernel, address, LIFETIME_S, has_route)?)
}

/// Call before the address is removed.
pub(super) fn release(ip: IpAddr) {
    for record in [path(ip, true), path(ip, false)].iter().filter(|record| record.exists()) {
        let _lock = lock();
        // An address that is gone is not renewed, even with its record.
        let _ = fs::remove_file(record);
    }
}

fn extend_all(seconds: u32) -> io::Result<()> {
    let _lock = lock();
    let mut kernel = Rtnl::open()?;

    let mut outcome = Ok(());
    for address in kernel.addresses()?.iter().filter(|address| address.is_leased()) {
        for has_route in [true, false].into_iter().filter(|has_route| path(address.ip, *has_route).exists()) {
            outcome = outcome.and(set_lifetime(&mut kernel, address, seconds, has_route));
        }
    }
    Ok(outcome?)
}

/// # Errors
/// The first refusal of the kernel. The other addresses are still renewed.
pub fn renew_all() -> io::Result<()> {
    extend_all(LIFETIME_S)
}

/// For the addresses that a node has left in place on purpose, as in maintenance mode.
///
/// # Errors
/// As [`renew_all`].
pub fn make_permanent() -> io::Result<()> {
    extend_all(FOREVER)
}
