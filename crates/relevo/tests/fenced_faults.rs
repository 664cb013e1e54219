//! Faults on clusters of 2, 3 and 5 nodes with fencing enabled. Each fault hits the node that has the virtual IP. The
//! address is never up twice, only affected nodes are fenced, no change is lost, and the cluster recovers without
//! intervention.

use std::collections::BTreeSet;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use crate::common::{Cluster, cluster_over};
use lab::Lab;

/// Polling interval for the addresses of all hosts.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// Whether a fault gets the affected nodes fenced.
#[derive(Clone, Copy, PartialEq)]
enum Fencing {
    Always,
    /// Only if they do not return soon enough, which depends on the machine's speed.
    Maybe,
}

struct Fault {
    name: &'static str,
    /// The state of the first fencing level's power strip, as an argument of `relevo lab strip`.
    strip: &'static str,
    /// Injects the fault on the active node and returns all affected nodes. A reboot clears the fault.
    happen: fn(&Cluster, &str) -> Vec<String>,
    fencing: Fencing,
}

const FAULTS: &[Fault] = &[
    Fault { name: "power-cut", strip: "works", happen: power_cut, fencing: Fencing::Always },
    Fault { name: "split", strip: "works", happen: split, fencing: Fencing::Always },
    Fault { name: "deaf", strip: "works", happen: deaf, fencing: Fencing::Always },
    Fault { name: "frozen-slow-device", strip: "works delay=1500", happen: freeze, fencing: Fencing::Always },
    Fault { name: "frozen-dead-device", strip: "jammed", happen: freeze, fencing: Fencing::Always },
    Fault { name: "answer-after-time-out", strip: "late", happen: power_cut, fencing: Fencing::Always },
    Fault { name: "power-cut-full-disks", strip: "works", happen: full_disks, fencing: Fencing::Always },
    Fault { name: "packet-loss", strip: "works", happen: loss, fencing: Fencing::Maybe },
    Fault { name: "manager-killed", strip: "works", happen: kill_pacemaker, fencing: Fencing::Maybe },
    Fault { name: "engine-killed", strip: "works", happen: kill_corosync, fencing: Fencing::Always },
    Fault { name: "all-power-gone", strip: "works", happen: all_power_gone, fencing: Fencing::Maybe },
];

fn names(c: &Cluster) -> Vec<String> {
    (1..=c.nodes).map(|n| format!("nodo{n}")).collect()
}

fn others(c: &Cluster, node: &str) -> Vec<String> {
    names(c).into_iter().filter(|other| other != node).collect()
}

fn power_cut(c: &Cluster, node: &str) -> Vec<String> {
    c.lab.kill(node).unwrap();
    vec![node.into()]
}

/// A frozen node's kernel keeps the address, so only fencing removes it.
fn freeze(c: &Cluster, node: &str) -> Vec<String> {
    c.lab.freeze(node).unwrap();
    vec![node.into()]
}

/// Drops the packets that a node gets from some peers (`input`, `saddr`) or sends to them (`output`, `daddr`).
fn drop_packets(c: &Cluster, node: &str, peers: &[String], ways: &[(&str, &str)]) {
    let addresses: Vec<String> = peers.iter().map(|peer| peer.replace("nodo", "172.31.0.1")).collect();
    let chain = |(hook, end): &(&str, &str)| {
        format!(
            "add chain ip fault {hook} {{ type filter hook {hook} priority 0; }}; add rule ip fault {hook} ip {end} {{ {} }} drop;",
            addresses.join(", ")
        )
    };
    c.ok(node, &format!("nft 'add table ip fault; {}'", ways.iter().map(chain).collect::<String>()));
}

fn deaf(c: &Cluster, node: &str) -> Vec<String> {
    drop_packets(c, node, &others(c, node), &[("input", "saddr")]);
    vec![node.into()]
}

/// The active node is in the minority partition. In a two-node cluster, both nodes try to fence.
fn split(c: &Cluster, node: &str) -> Vec<String> {
    let mut small = others(c, node);
    let large = small.split_off(usize::from(c.nodes / 2 - 1));
    small.push(node.into());
    small.iter().for_each(|node| drop_packets(c, node, &large, &[("input", "saddr"), ("output", "daddr")]));
    small
}

/// The surviving nodes can write neither their CIB nor their scheduler inputs.
fn full_disks(c: &Cluster, node: &str) -> Vec<String> {
    for other in others(c, node) {
        c.ok(&other, "mkdir /run/full && mount -t tmpfs -o size=16m none /run/full");
        // The copy fails if the CIB manager renames a temporary file meanwhile.
        c.until("the files are copied", |c| c.run(&other, "cp -a /var/lib/pacemaker/. /run/full").0 == 0);
        c.ok(&other, "mount --bind /run/full /var/lib/pacemaker");
        c.ok(&other, "! cat /dev/zero >/run/full/filler");
    }

    let hit = power_cut(c, node);
    c.until("another node takes over", |c| !c.holders().is_empty());
    for other in others(c, node) {
        c.ok(&other, "umount -l /var/lib/pacemaker /run/full");
    }
    hit
}

fn loss(c: &Cluster, node: &str) -> Vec<String> {
    c.lab.loss(node, 20.0).unwrap();
    std::thread::sleep(Duration::from_secs(3));
    c.until("the loss is over", |c| c.lab.loss(node, 0.0).is_ok());
    vec![node.into()]
}

