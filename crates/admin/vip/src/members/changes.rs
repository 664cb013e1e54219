//! The steps that lead from a [`Roster`] to the named nodes, in an order that keeps the addresses in service.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use admin::cluster::{self, NewNode};
use admin::host::network;
use admin::{Env, Error, Force, Report, Reports, reports};
use cib_model::nodes;

use super::addresses::{self, Observed};
use super::change::{Action, NodeChange};
use super::roster::{Entry, Roster, resolved};
use super::standing::{Content, Links, Listing, Standing, links_of};
use crate::new_cluster;
use crate::plan::Candidate;
use crate::survey::Problem;

reports! {
    pub enum ChangesReport {
        HasResources { node: String } = Other(
            "{node} would have to be reset, but it has fencing, or resources that the running cluster cannot replace. Make sure \
             that they are stopped, run 'pcs cluster destroy' there, and repeat the command"
        ),
        WouldMissChange { node: String } = Other(
            "{node} is offline and would miss this change of the nodes. Start it or remove it first, or repeat the command as \
             soon as it is back"
        ),
        MayBeRunning { node: String } = Other(
            "{node} does not answer as a node of this cluster, and the others would take it that it runs nothing. Make sure that \
             it is powered off or reinstalled"
        ),
        ServedElsewhere { ip: String, mac: String } = Other(
            "A host that this command has not reached ({mac}) serves {ip}, so the cluster would become a second holder. If it \
             is a node with a new address, give that address in --nodes; otherwise power it off"
        ),
        HasAddress { node: String, ip: String } = Other(
            "{node} has {ip} although it is in no cluster, so there would be two holders. Stop the program that has added it, \
             such as keepalived, or remove the address there"
        ),
        SendsFromAddress { node: String, ip: String } = Other(
            "This host sends from the virtual IP {ip}. If {node} holds it too, its answers never arrive; run the command there"
        ),
        LacksAddOns { node: String } = Other(
            "The cluster has SBD, a quorum device or booth, so its nodes must be changed from a running one. Run the command on {node}"
        ),
        FixedAddress { node: String } = Other("{node} has another address, which only the transport knet can change while it runs"),
    }
}

#[derive(Debug, Default)]
pub(crate) struct NodeChanges {
    /// These precede the changes of the virtual IP, whose checks need all nodes.
    pub first: Vec<NodeChange>,
    /// The removal of running nodes comes last, so that the addresses can move to the new ones.
    pub last: Option<NodeChange>,
}

pub(crate) fn plan(
    env: &mut Env<'_>,
    roster: &Roster,
    candidate: &Candidate<'_>,
) -> Result<NodeChanges, Error> {
    let hosts = roster.hosts();
    let in_use = network::addresses_in_use(env, &hosts)?;
    let fresh = new_cluster::links(&hosts, &in_use, &candidate.surveys);
    let observed = Observed { given: &candidate.wanted.request.node_addresses, in_use: &in_use, fresh };
    let links = addresses::target(roster, &observed)?;
    let (retiring, gone): (Vec<String>, Vec<String>) =
        roster.leaving.iter().cloned().partition(|node| roster.is_online(node));

    // The vote of a dead node would count against each new one, so it goes first.
    let mut issues = Reports::default();
    let mut actions = Vec::from_iter(synchronization(roster, &candidate.wanted.request.removed_nodes));
    actions.extend(removal(roster, gone.clone()));
    actions.extend(relinking(roster, &links, &gone, &mut issues));
    let is_conf_changed = !actions.is_empty();

    let mut entrances = Vec::new();
    for entry in roster.entries.iter().filter(|entry| !roster.is_online(&entry.host.name)) {
        entrances.extend(entrance(roster, entry, &links, is_conf_changed, &mut issues));
    }
    // A member that is online gets each later change of corosync.conf.
    entrances.sort_by_key(|action| match action {
        Action::Admit { is_listed, .. } => 2 - u8::from(*is_listed),
        _ => 0,
    });
    if !entrances.is_empty() {
        issues.extend(foreign_holder(roster, candidate));
        issues.extend(new_hosts_with_address(roster, candidate));
    }
    actions.extend(entrances);

    let last = removal(roster, retiring);
    if !actions.is_empty() || last.is_some() {
        check_offline_nodes(roster, &links, &mut issues);
        if roster.lacks_add_ons {
            issues.push(Report::new(ChangesReport::LacksAddOns { node: roster.anchor.host.name.clone() }));
        }
    }
    env.settle(issues)?;
    if actions.iter().any(|action| matches!(action, Action::Admit { .. })) {
        check_networks(env, roster, &links)?;
    } else if env.paths.ssh.is_some() {
        // An admission ends with an exchange of the tokens anyway.
        actions.extend(authentication(roster));
    }
    actions.extend(revocation(roster, &candidate.wanted.request.removed_nodes));

    let force = Force::flags(env.force.flags.iter().copied().filter(|flag| *flag == admin::ForceFlag::Force));
    let change = |action| NodeChange { anchor: roster.anchor.clone(), force: force.clone(), action };
    Ok(NodeChanges { first: actions.into_iter().map(change).collect(), last: last.map(change) })
}

