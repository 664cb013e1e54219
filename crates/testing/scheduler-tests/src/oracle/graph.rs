//! The real actions of a transition graph, and what each waits for.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use xml::{Document, Element};

use super::without_number;

/// An action that has an effect and can be executed.
#[derive(Debug)]
pub struct Action {
    /// The operation. Fencing is `fence`, and unfencing is `unfence`.
    pub task: String,
    /// The configured ID, or nothing for an action on a node.
    pub resource: String,
    pub node: String,
    pub is_recurring_monitor: bool,
    pub attributes: BTreeMap<String, String>,
    /// The positions in the graph. Instances of an anonymous clone on one node share a name, so there can be several.
    positions: Vec<usize>,
    /// For each position, whether the action waits for it, directly or not.
    awaited: Vec<bool>,
}

impl Action {
    pub fn follows(&self, first: &Action) -> bool {
        first.positions.iter().any(|position| self.awaited[*position])
    }

    pub fn is(&self, task: &str, resource: &str, node: &str) -> bool {
        self.task == task && self.resource == resource && self.node == node
    }

    pub fn changes_role(&self) -> bool {
        matches!(self.task.as_str(), "start" | "stop" | "promote" | "demote" | "migrate_to" | "migrate_from")
    }
}

#[derive(Debug, Default)]
pub struct Graph {
    /// By a name that consists of the resource, operation, interval and node.
    pub actions: BTreeMap<String, Action>,
    /// The real actions that wait for a missing input or for a loop.
    pub stalled: BTreeSet<String>,
    pub settings: Vec<String>,
    pub recheck_s: Option<i64>,
}

impl Graph {
    pub fn new(document: &Document) -> Graph {
        let mut graph = Graph::default();
        for (name, value) in document.root_element().attrs() {
            match name {
                "recheck-by" => graph.recheck_s = value.parse().ok(),
                // The suite's files omit it.
                "batch-limit" => {}
                _ => graph.settings.push(format!("{}={value}", name.replace("stonith", "fencing"))),
            }
        }
        graph.settings.sort();

        let elements: Vec<_> = elements(document).collect();
        for (position, (element, awaited)) in elements.iter().zip(closure(&elements)).enumerate() {
            let Some(name) = name(*element) else { continue };
            let Some(awaited) = awaited else {
                graph.stalled.insert(name);
                continue;
            };

            let resource = element.child("primitive").and_then(|primitive| primitive.attr("id"));
            let action = graph.actions.entry(name).or_insert_with(|| Action {
                task: task(*element).to_string(),
                resource: without_number(resource.unwrap_or_default()).to_string(),
                node: element.attr("on_node").unwrap_or_default().to_string(),
                is_recurring_monitor: task(*element) == "monitor"
                    && parameter(*element, "CRM_meta_interval").is_some_and(|interval| interval != "0"),
                attributes: attributes(*element),
                positions: Vec::new(),
                awaited: vec![false; elements.len()],
            });
            action.positions.push(position);
            for first in awaited {
                action.awaited[first] = true;
            }
        }
        graph
    }

    pub fn names(&self) -> Vec<String> {
        self.actions.keys().cloned().collect()
    }

    /// The pairs of first and then that only this graph orders, among the actions of both.
    pub fn orderings_missing_in(&self, other: &Graph) -> Vec<(&String, &String)> {
        let common: Vec<_> = self
            .actions
            .iter()
            .filter_map(|(name, own)| Some((name, own, other.actions.get(name)?)))
            .collect();
        let mut missing = Vec::new();
        for (then, own_then, other_then) in &common {
            for (first, own_first, other_first) in &common {
                if own_then.follows(own_first) && !other_then.follows(other_first) && first != then {
                    missing.push((*first, *then));
                }
            }
        }
        missing
    }
}

/// All actions of a graph, including pseudo-actions.
pub fn elements(graph: &Document) -> impl Iterator<Item = Element<'_>> {
    graph
        .root_element()
        .children()
        .filter_map(|synapse| synapse.child("action_set"))
        .flat_map(Element::children)
}

pub fn parameter<'a>(action: Element<'a>, name: &str) -> Option<&'a str> {
    action.child("attributes")?.attr(name)
}

pub fn task(action: Element<'_>) -> &str {
    match action.attr("operation").unwrap_or_default() {
        "stonith" if parameter(action, "CRM_meta_stonith_action") == Some("on") => "unfence",
        "stonith" => "fence",
        other => other,
    }
}

fn is_unique(action: Element<'_>) -> bool {
    parameter(action, "CRM_meta_globally_unique").is_some_and(base::is_true)
}

