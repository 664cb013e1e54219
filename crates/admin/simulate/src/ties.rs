//! Finds the primaries of one dependent that no colocation ties together.
//!
//! The scheduler places each primary for its own sake, so such primaries can end up on different nodes, and their
//! dependent then runs nowhere.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use base::{Score, Task, Text, text};
use scheduler::config::Configuration;
use scheduler::constraints::Constraints;
use scheduler::{ResourceIdx, Role};

use crate::why::ReasonKind;

/// The most resources that are followed from one primary. This keeps the search linear; a longer chain is not reported.
const CHAIN_MAX: usize = 256;

/// A resource as a colocation names it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Side {
    pub resource: String,
    pub is_promoted: bool,
}

/// In the syntax of `pcs constraint colocation add`.
impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = if self.is_promoted { "Promoted " } else { "" };
        write!(f, "{role}{}", self.resource)
    }
}

impl Side {
    fn text(&self) -> Text {
        let id = &self.resource;
        if self.is_promoted {
            text!("the promoted instance of {id}", "la instancia promovida de {id}")
        } else {
            text!("{id}", "{id}")
        }
    }
}

/// Two primaries that can be placed apart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Untied {
    pub dependent: Side,
    pub primaries: [Side; 2],
    /// The dependent and the primary of the colocation that would keep them together. Each is at the end of its chain of
    /// colocations, so that the new one creates no further resource with two primaries.
    pub tie: [Side; 2],
}

impl Untied {
    pub fn command(&self) -> String {
        let [follower, leader] = &self.tie;
        format!("pcs constraint colocation add {follower} with {leader}")
    }

    /// Whether this pair is among the separated primaries that a reason names.
    pub fn explains(&self, reason: &ReasonKind) -> bool {
        let ReasonKind::PrimariesApart(separated) = reason else { return false };
        separated.iter().any(|primary| self.primaries.iter().any(|side| side.resource == primary.resource))
    }

    /// The risk, and the command with its price.
    pub fn text(&self) -> Text {
        let dependent = self.dependent.text();
        let [one, other] = self.primaries.each_ref().map(Side::text);
        let [follower, leader] = self.tie.each_ref().map(Side::text);
        let command = self.command();
        text!(
            "{dependent} needs both {one} and {other} on its node, but no colocation keeps them together, so a failover \
             can leave it without a node. If {follower} should run only beside {leader}: {command}",
            "{dependent:#} necesita {one:#} y {other:#} en su nodo, pero ninguna colocación los mantiene juntos, por lo \
             que una conmutación puede dejarlo sin nodo. Si {follower:#} solo debe ejecutarse junto a {leader:#}: {command}"
        )
    }
}

/// A top-level resource, or its promoted role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Unit {
    top: ResourceIdx,
    is_promoted: bool,
}

impl Unit {
    fn of(config: &Configuration, resource: ResourceIdx, role: Option<Role>) -> Unit {
        let top = config.top(resource);
        Unit { top, is_promoted: role == Some(Role::Promoted) && config.can_be_promoted(config.service(top)) }
    }

    /// Whether it has its role on one node only.
    fn is_single(self, config: &Configuration) -> bool {
        let resource = &config.resources[self.top];
        if self.is_promoted {
            return config.resources[config.service(self.top)]
                .as_clone()
                .is_some_and(|it| it.promoted_max == 1);
        }
        config.instances(self.top).len() <= 1 && resource.as_group().is_none_or(|group| group.colocated)
    }

    /// How much a move of it disturbs. The lighter unit is the one that should follow.
    fn weight(self, config: &Configuration) -> (bool, bool, usize) {
        let is_address =
            |part| config.resources[part].agent().kind.as_deref().is_some_and(|it| it.starts_with("IPaddr"));
        (self.is_promoted, !config.primitives(self.top).all(is_address), config.primitives(self.top).count())
    }

    fn side(self, config: &Configuration) -> Side {
        Side { resource: config.resources[self.top].id.to_string(), is_promoted: self.is_promoted }
    }
}

/// The positive colocations between different top-level resources, by dependent, each with whether it is mandatory.
type Links = BTreeMap<Unit, Vec<(Unit, bool)>>;

/// One entry for each colocation that is missing.
pub fn untied(config: &Configuration, constraints: &Constraints) -> Vec<Untied> {
    if config.nodes.len() < 2 {
        return Vec::new();
    }

    let links = links(config, constraints);
    let prerequisites = prerequisites(config, constraints, &links);
    let mut chains = BTreeMap::new();
    let mut found: Vec<Untied> = Vec::new();
    for (&dependent, primaries) in &links {
        let mandatory = primaries.iter().filter(|(_, is_mandatory)| *is_mandatory);
        let mandatory: BTreeSet<Unit> = mandatory.map(|(primary, _)| *primary).collect();
        if mandatory.len() < 2 {
            continue;
        }
        for &primary in &mandatory {
            chains.entry(primary).or_insert_with(|| chain(config, &links, primary));
        }

        let own = mandatory.iter().filter_map(|primary| Some((*primary, chains[primary].as_deref()?)));
        let mut separate = separate_chains(own.collect());
        separate.sort_by_key(|(_, root)| root.weight(config));
        let Some((heaviest, leader)) = separate.pop() else { continue };

        for (primary, follower) in separate {
            let [own, other] = [primary, heaviest].map(|unit| chains[&unit].as_deref().unwrap_or_default());
            if are_kept_apart(config, constraints, own, other) {
                continue;
            }

            // The follower would wait for a promotion, which needs a running instance, which waits for the follower.
            let mut tie = [follower, leader].map(|unit| unit.side(config));
            if leader.is_promoted
                && may_await(&prerequisites, Unit { is_promoted: false, ..leader }, follower)
            {
                tie.reverse();
            }
            if found.iter().all(|known| known.tie != tie) {
                let primaries = [primary, heaviest].map(|unit| unit.side(config));
                found.push(Untied { dependent: dependent.side(config), primaries, tie });
            }
        }
    }
    found
}

