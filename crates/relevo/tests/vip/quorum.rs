//! Virtual IPs in a partition without quorum.

use super::has;
use crate::common::{Cluster, PASSWORD, machines};

const IP: &str = "172.31.0.100";
/// An address with `--quorum`.
const BOUND: &str = "172.31.0.101";
const NODES: [&str; 4] = ["nodo1", "nodo2", "nodo3", "nodo4"];
const BLOCK_FIRST_HALF: &str = "nft 'add table inet f; add chain inet f i { type filter hook input priority 0; }; \
                                add rule inet f i ip saddr { 172.31.0.11, 172.31.0.12 } meta l4proto udp drop'";

fn holders(c: &Cluster, ip: &str) -> Vec<&'static str> {
    NODES.into_iter().filter(|node| has(c, node, ip)).collect()
}

fn await_listed_on(c: &Cluster, partition: &[&str], text: &str, count: usize) {
    let node = partition[0];
    c.until(&format!("{node} lists '{text}' {count} times"), |c| {
        c.run(node, "relevo vip").1.matches(text).count() == count
    });
    c.settle_on(partition);
}

#[test]
fn four_nodes_serve_without_quorum_and_end_with_the_first_holder() {
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = machines("vip-quorum", 4) else { return };
    c.everywhere(&format!("echo hacluster:{PASSWORD} | chpasswd"));
    let named: String = (1..=4).map(|n| format!(" nodo{n} addr=172.31.0.1{n}")).collect();
    c.until("pcsd answers", |c| {
        c.run("nodo1", &format!("pcs host auth{named} -u hacluster -p {PASSWORD}")).0 == 0
    });

    let add = format!("relevo vip add {IP} --on-gain 'touch /run/gained' --yes");
    let plan = c.ok("nodo1", &format!("{add} --nodes {}", NODES.join(",")));
    assert!(plan.contains("can both hold the address; --quorum"), "{plan}");
    c.until("the automatic timeout applies", |c| {
        c.run("nodo1", "relevo failover-time").1.contains("(shortened")
    });
    c.ok("nodo1", "pcs cluster config update totem token=4000 token_coefficient=0 consensus=2000");
    c.ok("nodo1", "relevo vip move vip nodo2");
    c.ok("nodo1", &format!("relevo vip add {BOUND} --id bound --quorum --yes"));
    assert!(c.ok("nodo1", &format!("relevo vip add {BOUND}")).contains("nothing to change"));

    // Each half of a split serves, and the first holder is not disturbed by the merge.
    for node in ["nodo3", "nodo4"] {
        c.ok(node, BLOCK_FIRST_HALF);
    }
    c.until("both halves hold the address", |c| holders(c, IP).len() == 2 && holders(c, BOUND).is_empty());
    for node in ["nodo3", "nodo4"] {
        c.ok(node, "nft delete table inet f");
    }
    await_listed_on(&c, &NODES, ": healthy", 8);
    assert_eq!((holders(&c, IP), holders(&c, BOUND).len()), (vec!["nodo2"], 1));
    c.ok("nodo1", "relevo vip remove bound");

    // Two nodes that start without contact to the holder leave the address alone, although they meet each other.
    c.ok("nodo1", "pcs cluster stop nodo3 nodo4 --force");
    for node in ["nodo3", "nodo4"] {
        c.ok(node, BLOCK_FIRST_HALF);
    }
    c.ok("nodo1", "pcs cluster start nodo3 nodo4");
    await_listed_on(&c, &NODES[2..], &format!("serves {IP}"), 2);
    assert_eq!(holders(&c, IP), ["nodo2"]);

    // The last node serves after its own boot, and reports no outage.
    for node in NODES {
        c.lab.kill(node).unwrap();
    }
    c.lab.boot("nodo4").unwrap();
    c.until("nodo4 serves alone", |c| has(c, "nodo4", IP) && c.run("nodo4", "test -e /run/gained").0 == 0);
    c.until("the health is degraded", |c| c.run("nodo4", "relevo status --check").1.contains("degraded"));
    c.ok("nodo4", "curl -skf --noproxy '*' https://localhost:2224/healthz");

    // A virtual IP of release 0.4.0 has no setting for the rule.
    c.ok("nodo4", "pcs resource meta vip requires= && pcs resource meta vip-hook requires=");
    c.until("the address stops", |c| !has(c, "nodo4", IP));
    let (_, found) = c.run("nodo4", "relevo doctor --local");
    let command = found.lines().find(|line| line.ends_with("--no-quorum")).expect(&found);
    c.ok("nodo4", &format!("{command} --yes"));
    assert!(has(&c, "nodo4", IP));
}
