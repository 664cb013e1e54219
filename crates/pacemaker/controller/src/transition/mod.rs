//! Transitions: when the scheduler runs, and the graphs that are being executed.

mod attempts;
mod attribute_waits;
mod blocker;
pub mod event;
mod graph;
pub mod invariants;
mod job_limits;
mod lingering;
mod overtaking;
pub mod results;
mod ties;
mod unprobed;

use std::collections::BTreeSet;

use attempts::Attempts;
use attribute_waits::Waits;
use base::Task;
pub(crate) use blocker::{Blocker, Wait};
pub(crate) use graph::{Action, Graph, Kind, Purpose};
pub(crate) use lingering::Lingering;
use overtaking::Overtaking;
use unprobed::Unprobed;

use crate::context::{Context, Env};
use crate::evidence::Evidence;
use crate::leadership::Stake;
use crate::output::{Level, Outbox, Output};
use crate::timers::Timer;

/// How long scheduling waits for an attribute that we asked for to appear, in ms.
const ATTRIBUTE_WAIT_MS: u64 = 500;
/// Default of `cluster-recheck-interval`, in ms.
const DEFAULT_RECHECK_MS: u64 = 15 * 60_000;
/// How often the CIB is corrected before the scheduler runs on it regardless.
const CORRECTIONS_MAX: u32 = 5;
/// Delay before the next scheduler run after a refused action, in ms: the result may be the same.
const REFUSAL_PAUSE_MS: u64 = 2_000;

#[derive(Debug, Default)]
pub(crate) struct Transitions {
    /// The regular transition, moves of virtual IPs that overtake it, and urgent stops.
    graphs: Vec<Graph>,
    /// Why the scheduler must run again.
    wanted: Option<String>,
    /// Something has changed since `transition-delay` last started.
    restarts_delay: bool,
    /// The run of the scheduler for the next regular transition.
    scheduling: Option<u32>,
    last_run: u32,
    /// How often the CIB was corrected for the wanted run.
    corrections: u32,
    waits: Waits,
    attempts: Attempts,
    pub overtaking: Overtaking,
    pub unprobed: Unprobed,
}

impl Transitions {
    /// Aborts the regular transition, and has the scheduler run as soon as nothing blocks it. Only for the DC.
    pub fn request(&mut self, reason: &str) {
        self.request_next(reason);
        self.restarts_delay = true;
        self.overtaking.note_change();
        for graph in &mut self.graphs {
            graph.abort(reason);
        }
    }

    /// Has the scheduler run when the current transition is complete.
    pub fn request_next(&mut self, reason: &str) {
        self.wanted.get_or_insert_with(|| reason.to_string());
    }

    pub fn is_wanted(&self) -> bool {
        self.wanted.is_some()
    }

    /// Whether this is the latest transition, and no other is wanted.
    pub fn is_unchanged_since(&self, id: i32) -> bool {
        !self.is_wanted() && i64::from(self.last_run) == i64::from(id)
    }

    pub fn is_scheduling(&self) -> bool {
        self.scheduling.is_some()
    }

    pub fn blocker(&self, cx: &Context) -> Option<Blocker> {
        if !self.graphs.is_empty() {
            return Some(Blocker::Transition);
        }
        self.blocker_of_input(cx)
    }

    /// What blocks a scheduler run apart from the actions in flight.
    pub fn blocker_of_input(&self, cx: &Context) -> Option<Blocker> {
        if self.is_scheduling() {
            Some(Blocker::Scheduler)
        } else if cx.timers.is_set(Timer::TransitionDelay) {
            Some(Blocker::Delay)
        } else if cx.timers.is_set(Timer::Refusal) {
            Some(Blocker::Refusal)
        } else if cx.out.has_open_calls() {
            Some(Blocker::CibUpdates)
        } else if !self.waits.is_empty() {
            Some(Blocker::Attributes)
        } else {
            None
        }
    }

    /// Starts `transition-delay` again after a change, once no actions are in flight.
    pub fn restart_delay(&mut self, cx: &mut Context, env: &Env<'_>, is_urgent: bool) {
        if !self.restarts_delay || !self.graphs.is_empty() {
            return;
        }
        self.restarts_delay = false;
        match env.transition_delay_ms() {
            Some(delay_ms) if !is_urgent => cx.timers.start(Timer::TransitionDelay, env.now_ms, delay_ms),
            _ => cx.timers.stop(Timer::TransitionDelay),
        }
    }

    /// A correction that keeps failing must not prevent all recovery.
    pub fn may_correct_cib(&self) -> bool {
        self.corrections < CORRECTIONS_MAX
    }

    pub fn note_correction(&mut self) {
        self.corrections += 1;
    }

