//! Compares the imported file with keepalived on every node, and plans the handover.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;

use admin::cluster::conf;
use admin::{Env, Error, Report, Reports, reports};

use super::daemon::Inspection;
use super::succession::Succession;
use super::{Service, Translation, weights};
use crate::request::Address;
use crate::site::{self, Site};
use crate::survey::{self, Question};
use crate::{Plan, Request, Role, Step};

reports! {
    enum TakeoverReport {
        Refused { node: String, finding: String } = Other("{node}: {finding}"),
        Lost { node: String, ip: String } = Other("keepalived on {node} also manages {ip}, which this import would not keep"),
        CommandsDiffer { own: String, node: String, other: String } = Other(
            "All nodes run the same commands, but this node has '{own}' where {node} has '{other}'. Give all files the same \
             command: use localhost, or move what differs into a script that has the same path on each node"
        ),
        UnknownPeer { node: String, ip: String } = Other(
            "keepalived on {node} has the unicast_peer {ip}, which is none of the nodes and would take the addresses too. Add that \
             host to --nodes, or stop its keepalived and remove it from the files"
        ),
        IneffectiveWeight { id: String, reason: String } = Other(
            "The cluster would move {id} when a check fails, but keepalived does not: {reason}. Change or remove the weight, or \
             accept the failover"
        ),
        TwoMasters { id: String, nodes: String } = Other("keepalived holds addresses of {id} on {nodes} at once. Stop it where it should not be the master"),
        Differs { node: String, command: String } = Other("All nodes get the same settings, but the file on {node} amounts to: {command}"),
    }
}

#[derive(Debug)]
pub struct Takeover {
    /// With the preferences that follow from the priorities of all nodes.
    pub requests: Vec<Request>,
    nodes: Vec<String>,
    found: Vec<(String, Inspection)>,
}

fn addresses(request: &Request) -> impl Iterator<Item = Address> {
    request.addresses.iter().filter_map(|text| Address::parse(text, None).ok())
}

pub(super) fn ips(request: &Request) -> BTreeSet<IpAddr> {
    addresses(request).map(|address| address.ip).collect()
}

/// Without the names of interfaces that `other` calls differently, and without what may differ between nodes.
fn common_part(request: &Request, other: &Request) -> Request {
    let mut common = Request { addresses: Vec::new(), id: None, prefer: None, ..request.clone() };
    for mut address in addresses(request) {
        if addresses(other).any(|own| own.ip == address.ip && own.interface != address.interface) {
            address.interface = None;
        }
        common.addresses.push(address.to_string());
    }
    common
}

fn commands(request: &Request) -> BTreeSet<&String> {
    request.checks.iter().chain(&request.required).chain(request.notify.values()).collect()
}

fn is_local(inspection: &Inspection) -> bool {
    inspection.host_name == admin::remote::ssh::host_name()
}

fn counterpart<'a>(inspection: &'a Inspection, request: &Request) -> Option<&'a Service> {
    let wanted = ips(request);
    inspection.services.iter().find(|service| !ips(&service.request).is_disjoint(&wanted))
}

/// An imported command that this node has in place of one of the peer's. It may name this node or its partner, so it must not
/// run on the peer.
fn specific_command(imported: &Request, local: &Request, peer: &Request) -> Option<(String, String)> {
    let local = commands(local);
    let peer = commands(peer);
    let own =
        commands(imported).into_iter().find(|command| local.contains(command) && !peer.contains(command))?;
    let other = peer.difference(&local).next()?;
    Some((own.clone(), other.to_string()))
}

/// Refuses hosts outside the cluster that take part in an election, and elections that have no single winner.
fn check_participants(requests: &[Request], found: &[(String, Inspection)], issues: &mut Reports) {
    let running = || found.iter().filter(|(_, inspection)| inspection.is_running);
    let mut known: BTreeSet<IpAddr> =
        found.iter().flat_map(|(_, inspection)| inspection.addresses.clone()).collect();
    for (node, inspection) in running() {
        for ip in inspection.services.iter().flat_map(|service| &service.peers) {
            if known.insert(*ip) {
                issues.push(Report::forceable(TakeoverReport::UnknownPeer {
                    node: node.clone(),
                    ip: ip.to_string(),
                }));
            }
        }
    }

    for request in requests {
        let wanted = ips(request);
        let masters =
            running().filter(|(_, inspection)| inspection.addresses.iter().any(|ip| wanted.contains(ip)));
        let masters: Vec<&str> = masters.map(|(node, _)| node.as_str()).collect();
        if masters.len() > 1 {
            let id = request.id.clone().unwrap_or_default();
            issues.push(Report::new(TakeoverReport::TwoMasters { id, nodes: masters.join(" and ") }));
        }
    }
}

