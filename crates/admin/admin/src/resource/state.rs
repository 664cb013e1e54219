//! The current state of resources, as the scheduler unpacks it from the CIB and `pcs status` shows it.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use base::Task;
use cib_model::text::Str;
use scheduler::config::Kind;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role};
use xml::Document;

use crate::report::quoted_list;
use crate::reports;
use crate::verify::scheduler_options;

/// Whether an action changes where, or in which role, a resource runs.
pub(super) fn changes_state(task: &Task) -> bool {
    matches!(
        task,
        Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::MigrateFrom | Task::MigrateTo
    )
}

reports! {
    pub enum StateReport {
        NotRunning { resource_id: String } = ResourceDoesNotRun("resource '{resource_id}' is not running on any node"),
        Running { resource_id: String, roles_with_nodes: Roles } =
            ResourceRunningOnNodes("resource '{resource_id}' is {}", roles_with_nodes.text()),
    }
}

#[derive(Debug)]
pub struct State {
    cluster: ClusterState,
    /// The scheduler's resources by their configured id. A cloned resource has one for each instance.
    by_id: HashMap<Str, Vec<ResourceIdx>>,
}

/// The nodes on which a resource runs, by role.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Roles {
    pub promoted: BTreeSet<String>,
    /// For a resource that is not promotable.
    pub started: BTreeSet<String>,
    pub unpromoted: BTreeSet<String>,
}

impl Roles {
    pub fn nodes(&self) -> BTreeSet<&str> {
        self.serving().into_iter().chain(self.unpromoted.iter().map(String::as_str)).collect()
    }

    /// The nodes on which the resource provides its service. A promotable resource does so only where it is promoted.
    pub fn serving(&self) -> BTreeSet<&str> {
        self.promoted.iter().chain(&self.started).map(String::as_str).collect()
    }

    pub fn is_empty(&self) -> bool {
        *self == Roles::default()
    }

    pub fn report(&self, resource: &str) -> StateReport {
        let resource_id = resource.to_string();
        if self.is_empty() {
            return StateReport::NotRunning { resource_id };
        }
        StateReport::Running { resource_id, roles_with_nodes: self.clone() }
    }

    /// For example `promoted on node 'n1'; unpromoted on node 'n2'`.
    fn text(&self) -> String {
        let part = |(what, nodes): (&str, &BTreeSet<String>)| {
            let noun = if nodes.len() == 1 { "node" } else { "nodes" };
            (!nodes.is_empty()).then(|| format!("{what} on {noun} {}", quoted_list(nodes)))
        };
        let all =
            [("promoted", &self.promoted), ("running", &self.started), ("unpromoted", &self.unpromoted)];
        all.into_iter().filter_map(part).collect::<Vec<_>>().join("; ")
    }
}

/// A primitive, or an instance of one, that is active on a node.
#[derive(PartialEq, Eq)]
pub(super) struct Instance<'a> {
    pub id: &'a str,
    pub node: &'a str,
    pub is_managed: bool,
}

impl State {
    pub fn of(doc: &Document) -> State {
        let cluster = ClusterState::read(doc.clone(), &scheduler_options());
        // Only ticket constraints affect the state: the loss of a ticket may freeze a resource.
        let cluster = scheduler::placement::state_with_tickets(&cluster).unwrap_or(cluster);
        let mut by_id: HashMap<Str, Vec<ResourceIdx>> = HashMap::new();
        for rsc in cluster.config.resources.indices() {
            by_id.entry(cluster.resource(rsc).configured_id().clone()).or_default().push(rsc);
        }
        State { cluster, by_id }
    }

    /// The configured spelling of a node's name. Includes remote, guest and bundle nodes.
    pub fn node_name(&self, name: &str) -> Option<&str> {
        self.cluster.config.node_named(name).map(|node| self.cluster.node_name(node))
    }

    /// For the name of a clone instance, such as `A:1`: the id of the cloned resource, and the nodes where it is active.
    pub(super) fn clone_instance(&self, name: &str) -> Option<(&str, Vec<&str>)> {
        let instance = self.cluster.find(name)?;
        Some((
            self.cluster.resource(instance).configured_id(),
            self.cluster
                .resource_state(instance)
                .active_on
                .iter()
                .map(|node| self.cluster.node_name(*node))
                .collect(),
        ))
    }

    fn named(&self, id: &str) -> &[ResourceIdx] {
        self.by_id.get(id).map_or(&[], Vec::as_slice)
    }

    /// The clone or bundle that contains the scheduler's resource of this name, such as `A:1` or `B-podman-0`.
    pub(super) fn outermost(&self, name: &str) -> Option<&str> {
        let known = self.cluster.find(name)?;
        let top = self.cluster.resource(self.cluster.config.top(known));
        matches!(top.kind(), Kind::Clone | Kind::Bundle).then_some(&*top.id)
    }

