//! How the nodes share their accounts, so that any of them can become DC.
//!
//! A node sends its account with its join request. The DC merges those, and broadcasts the result whenever it changes.
//! Upstream and Relevo 0.1 keep no account, so what they know is read from their status section.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib_model::status::{self, NodeState, Presence};
use pacemaker_wire::own::controller::{ACCOUNT, AccountEntry, IDS};
use xml::{Document, Element};

use super::{Account, Cause, Evidence, Standing};
use crate::active::has_change_in_flight;
use crate::context::{Context, Env};
use crate::membership::{Join, Node, Peer, names};
use crate::message::Route;

fn standing_of(entry: AccountEntry) -> Standing {
    match entry {
        AccountEntry::Seen => Standing::Seen { earlier: None },
        AccountEntry::Joined => Standing::Joined,
        AccountEntry::Fenced => Standing::Down(Evidence(Cause::Fencing)),
        AccountEntry::Stopped => Standing::Down(Evidence(Cause::CleanStop)),
        AccountEntry::NeverJoined => Standing::Down(Evidence(Cause::NeverJoined)),
        AccountEntry::ReportedDown => Standing::Down(Evidence(Cause::Reported)),
    }
}

fn entry_of(standing: Standing) -> AccountEntry {
    match standing {
        Standing::Seen { .. } => AccountEntry::Seen,
        Standing::Down(Evidence(Cause::Fencing)) => AccountEntry::Fenced,
        Standing::Down(Evidence(Cause::CleanStop)) => AccountEntry::Stopped,
        Standing::Down(Evidence(Cause::NeverJoined)) => AccountEntry::NeverJoined,
        Standing::Down(Evidence(Cause::Reported)) => AccountEntry::ReportedDown,
        _ => AccountEntry::Joined,
    }
}

/// How another node's account has reached this one.
#[derive(Debug, Clone, Copy)]
pub(super) struct Source {
    /// When it was asked for, in ms.
    pub asked_ms: u64,
    /// Since when its holder has been in one ring with this node, in ms.
    pub together_since_ms: u64,
}

impl Account {
    /// Merges another node's entry. Doubt wins unless both are known to be about the same incarnation: doubt costs a fencing
    /// at most, whereas evidence for an earlier incarnation would let a resource run twice.
    pub(super) fn merge(&mut self, node: &Node, theirs: Standing, source: Source) {
        let Some(ours) = self.entries.get(node) else { return self.adopt(node, theirs) };

        // Both holders would have seen a later incarnation appear.
        let is_same_incarnation = ours.witnessed_ms >= source.together_since_ms;
        let is_better = match (ours.standing, theirs) {
            (Standing::Joined | Standing::Stopping, _) | (Standing::Down(_), Standing::Down(_)) => false,
            (Standing::Down(_), _) => !is_same_incarnation,
            // A controller that has just started sees nodes leave without knowing what the DC has permitted them.
            (Standing::Seen { .. }, Standing::Down(evidence)) => {
                is_same_incarnation && ours.since_ms < source.asked_ms && !evidence.is_never_joined()
            }
            (Standing::Seen { .. }, _) => theirs == Standing::Joined,
        };
        if is_better {
            self.adopt(node, theirs);
        }
    }

    /// Takes a standing that another node has observed. It is older than any observation of this one.
    fn adopt(&mut self, node: &Node, standing: Standing) {
        self.set(node, standing, 0);
    }
}

