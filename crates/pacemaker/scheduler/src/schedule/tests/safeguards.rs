//! Fencing and blocking in doubtful states. Unless a comment says otherwise, the expectations are those of Pacemaker 3.0.

use super::planning::{CONNECTION, FENCING, edited, edited_with_remote_n2, element};
use super::*;

#[test]
fn a_removed_remote_node_that_has_never_reported_is_fenced() {
    let trusting = "fencing-enabled=true have-watchdog=true startup-fencing=false";
    for (options, is_fenced) in [(FENCING, true), (trusting, false)] {
        for results in ["start=0@1", "start=0@1 stop=0@2"] {
            let mut example =
                Example { options, ..Example::default() }.primitive("db", "").recorded("r", 1, results);
            example.history[0] = example.history[0].replace(AGENT, CONNECTION);
            assert_eq!(has(&example.schedule(), "stonith 'reboot' r"), is_fenced, "{results}");
        }
    }
}

#[test]
fn a_node_that_has_left_in_maintenance_is_fenced_for_a_failed_resource() {
    for (meta, exit, is_fenced) in [("", 1, true), ("", 0, false), ("is-managed=false", 1, false)] {
        let example =
            Example { options: FENCING, attributes: "maintenance=true".into(), ..Example::default() }
                .primitive("db", meta)
                .primitive("web", "")
                .started("db", 1, exit);
        let schedule = edited(&example, |cib| {
            for (name, value) in
                [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")]
            {
                cib.set_attr(element(cib, "node_state", "n1"), name, value);
            }
        });
        assert_eq!(has(&schedule, "stonith 'reboot' n1"), is_fenced);
    }
}

#[test]
fn multiple_active_applies_to_a_migration_that_is_halfway() {
    for (policy, expected) in [("block", &[][..]), ("stop_only", &["stop vm n1", "stop vm n2"])] {
        let example = Example::default()
            .primitive("vm", &format!("allow-migrate=true multiple-active={policy}"))
            .prefer("vm", "n2")
            .recorded("vm", 1, "start=0@2 migrate_to=0@3")
            .recorded("vm", 2, "monitor=7@1");
        assert_eq!(calls(&example.schedule()), expected);
    }
}

#[test]
fn a_stop_that_can_never_succeed_is_not_ignored_without_fencing() {
    for (results, is_blocked) in [("start=0@1 stop=5@2", true), ("start=0@1 stop=1@2", false)] {
        let mut example = Example::default().recorded("db", 1, results);
        example.resources += &format!(
            "<primitive id='db' {AGENT}><operations><op id='op' name='stop' interval='0' on-fail='ignore'/>\
             </operations></primitive>"
        );
        assert_eq!(calls(&example.schedule()).is_empty(), is_blocked);
    }
}

#[test]
fn a_blocked_dependent_keeps_what_a_migration_has_left() {
    let example = || {
        Example::default()
            .primitive("vm", "allow-migrate=true")
            .primitive("web", "")
            .prefer("vm", "n2")
            .recorded("vm", 1, "start=0@1 migrate_to=0@2")
            .recorded("vm", 2, "migrate_from=0@3")
            .recorded("web", 1, "start=0@1 stop=1@2")
    };
    assert!(has(&example().schedule(), "vm_stop_0 n1"));
    assert!(!has(&example().order("vm", "web").schedule(), "vm_stop_0 n1"));
    assert!(!has(&example().grouped("all").schedule(), "vm_stop_0 n1"));
}

#[test]
fn a_node_that_is_down_is_fenced_for_what_a_migration_has_left() {
    let shut_down = |cib: &mut Document, node| {
        for (name, value) in
            [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")]
        {
            cib.set_attr(element(cib, "node_state", node), name, value);
        }
    };

    for (meta, is_fenced) in [("", true), ("is-managed=false", false)] {
        let example = || {
            Example { options: FENCING, ..Example::default() }
                .primitive("vm", &format!("allow-migrate=true {meta}"))
                .primitive("web", "")
                .recorded("vm", 1, "start=0@1 migrate_to=0@2")
        };

        let arrived = edited(&example().recorded("vm", 2, "migrate_from=0@3"), |cib| shut_down(cib, "n1"));
        assert_eq!(has(&arrived, "stonith 'reboot' n1"), is_fenced);

        let interrupted = edited(&example(), |cib| {
            let departure = element(cib, "lrm_rsc_op", "vm_migrate_to_0");
            cib.set_attr(departure, "op-status", "-1");
            cib.set_attr(departure, "rc-code", "193");
            cib.set_attr(element(cib, "node_state", "n1"), "in_ccm", "false");
            shut_down(cib, "n2");
        });
        assert!(has(&interrupted, "stonith 'reboot' n1"));
        assert_eq!(has(&interrupted, "stonith 'reboot' n2"), is_fenced);
    }
}

#[test]
fn an_instance_in_the_other_partition_keeps_no_prerequisite_running_without_quorum() {
    let example = Example { options: FENCING, has_lost_n2: true, ..Example::default() }
        .primitive("db", "")
        .cloned("web", "")
        .order("db", "web-clone")
        .started("db", 1, 0)
        .started("web", 1, 0)
        .started("web", 2, 0);
    let schedule = edited(&example, |cib| {
        cib.set_attr(cib.root(), "have-quorum", "0");
    });
    assert_sequence(&schedule, &["web_stop_0 n1", "db_stop_0 n1"]);
}

#[test]
fn a_guest_stops_without_quorum_although_a_lost_resource_should_move_into_it() {
    let example = Example { options: FENCING, has_lost_n2: true, ..Example::default() }
        .primitive("vm", "remote-node=guest")
        .primitive("web", "")
        .prefer("web", "guest")
        .started("vm", 1, 0)
        .started("web", 2, 0);
    let schedule = edited(&example, |cib| {
        cib.set_attr(cib.root(), "have-quorum", "0");
    });
    assert_eq!(calls(&schedule), ["stop vm n1"]);
}

#[test]
fn a_failed_connection_is_tried_for_the_stops_without_quorum_and_fencing() {
    let example = Example::default().primitive("web", "").started("web", 2, 0);
    let schedule = edited_with_remote_n2(example, "start=1@1", |cib| {
        cib.set_attr(cib.root(), "have-quorum", "0");
    });
    assert_sequence(&schedule, &["web_stop_0 n2", "n2_stop_0 n1"]);
}

/// Adds XML to the first element with this name.
pub(super) fn append(cib: &mut Document, parent: &str, text: &str) {
    let parent = cib.root_element().descendants().find(|element| element.name() == parent).unwrap().id();
    let addition = Document::parse(text).unwrap();
    cib.import(parent, &addition, addition.root());
}

#[test]
fn the_old_score_of_a_disconnected_node_demotes_nothing_without_fencing() {
    let mut example = Example { attributes: "master-db=5".into(), ..Example::default() }
        .cloned("db", "promotable=true")
        .recorded("db", 1, "start=0@1 promote=0@2");
    example.resources += &format!("<primitive id='r' {CONNECTION}/>");
    let score = pairs("instance_attributes", "master-db=10");
    let report = format!(
        "<node_state id='r' uname='r' remote_node='true'><transient_attributes id='r'>{score}\
         </transient_attributes></node_state>"
    );

    let schedule = edited(&example, |cib| append(cib, "status", &report));
    assert!(has(&schedule, "r_start_0 n1"));
    assert_eq!(schedule.plan.cause(step(&schedule, Phase::Demote, "db:0")), None);
}

#[test]
fn a_guest_is_recovered_if_only_its_connection_is_on_a_lost_node() {
    let mut example = Example { options: FENCING, has_lost_n2: true, ..Example::default() }
        .primitive("vm", "remote-node=guest")
        .primitive("web", "")
        .prefer("web", "guest")
        .started("vm", 1, 0)
        .started("guest", 2, 0);
    example.history[1] = example.history[1].replace(AGENT, CONNECTION);
    let [history, _] = Example::default().started("web", 1, 0).history;
    let report = format!(
        "<node_state id='guest' uname='guest' remote_node='true'><lrm id='guest'><lrm_resources>{history}\
         </lrm_resources></lrm></node_state>"
    );

    let schedule = edited(&example, |cib| append(cib, "status", &report));
    assert_sequence(&schedule, &["vm_stop_0 n1", "stonith 'reboot' guest", "web_start_0 guest"]);
}

#[test]
fn an_instance_in_maintenance_counts_towards_promoted_max() {
    let example = Example { attributes: "maintenance=true".into(), ..Example::default() }
        .cloned("db", "promotable=true")
        .recorded("db", 1, "start=0@1 promote=0@2")
        .recorded("db", 2, "start=0@1 promote=0@2");
    let preference = "<rsc_location id='l' rsc='db-clone' role='Promoted' node='n2' score='100'/>";

    let schedule = edited(&example, |cib| append(cib, "constraints", preference));
    let tasks: Vec<_> = schedule.agent_calls().map(|call| format!("{} {}", call.task, call.node)).collect();
    assert_eq!(tasks, ["demote n2"]);
}

/// Pacemaker exceeds the limit if the node in maintenance comes later in the status section.
#[test]
fn an_instance_in_maintenance_counts_towards_clone_max() {
    let example = Example { attributes: "maintenance=true".into(), ..Example::default() }
        .cloned("db", "clone-max=1")
        .started("db", 1, 0)
        .started("db", 2, 0);
    for last in ["n1", "n2"] {
        let schedule = edited(&example, |cib| {
            let report = element(cib, "node_state", last);
            cib.move_to(report, cib.parent(report).unwrap(), None);
        });
        assert!(has(&schedule, "db_stop_0 n2"));
    }
}

#[test]
fn a_remote_node_without_a_connection_is_fenced_only_with_quorum() {
    let example =
        Example { options: FENCING, ..Example::default() }.primitive("web", "").started("web", 2, 0);
    for (quorum, is_fenced) in [("1", true), ("0", false)] {
        let schedule = edited(&example, |cib| {
            cib.set_attr(cib.root(), "have-quorum", quorum);
            cib.set_attr(element(cib, "node", "n2"), "type", "remote");
            cib.set_attr(element(cib, "node_state", "n2"), "remote_node", "true");
        });
        assert_eq!(has(&schedule, "stonith 'reboot' n2"), is_fenced);
    }
}

/// Pacemaker promotes the remaining instance at once.
#[test]
fn a_promotion_waits_for_a_unique_instance_beyond_clone_max() {
    let example = |options| {
        let mut example = Example { options, ..Example::default() };
        example.constraints += "<rsc_location id='l' rsc='db-clone' role='Promoted' node='n2' score='10'/>";
        let example = example.cloned("db", "promotable=true globally-unique=true clone-max=1");
        example.recorded("db:1", 1, "start=0@1 promote=0@2").started("db:0", 2, 0)
    };

    assert_sequence(&example("").schedule(), &["db:1_demote_0 n1", "db:0_promote_0 n2"]);
    assert_eq!(calls(&example("stop-removed-resources=false").schedule()), [""; 0]);
}
