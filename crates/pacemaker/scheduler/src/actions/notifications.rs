//! The notifications of clones, and the pseudo-actions that frame them (NT).

use std::sync::Arc;

use cib_model::text::Table;

use super::NotifyStep::{ConfirmedPost, ConfirmedPre, Post, Pre};
use super::request::request;
use super::{
    Action, ActionIdx, Actions, Blocker, Cause, Detail, Inputs, Marks, NotifyStep, Operation, Phase, probes,
};
use crate::{NodeIdx, ResourceIdx, Role};

/// A step of a frame and its confirmation. Notifications lie between the two.
#[derive(Clone, Copy)]
struct Bracket {
    step: ActionIdx,
    confirmation: ActionIdx,
}

/// Adds the steps around a clone's opening and closing action, if it has notifications (NT1.1, NT1.2).
pub(super) fn add_frame(inputs: Inputs<'_>, plan: &mut Actions, clone: ResourceIdx, phase: Phase) {
    let ends = plan.table.newest(clone, phase.opening()).zip(plan.table.newest(clone, phase.closing()));
    let Some((opening, closing)) = ends.filter(|_| inputs.resource(clone).notify) else { return };
    let [pre, confirmed_pre, post, confirmed_post] = NotifyStep::ALL.map(|step| {
        add_step(plan, clone, Operation::Frame(step, phase), if step.is_after() { closing } else { opening })
    });
    plan.edges.add(pre, confirmed_pre, Marks::PLAIN);
    plan.edges.add(confirmed_pre, opening, Marks::PLAIN);
    plan.edges.add(closing, post, Marks::TRIGGER);
    plan.edges.add(post, confirmed_post, Marks::TRIGGER);
    plan.edges.add(confirmed_pre, post, Marks::PLAIN);
}

/// Requests a step that begins as required and as runnable as `event` is.
fn add_step(plan: &mut Actions, resource: ResourceIdx, operation: Operation, event: ActionIdx) -> ActionIdx {
    let existing = plan.table.find(resource, operation, 0, None);
    let step = existing.unwrap_or_else(|| plan.table.add(Action::pseudo(Some(resource), operation)));
    if plan.table[event].is_required() {
        plan.table[step].require(Cause::Ordering(event));
    }
    if !plan.table[event].is_runnable() {
        plan.table[step].block(Blocker::Ordering(event));
    }
    step
}

fn frame_step(plan: &Actions, clone: ResourceIdx, step: NotifyStep, phase: Phase) -> Option<ActionIdx> {
    plan.table.find(clone, Operation::Frame(step, phase), 0, None)
}

/// NT1.3.
pub(super) fn order_frames(plan: &mut Actions, clone: ResourceIdx) {
    use Phase::{Demote, Promote, Start, Stop};

    for (earlier, later) in
        [(Stop, Start), (Stop, Promote), (Start, Promote), (Demote, Promote), (Demote, Start), (Demote, Stop)]
    {
        if let (Some(first), Some(then)) =
            (frame_step(plan, clone, ConfirmedPost, earlier), frame_step(plan, clone, Pre, later))
        {
            plan.edges.add(first, then, Marks::PLAIN);
        }
    }
}

/// Tells the survivors of a stop that fencing implies (NT4).
pub(super) fn after_fencing(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    stopped: ResourceIdx,
    node: NodeIdx,
    fencing: ActionIdx,
) {
    let [step, confirmation] =
        [Post, ConfirmedPost].map(|step| add_step(plan, stopped, Operation::FencingFrame(step), fencing));
    plan.edges.add(fencing, step, Marks::TRIGGER);
    plan.edges.add(step, confirmation, Marks::TRIGGER);
    let mut variables = Table::default();
    variables.set("notify_stop_resource", inputs.resource(stopped).id.clone());
    variables.set("notify_stop_uname", inputs.state.node_name(node));
    let variables = Arc::new(variables);
    let round = Round {
        phase: Phase::Stop,
        before: None,
        after: Bracket { step, confirmation },
        variables: &variables,
    };
    for primitive in plan.goals.primitives_in(inputs, &[inputs.outermost(stopped)]) {
        share_variables(plan, primitive, &variables);
        round.notify(inputs, plan, primitive);
    }
}

