//! Applies the requirements to each primitive on its target node.

use std::collections::BTreeSet;

use cib_model::fast_hash::FastMap;

use super::{IndirectOrdering, OrderingIdx, Phase, Step, indirect};
use crate::constraints::Colocation;
use crate::placement::Placement;
use crate::requirements::{Bond, Reach, Requirement, performer};
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// A step of a primitive is possible only after a step of other resources.
pub(super) struct Need<'a> {
    pub dependent: Step,
    pub prerequisite: Step,
    pub scope: Scope<'a>,
    pub bond: Bond,
    /// The part of the prerequisite whose step the dependent has to repeat, because it would keep a stale connection or mount.
    pub trigger: Option<ResourceIdx>,
    /// The dependent has taken the need over from an unmanaged prerequisite.
    pub is_indirect: bool,
}

/// Which part of the prerequisite satisfies a need.
#[derive(Clone, Copy)]
pub(super) enum Scope<'a> {
    /// A primitive, a whole group, or any instance of a clone or bundle.
    Any,
    /// The instance on the dependent's node, if there is one.
    SameNode(Option<ResourceIdx>),
    AtLeast(usize, &'a [ResourceIdx], OrderingIdx),
}

impl Need<'_> {
    /// The steps that can satisfy the need, and how many of them must fail for it to be unmet.
    pub fn alternatives(&self) -> (Vec<Step>, usize) {
        let phase = self.prerequisite.phase;
        match self.scope {
            Scope::Any => (vec![self.prerequisite], 1),
            Scope::SameNode(Some(instance)) => (vec![phase.of(instance)], 1),
            Scope::SameNode(None) => (Vec::new(), 0),
            Scope::AtLeast(count, all, _) => {
                (all.iter().map(|one| phase.of(*one)).collect(), (all.len() + 1).saturating_sub(count))
            }
        }
    }
}

struct Collector<'a> {
    state: &'a ClusterState,
    placement: &'a Placement,
    /// The instance that each clone or bundle is going to have on a node, or else has now.
    locals: FastMap<(ResourceIdx, NodeIdx), ResourceIdx>,
    needs: Vec<Need<'a>>,
}

/// Also returns the orderings that lead through unmanaged resources.
pub(super) fn collect<'a>(
    state: &'a ClusterState,
    placement: &'a Placement,
) -> (Vec<Need<'a>>, BTreeSet<IndirectOrdering>) {
    let mut collector = Collector { state, placement, locals: FastMap::default(), needs: Vec::new() };
    for collective in state.config.resources.indices() {
        for &instance in state.config.instances(collective) {
            if let Some(site) = placement.site(state, instance) {
                collector.locals.insert((collective, site), instance);
            } else if let Some(node) = state.current_node(instance) {
                collector.locals.entry((collective, node)).or_insert(instance);
            }
        }
    }

    for &requirement in &placement.requirements {
        match requirement.bond {
            Bond::Colocation(index) => collector.add_colocation(requirement, placement.colocation(index)),
            Bond::Initial | Bond::Lasting => collector.add_ordering(requirement),
        }
    }

    let inherited = indirect::inherit(state, placement, &collector.needs);
    collector.needs.extend(inherited.needs);

    for &primitive in placement.decision_order() {
        collector.add_remote_node(primitive);
    }
    (collector.needs, inherited.orderings)
}

/// Whether the administrator has taken over the connection to a remote node or a running guest. Its failure then says nothing
/// about the resources there, and must not stop their dependents.
pub(super) fn has_unmanaged_connection(state: &ClusterState, node: NodeIdx) -> bool {
    let Some(connection) = state.node(node).connection else { return false };
    let is_held = |resource| {
        let hosts = &state.resource_state(resource).active_on;
        hosts.iter().any(|host| state.node_state(*host).is_online_and_clean())
    };

    // A container keeps its service running even if a probe has found the connection closed.
    let is_open = is_held(connection) || state.node(node).replica.is_some();
    let own = state.resource_state(connection);
    !own.managed && own.blocked.is_none() && is_open && state.config.node_launcher(node).is_none_or(is_held)
}

/// Whether a primary has a member that is blocked after a failure. Of a cloned group, only the instance of the provider counts.
fn has_blocked_member(state: &ClusterState, primary: ResourceIdx, provider: ResourceIdx) -> bool {
    let instance = state.resource(provider).parent.filter(|_| state.resource(primary).as_clone().is_some());
    let group = instance.unwrap_or(primary);
    state.config.members(&group).iter().any(|member| state.resource_state(*member).is_abandoned())
}

/// The primitives that perform a step.
fn primitives(state: &ClusterState, step: Step) -> Vec<ResourceIdx> {
    let Some(performer) = performer(state, step) else { return Vec::new() };
    match state.resource(performer).as_bundle() {
        Some(bundle) => bundle.containers.clone(),
        None => state.config.primitives(performer).collect(),
    }
}

