mod alerts;
mod blocks;
mod second_faults;

use status::Remedy;

use super::*;

const CIB: &str = "<cib crm_feature_set='3.16.1' admin_epoch='0' epoch='12' num_updates='3' have-quorum='1' dc-uuid='1' \
    update-user='ana' update-client='cibadmin' update-origin='n1' cib-last-written='Mon Dec 21 10:00:00 2026'><configuration>\
    <crm_config><cluster_property_set id='o'><nvpair id='a' name='cluster-name' value='demo'/>\
    <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
    <nodes><node id='1' uname='n1'/><node id='2' uname='n2'><instance_attributes id='n2-i'>\
    <nvpair id='n2-s' name='standby' value='on'/><nvpair id='n2-r' name='rack' value='b'/></instance_attributes></node></nodes>\
    <resources><group id='g'><primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='ip-i'>\
    <nvpair id='ip-ip' name='ip' value='10.0.0.1'/></instance_attributes><operations>\
    <op id='ip-m' name='monitor' interval='10s' timeout='20s'/></operations></primitive>\
    <primitive id='web' class='ocf' provider='heartbeat' type='apache'/></group>\
    <primitive id='off' class='ocf' provider='pacemaker' type='Dummy'><meta_attributes id='m'>\
    <nvpair id='m1' name='target-role' value='Stopped'/></meta_attributes></primitive>\
    <primitive id='lone' class='ocf' provider='pacemaker' type='Dummy'/></resources>\
    <constraints><rsc_location id='cli-ban-lone-on-n1' rsc='lone' node='n1' score='-INFINITY'/>\
    <rsc_location id='l' rsc='off'><rule id='r' score='5' boolean-op='or'><expression id='e' attribute='#uname' operation='eq' value='n1'/>\
    <expression id='f' attribute='rack' operation='defined'/></rule></rsc_location>\
    <rsc_order id='o1' first='ip' then='off' kind='Optional'/></constraints></configuration><status>\
    <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='1'><lrm_resources>\
    <lrm_resource id='ip' class='ocf' provider='heartbeat' type='IPaddr2'><lrm_rsc_op id='ip_last_0' operation_key='ip_start_0' \
    operation='start' interval='0' call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x' \
    transition-magic='0:0;1:1:0:x' last-rc-change='900' exec-time='21'/></lrm_resource>\
    <lrm_resource id='web' class='ocf' provider='heartbeat' type='apache'><lrm_rsc_op id='web_last_failure_0' \
    operation_key='web_monitor_10000' operation='monitor' interval='10000' call-id='8' rc-code='7' op-status='0' \
    transition-key='1:1:0:x' transition-magic='0:7;1:1:0:x' last-rc-change='950' exit-reason='no answer'/>\
    <lrm_rsc_op id='web_last_0' operation_key='web_start_0' operation='start' interval='0' call-id='7' rc-code='0' op-status='0' \
    transition-key='2:1:0:x' transition-magic='0:0;2:1:0:x' last-rc-change='910'/></lrm_resource></lrm_resources></lrm></node_state>\
    <node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>";

fn shown(remedy: &Option<status::Remedy>) -> Option<String> {
    remedy.as_ref().map(ToString::to_string)
}

fn snapshot() -> Snapshot {
    let cib = Arc::new(Document::parse(CIB).unwrap());
    Snapshot::new(&cib, &Outside { now_s: 1_000, ..Outside::default() }).unwrap()
}

/// Metrics and the web UI show whether fencing is enabled, and the scheduler accepts several spellings of "false".
#[test]
fn fencing_is_off_when_the_scheduler_takes_it_so() {
    let is_off = |value: &str| {
        let cib = Document::parse(&CIB.replace("value='false'", &format!("value='{value}'"))).unwrap();
        Snapshot::new(&Arc::new(cib), &Outside::default()).unwrap().is_fencing_off
    };
    assert_eq!(["false", "no", "0", "true", "flase"].map(is_off), [true, true, true, false, false]);
}

#[test]
fn a_ban_of_the_promoted_role_names_the_role() {
    let cib = Document::parse(&CIB.replace("rsc='lone' node='n1'", "rsc='lone' role='Promoted' node='n1'"));
    let warnings = Snapshot::new(&Arc::new(cib.unwrap()), &Outside::default()).unwrap().findings;
    assert!(
        warnings.iter().any(|one| one.to_string().starts_with("lone cannot be promoted on n1")),
        "{warnings:?}"
    );
}

