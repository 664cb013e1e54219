//! The last steps of adding a node. Once corosync.conf lists a node, its vote counts: a pair with a third node that never
//! joins stops its services when either of the two fails. These steps therefore succeed together, or are undone.

use std::net::IpAddr;
use std::slice;

use corosync_conf::Section;

use super::{NewNode, Origin, Startup, conf, destroy, duplicates, membership, startup};
use crate::host::{firewall, network};
use crate::procedure::{self, ProcedureReport, attempt};
use crate::quorum_state::QuorumState;
use crate::remote::{self, Body, Host, RemoteReport};
use crate::{Env, Error, Report, Reports, Wait, dry_run, reports};

/// How long a node whose Corosync has started may take to join, in addition to [`JOIN_TOKEN_TIMEOUTS`].
const JOIN_TIMEOUT_S: u64 = 20;
/// The time in which knet brings a link up grows with a configured token timeout.
const JOIN_TOKEN_TIMEOUTS: u64 = 2;

reports! {
    pub enum AdmissionReport {
        ForeignAddress { node: String, address: String } =
            Other("{node} does not have the address {address}, so Corosync could not start there. Give its own with addr="),
        QuorumLoss = Other(
            "Some nodes are offline, so the others would lose quorum until the new node has joined. First start them, or remove \
             each dead one with 'pcs cluster node remove NODE --skip-offline'"
        ),
        NotJoined { node: String } = Other("{node} has not joined the other nodes"),
        Undone { node: String } = Other(
            "{node} was not added, and the cluster is as it was. Check that the nodes reach each other on Corosync's UDP ports. \
             If its name is a loopback address in its /etc/hosts, give its address with addr="
        ),
        NotStopped { node: String } = Other(
            "{node} may have joined and could not be stopped, so it stays in the cluster and its vote counts. Repair it, or \
             power it off and run 'pcs cluster node remove {node} --skip-offline'"
        ),
        NotUndone { node: String } = Other(
            "{node} was not added, but some nodes may still count its vote. Run 'pcs cluster node remove {node} --skip-offline' \
             if corosync.conf lists it, and otherwise 'pcs cluster sync' and 'pcs cluster reload corosync'"
        ),
    }
}

/// The address for a node that was given none. If the members have literal addresses, they may be unable to resolve names, and
/// the new host may resolve its own to a loopback address.
fn default_address(conf: &Section, host: &Host) -> String {
    let literal = conf.nodes().find_map(|node| node.addresses().next()?.1.parse::<IpAddr>().ok());
    let resolved = literal.and_then(|other| {
        network::resolve(&host.address).into_iter().find(|ip| ip.is_ipv4() == other.is_ipv4())
    });
    resolved.map_or_else(|| host.address.clone(), |ip| ip.to_string())
}

/// The addresses for a node that was given none. The user has not chosen the links of a cluster that `relevo vip` has created,
/// so there the node gets, for each link, the address from which it reaches the others.
pub(super) fn default_addresses(
    env: &mut Env<'_>,
    conf: &Section,
    host: &Host,
) -> Result<Vec<String>, Error> {
    if super::origin::has_automatic_links(conf) {
        let member = |link| conf.nodes().find_map(|node| node.address(link)?.parse().ok());
        let peers = conf.links().into_iter().filter_map(member).collect();
        let question = network::Question { peers, ..network::Question::default() };

        let networks = network::ask(env, slice::from_ref(host), &question)?;
        let own = networks.values().flat_map(|network| network.sources.iter().flatten());
        let own: Vec<String> = own.map(IpAddr::to_string).collect();
        if own.len() == conf.links().len() && duplicates(&own).is_empty() {
            return Ok(own);
        }
    }
    Ok(vec![default_address(conf, host)])
}

/// Corosync would wait for an address that its host does not have.
pub(super) fn check_addresses(
    env: &mut Env<'_>,
    host: &Host,
    new: &NewNode,
    issues: &mut Reports,
) -> Result<(), Error> {
    for (node, network) in network::ask(env, slice::from_ref(host), &network::Question::default())? {
        for address in &new.addresses {
            if address.parse().is_ok_and(|ip| !network.addresses.contains(&ip)) {
                let report = AdmissionReport::ForeignAddress { node: node.clone(), address: address.clone() };
                issues.push(Report::forceable(report));
            }
        }
    }
    Ok(())
}

