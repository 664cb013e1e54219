//! When a dependent that cannot stop keeps its prerequisite running.

use super::planning::{edited, element};
use super::*;

const FENCING: &str = "fencing-enabled=true have-watchdog=true";
const WITH_PROMOTED: &str = "score='INFINITY' with-rsc-role='Promoted'";
const AFTER_PROMOTION: &str = "first-action='promote' then-action='start'";

/// The group of `ip` and `web` follows the promotion of `db` on `n1`. One member has failed to stop.
fn with_blocked(member: &str, options: &'static str) -> Example {
    let mut example = Example { options, ..Example::default() };
    for id in ["ip", "web"] {
        let results = if id == member { "start=0@1 stop=1@2" } else { "start=0@1" };
        example = example.primitive(id, "").recorded(id, 1, results);
    }
    example.grouped("app").with_promotable("db", [100, 10]).order_with("db-clone", "app", AFTER_PROMOTION)
}

fn without_quorum(example: &Example) -> Schedule {
    edited(example, |cib| {
        cib.set_attr(cib.root(), "have-quorum", "0");
    })
}

#[test]
fn a_blocked_dependent_keeps_nothing_active_without_quorum() {
    for options in ["no-quorum-policy=stop", "no-quorum-policy=demote"] {
        for (blocked, stop) in [("ip", "web_stop_0 n1"), ("web", "ip_stop_0 n1")] {
            assert_sequence(&without_quorum(&with_blocked(blocked, options)), &[stop, "db_demote_0 n1"]);
        }
    }
}

#[test]
fn a_blocked_dependent_keeps_nothing_active_without_the_ticket() {
    for policy in ["stop", "demote"] {
        for (blocked, stop) in [("ip", "web_stop_0 n1"), ("web", "ip_stop_0 n1")] {
            let mut example = with_blocked(blocked, "");
            example.constraints += &format!(
                "<rsc_ticket id='t' ticket='site' rsc='db-clone' rsc-role='Promoted' loss-policy='{policy}'/>"
            );
            assert_sequence(&example.schedule(), &[stop, "db_demote_0 n1"]);
        }
    }
}

#[test]
fn a_stop_for_lack_of_quorum_waits_for_no_impossible_step() {
    let example = Example::default()
        .primitive("db", "")
        .primitive("ip", "")
        .recorded("db", 1, "start=0@1 stop=1@2")
        .started("ip", 1, 0)
        .order_with("db", "ip", "first-action='stop' then-action='stop' symmetrical='false'");
    assert_eq!(calls(&without_quorum(&example)), ["stop ip n1"]);
}

/// As with Pacemaker 3.0.
#[test]
fn a_failed_instance_restarts_beside_a_blocked_dependent() {
    let example = Example::default()
        .cloned("web", "")
        .primitive("ip", "")
        .order("web-clone", "ip")
        .recorded("web", 1, "start=0@1 monitor=1@2")
        .started("web", 2, 0)
        .recorded("ip", 1, "start=0@1 stop=1@2");
    assert_eq!(calls(&example.schedule()), ["start web n1", "stop web n1"]);
}

/// These are the actions that Pacemaker 3.0 executes before its transition stalls.
#[test]
fn an_unmanaged_instance_keeps_its_partner_running() {
    for meta in ["is-managed=false", "maintenance=true"] {
        for (attributes, results, expected) in [
            ("standby=on", "start=0@1", &[][..]),
            ("shutdown=900", "start=0@1", &[]),
            ("", "start=0@1 monitor=1@2", &["start dlm n1", "stop dlm n1"]),
        ] {
            let schedule = Example { attributes: attributes.into(), ..Example::default() }
                .cloned("dlm", "interleave=true")
                .cloned("fs", &format!("interleave=true {meta}"))
                .order("dlm-clone", "fs-clone")
                .recorded("dlm", 1, results)
                .started("dlm", 2, 0)
                .started("fs", 1, 0)
                .started("fs", 2, 0)
                .schedule();
            assert_eq!(calls(&schedule), expected, "{meta} {attributes}");
            assert!(!has(&schedule, "do_shutdown n1"));
        }
    }
}

