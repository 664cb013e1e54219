//! `crm_simulate` as a black box: a CIB and options go in, and a report, a graph and CIBs come out.

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::UNIX_EPOCH;

use simulate::sim::{self, Request};
use xml::Document;

use crate::random::Events;

/// Replaces the time of the clock, so that results can be repeated. It is later than the times in all inputs.
pub const CLOCK_S: i64 = 1_777_880_000;

/// Option names that Pacemaker 3.0.0 knows only in their older form.
const OLDER_NAMES: [(&str, &str); 6] = [
    ("fencing-enabled", "stonith-enabled"),
    ("fencing-action", "stonith-action"),
    ("fencing-timeout", "stonith-timeout"),
    ("fencing-watchdog-timeout", "stonith-watchdog-timeout"),
    ("stop-removed-resources", "stop-orphan-resources"),
    ("cancel-removed-actions", "stop-orphan-actions"),
];

/// The result of `crm_simulate --simulate --show-scores --show-utilization`.
#[derive(Debug)]
pub struct Output {
    pub report: String,
    pub graph: Document,
    /// The CIB with the injected events.
    pub input: Arc<Document>,
    /// The CIB after the transition.
    pub next: Document,
}

pub trait Simulator {
    /// Schedules and executes one transition.
    ///
    /// # Errors
    /// If the input is refused, or the simulator crashes.
    fn run(&self, cib: &Document, events: &Events) -> Result<Output, String>;
}

/// The `crm_simulate` of this source tree, without a process and without schema validation.
#[derive(Debug)]
pub struct Builtin;

impl Simulator for Builtin {
    fn run(&self, cib: &Document, events: &Events) -> Result<Output, String> {
        let request = Request {
            injections: events.injections.clone(),
            op_fail: events.op_fail.clone(),
            scores: true,
            utilization: true,
            ..Request::full(CLOCK_S, events.date.as_deref())
        };
        let result = catch_unwind(AssertUnwindSafe(|| sim::run(cib, &request))).map_err(|_| "panic")?;
        let run = result.map_err(|error| error.to_string())?;

        Ok(Output {
            report: status::tree::text(&simulate::record::text(&run.parts)),
            graph: run.decided.ok_or("no graph")?.graph_xml(),
            input: run.input.ok_or("no input")?,
            next: Arc::unwrap_or_clone(run.output.ok_or("no resulting CIB")?),
        })
    }
}

/// Another `crm_simulate`. Its answers are cached in `target/scheduler-oracle`.
#[derive(Debug)]
pub struct Program(pub PathBuf);

impl Program {
    /// Pacemaker 3.0, as `cargo xtask test --install` unpacks it.
    pub fn pacemaker_3() -> Program {
        Program(target().join("pacemaker-3/bin/crm_simulate"))
    }

    fn cached_answer(&self, input: &str, events: &Events) -> std::io::Result<String> {
        static CALLS: AtomicU32 = AtomicU32::new(0);

        let cache = target().join("scheduler-oracle");
        let version = (self.0.canonicalize()?, self.0.metadata()?.modified()?);
        let question = format!("{version:?} {:?} {input}", events.options());
        let file = cache.join(xml::md5_hex(question.as_bytes()));
        if let Ok(answer) = fs::read_to_string(&file) {
            return Ok(answer);
        }

        let call = CALLS.fetch_add(1, Ordering::Relaxed);
        let scratch = cache.join(format!("run-{}-{call}", std::process::id()));
        fs::create_dir_all(&scratch)?;
        let answer = self.execute(&scratch, input, events);
        if let Ok(answer) = &answer {
            fs::write(scratch.join("answer"), answer)?;
            fs::rename(scratch.join("answer"), file)?;
        }
        fs::remove_dir_all(scratch)?;
        answer
    }

    /// Returns the fields of [`Output`], separated by null characters.
    fn execute(&self, scratch: &Path, input: &str, events: &Events) -> std::io::Result<String> {
        let clock_s = || UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
        fs::write(scratch.join("cib"), input)?;

        // The coarse clock of `time()` can lag behind this one.
        let start_s = clock_s().saturating_sub(1);
        let output = Command::new("timeout")
            .arg("60")
            .arg(std::path::absolute(&self.0)?)
            .args(["-S", "-s", "-U", "-x", "cib", "-G", "graph", "-I", "input", "-O", "next"])
            .args(events.options())
            .current_dir(scratch)
            .env("CIB_shadow_dir", scratch)
            .envs([("LC_ALL", "C"), ("TZ", "UTC")])
            .output()?;

        // A stalled transition has a failure status too, so the files decide whether there is an answer.
        let mut answer = String::from_utf8_lossy(&output.stdout).into_owned();
        for name in ["graph", "input", "next"] {
            let Ok(text) = fs::read_to_string(scratch.join(name)) else {
                let errors = String::from_utf8_lossy(&output.stderr);
                let last = errors.lines().last().unwrap_or_default();
                return Err(std::io::Error::other(format!("{}: {last}", output.status)));
            };
            answer.extend(["\0", &text]);
        }
        for time_s in start_s..=clock_s() {
            answer = answer.replace(&format!("\"{time_s}\""), &format!("\"{CLOCK_S}\""));
        }
        Ok(answer)
    }
}

impl Simulator for Program {
    fn run(&self, cib: &Document, events: &Events) -> Result<Output, String> {
        let answer = self.cached_answer(&cib.to_text(), events).map_err(|error| error.to_string())?;
        let [report, graph, input, next] = answer.split('\0').collect::<Vec<_>>()[..] else {
            return Err("the cached answer is incomplete".to_string());
        };
        let parse = |text| Document::parse(text).map_err(|error| error.to_string());
        Ok(Output {
            report: report.to_string(),
            graph: parse(graph)?,
            input: Arc::new(parse(input)?),
            next: parse(next)?,
        })
    }
}

fn target() -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    // Test programs are in `PROFILE/build/CRATE/HASH/out`, and other programs in `PROFILE`.
    let is_test = program.parent().is_some_and(|directory| directory.ends_with("out"));
    program.ancestors().nth(if is_test { 6 } else { 2 }).unwrap_or(&program).to_path_buf()
}

/// Converts a CIB to a form that means the same to every Pacemaker 3.0, and turns validation off because it would take most
/// of the time. Returns `None` if the CIB cannot be upgraded.
pub fn portable(mut cib: Document) -> Option<Document> {
    cib::upgrade::for_decision(&mut cib).ok()?;
    cib.set_attr(cib.root(), "validate-with", "none");
    // Pacemaker 3.0.0 aborts on a feature set that is newer than its own.
    cib.remove_attr(cib.root(), "crm_feature_set");

    let options = cib.root_element().path(&["configuration", "crm_config"])?;
    for pair in options.descendants().map(xml::Element::id).collect::<Vec<_>>() {
        if let Some((_, older)) = OLDER_NAMES.iter().find(|(name, _)| cib.attr(pair, "name") == Some(name)) {
            cib.set_attr(pair, "name", older);
        }
    }
    Some(cib)
}
