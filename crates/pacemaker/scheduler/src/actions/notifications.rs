//! The notifications of clones, and the pseudo-actions that frame them (NT).

use std::sync::Arc;

use cib_model::text::Table;

use super::NotifyStep::{ConfirmedPost, ConfirmedPre, Post, Pre};
use super::request::request;
use super::{
    Action, ActionIdx, Actions, Blocker, Cause, Detail, Inputs, Marks, NotifyStep, Operation, Phase, probes,
};
use crate::{NodeIdx, ResourceIdx, Role};

/// Surrounds each phase of a clone with a round of notifications before it and one after it. The framed phases follow the life
/// cycle, so that an agent is never told of two changes at once (NT1).
pub(super) fn add_frames(plan: &mut Actions, clone: ResourceIdx) {
    let mut frames = Vec::new();
    for phase in Phase::ALL {
        let Some(opening) = plan.table.newest(clone, phase.opening()) else { continue };
        let Some(closing) = plan.table.newest(clone, phase.closing()) else { continue };
        let before =
            Round::add(plan, clone, opening, [Pre, ConfirmedPre].map(|step| Operation::Frame(step, phase)));
        let after =
            Round::add(plan, clone, closing, [Post, ConfirmedPost].map(|step| Operation::Frame(step, phase)));
        plan.edges.add(before.end, after.begin, Marks::PLAIN);
        frames.push((Phase::LIFE_CYCLE.iter().position(|other| *other == phase), before.begin, after.end));
    }
    for &(rank, _, end) in &frames {
        for &(_, begin, _) in frames.iter().filter(|(later, ..)| *later > rank) {
            plan.edges.add(end, begin, Marks::PLAIN);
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
    let round = Round::add(plan, stopped, fencing, [Post, ConfirmedPost].map(Operation::FencingFrame));
    let variables = Table::from_iter([
        ("notify_stop_resource", inputs.resource(stopped).id.as_str()),
        ("notify_stop_uname", inputs.state.node_name(node)),
    ]);
    let primitives = plan.goals.primitives_in(inputs, &[inputs.outermost(stopped)]);
    announce(inputs, plan, &[round], &primitives, variables);
}

/// Requests a clone's notifications, once propagation has settled what its instances do (NT2).
pub(crate) fn request_for(inputs: Inputs<'_>, plan: &mut Actions, clone: ResourceIdx) {
    let primitives = plan.goals.primitives_in(inputs, &[clone]);
    let mut rounds = Round::all(plan, clone);
    let happening: Vec<Phase> =
        Phase::ALL.into_iter().filter(|phase| !activity(plan, &primitives, *phase).is_empty()).collect();
    for round in rounds.iter().filter(|round| happening.contains(&round.phase)) {
        plan.table[round.begin].require(Cause::Parts);
        plan.table[round.end].require(Cause::Parts);
    }
    // The rounds of a stop always stay, because they complete the variables of the notifications after a fencing (NT4.3).
    rounds.retain(|round| round.phase == Phase::Stop || happening.contains(&round.phase));
    let variables = variables(inputs, plan, clone, &primitives);
    announce(inputs, plan, &rounds, &primitives, variables);
}

/// The calls before or after one event. They all lie between two pseudo-actions.
#[derive(Clone, Copy)]
struct Round {
    phase: Phase,
    moment: NotifyStep,
    begin: ActionIdx,
    end: ActionIdx,
}

impl Round {
    /// Adds a round next to its event. It is as needed and as possible as the event is.
    fn add(plan: &mut Actions, owner: ResourceIdx, event: ActionIdx, operations: [Operation; 2]) -> Round {
        let (moment, phase) = operations[0].notification().unwrap_or((Post, Phase::Stop));
        let cause = plan.table[event].cause.and(Some(Cause::Ordering(event)));
        let blocker = plan.table[event].blocker.and(Some(Blocker::Ordering(event)));
        let [begin, end] = operations.map(|operation| {
            let existing = plan.table.find(owner, operation, 0, None);
            existing.unwrap_or_else(|| {
                plan.table.add(Action { cause, blocker, ..Action::pseudo(Some(owner), operation) })
            })
        });

        let (chain, marks) = if moment == Post {
            ([event, begin, end], Marks::TRIGGER)
        } else {
            ([begin, end, event], Marks::PLAIN)
        };
        for link in chain.windows(2) {
            plan.edges.add(link[0], link[1], marks);
        }
        Round { phase, moment, begin, end }
    }

    /// The rounds of a clone. The end of each is the action after its beginning.
    fn all(plan: &Actions, clone: ResourceIdx) -> Vec<Round> {
        let as_round = |pair: &[ActionIdx]| match plan.table[pair[0]].operation {
            Operation::Frame(moment @ (Pre | Post), phase) => {
                Some(Round { phase, moment, begin: pair[0], end: pair[1] })
            }
            _ => None,
        };
        plan.table.of(clone).windows(2).filter_map(as_round).collect()
    }
}

/// Where an instance can hear notifications on one side of the transition (NT2.3).
#[derive(Default)]
struct Listener {
    nodes: Vec<NodeIdx>,
    /// The round that it misses, because it is no longer or not yet running.
    misses: Option<(NotifyStep, Phase)>,
}

impl Listener {
    /// During demotions and stops, an instance is where it runs now, unless fencing ends it there.
    fn outgoing(inputs: Inputs<'_>, plan: &Actions, primitive: ResourceIdx) -> Listener {
        let stop = newest(plan, primitive, Operation::Stop);
        let mut nodes = inputs.active_nodes(primitive).to_vec();
        if stop.is_some_and(Action::is_pseudo) {
            nodes.retain(|node| !plan.goals.nodes[*node].unclean && !plan.goals.nodes[*node].needs_reset);
        }
        Listener { nodes, misses: stop.is_some_and(Action::is_required).then_some((Post, Phase::Stop)) }
    }

    /// During starts and promotions, it is where it will run, unless the connection to that node cannot start.
    fn incoming(inputs: Inputs<'_>, plan: &Actions, primitive: ResourceIdx) -> Listener {
        let goal = &plan.goals[primitive];
        let start = newest(plan, primitive, Operation::Start);
        let connecting = start
            .and_then(|start| newest(plan, inputs.connection_named_after(start.node?)?, Operation::Start));
        if goal.next_role == Role::Stopped || !connecting.is_none_or(Action::is_runnable) {
            return Listener::default();
        }
        Listener {
            nodes: Vec::from_iter(goal.node),
            misses: start.is_some_and(Action::is_required).then_some((Pre, Phase::Start)),
        }
    }
}

fn newest(plan: &Actions, resource: ResourceIdx, operation: Operation) -> Option<&Action> {
    plan.table.newest(resource, operation).map(|id| &plan.table[id])
}

/// Lets each instance take part in the rounds that it can hear.
fn announce(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    rounds: &[Round],
    primitives: &[ResourceIdx],
    variables: Table,
) {
    let variables = Arc::new(variables);
    for &primitive in primitives {
        share_variables(plan, primitive, &variables);
        let outgoing = Listener::outgoing(inputs, plan, primitive);
        let incoming = Listener::incoming(inputs, plan, primitive);
        let mut recurring = plan.table.of(primitive).to_vec();
        recurring.retain(|id| plan.table[*id].interval_ms > 0 && !plan.table[*id].is_cancellation());

        for &Round { phase, moment, begin, end } in rounds {
            let listener = if phase.lowers_role() { &outgoing } else { &incoming };
            if listener.nodes.is_empty() || listener.misses == Some((moment, phase)) {
                continue;
            }
            let cause = plan.table[begin].cause.and(Some(Cause::Ordering(begin)));
            for &node in &listener.nodes {
                if plan.goals.nodes[node].online && plan.table[begin].is_runnable() {
                    let call =
                        request(inputs, plan, primitive, Operation::Notify(moment, phase), node, cause);
                    set_variables(plan, call, Some(begin), &variables);
                    plan.edges.add(begin, call, Marks::PLAIN);
                    plan.edges.add(call, end, Marks::PLAIN);
                }
            }
            // An agent may finish a change only when it is notified, and an earlier monitor would fail (NT2.5).
            if moment == Post {
                for &operation in &recurring {
                    plan.edges.add(end, operation, Marks::PLAIN);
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

/// Later variables replace earlier ones, because those known at the time of a fencing are incomplete (NT4.3).
fn set_variables(plan: &mut Actions, id: ActionIdx, step: Option<ActionIdx>, variables: &Arc<Table>) {
    match plan.table.detail_mut(id) {
        Some(Detail::Notified { variables: earlier, .. }) => *earlier = Arc::clone(variables),
        _ => plan.table.set_detail(id, Detail::Notified { step, variables: Arc::clone(variables) }),
    }
}

/// The instances that really undergo a phase, with their nodes. A stop by fencing counts (NT2.2).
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

/// The lists that tell an agent what all instances are doing (NT3).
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
