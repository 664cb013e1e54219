//! What the checks need from the CIB, the resources that cannot run, and the nodes that cannot be fenced.

use std::path::Path;

use cib_model::resource::Resource;
use cib_model::vip::{QuorumReason, QuorumRules};
use pacemaker_client::{Cib, Place};
use scheduler::{ClusterState, Settings};
use snapshot::hazards::{self, NodeSbd};
use snapshot::health::Origin;
use snapshot::{Code, Severity, Silenced, live};
use status::protection::{Protection, Verdict};
use vip::{QuorumRule, Request};
use wording::block;
use xml::{Document, Element};

use super::resources::CIB;
use super::{Check, failed, passed};

/// The CIB of the running cluster or else the stored one, and whether it is the former.
pub(super) fn cib() -> (Option<Document>, bool) {
    if let Ok(live) = Cib::open("relevo", &Place::Live).and_then(|mut cib| cib.query(None, 0)) {
        return (Some(live), true);
    }
    (std::fs::read(Path::new(CIB)).ok().and_then(|bytes| Document::parse_bytes(&bytes).ok()), false)
}

pub(super) fn has_promotable_clone(cib: &Document) -> bool {
    let resources = cib.root_element().path(&["configuration", "resources"]);
    resources.into_iter().flat_map(Element::children).filter_map(Resource::of).any(Resource::is_promotable)
}

pub(super) fn has_only_virtual_ips(cib: &Document) -> bool {
    !cib_model::vip::all(cib).is_empty() && hazards::beside_virtual_ips(cib).is_empty()
}

/// Settings of SBD, the quorum device and DLM that would fail with a node. `known` takes precedence over what the nodes have
/// published in the CIB.
pub(super) fn hazards(cib: Option<&Document>, mut known: Vec<NodeSbd>) -> Vec<Check> {
    let cluster = ClusterState::read(cib.unwrap_or(&Document::new("cib")).clone(), &Settings::default());
    let mut published = hazards::published(&cluster);
    published.retain(|(node, _)| known.iter().all(|(name, _)| name != node));
    known.extend(published);
    let found = hazards::find(&cluster, snapshot::live::ring().as_ref(), &known);
    if found.is_empty() && known.iter().any(|(_, state)| state.is_some()) {
        return vec![passed("the SBD settings, devices and timeouts fit together")];
    }
    found.iter().map(Check::of).collect()
}

/// A warning for each pair of primaries that no colocation ties together.
pub(super) fn untied_primaries(cib: &Document) -> Vec<String> {
    let cluster = ClusterState::read(cib.clone(), &Settings::default());
    simulate::ties::untied_in(&cluster).iter().map(|pair| pair.text().to_string()).collect()
}

/// The warning about the traffic that the local corosync.conf configures, unless it is silenced.
pub(super) fn unprotected_traffic(silenced: &Silenced) -> Option<String> {
    let finding = hazards::unprotected_traffic(&live::ring()?)?;
    (!silenced.covers(&finding.key()?)).then(|| finding.line())
}

/// For each virtual IP that a single node would not serve, the command that changes that.
pub(super) fn addresses_bound_to_quorum(cib: &Document, silenced: &Silenced) -> Vec<String> {
    let Some(ring) = live::ring().filter(|_| !silenced.covers(&Code::WaitForAll.of(""))) else {
        return Vec::new();
    };
    let cluster = ClusterState::read(cib.clone(), &Settings::default());

    let mut warnings = Vec::new();
    for address in hazards::addresses_bound_to_quorum(&cluster, &ring) {
        let request = Request { quorum: Some(QuorumRule::AnyNode), ..Request::of(&address) };
        warnings.push(format!(
            "{} needs quorum, so a node that is alone may not serve it. To serve it while any node runs, and so on both \
             sides of a split (--quorum keeps the rule, and ends this warning):\n    {}",
            address.id,
            request.shown_command()
        ));
    }
    warnings
}

/// The virtual IPs that need quorum only because of their dependents. A preview cannot show this rule, because it takes effect
/// only after a fault.
pub(super) fn addresses_bound_by_dependents(cib: &Document) -> Vec<String> {
    let rules = QuorumRules::new(cib, Settings::default().now());

    let mut warnings = Vec::new();
    for address in cib_model::vip::all(cib) {
        let quorum = rules.of(&address);
        if quorum.reason == QuorumReason::Dependents {
            warnings.push(format!(
                "{} needs quorum because of its dependents ({}), so a node without quorum does not serve it. To serve it \
                 without them:\n    pcs resource meta {} {}=false",
                address.id,
                quorum.dependents.join(", "),
                address.leader.id(),
                cib_model::vip::QUORUM
            ));
        }
    }
    warnings
}

/// The findings of the running cluster. Risks, and what an administrator has asked for, go to `warnings` and fail no check.
pub(super) fn running(of_hosts: &[Check], warnings: &mut Vec<String>) -> Vec<Check> {
    let overview = match live::connect("relevo doctor", "") {
        Ok(overview) => overview,
        Err(error) => {
            return vec![failed(format!("the state of the cluster is unknown: {error}"), "pcs status")];
        }
    };
    let snapshot = match live::snapshot(&overview) {
        Ok(snapshot) => snapshot,
        Err(error) => return vec![failed(error, "crm_verify -LV")],
    };

    // Disabled fencing is a decision, and the lack of any device fails the check through the resources that it stops.
    let is_broken =
        |it: &Protection| !matches!(it.verdict, Verdict::FencingDisabled { .. } | Verdict::NoDevices);
    let mut checks = Vec::new();
    if let Some(Protection { verdict, remedy: Some(remedy) }) = port_gap(&overview.cib).filter(is_broken) {
        checks.push(failed(verdict, remedy));
    }

    for finding in &snapshot.findings {
        let check = Check::of(finding);
        match finding.code {
            // The checks of the hosts and of their settings include these.
            Code::Boot | Code::EnabledUnit | Code::FenceRace | Code::FencingSetup | Code::WaitForAll => {}
            Code::Stopped => checks.push(check),
            Code::Protection if snapshot.protection.as_ref().is_some_and(is_broken) => checks.push(check),
            _ if finding.problems.iter().any(|it| it.origin == Origin::Fault) => checks.push(check),
            _ if finding.is_repeat => {}
            _ if check.key.is_some() && of_hosts.iter().any(|it| it.key == check.key) => {}
            _ => warnings.push(finding.line()),
        }
    }

    if snapshot.findings.iter().all(|it| it.code != Code::Stopped && it.severity < Severity::Down) {
        checks.push(passed("nothing prevents the enabled resources from running"));
    }
    if !checks.iter().any(Check::has_failed) {
        checks.push(passed(format!("the cluster's health is {}", block::health_summary(&snapshot.health))));
    }
    checks
}

/// The verdict on fencing, if a device lacks the port of a node.
fn port_gap(cib: &xml::Document) -> Option<Protection> {
    let ports = procedures::protect::missing_ports(cib);
    if ports.is_empty() {
        return None;
    }
    status::protection::with_ports(&scheduler::ClusterState::read(cib.clone(), &Default::default()), &ports)
}
