//! Fetches everything that a status display needs.

use std::sync::Mutex;
use std::thread::JoinHandle;

use base::ExitCode;
use xml::Document;

use crate::cib::Cib;
use crate::error::Error;
use crate::fencing::{Fencer, HistoryOf};
use crate::launcher::{Launcher, Ping};
use crate::place::Place;

/// The CIB with its status, and the state of the local Pacemaker.
#[derive(Debug)]
pub struct Overview {
    pub cib: Document,
    /// None for a file.
    pub manager: Option<Ping>,
    /// The connection, for further calls.
    pub source: Cib,
    history: Mutex<Option<JoinHandle<History>>>,
}

/// The fencing history, or why it is unavailable.
type History = Result<Document, ExitCode>;

impl Overview {
    /// The completed and pending fencing actions, or why they are unavailable; `None` for a file.
    pub fn fence_history(&self, client: &str) -> Option<Result<Document, ExitCode>> {
        self.manager.as_ref()?;
        let asked = self.history.lock().ok().and_then(|mut asked| asked.take());
        Some(answer(asked, client, fence_history))
    }
}

/// Timeout of the fencing history query.
const HISTORY_TIMEOUT_S: u32 = 120;

fn fence_history(client: &str) -> History {
    let history =
        Fencer::open(client).and_then(|mut fencer| fencer.history(HistoryOf::default(), HISTORY_TIMEOUT_S));
    history.map_err(|error| error.exit())
}

fn ping(client: &str) -> Result<Ping, Error> {
    Launcher::open(client)?.ping()
}

/// Runs a query in its own thread. Each query takes several round trips, so running them concurrently cuts the user's wait
/// to that of one.
fn ask<T: Send + 'static>(client: &str, question: fn(&str) -> T) -> Option<JoinHandle<T>> {
    let client = client.to_owned();
    std::thread::Builder::new().spawn(move || question(&client)).ok()
}

/// The query's result. Runs the query now if it was not started earlier.
fn answer<T>(asked: Option<JoinHandle<T>>, client: &str, question: fn(&str) -> T) -> T {
    asked.and_then(|asked| asked.join().ok()).unwrap_or_else(|| question(client))
}

/// Fetches everything, and starts the fencer query so that its result is ready for [`Overview::fence_history`].
///
/// # Errors
/// When Pacemaker does not answer or the file cannot be read.
pub fn overview(client: &str, place: &Place) -> Result<Overview, Error> {
    let is_live = matches!(place, Place::Live);
    let launcher = is_live.then(|| ask(client, ping));
    let history = is_live.then(|| ask(client, fence_history)).flatten();
    let found = Cib::open(client, place).and_then(|mut source| Ok((source.query(None, 0)?, source)));
    let manager = launcher.map(|asked| answer(asked, client, ping)).transpose()?;
    let (cib, source) = found?;
    Ok(Overview { cib, manager, source, history: Mutex::new(history) })
}

impl Ping {
    /// The state in human-readable form.
    pub fn state_text(&self) -> &str {
        match self.state.as_str() {
            "init" => "Initializing pacemaker",
            "starting_daemons" => "Pacemaker daemons are starting",
            "wait_for_ping" => "Waiting for startup trigger from SBD",
            "running" => "Pacemaker is running",
            "shutting_down" => "Pacemaker daemons are shutting down",
            "shutdown_complete" => "Pacemaker daemons are shut down (reporting to SBD)",
            "remote" => "pacemaker-remoted is running (on a Pacemaker Remote node)",
            _ => "Invalid pacemakerd state",
        }
    }
}
