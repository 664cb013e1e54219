//! The arenas: nodes, resources, actions and constraints, addressed by index.
//!
//! Lists that upstream prepends to are stored in insertion order and iterated in reverse. As upstream, an iteration
//! therefore does not see elements added while it runs.

mod action;
mod flags;

use std::marker::PhantomData;
use std::num::NonZeroU32;
use std::ops::{Deref, Index, IndexMut};
use std::sync::Arc;

pub use action::{Action, ActionIndex, ActionReason, Edges, Needs, Operation, Related};
use base::Task;
use cib_model::fast_hash::FastMap;
use cib_model::text::{Str, Table};
pub use flags::{ActionFlags, NodeFlags, OrderFlags, PlaceFlags, ResourceFlags};

macro_rules! index_type {
    ($($(#[$doc:meta])* $name:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub struct $name(NonZeroU32);
        impl From<usize> for $name {
            fn from(at: usize) -> $name {
                $name(NonZeroU32::MIN.saturating_add(at as u32))
            }
        }
        impl From<$name> for usize {
            fn from(ix: $name) -> usize {
                ix.0.get() as usize - 1
            }
        }
    )*};
}

index_type! {
    /// A node (cluster, remote, guest or bundle node).
    NodeIx;
    /// A resource, collective or primitive.
    RscIx;
    /// An action.
    ActIx;
    /// A colocation.
    ColocIx;
    /// A location constraint.
    LocIx;
    /// A ticket.
    TicketIx;
}

/// A vector that is indexed by one index type only.
#[derive(Debug, Clone)]
pub struct Arena<I, T> {
    items: Vec<T>,
    /// Counts every access that may have changed something.
    changes: u64,
    index: PhantomData<I>,
}

impl<I, T> Default for Arena<I, T> {
    fn default() -> Self {
        Arena { items: Vec::new(), changes: 0, index: PhantomData }
    }
}

impl<I: Copy + From<usize> + Into<usize>, T> Arena<I, T> {
    pub fn push(&mut self, item: T) -> I {
        self.changes += 1;
        self.items.push(item);
        I::from(self.items.len() - 1)
    }

    /// Reserves capacity for `more` additional elements.
    pub(crate) fn reserve(&mut self, more: usize) {
        self.items.reserve(more);
    }

    pub fn len(&self) -> usize {
        self.items.len()
    }

    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.items.iter()
    }

    /// A change counter. While it is unchanged, so are the contents.
    pub(crate) fn changes(&self) -> u64 {
        self.changes
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.changes += 1;
        self.items.iter_mut()
    }

    /// All indices, in order of insertion.
    pub fn indices(&self) -> impl DoubleEndedIterator<Item = I> + use<I, T> {
        (0..self.items.len()).map(I::from)
    }
}

impl<I: Into<usize>, T> Index<I> for Arena<I, T> {
    type Output = T;
    fn index(&self, ix: I) -> &T {
        &self.items[ix.into()]
    }
}

impl<I: Into<usize>, T> IndexMut<I> for Arena<I, T> {
    fn index_mut(&mut self, ix: I) -> &mut T {
        self.changes += 1;
        &mut self.items[ix.into()]
    }
}

/// The state that a resource is in or should be in.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Role {
    #[default]
    Unknown,
    Stopped,
    Started,
    Unpromoted,
    Promoted,
}

impl Role {
    pub fn text(self) -> &'static str {
        match self {
            Role::Unknown => "Unknown",
            Role::Stopped => "Stopped",
            Role::Started => "Started",
            Role::Unpromoted => "Unpromoted",
            Role::Promoted => "Promoted",
        }
    }

    /// Parses current and legacy role names, ignoring case. Anything else is `Unknown`.
    pub fn parse(text: Option<&str>) -> Role {
        let Some(text) = text else { return Role::Unknown };
        let is = |word: &str| text.eq_ignore_ascii_case(word);
        if is("Stopped") {
            Role::Stopped
        } else if is("Started") {
            Role::Started
        } else if is("Unpromoted") || is("Slave") {
            Role::Unpromoted
        } else if is("Promoted") || is("Master") {
            Role::Promoted
        } else {
            Role::Unknown
        }
    }
}

