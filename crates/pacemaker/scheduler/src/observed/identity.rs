//! Finds the primitive to which a history belongs.
//!
//! An instance of an anonymous clone is identified by its node. It gets the next free number, which matters only for output.

use cib_model::fast_hash::FastMap;
use cib_model::status::ResourceHistory;
use cib_model::text::{Str, clone_strip};

use super::resources;

use crate::{ClusterState, NodeIdx, ResourceIdx, config};

#[derive(Default)]
pub(super) struct Identities {
    /// For the configured ID of a primitive in an anonymous clone: the clone, and the primitive's position in an instance.
    anonymous: FastMap<Str, (ResourceIdx, usize)>,
    /// The instance that a clone has on a node.
    residents: FastMap<(ResourceIdx, NodeIdx), ResourceIdx>,
    /// The latest further instance on the same node.
    doubles: FastMap<(ResourceIdx, NodeIdx), ResourceIdx>,
    /// How many instances of a clone have a node.
    taken: FastMap<ResourceIdx, usize>,
    /// An orphan can have the name of a collective that has replaced it.
    orphans: FastMap<Str, ResourceIdx>,
    /// Orphans with the names of their launchers, which may be orphans that are found later.
    unlinked: Vec<(ResourceIdx, Str)>,
}

impl Identities {
    pub fn new(state: &ClusterState) -> Identities {
        let mut identities = Identities::default();
        for (clone, resource) in state.config.resources.enumerate() {
            if resource.as_clone().is_some() && !state.config.has_unique_parts(clone) {
                for (position, member) in state.config.primitives(resource.children[0]).enumerate() {
                    identities
                        .anonymous
                        .insert(state.resource(member).configured_id().clone(), (clone, position));
                }
            }
            if let Some(bundle) = resource.as_bundle()
                && let Some(inner) = bundle.inner_clone
            {
                identities.residents.extend(
                    bundle
                        .replicas
                        .iter()
                        .filter_map(|replica| Some(((inner, replica.node?), replica.instance?))),
                );
                identities.taken.insert(inner, bundle.replicas.len());
            }
        }
        identities
    }

    /// Sorts the histories that old versions kept under the numbers of anonymous instances. Of two active ones, the first stays.
    pub fn sort_numbered(&self, histories: &mut [ResourceHistory<'_>]) {
        let is_numbered = |history: &ResourceHistory<'_>| {
            history
                .id()
                .is_some_and(|name| name.contains(':') && self.anonymous.contains_key(clone_strip(name)))
        };
        let mut sorted: Vec<_> = histories.iter().copied().filter(is_numbered).collect();
        sorted.sort_by_key(|history| history.id());
        for (slot, history) in histories.iter_mut().filter(|history| is_numbered(history)).zip(sorted) {
            *slot = history;
        }
    }

    /// A primitive with the history's configuration, which is added as an orphan if there is none.
    pub fn representative(
        &mut self,
        state: &mut ClusterState,
        node: NodeIdx,
        history: ResourceHistory<'_>,
    ) -> Option<ResourceIdx> {
        let name = history.id()?;
        if let Some(&(clone, position)) = self.anonymous.get(clone_strip(name)) {
            // The instance of a removed replica is no longer a part of its bundle.
            let is_node_removed =
                state.node(node).connection.is_some_and(|connection| state.resource(connection).is_orphan);
            if is_node_removed && state.config.is_in_bundle(clone) {
                return self.add_orphan(state, history);
            }
            return Some(member(state, state.resource(clone).children[0], position));
        }
        let configured =
            state.config.resource_with_id(name).filter(|known| state.resource(*known).is_primitive());
        if let Some(known) = configured.or_else(|| self.orphans.get(name).copied()) {
            if state.resource(known).is_orphan {
                self.note_launcher(known, history);
            }
            return Some(known);
        }

        let orphan = self.add_orphan(state, history)?;
        self.orphans.insert(name.into(), orphan);
        Some(orphan)
    }

