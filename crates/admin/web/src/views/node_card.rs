//! The cards of the overview: a node with the instances that run or have failed on it, and the actions on both.

use base::Role;
use maud::{Html, html};
use snapshot::health::{Level, Reason};
use snapshot::{Absence, Collection, Failure, Node, NodeKind, NodeState, Resource, Snapshot, State};

use super::picture::{more, runs_on};
use crate::actions::fields::RESOURCE;
use crate::actions::nodes::{NODE_START, STANDBY, UNMAINTENANCE, UNSTANDBY};
use crate::actions::resources::{CLEANUP, CLEAR, ENABLE, MOVE, MOVE_PROMOTED};
use crate::components::{act_named, act_on, checks, link, pill};
use crate::graph::subtree;
use crate::language::say;
use crate::phrases::{self, Tone, resource_state};
use crate::{Filter, Language, View, Viewer, failures};

/// The most resources, addresses or checks on a node's card in a large cluster. Other pages have them all.
pub(super) const CARD_ITEMS_MAX: usize = 5;

pub(super) struct Cards<'a> {
    pub snapshot: &'a Snapshot,
    pub view: &'a View,
    pub viewer: &'a Viewer,
    /// Whether the cards list all resources, and the members of groups.
    pub is_detailed: bool,
}

/// The latest failure of a resource or its members on a node.
fn failure_on<'a>(resource: &'a Resource, node: &Node) -> Option<&'a Failure> {
    let all = failures::all(resource).map(|(_, failure)| failure);
    all.filter(|failure| failure.node == node.name).max_by_key(|failure| failure.at_s)
}

/// The state of the instance on one node. A snapshot has only that of the worst instance of a clone.
fn state_on(resource: &Resource, node: &Node, is_cloned: bool) -> State {
    let has_failed = failure_on(resource, node).is_some();
    if resource.unclean_places.iter().any(|place| place.node == node.name) {
        return State::Unknown;
    }
    if !runs_on(resource, node) {
        let is_elsewhere = is_cloned || resource.state == State::Running;
        return match has_failed {
            true => State::Failed,
            false if is_elsewhere && !resource.is_disabled => State::Stopped,
            false => resource.state,
        };
    }
    if !is_cloned {
        return resource.state;
    }

    let members = resource.members.iter().map(|member| state_on(member, node, true));
    match (members.max(), resource.state) {
        (Some(worst), _) => worst,
        (None, State::Failed | State::Blocked) if has_failed => resource.state,
        (None, _) => State::Running,
    }
}

