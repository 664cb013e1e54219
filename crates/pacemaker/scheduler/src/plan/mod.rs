//! The planning stage: what happens to each primitive and node on the way from the state to the placement.
//!
//! Three questions are answered in turn, each by the least solution of the [`Need`](needs::Need)s.
//!
//! 1. Which targets are out of reach, because a prerequisite will be missing (`goals`)?
//! 2. Which phases must each primitive go through (`causes`)?
//! 3. Which of those cannot happen yet (`obstacles`)?
//!
//! The first two are repeated if an asymmetrical ordering prevents a step that turns out to be needed. The third is repeated
//! if a switchover cannot happen, and the second if an instance cannot restart, so that nothing stops for them (`futile`).

mod access;
mod causes;
mod forfeits;
mod futile;
mod goals;
mod implications;
mod indirect;
mod migrations;
mod needs;
mod obstacles;
mod probes;
pub(crate) mod unfencing;

use std::collections::BTreeSet;
use std::sync::Arc;

use base::Score;
use cib_model::fast_hash::FastMap;

pub use access::Access;
pub use causes::Cause;
use implications::{Implications, Statement};
pub(crate) use indirect::IndirectOrdering;
pub use obstacles::Obstacle;

pub use crate::constraints::Phase;
use crate::constraints::{Constraints, Ordering};
use crate::digest::{Drift, Subject};
use crate::ids::{Idx, IndexVec};
use crate::observed::{FenceReason, Migration};
use crate::placement::{Placement, ScoreReason, Target};
use crate::{ClusterState, NodeIdx, Recheck, ResourceIdx, Role};

/// A configured or implied ordering.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct OrderingIdx(pub(crate) usize);

/// A phase of a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Step {
    pub resource: ResourceIdx,
    pub phase: Phase,
}

impl Phase {
    /// The phase in which a resource takes the role that a constraint names.
    pub fn leading_to(role: Option<Role>) -> Phase {
        if role == Some(Role::Promoted) { Phase::Promote } else { Phase::Start }
    }

    pub fn of(self, resource: ResourceIdx) -> Step {
        Step { resource, phase: self }
    }
}

impl Step {
    pub fn inverse(self) -> Step {
        self.phase.inverse().of(self.resource)
    }
}

impl Statement for Step {
    fn slot(self) -> usize {
        self.resource.index() * Phase::ALL.len() + self.phase as usize
    }
}

/// The steps of which something is true, each with the reason.
#[derive(Debug)]
struct Solution<R>(Vec<Option<R>>);

impl<R: Copy + Ord> Solution<R> {
    fn of(state: &ClusterState, add_rules: impl FnOnce(&mut Implications<Step, R>)) -> Solution<R> {
        let slots = state.config.resources.len() * Phase::ALL.len();
        let mut rules = Implications::new(slots);
        add_rules(&mut rules);

        let mut reasons = vec![None; slots];
        for (step, reason) in rules.conclude() {
            reasons[step.slot()] = Some(reason);
        }
        Solution(reasons)
    }

    fn insert(&mut self, step: Step, reason: R) {
        self.0[step.slot()] = Some(reason);
    }

    /// Adds the steps of another solution. A step that both have keeps its reason.
    fn supplement(&mut self, other: Solution<R>) {
        for (own, theirs) in self.0.iter_mut().zip(other.0) {
            *own = own.or(theirs);
        }
    }

    fn get(&self, step: Step) -> Option<R> {
        self.0[step.slot()]
    }

    fn has(&self, step: Step) -> bool {
        self.0[step.slot()].is_some()
    }
}

/// What happens to a primitive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change {
    Start,
    Stop,
    Restart,
    Recover,
    Reload,
    Move,
    Migrate,
    Promote,
    Demote,
    Repromote,
}

/// The targets that are within reach, and what it takes to act on each node.
#[derive(Debug)]
pub(crate) struct Outline {
    pub goals: IndexVec<ResourceIdx, Option<Target>>,
    pub access: IndexVec<NodeIdx, Access>,
    pub probes: Vec<(ResourceIdx, NodeIdx)>,
    /// The starts that wait for a node to join.
    postponed: Vec<(Step, Obstacle)>,
    /// The stops that only serve a switchover which cannot happen.
    futile: Vec<(Step, Obstacle)>,
    /// The stops and demotions that no ordering may prevent.
    forfeits: Solution<()>,
    pub unfencing: IndexVec<NodeIdx, Option<FenceReason>>,
    /// How the definition of each active primitive has changed.
    pub drift: IndexVec<ResourceIdx, Drift>,
}

