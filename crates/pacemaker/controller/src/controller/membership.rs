//! Changes of Corosync's membership and of the process group, and the changes of DC that follow from them.

use base::NodeId;

use super::Controller;
use crate::active::has_stopped_everything;
use crate::fencing::has_fencing;
use crate::isolation::{FinalStop, delay_takeover};
use crate::membership::{Departure, Join, Processes, Quorum, names};
use crate::status::{facts, node_states};
use crate::timers::Timer;
use crate::transition::Purpose;
use crate::{Env, Level, Role, join, remote_nodes};

/// How long scheduling waits for Corosync to report that a lost node has left, in ms.
const MEMBERSHIP_WAIT_MS: u64 = 5_000;
/// How long scheduling waits after regaining quorum for the controllers of the returning nodes, in ms. They appear with the
/// next process group change, and may be running resources.
const REUNION_WAIT_MS: u64 = 500;

impl Controller {
    /// Call with Corosync's node list at the start, and whenever it changes.
    pub fn handle_node_list(&mut self, env: &Env<'_>, nodes: &[(NodeId, String)]) {
        for (id, name) in nodes {
            // A node that is being added must not be fenced before it has been started.
            if self.cx.peers.get(*id).is_none() && self.cx.peers.by_name(name).is_none() {
                self.cx.account.note_pending(*id, env.now_ms);
            }
        }
        self.cx.config.nodes = nodes.to_vec();
        names::follow(&mut self.cx, env);
    }

    /// Call with the sender of every message, whichever daemon it is for.
    pub fn handle_name(&mut self, env: &Env<'_>, id: NodeId, name: &str) {
        if name.is_empty() || self.cx.peers.name(id) == name {
            return;
        }

        names::assign(&mut self.cx, id, name);
        if self.is_dc() && self.cx.peers.is_in_phase(id, Join::Offered) {
            self.integration.offer(&mut self.cx, env, id);
        }
    }

    /// Whether the exit of a node's controller would be no failure.
    pub fn is_expected_to_go(&self, id: NodeId) -> bool {
        self.cx.account.expects_exit(id)
    }

    /// The holder of a connection has announced that its remote or guest node is up or down.
    pub fn handle_remote_node(&mut self, env: &Env<'_>, node: &str, is_up: bool) {
        if self.cx.peers.by_name(node).is_some() {
            return;
        }

        if is_up {
            self.fencings.note_connection(node);
            self.discarded.forget(node);
        }
        // The connection to a lost node is stopped too, while its resources keep running.
        if is_up || (remote_nodes::runs_nothing(env.cib, node) && !self.discarded.has(node)) {
            self.cx.account.note_connection(node, is_up, env.now_ms);
        }
    }

    /// The members of the ring that are taken to run nothing only because they were never seen to join.
    pub fn members_that_never_joined(&self) -> Vec<NodeId> {
        let members = self.cx.peers.all().filter(|peer| peer.is_member()).map(|peer| peer.id);
        members.filter(|id| self.cx.account.has_never_joined(*id)).collect()
    }

    /// One of [`Controller::members_that_never_joined`] has stopped answering. Call before the membership without it.
    pub fn note_silence(&mut self, id: NodeId) {
        self.cx.account.set_silent(id, true);
    }

    /// Corosync's membership. Nodes that are not listed are gone.
    pub fn handle_membership(&mut self, env: &Env<'_>, members: &[NodeId], is_quorate: bool) {
        let mut changed = self.cx.peers.set_ring(members, env.now_ms);
        for id in &changed {
            let state = if members.contains(id) { "member" } else { "lost" };
            self.cx.out.log(format!("Node {} state is now {state} | nodeid={id}", self.cx.peers.name(*id)));
        }
        for id in members {
            self.cx.account.set_silent(*id, false);
        }
        self.end_waits_for_lost_nodes(env);
        self.end_membership_wait();

        if is_quorate != self.is_quorate() {
            self.change_quorum(env, members, is_quorate);
        }

        changed.retain(|id| *id != self.cx.config.id);
        if self.is_dc() && !changed.is_empty() {
            self.write_node_states(env, &changed, "peer_update_callback");
            self.request_transition("Membership changed");
        }
        self.progress(env);
    }

    fn change_quorum(&mut self, env: &Env<'_>, members: &[NodeId], is_quorate: bool) {
        if is_quorate {
            self.cx.out.log("Quorum acquired");
            self.cx.quorum = Quorum::gained(env.now_ms, self.is_dc());
            if self.quorum_loss.end(&mut self.transitions) {
                self.wait_for_others(env);
                join::announce(&mut self.cx, env, true);
            }
        } else {
            self.cx.out.log_at(Level::Warning, "Quorum lost");
            self.cx.lose_quorum();
            self.quorum_loss.begin(&mut self.cx, env, &mut self.transitions, self.has_watchdog);
        }

        if self.is_dc() {
            if is_quorate && !members.iter().all(|id| self.cx.peers.is_running(*id)) {
                self.cx.timers.start_unless_set(Timer::Membership, env.now_ms, REUNION_WAIT_MS);
            }
            self.cx.out.write_root(&[("have-quorum", self.cx.quorum.attribute())]);
            self.request_transition("Quorum changed");
        }
    }