#[test]
fn resources_are_as_the_configuration_has_them() {
    let snapshot = snapshot();
    let top: Vec<&str> = snapshot.resources.iter().map(|one| one.id.as_str()).collect();
    assert_eq!(top, ["g", "off", "lone"]);
    let ip = snapshot.resource("ip").unwrap();
    assert_eq!((ip.state, ip.agent.as_str()), (State::Running, "ocf:heartbeat:IPaddr2"));
    assert_eq!(ip.places, [Place { node: "n1".into(), role: base::Role::Started }]);
    assert_eq!(ip.option("ip"), Some("10.0.0.1"));
    let web = snapshot.resource("web").unwrap();
    assert_eq!(web.state, State::Failed);
    assert_eq!(web.failures[0].text, "no answer");
    assert_eq!(snapshot.resource("g").unwrap().state, State::Failed, "a collection is as its worst member");
    assert_eq!(snapshot.resource("off").unwrap().state, State::Disabled);
    assert!(snapshot.resource("off").unwrap().reason.is_none(), "who switched it off knows why");
}

#[test]
fn a_stopped_resource_has_a_reason_and_a_remedy() {
    let snapshot = snapshot();
    let lone = snapshot.resource("lone").unwrap();
    assert_eq!(lone.state, State::Stopped);
    let reason = lone.reason.as_ref().unwrap();
    assert_eq!(shown(&reason.remedy).as_deref(), Some("pcs resource clear lone"));
    let codes: Vec<&str> =
        snapshot.findings.iter().filter(|it| it.is_warning).map(|it| it.code.name()).collect();
    assert_eq!(codes, ["protection", "left-over"]);
}

/// `lone` is banned, and `off` is colocated with it.
#[test]
fn a_stopped_dependent_is_reported_with_its_cause() {
    let text = CIB.replace("name='target-role' value='Stopped'", "name='priority' value='0'").replace(
        "<rsc_order id='o1'",
        "<rsc_colocation id='c1' rsc='off' with-rsc='lone' score='INFINITY'/><rsc_order id='o1'",
    );
    let cib = Arc::new(Document::parse(&text).unwrap());
    let snapshot = Snapshot::new(&cib, &Outside { now_s: 1_000, ..Outside::default() }).unwrap();
    let causes: Vec<_> = snapshot.findings.iter().filter(|it| it.code == Code::Stopped).collect();
    assert_eq!(causes.len(), 1, "{causes:?}");
    assert_eq!(causes[0].subject, "lone");
    assert_eq!(causes[0].dependents, ["off"]);
    assert_eq!(shown(&causes[0].remedy).as_deref(), Some("pcs resource clear lone"));
}

#[test]
fn many_stopped_resources_are_few_findings() {
    let many: String = (0..80).map(|n| format!("<primitive id='r{n}' class='lsb' type='x'/>")).collect();
    let ban = "<rsc_location id='all' rsc-pattern='^r' node='n1' score='-INFINITY'/>";
    let text = CIB.replace("</resources><constraints>", &format!("{many}</resources><constraints>{ban}"));
    let snapshot = Snapshot::new(&Document::parse(&text).unwrap().into(), &Outside::default()).unwrap();

    let own: Vec<_> = snapshot.findings.iter().filter(|it| it.subject.starts_with('r')).collect();
    assert_eq!((own.len(), own.iter().flat_map(|it| &it.resources).count()), (2, 80));
}

#[test]
fn nodes_constraints_and_the_last_change() {
    let snapshot = snapshot();
    assert_eq!((snapshot.cluster_name.as_str(), snapshot.version.as_str()), ("demo", "0.12.3"));
    assert_eq!((snapshot.change.user.as_str(), snapshot.dc.as_deref()), ("ana", Some("n1")));
    let states: Vec<NodeState> = snapshot.nodes.iter().map(|node| node.state).collect();
    assert_eq!(states, [NodeState::Online, NodeState::Standby]);
    assert_eq!(snapshot.nodes[1].attributes, [("rack".to_string(), "b".to_string())]);
    let Kind::Location { rule, .. } = &snapshot.constraints[1].kind else {
        panic!("{:?}", snapshot.constraints)
    };
    assert_eq!(rule.as_deref(), Some("#uname eq n1 or defined rack"));
    assert!(matches!(&snapshot.constraints[2].kind, Kind::Order { is_optional: true, .. }));
}

