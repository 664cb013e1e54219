//! What an action does, in a form that is cheap to copy and compare.

use base::Task;

/// One of the four changes of role, for each of which a collective has a pair of pseudo-actions (AC5.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    Start,
    Stop,
    Promote,
    Demote,
}

impl Phase {
    pub(crate) const ALL: [Phase; 4] = [Phase::Start, Phase::Stop, Phase::Promote, Phase::Demote];

    /// The order in which a resource passes through the phases within one transition.
    pub(crate) const LIFE_CYCLE: [Phase; 4] = [Phase::Demote, Phase::Stop, Phase::Start, Phase::Promote];

    pub(crate) fn opening(self) -> Operation {
        match self {
            Phase::Start => Operation::Start,
            Phase::Stop => Operation::Stop,
            Phase::Promote => Operation::Promote,
            Phase::Demote => Operation::Demote,
        }
    }

    pub(crate) fn closing(self) -> Operation {
        match self {
            Phase::Start => Operation::Running,
            Phase::Stop => Operation::Stopped,
            Phase::Promote => Operation::Promoted,
            Phase::Demote => Operation::Demoted,
        }
    }

    pub(crate) fn lowers_role(self) -> bool {
        matches!(self, Phase::Stop | Phase::Demote)
    }

    pub(crate) fn concerns_promotion(self) -> bool {
        matches!(self, Phase::Promote | Phase::Demote)
    }
}

/// A step of the frame around a notified operation (NT1.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NotifyStep {
    Pre,
    ConfirmedPre,
    Post,
    ConfirmedPost,
}

impl NotifyStep {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Pre => "pre",
            Self::ConfirmedPre => "confirmed-pre",
            Self::Post => "post",
            Self::ConfirmedPost => "confirmed-post",
        }
    }

    pub(crate) fn is_after(self) -> bool {
        matches!(self, Self::Post | Self::ConfirmedPost)
    }

    pub(crate) fn is_confirmation(self) -> bool {
        matches!(self, Self::ConfirmedPre | Self::ConfirmedPost)
    }
}

/// The operation of an action. With the resource and the interval it makes up the action's key (AC1.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Operation {
    Start,
    Stop,
    Promote,
    Demote,
    Running,
    Stopped,
    Promoted,
    Demoted,
    Monitor,
    MigrateTo,
    MigrateFrom,
    ReloadAgent,
    Delete,
    LrmDelete,
    ClearFailcount,
    /// A pseudo-action around a phase of a clone (NT1.1).
    Frame(NotifyStep, Phase),
    /// A pseudo-action after a stop that fencing implies (NT4.1).
    FencingFrame(NotifyStep),
    /// The notification of one instance (NT2.4).
    Notify(NotifyStep, Phase),
    Reboot,
    PowerOff,
    Unfence,
    Shutdown,
    /// A pseudo-action that follows the stops which free capacity on a node (OR5.3).
    CapacityFreed,
    /// A pseudo-action that is runnable if enough of its inputs are (OR3.5).
    Threshold,
    MaintenanceNodes,
    /// An operation without a meaning for the scheduler, by its index in [`Operations`].
    Other(u32),
}

impl Operation {
    /// The phase that this operation opens or closes.
    pub fn phase(self) -> Option<Phase> {
        match self {
            Self::Start | Self::Running => Some(Phase::Start),
            Self::Stop | Self::Stopped => Some(Phase::Stop),
            Self::Promote | Self::Promoted => Some(Phase::Promote),
            Self::Demote | Self::Demoted => Some(Phase::Demote),
            _ => None,
        }
    }

    pub(crate) fn is_opening(self) -> bool {
        matches!(self, Self::Start | Self::Stop | Self::Promote | Self::Demote)
    }

    pub(crate) fn is_closing(self) -> bool {
        matches!(self, Self::Running | Self::Stopped | Self::Promoted | Self::Demoted)
    }

