//! The controller's parts, its state as others see it, and its timers.
//!
//! The other files of this module route the inputs: `membership` the changes of the ring and the process group, `messages`
//! those of other controllers, `scheduling` those of the CIB and the scheduler, and `dispatch` actions and fencing results.

mod dispatch;
mod membership;
mod messages;
mod scheduling;

use std::collections::BTreeSet;

use base::NodeId;
use xml::Document;

use crate::context::{Config, Context, Env};
use crate::evidence::Exchange;
use crate::fencing::Fencings;
use crate::isolation::{Eviction, FinalStop, QuorumLoss, Tenures};
use crate::join::{self, Admission, Integration};
use crate::leadership::{Leadership, Role};
use crate::lost_migrations::LostMigrations;
use crate::membership::{Peer, Returns};
use crate::output::Output;
use crate::shutdown::{Handover, Shutdown};
use crate::shutdown_locks;
use crate::status::absent::Discarded;
use crate::status::node_states;
use crate::throttle::{self, IsInstant, Throttle};
use crate::timers::Timer;
use crate::transition::{Lingering, Transitions, Wait};

/// The controller's state in upstream's terms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Starting,
    Election,
    Pending,
    NotDc,
    Integration,
    Transition,
    Scheduling,
    Idle,
}

impl State {
    fn name(self) -> &'static str {
        match self {
            State::Starting => "S_STARTING",
            State::Election => "S_ELECTION",
            State::Pending => "S_PENDING",
            State::NotDc => "S_NOT_DC",
            State::Integration => "S_INTEGRATION",
            State::Transition => "S_TRANSITION_ENGINE",
            State::Scheduling => "S_POLICY_ENGINE",
            State::Idle => "S_IDLE",
        }
    }
}

/// The controller of one node.
#[derive(Debug)]
pub struct Controller {
    cx: Context,
    leadership: Leadership,
    admission: Admission,
    integration: Integration,
    returns: Returns,
    lost_migrations: LostMigrations,
    /// Nodes that the process group has lost, and that Corosync's membership still lists.
    unreported_losses: BTreeSet<NodeId>,
    exchange: Exchange,
    discarded: Discarded,
    transitions: Transitions,
    lingering: Lingering,
    wait: Wait,
    fencings: Fencings,
    quorum_loss: QuorumLoss,
    eviction: Option<Eviction>,
    /// Set when Corosync is permanently gone.
    final_stop: Option<FinalStop>,
    shutdown: Shutdown,
    handover: Handover,
    /// SBD runs on this node.
    has_watchdog: bool,
    is_instant: Option<IsInstant>,
    logged_state: State,
}

impl Controller {
    pub fn new(config: Config) -> Self {
        Controller {
            cx: Context::new(config),
            leadership: Leadership::default(),
            admission: Admission::new(),
            integration: Integration::default(),
            returns: Returns::default(),
            lost_migrations: LostMigrations::default(),
            unreported_losses: BTreeSet::new(),
            exchange: Exchange::default(),
            discarded: Discarded::default(),
            transitions: Transitions::default(),
            lingering: Lingering::default(),
            wait: Wait::default(),
            fencings: Fencings::default(),
            quorum_loss: QuorumLoss::default(),
            eviction: None,
            final_stop: None,
            shutdown: Shutdown::NotRequested,
            handover: Handover::default(),
            has_watchdog: false,
            is_instant: None,
            logged_state: State::Starting,
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.cx.out.pop()
    }

    /// When [`Controller::handle_timeout`] is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        let timers = Timer::ALL.into_iter().filter(|timer| *timer != Timer::Recheck || self.is_dc());
        timers.filter_map(|timer| self.deadline_ms(timer)).min()
    }

    fn deadline_ms(&self, timer: Timer) -> Option<u64> {
        match timer {
            Timer::Return => self.cx.peers.next_return_ms(),
            Timer::Attribute => self.transitions.attribute_deadline_ms(),
            Timer::Action => {
                self.transitions.action_deadline_ms().into_iter().chain(self.returns.poll_timeout()).min()
            }
            _ => self.cx.timers.get(timer),
        }
    }

    pub fn handle_timeout(&mut self, env: &Env<'_>) {
        for timer in Timer::ALL {
            if self.deadline_ms(timer).is_some_and(|at_ms| at_ms <= env.now_ms) {
                self.cx.timers.stop(timer);
                self.expire(env, timer);
            }
        }
        self.progress(env);
    }

