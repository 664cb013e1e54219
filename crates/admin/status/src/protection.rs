//! Checks whether every node can be fenced, and describes pending fencing.
//!
//! `relevo why` always prints the verdict. `pcs status` (under WARNINGS), `pcs stonith status` (on standard error) and
//! `crm_mon` (on standard error, or above its screen) print only problems, and only for a running cluster. `crm_mon` does
//! not report that fencing is disabled. Output that programs read is unaffected: the lists, XML, HTML, `crm_mon -s`, and the
//! status of a CIB file.

mod attempts;
mod verdict;

use std::collections::BTreeMap;

use base::{OcfExit, OpStatus, Task, Text, text};
use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::status::{self, Record};
use fencer::lint::{self, Fix, MissingPorts, Unlisted};
use scheduler::config::Resource;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role};

pub use attempts::{observed, unrepaired};
pub use verdict::{Notice, PendingFencing, Protection, Verdict};
use xml::Element;

use crate::Remedy;
use crate::fencing::{FenceEvent, FenceState, Known};

fn unprotected(verdict: Verdict, remedy: Remedy) -> Protection {
    Protection { verdict, remedy: Some(remedy) }
}

fn set(device: &str, option: &str, value: &str) -> Remedy {
    Remedy::FixFencing(Fix::set(device, option, value))
}

/// Part of the exit reason with which a probe records a missing agent. It is stored in the CIB, so it must not be reworded.
const NOT_INSTALLED_REASON: &str = " is not installed";

/// A fence device, according to its configuration and operation history.
struct Device {
    id: String,
    /// Its targets, in lower case. `None` if it has no static list and is queried when needed.
    nodes: Option<Vec<String>>,
    map: Option<String>,
    missing_ports: MissingPorts,
    is_disabled: bool,
    /// The failure that keeps it from running anywhere.
    failure: Option<LastFailure>,
    agent: String,
    /// The nodes on which an operation has found the agent missing.
    missing_on: Vec<String>,
    /// Set if its `pcmk_host_check` leaves it without any target.
    host_check_gap: Option<(Text, Remedy)>,
}

impl Device {
    fn is_for(&self, node: &str) -> bool {
        let is_named = self.nodes.as_ref().is_none_or(|nodes| nodes.contains(&node.to_ascii_lowercase()));
        is_named && self.missing_port(node).is_none()
    }

    fn missing_port(&self, node: &str) -> Option<&Unlisted> {
        self.missing_ports.nodes.iter().find(|unlisted| unlisted.node.eq_ignore_ascii_case(node))
    }
}

fn parameter<'a>(resource: Element<'a>, wanted: &str) -> Option<&'a str> {
    nvset::own_pairs(resource, SetKind::Instance)
        .find(|pair| pair.is_named(wanted))?
        .value()
        .filter(|value| !value.is_empty())
}

fn configured(cluster: &ClusterState) -> impl Iterator<Item = (ResourceIdx, &Resource)> {
    // A removed device may still have an operation history.
    cluster.config.resources.enumerate().filter(|(_, rsc)| rsc.is_fence_device && !rsc.is_orphan)
}

/// Detects a `pcmk_host_check` that the fencer does not know, or that requires a list which is missing.
fn host_check_gap(id: &str, check: Option<&str>, has_list: bool) -> Option<(Text, Remedy)> {
    let check = check?;
    if !fencer::HOST_CHECKS.iter().any(|word| word.eq_ignore_ascii_case(check)) {
        let gap = text!(
            "{id} has no targets, because its pcmk_host_check is {check}",
            "{id} no tiene destinos porque su pcmk_host_check es {check}"
        );
        return Some((gap, set(id, "pcmk_host_check", "")));
    }
    (check.eq_ignore_ascii_case("static-list") && !has_list).then(|| {
        (
            text!(
                "{id} has no targets, because its pcmk_host_check is {check} and no host list is set",
                "{id} no tiene destinos porque su pcmk_host_check es {check} y no tiene lista de nodos"
            ),
            set(id, "pcmk_host_list", "NODE"),
        )
    })
}

