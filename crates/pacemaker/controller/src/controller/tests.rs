use super::*;
use crate::membership::Join;
use crate::transition::Blocker;
use crate::{Fencing, LocalState, Processes};

#[test]
fn scheduling_waits_for_the_attributes_of_an_unfencing() {
    let mut controller = Controller::new(Config::of_pair(1));
    let cib = cib::empty_cib();
    let env = Env::at_rest(&cib, 1);
    let order = crate::FenceOrder::read(1, 7, "n1", cib.root_element());
    controller.handle_fenced(&env, &order, Fencing::Unfenced);

    for name in ["#digests-secure", "#node-unfenced", "#digests-all"] {
        assert_eq!(controller.transitions.blocker(&controller.cx), Some(Blocker::Attributes));
        let path = "/cib/status/node_state[@id='1']/transient_attributes";
        let patch = format!("<diff><change path=\"{path}\"><nvpair name='{name}'/></change></diff>");
        controller.results().read_change(&env, Document::parse(&patch).unwrap().root_element(), false);
    }
    assert_eq!(controller.transitions.blocker(&controller.cx), None);
}

/// A node that has just started loses a peer before it learns the peer's resources. It must not record the peer as down,
/// which would imply that nothing runs there.
#[test]
fn a_node_lost_before_it_was_seen_has_no_state() {
    let mut controller = Controller::new(Config::of_pair(2));
    let cib = cib::empty_cib();
    let env = Env::at_rest(&cib, 1);
    controller.handle_membership(&env, &[NodeId(1), NodeId(2)], true);
    controller.handle_processes(
        &env,
        Processes { running: &[NodeId(1), NodeId(2)], dead: &[], ..Processes::default() },
    );
    controller.handle_timeout(&Env { now_ms: 30_000, ..env });
    controller.handle_processes(
        &env,
        Processes { running: &[NodeId(2)], dead: &[NodeId(1)], ..Processes::default() },
    );
    controller.handle_membership(&env, &[NodeId(2)], true);
    assert_eq!(controller.role(), Role::Dc);
    let said: Vec<String> = std::iter::from_fn(|| controller.poll_output())
        .filter_map(|output| match output {
            Output::Cib { data: Some(data), .. } => Some(data.to_text()),
            _ => None,
        })
        .collect();
    assert!(said.iter().all(|text| !text.contains("node_state id=\"1\"")), "{said:?}");
}

#[test]
fn the_fencing_of_a_node_that_only_the_cib_knows_is_recorded() {
    for id in ["3", "retired"] {
        let text = format!(
            "<cib><configuration><nodes><node id='{id}' uname='retired'/></nodes></configuration></cib>"
        );
        let cib = Document::parse(&text).unwrap();
        let env = Env::at_rest(&cib, 1);
        let config = Config::of_pair(1);
        let mut controller = Controller::new(config.clone());
        controller.handle_node_list(&env, &config.nodes);
        controller.take_over(&env);
        controller.handle_node_fenced(&env, "retired");

        let is_recorded = std::iter::from_fn(|| controller.poll_output()).any(|output| {
            let Output::Cib { data: Some(data), .. } = output else { return false };
            let state = data.root_element();
            state.attr("id") == Some(id) && state.attr("expected") == Some("down")
        });
        assert!(is_recorded, "{id}");
    }
}

/// As with Pacemaker, a backup that still lists a removed host does not get it fenced.
#[test]
fn a_removed_node_is_still_down_when_a_restored_configuration_lists_it() {
    let listing = |node: &str| {
        Document::parse(&format!("<cib><configuration><nodes>{node}</nodes></configuration></cib>")).unwrap()
    };

    for (restored_name, is_down) in [("retired", true), ("another", false)] {
        let mut controller = Controller::new(Config::of_pair(1));
        let before = listing("<node id='3' uname='retired'/>");
        controller.handle_cib_change(&Env::at_rest(&before, 1), None, false);
        controller.cx.account.note_clean_stop(NodeId(3), 1);

        controller.handle_cib_change(&Env::at_rest(&listing(""), 2), None, false);
        assert!(controller.cx.peers.get(NodeId(3)).is_none());

        let restored = listing(&format!("<node id='3' uname='{restored_name}'/>"));
        controller.handle_cib_change(&Env::at_rest(&restored, 3), None, false);
        assert_eq!(controller.cx.account.evidence(NodeId(3)).is_some(), is_down, "{restored_name}");
    }
}

