//! Orphans that run here without the cluster's knowledge: they were deleted while the daemon was down, or their history was
//! removed after their deletion. Each is probed once. If it is running, it is recorded again and the DC stops it.

use std::collections::{BTreeMap, BTreeSet};

use executor::Operation;
use xml::{Document, Element};

use super::hosts::Hosts;
use crate::common::Shared;
use crate::interface::Start;

/// Transition key of an unscheduled probe; 7 is "not running".
const UNSCHEDULED_PROBE_KEY: &str = "-1:-1:7:00000000-0000-0000-0000-000000000000";
const TIMEOUT_MS: u64 = 20_000;

/// Whether the configuration has a resource, or the primitive of a clone instance.
pub(super) fn is_configured(cib: &Document, resource: &str) -> bool {
    let id = resource.split(':').next().unwrap_or(resource);
    cib.root_element()
        .path(&["configuration", "resources"])
        .is_some_and(|resources| resources.find_id(id).is_some() || is_in_bundle(resources, id))
}

/// Whether a resource is a container or an address that the scheduler creates for a bundle.
fn is_in_bundle(resources: Element<'_>, id: &str) -> bool {
    let bundles = resources.children_named("bundle").filter_map(|bundle| bundle.attr("id"));
    let mut parts = bundles.filter_map(|bundle| id.strip_prefix(bundle));
    parts.any(|part| ["-podman-", "-docker-", "-rkt-", "-ip-"].iter().any(|kind| part.starts_with(kind)))
}

#[derive(Debug, Default)]
pub(super) struct Orphans {
    /// Configuration version at the last check.
    checked: Option<[String; 2]>,
    /// Orphans whose probe was inconclusive, with the configuration version at that time.
    unresolved: BTreeMap<String, [String; 2]>,
}

impl Orphans {
    /// An agent that cannot tell whether the resource runs is asked again when the configuration has changed.
    pub fn note_orphan_probe(&mut self, operation: &Operation, is_clear: bool) {
        let says_nothing = operation.transition_key == UNSCHEDULED_PROBE_KEY && !is_clear;
        if let Some(version) = self.checked.clone().filter(|_| says_nothing) {
            self.unresolved.insert(operation.resource.clone(), version);
        }
    }

    /// The orphans to probe now. There are none unless the configuration has changed.
    pub fn find_unprobed(&mut self, shared: &Shared, hosts: &Hosts) -> Vec<String> {
        if shared.controller.dc_name().is_none() {
            return Vec::new();
        }
        let root = shared.cib.root();
        let version =
            ["admin_epoch", "epoch"].map(|name| shared.cib.attr(root, name).unwrap_or("").to_string());
        if self.checked.as_ref() == Some(&version) {
            return Vec::new();
        }
        self.checked = Some(version.clone());
        let unknown: Vec<&str> = hosts
            .local
            .started
            .resources()
            .map(|(id, _)| id)
            .filter(|id| !hosts.local.history.contains(id))
            .collect();
        if unknown.is_empty() {
            return Vec::new();
        }
        let resources = shared.cib.root_element().path(&["configuration", "resources"]);
        let configured: BTreeSet<&str> = resources
            .into_iter()
            .flat_map(|all| all.descendants())
            .filter_map(|rsc| rsc.attr("id"))
            .collect();
        let is_orphan = |id: &str| {
            !configured.contains(id.split(':').next().unwrap_or(id))
                && !resources.is_some_and(|all| is_in_bundle(all, id))
        };
        // Probing again immediately would give the same result and loop forever.
        let is_unclear = |id: &str| self.unresolved.get(id) == Some(&version);
        let strays = unknown.into_iter().filter(|id| is_orphan(id) && !is_unclear(id));
        strays.map(str::to_string).collect()
    }

    pub fn check_again(&mut self) {
        self.checked = None;
    }
}

pub(super) fn probe(resource: &str, start: &Start) -> Operation {
    let mut parameters = start.parameters.clone();
    parameters.push(("crm_feature_set".into(), base::CRM_FEATURE_SET.into()));
    Operation {
        resource: resource.to_string(),
        agent: start.agent.clone(),
        task: "monitor".into(),
        interval_ms: 0,
        timeout_ms: TIMEOUT_MS,
        start_delay_ms: 0,
        parameters,
        transition_key: UNSCHEDULED_PROBE_KEY.into(),
        target_rc: 7,
        is_instant: false,
        remote_node: None,
    }
}