    fn add_orphan(&mut self, state: &mut ClusterState, history: ResourceHistory<'_>) -> Option<ResourceIdx> {
        history.records().next()?;
        let orphan = config::add_orphan(&mut state.config, history);
        self.note_launcher(orphan, history);
        resources::add_missing(state);
        Some(orphan)
    }

    /// Not every history of an orphan names its launcher.
    fn note_launcher(&mut self, orphan: ResourceIdx, history: ResourceHistory<'_>) {
        self.unlinked.extend(history.element().attr("container").map(|launcher| (orphan, launcher.into())));
    }

    /// The primitive that holds a presence. An inactive presence takes no instance away from other nodes.
    pub fn holder(
        &mut self,
        state: &mut ClusterState,
        representative: ResourceIdx,
        name: &str,
        node: NodeIdx,
        is_active: bool,
    ) -> ResourceIdx {
        let Some(&(clone, position)) =
            self.anonymous.get(clone_strip(name)).filter(|_| !state.resource(representative).is_removed())
        else {
            return representative;
        };
        let resident = self.residents.get(&(clone, node)).copied();
        let is_vacant = |instance| state.activity(member(state, instance, position)).next().is_none();
        let instance = match resident {
            Some(resident) if is_vacant(resident) => resident,
            // Old versions could run several instances on one node, under different numbers.
            Some(_) if is_active => {
                let double = self.doubles.get(&(clone, node)).copied().filter(|double| is_vacant(*double));
                let double = double.unwrap_or_else(|| config::add_orphan_instance(&mut state.config, clone));
                self.doubles.insert((clone, node), double);
                double
            }
            None if !is_active && state.config.is_in_bundle(clone) => return representative,
            None if is_active && is_written_off(state, clone, representative, node) => {
                config::add_orphan_instance(&mut state.config, clone)
            }
            _ => self.next_free(state, clone),
        };
        resources::add_missing(state);
        if is_active && resident.is_none() {
            self.residents.insert((clone, node), instance);
        }

        let holder = member(state, instance, position);

        state.observed.resources[holder].history_name =
            (state.resource(holder).id != name).then(|| name.into());
        state.observed.history_names.entry(name.into()).or_insert(holder);
        holder
    }

    /// The first instance that is active nowhere, if necessary beyond `clone-max`.
    fn next_free(&mut self, state: &mut ClusterState, clone: ResourceIdx) -> ResourceIdx {
        let taken = self.taken.entry(clone).or_default();
        let is_active = |instance: &&ResourceIdx| {
            state.config.members(instance).iter().any(|member| state.activity(*member).next().is_some())
        };
        *taken += state.resource(clone).children[*taken..].iter().take_while(is_active).count();
        state
            .resource(clone)
            .children
            .get(*taken)
            .copied()
            .unwrap_or_else(|| config::add_orphan_instance(&mut state.config, clone))
    }

    pub fn link_orphans(&mut self, state: &mut ClusterState) {
        for (orphan, name) in self.unlinked.drain(..) {
            if let Some(launcher) = state.config.resource_with_id(&name)
                && state.resource(orphan).launcher.is_none()
            {
                config::link_launcher(&mut state.config, orphan, launcher);
            }
        }
    }
}

fn member(state: &ClusterState, instance: ResourceIdx, position: usize) -> ResourceIdx {
    state.resource(instance).children.get(position).copied().unwrap_or(instance)
}

/// An instance that needs no fencing may already have been replaced on another node, so it must not use up `clone-max`.
fn is_written_off(state: &ClusterState, clone: ResourceIdx, primitive: ResourceIdx, node: NodeIdx) -> bool {
    let has_spare_node = state
        .resource(clone)
        .as_clone()
        .is_some_and(|limits| (limits.max as usize) < state.config.nodes.len());
    has_spare_node
        && !state.resource(primitive).requires_fencing()
        && !state.node_state(node).is_online_and_clean()
}