fn devices(cluster: &ClusterState) -> Vec<Device> {
    let mut found: Vec<Device> = Vec::new();
    for (index, rsc) in configured(cluster) {
        if found.iter().any(|known| known.id == **rsc.configured_id()) {
            continue;
        }
        let definition = rsc.definition.to_xml(&cluster.config.cib);
        let element = definition.root_element();
        let (list, map) = (parameter(element, "pcmk_host_list"), parameter(element, "pcmk_host_map"));
        let check = parameter(element, "pcmk_host_check");
        let has_list = list.is_some() || map.is_some();
        let host_check_gap = host_check_gap(rsc.configured_id(), check, has_list);
        let is_static = check.is_none_or(|check| check.eq_ignore_ascii_case("static-list"));
        let mapped = map.map(|map| fencer::host_map(map).0.into_keys()).into_iter().flatten();
        let listed = list.map(fencer::hosts).unwrap_or_default();
        let nodes = mapped.chain(listed.iter().map(|node| node.to_ascii_lowercase())).collect();
        found.push(Device {
            id: rsc.configured_id().to_string(),
            nodes: match &host_check_gap {
                Some(_) => Some(Vec::new()),
                None => (is_static && has_list).then_some(nodes),
            },
            host_check_gap,
            missing_ports: MissingPorts::default(),
            map: map.map(str::to_string),
            is_disabled: rsc.meta.get("target-role").is_some_and(|role| role.eq_ignore_ascii_case("Stopped")),
            agent: element.attr("type").unwrap_or_default().to_string(),
            missing_on: missing_on(cluster, &rsc.id),
            failure: failure(cluster, index).filter(|_| cluster.role(index) <= Role::Stopped),
        });
    }
    found
}

/// The nodes on which a start or probe of the device found its agent missing.
fn missing_on(cluster: &ClusterState, id: &str) -> Vec<String> {
    let is_missing = |record: Record<'_>| {
        record.exit() == Some(OcfExit::NOT_INSTALLED)
            || record.task() == Some(Task::Monitor)
                && record.exit_reason().is_some_and(|reason| reason.contains(NOT_INSTALLED_REASON))
    };
    let lacking = status::nodes(&cluster.config.cib)
        .filter(|node| node.history(id).is_some_and(|history| history.records().any(is_missing)));
    lacking.filter_map(|node| node.name().map(str::to_string)).collect()
}

/// The last failed operation of a device.
struct LastFailure {
    exit_reason: Option<String>,
    /// The name of the operation, if it timed out.
    timed_out: Option<String>,
}

fn failure(cluster: &ClusterState, device: ResourceIdx) -> Option<LastFailure> {
    let record =
        cluster.record(*cluster.observed.failures.iter().rfind(|failure| failure.resource == device)?);
    let timed_out = record.task().filter(|_| record.status() == Some(OpStatus::Timeout)).map(String::from);
    Some(LastFailure { exit_reason: record.exit_reason().map(str::to_string), timed_out })
}

/// The nodes that need a fence device. A guest node is recovered by restarting its container instead.
fn targets(cluster: &ClusterState) -> Vec<(NodeIdx, String)> {
    let all = cluster.config.node_order.iter().copied().filter(|node| !cluster.node(*node).is_guest());
    all.map(|node| (node, cluster.node_name(node).to_string())).collect()
}

/// The names of those nodes.
pub fn target_names(cluster: &ClusterState) -> Vec<String> {
    targets(cluster).into_iter().map(|(_, name)| name).collect()
}

/// What devices have answered about their ports, by device id.
pub type Ports = BTreeMap<String, MissingPorts>;

/// Checks the cluster's fencing. Returns `None` for a single node, which cannot run a resource twice.
pub fn protection(cluster: &ClusterState) -> Option<Protection> {
    with_ports(cluster, &Ports::new())
}

