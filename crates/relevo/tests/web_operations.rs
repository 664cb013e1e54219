//! The tasks of the person on call, in a real browser, for users with different permissions and in both languages.

use std::path::PathBuf;

use crate::browser::scripts;
use crate::common::{Cluster, PASSWORD, cluster, machines};

const LANGUAGES: [&str; 2] = ["en", "es"];

/// A cluster with CLUSTER_IP. On nodo1, `ana` has the write permission and `eva` only the read permission.
fn with_team(name: &str) -> Option<(Cluster, (PathBuf, String))> {
    let scripts = scripts()?;
    let c = cluster(name, 2)?;
    add_team(&c);
    Some((c, scripts))
}

fn add_team(c: &Cluster) {
    const PERMISSIONS: &str = r#"{"permissions": {"0": {"type": "user", "name": "ana", "allow": {"write": "1"}},
        "1": {"type": "user", "name": "eva", "allow": {"read": "1"}}}}"#;
    c.ok(
        "nodo1",
        &format!("for u in ana eva; do useradd $u -G haclient; echo $u:{PASSWORD} | chpasswd; done"),
    );
    let request =
        format!("--data-urlencode 'json_data={PERMISSIONS}' http://localhost/remote/set_permissions");
    assert_eq!(
        c.ok("nodo1", &format!("curl -s --unix-socket /run/pcsd.socket {request}")),
        "Permissions saved"
    );
}

#[test]
fn fencing_is_chosen_from_cards_in_five_clicks() {
    let Some((c, scripts)) = with_team("page-cards") else { return };
    c.lab.strip("strip-a", "password=good").unwrap();
    for (language, password) in LANGUAGES.into_iter().zip(["good", "wrong"]) {
        c.browse(&scripts, &format!("fencing.mjs {language} {password}"));
        assert!(c.ok("nodo2", "pcs property config").contains("stonith-enabled=true"));
        let device = c.ok("nodo2", "pcs stonith config power");
        assert!(device.contains("nodo1.example.com nodo2.example.com"), "{device}");
        c.ok("nodo1", "pcs property set stonith-enabled=false && pcs stonith delete power --force");
    }
}

/// Replaces CLUSTER_IP with `vip`, which may run only where the file `/run/healthy` exists.
fn add_virtual_ip(c: &Cluster, option: &str) {
    for node in ["nodo1", "nodo2"] {
        c.ok(node, "touch /run/healthy");
    }
    c.ok("nodo1", "pcs resource delete CLUSTER_IP");
    c.ok(
        "nodo1",
        &format!("relevo vip add 172.31.0.100 {option} '/usr/bin/test -e /run/healthy' --timeout 30s --yes"),
    );
}

#[test]
fn undo_brings_a_removed_virtual_ip_back() {
    let Some((c, scripts)) = with_team("page-undo") else { return };
    add_virtual_ip(&c, "--require");
    let configuration = || c.ok("nodo1", "cibadmin -Q -o configuration");
    let before = configuration();
    for language in LANGUAGES {
        c.ok("nodo2", "relevo vip remove vip --yes");
        c.ok("nodo2", "pcs resource create LATER ocf:pacemaker:Dummy --wait=60");
        c.browse(&scripts, &format!("undo.mjs {language}"));
        c.ok("nodo2", "pcs status query resource LATER is-state started && pcs resource delete LATER");
        assert_eq!(configuration(), before);
        c.until("the address is back", |c| c.holders().len() == 1);
    }
}

#[test]
fn failed_moves_give_their_cause_and_are_one_row_of_the_history() {
    let Some((c, scripts)) = with_team("page-failed") else { return };
    c.ok("nodo1", "mkdir /run/here && pcs resource defaults update resource-stickiness=100");
    c.ok("nodo1", "pcs resource create LOCAL ocf:pacemaker:Dummy state=/run/here/state --wait=60");
    for language in LANGUAGES {
        c.change("nodo1", "pcs resource cleanup");
        c.browse(&scripts, &format!("failed-move.mjs {language}"));
        c.settle();
        c.ok("nodo1", "test -e /run/here/state");
        assert!(!c.status().contains("standby"), "{}", c.state());
    }
}

#[test]
fn every_section_is_one_click_away_and_plain_http_is_redirected() {
    let Some((c, scripts)) = with_team("page-menu") else { return };
    for language in LANGUAGES {
        c.browse(&scripts, &format!("navigation.mjs {language}"));
    }

    let plain = |options: &str, path: &str| {
        c.ok(
            "host",
            &format!(
                "curl -s -w '%{{http_code}} %{{redirect_url}}' {options} http://nodo1.example.com:2224{path}"
            ),
        )
    };
    for path in ["/", "/healthz", "/manage/node?id=n1"] {
        assert_eq!(plain("", path), format!("307 https://nodo1.example.com:2224{path}"));
    }
    let login = format!("-d username=hacluster -d password={PASSWORD}");
    assert_eq!(plain(&login, "/remote/auth"), "This port requires HTTPS.\n400 ");
}

