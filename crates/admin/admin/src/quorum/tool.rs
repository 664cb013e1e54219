//! The text output of `corosync-quorumtool`, which pcs and the API pass on unchanged.

use std::process::Command;

use crate::{Env, Error, program, reports};

reports! {
    pub enum ToolReport {
        Failed { reason: String } = CorosyncQuorumGetStatusError("Unable to get quorum status: {reason}"),
    }
}

/// The state of the quorum.
pub fn status(env: &Env<'_>) -> Result<String, Error> {
    run(env, "-p")
}

/// The members of the ring.
pub fn members(env: &Env<'_>) -> Result<String, Error> {
    run(env, "-l")
}

fn run(env: &Env<'_>, option: &str) -> Result<String, Error> {
    env.need_live()?;
    let failed = |reason| Error::failed(ToolReport::Failed { reason });
    let output = program::output(Command::new("corosync-quorumtool").arg(option))
        .map_err(|error| failed(format!("corosync-quorumtool: {error}")))?;
    let text = String::from_utf8_lossy(&output.stdout);
    // The tool exits with 2 if there is no quorum, which is a valid result.
    if !matches!(output.status.code(), Some(0 | 2)) {
        return Err(failed(format!("{}{}", String::from_utf8_lossy(&output.stderr).trim(), text.trim())));
    }
    Ok(text.trim_end().into())
}
