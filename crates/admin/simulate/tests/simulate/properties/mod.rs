//! Explanations are checked against the scheduler, on generated clusters and on the inputs of Pacemaker's suite.

mod actions;
mod consistency;
mod faults;
mod repairs;

use std::sync::{Arc, LazyLock};

use scheduler::{Schedule, Settings, schedule};
use scheduler_tests::random::{self, Start};
use simulate::why::{Reason, Roots, explain};
use xml::{Document, Element};

/// The time at which the generated histories take place.
const NOW_S: i64 = 1_577_880_000;

/// Larger inputs take most of the time and add no kind of reason.
const ELEMENTS_MAX: usize = 600;

type Cases = Vec<(String, Arc<Document>)>;

/// Random configurations: new, and after failures and changes.
static GENERATED: LazyLock<Cases> = LazyLock::new(|| {
    let mut cases = Cases::new();
    for seed in 1..=60 {
        random::own_history(seed, Start::random(seed).expect("well-formed"), 2, |step, cib| {
            cases.push((format!("seed {seed}-{step}"), Arc::new(cib.clone())));
        });
    }
    cases
});

fn suite() -> Option<Cases> {
    let dir = test_support::upstream_data(test_support::SCHEDULER_SUITE)?;
    let mut cases = Cases::new();
    for (name, mut cib) in random::inputs(&dir.join("xml")).expect("the suite is readable") {
        if cib.root_element().descendants().count() <= ELEMENTS_MAX {
            cib::upgrade::for_decision(&mut cib).expect("a known schema");
            cases.push((name, Arc::new(cib)));
        }
    }
    Some(cases)
}

fn decide(cib: impl Into<Arc<Document>>) -> Schedule {
    schedule(cib, &Settings { now_s: NOW_S, ..Settings::default() }).expect("a CIB")
}

fn wanted_on(schedule: &Schedule, primitive: &str) -> Option<String> {
    explain(schedule, primitive)?.remove(0).wanted_on
}

fn root_of(schedule: &Schedule, reason: Reason) -> Reason {
    Roots::new(schedule).of(&reason).map_or(reason, |root| root.reason)
}

/// Appends the XML to each matching element.
fn append(cib: &mut Document, matches: impl Fn(Element<'_>) -> bool, text: &str) {
    let part = Document::parse(text).expect("well-formed");
    let parents: Vec<_> =
        cib.root_element().descendants().filter(|element| matches(*element)).map(Element::id).collect();
    for parent in parents {
        cib.import(parent, &part, part.root());
    }
}

/// A name-value set that overrides the others.
fn overriding(set: &str, name: &str, value: &str) -> String {
    format!(
        "<{set} id='test-{name}' score='INFINITY'><nvpair id='test-{name}-1' name='{name}' value='{value}'/></{set}>"
    )
}

fn is_resource(element: Element<'_>, id: &str) -> bool {
    matches!(element.name(), "primitive" | "group" | "clone" | "bundle") && element.attr("id") == Some(id)
}

/// Collects all violations, so that one run shows them together.
#[derive(Default)]
struct Findings {
    checked: usize,
    violations: Vec<String>,
}

impl Findings {
    fn check(&mut self, holds: bool, describe: impl FnOnce() -> String) {
        self.checked += 1;
        self.violations.extend((!holds).then(describe));
    }

    fn assert_none(self, least: usize) {
        assert!(self.violations.is_empty(), "of {} checks:\n{}", self.checked, self.violations.join("\n"));
        assert!(self.checked >= least, "only {} checks", self.checked);
    }
}
