//! Every action of the web UI, in a real browser. These tests take long, so only the release gate runs them.

use std::collections::HashMap;

use crate::browser::scripts;
use crate::common::{Cluster, cluster};
use crate::web_actions::{BOTH, assert_commands_are_equivalent, authenticate, new_hosts};

#[test]
fn actions_do_what_they_say() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-act", 2) else { return };
    c.ok("nodo1", r#"sed -i 's/"token": *"/&spoilt/g' /var/lib/pcsd/known-hosts"#);
    let output = c.browse(&scripts, "actions.mjs");
    // The cluster's configuration matches what the web UI showed.
    let config = c.ok("nodo1", "cibadmin -Q -o configuration");
    for part in [
        "name=\"cluster-delay\" value=\"50s\"",
        "name=\"cpu\" value=\"4\"",
        "name=\"arp_count\" value=\"3\"",
        "name=\"memory\" value=\"64\"",
    ] {
        assert!(config.contains(part), "{part} is missing\n{config}");
    }
    assert!(!config.contains("\"WEB\"") && !config.contains("\"EXTRA\""), "{config}");
    assert_eq!(config.matches("<resource_ref id=\"TWO\"").count(), 3, "{config}");
    // Permissions granted on one node reach all nodes.
    let permissions = c.ok("nodo2", "tr -d ' \\n' < /var/lib/pcsd/pcs_settings.conf");
    assert!(
        permissions.contains("{\"allow\":[\"read\"],\"name\":\"ana\",\"type\":\"user\"}"),
        "{permissions}"
    );
    assert!(!permissions.contains("eva"), "{permissions}");
    assert_commands_are_equivalent(c, &output, |_| ());
}

/// A third node is added and removed, and the cluster is then destroyed, all from the web UI.
#[test]
fn nodes_and_the_whole_cluster() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = new_hosts("page-whole", 3) else { return };
    let mut outputs = HashMap::new();
    grow_and_destroy(c, |c, part| {
        outputs.insert(part, c.browse(&scripts, &format!("whole.mjs {part}")));
    });
    let typed = new_hosts("page-whole-typed", 3).unwrap();
    authenticate(&typed, "nodo3.example.com");
    grow_and_destroy(typed, |c, part| c.type_commands("nodo1", &outputs[part]));
}

/// `act` performs the actions before and after a power cut.
fn grow_and_destroy(c: Cluster, mut act: impl FnMut(&Cluster, &'static str)) {
    authenticate(&c, BOTH);
    c.ok("nodo1", &format!("pcs cluster setup whole {BOTH} --start --enable --wait=60"));
    c.ok("nodo1", "pcs property set stonith-enabled=false");
    c.ok("nodo1", "pcs resource create CLUSTER_IP IPaddr2 ip=172.31.0.100 cidr_netmask=16 --wait=30");
    let (active, _) = c.active_and_other();
    c.ok(&active, "crm_resource --fail -r CLUSTER_IP -N $(crm_node -n)");
    let failed = |c: &Cluster| c.run("nodo1", "crm_mon -1").1.contains("Failed Resource Actions");
    c.until("the failure is seen", failed);
    act(&c, "before");
    assert!(!failed(&c), "{}", c.state());
    c.until("the fenced node is back", |c| {
        c.run("nodo1", "crm_mon -1").1.contains("nodo2.example.com nodo3.example.com ]")
    });
    // A loss right after the return would belong to the incident about the fencing, which has another title.
    c.until("the incident about the fencing has ended", |c| {
        let incidents = c.ok("nodo1", "relevo incidents");
        incidents
            .lines()
            .any(|line| line.contains(" resolved ") && line.contains("fencing of nodo3.example.com"))
    });
    c.lab.strip("strip-a", "jammed").unwrap();
    c.lab.kill("nodo3").unwrap();
    c.until("the node is unclean", |c| c.status().contains("UNCLEAN"));
    act(&c, "after");
    assert!(c.run("nodo2", "test -e /etc/corosync/corosync.conf").0 != 0);
}
