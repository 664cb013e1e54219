//! `relevo vip`: setting up, each kind of check, each fault, and bad input.

mod access;
mod beside_keepalived;
mod brief_outages;
mod file;
mod hooks;
mod host_faults;
mod members;
mod migration;
mod network;
mod placement;
mod quorum;
mod random;
mod setup;
mod web_server;

use crate::common::ssh::{WITH_PASSWORD, machines_with_ssh};
use crate::common::{Cluster, PASSWORD, cluster_over, machines};

const NODES: [&str; 2] = ["nodo1", "nodo2"];
const NEW_CLUSTER: &str = "--nodes nodo1.example.com,nodo2.example.com";
/// With this, a busy machine causes no false failure verdict.
const PATIENT: &str = "totem token=10000";
/// A second interface, which loses its carrier when `far` goes down.
const UPLINK: &str = "ip link add eth1 type veth peer name far && ip link set eth1 up && ip link set far up && \
                      ip addr add 10.1.0.1/24 dev eth1";

fn seeds() -> std::ops::RangeInclusive<u64> {
    1..=std::env::var("RELEVO_SEEDS").map_or(1, |count| count.parse().unwrap())
}

fn has_keepalived() -> bool {
    test_support::has_upstream(&["/usr/sbin/keepalived"]) && test_support::has_root()
}

fn on_both(c: &Cluster, line: &str) {
    for node in NODES {
        c.ok(node, line);
    }
}

fn has(c: &Cluster, node: &str, ip: &str) -> bool {
    c.run(node, "ip -o addr").1.contains(&format!(" {ip}/"))
}

fn await_on(c: &Cluster, ip: &str, holder: &str) {
    c.until(&format!("{ip} is on {holder}"), |c| {
        NODES.iter().all(|node| has(c, node, ip) == (*node == holder))
    });
}

/// Waits until the list shows a text this many times, and the cluster has reacted.
fn await_listed(c: &Cluster, text: &str, count: usize) {
    c.until(&format!("{count} times '{text}'"), |c| {
        c.run("nodo1", "relevo vip").1.matches(text).count() == count
    });
    c.settle();
}

/// Changes whenever the resource is started or stopped.
fn calls(c: &Cluster, id: &str) -> String {
    c.settle();
    c.ok(
        "nodo2",
        &format!("cibadmin -Q -A \"//lrm_rsc_op[@id='{id}_last_0']\" | grep -o 'call-id=[^ ]*' | sort"),
    )
}

/// Authenticated hosts on which nginx is stopped. It answers 503 while `/run/sick` exists.
fn web_hosts(name: &str) -> Option<Cluster> {
    let c = machines(name, 2)?;
    web_server::install(&c);
    on_both(&c, &format!("echo hacluster:{PASSWORD} | chpasswd"));
    let auth = format!(
        "pcs host auth nodo1.example.com addr=172.31.0.11 nodo2.example.com addr=172.31.0.12 -u hacluster -p {PASSWORD}"
    );
    c.until("pcsd answers", |c| c.run("nodo1", &auth).0 == 0);
    Some(c)
}