fn merge(service: &Service, found: &[(String, Inspection)], issues: &mut Reports) -> Request {
    let mut request = service.request.clone();
    let mut ranking = Vec::new();
    let local = found.iter().find(|(_, one)| is_local(one)).and_then(|(_, one)| counterpart(one, &request));
    for (node, inspection) in found {
        // The imported file may be an edited copy of this host's.
        if is_local(inspection) {
            ranking.push((node, service));
            continue;
        }
        let Some(peer) = counterpart(inspection, &request) else {
            continue;
        };
        ranking.push((node, peer));

        let mut own = common_part(&request, &peer.request);
        let mut other = common_part(&peer.request, &request);
        request.addresses.clone_from(&own.addresses);
        own.addresses.sort();
        other.addresses.sort();
        if let Some((own, other)) =
            specific_command(&request, &local.unwrap_or(service).request, &peer.request)
        {
            issues.push(Report::new(TakeoverReport::CommandsDiffer { own, node: node.clone(), other }));
        } else if own != other {
            issues.push(Report::forceable(TakeoverReport::Differs {
                node: node.clone(),
                command: other.shown_command(),
            }));
        }
    }

    ranking.sort_by_key(|(_, service)| service.priority);
    if let [.., (_, second), (_, first)] = ranking[..]
        && let Some(reason) = service.weight.and_then(|_| weights::why_ineffective(first, second))
    {
        let id = request.id.clone().unwrap_or_default();
        issues.push(Report::forceable(TakeoverReport::IneffectiveWeight { id, reason }));
    }

    match ranking[..] {
        [.., (_, second), (node, first)] if first.preempts && first.priority > second.priority => {
            request.prefer = Some(node.clone());
            request.prefer_delay = first.preempt_delay;
        }
        [(node, _)] if request.prefer.is_some() => request.prefer = Some(node.clone()),
        _ => request.prefer = None,
    }
    request
}

/// A node that fails during the takeover misses the undoing. It must then boot with keepalived alone.
fn enable_cluster_last(steps: &mut Vec<Step>) {
    let Some(Step::SetUpCluster { starts_at_boot, .. }) = steps.first_mut() else { return };
    *starts_at_boot = false;

    let disabling = steps.iter().position(|step| matches!(step, Step::DisableKeepalived(_)));
    steps.insert(disabling.unwrap_or(steps.len()), Step::EnableCluster);
}

impl Takeover {
    /// Reads keepalived's configuration on all nodes. Nothing is changed.
    ///
    /// # Errors
    /// If a node does not answer, or its keepalived does something that the translation does not (forceable).
    pub fn inspect(
        env: &mut Env<'_>,
        file: &Path,
        translation: &Translation,
        nodes: &[String],
    ) -> Result<Takeover, Error> {
        let hosts = site::hosts(env, nodes, conf::find(env.paths)?.as_ref())?;
        let question = Question::InspectKeepalived(std::path::absolute(file).unwrap_or(file.into()));
        let found: Vec<(String, Inspection)> = survey::ask(env, &hosts, &question)?;

        let mut issues = Reports::default();
        let mut requests = Vec::new();
        for service in &translation.services {
            requests.push(Request { nodes: nodes.to_vec(), ..merge(service, &found, &mut issues) });
        }

        let kept: BTreeSet<IpAddr> = requests.iter().flat_map(ips).collect();
        for (node, inspection) in found.iter().filter(|(_, inspection)| inspection.is_running) {
            for finding in &inspection.refusals {
                issues.push(Report::forceable(TakeoverReport::Refused {
                    node: node.clone(),
                    finding: finding.clone(),
                }));
            }
            for ip in inspection
                .services
                .iter()
                .flat_map(|service| ips(&service.request))
                .filter(|ip| !kept.contains(ip))
            {
                issues
                    .push(Report::forceable(TakeoverReport::Lost { node: node.clone(), ip: ip.to_string() }));
            }
        }

        check_participants(&requests, &found, &mut issues);
        env.settle(issues)?;
        Ok(Takeover { requests, nodes: nodes.to_vec(), found })
    }

    fn nodes_where(&self, test: impl Fn(&Inspection) -> bool) -> Option<Vec<String>> {
        let nodes: Vec<String> =
            self.found.iter().filter(|(_, found)| test(found)).map(|(node, _)| node.clone()).collect();
        (!nodes.is_empty()).then_some(nodes)
    }

    /// keepalived keeps serving until the cluster and the checks run. Its backups stop first, so that none takes over.
    ///
    /// # Errors
    /// As [`crate::plan`].
    pub fn plan(&self, env: &mut Env<'_>) -> Result<Plan, Error> {
        let addresses: Vec<IpAddr> = self.requests.iter().flat_map(ips).collect();
        let is_master = |found: &Inspection| found.addresses.iter().any(|ip| addresses.contains(ip));
        let mut stops = Vec::new();
        for are_masters in [false, true] {
            if let Some(nodes) = self.nodes_where(|found| found.is_running && is_master(found) == are_masters)
            {
                stops.push(Step::StopKeepalived { nodes, addresses: addresses.clone(), are_masters });
            }
        }
        let runs_stop_script =
            !stops.is_empty() && self.requests.iter().any(|request| request.notify.contains_key(&Role::Stop));

        let mut held = Vec::new();
        for (node, found) in self.found.iter().filter(|(_, found)| found.is_running) {
            held.extend(
                found.addresses.iter().filter(|ip| addresses.contains(ip)).map(|ip| (*ip, node.clone())),
            );
        }

        let mut succession = Succession::new(Site::find(env, &self.nodes)?, held, stops)?;
        for request in &self.requests {
            succession.add(env, request)?;
        }

        let mut plan =
            succession.finish(self.nodes_where(|found| found.is_enabled).map(Step::DisableKeepalived));
        enable_cluster_last(&mut plan.steps);
        if runs_stop_script {
            plan.notes.push("keepalived runs its stop scripts when it ends. After them, each node runs the script for its role. \
                             If a stop script stops a service that no other script starts, remove it and reload keepalived first.".into());
        }
        Ok(plan)
    }
}
