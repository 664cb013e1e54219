//! Changes of transient node attributes, as the cause of resource operations.
//!
//! Many attributes change all the time. A change therefore becomes an entry only if the scheduler reads that attribute and
//! a resource operation follows it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use cib_model::nvset::{self, NvPair, SetKind};
use xml::{Document, Element};

use crate::changes::shown;
use crate::decision::{Action, Occasion, Verb};
use crate::{Entry, Event};

/// An operation that begins more than this many ms after a change is not attributed to it.
const CAUSE_WINDOW_MS: i64 = 120_000;
/// The number of changes kept per attribute. The value may change back before the resulting operation ends.
const CHANGES_MAX: usize = 2;
/// Attributes with changes that wait for an operation; beyond that, new ones are ignored.
const ATTRIBUTES_MAX: usize = 10_000;
/// Attributes that the scheduler reads although the configuration does not name them.
const BUILT_IN: [&str; 3] = ["standby", "maintenance", "terminate"];
const PROMOTION_SCORE: &str = "master-";
const HEALTH: &str = "#health";

/// Changes that no operation has followed yet, by node and attribute name.
#[derive(Debug, Default)]
pub(crate) struct Pending(BTreeMap<(String, String), VecDeque<Entry>>);

impl Pending {
    /// Remembers how the transient attributes of two versions of the CIB differ. Returns their nodes and names.
    pub fn compare(&mut self, before: &Document, after: &Document, at_ms: i64) -> Vec<(String, String)> {
        let mut changed = Vec::new();
        for state in node_states(after) {
            // A node that leaves loses all its attributes at once, and its leaving is an event already.
            let old = node_states(before).find(|old| old.attr("id") == state.attr("id"));
            let Some(old) = old.filter(|_| state.child("transient_attributes").is_some()) else { continue };
            if attributes(old).eq(attributes(state)) {
                continue;
            }
            let node = state.attr("uname").unwrap_or_default();
            let [old, new] = [old, state].map(|state| attributes(state).collect::<BTreeMap<_, _>>());
            let removed = old.keys().filter(|name| !new.contains_key(*name));
            for name in new.keys().chain(removed).filter(|name| old.get(*name) != new.get(*name)) {
                let [from, to] = [&old, &new].map(|values| values.get(name).map(|value| shown(name, value)));
                let event = Event::Attribute { node: node.into(), name: name.to_string(), from, to };
                let key = (node.to_string(), name.to_string());
                self.remember(key.clone(), Entry { at_ms, event, is_late: true, id: None });
                changed.push(key);
            }
        }
        changed
    }

    fn remember(&mut self, key: (String, String), entry: Entry) {
        if self.0.len() >= ATTRIBUTES_MAX && !self.0.contains_key(&key) {
            return;
        }
        let changes = self.0.entry(key).or_default();
        if changes.len() >= CHANGES_MAX {
            changes.pop_front();
        }
        changes.push_back(entry);
    }

    /// Takes the changes that may have caused an operation that began at `began_ms`, the oldest first.
    pub fn causes(&mut self, operation: &str, began_ms: i64, cib: &Document) -> Vec<Entry> {
        let changes_role = matches!(operation, "promote" | "demote");
        if !changes_role && !matches!(operation, "start" | "stop" | "migrate_to") {
            return Vec::new();
        }
        let mut named = None;
        let mut found = Vec::new();
        self.0.retain(|(_, name), changes| {
            let is_score = name.starts_with(PROMOTION_SCORE);
            changes.retain(|change| change.at_ms >= began_ms.saturating_sub(CAUSE_WINDOW_MS));
            if is_score && !changes_role {
                return !changes.is_empty();
            }
            if is_score
                || BUILT_IN.contains(&name.as_str())
                || named.get_or_insert_with(|| Named::in_cib(cib)).has(name)
            {
                found.extend(changes.drain(..));
            }
            false
        });
        found.sort_by_key(|entry| entry.at_ms);
        found
    }
}

/// The transient attributes in an input of the scheduler, by node and name.
#[derive(Debug, Default)]
pub struct Attributes(BTreeMap<String, BTreeMap<String, String>>);

impl Attributes {
    #[must_use]
    pub fn of(cib: &Document) -> Attributes {
        let of_node = |state: Element<'_>| {
            let values = attributes(state).map(|(name, value)| (name.to_string(), value.to_string()));
            (state.attr("uname").unwrap_or_default().to_string(), values.collect())
        };
        Attributes(node_states(cib).map(of_node).collect())
    }

    /// A change since `before` that the scheduler reads, on a node that one of these actions takes a resource or its
    /// promoted role away from. Standby and maintenance are requests, and so are routine.
    #[must_use]
    pub fn cause_of(&self, actions: &[Action], before: &Attributes, cib: &Document) -> Option<Occasion> {
        let mut named = None;
        for (node, new) in &self.0 {
            let Some(old) = before.0.get(node) else { continue };
            let has = |is_meant: &dyn Fn(&Action) -> bool| {
                actions.iter().any(|action| action.from.as_ref() == Some(node) && is_meant(action))
            };
            for name in new.keys().chain(old.keys()).filter(|name| old.get(*name) != new.get(*name)) {
                let is_cause = match name.strip_prefix(PROMOTION_SCORE).map(crate::history::primitive_id) {
                    Some(resource) => {
                        has(&|action| action.verb == Verb::Demote && action.subject == resource)
                    }
                    None => {
                        has(&|action| matches!(action.verb, Verb::Stop | Verb::Move | Verb::Demote))
                            && named.get_or_insert_with(|| Named::in_cib(cib)).has(name)
                    }
                };
                if is_cause {
                    let [from, to] =
                        [old, new].map(|values| values.get(name).map(|value| shown(name, value)));
                    return Some(Occasion::Attribute { node: node.clone(), name: name.clone(), from, to });
                }
            }
        }
        None
    }
}