    /// With fencing, a node outside the ring is not waited for: it may be fencing this one meanwhile.
    fn end_waits_for_lost_nodes(&mut self, env: &Env<'_>) {
        for id in self.cx.peers.awaited_outside_ring() {
            if has_fencing(&env.options()) {
                self.cx.peers.stop_waiting_for(id);
            }
        }
    }

    fn end_membership_wait(&mut self) {
        let peers = &self.cx.peers;
        let awaited_losses = !self.unreported_losses.is_empty();
        let is_waiting = self.cx.timers.is_set(Timer::Membership);
        self.unreported_losses.retain(|id| is_waiting && peers.is_member(*id) && !peers.is_running(*id));

        // A member whose Pacemaker is stopped must not prolong the wait: a Corosync that keeps crashing would renew it for ever.
        let are_losses_reported = awaited_losses && self.unreported_losses.is_empty();
        if are_losses_reported || !peers.has_member_without_controller() {
            self.cx.timers.stop(Timer::Membership);
        }
    }

    /// Handles a change of the controllers' process group.
    pub fn handle_processes(&mut self, env: &Env<'_>, processes: Processes<'_>) {
        for peer in self.cx.peers.all().filter(|peer| !processes.running.contains(&peer.id)) {
            self.lost_migrations.note_departure(env.cib, self.cx.peers.name(peer.id));
        }

        for id in processes.hosts_up {
            self.cx.peers.note_host_up(*id);
        }
        if processes.is_after_pause {
            self.quorum_loss.note_pause();
            self.cx.tenures.note_stall(env.now_ms);
        }

        let mut arrived = Vec::new();
        for id in processes.running {
            if !self.cx.peers.is_running(*id) {
                self.cx.peers.arrive(*id, env.now_ms);
                self.cx.account.note_arrival(*id, env.now_ms);
                arrived.push(*id);
            }
        }
        // Controllers that appear together come from another partition.
        if !self.is_dc() || arrived.len() > 1 {
            self.cx.account.stop_vouching();
        }

        let mut left = self.cx.peers.running_ids();
        left.retain(|id| !processes.running.contains(id));
        for id in &left {
            self.note_departure(env, *id, processes);
        }
        self.end_waits_for_lost_nodes(env);

        // Quorum is recalculated only with the new membership. Until then, a minority would act as if it had quorum.
        if processes.dead.iter().any(|id| self.cx.peers.is_member(*id)) {
            self.cx.timers.start(Timer::Membership, env.now_ms, MEMBERSHIP_WAIT_MS);
            self.unreported_losses.extend(processes.dead);
        }
        self.end_membership_wait();

        if self.role() == Role::Starting && processes.running.contains(&self.cx.config.id) {
            self.cx.out.log("Pacemaker controller successfully started and accepting connections");
            self.leadership.start_seeking(&mut self.cx, env);
            join::announce(&mut self.cx, env, self.quorum_loss.has_stalled());
        }

        if !left.is_empty() {
            self.peers_left(env, &left);
        }
        arrived.retain(|id| *id != self.cx.config.id);
        if !arrived.is_empty() {
            self.peers_arrived(env, &arrived);
        }
        self.progress(env);
    }

    fn note_departure(&mut self, env: &Env<'_>, id: NodeId, processes: Processes<'_>) {
        let node = self.cx.peers.name(id);
        // During a pause of this node, the other may have joined another DC.
        if processes.is_after_pause {
            self.cx.account.stop_vouching();
        }
        let is_idle = cib_model::status::node_named(env.cib, node).is_some_and(has_stopped_everything);
        self.cx.account.note_departure(id, is_idle && !processes.dead.contains(&id), env.now_ms);
        self.exchange.note_departure(id);

        let how = if self.cx.account.evidence(id).is_some() {
            Departure::Expected
        } else if self.quorum_loss.has_stalled() {
            Departure::AfterOwnPause
        } else if processes.hosts_up.contains(&id) {
            Departure::CorosyncExit
        } else if processes.dead.contains(&id) {
            Departure::Silence
        } else {
            Departure::ControllerExit
        };
        self.cx.peers.depart(id, how, env.now_ms);
        if how == Departure::Expected {
            return self.returns.note_down(id);
        }

        self.returns.note_exit(&mut self.cx, env, id, how);
        if how == Departure::Silence {
            delay_takeover(&mut self.cx, env);
        }

        // Only the DC knows which nodes a transition is bringing down.
        let is_planned = self.transitions.graphs().iter().any(|graph| graph.downs(&id.to_string()));
        if self.is_dc() && !is_planned {
            let text = format!("Stonith/shutdown of node {} was not expected", self.cx.peers.name(id));
            self.cx.out.log_at(Level::Warning, text);
        }
    }

