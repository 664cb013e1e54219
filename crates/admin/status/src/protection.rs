//! How a cluster is protected against running services twice, and nodes that wait for their fencing: a line each.
//!
//! The rule for where it is told: `relevo why` always says how the cluster is protected. `pcs status` (among its
//! WARNINGS), `pcs stonith status` (on standard error) and `crm_mon` (there too, or above its screen) say only what somebody has to do, and only of a
//! running cluster; that fencing was switched off, `crm_mon` does not repeat. What programs read stays as it is: the
//! lists, XML, HTML, `crm_mon -s`, and the status of files.

mod verdict;

use fencer::Unlisted;
use fencer::lint::{self, Fix};
use scheduler::{Cluster, NodeIx, Resource, Role, rf};
pub use verdict::{Gap, Means, Notice, PendingFencing, Progress, Protection, Verdict};
use xml::Element;

use crate::Remedy;
use crate::fencing::{FenceEvent, FenceState, Known};

fn unprotected(verdict: Verdict, remedy: Remedy) -> Protection {
    Protection { verdict, remedy: Some(remedy) }
}

fn set(device: &str, option: &str, value: &str) -> Remedy {
    Remedy::FixFencing(Fix::set(device, option, value))
}

/// Result of an operation whose agent is not there.
const NOT_INSTALLED: &str = "5";
/// How a node says so that was only asked whether the device runs.
const LACKS: &str = " is not installed";

/// `op-status` of an operation that timed out.
const TIMED_OUT: &str = "2";

/// A fence device, as far as the configuration and the results of its operations tell.
struct Device {
    id: String,
    /// The nodes that it is for, in small letters; without a list the device is asked when it is needed.
    nodes: Option<Vec<String>>,
    map: Option<String>,
    /// Nodes that it has no plug for, and the plugs that it has.
    unlisted: (Vec<Unlisted>, Option<String>),
    is_disabled: bool,
    /// Why it does not run anywhere.
    fault: Option<Fault>,
    agent: String,
    /// Nodes that lack the agent, as far as it was tried there.
    missing_on: Vec<String>,
    /// Why its option `pcmk_host_check` makes it a device for nobody, and what helps.
    for_nobody: Option<(Gap, Remedy)>,
}

impl Device {
    fn is_for(&self, node: &str) -> bool {
        let is_named = self.nodes.as_ref().is_none_or(|nodes| nodes.contains(&node.to_ascii_lowercase()));
        is_named && self.without_plug(node).is_none()
    }

    fn without_plug(&self, node: &str) -> Option<&Unlisted> {
        self.unlisted.0.iter().find(|unlisted| unlisted.node.eq_ignore_ascii_case(node))
    }
}

fn parameter<'a>(resource: Element<'a>, wanted: &str) -> Option<&'a str> {
    let sets = resource.children_named("instance_attributes");
    let pair =
        sets.flat_map(|set| set.children_named("nvpair")).find(|pair| pair.attr("name") == Some(wanted));
    pair?.attr("value").filter(|value| !value.is_empty())
}

fn configured(cluster: &Cluster) -> impl Iterator<Item = &Resource> {
    // What is no longer configured may still be on record.
    let is_device =
        |rsc: &&Resource| rsc.is(rf::FENCE_DEVICE) && !rsc.is(rf::REMOVED) && rsc.children.is_empty();
    cluster.rscs.iter().filter(is_device)
}

/// A device whose `pcmk_host_check` is no word that the fencer knows, or asks for a list that is not there.
fn for_nobody(id: &str, check: Option<&str>, has_list: bool) -> Option<(Gap, Remedy)> {
    let check = check?;
    if !fencer::HOST_CHECKS.iter().any(|word| word.eq_ignore_ascii_case(check)) {
        let gap = Gap::UnknownHostCheck { device: id.into(), value: check.into() };
        return Some((gap, set(id, "pcmk_host_check", "")));
    }
    (check.eq_ignore_ascii_case("static-list") && !has_list).then(|| {
        (Gap::MissingHostList { device: id.into(), value: check.into() }, set(id, "pcmk_host_list", "NODE"))
    })
}

