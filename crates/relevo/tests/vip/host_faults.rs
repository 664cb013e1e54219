//! Faults of a host that must not hide the state of its service: full file systems, killed checks, and a hung holder.

use super::{NEW_CLUSTER, PATIENT, await_listed, await_on, calls, has, on_both, web_hosts};
use crate::common::{Cluster, cluster_over};

const IP: &str = "172.31.0.101";

/// Fills one of the host's own memory file systems.
fn fill(c: &Cluster, node: &str, mount: &str) {
    c.ok(node, &format!("mount -o remount,size=64m {mount} && ! cat /dev/zero >{mount}/filler"));
}

/// A pair whose check fails while `/root/sick` exists, with the address on nodo1.
fn checked_pair(name: &str) -> Option<Cluster> {
    let c = cluster_over(name, 2, PATIENT)?;
    c.ok(
        "nodo1",
        &format!("relevo vip add {IP} --check 'test ! -e /root/sick' --yes && relevo vip move vip nodo1"),
    );
    Some(c)
}

/// Kills the process of a check, and waits for its replacement.
fn kill_watcher(c: &Cluster, node: &str, id: &str) {
    let file = format!("/run/relevo-healthcheck/{id}.pid");
    let pid = c.ok(node, &format!("cat {file}"));
    c.ok(node, &format!("kill -9 {pid}"));
    c.until(&format!("the process of {id} is replaced"), |c| {
        let (status, new) = c.run(node, &format!("grep . {file}"));
        status == 0 && new.trim() != pid.trim()
    });
}

#[test]
fn the_checks_and_the_status_work_while_dev_shm_is_full() {
    let Some(c) = checked_pair("vip-full-shm") else { return };
    let before = calls(&c, "vip");
    fill(&c, "nodo1", "/dev/shm");
    fill(&c, "nodo2", "/dev/shm");

    kill_watcher(&c, "nodo1", "vip-check");
    for node in ["nodo1", "nodo2"] {
        c.until("the status names the file system", |c| c.run(node, "relevo status").1.contains("/dev/shm"));
    }
    assert_eq!(calls(&c, "vip"), before, "a passing check moves nothing");

    c.ok("nodo1", "touch /root/sick");
    await_on(&c, IP, "nodo2");
}

#[test]
fn a_failure_that_cannot_be_published_fails_the_monitor() {
    let Some(c) = checked_pair("vip-unpublished") else { return };
    fill(&c, "nodo1", "/dev/shm");
    fill(&c, "nodo1", "/run");

    c.ok("nodo1", "touch /root/sick");
    // The status has only the latest failure, which is soon that of the next start.
    c.until("the other node shows the cause", |c| {
        c.run("nodo2", "relevo events").1.contains("its result cannot be published")
    });
}

#[test]
fn a_killed_check_is_replaced_before_its_next_monitor() {
    let Some(c) = checked_pair("vip-killed") else { return };
    for id in ["vip-check", "vip-link"] {
        c.ok("nodo1", &format!("pcs resource update {id} op monitor interval=1h --wait"));
    }
    let before = [calls(&c, "vip"), calls(&c, "vip-check")];

    for id in ["vip-check", "@network"] {
        kill_watcher(&c, "nodo1", id);
    }
    await_listed(&c, ": healthy", 2);
    assert_eq!([calls(&c, "vip"), calls(&c, "vip-check")], before, "nothing is restarted");

    c.ok("nodo1", "touch /root/sick");
    await_on(&c, IP, "nodo2");
}

#[test]
fn a_node_that_starts_alone_replaces_a_holder_whose_server_fails() {
    let Some(c) = web_hosts("vip-sick-holder") else { return };
    on_both(&c, "systemctl start nginx");
    let url = super::web_server::url();
    c.ok("nodo1", &format!("relevo vip add {IP} {NEW_CLUSTER} --check {url} --yes"));

    for (fault, repair) in [
        ("touch /run/sick", "rm /run/sick"),
        ("kill -STOP $(cat /run/nginx.pid)", "kill -CONT $(cat /run/nginx.pid)"),
    ] {
        c.ok("nodo1", "pcs cluster stop --all");
        c.ok("nodo2", &format!("ip addr replace {IP}/16 dev eth0"));
        c.ok("nodo1", "pcs cluster start");
        await_listed(&c, &format!("serves {IP}"), 1);
        assert!(!has(&c, "nodo1", IP));

        c.ok("nodo2", fault);
        c.until("nodo1 takes the address", |c| has(c, "nodo1", IP));
        c.ok("nodo2", repair);
    }
}

#[test]
fn the_search_for_a_second_holder_draws_no_ipv6_client_to_it() {
    const IPV6: &str = "fd00::100";
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = cluster_over("vip-rival", 2, PATIENT) else { return };
    for (host, number) in [("nodo1", 1), ("nodo2", 2)] {
        c.ok(host, "echo 0 >/proc/sys/net/ipv6/conf/eth0/disable_ipv6");
        c.ok(host, &format!("ip addr add fd00::{number}/64 dev eth0 nodad"));
    }
    c.ok("nodo1", &format!("relevo vip add {IPV6} --yes && relevo vip move vip nodo1"));

    // The counter shows whether the second holder has sent any advertisement to all nodes.
    let count = "ip6 daddr ff02::1 icmpv6 type nd-neighbor-advert counter";
    c.ok(
        "nodo2",
        &format!("nft 'table ip6 f {{ chain out {{ type filter hook output priority 0; {count}; }}; }}'"),
    );
    c.ok("nodo2", &format!("ip addr add {IPV6}/64 dev eth0 nodad"));
    await_listed(&c, "also answers for", 1);
    let counters = c.ok("nodo2", "nft list table ip6 f");
    assert!(counters.contains("counter packets 0 "), "{counters}");
}
