//! Finds configurations in which a fence device reports success although the wrong host, or none, is powered off.

use std::collections::BTreeMap;

use base::{Text, text};
use xml::Element;

use super::options::options;
use super::{Fix, Mistake};
use crate::parameters::{Parameters, host_pairs, hosts, non_fencing_action};

/// Agents that control the management controller of one host. They power off that host whichever node is the target.
const SINGLE_HOST_AGENTS: [&str; 20] = [
    "fence_alom",
    "fence_amt",
    "fence_drac",
    "fence_idrac",
    "fence_ilo",
    "fence_ilo2",
    "fence_ilo3",
    "fence_ilo3_ssh",
    "fence_ilo4",
    "fence_ilo4_ssh",
    "fence_ilo5",
    "fence_ilo5_ssh",
    "fence_ilo_mp",
    "fence_ilo_ssh",
    "fence_imm",
    "fence_ipmilan",
    "fence_ipmilanplus",
    "fence_redfish",
    "fence_rsa",
    "fence_rsb",
];

pub(crate) fn is_single_host_agent(agent: &str) -> bool {
    SINGLE_HOST_AGENTS.contains(&agent)
}

struct Device<'a> {
    id: &'a str,
    agent: &'a str,
    parameters: Parameters,
    /// The nodes and their ports, in the order written.
    map: Vec<(String, String)>,
    /// Its targets, in lower case.
    nodes: Vec<String>,
}

impl<'a> Device<'a> {
    fn read(device: Element<'a>) -> Option<Device<'a>> {
        let parameters: Parameters =
            options(device).map(|(name, value)| (name.into(), value.into())).collect();
        let map = parameters.get("pcmk_host_map").map(|map| host_pairs(map).0).unwrap_or_default();
        let listed = parameters.get("pcmk_host_list").map(|list| hosts(list)).unwrap_or_default();
        let mut nodes: Vec<String> =
            map.iter().map(|(node, _)| node).chain(&listed).map(|node| node.to_ascii_lowercase()).collect();
        nodes.sort();
        nodes.dedup();
        Some(Device { id: device.attr("id")?, agent: device.attr("type")?, parameters, map, nodes })
    }

    fn value(&self, names: &[&str]) -> Option<&str> {
        names.iter().find_map(|name| self.parameters.get(*name)).map(String::as_str)
    }

    /// The parameters that identify the controlled host, if the device always controls the same one.
    fn host(&self) -> Option<[Option<&str>; 4]> {
        let takes_plugs = self.value(&["port_as_ip"]).is_some() || !self.map.is_empty();
        let address = self.value(&["ip", "ipaddr"]);
        (is_single_host_agent(self.agent) && !takes_plugs && address.is_some()).then(|| {
            [address, self.value(&["ipport"]), self.value(&["plug", "port"]), self.value(&["systems_uri"])]
        })
    }
}

/// Checks these fence devices, given as `<primitive>` elements.
pub fn check_targets<'a>(devices: impl Iterator<Item = Element<'a>>) -> Vec<Mistake> {
    let all: Vec<Device<'_>> = devices.filter_map(Device::read).collect();
    let mut found: Vec<Mistake> = all.iter().flat_map(own).collect();
    for (place, device) in all.iter().enumerate() {
        let Some(host) = device.host() else { continue };
        let is_other = |other: &&Device<'_>| {
            other.host() == Some(host) && !other.nodes.is_empty() && other.nodes != device.nodes
        };
        let earlier = all.iter().take(place).find(is_other);
        if let Some(other) = earlier.filter(|_| !device.nodes.is_empty()) {
            let address = host[0].unwrap_or_default();
            let [first, second] = [other.id, device.id];
            let [own, others] = [other, device].map(|it| it.nodes.join(", "));
            let problem = text!(
                "{first} and {second} have the same address {address} but target different nodes ({own} and {others})",
                "{first} y {second} tienen la misma dirección {address} pero destinos distintos ({own} y {others})"
            );
            found.push(wrong_node(&problem, Fix::set(device.id, "ip", "ADDRESS")));
        }
    }
    found
}

fn wrong_node(problem: &Text, fix: Fix) -> Mistake {
    Mistake::new(
        text!("{problem}: the wrong node would be fenced", "{problem:#}: se apagaría el nodo equivocado"),
        fix,
    )
}

