//! Actions in the web UI, in a real browser, on live clusters.

use crate::browser::scripts;
use crate::common::{Cluster, PASSWORD, cluster, machines};

/// The timeout of a script on a busy machine.
const LONG: std::time::Duration = std::time::Duration::from_secs(300);

#[test]
fn a_cluster_is_created_in_the_web_ui_alone() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = machines("page-new", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    let told = c.browse(&scripts, "newcomer.mjs");
    let ms: u64 = told.split_whitespace().filter_map(|word| word.parse().ok()).next().unwrap();
    // The time limit does not apply with `RELEVO_LOOK`, which inspects each form in six variants.
    assert!(ms < 120_000 || std::env::var_os("RELEVO_LOOK").is_some(), "{told}");
    assert_eq!(c.holders().len(), 1, "{}", c.state());
}

#[test]
fn actions_do_what_they_say() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-act", 2) else { return };
    c.ok("nodo1", r#"sed -i 's/"token": *"/&spoilt/g' /var/lib/pcsd/known-hosts"#);
    c.browse(&scripts, "actions.mjs");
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
}

/// A third node is added and removed, and the cluster is then destroyed, all from the web UI.
#[test]
fn nodes_and_the_whole_cluster() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = machines("page-whole", 3) else { return };
    for node in ["nodo1", "nodo2", "nodo3"] {
        c.ok(node, &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    let both = "nodo1.example.com nodo2.example.com";
    c.until("pcsd answers", |c| {
        c.run("nodo1", &format!("pcs host auth {both} -u hacluster -p {PASSWORD}")).0 == 0
    });
    c.ok("nodo1", &format!("pcs cluster setup whole {both} --start --enable --wait=60"));
    c.ok("nodo1", "pcs property set stonith-enabled=false");
    c.ok("nodo1", "pcs resource create CLUSTER_IP IPaddr2 ip=172.31.0.100 cidr_netmask=16 --wait=30");
    let (active, _) = c.active_and_other();
    c.ok(&active, "crm_resource --fail -r CLUSTER_IP -N $(crm_node -n)");
    let failed = |c: &Cluster| c.run("nodo1", "crm_mon -1").1.contains("Failed Resource Actions");
    c.until("the failure is seen", failed);
    c.browse(&scripts, "whole.mjs before");
    assert!(!failed(&c), "{}", c.state());
    c.until("the fenced node is back", |c| {
        c.run("nodo1", "crm_mon -1").1.contains("nodo2.example.com nodo3.example.com ]")
    });
    c.lab.strip("strip-a", "jammed").unwrap();
    c.lab.kill("nodo3").unwrap();
    c.browse(&scripts, "whole.mjs after");
    assert!(c.run("nodo2", "test -e /etc/corosync/corosync.conf").0 != 0);
}

/// Closing the page does not cancel an action, and a page opened later shows its progress.
#[test]
fn a_job_continues_after_its_page_is_closed() {
    let Some(c) = cluster("page-works", 2) else { return };
    const LOOK: &str = "curl -skL -c /run/jar -b /run/jar";
    let root = "https://nodo1.example.com:2224";
    c.ok("host", &format!("{LOOK} -d username=hacluster -d password={PASSWORD} {root}/login -o /dev/null"));
    c.ok("nodo1", "pcs cluster stop --all");
    c.lab.freeze("nodo2").unwrap();
    // A silent node is queried after at most twenty heartbeats, and has 15 s to answer.
    let beats = format!(
        "{LOOK} -N --max-time 19 {root}/manage/live?at=/manage/watchdogs | grep -c -m 25 'event: beat'"
    );
    assert_eq!(c.ok("host", &beats), "25\n", "the page would say that its own node does not answer");
    let order = "-d do=start-all -d back=/manage -d step=go --data-urlencode 'looked=pcs cluster start --all --wait=60'";
    // The browser disconnects before the response.
    c.run("host", &format!("{LOOK} --max-time 0.5 {order} {root}/manage/do"));
    let seen = std::cell::RefCell::new(String::new());
    c.until("the page says how far it is", |c| {
        let page = c.ok("host", &format!("{LOOK} {root}/manage"));
        let Some(at) = page.split("/manage/work?id=").nth(1).and_then(|rest| rest.split('"').next()) else {
            return false;
        };
        *seen.borrow_mut() =
            c.ok("host", &format!("{LOOK} -H 'Accept-Language: es' '{root}/manage/work?id={at}'"));
        seen.borrow().contains(">Iniciando<")
    });
    let page = seen.into_inner();
    for part in [">En espera<", "http-equiv=\"refresh\"", "pcs cluster start --all --wait=60"] {
        assert!(page.contains(part), "{part}: {page}");
    }
    c.lab.thaw("nodo2").unwrap();
    c.all_online();
    c.until("the result waits for who comes back", |c| {
        c.ok("host", &format!("{LOOK} {root}/manage")).contains("View result")
    });
}

/// One node is slow to start with the cluster; every viewer sees the progress of each node.
#[test]
fn a_long_job_shows_its_progress() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-progress", 2) else { return };
    c.ok("nodo1", "pcs cluster stop --all");
    c.lab.freeze("nodo2").unwrap();
    let log = crate::common::directory("page-progress-log");
    let read = || std::fs::read_to_string(&log).unwrap_or_default();
    std::thread::scope(|scope| {
        scope.spawn(|| c.browse(&scripts, &format!("progress.mjs > {} 2>&1", log.display())));
        let begun = std::time::Instant::now();
        while !read().contains("waiting") && !read().contains("rror") {
            assert!(begun.elapsed() < LONG, "{}", read());
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
        c.lab.thaw("nodo2").unwrap();
    });
    let _ = std::fs::remove_file(&log);
    c.all_online();
}

/// A mock of `sbd`, since the real one would reset the whole machine.
const SBD: &str = r#"printf '#!/bin/sh\nprintf "\\n[1] /dev/mock\\nIdentity: Mock\\nDriver: mock\\n"\n' > /run/relevo/bin/sbd; \
    chmod +x /run/relevo/bin/sbd; printf '[Service]\nExecStart=/bin/sleep 1000\n' > /run/systemd/system/sbd.service"#;

#[test]
fn sbd_is_set_up_and_switched_off() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-sbd", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, SBD);
    }
    c.browse(&scripts, "sbd.mjs");
    for node in ["nodo1", "nodo2"] {
        assert!(c.ok(node, "cat /etc/default/sbd").contains("SBD_WATCHDOG_TIMEOUT=7"));
        assert_eq!(c.run(node, "systemctl is-enabled sbd").1, "disabled\n");
    }
}

#[test]
fn an_invalid_form_is_logged() {
    let Some(c) = machines("page-refused", 1) else { return };
    const LOOK: &str = "curl -sk https://nodo1.example.com:2224";
    c.until("pcsd answers", |c| c.run("host", &format!("{LOOK}/login")).0 == 0);
    c.run("host", &format!("seq 100000 | {LOOK}/login --data-binary @-"));
    c.ok("host", &format!("{LOOK}/manage/do -H 'Sec-Fetch-Site: cross-site' -d do=setup"));
    for code in ["413", "403"] {
        c.until(code, |c| {
            c.ok("nodo1", "cat /var/log/pcsd/pcsd.log").contains(&format!("form from 172.31.0.1: {code}"))
        });
    }
}