#[test]
fn a_primary_that_cannot_be_demoted_is_monitored() {
    let schedule = edited(&with_blocked("web", "").ban("db-clone", "n1"), |cib| {
        let operations = cib.append_with(element(cib, "primitive", "db"), "operations", &[]);
        cib.append_with(
            operations,
            "op",
            &[("id", "op"), ("name", "monitor"), ("interval", "10"), ("role", "Promoted")],
        );
    });
    assert_eq!(calls(&schedule), ["monitor db n1"]);
}

/// A switchover cancels this monitor before the stop of the dependent fails. Pacemaker goes on to promote the instance.
#[test]
fn an_instance_that_cannot_be_promoted_is_monitored() {
    let schedule = edited(&with_blocked("web", "").ban("db-clone", "n1"), |cib| {
        let operations = cib.append_with(element(cib, "primitive", "db"), "operations", &[]);
        cib.append_with(operations, "op", &[("id", "op"), ("name", "monitor"), ("interval", "11")]);
    });
    assert_eq!(calls(&schedule), ["monitor db n2"]);
}

/// As with Pacemaker, whose transition stalls before the stop.
#[test]
fn with_fencing_an_unmanaged_instance_keeps_its_partner_running_without_quorum() {
    for meta in ["is-managed=false", "maintenance=true"] {
        let example = Example { options: FENCING, ..Example::default() }
            .cloned("dlm", "interleave=true")
            .cloned("fs", &format!("interleave=true {meta}"))
            .order("dlm-clone", "fs-clone")
            .started("dlm", 1, 0)
            .started("dlm", 2, 0)
            .started("fs", 1, 0);
        assert_eq!(calls(&without_quorum(&example)), ["stop dlm n2"], "{meta}");
    }
}

/// Pacemaker waits for the stop of `other` in each case, so it leaves `fs` running below the unmanaged `vm` too.
#[test]
fn a_dependent_in_the_other_partition_holds_a_prerequisite_that_an_unmanaged_one_uses() {
    let empty = || Example { options: FENCING, has_lost_n2: true, ..Example::default() };
    for (meta, stops) in [("is-managed=false", false), ("maintenance=true", false), ("", true)] {
        for (first, example) in [
            ("fs", empty().primitive("fs", "")),
            ("storage", empty().primitive("fs", "").grouped("storage")),
            ("fs-clone", empty().cloned("fs", "interleave=true").started("fs", 2, 0)),
        ] {
            let example = example.started("fs", 1, 0).running("vm", meta).order(first, "vm");
            let example = example.primitive("other", "").started("other", 2, 0).order(first, "other");
            assert_eq!(has(&without_quorum(&example), "fs_stop_0 n1"), stops, "{first} {meta}");
        }
    }
}

/// The group of `fs` and `app` follows the promotion of `db` on `n1`. One member is unmanaged.
fn with_unmanaged(member: &str, options: &'static str) -> Example {
    let mut example = Example { options, ..Example::default() };
    for id in ["fs", "app"] {
        example = example.primitive(id, &format!("is-managed={}", id != member)).started(id, 1, 0);
    }
    example.grouped("stack").with_promotable("db", [100, 10]).order_with("db-clone", "stack", AFTER_PROMOTION)
}

#[test]
fn with_fencing_an_unmanaged_last_member_keeps_its_stack_without_quorum() {
    let held = calls(&without_quorum(&with_unmanaged("app", FENCING)));
    assert!(held.iter().all(|call| !call.ends_with("n1")), "{held:?}");

    assert_sequence(&without_quorum(&with_unmanaged("fs", FENCING)), &["app_stop_0 n1", "db_demote_0 n1"]);
}

