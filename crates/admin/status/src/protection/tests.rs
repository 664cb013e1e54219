use scheduler::Settings;
use xml::Document;

use super::*;
use crate::fencing::FenceHistory;

/// Two nodes. `status` supplies the state of the second.
fn cluster(options: &str, resources: &str, rest: &str, status: &str) -> ClusterState {
    let text = format!(
        "<cib crm_feature_set='3.16.1' have-quorum='1' dc-uuid='1'><configuration><crm_config>\
             <cluster_property_set id='o'>{options}</cluster_property_set></crm_config><nodes><node id='1' uname='n1'/>\
             <node id='2' uname='n2'/></nodes><resources>{resources}</resources><constraints/>{rest}</configuration>\
             <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/>{status}\
             </status></cib>"
    );
    ClusterState::read(Document::parse(&text).unwrap(), &Settings { now_s: 1_000, ..Settings::default() })
}

fn device(id: &str, parameters: &[(&str, &str)], meta: &str) -> String {
    let pairs: String = parameters
        .iter()
        .map(|(name, value)| format!("<nvpair id='{id}-{name}' name='{name}' value='{value}'/>"))
        .collect();
    format!(
        "<primitive id='{id}' class='stonith' type='fence_x'><instance_attributes id='{id}-i'>{pairs}\
             </instance_attributes>{meta}</primitive>"
    )
}

fn notice_lines(cluster: &ClusterState, ask_fencer: impl FnOnce() -> Known) -> Vec<String> {
    notices(cluster, ask_fencer).iter().map(ToString::to_string).collect()
}

#[test]
fn a_remote_node_needs_a_device_and_a_guest_node_does_not() {
    let remote = "<primitive id='far' class='ocf' provider='pacemaker' type='remote'/>";
    let guest = "<primitive id='vm' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='m'>\
        <nvpair id='g' name='remote-node' value='guest'/></meta_attributes></primitive>";
    let verdict = |hosts: &str| {
        let resources = device("a", &[("pcmk_host_list", hosts)], "") + remote + guest;
        protection(&cluster("", &resources, "", "")).unwrap().verdict.to_string()
    };
    assert_eq!(verdict("n1 n2"), "far cannot be fenced: no fence device targets it");
    assert!(verdict("n1 n2 far").starts_with("Fencing is configured"));
}

const OFF: &str = "<nvpair id='s' name='stonith-enabled' value='false'/>";

