//! Setup and later changes on hosts that nobody has prepared. `tests/packages/life` adds sudo, systemd and the packages.

use super::{PATIENT, has, on_both};
use crate::common::ssh::{WITH_PASSWORD, machines_with_ssh};
use crate::common::{Cluster, PASSWORD};

const FIREWALL: &str = "nft 'add table inet f; add chain inet f i { type filter hook input priority 0; }; \
                        add rule inet f i iif != lo tcp dport 2224 reject'";

/// Each host resolves only its own name, and that to a loopback address. Root on nodo1 can log in to nodo2.
pub(super) fn stock_hosts(name: &str, count: u8) -> Option<Cluster> {
    let c = machines_with_ssh(name, count)?;
    for node in (1..=count).map(|number| format!("nodo{number}")) {
        c.ok(
            &node,
            &format!("printf '127.0.0.1 localhost\\n127.0.1.1 {node}.example.com {node}\\n' >/etc/hosts"),
        );
        c.ok(&node, "systemctl start pcsd");
    }
    c.ok("nodo1", "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519");
    c.ok("nodo1", &format!("{WITH_PASSWORD} ssh-copy-id -o StrictHostKeyChecking=accept-new 172.31.0.12"));
    Some(c)
}

#[test]
fn a_pair_is_set_up_by_address_and_changed_without_surprises() {
    if !test_support::has_tools(&["nft", "script"]) {
        return;
    }
    let Some(c) = stock_hosts("vip-stock", 3) else { return };
    on_both(&c, FIREWALL);
    let add = "relevo vip add 172.31.0.100 172.31.0.101 --nodes 172.31.0.11,172.31.0.12 --prefer 172.31.0.12 --name shop --yes";
    let text = c.ok("nodo1", add);
    assert!(c.ok("nodo2", "pcs cluster config").contains("Cluster Name: shop"));
    c.refused(&add.replace("shop", "other"), "pcs cluster rename other");
    assert!(text.contains("is on nodo2.example.com") && !text.contains("pcs resource"), "{text}");
    assert!(c.ok("nodo1", add).contains("nothing to change"), "SSH still serves while the port is closed");

    for (node, peer) in [("nodo1", "172.31.0.12"), ("nodo2", "172.31.0.11")] {
        let (_, advice) = text.split_once(&format!("of {node}.example.com is closed")).expect(&text);
        assert!(advice.lines().next().unwrap().contains(&format!("5405 to 5412 from {peer},")), "{text}");
    }
    c.ok("nodo2", "nft delete table inet f");
    let (status, found) = c.run("nodo1", "relevo doctor");
    assert!(status == 1 && found.contains("another node cannot reach TCP port 2224 of this host"), "{found}");
    assert!(c.run("nodo2", "relevo doctor").1.contains("5405 to 5412 from 172.31.0.12,"));
    c.ok("nodo1", "nft delete table inet f");
    c.ok("nodo2", &format!("pcs cluster config update {PATIENT}"));

    a_node_is_added_or_nothing_changes(&c);
    an_address_is_removed_alone_and_the_id_stays(&c);
}

#[test]
fn the_setup_logs_in_once_and_leaves_no_connection_open() {
    let Some(c) = stock_hosts("vip-one-login", 2) else { return };
    c.ok("nodo1", "printf '%s\\n' 'RemoteCommand tmux' 'ControlPersist yes' >/root/.ssh/config");
    let logins = || c.ok("nodo2", "cat /var/log/sshd.log").matches("Accepted ").count();
    let before = logins();

    let text =
        c.ok("nodo1", "relevo vip add 172.31.0.100 --nodes 172.31.0.11,172.31.0.12 --yes && ! pidof ssh");
    assert_eq!(logins(), before + 1, "{text}");
}

#[test]
fn the_setup_obeys_the_policy_for_host_keys_and_tests_scripts_as_the_daemon_runs_them() {
    let Some(c) = stock_hosts("vip-policy", 2) else { return };
    let add = "relevo vip add 172.31.0.100 --nodes 172.31.0.11,172.31.0.12 --yes";
    c.ok("nodo1", "rm /root/.ssh/known_hosts; echo StrictHostKeyChecking yes >/root/.ssh/config");
    let (status, text) = c.run("nodo1", add);
    assert!(status != 0 && text.contains("Host key verification failed"), "{text}");
    c.ok("nodo1", "test ! -s /root/.ssh/known_hosts && rm /root/.ssh/config");

    let (status, text) = c.run("nodo1", &format!("OF_CALLER=1 {add} --check 'printenv OF_CALLER'"));
    assert!(status != 0 && text.contains("nodo1.example.com: the check fails"), "{text}");

    on_both(&c, "mount -t tmpfs settings /etc/default && echo OF_SERVICE=1 >/etc/default/pacemaker");
    c.ok("nodo1", &format!("{add} --check 'printenv OF_SERVICE' --dry-run"));
    c.ok("nodo1", &format!("{add} --check 'printenv HOME USER LOGNAME'"));
    c.until("the check passes", |c| c.run("nodo1", "relevo vip").1.matches(": healthy").count() == 2);
}

