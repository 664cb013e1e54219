//! Which node is the DC: discovery, voting, taking over and stepping down.

mod election;

use base::NodeId;
pub use election::Age;
use election::{Election, ROUND_TIMEOUT_MS, Verdict};
pub(crate) use election::{Stake, Vote};
use xml::Element;

use crate::context::{Context, Env};
use crate::message::Route;
use crate::timers::Timer;

/// How long a starting node without a DC waits for a join offer when all configured nodes are present, in ms.
const OFFER_WAIT_MS: u64 = 60;
/// How long a node that starts alone waits for the others before it looks for a DC, in ms (`dc-deadtime`).
const DC_DEADTIME_MS: u64 = 20_000;

/// The controller's current role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Role {
    /// Not in the process group yet.
    #[default]
    Starting,
    /// Looking for a DC.
    Seeking,
    /// Another node is the DC.
    Member,
    /// The DC.
    Dc,
}

/// What the rest of the controller must do about another node's vote.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reaction {
    None,
    /// This node has conceded, and is no longer a DC or a member.
    StepDown,
    StandForElection,
}

#[derive(Debug, Default)]
pub(crate) struct Leadership {
    role: Role,
    dc: Option<NodeId>,
    election: Election,
    /// When `dc-deadtime` ends, in ms; 0 once there has been a DC.
    deadtime_end_ms: u64,
}

impl Leadership {
    pub fn role(&self) -> Role {
        self.role
    }

    pub fn dc(&self) -> Option<NodeId> {
        self.dc
    }

    pub fn is_electing(&self) -> bool {
        self.election.is_running()
    }

    /// Starts DC discovery after joining the process group.
    pub fn start_seeking(&mut self, cx: &mut Context, env: &Env<'_>) {
        self.resign(cx);
        let wait_ms = if cx.are_all_nodes_running() {
            OFFER_WAIT_MS
        } else {
            env.options().interval_ms("dc-deadtime").unwrap_or(DC_DEADTIME_MS)
        };
        self.deadtime_end_ms = env.now_ms.saturating_add(wait_ms);
        cx.timers.start(Timer::Seek, env.now_ms, wait_ms);
        cx.out.send(env, "peer_update_callback", Route::to_all("hello"), None, &[]);
    }

    /// Gives up any role, and waits for an offer from the DC of the other nodes: briefly, or for the rest of `dc-deadtime`.
    pub fn seek_again(&mut self, cx: &mut Context, env: &Env<'_>) {
        self.resign(cx);
        let deadtime_left_ms = self.deadtime_end_ms.saturating_sub(env.now_ms);
        cx.timers.start(Timer::Seek, env.now_ms, deadtime_left_ms.max(OFFER_WAIT_MS));
    }

    /// `dc-deadtime` waits for absent nodes, so it ends early when there are none.
    pub fn shorten_seeking(&self, cx: &mut Context, env: &Env<'_>) {
        let is_waiting = self.role == Role::Seeking && self.dc.is_none() && !self.is_electing();
        let is_late = cx.timers.get(Timer::Seek).is_none_or(|at_ms| at_ms > env.now_ms + OFFER_WAIT_MS);
        if is_waiting && is_late && cx.are_all_nodes_running() {
            cx.timers.start(Timer::Seek, env.now_ms, OFFER_WAIT_MS);
        }
    }

    /// No join offer arrived in time. Returns whether an election is needed.
    pub fn seek_expired(&mut self) -> bool {
        let has_no_dc = self.role == Role::Seeking && self.dc.is_none();
        if has_no_dc && self.election.has_candidate() {
            self.election.note_wait_expired();
        }
        has_no_dc
    }

    /// Stands for election, if this node may; returns whether it does.
    pub fn vote(&mut self, cx: &mut Context, env: &Env<'_>, stake: Stake, is_shutting_down: bool) -> bool {
        // A node that is shutting down does not stand for election while there is a DC. Without a DC it must: no other node
        // may be left to move its resources, or all others may be shutting down too.
        let is_led = self.dc.is_some() && self.role != Role::Dc;
        if self.role == Role::Starting || (is_shutting_down && is_led) {
            return false;
        }

        if self.role != Role::Dc {
            self.role = Role::Seeking;
        }
        cx.timers.stop(Timer::Seek);
        let timeout_ms = env.duration_ms(&["election-timeout"]).unwrap_or(ROUND_TIMEOUT_MS);
        cx.timers.start(Timer::Election, env.now_ms, timeout_ms);

        let round = self.election.start();
        let age = self.election.age(env.age, stake);
        let attributes = [
            ("election-owner", cx.config.id.to_string()),
            ("election-id", round.to_string()),
            ("election-age-sec", age.seconds.to_string()),
            ("election-age-nano-sec", age.nanoseconds.to_string()),
        ];
        cx.out.send(env, "election_vote", Route::to_all("vote"), None, &attributes);
        true
    }

