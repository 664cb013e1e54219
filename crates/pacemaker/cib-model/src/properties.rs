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

const CANCEL_REMOVED_ACTIONS: Property =
    p("cancel-removed-actions", "true", Boolean, Deprecated, "Stop monitors that are no longer configured.");
const FENCING_ACTION: Property =
    p("fencing-action", "reboot", FENCE_ACTIONS, Common, "What a fence device does with a node.");
const FENCING_ENABLED: Property = p(
    "fencing-enabled",
    "true",
    Boolean,
    Advanced,
    "Fence lost nodes before what they ran starts elsewhere. Without it data may be lost.",
);
const FENCING_MAX_ATTEMPTS: Property = p(
    "fencing-max-attempts",
    "10",
    Score,
    Common,
    "Failures after which a fencing waits for the next event.",
);
const FENCING_REACTION: Property =
    p("fencing-reaction", "stop", REACTIONS, Common, "What a node does that hears of its own fencing.");
const FENCING_TIMEOUT: Property = p("fencing-timeout", "60s", Time, Common, "How long a fencing may take.");
const FENCING_WATCHDOG_TIMEOUT: Property = p(
    "fencing-watchdog-timeout",
    "0",
    Watchdog,
    Common,
    "After this time a lost node is taken for stopped by its watchdog; 0: never.",
);
const STOP_REMOVED_RESOURCES: Property =
    p("stop-removed-resources", "true", Boolean, Deprecated, "Stop resources that are no longer configured.");

pub const PROPERTIES: &[Property] = &[
    p(
        "batch-limit",
        "0",
        Integer,
        Common,
        "Most actions at once in the whole cluster; 0: as the load allows.",
    ),
    CANCEL_REMOVED_ACTIONS,
    p(
        "cluster-delay",
        "60s",
        Time,
        Common,
        "How long a node may take longer to answer than an action's own time.",
    ),
    p("cluster-infrastructure", "", Text, ReadOnly, "The engine that connects the nodes."),
    p("cluster-ipc-limit", "", Number, Deprecated, "Without effect."),
    p("cluster-name", "", Text, ReadOnly, "The name of the cluster, also for rules."),
    p(
        "cluster-recheck-interval",
        "15min",
        Time,
        Common,
        "How often rules with dates are looked at again; 0: never.",
    ),
    p("concurrent-fencing", "true", Boolean, Deprecated, "Fence several nodes at the same time."),
    p("dc-deadtime", "20s", Time, Common, "How long to wait for other nodes at the start."),
    p("dc-version", "", Version, ReadOnly, "The version that decides."),
    p("election-timeout", "2min", Time, Advanced, "An election that takes longer has failed."),
    p("enable-acl", "false", Boolean, Common, "Let users see and change only what ACLs allow them."),
    p("enable-startup-probes", "true", Boolean, Deprecated, "Look for running resources when a node comes."),
    FENCING_REACTION.formerly("fence-reaction"),
    p(
        "fence-remote-without-quorum",
        "false",
        Boolean,
        Advanced,
        "Fence lost remote nodes even without quorum.",
    ),
    FENCING_ACTION,
    FENCING_ENABLED,
    FENCING_MAX_ATTEMPTS,
    FENCING_REACTION,
    FENCING_TIMEOUT,
    FENCING_WATCHDOG_TIMEOUT,
    p("have-watchdog", "false", Boolean, ReadOnly, "Whether SBD watches the nodes."),
    p("join-finalization-timeout", "30min", Time, Advanced, "How long the end of a join may take."),
    p("join-integration-timeout", "3min", Time, Advanced, "How long a join may take."),
    p("last-lrm-refresh", "", Text, ReadOnly, "When resources were last looked for."),
    p("load-threshold", "80%", Percentage, Common, "Load of a node above which fewer actions run there."),
    p("maintenance-mode", "false", Boolean, Common, "Leave all resources alone."),
    p("migration-limit", "-1", Integer, Common, "Most live migrations at once on a node; -1: any number."),
    p(
        "no-quorum-policy",
        "stop",
        OneOf(&["demote", "fence", "freeze", "ignore", "stop", "suicide"]),
        Common,
        "What nodes do without quorum.",
    ),
    p("node-action-limit", "0", Integer, Common, "Most actions at once on a node; 0: twice its processors."),
    p("node-health-base", "0", Score, Common, "Health that every node begins with (strategy progressive)."),
    p("node-health-green", "0", Score, Common, "What the health value 'green' counts."),
    p("node-health-red", "-INFINITY", Score, Common, "What the health value 'red' counts."),
    p(
        "node-health-strategy",
        "none",
        OneOf(&["custom", "migrate-on-red", "none", "only-green", "progressive"]),
        Common,
        "How the health of a node decides about its resources.",
    ),
    p("node-health-yellow", "0", Score, Common, "What the health value 'yellow' counts."),
    p(
        "node-pending-timeout",
        "0",
        Time,
        Common,
        "Fence nodes that have come, and do not join in this time; 0: never.",
    ),
    p("pe-error-series-max", "-1", Integer, Common, "Decisions with errors to keep; -1: all."),
    p("pe-input-series-max", "4000", Integer, Common, "Ordinary decisions to keep; -1: all."),
    p("pe-warn-series-max", "5000", Integer, Common, "Decisions with warnings to keep; -1: all."),
    p(
        "placement-strategy",
        "default",
        OneOf(&["balanced", "default", "minimal", "utilization"]),
        Common,
        "Whether the utilization of nodes and resources counts.",
    ),
    p(
        "priority-fencing-delay",
        "0",
        Time,
        Common,
        "Delay before the node is fenced whose resources matter most.",
    ),
    p("remove-after-stop", "false", Boolean, Old(""), "Without effect."),
    p("shutdown-escalation", "20min", Time, Advanced, "A shutdown that takes longer ends at once."),
    p("shutdown-lock", "false", Boolean, Common, "Keep resources for a node that was shut down."),
    p("shutdown-lock-limit", "0", Time, Common, "How long they are kept; 0: until it is back."),
    p("start-failure-is-fatal", "true", Boolean, Common, "A failed start bans a resource from the node."),
    p("startup-fencing", "true", Boolean, Advanced, "Fence nodes that have never been seen."),
    FENCING_ACTION.formerly("stonith-action"),
    FENCING_ENABLED.formerly("stonith-enabled"),
    FENCING_MAX_ATTEMPTS.formerly("stonith-max-attempts"),
    FENCING_TIMEOUT.formerly("stonith-timeout"),
    FENCING_WATCHDOG_TIMEOUT.formerly("stonith-watchdog-timeout"),
    p("stop-all-resources", "false", Boolean, Common, "Stop everything."),
    CANCEL_REMOVED_ACTIONS.formerly("stop-orphan-actions"),
    STOP_REMOVED_RESOURCES.formerly("stop-orphan-resources"),
    STOP_REMOVED_RESOURCES,
    p("symmetric-cluster", "true", Boolean, Common, "Resources may run wherever nothing speaks against it."),
    p("transition-delay", "0s", Time, Advanced, "Wait this long before acting, for more events."),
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
