//! One daemon whose messages come back to itself, and the requests of its clients and peers.

use std::collections::{BTreeMap, VecDeque};

use base::NodeId;
use base::iso8601::Zone;
use cib::{Operation, options};
use controller::Age;
use pacemaker_core::{Config, Group, Identity, Input, Members, Now, Output, Pacemaker, Request, Service};
use pacemaker_wire::own::cib::BY_AGENT;
use xml::Document;

/// `reader` may read everything except the device `hidden`, and may change `shown`. Two groups may change the options.
const CIB: &str = "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'>\
    <configuration><crm_config><cluster_property_set id='o'><nvpair id='acl' name='enable-acl' value='true'/>\
    </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>\
    <primitive id='shown' class='stonith' type='fence_x'/><primitive id='hidden' class='stonith' type='fence_x'/>\
    </resources><constraints/><acls><acl_role id='r'><acl_permission id='p1' kind='read' xpath='/cib'/>\
    <acl_permission id='p2' kind='deny' xpath=\"//primitive[@id='hidden']\"/>\
    <acl_permission id='p3' kind='write' reference='shown'/></acl_role>\
    <acl_role id='w'><acl_permission id='p4' kind='write' object-type='crm_config'/></acl_role>\
    <acl_group id='admins'><role id='w'/></acl_group><acl_group id='g' name='domain ops'><role id='w'/></acl_group>\
    <acl_target id='reader'><role id='r'/></acl_target></acls></configuration><status/></cib>";
const ROOT: u64 = 1;
const READER: u64 = 2;
const NOW: Now = Now { ms: 1, wall_s: 1_800_000_000, wall_ns: 0, age: Age { seconds: 0, nanoseconds: 1 } };

struct Node(Pacemaker);

impl Node {
    fn new() -> Node {
        let identity = Identity {
            id: NodeId(1),
            name: "n1".into(),
            cluster_name: "c".into(),
            nodes: vec![(NodeId(1), "n1".into())],
        };
        let config = Config {
            uuid: "life".into(),
            pid: 1,
            seed: 1,
            zone: Zone::Fixed(0),
            start_state: None,
            action_limit: None,
            processors: 1,
            agents: None,
        };
        let state =
            cib::State { cib: Document::parse(CIB).unwrap(), lineage: Default::default(), base: None };
        let mut node = Node(Pacemaker::new(NOW, identity, config, state, BTreeMap::new()));
        node.handle(Input::Start);
        node.handle(Input::Members {
            group: Group::Cib,
            members: Members { nodes: vec![NodeId(1)], ..Members::default() },
        });
        node.handle(Input::Timeout);
        for service in [Service::CibReadWrite, Service::Fencer] {
            for (conn, uid, user) in [(ROOT, 0, "root"), (READER, 1_000, "reader")] {
                node.handle(Input::Connected { service, conn, name: "9".into(), uid, user: user.into() });
            }
        }
        node
    }

    /// Returns the answers to clients, and the messages for other nodes.
    fn handle(&mut self, input: Input) -> Vec<Output> {
        let (mut inputs, mut outputs) = (VecDeque::from([input]), Vec::new());
        while let Some(input) = inputs.pop_front() {
            self.0.handle(NOW, input);
            while let Some(output) = self.0.poll_output() {
                match output {
                    Output::Send { group, to: None, text } => {
                        let content = Document::parse(&text).unwrap();
                        inputs.push_back(Input::Message {
                            group,
                            node: NodeId(1),
                            from: "n1".into(),
                            content,
                        });
                    }
                    Output::RunFenceAgent(order) => {
                        let (end, output) = (fencer::End::Exited(0), "<resource-agent/>".into());
                        let ended = fencer::Ended { end, pid: 1, output, errors: String::new() };
                        inputs.push_back(Input::FenceAgentEnd { run: order.run, ended });
                    }
                    other => outputs.push(other),
                }
            }
        }
        outputs
    }

    /// What root and the reader receive after a request on connection `conn`.
    fn ask(&mut self, service: Service, conn: u64, message: Document) -> [String; 2] {
        let request =
            Request { service, conn, id: 1, wants_response: true, message: Some(message), groups: None };
        let outputs = self.handle(Input::Request(request));
        [ROOT, READER].map(|conn| {
            let answers = outputs.iter().filter_map(|output| match output {
                Output::Answer(answer) if answer.conn == conn => Some(answer.text.as_str()),
                _ => None,
            });
            answers.collect()
        })
    }

    fn describe(&mut self, conn: u64, resource: &str, bits: u32) -> [String; 2] {
        let data = Document::parse(&format!("<primitive id='{resource}' description='new'/>")).unwrap();
        let bits = bits | options::QUORUM_OVERRIDE;
        let change = cib::message::change("", 1, Operation::Modify, Some("resources"), bits, Some(&data));
        self.ask(Service::CibReadWrite, conn, change)
    }
}

#[test]
fn notifications_have_only_what_the_user_may_read() {
    let mut node = Node::new();
    let subscribe = "<c cib_op='cib_notify' cib_notify_type='cib_diff_notify' cib_notify_activate='1'/>";
    for conn in [ROOT, READER] {
        node.ask(Service::CibReadWrite, conn, Document::parse(subscribe).unwrap());
    }
    let [root, reader] = node.describe(ROOT, "hidden", 0);
    assert!(root.contains("id=\"hidden\""), "{root}");
    assert!(!reader.contains("hidden"), "{reader}");
    let [_, reader] = node.describe(ROOT, "shown", 0);
    assert!(reader.contains("cib_diff_notify") && reader.contains("description=\"new\""), "{reader}");
}

