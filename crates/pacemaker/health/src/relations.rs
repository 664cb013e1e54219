//! How the recovery of one resource can interrupt others.

use std::collections::{BTreeMap, BTreeSet};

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

        relations.families = connected_components(&links);
        relations
    }

    /// Whether groups, virtual IPs, colocations or mandatory orderings connect two resources.
    pub(crate) fn connects(&self, first: &str, second: &str) -> bool {
        self.families.get(first).is_some_and(|family| self.families.get(second) == Some(family))
    }

    pub(crate) fn guest_node_of(&self, service: &str) -> Option<&str> {
        self.guests.get(service).map(String::as_str)
    }

    /// The service to which the resource of an operation belongs.
    pub(crate) fn service_of<'a>(&'a self, resource: &'a str) -> &'a str {
        self.bundles.get(resource).map_or(primitive_id(resource), String::as_str)
    }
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
