//! Which hosts are in the running cluster, which are outside it, and which are to leave.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use admin::cluster::conf;
use admin::procedure::{self, ProcedureReport};
use admin::remote::Host;
use admin::{Env, Error, Report, Reports, host, reports};
use cib_model::{status, vip};
use corosync_conf::Section;
use xml::Document;

use super::standing::{self, Anchor, Answer, Content, Listing, Standing};
use crate::manage::node_named;
use crate::new_cluster;
use crate::request::Wanted;

/// How long a node that has just started may take to elect a DC.
const FORMING_TIMEOUT_S: u64 = 30;

reports! {
    pub enum RosterReport {
        Forming { node: String } = Other("{node} is starting or stopping"),
        NamedAndRemoved { node: String } = Other("{node} is given both in --nodes and in --remove-node"),
        Repeated { node: String } = Other("{node} is given twice in --nodes"),
        Silent { node: String } = Other("{node} does not answer"),
        OtherCluster { node: String } = Other(
            "{node} belongs to another cluster. Remove it there first, or run 'pcs cluster destroy' on it if that cluster is gone"
        ),
        OtherNode { name: String, node: String } = Other("The host that is given as {name} runs the node {node}. Give it by that name"),
        Replaced { node: String } = Other(
            "{node} is online in the cluster, but the host that answers under its name is not. Check the names and addresses in --nodes"
        ),
        OtherAddresses { node: String, addresses: String } = Other(
            "{node} is in a cluster that has {addresses}, but not this address. To add this host to it, give one of its addresses"
        ),
        NotHere { node: String } = Other("This host would not be in the running cluster. Name it in --nodes, or run the command on {node}"),
    }
}

/// A named host that has answered.
pub(super) struct Entry {
    pub host: Host,
    /// `None` for an online node that is too old to report it.
    pub standing: Option<Standing>,
}

pub(crate) struct Roster {
    pub(super) anchor: Anchor,
    /// Those of the anchor.
    pub(crate) conf: Section,
    pub(crate) cib: Document,
    pub(super) lacks_add_ons: bool,
    /// The nodes of the future cluster.
    pub(crate) named: Vec<String>,
    /// Those of them that have answered. The others are members that are down.
    pub(super) entries: Vec<Entry>,
    /// The members that are not named.
    pub(crate) leaving: Vec<String>,
    /// Those of them that have answered as nodes of this cluster. Any other host under such a name is left alone.
    pub(super) reached_leaving: BTreeMap<String, Option<Standing>>,
}

type Answers = BTreeMap<String, Answer>;

fn standings(answers: &Answers) -> impl Iterator<Item = (&String, &Standing)> {
    answers.iter().filter_map(|(name, answer)| Some((name, answer.standing()?)))
}

/// A cluster that is still forming does not show which nodes are in contact.
fn settled_answers(env: &mut Env<'_>, names: &[String]) -> Result<Answers, Error> {
    let hosts = host::find_all(env.paths, names)?;
    procedure::wait(env, FORMING_TIMEOUT_S, 0, |env| {
        let answers = standing::ask_all(env, &hosts)?;
        let is_forming = |one: &Standing| one.node.as_ref().is_some_and(|node| !one.partition.contains(node));
        let forming = standings(&answers).find(|(_, one)| is_forming(one)).map(|(node, _)| node.clone());
        match forming {
            Some(node) => Err(Error::failed(RosterReport::Forming { node })),
            None => Ok(answers),
        }
    })
}

/// The node whose partition keeps running. The hosts outside it are adapted to its configuration.
fn choose_anchor<'a>(
    answers: &'a Answers,
    cluster: &Listing,
    named: &[String],
) -> Option<(&'a String, &'a Standing)> {
    let is_running = |name: &String, one: &Standing| {
        one.node.as_ref() == Some(name)
            && one.listing.as_ref().is_some_and(|own| own.is_same_cluster(cluster))
    };
    let running: Vec<_> = standings(answers).filter(|(name, one)| is_running(name, one)).collect();
    let named = BTreeSet::from_iter(named.iter().cloned());

    running.iter().copied().max_by_key(|(name, one)| {
        let mut listings = running.iter().filter_map(|(_, other)| other.listing.as_ref());
        let partners = running.iter().filter(|(other, _)| one.partition.contains(*other));
        let own = one.listing.iter().flat_map(|own| own.links.values()).filter_map(|link| link.get(*name));
        (
            !one.partition.is_disjoint(&named),
            // A host that was removed while it was away has an outdated configuration.
            listings.all(|listing| listing.nodes.contains(*name)),
            partners.map(|(_, other)| other.held.len()).sum::<usize>(),
            one.partition.len(),
            one.content != Content::Nothing,
            // Of two nodes in one partition, one may have missed a change of the nodes.
            Reverse(one.listing.as_ref().map(|own| own.nodes.symmetric_difference(&named).count())),
            one.partition.len() > 1 || own.filter_map(|text| text.parse().ok()).all(|ip| one.has_address(ip)),
            one.is_local(),
        )
    })
}

