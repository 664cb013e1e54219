//! The actions of a transition.

use base::{OcfExit, Task};

use crate::ids::index_type;
use crate::observed::Migration;
use crate::plan::{Phase, Step};
use crate::{NodeIdx, ResourceIdx};

index_type! {
    /// An action of the graph.
    ActionIdx
}

#[derive(Debug, Clone)]
pub struct Action {
    pub work: Work,
    pub resource: Option<ResourceIdx>,
    pub node: Option<NodeIdx>,
    /// Nothing is executed: it marks a point in the transition, or other actions have its effect.
    pub is_pseudo: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Work {
    /// A change of role. For a collective, the point at which the changes of its parts may begin.
    Role(Phase),
    /// The point at which all parts of a collective have changed their role.
    RoleChanged(Phase),
    MigrateTo(Migration),
    MigrateFrom(Migration),
    Reload,
    Probe {
        expected: OcfExit,
    },
    Recurring {
        task: Task,
        interval_ms: u32,
        expected: OcfExit,
    },
    /// `call_id` is set for an operation that is no longer configured or allowed.
    Cancel {
        task: Task,
        interval_ms: u32,
        call_id: Option<i64>,
    },
    /// A notification. For a clone, the point at which a round of them may begin.
    Notify(Round),
    /// The end of a round of notifications.
    Notified(Round),
    /// Tells an instance that is about to stop that a fencing has stopped another one.
    NotifyLoss {
        instance: ResourceIdx,
        node: NodeIdx,
    },
    /// Removes a resource from a node's executor and history.
    Delete,
    /// Removes a history with its shutdown lock.
    Unlock,
    ClearFailures,
    Fence(Power),
    Shutdown,
    /// Tells the controller which remote nodes enter or leave maintenance.
    Maintenance,

    /// The point at which the resources that leave a node have released its capacity.
    Vacated,
}

/// The notifications before or after a phase of a clone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Round {
    pub phase: Phase,
    pub is_after: bool,
}

impl Round {
    pub(super) fn word(self) -> &'static str {
        if self.is_after { "post" } else { "pre" }
    }

    /// The pseudo-action that the round is next to.
    pub(super) fn event(self) -> Task {
        if self.is_after { self.phase.completion() } else { self.phase.task() }
    }
}

/// What a fence device is asked to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Power {
    Reboot,
    Off,
    On,
}

impl Power {
    pub fn as_str(self) -> &'static str {
        match self {
            Power::Reboot => "reboot",
            Power::Off => "off",
            Power::On => "on",
        }
    }
}

impl Action {
    pub fn task(&self) -> Task {
        match &self.work {
            Work::Role(phase) => phase.task(),
            Work::RoleChanged(phase) => phase.completion(),
            Work::MigrateTo(_) => Task::MigrateTo,
            Work::MigrateFrom(_) => Task::MigrateFrom,
            Work::Reload => Task::ReloadAgent,
            Work::Probe { .. } => Task::Monitor,
            Work::Recurring { task, .. } => task.clone(),
            Work::Cancel { .. } => Task::Cancel,
            Work::Notify(_) | Work::NotifyLoss { .. } => Task::Notify,
            Work::Notified(_) => Task::Notified,
            Work::Delete => Task::Delete,
            Work::Unlock => Task::LrmDelete,
            Work::ClearFailures => Task::ClearFailcount,
            Work::Fence(_) => Task::Fence,
            Work::Shutdown => Task::Shutdown,
            Work::Maintenance => Task::MaintenanceNodes,

            Work::Vacated => "vacated".into(),
        }
    }

    /// The operation and interval that it runs or cancels.
    pub(super) fn operation(&self) -> (Task, u32) {
        match &self.work {
            Work::Recurring { task, interval_ms, .. } | Work::Cancel { task, interval_ms, .. } => {
                (task.clone(), *interval_ms)
            }
            _ => (self.task(), 0),
        }
    }

    /// The step that it performs, delimits or announces.
    pub fn step(&self) -> Option<Step> {
        let phase = match self.work {
            Work::Role(phase) | Work::RoleChanged(phase) => phase,
            Work::Notify(round) | Work::Notified(round) => round.phase,
            Work::MigrateTo(_) | Work::MigrateFrom(_) | Work::NotifyLoss { .. } => Phase::Stop,
            _ => return None,
        };
        Some(phase.of(self.resource?))
    }

    /// The shutdown lock that the controller stores with the result. On a node that is leaving, the stop creates it.
    pub(super) fn locked_since_s(&self, state: &crate::ClusterState) -> Option<i64> {
        let (primitive, node) = self.resource.zip(self.node).filter(|_| !self.is_pseudo)?;
        let lock = match (&self.work, state.node_state(node).shutting_down) {
            (_, false)
                if state.is_lockable(primitive) && !state.resource_state(primitive).active_on.is_empty() =>
            {
                None
            }
            (_, false) => state.resource_state(state.resource_state(primitive).representative).lock,
            (Work::Role(Phase::Stop), true) => state.effective_lock(primitive),
            (_, true) => None,
        };
        lock.filter(|lock| lock.node == node).map(|lock| lock.since_s)
    }

    /// Whether a node's executor performs it, and not a controller.
    pub fn calls_executor(&self) -> bool {
        self.resource.is_some() && !self.is_pseudo && !matches!(self.work, Work::ClearFailures | Work::Unlock)
    }
}