#[derive(Debug)]
pub struct Plan {
    pub(crate) outline: Outline,
    /// The configured orderings and the implied ones.
    pub(crate) orderings: Arc<[Ordering]>,
    pub(crate) indirect_orderings: BTreeSet<IndirectOrdering>,
    causes: Solution<Cause>,
    obstacles: Solution<Obstacle>,
    migrations: FastMap<ResourceIdx, Migration>,
    pub(crate) recheck: Recheck,
}

pub fn plan(state: &ClusterState, constraints: &Constraints, placement: &Placement) -> Plan {
    let mut recheck = constraints.recheck;
    let orderings = Arc::clone(&placement.orderings);
    let (needs, indirect_orderings) = needs::collect(state, placement);

    let mut due = BTreeSet::new();
    loop {
        let shortfalls = goals::shortfalls(state, placement, &needs, &due, &[]);
        let mut outline = outline(state, constraints, placement, &shortfalls, &mut recheck);
        let (mut causes, mut migrations) =
            causes::solve(state, placement, &outline, &needs, &shortfalls, &BTreeSet::new());

        // The set only grows, so the loop ends.
        let known = due.len();
        due.extend(goals::overlooked(&needs, &shortfalls, &causes));
        if due.len() == known {
            let solve = |outline: &Outline| {
                obstacles::solve(state, placement, outline, &needs, &shortfalls, &causes, &migrations)
            };
            let mut obstacles = solve(&outline);
            outline.futile = futile::stops(state, placement, &outline, &needs, &causes, &obstacles);
            if !outline.futile.is_empty() {
                // The demotion also awaits these stops, so its new reason could lead in a circle.
                obstacles.supplement(solve(&outline));
            }

            // The obstacles stay, or the instance could restart below the dependent that has held it.
            let triggers = futile::triggers(state, &needs, &causes, &obstacles);
            if !triggers.is_empty() {
                (causes, migrations) =
                    causes::solve(state, placement, &outline, &needs, &shortfalls, &triggers);
            }

            return Plan { outline, orderings, indirect_orderings, causes, obstacles, migrations, recheck };
        }
    }
}

fn outline(
    state: &ClusterState,
    constraints: &Constraints,
    placement: &Placement,
    shortfalls: &Solution<Obstacle>,
    recheck: &mut Recheck,
) -> Outline {
    let forfeits = forfeits::solve(state, constraints, &placement.requirements);
    let goals = goals::remaining(state, placement, shortfalls, &forfeits);
    let mut probes = probes::wanted(state, constraints, placement);
    let access = access::of_all(state, placement, &goals, &probes);
    probes.retain(|(_, node)| access[*node].is_usable() || access[*node] == Access::Joining);
    let drift = state
        .config
        .resources
        .indices()
        .map(|resource| causes::drift(state, placement, resource, recheck))
        .collect();
    let unfencing = unfencing::due(state, placement, &access, &probes, &drift, recheck);
    let postponed = probes::postponed_starts(state, &probes, &access);
    Outline { goals, access, probes, postponed, futile: Vec::new(), forfeits, unfencing, drift }
}

/// Whether `stop-all-resources` or a colocation leaves no node to the whole collective of a primitive.
pub(crate) fn is_ruled_out(state: &ClusterState, placement: &Placement, primitive: ResourceIdx) -> bool {
    let whole = placement.scores(state.config.top(primitive));
    let is_displaced = |node| {
        whole.steps(node).any(|step| {
            matches!(step.reason, ScoreReason::Primary(_)) && step.to == Some(Score::MINUS_INFINITY)
        })
    };
    let mut hosts = whole
        .nodes()
        .filter(|node| state.node(*node).replica.is_none() && !state.node_state(*node).maintenance);
    state.config.options.stop_all_resources || hosts.all(is_displaced)
}

/// A primitive on a node, with its container where it is going to be.
pub(crate) fn subject(
    state: &ClusterState,
    placement: &Placement,
    primitive: ResourceIdx,
    node: NodeIdx,
) -> Subject {
    let observed = Subject::observed(state, primitive, node);
    let host = state.resource(primitive).launcher.and_then(|launcher| placement.node(launcher));
    Subject { host: host.or(observed.host), ..observed }
}

