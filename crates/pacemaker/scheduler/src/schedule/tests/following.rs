//! A healthy primary moves for a follower only if that lets the follower run.

use super::*;

impl Example {
    pub(super) fn running(self, id: &str, meta: &str) -> Example {
        self.primitive(id, meta).started(id, 1, 0)
    }

    fn job_with_two_primaries() -> Example {
        let example = Example::default().running("fs", "").running("ip", "").running("job", "");
        example.colocate("job", "fs").colocate("job", "ip")
    }

    fn with_promoted_db(mut self, dependent: &str, score: &str) -> Example {
        self.constraints += &format!(
            "<rsc_colocation id='c' rsc='{dependent}' with-rsc='db-clone' with-rsc-role='Promoted' score='{score}'/>"
        );
        self.with_promotable("db", [150, 100])
    }
}

#[test]
fn the_ban_of_an_unmanaged_follower_causes_no_takeover() {
    for (meta, moves) in [("maintenance=true", false), ("is-managed=false", false), ("", true)] {
        for score in ["4000", "INFINITY"] {
            let example = Example::default()
                .running("ip", meta)
                .grouped("front")
                .ban("front", "n1")
                .with_promoted_db("front", score);
            assert_eq!(has(&example.schedule(), "db_demote_0 n1"), moves, "{meta} {score}");
        }
    }
}

/// The expectations are those of Pacemaker 3.0.
#[test]
fn a_preference_reaches_the_promotion_through_a_follower_that_can_run_nowhere() {
    for (score, moves) in [("score='500'", true), ("score='0'", false)] {
        let example = Example::default()
            .primitive("fs", "")
            .primitive("web", "")
            .with_promoted_db("fs", "INFINITY")
            .colocate("web", "fs")
            .locate("web", "n2", score)
            .ban("fs", "n1")
            .ban("fs", "n2");
        assert_eq!(has(&example.schedule(), "db_promote_0 n2"), moves, "{score}");
    }
}

#[test]
fn the_ban_of_a_follower_that_can_run_nowhere_causes_no_takeover() {
    let example = Example::default()
        .running("fs", "")
        .running("app", "")
        .running("ip", "")
        .running("web", "")
        .with_promoted_db("fs", "INFINITY")
        .colocate("app", "fs")
        .colocate("ip", "fs")
        .colocate("web", "app")
        .colocate("web", "ip")
        .ban("ip", "n2")
        .ban("web", "n1");
    assert_eq!(calls(&example.schedule()), ["stop web n1"]);
}

#[test]
fn the_ban_of_the_storage_does_not_move_the_address() {
    for banned in ["fs", "db-clone"] {
        // The transition may be aborted after the stop of the follower.
        for results in ["start=0@1", "start=0@1 stop=0@2"] {
            let example = Example::default()
                .running("ip", "")
                .running("fs", "")
                .with_promoted_db("fs", "INFINITY")
                .primitive("web", "")
                .recorded("web", 1, results)
                .colocate("web", "ip")
                .colocate("web", "fs")
                .ban(banned, "n1");
            let schedule = example.schedule();
            assert!(has(&schedule, "fs_start_0 n2") && !has(&schedule, "ip_stop_0 n1"), "{banned} {results}");
        }
    }
}

#[test]
fn a_primary_stays_with_an_unmanaged_follower_whose_other_primary_moves() {
    let example = Example::default()
        .running("fs", "")
        .running("ip", "")
        .running("web", "maintenance=true")
        .colocate("web", "fs")
        .colocate("web", "ip")
        .ban("fs", "n1");
    assert_eq!(calls(&example.schedule()), ["start fs n2", "stop fs n1"]);
}

#[test]
fn an_address_stays_if_the_agent_allows_no_promotion_elsewhere() {
    let mut example = Example { attributes: "master-db=10".into(), ..Example::default() }
        .running("ip", "")
        .running("fs", "")
        .running("web", "")
        .cloned("db", "promotable=true")
        .recorded("db", 1, "start=0@1 promote=0@2")
        .started("db", 2, 0)
        .colocate("web", "ip")
        .colocate("web", "fs")
        .ban("fs", "n1");
    example.constraints +=
        "<rsc_colocation id='c' rsc='fs' with-rsc='db-clone' with-rsc-role='Promoted' score='INFINITY'/>";
    assert_eq!(calls(&example.schedule()), ["stop fs n1", "stop web n1"]);
}

#[test]
fn the_ban_of_a_stopped_follower_moves_the_promotion() {
    for (licence, app) in [("target-role=Stopped", ""), ("", "target-role=Stopped"), ("", "")] {
        let example = Example::default()
            .primitive("licence", licence)
            .primitive("app", app)
            .order("licence", "app")
            .ban("app", "n1")
            .with_promoted_db("app", "INFINITY");
        assert!(has(&example.schedule(), "db_demote_0 n1"), "{licence} {app}");
    }
}

