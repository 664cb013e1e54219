//! `crm cluster`, `crm corosync` and `crm sbd` over a real SSH server, on hosts that do not run pcsd.

use crate::common::Cluster;
use crate::common::ssh::{ROOT_PASSWORD, WITH_PASSWORD, limit_connections, machines_with_ssh};
use crate::common::terminal::{IN_SESSION, Session};

const SBD: &str = include_str!("mocks/sbd.sh");
/// Adds the user alice with root's password. She has root's id too, so that a script can stand in for sudo.
const ADD_SUDOER: &str = r#"mkdir /root/alice; echo alice:x:0:0::/root/alice:/bin/sh >>/etc/passwd
    grep ^root: /etc/shadow | sed s/^root/alice/ >>/etc/shadow
    printf '#!/bin/sh\nshift 2; SUDO_USER=alice HOME=/root exec "$@"\n' >/run/relevo/bin/sudo; chmod +x /run/relevo/bin/sudo"#;

fn shows(c: &Cluster, host: &str, line: &str, parts: &[&str]) {
    let text = c.ok(host, &format!("{{ {line}; }}"));
    assert!(parts.iter().all(|part| text.contains(part)), "{host}: {line} lacks one of {parts:?}\n{text}");
}

fn refuses(c: &Cluster, host: &str, line: &str, part: &str) {
    let (status, text) = c.run(host, line);
    assert!(status == 1 && text.contains(part), "{host}: {line}\n{text}");
}

fn is_running(c: &Cluster, host: &str) -> bool {
    c.run(host, "systemctl is-active pacemaker").0 == 0
}

#[test]
fn init_and_join_give_a_working_failover() {
    let Some(c) = machines_with_ssh("crm-pair", 3) else { return };
    refuses(&c, "nodo1", "crm cluster init </dev/null", "use -y");
    refuses(&c, "nodo1", "crm cluster init -y -A 172.31.0.12", "already in use");
    refuses(&c, "nodo1", "crm cluster init -y -i eth9", "eth9");
    refuses(
        &c,
        "nodo2",
        &format!("{WITH_PASSWORD} crm cluster join -y -c nodo3"),
        "nodo3 is not in a cluster",
    );
    assert_ne!(c.run("nodo1", "test -e /etc/corosync/corosync.conf").0, 0);

    c.ok("nodo1", "crm cluster init -y -A 172.31.0.100");
    assert_eq!(c.holders(), ["nodo1"]);
    refuses(&c, "nodo1", "crm cluster init -y", "are running on this node");
    c.ok("nodo2", &format!("{WITH_PASSWORD} crm cluster join -y -c nodo1"));
    shows(&c, "nodo2", "crm status", &["Online: [ nodo1.example.com nodo2.example.com ]"]);
    assert_eq!(c.holders(), ["nodo1"]);
    assert_eq!(
        c.ok("nodo1", "crm history resource admin-ip").lines().count(),
        1,
        "the join must not restart the address"
    );
    assert_eq!(c.ok("nodo2", "crm corosync get quorum.two_node"), "1\n");
    assert_ne!(c.run("nodo2", "test -e /var/lib/pcsd/known-hosts").0, 0);

    shows(&c, "nodo2", "crm cluster run 'echo on $(hostname -s)'", &["on nodo1", "on nodo2"]);
    refuses(&c, "nodo2", "crm cluster run 'test $(hostname -s) = nodo2'", "failed on nodo1.example.com");
    c.ok(
        "nodo1",
        "mkdir /root/d && echo one >'/root/d/a b' && chmod 640 /root/d/* && cd /root && crm cluster copy d",
    );
    assert_eq!(c.ok("nodo2", "stat -c %a /root/d/*; crm cluster diff '/root/d/a b'"), "640\n");
    shows(&c, "nodo2", "echo two >'/root/d/a b'; crm cluster diff '/root/d/a b'", &["-two\n+one\n"]);
    shows(
        &c,
        "nodo1",
        "crm corosync set totem.max_messages 20; crm corosync diff",
        &["-    max_messages: 20"],
    );
    refuses(&c, "nodo1", "crm cluster health", "corosync.conf differs");
    c.ok("nodo1", "crm corosync push && crm corosync reload");
    c.ok("nodo1", "crm cluster health");
    assert_eq!(c.ok("nodo2", "crm corosync pull nodo1 2>/dev/null; crm corosync diff"), "");
    shows(
        &c,
        "nodo1",
        "crm corosync status; crm corosync status quorum; crm cluster status",
        &["connected", "Quorate", "active/running/enabled"],
    );

    shows(&c, "nodo2", "crm cluster rename pair", &["crm cluster restart --all"]);
    c.ok("nodo2", "crm cluster disable --all");
    assert_eq!(c.run("nodo1", "systemctl is-enabled pacemaker").1, "disabled\n");
    c.ok("nodo2", "crm cluster stop --all");
    assert!(!is_running(&c, "nodo1") && !is_running(&c, "nodo2") && c.holders().is_empty());
    c.ok("nodo1", "crm cluster enable --now --all && crm cluster restart --all --wait");
    shows(
        &c,
        "nodo1",
        "corosync-cmapctl -g totem.cluster_name; crm configure get_property cluster-name",
        &["= pair\npair"],
    );
    c.until("the address is started", |c| c.holders().len() == 1);

    let (active, other) = c.active_and_other();
    c.lab.kill(&active).unwrap();
    c.until("the address has moved", |c| c.has_address(&other));
    shows(
        &c,
        &other,
        &format!("crm history node {active}; crm history resource 'admin.*'"),
        &["lost", "admin-ip"],
    );
    refuses(&c, &other, "crm cluster restart --all", &format!("cannot reach {active}"));
    assert!(c.has_address(&other));
    refuses(&c, &other, &format!("crm cluster remove -y {active}"), "use crm --force");
    c.ok(&other, &format!("crm cluster remove -F {active}"));
    assert!(c.has_address(&other) && !c.ok(&other, "crm node show").contains(&active));
    refuses(&c, &other, &format!("crm cluster remove -y {other}"), "requires --force");
    c.ok(&other, &format!("crm cluster remove -F {other}"));
    assert!(!is_running(&c, &other) && !c.has_address(&other));
}

