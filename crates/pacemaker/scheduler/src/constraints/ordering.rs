//! Ordering constraints.

use base::{Score, Task, parse_bool};
use cib_model::text::parse_uint;
use xml::Element;

use super::references::{References, ResourceSet};
use super::{Constraints, Defect, invalid, required};
use crate::ResourceIdx;
use crate::config::keyword;

/// A change of role. A resource that goes through all of them does so in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    Demote,
    Stop,
    Start,
    Promote,
}

impl Phase {
    pub const ALL: [Phase; 4] = [Phase::Demote, Phase::Stop, Phase::Start, Phase::Promote];

    pub fn raises_role(self) -> bool {
        matches!(self, Phase::Start | Phase::Promote)
    }

    pub fn inverse(self) -> Phase {
        match self {
            Phase::Demote => Phase::Promote,
            Phase::Stop => Phase::Start,
            Phase::Start => Phase::Stop,
            Phase::Promote => Phase::Demote,
        }
    }

    pub fn task(self) -> Task {
        match self {
            Phase::Demote => Task::Demote,
            Phase::Stop => Task::Stop,
            Phase::Start => Task::Start,
            Phase::Promote => Task::Promote,
        }
    }

    /// The name of the pseudo-action that marks the end of the phase.
    pub fn completion(self) -> Task {
        match self {
            Phase::Demote => Task::Demoted,
            Phase::Stop => Task::Stopped,
            Phase::Start => Task::Running,
            Phase::Promote => Task::Promoted,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OrderingKind {
    Mandatory,
    Optional,
    Serialize,
}

/// A phase of one resource follows a phase of others.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ordering {
    pub first: Vec<ResourceIdx>,
    pub first_phase: Phase,
    /// How many of `first` are enough, if not all are required.
    pub at_least: Option<usize>,
    /// `first` is a set with `sequential=true`.
    pub is_sequence: bool,
    pub then: ResourceIdx,
    pub then_phase: Phase,
    pub kind: OrderingKind,
    pub is_symmetrical: bool,
}

impl Ordering {
    /// Whether a member of `first` is an alternative that a later one depends on.
    pub fn is_early_alternative(&self, first: ResourceIdx) -> bool {
        self.is_sequence && self.at_least.is_some() && self.first.last() != Some(&first)
    }

    /// A mandatory and symmetrical ordering of the same phase of two resources.
    pub fn new(first: ResourceIdx, then: ResourceIdx, phase: Phase) -> Ordering {
        Style::DEFAULT.ordering(&[first], phase, then, phase)
    }
}

/// The options that a set inherits from its constraint.
#[derive(Clone, Copy)]
struct Style {
    kind: OrderingKind,
    is_symmetrical: bool,
}

impl Style {
    const DEFAULT: Style = Style { kind: OrderingKind::Mandatory, is_symmetrical: true };

    fn overridden_by(self, element: Element<'_>) -> Style {
        let kinds = [
            ("Mandatory", OrderingKind::Mandatory),
            ("Optional", OrderingKind::Optional),
            ("Serialize", OrderingKind::Serialize),
        ];
        let kind = match (element.attr("kind"), element.attr("score")) {
            (Some(text), _) => keyword(text, &kinds).unwrap_or(OrderingKind::Mandatory),
            (None, Some(score)) if score.parse() == Ok(Score::ZERO) => OrderingKind::Optional,
            (None, Some(_)) => OrderingKind::Mandatory,
            (None, None) => self.kind,
        };
        let is_symmetrical = flag(element, "symmetrical").unwrap_or(self.is_symmetrical);
        Style { kind, is_symmetrical: is_symmetrical && kind != OrderingKind::Serialize }
    }

    fn ordering(
        self,
        first: &[ResourceIdx],
        first_phase: Phase,
        then: ResourceIdx,
        then_phase: Phase,
    ) -> Ordering {
        Ordering {
            first: first.to_vec(),
            first_phase,
            at_least: None,
            is_sequence: false,
            then,
            then_phase,
            kind: self.kind,
            is_symmetrical: self.is_symmetrical,
        }
    }
}

fn flag(element: Element<'_>, name: &str) -> Option<bool> {
    element.attr(name).and_then(parse_bool)
}

fn phase(text: Option<&str>, default: Phase) -> Result<Phase, Defect> {
    let words = [
        ("start", Phase::Start),
        ("stop", Phase::Stop),
        ("promote", Phase::Promote),
        ("demote", Phase::Demote),
    ];
    text.map_or(Ok(default), |text| keyword(text, &words).ok_or_else(|| invalid("action", text)))
}

fn resources(references: &References<'_>, names: &[&str]) -> Result<Vec<ResourceIdx>, Defect> {
    names.iter().map(|name| references.known_resource(name)).collect()
}

pub(super) fn read<'a>(
    references: &References<'a>,
    constraint: Element<'a>,
    out: &mut Constraints,
) -> Result<(), Defect> {
    let style = Style::DEFAULT.overridden_by(constraint);
    let sets = references.sets(constraint).ok_or(Defect::BrokenReference)?;
    if !sets.is_empty() {
        return read_sets(references, &sets, style, &mut out.orderings);
    }

    let side = |name| resources(references, &references.expand(required(constraint, name)?)?);
    let first = side("first")?;
    let first_phase = phase(constraint.attr("first-action"), Phase::Start)?;
    let then_phase = phase(constraint.attr("then-action"), first_phase)?;

    let clone = first
        .first()
        .map(|only| references.state.resource(*only))
        .filter(|only| first.len() == 1 && only.as_clone().is_some());
    let minimum = clone.map_or(0, |clone| match clone.meta.get("clone-min") {
        None => usize::from(flag(constraint, "require-all") == Some(false)),
        text => parse_uint(text) as usize,
    });
    // The clone itself demands the minimum, whatever the kind. A tag or template stands for a set, whose kind holds.
    let kind =
        if references.is_list(required(constraint, "then")?) { style.kind } else { OrderingKind::Mandatory };
    let dependents = side("then")?;
    if style.kind == OrderingKind::Serialize {
        // The members of a tag or template must not overlap with each other either.
        for (members, phase) in [(&first, first_phase), (&dependents, then_phase)] {
            for (position, &member) in members.iter().enumerate().skip(1) {
                out.orderings.push(style.ordering(&members[..position], phase, member, phase));
            }
        }
    }

    for then in dependents {
        out.orderings.push(match clone.filter(|_| minimum > 0) {
            Some(clone) => Ordering {
                at_least: Some(minimum),
                kind,
                ..style.ordering(&clone.children, first_phase, then, then_phase)
            },
            None => style.ordering(&first, first_phase, then, then_phase),
        });
    }
    Ok(())
}

fn read_sets(
    references: &References<'_>,
    sets: &[ResourceSet<'_>],
    style: Style,
    out: &mut Vec<Ordering>,
) -> Result<(), Defect> {
    // What the previous set demands of the next: its resources, their phase, and how many are enough.
    let mut previous: Option<(Vec<ResourceIdx>, Phase, Option<usize>)> = None;
    let mut follows_sequence = false;
    for set in sets {
        let members = resources(references, &set.members)?;
        let own_phase = phase(set.element.attr("action"), Phase::Start)?;
        let own_style = style.overridden_by(set.element);
        let is_sequential = flag(set.element, "sequential") != Some(false);

        // Unless the sequence is explicit, all members are ordered with the neighbouring sets, and not only those at the ends.
        let has_ends = flag(set.element, "sequential") == Some(true);
        for (position, &member) in members.iter().enumerate() {
            let earlier = match own_style.kind {
                OrderingKind::Serialize => &members[..position],
                _ if is_sequential => &members[position.saturating_sub(1)..position],
                _ => &[],
            };
            if !earlier.is_empty() {
                out.push(own_style.ordering(earlier, own_phase, member, own_phase));
            }
            if let Some((first, first_phase, at_least)) = &previous
                && (position == 0 || !has_ends || at_least.is_some())
            {
                out.push(Ordering {
                    at_least: *at_least,
                    is_sequence: follows_sequence,
                    ..style.ordering(first, *first_phase, member, own_phase)
                });
            }
        }

        follows_sequence = has_ends;
        previous = Some(match members.last() {
            _ if flag(set.element, "require-all") == Some(false) => (members, own_phase, Some(1)),
            Some(&last) if has_ends => (vec![last], own_phase, None),
            _ => (members, own_phase, None),
        });
    }
    Ok(())
}