/// Pacemaker keeps the primary, although another partition or site promotes its own.
#[test]
fn an_unmanaged_last_member_keeps_nothing_that_is_taken_over_without_a_fencing() {
    let mut without_ticket = with_unmanaged("app", FENCING);
    without_ticket.constraints += "<rsc_ticket id='t' ticket='site' rsc='db-clone' rsc-role='Promoted'/>";

    for example in [with_unmanaged("app", ""), without_ticket] {
        assert_sequence(&without_quorum(&example), &["fs_stop_0 n1", "db_demote_0 n1"]);
    }
}

/// As with Pacemaker 3.0, except for the demotion without the ticket.
#[test]
fn a_prerequisite_that_stays_down_demotes_a_primary_only_for_a_lost_ticket() {
    let example = |meta| {
        with_unmanaged("fs", "").primitive("booth", meta).started("booth", 2, 0).order_with(
            "booth",
            "db-clone",
            "first-action='start' then-action='promote'",
        )
    };
    assert_eq!(calls(&example("target-role=Stopped").schedule()), ["stop app n1", "stop booth n2"]);

    let mut without_ticket = example("");
    without_ticket.constraints += "<rsc_ticket id='t' ticket='site' rsc='booth'/>";
    assert_sequence(&without_ticket.schedule(), &["db_demote_0 n1", "booth_stop_0 n2"]);
}

#[test]
fn a_ticket_that_freezes_stops_nothing_below_a_blocked_member() {
    let mut example = with_blocked("web", "");
    example.constraints += "<rsc_ticket id='t' ticket='site' rsc='db-clone' loss-policy='freeze'/>";
    assert!(!has(&example.schedule(), "ip_stop_0 n1"));
}

fn with_stop_of_vg_after(example: Example, first: &str, action: &str) -> Example {
    let settings = format!("first-action='{action}' then-action='stop' symmetrical='false'");
    example.primitive("vg", "").order_with(first, "vg", &settings)
}

#[test]
fn a_stop_waits_for_that_of_an_unmanaged_or_blocked_resource() {
    let member = |meta, results| {
        let example = Example::default().primitive("fs", meta).recorded("fs", 1, results);
        example.primitive("web", meta).started("web", 1, 0).grouped("app")
    };
    for (name, first, example) in [
        ("primitive", "fs", Example::default().primitive("fs", "is-managed=false").started("fs", 1, 0)),
        ("group", "app", member("maintenance=true", "start=0@1")),
        ("blocked member", "app", member("", "start=0@1 stop=1@2")),
        ("clone", "fs-clone", Example::default().cloned("fs", "is-managed=false").started("fs", 1, 0)),
    ] {
        let example = with_stop_of_vg_after(example, first, "stop").started("vg", 1, 0).ban("vg", "n1");
        let calls = calls(&example.schedule());
        assert!(calls.iter().all(|call| !call.contains("vg")), "{name}: {calls:?}");
    }
}

#[test]
fn a_stop_does_not_wait_for_an_unmanaged_resource_that_is_stopped() {
    let example = with_stop_of_vg_after(Example::default().primitive("fs", "is-managed=false"), "fs", "stop");
    assert_eq!(calls(&example.started("vg", 1, 0).ban("vg", "n1").schedule()), ["start vg n2", "stop vg n1"]);
}

/// Pacemaker stops `vg` in both cases.
#[test]
fn a_blocked_instance_holds_a_stop_only_on_its_own_node() {
    for (node, is_held) in [(1, true), (2, false)] {
        let example = Example::default().cloned("fs", "").recorded("fs", node, "start=0@1 stop=1@2");
        let example = with_stop_of_vg_after(example, "fs-clone", "stop").started("vg", 1, 0).ban("vg", "n1");
        assert_eq!(has(&example.schedule(), "vg_stop_0 n1"), !is_held, "{node}");
    }
}

/// Pacemaker stops `vg` in all three cases.
#[test]
fn an_unmanaged_primary_holds_a_stop_except_for_a_recovery_or_shutdown() {
    let example = |results| {
        let db = Example::default().cloned("db", "promotable=true is-managed=false");
        let db = db.recorded("db", 1, "start=0@1 promote=0@2");
        with_stop_of_vg_after(db, "db-clone", "demote").recorded("vg", 1, results)
    };
    assert_eq!(calls(&example("start=0@1").ban("vg", "n1").schedule()), [""; 0]);
    assert_eq!(calls(&example("start=0@1 monitor=1@2").schedule()), ["start vg n1", "stop vg n1"]);

    let leaving = Example { attributes: "shutdown=900".into(), ..example("start=0@1") };
    assert!(has(&leaving.schedule(), "vg_stop_0 n1"));
}

