//! The cluster options that are in force.
//!
//! The scheduler, the controller and the fencer all read the options through this module. If two of them disagreed, for
//! example on whether fencing is enabled, a resource could run twice.

use base::iso8601::{Moment, Time};
use base::parse_bool;
use xml::{Document, NodeId};

use crate::nvset::SetKind;
use crate::renamed::{self, Conflict};
use crate::rules::{RuleInput, unpack_table};
use crate::text::{Table, is_int, is_interval};

/// ID of the cluster option set that takes precedence over all others, regardless of score.
pub const FIRST_SET: &str = "cib-bootstrap-options";

/// Name and default of a cluster option that the scheduler reads.
struct Known {
    name: &'static str,
    default: &'static str,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Bool,
    Interval,
    Integer,
    Words(&'static [&'static str]),
}

const fn known(name: &'static str, default: &'static str, kind: Kind) -> Known {
    Known { name, default, kind }
}

const KNOWN: &[Known] = &[
    known(
        "no-quorum-policy",
        "stop",
        Kind::Words(&["stop", "freeze", "ignore", "demote", "fence", "suicide"]),
    ),
    known("shutdown-lock", "false", Kind::Bool),
    known("shutdown-lock-limit", "0", Kind::Interval),
    known("symmetric-cluster", "true", Kind::Bool),
    known("maintenance-mode", "false", Kind::Bool),
    known("start-failure-is-fatal", "true", Kind::Bool),
    known("enable-startup-probes", "true", Kind::Bool),
    known("fence-remote-without-quorum", "false", Kind::Bool),
    known("fencing-enabled", "true", Kind::Bool),
    known("fencing-action", "reboot", Kind::Words(&["reboot", "off"])),
    known("fencing-timeout", "60s", Kind::Interval),
    known("have-watchdog", "false", Kind::Bool),
    known("concurrent-fencing", "true", Kind::Bool),
    known("startup-fencing", "true", Kind::Bool),
    known("priority-fencing-delay", "0", Kind::Interval),
    known("node-pending-timeout", "0", Kind::Interval),
    known("cluster-delay", "60s", Kind::Interval),
    known("batch-limit", "0", Kind::Integer),
    known("migration-limit", "-1", Kind::Integer),
    known("stop-all-resources", "false", Kind::Bool),
    known("stop-removed-resources", "true", Kind::Bool),
    known("cancel-removed-actions", "true", Kind::Bool),
    known(
        "node-health-strategy",
        "none",
        Kind::Words(&["none", "migrate-on-red", "only-green", "progressive", "custom"]),
    ),
    known("node-health-base", "0", Kind::Integer),
    known("node-health-green", "0", Kind::Integer),
    known("node-health-yellow", "0", Kind::Integer),
    known("node-health-red", "-INFINITY", Kind::Integer),
    known("placement-strategy", "default", Kind::Words(&["default", "utilization", "minimal", "balanced"])),
];

fn valid(kind: Kind, value: &str) -> bool {
    match kind {
        Kind::Bool => parse_bool(value).is_some(),
        Kind::Interval => is_interval(value),
        Kind::Integer => value.trim_start_matches(['+', '-']) == "INFINITY" || is_int(value),
        Kind::Words(words) => words.iter().any(|w| value.eq_ignore_ascii_case(w)),
    }
}

/// The option values at one point in time, each from the highest-priority set whose rule is satisfied.
#[derive(Debug, Clone, Default)]
pub struct ClusterOptions {
    values: Table,
    conflicts: Vec<Conflict>,
}

impl ClusterOptions {
    pub fn of(cib: &Document, now: Moment) -> ClusterOptions {
        let section = cib.root_element().path(&["configuration", "crm_config"]);
        ClusterOptions::unpack(cib, section.map(|section| section.id()), now, &mut None)
    }

