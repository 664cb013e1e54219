//! The node attributes of a check.

use std::time::SystemTime;

use cib_model::vip::{
    Level, LinkCause, UNIT_SUFFIX, cause_attribute, conflict_attribute, impairment_attribute,
    reason_attribute, since_attribute, warning_attribute,
};
use pacemaker_client::{Attributes, Error, Place, Update};

/// The attributes of one check.
const ATTRIBUTE_COUNT: usize = 9;
/// So many fit into one message.
const MAX_BATCH: usize = 200;

/// The node attribute that is set while the node has been healthy for at least `stable_ms`.
pub fn stable_attribute(check: &str) -> String {
    format!("{check}-stable")
}

/// A connection to the attribute manager, which is opened when it is first needed.
#[derive(Default)]
pub(crate) struct Manager(Option<Attributes>);

impl Manager {
    fn connection(&mut self) -> Result<&mut Attributes, Error> {
        match &mut self.0 {
            Some(connection) => Ok(connection),
            closed => Ok(closed.insert(Attributes::open(super::AGENT.name, &Place::Live)?)),
        }
    }

    /// The changes of many checks are sent together, because each request makes the scheduler run. Those of one check are
    /// sent singly, which all releases of Pacemaker accept.
    pub fn send(&mut self, changes: &[(String, Option<String>)]) -> Result<(), Error> {
        let connection = self.connection()?;
        if changes.len() > ATTRIBUTE_COUNT {
            return changes.chunks(MAX_BATCH).try_for_each(|batch| connection.update_all(batch));
        }

        for (name, value) in changes {
            connection.update(&Update { name, value: value.as_deref(), ..Update::default() })?;
        }
        Ok(())
    }

    /// The level that the cluster has for a check. The query causes no traffic between the nodes.
    pub fn level(&mut self, check: &str, node: &str) -> Result<Option<Level>, Error> {
        let values = self.connection()?.query(check, Some(node))?;
        Ok(values.iter().find_map(|one| Level::of_attribute(one.value.as_deref()?)))
    }
}

/// The default has no attributes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub level: Option<Level>,
    pub is_stable: bool,
    pub warning: Option<String>,
    pub has_conflict: bool,
    pub impairment: Option<u8>,
    pub cause: Option<LinkCause>,
    /// See [`UNIT_SUFFIX`].
    pub dead_unit: Option<&'static str>,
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
    fn attributes(&self, check: &str) -> [(String, Option<String>); ATTRIBUTE_COUNT] {
        [
            (warning_attribute(check), self.warning.clone()),
            (conflict_attribute(check), self.has_conflict.then(|| "1".into())),
            (impairment_attribute(check), self.impairment.map(|rank| rank.to_string())),
            (cause_attribute(check), self.cause.map(|cause| cause.name().into())),
            (stable_attribute(check), self.is_stable.then(|| "1".into())),
            (since_attribute(check), self.since_ms.map(|ms| ms.to_string())),
            (reason_attribute(check), self.reason.clone()),
            (format!("{check}{UNIT_SUFFIX}"), self.dead_unit.map(str::to_string)),
            (check.into(), self.level.map(|level| level.score().to_string())),
        ]
    }

    /// The attributes that differ from those of `known`, or all of them.
    pub fn changes(&self, check: &str, known: Option<&Verdict>) -> Vec<(String, Option<String>)> {
        let mut changed = self.attributes(check).to_vec();
        changed.retain(|entry| known.is_none_or(|known| !known.attributes(check).contains(entry)));
        changed
    }
}
