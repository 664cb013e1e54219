//! The service manager: questions to it, and notifications from a process that it started (sd_notify(3)).

use std::ffi::OsStr;
use std::fs::{File, TryLockError};
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use crate::{Finished, RunError, Spawn};

/// The time limit for a question. It exceeds the 25 s after which `systemctl` itself gives up on the bus.
pub const QUERY_TIMEOUT: Duration = Duration::from_secs(30);

/// `relevo run` creates this file. The units of Corosync and Pacemaker do not start while it exists.
pub const ONE_UNIT_MARKER: &str = "/etc/corosync/relevo-run";

/// Whether `relevo.service` runs this host's node.
pub fn is_one_unit() -> bool {
    std::path::Path::new(ONE_UNIT_MARKER).exists()
}

/// The first process of a container locks this file. A lock cannot be left behind, unlike the file.
const CONTAINER_MARKER: &str = "/run/container-of-relevo";

/// Makes [`is_in_container`] true until the file is closed. Returns `None` if another process has done so.
pub fn mark_container() -> io::Result<Option<File>> {
    let file = File::create(CONTAINER_MARKER)?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// Whether a container runs this host's node.
pub fn is_in_container() -> bool {
    File::open(CONTAINER_MARKER)
        .is_ok_and(|file| matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// A call of `systemctl`, which must not send notifications in the name of the calling service. Where one unit runs both
/// Corosync and Pacemaker, their names stand for it.
pub fn systemctl(arguments: &[&str]) -> Spawn {
    let is_replaced = |word: &str| matches!(word, "corosync" | "pacemaker") && is_one_unit();
    let arguments = arguments.iter().map(|word| if is_replaced(word) { "relevo" } else { word });
    Spawn::new("systemctl").args(arguments).without_env("NOTIFY_SOCKET")
}

/// Runs a command of `systemctl` that changes nothing, such as `is-enabled`.
pub fn query(arguments: &[&str]) -> Result<Finished, RunError> {
    systemctl(arguments).run(QUERY_TIMEOUT)
}

/// Tells a service manager that waits for it (`Type=notify`) that this process is ready.
pub fn ready() {
    if let Some(target) = std::env::var_os("NOTIFY_SOCKET") {
        // If the notification fails, the service manager reports the timeout itself.
        let _ = tell_ready(&target);
    }
}

/// The target is a path, or an abstract socket name prefixed with `@`.
fn tell_ready(target: &OsStr) -> io::Result<()> {
    let address = match target.as_encoded_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(target)?,
    };
    UnixDatagram::unbound()?.send_to_addr(b"READY=1\n", &address).map(|_| ())
}

/// Relevo ships these services, wherever their unit files are installed.
const OWN: [&str; 3] = ["corosync", "pacemaker", "pcsd"];

/// Whether the service manager knows the service.
pub fn has_unit(name: &str) -> bool {
    let is_in =
        |root: &&str| std::path::Path::new(root).join(format!("systemd/system/{name}.service")).is_file();
    OWN.contains(&name) || ["/etc", "/run", "/usr/local/lib", "/usr/lib", "/lib"].iter().any(is_in)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn readiness_reaches_both_kinds_of_socket() {
        let name = format!("relevo-ready-{}", std::process::id());
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join(&name);
        let by_name = SocketAddr::from_abstract_name(&name).unwrap();
        let listeners = [UnixDatagram::bind_addr(&by_name).unwrap(), UnixDatagram::bind(&path).unwrap()];
        tell_ready(format!("@{name}").as_ref()).unwrap();
        tell_ready(path.as_os_str()).unwrap();
        for listener in listeners {
            listener.set_nonblocking(true).unwrap();
            let mut said = [0; 16];
            let length = listener.recv(&mut said).unwrap();
            assert_eq!(&said[..length], b"READY=1\n");
        }
    }
}
