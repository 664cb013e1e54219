//! The network watcher: faults that all nodes share, second holders, routes, and its own failure.

use super::{NEW_CLUSTER, NODES, PATIENT, UPLINK, await_listed, await_on, calls, has, on_both, web_hosts};
use crate::common::{Cluster, cluster_over};

const IP: &str = "172.31.0.101";
const WATCHERS: &str = "pgrep -f 'healthcheck [w]atch'";

#[test]
fn a_fault_moves_the_addresses_only_to_a_better_node() {
    let Some(c) = cluster_over("vip-shared", 2, PATIENT) else { return };
    let own_address = |verb: &str, node: &str| {
        c.ok(node, &format!("ip addr {verb} fd00::{}/64 dev eth0 nodad", node.trim_start_matches("nodo")))
    };
    on_both(&c, UPLINK);
    for node in NODES {
        own_address("add", node);
    }
    c.ok(
        "nodo1",
        &format!("relevo vip add {IP} fd00::100 --track-interface eth1 --yes && relevo vip move vip nodo1"),
    );

    own_address("del", "nodo1");
    await_on(&c, IP, "nodo2");
    own_address("del", "nodo2");
    await_listed(&c, "Warning: nodo", 2);
    assert!(has(&c, "nodo2", IP));
    assert_ne!(c.run("nodo1", "relevo status --check").0, 0);

    c.ok("nodo2", "ip link set far down");
    await_on(&c, IP, "nodo1");
    c.ok("nodo1", "ip link set far down");
    await_listed(&c, "eth1 is down", 2);
    await_listed(&c, "Warning: nodo", 2);
    assert!(has(&c, "nodo1", IP));

    c.ok("nodo1", "pcs node standby");
    await_on(&c, IP, "nodo2");
}

#[test]
fn an_address_that_no_node_can_have_does_not_disturb_the_others() {
    const IPV6: &str =
        "echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6 && ip addr add fd00::1/64 dev eth0 nodad";
    let Some(c) = cluster_over("vip-partial", 2, PATIENT) else { return };
    on_both(&c, &format!("{UPLINK} && {IPV6}"));
    c.ok("nodo1", &format!("relevo vip add fd00::100 {IP} 10.1.0.100 --yes && relevo vip move vip nodo1"));
    let before = calls(&c, "vip-address");

    for (count, node) in [(1, "nodo2"), (2, "nodo1")] {
        c.ok(node, "ip link del eth1 && echo 1 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6");
        await_listed(&c, "no address of its own in the network", count);
    }
    // The new monitor runs at once.
    c.ok("nodo1", "pcs resource update vip op monitor interval=1s");
    assert_eq!(calls(&c, "vip-address"), before);

    c.change("nodo1", "pcs node standby");
    await_on(&c, IP, "nodo2");

    c.ok("nodo2", &format!("{UPLINK} && {IPV6}"));
    await_on(&c, "fd00::100", "nodo2");
    await_on(&c, "10.1.0.100", "nodo2");
}

