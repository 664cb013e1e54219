//! What people have begun from the page and is not done at once. It goes on when nobody looks any more, and whoever comes back sees
//! how far it is and what came of it.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tokio::sync::{mpsc, watch};
use web::actions::Command;
use web::{Job, Panel, View};

use crate::auth::user::User;
use crate::worker::command;

/// Works at once. More are more than people do.
const AT_ONCE_MAX: usize = 32;
/// Works that are remembered, at work or ended.
const JOBS_MAX: usize = 100;
/// How long the result of an ended one is kept.
const MEMORY: Duration = Duration::from_secs(30 * 60);
/// Bytes that are read of what a command says.
const SAID_MAX_BYTES: u64 = 1 << 20;
/// Lines on their way from a command to its work.
const LINES_ON_THE_WAY: usize = 64;

/// What a command said in the end: that it is done, or why not.
pub type Ending = Result<String, String>;

struct Kept {
    owner: String,
    job: Job,
    /// What is run, as long as it is: with passwords, which its text does not have.
    order: Command,
    /// The form with which it was begun, without its password.
    panel: Panel,
    /// Where it was begun.
    view: View,
    ending: watch::Sender<Option<Ending>>,
    begun: Instant,
    ended: Option<Instant>,
    is_seen: bool,
}

/// A work that has ended, for the page that shows the result.
pub struct Ended {
    pub panel: Panel,
    pub view: View,
    pub command: String,
    pub ending: Ending,
}

#[derive(Default)]
pub struct Jobs {
    table: Mutex<Vec<Kept>>,
    /// Grows with every change.
    version: AtomicU64,
}

impl Jobs {
    fn table(&self) -> MutexGuard<'_, Vec<Kept>> {
        // What is in it is whole after each statement.
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn version(&self) -> u64 {
        self.version.load(Ordering::Relaxed)
    }

    fn changed(&self) {
        self.version.fetch_add(1, Ordering::Relaxed);
    }

