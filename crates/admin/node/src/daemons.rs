//! Corosync and Pacemaker as children of this process.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use corosync_client::Cmap;
use sys::poll::{Interest, wait_one};
use sys::signal::{self, SIGCHLD, SIGHUP, SIGTERM, SignalFd};

use crate::{Failure, doing, host, log};

const START_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// After more crashes than this, each within [`STABLE_AFTER`] of the one before, the node stops.
const CRASHES_MAX: u32 = 10;
const STABLE_AFTER: Duration = Duration::from_secs(60);
/// Without this file of the package `pacemaker`, a log file would grow for ever.
const LOG_ROTATION: &str = "/etc/logrotate.d/pacemaker";
const LOG_SETTING: &str = "PCMK_logfile";

#[derive(Default)]
pub(crate) struct Daemons {
    corosync: Option<Child>,
    pacemaker: Option<Child>,
    /// Pacemaker has started, and has not confirmed that it has stopped its resources.
    may_hold_addresses: bool,
}

/// This program under another of its names, which need not be installed.
pub(crate) fn command(name: &str) -> Command {
    let mut command = Command::new(sys::child::RUNNING_PROGRAM);
    // Ctrl-C must reach only this process, which stops the daemons in their order.
    command.arg0(name).process_group(0).stdin(Stdio::null()).env_remove("NOTIFY_SOCKET");
    sys::child::reset_signals(&mut command);
    command
}

/// The daemons log to syslog themselves, and the journal would have each line twice.
fn has_journal() -> bool {
    std::env::var_os("JOURNAL_STREAM").is_some()
}

/// The status of a child that has ended, which is then forgotten.
fn take_exit(child: &mut Option<Child>) -> Option<ExitStatus> {
    let status = child.as_mut()?.try_wait().ok()??;
    *child = None;
    Some(status)
}

fn terminate(child: &mut Option<Child>) -> Option<ExitStatus> {
    let mut child = child.take()?;
    // It may have ended just now.
    let _ = signal::kill(child.id().cast_signed(), SIGTERM);
    child.wait().ok()
}

impl Daemons {
    /// Returns when it accepts clients.
    pub fn start_corosync(&mut self) -> Result<(), Failure> {
        let errors = if has_journal() { Stdio::null() } else { Stdio::inherit() };
        let child = command("corosync").arg("-f").stderr(errors).spawn();
        self.corosync = Some(child.map_err(doing("Cannot start Corosync"))?);

        let began = Instant::now();
        while Cmap::open().is_err() {
            if let Some(status) = take_exit(&mut self.corosync) {
                return Err(Failure::Daemon(format!(
                    "Corosync has not started ({status}); 'relevo corosync -t' may show why"
                )));
            }
            if began.elapsed() > START_TIMEOUT {
                return Err(Failure::Daemon(format!(
                    "Corosync has not started within {} s",
                    START_TIMEOUT.as_secs()
                )));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    pub fn stop_corosync(&mut self) {
        terminate(&mut self.corosync);
    }

    pub fn start_pacemaker(&mut self) -> Result<(), Failure> {
        host::note_running()?;
        self.may_hold_addresses = true;

        let mut command = command("pacemakerd");
        if !has_journal() {
            command.arg("--verbose");
        }
        if !Path::new(LOG_ROTATION).exists() && std::env::var_os(LOG_SETTING).is_none() {
            command.env(LOG_SETTING, "none");
        }
        self.pacemaker = Some(command.spawn().map_err(doing("Cannot start Pacemaker"))?);
        Ok(())
    }

    /// Restarts a daemon that crashes. Returns when the node is to stop.
    pub fn supervise(
        &mut self,
        signals: &SignalFd,
        reload: impl Fn(),
        has_fencing: impl Fn() -> bool,
    ) -> Result<(), Failure> {
        let mut crashes = 0;
        let mut last_crash = Instant::now();
        loop {
            while let Some(number) = signals.next_signal() {
                match number {
                    SIGHUP => reload(),
                    SIGCHLD => {}
                    _ => return Ok(()),
                }
            }

            let corosync = take_exit(&mut self.corosync);
            let pacemaker = take_exit(&mut self.pacemaker);
            if corosync.or(pacemaker).is_some() {
                crashes = if last_crash.elapsed() > STABLE_AFTER { 1 } else { crashes + 1 };
                last_crash = Instant::now();
            }
            if crashes > CRASHES_MAX {
                return Err(Failure::Daemon(format!(
                    "The daemons have crashed {crashes} times; see their logs"
                )));
            }

            match pacemaker {
                Some(status) if status.success() => {
                    self.may_hold_addresses = false;
                    return Ok(());
                }
                Some(status) if status.code().is_some() => {
                    return Err(Failure::Daemon(format!("Pacemaker has ended ({status}); see its log")));
                }
                // The new process adopts the controller.
                Some(status) => {
                    log(format!("pacemakerd has ended ({status}): starting it again"));
                    self.start_pacemaker()?;
                }
                None => {}
            }
            match corosync {
                Some(status) if has_fencing() => {
                    log(format!("Corosync has ended ({status}), so this node is to be fenced"))
                }
                Some(status) => {
                    log(format!("Corosync has ended ({status}): starting it again"));
                    self.start_corosync()?;
                }
                None => {}
            }

            // Another thread may have taken a SIGCHLD.
            wait_one(signals, Interest::READ, Some(Duration::from_secs(1)))
                .map_err(doing("Cannot wait for signals"))?;
        }
    }

    /// Pacemaker hands the addresses over, and needs Corosync for that.
    pub fn stop(&mut self) {
        if terminate(&mut self.pacemaker).is_some_and(|status| status.success()) {
            self.may_hold_addresses = false;
        }
        if self.may_hold_addresses {
            host::remove_abandoned_addresses();
        }
        host::note_stopped();
        self.stop_corosync();
    }
}
