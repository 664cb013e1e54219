//! The decisions for groups (P6), clones (I1) and bundles (I6).

use base::Score;

use super::agenda::{Job, Need};
use super::blend::{self, Mode};
use super::colocations::{Direction, replica_of};
use super::instances::{self, Distribution};
use super::sums::Sums;
use super::{Draft, ScoreReason, promotion};
use crate::config::{Bundle, CloneSettings, Replica};
use crate::constraints::{Colocation, ColocationIdx, ColocationOrigin};
use crate::node_map::{NodeMap, NodeMask};
use crate::{NodeIdx, ResourceIdx};

pub(super) struct GroupJob {
    need: Need,
    next_member: usize,
}

impl GroupJob {
    pub fn new(need: Need) -> GroupJob {
        GroupJob { need, next_member: 0 }
    }
}

impl Job for GroupJob {
    fn resume(&mut self, draft: &mut Draft<'_>) -> Option<Need> {
        let (group, decisions) = (self.need.resource, &mut draft.decisions);
        let members = &draft.state.resource(group).children;
        if let Some(&member) = members.get(self.next_member) {
            self.next_member += 1;
            return Some(Need { resource: member, ..self.need });
        }
        let first = &decisions[*members.first()?];
        (decisions[group].role, decisions[group].next_role) = (first.role, first.next_role);
        None
    }
}

pub(super) struct CloneJob {
    need: Need,
    settings: CloneSettings,
    /// The colocations whose primaries are still to be decided.
    outgoing: std::vec::IntoIter<ColocationIdx>,
    distribution: Option<Distribution>,
}

impl CloneJob {
    pub fn new(draft: &mut Draft<'_>, need: Need, settings: CloneSettings) -> CloneJob {
        if draft.state.resource(need.resource).is_promotable {
            promotion::add_agent_scores(draft, need.resource);
        }
        let outgoing = draft.colocations_of(need.resource, Direction::Outgoing).into_owned().into_iter();
        CloneJob { need, settings, outgoing, distribution: None }
    }
}

impl Job for CloneJob {
    fn resume(&mut self, draft: &mut Draft<'_>) -> Option<Need> {
        let clone = self.need.resource;
        if let Some(colocation) = self.outgoing.next() {
            return Some(Need::of(draft.colocations[colocation].primary));
        }
        let distribution = self.distribution.get_or_insert_with(|| {
            for colocation in blend::followers(draft, clone, Direction::Incoming) {
                blend::add_dependent(draft, clone, colocation, Mode::PROTECTIVE);
            }
            let order = instances::sorted(draft, clone, &draft.state.resource(clone).children, |_, _| ());
            draft.decisions[clone].children.clone_from(&order);
            Distribution::new(draft, clone, order, self.settings.max, self.settings.node_max)
        });
        if let Some(need) = distribution.resume(draft) {
            return Some(need);
        }
        if draft.state.resource(clone).is_promotable {
            promotion::choose_roles(draft, clone, self.settings);
        }
        None
    }
}

pub(super) struct BundleJob<'a> {
    bundle: &'a Bundle,
    containers: Distribution,
    /// The other parts of the replicas, in the order of I6.2.
    parts: std::vec::IntoIter<(ResourceIdx, &'a Replica)>,
}

impl<'a> BundleJob<'a> {
    pub fn new(draft: &mut Draft<'_>, need: Need, bundle: &'a Bundle) -> BundleJob<'a> {
        let containers: Vec<_> = bundle.replicas.iter().map(|replica| replica.container).collect();
        let order = instances::sorted(draft, need.resource, &containers, |_, _| ());
        let containers =
            Distribution::new(draft, need.resource, order, bundle.replicas_max, bundle.replicas_per_host);
        let mut parts = Vec::new();
        for replica in &bundle.replicas {
            parts.extend(
                [replica.ip, replica.connection, replica.instance]
                    .into_iter()
                    .flatten()
                    .map(|part| (part, replica)),
            );
        }

