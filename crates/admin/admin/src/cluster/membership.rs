//! Adding nodes to an existing cluster and removing them. The cluster may be running.

use cib_model::nodes::{Remote, remotes};
use corosync_conf::{Section, address_key};
use pacemaker_client::{Cib, Place};
use serde_json::json;
use xml::Document;

use super::admission::{self, Admission};
use super::conf::{self, Nameless};
use super::plan::{self, IpVersion};
use super::{
    HostCheckReport, NewNode, Origin, PlanReport, Progress, Startup, destroy, hosts, services, setup,
};
use crate::dry_run::{self, Event};
use crate::quorum_state::{self, Loss};
use crate::remote::{self, Body, File, Host, Remedy, Skip, Step};
use crate::report::common::node_not_found;
use crate::report::strings;
use crate::report::{plural, quoted_list};
use crate::{
    Env, Error, Report, Reports, booth, daemon_calls, host, procedure, program, qdevice, reports, sbd,
};

reports! {
    pub enum MembershipReport {
        RemoteNodesUnknown = CibLoadErrorGetNodesForValidation(
            "The CIB cannot be read, so conflicts with guest and remote nodes cannot be detected"
        ),
        NameInUse { name_list: Vec<String> } =
            NodeNamesAlreadyExist("Node name {} is already used by existing nodes; please, use other name", quoted_list(name_list)),
        SbdNotUsed { node: String, options: Vec<String> } = SbdNotUsedCannotSetSbdOptions(
            "SBD option(s) {} cannot be set for node '{node}', because this cluster does not use SBD", quoted_list(options)
        ),
        TieBreaker { node: String, node_id: String } = NodeUsedAsTieBreaker(
            "Node '{node}' (id '{node_id}') is the quorum device's tie breaker. Before removing it, choose \
             another node with 'pcs quorum device update model tie_breaker=<node id>'"
        ),
        NoNodesLeft = CannotRemoveAllClusterNodes("No nodes would be left in the cluster"),
        NoRemainingNodeOnline = UnableToConnectToAnyRemainingNode("Unable to connect to any remaining cluster node"),
        RemainingNodesOffline { node_list: Vec<String> } = UnableToConnectToAllRemainingNode(
            "The new corosync.conf cannot be sent to the unreachable node{0} {1}. When contact is restored, \
             run 'pcs cluster sync' on a node that is online now", plural(node_list.len()), quoted_list(node_list)
        ),
        QuorumLoss = CorosyncQuorumWillBeLost("This action will cause a loss of the quorum"),
        QuorumUnknown { reasons: Vec<String> } = CorosyncQuorumLossUnableToCheck(
            "Unable to determine whether this action will cause a loss of the quorum ({})", reasons.join("; ")
        ),
        RemovedNodesOffline { node_list: Vec<String> } = NodesToRemoveUnreachable(
            "The cluster configuration remains on the removed node(s) {}, which did not respond and can run resources \
             beside the cluster. Run 'pcs cluster destroy' there.",
            quoted_list(node_list)
        ),
        PacemakerRefused { node_list_to_remove: Vec<String>, reason: String } =
            NodeRemoveInPacemakerFailed("Unable to remove node(s) {} from pacemaker: {reason}", quoted_list(node_list_to_remove)),
        StoredCibRefused { reason: String } = Other("Unable to remove nodes from the CIB: {reason}"),
        StillInCluster { node: String } = NodeToClearIsStillInCluster(
            "node '{node}' seems to be still in the cluster; remove it with 'pcs cluster node remove' first"
        ),
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AddNode {
    pub node: NewNode,
    /// For a cluster with SBD only, as are `devices`.
    pub watchdog: Option<String>,
    pub devices: Vec<String>,
    pub no_watchdog_validation: bool,
    pub startup: Startup,
}

/// The remote and guest nodes, whose names and addresses a member must not use.
pub(super) fn remote_nodes(cib: Option<&Document>, issues: &mut Reports) -> Vec<Remote> {
    cib.map(remotes).unwrap_or_else(|| {
        issues.push(Report::forceable(MembershipReport::RemoteNodesUnknown));
        Vec::new()
    })
}

/// `used`: the names and addresses of remote and guest nodes.
fn check_new(conf: &Section, used: &[String], new: &NewNode, issues: &mut Reports) {
    if conf.node_names().any(|name| name == new.name) || used.contains(&new.name) {
        issues.push(Report::new(MembershipReport::NameInUse { name_list: vec![new.name.clone()] }));
    }
    let links = conf.links();
    let (count, actual_count) = (links.len(), new.addresses.len());
    if actual_count != count {
        let node_name = new.name.clone();
        issues.push(Report::new(PlanReport::AddressCount {
            node_name,
            actual_count,
            min_count: count,
            max_count: count,
        }));
    }
    let is_in_use = |address: &&String| {
        used.contains(address)
            || conf.nodes().flat_map(|node| node.addresses()).any(|(_, known)| known == *address)
    };
    let address_list = strings(new.addresses.iter().filter(is_in_use));
    if !address_list.is_empty() {
        issues.push(Report::new(PlanReport::AddressesInUse { address_list }));
    }
    if actual_count == count {
        for (link, address) in links.into_iter().zip(&new.addresses) {
            let of_others = conf.nodes().find_map(|node| IpVersion::of(node.address(link)?));
            issues.extend(plan::check_version(
                address,
                of_others.or(IpVersion::required_by(conf)),
                Some(&link.to_string()),
            ));
        }
        plan::check_nodes(std::slice::from_ref(new), conf.transport(), issues);
    }
}

fn check_without_sbd(request: &AddNode) -> Option<Report> {
    let given =
        [(!request.devices.is_empty()).then_some("device"), request.watchdog.as_ref().map(|_| "watchdog")];
    let options = strings(given.into_iter().flatten());
    (!options.is_empty())
        .then(|| Report::new(MembershipReport::SbdNotUsed { node: request.node.name.clone(), options }))
}

/// Appends a node with the lowest free id. A node that is listed already keeps its id, and gets the new addresses.
fn insert(conf: &mut Section, new: &NewNode) {
    let links = conf.links();
    if let Some(node) = conf.nodes_mut().find(|node| node.value("name") == Some(&new.name)) {
        for (link, address) in links.into_iter().zip(&new.addresses) {
            node.set(&address_key(link), address);
        }
        return;
    }

    let is_free = |id: &usize| conf.nodes().all(|node| node.id() != Some(&id.to_string()));
    let node = plan::node_section(new, (1..).find(is_free).unwrap_or_default(), links);
    conf.ensure("nodelist").sections.push(node);
    conf.update_two_node();
}

/// The cluster's corosync.conf without these nodes.
fn without(conf: &Section, names: &[String]) -> Section {
    let mut conf = conf.clone();
    for list in conf.sections.iter_mut().filter(|section| section.name == "nodelist") {
        list.sections.retain(|node| !names.iter().any(|name| node.value("name") == Some(name)));
    }
    conf.prune();
    conf.update_two_node();
    conf
}

/// What is known about a host that is to become a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Applicant {
    /// It must not be listed, nor belong to any cluster.
    Unknown,
    /// It may be listed, and the caller has verified that its cluster configuration may be erased.
    Verified,
}

/// Adds a known host to the cluster.
///
/// # Errors
/// When the node conflicts with another, the host is unfit, or a step fails on a host. The members then keep their
/// configuration.
pub fn add_node(env: &mut Env<'_>, request: &AddNode) -> Result<(), Error> {
    let origin = Origin::local(env)?;
    admit(env, &origin, request, Applicant::Unknown)
}

/// Adds a known host to the cluster of `origin`, or admits one of its nodes again.
///
/// # Errors
/// As [`add_node`].
pub fn admit(
    env: &mut Env<'_>,
    origin: &Origin,
    request: &AddNode,
    applicant: Applicant,
) -> Result<(), Error> {
    let mut conf = origin.conf.clone();
    let (mut new, mut issues) = (request.node.clone(), Reports::default());
    let host = host::known(env.paths)?.hosts.remove(&new.name);
    match &host {
        None => issues.push(host::not_authenticated(&new.name)),
        Some(host) if new.addresses.is_empty() => {
            new.addresses = admission::default_addresses(env, &conf, host)?;
            env.info(HostCheckReport::DefaultAddress {
                host_name: host.name.clone(),
                address: new.addresses.join("', '"),
            });
        }
        Some(_) => {}
    }

    let is_return = applicant == Applicant::Verified && conf.node_names().any(|name| name == new.name);
    let others = if is_return { without(&conf, std::slice::from_ref(&new.name)) } else { conf.clone() };
    let remotes = remote_nodes(origin.cib.as_ref(), &mut issues);
    let used: Vec<String> = remotes.into_iter().flat_map(|node| [node.name, node.address]).collect();
    check_new(&others, &used, &new, &mut issues);
    let joining = sbd::Joining::new(env.paths, request, &mut issues)?;
    if joining.is_none() {
        issues.extend(check_without_sbd(request));
    }
    issues.extend(request.startup.check());
    if !is_return {
        issues.extend(admission::check_quorum(origin));
    }
    let qnetd = qdevice::client::server(env.paths, &conf)?;
    issues.extend(
        qnetd.iter().filter(|server| server.token.is_empty()).map(|server| host::not_known(&server.name)),
    );
    let members = origin.present(&conf::hosts(env, &others, Nameless::Refused)?);
    let Some(host) = host else { return env.settle(issues) };
    let new_hosts = [host.clone()];
    hosts::check(env, &new_hosts, &mut issues)?;
    if applicant == Applicant::Verified {
        issues.0.retain(|issue| !issue.kind().is_some_and(HostCheckReport::is_about_use));
    }
    if request.startup.start && issues.0.iter().all(|issue| issue.forceable || !issue.is_error()) {
        admission::check_addresses(env, &host, &new, &mut issues)?;
    }
    if let Some(joining) = &joining {
        joining.check(env, &new_hosts, &mut issues)?;
    }
    let booth_files = booth::sync::all_files(env, &mut issues);
    env.settle(issues)?;
    let files = origin.files(env.paths)?;
    let members = remote::online(env, &members, Skip::Absent)?;
    insert(&mut conf, &new);
    let is_readdressed = is_return && conf != origin.conf;
    let must_be_stopped = sbd::add_tie_breaker(env, &mut conf)?;
    if must_be_stopped {
        conf::require_stopped(env, &members)?;
    }

    // A CIB left from another cluster would replace this cluster's if its version is higher.
    destroy::wipe(env, &new_hosts)?;
    dry_run::expect(Event::Added(new.name.clone()));
    // The new node's copy may have the higher version and replace all others, so it gets the tokens of all hosts.
    let all_known: Vec<Host> = host::known(env.paths)?.hosts.into_values().collect();
    setup::send_tokens(env, &new_hosts, &all_known)?;
    if let Some(server) = &qnetd {
        qdevice::client::set_up_certificates(env, server, &conf, &new_hosts, Remedy::NodeNotAdded)?;
    }
    match &joining {
        Some(joining) => joining.set_up(env, &new_hosts)?,
        // SBD left from another cluster would reset the node in this one.
        None => sbd::switch(env, &new_hosts, false)?.require(Step::ManageService, Remedy::RepeatWithForce)?,
    }
    booth::sync::send_all(env, &new_hosts, booth_files)?;
    if files.iter().all(|(file, _)| *file != File::Settings) {
        // Permissions left from another cluster would spread to all nodes.
        remote::remove_file(env, &new_hosts, File::Settings, Remedy::RepeatWithForce)?;
    }
    if !files.is_empty() {
        remote::send_files(env, &new_hosts, &files, Remedy::RepeatWithForce)?;
    }
    // corosync.conf comes last, because from then on the node counts as a member.
    Admission {
        host: &host,
        members: &members,
        before: &origin.conf,
        between: is_readdressed.then_some(&others),
        after: &conf,
        is_cluster_stopped: must_be_stopped,
    }
    .run(env, request.startup)
}

/// The node that the quorum device prefers in a tie must stay.
fn check_tie_breaker(conf: &Section, leaving: &[String]) -> Option<Report> {
    let id = conf.quorum_device()?.value_in("net", "tie_breaker")?;
    let node = conf.nodes().find(|node| node.id() == Some(id))?.name()?.to_string();
    leaving.contains(&node).then(|| Report::new(MembershipReport::TieBreaker { node, node_id: id.into() }))
}

/// Removes nodes from the cluster, destroys the cluster on them, and ends their access.
///
/// # Errors
/// When a node is unknown, none would be left, quorum would be lost (forceable), or a step fails on a remaining node.
pub fn remove_nodes(env: &mut Env<'_>, names: &[String]) -> Result<(), Error> {
    let origin = Origin::local(env)?;
    dismiss(env, &origin, names)
}

/// Removes nodes from the cluster of `origin`.
///
/// # Errors
/// As [`remove_nodes`].
pub fn dismiss(env: &mut Env<'_>, origin: &Origin, names: &[String]) -> Result<(), Error> {
    let conf = &origin.conf;
    let members = conf::hosts(env, conf, Nameless::Refused)?;
    let mut issues = Reports::default();
    for name in names.iter().filter(|name| !conf.node_names().any(|known| known == *name)) {
        issues.push(node_not_found(name).meant(name, conf.node_names()));
    }
    issues.extend(check_tie_breaker(conf, names));
    let (leaving, remaining): (Vec<Host>, Vec<Host>) =
        members.iter().cloned().partition(|host| names.contains(&host.name));
    if remaining.is_empty() {
        issues.push(Report::new(MembershipReport::NoNodesLeft).try_next("pcs cluster destroy --all"));
    }
    env.settle(issues)?;
    remote::require_cluster_scope(env)?;
    let online = remote::responding(env, &origin.present(&members), Skip::Absent)?;
    let (staying, offline): (Vec<Host>, Vec<Host>) =
        remaining.into_iter().partition(|host| online.contains(host));
    if staying.is_empty() {
        return Err(Report::new(MembershipReport::NoRemainingNodeOnline).into());
    }
    let mut issues = Reports::default();
    if !offline.is_empty() {
        // They count the votes of the removed nodes until they get the new file.
        issues.push(Report::warning(MembershipReport::RemainingNodesOffline {
            node_list: remote::names(&offline),
        }));
    }
    match quorum_state::loss_without(env, names, &online)? {
        Loss::No => {}
        _ if !origin.needs_quorum => {}
        Loss::Yes => issues.push(Report::forceable(MembershipReport::QuorumLoss)),
        Loss::Unknown(reasons) => issues.push(Report::forceable(MembershipReport::QuorumUnknown { reasons })),
    }
    env.settle(issues)?;

    let mut conf = without(conf, names);
    let must_be_stopped = sbd::add_tie_breaker(env, &mut conf)?;
    if must_be_stopped {
        conf::require_stopped(env, &staying)?;
    }
    let reached = Vec::from_iter(leaving.iter().filter(|host| online.contains(host)).cloned());
    destroy_leaving(env, leaving, &online)?;
    conf::distribute(env, &conf, &staying)?;

    // From here on the command cannot be repeated, so no later failure may skip this.
    let remaining = conf.node_labels();
    procedure::attempt(env, |env| {
        for gap in host::end_access(env, &remaining, names)? {
            env.warn(gap);
        }
        host::release(env, &reached, &remaining)
    });

    if !must_be_stopped {
        conf::reload_on(env, &staying)?;
    }
    remove_from_cib_on(env, &staying, names)
}

fn destroy_leaving(env: &mut Env<'_>, leaving: Vec<Host>, online: &[Host]) -> Result<(), Error> {
    // A host that has not responded before would only cause another timeout.
    let (leaving, offline): (Vec<Host>, Vec<Host>) =
        leaving.into_iter().partition(|host| online.contains(host));
    if !leaving.is_empty() {
        env.info(Progress::Destroying { host_name_list: remote::names(&leaving) });
    }
    let mut node_list = remote::names(&offline);
    let calls = remote::calls(&leaving, "remote/cluster_destroy", &Body::None, services::stop_timeout(env));
    remote::call_each(env, calls, |env, node, reply| match reply {
        Ok(_) => env.info(Progress::Destroyed { node }),
        Err(error) => {
            node_list.push(node);
            env.report(error.warning());
        }
    })?;
    if !node_list.is_empty() {
        env.warn(MembershipReport::RemovedNodesOffline { node_list });
    }
    Ok(())
}

/// Makes these hosts forget former nodes.
///
/// # Errors
/// When a host does not answer, or its Pacemaker refuses.
pub fn remove_from_cib_on(env: &mut Env<'_>, hosts: &[Host], names: &[String]) -> Result<(), Error> {
    let body = Body::data_json(&json!({ "node_list": names }));
    let mut refusals = Vec::new();
    let outcome = remote::fan_out(
        env,
        hosts,
        "remote/remove_nodes_from_cib",
        |_| body.clone(),
        |_, node, text| {
            let response = remote::json(text);
            if response["code"] != "success" {
                refusals.push(format!(
                    "{node}: {}",
                    response["message"].as_str().unwrap_or("Invalid format of response")
                ));
            }
        },
    )?;
    outcome.require(Step::RemoveNodeFromCib, Remedy::ClearNode)?;
    if refusals.is_empty() {
        return Ok(());
    }
    let refused = MembershipReport::PacemakerRefused {
        node_list_to_remove: names.to_vec(),
        reason: refusals.join("; "),
    };
    Err(Error::Failed(Report::new(refused).try_next("crm_node --force --remove NODE")))
}

/// Removes a node that has left the cluster for good from Pacemaker's caches and from the CIB.
///
/// # Errors
/// When the node is still configured (forceable), or Pacemaker refuses.
pub fn clear_node(env: &mut Env<'_>, name: &str) -> Result<(), Error> {
    env.need_live()?;
    let is_member = conf::members_if_any(env.paths)?.iter().any(|member| member == name);
    if remotes(&env.load()?).iter().any(|node| node.name == name) || is_member {
        env.settle(Reports(vec![Report::forceable(MembershipReport::StillInCluster { node: name.into() })]))?;
    }
    purge(name)
}

/// The same for former remote and guest nodes, as far as the CIB has an entry for them.
///
/// # Errors
/// When Pacemaker refuses.
pub fn forget_nodes(env: &mut Env<'_>, names: &[String]) -> Result<(), Error> {
    let cib = env.load()?;
    names
        .iter()
        .filter(|name| !entries(&cib, std::slice::from_ref(name)).is_empty())
        .try_for_each(|name| purge(name))
}

/// The `node` and `node_state` elements of these nodes.
fn entries(cib: &Document, names: &[String]) -> Vec<xml::NodeId> {
    let all =
        cib.root_element().descendants().filter(|element| matches!(element.name(), "node" | "node_state"));
    all.filter(|entry| names.iter().any(|name| entry.attr("uname") == Some(name)))
        .map(xml::Element::id)
        .collect()
}

/// The part of [`remove_nodes`] that runs on each remaining node, whether or not Pacemaker is running there.
///
/// # Errors
/// When Pacemaker refuses, or the stored CIB cannot be changed.
pub fn remove_nodes_from_cib(env: &mut Env<'_>, names: &[String]) -> Result<(), Error> {
    if env.local_node().is_ok() {
        return names.iter().try_for_each(|name| purge(name));
    }
    // Pacemaker is stopped, and would bring the nodes back at its next start.
    let file = env.paths.cib_dir.join("cib.xml");
    if !file.exists() {
        return Ok(());
    }
    let refused = |error: pacemaker_client::Error| {
        Error::failed(MembershipReport::StoredCibRefused { reason: error.explained() })
    };
    let mut cib = Cib::open("pcs", &Place::File(file)).map_err(refused)?;
    let before = cib.query(None, 0).map_err(refused)?;
    let mut after = before.clone();
    entries(&before, names).into_iter().for_each(|entry| after.remove(entry));
    daemon_calls::change_stored(&mut cib, &before, &after).map_err(refused)
}

/// Runs the installed `crm_node`, which matches the running Pacemaker even if that is upstream's.
fn purge(name: &str) -> Result<(), Error> {
    let output = program::output(sys::Spawn::new("crm_node").args(["--force", "--remove", name]));
    let output = output.map_err(|error| program::failed("crm_node", &error))?;
    if output.code == 0 {
        return Ok(());
    }
    let reason = output.stderr.trim().into();
    Err(Error::failed(MembershipReport::PacemakerRefused { node_list_to_remove: vec![name.into()], reason }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str = "totem {\n    transport: knet\n}\n\nnodelist {\n    node {\n        ring0_addr: 127.0.0.1\n        \
                        ring2_addr: 127.0.1.1\n        name: n1\n        nodeid: 1\n    }\n\n    node {\n        ring0_addr: \
                        127.0.0.3\n        ring2_addr: 127.0.1.3\n        name: n3\n        nodeid: 3\n    }\n}\n\nquorum {\n    \
                        provider: corosync_votequorum\n    two_node: 1\n}\n";

    fn new(name: &str, addresses: &[&str]) -> NewNode {
        NewNode { name: name.into(), addresses: strings(addresses) }
    }

    #[test]
    fn a_new_node_takes_the_free_id_and_the_existing_links() {
        let mut conf = Section::parse(CONF).unwrap();
        insert(&mut conf, &new("n2", &["127.0.0.2", "127.0.1.2"]));
        let text = conf.text();
        let node = "    node {\n        ring0_addr: 127.0.0.2\n        ring2_addr: 127.0.1.2\n        name: n2\n        nodeid: 2\n";
        assert!(text.contains(node) && !text.contains("two_node"), "{text}");
    }

    #[test]
    fn conflicts_of_a_new_node() {
        let conf = Section::parse(CONF).unwrap();
        let found = |node: NewNode, devices: &[&str]| -> Vec<String> {
            let mut issues = Reports::default();
            check_new(&conf, &["guest".into()], &node, &mut issues);
            issues.extend(check_without_sbd(&AddNode {
                node,
                devices: strings(devices),
                ..AddNode::default()
            }));
            issues.0.iter().map(Report::to_string).collect()
        };
        assert_eq!(found(new("n2", &["127.0.0.2", "127.0.1.2"]), &[]), Vec::<String>::new());
        assert_eq!(
            found(new("n3", &["127.0.0.3"]), &["/dev/x"]),
            [
                "Node name 'n3' is already used by existing nodes; please, use other name",
                "2 addresses must be specified for a node, 1 address specified for node 'n3'",
                "Node address '127.0.0.3' is already used by existing nodes; please, use other address",
                "SBD option(s) 'device' cannot be set for node 'n3', because this cluster does not use SBD",
            ]
        );
        assert_eq!(
            found(new("n2", &["127.0.0.2", "::1"]), &[]),
            ["Address '::1' cannot be used in link '2' because the link uses IPv4 addresses"]
        );
        assert_eq!(found(new("guest", &["127.0.0.2", "127.0.1.2"]), &[]).len(), 1);
    }
}