/// As [`protection`], for a caller that has asked the devices for their ports.
pub fn with_ports(cluster: &ClusterState, ports: &Ports) -> Option<Protection> {
    let nodes = target_names(cluster);
    if nodes.len() < 2 {
        return None;
    }

    let mut all = devices(cluster);
    for device in &mut all {
        device.missing_ports = ports.get(&device.id).cloned().unwrap_or_default();
    }
    let usable: Vec<&Device> =
        all.iter().filter(|device| !device.is_disabled && device.failure.is_none()).collect();
    if !cluster.config.options.fencing_enabled {
        let remedy = match all.is_empty() {
            true => Remedy::Protect,
            false => Remedy::SetProperty { name: "stonith-enabled", value: true },
        };
        return Some(unprotected(Verdict::FencingDisabled { has_devices: !all.is_empty() }, remedy));
    }
    if all.is_empty() && !has_watchdogs(cluster) {
        return Some(unprotected(Verdict::NoDevices, Remedy::ListFenceAgents));
    }
    let definitions: Vec<_> =
        configured(cluster).map(|(_, rsc)| rsc.definition.to_xml(&cluster.config.cib)).collect();
    let elements = definitions.iter().map(xml::Document::root_element);
    if let Some(finding) = lint::check_targets(elements).into_iter().next() {
        return Some(unprotected(Verdict::Misconfigured(finding.problem), Remedy::FixFencing(finding.fix)));
    }
    let unfenceable = nodes.iter().find_map(|node| {
        let (found, remedy) = gap(cluster, node, &nodes, &all)?;
        let has_same =
            |other: &&String| gap(cluster, other, &nodes, &all).is_some_and(|(own, _)| own == found);
        let verdict = match &remedy {
            Remedy::RecheckFenceDevice(device) | Remedy::RaiseFenceTimeout { device, .. } => {
                let nodes = nodes.iter().filter(has_same).cloned().collect();
                Verdict::DeviceFailed { device: device.clone(), nodes, cause: found }
            }
            _ => Verdict::Unfenceable { node: node.clone(), cause: found },
        };
        Some(unprotected(verdict, remedy))
    });
    let protected = || Protection { verdict: Verdict::Protected(means(&nodes, &usable)), remedy: None };
    Some(unfenceable.or_else(|| wrong_port(&nodes, &usable)).unwrap_or_else(protected))
}

/// How each of at least two nodes is fenced.
fn means(nodes: &[String], usable: &[&Device]) -> Text {
    let of_node = |node: &String| {
        let ids: Vec<&str> = usable.iter().filter(|it| it.is_for(node)).map(|it| it.id.as_str()).collect();
        if ids.is_empty() { text!("its watchdog", "su watchdog") } else { ids.join(", ").into() }
    };
    let all: Vec<Text> = nodes.iter().map(of_node).collect();
    if let Some(first) = all.first().filter(|first| all.iter().all(|it| it == *first)) {
        // The configuration does not show whether a device has the ports that it names.
        if nodes.iter().any(|node| usable.iter().any(|it| it.is_for(node))) {
            return text!("each node is a target of {first}", "todos los nodos con {first:#}");
        }
        return text!("each node can be fenced by {first}", "todos los nodos con {first:#}");
    }

    let each = nodes.iter().zip(all).map(|(node, own)| text!("{node} by {own}", "{node} con {own:#}"));
    each.reduce(|list, next| text!("{list}, {next}", "{list:#}, {next:#}")).unwrap_or_default()
}

/// Why a node could not be fenced, although fencing is enabled and has devices.
pub fn fencing_gap(cluster: &ClusterState) -> Option<String> {
    let verdict = protection(cluster)?.verdict;
    matches!(verdict, Verdict::Unfenceable { .. } | Verdict::DeviceFailed { .. }).then(|| verdict.to_string())
}