fn devices(cluster: &Cluster) -> Vec<Device> {
    let mut found: Vec<Device> = Vec::new();
    for rsc in configured(cluster) {
        if found.iter().any(|known| known.id == *rsc.xml_id) {
            continue;
        }
        let element = cluster.doc.element(rsc.xml);
        let (list, map) = (parameter(element, "pcmk_host_list"), parameter(element, "pcmk_host_map"));
        let check = parameter(element, "pcmk_host_check");
        let has_list = list.is_some() || map.is_some();
        let for_nobody = for_nobody(&rsc.xml_id, check, has_list);
        let is_static = check.is_none_or(|check| check.eq_ignore_ascii_case("static-list"));
        let mapped = map.map(|map| fencer::host_map(map).0.into_keys()).into_iter().flatten();
        let listed = list.map(fencer::hosts).unwrap_or_default();
        let nodes = mapped.chain(listed.iter().map(|node| node.to_ascii_lowercase())).collect();
        found.push(Device {
            id: rsc.xml_id.to_string(),
            nodes: match &for_nobody {
                Some(_) => Some(Vec::new()),
                None => Some(nodes).filter(|_| is_static && has_list),
            },
            for_nobody,
            unlisted: unlisted(cluster, &rsc.id, map),
            map: map.map(str::to_string),
            is_disabled: rsc.meta.get("target-role").is_some_and(|role| role.eq_ignore_ascii_case("Stopped")),
            agent: element.attr("type").unwrap_or_default().to_string(),
            missing_on: missing_on(cluster, &rsc.id),
            fault: fault(cluster, &rsc.id).filter(|_| rsc.role <= Role::Stopped),
        });
    }
    found
}

/// What a device said of its plugs when it was started last, as far as it is still configured so.
fn unlisted(cluster: &Cluster, id: &str, map: Option<&str>) -> (Vec<Unlisted>, Option<String>) {
    let states = cluster.doc.root_element().child("status");
    let states = states.into_iter().flat_map(|status| status.children_named("node_state"));
    let histories = states
        .filter_map(|state| state.path(&["lrm", "lrm_resources"]))
        .flat_map(|all| all.children_named("lrm_resource"))
        .filter(|history| history.attr("id") == Some(id));
    let starts = histories
        .flat_map(|history| history.children_named("lrm_rsc_op"))
        .filter(|op| (op.attr("operation"), op.attr("rc-code")) == (Some("start"), Some("0")));
    let last = starts.max_by_key(|op| op.attr("last-rc-change").and_then(|at| at.parse::<i64>().ok()));
    let said = last.and_then(|op| op.attr("exit-reason")).and_then(fencer::unlisted);
    let Some((mut nodes, plugs)) = said else { return Default::default() };
    let map = map.map(|map| fencer::host_map(map).0).unwrap_or_default();
    nodes.retain(|Unlisted { node, plug }| match map.get(&node.to_ascii_lowercase()) {
        Some(now) => plug.as_ref().unwrap_or(node) == now,
        None => true,
    });
    (nodes, plugs.map(str::to_string))
}

/// Nodes that could not start a device because its agent is not there, or said so when they were asked whether it runs.
fn missing_on(cluster: &Cluster, id: &str) -> Vec<String> {
    let states = cluster.doc.root_element().child("status");
    let states = states.into_iter().flat_map(|status| status.children_named("node_state"));
    let is_missing = |op: Element<'_>| {
        op.attr("rc-code") == Some(NOT_INSTALLED)
            || op.attr("operation") == Some("monitor")
                && op.attr("exit-reason").is_some_and(|said| said.contains(LACKS))
    };
    let lacks = |state: &Element<'_>| {
        let all = state.path(&["lrm", "lrm_resources"]).into_iter();
        let own =
            all.flat_map(|all| all.children_named("lrm_resource")).filter(|own| own.attr("id") == Some(id));
        own.flat_map(|own| own.children_named("lrm_rsc_op")).any(is_missing)
    };
    states.filter(lacks).filter_map(|state| state.attr("uname").map(str::to_string)).collect()
}

/// The last failed operation of a device.
struct Fault {
    exit_reason: Option<String>,
    /// The name of the operation, if it timed out.
    timed_out: Option<String>,
}

fn fault(cluster: &Cluster, id: &str) -> Option<Fault> {
    let failed = cluster.failed.iter().rfind(|failed| *failed.rsc == *id)?;
    let reason = cluster.doc.attr(failed.xml, "exit-reason").filter(|reason| !reason.is_empty());
    let has_timed_out = cluster.doc.attr(failed.xml, "op-status") == Some(TIMED_OUT);
    let timed_out = cluster.doc.attr(failed.xml, "operation").filter(|_| has_timed_out).map(str::to_string);
    Some(Fault { exit_reason: reason.map(str::to_string), timed_out })
}

