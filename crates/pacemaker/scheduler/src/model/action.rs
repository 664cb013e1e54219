//! Actions and their orderings. A cluster has one probe per node and primitive, so actions are kept small: common data is
//! stored in a shared operation.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use base::Task;
use cib_model::text::{Str, Table};

use super::{ActIx, NodeIx, OrderFlags, RscIx};
use crate::model::ActionFlags;

/// What an action needs before it may run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Needs {
    #[default]
    Nothing,
    Quorum,
    Fencing,
}

/// The other end of one of an action's orderings.
#[derive(Debug, Clone, Copy)]
pub struct Related {
    pub action: ActIx,
    pub flags: OrderFlags,
}

impl Related {
    /// Whether the graph has this input.
    pub fn graphed(&self) -> bool {
        self.flags.contains(OrderFlags::GRAPHED)
    }
}

/// The orderings on one side of an action, oldest first. There is usually at most one.
#[derive(Debug, Clone, Default)]
pub enum Edges {
    #[default]
    None,
    One(Related),
    // Boxed because an inline vector would make each of a million actions a third larger.
    #[allow(clippy::box_collection)]
    Many(Box<Vec<Related>>),
}

impl Edges {
    pub fn push(&mut self, related: Related) {
        match self {
            Edges::None => *self = Edges::One(related),
            Edges::One(first) => *self = Edges::Many(Box::new(vec![*first, related])),
            Edges::Many(all) => all.push(related),
        }
    }
}

impl From<Vec<Related>> for Edges {
    fn from(all: Vec<Related>) -> Edges {
        match all.as_slice() {
            [] => Edges::None,
            [one] => Edges::One(*one),
            _ => Edges::Many(Box::new(all)),
        }
    }
}

impl Deref for Edges {
    type Target = [Related];
    fn deref(&self) -> &[Related] {
        match self {
            Edges::None => &[],
            Edges::One(one) => std::slice::from_ref(one),
            Edges::Many(all) => all,
        }
    }
}

impl DerefMut for Edges {
    fn deref_mut(&mut self) -> &mut [Related] {
        match self {
            Edges::None => &mut [],
            Edges::One(one) => std::slice::from_mut(one),
            Edges::Many(all) => all,
        }
    }
}

/// The node-independent part of an action.
#[derive(Debug, Clone)]
pub struct Operation {
    pub task: Task,
    /// Unique name: `RSC_TASK_INTERVAL`, or the name of a pseudo-action.
    pub key: Str,
    pub config: Option<xml::NodeId>,
    pub cancel_task: Option<Task>,
    pub priority: i32,
    pub needs: Needs,
    pub meta: Table,
    pub extra: Table,
    pub runnable_before: i32,
    pub required_runnable_before: i32,
    /// A monitor that does not recur, under its own resource's name.
    pub(crate) probe: bool,
}

impl Operation {
    pub(crate) fn new(task: Task, key: Str) -> Operation {
        Operation {
            task,
            key,
            config: None,
            cancel_task: None,
            priority: 0,
            needs: Needs::Nothing,
            meta: Table::default(),
            extra: Table::default(),
            runnable_before: 0,
            required_runnable_before: 0,
            probe: false,
        }
    }
}

/// Index of a resource's actions. Probes are tracked separately because there is one per node.
#[derive(Debug, Clone, Default)]
pub struct ActionIndex {
    /// All but probes, oldest first.
    pub(crate) others: Vec<ActIx>,
    /// Whether `others` contains a stop.
    pub(crate) any_stop: bool,
    /// Bit set of the nodes that have a probe.
    probed: Vec<u64>,
    /// There may be a probe without a node.
    pub(crate) loose_probe: bool,
    /// Operations created so far, for reuse by further actions.
    pub(crate) operations: Vec<Arc<Operation>>,
    /// Variants of those operations with an expected exit status.
    pub(crate) expecting: Vec<(Arc<Operation>, i32, Arc<Operation>)>,
}

