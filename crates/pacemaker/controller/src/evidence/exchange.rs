//! How the nodes share their accounts, so that any of them can become DC.
//!
//! A node sends its account with its join request. The DC merges those, and broadcasts the result whenever it changes.
//! Upstream and Relevo 0.1 keep no account, so what they know is read from their status section.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use cib_model::status::{self, NodeState, Presence};
use xml::{Document, Element};

use super::{Account, Cause, Entry, Evidence, Standing};
use crate::active::has_change_in_flight;
use crate::context::{Context, Env};
use crate::membership::{Join, Peer};
use crate::message::Route;

/// The attribute that holds an account, as in `n1=joined n2=fenced?`; a question mark means that the entry is not current. A
/// join offer has it, empty, to show that the DC keeps an account.
pub(crate) const ACCOUNT: &str = "relevo_account";

const WORDS: [(&str, Standing); 6] = [
    ("seen", Standing::Seen { earlier: None }),
    ("joined", Standing::Joined),
    ("fenced", Standing::Down(Evidence(Cause::Fencing))),
    ("stopped", Standing::Down(Evidence(Cause::CleanStop))),
    ("pending", Standing::Down(Evidence(Cause::NeverJoined))),
    ("reported", Standing::Down(Evidence(Cause::Reported))),
];

impl Account {
    pub fn to_text(&self) -> String {
        let mut items = Vec::new();
        // A part of a name with spaces could be taken for another node.
        for (node, entry) in self.entries.iter().filter(|(node, _)| !node.contains(char::is_whitespace)) {
            let standing = match entry.standing {
                Standing::Seen { .. } => Standing::Seen { earlier: None },
                other => other,
            };
            let word = WORDS.iter().find(|(_, known)| *known == standing).map_or("joined", |(word, _)| word);
            items.push(format!("{node}={word}{}", if entry.is_current { "" } else { "?" }));
        }
        items.join(" ")
    }

    /// Takes another node's entry if it is more reliable than ours. That node was asked at `asked_ms`.
    pub(super) fn merge(&mut self, node: &str, theirs: Entry, asked_ms: u64) {
        let is_better = match self.entries.get(node) {
            None => true,
            // The answer may have been under way when this node saw the fencing or the return.
            Some(ours) if ours.since_ms >= asked_ms && ours.is_current => false,
            Some(ours) => rank(theirs) > rank(*ours),
        };
        if is_better {
            self.entries.insert(node.to_string(), theirs);
            self.has_news = true;
        }
    }
}

/// A current entry beats one that may have missed a change. Between equals, doubt wins: that costs a fencing at most, whereas
/// evidence for an earlier incarnation would let a resource run twice.
fn rank(entry: Entry) -> (bool, u8) {
    let doubt = match entry.standing {
        Standing::Down(_) => 0,
        Standing::Seen { .. } => 1,
        Standing::Joined | Standing::Stopping => 2,
    };
    (entry.is_current, doubt)
}

/// An entry that another node has observed. It is older than any observation of this one.
fn hearsay(standing: Standing, is_current: bool) -> Entry {
    Entry { standing, since_ms: 0, is_current }
}