fn full_nodes(cluster: &Cluster) -> Vec<(NodeIx, String)> {
    let all = cluster.node_order.iter().copied().filter(|node| !cluster.nodes[*node].is_remote);
    all.map(|node| (node, cluster.node_name(node).to_string())).collect()
}

/// How the cluster is protected; nothing for one node, which has nobody to run things twice with.
pub fn protection(cluster: &Cluster) -> Option<Protection> {
    let nodes: Vec<String> = full_nodes(cluster).into_iter().map(|(_, name)| name).collect();
    if nodes.len() < 2 {
        return None;
    }
    let all = devices(cluster);
    let usable: Vec<&Device> =
        all.iter().filter(|device| !device.is_disabled && device.fault.is_none()).collect();
    if !cluster.config.fencing_enabled {
        let remedy = match all.is_empty() {
            true => Remedy::ListFenceAgents,
            false => Remedy::SetProperty { name: "stonith-enabled", value: true },
        };
        return Some(unprotected(Verdict::FencingDisabled { has_devices: !all.is_empty() }, remedy));
    }
    if all.is_empty() && !has_watchdogs(cluster) {
        return Some(unprotected(Verdict::NoDevices, Remedy::ListFenceAgents));
    }
    let elements = configured(cluster).map(|rsc| cluster.doc.element(rsc.xml));
    if let Some(finding) = lint::check_targets(elements).into_iter().next() {
        return Some(unprotected(Verdict::Misconfigured(finding.problem), Remedy::FixFencing(finding.fix)));
    }
    let unfenceable = nodes.iter().find_map(|node| {
        let (gap, remedy) = gap(cluster, node, &nodes, &all)?;
        Some(unprotected(Verdict::Unfenceable { node: node.clone(), gap }, remedy))
    });
    Some(unfenceable.or_else(|| wrong_plug(&nodes, &usable)).unwrap_or_else(|| {
        let means = |node: &str| {
            let own = usable.iter().filter(|device| device.is_for(node));
            let ids: Vec<String> = own.map(|device| device.id.clone()).collect();
            if ids.is_empty() { Means::Watchdog } else { Means::Devices(ids) }
        };
        let each: Vec<(String, Means)> = nodes.iter().map(|node| (node.clone(), means(node))).collect();
        let verdict = match each.as_slice() {
            [(_, first), rest @ ..] if rest.iter().all(|(_, means)| means == first) => {
                Verdict::Protected(first.clone())
            }
            _ => Verdict::ProtectedPerNode(each),
        };
        Protection { verdict, remedy: None }
    }))
}

fn has_watchdogs(cluster: &Cluster) -> bool {
    let is_set = |name| !matches!(cluster.option(name).trim(), "" | "0" | "0s");
    cluster.option("have-watchdog").eq_ignore_ascii_case("true")
        && ["fencing-watchdog-timeout", "stonith-watchdog-timeout"].into_iter().any(is_set)
}

/// Why a node's watchdog cannot be relied on, if the node has said so.
fn no_watchdog<'a>(cluster: &'a Cluster, node: &str) -> Option<&'a str> {
    let mut nodes = cluster.doc.root_element().path(&["configuration", "nodes"])?.children();
    parameter(nodes.find(|known| known.attr("uname") == Some(node))?, fencer::NO_WATCHDOG)
}

/// Whether the fencer has anything that it would try for a host.
pub fn can_be_fenced(cluster: &Cluster, host: &str) -> bool {
    has_watchdogs(cluster) || devices(cluster).iter().any(|one| !one.is_disabled && one.is_for(host))
}

