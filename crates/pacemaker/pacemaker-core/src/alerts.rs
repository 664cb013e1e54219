//! Generates the events for alerts.

use std::collections::BTreeSet;

use base::NodeId;
use controller::alerts::{Alert, Event};

use crate::core::Pacemaker;
use crate::output::Output;

/// The alerts of this node.
#[derive(Debug, Default)]
pub(crate) struct Alerts {
    pub configured: Vec<Alert>,
    /// Number of alerts sent so far.
    count: u64,
    /// The members at the time of the last node alert.
    members: BTreeSet<NodeId>,
}

impl Pacemaker {
    /// Sends an event to the alerts that select it.
    pub(crate) fn alert(&mut self, event: &Event) {
        for alert in self.alerts.configured.iter().filter(|alert| alert.wants(event)) {
            self.alerts.count += 1;
            let (alert, event, number) = (alert.clone(), event.clone(), self.alerts.count);
            self.outputs.push_back(Output::Alert { alert, event, number });
        }
    }

    /// The membership has changed, or is known for the first time.
    pub(crate) fn alert_members(&mut self, members: &[NodeId]) {
        // The first membership arrives before the first loop iteration has read the alerts.
        self.follow_configuration();
        let members: BTreeSet<NodeId> =
            members.iter().copied().filter(|id| *id != self.identity.id).collect();
        let old = std::mem::replace(&mut self.alerts.members, members.clone());
        for id in old.symmetric_difference(&members) {
            let name = self.controller.peers().find(|peer| peer.id == *id).map(|peer| peer.name.clone());
            self.alert(&Event::node(&name.unwrap_or_default(), *id, members.contains(id)));
        }
    }
}
