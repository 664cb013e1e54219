//! Queues, recurrences and deadlines.
//!
//! The cost of a request, result or timeout does not depend on the number of resources.

use std::collections::{BTreeMap, HashMap, VecDeque};

use base::Task;

use crate::handover::{InheritedAgent, Recurrence};
use crate::operation::{Finish, FinishStatus, Operation, Report};
use crate::timetable::Timetable;

/// Maximum queued operations per resource.
const MAX_QUEUED: usize = 256;
/// When a restored recurring operation is due until [`Executor::resume`] is called.
const PAUSED: u64 = u64::MAX;
/// The first restored operation runs this long after that call, in ms, when the node's join has reached the CIB.
const RESUME_DELAY_MS: u64 = 1_000;
/// The time between the following ones, in ms. Recurring operations need no job slot, so they must not all start at once.
const RESUME_STEP_MS: u64 = 50;

/// An action for the driver.
#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "outputs are consumed at once, and most of them are `Run`")]
pub enum Output {
    /// Run the agent; answer with [`Executor::finished`].
    Run { call_id: i32, operation: Operation },
    /// Kill the agent and its child processes.
    Kill { call_id: i32, why: Kill },
    /// A result, or notice that an operation is pending. Every accepted call gets at least one result.
    Report(Box<Report>),
    /// A recurring operation that had already reported a result was cancelled. Used only for alerts.
    Cancelled(Box<Report>),
}

/// A deadline that is noticed later than this has passed during a stall of the daemon, in ms.
const STALL_MS: u64 = 50;
/// The time that the daemon then has to read the agent's result, in ms.
const EXTENSION_MS: u64 = 500;

/// Why an agent is killed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kill {
    TooLong,
    /// Its result is no longer needed.
    Cancelled,
}

#[derive(Debug)]
struct Waiting {
    operation: Operation,
    call_id: i32,
    queued_ms: u64,
    not_before_ms: u64,
    answered: bool,
}

#[derive(Debug)]
struct Running {
    operation: Operation,
    call_id: i32,
    queue_ms: u64,
    started_ms: u64,
    started_wall_s: i64,
    deadline_ms: u64,
    /// The deadline was moved after a stall of the daemon, which happens only once.
    is_extended: bool,
    killed: Option<Kill>,
    /// This is a repeat of a recurring call that has already reported a result.
    answered: bool,
    /// It occupies a job slot.
    has_slot: bool,
}

impl Running {
    fn is_cancelled(&self) -> bool {
        self.killed == Some(Kill::Cancelled)
    }
}

#[derive(Debug)]
struct Recurring {
    operation: Operation,
    call_id: i32,
    due_ms: u64,
    /// Last reported result, to report changes only.
    last: (i32, bool, FinishStatus),
    last_change_s: i64,
    /// The cluster has lost the last result, so the next one is reported even if it is the same.
    is_forgotten: bool,
}

#[derive(Debug, Default)]
struct Resource {
    queue: VecDeque<Waiting>,
    running: Option<Running>,
    recurring: Vec<Recurring>,
    /// The next operation is waiting for a job slot.
    waits_for_slot: bool,
    /// Its entry in the timetable.
    listed_ms: Option<u64>,
}

impl Resource {
    /// The resource's next deadline, unless a request arrives first.
    fn next_ms(&self) -> Option<u64> {
        match &self.running {
            // While something runs nothing else can start. That includes a killed agent in uninterruptible sleep: a stop
            // next to it would hang on the same storage, and get the node fenced.
            Some(running) => running.killed.is_none().then_some(running.deadline_ms),
            None if self.waits_for_slot => None,
            None => {
                let due = self.recurring.iter().map(|recurring| recurring.due_ms).min();
                let due = due.filter(|due_ms| *due_ms != PAUSED);
                [self.ready_ms(), due].into_iter().flatten().min()
            }
        }
    }

    fn is_idle(&self) -> bool {
        self.running.is_none() && self.queue.is_empty() && self.recurring.is_empty()
    }

    /// Queue position of the operation that may start now. Recurring operations may wait without blocking others; all others
    /// keep their order.
    fn ready(&self, now_ms: u64) -> Option<usize> {
        let mut reachable = self.queue.iter().enumerate();
        reachable
            .find(|(_, w)| w.not_before_ms <= now_ms || w.operation.interval_ms == 0)
            .and_then(|(place, waiting)| (waiting.not_before_ms <= now_ms).then_some(place))
    }

