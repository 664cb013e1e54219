//! The fence devices that a node may use, with their parameters on that node, for its fencer.

use xml::Document;

use crate::{ClusterState, Role, Settings, constraints, placement};

/// A fence device of the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FenceDevice {
    pub id: String,
    pub agent: String,
    /// Nodes must be unfenced with this device before they may run resources.
    pub unfences: bool,
    pub parameters: Vec<(String, String)>,
}

/// Reads a node's fence devices from a CIB, skipping those that are disabled or banned from the node.
pub fn fence_devices(cib: &Document, node: &str, settings: &Settings) -> Vec<FenceDevice> {
    let state = ClusterState::read(cib.clone(), settings);
    let Some(node) = state.config.nodes.indices().find(|index| state.node_name(*index) == node) else {
        return Vec::new();
    };
    let scores = placement::own_scores(&state, &constraints::read(&state));
    // A device need not be running to be used, but must be neither banned from the node nor disabled.
    let is_usable = |part| {
        scores[part].score(node).is_some_and(|score| score.value() >= 0)
            && state.resource(part).role_limit != Some(Role::Stopped)
    };
    let mut found = Vec::new();
    for index in state.config.top_level.iter().flat_map(|top| state.config.primitives(*top)) {
        let device = state.resource(index);
        // The instances of a clone are one device.
        let Some(agent) =
            device.agent().kind.as_ref().filter(|_| device.is_fence_device && device.instance <= Some(0))
        else {
            continue;
        };
        if state.config.lineage(index).all(is_usable) {
            let parameters = state.parameters_on(index, Some(node));
            found.push(FenceDevice {
                id: device.configured_id().to_string(),
                agent: agent.to_string(),
                unfences: device
                    .meta
                    .get("provides")
                    .is_some_and(|text| text.eq_ignore_ascii_case("unfencing")),
                parameters: parameters
                    .iter()
                    .map(|(name, value)| (name.to_string(), value.to_string()))
                    .collect(),
            });
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(node: &str) -> Vec<String> {
        let device = |id: &str, more: &str| {
            format!(
                "<primitive id='{id}' class='stonith' type='fence_x'><instance_attributes id='{id}-i'>\
                     <nvpair id='{id}-p' name='ip' value='{id}'/></instance_attributes>{more}</primitive>"
            )
        };
        let stopped =
            "<meta_attributes id='m'><nvpair id='m1' name='target-role' value='Stopped'/></meta_attributes>";
        let cib = format!(
            "<cib crm_feature_set='3.16.0'><configuration><crm_config/><nodes><node id='1' uname='n1'/>\
             <node id='2' uname='n2'/></nodes><resources><primitive id='ip' class='ocf' provider='heartbeat' \
             type='IPaddr2'/>{}{}{}<group id='g'>{}</group><clone id='c'>{}</clone></resources><constraints>\
             <rsc_location id='l' rsc='a' node='n1' score='-INFINITY'/><rsc_location id='l2' rsc='g' node='n2' \
             score='-INFINITY'/></constraints></configuration><status/></cib>",
            device("a", ""),
            device("b", ""),
            device("off", stopped),
            device("in-g", ""),
            device("in-c", "")
        );
        let cib = Document::parse(&cib).unwrap();
        let found = fence_devices(&cib, node, &Settings::default());
        assert!(found.iter().all(|device| device.parameters == [("ip".to_string(), device.id.clone())]));
        let mut ids: Vec<String> = found.into_iter().map(|device| device.id).collect();
        ids.sort();
        ids
    }

    #[test]
    fn each_node_has_the_devices_that_it_may_run() {
        assert_eq!(ids("n1"), ["b", "in-c", "in-g"]);
        assert_eq!(ids("n2"), ["a", "b", "in-c"]);
        assert!(ids("n3").is_empty());
    }
}