        // Roles depend on the hosts of all replicas, so no need may have the inner clone decided before them.
        if let Some(clone) = bundle.inner_clone.filter(|clone| draft.decisions[*clone].is_waiting()) {
            draft.decisions[clone].in_progress = true;
            draft.decisions[clone].awaits_replicas = true;
        }
        BundleJob { bundle, containers, parts: parts.into_iter() }
    }
}

impl Job for BundleJob<'_> {
    fn resume(&mut self, draft: &mut Draft<'_>) -> Option<Need> {
        if let Some(need) = self.containers.resume(draft) {
            return Some(need);
        }
        if let Some((part, replica)) = self.parts.find(|(part, _)| draft.decisions[*part].is_waiting()) {
            if Some(part) == replica.connection {
                follow_host_connection(draft, part, replica.container);
            } else if let Some(node) = replica.node.filter(|_| Some(part) == replica.instance) {
                bind_to_node(draft, part, node);
                return Some(Need { preferred: Some(node), ..Need::of(part) });
            }
            return Some(Need::of(part));
        }

        // The inner clone comes last, and only chooses roles (I6.3).
        let clone = self.bundle.inner_clone.filter(|clone| draft.decisions[*clone].awaits_replicas)?;
        draft.decisions[clone].awaits_replicas = false;
        draft.decisions[clone].in_progress = false;
        let own = NodeMask::from_pairs(
            self.bundle.replicas.iter().filter_map(|replica| Some((replica.node?, true))),
        );
        draft.tables[clone].update(&own, ScoreReason::BundleNode, |_, own| {
            if own { Score::ZERO } else { Score::MINUS_INFINITY }
        });
        Some(Need::of(clone))
    }
}

/// In a colocation loop, other replicas are placed while a container waits for its primaries. This closes the hosts that they have
/// filled, because two replicas would compete for one control port. A waiting container keeps its current place (I6.4).
pub(super) fn close_full_hosts(draft: &mut Draft<'_>, container: ResourceIdx) {
    let state = draft.state;
    let Some(parent) = state.resource(container).parent.filter(|parent| draft.decisions[*parent].is_in_loop)
    else {
        return;
    };
    let Some(bundle) = replica_of(state, container).and(state.resource(parent).as_bundle()) else { return };

    let mut counts = NodeMap::<u32>::default();
    for other in bundle.replicas.iter().map(|replica| replica.container).filter(|other| *other != container) {
        let decision = &draft.decisions[other];
        let host = if decision.in_progress { draft.current_node(other) } else { decision.node };
        if let Some(host) = host {
            counts.set(host, counts.get(host) + 1);
        }
    }
    draft.tables[container].update(&counts, ScoreReason::NodeLimit, |score, count| {
        if count < bundle.replicas_per_host { score } else { Score::MINUS_INFINITY }
    });
}

/// Keeps the connection to a container on a remote node with the connection to that node (I6.2, step 2).
fn follow_host_connection(draft: &mut Draft<'_>, connection: ResourceIdx, container: ResourceIdx) {
    if let Some(of_host) = draft.decisions[container].node.and_then(|host| draft.state.node(host).connection)
    {
        draft
            .colocations
            .add(draft.state, Colocation::new(ColocationOrigin::HostConnection, connection, of_host));
        draft.sums = Sums::default();
    }
}

/// Confines a replica's instance to its bundle node, without lifting a ban for failures there (I6.2, step 3).
fn bind_to_node(draft: &mut Draft<'_>, instance: ResourceIdx, node: NodeIdx) {
    let has_failed = draft
        .state
        .observed
        .reached_thresholds
        .iter()
        .any(|reached| (reached.resource, reached.node) == (instance, node));
    draft.tables[instance].update(&NodeMask::single(node, true), ScoreReason::BundleNode, |score, own| {
        match own {
            true if has_failed => score,
            true => Score::INFINITY,
            false => Score::MINUS_INFINITY,
        }
    });
}
