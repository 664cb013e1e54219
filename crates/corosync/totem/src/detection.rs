//! Failure detection: which timeouts are in force, and when a silent node is declared failed.
//!
//! As in Corosync, a silent node is given the token timeout and then the consensus timeout. Where the members permit
//! [`Shortcuts`], a short confirmation time replaces the latter. Relevo peers keep sending heartbeats while the token is
//! late, so each node knows when it last heard from every other one.

use core::time::Duration;
use std::collections::BTreeMap;

use base::NodeId;

use crate::event::Level;
use crate::phase::State;
use crate::proposal::Nodes;
use crate::state::Totem;
use crate::time::Instant;
use crate::timer::Timer;

/// Joins that a silent node must have missed before it is declared failed.
pub(crate) const JOINS_MISSED_MIN: u32 = 4;
/// Heartbeats per confirmation time while the token is late.
const HEARTBEATS: u32 = 2;
/// Average time between two heartbeat packets in the whole ring. Every node sends to every other one, so without this limit
/// a large ring on overloaded hosts would delay its token further.
const HEARTBEAT_PAUSE: Duration = Duration::from_millis(1);

/// A minority passes its verdict earlier by this fraction of the confirmation time.
const LEAD_SHARE: u32 = 4;
/// The most that this may take from the full timeouts.
const LEAD_MAX: Duration = Duration::from_millis(125);

/// How far all members permit a node to be declared failed sooner than upstream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortcuts {
    Forbidden,
    /// Only with the token timeout of `relevo vip add --fast`, or a shorter one.
    IfFast,
    /// Also if corosync.conf sets no timeout. The automatic token timeout then applies.
    Allowed,
}

/// Why the current token timeout applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeoutSource {
    /// corosync.conf sets `token`, `token_coefficient` or `consensus`.
    Configured,
    /// Corosync's default.
    Default,
    /// All members have agreed on the automatic timeout.
    Automatic,
}

/// The timeouts in force.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    pub token: Duration,
    /// The further time after which a node that stays silent is declared failed.
    pub consensus: Duration,
    pub source: TimeoutSource,
}

/// State of the failure detector.
#[derive(Debug)]
pub(crate) struct Detector {
    shortcuts: Shortcuts,
    /// When each candidate for the next ring was last known to be alive.
    heard: BTreeMap<NodeId, Instant>,
    /// When the current attempt to reach consensus began.
    round_began: Instant,
    /// When the last pause of the local process ended.
    resumed_at: Instant,
}

impl Detector {
    pub(crate) fn new(now: Instant) -> Self {
        Self { shortcuts: Shortcuts::Forbidden, heard: BTreeMap::new(), round_began: now, resumed_at: now }
    }
}

impl Totem {
    /// Permits or forbids the shortcuts. They have no effect while an upstream Corosync node takes part.
    pub fn permit(&mut self, shortcuts: Shortcuts) {
        let before = self.timeouts().source;
        self.detector.shortcuts = shortcuts;
        let after = self.timeouts();
        if after.source == before {
            return;
        }
        let reason = match after.source {
            TimeoutSource::Automatic => "fencing is disabled and only virtual IPs can move",
            TimeoutSource::Configured | TimeoutSource::Default => "the default",
        };
        self.output
            .note(Level::Notice, format!("Token timeout is now {} ms ({reason})", after.token.as_millis()));
        if after.source != TimeoutSource::Automatic {
            self.extend_token_timer();
        }
    }

    /// Whether a node may be declared failed before the token and consensus timeouts have passed.
    pub(crate) fn takes_shortcuts(&self) -> bool {
        let timing = &self.config.timing;
        let is_permitted = match self.detector.shortcuts {
            Shortcuts::Forbidden => false,
            Shortcuts::IfFast => timing.is_fast,
            Shortcuts::Allowed => timing.is_fast || timing.automatic_token.is_some(),
        };
        is_permitted && self.has_only_relevo_peers()
    }