/// A new host gets the same warnings about its ports and addresses as the hosts of a new cluster.
fn check_networks(env: &mut Env<'_>, roster: &Roster, links: &Links) -> Result<(), Error> {
    let local = roster.entries.iter().find(|entry| entry.standing.as_ref().is_some_and(Standing::is_local));
    let Some(local) = local else { return Ok(()) };

    let hosts = roster.hosts();
    let resolved = |link: &BTreeMap<String, String>| -> Option<Vec<IpAddr>> {
        hosts.iter().map(|host| network::resolve(link.get(&host.name)?).first().copied()).collect()
    };
    let links = Vec::from_iter(links.values().filter_map(resolved));
    new_cluster::check_networks(env, &hosts, &local.host.name, &links, &[])
}

/// Completes a change that an online node has missed, or that was interrupted.
fn synchronization(roster: &Roster, removed: &[String]) -> Option<Action> {
    let links = links_of(&roster.conf);
    let online = roster.entries.iter().filter(|entry| roster.is_online(&entry.host.name));
    let mut listings = online.filter_map(|entry| entry.standing.as_ref()?.listing.as_ref());

    let forgotten = forgotten(roster, removed);
    if forgotten.is_empty() && listings.all(|listing| listing.links == links) {
        return None;
    }
    Some(Action::Synchronize { forgotten })
}

/// The `removed` nodes that only the CIB still has.
fn forgotten(roster: &Roster, removed: &[String]) -> Vec<String> {
    let mut forgotten = nodes::members(&roster.cib);
    let removed = resolved(&forgotten, removed);
    forgotten.retain(|node| removed.contains(node) && !roster.is_listed(node));
    forgotten
}

/// The named members that have reported their standing.
fn members(roster: &Roster) -> impl Iterator<Item = (&String, &Standing)> {
    let listed = roster.entries.iter().filter(|entry| roster.is_listed(&entry.host.name));
    listed.filter_map(|entry| Some((&entry.host.name, entry.standing.as_ref()?)))
}

/// A member that still lists a former node has missed its removal, and so still accepts its token.
fn revocation(roster: &Roster, removed: &[String]) -> Option<Action> {
    let listed =
        members(roster).flat_map(|(_, standing)| &standing.listing).flat_map(|listing| &listing.nodes);
    let mut former = BTreeSet::from_iter(listed.cloned().chain(forgotten(roster, removed)));
    former.retain(|node| !roster.is_listed(node) && !roster.named.contains(node));
    (!former.is_empty()).then(|| Action::Revoke { former: Vec::from_iter(former) })
}

fn authentication(roster: &Roster) -> Option<Action> {
    let trusts =
        Vec::from_iter(members(roster).filter_map(|(node, standing)| Some((node, standing.trust.as_ref()?))));
    if trusts.iter().all(|(node, trust)| trusts.iter().all(|(_, other)| other.reaches(node, trust))) {
        return None;
    }

    let damaged = trusts.iter().filter(|(_, trust)| trust.is_damaged).map(|(node, _)| (*node).clone());
    Some(Action::Authenticate { damaged: damaged.collect() })
}

fn removal(roster: &Roster, nodes: Vec<String>) -> Option<Action> {
    if nodes.is_empty() {
        return None;
    }
    let reached = nodes.iter().filter(|node| roster.reached_leaving.contains_key(*node)).cloned().collect();
    let is_local = roster.local_leaving().is_some_and(|node| nodes.contains(node));
    Some(Action::Remove { nodes, reached, is_local })
}

fn addresses_of<'a>(links: &'a Links, node: &str) -> BTreeMap<usize, &'a String> {
    links.iter().filter_map(|(number, link)| Some((*number, link.get(node)?))).collect()
}

/// The change of the links, if an online node gets another address.
fn relinking(roster: &Roster, links: &Links, gone: &[String], issues: &mut Reports) -> Option<Action> {
    let configured = links_of(&roster.conf);
    let mut online = roster.named.iter().filter(|node| roster.is_online(node));
    let node = online.find(|node| addresses_of(links, node) != addresses_of(&configured, node))?;
    if roster.conf.transport() != "knet" {
        issues.push(Report::new(ChangesReport::FixedAddress { node: node.clone() }));
    }

    let mut links = links.clone();
    for link in links.values_mut() {
        link.retain(|node, _| roster.is_listed(node) && !gone.contains(node));
    }
    Some(Action::Relink(links))
}

