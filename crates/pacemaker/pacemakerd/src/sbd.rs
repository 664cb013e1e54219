//! SBD, the daemon that resets this host with a watchdog: its settings, and the handshake at start and shutdown.

use std::fs::{self, read_to_string};
use std::path::Path;
use std::time::Duration;

use base::is_true;
use fencer::sbd::{SbdState, Settings};
use pacemaker_core::{HandshakeEnd, Input, Pacemaker, SbdHandshake, Service};
use sys::background::Lookup;
use sys::poll::{Interest, Poller};

use crate::daemon::{StartError, now};
use crate::endpoints::Endpoints;
use crate::log::Log;
use crate::settings::{is_false, read_files};
use crate::signals::Signals;

const PID_FILE: &str = "/run/sbd.pid";
/// The Debian and Red Hat locations.
const SETTINGS_FILES: [&str; 2] = ["/etc/default/sbd", "/etc/sysconfig/sbd"];
const SYNC: &str = "SBD_SYNC_RESOURCE_STARTUP";
/// Holds the pid of the sbd that is watching Pacemaker. After a crash its watchdog is already counting down, so the restarted
/// daemon does not wait for another ping.
const WATCHER_FILE: &str = "/run/relevo/sbd-watcher";
/// How often a handshake checks that sbd still runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum time between two checks of sbd's devices, in ms.
const WATCH_INTERVAL_MS: u64 = 5_000;

fn pid() -> Option<u32> {
    read_to_string(PID_FILE).ok()?.trim().parse().ok().filter(|pid| is_sbd(*pid))
}

pub(crate) fn is_sbd(pid: u32) -> bool {
    read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name.starts_with("sbd"))
}

pub(crate) fn runs() -> bool {
    pid().is_some()
}

pub(crate) fn setting(name: &str) -> Option<String> {
    static FILES: Lookup<(), Vec<String>> = Lookup::new();
    let in_files = || {
        let texts = FILES.latest((), |()| read_files(&SETTINGS_FILES))?;
        texts.iter().find_map(|text| sys::env_file::value(text, name))
    };
    // Under systemd the environment has the setting that SBD was started with, even if the file has changed since.
    std::env::var(name).ok().or_else(in_files)
}

fn device_exists(path: &str) -> bool {
    static DEVICES: Lookup<String, bool> = Lookup::new();
    DEVICES.latest(path.to_string(), |path| Path::new(path).exists()).unwrap_or(false)
}

pub(crate) fn state() -> remote::Sbd {
    let timeout_s = Settings::read(setting).configured_timeout_s().ok().flatten();
    remote::Sbd { runs: runs(), timeout_ms: timeout_s.map(|seconds| seconds * 1_000) }
}

pub(crate) fn look() -> Input {
    let remote::Sbd { runs, timeout_ms } = state();
    Input::Watchdog { runs, timeout_ms }
}

/// Follows the settings and devices of a running sbd, so that the status can compare them between the nodes.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    next_ms: u64,
    published: Option<SbdState>,
}

impl Watch {
    /// The state, if it has changed.
    pub(crate) fn news(&mut self, now_ms: u64) -> Option<Input> {
        if now_ms < self.next_ms {
            return None;
        }
        self.next_ms = now_ms + WATCH_INTERVAL_MS;
        let state = runs().then(|| SbdState::new(&Settings::read(setting), device_exists));
        let text = state.as_ref().map(SbdState::to_string);
        (std::mem::replace(&mut self.published, state) != self.published).then_some(Input::SbdState(text))
    }
}

fn is_synchronised() -> Option<bool> {
    read_sync(setting(SYNC).as_deref(), Path::new("/etc/redhat-release").exists())
}

/// If the setting is missing or invalid, sbd uses a default that depends on how it was built; `None` if that is unknown.
/// Red Hat builds it with the handshake, and its pcs does not write the setting.
fn read_sync(setting: Option<&str>, is_red_hat: bool) -> Option<bool> {
    match setting {
        Some(text) if is_true(text) => Some(true),
        Some(text) if is_false(text) => Some(false),
        _ => is_red_hat.then_some(true),
    }
}

