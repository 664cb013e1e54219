//! Tests of what an incident names as its cause and its end.

use event_log::incident::State;
use serde_json::{Value, json};
use wording::{Account, Describe};

use super::*;

fn entry(event: Value) -> Entry {
    Entry::new(0, serde_json::from_value(event).unwrap())
}

fn move_by_change(dc: &mut Dc, epoch: u64, text: &str) {
    let change =
        json!({"event": "changed", "user": "root", "client": "pcs", "node": "n1", "changes": [text]});
    dc.note(Entry { id: Some(epoch.to_string()), ..entry(change) });
    dc.note(entry(json!({
        "event": "decided", "occasion": {"kind": "routine"}, "epochs": [epoch, epoch],
        "actions": [{"verb": "move", "subject": "a"}],
    })));
}

#[test]
fn a_change_after_a_failure_is_not_said_to_precede_it() {
    let mut dc = Dc::new(Options::default());
    move_by_change(&mut dc, 7, "n1: standby=on");
    dc.note(operation("a", "start", "n2", Some("no key")));
    dc.now.wall_ms += 100;
    move_by_change(&mut dc, 8, "n1: standby=off");

    dc.run(&down(), 10);
    assert!(dc.sent[0].row.incident.change.as_ref().unwrap().describe().english.contains("standby=on"));
}

#[test]
fn a_failed_probe_is_an_incident_only_if_it_interrupts_the_service() {
    let probe = json!({
        "event": "operation", "resource": "a", "operation": "probe", "node": "n2", "took_ms": 0,
        "failure": "no SAN", "active": {"nodes": ["n1"]},
    });
    let mut dc = Dc::new(Options::default());
    dc.note(entry(probe.clone()));
    assert_eq!(dc.run(&pair(HEALTHY), 20), []);

    dc.note(entry(probe));
    dc.note(entry(json!({
        "event": "decided", "occasion": {"kind": "failure"}, "actions": [{"verb": "recover", "subject": "a"}],
    })));
    dc.note(operation("a", "stop", "n1", None));
    assert_eq!(dc.run(&pair(["", ""]), 12), [Critical]);
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
    assert_eq!(dc.last_news(), "a was down for 12 s | probe of a failed on n2: no SAN | a runs on n1");
}

#[test]
fn a_recovery_that_fails_after_the_alert_is_named_at_the_end() {
    let mut dc = Dc::new(Options::default());
    dc.note(operation("a", "monitor", "n1", Some("dead")));
    assert_eq!(dc.run(&down(), 10), [Critical]);

    dc.note(operation("a", "start", "n2", Some("no login")));
    assert_eq!(dc.run(&down(), 10), []);
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
    dc.assert_report_has(&["start of a failed on n2: no login"]);
}

#[test]
fn the_message_after_a_silence_says_that_the_node_is_still_missing() {
    let mut dc = Dc::new(Options::default());
    dc.note(loss());
    dc.run(&pair(ALONE), 5);
    dc.run(&with_property(&pair(ALONE), "relevo-silenced-warnings", "node:n2"), 5);
    assert!(dc.last_news().ends_with("n2 has not rejoined"));
}

#[test]
fn a_start_without_quorum_has_an_unknown_downtime() {
    let mut incident = Incident::new("i".into(), 0, Trigger::Unknown);
    incident.cause = Some(crate::Problem::new(crate::Level::Down, crate::Reason::NoQuorum));
    incident.end(State::Resolved, 0);
    assert_eq!(Account(&incident).brief(0).impact.english, "the downtime is unknown");
}

#[test]
fn a_warning_with_downtime_refers_to_a_later_outage_of_its_service() {
    let banned = cib(&primitive("a", ""), &ban("n2").replace("ban-", "cli-ban-"), HEALTHY);
    let mut dc = Dc::new(Options::default());
    assert_eq!(dc.run(&down(), 10), [Critical]);
    assert_eq!(dc.run(&banned, 30), [Warning]);
    assert_eq!(dc.sent[1].row.incident.concurrent_outage, None);

    assert_eq!(dc.run(&down(), 30), [Critical]);
    let reference = format!("Another outage: incident {}", dc.sent[2].row.incident.id);
    dc.run(&banned, 30);
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
    dc.assert_report_has(&["a was down for 10 s", &reference]);
}

