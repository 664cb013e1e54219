//! A node counts as unfenced only when every device that provides unfencing has unfenced it.

use crate::common::Cluster;
use base::NodeId;
use fencer::{Configuration, End, Registration};

/// Unfences n4 from three nodes with one device each. Devices named `disk…` provide unfencing, and `disk-bad` fails. Returns
/// the result and the devices whose "on" succeeded.
fn unfence(devices: [&str; 3]) -> (Vec<bool>, Vec<String>) {
    let is_bad = |run: &fencer::Run| run.device.as_deref() == Some("disk-bad");
    let mut c = Cluster::new(4, Box::new(move |_, run| Some((End::Exited(is_bad(run).into()), 20))));
    for (node, id) in (1..).zip(devices) {
        let device = Registration {
            id: id.into(),
            agent: "fence_x".into(),
            namespace: None,
            unfences: id.starts_with("disk"),
            parameters: [("pcmk_host_list".to_string(), "n4".to_string())].into_iter().collect(),
        };
        // As after `pcs stonith meta ID provides=unfencing`: the device was known without it.
        for device in [Registration { unfences: false, ..device.clone() }, device] {
            let (now, configuration) =
                (c.now(), Configuration { devices: vec![device], ..Configuration::default() });
            c.nodes.get_mut(&NodeId(node)).unwrap().core.handle_configuration(now, configuration);
        }
    }
    c.run(200);
    // A device that has answered lately is preferred, and the first node answers first.
    c.ask_as_executor("st_execute", &format!("<x st_device_id='{}' st_device_action='list'/>", devices[0]));
    c.fence(NodeId(1), "dc", "n4", "on", 60);
    c.run(10_000);
    let done = c.ended.iter().filter(|(.., run, end)| run.action == "on" && *end == End::Exited(0));
    (c.heard(NodeId(1), "n4"), done.filter_map(|(.., run, _)| run.device.clone()).collect())
}

#[test]
fn a_power_switch_does_not_stand_in_for_a_disk() {
    assert_eq!(unfence(["power", "power", "disk"]), (vec![true], vec!["disk".into()]));
    assert_eq!(unfence(["power", "disk-bad", "power"]).0, [false]);
}

#[test]
fn disks_of_several_nodes_all_take_part() {
    assert_eq!(unfence(["disk-a", "disk-a", "disk-b"]), (vec![true], vec!["disk-a".into(), "disk-b".into()]));
    assert_eq!(unfence(["disk-a", "disk-bad", "power"]).0, [false]);
}

#[test]
fn without_disks_one_power_switch_is_enough() {
    assert_eq!(unfence(["power", "power", "other"]), (vec![true], vec!["power".into()]));
}
