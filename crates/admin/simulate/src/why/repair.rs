//! Finds commands after which a stopped resource runs. Each series is tried on a copy of the CIB before it is suggested.

use std::collections::BTreeSet;
use std::rc::Rc;

use scheduler::{Role, Schedule, Settings};
use status::Remedy;

use super::trace::{Origin, Tracer};
use super::{ReasonKind, rehearsal, target_node};
use crate::ties::Untied;

/// The most simulated commands for one question, whatever the number of resources that it covers.
const COMMANDS_MAX: usize = 400;
/// A larger cluster gets fewer: their number times the resources and the nodes stays below this.
const WORK_MAX: usize = 200_000;

/// What is known about getting a resource to run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Repair {
    /// It starts once the pending actions have succeeded and the joining nodes have joined.
    Needless,
    /// Each of these series of commands is enough.
    Enough(Vec<Vec<Remedy>>),
    /// These steps remove the causes, but their result cannot be simulated.
    Uncertain(Vec<Remedy>),
    /// After all suitable commands, these origins remain.
    Unknown { tried: Vec<Remedy>, remaining: Vec<Origin> },
}

/// The limit of simulations has been reached, or a simulation has failed.
struct Untried;

/// Searches for repairs. It remembers its simulations, because the members of a group need the same ones.
pub struct Repairs<'a> {
    schedule: &'a Schedule,
    settings: &'a Settings,
    untied: &'a [Untied],
    results: Vec<(Vec<Remedy>, Rc<Schedule>)>,
    commands_left: usize,
}

