//! The fencing delay that lets one node of a pair survive when the two lose each other.

use std::fmt;
use std::ops::RangeInclusive;

use cib_model::Pairs;
use cib_model::nvset::{self, NvPair};
use fencer::{DelayRange, Parameters};
use scheduler::ClusterState;

const PROPERTY: &str = "priority-fencing-delay";
/// Pacemaker's manual asks for at least twice the delay of the devices.
const PRIORITY_DELAY: &str = "15s";
const TIE_DELAY: &str = "5s";

/// Settings that favour the node with more resources, and a fixed node in a tie. `Display` gives the pcs commands.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FencingDelay {
    pub resource_defaults: Pairs,
    /// The set that takes them, if there are several.
    pub defaults_set: Option<String>,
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
        let has_priority = has_deciding_priority(cluster);
        for (resource, _) in cluster.resources().filter(|(resource, _)| !resource.is_orphan) {
            let id = resource.id.split(':').next().unwrap_or_default().to_string();
            if resource.is_fence_device && !delay.devices.contains(&id) {
                delay.devices.push(id);
            }
        }

        let has_property = options.priority_fencing_delay_ms > 0;
        if delay.devices.is_empty() || (has_property && has_priority) || do_devices_decide(cluster) {
            return None;
        }

        if !has_property {
            delay.properties.set(PROPERTY, PRIORITY_DELAY);
        }
        if !has_priority {
            delay.resource_defaults.set("priority", "1");
            delay.defaults_set = defaults_set(&cluster.config.cib);
            // A device usually runs on the idle node, which would otherwise count as active.
            delay.device_meta.set("priority", "0");
        }
        // New parameters can make a device unfence the nodes again, which restarts their resources.
        // An existing delay may have another purpose, such as waiting for a crash dump.
        let has_base =
            device_parameters(&cluster.config.cib).iter().any(|it| it.contains_key("pcmk_delay_base"));
        if !options.uses_unfencing && !has_base {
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
            defaults_set: self.defaults_set.clone(),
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
        let update = match &self.defaults_set {
            Some(id) => format!("pcs resource defaults set update {id} meta"),
            None => "pcs resource defaults update".to_string(),
        };
        commands.extend(words(&update, &self.resource_defaults));
        commands.extend(self.devices.iter().map(|id| format!("pcs stonith update {id}{parameters}{meta}")));
        f.write_str(&commands.join(" && "))
    }
}

/// Of several sets of resource defaults, the first that applies to all resources, or else the first.
fn defaults_set(cib: &xml::Document) -> Option<String> {
    let defaults = cib.root_element().path(&["configuration", "rsc_defaults"])?;
    let sets: Vec<_> = defaults.children_named(nvset::SetKind::Meta.element()).collect();
    if sets.len() < 2 {
        return None;
    }
    sets.iter().min_by_key(|set| set.child("rule").is_some())?.attr("id").map(String::from)
}

/// Whether the delays of the devices are random, or differ between the nodes.
fn do_devices_decide(cluster: &ClusterState) -> bool {
    let nodes = cluster.config.nodes.iter().filter(|node| node.is_cluster_node());
    let delays: Vec<_> = nodes.map(|node| device_delay_ms(&cluster.config.cib, &node.name)).collect();
    delays.iter().any(|delay| delay.start() != delay.end() || Some(delay) != delays.first())
}

/// The delay of the slowest device that may fence a node, in ms. Rules are assumed to hold.
pub fn device_delay_ms(cib: &xml::Document, node: &str) -> RangeInclusive<u64> {
    let mut slowest = 0..=0;
    for parameters in device_parameters(cib).iter().filter(|parameters| may_fence(parameters, node)) {
        let range = DelayRange::of(parameters, base::FenceAction::Reboot.as_str(), Some(node));
        let agent_s = parameters.get("delay").and_then(|text| fencer::seconds(text)).unwrap_or(0);
        let total_ms = |own_s: i64| own_s.saturating_add(agent_s).unsigned_abs().saturating_mul(1_000);
        if total_ms(range.most_s) > *slowest.end() {
            slowest = total_ms(range.least_s)..=total_ms(range.most_s);
        }
    }
    slowest
}

