//! Colocation constraints.

use std::ops::Range;

use base::{Score, parse_bool};
use cib_model::text::Str;
use xml::Element;

use super::references::{References, ResourceSet};
use super::{Constraints, Defect, required};
use crate::config::Configuration;
use crate::ids::index_type;
use crate::{ResourceIdx, Role};

index_type! {
    /// A colocation. Placement has its own numbers, because it adds the implicit ones and omits those that close a loop.
    ColocationIdx
}

const NODE_NAME: Str = Str::lit("#uname");

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ColocationOrigin {
    /// An `rsc_colocation` element.
    Constraint(xml::NodeId),
    /// A group member follows the one before it.
    Group,
    /// A replica's IP address follows its container.
    ReplicaAddress,
    /// A resource follows its launcher.
    Launcher,
}

#[derive(Debug, Clone)]
pub struct Colocation {
    pub origin: ColocationOrigin,
    pub dependent: ResourceIdx,
    pub primary: ResourceIdx,
    /// Never 0.
    pub score: Score,
    pub dependent_role: Option<Role>,
    pub primary_role: Option<Role>,
    pub node_attribute: Str,
    pub influence: bool,
}

impl Colocation {
    /// A mandatory colocation on the same node, with influence and without roles.
    pub fn new(origin: ColocationOrigin, dependent: ResourceIdx, primary: ResourceIdx) -> Colocation {
        Colocation {
            origin,
            dependent,
            primary,
            score: Score::INFINITY,
            dependent_role: None,
            primary_role: None,
            node_attribute: NODE_NAME,
            influence: true,
        }
    }

    pub fn is_explicit(&self) -> bool {
        matches!(self.origin, ColocationOrigin::Constraint(_))
    }

    /// Whether it compares the nodes themselves, and not one of their attributes.
    pub fn is_by_node(&self) -> bool {
        self.node_attribute == NODE_NAME
    }

    /// Whether both resources can have the roles that it names. Otherwise it has no effect.
    pub(crate) fn has_possible_roles(&self, config: &Configuration) -> bool {
        let is_possible = |resource, role: Option<Role>| {
            role.is_none_or(|role| {
                role >= Role::Unpromoted && config.can_be_promoted(config.service(resource))
            })
        };
        is_possible(self.dependent, self.dependent_role)
            && (is_possible(self.primary, self.primary_role) || !config.instances(self.primary).is_empty())
    }

    pub fn is_mandatory(&self) -> bool {
        self.score == Score::INFINITY || self.score == Score::MINUS_INFINITY
    }
}

/// Resource names that share a role.
#[derive(Clone, Copy)]
struct Side<'a> {
    names: &'a [&'a str],
    role: Option<&'a str>,
}

/// Each of some resources is colocated with each of some others. Every form of the constraint is a list of these.
struct Pairing<'a> {
    dependents: Side<'a>,
    primaries: Side<'a>,
    score: &'a str,
    node_attribute: Option<&'a str>,
}

pub(super) fn read<'a>(
    references: &References<'a>,
    constraint: Element<'a>,
    out: &mut Constraints,
) -> Result<(), Defect> {
    if let Some(text) = constraint.attr("influence").filter(|text| parse_bool(text).is_none()) {
        let id = required(constraint, "id")?;
        out.messages.error(format!(
            "Constraint '{id}' has invalid value for influence ('{text}'), so the default applies"
        ));
    }

    // A defect in one pairing leaves the others in force.
    let operands = Operands::of(references, constraint)?;
    let pairings = operands.pairings(constraint);
    let results = pairings.iter().map(|pairing| pairing.add(references, constraint, out));
    results.reduce(Result::and).unwrap_or(Ok(()))
}

/// The resources that a constraint names.
enum Operands<'a> {
    Two { dependents: Vec<&'a str>, primaries: Vec<&'a str>, has_tag: bool },
    Sets(Vec<ResourceSet<'a>>),
}

