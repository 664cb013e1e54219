//! Every sequence within the quick bounds, and some long histories. `cargo xtask test --full` adds a third node and larger
//! bounds.

use cluster_sim::{Extra, Setup, Space};

const HISTORIES: u64 = 3;

#[test]
fn every_order_of_events_is_safe_on_two_nodes() {
    let mut failures = Vec::new();
    for space in Space::QUICK {
        let report = cluster_sim::search(space, 2, |failure| failures.push(failure)).unwrap();
        assert!(report.fencings > 0, "no node was fenced in {}", space.name);
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn run(extra: Option<Extra>, steps: &str) -> String {
    cluster_sim::run_sequence(Setup { nodes: 3, extra }, steps).unwrap()
}

#[test]
fn crashes_before_a_fencing_do_not_count_under_the_next_dc() {
    let log = run(None, "crash-loop:n2 settled healed stop:n1:n3 settled");
    assert_eq!(log.matches("is switched off").count(), 1, "{log}");
}

#[test]
fn a_member_without_pacemaker_does_not_delay_the_fencing_of_a_crash_loop() {
    let log = run(Some(Extra::Promotable), "corosync-loop:n3 soon stop:n2 later later");
    assert!(log.contains("n3 is switched off"), "{log}");
}

#[test]
fn earlier_faults_do_not_affect_later_recoveries() {
    for seed in 0..HISTORIES {
        let fencings = cluster_sim::run_history(seed).unwrap();
        assert!(fencings > 0, "no node was fenced with seed {seed}");
    }
}

/// In this history, a peer keeps the unconfirmed promotion score of a node until that node has been fenced and has booted.
#[test]
fn a_node_can_be_promoted_after_it_was_fenced_for_a_crash_loop() {
    assert!(cluster_sim::run_history(13).unwrap() > 0);
}