    fn expire(&mut self, env: &Env<'_>, timer: Timer) {
        match timer {
            Timer::Wait => {
                if let Some(text) = self.scheduling_wait() {
                    self.cx.out.log(text);
                }
            }
            Timer::Seek => {
                if self.leadership.seek_expired() {
                    self.start_election(env);
                }
            }
            Timer::Rejoin => {
                if self.is_led_by_foreign() {
                    self.cx.out.log("The fencing of this node was reported after its restart: joining again");
                    join::announce(&mut self.cx, env, false);
                }
            }
            // A controller that hangs must not leave the cluster without a DC.
            Timer::Election => {
                self.cx.out.log("Election timed out: becoming DC without the missing votes");
                self.take_over(env);
            }
            Timer::Finalization => self.finalization_expired(env),
            Timer::Escalation => self.shutdown = Shutdown::Overdue,
            Timer::DeferredTransition => self.request_transition("Absent nodes did not join"),
            Timer::Integration => self.integration_expired(env),
            Timer::Copy => self.integration.copy_expired(&mut self.cx, env),
            // These only block the scheduler while they run.
            Timer::TransitionDelay | Timer::Membership | Timer::HeadStart => {}
            Timer::Return => {
                for name in self.cx.peers.give_up_returns(env.now_ms) {
                    self.cx.out.log(format!(
                        "The controller on {name} did not return in time: scheduling without it"
                    ));
                }
            }
            Timer::Attribute => self.transitions.expire_attributes(env.now_ms),
            Timer::StopRetry => {
                if let Some(final_stop) = &mut self.final_stop {
                    final_stop.next_round();
                }
                self.request_transition("Retrying failed stop");
            }
            Timer::Witness => {
                self.handover.give_up();
                self.request_transition("No other node has answered");
            }
            Timer::Overtaking => self.transitions.overtaking.note_due(),
            Timer::Refusal => self.request_transition("Action refused"),
            Timer::Recheck => self.request_transition("Cluster recheck timer expired"),
            Timer::Action => {
                if self.results().expire(env) {
                    self.request_transition("Action lost");
                }
            }
        }
    }

    /// Advances the join, the transition and the next scheduler run as far as possible.
    fn progress(&mut self, env: &Env<'_>) {
        // If the wait resumed when a node is lost again, it would delay only the DC's side of a fence race.
        if self.cx.are_all_nodes_running() {
            self.cx.quorum.end_grace();
        }
        if self.is_dc() {
            Exchange::broadcast(&mut self.cx, env);
        }

        for id in self.returns.follow(&self.cx.peers, env.now_ms, self.is_dc()) {
            self.transitions.fail_actions_on(self.cx.peers.name(id));
        }
        self.transitions.follow_attempts(&mut self.cx, env);
        self.run_graphs(env);

        if self.is_dc() {
            if !self.is_evicting() || self.evicts_restarted_node() {
                self.integration.advance(&mut self.cx, env);
            }
            self.schedule_if_ready(env);
        }

        let blocker = if self.is_dc() && self.transitions.is_wanted() { self.blocker(env) } else { None };
        self.wait.set(&mut self.cx, env.now_ms, blocker);

        let state = self.state();
        if state != self.logged_state {
            self.cx.out.log(format!("State transition {} -> {}", self.logged_state.name(), state.name()));
            self.logged_state = state;
        }
    }

    fn state(&self) -> State {
        match self.role() {
            Role::Starting => State::Starting,
            Role::Seeking if self.leadership.is_electing() => State::Election,
            Role::Seeking => State::Pending,
            Role::Member => State::NotDc,
            Role::Dc if !self.cx.peers.are_integrated() => State::Integration,
            Role::Dc if !self.transitions.graphs().is_empty() => State::Transition,
            Role::Dc if self.transitions.is_scheduling() || self.transitions.is_wanted() => State::Scheduling,
            Role::Dc if self.cx.timers.is_set(Timer::DeferredTransition) => State::Scheduling,
            Role::Dc => State::Idle,
        }
    }

