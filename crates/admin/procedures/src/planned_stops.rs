//! Records the outages that an administrator has accepted for a drain, so that they open no incident.

use std::collections::BTreeSet;

use admin::{Env, Error, warnings};
use snapshot::health::accepted::{PLANNED_STOPS, PLANNED_WORK_S, PlannedStop};

/// Replaces the resources that may be down while this node is in standby.
pub(crate) fn record(env: &mut Env<'_>, node: &str, resources: &BTreeSet<String>) -> Result<(), Error> {
    if resources.is_empty() && cib_model::properties::configured(&env.load()?, PLANNED_STOPS).is_none() {
        return Ok(());
    }

    let now_s = sys::clock::now_s();
    env.change(|_, cib| {
        let others = PlannedStop::all(cib, now_s).filter(|it| it.node != node);
        let own =
            resources.iter().map(|resource| PlannedStop { resource, until_s: now_s + PLANNED_WORK_S, node });
        let words = others.chain(own).map(|it| it.to_string()).collect();
        warnings::store_words(cib, PLANNED_STOPS, PLANNED_STOPS, &words)
    })
}