    /// Applies a longer token timeout to the wait that is already under way.
    pub(crate) fn extend_token_timer(&mut self) {
        let deadline = self.last_token_at.after(self.token_timeout());
        if self.state() == State::Operational
            && self.timers.deadline(Timer::Token).is_some_and(|at| at < deadline)
        {
            self.timers.start(Timer::Token, deadline, Duration::ZERO);
        }
    }

    /// The timeouts for the current members and candidates.
    #[must_use]
    pub fn timeouts(&self) -> Timeouts {
        let timing = &self.config.timing;
        let source = match timing.automatic_token {
            None => TimeoutSource::Configured,
            Some(_) if self.takes_shortcuts() => TimeoutSource::Automatic,
            Some(_) => TimeoutSource::Default,
        };
        let consensus = if self.takes_shortcuts() { self.confirmation_time() } else { timing.consensus };
        Timeouts { token: self.token_timeout(), consensus, source }
    }

    /// The token timeout in force.
    pub(crate) fn token_timeout(&self) -> Duration {
        let timing = &self.config.timing;
        match timing.automatic_token {
            Some(automatic) if self.takes_shortcuts() => automatic,
            _ => timing.token,
        }
    }

    /// The minimum wait for an answer to this node's joins. With an upstream node it is the consensus timeout.
    pub(crate) fn confirmation_time(&self) -> Duration {
        let timing = &self.config.timing;
        if !self.has_only_relevo_peers() {
            return timing.consensus;
        }
        let joins = self.join_pause() * JOINS_MISSED_MIN;
        self.with_backoff(timing.short_consensus.max(joins), timing.consensus).min(timing.consensus)
    }

    /// Records a packet from a node that is a member or a candidate.
    pub(crate) fn note_heard(&mut self, node: NodeId) {
        if self.proposal.candidates.contains(&node) {
            self.detector.heard.insert(node, self.now);
        }
    }

    /// The short timeouts start over after a pause of the local process. The full ones do not: a node that is cut off must
    /// notice so in time for its watchdog, and for a fence race.
    pub(crate) fn review_timeouts_after_pause(&mut self) {
        self.detector.resumed_at = self.now;

        let is_token_overdue = self.timers.deadline(Timer::Token).is_some_and(|at| at <= self.now);
        if self.takes_shortcuts() {
            self.restart_timeouts();
        } else if is_token_overdue && self.state() == State::Operational {
            // A token that was queued during the pause would otherwise restart the timer.
            self.timers.stop(Timer::Token);
            self.give_up_token();
        }
        self.update_consensus_timer();
    }

    fn restart_timeouts(&mut self) {
        let token = self.token_timeout();
        for (timer, after) in [(Timer::Token, token), (Timer::Warning, self.token_warning().unwrap_or(token))]
        {
            if self.timers.is_running(timer) {
                self.timers.start(timer, self.now, after);
            }
        }

        for heard_at in self.detector.heard.values_mut() {
            *heard_at = self.now;
        }
        self.last_token_at = self.now;
        self.detector.round_began = self.now;
    }

    /// Begins an attempt to reach consensus. The last token visit has shown that `token_holders` were alive.
    pub(crate) fn begin_consensus_round(&mut self, token_holders: &Nodes) {
        // Only the token shows that both directions work. If the heartbeats of a peer that receives nothing counted, that peer
        // would leave the pair first, and win the fence race.
        let ignores_heartbeats = token_holders.len() == 2 && !self.takes_shortcuts();

        let heard = &mut self.detector.heard;
        heard.retain(|node, _| self.proposal.candidates.contains(node));
        if ignores_heartbeats {
            heard.retain(|node, _| !token_holders.contains(node));
        }
        for node in &self.proposal.candidates {
            if token_holders.contains(node) {
                let at = heard.entry(*node).or_insert(self.last_token_at);
                *at = self.last_token_at.max(*at);
            } else {
                heard.entry(*node).or_insert(self.now);
            }
        }
        self.detector.round_began = self.now;
        self.timers.start(Timer::Consensus, self.verdict_at(), Duration::ZERO);
    }

