//! Nodes, properties and defaults, tags, the fencing topology, ACLs and alerts.

use std::collections::HashMap;

use cib_model::nvset::{NvPair, NvSet};
use xml::Element;

use super::clauses::OF_NODES_AND_ALERTS;
use super::text::needs_quotes;
use super::{Part, Writer, Written};
use crate::compare::level_target;
use crate::shortcut;

impl Writer<'_> {
    /// `<id>:`, or `$id="<id>"` if the id needs quotes.
    fn label(&mut self, id: &str) {
        if needs_quotes(id) {
            self.out.pair("$id", id);
        } else {
            self.out.marked(Part::Identifier, id).push(":");
        }
    }

    pub(super) fn node(&mut self, node: Element<'_>) -> Written {
        let (id, name) = (node.attr("id")?, node.attr("uname")?);
        if id != name {
            self.label(id);
        }
        self.out.marked(Part::Identifier, name);
        if let Some(kind) = node.attr("type").filter(|kind| *kind != "member") {
            self.out.push(":").push(kind);
        }
        self.description(node);
        self.sets(node, OF_NODES_AND_ALERTS)
    }

    pub(super) fn options(&mut self, set: Element<'_>) -> Written {
        if !self.id_reference(set) {
            self.label(set.attr("id")?);
        }
        set.children().try_for_each(|child| {
            self.out.clause();
            match NvPair::of(child) {
                Some(pair) => self.pair(pair),
                None => self.rule(child),
            }
        })
    }

    pub(super) fn tag(&mut self, tag: Element<'_>) -> Written {
        for entry in tag.children() {
            self.out.marked(Part::Resource, entry.attr("id")?);
        }
        Some(())
    }

    pub(super) fn topology(&mut self, topology: Element<'_>) -> Written {
        let mut levels = Vec::new();
        let mut first_seen = HashMap::new();
        for level in topology.children() {
            let count = first_seen.len();
            let position = *first_seen.entry(level_target(level)).or_insert(count);
            levels.push((
                position,
                level.attr("index")?.parse::<u32>().ok()?,
                level_target(level),
                level.attr("devices")?,
            ));
        }
        levels.sort_unstable();
        let targets: Vec<(_, Vec<&str>)> = levels
            .chunk_by(|a, b| a.0 == b.0)
            .filter_map(|chunk| Some((chunk.first()?.2, chunk.iter().map(|level| level.3).collect())))
            .collect();
        let is_uniform = targets.len() == self.nodes.len()
            && targets.windows(2).all(|pair| pair[0].1 == pair[1].1)
            && targets.iter().all(|([node, ..], _)| node.is_some_and(|node| self.nodes.contains(&node)));
        for (target, devices) in targets.iter().take(if is_uniform { 1 } else { targets.len() }) {
            match *target {
                _ if is_uniform => &mut self.out,
                [_, Some(pattern), ..] => self.out.clause().push("pattern:").push(pattern),
                [.., Some(name), Some(value)] => {
                    self.out.clause().push("attr:").push(name).push("=").push(value)
                }
                [node, ..] => self.out.clause().push(node?).push(":"),
            };
            for level in devices {
                self.out.marked(Part::Resource, level);
            }
        }
        Some(())
    }

    pub(super) fn role(&mut self, role: Element<'_>) -> Written {
        self.description(role);
        for permission in role.children() {
            self.out.clause().keyword(permission.attr("kind")?);
            self.id_if_referenced(permission);
            self.attributes(permission, &["description"]);
            match permission.attr("xpath").map(|xpath| (xpath, shortcut::from_xpath(xpath))) {
                Some((_, Some((name, arguments)))) => {
                    self.out.keyword(name);
                    for argument in arguments {
                        self.out.push(":").mark(Part::Value, argument);
                    }
                }
                Some((xpath, None)) => {
                    self.out.keyword("xpath").push(":").value(xpath);
                }
                None => {}
            }
            for (keyword, name) in [("ref", "reference"), ("attr", "attribute"), ("type", "object-type")] {
                if let Some(value) = permission.attr(name) {
                    self.out.keyword(keyword).push(":").mark(Part::Value, value);
                }
            }
        }
        Some(())
    }

    pub(super) fn roles(&mut self, target: Element<'_>) -> Written {
        for role in target.children() {
            self.out.clause().mark(Part::Value, role.attr("id")?);
        }
        Some(())
    }

    pub(super) fn alert(&mut self, alert: Element<'_>) -> Written {
        self.out.space().value(alert.attr("path")?);
        self.description(alert);
        // Without braces, a set after a recipient would belong to the recipient.
        let mut from_recipient = alert.children().skip_while(|child| child.name() != "recipient");
        let needs_braces = from_recipient.any(|child| NvSet::of(child).is_some());
        for child in alert.children() {
            self.out.clause();
            match NvSet::of(child) {
                Some(set) => self.set(set, OF_NODES_AND_ALERTS)?,
                None if child.name() == "select" => self.select(child)?,
                None => self.recipient(child, needs_braces)?,
            }
        }
        Some(())
    }

    fn select(&mut self, select: Element<'_>) -> Written {
        self.out.keyword("select");
        for events in select.children() {
            self.out.word(events.name().strip_prefix("select_")?);
            if events.name() == "select_attributes" {
                self.out.word("{");
                for attribute in events.children() {
                    self.out.word(attribute.attr("name")?);
                }
                self.out.word("}");
            }
        }
        Some(())
    }

    fn recipient(&mut self, recipient: Element<'_>, needs_braces: bool) -> Written {
        self.out
            .keyword("to")
            .push(if needs_braces { " {" } else { "" })
            .space()
            .value(recipient.attr("value")?);
        self.attributes(recipient, &["description"]);
        recipient.children().filter_map(NvSet::of).try_for_each(|set| self.set(set, OF_NODES_AND_ALERTS))?;
        self.out.push(if needs_braces { " }" } else { "" });
        Some(())
    }
}
