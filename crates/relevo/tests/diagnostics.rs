//! Common first mistakes lead to their fix, and the log has what a post-mortem needs.

use crate::common::{PASSWORD, cluster_with_own_agents, machines};

#[test]
fn mistakes_during_setup_are_named() {
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = machines("mistakes", 2) else { return };
    let refused = |line: &str, cause: &str| {
        let (status, text) = c.run("nodo1", line);
        assert!(status == 1 && text.contains(cause), "{line}: {text}");
    };
    c.everywhere(&format!("echo hacluster:{PASSWORD} | chpasswd"));
    refused(
        "pcs host auth nodo2 addr=172.31.0.12:1 -u hacluster -p x",
        "172.31.0.12 port 1: Connection refused",
    );
    let auth = format!("pcs host auth nodo1 nodo2 -u hacluster -p {PASSWORD}");
    c.until("pcsd answers", |c| c.run("nodo1", &auth).0 == 0);

    let misresolve = "cp /etc/hosts /run/hosts && echo \"127.0.1.1 $(hostname -s)\" > /etc/hosts && \
                      grep -v $(hostname -s) /run/hosts >> /etc/hosts";
    let repair = "cat /run/hosts > /etc/hosts";
    c.ok("nodo1", misresolve);
    refused("pcs cluster setup c nodo1 nodo2", "resolves to the loopback address 127.0.1.1");
    c.ok(
        "nodo1",
        "pcs cluster setup c nodo1 nodo2 --corosync_conf /run/other.conf && test -s /run/other.conf",
    );
    c.ok("nodo1", &format!("{repair} && test ! -e /etc/corosync/corosync.conf"));

    // How another node resolves its own name shows only when it starts.
    c.ok("nodo1", "pcs cluster setup c nodo1 nodo2");
    c.ok("nodo2", misresolve);
    refused("pcs cluster start nodo2", "resolves to the loopback address 127.0.1.1");
    c.ok("nodo2", repair);

    c.ok(
        "nodo2",
        "nft 'add table ip t; add chain ip t in { type filter hook input priority 0; }; \
         add rule ip t in ip saddr 172.31.0.11 udp dport 5405 drop'",
    );
    let text = c.ok("nodo1", "pcs cluster start --all --wait=120");
    assert!(text.contains("have not formed one cluster") && text.contains("UDP port 5405"), "{text}");
    c.ok("nodo2", "nft delete table ip t");
    c.until("the nodes have joined", |c| c.status().contains("Online: [ nodo1 nodo2 ]"));
    assert!(!c.ok("nodo1", "pcs cluster start --all --wait=120").contains("Warning"));

    c.ok("nodo1", "pcs property set batch-limit=77");
    c.until("the change is in the event log", |c| {
        c.run("nodo1", "relevo events").1.contains("batch-limit=77")
    });
    c.ok("nodo1", "pcs cluster destroy --all --force");
    let (_, events) = c.run("nodo1", "relevo events");
    assert!(events.contains("the event log is empty") && !events.contains("batch-limit=77"), "{events}");
}

#[test]
fn the_log_has_changed_values_and_each_failure_once() {
    let Some(c) = cluster_with_own_agents("post-mortem", 2) else { return };
    c.everywhere("printf '#!/bin/sh\\ncase $1 in start) sleep 9;; monitor) exit 7;; esac\\n' >/run/ocf/slow");
    c.everywhere("chmod 755 /run/ocf/slow");
    for line in [
        "pcs resource create vip ocf:heartbeat:IPaddr2 ip=172.31.0.101",
        "pcs constraint location add pinned vip nodo1.example.com INFINITY",
        "pcs resource create slow ocf:heartbeat:slow --force op start timeout=1s",
        "pcs property set maintenance-mode=true",
        "pcs property set maintenance-mode=false",
        "crmadmin -S nodo1.example.com",
    ] {
        c.change("nodo1", line);
    }
    c.refused("pcs resource move vip nodo2.example.com", "'pinned'");
    c.ok("nodo1", "pcs cluster stop --all");
    let logs = ["nodo1", "nodo2"].map(|node| c.ok(node, "cat /var/log/pacemaker/pacemaker.log"));
    let all = logs.concat();
    for line in [
        "Starting Pacemaker ",
        "controller successfully started",
        "Current ping state: S_",
        "<rsc_location id=\"pinned\"",
        "maintenance-mode']:  @value=false",
        "executing - rsc:vip action:start",
        "IPaddr2(vip): INFO: Adding inet address 172.31.0.101",
        "finished - rsc:vip action:start",
        "Timed Out after 1s",
        "slow cannot run anywhere",
        "No fencing will be done",
        ", Source=/var/lib/pacemaker/pengine/pe-",
        "Shutting down Pacemaker",
        "Shutdown complete",
    ] {
        assert!(all.contains(line), "{line}\n{all}");
    }
    let counts =
        logs.map(|log| log.matches("was recorded for start of slow on nodo1.example.com at ").count());
    assert_eq!(counts.iter().max(), Some(&1), "{all}");
    assert!(!all.contains("was not expected"), "{all}");
}
