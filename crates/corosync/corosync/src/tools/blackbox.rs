//! `corosync-blackbox`: prints the most recent log lines from the daemon's memory, whatever the logging settings are.

use std::ffi::OsString;
use std::path::Path;
use std::time::{Duration, Instant};

use corosync_client::{Cmap, Value};

use super::{EXIT_FAILURE, EXIT_OK, code};
use crate::log::DUMP;

const PROGRAM: &str = "corosync-blackbox";
const USAGE: &str = "Usage: corosync-blackbox [-h]

Has the engine write the last lines of its log into a file, and shows them.
";
const STATE_DIRECTORY: &str = "/var/lib/corosync";
/// How long the daemon may take to write the file.
const PATIENCE: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(10);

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

fn dump() -> Result<String, String> {
    let failed = |error: corosync_client::Error| {
        format!("no answer from corosync (error {}): is it running?", code(&error).0)
    };
    let mut cmap = Cmap::open().map_err(failed)?;
    let directory = match cmap.find("system.state_dir").map_err(failed)? {
        Some(Value::String(directory)) => directory,
        _ => STATE_DIRECTORY.to_owned(),
    };
    let link = Path::new(&directory).join(DUMP);
    let before = std::fs::read_link(&link).ok();
    let now = sys::clock::realtime_ns().to_string();
    cmap.set(corosync_core::DUMP_KEY, &Value::String(now)).map_err(failed)?;
    let end = Instant::now() + PATIENCE;
    while std::fs::read_link(&link).ok() == before {
        if Instant::now() > end {
            return Err(format!("corosync has written nothing to {directory}: is the disk full?"));
        }
        std::thread::sleep(PAUSE);
    }
    std::fs::read_to_string(&link).map_err(|error| format!("{}: {error}", link.display()))
}