/// The kind of a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Variant {
    Primitive,
    Group,
    Clone,
    Bundle,
}

impl Variant {
    pub fn element(self) -> &'static str {
        match self {
            Variant::Primitive => "primitive",
            Variant::Group => "group",
            Variant::Clone => "clone",
            Variant::Bundle => "bundle",
        }
    }
}

/// Whether the cluster probes for a resource on a node (resource-discovery).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum ProbeMode {
    #[default]
    Always,
    Never,
    Exclusive,
}

/// One cell of a resource's row of node scores.
#[derive(Debug, Clone, Copy, Default)]
pub struct Slot {
    pub score: i32,
    /// Instances of a collective placed here so far.
    pub count: i32,
    pub probe: ProbeMode,
    /// False: the node is not in the table at all.
    pub present: bool,
}

/// Scores of one resource on all nodes, dense; nodes beyond its end are not in the table.
pub type Row = Vec<Slot>;

/// A resource's row. It is modified only through the cluster, which invalidates cached values derived from it.
#[derive(Debug, Clone, Default)]
pub struct OwnRow {
    row: Row,
}

impl OwnRow {
    /// Only for use by [`crate::Cluster`]'s `row_mut`.
    pub(crate) fn change(&mut self) -> &mut Row {
        &mut self.row
    }
}

impl Deref for OwnRow {
    type Target = Row;
    fn deref(&self) -> &Row {
        &self.row
    }
}

/// Looks up a node in a row.
pub fn slot(row: &Row, node: NodeIx) -> Option<&Slot> {
    row.get(usize::from(node)).filter(|s| s.present)
}

/// Looks up a node in a row for modification.
pub fn slot_mut(row: &mut Row, node: NodeIx) -> Option<&mut Slot> {
    row.get_mut(usize::from(node)).filter(|s| s.present)
}

/// Puts a node into a row.
pub fn put(row: &mut Row, node: NodeIx, mut value: Slot) {
    let at = usize::from(node);
    if row.len() <= at {
        row.resize(at + 1, Slot::default());
    }
    value.present = true;
    if let Some(cell) = row.get_mut(at) {
        *cell = value;
    }
}

/// Nodes that are in a row, by index.
pub fn row_nodes(row: &Row) -> Vec<NodeIx> {
    // Allocate for all nodes up front, because most rows contain every node.
    let mut nodes = Vec::with_capacity(row.len());
    nodes.extend(row.iter().enumerate().filter(|(_, s)| s.present).map(|(at, _)| NodeIx::from(at)));
    nodes
}

/// A node and what is known about it.
#[derive(Debug, Clone, Default)]
pub struct Node {
    pub id: Str,
    pub name: Str,
    /// A Pacemaker Remote node: remote, guest or bundle node.
    pub is_remote: bool,
    pub flags: NodeFlags,
    pub online: bool,
    pub unclean: bool,
    pub shutdown: bool,
    pub pending: bool,
    pub maintenance: bool,
    /// Score and probe mode that rows start from.
    pub base: Slot,
    pub priority: i32,
    pub attrs: FastMap<Str, Str>,
    pub utilization: Table,
    /// Primitives active here.
    pub running: Vec<RscIx>,
    pub num_resources: i32,
    /// Connection resource of a remote node.
    pub remote: Option<RscIx>,
    pub digests: FastMap<Str, crate::digest::Digest>,
    /// Failure attributes (fail-count-, last-failure-), for quick look-up.
    pub failures: Option<Arc<Vec<(Str, Str)>>>,
}

impl Node {
    pub fn is(&self, flag: NodeFlags) -> bool {
        self.flags.intersects(flag)
    }

    pub fn attr(&self, name: &str) -> Option<&str> {
        self.attrs.get(name).map(|v| &**v)
    }
}

/// What to do about a failed action. The order matters: a later one outranks an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnFail {
    Ignore,
    Demote,
    Restart,
    ResetRemote,
    RestartContainer,
    Ban,
    Block,
    Stop,
    Standby,
    Fence,
}

/// What to do with a resource that is active on more nodes than allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum MultiplyActive {
    #[default]
    Restart,
    Stop,
    Block,
    Unexpected,
}