    /// When the next queued operation may start.
    fn ready_ms(&self) -> Option<u64> {
        let first = self.queue.iter().position(|waiting| waiting.operation.interval_ms == 0);
        let reachable = first.map_or(self.queue.len(), |place| place + 1);
        self.queue.iter().take(reachable).map(|waiting| waiting.not_before_ms).min()
    }
}

/// The local executor.
#[derive(Debug)]
pub struct Executor {
    resources: BTreeMap<String, Resource>,
    /// The resource of each call that runs.
    calls: HashMap<i32, String>,
    timetable: Timetable,
    /// Number of job slots. Recurring operations and those without a process need none.
    places: usize,
    taken: usize,
    /// Resources that wait for a job slot.
    waiting: VecDeque<String>,
    outputs: VecDeque<Output>,
    last_call: i32,
    /// How often a resource was looked at.
    #[cfg(test)]
    visits: usize,
}

impl Default for Executor {
    fn default() -> Self {
        Executor {
            resources: BTreeMap::new(),
            calls: HashMap::new(),
            timetable: Timetable::default(),
            places: usize::MAX,
            taken: 0,
            waiting: VecDeque::new(),
            outputs: VecDeque::new(),
            last_call: 0,
            #[cfg(test)]
            visits: 0,
        }
    }
}

impl Executor {
    pub fn new() -> Self {
        Executor::default()
    }

