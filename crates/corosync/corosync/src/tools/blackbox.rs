//! `corosync-blackbox`: prints the most recent log lines from the daemon's memory, whatever the logging settings are.

use std::ffi::OsString;
use std::path::Path;
use std::time::{Duration, Instant};

use corosync_client::{Cmap, Value};

use super::{EXIT_FAILURE, EXIT_OK, code};
use crate::log::DUMP;

const PROGRAM: &str = "corosync-blackbox";
const USAGE: &str = "Usage: corosync-blackbox [-h]

Tells Corosync to write its most recent log lines to a file, and displays them.
";
const STATE_DIRECTORY: &str = "/var/lib/corosync";
/// How long the daemon may take to write the file.
const DUMP_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The entry point.
#[must_use]
pub fn blackbox(args: Vec<OsString>) -> i32 {
    if let Some(word) = args.first() {
        sys::out!("{USAGE}");
        return if word == "-h" || word == "--help" { EXIT_OK } else { EXIT_FAILURE };
    }
    match dump() {
        Ok(text) => {
            sys::outln!("Starting replay");
            sys::out!("{text}");
            sys::outln!("Finishing replay: records found [{}]", text.lines().count());
            EXIT_OK
        }
        Err(problem) => {
            sys::errln!("{PROGRAM}: {problem}");
            EXIT_FAILURE
        }
    }
}

#[derive(Debug, thiserror::Error)]
enum DumpError {
    #[error("no reply from corosync (error {}): is it running?", code(.0).0)]
    Request(#[from] corosync_client::Error),
    #[error("corosync wrote nothing to {0}: is the disk full?")]
    NotWritten(String),
    #[error("{}: {}", .0.display(), .1)]
    Read(std::path::PathBuf, std::io::Error),
}

fn dump() -> Result<String, DumpError> {
    let mut cmap = Cmap::open()?;
    let directory = match cmap.find("system.state_dir")? {
        Some(Value::String(directory)) => directory,
        _ => STATE_DIRECTORY.to_owned(),
    };
    let link = Path::new(&directory).join(DUMP);
    let before = std::fs::read_link(&link).ok();
    let now = sys::clock::realtime_ns().to_string();
    cmap.set(corosync_core::DUMP_KEY, &Value::String(now))?;
    let end = Instant::now() + DUMP_TIMEOUT;
    while std::fs::read_link(&link).ok() == before {
        if Instant::now() > end {
            return Err(DumpError::NotWritten(directory));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    std::fs::read_to_string(&link).map_err(|error| DumpError::Read(link, error))
}
