//! Invariants for each step, and for the settled cluster.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use xml::{Document, Element};

use super::Cluster;
use super::configuration::name;
use super::promotable::without_role;
use crate::node_ids;

/// How long after a fault a node may be fenced for it, in ms.
const REASON_MS: u64 = 90_000;

/// How long rejoining nodes may take to report their active resources, in ms.
const MEETING_MS: u64 = 1_000;

/// The state of the checks.
#[derive(Debug, Default)]
pub(super) struct Checks {
    /// The numbers of the changes that set an option, to check that they persist.
    pub probes: BTreeSet<u32>,
    /// Changes that a node with quorum has acknowledged.
    pub acknowledged: Vec<String>,
    /// The configurations that nodes have saved because a higher version replaced them.
    pub discarded: Vec<xml::Document>,
    /// Pacemaker has just logged that the next answer is not known to be safe.
    pub next_answer_is_unsure: bool,
    pub shots: u32,
    /// The number of times that a fence agent was asked to switch a node off.
    pub attempts: u32,
    /// The resources of failed nodes, until the nodes are confirmed fenced or have rejoined.
    lost: BTreeMap<NodeId, BTreeSet<String>>,
    /// Until when there is a reason to fence a node, in ms.
    reasons: BTreeMap<NodeId, u64>,
    /// Nodes that ran no Pacemaker when their latest fencing was ordered. As upstream, its start does not cancel the order.
    unmanaged_targets: BTreeSet<NodeId>,
    /// Nodes whose resources cannot be guaranteed to run only once: without fencing, all that were partitioned, and any node
    /// that is on although a fence device reported it off.
    pub unseen: BTreeSet<NodeId>,
    /// Since when all nodes have been together again, in ms.
    together_since_ms: Option<u64>,
    /// Actions that a Pacemaker guard has refused.
    pub refused: u32,
    /// When some node last had a ticket in its CIB, in ms.
    pub granted_at_ms: BTreeMap<String, u64>,
    /// The number of false success reports from fence devices.
    pub lies: u32,
    /// What Pacemaker logged at shutdown about resources that could not be stopped.
    pub left_behind: BTreeMap<NodeId, String>,
}

impl Checks {
    /// True if the node has never had a fault.
    pub fn is_blameless(&self, id: NodeId) -> bool {
        !self.reasons.contains_key(&id)
    }

    /// The cluster has recovered, so earlier faults are no reason to fence.
    pub fn forgive(&mut self) {
        self.reasons.clear();
    }

    pub fn has_died(&mut self, id: NodeId, active: &BTreeSet<String>) {
        self.lost.entry(id).or_default().extend(active.iter().cloned());
    }

    pub fn has_returned(&mut self, id: NodeId) {
        self.lost.remove(&id);
        self.left_behind.remove(&id);
    }

    /// A node's active resources, except those that Pacemaker has warned about after repeated stop failures.
    pub fn not_warned_of(&self, host: &super::Host) -> BTreeSet<String> {
        let warning = self.left_behind.get(&host.id).map_or("", String::as_str);
        let is_named = |resource: &str| warning.split([' ', ':']).any(|word| word == without_role(resource));
        host.active.iter().filter(|resource| !is_named(resource)).cloned().collect()
    }
}

impl Cluster {
    /// Records a fault of a node, which may now be fenced.
    pub(super) fn blame(&mut self, id: NodeId) {
        // Fencing waits for the slow actions in flight.
        let until_ms = if self.judge.is_some() { u64::MAX } else { self.now_ms() + REASON_MS };
        self.checks.reasons.insert(id, until_ms);
        if self.hosts.contains_key(&id) {
            // The scheduler does not recover a connection that is moving, or whose node is shutting down.
            self.checks.reasons.extend(self.remotes.in_transit().map(|id| (id, until_ms)));
        }
        self.excuse_notifications();
    }

    /// No fault is recent enough to matter, and no transition is slow enough to be aborted halfway.
    pub(super) fn is_undisturbed(&self) -> bool {
        self.judge.is_none()
            && self.checks.reasons.values().all(|until_ms| *until_ms < self.now_ms())
            && !self.hosts.values().any(|host| host.is_hung)
    }

