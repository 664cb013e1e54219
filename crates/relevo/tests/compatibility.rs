//! What earlier releases offered still exists, and all programs agree about agents. `tests/released` has the lists.

use std::collections::BTreeSet;

use privileges::Entrance;

use crate::common::cluster;

const SCRIPT: &str = include_str!("../../../tests/released/interface.py");
const INTERFACE: &str = include_str!("../../../tests/released/interface.txt");
const CALLS: &str = include_str!("../../../tests/released/calls.txt");

#[test]
fn released_calls_of_pcsd_are_served() {
    for line in CALLS.lines() {
        let entrance = match line.split_once(' ') {
            Some(("api", name)) => Entrance::Api(name),
            Some(("remote", name)) => Entrance::Remote(name),
            Some(("routes", path)) => Entrance::Route(path),
            _ => panic!("invalid line: {line}"),
        };
        assert!(entrance.privilege().is_some(), "{line}");
    }
}

#[test]
fn released_options_fields_and_metrics_remain() {
    if !test_support::has_tools(&["python3", "curl"]) {
        return;
    }
    let Some(c) = cluster("released", 2) else { return };
    let output =
        c.ok("nodo1", &format!("cat > /run/interface.py <<'END'\n{SCRIPT}END\npython3 /run/interface.py"));

    let present: BTreeSet<&str> = output.lines().collect();
    let missing: Vec<&str> = INTERFACE.lines().filter(|line| !present.contains(line)).collect();
    assert!(missing.is_empty(), "no longer offered:\n{}", missing.join("\n"));

    c.change("nodo1", "pcs constraint location web avoids $(crm_node -p) --force");
    assert_eq!(c.ok("nodo1", "RELEVO_PCS_PLAIN_STATUS=yes pcs status | grep -cw web").trim(), "1");

    c.ok("nodo1", "crm report --features && crm report -S -V -d /root/former && test -d /root/former");
}

#[test]
fn the_commands_and_the_daemon_find_the_same_agents() {
    let Some(c) = cluster("catalog", 2) else { return };
    c.everywhere(
        "mount -t tmpfs tmpfs /etc/init.d && mount -t tmpfs tmpfs /usr/local/sbin && \
         echo '#!/bin/sh\ncase $1 in start) touch /run/pbx;; stop) rm -f /run/pbx;; *) test -e /run/pbx || exit 3;; esac' \
         > /etc/init.d/pbx && echo '#!/bin/sh\nexec fence_lab' > /usr/local/sbin/fence_mine && \
         chmod +x /etc/init.d/pbx /usr/local/sbin/fence_mine",
    );

    for list in ["pcs resource agents service", "crm ra list service", "crm_resource --list-agents service"] {
        c.ok("nodo1", &format!("{list} | grep -w pbx"));
    }
    for describe in ["crm ra info", "crm_resource --show-metadata"] {
        c.ok("nodo1", &format!("{describe} service:pbx | grep force-reload"));
    }
    c.ok("nodo1", "pcs resource create pbx service:pbx op restart timeout=120s");
    c.until("the init script has run", |c| {
        ["nodo1", "nodo2"].iter().any(|node| c.run(node, "test -e /run/pbx").0 == 0)
    });

    for list in ["pcs stonith list --nodesc", "crm ra list stonith", "stonith_admin --list-installed"] {
        let agents = c.ok("nodo1", list);
        assert!(agents.contains("fence_lab") && !agents.contains("fence_mine"), "{list}: {agents}");
    }
    c.refused("pcs stonith create mine fence_mine", "is not installed");
}
