//! Parameters of the ring and the rules that derive one from another (corosync.conf(5), totem).

use core::time::Duration;
use std::collections::BTreeSet;

use base::NodeId;

/// Shortest value that any timeout may have, in ms.
pub const TIMEOUT_MIN_MS: u32 = 30;
/// Minimum hold time in ms, derived from the minimum retransmit time.
const HOLD_MIN_MS: u32 = TIMEOUT_MIN_MS * 8 / 10 - 10;
/// The automatic token timeout, in ms: see [`Timing::automatic_token`]. With the confirmation time, a node that is silent for
/// 2 s stays a member, and one that has failed leaves before VRRP's default timers would expire.
pub const AUTOMATIC_TOKEN_MS: u32 = 2_500;
/// Rings with more nodes than this get a longer automatic timeout, because the token can be delayed at each node.
const AUTOMATIC_TOKEN_NODES: usize = 8;
/// Extra timeout per additional node, in ms (upstream: 650).
const AUTOMATIC_TOKEN_PER_NODE_MS: u32 = 50;
/// The longest confirmation time among Relevo peers, in ms: sixteen joins remain unanswered in it.
const CONFIRMATION_MS: u32 = 300;
/// The token timeout that `relevo vip add --fast` sets, in ms.
const FAST_TOKEN_MS: u32 = 150;
/// The default of [`Timing::pace`], in ms.
const PACE_MS: u32 = 500;
/// Token retransmissions within that time. Twice upstream's number, because a ring that loses every fifth packet must not
/// break.
const OWN_RETRANSMITS: u32 = 8;

/// Default of [`Config::relevo_visit_bytes`]: half of a 64 KB packet. Four times as much carries at most a third more 1 KiB
/// messages, but doubles the time that each waits behind the others.
const RELEVO_VISIT_BYTES: usize = 30_000;
/// Shortest time that a Relevo peer is given to answer a join, in ms.
const SHORT_CONSENSUS_MIN_MS: u32 = 10;
const TOKEN_COEFFICIENT_MS: u32 = 650;
const RETRANSMITS_BEFORE_LOSS: u32 = 4;
const JOIN_MS: u32 = 50;
const MERGE_MS: u32 = 200;
const TOKEN_WARNING_PERCENT: u32 = 75;

/// The configured timeouts in ms; `None` where unset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TimingSettings {
    pub token_ms: Option<u32>,
    pub token_coefficient_ms: Option<u32>,
    pub token_warning_percent: Option<u32>,
    pub token_retransmit_ms: Option<u32>,
    pub token_retransmits_before_loss_const: Option<u32>,
    pub hold_ms: Option<u32>,
    pub join_ms: Option<u32>,
    pub send_join_ms: Option<u32>,
    pub consensus_ms: Option<u32>,
    pub merge_ms: Option<u32>,
}

/// An invalid timing setting.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TimingError {
    #[error("The {key} parameter ({value_ms} ms) may not be less than ({min_ms} ms).")]
    TooShort { key: &'static str, value_ms: u32, min_ms: u32 },
    #[error("The consensus timeout parameter ({0} ms) may not be less than join timeout ({1} ms).")]
    Consensus(u32, u32),
    #[error("The token_warning parameter ({0}%) must be between 0 (disabled) and 100.")]
    Warning(u32),
}

/// Effective times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timing {
    pub token: Duration,
    /// Percentage of the token timeout after which a late token is logged; 0 disables the warning.
    pub token_warning_percent: u32,
    pub token_retransmit: Duration,
    pub hold: Duration,
    pub join: Duration,
    pub send_join: Duration,
    pub consensus: Duration,
    /// The configuration has the token timeout of `relevo vip add --fast`, or a shorter one, and does not set `consensus`.
    pub is_fast: bool,
    /// Replaces `token` while all members agree that only virtual IPs can move. `None` if the configuration sets a timeout.
    pub automatic_token: Option<Duration>,
    /// The time from which the rates of retransmissions and pings are derived: the configured token timeout, or else a much
    /// shorter time than the default one. These packets declare no node failed, and end an interruption sooner.
    pub pace: Duration,
    /// Among Relevo peers: how long a node that has been silent for the token timeout is given to answer a join.
    pub short_consensus: Duration,
    /// Replace `token_retransmit` and `hold` in a ring of Relevo peers only. They never exceed the defaults, so that
    /// the ring resumes soon after a lost token.
    pub short_retransmit: Duration,
    pub short_hold: Duration,
    pub merge: Duration,
}