#[test]
fn events_list_changes_newest_first() {
    let snapshot = snapshot();
    let told: Vec<(i64, String, bool)> = snapshot
        .events
        .iter()
        .map(|event| match &event.what {
            EventKind::Operation { resource, operation, .. } => {
                (event.at_s, format!("{operation} {resource}"), event.failure.is_some())
            }
            other => (event.at_s, format!("{other:?}"), false),
        })
        .collect();
    assert_eq!(
        told,
        [
            (950, "monitor web".into(), true),
            (910, "start web".into(), false),
            (900, "start ip".into(), false)
        ]
    );
}

/// The operation history supplies only the events from before the event log begins.
#[test]
fn the_event_log_extends_the_operation_history() {
    use event_log::{Entry, Event};
    let operation = |at_ms, resource: &str, node: &str| {
        let [resource, operation, node] = [resource, "start", node].map(str::to_string);
        {
            let event = Event::Operation {
                resource,
                operation,
                node,
                took_ms: 10,
                failure: None,
                is_address: false,
                active: None,
                interval_ms: None,
            };
            Entry::new(at_ms, event)
        }
    };
    let lost = Event::Lost { node: "n2".into(), noticed_after_ms: Some(300), resources: Default::default() };
    let log_entries = vec![
        operation(905_000, "web", "n2"),
        Entry { at_ms: 960_000, event: lost, is_late: false, id: None },
        operation(960_200, "web", "n1"),
    ];
    let cib = Arc::new(Document::parse(CIB).unwrap());
    let snapshot = Snapshot::new(&cib, &Outside { now_s: 1_000, log_entries, ..Outside::default() }).unwrap();
    let told: Vec<(i64, &EventKind)> =
        snapshot.events.iter().map(|event| (event.at_s, &event.what)).collect();
    assert!(matches!(told[0], (960, EventKind::Operation { away_ms: Some(500), .. })), "{told:?}");
    assert!(matches!(told[1], (960, EventKind::Node { change: Change::Lost, noticed_after_ms: Some(300) })));
    assert!(matches!(told[2], (905, EventKind::Operation { away_ms: None, .. })));
    assert!(matches!(told[3], (900, EventKind::Operation { resource, .. }) if resource == "ip"), "{told:?}");
    assert_eq!(told.len(), 4);
}

#[test]
fn a_node_without_a_state_is_offline_and_has_its_corosync_links() {
    let text = CIB.replace(
        "<node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/>",
        "",
    );
    let cib = Arc::new(Document::parse(&text).unwrap());
    let link = Link { number: 0, address: "10.0.0.2".into(), is_up: false };
    let host = Host {
        id: "2".into(),
        addresses: vec!["10.0.0.2".into()],
        votes: Some(1),
        links: vec![link.clone()],
    };
    let snapshot =
        Snapshot::new(&cib, &Outside { now_s: 1_000, hosts: vec![host], ..Outside::default() }).unwrap();
    assert_eq!((snapshot.nodes[1].state, &snapshot.nodes[1].links), (NodeState::Offline, &vec![link]));
}

#[test]
fn no_cib_is_refused() {
    let other = Arc::new(Document::parse("<other/>").unwrap());
    assert!(Snapshot::new(&other, &Outside::default()).is_err());
}

#[test]
fn json_has_its_version_and_no_secret() {
    let text = CIB.replace(
        "<nvpair id='ip-ip' name='ip' value='10.0.0.1'/>",
        "<nvpair id='ip-p' name='passwd' value='hidden'/>",
    );
    let cib = Arc::new(Document::parse(&text).unwrap());
    let json = Snapshot::new(&cib, &Outside::default()).unwrap().to_json().unwrap();
    assert!(
        json.contains("\"schema\": \"1\"") && json.contains("\"passwd\"") && !json.contains("hidden"),
        "{json}"
    );
}

/// The history of a started resource `log`.
const LOG: &str = "<lrm_resource id='log' class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op id='log_last_0' \
    operation_key='log_start_0' operation='start' interval='0' call-id='9' rc-code='0' op-status='0' transition-key='1:1:0:x' \
    transition-magic='0:0;1:1:0:x' last-rc-change='900' exec-time='21'/></lrm_resource>";

