//! What a change of the configuration makes of each primitive.

use std::collections::BTreeMap;

use cib_model::resource::AgentName;
use scheduler::{ClusterState, Settings};
use xml::Document;

/// The agent and the parameters of primitives, by id, including what they get from templates and containers.
pub type Definitions = BTreeMap<String, (AgentName, BTreeMap<String, String>)>;

fn definitions(cib: &Document, options: &Settings) -> Definitions {
    let state = ClusterState::read(cib::without_status(cib.clone()), options);
    let node = state.config.nodes.indices().next();

    let mut all = Definitions::new();
    for (index, resource) in state.config.resources.enumerate() {
        if !resource.is_primitive() || resource.definition.element.is_none() {
            continue;
        }
        let agent = resource.agent();
        let name = AgentName {
            class: agent.class.as_deref().unwrap_or_default().into(),
            provider: agent.provider.as_deref().map(str::to_string),
            kind: agent.kind.as_deref().unwrap_or_default().into(),
        };
        let parameters = state.parameters_on(index, node);
        let parameters = parameters.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        all.insert(resource.configured_id().to_string(), (name, parameters.collect()));
    }
    all
}

/// The primitives that are new, or have another agent or other parameters.
pub fn redefined(before: &Document, after: &Document, options: &Settings) -> Definitions {
    let former = definitions(before, options);
    let mut all = definitions(after, options);
    all.retain(|id, definition| former.get(id) != Some(definition));
    all
}
