//! Ordering constraints, and the orderings that anti-colocation implies (OR3, OR4, OR7).

use base::{Score, Task};
use cib_model::text::{Str, is_true, min_int};
use xml::Element;

use super::references::References;
use super::{Colocation, Constraints, Defect, required};
use crate::actions::Marks;
use crate::config::keyword;
use crate::{Messages, ResourceIdx, Role};

/// One end of an ordering.
#[derive(Debug, Clone)]
pub(crate) enum Side {
    Resource(ResourceIdx, Task),
    /// A position in [`Orderings::thresholds`].
    Threshold(usize),
}

#[derive(Debug, Clone)]
pub(crate) struct Ordering {
    pub first: Side,
    pub then: Side,
    pub marks: Marks,
}

/// A condition that is met if enough actions can run (OR3.5).
#[derive(Debug, Clone)]
pub(crate) struct Threshold {
    pub name: Str,
    pub votes: usize,
}

/// The orderings that the constraints declare, in the order of declaration.
#[derive(Debug, Clone, Default)]
pub(crate) struct Orderings {
    pub list: Vec<Ordering>,
    pub thresholds: Vec<Threshold>,
}

impl Constraints {
    /// The pairs of actions of which the second cannot run without the first.
    pub fn prerequisites(&self) -> impl Iterator<Item = [(ResourceIdx, &Task); 2]> {
        let mandatory =
            self.orderings.list.iter().filter(|it| it.marks.intersects(Marks::GATE | Marks::ONE_WAY));
        mandatory.filter_map(|ordering| match (&ordering.first, &ordering.then) {
            (Side::Resource(first, before), Side::Resource(then, after)) => {
                Some([(*first, before), (*then, after)])
            }
            _ => None,
        })
    }
}

impl Orderings {
    fn add(&mut self, first: (ResourceIdx, &Task), then: (ResourceIdx, &Task), marks: Marks) {
        let [first, then] = [first, then].map(|(resource, task)| Side::Resource(resource, task.clone()));
        self.list.push(Ordering { first, then, marks });
    }

    fn add_threshold(&mut self, name: String, votes: usize) -> Side {
        self.thresholds.push(Threshold { name: name.into(), votes });
        Side::Threshold(self.thresholds.len() - 1)
    }

    fn add_vote(&mut self, resource: ResourceIdx, task: &Task, threshold: &Side) {
        let first = Side::Resource(resource, task.clone());
        self.list.push(Ordering { first, then: threshold.clone(), marks: Marks::VOTE | Marks::CLOSES });
    }

    fn add_after(&mut self, threshold: &Side, resource: ResourceIdx, task: &Task, marks: Marks) {
        let then = Side::Resource(resource, task.clone());
        self.list.push(Ordering { first: threshold.clone(), then, marks: marks | Marks::GATE });
    }

    /// Resources that must be apart may not overlap even briefly, so one leaves a node before the other arrives (OR7.1).
    pub(super) fn add_implied_by(&mut self, colocation: &Colocation) {
        if colocation.score != Score::MINUS_INFINITY {
            return;
        }
        let arrivals = |role| match role {
            Some(Role::Promoted) => vec![Task::Promote],
            Some(Role::Unpromoted) => vec![Task::Start, Task::Demote],
            _ => vec![Task::Start],
        };
        let dependent = (colocation.dependent, arrivals(colocation.dependent_role));
        let primary = (colocation.primary, arrivals(colocation.primary_role));
        for (leaving, arriving) in [(&dependent, &primary), (&primary, &dependent)] {
            for departure in leaving.1.iter().filter_map(opposite) {
                for arrival in &arriving.1 {
                    self.add((leaving.0, &departure), (arriving.0, arrival), Marks::VACATE);
                }
            }
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Mandatory,
    Optional,
    Serialize,
}

/// How strongly a constraint or set orders its resources.
#[derive(Debug, Clone, Copy)]
struct Strength {
    kind: Kind,
    symmetric: bool,
}

impl Strength {
    /// The effects of a constraint in the direction in which it is written (OR3.3).
    fn forward(self, first: &Task) -> Marks {
        match self.kind {
            Kind::Optional => Marks::PLAIN,
            Kind::Serialize => Marks::SERIAL,
            Kind::Mandatory if self.symmetric => {
                Marks::PLAIN
                    | Marks::TRIGGER
                    | Marks::GATE.when(matches!(first, Task::Start | Task::Promote | Task::MigrateFrom))
            }
            Kind::Mandatory => Marks::PLAIN | Marks::ONE_WAY,
        }
    }

    fn inverse(self) -> Marks {
        match self.kind {
            Kind::Optional => Marks::PLAIN,
            Kind::Serialize => Marks::SERIAL,
            Kind::Mandatory => Marks::PLAIN | Marks::UNWIND,
        }
    }
}

fn opposite(task: &Task) -> Option<Task> {
    match task {
        Task::Start => Some(Task::Stop),
        Task::Stop => Some(Task::Start),
        Task::Promote => Some(Task::Demote),
        Task::Demote => Some(Task::Promote),
        Task::Running => Some(Task::Stopped),
        Task::Stopped => Some(Task::Running),
        Task::Promoted => Some(Task::Demoted),
        Task::Demoted => Some(Task::Promoted),
        _ => None,
    }
}

/// A `resource_set`, or one side of a constraint that names a tag or template.
struct Set<'a> {
    id: &'a str,
    members: Vec<&'a str>,
    action: Task,
    sequential: Option<bool>,
    requires_all: bool,
    strength: Strength,
}

impl<'a> Set<'a> {
    /// The members that are ordered directly after the previous set (OR4.4).
    fn head(&self) -> &[&'a str] {
        if self.sequential == Some(true) { &self.members[..self.members.len().min(1)] } else { &self.members }
    }