/// A host without a cluster joins only one that has this virtual IP already. Otherwise a wrong name would take over a
/// cluster that the user did not mean.
fn cluster_with(answers: &Answers, wanted: &Wanted<'_>) -> Result<Option<Listing>, Error> {
    let has_address =
        |one: &Standing| wanted.addresses.iter().any(|address| one.configured.contains(&address.ip));
    let found = standings(answers).find_map(|(_, one)| one.listing.clone().filter(|_| has_address(one)));
    if found.is_some() {
        return Ok(found);
    }

    let other = standings(answers).find(|(_, one)| one.is_running && !one.configured.is_empty());
    let Some((node, other)) = other else { return Ok(None) };
    let addresses = Vec::from_iter(other.configured.iter().map(IpAddr::to_string)).join(", ");
    Err(Error::failed(RosterReport::OtherAddresses { node: node.clone(), addresses }))
}

pub(super) fn resolved(members: &[String], given: &[String]) -> Vec<String> {
    given.iter().map(|name| node_named(members, name).unwrap_or_else(|_| name.clone())).collect()
}

impl Roster {
    /// `None` unless the request names nodes, and they have a cluster that is running and set up.
    pub(crate) fn find(env: &mut Env<'_>, wanted: &Wanted<'_>) -> Result<Option<Roster>, Error> {
        let given = &wanted.request.nodes;
        if given.is_empty() {
            return Ok(None);
        }

        let own = conf::find(env.paths)?.as_ref().map(Listing::of);
        let cluster = match own {
            Some(own) => Some(own),
            None => cluster_with(&standing::ask_all(env, &host::find_all(env.paths, given)?)?, wanted)?,
        };
        let Some(cluster) = cluster else { return Ok(None) };

        let members = Vec::from_iter(cluster.nodes.iter().cloned());
        let named = resolved(&members, given);
        let asked = BTreeSet::from_iter(named.iter().chain(&members).cloned());
        let mut answers = settled_answers(env, &Vec::from_iter(asked))?;
        let Some((name, standing)) = choose_anchor(&answers, &cluster, &named) else { return Ok(None) };

        let anchor = Anchor { host: host::known(env.paths)?.find(name), is_local: standing.is_local() };
        let (origin, cib) = anchor.origin(env)?;
        if snapshot::ring_settings::has_vip_marker(&origin.conf) && new_cluster::is_untouched(&cib) {
            return Ok(None);
        }
        conf::hosts(env, &origin.conf, conf::Nameless::Refused)?;

        let mut roster = Roster {
            anchor,
            leaving: origin.conf.node_labels().into_iter().filter(|node| !named.contains(node)).collect(),
            conf: origin.conf,
            cib,
            lacks_add_ons: origin.lacks_add_ons,
            named,
            entries: Vec::new(),
            reached_leaving: BTreeMap::new(),
        };
        env.settle(roster.check_names(wanted))?;

        let mut issues = Reports::default();
        roster.enter_named(env, &mut answers, &mut issues)?;
        roster.enter_leaving(answers, &mut issues);
        env.settle(issues)?;

        let mut staying = roster.entries.iter().filter_map(|entry| entry.standing.as_ref());
        if !staying.any(Standing::is_local)
            && roster.local_leaving().is_none_or(|node| !roster.is_online(node))
        {
            return Err(Error::failed(RosterReport::NotHere { node: roster.anchor.host.name }));
        }
        Ok(Some(roster))
    }

    fn check_names(&self, wanted: &Wanted<'_>) -> Reports {
        let removed = resolved(&self.conf.node_labels(), &wanted.request.removed_nodes);
        let mut issues = Reports::default();
        for (index, node) in self.named.iter().enumerate() {
            if removed.contains(node) {
                issues.push(Report::new(RosterReport::NamedAndRemoved { node: node.clone() }));
            } else if self.named[..index].contains(node) {
                issues.push(Report::new(RosterReport::Repeated { node: node.clone() }));
            }
        }
        issues
    }