fn may_fence(parameters: &Parameters, node: &str) -> bool {
    let mut targets = parameters.get("pcmk_host_list").map(|list| fencer::hosts(list)).unwrap_or_default();
    if let Some(map) = parameters.get("pcmk_host_map") {
        targets.extend(fencer::host_map(map).0.into_keys());
    }
    targets.is_empty() || targets.iter().any(|target| target.eq_ignore_ascii_case(node))
}

/// The parameters of each fence device, with those of its template, group and clone.
fn device_parameters(cib: &xml::Document) -> Vec<Parameters> {
    let Some(resources) = cib.root_element().path(&["configuration", "resources"]) else { return Vec::new() };
    let mut devices = Vec::new();
    for device in resources.descendants().filter(|element| element.name() == "primitive") {
        let template = device.attr("template").and_then(|id| resources.find_id(id));
        if template.unwrap_or(device).attr("class") != Some("stonith") {
            continue;
        }

        let mut parameters = Parameters::new();
        let ancestors = std::iter::successors(device.parent(), |element| element.parent());
        for owner in [device].into_iter().chain(template).chain(ancestors) {
            let sets = nvset::sets(owner, nvset::SetKind::Instance).filter_map(nvset::NvSet::resolved);
            for (name, value) in sets.flat_map(nvset::NvSet::resolved_pairs).filter_map(NvPair::entry) {
                parameters.entry(name.into()).or_insert_with(|| value.into());
            }
        }
        devices.push(parameters);
    }
    devices
}

/// Whether a service that runs on one node only has a priority. That of a device or a plain clone gives both nodes the same
/// sum, so it counts only where there is nothing else.
fn has_deciding_priority(cluster: &ClusterState) -> bool {
    let mut has_single_service = false;
    let mut has_any_priority = false;
    for (resource, _) in cluster.resources().filter(|(it, _)| it.is_primitive() && !it.is_orphan) {
        let mut lineage = std::iter::successors(Some(resource), |it| Some(cluster.resource(it.parent?)));
        let runs_on_both = lineage.any(|it| it.as_clone().is_some() && !it.is_promotable);
        let is_single_service = !runs_on_both && !resource.is_fence_device;
        let has_priority = resource.priority != base::Score::ZERO;
        if is_single_service && has_priority {
            return true;
        }

        has_single_service |= is_single_service;
        has_any_priority |= has_priority;
    }
    has_any_priority && !has_single_service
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
    fn a_priority_that_both_nodes_share_decides_nothing() {
        let decides = |promotable: bool| {
            let cib = format!(
                "<cib><configuration><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
                 <clone id='c'><meta_attributes id='m'><nvpair id='p' name='priority' value='5'/>\
                 <nvpair id='q' name='promotable' value='{promotable}'/></meta_attributes>\
                 <primitive id='db' class='ocf' provider='p' type='db'/></clone>\
                 <primitive id='app' class='lsb' type='app'/></resources></configuration><status/></cib>"
            );
            has_deciding_priority(&ClusterState::read(
                xml::Document::parse(&cib).unwrap(),
                &Default::default(),
            ))
        };
        assert_eq!([false, true].map(decides), [false, true]);
    }

    #[test]
    fn only_a_delay_that_has_an_effect_counts() {
        for parameter in ["pcmk_delay_base=n2:5s", "pcmk_delay_max=30"] {
            assert_eq!(advice("", parameter, ""), None, "{parameter}");
        }
        assert_eq!(advice("priority-fencing-delay=9", "", "priority=5"), None);
        for parameter in ["pcmk_delay_max=0", "delay=5", "pcmk_delay_base=5s", "pcmk_delay_base=other:5s"] {
            assert!(advice("", parameter, "").is_some(), "{parameter}");
        }
    }

    #[test]
    fn the_priority_goes_into_a_set_without_a_rule() {
        let cib = "<cib><configuration><rsc_defaults><meta_attributes id='some'><rule id='r'/></meta_attributes>\
                   <meta_attributes id='all'/></rsc_defaults></configuration></cib>";
        assert_eq!(defaults_set(&xml::Document::parse(cib).unwrap()).as_deref(), Some("all"));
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