fn ms(value: u32) -> Duration {
    Duration::from_millis(u64::from(value))
}

impl Timing {
    /// Derives the effective times for a ring of `nodes` configured nodes.
    ///
    /// # Errors
    /// Times below the permitted minimum, or a consensus shorter than the join timeout. Contrary to corosync.conf(5), less
    /// than 1.2 × token is accepted: upstream starts with it, and existing clusters use it.
    pub fn derive(settings: &TimingSettings, nodes: usize) -> Result<Self, TimingError> {
        let own = settings.token_ms.is_none()
            && settings.token_coefficient_ms.is_none()
            && settings.consensus_ms.is_none();
        let token_ms = effective_token(settings, nodes);
        let further = u32::try_from(nodes.saturating_sub(AUTOMATIC_TOKEN_NODES)).unwrap_or(u32::MAX);
        let extra_ms = further.saturating_mul(AUTOMATIC_TOKEN_PER_NODE_MS);
        let automatic_ms = AUTOMATIC_TOKEN_MS.saturating_add(extra_ms);
        let pace_ms = if own { PACE_MS.saturating_add(extra_ms) } else { token_ms };
        let default_const = if own { OWN_RETRANSMITS } else { RETRANSMITS_BEFORE_LOSS };
        let loss_const = settings.token_retransmits_before_loss_const.unwrap_or(default_const);
        // As upstream computes them: token / (n + 0.2) and 0.8 × that − 10.
        let retransmit_ms =
            settings.token_retransmit_ms.unwrap_or_else(|| retransmit_ms(pace_ms, loss_const));
        let hold_ms = settings.hold_ms.unwrap_or_else(|| hold_ms(retransmit_ms));
        let is_derived = settings.token_retransmit_ms.is_none() && settings.hold_ms.is_none();
        let (short_retransmit_ms, short_hold_ms) = if is_derived {
            let shorter = retransmit_ms.min(self::retransmit_ms(PACE_MS, OWN_RETRANSMITS));
            (shorter, self::hold_ms(shorter))
        } else {
            (retransmit_ms, hold_ms)
        };
        let consensus_ms = settings.consensus_ms.unwrap_or_else(|| times_1_2(token_ms));
        let warning = settings.token_warning_percent.unwrap_or(TOKEN_WARNING_PERCENT);
        let timing = Self {
            token: ms(token_ms),
            token_warning_percent: warning,
            token_retransmit: ms(retransmit_ms),
            hold: ms(hold_ms),
            join: ms(settings.join_ms.unwrap_or(JOIN_MS)),
            send_join: ms(settings.send_join_ms.unwrap_or(0)),
            consensus: ms(consensus_ms),
            is_fast: token_ms <= FAST_TOKEN_MS && settings.consensus_ms.is_none(),
            automatic_token: own.then(|| ms(automatic_ms)),
            pace: ms(pace_ms),
            short_consensus: ms((token_ms / 2).clamp(SHORT_CONSENSUS_MIN_MS, CONFIRMATION_MS)),
            short_retransmit: ms(short_retransmit_ms),
            short_hold: ms(short_hold_ms),
            merge: ms(settings.merge_ms.unwrap_or(MERGE_MS)),
        };
        timing.check(settings)?;
        Ok(timing)
    }

