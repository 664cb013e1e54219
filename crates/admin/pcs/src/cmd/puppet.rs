//! What the provider of puppet-pacemaker needs: it was written for pcs 0.10 and 0.11, finds what there is in the lists of
//! that time, and types commands as they were then. It works on copies of the configuration that have names of its own.

use cib_model::nvset;
use pacemaker_client::Place;
use xml::{Document, Element};

use crate::context::Context;

/// How the names of its copies begin.
const COPY: &str = "puppet-cib-backup";

/// Whether the provider reads the answer.
pub(super) fn reads(context: &Context<'_>) -> bool {
    let Place::File(path) = context.store.place() else { return false };
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(COPY))
}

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
pub(super) fn defaults(doc: &Document, section: &str) -> Vec<String> {
    let owner = doc.root_element().path(&["configuration", section]);
    let sets = owner.into_iter().flat_map(|owner| owner.children_named("meta_attributes"));
    sets.flat_map(nvset::in_order).map(|(name, value)| format!("{name}: {value}")).collect()
}
