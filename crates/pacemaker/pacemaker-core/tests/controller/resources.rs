//! Agent parameters, and the handling of slow actions.

use base::NodeId;
use pacemaker_core::{Group, Input};

use super::cluster::{Call, Cluster, configuration};
use super::{MONITOR, on_n2, primitive, request};

const NEW_KEY: &str = "<nvpair id='A-key' name='key' value='new'/>";

fn keys(cluster: &Cluster) -> Vec<String> {
    let told = |call: &Call| format!("{} {}", call.label(), call.parameter("key").unwrap());
    cluster.calls.iter().filter(|call| call.node == NodeId(2)).map(told).collect()
}

#[test]
fn only_a_stop_gets_the_parameters_of_the_start() {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", MONITOR)));
    cluster.modify("resources", NEW_KEY);
    assert_eq!(keys(&cluster), ["stop old", "start new", "monitor new"]);
}

#[test]
fn a_parameter_changed_in_maintenance_mode_restarts_nothing_after_a_refresh() {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", MONITOR)));
    cluster.set_option("maintenance-mode", "true");
    cluster.modify("resources", NEW_KEY);
    cluster.hear(NodeId(2), NodeId(1), &request("lrm_delete"));
    cluster.set_option("maintenance-mode", "false");
    assert_eq!(keys(&cluster), ["probe new", "monitor new"]);
}

#[test]
fn a_cleanup_forgets_a_wrong_parameter() {
    let mut cluster = Cluster::new(&on_n2("", &primitive("A", "")));
    cluster.script =
        |call| ((call.parameter("key") == Some("old") && call.label() != "probe").then_some(6), 0);
    cluster.form(&[NodeId(1), NodeId(2), NodeId(3)]);
    cluster.wait(1_000);
    cluster.modify("resources", NEW_KEY);
    cluster.hear(NodeId(2), NodeId(1), &request("lrm_delete"));
    assert_eq!(keys(&cluster)[..4], ["probe old", "start old", "stop old", "probe new"]);
}

#[test]
fn a_cleanup_that_arrives_in_two_steps_probes_before_it_starts() {
    let mut cluster = Cluster::new(&on_n2("", &primitive("A", "")));
    cluster.script = |call| ((call.node == NodeId(2) && call.label() == "start").then_some(1), 0);
    cluster.form(&[NodeId(1), NodeId(2), NodeId(3)]);
    cluster.wait(1_000);
    cluster.script = |_| (None, 0);
    cluster.calls.clear();
    let content =
        xml::Document::parse("<m t='attrd' task='clear-failure' attr_resource='A' attr_host='n2'/>").unwrap();
    for node in 1..=3 {
        let (group, from, content) = (Group::Attributes, "n3".into(), content.clone());
        cluster.tell(NodeId(node), Input::Message { group, node: NodeId(3), from, content });
    }
    cluster.wait(100);
    cluster.hear(NodeId(2), NodeId(3), &request("lrm_delete"));
    assert_eq!(cluster.labels(NodeId(2)), ["probe", "start"]);
}

#[test]
fn a_resource_that_was_only_found_running_is_stopped_with_the_configured_parameters() {
    for (kind, stop) in [("Service", "stop new"), ("IPaddr2", "stop old")] {
        let mut cluster = Cluster::running(&on_n2("", &primitive("A", "").replace("Service", kind)));
        cluster.hear(NodeId(2), NodeId(1), &request("lrm_delete"));
        cluster.modify("resources", NEW_KEY);
        assert_eq!(keys(&cluster), ["probe old", stop, "start new"]);
    }
}

#[test]
fn a_resource_with_a_new_agent_is_probed_before_it_starts() {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", MONITOR)));
    cluster.modify("resources", "<primitive id='A' type='Other'/>");
    assert_eq!(cluster.labels(NodeId(2)), ["stop", "probe", "start"]);
    assert_eq!(cluster.state(NodeId(1)), "S_IDLE");
}