#[test]
fn each_state_has_one_line_and_the_next_command() {
    let own = [("a", "n1"), ("b", "n2")].map(|(id, node)| device(id, &[("pcmk_host_list", node)], ""));
    let disabled =
        "<meta_attributes id='m'><nvpair id='m1' name='target-role' value='Stopped'/></meta_attributes>";
    let level =
        "<fencing-topology><fencing-level id='l' target='n2' index='1' devices='z'/></fencing-topology>";
    let pattern = "<fencing-topology><fencing-level id='l' target-pattern='n[12]' index='3' devices='z'/>\
                       </fencing-topology>";
    let level_b = "<fencing-topology><fencing-level id='l' target-pattern='n' index='1' devices='b'/>\
                       </fencing-topology>";
    let watchdog = |name: &str| {
        format!(
            "<nvpair id='h' name='have-watchdog' value='true'/><nvpair id='w' name='{name}' value='10s'/>"
        )
    };
    for name in ["stonith-watchdog-timeout", "fencing-watchdog-timeout"] {
        let line = protection(&cluster(&watchdog(name), "", "", "")).unwrap().to_string();
        assert!(line.ends_with("each node can be fenced by its watchdog."), "{name}: {line}");
    }
    for (options, resources, rest, expected) in [
        (OFF, String::new(), "", "split brain; no fence device is configured. Next: relevo protect"),
        (OFF, device("a", &[], ""), "", "split brain. Next: pcs property set stonith-enabled=true"),
        (
            "",
            String::new(),
            "",
            "Resources cannot start: fencing is enabled, but no fence device is configured. Next: pcs",
        ),
        ("", device("a", &[], ""), "", "Fencing is configured: each node is a target of a."),
        ("", own.concat(), "", "Fencing is configured: n1 by a, n2 by b."),
        ("", own[0].clone(), "", "n2 cannot be fenced: no fence device targets it. Next: pcs stonith config"),
        (
            "",
            device("a", &[], disabled),
            "",
            "n1 cannot be fenced: a is disabled. Next: pcs stonith enable a",
        ),
        (
            "",
            device("a", &[], ""),
            level,
            "level 1 refers to z, which does not exist. Next: pcs stonith level",
        ),
        (
            "",
            device("a", &[], "") + &device("b", &[], disabled),
            level_b,
            "n1 cannot be fenced: b in fencing level 1 is disabled. Next: pcs stonith enable b",
        ),
        (
            "",
            device("a", &[], ""),
            pattern,
            "level 3 refers to z, which does not exist. Next: pcs stonith level remove 3 target 'regexp%n[12]'",
        ),
        (
            "",
            device("a", &[("pcmk_host_list", "n1 n2")], "") + &device("b", &[("pcmk_host_list", "n1")], ""),
            level_b,
            "n2 cannot be fenced: b in fencing level 1 does not target it. Next: pcs stonith config b",
        ),
        (
            "",
            device("a", &[("pcmk_host_check", "statik")], ""),
            "",
            "a has no targets, because its pcmk_host_check is statik. Next: pcs stonith update a pcmk_host_check=",
        ),
        (
            "",
            device("a", &[("pcmk_host_check", "static-list")], ""),
            "",
            "and no host list is set. Next: pcs stonith update a pcmk_host_list=NODE",
        ),
        (
            "",
            device("a", &[("pcmk_host_map", "n1:1;n2:1")], ""),
            "",
            "the wrong node would be fenced. Next: pcs stonith update a pcmk_host_map=\"n1:1;n2:PORT\"",
        ),
        (
            "",
            device("a", &[("pcmk_host_map", "n1:A;M2:B")], ""),
            "",
            "n2 cannot be fenced: a targets m2, which is not a cluster node. Next: pcs stonith update a pcmk_host_map=\"n1:A;n2:B\"",
        ),
        (
            "",
            device("a", &[("pcmk_host_map", "n1:A;bm2;M2:m2;n3,4")], ""),
            "",
            "a targets m2, which is not a cluster node. Next: pcs stonith update a pcmk_host_map=\"n1:A;n2:m2\"",
        ),
        (
            "",
            device("a", &[("pcmk_host_map", "n1:1,n2:2")], ""),
            "",
            "in the pcmk_host_map of a is not NODE:PORT. Next: pcs stonith update a pcmk_host_map=\"n1:1;n2:2\"",
        ),
        (
            "",
            device("a", &[("pcmk_host_list", "web7")], ""),
            "",
            "a targets web7, which matches no node name. Next: pcs stonith update a pcmk_host_list=NODE",
        ),
        (
            "",
            device("a", &[("pcmk_host_map", "n1:A;N2,4;x")], ""),
            "",
            "'N2,4' in the pcmk_host_map of a is not NODE:PORT. Next: pcs stonith update a pcmk_host_map=\"n1:A;n2:4\"",
        ),
        (
            "",
            device("a", &[("pcmk_host_map", "n1:A;n2")], ""),
            "",
            "'n2' in the pcmk_host_map of a is not NODE:PORT. Next: pcs stonith config a",
        ),
    ] {
        let line = protection(&cluster(options, &resources, rest, "")).unwrap().to_string();
        assert!(line.contains(expected), "{line}");
    }
}

