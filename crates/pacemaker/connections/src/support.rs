//! Tests which of the kernel's features this host has, by using them in a network namespace of its own.

use std::io;
use std::net::{IpAddr, Ipv4Addr, TcpListener, TcpStream};
use std::time::Duration;

use sys::conntrack::{self, Translated};
use sys::linger;
use sys::namespace::{Kinds, unshare};
use sys::nft::Diversion;
use sys::rtnl::Rtnl;
use sys::tcp::TcpTable;

use crate::containers::in_thread;

const EXAMPLE: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 10));
const TIME: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Feature {
    ListSockets,
    DestroySockets,
    ListTranslations,
    Handover,
}

impl Feature {
    /// What the kernel must have.
    #[must_use]
    pub fn requirement(self) -> &'static str {
        match self {
            Feature::ListSockets => "the module tcp_diag",
            Feature::DestroySockets => "CONFIG_INET_DIAG_DESTROY",
            Feature::ListTranslations => "the module nf_conntrack_netlink",
            Feature::Handover => "version 5.12 or later, policy routing and the module nft_fwd_netdev",
        }
    }

    /// What happens without it.
    #[must_use]
    pub fn consequence(self) -> &'static str {
        match self {
            Feature::ListSockets => "clients of a virtual IP are not told when it leaves this node",
            Feature::DestroySockets => "programs on this node are not told when a virtual IP leaves it",
            Feature::ListTranslations => {
                "clients of containers are not told when a virtual IP leaves this node"
            }
            Feature::Handover => "connections are reset instead of being handed over",
        }
    }
}

/// The features that do not work, each with its error.
///
/// # Errors
/// If the test is not possible, as without root privileges.
pub fn missing() -> io::Result<Vec<(Feature, sys::Errno)>> {
    let mut missing = in_thread(|| {
        unshare(Kinds::NET)?;
        let mut kernel = Rtnl::open()?;
        let loopback = kernel.link("lo")?;
        kernel.set_up(loopback.index, true)?;

        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let _client = TcpStream::connect(listener.local_addr()?)?;
        let mut missing = Vec::from_iter(destroy_a_socket().err());

        let handover = linger::allow_receiving(EXAMPLE, &loopback.name, TIME)
            .and_then(|()| Diversion::forward_old_connections(&loopback, EXAMPLE, EXAMPLE, &[], TIME));
        missing.extend(handover.err().map(|error| (Feature::Handover, error)));
        Ok(missing)
    })?;

    missing.extend(
        conntrack::translations(Translated::Server).err().map(|error| (Feature::ListTranslations, error)),
    );
    Ok(missing)
}

fn destroy_a_socket() -> Result<(), (Feature, sys::Errno)> {
    let cannot_list = |error| (Feature::ListSockets, error);
    let mut table = TcpTable::open().map_err(cannot_list)?;
    let sockets = table.list(&[Ipv4Addr::LOCALHOST.into()]).map_err(cannot_list)?;
    let socket = sockets.first().ok_or(cannot_list(sys::Errno::NOENT))?;
    table.destroy(socket).map(drop).map_err(|error| (Feature::DestroySockets, error))
}
