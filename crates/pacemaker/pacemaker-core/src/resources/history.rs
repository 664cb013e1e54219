//! Results of the operations on this node, as the DC gets them when the node joins.

use std::collections::{BTreeMap, BTreeSet};

use base::{NodeId, Task};
use cib::{Operation as CibOperation, options};
use cib_model::status::{NodeState, ResourceHistory};
use executor::history::{migrate_to_key, task_of};
use xml::{Document, Element};

use crate::common::{Effects, Shared};
use crate::interface::Identity;

/// The content of `<lrm>`. Each resource has a document of its own, so a result costs the same however many there are.
#[derive(Debug)]
pub(super) struct History {
    node: NodeId,
    resources: BTreeMap<String, Document>,
    /// Resources whose entries have changed since they were last saved.
    changed: BTreeSet<String>,
    /// Resources that have a `migrate_to` entry.
    migrations: BTreeSet<String>,
    /// Elements of the documents that results were merged into.
    #[cfg(test)]
    visited_elements: usize,
}

impl History {
    pub fn new(node: NodeId) -> History {
        History {
            node,
            resources: BTreeMap::new(),
            changed: BTreeSet::new(),
            migrations: BTreeSet::new(),
            #[cfg(test)]
            visited_elements: 0,
        }
    }

    /// Stores an `<lrm_resource>` whose results were just reported. When they are sent from here later, they are repeats.
    pub fn keep(&mut self, mut entry: Document) {
        for op in entry.child_elements(entry.root()) {
            entry.set_attr(op, "crm-debug-origin", controller::REPEATED_ORIGIN);
        }
        let id = entry.attr(entry.root(), "id").unwrap_or_default();
        self.changed.insert(id.to_string());
        if entry.root_element().children().any(|op| task_of(op) == Some(Task::MigrateTo)) {
            self.migrations.insert(id.to_string());
        }
        match self.resources.get_mut(id) {
            Some(known) => {
                #[cfg(test)]
                {
                    self.visited_elements += known.len();
                }
                let root = known.root();
                cib::merge(known, root, entry.root_element());
            }
            None => {
                self.resources.insert(id.to_string(), entry);
            }
        }
    }

    pub fn resources(&self) -> impl Iterator<Item = &str> {
        self.resources.keys().map(String::as_str)
    }

    /// The histories that have a `migrate_to` entry.
    pub fn migrations(&self) -> impl Iterator<Item = ResourceHistory<'_>> {
        self.migrations.iter().filter_map(|id| Some(ResourceHistory::new(self.get(id)?.root_element())))
    }

    pub fn contains(&self, resource: &str) -> bool {
        self.resources.contains_key(resource)
    }

    /// The `<lrm_resource>` of a resource.
    pub fn get(&self, resource: &str) -> Option<&Document> {
        self.resources.get(resource)
    }

    /// The resources that have changed since the last call.
    pub fn take_changes(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.changed)
    }

    /// One entry of a resource.
    pub fn entry(&self, resource: &str, key: &str) -> Option<Element<'_>> {
        self.resources.get(resource)?.root_element().children().find(|op| op.attr("id") == Some(key))
    }

    pub fn remove(&mut self, resource: &str) {
        self.resources.remove(resource);
        self.migrations.remove(resource);
        self.changed.insert(resource.to_string());
    }

    pub fn remove_entry(&mut self, resource: &str, key: &str) {
        if key == migrate_to_key(resource) {
            self.migrations.remove(resource);
        }
        if let Some(entry) = self.entry(resource, key).map(|entry| entry.id())
            && let Some(known) = self.resources.get_mut(resource)
        {
            known.remove(entry);
            self.changed.insert(resource.to_string());
        }
    }

    /// The differences from an earlier report: resources with newer results, and those whose results
    /// have been removed.
    pub fn since(&self, told: Option<NodeState<'_>>) -> (Vec<Document>, Vec<String>) {
        let known: BTreeMap<&str, Element<'_>> = told
            .into_iter()
            .flat_map(NodeState::histories)
            .filter_map(|history| Some((history.id()?, history.element())))
            .collect();
        let is_told = |id: &str, now: &Document| {
            known.get(id).is_some_and(|told| results_of(*told) == results_of(now.root_element()))
        };
        let newer = self.resources.iter().filter(|(id, now)| !is_told(id, now));
        let removed = known.keys().filter(|id| !self.contains(id));
        (newer.map(|(_, now)| now.clone()).collect(), removed.map(ToString::to_string).collect())
    }

    /// The whole history as an `<lrm>` element.
    pub fn to_xml(&self) -> Document {
        let mut history = Document::new("lrm");
        let root = history.root();
        history.set_attr(root, "id", &self.node.to_string());
        let place = history.append(root, "lrm_resources");
        for resource in self.resources.values() {
            history.import(place, resource, resource.root());
        }
        history
    }

    /// The DC has written the history that this node reported when it joined, overwriting results that arrived in between.
    /// They are written again, or a finished operation would appear pending forever.
    pub fn restore_history(&mut self, shared: &Shared, effects: &mut Effects, change: &Document) {
        let mut steps = cib::message::changes_in(change.root_element());
        let Some(told) = steps.find_map(|step| history_in_join(step, &shared.identity)) else { return };
        let (newer, removed) = self.since(Some(told));
        newer.iter().for_each(|resource| effects.add_result(None, resource.clone()));
        removed.iter().for_each(|resource| self.forget_history(shared, effects, None, resource));

        // Writing results removes no entry, so a migration that was completed in between has to be removed again.
        for resource in newer.iter().filter_map(|history| history.root_element().attr("id")) {
            let key = migrate_to_key(resource);
            let mut records = told.history(resource).into_iter().flat_map(ResourceHistory::records);
            if records.any(|record| record.id() == Some(&key)) && self.entry(resource, &key).is_none() {
                self.forget_entry(shared, effects, None, resource, &key);
            }
        }
    }

    /// Removes all results of a resource, here and in the CIB.
    pub fn forget_history(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        remote: Option<&str>,
        resource: &str,
    ) {
        self.remove(resource);
        let xpath = format!(
            "//node_state[@uname='{}']//lrm_resource[@id='{resource}']",
            remote.unwrap_or(&shared.identity.name)
        );
        effects.write_cib(
            &shared.identity.name,
            CibOperation::Delete,
            &xpath,
            options::XPATH | options::QUORUM_OVERRIDE,
            None,
        );
    }

    pub fn forget_entry(
        &mut self,
        shared: &Shared,
        effects: &mut Effects,
        remote: Option<&str>,
        resource: &str,
        key: &str,
    ) {
        self.remove_entry(resource, key);
        let xpath = format!(
            "//node_state[@uname='{}']//lrm_resource[@id='{resource}']/lrm_rsc_op[@id='{key}']",
            remote.unwrap_or(&shared.identity.name)
        );
        effects.write_cib(
            &shared.identity.name,
            CibOperation::Delete,
            &xpath,
            options::XPATH | options::QUORUM_OVERRIDE,
            None,
        );
    }
}