    pub(super) fn blame_remotes(&mut self) {
        self.remotes.nodes.keys().copied().collect::<Vec<_>>().into_iter().for_each(|id| self.blame(id));
    }

    pub(super) fn blame_all(&mut self) {
        // As upstream, a partition with quorum connects to remote nodes before fencing, so the other one may see them fail.
        self.blame_remotes();
        node_ids(self.nodes).for_each(|id| self.blame(id));
        self.lose_sight();
    }

    /// Records that nodes may be partitioned from now on.
    pub(super) fn lose_sight(&mut self) {
        if !self.has_fencing {
            self.checks.unseen = node_ids(self.nodes).collect();
            self.checks.together_since_ms = None;
        }
    }

    /// Records that a fence device has falsely reported a node as off.
    pub(super) fn lie(&mut self, target: NodeId) {
        self.tell(format!("FAULT the device lies: nobody has switched {} off", name(target)));
        self.blame(target);
        // Both nodes may now connect to the same remote node.
        self.blame_remotes();
        self.checks.lies += 1;
        self.checks.unseen.insert(target);
        self.checks.together_since_ms = None;
    }

    /// Nodes have rejoined once they are in one ring, have the same DC, and have had time to report their resources. From
    /// then on each resource must run only once.
    pub(super) fn note_reunion(&mut self) {
        if self.checks.unseen.is_empty() {
            return;
        }
        if !self.is_together() {
            self.checks.together_since_ms = None;
            return;
        }
        let now_ms = self.now_ms();
        let since_ms = *self.checks.together_since_ms.get_or_insert(now_ms);
        if now_ms - since_ms >= MEETING_MS {
            self.tell("all have met again".into());
            self.checks.unseen.clear();
        }
    }

    fn is_together(&self) -> bool {
        let dcs: Option<BTreeSet<&str>> = (self.hosts.values())
            .map(|host| {
                let controller =
                    host.pacemaker.as_ref().filter(|pacemaker| pacemaker.has_corosync())?.controller();
                controller.dc_name().filter(|_| !controller.is_shutting_down())
            })
            .collect();
        let ring = &self.ring;
        dcs.is_some_and(|dcs| dcs.len() == 1)
            && ring.cut.is_empty()
            && ring.paused.is_empty()
            && ring.is_together()
            && self.missing_remote().is_none()
    }

    /// A Pacemaker that is isolated, or has learned of its own fencing, has had time to stop all resources.
    pub(super) fn check_stopped(&mut self, id: NodeId) {
        let Some(host) = self.hosts.get(&id) else { return };
        let left = self.checks.not_warned_of(host);
        if !left.is_empty() {
            self.fail(format!("{} is on its own and still runs {left:?}", name(id)));
        }
    }

    /// Records the state of a node whose fencing has just been ordered. The device may be busy with other targets first.
    pub(super) fn note_target(&mut self, target: NodeId) {
        if self.has_daemon(target) {
            self.checks.unmanaged_targets.remove(&target);
        } else {
            self.checks.unmanaged_targets.insert(target);
        }
    }

    pub(super) fn check_shot(&mut self, by: NodeId, target: NodeId) {
        self.checks.attempts += 1;
        if self.ledger.is_some() {
            return self.check_fencing_is_needed(by, target);
        }
        if !self.has_fencing {
            self.fail(format!("{} shoots {} without fencing", name(by), name(target)));
        }
        // As upstream, a remote node is fenced if its connection is lost and can be recovered nowhere.
        if self.remotes.nodes.contains_key(&target) && !self.can_host_connections(by) {
            self.blame(target);
        }
        // A node without Pacemaker may run anything, even after a clean shutdown if no remaining node knows of it.
        let was_unmanaged = self.checks.unmanaged_targets.contains(&target);
        let is_managed = self.has_daemon(target) && !self.is_hung(target) && !was_unmanaged;
        if is_managed && self.checks.reasons.get(&target).is_none_or(|until_ms| *until_ms < self.now_ms()) {
            self.fail(format!("{} shoots {} without a reason", name(by), name(target)));
        }
    }

