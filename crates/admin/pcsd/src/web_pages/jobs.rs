//! The running and recently finished actions of the web UI. A job continues after the user has left, and shows its progress
//! or result when the user returns.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::watch;
use web::actions::Command;
use web::{Job, Panel, View};

use crate::auth::user::User;
use crate::web_pages::handover::Handover;
use crate::worker::client::Outcome;
use crate::worker::protocol::Message;

/// A job that finishes within this time needs no progress page.
pub const QUICK: Duration = Duration::from_secs(1);
/// The maximum number of running jobs.
const MAX_RUNNING: usize = 32;
/// The maximum number of jobs, running or finished.
const JOBS_MAX: usize = 100;
/// How long the result of a finished job is kept.
const RETENTION: Duration = Duration::from_secs(30 * 60);

struct Kept {
    owner: String,
    job: Job,
    /// The command while the job is running. Unlike its displayed text, it includes passwords.
    command: Command,
    /// The form that started the job, without its password.
    panel: Panel,
    /// The view from which the job was started.
    view: View,
    ending: watch::Sender<Option<Outcome>>,
    begun: Instant,
    ended: Option<Instant>,
    is_seen: bool,
}

/// A finished job, for the page that shows its result.
pub struct Ended {
    pub panel: Panel,
    pub view: View,
    pub command: String,
    pub begun_s: i64,
    pub outcome: Outcome,
}

#[derive(Default)]
pub struct Jobs {
    table: Mutex<Vec<Kept>>,
    /// Incremented on every change.
    version: AtomicU64,
}

impl Jobs {
    fn table(&self) -> MutexGuard<'_, Vec<Kept>> {
        // The table is consistent after every statement, so poisoning can be ignored.
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn version(&self) -> u64 {
        self.version.load(Ordering::Relaxed)
    }

    fn changed(&self) {
        self.version.fetch_add(1, Ordering::Relaxed);
    }

    /// Registers a job, and returns its id; `None` if too many are running.
    pub fn begin(&self, owner: &User, job: Job, command: &Command, panel: &Panel, view: &View) -> Option<()> {
        let mut table = self.table();
        table.retain(|kept| kept.ended.is_none_or(|at| at.elapsed() < RETENTION));
        if table.iter().filter(|kept| kept.ended.is_none()).count() >= MAX_RUNNING {
            return None;
        }
        if table.len() >= JOBS_MAX
            && let Some(oldest) = table.iter().position(|kept| kept.ended.is_some())
        {
            table.remove(oldest);
        }
        let mut panel = panel.clone();
        panel.form.set("password", "");
        let (owner, command, view) = (owner.name.clone(), command.clone(), view.clone());
        let ending = watch::Sender::new(None);
        table.push(Kept {
            owner,
            job,
            command,
            panel,
            view,
            ending,
            begun: Instant::now(),
            ended: None,
            is_seen: false,
        });
        drop(table);
        self.changed();
        Some(())
    }

    /// The id of this user's running job with the same command, so that a double click does not start a second one.
    pub fn same(&self, owner: &User, command: &Command) -> Option<String> {
        let table = self.table();
        let is_same =
            |kept: &&Kept| kept.ended.is_none() && kept.owner == owner.name && kept.command == *command;
        table.iter().find(is_same).map(|kept| kept.job.id.clone())
    }

    pub fn report(&self, id: &str, report: &Message) {
        if let Some(kept) = self.table().iter_mut().find(|kept| kept.job.id == id) {
            kept.job.report(&report.line(), &report.progress);
        }
        self.changed();
    }

    pub fn end(&self, id: &str, outcome: Outcome) {
        if let Some(kept) = self.table().iter_mut().find(|kept| kept.job.id == id) {
            kept.job.has_ended = true;
            kept.command = Command::default();
            kept.ended = Some(Instant::now());
            kept.ending.send_replace(Some(outcome));
        }
        self.changed();
    }

    /// Waits until the job has finished or the time limit is reached.
    pub async fn wait(&self, id: &str, limit: Duration) {
        let ending = self.table().iter().find(|kept| kept.job.id == id).map(|kept| kept.ending.subscribe());
        if let Some(mut ending) = ending {
            let _ = tokio::time::timeout(limit, ending.wait_for(Option::is_some)).await;
        }
    }

    /// The result of a job of this user, which then counts as seen; `None` while it is running.
    pub fn ended(&self, owner: &User, id: &str) -> Option<Ended> {
        let mut table = self.table();
        let kept = table.iter_mut().find(|kept| kept.job.id == id && kept.owner == owner.name)?;
        let outcome = kept.ending.borrow().clone()?;
        kept.is_seen = true;
        let ended = Ended {
            panel: kept.panel.clone(),
            view: kept.view.clone(),
            command: kept.job.command.clone(),
            begun_s: kept.job.begun_s,
            outcome,
        };
        drop(table);
        self.changed();
        Some(ended)
    }

    /// This user's latest job since `since_s` whose result has not been seen.
    pub fn latest_unseen(&self, owner: &User, since_s: i64) -> Option<String> {
        let table = self.table();
        let is_unseen =
            |kept: &&Kept| !kept.is_seen && kept.owner == owner.name && kept.job.begun_s >= since_s;
        table.iter().rfind(is_unseen).map(|kept| kept.job.id.clone())
    }