#[test]
fn one_command_makes_a_pair_that_follows_its_service() {
    const IP: &str = "172.31.0.100";
    let Some(c) = web_hosts("vip-pair") else { return };
    let add = format!(
        "relevo vip add {IP}/16 {NEW_CLUSTER} --service systemd:nginx --check http://localhost/health"
    );
    assert!(c.ok("nodo1", &format!("{add} --dry-run")).contains("has no fencing"));
    assert_ne!(c.run("nodo1", &add).0, 0, "it needs confirmation");
    on_both(&c, "test ! -e /etc/corosync/corosync.conf");
    c.ok("nodo1", &format!("{add} --yes"));
    c.ok("host", &format!("curl -sf --noproxy '*' http://{IP}/"));
    assert!(c.ok("nodo2", &add).contains("nothing to change"));

    c.until("the automatic timeout applies", |c| {
        c.run("nodo1", "relevo failover-time").1.contains("2500 ms (shortened")
    });
    c.ok("nodo1", "relevo vip move vip nodo2");
    let processes = || c.everywhere("cat /run/nginx.pid /run/relevo-healthcheck/*");
    let before = processes();
    c.lab.freeze("nodo2").unwrap();
    c.until("nodo1 takes over", |c| has(c, "nodo1", IP));
    c.lab.thaw("nodo2").unwrap();
    c.all_online();
    await_listed(&c, ": healthy", 2);
    assert_eq!(processes(), before, "a false verdict restarts no clone");

    c.ok(
        "nodo1",
        &format!("pcs cluster config update {PATIENT} && relevo vip move {IP} nodo1 && touch /run/sick"),
    );
    await_on(&c, IP, "nodo2");
    await_listed(&c, "HTTP status 503", 1);
    c.refused("relevo vip move vip nodo1", "HTTP status 503");
    c.ok("nodo1", "rm /run/sick");
    await_listed(&c, ": healthy", 2);
    assert!(has(&c, "nodo2", IP), "the address does not return");

    c.ok("nodo2", "kill -9 $(cat /run/nginx.pid)");
    c.until("the cluster restarts nginx", |c| c.run("nodo2", "curl -sf http://localhost/").0 == 0);
    await_listed(&c, ": healthy", 2);

    c.ok("nodo1", &format!("{add} --fast --prefer nodo1 --yes"));
    await_on(&c, IP, "nodo1");
    c.until("the fast timeout applies", |c| {
        c.run("nodo1", "relevo failover-time").1.contains("timeout: 150 ms")
    });
    c.lab.kill("nodo1").unwrap();
    c.until("nodo2 takes over", |c| has(c, "nodo2", IP));
    let before = calls(&c, "vip");
    c.ok("nodo2", &format!("{add} --fast --fall 9 --yes"));
    assert_eq!(calls(&c, "vip"), before, "an update restarts no address");

    let warns = |line| c.ok("nodo2", line).contains("a brief stall gets a healthy node fenced");
    assert!(!warns("pcs status"));
    let status = c.ok("nodo2", "pcs property set stonith-enabled=true >/dev/null 2>&1 && pcs status");
    assert!(status.contains("does not wait for fencing"), "{status}");
    c.ok("nodo2", "pcs property set stonith-enabled=false");
    for enable in [
        "pcs property set stonith-enabled=true",
        "pcs property unset stonith-enabled",
        "crm --force configure property stonith-enabled=true",
    ] {
        assert!(warns(enable) && warns("pcs status"), "{enable}");
        assert!(!warns("pcs property set stonith-enabled=false"));
    }

    c.ok("nodo2", "relevo vip remove vip && systemctl is-active nginx && grep 'token: 10000' /etc/corosync/corosync.conf");
    assert!(!has(&c, "nodo2", IP) && !c.ok("nodo2", "cibadmin -Q -o configuration").contains("vip"));
    assert!(!c.ok("nodo2", "pcs status").contains("dc-deadtime"));
    assert!(c.ok("nodo2", "pcs property set stonith-enabled=true && pcs status").contains("dc-deadtime=2s"));
}