#[test]
fn init_join_and_remove_ask_their_questions() {
    let Some(c) = machines_with_ssh("crm-questions", 3) else { return };
    let session = |host, command| {
        Session::start(c.lab.command(host, &[&IN_SESSION[..], &["crm", "cluster", command]].concat()))
    };
    let mut s = session("nodo1", "init");
    s.expect("Address for ring0 [172.31.0.11]: ").send("\r");
    s.expect("quorum device (y/n)? ").send("n\r").expect("SBD (y/n)? ").send("n\r");
    s.expect("virtual IP address (y/n)? ").send("y\r").expect("Virtual IP: ").send("192.0.2.1\r");
    s.expect("no interface of this node is in the network").expect("Virtual IP: ").send("172.31.0.100\r");
    assert_eq!(s.expect("Done").finish(), Some(0));

    let mut s = session("nodo2", "join");
    s.expect("existing node: ")
        .send("172.31.0.11\r")
        .expect("password: ")
        .send(&format!("{ROOT_PASSWORD}\r"));
    s.expect("Address for ring0 [172.31.0.12]: ").send("\r");
    assert_eq!(s.expect("Done").finish(), Some(0));
    // A third node joins through the second, and can then reach the first.
    for node in ["nodo2", "nodo3"] {
        c.ok(node, ADD_SUDOER);
    }
    c.ok("nodo3", &format!("{WITH_PASSWORD} SUDO_USER=alice crm cluster join -y -c alice@nodo2 -i eth0"));
    shows(&c, "nodo1", "crm cluster run 'echo as $SUDO_USER' nodo3", &["as alice"]);
    c.ok("nodo3", "crm cluster run true");
    c.all_online();
    a_report_has_all_nodes_and_no_secrets(&c);

    let mut s = session("nodo3", "remove");
    s.expect("to remove: ")
        .send("172.31.0.11\r")
        .expect("Remove nodo1.example.com from the cluster (y/n)? ")
        .send("y\r");
    assert_eq!(s.expect("Done").finish(), Some(0));
    c.until("the address has moved", |c| c.holders().len() == 1 && !c.has_address("nodo1"));
    assert_ne!(c.run("nodo1", "test -e /etc/corosync/corosync.conf").0, 0);
    assert_eq!(
        c.ok("nodo2", "crm corosync get nodelist.node.name"),
        "nodo2.example.com\nnodo3.example.com\n"
    );

    for n in [2, 3] {
        c.ok(&format!("nodo{n}"), &format!("ip addr add 10.9.0.{n}/24 dev eth0"));
    }
    shows(
        &c,
        "nodo2",
        "crm corosync link add nodo2=10.9.0.2 nodo3=10.9.0.3 options knet_link_priority=2; crm corosync link show",
        &["Link 1:", "knet_link_priority:\t2"],
    );
    c.ok("nodo3", "crm corosync link remove 1");

    c.ok("nodo2", "crm --wait configure primitive app ocf:pacemaker:Dummy");
    refuses(&c, "nodo2", "crm maintenance action app reload", "not in maintenance mode");
    c.ok(
        "nodo2",
        "crm maintenance on app && crm maintenance action app reload && crm maintenance action app stop ssh",
    );
    refuses(
        &c,
        "nodo2",
        "crm maintenance action app monitor ssh",
        "failed on nodo2.example.com, nodo3.example.com",
    );
}

