//! Failure detection on live nodes, and faults of the host's network and disk that must not cause an outage.

use std::thread::sleep;
use std::time::Duration;

use crate::common::{Cluster, cluster_over, machines};

const NODES: [&str; 2] = ["nodo1", "nodo2"];

fn wait_for_timeout(c: &Cluster, token_ms: u64, reason: &str) {
    c.until(&format!("the token timeout is {token_ms} ms ({reason})"), |c| {
        NODES.iter().all(|node| {
            let answer = c.run(node, "relevo failover-time --output-as=json").1;
            let answer: serde_json::Value = serde_json::from_str(&answer).unwrap_or_default();
            answer["detection"]["token_ms"] == token_ms && answer["detection"]["reason"] == reason
        })
    });
}

#[test]
fn the_short_timeouts_end_with_the_first_resource_that_is_not_a_virtual_ip() {
    let Some(c) = cluster_over("timeouts", 2, "") else { return };
    wait_for_timeout(&c, 2_500, "virtual-ips-only");
    c.ok("nodo1", "pcs resource create app ocf:pacemaker:Dummy");
    wait_for_timeout(&c, 3_000, "default");

    let ring = c.ring("nodo1");
    let lasted = c.lab.interrupt("nodo2", lab::Outage::Freeze, Duration::from_millis(1_700)).unwrap();
    c.until("the stall is reported", |c| {
        c.ok("nodo1", "relevo failover-time").contains("has seen a stall of")
    });
    assert!(c.run("nodo2", "relevo doctor --local").1.contains("has seen a stall of"));
    // The token timeout is 3 s, and the token may have been under way when the stall began.
    if crate::common::is_brief(lasted, Duration::from_millis(2_700)) {
        assert_eq!(c.ring("nodo1"), ring, "after a stall of {lasted:?}");
    }

    c.ok("nodo1", "pcs resource delete app");
    wait_for_timeout(&c, 2_500, "virtual-ips-only");
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    wait_for_timeout(&c, 3_000, "default");
    c.ok("nodo1", "pcs cluster config update totem token=500");
    wait_for_timeout(&c, 500, "configured");
}

/// The kernel's own retry would make a loss of carrier for 2 s outlast the automatic timeout.
#[test]
fn address_resolution_starts_again_when_the_carrier_returns() {
    let Some(c) = cluster_over("carrier", 2, "") else { return };
    wait_for_timeout(&c, 2_500, "virtual-ips-only");
    c.ok("nodo2", "echo 600000 >/proc/sys/net/ipv4/neigh/eth0/retrans_time_ms");
    c.lab.cut("nodo2").unwrap();
    c.until("the carrier is lost", |c| c.ok("nodo2", "ip link show eth0").contains("NO-CARRIER"));
    // No host of the lab has this address, so no answer can complete the entry.
    c.ok("nodo2", "bash -c 'echo >/dev/udp/172.31.0.77/9'");
    let is_waiting = |c: &Cluster| c.ok("nodo2", "ip neigh show 172.31.0.77").contains("INCOMPLETE");
    assert!(is_waiting(&c));
    c.lab.heal("nodo2").unwrap();
    c.until("the lost request is no longer waited for", |c| !is_waiting(c));
}

/// A router or a firewall may answer "host unreachable" or "port unreachable" for a moment.
#[test]
fn an_unreachable_host_gets_the_whole_token_timeout() {
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = cluster_over("unreachable", 2, "totem token=10000") else { return };
    let ring = c.ring("nodo1");
    for answer in ["host-unreachable", "port-unreachable"] {
        let rules = format!(
            "add table inet t; add chain inet t c {{ type filter hook input priority 0; }}; \
             add rule inet t c udp dport 5405 reject with icmp type {answer}"
        );
        c.ok("nodo2", &format!("nft '{rules}' && sleep 2 && nft delete table inet t"));
        sleep(Duration::from_secs(1));
    }
    assert_eq!(c.ring("nodo1"), ring);
}

#[test]
fn a_network_restart_does_not_ban_the_virtual_ip_and_a_full_disk_does_not_prevent_failover() {
    let Some(c) = cluster_over("restart", 2, "") else { return };
    let address = |node: &str| format!("ip addr add 10.1.0.{}/24 dev eth1", &node[4..]);
    for node in NODES {
        c.ok(node, "ip link add eth1 type veth peer name far && ip link set eth1 up && ip link set far up");
        c.ok(node, &address(node));
    }
    c.ok(
        "nodo1",
        "pcs resource create second IPaddr2 ip=10.1.0.100 cidr_netmask=24 op monitor interval=60s --wait",
    );
    let has_it = |c: &Cluster| NODES.iter().any(|node| c.run(node, "ip -o addr").1.contains(" 10.1.0.100/"));
    for node in NODES {
        c.ok(node, &format!("ip addr flush dev eth1; sleep 1; {}", address(node)));
        c.until("the virtual IP is back", has_it);
    }
    assert!(!c.ok("nodo1", "crm_mon -1 --failcounts").contains("fail-count=1000000"), "{}", c.state());

    let (active, other) = c.active_and_other();
    let fill = "cp -a /var/lib/corosync /run/state && mount -t tmpfs -o size=64k disk /var/lib/corosync && \
                cp -a /run/state/. /var/lib/corosync && ! cat /dev/zero > /var/lib/corosync/fill";
    c.ok(&other, fill);
    let stored = || c.ok(&other, "cat /var/lib/corosync/ringid_* | od -An -tx1");
    let before = stored();
    c.lab.kill(&active).unwrap();
    c.until("the other node takes over", |c| c.has_address(&other));
    assert_ne!(stored(), before);
}

#[test]
fn a_ring_forms_on_link_local_addresses_even_if_one_comes_late() {
    let Some(c) = machines("link-local", 2) else { return };
    let node =
        |n| format!("node {{\n ring0_addr: fe80::1{n}%eth0\n name: nodo{n}.example.com\n nodeid: {n}\n}}\n");
    let conf = format!(
        "totem {{\n version: 2\n cluster_name: c\n}}\nnodelist {{\n{}{}}}\nquorum {{\n provider: corosync_votequorum\n}}\n",
        node(1),
        node(2)
    );
    c.ok("nodo1", "ip addr add fe80::11/64 dev eth0 nodad");
    for node in NODES {
        c.ok(node, &format!("mkdir -p /etc/corosync && echo '{conf}' > /etc/corosync/corosync.conf"));
        c.ok(node, "systemctl start corosync");
    }
    assert!(c.ok("nodo2", "corosync -t").contains("fe80::12 is not configured on this host"));
    c.ok("nodo2", "ip addr add fe80::12/64 dev eth0 nodad");
    c.until("both are members", |c| c.run("nodo1", "corosync-quorumtool").0 == 0);
    assert!(c.ok("nodo1", "corosync-cfgtool -s").contains("= fe80::11%eth0"));
}

#[test]
fn a_full_dev_shm_does_not_end_the_connection_to_corosync() {
    let Some(c) = cluster_over("full-shm", 2, "totem token=10000") else { return };
    c.ok("nodo2", "mount -o remount,size=32m /dev/shm && ! cat /dev/zero > /dev/shm/fill");
    for _ in 0..8 {
        c.ok("nodo1", "crm_attribute --name note --update $(head -c 60000 /dev/urandom | base64 -w0)");
    }

    c.ok("nodo2", "rm /dev/shm/fill");
    c.ok("nodo2", "crm_attribute --name note --delete");
    assert!(
        !c.ok("nodo2", "cat /var/log/pacemaker/pacemaker.log").contains("Lost connection"),
        "{}",
        c.state()
    );
}