    fn peers_left(&mut self, env: &Env<'_>, left: &[NodeId]) {
        let has_lost_candidate = self.leadership.forget_candidates(left);
        for id in left {
            // The agents of a crashed daemon keep running, and its successor reports their results.
            if !self.returns.is_awaited(*id) {
                self.transitions.fail_actions_on(self.cx.peers.name(*id));
            }
        }

        if self.quorum_loss.has_stalled() {
            self.wait_for_others(env);
            self.quorum_loss.stop_after_stall(&mut self.cx, env, &mut self.transitions, left.len());
        } else if let Some(dc) = self.leadership.forget_dc(left) {
            self.cx.out.log(format!("Our peer on the DC ({}) is dead", self.cx.peers.name(dc)));
            self.returns.note_lost_dc(dc);
            self.start_election(env);
        } else if has_lost_candidate {
            // The candidate's join offer will never arrive, and no other node is waiting for one.
            self.cx.out.log("Lost the DC candidate: starting an election");
            self.start_election(env);
        } else if self.is_dc() {
            self.write_node_states(env, left, "peer_update_callback");
            node_states::delete_attributes(&mut self.cx, left);
            self.request_transition("Peer left");
        }
        self.take_over_if_elected(env);
    }

    fn peers_arrived(&mut self, env: &Env<'_>, arrived: &[NodeId]) {
        if self.leadership.is_electing() {
            // The newcomer has not heard our vote and could never agree to it.
            self.start_election(env);
        }

        if self.quorum_loss.has_stalled() {
            join::announce(&mut self.cx, env, true);
        } else if self.is_dc() {
            // The current or pending transition assumes that these nodes are absent.
            self.request_transition("Peer joined");
            for id in arrived {
                self.integration.offer(&mut self.cx, env, *id);
            }
        }
        self.leadership.shorten_seeking(&mut self.cx, env);
    }

    /// The others continued without this node. It must report to their DC before it does anything.
    fn wait_for_others(&mut self, env: &Env<'_>) {
        self.cx.out.log(
            "The other nodes formed a membership without this node: querying which resources they took over",
        );
        self.leadership.seek_again(&mut self.cx, env);
        self.step_down();
    }

    /// This node has lost Corosync or has left it. The other nodes will take over the local resources, so they are stopped;
    /// [`Output::Exit`](crate::Output::Exit) follows.
    pub fn handle_corosync_lost(&mut self, env: &Env<'_>) {
        self.cx.out.log("This node is no longer in the cluster: stopping all local resources");
        self.step_down();
        self.transitions.forget_waits(&mut self.cx);

        self.cx.lose_quorum();
        self.cx.peers.isolate();
        self.leadership.lead(&mut self.cx);
        self.final_stop = Some(FinalStop::begin());
        self.cx.timers.stop(Timer::StopRetry);

        self.request_transition("This node left the cluster");
        self.progress(env);
    }

    pub(super) fn start_election(&mut self, env: &Env<'_>) {
        let is_shutting_down = self.is_shutting_down();
        if self.leadership.vote(&mut self.cx, env, self.transitions.stake(), is_shutting_down) {
            self.take_over_if_elected(env);
        }
    }

    pub(super) fn take_over_if_elected(&mut self, env: &Env<'_>) {
        if self.leadership.has_won(&self.cx) {
            self.take_over(env);
        }
    }

    /// Takes over as DC after winning the election, and sends join offers to all nodes. A DC that is elected again aborts its
    /// transition, and waits for the actions in flight as after any abort.
    pub(super) fn take_over(&mut self, env: &Env<'_>) {
        self.cx.out.log("Taking over DC status for this partition");
        self.leadership.lead(&mut self.cx);
        self.quorum_loss.note_dc();
        self.transitions.discard(Purpose::Eviction);
        self.eviction = None;
        self.integration.begin(&mut self.cx);
        facts::write(&mut self.cx, env, self.has_watchdog);

        // Nodes that were lost while there was no DC must be recorded before the first scheduler run.
        self.write_node_states(env, &node_states::lost(&self.cx.peers, env.cib), "do_dc_takeover");
        node_states::delete_attributes_of_absent(&mut self.cx, env.cib);

        for id in self.cx.peers.running_ids() {
            self.integration.offer(&mut self.cx, env, id);
        }
        self.request_transition("DC takeover");
        if self.is_shutting_down() {
            self.ask_to_leave(env);
        }
    }

    /// Ends what this node was doing as the DC or under it.
    pub(super) fn step_down(&mut self) {
        self.cx.account.stop_vouching();
        self.admission.withdraw();
        self.integration.abandon(&mut self.cx);
        self.transitions.step_down();
        self.eviction = None;
    }

    pub(super) fn write_node_states(&mut self, env: &Env<'_>, ids: &[NodeId], origin: &str) {
        node_states::write(&mut self.cx, env, &self.exchange, self.integration.upstream_nodes(), ids, origin);
    }
}