/// The attributes that carry this node's account.
pub(crate) fn describe(cx: &Context) -> [(&'static str, String); 2] {
    let mut items = Vec::new();
    let mut ids = Vec::new();
    for (node, entry) in &cx.account.entries {
        let name = match node {
            Node::Cluster(id) => cx.peers.name(*id),
            Node::Named(name) => name,
        };
        // A part of a name with spaces could be taken for another node.
        if name.is_empty() || name.contains(char::is_whitespace) {
            continue;
        }

        items.push((name.to_string(), entry_of(entry.standing)));
        if let Node::Cluster(id) = node {
            ids.push((name.to_string(), *id));
        }
    }
    [ACCOUNT.attribute(&items), IDS.attribute(&ids)]
}

/// Reads the account in a message, and learns the names of the nodes that have joined.
fn read(cx: &mut Context, message: Element<'_>) -> BTreeMap<Node, Standing> {
    let ids = IDS.read(message).unwrap_or_default();
    let mut account = BTreeMap::new();
    for (name, entry) in &ACCOUNT.read(message).unwrap_or_default() {
        let standing = standing_of(*entry);
        let id = ids.iter().find(|(known, _)| known == name).map(|(_, id)| *id);
        if let Some(id) = id
            && cx.peers.by_name(name).is_none()
            && (standing == Standing::Joined || cx.peers.name(id).is_empty())
        {
            names::suggest(cx, id, name);
        }

        let node = match (cx.peers.node(name), id) {
            (Node::Named(_), Some(id)) => id.into(),
            (node, _) => node,
        };
        account.insert(node, standing);
    }
    account
}

/// What the writer of a status section knew about a node.
fn reported(state: NodeState<'_>) -> Option<(&str, Standing)> {
    let standing = match state.expected() {
        _ if state.is_remote() && state.was_fenced() => Standing::Down(Evidence(Cause::Reported)),
        _ if state.is_remote() && state.membership().is_present() => Standing::Joined,
        _ if state.is_remote() || state.membership() == Presence::Unknown => return None,
        // Upstream expects a node to be down as soon as it asks for a shutdown.
        _ if has_change_in_flight(state) => Standing::Joined,
        Some(status::Join::Down) => Standing::Down(Evidence(Cause::Reported)),
        Some(_) => Standing::Joined,
        None => Standing::Down(Evidence(Cause::NeverJoined)),
    };
    Some((state.name()?, standing))
}

/// A state without `expected` may be the remains of a replaced status, and proves nothing about a node that has joined.
fn is_incomplete(account: &Account, node: &Node, standing: Standing) -> bool {
    standing == Standing::Down(Evidence(Cause::NeverJoined)) && account.has_joined(node)
}

fn peer<'a>(cx: &'a Context, node: &Node) -> Option<&'a Peer> {
    match node {
        Node::Cluster(id) => cx.peers.get(*id),
        Node::Named(_) => None,
    }
}

/// Evidence about a node that is running belongs to an earlier incarnation.
fn is_outdated(cx: &Context, node: &Node, standing: Standing) -> bool {
    peer(cx, node).is_some_and(Peer::is_running) && standing != Standing::Joined
}

/// What a status section says about each node, as far as it can still be true.
fn read_status(cx: &Context, cib: &Document) -> BTreeMap<Node, Standing> {
    let reports = status::nodes(cib).filter_map(reported);
    let mut account: BTreeMap<_, _> =
        reports.map(|(name, standing)| (cx.peers.node(name), standing)).collect();
    account.retain(|node, standing| !is_incomplete(&cx.account, node, *standing));
    account
}

