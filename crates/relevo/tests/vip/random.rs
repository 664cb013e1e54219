//! Seeded options, faults and commands. The only judge is a client, which must be served while one node is healthy.
//!
//! `RELEVO_SEEDS=N` runs N seeds, and also enforces the documented times, which needs an idle machine.

use std::time::{Duration, Instant};

use super::{NEW_CLUSTER, NODES, await_listed, has, seeds, web_hosts, web_server};
use crate::common::Cluster;
use crate::common::dice::Dice;

const ADDRESSES: [&str; 2] = ["172.30.0.100", "172.31.0.100"];
const ROUNDS: usize = 4;
/// The time that the client's own commands may take.
const CLIENT_MARGIN: Duration = Duration::from_secs(1);

impl Dice {
    fn definition(&mut self) -> String {
        // The lab of an ordinary user has only one user ID.
        let user = if test_support::is_root() { "nobody" } else { "root" };
        let required = format!("--require {} --interval 500ms", web_server::url());
        let two_checks =
            format!("--check tcp://127.0.0.1:80 --check 'test ! -e /run/sick' --user {user} --fall 2");

        let options = [
            self.pick(&["--check http://127.0.0.1/", &required, &two_checks]),
            self.pick(&["", "--prefer nodo1", "--prefer nodo2 --prefer-delay 1s"]),
            self.pick(&["", "--on-gain true --on-loss false"]),
            self.pick(&["", "--route '198.51.100.0/24 via 172.30.0.1'"]),
        ];
        format!(
            "relevo vip add {} {NEW_CLUSTER} --service nginx --yes {}",
            ADDRESSES.join(" "),
            options.join(" ")
        )
    }
}

fn connect_uplink(c: &Cluster, node: &str) {
    let number = node.trim_start_matches("nodo");
    c.ok(
        node,
        &format!(
            "sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.rp_filter=0
             ip link show eth1 || ip link add eth1 link eth0 type macvlan mode bridge
             ip addr replace 172.30.0.1{number}/24 dev eth1 && ip link set eth1 up"
        ),
    );
}

fn await_service(c: &Cluster, after: &str, documented_ms: u64) {
    let began = Instant::now();
    let fetch = ADDRESSES
        .map(|ip| format!("curl -sf --connect-timeout 0.3 -m 5 --noproxy '*' http://{ip}/"))
        .join(" && ");
    c.until(&format!("the client is served after: {after}"), |c| c.run("host", &fetch).0 == 0);

    println!("{:?} after: {after}", began.elapsed());
    if std::env::var_os("RELEVO_SEEDS").is_some() {
        assert!(began.elapsed() < Duration::from_millis(documented_ms) + CLIENT_MARGIN, "{after}");
    }
}

fn holder(c: &Cluster) -> &'static str {
    NODES[usize::from(has(c, NODES[1], ADDRESSES[0]))]
}

fn run(seed: u64) {
    let Some(c) = web_hosts("vip-random") else { return };
    let mut dice = Dice(seed);
    c.ok("host", "ip addr add 172.30.0.1/24 dev eth0");
    for node in NODES {
        connect_uplink(&c, node);
    }
    c.ok(
        "nodo1",
        &format!("{} && pcs cluster config update totem token=10000 consensus=250", dice.definition()),
    );

    for _ in 0..ROUNDS {
        let command = dice.pick(&[
            "pcs resource meta vip resource-stickiness=999999",
            "pcs property set maintenance-mode=true && pcs property set maintenance-mode=false",
            "pcs resource refresh --force",
        ]);
        for command in [&dice.definition(), command] {
            c.ok("nodo1", command);
            await_service(&c, command, 0);
            await_listed(&c, ": healthy", 2);
        }

        let (fault, documented_ms) = dice.pick(&[
            ("touch /run/sick", 2_000),
            ("kill -9 $(cat /run/nginx.pid)", 2_000),
            ("ip link set eth1 down", 2_500),
            ("ip addr flush dev eth1", 2_500),
            ("ip link del eth1", 2_500),
            ("pcs node standby --wait", 0),
        ]);
        let victim = holder(&c);
        c.ok(victim, fault);
        await_service(&c, fault, documented_ms);

        connect_uplink(&c, victim);
        c.ok(victim, "rm -f /run/sick && pcs node unstandby");
        await_listed(&c, ": healthy", 2);
    }

    c.lab.kill(holder(&c)).unwrap();
    await_service(&c, "a power cut", 10_250);
}

#[test]
fn a_client_is_served_while_a_node_is_healthy() {
    for seed in seeds() {
        println!("seed {seed}");
        run(seed);
    }
}