    /// Runs the scheduler for the wanted transition.
    pub fn schedule(&mut self, out: &mut Outbox) {
        let Some(reason) = self.wanted.take() else { return };
        out.log(format!("Calculating transition {}: {reason}", self.last_run + 1));
        self.scheduling = Some(self.run_scheduler(out));
        self.corrections = 0;
        self.overtaking = Overtaking::default();
    }

    /// Whether the scheduler should run now for the virtual IPs alone.
    pub fn prepare_overtaking(&mut self, cx: &mut Context, env: &Env<'_>) -> bool {
        // A transition that still releases actions could begin one that conflicts with the move.
        let is_draining = self.is_wanted() && self.graphs.iter().all(|graph| graph.aborted.is_some());
        is_draining && self.blocker_of_input(cx).is_none() && self.overtaking.prepare(cx, env, &self.graphs)
    }

    /// The wanted transition still follows when all actions have ended.
    pub fn schedule_overtaking(&mut self, out: &mut Outbox) {
        out.log(format!(
            "Calculating transition {}: virtual IPs do not wait for unrelated actions",
            self.last_run + 1
        ));
        self.scheduling = Some(self.run_scheduler(out));
        self.corrections = 0;
        self.overtaking.note_run();
    }

    /// Returns the number of the run.
    pub fn run_scheduler(&mut self, out: &mut Outbox) -> u32 {
        self.last_run += 1;
        out.push(Output::Schedule(self.last_run));
        self.last_run
    }

    /// The scheduler has answered, and wants to run again after `recheck_ms`. Returns whether that run was awaited.
    pub fn end_run(&mut self, cx: &mut Context, env: &Env<'_>, run: u32, recheck_ms: Option<u64>) -> bool {
        if self.scheduling != Some(run) {
            return false;
        }
        self.scheduling = None;
        cx.timers.stop(Timer::DeferredTransition);

        let interval_ms = env.options().interval_ms("cluster-recheck-interval").unwrap_or(DEFAULT_RECHECK_MS);
        let regular_ms = (interval_ms > 0).then_some(interval_ms);
        match recheck_ms.into_iter().chain(regular_ms).min() {
            Some(wait_ms) => cx.timers.start(Timer::Recheck, env.now_ms, wait_ms.max(1)),
            None => cx.timers.stop(Timer::Recheck),
        }
        true
    }

    pub fn fail_run(&mut self, cx: &mut Context, env: &Env<'_>, run: u32, reason: &str) {
        if self.scheduling == Some(run) {
            self.scheduling = None;
            cx.timers.start(Timer::Recheck, env.now_ms, DEFAULT_RECHECK_MS);
            cx.out.log_at(Level::Error, format!("Could not calculate transition {run}: {reason}"));
        }
    }

    /// Stops waiting for anything that needs Corosync.
    pub fn forget_waits(&mut self, cx: &mut Context) {
        self.scheduling = None;
        self.waits.clear();
        cx.out.abandon_calls();
        cx.timers.stop(Timer::Membership);
        cx.timers.stop(Timer::Refusal);
    }

    /// Sets a transient attribute that the next scheduler run must see.
    pub fn set_attribute(&mut self, cx: &mut Context, env: &Env<'_>, node: &str, name: &str, value: String) {
        self.await_attribute(cx, env, node, name);
        cx.out.set_attribute(node, name, value);
    }

    pub fn await_attribute(&mut self, cx: &Context, env: &Env<'_>, node: &str, name: &str) {
        let id = cx.peers.by_name(node).map_or_else(|| node.to_string(), |peer| peer.id.to_string());
        self.waits.add(&id, name, env.now_ms + ATTRIBUTE_WAIT_MS);
    }

    pub fn attribute_deadline_ms(&self) -> Option<u64> {
        self.waits.next_ms()
    }

    pub fn expire_attributes(&mut self, now_ms: u64) {
        self.waits.expire(now_ms);
    }

    pub fn action_deadline_ms(&self) -> Option<u64> {
        self.graphs.iter().filter_map(Graph::deadline_ms).chain(self.attempts.deadline_ms()).min()
    }

    pub fn graphs(&self) -> &[Graph] {
        &self.graphs
    }

    pub fn graph(&self, id: i32) -> Option<&Graph> {
        self.graphs.iter().find(|graph| graph.id == id)
    }

    pub fn graph_mut(&mut self, id: i32) -> Option<&mut Graph> {
        self.graphs.iter_mut().find(|graph| graph.id == id)
    }

    pub fn begin(&mut self, graph: Graph) {
        self.graphs.push(graph);
    }