#[test]
fn a_failed_step_is_undone_and_a_dead_service_fails_each_kind_of_check() {
    let Some(c) = web_hosts("vip-undo") else { return };
    let add = format!("relevo vip add 172.31.0.100 {NEW_CLUSTER} --service nginx --yes");
    let (status, text) = c.run("nodo1", &format!("{add} --check tcp://127.0.0.1:81"));
    assert!(status != 0 && text.contains("Connection refused") && text.contains("were undone"), "{text}");
    on_both(&c, "test ! -e /etc/corosync/corosync.conf && ! systemctl is-active nginx");

    c.ok(
        "nodo1",
        &format!(
            "{add} --prefer nodo2 && pcs cluster config update {PATIENT} && pcs resource unmanage nginx"
        ),
    );
    c.ok("nodo1", "relevo vip add 172.31.0.101 --check tcp://127.0.0.1:80 --prefer nodo2 --yes");
    c.ok("nodo1", &format!("relevo vip add 172.31.0.102 --check {} --prefer nodo2 --yes", web_server::url()));
    for (event, holder) in
        [("true", "nodo2"), ("kill -9 $(cat /run/nginx.pid)", "nodo1"), ("systemctl start nginx", "nodo2")]
    {
        c.ok("nodo2", event);
        for ip in ["172.31.0.100", "172.31.0.101", "172.31.0.102"] {
            await_on(&c, ip, holder);
        }
    }

    // The unit counts even while the other part of its check fails everywhere.
    c.ok("nodo1", &format!("{add} --check 'test ! -e /run/stale' --interval 250ms"));
    on_both(&c, "touch /run/stale");
    await_listed(&c, "exit status 1", 2);
    let [holder, other] = if has(&c, "nodo1", "172.31.0.100") { NODES } else { ["nodo2", "nodo1"] };
    c.ok(holder, "systemctl stop nginx");
    await_on(&c, "172.31.0.100", other);

    assert!(c.ok("nodo1", "relevo vip add 172.31.0.100 --dry-run").contains("The cluster still runs nginx"));

    // Release 0.4.0 stored these settings too.
    on_both(&c, "sed -i '/two_node/a wait_for_all: 0' /etc/corosync/corosync.conf");
    c.ok("nodo1", "pcs cluster config update totem consensus=300 && crm_attribute -G -n dc-deadtime");
    assert_eq!(c.ok("nodo1", "crm_resource -r vip --meta -g requires").trim(), "nothing");
    c.ok("nodo1", "pcs stonith create power fence_lab --wait && relevo protect --yes");
    on_both(&c, "! grep -e wait_for_all -e consensus /etc/corosync/corosync.conf");
    c.ok("nodo1", "grep 'token: 10000' /etc/corosync/corosync.conf && ! crm_attribute -G -n dc-deadtime");
    assert!(!c.ok("nodo1", "pcs resource config vip").contains("requires"));
}

#[test]
fn a_service_that_runs_on_one_node_is_not_interrupted_whether_or_not_it_works_on_the_other() {
    const IP: &str = "172.31.0.100";
    for (preparation, is_healthy) in [("touch /run/sick", false), ("true", true)] {
        let Some(c) = web_hosts(&format!("vip-live-{is_healthy}")) else { return };
        c.ok("nodo1", preparation);
        c.ok("nodo2", "systemctl start nginx");
        c.until("nginx answers", |c| c.run("nodo2", "curl -sf http://localhost/health").0 == 0);
        let process = c.ok("nodo2", "cat /run/nginx.pid");

        let options = "--prefer nodo1 --service nginx --check http://localhost/health --yes";
        let (status, text) = c.run("nodo1", &format!("relevo vip add {IP} {NEW_CLUSTER} {options}"));
        assert_eq!(status == 0, is_healthy, "{text}");
        assert!(is_healthy || text.contains("HTTP status 503"), "{text}");

        c.ok("nodo2", &format!("kill -0 {process}"));
        await_on(&c, IP, if is_healthy { "nodo1" } else { "nodo2" });
        c.ok("host", &format!("curl -sf --noproxy '*' http://{IP}/health"));
    }
}

#[test]
fn an_interrupted_setup_continues_but_a_cluster_that_was_stopped_stays_so() {
    let Some(c) = web_hosts("vip-stopped") else { return };
    let add = format!("relevo vip add 172.31.0.100 {NEW_CLUSTER} --yes");
    c.ok("nodo1", &format!("pcs cluster setup relevo nodo1.example.com nodo2.example.com {PATIENT}"));

    // The name does not show that `relevo vip` has created the cluster, and may disable its fencing.
    let (status, text) = c.run("nodo1", &add);
    assert!(status != 0 && text.contains("pcs cluster start"), "{text}");
    on_both(&c, "printf 'relevo {\\n    created_by: vip\\n}\\n' >>/etc/corosync/corosync.conf");
    c.ok("nodo1", &add);
    c.ok("nodo1", "pcs cluster disable --all && pcs cluster stop --all");

    let (status, text) = c.run("nodo1", &add);
    assert!(status != 0 && text.contains("pcs cluster start") && !text.contains("undone"), "{text}");
    on_both(&c, "! systemctl is-enabled pacemaker && ! systemctl is-active corosync");

    // Without a stored CIB, this node learns of the configuration only after the start.
    c.ok("nodo1", "rm -f /var/lib/pacemaker/cib/*");
    let (status, text) = c.run("nodo1", &add);
    assert!(status != 0 && text.contains("started on a node, that was not undone"), "{text}");
    on_both(&c, "systemctl is-enabled pacemaker && systemctl is-active pacemaker");
}

