//! `relevo run`: a node that follows a file ([`vip::file`]).
//!
//! [`start`] finds the node's name and prepares its files. The main thread then only keeps the [`daemons`] running, so that a
//! signal is obeyed at once. The [`follower`] thread loads the file again on request ([`control`]), and applies the rule of
//! [`agreement`]. In a [`container`], a further process comes before all of these.

mod agreement;
mod container;
mod control;
mod daemons;
mod follower;
mod host;
mod start;
mod verdict;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use admin::{Report, Reporter, Severity};
use base::ExitCode;
pub use control::{Answer, is_running, reload};
use sys::EventFd;
use sys::signal::{SIGCHLD, SIGHUP, SIGINT, SIGTERM, SignalFd};
use vip::file::Definition;

use control::Control;
use daemons::Daemons;
use follower::Follower;

/// The name under which changes of the CIB are recorded.
const CLIENT: &str = "relevo run";

#[derive(Debug, thiserror::Error)]
enum Failure {
    /// The file, or the state of the host, needs an administrator. Another start would fail in the same way.
    #[error("{0}")]
    Refused(String),
    #[error("{doing}: {source}")]
    System { doing: String, source: io::Error },
    #[error("{0}")]
    Daemon(String),
}

impl From<admin::Error> for Failure {
    fn from(error: admin::Error) -> Failure {
        Failure::Refused(error.to_string())
    }
}

/// For `map_err`.
fn doing<E: Into<io::Error>>(what: impl ToString) -> impl FnOnce(E) -> Failure {
    move |error| Failure::System { doing: what.to_string(), source: error.into() }
}

fn log(text: impl std::fmt::Display) {
    sys::errln!("relevo run: {text}");
}

/// Logs the warnings of an operation, and keeps its errors.
#[derive(Default)]
struct Logger {
    errors: Vec<Report>,
}

impl Reporter for Logger {
    fn report(&mut self, report: Report) {
        match report.severity {
            Severity::Error => self.errors.push(report),
            Severity::Warning => log(format!("Warning: {report}")),
            _ => {}
        }
    }
}

/// What the two threads tell each other.
struct Shared {
    /// SIGHUP has arrived.
    reload: EventFd,
    has_fencing: AtomicBool,
}

/// Runs this host's node until a signal ends it, or its name is gone from the file.
pub fn run(path: &Path, is_container: bool) -> ExitCode {
    let is_first_process = is_container || std::process::id() == 1;
    let outcome = if is_first_process { container::run(path) } else { serve(path).map(|()| ExitCode::OK) };

    outcome.unwrap_or_else(|failure| {
        log(&failure);
        if matches!(failure, Failure::Refused(_)) { ExitCode::CONFIG } else { ExitCode::ERROR }
    })
}

fn serve(path: &Path) -> Result<(), Failure> {
    // Before any thread starts, so that all of them have the signals blocked.
    let signals =
        SignalFd::new(&[SIGTERM, SIGINT, SIGHUP, SIGCHLD]).map_err(doing("Cannot handle signals"))?;
    let path = std::path::absolute(path).map_err(doing("Cannot find the file"))?;
    let control = Control::open()?;
    host::require_no_daemons()?;
    host::remove_abandoned_addresses();

    let definition = Definition::read(&path)?;
    start::require_own_cluster(&definition)?;
    if let Some(warning) = vip::file::exposed_key(&path) {
        log(format!("Warning: {warning}"));
    }
    sys::service::ready();
    let Some((definition, node)) = start::await_address(&path, definition, &signals, &control)? else {
        return Ok(());
    };
    log(format!("Starting {node} of the cluster {}", definition.name));

    let shared = Arc::new(Shared {
        reload: EventFd::new().map_err(doing("Cannot create an event"))?,
        has_fencing: AtomicBool::new(false),
    });
    let mut daemons = Daemons::default();
    let outcome = start::launch(&definition, &node, &mut daemons).and_then(|()| {
        let follower = Follower::new(path, definition, node, control, shared.clone());
        let thread = std::thread::Builder::new().name("follower".into()).spawn(|| follower.run());
        thread.map_err(doing("Cannot start a thread"))?;
        daemons.supervise(&signals, || shared.reload.notify(), || shared.has_fencing.load(Ordering::Relaxed))
    });

    control::withdraw();
    daemons.stop();
    outcome
}
