//! Finds misconfigured fence devices and fencing levels.

use cib_model::nodes;
use fencer::{AgentWords, Shell};
use xml::Document;

use crate::agent::{AgentName, Library};

/// The misconfigurations that a change introduces, one line each.
pub fn new_mistakes(before: &Document, after: &Document, library: &Library) -> Vec<String> {
    let agent = |kind: &str| {
        let name = AgentName { class: "stonith".into(), provider: None, kind: kind.into() };
        let known = library.metadata(&name).ok()?;
        Some(AgentWords {
            options: known.parameters.into_iter().map(|parameter| parameter.name).collect(),
            actions: known.actions.into_iter().map(|action| action.name).collect(),
        })
    };
    let found = fencer::new_mistakes(before, after, nodes::names, agent);
    found.iter().map(|mistake| mistake.told(Shell::Pcs)).collect()
}