    /// The state's name as `crmadmin` shows it.
    pub fn state_name(&self) -> &'static str {
        self.state().name()
    }

    /// Whether the cluster is idle, which is what tools wait for.
    pub fn is_idle(&self) -> bool {
        matches!(self.state(), State::Idle | State::NotDc)
    }

    /// Why this DC has not run the scheduler although something has changed, or holds back an action.
    pub fn scheduling_wait(&self) -> Option<String> {
        let held = self.transitions.unprobed.explanation().filter(|_| self.is_dc());
        self.wait.explanation(&self.cx, self.transitions.graphs()).or(held.map(str::to_string))
    }

    /// Whether any node is being fenced, whoever has asked for that.
    pub fn is_fencing_pending(&self) -> bool {
        self.fencings.is_any_pending()
    }

    pub fn role(&self) -> Role {
        self.leadership.role()
    }

    pub fn is_dc(&self) -> bool {
        self.role() == Role::Dc
    }

    /// Name of the DC, if one is known.
    pub fn dc_name(&self) -> Option<&str> {
        Some(&self.cx.peers.get(self.leadership.dc()?)?.name)
    }

    /// The DC that has accepted this node. During an election or a join, the actions in flight may be another node's.
    pub fn accepting_dc(&self) -> Option<&str> {
        if self.admission.is_accepted() { self.dc_name() } else { None }
    }

    pub fn is_quorate(&self) -> bool {
        self.cx.quorum.is_held()
    }

    pub fn peers(&self) -> impl Iterator<Item = &Peer> {
        self.cx.peers.all()
    }

    /// Whether a shutdown of this node has been requested.
    pub fn is_shutting_down(&self) -> bool {
        self.shutdown != Shutdown::NotRequested
    }

    /// Whether the DC has ordered an exit that this controller has not asked for.
    pub fn is_dismissed(&self) -> bool {
        self.shutdown == Shutdown::Dismissed
    }

    /// Whether `shutdown-escalation` has expired: see [`Controller::force_shutdown`].
    pub fn is_shutdown_overdue(&self) -> bool {
        self.shutdown == Shutdown::Overdue
    }

    /// Under an upstream DC: the next copy to arrive must be accepted, since the DC has already seen ours.
    pub fn expects_copy(&self) -> bool {
        self.admission.is_accepted()
    }

    /// Nodes whose copies have been compared with ours, and may be replaced by the winning copy. A node that has only
    /// reported its version may still hold the best copy while another node's answer is outstanding.
    pub fn compared_nodes(&self) -> BTreeSet<NodeId> {
        self.integration.compared_nodes(&self.cx)
    }

    /// Whether this node is the DC of a quorate partition. `members` are those of the CIB's process group: both views must be from
    /// the same moment, or a node that was just partitioned would believe that it has quorum.
    pub fn leads_quorum(&self, members: &BTreeSet<NodeId>) -> bool {
        let is_known = !self.cx.timers.is_set(Timer::Membership)
            && self.cx.peers.running().map(|peer| &peer.id).eq(members);
        self.is_dc() && is_known && self.is_quorate()
    }

    /// Whether an upstream Pacemaker node has joined this DC.
    pub fn is_mixed(&self) -> bool {
        self.integration.upstream_nodes().keys().any(|id| self.cx.peers.is_running(*id))
    }

    /// The DC is upstream Pacemaker.
    pub fn is_led_by_foreign(&self) -> bool {
        self.leadership.dc().is_some_and(|dc| dc != self.cx.config.id)
            && self.admission.upstream_dc().is_some()
    }

    /// The upstream Pacemaker members and their feature sets. Under an upstream DC this is only the DC: no member is older,
    /// or it would have won the election.
    pub fn foreign_members<'a>(&'a self, cib: &'a Document) -> Vec<(&'a str, &'a str)> {
        let known: Vec<(NodeId, &str)> = if self.is_dc() {
            self.integration.upstream_nodes().iter().map(|(id, set)| (*id, set.as_str())).collect()
        } else if self.is_led_by_foreign() {
            self.leadership.dc().zip(self.admission.upstream_dc()).into_iter().collect()
        } else {
            node_states::upstream_marks(cib).collect()
        };
        let running = known.into_iter().filter(|(id, _)| self.cx.peers.is_running(*id));
        running.map(|(id, set)| (self.cx.peers.name(id), set)).collect()
    }

    /// This node's capacity, as last set.
    pub fn throttle(&self) -> Option<Throttle> {
        throttle::own(&self.cx)
    }

    /// The driver reports there which addresses this node serves.
    pub fn tenures(&mut self) -> &mut Tenures {
        &mut self.cx.tenures
    }

    /// Identifies the operations that Relevo runs without a process. They do not count as jobs.
    pub fn set_builtin_agents(&mut self, is_instant: IsInstant) {
        self.is_instant = Some(is_instant);
    }

    /// Whether SBD runs on this node. The DC writes that as `have-watchdog`, and the scheduler then needs no fence device.
    pub fn set_watchdog(&mut self, runs: bool) {
        self.has_watchdog = runs;
    }

    /// This node has restored its history and transient attributes.
    pub fn note_restored_state(&mut self) {
        self.admission.note_restored_state();
    }

    /// The status section of `env.cib` was saved by this node's previous controller, and no node has changed since.
    pub fn handle_saved_status(&mut self, env: &Env<'_>) {
        Exchange::adopt_saved_status(&mut self.cx, env.cib);
    }

    /// The other cluster nodes that may run resources, for the next controller's [`Controller::note_former_members`].
    pub fn joined_peers(&self) -> BTreeSet<NodeId> {
        let others = self.cx.peers.all().filter(|peer| peer.id != self.cx.config.id);
        others.filter(|peer| self.cx.account.may_have_joined(peer.id)).map(|peer| peer.id).collect()
    }

    /// These nodes had joined when this node's previous controller ended.
    pub fn note_former_members(&mut self, nodes: &BTreeSet<NodeId>) {
        for peer in nodes.iter().filter_map(|id| self.cx.peers.get(*id)) {
            self.cx.account.recall_join(peer.id);
        }
    }

    /// This node's previous controller has crashed, and its saved state is unusable.
    pub fn note_lost_state(&mut self) {
        for peer in self.cx.peers.all() {
            self.cx.account.note_forgotten(peer.id);
        }
    }

    /// Clears a shutdown lock without involving its node.
    pub fn lift_lock(&mut self, node: &str, resource: &str) {
        shutdown_locks::lift(&mut self.cx.out, node, resource);
    }
}

#[cfg(test)]
mod tests;
