//! `pcs stonith update-scsi-devices`: other disks for a device that locks nodes out of shared ones, while everything runs.
//!
//! A changed parameter restarts a resource, and with such a device all that depends on its disks. Here the records of what
//! ran with the old disks are brought up to date together with the option, so the cluster sees no difference.

use std::collections::{BTreeMap, BTreeSet};

use admin::remote::{Body, Call};
use admin::report::quoted_list;
use admin::{Report, Reports};
use cib_model::{find, nodes, nvset, state};
use pacemaker_client::Place;
use scheduler::{Cluster, Options};
use serde_json::{Value, json};
use xml::{Document, Element, NodeId};

use super::cluster::setup::remote_text;
use super::host::{fleet, load, timeout};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::router::Command;
use crate::words::{groups, joined};

pub const COMMANDS: &[Command] = &[Command {
    path: "stonith update-scsi-devices",
    synopsis: "<stonith id> (set <device path>...) | (add <device path>... delete|remove <device path>...)",
    about: "Change the disks of a device of type fence_scsi or fence_mpath without a restart of anything. New disks are \
            opened to all nodes first.",
    options: &["--skip-offline"],
    run: update,
}];

/// Agents that lock nodes out of disks, and the calls by which a node gets at new ones.
const AGENTS: &[(&str, &str)] =
    &[("fence_mpath", "api/v1/scsi-unfence-node-mpath/v1"), ("fence_scsi", "api/v1/scsi-unfence-node/v2")];
/// Node attributes with what a node was unfenced with.
const UNFENCED_WITH: &[&str] = &["#digests-all", "#digests-secure"];

/// What the words want of the list of disks.
#[derive(Debug, PartialEq, Eq)]
enum Wanted {
    Set(BTreeSet<String>),
    Change { add: BTreeSet<String>, remove: BTreeSet<String> },
}

impl Wanted {
    fn read(words: &[String]) -> Result<Wanted, Failure> {
        let (first, found) = groups(words, &["set", "add", "delete", "remove"]);
        let has = |keyword: &str| found.iter().any(|(known, _)| *known == keyword);
        let is_twice = |keyword: &str| found.iter().filter(|(known, _)| *known == keyword).count() > 1;
        let set = |keyword: &str| joined(&found, keyword).into_iter().map(str::to_string).collect();
        if !first.is_empty() || found.is_empty() {
            return Err(Failure::USAGE);
        }
        if let Some(twice) = ["set", "add", "delete", "remove"].into_iter().find(|word| is_twice(word)) {
            return Err(Failure::usage(format!("'{twice}' cannot be used more than once")));
        }
        if found.iter().any(|(_, devices)| devices.is_empty()) || has("set") && found.len() > 1 {
            let hint = "You must specify either list of set devices or at least one device for add or delete/remove \
                        devices";
            return Err(Failure::Usage { message: None, hint: Some(hint.into()) });
        }
        if has("set") {
            return Ok(Wanted::Set(set("set")));
        }
        let remove = set("delete").union(&set("remove")).cloned().collect();
        Ok(Wanted::Change { add: set("add"), remove })
    }

    /// The new list.
    fn apply(self, current: &BTreeSet<String>, id: &str, issues: &mut Reports) -> BTreeSet<String> {
        let (add, remove) = match self {
            Wanted::Set(all) => return all,
            Wanted::Change { add, remove } => (add, remove),
        };
        let container = format!("stonith resource '{id}'");
        let mut refuse = |devices: Vec<&String>, text: &dyn Fn(&str, &str) -> String| {
            if !devices.is_empty() {
                let (plural, are) = if devices.len() == 1 { ("", "it is") } else { ("s", "they are") };
                issues.push(Report::new(text(&format!("device{plural} {}", quoted_list(devices)), are)));
            }
        };
        refuse(add.intersection(&remove).collect(), &|devices, _| {
            format!("Cannot add and remove {devices} at the same time")
        });
        refuse(add.intersection(current).collect(), &|devices, are| {
            format!("Cannot add {devices}, {are} already present in {container}")
        });
        refuse(remove.difference(current).collect(), &|devices, are| {
            format!("Cannot remove {devices}, {are} not present in {container}")
        });
        let left: BTreeSet<String> =
            current.union(&add).filter(|device| !remove.contains(*device)).cloned().collect();
        if left.is_empty() {
            issues.push(Report::new(format!("Cannot remove all devices from {container}")));
        }
        left
    }
}