    /// The primitives in these resources. With `last_only`, a group contributes only its last member.
    fn primitives(&self, resources: &[ResourceIdx], last_only: bool) -> Vec<ResourceIdx> {
        let inside = |rsc: &ResourceIdx| {
            let resource = self.cluster.resource(*rsc);
            match (resource.kind(), resource.children.last()) {
                (Kind::Primitive, _) => vec![*rsc],
                (Kind::Group, Some(last)) if last_only => vec![*last],
                _ => self.primitives(&resource.children, last_only),
            }
        };
        resources.iter().flat_map(inside).collect()
    }

    fn places(&self, primitives: Vec<ResourceIdx>) -> impl Iterator<Item = (ResourceIdx, NodeIdx)> {
        primitives
            .into_iter()
            .flat_map(|rsc| self.cluster.resource_state(rsc).active_on.iter().map(move |node| (rsc, *node)))
    }

    fn roles(&self, places: impl Iterator<Item = (ResourceIdx, NodeIdx)>) -> Roles {
        let mut roles = Roles::default();
        for (rsc, node) in places {
            let nodes = match self.cluster.resource_state(rsc).role {
                Role::Promoted => &mut roles.promoted,
                _ if self.cluster.config.can_be_promoted(rsc) => &mut roles.unpromoted,
                _ => &mut roles.started,
            };
            nodes.insert(self.cluster.node_name(node).to_string());
        }
        roles
    }

    /// Where any part of a resource is active. That includes parts that have failed, are starting, or are on an unclean
    /// node. A bundle is active where its containers are.
    pub fn active(&self, id: &str) -> Roles {
        let named = self.named(id);
        let is_bundle = named.iter().any(|rsc| self.cluster.resource(*rsc).kind() == Kind::Bundle);
        let places = self.places(self.primitives(named, false));
        self.roles(places.filter(|(_, node)| !(is_bundle && self.cluster.node(*node).replica.is_some())))
    }

    /// Whether a part of a resource has an unfinished stop. Its record replaces that of the start, so the resource may not count
    /// as [`active`](Self::active) any more.
    pub fn is_stopping(&self, id: &str) -> bool {
        let primitives = self.primitives(self.named(id), false);
        let mut pending =
            primitives.iter().filter_map(|rsc| self.cluster.resource_state(*rsc).pending.as_ref());
        pending.any(|pending| pending.task == Task::Stop)
    }

    /// Where a resource runs and has neither failed nor is changing its role. A group runs where its last member does.
    pub fn working(&self, id: &str) -> Roles {
        let is_sound = |(rsc, _): &(ResourceIdx, NodeIdx)| {
            let resource = self.cluster.resource_state(*rsc);
            let is_changing = resource.pending.as_ref().is_some_and(|pending| changes_state(&pending.task));
            !resource.failed && !is_changing
        };
        self.roles(self.places(self.primitives(self.named(id), true)).filter(is_sound))
    }

    /// Whether the cluster manages all parts of a resource. Meta attributes, maintenance mode of the cluster or a node, and
    /// a blocking failure all make a resource unmanaged.
    pub fn is_managed(&self, id: &str) -> bool {
        let is_around = |rsc: &ResourceIdx| {
            let top = self.cluster.config.top(*rsc);
            !matches!(self.cluster.resource(top).kind(), Kind::Clone | Kind::Bundle)
                || self.cluster.resource_state(top).managed
        };
        // Orphaned clone instances count only while they are active.
        let counts = |rsc: &ResourceIdx| {
            !self.cluster.resource(*rsc).is_orphan || !self.cluster.resource_state(*rsc).active_on.is_empty()
        };
        let parts = self.primitives(self.named(id), false);
        parts
            .into_iter()
            .filter(counts)
            .all(|rsc| self.cluster.resource_state(rsc).managed && is_around(&rsc))
    }

    fn instances_in(&self, resources: &[ResourceIdx]) -> Vec<Instance<'_>> {
        let instance = |(rsc, node): (ResourceIdx, NodeIdx)| {
            let resource = self.cluster.resource(rsc);
            Instance {
                id: resource.configured_id(),
                node: self.cluster.node_name(node),
                is_managed: self.cluster.resource_state(rsc).managed,
            }
        };
        self.places(self.primitives(resources, false)).map(instance).collect()
    }

    /// The active instances of a resource, on one node or on all.
    pub(super) fn instances(&self, id: &str, node: Option<&str>) -> impl Iterator<Item = Instance<'_>> {
        self.instances_in(self.named(id))
            .into_iter()
            .filter(move |one| node.is_none_or(|node| node == one.node))
    }

    /// The number of active instances of each configured primitive.
    pub(super) fn instance_counts(&self) -> BTreeMap<String, usize> {
        let configured: Vec<ResourceIdx> = self
            .cluster
            .config
            .top_level
            .iter()
            .copied()
            .filter(|rsc| !self.cluster.resource(*rsc).is_orphan)
            .collect();
        let mut counts = BTreeMap::new();
        for instance in self.instances_in(&configured) {
            *counts.entry(instance.id.to_string()).or_default() += 1;
        }
        counts
    }

    /// The number of operations needed to probe each instance of each resource on each node.
    pub(super) fn probes(&self) -> usize {
        status::sections::counts(&self.cluster).0 * self.cluster.config.nodes.len()
    }
}
