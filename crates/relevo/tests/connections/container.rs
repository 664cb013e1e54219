//! `relevo run` as the first process of a container that has the host's network.

use std::process::{Child, Stdio};

use super::*;
use crate::common::machines;

const HOSTS: [&str; 2] = ["nodo1", "nodo2"];
/// Only the virtual IP gives the hosts a route to this network.
const APART: &str = "fd00:32::";

fn hosts(name: &str) -> Option<Cluster> {
    if !test_support::has_root() {
        return None;
    }

    let c = machines(name, 2)?;
    for (host, number) in [("nodo1", 11), ("nodo2", 12), ("host", 1)] {
        c.ok(host, "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0");
        c.ok(host, &format!("ip addr add fd00:31::{number}/64 dev eth0 nodad"));
    }

    let file = format!(
        "key-file = \"key\"\nnodes = {{ nodo1 = \"172.31.0.11\", nodo2 = \"172.31.0.12\" }}\n\
         vip.web = {{ addresses = [\"{IPV4}\", \"{IPV6}\"], handover = \"5min\", prefer = \"nodo1\" }}\n\
         vip.apart = {{ addresses = \"{APART}1/64@eth0\", prefer = \"nodo1\" }}"
    );
    for host in HOSTS {
        c.ok(host, &format!("mkdir -p /etc/relevo && echo {:040} >/etc/relevo/key", 1));
        c.ok(host, &format!("echo '{file}' >/etc/relevo/relevo.toml"));
        c.ok(host, "mkdir /root/run && touch /root/relevo && mount --bind $(command -v relevo) /root/relevo");
    }
    Some(c)
}

/// Its `/run` outlasts it, as in a runtime's writable layer.
fn start(c: &Cluster, host: &str) -> Child {
    let line = "echo $$ >/root/runtime; exec unshare --pid --fork --mount-proc \
        sh -c 'mount --bind /root/run /run && exec /root/relevo run' >>/var/log/relevo.out 2>&1";
    c.lab.command(host, &["sh", "-c", line]).stdin(Stdio::null()).spawn().unwrap()
}

fn signal(c: &Cluster, host: &str, name: &str) {
    c.ok(host, &format!("kill -{name} $(pgrep -P $(cat /root/runtime))"));
}

fn await_pair(c: &Cluster) {
    await_holder(c, "nodo1");
    c.until("both nodes are healthy", |c| c.run("nodo1", "relevo vip").1.matches(": healthy").count() == 4);
    c.until("nodo1 has a route for its address", |c| c.ok("nodo1", "ip -6 route").contains(APART));
}

fn has_address(c: &Cluster, host: &str) -> bool {
    let addresses = c.ok(host, "ip -o addr show eth0");
    [IPV4, IPV6, APART].iter().any(|ip| addresses.contains(ip))
}

#[test]
fn a_killed_container_leaves_no_address() {
    let Some(c) = hosts("container-kill") else { return };
    let [mut first, mut second] = HOSTS.map(|host| start(&c, host));
    await_pair(&c);

    let links = Server::on(&c, "nodo1").connect_both(&c, "host");
    let removals = c.run("nodo1", "timeout 8 ip -o monitor address").1;
    assert!(removals.contains(IPV4) && !removals.contains("Deleted"), "{removals}");
    links.iter().for_each(Link::assert_alive);

    signal(&c, "nodo1", "KILL");
    first.wait().unwrap();
    await_holder(&c, "nodo2");
    c.until("the addresses have expired", |c| !has_address(c, "nodo1"));
    let routes = c.ok("nodo1", "ip -6 route show fd00:31::/64 proto kernel");
    assert!(routes.contains("eth0") && !routes.contains("expires"), "the host's own route stays: {routes}");

    first = start(&c, "nodo1");
    await_pair(&c);
    assert!(!c.ok("nodo1", "crm_mon -1").contains("Failed"));

    c.change("nodo1", "crm_attribute --name maintenance-mode --update true");
    HOSTS.iter().for_each(|host| signal(&c, host, "TERM"));
    assert!(first.wait().unwrap().success() && second.wait().unwrap().success());
    assert!(has_address(&c, "nodo1"), "unmanaged addresses stay");
    assert_eq!(c.ok("nodo1", "ip -o addr show eth0 dynamic"), "");
}

#[test]
fn a_container_that_is_stopped_ends_its_handover() {
    let Some(c) = hosts("container-stop") else { return };
    let [mut first, mut second] = HOSTS.map(|host| start(&c, host));
    await_pair(&c);
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");

    signal(&c, "nodo1", "TERM");
    await_holder(&c, "nodo2");
    links.iter().for_each(Link::assert_both_are_told);
    assert!(first.wait().unwrap().success());
    assert!(!has_address(&c, "nodo1"));

    signal(&c, "nodo2", "TERM");
    assert!(second.wait().unwrap().success());
}
