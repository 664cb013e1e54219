//! What histories mean for nodes and fail counts. Pacemaker 3.0 agrees, at least for one order of the status section.

use xml::Document;

use crate::{ClusterState, Schedule, Settings};

/// The digest of an empty set of parameters. A recurring operation has another, which includes its timeout.
const NO_PARAMETERS: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

/// An operation, its interval in seconds, its execution status and its exit status.
type Outcome = (&'static str, u32, u8, u8);

const STARTED: Outcome = ("start", 0, 0, 0);
const CRASHED: Outcome = ("monitor", 10, 0, 7);

fn agent(id: &str) -> String {
    let kind = if id == "remote" { id } else { "Dummy" };
    format!("id='{id}' class='ocf' provider='pacemaker' type='{kind}'")
}

fn history(id: &str, outcomes: &[Outcome]) -> String {
    let mut records = String::new();
    for (call, (task, interval_s, status, exit)) in outcomes.iter().enumerate() {
        records += &format!(
            "<lrm_rsc_op id='{id}_{call}' operation='{task}' interval='{}' call-id='{call}' op-status='{status}' \
             rc-code='{exit}' transition-key='1:1:0:dc' op-digest='{NO_PARAMETERS}'/>",
            interval_s * 1000
        );
    }
    format!("<lrm_resource {}>{records}</lrm_resource>", agent(id))
}

fn node(name: &str, attributes: &[(&str, &str)], histories: &[String]) -> String {
    let pairs: String = attributes
        .iter()
        .map(|(name, value)| format!("<nvpair id='p' name='{name}' value='{value}'/>"))
        .collect();
    format!(
        "<node_state id='{name}' uname='{name}' in_ccm='true' crmd='online' join='member' expected='member'>\
         <transient_attributes><instance_attributes id='s'>{pairs}</instance_attributes></transient_attributes>\
         <lrm><lrm_resources>{}</lrm_resources></lrm></node_state>",
        histories.concat()
    )
}

/// A cluster with fencing, the nodes `n1`, `n2` and `remote`, and the resource `a`.
fn schedule(nodes: &[String]) -> Schedule {
    let monitor = "<operations><op id='m' name='monitor' interval='10s'/></operations>";
    let resources = ["remote", "a"].map(|id| format!("<primitive {}>{monitor}</primitive>", agent(id)));
    let text = format!(
        "<cib validate-with='pacemaker-4.0' have-quorum='1'><configuration><crm_config/><nodes>\
         <node id='n1' uname='n1'/><node id='n2' uname='n2'/></nodes><resources>{}\
         <primitive id='device' class='stonith' type='fence_x'/></resources><constraints/></configuration>\
         <status>{}</status></cib>",
        resources.concat(),
        nodes.concat()
    );
    Schedule::of(ClusterState::read(Document::parse(&text).unwrap(), &Settings::default()))
}

fn fenced(schedule: &Schedule) -> Vec<&str> {
    let nodes = schedule.state.config.nodes.indices().filter(|node| schedule.plan.access(*node).is_fenced());
    nodes.map(|node| schedule.state.node_name(node)).collect()
}

fn has(schedule: &Schedule, label: &str) -> bool {
    schedule.graph.actions.indices().any(|action| schedule.label(action) == label)
}

#[test]
fn a_connection_that_fails_on_a_faulty_host_has_only_the_host_fenced() {
    for (exit, expected) in [(0, "remote"), (1, "n1")] {
        let histories = [history("remote", &[STARTED, CRASHED]), history("a", &[("stop", 0, 0, exit)])];
        let nodes = [node("n1", &[], &histories), node("n2", &[], &[]), node("remote", &[], &[])];
        assert_eq!(fenced(&schedule(&nodes)), [expected]);
    }
}

#[test]
fn the_absence_of_a_resource_in_maintenance_has_no_node_fenced() {
    for (exit, expected) in [(7, &[][..]), (1, &["n1"])] {
        let nodes = [
            node("n1", &[], &[history("a", &[("stop", 0, 0, exit)])]),
            node("n2", &[("maintenance", "true")], &[history("a", &[STARTED])]),
            node("remote", &[], &[]),
        ];
        assert_eq!(fenced(&schedule(&nodes)), expected);
    }
}

#[test]
fn nothing_starts_on_an_unknown_remote_node_that_does_not_answer() {
    let schedule =
        schedule(&[node("n1", &[], &[history("remote", &[("start", 0, 0, 1)])]), node("n2", &[], &[])]);
    assert_eq!(fenced(&schedule), ["remote"]);
    assert!(!has(&schedule, "a_start_0 remote"));
}

/// Pacemaker also restarts the connection after the recovery, for as long as the failure is recorded.
#[test]
fn an_undelivered_operation_restarts_the_connection_once() {
    let undelivered = ("monitor", 10, 8, 1);
    for (outcomes, restarts) in [([STARTED, undelivered], true), ([undelivered, STARTED], false)] {
        let nodes = [
            node("n1", &[], &[history("remote", &[STARTED])]),
            node("n2", &[("standby", "on")], &[]),
            node("remote", &[], &[history("a", &outcomes)]),
        ];
        let schedule = schedule(&nodes);
        assert_eq!(has(&schedule, "remote_stop_0 n1"), restarts);
        assert!(fenced(&schedule).is_empty());
    }
}

#[test]
fn a_changed_monitor_clears_a_fail_count_that_still_applies_meanwhile() {
    let histories = [history("a", &[STARTED, ("monitor", 10, 0, 0)])];
    let schedule =
        schedule(&[node("n1", &[("fail-count-a#start_0", "INFINITY")], &histories), node("n2", &[], &[])]);
    assert!(has(&schedule, "a_clear_failcount_0 n1"));
    assert!(has(&schedule, "a_stop_0 n1"));
}

#[test]
fn irrelevant_and_damaged_records_cause_no_recovery() {
    let has_failure = |schedule: &Schedule| {
        let state = &schedule.state;
        state.config.resources.indices().any(|resource| state.resource_state(resource).failed)
    };
    for outcome in [CRASHED, ("asyncmon", 0, 0, 1)] {
        assert!(has_failure(&schedule(&[node("n1", &[], &[history("a", &[STARTED, outcome])])])));
    }

    let cancelled = ("monitor", 10, 1, 1);
    let unknown_status = ("monitor", 10, 12, 1);
    for (outcome, errors) in [(("notify", 0, 0, 1), 0), (cancelled, 0), (unknown_status, 1)] {
        let schedule = schedule(&[node("n1", &[], &[history("a", &[STARTED, outcome])])]);
        assert!(!has_failure(&schedule), "{outcome:?}");

        let messages = schedule.state.observed.messages.iter().map(|message| message.text.as_str());
        let ignored = ["Ignoring resource history entry a_1 with invalid op-status"];
        assert_eq!(messages.collect::<Vec<_>>(), ignored[..errors], "{outcome:?}");
    }
}
