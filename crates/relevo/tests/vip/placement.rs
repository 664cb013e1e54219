//! Preferences, moves by hand, and the same setup on each host.

use super::{NODES, has};
use crate::common::{Cluster, PASSWORD, machines};

const IP: &str = "172.31.0.100";
const ALL: [&str; 3] = ["nodo1", "nodo2", "nodo3"];

fn await_only_on(c: &Cluster, holder: &str) {
    c.until(&format!("the address is on {holder}"), |c| {
        ALL.iter().all(|node| has(c, node, IP) == (*node == holder))
    });
}

#[test]
fn hosts_that_run_the_same_setup_at_once_get_one_cluster_that_follows_its_preferences() {
    let Some(c) = machines("vip-at-once", 3) else { return };
    for node in ALL {
        c.ok(node, &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    let auth = format!("pcs host auth nodo1 nodo2 nodo3 -u hacluster -p {PASSWORD}");
    for node in NODES {
        c.until("pcsd answers", |c| c.run(node, &auth).0 == 0);
    }

    let add = format!("relevo vip add {IP} --prefer nodo1,nodo3,nodo2 --yes");
    let setup = format!("{add} --nodes nodo1,nodo2,nodo3 --check 'test ! -e /run/sick'");
    let outputs = std::thread::scope(|scope| {
        NODES.map(|node| scope.spawn(|| c.ok(node, &setup))).map(|run| run.join().unwrap())
    });
    assert_eq!(outputs.iter().filter(|text| text.contains("nothing to change")).count(), 1, "{outputs:?}");
    c.ok("nodo1", &format!("pcs cluster config update {}", super::PATIENT));
    await_only_on(&c, "nodo1");

    c.ok("nodo1", "touch /run/sick");
    await_only_on(&c, "nodo3");
    c.ok("nodo1", "rm /run/sick");
    await_only_on(&c, "nodo1");

    c.change("nodo1", "relevo vip move vip nodo2");
    assert!(has(&c, "nodo2", IP));
    assert!(c.run("nodo1", "relevo status").1.contains("relevo vip move vip --undo"));
    c.ok("nodo2", "touch /run/sick");
    await_only_on(&c, "nodo1");
    c.ok("nodo1", "relevo vip move vip nodo3 && relevo vip move --undo");
    await_only_on(&c, "nodo1");
    assert!(!c.run("nodo1", "relevo status").1.contains("--undo"));

    let plan = c.ok("nodo1", &format!("{add} --dry-run"));
    assert!(plan.contains("Remove the check test '!' -e /run/sick (vip)."), "{plan}");
    assert!(!plan.contains("has no fencing"), "{plan}");
}
