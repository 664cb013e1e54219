//! `relevo run`: one file on each host, in any order.

use std::time::Duration;

use super::{calls, has};
use crate::common::dice::Dice;
use crate::common::{Cluster, PASSWORD, machines};

const FILE: &str = "/etc/relevo/relevo.toml";
const HOSTS: [&str; 3] = ["nodo1", "nodo2", "nodo3"];
const IP: &str = "172.31.0.100";
const SECOND: &str = "172.31.0.101";

/// The contents of a host's file and key.
#[derive(Debug, Clone, PartialEq)]
struct Files {
    /// The last byte of each host's address, or 0 if it is not listed.
    nodes: [u8; 3],
    key: u32,
    addresses: Vec<&'static str>,
    /// Further lines of the virtual IP.
    more: &'static str,
}

impl Files {
    fn of_pair() -> Files {
        Files { nodes: [11, 12, 0], key: 1, addresses: vec![IP], more: "check = \"test ! -e /run/sick\"" }
    }

    fn write(&self, c: &Cluster, host: &str) {
        let listed = HOSTS.iter().zip(self.nodes).filter(|(_, byte)| *byte != 0);
        let nodes = String::from_iter(listed.map(|(name, byte)| format!("{name} = \"172.31.0.{byte}\"\n")));
        let Files { key, addresses, more, .. } = self;
        let text =
            format!("key-file = \"key\"\n[nodes]\n{nodes}[vip.web]\naddresses = {addresses:?}\n{more}");
        c.ok(
            host,
            &format!("mkdir -p /etc/relevo && echo {key:040} >/etc/relevo/key && echo '{text}' >{FILE}"),
        );
    }

    fn start(&self, c: &Cluster, host: &str) {
        self.write(c, host);
        start(c, host);
    }

    fn reload(&self, c: &Cluster, host: &str) {
        self.write(c, host);
        c.ok(host, "systemctl reload relevo");
    }
}

fn start(c: &Cluster, host: &str) {
    c.ok(host, "systemctl start relevo");
    until(c, "the node accepts reloads", |c| c.run(host, "test -S /run/relevo-run/control").0 == 0);
}

fn until(c: &Cluster, what: &str, holds: impl Fn(&Cluster) -> bool) {
    if live::wait_until(Duration::from_secs(60), || holds(c)).is_none() {
        let logs = c.everywhere("hostname; grep -h 'relevo run' /var/log/relevo.out | tail -n 30");
        panic!("not in time: {what}\n{}\n{logs}", c.state());
    }
}

fn holders(c: &Cluster, ip: &str) -> Vec<&'static str> {
    HOSTS.into_iter().take(c.nodes.into()).filter(|host| has(c, host, ip)).collect()
}

fn await_status(c: &Cluster, host: &str, words: &str) {
    until(c, &format!("the status of {host} says '{words}'"), |c| {
        c.run(host, "relevo status; relevo warnings").1.contains(words)
    });
}

/// Waits until these hosts form one cluster whose file is in force, and each address has one holder.
fn await_agreement(c: &Cluster, hosts: &[&str], files: &Files) {
    let is_served = |ip: &&str| holders(c, ip).len() == usize::from(files.addresses.contains(ip));
    let follows_file = |host: &&str| {
        let cib = c.run(host, "cibadmin -Q").1;
        let in_force = c.run(host, "crm_attribute -q -G -n relevo-file").1;
        let agreed = cib.matches(&format!("name=\"#relevo-file\" value=\"{},", in_force.trim())).count();
        let ring = c.run(host, "sed -n 's/^ *ring: //p' /etc/corosync/corosync.conf").1;
        let reloaded = cib.matches(&format!(",{0},{0},false", ring.trim())).count();
        agreed == hosts.len() && reloaded == hosts.len()
    };
    until(c, &format!("{hosts:?} follow {files:?}"), |_| {
        hosts.iter().all(follows_file)
            && c.lab.settle(hosts, Duration::ZERO).is_ok()
            && [IP, SECOND].iter().all(is_served)
    });
}

