//! The exchanges between controllers: election, join, shutdown and throttling.

use base::NodeId;
use pacemaker_wire::own::controller::RECLAIM;
use xml::{Document, Element};

use super::Controller;
use crate::isolation::Eviction;
use crate::leadership::{Reaction, Vote};
use crate::membership::{Join, Peer};
use crate::status::nodes;
use crate::{Env, LocalState, Output, Role, Throttle, join, shutdown, throttle};

impl Controller {
    /// A message from a controller (ours included). `local` is needed only to confirm a join.
    pub fn handle_message(
        &mut self,
        env: &Env<'_>,
        from: NodeId,
        name: &str,
        message: &Document,
        local: &LocalState,
    ) {
        let message = message.root_element();
        let is_from_dc = self.leadership.dc() == Some(from);
        match message.attr("crm_task").unwrap_or("") {
            "vote" => self.receive_vote(env, &Vote::read(from, name, message)),
            "no-vote" => self.receive_no_vote(env, from, message),
            "join_announce" if self.is_dc() => self.receive_announcement(env, from, message),
            "join_offer" => self.receive_offer(env, from, message),
            "join_request" if self.is_dc() => self.receive_request(env, from, message),
            "join_ack_nack" if is_from_dc => self.receive_answer(env, from, message, local),
            "join_confirm" if self.is_dc() => self.receive_confirmation(env, from, message),
            "req_shutdown" if self.is_dc() && from != self.cx.config.id => {
                shutdown::evacuate(&mut self.cx, env, &mut self.transitions, from);
            }
            "req_shutdown" if self.admission.upstream_dc().is_some() => {
                self.cx.account.note_request_to_upstream(from, env.now_ms);
            }
            "noop" if RECLAIM.is_in(message) => {
                self.cx.out.push(Output::Announce(RECLAIM.read(message).unwrap_or_default()))
            }
            "noop" if self.is_dc() => self.handover.receive(&mut self.cx, env, &self.transitions, message),
            "noop" => {
                shutdown::Handover::answer(&mut self.cx, env, message);
                self.receive_account(from, message);
            }
            "do_shutdown" if is_from_dc || self.leadership.dc().is_none() => self.shutdown.exit(&mut self.cx),
            "rm_node_cache" => self.receive_removal(env, message),
            "throttle" => {
                if let Some(throttle) = throttle::read(message) {
                    self.note_throttle(from, throttle);
                }
            }
            _ => {}
        }
        self.progress(env);
    }

    /// `crm_node --remove`. Unlike an edit of the configuration, this says that the node runs nothing.
    fn receive_removal(&mut self, env: &Env<'_>, message: Element<'_>) {
        let peer = match message.attr("uname") {
            Some(name) => self.cx.peers.all().find(|peer| peer.name.eq_ignore_ascii_case(name)),
            None => message.attr("id").and_then(|id| self.cx.peers.get(id.parse().ok()?)),
        };
        let Some(id) = peer.filter(|peer| !peer.is_running()).map(|peer| peer.id) else { return };

        self.cx.account.note_removal(id, env.now_ms);
        // The command's own deletion may have arrived first, and was then undone.
        if self.is_dc() {
            nodes::delete(&mut self.cx.out, id);
        }
    }

    fn receive_vote(&mut self, env: &Env<'_>, vote: &Vote<'_>) {
        let is_shutting_down = self.is_shutting_down();
        match self.leadership.receive_vote(
            &mut self.cx,
            env,
            vote,
            self.transitions.stake(),
            is_shutting_down,
        ) {
            Reaction::None => {}
            Reaction::StepDown => self.step_down(),
            Reaction::StandForElection => self.start_election(env),
        }
    }

    fn receive_no_vote(&mut self, env: &Env<'_>, from: NodeId, message: Element<'_>) {
        if self.leadership.receive_no_vote(&self.cx, from, message) {
            self.take_over_if_elected(env);
        }
    }

    fn receive_announcement(&mut self, env: &Env<'_>, from: NodeId, message: Element<'_>) {
        if join::has_stalled(message) && !self.is_evicting() {
            self.cx.tenures.receive(from, message, env.now_ms);
            self.eviction = Eviction::begin(&mut self.cx, env, &mut self.transitions, from);
        }
        self.integration.receive_announcement(&mut self.cx, env, from);
    }

    fn receive_offer(&mut self, env: &Env<'_>, from: NodeId, offer: Element<'_>) {
        // Two DCs have met after partitions merged.
        if self.is_dc() && from != self.cx.config.id {
            return self.start_election(env);
        }
        if !self.leadership.accepts_offer_from(from) {
            return;
        }

        self.leadership.follow(&mut self.cx, from);
        self.quorum_loss.note_dc();
        self.exchange.note_offer(&self.cx, env, from, offer);
        let dc = self.cx.peers.name(from).to_string();
        self.admission.request(&mut self.cx, env, &dc, offer);
    }

    fn receive_account(&mut self, from: NodeId, message: Element<'_>) {
        self.exchange.receive_broadcast(&mut self.cx, from, message);

        // Only the DC counts a fencing during which the target's controller restarted. If this node kept the crashes before it,
        // it would fence the healthy node again on becoming DC.
        for peer in self.cx.peers.all() {
            if self.cx.account.evidence(peer.id).is_some() {
                self.returns.note_down(peer.id);
            }
        }
    }

