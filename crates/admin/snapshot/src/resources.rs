//! The configured resources and their states.

use std::collections::HashMap;

use base::{Score, Task};
use cib_model::nvset::SetKind;
use cib_model::secrets::Secrets;
use health::{Facts, Health, Level, Verdict};
use scheduler::{ClusterState, ResourceIdx, Role, Schedule};
use serde::{Serialize, Serializer};
use simulate::why::Reason;
use xml::Element;

use crate::pairs;

/// The most stopped resources that get a reason. Each costs a pass over the scheduler's score trail.
const REASONS_MAX: usize = 50;

/// The state of a resource. Later variants are worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    Running,
    Starting,
    Stopping,
    Promoting,
    Demoting,
    Migrating,
    /// Stopped by an administrator.
    Disabled,
    /// Stopped although it should run.
    Stopped,
    /// It was active, or promoted, only on nodes that are now unclean, or it may run on a node that is out of contact.
    Unknown,
    Failed,
    /// The cluster cannot recover it.
    Blocked,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Collection {
    None,
    Group,
    Clone,
    Promotable,
    Bundle,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Place {
    pub node: String,
    /// `Started`, `Promoted` or `Unpromoted`.
    pub role: Role,
}

fn reason_json<S: Serializer>(reason: &Option<Reason>, serializer: S) -> Result<S::Ok, S::Error> {
    let json = |reason: &Reason| serde_json::json!({"text": reason.to_string(), "fix": reason.remedy.as_ref().map(ToString::to_string)});
    reason.as_ref().map(json).serialize(serializer)
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Operation {
    pub name: String,
    pub interval: String,
    pub timeout: String,
}

/// A failed operation that has not been cleaned up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Failure {
    pub operation: String,
    pub node: String,
    /// The exit reason, or else the meaning of the exit code.
    pub text: String,
    pub at_s: Option<i64>,
    /// When the failure expires.
    pub until_s: Option<i64>,
    /// The last errors that the agent wrote, if the event log has them.
    pub stderr: Vec<String>,
    /// The resource has reached its `migration-threshold` on that node, as it does after a failed start.
    #[serde(skip)]
    pub bars_node: bool,
    /// For a failed demotion, why the start before it has failed. The CIB keeps only the last failure.
    #[serde(skip)]
    pub start_failure: Option<String>,
    /// A promotion has failed on that node since the resource last had a promoted instance.
    #[serde(skip)]
    pub prevents_promotion: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(remote = "Self")]
pub struct Resource {
    pub id: String,
    pub collection: Collection,
    /// As in `ocf:heartbeat:IPaddr2`; empty for a collection.
    pub agent: String,
    pub description: String,
    pub state: State,
    /// `None` for what is no service of its own, such as the check of a virtual IP.
    pub health: Option<Level>,
    /// `None` for a collection.
    #[serde(skip)]
    pub verdict: Option<Verdict>,
    /// Where it is known to be active.
    #[serde(skip)]
    pub places: Vec<Place>,
    /// Where it was active when those nodes became unclean.
    pub unclean_places: Vec<Place>,
    pub is_disabled: bool,
    pub is_managed: bool,
    pub is_fence_device: bool,
    /// Whether it is an orphan: active, but no longer configured.
    pub is_removed: bool,
    /// Why it does not run.
    #[serde(serialize_with = "reason_json")]
    pub reason: Option<Reason>,
    pub failures: Vec<Failure>,
    pub options: Vec<(String, String)>,
    pub meta: Vec<(String, String)>,
    pub utilization: Vec<(String, String)>,
    pub operations: Vec<Operation>,
    pub members: Vec<Resource>,
}

impl Serialize for Resource {
    /// In JSON, `places` includes the unclean nodes, because a program may take an empty list as proof of a stop.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Json<'a> {
            #[serde(flatten, with = "Resource")]
            resource: &'a Resource,
            places: Vec<&'a Place>,
        }
        let mut places: Vec<&Place> = self.places.iter().chain(&self.unclean_places).collect();
        places.sort();
        Json { resource: self, places }.serialize(serializer)
    }
}

