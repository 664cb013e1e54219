//! `pcs node`: standby, maintenance, attributes.

use admin::Report;
use admin::model::members;
use base::nearest;
use cib_model::{find, id, nodes, nvset};
use xml::{Document, Element};

use super::node_config;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::router::Command;
use crate::words;

const SWITCH: &[&str] = &["-f", "--wait", "--all"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "node attribute",
        synopsis: "[[<node>] [--name <name>] | (--output-format text|cmd|json) | <node> <name>=<value> ...]",
        about: "Show the attributes of all nodes, of one node, or one attribute of all nodes; or \
                set attributes of a node. An empty value removes an attribute.",
        options: &["-f", "--force", "--name", "--output-format"],
        run: attribute,
    },
    Command {
        path: "node maintenance",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "Leave everything on the nodes as it is: the cluster neither starts nor stops nor \
                watches anything there. Without a node: this one. With --wait, wait up to n seconds \
                until the cluster has settled.",
        options: SWITCH,
        run: maintenance,
    },
    Command {
        path: "node unmaintenance",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "End maintenance of the nodes, without a node: of this one.",
        options: SWITCH,
        run: unmaintenance,
    },
    Command {
        path: "node standby",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "Move everything away from the nodes and keep them free of resources. Without a node: \
                this one. With --wait, wait up to n seconds until the cluster has settled.",
        options: SWITCH,
        run: standby,
    },
    Command {
        path: "node unstandby",
        synopsis: "[--all | <node>...] [--wait[=n]]",
        about: "Let the nodes run resources again, without a node: this one.",
        options: SWITCH,
        run: unstandby,
    },
    Command {
        path: "node utilization",
        synopsis: "[[<node>] [--name <name>] | (--output-format text|cmd|json) | <node> <name>=<value> ...]",
        about: "Show or set what the nodes have to offer (see placement-strategy). An empty value \
                removes an entry.",
        options: &["-f", "--name", "--output-format"],
        run: utilization,
    },
];

fn standby(context: &mut Context<'_>, words: &[String]) -> Outcome {
    switch(context, words, "standby", true)
}

fn unstandby(context: &mut Context<'_>, words: &[String]) -> Outcome {
    switch(context, words, "standby", false)
}

fn maintenance(context: &mut Context<'_>, words: &[String]) -> Outcome {
    switch(context, words, "maintenance", true)
}

fn unmaintenance(context: &mut Context<'_>, words: &[String]) -> Outcome {
    switch(context, words, "maintenance", false)
}

fn switch(context: &mut Context<'_>, words: &[String], name: &str, on: bool) -> Outcome {
    let all = context.options.has("--all");
    if all && !words.is_empty() {
        return Err(Failure::usage("Cannot specify both --all and a list of nodes."));
    }
    if words.is_empty() && !all && context.options.file().is_some() {
        return Err(Failure::error("Node(s) must be specified if -f is used"));
    }
    let wait = context.wait_limit()?;
    let local = if words.is_empty() && !all { Some(context.local_node()?) } else { None };
    context.change(|context, doc| {
        let wanted: Vec<String> = match &local {
            Some(local) => vec![local.clone()],
            None if all => members::everywhere(doc),
            None => words.to_vec(),
        };
        known_nodes(context, doc, &wanted)?;
        for node in &wanted {
            let element = node_or_new(doc, node);
            let value = if on { "on" } else { "" };
            nodes::set_attribute(doc, element, name, value);
        }
        Ok(())
    })?;
    context.settle_wait(wait)
}

/// `<node>` of this name; made for remote nodes that have none yet.
fn node_or_new(doc: &mut Document, name: &str) -> xml::NodeId {
    if let Some(found) = nodes::by_name(doc, name) {
        return found;
    }
    let section = find::section(doc, "nodes");
    doc.append_with(section, "node", &[("id", name), ("type", "remote"), ("uname", name)])
}

