//! The listings of pcs 0.11 for properties, nodes and defaults. See [`crate::dialect`].

use cib_model::nvset;
use xml::{Document, Element};

/// ` name: value` under a title.
pub(super) fn properties(set: Option<Element<'_>>) -> Vec<String> {
    let own = set.map(nvset::in_order).unwrap_or_default();
    let lines = own.into_iter().map(|(name, value)| format!(" {name}: {value}"));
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

/// `name: value`, as before there were sets of defaults.
pub(super) fn defaults(doc: &Document, section: admin::defaults::Section) -> Vec<String> {
    section.sets(doc).flat_map(nvset::in_order).map(|(name, value)| format!("{name}: {value}")).collect()
}