impl Resource {
    /// Whether it is stopped unintentionally, failed, blocked or in an unknown state.
    pub fn is_in_trouble(&self) -> bool {
        matches!(self.state, State::Stopped | State::Unknown | State::Failed | State::Blocked)
    }

    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    /// The parameters with their secrets hidden.
    pub fn shown_options(&self, secrets: &Secrets) -> Vec<(String, String)> {
        self.options.iter().map(|(name, value)| (name.clone(), secrets.shown(name, value).into())).collect()
    }
}

/// Replaces the values of secret parameters.
pub(crate) fn mask(all: &mut [Resource], secrets: &Secrets) {
    for one in all {
        one.options = one.shown_options(secrets);
        crate::mask(&mut one.meta);
        mask(&mut one.members, secrets);
    }
}

type Instances<'a> = HashMap<&'a str, Vec<ResourceIdx>>;

pub(crate) fn all(cluster: &ClusterState) -> Vec<Resource> {
    let mut instances = Instances::new();
    for rsc in cluster.config.resources.indices() {
        instances.entry(cluster.resource(rsc).configured_id()).or_default().push(rsc);
    }
    let resources = cluster.config.cib.root_element().path(&["configuration", "resources"]);
    let configured = resources.into_iter().flat_map(|all| all.children());
    let mut found: Vec<Resource> =
        configured.filter_map(|element| resource(cluster, &instances, element)).collect();
    // The connections of guest nodes and the orphans have no element in the configuration.
    for &rsc in &cluster.config.top_level {
        let implied = cluster.resource(rsc);
        if implied.definition.element.is_none() && (!implied.is_orphan || cluster.role(rsc) > Role::Stopped) {
            found.push(primitive(
                cluster,
                &[rsc],
                implied.definition.to_xml(&cluster.config.cib).root_element(),
            ));
        }
    }
    found
}

fn resource(cluster: &ClusterState, instances: &Instances<'_>, element: Element<'_>) -> Option<Resource> {
    let id = element.attr("id")?;
    let own = instances.get(id).map(Vec::as_slice).unwrap_or_default();
    let collection = match element.name() {
        "primitive" => {
            let definition = own.first().map(|rsc| &cluster.resource(*rsc).definition);
            let with_template =
                definition.filter(|own| own.template.is_some()).map(|own| own.to_xml(&cluster.config.cib));
            return Some(primitive(
                cluster,
                own,
                with_template.as_ref().map_or(element, |doc| doc.root_element()),
            ));
        }
        "group" => Collection::Group,
        "clone" if own.iter().any(|rsc| cluster.resource(*rsc).is_promotable) => Collection::Promotable,
        "clone" => Collection::Clone,
        "master" => Collection::Promotable,
        "bundle" => Collection::Bundle,
        _ => return None,
    };
    let members: Vec<Resource> =
        element.children().filter_map(|member| resource(cluster, instances, member)).collect();
    let merged = |of: fn(&Resource) -> &[Place]| {
        let mut places: Vec<Place> = members.iter().flat_map(of).cloned().collect();
        places.sort();
        places.dedup_by(|next, kept| next.node == kept.node);
        places
    };
    let (mut places, mut unclean_places) = (merged(|it| &it.places), merged(|it| &it.unclean_places));
    let is_disabled = own.iter().any(|rsc| cluster.resource(*rsc).role_limit.is_some());
    let mut worst = members.iter().map(|member| member.state).max();
    // A bundle runs where its containers run, and need not have a member.
    if let Some(bundle) = own.iter().find_map(|rsc| cluster.resource(*rsc).as_bundle()) {
        let containers: Vec<ResourceIdx> = bundle.replicas.iter().map(|replica| replica.container).collect();
        let containers = primitive(cluster, &containers, element);
        (places, unclean_places) = (containers.places, containers.unclean_places);
        worst = worst.max(Some(containers.state));
    }
    Some(Resource {
        collection,
        state: worst.unwrap_or(if is_disabled { State::Disabled } else { State::Stopped }),
        places,
        unclean_places,
        is_disabled,
        is_managed: own.iter().all(|rsc| cluster.resource_state(*rsc).managed),
        members,
        ..bare(element)
    })
}

