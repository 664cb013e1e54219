//! Many nodes that respond only once all of them have the request, so that a command which contacts them one by one times
//! out.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Barrier};

use admin::Paths;

use crate::Desk;
use crate::mock_pcsd::{Node, listen, usual};

const NODES: usize = 32;

struct Nodes {
    all: Barrier,
    all_but_the_first: Barrier,
    connections: AtomicUsize,
    calls: AtomicUsize,
    reloads: AtomicUsize,
}

impl Node for Arc<Nodes> {
    fn accepts(&self) -> bool {
        self.connections.fetch_add(1, Ordering::Relaxed);
        true
    }

    fn answer(&self, call: &str, _: &str) -> (u16, String) {
        self.calls.fetch_add(1, Ordering::Relaxed);
        match call {
            "reload_corosync_conf" => _ = self.reloads.fetch_add(1, Ordering::Relaxed),
            "get_quorum_info" => _ = self.all_but_the_first.wait(),
            _ => _ = self.all.wait(),
        }
        (200, usual(call))
    }
}

pub fn nodes_are_called_in_parallel(desk: &Desk) {
    let nodes = Arc::new(Nodes {
        all: Barrier::new(NODES),
        all_but_the_first: Barrier::new(NODES - 1),
        connections: AtomicUsize::new(0),
        calls: AtomicUsize::new(0),
        reloads: AtomicUsize::new(0),
    });
    let (mut known, mut members) = (String::new(), String::new());
    for number in 1..=NODES {
        known += &format!(" n{number} addr={}", listen(desk, nodes.clone()));
        members += &format!(" n{number} addr=127.0.0.{number}");
    }
    let own = desk.folder.join("many");
    std::fs::create_dir_all(&own).unwrap();
    let conf = own.join("corosync.conf");
    let paths =
        Paths { corosync_conf: conf.clone(), known_hosts: own.join("known-hosts"), ..Paths::default() };
    // Returns the number of requests per node.
    let rounds = |line: String| {
        let words: Vec<String> =
            format!("{line} --request-timeout=20").split(' ').map(str::to_string).collect();
        let mut said = pcs::report::Kept::default();
        assert_eq!(pcs::run(&words, paths.clone(), &mut said), 0, "{line}\n{said:?}");
        nodes.calls.swap(0, Ordering::Relaxed) / NODES
    };
    assert_eq!(rounds(format!("host auth{known} -u hacluster -p x")), 1);
    assert_eq!(rounds(format!("cluster setup c{members} --enable --start")), 8);
    rounds(format!("cluster setup c{members} --corosync_conf={}", conf.display()));
    // The cluster is stopped: one node is asked to reload, and then all others are asked in parallel whether they are
    // running.
    assert_eq!(rounds("cluster config update totem token=4000".into()), 3);
    assert_eq!(nodes.reloads.load(Ordering::Relaxed), 1);
    let connections = nodes.connections.load(Ordering::Relaxed);
    assert!(connections <= 3 * NODES, "{connections} connections: more than one for each command and node");
}
