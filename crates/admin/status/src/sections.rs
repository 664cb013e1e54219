//! The parts of the display, in their order.

use base::{ExitCode, OcfExit, OpStatus, Task};
use cib_model::nvset;
use cib_model::status::{self, Record, ResourceHistory};
use cib_model::text::{parse_int, parse_op_key, readable_interval};
use scheduler::config::{Kind, QuorumPolicy};
use scheduler::observed::Ticket;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role};

use crate::tree::Item;
use crate::{Outside, Sections, Show, fencing, filter, nodes, resources, time_text};

/// The selected sections as a tree, separated by empty lines.
pub fn sections(cluster: &ClusterState, show: &Show, wanted: &Sections, outside: &Outside) -> Vec<Item> {
    let revised = wanted.revised_state(cluster);
    let cluster = revised.as_ref().unwrap_or(cluster);
    let show = &show.without_tags(cluster);
    let mut parts = Vec::new();
    let when = |on: bool, part: &mut dyn FnMut() -> Option<Item>| if on { part() } else { None };
    parts.extend(summary(cluster, show, wanted, outside));
    parts.extend(when(wanted.maintenance, &mut || maintenance(cluster)));
    parts.extend(when(wanted.nodes, &mut || nodes::list(cluster, show)));
    parts.extend(when(wanted.resources, &mut || resources::list(cluster, show)));
    parts.extend(when(wanted.attributes, &mut || attributes(cluster, show)));
    if wanted.operations || wanted.failcounts {
        parts.extend(history(cluster, show, wanted.operations));
    }
    parts.extend(when(wanted.failures, &mut || failures(cluster, show)));
    let zone = cluster.config.settings.zone;
    parts.extend(fencing::failed(&outside.fencing, show, wanted, zone));
    parts.extend(when(wanted.tickets, &mut || tickets(cluster)));
    parts.extend(when(wanted.bans, &mut || bans(cluster, show)));
    parts.extend(fencing::others(&outside.fencing, show, wanted, zone));
    let mut out = Vec::new();
    for part in parts {
        // A notice brings its own empty line.
        if !out.is_empty() && !matches!(part, Item::Raw(_)) {
            out.push(Item::Space);
        }
        out.push(part);
    }
    out
}

/// Numbers of resource instances: all, disabled, blocked.
pub fn counts(cluster: &ClusterState) -> (usize, usize, usize) {
    let (mut all, mut disabled, mut blocked) = (0, 0, 0);
    for (resource, state) in cluster.resources() {
        if resource.is_primitive() && (!resource.is_orphan || state.role > Role::Stopped) {
            all += 1;
            disabled += usize::from(resource.role_limit.is_some());
            blocked += usize::from(state.blocked.is_some());
        }
    }
    (all, disabled, blocked)
}

pub(crate) fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

/// A time in the local zone.
pub fn local_time(cluster: &ClusterState, epoch_s: i64) -> String {
    time_text(epoch_s, cluster.config.settings.zone)
}

/// The value of the first pair with this name, anywhere in the CIB.
pub(crate) fn any_option<'a>(cluster: &'a ClusterState, name: &str) -> Option<&'a str> {
    nvset::pairs_below(cluster.config.cib.root_element()).find(|pair| pair.is_named(name))?.value()
}

/// Whether nodes run different versions.
pub(crate) fn is_mixed(cluster: &ClusterState) -> bool {
    let mut sets = cluster.config.node_order.iter().filter_map(|n| nodes::feature_set(cluster, *n));
    let first = sets.next();
    sets.any(|set| Some(set) != first)
}

fn dc_line(cluster: &ClusterState, show: &Show) -> String {
    let Some(dc) = cluster.config.dc else { return "Current DC: NONE".to_string() };
    let version = any_option(cluster, "dc-version").unwrap_or("unknown");
    let mixed = if is_mixed(cluster) { "MIXED-VERSION " } else { "" };
    let with = if cluster.config.options.has_quorum { "with" } else { "WITHOUT" };
    let name = nodes::display_name(cluster, dc, show.node_ids);
    format!("Current DC: {name} (version {version}) - {mixed}partition {with} quorum")
}

