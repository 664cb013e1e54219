//! What a prediction has to assume, because only the agents will know it.

use std::collections::{BTreeMap, BTreeSet};

use base::{Text, text};
use cib_model::nvset::{self, NvPair};
use cib_model::resource::Resource;
use cib_model::rules;
use cib_model::vip::{self, CONSTRAINT_PREFIX, OWNER, Part};
use scheduler::constraints::{Constraints, Location};
use scheduler::{ClusterState, ResourceIdx, Role, Schedule};

use super::{Change, Kind};
use crate::writers::{Writer, Writers};

/// The part of a prediction that may turn out otherwise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Doubt {
    pub cause: Unknown,
    /// The resources whose outcome depends on it directly.
    pub resources: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unknown {
    /// The result of a check that starts on these nodes. It is taken to pass.
    Check { check: String, nodes: Vec<String> },
    /// Whether this resource restarts before its result lapses. It is taken to.
    Restart { resource: String },
    /// Whether a check of a virtual IP tests this service, which stops or starts. The check is taken to keep its result.
    TestedService { service: String },
    /// A node attribute that no known agent maintains. It is taken to keep its values.
    Attribute { name: String },
    /// The promotion scores of a resource. They are taken to keep their values.
    PromotionScores { resource: String },
}

impl Doubt {
    pub fn text(&self) -> Text {
        let resources = Text::list(&self.resources);
        match &self.cause {
            Unknown::Check { check, nodes } => {
                let nodes = Text::list(nodes);
                text!(
                    "The placement of {resources} depends on a result which {check} has yet to write. This assumes that \
                     its check passes on {nodes}; until then, another node may be used.",
                    "La ubicación de {resources:#} depende de un resultado que {check} aún no ha escrito. Se supone que \
                     su comprobación se supera en {nodes:#}; hasta entonces puede usarse otro nodo."
                )
            }
            Unknown::Restart { resource } => text!(
                "If the restart of {resource} is slow, {resources} will be interrupted, because a node attribute lapses \
                 meanwhile. This assumes that it is quick.",
                "Si el reinicio de {resource} es lento, habrá una interrupción de {resources:#}, porque entretanto caduca un \
                 atributo de nodo. Se supone que es rápido."
            ),
            Unknown::TestedService { service } => text!(
                "{resources} may move if one of its checks tests {service}.",
                "{resources:#} puede trasladarse si una de sus comprobaciones examina {service}."
            ),
            Unknown::Attribute { name } => text!(
                "The placement of {resources} depends on the node attribute {name}. This assumes that no agent changes it.",
                "La ubicación de {resources:#} depende del atributo de nodo {name}. Se supone que ningún agente lo cambia."
            ),
            Unknown::PromotionScores { resource } => text!(
                "The outcome for {resources} depends on promotion scores that the agent of {resource} has yet to write.",
                "El resultado para {resources:#} depende de puntuaciones de promoción que el agente de {resource} aún no \
                 ha escrito."
            ),
        }
    }
}

/// The doubts about `changes`, which lead from the `former` state and constraints to those of `last`.
pub(super) fn of(
    former: (&ClusterState, &Constraints),
    last: &Schedule,
    writers: &Writers,
    changes: &[Change],
) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    for (check, (nodes, resources)) in readers(last, &writers.assumed) {
        let cause = Unknown::Check { check: check.into(), nodes: Vec::from_iter(nodes) };
        doubts.push(Doubt { cause, resources: Vec::from_iter(resources) });
    }
    for (resource, (_, resources)) in readers(last, &writers.preserved) {
        doubts.push(Doubt {
            cause: Unknown::Restart { resource: resource.into() },
            resources: Vec::from_iter(resources),
        });
    }

    doubts.extend(of_tested_services(former.0, &last.state, changes));
    doubts.extend(of_attributes([former, (&last.state, &last.constraints)], changes));
    doubts.extend(of_promotions(last, changes));
    doubts
}

