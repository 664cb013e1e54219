//! The cluster properties of Pacemaker 3.0, with their types, defaults and descriptions. (pacemaker-controld(7),
//! pacemaker-schedulerd(7), pacemaker-based(7).)

use xml::{Document, Element};

use crate::nvset::{self, SetKind};

fn section(doc: &Document) -> Option<Element<'_>> {
    doc.root_element().path(&["configuration", "crm_config"])
}

/// The first set of cluster properties, which is the one that pcs shows and edits.
pub fn first_set(doc: &Document) -> Option<Element<'_>> {
    section(doc)?.child(SetKind::ClusterProperties.element())
}

/// The first value of a property as it is written. [`ClusterOptions`](crate::ClusterOptions) gives the value in effect.
pub fn configured<'a>(doc: &'a Document, name: &str) -> Option<&'a str> {
    nvset::own_pairs(section(doc)?, SetKind::ClusterProperties).find(|pair| pair.is_named(name))?.value()
}

/// The type of a property.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Boolean,
    Integer,
    Score,
    Percentage,
    Text,
    /// A positive number that Relevo does not use.
    Number,
    Version,
    Time,
    /// A timeout whose validation cannot be overridden, because fencing depends on it.
    Watchdog,
    Port,
    OneOf(&'static [&'static str]),
}