/// A test database on the standby, which has to make way for the address.
fn with_rival(meta: &str, results: &str) -> Example {
    let example = Example::default().primitive("ip", "").started("ip", 1, 0).ban("ip", "n1");
    example.primitive("test", meta).recorded("test", 2, results).ban("test", "n1")
}

#[test]
fn an_unmanaged_dependent_that_avoids_a_primary_does_not_prevent_its_failover() {
    for (meta, results, starts) in
        [("is-managed=false", "start=0@1", true), ("", "start=0@1 stop=1@2", false)]
    {
        let example = with_rival(meta, results).colocate_with("test", "ip", "score='-INFINITY'");
        assert_eq!(has(&example.schedule(), "ip_start_0 n2"), starts, "{results}");
    }
}

/// Pacemaker 3.0 makes the same move.
#[test]
fn the_unmanaged_rest_of_a_group_does_not_leave_a_resource_that_avoids_it_stopped() {
    let example = Example::default()
        .primitive("ip", "is-managed=false")
        .primitive("db", "is-managed=false")
        .started("db", 1, 0)
        .grouped("stack")
        .primitive("web", "")
        .started("web", 2, 0)
        .ban("web", "n2")
        .colocate_with("web", "stack", "score='-INFINITY'");
    assert_sequence(&example.schedule(), &["web_stop_0 n2", "web_start_0 n1"]);
}

/// Pacemaker decides in the same way.
#[test]
fn a_start_waits_for_the_stop_of_an_unmanaged_resource_only_if_the_ordering_is_asymmetrical() {
    for is_symmetrical in [true, false] {
        let settings = format!("first-action='stop' then-action='start' symmetrical='{is_symmetrical}'");
        let example = with_rival("is-managed=false", "start=0@1").order_with("test", "ip", &settings);
        assert_eq!(has(&example.schedule(), "ip_start_0 n2"), is_symmetrical);
    }
}

#[test]
fn an_address_follows_the_switchover_of_an_unmanaged_clone() {
    let db = Example::default().cloned("db", "promotable=true is-managed=false");
    let db = db.started("db", 1, 0).recorded("db", 2, "start=0@1 promote=0@2");
    let example = db.running("ip", "").colocate_with("ip", "db-clone", WITH_PROMOTED);
    let settings = "first-action='demote' then-action='stop' symmetrical='false'";
    assert_eq!(
        calls(&example.order_with("db-clone", "ip", settings).schedule()),
        ["start ip n2", "stop ip n1"]
    );
}

/// The promotion should leave `n1`, but the demotion waits for the unmanaged `app`. `web` follows `ip`, which follows the promotion.
fn with_held_switchover() -> Example {
    let settings = "first-action='stop' then-action='demote' symmetrical='false'";
    let example = Example::default().running("ip", "").running("web", "").grouped("site");
    let example = example.with_promotable("db", [10, 1000]).running("app", "is-managed=false");
    let example = example.colocate_with("site", "db-clone", WITH_PROMOTED);
    example.order_with("db-clone", "site", AFTER_PROMOTION).order_with("app", "db-clone", settings)
}

#[test]
fn no_dependent_stops_for_a_demotion_that_cannot_happen() {
    let example = with_held_switchover().running("job", "").order("site", "job");
    let schedule = example.schedule();
    let origin = Obstacle::Awaits(step(&schedule, Phase::Stop, "app"));
    assert_eq!(schedule.plan.obstacle(step(&schedule, Phase::Demote, "db:0")), Some(origin));
    assert_eq!(calls(&schedule), [""; 0]);
}