/// The resource without any state.
fn bare(element: Element<'_>) -> Resource {
    let text = |name: &str| element.attr(name).unwrap_or_default().to_string();
    let operation = |op: Element<'_>| {
        let text = |name: &str| op.attr(name).unwrap_or_default().to_string();
        Operation { name: text("name"), interval: text("interval"), timeout: text("timeout") }
    };
    let agent: Vec<&str> =
        ["class", "provider", "type"].iter().filter_map(|name| element.attr(name)).collect();
    Resource {
        id: text("id"),
        collection: Collection::None,
        agent: agent.join(":"),
        description: text("description"),
        state: State::Stopped,
        health: None,
        verdict: None,
        places: Vec::new(),
        unclean_places: Vec::new(),
        is_disabled: false,
        is_managed: true,
        is_fence_device: element.attr("class") == Some("stonith"),
        is_removed: false,
        reason: None,
        failures: Vec::new(),
        options: pairs(Some(element), SetKind::Instance),
        meta: pairs(Some(element), SetKind::Meta),
        utilization: pairs(Some(element), SetKind::Utilization),
        operations: element
            .child("operations")
            .into_iter()
            .flat_map(Element::children)
            .filter(|op| op.name() == "op")
            .map(operation)
            .collect(),
        members: Vec::new(),
    }
}

fn primitive(cluster: &ClusterState, own: &[ResourceIdx], element: Element<'_>) -> Resource {
    let mut places: Vec<Place> = Vec::new();
    for rsc in own {
        let is_promotable = cluster.config.can_be_promoted(*rsc);
        let role = match cluster.resource_state(*rsc).role {
            Role::Promoted => Role::Promoted,
            Role::Started | Role::Unpromoted if is_promotable => Role::Unpromoted,
            _ => Role::Started,
        };
        let nodes = &cluster.resource_state(*rsc).active_on;
        places.extend(nodes.iter().map(|node| Place { node: cluster.node_name(*node).to_string(), role }));
    }
    places.sort();
    places.dedup();
    let (unclean_places, places): (Vec<Place>, Vec<Place>) = places.into_iter().partition(|place| {
        cluster.config.node_named(&place.node).is_some_and(|node| cluster.node_state(node).unclean)
    });
    // The other instances of a promotable clone do not provide the service of the promoted one.
    let is_unknown = match unclean_places.iter().any(Place::is_promoted) {
        true => !places.iter().any(Place::is_promoted),
        false => places.is_empty() && !unclean_places.is_empty(),
    };
    let states = || own.iter().map(|rsc| cluster.resource_state(*rsc));
    let is_disabled = own.iter().any(|rsc| cluster.resource(*rsc).role_limit.is_some()) && !own.is_empty();
    let pending = states().find_map(|state| Some(&state.pending.as_ref()?.task));
    let state = match pending {
        _ if states().any(|state| state.blocked.is_some()) => State::Blocked,
        _ if states().any(|state| state.failed) => State::Failed,
        _ if is_unknown => State::Unknown,
        Some(Task::Start) => State::Starting,
        Some(Task::Stop) => State::Stopping,
        Some(Task::Promote) => State::Promoting,
        Some(Task::Demote) => State::Demoting,
        Some(Task::MigrateTo | Task::MigrateFrom) => State::Migrating,
        _ if !places.is_empty() => State::Running,
        _ if is_disabled => State::Disabled,
        _ => State::Stopped,
    };
    let bare = bare(element);
    Resource {
        state,
        places,
        unclean_places,
        is_disabled,
        is_managed: own.iter().all(|rsc| cluster.resource_state(*rsc).managed),
        is_removed: own.iter().any(|rsc| cluster.resource(*rsc).is_orphan),
        failures: failures(cluster, own),
        ..bare
    }
}