/// The time and author of the last configuration change.
fn last_change(cluster: &ClusterState) -> String {
    let attr = |name: &str| cluster.config.cib.attr(cluster.config.cib.root(), name);
    let mut out = attr("cib-last-written").unwrap_or("").to_string();
    for (word, name) in [("by", "update-user"), ("via", "update-client"), ("on", "update-origin")] {
        out += &attr(name).map(|value| format!(" {word} {value}")).unwrap_or_default();
    }
    out
}

fn counts_line(cluster: &ClusterState) -> String {
    let (total, disabled, blocked) = counts(cluster);
    let details = match (disabled, blocked) {
        (0, 0) => String::new(),
        (_, 0) => format!(" ({disabled} DISABLED)"),
        (0, _) => format!(" ({blocked} BLOCKED from further action due to failure)"),
        _ => format!(" ({disabled} DISABLED, {blocked} BLOCKED from further action due to failure)"),
    };
    format!("{total} resource instance{} configured{details}", plural(total))
}

fn option_lines(cluster: &ClusterState) -> Vec<String> {
    let fencing = if cluster.config.options.fencing_enabled { "enabled" } else { "disabled" };
    let kind = if cluster.config.options.symmetric { "symmetric" } else { "asymmetric" };
    let policy = match cluster.config.options.no_quorum_policy {
        QuorumPolicy::Freeze => "Freeze resources",
        QuorumPolicy::Stop => "Stop ALL resources",
        QuorumPolicy::Demote => "Demote promotable resources and stop all other resources",
        QuorumPolicy::Ignore => "Ignore",
        QuorumPolicy::Fence => "Fence nodes in partition",
    };
    vec![
        format!("Fencing of failed nodes {fencing}"),
        format!("Cluster is {kind}"),
        format!("No quorum policy: {policy}"),
    ]
}

fn summary(cluster: &ClusterState, show: &Show, wanted: &Sections, outside: &Outside) -> Option<Item> {
    let mut lines = Vec::new();
    if wanted.stack {
        let stack = any_option(cluster, "cluster-infrastructure").unwrap_or("unknown");
        lines.push(format!("Stack: {stack}"));
    }
    if wanted.dc {
        lines.push(dc_line(cluster, show));
    }
    if wanted.times {
        let here = outside.local_node.as_ref().map(|n| format!(" on {n}")).unwrap_or_default();
        lines.push(format!("Last updated: {}{here}", local_time(cluster, cluster.config.settings.now_s)));
        lines.push(format!("Last change:  {}", last_change(cluster)));
    }
    if wanted.counts {
        let nodes = cluster.config.nodes.len();
        lines.push(format!("{nodes} node{} configured", plural(nodes)));
        lines.push(counts_line(cluster));
    }
    if wanted.options {
        lines.extend(option_lines(cluster));
    }
    (!lines.is_empty()).then(|| Item::list("Cluster Summary", lines.into_iter().map(Item::Line).collect()))
}

/// The notice that resource management is disabled.
pub fn maintenance(cluster: &ClusterState) -> Option<Item> {
    let lines = match (cluster.config.options.maintenance_mode, cluster.config.options.stop_all_resources) {
        (true, _) => [
            "\n              *** Resource management is DISABLED ***",
            "  The cluster will not attempt to start, stop or recover services",
        ],
        (_, true) => {
            ["\n    *** Resource management is DISABLED ***", "  The cluster will keep all resources stopped"]
        }
        _ => return None,
    };
    Some(Item::Raw(lines.join("\n")))
}

/// Internal node attributes, which are not shown.
const HIDDEN_ATTRIBUTES: [&str; 6] = ["fail-count", "last-failure", "shutdown", "terminate", "standby", "#"];

pub(crate) fn shown_attributes(cluster: &ClusterState, node: NodeIdx) -> Vec<(String, String)> {
    let hidden = |name: &str| HIDDEN_ATTRIBUTES.iter().any(|prefix| name.starts_with(prefix));
    let attrs = cluster.node_state(node).attributes.iter();
    let mut shown: Vec<(String, String)> = attrs
        .filter(|(name, _)| !hidden(name))
        .map(|(name, value)| (name.to_string(), value.to_string()))
        .collect();
    shown.sort();
    shown
}

