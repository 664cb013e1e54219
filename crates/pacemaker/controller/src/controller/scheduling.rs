//! From a change of the CIB to the next transition.

use base::{CibError, NodeId};
use xml::{Document, Element};

use super::Controller;
use crate::evidence::Exchange;
use crate::fencing::has_fencing;
use crate::isolation::{Eviction, QuorumLoss};
use crate::membership::{Join, Quorum, names};
use crate::status::{absent, clock, facts, node_states, nodes};
use crate::timers::Timer;
use crate::transition::invariants::ActiveNodes;
use crate::transition::results::Results;
use crate::transition::{Blocker, Graph, Kind, Purpose, event};
use crate::{Env, OperationResult, throttle};

impl Controller {
    /// Requests a scheduler run, which starts as soon as nothing blocks it.
    pub fn request_transition(&mut self, reason: &str) {
        if self.is_dc() {
            self.transitions.request(reason);
        }
    }

    /// Handles a wall clock step, which may change the result of rules and failure expiry.
    pub fn handle_clock_set(&mut self, env: &Env<'_>) {
        self.request_transition("System clock changed");
        self.progress(env);
    }

    /// Whether [`Controller::handle_cib_change`] needs the patch.
    pub fn reads_changes(&self) -> bool {
        self.is_dc() || self.transitions.has(Purpose::QuorumLoss)
    }

    /// Handles an applied CIB change; `env.cib` is the resulting state and `patch` the diff. `is_replaced`: the status
    /// section was replaced by that of another copy.
    pub fn handle_cib_change(&mut self, env: &Env<'_>, patch: Option<Element<'_>>, is_replaced: bool) {
        debug_assert!(patch.is_some() || !self.reads_changes(), "Unprocessed CIB change");
        names::follow(&mut self.cx, env);
        self.exchange.follow_status(&mut self.cx, env);
        self.transitions.unprobed.follow_roles(&self.cx, env);
        if !self.is_dc() {
            self.discarded.follow(&self.cx, env.cib);
        }

        if let Some(patch) = patch {
            self.read_change(env, patch, is_replaced);
        }
        self.progress(env);
    }

    fn read_change(&mut self, env: &Env<'_>, patch: Element<'_>, is_replaced: bool) {
        if self.is_dc() {
            self.results().read_change(env, patch, is_replaced);
            if self.has_wrong_facts(env) {
                self.request_transition("DC or quorum in the CIB is out of date");
            }
        } else if self.transitions.has(Purpose::QuorumLoss) {
            for result in event::digest(patch, env.cib, &[]).results {
                self.results().handle_as_member(&result);
            }
        }
    }

    /// Call before this node executes an action of a transition that runs on the node `from`.
    pub fn note_action(&mut self, from: NodeId) {
        if from != self.cx.config.id {
            self.quorum_loss.yield_to_dc(&self.cx, &mut self.transitions);
        }
    }

    /// A result of an operation that was sent to us directly.
    pub fn handle_result(&mut self, env: &Env<'_>, result: &OperationResult) {
        if self.is_dc() {
            self.results().handle(env, result);
        } else {
            self.results().handle_as_member(result);
        }
    }

