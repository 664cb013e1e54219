//! What a complete entry means for its resource and its node (H6.1, F5). This module only reads the state.

use super::entry::Entry;
use super::{Failure, fencing};
use crate::config::Policy;
use crate::{ClusterState, Role};

/// From the best to the worst (F5.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Health {
    Sound,
    Failed,
    MustStop,
}

/// The kind of offline node on which a resource is active (H6.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stranded {
    Guest,
    Reconnectable,
    Lost,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Repair {
    Demote,
    Stop,
    StopLauncher,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Consequence {
    ResetRemoteNode,
    Ban(Failure),
    Block,
    KeepStopped,
    Standby,
    Fence,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Diagnosis {
    pub stranded: Option<Stranded>,
    pub health: Health,
    pub repair: Option<Repair>,
    pub consequence: Option<Consequence>,
    /// If the resource is a connection: reconnecting does not spare its node the fencing (F5.3).
    pub confirms_node: bool,
}

impl Stranded {
    fn of(state: &ClusterState, entry: &Entry<'_>) -> Option<Stranded> {
        let (node, condition) = (state.node(entry.node), state.node_state(entry.node));
        if entry.role <= Role::Stopped
            || condition.online
            || condition.maintenance
            || !state.resource_state(entry.resource).managed
        {
            return None;
        }
        let may_reconnect =
            node.connection.is_some_and(|connection| !state.resource_state(connection).failed);
        match (node.is_guest(), state.config.options.fencing_enabled, may_reconnect) {
            (true, _, _) => Some(Stranded::Guest),
            (false, true, true) => Some(Stranded::Reconnectable),
            (false, true, false) => Some(Stranded::Lost),
            (false, false, _) => None,
        }
    }
}

impl Diagnosis {
    pub fn of(state: &ClusterState, entry: &Entry<'_>) -> Diagnosis {
        use Consequence::{Ban, Block, Fence, KeepStopped, ResetRemoteNode, Standby};
        use Health::{Failed, MustStop, Sound};

        let (is_active, stranded) = (entry.role > Role::Stopped, Stranded::of(state, entry));
        let is_left_to_fencing = state.node_state(entry.node).unclean
            || (stranded.is_some() && fencing::becomes_unclean(state, entry.node));
        let recovery = entry.recovery.filter(|_| !is_left_to_fencing);
        let stop = is_active.then_some(Repair::Stop);

        // What each policy means for an active and for an inactive resource (F5.1).
        let (if_active, if_inactive, repair, consequence) = match recovery {
            None | Some((Policy::Ignore, _)) => (Sound, Sound, None, None),
            Some((Policy::Demote, _)) => (Failed, Failed, Some(Repair::Demote), None),
            Some((Policy::Restart, _)) => (MustStop, Sound, stop, None),
            Some((Policy::ResetConnection, _)) => (MustStop, MustStop, stop, Some(ResetRemoteNode)),
            Some((Policy::RestartContainer, _)) => (MustStop, MustStop, Some(Repair::StopLauncher), None),
            Some((Policy::Migrate, failure)) => (MustStop, Sound, None, Some(Ban(failure))),
            Some((Policy::Block, _)) => (Failed, Sound, None, Some(Block)),
            Some((Policy::Stop, _)) => (MustStop, Sound, None, Some(KeepStopped)),
            Some((Policy::Standby, _)) => (MustStop, Sound, None, Some(Standby)),
            Some((Policy::Fence, _)) => (MustStop, Sound, None, Some(Fence)),
        };
        let health = match (stranded, is_active) {
            (Some(Stranded::Guest), _) => MustStop,
            (_, true) => if_active,
            (_, false) => if_inactive,
        };
        let is_mild = recovery.is_none_or(|(policy, _)| policy <= Policy::RestartContainer);
        let confirms_node = (health != Sound && is_mild) || state.resource_state(entry.resource).failed;
        Diagnosis { stranded, health, repair, consequence, confirms_node }
    }
}
