//! The text of `relevo status`: the health, the services, the nodes, and each problem with its next step.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use base::Role;
use event_log::history::duration;
use event_log::incident::Incident;
use snapshot::health::{Failover, Level, Problem, Reason, Verdict};
use snapshot::{CheckState, Node, NodeState, Resource, Severity, Snapshot, State, Topic};
use wording::Account;
use wording::block::{self, Form, Line};

use super::table::{Cell, Page, Style};

/// The most problems, and the most warnings.
const ITEMS_MAX: usize = 3;
/// More nodes or addresses than this are counted instead of named.
const NAMES_MAX: usize = 3;

/// A table has at most `rows_max` rows.
pub(super) fn render(snapshot: &Snapshot, rows_max: usize, has_colour: bool) -> Vec<String> {
    let now_ms = snapshot::incidents::now_ms();
    let mut page = Page { has_colour, lines: Vec::new() };
    page.lines
        .push(format!("Health: {}", page.paint(style(snapshot.health.level), snapshot.health.level.name())));

    let mut services: Vec<_> = snapshot.services().into_iter().map(|it| service_row(snapshot, it)).collect();
    if services.len() > rows_max {
        services.sort_by_key(|[_, (_, address), ..]| address.is_empty());
    }
    if services.is_empty() {
        page.paragraph("", Style::Plain, "No services. To add one: relevo vip add ADDRESS");
    } else {
        short_table(&mut page, ["SERVICE", "ADDRESS", "STATE", "NODE", "FAILOVER"], services, rows_max);
    }

    let nodes = snapshot.nodes.iter().filter(|it| it.bundle.is_none()).map(|it| node_row(it, now_ms));
    short_table(&mut page, ["NODE", "STATE", "CHECKS"], nodes.collect(), rows_max);

    let topics = snapshot.digest();
    let (warnings, problems): (Vec<_>, Vec<_>) = topics.iter().partition(|it| it.is_warning());
    for (list, command) in [(problems, "relevo doctor"), (warnings, "relevo warnings")] {
        for topic in list.iter().take(ITEMS_MAX) {
            describe(&mut page, topic, now_ms);
        }
        if list.len() > ITEMS_MAX {
            page.gap();
            page.paragraph("", Style::Plain, &format!("And {} more: {command}", list.len() - ITEMS_MAX));
        }
    }

    silences(&mut page, snapshot, rows_max);
    other_incidents(&mut page, snapshot, now_ms);
    page.lines
}

/// Each silenced problem in full, because the health omits it, and then the other keys.
fn silences(page: &mut Page, snapshot: &Snapshot, rows_max: usize) {
    const LABEL: &str = "Silenced: ";
    if snapshot.silenced.is_empty() {
        return;
    }

    page.gap();
    let mut label = LABEL.to_string();
    for finding in snapshot.silenced_problems().take(ITEMS_MAX) {
        page.paragraph(&label, Style::Yellow, &finding.to_string());
        label = " ".repeat(LABEL.len());
    }

    let mut keys: Vec<String> = snapshot.silenced.iter().take(rows_max).map(ToString::to_string).collect();
    keys.extend((snapshot.silenced.len() > rows_max).then(|| "...".into()));
    page.paragraph(&label, Style::Plain, &format!("{} (relevo warnings)", keys.join(", ")));
}

/// Refers to incidents without naming their causes, which may have been repaired.
fn other_incidents(page: &mut Page, snapshot: &Snapshot, now_ms: i64) {
    for (index, incident) in snapshot.other_incidents().take(ITEMS_MAX).enumerate() {
        if index == 0 {
            page.gap();
        }
        page.paragraph("Earlier: ", Style::Plain, &reference(incident, now_ms));
    }
}

fn reference(incident: &Incident, now_ms: i64) -> String {
    let mut state = if incident.is_open() {
        format!("open for {}", age(incident.began_ms, now_ms))
    } else {
        format!("ended {} ago", age(incident.updated_ms, now_ms))
    };
    if !incident.is_open() && incident.has_impact() {
        state += &format!("; {}", Account(incident).brief(now_ms).impact);
    }
    format!("relevo incidents {} ({state})", incident.id)
}