#[test]
fn one_watcher_restores_routes_and_reports_second_holders() {
    let Some(c) = cluster_over("vip-watcher", 2, PATIENT) else { return };
    on_both(&c, UPLINK);
    c.ok("nodo1", &format!("relevo vip add {IP} --prefer nodo1 --yes"));
    c.ok(
        "nodo1",
        "relevo vip add 10.1.0.100 --id far --route '198.51.100.0/24 via 10.1.0.9' --prefer nodo1 --yes",
    );
    await_on(&c, "10.1.0.100", "nodo1");
    assert_eq!(c.ok("nodo1", WATCHERS).lines().count(), 1);

    c.change("nodo1", "pcs resource op remove far-route monitor");
    for fault in
        ["ip route del 198.51.100.0/24", r"printf 'link set eth1 down\nlink set eth1 up\n' | ip -batch -"]
    {
        c.ok("nodo1", fault);
        c.until("the route is back without a monitor", |c| {
            c.ok("nodo1", "ip route").contains("198.51.100.0")
        });
    }

    c.ok("nodo1", &format!("kill -9 $({WATCHERS})"));
    c.ok("nodo2", &format!("attrd_updater -D -n far-link && ip addr add {IP}/16 dev eth0"));
    await_listed(&c, "although the cluster has not started it here", 1);
    await_listed(&c, "also answers for", 1);
    await_listed(&c, ": healthy", 4);
    let is_ok = |c: &Cluster| c.run("nodo1", "relevo status --check").0 == 0;
    assert!(!is_ok(&c));
    let advice = c.run("nodo2", "relevo doctor").1;
    assert!(advice.contains("remove it from every host except nodo1"), "{advice}");
    c.ok("nodo2", &format!("ip addr del {IP}/16 dev eth0"));
    c.until("the warnings end", is_ok);

    c.ok("nodo1", "relevo vip remove vip && relevo vip remove far");
    on_both(&c, &format!("! {WATCHERS}"));
}

#[test]
fn a_live_holder_keeps_its_address_after_a_split_and_when_its_peer_starts_alone() {
    let Some(c) = web_hosts("vip-alone") else { return };
    let plan = c
        .ok("nodo1", &format!("relevo vip add {IP} {NEW_CLUSTER} --notify-master 'touch /run/master' --yes"));
    assert!(plan.contains("2.8 s"), "{plan}");

    c.until("nodo2 is the master", |c| c.run("nodo2", "relevo vip move vip nodo2 && rm /run/master").0 == 0);
    c.lab.loss("nodo1", 100.0).unwrap();
    c.until("nodo1 takes the address too", |c| has(c, "nodo1", IP));
    c.lab.loss("nodo1", 0.0).unwrap();
    await_on(&c, IP, "nodo2");
    c.until("nodo2 claims its role again", |c| c.run("nodo2", "test -e /run/master").0 == 0);

    // The edit leaves the old address in the parameters of the link check.
    c.ok("nodo1", "pcs resource update vip ip=172.31.0.102 --wait && pcs cluster stop --all");
    c.ok("nodo2", "ip addr add 172.31.0.102/16 dev eth0");
    c.ok("nodo1", "pcs cluster start");
    await_listed(&c, "serves 172.31.0.102", 1);
    assert!(!has(&c, "nodo1", "172.31.0.102"));

    // A router that answers for every address is no holder.
    c.ok("nodo2", "ip route add local 172.31.0.64/26 dev lo && ip addr del 172.31.0.102/16 dev eth0");
    await_on(&c, "172.31.0.102", "nodo1");
}

#[test]
fn a_modified_agent_runs_all_addresses_but_those_of_relevo_vip() {
    const AGENT: &str = "/usr/lib/ocf/resource.d/heartbeat/IPaddr2";
    if !test_support::has_upstream(&[AGENT]) {
        return;
    }
    let Some(c) = cluster_over("vip-modified", 2, PATIENT) else { return };
    let before = calls(&c, "CLUSTER_IP");
    let edit = "1a echo $OCF_RESOURCE_INSTANCE >>/run/used";
    on_both(
        &c,
        &format!(
            "sed '{edit}' {AGENT} >/root/agent && chmod +x /root/agent && mount --bind /root/agent {AGENT}"
        ),
    );

    c.ok("nodo1", "pcs resource update CLUSTER_IP op monitor interval=1s");
    c.until("the script monitors", |c| {
        NODES.iter().any(|node| c.run(node, "grep CLUSTER_IP /run/used").0 == 0)
    });
    c.ok("nodo1", &format!("relevo vip add {IP} --yes"));
    on_both(&c, "! grep -x vip /run/used");
    assert_eq!(calls(&c, "CLUSTER_IP"), before, "the change of the agent restarts nothing");
}
