//! Selects the winning copy of the CIB when nodes join: the one with the highest epochs, then the one that had quorum,
//! then the one with the most updates.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib::Version;
use pacemaker_wire::own::controller::Standing;
use xml::{Document, Element};

use crate::Output;
use crate::context::{Context, Env};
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
}

impl Claim {
    pub fn read(generation: Element<'_>, standing: Option<Standing>) -> Claim {
        let has_had_dc = generation.attr("dc-uuid").is_some();
        Claim { version: Version::of(generation), standing, has_had_dc }
    }

    fn own(cx: &Context, env: &Env<'_>) -> Claim {
        Claim::read(generation(env).root_element(), Some(cx.standing))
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
                let name = cx.peers.name(node);
                cx.out.log(format!("{name} has the best CIB ({}): requesting it", claim.version));
                cx.out.push(Output::SyncFrom(name.to_string()));
                cx.timers.start(Timer::Copy, env.now_ms, SYNC_TIMEOUT_MS);
                self.awaited = Some(node);
                return true;
            }
            self.forget(node);
        }
        false
    }

    /// The best claim, unless it is ours.
    fn better_claim(&self, cx: &Context, env: &Env<'_>) -> Option<(NodeId, Claim)> {
        // Upstream refuses a copy with fewer updates than its own.
        let are_standings_known = self.claims.values().all(|claim| claim.standing.is_some());
        let rank = |claim: &Claim| {
            (claim.version.epochs(), claim.standing.filter(|_| are_standings_known), claim.rank_by_version())
        };

        let (node, claim) = self.claims.iter().rev().max_by_key(|(_, claim)| rank(claim))?;
        (rank(claim) > rank(&Claim::own(cx, env))).then_some((*node, *claim))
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