#[test]
fn a_change_takes_effect_when_all_hosts_have_loaded_it() {
    let Some(c) = machines("file-change", 2) else { return };
    let pair = &HOSTS[..2];
    let old = Files::of_pair();
    old.start(&c, "nodo2");
    await_agreement(&c, &["nodo2"], &old);
    let alone = c.run("nodo2", "relevo status").1;
    assert!(alone.contains("systemctl start relevo") && !alone.contains("quorum"), "{alone}");
    old.start(&c, "nodo1");
    await_agreement(&c, pair, &old);
    assert_eq!(holders(&c, IP), ["nodo2"]);
    c.refused(&format!("relevo vip add {IP} --yes"), "follows a file");
    c.refused("relevo vip remove web", "follows a file");
    assert!(
        c.run("nodo1", "chmod 644 /etc/relevo/key; relevo run --check").1.contains("every user can read")
    );
    assert!(!c.run("nodo1", "chmod 600 /etc/relevo/key; relevo run --check").1.contains("Warning"));

    let before = calls(&c, "web");
    let epoch = || c.ok("nodo1", "cibadmin -Q | grep -o ' epoch=[^ ]*'");
    let unchanged = epoch();
    old.reload(&c, "nodo1");
    assert_eq!(epoch(), unchanged);

    c.ok("nodo1", "pcs resource delete web-check --force");
    old.reload(&c, "nodo2");
    assert!(c.ok("nodo1", "relevo vip config").contains("--check"), "a reload restores the file's check");

    for more in ["chek = \"true\"", "check = \"false\""] {
        Files { more, ..old.clone() }.write(&c, "nodo1");
        assert_ne!(c.run("nodo1", "systemctl reload relevo").0, 0, "{more}");
    }
    Files { addresses: vec![IP, "172.31.0.1"], ..old.clone() }.write(&c, "nodo1");
    c.refused("relevo run --reload", "already answers for 172.31.0.1");

    let unserved = Files { more: "require = \"false\"", ..old.clone() };
    unserved.reload(&c, "nodo2");
    unserved.write(&c, "nodo1");
    c.refused("relevo run --reload", "No node could serve web");
    await_status(&c, "nodo2", "No node could serve web");

    let mistyped = Files { addresses: vec!["172.13.0.100"], ..old.clone() };
    for host in pair {
        mistyped.write(&c, host);
        c.run(host, "relevo run --reload --force");
    }
    await_status(&c, "nodo2", "network of 172.13.0.100");

    let new = Files { addresses: vec![IP, SECOND], ..old.clone() };
    old.reload(&c, "nodo2");
    new.reload(&c, "nodo1");
    await_status(&c, "nodo2", "The file on nodo1 is not");
    assert_eq!(holders(&c, SECOND), [""; 0]);
    new.reload(&c, "nodo2");
    assert_eq!(holders(&c, SECOND), ["nodo2"], "the last reload waits for the change");
    await_agreement(&c, pair, &new);
    assert_eq!(calls(&c, "web"), before, "an address that stays is not interrupted");

    c.ok("nodo2", "touch /run/sick");
    until(&c, "the address fails over", |c| holders(c, IP) == ["nodo1"]);
    c.ok(
        "nodo2",
        "rm /run/sick && pcs cluster stop --force && ! systemctl is-active relevo && ! pidof corosync",
    );

    // Alone, it makes more changes than the holder has seen.
    c.ok("nodo2", "ip route add blackhole 172.31.0.11/32");
    old.start(&c, "nodo2");
    until(&c, "nodo2 runs alone", |c| c.run("nodo2", "crm_mon -1").1.contains("Current DC: nodo2"));
    c.ok(
        "nodo2",
        "cibadmin --modify --xml-text '<cib admin_epoch=\"9\"/>' && ip route del blackhole 172.31.0.11/32",
    );
    await_status(&c, "nodo1", "The file on nodo2 is not");
    until(&c, "the holder's definition stays", |c| {
        holders(c, IP) == ["nodo1"] && holders(c, SECOND) == ["nodo1"]
    });
}

