//! A healthy resource is interrupted only for an unmet constraint, and is monitored after any change. Pacemaker omits these monitors.

use super::planning::{edited, edited_with_remote_n2, element};
use super::*;

/// Adds `db`, which is promoted and monitored on `n1`, and whose promotion is ordered after the start of `first`.
fn with_primary_after(mut example: Example, first: &str) -> Schedule {
    example = example.cloned("db", "promotable=true clone-max=1").recorded("db", 1, "start=0@1 promote=0@2");
    example.attributes += "master-db=10";
    example.constraints +=
        &format!("<rsc_order id='o' first='{first}' then='db-clone' then-action='promote'/>");
    edited(&example, |cib| {
        let operations = cib.append_with(element(cib, "primitive", "db"), "operations", &[]);
        for (role, interval) in [("Promoted", "10"), ("Unpromoted", "11")] {
            cib.append_with(
                operations,
                "op",
                &[("id", role), ("name", "monitor"), ("interval", interval), ("role", role)],
            );
        }

        let record = "id=db_monitor_10000 operation=monitor interval=10000 call-id=5 op-status=0 rc-code=8 \
            transition-key=1:1:8:dc op-digest=4811cef7f7f94e3a35a70be7916cb2fd";
        let attributes: Vec<_> = record.split(' ').filter_map(|pair| pair.split_once('=')).collect();
        cib.append_with(element(cib, "lrm_resource", "db"), "lrm_rsc_op", &attributes);
    })
}

#[test]
fn a_restart_of_its_prerequisite_does_not_demote_a_primary() {
    let schedule = with_primary_after(Example::default().primitive("disk", "").started("disk", 1, 1), "disk");
    assert_eq!(calls(&schedule), ["start disk n1", "stop disk n1"]);
}

#[test]
fn an_instance_that_cannot_stay_promoted_is_monitored() {
    let mut example = Example::default()
        .primitive("off", "target-role=Stopped")
        .primitive("disk", "")
        .primitive("ip", "")
        .prefer("ip", "n1")
        .order("off", "ip");
    example.constraints +=
        "<rsc_colocation id='c' rsc='db-clone' rsc-role='Promoted' with-rsc='ip' score='INFINITY'/>";
    let schedule = with_primary_after(example, "disk");
    assert_sequence(&schedule, &["db_demote_0 n1", "db_monitor_11000 n1"]);
}

#[test]
fn a_primary_stays_while_an_instance_of_its_prerequisite_does() {
    let example = || Example::default().cloned("ping", "").started("ping", 1, 0);
    assert_eq!(calls(&with_primary_after(example(), "ping-clone")), ["start ping n2"]);
    assert_eq!(
        calls(&with_primary_after(example().started("ping", 2, 1), "ping-clone")),
        ["start ping n2", "stop ping n2"]
    );
}

#[test]
fn a_failed_connection_in_maintenance_stops_no_dependent() {
    let example = Example::default()
        .primitive("db", "")
        .primitive("web", "")
        .order("db", "web")
        .started("db", 2, 0)
        .started("web", 1, 0);
    let schedule =
        edited_with_remote_n2(Example { options: planning::FENCING, ..example }, "start=1@1", |cib| {
            let meta = cib.append_with(element(cib, "primitive", "n2"), "meta_attributes", &[("id", "m")]);
            cib.append_with(meta, "nvpair", &[("id", "p"), ("name", "maintenance"), ("value", "true")]);
        });
    assert_eq!(calls(&schedule), [""; 0]);
}

#[test]
fn a_group_migrates_while_its_prerequisite_starts_on_a_third_node() {
    let example = Example::default()
        .primitive("vm", "allow-migrate=true")
        .grouped("g")
        .cloned("fs", "")
        .order("fs-clone", "g")
        .prefer("g", "n2")
        .ban("fs-clone", "n1")
        .started("vm", 1, 0)
        .started("fs", 1, 0)
        .started("fs", 2, 0);
    let schedule = edited(&example, |cib| {
        let name = [("id", "n3"), ("uname", "n3")];
        cib.append_with(cib.parent(element(cib, "node", "n1")).unwrap(), "node", &name);
        let state = cib.append_with(cib.child(cib.root(), "status").unwrap(), "node_state", &name);
        for (key, value) in
            [("in_ccm", "true"), ("crmd", "online"), ("join", "member"), ("expected", "member")]
        {
            cib.set_attr(state, key, value);
        }
    });
    assert_sequence(&schedule, &["vm_migrate_to_0 n1", "vm_stop_0 n1", "fs_stop_0 n1"]);
    assert_eq!(schedule.graph.awaited_loop(find(&schedule, "vm_migrate_to_0 n1")), None);
}

#[test]
fn a_swap_begins_with_the_migration_that_fits_or_is_less_important() {
    let example = Example { options: "placement-strategy=utilization", ..Example::default() }
        .primitive("a", "allow-migrate=true priority=1")
        .primitive("b", "allow-migrate=true")
        .started("a", 1, 0)
        .started("b", 2, 0)
        .prefer("a", "n2")
        .prefer("b", "n1");
    for (first, second, sequence) in [
        ("1", "2", ["a_stop_0 n1", "b_migrate_to_0 n2"]),
        ("1", "1", ["b_stop_0 n2", "a_migrate_to_0 n1"]),
        ("2", "1", ["b_stop_0 n2", "a_migrate_to_0 n1"]),
    ] {
        let schedule = edited(&example, |cib| {
            for (kind, id, memory) in [
                ("node", "n1", first),
                ("node", "n2", second),
                ("primitive", "a", "1"),
                ("primitive", "b", "1"),
            ] {
                let set = cib.append_with(element(cib, kind, id), "utilization", &[("id", "u")]);
                cib.append_with(set, "nvpair", &[("id", "p"), ("name", "memory"), ("value", memory)]);
            }
        });
        assert_sequence(&schedule, &sequence);
    }
}

#[test]
fn the_dependent_of_a_primary_starts_after_the_prerequisite_of_the_promotion() {
    let example = Example::default().primitive("booth", "").primitive("ip", "");
    let example = example.order_with("db-clone", "ip", "first-action='promote' then-action='start'");
    let schedule = with_primary_after(example.prefer("booth", "n2").prefer("ip", "n1"), "booth");
    assert_sequence(&schedule, &["booth_start_0 n2", "ip_start_0 n1"]);
}

#[test]
fn a_start_in_flight_is_not_announced_again() {
    let mut example =
        Example::default().cloned("db", "notify=true").started("db", 1, 0).started("db", 2, 193);
    example.history[1] = example.history[1].replace("op-status='0'", "op-status='-1'");
    assert_eq!(calls(&example.schedule()), ["start db n2"]);
}

#[test]
fn the_migration_of_an_instance_is_reported_as_a_start() {
    let example = Example::default().cloned("vm", "notify=true clone-max=1 allow-migrate=true");
    let schedule = example.started("vm", 1, 0).ban("vm-clone", "n1").schedule();
    assert_sequence(&schedule, &["vm_migrate_from_0 n2", "vm_post_notify_start_0 n2"]);
}