#[test]
fn a_group_name_with_a_space_is_one_name() {
    let data = Document::parse("<nvpair id='acl' value='yes'/>").unwrap();
    let change = cib::message::change("", 1, Operation::Modify, Some("crm_config"), 0, Some(&data));

    for (group, may_write) in [("admins", true), ("printer admins", false), ("domain ops", true)] {
        let outputs = Node::new().handle(Input::Request(Request {
            service: Service::CibReadWrite,
            conn: READER,
            id: 1,
            wants_response: true,
            message: Some(change.clone()),
            groups: Some(vec![group.into()]),
        }));
        assert_eq!(outputs.iter().any(|output| matches!(output, Output::Save { .. })), may_write, "{group}");
    }
}

/// The disk of this node never reports a write.
#[test]
fn only_agents_and_node_attributes_are_acknowledged_before_the_disk() {
    const ATTRIBUTE: &str = "<node id='1'><instance_attributes id='s'><nvpair id='a' name='a' value='1'/>\
        </instance_attributes></node>";
    let property = |value| format!("<nvpair id='acl' value='{value}'/>");
    let site = |state| {
        let pair = format!("<nvpair id='hook' name='hana_ha1_site_srHook_b' value='{state}'/>");
        format!("<cluster_property_set id='SAPHanaSR'>{pair}</cluster_property_set>")
    };
    let both = format!(
        "<configuration><nodes>{ATTRIBUTE}</nodes><resources><primitive id='shown' description='x'/></resources>\
         </configuration>"
    );

    let mut node = Node::new();
    for (operation, section, data, is_agent, is_answered) in [
        (Operation::Modify, "crm_config", property("yes"), false, false),
        (Operation::Modify, "crm_config", property("yes"), false, false),
        (Operation::Modify, "crm_config", property("on"), true, true),
        (Operation::Create, "crm_config", site("SOK"), true, true),
        (Operation::Modify, "crm_config", site("SFAIL"), false, true),
        (Operation::Modify, "nodes", ATTRIBUTE.into(), false, true),
        (Operation::Modify, "nodes", ATTRIBUTE.into(), false, true),
        (Operation::Modify, "configuration", "<nvpair id='a' value='2'/>".into(), false, true),
        (Operation::Delete, "nodes", "<nvpair id='a'/>".into(), false, true),
        (Operation::Modify, "configuration", both, false, false),
        (Operation::Create, "nodes", "<node id='2' uname='n2'/>".into(), false, false),
    ] {
        let input = Document::parse(&data).unwrap();
        let mut change = cib::message::change("", 1, operation, Some(section), 0, Some(&input));
        BY_AGENT.write(&mut change, &is_agent);

        let [answer, _] = node.ask(Service::CibReadWrite, ROOT, change);
        assert_eq!(answer.contains("cib_rc=\"0\""), is_answered, "{data}: {answer}");
        assert_eq!(answer.is_empty(), !is_answered, "{data}: {answer}");
    }
}

#[test]
fn an_agent_does_not_wait_for_a_node_that_is_joining() {
    let mut node = Node::new();
    let members = Members { nodes: vec![NodeId(1), NodeId(2)], ..Members::default() };
    node.handle(Input::Members { group: Group::Cib, members });

    let data = Document::parse("<nvpair id='acl' value='yes'/>").unwrap();
    let mut change = cib::message::change("", 1, Operation::Modify, Some("crm_config"), 0, Some(&data));
    BY_AGENT.write(&mut change, &true);
    let [answer, _] = node.ask(Service::CibReadWrite, ROOT, change);
    assert!(answer.contains("cib_rc=\"0\""), "{answer}");
}

#[test]
fn a_dry_run_has_only_what_the_user_may_read() {
    let [_, reader] = Node::new().describe(READER, "shown", options::DRY_RUN);
    assert!(reader.contains("description=\"new\"") && !reader.contains("id=\"hidden\""), "{reader}");
}

#[test]
fn the_list_of_fence_devices_has_only_what_the_user_may_read() {
    let mut node = Node::new();
    let query = || Document::parse("<c t='stonith-ng' st_op='st_query' st_callopt='4096'/>").unwrap();
    let [root, _] = node.ask(Service::Fencer, ROOT, query());
    assert!(root.contains("\"shown\"") && root.contains("\"hidden\""), "{root}");
    let [_, reader] = node.ask(Service::Fencer, READER, query());
    assert!(reader.contains("\"shown\"") && !reader.contains("hidden"), "{reader}");
}

/// Pacemaker's attribute manager writes nothing until every member has answered its vote.
#[test]
fn a_vote_for_the_attribute_writer_is_answered() {
    let content =
        Document::parse("<r crm_task='vote' election-owner='2' election-id='7' version='3.16.2'/>").unwrap();
    let outputs = Node::new().handle(Input::Message {
        group: Group::Attributes,
        node: NodeId(2),
        from: "n2".into(),
        content,
    });
    let [Output::Send { group: Group::Attributes, to: Some(to), text }] = outputs.as_slice() else {
        panic!("{outputs:?}")
    };
    let answer = Document::parse(text).unwrap();
    let found =
        ["crm_task", "election-owner", "election-id"].map(|name| answer.root_element().attr(name).unwrap());
    assert_eq!((to.as_str(), found), ("n2", ["no-vote", "2", "7"]));
}
