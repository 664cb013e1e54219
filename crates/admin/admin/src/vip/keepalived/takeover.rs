//! Compares the imported file with keepalived on every node, and plans the handover.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;

use super::daemon::Inspection;
use super::{Control, Service, Translation};
use crate::cluster::conf;
use crate::vip::plan::{self, Planner};
use crate::vip::request::Address;
use crate::vip::survey::{self, Question};
use crate::vip::{Plan, Request, Step};
use crate::{Env, Error, Report, Reports, host, reports};

reports! {
    enum TakeoverReport {
        Refused { node: String, finding: String } = Other("{node}: {finding}"),
        Lost { node: String, ip: String } = Other("keepalived on {node} also manages {ip}, which this import would not keep"),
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

fn merge(service: &Service, found: &[(String, Inspection)], issues: &mut Reports) -> Request {
    let mut request = service.request.clone();
    let mut ranking = Vec::new();
    for (node, inspection) in found {
        // The imported file may be an edited copy of this host's.
        if inspection.host_name == crate::remote::ssh::host_name() {
            ranking.push((node, service));
            continue;
        }
        let Some(peer) =
            inspection.services.iter().find(|peer| !ips(&peer.request).is_disjoint(&ips(&request)))
        else {
            continue;
        };
        ranking.push((node, peer));

        let mut own = common_part(&request, &peer.request);
        let mut other = common_part(&peer.request, &request);
        request.addresses.clone_from(&own.addresses);
        own.addresses.sort();
        other.addresses.sort();
        if own != other {
            issues.push(Report::forceable(TakeoverReport::Differs {
                node: node.clone(),
                command: other.command(),
            }));
        }
    }

    ranking.sort_by_key(|(_, service)| service.priority);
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
        let hosts = plan::hosts(env, nodes, conf::read_lossy(env.paths).as_ref())?;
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
    /// As [`crate::vip::plan`].
    pub fn plan(&self, env: &mut Env<'_>) -> Result<Plan, Error> {
        let addresses: Vec<IpAddr> = self.requests.iter().flat_map(ips).collect();
        let is_master = |found: &Inspection| found.addresses.iter().any(|ip| addresses.contains(ip));
        let backups = self.nodes_where(|found| found.is_running && !is_master(found));
        let masters = self.nodes_where(|found| found.is_running && is_master(found));
        let stops = backups
            .into_iter()
            .chain(masters)
            .map(|nodes| Step::StopKeepalived { nodes, addresses: addresses.clone() });

        let running = self.found.iter().filter(|(_, found)| found.is_running);
        let held = running.flat_map(|(_, found)| &found.addresses).filter(|ip| addresses.contains(ip));

        let mut planner = Planner::new(env, &self.nodes)?;
        planner.take_over(
            held.copied().collect(),
            stops.collect(),
            self.nodes_where(|found| found.is_enabled).map(Step::DisableKeepalived),
        );
        for request in &self.requests {
            planner.add(env, request)?;
        }
        Ok(planner.finish())
    }
}

pub(in crate::vip) fn control(env: &mut Env<'_>, nodes: &[String], control: Control) -> Result<(), Error> {
    let hosts = host::find_all(env.paths, nodes)?;
    survey::ask::<()>(env, &hosts, &Question::ControlKeepalived(control)).map(drop)
}
