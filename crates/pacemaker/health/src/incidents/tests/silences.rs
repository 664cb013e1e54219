//! Tests of when a silence ends.

use super::*;

const NONE: [&str; 0] = [];
const FAILING: &str = "a:start:1";

fn silenced(keys: &str, cib: &str) -> String {
    with_property(cib, crate::keys::PROPERTY, keys)
}

/// A clone whose instance on the second node has this history.
fn replicas(second: &str) -> String {
    silenced(
        "degraded:c",
        &cib(&format!("<clone id='c'>{}</clone>", primitive("a", "")), "", ["a:start:0", second]),
    )
}

#[test]
fn the_silence_of_a_node_ends_with_its_return() {
    let keys = "node:n2 boot:n2";
    let mut dc = Dc::new(Options::default());
    dc.run(&silenced(keys, &pair(HEALTHY)), 60);
    dc.run(&silenced(keys, &pair(ALONE)), 60);
    assert_eq!(dc.unsilenced, NONE);

    dc.run(&silenced(keys, &pair(HEALTHY)), 10);
    assert_eq!(dc.unsilenced, ["node:n2"]);
}

#[test]
fn the_silence_of_a_fault_ends_with_its_repair_and_not_with_the_absence_of_its_node() {
    let mut dc = Dc::new(Options::default());
    assert_eq!(dc.run(&replicas(FAILING), 60), []);
    dc.run(&replicas("offline"), 60);
    dc.run(&replicas(FAILING), 60);
    assert_eq!(dc.unsilenced, NONE);

    dc.run(&replicas("a:start:0"), 4);
    assert_eq!(dc.unsilenced, ["degraded:c"]);
}

#[test]
fn a_fault_on_another_node_does_not_prolong_a_silence() {
    let mut dc = Dc::new(Options::default());
    dc.run(&replicas(FAILING), 60);

    let clone = format!("<clone id='c'>{}</clone>", primitive("a", ""));
    let moved = with_attribute(&cib(&clone, "", [FAILING, "a:start:0"]), "fail-count-a#start_0", "INFINITY");
    dc.run(&silenced("degraded:c", &moved), 4);
    assert_eq!(dc.unsilenced, ["degraded:c"]);
}

#[test]
fn a_stored_silence_lasts_as_long_as_its_fault() {
    for (history, expected) in [(FAILING, &[][..]), ("a:start:0", &["degraded:c"])] {
        let mut dc = Dc::new(Options::default());
        dc.restart();
        dc.run(&replicas(history), 12);
        assert_eq!(dc.unsilenced, expected);
    }
}

#[test]
fn a_lack_of_failover_stays_silenced_only_if_the_configuration_causes_it() {
    let banned = |nodes| cib(&primitive("a", ""), &ban("n2").replace("ban-", "cli-ban-"), nodes);
    let mut dc = Dc::new(Options::default());
    for cib in [banned(HEALTHY), banned(ALONE), banned(HEALTHY), pair(HEALTHY)] {
        dc.run(&silenced("no-survivor:a", &cib), 30);
    }
    assert_eq!(dc.unsilenced, NONE);

    dc.run(&silenced("no-survivor:a", &pair(ALONE)), 30);
    assert_eq!(dc.unsilenced, NONE);
    dc.run(&silenced("no-survivor:a", &pair(HEALTHY)), 4);
    assert_eq!(dc.unsilenced, ["no-survivor:a"]);
}