/// Why a node cannot be fenced, as far as that is known beforehand.
fn gap(cluster: &Cluster, node: &str, nodes: &[String], all: &[Device]) -> Option<(Gap, Remedy)> {
    let levels = levels(cluster, node);
    let is_there = |id: &&String| all.iter().any(|device| device.id == **id);
    let missing = levels.iter().find_map(|(index, target, devices)| {
        Some((index, target, devices.iter().find(|id| !is_there(id) && *id != fencer::WATCHDOG)?))
    });
    if let Some((index, target, missing)) = missing {
        let fix = Fix::RemoveLevel { index: index.to_string(), target: target.clone() };
        return Some((
            Gap::LevelDeviceMissing { level: *index, device: missing.clone() },
            Remedy::FixFencing(fix),
        ));
    }
    if let Some(found) = useless_levels(node, &levels, all) {
        return Some(found);
    }
    let own: Vec<&Device> = all.iter().filter(|device| device.is_for(node)).collect();
    if let Some(why) = no_watchdog(cluster, node).filter(|_| own.iter().all(|own| own.id == fencer::WATCHDOG))
    {
        return Some((Gap::NoWatchdog { reason: why.into() }, Remedy::ShowSbd));
    }
    if own.is_empty() {
        return (!has_watchdogs(cluster)).then(|| {
            let unread = all.iter().find_map(|device| device.for_nobody.clone());
            unread
                .or_else(|| stranger(node, nodes, all))
                .or_else(|| all.iter().find_map(|device| without_plug(node, nodes, device)))
                .or_else(|| all.iter().find_map(|device| for_strangers(nodes, device)))
                .unwrap_or((Gap::NoDevice, Remedy::ShowFenceDevices))
        });
    }
    if let Some(device) = own.first().filter(|_| own.iter().all(|device| device.is_disabled)) {
        return Some((
            Gap::Disabled { device: device.id.clone() },
            Remedy::EnableFenceDevice(device.id.clone()),
        ));
    }
    let is_useless = |device: &Device| device.is_disabled || device.fault.is_some();
    // A node is fenced by another one.
    let others: Vec<&String> = nodes.iter().filter(|other| *other != node).collect();
    let is_out_of_reach = |device: &Device| others.iter().all(|other| device.missing_on.contains(other));
    let working: Vec<&&Device> = own.iter().filter(|device| !is_useless(device)).collect();
    if let Some(device) = working.first().filter(|_| working.iter().all(|device| is_out_of_reach(device))) {
        let gap =
            Gap::AgentMissing { agent: device.agent.clone(), nodes: others.into_iter().cloned().collect() };
        return Some((gap, Remedy::InstallFenceAgents { device: device.id.clone() }));
    }
    let broken = own.iter().find_map(|device| Some((&device.id, device.fault.as_ref()?)));
    let (id, fault) = broken.filter(|_| own.iter().all(|device| is_useless(device)))?;
    let remedy = match fault.timed_out.clone() {
        Some(operation) => Remedy::RaiseFenceTimeout { device: id.clone(), operation },
        None => Remedy::RecheckFenceDevice(id.clone()),
    };
    Some((Gap::Failed { device: id.clone(), exit_reason: fault.exit_reason.clone() }, remedy))
}

/// A typing error in the place where a device names this node: what is wrong, and the command that mends it.
fn stranger(node: &str, nodes: &[String], all: &[Device]) -> Option<(Gap, Remedy)> {
    all.iter().find_map(|device| {
        let id = &device.id;
        if let Some(wrong) = unreadable(node, device) {
            let right = device.map.as_deref().and_then(fencer::with_semicolons);
            let remedy = match right.or_else(|| mended_map(device, &wrong, node)) {
                Some(right) => set(id, "pcmk_host_map", &format!("\"{right}\"")),
                None => Remedy::ShowFenceDevice(id.clone()),
            };
            return Some((Gap::MalformedMapping { device: id.clone(), mapping: wrong }, remedy));
        }
        let named = device.nodes.as_ref()?;
        let is_known = |name: &str| nodes.iter().any(|node| node.eq_ignore_ascii_case(name));
        let strangers = named.iter().map(String::as_str).filter(|name| !is_known(name));
        let meant = base::nearest(&node.to_ascii_lowercase(), strangers)?;
        let (option, right) = match &device.map {
            Some(_) => ("pcmk_host_map", mended_map(device, meant, node)?),
            None => {
                let right = named.iter().map(|name| if name == meant { node } else { name });
                ("pcmk_host_list", right.collect::<Vec<_>>().join(" "))
            }
        };
        Some((
            Gap::MisspeltTarget { device: id.clone(), target: meant.into() },
            set(id, option, &format!("\"{right}\"")),
        ))
    })
}

/// A device for nobody but names that no node has, and that are not like any.
fn for_strangers(nodes: &[String], device: &Device) -> Option<(Gap, Remedy)> {
    let named = device.nodes.as_ref().filter(|named| !named.is_empty())?;
    let is_node = |name: &String| nodes.iter().any(|node| node.eq_ignore_ascii_case(name));
    let (option, value) =
        if device.map.is_some() { ("pcmk_host_map", "\"NODE:PLUG\"") } else { ("pcmk_host_list", "NODE") };
    (!named.iter().any(is_node)).then(|| {
        (
            Gap::UnknownTargets { device: device.id.clone(), targets: named.clone() },
            set(&device.id, option, value),
        )
    })
}