/// The findings that concern a single device.
fn own(device: &Device<'_>) -> Vec<Mistake> {
    let (id, mut found) = (device.id, Vec::new());
    for action in ["off", "reboot"] {
        if let Some(word) = non_fencing_action(&device.parameters, action) {
            found.push(Mistake {
                problem: text!(
                    "pcmk_{action}_action={word} of {id} does not fence the node, so {id} is not used",
                    "pcmk_{action}_action={word} de {id} no apaga el nodo, así que {id} no se utiliza"
                ),
                fix: Fix::set(id, &format!("pcmk_{action}_action"), action),
            });
        }
    }
    let mut plugs: BTreeMap<&str, &str> = BTreeMap::new();
    for (node, plug) in &device.map {
        match plugs.insert(plug, node) {
            Some(other) if !other.eq_ignore_ascii_case(node) => {
                let of = |(name, plug): &(String, String)| {
                    format!("{name}:{}", if name == node { "PORT" } else { plug })
                };
                let map = device.map.iter().map(of).collect::<Vec<_>>().join(";");
                let problem = text!(
                    "pcmk_host_map of {id} has the same port {plug} for {other} and {node}",
                    "pcmk_host_map de {id} asigna el mismo puerto {plug} a {other} y a {node}"
                );
                found.push(wrong_node(&problem, Fix::set(id, "pcmk_host_map", &format!("\"{map}\""))));
            }
            _ => {}
        }
    }
    if let Some([Some(address), ..]) = device.host()
        && device.nodes.len() != 1
        && device.value(&["pcmk_host_check"]).is_none()
    {
        let targets = match device.nodes.join(", ").as_str() {
            "" => text!("has no host list, so it is assumed to fence every node", "todos los nodos"),
            nodes => text!("targets {nodes}", "{nodes}"),
        };
        let problem = text!(
            "{id} controls only the host at {address}, but {targets}",
            "{id} solo controla el equipo con la dirección {address}, pero sus destinos son {targets:#}"
        );
        found.push(wrong_node(&problem, Fix::set(id, "pcmk_host_list", "NODE")));
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lint::Shell;

    /// Id, agent and options.
    type Device = (&'static str, &'static str, &'static str);

    fn found(devices: &[Device]) -> Vec<String> {
        let primitives = devices.iter().map(|(id, agent, options)| {
            let pairs = options.split_whitespace().filter_map(|option| option.split_once('='));
            let pairs: String =
                pairs.map(|(n, v)| format!("<nvpair id='{id}-{n}' name='{n}' value='{v}'/>")).collect();
            format!("<primitive id='{id}' type='{agent}'><instance_attributes id='{id}-i'>{pairs}</instance_attributes></primitive>")
        });
        let doc = xml::Document::parse(&format!("<r>{}</r>", primitives.collect::<String>())).unwrap();
        check_targets(doc.root_element().children())
            .iter()
            .map(|finding| finding.render(Shell::Pcs))
            .collect()
    }

    #[test]
    fn fencing_the_wrong_host_or_none_is_reported() {
        const IPMI: &str = "fence_ipmilan";
        let cases: [(&[Device], &str); 6] = [
            (&[("a", "fence_apc", "ip=s pcmk_host_map=n1:3;n2:3")], "pcmk_host_map=\"n1:3;n2:PORT\""),
            (
                &[("a", "fence_apc", "ip=s pcmk_off_action=status")],
                "pcs stonith update a pcmk_off_action=off",
            ),
            (
                &[("a", "fence_apc", "ip=s pcmk_reboot_action=ON")],
                "pcmk_reboot_action=ON of a does not fence the node",
            ),
            (&[("a", IPMI, "ip=i1 pcmk_host_list=n1,n2")], "a controls only the host at i1"),
            (&[("a", IPMI, "ip=i1")], "pcs stonith update a pcmk_host_list=NODE"),
            (
                &[("a", IPMI, "ip=i1 pcmk_host_list=n1"), ("b", IPMI, "ipaddr=i1 pcmk_host_list=n2")],
                "a and b have the same address i1 but target different nodes (n1 and n2)",
            ),
        ];
        for (devices, expected) in cases {
            let texts = found(devices);
            assert!(texts.len() == 1 && texts[0].contains(expected), "{devices:?}: {texts:?}");
        }
    }

    #[test]
    fn intentional_setups_are_not_reported() {
        const IPMI: &str = "fence_ipmilan";
        let cases: [&[Device]; 6] = [
            &[(
                "a",
                "fence_apc",
                "ip=s pcmk_host_map=n1:1;n2:2 pcmk_reboot_action=off pcmk_monitor_action=metadata",
            )],
            &[("a", IPMI, "ip=i1 pcmk_host_list=n1"), ("b", IPMI, "ip=i2 pcmk_host_list=n2")],
            // Two paths to the same host, simulated controllers behind one address, and ports that are addresses.
            &[("a", IPMI, "ip=i1 pcmk_host_list=n1"), ("b", IPMI, "ip=i1 lanplus=1 pcmk_host_list=N1")],
            &[
                ("a", IPMI, "ip=i1 ipport=1 pcmk_host_list=n1"),
                ("b", IPMI, "ip=i1 ipport=2 pcmk_host_list=n2"),
            ],
            &[("a", IPMI, "port_as_ip=1 ip=x pcmk_host_map=n1:i1;n2:i2")],
            &[("a", "fence_xvm", "pcmk_host_list=n1,n2"), ("b", "fence_apc", "ip=s")],
        ];
        for devices in cases {
            assert_eq!(found(devices), Vec::<String>::new(), "{devices:?}");
        }
    }
}
