//! The configured resources and their states.

use std::collections::HashMap;

use cib_model::nvset::SetKind;
use cib_model::secrets::Secrets;
use cib_model::text::parse_int;
use scheduler::{Cluster, Decision, PlaceFlags, ResourceFlags, Role, RscIx};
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
    pub role: &'static str,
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
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Resource {
    pub id: String,
    pub collection: Collection,
    /// As in `ocf:heartbeat:IPaddr2`; empty for a collection.
    pub agent: String,
    pub description: String,
    pub state: State,
    pub places: Vec<Place>,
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

impl Resource {
    /// Whether it is stopped unintentionally, failed or blocked.
    pub fn is_in_trouble(&self) -> bool {
        matches!(self.state, State::Stopped | State::Failed | State::Blocked)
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

type Instances<'a> = HashMap<&'a str, Vec<RscIx>>;

pub(crate) fn all(cluster: &Cluster) -> Vec<Resource> {
    let mut instances = Instances::new();
    for rsc in cluster.rscs.indices() {
        instances.entry(&*cluster.rscs[rsc].xml_id).or_default().push(rsc);
    }
    let resources = cluster.doc.root_element().path(&["configuration", "resources"]);
    let configured = resources.into_iter().flat_map(|all| all.children());
    let mut found: Vec<Resource> =
        configured.filter_map(|element| resource(cluster, &instances, element)).collect();
    let removed = cluster.top.iter().filter(|rsc| {
        let r = &cluster.rscs[**rsc];
        r.is(ResourceFlags::REMOVED) && r.role > Role::Stopped
    });
    found.extend(removed.map(|rsc| primitive(cluster, &[*rsc], cluster.doc.element(cluster.rscs[*rsc].xml))));
    found
}

fn resource(cluster: &Cluster, instances: &Instances<'_>, element: Element<'_>) -> Option<Resource> {
    let id = element.attr("id")?;
    let own = instances.get(id).map(Vec::as_slice).unwrap_or_default();
    let collection = match element.name() {
        "primitive" => return Some(primitive(cluster, own, element)),
        "group" => Collection::Group,
        "clone" if own.iter().any(|rsc| cluster.rscs[*rsc].is(ResourceFlags::PROMOTABLE)) => {
            Collection::Promotable
        }
        "clone" => Collection::Clone,
        "master" => Collection::Promotable,
        "bundle" => Collection::Bundle,
        _ => return None,
    };
    let members: Vec<Resource> =
        element.children().filter_map(|member| resource(cluster, instances, member)).collect();
    let mut places: Vec<Place> = members.iter().flat_map(|member| member.places.clone()).collect();
    places.sort();
    places.dedup_by(|next, kept| next.node == kept.node);
    let is_disabled = own.iter().any(|rsc| cluster.is_disabled(*rsc));
    let mut worst = members.iter().map(|member| member.state).max();
    // A bundle runs where its containers run, and need not have a member.
    if let Some(bundle) = own.iter().find_map(|rsc| cluster.rscs[*rsc].bundle.as_ref()) {
        let containers: Vec<RscIx> = bundle.replicas.iter().map(|replica| replica.container).collect();
        let containers = primitive(cluster, &containers, element);
        (places, worst) = (containers.places, worst.max(Some(containers.state)));
    }
    Some(Resource {
        collection,
        state: worst.unwrap_or(if is_disabled { State::Disabled } else { State::Stopped }),
        places,
        is_disabled,
        is_managed: own.iter().all(|rsc| cluster.rscs[*rsc].is(ResourceFlags::MANAGED)),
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
        places: Vec::new(),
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

fn primitive(cluster: &Cluster, own: &[RscIx], element: Element<'_>) -> Resource {
    let mut places: Vec<Place> = Vec::new();
    for rsc in own {
        let is_promotable = cluster.rscs[cluster.top_of(*rsc, false)].is(ResourceFlags::PROMOTABLE);
        let role = match cluster.rscs[*rsc].role {
            Role::Promoted => "Promoted",
            Role::Started | Role::Unpromoted if is_promotable => "Unpromoted",
            _ => "Started",
        };
        let nodes = cluster.places(*rsc, PlaceFlags::CURRENT);
        places.extend(nodes.iter().map(|node| Place { node: cluster.node_name(*node).to_string(), role }));
    }
    places.sort();
    places.dedup();
    let any = |flag: ResourceFlags| own.iter().any(|rsc| cluster.rscs[*rsc].is(flag));
    let is_disabled = own.iter().any(|rsc| cluster.is_disabled(*rsc)) && !own.is_empty();
    let pending = own.iter().find_map(|rsc| cluster.rscs[*rsc].pending_action.as_deref());
    let state = match pending {
        _ if any(ResourceFlags::BLOCKED) => State::Blocked,
        _ if any(ResourceFlags::FAILED) => State::Failed,
        Some("start") => State::Starting,
        Some("stop") => State::Stopping,
        Some("promote") => State::Promoting,
        Some("demote") => State::Demoting,
        Some("migrate_to" | "migrate_from") => State::Migrating,
        _ if !places.is_empty() => State::Running,
        _ if is_disabled => State::Disabled,
        _ => State::Stopped,
    };
    let bare = bare(element);
    Resource {
        state,
        places,
        is_disabled,
        is_managed: own.iter().all(|rsc| cluster.rscs[*rsc].is(ResourceFlags::MANAGED)),
        is_removed: any(ResourceFlags::REMOVED),
        failures: failures(cluster, own),
        ..bare
    }
}

fn failures(cluster: &Cluster, own: &[RscIx]) -> Vec<Failure> {
    let is_own = |id: &str| {
        own.iter().any(|rsc| {
            let r = &cluster.rscs[*rsc];
            &*r.id == id || r.history_id.as_deref() == Some(id) || &*r.xml_id == id
        })
    };
    let timeout_s =
        own.iter().map(|rsc| i64::from(cluster.rscs[*rsc].failure_timeout_ms / 1000)).max().unwrap_or(0);
    let failed = cluster.failed.iter().filter(|failed| is_own(&failed.rsc));
    let one = |failed: &scheduler::FailedOp| {
        let operation = cluster.doc.element(failed.xml);
        let number = |name: &str| operation.attr(name).and_then(parse_int);
        let said = operation.attr("exit-reason").filter(|text| !text.is_empty()).map(str::to_string);
        let code = i32::try_from(number("rc-code").unwrap_or(1)).unwrap_or(1);
        let at_s = number("last-rc-change").filter(|at| *at > 0);
        Failure {
            operation: operation.attr("operation").unwrap_or_default().to_string(),
            node: failed.node.to_string(),
            text: said.unwrap_or_else(|| base::ExitCode(code).text().to_string()),
            at_s,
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

pub(crate) fn wants_reasons(all: &[Resource]) -> bool {
    all.iter().any(|one| needs_reason(one) || wants_reasons(&one.members))
}

pub(crate) fn give_reasons(all: &mut [Resource], decision: &Decision) {
    let mut left = REASONS_MAX;
    explain(all, decision, &mut left);
}

fn explain(all: &mut [Resource], decision: &Decision, left: &mut usize) {
    for one in all {
        if *left > 0 && needs_reason(one) {
            *left -= 1;
            one.reason = simulate::why::obstacle_now(decision, &one.id);
        }
        explain(&mut one.members, decision, left);
    }
}
