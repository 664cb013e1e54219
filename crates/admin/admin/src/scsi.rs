//! Changing the disks of a SCSI fence device while the cluster runs, and unfencing nodes on the new disks.
//!
//! A changed parameter restarts a resource, and for such a device everything that depends on its disks. Here the digests in
//! the operation history are updated together with the parameter, so the scheduler sees no change.

use std::collections::BTreeSet;

use cib_model::nvset::{self, SetKind};
use cib_model::{find, nodes, status};
use pacemaker_client::Place;
use scheduler::{ClusterState, Settings, digest};
use serde_json::json;
use xml::{Document, Element, NodeId};

use crate::remote::{self, Body, Call, RequestReport};
use crate::report::{plural, quoted_list, strings};
use crate::{Env, Error, Report, Reports, Severity, daemon_calls, host, program, reports, resource};

/// The node attributes that record with which parameters a node was unfenced.
const UNFENCED_WITH: &[&str] = &["#digests-all", "#digests-secure"];
/// The exit status of the agents' `status` action for a disk on which the node is fenced.
const FENCED: i32 = 2;
const UNABLE: &str = "Unable to perform restartless update of scsi devices";

reports! {
    pub enum ScsiReport {
        AddedAndRemoved { item_list: Vec<String> } =
            AddRemoveCannotAddAndRemoveItemsAtTheSameTime("Cannot add and remove {} at the same time", devices(item_list)),
        AlreadyPresent { container_id: String, item_list: Vec<String> } = AddRemoveCannotAddItemsAlreadyInTheContainer(
            "Cannot add {}, {} already present in stonith resource '{container_id}'", devices(item_list), they_are(item_list)
        ),
        NotPresent { container_id: String, item_list: Vec<String> } = AddRemoveCannotRemoveItemsNotInTheContainer(
            "Cannot remove {}, {} not present in stonith resource '{container_id}'", devices(item_list), they_are(item_list)
        ),
        NoneLeft { container_id: String } =
            AddRemoveCannotRemoveAllItemsFromTheContainer("Cannot remove all devices from stonith resource '{container_id}'"),
        UnsupportedAgent { resource_id: String, resource_type: String } = StonithRestartlessUpdateUnsupportedAgent(
            "Cannot update the devices of '{resource_id}' (type '{resource_type}'): it must be a stonith \
             resource of one of these types: {}", quoted_list(Agent::ALL.map(Agent::name))
        ),
        NoDevices { resource_id: String } =
            StonithRestartlessUpdateUnableToPerform("{UNABLE}: no devices option configured for stonith device '{resource_id}'"),
        NotRunning { resource_id: String } = StonithRestartlessUpdateUnableToPerform(
            "{UNABLE}: resource '{resource_id}' is not running on any node, please use command 'pcs stonith update' instead"
        ),
        RunningTwice { resource_id: String } =
            StonithRestartlessUpdateUnableToPerform("{UNABLE}: resource '{resource_id}' is running on more than 1 node"),
        NoStartRecord = StonithRestartlessUpdateUnableToPerform("{UNABLE}: lrm_rsc_op element for start operation was not found"),
        MissingKeys { pcmk_host_map_value: String, missing_nodes: Vec<String> } = StonithRestartlessUpdateMissingMpathKeys(
            "Missing mpath reservation keys for node{}: {}, in 'pcmk_host_map' value: '{pcmk_host_map_value}'",
            plural(missing_nodes.len()), quoted_list(missing_nodes)
        ),
        DigestsNotSaved { node: Option<String>, reason: String } = Other(
            "the new digests {}could not be recorded: {reason}", node.as_ref().map(|node| format!("of {node} ")).unwrap_or_default()
        ),
        /// A report of another node's pcsd.
        Relayed { node: String, message: String } = Other("{node}: {message}"),
        PcsdTooOld { node: String } = NodeCommunicationErrorUnsupportedCommand("{node}: its pcsd is too old to unfence the node on new devices"),
        StatusFailed { device: String, reason: String } =
            StonithUnfencingDeviceStatusFailed("Unfencing failed, unable to check status of device '{device}': {reason}"),
        UnfencingSkipped { devices: Vec<String> } = StonithUnfencingSkippedDevicesFenced(
            "Unfencing skipped, {} {} fenced", self::devices(devices), if devices.len() == 1 { "is" } else { "are" }
        ),
        UnfencingFailed { reason: String } = StonithUnfencingFailed("Unfencing failed:\n{reason}"),
    }
}

fn devices(list: &[String]) -> String {
    format!("device{} {}", plural(list.len()), quoted_list(list))
}

fn they_are(list: &[String]) -> &'static str {
    if list.len() == 1 { "it is" } else { "they are" }
}

