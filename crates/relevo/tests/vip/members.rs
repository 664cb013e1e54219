//! Repeating `relevo vip add` with other nodes, on hosts that have SSH but no password for pcsd.

use serde_json::Value;

use super::setup::stock_hosts;
use super::{PATIENT, has};
use crate::common::Cluster;
use crate::common::ssh::WITH_PASSWORD;

const IP: &str = "172.31.0.100";
const REINSTALL: &str =
    "pcs cluster destroy --yes && systemctl stop pcsd && rm -rf /var/lib/pcsd/* && systemctl start pcsd";

/// The command for the hosts whose addresses end in these numbers.
pub(super) fn declare(hosts: &[u8]) -> String {
    let addresses: Vec<String> = hosts.iter().map(|last| format!("172.31.0.{last}")).collect();
    format!("relevo vip add {IP} --yes --nodes {}", addresses.join(","))
}

pub(super) fn trust(c: &Cluster, node: &str, hosts: &[u8]) {
    c.ok(node, "test -e /root/.ssh/id_ed25519 || ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519");
    for last in hosts {
        c.ok(
            node,
            &format!("{WITH_PASSWORD} ssh-copy-id -o StrictHostKeyChecking=accept-new 172.31.0.{last}"),
        );
    }
}

/// Three hosts, of which nodo1 holds the address and nodo2 is its backup.
fn pair(name: &str) -> Option<Cluster> {
    let c = stock_hosts(name, 3)?;
    trust(&c, "nodo1", &[13]);
    c.ok("nodo1", &format!("{} && pcs cluster config update {PATIENT}", declare(&[11, 12])));
    c.ok("nodo1", "relevo vip move vip nodo1");
    Some(c)
}

pub(super) fn has_changed(c: &Cluster, node: &str, command: &str) -> bool {
    let text = c.ok(node, &format!("{command} --json 2>/run/messages || {{ cat /run/messages; false; }}"));
    serde_json::from_str::<Value>(&text).unwrap()["changed"].as_bool().unwrap()
}

/// Runs a command that must leave this many healthy nodes, and nothing to change.
fn converge(c: &Cluster, node: &str, command: &str, count: usize) {
    assert!(has_changed(c, node, command));
    let list = c.ok(node, "relevo vip");
    assert_eq!(list.matches(": healthy").count(), count, "{list}");
    assert!(!list.contains("offline"), "{list}");
    assert!(!has_changed(c, node, command));
}

/// The new address is in the same network as the old one.
fn renumber(c: &Cluster, node: &str, old: u8, new: u8) {
    // Otherwise the virtual IP would go with the primary address.
    c.ok(node, "sysctl -qw net.ipv4.conf.eth0.promote_secondaries=1");
    c.ok(node, &format!("ip addr add 172.31.0.{new}/16 dev eth0 && ip addr del 172.31.0.{old}/16 dev eth0"));
}

fn await_holders(c: &Cluster, holders: &[&str]) {
    let nodes = ["nodo1", "nodo2", "nodo3"];
    c.until(&format!("the address is on {holders:?}"), |c| {
        nodes.iter().all(|node| has(c, node, IP) == holders.contains(node))
    });
}

/// Writes the changes of nodo1's addresses to `/run/addresses`. Returns when one has been seen.
fn record_addresses(c: &Cluster) {
    c.ok("nodo1", "setsid timeout 600 ip monitor address >/run/addresses 2>&1 &");
    c.until("the monitor runs", |c| {
        c.ok("nodo1", "ip addr add 127.0.0.9/8 dev lo && ip addr del 127.0.0.9/8 dev lo");
        c.ok("nodo1", "cat /run/addresses").contains("127.0.0.9")
    });
}