/// One `<op>` of a resource.
#[derive(Debug, Clone)]
pub struct OpConfig {
    pub xml: xml::NodeId,
    pub id: Option<Str>,
    pub name: Option<Task>,
    pub interval_ms: u32,
    pub enabled: Option<bool>,
    pub role: Option<Str>,
    pub on_fail: Option<Str>,
    pub timeout: Option<Str>,
}

/// Clone-specific data.
#[derive(Debug, Clone, Default)]
pub struct CloneData {
    pub max: i32,
    pub node_max: i32,
    pub promoted_max: i32,
    pub promoted_node_max: i32,
    pub total: i32,
    pub ordered: bool,
    pub promotion_added: bool,
    pub promotion_constrained: bool,
    pub stop_notify: Option<Box<NotifyData>>,
    pub start_notify: Option<Box<NotifyData>>,
    pub demote_notify: Option<Box<NotifyData>>,
    pub promote_notify: Option<Box<NotifyData>>,
    pub child_xml: Option<xml::NodeId>,
}

/// Group-specific data.
#[derive(Debug, Clone, Default)]
pub struct GroupData {
    pub ordered: bool,
    pub colocated: bool,
}

/// One replica of a bundle.
#[derive(Debug, Clone)]
pub struct Replica {
    pub offset: i32,
    pub ipaddr: Option<Str>,
    pub node: Option<NodeIx>,
    pub ip: Option<RscIx>,
    pub child: Option<RscIx>,
    pub container: RscIx,
    pub remote: Option<RscIx>,
}

/// Bundle-specific data.
#[derive(Debug, Clone, Default)]
pub struct BundleData {
    /// Current recursion depth of the bundle's assignment.
    pub nested: u32,
    pub promoted_max: i32,
    pub replicas_total: i32,
    pub replicas_per_host: i32,
    pub image: Option<Str>,
    pub agent: &'static str,
    pub child: Option<RscIx>,
    pub replicas: Vec<Replica>,
}

/// A resource, with its configuration, history and scheduling result.
#[derive(Debug, Clone)]
pub struct Resource {
    pub id: Str,
    /// Id in the configuration (without the number of a clone instance).
    pub xml_id: Str,
    pub xml: xml::NodeId,
    pub variant: Variant,
    pub flags: ResourceFlags,
    pub class: Option<Str>,
    pub provider: Option<Str>,
    pub agent: Option<Str>,
    pub history_id: Option<Str>,
    pub meta: Table,
    pub utilization: Table,
    pub priority: i32,
    pub promotion_priority: i32,
    pub role: Role,
    pub next_role: Role,
    pub stickiness: i32,
    pub failure_timeout_ms: u32,
    pub migration_threshold: i32,
    pub remote_reconnect_ms: u32,
    pub pending_action: Option<Str>,
    pub pending_node: Option<NodeIx>,
    pub lock_time: i64,
    pub lock_node: Option<NodeIx>,
    /// Oldest first.
    pub actions: Vec<ActIx>,
    pub(crate) action_index: ActionIndex,
    pub children: Vec<RscIx>,
    pub parent: Option<RscIx>,
    pub ops: Arc<Vec<OpConfig>>,
    pub params: FastMap<Option<NodeIx>, Arc<Table>>,
    /// Instance attributes do not depend on the node.
    pub params_static: bool,
    /// Address that replaces `addr=#uname` of a bundle's connection, once known.
    pub addr_override: Option<Str>,
    pub meta_cache: Vec<(Task, u32, Arc<Table>)>,
    pub launcher: Option<RscIx>,
    pub launched: Vec<RscIx>,
    pub multiply_active: MultiplyActive,
    pub assigned: Option<NodeIx>,
    /// Score with which it was assigned.
    pub assigned_score: i32,
    pub active_nodes: Vec<NodeIx>,
    pub probed: Vec<bool>,
    pub allowed: OwnRow,
    pub partial_source: Option<NodeIx>,
    pub partial_target: Option<NodeIx>,
    pub dangling: Vec<NodeIx>,
    pub with_this: Vec<ColocIx>,
    pub this_with: Vec<ColocIx>,
    pub locations: Vec<LocIx>,
    pub tickets: Vec<RscTicket>,
    pub clone: Option<Box<CloneData>>,
    pub group: Option<GroupData>,
    pub bundle: Option<Box<BundleData>>,
}