#[test]
fn a_banned_dependent_stops_although_the_demotion_cannot_happen() {
    assert_eq!(calls(&with_held_switchover().ban("site", "n1").schedule()), ["stop ip n1", "stop web n1"]);
}

/// Pacemaker decides in the same way.
#[test]
fn an_unmanaged_resource_holds_a_whole_chain_of_stops() {
    let settings = "first-action='stop' then-action='stop' symmetrical='false'";
    for (meta, restarts) in [("maintenance=true", false), ("", true)] {
        let example = Example::default().running("vm", meta).cloned("gfs", "").cloned("dlm", "");
        let example = example.started("gfs", 1, 0).started("gfs", 2, 0).started("dlm", 1, 0);
        let example = example.recorded("dlm", 2, "start=0@1 monitor=1@2");
        let example =
            example.order_with("vm", "gfs-clone", settings).order_with("gfs-clone", "dlm-clone", settings);
        assert_eq!(calls(&example.schedule()).contains(&"stop dlm n2".into()), restarts, "{meta}");
    }
}

/// As with Pacemaker 3.0.
#[test]
fn a_chain_of_stops_holds_a_demotion() {
    let example = Example::default()
        .running("vm", "is-managed=false")
        .running("fs", "")
        .with_promotable("db", [10, 1000]);
    let example = example
        .order_with("vm", "fs", "first-action='stop' then-action='stop' symmetrical='false'")
        .order_with("fs", "db-clone", "first-action='stop' then-action='demote' symmetrical='false'");
    assert!(!has(&example.schedule(), "db_demote_0 n1"));
}

