//! Flags of nodes, resources, actions and orderings.

use bitflags::bitflags;

bitflags! {
    /// Flags of a node.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    pub struct NodeFlags: u32 {
        const STANDBY = 1;
        const FAIL_STANDBY = 1 << 1;
        const SEEN = 1 << 2;
        const EXPECTED_UP = 1 << 3;
        const PROBES_ALLOWED = 1 << 4;
        const REMOTE_RESET = 1 << 5;
        const REMOTE_FENCED = 1 << 6;
        const REMOTE_MAINT = 1 << 7;
        const UNPACKED = 1 << 8;

    }
}

bitflags! {
    /// Flags of a resource.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    pub struct ResourceFlags: u32 {
        const REMOVED = 1;
        const MANAGED = 1 << 1;
        const BLOCKED = 1 << 2;
        const REMOVED_LAUNCHED = 1 << 3;
        const NOTIFY = 1 << 4;
        const UNIQUE = 1 << 5;
        const FENCE_DEVICE = 1 << 6;
        const PROMOTABLE = 1 << 7;
        const UNASSIGNED = 1 << 8;
        const ASSIGNING = 1 << 9;
        const UPDATING_NODES = 1 << 10;
        const RESTARTING = 1 << 11;
        const STOP_IF_FAILED = 1 << 12;
        const RELOAD = 1 << 13;
        const REMOTE_NESTING_ALLOWED = 1 << 14;
        const CRITICAL = 1 << 15;
        const FAILED = 1 << 16;
        const REMOTE_CONNECTION = 1 << 18;
        const START_PENDING = 1 << 19;
        const EXCLUSIVE_PROBES = 1 << 20;
        const STOP_UNEXPECTED = 1 << 22;
        const MIGRATABLE = 1 << 23;
        const IGNORE_FAILURE = 1 << 24;
        const REPLICA_CONTAINER = 1 << 25;
        const MAINTENANCE = 1 << 26;
        const NEEDS_QUORUM = 1 << 28;
        const NEEDS_FENCING = 1 << 29;
        const NEEDS_UNFENCING = 1 << 30;
        /// There is a target role in its meta-attributes.
        const TARGET_ROLE = 1 << 31;
    }
}

bitflags! {
    /// Flags of an action.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    pub struct ActionFlags: u32 {
        const PSEUDO = 1;
        const RUNNABLE = 1 << 1;
        const OPTIONAL = 1 << 2;
        const ALWAYS_IN_GRAPH = 1 << 3;
        const ATTRS_EVALUATED = 1 << 4;
        const MIGRATABLE = 1 << 7;
        const ADDED_TO_GRAPH = 1 << 8;
        const MIGRATION_ABORT = 1 << 11;
        const RESCHEDULE = 1 << 13;
        const DETECT_LOOP = 1 << 14;
        const INPUTS_DEDUPLICATED = 1 << 15;
        const ON_DC = 1 << 16;
    }
}

bitflags! {
    /// Flags of an ordering between two actions.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    pub struct OrderFlags: u32 {
        const ORDERED = 1;
        const IF_FIRST_UNMIGRATABLE = 1 << 1;
        const THEN_IMPLIES_FIRST = 1 << 4;
        const FIRST_IMPLIES_THEN = 1 << 5;
        const PROMOTED_THEN_IMPLIES_FIRST = 1 << 6;
        const UNMIGRATABLE_THEN_BLOCKS = 1 << 7;
        const UNRUNNABLE_FIRST_BLOCKS = 1 << 8;
        const FIRST_ELSE_THEN = 1 << 9;
        const FIRST_IMPLIES_SAME_NODE_THEN = 1 << 10;
        const NESTED_REMOTE_PROBE = 1 << 11;
        const INTERMEDIATE_STOP = 1 << 12;
        const SERIALIZE = 1 << 14;
        const IF_ON_SAME_NODE = 1 << 15;
        const THEN_IMPLIES_FIRST_GRAPHED = 1 << 16;
        const FIRST_IMPLIES_THEN_GRAPHED = 1 << 17;
        const ASYMMETRIC = 1 << 20;
        const IF_ON_SAME_NODE_OR_TARGET = 1 << 21;
        const MIN_RUNNABLE = 1 << 22;
        const IF_REQUIRED_ON_SAME_NODE = 1 << 23;
        const GUEST_ALLOWED = 1 << 24;
        const THEN_CANCELS_FIRST = 1 << 25;
        /// Not an ordering type: marks an ordering that is an input in the graph.
        const GRAPHED = 1 << 31;
    }
}

bitflags! {
    /// Selects which of a resource's locations to consider.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    pub struct PlaceFlags: u32 {
        const ASSIGNED = 1;
        const CURRENT = 1 << 1;
        const PENDING = 1 << 2;
    }
}
