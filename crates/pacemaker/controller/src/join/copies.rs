//! Selects the winning copy of the CIB when nodes join: the one with the highest version.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib::Version;

use crate::Output;
use crate::context::{Context, Env};
use crate::membership::Join;
use crate::timers::Timer;

/// How long the DC waits for a better copy that another node holds, in ms.
const SYNC_TIMEOUT_MS: u64 = 5_000;

#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// Nodes that are joining and whose copies have not been compared with ours yet.
    claims: BTreeMap<NodeId, Version>,
    /// The node that was asked for its copy, because it claims the best.
    awaited: Option<NodeId>,
}

fn own_version(env: &Env<'_>) -> Version {
    Version::of(env.cib.root_element())
}

impl Copies {
    pub fn note(&mut self, id: NodeId, claim: Version) {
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

        while let Some((node, claim)) = self.better_claim(env) {
            if cx.peers.is_running(node) {
                let name = cx.peers.name(node);
                cx.out.log(format!("{name} has the best CIB ({claim}): requesting it"));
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
    fn better_claim(&self, env: &Env<'_>) -> Option<(NodeId, Version)> {
        let (node, claim) = self.claims.iter().rev().max_by_key(|(_, claim)| **claim)?;
        (*claim > own_version(env)).then_some((*node, *claim))
    }

    /// The awaited copy has arrived. Returns whether it is as new as its node claimed.
    pub fn receive(&mut self, cx: &mut Context, env: &Env<'_>) -> bool {
        let claim = self.stop_waiting(cx).and_then(|node| self.claims.remove(&node));
        claim.is_none_or(|claim| claim <= own_version(env))
    }

    /// Our copy has won, so it may replace those of all nodes that have reported.
    pub fn finish_comparison(&mut self) {
        self.claims.clear();
    }
}