impl Plan {
    /// A primitive's target, as far as its prerequisites allow it.
    pub fn goal(&self, primitive: ResourceIdx) -> Option<Target> {
        self.outline.goals[primitive]
    }

    pub fn next_role(&self, primitive: ResourceIdx) -> Role {
        self.goal(primitive).map_or(Role::Stopped, |goal| goal.role)
    }

    /// The node on which a primitive runs after the transition, unless it is stuck where it should not be.
    pub fn destination(&self, primitive: ResourceIdx) -> Option<NodeIdx> {
        let start = Phase::Start.of(primitive);
        self.goal(primitive).filter(|_| !self.causes.has(start) || self.performs(start)).map(|goal| goal.node)
    }

    /// Why a step is needed; `None` if it is not.
    pub fn cause(&self, step: Step) -> Option<Cause> {
        self.causes.get(step)
    }

    /// Why a step cannot happen.
    pub fn obstacle(&self, step: Step) -> Option<Obstacle> {
        self.obstacles.get(step)
    }

    /// Those of the resources that come first in an ordering whose step cannot happen.
    pub fn missing_alternatives(&self, index: OrderingIdx) -> impl Iterator<Item = ResourceIdx> {
        let ordering = &self.orderings[index.0];
        ordering.first.iter().copied().filter(|first| self.obstacles.has(ordering.first_phase.of(*first)))
    }

    /// Whether the step is part of the transition.
    pub fn performs(&self, step: Step) -> bool {
        self.causes.has(step) && !self.obstacles.has(step)
    }

    /// Whether the step is needed, but cannot happen.
    pub(crate) fn is_held_up(&self, step: Step) -> bool {
        self.causes.has(step) && self.obstacles.has(step)
    }

    /// Whether the action of a primitive's step only awaits a start that an earlier transition has announced and begun.
    pub(crate) fn is_resumed(&self, step: Step) -> bool {
        step.phase == Phase::Start && !self.causes.has(step)
    }

    pub fn migration(&self, primitive: ResourceIdx) -> Option<Migration> {
        self.migrations.get(&primitive).copied()
    }

    pub fn access(&self, node: NodeIdx) -> &Access {
        &self.outline.access[node]
    }

    /// Whether the agent applies changed parameters to the running resource.
    pub(crate) fn reloads(&self, primitive: ResourceIdx) -> bool {
        self.outline.drift[primitive] == Drift::Reloadable && !self.causes.has(Phase::Stop.of(primitive))
    }

    /// The nodes on which a primitive has to go through a phase, if it has to at all.
    pub fn nodes(&self, state: &ClusterState, step: Step) -> Vec<NodeIdx> {
        let goal = self.goal(step.resource).map(|goal| goal.node);
        if step.phase.raises_role() {
            return goal.into_iter().collect();
        }
        // With `multiple-active=stop_unexpected`, the copy on the right node is left alone.
        let keeps_role = step.phase == Phase::Stop || self.next_role(step.resource) == Role::Promoted;
        let spared = goal.filter(|_| keeps_role && !self.causes.has(step.inverse()));
        let presences = state
            .activity(step.resource)
            .filter(|presence| step.phase == Phase::Stop || presence.is_demotable());
        let mut nodes: Vec<_> =
            presences.map(|presence| presence.node).filter(|node| Some(*node) != spared).collect();
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// The net effect of a primitive's steps, whether or not they can happen yet.
    pub fn change(&self, state: &ClusterState, primitive: ResourceIdx) -> Option<Change> {
        let [demotes, stops, starts, promotes] = Phase::ALL.map(|phase| self.causes.has(phase.of(primitive)));
        Some(match (stops, starts) {
            _ if self.migration(primitive).is_some() => Change::Migrate,
            (true, _) if self.destination(primitive).is_none() => Change::Stop,
            (true, false) if !state.resource_state(primitive).is_duplicated => return None,
            (true, _) if state.resource_state(primitive).failed => Change::Recover,
            (true, _) if state.current_node(primitive) != self.destination(primitive) => Change::Move,
            (true, _) => Change::Restart,
            _ if self.reloads(primitive) && !demotes => Change::Reload,
            _ if promotes && demotes => Change::Repromote,
            _ if promotes => Change::Promote,
            _ if demotes => Change::Demote,
            (_, true) => Change::Start,
            _ => return None,
        })
    }
}