/// A node has another device as well, and yet this one was configured for it, and will fail when it is needed.
fn wrong_plug(nodes: &[String], devices: &[&Device]) -> Option<Protection> {
    let configured = devices.iter().filter(|device| device.nodes.is_some());
    configured.flat_map(|device| nodes.iter().map(move |node| (node, device))).find_map(|(node, device)| {
        let (gap, remedy) = without_plug(node, nodes, device)?;
        Some(unprotected(Verdict::WrongPort { device: device.id.clone(), node: node.clone(), gap }, remedy))
    })
}

/// A device that works, and has no plug of the node's name, or of the configured one.
fn without_plug(node: &str, nodes: &[String], device: &Device) -> Option<(Gap, Remedy)> {
    let (unlisted, id) = (device.without_plug(node)?, &device.id);
    let Some(plugs) = &device.unlisted.1 else {
        return Some((Gap::NoTargetList { device: id.clone() }, set(id, "pcmk_host_list", "NODE")));
    };
    // A plug is only proposed that has the node's short name: another one could switch off somebody else.
    let plug = |node: &str| {
        let short = node.split('.').next().unwrap_or(node);
        plugs.split(", ").find(|plug| plug.eq_ignore_ascii_case(short)).unwrap_or("PLUG")
    };
    let written = device.map.as_ref().map(|map| fencer::host_pairs(map).0).unwrap_or_default();
    let is_written = |node: &&String| written.iter().any(|(name, _)| name.eq_ignore_ascii_case(node));
    let mapping = |(name, now): &(String, String)| match device.without_plug(name) {
        Some(_) => format!("{name}:{}", plug(name)),
        None => format!("{name}:{now}"),
    };
    let lacking = nodes.iter().filter(|node| device.without_plug(node).is_some() && !is_written(node));
    let lacking = lacking.map(|node| format!("{node}:{}", plug(node)));
    let map: Vec<String> = written.iter().map(mapping).chain(lacking).collect();
    let wanted = unlisted.plug.as_deref().unwrap_or(node).to_string();
    Some((
        Gap::NoSuchPort { device: id.clone(), ports: plugs.clone(), wanted },
        set(id, "pcmk_host_map", &format!("\"{}\"", map.join(";"))),
    ))
}

/// The mapping that names this node and cannot be read: `n2,4` or `n2`.
fn unreadable(node: &str, device: &Device) -> Option<String> {
    let (_, bad) = fencer::host_map(device.map.as_ref()?);
    bad.into_iter().map(|mapping| mapping.0).find(|mapping| plug_after(node, mapping).is_some())
}

/// What follows the node's name and a character that is no part of it.
fn plug_after<'a>(node: &str, mapping: &'a str) -> Option<&'a str> {
    let (name, rest) = mapping.split_at_checked(node.len())?;
    let plug = rest.trim_start_matches(|c: char| !c.is_alphanumeric());
    (name.eq_ignore_ascii_case(node) && (rest.is_empty() || plug.len() < rest.len())).then_some(plug)
}