    pub fn has_won(&self, cx: &Context) -> bool {
        self.election.is_won(cx.peers.running().map(|peer| peer.id).filter(|id| *id != cx.config.id))
    }

    pub fn receive_vote(
        &mut self,
        cx: &mut Context,
        env: &Env<'_>,
        vote: &Vote<'_>,
        stake: Stake,
        is_shutting_down: bool,
    ) -> Reaction {
        if vote.from_id == cx.config.id || self.role == Role::Starting {
            return Reaction::None;
        }

        let stands = self.role == Role::Dc || self.is_electing();
        let verdict = if is_shutting_down && !stands {
            Verdict::Lost
        } else {
            Election::judge(vote, &cx.config.name, self.election.age(env.age, stake))
        };

        match verdict {
            Verdict::Lost => {
                if self.role == Role::Dc {
                    cx.out.log(format!("{} is preferred as DC: releasing the DC role", vote.from_name));
                }
                self.resign(cx);
                cx.timers.start(Timer::Seek, env.now_ms, self.election.candidate_timeout_ms(DC_DEADTIME_MS));
                self.concede(cx, env, vote);
                Reaction::StepDown
            }
            // The candidate that we conceded to, or our DC, has also received this vote and answers it. If we answered every
            // worse vote with our own, an election among many nodes that start together would never end.
            Verdict::Better if self.yields_dc_role(cx) => {
                self.concede(cx, env, vote);
                Reaction::None
            }
            Verdict::Better | Verdict::MustLead if self.is_electing() => Reaction::None,
            Verdict::Better | Verdict::MustLead => Reaction::StandForElection,
        }
    }

    fn yields_dc_role(&self, cx: &Context) -> bool {
        match self.role {
            _ if self.is_electing() => false,
            Role::Member => self.dc.is_some(),
            Role::Seeking => cx.timers.is_set(Timer::Seek) && self.election.has_candidate(),
            Role::Starting | Role::Dc => false,
        }
    }

    fn concede(&mut self, cx: &mut Context, env: &Env<'_>, vote: &Vote<'_>) {
        if self.dc.is_none() {
            self.election.concede(vote.from_id);
        }
        let route = Route { host: Some(vote.from_name), ..Route::to_all("no-vote") };
        let attributes =
            [("election-owner", vote.from_id.to_string()), ("election-id", vote.round.to_string())];
        cx.out.send(env, "send_no_vote", route, None, &attributes);
    }

    /// Returns whether the message concedes to this node.
    pub fn receive_no_vote(&mut self, cx: &Context, from: NodeId, message: Element<'_>) -> bool {
        let number = |name: &str| message.attr(name).and_then(|text| text.parse::<u32>().ok());
        let is_ours = number("election-owner").map(NodeId) == Some(cx.config.id);
        if is_ours {
            self.election.no_vote(from, number("election-id").unwrap_or(0));
        }
        is_ours
    }

    /// While our vote is in flight, the sender of an offer will either send another or concede to us.
    pub fn accepts_offer_from(&self, id: NodeId) -> bool {
        !self.is_electing() || self.election.has_conceded(id)
    }

    /// Recognises the sender of a join offer, which may be this node, as the DC.
    pub fn follow(&mut self, cx: &mut Context, dc: NodeId) {
        self.stop_election(cx);
        self.election.settle();
        self.deadtime_end_ms = 0;
        cx.timers.stop(Timer::Seek);

        self.dc = Some(dc);
        if dc != cx.config.id {
            self.role = Role::Member;
        }
    }

    pub fn lead(&mut self, cx: &mut Context) {
        self.role = Role::Dc;
        self.follow(cx, cx.config.id);
    }

    /// Forgets controllers that have exited. Returns whether this node was waiting for one of them to become DC.
    pub fn forget_candidates(&mut self, left: &[NodeId]) -> bool {
        let has_conceded = left.iter().any(|id| self.election.has_conceded(*id));
        for id in left {
            self.election.forget(*id);
        }
        has_conceded && self.dc.is_none() && !self.is_electing()
    }

    /// Forgets and returns the DC, if it is among the controllers that have exited.
    pub fn forget_dc(&mut self, left: &[NodeId]) -> Option<NodeId> {
        self.dc.take_if(|dc| left.contains(dc))
    }

    fn resign(&mut self, cx: &mut Context) {
        self.stop_election(cx);
        self.role = Role::Seeking;
        self.dc = None;
    }

    fn stop_election(&mut self, cx: &mut Context) {
        self.election.stop();
        cx.timers.stop(Timer::Election);
    }
}