    /// For a step of a clone's frame, the operation that it surrounds (PG2.1). Otherwise the operation itself.
    pub(crate) fn unframed(self) -> Operation {
        match self {
            Self::Frame(step, phase) if step.is_after() => phase.closing(),
            Self::Frame(_, phase) => phase.opening(),
            other => other,
        }
    }

    /// The step and the phase of a notification or of a pseudo-action that frames notifications.
    pub(crate) fn notification(self) -> Option<(NotifyStep, Phase)> {
        match self {
            Self::Frame(step, phase) | Self::Notify(step, phase) => Some((step, phase)),
            Self::FencingFrame(step) => Some((step, Phase::Stop)),
            _ => None,
        }
    }

    /// The action of the fence agent, if this is fencing or unfencing.
    pub fn fence_action(self) -> Option<&'static str> {
        match self {
            Self::Reboot => Some("reboot"),
            Self::PowerOff => Some("off"),
            Self::Unfence => Some("on"),
            _ => None,
        }
    }

    /// Whether both have the same name in the graph, where all notifications are `notify` or `notified`.
    pub(crate) fn has_same_name(self, other: Operation) -> bool {
        match (self.notification(), other.notification()) {
            (Some((one, _)), Some((other, _))) => one.is_confirmation() == other.is_confirmation(),
            _ => self == other,
        }
    }
}

/// Converts between operations and their names.
#[derive(Debug, Default)]
pub(crate) struct Operations {
    others: Vec<Task>,
}

impl Operations {
    pub fn intern(&mut self, task: &Task) -> Operation {
        match task {
            Task::Start => Operation::Start,
            Task::Stop => Operation::Stop,
            Task::Promote => Operation::Promote,
            Task::Demote => Operation::Demote,
            Task::Running => Operation::Running,
            Task::Stopped => Operation::Stopped,
            Task::Promoted => Operation::Promoted,
            Task::Demoted => Operation::Demoted,
            Task::Monitor => Operation::Monitor,
            Task::MigrateTo => Operation::MigrateTo,
            Task::MigrateFrom => Operation::MigrateFrom,
            Task::ReloadAgent => Operation::ReloadAgent,
            _ => {
                let index = self.others.iter().position(|other| other == task).unwrap_or_else(|| {
                    self.others.push(task.clone());
                    self.others.len() - 1
                });
                Operation::Other(index as u32)
            }
        }
    }

    pub fn task(&self, operation: Operation) -> Task {
        match operation {
            Operation::Start => Task::Start,
            Operation::Stop => Task::Stop,
            Operation::Promote => Task::Promote,
            Operation::Demote => Task::Demote,
            Operation::Running => Task::Running,
            Operation::Stopped => Task::Stopped,
            Operation::Promoted => Task::Promoted,
            Operation::Demoted => Task::Demoted,
            Operation::Monitor => Task::Monitor,
            Operation::MigrateTo => Task::MigrateTo,
            Operation::MigrateFrom => Task::MigrateFrom,
            Operation::ReloadAgent => Task::ReloadAgent,
            Operation::Delete => Task::Delete,
            Operation::LrmDelete => Task::LrmDelete,
            Operation::ClearFailcount => Task::ClearFailcount,
            Operation::Frame(step, _) | Operation::FencingFrame(step) if step.is_confirmation() => {
                Task::Notified
            }
            Operation::Frame(..) | Operation::FencingFrame(_) | Operation::Notify(..) => Task::Notify,
            Operation::Reboot | Operation::PowerOff | Operation::Unfence => Task::Fence,
            Operation::Shutdown => Task::Shutdown,
            Operation::CapacityFreed => Task::from("load_stopped"),
            Operation::Threshold => Task::from("one-or-more"),
            Operation::MaintenanceNodes => Task::MaintenanceNodes,
            Operation::Other(index) => self.others[index as usize].clone(),
        }
    }
}