fn has_watchdogs(cluster: &ClusterState) -> bool {
    cluster.config.options.text("have-watchdog").unwrap_or_default().eq_ignore_ascii_case("true")
        && !matches!(
            cluster.config.options.text("fencing-watchdog-timeout").unwrap_or_default().trim(),
            "" | "0" | "0s"
        )
}

/// Why a node's watchdog is unreliable: the node has reported a reason, or is a remote node that has not confirmed its watch.
fn no_watchdog<'a>(cluster: &'a ClusterState, node: &str) -> Option<&'a str> {
    let nodes = cluster.config.cib.root_element().path(&["configuration", "nodes"]);
    let entry = nodes.and_then(|nodes| nodes.children().find(|known| known.attr("uname") == Some(node)));
    let attribute = |name| parameter(entry?, name);
    let is_remote = cluster.config.node_named(node).is_some_and(|node| !cluster.node(node).is_cluster_node());
    let is_unconfirmed = is_remote && has_watchdogs(cluster) && attribute(fencer::WATCHED).is_none();
    attribute(fencer::NO_WATCHDOG).or(is_unconfirmed.then_some("it has not confirmed that sbd watches it"))
}

/// Whether the fencer has a device or watchdog that it would try for this node.
pub fn can_be_fenced(cluster: &ClusterState, host: &str) -> bool {
    has_watchdogs(cluster) || devices(cluster).iter().any(|one| !one.is_disabled && one.is_for(host))
}

/// Why a node cannot be fenced, as far as that can be known in advance.
fn gap(cluster: &ClusterState, node: &str, nodes: &[String], all: &[Device]) -> Option<(Text, Remedy)> {
    let levels = levels(cluster, node);
    let is_there = |id: &&String| all.iter().any(|device| device.id == **id);
    let missing = levels.iter().find_map(|(index, target, devices)| {
        Some((index, target, devices.iter().find(|id| !is_there(id) && *id != fencer::WATCHDOG)?))
    });
    if let Some((index, target, missing)) = missing {
        let fix = Fix::RemoveLevel { index: index.to_string(), target: target.clone() };
        return Some((
            text!(
                "fencing level {index} refers to {missing}, which does not exist",
                "el dispositivo {missing} del nivel {index} no existe"
            ),
            Remedy::FixFencing(fix),
        ));
    }
    if let Some(found) = useless_levels(node, &levels, all) {
        return Some(found);
    }
    let own: Vec<&Device> = all.iter().filter(|device| device.is_for(node)).collect();
    if let Some(why) = no_watchdog(cluster, node).filter(|_| own.iter().all(|own| own.id == fencer::WATCHDOG))
    {
        return Some((text!("{why}", "no tiene un watchdog utilizable ({why})"), Remedy::ShowSbd));
    }
    if own.is_empty() {
        return (!has_watchdogs(cluster)).then(|| {
            let unread = all.iter().find_map(|device| device.host_check_gap.clone());
            unread
                .or_else(|| misspelt_target(node, nodes, all))
                .or_else(|| all.iter().find_map(|device| missing_port(node, nodes, device)))
                .or_else(|| all.iter().find_map(|device| unknown_targets(nodes, device)))
                .unwrap_or((
                    text!("no fence device targets it", "ningún dispositivo lo tiene como destino"),
                    Remedy::ShowFenceDevices,
                ))
        });
    }
    if let Some(Device { id, .. }) = own.first().filter(|_| own.iter().all(|device| device.is_disabled)) {
        return Some((
            text!("{id} is disabled", "{id} está deshabilitado"),
            Remedy::EnableFenceDevice(id.clone()),
        ));
    }
    let is_useless = |device: &Device| device.is_disabled || device.failure.is_some();
    // A node does not fence itself, so only the agents on the other cluster nodes count.
    let is_member =
        |name: &&String| cluster.config.node_named(name).is_some_and(|it| cluster.node(it).is_cluster_node());
    let others: Vec<&String> = nodes.iter().filter(|other| *other != node).filter(is_member).collect();
    let is_out_of_reach =
        |device: &Device| !others.is_empty() && others.iter().all(|other| device.missing_on.contains(other));
    let working: Vec<&&Device> = own.iter().filter(|device| !is_useless(device)).collect();
    if let Some(device) = working.first().filter(|_| working.iter().all(|device| is_out_of_reach(device))) {
        let agent = &device.agent;
        let others = others.into_iter().cloned().collect::<Vec<_>>().join(", ");
        let gap = text!("{agent} is not installed on {others}", "{agent} no está instalado en {others}");
        return Some((gap, Remedy::InstallFenceAgents { device: device.id.clone() }));
    }
    let broken = own.iter().find_map(|device| Some((&device.id, device.failure.as_ref()?)));
    let (id, failure) = broken.filter(|_| own.iter().all(|device| is_useless(device)))?;
    let remedy = match failure.timed_out.clone() {
        Some(operation) => Remedy::RaiseFenceTimeout { device: id.clone(), operation },
        None => Remedy::RecheckFenceDevice(id.clone()),
    };
    let reason = failure.exit_reason.as_deref().unwrap_or("no reason given");
    Some((text!("{id} has failed ({reason})", "{id} ha fallado ({reason})"), remedy))
}

