//! `crm_resource --list-operations` and `--list-all-operations`: the operation history of the nodes.

use base::ExitCode;
use cib_model::status::{Record, ResourceHistory};
use scheduler::ClusterState;
use scheduler::observed::{oldest_first, since_start};
use status::Show;

use super::node_option;
use super::query::load;
use crate::options::Parsed;
use crate::output::answer;
use crate::session;

/// An entry in a node's operation history.
struct HistoryEntry<'a> {
    node: &'a str,
    resource: ResourceHistory<'a>,
    operation: Record<'a>,
}

impl<'a> HistoryEntry<'a> {
    /// A number of the record; 0 if it is missing.
    fn number(&self, read: fn(Record<'a>) -> Option<i64>) -> String {
        read(self.operation).unwrap_or(0).to_string()
    }

    fn exit(&self) -> String {
        self.operation.exit().map_or(0, |exit| exit.0).to_string()
    }

    fn key(&self) -> &'a str {
        self.operation.key().unwrap_or_default()
    }

    fn status(&self) -> &'static str {
        status::sections::status_text(self.operation.status_code().unwrap_or(0))
    }

    /// The status at the end of a line. The agents azure-events and azure-events-az list the operations of one node, and let
    /// the platform reboot it unless a line ends with `pending`, as it does in Pacemaker 2. Other listings have the word of
    /// Pacemaker 3.
    fn last_word(&self, parsed: &Parsed) -> &'static str {
        let is_pending = self.operation.is_pending();
        let is_for_agent =
            node_option(parsed).is_some() || std::env::var_os("OCF_RESOURCE_INSTANCE").is_some();
        if is_pending && is_for_agent { "pending" } else { self.status() }
    }

    /// The time at which its result last changed.
    fn time(&self, cluster: &ClusterState) -> Option<String> {
        let seconds = self.operation.changed_s()?;
        Some(status::sections::local_time(cluster, seconds))
    }

    /// The agent as the XML answer names it, such as `stonith::fence_x`.
    fn agent(&self) -> String {
        [self.resource.class(), self.resource.provider(), self.resource.agent_type()]
            .map(Option::unwrap_or_default)
            .join(":")
    }
}

/// The recorded operations; with `--list-operations`, only those since each resource last started.
fn history_entries<'a>(cluster: &'a ClusterState, parsed: &Parsed) -> Vec<HistoryEntry<'a>> {
    let mut all = Vec::new();
    for state in cib_model::status::nodes(&cluster.config.cib) {
        let node = state.name().unwrap_or_default();
        if node_option(parsed).is_some_and(|wanted| !wanted.eq_ignore_ascii_case(node)) {
            continue;
        }
        // Without fencing, an offline node is assumed to run nothing.
        let counts = |node| cluster.node_state(node).online || cluster.config.options.fencing_enabled;
        if !cluster.config.node_named(node).is_some_and(counts) {
            continue;
        }
        for resource in state.histories() {
            if parsed.value("resource").is_some_and(|wanted| resource.id() != Some(wanted)) {
                continue;
            }
            let shown =
                if parsed.has("list-operations") { since_start(resource) } else { oldest_first(resource) };
            all.extend(shown.into_iter().map(|operation| HistoryEntry { node, resource, operation }));
        }
    }
    all
}

pub(super) fn list(parsed: &Parsed) -> Result<(), ExitCode> {
    let cluster = session::cluster(&load(parsed)?);
    let all = history_entries(&cluster, parsed);
    let mut show = Show::default();
    (show.rsc_only, show.pending) = (true, true);
    let line = |one: &HistoryEntry<'_>| {
        let id = one.resource.id().unwrap_or_default();
        let resource = match cluster.find(id) {
            Some(rsc) => {
                let (name, node) = (cluster.resource(rsc).display_id(), cluster.current_node(rsc));
                status::resources::primitive_line(&cluster, rsc, name, node, &show)
            }
            None => format!("Unknown resource {id}"),
        };
        format!(
            "{resource}: {} (node={}, call={}, rc={}, {}exec={}ms): {}\n",
            one.key(),
            one.node,
            one.number(Record::call_id),
            one.exit(),
            one.time(&cluster).map(|time| format!("last-rc-change='{time}', ")).unwrap_or_default(),
            one.number(Record::exec_time_ms),
            one.last_word(parsed),
        )
    };
    answer(
        || all.iter().map(line).collect(),
        |answer, root| {
            let list = answer.append(root, "operations");
            for one in &all {
                let attributes = [
                    ("op", one.key()),
                    ("node", one.node),
                    ("call", &one.number(Record::call_id)),
                    ("rc", &one.exit()),
                    ("status", one.status()),
                    ("rsc", one.resource.id().unwrap_or_default()),
                    ("agent", &one.agent()),
                ];
                let entry = answer.append_with(list, "operation", &attributes);
                if let Some(time) = one.time(&cluster) {
                    answer.set_attr(entry, "last-rc-change", &time);
                    answer.set_attr(entry, "exec-time", &one.number(Record::exec_time_ms));
                }
            }
        },
    );
    Ok(())
}