    /// Sets the number of job slots. Running agents are unaffected.
    pub fn set_places(&mut self, places: usize, now_ms: u64, wall_s: i64) {
        self.places = places.max(1);
        self.fill_slots(now_ms, wall_s);
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Executor::handle_timeout`] is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        self.timetable.first_ms()
    }

    /// Whether a non-recurring operation is running or queued, or an output has not been taken yet.
    pub fn is_busy(&self) -> bool {
        let is_busy = |resource: &Resource| {
            let running = resource.running.iter().map(|running| &running.operation);
            running
                .chain(resource.queue.iter().map(|waiting| &waiting.operation))
                .any(|op| op.interval_ms == 0)
        };
        !self.outputs.is_empty() || self.resources.values().any(is_busy)
    }

    /// Allocates the next call id; ids increase.
    pub fn next_call(&mut self) -> i32 {
        self.last_call = self.last_call.checked_add(1).unwrap_or(1);
        self.last_call
    }

    /// Makes later call ids greater than this one, because the scheduler orders results by them.
    pub fn continue_after(&mut self, call_id: i32) {
        self.last_call = self.last_call.max(call_id);
    }

    /// The recurring operations of a resource, for [`Executor::restore`].
    pub fn recurrences(&self, resource: &str) -> Vec<Recurrence> {
        let recurring = self.resources.get(resource).into_iter().flat_map(|resource| &resource.recurring);
        recurring
            .map(|known| Recurrence { call_id: known.call_id, operation: known.operation.clone() })
            .collect()
    }

    /// Takes over a recurring operation, with the last result that it reported and the time of that result. It is paused
    /// until [`Executor::resume`].
    pub fn restore(&mut self, recurrence: Recurrence, last: (FinishStatus, i32), last_change_s: i64) {
        let Recurrence { call_id, operation } = recurrence;
        let last = match last {
            (FinishStatus::TimedOut, rc) => (rc, true, FinishStatus::Error),
            (status, rc) => (rc, false, status),
        };
        let resource = self.resources.entry(operation.resource.clone()).or_default();
        resource.recurring.push(Recurring {
            operation,
            call_id,
            due_ms: PAUSED,
            last,
            last_change_s,
            is_forgotten: false,
        });
    }

    /// Schedules the restored recurring operations.
    pub fn resume(&mut self, now_ms: u64) {
        let mut delay_ms = 0;
        let mut resumed = Vec::new();
        for (id, resource) in &mut self.resources {
            for recurring in resource.recurring.iter_mut().filter(|recurring| recurring.due_ms == PAUSED) {
                recurring.due_ms =
                    now_ms + RESUME_DELAY_MS + delay_ms % recurring.operation.interval_ms.max(1);
                delay_ms += RESUME_STEP_MS;
                resumed.push(id.clone());
            }
        }
        for id in resumed {
            self.settle(&id);
        }
    }

    /// Takes over a running agent with its original deadline. Later operations on its resource are queued behind it, so
    /// their timeouts begin only when it has exited.
    pub fn adopt(&mut self, now_ms: u64, wall_s: i64, agent: InheritedAgent) {
        let InheritedAgent { call_id, operation, started_ms } = agent;
        let id = operation.resource.clone();
        let age_s = i64::try_from(now_ms.saturating_sub(started_ms) / 1_000).unwrap_or(0);
        let started_wall_s = wall_s.saturating_sub(age_s);
        // The DC must see it whatever `record-pending` says, because no transition may be waiting for it any more.
        if operation.is_change() {
            let report = Report::pending(operation.clone(), call_id, started_wall_s);
            self.outputs.push_back(Output::Report(Box::new(report)));
        }
        self.resources.entry(id.clone()).or_default().running = Some(Running {
            call_id,
            queue_ms: 0,
            started_ms,
            started_wall_s,
            deadline_ms: started_ms.saturating_add(operation.timeout_ms),
            is_extended: false,
            killed: None,
            answered: false,
            has_slot: false,
            operation,
        });
        self.continue_after(call_id);
        self.calls.insert(call_id, id.clone());
        self.settle(&id);
    }

    /// The operation of a call whose agent is running.
    pub fn running(&self, call_id: i32) -> Option<&Operation> {
        let mut all = self.resources.values().filter_map(|resource| resource.running.as_ref());
        all.find(|running| running.call_id == call_id).map(|running| &running.operation)
    }

    /// The non-recurring operations that are running or queued, each with the time that it may still take once it has begun.
    pub fn unfinished(&self, now_ms: u64) -> impl Iterator<Item = (&Operation, u64)> {
        let all = self.resources.values().flat_map(move |resource| {
            let running = resource.running.iter();
            let running = running.map(move |run| (&run.operation, run.deadline_ms.saturating_sub(now_ms)));
            running.chain(
                resource.queue.iter().map(|waiting| (&waiting.operation, waiting.operation.timeout_ms)),
            )
        });
        all.filter(|(operation, _)| operation.interval_ms == 0 && operation.task != Task::MetaData)
    }

    /// Queues an operation and returns its call id. Recurring operations are cancelled before the resource is changed; the
    /// controller requests them again afterwards. Fails immediately if the resource's queue is full.
    pub fn execute(&mut self, now_ms: u64, wall_s: i64, operation: Operation) -> i32 {
        let id = operation.resource.clone();
        let call_id = self.next_call();
        if self.resources.entry(id.clone()).or_default().queue.len() >= MAX_QUEUED {
            let finish =
                Finish::new(FinishStatus::Error, 1, "too many operations are queued for this resource");
            let report = Report::ended(operation, call_id, wall_s, finish);
            self.outputs.push_back(Output::Report(Box::new(report)));
            return call_id;
        }
        if operation.interval_ms > 0 {
            if let Some(call_id) = self.join_first_run(&operation) {
                return call_id;
            }
            self.end_recurring(&id, wall_s, |old| same(old, &operation));
        } else if operation.is_change() {
            self.end_recurring(&id, wall_s, |_| true);
        }
        if operation.start_delay_ms > 0 && operation.is_recorded_at_start() {
            self.outputs.push_back(Output::Report(Box::new(Report::pending(
                operation.clone(),
                call_id,
                wall_s,
            ))));
        }
        let not_before_ms = now_ms.saturating_add(operation.start_delay_ms);
        let waiting = Waiting { operation, call_id, queued_ms: now_ms, not_before_ms, answered: false };
        self.resources.entry(id.clone()).or_default().queue.push_back(waiting);
        self.advance(&id, now_ms, wall_s);
        call_id
    }

    /// Every transition requests a recurring operation again until it has a result. A slow agent would never finish if it
    /// were restarted each time, so its result answers the latest request.
    fn join_first_run(&mut self, operation: &Operation) -> Option<i32> {
        let is_it = |old: &Operation| {
            same(old, operation) && old.parameters == operation.parameters && old.agent == operation.agent
        };
        let resource = self.resources.get_mut(&operation.resource)?;
        let running = resource.running.iter_mut().filter(|run| run.killed.is_none() && !run.answered);
        let running = running.map(|run| (&mut run.operation, run.call_id));
        let queue = resource.queue.iter_mut().map(|waiting| (&mut waiting.operation, waiting.call_id));
        let (known, call_id) = running.chain(queue).find(|(known, _)| is_it(known))?;
        known.transition_key.clone_from(&operation.transition_key);
        known.target_rc = operation.target_rc;
        Some(call_id)
    }

    /// Cancels a recurring operation, and returns it if it existed.
    pub fn cancel(
        &mut self,
        wall_s: i64,
        resource: &str,
        task: &Task,
        interval_ms: u64,
    ) -> Option<(i32, Operation)> {
        let fits = |op: &Operation| op.task == *task && op.interval_ms == interval_ms;
        let known = self.resources.get(resource)?;
        let found = known.recurring.iter().find(|recurring| fits(&recurring.operation));
        let found = found.map(|recurring| (recurring.call_id, recurring.operation.clone()));
        self.end_recurring(resource, wall_s, fits);
        self.settle(resource);
        found
    }

    /// Forgets a resource and cancels its recurring operations.
    pub fn forget(&mut self, wall_s: i64, resource: &str) {
        self.end_recurring(resource, wall_s, |_| true);
        self.settle(resource);
    }

    /// Cancels the matching recurring operations, whether queued, scheduled or running. A caller that still awaits the first
    /// result is told that there will be none.
    fn end_recurring(&mut self, id: &str, wall_s: i64, fits: impl Fn(&Operation) -> bool) {
        let Some(resource) = self.resources.get_mut(id) else { return };
        let ends = |operation: &Operation| operation.interval_ms > 0 && fits(operation);
        for recurring in resource.recurring.extract_if(.., |recurring| ends(&recurring.operation)) {
            let is_running =
                resource.running.as_ref().is_some_and(|running| running.call_id == recurring.call_id);
            let finish = Finish::new(FinishStatus::Done, if is_running { 0 } else { recurring.last.0 }, "");
            let report = Report {
                finish: Some(finish),
                ..Report::cancelled(recurring.operation, recurring.call_id, wall_s)
            };
            self.outputs.push_back(Output::Cancelled(Box::new(report)));
        }
        let (ended, kept): (VecDeque<Waiting>, VecDeque<Waiting>) =
            resource.queue.drain(..).partition(|waiting| ends(&waiting.operation));
        resource.queue = kept;
        for waiting in ended {
            let report = Report::cancelled(waiting.operation, waiting.call_id, wall_s);
            self.outputs.push_back(Output::Report(Box::new(report)));
        }
        let running = resource.running.as_mut();
        if let Some(running) = running.filter(|running| ends(&running.operation)) {
            // An operation that timed out is already being killed; its result is no longer needed either.
            if running.killed.replace(Kill::Cancelled).is_none() {
                self.outputs.push_back(Output::Kill { call_id: running.call_id, why: Kill::Cancelled });
            }
        }
    }

    /// Makes all recurring operations of a resource due now (something about it has changed).
    pub fn recheck(&mut self, resource: &str, now_ms: u64, wall_s: i64) {
        if let Some(entry) = self.resources.get_mut(resource) {
            for recurring in &mut entry.recurring {
                recurring.due_ms = now_ms;
            }
        }
        self.advance(resource, now_ms, wall_s);
    }

    /// The record of a resource's last failure was deleted. If a recurring operation still fails, it must say so again.
    pub fn forget_failure(&mut self, resource: &str) {
        let Some(entry) = self.resources.get_mut(resource) else { return };
        for recurring in &mut entry.recurring {
            recurring.is_forgotten = recurring.last.0 != recurring.operation.target_rc;
        }
    }

    /// Handles an agent's exit.
    pub fn finished(&mut self, now_ms: u64, wall_s: i64, call_id: i32, finish: Finish) {
        let Some(id) = self.calls.get(&call_id).cloned() else { return };
        if let Some(running) = self.take_running(&id) {
            self.end(&id, running, finish, now_ms, wall_s);
        }
        self.advance(&id, now_ms, wall_s);
        self.fill_slots(now_ms, wall_s);
    }

    /// Removes and returns the resource's running operation.
    fn take_running(&mut self, id: &str) -> Option<Running> {
        let running = self.resources.get_mut(id)?.running.take()?;
        self.calls.remove(&running.call_id);
        self.taken -= usize::from(running.has_slot);
        Some(running)
    }

    /// Starts waiting operations while job slots are free.
    fn fill_slots(&mut self, now_ms: u64, wall_s: i64) {
        while self.taken < self.places {
            let Some(id) = self.waiting.pop_front() else { return };
            if let Some(resource) = self.resources.get_mut(&id) {
                resource.waits_for_slot = false;
            }
            self.advance(&id, now_ms, wall_s);
        }
    }

    /// Call after any change to a resource: updates its next deadline.
    fn settle(&mut self, id: &str) {
        #[cfg(test)]
        {
            self.visits += 1;
        }
        let Some(resource) = self.resources.get_mut(id) else { return };
        let next_ms = resource.next_ms();
        self.timetable.set(id, &mut resource.listed_ms, next_ms);
        if resource.is_idle() && !resource.waits_for_slot {
            self.resources.remove(id);
        }
    }

    fn end(&mut self, id: &str, running: Running, finish: Finish, now_ms: u64, wall_s: i64) {
        if running.is_cancelled() {
            if !running.answered {
                let report = Report::cancelled(running.operation, running.call_id, running.started_wall_s);
                self.outputs.push_back(Output::Report(Box::new(report)));
            }
            return;
        }
        let Some(resource) = self.resources.get_mut(id) else { return };
        let timed_out = running.killed == Some(Kill::TooLong);
        let repeats =
            resource.queue.iter().take_while(|next| repeats(&next.operation, &running.operation)).count();
        let repeats: Vec<Waiting> = resource.queue.drain(..repeats).collect();
        let result = (finish.rc, timed_out, finish.status);
        let mut report = Report {
            call_id: running.call_id,
            timed_out,
            cancelled: false,
            last_rc_change_s: running.started_wall_s,
            exec_ms: now_ms.saturating_sub(running.started_ms),
            queue_ms: running.queue_ms,
            finish: Some(finish),
            operation: running.operation,
        };
        if report.operation.interval_ms > 0 {
            let due_ms = now_ms.saturating_add(report.operation.interval_ms);
            match resource.recurring.iter_mut().find(|known| known.call_id == report.call_id) {
                Some(known) => {
                    known.due_ms = due_ms;
                    let is_forgotten = std::mem::take(&mut known.is_forgotten);
                    if std::mem::replace(&mut known.last, result) == result && !is_forgotten {
                        return;
                    }
                    // All its results share one call id, so the scheduler orders them by timestamp alone.
                    known.last_change_s = wall_s.max(known.last_change_s.saturating_add(1));
                    report.last_rc_change_s = known.last_change_s;
                }
                None => resource.recurring.push(Recurring {
                    operation: report.operation.clone(),
                    call_id: report.call_id,
                    due_ms: now_ms.saturating_add(first_interval_ms(&report.operation)),
                    last: result,
                    last_change_s: wall_s,
                    is_forgotten: false,
                }),
            }
        }
        let shared: Vec<Report> = repeats
            .into_iter()
            .map(|Waiting { operation, call_id, .. }| Report { operation, call_id, ..report.clone() })
            .collect();
        for report in std::iter::once(report).chain(shared) {
            self.outputs.push_back(Output::Report(Box::new(report)));
        }
    }

    pub fn handle_timeout(&mut self, now_ms: u64, wall_s: i64) {
        for id in self.timetable.due(now_ms) {
            self.expire(&id, now_ms);
            self.advance(&id, now_ms, wall_s);
        }
        self.fill_slots(now_ms, wall_s);
    }

    fn expire(&mut self, id: &str, now_ms: u64) {
        let running = self.resources.get_mut(id).and_then(|resource| resource.running.as_mut());
        let Some(running) =
            running.filter(|running| running.killed.is_none() && running.deadline_ms <= now_ms)
        else {
            return;
        };

        // The daemon itself has stalled, so the result may be waiting to be read. A stop that had succeeded long ago would get
        // the node fenced.
        if now_ms - running.deadline_ms > STALL_MS && !running.is_extended {
            running.is_extended = true;
            running.deadline_ms = now_ms + EXTENSION_MS;
            return;
        }

        running.killed = Some(Kill::TooLong);
        self.outputs.push_back(Output::Kill { call_id: running.call_id, why: Kill::TooLong });
    }

    /// Starts what is ready: requested operations first, then recurring ones.
    fn advance(&mut self, id: &str, now_ms: u64, wall_s: i64) {
        self.start_next(id, now_ms, wall_s);
        self.settle(id);
    }

    fn start_next(&mut self, id: &str, now_ms: u64, wall_s: i64) {
        let Some(resource) = self.resources.get_mut(id) else { return };
        if resource.running.is_some() || resource.waits_for_slot {
            return;
        }
        let asked = resource.ready(now_ms);
        let needs_place = asked.and_then(|place| resource.queue.get(place)).is_some_and(|waiting| {
            !waiting.operation.is_instant && !waiting.operation.agent.is_remote_connection()
        });
        if needs_place && self.taken >= self.places {
            resource.waits_for_slot = true;
            self.waiting.push_back(id.to_string());
            return;
        }
        let waiting = match asked {
            Some(place) => resource.queue.remove(place),
            None => due(&resource.recurring, now_ms),
        };
        let Some(Waiting { operation, call_id, queued_ms, answered, .. }) = waiting else { return };
        let running = Running {
            call_id,
            queue_ms: now_ms.saturating_sub(queued_ms),
            started_ms: now_ms,
            started_wall_s: wall_s,
            deadline_ms: now_ms.saturating_add(operation.timeout_ms),
            is_extended: false,
            killed: None,
            answered,
            has_slot: needs_place,
            operation: operation.clone(),
        };
        // An operation that ends immediately is not recorded as pending, and a delayed one already has been.
        if !answered
            && !operation.is_instant
            && operation.start_delay_ms == 0
            && operation.is_recorded_at_start()
        {
            let report =
                Report { queue_ms: running.queue_ms, ..Report::pending(operation.clone(), call_id, wall_s) };
            self.outputs.push_back(Output::Report(Box::new(report)));
        }
        resource.running = Some(running);
        self.calls.insert(call_id, id.to_string());
        self.taken += usize::from(needs_place);
        self.outputs.push_back(Output::Run { call_id, operation });
    }
}

fn due(recurring: &[Recurring], now_ms: u64) -> Option<Waiting> {
    let next = recurring.iter().filter(|recurring| recurring.due_ms <= now_ms).min_by_key(|r| r.due_ms)?;
    Some(Waiting {
        operation: next.operation.clone(),
        call_id: next.call_id,
        queued_ms: now_ms,
        not_before_ms: now_ms,
        answered: true,
    })
}

/// Whether a request asks again for the change that was in flight when it arrived, as that of a new DC does. It gets that
/// call's result: a second `migrate_to` would fail, and a second start would hide the failure of the first.
fn repeats(request: &Operation, running: &Operation) -> bool {
    let matters =
        |(name, _): &&(String, String)| !name.starts_with("CRM_meta_") || name == "CRM_meta_migrate_target";
    let moves = matches!(
        request.task,
        Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::MigrateTo | Task::MigrateFrom
    );
    moves
        && request.interval_ms == 0
        && same(request, running)
        && request.agent == running.agent
        && request.parameters.iter().filter(matters).eq(running.parameters.iter().filter(matters))
}

/// The time between the first two runs of a recurring operation. The start of a systemd unit and its first monitor can
/// succeed before the program has read its configuration, so the second follows soon.
fn first_interval_ms(operation: &Operation) -> u64 {
    const UNIT_RECHECK_MS: u64 = 2_000;
    match operation.agent.class.as_str() {
        "systemd" | "service" => operation.interval_ms.min(UNIT_RECHECK_MS),
        _ => operation.interval_ms,
    }
}

fn same(left: &Operation, right: &Operation) -> bool {
    left.task == right.task && left.interval_ms == right.interval_ms
}

#[cfg(test)]
mod tests;
