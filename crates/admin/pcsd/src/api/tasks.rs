//! Asynchronous API calls. The owner of a task can fetch its result later, or kill it.

use std::collections::HashMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::sync::{Semaphore, watch};
use tokio::task::AbortHandle;

use crate::api::local_calls;
use crate::auth::access::SUPERUSER;
use crate::auth::user::User;
use crate::log::Log;
use crate::worker::client;
use crate::worker::client::{Call, End};

/// The maximum number of running tasks. Further tasks are queued.
const MAX_RUNNING: usize = 64;
/// The share of those that a user other than the superuser may occupy.
const MAX_RUNNING_PER_USER: usize = MAX_RUNNING / 4;
/// The maximum number of tasks per user, running or finished.
const MAX_TASKS: usize = 1_000;
/// A user whose tasks take this much memory cannot start another.
const MAX_BYTES: usize = 32 << 20;
/// The maximum number of reports kept per task.
const MAX_REPORTS: usize = 10_000;
/// How long a finished task is kept after its result was fetched, and if it never is.
const RETENTION: Duration = Duration::from_secs(60);

struct Task {
    /// The user who created the task. No other user can see it.
    owner: String,
    /// The call as it was received.
    command: Value,
    reports: Vec<Value>,
    state: &'static str,
    finish: &'static str,
    kill_reason: Option<&'static str>,
    result: Value,
    work: Option<AbortHandle>,
    done: watch::Sender<bool>,
    /// When the retention period began.
    ended: Option<Instant>,
    is_asked_for: bool,
    /// Memory taken by its parameters, reports and result.
    bytes: usize,
    /// Limits the running calls of its owner; shared by all of them.
    owner_places: Arc<Semaphore>,
}

/// The approximate memory use of a value, in bytes.
fn memory(value: &Value) -> usize {
    let content = match value {
        Value::String(text) => text.len(),
        Value::Array(values) => values.iter().map(memory).sum(),
        // A map allocates room for several members at a time.
        Value::Object(members) => {
            let used: usize =
                members.iter().map(|(name, value)| size_of::<String>() + name.len() + memory(value)).sum();
            used + if members.is_empty() { 0 } else { 512 }
        }
        _ => 0,
    };
    size_of::<Value>() + content
}

/// Whether `owner` may start another task. Results that were already fetched are dropped to make room.
fn make_room(table: &mut HashMap<String, Task>, owner: &str) -> bool {
    let has_room = |table: &HashMap<String, Task>| {
        let own = || table.values().filter(|task| task.owner == owner);
        own().count() < MAX_TASKS && own().map(|task| task.bytes).sum::<usize>() < MAX_BYTES
    };
    table.retain(|_, task| task.ended.is_none_or(|ended| ended.elapsed() < RETENTION));
    if !has_room(table) {
        table.retain(|_, task| task.owner != owner || !task.is_asked_for);
    }
    has_room(table)
}

impl Task {
    fn end(&mut self, finish: &'static str, reason: Option<&'static str>, result: Value) {
        self.state = "FINISHED";
        self.finish = finish;
        self.kill_reason = reason;
        self.bytes += memory(&result);
        self.result = result;
        self.ended = Some(Instant::now());
        self.work = None;
        self.done.send_replace(true);
    }

    fn to_json(&self, id: &str) -> Value {
        json!({
            "task_ident": id,
            "command": self.command,
            "reports": self.reports,
            "state": self.state,
            "task_finish_type": self.finish,
            "kill_reason": self.kill_reason,
            "result": self.result,
        })
    }
}

/// Logs a call when dropped, so that a killed task is logged too.
struct LogEntry<'a> {
    log: &'a Log,
    call: String,
    begun: Instant,
    finish: &'static str,
}

impl LogEntry<'_> {
    fn new(log: &Log, call: String) -> LogEntry<'_> {
        LogEntry { log, call, begun: Instant::now(), finish: "KILL" }
    }

    fn end(mut self, finish: &'static str) {
        self.finish = finish;
    }
}

impl Drop for LogEntry<'_> {
    fn drop(&mut self) {
        let ms = self.begun.elapsed().as_millis();
        self.log.info(&format!("{}: {} in {ms} ms", self.call, self.finish));
    }
}

/// The running and recently finished tasks.
#[derive(Clone)]
pub struct Tasks {
    directory: PathBuf,
    table: Arc<Mutex<HashMap<String, Task>>>,
    places: Arc<Semaphore>,
    log: Log,
}

impl Tasks {
    pub fn new(directory: PathBuf, log: Log) -> Tasks {
        Tasks { directory, table: Arc::default(), places: Arc::new(Semaphore::new(MAX_RUNNING)), log }
    }

