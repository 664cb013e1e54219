//! Operation results as `<lrm_rsc_op>` entries.

use std::collections::BTreeMap;

use base::{OpStatus, Task};
use cib_model::status;
use xml::{Document, Element};

use crate::Operation;

/// `rc-code` of an operation that has no result yet.
const RC_UNKNOWN: i32 = 193;

/// The status of an `<lrm_rsc_op>`.
pub fn status_of(op: Element<'_>) -> Option<OpStatus> {
    status::Record::new(op).status()
}

/// The task of an action in a transition graph.
pub fn task_of(op: Element<'_>) -> Option<Task> {
    op.attr("operation").map(Task::from)
}

/// An operation with its result, or one that has been started.
#[derive(Debug, Clone)]
pub struct Record {
    pub resource: String,
    /// The remote node that ran it; `None` for the node that makes the record.
    pub remote_node: Option<String>,
    /// class, provider, type
    pub agent: (String, Option<String>, String),
    pub operation: Task,
    pub interval_ms: u64,
    pub transition_key: String,
    pub call_id: i32,
    pub rc: i32,
    pub target_rc: i32,
    pub status: OpStatus,
    pub exit_reason: String,
    /// Seconds since 1970.
    pub last_rc_change_s: i64,
    pub exec_ms: u64,
    pub queue_ms: u64,
    pub digests: Digests,
    /// Source and target nodes of a live migration.
    pub migration: Option<(String, String)>,
}

/// Parameter digests, which let the scheduler detect that a resource is running with outdated parameters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Digests {
    /// Digest of all parameters; see [`parameters_digest`].
    pub all: String,
    /// For agents that can reload: the names of the parameters whose change requires a restart, and their digest.
    pub restart: Option<(String, String)>,
    /// Names of secret parameters, and the digest of the others.
    pub secure: Option<(String, String)>,
}

impl Digests {
    /// The digests that can be computed without the agent's metadata.
    pub fn of(parameters: &[(String, String)], interval_ms: u64) -> Digests {
        let pairs = parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        Digests { all: parameters_digest(pairs, interval_ms), ..Digests::default() }
    }
}

/// Name of an operation in the history: `resource_operation_interval`.
pub fn operation_key(resource: &str, operation: &str, interval_ms: u64) -> String {
    format!("{resource}_{operation}_{interval_ms}")
}

/// Id of the entry in which the source of a live migration records its half.
pub fn migrate_to_key(resource: &str) -> String {
    operation_key(resource, Task::MigrateTo.as_str(), 0)
}