/// Detects a typing error where a device names this node.
fn misspelt_target(node: &str, nodes: &[String], all: &[Device]) -> Option<(Text, Remedy)> {
    all.iter().find_map(|device| {
        let id = &device.id;
        if let Some(wrong) = malformed_mapping(node, device) {
            let right = device.map.as_deref().and_then(fencer::with_semicolons);
            let remedy = match right.or_else(|| corrected_map(device, &wrong, node)) {
                Some(right) => set(id, "pcmk_host_map", &format!("\"{right}\"")),
                None => Remedy::ShowFenceDevice(id.clone()),
            };
            return Some((
                text!(
                    "'{wrong}' in the pcmk_host_map of {id} is not NODE:PORT",
                    "'{wrong}' en pcmk_host_map de {id} no tiene la forma NODO:PUERTO"
                ),
                remedy,
            ));
        }
        let named = device.nodes.as_ref()?;
        let is_known = |name: &str| nodes.iter().any(|node| node.eq_ignore_ascii_case(name));
        let unknown = named.iter().map(String::as_str).filter(|name| !is_known(name));
        let meant = base::nearest(&node.to_ascii_lowercase(), unknown)?;
        let (option, right) = match &device.map {
            Some(_) => ("pcmk_host_map", corrected_map(device, meant, node)?),
            None => {
                let right = named.iter().map(|name| if name == meant { node } else { name });
                ("pcmk_host_list", right.collect::<Vec<_>>().join(" "))
            }
        };
        Some((
            text!(
                "{id} targets {meant}, which is not a cluster node",
                "el destino {meant} de {id} no es un nodo del clúster"
            ),
            set(id, option, &format!("\"{right}\"")),
        ))
    })
}

/// Detects a device none of whose targets is a node or resembles one.
fn unknown_targets(nodes: &[String], device: &Device) -> Option<(Text, Remedy)> {
    let named = device.nodes.as_ref().filter(|named| !named.is_empty())?;
    let is_node = |name: &String| nodes.iter().any(|node| node.eq_ignore_ascii_case(name));
    let (option, value) =
        if device.map.is_some() { ("pcmk_host_map", "\"NODE:PORT\"") } else { ("pcmk_host_list", "NODE") };
    let id = &device.id;
    let targets = named.join(", ");
    let gap = text!(
        "{id} targets {targets}, which matches no node name",
        "ningún destino de {id} ({targets}) es un nodo del clúster"
    );
    (!named.iter().any(is_node)).then(|| (gap, set(id, option, value)))
}

