//! Digests of parameters, by which a changed definition is recognized (DG).
//!
//! They are stored in the CIB and shared with upstream nodes, so they must not change by a single byte.

use base::Task;
use cib_model::fast_hash::FastMap;
use cib_model::status::Record;
use cib_model::text::{Str, Table, compare_versions, parse_uint};
use xml::{Escapes, digest_of_pairs, md5_hex, parameters_text};

use crate::{ClusterState, NodeIdx, Recheck, ResourceIdx};

/// Replaces `op-digest` in a recording without secrets, and matches any parameters (DG3.1).
pub const HIDDEN_DIGEST: &str = "hidden";

const INTERVAL: &str = "CRM_meta_interval";
const TIMEOUT: &str = "CRM_meta_timeout";
const IGNORED: [&str; 6] =
    ["id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"];
const DEFAULT_PRIVATE: &str = "passwd password user";

/// The parameters that enter a digest, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParameterSet(Vec<(Str, Str)>);

impl ParameterSet {
    /// Removes the names that do not count (DG2.1).
    fn new(all: &Table) -> ParameterSet {
        let recurs = parse_uint(all.get(INTERVAL)) > 0;
        let counts = |name: &str| {
            (recurs && name == TIMEOUT) || !(name.starts_with("CRM_meta_") || IGNORED.contains(&name))
        };
        let mut pairs: Vec<_> = all
            .iter()
            .filter(|(name, _)| counts(name))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect();
        pairs.sort();
        ParameterSet(pairs)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// The digest that is stored with an operation's result (DG1.1).
    pub fn digest(&self) -> String {
        digest_of_pairs(self.iter())
    }

    /// Versions of Pacemaker escape values differently. Accepting each form keeps an upgrade from restarting resources (DG1.3).
    fn matches(&self, digest: &str) -> bool {
        let mut ways = [Escapes::Old, Escapes::New, Escapes::Xml].into_iter();
        ways.any(|escapes| md5_hex(parameters_text(self.iter(), escapes).as_bytes()) == digest)
    }

    fn filtered(&self, keep: impl Fn(&str) -> bool) -> ParameterSet {
        ParameterSet(self.0.iter().filter(|(name, _)| keep(name)).cloned().collect())
    }

    /// The parameters that the agent cannot reload (DG2.2).
    fn restart_part(&self, record: Record<'_>) -> ParameterSet {
        let names = record.restart_parameters();
        self.filtered(|name| names.is_none_or(|names| is_listed(name, names)))
    }

    /// The parameters that are not secret (DG2.3).
    fn public_part(&self, record: Option<Record<'_>>) -> ParameterSet {
        let private =
            record.map_or(DEFAULT_PRIVATE, |record| record.private_parameters().unwrap_or_default());
        self.filtered(|name| name != TIMEOUT && !is_listed(name, private))
    }
}

fn is_listed(name: &str, names: &str) -> bool {
    names.split(' ').any(|listed| listed == name)
}

/// The `op-digest` of an action that has these attributes in the graph.
pub fn of_action(attributes: &Table) -> String {
    ParameterSet::new(attributes).digest()
}

/// A primitive on a node.
#[derive(Debug, Clone, Copy)]
pub struct Subject {
    pub resource: ResourceIdx,
    pub node: NodeIdx,
    /// The node of the container, for a connection whose `addr` is `#uname`.
    pub host: Option<NodeIdx>,
}

impl Subject {
    /// DG2.1. The values in `all` take precedence.
    fn full_set(
        self,
        state: &ClusterState,
        task: &Task,
        interval_ms: u32,
        mut all: Table,
        recheck: &mut Recheck,
    ) -> ParameterSet {
        let Subject { resource, node, host } = self;
        if let Some(host) = host.filter(|_| state.resource(resource).uses_host_address) {
            all.add("addr", state.node_name(host));
        }
        // Without a node, a rule can reach dates that it does not reach on this one (GR6.2).
        state.parameters(resource, None, recheck);
        all.fill_from(&state.parameters(resource, Some(node), recheck));
        all.fill_from(&state.operation_parameters(resource, task, interval_ms, node, recheck));
        let settings = state.operation_settings(resource, task, interval_ms, Some(node), recheck);
        for (name, setting) in [(INTERVAL, "interval"), (TIMEOUT, "timeout")] {
            if let Some(value) = settings.meta.get_str(setting) {
                all.add(name, value);
            }
        }
        ParameterSet::new(&all)
    }

    /// The parameters that are not secret, as the version that wrote the record selected them (DG2.3 and DG2.4).
    fn public_set(
        self,
        state: &ClusterState,
        full: &ParameterSet,
        record: Option<Record<'_>>,
        recheck: &mut Recheck,
    ) -> ParameterSet {
        let version = record
            .and_then(Record::feature_set)
            .or_else(|| state.config.cib.root_element().attr("crm_feature_set"));
        if version.is_none_or(|version| compare_versions(version, "3.16.0").is_ge()) {
            return full.public_part(record);
        }
        let is_device = state.resource(self.resource).is_fence_device;
        let is_for_fencer =
            |name: &str| matches!(name, "provides" | "stonith-timeout") || name.starts_with("pcmk_");
        let own = ParameterSet::new(&state.parameters(self.resource, Some(self.node), recheck));
        own.filtered(|name| !(is_device && is_for_fencer(name))).public_part(record)
    }
}

/// How the configuration differs from what an operation ran with (DG3.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Same,
    Changed,
    Restart,
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Comparison {
    pub verdict: Verdict,
    /// The input is sanitized, and only private parameters differ (DG3.3).
    pub only_private: bool,
}

/// Compares records with the configuration. A verdict depends on the earlier ones for the same operation (DG3.2).
#[derive(Debug, Clone, Default)]
pub struct Comparer {
    /// For each operation, the record that was compared first and the latest verdict.
    earlier: FastMap<(ResourceIdx, NodeIdx, Task, u32), (xml::NodeId, Verdict)>,
    expired_recurring: std::collections::BTreeSet<xml::NodeId>,
}

impl Comparer {
    /// Makes the expired failure of a recurring operation count as a change (F2.3).
    pub(crate) fn force_restart(&mut self, record: Record<'_>) {
        self.expired_recurring.insert(record.element().id());
    }