    fn receive_request(&mut self, env: &Env<'_>, from: NodeId, request: Element<'_>) {
        if !self.integration.screen(&mut self.cx, env, from, request) {
            return;
        }

        self.cx.tenures.receive(from, request, env.now_ms);
        self.exchange.receive_request(&mut self.cx, from, request, self.integration.offered_ms(from));
        if self.returns.review(&mut self.cx, env, from, join::has_state(request)) {
            self.request_transition(&format!("{} may not return unfenced", self.cx.peers.name(from)));
        }

        // A node that has been a member of another partition may run resources before it has reported them.
        if join::has_state(request) != Some(false) && self.cx.account.evidence(from).is_none() {
            self.cx.account.note_join(from, env.now_ms);
        }

        if !self.returns.is_excluded(from) {
            self.integration.accept(&mut self.cx, env, from, request);
        }
    }

    fn receive_answer(&mut self, env: &Env<'_>, from: NodeId, answer: Element<'_>, local: &LocalState) {
        if answer.attr("join_ack_nack") != Some("true") {
            self.cx.out.log("The DC rejected this node's join request: incompatible feature set");
            return self.cx.out.push(Output::Exit);
        }

        let dc = self.cx.peers.name(from).to_string();
        self.exchange.note_acceptance(&mut self.cx, env);
        self.quorum_loss.end_pause(&self.cx, &mut self.transitions);
        throttle::report(&mut self.cx, env, &dc);
        self.admission.confirm(&mut self.cx, env, &dc, answer, local);

        // The DC that received the shutdown request may be gone, and the new DC does not know about it.
        if self.is_shutting_down() && self.role() == Role::Member {
            self.ask_to_leave(env);
        }
    }

    fn receive_confirmation(&mut self, env: &Env<'_>, from: NodeId, message: Element<'_>) {
        if !self.integration.receive_confirmation(&mut self.cx, env, from, message) {
            return;
        }

        let name = self.cx.peers.name(from).to_string();
        self.discarded.forget(&name);
        // This node has not seen its own departure, and the CIB may still have its history from before a reboot.
        if from == self.cx.config.id {
            self.lost_migrations.note_departure(env.cib, &name);
        }

        // A node that this DC has permitted to exit gets nothing to run, even if it joins once more.
        if !self.cx.peers.get(from).is_some_and(Peer::may_leave) {
            self.cx.account.note_join(from, env.now_ms);
        }

        if self.returns.note_confirmation(from, env.now_ms, join::busy_ms(message)) {
            let ours = join::known_actions(message).filter(|key| key.uuid == self.cx.config.uuid);
            let known = ours.map(|key| (key.transition, key.action)).collect();
            self.transitions.handle_forgotten_actions(&name, &known);
        }

        self.write_node_states(env, &[from], "do_state_transition");
        self.request_transition(&format!("{name} joined"));
    }

    /// The join goes on without the nodes that have not answered their offer. They are pending until they announce themselves
    /// again.
    pub(super) fn integration_expired(&mut self, env: &Env<'_>) {
        let silent = self.cx.peers.in_phase(Join::Offered);
        if !self.is_dc() || silent.is_empty() {
            return;
        }

        for id in &silent {
            self.cx.peers.set_phase(*id, Join::None);
            let name = self.cx.peers.name(*id);
            self.cx.out.log(format!("{name} did not answer the join offer within join-integration-timeout"));
        }

        if silent.contains(&self.cx.config.id) {
            return self.start_election(env);
        }
        self.write_node_states(env, &silent, "do_state_transition");
        self.request_transition("Join timed out");
    }

    /// If an accepted node has not confirmed, the join starts over.
    pub(super) fn finalization_expired(&mut self, env: &Env<'_>) {
        if let Some(id) = self.cx.peers.in_phase(Join::Acknowledged).first() {
            let name = self.cx.peers.name(*id);
            self.cx.out.log(format!(
                "{name} did not confirm its join within join-finalization-timeout: starting an election"
            ));
            self.start_election(env);
        }
    }

    /// Handles an administrator's request to shut down this node.
    pub fn handle_shutdown_request(&mut self, env: &Env<'_>) {
        if !self.is_shutting_down() {
            self.shutdown.begin(&mut self.cx, env);
            self.request_shutdown(env);
        }
    }

    /// Sends the shutdown request to the DC, and repeats it if the DC appears to have missed it.
    pub fn request_shutdown(&mut self, env: &Env<'_>) {
        match self.role() {
            Role::Starting => self.cx.out.push(Output::Exit),
            Role::Seeking | Role::Member | Role::Dc => self.ask_to_leave(env),
        }
        self.progress(env);
    }

    pub(super) fn ask_to_leave(&mut self, env: &Env<'_>) {
        shutdown::ask_to_leave(&mut self.cx, env);
        if self.is_dc() {
            let own = self.cx.config.id;
            shutdown::evacuate(&mut self.cx, env, &mut self.transitions, own);
        }
    }

    /// Exits without the DC's permission. The other nodes treat that as a failure, and fence this one.
    pub fn force_shutdown(&mut self) {
        self.cx.out.log(
            "Shutdown did not complete within shutdown-escalation: exiting with resources possibly active",
        );
        self.shutdown.exit(&mut self.cx);
    }

    /// Sets this node's capacity, and tells the DC if it has changed.
    pub fn set_throttle(&mut self, env: &Env<'_>, throttle: Throttle) {
        if self.throttle() == Some(throttle) {
            return;
        }

        self.note_throttle(self.cx.config.id, throttle);
        if let Some(dc) = self.dc_name().map(str::to_string) {
            throttle::report(&mut self.cx, env, &dc);
        }
        self.run_graphs(env);
    }

    fn note_throttle(&mut self, id: NodeId, throttle: Throttle) {
        self.cx.peers.set_throttle(id, throttle);
        self.transitions.set_job_limit(self.cx.peers.name(id), throttle.job_limit());
    }
}
