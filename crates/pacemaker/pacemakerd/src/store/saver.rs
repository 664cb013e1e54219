//! Loads the CIB at startup, and saves it on a separate thread.

use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use cib::{Kept, Lost, State, Version};
use pacemaker_client::store::{CIB_DIRECTORY, Loaded, Rejection, Store};
use sys::poll::EventFd;
use xml::Document;

use crate::log::Log;

const LOG_NAME: &str = "pacemaker-based";
/// Retry interval after a failed write.
const RETRY: Duration = Duration::from_secs(1);
/// How long clients wait when the disk cannot be written. Their changes apply regardless, because a cluster must be able to
/// move resources while a disk is full.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long shutdown waits for the last state to be written.
const LAST_WRITE_WAIT: Duration = Duration::from_secs(2);

/// Writes the CIB to disk on a separate thread. Only the newest queued state is written, so many changes share one write.
pub struct Saver {
    jobs: Option<Sender<Job>>,
    newest: Newest,
    shared_report: Arc<Mutex<WriterReport>>,
    wake: Arc<EventFd>,
    /// Closed by the thread when it ends.
    end: Receiver<()>,
}

/// The newest state that the writer has not taken. A queue would grow by one CIB with each change while the disk hangs.
type Newest = Arc<Mutex<Option<(u64, Box<State>)>>>;

enum Job {
    TakeNewest,
    Keep(Box<Lost>),
}

/// The thread's report.
#[derive(Debug, Default)]
struct WriterReport {
    /// Number and description of the newest state that was written or is no longer waited for.
    done: Option<(u64, Kept)>,
    /// Lines for the log: an error or a notice.
    lines: Vec<Result<String, String>>,
}

impl Saver {
    /// Loads the last saved state, and starts the writer thread.
    ///
    /// # Errors
    /// Any system error. An unreadable state is only logged.
    pub fn open(log: &Log) -> Result<(Saver, State), sys::Errno> {
        let owner = crate::accounts::daemon_ids().and_then(|(user, group)| user.zip(group));
        let store = Store::new(CIB_DIRECTORY, owner);
        if let Err(error) = store.fix_ownership() {
            let text = format!("Cannot fix the ownership of the files in {CIB_DIRECTORY}: {error}");
            log.error(LOG_NAME, &text);
        }
        let state = load(&store, log);
        Ok((Saver::start(store, RETRY, WRITE_TIMEOUT)?, state))
    }

    fn start(store: Store, retry: Duration, write_timeout: Duration) -> Result<Saver, sys::Errno> {
        let (jobs, inbox) = channel::<Job>();
        let (ended, end) = channel::<()>();
        let shared_report = Arc::new(Mutex::new(WriterReport::default()));
        let wake = Arc::new(EventFd::new()?);
        let (told_too, wake_too) = (shared_report.clone(), wake.clone());
        let newest = Newest::default();
        let mut writer = Writer {
            newest: newest.clone(),
            store,
            retry,
            write_timeout,
            shared_report: told_too,
            wake: wake_too,
            waiting: None,
            refuses_since: None,
        };
        std::thread::spawn(move || {
            writer.run(&inbox);
            drop(ended);
        });
        Ok(Saver { jobs: Some(jobs), newest, shared_report, wake, end })
    }

    /// Writes a state, unless a newer one comes first. Later ones have higher numbers.
    pub fn save(&self, number: u64, state: Box<State>) {
        let older = self.newest.lock().unwrap_or_else(PoisonError::into_inner).replace((number, state));
        if older.is_none() {
            self.send(Job::TakeNewest);
        }
    }

    /// Archives changes that were superseded by another configuration.
    pub fn keep(&self, lost: Box<Lost>) {
        self.send(Job::Keep(lost));
    }

    fn send(&self, job: Job) {
        // The send fails only if the thread has exited, which happens only with the process.
        let _ = self.jobs.as_ref().map(|jobs| jobs.send(job));
    }

