//! A node's CIB update may be older than what another node has reported since.

use base::NodeId;
use controller::TOLD_AT_JOINING;
use xml::Element;

use super::*;

/// A node's state in this copy of the CIB.
fn state_of(cib: &Document, id: NodeId) -> Element<'_> {
    let states = cib.root_element().child("status").unwrap().children_named("node_state");
    states.into_iter().find(|state| state.attr("id") == Some(&id.to_string())).unwrap()
}

/// A partitioned DC deletes the attributes of the nodes that it considers gone, and its update arrives after the partition
/// heals.
#[test]
fn attributes_that_somebody_else_deletes_are_written_again() {
    let mut cluster = formed(7, 3);
    let dc = cluster.elected_dc();
    for (at, whose) in [(successor(dc, 3), dc), (dc, successor(dc, 3))] {
        let has_attributes =
            |cluster: &Cluster| state_of(&cluster.copy_of(dc), whose).child("transient_attributes").is_some();
        assert!(has_attributes(&cluster));
        let first = cluster.messages.len();
        let place = format!("//node_state[@id='{whose}']/transient_attributes");
        cluster.change_by_client(at, Operation::Delete, Some(&place), options::XPATH, None);
        cluster.until("they are deleted", |cluster| cluster.has_said(at, first, "cib_delete"));
        cluster.pass(Duration::from_secs(1));
        assert!(has_attributes(&cluster), "{}", cluster.told());
    }
}

/// The DC writes the state that a node reported when it joined, but an operation on that node has completed since.
#[test]
fn a_result_survives_an_older_join_report() {
    let mut cluster = formed(3, 3);
    let dc = cluster.elected_dc();
    let member = successor(dc, 3);
    let resource = cluster.places()[&member].first().unwrap().clone();
    let key = format!("{resource}_last_0");
    let status = |cluster: &Cluster| {
        let copy = cluster.copy_of(dc);
        let mut results = state_of(&copy, member).descendants();
        let last = results.find(|op| op.attr("id") == Some(&key)).unwrap();
        last.attr("op-status").unwrap().to_string()
    };
    let copy = cluster.copy_of(dc);
    let mut told = Document::new("node_state");
    let root = told.root();
    told.set_attr(root, "id", &member.to_string());
    told.set_attr(root, "crm-debug-origin", TOLD_AT_JOINING);
    told.import(root, &copy, state_of(&copy, member).child("lrm").unwrap().id());
    let last = told.find_id(root, &key).unwrap();
    for (name, value) in [("op-status", "-1"), ("rc-code", "193"), ("transition-magic", "-1:193;1:1:0:then")]
    {
        told.set_attr(last, name, value);
    }
    let bits = options::QUORUM_OVERRIDE;
    let change = cib::message::change(&name(dc), 0, Operation::Modify, Some("status"), bits, Some(&told));
    cluster.send(dc, Group::Cib, None, change.to_text());
    let first = cluster.messages.len();
    cluster.until("the member writes its result again", |cluster| cluster.has_said(member, first, &key));
    cluster.pass(Duration::from_secs(1));
    assert_eq!(status(&cluster), "0", "{}", cluster.told());
    cluster.rest();
}

/// Pacemaker crashes, and its successor is shut down before it has joined the others: no other node can ensure that the
/// resources that the first one started are stopped.
#[test]
fn a_node_that_shuts_down_before_joining_stops_its_resources() {
    for seed in 0..8 {
        let mut cluster = formed(seed, 2 + u32::try_from(seed % 3).unwrap());
        let holder = cluster.holders("vip")[0];
        assert!(cluster.kill_pacemaker(holder));
        cluster.lose_sight();
        cluster.pass(Duration::from_millis(20));
        cluster.start_pacemaker(holder);
        cluster.with(holder, pacemaker_core::Input::ShutdownRequest);
        cluster.until("it has left", |cluster| cluster.hosts[&holder].pacemaker.is_none());
        assert!(cluster.hosts[&holder].active.is_empty(), "{}", cluster.told());
        cluster.plan(Duration::from_secs(1), Future::PacemakerStart(holder));
        cluster.rest();
    }
}
