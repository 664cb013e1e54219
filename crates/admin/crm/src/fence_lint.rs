//! Warnings about misconfigured fence devices and fencing levels.

use fencer::lint::AgentMetadata;
use xml::{Document, Element};

use crate::agents;
use crate::shell::unpack;
use crate::shell::warn;

/// Warns about the misconfigurations that a change introduces. They are not errors, because a device may be created before
/// its nodes.
pub(crate) fn check(before: &Document, after: &Document) {
    let nodes = |doc: &Document| unpack(doc).nodes.iter().map(|node| node.name.to_string()).collect();
    for mistake in fencer::lint::new_findings(before, after, nodes, agent_capabilities) {
        warn(&mistake.render(fencer::lint::Shell::Crm));
    }
    let old: Vec<(&str, &str)> = devices(before).collect();
    for (id, kind) in devices(after).filter(|device| !old.contains(device)) {
        if agent_capabilities(kind).is_none() {
            let text = format!(
                "the agent {kind} of '{id}' is not installed here, or does not say what it can do; to see what there is: crm ra \
                 list stonith"
            );
            warn(&text);
        }
    }
}

/// Fence devices with the types of their agents.
fn devices(cib: &Document) -> impl Iterator<Item = (&str, &str)> {
    let resources = cib.root_element().path(&["configuration", "resources"]);
    let all = resources.into_iter().flat_map(Element::descendants);
    let devices = all.filter(|one| one.name() == "primitive" && one.attr("class") == Some("stonith"));
    devices.filter_map(|device| Some((device.attr("id")?, device.attr("type")?)))
}

/// The parameters and actions in a fence agent's metadata; `None` if it provides none.
fn agent_capabilities(kind: &str) -> Option<AgentMetadata> {
    let doc = agents::metadata(&format!("stonith:{kind}"))?;
    let named = |kind: &str| {
        let all = doc.root_element().descendants().filter(|element| element.name() == kind);
        all.filter_map(|element: Element<'_>| element.attr("name").map(str::to_string)).collect::<Vec<_>>()
    };
    let words = AgentMetadata { options: named("parameter"), actions: named("action") };
    (!words.actions.is_empty()).then_some(words)
}