#[test]
fn a_stop_that_a_hung_node_never_reports_has_failed() {
    let device = "<primitive id='power' class='stonith' type='fence_test'><meta_attributes id='off'>\
                  <nvpair id='role' name='target-role' value='Stopped'/></meta_attributes></primitive>";
    let mut cluster = Cluster::running(&on_n2("", &(primitive("A", "") + device)));
    cluster.set_option("stonith-enabled", "true");
    cluster.hung.insert(NodeId(2));
    cluster.modify("resources", NEW_KEY);
    cluster.wait(79_000);
    assert!(!cluster.has_noted(NodeId(1), "Requesting fencing"));
    cluster.wait(2_000);
    assert!(cluster.cib(NodeId(1)).contains("Controller on n2 did not return result in time"));
    assert!(cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n2"));
}

#[test]
fn a_start_delay_extends_the_deadline_and_is_shown_as_pending() {
    let start = "<op id='start' name='start' interval='0' start-delay='100s'/>";
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", start)));
    assert!(cluster.cib(NodeId(1)).contains("op-status=\"-1\""));
    cluster.wait(300_000);
    assert_eq!(cluster.labels(NodeId(2)), ["start"]);
    assert!(!cluster.cib(NodeId(1)).contains("last_failure"));
}

#[test]
fn alerts_tell_of_cancelled_monitors_and_simulated_failures() {
    let alerts = "<alerts><alert id='alert' path='/alert'/></alerts>";
    let mut cluster = Cluster::running(&(on_n2("", &primitive("A", MONITOR)) + alerts));
    cluster.hear(NodeId(2), NodeId(1), &request("lrm_fail"));
    let alerts = cluster.notes.iter().filter(|(node, note)| *node == NodeId(2) && note.starts_with("Alert"));
    let found: Vec<&str> = alerts
        .filter_map(|(_, note)| ["asyncmon", "Cancelled"].into_iter().find(|word| note.contains(word)))
        .collect();
    assert_eq!(found, ["asyncmon", "Cancelled"]);
}

#[test]
fn a_timeout_has_the_exit_reason_of_upstream() {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", MONITOR)));
    cluster.script = |call| (None, if call.label() == "monitor" { 99_000 } else { 0 });
    cluster.wait(31_000);
    assert!(cluster.cib(NodeId(1)).contains("Resource agent did not complete within 20s"));
}

#[test]
fn node_entries_follow_changed_ids_and_names() {
    let node = |(id, name): &(u32, &str)| format!("<node id='{id}' uname='{name}'/>");
    for old in [
        [(11, "n1"), (12, "n2"), (13, "n3")],
        [(2, "n1"), (3, "n2"), (1, "n3")],
        [(1, "a"), (2, "b"), (3, "c")],
    ] {
        // The third node stays away, and needs its entry for startup fencing.
        let nodes: String = old.iter().map(node).collect();
        let mut cluster = Cluster::new(&configuration("", &nodes, &primitive("A", ""), ""));
        cluster.form(&[NodeId(1), NodeId(2)]);
        cluster.wait(30_000);
        let cib = xml::Document::parse(&cluster.cib(NodeId(2))).unwrap();
        let entries = cib.root_element().path(&["configuration", "nodes"]).unwrap().children();
        let mut found: Vec<_> =
            entries.map(|node| (node.attr("id").unwrap(), node.attr("uname").unwrap())).collect();
        found.sort_unstable();
        assert_eq!(found, [("1", "n1"), ("2", "n2"), ("3", "n3")], "{old:?}");
        assert_eq!(cluster.labels(NodeId(1)), ["probe", "start"], "{old:?}");
    }
}

#[test]
fn the_log_names_the_action_that_holds_up_scheduling() {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", "")));
    cluster.script = |_| (None, 10_000);
    cluster.set_option("stop-all-resources", "true");
    cluster.wait(2_000);
    assert!(!cluster.has_noted(NodeId(1), "Scheduling waits"));

    cluster.set_option("stop-all-resources", "false");
    cluster.wait(2_000);
    assert!(cluster.has_noted(NodeId(1), "Scheduling waits for the stop of A on n2"));
}

/// A cluster that has just got an unmanaged fence device, and has asked its agent for metadata.
fn with_new_device() -> Cluster {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", MONITOR)));
    cluster.modify(
        "resources",
        "<primitive id='x' class='stonith' type='fence_x'>\
         <meta_attributes id='x-m'><nvpair id='x-r' name='is-managed' value='false'/></meta_attributes></primitive>",
    );
    assert_eq!(cluster.fence_runs.len(), 3);
    cluster
}

#[test]
fn a_probe_records_a_fence_agent_that_is_found_missing_a_moment_later() {
    let mut cluster = with_new_device();
    cluster.wait(100);

    for (node, run) in cluster.fence_runs.clone() {
        let end = fencer::End::NotInstalled("fence_x is not installed".into());
        let ended = fencer::Ended { end, pid: 0, output: String::new(), errors: String::new() };
        cluster.tell(node, Input::FenceAgentEnd { run, ended });
    }
    cluster.wait(100);

    assert_eq!(cluster.cib(NodeId(1)).matches("exit-reason=\"fence_x is not installed\"").count(), 3);
}

#[test]
fn a_fence_agent_that_hangs_does_not_hold_up_the_probe() {
    let mut cluster = with_new_device();
    cluster.wait(2_000);

    let cib = cluster.cib(NodeId(1));
    let is_stopped = |record: &&str| record.contains("\"x_monitor_0\"") && record.contains("rc-code=\"7\"");
    assert_eq!(cib.split('<').filter(is_stopped).count(), 3, "{cib}");
}