/// `ip` and `web` are on n1; n2 may run only the first of them.
#[test]
fn the_effect_of_the_next_failure_is_a_warning() {
    let whole = CIB
        .replace("name='standby' value='on'", "name='standby' value='off'")
        .replace("cli-ban-lone-on-n1", "away")
        .replace("exec-time='21'", "exec-time='17000'")
        .replace("rc-code='7'", "rc-code='0'");
    let foreseen = |text: &str, votes: Option<health::Votes>| -> Vec<(String, Option<String>)> {
        let cib = Arc::new(Document::parse(text).unwrap());
        let mut outside = Outside { now_s: 1_000, ..Outside::default() };
        outside.published.facts.votes = votes;
        let snapshot = Snapshot::new(&cib, &outside).unwrap();
        let told = snapshot.findings.into_iter().filter(|it| it.is_warning && it.code != Code::Protection);
        told.map(|warning| (warning.to_string(), shown(&warning.remedy))).collect()
    };
    let slow = (
        "start of ip took 17 s, close to its timeout of 20 s".to_string(),
        Some("pcs resource update ip op start timeout=51s".to_string()),
    );
    assert_eq!(foreseen(&whole, None), std::slice::from_ref(&slow));

    let rule = "<rsc_location id='here' rsc='web' node='n2' score='-INFINITY'/><rsc_order id='o1'";
    let bound = whole.replace("<rsc_order id='o1'", rule);
    let lone = (
        "If n1 fails, web cannot fail over: location constraint here".to_string(),
        Some("pcs constraint config --full   (shows the constraints)".to_string()),
    );
    assert_eq!(foreseen(&bound, None), [lone.clone(), slow.clone()]);

    // A dependent resource is listed with the resource that it depends on.
    let chained = bound
        .replace(
            "</resources>",
            "<primitive id='log' class='ocf' provider='heartbeat' type='Dummy'/></resources>",
        )
        .replace(rule, &format!("<rsc_colocation id='c9' rsc='log' with-rsc='web' score='INFINITY'/>{rule}"))
        .replace("</lrm_resources>", &format!("{LOG}</lrm_resources>"));
    let both = ("If n1 fails, web, log cannot fail over: location constraint here".to_string(), lone.1);
    assert_eq!(foreseen(&chained, None)[0], both);

    // Two nodes without `two_node`.
    let votes = |quorum| {
        Some(health::Votes { quorum, nodes: [("n1".into(), 1), ("n2".into(), 1)].into(), device: None })
    };
    assert_eq!(foreseen(&whole, votes(1)), [slow]);
    assert!(foreseen(&whole, votes(2))[0].0.starts_with("If one more node fails"));
}

/// One of two nodes has started alone. There is no DC, no node is unclean, and there is one remedy.
#[test]
fn a_node_in_wait_for_all_gets_advice() {
    let start = CIB.split("<status>").next().unwrap().replace(" have-quorum='1' dc-uuid='1'", "");
    let cib =
        Arc::new(Document::parse(&format!("{start}<status/></cib>").replace("'false'", "'true'")).unwrap());
    let votes = Votes {
        present: 1,
        quorum: 1,
        expected: 2,
        highest_expected: 2,
        is_quorate: false,
        waits_for_all: true,
        has_device_vote: false,
    };
    let link = Link { number: 0, address: "10.0.0.2".into(), is_up: false };
    let host = |id: &str, links| Host { id: id.into(), addresses: Vec::new(), votes: Some(1), links };
    let hosts = vec![host("1", Vec::new()), host("2", vec![link])];
    let outside = Outside { now_s: 1_000, votes: Some(votes), hosts, ..Outside::default() };
    let snapshot = Snapshot::new(&cib, &outside).unwrap();
    assert!(!snapshot.has_quorum);
    assert_eq!([snapshot.nodes[0].state, snapshot.nodes[1].state], [NodeState::Pending, NodeState::Offline]);
    let fixes: Vec<String> = snapshot.findings.iter().filter_map(|warning| shown(&warning.remedy)).collect();
    let block = snapshot.digest()[0].block();
    assert!(block.steps[0].text.contains("check the network"), "{block:?}");
    assert_eq!(block.last_resort.unwrap().text, "pcs quorum unblock");
    assert!(
        !fixes.iter().any(|fix| fix.contains("stonith confirm")),
        "nobody is known to be lost: {fixes:?}"
    );
}

#[test]
fn only_the_present_dc_reports_a_held_action() {
    let is_reported_by = |node: &str| {
        let mut cib = Document::parse(CIB).unwrap();
        let state = cib_model::status::node_named(&cib, node).unwrap().element().id();
        let owner = cib.append_with(state, "transient_attributes", &[("id", "o")]);
        let set = cib.append_with(owner, "instance_attributes", &[("id", "s")]);
        cib.append_with(set, "nvpair", &[("id", "p"), ("name", "#held-action"), ("value", "db waits")]);

        let warnings = Snapshot::new(&Arc::new(cib), &Outside::default()).unwrap().findings;
        warnings.iter().any(|warning| warning.to_string() == "db waits")
    };
    assert_eq!(["n1", "n2"].map(is_reported_by), [true, false]);
}

