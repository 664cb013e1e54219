//! Which resources are probed on which nodes (PR1, PR2, PR3.1).

use cib_model::fast_hash::FastMap;

use super::Operation::{Monitor, ReloadAgent, Start, Stop};
use super::declared::declare;
use super::remote::Link;
use super::request::{NOT_RUNNING, RUNNING_PROMOTED, assess};
use super::{Action, ActionIdx, Actions, Cause, Inputs, Kind, Marks, fence_requests};
use crate::config::{Bundle, Details, NodeKind};
use crate::constraints::Discovery;
use crate::observed::FenceReason;
use crate::{NodeIdx, ResourceIdx, Role};

pub(super) fn request_all(inputs: Inputs<'_>, plan: &mut Actions) {
    if !inputs.options().startup_probes {
        return;
    }
    let candidates = Candidates::new(inputs);
    let mut prober =
        Prober { inputs, plan, assigned: FastMap::default(), has_unique_parts: FastMap::default() };
    for &node in inputs.nodes() {
        let condition = prober.plan.goals.nodes[node];
        if !condition.online {
            // A node without a connection cannot be probed, so only fencing can show that nothing runs there (PR1.2).
            if Link::to(inputs, &prober.plan.goals, node) == Some(Link::Lost) {
                fence_requests::request(inputs, prober.plan, node, FenceReason::ConnectionLost);
            }
        } else if !condition.unclean && inputs.state.node_state(node).allows_probes {
            prober.plan.goals.nodes[node].is_probed = true;
            for position in candidates.on(inputs, node) {
                prober.resource(inputs.placement.resource_order()[position], node);
            }
        }
    }
    for primitive in plan.goals.primitives(inputs) {
        if !plan.table.probes(primitive).is_empty() {
            order_probes(inputs, plan, primitive);
        }
    }
}

/// The top-level resources that may need a probe on a node, by their positions in resource order. In a cluster with many
/// remote nodes, most resources are connections, launchers or limited to a few nodes, and need not be considered on each.
#[derive(Default)]
struct Candidates {
    on_cluster_nodes: Vec<usize>,
    on_remote_nodes: Vec<usize>,
    on_guest_nodes: Vec<usize>,
    exclusive: FastMap<NodeIdx, Vec<usize>>,
}

impl Candidates {
    fn new(inputs: Inputs<'_>) -> Candidates {
        let mut candidates = Candidates::default();
        for (position, &top) in inputs.placement.resource_order().iter().enumerate() {
            if !inputs.has_instances(top) && inputs.placement.has_exclusive_discovery(top) {
                for &member in inputs.members_or_self(&top) {
                    for node in inputs.placement.exclusive_nodes(member) {
                        candidates.exclusive.entry(node).or_default().push(position);
                    }
                }
                continue;
            }
            for (kind, list) in [
                (NodeKind::Cluster, &mut candidates.on_cluster_nodes),
                (NodeKind::Remote, &mut candidates.on_remote_nodes),
                (NodeKind::Guest, &mut candidates.on_guest_nodes),
            ] {
                if !inputs.is_primitive(top) || can_be_probed_on(inputs, top, kind) {
                    list.push(position);
                }
            }
        }
        candidates
    }

    fn on(&self, inputs: Inputs<'_>, node: NodeIdx) -> Vec<usize> {
        let mut positions = match inputs.state.node(node).kind {
            NodeKind::Cluster => self.on_cluster_nodes.clone(),
            NodeKind::Remote => self.on_remote_nodes.clone(),
            NodeKind::Guest => self.on_guest_nodes.clone(),
        };
        if let Some(exclusive) = self.exclusive.get(&node) {
            positions.extend(exclusive);
            positions.sort();
            positions.dedup();
        }
        positions
    }
}

