//! The orderings that resources imply by their structure (OR5, OR6).

use cib_model::fast_hash::FastMap;

use super::Operation::{
    Demote, Demoted, MigrateTo, Monitor, Promote, Promoted, Running, Start, Stop, Stopped,
};
use super::{
    Action, ActionIdx, Actions, Cause, End, Inputs, Marks, Operation, Phase, declared, fence_requests,
};
use crate::config::{Bundle, Details, PlacementStrategy, Requires};
use crate::{NodeIdx, ResourceIdx, Role};

/// The then needs the first, and restarts with it.
const DEPENDS: Marks = Marks::TRIGGER.union(Marks::GATE);

pub(super) fn declare(inputs: Inputs<'_>, plan: &mut Actions) {
    let mut implied = Implied { inputs, plan, capacity_freed: FastMap::default() };
    for &resource in &inputs.state.config.top_level {
        implied.resource(resource);
    }
}

struct Implied<'a> {
    inputs: Inputs<'a>,
    plan: &'a mut Actions,
    capacity_freed: FastMap<NodeIdx, ActionIdx>,
}

impl Implied<'_> {
    fn order(&mut self, first: impl Into<End>, then: impl Into<End>, marks: Marks) {
        declared::declare(self.inputs, self.plan, first, then, marks);
    }

    fn resource(&mut self, resource: ResourceIdx) {
        match &self.inputs.resource(resource).details {
            Details::Primitive => self.primitive(resource),
            Details::Group(settings) => self.group(resource, settings.ordered),
            Details::Clone(settings) => self.clone_set(resource, settings.ordered),
            Details::Bundle(settings) => self.bundle(resource, settings),
        }
    }

    fn primitive(&mut self, primitive: ResourceIdx) {
        let (inputs, goal) = (self.inputs, self.plan.goals[primitive]);
        let resource = inputs.resource(primitive);
        if !goal.managed {
            return;
        }
        // OR5.1
        self.order((primitive, Stop), (primitive, Start), Marks::PLAIN | Marks::TRIGGER | Marks::RESTART);
        if inputs.state.config.can_be_promoted(primitive) || goal.role == Role::Promoted {
            self.order((primitive, Demote), (primitive, Stop), Marks::DEMOTE_FIRST);
            self.order((primitive, Start), (primitive, Promote), Marks::GATE);
        }
        // `changes` declares the same for each `delete` that it requests.
        if inputs.options().shutdown_lock {
            self.order(
                (primitive, Operation::LrmDelete),
                (primitive, Monitor),
                Marks::SAME_NODE | Marks::SUPERSEDE,
            );
        }
        // OR5.2
        if resource.requires == Requires::Unfencing && inputs.options().uses_unfencing {
            for &node in inputs.nodes() {
                if self.plan.goals.allows(inputs, primitive, node) {
                    let unfencing = fence_requests::action(inputs, self.plan, node, Operation::Unfence);
                    self.order((primitive, Stop), unfencing, Marks::PLAIN | Marks::SAME_NODE);
                    self.order(unfencing, (primitive, Start), Marks::TRIGGER | Marks::SAME_NODE);
                }
            }
        }
        if !resource.utilization.is_empty()
            && inputs.options().placement_strategy != PlacementStrategy::Default
        {
            self.capacity(primitive);
        }
        // OR5.4
        let Some(launcher) = resource.launcher else { return };
        if resource.is_connection {
            self.order((launcher, Monitor), (primitive, Stop), Marks::PLAIN);
        }
        if resource.is_connection
            || !(inputs.resource(launcher).is_connection || inputs.launches_guest(launcher))
        {
            self.order((launcher, Start), (primitive, Start), DEPENDS);
            self.order((primitive, Stop), (launcher, Stop), Marks::UNWIND);
        }
    }

    /// OR5.3. Of the allowed nodes, only the assigned one can contribute an input (GR2.2), so the others are left out.
    fn capacity(&mut self, primitive: ResourceIdx) {
        for &node in self.inputs.active_nodes(primitive) {
            let freed = self.capacity_freed(node);
            self.order((primitive, Stop), freed, Marks::CAPACITY);
        }
        if let Some(node) = self.inputs.placement.node(primitive) {
            let freed = self.capacity_freed(node);
            self.order(freed, (primitive, Start), Marks::CAPACITY);
            self.order(freed, (primitive, MigrateTo), Marks::CAPACITY);
        }
    }

    fn capacity_freed(&mut self, node: NodeIdx) -> ActionIdx {
        *self.capacity_freed.entry(node).or_insert_with(|| {
            let action = Action::pseudo(None, Operation::CapacityFreed);
            self.plan.table.add(Action { node: Some(node), cause: Some(Cause::Utilization), ..action })
        })
    }

    /// OR6.1.
    fn group(&mut self, group: ResourceIdx, ordered: bool) {
        let inputs = self.inputs;
        let promotable = inputs.state.config.can_be_promoted(group);
        self.order((group, Stop), (group, Stopped), Marks::GATE);
        self.order((group, Stopped), (group, Start), Marks::PLAIN);
        self.order((group, Start), (group, Running), Marks::GATE);
        let (mut previous, mut last_active) = (None, None);
        for &member in inputs.children(group) {
            self.primitive(member);
            let is_lead = ordered && previous.is_none();
            let opens_down = Marks::OPENS | Marks::PLAIN.when(is_lead);
            let closes_down = if is_lead { Marks::TRIGGER } else { Marks::CLOSES };
            if promotable {
                self.order((group, Demote), (member, Demote), opens_down);
                self.order((member, Demote), (group, Demoted), closes_down);
                self.order((member, Promote), (group, Promoted), DEPENDS | Marks::CLOSES);
                self.order((group, Promote), (member, Promote), Marks::OPENS);
            }
            self.order((group, Stop), (member, Stop), opens_down);
            self.order((member, Stop), (group, Stopped), closes_down);
            self.order((group, Start), (member, Start), Marks::OPENS);
            self.order((member, Start), (group, Running), DEPENDS | Marks::CLOSES);
            if !ordered {
                self.order((group, Start), (member, Start), DEPENDS | Marks::OPENS);
                if promotable {
                    self.order((group, Promote), (member, Promote), DEPENDS | Marks::OPENS);
                }
            } else if let Some(previous) = previous {
                let follows_gap = inputs.is_active(member) && !inputs.is_active(previous);
                self.order((previous, Start), (member, Start), DEPENDS);
                self.order((member, Stop), (previous, Stop), Marks::PLAIN | Marks::RESTART);
                if follows_gap {
                    self.order((member, Stop), (previous, Start), Marks::UNWIND | Marks::GATE);
                }
                if promotable {
                    self.order((previous, Promote), (member, Promote), DEPENDS);
                    self.order((member, Demote), (previous, Demote), Marks::PLAIN);
                }
                if follows_gap && let Some(active) = last_active {
                    self.order((member, Stop), (active, Stop), Marks::PLAIN);
                }
            }
            previous = Some(member);
            if inputs.is_active(member) {
                last_active = Some(member);
            }
        }
    }

    /// OR6.2.
    fn clone_set(&mut self, clone: ResourceIdx, ordered: bool) {
        let promotable = self.inputs.resource(clone).is_promotable;
        self.order((clone, Stopped), (clone, Start), Marks::PLAIN);
        self.order((clone, Start), (clone, Running), Marks::GATE);
        self.order((clone, Stop), (clone, Stopped), Marks::GATE);
        if promotable {
            self.order((clone, Demoted), (clone, Stop), Marks::PLAIN);
            self.order((clone, Running), (clone, Promote), Marks::GATE);
        }
        let instances = self.inputs.children(clone);
        for (position, &instance) in instances.iter().enumerate() {
            self.resource(instance);
            self.order((clone, Start), (instance, Start), Marks::GATE | Marks::OPENS);
            self.order((instance, Start), (clone, Running), Marks::CLOSES);
            self.order((clone, Stop), (instance, Stop), Marks::OPENS);
            self.order((instance, Stop), (clone, Stopped), Marks::CLOSES);
            if ordered {
                for &later in &instances[position + 1..] {
                    self.order((instance, Start), (later, Start), Marks::PLAIN);
                    self.order((later, Stop), (instance, Stop), Marks::PLAIN);
                }
            }
        }
        if promotable {
            self.promotion(clone, ordered);
        }
    }

    /// OR6.3.
    fn promotion(&mut self, clone: ResourceIdx, ordered: bool) {
        self.role_sequence(clone);
        let mut previous = None;
        for &instance in self.inputs.children(clone) {
            self.order((instance, Demote), (instance, Promote), Marks::PLAIN);
            self.order((clone, Promote), (instance, Promote), Marks::PLAIN);
            self.order((instance, Promote), (clone, Promoted), Marks::PLAIN);
            if let Some(previous) = previous {
                self.order((previous, Promote), (instance, Promote), Marks::PLAIN);
            }
            self.order((clone, Demote), (instance, Demote), Marks::OPENS);
            self.order((instance, Demote), (clone, Demoted), Marks::CLOSES);
            if let Some(previous) = previous {
                self.order((instance, Demote), (previous, Demote), Marks::PLAIN);
            }
            previous = ordered.then_some(instance);
        }
    }

    fn role_sequence(&mut self, collective: ResourceIdx) {
        const SEQUENCE: [(Operation, Operation); 7] = [
            (Stopped, Start),
            (Stopped, Promote),
            (Demoted, Stop),
            (Demoted, Start),
            (Demoted, Promote),
            (Running, Promote),
            (Demote, Demoted),
        ];
        for (first, then) in SEQUENCE {
            self.order((collective, first), (collective, then), Marks::PLAIN);
        }
    }

    /// OR6.4 and OR6.5.
    fn bundle(&mut self, bundle: ResourceIdx, settings: &Bundle) {
        for replica in &settings.replicas {
            let container = replica.container;
            self.primitive(container);
            self.order((bundle, Start), (container, Start), Marks::GATE | Marks::OPENS);
            if let Some(instance) = replica.instance {
                self.order((bundle, Stop), (instance, Stop), Marks::OPENS);
            }
            self.order((bundle, Stop), (container, Stop), Marks::OPENS);
            self.order((container, Start), (bundle, Running), Marks::CLOSES);
            self.order((container, Stop), (bundle, Stopped), Marks::CLOSES);
            if let Some(ip) = replica.ip {
                self.primitive(ip);
                self.order((ip, Start), (container, Start), Marks::GATE | Marks::CROSS_GUEST);
                self.order((container, Stop), (ip, Stop), Marks::UNWIND | Marks::CROSS_GUEST);
            }
            if let Some(connection) = replica.connection {
                self.primitive(connection);
            }
        }
        let Some(clone) = settings.inner_clone else { return };
        self.enclose(bundle, clone, [Phase::Start, Phase::Stop]);
        self.resource(clone);
        if self.inputs.resource(clone).is_promotable {
            self.role_sequence(bundle);
            self.enclose(bundle, clone, [Phase::Demote, Phase::Promote]);
        }
    }

    fn enclose(&mut self, bundle: ResourceIdx, clone: ResourceIdx, phases: [Phase; 2]) {
        for phase in phases {
            self.order((bundle, phase.opening()), (clone, phase.opening()), Marks::OPENS);
            self.order((clone, phase.closing()), (bundle, phase.closing()), Marks::CLOSES);
        }
    }
}
