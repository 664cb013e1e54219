//! Listing, moving and removing virtual IPs, however they were created.

use std::net::IpAddr;

use admin::cluster::conf;
use admin::procedure::{attempt, without};
use admin::resource::{self, Delete, MoveAutoclean, State};
use admin::{Env, Error, property, reports};
use cib_model::resource::{Kind, Resource};
use cib_model::vip::{self, CheckResult, Level, Part, Quorum};
use cib_model::{constraint, nodes, status};
use xml::Document;

use super::apply::{Detail, is_detail, run_all};
use super::layout::{Changes, Layout};
use super::ownership::exclusive_parts;
use super::{QuorumRule, Request, SETTLE, Step, fast, place, preference, quorum};

reports! {
    pub(super) enum ManageReport {
        Unknown { name: String } = Other("There is no virtual IP '{name}'; 'relevo vip list' shows them"),
        UnknownNode { name: String, nodes: String } = Other("'{name}' is not one of the nodes {nodes}"),
        Unhealthy { node: String, problem: String } = Other("The address would not stay on {node}: {problem}"),
        Preferred { node: String } = Other("The address would return to {node}, which it prefers. To move it, first run 'relevo vip convert'"),
        Maintenance = Other("The cluster is in maintenance mode, so it starts and stops nothing. To end that: pcs property set maintenance-mode=false"),
        StillFast = Other("The fast token timeout still applies. To end it: {}", ::status::Remedy::ResetTokenTimeout),
        RemovedAddress { ip: String, id: String, others: String } = Other("Removed {ip} from {id}, which keeps {others}"),
        Removed { id: String, addresses: String } = Other("Removed {id} ({addresses})"),
        RemovedRest { ids: String } = Other("Removed {ids}"),
        ServiceKept { id: String } = Other(
            "The cluster still runs {id}: it restarts the unit, and stops it in standby and with the cluster. To run it yourself, \
             use 'pcs resource unmanage {id} --monitor'. To stop it on all nodes and remove it, use 'pcs resource delete {id}'"
        ),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VirtualIp {
    pub id: String,
    pub addresses: Vec<IpAddr>,
    /// Where it is active.
    pub nodes: Vec<String>,
    /// Each node with its problems; empty if the address has no checks.
    pub health: Vec<(String, Vec<String>)>,
    /// What keeps it from following its checks, and the parts that have failed.
    pub warnings: Vec<String>,
    /// The command that defines it, without secrets; `None` for a plain IPaddr2 resource.
    pub command: Option<String>,
    /// `None` for a plain IPaddr2 resource.
    pub quorum: Option<Quorum>,
}

fn addresses(cib: &Document) -> impl Iterator<Item = (Resource<'_>, IpAddr)> {
    let found = Resource::all(cib).filter(|resource| resource.agent().kind == agents::ipaddr2::AGENT.name);
    found.filter_map(|resource| Some((resource, resource.parameter("ip")?.parse().ok()?)))
}

pub(super) fn with_address(cib: &Document, ip: IpAddr) -> Option<Resource<'_>> {
    addresses(cib).find(|(_, own)| *own == ip).map(|(resource, _)| resource)
}

/// The IP of an address that is written as `IP[/PREFIX][@INTERFACE]`.
pub fn ip_of(address: &str) -> Option<IpAddr> {
    address.split(['/', '@']).next()?.parse().ok()
}

/// The resource of the address that is given by itself or by the id of that resource.
fn address_named<'a>(cib: &'a Document, name: &str) -> Option<(Resource<'a>, IpAddr)> {
    addresses(cib).find(|(resource, ip)| resource.id() == name || Some(*ip) == ip_of(name))
}

