//! Generates the events for alerts.

use std::collections::BTreeSet;

use base::NodeId;
use controller::alerts::{Alert, Event};

use crate::outbox::Outbox;
use crate::output::Output;
use crate::shared::Shared;

/// The alerts of this node.
#[derive(Debug, Default)]
pub(crate) struct Alerts {
    configured: Vec<Alert>,
    /// Number of alerts sent so far.
    count: u64,
    /// The members at the time of the last node alert.
    members: BTreeSet<NodeId>,
}

impl Alerts {
    pub fn configure(&mut self, alerts: Vec<Alert>) {
        self.configured = alerts;
    }

    /// Sends an event to the alerts that select it.
    pub fn send(&mut self, outbox: &mut Outbox, event: &Event) {
        for alert in self.configured.iter().filter(|alert| alert.wants(event)) {
            self.count += 1;
            let (alert, event, number) = (alert.clone(), event.clone(), self.count);
            outbox.push(Output::Alert { alert, event, number });
        }
    }
}

/// The membership has changed, or is known for the first time.
pub(crate) fn alert_members(shared: &mut Shared, members: &[NodeId]) {
    let members: BTreeSet<NodeId> = members.iter().copied().filter(|id| *id != shared.identity.id).collect();
    let old = std::mem::replace(&mut shared.alerts.members, members.clone());
    for id in old.symmetric_difference(&members) {
        let name = shared.controller.peers().find(|peer| peer.id == *id).map(|peer| peer.name.clone());
        shared.alert(&Event::node(&name.unwrap_or_default(), *id, members.contains(id)));
    }
}
