//! Orderings that contradict each other, and limits. The expectations follow from the design document.

use super::planning::with_remote_n2;
use super::*;

/// The agent calls of a transition that must not stall.
fn completed(schedule: &Schedule) -> Vec<String> {
    assert!(!stalls(schedule));
    calls(schedule)
}

fn stalls(schedule: &Schedule) -> bool {
    schedule.graph.actions.indices().any(|action| schedule.graph.awaited_loop(action).is_some())
}

fn warns(schedule: &Schedule, text: &str) -> bool {
    schedule.messages().any(|message| message.text.contains(text))
}

/// `b` needs `first` or a disabled resource, and `first` needs `b`.
fn with_alternatives(mut example: Example, first: &str) -> Example {
    example.constraints += &format!(
        "<rsc_order id='any'><resource_set id='one' require-all='false' sequential='true'>\
         <resource_ref id='{first}'/><resource_ref id='off'/></resource_set>\
         <resource_set id='two'><resource_ref id='b'/></resource_set></rsc_order>"
    );
    example.primitive("b", "").primitive("off", "target-role=Stopped").order("b", first).ban("b", "n2")
}

fn with_healthy_alternative() -> Example {
    with_alternatives(Example::default().primitive("a", "").started("a", 1, 0), "a")
}

#[test]
fn a_recovery_does_not_restart_the_last_alternative() {
    let example = with_healthy_alternative().recorded("b", 1, "start=0@1 monitor=1@2");
    assert_eq!(completed(&example.schedule()), ["start b n1", "stop b n1"]);
}

#[test]
fn a_loop_of_alternatives_opens_only_for_a_failure() {
    let banned = || with_healthy_alternative().ban("b", "n1");
    assert_eq!(completed(&banned().started("b", 1, 1).schedule()), ["stop a n1", "stop b n1"]);
    assert!(stalls(&banned().started("b", 1, 0).schedule()));
}

#[test]
fn a_failed_group_in_a_loop_of_alternatives_stops_alone() {
    let group = Example::default().primitive("a", "").grouped("g").ban("g", "n1").ban("g", "n2");
    let schedule = with_alternatives(group, "g").started("a", 1, 1).started("b", 1, 0).schedule();
    assert_eq!(completed(&schedule), ["stop a n1"]);
}

/// The expectation is that of Pacemaker 3.0.
#[test]
fn a_serialization_does_not_weaken_an_ordering_in_a_loop() {
    let mut example = Example::default()
        .primitive("a", "target-role=Stopped")
        .primitive("b", "")
        .order("a", "b")
        .order("b", "a")
        .started("b", 1, 0);
    example.constraints += "<rsc_order id='serial' first='a' then='b' kind='Serialize'/>";
    assert_eq!(completed(&example.schedule()), ["stop b n1"]);
}

#[test]
fn an_ordering_between_a_group_and_its_member_does_not_stall() {
    for [first, then] in [["g", "a"], ["a", "g"]] {
        let schedule = Example::default().primitive("a", "").grouped("g").order(first, then).schedule();
        assert_eq!(completed(&schedule), ["start a n1"]);
        assert!(warns(&schedule, "one contains the other"));
    }
}

#[test]
fn a_connection_does_not_wait_for_the_instance_on_its_own_node() {
    let schedule = with_remote_n2(Example::default().cloned("a", "").order("a", "n2"), "stop=0@1");
    assert_eq!(completed(&schedule), ["start a n1", "start a n2", "start n2 n1"]);
    assert!(!schedule.graph.inputs(find(&schedule, "n2_start_0 n1")).is_empty());
}

#[test]
fn too_many_colocations_of_dependents_give_a_warning() {
    for (size, is_too_large) in [(24, false), (220, true)] {
        let mut example = Example::default();
        example.constraints += "<rsc_colocation id='c' score='-100'><resource_set id='set'>";
        for number in 0..size {
            example = example.primitive(&format!("r{number}"), "");
            example.constraints += &format!("<resource_ref id='r{number}'/>");
        }
        example.constraints += "</resource_set></rsc_colocation>";
        assert_eq!(warns(&example.schedule(), "more than 20000 colocations"), is_too_large);
    }
}

/// In the loop, the expectation is that of Pacemaker 3.0.
#[test]
fn an_ordering_that_repeats_an_optional_one_gives_way_only_in_a_loop() {
    for (meta, results, expected) in [
        ("target-role=Stopped", "start=0@1", &["stop a n1"][..]),
        ("", "start=0@1 monitor=1@2", &["start a n1", "stop a n1"]),
    ] {
        let example = Example::default()
            .primitive("a", meta)
            .primitive("b", "")
            .order_with("a", "b", "kind='Optional'")
            .order("a", "b")
            .recorded("a", 1, results)
            .started("b", 1, 0);
        assert_sequence(&example.schedule(), &["b_stop_0 n1", "a_stop_0 n1"]);
        assert_eq!(completed(&example.order("b", "a").schedule()), expected);
    }
}
