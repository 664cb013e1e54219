//! What the network watcher needs to know of the cluster. It reads the CIB after an event, and regularly only while a
//! decision depends on it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use cib_model::nvset::pairs_below;
use cib_model::resource::Resource;
use cib_model::status::{self, Activity};
use cib_model::vip::{self, CheckResult, Level, Part, VirtualIp, impairment_attribute};
use cib_model::{constraint, nodes};
use pacemaker_client::{Cib, Place};
use xml::Document;

use super::holder_check;
use crate::Parameters;
use crate::healthcheck::tracker::AUDIT_INTERVAL;

/// The CIB shows the consequences of an event a little later, so it is read after pauses that double from this one.
const FIRST_PAUSE: Duration = Duration::from_millis(40);
/// A pause is at least this many times as long as the last reading, so that the watcher does not slow a failover down.
const COST_FACTOR: u32 = 5;
const QUERY_TIMEOUT: Duration = Duration::from_secs(3);

/// Another node on which the cluster may place a virtual IP.
pub(super) struct Peer {
    /// The worst result of its link check and of its required checks.
    pub required: Level,
    /// It fails a check that this node does not fail.
    pub fails_more: bool,
    /// The rank of its impairment; 0 for none.
    pub impairment: u8,
    pub is_holder: bool,
}

/// A virtual IP, as seen from this node.
pub(super) struct Service {
    pub id: String,
    pub checks: Vec<Parameters>,
    /// The ids of its members and checks.
    pub parts: Vec<String>,
    /// Each with its state on this node, if that is known.
    pub addresses: Vec<(IpAddr, Option<Activity>)>,
    /// The same addresses, each with its `nic`.
    pub interfaces: BTreeMap<IpAddr, Option<String>>,
    /// All addresses and routes have started here.
    pub is_complete: bool,
    pub is_elsewhere: bool,
    /// An address may be unmanaged, so nothing but the administrator may add it.
    pub may_be_unmanaged: bool,
    /// As [`Peer::required`].
    pub required: Level,
    /// One of its checks fails on this node.
    pub fails_check: bool,
    pub peers: Vec<Peer>,
    pub has_offline_node: bool,
    /// Another node of this partition holds it, even one in standby or maintenance.
    pub is_held_by_member: bool,
}

fn activity(cib: &Document, node: &str, resource: Resource<'_>) -> Option<Activity> {
    status::node_named(cib, node)?.history(resource.id())?.activity()
}

/// It evaluates no rule and no precedence, so it errs towards `true`.
fn may_be_unmanaged(cib: &Document, resource: Resource<'_>) -> bool {
    let defaults = cib.root_element().path(&["configuration", "rsc_defaults"]);
    let mut pairs = defaults.into_iter().chain([resource.outermost().element()]).flat_map(pairs_below);
    pairs.any(|pair| pair.is_named("is-managed") && !pair.value().is_some_and(base::is_true))
}

fn required_level(vip: &VirtualIp<'_>, results: &[CheckResult<'_>]) -> Level {
    let all = vip.checks.iter().zip(results);
    all.filter(|(check, _)| check.is_required || check.resource.parameter("interface").is_some())
        .map(|(_, result)| result.level.unwrap_or(Level::Uncertain))
        .min_by_key(|level| level.score())
        .unwrap_or(Level::Healthy)
}

impl Peer {
    fn read(cib: &Document, vip: &VirtualIp<'_>, node: &str, own: &[CheckResult<'_>]) -> Peer {
        let results = vip.results(node);
        let has_failed = |result: &CheckResult<'_>| result.level == Some(Level::Failed);
        let rank = |result: &CheckResult<'_>| {
            status::node_named(cib, node)?.attribute(&impairment_attribute(result.check))?.parse().ok()
        };

        Peer {
            required: required_level(vip, &results),
            fails_more: results.iter().zip(own).any(|(other, own)| has_failed(other) && !has_failed(own)),
            impairment: results.iter().find_map(rank).unwrap_or(0),
            is_holder: activity(cib, node, vip.leader) == Some(Activity::Started),
        }
    }
}