#[test]
fn a_prefix_that_is_shorter_than_that_of_the_nodes_causes_a_warning() {
    let Some(c) = web_hosts("vip-prefix") else { return };
    for (prefix, warns) in [("/12", true), ("/16", false), ("/32", false), ("", false)] {
        let text = c.ok("nodo1", &format!("relevo vip add 172.31.0.100{prefix} {NEW_CLUSTER} --dry-run"));
        assert_eq!(text.contains("use 172.31.0.100/16"), warns, "{text}");
    }

    c.ok("nodo1", &format!("relevo vip add 172.31.0.100/12 {NEW_CLUSTER} --yes"));
    let text = c.ok("nodo1", "relevo vip add 172.31.0.100");
    assert!(text.contains("use 172.31.0.100/16"), "the configured prefix stays: {text}");
}

#[test]
fn the_printed_commands_make_an_address_that_follows_its_link_and_a_script() {
    const IP: &str = "10.1.0.100";
    let Some(c) = cluster_over("vip-link", 2, PATIENT) else { return };
    on_both(&c, UPLINK);
    let add = format!(r#"relevo vip add {IP} --check "test ! -e '/run/\$sick;<&'" --fall 4 --rise 4"#);
    c.ok("nodo1", &format!("{add} --dry-run | grep '^  pcs' | sh -e"));
    assert!(c.ok("nodo1", &add).contains("nothing to change"));
    await_listed(&c, ": healthy", 2);
    c.ok("nodo1", "relevo vip move vip nodo1");

    let before = calls(&c, "vip");
    c.ok("nodo1", "printf 'link set eth1 down\\nlink set eth1 up\\n' | ip -batch -");
    // The holder fails first and recovers last.
    on_both(&c, "touch '/run/$sick;<&'");
    await_listed(&c, "exit status 1", 2);
    for node in ["nodo2", "nodo1"] {
        c.ok(node, "rm '/run/$sick;<&'");
    }
    await_listed(&c, ": healthy", 2);
    assert_eq!(calls(&c, "vip"), before, "the address has stayed");

    c.ok("nodo1", "touch '/run/$sick;<&'");
    await_on(&c, IP, "nodo2");
    c.ok("nodo2", "touch '/run/$sick;<&' && ip link set far down");
    await_on(&c, IP, "nodo1");
    await_listed(&c, "eth1 is down", 1);

    c.ok("nodo1", "pcs node standby nodo2.example.com");
    await_listed(&c, "nodo2.example.com: in standby\n", 1);

    // Without the checks, the status only warns.
    c.ok(
        "nodo1",
        "pcs constraint delete relevo-vip.link-failed relevo-vip.link-unproven && ip link set far down",
    );
    let warns =
        |c: &Cluster| c.run("nodo2", "pcs status").1.contains("on eth1 of nodo1.example.com, which is down");
    c.until("the status warns", warns);
    c.ok("nodo1", "ip link set far up");
    c.until("the warning ends", |c| !warns(c));
}

#[test]
fn an_ipv6_address_is_set_up_over_ssh_and_follows_its_gateway() {
    if !test_support::has_tools(&["/usr/lib/ocf/resource.d/pacemaker/ping", "ping"]) {
        return;
    }
    let Some(c) = machines_with_ssh("vip-ssh", 2) else { return };
    for (host, last) in [("host", 1), ("nodo1", 11), ("nodo2", 12)] {
        c.ok(host, &format!("ip addr add fd00::{last}/64 dev eth0 nodad"));
    }
    let add = |rest: &str| c.run("nodo1", &format!("relevo vip add {NEW_CLUSTER} --yes {rest}")).1;
    let assert_has = |text: String, part: &str| assert!(text.contains(part), "{text}");
    assert_has(add("fd00::100"), "nodo2.example.com cannot be reached");
    c.ok("nodo1", &format!("ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && {WITH_PASSWORD} ssh-copy-id nodo2.example.com"));
    assert_has(add("fd00::1"), "already answers for fd00::1");
    assert_has(add("fd00::100 --gateway fd00::1 --prefer nodo1"), "fd00::100 (vip) is on nodo1");
    c.ok("host", "ping -c1 -w20 fd00::100");
    c.ok("nodo1", "ip route add blackhole fd00::1");
    await_on(&c, "fd00::100", "nodo2");
    c.ok("host", "ping -c1 -w20 fd00::100");
}

#[test]
fn bad_input_is_named_before_anything_changes() {
    let Some(c) = cluster_over("vip-input", 2, PATIENT) else { return };
    c.ok("host", "ip addr add 172.31.0.77/16 dev eth0");
    let refused = |arguments: &str, words| c.refused(&format!("relevo vip add --yes {arguments}"), words);
    refused("172.31.0.300", "not a unicast IP address");
    refused("172.31.0.101/33", "not a valid prefix length");
    refused("172.31.255.255", "broadcast address");
    refused("172.31.0.77", "already answers for 172.31.0.77");
    refused("172.31.0.12", "nodo2.example.com: this node already has the address");
    refused("172.31.0.100", "'CLUSTER_IP' already exists");
    refused("192.0.2.10/24", "no interface is in the network");
    refused("172.31.0.101 --interface eth9", "no interface eth9");
    refused("172.31.0.101 --service systemd:nothing", "nothing is not installed");
    refused("172.31.0.101 --check tcp://127.0.0.1:81", "the check fails: Connection refused");
    refused("172.31.0.101 --check 'pidof nginx && true'", "sh -c 'pidof nginx && true'");
    refused("172.31.0.101 --require http://172.31.0.101/", "uses the virtual IP");
    refused("172.31.0.101 --on-gain no-such-program", "is not installed");
    refused("172.31.0.101 --nodes nodo1 --force", "--remove-node nodo2.example.com");
    refused("172.31.0.101 --nodes nodo1,nodo2,nowhere.invalid", "Give the hosts by their addresses");
    refused("172.31.0.101 --prefer nodo3", "not one of the nodes");

    let plan = |options: &str| c.ok("nodo1", &format!("relevo vip add 172.31.0.101 --dry-run {options}"));
    for (options, required, other) in [
        ("--require 'test a' --interval 10s --check 'test b' --interval 2s", "10s", "2s"),
        ("--require 'test a' --interval 10s --check 'test b'", "10s", "1s"),
        ("--interval 5s --require 'test a' --check 'test b' --interval 2s", "5s", "2s"),
        ("--check 'test b' --require 'test a' --interval 2s", "2s", "2s"),
    ] {
        let text = plan(options);
        assert!(text.contains(&format!("test a in a row, {required} apart")), "{options}: {text}");
        assert!(text.contains(&format!("test b in a row, {other} apart")), "{options}: {text}");
    }

    refused(
        "172.31.0.101 --check 'test b' --require 'test a' --interval 2s --interval 10s",
        "--check FIRST --interval VALUE --check SECOND --interval VALUE",
    );

    let conflict = || c.run("nodo1", "relevo doctor").1.contains("also answers for 172.31.0.100");
    assert!(!conflict());
    c.ok("host", "ip addr add 172.31.0.100/16 dev eth0");
    assert!(conflict());

    c.ok("nodo1", "pcs property set stonith-enabled=true");
    refused("172.31.0.101", "there is no fence device");
    c.ok("nodo1", "pcs stonith create power fence_lab");
    refused("172.31.0.101 --fast", "only for clusters without fencing");
    assert!(!c.ok("nodo1", "relevo vip add 172.31.0.101 --yes").contains("fencing"));
    assert_eq!(c.ok("nodo1", "crm_attribute -qG -n stonith-enabled"), "true\n");
    c.ok("nodo2", "systemctl stop pcsd");
    refused("172.31.0.102", "nodo2.example.com");
}
