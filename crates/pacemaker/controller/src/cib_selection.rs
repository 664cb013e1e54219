//! Selects the winning copy of the CIB when nodes join, from what each node reports about its copy.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib::{Claim, Generation, Version};
use xml::{Document, Element};

use crate::core::{Controller, Env, Output, Role, SyncWait};
use crate::message::body;
use crate::peers::{Join, Peer};

/// How long the DC waits for a better copy that another node holds, in ms.
const SYNC_TIMEOUT_MS: u64 = 5_000;

/// In `<node_state>`: the feature set of an upstream Pacemaker node, or empty once Relevo has replaced it.
pub(crate) const FOREIGN: &str = base::FOREIGN_MARK;

/// Schemas that Pacemaker 2.1.5 does not know, each with the first feature set that supports it.
const NEWER_SCHEMAS: [(&str, (u32, u32)); 2] = [("pacemaker-3.10", (3, 19)), ("pacemaker-4.", (3, 20))];

/// Whether upstream Pacemaker with this feature set can read a configuration with this `validate-with`.
pub fn can_read(feature_set: &str, schema: &str) -> bool {
    let mut parts = feature_set.split('.').map(|part| part.parse().unwrap_or(0));
    let version: (u32, u32) = (parts.next().unwrap_or(0), parts.next().unwrap_or(0));
    NEWER_SCHEMAS.iter().all(|(name, needed)| !schema.starts_with(name) || version >= *needed)
}

fn told_foreign(state: Element<'_>) -> Option<&str> {
    state.attr(FOREIGN).filter(|set| !set.is_empty())
}

/// What is known of the copies of the CIB.
#[derive(Debug, Default)]
pub(crate) struct Claims {
    /// Nodes that joined us and whose copies have not been compared with ours yet.
    heard: BTreeMap<NodeId, Claim>,
    /// Joined nodes that run upstream Pacemaker, with their feature sets.
    foreign: BTreeMap<NodeId, String>,
    /// The DC's feature set, if it runs upstream Pacemaker.
    upstream_dc: Option<String>,
}

impl Claims {
    /// Forgets a node's claim, because the node is asked for it again.
    pub fn forget(&mut self, id: NodeId) {
        self.heard.remove(&id);
    }
}

impl Controller {
    /// Under an upstream DC: the next copy to arrive must be accepted, since the DC has already seen ours.
    pub fn expects_copy(&self) -> bool {
        self.is_accepted
    }

    /// Nodes whose copies have been compared with ours, and may be replaced by the winning copy. A node that has only
    /// reported its version may still hold the best copy while another node's answer is outstanding.
    pub fn compared_nodes(&self) -> BTreeSet<NodeId> {
        let is_known = |peer: &&Peer| {
            !matches!(peer.join, Join::None | Join::Offered) && !self.claims.heard.contains_key(&peer.id)
        };
        self.peers.running().filter(is_known).map(|peer| peer.id).chain([self.config.id]).collect()
    }

    /// Whether this node may begin a new CIB term. `members` are those of the CIB's process group: both views must be from
    /// the same moment, or a node that was just partitioned would believe that it has quorum.
    pub fn may_begin_term(&self, members: &BTreeSet<NodeId>) -> bool {
        let is_known = self.membership_wait_ms.is_none()
            && self.peers.running().map(|peer| peer.id).eq(members.iter().copied());
        self.role == Role::Dc && is_known && self.quorate
    }

    /// Whether an upstream Pacemaker node has joined this DC.
    pub fn is_mixed(&self) -> bool {
        self.peers.running().any(|peer| self.claims.foreign.contains_key(&peer.id))
    }

    /// Whether a node that has joined this DC runs upstream Pacemaker.
    pub(crate) fn runs_pacemaker(&self, node: &str) -> bool {
        self.peers.by_name(node).is_some_and(|peer| self.claims.foreign.contains_key(&peer.id))
    }

    /// The DC is upstream Pacemaker.
    pub fn is_led_by_foreign(&self) -> bool {
        self.dc.is_some_and(|dc| dc != self.config.id) && self.claims.upstream_dc.is_some()
    }

