//! Steps, actions and edges. Unless a comment says otherwise, the expectations are those of Pacemaker 3.0.

use super::*;

pub(super) const FENCING: &str = "fencing-enabled=true have-watchdog=true";
pub(super) const CONNECTION: &str = "class='ocf' provider='pacemaker' type='remote'";

/// Schedules an example after a change that its builder does not offer.
pub(super) fn edited(example: &Example, edit: impl FnOnce(&mut Document)) -> Schedule {
    let config = example.state().config;
    let mut cib = Document::clone(&config.cib);
    edit(&mut cib);
    Schedule::of(ClusterState::read(cib, &config.settings))
}

pub(super) fn element(cib: &Document, name: &str, id: &str) -> xml::NodeId {
    cib.root_element()
        .descendants()
        .find(|element| element.name() == name && element.attr("id") == Some(id))
        .unwrap()
        .id()
}

/// Turns `n2` into a remote node whose connection has these results on `n1`.
pub(super) fn with_remote_n2(example: Example, results: &str) -> Schedule {
    edited_with_remote_n2(example, results, |_| {})
}

pub(super) fn edited_with_remote_n2(
    mut example: Example,
    results: &str,
    edit: impl FnOnce(&mut Document),
) -> Schedule {
    example.resources += &format!("<primitive id='n2' {CONNECTION}/>");
    example.history[0] +=
        &Example::default().recorded("n2", 1, results).history[0].replace(AGENT, CONNECTION);
    edited(&example, |cib| {
        cib.remove(element(cib, "node", "n2"));
        cib.set_attr(element(cib, "node_state", "n2"), "remote_node", "true");
        edit(cib);
    })
}

#[test]
fn a_new_connection_stops_no_dependent_of_an_unmanaged_resource() {
    let example = Example { options: FENCING, ..Example::default() }
        .primitive("db", "is-managed=false")
        .primitive("web", "")
        .order("db", "web")
        .started("db", 2, 0)
        .started("web", 2, 0);
    assert_eq!(calls(&with_remote_n2(example, "start=0@1 stop=0@2")), ["start n2 n1"]);
}

/// The inverse of the ordering would make the stop wait for itself. This expectation does not come from Pacemaker.
#[test]
fn a_stop_behind_a_broken_connection_does_not_stall() {
    let example = Example::default().primitive("web", "").order("n2", "web").started("web", 2, 0);
    let schedule = with_remote_n2(example, "start=0@1 monitor=1@2");
    assert_sequence(&schedule, &["n2_stop_0 n1", "n2_start_0 n1", "web_stop_0 n2"]);
    assert_eq!(schedule.graph.awaited_loop(find(&schedule, "web_stop_0 n2")), None);
}

#[test]
fn a_dependent_stops_while_its_primary_waits_for_a_joining_node() {
    let example = Example {
        options: "fencing-enabled=true have-watchdog=true enable-startup-probes=true",
        ..Example::default()
    }
    .primitive("db", "")
    .primitive("web", "")
    .colocate("web", "db")
    .recorded("db", 1, "monitor=7@1")
    .started("web", 1, 0);
    let schedule = edited(&example, |cib| {
        cib.set_attr(element(cib, "node_state", "n2"), "join", "pending");
    });
    assert_eq!(calls(&schedule), ["stop web n1"]);
}

#[test]
fn a_changed_definition_does_not_prevent_a_migration() {
    let example =
        Example::default().primitive("vm", "allow-migrate=true").prefer("vm", "n2").started("vm", 1, 0);
    let schedule = edited(&example, |cib| {
        cib.set_attr(element(cib, "lrm_rsc_op", "vm_last_0"), "op-digest", "0");
    });
    assert_eq!(calls(&schedule), ["migrate_from vm n2", "migrate_to vm n1", "stop vm n1"]);
}

/// Pacemaker sends the notification too, but does not order it with the stop.
#[test]
fn a_restarting_instance_learns_of_a_fenced_peer() {
    let example = Example { options: FENCING, has_lost_n2: true, ..Example::default() }
        .primitive("disk", "")
        .cloned("fs", "notify=true")
        .order("disk", "fs-clone")
        .started("fs", 1, 0)
        .started("fs", 2, 0);
    assert_sequence(
        &example.schedule(),
        &["stonith 'reboot' n2", "fs_post_notify_stop_0 n1", "fs_stop_0 n1"],
    );
}

