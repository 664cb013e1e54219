//! The cluster that `relevo vip add --nodes` creates.

use std::collections::BTreeMap;
use std::net::IpAddr;

use admin::cluster::{self, NewNode, conf};
use admin::host::{self, firewall, network, ports};
use admin::procedure::{self, Goal};
use admin::remote::{self, Host};
use admin::{Env, Error, Report, daemon_calls, reports};
use cib_model::resource::Resource;
use cib_model::{properties, status};
use xml::Document;

use super::Step;
use super::site::SiteReport;
use super::survey::Survey;

/// The UDP port of the first link. Each further link has the next one.
pub(super) const FIRST_PORT: usize = 5405;
/// The start of the cluster has waited for the nodes already.
const MEMBERSHIP_TIMEOUT_S: u64 = 10;
const LINK_TIMEOUT_S: u64 = 8;

reports! {
    enum FormationReport {
        Missing { node: String, ports: String } = Other(
            "{node} has not joined this node's cluster. Allow {ports} between the nodes, in their firewalls and in the network"
        ),
        Leased { node: String, ip: String } = Other(
            "{node} has its address {ip} from a lease, and would leave the cluster if that changed. Reserve the address, or \
             configure it statically"
        ),
        PortClosed { node: String, advice: String } = Other(
            "TCP port {} of {node} is closed, but pcs and 'relevo doctor' need it. {advice}", remote::PORT
        ),
        NoPcsd { node: String } = Other(
            "pcsd is not running on {node}, but pcs and 'relevo doctor' need it. Run there:{}",
            firewall::shown(&["systemctl enable --now pcsd".into()])
        ),
        NotAuthenticated = Other("The nodes could not exchange their tokens for pcs. Repeat the command, or run 'pcs cluster auth'"),
        LinkDown { link: u8, node: String } = Other(
            "Corosync's link {link} to {node} does not work, so the cluster depends on the other one. Allow UDP port {} between the nodes",
            FIRST_PORT + usize::from(*link)
        ),
    }
}

/// A node that is alone also starts, and would serve without the others.
pub(super) fn verify(env: &mut Env<'_>) -> Result<(), Error> {
    let conf = conf::read(env.paths)?;
    let has_one_link = conf.nodes().all(|node| node.addresses().count() < 2);
    let ports = if has_one_link {
        format!("UDP port {FIRST_PORT}")
    } else {
        format!("UDP ports {FIRST_PORT} and {}", FIRST_PORT + 1)
    };

    let goal = Goal {
        statement: "all nodes have formed one cluster".into(),
        timeout_s: MEMBERSHIP_TIMEOUT_S,
        settle_s: 0,
    };
    let hosts = host::find_all(env.paths, &conf.node_labels())?;
    let formed = procedure::verify(env, &goal, |env| {
        let cib = env.load()?;
        match conf.node_labels().into_iter().find(|node| !status::is_member(&cib, node)) {
            Some(node) => Err(Error::failed(FormationReport::Missing { node, ports: ports.clone() }).into()),
            None => Ok(()),
        }
    });
    if formed.is_err() {
        firewall::advise(env, &hosts, &conf)?;
        return formed;
    }

    let links_work = |_: &mut Env<'_>| {
        for node in conf.nodes() {
            let failed = node.id().and_then(|id| daemon_calls::failed_links(id.parse().ok()?).ok());
            if let Some(&link) = failed.unwrap_or_default().first() {
                return Err(Error::failed(FormationReport::LinkDown {
                    link,
                    node: node.name().unwrap_or_default().into(),
                }));
            }
        }
        Ok(())
    };
    if !has_one_link && !procedure::attempt(env, |env| procedure::wait(env, LINK_TIMEOUT_S, 0, links_work)) {
        firewall::advise(env, &hosts, &conf)?;
    }
    Ok(())
}

/// After a setup or a change of the nodes over SSH, lets pcs, `relevo doctor` and the web UI reach all nodes. The cluster works without that.
pub(super) fn authenticate(env: &mut Env<'_>, changed: &[String]) {
    if env.paths.ssh.is_some() && !procedure::attempt(env, |env| host::auth_over_ssh(env, changed)) {
        env.warn(FormationReport::NotAuthenticated);
    }
}

/// Whether nobody has configured a resource, or decided about fencing.
pub(super) fn is_untouched(cib: &Document) -> bool {
    Resource::all(cib).next().is_none()
        && ["stonith-enabled", "fencing-enabled"]
            .iter()
            .all(|name| properties::configured(cib, name).is_none())
}

