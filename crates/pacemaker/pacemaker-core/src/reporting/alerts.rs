//! Generates the events for alerts.

use std::collections::BTreeSet;

use base::NodeId;
use cib_model::rules::RuleInput;
use controller::alerts::{Alert, Event};

use crate::common::{Effects, Shared};
use crate::interface::Output;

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
    pub fn configure(&mut self, shared: &Shared) {
        self.configured = Alert::all(&shared.cib, &RuleInput::at(shared.moment()));
    }

    /// Sends an event to the alerts that select it.
    pub fn send(&mut self, effects: &mut Effects, event: &Event) {
        for alert in self.configured.iter().filter(|alert| alert.wants(event)) {
            self.count += 1;
            let (alert, event, number) = (alert.clone(), event.clone(), self.count);
            effects.output(Output::Alert { alert, event, number });
        }
    }

    /// The membership has changed, or is known for the first time.
    pub fn alert_members(&mut self, shared: &Shared, effects: &mut Effects, members: &[NodeId]) {
        let members: BTreeSet<NodeId> =
            members.iter().copied().filter(|id| *id != shared.identity.id).collect();
        let old = std::mem::replace(&mut self.members, members.clone());
        for id in old.symmetric_difference(&members) {
            let name = shared.controller.peers().find(|peer| peer.id == *id).map(|peer| peer.name.clone());
            self.send(effects, &Event::node(&name.unwrap_or_default(), *id, members.contains(id)));
        }
    }
}