/// Root cannot log in to nodo3, and nodo2 greets whoever logs in.
fn a_report_has_all_nodes_and_no_secrets(c: &Cluster) {
    c.ok("nodo2", "echo 'echo Welcome' >/root/.bashrc");
    c.ok("nodo1", "crm options set report.sanitize_rule 'passw.*|fake.*:raw'");
    c.ok("nodo1", "crm --wait configure primitive shop ocf:pacemaker:Dummy params fake=opensesame");
    c.ok("nodo1", "echo 'the word is opensesame' >/root/app.log");
    c.ok("nodo1", "cd /root && crm report -E app.log -X ServerAliveCountMax=5 rep && tar xf rep.tar.*");
    c.ok("nodo1", "cd /root/rep && ls nodo[123].example.com/cib.xml | wc -l | grep -x 3");
    assert_eq!(c.ok("nodo1", "cat /root/rep/nodo1*/app.log"), "the word is ******\n");
    assert_eq!(
        c.ok("nodo1", "find /root/rep -type f -exec bzcat -f {} + | grep -c opensesame || true"),
        "0\n"
    );
    refuses(c, "nodo1", "crm report -S -d /root/rep", "use -Z");
    refuses(c, "nodo1", "crm report -S -d -Z /root/sshd", "is not a report");
    c.ok("nodo1", "crm report -f 1d -Z -Q -S -D -d /root/rep && ! test -e /root/rep/nodo2.example.com");
    c.ok("nodo2", "rm /root/.bashrc");
    c.ok("nodo1", "crm -F resource cleanup shop '' && crm configure delete --force shop");
}

/// The stages are those that Azure's SAP automation calls.
#[test]
fn a_cluster_is_set_up_in_stages_with_an_ssh_agent() {
    let Some(c) = machines_with_ssh("crm-stages", 2) else { return };
    let key = c.ok("nodo1", "ssh-keygen -q -t ed25519 -N '' -f /root/admin && cat /root/admin");
    let in_agent = |line: &str| format!("ssh-agent sh -c \"ssh-add -q /root/admin && {line}\"");
    c.ok("nodo2", &format!("{{ umask 077; printf '%s' '{key}' >/root/admin; }}"));
    refuses(&c, "nodo1", "crm cluster init -y --use-ssh-agent ssh", "no SSH agent");
    c.ok("nodo1", &in_agent("crm cluster init -y --use-ssh-agent ssh"));
    for stage in ["csync2 --interface eth0", "-u corosync", "cluster --name prod.eu"] {
        c.ok("nodo1", &format!("crm cluster init -y {stage}"));
    }
    refuses(&c, "nodo1", "crm cluster init -y corosync", "are running on this node");
    for stage in ["csync2", "cluster"] {
        c.ok("nodo2", &in_agent(&format!("crm cluster join -y -c nodo1 {stage}")));
    }
    c.all_online();
    assert_eq!(c.ok("nodo2", "crm corosync get totem.cluster_name"), "prod.eu\n");
    for node in ["nodo1", "nodo2"] {
        assert!(!c.ok(node, "ls /root/.ssh").contains("id_"), "{node} has a key of its own");
    }

    c.ok("nodo1", "crm configure primitive edge ocf:pacemaker:remote server=nodo2 meta target-role=Stopped");
    shows(
        &c,
        "nodo1",
        "crm --wait node attribute edge set site north; crm status",
        &["RemoteOFFLINE: [ edge ]"],
    );
    c.ok("nodo1", "crm cluster remove -y edge");
    c.until("the remote node is gone", |c| !c.ok("nodo1", "cibadmin -Q").contains("uname=\"edge\""));
    assert!(!c.ok("nodo1", "crm status").contains("edge"));
    c.ok("nodo1", "crm cluster stop");
    shows(&c, "nodo1", "crm configure show", &["is not running", "stonith-enabled=false"]);
}