    fn tail(&self) -> &[&'a str] {
        if self.sequential == Some(true) {
            &self.members[self.members.len().saturating_sub(1)..]
        } else {
            &self.members
        }
    }
}

/// A set at one end of the orderings between two sets.
struct SetEnd<'a> {
    set: &'a Set<'a>,
    /// The head or tail that faces the other set.
    facing: &'a [&'a str],
    action: &'a Task,
}

pub(super) fn read<'a>(
    references: &References<'a>,
    constraint: Element<'a>,
    out: &mut Constraints,
) -> Result<(), Defect> {
    let id = required(constraint, "id")?;
    let mut reader =
        Reader { references, constraint, id, out: &mut out.orderings, messages: &mut out.messages };
    let kind = reader.kind(constraint).unwrap_or(Kind::Mandatory);
    let strength = Strength { kind, symmetric: reader.is_symmetric(constraint, kind) };
    let sets = reader.sets(strength)?;
    if sets.is_empty() {
        return reader.without_sets(strength);
    }
    // Each set is ordered within itself and after the previous one (OR4.2).
    let mut previous = None;
    for later in &sets {
        reader.within(later)?;
        let Some(earlier) = previous.replace(later) else { continue };
        let first = SetEnd { set: earlier, facing: earlier.tail(), action: &earlier.action };
        let then = SetEnd { set: later, facing: later.head(), action: &later.action };
        reader.between(&first, &then, strength.forward(&earlier.action))?;
        if strength.symmetric {
            let Some([undo_first, undo_then]) = reader.opposites(first.action, then.action) else { break };
            reader.between(
                &SetEnd { action: &undo_then, ..then },
                &SetEnd { action: &undo_first, ..first },
                strength.inverse(),
            )?;
        }
    }
    Ok(())
}

/// Declares the orderings of one constraint.
struct Reader<'a, 'b> {
    references: &'b References<'a>,
    constraint: Element<'a>,
    id: &'a str,
    out: &'b mut Orderings,
    messages: &'b mut Messages,
}

