//! Finds misconfigured fence devices and fencing levels.

use cib_model::nodes;
use fencer::lint::{AgentMetadata, Shell};
use snapshot::{RingSettings, hazards};
use xml::Document;

use crate::agent::{AgentName, Library};
use crate::{Paths, settings};

/// The misconfigurations that a change introduces, one line each.
pub fn new_findings(before: &Document, after: &Document, paths: &Paths) -> Vec<String> {
    let library = Library::new(&paths.agents);
    let agent = |kind: &str| {
        let name = AgentName { class: "stonith".into(), provider: None, kind: kind.into() };
        let known = library.metadata(&name).ok()?;
        Some(AgentMetadata {
            options: known.parameters.into_iter().map(|parameter| parameter.name).collect(),
            actions: known.actions.into_iter().map(|action| action.name).collect(),
        })
    };
    let found = fencer::lint::new_findings(before, after, nodes::names, agent);
    found.iter().map(|mistake| mistake.render(Shell::Pcs)).chain(short_token(before, after, paths)).collect()
}

/// The warning for a change that enables fencing while the token timeout is too short for it.
pub fn short_token(before: &Document, after: &Document, paths: &Paths) -> Option<String> {
    let has_fencing = |cib| settings::in_effect(cib).is_on("stonith-enabled");
    if has_fencing(before) || !has_fencing(after) {
        return None;
    }
    match settings::find(paths) {
        Ok(conf) => Some(hazards::short_token(&RingSettings::of(&conf?))?.line()),
        Err(error) => Some(format!("It is unknown whether the token timeout suits fencing: {error}")),
    }
}