impl Cards<'_> {
    pub fn node(&self, node: &Node) -> Html {
        let Cards { snapshot, view, viewer, .. } = *self;
        let l = viewer.language;
        let (tone, state) = phrases::node_state(l, node.state);

        let is_shown = |it: &&Resource| {
            let is_service =
                !it.is_fence_device && !snapshot.is_helper(it) && !snapshot.is_further_address(it);
            (is_service && runs_on(it, node)) || failure_on(it, node).is_some()
        };
        let mut here: Vec<&Resource> = snapshot.resources.iter().filter(is_shown).collect();
        let limit = if self.is_detailed { here.len() } else { CARD_ITEMS_MAX };
        if here.len() > limit {
            here.sort_by_key(|one| failure_on(one, node).is_none() && !one.is_in_trouble());
        }

        let action = match node.state {
            NodeState::Offline if node.kind == NodeKind::Member => Some(&NODE_START),
            NodeState::Offline | NodeState::Lost | NodeState::Pending | NodeState::Leaving => None,
            _ if node.is_maintenance => Some(&UNMAINTENANCE),
            _ if node.is_standby => Some(&UNSTANDBY),
            _ => Some(&STANDBY),
        };
        html! {
            article class={ "node " (tone.class()) } {
                h2 { (link(&View::Node(node.name.clone()), &node.name)) " " (pill(tone, state)) }
                small { (super::nodes::facts(l, snapshot, node, node.kind != NodeKind::Member)) }
                ul.services { @for one in here.iter().take(limit) { (self.service(one, node)) } }
                @if here.len() > limit { p { (more(l, here.len() - limit, Filter { node: node.name.clone(), ..Filter::default() })) } }
                @if here.is_empty() { p.soft { (without_resources(l, snapshot, node)) } }
                (checks(l, node.checks.iter().take(CARD_ITEMS_MAX)))
                @if let Some(action) = action { div.acts { (act_on(viewer, view, action, &node.name)) } }
            }
        }
    }

    /// A service that runs nowhere.
    pub fn stopped(&self, resource: &Resource) -> Html {
        let (tone, state) = resource_state(self.viewer.language, resource.state);
        let tone = if resource.health == Some(Level::Stopped) { Tone::Quiet } else { tone };
        // A resource is also disabled through its group or clone, and must be enabled there.
        let is_switched_off = |one: &&Resource| {
            let is_stopped = |(name, value): &(String, String)| {
                name == "target-role" && value.eq_ignore_ascii_case("stopped")
            };
            one.meta.iter().any(is_stopped) && subtree(one).iter().any(|member| member.id == resource.id)
        };
        let disabled = self.snapshot.resources.iter().flat_map(subtree).find(is_switched_off);
        let button =
            html! { @if let Some(one) = disabled { (act_on(self.viewer, self.view, &ENABLE, &one.id)) } };
        html! { li { (self.chip(resource, tone, state, None, button)) } }
    }

    /// A top-level resource. A clone is shown as its instance.
    fn service(&self, top: &Resource, node: &Node) -> Html {
        let on = |action| act_on(self.viewer, self.view, action, &top.id);
        let is_cloned = matches!(top.collection, Collection::Clone | Collection::Promotable);
        let is_movable = matches!(top.collection, Collection::None | Collection::Group) && top.is_managed;
        let is_service = !top.is_fence_device && !self.snapshot.is_helper(top);
        let is_here = is_service && top.places.iter().any(|place| place.node == node.name);
        let is_pinned = self.snapshot.constraints.iter().any(|one| one.is_left_over && one.concerns(&top.id));
        let is_promoted =
            top.places.iter().any(|place| place.node == node.name && place.role == Role::Promoted);
        let buttons = html! {
            @if is_here && is_movable && !top.is_disabled { (on(&MOVE)) }
            @if is_promoted && top.collection == Collection::Promotable && top.is_managed {
                (act_named(self.viewer, self.view, &MOVE_PROMOTED, &[(RESOURCE, &top.id)], MOVE.title(self.viewer.language)))
            }
            @if is_here && is_pinned { (on(&CLEAR)) }
        };

        match (top.collection, &top.members[..]) {
            (Collection::Clone | Collection::Promotable, [member]) => {
                self.instance(member, node, true, buttons)
            }
            _ => self.instance(top, node, is_cloned, buttons),
        }
    }

    /// A resource in the colour of its state on this node. A group is a frame around its members.
    fn instance(&self, resource: &Resource, node: &Node, is_cloned: bool, buttons: Html) -> Html {
        let l = self.viewer.language;
        if resource.collection == Collection::Group && self.is_detailed {
            // Where the group has only failed, the other members have nothing to show.
            let is_shown = |member: &&Resource| runs_on(resource, node) || failure_on(member, node).is_some();
            return html! {
                li.group {
                    (self.chip(resource, Tone::Quiet, phrases::kind(l, resource), None, buttons))
                    ul { @for member in resource.members.iter().filter(is_shown) { (self.instance(member, node, is_cloned, html! {})) } }
                }
            };
        }

        let state = state_on(resource, node, is_cloned);
        let failure = failure_on(resource, node);
        // The health of a clone describes the whole service, such as the lack of a promoted instance.
        let mut problems = self.snapshot.health.problems_of(&resource.id);
        let is_of_instance = !is_cloned || problems.any(|it| it.reason == Reason::Unmonitored);
        let impairment = resource.health.filter(|level| is_of_instance && *level > Level::Degraded);
        let (tone, detail) = match (state, impairment) {
            (State::Running, Some(level)) => owned(phrases::impairment(l, resource, level)),
            (State::Running, None) if failure.is_some() => {
                (Tone::Warn, say!(l, "Running after a failure", "En ejecución tras un fallo"))
            }
            (State::Running, None) => (Tone::Good, description(l, resource, node, is_cloned)),
            (State::Failed, _) if !runs_on(resource, node) => {
                // Unless the failure bars the node, the resource could run here again.
                let tone = if failure.is_some_and(|it| it.bars_node) { Tone::Bad } else { Tone::Warn };
                (tone, say!(l, "Failed here", "Falló aquí"))
            }
            _ => owned(resource_state(l, state)),
        };
        let clean_up = act_named(
            self.viewer,
            self.view,
            &CLEANUP,
            &[(RESOURCE, &resource.id)],
            l.say("Clean up", "Limpiar"),
        );
        let buttons = html! { (buttons) @if failure.is_some() { (clean_up) } };
        let reason = failure.map(|failure| failure.text.as_str());
        html! { li { (self.chip(resource, tone, &detail, reason, buttons)) } }
    }

    fn chip(
        &self,
        resource: &Resource,
        tone: Tone,
        detail: &str,
        reason: Option<&str>,
        buttons: Html,
    ) -> Html {
        let name = self.snapshot.health.service_id(&resource.id);
        html! {
            div class={ "chip " (tone.class()) } {
                a href=(View::Resource(resource.id.clone()).address()) { span { (name) } em { (detail) } }
                (buttons)
                @if let Some(reason) = reason { p { (reason) } }
            }
        }
    }
}

/// The text of a card that lists no resource. Without fencing, the cluster only assumes that a lost node runs none.
fn without_resources(l: Language, snapshot: &Snapshot, node: &Node) -> &'static str {
    if snapshot.is_fencing_off && matches!(node.absence, Some(Absence::Lost(_))) {
        l.say(
            "Not fenced: it may still be running resources",
            "Sin fencing: puede que siga ejecutando recursos",
        )
    } else {
        l.say("No resources", "Sin recursos")
    }
}

fn owned((tone, text): (Tone, &str)) -> (Tone, String) {
    (tone, text.to_string())
}

/// What a healthy instance is.
fn description(l: Language, resource: &Resource, node: &Node, is_cloned: bool) -> String {
    let place = resource.places.iter().find(|place| place.node == node.name);
    let count = resource.members.len();
    match (place.and_then(|place| phrases::role(l, place.role)), resource.collection) {
        (Some(role), _) => role.to_string(),
        (_, Collection::None) if is_cloned => say!(l, "Clone", "Clon"),
        (_, Collection::None) => {
            resource.option("ip").or(resource.agent.rsplit(':').next()).unwrap_or_default().to_string()
        }
        (_, Collection::Group) => say!(l, "Group of {count}", "Grupo de {count}"),
        _ => phrases::kind(l, resource).to_string(),
    }
}