/// Detects a device that is configured for a node but has no port for it, even though another device can fence that node.
fn wrong_port(nodes: &[String], devices: &[&Device]) -> Option<Protection> {
    let configured = devices.iter().filter(|device| device.nodes.is_some());
    configured.flat_map(|device| nodes.iter().map(move |node| (node, device))).find_map(|(node, device)| {
        let (gap, remedy) = missing_port(node, nodes, device)?;
        let id = &device.id;
        let problem =
            text!("{id} cannot fence {node}: {gap}", "{id} no puede hacer fencing de {node}: {gap:#}");
        Some(unprotected(Verdict::Misconfigured(problem), remedy))
    })
}

/// Detects a working device that has no port with the node's name or the mapped name.
fn missing_port(node: &str, nodes: &[String], device: &Device) -> Option<(Text, Remedy)> {
    let (unlisted, id) = (device.missing_port(node)?, &device.id);
    let Some(plugs) = &device.missing_ports.listed else {
        return Some((
            text!("{id} has no known targets", "{id} no indica sus nodos de destino"),
            set(id, "pcmk_host_list", "NODE"),
        ));
    };
    // Only a port with the node's short name is suggested, because any other might power off a different host.
    let plug = |node: &str| {
        let short = node.split('.').next().unwrap_or(node);
        plugs.split(", ").find(|plug| plug.eq_ignore_ascii_case(short)).unwrap_or("PORT")
    };
    let written = device.map.as_ref().map(|map| fencer::host_pairs(map).0).unwrap_or_default();
    let is_written = |node: &&String| written.iter().any(|(name, _)| name.eq_ignore_ascii_case(node));
    let mapping = |(name, now): &(String, String)| match device.missing_port(name) {
        Some(_) => format!("{name}:{}", plug(name)),
        None => format!("{name}:{now}"),
    };
    let lacking = nodes.iter().filter(|node| device.missing_port(node).is_some() && !is_written(node));
    let lacking = lacking.map(|node| format!("{node}:{}", plug(node)));
    let map: Vec<String> = written.iter().map(mapping).chain(lacking).collect();
    let wanted = unlisted.plug.as_deref().unwrap_or(node).to_string();
    Some((
        text!(
            "{id} has ports {plugs}, but none named {wanted}",
            "{id} no tiene el puerto {wanted}; sus puertos son {plugs}"
        ),
        set(id, "pcmk_host_map", &format!("\"{}\"", map.join(";"))),
    ))
}

/// The malformed mapping that names this node, such as `n2,4` or `n2`.
fn malformed_mapping(node: &str, device: &Device) -> Option<String> {
    let (_, bad) = fencer::host_map(device.map.as_ref()?);
    bad.into_iter().map(|mapping| mapping.0).find(|mapping| port_after(node, mapping).is_some())
}

/// The text after the node's name and a separator.
fn port_after<'a>(node: &str, mapping: &'a str) -> Option<&'a str> {
    let (name, rest) = mapping.split_at_checked(node.len())?;
    let plug = rest.trim_start_matches(|c: char| !c.is_alphanumeric());
    (name.eq_ignore_ascii_case(node) && (rest.is_empty() || plug.len() < rest.len())).then_some(plug)
}

/// The map with the wrong name or mapping replaced by this node. Other malformed mappings have no effect and are dropped.
/// `None` if the node's port is unknown.
fn corrected_map(device: &Device, wrong: &str, node: &str) -> Option<String> {
    let mappings = device.map.as_ref()?.split([';', ' ', '\t']).filter(|mapping| !mapping.is_empty());
    let mut right = Vec::new();
    for mapping in mappings {
        if mapping == wrong {
            let plug = port_after(node, mapping).filter(|plug| !plug.is_empty())?;
            right.push(format!("{node}:{plug}"));
            continue;
        }
        let Some((name, plug)) = mapping.split_once([':', '=']) else { continue };
        if !name.is_empty() && !plug.is_empty() {
            right.push(format!("{}:{plug}", if name.eq_ignore_ascii_case(wrong) { node } else { name }));
        }
    }
    Some(right.join(";"))
}

