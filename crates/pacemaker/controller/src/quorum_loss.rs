//! A partition that loses quorum immediately stops the resources that require it, before the other partition starts them.
//!
//! With fencing disabled, only timing keeps a resource from running in both partitions. A node that loses quorum therefore
//! does not elect or join a DC first: it stops its own resources, in the order that the constraints require. Stops that
//! depend on another node's stop are left to the partition's DC. The quorate partition starts slightly later
//! ([`Controller::delay_takeover`]).
//!
//! A node that stalled while the others continued had no quorum either, and learns that when it rejoins. It immediately
//! stops the resources that they may have started, without waiting for their DC.

use base::{NodeId, OpStatus, Task};
use cib_model::ClusterOptions;
use xml::{Document, Element};

use crate::core::{Controller, Env, Output};
use crate::event::{OperationResult, digest};
use crate::fencing::has_fencing;
use crate::isolation::{has_one_promoted, runs_once, set_options, show_only};
use crate::peers::Peer;
use crate::transition::{Action, Graph, Purpose};

/// How long after the new ring the quorate partition waits before it recovers from an unexpected node loss, in ms. The lost
/// node detects the loss earlier (the simulator measures this); the delay covers its scheduler run and its stops.
const HEAD_START_MS: u64 = 60;
/// No node is fenced without quorum, so stops must not wait for fencing.
const WITHOUT_FENCING: [(&str, &str); 3] =
    [("stonith-enabled", "false"), ("fencing-enabled", "false"), ("startup-fencing", "false")];

/// The state of the reaction to a quorum loss.
#[derive(Debug, Default)]
pub(crate) struct QuorumLoss {
    /// The scheduler run that determines what this node must stop.
    scheduler_run: Option<u32>,
    /// This node stalled, the others continued without it, and their DC has not accepted it again.
    pub is_after_pause: bool,
    /// Until this time, a lost node may still be stopping its resources.
    pub others_until_ms: Option<u64>,
}

impl QuorumLoss {
    /// Whether other scheduler runs have to wait for this one.
    pub fn is_awaited(&self) -> bool {
        self.scheduler_run.is_some() || self.others_until_ms.is_some()
    }
}

impl Controller {
    /// Starts stopping local resources after quorum is lost.
    pub(crate) fn stop_on_quorum_loss(&mut self, env: &Env<'_>) {
        if !stops_without_quorum(&env.options()) {
            return;
        }
        self.log("Quorum lost: immediately stopping local resources that require quorum");
        self.ask_what_to_stop();
    }

    fn ask_what_to_stop(&mut self) {
        let scheduler_run = self.next_scheduler_run();
        self.quorum_loss_state.scheduler_run = Some(scheduler_run);
        self.outputs.push_back(Output::Schedule(scheduler_run));
    }

    /// `others` nodes continued without this one. If they had quorum, this node had none, and without fencing they did not
    /// wait for it. In a two-node cluster both have quorum, and only the peer knows what it has started.
    pub(crate) fn stop_after_stall(&mut self, env: &Env<'_>, others: usize) {
        let is_on_its_way =
            self.quorum_loss_state.scheduler_run.is_some() || self.is_stopping_without_quorum();
        let had_quorum = 2 * others <= self.config.nodes.len();
        if self.quorum_loss_state.is_after_pause
            && !had_quorum
            && !is_on_its_way
            && self.is_taken_over_unseen(env)
        {
            self.log(
                "This node was temporarily without quorum: immediately stopping resources that other nodes \
                may have started",
            );
            self.ask_what_to_stop();
        }
    }

    /// The DC has had this node stop the resources that run elsewhere and has accepted it, so the DC is in control again.
    pub(crate) fn end_pause(&mut self) {
        if core::mem::take(&mut self.quorum_loss_state.is_after_pause) && self.quorate {
            self.quorum_loss_state.scheduler_run = None;
            self.graphs.retain(|graph| graph.purpose != Purpose::QuorumLoss);
        }
    }

