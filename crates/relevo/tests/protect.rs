//! `relevo protect` with Debian's quorum device. SBD is mocked; `tests/vm` has the same scenarios with real watchdogs.

use crate::common::{Cluster, PASSWORD, cluster, machines};

const SBD: &str = include_str!("mocks/sbd.sh");
const NODES: [&str; 2] = ["nodo1", "nodo2"];
const PROTECT: &str = "relevo protect --witness nodo3";

fn says(c: &Cluster, line: &str, status: i32, parts: &[&str]) {
    let (found, text) = c.run("nodo1", line);
    assert!(
        found == status && parts.iter().all(|part| text.contains(part)),
        "{line}: {found}, {parts:?}\n{text}"
    );
}

/// Two nodes without fencing that run a resource, and a third host.
fn pair_and_witness() -> Option<Cluster> {
    if !test_support::has_upstream(&["/usr/bin/corosync-qnetd"]) {
        return None;
    }
    let c = machines("protect", 3)?;
    for node in ["nodo1", "nodo2", "nodo3"] {
        c.ok(node, &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    let auth =
        "pcs host auth nodo1 addr=172.31.0.11 nodo2 addr=172.31.0.12 nodo3 addr=172.31.0.13 -u hacluster";
    c.until("pcsd answers", |c| c.run("nodo1", &format!("{auth} -p {PASSWORD}")).0 == 0);
    c.ok("nodo1", "pcs cluster setup pair nodo1 nodo2 --start --enable --wait");
    c.ok("nodo1", "pcs property set stonith-enabled=false");
    c.ok("nodo1", "pcs resource create app ocf:pacemaker:Dummy --wait=60");
    Some(c)
}

#[test]
fn a_pair_gets_watchdog_fencing_or_stays_as_it_was() {
    let Some(c) = pair_and_witness() else { return };
    for node in NODES {
        c.ok(node, "touch /run/watchdog; echo SBD_WATCHDOG_DEV=/run/watchdog >/etc/default/sbd");
    }
    says(&c, PROTECT, 1, &["sbd is not installed on nodo1, nodo2"]);
    NODES.iter().for_each(|node| drop(c.ok(node, &SBD.replace("/dev/mock", "/run/watchdog"))));
    says(&c, "relevo protect --witness nodo9", 1, &["nodo9"]);
    says(
        &c,
        "relevo protect --disk /dev/null",
        1,
        &["/dev/null is not a readable block device on nodo1, nodo2"],
    );
    says(
        &c,
        &format!("{PROTECT} --dry-run"),
        0,
        &["pcs quorum device add timeout=5500", "resources will move"],
    );
    says(&c, PROTECT, 1, &["use --yes to override"]);

    // The lab does not start sbd together with Corosync, so the last check fails.
    says(&c, &format!("{PROTECT} --yes"), 1, &["sbd is not running on", "previous fencing settings"]);
    for node in NODES {
        let conf = c.ok(node, "cat /etc/corosync/corosync.conf");
        assert!(conf.contains("two_node: 1") && !conf.contains("device {"), "{conf}");
        assert_eq!(c.run(node, "systemctl is-enabled sbd").1, "disabled\n");
    }
    says(
        &c,
        "pcs property config; pcs status",
        0,
        &["stonith-enabled=false", "Online: [ nodo1 nodo2 ]", "Started nodo"],
    );

    for node in NODES {
        c.ok(node, "systemctl start sbd; ln -s /bin/sleep /run/sbd; /run/sbd 900 >/dev/null 2>&1 & echo $! >/run/sbd.pid");
    }
    says(&c, &format!("{PROTECT} --yes"), 0, &["Fencing is set up"]);
    says(&c, "relevo protect", 0, &["each node can be fenced by its watchdog", "nothing to change"]);
    says(&c, "relevo doctor | grep SBD", 0, &["✓ the SBD settings, devices and timeouts fit together"]);
    assert!(!c.ok("nodo1", "relevo failover-time").contains("quorum device"));
    // A timeout with a unit counts, and the wait must be twice as long.
    for node in NODES {
        c.ok(node, "sed -i '/^SBD_WATCHDOG_TIMEOUT/s/=.*/=18s/' /etc/default/sbd");
    }
    says(&c, "relevo doctor", 1, &["less than twice the watchdog timeout (18 s)"]);
    says(&c, "relevo protect --yes", 0, &["stonith-watchdog-timeout=36", "Fencing is set up"]);
    c.until("both nodes have published the timeout", |c| {
        c.ok("nodo1", "cibadmin -Q").matches(";timeout=18").count() == 2
    });
    c.ok("nodo1", "pcs quorum device update timeout=10000 sync_timeout=30000");
    c.until("the device votes again", |c| {
        c.ok("nodo1", "relevo failover-time").contains("vote of the quorum device")
    });
    says(
        &c,
        "pcs status",
        0,
        &["sync_timeout (30 s) of the quorum device is not shorter than the watchdog timeout (18 s)"],
    );

    c.ok("nodo2", "rm /run/watchdog");
    let missing = "nodo2 has no watchdog /run/watchdog";
    says(&c, "relevo doctor", 1, &[missing, "pcs stonith sbd watchdog list"]);
    c.until("the status names the watchdog", |c| {
        c.ok("nodo2", "cibadmin -Q >/dev/null");
        c.ok("nodo1", "pcs status").contains(missing)
    });
}

#[test]
fn existing_devices_are_enabled_and_tested() {
    let Some(c) = cluster("protect-test", 2) else { return };
    c.shorten_detection();
    let test = |node: &str| format!("relevo protect --test {node}.example.com");
    says(&c, &format!("{} --yes", test("nodo2")), 1, &["Fencing is disabled"]);
    let wrong = "nodo1.example.com:7;nodo2.example.com:8";
    c.ok("nodo1", &format!("pcs stonith create plugs fence_lab pcmk_host_map='{wrong}' --wait=30"));
    for node in ["nodo1", "nodo2"] {
        let (status, text) = c.run(node, "relevo protect --yes 2>&1");
        assert!(status == 1 && text.contains("but none named 7"), "{text}");
    }
    let web = |form: &str, path: &str| {
        let url = format!("https://nodo1.example.com:2224/{path}");
        c.ok("host", &format!("curl -skL -c /run/jar -b /run/jar {form} '{url}'"))
    };
    web(&format!("-d username=hacluster -d password={PASSWORD}"), "login");
    let preview = web("", "manage/fencing?do=protect");
    assert!(preview.contains("but none named 7") && !preview.contains(">Selected"), "{preview}");

    let map = "nodo1.example.com:nodo1;nodo2.example.com:nodo2";
    c.ok("nodo1", &format!("pcs stonith update plugs pcmk_host_map='{map}' --wait=30"));
    says(&c, "relevo protect --dry-run", 0, &["  pcs property set stonith-enabled=true"]);
    let preview = web("", "manage/fencing?do=protect");
    assert!(preview.contains("Configured devices <span class=\"pill ok\">Selected"), "{preview}");
    web("-d do=protect -d step=go -d 'looked=relevo protect --yes'", "manage/do");
    c.until("fencing is enabled", |c| c.ok("nodo1", "pcs property config").contains("stonith-enabled=true"));
    says(&c, "pcs property config", 0, &["priority-fencing-delay=15s"]);
    c.ok("nodo1", "pcs constraint location CLUSTER_IP prefers nodo2.example.com");
    c.until("nodo2 has the address", |c| c.holders() == ["nodo2"]);
    says(&c, &format!("{} --yes", test("nodo1")), 1, &["run this command on another node"]);
    says(&c, &test("nodo2"), 1, &["use --yes to override"]);
    assert_eq!(c.holders(), ["nodo2"]);
    let phases = [
        "nodo2.example.com left the cluster",
        "fencing was confirmed",
        "recovered: CLUSTER_IP",
        "Verified: nodo2",
    ];
    says(&c, &format!("{} --yes", test("nodo2")), 0, &phases);
}

#[test]
fn a_fencing_test_fails_unless_it_hits_exactly_its_target() {
    let Some(c) = cluster("protect-proof", 3) else { return };
    c.shorten_detection();
    c.ok("nodo1", "pcs stonith create power fence_lab --wait=30 && pcs property set stonith-enabled=true");
    let test = "relevo protect --test nodo2.example.com --yes";
    let restart = |node: &str| {
        c.until("the node has started", |c| {
            c.run(node, "pcs cluster stop --force; pcs cluster start --wait=60").0 == 0
        });
    };

    c.ok("nodo2", "touch /run/not-reset && systemctl stop pcsd");
    says(&c, test, 1, &["not verified, and nothing was fenced"]);
    c.ok("nodo2", "test -e /run/not-reset && crm_node --name && systemctl start pcsd");
    c.until("pcsd answers", |c| c.run("nodo1", "pcs pcsd status").0 == 0);

    c.lab.strip("strip-a", "lies").unwrap();
    says(&c, test, 1, &["nodo2.example.com has kept running"]);
    c.ok("nodo2", "test -e /run/not-reset");
    restart("nodo2");

    // The agent resets nodo3 together with its target, as a shared outlet would.
    c.lab.strip("strip-a", "works pause=100").unwrap();
    let agent = r#"#!/bin/sh
input=$(cat)
case $input in *action=reboot*) fence_lab -o reboot -n nodo3 ;; esac
echo "$input" | exec fence_lab "$@""#;
    for node in ["nodo1", "nodo2", "nodo3"] {
        c.ok(
            node,
            &format!("cat >/usr/sbin/fence_shared <<'END'\n{agent}\nEND\nchmod +x /usr/sbin/fence_shared"),
        );
    }
    c.ok(
        "nodo1",
        "pcs stonith create shared fence_shared && pcs constraint location shared avoids nodo3.example.com",
    );
    c.ok("nodo1", "pcs stonith disable power --wait=30");
    let (status, text) = c.run("nodo1", test);
    assert!(status == 1 && !text.contains("Verified"), "{text}");
    assert!(
        text.contains("nodo3.example.com was reset") || text.contains("nodo3.example.com does not report"),
        "{text}"
    );
}

#[test]
fn a_fencing_test_of_a_port_relies_on_the_status_of_the_device() {
    let Some(c) = cluster("protect-port", 2) else { return };
    c.shorten_detection();
    // A port of a switch is a file on nodo1, which the agent creates to cut a node off.
    let agent = r#"#!/bin/sh
eval "$(test $# = 0 && grep -E '^(action|plug)=[a-z0-9.]*$')"
case ${action:-metadata} in
metadata) fence_lab -o metadata | sed '/"reboot"\/>/{/<action/d}; s/automatic="0"/automatic="1"/' ;;
off) test -e /run/lies || touch /run/port-$plug ;;
on) rm -f /run/port-$plug ;;
status) test ! -e /run/port-$plug || exit $(cat /run/exit-when-off || echo 2) ;;
esac"#;
    for node in NODES {
        c.ok(
            node,
            &format!("cat >/usr/sbin/fence_port <<'END'\n{agent}\nEND\nchmod +x /usr/sbin/fence_port"),
        );
    }
    c.ok(
        "nodo1",
        "pcs stonith create ports fence_port pcmk_host_list='nodo1.example.com nodo2.example.com' --force",
    );
    c.ok(
        "nodo1",
        "pcs constraint location ports avoids nodo2.example.com && pcs property set stonith-enabled=true",
    );
    c.settle();
    let test = "relevo protect --test nodo2.example.com --yes";

    c.ok("nodo1", "touch /run/lies");
    says(&c, test, 1, &["has kept running"]);

    let restart = || {
        c.until("nodo2 has started", |c| {
            c.run("nodo2", "pcs cluster stop --force; pcs cluster start --wait=60").0 == 0
        });
    };
    c.ok("nodo1", "rm /run/lies; echo 1 >/run/exit-when-off");
    restart();
    says(&c, test, 1, &["is not verified: its device does not report"]);

    c.ok("nodo1", "rm /run/exit-when-off /run/port-nodo2.example.com");
    restart();
    says(&c, test, 0, &["reports that nodo2.example.com, and no other node, is cut off"]);
}