#[test]
fn a_device_that_fails_everywhere_protects_nobody() {
    let failed = "<node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='2'>\
            <lrm_resources><lrm_resource id='a' class='stonith' type='fence_x'><lrm_rsc_op id='a_last_failure_0' \
            operation_key='a_start_0' operation='start' interval='0' call-id='5' rc-code='1' op-status='4' \
            transition-key='1:1:0:x' transition-magic='4:1;1:1:0:x' exit-reason='wrong password' last-rc-change='900'/>\
            <lrm_rsc_op id='a_last_0' operation_key='a_stop_0' operation='stop' interval='0' call-id='6' rc-code='0' \
            op-status='0' transition-key='2:2:0:x' transition-magic='0:0;2:2:0:x' last-rc-change='901'/></lrm_resource></lrm_resources></lrm></node_state>";
    let line = protection(&cluster("", &device("a", &[], ""), "", failed)).unwrap().to_string();
    // Earlier versions wrote the second reason.
    for reason in ["Fence agent did not complete within 20s", "start took longer than 20000 ms"] {
        let slow = failed.replace("wrong password", reason).replace("op-status='4'", "op-status='2'");
        let slow = protection(&cluster("", &device("a", &[], ""), "", &slow)).unwrap().to_string();
        assert!(slow.ends_with("pcs stonith update a op start timeout=60s"), "{slow}");
    }
    assert!(line.contains("n1, n2 cannot be fenced: a has failed (wrong password)"), "{line}");
    assert!(line.ends_with("pcs stonith cleanup a"), "{line}");
}

#[test]
fn an_agent_that_only_the_lost_node_has_protects_nobody() {
    let missing = "<node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='2'>\
            <lrm_resources><lrm_resource id='a' class='stonith' type='fence_x'><lrm_rsc_op id='a_last_failure_0' \
            operation_key='a_start_0' operation='start' interval='0' call-id='5' rc-code='5' op-status='7' \
            transition-key='1:1:0:x' transition-magic='7:5;1:1:0:x' last-rc-change='900'/></lrm_resource></lrm_resources>\
            </lrm></node_state>";
    let own = "<lrm id='1'><lrm_resources><lrm_resource id='a' class='stonith' type='fence_x'><lrm_rsc_op id='a_last_0' \
            operation_key='a_start_0' operation='start' interval='0' call-id='5' rc-code='0' op-status='0' \
            transition-key='1:1:0:x' transition-magic='0:0;1:1:0:x' last-rc-change='900'/></lrm_resource></lrm_resources></lrm>";
    let doc = cluster("", &device("a", &[], ""), "", missing).config.cib.to_text();
    let doc = doc.replacen("expected=\"member\"/>", &format!("expected=\"member\">{own}</node_state>"), 1);
    let cluster =
        ClusterState::read(Document::parse(&doc).unwrap(), &Settings { now_s: 1_000, ..Settings::default() });
    let line = protection(&cluster).unwrap().to_string();
    assert!(
        line.contains("n1 cannot be fenced: fence_x is not installed on n2. Next: apt install"),
        "{line}"
    );
}

fn lacking(device: &str, nodes: &[&str], plug: Option<&str>, listed: Option<&str>) -> Ports {
    let nodes = nodes.iter().map(|node| Unlisted { node: node.to_string(), plug: plug.map(String::from) });
    [(device.into(), MissingPorts { nodes: nodes.collect(), listed: listed.map(String::from) })].into()
}

#[test]
fn a_device_without_a_plug_of_the_nodes_name_is_not_for_it() {
    for (map, ports, expected) in [
        (
            "",
            lacking("a", &["N1", "n2"], None, Some("1, 2")),
            "n1 cannot be fenced: a has ports 1, 2, but none named n1. Next: pcs stonith update a \
                 pcmk_host_map=\"n1:PORT;n2:PORT\"",
        ),
        (
            "",
            lacking("a", &["n2"], None, None),
            "n2 cannot be fenced: a has no known targets. Next: pcs stonith update a pcmk_host_list=NODE",
        ),
        ("", Ports::new(), "each node is a target of a."),
        (
            "n2:7;n1:1",
            lacking("a", &["n2"], Some("7"), Some("1, 2")),
            "n2 cannot be fenced: a has ports 1, 2, but none named 7. Next: pcs stonith update a \
                 pcmk_host_map=\"n2:PORT;n1:1\"",
        ),
    ] {
        let parameters = [("pcmk_host_map", map)];
        let line = with_ports(&cluster("", &device("a", &parameters, ""), "", ""), &ports);
        let line = line.unwrap().to_string();
        assert!(line.contains(expected), "{line}");
    }
}