    /// Derived times may be below the configurable minimum: a token timeout below 126 ms is only for rings of Relevo peers,
    /// and upstream rejects it.
    fn check(&self, settings: &TimingSettings) -> Result<(), TimingError> {
        let in_ms = |value: Duration| u32::try_from(value.as_millis()).unwrap_or(u32::MAX);
        if self.token_warning_percent > 100 {
            return Err(TimingError::Warning(self.token_warning_percent));
        }
        let retransmit_min_ms = if settings.token_retransmit_ms.is_some() { TIMEOUT_MIN_MS } else { 1 };
        let hold_min_ms = if settings.hold_ms.is_some() { HOLD_MIN_MS } else { 1 };
        let limits = [
            ("token timeout", self.token, TIMEOUT_MIN_MS),
            ("token retransmit timeout", self.token_retransmit, retransmit_min_ms),
            ("token hold timeout", self.hold, hold_min_ms),
            ("join timeout", self.join, TIMEOUT_MIN_MS),
            ("consensus timeout", self.consensus, TIMEOUT_MIN_MS),
            ("merge timeout", self.merge, TIMEOUT_MIN_MS),
        ];
        for (key, value, min_ms) in limits {
            if in_ms(value) < min_ms {
                return Err(TimingError::TooShort { key, value_ms: in_ms(value), min_ms });
            }
        }
        // With a token timeout below 42 ms, the derived consensus timeout is shorter than the join timeout; that is only for
        // Relevo peers.
        let is_derived = settings.consensus_ms.is_none() && settings.join_ms.is_none();
        if self.consensus < self.join && !is_derived {
            return Err(TimingError::Consensus(in_ms(self.consensus), in_ms(self.join)));
        }
        Ok(())
    }
}

/// The interval at which the token is retransmitted `times` times before it times out.
fn retransmit_ms(token_ms: u32, times: u32) -> u32 {
    let tenths = u64::from(times) * 10 + 2;
    u32::try_from(u64::from(token_ms) * 10 / tenths).unwrap_or(u32::MAX)
}

/// Falls back to half the retransmit time where upstream's formula leaves nothing: with a token timeout below 126 ms.
fn hold_ms(retransmit_ms: u32) -> u32 {
    let scaled = u64::from(retransmit_ms) * 8 / 10;
    u32::try_from(scaled).unwrap_or(u32::MAX).saturating_sub(10).max(retransmit_ms / 2).max(1)
}

fn effective_token(settings: &TimingSettings, nodes: usize) -> u32 {
    let base_ms = settings.token_ms.unwrap_or(3000);
    let extra = u32::try_from(nodes.saturating_sub(2)).unwrap_or(u32::MAX);
    let per_node = settings.token_coefficient_ms.unwrap_or(TOKEN_COEFFICIENT_MS);
    base_ms.saturating_add(per_node.saturating_mul(extra))
}

fn times_1_2(value_ms: u32) -> u32 {
    u32::try_from(u64::from(value_ms) * 12 / 10).unwrap_or(u32::MAX)
}

/// The configuration of a ring member.
#[derive(Clone, Debug)]
pub struct Config {
    /// The local node id; never 0.
    pub nodeid: NodeId,
    pub timing: Timing,
    /// Largest packet in bytes (totem.netmtu).
    pub net_mtu: usize,
    pub window_size: u32,
    pub max_messages: u32,
    /// `window_size` and `max_messages` are not configured, so they may grow among Relevo peers.
    pub widen_window: bool,
    /// Among Relevo peers: the bytes to queue for one visit of the token, if `widen_window` is set. A visit ends after twice
    /// as many. More makes the ring faster and each message wait longer.
    pub relevo_visit_bytes: usize,
    /// Pack the next message into the packet that holds the end of a large message. Upstream sends that packet as it is;
    /// every receiver understands both forms.
    pub share_packets: bool,
    /// Announce this node as a Relevo peer, and act on the announcements of others.
    pub announce: bool,
    pub miss_count_const: u32,
    pub seqno_unchanged_const: u32,
    pub fail_recv_const: u32,
    pub cancel_token_hold_on_retransmit: bool,
    /// Nodes that may take part; packets that name others are dropped. An empty set allows any node.
    pub known_nodes: BTreeSet<NodeId>,
    /// Seed of the generator for the random delay of joins.
    pub seed: u64,
}