fn unable(reason: impl std::fmt::Display) -> Failure {
    Failure::issue(Report::new(format!("Unable to perform restartless update of scsi devices: {reason}")))
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    let wanted = Wanted::read(rest)?;
    context.need_live()?;
    let before = context.load()?;
    let mut after = before.clone();
    let device = find::resource(&before, id).filter(|node| before.name(*node) == "primitive");
    let Some(device) = device else {
        return Err(Failure::issue(admin::resource::missing(&before, id, "resource")));
    };
    let (old, call) = present_disks(before.element(device), id)?;
    let mut issues = Reports::default();
    let new = wanted.apply(&old, id, &mut issues);
    context.settle(issues)?;
    if new == old {
        return Ok(());
    }
    let changed = replace(&mut after, device, id, &new)?;
    let places: Vec<String> =
        nodes::names(&before).into_iter().filter(|node| state::is_member(&before, node)).collect();
    open_disks(context, before.element(device), call, &places, &old, &new)?;
    context.save(&before, &after)?;
    remember(context, &changed);
    Ok(())
}

/// The disks of a device that can be changed like this, and the call that opens new ones.
fn present_disks(device: Element<'_>, id: &str) -> Result<(BTreeSet<String>, &'static str), Failure> {
    let kind = device.attr("type").unwrap_or_default();
    let known = AGENTS.iter().find(|(agent, _)| *agent == kind && find::is_stonith(device));
    let Some((_, call)) = known else {
        return Err(Failure::issue(Report::new(format!(
            "Resource '{id}' is not a stonith resource or its type '{kind}' is not supported for devices update. Supported \
             types: {}",
            quoted_list(AGENTS.iter().map(|(agent, _)| agent))
        ))));
    };
    let disks = nvset::value(device, "instance_attributes", "devices").filter(|disks| !disks.is_empty());
    let disks =
        disks.ok_or_else(|| unable(format!("no devices option configured for stonith device '{id}'")))?;
    Ok((disks.split(',').map(str::to_string).collect(), call))
}

