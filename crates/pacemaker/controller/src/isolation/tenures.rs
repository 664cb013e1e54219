//! Decides which copy of a virtual IP survives when partitions merge without fencing.
//!
//! The scheduler would stop both copies, and start one on either node. Instead, the node that has served the address for longer
//! keeps it, since it has the clients' connections. A node that knows that it was cut off counts from its return. The nodes
//! exchange durations, so their clocks need not agree. Failed checks and running dependents count before the duration.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib_model::nvset::pairs_below;
use cib_model::resource::Resource;
use cib_model::status::{self, Activity};
use cib_model::vip::{self, Level, Part, QuorumRules, VirtualIp};
use pacemaker_wire::own::controller::{RECLAIM, TENURES};
use xml::{Document, Element};

use crate::context::{Context, Env};
use crate::fencing::has_fencing;
use crate::message::Route;

/// After a longer gap between two inputs, the clients have settled on the other node. The gap overstates a stall by up to 2 s,
/// so a holder that returns just after the takeover keeps its address and its connections.
const LONG_STALL_MS: u64 = 5_000;
/// Corosync reports a stall within this time after its end.
const STALL_REPORT_MS: u64 = 2_000;

/// Since when a node serves each address resource, on this node's monotonic clock. That may be before the clock began.
type Starts = BTreeMap<String, i128>;

#[derive(Debug, Default)]
pub struct Tenures {
    own: Starts,
    /// What the nodes that are joining have told the DC. Earlier releases and upstream tell nothing.
    reported: BTreeMap<NodeId, Starts>,
    is_interface_down: bool,
    last_input_ms: u64,
    long_gap_end_ms: Option<u64>,
    covers_plain_addresses: bool,
    /// The addresses that each node must announce once the other copies have stopped.
    reclaims: BTreeMap<NodeId, Vec<String>>,
}

impl Tenures {
    /// An IPaddr2 resource is starting on this node, or was found running.
    pub fn begin(&mut self, resource: &str, now_ms: u64) {
        self.own.entry(resource.into()).or_insert(now_ms.into());
    }

    pub fn end(&mut self, resource: &str) {
        self.own.remove(resource);
    }

    /// Whether an interface with one of the addresses has no carrier.
    pub fn set_interface_down(&mut self, is_down: bool, now_ms: u64) {
        if std::mem::replace(&mut self.is_interface_down, is_down) {
            self.restart(now_ms);
        }
    }

    /// The automatic timeout causes splits that upstream would not have, so plain addresses need the same protection after a
    /// node was lost under it.
    pub fn cover_plain_addresses(&mut self, is_covered: bool) {
        self.covers_plain_addresses = is_covered;
    }

    /// Call for each input. The gap between two is an upper bound for the length of a stall.
    pub fn note_input(&mut self, now_ms: u64) {
        if now_ms.saturating_sub(std::mem::replace(&mut self.last_input_ms, now_ms)) > LONG_STALL_MS {
            self.long_gap_end_ms = Some(now_ms);
        }
    }

    pub(crate) fn note_stall(&mut self, now_ms: u64) {
        if self.long_gap_end_ms.is_some_and(|end_ms| now_ms.saturating_sub(end_ms) < STALL_REPORT_MS) {
            self.restart(now_ms);
        }
    }

    fn restart(&mut self, now_ms: u64) {
        for since_ms in self.own.values_mut() {
            *since_ms = now_ms.into();
        }
    }

    fn own_start(&self, resource: &str, now_ms: u64) -> Option<i128> {
        self.own.get(resource).map(|since_ms| if self.is_interface_down { now_ms.into() } else { *since_ms })
    }

    /// Since when this node has served any address.
    pub(crate) fn earliest_start(&self, now_ms: u64) -> Option<i128> {
        self.own.keys().filter_map(|id| self.own_start(id, now_ms)).min()
    }

    /// The attribute for a message to the DC.
    pub(crate) fn describe(&self, env: &Env<'_>) -> Option<(&'static str, String)> {
        let age_ms = |id: &str| u64::try_from(i128::from(env.now_ms) - self.own_start(id, env.now_ms)?).ok();
        let ages: Vec<_> = self.own.keys().filter_map(|id| Some((id.clone(), age_ms(id)?))).collect();
        (!ages.is_empty() && !has_fencing(&env.options())).then(|| TENURES.attribute(&ages))
    }

    pub(crate) fn receive(&mut self, from: NodeId, message: Element<'_>, now_ms: u64) {
        let ages = TENURES.read(message).into_iter().flatten();
        let starts = ages.map(|(id, age_ms)| (id, i128::from(now_ms) - i128::from(age_ms)));
        self.reported.insert(from, starts.collect());
    }
}

/// An address that runs on several nodes.
struct Contest {
    keeper: NodeId,
    others: Vec<NodeId>,
    /// The address and what moves with it. The scheduler restarts a hook, whose command must undo that of the other node.
    resources: Vec<String>,
}