/// The id of the virtual IP with this id or address, and its parts unless it is a plain IPaddr2 resource.
pub(super) fn find<'a>(
    cib: &'a Document,
    name: &str,
) -> Result<(&'a str, Option<vip::VirtualIp<'a>>), Error> {
    let address = address_named(cib, name).map(|(resource, _)| resource.id());
    if let Some(vip) = vip::find(cib, address.unwrap_or(name)) {
        return Ok((vip.id, Some(vip)));
    }
    address.map(|id| (id, None)).ok_or_else(|| Error::failed(ManageReport::Unknown { name: name.into() }))
}

pub(super) fn require_no_maintenance(cib: &Document) -> Result<(), Error> {
    if property::in_effect(cib).is_on("maintenance-mode") {
        Err(Error::failed(ManageReport::Maintenance))
    } else {
        Ok(())
    }
}

/// The node with this name, or the only one with this short name.
pub(super) fn node_named(nodes: &[String], name: &str) -> Result<String, Error> {
    let short: Vec<&String> = nodes.iter().filter(|node| node.split('.').next() == Some(name)).collect();
    match short[..] {
        _ if nodes.iter().any(|node| node == name) => Ok(name.into()),
        [node] => Ok(node.clone()),
        _ => Err(Error::failed(ManageReport::UnknownNode { name: name.into(), nodes: nodes.join(", ") })),
    }
}

pub(super) fn problems(cib: &Document, node: &str, vip: &vip::VirtualIp<'_>) -> Vec<String> {
    if !status::is_member(cib, node) {
        return vec!["offline".into()];
    }
    if nodes::all(cib).any(|one| one.name() == Some(node) && one.flag("standby")) {
        return vec!["in standby".into()];
    }
    let mut all: Vec<String> = vip.results(node).iter().filter_map(CheckResult::problem).collect();
    all.dedup();
    all
}

fn warnings(cib: &Document, state: &State, vip: &vip::VirtualIp<'_>) -> Vec<String> {
    let leader = vip.leader.id();
    let mut all = Vec::new();

    let has_failed =
        |node: &String| vip.results(node).iter().any(|result| result.level == Some(Level::Failed));
    let healthy = nodes::members(cib).into_iter().find(|node| problems(cib, node, vip).is_empty());
    let own = vip.constraints();
    let others = constraint::all(cib)
        .filter(|one| one.kind() != constraint::Kind::Order && own.iter().all(|own| own.id() != one.id()));
    let others: Vec<&str> = others
        .filter(|one| vip.members.iter().any(|(_, member)| one.mentions(member.id())))
        .map(|one| one.id())
        .collect();

    if !state.is_managed(leader) {
        all.push("it is unmanaged or in maintenance mode, so it does not move".into());
    } else if let Some(node) = healthy
        && !others.is_empty()
        && !vip.leader.is_disabled()
        && cib.root_element().attr("have-quorum").is_none_or(base::is_true)
        && state.active(leader).started.iter().all(has_failed)
    {
        all.push(format!(
            "{node} is healthy, but a constraint overrides health: {} (relevo why {leader})",
            others.join(", ")
        ));
    }

    for (part, member) in &vip.members {
        let id = member.id();
        let is_missing = *part != Part::Marker && state.working(id).is_empty();
        match status::failure_reason(cib, id) {
            Some(reason) if is_missing || *part == Part::Hook => {
                all.push(format!("{id} has failed: {reason}"))
            }
            None if is_missing && !state.working(leader).is_empty() => {
                all.push(format!("{id} is not running"))
            }
            _ => {}
        }
    }
    for node in nodes::members(cib).iter().filter(|node| status::is_member(cib, node)) {
        all.extend(
            vip.results(node)
                .iter()
                .filter_map(|result| Some(format!("{node}: {}", result.label(result.warning?)))),
        );
    }
    if let Some(node) = vip.overridden_preference() {
        all.push(format!(
            "it was moved by hand, and does not return to {node} until 'relevo vip move {} --undo'",
            vip.id
        ));
    }
    if vip.is_legacy {
        all.push(
            "stickiness can outweigh its checks; once all nodes are upgraded, run 'relevo vip convert'"
                .into(),
        );
    }
    all
}

