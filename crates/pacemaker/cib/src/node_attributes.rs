//! Recognises changes that write nothing but node attributes.

use xml::{Document, Element};

use crate::options;
use crate::perform::{Request, perform};

const SECTIONS: [&str; 2] = ["nodes", "status"];
/// The beginnings of the paths of a node's entries in those sections.
const NODE_PATHS: [&str; 2] = ["/cib/configuration/nodes", "/cib/status/node_state"];
/// The elements that hold a node's attributes.
const SETS: [&str; 3] = ["instance_attributes", "utilization", "transient_attributes"];
/// SAP HANA's hooks keep the attributes of a whole site here, and the primary commits nothing while they wait.
const SITE_ATTRIBUTES: &str = "/cib/configuration/crm_config/cluster_property_set[@id='SAPHanaSR']";

/// Whether a request sets or deletes node attributes, and changes nothing else.
///
/// The effect decides, because tools express the same change as an update, a patch or a whole new CIB.
pub fn writes_only_node_attributes(cib: &Document, request: &Request<'_>) -> bool {
    let section = request.section.filter(|_| request.options & options::XPATH == 0);
    if matches!(section, Some("resources" | "constraints")) {
        return false;
    }

    let Ok(outcome) = perform(cib, request) else { return false };
    let Some(patch) = outcome.patch(cib) else {
        // The attribute has this value already.
        return section.is_some_and(|section| SECTIONS.contains(&section))
            && request.input.is_some_and(has_pair);
    };

    // Every change also modifies the version in the root.
    let all = patch.root_element().children_named("change");
    let mut changes = all.filter(|change| change.attr("path") != Some("/cib")).peekable();
    changes.peek().is_some() && changes.all(is_attribute_change)
}

fn is_attribute_change(change: Element<'_>) -> bool {
    let path = change.attr("path").unwrap_or("");
    if path.starts_with(SITE_ATTRIBUTES) {
        return true;
    }

    let mut names = path.split('/').filter_map(|step| step.split('[').next());
    let is_in_set = names.any(|name| SETS.contains(&name));

    // A node's first attribute is created with its set, and a remote node's with its entry.
    NODE_PATHS.iter().any(|start| path.starts_with(start)) && (is_in_set || has_pair(change))
}

fn has_pair(element: Element<'_>) -> bool {
    element.name() == "nvpair" || element.children().any(has_pair)
}