fn links(config: &Configuration, constraints: &Constraints) -> Links {
    let mut links = Links::new();
    for colocation in constraints.colocations.iter().filter(|it| it.score > Score::ZERO) {
        let dependent = Unit::of(config, colocation.dependent, colocation.dependent_role);
        let primary = Unit::of(config, colocation.primary, colocation.primary_role);
        let names_unpromoted =
            [colocation.dependent_role, colocation.primary_role].contains(&Some(Role::Unpromoted));
        if dependent.top != primary.top && !names_unpromoted {
            let is_mandatory = colocation.score == Score::INFINITY && colocation.is_by_node();
            links.entry(dependent).or_default().push((primary, is_mandatory));
        }
    }
    links
}

/// For each unit, those without which it cannot take its role, because of a mandatory colocation or ordering.
fn prerequisites(
    config: &Configuration,
    constraints: &Constraints,
    links: &Links,
) -> BTreeMap<Unit, Vec<Unit>> {
    let mut all = BTreeMap::<Unit, Vec<Unit>>::new();
    for (&dependent, primaries) in links {
        let mandatory = primaries.iter().filter(|(_, is_mandatory)| *is_mandatory);
        all.entry(dependent).or_default().extend(mandatory.map(|(primary, _)| *primary));
    }

    let unit = |(resource, task): (ResourceIdx, Task)| match task {
        Task::Start => Some(Unit::of(config, resource, None)),
        Task::Promote => Some(Unit::of(config, resource, Some(Role::Promoted))),
        _ => None,
    };
    for ordering in constraints.prerequisites() {
        if let [Some(first), Some(then)] = ordering.map(unit) {
            all.entry(then).or_default().push(first);
        }
    }
    all
}

/// Whether a chain of prerequisites leads from one unit to another, or is too long to rule that out.
fn may_await(prerequisites: &BTreeMap<Unit, Vec<Unit>>, later: Unit, earlier: Unit) -> bool {
    let mut seen = BTreeSet::from([later]);
    let mut unvisited = vec![later];
    while let Some(unit) = unvisited.pop() {
        if unit == earlier || seen.len() > CHAIN_MAX {
            return true;
        }
        let direct = prerequisites.get(&unit).into_iter().flatten().copied();
        let instances = Unit { is_promoted: false, ..unit };
        unvisited.extend(direct.chain([instances]).filter(|next| seen.insert(*next)));
    }
    false
}

/// Whether a negative colocation relates two chains. A positive one would contradict it.
fn are_kept_apart(config: &Configuration, constraints: &Constraints, one: &[Unit], other: &[Unit]) -> bool {
    let contains = |chain: &[Unit], resource| chain.iter().any(|unit| unit.top == config.top(resource));
    constraints.colocations.iter().filter(|it| it.score < Score::ZERO).any(|it| {
        (contains(one, it.dependent) && contains(other, it.primary))
            || (contains(other, it.dependent) && contains(one, it.primary))
    })
}

/// The units with a single node that a primary follows, itself included, the nearest first. An optional colocation counts
/// too, because it shows that the administrator has considered the pair. `None` if there is none, or the chain is too long.
fn chain(config: &Configuration, links: &Links, primary: Unit) -> Option<Vec<Unit>> {
    let mut reached = vec![primary];
    let mut seen = BTreeSet::from([primary]);
    let mut position = 0;
    while let Some(&unit) = reached.get(position) {
        let followed = links.get(&unit).into_iter().flatten().map(|(primary, _)| *primary);
        let instances = Unit { is_promoted: false, ..unit };
        reached.extend(followed.chain([instances]).filter(|next| seen.insert(*next)));
        if reached.len() > CHAIN_MAX {
            return None;
        }
        position += 1;
    }

    reached.retain(|unit| unit.is_single(config));
    Some(reached).filter(|reached| !reached.is_empty())
}

/// Merges the chains that share a unit. Returns a primary of each that remains, and the end of its chain.
fn separate_chains(chains: Vec<(Unit, &[Unit])>) -> Vec<(Unit, Unit)> {
    let mut merged: Vec<((Unit, Unit), BTreeSet<Unit>)> = Vec::new();
    for (primary, chain) in chains {
        let Some(&root) = chain.last() else { continue };
        let mut units = BTreeSet::from_iter(chain.iter().copied());
        let mut representative = (primary, root);

        for (earlier, theirs) in
            merged.extract_if(.., |(_, theirs)| chain.iter().any(|it| theirs.contains(it)))
        {
            representative = earlier;
            units.extend(theirs);
        }
        merged.push((representative, units));
    }
    merged.into_iter().map(|(representative, _)| representative).collect()
}

/// As [`untied`], for a state whose constraints have not been read.
pub fn untied_in(state: &scheduler::ClusterState) -> Vec<Untied> {
    untied(&state.config, &scheduler::constraints::read(state))
}