#[test]
fn an_outage_names_the_failed_fencing_of_a_node_that_was_lost_before() {
    let fenced = |failure: Option<&str>| {
        entry(json!({"event": "fenced", "node": "n2", "action": "reboot", "by": "n1", "failure": failure}))
    };
    let mut dc = Dc::new(Options::default());
    dc.note(loss());
    dc.note(fenced(Some("jammed")));
    assert_eq!(dc.run(&pair(ALONE), 20), [Warning]);

    dc.note(operation("a", "monitor", "n1", Some("dead")));
    dc.note(entry(json!({
        "event": "decided", "occasion": {"kind": "failure"},
        "actions": [{"verb": "fence", "subject": "n2", "reason": "lost"}, {"verb": "recover", "subject": "a"}],
    })));
    let mut blocked = health(&pair(["", "offline"]), &dc.log);
    blocked.problems.iter_mut().find(|it| it.is_missing_node()).unwrap().reason = crate::Reason::NodeUnclean;
    dc.incidents.handle_health(dc.now, Some(blocked));
    assert_eq!(dc.wait(10), [Critical]);
    dc.assert_report_has(&["waiting for the fencing of n2", "the last one: jammed"]);

    dc.note(fenced(None));
    assert_eq!(dc.run(&pair(ALONE), 10), [Info]);
    dc.assert_report_has(&["n2 was fenced"]);
}

#[test]
fn shutting_a_node_down_does_not_repair_its_fault() {
    let mut dc = Dc::new(Options::default());
    let mut faulty = health(&pair(HEALTHY), &[]);
    faulty.problems.push(crate::Problem::new(crate::Level::Degraded, crate::Reason::NoFailover).on("n2"));
    faulty.problems[0].resource = Some("a".into());
    dc.incidents.handle_health(dc.now, Some(faulty));
    assert_eq!(dc.wait(30), [Warning]);

    dc.note(Entry::new(0, Event::Left { node: "n2".into() }));
    assert_eq!(dc.run(&pair(ALONE), 60), []);
    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
}

fn fence_on_request(dc: &mut Dc) {
    let request = Event::FencingRequested {
        node: "n2".into(),
        action: "reboot".into(),
        client: "stonith_admin".into(),
        origin: "n1".into(),
        user: None,
        is_member: true,
    };
    dc.note(Entry::new(0, request));
    dc.note(loss());
    dc.note(entry(json!({"event": "fenced", "node": "n2", "action": "reboot", "by": "n1"})));
    dc.note(Entry::new(0, Event::Joined { node: "n2".into() }));
}

#[test]
fn the_fencing_of_a_node_that_is_already_joining_again_is_an_incident() {
    let mut dc = Dc::new(Options::default());
    fence_on_request(&mut dc);

    let joining = pair(ALONE)
        .replace("'stonith-enabled' value='false'", "'stonith-enabled' value='true'")
        .replace("in_ccm='false' crmd='offline' join='down'", "in_ccm='true' crmd='online' join='pending'");
    dc.run(&joining, 1);
    dc.run(&pair(HEALTHY), 10);

    let [incident] = &dc.incidents.table().incidents()[..] else { panic!("expected one incident") };
    assert!(Account(incident).brief(0).cause.english.starts_with("fencing of n2 was requested"));
}

#[test]
fn a_fencing_during_standby_is_an_incident_and_explains_no_later_loss() {
    let mut dc = Dc::new(Options::default());
    fence_on_request(&mut dc);

    let mut drained = health(&pair(HEALTHY), &dc.log);
    drained.withdrawn_nodes.insert("n2".into());
    dc.incidents.handle_health(dc.now, Some(drained));
    assert_eq!(dc.run(&pair(HEALTHY), 30), [Info]);
    dc.assert_report_has(&["n2 was fenced"]);

    dc.note(loss());
    assert_eq!(dc.run(&pair(ALONE), 5), [Warning]);
    assert_eq!(Account(&dc.sent[1].row.incident).first_fault().english, "node n2 was lost");
}

#[test]
fn a_move_just_before_the_loss_of_its_target_is_no_part_of_the_incident() {
    let mut dc = Dc::new(Options::default());
    dc.hand_over();
    for entry in [
        operation("a", "stop", "n1", None),
        operation("a", "start", "n2", None),
        loss_of_holder(),
        operation("a", "start", "n1", None),
    ] {
        dc.note(entry);
        dc.wait(1);
    }

    dc.run(&pair(ALONE), 10);
    let outages = &dc.sent[0].row.incident.outages;
    let found: Vec<_> = outages.iter().map(|it| (it.from_node.as_str(), it.time.length_ms())).collect();
    assert_eq!(found, [("n2", 1_000)]);
}

#[test]
fn the_subject_of_a_lost_quorum_names_it_and_the_nodes() {
    let trigger = Trigger::NodeLost { nodes: vec!["nodo2".into(), "nodo3".into()], quorum_lost: true };
    let mut incident = Incident::new("i".into(), 0, trigger);
    incident.waits.push(event_log::incident::Wait::Quorum);
    let subject = Account(&incident).subject("CRITICAL shop", None, 0);
    assert!(subject.contains("quorum") && subject.contains("nodo2, nodo3"), "{subject}");
}

