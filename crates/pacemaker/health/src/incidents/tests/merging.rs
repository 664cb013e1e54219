//! How the tables of two nodes become equal.

use super::*;

const ROUND_TRIPS_MAX: usize = 5;

fn pass(from: &mut Incidents, to: &mut Incidents) {
    while let Some(Output::Send(update)) = from.poll_output() {
        to.handle_update(from.now, &from.node, *update);
    }
}

fn exchange(one: &mut Incidents, other: &mut Incidents) {
    for _ in 0..ROUND_TRIPS_MAX {
        pass(one, other);
        pass(other, one);
    }
    assert!(one.outputs.is_empty(), "the nodes keep answering each other");
}

#[test]
fn a_stale_copy_does_not_reopen_an_incident() {
    let mut dc = Dc::new(Options::default());
    dc.run(&down(), 10);
    let mut stale = dc.incidents.table().rows[0].clone();
    stale.revision.0 += 100;
    dc.run(&pair(HEALTHY), 10);

    let before = dc.incidents.table().clone();
    dc.incidents.handle_update(dc.now, "n2", Update { rows: vec![stale], ..Update::default() });
    assert_eq!(*dc.incidents.table(), before);
}

#[test]
fn a_node_whose_digests_were_not_answered_asks_the_keeper_again() {
    let mut dc = Dc::new(Options::default());
    dc.run(&down(), 10);
    dc.run(&pair(HEALTHY), 10);

    let now = dc.now;
    let mut peer = Incidents::new(now, "n2".into(), String::new(), Stored::default());
    peer.handle_update(now, "n1", Update::default());
    peer.outputs.clear();

    dc.incidents.compare();
    exchange(&mut dc.incidents, &mut peer);
    assert_eq!(peer.table().rows, dc.incidents.table().rows);
}

#[test]
fn incidents_with_the_same_course_have_different_digests() {
    let digest = |id: &str| Row::new(Incident::new(id.into(), 0, Trigger::Unknown)).digest();
    assert_ne!(digest("first"), digest("second"));
}

#[test]
fn tables_are_merged_at_a_join_under_a_dc_that_keeps_none() {
    let now = Now { monotonic_ms: 60_000, wall_ms: 1_000_000_000 };
    let with_own_incident = |node: &str| {
        let mut stored = Stored::default();
        stored.table.merge(Row::new(Incident::new(format!("of-{node}"), now.wall_ms, Trigger::Unknown)));
        Incidents::new(now, node.into(), String::new(), stored)
    };

    // The nodes learn of the DC in either order.
    for names in [["n1", "n3"], ["n3", "n1"]] {
        let members = ["n1", "n2", "n3"].map(String::from).into();
        let partition = Partition { members, dc: Some("n2".into()) };
        let [mut first, mut second] = names.map(with_own_incident);

        first.handle_partition(now, partition.clone());
        exchange(&mut first, &mut second);
        second.handle_partition(now, partition);
        exchange(&mut first, &mut second);

        for node in [first, second] {
            let ids: BTreeSet<&str> = node.table().rows.iter().map(|row| &*row.incident.id).collect();
            assert_eq!(ids, ["of-n1", "of-n3"].into(), "on {}", node.node);
        }
    }
}

/// The cut-off side reaches the pager just as the split ends, so the other side has already united their rows.
#[test]
fn a_late_alert_from_one_side_of_a_split_is_recorded_and_so_gets_its_end() {
    let side = |observer: &str, lost: &str| {
        let trigger = Trigger::NodeLost { nodes: vec![lost.into()], quorum_lost: false };
        Row::new(Incident { observer: Some(observer.into()), ..Incident::new("i".into(), 0, trigger) })
    };
    let united = splits::unite(&side("n1", "n2"), &side("n2", "n1"));
    let mut late = side("n2", "n1");
    let delivery = late.deliveries.entry("t".into()).or_default();
    delivery.successes = 1;
    delivery.sent = Some(Critical);

    for [known, received] in [[&united, &late], [&late, &united]] {
        let mut dc = Dc::new(Options { is_critical_only: true, ..Options::default() });
        for row in [known, received] {
            dc.incidents.handle_update(dc.now, "n2", Update { rows: vec![row.clone()], ..Update::default() });
        }
        assert_eq!(dc.run(&pair(HEALTHY), 20), [Info]);
    }
}

/// The stored table of a node whose incident has opened, but has no record of a delivery yet.
fn before_the_alert(dc: &mut Dc, cib: &str) -> Stored {
    dc.note(loss());
    assert_eq!(dc.run(cib, 1), []);
    let stored = dc.incidents.poll_stored().unwrap();
    assert!(stored.table.rows[0].incident.is_open());
    stored
}

#[test]
fn an_alert_whose_record_was_lost_with_the_power_gets_its_end() {
    for (was_interrupted, expected) in [(true, &[Info][..]), (false, &[])] {
        let mut dc = Dc::new(Options::default());
        let stored = before_the_alert(&mut dc, &without_quorum());
        let mut ended = dismissed(&stored.table.rows[0], dc.now.wall_ms);
        ended.revision.0 += 1;

        dc.start(Stored { was_interrupted, ..stored });
        dc.incidents.handle_update(dc.now, "n2", Update { rows: vec![ended.clone()], ..Update::default() });

        assert_eq!(dc.wait(30), expected);
        assert!(dc.sent.iter().all(|due| due.row.incident.id == ended.incident.id));
    }
}

#[test]
fn an_alert_that_may_not_have_arrived_is_sent_while_its_incident_is_open() {
    let mut dc = Dc::new(Options { is_critical_only: true, ..Options::default() });
    let stored = before_the_alert(&mut dc, &down());

    dc.start(Stored { was_interrupted: true, ..stored });

    assert_eq!(dc.run(&down(), 30), [Critical]);
    assert_eq!(dc.run(&pair(HEALTHY), 30), [Info]);
}