/// The node attributes in the rule of a location constraint, without the built-in ones.
fn attributes_of<'a>(
    state: &'a ClusterState,
    location: &Location,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let cib = &*state.config.cib;
    let parts = location.rule.into_iter().flat_map(move |rule| cib.element(rule).descendants());
    let resolved = parts.filter_map(move |part| rules::resolve(cib, part.id()));
    let parts = resolved.flat_map(move |part| cib.element(part).descendants());
    let names = parts.filter_map(|part| part.attr("attribute").or(part.attr("score-attribute")));
    names.filter(|name| !name.starts_with('#'))
}

/// A helper of a virtual IP is named by that virtual IP.
fn shown_id(state: &ClusterState, index: ResourceIdx) -> String {
    let resource = state.resource(index);
    resource.meta.get(OWNER).unwrap_or(resource.configured_id()).to_string()
}

/// The nodes on which an attribute is read, and the resources whose rules read it.
type Readers = (BTreeSet<String>, BTreeSet<String>);

/// An attribute matters where a resource that follows it ends up on its node. `writes` has the resource that is responsible for
/// each, by node and attribute.
fn readers<'a>(
    Schedule { state, constraints, .. }: &Schedule,
    writes: &'a BTreeMap<(String, String), String>,
) -> BTreeMap<&'a str, Readers> {
    let mut by_writer: BTreeMap<&str, Readers> = BTreeMap::new();
    for location in constraints.locations.iter() {
        for attribute in attributes_of(state, location) {
            let parts = state.config.primitives(location.resource);
            for node in parts.flat_map(|part| state.resource_state(part).active_on.iter()) {
                let key = (state.node_name(*node).to_string(), attribute.to_string());
                let Some(writer) = writes.get(&key) else { continue };
                let (nodes, resources) = by_writer.entry(writer).or_default();
                nodes.insert(key.0);
                resources.insert(shown_id(state, location.resource));
            }
        }
    }
    by_writer
}

/// A URL or a program does not tell which resource it tests. That matters if a service stops where the address stays, or starts
/// where the check fails.
fn of_tested_services(former: &ClusterState, state: &ClusterState, changes: &[Change]) -> Vec<Doubt> {
    let cib = &state.config.cib;
    let resources = Resource::all(&former.config.cib).chain(Resource::all(cib));
    let by_id = BTreeMap::from_iter(resources.map(|it| (it.id(), it)));
    let is_service = |change: &&Change| {
        let resource = by_id.get(change.resource.as_str()).copied();
        resource.is_none_or(|it| Part::of(it).is_none() && Part::by_agent(it) != Some(Part::Address))
    };
    let of_services = Vec::from_iter(changes.iter().filter(is_service));
    let targets = BTreeSet::from_iter(of_services.iter().flat_map(|change| &change.to));
    let tests_service = |check: &vip::Check<'_>| {
        ["check", "command"].iter().any(|name| check.resource.parameter(name).is_some())
    };

    let mut addresses: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for vip in vip::all(cib).iter().filter(|vip| vip.checks.iter().any(tests_service)) {
        let Some(leader) = state.find(vip.leader.id()) else { continue };
        if changes.iter().any(|it| it.resource == vip.leader.id()) {
            continue;
        }

        let holders = &state.resource_state(leader).active_on;
        let holds = |node: &String| holders.iter().any(|it| state.node_name(*it) == node);
        let fails = |node: &&String| vip.results(node).iter().any(|it| it.level == Some(vip::Level::Failed));
        let failing = Vec::from_iter(targets.iter().copied().filter(fails));
        for change in &of_services {
            let stops_on = if change.kind == Kind::Restart { &change.to } else { &change.from };
            if stops_on.iter().any(holds) || change.to.iter().any(|node| failing.contains(&node)) {
                addresses.entry(&change.resource).or_default().push(vip.id.into());
            }
        }
    }

    let doubts = addresses.into_iter().map(|(service, mut resources)| {
        resources.dedup();
        Doubt { cause: Unknown::TestedService { service: service.into() }, resources }
    });
    doubts.collect()
}