impl Record {
    /// Upstream's description of the result.
    pub fn description(&self) -> &'static str {
        if self.status == OpStatus::Done { base::OcfExit(self.rc).text() } else { self.status.text() }
    }

    /// The record of an operation that has no result yet.
    pub fn pending(operation: &Operation, digests: Digests, wall_s: i64) -> Record {
        let agent = operation.agent.clone();
        let meta = |name: &str| {
            let found = operation.parameters.iter().find(|(known, _)| known == name);
            found.map(|(_, value)| value.clone())
        };
        Record {
            resource: operation.resource.clone(),
            remote_node: operation.remote_node.clone(),
            agent: (agent.class, agent.provider, agent.kind),
            operation: operation.task.clone(),
            interval_ms: operation.interval_ms,
            transition_key: operation.transition_key.clone(),
            call_id: -1,
            rc: RC_UNKNOWN,
            target_rc: operation.target_rc,
            status: OpStatus::Pending,
            exit_reason: String::new(),
            last_rc_change_s: wall_s,
            exec_ms: 0,
            queue_ms: 0,
            digests,
            migration: meta("CRM_meta_migrate_source").zip(meta("CRM_meta_migrate_target")),
        }
    }

    /// Whether the result is not what the scheduler expected. A probe that finds the resource running
    /// or stopped has not failed.
    pub fn is_failure(&self) -> bool {
        match self.status {
            OpStatus::Pending | OpStatus::Cancelled => false,
            OpStatus::Done => self.rc != self.target_rc,
            _ => true,
        }
    }

    /// Ids of the history entries for this result: `last_0`, `monitor_<ms>`, `last_failure_0`. Each half of a live migration
    /// has its own entry, because the scheduler checks them on both nodes.
    fn ids(&self) -> Vec<String> {
        let last = || operation_key(&self.resource, "last", 0);
        if matches!(self.operation, Task::MigrateTo | Task::MigrateFrom) {
            return vec![operation_key(&self.resource, self.operation.as_str(), 0)];
        }
        if self.is_failure() {
            let failure = operation_key(&self.resource, "last_failure", 0);
            return if self.interval_ms == 0 { vec![failure, last()] } else { vec![failure] };
        }
        if self.interval_ms > 0 {
            return vec![operation_key(&self.resource, self.operation.as_str(), self.interval_ms)];
        }
        vec![last()]
    }

    /// The operation name recorded for the scheduler. A reload is recorded as a start, since the resulting state is the
    /// same.
    fn recorded_operation(&self) -> &str {
        match (self.operation.as_str(), self.status) {
            ("reload" | "reload-agent", OpStatus::Done) => "start",
            ("reload" | "reload-agent", _) => "monitor",
            (operation, _) => operation,
        }
    }

    /// `<lrm_resource>` with the entries of this result.
    pub fn to_xml(&self, node: &str, origin: &str) -> Document {
        let mut doc = Document::new("lrm_resource");
        let root = doc.root();
        let (class, provider, kind) = &self.agent;
        doc.set_attr(root, "id", &self.resource);
        doc.set_attr(root, "type", kind);
        doc.set_attr(root, "class", class);
        if let Some(provider) = provider {
            doc.set_attr(root, "provider", provider);
        }
        let magic = format!("{}:{};{}", self.status.code(), self.rc, self.transition_key);
        let operation = self.recorded_operation();
        let key = operation_key(&self.resource, operation, self.interval_ms);
        // Agent output can contain control characters such as colour codes. XML forbids them, so the result would be lost.
        let reason = self.exit_reason.replace(char::is_control, " ");
        for id in self.ids() {
            let op = doc.append(root, "lrm_rsc_op");
            let mut set = |name: &str, value: &str| doc.set_attr(op, name, value);
            set("id", &id);
            set("operation_key", &key);
            set("operation", operation);
            set("crm-debug-origin", origin);
            set("crm_feature_set", base::CRM_FEATURE_SET);
            set("transition-key", &self.transition_key);
            set("transition-magic", &magic);
            set("exit-reason", &reason);
            set("on_node", node);
            set("call-id", &self.call_id.to_string());
            set("rc-code", &self.rc.to_string());
            set("op-status", &self.status.code().to_string());
            set("interval", &self.interval_ms.to_string());
            set("last-rc-change", &self.last_rc_change_s.to_string());
            set("exec-time", &self.exec_ms.to_string());
            set("queue-time", &self.queue_ms.to_string());
            if let Some((source, target)) = &self.migration {
                set("migrate_source", source);
                set("migrate_target", target);
            }
            set("op-digest", &self.digests.all);
            if let Some((names, digest)) = &self.digests.restart {
                set("op-force-restart", names);
                set("op-restart-digest", digest);
            }
            if let Some((names, digest)) = &self.digests.secure {
                set("op-secure-params", names);
                set("op-secure-digest", digest);
            }
        }
        doc
    }
}

/// The parameters included in digests: the resource's parameters, sorted, plus the timeout for a recurring operation.
pub fn digested<'a>(
    parameters: impl Iterator<Item = (&'a str, &'a str)>,
    interval_ms: u64,
) -> BTreeMap<&'a str, &'a str> {
    const OTHERS: [&str; 6] =
        ["id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"];
    let counts = |name: &str| match name.starts_with("CRM_meta_") {
        true => name == "CRM_meta_timeout" && interval_ms > 0,
        false => !OTHERS.contains(&name),
    };
    parameters.filter(|(name, _)| counts(name)).collect()
}

/// Digest of an operation's parameters.
pub fn parameters_digest<'a>(
    parameters: impl Iterator<Item = (&'a str, &'a str)>,
    interval_ms: u64,
) -> String {
    let all: Vec<_> = parameters.collect();
    digest_for_dc(digested(all.iter().copied(), interval_ms), all.iter().copied())
}