#[test]
fn a_node_joins_an_upstream_dc_again_after_the_late_result_of_its_own_fencing() {
    let cib = cib::empty_cib();
    let env = Env::at_rest(&cib, 1);
    let nodes = [NodeId(1), NodeId(2)];
    let offer = Document::parse("<message crm_task='join_offer' join_id='1'/>").unwrap();
    let local = LocalState::new(Document::parse("<lrm/>").unwrap(), std::iter::empty());

    for (target, expected) in [("n2", 1), ("n3", 0)] {
        let mut controller = Controller::new(Config::of_pair(2));
        controller.handle_membership(&env, &nodes, true);
        controller.handle_processes(&env, Processes { running: &nodes, ..Processes::default() });
        controller.handle_message(&env, NodeId(1), "n1", &offer, &local);
        while controller.poll_output().is_some() {}

        controller.handle_late_fencing(&env, target);
        controller.handle_timeout(&Env { now_ms: 10_000, ..env });

        let announcements = std::iter::from_fn(|| controller.poll_output()).filter(|output| {
            let Output::Send { message, .. } = output else { return false };
            message.root_element().attr("crm_task") == Some("join_announce")
        });
        assert_eq!(announcements.count(), expected, "{target}");
    }
}

#[test]
fn a_fencing_that_is_reported_after_the_return_is_no_evidence_for_the_new_incarnation() {
    let cib = cib::empty_cib();
    let env = Env::at_rest(&cib, 1);
    let nodes = [NodeId(1), NodeId(2)];
    let mut controller = Controller::new(Config::of_pair(2));
    controller.handle_membership(&env, &nodes, true);
    controller.handle_processes(&env, Processes { running: &nodes, ..Processes::default() });

    controller.handle_node_fenced(&env, "n1");
    assert!(controller.cx.account.evidence(NodeId(1)).is_some());

    controller.handle_new_incarnation(&env, NodeId(1));
    assert!(controller.cx.account.evidence(NodeId(1)).is_none());
}

#[test]
fn an_offer_is_repeated_for_a_node_that_was_still_starting() {
    let cib = cib::empty_cib();
    let env = Env::at_rest(&cib, 1);
    let nodes = [NodeId(1), NodeId(2)];
    let announcement = Document::parse("<message crm_task='join_announce'/>").unwrap();
    let local = LocalState::new(Document::parse("<lrm/>").unwrap(), std::iter::empty());

    let mut controller = Controller::new(Config::of_pair(1));
    controller.handle_membership(&env, &nodes, true);
    controller.handle_processes(&env, Processes { running: &nodes, ..Processes::default() });
    controller.take_over(&env);
    while controller.poll_output().is_some() {}

    for (now_ms, expected) in [(10, 0), (1_100, 1)] {
        controller.handle_message(&Env { now_ms, ..env }, NodeId(2), "n2", &announcement, &local);

        let offers = std::iter::from_fn(|| controller.poll_output()).filter(|output| {
            let Output::Send { message, .. } = output else { return false };
            message.root_element().attr("crm_task") == Some("join_offer")
        });
        assert_eq!(offers.count(), expected, "after {now_ms} ms");
    }

    // The node may have received both offers, but must be acknowledged only once.
    for (join_id, phase) in [(1, Join::Offered), (2, Join::Requested)] {
        let request = format!(
            "<message crm_task='join_request' join_id='{join_id}' crm_feature_set='3.20.1'>\
             <crm_xml><generation_tuple/></crm_xml></message>"
        );
        controller.handle_message(&env, NodeId(2), "n2", &Document::parse(&request).unwrap(), &local);
        assert!(controller.cx.peers.is_in_phase(NodeId(2), phase), "{join_id}");
    }
}