#[test]
fn a_recovery_waits_for_no_probe_of_an_optional_prerequisite() {
    let mut example = Example { options: "enable-startup-probes=true", ..Example::default() }
        .primitive("db", "")
        .primitive("web", "")
        .started("web", 1, 1);
    example.constraints += "<rsc_order id='o' first='db' then='web' kind='Optional'/>";
    let schedule = example.schedule();
    assert!(schedule.graph.inputs(find(&schedule, "web_stop_0 n1")).is_empty());
}

#[test]
fn a_resource_does_not_stop_for_a_node_that_can_never_be_connected() {
    let example =
        Example::default().primitive("db", "").order("db", "n2").prefer("db", "n2").started("db", 1, 0);
    let schedule = with_remote_n2(example, "monitor=7@1");
    assert!(schedule.graph.awaited_loop(find(&schedule, "db_stop_0 n1")).is_some());
}

#[test]
fn the_launcher_of_a_guest_is_probed_on_a_remote_node() {
    let example = Example { options: "enable-startup-probes=true", ..Example::default() }
        .primitive("vm", "remote-node=guest");
    assert_sequence(&with_remote_n2(example, "start=0@1"), &["vm_monitor_0 n2", "vm_start_0 n1"]);
}

/// The remote node `r` runs `web`. Its connection is on `n2`, which is lost.
fn fences_remote_node(has_quorum: bool, constrain: impl FnOnce(Example) -> Example) -> bool {
    let mut example = Example { options: FENCING, has_lost_n2: true, ..Example::default() }
        .primitive("web", "")
        .started("r", 2, 0);
    example.resources += &format!("<primitive id='r' {CONNECTION}/>");
    example.history[1] = example.history[1].replace(AGENT, CONNECTION);

    let schedule = edited(&constrain(example), |cib| {
        cib.set_attr(cib.root(), "have-quorum", if has_quorum { "1" } else { "0" });
        let mut parent = cib.child(cib.root(), "status").unwrap();
        for (name, attributes) in [
            ("node_state", "id=r uname=r remote_node=true"),
            ("lrm", "id=r"),
            ("lrm_resources", ""),
            ("lrm_resource", "id=web class=ocf provider=pacemaker type=Dummy"),
            ("lrm_rsc_op", "id=web_last_0 operation=start interval=0 call-id=1 op-status=0 rc-code=0"),
        ] {
            let attributes: Vec<_> = attributes.split(' ').filter_map(|pair| pair.split_once('=')).collect();
            parent = cib.append_with(parent, name, &attributes);
        }
    });
    has(&schedule, "stonith 'reboot' r")
}

#[test]
fn a_remote_node_is_fenced_only_if_its_connection_has_no_host() {
    assert!(fences_remote_node(true, |example| example.ban("r", "n1")));
    assert!(!fences_remote_node(true, |example| example
        .primitive("db", "target-role=Stopped")
        .order("db", "r")));
    assert!(!fences_remote_node(false, |example| example));
}

/// As in Relevo 0.2.0. Pacemaker 3.0.0 fences the node.
#[test]
fn a_partition_without_quorum_fences_no_remote_node_that_another_may_use() {
    assert!(!fences_remote_node(false, |example| example.ban("r", "n1")));
}

#[test]
fn a_frozen_partition_recovers_a_resource_but_does_not_start_it_with_other_parameters() {
    let frozen = |results, is_changed| {
        let example = Example { options: "no-quorum-policy=freeze", ..Example::default() };
        edited(&example.primitive("fs", "").recorded("fs", 1, results), |cib| {
            cib.set_attr(cib.root(), "have-quorum", "0");
            if is_changed {
                let set =
                    cib.append_with(element(cib, "primitive", "fs"), "instance_attributes", &[("id", "i")]);
                cib.append_with(set, "nvpair", &[("id", "v"), ("name", "device"), ("value", "other")]);
            }
        })
    };

    assert_eq!(calls(&frozen("start=0@1 monitor=1@2", false)), ["start fs n1", "stop fs n1"]);
    assert_eq!(calls(&frozen("start=0@1", true)), ["stop fs n1"]);
}