    /// Remembers a work. Nothing when too many are going on.
    pub fn begin(&self, owner: &User, job: Job, order: &Command, panel: &Panel, view: &View) -> Option<()> {
        let mut table = self.table();
        table.retain(|kept| kept.ended.is_none_or(|at| at.elapsed() < MEMORY));
        if table.iter().filter(|kept| kept.ended.is_none()).count() >= AT_ONCE_MAX {
            return None;
        }
        if table.len() >= JOBS_MAX
            && let Some(oldest) = table.iter().position(|kept| kept.ended.is_some())
        {
            table.remove(oldest);
        }
        let mut panel = panel.clone();
        panel.form.set("password", "");
        let (owner, order, view) = (owner.name.clone(), order.clone(), view.clone());
        let ending = watch::Sender::new(None);
        table.push(Kept {
            owner,
            job,
            order,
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

    /// The number of a work of this user that does the same and has not ended: a second press of the button finds it.
    pub fn same(&self, owner: &User, order: &Command) -> Option<String> {
        let table = self.table();
        let is_same = |kept: &&Kept| kept.ended.is_none() && kept.owner == owner.name && kept.order == *order;
        table.iter().find(is_same).map(|kept| kept.job.id.clone())
    }

    pub fn hear(&self, id: &str, line: &str) {
        if let Some(kept) = self.table().iter_mut().find(|kept| kept.job.id == id) {
            kept.job.hear(line);
        }
        self.changed();
    }

    pub fn end(&self, id: &str, ending: Ending) {
        if let Some(kept) = self.table().iter_mut().find(|kept| kept.job.id == id) {
            kept.job.has_ended = true;
            kept.order = Command::default();
            kept.ended = Some(Instant::now());
            kept.ending.send_replace(Some(ending));
        }
        self.changed();
    }

    /// Waits for the end, but not for long.
    pub async fn wait(&self, id: &str, limit: Duration) {
        let ending = self.table().iter().find(|kept| kept.job.id == id).map(|kept| kept.ending.subscribe());
        if let Some(mut ending) = ending {
            let _ = tokio::time::timeout(limit, ending.wait_for(Option::is_some)).await;
        }
    }

    /// What came of a work, for who began it; from then on its result counts as seen. Nothing while it goes on.
    pub fn ended(&self, owner: &User, id: &str) -> Option<Ended> {
        let mut table = self.table();
        let kept = table.iter_mut().find(|kept| kept.job.id == id && kept.owner == owner.name)?;
        let ending = kept.ending.borrow().clone()?;
        kept.is_seen = true;
        let ended = Ended {
            panel: kept.panel.clone(),
            view: kept.view.clone(),
            command: kept.job.command.clone(),
            ending,
        };
        drop(table);
        self.changed();
        Some(ended)
    }

    /// What this user has begun so long ago and has not seen the end of.
    pub fn of(&self, owner: &User, age: Duration) -> Arc<[Job]> {
        let table = self.table();
        let open = table
            .iter()
            .filter(|kept| !kept.is_seen && kept.owner == owner.name && kept.begun.elapsed() >= age);
        open.map(|kept| kept.job.clone()).collect()
    }
}

/// Hands on what a stream has, line by line.
async fn read(stream: Option<impl AsyncRead + Unpin>, is_error: bool, lines: mpsc::Sender<(bool, String)>) {
    let Some(stream) = stream else { return };
    let mut all = BufReader::new(stream.take(SAID_MAX_BYTES)).split(b'\n');
    while let Ok(Some(line)) = all.next_segment().await {
        if lines.send((is_error, String::from_utf8_lossy(&line).into_owned())).await.is_err() {
            return;
        }
    }
}

/// Runs a command of pcs in a user's name; `hear` gets each line as it comes.
pub async fn run(
    user: &User,
    order: &Command,
    limit: Duration,
    mut hear: impl FnMut(&str),
) -> Result<String, String> {
    let child = command::spawn(command::as_user(user, "pcs"), "pcs", &order.arguments(), Vec::new());
    let mut child = child.map_err(|error| format!("pcs: {error}"))?;
    let (sender, mut receiver) = mpsc::channel(LINES_ON_THE_WAY);
    let reading = read_both(child.stdout.take(), child.stderr.take(), sender);
    let (mut output, mut errors) = (Vec::new(), Vec::new());
    let job = async {
        let listen = async {
            while let Some((is_error, line)) = receiver.recv().await {
                hear(&line);
                if is_error { errors.push(line) } else { output.push(line) }
            }
        };
        tokio::join!(reading, listen);
        child.wait().await
    };
    let is_success = match tokio::time::timeout(limit, job).await {
        Ok(status) => status.is_ok_and(|status| status.success()),
        Err(_) => return Err(format!("pcs did not end within {} s", limit.as_secs())),
    };
    let said = if errors.iter().any(|line| !line.trim().is_empty()) { errors } else { output };
    if is_success { Ok(said.join("\n")) } else { Err(reason(&said).join("\n")) }
}

async fn read_both(
    stdout: Option<impl AsyncRead + Unpin>,
    stderr: Option<impl AsyncRead + Unpin>,
    sender: mpsc::Sender<(bool, String)>,
) {
    tokio::join!(read(stdout, false, sender.clone()), read(stderr, true, sender));
}

/// The lines that say why it failed: what had gone well before is not among them.
fn reason(said: &[String]) -> &[String] {
    let first = said.iter().position(|line| line.starts_with("Error: ")).unwrap_or(0);
    said.get(first..).unwrap_or_default()
}

/// What is done within this time needs no page that says how far it is.
pub const QUICK: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use web::Form;
    use web::actions::find;

    use super::*;

    fn order() -> Command {
        Command { words: vec!["x".into()], ..Command::default() }
    }

    fn begun(jobs: &Jobs, owner: &User, id: &str) -> Option<()> {
        let action = find("start-all").unwrap();
        let job = Job::new(id.into(), action, "", "pcs x", 0, &[], &[]);
        let panel = Panel::new(action, Form::parse("password=hush"), None);
        jobs.begin(owner, job, &order(), &panel, &View::Nodes)
    }

    fn user(name: &str) -> User {
        User { name: name.into(), groups: Vec::new() }
    }

    #[tokio::test]
    async fn who_began_it_sees_the_end_and_nobody_else() {
        let (jobs, ana, eva) = (Jobs::default(), user("ana"), user("eva"));
        begun(&jobs, &ana, "1").unwrap();
        assert_eq!(jobs.same(&ana, &order()).as_deref(), Some("1"));
        assert!(jobs.same(&eva, &order()).is_none() && jobs.of(&eva, Duration::ZERO).is_empty());
        let before = jobs.version();
        jobs.hear("1", "a line");
        assert!(jobs.version() > before);
        assert!(jobs.ended(&ana, "1").is_none(), "it goes on");
        jobs.end("1", Err("no".into()));
        jobs.wait("1", Duration::from_secs(600)).await;
        assert_eq!(jobs.of(&ana, Duration::ZERO).len(), 1, "not seen yet");
        assert!(jobs.ended(&eva, "1").is_none());
        let ended = jobs.ended(&ana, "1").unwrap();
        assert_eq!((ended.ending, ended.view), (Err("no".into()), View::Nodes));
        assert!(!ended.panel.form.has("password"), "nobody needs it any more");
        assert!(jobs.of(&ana, Duration::ZERO).is_empty() && jobs.same(&ana, &order()).is_none());
        assert!(jobs.ended(&ana, "1").is_some(), "a reload shows it again");
    }

    #[test]
    fn there_is_a_limit() {
        let (jobs, ana) = (Jobs::default(), user("ana"));
        let count = (0..200).filter(|id| begun(&jobs, &ana, &id.to_string()).is_some()).count();
        assert_eq!(count, AT_ONCE_MAX);
        for id in 0..200 {
            jobs.end(&id.to_string(), Ok(String::new()));
            let _ = begun(&jobs, &ana, &format!("new {id}"));
            jobs.end(&format!("new {id}"), Ok(String::new()));
        }
        assert!(jobs.table().len() <= JOBS_MAX);
    }

    #[test]
    fn a_failure_begins_with_its_error() {
        let said = ["a: done", "Error: b: no", "more"].map(str::to_string);
        assert_eq!(reason(&said), &said[1..]);
        assert_eq!(reason(&said[..1]), &said[..1]);
    }
}
