//! Prometheus metrics, with the names that `ha_cluster_exporter` uses.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Instant;

use event_log::incident::Severity;
use snapshot::health::Level;
use snapshot::live;
use snapshot::{Kind, Snapshot};
use xml::Element;

/// The help text of each metric.
const HELP: &[(&str, &str)] = &[
    ("ha_cluster_corosync_member_votes", "Quorum votes of each member node"),
    ("ha_cluster_corosync_quorate", "Whether this partition has quorum"),
    ("ha_cluster_corosync_quorum_votes", "Quorum votes by type"),
    (
        "ha_cluster_corosync_ring_errors",
        "Number of faulty links to nodes that are reachable over another link",
    ),
    ("ha_cluster_pacemaker_config_last_change", "Unix time of the last configuration change"),
    ("ha_cluster_pacemaker_fail_count", "Fail count by node and resource"),
    ("ha_cluster_pacemaker_location_constraints", "Scores of location constraints"),
    ("ha_cluster_pacemaker_migration_threshold", "The migration-threshold of each resource by node"),
    ("ha_cluster_pacemaker_node_attributes", "Node attributes, with their values as labels"),
    ("ha_cluster_pacemaker_nodes", "1 for each status that a node has, 0 for the others"),
    ("ha_cluster_pacemaker_resources", "1 for each status that a resource has, 0 for the others"),
    ("ha_cluster_pacemaker_stonith_enabled", "Whether fencing is enabled"),
    ("ha_cluster_scrape_duration_seconds", "Duration of the scrape"),
    ("ha_cluster_scrape_success", "Whether the scrape succeeded"),
    ("relevo_cluster_health", "1 for the present health of the cluster, 0 for the other levels"),
    ("relevo_incidents_open", "Number of open incidents by severity"),
    ("relevo_node_isolated", "Whether hosts with which this node has no contact have all the addresses"),
    ("relevo_notification_failing", "Whether the last attempt to notify a target failed"),
    ("relevo_service_health", "1 for the present health of a resource, 0 for the other levels"),
];