impl ActionIndex {
    pub(crate) fn has_probe(&self, node: NodeIx) -> bool {
        let at = usize::from(node);
        self.probed.get(at / 64).is_some_and(|bits| bits & (1 << (at % 64)) != 0)
    }

    pub(crate) fn set_probe(&mut self, node: Option<NodeIx>) {
        let Some(at) = node.map(usize::from) else {
            self.loose_probe = true;
            return;
        };
        if self.probed.len() <= at / 64 {
            self.probed.resize(at / 64 + 1, 0);
        }
        if let Some(bits) = self.probed.get_mut(at / 64) {
            *bits |= 1 << (at % 64);
        }
    }
}

/// Why an action is required or cannot run. `Display` gives the text of Pacemaker's transition summary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ActionReason {
    NoQuorum,
    /// There is no quorum, and `no-quorum-policy` is `freeze`.
    QuorumFreeze,
    /// It is ordered after an action that cannot run.
    Unrunnable {
        resource: Option<Str>,
        task: Task,
    },
    /// A reason that is only displayed.
    Other(Str),
}

impl<T: Into<Str>> From<T> for ActionReason {
    fn from(text: T) -> ActionReason {
        ActionReason::Other(text.into())
    }
}

impl std::fmt::Display for ActionReason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ActionReason::NoQuorum => f.write_str("no quorum"),
            ActionReason::QuorumFreeze => f.write_str("quorum freeze"),
            ActionReason::Unrunnable { resource: Some(resource), task } => {
                write!(f, "unrunnable {resource} {task}")
            }
            ActionReason::Unrunnable { resource: None, task } => write!(f, "unrunnable {task}"),
            ActionReason::Other(text) => f.write_str(text),
        }
    }
}

/// An operation on a node that may have to be executed.
#[derive(Debug, Clone)]
pub struct Action {
    pub rsc: Option<RscIx>,
    pub node: Option<NodeIx>,
    pub flags: ActionFlags,
    op: Arc<Operation>,
    reason: Option<Arc<ActionReason>>,
    pub before: Edges,
    pub after: Edges,
}

impl Action {
    pub(crate) fn new(
        rsc: Option<RscIx>,
        node: Option<NodeIx>,
        op: Arc<Operation>,
        flags: ActionFlags,
    ) -> Action {
        Action { rsc, node, flags, op, reason: None, before: Edges::None, after: Edges::None }
    }

    pub fn is(&self, flags: ActionFlags) -> bool {
        self.flags & flags == flags
    }

    pub fn any(&self, flags: ActionFlags) -> bool {
        self.flags.intersects(flags)
    }

    /// Why the action is required or cannot run.
    pub fn reason(&self) -> Option<&ActionReason> {
        self.reason.as_deref()
    }

    pub(crate) fn set_reason(&mut self, reason: Option<ActionReason>) {
        self.reason = reason.map(Arc::new);
    }

    /// Mutable access to the operation; changes affect only this action.
    pub(crate) fn op_mut(&mut self) -> &mut Operation {
        Arc::make_mut(&mut self.op)
    }

    pub(crate) fn op(&self) -> &Arc<Operation> {
        &self.op
    }

    pub(crate) fn set_op(&mut self, op: Arc<Operation>) {
        self.op = op;
    }
}

impl Deref for Action {
    type Target = Operation;
    fn deref(&self) -> &Operation {
        &self.op
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_action_fits_a_cache_line() {
        assert!(size_of::<Action>() <= 64);
    }

    #[test]
    fn edges_keep_their_order() {
        let mut edges = Edges::default();
        for at in 0..5u32 {
            assert_eq!(edges.len(), at as usize);
            edges.push(Related { action: ActIx::from(at as usize), flags: OrderFlags::from_bits_retain(at) });
        }
        assert_eq!(edges.iter().map(|r| r.flags.bits()).collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
        assert_eq!(Edges::from(edges.to_vec()).len(), 5);
    }
}
