//! Decides when a change has taken a service down, so that further waiting would only prolong the outage.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use admin::procedure::{self, Goal, Unmet};
use admin::resource::{self, FailCount};
use admin::{Env, Error};
use cib_model::resource::Resource;
use cib_model::text::interval_ms;
use cib_model::vip::Part;
use simulate::what_if::Change;
use snapshot::health::{Origin, Problem};
use wording::Describe;

use super::Obstacle;
use super::view::View;

/// How long an idle cluster may wait for an agent's next result, such as a promotion score or that of a check.
const GRACE: Duration = Duration::from_secs(20);
/// After this many failures of one operation on one node, the cluster is in a loop, and may never become idle.
const FAILURES_MAX: i64 = 3;
/// A command does not wait for a monitor with a longer interval.
const INTERVAL_MAX: Duration = Duration::from_secs(10);
/// How long a monitor gets to run and to record a failure.
const MONITOR_TIME: Duration = Duration::from_secs(1);
/// These agents leave no process that could end after a successful start.
const PASSIVE_AGENTS: &[&str] = &[
    "IPaddr",
    "IPaddr2",
    "IPv6addr",
    "IPsrcaddr",
    "Route",
    "Filesystem",
    "ping",
    "attribute",
    "Dummy",
    "Stateful",
];

pub(crate) struct Watch<'a> {
    /// The resources that may be down.
    excused: &'a BTreeSet<String>,
    first_counts: Vec<FailCount>,
    last_counts: Vec<FailCount>,
    down_since: Option<Instant>,
    /// Since when no failure and no outage has been seen.
    working_since: Option<Instant>,
    /// The resources that the last observation has found failing repeatedly, or down while nothing was in flight.
    affected: BTreeSet<String>,
}

impl<'a> Watch<'a> {
    pub fn begin(env: &mut Env<'_>, excused: &'a BTreeSet<String>) -> Result<Watch<'a>, Error> {
        let counts = fail_counts(env, excused)?;
        Ok(Watch {
            excused,
            first_counts: counts.clone(),
            last_counts: counts,
            down_since: None,
            working_since: None,
            affected: BTreeSet::new(),
        })
    }

    pub fn affected(&self) -> &BTreeSet<String> {
        &self.affected
    }

    /// Waits for the next monitor of the services that these changes have started, because a daemon with a wrong configuration
    /// often ends just after its start has succeeded.
    pub fn await_monitors(
        &mut self,
        env: &mut Env<'_>,
        view: View,
        changes: &[Change],
        timeout_s: u64,
    ) -> Result<View, Error> {
        let started = changes.iter().filter(|it| !it.to.is_empty() && !self.excused.contains(&it.resource));
        let intervals = started.filter_map(|it| monitor_interval(Resource::find(&view.cib, &it.resource)?));
        let Some(interval) = intervals.max() else { return Ok(view) };

        // Unlike the goal's own settling time, this period does not begin again with every unrelated transition.
        let period = interval + MONITOR_TIME;
        let goal = Goal {
            statement: format!("they keep working for {} s", period.as_secs()),
            timeout_s: timeout_s.saturating_add(period.as_secs()),
            settle_s: 0,
        };
        procedure::verify(env, &goal, |env| {
            let view = self.observe(env)?;
            if self.working_since.get_or_insert_with(Instant::now).elapsed() < period {
                return Err(Unmet::NotYet(Obstacle::Unmonitored.into()));
            }
            Ok(view)
        })
    }

    /// The state of the cluster, once it is idle and the services work.
    pub fn observe(&mut self, env: &mut Env<'_>) -> Result<View, Unmet> {
        let down_since = self.down_since.take();
        self.affected.clear();
        self.require_no_new_failure(env)?;

        let view = View::when_idle(env)?;
        let counts =
            |problem: &&Problem| problem.resource.as_ref().is_some_and(|id| !self.excused.contains(id));
        let outages: Vec<&Problem> = view.outages().filter(counts).collect();
        if outages.is_empty() {
            return Ok(view);
        }

        self.working_since = None;
        self.affected.extend(outages.iter().filter_map(|it| it.resource.clone()));

        let down_since = self.down_since.insert(down_since.unwrap_or_else(Instant::now));
        // A check without a result has a detail too, but is no fault.
        let has_failed_operation = outages
            .iter()
            .any(|it| it.origin == Origin::Fault && it.detail.is_some() && !it.is_failed_check());
        let error =
            Obstacle::Outage { problems: outages.iter().map(|it| it.describe().english).collect() }.into();
        if has_failed_operation || down_since.elapsed() >= GRACE {
            return Err(Unmet::Failed(error));
        }
        Err(Unmet::NotYet(error))
    }

    fn require_no_new_failure(&mut self, env: &mut Env<'_>) -> Result<(), Unmet> {
        let previous = std::mem::replace(&mut self.last_counts, fail_counts(env, self.excused)?);
        let risen = self.last_counts.iter().filter(|it| increase(it, &previous) > 0);
        let Some(worst) = risen.max_by_key(|it| increase(it, &self.first_counts)) else { return Ok(()) };

        self.working_since = None;
        let FailCount { resource, node, operation, .. } = worst.clone();
        let error = Obstacle::KeepsFailing { resource, node, operation }.into();
        if increase(worst, &self.first_counts) < FAILURES_MAX {
            return Err(Unmet::NotYet(error));
        }

        self.affected.insert(worst.resource.clone());
        Err(Unmet::Failed(error))
    }
}

/// The longest interval of a resource's monitors that is worth waiting for.
fn monitor_interval(resource: Resource<'_>) -> Option<Duration> {
    let is_passive = PASSIVE_AGENTS.contains(&resource.agent().kind.as_str());
    if is_passive || resource.is_fence_device() || Part::by_agent(resource).is_some() {
        return None;
    }

    let monitors = resource.operations().filter(|it| it.is_monitor() && it.is_enabled());
    let intervals = monitors.map(|it| Duration::from_millis(interval_ms(it.interval()).into()));
    intervals.filter(|it| !it.is_zero() && *it <= INTERVAL_MAX).max()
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
