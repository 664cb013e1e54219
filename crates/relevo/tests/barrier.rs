//! `relevo lab settle`, on which the other tests rely.

use std::time::Duration;

use crate::common::{Cluster, cluster, cluster_with_own_agents};

const PROGRESS: &str = "/run/relevo-incidents/assessed";

fn complaint(c: &Cluster, hosts: &[&str]) -> String {
    c.lab.settle(hosts, Duration::from_secs(1)).unwrap_err().to_string()
}

#[test]
fn the_barrier_waits_for_actions_members_and_the_health() {
    let Some(c) = cluster_with_own_agents("barrier", 2) else { return };
    let agent = "#!/bin/sh\ncase $1 in meta-data) echo \"<resource-agent name=\\\"slow\\\"/>\";; \
        monitor) while [ -e /run/hold ]; do sleep 0.1; done; touch /run/probed; exit 7;; esac";
    c.everywhere(&format!("echo '{agent}' >/run/ocf/slow; chmod 755 /run/ocf/slow"));

    c.ok("nodo2", "touch /run/hold");
    c.ok("nodo1", "pcs resource create slow ocf:heartbeat:slow --disabled --force op monitor timeout=120s");
    let text = complaint(&c, &[]);
    assert!(text.contains("slow_monitor_0 is pending") || text.contains("not idle"), "{text}");
    assert_eq!(c.run("nodo1", "relevo lab settle --local --seconds 0").0, 1);

    c.change("nodo2", "rm /run/hold");
    c.ok("nodo2", "test -e /run/probed && PATH=/usr/bin:/bin /run/relevo/bin/relevo lab settle --local");
    assert!(complaint(&c, &["nodo1"]).contains("the members are"));

    // The daemon cannot replace a mount point.
    c.ok("nodo1", &format!("echo 0.0.0 >/run/stale && mount --bind /run/stale {PROGRESS}"));
    assert!(complaint(&c, &[]).contains("nodo1 has not assessed the health"));
    c.change("nodo1", &format!("umount {PROGRESS}"));
}

#[test]
fn a_lost_node_has_its_incident_on_all_nodes_after_the_barrier() {
    let Some(c) = cluster("barrier-loss", 3) else { return };
    c.settle();
    assert!(!c.everywhere("relevo incidents").contains("nodo3"));

    c.lab.kill("nodo3").unwrap();
    c.settle();

    for node in ["nodo1", "nodo2"] {
        let text = c.ok(node, "relevo incidents");
        assert!(text.contains("nodo3"), "{node}: {text}");
    }
    assert_eq!(c.holders().len(), 1);
}