/// Who a property is meant for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    Common,
    Advanced,
    /// Deprecated without a replacement.
    Deprecated,
    /// A former name of the given property.
    Old(&'static str),
    /// A former name of the given advanced property.
    OldAdvanced(&'static str),
    /// Written by the cluster itself.
    ReadOnly,
}

#[derive(Debug, Clone, Copy)]
pub struct Property {
    pub name: &'static str,
    /// Empty if there is no default.
    pub default: &'static str,
    pub kind: Kind,
    pub whose: Use,
    pub about: &'static str,
}

const fn p(
    name: &'static str,
    default: &'static str,
    kind: Kind,
    whose: Use,
    about: &'static str,
) -> Property {
    Property { name, default, kind, whose, about }
}

use Kind::{Boolean, Integer, Number, OneOf, Percentage, Port, Score, Text, Time, Version, Watchdog};
use Use::{Advanced, Common, Deprecated, Old, OldAdvanced, ReadOnly};

const FENCE_ACTIONS: Kind = OneOf(&["off", "poweroff", "reboot"]);
const REACTIONS: Kind = OneOf(&["panic", "stop"]);

const CANCEL_REMOVED_ACTIONS: Property = p(
    "cancel-removed-actions",
    "true",
    Boolean,
    Deprecated,
    "Whether to cancel recurring operations that were removed from the configuration.",
);
const FENCING_ACTION: Property = p(
    "fencing-action",
    "reboot",
    FENCE_ACTIONS,
    Common,
    "Action that a fence device performs to fence a node.",
);
const FENCING_ENABLED: Property = p(
    "fencing-enabled",
    "true",
    Boolean,
    Advanced,
    "Whether failed nodes are fenced before their resources are recovered. Disabling fencing risks data loss.",
);
const FENCING_MAX_ATTEMPTS: Property = p(
    "fencing-max-attempts",
    "10",
    Score,
    Common,
    "Number of fencing failures after which the cluster stops retrying until the next event.",
);
const FENCING_REACTION: Property = p(
    "fencing-reaction",
    "stop",
    REACTIONS,
    Common,
    "How a node reacts when it is notified of its own fencing.",
);
const FENCING_TIMEOUT: Property = p("fencing-timeout", "60s", Time, Common, "Timeout for fencing actions.");
const FENCING_WATCHDOG_TIMEOUT: Property = p(
    "fencing-watchdog-timeout",
    "0",
    Watchdog,
    Common,
    "Time after which a lost node is assumed to have self-fenced by watchdog; 0 disables watchdog fencing.",
);
const STOP_REMOVED_RESOURCES: Property = p(
    "stop-removed-resources",
    "true",
    Boolean,
    Deprecated,
    "Whether a resource is stopped when its definition is deleted.",
);

pub const PROPERTIES: &[Property] = &[
    p(
        "batch-limit",
        "0",
        Integer,
        Common,
        "Maximum number of actions that run in parallel in the cluster; 0 adapts the limit to the load.",
    ),
    CANCEL_REMOVED_ACTIONS,
    p(
        "cluster-delay",
        "60s",
        Time,
        Common,
        "Time to wait for an action's result in addition to its timeout.",
    ),
    p("cluster-infrastructure", "", Text, ReadOnly, "The cluster messaging layer in use."),
    p("cluster-ipc-limit", "", Number, Deprecated, "Has no effect."),
    p("cluster-name", "", Text, ReadOnly, "Name of the cluster, available in rules as #cluster-name."),
    p(
        "cluster-recheck-interval",
        "15min",
        Time,
        Common,
        "Interval at which date-based rules and failure timeouts are rechecked; 0 disables polling.",
    ),
    p("concurrent-fencing", "true", Boolean, Deprecated, "Whether several nodes may be fenced in parallel."),
    p("dc-deadtime", "20s", Time, Common, "How long to wait for other nodes at startup."),
    p("dc-version", "", Version, ReadOnly, "Pacemaker version on the Designated Controller (DC)."),
    p("election-timeout", "2min", Time, Advanced, "Time after which a DC election is considered failed."),
    p("enable-acl", "false", Boolean, Common, "Whether access control lists (ACLs) are enforced."),
    p(
        "enable-startup-probes",
        "true",
        Boolean,
        Deprecated,
        "Whether to probe for active resources when a node joins.",
    ),
    FENCING_REACTION.formerly("fence-reaction"),
    p(
        "fence-remote-without-quorum",
        "false",
        Boolean,
        Advanced,
        "Whether remote nodes may be fenced without quorum.",
    ),
    FENCING_ACTION,
    FENCING_ENABLED,
    FENCING_MAX_ATTEMPTS,
    FENCING_REACTION,
    FENCING_TIMEOUT,
    FENCING_WATCHDOG_TIMEOUT,
    p("have-watchdog", "false", Boolean, ReadOnly, "Whether watchdog integration (SBD) is active."),
    p(
        "join-finalization-timeout",
        "30min",
        Time,
        Advanced,
        "Timeout for the finalization phase of a node's join.",
    ),
    p(
        "join-integration-timeout",
        "3min",
        Time,
        Advanced,
        "Timeout for the integration phase of a node's join.",
    ),
    p("last-lrm-refresh", "", Text, ReadOnly, "Time of the last resource refresh."),
    p(
        "load-threshold",
        "80%",
        Percentage,
        Common,
        "System load above which a node runs fewer actions in parallel.",
    ),
    p(
        "maintenance-mode",
        "false",
        Boolean,
        Common,
        "Whether the cluster stops starting, stopping and monitoring all resources.",
    ),
    p(
        "migration-limit",
        "-1",
        Integer,
        Common,
        "Maximum number of parallel live migrations per node; -1 means unlimited.",
    ),
    p(
        "no-quorum-policy",
        "stop",
        OneOf(&["demote", "fence", "freeze", "ignore", "stop", "suicide"]),
        Common,
        "What a partition does when it has no quorum.",
    ),
    p(
        "node-action-limit",
        "0",
        Integer,
        Common,
        "Maximum number of parallel actions per node; 0 means twice the number of CPU cores.",
    ),
    p(
        "node-health-base",
        "0",
        Score,
        Common,
        "Base health score of each node (for the progressive strategy).",
    ),
    p("node-health-green", "0", Score, Common, "What each 'green' health attribute adds to a node's score."),
    p(
        "node-health-red",
        "-INFINITY",
        Score,
        Common,
        "What each 'red' health attribute adds to a node's score.",
    ),
    p(
        "node-health-strategy",
        "none",
        OneOf(&["custom", "migrate-on-red", "none", "only-green", "progressive"]),
        Common,
        "How node health attributes affect resource placement.",
    ),
    p(
        "node-health-yellow",
        "0",
        Score,
        Common,
        "What each 'yellow' health attribute adds to a node's score.",
    ),
    p(
        "node-pending-timeout",
        "0",
        Time,
        Common,
        "Time after which a member whose controller has not joined is fenced; 0 disables the timeout.",
    ),
    p(
        "pe-error-series-max",
        "-1",
        Integer,
        Common,
        "Number of scheduler inputs with errors to save; -1 means unlimited.",
    ),
    p("pe-input-series-max", "4000", Integer, Common, "How many pe-input files are kept; -1 keeps all."),
    p(
        "pe-warn-series-max",
        "5000",
        Integer,
        Common,
        "Number of scheduler inputs with warnings to save; -1 means unlimited.",
    ),
    p(
        "placement-strategy",
        "default",
        OneOf(&["balanced", "default", "minimal", "utilization"]),
        Common,
        "How utilization attributes affect resource placement.",
    ),
    p(
        "priority-fencing-delay",
        "0",
        Time,
        Common,
        "Delay before fencing the node with the highest total resource priority.",
    ),
    p("remove-after-stop", "false", Boolean, Old(""), "Has no effect."),
    p(
        "shutdown-escalation",
        "20min",
        Time,
        Advanced,
        "Time after which a node that has not shut down gracefully exits immediately.",
    ),
    p(
        "shutdown-lock",
        "false",
        Boolean,
        Common,
        "Whether resources stay locked to a node that was shut down cleanly.",
    ),
    p(
        "shutdown-lock-limit",
        "0",
        Time,
        Common,
        "Maximum duration of a shutdown lock; 0 keeps it until the node rejoins.",
    ),
    p(
        "start-failure-is-fatal",
        "true",
        Boolean,
        Common,
        "Whether a single failed start bans a resource from the node.",
    ),
    p("startup-fencing", "true", Boolean, Advanced, "Whether unseen nodes are fenced at startup."),
    FENCING_ACTION.formerly("stonith-action"),
    FENCING_ENABLED.formerly("stonith-enabled"),
    FENCING_MAX_ATTEMPTS.formerly("stonith-max-attempts"),
    FENCING_TIMEOUT.formerly("stonith-timeout"),
    FENCING_WATCHDOG_TIMEOUT.formerly("stonith-watchdog-timeout"),
    p("stop-all-resources", "false", Boolean, Common, "Whether all resources are stopped."),
    CANCEL_REMOVED_ACTIONS.formerly("stop-orphan-actions"),
    STOP_REMOVED_RESOURCES.formerly("stop-orphan-resources"),
    STOP_REMOVED_RESOURCES,
    p("symmetric-cluster", "true", Boolean, Common, "Whether resources may run on any node by default."),
    p(
        "transition-delay",
        "0s",
        Time,
        Advanced,
        "Time to wait for further events before a new transition is calculated.",
    ),
];

/// The description of a property.
pub fn purpose(name: &str) -> &'static str {
    Property::find(name).map_or("", |property| property.about)
}