pub fn list(cib: &Document) -> Vec<VirtualIp> {
    let state = State::of(cib);
    let managed = vip::all(cib);
    let rules = quorum::present_rules(cib);

    let mut all = Vec::new();
    for (resource, ip) in addresses(cib) {
        let id = resource.id();
        let nodes = state.active(id).started.into_iter().collect();
        match managed.iter().find(|vip| vip.parts(Part::Address).any(|address| address.id() == id)) {
            Some(vip) if vip.leader.id() != id => {}
            Some(vip) => all.push(VirtualIp {
                id: vip.id.into(),
                addresses: vip.addresses().map(|(_, ip)| ip).collect(),
                nodes,
                health: nodes::members(cib)
                    .iter()
                    .map(|node| (node.clone(), problems(cib, node, vip)))
                    .collect(),
                warnings: warnings(cib, &state, vip),
                command: Some(Request::of(vip).shown_command()),
                quorum: Some(rules.of(vip)),
            }),
            None => all.push(VirtualIp {
                id: id.into(),
                addresses: vec![ip],
                nodes,
                health: Vec::new(),
                warnings: Vec::new(),
                command: None,
                quorum: None,
            }),
        }
    }
    all
}

/// Moves a virtual IP to this node or to the best other one, and leaves no constraint. Unless that is its preferred node, the
/// preference stays overridden. Returns its id.
///
/// # Errors
/// If the address would not stay there.
pub fn move_to(env: &mut Env<'_>, name: &str, node: Option<&str>) -> Result<String, Error> {
    let cib = env.load()?;
    let (id, vip) = find(&cib, name)?;
    let leader = vip.as_ref().map_or(id, |vip| vip.leader.id());
    let node = node.map(|name| node_named(&nodes::names(&cib), name)).transpose()?;
    let holders = State::of(&cib).active(leader).started;
    let preferred = vip.as_ref().filter(|vip| !vip.is_legacy).and_then(vip::VirtualIp::preferred_node);
    if let Some(node) = node.as_ref().filter(|node| holders.contains(*node)) {
        if let Some(preferred) = preferred {
            preference::save_override(env, id, preferred != node)?;
        }
        return Ok(id.into());
    }

    require_no_maintenance(&cib)?;
    resource::forecast::require_no_pending_fencing(&cib)?;
    if let Some(vip) = &vip {
        if let Some(node) = &node {
            let found = problems(&cib, node, vip);
            if holders.iter().any(|holder| problems(&cib, holder, vip).len() < found.len()) {
                return Err(Error::failed(ManageReport::Unhealthy {
                    node: node.clone(),
                    problem: found.join("; "),
                }));
            }
        }
        if let Some(node) = vip
            .preferred_node()
            .filter(|node| vip.is_legacy && holders.contains(*node) && problems(&cib, node, vip).is_empty())
        {
            return Err(Error::failed(ManageReport::Preferred { node: node.into() }));
        }
    }

    let request = MoveAutoclean { id: leader.into(), node, wait: SETTLE, ..MoveAutoclean::default() };
    let run = |env: &mut Env<'_>| without(env, is_detail, |env| resource::move_autoclean(env, &request));
    let Some(preferred) = preferred else { return run(env).map(|()| id.into()) };

    let was_overridden = vip.as_ref().and_then(vip::VirtualIp::overridden_preference).is_some();
    preference::save_override(env, id, true)?;
    if let Err(error) = run(env) {
        attempt(env, |env| preference::save_override(env, id, was_overridden));
        return Err(error);
    }

    if State::of(&env.load()?).active(leader).started.contains(preferred) {
        preference::save_override(env, id, false)?;
    }
    Ok(id.into())
}

fn listed<'a>(addresses: impl Iterator<Item = (Resource<'a>, IpAddr)>) -> String {
    addresses.map(|(_, ip)| ip.to_string()).collect::<Vec<_>>().join(", ")
}