impl<'a> Repairs<'a> {
    pub fn new(schedule: &'a Schedule, settings: &'a Settings, untied: &'a [Untied]) -> Repairs<'a> {
        let config = &schedule.state.config;
        let size = config.resources.len() * config.nodes.len();
        let commands_left = COMMANDS_MAX.min(WORK_MAX / size.max(1));
        Repairs { schedule, settings, untied, results: Vec::new(), commands_left }
    }

    /// How the primitive with this ID and these origins can be made to run.
    pub fn of(&mut self, id: &str, origins: &[Origin]) -> Repair {
        self.search(id, origins).unwrap_or_else(|Untried| Repair::Uncertain(new_commands(origins, &[])))
    }

    fn search(&mut self, id: &str, origins: &[Origin]) -> Result<Repair, Untried> {
        if self.is_enough(id, &[])? {
            return Ok(Repair::Needless);
        }

        // A cause can hide others, which appear when it has been removed.
        let mut commands = Vec::new();
        let mut remaining = origins.to_vec();
        loop {
            let mut further = new_commands(&remaining, &commands);
            if further.is_empty() {
                further.extend(self.joining_move(id, &commands, &remaining)?);
            }
            if further.is_empty() {
                return Ok(without_result(commands, origins, remaining));
            }

            commands.extend(further);
            if self.is_enough(id, &commands)? {
                return self.verdict(id, &commands);
            }
            remaining = origins_in(&*self.after(&commands)?, id);
        }
    }

    /// The answer for commands that are enough in the simulation.
    fn verdict(&mut self, id: &str, commands: &[Remedy]) -> Result<Repair, Untried> {
        let alternatives = self.alternatives(id, commands)?;
        let mut certain = Vec::new();
        for series in &alternatives {
            let has_unknown_result = series.iter().any(|command| self.has_unknown_result(command));
            if !has_unknown_result && !self.promotes_untied_primary(series)? {
                certain.push(series.clone());
            }
        }

        Ok(if certain.is_empty() {
            Repair::Uncertain(alternatives[0].clone())
        } else {
            Repair::Enough(certain)
        })
    }

    /// The agents choose the node of a new promotion, so the simulation cannot know whether it meets the other primary.
    fn promotes_untied_primary(&mut self, commands: &[Remedy]) -> Result<bool, Untried> {
        let after = self.after(commands)?;
        let mut roles = self.untied.iter().flat_map(|pair| &pair.tie).filter(|side| side.is_promoted);
        Ok(roles
            .any(|side| !is_promoted(self.schedule, &side.resource) && is_promoted(&after, &side.resource)))
    }

    /// After the cleanup of a blocked resource, a probe can find it in any state. The simulation takes it to be stopped.
    fn has_unknown_result(&self, command: &Remedy) -> bool {
        let Remedy::CleanUpResource(id) = command else { return false };
        let state = &self.schedule.state;
        let cleaned = namesakes(self.schedule, id).map(|part| state.config.outermost(part));
        let mut parts = cleaned.flat_map(|top| state.config.primitives(top));
        parts.any(|part| state.resource_state(part).blocked.is_some())
    }

    /// A move that brings a primary to the node of another. It must change no promotion, because the score of a move
    /// outweighs the agent's judgement of its data, and it must leave nothing else stopped.
    fn joining_move(
        &mut self,
        id: &str,
        earlier: &[Remedy],
        origins: &[Origin],
    ) -> Result<Option<Remedy>, Untried> {
        let before = self.after(earlier)?;
        let mut best = None;
        for candidate in moves(origins).into_iter().filter(|candidate| !earlier.contains(candidate)) {
            let after = self.after(&[earlier, std::slice::from_ref(&candidate)].concat())?;
            let was = places(&before);
            let is = places(&after);

            let mut left = was.difference(&is);
            let is_harmless = left.all(|(resource, _, role)| {
                *role != Role::Promoted && is.iter().any(|(other, ..)| other == resource)
            });
            let moved = was.difference(&is).count();
            if runs(&after, id) && is_harmless && best.as_ref().is_none_or(|(fewest, _)| moved < *fewest) {
                best = Some((moved, candidate));
            }
        }
        Ok(best.map(|(_, candidate)| candidate))
    }

    /// The commands that are enough on their own, or else those of the series that are needed. There is at least one series.
    fn alternatives(&mut self, id: &str, commands: &[Remedy]) -> Result<Vec<Vec<Remedy>>, Untried> {
        let mut alone = Vec::new();
        for command in commands.chunks(1) {
            if self.is_enough(id, command)? {
                alone.push(command.to_vec());
            }
        }
        if !alone.is_empty() {
            return Ok(alone);
        }

        let mut needed = commands.to_vec();
        for command in commands.iter().rev() {
            let others: Vec<_> = needed.iter().filter(|other| *other != command).cloned().collect();
            if self.is_enough(id, &others)? {
                needed = others;
            }
        }
        Ok(vec![needed])
    }

    fn is_enough(&mut self, id: &str, commands: &[Remedy]) -> Result<bool, Untried> {
        let after = self.after(commands)?;

        // Instances are numbered anew in each schedule, so a further one has to run.
        let primitive = self.schedule.state.config.resource_with_id(id).ok_or(Untried)?;
        let name = self.schedule.state.resource(primitive).configured_id();
        Ok(placed_count(&after, name) > placed_count(self.schedule, name))
    }

    fn after(&mut self, commands: &[Remedy]) -> Result<Rc<Schedule>, Untried> {
        if let Some((_, known)) = self.results.iter().find(|(tried, _)| tried == commands) {
            return Ok(Rc::clone(known));
        }
        self.commands_left = self.commands_left.checked_sub(commands.len() + 1).ok_or(Untried)?;

        let result = rehearsal::after(&self.schedule.state.config.cib, self.settings, commands);
        let result = Rc::new(result.map_err(|_| Untried)?);
        self.results.push((commands.to_vec(), Rc::clone(&result)));
        Ok(result)
    }
}

/// The remedies of the origins that can be simulated and are not among the earlier ones.
fn new_commands(origins: &[Origin], earlier: &[Remedy]) -> Vec<Remedy> {
    let mut commands = Vec::new();
    for remedy in origins.iter().filter_map(|origin| origin.reason.remedy.as_ref()) {
        if rehearsal::covers(remedy) && !earlier.contains(remedy) && !commands.contains(remedy) {
            commands.push(remedy.clone());
        }
    }
    commands
}

/// The answer if the simulated resource stays stopped. The simulation runs no agent, so it lacks the attributes that a
/// started agent would set, and it cannot follow advice that is no command.
fn without_result(mut commands: Vec<Remedy>, at_first: &[Origin], remaining: Vec<Origin>) -> Repair {
    let starts_agents = !commands.is_empty()
        && remaining.iter().any(|origin| origin.reason.kind.depends_on_attributes())
        && (remaining != at_first);

    let count = commands.len();
    for remedy in remaining.iter().filter_map(|origin| origin.reason.remedy.as_ref()) {
        if matches!(remedy, Remedy::Manual(_) | Remedy::FenceNode(_)) && !commands.contains(remedy) {
            commands.push(remedy.clone());
        }
    }

    if starts_agents || commands.len() > count {
        Repair::Uncertain(commands)
    } else {
        Repair::Unknown { tried: commands, remaining }
    }
}

/// The moves of each separated primary to the nodes of the others.
fn moves(origins: &[Origin]) -> Vec<Remedy> {
    let mut all = Vec::new();
    for origin in origins {
        let ReasonKind::PrimariesApart(primaries) = &origin.reason.kind else { continue };
        for mover in primaries.iter().filter(|primary| !primary.is_promoted && primary.nodes.len() == 1) {
            let targets = primaries.iter().flat_map(|other| &other.nodes);
            for node in targets.filter(|node| !mover.nodes.contains(node)) {
                all.push(Remedy::MoveResource { resource: mover.resource.clone(), node: node.clone() });
            }
        }
    }
    all
}

/// The primitives that have the same configured ID as this one, which may have an instance number.
fn namesakes(schedule: &Schedule, id: &str) -> impl Iterator<Item = scheduler::ResourceIdx> {
    let name = cib_model::text::clone_strip(id);
    let all = schedule.state.config.resources.enumerate();
    all.filter(move |(_, it)| it.is_primitive() && it.configured_id() == name).map(|(index, _)| index)
}

fn placed_count(schedule: &Schedule, id: &str) -> usize {
    namesakes(schedule, id).filter(|part| target_node(schedule, *part).is_some()).count()
}

fn runs(schedule: &Schedule, id: &str) -> bool {
    placed_count(schedule, id) > 0
}

fn is_promoted(schedule: &Schedule, id: &str) -> bool {
    let state = &schedule.state;
    let collective = state.config.resource_with_id(id);
    collective.is_some_and(|collective| state.role(state.config.service(collective)) == Role::Promoted)
}

fn origins_in(schedule: &Schedule, id: &str) -> Vec<Origin> {
    let stopped = namesakes(schedule, id).find(|part| target_node(schedule, *part).is_none());
    stopped.map(|part| Tracer::new(schedule).origins(part)).unwrap_or_default()
}

/// Each active primitive with its node and role.
fn places(schedule: &Schedule) -> BTreeSet<(&str, &str, Role)> {
    let state = &schedule.state;
    let mut all = BTreeSet::new();
    for (resource, observed) in state.resources().filter(|(resource, _)| resource.is_primitive()) {
        for &node in &observed.active_on {
            all.insert((resource.configured_id().as_str(), state.node_name(node), observed.role));
        }
    }
    all
}