/// Of too many rows, shows those that need attention, and counts the others by their state.
fn short_table<const N: usize>(
    page: &mut Page,
    titles: [&str; N],
    mut rows: Vec<[Cell; N]>,
    rows_max: usize,
) {
    let mut omitted: BTreeMap<String, usize> = BTreeMap::new();
    if rows.len() > rows_max
        && let Some(state) = titles.iter().position(|it| *it == "STATE")
    {
        rows.sort_by_key(|row| Reverse(row.iter().map(|(style, _)| *style).max()));
        for row in rows.split_off(rows_max / 2) {
            *omitted.entry(row[state].1.clone()).or_default() += 1;
        }
    }

    page.gap();
    page.table(titles, &rows);
    if !omitted.is_empty() {
        let counts: Vec<String> = omitted.iter().map(|(state, count)| format!("{count} {state}")).collect();
        page.paragraph("", Style::Faint, &format!("Not shown: {} (pcs status lists all)", counts.join(", ")));
    }
}

fn style(level: Level) -> Style {
    match level {
        Level::Stopped => Style::Faint,
        Level::Ok => Style::Green,
        Level::Degraded | Level::Unknown => Style::Yellow,
        Level::Down => Style::Red,
    }
}

fn plain(text: impl Into<String>) -> Cell {
    (Style::Plain, text.into())
}

fn names(nodes: &[String]) -> Cell {
    match nodes.len() {
        0 => plain("-"),
        1..=NAMES_MAX => plain(nodes.join(", ")),
        count => plain(format!("{count} nodes")),
    }
}

fn service_row(snapshot: &Snapshot, service: &Resource) -> [Cell; 5] {
    let primitive = snapshot.health.primitives.get(&service.id);
    let verdict = service.verdict;
    let addresses = snapshot.addresses_of(service);
    let has_role = |role| service.places.iter().any(|it| it.role == role);
    let is_promoted = has_role(Role::Promoted);
    let is_duplicate = |it: &Problem| matches!(it.reason, Reason::RunsTwice { .. } | Reason::MayRunTwice);

    let (style, state) = match (service.state, service.health) {
        (State::Starting, _) => (Style::Yellow, "starting"),
        (State::Stopping, _) => (Style::Yellow, "stopping"),
        (State::Promoting, _) => (Style::Yellow, "promoting"),
        (State::Demoting, _) => (Style::Yellow, "demoting"),
        (State::Migrating, _) => (Style::Yellow, "migrating"),
        (State::Disabled, _) => (Style::Faint, "disabled"),
        (State::Stopped, Some(Level::Stopped)) => (Style::Faint, "stopped"),
        (State::Failed | State::Blocked, Some(Level::Degraded)) => (Style::Yellow, "degraded"),
        (State::Failed, _) => (Style::Red, "failed"),
        (State::Blocked, _) => (Style::Red, "blocked"),
        (_, Some(Level::Degraded)) if verdict == Some(Verdict::NotKnown) => (Style::Yellow, "elsewhere"),
        (State::Unknown, _) => (Style::Red, "unknown"),
        _ if verdict == Some(Verdict::NotKnown) => (Style::Red, "unknown"),
        _ if verdict == Some(Verdict::Unverified) => (Style::Red, "unverified"),
        _ if snapshot.health.problems_of(&service.id).any(is_duplicate) => (Style::Red, "duplicate"),
        (State::Stopped, _) | (_, Some(Level::Down)) => (Style::Red, "down"),
        _ if !service.is_managed => (Style::Yellow, "unmanaged"),
        (_, Some(Level::Unknown)) => (Style::Yellow, "unknown"),
        _ if is_promoted => (Style::Green, "promoted"),
        _ if has_role(Role::Unpromoted) => (Style::Yellow, "unpromoted"),
        _ if !addresses.is_empty() => (Style::Green, "serving"),
        _ => (Style::Green, "running"),
    };

    // Without quorum, the CIB has only the past of the other nodes.
    let is_on_unclean_node = service.state == State::Unknown && !snapshot.lacks_quorum();
    let places = if is_on_unclean_node { &service.unclean_places } else { &service.places };
    let nodes: Vec<String> = places
        .iter()
        .filter(|it| !is_promoted || it.role == Role::Promoted)
        .map(|it| it.node.clone())
        .collect();
    let failover = match primitive.map(|it| &it.failover) {
        Some(Failover::To(nodes)) => names(nodes),
        Some(Failover::Nowhere) => (Style::Yellow, "none".into()),
        Some(Failover::WithRole) => plain("follows role"),
        Some(Failover::Tied) => plain("tied"),
        Some(Failover::Unknown) => (Style::Faint, "unknown".into()),
        Some(Failover::NotApplicable) | None => plain("-"),
    };
    let addresses = match &addresses[..] {
        [first, others @ ..] if addresses.len() > NAMES_MAX => format!("{first} and {} more", others.len()),
        all => all.join(", "),
    };
    [
        plain(snapshot.health.service_id(&service.id)),
        plain(addresses),
        (style, state.into()),
        names(&nodes),
        failover,
    ]
}