#[test]
fn a_pair_grows_is_reinstalled_and_shrinks_while_its_holder_serves() {
    let Some(c) = pair("vip-grow") else { return };
    record_addresses(&c);

    trust(&c, "nodo3", &[11, 12]);
    assert!(has_changed(&c, "nodo3", &format!("{} --dry-run", declare(&[11, 12, 13]))));
    converge(&c, "nodo3", &declare(&[11, 12, 13]), 3);
    c.ok("nodo2", "pcs pcsd status && ! grep two_node /etc/corosync/corosync.conf");

    c.ok("nodo2", REINSTALL);
    c.ok("nodo3", "pcs cluster stop --force");
    converge(&c, "nodo1", &declare(&[11, 12, 13]), 3);

    c.refused(&format!("{} --force", declare(&[11, 12])), "--remove-node nodo3.example.com");
    converge(&c, "nodo2", &format!("{} --remove-node nodo3", declare(&[11, 12])), 2);
    c.ok("nodo3", "test ! -e /etc/corosync/corosync.conf");
    c.ok("nodo1", &format!("grep 'two_node: 1' /etc/corosync/corosync.conf && ! grep {IP} /run/addresses"));

    // The holder is replaced by a command that runs on the holder.
    c.ok("nodo1", &format!("echo yes | script -qec '{}' /dev/null", declare(&[12, 13])));
    c.ok("nodo1", "test ! -e /etc/corosync/corosync.conf");
    assert!(has(&c, "nodo2", IP) != has(&c, "nodo3", IP));
}

#[test]
fn nodes_are_renumbered_one_or_both_at_a_time() {
    let Some(c) = pair("vip-renumber") else { return };
    record_addresses(&c);

    c.ok("nodo2", "pcs cluster stop --force");
    renumber(&c, "nodo2", 12, 22);
    converge(&c, "nodo1", &declare(&[11, 22]), 2);

    // Both hosts have their new addresses beside the old ones, so no node restarts.
    c.ok("nodo1", "ip addr add 172.31.0.31/16 dev eth0");
    c.ok("nodo2", "ip addr add 172.31.0.32/16 dev eth0");
    let daemons = || ["nodo1", "nodo2"].map(|node| c.ok(node, "pidof corosync"));
    let before = daemons();
    converge(&c, "nodo2", &declare(&[31, 32]), 2);
    assert_eq!(daemons(), before);
    c.ok(
        "nodo1",
        &format!(
            "! grep {IP} /run/addresses && ! grep -F -e ring1 -e 0.11 -e 0.22 /etc/corosync/corosync.conf"
        ),
    );

    renumber(&c, "nodo1", 31, 41);
    renumber(&c, "nodo2", 32, 42);
    await_holders(&c, &["nodo1", "nodo2"]);
    converge(&c, "nodo1", &declare(&[41, 42]), 2);
    await_holders(&c, &["nodo1"]);
    c.ok("nodo1", &format!("! grep 'Deleted.*{IP}' /run/addresses && pcs pcsd status"));
}

#[test]
fn a_foreign_or_blocked_host_changes_nothing_and_a_removed_one_is_reported() {
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = pair("vip-guards") else { return };
    let conf = || c.ok("nodo2", "cat /etc/corosync/corosync.conf");
    let before = conf();

    c.ok("nodo3", "relevo vip add 172.31.0.101 --nodes 172.31.0.13 --yes");
    c.refused(&format!("{} --force", declare(&[11, 12, 13])), "belongs to another cluster");
    assert!(has(&c, "nodo3", "172.31.0.101"));

    let block = |rule: &str| {
        format!(
            "nft 'add table inet f; add chain inet f i {{ type filter hook input priority 0; }}; add rule inet f i {rule}'"
        )
    };
    c.ok("nodo3", &format!("pcs cluster destroy --yes && {}", block("udp dport 5405 drop")));
    c.refused(&declare(&[11, 12, 13]), "the cluster is as it was");
    assert_eq!(conf(), before);
    await_holders(&c, &["nodo1"]);

    c.ok("nodo2", "ip link set eth0 down");
    c.until("nodo2 is offline", |c| c.ok("nodo1", "relevo vip").contains("offline"));
    let removal = format!("{} --remove-node nodo2", declare(&[11]));
    assert!(c.ok("nodo1", &format!("{removal} --dry-run")).contains("Run 'pcs cluster destroy' there"));
    converge(&c, "nodo1", &removal, 1);
    c.ok("nodo2", "ip link set eth0 up");
    await_holders(&c, &["nodo1", "nodo2"]);
    c.until("the second holder is reported", |c| {
        c.run("nodo1", "relevo status").1.contains("also answers for")
    });
    c.ok("nodo1", &declare(&[11, 12]));
    await_holders(&c, &["nodo1"]);
    c.until("both nodes are healthy", |c| c.ok("nodo1", "relevo vip").matches(": healthy").count() == 2);
    c.ok("nodo2", "pcs pcsd status");

    c.ok("nodo1", "pcs resource disable vip-link-clone vip --wait && relevo vip config | grep -v eth0");
    converge(&c, "nodo1", &declare(&[11, 12]), 2);
    assert!(has(&c, "nodo1", IP) != has(&c, "nodo2", IP));
}

