//! Random clusters and their histories, checked against results recorded from a reference scheduler. The head of each
//! file says which.
//!
//! After changing the generator, record the digests again, never with the scheduler under test:
//!
//! ```text
//! cargo xtask scheduler-random --reference PROGRAM --source TEXT --seeds 250 --steps 4 --record random-answers.txt
//! cargo xtask scheduler-random --reference PROGRAM --source TEXT --seeds 250 --steps 2 --record ruled-answers.txt --rules
//! cargo xtask scheduler-random --reference PROGRAM --source TEXT --seeds 250 --steps 2 --record clone-meta-answers.txt \
//!     --clone-meta
//! cargo xtask scheduler-random --reference PROGRAM --source TEXT --seeds 400 --steps 2 --record mutated-answers.txt \
//!     --inputs SUITE/xml --mutate
//! ```

use std::collections::{BTreeSet, HashMap};

use scheduler_tests::meaning::Meaning;
use scheduler_tests::random::{Pool, REFUSED, Start, has_bundle_in_loop, inputs, own_history};

/// Digests of the reference's results, by seed and step.
type Answers = HashMap<&'static str, &'static str>;

fn answers(text: &'static str) -> Answers {
    text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(' ')).collect()
}

/// Compares one history with the recorded results. Returns the number of steps compared, and the differences.
fn history(answers: &Answers, seed: u64, start: Start, steps: usize) -> (usize, Vec<String>) {
    let (mut compared, mut different) = (0, Vec::new());
    let mut has_diverged = false;
    own_history(seed, start, steps, |number, cib, _, ours| {
        let name = format!("{seed}-{number}");
        // Some steps have no recorded result because the reference fails on them, or because of a listed difference.
        if let Some(theirs) = answers.get(name.as_str()) {
            compared += 1;
            let digests = ours.map_or_else(|_| REFUSED.to_string(), Meaning::digests);
            // A listed difference also changes the inputs of the later steps.
            has_diverged |= *theirs != digests && has_bundle_in_loop(cib);
            if *theirs != digests && !has_diverged {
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
    assert!(different.is_empty(), "status, summary, graph and scores of\n{}", different.join("\n"));
    // Check that the generator still produces the recorded inputs.
    assert!(compared >= least, "only {compared} answers compared");
}

#[test]
fn transitions_match_the_reference() {
    let answers = answers(include_str!("random-answers.txt"));
    let start = |seed| Start::random(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    all_equal((1..=250).map(|seed| history(&answers, seed, start(seed), 4)), 850);
}

/// Seeds of larger runs that have found a bug. Each is recorded with `--first SEED --seeds 1 --steps 3`.
#[test]
fn transitions_that_once_differed_match_the_reference() {
    let answers = answers(include_str!("regression-answers.txt"));
    let seeds: BTreeSet<u64> =
        answers.keys().filter_map(|name| name.split_once('-')?.0.parse().ok()).collect();
    let start = |seed| Start::random(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    all_equal(seeds.into_iter().map(|seed| history(&answers, seed, start(seed), 3)), answers.len());
}

/// Rules in every context, at many dates.
#[test]
fn transitions_with_rules_match_the_reference() {
    let answers = answers(include_str!("ruled-answers.txt"));
    let start = |seed| Start::ruled(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    all_equal((1..=250).map(|seed| history(&answers, seed, start(seed), 2)), 400);
}

/// The meta attributes of clones on other resources and in the defaults.
#[test]
fn transitions_with_clone_meta_attributes_match_the_reference() {
    let answers = answers(include_str!("clone-meta-answers.txt"));
    let start = |seed| Start::with_clone_meta(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
    all_equal((1..=250).map(|seed| history(&answers, seed, start(seed), 2)), answers.len());
}

/// Suite inputs with mutated values, options, histories and constraints. Rejections are compared too.
#[test]
fn transitions_for_mutated_inputs_match_the_reference() {
    let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let inputs = inputs(&dir.join("xml")).expect("the suite is readable");
    let pool = Pool::new(inputs);
    let answers = answers(include_str!("mutated-answers.txt"));
    assert!(answers.values().filter(|answer| **answer == REFUSED).count() > 20);
    let one = |seed| {
        let start = pool.mutated(seed).map(|(_, cib)| Start::given(cib));
        start.map_or((0, Vec::new()), |start| history(&answers, seed, start, 2))
    };
    all_equal((1..=400).map(one), 700);
}
