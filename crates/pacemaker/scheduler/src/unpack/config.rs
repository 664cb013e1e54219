//! Unpacks the cluster options that affect scheduling.

use cib_model::ClusterOptions;
use cib_model::rules::{Health, parse_score};
use cib_model::text::{Str, interval_ms};
use xml::NodeId;

use crate::cluster::{Cluster, NoQuorum, Placement};

impl Cluster {
    /// Effective value of a cluster option; empty if it is not set and has no default.
    pub fn option(&self, name: &str) -> Str {
        self.config.options.get(name).map(Str::from).unwrap_or_default()
    }

    fn flag(&self, name: &str) -> bool {
        self.config.options.is_on(name)
    }

    pub(super) fn unpack_config(&mut self, section: Option<NodeId>) {
        let mut next = None;
        let options = ClusterOptions::unpack(&self.doc, section, self.now, &mut next);
        self.recheck_time(next);
        for (name, value) in options.invalid() {
            self.error(format!(
                "Using default value for cluster option {name} because '{value}' is not valid"
            ));
        }
        self.config.options = options;
        let c = &self.config;
        let mut config = c.clone();
        config.probe_resources = self.flag("enable-startup-probes");
        config.have_fencing = self.flag("have-watchdog");
        config.enable_unfencing = self.configures_unfencing();
        config.fence_timeout_ms = interval_ms(Some(&self.option("fencing-timeout")));
        config.fencing_enabled = self.flag("fencing-enabled");
        config.fence_action = self.option("fencing-action");
        config.concurrent_fencing = self.flag("concurrent-fencing");
        config.priority_fencing_ms = interval_ms(Some(&self.option("priority-fencing-delay")));
        config.stop_all = self.flag("stop-all-resources");
        config.symmetric = self.flag("symmetric-cluster");
        config.stop_removed_resources = self.flag("stop-removed-resources");
        config.cancel_removed_actions = self.flag("cancel-removed-actions");
        config.maintenance = self.flag("maintenance-mode");
        config.start_failure_fatal = self.flag("start-failure-is-fatal");
        config.startup_fencing = config.fencing_enabled && self.flag("startup-fencing");
        config.shutdown_lock = self.flag("shutdown-lock");
        if config.shutdown_lock {
            config.shutdown_lock_ms = interval_ms(Some(&self.option("shutdown-lock-limit")));
        }
        config.node_pending_ms = interval_ms(Some(&self.option("node-pending-timeout")));
        config.fence_remote_no_quorum = self.flag("fence-remote-without-quorum");
        config.placement = match self.option("placement-strategy").to_ascii_lowercase().as_str() {
            "utilization" => Placement::Utilization,
            "minimal" => Placement::Minimal,
            "balanced" => Placement::Balanced,
            _ => Placement::Default,
        };
        config.no_quorum = self.no_quorum_policy(config.fencing_enabled);
        config.health = self.health_scores();
        self.config = config;
        if !self.config.quorate && self.config.no_quorum != NoQuorum::Ignore {
            self.situation("Fencing and resource management disabled due to lack of quorum");
        }
    }

    fn no_quorum_policy(&mut self, fencing_enabled: bool) -> NoQuorum {
        match self.option("no-quorum-policy").to_ascii_lowercase().as_str() {
            "ignore" => NoQuorum::Ignore,
            "freeze" => NoQuorum::Freeze,
            "demote" => NoQuorum::Demote,
            "fence" | "suicide" if fencing_enabled => {
                let panic = cib_model::text::min_int(self.doc.attr(self.doc.root(), "no-quorum-panic"), 0);
                if panic > 0 || self.config.quorate { NoQuorum::Fence } else { NoQuorum::Stop }
            }
            "fence" | "suicide" => {
                self.error("Resetting no-quorum-policy to 'stop' because fencing is disabled");
                NoQuorum::Stop
            }
            _ => NoQuorum::Stop,
        }
    }

    fn configures_unfencing(&self) -> bool {
        let doc = &self.doc;
        let Some(configuration) = doc.root_element().child("configuration") else { return false };
        let asks = |e: xml::Element<'_>| {
            e.name() == "nvpair"
                && matches!(e.attr("name"), Some("provides" | "requires"))
                && e.attr("value") == Some("unfencing")
                && e.parent().is_some_and(|p| p.name() == "meta_attributes")
        };
        ["resources", "rsc_defaults"]
            .iter()
            .filter_map(|name| configuration.child(name))
            .any(|section| section.descendants().any(asks))
    }

    fn health_scores(&self) -> Health {
        let none = Health::default();
        let score = |name: &str| parse_score(&self.option(name), &none).unwrap_or(0);
        let ban = -base::INFINITY;
        match self.option("node-health-strategy").to_ascii_lowercase().as_str() {
            "migrate-on-red" => Health { red: ban, yellow: 0, green: 0 },
            "only-green" => Health { red: ban, yellow: ban, green: 0 },
            "progressive" | "custom" => Health {
                red: score("node-health-red"),
                yellow: score("node-health-yellow"),
                green: score("node-health-green"),
            },
            _ => none,
        }
    }

    /// Parses a score; `None` if it is invalid.
    pub fn parse_score(&self, text: &str) -> Option<i32> {
        parse_score(text, &self.config.health)
    }
}
