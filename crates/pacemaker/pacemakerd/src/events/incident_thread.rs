//! The thread that determines the health and keeps this node's table of incidents.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::time::Duration;

use base::iso8601::Zone;
use event_log::incident::legacy;
use event_log::notification::{Attempt, Due, Target};
use event_log::{Entry, Mask};
use health::incidents::{Incidents, Now, Output, Partition};
use health::{Facts, Health};
use xml::Document;

use crate::events::announcements::{Announcer, now_ms};
use crate::events::incident_files::{self, Files, Progress};
use crate::events::{event_store, host, notifier};
use crate::log::Log;

const LOG_NAME: &str = "pacemakerd";
/// The most inputs that wait for the thread.
const WAITING_MAX: usize = 4_000;
const TICK_MS: u64 = 250;
const VOTES_INTERVAL_MS: u64 = 3_000;
/// The pause after an assessment, as a multiple of its duration, and its limit.
const PAUSE_FACTOR: u64 = 5;
const PAUSE_MAX_MS: u64 = 20_000;
/// How long an exit waits for the table to be stored.
const EXIT_WAIT: Duration = Duration::from_millis(300);

pub enum Input {
    Event(Box<Entry>),
    Partition(Partition),
    Secrets(Box<Mask>),
    Configuration {
        targets: Vec<Target>,
        has_acls: bool,
    },
    /// To be assessed. `members` are the nodes on which Pacemaker runs.
    Cib {
        cib: Box<Document>,
        /// The fencing history.
        fencing: Box<Document>,
        members: Vec<String>,
    },
    Update {
        from: String,
        text: String,
    },
    Attempted(Box<Attempt>),
    /// The id of a target that has accepted a test message.
    PassedTest(String),
    /// The sender is dropped when the table has been stored.
    Close(Sender<()>),
}

/// What the thread asks of the event loop.
#[derive(Default)]
pub struct Demand {
    /// It needs the CIB whenever that changes.
    pub is_keeper: AtomicBool,
    /// It needs the CIB although that has not changed.
    pub is_outdated: AtomicBool,
    pub not_before_ms: AtomicU64,
}

#[derive(Clone)]
pub struct Inbox(SyncSender<(Now, Input)>);

impl Inbox {
    /// Returns whether the thread has room for the input.
    pub fn offer(&self, input: Input) -> bool {
        self.0.try_send((now(), input)).is_ok()
    }

    pub fn close(&self) {
        let (running, ended) = channel();
        self.offer(Input::Close(running));
        let _ = ended.recv_timeout(EXIT_WAIT);
    }
}

fn now() -> Now {
    Now { monotonic_ms: sys::clock::monotonic_ms(), wall_ms: now_ms() }
}

pub fn start(node: String, log: Log, announcer: Announcer) -> (Inbox, Arc<Demand>) {
    let (sender, inputs) = sync_channel(WAITING_MAX);
    let handles = (Inbox(sender), Arc::new(Demand::default()));
    let (inbox, demand) = handles.clone();

    std::thread::spawn(move || {
        let stored = incident_files::load(&log);
        let is_first_start = stored.is_none();
        let worker = Worker {
            incidents: Incidents::new(now(), node, crate::daemon::random_uuid(), stored.unwrap_or_default()),
            files: Files::start(),
            assessed: None,
            version: None,
            mask: None,
            last_failed: None,
            needs_import: is_first_start,
            tick_ms: 0,
            votes_ms: 0,
            inbox,
            demand,
            announcer,
            log,
        };
        worker.serve(&inputs);
    });
    handles
}

struct Worker {
    incidents: Incidents,
    files: Files,
    /// The facts with which the health was last determined or requested.
    assessed: Option<Facts>,
    /// The version of the CIB that was last assessed, unless the facts or the partition have changed since.
    version: Option<cib::Version>,
    /// The secrets of the configuration with which the daemon has started.
    mask: Option<Mask>,
    /// The resource whose failure the previous event reported.
    last_failed: Option<String>,
    /// This node has never kept a table, so its incidents are in the event log.
    needs_import: bool,
    /// When these are next due.
    tick_ms: u64,
    votes_ms: u64,
    inbox: Inbox,
    demand: Arc<Demand>,
    announcer: Announcer,
    log: Log,
}

