//! Taking over addresses from keepalived and from the legacy layout.

use super::{NEW_CLUSTER, PATIENT, await_listed, await_on, calls, has, has_keepalived, on_both, web_hosts};
use crate::common::cluster_over;

const IP: &str = "172.31.0.101";
const KEEPALIVED: &str = r#"global_defs {
    script_user root
}
vrrp_script web {
    script "/bin/sh -c '! test -e /run/sick'"
    timeout 20
}
vrrp_instance front {
    interface eth0
    virtual_router_id 5
    @nodo1 priority 90
    @nodo2 priority 110
    virtual_ipaddress {
        172.31.0.101
    }
    track_script {
        web
    }
    notify_master "/usr/bin/touch /run/master"
    notify_backup "/bin/rm -f /run/master"
    notify_fault "/bin/rm -f /run/master"
}"#;

#[test]
fn keepalived_is_replaced_and_returns_if_that_fails() {
    if !has_keepalived() {
        return;
    }
    let Some(c) = web_hosts("vip-import") else { return };
    on_both(
        &c,
        &format!("cat >/run/k.conf <<'END'\n{KEEPALIVED}\nEND\n/usr/sbin/keepalived --vrrp -f /run/k.conf"),
    );
    await_on(&c, IP, "nodo2");
    let import = format!("relevo vip import {NEW_CLUSTER} --apply --yes");

    c.ok(
        "nodo1",
        "sed '/interface/a virtual_routes { 198.51.100.0/24 via 192.0.2.1 }' /run/k.conf >/run/bad.conf",
    );
    let (status, text) = c.run("nodo1", &format!("{import} /run/bad.conf"));
    assert!(status != 0 && text.contains("the file on nodo2.example.com amounts to"), "{text}");
    let (status, text) = c.run("nodo1", &format!("{import} /run/bad.conf --force"));
    assert!(
        status != 0 && text.contains("front-route has not started") && text.contains("were undone"),
        "{text}"
    );
    // A node that misses the undoing must not boot with the cluster.
    assert!(text.contains("pcs cluster setup") && !text.contains("--enable"), "{text}");
    on_both(&c, "test ! -e /etc/corosync/corosync.conf && pidof keepalived");
    await_on(&c, IP, "nodo2");

    c.ok("nodo1", "sed 's,! test -e /run/sick,pidof keepalived,' /run/k.conf >/run/own.conf");
    let (status, text) = c.run("nodo1", &format!("{import} /run/own.conf --force"));
    assert!(status != 0 && text.contains("Without keepalived") && text.contains("were undone"), "{text}");
    await_on(&c, IP, "nodo2");

    assert!(c.ok("nodo1", &format!("{import} /run/k.conf")).contains("--prefer nodo2"));
    on_both(&c, "systemctl is-enabled corosync && systemctl is-enabled pacemaker");
    c.until("keepalived has exited", |c| c.run("nodo2", "pidof keepalived").0 != 0);
    await_on(&c, IP, "nodo2");

    c.ok("nodo2", "touch /run/sick");
    await_on(&c, IP, "nodo1");
    c.until("the commands have run", |c| {
        c.run("nodo1", "test -e /run/master").0 == 0 && c.run("nodo2", "test -e /run/master").0 != 0
    });
    c.ok("nodo1", "touch /run/sick");
    c.until("the address is released", |c| !has(c, "nodo1", IP) && !has(c, "nodo2", IP));
}

#[test]
fn an_address_that_keepalived_serves_is_not_lost_to_an_edit_without_a_reload() {
    if !has_keepalived() {
        return;
    }
    let Some(c) = web_hosts("vip-stale-file") else { return };
    let further = "172.31.0.102";
    let file = KEEPALIVED.replace(IP, &format!("{IP}\n        {further}"));
    on_both(
        &c,
        &format!("cat >/run/k.conf <<'END'\n{file}\nEND\n/usr/sbin/keepalived --vrrp -f /run/k.conf"),
    );
    await_on(&c, further, "nodo2");

    on_both(&c, &format!("sed -i '/{further}/d' /run/k.conf"));
    let (status, text) =
        c.run("nodo1", &format!("relevo vip import /run/k.conf {NEW_CLUSTER} --apply --yes"));
    assert!(status != 0 && text.contains(&format!("keepalived serves {further}")), "{text}");
    assert!(has(&c, "nodo2", further));
}

