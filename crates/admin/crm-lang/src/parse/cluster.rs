//! Nodes, properties and defaults, tags and the fencing topology.

use std::collections::HashMap;

use cib_model::nvset::SetKind;
use xml::{Document, NodeId};

use super::words::{Parsed, Words};
use super::{set, sets};
use crate::Problem;
use crate::compare::level_target;

/// `normal` is the former name of `member`.
const NODE_TYPES: &[&str] = &["member", "remote", "ping", "normal"];

/// `[<id>: | $id=<id>] <name>[:<type>] [description=<text>] [[attributes] ...] [utilization ...]`
pub(super) fn node(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let root = xml.root();
    if let Some(id) = words.option("$id").or_else(|| words.take(|word| word.strip_suffix(':'))) {
        set(xml, "id", id);
    }
    let word =
        words.require("a node name", |word| (!word.is_empty() && !word.contains('=')).then_some(word))?;
    let (name, kind) = word.split_once(':').map_or((word, None), |(name, kind)| (name, Some(kind)));
    set(xml, "uname", name);
    if let Some(kind) = kind {
        set(xml, "type", &words.valid_choice(kind, NODE_TYPES)?.replace("normal", "member"));
    }
    sets::implicit_set(words, xml, root)?;
    let keywords = [("attributes", SetKind::Instance), ("utilization", SetKind::Utilization)];
    while sets::keyword_set(words, xml, root, &keywords, &[])? {}
    Ok(())
}

/// Properties or defaults: `[<id>: | $id=<id>] [rule ...] <name>=<value>...`
pub(super) fn options(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    if words.peek().is_none() {
        return Err(words.error(Problem::Expected("<name>=<value>")));
    }
    let set = xml.root();
    if sets::head(words, xml, set)? {
        while sets::pair(words, xml, set, &[])? {
            // Such a pair would replace the stored value with the default.
            let pair = xml.last_child(set).filter(|pair| xml.attr(*pair, "id-ref").is_none());
            if pair.is_some_and(|pair| xml.attr(pair, "value").is_none_or(str::is_empty)) {
                return Err(words.error_in_previous(Problem::NoValue));
            }
        }
    }
    Ok(())
}

/// `<id>[:] <object>...`
pub(super) fn tag(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let word = words.any("an id")?;
    set(xml, "id", words.valid_id(word.strip_suffix(':').unwrap_or(word))?);
    loop {
        xml.append_with(xml.root(), "obj_ref", &[("id", words.reference("a resource")?)]);
        if words.peek().is_none() {
            return Ok(());
        }
    }
}

/// The attributes of a level for `<node>:`, `pattern:<pattern>` or `attr:<name>=<value>`.
fn target(word: &str) -> Option<Vec<(&'static str, &str)>> {
    match word.split_once(':')? {
        (node, "") => Some(vec![("target", node)]),
        ("pattern", pattern) => Some(vec![("target-pattern", pattern)]),
        ("attr", pair) => pair
            .split_once('=')
            .map(|(name, value)| vec![("target-attribute", name), ("target-value", value)]),
        _ => None,
    }
}

/// `[<target>] <device>[,<device>]...`, repeated. Each list of devices is the next level of the last target.
pub(super) fn topology(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let mut current = Vec::new();
    let mut levels: HashMap<Vec<(&str, &str)>, u32> = HashMap::new();
    while words.peek().is_some() {
        if let Some(next) = words.take(target) {
            if levels.contains_key(&Vec::new()) {
                return Err(words.error_in_previous(Problem::Expected(
                    "devices, because the first levels are for all nodes",
                )));
            }
            current = next;
        }
        let are_ids = |word: &&str| word.split(',').all(crate::object::is_valid_id);
        let devices =
            words.require("fence devices, separated by commas", |word| Some(word).filter(are_ids))?;
        let index = levels.entry(current.clone()).or_default();
        *index += 1;
        let level = xml.append_with(xml.root(), "fencing-level", &current);
        xml.set_attr(level, "index", &index.to_string());
        xml.set_attr(level, "devices", devices);
    }
    Ok(())
}

/// Replaces the levels of a parsed topology that have no target with a copy for each node.
pub(crate) fn apply_to_all_nodes(topology: &mut Document, nodes: &[&str]) {
    let root = topology.root();
    let levels = topology.root_element().children().filter(|level| level_target(*level) == [None; 4]);
    let general: Vec<NodeId> = levels.map(xml::Element::id).collect();
    for (node, level) in nodes.iter().flat_map(|node| general.iter().map(move |level| (node, level))) {
        let copy = topology.duplicate(root, *level);
        topology.set_attr(copy, "target", node);
    }
    general.into_iter().for_each(|level| topology.remove(level));
}
