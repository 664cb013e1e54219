//! `crm_resource --restart` and `--wait`.

use admin::client_store::ClientFailure;
use admin::live::LiveStore;
use admin::resource::{self, Restart, RestartFailure, RestartReport, RestartStep};
use admin::store::{Store, StoreError};
use base::ExitCode;
use pacemaker_client::Place;

use super::{connection, find, named_node, not_connected, open, other_failure, refuse_instance, time_limit};
use crate::options::Parsed;
use crate::{err, out, session};

const DEFAULT_TIMEOUT_S: u64 = 3600;

/// `--timeout`, rounded up to seconds.
fn timeout_s(parsed: &Parsed) -> Result<u64, ExitCode> {
    Ok(time_limit(parsed)?
        .map_or(DEFAULT_TIMEOUT_S, |limit| limit.as_secs() + u64::from(limit.subsec_nanos() > 0)))
}

fn wait_failed(error: &StoreError) -> ExitCode {
    match error {
        StoreError::Timeout => session::failed(ExitCode::TIMEOUT),
        StoreError::NotRunning => connection(pacemaker_client::Error::NotConnected),
        other => not_connected(&other.to_string(), ExitCode::ERROR),
    }
}

pub(super) fn wait(parsed: &Parsed) -> Result<(), ExitCode> {
    let timeout_s = timeout_s(parsed)?;
    // Nothing is in progress in a CIB file.
    if !Place::chosen(None).map_err(connection)?.is_live() {
        return Ok(());
    }
    // Connecting first gives the exit status that belongs to the connection error.
    session::controller("crm_resource").map_err(connection)?;
    LiveStore::default().wait_idle(Some(timeout_s)).map_err(|error| wait_failed(&error))
}

pub(super) fn restart(parsed: &Parsed, id: &str) -> Result<(), ExitCode> {
    let timeout_s = Some(timeout_s(parsed)?);
    Place::chosen(None)
        .and_then(|place| place.must_be_live("a restart requires the live cluster"))
        .map_err(connection)?;
    let (mut store, doc) = open()?;
    refuse_instance(&doc, id)?;
    find(&doc, id)?;
    let request = Restart {
        id: id.into(),
        node: named_node(&session::cluster(&doc), parsed)?,
        timeout_s,
        as_named: true,
        include_unmanaged: true,
    };
    let (set, pair) = (format!("{id}-meta_attributes"), format!("{id}-meta_attributes-target-role"));
    let mut progress = |step| match step {
        RestartStep::Stopping { by_ban } => {
            if !by_ban {
                out(&format!("Set '{id}' option: id={pair} set={set} name=target-role value=stopped"));
            }
            out(&format!("Waiting for 1 resources to stop:\n * {id}"));
        }
        RestartStep::Released { by_ban: false } => {
            out(&format!("Deleted '{id}' option: id={pair} name=target-role"))
        }
        RestartStep::Released { by_ban: true } => {}
        RestartStep::Starting => out(&format!("Waiting for 1 resources to start again:\n * {id}")),
    };
    let result = store.run(|env| resource::restart_with_progress(env, &request, &mut progress));
    result.map(drop).map_err(|failure| not_restarted(id, failure))
}

fn not_restarted(id: &str, failure: ClientFailure) -> ExitCode {
    let ClientFailure::Report(report) = &failure else { return other_failure(failure) };
    let Some(RestartReport::Failed { reason, .. }) = report.kind() else { return other_failure(failure) };
    match reason {
        RestartFailure::NotRunning { node, .. } => {
            let place = node.as_ref().map_or_else(|| "anywhere".to_string(), |node| format!("on {node}"));
            err(&format!("crm_resource: {id} is not running {place} and so cannot be restarted"));
            session::failed(ExitCode::NOSUCH)
        }
        RestartFailure::Incomplete { phase, remaining, .. } => {
            err(&format!("Could not complete {phase} of {id}, {} resources remaining", remaining.len()));
            err(&format!("Next: crm_resource --why -r {id}; crm_mon -1rf"));
            session::failed(ExitCode::TIMEOUT)
        }
        RestartFailure::WaitFailed { cause, .. } => wait_failed(cause),
        _ => other_failure(failure),
    }
}