impl Config {
    /// A configuration with the default constants.
    #[must_use]
    pub fn new(nodeid: NodeId, timing: Timing) -> Self {
        Self {
            nodeid,
            timing,
            net_mtu: 1500,
            window_size: 50,
            max_messages: 17,
            widen_window: true,
            relevo_visit_bytes: RELEVO_VISIT_BYTES,
            share_packets: true,
            announce: true,
            miss_count_const: 5,
            seqno_unchanged_const: 30,
            fail_recv_const: 2500,
            cancel_token_hold_on_retransmit: false,
            known_nodes: BTreeSet::new(),
            seed: u64::from(nodeid.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn millis(value: Duration) -> u128 {
        value.as_millis()
    }

    #[test]
    fn explicit_token_follows_upstream() {
        // Expected values at token 3000: 714/561 for two nodes, 869/685 for three.
        let settings = TimingSettings { token_ms: Some(3000), ..TimingSettings::default() };
        let two = Timing::derive(&settings, 2).expect("valid");
        assert_eq!((millis(two.token_retransmit), millis(two.hold)), (714, 561));
        assert_eq!(millis(two.consensus), 3600);
        let three = Timing::derive(&settings, 3).expect("valid");
        assert_eq!(millis(three.token), 3650);
        assert_eq!((millis(three.token_retransmit), millis(three.hold)), (869, 685));
    }

    #[test]
    fn among_relevo_peers_the_token_moves_at_the_default_rate() {
        let derive = |settings: TimingSettings| Timing::derive(&settings, 2).expect("valid");
        let silent = derive(TimingSettings::default());
        assert_eq!((silent.short_retransmit, silent.short_hold), (silent.token_retransmit, silent.hold));
        let second = TimingSettings { token_ms: Some(1000), ..TimingSettings::default() };
        let timing = derive(second.clone());
        assert_eq!((millis(timing.token_retransmit), millis(timing.hold)), (238, 180));
        assert_eq!(
            (timing.short_retransmit, timing.short_hold),
            (silent.short_retransmit, silent.short_hold)
        );
        // Configured values take precedence.
        let explicit = derive(TimingSettings { token_retransmit_ms: Some(200), ..second.clone() });
        assert_eq!((millis(explicit.short_retransmit), millis(explicit.short_hold)), (200, 150));
        let explicit = derive(TimingSettings { hold_ms: Some(100), ..second });
        assert_eq!((millis(explicit.short_retransmit), millis(explicit.short_hold)), (238, 100));
        let short = derive(TimingSettings { token_ms: Some(130), ..TimingSettings::default() });
        assert_eq!((short.short_retransmit, short.short_hold), (short.token_retransmit, short.hold));
    }

    #[test]
    fn the_default_is_upstreams_and_the_automatic_timeout_grows_only_beyond_eight_nodes() {
        let derive = |nodes| Timing::derive(&TimingSettings::default(), nodes).expect("valid");
        assert_eq!((millis(derive(5).token), millis(derive(5).consensus)), (4950, 5940));

        for (nodes, token_ms) in [(1, 2_500), (2, 2_500), (3, 2_500), (8, 2_500), (9, 2_550), (32, 3_700)] {
            let timing = derive(nodes);
            assert_eq!(timing.automatic_token.map(millis), Some(token_ms), "{nodes} nodes");
            assert_eq!(millis(timing.short_consensus), 300);
            assert_eq!(timing.short_hold, derive(2).short_hold);
        }
    }

    #[test]
    fn a_token_of_30_ms_leaves_45_ms_to_notice() {
        let settings = TimingSettings { token_ms: Some(30), ..TimingSettings::default() };
        let timing = Timing::derive(&settings, 2).expect("valid");
        assert_eq!((millis(timing.token), millis(timing.short_consensus)), (30, 15));
        assert!(timing.token_retransmit * 4 < timing.token && timing.hold < timing.token_retransmit);
        let explicit = TimingSettings { token_retransmit_ms: Some(20), ..settings };
        assert!(Timing::derive(&explicit, 2).is_err());
    }

    #[test]
    fn consensus_may_be_shorter_than_the_token_but_not_than_a_join() {
        let with = |consensus_ms| {
            let settings = TimingSettings {
                token_ms: Some(1000),
                consensus_ms: Some(consensus_ms),
                ..TimingSettings::default()
            };
            Timing::derive(&settings, 2)
        };
        assert_eq!(millis(with(600).expect("valid").consensus), 600);
        assert_eq!(with(49), Err(TimingError::Consensus(49, 50)));
    }
}
