//! The one process of a node that follows the kernel's network events for all virtual IPs.
//!
//! An agent gives it a [`Duty`] and connects to its socket. The watcher answers once it has acted on all duties. It runs as
//! long as a link check or a `vip-notify` resource does, and their monitors replace it if it dies or hangs.

mod cluster;
pub(crate) mod duty;
mod event_loop;
mod flaps;
mod gains;
mod holder_check;
mod holdings;
mod link;
mod lone_start;
mod role;
mod routes;

use std::io::{self, Read};
use std::net::IpAddr;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::time::Duration;

pub(crate) use cluster::configured_addresses;
pub(crate) use duty::Duty;
pub(crate) use event_loop::run;
use rustix::net::{AddressFamily, SocketAddrUnix, SocketFlags, SocketType};

use crate::healthcheck::process::Process;
use crate::{Parameters, log};

/// The action of the `healthcheck` agent that runs the watcher.
pub(crate) const ACTION: &str = "watch-network";
/// It names the watcher's own files, and cannot be the id of a resource.
const NAME: &str = "@network";
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The next monitor of an address runs within this time after a fault.
const RECENT_FAULT_MS: u64 = 15_000;

fn socket_path() -> PathBuf {
    duty::path(NAME, "socket")
}

/// It does not block if the queue of a hung watcher is full.
fn connect() -> io::Result<UnixStream> {
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = rustix::net::socket_with(AddressFamily::UNIX, SocketType::STREAM, flags, None)?;
    rustix::net::connect(&socket, &SocketAddrUnix::new(socket_path())?)?;
    Ok(socket.into())
}

/// Makes the watcher, if there is one, read its duties and the state of the cluster again.
pub(crate) fn wake() {
    let _ = connect();
}

fn contested_path(ip: IpAddr) -> PathBuf {
    duty::path(&ip.to_string(), "contested")
}

/// Tells the watcher that another node has had these addresses too, and may have run its command for a master.
pub(crate) fn report_contested(addresses: &[IpAddr]) {
    for ip in addresses {
        // Without a watcher, there is no directory.
        let _ = std::fs::write(contested_path(*ip), "");
    }
    wake();
}

fn fault_path(check: &str) -> PathBuf {
    duty::path(check, "fault")
}

/// Records that a link check sees a fault of its interfaces now, which permits the monitors to add its addresses again.
fn note_fault(check: &str) {
    // Without the record, an address that the fault has removed is recovered as a failed resource.
    let _ = sys::file::replace(&fault_path(check), sys::clock::monotonic_ms().to_string().as_bytes(), 0o600);
}

fn forget_fault(check: &str) {
    // There is usually no record.
    let _ = std::fs::remove_file(fault_path(check));
}

/// Whether a link check has recorded a fault of its interfaces within [`RECENT_FAULT_MS`].
pub(crate) fn has_seen_fault(check: &str) -> bool {
    let Ok(text) = std::fs::read_to_string(fault_path(check)) else { return false };
    text.parse().is_ok_and(|seen_ms| sys::clock::monotonic_ms().saturating_sub(seen_ms) < RECENT_FAULT_MS)
}

/// Like [`wake`], and waits for the answer. A slow watcher fails no action, because it acts on its duties later.
fn synchronize() {
    let _ = connect().and_then(|mut stream| {
        stream.set_nonblocking(false)?;
        stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        stream.read_to_end(&mut Vec::new())
    });
}

pub(crate) fn is_needed() -> bool {
    !Duty::Link.all().is_empty() || !Duty::Notify.all().is_empty()
}

pub(crate) fn is_doing(duty: Duty, id: &str) -> bool {
    duty.is_assigned(id) && Process::of(NAME).is_working()
}

pub(crate) fn pid() -> Option<i32> {
    Process::of(NAME).running_pid()
}

fn ensure_running(is_replacement: bool) -> io::Result<()> {
    let _lock = duty::lock(NAME)?;
    let process = Process::of(NAME);
    if process.is_running()? && !process.is_outdated() && !process.is_hung() {
        return Ok(());
    }

    if is_replacement {
        log::notice(
            "network watcher",
            "replacing the process, which has exited, hangs or is of another release",
        );
    }
    process.stop()?;
    process.start(ACTION, is_replacement)
}

/// Replaces a watcher that has died, hangs or is outdated.
pub(crate) fn repair() -> io::Result<()> {
    ensure_running(true)
}

pub(crate) fn assign(duty: Duty, parameters: &Parameters) -> io::Result<()> {
    duty.save(parameters)?;
    ensure_running(false)?;
    synchronize();
    Ok(())
}

pub(crate) fn release(duty: Duty, id: &str) -> io::Result<()> {
    if !duty.is_assigned(id) {
        return Ok(());
    }
    duty.remove(id)?;
    synchronize();

    let _lock = duty::lock_for_stop(NAME);
    if is_needed() { Ok(()) } else { Process::of(NAME).stop() }
}
