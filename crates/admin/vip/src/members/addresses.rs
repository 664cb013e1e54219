//! The addresses that the nodes are to have on each link.
//!
//! A configured address stays while its host has it, unless the user has given the host by another address of a cluster that
//! `relevo vip` has created.

use std::collections::BTreeMap;
use std::net::IpAddr;

use admin::host::network;
use admin::{Error, cluster, reports};
use agents::ipaddr2::contains;

use super::roster::{Entry, Roster};
use super::standing::{Links, Standing, links_of};

reports! {
    enum AddressReport {
        NotOnLink { node: String, link: usize, other: String } = Other(
            "{node} has no address for the cluster's link {link}. Give it one in the network of {other}. If that network is \
             retired, run 'pcs cluster link remove {link}' on a running node"
        ),
    }
}

pub(super) struct Observed<'a> {
    /// The hosts that the user has given by an address.
    pub given: &'a BTreeMap<String, IpAddr>,
    /// The addresses over which the hosts have just talked.
    pub in_use: &'a BTreeMap<String, IpAddr>,
    /// The links of a new cluster, each with the addresses of [`Roster::entries`].
    pub fresh: Vec<Vec<IpAddr>>,
}

/// The links with all named nodes, and with those that have yet to leave.
pub(super) fn target(roster: &Roster, observed: &Observed<'_>) -> Result<Links, Error> {
    let mut configured = links_of(&roster.conf);
    let is_own = cluster::is_address_cluster(&roster.conf, &roster.cib);
    let is_first_peer =
        roster.conf.nodes().count() == 1 && roster.leaving.is_empty() && roster.entries.len() > 1;
    if is_own && is_first_peer && !observed.fresh.is_empty() {
        // A single node has talked to nobody, so its links were a guess.
        let names = || roster.entries.iter().map(|entry| entry.host.name.clone());
        let links =
            observed.fresh.iter().map(|link| names().zip(link.iter().map(IpAddr::to_string)).collect());
        return Ok(links.enumerate().collect());
    }

    if is_own && let Some(links) = after_interruption(roster, observed, &configured) {
        configured = links;
    }

    let mut given = if is_own { observed.given.clone() } else { BTreeMap::new() };
    given.retain(|_, ip| configured.values().flat_map(BTreeMap::values).all(|text| text.parse() != Ok(*ip)));
    let choice = Choice { roster, observed, configured: &configured, given };

    let mut links = configured.clone();
    for (index, entry) in roster.entries.iter().enumerate() {
        let Some(standing) = &entry.standing else { continue };
        for (link, address) in choice.of_node(index, entry, standing)? {
            links.entry(link).or_default().insert(entry.host.name.clone(), address);
        }
    }

    // An interrupted change of an address may have left a temporary link.
    let all = links.clone();
    links.retain(|number, link| !all.range(..*number).any(|(_, earlier)| earlier == link));
    Ok(links)
}

/// The goal of an interrupted renumbering, which has left the given addresses on a temporary link beside the old ones.
/// A second link that is meant to stay is in another network than the first.
fn after_interruption(roster: &Roster, observed: &Observed<'_>, configured: &Links) -> Option<Links> {
    let [(number, old), (_, temporary)] = Vec::from_iter(configured)[..] else { return None };

    let mut is_renumbered = false;
    for entry in &roster.entries {
        let node = &entry.host.name;
        let Some(address) = temporary.get(node) else { continue };
        let ip = address.parse().ok()?;
        if !in_network(entry.standing.as_ref()?, old).contains(&ip) {
            return None;
        }
        is_renumbered |= observed.given.get(node) == Some(&ip) && old.get(node) != Some(address);
    }
    is_renumbered.then(|| Links::from([(*number, temporary.clone())]))
}

struct Choice<'a> {
    roster: &'a Roster,
    observed: &'a Observed<'a>,
    configured: &'a Links,
    /// Those of [`Observed::given`] that are to replace a configured address.
    given: BTreeMap<String, IpAddr>,
}

impl Choice<'_> {
    fn of_node(
        &self,
        index: usize,
        entry: &Entry,
        standing: &Standing,
    ) -> Result<BTreeMap<usize, String>, Error> {
        let node = &entry.host.name;
        let mut chosen: BTreeMap<usize, String> = BTreeMap::new();

        for (position, (link, members)) in self.configured.iter().enumerate() {
            let current = members.get(node);
            let is_valid = |text: &String| text.parse().map_or(true, |ip| standing.has_address(ip));
            let is_elsewhere = |ip: &IpAddr| {
                let others = self.configured.iter().filter(|(other, _)| *other != link);
                others
                    .filter_map(|(_, members)| members.get(node))
                    .chain(chosen.values())
                    .any(|text| text.parse() == Ok(*ip))
            };

            let beside = in_network(standing, members);
            let given = self.given.get(node).copied().filter(|ip| standing.has_address(*ip));
            let given = given.filter(|ip| beside.contains(ip) || position == 0 && self.moves_all());
            let in_use = self.observed.in_use.get(node).copied().filter(|ip| standing.has_address(*ip));
            let fresh = self.observed.fresh.get(position).and_then(|link| link.get(index)).copied();

            let mut candidates = Vec::from_iter(given);
            if !current.is_some_and(is_valid) {
                candidates.extend(in_use.filter(|ip| beside.contains(ip)));
                candidates.extend(beside.iter().copied());
                // The first link may be routed, and a whole network may have got other addresses.
                let is_on_a_link = |ip: &IpAddr| {
                    self.configured.values().any(|link| in_network(standing, link).contains(ip))
                };
                candidates.extend(if position == 0 { in_use } else { fresh }.filter(|ip| !is_on_a_link(ip)));
            }

            let address = match candidates.into_iter().find(|ip| !is_elsewhere(ip)) {
                Some(ip) => Some(ip.to_string()),
                // An online node has another link, and this one may only be down.
                None => current.filter(|text| is_valid(text) || self.roster.is_online(node)).cloned(),
            };
            let Some(address) = address else {
                let other = members.get(&self.roster.anchor.host.name).cloned().unwrap_or_default();
                return Err(Error::failed(AddressReport::NotOnLink {
                    node: node.clone(),
                    link: *link,
                    other,
                }));
            };
            chosen.insert(*link, address);
        }
        Ok(chosen)
    }

    /// Whether the user has given a new address for every node. A single one in another network may be meant only for the login.
    fn moves_all(&self) -> bool {
        self.roster.named.iter().all(|node| self.given.contains_key(node))
    }
}

/// The host's addresses in the network of one of a link's addresses.
fn in_network(standing: &Standing, link: &BTreeMap<String, String>) -> Vec<IpAddr> {
    let members: Vec<IpAddr> = link.values().flat_map(|address| network::resolve(address)).collect();
    let own = standing
        .addresses
        .iter()
        .filter(|(own, prefix)| members.iter().any(|ip| contains(*own, *prefix, *ip)));
    own.map(|(ip, _)| *ip).collect()
}