    /// Checks a start: the resource must be active nowhere else, and must be known to have stopped on any failed node.
    pub(super) fn check_start(&mut self, id: NodeId, resource: &str) {
        self.note_reunion();
        if !self.resources.contains(resource) {
            return;
        }
        // An earlier request can still reach a remote node that a device has falsely reported as off.
        if self.has_fencing && self.remotes.nodes.contains_key(&id) && self.checks.unseen.contains(&id) {
            return;
        }

        let is_seen = |host: &super::Host| !self.checks.unseen.contains(&host.id);
        let runs = |host: &&super::Host| host.id != id && host.active.contains(resource) && is_seen(host);
        let most = self.most_instances(resource);
        let others: Vec<NodeId> = self.all_hosts().filter(runs).map(|host| host.id).collect();
        let other = others.get(most - 1).copied();
        if let Some(other) = other {
            self.fail(format!("{resource} is started on {} and runs on {}", name(id), name(other)));
        }
        let is_lost = |(lost, what): &(&NodeId, &BTreeSet<String>)| {
            **lost != id && what.contains(resource) && !self.has_watchdog_expired(**lost)
        };
        if self.has_fencing
            && let Some((lost, _)) =
                self.checks.lost.iter().filter(is_lost).nth((most - 1).saturating_sub(others.len()))
        {
            let lost = name(*lost);
            self.fail(format!("{resource} of {lost} is started on {} before {lost} is fenced", name(id)));
        }
    }

    /// On how many nodes a resource, or the promoted role of a clone, may be active.
    fn most_instances(&self, resource: &str) -> usize {
        if without_role(resource) == resource { 1 } else { self.promoted_max }
    }

    /// Whether an agent is running. Clusters with slow operations have so many monitors that those do not count.
    pub(super) fn is_busy(&self, host: &super::Host) -> bool {
        let mut agents = host.agents.values().chain(host.orphans.values());
        agents.any(|agent| self.judge.is_none() || agent.operation.interval_ms == 0)
    }

    /// Why the cluster has not settled; `None` if all resources are running.
    pub(super) fn what_is_missing(&self) -> Option<String> {
        // The wait for a watchdog outlasts the time for which a settled cluster is observed.
        if self.watchdogs.is_some() && !self.ring.paused.is_empty() {
            return Some("a node is stalled".into());
        }
        let mut pacemakers = Vec::new();
        for host in self.hosts.values() {
            let id = name(host.id);
            let Some(pacemaker) = host.pacemaker.as_ref().filter(|pacemaker| pacemaker.has_corosync()) else {
                return Some(format!("{id} has no manager"));
            };
            let controller = pacemaker.controller();
            if controller.is_shutting_down() || host.is_hung {
                return Some(format!("{id} is leaving or hangs"));
            }
            if !controller.is_idle() || self.is_busy(host) {
                return Some(format!("{id} is busy: {}", controller.state_name()));
            }
            pacemakers.push(pacemaker);
        }
        let dcs = pacemakers.iter().filter(|pacemaker| pacemaker.controller().is_dc()).count();
        if dcs != 1 {
            return Some(format!("{dcs} nodes lead"));
        }
        if let Some(missing) = self.missing_remote() {
            return Some(missing);
        }
        for resource in &self.resources {
            let holds = |host: &&super::Host| host.active.contains(resource);
            let places: Vec<String> = self.all_hosts().filter(holds).map(|host| name(host.id)).collect();
            let lacks_ticket =
                pacemakers.iter().any(|pacemaker| self.lacks_ticket(pacemaker.copy(), resource));
            if places.len() != usize::from(!lacks_ticket) * self.most_instances(resource) {
                return Some(format!("{resource} runs on {places:?}"));
            }
        }
        let copies: BTreeSet<String> =
            pacemakers.iter().map(|pacemaker| pacemaker.copy().digest_filtered()).collect();
        (copies.len() != 1).then(|| "the copies of the CIB differ".into())
    }

