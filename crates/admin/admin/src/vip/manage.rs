//! Listing, moving and removing virtual IPs, however they were created.

use std::net::IpAddr;

use agents::healthcheck::{Level, reason_attribute};
use cib_model::resource::Resource;
use cib_model::{nodes, status};
use xml::Document;

use super::apply::is_detail;
use super::{SETTLE, layout};
use crate::procedure::without;
use crate::resource::{self, Delete, MoveAutoclean, State};
use crate::{Env, Error, reports};

reports! {
    enum ManageReport {
        Unknown { name: String } = Other("There is no virtual IP '{name}'; 'relevo vip list' shows them"),
        UnknownNode { name: String, nodes: String } = Other("'{name}' is not one of the nodes {nodes}"),
        Unhealthy { node: String, problem: String } = Other("The address would not stay on {node}: {problem}"),
        Removed { ids: String } = Other("Removed {ids}"),
        ServiceKept { id: String } = Other("The cluster still runs {id}. To stop and remove it: pcs resource delete {id}"),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VirtualIp {
    pub id: String,
    pub ip: IpAddr,
    /// Where it is active.
    pub nodes: Vec<String>,
    /// Each node with its problems; empty if the address has no checks.
    pub health: Vec<(String, Vec<String>)>,
}

fn addresses(cib: &Document) -> impl Iterator<Item = (Resource<'_>, IpAddr)> {
    let found = Resource::all(cib).filter(|resource| resource.agent().kind == agents::ipaddr2::AGENT.name);
    found.filter_map(|resource| Some((resource, resource.parameter("ip")?.parse().ok()?)))
}

pub(super) fn with_address(cib: &Document, ip: IpAddr) -> Option<Resource<'_>> {
    addresses(cib).find(|(_, own)| *own == ip).map(|(resource, _)| resource)
}

/// The primitive that runs this service, with an agent of any class.
pub(super) fn with_unit<'a>(cib: &'a Document, unit: &str) -> Option<Resource<'a>> {
    Resource::all(cib).find(|resource| resource.agent().kind.trim_end_matches(".service") == unit)
}

/// The id of the virtual IP with this id or address.
fn find<'a>(cib: &'a Document, name: &str) -> Result<&'a str, Error> {
    let ip = name.split('/').next().and_then(|text| text.parse().ok());
    let found = addresses(cib).find(|(resource, own)| resource.id() == name || Some(*own) == ip);
    found
        .map(|(resource, _)| resource.id())
        .ok_or_else(|| Error::failed(ManageReport::Unknown { name: name.into() }))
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

/// Why a health clone does not report a node as healthy.
pub(super) fn problem(cib: &Document, node: &str, id: &str) -> Option<String> {
    let attribute = |name: &str| status::node_named(cib, node)?.attribute(name);
    match attribute(id).and_then(Level::of_attribute) {
        Some(Level::Healthy) => None,
        Some(Level::Uncertain) => Some(format!("the result of {id} is changing")),
        Some(Level::Failed) => {
            Some(attribute(&reason_attribute(id)).map_or_else(|| format!("{id} fails"), str::to_string))
        }
        None if !status::is_member(cib, node) => Some("offline".into()),
        None if nodes::all(cib).any(|one| one.name() == Some(node) && one.flag("standby")) => {
            Some("in standby".into())
        }
        None => Some(format!("{id} has no result")),
    }
}

fn problems(cib: &Document, node: &str, id: &str) -> Vec<String> {
    let mut all: Vec<String> =
        layout::health_of(cib, id).iter().filter_map(|part| problem(cib, node, part.id())).collect();
    all.dedup();
    all
}

pub fn list(cib: &Document) -> Vec<VirtualIp> {
    let (state, mut all) = (State::of(cib), Vec::new());
    for (resource, ip) in addresses(cib) {
        let id = resource.id();
        let checked = if layout::health_of(cib, id).is_empty() { Vec::new() } else { nodes::members(cib) };
        let health = checked.iter().map(|node| (node.clone(), problems(cib, node, id))).collect();
        all.push(VirtualIp {
            id: id.into(),
            ip,
            nodes: state.active(id).started.into_iter().collect(),
            health,
        });
    }
    all
}

/// Moves a virtual IP to this node or to the best other one, and leaves no constraint. Returns its id.
///
/// # Errors
/// If the address would not stay there.
pub fn move_to(env: &mut Env<'_>, name: &str, node: Option<&str>) -> Result<String, Error> {
    let cib = env.load()?;
    let id = find(&cib, name)?;
    let node = node.map(|name| node_named(&nodes::names(&cib), name)).transpose()?;
    if let Some(node) = &node {
        let holders = State::of(&cib).active(id).started;
        if holders.contains(node) {
            return Ok(id.into());
        }
        let found = problems(&cib, node, id);
        if holders.iter().any(|holder| problems(&cib, holder, id).len() < found.len()) {
            return Err(Error::failed(ManageReport::Unhealthy {
                node: node.clone(),
                problem: found.join("; "),
            }));
        }
    }
    let request = MoveAutoclean { id: id.into(), node, wait: SETTLE, ..MoveAutoclean::default() };
    without(env, is_detail, |env| resource::move_autoclean(env, &request)).map(|()| request.id)
}

/// Removes a virtual IP with its checks and constraints. Its service may have other clients, and keeps running.
///
/// # Errors
/// If there is no such virtual IP, or it does not stop.
pub fn remove(env: &mut Env<'_>, name: &str) -> Result<(), Error> {
    let cib = env.load()?;
    let id = find(&cib, name)?;
    let health = layout::health_of(&cib, id);
    let ids = [id].into_iter().chain(health.iter().map(|part| part.id())).map(str::to_string).collect();
    let request = Delete { ids, ..Delete::default() };
    without(env, is_detail, |env| resource::delete(env, &request))?;
    env.info(ManageReport::Removed { ids: request.ids.join(", ") });
    if let Some(service) = health.iter().find_map(|part| with_unit(&cib, part.parameter("unit")?)) {
        env.info(ManageReport::ServiceKept { id: service.id().into() });
    }
    Ok(())
}