/// How a host that is outside the running cluster gets in.
fn entrance(
    roster: &Roster,
    entry: &Entry,
    links: &Links,
    is_conf_changed: bool,
    issues: &mut Reports,
) -> Option<Action> {
    let node = entry.host.name.clone();
    let standing = entry.standing.as_ref()?;
    let addresses = addresses_of(links, &node);
    let is_listed = roster.is_listed(&node);

    let is_intact = is_listed
        && standing.content != Content::Nothing
        && addresses == addresses_of(&links_of(&roster.conf), &node);
    let is_current = !is_conf_changed && standing.listing == Some(Listing::of(&roster.conf));
    if is_intact && standing.listing.is_some() && (is_current || !standing.is_running) {
        return Some(Action::Start { node, is_running: standing.is_running });
    }

    if !roster.may_reset(standing) {
        issues.push(Report::new(ChangesReport::HasResources { node }));
        return None;
    }
    let anchor = roster.entries.iter().find(|entry| entry.host.name == roster.anchor.host.name);
    let is_enabled = anchor.and_then(|entry| entry.standing.as_ref()).is_none_or(|anchor| anchor.is_enabled);
    Some(Action::Admit {
        node: NewNode { name: node, addresses: addresses.into_values().cloned().collect() },
        is_listed,
        is_enabled,
        seen: standing.listing.clone(),
    })
}

/// A node that is held back by another holder of its address no longer is once it has a peer.
fn foreign_holder(roster: &Roster, candidate: &Candidate<'_>) -> Option<Report> {
    let problems = || candidate.surveys.iter().flat_map(|(_, survey)| &survey.problems);
    let is_held = |ip| {
        problems().any(|problem| *problem == Problem::Assigned(ip))
            || roster
                .reached_leaving
                .values()
                .any(|one| one.as_ref().is_none_or(|one: &Standing| one.held.contains(&ip)))
    };
    problems().find_map(|problem| match problem {
        Problem::Answered { ip, mac } if !is_held(*ip) => {
            Some(Report::forceable(ChangesReport::ServedElsewhere { ip: ip.to_string(), mac: mac.clone() }))
        }
        _ => None,
    })
}

/// The cluster would not remove such a copy for good, because the program that has added it adds it again.
fn new_hosts_with_address(roster: &Roster, candidate: &Candidate<'_>) -> Vec<Report> {
    let mut issues = Vec::new();
    for (node, survey) in &candidate.surveys {
        let entry = roster.entries.iter().find(|entry| entry.host.name == *node);
        let is_new = entry.and_then(|entry| entry.standing.as_ref()).is_some_and(|one| one.listing.is_none());
        for problem in survey.problems.iter().filter(|_| is_new) {
            if let Problem::Assigned(ip) = problem {
                issues.push(Report::forceable(ChangesReport::HasAddress {
                    node: node.clone(),
                    ip: ip.to_string(),
                }));
            }
        }
    }
    issues
}

/// A virtual IP becomes the source of connections when it outlives the address beside which it was added.
fn virtual_source(roster: &Roster, node: &str) -> Option<IpAddr> {
    let links = links_of(&roster.conf);
    let peers = addresses_of(&links, node).into_values().flat_map(|address| network::resolve(address));
    let held =
        Vec::from_iter(roster.entries.iter().flat_map(|entry| &entry.standing).flat_map(|one| &one.held));
    peers.filter_map(network::source_address).find(|source| held.contains(&source))
}

/// These are the cases in which pcs needs `--skip-offline`, except those that are harmless for virtual IPs.
fn check_offline_nodes(roster: &Roster, links: &Links, issues: &mut Reports) {
    let is_guarded = !cluster::has_only_addresses(&roster.cib);
    if is_guarded || *links != links_of(&roster.conf) {
        for node in roster.absent() {
            if let Some(ip) = virtual_source(roster, &node) {
                issues.push(Report::forceable(ChangesReport::SendsFromAddress { node, ip: ip.to_string() }));
                continue;
            }
            issues.push(Report::forceable(ChangesReport::WouldMissChange { node }));
        }
    }

    for node in roster.leaving.iter().filter(|node| is_guarded && !roster.reached_leaving.contains_key(*node))
    {
        issues.push(Report::forceable(ChangesReport::MayBeRunning { node: node.clone() }));
    }
}
