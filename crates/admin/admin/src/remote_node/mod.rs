//! Remote and guest nodes. In a running cluster their hosts are prepared too; with a CIB file that is left to the user.

pub(crate) mod host;

use cib_model::nodes::{Remote, remotes};
use cib_model::nvset::{self, SetKind};
use cib_model::{Pairs, find, id};
use xml::{Document, Element};

use crate::check::{Check, Force};
use crate::cluster::{self, HostCheckReport, PlanReport, conf};
use crate::report::common::{id_exists, invalid_id, invalid_options};
use crate::report::{plural, quoted_list, strings};
use crate::resource::removal::{self, Removed};
use crate::resource::{self, Delete, DeleteReport, Expected, NewPrimitive, guest};
use crate::values::seconds;
use crate::{Env, Error, Report, Reports, Wait, reports};

const AGENT: &str = "ocf:pacemaker:remote";
const GUEST_OPTIONS: &[&str] = &["remote-addr", "remote-connect-timeout", "remote-port"];
const NOT_LIVE: &str = "because the command does not run on a live cluster (e.g. -f was used)";

reports! {
    pub enum RemoteNodeReport {
        ConflictsNotChecked = CorosyncNodeConflictCheckSkipped("Unable to check if there is a conflict with nodes set in corosync {NOT_LIVE}"),
        KeyNotSent { node: String } = FilesDistributionSkipped(
            "Distribution of 'pacemaker authkey' to '{node}' was skipped {NOT_LIVE}. Please, distribute the file(s) manually."
        ),
        KeyNotRemoved { node_list: Vec<String> } = FilesRemoveFromNodesSkipped(
            "Removing 'pacemaker authkey' from {} was skipped {NOT_LIVE}. Please, remove the file(s) manually.", quoted_list(node_list)
        ),
        ActionsSkipped { action_list: [&'static str; 2], node_list: Vec<String> } = ServiceCommandsOnNodesSkipped(
            "Running action(s) {} on {} was skipped {NOT_LIVE}. Please, run the action(s) manually.",
            quoted_list(action_list), quoted_list(node_list)
        ),
        NotRemovedFromPacemaker { node_list: Vec<String> } = Other(
            "Skipping removal of node{} {} from pacemaker because the command does not run on a live cluster",
            plural(node_list.len()), quoted_list(node_list)
        ),
        AlreadyGuest { resource_id: String } = ResourceIsGuestNodeAlready("the resource '{resource_id}' is already a guest node"),
        NotFound { searched_type: &'static str, node: String } =
            NodeNotFound("{searched_type} node '{node}' does not appear to exist in configuration"),
        Ambiguous { search_description: String, result_identifier_list: Vec<String> } =
            MultipleResultsFound("more than one resource for '{search_description}' found: {}", quoted_list(result_identifier_list)),
        RemovingResources { id_list: Vec<String> } = CibRemoveResources("Removing resource{}: {}", plural(id_list.len()), quoted_list(id_list)),
    }
}

/// The names and addresses of the members, and the new node's address: as given, or else that of the known host.
fn prelude(env: &mut Env<'_>, name: &str, address: Option<&str>) -> Result<(Vec<String>, String), Error> {
    let members = if env.store.is_live() {
        conf::names_and_addresses(env.paths)?
    } else {
        env.info(RemoteNodeReport::ConflictsNotChecked);
        Vec::new()
    };
    if let Some(address) = address {
        return Ok((members, address.into()));
    }
    crate::host::warn_if_file_missing(env);
    let address = crate::host::known(env.paths)?.find(name).address;
    env.info(HostCheckReport::DefaultAddress { host_name: name.into(), address: address.clone() });
    Ok((members, address))
}

fn prepare_host(env: &mut Env<'_>, name: &str) -> Result<(), Error> {
    if env.store.is_live() {
        return host::prepare(env, name);
    }
    env.info(RemoteNodeReport::KeyNotSent { node: name.into() });
    let action_list = ["pacemaker_remote enable", "pacemaker_remote start"];
    env.info(RemoteNodeReport::ActionsSkipped { action_list, node_list: vec![name.into()] });
    Ok(())
}

fn release_hosts(env: &mut Env<'_>, names: &[String]) -> Result<(), Error> {
    if env.store.is_live() {
        return host::release(env, names);
    }
    let action_list = ["pacemaker_remote disable", "pacemaker_remote stop"];
    env.info(RemoteNodeReport::ActionsSkipped { action_list, node_list: names.to_vec() });
    env.info(RemoteNodeReport::KeyNotRemoved { node_list: names.to_vec() });
    Ok(())
}

fn forget(env: &mut Env<'_>, node_list: Vec<String>) -> Result<(), Error> {
    if env.store.is_live() {
        return cluster::forget_nodes(env, &node_list);
    }
    env.warn(RemoteNodeReport::NotRemovedFromPacemaker { node_list });
    Ok(())
}

/// Makes a resource a guest node. `options` may have `remote-addr`, `remote-port` and `remote-connect-timeout`.
///
/// # Errors
/// When the request is invalid, or the host cannot be prepared.
pub fn add_guest(
    env: &mut Env<'_>,
    name: &str,
    resource: &str,
    options: &Pairs,
    wait: Wait,
) -> Result<(), Error> {
    let (members, address) = prelude(env, name, options.value("remote-addr"))?;
    let mut options = options.clone();
    options.set("remote-addr", &address);
    env.check_wait(wait)?;
    env.change(|env, doc| {
        let mut issues = Reports::default();
        let mut check = Check::new(&options, "guest", &mut issues);
        check.names(GUEST_OPTIONS, Force::No);
        let interval = "time interval (e.g. 1, 2s, 3m, 4h, ...)";
        check.value("remote-connect-timeout", interval, Force::No, |value| seconds(value).is_some());
        check.port("remote-port");
        if name.trim().is_empty() {
            issues.push(Report::new(PlanReport::EmptyValue { option_name: "node name" }));
        }
        guest::guest_conflicts(doc, name, Some(&address), &mut issues);
        if members.iter().any(|member| member == name) && !id::exists(doc, name) {
            issues.push(guest::name_in_use(name));
        }
        if members.contains(&address) {
            issues.push(guest::address_in_use(&address));
        }
        let primitive = find::resource(doc, resource).filter(|node| doc.name(*node) == "primitive");
        match primitive {
            None => issues.push(resource::missing(doc, resource, "resource")),
            Some(node) if nvset::value(doc.element(node), SetKind::Meta, "remote-node").is_some() => {
                issues.push(Report::new(RemoteNodeReport::AlreadyGuest { resource_id: resource.into() }));
            }
            Some(_) => {}
        }
        env.settle(issues)?;
        let mut meta = options.clone();
        meta.set("remote-node", name);
        if let Some(node) = primitive {
            nvset::update_first(doc, node, SetKind::Meta, &meta.sorted());
        }
        prepare_host(env, name)
    })?;
    resource::wait_for_state(env, &[resource.into()], wait, Expected::AsConfigured)
}

/// Makes a host a remote node. `connection` is its resource: the id is the node's name, and the agent is ignored.
///
/// # Errors
/// When the request is invalid, or the host cannot be prepared.
pub fn add_remote(
    env: &mut Env<'_>,
    connection: &NewPrimitive,
    address: Option<&str>,
    wait: Wait,
) -> Result<(), Error> {
    let new = NewPrimitive { agent: AGENT.into(), ..connection.clone() };
    let name = &new.id;
    let (members, address) = prelude(env, name, address)?;
    env.check_wait(wait)?;
    env.change(|env, doc| {
        let mut agent = resource::load_agent(env, AGENT)?;
        // The address is not given as a parameter.
        agent.parameters.retain(|parameter| parameter.name != "server");
        let mut issues = Reports::default();
        if new.parameters.has("server") {
            let issue = invalid_options(
                &["server"],
                agent.parameters.iter().map(|parameter| parameter.name.as_str()),
                "resource",
            );
            issues.extend(issue.map(|issue| Report { forceable: false, near: None, ..issue }));
        }
        let known = remotes(doc);
        let is_address_used = members.contains(&address) || known.iter().any(|node| node.address == address);
        if is_address_used {
            issues.push(id_exists(&address));
        }
        let is_name_used = members.contains(name) || known.iter().any(|node| node.name == *name);
        if is_name_used && !(is_address_used && address == *name) {
            issues.push(id_exists(name));
        }
        env.settle(issues)?;
        if let Some(issue) =
            id::exists(doc, name)
                .then(|| id_exists(name))
                .or(invalid_id("resource name", name).into_iter().next())
        {
            return Err(issue.into());
        }
        let primitive = resource::add_primitive(env, doc, &new, &agent)?;
        let mut parameters = new.parameters.clone();
        parameters.set("server", &address);
        if let Some(set) = doc.child(primitive, SetKind::Instance.element()) {
            doc.remove(set);
        }
        nvset::update_first(doc, primitive, SetKind::Instance, &parameters.sorted());
        prepare_host(env, name)
    })?;
    resource::wait_for_state(env, std::slice::from_ref(name), wait, Expected::AsConfigured)
}

/// The resource ids and the names of the nodes with this resource id, name or address. More than one must be forced.
fn lookup(
    env: &mut Env<'_>,
    doc: &Document,
    identifier: &str,
    is_guest: bool,
) -> Result<(Vec<String>, Vec<String>), Error> {
    let is_of_type = |resource: Element<'_>| (find::agent_name(resource) == AGENT) != is_guest;
    let matches = |node: &Remote| {
        [&node.resource, &node.name, &node.address].iter().any(|known| *known == identifier)
            && find::resource(doc, &node.resource).is_some_and(|resource| is_of_type(doc.element(resource)))
    };
    let (ids, mut names): (Vec<String>, Vec<String>) =
        remotes(doc).into_iter().filter(matches).map(|node| (node.resource, node.name)).unzip();
    let issue = match ids.len() {
        0 => Some(Report::new(RemoteNodeReport::NotFound {
            searched_type: if is_guest { "guest" } else { "remote" },
            node: identifier.into(),
        })),
        1 => None,
        _ => Some(Report::forceable(RemoteNodeReport::Ambiguous {
            search_description: identifier.into(),
            result_identifier_list: strings(&ids),
        })),
    };
    env.settle(Reports(issue.into_iter().collect()))?;
    names.sort();
    names.dedup();
    Ok((ids, names))
}

/// Makes a guest node an ordinary resource again. `identifier` is its name, its address or its resource.
///
/// # Errors
/// When there is no such node, or its host cannot be released.
pub fn remove_guest(env: &mut Env<'_>, identifier: &str, wait: Wait) -> Result<(), Error> {
    env.check_wait(wait)?;
    let names = env.change(|env, doc| {
        let (ids, names) = lookup(env, doc, identifier, true)?;
        release_hosts(env, &names)?;
        let resources = ids.iter().filter_map(|id| find::resource(doc, id));
        let sets: Vec<_> = resources
            .flat_map(|resource| nvset::sets(doc.element(resource), SetKind::Meta))
            .map(|set| set.node())
            .collect();
        for set in sets {
            GUEST_OPTIONS.iter().chain(&["remote-node"]).for_each(|name| nvset::set_pair(doc, set, name, ""));
        }
        Ok(names)
    })?;
    env.wait(wait)?;
    forget(env, names)
}

/// Removes a remote node: its connection resource, its key and its service. See [`Delete::no_stop`].
///
/// # Errors
/// When there is no such node, its host cannot be released, or its connection does not stop.
pub fn remove_remote(env: &mut Env<'_>, identifier: &str, no_stop: bool) -> Result<(), Error> {
    if env.store.is_live() {
        let doc = env.load()?;
        let (ids, names) = lookup(env, &doc, identifier, false)?;
        release_hosts(env, &names)?;
        resource::stop_and_remove(env, &Delete { ids, no_stop })?;
        return forget(env, names);
    }
    env.warn(DeleteReport::StopSkipped);
    let names = env.change(|env, doc| {
        let (ids, names) = lookup(env, doc, identifier, false)?;
        env.warn(DeleteReport::CheckSkipped { resource_id_list: ids.clone() });
        release_hosts(env, &names)?;
        env.info(RemoteNodeReport::RemovingResources { id_list: ids.clone() });
        let before = doc.clone();
        let nodes: Vec<_> = ids.iter().filter_map(|id| find::resource(doc, id)).collect();
        cib_model::removal::remove(doc, &nodes);
        removal::report(env, &Removed::between(&before, doc), &ids);
        Ok(names)
    })?;
    forget(env, names)
}
