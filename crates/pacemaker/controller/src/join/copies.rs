//! Selects the winning copy of the CIB when nodes join, from what each node reports about its copy.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib::{Claim, Version};

use crate::Output;
use crate::context::{Context, Env};
use crate::membership::Join;
use crate::timers::Timer;

/// How long the DC waits for a better copy that another node holds, in ms.
const SYNC_TIMEOUT_MS: u64 = 5_000;

#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// Nodes that are joining and whose copies have not been compared with ours yet.
    claims: BTreeMap<NodeId, Claim>,
    /// The node that was asked for its copy, because it claims the best.
    awaited: Option<NodeId>,
}

fn own_claim(env: &Env<'_>) -> Claim {
    Claim { version: Version::of(env.cib.root_element()), generation: Some(env.generation) }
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

        while let Some((node, claim)) = self.better_claim(env) {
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
    fn better_claim(&self, env: &Env<'_>) -> Option<(NodeId, Claim)> {
        let mut claims = vec![own_claim(env)];
        claims.extend(self.claims.values());
        let place = cib::choose(&claims)?.checked_sub(1)?;
        self.claims.iter().nth(place).map(|(id, claim)| (*id, *claim))
    }

    /// The awaited copy has arrived. Returns whether it is as new as its node claimed.
    pub fn receive(&mut self, cx: &mut Context, env: &Env<'_>) -> bool {
        let claim = self.stop_waiting(cx).and_then(|node| self.claims.remove(&node));
        claim.is_none_or(|claim| !claim.beats(&own_claim(env)))
    }

    /// Our copy has won. Its counters continue from the highest of any copy, so that upstream Pacemaker and clients that
    /// compare only counters do not take it for an older one.
    pub fn raise_epoch(&mut self, cx: &mut Context, env: &Env<'_>) {
        let own = Version::of(env.cib.root_element());
        let heard = std::mem::take(&mut self.claims);
        let highest = heard.values().map(|claim| claim.version).max().unwrap_or_default();
        let has_own_changes = |claim: &Claim| {
            claim
                .generation
                .is_some_and(|generation| generation.is_known && generation.made < claim.version.epochs())
        };
        let is_equal = highest.epochs() == own.epochs() && heard.values().any(has_own_changes);

        if highest.epochs() > own.epochs() || is_equal {
            cx.out.write_root(&[
                ("admin_epoch", &highest.admin_epoch.to_string()),
                ("epoch", &highest.epoch.saturating_add(1).to_string()),
                ("num_updates", "0"),
            ]);
        }
    }
}
