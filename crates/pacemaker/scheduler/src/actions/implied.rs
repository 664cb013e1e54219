//! The orderings that follow from the structure of resources (OR5, OR6).
//!
//! There are three principles. A resource passes through its phases in the order of its life cycle. The phase of a whole
//! encloses that of its parts. What rests on something else comes up after it and goes down before it.
//!
//! The result is a set: no ordering relies on the presence or the position of another.

use super::Phase::{Demote, Promote, Start, Stop};
use super::{Actions, Inputs, Kind, Marks, Operation, Phase, declared};
use crate::config::Details;
use crate::{ResourceIdx, Role};

/// How a resource rests on another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Support {
    /// The previous member of its group.
    Member,
    /// The previous instance of an ordered clone. Instances take turns, but do not need each other.
    Turn,
    /// An instance before that. Waiting does not pass through an instance that has nothing to do.
    EarlierTurn,
    /// The container or virtual machine that it runs in.
    Launcher,
    /// The address that a bundle's container binds to.
    Address,
}

impl Support {
    /// What the two owe each other in a phase, if they are ordered in it.
    fn marks(self, phase: Phase) -> Option<Marks> {
        match (self, phase) {
            (Support::Launcher | Support::Address | Support::EarlierTurn, Promote | Demote) => None,
            (Support::Turn | Support::EarlierTurn, _) | (Support::Member, Demote) => Some(Marks::PLAIN),
            (Support::Member | Support::Launcher, Start | Promote) => Some(Marks::TRIGGER | Marks::GATE),
            (Support::Member, Stop) => Some(Marks::PLAIN | Marks::RESTART),
            (Support::Launcher | Support::Address, Stop) => Some(Marks::UNWIND),
            // A container survives a restart of its address.
            (Support::Address, Start) => Some(Marks::GATE),
        }
    }
}

pub(super) fn declare(inputs: Inputs<'_>, plan: &mut Actions) {
    let mut structure = Structure { inputs, plan };
    for resource in inputs.state.config.resources.indices() {
        structure.life_cycle(resource);
        for part in enclosed(inputs, resource) {
            structure.nest(resource, part);
        }
        for (base, dependent, support) in structure.supports(resource) {
            structure.stack(base, dependent, support);
        }
        if is_ordered_group(inputs, resource) {
            structure.bridge_gaps(inputs.children(resource));
        }
    }
}

fn is_ordered_group(inputs: Inputs<'_>, resource: ResourceIdx) -> bool {
    matches!(&inputs.resource(resource).details, Details::Group(group) if group.ordered)
}

/// The parts whose phases make up those of a collective. A bundle's addresses and connections only serve its containers.
fn enclosed(inputs: Inputs<'_>, whole: ResourceIdx) -> impl Iterator<Item = ResourceIdx> {
    let parts =
        if inputs.kind(whole) == Kind::Bundle { inputs.containers(whole) } else { inputs.children(whole) };
    parts.iter().copied().chain(inputs.inner_clone(whole))
}

struct Structure<'a> {
    inputs: Inputs<'a>,
    plan: &'a mut Actions,
}

