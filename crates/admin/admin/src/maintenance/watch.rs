//! Decides when a change has taken a service down, so that further waiting would only prolong the outage.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use snapshot::health::Problem;

use super::Obstacle;
use super::view::View;
use crate::procedure::Unmet;
use crate::resource::{self, FailCount};
use crate::{Env, Error};

/// How long an idle cluster may wait for an agent's next result, such as a promotion score or that of a check.
const GRACE: Duration = Duration::from_secs(20);
/// After this many failures of one operation on one node, the cluster is in a loop, and may never become idle.
const FAILURES_MAX: i64 = 3;

pub(crate) struct Watch<'a> {
    /// The resources that may be down.
    excused: &'a BTreeSet<String>,
    first_counts: Vec<FailCount>,
    last_counts: Vec<FailCount>,
    down_since: Option<Instant>,
    has_failed: bool,
}

impl<'a> Watch<'a> {
    pub fn begin(env: &mut Env<'_>, excused: &'a BTreeSet<String>) -> Result<Watch<'a>, Error> {
        let counts = fail_counts(env, excused)?;
        Ok(Watch {
            excused,
            first_counts: counts.clone(),
            last_counts: counts,
            down_since: None,
            has_failed: false,
        })
    }

    /// Whether the last observation found a service that keeps failing, or that is down while nothing is in flight.
    pub fn has_outage(&self) -> bool {
        self.has_failed || self.down_since.is_some()
    }

    /// The state of the cluster, once it is idle and the services work.
    pub fn observe(&mut self, env: &mut Env<'_>) -> Result<View, Unmet> {
        let down_since = self.down_since.take();
        self.require_no_new_failure(env)?;

        let view = View::when_idle(env)?;
        let counts =
            |problem: &&Problem| problem.resource.as_ref().is_some_and(|id| !self.excused.contains(id));
        let outages: Vec<&Problem> = view.outages().filter(counts).collect();
        if outages.is_empty() {
            return Ok(view);
        }

        let down_since = self.down_since.insert(down_since.unwrap_or_else(Instant::now));
        let has_failed_operation = outages.iter().any(|it| it.detail.is_some() && !it.is_failed_check());
        let error = Obstacle::Outage { problems: outages.iter().map(ToString::to_string).collect() }.into();
        if has_failed_operation || down_since.elapsed() >= GRACE {
            return Err(Unmet::Failed(error));
        }
        Err(Unmet::NotYet(error))
    }

    fn require_no_new_failure(&mut self, env: &mut Env<'_>) -> Result<(), Unmet> {
        let previous = std::mem::replace(&mut self.last_counts, fail_counts(env, self.excused)?);
        let risen = self.last_counts.iter().filter(|it| increase(it, &previous) > 0);
        let Some(worst) = risen.max_by_key(|it| increase(it, &self.first_counts)) else { return Ok(()) };

        self.has_failed = increase(worst, &self.first_counts) >= FAILURES_MAX;
        let FailCount { resource, node, operation, .. } = worst.clone();
        let error = Obstacle::KeepsFailing { resource, node, operation }.into();
        Err(if self.has_failed { Unmet::Failed(error) } else { Unmet::NotYet(error) })
    }
}

/// An infinite count is left out, because the cluster does not try that node again.
fn fail_counts(env: &mut Env<'_>, excused: &BTreeSet<String>) -> Result<Vec<FailCount>, Error> {
    let mut counts = resource::fail_counts(env, None, None, &Default::default())?;
    counts.retain(|it| (1..i64::from(base::INFINITY)).contains(&it.count) && !excused.contains(&it.resource));
    Ok(counts)
}

fn increase(now: &FailCount, earlier: &[FailCount]) -> i64 {
    let is_same = |it: &&FailCount| **it == FailCount { count: it.count, ..now.clone() };
    now.count - earlier.iter().find(is_same).map_or(0, |it| it.count)
}
