//! What this host tells of SBD, the daemon that resets it by a watchdog.

use std::fs::read_to_string;

use manager::Input;
use sys::env_file::assignments;

const PID_FILE: &str = "/run/sbd.pid";
/// Debian's place and Red Hat's.
const SETTINGS_FILES: [&str; 2] = ["/etc/default/sbd", "/etc/sysconfig/sbd"];
const TIMEOUT: &str = "SBD_WATCHDOG_TIMEOUT";

pub(crate) fn runs() -> bool {
    let pid = read_to_string(PID_FILE).ok().and_then(|text| text.trim().parse::<u32>().ok());
    let name = pid.and_then(|pid| read_to_string(format!("/proc/{pid}/comm")).ok());
    name.is_some_and(|name| name.trim().starts_with("sbd"))
}

pub(crate) fn look() -> Input {
    let in_file = |path: &&str| {
        let text = read_to_string(path).ok()?;
        assignments(&text).filter(|(name, _)| name == TIMEOUT).last().map(|(_, value)| value)
    };
    // Under systemd the environment has the setting that SBD was started with, even if the file has changed since.
    let timeout = std::env::var(TIMEOUT).ok().or_else(|| SETTINGS_FILES.iter().find_map(in_file));
    Input::Watchdog { runs: runs(), timeout_ms: timeout.as_deref().and_then(base::configured_interval_ms) }
}
