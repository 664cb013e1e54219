//! `relevo protect`: finds out how the nodes can be fenced, sets that up, and tests it.
//!
//! [`survey`] collects the facts from every host. [`choices`] and [`plan`] are pure functions of them. [`apply`] runs a plan
//! and undoes it if a step fails. [`drill`] fences a node, measures the recovery and verifies the effect.

mod apply;
mod choices;
mod drill;
mod plan;
mod ports;
mod proof;
mod step;
pub mod survey;
#[cfg(test)]
mod tests;

pub use apply::apply;
pub use choices::{Choice, Method, Obstacle};
pub use drill::{Drill, drill};
pub use plan::{Plan, Proposal, Refusal};
pub use ports::missing_ports;
pub use proof::Verdict;
pub use step::Step;

use admin::cluster::conf::{self, Nameless};
use admin::{Env, Error, host, remote};
use status::protection::Ports;

/// What the user has chosen. Without any of it, the best method that needs no further input is proposed.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Request {
    /// A host outside the cluster that is to run the quorum device.
    pub witness: Option<String>,
    /// A shared disk that may be formatted for SBD.
    pub disk: Option<String>,
    /// Use the watchdogs even if the nodes could be powered off.
    pub watchdog: bool,
}

/// Everything that a proposal depends on.
#[derive(Debug, Clone)]
struct Facts {
    cib: xml::Document,
    conf: corosync_conf::Section,
    nodes: Vec<(String, survey::Survey)>,
    /// The survey of the host that [`Request::witness`] names, or else of the host of the quorum device.
    witness: Option<survey::Survey>,
    /// See [`missing_ports`].
    ports: Ports,
}

/// Inspects all nodes and works out what to do. Nothing is changed.
///
/// # Errors
/// If the cluster is not running on this node, or a host does not answer.
pub fn propose(env: &mut Env<'_>, request: &Request) -> Result<Proposal, Error> {
    propose_with(env, request, missing_ports)
}

/// As [`propose`], with another source of the ports that the devices lack.
///
/// # Errors
/// As [`propose`].
pub fn propose_with(
    env: &mut Env<'_>,
    request: &Request,
    ask_devices: fn(&xml::Document) -> Ports,
) -> Result<Proposal, Error> {
    env.need_live()?;
    remote::require_cluster_scope(env)?;
    let conf = conf::read(env.paths)?;
    let cib = env.load()?;
    let hosts = conf::hosts(env, &conf, Nameless::Refused)?;
    let nodes = survey::of_hosts(env, &hosts, request.disk.as_deref())?;
    let witness = match (admin::qdevice::client::server(env.paths, &conf)?, &request.witness) {
        (Some(server), _) if server.token.is_empty() => None,
        (Some(server), _) => survey::of_optional_host(env, &server),
        (None, Some(name)) => {
            let hosts = host::find_all(env.paths, std::slice::from_ref(name))?;
            survey::of_hosts(env, &hosts, None)?.pop().map(|(_, survey)| survey)
        }
        (None, None) => None,
    };

    // A device that has failed would only delay the proposal until its timeout.
    let has_gap = choices::gap_once_enabled(&cib, &Ports::new()).is_some();
    let ports = if has_gap { Ports::new() } else { ask_devices(&cib) };
    Ok(Proposal::new(&Facts { cib, conf, nodes, witness, ports }, request))
}