    /// Whether the record is the expired failure of a recurring operation.
    pub(crate) fn has_expired(&self, record: Record<'_>) -> bool {
        self.expired_recurring.contains(&record.element().id())
    }

    pub fn compare(
        &mut self,
        state: &ClusterState,
        subject: Subject,
        record: Record<'_>,
        recheck: &mut Recheck,
    ) -> Comparison {
        let (task, interval_ms) = operation_of(Some(record));
        let full = subject.full_set(state, &task, interval_ms, Table::default(), recheck);
        let operation = state.resource(subject.resource).definition.operation(&task, interval_ms);
        let key = (subject.resource, subject.node, task, interval_ms);
        let (first, cannot_reload) = match self.earlier.get(&key) {
            Some((first, verdict)) => {
                (Record::new(state.config.cib.element(*first)), *verdict == Verdict::Restart)
            }
            None => (record, operation.is_some_and(|op| op.has_parameters)),
        };
        let needs_restart = (self.has_expired(first) || first.restart_digest().is_some())
            && (self.has_expired(record)
                || record.restart_digest().is_some_and(|digest| !full.restart_part(first).matches(digest)));
        let verdict = match record.digest() {
            _ if needs_restart => Verdict::Restart,
            None => Verdict::Unknown,
            Some(digest) if digest == HIDDEN_DIGEST || full.matches(digest) => Verdict::Same,
            Some(_) if interval_ms == 0 && cannot_reload => Verdict::Restart,
            Some(_) => Verdict::Changed,
        };
        self.earlier.insert(key, (first.element().id(), verdict));
        let only_private = verdict != Verdict::Same
            && state.config.settings.sanitized
            && record.public_digest().is_some_and(|digest| {
                subject.public_set(state, &full, Some(first), recheck).digest() == digest
            });
        Comparison { verdict, only_private }
    }
}

/// The task and interval of a record, or else those of a start.
fn operation_of(record: Option<Record<'_>>) -> (Task, u32) {
    (record.and_then(Record::task).unwrap_or(Task::Start), record.map_or(0, Record::interval_ms))
}

/// The digests of a fence device with and without its secrets (FN5.1).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeviceDigests {
    pub full: String,
    pub public: String,
}

/// The digests with which a device unfences a node.
pub fn of_device(
    state: &ClusterState,
    device: ResourceIdx,
    node: NodeIdx,
    recheck: &mut Recheck,
) -> DeviceDigests {
    let subject = Subject { resource: device, node, host: None };
    let full = subject.full_set(state, &Task::from("stonith-on"), 0, Table::default(), recheck);
    DeviceDigests { full: full.digest(), public: subject.public_set(state, &full, None, recheck).digest() }
}

/// The parameter sets of an operation, for tools (DG4).
#[derive(Debug, Clone)]
pub struct OperationSets {
    pub full: ParameterSet,
    pub public: ParameterSet,
    /// The public set as the record's feature set defines it (DG2.4).
    pub recorded_public: ParameterSet,
    pub restart: Option<ParameterSet>,
}

/// The sets that a record, or else a start, has under this configuration and these overriding values.
pub fn of_operation(
    state: &ClusterState,
    resource: ResourceIdx,
    node: NodeIdx,
    record: Option<Record<'_>>,
    overrides: Table,
) -> OperationSets {
    let mut recheck = state.observed.recheck;
    let host = state.resource(resource).launcher.and_then(|launcher| state.current_node(launcher));
    let subject = Subject { resource, node, host };
    let (task, interval_ms) = operation_of(record);
    let interval_ms = overrides.get(INTERVAL).map_or(interval_ms, |text| parse_uint(Some(text)));
    let full = subject.full_set(state, &task, interval_ms, overrides, &mut recheck);
    OperationSets {
        public: full.public_part(record),
        recorded_public: subject.public_set(state, &full, record, &mut recheck),
        restart: record
            .filter(|record| record.restart_digest().is_some())
            .map(|record| full.restart_part(record)),
        full,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of DG1.1.
    #[test]
    fn the_timeout_counts_only_for_a_recurring_operation() {
        let digest = |interval| {
            of_action(&Table::from_iter([
                ("ip", "192.0.2.1"),
                (TIMEOUT, "20000"),
                (INTERVAL, interval),
                ("id", "x"),
            ]))
        };
        assert_eq!(of_action(&Table::default()), "f2317cad3d54cec5d7d7aa7d0bf35cf8");
        assert_eq!(digest("0"), "41005c9a2565afb987cfccc1bc5521b9");
        assert_eq!(digest("10000"), "6a7a3db6b0cee48917245e80983722f0");
    }

    #[test]
    fn a_digest_matches_in_each_way_of_escaping() {
        let set = ParameterSet::new(&Table::from_iter([("a", "'\n")]));
        let matches = |value| set.matches(&md5_hex(format!(" <parameters a=\"{value}\"/>\n").as_bytes()));
        assert_eq!(["&apos;\\n", "'&#x0A;", "'&#10;", "'"].map(matches), [true, true, true, false]);
    }
}