    /// Sets `next_change` to the earliest time at which a rule's result may change.
    pub fn unpack(
        cib: &Document,
        section: Option<NodeId>,
        now: Moment,
        next_change: &mut Option<Time>,
    ) -> ClusterOptions {
        let mut values = Table::default();
        unpack_table(cib, section, SetKind::ClusterProperties, &RuleInput::at(now), next_change, &mut values);
        let conflicts = renamed::resolve(&mut values);
        ClusterOptions { values, conflicts }
    }

    /// Looks up an option. A renamed option is found under both names. A scheduler option falls back to its default if it
    /// is missing or invalid.
    pub fn get(&self, name: &str) -> Option<&str> {
        let find = |name: &str| KNOWN.iter().find(|known| known.name == name);
        let value = self.values.get(name);
        let Some(known) = find(name).or_else(|| find(renamed::other_name(name)?)) else { return value };
        Some(value.filter(|value| valid(known.kind, value)).unwrap_or(known.default))
    }

    /// The renamed options whose two names disagree.
    pub fn conflicts(&self) -> &[Conflict] {
        &self.conflicts
    }

    pub fn is_on(&self, name: &str) -> bool {
        self.get(name).and_then(parse_bool).unwrap_or(false)
    }

    pub fn interval_ms(&self, name: &str) -> Option<u64> {
        self.get(name).and_then(base::configured_interval_ms)
    }

    /// Names and values of the options that have their default because their value is not valid.
    pub fn invalid(&self) -> impl Iterator<Item = (&'static str, &str)> {
        KNOWN.iter().filter_map(|known| {
            self.values
                .get(known.name)
                .filter(|value| !valid(known.kind, value))
                .map(|value| (known.name, value))
        })
    }
}

#[cfg(test)]
mod tests {
    use base::iso8601::Zone;

    use super::*;

    /// Sets with these attributes and rules, each with a value of the option, on 1 January 2020.
    fn options(name: &str, sets: &[(&str, &str, &str)]) -> ClusterOptions {
        let sets: String = sets
            .iter()
            .map(|(attributes, rule, value)| {
                format!(
                    "<cluster_property_set {attributes}>{rule}<nvpair name='{name}' value='{value}'/></cluster_property_set>"
                )
            })
            .collect();
        let cib = format!("<cib><configuration><crm_config>{sets}</crm_config></configuration></cib>");
        let now = Moment { epoch_s: 1_577_836_800, zone: Zone::Fixed(0) };
        ClusterOptions::of(&Document::parse(&cib).unwrap(), now)
    }

    /// The order is that of Pacemaker Explained, "Cluster Options" and "Using Rules to Control Cluster Options".
    #[test]
    fn highest_priority_set_wins_if_its_rule_is_satisfied() {
        let until =
            |end: &str| format!("<rule id='r'><date_expression id='d' operation='lt' end='{end}'/></rule>");
        let value = |sets: &[(&str, &str, &str)]| options("dc-deadtime", sets).interval_ms("dc-deadtime");
        assert_eq!(value(&[]), None);
        assert_eq!(value(&[("id='a' score='1'", "", "1s"), ("id='b' score='2'", "", "2s")]), Some(2_000));
        let first = ("id='cib-bootstrap-options'", "", "2s");
        assert_eq!(value(&[("id='a' score='INFINITY'", "", "1s"), first]), Some(2_000));
        for (end, expected_ms) in [("2019-06-01", 2_000), ("2020-06-01", 1_000)] {
            let sets = [("id='a' score='2'", &*until(end), "1s"), ("id='b' score='1'", "", "2s")];
            assert_eq!(value(&sets), Some(expected_ms), "{end}");
        }
    }

    #[test]
    fn a_typo_does_not_disable_fencing() {
        let is_on = |value| options("stonith-enabled", &[("id='a'", "", value)]).is_on("fencing-enabled");
        assert_eq!(["false", "No", "0", "flase", ""].map(is_on), [false, false, false, true, true]);
    }
}