/// Fails, naming every unknown node.
fn known_nodes(context: &mut Context<'_>, doc: &Document, wanted: &[String]) -> Outcome {
    let known = nodes::names(doc);
    if wanted.iter().all(|name| known.contains(name)) {
        return Ok(());
    }
    let known = members::everywhere(doc);
    let missing: Vec<&String> = wanted.iter().filter(|n| !known.contains(n)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    for node in missing {
        context.message(Message::Error(format!("Node '{node}' does not appear to exist in configuration")));
        if let Some(near) = nearest(node, known.iter().map(String::as_str)) {
            context.info(format!("Hint: did you mean '{near}'?"));
        }
    }
    Err(Failure::Exit(1))
}

/// Status when an attribute is to be removed that is not there.
const NO_ATTRIBUTE: i32 = 2;

fn attribute(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let is_display = context.options.has("--name") || context.options.has("--output-format");
    if is_display && words.len() > 1 {
        return Err(Failure::USAGE);
    }
    let Some((node, pairs)) = words.split_first().filter(|(_, rest)| !rest.is_empty()) else {
        return node_config::show(context, words, "instance_attributes");
    };
    let pairs = words::pairs(pairs)?;
    context.change(|context, doc| {
        let known = nodes::names(doc);
        // The cluster tells no capitals from small letters in the names of nodes.
        let node = known.iter().find(|name| name.eq_ignore_ascii_case(node)).unwrap_or(node);
        // A remote node or a guest gets its entry with its first attribute.
        if pairs.iter().any(|(_, value)| !value.is_empty()) && known.contains(node) {
            node_or_new(doc, node);
        }
        let Some(element) = nodes::by_name(doc, node) else {
            let name = pairs.iter().next().map_or("", |(name, _)| name);
            context.message(Message::Error(format!(
                "unable to set attribute {name}\ncrm_attribute: Could not map name={node} to a UUID\n"
            )));
            if let Some(near) = nearest(node, known.iter().map(String::as_str)) {
                context.info(format!("Hint: did you mean '{near}'?"));
            }
            return Err(Failure::Exit(1));
        };
        for (name, value) in pairs.iter() {
            let found = pairs_named(doc.element(element), name);
            if value.is_empty() && found.is_empty() && !context.force() {
                context
                    .message(Message::Error(format!("attribute: '{name}' doesn't exist for node: '{node}'")));
                return Err(Failure::Exit(NO_ATTRIBUTE));
            }
            let set = match found.as_slice() {
                [] if value.is_empty() => None,
                [] => Some(usual_set(doc, element)),
                [pair] => doc.parent(pair.id()),
                _ => {
                    let text = ambiguous(name, &found);
                    return Err(Failure::Error(format!(
                        "unable to set attribute {name}\ncrm_attribute: {text}\n"
                    )));
                }
            };
            set.into_iter().for_each(|set| nvset::set_pair(doc, set, name, value));
        }
        Ok(())
    })
}

/// The attributes of this name in all sets of a node.
fn pairs_named<'a>(node: Element<'a>, name: &str) -> Vec<Element<'a>> {
    let all = node.children_named("instance_attributes").flat_map(Element::children);
    all.filter(|pair| pair.name() == "nvpair" && pair.attr("name") == Some(name)).collect()
}

/// What `crm_attribute` says of a name that several sets have.
fn ambiguous(name: &str, pairs: &[Element<'_>]) -> String {
    let line = |pair: &Element<'_>| {
        let text = |name: &str| pair.attr(name).unwrap_or_default();
        format!("\n  Value: {} \t(id={})", text("value"), text("id"))
    };
    format!(
        "Please choose from one of the matches below and supply the 'id' with --attr-id\nMultiple attributes match \
         name={name}{}",
        pairs.iter().map(line).collect::<String>()
    )
}

/// The set for new attributes, as with `crm_attribute`: other sets may hold only under a rule.
fn usual_set(doc: &mut Document, node: xml::NodeId) -> xml::NodeId {
    let wanted = id::sanitize(&format!("nodes-{}", doc.attr(node, "id").unwrap_or_default()));
    let found =
        doc.element(node).children_named("instance_attributes").find(|set| set.attr("id") == Some(&wanted));
    match found.map(Element::id) {
        Some(set) => set,
        None => nvset::append_with_id(doc, node, "instance_attributes", &id::unique(doc, &wanted), &[]),
    }
}

