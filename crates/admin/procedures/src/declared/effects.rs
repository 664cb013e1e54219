//! What the cluster will do with a new configuration, and the verification that it has done so.

use std::collections::BTreeSet;

use admin::procedure::{self, Goal, Unmet};
use admin::{Env, Error};
use simulate::what_if::{Kind, Outlook};
use snapshot::health::Health;
use sys::signal::SignalFd;
use xml::Document;

use super::{ApplyReport, Steps};
use crate::maintenance::{View, Watch};
use crate::prediction::{self, Prediction};

/// Agents publish their attributes with a delay, which is 5 s for `ping` by default.
const ATTRIBUTE_DELAY_S: u64 = 6;
const IN_MAINTENANCE: &str = "Resources may stop or move when maintenance mode ends; \
                              'pcs property set maintenance-mode=false --dry-run' shows which.";

#[derive(Debug)]
pub struct Effects {
    pub(super) outlook: Outlook,
    /// The resources that are expected to be down afterwards.
    unavailable: BTreeSet<String>,
    is_in_maintenance: bool,
}

impl Effects {
    /// Makes a dry run of the commit, whose stops interrupt whatever depends on a deleted resource.
    ///
    /// # Errors
    /// As the commit would fail.
    pub(super) fn predict(env: &mut Env<'_>, cib: Document, steps: &Steps<'_>) -> Result<Effects, Error> {
        let Prediction { outcome, outlook, after } =
            prediction::predict(cib, env.store.place(), env.force.clone(), |env| steps.run(env, 0, None))?;
        if outcome.is_err() {
            for change in outlook.found.changes.iter().filter(|it| it.kind == Kind::Stalled) {
                env.info(ApplyReport::Stalled { change: change.to_string() });
            }
        }
        outcome?;

        let is_in_maintenance = after.state.config.options.maintenance_mode;
        Ok(Effects { outlook, unavailable: after.unavailable(), is_in_maintenance })
    }

    pub fn lines(&self) -> Vec<String> {
        let mut lines = self.outlook.lines();
        if self.is_in_maintenance {
            lines.push(IN_MAINTENANCE.into());
        }
        lines
    }

    /// The former configuration is not restored after a failure, because new resources may have changed data by then.
    pub(super) fn verify(
        &self,
        env: &mut Env<'_>,
        timeout_s: u64,
        signals: Option<&SignalFd>,
    ) -> Result<Health, Error> {
        let found = &self.outlook.found;
        let settle_s =
            if found.doubts.is_empty() && found.attributes.is_empty() { 0 } else { ATTRIBUTE_DELAY_S };
        let goal = Goal { statement: "the services work as planned".into(), timeout_s, settle_s };

        let mut excused = self.unavailable.clone();
        excused.extend(View::load(env)?.flapping_except(&self.outlook.found.changes));

        let mut watch = Watch::begin(env, &excused)?;
        let view = procedure::verify(env, &goal, |env| {
            if signals.and_then(SignalFd::next_signal).is_some() {
                return Err(Unmet::Failed(Error::failed(ApplyReport::WaitInterrupted)));
            }
            watch.observe(env)
        })?;
        Ok(watch.await_monitors(env, view, &self.outlook.found.changes, timeout_s)?.health)
    }
}
