//! A sample of `cargo xtask scheduler-random --incidents`, compared with the packaged Pacemaker 3.0.

use scheduler_tests::random::{Clusters, Reference, Verdict, history_of_incidents, inputs, listed, packaged};

const SEEDS: u64 = 100;
const STEPS: usize = 4;

/// Seeds of larger runs that have found a bug.
const ONCE_DIFFERENT: [u64; 14] = [
    1003, 3645, 4214, // A stop did not wait for probes.
    1514, // A guest that is being recovered got no `clear_failcount`.
    1539, 4075, // The transition stalled.
    800,  // An instance stayed blocked, so nothing was ordered through its stop.
    2640, 3793, 4487, 4494, // Other dependents were stopped.
    969, 2388, 3842, // A bundle in a colocation loop had other actions.
];

#[test]
fn decisions_after_incidents_match_pacemaker_3() {
    let Some(suite) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    if !test_support::has_upstream(&[&packaged().to_string_lossy()]) {
        return;
    }
    let clusters = Clusters::new(inputs(&suite.join("xml")).expect("the suite is readable"));
    let scratch = std::env::temp_dir().join(format!("scheduler-incidents-{}", std::process::id()));
    std::fs::create_dir_all(&scratch).expect("the directory can be created");
    let reference = Reference { program: packaged(), scratch, cache: None };

    let mut equal = 0;
    let mut unexplained = Vec::new();
    for seed in (1..=SEEDS).chain(ONCE_DIFFERENT) {
        let (name, cib) = clusters.get(seed).expect("the suite has small clusters");
        history_of_incidents(&reference, seed, cib, STEPS, |step| match step.verdict {
            Verdict::Same(_) => equal += 1,
            Verdict::Different(found, _) if listed(&step.cib, &found).is_none() => {
                unexplained.push(format!("{name}-{seed}-{}: {found:?}", step.number));
            }
            _ => {}
        });
    }
    std::fs::remove_dir_all(&reference.scratch).expect("the directory can be removed");

    assert!(unexplained.is_empty(), "{}", unexplained.join("\n"));
    // Neither listed differences nor failures of the reference may hide a regression.
    assert!(equal * 100 >= SEEDS as usize * STEPS * 97, "only {equal} decisions are equal");
}