impl Structure<'_> {
    fn order(&mut self, first: (ResourceIdx, Operation), then: (ResourceIdx, Operation), marks: Marks) {
        declared::declare(self.inputs, self.plan, first, then, marks);
    }

    /// The phases that a resource is configured to have, in the order of the life cycle.
    fn phases(&self, resource: ResourceIdx) -> &'static [Phase] {
        let service = self.inputs.inner_clone(resource).unwrap_or(resource);
        if self.inputs.state.config.can_be_promoted(service) { &Phase::LIFE_CYCLE } else { &[Stop, Start] }
    }

    /// Each phase ends before any later one begins, so that a role is given up before it is taken elsewhere (OR5.1).
    fn life_cycle(&mut self, resource: ResourceIdx) {
        let kind = self.inputs.kind(resource);
        let goal = self.plan.goals[resource];
        // A resource that is found promoted is demoted even if it is not promotable.
        let phases = if goal.role == Role::Promoted { &Phase::LIFE_CYCLE } else { self.phases(resource) };
        // Replicas without roles are independent, so one may start while another stops.
        if (kind == Kind::Bundle && !phases.contains(&Promote)) || (kind == Kind::Primitive && !goal.managed)
        {
            return;
        }
        for (position, &earlier) in phases.iter().enumerate() {
            let end = if kind == Kind::Primitive { earlier.opening() } else { earlier.closing() };
            if let Some(marks) = duration_marks(kind, earlier) {
                self.order((resource, earlier.opening()), (resource, end), marks);
            }
            for &later in &phases[position + 1..] {
                self.order(
                    (resource, end),
                    (resource, later.opening()),
                    succession_marks(kind, earlier, later),
                );
            }
        }
    }

    /// A part acts within the same phase of its whole, so that an ordering with the whole covers it (OR6.1).
    fn nest(&mut self, whole: ResourceIdx, part: ResourceIdx) {
        let is_instance = self.inputs.has_instances(whole) && !self.inputs.has_instances(part);
        let is_foundation = is_ordered_group(self.inputs, whole) && self.inputs.children(whole)[0] == part;
        for &phase in self.phases(part) {
            let work = (part, phase.opening());
            // No instance starts if its clone may not.
            let entry = Marks::OPENS | Marks::GATE.when(is_instance && phase == Start);
            // A group is not down while its first member is active on any node.
            let exit = Marks::CLOSES | Marks::SERIAL.when(is_foundation && phase.lowers_role());
            self.order((whole, phase.opening()), work, entry);
            self.order(work, (whole, phase.closing()), exit);
        }
    }

    /// The pairs of a base and a dependent that a resource's definition creates.
    fn supports(&self, id: ResourceIdx) -> Vec<(ResourceIdx, ResourceIdx, Support)> {
        let inputs = self.inputs;
        let resource = inputs.resource(id);
        let parts = inputs.children(id);
        match &resource.details {
            Details::Group(group) if group.ordered => {
                parts.windows(2).map(|pair| (pair[0], pair[1], Support::Member)).collect()
            }
            Details::Clone(clone) if clone.ordered => {
                let mut pairs = Vec::new();
                for (position, pair) in parts.windows(2).enumerate() {
                    pairs.push((pair[0], pair[1], Support::Turn));
                    pairs.extend(
                        parts[..position].iter().map(|earlier| (*earlier, pair[1], Support::EarlierTurn)),
                    );
                }
                pairs
            }
            Details::Bundle(bundle) => bundle
                .replicas
                .iter()
                .filter_map(|replica| Some((replica.ip?, replica.container, Support::Address)))
                .collect(),
            Details::Primitive if self.plan.goals[id].managed => {
                // What runs on a remote or guest node is ordered with the connection instead (RM2).
                let provides_node =
                    |launcher| inputs.resource(launcher).is_connection || inputs.launches_guest(launcher);
                let launcher =
                    resource.launcher.filter(|launcher| resource.is_connection || !provides_node(*launcher));
                launcher.map(|launcher| (launcher, id, Support::Launcher)).into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    /// A dependent rises after its base and descends before it, so that it is never active without it (OR6.2).
    fn stack(&mut self, base: ResourceIdx, dependent: ResourceIdx, support: Support) {
        for &phase in self.phases(dependent) {
            let Some(marks) = support.marks(phase) else { continue };
            let (first, then) = if phase.lowers_role() { (dependent, base) } else { (base, dependent) };
            self.order((first, phase.opening()), (then, phase.opening()), marks);
        }
    }

    /// An inactive member has no stop to pass an ordering on. The active member after it must still be down before the gap is
    /// filled, and before the members in front of the gap stop (OR6.3).
    fn bridge_gaps(&mut self, members: &[ResourceIdx]) {
        let inputs = self.inputs;
        let runs: Vec<&[ResourceIdx]> =
            members.chunk_by(|one, other| inputs.is_active(*one) == inputs.is_active(*other)).collect();
        for pair in runs.windows(2) {
            if let [[.., missing], [stranded, ..]] = *pair
                && inputs.is_active(*stranded)
            {
                self.order(
                    (*stranded, Operation::Stop),
                    (*missing, Operation::Start),
                    Marks::UNWIND | Marks::GATE,
                );
            }
        }
        for triple in runs.windows(3) {
            if let [[.., base], _gap, [stranded, ..]] = *triple
                && inputs.is_active(*stranded)
            {
                self.order((*stranded, Operation::Stop), (*base, Operation::Stop), Marks::PLAIN);
            }
        }
    }
}

/// What ties the end of a collective's phase to its beginning, even if no part acts.
fn duration_marks(kind: Kind, phase: Phase) -> Option<Marks> {
    match (kind, phase) {
        (Kind::Group | Kind::Clone, Start | Stop) => Some(Marks::GATE),
        (Kind::Clone | Kind::Bundle, Demote) => Some(Marks::PLAIN),
        _ => None,
    }
}

/// Most phases merely follow each other. These are the ones that need each other, because no role may be skipped.
fn succession_marks(kind: Kind, earlier: Phase, later: Phase) -> Marks {
    match (kind, earlier, later) {
        (Kind::Primitive, Demote, Stop) => Marks::DEMOTE_FIRST,
        (Kind::Primitive, Stop, Start) => Marks::PLAIN | Marks::TRIGGER | Marks::RESTART,
        (Kind::Primitive | Kind::Clone, Start, Promote) => Marks::GATE,
        _ => Marks::PLAIN,
    }
}
