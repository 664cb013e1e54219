//! The fence devices that a node may use, with their parameters on that node, for its fencer.

use crate::cluster::{Cluster, Options};
use crate::model::*;
use xml::Document;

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
pub fn fence_devices(cib: &Document, node: &str, opts: &Options) -> Vec<FenceDevice> {
    let mut cluster = Cluster::unpack(cib, opts);
    cluster.unpack_constraints();
    cluster.apply_locations();
    let Some(node) = cluster.nodes.indices().find(|ix| &*cluster.nodes[*ix].name == node) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for rsc in cluster.top.clone() {
        cluster.devices_of(rsc, node, &mut found);
    }
    found
}

impl Cluster {
    fn devices_of(&mut self, rsc: RscIx, node: NodeIx, found: &mut Vec<FenceDevice>) {
        let r = &self.rscs[rsc];
        let is_banned = slot(&r.allowed, node).is_none_or(|slot| !slot.present || slot.score < 0);
        let is_disabled = r.meta.get("target-role").is_some_and(|role| role.eq_ignore_ascii_case("Stopped"));
        if is_banned || is_disabled {
            return;
        }
        if !r.children.is_empty() {
            // Instances of a clone are one device.
            let count = if r.variant == Variant::Clone { 1 } else { r.children.len() };
            for child in r.children.iter().take(count).copied().collect::<Vec<_>>() {
                self.devices_of(child, node, found);
            }
            return;
        }
        let Some(agent) = r.agent.clone().filter(|_| r.is(ResourceFlags::FENCE_DEVICE)) else { return };
        let unfences = r.meta.get("provides").is_some_and(|text| text.eq_ignore_ascii_case("unfencing"));
        let id = r.xml_id.to_string();
        let parameters = self.params(rsc, Some(node));
        let parameters = parameters.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        found.push(FenceDevice { id, agent: agent.to_string(), unfences, parameters: parameters.collect() });
    }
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
        let found = fence_devices(&cib, node, &Options::default());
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
