//! The specification's examples for the observed state.

use xml::Document;

use super::*;
use crate::{ClusterState, Role, Settings, Topic};

const ONLINE: &str = "in_ccm='true' crmd='online' join='member' expected='member'";
const DOWN: &str = "in_ccm='false' crmd='offline' join='down' expected='down'";
const AGENT: &str = "class='ocf' provider='pacemaker' type='Dummy'";

/// The resource `web` on the node `a`, with fencing. Its monitor, with call ID 2, failed at time 1000.
struct Example {
    membership: &'static str,
    start_call: u32,
    on_fail: &'static str,
    result: &'static str,
    further_record: &'static str,
    now_s: i64,
}

const FAILED: Example = Example {
    membership: ONLINE,
    start_call: 1,
    on_fail: "restart",
    result: "op-status='0' rc-code='7'",
    further_record: "",
    now_s: 1000,
};

impl Example {
    fn observe(&self) -> Observed {
        let Example { membership, start_call, on_fail, result, further_record, now_s } = *self;
        let text = format!(
            "<cib validate-with='pacemaker-4.0' have-quorum='1'><configuration><nodes><node id='1' uname='a'/></nodes>
             <resources><primitive id='web' {AGENT}>
               <meta_attributes id='m'><nvpair id='m1' name='failure-timeout' value='60'/>
                 <nvpair id='m2' name='migration-threshold' value='1'/></meta_attributes>
               <operations><op id='o' name='monitor' interval='10s' on-fail='{on_fail}'/></operations>
             </primitive><primitive id='power' class='stonith' type='fence_x'/></resources></configuration>
             <status><node_state id='1' uname='a' {membership}>
               <transient_attributes id='1'><instance_attributes id='t'>
                 <nvpair id='t1' name='fail-count-web#monitor_10000' value='1'/>
                 <nvpair id='t2' name='last-failure-web#monitor_10000' value='1000'/>
               </instance_attributes></transient_attributes>
               <lrm><lrm_resources><lrm_resource id='web' {AGENT}>
                 <lrm_rsc_op id='web_last_0' operation='start' interval='0' call-id='{start_call}' op-status='0'
                   rc-code='0' transition-key='1:1:0:dc'/>
                 <lrm_rsc_op id='web_last_failure_0' operation='monitor' interval='10000' call-id='2' {result}
                   transition-key='2:1:0:dc' last-rc-change='1000'/>{further_record}
               </lrm_resource></lrm_resources></lrm></node_state></status></cib>"
        );
        ClusterState::read(Document::parse(&text).unwrap(), &Settings { now_s, ..Settings::default() })
            .observed
    }
}

fn web(observed: &Observed) -> &ResourceState {
    observed.resources.iter().next().unwrap()
}

fn node(observed: &Observed) -> &NodeState {
    observed.nodes.iter().next().unwrap()
}

/// H4.5.
#[test]
fn a_newer_start_ends_a_restart_but_not_a_standby() {
    assert!(web(&FAILED.observe()).failed);
    assert!(!web(&Example { start_call: 4, ..FAILED }.observe()).failed);
    assert!(node(&Example { start_call: 4, on_fail: "standby", ..FAILED }.observe()).standby_on_fail);
}

/// H4.6.
#[test]
fn a_failure_is_the_result_of_a_pending_record_without_a_time() {
    let further_record = "<lrm_rsc_op id='web_monitor_10000' operation='monitor' interval='10000' call-id='3' \
                          op-status='-1' rc-code='193' transition-key='2:1:0:dc'/>";
    assert_eq!(web(&Example { further_record, ..FAILED }.observe()).pending, None);
    assert!(
        web(&Example { further_record, result: "op-status='0' rc-code='0'", ..FAILED }.observe())
            .pending
            .is_some()
    );
}

/// F5.1.
#[test]
fn the_policy_decides_the_recovery() {
    for on_fail in ["ignore", "restart", "block", "stop", "fence"] {
        let observed = Example { on_fail, ..FAILED }.observe();
        assert_eq!(web(&observed).failed, on_fail != "ignore");
        assert_eq!(web(&observed).must_stop, !matches!(on_fail, "ignore" | "block"));
        assert_eq!(web(&observed).blocked.is_some(), on_fail == "block");
        assert_eq!(web(&observed).next_role == Role::Stopped, on_fail == "stop");
        assert_eq!(node(&observed).unclean, on_fail == "fence");
    }
}

/// H6.1 and F5.1.
#[test]
fn a_resource_on_an_offline_node_is_recovered_by_fencing() {
    let observed = Example { membership: DOWN, on_fail: "block", ..FAILED }.observe();
    assert_eq!(node(&observed).fence_reason, Some(FenceReason::ResourceActive("web".into())));
    assert_eq!(web(&observed).blocked, None);
}

/// F2 and F1.4.
#[test]
fn a_failure_expires_after_its_timeout_unless_it_blocks() {
    for (now_s, on_fail, expired) in
        [(1060, "restart", false), (1061, "restart", true), (1061, "block", false)]
    {
        let observed = Example { now_s, on_fail, ..FAILED }.observe();
        let clears = observed.demands.iter().any(|demand| matches!(demand, Demand::ClearFailures { .. }));
        assert_eq!([!web(&observed).failed, observed.reached_thresholds.is_empty(), clears], [expired; 3]);
    }
    assert_eq!(FAILED.observe().recheck.time_s(), Some(1061));
}

#[test]
fn the_message_about_a_timeout_has_its_reason_and_time() {
    let observed =
        Example { result: "op-status='2' rc-code='1' exit-reason='slow disk'", ..FAILED }.observe();
    let text = &observed.messages.iter().find(|message| message.topic == Topic::FailedAction).unwrap().text;
    assert!(
        text.to_lowercase()
            .starts_with("unexpected result (timed out: slow disk) was recorded for monitor of web on a at "),
        "{text}"
    );
    assert!(text.contains("00:16:40"), "{text}");
}