#[test]
fn clock_skew_and_service_problems_are_reported() {
    let attribute = "<transient_attributes id='2'><instance_attributes id='t'><nvpair id='t1' name='#clock-ahead' value='-35'/>\
        </instance_attributes></transient_attributes>";
    let state = "<node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'";
    let text = CIB.replace(&format!("{state}/>"), &format!("{state}>{attribute}</node_state>"));
    let cib = Arc::new(Document::parse(&text).unwrap());
    let outside = Outside { now_s: 1_000, stays_off: Some("n1".into()), ..Outside::default() };
    let told = Snapshot::new(&cib, &outside).unwrap().findings;
    let of = |code: &str| {
        told.iter().find(|warning| warning.code.name() == code).map(|warning| warning.to_string())
    };
    assert!(
        of("clocks").unwrap().starts_with("The clock on n2 is 35 s behind the clock on the DC, n1"),
        "{told:?}"
    );
    assert_eq!(of("boot").as_deref(), Some("Cluster services are not enabled at boot on n1"));
}

/// The first warning comes from a node attribute, the second from the operation history.
#[test]
fn a_node_that_would_lose_an_address_or_lacks_an_agent_is_named() {
    let attribute = "<transient_attributes id='1'><instance_attributes id='t'><nvpair id='t1' name='#network-forgets' \
        value='10-eth0.network'/></instance_attributes></transient_attributes><lrm id='1'>";
    let lacking = "expected='member'><lrm id='2'><lrm_resources><lrm_resource id='web' class='ocf' provider='heartbeat' \
        type='apache'><lrm_rsc_op id='web_last_0' operation_key='web_monitor_0' operation='monitor' interval='0' call-id='3' \
        rc-code='5' op-status='0' transition-key='1:1:7:x' transition-magic='0:5;1:1:7:x' last-rc-change='900'/></lrm_resource>\
        </lrm_resources></lrm></node_state></status>";
    let text = CIB
        .replace("name='standby' value='on'", "name='standby' value='off'")
        .replace("cli-ban-lone-on-n1", "away")
        .replace("rc-code='7'", "rc-code='0'")
        .replace("<lrm id='1'>", attribute)
        .replace("expected='member'/></status>", lacking);
    let told = |text: &str| -> Vec<(&'static str, String, Option<String>)> {
        let cib = Arc::new(Document::parse(text).unwrap());
        let snapshot = Snapshot::new(&cib, &Outside { now_s: 1_000, ..Outside::default() }).unwrap();
        let mut told = snapshot.findings;
        told.retain(|it| it.is_warning && it.code != Code::Protection);
        told.sort_by_key(|it| it.code != Code::Network);
        told.iter()
            .map(|warning| (warning.code.name(), warning.to_string(), shown(&warning.remedy)))
            .collect()
    };
    let all = told(&text);
    assert_eq!(all.len(), 2, "{all:?}");
    assert_eq!(all[0].0, "network");
    assert!(all[0].1.starts_with("systemd-networkd on n1 removes virtual IPs"), "{all:?}");
    assert!(
        all[0].2.as_ref().unwrap().contains("/etc/systemd/network/10-eth0.network.d/keep.conf"),
        "{all:?}"
    );
    let missing = "ocf:heartbeat:apache, required by web, is not installed on n2";
    assert_eq!(
        (all[1].0, all[1].1.clone()),
        ("no-survivor", format!("If n1 fails, web cannot fail over: {missing}"))
    );

    // A third node could take over, but the missing agent on the second still deserves a warning.
    let third = "<node_state id='3' uname='n3' in_ccm='true' crmd='online' join='member' expected='member'/></status>";
    let three =
        text.replace("<node id='2'", "<node id='3' uname='n3'/><node id='2'").replace("</status>", third);
    assert_eq!(told(&three)[1].1, missing);
    // An agent that has tried a start is installed.
    let started = three.replace("web_monitor_0' operation='monitor'", "web_start_0' operation='start'");
    assert!(
        told(&started).iter().any(|it| it.1.starts_with("web failed to start on n2")),
        "{:?}",
        told(&started)
    );
    // A node from which the resource is banned does not need the agent.
    let rule = "<rsc_location id='away' rsc='web' node='n2' score='-INFINITY'/><rsc_order id='o1'";
    assert_eq!(told(&three.replace("<rsc_order id='o1'", rule)).len(), 1);
    // A value that is not a plain file name must not end up in a command.
    assert_eq!(told(&text.replace("10-eth0.network", "x; reboot"))[0].2, None);
}

