//! What a service tells the service manager that started it. (sd_notify(3))

use std::ffi::OsStr;
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

/// Tells a service manager that waits for it (`Type=notify`) that this process is ready.
pub fn ready() {
    if let Some(target) = std::env::var_os("NOTIFY_SOCKET") {
        // A manager that does not listen will say itself that it has waited in vain.
        let _ = tell_ready(&target);
    }
}

/// The target is a path, or a name without a file after `@`.
fn tell_ready(target: &OsStr) -> io::Result<()> {
    let address = match target.as_encoded_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(target)?,
    };
    UnixDatagram::unbound()?.send_to_addr(b"READY=1\n", &address).map(|_| ())
}

/// These come with this program, wherever the service manager has their units.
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
    fn both_kinds_of_sockets_hear_it() {
        let name = format!("relevo-ready-{}", std::process::id());
        let path = std::env::temp_dir().join(&name);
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
        std::fs::remove_file(path).unwrap();
    }
}