/// The digest of `part`, as the DC that sent `all` these parameters computes it. Pacemaker 3 escapes an apostrophe differently
/// from 2.1.5, and would restart the resource again and again if the digests differed.
pub fn digest_for_dc<'a>(
    part: BTreeMap<&str, &str>,
    mut all: impl Iterator<Item = (&'a str, &'a str)>,
) -> String {
    let feature_set = all.find(|(name, _)| *name == "crm_feature_set").map_or("", |(_, value)| value);
    xml::md5_hex(xml::parameters_text(part, xml::Escapes::of(feature_set)).as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record() -> Record {
        Record {
            remote_node: None,
            resource: "vip".into(),
            agent: ("ocf".into(), Some("heartbeat".into()), "IPaddr2".into()),
            operation: "monitor".into(),
            interval_ms: 0,
            transition_key: "1:4:7:a80b0627-dfbb-4246-bfb3-18188499346e".into(),
            call_id: 5,
            rc: 7,
            target_rc: 7,
            status: OpStatus::Done,
            exit_reason: String::new(),
            last_rc_change_s: 1,
            exec_ms: 2,
            queue_ms: 0,
            digests: Digests { all: "d".into(), ..Digests::default() },
            migration: None,
        }
    }

    fn ids(record: &Record) -> Vec<String> {
        let doc = record.to_xml("n1", "test");
        doc.root_element().children().map(|op| op.attr("id").unwrap().to_string()).collect()
    }

    #[test]
    fn results_have_upstreams_entry_ids() {
        assert_eq!(ids(&record()), ["vip_last_0"]);
        let found = Record { rc: 0, ..record() };
        assert_eq!(ids(&found), ["vip_last_failure_0", "vip_last_0"]);
        let recurring = Record { interval_ms: 10_000, target_rc: 0, rc: 0, ..record() };
        assert_eq!(ids(&recurring), ["vip_monitor_10000"]);
        assert_eq!(ids(&Record { rc: 7, ..recurring.clone() }), ["vip_last_failure_0"]);
        assert_eq!(ids(&Record { status: OpStatus::Timeout, ..recurring }), ["vip_last_failure_0"]);
    }

    /// As Debian's Pacemaker 2.1.5 wrote it after a reload.
    #[test]
    fn a_reload_is_recorded_as_a_start() {
        let reload = Record { operation: "reload-agent".into(), rc: 0, target_rc: 0, ..record() };
        let doc = reload.to_xml("n1", "test");
        let op = doc.root_element().children().next().unwrap();
        assert_eq!(op.attr("id"), Some("vip_last_0"));
        assert_eq!((op.attr("operation"), op.attr("operation_key")), (Some("start"), Some("vip_start_0")));
    }

    #[test]
    fn an_exit_reason_may_contain_escape_sequences() {
        let failed =
            Record { exit_reason: "\u{1b}[31mno disk\u{1b}[0m\nnor paper\0".into(), rc: 1, ..record() };
        let text = failed.to_xml("n1", "test").to_text();
        let doc = Document::parse_bytes(text.as_bytes()).unwrap();
        let op = doc.root_element().children().next().unwrap();
        assert_eq!(op.attr("exit-reason"), Some(" [31mno disk [0m nor paper "));
    }

    #[test]
    fn both_halves_of_a_migration_are_kept_beside_the_last_result() {
        let migration = Some(("n1".to_string(), "n2".to_string()));
        let away = Record { operation: "migrate_to".into(), rc: 0, target_rc: 0, migration, ..record() };
        assert_eq!(ids(&away), ["vip_migrate_to_0"]);
        assert_eq!(ids(&Record { rc: 1, ..away.clone() }), ["vip_migrate_to_0"]);
        let doc = away.to_xml("n1", "test");
        let op = doc.root_element().children().next().unwrap();
        assert_eq!((op.attr("migrate_source"), op.attr("migrate_target")), (Some("n1"), Some("n2")));
    }

    #[test]
    fn digests_match_upstream_output() {
        let of = |interval| {
            let attributes = [
                ("ip", "172.31.0.100"),
                ("CRM_meta_timeout", "20000"),
                ("CRM_meta_interval", "60000"),
                ("crm_feature_set", "3.16.1"),
                ("cidr_netmask", "16"),
            ];
            parameters_digest(attributes.into_iter(), interval)
        };
        assert_eq!(of(0), "f4ea98b11d53f473970260f9d538c6d4");
        assert_eq!(of(60_000), "a95de2197abb67b3aa5359eb59c2cf07");
    }
}