/// The group runs on n1.
#[test]
fn a_resource_off_its_preferred_node_has_a_reason() {
    let told = |text: &str, node: &str, more: &str| -> Vec<String> {
        let rules = format!("<rsc_location id='wish' rsc='g' node='{node}' score='50'/>{more}</constraints>");
        let cib = Arc::new(Document::parse(&text.replace("</constraints>", &rules)).unwrap());
        let snapshot = Snapshot::new(&cib, &Outside { now_s: 1_000, ..Outside::default() }).unwrap();
        let all = snapshot.findings.into_iter().filter(|one| one.code.name() == "displaced");
        all.map(|one| format!("{one}; {}", one.remedy.as_ref().unwrap())).collect()
    };
    let because = |rest: &str| [format!("g is running on n1, not on its preferred node n2: {rest}")];
    assert!(told(CIB, "n1", "").is_empty());
    assert_eq!(told(CIB, "n2", ""), because("that node is in standby; pcs node unstandby n2"));
    let whole = CIB.replace("name='standby' value='on'", "name='standby' value='off'");
    assert!(told(&whole, "n2", "").is_empty(), "it is on its way there");
    let ban = "<rsc_location id='no' rsc='web' node='n2' score='-INFINITY'/>";
    assert_eq!(
        told(&whole, "n2", ban),
        because("location constraint no; pcs constraint config --full   (shows the constraints)")
    );
    let sticky = "<group id='g'><meta_attributes id='gm'><nvpair id='gs' name='resource-stickiness' value='100'/></meta_attributes>";
    let held = whole.replace("<group id='g'>", sticky);
    assert_eq!(told(&held, "n2", ""), [""; 0], "stickiness works as configured");
}

#[test]
fn a_small_score_against_the_last_node_is_the_reason() {
    let cib = Arc::new(Document::parse(&CIB.replace("score='-INFINITY'", "score='-10'")).unwrap());
    let snapshot = Snapshot::new(&cib, &Outside { now_s: 1_000, ..Outside::default() }).unwrap();
    let reason = snapshot.resource("lone").unwrap().reason.as_ref().unwrap();
    assert!(reason.to_string().contains("cli-ban-lone-on-n1"), "{reason:?}");
}

fn with_configuration(sections: &str) -> Snapshot {
    let text = format!(
        "<cib validate-with='pacemaker-3.9' epoch='1'><configuration>{sections}<nodes/><resources/><constraints/>\
         </configuration><status/></cib>"
    );
    Snapshot::new(&Arc::new(Document::parse(&text).unwrap()), &Outside::default()).unwrap()
}

#[test]
fn secrets_in_defaults_are_hidden_in_json() {
    let snapshot = with_configuration(
        "<crm_config/><rsc_defaults><meta_attributes id='d'><nvpair id='d-1' name='community' value='hush'/>\
         </meta_attributes></rsc_defaults>",
    );
    let json = snapshot.to_json().unwrap();
    assert!(json.contains("community") && !json.contains("hush"), "{json}");
}

/// The web UI filters what it shows only while this flag is set.
#[test]
fn acls_count_as_enabled_whenever_the_cib_manager_enforces_them() {
    let snapshot = with_configuration(
        "<crm_config><cluster_property_set id='s'><rule id='r'><date_expression id='d' operation='lt' end='1960-01-01'/>\
         </rule><nvpair id='s-1' name='enable-acl' value='true'/></cluster_property_set></crm_config>",
    );
    assert!(snapshot.access.is_enabled);
}

/// The field names are those of docs/reference/json.md.
#[test]
fn json_has_the_text_of_reasons_and_warnings() {
    let json: serde_json::Value = serde_json::from_str(&snapshot().to_json().unwrap()).unwrap();
    let fix = "pcs resource clear lone";
    let text = "location constraint cli-ban-lone-on-n1, left by a manual move or ban";
    assert_eq!(json["resources"][2]["reason"], serde_json::json!({"text": text, "fix": fix}));
    let text = "lone is banned from n1 by a constraint from a manual move or ban";
    assert_eq!(
        json["warnings"][1],
        serde_json::json!({"code": "left-over", "weight": "notice", "about": "lone", "text": text, "fix": fix,
            "key": "left-over:lone", "last_resort": null, "severity": "notice"})
    );
    let text = "Fencing is disabled, so nothing prevents split brain; no fence device is configured";
    assert_eq!(json["protection"], serde_json::json!({"text": text, "next": "relevo protect"}));
}

