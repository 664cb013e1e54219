//! Makes one incident of the rows that the sides of a split have opened.
//!
//! The keeper announces an id in advance, under which each side that keeps its quorum reports the loss of the others. A pager
//! therefore has one alert, which one message resolves. When the sides meet, their rows with that id are united.
//! A side that was cut off and could tell nobody has its other rows ended.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use event_log::history::Outage;
use event_log::incident::table::{Claim, Row, Subject, Table};
use event_log::incident::{Incident, Severity, State, Trigger};

use crate::{Level, Problem, Reason};

/// The nodes whose views of the incident a row has.
pub(super) fn observers(row: &Row) -> BTreeSet<&String> {
    row.incident.observer.iter().chain(&row.incident.other_observers).collect()
}

/// The row with both views. It is that of the side which knows best what the clients saw, with what the other side adds.
pub(super) fn unite(one: &Row, other: &Row) -> Row {
    let mut views = [one, other];
    views.sort_by_key(|row| rank(row));
    let [lesser, main] = views;

    let mut row = main.clone();
    row.revision = main.revision.clone().max(lesser.revision.clone());
    row.entry_ids.extend(lesser.entry_ids.iter().cloned());
    row.incident.other_observers.extend(observers(lesser).into_iter().cloned());

    for claim in lesser.claims.iter().filter(|it| matches!(it.subject, Subject::Node(_))) {
        if !row.claims.contains(claim) {
            row.claims.push(claim.clone());
        }
    }
    if lesser.incident.is_open() {
        row.incident.state = lesser.incident.state;
    }

    // Either side may have had the last word, so the alert counts as open if one of them has left it open.
    for (target, theirs) in &lesser.deliveries {
        let own = row.deliveries.entry(target.clone()).or_default();
        own.sent = own.sent.max(theirs.sent);
        own.successes = own.successes.saturating_add(theirs.successes);
    }

    if is_split(&main.incident, &lesser.incident) {
        row.incident.is_split = true;
        add_takeovers(&mut row.incident, &main.incident, &lesser.incident);
        add_takeovers(&mut row.incident, &lesser.incident, &main.incident);
    }
    row
}

fn rank(row: &Row) -> impl Ord {
    let incident = &row.incident;
    (
        !lost_nodes(incident).is_empty(),
        has_fenced(incident),
        incident.unavailable().next().is_none(),
        takeovers(incident).next().is_some(),
        incident.observer.clone(),
    )
}

/// It is empty for a node that has stalled or lost quorum.
fn lost_nodes(incident: &Incident) -> &[String] {
    match &incident.trigger {
        Trigger::NodeLost { nodes, quorum_lost: false } => nodes,
        _ => &[],
    }
}

fn has_fenced(incident: &Incident) -> bool {
    incident.fencing.iter().any(|it| it.fenced_by.is_some())
}

/// The outages that ended with a start in place of a lost node.
fn takeovers(incident: &Incident) -> impl Iterator<Item = &Outage> {
    let is_takeover = |it: &&Outage| {
        lost_nodes(incident).contains(&it.from_node)
            && it.to_node.as_ref().is_some_and(|node| *node != it.from_node)
    };
    incident.outages.iter().filter(is_takeover)
}

/// Whether each side has carried on without the other.
fn is_split(one: &Incident, other: &Incident) -> bool {
    let has_lost = |side: &Incident, peer: &Incident| {
        !has_fenced(side) && peer.observer.as_ref().is_some_and(|node| lost_nodes(side).contains(node))
    };
    has_lost(one, other) && has_lost(other, one)
}

/// A service that one side has taken over has run twice, unless the other side has given it up.
fn add_takeovers(united: &mut Incident, side: &Incident, peer: &Incident) {
    for outage in takeovers(side) {
        if !united.outages.contains(outage) {
            united.outages.push(outage.clone());
        }

        let id = &outage.resource;
        let was_given_up = peer.outages.iter().any(|it| it.resource == *id);
        let was_on_peer = !lost_nodes(peer).contains(&outage.from_node);
        let is_known = united.duplicates.iter().any(|it| it.resource.as_ref() == Some(id));
        if was_on_peer && !was_given_up && !is_known {
            let mut nodes = Vec::from_iter(outage.to_node.iter().chain([&outage.from_node]).cloned());
            nodes.sort();
            let problem =
                Problem::new(Level::Down, Reason::RunsTwice { nodes, is_promoted: outage.is_promotion });
            united.duplicates.push(Problem { resource: Some(id.clone()), ..problem });
        }
    }
}

/// Whether a row is the view of a node that was itself cut off: it could tell nobody, and a partition with quorum has a row about
/// the loss of that node. Sending it now would blame the nodes that kept working.
fn is_cut_off(row: &Row, table: &Table) -> bool {
    let Some(observer) = row.incident.observer.as_ref() else {
        return false;
    };
    table.rows.iter().any(|other| {
        matches!(&other.incident.trigger, Trigger::NodeLost { nodes, quorum_lost: false } if nodes.contains(observer))
            && !other.entry_ids.is_disjoint(&row.entry_ids)
            && standing(other) > standing(row)
    })
}

/// Whether a row that nobody has been told of repeats that of another side, as when a switch has separated all nodes.
fn is_repeat(row: &Row, table: &Table) -> bool {
    let lacked_quorum = |it: &Row| it.claims.contains(&Claim::new(Subject::Quorum, Severity::Critical));
    let rank = |it: &Row| (it.was_sent(), Reverse((it.sequence, it.incident.id.clone())));
    let is_preferred = |other: &Row| {
        lacked_quorum(other) && other.incident.observer != row.incident.observer && rank(other) > rank(row)
    };
    lacked_quorum(row) && table.rows.iter().any(is_preferred)
}

/// Such rows, and the later ones of an observer that was cut off, ended without a message.
pub(super) fn cut_off(table: &Table, now_ms: i64) -> Vec<Row> {
    let mut observers = Vec::new();
    let mut rows = Vec::new();
    for row in table.rows.iter().filter(|row| row.incident.is_open() && !row.was_sent()) {
        if observers.contains(&&row.incident.observer) || is_cut_off(row, table) {
            observers.push(&row.incident.observer);
            rows.push(dismissed(row, now_ms));
        } else if is_repeat(row, table) {
            let mut repeat = Row { claims: Vec::new(), ..row.clone() };
            repeat.incident.end(State::Unobserved, now_ms);
            rows.push(repeat);
        }
    }
    rows
}

pub(super) fn dismissed(row: &Row, now_ms: i64) -> Row {
    let mut row = row.clone();
    row.claims.clear();
    row.incident.trigger = Trigger::NodeStalled { node: row.incident.observer.clone().unwrap_or_default() };
    row.incident.cause = None;
    row.incident.outages.clear();
    row.incident.fencing.clear();
    row.incident.end(State::Unobserved, now_ms);
    row
}

/// Of two views of one loss, the greater is that of the side which the clients could reach.
pub(super) fn standing(row: &Row) -> (bool, bool, bool, bool) {
    (
        row.was_sent(),
        !row.has(&Subject::Quorum),
        has_fenced(&row.incident),
        row.incident.unavailable().next().is_none(),
    )
}
