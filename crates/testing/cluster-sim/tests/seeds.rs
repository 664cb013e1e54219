//! Some seeds; CI runs more. `SIM_SEEDS=from..to` chooses others; a failure
//! prints the seed that replays it.

use std::time::Duration;

/// The minimum time that a disconnected node has to stop its resources before the others begin to recover them.
const HEAD_START: Duration = Duration::from_millis(10);
const DEFAULT_SEEDS: std::ops::Range<u64> = 0..80;

fn seeds() -> std::ops::Range<u64> {
    let Ok(text) = std::env::var("SIM_SEEDS") else { return DEFAULT_SEEDS };
    let parsed = text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    parsed.expect("SIM_SEEDS is two numbers with .. between")
}

#[test]
fn every_seed_keeps_the_invariants_and_converges() {
    let workers = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let range = seeds();
    let next = std::sync::atomic::AtomicU64::new(range.start);
    let failures = std::sync::Mutex::new(Vec::new());
    let totals = std::sync::Mutex::new((0u64, 0u64, 0u64));
    std::thread::scope(|scope| {
        for _ in 0..workers {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
                    if seed >= range.end {
                        return;
                    }
                    match cluster_sim::run(seed) {
                        Ok(report) => {
                            let mut totals = totals.lock().expect("no panics");
                            totals.0 += report.steps;
                            totals.1 += report.deliveries;
                            totals.2 += report.configurations;
                        }
                        Err(failure) => failures.lock().expect("no panics").push(failure.to_string()),
                    }
                }
            });
        }
    });
    let totals = totals.into_inner().expect("no panics");
    println!("{} steps, {} deliveries, {} configurations", totals.0, totals.1, totals.2);
    let failures = failures.into_inner().expect("no panics");
    assert!(
        failures.is_empty(),
        "{} seeds failed, first:\n{}",
        failures.len(),
        failures[..failures.len().min(5)].join("\n")
    );
    assert!(totals.1 > 0 && totals.2 > 0, "something was delivered");
}

/// Regression: when a synchronisation ended with the last packets of a ring after the next ring was installed, a message
/// that began in those packets was lost.
#[test]
fn regression_seeds() {
    for seed in [2663, 3851] {
        cluster_sim::run(seed).unwrap_or_else(|failure| panic!("{failure}"));
    }
}

#[test]
fn a_seed_replays_exactly() {
    let (a, b) = (cluster_sim::run(7).expect("good"), cluster_sim::run(7).expect("good"));
    assert_eq!((a.steps, a.deliveries, a.settled_ms), (b.steps, b.deliveries, b.settled_ms));
}

/// One hour each for two and three nodes, with 20 % loss, scheduling delays, and pauses shorter than the timeout.
#[test]
fn an_hour_on_starved_machines_changes_no_membership() {
    for (seed, nodes) in [(1, 2), (2, 3)] {
        let report = cluster_sim::endure(seed, nodes, Duration::from_secs(3600));
        let report = report.unwrap_or_else(|failure| panic!("{failure}"));
        println!(
            "{nodes} nodes: {} steps, {} deliveries, {} pauses",
            report.steps, report.deliveries, report.faults
        );
        assert!(report.deliveries > 5000 && report.faults > 5000, "{report:?}");
    }
}

/// The other nodes start the resources once they have their new ring. By then the disconnected node must know that it has to
/// stop them.
#[test]
fn a_disconnected_node_notices_before_the_others_continue() {
    for nodes in [3, 5] {
        for seed in 0..60 {
            let parting =
                cluster_sim::part(seed, nodes).unwrap_or_else(|problem| panic!("seed {seed}: {problem}"));
            let cluster_sim::Parting { alone, others } = parting;
            assert!(alone + HEAD_START <= others, "{nodes} nodes, seed {seed}: {parting:?}");
            assert!(others < Duration::from_millis(850), "{nodes} nodes, seed {seed}: {parting:?}");
        }
    }
}