    pub(super) fn results(&mut self) -> Results<'_> {
        Results {
            cx: &mut self.cx,
            transitions: &mut self.transitions,
            counts_failures: self.final_stop.is_none(),
        }
    }

    /// Handles replacement of the CIB, including its status section, by a joining node's newer copy or by an administrator.
    /// Call before [`Controller::handle_cib_change`].
    ///
    /// That copy's node states are stale or missing. Scheduling on it would start resources that already run, so the DC
    /// waits until all nodes have reported their resources.
    pub fn handle_cib_replaced(&mut self, env: &Env<'_>, before: &Document) {
        let is_established = self.is_dc() && self.cx.peers.is_in_phase(self.cx.config.id, Join::Confirmed);
        self.discarded.collect(&self.cx, before, env.cib, is_established);
        self.exchange.note_replacement();
        if !self.is_dc() {
            return;
        }

        self.cx.out.log("The CIB was replaced: requesting resource history from all nodes");
        facts::write(&mut self.cx, env, self.has_watchdog);
        node_states::delete_attributes_of_absent(&mut self.cx, env.cib);

        // A node that is still joining has not confirmed yet, and will do so on top of the new copy.
        for id in self.cx.peers.in_phase(Join::Confirmed) {
            self.integration.offer(&mut self.cx, env, id);
        }
        self.request_transition("CIB replaced");
    }

    /// A node's full copy of the CIB has arrived; `env.cib` is the result.
    pub fn handle_copy(&mut self, env: &Env<'_>, from: NodeId) {
        if self.integration.receive_copy(&mut self.cx, env, from) {
            self.exchange.receive_copy(&mut self.cx, from, env.cib, self.integration.offered_ms(from));
            self.progress(env);
        }
    }

    /// Handles the reply to one of our CIB changes.
    pub fn handle_cib_reply(&mut self, env: &Env<'_>, call: u32, error: Option<CibError>) {
        self.cx.out.close_call(call);
        if let Some(error) = error.filter(|error| *error != CibError::NotFound) {
            self.cx.out.log(format!("CIB update failed: {error}"));
        }
        self.progress(env);
    }

    /// Whether a node has to stop resources before it may join.
    pub(super) fn is_evicting(&self) -> bool {
        self.eviction.is_some() || self.transitions.graphs().iter().any(Graph::is_urgent)
    }

    /// Whether those stops run on a node whose controller has restarted. It reports their results only after it has joined.
    pub(super) fn evicts_restarted_node(&self) -> bool {
        let urgent = self.transitions.graphs().iter().filter(|graph| graph.is_urgent());
        let mut hosts = urgent.flat_map(Graph::running).filter_map(|it| self.cx.peers.by_name(it.host()));
        hosts.any(|peer| self.returns.is_awaited(peer.id))
    }

    pub(super) fn blocker(&self, env: &Env<'_>) -> Option<Blocker> {
        let peers = &self.cx.peers;
        if peers.next_return_ms().is_some() {
            Some(Blocker::Return)
        } else if self.is_evicting() || self.quorum_loss.is_awaited(&self.cx) {
            Some(Blocker::IsolatedStops)
        } else if !peers.are_integrated() {
            Some(Blocker::Join)
        } else if self.cx.timers.is_set(Timer::Membership) {
            Some(Blocker::Membership)
        } else if let Some(blocker) = self.transitions.blocker(&self.cx) {
            Some(blocker)
        } else if self.transitions.is_wanted() && self.returns.awaits_earlier_actions(&self.cx, env.cib) {
            Some(Blocker::EarlierActions)
        } else {
            None
        }
    }

    pub(super) fn schedule_if_ready(&mut self, env: &Env<'_>) {
        self.transitions.restart_delay(&mut self.cx, env, self.final_stop.is_some());
        let overtakes = match self.blocker(env) {
            None => false,
            Some(Blocker::Transition | Blocker::EarlierActions)
                if self.may_overtake() && self.transitions.prepare_overtaking(&mut self.cx, env) =>
            {
                true
            }
            Some(_) => return,
        };

        if !self.transitions.is_wanted() {
            if self.cx.timers.is_set(Timer::DeferredTransition) {
                return;
            }

            // Nothing is left to do, so the excluded nodes could not or need not be fenced. Upstream lets them join too.
            for id in self.returns.admit_all() {
                self.integration.offer(&mut self.cx, env, id);
            }
            return;
        }

        self.exchange.take_charge();
        names::follow(&mut self.cx, env);
        absent::complete_account(&mut self.cx, env);
        Exchange::broadcast(&mut self.cx, env);

        if self.transitions.may_correct_cib() && self.correct_cib(env) {
            self.transitions.note_correction();
        } else if let Some(eviction) = Eviction::of_later_copies(&mut self.cx, env, &mut self.transitions) {
            self.eviction = Some(eviction);
        } else if overtakes {
            self.transitions.schedule_overtaking(&mut self.cx.out);
        } else {
            self.transitions.schedule(&mut self.cx.out);
        }
    }

    fn may_overtake(&self) -> bool {
        self.final_stop.is_none() && !self.is_fencing_pending()
    }

    /// Writes by other nodes, or an adopted copy, may show an absent node as online or the cluster as inquorate. Returns
    /// whether anything had to be corrected.
    fn correct_cib(&mut self, env: &Env<'_>) -> bool {
        let mut has_corrected = false;
        if self.final_stop.is_none() {
            has_corrected |= clock::redate_failures(&mut self.cx, env, &mut self.transitions);
            has_corrected |= nodes::reconcile(&mut self.cx, env);
            has_corrected |= self.integration.ask_for_missing_states(&mut self.cx, env);
        }

        if self.has_wrong_facts(env) {
            facts::write(&mut self.cx, env, self.has_watchdog);
            has_corrected = true;
        }

        let mut wrong = node_states::wrong(&self.cx, env);
        if self.final_stop.is_none() {
            has_corrected |= self.discarded.restore(&mut self.cx, env);
            has_corrected |= absent::correct_remote_nodes(&mut self.cx, env);
            wrong.extend(absent::correct_cluster_nodes(&mut self.cx, env));
        }
        wrong.sort();
        wrong.dedup();
        self.write_node_states(env, &wrong, "check_join_state");
        has_corrected || !wrong.is_empty()
    }

    fn has_wrong_facts(&self, env: &Env<'_>) -> bool {
        self.final_stop.is_none() && facts::are_wrong(&self.cx, env.cib, self.has_watchdog)
    }

    /// The input CIB for a scheduler run.
    #[must_use]
    pub fn scheduler_input(&self, env: &Env<'_>, run: u32) -> Document {
        let cib = env.cib;
        if self.quorum_loss.awaits(run) {
            return QuorumLoss::scheduler_input(&self.cx, cib);
        }
        if let Some(eviction) = self.eviction.as_ref().filter(|eviction| eviction.awaits(run)) {
            return eviction.scheduler_input(cib);
        }
        if let Some(final_stop) = &self.final_stop {
            return final_stop.scheduler_input(&self.cx.config, cib);
        }

        let mut input = cib.clone();
        if self.cx.quorum == Quorum::Lost {
            input.set_attr(input.root(), "no-quorum-panic", "1");
        }
        self.transitions.attempts().hide_nodes(&mut input);
        self.lost_migrations.hide_outdated(&mut input, has_fencing(&env.options()));

        let unclean = absent::unclean(&self.cx, env).into_iter().map(|peer| peer.id);
        for id in unclean.chain(self.returns.excluded()) {
            absent::show_unclean(&mut input, id);
        }
        input
    }

    /// Handles the scheduler's result: the graph, and when to recheck (ms from now).
    pub fn handle_graph(&mut self, env: &Env<'_>, run: u32, graph: &Document, recheck_ms: Option<u64>) {
        if self.take_urgent_graph(env, run, graph) {
            return self.progress(env);
        }
        if !self.transitions.end_run(&mut self.cx, env, run, recheck_ms) {
            return;
        }

        // If the input changed during the run, the graph may be stale: rerun the scheduler instead of executing it.
        if self.is_dc() && !self.transitions.is_wanted() {
            // A quorum device can give quorum without a join.
            self.cx.use_own_copy();
            let graph = self.read_graph(env, run as i32, graph);
            self.begin_regular_graph(env, graph);
        } else if self.is_dc() && self.transitions.overtaking.is_current() && self.may_overtake() {
            let whole = self.read_graph(env, run as i32, graph);
            if self.deferral_ms(env, &whole).is_none()
                && let Some(moves) = self.transitions.overtaking.reduce(whole, graph)
            {
                self.begin_graph(moves);
            }
        }
        self.progress(env);
    }

    /// The scheduler failed; retry at the next recheck.
    pub fn handle_scheduler_failure(&mut self, env: &Env<'_>, run: u32, reason: &str) {
        if self.take_urgent_graph(env, run, &Document::new("transition_graph")) {
            return self.progress(env);
        }
        self.transitions.fail_run(&mut self.cx, env, run, reason);
    }

    /// Consumes the scheduler's result if it is for the stops of an isolated node.
    fn take_urgent_graph(&mut self, env: &Env<'_>, run: u32, graph: &Document) -> bool {
        if let Some(eviction) = self.eviction.take_if(|eviction| eviction.awaits(run)) {
            self.begin_graph(eviction.into_graph(graph));
            return true;
        }

        if !self.quorum_loss.awaits(run) {
            return false;
        }
        if let Some(graph) = self.quorum_loss.take_graph(&self.cx, env, &self.transitions, graph) {
            self.begin_graph(graph);
        }
        true
    }

    fn read_graph(&mut self, env: &Env<'_>, id: i32, xml: &Document) -> Graph {
        let mut graph = match self.returns.reduce_to_probes(&self.cx.peers, xml, id) {
            Some((probes, nodes)) => {
                self.cx.out.log(format!(
                    "Transition {id} only probes: the state of resources on {nodes} is unknown"
                ));
                // A deferred graph is calculated again by its timer. Asking now would keep the scheduler spinning.
                if self.deferral_ms(env, &probes).is_none() {
                    self.transitions.request_next(&format!("Probed {nodes}"));
                }
                probes
            }
            // An isolated node has no peers to fence or shut down.
            None => Graph::read_some(xml, id, |action| {
                self.final_stop.is_none() || action.kind != Kind::Controller
            }),
        };
        graph.holders = ActiveNodes::of(env.cib, &graph.activations());
        self.transitions.unprobed.hold_actions(&mut self.cx, env, &mut graph);
        self.transitions.attempts().hold_actions(&mut graph);
        graph
    }

    fn begin_regular_graph(&mut self, env: &Env<'_>, graph: Graph) {
        if let Some(final_stop) = &mut self.final_stop {
            final_stop.note_answer();
            if !graph.has_orders() {
                return final_stop.exit_or_retry(&mut self.cx, env);
            }
        }

        if let Some(left_ms) = self.deferral_ms(env, &graph) {
            let id = graph.id;
            let nodes = if graph.fences() { "nodes scheduled for fencing" } else { "further nodes" };
            self.cx.out.log(format!("Deferring transition {id}: {nodes} may be about to join"));
            self.cx.timers.start(Timer::DeferredTransition, env.now_ms, left_ms);
        } else if graph.len() > 0 {
            self.begin_graph(graph);
        }
    }

    /// How long a graph must wait for nodes that may be about to join, because it would fence them or start what they run.
    fn deferral_ms(&self, env: &Env<'_>, graph: &Graph) -> Option<u64> {
        let left_ms = self.cx.quorum.grace_left_ms(env.now_ms)?;
        (graph.fences() || !graph.activations().is_empty()).then_some(left_ms)
    }

    fn begin_graph(&mut self, mut graph: Graph) {
        throttle::limit_jobs(&self.cx, &self.integration, self.is_instant, &mut graph);
        self.transitions.begin(graph);
    }
}
