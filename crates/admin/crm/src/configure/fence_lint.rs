//! Warnings about misconfigured fence devices and fencing levels.

use cib_model::resource::Resource;
use fencer::lint::AgentMetadata;
use xml::{Document, Element};

use crate::output::warn;
use crate::shell::unpack;

/// Warns about the misconfigurations that a change introduces. They are not errors, because a device may be created before
/// its nodes.
pub(crate) fn check(before: &Document, after: &Document) {
    let nodes = |doc: &Document| unpack(doc).config.nodes.iter().map(|node| node.name.to_string()).collect();
    for mistake in fencer::lint::new_findings(before, after, nodes, agent_capabilities) {
        warn(&mistake.render(fencer::lint::Shell::Crm));
    }
    if let Some(text) = admin::fence_lint::short_token(before, after, &admin::Paths::default()) {
        warn(&text);
    }
    let old: Vec<(&str, String)> = devices(before).collect();
    for (id, kind) in devices(after).filter(|device| !old.contains(device)) {
        if agent_capabilities(&kind).is_none() {
            warn(&format!(
                "the agent {kind} of '{id}' is not installed here or has no metadata; 'crm ra list stonith' lists the \
                 installed agents"
            ));
        }
    }
}

/// Fence devices with the types of their agents.
fn devices(cib: &Document) -> impl Iterator<Item = (&str, String)> {
    Resource::all(cib)
        .filter(|resource| resource.is_fence_device())
        .map(|device| (device.id(), device.agent().kind))
}

/// The parameters and actions that a fence agent itself declares; `None` if it provides no metadata.
fn agent_capabilities(kind: &str) -> Option<AgentMetadata> {
    let text = admin::agent::raw::metadata(&format!("stonith:{kind}")).ok()?;
    let doc = Document::parse(text.get(text.find('<')?..)?).ok()?;
    let named = |kind: &str| {
        let all = doc.root_element().descendants().filter(|element| element.name() == kind);
        all.filter_map(|element: Element<'_>| element.attr("name").map(str::to_string)).collect::<Vec<_>>()
    };
    let declared = AgentMetadata { options: named("parameter"), actions: named("action") };
    (!declared.actions.is_empty()).then_some(declared)
}
