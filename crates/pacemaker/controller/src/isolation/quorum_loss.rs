//! Without fencing, a partition that loses quorum immediately stops the resources that require it.
//!
//! With fencing disabled, only timing keeps a resource from running in both partitions. A node that loses quorum therefore
//! does not elect or join a DC first: it stops its own resources, in the order that the constraints require. Stops that
//! depend on another node's stop are left to the partition's DC. The quorate partition starts slightly later
//! ([`delay_takeover`]).
//!
//! A node that stalled while the others continued had no quorum either, and learns that when it rejoins. It immediately
//! stops the resources that they may have started, until their DC sends it an action or accepts it.

use base::{NodeId, Task};
use cib_model::ClusterOptions;
use xml::Document;

use super::views::show_only;
use crate::Output;
use crate::active::{has_one_promoted, runs_once};
use crate::context::{Context, Env};
use crate::fencing::has_fencing;
use crate::membership::fences_without_quorum;
use crate::timers::Timer;
use crate::transition::{Action, Graph, Purpose, Transitions};

/// How long after the new ring the quorate partition waits before it recovers from an unexpected node loss, in ms. The lost
/// node detects the loss earlier (the simulator measures this); the delay covers its scheduler run and its stops.
const HEAD_START_MS: u64 = 60;

/// The state of the reaction to a quorum loss.
#[derive(Debug, Default)]
pub(crate) struct QuorumLoss {
    /// The scheduler run that determines what this node must stop.
    scheduler_run: Option<u32>,
    /// This node stalled, the others continued without it, and their DC has not accepted it again.
    is_after_pause: bool,
    /// The others may have taken over local resources, and this node has no DC yet to report that to.
    has_stalled: bool,
}

impl QuorumLoss {
    /// Whether this node or a lost one has yet to stop its resources, so that nothing may start.
    pub fn is_awaited(&self, cx: &Context) -> bool {
        self.scheduler_run.is_some() || cx.timers.is_set(Timer::HeadStart)
    }

    pub fn awaits(&self, scheduler_run: u32) -> bool {
        self.scheduler_run == Some(scheduler_run)
    }

    pub fn has_stalled(&self) -> bool {
        self.has_stalled
    }

    pub fn note_pause(&mut self) {
        self.has_stalled = true;
        self.is_after_pause = true;
    }

    pub fn note_dc(&mut self) {
        self.has_stalled = false;
    }

    /// Applies `no-quorum-policy` to this node.
    pub fn begin(
        &mut self,
        cx: &mut Context,
        env: &Env<'_>,
        transitions: &mut Transitions,
        has_watchdog: bool,
    ) {
        cx.timers.stop(Timer::HeadStart);

        let options = env.options();
        if fences_without_quorum(&options) && has_watchdog {
            cx.out.push(Output::SelfFence);
        }

        // With fencing, nothing starts elsewhere before this node is down, and quorum may return before its DC acts.
        let is_left_to_dc = has_fencing(&options) || env.transition_delay_ms().is_some();
        if !is_left_to_dc && stops_without_quorum(&options) {
            cx.out.log("Quorum lost: immediately stopping local resources that require quorum");
            self.scheduler_run = Some(transitions.run_scheduler(&mut cx.out));
        }
    }

    /// `others` nodes continued without this one. If they had quorum, this node had none, and without fencing they did not
    /// wait for it. In a two-node cluster both have quorum, and only the peer knows what it has started.
    pub fn stop_after_stall(
        &mut self,
        cx: &mut Context,
        env: &Env<'_>,
        transitions: &mut Transitions,
        others: usize,
    ) {
        let is_stopping = self.scheduler_run.is_some() || transitions.has(Purpose::QuorumLoss);
        let had_quorum = 2 * others <= cx.config.nodes.len();
        if !self.is_after_pause || had_quorum || is_stopping || !is_taken_over_unseen(cx, env) {
            return;
        }

        cx.out.log(
            "This node was temporarily without quorum: immediately stopping resources that other nodes \
             may have started",
        );
        self.scheduler_run = Some(transitions.run_scheduler(&mut cx.out));
    }