#[test]
fn reloads_change_the_nodes_and_the_key_without_a_split() {
    let Some(c) = machines("file-nodes", 3) else { return };
    let pair = Files::of_pair();
    pair.start(&c, "nodo1");
    await_agreement(&c, &HOSTS[..1], &pair);
    Files { key: 9, ..pair.clone() }.start(&c, "nodo2");
    await_status(&c, "nodo2", "another key");
    pair.reload(&c, "nodo2");
    await_agreement(&c, &HOSTS[..2], &pair);

    let trio = Files { nodes: [11, 12, 13], ..pair };
    HOSTS[..2].iter().for_each(|host| trio.reload(&c, host));
    trio.start(&c, "nodo3");
    await_agreement(&c, &HOSTS, &trio);

    let renumbered = Files { nodes: [11, 22, 13], key: 2, ..trio };
    renumbered.write(&c, "nodo2");
    assert!(c.run("nodo2", "relevo run --reload").1.contains("does not have the address 172.31.0.22"));
    c.ok("nodo2", "ip address add 172.31.0.22/16 dev eth0");
    let (ring, before) = (c.ring("nodo1"), calls(&c, "web"));
    HOSTS.iter().for_each(|host| renumbered.reload(&c, host));
    await_agreement(&c, &HOSTS, &renumbered);
    assert!(c.ok("nodo1", "corosync-cfgtool -n").contains("172.31.0.22"));
    assert_eq!((c.ring("nodo1"), calls(&c, "web")), (ring, before));

    let shrunk = Files { nodes: [0, 22, 13], ..renumbered };
    HOSTS.iter().for_each(|host| shrunk.reload(&c, host));
    await_agreement(&c, &HOSTS[1..], &shrunk);
    until(&c, "nodo1 has left", |c| {
        c.run("nodo1", "pidof corosync").0 != 0 && !c.ok("nodo2", "cibadmin -Q -o nodes").contains("nodo1")
    });
}

#[test]
fn hosts_meet_after_a_loss_during_a_change_of_the_key() {
    let Some(c) = machines("file-key", 2) else { return };
    let pair = &HOSTS[..2];
    let old = Files::of_pair();
    pair.iter().for_each(|host| old.start(&c, host));
    await_agreement(&c, pair, &old);

    let new = Files { key: 2, ..old };
    new.reload(&c, "nodo1");
    c.ok("nodo2", "ip route add blackhole 172.31.0.11/32");
    await_status(&c, "nodo1", "nodo2 is offline");
    await_status(&c, "nodo2", "nodo1 is offline");
    c.ok("nodo2", "ip route del blackhole 172.31.0.11/32");
    await_status(&c, "nodo2", "The file on nodo1 is not");
    until(&c, "the address has one holder", |c| holders(c, IP).len() == 1);

    c.ok("nodo2", &format!("sed -i s/nodo2/other/ {FILE}"));
    assert!(c.run("nodo2", "relevo run --reload").1.contains("Only a restart changes the name"));

    c.ok("nodo2", "systemctl stop relevo && rm -rf /etc/corosync/* /var/lib/corosync/* /var/lib/pacemaker/*");
    new.start(&c, "nodo2");
    await_agreement(&c, pair, &new);
}

#[test]
fn a_renamed_table_keeps_its_address_and_its_move() {
    let Some(c) = machines("file-rename", 2) else { return };
    let pair = &HOSTS[..2];
    let files = Files { more: "check = \"test ! -e /run/sick\"\nprefer = \"nodo1\"", ..Files::of_pair() };
    pair.iter().for_each(|host| files.start(&c, host));
    await_agreement(&c, pair, &files);
    c.until("the address has moved", |c| c.run("nodo1", "relevo vip move web nodo2").0 == 0);

    let before = calls(&c, "web");
    for host in pair {
        c.ok(host, &format!("sed -i s/vip.web/vip.www/ {FILE} && relevo run --reload"));
    }
    await_agreement(&c, pair, &files);
    assert!(c.ok("nodo1", "relevo vip").contains("(www) is on nodo2"));
    assert_eq!(calls(&c, "web"), before);

    c.ok("nodo2", "touch /run/sick");
    until(&c, "the address fails over", |c| holders(c, IP) == ["nodo1"]);
}