/// Any OCF agent that runs may write an attribute. The former rules count too, because they apply until the last step.
fn of_attributes(states: [(&ClusterState, &Constraints); 2], changes: &[Change]) -> Vec<Doubt> {
    let changed: BTreeSet<&str> = changes.iter().map(|change| change.resource.as_str()).collect();
    let mut known = BTreeSet::new();
    let mut runs_other_agent = false;
    for (state, _) in states {
        let nodes = state.config.section("nodes").into_iter();
        known.extend(nodes.flat_map(nvset::pairs_below).filter_map(NvPair::name).map(str::to_string));

        for (index, resource) in state.config.resources.enumerate().filter(|(_, it)| it.is_primitive()) {
            match Writer::of(state, index, None) {
                Some(writer) => known.extend(writer.attributes().map(str::to_string)),
                None => {
                    let is_ocf = resource.agent().class.as_deref() == Some("ocf");
                    runs_other_agent |= is_ocf && changed.contains(resource.configured_id().as_str());
                }
            }
        }
    }
    if !runs_other_agent {
        return Vec::new();
    }

    let mut readers: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for (state, constraints) in states {
        // The rules of a virtual IP read only what its checks write.
        for location in constraints.locations.iter().filter(|it| !it.id.starts_with(CONSTRAINT_PREFIX)) {
            for name in attributes_of(state, location).filter(|name| !known.contains(*name)) {
                readers.entry(name).or_default().insert(shown_id(state, location.resource));
            }
        }
    }

    let doubts = readers.into_iter().map(|(name, resources)| Doubt {
        cause: Unknown::Attribute { name: name.into() },
        resources: Vec::from_iter(resources),
    });
    doubts.collect()
}

/// An agent writes a score when its instance starts, and may rank the candidates anew when the primary goes.
fn of_promotions(Schedule { state, constraints, .. }: &Schedule, changes: &[Change]) -> Vec<Doubt> {
    let config = &state.config;
    let mut doubts = Vec::new();
    for &top in config.top_level.iter() {
        let parts: Vec<ResourceIdx> =
            config.primitives(top).filter(|part| config.can_be_promoted(*part)).collect();
        let Some(&first) = parts.first() else { continue };
        let id = state.resource(first).configured_id();

        let instances = parts.iter().filter(|part| state.resource(**part).configured_id() == id);
        let has_choice = instances.filter(|part| state.is_running(**part)).count() > 1;
        let is_uncertain = |change: &Change| match change.kind {
            Kind::Start | Kind::Restart | Kind::Move => true,
            Kind::Promote => has_choice,
            _ => false,
        };
        let is_own = |change: &&Change| {
            parts.iter().any(|part| state.resource(*part).configured_id().as_str() == change.resource)
        };
        if !changes.iter().filter(is_own).any(is_uncertain) {
            continue;
        }

        let mut dependents = BTreeSet::new();
        for colocation in constraints.colocations.iter() {
            let has_role = matches!(colocation.primary_role, Some(Role::Promoted | Role::Unpromoted));
            if has_role && config.top(colocation.primary) == top {
                dependents.insert(shown_id(state, colocation.dependent));
            }
        }
        for [(first, task), (then, _)] in constraints.prerequisites() {
            if task == base::Task::Promote && config.top(first) == top {
                dependents.insert(shown_id(state, then));
            }
        }
        add_followers(state, constraints, changes, &mut dependents);
        dependents.remove(id.as_str());
        doubts.push(Doubt {
            cause: Unknown::PromotionScores { resource: id.to_string() },
            resources: [id.to_string()].into_iter().chain(dependents).collect(),
        });
    }
    doubts
}

/// Adds what is ordered after these resources and changes too. It may stay stopped for a transition, and is then placed anew.
fn add_followers(
    state: &ClusterState,
    constraints: &Constraints,
    changes: &[Change],
    ids: &mut BTreeSet<String>,
) {
    let changed: BTreeSet<&str> = changes.iter().map(|it| it.resource.as_str()).collect();
    let is_changed = |index| {
        state.config.primitives(index).any(|it| changed.contains(state.resource(it).configured_id().as_str()))
    };
    let pairs = constraints.prerequisites().filter(|[_, (then, _)]| is_changed(*then));
    let pairs = Vec::from_iter(pairs.map(|pair| pair.map(|(index, _)| shown_id(state, index))));

    while let Some([_, then]) = pairs.iter().find(|[first, then]| ids.contains(first) && !ids.contains(then))
    {
        ids.insert(then.clone());
    }
}