/// Requests a clone's notifications, once propagation has settled what its instances do (NT2).
pub(crate) fn request_for(inputs: Inputs<'_>, plan: &mut Actions, clone: ResourceIdx) {
    let primitives = plan.goals.primitives_in(inputs, &[clone]);
    let variables = Arc::new(variables(inputs, plan, clone, &primitives));
    for &primitive in &primitives {
        share_variables(plan, primitive, &variables);
    }
    for phase in Phase::ALL {
        let bracket = |step, confirmation| {
            Some(Bracket {
                step: frame_step(plan, clone, step, phase)?,
                confirmation: frame_step(plan, clone, confirmation, phase)?,
            })
        };
        let (Some(before), Some(after)) = (bracket(Pre, ConfirmedPre), bracket(Post, ConfirmedPost)) else {
            continue;
        };
        if !activity(plan, &primitives, phase).is_empty() {
            for step in [before.step, before.confirmation, after.step, after.confirmation] {
                plan.table[step].require(Cause::Parts);
            }
        } else if phase != Phase::Stop {
            continue;
        }
        let round = Round { phase, before: Some(before), after, variables: &variables };
        for &primitive in &primitives {
            round.notify(inputs, plan, primitive);
        }
    }
}

/// The notifications about one phase.
struct Round<'a> {
    phase: Phase,
    before: Option<Bracket>,
    after: Bracket,
    variables: &'a Arc<Table>,
}

impl Round<'_> {
    /// NT2.3.
    fn notify(&self, inputs: Inputs<'_>, plan: &mut Actions, primitive: ResourceIdx) {
        let goal = plan.goals[primitive];
        let newest = |resource, operation| plan.table.newest(resource, operation).map(|id| plan.table[id]);
        if self.phase.lowers_role() {
            let stop = newest(primitive, Operation::Stop);
            let is_gone = self.phase == Phase::Stop && stop.is_some_and(|stop| stop.is_required());
            for &node in inputs.active_nodes(primitive).iter().filter(|_| goal.role != Role::Stopped) {
                let condition = plan.goals.nodes[node];
                if (condition.unclean || condition.needs_reset) && stop.is_some_and(|stop| stop.is_pseudo()) {
                    continue;
                }
                self.request(inputs, plan, primitive, node, Pre);
                if !is_gone {
                    self.request(inputs, plan, primitive, node, Post);
                }
            }
        } else if let Some(node) = goal.node.filter(|_| goal.next_role != Role::Stopped) {
            let start = newest(primitive, Operation::Start);
            let connection = start.and_then(|start| inputs.connection_named_after(start.node?));
            if connection
                .and_then(|connection| newest(connection, Operation::Start))
                .is_some_and(|start| !start.is_runnable())
            {
                return;
            }
            if self.phase != Phase::Start || !start.is_some_and(|start| start.is_required()) {
                self.request(inputs, plan, primitive, node, Pre);
            }
            self.request(inputs, plan, primitive, node, Post);
        }
    }

    /// NT2.4 and NT2.5.
    fn request(
        &self,
        inputs: Inputs<'_>,
        plan: &mut Actions,
        primitive: ResourceIdx,
        node: NodeIdx,
        when: NotifyStep,
    ) {
        let bracket = if when.is_after() { Some(self.after) } else { self.before };
        let Some(Bracket { step, confirmation }) = bracket else { return };
        if plan.goals.nodes[node].online && plan.table[step].is_runnable() {
            let cause = plan.table[step].is_required().then_some(Cause::Ordering(step));
            let id = request(inputs, plan, primitive, Operation::Notify(when, self.phase), node, cause);
            set_variables(plan, id, Some(step), self.variables);
            plan.edges.add(step, id, Marks::PLAIN);
            plan.edges.add(id, confirmation, Marks::PLAIN);
        }
        if when.is_after() {
            for &id in plan.table.of(primitive).iter().rev() {
                if plan.table[id].interval_ms > 0 && !plan.table[id].is_cancellation() {
                    plan.edges.add(confirmation, id, Marks::PLAIN);
                }
            }
        }
    }
}