    pub fn has(&self, id: &str) -> bool {
        self.table().iter().any(|kept| kept.job.id == id)
    }

    /// A job of this user for another node. Its result then counts as seen here.
    pub fn hand_over(&self, owner: &User, id: &str) -> Option<Handover> {
        let outcome = self.ended(owner, id).map(|ended| ended.outcome);
        let table = self.table();
        let kept = table.iter().find(|kept| kept.job.id == id && kept.owner == owner.name)?;
        Some(Handover {
            id: id.into(),
            action: kept.panel.action.name.into(),
            form: kept.panel.form.clone(),
            back: kept.view.address(),
            command: kept.job.command.clone(),
            begun_s: kept.job.begun_s,
            outcome,
        })
    }

    /// This user's jobs of at least this age whose results have not been seen.
    pub fn of(&self, owner: &User, age: Duration) -> Arc<[Job]> {
        let table = self.table();
        let open = table
            .iter()
            .filter(|kept| !kept.is_seen && kept.owner == owner.name && kept.begun.elapsed() >= age);
        open.map(|kept| kept.job.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use web::Form;
    use web::actions::find;

    use super::*;
    use crate::worker::client::End;

    fn outcome(end: End) -> Outcome {
        Outcome { end, reports: Vec::new(), result: serde_json::Value::Null }
    }

    fn command() -> Command {
        web::actions::cluster::START_ALL.command(&Form::default()).unwrap()
    }

    fn begun(jobs: &Jobs, owner: &User, id: &str) -> Option<()> {
        let action = find("start-all").unwrap();
        let job = Job::new(id.into(), action, "", "pcs x", 0, &[], &[]);
        let panel = Panel::new(action, Form::parse("password=hush"), Vec::new());
        jobs.begin(owner, job, &command(), &panel, &View::Nodes)
    }

    fn user(name: &str) -> User {
        User { name: name.into(), groups: Vec::new() }
    }

    #[tokio::test]
    async fn only_the_owner_sees_the_result() {
        let (jobs, ana, eva) = (Jobs::default(), user("ana"), user("eva"));
        begun(&jobs, &ana, "1").unwrap();
        assert_eq!(jobs.same(&ana, &command()).as_deref(), Some("1"));
        assert!(jobs.same(&eva, &command()).is_none() && jobs.of(&eva, Duration::ZERO).is_empty());
        let before = jobs.version();
        jobs.report(
            "1",
            &crate::worker::process::message(&admin::Report::info(admin::cluster::Progress::SetUp)),
        );
        assert!(jobs.version() > before);
        assert!(jobs.ended(&ana, "1").is_none(), "it goes on");
        jobs.end("1", outcome(End::Fail));
        jobs.wait("1", Duration::from_secs(600)).await;
        assert_eq!(jobs.of(&ana, Duration::ZERO).len(), 1, "not seen yet");
        assert!(jobs.ended(&eva, "1").is_none());
        let ended = jobs.ended(&ana, "1").unwrap();
        assert_eq!((ended.outcome.end, ended.view), (End::Fail, View::Nodes));
        assert!(!ended.panel.form.has("password"), "nobody needs it any more");
        assert!(jobs.of(&ana, Duration::ZERO).is_empty() && jobs.same(&ana, &command()).is_none());
        assert!(jobs.ended(&ana, "1").is_some(), "a reload shows it again");
    }

    #[test]
    fn a_result_is_handed_over_once_and_only_to_its_owner() {
        let (jobs, ana, eva) = (Jobs::default(), user("ana"), user("eva"));
        begun(&jobs, &ana, "1").unwrap();
        assert_eq!(jobs.latest_unseen(&ana, 1), None, "it belongs to an earlier session");
        assert!(jobs.latest_unseen(&eva, 0).is_none() && jobs.hand_over(&eva, "1").is_none());
        assert!(jobs.hand_over(&ana, "1").unwrap().outcome.is_none());

        jobs.end("1", outcome(End::Fail));
        assert_eq!(jobs.latest_unseen(&ana, 0).as_deref(), Some("1"));
        let handed = jobs.hand_over(&ana, "1").unwrap();
        assert!(handed.outcome.is_some_and(|it| it.end == End::Fail) && !handed.form.has("password"));
        assert_eq!(jobs.latest_unseen(&ana, 0), None);
    }

    #[test]
    fn the_number_of_jobs_is_limited() {
        let (jobs, ana) = (Jobs::default(), user("ana"));
        let count = (0..200).filter(|id| begun(&jobs, &ana, &id.to_string()).is_some()).count();
        assert_eq!(count, MAX_RUNNING);
        for id in 0..200 {
            jobs.end(&id.to_string(), outcome(End::Success));
            let _ = begun(&jobs, &ana, &format!("new {id}"));
            jobs.end(&format!("new {id}"), outcome(End::Success));
        }
        assert!(jobs.table().len() <= JOBS_MAX);
    }
}