/// Waits for sbd's first ping, if the settings ask for it.
///
/// # Errors
/// When the endpoint cannot be opened.
pub(crate) fn await_start(signals: &Signals) -> Result<HandshakeEnd, StartError> {
    let Some(pid) = pid().map(|pid| pid.to_string()) else { return Ok(HandshakeEnd::Done) };
    if is_synchronised() != Some(true) || read_to_string(WATCHER_FILE).is_ok_and(|known| known == pid) {
        return Ok(HandshakeEnd::Done);
    }
    let endpoints = Endpoints::open_some(|service| service == Service::Manager)?;
    sys::errln!("pacemakerd: Waiting for startup-trigger from SBD, as set by {SYNC}");
    let end = serve(SbdHandshake::at_start(), endpoints, Some(signals))?;
    if end == HandshakeEnd::Done
        && let Err(error) = runner::state_file::write(Path::new(WATCHER_FILE), &pid)
    {
        sys::errln!("pacemakerd: cannot write {WATCHER_FILE}: {error}");
    }
    Ok(end)
}

/// Reports a clean shutdown to sbd. After any other exit sbd is not notified, and resets the host if it is diskless.
pub(crate) fn report_shutdown(pacemaker: &Pacemaker, mut endpoints: Endpoints, log: &Log) {
    if !pacemaker.has_shut_down_cleanly()
        || !runs()
        || !is_synchronised().unwrap_or(pacemaker.has_sbd_pinged())
    {
        return;
    }
    // If the file stays, the next start does not wait for sbd, which pings it anyway.
    let _ = fs::remove_file(WATCHER_FILE);
    endpoints.keep_only(Service::Manager);
    log.notice("pacemakerd", "Waiting for SBD to pick up shutdown-complete-state");
    match serve(SbdHandshake::at_shutdown(), endpoints, None) {
        Ok(_) => log.notice("pacemakerd", "Shutdown-complete-state passed to SBD"),
        Err(error) => log.error("pacemakerd", &format!("Cannot notify SBD of the shutdown: {error}")),
    }
}

/// Answers on the `pacemakerd` endpoint until the handshake ends, sbd is gone, or one of the `signals` arrives.
fn serve(
    mut handshake: SbdHandshake,
    mut endpoints: Endpoints,
    signals: Option<&Signals>,
) -> Result<HandshakeEnd, sys::Errno> {
    let poller = Poller::new()?;
    for (_, server) in endpoints.servers() {
        poller.add(server.fd(), 0, Interest::READ)?;
    }
    if let Some(signals) = signals {
        poller.add(signals, 1, Interest::READ)?;
    }
    let mut ready = Vec::new();
    while runs() {
        if signals.is_some_and(|signals| signals.next_shutdown().is_some()) {
            return Ok(HandshakeEnd::Cancelled);
        }
        for input in endpoints.dispatch(Service::Manager) {
            let end = handshake.handle(now().wall_s, input);
            // sbd replaces its watcher at once. The new one pings only once, and the next daemon waits for that ping.
            if handshake.has_reported_shutdown() {
                endpoints.stop_accepting();
            }
            while let Some(answer) = handshake.poll_answer() {
                endpoints.answer(answer);
            }
            if let Some(end) = end {
                return Ok(end);
            }
        }
        poller.wait(&mut ready, Some(CHECK_INTERVAL))?;
    }
    Ok(HandshakeEnd::Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_handshake_is_the_default_only_on_red_hat_systems() {
        assert_eq!(read_sync(None, true), Some(true));
        assert_eq!(read_sync(Some("no"), true), Some(false));
        assert_eq!(read_sync(None, false), None);
        assert_eq!(read_sync(Some("yes"), false), Some(true));
    }
}
