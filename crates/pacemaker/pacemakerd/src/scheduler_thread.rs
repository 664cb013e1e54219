//! Runs the scheduler on a separate thread, so that a large transition does not delay messages.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, OnceLock};

use pacemaker_core::Decisions;
use sys::poll::EventFd;
use xml::Document;

use crate::log::Log;
use crate::scheduler_progress::{Progress, cpu_ms};
use crate::scheduling::{Answer, Logged, schedule};
use crate::store::pe_inputs::{DIRECTORY, Inputs, Series};

/// The result of a scheduler run.
#[derive(Debug)]
pub struct Decision {
    pub id: u32,
    pub graph: Result<Document, String>,
    /// When the transition may become stale without any input, in ms from now.
    pub recheck_ms: Option<u64>,
    /// The file that holds its input, if saved.
    pub input: Option<PathBuf>,
    pub series: Series,
    /// What the event log is to say about it.
    pub news: Option<event_log::decision::Decision>,
}

struct Question {
    id: u32,
    cib: Document,
    now_s: i64,
    is_first: bool,
}

/// The worker thread and its channels.
pub struct SchedulerThread {
    questions: Sender<Question>,
    answers: Receiver<Decision>,
    wake: Arc<EventFd>,
    thread_id: Arc<OnceLock<i32>>,
    /// The runs that have not been answered, and the progress of the oldest.
    unanswered: usize,
    progress: Progress,
    /// The next run is the first since this node became the DC.
    is_first: bool,
}

impl SchedulerThread {
    /// # Errors
    /// If the eventfd cannot be created.
    pub fn start(log: Log) -> Result<SchedulerThread, sys::Errno> {
        let (questions, inbox) = channel::<Question>();
        let (outbox, answers) = channel();
        let wake = Arc::new(EventFd::new()?);
        let bell = Arc::clone(&wake);
        let thread_id = Arc::new(OnceLock::new());
        let own_id = Arc::clone(&thread_id);
        std::thread::spawn(move || {
            own_id.get_or_init(|| rustix::thread::gettid().as_raw_nonzero().get());
            let (mut inputs, mut logged) = (Inputs::start(DIRECTORY), Logged::default());
            let mut decisions = Decisions::default();
            while let Ok(question) = inbox.recv() {
                let decision = decide(question, &mut inputs, &mut decisions, &mut logged, &log);
                if outbox.send(decision).is_err() {
                    return;
                }
                bell.notify();
            }
        });
        Ok(SchedulerThread {
            questions,
            answers,
            wake,
            thread_id,
            unanswered: 0,
            progress: Progress::begin(0),
            is_first: true,
        })
    }

    /// Requests a scheduler run; `false` if the worker is gone.
    pub fn ask(&mut self, id: u32, cib: Document, now_s: i64) -> bool {
        if self.unanswered == 0 {
            self.progress = Progress::begin(sys::clock::monotonic_ms());
        }
        self.unanswered += 1;
        self.questions.send(Question { id, cib, now_s, is_first: std::mem::take(&mut self.is_first) }).is_ok()
    }

    /// Another DC may run the scheduler meanwhile, so the next run cannot be compared with the last one.
    pub fn forget_decisions(&mut self) {
        self.is_first = true;
    }

    pub fn wake(&self) -> &EventFd {
        &self.wake
    }

    pub fn take(&mut self) -> Option<Decision> {
        let decision = self.answers.try_recv().ok()?;
        self.unanswered -= 1;
        self.progress = Progress::begin(sys::clock::monotonic_ms());
        Some(decision)
    }

    /// Whether the thread is idle or working, as opposed to stuck.
    pub fn is_alive(&mut self, now_ms: u64) -> bool {
        self.unanswered == 0 || self.progress.is_advancing(now_ms, || cpu_ms(*self.thread_id.get()?))
    }
}

/// A scheduler bug must not crash the daemon, so it is turned into an error.
fn decide(
    question: Question,
    inputs: &mut Inputs,
    decisions: &mut Decisions,
    logged: &mut Logged,
    log: &Log,
) -> Decision {
    let Question { id, cib, now_s, is_first } = question;
    if is_first {
        *decisions = Decisions::default();
    }
    let cib = Arc::new(cib);
    let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        schedule(cib.clone(), now_s, logged, decisions)
    }));
    let refused = |reason: String| {
        let most = Series::Error.default_max();
        (Err(reason), None, Series::Error, most, None)
    };
    let (mut graph, recheck_ms, series, most, news) = match outcome {
        Ok(Ok(Answer { graph, recheck_ms, series, most, log: lines, news })) => {
            lines.iter().for_each(|(level, text)| log.line("pacemaker-schedulerd", *level, text));
            (Ok(graph), recheck_ms, series, most, news)
        }
        Ok(Err(error)) => refused(error.to_string()),
        Err(_) => refused("the scheduler failed on this configuration".into()),
    };
    let input = inputs.keep(&cib, now_s, series, most);
    if let (Ok(graph), Some(input)) = (&mut graph, &input) {
        graph.set_attr(graph.root(), "source", &input.to_string_lossy());
    }
    Decision { id, graph, recheck_ms, input, series, news }
}