#[test]
fn an_unmanaged_group_gives_one_warning() {
    let meta = "<group id='g'><meta_attributes id='u'><nvpair id='u1' name='is-managed' value='false'/></meta_attributes>";
    let cib = Arc::new(Document::parse(&CIB.replace("<group id='g'>", meta)).unwrap());
    let warnings = Snapshot::new(&cib, &Outside::default()).unwrap().findings;
    let unmanaged: Vec<_> =
        warnings.iter().filter(|it| it.code.name() == "unmanaged").map(|it| &it.subject).collect();
    assert_eq!(unmanaged, ["g"]);
}

fn of_text(cib: &str, outside: &Outside) -> Snapshot {
    Snapshot::new(&Arc::new(Document::parse(cib).unwrap()), outside).unwrap()
}

#[test]
fn a_lost_quorum_is_one_finding_whose_remedy_each_problem_records() {
    let cib = CIB
        .replace("have-quorum='1'", "have-quorum='0'")
        .replace("rsc='lone' node='n1'", "rsc='lone' node='n2'");
    let snapshot = of_text(&cib, &Outside::default());
    let urgent: Vec<_> = snapshot.distinct_findings().filter(|it| it.severity >= Severity::Serious).collect();
    assert!(matches!(urgent[..], [one] if one.code == Code::NoQuorum), "{urgent:#?}");
    assert_eq!(snapshot.health.problems_of("lone").next().unwrap().remedy, shown(&urgent[0].remedy));
}

#[test]
fn a_dependent_has_the_cause_of_the_database_that_is_not_promoted() {
    let resources = "<clone id='c'><meta_attributes id='cm'><nvpair id='cp' name='promotable' value='true'/></meta_attributes>\
        <primitive id='log' class='ocf' provider='heartbeat' type='Dummy'/></clone>\
        <primitive id='app' class='ocf' provider='heartbeat' type='Dummy'/></resources>";
    let colocation = "<rsc_colocation id='x' rsc='app' with-rsc='c' with-rsc-role='Promoted' score='INFINITY'/></constraints>";
    // Without a digest, the instance would be restarted.
    let started = LOG.replace("call-id", "op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8' call-id");
    let cib = CIB
        .replace("</resources>", resources)
        .replace("</constraints>", colocation)
        .replace("</lrm_resources>", &format!("{started}</lrm_resources>"));

    let mut problems = of_text(&cib, &Outside::default()).health.problems;
    problems.retain(|it| it.explanation.as_ref().is_some_and(|text| text.contains("no promotion score")));
    assert_eq!(Vec::from_iter(problems.iter().flat_map(|it| &it.resource)), ["log", "app"]);
}

#[test]
fn the_state_does_not_anticipate_the_loss_policy_of_a_ticket() {
    let ticket = "<rsc_ticket id='t' rsc='ip' ticket='site' loss-policy='freeze'/></constraints>";
    let snapshot = of_text(&CIB.replace("</constraints>", ticket), &Outside::default());
    assert!(snapshot.resource("ip").unwrap().is_managed);
}

#[test]
fn the_outage_of_an_unmanaged_service_says_so() {
    let cib = CIB.replace("name='target-role' value='Stopped'", "name='is-managed' value='false'");
    let health = of_text(&cib, &Outside::default()).health;
    assert_eq!(health.problems_of("off").next().unwrap().remedy.as_deref(), Some("pcs resource manage off"));
}

#[test]
fn a_fact_that_cannot_be_read_is_a_finding() {
    let mut outside = Outside { fencing: Some(Err(base::ExitCode::NOPERM)), ..Outside::default() };
    outside.published.hide();
    let findings = of_text(CIB, &outside).findings;
    assert_eq!(findings.iter().filter(|it| it.severity == Severity::Unknown).count(), 2);
}

/// `CIB` in which n2 has not joined.
fn alone() -> String {
    CIB.replace(
        "in_ccm='true' crmd='online' join='member' expected='member'/>",
        "in_ccm='false' crmd='offline'/>",
    )
    .replace("name='standby' value='on'", "name='standby' value='off'")
}

#[track_caller]
fn assert_finding(snapshot: &Snapshot, parts: &[&str]) {
    let lines: Vec<String> = snapshot.distinct_findings().map(Finding::line).collect();
    assert!(lines.iter().any(|line| parts.iter().all(|part| line.contains(part))), "{lines:#?}");
}