/// The vote of the new node counts before that node can cast it.
pub(super) fn check_quorum(origin: &Origin) -> Option<Report> {
    let conf = &origin.conf;
    let state = origin.quorum.as_ref().filter(|_| origin.needs_quorum)?;
    let votes: u32 = conf.nodes().map(|node| node.votes()).sum();
    let is_lost = state.member_count() < conf.nodes().count() && state.is_lost_among(votes + 1);
    is_lost.then(|| Report::forceable(AdmissionReport::QuorumLoss))
}

pub(super) struct Admission<'a> {
    pub host: &'a Host,
    /// The present nodes that respond.
    pub members: &'a [Host],
    pub before: &'a Section,
    /// The cluster without the node, if that gets other addresses. Corosync reloads those only for a node that it does not list.
    pub between: Option<&'a Section>,
    pub after: &'a Section,
    pub is_cluster_stopped: bool,
}

impl Admission<'_> {
    pub fn run(&self, env: &mut Env<'_>, startup: Startup) -> Result<(), Error> {
        let configured = self.configure(env);
        let may_run = configured.is_ok() && startup.start;
        let Err(error) = configured.and_then(|()| self.start(env, startup)) else {
            // The node is a member now and may run resources, so it stays even if this wait ends first.
            return startup::wait_for(env, slice::from_ref(self.host), startup.wait);
        };

        // The cause has been reported for each node. The advice for an incomplete step does not apply once it is undone.
        let reports = error.into_reports().into_iter();
        env.fail(reports.filter(|report| !matches!(report.kind(), Some(RemoteReport::Incomplete { .. }))));
        env.info(ProcedureReport::Undoing);

        // The node stops first, because its removal tells the others that it runs nothing.
        let is_stopped = attempt(env, |env| destroy::wipe(env, slice::from_ref(self.host)));
        let node = self.host.name.clone();
        if may_run && !is_stopped {
            Err(Error::failed(AdmissionReport::NotStopped { node }))
        } else if self.undo(env) {
            Err(Error::failed(AdmissionReport::Undone { node }))
        } else {
            Err(Error::failed(AdmissionReport::NotUndone { node }))
        }
    }

    fn configure(&self, env: &mut Env<'_>) -> Result<(), Error> {
        self.unlist(env)?;
        conf::distribute(env, self.after, &[self.members, slice::from_ref(self.host)].concat())?;
        self.reload(env)
    }

    fn unlist(&self, env: &mut Env<'_>) -> Result<(), Error> {
        let Some(between) = self.between else { return Ok(()) };
        conf::distribute(env, between, self.members)?;
        self.reload(env)
    }

    fn start(&self, env: &mut Env<'_>, startup: Startup) -> Result<(), Error> {
        let new = slice::from_ref(self.host);
        Startup { wait: Wait::No, ..startup }.run(env, new)?;
        if !startup.start || dry_run::is_on() {
            return Ok(());
        }

        let token_ms: u64 =
            self.after.value_in("totem", "token").and_then(|text| text.parse().ok()).unwrap_or(0);
        let timeout_s = JOIN_TIMEOUT_S + token_ms / 1_000 * JOIN_TOKEN_TIMEOUTS;
        let joined = procedure::wait(env, timeout_s, 0, |env| self.require_joined(env));
        if joined.is_err() {
            firewall::advise(env, &[self.members, new].concat(), self.after)?;
        }
        joined
    }

    fn reload(&self, env: &mut Env<'_>) -> Result<(), Error> {
        if self.is_cluster_stopped { Ok(()) } else { conf::reload_on(env, self.members) }
    }

    /// The members on which Corosync runs are asked, because the new node also counts as started when it is alone.
    fn require_joined(&self, env: &mut Env<'_>) -> Result<(), Error> {
        let replies = remote::query(env, self.members, "remote/get_quorum_info", &Body::None)?;
        let mut states = replies.values().flatten().filter_map(|text| QuorumState::parse(text));
        if states.all(|state| state.has(&self.host.name)) {
            return Ok(());
        }
        Err(Error::failed(AdmissionReport::NotJoined { node: self.host.name.clone() }))
    }

    /// Returns whether the members have their earlier configuration again.
    fn undo(&self, env: &mut Env<'_>) -> bool {
        attempt(env, |env| self.unlist(env));
        let is_distributed = attempt(env, |env| conf::distribute(env, self.before, self.members));
        let is_reloaded = attempt(env, |env| self.reload(env));
        if self.before.node_names().all(|name| name != self.host.name) {
            attempt(env, |env| {
                membership::remove_from_cib_on(env, self.members, slice::from_ref(&self.host.name))
            });
        }
        is_distributed && is_reloaded
    }
}