#[test]
fn a_repeated_command_completes_an_interrupted_renumbering_and_removal() {
    let Some(c) = pair("vip-resume") else { return };

    // This is the state after the first step of a renumbering.
    c.ok("nodo1", "ip addr add 172.31.0.31/16 dev eth0");
    c.ok("nodo2", "ip addr add 172.31.0.32/16 dev eth0");
    c.ok("nodo1", "pcs cluster link add nodo1.example.com=172.31.0.31 nodo2.example.com=172.31.0.32");
    converge(&c, "nodo1", &declare(&[31, 32]), 2);
    c.ok("nodo2", "grep 'ring0_addr: 172.31.0.32' /etc/corosync/corosync.conf");
    c.ok("nodo2", "! grep ring1_addr /etc/corosync/corosync.conf");

    // A removal deletes the node from the CIB last.
    c.ok("nodo1", r#"cibadmin --create --scope nodes --xml-text '<node id="3" uname="nodo3.example.com"/>'"#);
    converge(&c, "nodo1", &format!("{} --remove-node nodo3", declare(&[31, 32])), 2);
}

#[test]
fn a_removed_host_that_reaches_no_node_gives_the_address_back_after_a_failover() {
    let Some(c) = pair("vip-return") else { return };
    c.ok("nodo2", "pcs cluster stop --force && systemctl stop pcsd");
    c.ok("nodo2", "ip link set eth0 down");
    converge(&c, "nodo1", &format!("{} --remove-node nodo2", declare(&[11])), 1);
    c.ok("nodo2", "ip link set eth0 up && systemctl start corosync pacemaker");
    c.until("nodo2 waits", |c| c.run("nodo2", "relevo vip | grep 'serves 172.31.0.100'").0 == 0);

    c.ok("nodo1", "pcs resource disable vip --wait");
    await_holders(&c, &["nodo2"]);
    c.ok("nodo1", "pcs resource enable vip --wait");
    // A healthy node yields 39 s after it has noticed the conflict.
    std::thread::sleep(std::time::Duration::from_secs(39));
    await_holders(&c, &["nodo1"]);
}

#[test]
fn changes_that_would_leave_no_holder_or_two_are_refused() {
    let Some(c) = pair("vip-refusals") else { return };

    c.ok("nodo1", "pcs resource ban vip nodo2.example.com");
    c.refused(
        &format!("{} --remove-node nodo1", declare(&[12])),
        "would not work on any remaining node: vip",
    );
    c.ok("nodo1", "pcs resource clear vip");
    await_holders(&c, &["nodo1"]);

    c.ok("nodo3", &format!("ip addr add {IP}/16 dev eth0"));
    c.refused(&declare(&[11, 12, 13]), "although it is in no cluster");
    c.ok("nodo3", &format!("ip addr del {IP}/16 dev eth0"));

    trust(&c, "nodo3", &[11, 12]);
    let (status, text) =
        c.run("nodo3", &format!("{} 2>&1", declare(&[11, 12, 13]).replace(IP, "172.31.0.102")));
    assert!(status != 0 && text.contains("but not this address") && !text.contains("destroy"), "{text}");
}

#[test]
fn a_removal_lists_the_moves_and_needs_force_to_stop_a_service() {
    let Some(c) = pair("vip-stranded") else { return };
    c.ok("nodo1", "pcs resource create data ocf:pacemaker:Dummy");
    c.change("nodo1", "pcs constraint location data avoids nodo2.example.com");
    let removal = format!("{} --remove-node nodo1", declare(&[12]));
    c.refused(&format!("{removal} --dry-run"), "would not work on any remaining node: data");

    let plan = c.ok("nodo2", &format!("{removal} --force"));
    assert!(plan.contains("data stops on nodo1.example.com and cannot run elsewhere."), "{plan}");
    assert!(plan.contains("vip moves from nodo1.example.com to nodo2.example.com."), "{plan}");
    await_holders(&c, &["nodo2"]);
}