#[test]
fn a_fencing_test_passes_if_the_node_rejoins_between_two_checks() {
    let Some(c) = cluster("protect-rejoin", 2) else { return };
    c.shorten_detection();
    c.ok("nodo1", "pcs constraint location CLUSTER_IP prefers nodo2.example.com");
    c.ok("nodo1", "pcs stonith create power fence_lab --wait=30 && pcs property set stonith-enabled=true");
    c.until("nodo2 has the address", |c| c.holders() == ["nodo2"]);

    let test = "echo $$ >/run/test.pid; exec relevo protect --test nodo2.example.com --yes";
    std::thread::scope(|scope| {
        scope.spawn(|| says(&c, test, 0, &["nodo2.example.com left the cluster", "recovered: CLUSTER_IP"]));

        // The command is suspended for as long as the node is away.
        c.until("nodo2 is off", |c| c.holders() != ["nodo2"]);
        c.ok("nodo1", "kill -STOP $(cat /run/test.pid)");
        c.until("nodo2 is back", |c| c.holders() == ["nodo2"]);
        c.ok("nodo1", "kill -CONT $(cat /run/test.pid)");
    });
}

#[test]
fn the_advised_fencing_delay_lets_the_active_node_survive_a_split() {
    const WARNING: &str = "No fencing delay is configured";
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = cluster("fence-race", 2) else { return };
    c.shorten_detection();
    c.ok("nodo1", "pcs constraint location CLUSTER_IP prefers nodo2.example.com");
    c.ok("nodo1", "pcs stonith create power fence_lab --wait=30 && pcs property set stonith-enabled=true");
    for command in [
        "relevo status",
        "relevo doctor --local",
        "relevo doctor --resources",
        "relevo rolling --restart --dry-run",
    ] {
        let text = c.run("nodo1", command).1;
        assert!(text.contains(WARNING) && text.contains("priority-fencing-delay"), "{command}: {text}");
    }

    let warning = c.ok("nodo1", &format!("pcs status | grep '{WARNING}'"));
    c.ok("nodo1", warning.split_once("Next: ").unwrap().1.trim());
    c.settle();
    assert!(!c.ok("nodo1", "pcs status").contains(WARNING));
    assert_eq!(c.holders(), ["nodo2"]);
    assert!(c.ok("nodo1", "relevo failover-time | grep delay").contains(" 15 s "));

    // The tie breaker favours nodo1, so only the priority can save nodo2.
    let rules = "add table inet t; add chain inet t c { type filter hook input priority 0; }; \
                 add rule inet t c udp dport 5405 drop";
    for node in NODES {
        c.ok(node, &format!("nft '{rules}'"));
    }
    c.until("nodo2 has fenced nodo1", |c| {
        c.ok("nodo2", "pcs stonith history").contains("nodo1.example.com successful")
    });
    assert!(c.has_address("nodo2"));
}

/// `null` is the plugin of cluster-glue that reports success without doing anything.
#[test]
fn a_plugin_of_cluster_glue_is_run_through_fence_legacy() {
    if !test_support::has_upstream(&["/usr/sbin/stonith"]) {
        return;
    }
    let Some(c) = cluster("protect-glue", 2) else { return };
    says(&c, "pcs stonith create old null", 1, &["hostlist"]);
    c.ok("nodo1", "pcs stonith create old null hostlist=nodo2.example.com --wait=60");
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    says(&c, "stonith_admin --list nodo2.example.com", 0, &["old"]);
    c.lab.kill("nodo2").unwrap();
    c.until("the node is fenced", |c| {
        c.ok("nodo1", "pcs stonith history").contains("nodo2.example.com successful")
    });
}
