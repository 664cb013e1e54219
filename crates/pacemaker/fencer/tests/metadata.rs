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
