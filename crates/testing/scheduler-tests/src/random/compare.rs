//! Compares Pacemaker's results with Relevo's.

use super::config::NOW_S;
use super::evolve::Events;
use crate::meaning::{Differences, Meaning};
use simulate::record;
use simulate::sim::{self, Request};
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use xml::Document;

/// Heading of the list of scores.
const SCORES: &str = "Assignment Scores and Utilization Information:";

/// Notices about digests. Where they appear depends on the stage that compares the digests.
const NOTICES: [&str; 3] = ["Parameters to ", "Only 'private' parameters ", "notice: Unfencing "];

/// The real time is at least this much later than the simulated time.
const REAL_S: i64 = 100_000_000;

/// The location of Pacemaker's tool, and a directory that it may write to.
#[derive(Debug, Clone)]
pub struct Reference {
    pub program: PathBuf,
    pub scratch: PathBuf,
    /// A directory that keeps this program's answers, so that a repeated comparison runs only Relevo.
    pub cache: Option<PathBuf>,
}

/// The result of a comparison.
#[derive(Debug)]
pub enum Verdict {
    /// The outputs match. Holds the CIB after the simulated execution.
    Same(Option<Document>),
    /// The outputs that differ, each with its differences, and the resulting CIB.
    Different(Differences, Option<Document>),
    /// Pacemaker rejects the input.
    Refused(String),
    /// Pacemaker crashes or hangs.
    Broken(String),
}

impl Verdict {
    /// The CIB after Pacemaker's simulated execution.
    pub fn next_input(&self) -> Option<Document> {
        match self {
            Verdict::Same(next) | Verdict::Different(_, next) => next.clone(),
            Verdict::Refused(_) | Verdict::Broken(_) => None,
        }
    }
}

/// Reads the output of a run with scores.
fn meaning(output: &str, graph: &Document, events: &Events) -> Meaning {
    let (mut report, mut scores, mut in_scores) = (String::new(), String::new(), false);
    for line in output.lines().filter(|line| !NOTICES.iter().any(|start| line.starts_with(start))) {
        // A failure aborts the transition. Which independent actions have run by then depends on their numbers.
        if !events.op_fail.is_empty() && line.starts_with("Revised Cluster Status") {
            break;
        }
        in_scores = line == SCORES || in_scores && !line.is_empty();
        if in_scores { &mut scores } else { &mut report }.extend([line, "\n"]);
    }
    Meaning::new(&report, &scores, graph)
}

impl Reference {
    /// Pacemaker's result, and the CIB after the simulated execution.
    ///
    /// # Errors
    /// If Pacemaker rejects the input or fails.
    pub fn run(&self, cib: &Document, events: &Events) -> Result<(Meaning, Option<Document>), Box<Verdict>> {
        let broken = |why: String| Box::new(Verdict::Broken(why));
        let answer = self.answer(&cib.to_pretty(), events).map_err(|error| broken(error.to_string()))?;
        let [status, output, errors, graph, next] = answer.split('\0').collect::<Vec<_>>()[..] else {
            return Err(broken("the cached answer is incomplete".to_string()));
        };
        match (status.parse::<u8>(), Document::parse(graph)) {
            // Exit status 70: it aborted the simulated execution (because a node has two states, say).
            (Ok(0..=69 | 71..124), Ok(graph)) => {
                Ok((meaning(output, &graph, events), Document::parse(next).ok()))
            }
            (Ok(65 | 66 | 78), _) => Err(Box::new(Verdict::Refused(errors.to_string()))),
            _ => Err(broken(format!("exit status {status}: {errors}"))),
        }
    }

    /// The result of [`Reference::execute`], from the cache if possible.
    fn answer(&self, input: &str, events: &Events) -> std::io::Result<String> {
        let Some(cache) = &self.cache else { return self.execute(input, events) };
        let question = format!("{} {:?} {input}", self.program.display(), events.options());
        let file = cache.join(xml::md5_hex(question.as_bytes()));
        if let Ok(answer) = std::fs::read_to_string(&file) {
            return Ok(answer);
        }

        let answer = self.execute(input, events)?;
        let partial = cache.join(format!("partial-{}", std::process::id()));
        std::fs::create_dir_all(cache)?;
        std::fs::write(&partial, &answer)?;
        std::fs::rename(partial, file)?;
        Ok(answer)
    }

