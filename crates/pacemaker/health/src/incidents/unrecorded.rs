//! Ends the alerts that this node may have sent just before its host went down.
//!
//! A delivery is stored only after it has succeeded, and a node that is cut off is often fenced at about that time. An incident
//! that ends unsent gets no message of its own, so its alert would stay open for ever. A needless end does less harm.

use std::collections::BTreeMap;

use event_log::incident::Severity;
use event_log::incident::table::{Delivery, Row, Table};
use event_log::notification::Target;

/// The severities of the incidents in question, by their ids.
#[derive(Debug, Default)]
pub(super) struct Unrecorded(BTreeMap<String, Severity>);

impl Unrecorded {
    /// `table` is what `node` had stored when its host went down.
    pub fn new(table: &Table, node: &str) -> Unrecorded {
        let open = table.rows.iter().map(|row| &row.incident).filter(|it| it.is_open());
        let own = open.filter(|it| it.observer.as_deref() == Some(node));
        Unrecorded(own.map(|it| (it.id.clone(), it.severity())).collect())
    }

    /// Records the alerts as sent once their incidents have ended, and returns the changed rows. An incident that is still
    /// open must remain unsent, because its alert may not have arrived.
    pub fn assume_sent(&mut self, table: &mut Table, targets: &[&Target]) -> Vec<Row> {
        let mut changed = Vec::new();
        for row in table.rows.iter_mut().filter(|row| !row.incident.is_open()) {
            let Some(severity) = self.0.remove(&row.incident.id) else { continue };

            for target in targets.iter().filter(|it| severity >= it.least_severity()) {
                // After a recorded failure, the target was out of reach.
                if let Some(delivery) =
                    row.deliveries.get_mut(&target.id).filter(|it| **it == Delivery::default())
                {
                    delivery.sent = Some(severity);
                }
            }
            changed.push(row.clone());
        }
        changed
    }
}