    /// The upstream Pacemaker members and their feature sets. Under an upstream DC this is only the DC: no member is older,
    /// or it would have won the election.
    pub fn foreign_members<'a>(&'a self, cib: &'a Document) -> Vec<(&'a str, &'a str)> {
        let known: Vec<(NodeId, &str)> = if self.role == Role::Dc {
            self.claims.foreign.iter().map(|(id, set)| (*id, set.as_str())).collect()
        } else if self.is_led_by_foreign() {
            self.dc.zip(self.claims.upstream_dc.as_deref()).into_iter().collect()
        } else {
            let states = cib.root_element().child("status").into_iter().flat_map(Element::children);
            states.filter_map(|state| Some((state.attr("id")?.parse().ok()?, told_foreign(state)?))).collect()
        };
        let running = |id| self.peers.0.get(&id).filter(|peer| peer.is_running);
        known.into_iter().filter_map(|(id, set)| Some((running(id)?.name.as_str(), set))).collect()
    }

    /// The implementation marker for `<node_state>`, which shares the DC's knowledge with all Relevo nodes. `None` if there
    /// is nothing to write.
    pub(crate) fn upstream_mark(&self, env: &Env<'_>, peer: &Peer) -> Option<&str> {
        let status = env.cib.root_element().child("status");
        let is_marked = |state: Element<'_>| {
            state.attr("id").is_some_and(|id| id == peer.id.to_string()) && told_foreign(state).is_some()
        };
        let was_foreign = || status.is_some_and(|status| status.children().any(is_marked));
        self.claims.foreign.get(&peer.id).map(String::as_str).or_else(|| was_foreign().then_some(""))
    }

    /// Records the DC's implementation from a join offer; Relevo marks its offers.
    pub(crate) fn note_dc(&mut self, offer: Element<'_>) {
        let is_foreign = offer.attr(cib::message::GENERATION).is_none();
        self.claims.upstream_dc = is_foreign.then(|| offer.attr("crm_feature_set").unwrap_or("").to_string());
    }

    /// Records the CIB version in a node's join request.
    pub(crate) fn note_claim(&mut self, from: NodeId, request: Element<'_>) {
        let generation = request.attr(cib::message::GENERATION).and_then(Generation::parse);
        if generation.is_none() {
            let feature_set = request.attr("crm_feature_set").unwrap_or("").to_string();
            self.claims.foreign.insert(from, feature_set);
        } else {
            self.claims.foreign.remove(&from);
        }
        if let Some(tuple) = body(request).filter(|_| from != self.config.id) {
            self.claims.heard.insert(from, Claim { version: Version::of(tuple), generation });
        }
    }

    fn own_claim(&self, env: &Env<'_>) -> Claim {
        Claim { version: Version::of(env.cib.root_element()), generation: Some(env.generation) }
    }

    /// Requests the winning copy if it is not ours. Returns whether there is one to wait for.
    pub(crate) fn wants_other_copy(&mut self, env: &Env<'_>) -> bool {
        if let Some(wait) = self.sync_wait {
            if self.peers.0.get(&wait.node).is_some_and(|peer| peer.is_running) {
                // The copy will arrive anyway. If we broadcast ours before it, we would send a stale one.
                return true;
            }
            self.sync_wait = None;
        }
        let (mut nodes, mut claims) = (vec![self.config.id], vec![self.own_claim(env)]);
        for (id, claim) in &self.claims.heard {
            nodes.push(*id);
            claims.push(*claim);
        }
        let Some(best) = cib::choose(&claims).filter(|best| *best > 0) else { return false };
        let (node, version) = (nodes[best], claims[best].version);
        let Some(name) = self.peers.0.get(&node).filter(|peer| peer.is_running).map(|peer| peer.name.clone())
        else {
            self.claims.heard.remove(&node);
            return self.wants_other_copy(env);
        };
        self.log(&format!("{name} has the best CIB ({version}): requesting it"));
        self.sync_wait = Some(SyncWait { node, until_ms: env.now_ms + SYNC_TIMEOUT_MS });
        self.outputs.push_back(Output::SyncFrom(name));
        true
    }

    /// The node with the best copy has not sent it. A timeout must not choose between copies, so the node's join starts over.
    /// If it stays silent, the join continues without it and its copy is compared when it answers.
    pub(crate) fn copy_is_overdue(&mut self, env: &Env<'_>) {
        let Some(SyncWait { node, .. }) = self.sync_wait.take() else { return };
        if let Some(name) =
            self.peers.0.get(&node).filter(|peer| peer.is_running).map(|peer| peer.name.clone())
        {
            self.log(&format!("Timed out waiting for the newer CIB of {name}: repeating its join offer"));
            self.offer(env, node);
        }
    }

    /// A node's full copy of the CIB has arrived; `env.cib` is the result.
    ///
    /// It may be older than the node claimed when it joined: when partitions merge, another copy can have reached the node
    /// in between. The claimed copy then no longer exists, so the node is asked for its version again.
    pub fn handle_copy(&mut self, env: &Env<'_>, from: NodeId) {
        if self.sync_wait.take_if(|wait| wait.node == from).is_none() {
            return;
        }
        let promised = self.claims.heard.remove(&from);
        if promised.is_some_and(|claim| claim.beats(&self.own_claim(env))) {
            self.offer(env, from);
        }
        self.progress(env);
    }

    /// Our copy has won. Its counters continue from the highest of any copy, so that upstream Pacemaker and clients that
    /// compare only counters do not take it for an older one.
    pub(crate) fn raise_epoch(&mut self, env: &Env<'_>) {
        let own = Version::of(env.cib.root_element());
        let heard = std::mem::take(&mut self.claims.heard);
        let highest = heard.values().map(|claim| claim.version).max().unwrap_or_default();
        let has_own_changes = |claim: &Claim| {
            claim
                .generation
                .is_some_and(|generation| generation.is_known && generation.made < claim.version.epochs())
        };
        let is_equal = highest.epochs() == own.epochs() && heard.values().any(has_own_changes);
        if highest.epochs() > own.epochs() || is_equal {
            let (admin_epoch, epoch) = (highest.admin_epoch, highest.epoch.saturating_add(1));
            self.write_root(
                env,
                &[
                    ("admin_epoch", &admin_epoch.to_string()),
                    ("epoch", &epoch.to_string()),
                    ("num_updates", "0"),
                ],
            );
        }
    }
}
