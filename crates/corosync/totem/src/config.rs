//! Parameters of the ring and the rules that derive one from another (corosync.conf(5), totem).

use core::time::Duration;
use std::collections::BTreeSet;

use base::NodeId;

/// Shortest value that any timeout may have, in ms.
pub const TIMEOUT_MIN_MS: u32 = 30;
/// Minimum hold time in ms, derived from the minimum retransmit time.
const HOLD_MIN_MS: u32 = TIMEOUT_MIN_MS * 8 / 10 - 10;
/// Token retransmissions within the short token timeout. Twice upstream's number, because a ring that loses every fifth
/// packet must not break.
const OWN_RETRANSMITS: u32 = 8;
/// The short token timeout, in ms: see [`Timing::short_token`]. With [`OWN_CONSENSUS_MS`] a failed node leaves the
/// membership in 0.75 s.
pub const OWN_TOKEN_MS: u32 = 500;
/// Rings with more nodes than this get a longer timeout, because the token can be delayed at each node.
const OWN_TOKEN_NODES: usize = 8;
/// Extra timeout per additional node, in ms (upstream: 650).
const OWN_TOKEN_PER_NODE_MS: u32 = 50;
/// Confirmation time among Relevo peers, in ms: sixteen joins remain unanswered in it.
pub const OWN_CONSENSUS_MS: u32 = 250;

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
    /// The configuration sets `consensus`, so it is never shortened.
    pub is_consensus_configured: bool,
    /// Replaces `token` while all members agree that a false failure verdict can do no damage. `None` if the
    /// configuration sets a timeout.
    pub short_token: Option<Duration>,
    /// Among Relevo peers: how long a node that has been silent for the token timeout is given to answer a join.
    pub short_consensus: Duration,
    /// Replace `token_retransmit` and `hold` in a ring of Relevo peers only. They never exceed the defaults, because a
    /// killed Corosync is detected when the token is sent to its closed port.
    pub short_retransmit: Duration,
    pub short_hold: Duration,
    pub merge: Duration,
    /// Time after which a representative that holds the token is asked to release it. Set only with the short default token
    /// timeout: a representative that is configured differently may legitimately hold it that long.
    pub nudge: Option<Duration>,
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
        // The retransmission rate follows the shorter timeout, since retransmissions never declare a node failed.
        let further = u32::try_from(nodes.saturating_sub(OWN_TOKEN_NODES)).unwrap_or(u32::MAX);
        let own_token_ms = OWN_TOKEN_MS.saturating_add(further.saturating_mul(OWN_TOKEN_PER_NODE_MS));
        let shortest_token_ms = if own { own_token_ms } else { token_ms };
        let default_const = if own { OWN_RETRANSMITS } else { RETRANSMITS_BEFORE_LOSS };
        let loss_const = settings.token_retransmits_before_loss_const.unwrap_or(default_const);
        // As upstream computes them: token / (n + 0.2) and 0.8 × that − 10.
        let retransmit_ms =
            settings.token_retransmit_ms.unwrap_or_else(|| retransmit_ms(shortest_token_ms, loss_const));
        let hold_ms = settings.hold_ms.unwrap_or_else(|| hold_ms(retransmit_ms));
        let is_derived = settings.token_retransmit_ms.is_none() && settings.hold_ms.is_none();
        let (short_retransmit_ms, short_hold_ms) = if is_derived {
            let shorter = retransmit_ms.min(self::retransmit_ms(OWN_TOKEN_MS, OWN_RETRANSMITS));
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
            is_consensus_configured: settings.consensus_ms.is_some(),
            short_token: own.then(|| ms(own_token_ms)),
            short_consensus: ms((shortest_token_ms / 2).clamp(SHORT_CONSENSUS_MIN_MS, OWN_CONSENSUS_MS)),
            short_retransmit: ms(short_retransmit_ms),
            short_hold: ms(short_hold_ms),
            merge: ms(settings.merge_ms.unwrap_or(MERGE_MS)),
            nudge: own.then(|| ms(shortest_token_ms / 2)),
        };
        timing.check(settings)?;
        Ok(timing)
    }

    /// The shortest token timeout that can come into force.
    #[must_use]
    pub fn shortest_token(&self) -> Duration {
        self.short_token.unwrap_or(self.token)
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
    fn the_default_is_upstreams_and_the_short_timeouts_take_less_than_a_second() {
        let timing = Timing::derive(&TimingSettings::default(), 5).expect("valid");
        assert!(timing.shortest_token() + timing.short_consensus <= Duration::from_millis(800));
        assert_eq!((millis(timing.token), millis(timing.consensus)), (4950, 5940));
        let many = Timing::derive(&TimingSettings::default(), 32).expect("valid");
        assert_eq!(
            (millis(many.shortest_token()), millis(many.short_hold)),
            (1700, millis(timing.short_hold))
        );
    }

    #[test]
    fn a_token_of_30_ms_leaves_45_ms_to_notice() {
        let settings = TimingSettings { token_ms: Some(30), ..TimingSettings::default() };
        let timing = Timing::derive(&settings, 2).expect("valid");
        assert_eq!((millis(timing.shortest_token()), millis(timing.short_consensus)), (30, 15));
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