    /// Removes and logs a graph if nothing more will happen in it.
    pub fn take_if_over(&mut self, out: &mut Outbox, id: i32) -> Option<Graph> {
        let place = self.graphs.iter().position(|graph| graph.id == id && graph.is_over())?;
        let graph = self.graphs.remove(place);
        log_end(out, &graph);
        Some(graph)
    }

    pub fn has(&self, purpose: Purpose) -> bool {
        self.graphs.iter().any(|graph| graph.purpose == purpose)
    }

    pub fn discard(&mut self, purpose: Purpose) {
        self.graphs.retain(|graph| graph.purpose != purpose);
    }

    /// Drops everything that only a DC may do.
    pub fn step_down(&mut self) {
        self.graphs.retain(|graph| graph.purpose == Purpose::QuorumLoss);
        self.attempts = Attempts::default();
    }

    pub fn stake(&self) -> Stake {
        let transitions = self.graphs.iter().filter(|graph| graph.purpose == Purpose::Goal);
        let mut in_flight = transitions.flat_map(|graph| graph.running()).peekable();
        if in_flight.peek().is_none() {
            Stake::Nothing
        } else if in_flight.any(|action| action.operation == Task::Fence) {
            Stake::Fencing
        } else {
            Stake::Transition
        }
    }

    pub fn set_job_limit(&mut self, node: &str, limit: usize) {
        for graph in &mut self.graphs {
            graph.slots.set_job_limit(node, limit);
        }
    }

    /// Fails the actions in flight that run on a node or go through it, since they can no longer complete.
    pub fn fail_actions_on(&mut self, node: &str) {
        for graph in &mut self.graphs {
            graph.fail_node(node);
        }
        self.attempts.end_those_of(node);
    }

    /// Fails or repeats the actions that were sent to a node before it crashed, except those that it knows by transition and id.
    pub fn handle_forgotten_actions(&mut self, node: &str, known: &BTreeSet<(i32, i32)>) {
        for graph in &mut self.graphs {
            let sent =
                graph.running().filter(|action| action.kind == Kind::Resource && action.host() == node);
            let lost: Vec<i32> =
                sent.map(|action| action.id).filter(|id| !known.contains(&(graph.id, *id))).collect();
            for id in lost {
                graph.repeat_or_fail(id);
            }
        }
        self.attempts.end_those_of(node);
    }

    /// Releases what waits for a node to be down. Returns whether a transition was fencing it.
    pub fn note_node_down(&mut self, node: &str, _proof: Evidence) -> bool {
        let mut was_planned = false;
        for graph in &mut self.graphs {
            graph.holders.forget(node);
            was_planned |= graph.confirm_fencing_of(node);
        }
        was_planned
    }

    /// Fails an action that was not sent, and aborts its transition.
    pub fn skip(&mut self, transition: i32, id: i32, reason: &str) {
        if let Some(graph) = self.graph_mut(transition) {
            graph.confirm(id, true);
            graph.abort(reason);
        }
    }

    /// Skips an action that violates an invariant, and runs the scheduler again after a delay.
    pub fn refuse(&mut self, cx: &mut Context, env: &Env<'_>, transition: i32, id: i32, objection: &str) {
        self.skip(transition, id, "Action refused");
        cx.timers.start_unless_set(Timer::Refusal, env.now_ms, REFUSAL_PAUSE_MS);
        let text = format!(
            "BROKEN INVARIANT: {objection}. Refusing the action and recalculating the transition. This \
             is a bug: please report it with the newest file in /var/lib/pacemaker/pengine"
        );
        cx.out.log_at(Level::Error, text);
    }

    pub fn attempts(&self) -> &Attempts {
        &self.attempts
    }

    pub fn follow_attempts(&mut self, cx: &mut Context, env: &Env<'_>) {
        for graph in &mut self.graphs {
            self.attempts.detach_from(cx, env, graph);
        }
        if self.attempts.expire(env.now_ms) {
            self.request("Remote connection attempt lost");
        }
    }
}

fn log_end(out: &mut Outbox, graph: &Graph) {
    if let Some(reason) = &graph.aborted {
        out.log(format!("Transition {} aborted: {reason}", graph.id));
    }
    let (level, end) = match (graph.is_complete(), &graph.aborted) {
        (true, _) => (Level::Notice, "Complete"),
        (false, Some(_)) => (Level::Notice, "Stopped"),
        (false, None) => (Level::Warning, "Terminated"),
    };
    let incomplete = graph.incomplete();
    let complete = graph.len() - incomplete;
    let source = graph.source().map(|path| format!(", Source={path}")).unwrap_or_default();
    let text =
        format!("Transition {} (Complete={complete}, Incomplete={incomplete}{source}): {end}", graph.id);
    out.log_at(level, text);
}