/// Removes one of several addresses, as `relevo vip add` with the others would, but without asking the nodes.
pub(super) fn remove_address(
    env: &mut Env<'_>,
    cib: &Document,
    vip: &vip::VirtualIp<'_>,
    ip: IpAddr,
) -> Result<(), Error> {
    let mut request = Request::of(vip);
    request.addresses.retain(|address| ip_of(address) != Some(ip));
    let mut wanted = request.wanted()?;
    // A service that the administrator has deleted, or runs in another way, must not be added again.
    let is_cloned =
        |unit: &&str| vip::with_unit(cib, unit).is_some_and(|service| service.outermost().is(Kind::Clone));
    wanted.unit = wanted.unit.filter(is_cloned);

    let layout = Layout {
        id: vip.id,
        wanted: &wanted,
        places: wanted.addresses.iter().map(|address| place::as_configured(vip, address)).collect(),
        preferred: request.preferred(),
        saved_token: fast::saved_by(vip).unwrap_or_default().into(),
        has_fencing: property::in_effect(cib).is_on("fencing-enabled"),
        quorum: QuorumRule::stored_for(vip),
        is_unit_running: true,
        role_checks: Vec::new(),
        postponed_checks: Vec::new(),
        converted: None,
    };
    let mut changes = Changes::default();
    layout.build(&mut cib.clone(), &mut changes)?;

    let edits = changes.preparation.into_iter().chain(changes.main);
    let steps = Vec::from_iter(edits.map(Step::Edit).chain([Step::Delete(changes.obsolete)]));
    run_all(env, &steps, Detail::Brief, &mut Vec::new())?;

    let others = listed(vip.addresses().filter(|(_, own)| *own != ip));
    env.info(ManageReport::RemovedAddress { ip: ip.to_string(), id: vip.id.into(), others });
    Ok(())
}

/// Removes the named address. If that is the last one, or if `name` is the id of a virtual IP, removes the virtual IP with all
/// its parts, or what is left of one. Its service may have other clients, and keeps running.
///
/// # Errors
/// If there is no such virtual IP, or it does not stop.
pub fn remove(env: &mut Env<'_>, name: &str) -> Result<(), Error> {
    let cib = env.load()?;
    let (id, vip) = match find(&cib, name) {
        Err(_) if !exclusive_parts(&cib, name).is_empty() => (name, None),
        found => found?,
    };
    if env.store.is_live() {
        require_no_maintenance(&cib)?;
    }
    if vip::file::governed(&cib).contains(id) {
        crate::file::require_not_followed(env)?;
    }

    if let Some(vip) = vip.as_ref().filter(|vip| vip.id != name && vip.addresses().count() > 1)
        && let Some((_, ip)) = address_named(&cib, name)
    {
        return remove_address(env, &cib, vip, ip);
    }

    if env.store.is_live() {
        // This is first because only the address remembers the earlier timeout.
        let conf = conf::find(env.paths)?;
        let restore = vip.as_ref().and_then(|vip| fast::end(&cib, conf.as_ref(), vip));
        if !attempt(env, |env| run_all(env, restore.as_slice(), Detail::Commands, &mut Vec::new())) {
            env.warn(ManageReport::StillFast);
        }
    }

    let mut ids: Vec<String> = exclusive_parts(&cib, id).iter().map(|part| part.id().into()).collect();
    if ids.is_empty() {
        ids.push(id.into());
    }
    let request = Delete { ids, ..Delete::default() };
    without(env, is_detail, |env| resource::delete(env, &request))?;

    let addresses =
        listed(addresses(&cib).filter(|(resource, _)| request.ids.iter().any(|id| id == resource.id())));
    if addresses.is_empty() {
        env.info(ManageReport::RemovedRest { ids: request.ids.join(", ") });
    } else {
        env.info(ManageReport::Removed { id: id.into(), addresses });
    }

    if let Some(service) = vip.and_then(|vip| vip::with_unit(&cib, vip.unit()?)) {
        env.info(ManageReport::ServiceKept { id: service.id().into() });
    }
    Ok(())
}
