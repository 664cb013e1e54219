//! Random clusters and their histories, checked against results recorded from Pacemaker 3.0.2.
//!
//! After changing the generator, regenerate the file of digests (of summary, scores, graph and dot file) from Pacemaker:
//!
//! ```text
//! cargo xtask scheduler-random --reference PROGRAM --seeds 250 --steps 4 --record random-answers.txt
//! cargo xtask scheduler-random --reference PROGRAM --seeds 250 --steps 2 --record ruled-answers.txt --rules
//! cargo xtask scheduler-random --reference PROGRAM --seeds 400 --steps 2 --record mutated-answers.txt \
//!     --inputs SUITE/xml --mutate
//! ```

use std::collections::HashMap;

use base::iso8601::{Moment, Time, Zone};
use cib_model::ClusterOptions;
use scheduler_tests::random::{Answer, Pool, REFUSED, Start, inputs, own_history};
use xml::Document;

/// Two pairs in the status section have the same ID, and Pacemaker treats them as one when injecting events.
const DIFFERENT: [&str; 1] = ["mutated 198-1"];

/// The two names of a renamed property disagree. Pacemaker 3.0.2 takes the current name, and Relevo the safer value.
const CONFLICTING: [&str; 8] = [
    "random 36-0",
    "random 36-1",
    "random 36-2",
    "random 36-3",
    "ruled 34-0",
    "ruled 34-1",
    "ruled 36-0",
    "ruled 36-1",
];

fn has_conflicting_names(cib: &Document, date: &str) -> bool {
    let time = Time::parse(date, Time::from_epoch(0, 0)).expect("the generator's dates are valid");
    let now = Moment { epoch_s: time.epoch(), zone: Zone::Fixed(0) };
    !ClusterOptions::of(cib, now).conflicts().is_empty()
}

/// Digests of Pacemaker's results, by seed and step.
type Answers = HashMap<&'static str, &'static str>;

fn answers(text: &'static str) -> Answers {
    text.lines().filter_map(|line| line.split_once(' ')).collect()
}

/// Compares one history with the recorded results. Returns the number of steps compared, and the differences.
fn history(answers: &Answers, seed: u64, start: Start, steps: usize, kind: &str) -> (usize, Vec<String>) {
    let (mut compared, mut different) = (0, Vec::new());
    own_history(seed, start, steps, |number, cib, events, ours| {
        let name = format!("{seed}-{number}");
        let listed = format!("{kind} {name}");
        let is_known = DIFFERENT.contains(&listed.as_str())
            || CONFLICTING.contains(&listed.as_str()) && has_conflicting_names(cib, events.date);
        // Some steps have no recorded result because Pacemaker fails on them.
        if let Some(theirs) = answers.get(name.as_str()) {
            compared += 1;
            let digests = ours.map_or_else(|_| REFUSED.to_string(), Answer::digests);
            // A known difference that has disappeared must be removed from the list.
            if (*theirs != digests) != is_known {
                let reason = ours.err().unwrap_or_default();
                different.push(format!("{name}: {theirs} expected, {digests} found {reason}"));
            }
        }
    });
    (compared, different)
}

fn all_equal(results: impl Iterator<Item = (usize, Vec<String>)>, least: usize) {
    let (mut compared, mut different) = (0, Vec::new());
    for (some, others) in results {
        compared += some;
        different.extend(others);
    }
    assert!(different.is_empty(), "summary, scores, graph, drawing of\n{}", different.join("\n"));
    // Check that the generator still produces the recorded inputs.
    assert!(compared >= least, "only {compared} answers compared");
}

#[test]
fn transitions_match_pacemaker() {
    let answers = answers(include_str!("random-answers.txt"));
    let start = |seed| Start::random(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    all_equal((1..=250).map(|seed| history(&answers, seed, start(seed), 4, "random")), 850);
}

/// Rules in every context, at many dates.
#[test]
fn transitions_with_rules_match_pacemaker() {
    let answers = answers(include_str!("ruled-answers.txt"));
    let start = |seed| Start::ruled(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    all_equal((1..=250).map(|seed| history(&answers, seed, start(seed), 2, "ruled")), 400);
}

/// Suite inputs with mutated values, options, histories and constraints. Rejections are compared too.
#[test]
fn transitions_for_mutated_inputs_match_pacemaker() {
    let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let inputs = inputs(&dir.join("xml")).expect("the suite is readable");
    let pool = Pool::new(inputs);
    let answers = answers(include_str!("mutated-answers.txt"));
    assert!(answers.values().filter(|answer| **answer == REFUSED).count() > 20);
    let one = |seed| {
        let start = pool.mutated(seed).map(|(_, cib)| Start::given(cib));
        start.map_or((0, Vec::new()), |start| history(&answers, seed, start, 2, "mutated"))
    };
    all_equal((1..=400).map(one), 700);
}
