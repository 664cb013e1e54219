//! Removes from a CIB what only a simulation writes. No live cluster would present it to a scheduler.

use std::collections::BTreeSet;

use xml::{Document, Element, NodeId};

use super::configuration::{Configuration, id, value};
use super::without_number;

fn select(cib: &Document, name: &str, is_wanted: impl Fn(Element<'_>) -> bool) -> Vec<NodeId> {
    let all = cib.root_element().descendants();
    all.filter(|element| element.name() == name && is_wanted(*element)).map(Element::id).collect()
}

fn siblings(element: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    element.parent().into_iter().flat_map(Element::children)
}

fn call_id(record: Element<'_>) -> Option<i64> {
    record.attr("call-id")?.parse().ok()
}

/// The node, resource and call of a record.
fn call(record: Element<'_>) -> Option<(&str, &str, i64)> {
    let history = record.parent()?;
    Some((id(history.parent()?.parent()?.parent()?), id(history), call_id(record)?))
}

/// Corrects the result of a simulated transition.
pub fn remove(before: &Document, after: &mut Document) {
    let old_calls: BTreeSet<_> = before.root_element().descendants().filter_map(call).collect();
    let mut obsolete = select(after, "lrm_rsc_op", |record| {
        let is_pending = record.attr("op-status") == Some("-1");
        siblings(record).any(|other| {
            cancels(other, record)
                || repeats(other, record)
                || (is_pending
                    && supersedes(other, record)
                    && call(other).is_some_and(|call| !old_calls.contains(&call)))
        })
    });

    // The simulation saves the implied connection of a guest node, which then exists twice.
    obsolete.extend(select(after, "primitive", |primitive| {
        value(primitive, "meta_attributes", "internal_rsc").is_some()
    }));
    for element in obsolete {
        after.remove(element);
    }
}

/// A controller erases a cancelled operation. The simulation keeps it, and adds a record of the cancellation.
fn cancels(other: Element<'_>, record: Element<'_>) -> bool {
    other.attr("operation") == Some("cancel")
        && other.attr("interval") == record.attr("interval")
        && call_id(other) >= call_id(record)
        && !id(record).ends_with("_last_failure_0")
}

/// A history has one record of a recurring operation. The simulation adds a second if the first has an ID of an old form.
fn repeats(other: Element<'_>, record: Element<'_>) -> bool {
    ["operation", "interval"].iter().all(|name| other.attr(name) == record.attr(name))
        && record.attr("interval") != Some("0")
        && call_id(record) >= Some(0)
        && call_id(other) > call_id(record)
        && [other, record].iter().all(|one| !id(*one).ends_with("_last_failure_0"))
}

/// An executor runs the operations of a resource one at a time, so a pending one cannot outlast a later result.
fn supersedes(result: Element<'_>, pending: Element<'_>) -> bool {
    result.attr("operation") != Some("notify")
        && (result.attr("interval") == Some("0") || result.attr("interval") == pending.attr("interval"))
}

/// An injected result has no digest, and so looks like the result of another definition.
pub fn add_digests(cib: &mut Document) {
    for record in select(cib, "lrm_rsc_op", |record| {
        record.attr("op-digest").is_none() && record.attr("crm-debug-origin") == Some("crm_simulate")
    }) {
        let alike = siblings(cib.element(record))
            .filter(|other| other.attr("interval") == cib.attr(record, "interval"));
        if let Some(digest) = alike.filter_map(|other| other.attr("op-digest")).last().map(str::to_string) {
            cib.set_attr(record, "op-digest", &digest);
        }
    }
}

/// Repairs what only handwritten inputs have: two histories of one resource on a node, a pending operation before a
/// later result, or two operations with one call ID.
pub fn disambiguate(cib: &mut Document) {
    let is_repeated = |history: Element<'_>| {
        siblings(history).find(|other| id(*other) == id(history)).map(Element::id) != Some(history.id())
    };
    for history in select(cib, "lrm_resource", is_repeated) {
        cib.remove(history);
    }

    let is_overtaken = |record: Element<'_>| {
        record.attr("op-status") == Some("-1")
            && call_id(record) >= Some(0)
            && siblings(record).any(|other| supersedes(other, record) && call_id(other) > call_id(record))
    };
    for record in select(cib, "lrm_rsc_op", is_overtaken) {
        cib.remove(record);
    }

    for history in select(cib, "lrm_resource", super::is_ambiguous_history) {
        let mut records = cib.child_elements(history);
        records.retain(|record| call_id(cib.element(*record)) >= Some(0));
        records.sort_by_key(|record| call_id(cib.element(*record)));
        for (record, call) in records.into_iter().zip(1..) {
            cib.set_attr(record, "call-id", &call.to_string());
        }
    }
}

/// Gives an anonymous clone one history on each node, without a number. Only old versions of Pacemaker recorded
/// numbers, and the simulation can write a result to another history than the one that it concerns.
pub fn merge_numbered_histories(cib: &mut Document) {
    let config = Configuration::new(cib);
    let is_numbered = |name: &str| {
        let resource = without_number(name);
        resource != name
            && config.top(resource).is_some_and(|top| top.name() == "clone")
            && match config.meta(resource, "globally-unique") {
                Some(text) => base::parse_bool(text) == Some(false),
                None => matches!(config.meta(resource, "clone-node-max"), None | Some("1")),
            }
    };
    let histories = select(cib, "lrm_resource", |history| is_numbered(id(history)));
    let scores = select(cib, "nvpair", |pair| {
        pair.attr("name").and_then(|name| name.strip_prefix("master-")).is_some_and(is_numbered)
    });

    for history in histories {
        let numbered = id(cib.element(history)).to_string();
        let resource = without_number(&numbered);
        let rivals = siblings(cib.element(history)).filter(|other| without_number(id(*other)) == resource);
        if rivals.max_by_key(|other| other.children().map(call_id).max()).map(Element::id) != Some(history) {
            cib.remove(history);
            continue;
        }
        cib.set_attr(history, "id", resource);
        for record in cib.child_elements(history) {
            for name in ["id", "operation_key"] {
                if let Some(text) = cib.attr(record, name).map(|text| text.replace(&numbered, resource)) {
                    cib.set_attr(record, name, &text);
                }
            }
        }
    }
    for pair in scores {
        let name = without_number(cib.attr(pair, "name").unwrap_or_default()).to_string();
        cib.set_attr(pair, "name", &name);
    }
}