impl Resource {
    pub fn is(&self, flags: ResourceFlags) -> bool {
        self.flags & flags == flags
    }

    pub fn any(&self, flags: ResourceFlags) -> bool {
        self.flags.intersects(flags)
    }

    pub fn probed_on(&self, node: NodeIx) -> bool {
        self.probed.get(usize::from(node)).copied().unwrap_or(false)
    }

    pub fn set_probed(&mut self, node: NodeIx) {
        let at = usize::from(node);
        if self.probed.len() <= at {
            self.probed.resize(at + 1, false);
        }
        if let Some(cell) = self.probed.get_mut(at) {
            *cell = true;
        }
    }
}

/// An ordering that has yet to be applied to actions.
#[derive(Debug, Clone)]
pub enum Ordering {
    Ends(Ends),
    /// Orders each probe in a range of actions (`end` is exclusive) before the starts of its resource.
    Probes {
        first: ActIx,
        end: ActIx,
        flags: OrderFlags,
    },
}

/// Ordering between two ends, each a resource with an operation's name, or an action.
#[derive(Debug, Clone)]
pub struct Ends {
    pub flags: OrderFlags,
    pub first_rsc: Option<RscIx>,
    pub first_task: Option<Str>,
    pub first: Option<ActIx>,
    pub then_rsc: Option<RscIx>,
    pub then_task: Option<Str>,
    pub then: Option<ActIx>,
}

/// `dependent` with `primary`.
#[derive(Debug, Clone)]
pub struct Colocation {
    pub id: Str,
    pub node_attribute: Str,
    pub dependent: RscIx,
    pub primary: RscIx,
    pub dependent_role: Role,
    pub primary_role: Role,
    pub score: i32,
    pub explicit: bool,
    pub influence: bool,
}

/// A location constraint, unpacked to scores on nodes.
#[derive(Debug, Clone)]
pub struct Location {
    pub id: Str,
    pub rsc: RscIx,
    pub role_filter: Role,
    pub probe: ProbeMode,
    /// In upstream's order.
    pub nodes: Vec<(NodeIx, Slot)>,
}

/// A ticket and its state.
#[derive(Debug, Clone, Default)]
pub struct Ticket {
    pub id: Str,
    pub granted: bool,
    pub standby: bool,
    pub last_granted: i64,
    pub state: Table,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossPolicy {
    Stop,
    Demote,
    Fence,
    Freeze,
}

/// Dependence of a resource on a ticket.
#[derive(Debug, Clone)]
pub struct RscTicket {
    pub id: Str,
    pub ticket: TicketIx,
    pub loss_policy: LossPolicy,
    pub role: Role,
}

/// Data collected for the notifications around one kind of action.
#[derive(Debug, Clone)]
pub struct NotifyData {
    pub action: Task,
    pub keys: Vec<(Str, Str)>,
    pub pre: Option<ActIx>,
    pub post: Option<ActIx>,
    pub pre_done: Option<ActIx>,
    pub post_done: Option<ActIx>,
    pub active: Vec<(RscIx, Option<NodeIx>)>,
    pub inactive: Vec<(RscIx, Option<NodeIx>)>,
    pub start: Vec<(RscIx, Option<NodeIx>)>,
    pub stop: Vec<(RscIx, Option<NodeIx>)>,
    pub demote: Vec<(RscIx, Option<NodeIx>)>,
    pub promote: Vec<(RscIx, Option<NodeIx>)>,
    pub promoted: Vec<(RscIx, Option<NodeIx>)>,
    pub unpromoted: Vec<(RscIx, Option<NodeIx>)>,
    pub allowed: Vec<NodeIx>,
}

impl NotifyData {
    pub(crate) fn new(action: Task) -> NotifyData {
        NotifyData {
            action,
            keys: Vec::new(),
            active: Vec::new(),
            inactive: Vec::new(),
            start: Vec::new(),
            stop: Vec::new(),
            demote: Vec::new(),
            promote: Vec::new(),
            promoted: Vec::new(),
            unpromoted: Vec::new(),
            allowed: Vec::new(),
            pre: None,
            post: None,
            pre_done: None,
            post_done: None,
        }
    }
}
