//! Starting, stopping, enabling and disabling the cluster services, here or on other nodes.

use std::time::Duration;

use super::conf::{self, ConfReport};
use super::{NodeAction, Progress, startup};
use crate::dry_run::{self, Event};
use crate::quorum_state::{self, Loss, QuorumState};
use crate::remote::{self, Body, Host, ReplyError};
use crate::service::{self, Action};
use crate::{Env, Error, ForceFlag, Paths, Report, Wait, host, program, qdevice, reports};

/// How long Pacemaker may take to stop on a node.
const STOP_TIMEOUT: Duration = Duration::from_secs(120);

/// The processes of a cluster, Pacemaker's first.
pub(super) const DAEMONS: &[&str] = &[
    "pacemakerd",
    "pacemaker-controld",
    "pacemaker-attrd",
    "pacemaker-fenced",
    "pacemaker-execd",
    "pacemaker-based",
    "pacemaker-schedulerd",
    "pacemaker-remoted",
    "dlm_controld",
    "gfs_controld",
    "corosync-qdevice",
    "corosync",
];

reports! {
    pub enum ServicesReport {
        NodesNotFound { node_list: Vec<String> } = Other("nodes '{}' do not appear to exist in configuration", node_list.join("', '")),
        /// `failures`: nodes with their reasons.
        Incomplete { action: Action, failures: Vec<(String, String)> } = Other(
            "unable to {action} all nodes{}",
            failures.iter().map(|(node, reason)| format!("\n{node}: {reason}")).collect::<String>()
        ),
        QuorumLoss { is_local: bool } = CorosyncQuorumWillBeLost(
            "Stopping the node{} will cause a loss of the quorum", if *is_local { "" } else { "(s)" }
        ),
        QuorumUnknown { is_local: bool } = CorosyncQuorumLossUnableToCheck(
            "Unable to determine whether stopping the node{} will cause a loss of the quorum", if *is_local { "" } else { "s" }
        ),
        QuorumUnknownBecause { reasons: Vec<String> } = Other("{}", reasons.join("\n")),
        Killed = Other("Killed cluster daemons"),
    }
}

/// The nodes that an operation is for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// This node, without pcsd.
    Local,
    All,
    Nodes(Vec<String>),
}

/// What to stop on the local node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Component {
    Both,
    Pacemaker,
    Corosync,
}

impl Target {
    /// `None` for the local node.
    fn hosts(&self, paths: &Paths) -> Result<Option<Vec<Host>>, Error> {
        if *self == Target::Local {
            return Ok(None);
        }
        let (known, members) = (host::known(paths)?, conf::members(paths)?);
        let names = if let Target::Nodes(names) = self { names } else { &members };
        let node_list: Vec<String> = names.iter().filter(|name| !members.contains(name)).cloned().collect();
        if let Some(first) = node_list.first().cloned() {
            let report = Report::new(ServicesReport::NodesNotFound { node_list });
            return Err(Error::Failed(report.meant(&first, members.iter().map(String::as_str))));
        }
        Ok(Some(names.iter().map(|name| known.find(name)).collect()))
    }
}

pub(super) fn stop_timeout(env: &Env<'_>) -> Duration {
    env.request_timeout().max(STOP_TIMEOUT)
}

/// The services of this node, in start order.
fn local_services(paths: &Paths) -> Vec<&'static str> {
    let has_device = conf::read(paths).is_ok_and(|conf| conf.quorum_device().is_some());
    ["corosync"]
        .into_iter()
        .chain(has_device.then_some(qdevice::client::SERVICE))
        .chain(["pacemaker"])
        .collect()
}

fn run_locally(paths: &Paths, action: Action) -> Result<(), Error> {
    local_services(paths).into_iter().try_for_each(|name| service::run(action, name))
}

/// Asks the hosts to act, and reports each response. Returns the nodes that failed, with their reasons.
pub(super) fn request(
    env: &mut Env<'_>,
    hosts: &[Host],
    action: NodeAction,
) -> Result<Vec<(String, String)>, Error> {
    let stop = |component| Body::form([("component", component), ("force", "1")]);
    let timeout = env.request_timeout();
    let (path, body, timeout) = match action {
        // Many nodes take longer to start together.
        NodeAction::Start => {
            let factor = u32::try_from(hosts.len().div_ceil(8)).unwrap_or(1);
            ("remote/cluster_start", Body::None, timeout.saturating_mul(factor))
        }
        NodeAction::StopPacemaker => ("remote/cluster_stop", stop("pacemaker"), stop_timeout(env)),
        NodeAction::StopCorosync => ("remote/cluster_stop", stop("corosync"), timeout),
        NodeAction::Enable => ("remote/cluster_enable", Body::None, timeout),
        NodeAction::Disable => ("remote/cluster_disable", Body::None, timeout),
    };
    let mut failures = Vec::new();
    remote::call_each(env, remote::calls(hosts, path, &body, timeout), |env, node, reply| match reply {
        Ok(text) => env.info(Progress::NodeActionDone { node, action, output: text.trim().into() }),
        Err(error) => {
            // The node's own explanation is more useful than the HTTP status.
            failures.push((
                node.clone(),
                match error {
                    ReplyError::Status { body, .. } if !body.trim().is_empty() => {
                        format!("{error}\n{}", body.trim())
                    }
                    _ => error.to_string(),
                },
            ));
            env.info(Progress::NodeActionFailed { node, action, reason: error.to_string() });
        }
    })?;
    Ok(failures)
}

