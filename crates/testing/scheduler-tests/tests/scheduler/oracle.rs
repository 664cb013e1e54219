//! The oracle on the suite, and on a sample of each generator. `cargo xtask scheduler-oracle` runs single cases and more seeds.

use std::process::Command;

use scheduler_tests::oracle::{KNOWN_FAILURES, Reference, Source, Tally, judge, suite_case};
use scheduler_tests::random::{Clusters, Pool, inputs};
use scheduler_tests::simulator::{Builtin, Program};
use scheduler_tests::suite;

/// Seeds of `incidents` that have found a bug.
const ONCE_DIFFERENT: &[u64] = &[
    1003, 3645, 4214, // A stop did not wait for probes.
    1514, // A guest that is being recovered got no `clear_failcount`.
    1539, 4075, // The transition stalled.
    800,  // An instance stayed blocked, so nothing was ordered through its stop.
    2640, 3793, 4487, 4494, // Other dependents were stopped.
    969, 2388, 3842, // A bundle in a colocation loop had other actions.
    289, 1666, 2248, 2326, // Other remote or guest nodes were fenced.
    546, 911, 932, 1374, 1758, 1863, // Other nodes were unfenced.
    141, 490, 651, 816, 1879, 2244, // An ordering was lost.
    728, 1238, // A mandatory constraint did not hold.
    3422, // A unique primitive in a bundle never came to rest.
    1296, // The order of the status section decided about an orphan.
    278, 1248, 1597, // An unfinished migration was misread.
    924, 966, 1361, 1966, 2851, // Another node was chosen.
    99, 1010, 1022, 1640, 2460, // A failure, limit or ticket had another effect.
    114, 415, 607, 726, 1111, // Monitors, notifications or the status differed.
];

#[test]
fn the_oracle_holds_on_the_regression_suite() {
    let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let mut tally = Tally::new(KNOWN_FAILURES, false);
    for name in suite::names(&dir).expect("the suite is readable") {
        let (case, report, graph) = suite_case(&dir, &name).expect("the case is readable");
        let reference = Reference::Expected { report: &report, graph: &graph };
        print!("{}", tally.add(&case.name, &judge(&case, &Builtin, &reference)));
    }
    println!("{}", tally.finish(true).expect("the oracle holds"));
}

fn assert_holds(source: &Source, seeds: impl Iterator<Item = u64>) {
    let program = Program::pacemaker_3();
    if !test_support::has_upstream(&[&program.0.to_string_lossy()]) {
        return;
    }

    let mut tally = Tally::new(KNOWN_FAILURES, false);
    for case in seeds.flat_map(|seed| source.history(seed, &program)) {
        print!("{}", tally.add(&case.name, &judge(&case, &Builtin, &Reference::Simulator(&program))));
    }
    println!("{}", tally.finish(false).expect("the oracle holds"));
}

#[test]
fn the_oracle_holds_on_changed_inputs_of_the_suite() {
    let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let inputs = inputs(&dir.join("xml")).expect("the suite is readable");
    assert_holds(
        &Source::Incidents(Clusters::new(inputs.clone())),
        (1..=30).chain(ONCE_DIFFERENT.iter().copied()),
    );
    assert_holds(&Source::Partitions(Clusters::divisible(inputs.clone())), (1..=12).chain([30, 341]));
    assert_holds(&Source::Mutated(Pool::new(inputs)), 1..=8);
}

#[test]
fn the_oracle_holds_on_random_configurations() {
    for source in [Source::Random, Source::Rules, Source::CloneMeta] {
        assert_holds(&source, 1..=4);
    }
}

/// Runs a module of `tests/architectures`, whose first argument is our scheduler. Its README describes the longer runs.
fn assert_passes(module: &str, arguments: &[&str]) {
    if !test_support::has_tools(&["python3"]) {
        return;
    }

    let status = Command::new("python3")
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/architectures"))
        .args(["-B", "-m", module, env!("CARGO_BIN_EXE_scheduler-simulate")])
        .args(arguments)
        .status()
        .expect("Python is installed");
    assert!(status.success());
}

#[test]
fn the_suggestions_of_why_start_the_stopped_services_of_the_architectures() {
    assert_passes("runner.remedies", &[env!("CARGO_BIN_EXE_scheduler-why")]);
}

#[test]
fn a_scheduler_that_ignores_a_part_of_its_input_fails_on_the_architectures() {
    assert_passes("runner.mutants", &[]);
}

#[test]
fn a_stuck_resource_holds_at_least_what_it_holds_with_pacemaker() {
    assert_passes("runner.stuck", &[]);
}

#[test]
fn no_reference_architecture_fails_over_worse_than_with_pacemaker() {
    let Program(reference) = Program::pacemaker_3();
    let reference = reference.to_string_lossy();
    if test_support::has_upstream(&[&reference]) {
        let events = r"^(lose n1|standby n1|ban \S+ n1|revoke \S+|set n1 pingd 0)$";
        assert_passes("runner", &[&reference, "--events", events]);
        for (architecture, case) in [
            // An unmanaged database must not keep its address running without quorum.
            ("postgresql-paf", "unmanage pg-clone; lose n2 + lose n3"),
            // A loss of quorum must not unmount the file system below an unmanaged virtual machine.
            ("libvirt-utilization", "unmanage vma; lose n2 + lose n3"),
            // An ordering does not end at an unmanaged resource.
            ("ordered-tiers", "unmanage db; standby n1"),
            // An unmanaged or blocked address in a loop of colocations neither prevents a failover nor reverses it.
            ("drbd-follows-address", "unmanage vip; standby n1"),
            ("drbd-follows-address", "fail vip n1 + stop fails vip n1; unmanage fs"),
        ] {
            assert_passes("runner", &[&reference, architecture, "--replay", case]);
        }
    }
}