    fn enter_named(
        &mut self,
        env: &Env<'_>,
        answers: &mut Answers,
        issues: &mut Reports,
    ) -> Result<(), Error> {
        for host in host::find_all(env.paths, &self.named)? {
            let node = host.name.clone();
            match answers.remove(&node).unwrap_or(Answer::Silent) {
                Answer::Given(standing) => {
                    issues.extend(self.objection(&node, &standing).map(Report::new));
                    self.entries.push(Entry { host, standing: Some(*standing) });
                }
                Answer::Unsupported if self.is_online(&node) => {
                    self.entries.push(Entry { host, standing: None })
                }
                Answer::Unsupported => issues.push(Report::new(ProcedureReport::Unsupported { node })),
                Answer::Refused(report) => issues.push(report),
                Answer::Silent if self.is_listed(&node) && !self.is_online(&node) => {}
                Answer::Silent => issues.push(Report::new(RosterReport::Silent { node })),
            }
        }
        Ok(())
    }

    fn enter_leaving(&mut self, mut answers: Answers, issues: &mut Reports) {
        for node in self.leaving.clone() {
            let is_online = self.is_online(&node);
            match answers.remove(&node).unwrap_or(Answer::Silent) {
                Answer::Given(standing) => match self.objection(&node, &standing) {
                    None if standing.listing.is_some() => {
                        drop(self.reached_leaving.insert(node, Some(*standing)))
                    }
                    Some(objection) if is_online => issues.push(Report::new(objection)),
                    _ => {}
                },
                Answer::Unsupported if is_online => drop(self.reached_leaving.insert(node, None)),
                Answer::Refused(report) if is_online => issues.push(report),
                Answer::Silent if is_online => issues.push(Report::new(RosterReport::Silent { node })),
                _ => {}
            }
        }
    }

    /// Why this host must not be treated as the node with this name.
    fn objection(&self, name: &str, standing: &Standing) -> Option<RosterReport> {
        let is_known = |node: &String| self.is_listed(node) || self.named.contains(node);
        let is_foreign = match &standing.listing {
            // A copy of this cluster has the same id, but runs with nodes of its own.
            Some(listing) => {
                !listing.is_same_cluster(&Listing::of(&self.conf)) || !standing.partition.iter().all(is_known)
            }
            None => standing.is_running,
        };

        match &standing.node {
            Some(node)
                if node == name
                    && self.is_online(name)
                    && standing.partition.contains(&self.anchor.host.name) =>
            {
                None
            }
            _ if is_foreign => Some(RosterReport::OtherCluster { node: name.into() }),
            Some(node) if node != name => {
                Some(RosterReport::OtherNode { name: name.into(), node: node.clone() })
            }
            _ if self.is_online(name) => Some(RosterReport::Replaced { node: name.into() }),
            _ => None,
        }
    }

    pub(super) fn is_listed(&self, node: &str) -> bool {
        self.conf.node_names().any(|name| name == node)
    }

    /// Whether the node is in the anchor's partition.
    pub(super) fn is_online(&self, node: &str) -> bool {
        status::is_member(&self.cib, node)
    }

    /// The named hosts that have answered.
    pub(crate) fn hosts(&self) -> Vec<Host> {
        self.entries.iter().map(|entry| entry.host.clone()).collect()
    }

    /// The named members that do not answer.
    pub(crate) fn absent(&self) -> Vec<String> {
        let has_answered = |node: &String| self.entries.iter().any(|entry| entry.host.name == *node);
        self.named.iter().filter(|node| !has_answered(node)).cloned().collect()
    }

    /// The leaving members that the request does not name for removal.
    pub(crate) fn unconfirmed(&self, removed: &[String]) -> Vec<String> {
        let removed = resolved(&self.conf.node_labels(), removed);
        self.leaving.iter().filter(|node| !removed.contains(node)).cloned().collect()
    }

    /// This host's name, if it leaves.
    pub(super) fn local_leaving(&self) -> Option<&String> {
        let found = self.reached_leaving.iter().find(|(_, one)| one.as_ref().is_some_and(Standing::is_local));
        found.map(|(node, _)| node)
    }

    /// Whether erasing a host's cluster configuration loses nothing that the running cluster lacks.
    pub(super) fn may_reset(&self, standing: &Standing) -> bool {
        let known: Vec<IpAddr> =
            vip::all(&self.cib).iter().flat_map(|vip| vip.addresses()).map(|(_, ip)| ip).collect();
        standing.content != Content::Other && standing.held.iter().all(|ip| known.contains(ip))
    }
}