/// What distinguishes a resource's results from earlier ones.
fn results_of(resource: Element<'_>) -> BTreeSet<[Option<&str>; 3]> {
    resource.children().map(|op| ["id", "call-id", "transition-magic"].map(|name| op.attr(name))).collect()
}

/// This node's state in the change by which a DC on another node completes its join.
fn history_in_join<'a>(change: Element<'a>, own: &Identity) -> Option<NodeState<'a>> {
    let is_by_dc = change.attr("cib_op") == Some("cib_modify") && change.attr("src") != Some(&own.name);
    let state = change.child("cib_calldata").filter(|_| is_by_dc)?.children().next()?;
    let is_own = state.attr("id").and_then(|id| id.parse().ok()) == Some(own.id);
    let is_told = state.attr("crm-debug-origin") == Some(controller::TOLD_AT_JOINING);
    Some(NodeState::new(state)).filter(|state| is_own && is_told && state.has_history_list())
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    fn entry(resource: &str, key: &str, rc: &str) -> Document {
        let text = format!(
            "<lrm_resource id='{resource}' type='x'><lrm_rsc_op id='{key}' rc-code='{rc}'/></lrm_resource>"
        );
        Document::parse(&text).unwrap()
    }

    #[test]
    fn results_replace_those_of_the_same_name() {
        let mut history = History::new(NodeId(7));
        for (resource, key, rc) in [
            ("b", "b_last_0", "0"),
            ("a", "a_last_0", "7"),
            ("a", "a_monitor_5", "0"),
            ("a", "a_last_0", "1"),
        ] {
            history.keep(entry(resource, key, rc));
        }
        history.remove_entry("a", "a_monitor_5");
        history.remove("b");
        assert!(history.contains("a") && !history.contains("b"));
        assert_eq!(
            history.to_xml().to_text(),
            "<lrm id=\"7\"><lrm_resources><lrm_resource id=\"a\" type=\"x\"><lrm_rsc_op id=\"a_last_0\" rc-code=\"1\" \
             crm-debug-origin=\"build_active_RAs\"/>\
             </lrm_resource></lrm_resources></lrm>"
        );
    }

    #[test]
    fn a_result_costs_the_same_among_many_resources() {
        let work = |resources: usize| {
            let mut history = History::new(NodeId(1));
            for number in 0..resources {
                history.keep(entry(&format!("r{number}"), "last_0", "0"));
            }
            let before = history.visited_elements;
            history.keep(entry("r3", "last_0", "7"));
            history.visited_elements - before
        };
        assert_eq!(work(10_000), work(10));
    }
}