/// Gives the variables to a primitive's required changes of role (NT3.1).
fn share_variables(plan: &mut Actions, primitive: ResourceIdx, variables: &Arc<Table>) {
    for id in plan.table.of(primitive).to_vec() {
        let action = &plan.table[id];
        if action.operation.is_opening()
            && action.interval_ms == 0
            && action.is_required()
            && action.node.is_some()
        {
            set_variables(plan, id, None, variables);
        }
    }
}

/// NT4.3.
fn set_variables(plan: &mut Actions, id: ActionIdx, step: Option<ActionIdx>, variables: &Arc<Table>) {
    match plan.table.detail_mut(id) {
        Some(Detail::Notified { variables: earlier, .. }) => *earlier = Arc::clone(variables),
        _ => plan.table.set_detail(id, Detail::Notified { step, variables: Arc::clone(variables) }),
    }
}

/// NT2.2.
fn activity(plan: &Actions, primitives: &[ResourceIdx], phase: Phase) -> Vec<(ResourceIdx, NodeIdx)> {
    let mut found = Vec::new();
    for &primitive in primitives {
        for action in plan.table.matching(primitive, phase.opening()).map(|id| &plan.table[id]) {
            if let Some(node) = action.node.filter(|_| action.is_required())
                && (action.is_runnable() || (phase == Phase::Stop && plan.goals.nodes[node].unclean))
            {
                found.push((primitive, node));
            }
        }
    }
    found
}

/// NT3.
fn variables(inputs: Inputs<'_>, plan: &Actions, clone: ResourceIdx, primitives: &[ResourceIdx]) -> Table {
    let (state, goals) = (inputs.state, &plan.goals);
    let id = |primitive: ResourceIdx| inputs.resource(primitive).id.as_str();
    let name = |node: &NodeIdx| state.node_name(*node);
    let mut variables = Table::default();
    let mut set_lists = |subjects: &[&str], mut items: Vec<(ResourceIdx, NodeIdx)>| {
        items.sort_by_key(|(primitive, node)| (id(*primitive), &state.node(*node).id));
        items.dedup_by_key(|(primitive, _)| *primitive);
        for subject in subjects {
            variables.set(format!("notify_{subject}_resource"), list(items.iter().map(|item| id(item.0))));
            variables.set(format!("notify_{subject}_uname"), list(items.iter().map(|item| name(&item.1))));
        }
    };
    for phase in Phase::ALL {
        set_lists(&[plan.table.operations.task(phase.opening()).as_str()], activity(plan, primitives, phase));
    }
    let in_roles = |roles: &'static [Role]| {
        primitives.iter().copied().filter(move |primitive| roles.contains(&goals[*primitive].role))
    };
    let active = |roles| {
        in_roles(roles)
            .filter_map(|primitive| Some((primitive, *inputs.active_nodes(primitive).first()?)))
            .collect()
    };
    set_lists(&["active"], active(&[Role::Started, Role::Unpromoted, Role::Promoted]));
    set_lists(&["promoted", "master"], active(&[Role::Promoted]));
    set_lists(&["unpromoted", "slave"], active(&[Role::Unpromoted]));
    let mut inactive: Vec<&str> = in_roles(&[Role::Stopped]).map(id).collect();
    inactive.sort_unstable();
    variables.set("notify_inactive_resource", list(inactive.into_iter()));

    let was_skipped = |node| {
        inputs.parent(clone).is_none()
            && goals.nodes[node].is_probed
            && probes::skips_clone(inputs, clone, node)
    };
    let available =
        inputs.nodes().iter().filter(|node| goals.allows(inputs, clone, **node) && !was_skipped(**node));
    variables.set("notify_available_uname", list(available.map(name)));
    variables.set("notify_all_uname", list(inputs.nodes().iter().map(name)));
    if inputs.resource(clone).uses_host_attributes {
        let host = |node: NodeIdx| goals.current_node(inputs, state.config.node_launcher(node)?);
        variables.set(
            "notify_all_hosts",
            list(inputs.nodes().iter().map(|node| name(&host(*node).unwrap_or(*node)))),
        );
    }
    variables
}

fn list<'a>(items: impl Iterator<Item = &'a str>) -> String {
    let text = items.collect::<Vec<_>>().join(" ");
    if text.is_empty() { " ".to_string() } else { text }
}