/// The node with the lower priority is the master. The second instance has only scripts, as in a cloud.
/// The stop script ends with keepalived, but its subshell continues.
const WITHOUT_PREEMPTION: &str = r#"global_defs {
    script_user root
}
vrrp_instance front {
    interface eth0
    virtual_router_id 5
    nopreempt
    @nodo1 priority 110
    virtual_ipaddress {
        172.31.0.101
    }
    notify_master "/bin/sh -c 'echo master >>/run/calls'"
    notify_backup "/bin/sh -c 'echo backup >>/run/calls'"
    notify_stop "/bin/sh -c '(sleep 4; echo stop >>/run/calls); true'"
}
vrrp_instance cloud {
    interface eth0
    virtual_router_id 6
    nopreempt
    @nodo1 priority 110
    notify_master "/usr/bin/touch /run/claimed"
}"#;

#[test]
fn the_takeover_needs_one_cluster_and_keeps_the_holder_and_its_role() {
    if !has_keepalived() || !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = web_hosts("vip-holder") else { return };
    for node in ["nodo2", "nodo1"] {
        c.ok(node, &format!("cat >/run/k.conf <<'END'\n{WITHOUT_PREEMPTION}\nEND\n/usr/sbin/keepalived --vrrp -f /run/k.conf"));
        await_on(&c, IP, "nodo2");
    }
    let import = format!("relevo vip import /run/k.conf {NEW_CLUSTER} --apply --yes");

    for (edit, option, words) in [
        ("/nopreempt/a unicast_peer { 172.31.0.13 }", "", "unicast_peer 172.31.0.13"),
        ("s,/run/claimed,/run/other,", "--force", "All nodes run the same commands"),
    ] {
        c.ok("nodo2", &format!("sed -i.old '{edit}' /run/k.conf"));
        let (status, text) = c.run("nodo1", &format!("{import} {option}"));
        assert!(status != 0 && text.contains(words), "{text}");
        c.ok("nodo2", "mv /run/k.conf.old /run/k.conf");
    }

    c.ok("nodo2", "nft 'add table inet f; add chain inet f i { type filter hook input priority 0; }; add rule inet f i udp dport 5405 drop'");
    let (status, text) = c.run("nodo1", &import);
    assert!(status != 0 && text.contains("Allow UDP port 5405") && text.contains("were undone"), "{text}");
    c.ok("nodo2", "nft delete table inet f && rm /run/claimed");

    let hang_up = "timeout 90 sh -c 'until grep -q \"stop keepalived.*nodo2\" /run/out; do sleep 0.05; done' && kill -HUP $!";
    c.ok("nodo1", &format!("{import} >/run/out 2>&1 & {hang_up} && wait $! || ! cat /run/out"));
    await_on(&c, IP, "nodo2");
    for (node, calls) in [("nodo1", "backup stop backup\n"), ("nodo2", "backup master stop master\n")] {
        c.until(&format!("{node} has run: {calls}"), |c| c.ok(node, "xargs </run/calls") == calls);
    }
    c.until("the holder claims the provider's address", |c| c.run("nodo2", "test -e /run/claimed").0 == 0);
    c.ok("nodo1", "test ! -e /run/claimed && relevo vip move cloud nodo1");
    c.until("the other node claims it", |c| c.run("nodo1", "test -e /run/claimed").0 == 0);
}