    fn table(&self) -> MutexGuard<'_, HashMap<String, Task>> {
        // The table is consistent after every statement, so poisoning can be ignored.
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a task for `owner`, with the permissions of `user`; `address` is for the log. Returns `None` if the owner has
    /// too many tasks.
    pub fn create(
        &self,
        owner: &str,
        address: IpAddr,
        user: User,
        command: Value,
        call: Call,
    ) -> Option<String> {
        let id = crate::auth::tokens::random_text().ok()?.get(..32)?.to_string();
        let mut table = self.table();
        if !make_room(&mut table, owner) {
            return None;
        }
        let places = if owner == SUPERUSER { MAX_RUNNING } else { MAX_RUNNING_PER_USER };
        let known = table.values().find(|task| task.owner == owner).map(|task| task.owner_places.clone());
        let owner_places = known.unwrap_or_else(|| Arc::new(Semaphore::new(places)));
        let task = Task {
            bytes: memory(&command) + memory(&call.params),
            owner_places: owner_places.clone(),
            owner: owner.to_string(),
            command,
            reports: Vec::new(),
            state: "QUEUED",
            finish: "UNFINISHED",
            kill_reason: None,
            result: Value::Null,
            work: None,
            done: watch::Sender::new(false),
            ended: None,
            is_asked_for: false,
        };
        table.insert(id.clone(), task);
        let (tasks, own) = (self.clone(), id.clone());
        let work = tokio::spawn(async move {
            let entry = LogEntry::new(
                &tasks.log,
                format!("{:.200} by '{}' from {address}", call.command.escape_debug().to_string(), user.name),
            );
            let _place = owner_places.acquire().await;
            entry.end(tasks.work(&own, &user, &call).await);
        });
        if let Some(task) = table.get_mut(&id) {
            task.work = Some(work.abort_handle());
        }
        Some(id)
    }

    async fn work(&self, id: &str, user: &User, call: &Call) -> &'static str {
        // The semaphores are never closed.
        let _place = self.places.acquire().await;
        self.with(id, |task| task.state = "EXECUTED");
        let add_report = |report: Value| {
            self.with(id, |task| {
                if task.reports.len() < MAX_REPORTS {
                    task.bytes += memory(&report);
                    task.reports.push(report);
                }
            });
        };
        let (end, result) = match local_calls::own(&self.directory, user, call, &add_report).await {
            Some(Ok(result)) => (End::Success, result),
            Some(Err(report)) => {
                add_report(report);
                (End::Fail, Value::Null)
            }
            None => {
                client::stream(user, &call.request(&self.directory, user), |report| add_report(report.json))
                    .await
            }
        };
        let (finish, reason) = match end {
            End::Success => ("SUCCESS", None),
            End::Fail => ("FAIL", None),
            End::Crashed => ("UNHANDLED_EXCEPTION", None),
            End::TimedOut(_) => ("KILL", Some("COMPLETION_TIMEOUT")),
        };
        self.with(id, |task| task.end(finish, reason, result));
        finish
    }

    fn with(&self, id: &str, change: impl FnOnce(&mut Task)) {
        if let Some(task) = self.table().get_mut(id) {
            change(task);
        }
    }

    /// The state of a task of this owner.
    pub fn get(&self, id: &str, owner: &str) -> Option<Value> {
        let mut table = self.table();
        let task = table.get_mut(id).filter(|task| task.owner == owner)?;
        if task.ended.is_some() && !task.is_asked_for {
            task.is_asked_for = true;
            task.ended = Some(Instant::now());
        }
        Some(task.to_json(id))
    }

    /// The state of a task, once it has finished.
    pub async fn wait(&self, id: &str, owner: &str) -> Option<Value> {
        let mut done = self.table().get(id).map(|task| task.done.subscribe())?;
        // The sender lives as long as the task.
        let _ = done.wait_for(|done| *done).await;
        self.get(id, owner)
    }

    /// Kills a task. Returns false if this owner has no such task.
    pub fn kill(&self, id: &str, owner: &str) -> bool {
        let mut table = self.table();
        let Some(task) = table.get_mut(id).filter(|task| task.owner == owner) else { return false };
        if let Some(work) = task.work.take() {
            // Aborting the future kills the worker.
            work.abort();
            task.end("KILL", Some("USER"), Value::Null);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The test never yields, so no call is started.
    #[tokio::test]
    async fn one_user_cannot_use_up_memory_or_the_calls_of_others() {
        let tasks = Tasks::new(PathBuf::new(), Log::open("/dev/null".as_ref(), false));
        let create = |name: &str, params: Value| {
            let user = User { name: name.into(), groups: Vec::new() };
            tasks
                .create(name, IpAddr::from([127, 0, 0, 1]), user, Value::Null, Call::new("x", params))
                .is_some()
        };
        assert_eq!((0..20).filter(|_| create("ana", "x".repeat(MAX_BYTES / 4).into())).count(), 4);
        assert_eq!((0..=MAX_TASKS).filter(|_| create("eva", Value::Null)).count(), MAX_TASKS);
        assert!(create(SUPERUSER, Value::Null));
    }
}
