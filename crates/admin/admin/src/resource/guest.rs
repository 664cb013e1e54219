//! Checks of resource options that create or change guest and remote nodes.
//!
//! Such nodes should be managed with the operations for nodes, which also prepare the host.

use std::collections::BTreeMap;

use cib_model::nodes::remotes;
use cib_model::resource::Resource;
use cib_model::{Pairs, id};
use xml::Document;

use crate::check::{Check, Force};
use crate::report::quoted_list;
use crate::values::seconds;
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum GuestReport {
        NameInUse { node_name: String } = GuestNodeNameAlreadyExists(
            "Cannot set name of the guest node to '{node_name}' because that ID already exists in the cluster configuration."
        ),
        AddressInUse { address_list: Vec<String> } = NodeAddressesAlreadyExist(
            "Node address {} is already used by existing nodes; please, use other address",
            quoted_list(address_list)
        ),
        UseAddGuest = UseCommandNodeAddGuest(
            "this command is not sufficient for creating a guest node, use 'pcs cluster node add-guest'"
        ),
        UseAddRemote = UseCommandNodeAddRemote(
            "this command is not sufficient for creating a remote connection, use 'pcs cluster node add-remote'"
        ),
        /// The resource is named when it is being deleted.
        UseRemoveGuest { resource_id: Option<String> } = UseCommandNodeRemoveGuest(
            "this command is not sufficient for removing a guest node{}, use 'pcs cluster node remove-guest'",
            resource_id.as_ref().map(|id| format!(": '{id}")).unwrap_or_default()
        ),
        UseRemoveRemote { resource_id: String } = UseCommandNodeRemoveRemote(
            "this command is not sufficient for removing a remote node: '{resource_id}', use 'pcs cluster node remove-remote'"
        ),
        UseRemoveAndAddGuest = UseCommandRemoveAndAddGuestNode(
            "Changing connection parameters of an existing guest node is not sufficient for connecting to a different \
             guest node. To replace the node, run 'pcs cluster node remove-guest' and then 'pcs cluster node add-guest'"
        ),
    }
}

pub fn name_in_use(name: &str) -> Report {
    Report::new(GuestReport::NameInUse { node_name: name.into() })
}

pub fn address_in_use(address: &str) -> Report {
    Report::new(GuestReport::AddressInUse { address_list: vec![address.into()] })
}

/// Checks that the name and the address of a new guest node are not used in the CIB.
pub fn guest_conflicts(doc: &Document, name: &str, address: Option<&str>, reports: &mut Reports) {
    reports.extend(cib_conflicts(doc, Some(name), address));
}

fn cib_conflicts(doc: &Document, name: Option<&str>, address: Option<&str>) -> Vec<Report> {
    let nodes = remotes(doc);
    // A guest without an address is contacted under its name.
    let contact = address.or(name);
    let is_contact_taken = nodes.iter().any(|node| Some(node.address.as_str()) == contact);
    let is_name_taken = |name: &&str| id::exists(doc, name) || nodes.iter().any(|node| node.name == *name);

    let mut conflicts = Vec::from_iter(name.filter(is_name_taken).map(name_in_use));
    match address {
        Some(address) if is_contact_taken => conflicts.push(address_in_use(address)),
        None if is_contact_taken && conflicts.is_empty() => conflicts.extend(name.map(name_in_use)),
        _ => {}
    }
    conflicts
}

/// Checks that no Corosync node of the running cluster has this name or address.
pub(super) fn member_conflicts(env: &Env<'_>, name: Option<&str>, address: Option<&str>) -> Vec<Report> {
    if !env.store.is_live() || name.or(address).is_none() {
        return Vec::new();
    }
    let members = crate::cluster::conf::names_and_addresses(env.paths).unwrap_or_default();
    let is_taken = |word: &&str| members.iter().any(|known| known == word);
    name.filter(is_taken)
        .map(name_in_use)
        .into_iter()
        .chain(address.filter(is_taken).map(address_in_use))
        .collect()
}

/// Checks the connection options among the meta attributes that are about to be set.
pub(super) fn check_meta(
    doc: &Document,
    given: &Pairs,
    current: &BTreeMap<String, String>,
    reports: &mut Reports,
) {
    let mut check = Check::new(given, "guest", reports).removable();
    let interval = "time interval (e.g. 1, 2s, 3m, 4h, ...)";
    check.value("remote-connect-timeout", interval, Force::No, |value| seconds(value).is_some());
    check.port("remote-port");

    reports.extend(cib_conflicts(doc, given.value("remote-node"), given.value("remote-addr")));
    reports.extend(better_command(given, current).map(Report::forceable));
}

/// The node command to use instead, if the new attributes would create, end or redirect a guest node.
fn better_command(given: &Pairs, current: &BTreeMap<String, String>) -> Option<GuestReport> {
    let is_guest = current.contains_key("remote-node");
    if !is_guest && given.has("remote-node") {
        return Some(GuestReport::UseAddGuest);
    }

    let changed = ["remote-node", "remote-addr"]
        .map(|key| given.value(key).filter(|value| *value != current.get(key).map_or("", String::as_str)));
    match changed {
        [None, None] => None,
        [Some(""), _] | [_, Some("")] => Some(GuestReport::UseRemoveGuest { resource_id: None }),
        _ => is_guest.then_some(GuestReport::UseRemoveAndAddGuest),
    }
}

/// Checks only a change of `remote-node`, for updates that do not validate meta attributes otherwise.
pub(super) fn check_node_name(primitive: Resource<'_>, meta: &Pairs) -> Reports {
    let mut reports = Reports::default();
    if let Some(name) = meta.value("remote-node").filter(|name| primitive.meta("remote-node") != Some(name)) {
        reports.push(Report::forceable(match name {
            "" => GuestReport::UseRemoveGuest { resource_id: None },
            _ => GuestReport::UseAddGuest,
        }));
        guest_conflicts(primitive.element().document(), name, meta.value("remote-addr"), &mut reports);
    }
    reports
}

/// Changes the options of a resource. If that ends a guest node, Pacemaker is told to forget the node.
pub(super) fn change_options(
    env: &mut Env<'_>,
    id: &str,
    mut change: impl FnMut(&mut Env<'_>, &mut Document) -> Result<(), Error>,
) -> Result<(), Error> {
    let guest = |doc: &Document| Resource::find(doc, id)?.meta("remote-node").map(str::to_string);
    let ended = env.change(|env, doc| {
        let before = guest(doc);
        change(env, doc)?;
        Ok(before.filter(|name| guest(doc).as_ref() != Some(name)))
    })?;
    match ended {
        Some(name) if env.store.is_live() => crate::cluster::forget_nodes(env, &[name]),
        _ => Ok(()),
    }
}