#[test]
fn the_remedy_names_the_missing_node() {
    assert_finding(&of_text(&alone(), &Outside::default()), &["not joined", "Next: pcs cluster start n2"]);

    let inquorate = alone().replace("have-quorum='1'", "have-quorum='0'");
    assert_finding(&of_text(&inquorate, &Outside::default()), &["no quorum", "Next: bring back n2"]);
}

/// `crm_mon -A` hides the attributes that begin with `#`.
#[test]
fn the_remedy_for_an_unhealthy_node_shows_its_health_attributes() {
    let strategy =
        "<nvpair id='h' name='node-health-strategy' value='migrate-on-red'/></cluster_property_set>";
    let cib = CIB
        .replace("name='standby' value='on'", "name='#health-disk' value='red'")
        .replace("</cluster_property_set>", strategy);
    assert_finding(&of_text(&cib, &Outside::default()), &["n2 is unhealthy", "Next: cibadmin --query"]);
}

/// A lone node on which the link check of a virtual IP fails.
fn failed_link(impairment: &str) -> Snapshot {
    link_result("0", &[("impairment", impairment)])
}

/// A lone node whose link check has this level, and the attributes with these suffixes.
fn link_result(level: &str, details: &[(&str, &str)]) -> Snapshot {
    let pair = |(suffix, value): &(&str, &str)| {
        format!("<nvpair id='t-{suffix}' name='v-link-{suffix}' value='{value}'/>")
    };
    let details: String = details.iter().map(pair).collect();

    let mut parts = String::new();
    for (id, provider, agent) in
        [("v", "heartbeat", "IPaddr2"), ("v-hook", "relevo", "vip-hook"), ("v-link", "relevo", "healthcheck")]
    {
        parts += &format!(
            "<primitive id='{id}' class='ocf' provider='{provider}' type='{agent}'><meta_attributes id='{id}-m'>\
             <nvpair id='{id}-o' name='relevo-vip' value='v'/></meta_attributes></primitive>"
        );
    }
    let ban = "<rsc_location id='relevo-v' rsc='v'><rule id='vr' score='-INFINITY'>\
        <expression id='ve' attribute='v-link' operation='eq' value='0'/></rule></rsc_location>";
    let attributes = format!(
        "</lrm><transient_attributes id='1'><instance_attributes id='t'><nvpair id='t1' name='v-link' value='{level}'/>\
         {details}</instance_attributes></transient_attributes>"
    );
    let cib = alone().replace("</resources><constraints>", &format!("{parts}</resources><constraints>{ban}"));
    of_text(&cib.replace("</lrm>", &attributes), &Outside::default())
}

#[test]
fn a_lone_node_without_a_network_says_that_it_is_cut_off() {
    assert_finding(&failed_link("2"), &["n1 is cut off", "another node", "Next: check the network of n1"]);
}

#[test]
fn a_failed_hook_is_no_fault_of_the_network() {
    let snapshot = failed_link("3");
    assert_finding(&snapshot, &["repair the --on-gain command on n1", "pcs resource refresh v-hook"]);
    assert!(!snapshot.health.primitives["v"].place.may_run_elsewhere);
}

#[test]
fn the_first_failure_of_a_hook_is_no_failed_check() {
    let snapshot = link_result("1000", &[("warning", "exit status 1"), ("cause", "on-gain")]);
    assert_finding(
        &snapshot,
        &["the --on-gain command of v failed on n1", "repair the --on-gain command on n1"],
    );
}

#[test]
fn a_drain_in_progress_needs_no_step() {
    let stopping = "expected='member'><lrm id='2'><lrm_resources><lrm_resource id='db' class='lsb' type='x'>\
        <lrm_rsc_op id='db_last_0' operation_key='db_stop_0' operation='stop' interval='0' call-id='-1' rc-code='193' \
        op-status='-1' transition-key='1:2:0:x' transition-magic='-1:193;1:2:0:x' last-rc-change='990'/>\
        <lrm_rsc_op id='db_monitor_10000' operation_key='db_monitor_10000' operation='monitor' interval='10000' call-id='5' \
        rc-code='0' op-status='0' transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x' last-rc-change='900'/>\
        </lrm_resource></lrm_resources></lrm></node_state>";
    let cib = CIB
        .replace("</resources>", "<primitive id='db' class='lsb' type='x'/></resources>")
        .replace("expected='member'/>", stopping);
    let snapshot = of_text(&cib, &Outside::default());
    assert_finding(&snapshot, &["db is being moved off n2"]);
    assert!(snapshot.health.problems_of("db").all(|it| it.remedy.is_none()));
    assert_eq!(snapshot.health.services["db"], health::Level::Down);
}
