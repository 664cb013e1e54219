//! Colocation constraints (L1.1 to L1.5).

use base::Score;
use cib_model::rules::bool_attr;
use cib_model::text::Str;
use xml::Element;

use super::references::{References, ResourceSet};
use super::{Constraints, Defect, required};
use crate::ids::index_type;
use crate::{ResourceIdx, Role};

index_type! {
    /// A colocation. Placement numbers the implicit ones after those of [`Constraints::colocations`].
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
    /// A replica's connection follows the connection of the node on which its container runs (I6.2).
    HostConnection,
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

/// Creates the colocations of one constraint.
struct Reader<'a, 'b> {
    references: &'b References<'a>,
    constraint: Element<'a>,
    score: Score,
    influence: Option<bool>,
    out: &'b mut Constraints,
}

pub(super) fn read<'a>(
    references: &References<'a>,
    constraint: Element<'a>,
    out: &mut Constraints,
) -> Result<(), Defect> {
    let score = super::score(references.state, constraint.attr("score").unwrap_or("0"))?;
    let influence = bool_attr(constraint.document(), constraint.id(), "influence");
    if let (None, Some(text)) = (influence, constraint.attr("influence")) {
        let id = required(constraint, "id")?;
        out.messages.error(format!(
            "Constraint '{id}' has invalid value for influence ('{text}'), so the default applies"
        ));
    }
    let mut reader = Reader { references, constraint, score, influence, out };
    let mut sets = references.sets(constraint).ok_or(Defect::BrokenReference)?;
    if sets.is_empty() {
        return reader.without_sets();
    }
    sets.retain(|set| set.element.attr("id").is_some());
    // A defect in one set leaves the others in force.
    let (mut result, mut previous) = (Ok(()), None);
    for set in &sets {
        result = result.and(reader.within(set));
        let (count, role) = (set.members.len(), set.element.attr("role"));
        let linked = if is_sequential(set) { count.min(1) } else { count };
        if let Some(dependents) = previous.replace(Side { names: &set.members[..linked], role }) {
            result = result.and(reader.between(
                dependents,
                Side { names: &set.members[count - linked..], role },
                NODE_NAME,
            ));
        }
    }
    result
}

fn is_sequential(set: &ResourceSet<'_>) -> bool {
    bool_attr(set.element.document(), set.element.id(), "sequential") != Some(false)
}

impl Reader<'_, '_> {
    /// Reads a colocation of two named resources (L1.2).
    fn without_sets(&mut self) -> Result<(), Defect> {
        let (constraint, references) = (self.constraint, self.references);
        let (dependent, primary) = (required(constraint, "rsc")?, required(constraint, "with-rsc")?);
        let are_lists = [dependent, primary].map(|name| references.is_list(name));
        let attribute = match are_lists {
            [true, true] => return Err(Defect::TwoTags),
            [false, false] => constraint.attr("node-attribute").map_or(NODE_NAME, Str::from),
            _ => NODE_NAME,
        };
        let dependents = Side { names: &references.expand(dependent)?, role: constraint.attr("rsc-role") };
        let primaries = Side { names: &references.expand(primary)?, role: constraint.attr("with-rsc-role") };
        if are_lists.contains(&true) && self.score < Score::ZERO {
            // The other side is read as a set of one, to which the quirk of L1.3 applies.
            let (name, side) = if are_lists[0] { (primary, primaries) } else { (dependent, dependents) };
            if references.state.resource(references.known_resource(name)?).id.as_str() != name {
                self.between(side, side, NODE_NAME)?;
            }
        }
        self.between(dependents, primaries, attribute)
    }

    /// Colocates the members of one set with each other (L1.3).
    fn within(&mut self, set: &ResourceSet<'_>) -> Result<(), Defect> {
        let state = self.references.state;
        let score = set.element.attr("score").map_or(Ok(self.score), |text| super::score(state, text))?;
        if score == Score::ZERO || !is_sequential(set) {
            return Ok(());
        }
        let role = super::role(set.element.attr("role"))?;
        let is_reversed =
            set.element.attr("ordering").is_some_and(|text| !text.eq_ignore_ascii_case("group"));
        let (origin, mut previous) = (ColocationOrigin::Constraint(self.constraint.id()), None);
        for name in &set.members {
            let member = self.references.known_resource(name)?;
            let influence = self.influence.unwrap_or(state.resource(member).critical);
            let mut add = |dependent, primary| {
                let plain = Colocation::new(origin, dependent, primary);
                self.out.colocations.push(Colocation {
                    score,
                    dependent_role: role,
                    primary_role: role,
                    influence,
                    ..plain
                });
            };
            if score < Score::ZERO {
                for other in
                    set.members.iter().take_while(|other| **other != state.resource(member).id.as_str())
                {
                    if let Some(other) = self.references.resource(other) {
                        add(member, other);
                    }
                }
            } else if let Some(previous) = previous.replace(member) {
                if is_reversed { add(previous, member) } else { add(member, previous) }
            }
        }
        Ok(())
    }

    /// Colocates each dependent with each primary, skipping unknown names (L1.4).
    fn between(&mut self, dependents: Side<'_>, primaries: Side<'_>, attribute: Str) -> Result<(), Defect> {
        if self.score == Score::ZERO {
            return Ok(());
        }
        let (dependent_role, primary_role) = (super::role(dependents.role)?, super::role(primaries.role)?);
        let references = self.references;
        for dependent in dependents.names.iter().filter_map(|name| references.resource(name)) {
            for primary in primaries.names.iter().filter_map(|name| references.resource(name)) {
                self.out.colocations.push(Colocation {
                    origin: ColocationOrigin::Constraint(self.constraint.id()),
                    dependent,
                    primary,
                    score: self.score,
                    dependent_role,
                    primary_role,
                    node_attribute: attribute.clone(),
                    influence: self.influence.unwrap_or(references.state.resource(dependent).critical),
                });
            }
        }
        dependents
            .names
            .iter()
            .chain(primaries.names)
            .try_for_each(|name| references.known_resource(name).map(drop))
    }
}