#[test]
fn the_ban_of_a_disabled_follower_moves_a_primitive() {
    let example = Example::default().running("fs", "").primitive("app", "target-role=Stopped");
    assert_eq!(
        calls(&example.colocate("app", "fs").ban("app", "n1").schedule()),
        ["start fs n2", "stop fs n1"]
    );
}

#[test]
fn a_ban_beyond_a_follower_that_can_run_nowhere_causes_no_switchover() {
    let example =
        Example::default().with_promotable("db", [100, 100]).primitive("fs", "").primitive("vip", "");
    let example = example.colocate_with("fs", "db-clone", "score='INFINITY' with-rsc-role='Promoted'");
    let example = example.colocate("vip", "fs").ban("fs", "n1").ban("fs", "n2").ban("vip", "n1");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

fn with_reader(meta: &str) -> Example {
    let example = Example::default()
        .with_promotable("db", [100, 100])
        .primitive("reader", meta)
        .started("reader", 2, 0);
    example.colocate_with("reader", "db-clone", "score='INFINITY' with-rsc-role='Unpromoted'")
}

#[test]
fn the_preference_of_a_dependent_of_the_unpromoted_role_counts_for_the_promotion() {
    assert!(has(&with_reader("").prefer("reader", "n2").schedule(), "db_promote_0 n2"));
}

#[test]
fn the_ban_of_a_dependent_of_the_unpromoted_role_neither_causes_nor_prevents_a_switchover() {
    assert_eq!(calls(&with_reader("").ban("reader", "n1").schedule()), [""; 0]);

    let example =
        Example::default().with_promotable("db", [5, 1000]).primitive("reader", "").ban("reader", "n2");
    let example = example.colocate_with("reader", "db-clone", "score='INFINITY' with-rsc-role='Unpromoted'");
    assert!(has(&example.schedule(), "db_promote_0 n2"));
}

#[test]
fn an_unmanaged_dependent_of_the_unpromoted_role_causes_no_switchover() {
    assert_eq!(calls(&with_reader("is-managed=false").schedule()), [""; 0]);
}

/// Pacemaker promotes the instance beside the dependent, moves the dependent away, and repeats both without end.
#[test]
fn the_stickiness_of_a_dependent_of_the_unpromoted_role_causes_no_switchover() {
    assert_eq!(calls(&with_reader("resource-stickiness=100").schedule()), [""; 0]);
}

#[test]
fn a_follower_that_can_run_nowhere_does_not_strand_another() {
    let example = Example::default()
        .primitive("fs", "")
        .primitive("app", "")
        .primitive("ip", "")
        .colocate("app", "fs")
        .colocate("app", "ip")
        .colocate("ip", "fs")
        .ban("app", "n1")
        .ban("ip", "n2");
    assert_eq!(calls(&example.schedule()), ["start fs n1", "start ip n1"]);
}

#[test]
fn a_switchover_for_one_follower_does_not_strand_another() {
    for [leaving, staying] in [["app", "ip"], ["ip", "app"]] {
        let example = Example::default()
            .running("fs", "")
            .running("app", "")
            .running("ip", "")
            .with_promoted_db("fs", "INFINITY")
            .colocate("app", "fs")
            .colocate("ip", "fs")
            .ban(leaving, "n1")
            .ban(staying, "n2");
        assert_eq!(calls(&example.schedule()), [format!("stop {leaving} n1")]);
    }
}

#[test]
fn a_healthy_primary_does_not_join_another() {
    let job = || Example::job_with_two_primaries().ban("fs", "n1");
    for (name, example) in [
        ("free", job()),
        ("promoted role", job().with_promoted_db("ip", "INFINITY")),
        ("optional colocation", job().with_promoted_db("ip", "2000")),
        ("pin", job().prefer("ip", "n1")),
        ("other dependent", job().running("web", "").colocate("web", "ip")),
        ("dependent in maintenance", job().running("web", "maintenance=true").colocate("web", "ip")),
        ("ordering", job().running("web", "maintenance=true").order("ip", "web")),
    ] {
        assert_eq!(calls(&example.schedule()), ["start fs n2", "stop fs n1", "stop job n1"], "{name}");
    }
}

#[test]
fn a_primary_follows_its_own_preference_away_from_another() {
    for [moved, other] in [["ip", "fs"], ["fs", "ip"]] {
        for score in ["INFINITY", "1000"] {
            let example = Example::job_with_two_primaries().locate(moved, "n2", &format!("score='{score}'"));
            let schedule = example.schedule();
            assert!(has(&schedule, &format!("{moved}_start_0 n2")), "{moved} {score}");
            assert!(has(&schedule, "job_stop_0 n1") && !has(&schedule, &format!("{other}_stop_0 n1")));
        }
    }
}

/// Pacemaker spreads the primaries, and stops the job. Clusters of 0.4.0 are at rest in these states, and must stay so.
#[test]
fn load_does_not_separate_the_primaries_of_a_running_follower() {
    const LOOSE: &str = "resource-stickiness=0";
    let finish = |example: Example, primary| {
        let example = example.running("ip", LOOSE).running("job", LOOSE);
        example.colocate("job", "ip").colocate("job", primary)
    };
    let fs = || Example::default().running("fs", LOOSE);

    for (name, example) in [
        ("primitive", finish(fs(), "fs")),
        ("banned elsewhere", finish(fs(), "fs").ban("fs", "n2")),
        ("group", finish(fs().running("nfs", LOOSE).grouped("share"), "share")),
        ("indirect", finish(fs().running("vg", LOOSE).colocate("fs", "vg"), "fs")),
        ("promoted role", finish(fs().with_promoted_db("fs", "INFINITY"), "fs")),
        ("clone", finish(Example::default().cloned("fs", "clone-max=1").started("fs", 1, 0), "fs-clone")),
    ] {
        assert_eq!(calls(&example.schedule()), [""; 0], "{name}");
    }
}

#[test]
fn load_moves_a_primary_whose_follower_comes_along() {
    let mut example = Example::default().running("other", "");
    for id in ["ip", "web"] {
        example = example.running(id, "resource-stickiness=0");
    }
    let schedule = example.colocate("web", "ip").schedule();
    assert_eq!(calls(&schedule), ["start ip n2", "start web n2", "stop ip n1", "stop web n1"]);
}

#[test]
fn an_unmanaged_follower_in_a_later_branch_prevents_a_switchover() {
    for (banned, unmanaged, moves) in
        [("ip", "target", false), ("block", "target", false), ("ip", "block", true)]
    {
        let mut example = Example::default().running("ip", "").with_promoted_db("ip", "INFINITY");
        for id in ["block", "target"] {
            let meta = if id == unmanaged { "is-managed=false" } else { "" };
            example = example.running(id, meta).colocate(id, "ip");
        }
        let schedule = example.ban(banned, "n1").schedule();
        assert_eq!(has(&schedule, "db_demote_0 n1"), moves, "{banned} {unmanaged}");
    }
}

#[test]
fn an_unmanaged_follower_in_two_branches_prevents_a_switchover() {
    let example = Example::default()
        .running("fs", "")
        .running("app", "")
        .running("ip", "")
        .running("web", "is-managed=false")
        .with_promoted_db("fs", "INFINITY")
        .colocate("app", "fs")
        .colocate("ip", "fs")
        .colocate("web", "app")
        .colocate("web", "ip");
    assert_eq!(calls(&example.ban("app", "n1").schedule()), ["stop app n1"]);
}

#[test]
fn a_second_copy_of_an_unmanaged_resource_does_not_stop_its_loop_of_colocations() {
    let example = Example::default().primitive("ip", "").started("ip", 2, 0).ban("ip", "n1");
    let example = example.running("web", "is-managed=false").started("web", 2, 0);
    assert!(calls(&example.colocate("ip", "web").colocate("web", "ip").schedule()).is_empty());
}

/// Pacemaker counts the address only on the first of its nodes in the status section.
#[test]
fn a_dependent_stays_beside_either_copy_of_an_unmanaged_primary() {
    for node in [1, 2] {
        for meta in ["", "resource-stickiness=0"] {
            let example = Example::default().running("ip", "is-managed=false").started("ip", 2, 0);
            let example = example.primitive("proxy", meta).started("proxy", node, 0).colocate("proxy", "ip");
            assert_eq!(calls(&example.schedule()), [""; 0], "{node} {meta}");
        }
    }
}

#[test]
fn a_failed_probe_of_an_unmanaged_primary_draws_no_dependent() {
    for (healthy, failed) in [(1, 2), (2, 1)] {
        let example = Example::default().primitive("db", "is-managed=false").started("db", healthy, 0);
        let example = example.recorded("db", failed, "monitor=1@1").primitive("app", "");
        let example = example.started("app", healthy, 0).colocate("app", "db");
        assert_eq!(calls(&example.prefer("app", &format!("n{failed}")).schedule()), [""; 0], "{failed}");
    }
}

#[test]
fn a_dependent_of_an_unmanaged_group_needs_a_copy_of_every_member() {
    for (home, other) in [(1, 2), (2, 1)] {
        for is_complete in [false, true] {
            let mut example = Example::default();
            for id in ["fs", "ip"] {
                example = example.primitive(id, "is-managed=false").started(id, home, 0);
                if is_complete || id == "ip" {
                    example = example.started(id, other, 0);
                }
            }

            let example = example.grouped("store").primitive("app", "").colocate("app", "store");
            let schedule = example.ban("app", &format!("n{home}")).schedule();
            assert_eq!(has(&schedule, &format!("app_start_0 n{other}")), is_complete, "{home}");
        }
    }
}

#[test]
fn the_copies_of_an_unmanaged_primary_of_the_unpromoted_role_leave_a_node_for_the_promotion() {
    let example = Example::default().running("ip", "is-managed=false").started("ip", 2, 0);
    let example = example.promotable("db").started("db", 1, 0).started("db", 2, 0);
    let schedule =
        example.colocate_with("db-clone", "ip", "score='INFINITY' rsc-role='Unpromoted'").schedule();
    assert_eq!(calls(&schedule), ["promote db n2"]);
}

#[test]
fn a_stack_outlasts_the_address_that_closes_its_loop_of_colocations() {
    for meta in ["", "is-managed=false"] {
        let stack = Example::default()
            .running("ip", "")
            .running("fs", meta)
            .with_promoted_db("fs", "INFINITY")
            .colocate("ip", "fs")
            .colocate_with("db-clone", "ip", "rsc-role='Promoted' score='INFINITY'");
        assert_eq!(calls(&stack.ban("ip", "n1").ban("ip", "n2").schedule()), ["stop ip n1"], "{meta}");
    }
}

#[test]
fn only_the_first_resource_in_a_loop_of_colocations_stops_alone() {
    for (banned, expected) in [("a", &["stop a n1"][..]), ("b", &["stop a n1", "stop b n1"])] {
        let example =
            Example::default().running("a", "").running("b", "").colocate("a", "b").colocate("b", "a");
        assert_eq!(calls(&example.ban(banned, "n1").ban(banned, "n2").schedule()), expected);
    }
}

#[test]
fn a_loop_of_colocations_stops_only_with_the_whole_of_its_first_group() {
    for (banned, expected) in [("b", &["stop b n1"][..]), ("g", &["stop a n1", "stop b n1", "stop c n1"])] {
        let group = Example::default().running("a", "").running("b", "").grouped("g");
        let example = group.running("c", "").colocate("g", "c").colocate("c", "g");
        assert_eq!(calls(&example.ban(banned, "n1").ban(banned, "n2").schedule()), expected);
    }
}

/// The expectation is that of Pacemaker 3.0.
#[test]
fn a_loop_of_colocations_fails_over_without_its_unmanaged_first_resource() {
    let example = Example::default().running("a", "is-managed=false").running("b", "").ban("b", "n1");
    assert_eq!(calls(&example.colocate("a", "b").colocate("b", "a").schedule()), ["start b n2", "stop b n1"]);
}

#[test]
fn the_other_primary_of_one_follower_does_not_hold_back_another() {
    let site = |meta| {
        let example =
            Example::default().running("ip", "").running("web", "").running("tape", meta).running("job", "");
        example.colocate("web", "ip").colocate("job", "ip").colocate("job", "tape").ban("tape", "n2")
    };
    let examples =
        ["", "priority=1"].map(|meta| [site(meta).ban("web", "n1"), site(meta).prefer("web", "n2")]);
    for example in examples.iter().flatten() {
        assert_eq!(
            calls(&example.schedule()),
            ["start ip n2", "start web n2", "stop ip n1", "stop job n1", "stop web n1"]
        );
    }
}

/// A failover is often planned again after some of its stops.
#[test]
fn a_follower_that_has_already_stopped_still_fails_over() {
    for running in [&["ip", "job"][..], &["ip"], &[]] {
        let mut example = Example::default().running("tape", "priority=1").ban("tape", "n2");
        for id in ["ip", "job", "web"] {
            example = if running.contains(&id) { example.running(id, "") } else { example.primitive(id, "") };
        }
        example = example.colocate("web", "ip").colocate("job", "ip").colocate("job", "tape");
        assert!(has(&example.ban("web", "n1").schedule(), "web_start_0 n2"), "{running:?}");
    }
}

#[test]
fn a_group_leaves_the_node_from_which_a_stopped_member_is_banned() {
    let example = Example::default().running("lvm", "").primitive("fs", "target-role=Stopped");
    let example = example.primitive("server", "").grouped("nfs").ban("server", "n1");
    assert_eq!(calls(&example.schedule()), ["start lvm n2", "stop lvm n1"]);
}