/// A word of a later release is no evidence.
pub(super) fn parse(text: &str) -> impl Iterator<Item = (&str, Entry)> {
    text.split_whitespace().filter_map(|item| {
        let (node, value) = item.rsplit_once('=')?;
        let word = value.trim_end_matches('?');
        let standing = WORDS.iter().find(|(known, _)| *known == word).map_or(Standing::Joined, |(_, it)| *it);
        Some((node, hearsay(standing, word == value)))
    })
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
fn is_incomplete(account: &Account, node: &str, standing: Standing) -> bool {
    standing == Standing::Down(Evidence(Cause::NeverJoined)) && account.has_joined(node)
}

fn is_running(cx: &Context, node: &str) -> bool {
    cx.peers.by_name(node).is_some_and(Peer::is_running)
}

fn merge_report(cx: &mut Context, node: &str, entry: Entry, asked_ms: u64) {
    // Evidence about a node that is running belongs to an earlier incarnation.
    let is_outdated = is_running(cx, node) && entry.standing != Standing::Joined;
    if !is_outdated {
        cx.account.merge(node, entry, asked_ms);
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
        self.has_dc_account = offer.attr(ACCOUNT).is_some();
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
        let Some(text) = request.attr(ACCOUNT) else {
            self.nodes_without_account.insert(from);
            return;
        };
        self.nodes_without_account.remove(&from);

        cx.account.has_news = true;
        if from != cx.config.id {
            for (node, entry) in parse(text) {
                merge_report(cx, node, entry, asked_ms);
            }
        }
    }

    /// The CIB of a joining node has won.
    pub fn receive_copy(&self, cx: &mut Context, from: NodeId, cib: &Document, asked_ms: u64) {
        if self.nodes_without_account.contains(&from) {
            Exchange::merge_status(cx, cib, asked_ms);
        }
    }

    /// Merges what a status section says that is known to be current.
    pub fn merge_status(cx: &mut Context, cib: &Document, asked_ms: u64) {
        for (node, standing) in status::nodes(cib).filter_map(reported) {
            if !is_incomplete(&cx.account, node, standing) {
                merge_report(cx, node, hearsay(standing, true), asked_ms);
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
            // Controllers that keep no account ignore a `noop`.
            cx.out.send(
                env,
                "share_account",
                Route::to_all("noop"),
                None,
                &[(ACCOUNT, cx.account.to_text())],
            );
        }
    }

    /// Adopts the DC's account, except for what this node has seen while the message may have been under way.
    pub fn receive_broadcast(&self, cx: &mut Context, from: NodeId, message: Element<'_>) {
        let Some(text) = message.attr(ACCOUNT) else { return };
        if self.dc != Some(from) || from == cx.config.id {
            return;
        }

        let mut entries: BTreeMap<String, Entry> =
            parse(text).map(|(node, entry)| (node.to_string(), entry)).collect();
        for (node, ours) in &cx.account.entries {
            let theirs = entries.get(node).map(|entry| entry.standing);
            let is_newer = match (cx.peers.by_name(node), ours.standing) {
                // It has returned, and the DC's evidence is for its earlier incarnation.
                (Some(peer), Standing::Seen { .. }) if peer.is_running() => {
                    ours.is_current && matches!(theirs, Some(Standing::Down(_)))
                }
                (Some(peer), Standing::Down(_)) => !peer.is_running() && theirs.is_some(),
                (Some(_), _) => false,
                // Every node hears when a remote node connects or is fenced.
                (None, _) => true,
            };
            if is_newer && ours.since_ms >= self.told_ms {
                entries.insert(node.clone(), *ours);
            }
        }
        cx.account.entries = entries;
    }

    /// Adopts the decisions of a DC that keeps no account. Call after each change of the CIB.
    pub fn follow_status(&self, cx: &mut Context, env: &Env<'_>) {
        if !self.follows_status {
            return;
        }

        for (node, standing) in status::nodes(env.cib).filter_map(reported) {
            // The status lags behind a fencing or a shutdown that this node has seen, and the DC may never record it.
            let is_ahead = cx.account.entries.get(node).is_some_and(|ours| match ours.standing {
                Standing::Down(Evidence(Cause::Fencing | Cause::CleanStop)) => {
                    (ours.is_current && ours.since_ms > 0) || standing != Standing::Joined
                }
                Standing::Stopping => standing == Standing::Joined,
                _ => false,
            });
            let has_joined_us = cx.peers.by_name(node).is_some_and(|peer| peer.join() >= Join::Requested);
            if !is_ahead && !has_joined_us && !is_incomplete(&cx.account, node, standing) {
                cx.account.entries.insert(node.to_string(), hearsay(standing, true));
            }
        }

        // The administrator has removed these nodes.
        for peer in cx.peers.all().filter(|peer| !peer.is_running()) {
            if !crate::status::nodes::is_listed(env.cib, peer) {
                cx.account.forget(&peer.name);
            }
        }
    }
}