#[test]
fn a_host_that_was_removed_while_it_was_down_leaves_the_failover_to_the_others() {
    let Some(c) = machines("file-removed", 3) else { return };
    let trio = Files { nodes: [11, 12, 13], more: "prefer = \"nodo1\"", ..Files::of_pair() };
    let pair = Files { nodes: [11, 12, 0], ..trio.clone() };
    HOSTS[..2].iter().for_each(|host| pair.start(&c, host));
    await_agreement(&c, &HOSTS[..2], &pair);
    until(&c, "the preferred node has the address", |c| holders(c, IP) == ["nodo1"]);
    trio.start(&c, "nodo3");
    until(&c, "nodo3 waits", |c| c.run("nodo3", "relevo vip").1.contains(&format!("serves {IP}")));

    c.ok("nodo1", "ip link set eth0 down");
    until(&c, "the address fails over", |c| has(c, "nodo2", IP));
    let additions = c.run("nodo3", "ip -o address; timeout 6 ip -o monitor address").1;
    assert!(additions.contains("172.31.0.13") && !additions.contains(IP), "{additions}");
}

#[test]
fn a_cluster_changes_over_to_the_file_and_back() {
    let Some(c) = machines("file-over", 2) else { return };
    let pair = &HOSTS[..2];
    super::on_both(&c, &format!("echo hacluster:{PASSWORD} | chpasswd"));
    c.until("pcsd answers", |c| {
        c.run("nodo1", &format!("pcs host auth nodo1 nodo2 -u hacluster -p {PASSWORD}")).0 == 0
    });
    c.ok("nodo1", &format!("relevo vip add {IP} --id web --nodes nodo1,nodo2 --check true --fall 5 --yes"));
    c.ok("nodo1", "relevo vip move web nodo1 && relevo notify add script /bin/true --no-test");
    let configuration =
        || c.ok("nodo1", "for part in resources constraints alerts; do cibadmin -Q -o $part; done");
    let before = configuration();

    c.ok("nodo2", "pcs cluster stop --force");
    Files::of_pair().write(&c, "nodo2");
    let (status, text) = c.run("nodo2", "relevo run");
    assert!(status == 78 && text.contains("This host has another cluster"), "{text}");
    c.ok("nodo2", "pcs cluster start --wait");

    for host in ["nodo2", "nodo1"] {
        c.ok(
            host,
            &format!(
                "install -D -m 600 /etc/corosync/authkey /etc/relevo/key && relevo vip config --file >{FILE}"
            ),
        );
        c.ok(host, "relevo run --check && pcs cluster stop --force");
        start(&c, host);
        await_status(&c, host, "serving");
        until(&c, "both nodes are healthy", |c| {
            c.run(host, "relevo vip").1.matches(": healthy").count() == 2
        });
    }
    await_agreement(&c, pair, &Files::of_pair());
    assert_eq!(configuration(), before);

    for host in pair {
        c.ok(host, "systemctl stop relevo && rm /etc/corosync/relevo-run && pcs cluster start --wait");
        until(&c, "both nodes are healthy", |c| {
            c.run(host, "relevo vip").1.matches(": healthy").count() == 2
        });
    }
    c.ok("nodo1", "crm_attribute -D -n relevo-file && crm_attribute -D -n relevo-file-ids");
    c.ok("nodo1", &format!("relevo vip add {IP} {SECOND} --yes"));
}

#[test]
fn any_order_of_steps_ends_with_one_holder() {
    for seed in super::seeds() {
        let Some(c) = machines("file-random", 3) else { return };
        let mut dice = Dice(seed);
        let mut files = Files { nodes: [11, 12, 13], ..Files::of_pair() };
        let mut running: Vec<&str> = Vec::new();

        for _ in 0..3 {
            for _ in 0..5 {
                let host = dice.pick(&HOSTS);
                let step = dice.pick(&["start", "start", "stop", "reload", "reinstall", "addresses", "key"]);
                println!("seed {seed}: {step} {host}");
                match step {
                    "addresses" => {
                        files.addresses = dice.pick(&[&[IP][..], &[IP, SECOND], &[SECOND]]).to_vec()
                    }
                    "key" => files.key += 1,
                    "stop" | "reinstall" => {
                        c.ok(host, "systemctl stop relevo");
                        running.retain(|other| *other != host);
                    }
                    _ => {}
                }
                if step == "reinstall" {
                    c.ok(host, "rm -rf /etc/corosync/* /var/lib/corosync/* /var/lib/pacemaker/*");
                }

                if running.contains(&host) {
                    files.reload(&c, host);
                } else if step != "stop" {
                    files.start(&c, host);
                    running.push(host);
                }
            }

            if !running.is_empty() {
                running.iter().for_each(|host| files.reload(&c, host));
                await_agreement(&c, &running, &files);
            }
        }
    }
}