fn conclude(action: Action, failures: Vec<(String, String)>) -> Result<(), Error> {
    if failures.is_empty() {
        return Ok(());
    }
    let nodes: Vec<&str> = failures.iter().map(|(node, _)| node.as_str()).collect();
    let next = Some(format!("pcs cluster {action} {}", nodes.join(" ")));
    Err(Error::Failed(Report { next, ..Report::new(ServicesReport::Incomplete { action, failures }) }))
}

/// # Errors
/// When a node does not start, or has not joined by the end of `wait`.
pub fn start(env: &mut Env<'_>, target: &Target, wait: Wait) -> Result<(), Error> {
    if let Some(hosts) = target.hosts(env.paths)? {
        conclude(Action::Start, request(env, &hosts, NodeAction::Start)?)?;
        return startup::wait_for(env, &hosts, wait);
    }
    if !env.paths.has_cluster() {
        return Err(Error::failed(ConfReport::NotConfigured));
    }
    env.info(Progress::StartingLocally);
    run_locally(env.paths, Action::Start)?;
    startup::wait_locally(env, wait)
}

/// Stops the cluster services. `component` applies to [`Target::Local`] only.
///
/// # Errors
/// When the remaining nodes would lose quorum (forceable), or a node does not stop.
pub fn stop(env: &mut Env<'_>, target: &Target, component: Component) -> Result<(), Error> {
    remote::require_cluster_scope(env)?;
    let Some(hosts) = target.hosts(env.paths)? else { return stop_locally(env, component) };
    let names = remote::names(&hosts);
    let is_everyone = conf::members(env.paths)?.iter().all(|name| names.contains(name));
    if !env.force.has(ForceFlag::Force) && !is_everyone {
        let loss = quorum_state::loss_without(env, &names, &hosts)?;
        keep_quorum(env, loss, false)?;
    }
    let failures = request(env, &hosts, NodeAction::StopPacemaker)?;
    // Corosync must keep running where Pacemaker may still run. The other nodes are not left half stopped.
    let (running, stopped): (Vec<Host>, Vec<Host>) =
        hosts.into_iter().partition(|host| failures.iter().any(|(node, _)| *node == host.name));
    running.into_iter().for_each(|host| env.info(Progress::CorosyncLeftRunning { node: host.name }));
    conclude(Action::Stop, request(env, &stopped, NodeAction::StopCorosync)?)?;
    conclude(Action::Stop, failures)
}

fn keep_quorum(env: &mut Env<'_>, loss: Loss, is_local: bool) -> Result<(), Error> {
    let report = Report::forceable(match loss {
        Loss::No => return Ok(()),
        Loss::Yes => ServicesReport::QuorumLoss { is_local },
        Loss::Unknown(_) => ServicesReport::QuorumUnknown { is_local },
    });
    if env.force.overrides(&report) {
        return Ok(());
    }
    let Loss::Unknown(reasons) = loss else { return Err(Error::Failed(report)) };
    env.report(report);
    env.info(ServicesReport::QuorumUnknownBecause { reasons });
    Err(Error::Reported)
}

fn stop_locally(env: &mut Env<'_>, component: Component) -> Result<(), Error> {
    if !env.force.has(ForceFlag::Force) {
        let loss = match QuorumState::local() {
            Ok(Some(state)) if state.is_lost_without(|node| node.is_local) => Loss::Yes,
            Ok(_) => Loss::No,
            Err(error) => Loss::Unknown(vec![error.to_string()]),
        };
        keep_quorum(env, loss, true)?;
    }
    if component != Component::Corosync {
        env.info(Progress::StoppingPacemakerLocally);
        service::run(Action::Stop, "pacemaker")?;
    }
    if component != Component::Pacemaker {
        env.info(Progress::StoppingCorosyncLocally);
        let mut services = local_services(env.paths).into_iter().rev().filter(|name| *name != "pacemaker");
        services.try_for_each(|name| service::run(Action::Stop, name))?;
    }
    Ok(())
}

/// Makes the cluster services start at boot.
///
/// # Errors
/// When that fails on a node.
pub fn enable(env: &mut Env<'_>, target: &Target) -> Result<(), Error> {
    match target.hosts(env.paths)? {
        None => run_locally(env.paths, Action::Enable),
        Some(hosts) => conclude(Action::Enable, request(env, &hosts, NodeAction::Enable)?),
    }
}

/// The opposite of [`enable`].
///
/// # Errors
/// When that fails on a node.
pub fn disable(env: &mut Env<'_>, target: &Target) -> Result<(), Error> {
    match target.hosts(env.paths)? {
        None => run_locally(env.paths, Action::Disable),
        Some(hosts) => conclude(Action::Disable, request(env, &hosts, NodeAction::Disable)?),
    }
}

/// Kills the cluster's daemons on this node.
pub fn kill(env: &mut Env<'_>) {
    program::kill(DAEMONS);
    dry_run::expect(Event::Lost(None));
    env.info(ServicesReport::Killed);
}
