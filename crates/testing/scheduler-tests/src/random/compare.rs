//! Compares Pacemaker's results with Relevo's.

use super::config::NOW_S;
use super::evolve::Events;
use crate::meaning::{Differences, Meaning};
use simulate::record;
use simulate::sim::{self, Request};
use std::path::{Path, PathBuf};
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
        let file = |name: &str| self.scratch.join(name);
        let broken = |error: std::io::Error| Box::new(Verdict::Broken(error.to_string()));
        std::fs::write(file("in.xml"), cib.to_pretty()).map_err(broken)?;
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
            .output()
            .map_err(broken)?;
        let text = |name: &str| std::fs::read_to_string(file(name)).unwrap_or_default();
        // Exit status 70: it aborted the simulated execution (because a node has two states, say).
        let finished = output.status.code().is_some_and(|code| code != 70 && code < 128);
        let Some(graph) = Document::parse(&text("exp")).ok().filter(|_| finished) else {
            let errors = String::from_utf8_lossy(&output.stderr).to_string();
            let refused = matches!(output.status.code(), Some(65 | 66 | 78));
            return Err(if refused {
                Box::new(Verdict::Refused(errors))
            } else {
                Box::new(Verdict::Broken(format!("{}: {errors}", output.status)))
            });
        };
        Ok((
            meaning(&String::from_utf8_lossy(&output.stdout), &graph, events),
            Document::parse(&text("out.xml")).ok(),
        ))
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

/// The default location of Pacemaker's tool, among the other system administration programs.
pub fn installed() -> Option<PathBuf> {
    let named = std::env::var_os("RELEVO_REFERENCE_CRM_SIMULATE").map(PathBuf::from);
    named.or_else(|| Some(PathBuf::from("/usr/sbin/crm_simulate"))).filter(|path| Path::new(path).exists())
}