/// Samples by metric and labels.
#[derive(Debug, Default)]
struct Metrics(BTreeMap<&'static str, BTreeMap<String, f64>>);

/// Reads the cluster and returns the metrics as text. This blocks, so it runs in a worker.
pub fn collect() -> String {
    let begun = Instant::now();
    let overview = live::connect("pcsd", "").ok();
    let state = overview.as_ref().map(admin::status::xml_of);
    let pacemaker_s = begun.elapsed().as_secs_f64();
    let facts = overview.as_ref().and_then(|overview| live::facts(Some(overview)));
    let corosync_s = begun.elapsed().as_secs_f64() - pacemaker_s;
    let read = overview.zip(state).zip(facts).and_then(|((overview, state), facts)| {
        let snapshot = Snapshot::new(&Arc::new(overview.cib), &facts.outside()).ok()?;
        let mut all = Metrics::of(&snapshot, &facts.here, state.root_element());
        all.health(&snapshot);
        Some(all)
    });
    let mut all = read.unwrap_or_else(Metrics::unreachable);
    for (collector, seconds) in [("corosync", corosync_s), ("pacemaker", pacemaker_s)] {
        all.add("ha_cluster_scrape_duration_seconds", &[("collector", collector)], seconds);
    }
    all.text()
}

/// The metrics for a cluster that does not answer in time.
pub fn unavailable() -> String {
    Metrics::unreachable().text()
}

fn labels(pairs: &[(&str, &str)]) -> String {
    let escaped = |value: &str| value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
    let all: Vec<String> =
        pairs.iter().map(|(name, value)| format!("{name}=\"{}\"", escaped(value))).collect();
    if all.is_empty() { String::new() } else { format!("{{{}}}", all.join(",")) }
}

/// Parses a score or a count from the CIB.
fn number(text: &str) -> f64 {
    match text.trim_start_matches('+') {
        "INFINITY" => f64::INFINITY,
        "-INFINITY" => f64::NEG_INFINITY,
        number => number.parse().unwrap_or(0.0),
    }
}

fn is_set(element: Element<'_>, name: &str) -> f64 {
    f64::from(u8::from(element.attr(name) == Some("true")))
}

impl Metrics {
    /// A series may appear only once, but the stopped instances of a clone all have the same labels: the first counts.
    fn add(&mut self, name: &'static str, pairs: &[(&str, &str)], value: f64) {
        self.0.entry(name).or_default().entry(labels(pairs)).or_insert(value);
    }

    /// The metrics of a cluster that does not answer.
    fn unreachable() -> Metrics {
        let mut all = Metrics::default();
        for collector in ["corosync", "pacemaker"] {
            all.add("ha_cluster_scrape_success", &[("collector", collector)], 0.0);
        }
        all
    }

    /// Builds the metrics from the snapshot and from `crm_mon`'s XML, which has the conventional status names.
    fn of(snapshot: &Snapshot, here: &str, state: Element<'_>) -> Metrics {
        let mut all = Metrics::default();
        let flag = |holds: bool| f64::from(u8::from(holds));
        for node in snapshot.nodes.iter().filter(|node| node.votes.is_some()) {
            let is_here = node.name == here;
            if is_here || node.links.is_empty() || node.links.iter().any(|link| link.is_up) {
                let local = if is_here { "true" } else { "false" };
                let pairs = [("local", local), ("node", node.name.as_str()), ("node_id", node.id.as_str())];
                all.add("ha_cluster_corosync_member_votes", &pairs, f64::from(node.votes.unwrap_or(0)));
            }
        }
        all.add("ha_cluster_corosync_quorate", &[], flag(snapshot.has_quorum));
        if let Some(votes) = snapshot.votes {
            let types = [
                ("expected_votes", votes.expected),
                ("highest_expected", votes.highest_expected),
                ("quorum", votes.quorum),
                ("total_votes", votes.present),
            ];
            types.iter().for_each(|(name, votes)| {
                all.add("ha_cluster_corosync_quorum_votes", &[("type", name)], f64::from(*votes));
            });
        }
        // The links to an offline node do not count as faulty: the alert is for failures that would otherwise go unnoticed.
        let there = snapshot.nodes.iter().filter(|node| node.links.iter().any(|link| link.is_up));
        let broken = there.flat_map(|node| &node.links).filter(|link| !link.is_up).count();
        all.add("ha_cluster_corosync_ring_errors", &[], broken as f64);
        if let Some(changed_s) = crate::node::local::last_written_s(&snapshot.change.time) {
            all.add("ha_cluster_pacemaker_config_last_change", &[], changed_s as f64);
        }
        for constraint in &snapshot.constraints {
            if let Kind::Location { resource, node: Some(node), .. } = &constraint.kind {
                let role = resource.word.to_lowercase();
                let pairs = [
                    ("constraint", constraint.id.as_str()),
                    ("node", node),
                    ("resource", &resource.id),
                    ("role", &role),
                ];
                all.add("ha_cluster_pacemaker_location_constraints", &pairs, number(&constraint.score));
            }
        }
        all.add("ha_cluster_pacemaker_stonith_enabled", &[], flag(!snapshot.is_fencing_off));
        all.nodes(state);
        if let Some(resources) = state.child("resources") {
            all.resources(resources, "", "");
        }
        all.add("ha_cluster_scrape_success", &[("collector", "corosync")], flag(snapshot.votes.is_some()));
        all.add("ha_cluster_scrape_success", &[("collector", "pacemaker")], 1.0);
        all
    }

    fn health(&mut self, snapshot: &Snapshot) {
        let cluster = ("cluster_name", snapshot.cluster_name.as_str());

        self.add("relevo_node_isolated", &[cluster], f64::from(snapshot.health.is_isolated));
        for level in Level::ALL {
            let label = ("level", level.name());
            self.add("relevo_cluster_health", &[cluster, label], f64::from(snapshot.health.level == level));
            for (id, own) in &snapshot.health.services {
                self.add(
                    "relevo_service_health",
                    &[cluster, label, ("resource", id)],
                    f64::from(*own == level),
                );
            }
        }

        // A count of 0 would resolve an alert although nothing is known.
        if snapshot.are_incidents_unknown {
            return;
        }
        for severity in [Severity::Warning, Severity::Critical] {
            let count = snapshot.incidents.iter().filter(|it| it.severity() == severity).count();
            self.add("relevo_incidents_open", &[cluster, ("severity", severity.name())], count as f64);
        }
        for target in snapshot.notification_targets.iter().filter(|target| target.is_enabled) {
            let has_failed =
                snapshot.last_attempts.get(&target.id).is_some_and(|(_, attempt)| attempt.failure.is_some());
            self.add(
                "relevo_notification_failing",
                &[cluster, ("target", &target.id)],
                f64::from(has_failed),
            );
        }
    }

    fn nodes(&mut self, state: Element<'_>) {
        const STATUSES: [(&str, &str); 9] = [
            ("dc", "is_dc"),
            ("expected_up", "expected_up"),
            ("maintenance", "maintenance"),
            ("online", "online"),
            ("pending", "pending"),
            ("shutdown", "shutdown"),
            ("standby", "standby"),
            ("standby_onfail", "standby_onfail"),
            ("unclean", "unclean"),
        ];
        for node in state.child("nodes").into_iter().flat_map(|all| all.children_named("node")) {
            let (name, kind) = (node.attr("name").unwrap_or_default(), node.attr("type").unwrap_or_default());
            for (status, attribute) in STATUSES {
                let pairs = [("node", name), ("status", status), ("type", kind)];
                self.add("ha_cluster_pacemaker_nodes", &pairs, is_set(node, attribute));
            }
        }
        for node in state.child("node_attributes").into_iter().flat_map(|all| all.children_named("node")) {
            for attribute in node.children_named("attribute") {
                let name = attribute.attr("name").unwrap_or_default();
                let value = base::shown_value(name, attribute.attr("value").unwrap_or_default());
                let pairs =
                    [("name", name), ("node", node.attr("name").unwrap_or_default()), ("value", &value)];
                self.add("ha_cluster_pacemaker_node_attributes", &pairs, 1.0);
            }
        }
        for node in state.child("node_history").into_iter().flat_map(|all| all.children_named("node")) {
            for history in node.children_named("resource_history") {
                let pairs = [
                    ("node", node.attr("name").unwrap_or_default()),
                    ("resource", history.attr("id").unwrap_or_default()),
                ];
                let count = number(history.attr("fail-count").unwrap_or("0"));
                self.add("ha_cluster_pacemaker_fail_count", &pairs, count);
                let threshold = number(history.attr("migration-threshold").unwrap_or("0"));
                self.add("ha_cluster_pacemaker_migration_threshold", &pairs, threshold);
            }
        }
    }

    fn resources(&mut self, list: Element<'_>, group: &str, clone: &str) {
        const STATUSES: [(&str, &str); 5] = [
            ("active", "active"),
            ("blocked", "blocked"),
            ("failed", "failed"),
            ("failure_ignored", "failure_ignored"),
            ("orphaned", "orphaned"),
        ];
        for element in list.children() {
            let text = |name: &str| element.attr(name).unwrap_or_default();
            match element.name() {
                "group" => self.resources(element, text("id"), clone),
                "clone" => self.resources(element, group, text("id")),
                "bundle" | "replica" => self.resources(element, group, clone),
                "resource" => {
                    let node = element.child("node").and_then(|node| node.attr("name")).unwrap_or_default();
                    let role = text("role").to_lowercase();
                    for (status, attribute) in STATUSES {
                        let pairs = [
                            ("agent", text("resource_agent")),
                            ("clone", clone),
                            ("group", group),
                            ("managed", text("managed")),
                            ("node", node),
                            ("resource", text("id")),
                            ("role", &role),
                            ("status", status),
                        ];
                        self.add("ha_cluster_pacemaker_resources", &pairs, is_set(element, attribute));
                    }
                }
                _ => {}
            }
        }
    }

    /// The text format of Prometheus. Samples have no timestamps, because Prometheus does not mark a series with
    /// timestamps as stale when it disappears.
    fn text(&self) -> String {
        let mut out = String::new();
        for (name, samples) in &self.0 {
            let about = HELP.iter().find(|(known, _)| known == name).map_or("", |(_, about)| about);
            let _ = writeln!(out, "# HELP {name} {about}\n# TYPE {name} gauge");
            for (labels, value) in samples {
                let value = match *value {
                    f64::INFINITY => "+Inf".to_string(),
                    f64::NEG_INFINITY => "-Inf".to_string(),
                    value => value.to_string(),
                };
                let _ = writeln!(out, "{name}{labels} {value}");
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use super::*;

    #[test]
    fn values_and_labels_are_written_as_prometheus_reads_them() {
        let mut all = Metrics::default();
        all.add("ha_cluster_pacemaker_fail_count", &[("node", "a\"b\\c\nd")], f64::INFINITY);
        let text = all.text();
        assert!(text.ends_with("ha_cluster_pacemaker_fail_count{node=\"a\\\"b\\\\c\\nd\"} +Inf\n"), "{text}");
        assert!(
            Metrics::unreachable().text().contains("ha_cluster_scrape_success{collector=\"pacemaker\"} 0\n")
        );
        assert_eq!([number("-INFINITY"), number("+7"), number("x")], [f64::NEG_INFINITY, 7.0, 0.0]);
    }

    #[test]
    fn stopped_instances_of_a_clone_are_one_series() {
        let instance = "<resource id='r' role='Stopped' active='false'/>";
        let list =
            Document::parse(&format!("<resources><clone id='c'>{instance}{instance}</clone></resources>"))
                .unwrap();
        let mut all = Metrics::default();
        all.resources(list.root_element(), "", "");
        assert_eq!(all.text().matches("status=\"active\"").count(), 1);
    }
}