    /// With all nodes present, the CIB must name the DC, report quorum, and show each node as a member that is not shutting
    /// down.
    fn what_the_cib_says_wrong(&self, cib: &Document) -> Option<String> {
        let leads = |host: &&super::Host| {
            host.pacemaker.as_ref().is_some_and(|pacemaker| pacemaker.controller().is_dc())
        };
        let elected = self.hosts.values().find(leads).map(|host| host.id.to_string());
        let root = cib.root_element();
        let (dc, quorum) = (root.attr("dc-uuid"), root.attr("have-quorum"));
        if dc != elected.as_deref() || quorum != Some("1") {
            return Some(format!("the CIB names {dc:?} as DC, with quorum {quorum:?}; it is {elected:?}"));
        }
        let states: Vec<Element<'_>> =
            root.child("status").into_iter().flat_map(|status| status.children_named("node_state")).collect();
        self.hosts.keys().find_map(|id| {
            let Some(state) = states.iter().find(|state| state.attr("id") == Some(&id.to_string())) else {
                return Some(format!("the CIB does not know {}", name(*id)));
            };
            let found = (state.attr("crmd"), state.attr("join"));
            let leaves = state.descendants().any(|pair| pair.attr("name") == Some("shutdown"));
            (found != (Some("online"), Some("member")) || leaves)
                .then(|| format!("the CIB says of {} {found:?}; it wants to leave: {leaves}", name(*id)))
        })
    }

    pub(super) fn check_rest(&self) -> Result<(), String> {
        if let Some(missing) = self.what_is_missing() {
            return Err(format!("it did not stay at rest: {missing}"));
        }
        let Some(pacemaker) = self.hosts.values().next().and_then(|host| host.pacemaker.as_ref()) else {
            return Err("nobody is there".into());
        };
        self.check_notified()?;
        let cib = pacemaker.copy();
        if let Some(wrong) = self.what_the_cib_says_wrong(cib) {
            return Err(wrong);
        }
        let lost: Vec<&String> = self
            .checks
            .acknowledged
            .iter()
            .filter(|option| cib.find_id(cib.root(), option).is_none())
            .filter(|option| {
                self.checks.discarded.iter().all(|saved| saved.find_id(saved.root(), option).is_none())
            })
            .collect();
        if lost.is_empty() { Ok(()) } else { Err(format!("{lost:?} were acknowledged and are lost")) }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failures by panicking")]
mod tests {
    use base::NodeId;

    use crate::cluster::promotable::promoted;
    use crate::cluster::scenario;

    #[test]
    fn a_second_promoted_instance_is_noticed() {
        let mut cluster = scenario::played("nodes 3\npromotable store\nat rest\n", 0).unwrap();
        cluster.hosts.get_mut(&NodeId(3)).unwrap().active.insert(promoted("store"));
        let end = scenario::go_on(&mut cluster, "standby n1\nafter 1s\n");
        assert!(end.unwrap_err().contains("store/promoted is started on n2 and runs on n3"));
    }

    #[test]
    fn the_fencing_of_a_node_whose_pacemaker_ran_at_the_order_is_noticed() {
        let mut cluster = scenario::played("nodes 3\nfencing 100ms\nat rest\n", 0).unwrap();
        // An earlier order, which no device has executed, is no reason.
        cluster.checks.unmanaged_targets.insert(NodeId(2));
        cluster.note_target(NodeId(2));
        cluster.check_shot(NodeId(1), NodeId(2));

        let end = scenario::go_on(&mut cluster, "after 1s\n");
        assert!(end.unwrap_err().contains("n1 shoots n2 without a reason"));
    }

    /// Without fencing, resources in the other partition are unknown until the nodes have rejoined.
    #[test]
    fn a_resource_active_twice_after_a_merge_is_detected() {
        let text =
            "nodes 3\nresource vip Dummy\nprefer vip n1 n2 n3\nat rest\ncut n1\nat rest\njoin\nat rest\n";
        let mut cluster = scenario::played(text, 0).unwrap();
        // As if a stop there had falsely reported success.
        cluster.hosts.get_mut(&NodeId(3)).unwrap().active.insert("vip".into());
        let end = scenario::go_on(&mut cluster, "standby n1\nat rest\n");
        assert!(end.unwrap_err().contains("vip is started on n2 and runs on n3"));
    }
}