#[test]
fn the_page_of_a_virtual_ip_has_its_moves_and_changes_its_nodes() {
    const BOTH: &str = "nodo1.example.com nodo2.example.com";
    let Some(scripts) = scripts() else { return };
    let Some(c) = machines("page-vip", 3) else { return };
    for node in ["nodo1", "nodo2", "nodo3"] {
        c.ok(node, &format!("echo hacluster:{PASSWORD} | chpasswd && touch /run/healthy"));
        c.until("pcsd answers", |c| c.run(node, "curl -sk https://127.0.0.1:2224/login").0 == 0);
    }
    c.ok("nodo1", &format!("pcs host auth {BOTH} -u hacluster -p {PASSWORD}"));
    c.ok("nodo1", &format!("pcs cluster setup pair {BOTH} --start --enable --wait=120 totem token=3000"));
    c.ok(
        "nodo1",
        "pcs property set stonith-enabled=false && pcs resource create CLUSTER_IP ocf:pacemaker:Dummy",
    );
    add_team(&c);
    add_virtual_ip(&c, "--check");

    // Each node in turn loses the address to its check.
    for _ in 0..2 {
        let holder = c.holders().concat();
        c.ok(&holder, "rm /run/healthy");
        c.until("the address has moved", |c| c.holders().len() == 1 && c.holders().concat() != holder);
        c.ok(&holder, "touch /run/healthy");
        c.until("the incident has ended", |c| {
            let incidents = c.ok("nodo1", "relevo incidents");
            incidents.contains(" resolved ") && !incidents.contains(" open ")
        });
    }

    c.ok("nodo1", &format!("pcs stonith create power fence_lab pcmk_host_list='{BOTH}'"));
    c.ok("nodo1", "pcs property set stonith-enabled=true");

    let members = || c.ok("nodo2", "grep -c ring0_addr /etc/corosync/corosync.conf");
    for (language, host) in LANGUAGES.into_iter().zip(["nodo3.example.com", "172.31.0.13"]) {
        c.ok("nodo1", "pcs resource disable vip-check-clone");
        c.browse(&scripts, &format!("virtual-ip.mjs {language} {host}"));
        assert_eq!(members(), "2\n");
        assert_ne!(c.run("nodo3", "test -e /etc/corosync/corosync.conf").0, 0);
        assert_eq!(c.holders().len(), 1);
    }
}

#[test]
fn repair_names_the_node_that_does_not_answer() {
    let Some(c) = cluster("page-repair", 2) else { return };
    add_virtual_ip(&c, "--check");
    c.ok("nodo2", "ip link set eth0 down");
    c.until("nodo2 is offline", |c| c.ok("nodo1", "relevo vip").contains("offline"));

    let web = |options: &str, path: &str| {
        let url = format!("https://nodo1.example.com:2224/{path}");
        c.ok("host", &format!("curl -skL -c /run/jar -b /run/jar {options} '{url}'"))
    };
    web(&format!("-d username=hacluster -d password={PASSWORD}"), "login");
    for (language, text) in
        LANGUAGES.into_iter().zip(["cannot be readmitted now", "no se puede readmitir ahora"])
    {
        let page = web(&format!("-H 'Accept-Language: {language}'"), "manage?do=vip-repair&resource=vip");
        assert!(page.contains(text) && !page.contains("already set up"), "{page}");
    }
}

#[test]
fn the_overview_shows_the_faulty_node_and_acts_in_two_clicks() {
    const DATABASE: &str = "pcs resource defaults update resource-stickiness=100 && \
        pcs resource create DB ocf:pacemaker:Stateful meta migration-threshold=1 promotable --wait=60";
    let Some((c, scripts)) = with_team("page-overview") else { return };
    c.ok("nodo1", DATABASE);
    for language in LANGUAGES {
        c.change("nodo1", "crm_resource --fail -r DB -N nodo2.example.com");
        c.browse(&scripts, &format!("overview.mjs {language}"));
        assert!(!c.status().contains("Failed Resource Actions"), "{}", c.state());
    }
}

#[test]
fn a_healthy_cluster_shows_its_risks_in_one_notice() {
    let Some((c, scripts)) = with_team("page-risks") else { return };
    c.ok("nodo1", "pcs cluster stop --all && pcs quorum update wait_for_all=0");
    c.ok("nodo1", "pcs cluster start --all --wait=120");
    c.ok("nodo1", "pcs resource create DATA ocf:heartbeat:Dummy --wait=60");
    for language in LANGUAGES {
        c.browse(&scripts, &format!("risks.mjs {language}"));
    }
}