    /// To be called when a node has agreed: the deadline now depends on the remaining ones only.
    pub(crate) fn update_consensus_timer(&mut self) {
        if self.timers.is_running(Timer::Consensus) {
            self.timers.start(Timer::Consensus, self.verdict_at(), Duration::ZERO);
        }
    }

    /// When the candidates that have not agreed are declared failed.
    pub(crate) fn verdict_at(&self) -> Instant {
        if self.takes_shortcuts() { self.early_verdict_at() } else { self.full_verdict_at() }
    }

    /// Whether the verdict is due. A node on the losing side of a partition passes it early, so that it learns of its lost
    /// quorum before the majority takes over its resources.
    pub(crate) fn has_waited_enough(&self) -> bool {
        let remaining = self.verdict_at().since(self.now);
        // A ring of two has no majority that could continue without this node.
        let size = self.installed.members.len();
        if size <= 2 || !self.has_only_relevo_peers() {
            return remaining.is_zero();
        }

        let is_outvoted = 2 * self.departures.accusers.len() > size;
        let is_minority =
            self.phase.round().is_some_and(|round| round.supporters.len() < self.undecided().count());
        let lead = if is_minority { self.confirmation_time() / LEAD_SHARE } else { Duration::ZERO };
        let lead = if self.takes_shortcuts() { lead } else { lead.min(LEAD_MAX) };
        is_outvoted || remaining <= lead
    }

    /// The candidates that have not agreed, and when each was last heard.
    fn pending(&self) -> impl Iterator<Item = (NodeId, Instant)> {
        self.undecided()
            .map(|id| (id, self.detector.heard.get(&id).copied().unwrap_or(self.detector.round_began)))
    }

    fn full_verdict_at(&self) -> Instant {
        let timing = &self.config.timing;
        let began = self.detector.round_began;
        let time_to_answer = timing.short_consensus.min(timing.consensus);
        let verdict = began.after(timing.consensus).max(self.detector.resumed_at.after(time_to_answer));
        if !self.has_only_relevo_peers() {
            return verdict;
        }

        // A round also begins when a node joins or the commit token is late. A silent member still gets both timeouts.
        let silent =
            self.pending().filter(|(id, heard)| *heard < began && self.installed.members.contains(id));
        silent.map(|(_, heard)| heard.after(timing.token + timing.consensus)).fold(verdict, Instant::max)
    }

    /// Never later than in upstream Corosync, which bounds the wait for a node that keeps sending but never agrees.
    fn early_verdict_at(&self) -> Instant {
        let timing = &self.config.timing;
        let earliest = self.detector.round_began.after(self.confirmation_time());
        let latest = self.detector.round_began.after(timing.consensus);

        // A node may have been alive for one heartbeat interval after it was last heard.
        let tolerance =
            self.token_timeout() + self.heartbeat_interval() + timing.short_consensus / HEARTBEATS;
        let last_heard = self.pending().map(|(_, heard)| heard).max();
        last_heard.map_or(earliest, |at| at.after(tolerance).clamp(earliest, latest))
    }

    /// Starts the wait for the next token, after which heartbeats begin.
    pub(crate) fn start_heartbeat_timer(&mut self) {
        if self.has_only_relevo_peers() && self.proposal.candidates.len() > 1 {
            self.timers.start(Timer::Heartbeat, self.now, self.heartbeat_interval());
        }
    }

    /// The token is late: tells the other members that this node is alive. Members of the same ring otherwise ignore a
    /// merge-detect message.
    pub(crate) fn heartbeat_due(&mut self) {
        if matches!(self.state(), State::Operational | State::Recovery) {
            self.announce_ring();
            self.timers.start(Timer::Heartbeat, self.now, self.heartbeat_interval());
        }
    }

    fn heartbeat_interval(&self) -> Duration {
        let timing = &self.config.timing;
        let nodes = u32::try_from(self.proposal.candidates.len()).unwrap_or(u32::MAX);
        let paced = HEARTBEAT_PAUSE.saturating_mul(nodes.saturating_mul(nodes));
        // A token that is merely being held is not late.
        (timing.short_consensus / HEARTBEATS).max(paced).max(timing.short_hold * 2)
    }
}
