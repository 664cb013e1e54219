//! The first process of a container. It runs the node as its child, reaps orphans, and renews the [leases](lease) of the
//! addresses. All other processes end with it, and the leases then lapse.

use std::path::Path;
use std::time::Instant;
use std::{fs, io};

use agents::ipaddr2::lease;
use base::ExitCode;
use sys::ChildExit;
use sys::poll::{Interest, wait_one};
use sys::signal::{self, SIGCHLD, SIGHUP, SIGINT, SIGTERM, SignalFd};

use crate::{Failure, control, daemons, doing, host, log};

/// The entries of `/run` with which a node's state begins.
const STATE_PREFIX: &str = "relevo";

/// Returns the exit status of the node.
pub(crate) fn run(path: &Path) -> Result<ExitCode, Failure> {
    let signals =
        SignalFd::new(&[SIGTERM, SIGINT, SIGHUP, SIGCHLD]).map_err(doing("Cannot handle signals"))?;
    control::require_root()?;
    require_capabilities()?;
    host::require_no_daemons()?;
    let marker = sys::service::mark_container().map_err(doing("Cannot write to /run"))?;
    let _marker = marker.ok_or_else(control::already_running)?;
    forget_last_run().map_err(doing("Cannot remove the state of the last run from /run"))?;

    let node =
        daemons::command("relevo").arg("run").arg(std::path::absolute(path).unwrap_or(path.into())).spawn();
    let node = node.map_err(doing("Cannot start the node"))?.id().cast_signed();
    match follow(node, &signals)? {
        ChildExit::Code(0) => {
            lease::make_permanent().map_err(doing("Cannot keep the addresses that are not managed"))?;
            Ok(ExitCode::OK)
        }
        ChildExit::Code(code) => Ok(ExitCode(code)),
        ChildExit::Signal(number) => {
            Err(Failure::Daemon(format!("The node has ended: {}", signal::description(number))))
        }
    }
}

/// Without them, the node would join the cluster and then fail to start or announce an address.
fn require_capabilities() -> Result<(), Failure> {
    if sys::namespace::may_configure_network() {
        return Ok(());
    }
    Err(Failure::Refused(
        "The container needs the capabilities NET_ADMIN and NET_RAW. Add '--cap-add NET_ADMIN --cap-add NET_RAW'".into(),
    ))
}

/// A container that starts again has kept `/run`, but has lost its processes and addresses as in a reboot.
fn forget_last_run() -> io::Result<()> {
    for entry in fs::read_dir("/run")? {
        let entry = entry?;
        if !entry.file_name().as_encoded_bytes().starts_with(STATE_PREFIX.as_bytes()) {
            continue;
        }

        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// Returns when the node has ended.
fn follow(node: i32, signals: &SignalFd) -> Result<ChildExit, Failure> {
    let mut renewal_due = Instant::now();
    let mut has_failed = false;
    loop {
        while let Some(number) = signals.next_signal() {
            if number != SIGCHLD {
                // It may have ended just now.
                let _ = signal::kill(node, number);
            }
        }
        while let Some((pid, exit)) = sys::namespace::reap_any() {
            if pid == node {
                return Ok(exit);
            }
        }

        if renewal_due <= Instant::now() {
            renewal_due = Instant::now() + lease::RENEWAL_INTERVAL;
            let error = lease::renew_all().err();
            if let Some(error) = error.as_ref().filter(|_| !has_failed) {
                log(format!("Cannot renew the lifetime of an address: {error}"));
            }
            has_failed = error.is_some();
        }

        let pause = renewal_due.saturating_duration_since(Instant::now());
        wait_one(signals, Interest::READ, Some(pause)).map_err(doing("Cannot wait for signals"))?;
    }
}