fn services(cib: &Document, own_node: &str) -> Vec<Service> {
    let mut others: Vec<_> =
        nodes::all(cib).filter(|node| !node.is_remote() && node.name() != Some(own_node)).collect();
    let count = others.len();
    others.retain(|node| node.name().is_some_and(|name| status::is_member(cib, name)));
    let has_offline_node = others.len() < count;
    let members: Vec<&str> = others.iter().filter_map(|node| node.name()).collect();
    others.retain(|node| !node.flag("standby") && !node.flag("maintenance"));
    let others: Vec<&str> = others.iter().filter_map(|node| node.name()).collect();

    let bans: Vec<_> = constraint::all(cib)
        .filter(|one| one.attr("score") == Some("-INFINITY"))
        .filter_map(|one| one.attr("rsc").zip(one.attr("node")))
        .collect();

    let mut all = Vec::new();
    for vip in vip::all(cib) {
        let results = vip.results(own_node);
        let parts = vip
            .members
            .iter()
            .map(|(_, member)| *member)
            .chain(vip.checks.iter().map(|check| check.resource));
        let mut network = vip.parts(Part::Address).chain(vip.parts(Part::Route));
        let is_holder = |node: &&str| activity(cib, node, vip.leader) == Some(Activity::Started);
        let allowed = others.iter().filter(|node| !bans.contains(&(vip.leader.id(), **node)));

        all.push(Service {
            id: vip.id.into(),
            checks: vip.checks.iter().map(|check| holder_check::parameters_of(check.resource)).collect(),
            parts: parts.map(|part| part.id().to_string()).collect(),
            addresses: vip
                .addresses()
                .map(|(resource, ip)| (ip, activity(cib, own_node, resource)))
                .collect(),
            interfaces: vip
                .addresses()
                .map(|(resource, ip)| (ip, resource.parameter("nic").map(str::to_string)))
                .collect(),
            is_complete: network.all(|part| activity(cib, own_node, part) == Some(Activity::Started)),
            is_elsewhere: others.iter().any(is_holder),
            may_be_unmanaged: vip.parts(Part::Address).any(|address| may_be_unmanaged(cib, address)),
            required: required_level(&vip, &results),
            fails_check: results.iter().any(|result| result.level == Some(Level::Failed)),
            peers: allowed.map(|node| Peer::read(cib, &vip, node, &results)).collect(),
            has_offline_node,
            is_held_by_member: members.iter().any(is_holder),
        });
    }
    all
}

fn query() -> Option<Document> {
    let mut cib = Cib::open(crate::healthcheck::AGENT.name, &Place::Live).ok()?;
    cib.limit(QUERY_TIMEOUT);
    cib.query(None, 0).ok()
}

/// The addresses of the virtual IP with this member; `None` if there is none, or the CIB cannot be read.
pub(crate) fn configured_addresses(member: &str) -> Option<Vec<IpAddr>> {
    let cib = query()?;
    let vip = vip::all(&cib).into_iter().find(|vip| vip.members.iter().any(|(_, one)| one.id() == member))?;
    Some(vip.addresses().map(|(_, ip)| ip).collect())
}

pub(super) struct Observer {
    node: String,
    services: Vec<Service>,
    /// `services` was read after the last event.
    pub is_current: bool,
    /// `None` while nothing depends on the cluster.
    due: Option<Instant>,
    earliest: Instant,
    pause: Duration,
}

impl Observer {
    pub fn new(node: &str) -> Observer {
        Observer {
            node: node.into(),
            services: Vec::new(),
            is_current: false,
            due: None,
            earliest: Instant::now(),
            pause: FIRST_PAUSE,
        }
    }

    pub fn due(&self) -> Option<Instant> {
        self.due
    }

    pub fn expect_change(&mut self) {
        self.is_current = false;
        self.pause = FIRST_PAUSE;
        self.due = self.due.map(|_| self.earliest);
    }

    /// Reads the CIB if that is due. Without a `longest_pause`, it does so only once after each event.
    pub fn refresh(&mut self, longest_pause: Option<Duration>) {
        let began = Instant::now();
        if longest_pause.is_none() && self.is_current {
            self.due = None;
            return;
        }
        if began < *self.due.get_or_insert(self.earliest) {
            return;
        }

        let cib = query();
        self.is_current = cib.is_some();
        if let Some(cib) = cib {
            self.services = services(&cib, &self.node);
        }

        let now = Instant::now();
        self.earliest = now + ((now - began) * COST_FACTOR).clamp(FIRST_PAUSE, Duration::from_secs(1));
        self.pause = self.pause.min(longest_pause.unwrap_or(AUDIT_INTERVAL));
        self.due = Some(self.earliest.max(now + self.pause));
        self.pause *= 2;
    }

    pub fn services(&self) -> &[Service] {
        &self.services
    }

    /// The virtual IP with this member or check.
    pub fn service_of(&self, id: &str) -> Option<&Service> {
        self.services.iter().find(|service| service.parts.iter().any(|part| part == id))
    }

    /// The addresses of all virtual IPs, with their states on this node.
    pub fn addresses(&self) -> impl Iterator<Item = &(IpAddr, Option<Activity>)> {
        self.services.iter().flat_map(|service| &service.addresses)
    }
}