/// The conditions of PR1.3 that are the same for all nodes of a kind.
fn can_be_probed_on(inputs: Inputs<'_>, primitive: ResourceIdx, kind: NodeKind) -> bool {
    let resource = inputs.resource(primitive);
    let is_excluded = resource.is_orphan
        || (resource.launcher.is_some() && !resource.is_connection)
        || (kind != NodeKind::Cluster && (resource.is_fence_device || resource.is_connection))
        || (kind == NodeKind::Guest && inputs.launches_guest(primitive));
    !is_excluded
}

/// Whether exclusive discovery keeps a clone away from a node (PR2.3).
pub(super) fn skips_clone(inputs: Inputs<'_>, clone: ResourceIdx, node: NodeIdx) -> bool {
    inputs.placement.has_exclusive_discovery(clone)
        && inputs.placement.scores(clone).discovery(node) != Discovery::Exclusive
}

struct Prober<'a> {
    inputs: Inputs<'a>,
    plan: &'a mut Actions,
    /// For each anonymous clone that needs probes, the first instance that is assigned to each node.
    assigned: FastMap<ResourceIdx, FastMap<NodeIdx, ResourceIdx>>,
    has_unique_parts: FastMap<ResourceIdx, bool>,
}

impl Prober<'_> {
    fn resource(&mut self, resource: ResourceIdx, node: NodeIdx) {
        let inputs = self.inputs;
        match &inputs.resource(resource).details {
            Details::Primitive | Details::Group(_) => {
                for &primitive in inputs.members_or_self(&resource) {
                    self.primitive(primitive, node);
                }
            }
            Details::Clone(_) if skips_clone(inputs, resource, node) => {}
            Details::Clone(_) => {
                // From here on the instances are taken by number, which decides the instance that probes a node (PR2.4).
                self.plan.goals[resource].has_placed_order = false;
                if inputs.resource(resource).is_unique {
                    for &instance in inputs.children(resource) {
                        self.resource(instance, node);
                    }
                } else if let Some(instance) = self.anonymous_instance(resource, node) {
                    self.resource(instance, node);
                }
            }
            Details::Bundle(bundle) => self.bundle(bundle, node),
        }
    }

    /// PR2.2. There is none if the state of a cloned primitive is known.
    fn anonymous_instance(&mut self, clone: ResourceIdx, node: NodeIdx) -> Option<ResourceIdx> {
        let inputs = self.inputs;
        let instances = inputs.children(clone);
        let first = *instances.first()?;
        // The clone knows what its anonymous parts know (H6.6), but C4.3 can leave unique ones in it.
        let has_unique = *self.has_unique_parts.entry(clone).or_insert_with(|| {
            inputs.state.config.subtree(clone).any(|part| inputs.resource(part).is_unique)
        });
        if has_unique || inputs.is_known(clone, node) {
            if !has_unique && inputs.is_primitive(first) {
                return None;
            }
            let is_known = |instance: &&ResourceIdx| {
                inputs.members_or_self(instance).iter().any(|member| inputs.is_known(*member, node))
            };
            if let Some(instance) = instances.iter().find(is_known) {
                return Some(*instance);
            }
        }
        let assigned = self.assigned.entry(clone).or_insert_with(|| {
            let with_node =
                |instance: &ResourceIdx| Some((self.plan.goals.only_node(inputs, *instance)?, *instance));
            instances.iter().rev().filter_map(with_node).collect()
        });
        Some(assigned.get(&node).copied().unwrap_or(first))
    }

    /// Probes the parts of each replica. The bundled primitive can only be on the replica's own node (PR2.5).
    fn bundle(&mut self, bundle: &Bundle, node: NodeIdx) {
        for replica in &bundle.replicas {
            let instance = replica.instance.filter(|_| replica.node == Some(node));
            for part in [replica.ip, instance, Some(replica.container)].into_iter().flatten() {
                self.primitive(part, node);
            }
            if let Some(probe) = replica.connection.and_then(|connection| self.primitive(connection, node)) {
                // A connection can be probed only in a running container.
                let marks = if self.inputs.is_active(replica.container) { Marks::PLAIN } else { Marks::GATE };
                declare(self.inputs, self.plan, (replica.container, Start), probe, marks);
            }
        }
    }

    fn primitive(&mut self, primitive: ResourceIdx, node: NodeIdx) -> Option<ActionIdx> {
        let (inputs, plan) = (self.inputs, &mut *self.plan);
        if inputs.is_known(primitive, node)
            || !can_be_probed_on(inputs, primitive, inputs.state.node(node).kind)
        {
            return None;
        }
        let outermost = inputs.outermost(primitive);
        let is_discovered = match inputs.placement.scores(primitive).discovery(node) {
            Discovery::Always => {
                ![primitive, outermost].into_iter().any(|r| inputs.placement.has_exclusive_discovery(r))
            }
            Discovery::Never => false,
            Discovery::Exclusive => true,
        };
        if !is_discovered || waits_for_launcher(inputs, plan, outermost, node) {
            return None;
        }
        // A probe expects the state that the plan assumes, so that any other result aborts the transition (PR1.5).
        let mut action = Action::new(Some(primitive), Monitor, Some(node));
        action.cause = Some(Cause::UnknownState);
        if !inputs.active_nodes(primitive).contains(&node) {
            action.expected = NOT_RUNNING;
        } else if plan.goals[primitive].role == Role::Promoted {
            action.expected = RUNNING_PROMOTED;
        }
        let probe = plan.table.add(action);
        assess(inputs, plan, probe);
        fence_requests::unfence_before(inputs, plan, probe, Marks::PLAIN);
        if !plan.table[probe].is_runnable() {
            let starter = starter(inputs, primitive);
            declare(
                inputs,
                plan,
                probe,
                (starter, Start),
                Marks::PLAIN | Marks::GATE.when(!inputs.is_active(starter)),
            );
        }
        Some(probe)
    }
}

