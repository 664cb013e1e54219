//! The steps of a takeover that act on keepalived, and that verify on the nodes where the addresses are.

use std::net::IpAddr;
use std::path::PathBuf;

use admin::procedure::{self, Goal, Unmet};
use admin::{Env, Error, host, reports};
use cib_model::status;
use cib_model::vip::{self, CheckResult};
use xml::Document;

use super::Control;
use super::daemon::Inspection;
use super::succession::SuccessionReport;
use crate::survey::{self, Question};

/// Long enough for an election of VRRP, and for a check to recover after a notify script has started its service.
const TIMEOUT_S: u64 = 20;

reports! {
    enum HandoverReport {
        Missing { ip: String, node: String } = Other("{ip} is no longer on {node}"),
        Elsewhere { ip: String, node: String, holder: String } = Other("{node} has {ip}, which should be only on {holder}"),
        Unhealthy { id: String, node: String, problems: String } = Other("{id} would leave {node}: {problems}"),
        NoMaster = Other("keepalived has not taken the addresses again"),
    }
}

/// A virtual IP, and the node on which keepalived has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holder {
    pub(crate) id: String,
    pub(crate) node: String,
    pub(crate) addresses: Vec<IpAddr>,
    /// The required checks that apply only after the takeover.
    pub(crate) postponed_checks: Vec<String>,
}

pub(crate) fn control(env: &mut Env<'_>, nodes: &[String], control: Control) -> Result<(), Error> {
    let hosts = host::find_all(env.paths, nodes)?;
    survey::ask::<()>(env, &hosts, &Question::ControlKeepalived(control)).map(drop)
}

fn inspect(env: &mut Env<'_>, nodes: &[String]) -> Result<Vec<(String, Inspection)>, Error> {
    let hosts = host::find_all(env.paths, nodes)?;
    survey::ask(env, &hosts, &Question::InspectKeepalived(PathBuf::new()))
}

/// Waits until keepalived has one of the addresses on one of these nodes.
pub(crate) fn await_master(env: &mut Env<'_>, nodes: &[String], addresses: &[IpAddr]) -> Result<(), Error> {
    procedure::wait(env, TIMEOUT_S, 0, |env| {
        let found = inspect(env, nodes)?;
        let is_held = found.iter().flat_map(|(_, one)| &one.addresses).any(|ip| addresses.contains(ip));
        if is_held { Ok(()) } else { Err(Error::failed(HandoverReport::NoMaster)) }
    })
}

impl Holder {
    /// One passed attempt is enough, because a holder keeps its addresses while the results are counted.
    fn require_postponed_checks(&self, cib: &Document) -> Result<(), Error> {
        let mut checks = self.postponed_checks.iter();
        let Some(reason) = checks.find_map(|check| CheckResult::read(cib, &self.node, check).reason) else {
            return Ok(());
        };
        Err(Error::failed(HandoverReport::Unhealthy {
            id: self.id.clone(),
            node: self.node.clone(),
            problems: reason.into(),
        }))
    }

    fn require_place(&self, found: &[(String, Inspection)]) -> Result<(), Unmet> {
        for ip in &self.addresses {
            let has_it = |inspection: &Inspection| inspection.addresses.contains(ip);
            if let Some((node, _)) = found.iter().find(|(node, one)| *node != self.node && has_it(one)) {
                let report = HandoverReport::Elsewhere {
                    ip: ip.to_string(),
                    node: node.clone(),
                    holder: self.node.clone(),
                };
                return Err(Unmet::Failed(Error::failed(report)));
            }
            if !found.iter().any(|(_, one)| has_it(one)) {
                return Err(Error::failed(HandoverReport::Missing {
                    ip: ip.to_string(),
                    node: self.node.clone(),
                })
                .into());
            }
        }
        Ok(())
    }
}

/// No other node may pass more checks than a holder, or the address would move as soon as it is free to.
fn require_health(cib: &Document, nodes: &[String], holders: &[Holder]) -> Result<(), Error> {
    for vip in vip::all(cib) {
        let Some(holder) = holders.iter().find(|holder| holder.id == vip.id) else { continue };
        let problems = |node: &str| -> Vec<String> {
            vip.results(node).iter().filter_map(CheckResult::problem).collect()
        };

        let own = problems(&holder.node);
        if nodes.iter().any(|node| problems(node).len() < own.len()) {
            return Err(Error::failed(HandoverReport::Unhealthy {
                id: holder.id.clone(),
                node: holder.node.clone(),
                problems: own.join("; "),
            }));
        }
    }
    Ok(())
}

pub(crate) fn verify_holders(env: &mut Env<'_>, nodes: &[String], holders: &[Holder]) -> Result<(), Error> {
    let goal =
        Goal { statement: "only its holder has each address".into(), timeout_s: TIMEOUT_S, settle_s: 0 };
    procedure::verify(env, &goal, |env| {
        let cib = env.load()?;
        if let Some(node) = nodes.iter().find(|node| !status::is_member(&cib, node)) {
            return Err(Error::failed(SuccessionReport::NotMember { node: node.clone() }).into());
        }

        let found = inspect(env, nodes)?;
        for holder in holders {
            holder.require_place(&found)?;
            holder.require_postponed_checks(&cib)?;
        }
        Ok(require_health(&cib, nodes, holders)?)
    })?;

    // With multicast, a keepalived on a further host shows itself only by taking the addresses.
    let addresses = holders.iter().flat_map(|holder| holder.addresses.clone()).collect();
    control(env, nodes, Control::RequireSoleHolder(addresses))
}
