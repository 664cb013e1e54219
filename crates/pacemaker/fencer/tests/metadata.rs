//! The metadata of an agent says how to pass the target, and whether it can reboot.

use base::NodeId;
use fencer::End;

use crate::common::Cluster;

#[test]
fn an_agent_that_is_always_slow_to_print_its_metadata_becomes_usable() {
    let mut c = Cluster::new(2, Box::new(|_, _| Some((End::Exited(0), 20))));
    c.metadata_ms = 15_000;
    c.configure(&[("power", &[("pcmk_host_list", "n2")])], "");
    c.run(60_000);

    c.fence(NodeId(1), "dc", "n2", "reboot", 60);
    c.run(1_000);

    let (.., run, _) = c.ended.last().unwrap();
    assert_eq!(run.action, "reboot");
    assert!(run.input.contains(&("plug".into(), "n2".into())), "{:?}", run.input);
}

/// The second node receives the pending entry while it reads the metadata, and the result right afterwards.
#[test]
fn a_history_that_arrives_during_a_metadata_call_does_not_revive_a_failed_fencing() {
    const DEVICES: &[(&str, &[(&str, &str)])] = &[("power", &[("pcmk_host_list", "n4")])];
    let mut c = Cluster::new(4, Box::new(|_, _| Some((End::Exited(1), 500))));
    c.configure(DEVICES, "");
    for id in 2..=4 {
        c.lose(NodeId(id));
    }
    c.fence(NodeId(1), "dc", "n4", "reboot", 60);

    c.join(NodeId(2));
    c.metadata_ms = 4_000;
    c.configure(DEVICES, "");
    c.join(NodeId(3));
    assert_eq!(c.nodes[&NodeId(2)].core.pending_targets().count(), 1);
    c.run(10_000);

    assert_eq!(c.heard(NodeId(1), "n4"), [false]);
    assert_eq!(c.nodes[&NodeId(2)].core.pending_targets().next(), None);
}
