//! Selects the winning copy of the CIB when nodes join: the one with the highest epochs, then the one that had quorum,
//! then the one with the most updates.
//!
//! Hosts that follow a file each make their own copy when they start alone, so their epochs say nothing. If all copies are
//! of that kind, the one of the side that keeps the addresses wins.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib::Version;
use cib_model::vip::file;
use pacemaker_wire::own::controller::{FROM_FILE, STANDING, Standing, TENURES};
use xml::{Document, Element};

use crate::Output;
use crate::context::{Context, Env};
use crate::fencing::has_fencing;
use crate::membership::Join;
use crate::output::element;
use crate::timers::Timer;

/// How long the DC waits for a better copy that another node holds, in ms.
const SYNC_TIMEOUT_MS: u64 = 5_000;

/// What a node says about its copy.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Claim {
    version: Version,
    /// Upstream does not state it.
    standing: Option<Standing>,
    /// Right after a change of the configuration, only this tells a cluster's copy from one that has come from a disk.
    has_had_dc: bool,
    /// `None` unless the copy [`is_from_file`].
    service: Option<Service>,
}

/// How much the clients depend on a node's copy. The higher one wins.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Service {
    /// The copy has not just come from a disk.
    is_in_use: bool,
    /// Since when the node has served an address.
    since_ms: Option<Reverse<i128>>,
}

/// Whether losing this node's configuration would lose nothing but what a file says, and the drains and moves.
pub(super) fn is_from_file(env: &Env<'_>) -> bool {
    file::has_all_resources(env.cib) && !has_fencing(&env.options())
}

impl Claim {
    fn read(generation: Element<'_>, standing: Option<Standing>) -> Claim {
        let has_had_dc = generation.attr("dc-uuid").is_some();
        Claim { version: Version::of(generation), standing, has_had_dc, service: None }
    }

    pub fn of_request(generation: Element<'_>, request: Element<'_>, now_ms: u64) -> Claim {
        let claim = Claim::read(generation, STANDING.read(request));
        let longest_ms = TENURES.read(request).into_iter().flatten().map(|(_, age_ms)| age_ms).max();
        let since_ms = longest_ms.map(|age_ms| i128::from(now_ms) - i128::from(age_ms));
        if FROM_FILE.is_in(request) { claim.serving_since(since_ms) } else { claim }
    }

    fn own(cx: &Context, env: &Env<'_>) -> Claim {
        let claim = Claim::read(generation(env).root_element(), Some(cx.standing));
        if is_from_file(env) { claim.serving_since(cx.tenures.earliest_start(env.now_ms)) } else { claim }
    }

    fn serving_since(self, since_ms: Option<i128>) -> Claim {
        let service = Service { is_in_use: self.has_had_dc, since_ms: since_ms.map(Reverse) };
        Claim { service: Some(service), ..self }
    }

    /// Upstream's order.
    fn rank_by_version(self) -> (Version, bool) {
        (self.version, self.has_had_dc)
    }
}

/// The attributes of this node's CIB, as a join request states them.
///
/// A copy without a status section is changed by writes that leave the cluster's copy as it is, such as those of unchanged
/// node attributes. If they counted, it could win, and the cluster would lose its tickets and the states of absent nodes.
pub(super) fn generation(env: &Env<'_>) -> Document {
    let attributes: Vec<(&str, &str)> = env.cib.attrs(env.cib.root()).collect();
    let mut generation = element("generation_tuple", &attributes);
    if env.lacks_status {
        let root = generation.root();
        generation.set_attr(root, "num_updates", "0");
        generation.remove_attr(root, "dc-uuid");
    }
    generation
}

#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// Nodes that are joining and whose copies have not been compared with ours yet.
    claims: BTreeMap<NodeId, Claim>,
    /// The node that was asked for its copy, because it claims the best.
    awaited: Option<NodeId>,
}

impl Copies {
    pub fn note(&mut self, id: NodeId, claim: Claim) {
        self.claims.insert(id, claim);
    }

    /// Forgets a node's claim, because the node is asked for it again.
    pub fn forget(&mut self, id: NodeId) {
        self.claims.remove(&id);
    }

    pub fn compared_nodes(&self, cx: &Context) -> BTreeSet<NodeId> {
        let answered = cx.peers.running().filter(|peer| peer.join() >= Join::Requested).map(|peer| peer.id);
        answered.filter(|id| !self.claims.contains_key(id)).chain([cx.config.id]).collect()
    }

