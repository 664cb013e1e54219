//! Restores the routes of `vip-route` resources as soon as the kernel reports that they may be gone.

use std::io;
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::io::Errno;
use rustix::net::netlink::SocketAddrNetlink;
use rustix::net::{AddressFamily, RecvFlags, SocketFlags, SocketType};

use super::Duty;
use crate::vip_route;

/// The groups of rtnetlink(7) for links, and for the addresses and routes of both families.
const GROUPS: u32 = 0x1 | 0x10 | 0x40 | 0x100 | 0x400;
const RTM_NEWLINK: u16 = 16;
const RTM_NEWADDR: u16 = 20;
const RTM_DELROUTE: u16 = 25;
/// The offset of `rtm_protocol` in a message about a route.
const PROTOCOL_OFFSET: usize = 21;
/// The kernel adds the routes of an interface just after it has reported the interface.
const GATHERING: Duration = Duration::from_millis(50);

/// Starts a thread that lasts as long as the process, because each restoration runs a program.
pub(super) fn watch() -> io::Result<()> {
    let socket =
        rustix::net::socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, None)?;
    rustix::net::bind(&socket, &SocketAddrNetlink::new(0, GROUPS))?;

    let work = move || {
        while await_event(&socket).is_ok() {
            std::thread::sleep(GATHERING);
            while rustix::net::recv(&socket, &mut [0; 1], RecvFlags::DONTWAIT).is_ok() {}
            restore_all();
        }
    };
    std::thread::Builder::new().spawn(work).map(drop)
}

/// The kernel does not report the IPv4 routes that it deletes with an interface or an address, so their return counts too.
fn await_event(socket: &OwnedFd) -> Result<(), Errno> {
    loop {
        let mut head = [0; PROTOCOL_OFFSET + 1];
        match rustix::net::recv(socket, &mut head, RecvFlags::empty()) {
            Ok(_) | Err(Errno::INTR) => {}
            Err(Errno::NOBUFS) => return Ok(()),
            Err(error) => return Err(error),
        }

        match u16::from_ne_bytes([head[4], head[5]]) {
            RTM_NEWLINK | RTM_NEWADDR => return Ok(()),
            RTM_DELROUTE if head[PROTOCOL_OFFSET] == vip_route::PROTOCOL => return Ok(()),
            _ => {}
        }
    }
}

/// A route may need another, so this repeats while it makes progress. The monitor reports one that stays missing.
fn restore_all() {
    let mut missing: Vec<String> = Duty::Route.all().into_keys().collect();
    loop {
        let count = missing.len();
        missing.retain(|id| vip_route::restore(id).is_err());
        if missing.len() == count {
            return;
        }
    }
}