fn failures(cluster: &ClusterState, own: &[ResourceIdx]) -> Vec<Failure> {
    let timeout_s = own
        .iter()
        .map(|rsc| i64::from(cluster.resource_state(*rsc).failure_timeout_ms / 1000))
        .max()
        .unwrap_or(0);
    let failed = cluster.observed.failures.iter().filter(|failed| own.contains(&failed.resource));
    let one = |failed: &scheduler::observed::Failure| {
        let record = cluster.record(*failed);
        let said = record.failure_reason().map(str::to_string);
        let code = record.exit().map_or(1, |exit| exit.0);
        let at_s = record.changed_s().filter(|at| *at > 0);
        let threshold = cluster.resource(failed.resource).migration_threshold;
        let count = cluster.fail_count(failed.resource, failed.node).effective;
        let is_ignored = cluster.resource_state(failed.resource).failure_ignored;
        Failure {
            bars_node: threshold > Score::ZERO && count >= threshold && !is_ignored,
            start_failure: None,
            prevents_promotion: false,
            operation: record.task().map(String::from).unwrap_or_default(),
            node: cluster.node_name(failed.node).to_string(),
            text: said.unwrap_or_else(|| base::ExitCode(code).text().to_string()),
            at_s,
            stderr: Vec::new(),
            until_s: at_s.filter(|_| timeout_s > 0).map(|at| at + timeout_s),
        }
    };
    failed.map(one).collect()
}

pub(crate) fn find<'a>(all: &'a [Resource], id: &str) -> Option<&'a Resource> {
    all.iter().find_map(|one| if one.id == id { Some(one) } else { find(&one.members, id) })
}

pub(crate) fn primitives<'a>(
    all: &'a [Resource],
    around: &mut Vec<&'a str>,
    found: &mut Vec<(&'a Resource, Vec<&'a str>)>,
) {
    for one in all {
        if one.collection == Collection::None {
            found.push((one, around.clone()));
        } else {
            around.push(&one.id);
            primitives(&one.members, around, found);
            around.pop();
        }
    }
}

/// Whether it is a stopped primitive that should run.
fn needs_reason(resource: &Resource) -> bool {
    resource.collection == Collection::None && resource.state == State::Stopped
}

pub(crate) fn give_health(all: &mut [Resource], health: &Health) {
    for one in all {
        one.health = health.services.get(&one.id).copied();
        // The address that it supports has the reason, if it is affected at all.
        if health.helpers.contains(&one.id) && one.failures.is_empty() {
            one.reason = None;
        }
        give_health(&mut one.members, health);

        one.verdict = health.primitives.get(&one.id).map(|it| it.place.verdict());
        let is_out_of_sight =
            one.verdict == Some(Verdict::NotKnown) || one.members.iter().any(|it| it.state == State::Unknown);
        if one.state == State::Stopped && is_out_of_sight {
            one.state = State::Unknown;
        }
    }
}

/// Adds to each failure what the CIB does not record.
pub(crate) fn give_facts(all: &mut [Resource], facts: &Facts) {
    for one in all {
        for failure in &mut one.failures {
            failure.prevents_promotion = facts.has_failed_promotion(&one.id, &failure.node);
            if failure.operation == Task::Demote.as_str() {
                failure.start_failure = facts.failed_start(&one.id, &failure.node).cloned();
            }
        }
        give_facts(&mut one.members, facts);
    }
}

pub(crate) fn give_reasons(all: &mut [Resource], decision: &Schedule) {
    let mut left = REASONS_MAX;
    explain(all, decision, &mut left);
}

fn explain(all: &mut [Resource], decision: &Schedule, left: &mut usize) {
    for one in all {
        if *left > 0 && needs_reason(one) {
            *left -= 1;
            one.reason = simulate::why::obstacle_now(decision, &one.id);
        }
        explain(&mut one.members, decision, left);
    }
}