impl<'a> Reader<'a, '_> {
    /// How strict a constraint or set is, from `kind` or the older `score` (OR3.1).
    fn kind(&mut self, element: Element<'_>) -> Option<Kind> {
        let Some(text) = element.attr("kind") else {
            let score = self.references.state.config.options.score(element.attr("score")?);
            return Some(if score.is_none_or(|score| score == Score::ZERO) {
                Kind::Optional
            } else {
                Kind::Mandatory
            });
        };
        let kind = keyword(
            text,
            &[("Mandatory", Kind::Mandatory), ("Optional", Kind::Optional), ("Serialize", Kind::Serialize)],
        );
        if kind.is_none() {
            self.messages.error(format!(
                "Resetting 'kind' for constraint {} to 'Mandatory' because '{text}' is not valid",
                self.id
            ));
        }
        kind.or(Some(Kind::Mandatory))
    }

    /// Whether the opposite actions are ordered in reverse as well (OR3.2).
    fn is_symmetric(&mut self, element: Element<'_>, kind: Kind) -> bool {
        let written = [element, self.constraint].into_iter().find_map(|owner| flag(owner, "symmetrical"));
        if kind == Kind::Serialize && written == Some(true) {
            self.messages.warning(format!(
                "Ignoring symmetrical for '{}' because the kind Serialize has no inverse",
                self.id
            ));
        }
        kind != Kind::Serialize && written != Some(false)
    }

    fn opposites(&mut self, first: &Task, then: &Task) -> Option<[Task; 2]> {
        let both = opposite(first).zip(opposite(then));
        if both.is_none() {
            self.messages.warning(format!(
                "Cannot invert constraint '{}'; add the inverse ordering as another constraint",
                self.id
            ));
        }
        both.map(<[Task; 2]>::from)
    }

    /// The sets of a constraint, including those that tags and templates stand for (OR4.1).
    fn sets(&mut self, strength: Strength) -> Result<Vec<Set<'a>>, Defect> {
        let (references, constraint) = (self.references, self.constraint);
        let mut sets = Vec::new();
        for set in references.sets(constraint).ok_or(Defect::BrokenReference)? {
            let element = set.element;
            // OR4.3: a set's score affects only its symmetry.
            let own_kind = self.kind(element).unwrap_or(strength.kind);
            let kind = if element.attr("kind").is_some() { own_kind } else { strength.kind };
            sets.push(Set {
                id: element.attr("id").unwrap_or_default(),
                members: set.members,
                action: element.attr("action").map_or(Task::Start, Task::from),
                sequential: element.attr("sequential").map(base::is_true),
                requires_all: flag(element, "require-all") != Some(false),
                strength: Strength { kind, symmetric: self.is_symmetric(element, own_kind) },
            });
        }
        let is_tag = |side| constraint.attr(side).is_some_and(|name| references.is_list(name));
        if sets.is_empty() && (is_tag("first") || is_tag("then")) {
            for (side, action) in [("first", "first-action"), ("then", "then-action")] {
                let (id, action) =
                    (required(constraint, side)?, constraint.attr(action).map_or(Task::Start, Task::from));
                sets.push(Set {
                    id,
                    members: references.expand(id)?,
                    action,
                    sequential: Some(false),
                    requires_all: true,
                    strength,
                });
            }
        }
        Ok(sets)
    }

    /// Reads an ordering of two named resources (OR3.3 to OR3.5).
    fn without_sets(&mut self, strength: Strength) -> Result<(), Defect> {
        let (references, constraint) = (self.references, self.constraint);
        let first = references.known_resource(required(constraint, "first")?)?;
        let then = references.known_resource(required(constraint, "then")?)?;
        let first_action = constraint.attr("first-action").map_or(Task::Start, Task::from);
        let then_action = constraint.attr("then-action").map_or(first_action.clone(), Task::from);
        let (resource, marks) = (references.state.resource(first), strength.forward(&first_action));
        let minimum = match (resource.meta.get("clone-min"), constraint.attr("require-all")) {
            _ if resource.as_clone().is_none() => 0,
            (Some(minimum), _) => min_int(Some(minimum), 0) as usize,
            (None, requires_all) => usize::from(requires_all.is_some() && !is_true(requires_all)),
        };
        if minimum == 0 {
            self.out.add((first, &first_action), (then, &then_action), marks);
        } else {
            let threshold = self.out.add_threshold(format!("clone-one-or-more:{}", self.id), minimum);
            for &instance in &resource.children {
                self.out.add_vote(instance, &first_action, &threshold);
            }
            self.out.add_after(&threshold, then, &then_action, marks);
        }
        if strength.symmetric
            && let Some([undo_first, undo_then]) = self.opposites(&first_action, &then_action)
        {
            self.out.add((then, &undo_then), (first, &undo_first), strength.inverse());
        }
        Ok(())
    }

    fn resources(&self, names: &[&str]) -> Result<Vec<ResourceIdx>, Defect> {
        names.iter().map(|name| self.references.known_resource(name)).collect()
    }

    /// Orders the members of one set (OR4.3).
    fn within(&mut self, set: &Set<'_>) -> Result<(), Defect> {
        let (members, action, strength) = (self.resources(&set.members)?, &set.action, set.strength);
        let is_sequential = set.sequential != Some(false);
        let reach = if strength.kind == Kind::Serialize { members.len() } else { usize::from(is_sequential) };
        for (position, &member) in members.iter().enumerate() {
            for &later in members[position + 1..].iter().take(reach) {
                self.out.add((member, action), (later, action), strength.forward(action));
            }
        }
        if strength.symmetric
            && is_sequential
            && let Some(undo) = opposite(action)
        {
            for pair in members.windows(2) {
                self.out.add((pair[1], &undo), (pair[0], &undo), strength.inverse());
            }
        }
        Ok(())
    }

    /// Orders two adjacent sets, through a threshold if one member of the first is enough (OR4.4 and OR4.5).
    fn between(&mut self, first: &SetEnd<'_>, then: &SetEnd<'_>, marks: Marks) -> Result<(), Defect> {
        if first.set.requires_all || matches!(first.action, Task::Stop | Task::Demote) {
            let later = self.resources(then.facing)?;
            for earlier in self.resources(first.facing)? {
                for &later in &later {
                    self.out.add((earlier, first.action), (later, then.action), marks);
                }
            }
            return Ok(());
        }
        let threshold = self.out.add_threshold(format!("one-or-more:{}", first.set.id), 1);
        for earlier in self.resources(&first.set.members)? {
            self.out.add_vote(earlier, first.action, &threshold);
        }
        for later in self.resources(&then.set.members)? {
            self.out.add_after(&threshold, later, then.action, marks);
        }
        Ok(())
    }
}

fn flag(element: Element<'_>, name: &str) -> Option<bool> {
    element.attr(name).and_then(base::parse_bool)
}