impl Collector<'_> {
    fn add_ordering(&mut self, Requirement { dependent, prerequisite, reach, bond }: Requirement) {
        let Collector { state, placement, .. } = *self;
        let config = &state.config;
        let first = prerequisite.resource;
        let performer = performer(state, prerequisite).unwrap_or(first);
        let uses_local = config.are_interleaved(first, dependent.resource)
            || (!config.instances(first).is_empty() && config.instances(dependent.resource).is_empty());

        for primitive in primitives(state, dependent) {
            let site = placement.site(state, primitive).or_else(|| state.current_node(primitive));
            let instance_of = |collective| self.locals.get(&(collective, site?)).copied();
            let local = instance_of(performer);
            let is_placed = local.is_some_and(|local| placement.site(state, local).is_some());
            let scope = match reach {
                Reach::Anywhere => Scope::Any,
                Reach::AtLeast(count, index) => {
                    Scope::AtLeast(count, &placement.orderings[index.0].first, index)
                }
                Reach::SameNodeIfPlaced if !is_placed => continue,
                _ => Scope::SameNode(local),
            };

            let is_address = config.is_in_bundle(first)
                && state.resource(primitive).launcher.is_none()
                && state.resource(first).parent == state.resource(primitive).parent;
            let restarts = bond == Bond::Lasting && !is_address && !matches!(reach, Reach::AtLeast(..));
            let trigger = if uses_local { local } else { Some(performer) }.filter(|_| restarts);
            let dependent = dependent.phase.of(primitive);
            let need = Need { dependent, prerequisite, scope, bond, trigger, is_indirect: false };

            // A container is of no use to its partner without the service in it.
            if config.service(first) != performer && matches!(scope, Scope::SameNode(Some(_))) {
                let inner = instance_of(config.service(first));
                let trigger = inner.filter(|_| restarts);
                self.needs.push(Need { scope: Scope::SameNode(inner), trigger, ..need });
            }
            self.needs.push(need);
        }
    }

    /// Placement has satisfied the colocation, unless it is part of a loop. Its primary can still turn out not to start.
    fn add_colocation(&mut self, requirement: Requirement, colocation: &Colocation) {
        let state = self.state;
        let Requirement { dependent, prerequisite, reach, bond } = requirement;
        let is_positive = reach != Reach::Apart;
        let providers =
            self.placement.providers(state, colocation.primary, colocation.primary_role, is_positive);
        let providers: FastMap<_, _> =
            providers.into_iter().map(|(provider, site)| (site, provider)).collect();
        let members = state.config.members(&colocation.primary);
        let before_blocked = match *members {
            [.., previous, last] if state.resource_state(last).is_abandoned() => Some(previous),
            _ => None,
        };

        for primitive in primitives(state, dependent) {
            let Some(site) = self.placement.site(state, primitive) else { continue };
            let scope = match (is_positive, providers.get(&site)) {
                // A blocked primitive still occupies its node, which is all that a colocation asks for.
                (true, Some(_)) if state.resource_state(colocation.primary).blocked.is_some() => continue,
                // A group with a blocked member stays too, so a dependent that runs beside it is not interrupted.
                (true, Some(provider))
                    if has_blocked_member(state, colocation.primary, *provider)
                        && state.role(primitive) == self.placement.role(primitive)
                        && state.resource_state(primitive).active_on.contains(&site) =>
                {
                    continue;
                }
                // A blocked last member occupies the node too, so a stopped dependent needs only the members before it.
                (true, Some(_)) if before_blocked.is_some() => Scope::SameNode(before_blocked),
                (true, _) if reach == Reach::Anywhere => Scope::Any,
                (true, provider) => Scope::SameNode(provider.copied()),
                (false, Some(_)) => Scope::SameNode(None),
                (false, None) => continue,
            };
            let dependent = dependent.phase.of(primitive);
            self.needs.push(Need { dependent, prerequisite, scope, bond, trigger: None, is_indirect: false });
        }
    }

    /// A resource survives a new connection to its node, but not a restart of the guest that it runs in.
    fn add_remote_node(&mut self, primitive: ResourceIdx) {
        let state = self.state;
        let Some(node) = self.placement.node(primitive) else { return };
        let Some(connection) = state.node(node).connection else { return };
        if !state.is_controlled(primitive) && has_unmanaged_connection(state, node) {
            return;
        }

        let launcher = state.config.node_launcher(node);
        for first in launcher.into_iter().chain([connection]) {
            let trigger = launcher.filter(|launcher| *launcher == first);
            self.needs.push(Need {
                dependent: Phase::Start.of(primitive),
                prerequisite: Phase::Start.of(first),
                scope: Scope::Any,
                bond: Bond::Lasting,
                trigger,
                is_indirect: false,
            });
        }
    }
}