fn contests(cx: &Context, env: &Env<'_>) -> Vec<Contest> {
    let mut claims: BTreeMap<&str, BTreeMap<NodeId, i128>> = BTreeMap::new();
    for (node, starts) in cx.tenures.reported.iter().filter(|(node, _)| cx.peers.is_running(**node)) {
        for (id, since_ms) in starts {
            claims.entry(id).or_default().insert(*node, *since_ms);
        }
    }
    for (id, nodes) in &mut claims {
        nodes.extend(cx.tenures.own_start(id, env.now_ms).map(|since_ms| (cx.config.id, since_ms)));
    }
    claims.retain(|_, nodes| nodes.len() > 1);
    if claims.is_empty() || has_fencing(&env.options()) {
        return Vec::new();
    }

    let virtual_ips = vip::all(env.cib);
    let rules = QuorumRules::new(env.cib, env.moment());
    let mut all = Vec::new();
    for (id, nodes) in claims {
        let vip = virtual_ips.iter().find(|vip| vip.parts(Part::Address).any(|address| address.id() == id));
        let is_covered = vip.map_or(cx.tenures.covers_plain_addresses, |vip| vip.leader.id() == id);
        if is_covered && has_default_recovery(env.cib, id) {
            let dependents = vip.map(|vip| rules.of(vip).dependents).unwrap_or_default();
            all.extend(decide(cx, env.cib, id, vip, &dependents, &nodes));
        }
    }
    all
}

/// Whether the resource runs once, and the administrator has not set `multiple-active` for it.
fn has_default_recovery(cib: &Document, id: &str) -> bool {
    let Some(resource) = Resource::find(cib, id).filter(|resource| resource.wrapper().is_none()) else {
        return false;
    };
    let defaults = cib.root_element().path(&["configuration", "rsc_defaults"]);
    let mut pairs = defaults.into_iter().chain([resource.outermost().element()]).flat_map(pairs_below);
    !pairs.any(|pair| pair.is_named("multiple-active"))
}

fn decide(
    cx: &Context,
    cib: &Document,
    id: &str,
    vip: Option<&VirtualIp<'_>>,
    dependents: &[String],
    nodes: &BTreeMap<NodeId, i128>,
) -> Option<Contest> {
    let activity =
        |node: NodeId, id: &str| status::node_named(cib, cx.peers.name(node))?.history(id)?.activity();
    let failed_checks = |node: NodeId| {
        let results = vip.into_iter().flat_map(|vip| vip.results(cx.peers.name(node)));
        results.filter(|result| result.level == Some(Level::Failed)).count()
    };
    // Stopping the copy beside a working service would stop that service too.
    let running_dependents = |node: NodeId| {
        let states = dependents.iter().filter_map(|dependent| activity(node, dependent));
        states.filter(|state| matches!(state, Activity::Started | Activity::Promoted)).count()
    };

    let working = nodes.iter().filter(|(node, _)| activity(**node, id) == Some(Activity::Started));
    let (&keeper, _) = working.min_by_key(|(node, since_ms)| {
        (failed_checks(**node), Reverse(running_dependents(**node)), **since_ms)
    })?;

    let resources = match vip {
        Some(vip) => [Part::Address, Part::Marker, Part::Route]
            .into_iter()
            .flat_map(|part| vip.parts(part))
            .map(|member| member.id().into())
            .collect(),
        None => vec![id.into()],
    };
    Some(Contest {
        keeper,
        others: nodes.keys().copied().filter(|node| *node != keeper).collect(),
        resources,
    })
}

/// The resources that stay on a node although they run elsewhere too.
pub(super) fn kept_by(cx: &Context, env: &Env<'_>, node: NodeId) -> BTreeSet<String> {
    contests(cx, env)
        .into_iter()
        .filter(|contest| contest.keeper == node)
        .flat_map(|contest| contest.resources)
        .collect()
}

/// The next node that must stop copies, and those resources. Each copy is returned once, so a stop that fails is left to the
/// scheduler. After the last, the nodes that keep the addresses are told to announce them.
pub(super) fn take_later_copies(cx: &mut Context, env: &Env<'_>) -> Option<(NodeId, BTreeSet<String>)> {
    let contests = contests(cx, env);
    let Some(&node) = contests.iter().flat_map(|contest| &contest.others).next() else {
        cx.tenures.reported.clear();
        for (keeper, resources) in std::mem::take(&mut cx.tenures.reclaims) {
            let route = Route { task: "noop", to: "crmd", from: "crmd", host: Some(cx.peers.name(keeper)) };
            cx.out.send(env, "reclaim", route, None, &[RECLAIM.attribute(&resources)]);
        }
        return None;
    };

    let mut resources = BTreeSet::new();
    for contest in contests.into_iter().filter(|contest| contest.others.contains(&node)) {
        resources.extend(contest.resources.iter().cloned());
        cx.tenures.reclaims.entry(contest.keeper).or_default().extend(contest.resources);
    }

    let own = (node == cx.config.id).then_some(&mut cx.tenures.own);
    for starts in own.into_iter().chain(cx.tenures.reported.get_mut(&node)) {
        starts.retain(|id, _| !resources.contains(id));
    }
    Some((node, resources))
}