/// The value that a ping resource on the node should have given the attribute.
pub(crate) fn expected_score(cluster: &ClusterState, node: NodeIdx, attr: &str) -> Option<i32> {
    for rsc in &cluster.node_state(node).active {
        let r = cluster.resource(*rsc);
        if !matches!(r.agent().kind.as_deref(), Some("ping" | "pingd")) {
            continue;
        }
        let parameters = cluster.parameters_on(*rsc, Some(node));
        let param = |name| parameters.get(name);
        if param("name").unwrap_or("pingd").eq_ignore_ascii_case(attr) {
            let hosts = param("host_list").map_or(0, |h| h.split(' ').count()) as i64;
            let each = param("multiplier").and_then(parse_int).unwrap_or(1);
            return Some(hosts.saturating_mul(each) as i32);
        }
    }
    None
}

fn attributes(cluster: &ClusterState, show: &Show) -> Option<Item> {
    let mut lists = Vec::new();
    for node in cluster.config.node_order.iter().copied() {
        let attrs = shown_attributes(cluster, node);
        if !cluster.node_state(node).online || attrs.is_empty() || !show.node(cluster.node_name(node)) {
            continue;
        }
        let line = |(name, value): &(String, String)| {
            let note = expected_score(cluster, node, name).map(|expected| {
                let found = parse_int(value).unwrap_or(0);
                match found {
                    ..=0 => "\t: Connectivity is lost".to_string(),
                    found if found < i64::from(expected) => {
                        format!("\t: Connectivity is degraded (Expected={expected})")
                    }
                    _ => String::new(),
                }
            });
            Item::line(format!("{name:<32}\t: {value:<10}{}", note.unwrap_or_default()))
        };
        let name = nodes::display_name(cluster, node, show.node_ids);
        lists.push(Item::list(format!("Node: {name}"), attrs.iter().map(line).collect()));
    }
    (!lists.is_empty()).then(|| Item::list("Node Attributes", lists))
}

/// One resource's history on a node.
pub(crate) struct RscHistory<'a> {
    pub rsc: ResourceIdx,
    pub id: String,
    pub fail_count: i32,
    pub last_failure_s: i64,
    /// Operations that succeeded or failed, oldest first.
    pub ops: Vec<Record<'a>>,
}

/// Histories of all nodes that are online.
pub(crate) fn histories<'a>(
    cluster: &'a ClusterState,
    show: &Show,
    operations: bool,
) -> Vec<(NodeIdx, Vec<RscHistory<'a>>)> {
    let mut out = Vec::new();
    for state in status::nodes(&cluster.config.cib) {
        let node = state.id().and_then(|id| cluster.config.node_with_id(id));
        let Some(node) = node.filter(|n| cluster.node_state(*n).online && show.node(cluster.node_name(*n)))
        else {
            continue;
        };
        let mut list = Vec::new();
        for history in state.histories() {
            let Some(id) = history.id() else { continue };
            let Some(rsc) = cluster.find(id).filter(|r| has_shown_history(cluster, *r, show)) else {
                continue;
            };
            let failures = cluster.fail_count(rsc, node);
            let (fail_count, last_failure_s) = (failures.total.value(), failures.last_failure_s);
            let ops = shown_ops(history);
            if if operations { !ops.is_empty() } else { fail_count > 0 } {
                let id = if operations { cluster.resource(rsc).display_id() } else { id }.to_string();
                list.push(RscHistory { rsc, id, fail_count, last_failure_s, ops });
            }
        }
        out.push((node, list));
    }
    out
}

/// A group member is shown if it or its group is selected. Selecting one member does not select the others.
fn has_shown_history(cluster: &ClusterState, rsc: ResourceIdx, show: &Show) -> bool {
    let top = cluster.config.outermost(rsc);
    if cluster.resource(top).kind() != Kind::Group {
        return filter::is_in_scope(cluster, rsc, show);
    }
    [rsc, top].into_iter().any(|r| show.names_rsc(cluster.resource(r).display_id()))
}

