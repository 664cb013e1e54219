//! The files in which running agents are recorded for the next daemon on this node. For each call, the daemon writes
//! `ID.call`; its [holder](crate::holder) adds `ID.agent` and `ID.exit`.

use std::fs;
use std::path::{Path, PathBuf};

use executor::InheritedAgent;
use serde::{Deserialize, Serialize};

use crate::process::Process;
use crate::state_file;

const CALL: &str = "call";
const AGENT: &str = "agent";
const EXIT: &str = "exit";

/// A process that the daemon has started for a call.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub process: Process,
    /// Set if the process is a holder. Otherwise it is the agent itself, and its result is of no use to another daemon.
    pub held: Option<InheritedAgent>,
}

/// The files of one call.
#[derive(Debug, Clone)]
pub struct Record {
    /// Their path without the extension.
    pub(crate) stem: PathBuf,
}

impl Record {
    pub(crate) fn new(directory: &Path, call_id: i32) -> Record {
        Record { stem: directory.join(call_id.to_string()) }
    }

    /// Records a fence agent, so that the next daemon kills its process group as it does that of a monitor.
    pub fn of_fence_agent(directory: &Path, pid: i32) -> std::io::Result<Record> {
        let record = Record { stem: directory.join(format!("fence-{pid}")) };
        record.write_call(pid, None)?;
        Ok(record)
    }

    /// All records in a directory, including incomplete ones.
    pub(crate) fn all(directory: &Path) -> Vec<Record> {
        let files = fs::read_dir(directory).into_iter().flatten().flatten();
        let mut stems: Vec<PathBuf> = files.map(|file| file.path().with_extension("")).collect();
        stems.sort();
        stems.dedup();
        stems.into_iter().map(|stem| Record { stem }).collect()
    }

    pub(crate) fn write_call(&self, pid: i32, held: Option<InheritedAgent>) -> std::io::Result<()> {
        let process = Process::of(pid).ok_or(std::io::ErrorKind::NotFound)?;
        state_file::write_json(&self.stem.with_extension(CALL), &Call { process, held })
    }

    pub(crate) fn call(&self) -> Option<Call> {
        state_file::read_json(&self.stem.with_extension(CALL))
    }

    pub(crate) fn write_agent(&self, agent: Process) -> std::io::Result<()> {
        state_file::write_json(&self.stem.with_extension(AGENT), &agent)
    }

    pub(crate) fn agent(&self) -> Option<Process> {
        state_file::read_json(&self.stem.with_extension(AGENT))
    }

    pub(crate) fn write_exit(&self, exit: &crate::AgentExit) -> std::io::Result<()> {
        state_file::write_json(&self.stem.with_extension(EXIT), exit)
    }

    pub(crate) fn exit(&self) -> Option<crate::AgentExit> {
        state_file::read_json(&self.stem.with_extension(EXIT))
    }

    pub fn remove(&self) {
        for extension in [CALL, AGENT, EXIT] {
            // Not every call has every file.
            let _ = fs::remove_file(self.stem.with_extension(extension));
        }
    }
}
