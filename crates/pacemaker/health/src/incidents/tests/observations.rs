//! Tests that an incident names only the impact that was observed.

use wording::Account;

use super::*;
use crate::{Level, Problem, Reason};

/// The first node holds the address. Each node publishes these attributes.
fn address(attributes: [&[(&str, &str)]; 2]) -> String {
    let resources = "<primitive id='a' class='ocf' provider='pacemaker' type='Stateful'/>\
        <primitive id='a-check' class='ocf' provider='relevo' type='healthcheck'/>";
    let mut document = cib(resources, "", HEALTHY)
        .replace("provider='pacemaker' type='Stateful'", "provider='heartbeat' type='IPaddr2'");

    for (pairs, id) in attributes.iter().zip(1..) {
        let pair = |(name, value): &(&str, &str)| {
            format!("<nvpair id='{name}-{id}' name='{name}' value='{value}'/>")
        };
        let pairs: String = pairs.iter().map(pair).collect();
        let begin = document.find(&format!("<node_state id='{id}'")).unwrap();
        let end = begin + document[begin..].find("</node_state>").unwrap();
        let set = format!("<instance_attributes id='status-{id}'>{pairs}</instance_attributes>");
        document.insert_str(end, &format!("<transient_attributes id='{id}'>{set}</transient_attributes>"));
    }
    document
}

const PASSES: &[(&str, &str)] = &[("a-check", "1000")];
const FAILS: &[(&str, &str)] = &[("a-check", "0"), ("a-check-reason", "Permission denied")];

fn impact(dc: &Dc) -> String {
    Account(&dc.sent.last().unwrap().row.incident).brief(dc.now.wall_ms).impact.english
}

#[test]
fn a_check_that_fails_on_all_nodes_is_not_called_downtime() {
    let mut dc = Dc::new(Options::default());
    dc.run(&address([PASSES, PASSES]), 5);
    assert_eq!(dc.run(&address([FAILS, FAILS]), 14), [Critical]);
    assert_eq!(impact(&dc), "the check of a fails on all nodes");
    assert!(!dc.last_news().contains("not in service"), "{}", dc.last_news());

    assert_eq!(dc.run(&address([PASSES, PASSES]), 10), [Info]);
    assert_eq!(impact(&dc), "the check of a failed on all nodes for 14 s");
}

#[test]
fn a_check_that_another_node_passes_is_believed() {
    let mut dc = Dc::new(Options::default());
    dc.run(&address([PASSES, PASSES]), 5);
    dc.run(&address([FAILS, PASSES]), 10);
    assert_eq!(impact(&dc), "a is down");

    dc.run(&address([FAILS, FAILS]), 4);
    dc.run(&address([PASSES, PASSES]), 10);
    assert_eq!(impact(&dc), "a was down for 14 s");
}

#[test]
fn an_address_that_another_host_has_taken_is_in_use_twice() {
    let contested = [PASSES[0], ("a-check-conflict", "1"), ("a-check-warning", "another host answers")];
    let mut dc = Dc::new(Options::default());
    assert_eq!(dc.run(&address([&contested, PASSES]), 15), [Warning]);
    assert!(dc.sent[0].row.incident.places["a"].is_contested);

    dc.run(&address([PASSES, PASSES]), 10);
    assert_eq!(impact(&dc), "the downtime is unknown");
}

#[test]
fn the_copy_on_a_node_that_has_rejoined_is_not_blamed_on_the_network_of_the_holder() {
    let contested = [PASSES[0], ("a-check-conflict", "1"), ("a-check-warning", "another host answers")];
    let document = xml::Document::parse(&address([&contested, PASSES])).unwrap();
    let schedule = scheduler::schedule(document, &Default::default()).unwrap();

    let mut facts = Facts::default();
    facts.note(&loss());
    facts.note(&Entry::new(0, Event::Joined { node: "n2".into() }));
    assert_eq!(Health::of(&schedule, &facts).problems, []);

    facts.expire(15_000);
    assert_eq!(Health::of(&schedule, &facts).level, Level::Degraded);
}