    pub fn awaited(&self) -> Option<NodeId> {
        self.awaited
    }

    pub fn stop_waiting(&mut self, cx: &mut Context) -> Option<NodeId> {
        cx.timers.stop(Timer::Copy);
        self.awaited.take()
    }

    /// Requests the winning copy if it is not ours. Returns whether there is one to wait for.
    pub fn fetch_best(&mut self, cx: &mut Context, env: &Env<'_>) -> bool {
        // The copy will arrive anyway. If we broadcast ours before it, we would send a stale one.
        if self.awaited.is_some_and(|node| cx.peers.is_running(node)) {
            return true;
        }
        self.stop_waiting(cx);

        while let Some((node, claim)) = self.better_claim(cx, env) {
            if cx.peers.is_running(node) {
                self.overrule_others(cx, env, Some(node));
                let name = cx.peers.name(node);
                cx.out.log(format!("{name} has the best CIB ({}): requesting it", claim.version));
                cx.out.push(Output::SyncFrom(name.to_string()));
                cx.timers.start(Timer::Copy, env.now_ms, SYNC_TIMEOUT_MS);
                self.awaited = Some(node);
                return true;
            }
            self.forget(node);
        }
        self.overrule_others(cx, env, None);
        false
    }

    fn are_from_files(&self, own: Claim) -> bool {
        own.service.is_some() && self.claims.values().all(|claim| claim.service.is_some())
    }

    /// Makes the copy of this node, or ours, prevail over those from files that have higher epochs.
    fn overrule_others(&mut self, cx: &mut Context, env: &Env<'_>, winner: Option<NodeId>) {
        let own = Claim::own(cx, env);
        if !self.are_from_files(own) {
            return;
        }

        // No node accepts a copy that is older than its own. Every node applies this write, so that all are equally old.
        let winning = winner.and_then(|node| self.claims.get(&node)).unwrap_or(&own).version.epochs();
        let highest = self.claims.values().chain([&own]).map(|claim| claim.version.epochs()).max();
        if let Some((admin_epoch, epoch)) = highest.filter(|highest| *highest > winning) {
            let (admin_epoch, epoch) = (admin_epoch.to_string(), epoch.saturating_add(1).to_string());
            cx.out.log(
                "Keeping the CIB of the nodes that serve, although another has a higher epoch".to_string(),
            );
            cx.out.write_root(&[("admin_epoch", &admin_epoch), ("epoch", &epoch)]);
        }

        // The winner's copy becomes ours, but its tenure does not. The others must not win the next comparison.
        for (_, claim) in self.claims.iter_mut().filter(|(node, _)| Some(**node) != winner) {
            claim.service = Some(Service::default());
            claim.version = Version { admin_epoch: 0, epoch: 0, num_updates: 0 };
        }
    }

    /// The best claim, unless it is ours.
    fn better_claim(&self, cx: &Context, env: &Env<'_>) -> Option<(NodeId, Claim)> {
        // Upstream refuses a copy with fewer updates than its own.
        let are_standings_known = self.claims.values().all(|claim| claim.standing.is_some());
        let own = Claim::own(cx, env);
        let are_from_files = self.are_from_files(own);
        let rank = |claim: &Claim| {
            let standing = claim.standing.filter(|_| are_standings_known);
            (
                claim.service.filter(|_| are_from_files),
                claim.version.epochs(),
                standing,
                claim.rank_by_version(),
            )
        };

        let (node, claim) = self.claims.iter().rev().max_by_key(|(_, claim)| rank(claim))?;
        (rank(claim) > rank(&own)).then_some((*node, *claim))
    }

    /// The awaited copy has arrived. Returns whether it is as new as its node claimed.
    pub fn receive(&mut self, cx: &mut Context, env: &Env<'_>) -> bool {
        let Some(claim) = self.stop_waiting(cx).and_then(|node| self.claims.remove(&node)) else {
            return true;
        };
        if claim.rank_by_version() > Claim::own(cx, env).rank_by_version() {
            return false;
        }

        cx.standing = claim.standing.unwrap_or(cx.standing);
        true
    }

    /// Our copy has won, so it may replace those of all nodes that have reported.
    pub fn finish_comparison(&mut self) {
        self.claims.clear();
    }
}