fn node_row(node: &Node, now_ms: i64) -> [Cell; 3] {
    let (style, state) = match node.state {
        NodeState::Online => (Style::Green, "online"),
        NodeState::Standby | NodeState::StandbyOnFail => (Style::Yellow, "standby"),
        NodeState::Maintenance => (Style::Yellow, "maintenance"),
        NodeState::Pending => (Style::Yellow, "joining"),
        NodeState::Leaving => (Style::Yellow, "leaving"),
        NodeState::Offline => (Style::Red, "offline"),
        NodeState::Lost => (Style::Red, "unclean"),
    };
    [plain(&node.name), (style, state.into()), worst_check(node, now_ms)]
}

fn worst_check(node: &Node, now_ms: i64) -> Cell {
    let Some(worst) = node.checks.first() else { return plain("") };
    let style = match worst.state {
        CheckState::Passing => return (Style::Green, "passing".into()),
        CheckState::OtherRole => Style::Faint,
        CheckState::Uncertain => Style::Yellow,
        CheckState::Failing => Style::Red,
    };

    let label = if worst.is_failing_program { String::new() } else { format!("{}: ", worst.target) };
    let mut text = label + &worst.result.english;
    if let Some(since_ms) = worst.failing_since_ms {
        text += &format!(" (for {})", age(since_ms.cast_signed(), now_ms));
    }
    if let others @ 1.. = node.checks.iter().skip(1).filter(|it| it.state == worst.state).count() {
        text += &format!(", and {others} more");
    }
    (style, text)
}

fn age(since_ms: i64, now_ms: i64) -> String {
    match now_ms.saturating_sub(since_ms).max(0).unsigned_abs() {
        ms @ ..60_000 => format!("{} s", ms / 1_000),
        ms => duration(ms),
    }
}

fn describe(page: &mut Page, topic: &Topic<'_>, now_ms: i64) {
    let style = match topic.severity {
        Severity::Notice => Style::Plain,
        Severity::Degraded | Severity::Unknown => Style::Yellow,
        Severity::Serious | Severity::Down => Style::Red,
    };
    page.gap();
    let label = if topic.is_warning() && !topic.is_remark { "Warning: " } else { "" };
    page.paragraph(label, style, &format!("{}.", topic.title));

    for line in block::lines(&topic.block()) {
        print_line(page, &line);
    }
    if let Some(incident) = topic.incident {
        page.paragraph("Details: ", Style::Plain, &reference(incident, now_ms));
    }
}

fn print_line(page: &mut Page, Line { label, form, text }: &Line) {
    match form {
        Form::Prose => page.paragraph(label, Style::Plain, text),
        Form::AgentError => page.paragraph(label, Style::Faint, text),
        Form::Command => page.command(label, text),
        Form::Advice => page.advice(label, text),
    }
}

#[cfg(test)]
mod tests;