#[test]
fn a_node_that_is_cut_off_does_not_claim_an_outage() {
    let mut dc = Dc::new(Options::default());
    let mut cut_off = health(&down(), &[]);
    cut_off.primitives.get_mut("a").unwrap().place.may_run_elsewhere = true;
    dc.incidents.handle_health(dc.now, Some(cut_off));
    assert_eq!(dc.wait(30), [Critical]);

    let news = dc.last_news();
    assert!(news.starts_with("a may be down") && news.contains("not known from here"), "{news}");

    assert_eq!(dc.run(&pair(HEALTHY), 10), [Info]);
    assert!(dc.last_news().starts_with("the downtime is unknown"), "{}", dc.last_news());
}

#[test]
fn a_lost_node_that_cannot_be_fenced_may_still_serve() {
    let mut dc = Dc::new(Options::default());
    dc.note(loss());
    dc.note(entry(
        json!({"event": "fenced", "node": "n2", "action": "reboot", "by": "n1", "failure": "jammed"}),
    ));
    assert_eq!(dc.run(&pair(["", "offline"]), 30), [Critical]);

    let news = dc.last_news();
    assert!(news.starts_with("a may be down") && news.contains("not known from here"), "{news}");
}

#[test]
fn the_downtime_of_a_power_cut_is_unknown() {
    let incident = Incident::new("i".into(), 0, Trigger::ClusterInterrupted { node: "n1".into() });
    assert_eq!(Account(&incident).brief(0).impact.english, "the downtime is unknown");
}

#[test]
fn a_failed_start_is_left_to_repair_only_until_its_cleanup() {
    let stop = "<lrm_rsc_op id='a_stop' operation_key='a_stop_0' operation='stop' interval='0' call-id='2' op-status='0' \
        rc-code='0' transition-key='1:1:0:x'/></lrm_resource>";
    let stopped = pair(["a:start:1", "a:start:0"]).replacen("</lrm_resource>", stop, 1);
    let barred = with_attribute(&stopped, "fail-count-a#start_0", "INFINITY");
    let barred = with_property(&barred, crate::keys::PROPERTY, "no-survivor:a");
    for (end, is_left) in [(barred, true), (pair(["", "a:start:0"]), false)] {
        let mut dc = Dc::new(Options::default());
        dc.note(operation("a", "monitor", "n1", Some("dead")));
        dc.note(operation("a", "start", "n1", Some("no space")));
        dc.run(&down(), 10);

        dc.note(operation("a", "start", "n2", None));
        assert_eq!(dc.run(&end, 20), [Info]);
        assert_eq!(dc.last_news().ends_with("start of a failed on n1"), is_left, "{}", dc.last_news());
    }
}

#[test]
fn an_attribute_that_has_only_let_a_service_start_is_not_the_trigger_of_its_failure() {
    let mut dc = Dc::new(Options::default());
    dc.note(entry(json!({
        "event": "decided", "occasion": {"kind": "attribute", "node": "n1", "name": "uplink", "to": "1"},
        "actions": [{"verb": "start", "subject": "a", "to": "n1"}, {"verb": "move", "subject": "device", "from": "n1"}],
    })));
    dc.note(operation("a", "start", "n1", Some("no space")));
    assert_eq!(dc.run(&down(), 10), [Critical]);
    assert_eq!(Account(&dc.sent[0].row.incident).first_fault().english, "start of a failed on n1: no space");
}

#[test]
fn a_new_keeper_does_not_blame_a_decision_that_its_predecessor_has_carried_out() {
    let mut dc = Dc::new(Options::default());
    let mut successor = Incidents::new(dc.now, "n1".into(), "next".into(), Stored::default());
    let decision = json!({
        "event": "decided", "occasion": {"kind": "attribute", "node": "n1", "name": "load", "to": "9"},
        "actions": [{"verb": "move", "subject": "a", "from": "n1", "to": "n2"}],
    });
    successor.handle_event(dc.now, entry(decision));

    dc.run(&pair(["", "a:start:0"]), 2);
    for update in std::mem::take(&mut dc.updates) {
        successor.handle_update(dc.now, "n2", Update { now_ms: dc.now.wall_ms, ..update });
    }
    dc.elect(successor);

    dc.note(loss_of_holder());
    dc.note(operation("a", "start", "n1", None));
    dc.run(&pair(ALONE), 10);
    let incident = &dc.sent[0].row.incident;
    assert_eq!(Account(incident).first_fault().english, "node n2 was lost");
    assert_eq!(incident.decisions, []);
}