    /// The CIB as it would be once this partition has settled, if the scheduler run is for a quorum loss.
    pub(crate) fn quorum_loss_input(&self, scheduler_run: u32, cib: &Document) -> Option<Document> {
        self.quorum_loss_state.scheduler_run.filter(|asked| *asked == scheduler_run)?;
        let was_here = |peer: &&Peer| peer.is_member && (!self.quorate || peer.id == self.config.id);
        let members: Vec<NodeId> = self.peers.0.values().filter(was_here).map(|peer| peer.id).collect();
        let mut view = cib.clone();
        let root = view.root();
        view.set_attr(root, "have-quorum", "0");
        set_options(&mut view, &WITHOUT_FENCING);
        show_only(&mut view, &members, |_| !self.quorate);
        Some(view)
    }

    /// Takes the scheduler's result if it is for a quorum loss.
    pub(crate) fn take_quorum_loss_graph(
        &mut self,
        env: &Env<'_>,
        scheduler_run: u32,
        graph: &Document,
    ) -> bool {
        if self.quorum_loss_state.scheduler_run.take_if(|asked| *asked == scheduler_run).is_none() {
            return false;
        }
        if !self.quorate || self.quorum_loss_state.is_after_pause {
            // The others have quorum: resources that may run in both places keep running.
            let is_shared = |action: &Action| {
                let is_demoted = *action.subject() == Task::Demote;
                let is_exclusive = |id| runs_once(env.cib, id) || is_demoted && has_one_promoted(env, id);
                self.quorate && action.resource().is_some_and(|id| !is_exclusive(id))
            };
            let is_wanted = |action: &Action| action.gives_up() && !is_shared(action);
            let mut graph = Graph::read_some(graph, scheduler_run as i32, is_wanted);
            // The rest is left to the DC of this partition.
            graph.keep_to(&self.config.name);
            graph.hold(|action| self.graphs.iter().any(|own| own.is_running(action)));
            graph.purpose = Purpose::QuorumLoss;
            self.begin_graph(graph);
        }
        true
    }

    pub(crate) fn is_stopping_without_quorum(&self) -> bool {
        self.graphs.iter().any(|graph| graph.purpose == Purpose::QuorumLoss)
    }

    /// Quorum is back before everything was stopped. The others may have started the rest meanwhile: their DC decides.
    pub(crate) fn end_quorum_loss(&mut self, env: &Env<'_>) {
        self.quorum_loss_state.scheduler_run = None;
        if !self.is_stopping_without_quorum() {
            return;
        }
        self.graphs.retain(|graph| graph.purpose != Purpose::QuorumLoss);
        self.has_stalled = true;
        self.wait_for_others(env);
        self.announce(env);
    }

    /// Handles results while this node is not the DC. Only the quorum-loss transition waits for them.
    pub(crate) fn continue_quorum_loss(&mut self, env: &Env<'_>, patch: Element<'_>) {
        for result in digest(patch, env.cib, &[]).results {
            self.confirm_quorum_loss_action(&result);
        }
    }

    pub(crate) fn confirm_quorum_loss_action(&mut self, result: &OperationResult) {
        let Some(key) = result.key.as_ref().filter(|key| key.uuid == self.config.uuid) else { return };
        let graph = self.graphs.iter_mut().find(|graph| graph.id == key.transition);
        if let Some(graph) = graph.filter(|_| result.status != OpStatus::Pending) {
            graph.confirm(key.action, result.status != OpStatus::Done || result.rc != key.target_rc);
        }
    }

    /// Nodes were lost unexpectedly. They may be alive in another partition and stopping their resources. Fencing ensures
    /// that they are down; without fencing they get a head start. In a two-node cluster both keep quorum and nothing is
    /// stopped.
    pub(crate) fn delay_takeover(&mut self, env: &Env<'_>) {
        if self.is_taken_over_unseen(env) {
            self.quorum_loss_state.others_until_ms = Some(env.now_ms + HEAD_START_MS);
        }
    }

    /// Whether the quorate partition takes over a lost node's resources without fencing it, relying on the node to stop
    /// them.
    fn is_taken_over_unseen(&self, env: &Env<'_>) -> bool {
        let options = env.options();
        !has_fencing(&options) && self.config.nodes.len() > 2 && stops_without_quorum(&options)
    }
}

/// Whether `no-quorum-policy` asks for anything to be stopped.
fn stops_without_quorum(options: &ClusterOptions) -> bool {
    let policy = options.get("no-quorum-policy").unwrap_or_default();
    !["ignore", "freeze"].iter().any(|keeps| policy.eq_ignore_ascii_case(keeps))
}