fn merge(cx: &mut Context, from: NodeId, account: BTreeMap<Node, Standing>, asked_ms: u64) {
    let source = Source { asked_ms, together_since_ms: cx.peers.together_since_ms(from) };
    for (node, standing) in account {
        if !is_outdated(cx, &node, standing) {
            cx.account.merge(&node, standing, source);
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Exchange {
    /// The DC that has our account. Its broadcasts count until another DC makes an offer.
    dc: Option<NodeId>,
    has_dc_account: bool,
    /// When we sent our account to the DC, in ms.
    told_ms: u64,
    /// The status section was written by a DC that keeps no account.
    follows_status: bool,
    /// Nodes that have joined this DC without an account.
    nodes_without_account: BTreeSet<NodeId>,
}

impl Exchange {
    pub fn note_offer(&mut self, cx: &Context, env: &Env<'_>, dc: NodeId, offer: Element<'_>) {
        self.dc = Some(dc);
        self.has_dc_account = ACCOUNT.is_in(offer);
        self.told_ms = env.now_ms;
        // If this node takes over, the last updates of its predecessor may still arrive.
        if self.has_dc_account && dc != cx.config.id {
            self.follows_status = false;
        }
    }

    pub fn note_acceptance(&mut self, cx: &mut Context, env: &Env<'_>) {
        self.follows_status |= !self.has_dc_account;
        self.follow_status(cx, env);
    }

    pub fn note_departure(&mut self, id: NodeId) {
        self.dc.take_if(|dc| *dc == id);
    }

    /// Only a DC that is still there corrects a status that was replaced.
    pub fn note_replacement(&mut self) {
        self.follows_status &= self.dc.is_some() && !self.has_dc_account;
    }

    /// Whether another member of this DC keeps an account.
    pub fn has_other_account(&self, cx: &Context) -> bool {
        let members = cx.peers.in_phase(Join::Confirmed);
        members.iter().any(|id| *id != cx.config.id && !self.nodes_without_account.contains(id))
    }

    pub fn follows_status(&self) -> bool {
        self.follows_status
    }

    /// From now on, this DC writes the status from its account.
    pub fn take_charge(&mut self) {
        self.follows_status = false;
    }

    /// Merges the account in a join request, which answers an offer of `asked_ms`.
    pub fn receive_request(&mut self, cx: &mut Context, from: NodeId, request: Element<'_>, asked_ms: u64) {
        if !ACCOUNT.is_in(request) {
            self.nodes_without_account.insert(from);
            return;
        }
        self.nodes_without_account.remove(&from);

        cx.account.has_news = true;
        if from != cx.config.id {
            let account = read(cx, request);
            merge(cx, from, account, asked_ms);
        }
    }

    /// The CIB of a joining node has won.
    pub fn receive_copy(&self, cx: &mut Context, from: NodeId, cib: &Document, asked_ms: u64) {
        if self.nodes_without_account.contains(&from) {
            let account = read_status(cx, cib);
            merge(cx, from, account, asked_ms);
        }
    }

    /// Adopts a status section that is known to be current, except for what this controller has seen since it started.
    pub fn adopt_saved_status(cx: &mut Context, cib: &Document) {
        for (node, standing) in read_status(cx, cib) {
            let is_observed = cx.account.entries.get(&node).is_some_and(|ours| ours.since_ms > 0);
            let adds_doubt = standing == Standing::Joined && cx.account.evidence(&node).is_none();
            if !is_outdated(cx, &node, standing) && (adds_doubt || !is_observed) {
                cx.account.adopt(&node, standing);
            }
        }
    }

    /// Call on the DC before anything that relies on its account leaves this node.
    pub fn broadcast(cx: &mut Context, env: &Env<'_>) {
        // The broadcast would overwrite what only a node that has yet to answer knows.
        if !cx.account.has_news || !cx.peers.in_phase(Join::Offered).is_empty() {
            return;
        }

        cx.account.has_news = false;
        if cx.peers.running().count() > 1 {
            let account = describe(cx);
            // Controllers that keep no account ignore a `noop`.
            cx.out.send(env, "share_account", Route::to_all("noop"), None, &account);
        }
    }

    /// Adopts the DC's account, except for what this node has seen while the message may have been under way.
    pub fn receive_broadcast(&self, cx: &mut Context, from: NodeId, message: Element<'_>) {
        if !ACCOUNT.is_in(message) || self.dc != Some(from) || from == cx.config.id {
            return;
        }

        let mut account = read(cx, message);
        // A node that has entered the ring later may have told the DC of a later incarnation.
        let last_entry_ms = cx.peers.running().map(|peer| cx.peers.together_since_ms(peer.id)).max();
        for (node, ours) in cx.account.entries.clone() {
            let theirs = account.get(&node);
            let is_newer = match (peer(cx, &node), ours.standing) {
                // It has returned, and the DC's evidence is for its earlier incarnation.
                (Some(peer), Standing::Seen { .. }) => {
                    peer.is_running() && matches!(theirs, Some(Standing::Down(_)))
                }
                (Some(peer), Standing::Down(_)) => {
                    !peer.is_running() && theirs.is_some() && Some(ours.witnessed_ms) >= last_entry_ms
                }
                (Some(_), _) => false,
                // Every node hears when a remote node connects or is fenced.
                (None, _) => true,
            };
            if is_newer && ours.since_ms >= self.told_ms {
                account.remove(&node);
            } else if theirs.is_none() {
                cx.account.forget(node);
            }
        }

        for (node, standing) in account {
            cx.account.adopt(&node, standing);
        }
    }

    /// Adopts the decisions of a DC that keeps no account. Call after each change of the CIB.
    pub fn follow_status(&self, cx: &mut Context, env: &Env<'_>) {
        if !self.follows_status {
            return;
        }

        let dc_since_ms = self.dc.map_or(0, |dc| cx.peers.together_since_ms(dc));
        for (node, standing) in read_status(cx, env.cib) {
            // The status lags behind a fencing or a shutdown that this node has seen, and the DC may never record it.
            let is_ahead = cx.account.entries.get(&node).is_some_and(|ours| match ours.standing {
                Standing::Down(Evidence(Cause::Fencing | Cause::CleanStop)) => {
                    ours.since_ms > dc_since_ms || standing != Standing::Joined
                }
                Standing::Stopping => standing == Standing::Joined,
                _ => false,
            });
            let has_joined_us = peer(cx, &node).is_some_and(|peer| peer.join() >= Join::Requested);
            if !is_ahead && !has_joined_us {
                cx.account.adopt(&node, standing);
            }
        }
    }
}