    /// Readable when the thread has a report.
    pub fn wake(&self) -> &EventFd {
        &self.wake
    }

    /// Call when [`Saver::wake`] is readable. Returns the newest state that was written or whose write timed out, if not yet
    /// reported.
    pub fn take_report(&self, log: &Log) -> Option<(u64, Kept)> {
        self.wake.clear();
        let shared_report =
            std::mem::take(&mut *self.shared_report.lock().unwrap_or_else(PoisonError::into_inner));
        for line in shared_report.lines {
            match line {
                Ok(notice) => log.notice(LOG_NAME, &notice),
                Err(error) => log.error(LOG_NAME, &error),
            }
        }
        shared_report.done
    }
}

impl Drop for Saver {
    /// Writes the latest state before the process exits, unless the disk hangs.
    fn drop(&mut self) {
        self.jobs = None;
        let _ = self.end.recv_timeout(LAST_WRITE_WAIT);
    }
}

/// The writer thread's state.
struct Writer {
    newest: Newest,
    store: Store,
    retry: Duration,
    write_timeout: Duration,
    shared_report: Arc<Mutex<WriterReport>>,
    wake: Arc<EventFd>,
    /// The newest state that is not on the disk.
    waiting: Option<(u64, Box<State>)>,
    /// When writes began to fail.
    refuses_since: Option<Instant>,
}

impl Writer {
    fn run(&mut self, inbox: &Receiver<Job>) {
        loop {
            let job = match self.waiting {
                Some(_) => inbox.recv_timeout(self.retry),
                None => inbox.recv().map_err(|_| RecvTimeoutError::Disconnected),
            };
            let mut next = match job {
                Ok(job) => Some(job),
                Err(RecvTimeoutError::Timeout) => None,
                Err(RecvTimeoutError::Disconnected) => return,
            };
            while let Some(job) = next {
                match job {
                    Job::TakeNewest => {
                        self.waiting = self.newest.lock().unwrap_or_else(PoisonError::into_inner).take();
                    }
                    Job::Keep(lost) => self.keep(&lost),
                }
                next = inbox.try_recv().ok();
            }
            self.write();
        }
    }

    fn write(&mut self) {
        let Some((number, state)) = self.waiting.take() else { return };
        let done = Some((number, state.kept()));
        let Err(error) = self.store.save(&state) else {
            let is_back = self.refuses_since.take().is_some();
            return self.post_report(
                done,
                is_back.then(|| Ok("Writing the CIB to disk succeeded again".to_string())),
            );
        };
        self.waiting = Some((number, state));
        let is_news = self.refuses_since.is_none();
        let since = *self.refuses_since.get_or_insert_with(Instant::now);
        let line = is_news.then(|| {
            Err(format!(
                "Cannot write the CIB to {CIB_DIRECTORY}: {error}; free some disk space. The CIB is \
                 kept in memory and the write will be retried"
            ))
        });
        self.post_report(done.filter(|_| since.elapsed() >= self.write_timeout), line);
    }

    fn keep(&mut self, lost: &Lost) {
        let version = Version::of(lost.ours.root_element());
        let start = format!(
            "The local configuration ({version}) was superseded by the one from {} ({})",
            lost.winner, lost.version
        );
        let line = match self.store.keep(lost) {
            Ok(note) => Ok(format!(
                "{start}. The local changes were saved; to view them: {}; to apply them again: {}",
                note.show_command(CIB_DIRECTORY),
                note.apply_command(CIB_DIRECTORY)
            )),
            Err(error) => Err(format!("{start}. The local changes could not be saved: {error}")),
        };
        self.post_report(None, Some(line));
    }

    fn post_report(&self, done: Option<(u64, Kept)>, line: Option<Result<String, String>>) {
        let mut shared_report = self.shared_report.lock().unwrap_or_else(PoisonError::into_inner);
        shared_report.done = done.or(shared_report.done);
        shared_report.lines.extend(line);
        drop(shared_report);
        self.wake.notify();
    }
}