#[test]
fn a_node_joins_within_a_limit_on_ssh_connections_and_loses_its_key_when_it_leaves() {
    if !test_support::has_tools(&["iptables"]) {
        return;
    }
    let Some(c) = machines_with_ssh("crm-keys", 2) else { return };
    c.ok("nodo2", "ssh-keygen -q -t ed25519 -N '' -C personal -f /root/.ssh/id_ed25519");
    c.ok("nodo1", "crm cluster init -y");
    for node in ["nodo1", "nodo2"] {
        limit_connections(&c, node);
    }
    c.ok("nodo2", &format!("{WITH_PASSWORD} crm cluster join -y -c nodo1"));
    c.ok("nodo1", "crm cluster remove -y nodo2");

    for (node, peer) in [("nodo1", "nodo2"), ("nodo2", "nodo1")] {
        let (_, text) = c.run(node, &format!("ssh -oBatchMode=yes -oStrictHostKeyChecking=no {peer} true"));
        assert!(text.contains("Permission denied"), "{node}: {text}");
    }
}

#[test]
fn a_quorum_device_is_set_up() {
    if !test_support::has_upstream(&["/usr/bin/corosync-qnetd"]) {
        return;
    }
    let Some(c) = machines_with_ssh("crm-qdevice", 3) else { return };
    let has_votes = |votes: &'static str| {
        move |c: &Cluster| c.run("nodo2", "crm corosync status quorum").1.contains(votes)
    };
    refuses(&c, "nodo1", "crm cluster init -y --qnetd-hostname nodo3 --qdevice-algo best", "best");
    refuses(&c, "nodo1", "crm cluster init -y qdevise", "stage 'qdevise'");
    assert_ne!(c.run("nodo1", "test -e /etc/corosync/corosync.conf").0, 0);
    // The server needs only its own package.
    c.ok("nodo3", "rm /run/relevo/bin/relevo");
    c.ok("nodo1", &format!("{WITH_PASSWORD} crm cluster init -y -n shop --qnetd-hostname nodo3 nodo1 nodo2"));
    c.until("the device votes", has_votes("Total votes:      3"));
    shows(
        &c,
        "nodo2",
        "crm corosync status qnetd; crm corosync status qdevice",
        &["Cluster \"shop\"", "Fifty-Fifty"],
    );
    refuses(&c, "nodo2", "crm cluster rename other", "quorum device");
    c.ok("nodo2", "crm cluster remove -y --qdevice");
    assert_eq!(c.ok("nodo1", "crm corosync get quorum.two_node"), "1\n");
    c.ok("nodo2", "crm cluster init qdevice -y --qnetd-hostname nodo3 --qdevice-heuristics /bin/true");
    c.until("the device votes again", has_votes("Total votes:      3"));
}

/// qnetd tells clusters apart only by their names, and crmsh refuses a name that is in use.
#[test]
fn two_clusters_on_one_quorum_server_need_different_names() {
    if !test_support::has_upstream(&["/usr/bin/corosync-qnetd"]) {
        return;
    }
    let Some(c) = machines_with_ssh("crm-qnetd-name", 3) else { return };
    let init = format!("{WITH_PASSWORD} crm cluster init -y --qnetd-hostname nodo3");
    c.ok("nodo1", &init);
    // The command has waited for the vote.
    shows(&c, "nodo1", "crm corosync status quorum", &["Total votes:      2"]);
    refuses(&c, "nodo2", &init, "A cluster named 'hacluster' already uses nodo3");
    assert_ne!(c.run("nodo2", "test -e /etc/corosync/corosync.conf").0, 0);
    c.ok("nodo2", "crm cluster init -y");
    refuses(&c, "nodo2", &init.replace("init", "init qdevice"), "already uses nodo3");
    assert!(!c.ok("nodo2", "cat /etc/corosync/corosync.conf").contains("device"));
}

