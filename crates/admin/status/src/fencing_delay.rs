//! The fencing delay that lets one node of a pair survive when the two lose each other.

use std::fmt;

use cib_model::Pairs;
use cib_model::nvset::{self, NvPair};
use scheduler::ClusterState;

const PROPERTY: &str = "priority-fencing-delay";
/// Pacemaker's manual asks for at least twice the delay of the devices.
const PRIORITY_DELAY: &str = "15s";
const TIE_DELAY: &str = "5s";
/// The parameters that delay a device. The last one belongs to the agents.
const DEVICE_DELAYS: [&str; 3] = ["pcmk_delay_base", "pcmk_delay_max", "delay"];

/// Settings that favour the node with more resources, and a fixed node in a tie. `Display` gives the pcs commands.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FencingDelay {
    pub resource_defaults: Pairs,
    pub devices: Vec<String>,
    pub device_parameters: Pairs,
    pub device_meta: Pairs,
    pub properties: Pairs,
}

impl FencingDelay {
    /// The settings to add; `None` if the cluster has a delay, or no device. `new_device` is about to be created.
    pub fn missing(cluster: &ClusterState, new_device: Option<&str>) -> Option<FencingDelay> {
        let options = &cluster.config.options;
        let mut delay =
            FencingDelay { devices: Vec::from_iter(new_device.map(String::from)), ..Self::default() };
        let mut has_priority = false;
        for (resource, _) in cluster.resources().filter(|(resource, _)| !resource.is_orphan) {
            has_priority |= resource.priority != base::Score::ZERO;
            let id = resource.id.split(':').next().unwrap_or_default().to_string();
            if resource.is_fence_device && !delay.devices.contains(&id) {
                delay.devices.push(id);
            }
        }

        let has_property = options.priority_fencing_delay_ms > 0;
        if delay.devices.is_empty()
            || (has_property && has_priority)
            || longest_device_delay_ms(&cluster.config.cib) > 0
        {
            return None;
        }

        if !has_property {
            delay.properties.set(PROPERTY, PRIORITY_DELAY);
        }
        if !has_priority {
            delay.resource_defaults.set("priority", "1");
            // A device usually runs on the idle node, which would otherwise count as active.
            delay.device_meta.set("priority", "0");
        }
        // New parameters can make a device unfence the nodes again, which restarts their resources.
        if !options.uses_unfencing {
            let first = cluster.config.nodes.iter().find(|node| node.is_cluster_node())?;
            delay.device_parameters.set("pcmk_delay_base", &format!("{}:{TIE_DELAY}", first.name));
        }
        if delay.device_parameters.is_empty() && delay.device_meta.is_empty() {
            delay.devices.clear();
        }
        Some(delay)
    }

    /// The settings that remove these again.
    #[must_use]
    pub fn reverted(&self) -> FencingDelay {
        let unset =
            |pairs: &Pairs| Pairs(pairs.0.iter().map(|(name, _)| (name.clone(), String::new())).collect());
        FencingDelay {
            resource_defaults: unset(&self.resource_defaults),
            devices: self.devices.clone(),
            device_parameters: unset(&self.device_parameters),
            device_meta: unset(&self.device_meta),
            properties: unset(&self.properties),
        }
    }
}

impl fmt::Display for FencingDelay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words = |start: &str, pairs: &Pairs| {
            let all: Vec<_> =
                pairs.iter().map(|(name, value)| format!("{name}={}", base::shell::word(value))).collect();
            (!all.is_empty()).then(|| format!("{start} {}", all.join(" ")))
        };
        let parameters = words("", &self.device_parameters).unwrap_or_default();
        let meta = words(" meta", &self.device_meta).unwrap_or_default();

        let mut commands = Vec::from_iter(words("pcs property set", &self.properties));
        commands.extend(words("pcs resource defaults update", &self.resource_defaults));
        commands.extend(self.devices.iter().map(|id| format!("pcs stonith update {id}{parameters}{meta}")));
        f.write_str(&commands.join(" && "))
    }
}

/// An upper bound for the delay of any fence device, in ms. Rules are assumed to hold.
pub fn longest_device_delay_ms(cib: &xml::Document) -> u64 {
    let resources = cib.root_element().path(&["configuration", "resources"]);
    let all = || resources.into_iter().flat_map(xml::Element::descendants);
    let is_device = |element: xml::Element<'_>| {
        let template =
            element.attr("template").and_then(|id| all().find(|other| other.attr("id") == Some(id)));
        template.unwrap_or(element).attr("class") == Some("stonith")
    };

    // A device also inherits the parameters of its group or clone.
    let mut pairs = Vec::new();
    for device in all().filter(|element| is_device(*element)) {
        for owner in std::iter::successors(Some(device), |element| element.parent()) {
            let sets = nvset::sets(owner, nvset::SetKind::Instance).filter_map(nvset::NvSet::resolved);
            pairs.extend(sets.flat_map(nvset::NvSet::resolved_pairs).filter_map(NvPair::entry));
        }
    }

    let [base_ms, max_ms, agent_ms] = DEVICE_DELAYS.map(|wanted| {
        // `5s`, or `nodo1:5s;nodo2:10s`.
        let times = pairs
            .iter()
            .filter(|(name, _)| *name == wanted)
            .flat_map(|(_, text)| text.split([';', ',', ' ']));
        times.filter_map(|time| base::configured_interval_ms(time.rsplit(':').next()?)).max().unwrap_or(0)
    });
    base_ms.max(max_ms).saturating_add(agent_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advice(property: &str, parameter: &str, meta: &str) -> Option<String> {
        let set = |kind: &str, text: &str| {
            let Some((name, value)) = text.split_once('=') else { return String::new() };
            format!("<{kind} id='{kind}'><nvpair id='{name}' name='{name}' value='{value}'/></{kind}>")
        };
        let cib = format!(
            "<cib><configuration><crm_config>{}</crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
             <resources><clone id='c'>{}<primitive id='power' class='stonith' type='fence_x'/></clone>\
             <primitive id='app' class='lsb' type='app'>{}</primitive></resources></configuration><status/></cib>",
            set("cluster_property_set", property),
            set("instance_attributes", parameter),
            set("meta_attributes", meta),
        );
        let cluster = ClusterState::read(xml::Document::parse(&cib).unwrap(), &Default::default());
        FencingDelay::missing(&cluster, None).map(|delay| delay.to_string())
    }

    #[test]
    fn only_a_delay_that_has_an_effect_counts() {
        for parameter in ["pcmk_delay_base=n2:5s", "pcmk_delay_max=30", "delay=5"] {
            assert_eq!(advice("", parameter, ""), None, "{parameter}");
        }
        assert_eq!(advice("priority-fencing-delay=9", "", "priority=5"), None);
        assert!(advice("", "pcmk_delay_max=0", "").is_some());
    }

    #[test]
    fn existing_settings_are_kept() {
        assert_eq!(
            advice("priority-fencing-delay=20", "", "").unwrap(),
            "pcs resource defaults update priority=1 && pcs stonith update power pcmk_delay_base=n1:5s meta priority=0"
        );
        assert_eq!(
            advice("", "", "priority=5").unwrap(),
            "pcs property set priority-fencing-delay=15s && pcs stonith update power pcmk_delay_base=n1:5s"
        );
    }
}
