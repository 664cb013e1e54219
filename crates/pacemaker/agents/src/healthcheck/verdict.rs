//! The node attributes of a check.

use std::time::SystemTime;

use cib_model::vip::{Level, reason_attribute, since_attribute};
use pacemaker_client::{Attributes, Error, Place, Update};

/// The node attribute that is set while the node has been healthy for at least `stable_ms`.
pub fn stable_attribute(check: &str) -> String {
    format!("{check}-stable")
}

pub(super) fn is_published(check: &str, node: &str) -> bool {
    let found = Attributes::open(super::AGENT.name, &Place::Live)
        .and_then(|mut manager| manager.query(check, Some(node)));
    found.is_ok_and(|all| all.iter().any(|one| one.value.as_deref().and_then(Level::of_attribute).is_some()))
}

/// The default has no attributes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Verdict {
    pub level: Option<Level>,
    pub is_stable: bool,
    reason: Option<String>,
    since_ms: Option<u128>,
}

impl Verdict {
    pub fn record(&mut self, level: Level, failure: Option<String>, began: SystemTime) {
        let began_ms = began.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_millis();
        self.level = Some(level);
        self.since_ms = failure.is_some().then(|| self.since_ms.unwrap_or(began_ms));
        self.reason = failure;
    }

    /// The level is last, so that whoever reacts to it finds its reason.
    fn attributes(&self, check: &str) -> [(String, Option<String>); 4] {
        [
            (stable_attribute(check), self.is_stable.then(|| "1".into())),
            (since_attribute(check), self.since_ms.map(|ms| ms.to_string())),
            (reason_attribute(check), self.reason.clone()),
            (check.into(), self.level.map(|level| level.score().to_string())),
        ]
    }

    /// Sends the attributes that differ from those of `known`, or all of them.
    pub fn publish(&self, check: &str, known: Option<&Verdict>) -> Result<(), Error> {
        let mut changed = self.attributes(check).to_vec();
        changed.retain(|entry| known.is_none_or(|known| !known.attributes(check).contains(entry)));
        if changed.is_empty() {
            return Ok(());
        }

        let mut manager = Attributes::open(super::AGENT.name, &Place::Live)?;
        for (name, value) in &changed {
            manager.update(&Update { name, value: value.as_deref(), ..Update::default() })?;
        }
        Ok(())
    }
}
