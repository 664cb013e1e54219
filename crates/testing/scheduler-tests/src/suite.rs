//! Runs Pacemaker's scheduler regression suite. Each case has an input and the expected summary, scores and graph.

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use simulate::{record, sim};
use xml::Document;

use crate::meaning::{ASPECTS, Differences, Meaning};

/// Cases that Pacemaker's own test runner does not run.
const NOT_RUN: [&str; 2] = ["bundle-interleave-down", "bundle-order-partial"];

/// Cases with a listed difference, and the only aspect in which they may differ. In this one, Pacemaker leaves out the `start`
/// of a bundle although that of its clone is needed, so a notification does not wait for a container to stop.
const LISTED: [(&str, &str); 1] = [("no-promote-on-unrunnable-guest", "extra-orderings")];

/// Effective times of cases that depend on one.
const DATES: [(&str, &str); 4] = [
    ("date-1", "2005-020"),
    ("date-2", "2005-020T12:30"),
    ("date-3", "2005-020T11:30"),
    ("origin", "2014-05-07 00:28:00"),
];

/// Effective time of all other cases, in seconds since 1970. Any time later than those in the inputs would do.
const NOW_S: i64 = 1_785_000_000;

/// Names of all cases in a directory, sorted.
///
/// # Errors
/// When the directory cannot be read.
pub fn names(dir: &Path) -> std::io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(dir.join("xml"))? {
        let name = entry?.file_name();
        if let Some(name) = name.to_str().and_then(|n| n.strip_suffix(".xml"))
            && !NOT_RUN.contains(&name)
        {
            names.push(name.to_string());
        }
    }
    names.sort();
    Ok(names)
}

/// Runs the named cases. Returns whether all passed, and a report that lists the others.
pub fn run(dir: &Path, names: &[String], show_differences: bool) -> (bool, String) {
    let (mut report, mut failures) = (String::new(), Vec::new());
    for name in names {
        let result = std::panic::catch_unwind(|| run_case(dir, name)).unwrap_or_else(|_| Err("panic".into()));
        let differences =
            result.unwrap_or_else(|error| ASPECTS.map(|aspect| (aspect, error.to_string())).into());
        if differences.iter().all(|(aspect, _)| LISTED.contains(&(name, aspect))) {
            continue;
        }
        let aspects: Vec<&str> = differences.iter().map(|(aspect, _)| *aspect).collect();
        report += &format!("FAILED {name} ({})\n", aspects.join(" "));
        for (aspect, text) in differences.iter().filter(|_| show_differences) {
            report += &format!("--- {aspect}\n{text}\n");
        }
        failures.push(aspects);
    }
    let passing = |aspect| names.len() - failures.iter().filter(|aspects| aspects.contains(&aspect)).count();
    let by_aspect = ASPECTS.map(|aspect| format!("{aspect} {}", passing(aspect))).join(", ");
    report += &format!("{}/{} ({by_aspect})\n", names.len() - failures.len(), names.len());
    (failures.is_empty(), report)
}

fn run_case(dir: &Path, name: &str) -> Result<Differences, Box<dyn Error>> {
    let read = |kind: &str| fs::read_to_string(dir.join(kind).join(format!("{name}.{kind}")));
    let expected = Meaning::new(&read("summary")?, &read("scores")?, &Document::parse(&read("exp")?)?);

    let mut input = Document::parse(&read("xml")?)?;
    cib::upgrade::for_decision(&mut input)?;
    let date = DATES.iter().find(|(case, _)| *case == name).map(|(_, date)| *date);
    let run =
        sim::run_shared(Arc::new(input), &sim::Request { scores: true, ..sim::Request::full(NOW_S, date) })?;
    let graph = run.decided.ok_or("the scheduler did not run")?.graph_xml();
    let (scores, rest): (Vec<_>, Vec<_>) =
        run.parts.into_iter().partition(|part| part.element() == "allocations");
    let [scores, rest] = [scores, rest].map(|parts| status::tree::text(&record::text(&parts)));
    let report = [run.warnings, run.errors, vec![rest]].concat().join("\n");
    Ok(Meaning::new(&report, &scores, &graph).differences_from(&expected))
}

/// The suite's directory.
pub fn directory() -> PathBuf {
    test_support::upstream_path(test_support::SCHEDULER_SUITE)
}