impl Property {
    /// This property under its former name.
    const fn formerly(self, name: &'static str) -> Property {
        let whose = if matches!(self.whose, Advanced) { OldAdvanced(self.name) } else { Old(self.name) };
        Property { name, whose, ..self }
    }

    pub fn find(name: &str) -> Option<&'static Property> {
        PROPERTIES.iter().find(|property| property.name == name)
    }

    pub fn is_read_only(&self) -> bool {
        self.whose == ReadOnly
    }

    pub fn is_advanced(&self) -> bool {
        matches!(self.whose, Advanced | OldAdvanced(_))
    }

    /// Accepted, but not listed.
    pub fn is_hidden(&self) -> bool {
        matches!(self.whose, Old("")) || self.name == "last-lrm-refresh"
    }

    /// The current name, if this is a former one.
    pub fn today(&self) -> Option<&'static str> {
        match self.whose {
            Old(name) | OldAdvanced(name) if !name.is_empty() => Some(name),
            _ => None,
        }
    }

    /// The allowed values, without the deprecated `poweroff`.
    pub fn choices(&self) -> Option<Vec<&'static str>> {
        match self.kind {
            OneOf(all) => Some(all.iter().copied().filter(|name| *name != "poweroff").collect()),
            _ => None,
        }
    }

    pub fn kind_name(&self) -> &'static str {
        self.kind.name()
    }
}

impl Kind {
    /// Upstream's name for the type.
    pub fn name(self) -> &'static str {
        match self {
            Boolean => "boolean",
            Integer => "integer",
            Score => "score",
            Percentage => "percentage",
            Text => "string",
            Number => "nonnegative_integer",
            Version => "version",
            Time => "duration",
            Watchdog => "timeout",
            Port => "port",
            OneOf(_) => "select",
        }
    }
}
