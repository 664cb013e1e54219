//! The permissions and the known hosts converge on all nodes, and a node that has missed a withdrawal does not undo it.

use serde_json::{Value, json};

use crate::common::{Cluster, PASSWORD, machines};
use crate::mixed::THEIR_DAEMON;

const CONTROL: &str = "/var/lib/pcsd/cfgsync_ctl";

/// Nodes 1 and 2 as a cluster that is not started, because only pcsd matters.
fn pair(name: &str, hosts: u8) -> Option<Cluster> {
    let c = machines(name, hosts)?;
    let nodes = c.lab.authenticate(2).unwrap();
    c.ok("nodo1", &format!("pcs cluster setup cluster1 {nodes} --force"));
    Some(c)
}

/// Gives these users, and nobody else, the permissions to write and grant. Returns the answer of the node's pcsd.
fn permit_as(c: &Cluster, node: &str, (user, password): (&str, &str), users: &[&str]) -> String {
    let entry = |name: &&str| {
        (name.to_string(), json!({"type": "user", "name": name, "allow": {"write": "1", "grant": "1"}}))
    };
    let data = json!({"permissions": Value::from_iter(users.iter().map(entry))});
    let url = "https://127.0.0.1:2224/remote";
    let token = format!("$(curl -sk -m 60 -d username={user} -d password={password} {url}/auth)");
    c.ok(
        node,
        &format!("curl -sk -m 60 -b token={token} --data-urlencode 'json_data={data}' {url}/set_permissions"),
    )
}

fn permit(c: &Cluster, node: &str, users: &[&str]) -> String {
    permit_as(c, node, ("hacluster", PASSWORD), users)
}

fn file(c: &Cluster, node: &str, name: &str) -> Value {
    serde_json::from_str(&c.ok(node, &format!("cat /var/lib/pcsd/{name}"))).unwrap()
}

/// The names in a node's permissions, in alphabetical order.
fn permitted(c: &Cluster, node: &str) -> Vec<String> {
    names_in(&file(c, node, "pcs_settings.conf"))
}

fn names_in(settings: &Value) -> Vec<String> {
    let entries = settings["permissions"]["local_cluster"].as_array().unwrap();
    let mut names: Vec<String> = entries.iter().map(|entry| entry["name"].as_str().unwrap().into()).collect();
    names.sort();
    names
}

fn until_both_permit(c: &Cluster, users: &[&str]) {
    c.until(&format!("both nodes permit {users:?}"), |c| {
        permitted(c, "nodo1") == users && permitted(c, "nodo2") == users
    });
}

/// Upstream's pcsd on nodo2 rewrites its file in place, so a reader can find it empty.
fn until_both_stacks_permit(c: &Cluster, users: &[&str]) {
    c.until(&format!("both stacks permit {users:?}"), |c| {
        let theirs = c.ok("nodo2", "cat /var/lib/pcsd/pcs_settings.conf");
        if theirs.trim().is_empty() {
            return false;
        }

        permitted(c, "nodo1") == users && names_in(&serde_json::from_str(&theirs).unwrap()) == users
    });
}

fn knows(c: &Cluster, node: &str, host: &str) -> bool {
    file(c, node, "known-hosts")["known_hosts"][host].is_object()
}

fn stop(c: &Cluster, node: &str) {
    c.ok(node, "systemctl stop pcsd");
}

fn start(c: &Cluster, node: &str) {
    c.ok(node, "systemctl start pcsd");
    c.until("pcsd answers", |c| c.run(node, "curl -sk -m 5 https://127.0.0.1:2224/healthz").0 == 0);
}

fn control(c: &Cluster, node: &str, settings: &Value) {
    c.ok(node, &format!("echo '{settings}' > {CONTROL}"));
}