/// The dialogue is that of Microsoft's guide for Pacemaker on SLES in Azure.
#[test]
fn prepared_sbd_disks_and_settings_are_kept() {
    const SETTINGS: &str = "# Agreed with the storage team\nSBD_DEVICE='/run/disk1'\nSBD_WATCHDOG_DEV=/dev/mock\n\
                            SBD_SYNC_RESOURCE_STARTUP=no\nSBD_OPTS=\"-t 0\"\n";
    let Some(c) = machines_with_ssh("crm-sbd-prepared", 1) else { return };
    c.ok("nodo1", SBD);
    c.ok("nodo1", "mknod /run/disk1 b 60 0; sbd -d /run/disk1 -4 120 -1 60 create; systemctl start sbd");
    c.ok("nodo1", "ln -s /bin/sleep /run/sbd; /run/sbd 900 >/dev/null 2>&1 & echo $! >/run/sbd.pid; true");
    c.ok("nodo1", &format!("cat >/etc/default/sbd <<'END'\n{SETTINGS}END\nsystemctl enable sbd"));
    let mut s =
        Session::start(c.lab.command("nodo1", &[&IN_SESSION[..], &["crm", "cluster", "init"]].concat()));
    s.expect("Address for ring0").send("\r").expect("quorum device (y/n)? ").send("n\r");
    s.expect("use SBD (y/n)? ").send("y\r").expect("use /run/disk1 - overwrite (y/n)? ").send("n\r");
    s.expect("virtual IP address (y/n)? ").send("n\r");
    assert_eq!(s.expect("Done").finish(), Some(0));
    assert_eq!(c.ok("nodo1", "grep -c create /var/log/sbd-calls"), "1\n");
    shows(&c, "nodo1", "crm configure show stonith-sbd", &["stonith:fence_sbd", "/run/disk1"]);

    let before = c.ok("nodo1", "cat /etc/default/sbd");
    assert!(before.starts_with(&SETTINGS.replace("-t 0", "-n nodo1.example.com -t 0")), "{before}");
    c.ok("nodo1", "crm --force sbd configure watchdog-timeout=100");
    let fixed =
        |text: &str| text.lines().filter(|line| !line.contains("DELAY")).collect::<Vec<_>>().join("\n");
    assert_eq!(
        fixed(&c.ok("nodo1", "cat /etc/default/sbd")),
        fixed(&before.replace("TIMEOUT=60", "TIMEOUT=100"))
    );
    // The agent must outlast the new msgwait of 200 s.
    let timeout = c.ok("nodo1", "crm resource param stonith-sbd show power_timeout");
    assert!(timeout.trim().parse::<u32>().unwrap() > 200, "{timeout}");

    // sbd reads its timeout as a duration.
    let set_timeout =
        |text: &str| c.ok("nodo1", &format!("echo SBD_WATCHDOG_TIMEOUT={text} >/etc/default/sbd"));
    set_timeout("15s");
    shows(&c, "nodo1", "crm sbd status", &["Diskless"]);
    refuses(&c, "nodo1", "pcs property set stonith-watchdog-timeout=10", "SBD watchdog timeout '15'");
    set_timeout("soon");
    refuses(&c, "nodo1", "pcs property set stonith-watchdog-timeout=60", "'soon', which is not a time");
    refuses(&c, "nodo1", "crm cluster health sbd", "'soon', which is not a time");
}

