//! A node's side of the join, and what it tells the DC.

use cib_model::status::{NodeState, ResourceHistory};
use executor::Operation;
use pacemaker_wire::own::cib::{Ancestors, LINEAGE};
use pacemaker_wire::own::controller::{
    CLUSTER_FEATURE_SET, FROM_FILE, HAS_STATE, STALLED, STANDING, UNFINISHED, UNFINISHED_MS,
};
use xml::{Document, Element};

use super::copies::{generation, is_from_file};
use super::feature_set::{feature_set_of, newer};
use crate::TransitionKey;
use crate::context::{Context, Env};
use crate::evidence;
use crate::message::{Route, body};
use crate::output::element;

/// `crm-debug-origin` of the node state in which a joining node reports its resources. The DC writes it to the CIB
/// unchanged.
pub const TOLD_AT_JOINING: &str = "controld_query_executor_state";

/// What a node tells the DC when it joins.
#[derive(Debug)]
pub struct LocalState {
    /// Its `<lrm>` element.
    pub history: Document,
    /// The transition keys of the operations that are running or queued, recurring ones excepted.
    pub unfinished: Vec<String>,
    /// How long they may still take, in ms.
    pub unfinished_ms: u64,
}

impl LocalState {
    /// `unfinished` has each operation with the time that it has left, in ms.
    pub fn new<'a>(history: Document, unfinished: impl Iterator<Item = (&'a Operation, u64)>) -> LocalState {
        let mut state = LocalState { history, unfinished: Vec::new(), unfinished_ms: 0 };
        for (operation, left_ms) in unfinished {
            state.unfinished.push(operation.transition_key.clone());
            state.unfinished_ms = state.unfinished_ms.max(left_ms);
        }
        state
    }

    /// The attributes for a join confirmation.
    fn attributes(&self) -> Vec<(&'static str, String)> {
        if self.unfinished.is_empty() {
            return Vec::new();
        }
        vec![UNFINISHED.attribute(&self.unfinished), UNFINISHED_MS.attribute(&self.unfinished_ms)]
    }
}

#[derive(Debug)]
pub(crate) struct Admission {
    /// The DC knows which CIB we have, and has accepted us.
    is_accepted: bool,
    /// This node has been a member, or has restored the state that it had as one.
    has_state: bool,
    /// The feature set that we announce: that of the cluster we are in.
    feature_set: String,
    /// The DC's feature set, if it runs upstream Pacemaker.
    upstream_dc: Option<String>,
}

impl Admission {
    pub fn new() -> Admission {
        Admission {
            is_accepted: false,
            has_state: false,
            feature_set: base::CRM_FEATURE_SET.into(),
            upstream_dc: None,
        }
    }

    pub fn is_accepted(&self) -> bool {
        self.is_accepted
    }

    pub fn upstream_dc(&self) -> Option<&str> {
        self.upstream_dc.as_deref()
    }

    pub fn note_restored_state(&mut self) {
        self.has_state = true;
    }

    pub fn withdraw(&mut self) {
        self.is_accepted = false;
    }

    /// Answers an offer with the version of our CIB.
    pub fn request(&mut self, cx: &mut Context, env: &Env<'_>, dc: &str, offer: Element<'_>) {
        let ours = feature_set_of(env.cib);
        let of_cluster = CLUSTER_FEATURE_SET.read(offer);
        let theirs = of_cluster.as_deref().or_else(|| offer.attr("crm_feature_set")).unwrap_or("");
        let is_upstream = !LINEAGE.is_in(offer);
        self.is_accepted = false;
        self.upstream_dc = is_upstream.then(|| theirs.to_string());
        self.feature_set = newer(ours, theirs).to_string();

        // The DC may ask for our copy, and an older Pacemaker refuses one of a newer feature set.
        if is_upstream && !theirs.is_empty() && self.feature_set != theirs {
            cx.out.write_root(&[("crm_feature_set", theirs)]);
        }

        let mut attributes = self.reply_attributes(offer);
        attributes.push(HAS_STATE.attribute(&self.has_state));
        attributes.push(STANDING.attribute(&cx.standing));
        attributes.extend(is_from_file(env).then(|| FROM_FILE.attribute()));
        attributes.extend(evidence::describe(cx));
        attributes.extend(cx.tenures.describe(env));
        let route = Route { task: "join_request", to: "dc", from: "crmd", host: Some(dc) };
        cx.out.send(env, "join_query_callback", route, Some(&generation(env)), &attributes);
    }

    /// Answers an acknowledgement with our resource history.
    pub fn confirm(
        &mut self,
        cx: &mut Context,
        env: &Env<'_>,
        dc: &str,
        ack: Element<'_>,
        local: &LocalState,
    ) {
        self.is_accepted = true;
        self.has_state = true;
        // This node now has the DC's copy.
        cx.standing = STANDING.read(ack).unwrap_or(cx.standing);
        cx.out.set_attribute(&cx.config.name, "#feature-set", self.feature_set.clone());

        let mut state = element(
            "node_state",
            &[
                ("id", &cx.config.id.to_string()),
                ("uname", &cx.config.name),
                ("in_ccm", "true"),
                ("crmd", "online"),
                ("crm-debug-origin", TOLD_AT_JOINING),
            ],
        );
        state.import(state.root(), &local.history, local.history.root());

        let mut attributes = self.reply_attributes(ack);
        attributes.extend(local.attributes());
        let route = Route { task: "join_confirm", to: "dc", from: "crmd", host: Some(dc) };
        cx.out.send(env, "do_cl_join_finalize_respond", route, Some(&state), &attributes);
    }

    fn reply_attributes(&self, answered: Element<'_>) -> Vec<(&'static str, String)> {
        vec![
            ("join_id", answered.attr("join_id").unwrap_or("0").to_string()),
            ("crm_feature_set", self.feature_set.clone()),
            LINEAGE.attribute(&Ancestors::default()),
        ]
    }
}

/// Announces to the DC, which may not be known yet, that this node wants to join.
pub(crate) fn announce(cx: &mut Context, env: &Env<'_>, has_stalled: bool) {
    let mut attributes = Vec::new();
    if has_stalled {
        attributes.push(STALLED.attribute());
        attributes.extend(cx.tenures.describe(env));
    }
    let route = Route { task: "join_announce", to: "dc", from: "crmd", host: None };
    cx.out.send(env, "do_cl_join_query", route, None, &attributes);
}

pub(crate) fn has_stalled(announcement: Element<'_>) -> bool {
    STALLED.is_in(announcement)
}

/// Whether a node has its history and transient attributes, if it says.
pub(crate) fn has_state(request: Element<'_>) -> Option<bool> {
    HAS_STATE.read(request)
}

/// How long the actions that a node is running may still take, in ms.
pub(crate) fn busy_ms(confirmation: Element<'_>) -> Option<u64> {
    UNFINISHED_MS.read(confirmation)
}

/// The actions that a node is still running, or whose results it has.
pub(crate) fn known_actions(confirmation: Element<'_>) -> impl Iterator<Item = TransitionKey> {
    let histories = body(confirmation).map(NodeState::new).into_iter().flat_map(NodeState::histories);
    let results = histories.flat_map(ResourceHistory::records).filter(|entry| !entry.is_pending());
    let finished = results.filter_map(|entry| entry.element().attr("transition-key"));
    let unfinished = UNFINISHED.read(confirmation).unwrap_or_default();
    finished.map(str::to_string).chain(unfinished).filter_map(|key| TransitionKey::parse(&key))
}