/// The name of a real action. A pseudo-action counts if it tells the controller about nodes.
pub fn name(action: Element<'_>) -> Option<String> {
    if action.name() == "pseudo_event" && action.child("downed").or(action.child("maintenance")).is_none() {
        return None;
    }

    let mut words = vec![task(action)];
    if let Some(id) = action.child("primitive").and_then(|primitive| primitive.attr("id")) {
        words.push(if is_unique(action) { id } else { without_number(id) });
    }
    for detail in ["CRM_meta_interval", "CRM_meta_notify_type", "CRM_meta_notify_operation"] {
        words.extend(parameter(action, detail).filter(|value| *value != "0"));
    }
    if let Some(node) = action.attr("on_node") {
        words.extend(["on", node]);
    }
    Some(words.join(" "))
}

/// Everything that the controller and the agent learn from an action, without the numbers of anonymous instances.
fn attributes(action: Element<'_>) -> BTreeMap<String, String> {
    let is_unique = is_unique(action);
    let mut all = BTreeMap::from([("element".to_string(), action.name().to_string())]);
    for element in action.descendants() {
        for (name, value) in element.attrs() {
            let value = match (element.name(), name) {
                (_, "crm_feature_set") | ("rsc_op" | "crm_event" | "pseudo_event", "id") => continue,
                (_, "internal_operation_key") | ("primitive", "long-id") if !is_unique => continue,
                ("rsc_op" | "crm_event", "operation_key") if !is_unique => key_without_number(value),
                (_, "CRM_meta_clone") if !is_unique => "a number".to_string(),
                (_, "CRM_meta_digests_all" | "CRM_meta_digests_secure") => {
                    sorted(value.split(',').map(str::to_string))
                }
                _ if name.starts_with("CRM_meta_notify_") => {
                    // A list of resources runs parallel to the list of their nodes.
                    let nodes = name
                        .strip_suffix("_resource")
                        .and_then(|stem| element.attr(&format!("{stem}_uname")));
                    let mut nodes = nodes.unwrap_or_default().split_ascii_whitespace();
                    sorted(value.split_ascii_whitespace().map(|word| {
                        let word = if is_unique { word } else { without_number(word) };
                        nodes.next().map_or_else(|| word.to_string(), |node| format!("{word}@{node}"))
                    }))
                }
                _ => value.to_string(),
            };
            let key = match element.name() {
                "attributes" => name.to_string(),
                "node" => format!("node {}/{name}", element.attr("id").unwrap_or_default()),
                owner => format!("{owner}/{name}"),
            };
            all.insert(key, value);
        }
    }
    all
}

/// `db_start_0` for `db:1_start_0`.
fn key_without_number(key: &str) -> String {
    match key.rsplit_once(':') {
        Some((name, rest)) => format!("{name}{}", rest.trim_start_matches(|c: char| c.is_ascii_digit())),
        None => key.to_string(),
    }
}

fn sorted(words: impl Iterator<Item = String>) -> String {
    let mut words: Vec<_> = words.collect();
    words.sort_unstable();
    words.join(" ")
}

/// For each action, the positions of all that it waits for, or `None` if it never becomes ready.
fn closure(actions: &[Element<'_>]) -> Vec<Option<Vec<usize>>> {
    let positions: HashMap<_, usize> = actions.iter().map(|action| action.attr("id")).zip(0..).collect();
    let mut missing = vec![0; actions.len()];
    let mut inputs = vec![Vec::new(); actions.len()];
    let mut dependents = vec![Vec::new(); actions.len()];
    for (then, action) in actions.iter().enumerate() {
        let list = action.parent().and_then(Element::parent).and_then(|synapse| synapse.child("inputs"));
        for input in list.into_iter().flat_map(Element::children).flat_map(Element::children) {
            missing[then] += 1;
            if let Some(&first) = positions.get(&input.attr("id")) {
                inputs[then].push(first);
                dependents[first].push(then);
            }
        }
    }

    let mut awaited: Vec<Option<Vec<usize>>> = vec![None; actions.len()];
    let mut ready: Vec<usize> = (0..actions.len()).filter(|action| missing[*action] == 0).collect();
    while let Some(action) = ready.pop() {
        let mut all = inputs[action].clone();
        for &first in &inputs[action] {
            all.extend_from_slice(awaited[first].as_deref().unwrap_or_default());
        }
        let mut seen = vec![false; actions.len()];
        all.retain(|first| !std::mem::replace(&mut seen[*first], true));
        awaited[action] = Some(all);

        for &then in &dependents[action] {
            missing[then] -= 1;
            if missing[then] == 0 {
                ready.push(then);
            }
        }
    }
    awaited
}