#[test]
fn a_wrong_plug_is_told_though_another_device_has_the_node() {
    let ports = lacking("b", &["n2"], Some("7"), Some("1, 2"));
    let both =
        device("a", &[("pcmk_host_list", "n1 n2")], "") + &device("b", &[("pcmk_host_map", "n1:1;n2:7")], "");
    let line = with_ports(&cluster("", &both, "", ""), &ports).unwrap().to_string();
    assert_eq!(
        line,
        "b cannot fence n2: b has ports 1, 2, but none named 7. Next: pcs stonith update b \
             pcmk_host_map=\"n1:1;n2:PORT\""
    );
}

#[test]
fn a_node_that_waits_says_since_when_for_what_and_what_a_person_can_do() {
    let lost = "<node_state id='2' uname='n2' in_ccm='false' crmd='offline' join='down' expected='member'/>";
    let cluster = cluster("", &device("a", &[], ""), "", lost);
    let history = "<st_history><st_execute st_target='n2' st_device_action='reboot' st_state='1' \
            relevo-lost-since='60' relevo-device='a' relevo-worker='n1'/><st_execute st_target='n2' \
            st_device_action='reboot' st_state='4' st_date='70' exit-reason='jammed' relevo-lost-since='60'/></st_history>";
    let known = Some(Ok(FenceHistory::read(&Document::parse(history).unwrap())));
    let lines = notice_lines(&cluster, || known);
    assert_eq!(lines.len(), 1, "{lines:?}");
    for part in [
        "n2 is waiting to be fenced since ",
        "fencing with a is in progress on n1; the previous attempt failed: jammed",
        "pcs stonith confirm n2",
    ] {
        assert!(lines[0].contains(part), "{lines:?}");
    }
    assert!(notice_lines(&cluster, || None)[0].contains("fencing has not started yet"));

    // After a power cut, no fencer has seen the node leave.
    let history = history.replace("relevo-lost-since='60'", "");
    let known = Some(Ok(FenceHistory::read(&Document::parse(&history).unwrap())));
    assert!(notice_lines(&cluster, || known)[0].contains("the last attempt failed: jammed"));
}

#[test]
fn confirming_is_not_suggested_for_a_node_that_may_be_running() {
    let with = |member: bool| {
        let state = format!(
            "<node_state id='2' uname='n2' in_ccm='{member}' crmd='offline' join='down' expected='member'/>"
        );
        cluster("", &device("a", &[], ""), "", &state)
    };
    let member = with(true);
    let node = member.config.node_named("n2").unwrap();
    assert!(member.node_state(node).unclean && !may_be_off(&member, node));
    let mut minority = with(false);
    minority.config.options.has_quorum = false;
    let lines = notice_lines(&minority, || None);
    assert!(lines[0].ends_with("It may still be running") && !lines[0].contains("confirm"), "{lines:?}");
}

#[test]
fn a_device_is_failing_until_it_has_fenced_the_node() {
    let online =
        "<node_state id='2' uname='n2' in_ccm='true' crmd='online' join='member' expected='member'/>";
    let cluster = cluster("", &device("a", &[], ""), "", online);
    let is_failing = |later: &str| {
        let history = format!(
            "<h><op st_target='n2' st_state='4' st_date='900' op-status='0' exit-reason='wrong password'/>\
             <op st_target='n2' st_date='950' {later}/></h>"
        );
        let known = Some(Ok(FenceHistory::read(&Document::parse(&history).unwrap())));
        let is_failing = matches!(observed(&cluster, &known).unwrap().verdict, Verdict::Failing { .. });
        assert_eq!(unrepaired(&cluster, &known).is_some(), is_failing);
        is_failing
    };
    let later = ["st_state='1'", "st_state='2' st_delegate='a human'", "st_state='2' st_delegate='n1'"];
    assert_eq!(later.map(is_failing), [true, true, false]);
}
