//! sbd beside `pacemaker-remoted`. The rules are in [`remote::server`].

use std::path::Path;
use std::time::{Duration, Instant};

use pacemaker_core::Input;
use remote::RemoteSbd;

use super::{NAME, Remoted};
use crate::daemon::now;
use crate::log::Log;
use crate::sbd::{self, runs};
use crate::settings::{Settings, is_false};

/// Exists while the cluster relies on the watchdog.
const WATCHED_FILE: &str = "/run/relevo/remote-watched";
/// The minimum time between two looks at sbd, in ms.
const LOOK_INTERVAL_MS: u64 = 1_000;
/// Exists if systemd starts sbd together with `pacemaker-remoted`.
const REMOTE_UNIT_LINK: &str = "/etc/systemd/system/pacemaker_remote.service.requires/sbd_remote.service";
/// How long `pacemaker-remoted` waits for that sbd, and how often it looks. The cluster tries to connect for 60 s by default.
const REMOTE_WAIT: Duration = Duration::from_secs(15);
const REMOTE_POLL: Duration = Duration::from_millis(50);

fn state() -> RemoteSbd {
    let daemon = sbd::state();
    let watches_pacemaker = !sbd::setting("SBD_PACEMAKER").is_some_and(|text| is_false(&text));
    let node = (daemon.runs && watches_pacemaker)
        .then(|| fencer::sbd::Settings::read(sbd::setting).node.unwrap_or_else(crate::node::host_name));
    RemoteSbd { daemon, node }
}

/// Waits for the sbd that is starting beside `pacemaker-remoted`, because a cluster that connects earlier would find none.
/// systemd cannot order the two units: sbd finishes its start only when it has found the process of `pacemaker-remoted`.
pub(super) fn await_sbd(log: &Log) {
    if !Path::new(REMOTE_UNIT_LINK).exists() {
        return;
    }
    let begin = Instant::now();
    while !runs() {
        if begin.elapsed() > REMOTE_WAIT {
            let text = "sbd_remote is enabled, but sbd has not started, so the watchdog cannot fence this node. \
                        Next: systemctl status sbd_remote";
            return log.warning(NAME, text);
        }
        std::thread::sleep(REMOTE_POLL);
    }
}

/// After a crash the cluster fences this node, but systemd restarts sbd together with this daemon, which disarms the watchdog.
pub(super) fn self_fence_after_crash(settings: &Settings, log: &Log) {
    if Path::new(WATCHED_FILE).exists() {
        log.error(NAME, "Self-fencing: this daemon crashed while the cluster relied on the watchdog");
        log.settle();
        settings.self_fence(log, NAME);
        remember_watch(false, log);
    }
}

pub(super) fn remember_watch(is_watched: bool, log: &Log) {
    let file = Path::new(WATCHED_FILE);
    let result = match is_watched {
        true => runner::state_file::write(file, ""),
        false if file.exists() => std::fs::remove_file(file),
        false => Ok(()),
    };
    if let Err(error) = result {
        log.error(NAME, &format!("Cannot update {WATCHED_FILE}: {error}"));
    }
}

impl Remoted {
    /// Keeps the state of sbd current, for the answers to the cluster.
    pub(super) fn look_at_sbd(&mut self, now_ms: u64) {
        if now_ms >= self.next_look_ms {
            self.next_look_ms = now_ms + LOOK_INTERVAL_MS;
            self.server.handle_sbd(state());
        }
    }

    /// sbd resets this host only if it loses the CIB, so a dead link must be noticed before the watchdog's time.
    /// Without a watch, a link survives an outage of the network as it does upstream.
    pub(super) fn limit_silence(&self) {
        let timeout_ms = if self.server.is_watched() { sbd::state().timeout_ms } else { None };
        if let Err(error) = self.links.limit_silence(timeout_ms.map(|ms| Duration::from_millis(ms / 2))) {
            self.log.warning(NAME, &format!("Cannot set the TCP timeout that SBD needs: {error}"));
        }
    }

    /// Handles an event of the `pacemakerd` endpoint.
    pub(super) fn sbd_event(&mut self, input: Input) {
        match input {
            Input::Request(request) => {
                if self.pings.handle(now().wall_s, &request, self.server.is_watched()) {
                    self.server.handle_sbd_ping();
                }
                while let Some(answer) = self.pings.poll_answer() {
                    self.endpoints.answer(answer);
                }
            }
            Input::Disconnected { .. } => self.server.handle_sbd_gone(),
            _ => {}
        }
    }
}