fn utilization(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let is_display = context.options.has("--name") || context.options.has("--output-format");
    if is_display && words.len() > 1 {
        return Err(Failure::USAGE);
    }
    let Some((node, pairs)) = words.split_first().filter(|(_, rest)| !rest.is_empty()) else {
        return node_config::show(context, words, "utilization");
    };
    let doc = context.load()?;
    node_config::warn_of_placement(context, &doc);
    let pairs = words::pairs(pairs)?;
    context.change(|context, doc| set_utilization(doc, node, &pairs.sorted(), context.store.is_live()))
}

fn set_utilization(doc: &mut Document, node: &str, pairs: &[(&str, &str)], is_live: bool) -> Outcome {
    // A running cluster knows remote nodes and guests before they have an entry.
    let has_entry = nodes::by_name(doc, node).is_some();
    if !(has_entry || is_live && members::everywhere(doc).iter().any(|name| name == node)) {
        return Err(Failure::Error(format!("Unable to find a node: {node}")));
    }
    check_utilization(pairs)?;
    let removes_only = pairs.iter().all(|(_, value)| value.is_empty());
    if removes_only && !has_entry {
        return Ok(());
    }
    let element = node_or_new(doc, node);
    if doc.child(element, "utilization").is_none() && !removes_only {
        let id = format!("nodes-{}-utilization", doc.attr(element, "id").unwrap_or_default());
        let id = id::unique(doc, &id);
        nvset::append_with_id(doc, element, "utilization", &id, &[]);
    }
    nvset::update(doc, element, "utilization", pairs);
    Ok(())
}

/// Utilization values are integers.
///
/// # Errors
/// Naming the first value that is none.
pub fn check_utilization(pairs: &[(&str, &str)]) -> Outcome {
    for (name, value) in pairs {
        if !value.is_empty() && value.parse::<i64>().is_err() {
            return Err(Failure::Error(format!(
                "Value of utilization attribute must be integer: '{name}={value}'"
            )));
        }
    }
    Ok(())
}

/// The complaint about a node that does not exist.
pub fn unknown_node(doc: &Document, node: &str) -> Report {
    let known = nodes::names(doc);
    Report::new(format!("Node '{node}' does not appear to exist in configuration"))
        .meant(node, known.iter().map(String::as_str))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, run};

    #[test]
    fn standby_and_back() {
        let (doc, _) = run(&cib(""), "node standby nodo2.example.com").unwrap();
        let node = nodes::elements(&doc)[1];
        assert!(nodes::flag(node, "standby"));
        assert!(doc.to_text().contains(
            "<instance_attributes id=\"nodes-2\"><nvpair id=\"nodes-2-standby\" name=\"standby\" value=\"on\"/>"
        ));
        let (doc, _) = run(&doc, "node unstandby --all").unwrap();
        assert!(!nodes::flag(nodes::elements(&doc)[1], "standby"));
    }

    #[test]
    fn unknown_nodes_are_refused() {
        assert_eq!(run(&cib(""), "node standby nodo9").unwrap_err(), Failure::Exit(1));
        assert_eq!(run(&cib(""), "node attribute nodo9 a=b").unwrap_err(), Failure::Exit(1));
    }

    #[test]
    fn attributes_are_shown() {
        let (doc, _) = run(&cib(""), "node attribute NODO1.example.com b=2 a=1").unwrap();
        let (_, messages) = run(&doc, "node attribute").unwrap();
        let text = "Node: nodo1.example.com\n  Attributes: nodes-1\n    a=1\n    b=2";
        assert_eq!(messages, [Message::Output(text.into())]);
    }

    #[test]
    fn a_remote_node_gets_its_entry_with_its_utilization() {
        let mut doc = cib("<primitive id='far' class='ocf' provider='pacemaker' type='remote'/>");
        assert!(set_utilization(&mut doc, "far", &[("cpu", "2")], false).is_err());
        assert!(set_utilization(&mut doc, "near", &[("cpu", "2")], true).is_err());
        set_utilization(&mut doc, "far", &[("cpu", "")], true).unwrap();
        assert_eq!(nodes::by_name(&doc, "far"), None);
        set_utilization(&mut doc, "far", &[("cpu", "2")], true).unwrap();
        let node = doc.element(nodes::by_name(&doc, "far").unwrap());
        assert_eq!(
            (node.attr("type"), nvset::value(node, "utilization", "cpu")),
            (Some("remote"), Some("2"))
        );
    }
}
