//! Adds the errors that an agent has written to the event of its failure.
//!
//! Shell agents write most of their errors to the log file instead of standard error, so a thread looks there too.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{SyncSender, sync_channel};

use cib::{Epochs, Replica};
use event_log::{Entry, Event, Mask};
use runner::Ended;
use runner::command::OCF_REASON;

use crate::events::announcements::{Announcer, now_ms};
use crate::events::event_store;

/// The most failures that wait for the thread. The errors of further ones are only in the log file.
const WAITING_MAX: usize = 100;
/// How much of the end of standard error and of the log file is searched.
const ERRORS_BYTES: usize = 16 << 10;
const LOG_BYTES: u64 = 256 << 10;
/// For how long the secrets of the CIB are reused, so that a burst of failures does not delay their recovery.
const MASK_MS: u64 = 1_000;

/// A call of an agent that may turn out to have failed.
struct Call {
    /// As the event log names it.
    operation: String,
    pid: i32,
    errors: String,
    parameters: Vec<(String, String)>,
}

pub struct AgentErrors {
    /// The latest such call of each resource.
    calls: BTreeMap<String, Call>,
    mask: Option<(u64, Epochs, Mask)>,
    failures: SyncSender<(Entry, Call, Mask)>,
}

impl AgentErrors {
    pub fn start(log_file: Option<PathBuf>, announcer: Announcer) -> AgentErrors {
        let (failures, waiting) = sync_channel::<(Entry, Call, Mask)>(WAITING_MAX);
        std::thread::spawn(move || {
            for (entry, call, mask) in waiting {
                let Event::Operation { resource, operation, node, .. } = entry.event else { continue };
                let mask = event_store::with_stored_secrets(mask);
                let log = log_file.as_deref().and_then(|file| end_of(file).ok()).unwrap_or_default();
                let lines = call.lines(&log, mask);
                if !lines.is_empty() {
                    let event = Event::AgentOutput { resource, operation, node, lines };
                    announcer.announce(Entry { id: entry.id, ..Entry::new(now_ms(), event) });
                }
            }
        });
        AgentErrors { calls: BTreeMap::new(), mask: None, failures }
    }

    pub fn keep(&mut self, ended: &Ended) {
        let operation = &ended.operation;
        if ended.finish.rc == operation.target_rc || ended.finish.rc == 0 {
            return;
        }
        let is_probe = operation.task == base::Task::Monitor && operation.interval_ms == 0;
        // Only whole lines are kept, because a part of a secret would not be recognised.
        let mut errors = ended.errors.as_str();
        while errors.len() > ERRORS_BYTES {
            errors = errors.split_once('\n').map_or("", |(_, rest)| rest);
        }
        let call = Call {
            operation: if is_probe { "probe" } else { operation.task.as_str() }.to_string(),
            pid: ended.pid,
            errors: errors.to_string(),
            parameters: operation.parameters.clone(),
        };
        self.calls.insert(operation.resource.clone(), call);
    }

    /// Has the errors announced if the entry reports a failure on this node.
    pub fn follow(&mut self, entry: &Entry, local_node: &str, cib: &Replica) {
        let Event::Operation { resource, operation, node, failure: Some(_), .. } = &entry.event else {
            return;
        };
        if node != local_node || entry.is_late {
            return;
        }
        let Some(call) = self.calls.remove(resource).filter(|call| call.operation == *operation) else {
            return;
        };
        let mask = self.mask(cib).clone();
        let _ = self.failures.try_send((entry.clone(), call, mask));
    }

    /// The secrets in the CIB.
    pub fn mask(&mut self, cib: &Replica) -> &Mask {
        let now_ms = sys::clock::monotonic_ms();
        self.mask.take_if(|(read_ms, epochs, _)| {
            now_ms.saturating_sub(*read_ms) > MASK_MS || *epochs != cib.epochs()
        });
        &self.mask.get_or_insert_with(|| (now_ms, cib.epochs(), Mask::of(cib))).2
    }
}

impl Call {
    /// Its errors in the log file and on standard error, without the exit reason, which the failure has already.
    fn lines(&self, log: &str, mut mask: Mask) -> Vec<String> {
        // A stop has the parameters of its start, which the CIB may no longer have.
        for (name, value) in self.parameters.iter().filter(|(name, _)| !executor::is_meta(name)) {
            mask.add_parameter(name, value);
        }
        let tag = format!(")[{}]:", self.pid);
        let logged =
            log.lines().filter_map(|line| line.split_once(&tag)?.1.trim_start().strip_prefix("ERROR: "));
        let written = self.errors.lines().filter(|line| !line.contains(OCF_REASON));
        // What the agent itself calls an error comes last, where the noise of its commands cannot displace it.
        mask.last_lines(written.chain(logged.filter(|line| !self.errors.contains(line))))
    }
}

fn end_of(file: &Path) -> io::Result<String> {
    // Reading a pipe or a terminal would block.
    let metadata = std::fs::metadata(file)?;
    let mut bytes = Vec::new();
    if metadata.is_file() {
        let mut file = File::open(file)?;
        file.seek(SeekFrom::Start(metadata.len().saturating_sub(LOG_BYTES)))?;
        file.take(LOG_BYTES).read_to_end(&mut bytes)?;
    }
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
