//! What the checks need from the CIB, the resources that cannot run, and the nodes that cannot be fenced.

use std::path::Path;
use std::sync::Arc;

use base::iso8601::Zone;
use cib_model::resource::Resource;
use pacemaker_client::{Cib, Place};
use scheduler::{ClusterState, Settings};
use snapshot::hazards::{self, NodeSbd};
use snapshot::health::{Health, Origin};
use snapshot::{Cause, Outside, Snapshot};
use status::protection::{Protection, Verdict};
use xml::{Document, Element};

use super::Finding;
use super::resources::CIB;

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

/// Settings of SBD, the quorum device and DLM that would fail with a node. `known` takes precedence over what the nodes have
/// published in the CIB.
pub(super) fn hazards(cib: Option<&Document>, mut known: Vec<NodeSbd>) -> Vec<Finding> {
    let cluster = ClusterState::read(cib.unwrap_or(&Document::new("cib")).clone(), &Settings::default());
    let mut published = hazards::published(&cluster);
    published.retain(|(node, _)| known.iter().all(|(name, _)| name != node));
    known.extend(published);
    let found = hazards::find(&cluster, snapshot::live::ring().as_ref(), &known);
    if found.is_empty() && known.iter().any(|(_, state)| state.is_some()) {
        return vec![Ok("the SBD settings, devices and timeouts fit together".into())];
    }
    found.into_iter().map(|(hazard, remedy)| Err((hazard.to_string(), remedy.to_string()))).collect()
}

/// One finding for each reason why enabled resources cannot run, one for a node that cannot be fenced, and the health.
pub(super) fn running(cib: Document) -> Vec<Finding> {
    let missing_port = super::fence_ports::check(&cib);
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let published = snapshot::incidents::Published::read();
    let outside = Outside { now_s: sys::clock::now_s(), zone, published, ..Outside::default() };
    let snapshot = match Snapshot::new(&Arc::new(cib), &outside) {
        Ok(snapshot) => snapshot,
        Err(error) => return vec![Err((error.to_string(), "crm_verify -LV".into()))],
    };
    let mut findings = stopped_resources(&snapshot);
    findings.extend(missing_port.as_ref().or(snapshot.protection.as_ref()).and_then(fencing));
    findings.push(health(&snapshot.health));
    findings
}

/// What an administrator has asked for, such as a node in standby, is shown but does not fail the check.
fn health(health: &Health) -> Finding {
    let text = format!("the cluster's health is {}", health.summary());
    match health.problems.iter().find(|problem| problem.origin == Origin::Fault) {
        Some(fault) => Err((text, fault.next_step())),
        None => Ok(text),
    }
}

/// Disabled fencing is the administrator's decision, and the lack of any device is a cause of stopped resources.
fn fencing(Protection { verdict, remedy }: &Protection) -> Option<Finding> {
    let is_checked = !matches!(verdict, Verdict::FencingDisabled { .. } | Verdict::NoDevices);
    Some(Err((verdict.to_string(), remedy.as_ref().filter(|_| is_checked)?.to_string())))
}

fn stopped_resources(snapshot: &Snapshot) -> Vec<Finding> {
    let causes = snapshot.causes();
    if causes.is_empty() {
        return vec![Ok("nothing prevents the enabled resources from running".into())];
    }
    let remedy = |cause: &Cause<'_>| cause.remedy().map_or_else(|| "relevo why".into(), ToString::to_string);
    causes.iter().map(|cause| Err((cause.to_string(), remedy(cause)))).collect()
}
