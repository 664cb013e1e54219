//! Extracts the fencing configuration from the CIB for the local fencer.

use std::collections::{BTreeMap, BTreeSet};

use cib_model::nvset::{NvPair, SetKind, own_pairs};
use fencer::{Configuration, Parameters, Registration, Settings, WATCHDOG};
use remote::Sbd;
use xml::{Document, Element};

use super::Fences;
use crate::common::watchdog::Wait;
use crate::common::{Effect, Effects, Shared};
use crate::interface::Output;

const WATCHDOG_AGENT: &str = "fence_watchdog";

impl Fences {
    /// Call often: does nothing unless the configuration has changed or this node has joined.
    pub fn configure(&mut self, shared: &Shared, effects: &mut Effects) {
        self.service.core.set_nodes(shared.controller.peers().map(|peer| (peer.id, peer.name.as_str())));
        self.follow_fencing(shared, effects);
        self.publish_watchdog_state(shared, effects);
    }

    fn follow_fencing(&mut self, shared: &Shared, effects: &mut Effects) {
        let root = shared.cib.root();
        let version =
            ["admin_epoch", "epoch"].map(|name| shared.cib.attr(root, name).unwrap_or("").to_string());
        if self.checked_version.as_ref() == Some(&version) {
            return;
        }
        self.checked_version = Some(version);
        self.is_objection_published = false;
        self.report_failures_now();
        let relevant = relevant(&shared.cib);
        let text = relevant.to_text() + &remote_node_names(shared).join(" ");
        if self.configured.as_ref() == Some(&text) {
            return;
        }
        self.configured = Some(text);
        effects.ask(Effect::FencingConfigured);
        if Wait::of(&relevant, shared.moment()).is_some() {
            self.awaits_watchdog = Some(relevant);
            effects.output(Output::CheckWatchdog);
        } else {
            self.awaits_watchdog = None;
            self.set_fencing(shared, effects, &relevant, Sbd::default());
        }
    }

    pub(super) fn set_fencing(&mut self, shared: &Shared, effects: &mut Effects, cib: &Document, sbd: Sbd) {
        let settings =
            Settings { attributes: attributes(cib), ..self.watchdog_settings(shared, effects, cib, sbd) };
        let configuration = read_fencing(shared, cib, settings);
        self.service.core.handle_configuration(shared.now.of_fencer(), configuration);
        self.publish_watchdog_state(shared, effects);
    }
}

fn read_fencing(shared: &Shared, cib: &Document, settings: Settings) -> Configuration {
    let options = shared.env().scheduler_options();
    let found = scheduler::fence_devices(cib, &shared.identity.name, &options);
    let mut devices: Vec<Registration> = found
        .into_iter()
        .map(|device| Registration {
            id: device.id,
            agent: device.agent,
            namespace: None,
            unfences: device.unfences,
            parameters: device.parameters.into_iter().collect(),
        })
        .collect();
    let configuration = cib.root_element().child("configuration");
    let levels = configuration.and_then(|all| all.child("fencing-topology"));
    devices.retain(|device| device.id != WATCHDOG);
    let own = &shared.identity.name;
    if settings.ends_itself(own) {
        devices.push(Registration {
            id: WATCHDOG.into(),
            agent: WATCHDOG_AGENT.into(),
            namespace: Some("internal".into()),
            unfences: false,
            parameters: Parameters::from([("pcmk_host_list".into(), own.clone())]),
        });
    }
    Configuration { settings, devices, levels: levels.map(|levels| cib.extract(levels.id())) }
}

/// From the whole CIB, because its fencing-related part lacks the connections.
pub(super) fn remote_node_names(shared: &Shared) -> Vec<String> {
    cib_model::nodes::remotes(&shared.cib).iter().map(|remote| remote.name.to_string()).collect()
}

/// The resources that hold fence devices, and those from which devices take a template or options by `id-ref`.
fn device_resources(section: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    let is_stonith = |element: &Element<'_>| element.attr("class") == Some("stonith");
    let templates: BTreeSet<&str> = section
        .children_named("template")
        .filter(is_stonith)
        .filter_map(|template| template.attr("id"))
        .collect();
    let is_device = move |element: &Element<'_>| {
        is_stonith(element) || element.attr("template").is_some_and(|id| templates.contains(id))
    };
    let parts = section.descendants().filter(&is_device).flat_map(Element::descendants);
    let referred: BTreeSet<&str> = parts.filter_map(|part| part.attr("id-ref")).collect();
    let is_needed = move |element: Element<'_>| {
        is_device(&element) || element.attr("id").is_some_and(|id| referred.contains(id))
    };
    section
        .children()
        .filter(move |resource| resource.name() == "template" || resource.descendants().any(&is_needed))
}

/// The fencing-related part of a CIB; changes elsewhere can be ignored.
fn relevant(cib: &Document) -> Document {
    let mut part = Document::new("cib");
    let root = part.root();
    for (name, value) in
        cib.root_element().attrs().filter(|(name, _)| matches!(*name, "crm_feature_set" | "validate-with"))
    {
        part.set_attr(root, name, value);
    }
    let configuration = part.append(root, "configuration");
    let all = cib.root_element().child("configuration");
    for section in all.into_iter().flat_map(Element::children) {
        match section.name() {
            "resources" => {
                let resources = part.append(configuration, "resources");
                for resource in device_resources(section) {
                    part.import(resources, cib, resource.id());
                }
            }
            "crm_config" | "nodes" | "constraints" | "fencing-topology" | "rsc_defaults" | "tags"
            | "acls" => {
                part.import(configuration, cib, section.id());
            }
            _ => {}
        }
    }
    part.append(root, "status");
    part
}

/// Permanent attributes of nodes.
fn attributes(cib: &Document) -> BTreeMap<String, Vec<(String, String)>> {
    let nodes = cib.root_element().path(&["configuration", "nodes"]);
    let of = |node: Element<'_>| {
        let pairs = own_pairs(node, SetKind::Instance)
            .filter_map(NvPair::entry)
            .map(|(name, value)| (name.to_string(), value.to_string()));
        Some((node.attr("uname")?.to_string(), pairs.collect()))
    };
    nodes.into_iter().flat_map(Element::children).filter_map(of).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn devices_keep_templates_and_referenced_options() {
        let cib = "<cib crm_feature_set='3.16.0'><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes>\
            <resources><template id='t' class='stonith' type='fence_x'/>\
            <primitive id='other' class='ocf' provider='heartbeat' type='Dummy'/>\
            <primitive id='vm' class='ocf' provider='heartbeat' type='Dummy'><instance_attributes id='vm-i'>\
            <nvpair id='vm-ip' name='ip' value='host'/></instance_attributes></primitive>\
            <primitive id='power' template='t'><instance_attributes id='power-i'><nvpair id-ref='vm-ip'/>\
            </instance_attributes></primitive></resources><constraints/></configuration><status/></cib>";
        let part = relevant(&Document::parse(cib).unwrap());
        assert!(part.root_element().find_id("other").is_none());
        let found = scheduler::fence_devices(&part, "n1", &scheduler::Settings::default());
        let [device] = found.as_slice() else { panic!("{found:?}") };
        assert_eq!((device.id.as_str(), device.agent.as_str()), ("power", "fence_x"));
        assert_eq!(device.parameters, [("ip".to_string(), "host".to_string())]);
    }
}