impl Worker {
    fn serve(mut self, inputs: &Receiver<(Now, Input)>) {
        loop {
            let input = inputs.recv_timeout(Duration::from_millis(TICK_MS)).ok();
            if let Some((_, Input::Close(_running))) = input {
                if self.mask.is_some() {
                    self.files.publish(&mut self.incidents);
                }
                return self.files.close();
            }

            if catch_unwind(AssertUnwindSafe(|| self.handle(input))).is_err() {
                self.log.error(LOG_NAME, "An internal error has interrupted the recording of incidents");
            }
        }
    }

    fn handle(&mut self, input: Option<(Now, Input)>) {
        // Timers follow the time of the inputs, so that they do not overtake those that are still waiting.
        let now = input.as_ref().map_or_else(now, |(now, _)| *now);

        match input.map(|(_, input)| input) {
            Some(Input::Event(entry)) => {
                self.incidents.handle_event(now, event_store::completed(*entry, &mut self.last_failed));
            }
            Some(Input::Partition(partition)) => {
                self.version = None;
                self.incidents.handle_partition(now, partition);
            }
            Some(Input::Configuration { targets, has_acls }) => {
                self.incidents.handle_targets(targets);
                self.files.set_acls(has_acls);
            }
            Some(Input::Secrets(mask)) => self.mask = Some(*mask),
            Some(Input::Cib { cib, fencing, members }) => self.assess(now, *cib, &fencing, &members),
            Some(Input::Update { from, text }) => match serde_json::from_str(&text) {
                Ok(update) => self.incidents.handle_update(now, &from, update),
                Err(error) => {
                    self.log.warning(LOG_NAME, &format!("Cannot read the incidents of {from}: {error}"))
                }
            },
            Some(Input::Attempted(attempt)) => self.incidents.handle_attempt(now, *attempt),
            Some(Input::PassedTest(target)) => self.incidents.handle_passed_test(&target),
            Some(Input::Close(_)) | None => {}
        }

        if self.needs_import {
            self.import();
        }
        if now.monotonic_ms >= self.tick_ms {
            self.tick_ms = now.monotonic_ms + TICK_MS;
            self.incidents.handle_timeout(now);
            self.request_cib(now);
            // An empty table on the disk would prevent the import.
            if self.mask.is_some() {
                self.files.publish(&mut self.incidents);
                self.files.publish_progress(self.progress());
            }
        }
        self.execute();
    }

    fn progress(&self) -> Progress {
        match self.version {
            _ if self.incidents.is_merging() => Progress::Outdated,
            _ if !self.incidents.is_keeper() => Progress::Follows,
            Some(version) => Progress::Assessed(version),
            None => Progress::Outdated,
        }
    }

    fn import(&mut self) {
        let Some(mask) = self.mask.clone().map(event_store::with_stored_secrets) else { return };
        self.needs_import = false;

        // Release 0.1.0 logged exit reasons without masking them.
        let mut entries = event_store::entries();
        for entry in &mut entries {
            mask.apply_to(entry);
        }
        self.incidents.handle_imported(legacy::import(&entries, true));
    }

    /// Asks the event loop for the CIB if this node has become the keeper, or if its facts have changed.
    fn request_cib(&mut self, now: Now) {
        let is_keeper = self.incidents.is_keeper();
        self.demand.is_keeper.store(is_keeper, Ordering::Relaxed);
        if !is_keeper {
            self.assessed = None;
            return;
        }

        if now.monotonic_ms >= self.votes_ms {
            self.votes_ms = now.monotonic_ms + VOTES_INTERVAL_MS;
            self.incidents.facts_mut().votes = host::votes();
            if let Some(nodes) = host::configured_nodes() {
                self.incidents.facts_mut().configured_nodes = nodes;
            }
        }
        if self.assessed.as_ref() != Some(self.incidents.facts()) {
            self.assessed = Some(self.incidents.facts().clone());
            self.version = None;
            self.demand.is_outdated.store(true, Ordering::Relaxed);
            self.announcer.wake();
        }
    }