type Level = (usize, String, Vec<String>);

/// The fencing levels that apply to a node: index, target and devices.
fn levels(cluster: &ClusterState, node: &str) -> Vec<Level> {
    let configuration = cluster.config.cib.root_element().child("configuration");
    let all = configuration.and_then(|all| all.child("fencing-topology"));
    let mut topology = fencer::Topology::default();
    for level in all.into_iter().flat_map(|all| all.children_named("fencing-level")) {
        // The fencer ignores an invalid level too.
        let _ = topology.add(level);
    }
    let own = configuration.and_then(|all| all.child("nodes")).into_iter().flat_map(|all| all.children());
    let own = own.filter(|known| known.attr("uname").is_some_and(|name| name.eq_ignore_ascii_case(node)));
    let pairs: Vec<_> =
        own.flat_map(|node| nvset::own_pairs(node, SetKind::Instance)).filter_map(NvPair::entry).collect();
    let has = |name: &str, value: &str| pairs.contains(&(name, value));
    let Some(levels) = topology.of(node, has) else { return Vec::new() };
    let numbers = std::iter::successors(levels.next(0), |(number, _)| levels.next(*number));
    numbers.map(|(number, devices)| (number, levels.target(), devices.to_vec())).collect()
}

/// The problem of the first level, if every level has a device that cannot fence the node.
fn useless_levels(node: &str, levels: &[Level], all: &[Device]) -> Option<(Text, Remedy)> {
    let gap = |(level, _, devices): &Level| {
        let mut devices = devices.iter().filter_map(|id| all.iter().find(|device| device.id == *id));
        let unusable = devices.find(|device| device.is_disabled || !device.is_for(node))?;
        let device = unusable.id.clone();
        Some(match unusable.is_disabled {
            true => (
                text!(
                    "{device} in fencing level {level} is disabled",
                    "el dispositivo {device} del nivel {level} está deshabilitado"
                ),
                Remedy::EnableFenceDevice(device),
            ),
            false => (
                text!(
                    "{device} in fencing level {level} does not target it",
                    "el dispositivo {device} del nivel {level} no lo tiene como destino"
                ),
                Remedy::ShowFenceDevice(device),
            ),
        })
    };
    levels.iter().map(gap).collect::<Option<Vec<_>>>()?.into_iter().next()
}

/// The fencing problems of a running cluster, and its nodes that wait to be fenced. The fencer is queried only if there are
/// such nodes.
pub fn notices(cluster: &ClusterState, ask_fencer: impl FnOnce() -> Known) -> Vec<Notice> {
    let lacking = protection(cluster).filter(|found| found.remedy.is_some());
    let is_lost = |node: NodeIdx| cluster.node_state(node).unclean && !cluster.node_state(node).online;
    let mut lost = targets(cluster);
    // Before a DC is elected, nodes are unclean merely because they have not been seen yet.
    lost.retain(|(node, _)| {
        is_lost(*node) && cluster.config.options.fencing_enabled && cluster.config.dc.is_some()
    });
    let fencing = if lost.is_empty() { None } else { ask_fencer() };
    let waits = lost.iter().map(|(node, name)| Notice::Pending(pending(*node, name, &fencing, cluster)));
    lacking.map(Notice::Unprotected).into_iter().chain(waits).collect()
}

/// Whether nothing suggests that a node which waits for fencing is still running. Only then is `pcs stonith confirm`
/// suggested, because confirming the fencing of a running node starts its resources a second time. An online node is
/// running, and seen from a partition without quorum, the missing nodes may well be the quorate partition.
pub fn may_be_off(cluster: &ClusterState, node: NodeIdx) -> bool {
    cluster.config.options.has_quorum && !cluster.node_state(node).online
}