/// `app` holds the failed instance for the blocked `web`. A restart of `job` would be repeated in every transition.
#[test]
fn no_dependent_restarts_for_an_instance_that_cannot() {
    let mut example =
        Example::default().cloned("db", "").recorded("db", 1, "start=0@1 monitor=1@2").started("db", 2, 0);
    example = example.running("app", "").running("job", "").primitive("web", "").recorded(
        "web",
        1,
        "start=0@1 stop=1@2",
    );
    example = example.order("db-clone", "app").order("app", "web").order("db-clone", "job");
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

/// Pacemaker decides in the same way.
#[test]
fn a_dependent_stays_on_an_unmanaged_instance_whose_partner_cannot_leave() {
    let example = |results| {
        let mut example = Example::default().cloned("dlm", "interleave=true");
        example = example.cloned("gfs", "interleave=true maintenance=true");
        for node in [1, 2] {
            example = example.started("dlm", node, 0).started("gfs", node, 0);
        }
        example = example.primitive("vm", "").recorded("vm", 1, results).prefer("vm", "n1");
        example = example.order("dlm-clone", "gfs-clone").colocate("gfs-clone", "dlm-clone");
        example.order("gfs-clone", "vm").colocate("vm", "gfs-clone").ban("dlm-clone", "n1")
    };
    assert_eq!(calls(&example("start=0@1").schedule()), [""; 0]);
    assert_eq!(calls(&example("start=0@1 monitor=1@2").schedule()), ["start vm n1", "stop vm n1"]);
    assert_eq!(calls(&example("start=0@1").ban("dlm-clone", "n2").schedule()), ["stop vm n1"]);
}

/// Pacemaker decides in the same way.
#[test]
fn no_member_starts_after_an_unmanaged_one_while_an_earlier_one_cannot_start() {
    for unmanaged in [&["fs"][..], &["fs", "nfs"]] {
        for (results, expected) in [("monitor=7@1", &[][..]), ("start=0@1", &["start ip n1"])] {
            let mut example = Example::default().primitive("vg", "").recorded("vg", 1, results);
            for id in unmanaged {
                example = example.running(id, "is-managed=false");
            }
            let schedule = example.primitive("ip", "").grouped("stack").schedule();
            assert_eq!(calls(&schedule), expected, "{unmanaged:?} {results}");
        }
    }

    let example = Example::default().primitive("vg", "").running("fs", "is-managed=false").grouped("stack");
    assert_eq!(calls(&example.primitive("job", "").colocate("job", "fs").schedule()), ["start job n1"]);
}

/// Pacemaker promotes a second instance, and starts the address there.
#[test]
fn a_dependent_recovers_beside_a_primary_that_cannot_be_demoted() {
    let example = |results| {
        let settings = "first-action='stop' then-action='demote' symmetrical='false'";
        let example = Example::default().primitive("ip", "").recorded("ip", 1, results);
        let example = example.with_promotable("db", [10, 1000]).running("app", "maintenance=true");
        let example = example.colocate_with("ip", "db-clone", WITH_PROMOTED);
        example.order_with("db-clone", "ip", AFTER_PROMOTION).order_with("app", "db-clone", settings)
    };
    let failed = "start=0@1 monitor=1@2";
    assert_eq!(calls(&example(failed).schedule()), ["start ip n1", "stop ip n1"]);
    assert_eq!(calls(&example("stop=0@1").schedule()), ["start ip n1"]);
    assert_eq!(calls(&example(failed).ban("ip", "n1").schedule()), ["stop ip n1"]);
}

/// As with Pacemaker, whose transition stalls before the first stop.
#[test]
fn no_partner_restarts_below_an_unmanaged_clone_that_holds_another_one() {
    for meta in ["is-managed=false", "maintenance=true"] {
        for banned in ["dlm-clone", "lvm-clone"] {
            let mut example = Example::default().cloned("fs", &format!("interleave=true {meta}"));
            for id in ["dlm", "lvm"] {
                example = example.cloned(id, "interleave=true").order(&format!("{id}-clone"), "fs-clone");
            }
            example = example.recorded("dlm", 1, "start=0@1 monitor=1@2").started("dlm", 2, 0);
            for node in [1, 2] {
                example = example.started("lvm", node, 0).started("fs", node, 0);
            }

            assert_eq!(calls(&example.schedule()), ["start dlm n1", "stop dlm n1"], "{meta}");
            assert_eq!(calls(&example.ban(banned, "n2").schedule()), [""; 0], "{meta} {banned}");
        }
    }
}

#[test]
fn no_partner_restarts_below_an_unmanaged_clone_that_lacks_another_one() {
    let example = Example::default().cloned("dlm", "interleave=true").ban("dlm-clone", "n2");
    let example = example.cloned("fs", "interleave=true is-managed=false").order("dlm-clone", "fs-clone");
    let example = example.recorded("dlm", 1, "start=0@1 monitor=1@2").started("fs", 1, 0).started("fs", 2, 0);
    assert_eq!(calls(&example.schedule()), [""; 0]);
}

/// Pacemaker waits for the stop of `ip` only if its group has another node to go to.
#[test]
fn a_group_that_cannot_move_holds_an_instance_that_an_unmanaged_dependent_uses() {
    let mut example = Example::default().primitive("ip", "").primitive("port", "").grouped("site");
    example = example.started("ip", 2, 0).recorded("port", 2, "start=0@1 stop=1@2");
    example = example.cloned("nfs", "").started("nfs", 1, 0).started("nfs", 2, 0).ban("nfs-clone", "n1");
    example = example.running("app", "is-managed=false").order("nfs-clone", "app").order("nfs-clone", "ip");

    assert_eq!(calls(&example.schedule()), [""; 0]);
    assert_eq!(calls(&example.ban("site", "n1").schedule()), ["stop nfs n1"]);
}

/// As with Pacemaker, an unmanaged instance holds only the stop of its partner. The other promotion waits for this demotion.
#[test]
fn the_partner_of_an_unmanaged_instance_hands_over_the_promoted_role() {
    let mut example = Example::default().with_promotable("db", [10, 5]);
    example = example.cloned("api", "interleave=true is-managed=false");
    example = example.started("api", 1, 0).started("api", 2, 0).order_with(
        "db-clone",
        "api-clone",
        AFTER_PROMOTION,
    );
    example = example.locate("db-clone", "n1", "role='Promoted' score='-INFINITY'");

    assert_eq!(calls(&example.schedule()), ["demote db n1", "promote db n2"]);
}