    /// Leaves the remaining stops after a stall to the DC, which knows what has been taken over. If both went on, their
    /// actions would interleave, and an instance could be demoted after the notification that its demotion is complete.
    pub fn yield_to_dc(&mut self, cx: &Context, transitions: &mut Transitions) {
        if self.is_after_pause && cx.quorum.is_held() {
            self.scheduler_run = None;
            transitions.discard(Purpose::QuorumLoss);
        }
    }

    /// The DC has had this node stop the resources that run elsewhere and has accepted it, so the DC is in control again.
    pub fn end_pause(&mut self, cx: &Context, transitions: &mut Transitions) {
        self.yield_to_dc(cx, transitions);
        self.is_after_pause = false;
    }

    /// Quorum is back. Returns whether stops were left; the others may have started those resources, so their DC decides.
    pub fn end(&mut self, transitions: &mut Transitions) -> bool {
        self.scheduler_run = None;
        if !transitions.has(Purpose::QuorumLoss) {
            return false;
        }
        transitions.discard(Purpose::QuorumLoss);
        self.has_stalled = true;
        true
    }

    /// The CIB as it would be once this partition has settled.
    pub fn scheduler_input(cx: &Context, cib: &Document) -> Document {
        let mut members: Vec<NodeId> =
            cx.peers.all().filter(|peer| peer.is_member()).map(|peer| peer.id).collect();
        // After a stall, the partition without quorum was this node alone.
        if cx.quorum.is_held() {
            members.retain(|id| *id == cx.config.id);
        }

        let mut view = cib.clone();
        view.set_attr(view.root(), "have-quorum", "0");
        show_only(&mut view, &members, |_| !cx.quorum.is_held());
        view
    }

    /// Reduces the scheduler's result to the stops that this node performs by itself, if they are still needed.
    pub fn take_graph(
        &mut self,
        cx: &Context,
        env: &Env<'_>,
        transitions: &Transitions,
        graph: &Document,
    ) -> Option<Graph> {
        let scheduler_run = self.scheduler_run.take()?;
        if cx.quorum.is_held() && !self.is_after_pause {
            return None;
        }

        let mut graph = Graph::read_some(graph, scheduler_run as i32, |action| {
            // With quorum, resources that may run in both places keep running.
            action.gives_up() && !(cx.quorum.is_held() && is_shared(env, action))
        });
        // The rest is left to the DC of this partition.
        graph.keep_to(&cx.config.name);
        graph.hold(|action| transitions.graphs().iter().any(|other| other.is_running(action)));
        graph.purpose = Purpose::QuorumLoss;
        Some(graph)
    }
}

/// Whether an action gives up something that several nodes may hold at once.
fn is_shared(env: &Env<'_>, action: &Action) -> bool {
    let Some(resource) = action.resource() else { return false };
    let is_only_promoted = *action.subject() == Task::Demote && has_one_promoted(env, resource);
    !runs_once(env.cib, resource) && !is_only_promoted
}

/// Nodes were lost unexpectedly. They may be alive in another partition and stopping their resources. Fencing ensures
/// that they are down; without fencing they get a head start. In a two-node cluster both keep quorum and nothing is
/// stopped.
pub(crate) fn delay_takeover(cx: &mut Context, env: &Env<'_>) {
    if is_taken_over_unseen(cx, env) {
        cx.timers.start(Timer::HeadStart, env.now_ms, HEAD_START_MS);
    }
}

/// Whether the quorate partition takes over a lost node's resources without fencing it, relying on the node to stop
/// them.
fn is_taken_over_unseen(cx: &Context, env: &Env<'_>) -> bool {
    let options = env.options();
    !has_fencing(&options) && cx.config.nodes.len() > 2 && stops_without_quorum(&options)
}

/// Whether `no-quorum-policy` asks for anything to be stopped.
fn stops_without_quorum(options: &ClusterOptions) -> bool {
    let policy = options.get("no-quorum-policy").unwrap_or_default();
    !["ignore", "freeze"].iter().any(|keeps| policy.eq_ignore_ascii_case(keeps))
}
