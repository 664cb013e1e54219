//! Requests to several hosts at once, and what it means when only some of them succeed.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

use super::{
    Body, Call, CallEvent, Client, Host, Remedy, RemoteReport, Reply, ReplyError, RequestReport, Step,
};
use crate::report::Kind;
use crate::{Env, Error, Report, Reports};

/// By host name.
pub type Replies = BTreeMap<String, Reply>;

impl Body {
    pub fn form<const N: usize>(fields: [(&str, &str); N]) -> Body {
        Body::Form(fields.map(|(name, value)| (name.to_string(), value.to_string())).into())
    }

    /// A form with the field `data_json`.
    pub fn data_json(data: &Value) -> Body {
        Body::form([("data_json", &data.to_string())])
    }
}

impl Env<'_> {
    pub fn request_timeout(&self) -> Duration {
        Duration::from_secs(self.request_timeout_s)
    }
}

/// A response as JSON; null if it is not JSON.
pub fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_default()
}

pub fn names(hosts: &[Host]) -> Vec<String> {
    hosts.iter().map(|host| host.name.clone()).collect()
}

/// Sends requests in parallel. `each` gets the replies as they arrive.
pub fn call_each(
    env: &mut Env<'_>,
    calls: Vec<Call>,
    mut each: impl FnMut(&mut Env<'_>, String, &Reply),
) -> Result<Replies, Error> {
    let client = Client::new()
        .map_err(|error| Error::failed(RemoteReport::NoRuntime { reason: error.to_string() }))?;
    let (total, mut replies) = (calls.len(), Replies::new());
    client.over(env.paths.ssh.clone()).follow(calls, |event| match event {
        CallEvent::Reply(host, reply) => {
            each(env, host.name.clone(), &reply);
            replies.insert(host.name.clone(), reply);
        }
        CallEvent::Pending(pending, elapsed) => {
            let state =
                RemoteReport::Waiting { pending: pending.to_vec(), total, elapsed_s: elapsed.as_secs() };
            env.reporter.progress(Some(Report::info(state)));
        }
    });
    env.reporter.progress(None);
    Ok(replies)
}

/// The same request for each host.
pub fn calls(hosts: &[Host], path: &str, body: &Body, timeout: Duration) -> Vec<Call> {
    hosts
        .iter()
        .map(|host| Call { host: host.clone(), path: path.into(), body: body.clone(), timeout })
        .collect()
}

pub fn call_all(
    env: &mut Env<'_>,
    hosts: &[Host],
    path: &str,
    body: &Body,
    each: impl FnMut(&mut Env<'_>, String, &Reply),
) -> Result<Replies, Error> {
    call_each(env, calls(hosts, path, body, env.request_timeout()), each)
}

/// Sends the same request to all hosts and reports nothing.
///
/// # Errors
/// When no request can be sent at all.
pub fn query(env: &mut Env<'_>, hosts: &[Host], path: &str, body: &Body) -> Result<Replies, Error> {
    call_all(env, hosts, path, body, |_, _, _| {})
}

pub fn query_one(env: &mut Env<'_>, host: &Host, path: &str, body: &Body) -> Result<Reply, Error> {
    let reply = query(env, std::slice::from_ref(host), path, body)?.into_values().next();
    reply.ok_or_else(|| Error::failed(RequestReport::NoResponse { node: host.name.clone() }))
}

/// Where a step succeeded and where it failed.
#[derive(Debug, Default)]
#[must_use]
pub struct Outcome {
    pub succeeded: Vec<String>,
    pub failed: Vec<String>,
}

impl Outcome {
    fn incomplete(mut self, step: Step, remedy: Remedy) -> Result<(), Report> {
        if self.failed.is_empty() {
            return Ok(());
        }
        self.succeeded.sort();
        self.failed.sort();
        Err(Report::new(RemoteReport::Incomplete {
            step,
            succeeded: self.succeeded,
            failed: self.failed,
            remedy,
        }))
    }

    /// Fails with [`Error::Failed`] unless all hosts succeeded.
    pub fn finish(self, step: Step, remedy: Remedy) -> Result<(), Error> {
        self.incomplete(step, remedy).map_err(Error::Failed)
    }

    /// Fails with [`Error::Invalid`] unless all hosts succeeded.
    pub fn require(self, step: Step, remedy: Remedy) -> Result<(), Error> {
        Ok(self.incomplete(step, remedy)?)
    }
}

/// Sends each host its own request. Failures are reported as errors; `succeeded` gets the other responses.
pub fn fan_out(
    env: &mut Env<'_>,
    hosts: &[Host],
    path: &str,
    body: impl Fn(&Host) -> Body,
    mut succeeded: impl FnMut(&mut Env<'_>, String, &str),
) -> Result<Outcome, Error> {
    let timeout = env.request_timeout();
    let calls =
        hosts.iter().map(|host| Call { host: host.clone(), path: path.into(), body: body(host), timeout });
    let mut outcome = Outcome::default();
    call_each(env, calls.collect(), |env, node, reply| match reply {
        Ok(text) => {
            outcome.succeeded.push(node.clone());
            succeeded(env, node, text);
        }
        Err(error) => {
            outcome.failed.push(node);
            env.report(error.report());
        }
    })?;
    Ok(outcome)
}

/// Sends the same request to all hosts, and reports each failure and each success.
pub fn broadcast<K: Kind>(
    env: &mut Env<'_>,
    hosts: &[Host],
    path: &str,
    body: &Body,
    success: impl Fn(String) -> K,
) -> Result<Outcome, Error> {
    fan_out(env, hosts, path, |_| body.clone(), |env, node, _| env.info(success(node)))
}

/// The same, but only failures are reported.
pub fn broadcast_quietly(
    env: &mut Env<'_>,
    hosts: &[Host],
    path: &str,
    body: &Body,
) -> Result<Outcome, Error> {
    fan_out(env, hosts, path, |_| body.clone(), |_, _, _| {})
}

/// Refuses to act on the nodes when the caller has named a file.
///
/// # Errors
/// When the caller has named corosync.conf or the CIB.
pub fn require_cluster_scope(env: &Env<'_>) -> Result<(), Error> {
    let option = match (env.is_explicit_corosync_conf, env.is_explicit_file) {
        (true, _) => "--corosync_conf",
        (false, true) => "-f",
        (false, false) => return Ok(()),
    };
    Err(Error::failed(RemoteReport::NotForFiles { forbidden_options: [option] }))
}

/// Which hosts [`ForceFlag::SkipOffline`](crate::ForceFlag) skips.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Skip {
    /// Any that fails, even by refusing the token.
    Failing,
    /// Only unreachable and unknown hosts. A host that refuses the token is up, and would keep its old configuration.
    Absent,
}

/// The hosts that respond, possibly none. Any other host is an error unless the caller skips it.
pub fn responding(env: &mut Env<'_>, hosts: &[Host], skip: Skip) -> Result<Vec<Host>, Error> {
    let replies = query(env, hosts, "remote/check_auth", &Body::None)?;
    let (mut found, mut issues) = (Vec::new(), Reports::default());
    for host in hosts {
        let Some(Err(error)) = replies.get(&host.name) else {
            found.push(host.clone());
            continue;
        };
        let is_absent = host.token.is_empty() || matches!(error, ReplyError::Unreachable { .. });
        issues.push(if is_absent || skip == Skip::Failing { error.skippable() } else { error.report() });
    }
    env.settle(issues).map(|()| found)
}

/// The same for hosts that are about to be changed: at least one must respond.
pub fn online(env: &mut Env<'_>, hosts: &[Host], skip: Skip) -> Result<Vec<Host>, Error> {
    require_cluster_scope(env)?;
    let found = responding(env, hosts, skip)?;
    if found.is_empty() { Err(Report::new(RemoteReport::NoNodeAvailable).into()) } else { Ok(found) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incomplete_step_names_the_hosts_and_the_remedy() {
        let finish = |succeeded: &[&str], failed: &[&str], remedy| {
            let names = |list: &[&str]| list.iter().map(ToString::to_string).collect();
            let outcome = Outcome { succeeded: names(succeeded), failed: names(failed) };
            outcome.finish(Step::SendFiles, remedy).map_err(|error| error.to_string())
        };
        assert_eq!(finish(&["n1"], &[], Remedy::Repeat), Ok(()));
        assert_eq!(
            finish(&["n3", "n1"], &["n2"], Remedy::RepeatWithForce).unwrap_err(),
            "The new files were stored on n1, n3, but not on n2: fix the problem, then run this command again with --force"
        );
        assert_eq!(
            finish(&[], &["n2", "n3"], Remedy::StartAll).unwrap_err(),
            "The new files were stored on no node; it failed on n2, n3: fix the problem, then run 'pcs cluster start --all'"
        );
    }
}