fn shown_ops(history: ResourceHistory<'_>) -> Vec<Record<'_>> {
    let found_nothing = |op: Record<'_>| op.is_probe() && op.exit() == Some(OcfExit::NOT_RUNNING);
    let mut ops: Vec<_> =
        history.records().filter(|op| op.task() != Some(Task::Notify) && !found_nothing(*op)).collect();
    ops.sort_by_key(|op| op.call_id().unwrap_or(0));
    ops
}

fn history_title(cluster: &ClusterState, of: &RscHistory<'_>) -> String {
    let mut out =
        format!("{}: migration-threshold={}", of.id, cluster.resource(of.rsc).migration_threshold.value());
    if of.fail_count > 0 {
        out += &format!(" fail-count={}", of.fail_count);
    }
    if of.last_failure_s > 0 {
        out += &format!(" last-failure='{}'", local_time(cluster, of.last_failure_s));
    }
    out
}

/// Task of an operation, as shown.
pub(crate) fn op_task(op: Record<'_>) -> String {
    if op.is_probe() { "probe".to_string() } else { op.task().map(String::from).unwrap_or_default() }
}

/// The exit status of an operation, whose text is that of a program's exit code.
pub(crate) fn exit_code(op: Record<'_>) -> ExitCode {
    ExitCode(op.exit().map_or(0, |exit| exit.0))
}

fn op_line(cluster: &ClusterState, op: Record<'_>, show: &Show) -> String {
    let call = op.call_id().map_or("(null)".to_string(), |call| call.to_string());
    let mut out = format!("({call}) {}", op_task(op));
    if op.interval_ms() > 0 {
        out += &format!(": interval=\"{}ms\"", op.interval_ms());
    } else if show.timing {
        out.push(':');
    }
    if !show.timing {
        return out;
    }
    if let Some(when) = op.changed_s().filter(|t| *t > 0) {
        out += &format!(" last-rc-change=\"{}\"", local_time(cluster, when));
    }
    for (name, time_ms) in [("exec-time", op.exec_time_ms()), ("queue-time", op.queue_time_ms())] {
        out += &time_ms.map(|value| format!(" {name}=\"{value}ms\"")).unwrap_or_default();
    }
    let exit = exit_code(op);
    out + &format!(" rc={} ({})", exit.0, exit.text())
}

fn history(cluster: &ClusterState, show: &Show, operations: bool) -> Option<Item> {
    let histories = histories(cluster, show, operations);
    let title = if operations { "Operations" } else { "Migration Summary" };
    let any = !histories.is_empty();
    let mut lists = Vec::new();
    for (node, list) in histories.into_iter().filter(|(_, list)| !list.is_empty()) {
        let entry = |of: &RscHistory<'_>| {
            let title = history_title(cluster, of);
            match operations {
                true => Item::list(
                    title,
                    of.ops.iter().map(|op| Item::Line(op_line(cluster, *op, show))).collect(),
                ),
                false => Item::Line(title),
            }
        };
        let name = nodes::display_name(cluster, node, show.node_ids);
        lists.push(Item::list(format!("Node: {name}"), list.iter().map(entry).collect()));
    }
    any.then(|| Item::list(title, lists))
}

/// The name of an execution status, as in Pacemaker 3.0 (2.1 capitalised some differently).
pub fn status_text(status: i64) -> &'static str {
    OpStatus::from_code(status).map_or("Unrecognized status (bug?)", OpStatus::text)
}

fn failure_line(cluster: &ClusterState, op: Record<'_>, node: &str) -> String {
    let status = op.status_code().unwrap_or(0);
    let (rsc, task, interval) =
        parse_op_key(op.key().unwrap_or_default()).unwrap_or(("unknown resource", "unknown action", 0));
    let mut out = format!("{rsc} ");
    if interval != 0 {
        out += &format!("{}-interval ", readable_interval(interval));
    }
    let task = if task == "monitor" && interval == 0 { "probe" } else { task };
    out += &format!("{task} on {node}");
    let reason = op.exit_reason();
    if status == 0 {
        out += &format!(" returned '{}'", exit_code(op).text());
        out += &reason.map(|r| format!(" ({r})")).unwrap_or_default();
    } else {
        let reason = reason.map(|r| format!(": {r}")).unwrap_or_default();
        out += &format!(" could not be executed ({}{reason})", status_text(status));
    }
    if let Some(when) = op.changed_s() {
        out += &format!(" at {}", local_time(cluster, when));
    }
    let exec = op.exec_time_ms().and_then(|ms| u32::try_from(ms).ok()).unwrap_or(0);
    if exec > 0 {
        out += &format!(" after {}", readable_interval(exec));
    }
    out
}

