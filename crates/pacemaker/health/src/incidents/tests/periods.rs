//! Tests of which period a new observation belongs to.

use event_log::incident::State;
use event_log::incident::table::{Claim, Subject};

use super::*;

fn ids(dc: &Dc) -> BTreeSet<&str> {
    dc.sent.iter().map(|due| due.row.incident.id.as_str()).collect()
}

/// The group of `a` and `b`, in which these members are banned from both nodes.
fn group(banned: &[&str], history: &str) -> String {
    let ban = |id: &&str| {
        format!(
            "<rsc_location id='no-{id}' rsc='{id}'><rule id='r-{id}' score='-INFINITY'>\
        <expression id='e-{id}' attribute='#uname' operation='defined'/></rule></rsc_location>"
        )
    };
    let members = format!("<group id='g'>{}{}</group>", primitive("a", ""), primitive("b", ""));
    cib(&members, &banned.iter().map(ban).collect::<String>(), [history, ""])
}

#[test]
fn a_further_outage_in_the_same_group_gets_a_new_id_and_each_id_one_end() {
    let mut dc = Dc::new(Options { is_critical_only: true, ..Options::default() });
    dc.run(&group(&[], "a:start:0 b:start:0"), 5);
    assert_eq!(dc.run(&group(&["b"], "a:start:0"), 30), [Critical]);

    dc.note(operation("a", "monitor", "n1", Some("dead")));
    assert_eq!(dc.run(&group(&["a", "b"], ""), 4), [Critical]);
    assert_eq!(ids(&dc).len(), 2);
    assert!(wording::alert::subject(&dc.sent[1], "shop", 0).starts_with("CRITICAL shop: a, b are down"));

    assert_eq!(dc.run(&group(&[], "a:start:0 b:start:0"), 30), [Info, Info]);
    assert_ne!(dc.sent[2].row.incident.id, dc.sent[3].row.incident.id);
}

#[test]
fn what_the_retry_of_a_failed_start_interrupts_stays_in_its_incident() {
    let mut dc = Dc::new(Options::default());
    dc.run(&group(&[], "a:start:0 b:start:0"), 5);
    assert_eq!(dc.run(&group(&["b"], "a:start:0"), 30), [Critical]);

    dc.note(operation("b", "start", "n1", Some("license expired")));
    dc.note(operation("a", "stop", "n1", None));
    dc.note(operation("a", "start", "n1", None));
    assert!(!dc.run(&group(&["b"], "a:start:0"), 30).contains(&Info));
    assert_eq!(ids(&dc).len(), 1);
}

#[test]
fn a_fault_gets_a_new_id_only_once_the_incident_has_settled() {
    let starting = pair(["", ""]);
    for (cib, expected_ids) in [(starting, 1), (down(), 2)] {
        let mut dc = Dc::new(Options::default());
        dc.note(operation("a", "monitor", "n1", Some("dead")));
        dc.run(&cib, 20);

        let full =
            crate::Problem::new(crate::Level::Degraded, crate::Reason::DiskFull { path: "/run".into() });
        dc.note(Entry::new(0, Event::Host { node: "n2".into(), faults: vec![full.on("n2")] }));
        assert_eq!(dc.run(&cib, 20).len(), 1);
        assert_eq!(ids(&dc).len(), expected_ids);
    }
}

#[test]
fn the_sides_of_a_split_without_any_quorum_are_one_alert() {
    let mut dc = Dc::new(Options::default());
    for node in ["n2", "n3", "n4"] {
        let mut row = Row::new(Incident {
            observer: Some(node.into()),
            ..Incident::new(node.into(), 0, Trigger::QuorumLost)
        });
        row.claims.push(Claim::new(Subject::Quorum, Critical));
        row.deliveries.insert("t".into(), Default::default());
        dc.incidents.handle_update(dc.now, node, Update { rows: vec![row], ..Update::default() });
    }

    assert_eq!(dc.run(&pair(HEALTHY), 20), [Info]);
    assert_eq!(dc.sent[0].incidents().count(), 1);
    let states = Vec::from_iter(dc.incidents.table().rows.iter().map(|row| row.incident.state));
    assert_eq!(states, [State::Resolved, State::Unobserved, State::Unobserved]);
}
