//! Cached results for the actions of collective resources, valid until something changes.
//!
//! Each clone instance is ordered relative to the clone's own actions, whose flags are derived from all instances.
//! Recomputing them for each instance would take quadratic time.

use cib_model::fast_hash::FastMap;

use crate::cluster::Cluster;
use crate::model::*;

/// Results, each with the [`Cluster::changes`] for which it holds.
#[derive(Debug, Default)]
pub(crate) struct Settled {
    flags: FastMap<(ActIx, Option<NodeIx>), (u64, ActionFlags)>,
    updates: FastMap<ActIx, u64>,
    instances: FastMap<(ActIx, Option<NodeIx>), u64>,
}

impl Cluster {
    /// A change counter. While it is unchanged, so are all actions, resources and nodes.
    pub(super) fn changes(&self) -> u64 {
        self.actions.changes() + self.rscs.changes() + self.nodes.changes()
    }

    pub(super) fn known_flags(&self, action: ActIx, node: Option<NodeIx>) -> Option<ActionFlags> {
        let (changes, flags) = self.settled.flags.get(&(action, node))?;
        (*changes == self.changes()).then_some(*flags)
    }

    pub(super) fn remember_flags(&mut self, action: ActIx, node: Option<NodeIx>, flags: ActionFlags) {
        self.settled.flags.insert((action, node), (self.changes(), flags));
    }

    /// Whether an update of this action is known to change nothing.
    pub(super) fn is_settled(&self, action: ActIx) -> bool {
        self.settled.updates.get(&action).is_some_and(|changes| *changes == self.changes())
    }

    /// Remembers that an update of this action, begun at `changes`, changed nothing.
    pub(super) fn note_settled(&mut self, action: ActIx, changes: u64) {
        let collective = |rsc: RscIx| self.rscs[rsc].variant != Variant::Primitive;
        if changes == self.changes() && self.actions[action].rsc.is_some_and(collective) {
            self.settled.updates.insert(action, changes);
        }
    }

    /// For each instance action that corresponds to a collective resource's action, updates its flags from its children.
    pub(super) fn settle_instances(&mut self, action: ActIx, collective: RscIx, node: Option<NodeIx>) {
        if self.settled.instances.get(&(action, node)) == Some(&self.changes()) {
            return;
        }
        self.parts_seen += self.rscs[collective].children.len() as u64;
        let task = self.actions[action].task.clone();
        for instance in self.instances(collective) {
            if let Some(own) = self.first_action(instance, &task, node) {
                self.action_flags(own, node);
            }
        }
        self.settled.instances.insert((action, node), self.changes());
    }

    /// Clears a flag. An action without the flag is not touched, so it does not count as changed.
    pub(super) fn clear_flag(&mut self, action: ActIx, flag: ActionFlags) {
        if self.actions[action].any(flag) {
            self.actions[action].flags &= !flag;
        }
    }

    /// Sets a flag. An action that already has it is not touched.
    pub(super) fn set_flag(&mut self, action: ActIx, flag: ActionFlags) {
        if !self.actions[action].is(flag) {
            self.actions[action].flags |= flag;
        }
    }
}
