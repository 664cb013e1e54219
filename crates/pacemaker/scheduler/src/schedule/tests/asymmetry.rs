//! Colocations with a primary that an asymmetrical ordering holds back. The expectations are those of Pacemaker 3.0.

use super::*;

/// `ip` runs on `n1` and must be with `db`, which can start only after the disabled `fs`.
fn held_back(results: &str) -> Schedule {
    let mut example = Example::default()
        .primitive("fs", "target-role=Stopped")
        .primitive("db", "")
        .primitive("ip", "")
        .colocate("ip", "db")
        .prefer("db", "n1")
        .recorded("db", 1, results)
        .started("ip", 1, 0);
    example.constraints += "<rsc_order id='o' first='fs' then='db' symmetrical='false'/>";
    example.schedule()
}

#[test]
fn a_running_primary_keeps_its_dependent() {
    assert_eq!(calls(&held_back("start=0@1")), [""; 0]);
}

#[test]
fn a_dependent_stops_if_its_primary_cannot_start_or_restart() {
    for results in ["start=0@1 stop=0@2", "start=0@1 monitor=1@2"] {
        assert!(has(&held_back(results), "ip_stop_0 n1"), "{results}");
    }
}

#[test]
fn a_dependent_of_the_promoted_role_stops_if_the_promotion_cannot_happen() {
    for (results, stops) in [("start=0@1", true), ("start=0@1 promote=0@2", false)] {
        let mut example = Example { attributes: "master-db=10".into(), ..Example::default() }
            .primitive("fs", "target-role=Stopped")
            .cloned("db", "promotable=true")
            .primitive("ip", "")
            .recorded("db", 1, results)
            .started("ip", 1, 0);
        example.constraints += "<rsc_order id='o' first='fs' then='db-clone' then-action='promote' symmetrical='false'/>\
            <rsc_colocation id='c' rsc='ip' with-rsc='db-clone' with-rsc-role='Promoted' score='INFINITY'/>";
        assert_eq!(has(&example.schedule(), "ip_stop_0 n1"), stops, "{results}");
    }
}
