//! The text output of `corosync-quorumtool`, which pcs and the API pass on unchanged.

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
    let output = program::output(sys::Spawn::new("corosync-quorumtool").arg(option))
        .map_err(|error| failed(format!("corosync-quorumtool: {error}")))?;
    // The tool exits with 2 if there is no quorum, which is a valid result.
    if !matches!(output.code, 0 | 2) {
        return Err(failed(output.output()));
    }
    Ok(output.stdout.trim_end().into())
}