fn pending(node: NodeIdx, name: &str, fencing: &Known, cluster: &ClusterState) -> PendingFencing {
    let events = match fencing {
        Some(Ok(history)) => history.events(),
        _ => &[],
    };
    let own: Vec<&FenceEvent> =
        events.iter().filter(|event| event.target.eq_ignore_ascii_case(name)).collect();
    // A fencer that has started after the loss, as after a power cut, does not know its time.
    let since_s = own.iter().find_map(|event| Some(event.wait.as_ref()?.since_s));
    let last = own.iter().find(|event| !event.is_pending());
    let failed = last.filter(|event| event.state == FenceState::Failed && Some(event.completed.0) >= since_s);
    let last_failure = failed.and_then(|event| event.exit_reason.clone());
    let mut waits = own.iter().filter_map(|event| event.wait.as_ref());
    let attempt = waits.find_map(|wait| Some((wait.device.clone()?, wait.node.clone())));

    // The scheduler fences no node while it manages no resource.
    let options = &cluster.config.options;
    let manages_none = options.maintenance_mode || cluster.resources().all(|(_, own)| !own.managed);
    let is_withheld = manages_none && options.has_quorum && attempt.is_none() && last_failure.is_none();
    let release = if options.maintenance_mode {
        Remedy::SetProperty { name: "maintenance-mode", value: false }
    } else {
        Remedy::Manual(text!(
            "manage the resources again, or fence the node yourself: pcs stonith fence {name}",
            "vuelva a gestionar los recursos, o haga usted el fencing: pcs stonith fence {name}"
        ))
    };

    let mut progress = match (&attempt, &last_failure) {
        (Some((device, Some(delegate))), _) => text!(
            "fencing with {device} is in progress on {delegate}",
            "se está intentando con {device} desde {delegate}"
        ),
        (Some((device, None)), _) => {
            text!("fencing with {device} is in progress", "se está intentando con {device}")
        }
        (None, Some(reason)) => {
            text!("the last attempt failed: {reason}", "el último intento falló: {reason}")
        }
        _ if !cluster.config.options.has_quorum => {
            text!("fencing requires quorum", "sin quórum no se hace fencing")
        }
        _ if is_withheld && !options.maintenance_mode => text!(
            "fencing does not start while no resource is managed",
            "el fencing no comienza mientras no se gestione ningún recurso"
        ),
        _ if is_withheld => text!(
            "fencing does not start while maintenance mode is enabled",
            "el fencing no comienza mientras el modo de mantenimiento esté activo"
        ),
        _ if own.iter().any(|event| event.is_pending()) => {
            text!("fencing is in progress", "el fencing está en curso")
        }
        _ => text!("fencing has not started yet", "aún no ha comenzado"),
    };
    if let (Some(_), Some(reason)) = (&attempt, &last_failure) {
        progress = text!(
            "{progress}; the previous attempt failed: {reason}",
            "{progress:#}; el intento anterior falló: {reason}"
        );
    }
    let may_be_off = may_be_off(cluster, node);
    if !may_be_off {
        progress =
            text!("{progress}. It may still be running", "{progress:#}. Puede que el nodo siga encendido");
    }

    let since = since_s.map(|since_s| crate::time_text(since_s, cluster.config.settings.zone));
    let since = since.map(|time| text!(" since {time}", " desde {time}")).unwrap_or_default();
    PendingFencing {
        node: name.into(),
        summary: text!(
            "{name} is waiting to be fenced{since}, so its resources cannot be recovered",
            "El fencing de {name} está pendiente{since:#} y sus recursos no se pueden recuperar"
        ),
        progress,
        remedy: (last_failure.is_some() && may_be_off)
            .then(|| Remedy::FenceNode(name.into()))
            .or(is_withheld.then_some(release)),
        last_resort: may_be_off.then(|| Remedy::ConfirmPending(name.into())),
        last_failure,
    }
}

#[cfg(test)]
mod tests;