fn failure_details(cluster: &ClusterState, op: Record<'_>, node: &str) -> String {
    let status = op.status_code().unwrap_or(0);
    let rc = exit_code(op).0;
    let mut out = format!(
        "{} on {node} '{}' ({rc}): call={}, status='{}'",
        op.key().unwrap_or_default(),
        ExitCode(rc).text(),
        op.call_id().map_or("unknown".to_string(), |call| call.to_string()),
        status_text(status),
    );
    out += &op.exit_reason().map(|r| format!(", exitreason='{r}'")).unwrap_or_default();
    if let Some(when) = op.changed_s() {
        out += &format!(", last-rc-change='{}'", local_time(cluster, when));
    }
    out += &op.queue_time_ms().map(|t| format!(", queued={t}ms")).unwrap_or_default();
    out + &op.exec_time_ms().map(|t| format!(", exec={t}ms")).unwrap_or_default()
}

/// Failed operations that are to be shown, with their nodes.
pub(crate) fn shown_failures<'a>(cluster: &'a ClusterState, show: &Show) -> Vec<(Record<'a>, &'a str)> {
    let is_shown = |(op, node): &(Record<'_>, &str)| {
        let is_named = op.key().and_then(parse_op_key).is_some_and(|(rsc, ..)| show.names_rsc(rsc));
        is_named && show.node(node) && !op.is_unusable_probe()
    };
    let all = cluster.observed.failures.iter();
    all.map(|failure| (cluster.record(*failure), cluster.node_name(failure.node))).filter(is_shown).collect()
}

/// The tickets that have a state, and then those that only a constraint names.
pub fn all_tickets(cluster: &ClusterState) -> Vec<Ticket> {
    let mut tickets = cluster.observed.tickets.clone();
    for constraint in scheduler::constraints::read(cluster).tickets.iter() {
        if tickets.iter().all(|ticket| ticket.id != constraint.ticket) {
            tickets.push(Ticket { id: constraint.ticket.clone(), ..Ticket::default() });
        }
    }
    tickets
}

fn failures(cluster: &ClusterState, show: &Show) -> Option<Item> {
    let line = |(op, node): &(Record<'_>, &str)| match show.failed_detail {
        true => Item::Line(failure_details(cluster, *op, node)),
        false => Item::Line(failure_line(cluster, *op, node)),
    };
    let lines: Vec<Item> = shown_failures(cluster, show).iter().map(line).collect();
    (!lines.is_empty()).then(|| Item::list("Failed Resource Actions", lines))
}

fn tickets(cluster: &ClusterState) -> Option<Item> {
    let line = |t: &Ticket| {
        let state = if t.granted { "granted" } else { "revoked" };
        let standby = if t.standby { " [standby]" } else { "" };
        let last = match t.last_granted_s {
            Some(when) => format!(" last-granted=\"{}\"", local_time(cluster, when)),
            _ => String::new(),
        };
        Item::line(format!("{}\t{state}{standby}{last}", t.id))
    };
    let tickets = all_tickets(cluster);
    (!tickets.is_empty()).then(|| Item::list("Tickets", tickets.iter().map(line).collect()))
}

/// Location constraints that ban a resource from a node: id, resource, node, score, and whether only the promoted role is
/// banned.
pub(crate) fn shown_bans(cluster: &ClusterState, show: &Show) -> Vec<(String, String, NodeIdx, i32, bool)> {
    let mut out = Vec::new();
    for location in scheduler::constraints::read(cluster).locations.iter() {
        let top = cluster.config.outermost(location.resource);
        let named =
            [location.resource, top].iter().any(|r| show.names_rsc(cluster.resource(*r).display_id()));
        if !location.id.starts_with(&show.ban_prefix) || !named {
            continue;
        }
        let rsc = cluster.resource(location.resource).id.to_string();
        for node in &cluster.config.node_order {
            let Some(score) = location.scores.get(*node).filter(|score| score.value() < 0) else { continue };
            let promoted = location.role == Some(Role::Promoted);
            out.push((location.id.to_string(), rsc.clone(), *node, score.value(), promoted));
        }
    }
    out
}

fn bans(cluster: &ClusterState, show: &Show) -> Option<Item> {
    let line = |(id, rsc, node, _, promoted): &(String, String, NodeIdx, i32, bool)| {
        let role = if *promoted { "in Promoted role " } else { "" };
        let node = nodes::display_name(cluster, *node, show.node_ids);
        Item::line(format!("{id}\tprevents {rsc} from running {role}on {node}"))
    };
    let lines: Vec<Item> = shown_bans(cluster, show).iter().map(line).collect();
    (!lines.is_empty()).then(|| Item::list("Negative Location Constraints", lines))
}
