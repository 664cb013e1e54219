//! The parameters of a run, all derived from the seed.

use std::collections::BTreeSet;
use std::time::Duration;

use base::NodeId;
use totem::{Timing, TimingError, TimingSettings};

use crate::node_ids;
use crate::random::Random;

/// Upstream's default token timeout.
const UPSTREAM_TOKEN_MS: u32 = 3000;

/// Quorum options of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuorumKind {
    Majority,
    WaitForAll,
    TwoNode,
    TieBreaker,
    LastManStanding,
}

/// The options of one run.
#[derive(Clone, Debug)]
pub struct Options {
    pub nodes: u32,
    /// Nodes that behave like upstream: default timeouts and no Relevo announcement.
    pub strangers: BTreeSet<NodeId>,
    pub quorum: QuorumKind,
    /// The configured token timeout, if any.
    pub token_ms: Option<u32>,
    /// The short timeouts are permitted, as if all members had agreed on them.
    pub short_timeouts: bool,
    /// Those are the automatic timeouts. Otherwise, they are those of [`Options::timing`], which let more faults fit into a run.
    pub is_automatic: bool,
    pub send_join_ms: Option<u32>,
    pub loss_per_mille: u64,
    pub duplicate_per_mille: u64,
    /// The share of packets that are delayed much longer than the rest.
    pub delayed_per_mille: u64,
    pub latency_max_us: u64,
    pub delay_max_us: u64,
    /// Mean pause between two faults.
    pub fault_gap_us: u64,
    /// Mean pause between two messages of a node.
    pub message_gap_us: u64,
    pub message_max: u64,
    /// Length of the phase with faults.
    pub faulty: Duration,
    pub partitions: bool,
    pub crashes: bool,
    pub pauses: bool,
    /// Only network faults and short pauses occur; once formed, the ring must not lose a member.
    pub steady: bool,
}

impl Options {
    pub(crate) fn draw(random: &mut Random) -> Self {
        let most = if random.chance(150) { 32 } else { 6 };
        let nodes = u32::try_from(1 + random.below(most)).unwrap_or(1);
        let mixed = random.chance(300);
        let strangers = node_ids(nodes).filter(|_| mixed && random.chance(500)).collect();
        // Scale the rate so that total traffic does not grow with the cluster size.
        let crowd = u64::from(nodes.div_ceil(6));
        let kinds = [
            QuorumKind::Majority,
            QuorumKind::WaitForAll,
            QuorumKind::TieBreaker,
            QuorumKind::LastManStanding,
        ];
        let quorum = if nodes == 2 && random.chance(700) {
            QuorumKind::TwoNode
        } else {
            *random.pick(&kinds).unwrap_or(&QuorumKind::Majority)
        };
        let lossy = random.chance(500);
        let steady = random.chance(200);
        let loss_max = if steady { 200 } else { 150 };
        Self {
            nodes,
            strangers,
            quorum,
            token_ms: random.chance(300).then(|| 400 + u32::try_from(random.below(1200)).unwrap_or(0)),
            short_timeouts: random.chance(750),
            is_automatic: false,
            send_join_ms: random.chance(200).then(|| u32::try_from(random.below(80)).unwrap_or(0)),
            loss_per_mille: if lossy { random.below(loss_max) } else { 0 },
            duplicate_per_mille: if random.chance(400) { random.below(60) } else { 0 },
            delayed_per_mille: if random.chance(500) { random.below(80) } else { 0 },
            latency_max_us: 60 + random.below(800),
            delay_max_us: 1000 + random.below(40_000),
            fault_gap_us: 150_000 + random.below(1_500_000),
            message_gap_us: (5_000 + random.below(60_000)) * crowd * crowd,
            message_max: 20 + random.below(4000),
            faulty: random.micros(3_000_000, 8_000_000),
            partitions: random.chance(700) && !steady,
            crashes: random.chance(600) && !steady,
            pauses: random.chance(400),
            steady,
        }
    }

    /// A ring on starved machines, with only these faults: 20% packet loss, scheduling delays, and pauses shorter than the
    /// token timeout, at the rate of `cargo xtask starve`.
    pub(crate) fn endurance(nodes: u32, duration: Duration) -> Self {
        Self {
            nodes,
            strangers: BTreeSet::new(),
            quorum: if nodes == 2 { QuorumKind::TwoNode } else { QuorumKind::Majority },
            token_ms: None,
            short_timeouts: true,
            is_automatic: false,
            send_join_ms: None,
            loss_per_mille: 200,
            duplicate_per_mille: 0,
            delayed_per_mille: 200,
            latency_max_us: 1000,
            delay_max_us: 30_000,
            fault_gap_us: 800_000 / u64::from(nodes),
            message_gap_us: 400_000 * u64::from(nodes),
            message_max: 2000,
            faulty: duration,
            partitions: false,
            crashes: false,
            pauses: true,
            steady: true,
        }
    }

    /// A reliable network without spontaneous faults.
    pub(crate) fn quiet(nodes: u32) -> Self {
        Self {
            loss_per_mille: 0,
            delayed_per_mille: 0,
            latency_max_us: 200,
            pauses: false,
            steady: false,
            ..Self::endurance(nodes, Duration::from_secs(60))
        }
    }

    /// A network for Pacemaker tests: it has no faults except those that the test injects.
    pub(crate) fn for_pacemaker(nodes: u32, loss_per_mille: u64) -> Self {
        const NEVER_US: u64 = 1 << 50;
        Self {
            loss_per_mille,
            fault_gap_us: NEVER_US,
            message_gap_us: NEVER_US,
            faulty: Duration::from_secs(3600),
            ..Self::quiet(nodes)
        }
    }

    /// Without a configured token timeout, a node detects failures as with `relevo vip add --fast`, but after 750 ms.
    pub(crate) fn timing(&self, node: NodeId) -> Result<Timing, TimingError> {
        let nodes = usize::try_from(self.nodes).unwrap_or(1);
        let mut timing = Timing::derive(&self.timing_settings(node), nodes)?;

        if self.short_timeouts && !self.is_automatic && timing.automatic_token.is_some() {
            timing.is_fast = true;
            timing.automatic_token = Some(timing.pace);
            timing.short_consensus = Duration::from_millis(250);
        }
        Ok(timing)
    }

    fn timing_settings(&self, node: NodeId) -> TimingSettings {
        // Upstream's default must be configured explicitly for a node that imitates upstream.
        let default = self.strangers.contains(&node).then_some(UPSTREAM_TOKEN_MS);
        TimingSettings {
            token_ms: self.token_ms.or(default),
            send_join_ms: self.send_join_ms,
            ..TimingSettings::default()
        }
    }

    /// How long everything may take to settle after the last fault.
    pub(crate) fn settle_limit(&self) -> Duration {
        let longest_ms =
            if self.short_timeouts && self.strangers.is_empty() { 600 } else { UPSTREAM_TOKEN_MS };
        let token_ms = u64::from(self.token_ms.unwrap_or(longest_ms)) + 650 * u64::from(self.nodes);
        Duration::from_millis(10 * token_ms + 5_000)
    }
}