/// The agents that fence by SCSI reservations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Agent {
    /// It identifies a node by its reservation key.
    Mpath,
    /// It identifies a node by its name.
    Scsi,
}

impl Agent {
    const ALL: [Agent; 2] = [Agent::Mpath, Agent::Scsi];

    fn name(self) -> &'static str {
        match self {
            Agent::Mpath => "fence_mpath",
            Agent::Scsi => "fence_scsi",
        }
    }
}

pub type Disks = BTreeSet<String>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DiskChange {
    Set(Disks),
    Edit { add: Disks, remove: Disks },
}

impl DiskChange {
    fn apply(&self, current: &Disks, id: &str, issues: &mut Reports) -> Disks {
        let (add, remove) = match self {
            DiskChange::Set(all) => return all.clone(),
            DiskChange::Edit { add, remove } => (add, remove),
        };
        let some = |list: Vec<String>| Some(list).filter(|list| !list.is_empty());
        let left: Disks = current.union(add).filter(|disk| !remove.contains(*disk)).cloned().collect();
        let found = [
            some(strings(add.intersection(remove)))
                .map(|item_list| ScsiReport::AddedAndRemoved { item_list }),
            some(strings(add.intersection(current)))
                .map(|item_list| ScsiReport::AlreadyPresent { container_id: id.into(), item_list }),
            some(strings(remove.difference(current)))
                .map(|item_list| ScsiReport::NotPresent { container_id: id.into(), item_list }),
            left.is_empty().then(|| ScsiReport::NoneLeft { container_id: id.into() }),
        ];
        issues.extend(found.into_iter().flatten().map(Report::new));
        left
    }
}

/// Changes the disks of a running fence device without restarting anything. All members are unfenced on new disks first.
///
/// # Errors
/// When the device or the change is unsuitable, or a node cannot be unfenced.
pub fn update_devices(env: &mut Env<'_>, id: &str, change: &DiskChange) -> Result<(), Error> {
    env.need_live()?;
    let before = env.load()?;
    let node = find::resource(&before, id).filter(|node| before.name(*node) == "primitive");
    let device = before.element(node.ok_or_else(|| resource::missing(&before, id, "resource"))?);
    let kind = device.attr("type").unwrap_or_default();
    let agent = Agent::ALL.into_iter().find(|agent| agent.name() == kind && find::is_stonith(device));
    let agent = agent.ok_or_else(|| {
        Report::new(ScsiReport::UnsupportedAgent { resource_id: id.into(), resource_type: kind.into() })
    })?;
    let old = nvset::value(device, SetKind::Instance, "devices").filter(|disks| !disks.is_empty());
    let old: Disks = old
        .ok_or_else(|| Report::new(ScsiReport::NoDevices { resource_id: id.into() }))?
        .split(',')
        .map(str::to_string)
        .collect();
    let mut issues = Reports::default();
    let new = change.apply(&old, id, &mut issues);
    env.settle(issues)?;
    if new == old {
        return Ok(());
    }
    let mut after = before.clone();
    let changed = replace(&mut after, device.id(), id, &new).map_err(Report::new)?;
    if !new.is_subset(&old) {
        unfence_members(env, device, agent, &old, &new)?;
    }
    env.save(&before, &after)?;
    update_attributes(env, &changed);
    Ok(())
}

