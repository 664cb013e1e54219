//! The tokens that `relevo vip add` creates: their end at a removal, and their repair.

use serde_json::Value;

use super::members::{declare, has_changed, trust};
use super::setup::stock_hosts;
use crate::common::{Cluster, PASSWORD};

const KNOWN_HOSTS: &str = "/var/lib/pcsd/known-hosts";

fn trio(name: &str) -> Option<Cluster> {
    let c = stock_hosts(name, 3)?;
    trust(&c, "nodo1", &[13]);
    c.ok("nodo1", &declare(&[11, 12, 13]));
    Some(c)
}

fn known_hosts(c: &Cluster, node: &str) -> Value {
    serde_json::from_str::<Value>(&c.ok(node, &format!("cat {KNOWN_HOSTS}"))).unwrap()["known_hosts"].take()
}

fn accepts(c: &Cluster, number: u8, token: &str) -> bool {
    let url = format!("https://172.31.0.1{number}:2224/remote/check_auth");
    let status = c.ok("host", &format!("curl -sk -o /dev/null -w '%{{http_code}}' -b token={token} {url}"));
    assert!(status == "200" || status == "401", "{status}");
    status == "200"
}

/// Whether each of the three hosts accepts its token from these known hosts.
fn admitting(c: &Cluster, known: &Value) -> [bool; 3] {
    [1, 2, 3].map(|number| {
        let token = known[format!("nodo{number}.example.com")]["token"].as_str();
        token.is_some_and(|token| accepts(c, number, token))
    })
}

#[test]
fn a_host_that_removes_itself_loses_its_access_also_with_a_token_that_was_never_shared() {
    let Some(c) = trio("access-removal") else { return };
    c.ok("nodo1", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    let login =
        format!("curl -sk -d username=hacluster -d password={PASSWORD} https://172.31.0.11:2224/remote/auth");
    let unshared = c.ok("nodo3", &login);
    assert!(accepts(&c, 1, &unshared));
    let before = known_hosts(&c, "nodo3");
    assert_eq!(admitting(&c, &before), [true; 3]);

    let text = c.ok("nodo3", "pcs cluster node remove nodo3.example.com");
    assert!(text.contains("pcs host auth nodo3.example.com"), "{text}");
    // The only access that is left is the key that `trust` has copied.
    assert!(text.matches("Warning").count() == 1 && text.contains("kept the key 'root@nodo1"), "{text}");
    assert_eq!(admitting(&c, &before), [false; 3]);
    assert_eq!(known_hosts(&c, "nodo3"), serde_json::json!({}));
    for node in ["nodo1", "nodo2"] {
        assert_eq!(admitting(&c, &known_hosts(&c, node)), [true, true, false]);
    }
    assert!(!accepts(&c, 1, &unshared));
}

#[test]
fn a_node_that_misses_a_removal_is_named_and_brings_no_token_back() {
    let Some(c) = trio("access-offline") else { return };
    let before = known_hosts(&c, "nodo3");
    for node in ["nodo2", "nodo3"] {
        c.ok(node, "pcs cluster stop --force && systemctl stop pcsd");
    }
    c.ok("nodo2", &format!("sed -i 's/\"data_version\": [0-9]*/\"data_version\": 99/' {KNOWN_HOSTS}"));

    let text = c.ok("nodo1", "pcs cluster node remove nodo3.example.com --skip-offline --force");
    assert!(
        text.contains("through nodo2.example.com") && text.contains("relevo revoke nodo3.example.com"),
        "{text}"
    );
    let after = known_hosts(&c, "nodo1");
    assert!(after["nodo3.example.com"].is_null(), "{after}");

    for node in ["nodo2", "nodo3"] {
        c.ok(node, "systemctl start pcsd");
    }
    c.until("nodo2 has the new tokens", |c| known_hosts(c, "nodo2") == after);
    assert_eq!(known_hosts(&c, "nodo1"), after);
    assert_eq!(admitting(&c, &before)[..2], [false, true]);

    c.refused("relevo revoke nodo2.example.com", "is a node of this cluster");
    c.ok("nodo1", "relevo revoke nodo3.example.com");
    assert_eq!(admitting(&c, &before)[..2], [false, false]);

    // The command that readmits the node completes the removal too.
    let shared = known_hosts(&c, "nodo2");
    assert_eq!(admitting(&c, &shared), [true, true, false]);
    c.ok("nodo1", &declare(&[11, 12]));
    assert_eq!(admitting(&c, &shared), [false; 3]);
    assert_eq!(admitting(&c, &known_hosts(&c, "nodo2")), [true, true, false]);
}

#[test]
fn lost_tokens_are_repaired_and_a_reused_host_brings_none_along() {
    let Some(c) = stock_hosts("access-reuse", 3) else { return };
    trust(&c, "nodo1", &[13]);
    let pair = declare(&[11, 12]);
    c.ok("nodo1", &pair);

    for (node, loss) in [
        ("nodo2", "rm /var/lib/pcsd/pcs_users.conf /var/lib/pcsd/known-hosts"),
        ("nodo1", "rm /var/lib/pcsd/pcs_users.conf /var/lib/pcsd/known-hosts"),
        ("nodo2", "truncate -s 20 /var/lib/pcsd/pcs_users.conf"),
    ] {
        c.ok(node, loss);
        let advice = c.diagnosis("");
        assert!(advice.contains("repeat 'relevo vip add'"), "{advice}");
        assert!(has_changed(&c, "nodo1", &pair) && !has_changed(&c, "nodo1", &pair));
        for node in ["nodo1", "nodo2"] {
            assert_eq!(admitting(&c, &known_hosts(&c, node)), [true, true, false]);
        }
    }
    c.ok("nodo2", "test -s /var/lib/pcsd/pcs_users.conf.damaged");

    c.ok("nodo1", "pcs cluster destroy --all --yes");
    c.ok("nodo1", &declare(&[11, 13]));
    assert_eq!(admitting(&c, &known_hosts(&c, "nodo2")), [false, true, false]);
    for node in ["nodo1", "nodo3"] {
        assert_eq!(admitting(&c, &known_hosts(&c, node)), [true, false, true]);
    }
}