/// If the node is a guest that is not going to stay up, orders the start of `resource` after its launcher (PR1.4).
fn waits_for_launcher(inputs: Inputs<'_>, plan: &mut Actions, resource: ResourceIdx, node: NodeIdx) -> bool {
    let Some(launcher) = inputs.state.config.node_launcher(node) else { return false };
    let (goal, guest) = (plan.goals[launcher], plan.goals.nodes[node]);
    if goal.role == Role::Stopped {
        if goal.node.is_some_and(|host| !inputs.is_known(launcher, host)) {
            declare(inputs, plan, (launcher, Monitor), (resource, Start), Marks::PLAIN);
        }
        return true;
    }
    let moves = goal.node.is_some_and(|host| !inputs.active_nodes(launcher).contains(&host));
    let stops = goal.failed || goal.next_role == Role::Stopped || moves || guest.unclean || guest.needs_reset;
    if stops {
        declare(inputs, plan, (launcher, Stop), (resource, Start), Marks::PLAIN);
    }
    stops
}

/// The resource whose start waits for a primitive's probes.
fn starter(inputs: Inputs<'_>, primitive: ResourceIdx) -> ResourceIdx {
    let outermost = inputs.outermost(primitive);
    if inputs.kind(outermost) == Kind::Clone { outermost } else { primitive }
}

/// The orderings that all probes of a primitive share (PR3.1, PR2.5).
fn order_probes(inputs: Inputs<'_>, plan: &mut Actions, primitive: ResourceIdx) {
    let probes = (primitive, Monitor);
    declare(inputs, plan, probes, (starter(inputs, primitive), Start), Marks::PLAIN);
    if plan.goals[primitive].reloads {
        declare(inputs, plan, probes, (primitive, ReloadAgent), Marks::PLAIN);
    }
    if let Some(bundle) = inputs.parent(primitive).and_then(|parent| inputs.resource(parent).as_bundle())
        && bundle.replicas_per_host == 1
        && bundle.containers.contains(&primitive)
    {
        for &other in bundle.containers.iter().filter(|other| **other != primitive) {
            declare(inputs, plan, probes, (other, Start), Marks::PLAIN | Marks::SAME_NODE);
        }
    }
}