/// A node attribute that has changed: node, name, value.
type Changed = Vec<(String, &'static str, String)>;

/// Sets the disks, and brings the records up to date with them.
fn replace(
    doc: &mut Document,
    device: NodeId,
    id: &str,
    disks: &BTreeSet<String>,
) -> Result<Changed, Failure> {
    let place = match Vec::from_iter(admin::resource::State::of(doc).working(id).started).as_slice() {
        [one] => one.clone(),
        [] => {
            let text = "is not running on any node, please use command 'pcs stonith update' instead";
            return Err(unable(format!("resource '{id}' {text}")));
        }
        _ => return Err(unable(format!("resource '{id}' is running on more than 1 node"))),
    };
    let list = disks.iter().map(String::as_str).collect::<Vec<_>>().join(",");
    nvset::update_first(doc, device, "instance_attributes", &[("devices", &list)]);
    let options = Options { now_s: sys::clock::now_s(), sanitized: true, ..Options::default() };
    let mut cluster = Cluster::unpack(doc, &options);
    let digests: BTreeMap<String, _> = cluster.operation_digests(id, &place).into_iter().collect();
    if !digests.keys().any(|record| record == &format!("{id}_last_0")) {
        return Err(unable("lrm_rsc_op element for start operation was not found"));
    }
    let states =
        doc.root_element().child("status").into_iter().flat_map(|all| all.children_named("node_state"));
    let mut edits: Vec<(NodeId, &str, String)> = Vec::new();
    let mut changed = Changed::new();
    for node in states {
        let name = node.attr("uname").unwrap_or_default();
        let records = node.path(&["lrm", "lrm_resources"]).into_iter();
        let records = records
            .flat_map(|all| all.children_named("lrm_resource"))
            .filter(|history| history.attr("id") == Some(id) && name == place)
            .flat_map(|history| history.children_named("lrm_rsc_op"));
        for record in records {
            let Some(digest) = record.attr("id").and_then(|id| digests.get(id)) else { continue };
            let values = [
                ("op-digest", Some(&digest.all)),
                ("op-restart-digest", digest.restart.as_ref()),
                ("op-secure-digest", digest.secure.as_ref()),
            ];
            let values = values.into_iter().filter(|(attribute, _)| record.attr(attribute).is_some());
            edits.extend(
                values.filter_map(|(attribute, value)| Some((record.id(), attribute, value?.to_string()))),
            );
        }
        let Some(digest) = cluster.unfencing_digest(id, name) else { continue };
        let sets = node.child("transient_attributes").into_iter();
        let pairs =
            sets.flat_map(|all| all.children_named("instance_attributes")).flat_map(|set| set.children());
        for pair in pairs {
            let Some(known) = UNFENCED_WITH.iter().find(|known| pair.attr("name") == Some(**known)) else {
                continue;
            };
            let new = if *known == "#digests-all" { Some(&digest.all) } else { digest.secure.as_ref() };
            let (Some(new), Some(old)) = (new, pair.attr("value")) else { continue };
            let value = with_digest(old, id, new);
            edits.push((pair.id(), "value", value.clone()));
            changed.push((name.to_string(), known, value));
        }
    }
    edits.into_iter().for_each(|(place, attribute, value)| doc.set_attr(place, attribute, &value));
    Ok(changed)
}

/// `device:agent:digest,…` with another digest for one of them.
fn with_digest(text: &str, id: &str, digest: &str) -> String {
    let entries = text.split(',').map(|entry| match entry.split(':').collect::<Vec<_>>().as_slice() {
        [device, agent, _] if *device == id => format!("{device}:{agent}:{digest}"),
        _ => entry.to_string(),
    });
    entries.collect::<Vec<_>>().join(",")
}

/// The attribute manager keeps its own copy, and would write the old values again one day.
fn remember(context: &mut Context<'_>, changed: &Changed) {
    let mut memory = match admin::daemon_calls::Memory::open("pcs", &Place::Live) {
        Ok(memory) => memory,
        Err(_) if changed.is_empty() => return,
        Err(error) => return context.warn(format!("the new digests are not noted: {error}")),
    };
    for (node, name, value) in changed {
        if let Err(error) = memory.set_attribute(node, name, value) {
            context.warn(format!("the new digests of {node} are not noted: {error}"));
        }
    }
}

/// Lets the members of the cluster at the new disks. The others are let in when they join.
fn open_disks(
    context: &mut Context<'_>,
    device: Element<'_>,
    path: &str,
    places: &[String],
    old: &BTreeSet<String>,
    new: &BTreeSet<String>,
) -> Outcome {
    if new.is_subset(old) {
        return Ok(());
    }
    let map = nvset::value(device, "instance_attributes", "pcmk_host_map").unwrap_or_default();
    let keys = fencer::host_map(map).0;
    let key = |node: &str| keys.get(&node.to_ascii_lowercase());
    let by_key = path.contains("mpath");
    let without: Vec<&String> = places.iter().filter(|node| by_key && key(node).is_none()).collect();
    if !without.is_empty() {
        let plural = if without.len() == 1 { "node" } else { "nodes" };
        return Err(Failure::issue(Report::new(format!(
            "Missing mpath reservation keys for {plural}: {}, in 'pcmk_host_map' value: '{map}'",
            quoted_list(without)
        ))));
    }
    let known = load(context)?;
    let limit = timeout(context);
    let calls = places.iter().map(|node| {
        let (name, value) = if by_key { ("key", key(node)) } else { ("node", Some(node)) };
        let body = json!({name: value, "original_devices": old, "updated_devices": new});
        let body = Body::Text("application/json", body.to_string());
        Call { host: known.find(node), path: path.into(), body, timeout: limit }
    });
    let is_lenient = context.options.has("--skip-offline");
    let mut has_failed = false;
    fleet()?.run(calls.collect(), |host, reply| match reply {
        Ok(text) => has_failed |= !tell(context, &host.name, &text),
        Err(error) if is_lenient => context.warn(remote_text(&error)),
        Err(error) => {
            has_failed = true;
            context
                .message(Message::Error(format!("{}, use --skip-offline to override", remote_text(&error))));
        }
    });
    if has_failed {
        context.message(Message::Error(crate::report::CLOSING.into()));
        return Err(Failure::Exit(1));
    }
    Ok(())
}

/// Says what a node answered; tells whether it did what it was asked for.
fn tell(context: &mut Context<'_>, node: &str, text: &str) -> bool {
    let answer: Value = serde_json::from_str(text).unwrap_or_default();
    for report in answer.get("report_list").and_then(Value::as_array).into_iter().flatten() {
        let text =
            report.pointer("/message/message").and_then(Value::as_str).unwrap_or("no reason was given");
        let text = format!("{node}: {text}");
        context.message(match report.pointer("/severity/level").and_then(Value::as_str) {
            Some("ERROR") => Message::Error(text),
            Some("WARNING") => Message::Warning(text),
            _ => Message::Info(text),
        });
    }
    match answer.get("status").and_then(Value::as_str) {
        Some("success") => return true,
        Some("error") => {}
        Some("unknown_cmd") => {
            context.message(Message::Error(format!("{node}: its pcsd is too old to open disks to it")));
        }
        _ => context.message(Message::Error(format!("{node}: Invalid format of response"))),
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_string).collect()
    }

    fn after(line: &str) -> Result<String, String> {
        let mut issues = Reports::default();
        let old = words("/dev/a /dev/b").into_iter().collect();
        let new = Wanted::read(&words(line)).unwrap().apply(&old, "f", &mut issues);
        match issues.0.first() {
            Some(issue) => Err(issue.to_string()),
            None => Ok(new.into_iter().collect::<Vec<_>>().join(" ")),
        }
    }

    #[test]
    fn lists_of_disks() {
        assert_eq!(after("set /dev/c /dev/a").unwrap(), "/dev/a /dev/c");
        assert_eq!(after("add /dev/c delete /dev/a").unwrap(), "/dev/b /dev/c");
        assert_eq!(after("remove /dev/a").unwrap(), "/dev/b");
        for (line, text) in [
            ("add /dev/a", "Cannot add device '/dev/a', it is already present in stonith resource 'f'"),
            ("remove /dev/x /dev/y", "Cannot remove devices '/dev/x', '/dev/y', they are not present in"),
            ("remove /dev/a delete /dev/b", "Cannot remove all devices from stonith resource 'f'"),
            ("add /dev/c remove /dev/c", "Cannot add and remove device '/dev/c' at the same time"),
        ] {
            let said = after(line).unwrap_err();
            assert!(said.starts_with(text), "{said}");
        }
        for line in
            ["", "/dev/a", "set", "add /dev/a remove", "set /dev/a add /dev/b", "add /dev/a add /dev/b"]
        {
            assert!(Wanted::read(&words(line)).is_err(), "{line}");
        }
    }

    /// Recorded by Pacemaker's manager: the digest of `devices=/dev/a`, and that of another device.
    #[test]
    fn the_records_follow_the_disks() {
        let running = |disks: &str| {
            let digest = xml::digest_of_pairs([("devices", disks)]);
            let text = format!(
                "<cib crm_feature_set='3.16.1' have-quorum='1'><configuration><crm_config/><nodes><node id='1' uname='n1'/>\
                 <node id='2' uname='n2'/></nodes><resources><primitive id='f' class='stonith' type='fence_scsi'>\
                 <instance_attributes id='f-i'><nvpair id='f-d' name='devices' value='{disks}'/></instance_attributes>\
                 <meta_attributes id='f-m'><nvpair id='f-p' name='provides' value='unfencing'/></meta_attributes>\
                 </primitive></resources><constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' \
                 crmd='online' join='member' expected='member'><transient_attributes id='1'><instance_attributes id='s'>\
                 <nvpair id='s1' name='#digests-all' value='g:fence_scsi:0,f:fence_scsi:{digest},'/>\
                 </instance_attributes></transient_attributes><lrm id='1'><lrm_resources><lrm_resource id='f' \
                 class='stonith' type='fence_scsi'><lrm_rsc_op id='f_last_0' operation_key='f_start_0' operation='start' \
                 interval='0' call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x' \
                 op-digest='{digest}' last-rc-change='900'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>"
            );
            Document::parse(&text).unwrap()
        };
        let mut doc = running("/dev/a");
        let device = find::resource(&doc, "f").unwrap();
        let disks = words("/dev/b /dev/a").into_iter().collect();
        let changed = replace(&mut doc, device, "f", &disks).unwrap();
        assert_eq!(doc.to_text(), running("/dev/a,/dev/b").to_text());
        assert_eq!((changed.len(), changed[0].0.as_str(), changed[0].1), (1, "n1", "#digests-all"));
    }
}
