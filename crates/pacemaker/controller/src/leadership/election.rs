//! Election of the designated controller (DC): vote, no-vote, and how two voters compare.
//!
//! As in upstream, the lower feature set wins, then the greater age, then the smaller name. A voter that has a no-vote from
//! every active peer has won.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use base::NodeId;
use xml::Element;

/// Default of `election-timeout`, in ms.
pub const ROUND_TIMEOUT_MS: u64 = 120_000;
/// The wait for a candidate doubles each time it expires, at most this many times.
const DOUBLINGS_MAX: u32 = 5;

/// What each level of [`Stake`] adds to the announced age, in s: more CPU time than a controller ever uses.
const STAKE_S: u64 = 500_000_000;

/// What is lost if this node is not the next DC. Only the DC that runs a transition can complete it, so it announces a
/// greater age and wins.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Stake {
    Nothing = 0,
    Transition = 1,
    /// A transition that is fencing a node.
    Fencing = 2,
}

/// The CPU time of the process. The older process wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Age {
    pub seconds: u64,
    pub nanoseconds: u64,
}

/// A received vote.
#[derive(Debug, Clone)]
pub(crate) struct Vote<'a> {
    pub from_id: NodeId,
    pub from_name: &'a str,
    pub feature_set: &'a str,
    pub age: Age,
    pub round: u32,
}

impl<'a> Vote<'a> {
    pub fn read(from_id: NodeId, from_name: &'a str, message: Element<'a>) -> Vote<'a> {
        let number = |name: &str| message.attr(name).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
        Vote {
            from_id,
            from_name,
            feature_set: message.attr("version").unwrap_or("0"),
            age: Age { seconds: number("election-age-sec"), nanoseconds: number("election-age-nano-sec") },
            round: number("election-id") as u32,
        }
    }
}

/// How to respond to a received vote.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The voter beats us: answer with a no-vote.
    Lost,
    /// We beat the voter: cast our own vote, unless we already have or are deferring to another node.
    Better,
    /// We beat the voter because its feature set is too new for us. No other node can object on our behalf.
    MustLead,
}

#[derive(Debug, Default)]
pub(crate) struct Election {
    round: u32,
    is_running: bool,
    /// Our age as first announced since there last was a DC.
    age: Option<Age>,
    agreed: BTreeSet<NodeId>,
    /// Nodes that we have sent a no-vote to since there last was a DC.
    conceded: BTreeSet<NodeId>,
    /// How often the wait for a candidate has expired since there last was a DC.
    expired_waits: u32,
}

impl Election {
    /// Starts a new election round; returns its number.
    pub fn start(&mut self) -> u32 {
        self.round = self.round.wrapping_add(1).max(1);
        self.is_running = true;
        self.agreed.clear();
        self.round
    }

    pub fn stop(&mut self) {
        self.is_running = false;
        self.agreed.clear();
    }

    pub fn is_running(&self) -> bool {
        self.is_running
    }

    /// Our age for votes and comparisons. It is frozen until there is a DC: ages keep growing, so with the current age two
    /// voters could each find themselves older than the other's vote, forever.
    ///
    /// Upstream puts microseconds into the field for nanoseconds, so votes have them too.
    pub fn age(&mut self, now: Age, stake: Stake) -> Age {
        let seconds = now.seconds.saturating_add(stake as u64 * STAKE_S);
        *self.age.get_or_insert(Age { seconds, nanoseconds: now.nanoseconds / 1_000 })
    }

    /// How long the candidate that we conceded to may take to become DC, in ms. A slow machine gets more time on each
    /// attempt, because voting too early would only restart the election.
    pub fn candidate_timeout_ms(&self, usual_ms: u64) -> u64 {
        usual_ms << self.expired_waits.min(DOUBLINGS_MAX)
    }

    /// Records that no DC was elected in time.
    pub fn note_wait_expired(&mut self) {
        self.expired_waits = self.expired_waits.saturating_add(1);
    }