impl<'a> Operands<'a> {
    fn of(references: &References<'a>, constraint: Element<'a>) -> Result<Operands<'a>, Defect> {
        if constraint.child("resource_set").is_some() {
            return references.sets(constraint).map(Operands::Sets).ok_or(Defect::BrokenReference);
        }
        let names = [required(constraint, "rsc")?, required(constraint, "with-rsc")?];
        match names.iter().filter(|name| references.is_list(name)).count() {
            2 => Err(Defect::TwoTags),
            tags => Ok(Operands::Two {
                dependents: references.expand(names[0])?,
                primaries: references.expand(names[1])?,
                has_tag: tags > 0,
            }),
        }
    }

    fn pairings(&self, constraint: Element<'a>) -> Vec<Pairing<'_>> {
        let score = constraint.attr("score").unwrap_or("0");
        match self {
            Operands::Two { dependents, primaries, has_tag } => vec![Pairing {
                dependents: Side { names: dependents, role: constraint.attr("rsc-role") },
                primaries: Side { names: primaries, role: constraint.attr("with-rsc-role") },
                score,
                node_attribute: constraint.attr("node-attribute").filter(|_| !has_tag),
            }],
            Operands::Sets(sets) => {
                let across = sets.windows(2).map(|pair| Pairing::across(&pair[0], &pair[1], score));
                let inside = sets.iter().filter(|set| is_sequential(set)).flat_map(|set| {
                    (1..set.members.len()).map(move |position| Pairing::at(set, position, score))
                });
                across.chain(inside).collect()
            }
        }
    }
}

fn is_sequential(set: &ResourceSet<'_>) -> bool {
    set.element.attr("sequential").and_then(parse_bool) != Some(false)
}

impl<'a> Side<'a> {
    fn of(set: &'a ResourceSet<'_>, positions: Range<usize>) -> Side<'a> {
        Side { names: &set.members[positions], role: set.element.attr("role") }
    }
}

impl<'a> Pairing<'a> {
    /// Ties a set to the next. The end of a sequential set stands for all its members.
    fn across(set: &'a ResourceSet<'_>, next: &'a ResourceSet<'_>, score: &'a str) -> Pairing<'a> {
        let width = |set: &ResourceSet<'_>| {
            if is_sequential(set) { set.members.len().min(1) } else { set.members.len() }
        };
        let end = next.members.len();
        Pairing {
            dependents: Side::of(set, 0..width(set)),
            primaries: Side::of(next, end - width(next)..end),
            score,
            node_attribute: None,
        }
    }

    /// Ties a member of a set to those before it. Being together is transitive, so it needs only the neighbour. Being apart is not.
    fn at(set: &'a ResourceSet<'_>, position: usize, default_score: &'a str) -> Pairing<'a> {
        let score = set.element.attr("score").unwrap_or(default_score);
        let is_apart = score.parse::<Score>().is_ok_and(|score| score < Score::ZERO);
        let mut sides = [position..position + 1, if is_apart { 0..position } else { position - 1..position }];
        if !is_apart && set.element.attr("ordering").is_some_and(|text| !text.eq_ignore_ascii_case("group")) {
            sides.reverse();
        }
        let [dependents, primaries] = sides.map(|positions| Side::of(set, positions));
        Pairing { dependents, primaries, score, node_attribute: None }
    }

    /// Adds the colocations between the known resources, and then reports any unknown name.
    fn add(
        &self,
        references: &References<'_>,
        constraint: Element<'_>,
        out: &mut Constraints,
    ) -> Result<(), Defect> {
        let score = super::score(references.state, self.score)?;
        if score == Score::ZERO {
            return Ok(());
        }
        let dependent_role = super::role(self.dependents.role)?;
        let primary_role = super::role(self.primaries.role)?;
        let influence = constraint.attr("influence").and_then(parse_bool);

        for dependent in self.dependents.names.iter().filter_map(|name| references.resource(name)) {
            for primary in self.primaries.names.iter().filter_map(|name| references.resource(name)) {
                out.colocations.push(Colocation {
                    origin: ColocationOrigin::Constraint(constraint.id()),
                    dependent,
                    primary,
                    score,
                    dependent_role,
                    primary_role,
                    node_attribute: self.node_attribute.map_or(NODE_NAME, Str::from),
                    influence: influence.unwrap_or(references.state.resource(dependent).critical),
                });
            }
        }
        self.dependents
            .names
            .iter()
            .chain(self.primaries.names)
            .try_for_each(|name| references.known_resource(name).map(drop))
    }
}
