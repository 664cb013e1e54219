//! Enabling and starting new nodes, and waiting until they have joined the cluster.

use std::time::{Duration, Instant};

use cib_model::status;

use super::Progress;
use crate::quorum_state::QuorumState;
use crate::remote::{self, Body, Host, Remedy, ReplyError, Step};
use crate::{Env, Error, Report, Wait, dry_run, reports};

/// The limit for [`Wait::Forever`], as in upstream.
const MAX_WAIT: Duration = Duration::from_secs(15 * 60);
/// Nodes that start at different times form their own partitions first, and merge within this time.
const MERGE_WAIT: Duration = Duration::from_secs(10);
const MERGE_POLL_INTERVAL: Duration = Duration::from_millis(250);
const POLL_INTERVAL: Duration = Duration::from_millis(25);

reports! {
    enum StartupReport {
        WaitWithoutStart = WaitForNodeStartupWithoutStart("Cannot specify 'wait' without specifying 'start'"),
        TimedOut = WaitForNodeStartupTimedOut("Waiting timeout"),
        NotVerified = WaitForNodeStartupError("unable to verify all nodes have started"),
        Partitioned { node_list: Vec<String> } = Other(
            "The nodes are running, but have not formed one cluster: other nodes are missing on {}. Check that firewalls \
             admit Corosync's packets (UDP port 5405 by default), and the addresses that 'corosync-cfgtool -s' shows on each node",
            crate::report::quoted_list(node_list)
        ),
    }
}

/// What to do with nodes once they are configured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Startup {
    /// Start the cluster services at boot.
    pub enable: bool,
    pub start: bool,
    /// Requires `start`.
    pub wait: Wait,
}

impl Default for Startup {
    fn default() -> Startup {
        Startup { enable: false, start: false, wait: Wait::No }
    }
}

impl Startup {
    pub(super) fn check(self) -> Option<Report> {
        (self.wait != Wait::No && !self.start).then(|| Report::new(StartupReport::WaitWithoutStart))
    }

    pub(super) fn run(self, env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
        if self.enable {
            remote::broadcast(env, hosts, "remote/cluster_enable", &Body::None, |node| Progress::Enabled {
                node,
            })?
            .require(Step::EnableCluster, Remedy::EnableAll)?;
        }
        if self.start {
            env.info(Progress::Starting { host_name_list: remote::names(hosts) });
            remote::broadcast_quietly(env, hosts, "remote/cluster_start", &Body::None)?
                .require(Step::StartCluster, Remedy::StartAll)?;
            wait_for(env, hosts, self.wait)?;
        }
        Ok(())
    }
}

/// Announces the wait and returns its deadline; `None` if there is nothing to wait for.
fn begin(env: &mut Env<'_>, wait: Wait) -> Option<Instant> {
    let limit = match wait {
        _ if dry_run::is_on() => return None,
        Wait::No => return None,
        Wait::Forever => MAX_WAIT,
        Wait::Seconds(seconds) => Duration::from_secs(seconds.min(u32::MAX.into())),
    };
    env.info(Progress::WaitingForStart);
    Some(Instant::now() + limit)
}

pub(super) fn wait_locally(env: &mut Env<'_>, wait: Wait) -> Result<(), Error> {
    let Some(deadline) = begin(env, wait) else { return Ok(()) };
    // Until Pacemaker answers, the node is not a member.
    while !env.store.local_node().is_ok_and(|name| env.load().is_ok_and(|cib| status::is_member(&cib, &name)))
    {
        if Instant::now() > deadline {
            return Err(Error::failed(StartupReport::TimedOut));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    env.info(Progress::StartedLocally);
    Ok(())
}

/// Polls the pcsd of each host.
pub(super) fn wait_for(env: &mut Env<'_>, hosts: &[Host], wait: Wait) -> Result<(), Error> {
    let Some(deadline) = begin(env, wait) else { return Ok(()) };
    let (mut pending, mut has_failed) = (hosts.to_vec(), false);
    while !pending.is_empty() {
        let is_last_try = Instant::now() > deadline;
        let asked = std::mem::take(&mut pending);
        remote::call_all(env, &asked, "remote/pacemaker_node_status", &Body::None, |env, node, reply| {
            let failure = match has_started(reply.as_deref()) {
                Ok(true) => return env.info(Progress::Started { node }),
                Ok(false) if !is_last_try => {
                    return pending.extend(asked.iter().find(|host| host.name == node).cloned());
                }
                Ok(false) => Progress::StartTimedOut { node },
                Err(error) => Progress::StartNotVerified { node, reason: error.to_string() },
            };
            has_failed = true;
            env.info(failure);
        })?;
        if !pending.is_empty() {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
    if has_failed {
        return Err(Error::failed(StartupReport::NotVerified));
    }
    if hosts.len() > 1 {
        warn_if_partitioned(env, hosts, deadline.min(Instant::now() + MERGE_WAIT))?;
    }
    Ok(())
}

/// A node also counts as started if it is alone in its partition.
fn warn_if_partitioned(env: &mut Env<'_>, hosts: &[Host], deadline: Instant) -> Result<(), Error> {
    loop {
        let mut node_list = Vec::new();
        for (node, reply) in remote::query(env, hosts, "remote/get_quorum_info", &Body::None)? {
            let state = reply.ok().and_then(|text| QuorumState::parse(&text));
            if state.is_some_and(|state| state.member_count() < hosts.len()) {
                node_list.push(node);
            }
        }
        if node_list.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            env.warn(StartupReport::Partitioned { node_list });
            return Ok(());
        }
        std::thread::sleep(MERGE_POLL_INTERVAL);
    }
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum StatusError {
    #[error(transparent)]
    Request(ReplyError),
    #[error("Unable to get node status")]
    InvalidResponse,
}

fn has_started(reply: Result<&str, &ReplyError>) -> Result<bool, StatusError> {
    match reply.map(serde_json::from_str::<serde_json::Value>) {
        Ok(Ok(state)) => Ok(state["online"] == true && state["pending"] == false),
        Ok(Err(_)) => Err(StatusError::InvalidResponse),
        // Pacemaker does not answer yet.
        Err(ReplyError::Status { status: 400, .. }) => Ok(false),
        Err(error) => Err(StatusError::Request(error.clone())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_has_started_when_it_is_online_and_not_pending() {
        assert_eq!(has_started(Ok(r#"{"online": true, "pending": false}"#)), Ok(true));
        for text in [r#"{"online": true, "pending": true}"#, r#"{"online": false, "offline": true}"#, "{}"] {
            assert_eq!(has_started(Ok(text)), Ok(false), "{text}");
        }
        assert!(has_started(Ok("no JSON")).is_err());
        let busy = ReplyError::Status { node: "a".into(), status: 400, body: String::new() };
        assert_eq!(has_started(Err(&busy)), Ok(false));
        assert!(has_started(Err(&ReplyError::Denied("a".into()))).is_err());
    }
}