/// The lab does not start sbd together with Corosync as systemd does, so the mock is started beforehand.
#[test]
fn sbd_is_set_up_and_changed() {
    let Some(c) = machines_with_ssh("crm-sbd", 2) else { return };
    refuses(&c, "nodo1", "crm cluster init -y -S", "is the package sbd installed?");
    for node in ["nodo1", "nodo2"] {
        c.ok(node, SBD);
        // These numbers are reserved for local use, and have no driver.
        c.ok(node, "mknod /run/disk1 b 60 0; mknod /run/disk2 b 60 1; systemctl start sbd");
        // Pacemaker looks for a process of this name.
        c.ok(node, "ln -s /bin/sleep /run/sbd; /run/sbd 900 >/dev/null 2>&1 & echo $! >/run/sbd.pid; true");
    }
    refuses(&c, "nodo1", "crm cluster init -y -s /dev/null", "block device");
    refuses(&c, "nodo1", "crm cluster init -y -S -w other", "no watchdog 'other'");
    c.ok("nodo1", "crm cluster init -y -S -w mock -A 172.31.0.100");
    let property =
        |name: &str| c.ok("nodo1", &format!("crm configure get_property {name}")).trim().to_string();
    let timeout: u32 =
        c.ok("nodo1", ". /etc/default/sbd; echo $SBD_WATCHDOG_TIMEOUT").trim().parse().unwrap();
    assert_eq!(
        (property("stonith-enabled"), property("stonith-watchdog-timeout")),
        ("true".into(), (2 * timeout).to_string())
    );
    assert_eq!(c.holders(), ["nodo1"]);
    // The second node needs a tie breaker, which a running Corosync does not accept.
    refuses(
        &c,
        "nodo2",
        &format!("{WITH_PASSWORD} crm cluster join -y -c nodo1"),
        "restart of the whole cluster",
    );
    assert_eq!(c.holders(), ["nodo1"]);
    c.ok("nodo2", "crm --force cluster join -c nodo1");
    shows(
        &c,
        "nodo2",
        "crm sbd status; crm sbd configure show; crm cluster health sbd",
        &["Diskless", "nodo2.example.com |YES     |YES     |/dev/mock"],
    );

    c.ok("nodo1", "crm --wait resource stop admin-ip");
    refuses(&c, "nodo1", "crm cluster init sbd -y -s /run/disk1", "already configured");
    c.ok("nodo1", "crm -F cluster init sbd -s /run/disk1");
    assert_eq!(property("stonith-watchdog-timeout"), "0");
    shows(
        &c,
        "nodo2",
        "crm configure show stonith-sbd",
        &["stonith:fence_sbd", "/run/disk1", "pcmk_delay_max=30s"],
    );
    refuses(&c, "nodo1", "crm sbd configure watchdog-timeout=70 msgwait-timeout=100", "at least twice");
    c.ok("nodo1", "crm sbd configure watchdog-timeout=70 && crm -F sbd device add /run/disk2");
    shows(
        &c,
        "nodo1",
        "grep create /var/log/sbd-calls",
        &["-d /run/disk1 -2 2 -3 1 -4 140 -1 70 create", "-d /run/disk2 -2 2 -3 1 -4 140 -1 70 create"],
    );
    shows(
        &c,
        "nodo2",
        "cat /etc/default/sbd; crm resource param stonith-sbd show devices",
        &["\"/run/disk1;/run/disk2\"", "/run/disk1,/run/disk2"],
    );
    assert!(property("stonith-timeout").parse::<u32>().unwrap() > 140);
    c.ok("nodo1", "crm configure property stonith-timeout=60");
    refuses(&c, "nodo1", "crm cluster health sbd", "stonith-timeout should be at least");
    c.ok("nodo1", "crm sbd purge");
    assert_eq!(property("stonith-enabled"), "false");
    assert_eq!(c.run("nodo2", "systemctl is-enabled sbd").1, "disabled\n");

    // The cluster must not rely on a watchdog that one node does not have.
    c.ok("nodo2", "systemctl stop sbd");
    refuses(&c, "nodo1", "crm cluster init sbd -y -S", "sbd is not running on nodo2.example.com");
    assert_eq!(
        (property("stonith-enabled"), property("stonith-watchdog-timeout")),
        ("false".into(), "0".into())
    );
}

#[test]
fn a_cluster_of_pcs_is_managed_through_pcsd() {
    let Some(c) = crate::common::cluster("crm-pcsd", 2) else { return };
    c.ok("nodo1", "crm cluster stop --all");
    assert!(!is_running(&c, "nodo2"));
    c.ok("nodo1", "crm cluster start --all --wait && crm corosync diff");
}
