//! The messages of watchers and of the user's commands. They go where Pacemaker tells agents to log.

use std::fs::File;
use std::io::Write;
use std::os::unix::net::UnixDatagram;

const NAME: &str = "relevo-vip";
/// The facility `daemon`.
const FACILITY: u8 = 3 << 3;

pub(crate) fn notice(id: &str, text: &str) {
    write(5, &format!("notice: {id}: {text}"));
}

pub(crate) fn warning(id: &str, text: &str) {
    write(4, &format!("warning: {id}: {text}"));
}

/// A log that is missing or full must not affect an address, so errors are ignored.
fn write(severity: u8, text: &str) {
    let pid = std::process::id();

    if let Some(path) = std::env::var_os("HA_LOGFILE")
        && let Ok(mut file) = File::options().append(true).open(path)
    {
        let time = sys::clock::local_now().strftime("%b %d %H:%M:%S%.3f").to_string();
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let _ = file.write_all(format!("{time} {host} {NAME:<20}[{pid}] {text}\n").as_bytes());
    }

    if std::env::var("PCMK_logfacility").is_ok_and(|name| name != "none")
        && let Ok(socket) = UnixDatagram::unbound()
        && socket.set_nonblocking(true).is_ok()
    {
        let _ =
            socket.send_to(format!("<{}>{NAME}[{pid}]: {text}", FACILITY + severity).as_bytes(), "/dev/log");
    }
}