    fn assess(&mut self, now: Now, cib: Document, fencing: &Document, members: &[String]) {
        self.version = Some(cib::Version::of(cib.root_element()));
        let began_ms = sys::clock::monotonic_ms();
        // The scheduler's own thread reports an input on which it fails.
        let health =
            catch_unwind(AssertUnwindSafe(|| health_of(cib, fencing, members, self.incidents.facts_mut())));

        let ended_ms = sys::clock::monotonic_ms();
        let pause_ms = ((ended_ms - began_ms) * PAUSE_FACTOR).min(PAUSE_MAX_MS);
        self.demand.not_before_ms.store(ended_ms + pause_ms, Ordering::Relaxed);
        self.announcer.wake();

        self.assessed = Some(self.incidents.facts().clone());
        self.incidents.handle_health(now, health.ok().flatten());
    }

    fn execute(&mut self) {
        while let Some(output) = self.incidents.poll_output() {
            match output {
                Output::Send(update) => {
                    self.announcer.send_incidents(serde_json::to_string(&update).unwrap_or_default())
                }
                Output::Announce(entry) => self.announcer.announce(*entry),
                Output::Deliver(due) => self.deliver(*due),
                Output::Unsilence(key) => notifier::unsilence(key.to_string(), self.log.clone()),
            }
        }
    }

    /// Each target has at most one attempt at a time, and a slow one must not hold up the others.
    fn deliver(&mut self, due: Due) {
        let mut unsent = due.attempt();
        let inbox = self.inbox.clone();
        let log = self.log.clone();
        let started = std::thread::Builder::new().spawn(move || {
            let attempt = Box::new(notifier::deliver(&due, &log));
            let _ = inbox.0.send((now(), Input::Attempted(attempt)));
        });

        if let Err(error) = started {
            unsent.failure = Some(format!("cannot start a thread: {error}"));
            self.incidents.handle_attempt(now(), unsent);
        }
    }
}

/// `None` while the DC has not yet described the cluster in the CIB.
fn health_of(cib: Document, fencing: &Document, members: &[String], facts: &mut Facts) -> Option<Health> {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    let settings = scheduler::Settings { now_s: sys::clock::now_s(), zone, ..Default::default() };
    let mask = event_store::with_stored_secrets(Mask::of(&cib));
    let schedule =
        scheduler::schedule(cib, &settings).ok().filter(|it| health::is_reportable(&it.state, members))?;

    facts.fencing_gap = status::protection::fencing_gap(&schedule.state).map(|text| mask.apply(&text));
    let history = Some(Ok(status::fencing::FenceHistory::read(fencing)));
    facts.unrepaired_fencing =
        status::protection::unrepaired(&schedule.state, &history).map(|text| mask.apply(&text));

    // Incidents quote the blocks that every display shows.
    let mut outside =
        snapshot::Outside { now_s: settings.now_s, zone, fencing: history, ..Default::default() };
    outside.published.facts = facts.clone();
    if !schedule.state.config.options.has_quorum {
        outside.votes = snapshot::live::votes();
    }

    let mut health = snapshot::Snapshot::of_schedule(&schedule, &outside).health;
    let mut texts = Vec::new();
    for problem in &mut health.problems {
        texts.extend(
            [&mut problem.detail, &mut problem.explanation, &mut problem.remedy].into_iter().flatten(),
        );
    }
    texts.extend(health.diagnosis.iter_mut().flatten().flat_map(|it| it.block.texts_mut()));
    for text in texts {
        *text = mask.apply(text);
    }
    Some(health)
}
