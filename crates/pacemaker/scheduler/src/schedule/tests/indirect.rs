//! Orderings that lead through unmanaged resources. The actions are those of Pacemaker 3.0, and their order that of the constraints.

use super::*;

const FAILED: &str = "start=0@1 monitor=1@2";
const RESTARTS: [&str; 4] = ["export_stop_0 n1", "fs_stop_0 n1", "fs_start_0 n1", "export_start_0 n1"];

/// `fs` has failed below the running `export`. The resources in between have this meta attribute.
fn chain(middle: &[&str], meta: &str) -> Example {
    let mut example = Example::default().primitive("fs", "").recorded("fs", 1, FAILED);
    let mut previous = "fs";
    for id in middle {
        example = example.running(id, meta).order(previous, id);
        previous = id;
    }
    example.running("export", "").order(previous, "export")
}

#[test]
fn a_restart_passes_through_unmanaged_resources() {
    for meta in ["is-managed=false", "maintenance=true"] {
        for middle in [&["daemon"][..], &["daemon", "locks", "quota"]] {
            assert_sequence(&chain(middle, meta).schedule(), &RESTARTS);
        }
    }
}

#[test]
fn a_restart_passes_through_an_unmanaged_clone() {
    let example = Example::default().primitive("fs", "").recorded("fs", 1, FAILED).running("export", "");
    let example =
        example.cloned("daemon", "is-managed=false").started("daemon", 1, 0).started("daemon", 2, 0);
    assert_sequence(
        &example.order("fs", "daemon-clone").order("daemon-clone", "export").schedule(),
        &RESTARTS,
    );
}

#[test]
fn only_the_interleaved_instance_on_the_same_node_restarts() {
    let mut example =
        Example::default().cloned("fs", "interleave=true").recorded("fs", 1, FAILED).started("fs", 2, 0);
    for (id, meta) in [("daemon", "interleave=true is-managed=false"), ("export", "interleave=true")] {
        example = example.cloned(id, meta).started(id, 1, 0).started(id, 2, 0);
    }

    let schedule = example.order("fs-clone", "daemon-clone").order("daemon-clone", "export-clone").schedule();
    assert_eq!(calls(&schedule), ["start export n1", "start fs n1", "stop export n1", "stop fs n1"]);
}

#[test]
fn no_member_runs_above_a_failed_one_that_an_unmanaged_one_holds() {
    for results in ["start=0@1", FAILED] {
        let example = Example::default().primitive("fs", "").recorded("fs", 1, FAILED);
        let example =
            example.running("db", "is-managed=false").primitive("app", "").recorded("app", 1, results);
        assert_eq!(calls(&example.grouped("stack").schedule()), ["stop app n1"], "{results}");
    }
}

/// Pacemaker does not start `export` in this transition either.
#[test]
fn nothing_starts_above_an_unmanaged_resource_whose_colocated_prerequisite_has_left() {
    let stack = |example: Example| {
        let example =
            example.running("daemon", "is-managed=false").order("fs", "daemon").order("daemon", "export");
        example.colocate("daemon", "fs").colocate("export", "daemon").ban("fs", "n1")
    };

    let leaving = stack(Example::default().running("fs", "").running("export", ""));
    assert_eq!(calls(&leaving.schedule()), ["start fs n2", "stop export n1", "stop fs n1"]);

    let left = stack(Example::default().primitive("fs", "").started("fs", 2, 0).primitive("export", ""));
    assert_eq!(calls(&left.schedule()), [""; 0]);
}

#[test]
fn a_prerequisite_has_left_too_if_it_shares_a_primary_with_the_unmanaged_resource() {
    let example = Example::default().primitive("vip", "").started("vip", 2, 0).ban("vip", "n1");
    let example = example.primitive("fs", "").started("fs", 2, 0).running("daemon", "is-managed=false");
    let example = example.primitive("export", "").order("fs", "daemon").order("daemon", "export");
    let example = example.colocate("fs", "vip").colocate("daemon", "vip").colocate("export", "daemon");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

#[test]
fn a_restart_passes_through_an_unmanaged_promotion() {
    let example = Example::default().primitive("fs", "").recorded("fs", 1, FAILED).running("export", "");
    let example =
        example.cloned("db", "promotable=true is-managed=false").recorded("db", 1, "start=0@1 promote=0@2");
    let example = example.order_with("fs", "db-clone", "then-action='promote'");
    let example = example.order_with("db-clone", "export", "first-action='promote' then-action='start'");
    assert_sequence(&example.schedule(), &RESTARTS);
}

#[test]
fn an_asymmetrical_ordering_passes_no_restart_on() {
    let example = Example::default().primitive("fs", "").recorded("fs", 1, FAILED);
    let example = example.running("daemon", "is-managed=false").running("export", "");
    let example = example.order_with("fs", "daemon", "symmetrical='false'").order("daemon", "export");
    assert_eq!(calls(&example.schedule()), ["start fs n1", "stop fs n1"]);
}

#[test]
fn a_loop_of_unmanaged_resources_ends() {
    let example = chain(&["daemon", "locks"], "is-managed=false").order("locks", "daemon");
    assert_sequence(&example.schedule(), &RESTARTS);
}

#[test]
fn the_missing_prerequisite_of_an_unmanaged_alternative_holds_nothing_back() {
    let example =
        Example::default().primitive("fs", "target-role=Stopped").running("daemon", "is-managed=false");
    let mut example = example.running("spare", "").primitive("export", "").order("fs", "daemon");
    example.constraints += "<rsc_order id='any'><resource_set id='first' sequential='false' require-all='false'>\
        <resource_ref id='daemon'/><resource_ref id='spare'/></resource_set>\
        <resource_set id='then'><resource_ref id='export'/></resource_set></rsc_order>";
    assert_eq!(calls(&example.schedule()), ["start export n2"]);
}
