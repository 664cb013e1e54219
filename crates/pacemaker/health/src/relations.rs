//! How the recovery of one resource can interrupt others.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;
use cib_model::vip;
use event_log::history::primitive_id;
use scheduler::Schedule;

use crate::Primitive;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Relations {
    /// Resources that are connected, directly or not, have the same number.
    families: BTreeMap<String, usize>,
    /// The guest node that each virtual machine provides.
    guests: BTreeMap<String, String>,
    /// The bundle of each container.
    bundles: BTreeMap<String, String>,
    /// For each cloned service, the addresses that need its instance on their own node.
    addresses: BTreeMap<String, BTreeSet<String>>,
    /// For each primitive, those that it directly needs on its own node.
    primaries: BTreeMap<String, BTreeSet<String>>,
}

impl Relations {
    pub(crate) fn of(schedule: &Schedule, primitives: &BTreeMap<String, Primitive>) -> Relations {
        let state = &schedule.state;
        let id = |index| state.resource(index).configured_id().as_str();
        let top = |index| id(state.config.top(index));

        let mut links: Vec<[&str; 2]> = Vec::new();
        links.extend(primitives.iter().map(|(id, it)| [id.as_str(), it.owner.as_str()]));
        links.extend(schedule.constraints.colocations.iter().map(|it| [it.primary, it.dependent].map(top)));
        links.extend(schedule.constraints.prerequisites().map(|pair| pair.map(|(index, _)| top(index))));

        let mut relations = Relations::default();
        for (index, resource) in state.config.resources.enumerate() {
            links.push([id(index), top(index)]);
            if let Some(launcher) = resource.launcher {
                relations.guests.insert(id(launcher).into(), id(index).into());
            }
            for container in resource.as_bundle().iter().flat_map(|it| &it.containers) {
                relations.bundles.insert(id(*container).into(), id(index).into());
            }
        }

        let addresses = addresses_of_clones(schedule, primitives);
        for (clone, own) in &addresses {
            links.extend(own.iter().map(|address| [clone.as_str(), address.as_str()]));
        }
        relations.families = connected_components(&links);
        relations.addresses = addresses;
        relations.primaries = primaries(schedule);
        relations
    }

    /// Whether groups, virtual IPs, colocations or mandatory orderings connect two resources.
    pub(crate) fn connects(&self, first: &str, second: &str) -> bool {
        self.families.get(first).is_some_and(|family| self.families.get(second) == Some(family))
    }

    /// A number that the connected resources share.
    #[must_use]
    pub fn family(&self, id: &str) -> Option<usize> {
        self.families.get(id).copied()
    }

    /// The primitives that must run on the node of this one, directly or through others.
    #[must_use]
    pub fn primaries_of(&self, id: &str) -> BTreeSet<&str> {
        let mut found = BTreeSet::new();
        let mut waiting = Vec::from_iter(self.primaries.get(id));
        while let Some(next) = waiting.pop() {
            for primary in next {
                if found.insert(primary.as_str()) {
                    waiting.extend(self.primaries.get(primary));
                }
            }
        }
        found
    }

    pub(crate) fn addresses_of(&self, clone: &str) -> impl Iterator<Item = &String> {
        self.addresses.get(clone).into_iter().flatten()
    }

    pub(crate) fn guest_node_of(&self, service: &str) -> Option<&str> {
        self.guests.get(service).map(String::as_str)
    }

    /// The service to which the resource of an operation belongs.
    pub(crate) fn service_of<'a>(&'a self, resource: &'a str) -> &'a str {
        self.bundles.get(resource).map_or(primitive_id(resource), String::as_str)
    }
}

/// A member of a group needs its predecessor, and the dependent of a mandatory colocation needs its primary.
fn primaries(schedule: &Schedule) -> BTreeMap<String, BTreeSet<String>> {
    let state = &schedule.state;
    let mandatory = schedule.constraints.colocations.iter().filter(|it| it.score == Score::INFINITY);
    let mut pairs: Vec<_> = mandatory.map(|it| [it.primary, it.dependent]).collect();
    for group in state.config.resources.iter().filter(|it| it.as_group().is_some_and(|it| it.colocated)) {
        pairs.extend(group.children.windows(2).map(|pair| [pair[0], pair[1]]));
    }

    let ids = |index| -> BTreeSet<String> {
        state.config.primitives(index).map(|it| state.resource(it).configured_id().to_string()).collect()
    };
    let mut all: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for [primary, dependent] in pairs {
        let needed = ids(primary);
        for id in ids(dependent) {
            all.entry(id).or_default().extend(needed.iter().cloned());
        }
    }
    all
}

/// An address needs the clone with which it must be colocated, and that of the unit which it checks.
fn addresses_of_clones(
    schedule: &Schedule,
    primitives: &BTreeMap<String, Primitive>,
) -> BTreeMap<String, BTreeSet<String>> {
    let state = &schedule.state;
    let top = |index| state.resource(state.config.top(index));

    // Pairs of a top-level resource and the owner of the addresses that need it.
    let mut needs = Vec::new();
    for colocation in schedule.constraints.colocations.iter().filter(|it| it.score == Score::INFINITY) {
        needs.push((top(colocation.primary), top(colocation.dependent).configured_id().as_str()));
    }
    for vip in vip::all(&state.config.cib) {
        let Some(unit) = vip.unit().map(|it| it.trim_end_matches(".service")) else { continue };
        let found = state.config.resources.enumerate().find(|(_, it)| {
            it.is_primitive()
                && it.agent().kind.as_deref().is_some_and(|kind| kind.trim_end_matches(".service") == unit)
        });
        needs.extend(found.map(|(index, _)| (top(index), vip.leader.id())));
    }

    let mut members: BTreeMap<&str, Vec<(&String, &Primitive)>> = BTreeMap::new();
    for (id, primitive) in primitives.iter().filter(|(_, it)| it.is_service) {
        members.entry(&primitive.owner).or_default().push((id, primitive));
    }

    let mut all: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (clone, owner) in needs.into_iter().filter(|(it, _)| it.as_clone().is_some() && !it.is_promotable) {
        for (service, _) in members.get(clone.configured_id().as_str()).into_iter().flatten() {
            let addresses =
                members.get(owner).into_iter().flatten().filter(|(_, it)| it.place.address.is_some());
            all.entry((*service).clone()).or_default().extend(addresses.map(|(id, _)| (*id).clone()));
        }
    }
    all
}

fn connected_components(links: &[[&str; 2]]) -> BTreeMap<String, usize> {
    let mut neighbours: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for [first, second] in links {
        neighbours.entry(first).or_default().insert(second);
        neighbours.entry(second).or_default().insert(first);
    }

    let mut components = BTreeMap::new();
    for (number, [start, _]) in links.iter().enumerate() {
        let mut waiting = vec![*start];
        while let Some(id) = waiting.pop() {
            if let Some(next) = neighbours.remove(id) {
                components.insert(id.to_string(), number);
                waiting.extend(next);
            }
        }
    }
    components
}