fn a_node_is_added_or_nothing_changes(c: &Cluster) {
    c.ok("nodo3", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    on_both(c, "echo 172.31.0.13 nodo3 >>/etc/hosts");
    c.ok("nodo1", &format!("pcs host auth nodo3 -u hacluster -p {PASSWORD}"));
    let add = "pcs cluster node add nodo3 --start --wait=60";
    let state = || {
        c.ok(
            "nodo2",
            "cat /etc/corosync/corosync.conf; corosync-quorumtool | grep -E '^(Expected|Quorum:|Flags)'",
        )
    };

    let before = state();
    c.refused(&format!("{add} addr=172.31.0.99"), "does not have the address");
    c.refused(&format!("{add} addr=nodo3"), "the cluster is as it was");
    assert_eq!(state(), before);

    c.ok("nodo2", "pcs cluster stop --force");
    c.until("nodo1 is alone", |c| c.run("nodo1", "corosync-quorumtool | grep -x 'Nodes: *1'").0 == 0);
    c.refused(&format!("{add} --skip-offline"), "would lose quorum");
    c.ok("nodo2", "pcs cluster start --wait");
    super::await_on(c, "172.31.0.100", "nodo2");

    c.ok("nodo1", add);
    assert!(state().contains("ring0_addr: 172.31.0.13"));
}

fn an_address_is_removed_alone_and_the_id_stays(c: &Cluster) {
    let rows = || {
        let status = c.ok("nodo1", "relevo status");
        let rows = status.lines().filter(|line| line.contains(" serving "));
        Vec::from_iter(rows.map(|row| Vec::from_iter(row.split_whitespace().take(2)).join(" ")))
    };
    let start_of = |id: &str| {
        c.ok("nodo1", &format!("cibadmin -Q --xpath \"//lrm_rsc_op[@operation_key='{id}_start_0']\" | grep -o 'call-id=[^ ]*'"))
    };
    c.ok("nodo1", "relevo vip add 172.31.0.100 172.31.0.101 172.31.0.102 --prefer 172.31.0.12 --yes");
    c.ok(
        "nodo1",
        "pcs resource create app ocf:pacemaker:Dummy --disabled && pcs constraint order vip then app",
    );
    c.ok("nodo1", "pcs constraint colocation add app with vip && pcs resource enable app --wait");
    assert_eq!(rows(), ["vip 172.31.0.100,"]);

    let starts = [start_of("vip-address"), start_of("app")];
    c.change("nodo1", "relevo vip remove 172.31.0.100");
    assert!(!has(c, "nodo2", "172.31.0.100") && has(c, "nodo2", "172.31.0.101"));
    assert_eq!([start_of("vip-address"), start_of("app")], starts);
    assert!(c.ok("nodo1", "relevo vip").contains("a dependent resource needs it: app"));
    assert!(c.ok("nodo1", "$(relevo vip config)").contains("nothing to change"));

    assert_eq!(rows(), ["vip 172.31.0.101,"]);
    assert!(c.ok("nodo1", "relevo why vip").starts_with("vip (ocf:heartbeat:IPaddr2)"));
    for id in ["vip", "vip-address"] {
        let probe = format!("curl -skf --noproxy '*' 'https://localhost:2224/healthz?resource={id}'");
        c.until("the holder is healthy", |c| c.run("nodo2", &probe).0 == 0);
        assert_ne!(c.run("nodo1", &probe).0, 0);
    }

    let text = c.ok("nodo1", "relevo vip remove vip");
    assert!(text.contains("172.31.0.101, 172.31.0.102") && !has(c, "nodo2", "172.31.0.101"), "{text}");
}

#[test]
fn the_advice_fits_a_sample_configuration_and_a_rejected_import() {
    let Some(c) = stock_hosts("vip-sample", 2) else { return };
    let sample = "totem {\nversion: 2\ncluster_name: debian\ncrypto_cipher: none\ncrypto_hash: none\n}\n\
                  nodelist {\nnode {\nname: node1\nnodeid: 1\nring0_addr: 127.0.0.1\n}\n}";
    let failure = |command: &str| {
        let (status, text) = c.run("nodo1", command);
        assert_ne!(status, 0, "{text}");
        text
    };
    let add = "relevo vip add 172.31.0.100 --nodes 172.31.0.11,172.31.0.12 --dry-run";

    c.ok("nodo1", &format!("echo '{}' >/etc/corosync/corosync.conf", sample.replace("node1", "nodo1")));
    let text = failure("echo 'vrrp_instance a {' >/root/broken.conf; relevo vip import /root/broken.conf");
    assert!(!text.contains("pcs cluster start"), "{text}");

    c.ok("nodo1", &format!("echo '{sample}' >/etc/corosync/corosync.conf"));
    let text = failure(add);
    assert!(text.contains("pcs cluster destroy") && !text.contains("pcs cluster start"), "{text}");
    c.ok("nodo1", &format!("pcs cluster destroy --force && {add}"));
}

#[test]
fn the_plan_has_both_links_and_warns_of_a_leased_address() {
    let Some(c) = stock_hosts("vip-stock-links", 2) else { return };
    on_both(&c, "ip link add eth1 type veth peer name far && ip link set eth1 up && ip link set far up");
    c.ok("nodo1", "ip addr add 10.1.0.1/24 dev eth1 && echo 172.31.0.12 nodo2 >>/etc/hosts");
    c.ok("nodo2", "ip addr add 10.1.0.2/24 dev eth1 valid_lft 3600 preferred_lft 3600");

    let text = c.ok("nodo1", "relevo vip add 10.1.0.100 --nodes nodo1,nodo2 --dry-run");
    assert!(
        text.contains("nodo1 addr=172.31.0.11 addr=10.1.0.1 nodo2 addr=172.31.0.12 addr=10.1.0.2"),
        "{text}"
    );
    assert!(text.contains("10.1.0.2 from a lease") && text.matches("lease").count() == 1, "{text}");
    on_both(&c, "test ! -e /var/lib/pcsd/known-hosts");
}
