//! The listings of pcs 0.11 for properties, nodes, defaults, alerts and the whole CIB. See [`crate::dialect`].

use std::collections::BTreeMap;

use admin::defaults::{Section, is_expired};
use admin::export::sets;
use admin::rule::{self, Dates};
use cib_model::constraint::Kind;
use cib_model::nvset;
use xml::{Document, Element};

use super::{constraint, level_config, resource, tag};
use crate::dialect::Dialect;

pub(super) const NO_TAGS: &str = "No tags defined";

/// The properties of all sets. The last value of a name is shown, whatever the rules and scores of the sets.
pub(super) fn configured_properties(doc: &Document) -> BTreeMap<&str, &str> {
    let section = doc.root_element().path(&["configuration", "crm_config"]);
    section.into_iter().flat_map(Element::children).flat_map(nvset::in_order).collect()
}

/// ` name: value` under a title.
pub(super) fn properties(shown: &BTreeMap<&str, &str>) -> Vec<String> {
    let lines = shown.iter().map(|(name, value)| format!(" {name}: {value}"));
    std::iter::once("Cluster Properties:".to_string()).chain(lines).collect()
}

/// ` node: name=value name=value` under a title.
pub(super) fn of_nodes(shown: &[Element<'_>], kind: &str, only: Option<&str>) -> Vec<String> {
    let title = if kind == "utilization" { "Utilization" } else { "Attributes" };
    let mut lines = vec![format!("Node {title}:")];
    for node in shown {
        let mut pairs = node.child(kind).map(nvset::in_order).unwrap_or_default();
        pairs.retain(|(name, _)| only.is_none_or(|only| only == *name));
        if !pairs.is_empty() {
            let pairs: Vec<String> =
                pairs.into_iter().map(|(name, value)| format!("{name}={value}")).collect();
            lines.push(format!(" {}: {}", node.attr("uname").unwrap_or_default(), pairs.join(" ")));
        }
    }
    lines
}

/// The sets of defaults. Only rules show their ids.
pub(super) fn defaults(
    doc: &Document,
    section: Section,
    full: bool,
    with_expired: bool,
    dates: Dates,
) -> Vec<String> {
    let mut lines = Vec::new();
    for set in section.sets(doc).filter(|set| with_expired || !is_expired(*set)) {
        let rule = set.child("rule");
        let mut own = sets::lines(set, "Meta Attrs", false, None, dates);
        let rule_lines = rule.map(|rule| rule_lines(rule, full, 2, dates)).unwrap_or_default();
        own.truncate(own.len() - rule_lines.len());
        lines.extend(own.into_iter().chain(rule_lines));
    }

    if lines.is_empty() {
        lines.push("No defaults set".into());
    }
    lines
}

/// As [`rule::lines`], with the ids written as 0.11 writes them.
pub(super) fn rule_lines(rule: Element<'_>, full: bool, indent: usize, dates: Dates) -> Vec<String> {
    rule::lines(rule, full, indent, dates).into_iter().map(|line| line.replace("(id: ", "(id:")).collect()
}

/// All alerts with their recipients, under a title.
pub(super) fn alerts(doc: &Document) -> Vec<String> {
    let mut lines = Vec::new();
    for alert in admin::alert::all(doc) {
        lines.extend(indented(1, alert_entry("Alert", alert, "path")));
        if alert.child("recipient").is_some() {
            lines.push("  Recipients:".into());
        }
        for recipient in alert.children_named("recipient") {
            lines.extend(indented(3, alert_entry("Recipient", recipient, "value")));
        }
    }

    if lines.is_empty() {
        lines.push(" No alerts defined".into());
    }
    lines.insert(0, "Alerts:".into());
    lines
}

/// An alert or a recipient. `target` is the attribute that its first line shows.
fn alert_entry(title: &str, owner: Element<'_>, target: &str) -> Vec<String> {
    let text = |name| owner.attr(name).unwrap_or_default();
    let mut lines = vec![format!("{title}: {} ({target}={})", text("id"), text(target))];
    if !text("description").is_empty() {
        lines.push(format!(" Description: {}", text("description")));
    }

    for (kind, title) in [("instance_attributes", "Options"), ("meta_attributes", "Meta options")] {
        let pairs = owner.child(kind).map(nvset::pairs).unwrap_or_default();
        if !pairs.is_empty() {
            let pairs: Vec<String> = pairs.iter().map(|(name, value)| sets::show(name, value)).collect();
            lines.push(format!(" {title}: {}", pairs.join(" ")));
        }
    }
    lines
}

/// The whole configuration in a CIB. Each section has its title, even if it is empty.
pub(super) fn cib_lines(doc: &Document) -> Vec<String> {
    let titled = |title: &str, lines| [vec![title.to_string()], indented(2, lines)].concat();
    let resources = |stonith| resource::config::config_lines(doc, stonith, Dialect::V011);
    let sets = |section| defaults(doc, section, true, true, Dates::AsWritten);
    let mut tags = tag::lines(doc);
    if tags.is_empty() {
        tags.push(NO_TAGS.into());
    }

    let paragraphs = [
        titled("Resources:", resources(false)),
        [
            titled("Stonith Devices:", resources(true)),
            titled("Fencing Levels:", level_config::lines(doc, Dialect::V011)),
        ]
        .concat(),
        constraint::text_v011::lines(doc, &Kind::ALL, true, true, Dates::AsWritten),
        alerts(doc),
        [
            titled("Resources Defaults:", sets(Section::Resources)),
            titled("Operations Defaults:", sets(Section::Operations)),
        ]
        .concat(),
        properties(&configured_properties(doc)),
        [vec!["Tags:".to_string()], indented(1, tags)].concat(),
    ];
    paragraphs.join(&String::new())
}

fn indented(width: usize, lines: Vec<String>) -> Vec<String> {
    lines.into_iter().map(|line| format!("{:width$}{line}", "")).collect()
}

/// `name: value`, as before there were sets of defaults.
pub(super) fn puppet_defaults(doc: &Document, section: Section) -> Vec<String> {
    section.sets(doc).flat_map(nvset::in_order).map(|(name, value)| format!("{name}: {value}")).collect()
}
