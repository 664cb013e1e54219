//! The DC role: discovering a DC, voting, taking over and stepping down.

use base::{NodeId, Task};
use xml::Element;

use crate::core::{Controller, Env, OFFER_WAIT_MS, Output, Role};
use crate::election::{Age, Election, ROUND_TIMEOUT_MS, Stake, Verdict, Vote};
use crate::isolation::STALLED_MARK;
use crate::message::Route;
use crate::peers::Join;
use crate::transition::Purpose;

/// How long a node that starts alone waits for the others before it looks for a DC, in ms (`dc-deadtime`).
const DC_DEADTIME_MS: u64 = 20_000;

impl Controller {
    /// Starts DC discovery after joining the process group.
    pub(crate) fn start_seeking(&mut self, env: &Env<'_>) {
        self.role = Role::Seeking;
        self.dc = None;
        let configured = env.options().interval_ms("dc-deadtime");
        let wait =
            if self.all_nodes_present() { OFFER_WAIT_MS } else { configured.unwrap_or(DC_DEADTIME_MS) };
        self.seek_deadline_ms = Some(env.now_ms + wait);
        self.broadcast(env, "hello", "crmd", "peer_update_callback");
        self.announce(env);
    }

    /// Announces to the DC, which may not be known yet, that this node wants to join.
    pub(crate) fn announce(&mut self, env: &Env<'_>) {
        let route = Route { task: "join_announce", to: "dc", from: "crmd", host: None };
        let mut message = self.messages.request("do_cl_join_query", route, env.wall_s, None);
        if self.has_stalled {
            let root = message.root();
            message.set_attr(root, STALLED_MARK, "true");
        }
        self.outputs.push_back(Output::Send { host: None, message });
    }

    fn all_nodes_present(&self) -> bool {
        self.config.nodes.iter().all(|(id, _)| self.peers.0.get(id).is_some_and(|peer| peer.is_running))
    }

    fn broadcast(&mut self, env: &Env<'_>, task: &str, to: &str, origin: &str) {
        let route = Route { task, to, from: "crmd", host: None };
        let message = self.messages.request(origin, route, env.wall_s, None);
        self.outputs.push_back(Output::Send { host: None, message });
    }

    /// No join offer arrived in time.
    pub(crate) fn seek_expired(&mut self, env: &Env<'_>) {
        if self.role == Role::Seeking && self.dc.is_none() {
            if self.election.has_candidate() {
                self.election.note_wait_expired();
            }
            self.start_election(env);
        }
    }

    pub(crate) fn peers_joined(&mut self, env: &Env<'_>, joined: &[NodeId]) {
        let others: Vec<NodeId> = joined.iter().copied().filter(|id| *id != self.config.id).collect();
        if others.is_empty() {
            return;
        }
        if self.election.is_running() {
            // The newcomer has not heard our vote and could never agree to it.
            self.start_election(env);
        }
        if self.has_stalled {
            return self.announce(env);
        }
        match self.role {
            Role::Dc => {
                // The current or pending transition assumes that these nodes are absent.
                self.request_transition("Peer joined");
                for id in others {
                    self.offer(env, id);
                }
            }
            Role::Seeking if self.dc.is_none() && !self.election.is_running() && self.all_nodes_present() => {
                let soon = env.now_ms + OFFER_WAIT_MS;
                self.seek_deadline_ms = Some(self.seek_deadline_ms.map_or(soon, |at| at.min(soon)));
            }
            _ => {}
        }
    }

    pub(crate) fn start_election(&mut self, env: &Env<'_>) {
        // A node that is shutting down does not stand for election while there is a DC. Without a DC it must: no other node
        // may be left to move its resources, or all others may be shutting down too.
        let led = self.dc.is_some() && self.role != Role::Dc;
        if self.role == Role::Starting || self.shutting_down && led {
            return;
        }
        self.seek_deadline_ms = None;
        if self.role != Role::Dc {
            self.role = Role::Seeking;
        }
        let timeout_ms = env.duration_ms(&["election-timeout"]).unwrap_or(ROUND_TIMEOUT_MS);
        let round = self.election.start(env.now_ms.saturating_add(timeout_ms));
        let age = self.election.age(env.age, self.stake());
        let route = Route { task: "vote", to: "crmd", from: "crmd", host: None };
        let mut vote = self.messages.request("election_vote", route, env.wall_s, None);
        let root = vote.root();
        vote.set_attr(root, "election-owner", &self.config.id.to_string());
        vote.set_attr(root, "election-id", &round.to_string());
        vote.set_attr(root, "election-age-sec", &age.seconds.to_string());
        vote.set_attr(root, "election-age-nano-sec", &age.nanoseconds.to_string());
        self.outputs.push_back(Output::Send { host: None, message: vote });
        self.check_election(env);
    }