    /// Runs the program. Returns its exit status, output, errors, graph and resulting CIB, separated by null characters.
    fn execute(&self, input: &str, events: &Events) -> std::io::Result<String> {
        let file = |name: &str| self.scratch.join(name);
        std::fs::write(file("in.xml"), input)?;
        for name in ["exp", "out.xml"] {
            let _ = std::fs::remove_file(file(name));
        }
        let output = Command::new("timeout")
            .arg("60")
            .arg(&self.program)
            .args(["-S", "-s", "-U", "-x"])
            .arg(file("in.xml"))
            .arg("-G")
            .arg(file("exp"))
            .arg("-O")
            .arg(file("out.xml"))
            .args(events.options())
            .env("CIB_shadow_dir", &self.scratch)
            .env("LC_ALL", "C")
            .output()?;
        let text = |name: &str| std::fs::read_to_string(file(name)).unwrap_or_default();
        let status = output.status.code().unwrap_or(-1).to_string();
        let [output, errors] =
            [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        Ok([status, output, errors, text("exp"), text("out.xml")].join("\0"))
    }
}

/// Whether the two names of a renamed option disagree. Relevo then deliberately takes the safer value (C1.2).
pub fn has_conflicting_options(cib: &Document, events: &Events) -> bool {
    let (settings, _) = sim::settings(cib, &Request::full(NOW_S, Some(events.date)));
    !cib_model::ClusterOptions::of(cib, settings.now()).conflicts().is_empty()
}

/// The value recorded for a rejected input.
pub const REFUSED: &str = "refused";

/// Relevo's result, and the CIB after the simulated execution.
///
/// # Errors
/// If the configuration does not conform to its schema, or cannot be scheduled.
pub fn ours(cib: &Document, events: &Events) -> Result<(Meaning, Option<Document>), String> {
    if let Err(faults) = cib::schema::validate_upgradable(cib) {
        return Err(faults.first().map(ToString::to_string).unwrap_or_default());
    }
    let request = Request {
        injections: events.injections.clone(),
        op_fail: events.op_fail.clone(),
        scores: true,
        utilization: true,
        ..Request::full(NOW_S + 2 * REAL_S, Some(events.date))
    };
    let run = sim::run(cib, &request).map_err(|error| error.to_string())?;
    let graph = run.decided.ok_or("the scheduler did not run")?.graph_xml();
    let output = status::tree::text(&record::text(&run.parts));
    Ok((meaning(&output, &graph, events), run.output.map(Arc::unwrap_or_clone)))
}

/// Compares both schedulers' results for one input.
pub fn compare(reference: &Reference, cib: &Document, events: &Events) -> Verdict {
    let ours = ours(cib, events);
    let (theirs, next) = match reference.run(cib, events) {
        Ok(theirs) => theirs,
        Err(verdict) => {
            return match *verdict {
                Verdict::Refused(why) if ours.is_ok() => Verdict::Different(vec![("acceptance", why)], None),
                other => other,
            };
        }
    };
    let ours = match ours {
        Ok((ours, _)) => ours,
        Err(error) => return Verdict::Different(vec![("refusal", error)], next),
    };
    let found = ours.differences_from(&theirs);
    match found.is_empty() {
        true => Verdict::Same(next),
        false => Verdict::Different(found, next),
    }
}

/// The `crm_simulate` of Pacemaker 3.0 that `cargo xtask test --install` unpacks in the target directory.
pub fn packaged() -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    // Test programs are in `deps`, one level below other programs.
    let mut directories = program.ancestors().skip(1).skip_while(|directory| directory.ends_with("deps"));
    directories.nth(1).unwrap_or(&program).join("pacemaker-3/bin/crm_simulate")
}

/// The program to compare with by default, if it exists.
pub fn installed() -> Option<PathBuf> {
    let program = std::env::var_os("RELEVO_REFERENCE_CRM_SIMULATE").map_or_else(packaged, PathBuf::from);
    program.exists().then_some(program)
}