/// The node attributes that have changed: node, name, value.
type Changed = Vec<(String, &'static str, String)>;

/// Sets the disks, and updates the digests to match them.
fn replace(doc: &mut Document, device: NodeId, id: &str, disks: &Disks) -> Result<Changed, ScsiReport> {
    let location = match Vec::from_iter(resource::State::of(doc).working(id).started).as_slice() {
        [one] => one.clone(),
        [] => return Err(ScsiReport::NotRunning { resource_id: id.into() }),
        _ => return Err(ScsiReport::RunningTwice { resource_id: id.into() }),
    };
    nvset::update_first(doc, device, SetKind::Instance, &[("devices", &strings(disks).join(","))]);
    let options = Settings { now_s: sys::clock::now_s(), sanitized: true, ..Settings::default() };
    let cluster = ClusterState::read(doc.clone(), &options);
    let history = status::node_named(doc, &location).and_then(|node| node.history(id));
    let history = history
        .filter(|history| history.records().any(|record| record.id() == Some(&format!("{id}_last_0"))));
    let (Some(history), Some(resource), Some(host)) =
        (history, cluster.find(id), cluster.config.node_named(&location))
    else {
        return Err(ScsiReport::NoStartRecord);
    };
    let mut edits: Vec<(NodeId, &str, String)> = Vec::new();
    for record in history.records() {
        let sets = digest::of_operation(&cluster, resource, host, Some(record), Default::default());
        for (attribute, set) in [
            ("op-digest", record.digest().map(|_| sets.full)),
            ("op-restart-digest", sets.restart),
            ("op-secure-digest", record.public_digest().map(|_| sets.recorded_public)),
        ] {
            edits.extend(set.map(|set| (record.element().id(), attribute, set.digest())));
        }
    }
    let (mut changed, mut recheck) = (Changed::new(), cluster.observed.recheck);
    for node in status::nodes(doc) {
        let name = node.name().unwrap_or_default();
        let Some(target) = cluster.config.node_named(name) else { continue };
        let digests = digest::of_device(&cluster, resource, target, &mut recheck);
        for pair in node.attributes() {
            let Some(known) = UNFENCED_WITH.iter().find(|known| pair.is_named(known)) else { continue };
            let new = if *known == "#digests-all" { &digests.full } else { &digests.public };
            let Some(old) = pair.value() else { continue };
            let value = with_digest(old, id, new);
            edits.push((pair.node(), "value", value.clone()));
            changed.push((name.to_string(), known, value));
        }
    }
    edits.into_iter().for_each(|(element, attribute, value)| doc.set_attr(element, attribute, &value));
    Ok(changed)
}

/// Replaces the digest of one device in `device:agent:digest,…`.
fn with_digest(text: &str, id: &str, digest: &str) -> String {
    let entries = text.split(',').map(|entry| match entry.split(':').collect::<Vec<_>>().as_slice() {
        [device, agent, _] if *device == id => format!("{device}:{agent}:{digest}"),
        _ => entry.to_string(),
    });
    entries.collect::<Vec<_>>().join(",")
}

/// The attribute manager has its own copy of the attributes, and would eventually write the old values back.
fn update_attributes(env: &mut Env<'_>, changed: &Changed) {
    let mut daemons = match daemon_calls::HistoryClient::open("pcs", &Place::Live) {
        Ok(daemons) => daemons,
        Err(_) if changed.is_empty() => return,
        Err(error) => return env.warn(ScsiReport::DigestsNotSaved { node: None, reason: error.to_string() }),
    };
    for (node, name, value) in changed {
        if let Err(error) = daemons.set_attribute(node, name, value) {
            env.warn(ScsiReport::DigestsNotSaved { node: Some(node.clone()), reason: error.to_string() });
        }
    }
}

/// Has each current member run [`unfence`]. The other nodes are unfenced when they join.
fn unfence_members(
    env: &mut Env<'_>,
    device: Element<'_>,
    agent: Agent,
    old: &Disks,
    new: &Disks,
) -> Result<(), Error> {
    let cib = device.document();
    let members: Vec<String> =
        nodes::names(cib).into_iter().filter(|node| status::is_member(cib, node)).collect();
    let map = nvset::value(device, SetKind::Instance, "pcmk_host_map").unwrap_or_default();
    let keys = fencer::host_map(map).0;
    let key = |node: &str| keys.get(&node.to_ascii_lowercase());
    let missing_nodes = strings(members.iter().filter(|node| agent == Agent::Mpath && key(node).is_none()));
    if !missing_nodes.is_empty() {
        return Err(
            Report::new(ScsiReport::MissingKeys { pcmk_host_map_value: map.into(), missing_nodes }).into()
        );
    }
    let (known, timeout) = (host::known(env.paths)?, env.request_timeout());
    let calls = members.iter().map(|node| {
        let (path, field, plug) = match agent {
            Agent::Mpath => ("api/v1/scsi-unfence-node-mpath/v1", "key", key(node)),
            Agent::Scsi => ("api/v1/scsi-unfence-node/v2", "node", Some(node)),
        };
        let body = json!({field: plug, "original_devices": old, "updated_devices": new});
        Call {
            host: known.find(node),
            path: path.into(),
            body: Body::Text("application/json", body.to_string()),
            timeout,
        }
    });
    let mut has_failed = false;
    remote::call_each(env, calls.collect(), |env, node, reply| match reply {
        Ok(text) => has_failed |= !relay(env, node, text),
        Err(error) if env.force.overrides(&error.skippable()) => env.report(error.warning()),
        Err(error) => {
            has_failed = true;
            env.report(error.skippable());
        }
    })?;
    // The errors have been reported already.
    if has_failed { Err(Error::Invalid(Vec::new())) } else { Ok(()) }
}

/// Passes on the reports in a node's response. Returns whether the node succeeded.
fn relay(env: &mut Env<'_>, node: String, text: &str) -> bool {
    let response = remote::json(text);
    for report in response["report_list"].as_array().into_iter().flatten() {
        let message = report["message"]["message"].as_str().unwrap_or("no reason was given").into();
        let severity = match report["severity"]["level"].as_str() {
            Some("ERROR") => Severity::Error,
            Some("WARNING") => Severity::Warning,
            _ => Severity::Info,
        };
        env.report(Report { severity, ..Report::new(ScsiReport::Relayed { node: node.clone(), message }) });
    }
    match response["status"].as_str() {
        Some("success") => return true,
        Some("error") => {}
        Some("unknown_cmd") => env.report(Report::new(ScsiReport::PcsdTooOld { node })),
        _ => env.report(Report::new(RequestReport::InvalidResponse { node })),
    }
    false
}

/// Unfences this node on the disks that `new` adds. `plug` is the node's name or its key, depending on the agent.
///
/// Nothing is done if the node is fenced on a disk that it keeps: it has been fenced, and must not write.
///
/// # Errors
/// When the agent is missing or fails.
pub fn unfence(env: &mut Env<'_>, agent: Agent, plug: &str, old: &Disks, new: &Disks) -> Result<(), Error> {
    let added = strings(new.difference(old));
    if added.is_empty() {
        return Ok(());
    }

    let registration = Registration::new(env, agent, plug)?;
    let devices = registration.revoked_on(old.intersection(new))?;
    if devices.is_empty() {
        return registration.extend_to(&added);
    }
    env.info(ScsiReport::UnfencingSkipped { devices });
    Ok(())
}

/// A node's permission to write to disks, which its fence agent reads and grants.
struct Registration<'a> {
    program: String,
    plug: &'a str,
}

