//! Finds misconfigured fence devices and fencing levels.

use cib_model::nodes;
use fencer::lint::{AgentMetadata, Shell};
use xml::Document;

use crate::agent::{AgentName, Library};

/// The misconfigurations that a change introduces, one line each.
pub fn new_findings(before: &Document, after: &Document, library: &Library) -> Vec<String> {
    let agent = |kind: &str| {
        let name = AgentName { class: "stonith".into(), provider: None, kind: kind.into() };
        let known = library.metadata(&name).ok()?;
        Some(AgentMetadata {
            options: known.parameters.into_iter().map(|parameter| parameter.name).collect(),
            actions: known.actions.into_iter().map(|action| action.name).collect(),
        })
    };
    let found = fencer::lint::new_findings(before, after, nodes::names, agent);
    found.iter().map(|mistake| mistake.render(Shell::Pcs)).collect()
}
