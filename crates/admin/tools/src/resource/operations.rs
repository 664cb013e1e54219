//! `crm_resource --list-operations` and `--list-all-operations`: the operation history of the nodes.

use base::ExitCode;
use scheduler::Cluster;
use status::Show;
use xml::{Element, NodeId};

use super::node_option;
use super::query::load;
use crate::options::Parsed;
use crate::output::answer;
use crate::session;

/// An entry in a node's operation history.
struct HistoryEntry<'a> {
    node: &'a str,
    resource: Element<'a>,
    operation: Element<'a>,
}

impl<'a> HistoryEntry<'a> {
    fn text(&self, name: &str) -> &'a str {
        self.operation.attr(name).unwrap_or("0")
    }

    fn key(&self) -> &'a str {
        self.operation.attr("operation_key").unwrap_or_else(|| self.text("id"))
    }

    fn status(&self) -> &'static str {
        status::sections::status_text(self.text("op-status").parse().unwrap_or(0))
    }

    /// The status at the end of a line. The agents azure-events and azure-events-az list the operations of one node, and let
    /// the platform reboot it unless a line ends with `pending`, as it does in Pacemaker 2. Other listings have the word of
    /// Pacemaker 3.
    fn last_word(&self, parsed: &Parsed) -> &'static str {
        let is_pending = self.text("op-status") == "-1";
        let is_for_agent =
            node_option(parsed).is_some() || std::env::var_os("OCF_RESOURCE_INSTANCE").is_some();
        if is_pending && is_for_agent { "pending" } else { self.status() }
    }

    /// The time at which its result last changed.
    fn time(&self, cluster: &Cluster) -> Option<String> {
        let seconds = self.operation.attr("last-rc-change").and_then(|text| text.parse::<i64>().ok())?;
        Some(status::sections::local_time(cluster, seconds))
    }

    /// The agent as the XML answer names it, such as `stonith::fence_x`.
    fn agent(&self) -> String {
        let text = |name: &str| self.resource.attr(name).unwrap_or_default();
        format!("{}:{}:{}", text("class"), text("provider"), text("type"))
    }
}

/// The recorded operations; with `--list-operations`, only those since each resource last started.
fn history_entries<'a>(cluster: &'a Cluster, parsed: &Parsed) -> Vec<HistoryEntry<'a>> {
    let doc = &*cluster.doc;
    let states = doc.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"));
    let mut all = Vec::new();
    for state in states {
        let node = state.attr("uname").unwrap_or_default();
        if node_option(parsed).is_some_and(|wanted| !wanted.eq_ignore_ascii_case(node)) {
            continue;
        }
        // Without fencing, an offline node is assumed to run nothing.
        let counts = |node| cluster.nodes[node].online || cluster.config.fencing_enabled;
        if !cluster.find_node(node).is_some_and(counts) {
            continue;
        }
        let resources = state.path(&["lrm", "lrm_resources"]);
        for resource in resources.into_iter().flat_map(|list| list.children_named("lrm_resource")) {
            if parsed.value("resource").is_some_and(|wanted| resource.attr("id") != Some(wanted)) {
                continue;
            }
            let mut own: Vec<NodeId> = resource.children_named("lrm_rsc_op").map(Element::id).collect();
            own.reverse();
            cib_model::text::merge_sort(&mut own, &mut |a, b| cluster.compare_ops(a, b));
            let skipped = match cluster.active_range(&own) {
                _ if !parsed.has("list-operations") => 0,
                (start, stop) if start < stop => own.len(),
                (start, _) => usize::try_from(start).unwrap_or(0),
            };
            let shown = own.into_iter().skip(skipped);
            all.extend(shown.map(|id| HistoryEntry { node, resource, operation: doc.element(id) }));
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
        let id = one.resource.attr("id").unwrap_or_default();
        let resource = match cluster.find_rsc(id) {
            Some(rsc) => {
                let (name, node) = (cluster.printable_id(rsc), cluster.current_node(rsc));
                status::resources::primitive_line(&cluster, rsc, name, node, &show)
            }
            None => format!("Unknown resource {id}"),
        };
        format!(
            "{resource}: {} (node={}, call={}, rc={}, {}exec={}ms): {}\n",
            one.key(),
            one.node,
            one.text("call-id"),
            one.text("rc-code"),
            one.time(&cluster).map(|time| format!("last-rc-change='{time}', ")).unwrap_or_default(),
            one.text("exec-time"),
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
                    ("call", one.text("call-id")),
                    ("rc", one.text("rc-code")),
                    ("status", one.status()),
                    ("rsc", one.resource.attr("id").unwrap_or_default()),
                    ("agent", &one.agent()),
                ];
                let entry = answer.append_with(list, "operation", &attributes);
                if let Some(time) = one.time(&cluster) {
                    answer.set_attr(entry, "last-rc-change", &time);
                    answer.set_attr(entry, "exec-time", one.text("exec-time"));
                }
            }
        },
    );
    Ok(())
}