    /// Whether we have conceded to a node that may still become the DC.
    pub fn has_candidate(&self) -> bool {
        !self.conceded.is_empty()
    }

    /// Resets the election state once there is a DC.
    pub fn settle(&mut self) {
        self.age = None;
        self.conceded.clear();
        self.expired_waits = 0;
    }

    /// Records a no-vote of ours: the voter may become our DC, and a later vote of ours does not revoke that.
    pub fn concede(&mut self, to_id: NodeId) {
        self.conceded.insert(to_id);
    }

    pub fn has_conceded(&self, to_id: NodeId) -> bool {
        self.conceded.contains(&to_id)
    }

    /// Discards the election state of a node whose controller has exited.
    pub fn forget(&mut self, id: NodeId) {
        self.conceded.remove(&id);
    }

    /// Notes a no-vote for one of our rounds.
    pub fn no_vote(&mut self, from_id: NodeId, round: u32) {
        if self.is_running() && round == self.round {
            self.agreed.insert(from_id);
        }
    }

    /// Whether all of these peers (excluding this node) have conceded the current round.
    pub fn is_won(&self, peers: impl IntoIterator<Item = NodeId>) -> bool {
        self.is_running() && peers.into_iter().all(|peer| self.agreed.contains(&peer))
    }

    /// Compares a voter with ourselves.
    pub fn judge(vote: &Vote<'_>, our_name: &str, our_age: Age) -> Verdict {
        let by_version = compare_versions(vote.feature_set, base::CRM_FEATURE_SET);
        let by_age =
            our_age.seconds.cmp(&vote.age.seconds).then(our_age.nanoseconds.cmp(&vote.age.nanoseconds));
        let by_name = vote.from_name.to_lowercase().cmp(&our_name.to_lowercase());
        // `Less` means that the voter is preferred.
        match by_version.then(by_age).then(by_name) {
            Ordering::Less => Verdict::Lost,
            _ if by_version == Ordering::Greater => Verdict::MustLead,
            _ => Verdict::Better,
        }
    }
}

fn compare_versions(left: &str, right: &str) -> Ordering {
    let parts = |text: &str| text.split('.').map(|p| p.parse::<u32>().unwrap_or(0)).collect::<Vec<_>>();
    parts(left).cmp(&parts(right))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn vote(name: &str, set: &str, seconds: u64) -> Verdict {
        let vote = Vote {
            from_id: NodeId(2),
            from_name: name,
            feature_set: set,
            age: Age { seconds, nanoseconds: 0 },
            round: 1,
        };
        Election::judge(&vote, "nodo1", Age { seconds: 5, nanoseconds: 0 })
    }

    #[test]
    fn candidates_rank_by_version_uptime_and_name() {
        assert_eq!(vote("nodo2", "3.1.0", 0), Verdict::Lost);
        assert_eq!(vote("nodo2", "3.20.1", 99), Verdict::MustLead);
        assert_eq!(vote("nodo2", base::CRM_FEATURE_SET, 6), Verdict::Lost);
        assert_eq!(vote("nodo2", base::CRM_FEATURE_SET, 4), Verdict::Better);
        assert_eq!(vote("NODO0", base::CRM_FEATURE_SET, 5), Verdict::Lost);
        assert_eq!(vote("nodo2", base::CRM_FEATURE_SET, 5), Verdict::Better);
    }

    #[test]
    fn every_active_peer_must_agree_to_this_round() {
        let mut election = Election::default();
        let round = election.start();
        assert!(election.is_won([]));
        assert!(!election.is_won([2, 3].map(NodeId)));
        election.no_vote(NodeId(2), round);
        election.no_vote(NodeId(3), round + 1);
        assert!(!election.is_won([2, 3].map(NodeId)));
        election.no_vote(NodeId(3), round);
        assert!(election.is_won([2, 3].map(NodeId)));
        election.start();
        assert!(!election.is_won([2].map(NodeId)));
    }
}