    fn stake(&self) -> Stake {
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

    /// The DC that has accepted this node. During an election or a join, the actions in flight may be another node's.
    pub fn accepting_dc(&self) -> Option<&str> {
        self.dc_name().filter(|_| self.is_accepted)
    }

    pub(crate) fn check_election(&mut self, env: &Env<'_>) {
        let own = self.config.id;
        let others: Vec<NodeId> = self.peers.running().map(|peer| peer.id).filter(|id| *id != own).collect();
        if self.election.is_won(others) {
            self.election.stop();
            self.take_over(env);
        }
    }

    /// No better candidate has voted within `election-timeout`. A controller that hangs must not leave the cluster
    /// without a DC.
    pub(crate) fn election_expired(&mut self, env: &Env<'_>) {
        self.log("Election timed out: becoming DC without the missing votes");
        self.election.stop();
        self.take_over(env);
    }

    pub(crate) fn receive_vote(&mut self, env: &Env<'_>, from: NodeId, name: &str, message: Element<'_>) {
        if from == self.config.id || self.role == Role::Starting {
            return;
        }
        let number = |attr: &str| message.attr(attr).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
        let vote = Vote {
            from_id: from,
            from_name: name,
            feature_set: message.attr("version").unwrap_or("0"),
            age: Age { seconds: number("election-age-sec"), nanoseconds: number("election-age-nano-sec") },
            round: number("election-id") as u32,
        };
        let stands = self.role == Role::Dc || self.election.is_running();
        let verdict = if self.shutting_down && !stands {
            Verdict::Lost
        } else {
            let age = self.election.age(env.age, self.stake());
            Election::judge(&vote, &self.config.name, age)
        };
        match verdict {
            Verdict::Lost => {
                self.election.stop();
                if self.role == Role::Dc {
                    self.log(&format!("{name} is preferred as DC: releasing the DC role"));
                }
                self.resign();
                let candidate_timeout_ms = self.election.candidate_timeout_ms(DC_DEADTIME_MS);
                self.seek_deadline_ms = Some(env.now_ms.saturating_add(candidate_timeout_ms));
                self.election.concede(from);
                self.agree_to(env, &vote);
            }
            // The candidate that we conceded to, or our DC, has also received this vote and answers it. If we answered every
            // worse vote with our own, an election among many nodes that start together would never end.
            Verdict::Better if self.yields_dc_role() => {
                if self.dc.is_none() {
                    self.election.concede(from);
                }
                self.agree_to(env, &vote);
            }
            Verdict::Better | Verdict::MustLead => {
                if !self.election.is_running() {
                    self.start_election(env);
                }
            }
        }
    }

    fn yields_dc_role(&self) -> bool {
        let awaits_candidate = self.seek_deadline_ms.is_some() && self.election.has_candidate();
        let is_led = self.role == Role::Member && self.dc.is_some();
        !self.election.is_running() && (is_led || self.role == Role::Seeking && awaits_candidate)
    }

    /// Concedes the election to the sender of a vote.
    fn agree_to(&mut self, env: &Env<'_>, vote: &Vote<'_>) {
        let route = Route { task: "no-vote", to: "crmd", from: "crmd", host: Some(vote.from_name) };
        let mut answer = self.messages.request("send_no_vote", route, env.wall_s, None);
        let root = answer.root();
        answer.set_attr(root, "election-owner", &vote.from_id.to_string());
        answer.set_attr(root, "election-id", &vote.round.to_string());
        self.outputs.push_back(Output::Send { host: Some(vote.from_name.to_string()), message: answer });
    }

    pub(crate) fn resign(&mut self) {
        self.role = Role::Seeking;
        self.is_accepted = false;
        self.dc = None;
        self.graphs.retain(|graph| graph.purpose == Purpose::QuorumLoss);
        self.attempts.clear();
        self.eviction = None;
        self.join_deadline_ms = None;
        self.finalization_deadline_ms = None;
        self.sync_wait = None;
        for peer in self.peers.0.values_mut() {
            peer.join = Join::None;
        }
    }

    /// Takes over as DC after winning the election, and sends join offers to all nodes. A DC that is elected again aborts its
    /// transition, and waits for the actions in flight as after any abort.
    fn take_over(&mut self, env: &Env<'_>) {
        self.log("Taking over DC status for this partition");
        self.has_stalled = false;
        self.role = Role::Dc;
        self.election.settle();
        self.dc = Some(self.config.id);
        self.seek_deadline_ms = None;
        self.graphs.retain(|graph| graph.purpose != Purpose::Eviction);
        self.eviction = None;
        self.join_id += 1;
        self.write_dc_facts(env);
        for peer in self.peers.0.values_mut() {
            peer.join = Join::None;
        }
        // Nodes that were lost while there was no DC must be recorded before the first scheduler run.
        let lost: Vec<NodeId> = self.lost_nodes(env);
        if !lost.is_empty() {
            self.write_node_states(env, &lost, "do_dc_takeover");
        }
        self.forget_attributes_of_absent(env);
        self.note_recent_fencings(env);
        let running: Vec<NodeId> = self.peers.running().map(|peer| peer.id).collect();
        for id in running {
            self.offer(env, id);
        }
        self.request_transition("DC takeover");
        if self.shutting_down {
            self.shut_down_as_dc(env);
        }
    }
}
