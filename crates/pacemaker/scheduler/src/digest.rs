//! Digests of parameters, by which a changed definition is recognized.
//!
//! They are stored in the CIB and shared with upstream nodes, so they must not change by a single byte.

use base::Task;

use cib_model::status::Record;
use cib_model::text::{Str, Table, compare_versions, parse_uint};
use xml::{Escapes, digest_of_pairs, md5_hex, parameters_text};

use crate::{ClusterState, NodeIdx, Recheck, ResourceIdx};

/// Replaces `op-digest` in a recording without secrets, and matches any parameters.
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
    /// Removes the names that do not count.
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

    /// The digest that is stored with an operation's result.
    pub fn digest(&self) -> String {
        digest_of_pairs(self.iter())
    }

    /// Versions of Pacemaker escape values differently. Accepting each form keeps an upgrade from restarting resources.
    fn matches(&self, digest: &str) -> bool {
        let mut ways = [Escapes::Old, Escapes::New, Escapes::Xml].into_iter();
        ways.any(|escapes| md5_hex(parameters_text(self.iter(), escapes).as_bytes()) == digest)
    }

    fn filtered(&self, keep: impl Fn(&str) -> bool) -> ParameterSet {
        ParameterSet(self.0.iter().filter(|(name, _)| keep(name)).cloned().collect())
    }

    /// The parameters that the agent cannot reload.
    fn restart_part(&self, record: Record<'_>) -> ParameterSet {
        let names = record.restart_parameters();
        self.filtered(|name| names.is_none_or(|names| is_listed(name, names)))
    }

    /// The parameters that are not secret.
    fn public_part(&self, record: Option<Record<'_>>) -> ParameterSet {
        let private =
            record.map_or(DEFAULT_PRIVATE, |record| record.private_parameters().unwrap_or_default());
        self.filtered(|name| name != TIMEOUT && !is_listed(name, private))
    }
}

fn is_listed(name: &str, names: &str) -> bool {
    names.split(' ').any(|listed| listed == name)
}

/// The `op-digest` of an operation that runs as it is configured.
pub fn configured(
    state: &ClusterState,
    resource: ResourceIdx,
    node: NodeIdx,
    task: &Task,
    interval_ms: u32,
) -> String {
    let mut recheck = state.observed.recheck;
    Subject::observed(state, resource, node)
        .full_set(state, task, interval_ms, Table::default(), &mut recheck)
        .digest()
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
    /// All parameters that enter an operation's digest. The values in `all` take precedence.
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
        // Without a node, a rule can reach dates that it does not reach on this one.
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

    /// The parameters that are not secret, as the version that wrote the record selected them.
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

/// How the configuration differs from what an operation ran with, from the least to the most disruptive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Drift {
    None,
    /// The agent can apply the difference while the resource runs.
    Reloadable,
    Fundamental,
}

impl Subject {
    /// The primitive on a node, with its container where it is now.
    pub(crate) fn observed(state: &ClusterState, resource: ResourceIdx, node: NodeIdx) -> Subject {
        let host = state.resource(resource).launcher.map(|launcher| {
            let hosts = state.resource_state(launcher).active_on.iter().copied();
            hosts.min_by_key(|host| (*host != node, *host)).unwrap_or(node)
        });
        Subject { resource, node, host }
    }

    /// Whether the start operation has got parameters of its own since the record. A reload would not receive them.
    fn lacks_start_parameters(
        self,
        state: &ClusterState,
        record: Record<'_>,
        full: &ParameterSet,
        recheck: &mut Recheck,
    ) -> bool {
        let own = state.operation_parameters(self.resource, &Task::Start, 0, self.node, recheck);
        record.digest().is_some_and(|digest| full.filtered(|name| !own.contains(name)).matches(digest))
    }

    /// Whether the recorded operation itself would now run with other parameters.
    pub(crate) fn has_changed(self, state: &ClusterState, record: Record<'_>, recheck: &mut Recheck) -> bool {
        let (task, interval_ms) = operation_of(Some(record));
        let full = self.full_set(state, &task, interval_ms, Table::default(), recheck);
        let differs = |digest| digest != HIDDEN_DIGEST && !full.matches(digest);
        record.digest().is_some_and(differs)
            || record.restart_digest().is_some_and(|digest| !full.restart_part(record).matches(digest))
    }

    /// Compares a record with the configuration. A record without a digest proves nothing, so it counts as outdated.
    pub(crate) fn drift(self, state: &ClusterState, record: Record<'_>, recheck: &mut Recheck) -> Drift {
        let (task, interval_ms) = operation_of(Some(record));
        // Whichever operation found or made the resource active, it has to run with the parameters of a start.
        let task = if interval_ms == 0 { Task::Start } else { task };
        let full = self.full_set(state, &task, interval_ms, Table::default(), recheck);

        let is_current =
            record.digest().is_some_and(|digest| digest == HIDDEN_DIGEST || full.matches(digest));
        let can_reload = record.restart_digest().map(|digest| full.restart_part(record).matches(digest));
        let drift = match (is_current, can_reload) {
            (true, None | Some(true)) => return Drift::None,
            (false, Some(true)) if !self.lacks_start_parameters(state, record, &full, recheck) => {
                Drift::Reloadable
            }
            _ => Drift::Fundamental,
        };

        // The secrets of a sanitized input have been replaced, which is no change of the cluster.
        let public_digest = record.public_digest().filter(|_| state.config.settings.sanitized);
        if public_digest
            .is_some_and(|digest| self.public_set(state, &full, Some(record), recheck).matches(digest))
        {
            return Drift::None;
        }
        drift
    }
}

fn operation_of(record: Option<Record<'_>>) -> (Task, u32) {
    (record.and_then(Record::task).unwrap_or(Task::Start), record.map_or(0, Record::interval_ms))
}

/// The digests of a fence device with and without its secrets.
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

/// The parameter sets of an operation, for tools.
#[derive(Debug, Clone)]
pub struct OperationSets {
    pub full: ParameterSet,
    pub public: ParameterSet,
    /// The public set as the record's feature set defines it.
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

    /// The digests are those that Pacemaker records.
    #[test]
    fn the_timeout_counts_only_for_a_recurring_operation() {
        let of_action = |attributes: &Table| ParameterSet::new(attributes).digest();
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