#[test]
fn the_roles_restart_what_the_stop_script_has_stopped() {
    if !has_keepalived() {
        return;
    }
    let Some(c) = web_hosts("vip-stop-script") else { return };
    let file = KEEPALIVED
        .replace("/usr/bin/touch /run/master", "/bin/rm -f /run/sick")
        .replace("notify_fault \"/bin/rm -f /run/master", "notify_stop \"/usr/bin/touch /run/sick");
    on_both(
        &c,
        &format!("cat >/run/k.conf <<'END'\n{file}\nEND\n/usr/sbin/keepalived --vrrp -f /run/k.conf"),
    );
    await_on(&c, IP, "nodo2");

    c.ok("nodo1", &format!("relevo vip import /run/k.conf {NEW_CLUSTER} --apply --yes"));
    await_on(&c, IP, "nodo2");

    c.ok("nodo2", "test ! -e /run/sick && touch /run/sick");
    c.until("the check applies", |c| !has(c, "nodo1", IP) && !has(c, "nodo2", IP));
}

#[test]
fn the_legacy_layout_is_converted_without_a_restart() {
    let Some(c) = cluster_over("vip-legacy", 2, PATIENT) else { return };
    c.ok(
        "nodo1",
        &format!(
            "set -e
             pcs resource create old-link ocf:relevo:healthcheck interface=eth0 interval_ms=500 fall=20 rise=2 timeout_ms=2000 clone
             pcs resource create old-check ocf:relevo:healthcheck check='/usr/bin/test ! -e /run/a;b' interval_ms=250 fall=3 rise=3 clone
             pcs resource create old ocf:heartbeat:IPaddr2 ip={IP} cidr_netmask=16 nic=eth0 meta resource-stickiness=800
             for check in old-link old-check; do
                 pcs constraint location old rule constraint-id=$check-score score-attribute=$check \"defined $check\"
             done"
        ),
    );
    await_listed(&c, ": healthy", 2);
    c.ok("nodo1", "relevo vip move old nodo1 && pcs resource meta old resource-stickiness=999999");

    c.ok("nodo1", "pcs cluster cib >/run/legacy.xml");
    let prefer = "constraint location old rule constraint-id=old-prefer score=900 \
                  '#uname eq nodo1.example.com and old-link eq 1000 and old-check eq 1000";
    for (edit, is_refused, words) in [
        ("constraint delete old-check-score", true, "old-check-score was deleted"),
        ("constraint location add old-prefer old nodo1.example.com 900", true, "old-prefer was changed"),
        (&format!("{prefer} and date-spec hours=2-4'"), true, "old-prefer was changed"),
        (&format!("{prefer}'"), false, "score=900"),
        ("resource update old-link check=/bin/true", false, "interval_ms=9500"),
    ] {
        c.ok("nodo1", &format!("pcs {edit}"));
        let (status, text) = c.run("nodo1", "relevo vip convert --dry-run");
        assert!((status != 0) == is_refused && text.contains(words), "{edit}: {text}");
        c.ok(
            "nodo1",
            "relevo vip convert --dry-run --force && pcs cluster cib-push /run/legacy.xml --config",
        );
    }
    await_listed(&c, ": healthy", 2);

    let before = calls(&c, "old");
    let parameters = || c.ok("nodo1", "cibadmin -Q -o resources | grep '<nvpair'");
    let tuned = parameters();
    assert!(c.ok("nodo1", "relevo vip convert --yes").contains("down for 9500ms"));
    let converted = parameters();
    assert!(tuned.lines().all(|line| converted.contains(line)), "{tuned}\n{converted}");
    c.ok("nodo1", "relevo events --summary old-check | grep ^old-check");
    await_listed(&c, ": healthy", 2);
    assert_eq!(calls(&c, "old"), before);

    c.ok("nodo1", "pcs resource ban old nodo2.example.com && touch '/run/a;b'");
    await_listed(&c, "a constraint overrides health: cli-ban-old", 1);
    c.ok("nodo1", "pcs resource clear old");
    await_on(&c, IP, "nodo2");

    c.ok("nodo1", "pcs resource delete old && relevo vip remove old");
    assert!(!c.ok("nodo1", "cibadmin -Q -o configuration").contains("\"old"));
}
