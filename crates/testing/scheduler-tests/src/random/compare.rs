//! Compares Pacemaker's results with Relevo's.

use super::config::NOW_S;
use super::evolve::Events;
use crate::suite::{difference, plain, unique};
use simulate::sim::{self, Request};
use simulate::{record, render};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use xml::{Document, NodeId};

/// Heading of the list whose order is ignored.
const SCORES: &str = "Assignment Scores and Utilization Information:";

/// The real time is at least this much later than the simulated time.
const REAL_S: i64 = 100_000_000;

/// The location of Pacemaker's tool, and a directory that it may write to.
#[derive(Debug, Clone)]
pub struct Reference {
    pub program: PathBuf,
    pub scratch: PathBuf,
}

/// What one side prints and writes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Answer {
    pub summary: String,
    pub scores: String,
    pub graph: String,
    pub drawing: String,
}

/// How each output is split into lines for comparison, with or without regard to order.
type Reader = (&'static str, fn(&Answer) -> &str, fn(&str) -> Vec<String>);
const READERS: [Reader; 4] = [
    ("summary", |a| &a.summary, plain),
    ("scores", |a| &a.scores, sorted),
    ("graph", |a| &a.graph, plain),
    ("drawing", |a| &a.drawing, unique),
];

impl Answer {
    /// A short digest of the significant part of each output.
    pub fn digests(&self) -> String {
        let digest = |text: &str| xml::md5_hex(text.as_bytes()).chars().take(8).collect::<String>();
        let all = READERS.iter().map(|(_, text, lines)| digest(&lines(text(self)).join("\n")));
        all.collect::<Vec<String>>().join(" ")
    }
}

/// The result of a comparison.
#[derive(Debug)]
pub enum Verdict {
    /// The outputs match. Holds the CIB after the simulated execution.
    Same(Option<Document>),
    /// The outputs that differ, each with its differences, and the resulting CIB.
    Different(Vec<(&'static str, String)>, Option<Document>),
    /// Pacemaker rejects the input.
    Refused(String),
    /// Pacemaker crashes or hangs.
    Broken(String),
}

/// Strips the real time from a line, since it differs between the two runs.
fn without_time(line: &str) -> &str {
    match line.split_once("attribute last-failure-").and_then(|_| line.split_once('=')) {
        Some((before, _)) => before,
        None => line,
    }
}

/// Relevo sends options whose names are not valid XML attribute names as `<param>` elements. Pacemaker does so only for
/// names that begin with a digit, and writes the others as unparsable attributes. This converts to Pacemaker's form, since
/// everything else must match.
fn name_as_the_reference(graph: &mut Document) {
    let places = graph.root_element().descendants().filter(|element| element.name() == "attributes");
    let places: Vec<NodeId> = places.map(|element| element.id()).collect();
    for place in places {
        let mut attributes: BTreeMap<String, String> =
            graph.attrs(place).map(|(name, value)| (name.to_string(), value.to_string())).collect();
        for param in graph.child_elements(place) {
            let attr = |name| graph.attr(param, name).unwrap_or("").to_string();
            let (name, value) = (attr("name"), attr("value"));
            if !name.starts_with(|first: char| first.is_ascii_digit()) {
                attributes.insert(name, value);
                graph.remove(param);
            }
        }
        graph.clear_attrs(place);
        attributes.iter().for_each(|(name, value)| graph.set_attr(place, name, value));
    }
}

/// Strips the recheck time from a graph if it depends on the real time.
fn without_recheck(graph: &str) -> String {
    let Some((before, rest)) = graph.split_once("recheck-by=\"") else { return graph.to_string() };
    let Some((time, after)) = rest.split_once('"') else { return graph.to_string() };
    match time.parse::<i64>() {
        Ok(time) if time > NOW_S + REAL_S => format!("{before}{after}"),
        _ => graph.to_string(),
    }
}

/// Splits the list of scores from the rest.
fn split(text: &str) -> (String, String) {
    let (mut rest, mut scores, mut inside) = (String::new(), String::new(), false);
    for line in text.lines() {
        if !line.starts_with(' ') {
            inside = line.trim() == SCORES;
        }
        let to = if inside { &mut scores } else { &mut rest };
        to.push_str(without_time(line));
        to.push('\n');
    }
    (rest, scores)
}

impl Reference {
    /// Pacemaker's result, and the CIB after the simulated execution.
    ///
    /// # Errors
    /// If Pacemaker rejects the input or fails.
    pub fn run(&self, cib: &Document, events: &Events) -> Result<(Answer, Option<Document>), Box<Verdict>> {
        let file = |name: &str| self.scratch.join(name);
        let broken = |error: std::io::Error| Box::new(Verdict::Broken(error.to_string()));
        std::fs::write(file("in.xml"), cib.to_pretty()).map_err(broken)?;
        for name in ["dot", "exp", "out.xml"] {
            let _ = std::fs::remove_file(file(name));
        }
        let output = Command::new("timeout")
            .arg("60")
            .arg(&self.program)
            .args(["-S", "-s", "-U", "-x"])
            .arg(file("in.xml"))
            .arg("-D")
            .arg(file("dot"))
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
        let answer = |(summary, scores)| Answer {
            summary,
            scores,
            graph: without_recheck(&text("exp")),
            drawing: text("dot"),
        };
        let answer = answer(split(&String::from_utf8_lossy(&output.stdout)));
        // Exit status 70: it aborted the simulated execution (because a node has two states, say).
        if answer.graph.is_empty() || output.status.code().is_none_or(|code| code == 70 || code >= 128) {
            let errors = String::from_utf8_lossy(&output.stderr).to_string();
            let refused = matches!(output.status.code(), Some(65 | 66 | 78));
            return Err(if refused {
                Box::new(Verdict::Refused(errors))
            } else {
                Box::new(Verdict::Broken(format!("{}: {errors}", output.status)))
            });
        }
        Ok((answer, Document::parse(&text("out.xml")).ok()))
    }
}

/// The value recorded for a rejected input.
pub const REFUSED: &str = "refused";

/// Relevo's result, and the CIB after the simulated execution.
///
/// # Errors
/// If the configuration does not conform to its schema, or cannot be scheduled.
pub fn ours(cib: &Document, events: &Events) -> Result<(Answer, Option<Document>), String> {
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
    let (summary, scores) = split(&status::tree::text(&record::text(&run.parts)));
    let Some((cluster, graph)) = &run.decided else { return Err("no decision".to_string()) };
    let drawing = render::dot(cluster, false, false);
    let mut graph = cluster.graph_xml(graph);
    name_as_the_reference(&mut graph);
    let graph = without_recheck(&graph.to_pretty());
    Ok((Answer { summary, scores, graph, drawing }, run.output.map(Arc::unwrap_or_clone)))
}

fn sorted(text: &str) -> Vec<String> {
    let mut lines = plain(text);
    lines.sort();
    lines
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
    let mut found = Vec::new();
    for (kind, text, lines) in READERS {
        let (theirs, ours) = (lines(text(&theirs)), lines(text(&ours)));
        if theirs != ours {
            found.push((kind, difference(&theirs, &ours)));
        }
    }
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