/// Whether the setup was interrupted. A stopped cluster is judged by its stored CIB, so that one which an administrator has
/// stopped is neither started nor enabled.
pub(super) fn is_unfinished(env: &Env<'_>, live: Option<&Document>) -> bool {
    if let Some(cib) = live {
        return is_untouched(cib);
    }

    let stored = pacemaker_client::read_document(&env.paths.cib_dir.join("cib.xml"));
    stored.ok().is_none_or(|cib| is_untouched(&cib))
}

/// The addresses of the nodes on each link: those `in_use` between them, and those in the network of a virtual IP. With only
/// the first, its failure would give the address to two nodes that can still reach each other.
pub(super) fn links(
    hosts: &[Host],
    in_use: &BTreeMap<String, IpAddr>,
    surveys: &[(String, Survey)],
) -> Vec<Vec<IpAddr>> {
    let first: Option<Vec<IpAddr>> = hosts.iter().map(|host| in_use.get(&host.name).copied()).collect();
    let mut links = Vec::from_iter(first);

    let count = surveys.first().map_or(0, |(_, survey)| survey.places.len());
    for index in 0..count {
        let places = surveys.iter().map(|(_, survey)| survey.places.get(index)?.as_ref());
        let Some(places) = places.collect::<Option<Vec<_>>>() else { continue };
        let Some(own) = places.iter().map(|place| place.own_address).collect::<Option<Vec<_>>>() else {
            continue;
        };

        let is_in_use =
            places.iter().flat_map(|place| &place.interface_addresses).any(|ip| links.concat().contains(ip));
        let is_distinct = own.iter().enumerate().all(|(at, ip)| !own[..at].contains(ip));
        if !is_in_use && is_distinct && links.len() < 2 {
            links.push(own);
        }
    }
    links
}

/// Warns of leased addresses, and of nodes whose pcsd cannot be reached. `without_pcsd` are those on which it is not running.
pub(super) fn check_networks(
    env: &mut Env<'_>,
    hosts: &[Host],
    local: &str,
    links: &[Vec<IpAddr>],
    without_pcsd: &[String],
) -> Result<(), Error> {
    let Some(first_link) = links.first() else { return Ok(()) };
    let probed = hosts.iter().zip(first_link).filter(|(host, _)| host.port == remote::PORT);
    let nodes =
        Vec::from_iter(probed.map(|(host, &address)| ports::Node { name: host.name.clone(), address }));
    let probe = ports::Probe { nodes: &nodes, local, peers: links.concat() };
    let networks = network::ask(env, hosts, &probe.question())?;

    for (node, network) in &networks {
        for ip in network.leased.iter().filter(|ip| probe.peers.contains(ip)) {
            env.warn(FormationReport::Leased { node: node.clone(), ip: ip.to_string() });
        }
    }
    for node in without_pcsd {
        env.warn(FormationReport::NoPcsd { node: node.clone() });
    }
    for ports::Closed { node, advice } in probe.closed(&networks) {
        env.warn(FormationReport::PortClosed { node, advice: advice.to_string() });
    }
    Ok(())
}

pub(super) fn step(
    env: &mut Env<'_>,
    name: Option<&str>,
    hosts: &[Host],
    surveys: &[(String, Survey)],
) -> Result<Step, Error> {
    let Some((local, _)) = surveys.iter().find(|(_, survey)| survey.host_name == remote::ssh::host_name())
    else {
        return Err(Error::failed(SiteReport::NoCluster));
    };

    let links = links(hosts, &network::addresses_in_use(env, hosts)?, surveys);
    let name = name.unwrap_or(cluster::VIP_CLUSTER_NAME).into();
    let mut plan = cluster::Plan { name, is_for_virtual_ips: true, ..Default::default() };
    for (at, host) in hosts.iter().enumerate() {
        let mut addresses: Vec<String> =
            links.iter().filter_map(|link| link.get(at)).map(ToString::to_string).collect();
        if addresses.is_empty() {
            addresses.push(host.address.clone());
        }
        plan.nodes.push(NewNode { name: host.name.clone(), addresses });
    }

    let mut issues = plan.check();
    let mut without_pcsd = Vec::new();
    for (name, state) in cluster::hosts::query(env, hosts, &mut issues)? {
        issues.0.extend(cluster::hosts::in_use(&name, &state).map(Report::new));
        if state["services"]["pcsd"]["running"] == false {
            without_pcsd.push(name);
        }
    }
    env.settle(issues)?;

    check_networks(env, hosts, local, &links, &without_pcsd)?;
    Ok(Step::SetUpCluster { plan: Box::new(plan), starts_at_boot: true })
}
