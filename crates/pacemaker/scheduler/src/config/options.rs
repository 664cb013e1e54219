//! Cluster options.

use base::{INFINITY, Score};
use cib_model::ClusterOptions;
use cib_model::nvset::{NvSet, SetKind};
use cib_model::rules::{Health, parse_score};
use cib_model::text::{interval_ms, is_true, parse_int};
use xml::{Document, Element};

use super::{keyword, section};
use crate::{Messages, Recheck, Settings};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuorumPolicy {
    Stop,
    Freeze,
    Ignore,
    Demote,
    Fence,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PlacementStrategy {
    Default,
    Utilization,
    Minimal,
    Balanced,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HealthStrategy {
    None,
    MigrateOnRed,
    OnlyGreen,
    Progressive,
    Custom,
}

/// The cluster options that the scheduler uses, and the facts that qualify them.
#[derive(Debug, Clone)]
pub struct Options {
    pub values: ClusterOptions,
    pub has_quorum: bool,
    /// The policy in effect.
    pub no_quorum_policy: QuorumPolicy,
    pub symmetric: bool,
    pub maintenance_mode: bool,
    pub stop_all_resources: bool,
    pub stop_removed_resources: bool,
    pub cancel_removed_actions: bool,
    pub startup_probes: bool,
    pub start_failure_is_fatal: bool,
    pub shutdown_lock: bool,
    pub shutdown_lock_limit_ms: u32,
    pub fencing_enabled: bool,
    pub fencing_timeout_ms: u32,
    pub have_watchdog: bool,
    pub startup_fencing: bool,
    pub concurrent_fencing: bool,
    pub priority_fencing_delay_ms: u32,
    pub fence_remote_without_quorum: bool,
    pub uses_unfencing: bool,
    pub node_pending_timeout_ms: u32,
    pub placement_strategy: PlacementStrategy,
    pub health_strategy: HealthStrategy,
    /// The scores of the health words.
    pub health: Health,
}

impl Options {
    pub(super) fn read(
        cib: &Document,
        settings: &Settings,
        recheck: &mut Recheck,
        messages: &mut Messages,
    ) -> Options {
        let properties = section(cib, "crm_config").map(Element::id);
        let values = recheck.with_rules(|next| ClusterOptions::unpack(cib, properties, settings.now(), next));
        for (name, value) in values.invalid() {
            messages.error(format!(
                "Using default value for cluster option {name} because '{value}' is not valid"
            ));
        }
        let has_quorum = is_true(cib.root_element().attr("have-quorum"));
        let no_quorum_policy = quorum_policy(cib, &values, has_quorum, messages);
        if !has_quorum && no_quorum_policy != QuorumPolicy::Ignore {
            messages.situation("Fencing and resource management disabled due to lack of quorum");
        }
        let (health_strategy, health) = health(&values);
        let strategies = [
            ("utilization", PlacementStrategy::Utilization),
            ("minimal", PlacementStrategy::Minimal),
            ("balanced", PlacementStrategy::Balanced),
        ];
        Options {
            has_quorum,
            no_quorum_policy,
            symmetric: values.is_on("symmetric-cluster"),
            maintenance_mode: values.is_on("maintenance-mode"),
            stop_all_resources: values.is_on("stop-all-resources"),
            stop_removed_resources: values.is_on("stop-removed-resources"),
            cancel_removed_actions: values.is_on("cancel-removed-actions"),
            startup_probes: values.is_on("enable-startup-probes"),
            start_failure_is_fatal: values.is_on("start-failure-is-fatal"),
            shutdown_lock: values.is_on("shutdown-lock"),
            shutdown_lock_limit_ms: interval_ms(values.get("shutdown-lock-limit")),
            fencing_enabled: values.is_on("fencing-enabled"),
            fencing_timeout_ms: interval_ms(values.get("fencing-timeout")),
            have_watchdog: values.is_on("have-watchdog"),
            startup_fencing: values.is_on("startup-fencing"),
            concurrent_fencing: values.is_on("concurrent-fencing"),
            priority_fencing_delay_ms: interval_ms(values.get("priority-fencing-delay")),
            fence_remote_without_quorum: values.is_on("fence-remote-without-quorum"),
            uses_unfencing: uses_unfencing(cib),
            node_pending_timeout_ms: interval_ms(values.get("node-pending-timeout")),
            placement_strategy: choice(&values, "placement-strategy", &strategies)
                .unwrap_or(PlacementStrategy::Default),
            health_strategy,
            health,
            values,
        }
    }

    /// The text of any option. Known ones have their default if they are missing or invalid.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.values.get(name)
    }

    /// Reads a score, which may be a health word.
    pub fn score(&self, text: &str) -> Option<Score> {
        parse_score(text, &self.health).map(|score| Score::new(score.into()))
    }
}

fn choice<T: Copy>(values: &ClusterOptions, name: &str, words: &[(&str, T)]) -> Option<T> {
    keyword(values.get(name)?, words)
}

/// What a partition without quorum does with its resources.
fn quorum_policy(
    cib: &Document,
    values: &ClusterOptions,
    has_quorum: bool,
    messages: &mut Messages,
) -> QuorumPolicy {
    let words = [
        ("freeze", QuorumPolicy::Freeze),
        ("ignore", QuorumPolicy::Ignore),
        ("demote", QuorumPolicy::Demote),
        ("fence", QuorumPolicy::Fence),
        ("suicide", QuorumPolicy::Fence),
    ];
    let had_quorum = has_quorum || cib.root_element().attr("no-quorum-panic").and_then(parse_int) > Some(0);
    match choice(values, "no-quorum-policy", &words) {
        Some(QuorumPolicy::Fence) if !values.is_on("fencing-enabled") => {
            messages.error("Resetting no-quorum-policy to 'stop' because fencing is disabled");
            QuorumPolicy::Stop
        }
        Some(QuorumPolicy::Fence) if !had_quorum => QuorumPolicy::Stop,
        policy => policy.unwrap_or(QuorumPolicy::Stop),
    }
}

/// How health attributes translate into scores.
fn health(values: &ClusterOptions) -> (HealthStrategy, Health) {
    let words = [
        ("migrate-on-red", HealthStrategy::MigrateOnRed),
        ("only-green", HealthStrategy::OnlyGreen),
        ("progressive", HealthStrategy::Progressive),
        ("custom", HealthStrategy::Custom),
    ];
    let strategy = choice(values, "node-health-strategy", &words).unwrap_or(HealthStrategy::None);
    let score = |name| values.get(name).and_then(|text| parse_score(text, &Health::default())).unwrap_or(0);
    let [red, yellow, green] = match strategy {
        HealthStrategy::None => [0, 0, 0],
        HealthStrategy::MigrateOnRed => [-INFINITY, 0, 0],
        HealthStrategy::OnlyGreen => [-INFINITY, -INFINITY, 0],
        HealthStrategy::Progressive | HealthStrategy::Custom => {
            ["node-health-red", "node-health-yellow", "node-health-green"].map(score)
        }
    };
    (strategy, Health { red, yellow, green })
}

/// Whether the configuration calls for unfencing anywhere.
fn uses_unfencing(cib: &Document) -> bool {
    let sections = ["resources", "rsc_defaults"].into_iter().filter_map(|name| section(cib, name));
    let sets = sections.flat_map(Element::descendants).filter_map(NvSet::of);
    let mut pairs = sets.filter(|set| set.kind() == SetKind::Meta).flat_map(NvSet::pairs);
    pairs.any(|pair| matches!(pair.entry(), Some(("provides" | "requires", "unfencing"))))
}
