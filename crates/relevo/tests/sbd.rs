//! The handshake with sbd. No real sbd runs: a sleeping process stands in for it, and `crmadmin` pings under its name.

use crate::common::{Cluster, cluster};

fn state(c: &Cluster, client: &str) -> String {
    c.run("nodo1", &format!("crmadmin --pacemakerd --quiet --ipc-name {client}")).1.trim().to_string()
}

#[test]
fn start_and_shutdown_wait_for_sbd() {
    let Some(c) = cluster("sbd-handshake", 1) else { return };
    c.ok("nodo1", "systemctl stop pacemaker");
    c.ok(
        "nodo1",
        "ln -s /bin/sleep /run/sbd; /run/sbd 120 >/dev/null 2>&1 & echo $! >/run/sbd.pid; \
         echo SBD_SYNC_RESOURCE_STARTUP=yes >/etc/default/sbd; systemctl start pacemaker",
    );
    c.until("it waits for sbd", |c| state(c, "other") == "wait_for_ping");
    assert!(c.run("nodo1", "cibadmin -Q").0 != 0 && c.holders().is_empty());
    assert_eq!(state(&c, "sbd:pcmk"), "wait_for_ping");
    c.until("the address is started", |c| c.holders().len() == 1);

    // The watchdog is counting down after a crash, so the restarted daemon does not wait. It also has its attributes back.
    c.change("nodo1", "attrd_updater -n ready -U 1 -W local");
    c.ok("nodo1", "kill -9 $(pidof pacemakerd pacemaker-controld)");
    c.until("it runs again", |c| state(c, "other") == "running");
    c.until("the attribute is back", |c| {
        c.run("nodo1", "crm_attribute -l reboot -n ready -G -q").1.trim() == "1"
    });

    c.ok("nodo1", "kill $(pidof pacemakerd)");
    c.until("it waits for sbd again", |c| state(c, "other") == "shutdown_complete");
    assert!(c.holders().is_empty());
    assert_eq!(state(&c, "sbd:pcmk"), "shutdown_complete");
    c.until("it has ended", |c| c.run("nodo1", "pidof pacemakerd").0 != 0);
    assert_ne!(c.run("nodo1", "test -e /run/relevo/attributes.xml").0, 0);
}