/// The attributes that a configuration makes the scheduler read.
struct Named<'a> {
    names: BTreeSet<&'a str>,
    has_health_strategy: bool,
}

impl<'a> Named<'a> {
    fn in_cib(cib: &'a Document) -> Named<'a> {
        let mut named = Named { names: BTreeSet::new(), has_health_strategy: false };
        for element in cib.root_element().child("configuration").into_iter().flat_map(Element::descendants) {
            match element.name() {
                "expression" => named.names.extend(element.attr("attribute")),
                "rule" => named.names.extend(element.attr("score-attribute")),
                "rsc_colocation" => named.names.extend(element.attr("node-attribute")),
                NvPair::ELEMENT if element.attr("name") == Some("node-health-strategy") => {
                    named.has_health_strategy |= element.attr("value") != Some("none");
                }
                _ => {}
            }
        }
        named
    }

    fn has(&self, name: &str) -> bool {
        // `%0` to `%9` stand for parts of a resource's id.
        let fits = |pattern: &&str| match (pattern.split_once('%'), pattern.rsplit_once('%')) {
            (Some((start, _)), Some((_, end))) => {
                name.starts_with(start) && name.ends_with(end.get(1..).unwrap_or(""))
            }
            _ => *pattern == name,
        };
        (self.has_health_strategy && name.starts_with(HEALTH)) || self.names.iter().any(fits)
    }
}

pub(crate) fn node_states(cib: &Document) -> impl Iterator<Item = Element<'_>> {
    cib.root_element().child("status").into_iter().flat_map(|status| status.children_named("node_state"))
}

fn attributes(state: Element<'_>) -> impl Iterator<Item = (&str, &str)> {
    state
        .child("transient_attributes")
        .into_iter()
        .flat_map(|all| nvset::own_pairs(all, SetKind::Instance))
        .filter_map(NvPair::entry)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Formatter;

    fn cib(attributes: &str) -> Document {
        let pairs = attributes.split_whitespace().filter_map(|pair| pair.split_once('='));
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        Document::parse(&format!(
            "<cib><configuration><nvpair name='node-health-strategy' value='migrate-on-red'/><rule>\
             <expression attribute='pingd'/><expression attribute='up-%1'/><expression attribute='token'/></rule>\
             </configuration><status><node_state id='1' uname='n1'><transient_attributes><instance_attributes>{pairs}\
             </instance_attributes></transient_attributes></node_state></status></cib>"
        ))
        .unwrap()
    }

    fn after(states: &[&str]) -> Pending {
        let mut pending = Pending::default();
        for pair in states.windows(2) {
            pending.compare(&cib(pair[0]), &cib(pair[1]), 0);
        }
        pending
    }

    fn causes(pending: &mut Pending, operation: &str, began_ms: i64) -> Vec<String> {
        pending
            .causes(operation, began_ms, &cib(""))
            .iter()
            .map(|entry| Formatter::default().format(entry))
            .collect()
    }

    #[test]
    fn attributes_that_the_scheduler_reads_are_reported_once() {
        let mut pending = after(&["pingd=1000 up-db=1 load=1", "pingd=0 load=2 #health-disk=red token=x"]);
        assert_eq!(causes(&mut pending, "monitor", 10), [""; 0]);
        assert_eq!(
            causes(&mut pending, "stop", 10),
            [
                "node attribute #health-disk on n1 was set to red",
                "node attribute pingd on n1 changed from 1000 to 0",
                "node attribute token on n1 was set to ********",
                "node attribute up-db on n1 was deleted (it was 1)",
            ]
        );
        assert_eq!(causes(&mut pending, "start", 20), [""; 0]);
    }

    #[test]
    fn frequent_changes_do_not_flood_the_log() {
        let states = ["pingd=1", "pingd=2", "pingd=3", "pingd=4", "pingd=5"];
        assert_eq!(causes(&mut after(&states), "stop", 10).len(), CHANGES_MAX);
        assert_eq!(causes(&mut after(&states), "stop", CAUSE_WINDOW_MS + 1), [""; 0]);
    }

    #[test]
    fn a_promotion_score_waits_for_a_change_of_role() {
        let mut pending = after(&["master-db=10", "master-db=-1"]);
        assert_eq!(causes(&mut pending, "start", 10), [""; 0]);
        assert_eq!(
            causes(&mut pending, "demote", 20),
            ["node attribute master-db on n1 changed from 10 to -1"]
        );
    }
}