fn load(store: &Store, log: &Log) -> State {
    let empty = || State { cib: cib::empty_cib(), lineage: cib::Lineage::default(), base: None };
    let mut state = match store.load() {
        Loaded::Current(state) => state,
        Loaded::History(state, rejection) => {
            report_rejection(store, log, &rejection, "using the most recent backup");
            state
        }
        Loaded::Nothing => empty(),
        Loaded::Unusable(rejection) => {
            report_rejection(store, log, &rejection, "starting with an empty configuration");
            empty()
        }
    };
    state.cib = cib::without_status(state.cib);
    log_cib_errors(log, &state.cib);
    state
}

fn report_rejection(store: &Store, log: &Log, rejection: &Rejection, consequence: &str) {
    log.error(LOG_NAME, &format!("{}: {consequence}", rejection.reason));
    if let Err(error) = store.keep_rejected(rejection) {
        log.error(LOG_NAME, &format!("Cannot keep the rejected CIB in {CIB_DIRECTORY}: {error}"));
    }
}

/// Logs the errors in a hand-edited file. The cluster is still managed, but no change will be accepted.
fn log_cib_errors(log: &Log, cib: &Document) {
    /// Further errors probably share a cause, and `crm_verify` lists them all.
    const FAULTS_MAX: usize = 20;
    let Err(faults) = cib::schema::validate(cib) else { return };
    for fault in faults.iter().take(FAULTS_MAX) {
        log.error(LOG_NAME, &fault.to_string());
    }
    let schema = cib.attr(cib.root(), "validate-with").unwrap_or("no schema specified");
    let text = format!(
        "CIB does not validate with {schema}: changes are refused until it does (crm_verify -LV, cibadmin --replace)"
    );
    log.error(LOG_NAME, &text);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state(epoch: u32) -> Box<State> {
        let text = format!("<cib admin_epoch='0' epoch='{epoch}' num_updates='0'><configuration/></cib>");
        let cib = Document::parse(&text).expect("a CIB");
        Box::new(State { cib, lineage: cib::Lineage::default(), base: None })
    }

    /// Waits until this state is written or has timed out; returns the log lines.
    fn wait(saver: &Saver, number: u64) -> Vec<Result<String, String>> {
        let (mut lines, mut done) = (Vec::new(), 0);
        while done < number {
            std::thread::sleep(Duration::from_millis(1));
            let mut shared_report = saver.shared_report.lock().expect("no panic");
            lines.append(&mut shared_report.lines);
            done = shared_report.done.map_or(0, |(number, _)| number);
        }
        lines
    }

    #[test]
    fn a_write_to_a_full_disk_is_retried_without_another_change() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("saver");
        let store = || Store::new(&directory, None);
        let (retry, write_timeout) = (Duration::from_millis(5), Duration::from_millis(100));
        let saver = Saver::start(store(), retry, write_timeout).expect("a thread");
        saver.save(1, state(1));
        assert!(wait(&saver, 1).is_empty());
        // A directory at the temporary file's path makes writes fail, like a full disk.
        let obstacle = directory.join(".cib.xml.new");
        std::fs::create_dir(&obstacle).expect("room");
        let start = Instant::now();
        saver.save(2, state(2));
        let lines = wait(&saver, 2);
        assert!(start.elapsed() >= write_timeout, "answered at once");
        assert!(
            matches!(lines.as_slice(), [Err(line)] if line.contains("free some disk space")),
            "{lines:?}"
        );
        saver.save(3, state(3));
        assert!(wait(&saver, 3).is_empty(), "told once");
        std::fs::remove_dir(&obstacle).expect("it is ours");
        let is_there =
            || matches!(store().load(), Loaded::Current(state) if state.cib.to_text().contains("\"3\""));
        while !is_there() {
            std::thread::sleep(Duration::from_millis(1));
        }
        drop(saver);
    }
}
