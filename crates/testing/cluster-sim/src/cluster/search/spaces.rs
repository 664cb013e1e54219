//! The bounds of the search. `docs/internals/verification.md` lists them.

use super::Extra;
use super::step::Event::{
    Confirm, CorosyncLoop, Crash, CrashLoop, DropEntry, EraseStatus, Fence, Halt, Hang, HangLoop, HungAgents,
    Partition, PowerLoss, RemoteLoss, RenameEntry, RenumberEntry, ReplaceEmpty, ReplaceOffline,
    ReplaceOnline, Retire, Return, ReturnNewer, Stop,
};
use super::step::Pause::{Fencing, Later, Settled, Soon};
use super::step::{Device, Event, Pause};

/// A set of sequences. Each has some rounds, and the cluster heals after each round.
#[derive(Debug, Clone, Copy)]
pub struct Space {
    pub name: &'static str,
    pub(super) rounds: u32,
    pub(super) devices: &'static [Device],
    /// A round has one event of each group, in any order. Two groups are either equal or disjoint.
    pub(super) groups: &'static [&'static [Event]],
    /// What may separate the events of a round.
    pub(super) pauses: &'static [Pause],
    /// Events happen only to the DC.
    pub(super) is_dc_only: bool,
    pub(super) extra: Option<Extra>,
}

const LOSSES: &[Event] = &[Hang, PowerLoss, Partition];
const DEPARTURES: &[Event] = &[Hang, PowerLoss, Partition, Crash, Stop, Halt, Fence];
const RETURNS: &[Event] = &[Return, ReturnNewer];
const REPLACEMENTS: &[Event] = &[ReplaceEmpty, ReplaceOnline, ReplaceOffline, EraseStatus];
const NODE_EDITS: &[Event] = &[DropEntry, Retire, RenameEntry, RenumberEntry];
const LASTING: &[Event] = &[CrashLoop, CorosyncLoop, HangLoop, HungAgents];
const DEVICES: &[Device] = &[Device::Works, Device::Fails, Device::ReportsLate];

const fn space(name: &'static str, groups: &'static [&'static [Event]]) -> Space {
    Space {
        name,
        rounds: 1,
        devices: &[Device::Works],
        groups,
        pauses: &[Soon, Fencing, Settled],
        is_dc_only: false,
        extra: None,
    }
}

impl Space {
    /// The spaces that CI searches on two nodes.
    pub const QUICK: &[Space] = &[
        Space { rounds: 3, is_dc_only: true, ..space("dc-changes", &[&[Hang, Fence]]) },
        Space { pauses: &[Soon, Settled], ..space("newer-copy", &[&[Hang], &[Stop], &[ReturnNewer]]) },
        Space {
            pauses: &[Soon, Settled],
            ..space("replacement", &[&[Hang, Halt], &[ReplaceEmpty, ReplaceOffline]])
        },
        Space { devices: DEVICES, pauses: &[Fencing], ..space("results", &[LOSSES, &[Return, Confirm]]) },
        Space { devices: &[Device::Works, Device::Slow], ..space("lasting", &[LASTING]) },
        Space { pauses: &[Soon], extra: Some(Extra::Nameless), ..space("nodes", &[&[Hang], NODE_EDITS]) },
    ];

    /// The spaces that `cargo xtask test --full` adds.
    pub const FULL: &[Space] = &[
        Space { rounds: 2, ..space("two-rounds", &[DEPARTURES]) },
        Space { rounds: 3, ..space("three-rounds", &[&[Hang, Stop, Fence]]) },
        Space { devices: DEVICES, ..space("two-departures", &[DEPARTURES, DEPARTURES]) },
        Space { devices: DEVICES, ..space("all-replacements", &[DEPARTURES, REPLACEMENTS]) },
        Space { devices: DEVICES, ..space("confirmations", &[LOSSES, &[Confirm], RETURNS]) },
        space("all-returns", &[&[Hang, Partition, Crash, Halt], &[Hang, Partition, Crash, Halt], RETURNS]),
        Space {
            devices: &[Device::ReportsLate],
            pauses: &[Fencing, Later],
            ..space("late-results", &[&[Hang, Fence], &[Hang, Fence], &[Return]])
        },
        Space {
            pauses: &[Soon, Settled],
            ..space("four-events", &[&[Hang], &[Halt], &[Return], &[ReplaceOffline]])
        },
        Space { extra: Some(Extra::Promotable), ..space("all-nodes", &[DEPARTURES, NODE_EDITS]) },
        Space { extra: Some(Extra::Nameless), ..space("all-names", &[DEPARTURES, NODE_EDITS]) },
        space("lasting-and-stop", &[LASTING, &[Stop]]),
        Space {
            rounds: 3,
            is_dc_only: true,
            extra: Some(Extra::Remote),
            ..space("remote-rounds", &[&[RemoteLoss, Fence]])
        },
        Space { extra: Some(Extra::Remote), ..space("remote-replacements", &[&[RemoteLoss], REPLACEMENTS]) },
        Space {
            extra: Some(Extra::Remote),
            ..space("remote-departures", &[&[RemoteLoss], &[Hang, Halt, Fence]])
        },
    ];
}