/// The map with this node in the place of a wrong name or mapping. What else cannot be read counts for nothing, and is left
/// out. Nothing when the plug of the node is not known.
fn mended_map(device: &Device, wrong: &str, node: &str) -> Option<String> {
    let mappings = device.map.as_ref()?.split([';', ' ', '\t']).filter(|mapping| !mapping.is_empty());
    let mut right = Vec::new();
    for mapping in mappings {
        if mapping == wrong {
            let plug = plug_after(node, mapping).filter(|plug| !plug.is_empty())?;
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

/// The levels that the fencer uses for a node: number, whom it is for, and devices.
fn levels(cluster: &Cluster, node: &str) -> Vec<Level> {
    let configuration = cluster.doc.root_element().child("configuration");
    let all = configuration.and_then(|all| all.child("fencing-topology"));
    let mut topology = fencer::Topology::default();
    for level in all.into_iter().flat_map(|all| all.children_named("fencing-level")) {
        // One that is none is not used.
        let _ = topology.add(level);
    }
    let own = configuration.and_then(|all| all.child("nodes")).into_iter().flat_map(|all| all.children());
    let own = own.filter(|known| known.attr("uname").is_some_and(|name| name.eq_ignore_ascii_case(node)));
    let sets = own.flat_map(|node| node.children_named("instance_attributes"));
    let pairs: Vec<Element<'_>> = sets.flat_map(|set| set.children_named("nvpair")).collect();
    let has = |name: &str, value: &str| {
        pairs.iter().any(|pair| (pair.attr("name"), pair.attr("value")) == (Some(name), Some(value)))
    };
    let Some(levels) = topology.of(node, has) else { return Vec::new() };
    let numbers = std::iter::successors(levels.next(0), |(number, _)| levels.next(*number));
    numbers.map(|(number, devices)| (number, levels.target(), devices.to_vec())).collect()
}

/// What is wrong with the first level when each level has a device that cannot be used against the node.
fn useless_levels(node: &str, levels: &[Level], all: &[Device]) -> Option<(Gap, Remedy)> {
    let gap = |(level, _, devices): &Level| {
        let mut devices = devices.iter().filter_map(|id| all.iter().find(|device| device.id == *id));
        let unusable = devices.find(|device| device.is_disabled || !device.is_for(node))?;
        let (level, device) = (*level, unusable.id.clone());
        Some(match unusable.is_disabled {
            true => (
                Gap::LevelDeviceDisabled { level, device: device.clone() },
                Remedy::EnableFenceDevice(device),
            ),
            false => {
                (Gap::LevelDeviceUnsuited { level, device: device.clone() }, Remedy::ShowFenceDevice(device))
            }
        })
    };
    levels.iter().map(gap).collect::<Option<Vec<_>>>()?.into_iter().next()
}

/// What somebody has to do about the protection of a running cluster, and about nodes that wait for their fencing. The
/// fencer is asked only if there are any.
pub fn notices(cluster: &Cluster, ask_fencer: impl FnOnce() -> Known) -> Vec<Notice> {
    let lacking = protection(cluster).filter(|found| found.remedy.is_some());
    let is_lost = |node: NodeIx| cluster.nodes[node].unclean && !cluster.nodes[node].online;
    let mut lost = full_nodes(cluster);
    // Until somebody leads, nobody has been looked for.
    lost.retain(|(node, _)| is_lost(*node) && cluster.config.fencing_enabled && cluster.dc.is_some());
    let fencing = if lost.is_empty() { None } else { ask_fencer() };
    let waits = lost.iter().map(|(node, name)| Notice::Pending(pending(*node, name, &fencing, cluster)));
    lacking.map(Notice::Unprotected).into_iter().chain(waits).collect()
}

/// Whether nothing suggests that a node which waits for fencing is still running. Only then is `pcs stonith confirm`
/// suggested, because confirming the fencing of a running node starts its resources a second time. An online node is
/// running, and seen from a partition without quorum, the missing nodes may well be the quorate partition.
pub fn may_be_off(cluster: &Cluster, node: NodeIx) -> bool {
    cluster.config.quorate && !cluster.nodes[node].online
}

fn pending(node: NodeIx, name: &str, fencing: &Known, cluster: &Cluster) -> PendingFencing {
    let events = match fencing {
        Some(Ok(history)) => history.events(),
        _ => &[],
    };
    let own: Vec<&FenceEvent> = events
        .iter()
        .filter(|event| event.target.eq_ignore_ascii_case(name) && event.wait.is_some())
        .collect();
    let since_s = own.first().and_then(|event| event.wait.as_ref()).map(|wait| wait.since_s);
    let is_recent = |event: &FenceEvent| since_s.is_some_and(|since_s| event.completed.0 >= since_s);
    let failed = own.iter().find(|event| event.state == FenceState::Failed && is_recent(event));
    let last_failure = failed.and_then(|event| event.exit_reason.clone());
    let mut waits = own.iter().filter_map(|event| event.wait.as_ref());
    let attempt = waits.find_map(|wait| Some((wait.device.clone()?, wait.node.clone())));
    let progress = match (attempt, last_failure) {
        (Some((device, delegate)), last_failure) => Progress::Trying { device, delegate, last_failure },
        (None, Some(exit_reason)) => Progress::Failed { exit_reason },
        (None, None) if !cluster.config.quorate => Progress::NoQuorum,
        (None, None) => Progress::NotStarted,
    };
    let since = since_s.map(|since_s| crate::time_text(since_s, cluster.opts.zone));
    PendingFencing { node: name.into(), since, progress, may_be_off: may_be_off(cluster, node) }
}

#[cfg(test)]
mod tests;