#[test]
fn a_node_that_was_down_catches_up_at_its_start() {
    let Some(c) = pair("shared-start", 3) else { return };
    c.ok("nodo3", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    c.ok("nodo1", &format!("pcs host auth far addr=172.31.0.13 -u hacluster -p {PASSWORD}"));
    assert_eq!(permit(&c, "nodo1", &["ana", "eva"]), "Permissions saved");
    assert!(knows(&c, "nodo2", "far"));

    stop(&c, "nodo2");
    let answer = permit(&c, "nodo1", &["eva"]);
    assert!(answer.starts_with("Permissions saved\nWarning: nodo2.example.com has not stored"), "{answer}");
    assert!(c.ok("nodo1", "pcs host deauth far").contains("nodo2.example.com"));

    // Only nodo2 can repair its copies.
    control(&c, "nodo1", &json!({"thread_disabled": true}));
    start(&c, "nodo2");
    until_both_permit(&c, &["eva"]);
    c.until("the token is gone", |c| !knows(c, "nodo2", "far"));

    // nodo1 still remembers the withdrawal, which must not prevent a new grant.
    assert_eq!(permit(&c, "nodo2", &["ana", "eva"]), "Permissions saved");
    assert_eq!(permitted(&c, "nodo1"), ["ana", "eva"]);
}

#[test]
fn a_change_on_a_stale_node_starts_from_the_newest_copy() {
    if !test_support::has_root() {
        return;
    }
    let Some(c) = pair("shared-stale", 2) else { return };
    c.ok("nodo2", "useradd -M -G haclient ana && echo ana:a1 | chpasswd");
    for node in ["nodo1", "nodo2"] {
        control(&c, node, &json!({"thread_disabled": true}));
    }
    let withdraw_unseen = || {
        permit(&c, "nodo1", &["ana", "eva"]);
        stop(&c, "nodo2");
        permit(&c, "nodo1", &["eva"]);
        start(&c, "nodo2");
        assert_eq!(permitted(&c, "nodo2"), ["ana", "eva"]);
    };
    let differs = || c.run("nodo1", "relevo doctor").1.contains("✗ nodo2.example.com: its /var/lib/pcsd/");

    withdraw_unseen();
    assert!(differs());
    let answer = permit(&c, "nodo2", &["ana", "bob", "eva"]);
    assert!(answer.contains("stay withdrawn") && answer.contains("write for user ana"), "{answer}");
    until_both_permit(&c, &["bob", "eva"]);
    assert!(!differs());

    withdraw_unseen();
    assert_eq!(permit_as(&c, "nodo2", ("ana", "a1"), &["ana"]), "Permission denied");
    until_both_permit(&c, &["eva"]);
}

#[test]
fn changes_on_an_isolated_node_bring_back_no_right() {
    let Some(c) = pair("shared-apart", 2) else { return };
    let add_host = |node: &str, name: &str| {
        c.ok(node, &format!("pcs host auth {name} addr=127.0.0.1 -u hacluster -p {PASSWORD}"));
    };
    permit(&c, "nodo1", &["ana", "eva"]);
    add_host("nodo1", "gone");

    stop(&c, "nodo2");
    permit(&c, "nodo1", &["eva"]);
    c.ok("nodo1", "pcs host deauth gone");
    stop(&c, "nodo1");

    // Two changes give the stale copies the higher version.
    start(&c, "nodo2");
    permit(&c, "nodo2", &["ana", "bob", "eva"]);
    permit(&c, "nodo2", &["ana", "bob", "eva", "ivo"]);
    add_host("nodo2", "first");
    add_host("nodo2", "second");

    start(&c, "nodo1");
    until_both_permit(&c, &["bob", "eva", "ivo"]);
    for node in ["nodo1", "nodo2"] {
        c.until("the known hosts converge", |c| knows(c, node, "second") && !knows(c, node, "gone"));
    }
}

#[test]
fn the_permissions_converge_beside_upstream_pcsd() {
    if !test_support::has_upstream(&["/usr/sbin/pcsd", "/usr/share/pcsd/pcsd"]) {
        return;
    }
    let Some(c) = pair("shared-mixed", 2) else { return };
    control(&c, "nodo1", &json!({"thread_interval": 2, "thread_interval_previous_not_connected": 2}));
    control(&c, "nodo2", &json!({"thread_disabled": true}));
    permit(&c, "nodo1", &["ana", "bob", "eva"]);

    // Upstream's pcsd has missed a change, and does not fetch it.
    stop(&c, "nodo2");
    permit(&c, "nodo1", &["bob", "eva"]);
    stop(&c, "nodo1");
    start(&c, "nodo1");
    c.ok("nodo2", THEIR_DAEMON);
    until_both_stacks_permit(&c, &["bob", "eva"]);

    stop(&c, "nodo1");
    assert_eq!(permit(&c, "nodo2", &["eva"]), "Permissions saved");
    start(&c, "nodo1");
    until_both_stacks_permit(&c, &["eva"]);
}

#[test]
fn a_new_node_does_not_spread_the_permissions_of_its_former_cluster() {
    let Some(c) = pair("shared-new", 3) else { return };
    c.ok("nodo3", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    permit(&c, "nodo3", &["ana"]);

    c.ok("nodo1", &format!("pcs host auth nodo3.example.com addr=172.31.0.13 -u hacluster -p {PASSWORD}"));
    let auth = |name: &str| format!("pcs host auth {name} addr=127.0.0.1 -u hacluster -p {PASSWORD}");
    c.ok("nodo1", &auth("far"));
    // Its own known hosts get the higher version.
    for count in 0..8 {
        c.ok("nodo3", &auth(&format!("former{count}")));
    }

    c.ok("nodo1", "pcs cluster node add nodo3.example.com addr=172.31.0.13 --force");
    c.until("the known hosts converge", |c| knows(c, "nodo1", "former0"));
    assert!(knows(&c, "nodo1", "far"));
    for node in ["nodo1", "nodo2", "nodo3"] {
        c.ok(node, "test ! -e /var/lib/pcsd/pcs_settings.conf");
    }
}