impl<'a> Registration<'a> {
    fn new(env: &Env<'_>, agent: Agent, plug: &'a str) -> Result<Self, Error> {
        let mut paths = env.paths.agents.fence.iter().map(|directory| directory.join(agent.name()));
        let path = paths.find(|path| path.is_file()).ok_or_else(|| program::missing(agent.name()))?;
        Ok(Self { program: path.to_string_lossy().into_owned(), plug })
    }

    /// The disks on which the node is fenced. Each is queried alone, because the agent gives one status for all its disks.
    fn revoked_on<'d>(&self, disks: impl Iterator<Item = &'d String>) -> Result<Vec<String>, Error> {
        let mut revoked = Vec::new();
        for device in disks.cloned() {
            let status = self.call("status", &device)?;
            match status.code {
                0 => {}
                FENCED => revoked.push(device),
                _ => return Err(Error::failed(ScsiReport::StatusFailed { device, reason: status.output() })),
            }
        }
        Ok(revoked)
    }

    fn extend_to(&self, disks: &[String]) -> Result<(), Error> {
        let result = self.call("on", &disks.join(","))?;
        match result.code {
            0 => Ok(()),
            _ => Err(Error::failed(ScsiReport::UnfencingFailed { reason: result.output() })),
        }
    }

    fn call(&self, action: &str, disks: &str) -> Result<program::Finished, Error> {
        let options =
            [format!("--action={action}"), format!("--devices={disks}"), format!("--plug={}", self.plug)];
        program::run(&self.program, &options.each_ref().map(String::as_str))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disks(line: &str) -> Disks {
        line.split_whitespace().map(str::to_string).collect()
    }

    #[test]
    fn lists_of_disks_are_edited() {
        let apply = |change: DiskChange| {
            let mut issues = Reports::default();
            let new = change.apply(&disks("/dev/a /dev/b"), "f", &mut issues);
            issues.0.first().map_or(Ok(new), |issue| Err(issue.to_string()))
        };
        let edit = |add, remove| apply(DiskChange::Edit { add: disks(add), remove: disks(remove) });
        assert_eq!(apply(DiskChange::Set(disks("/dev/c /dev/a"))), Ok(disks("/dev/a /dev/c")));
        assert_eq!(edit("/dev/c", "/dev/a"), Ok(disks("/dev/b /dev/c")));
        assert_eq!(edit("", "/dev/a"), Ok(disks("/dev/b")));
        for (add, remove, text) in [
            ("/dev/a", "", "Cannot add device '/dev/a', it is already present in stonith resource 'f'"),
            ("", "/dev/x /dev/y", "Cannot remove devices '/dev/x', '/dev/y', they are not present in"),
            ("", "/dev/a /dev/b", "Cannot remove all devices from stonith resource 'f'"),
            ("/dev/c", "/dev/c", "Cannot add and remove device '/dev/c' at the same time"),
        ] {
            let error = edit(add, remove).unwrap_err();
            assert!(error.starts_with(text), "{error}");
        }
    }

    /// Recorded from Pacemaker: the digest of `devices=/dev/a`, and that of another device.
    #[test]
    fn the_digests_follow_the_disks() {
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
        let disks = disks("/dev/b /dev/a");
        let changed = replace(&mut doc, device, "f", &disks).unwrap();
        assert_eq!(doc.to_text(), running("/dev/a,/dev/b").to_text());
        assert_eq!((changed.len(), changed[0].0.as_str(), changed[0].1), (1, "n1", "#digests-all"));
    }
}
