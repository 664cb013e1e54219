//! The steps of a sequence, and their names on the command line.

use std::fmt;
use std::str::FromStr;

use base::NodeId;

use crate::cluster::configuration::{name, number};

macro_rules! named {
    ($(#[$doc:meta])* $type:ident { $($(#[$variant_doc:meta])* $variant:ident = $name:literal,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(super) enum $type {
            $($(#[$variant_doc])* $variant,)*
        }

        impl $type {
            fn name(self) -> &'static str {
                match self {
                    $($type::$variant => $name,)*
                }
            }

            fn parse(text: &str) -> Option<$type> {
                match text {
                    $($name => Some($type::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

named! {
    /// Something that happens to a node, or that an administrator does.
    Event {
        /// The host stops responding, but its resources keep running.
        Hang = "hang",
        PowerLoss = "power-loss",
        Partition = "partition",
        /// The remote node is unreachable until it is fenced, and then boots by itself.
        RemoteLoss = "remote-loss",
        /// The controller crashes once, and is restarted.
        Crash = "crash",
        /// Pacemaker is stopped cleanly, and Corosync keeps running.
        Stop = "stop",
        /// Pacemaker is stopped cleanly, and the host is then switched off.
        Halt = "halt",
        /// `stonith_admin --reboot`.
        Fence = "fence",
        /// The administrator switches a lost node off, and runs `stonith_admin --confirm`.
        Confirm = "confirm",
        /// The node resumes, is reconnected, boots or starts Pacemaker.
        Return = "return",
        /// The node starts with a higher `admin_epoch` on its disk, so its CIB wins although it has no status.
        ReturnNewer = "return-newer",
        /// `cibadmin --replace` of the whole CIB, with an empty status.
        ReplaceEmpty = "replace-empty",
        /// The same with the status from the start of the run, in which all nodes are online.
        ReplaceOnline = "replace-online",
        /// The same with a status in which all nodes have stopped cleanly.
        ReplaceOffline = "replace-offline",
        /// `cibadmin --replace --scope status`, with an empty status.
        EraseStatus = "erase-status",
        /// A configuration is restored that lacks the node.
        DropEntry = "drop-entry",
        /// The same, and the node leaves the node list of corosync.conf too.
        Retire = "retire",
        /// A configuration is restored in which the node has another name.
        RenameEntry = "rename-entry",
        /// A configuration is restored in which the node has another id.
        RenumberEntry = "renumber-entry",
        /// The controller crashes every second. This fault and those below last until the node is switched off.
        CrashLoop = "crash-loop",
        CorosyncLoop = "corosync-loop",
        /// Every controller hangs soon after its start, until the supervisor kills it.
        HangLoop = "hang-loop",
        /// Every resource agent hangs until it is killed.
        HungAgents = "hung-agents",
    }
}

named! {
    /// How far the cluster gets before the next step.
    Pause {
        /// A loss has not been detected yet.
        Soon = "soon",
        /// A fence agent has just been started.
        Fencing = "fencing",
        /// A returning node has joined, but a late fencing result is still outstanding.
        Later = "later",
        /// The cluster has recovered as far as it can while the faults last.
        Settled = "settled",
        /// All faults have ended, and all nodes are back.
        Healed = "healed",
    }
}

named! {
    /// What the fence device does.
    Device {
        Works = "device-works",
        /// It has `pcmk_delay_base`, and then takes several seconds.
        Slow = "device-slow",
        Fails = "device-fails",
        /// It switches the node off at once, but reports that only when the node may have returned.
        ReportsLate = "device-reports-late",
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Device(Device),
    /// `successor` wins the next election.
    Event {
        event: Event,
        node: NodeId,
        successor: Option<NodeId>,
    },
    Pause(Pause),
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Step::Device(device) => f.write_str(device.name()),
            Step::Pause(pause) => f.write_str(pause.name()),
            Step::Event { event, node, successor: None } => write!(f, "{}:{}", event.name(), name(node)),
            Step::Event { event, node, successor: Some(successor) } => {
                write!(f, "{}:{}:{}", event.name(), name(node), name(successor))
            }
        }
    }
}

impl FromStr for Step {
    type Err = String;

    fn from_str(text: &str) -> Result<Step, String> {
        parse(text).ok_or_else(|| {
            format!("{text} is not a step: expected a device, a pause or EVENT:NODE[:SUCCESSOR]")
        })
    }
}

fn parse(text: &str) -> Option<Step> {
    let Some((event, nodes)) = text.split_once(':') else {
        return Device::parse(text).map(Step::Device).or(Pause::parse(text).map(Step::Pause));
    };
    let (node, successor) = match nodes.split_once(':') {
        Some((node, successor)) => (node, Some(number(successor)?)),
        None => (nodes, None),
    };
    Some(Step::Event { event: Event::parse(event)?, node: number(node)?, successor })
}