fn kill_daemon(c: &Cluster, node: &str, daemon: &str) -> Vec<String> {
    let find = format!("pidof {daemon}");
    let old = c.ok(node, &find);
    // The node may be off before its shell has answered.
    c.run(node, &format!("kill -9 {}", old.trim()));
    c.until("the daemon has ended", |c| c.run(node, &find).1 != old);
    vec![node.into()]
}

fn kill_pacemaker(c: &Cluster, node: &str) -> Vec<String> {
    kill_daemon(c, node, "pacemaker-controld")
}

fn kill_corosync(c: &Cluster, node: &str) -> Vec<String> {
    kill_daemon(c, node, "corosync")
}

fn all_power_gone(c: &Cluster, _: &str) -> Vec<String> {
    names(c).iter().for_each(|node| c.lab.kill(node).unwrap());
    for node in names(c) {
        // A fence device may have switched it on already.
        c.until("it is on", |c| c.lab.boot(&node).is_ok() || c.lab.pid(&node).is_ok());
    }
    names(c)
}

/// Asks the kernel from outside, as a frozen host cannot answer.
fn is_up_on(lab: &Lab, node: &str) -> bool {
    let table =
        lab.pid(node).ok().and_then(|pid| std::fs::read_to_string(format!("/proc/{pid}/net/fib_trie")).ok());
    table.is_some_and(|table| table.contains("-- 172.31.0.100\n"))
}

/// Each set of nodes that held the address simultaneously while `work` ran.
fn holders_during(c: &Cluster, work: impl FnOnce()) -> BTreeSet<Vec<String>> {
    let (lab, nodes) = (c.lab.clone(), names(c));
    let (working, end) = mpsc::channel::<()>();
    let watcher = std::thread::spawn(move || {
        let mut seen = BTreeSet::new();
        while end.recv_timeout(LOOK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let mut holders = nodes.clone();
            // Twice, since an address that moves during one round is seen in both places.
            (0..2).for_each(|_| holders.retain(|node| is_up_on(&lab, node)));
            seen.insert(holders);
        }
        seen
    });
    work();
    drop(working);
    watcher.join().unwrap()
}

/// The nodes that were powered off, in order.
fn fenced(c: &Cluster) -> Vec<String> {
    let text = c.lab.strips().unwrap();
    let pulls = text.lines().filter(|line| line.contains(" for "));
    pulls.map(|line| line.split(' ').nth(2).unwrap().to_string()).collect()
}

fn become_whole(c: &Cluster) {
    c.all_online();
    c.settle();
    c.all_online();
    c.until("one node has the address", |c| c.holders().len() == 1);
}

fn suffer(c: &Cluster, fault: &Fault) {
    let name = fault.name;
    println!("{} nodes: {name}", c.nodes);
    let (active, before) = (c.holders().remove(0), fenced(c).len());
    c.lab.strip("strip-a", "delay=100 works").unwrap();
    c.ok(&active, &format!("crm_attribute --name before-{name} --update yes"));
    if c.nodes == 2 {
        // Both nodes of a split pair fence. The delay lets the one without the fault win.
        let other = others(c, &active).remove(0);
        c.ok(&active, &format!("pcs stonith update strip-a pcmk_delay_base={other}.example.com:8s"));
        become_whole(c);
    }
    c.lab.strip("strip-a", &format!("delay=100 {}", fault.strip)).unwrap();
    let holders = holders_during(c, || {
        let hit = (fault.happen)(c, &active);
        if fault.fencing == Fencing::Always {
            c.until("those that were hit are fenced", |c| {
                hit.iter().all(|node| fenced(c)[before..].contains(node))
            });
        }
        become_whole(c);
        let fenced = fenced(c).split_off(before);
        assert!(
            fenced.iter().all(|node| hit.contains(node)),
            "{name} hit {hit:?}, fenced: {fenced:?}\n{}",
            c.state()
        );
    });
    assert_eq!(holders.iter().map(Vec::len).max(), Some(1), "{name}: {holders:?}\n{}", c.state());
    c.until("all have one configuration, with the change", |c| {
        let of = |node: &String| c.run(node, "cibadmin -Q --local -o configuration").1;
        let copies: BTreeSet<String> = names(c).iter().map(of).collect();
        copies.len() == 1 && copies.iter().all(|copy| copy.contains(&format!("name=\"before-{name}\"")))
    });
}

fn all_faults(nodes: u8) {
    if !test_support::has_tools(&["nft"]) {
        return;
    }
    let Some(c) = cluster_over(&format!("fenced-faults-{nodes}"), nodes, "") else { return };
    c.shorten_detection();
    let hosts = names(&c).iter().map(|node| format!("{node}.example.com")).collect::<Vec<_>>().join(" ");
    for (level, strip) in [(1, "strip-a"), (2, "strip-b")] {
        c.lab.strip(strip, "pause=1000").unwrap();
        let options = format!("ip={strip} pcmk_host_list='{hosts}' pcmk_reboot_timeout=4");
        c.ok("nodo1", &format!("pcs stonith create {strip} fence_lab {options} --wait=30"));
        c.ok("nodo1", &format!("pcs stonith level add {level} regexp%nodo {strip}"));
    }
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    become_whole(&c);
    FAULTS.iter().for_each(|fault| suffer(&c, fault));
}

#[test]
fn two_nodes() {
    all_faults(2);
}

#[test]
fn three_nodes() {
    all_faults(3);
}

#[test]
fn five_nodes() {
    all_faults(5);
}