#[test]
fn a_fault_that_leaves_the_failover_intact_does_not_put_it_at_risk() {
    let link = Problem::new(Level::Degraded, Reason::LinkDown { link: 1, peer: "n1".into() }).on("n2");
    let mut dc = Dc::new(Options::default());
    dc.note(Entry::new(0, Event::Host { node: "n2".into(), faults: vec![link] }));
    dc.run(&pair(HEALTHY), 10);
    assert_eq!(impact(&dc), "link 1 from n2 to n1 is down");
}

#[test]
fn the_stop_of_a_second_copy_is_no_outage() {
    let mut outages = Outages::default();
    outages.update(&health(&pair(ALONE), &[]), &[], 0);

    let events = [Entry::new(0, Event::Joined { node: "n2".into() }), operation("a", "stop", "n1", None)];
    outages.update(&health(&pair(["", "a:start:0"]), &[]), &events, 1_000);
    assert_eq!(outages.all().count(), 0);
}

#[test]
fn a_split_names_every_service_that_has_run_twice() {
    let side = |observer: &str, lost: &str| {
        let trigger = Trigger::NodeLost { nodes: vec![lost.into()], quorum_lost: false };
        Row::new(Incident { observer: Some(observer.into()), ..Incident::new("i".into(), 0, trigger) })
    };
    let mut successor = side("n2", "n1");
    for id in ["fs", "app", "ip", "mail", "db"] {
        successor.incident.outages.push(event_log::history::Outage {
            resource: id.into(),
            from_node: "n1".into(),
            to_node: Some("n2".into()),
            time: event_log::history::Interval { from_ms: 0, to_ms: 1_000 },
            is_promotion: id == "db",
            is_unobserved: false,
            undetected_ms: 0,
            is_address_kept: false,
        });
    }

    let united = crate::incidents::splits::unite(&side("n1", "n2"), &successor);
    assert_eq!(
        Account(&united.incident).brief(1_000).impact.english,
        "db was found promoted and fs, app, ip, mail were found active on n1 and n2 at the same time"
    );
}

#[test]
fn the_message_after_a_silence_says_that_the_fault_remains() {
    for (standby, expected) in [(FAILS, "silenced, not repaired"), (PASSES, "no downtime was observed")] {
        let mut dc = Dc::new(Options::default());
        assert_eq!(dc.run(&address([PASSES, FAILS]), 20), [Warning]);

        let silenced = with_property(&address([PASSES, standby]), crate::keys::PROPERTY, "degraded:a");
        assert_eq!(dc.run(&silenced, 20), [Info]);
        assert_eq!(impact(&dc), expected);
    }
}

#[test]
fn a_subject_omits_a_cause_of_which_little_would_fit() {
    let warning = "another host (52:54:00:1f:00:01) also answers for 192.0.2.100";
    let contested = [PASSES[0], ("a-check-conflict", "1"), ("a-check-warning", warning)];
    let mut dc = Dc::new(Options::default());
    dc.run(&address([&contested, PASSES]), 15);
    assert_eq!(
        Account(&dc.sent[0].row.incident).subject("WARNING shop", None, 0),
        "WARNING shop: the check of a failed on n1"
    );
}

#[test]
fn the_end_of_a_split_says_which_copies_remain() {
    let mut incident = Incident::new("i".into(), 0, Trigger::Unknown);
    for (id, node) in [("app", "nodo2"), ("db", "nodo1"), ("fs", "nodo2")] {
        let reason =
            Reason::RunsTwice { nodes: vec!["nodo1".into(), "nodo2".into()], is_promoted: id == "db" };
        incident.duplicates.push(Problem { resource: Some(id.into()), ..Problem::new(Level::Down, reason) });
        incident
            .places
            .insert(id.into(), event_log::incident::Place { nodes: vec![node.into()], ..Default::default() });
    }
    incident.end(event_log::incident::State::Resolved, 0);

    assert_eq!(
        Account(&incident).brief(0).place.english,
        "db is now promoted only on nodo1; app, fs now run only on nodo2"
    );
    assert_eq!(
        Account(&incident).subject("RESOLVED shop", None, 0),
        "RESOLVED shop: app, db, fs were found on several nodes at the same time"
    );
}
