//! A hostile host on the network replays recorded packets, truncated, with flipped bits and forged, from the members'
//! addresses. In the names of rings, `o` is Relevo's daemon and `d` is Debian's.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};

use crate::ring::Ring;

/// How much a daemon's memory may grow during the attack, in KiB.
const GROWTH_MAX_KIB: u64 = 20 * 1024;
const RECORD_MS: &str = "1500";

/// The hostile host after it has recorded traffic.
struct Hostile {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

/// Records while messages flow, then optionally restarts a node so that a new ring forms.
fn record(ring: &mut Ring, sealed: bool, restarts: bool) -> Hostile {
    let mut command = ring.on_the_wire(Path::new(env!("CARGO_BIN_EXE_hostile")));
    command.args([RECORD_MS, if sealed { "1" } else { "0" }]);
    let addresses: Vec<String> = ring.nodes().map(|node| ring.first_address(node)).collect();
    let mut child = command.args(addresses).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let (input, output) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
    let mut hostile = Hostile { child, input, output: BufReader::new(output) };
    ring.load(60, 3000, 20_000);
    let mut line = String::new();
    hostile.output.read_line(&mut line).unwrap();
    let count: usize = line.trim().strip_prefix("recorded ").and_then(|n| n.parse().ok()).unwrap_or(0);
    assert!(count > 200, "the hostile host has recorded: {line}");
    if restarts {
        let all: Vec<usize> = ring.nodes().collect();
        let others: Vec<usize> = all.iter().copied().filter(|node| *node != 2).collect();
        ring.kill(2);
        ring.wait_members(&others, &others);
        ring.start(2);
        ring.wait_members(&all, &all);
    }
    hostile
}

impl Hostile {
    fn attack(&mut self) {
        self.input.write_all(b"\n").unwrap();
    }

    /// Returns its summary of what it has sent.
    fn end(mut self) -> String {
        let mut text = String::new();
        self.output.read_to_string(&mut text).unwrap();
        assert!(self.child.wait().unwrap().success(), "{text}");
        assert!(text.contains("sent "), "{text}");
        text
    }
}

/// The memory use of Relevo's daemons.
fn memory(ring: &Ring, kinds: &str) -> Vec<u64> {
    ring.nodes().filter(|node| kinds.as_bytes()[node - 1] == b'o').map(|node| ring.memory_kib(node)).collect()
}

fn has_not_grown(before: &[u64], after: &[u64]) {
    for (before, after) in before.iter().zip(after) {
        assert!(*before > 0 && *after < before + GROWTH_MAX_KIB, "from {before} to {after} KiB");
    }
}

/// With a key, exactly the sent messages arrive, the membership does not change, and the statistics show the attack.
fn sealed(kinds: &str) {
    let Some(mut ring) = Ring::new(kinds, 1, " crypto_cipher: aes256\n crypto_hash: sha256") else { return };
    ring.up();
    // After a restart, Debian's daemon mistakes old messages for new ones, and then new ones for duplicates, until the
    // sequence numbers have advanced.
    let restarts = !kinds.contains('d');
    let mut hostile = record(&mut ring, true, restarts);
    let before = memory(&ring, kinds);
    // The load checks that all nodes get the same messages, as many as were sent, without a membership change.
    let load = ring.begin_load(250, 3000, 60_000);
    hostile.attack();
    println!("{kinds}: {}", hostile.end().trim().replace('\n', ", "));
    load.end(&ring);
    has_not_grown(&before, &memory(&ring, kinds));
    let all: Vec<usize> = ring.nodes().collect();
    for node in ring.nodes() {
        assert!(ring.is_alive(node));
        assert_eq!(ring.members(node), all);
        if kinds.as_bytes()[node - 1] == b'o' {
            let stats = ring.tool(node, "corosync-cmapctl", "-m stats");
            let value = |key: &str| {
                let line = stats.lines().find(|line| line.contains(key)).unwrap_or("");
                line.rsplit(' ').next().and_then(|word| word.parse::<u64>().ok()).unwrap_or(0)
            };
            let (refused, repeated) =
                (value("handle.rx_refused_packets"), value("handle.rx_repeated_packets"));
            assert!(refused > 5000, "refused: {refused}\n{stats}");
            // The restarted node accepts the recording once, and sees the second round as a replay.
            assert!(repeated > 100, "repeated: {repeated}\n{stats}");
        }
    }
}

#[test]
fn packets_without_the_key_are_rejected() {
    for kinds in ["oo", "ooo", "ood"] {
        sealed(kinds);
    }
}

/// Without a key anyone can break a ring, but Relevo's daemons neither exit nor grow, and the ring forms again.
fn open(kinds: &str, transport: &str) {
    let Some(mut ring) = Ring::new(kinds, 1, &format!(" transport: {transport}")) else { return };
    ring.up();
    let mut hostile = record(&mut ring, false, true);
    let before = memory(&ring, kinds);
    hostile.attack();
    println!("{kinds} {transport}: {}", hostile.end().trim().replace('\n', ", "));
    let all: Vec<usize> = ring.nodes().collect();
    for node in ring.nodes() {
        assert!(ring.is_alive(node), "node {node}\n{}", ring.logs());
    }
    let took = ring.wait_members(&all, &all);
    println!("whole again after {took:?}");
    ring.load(40, 3000, 0);
    has_not_grown(&before, &memory(&ring, kinds));
}

#[test]
fn forged_packets_crash_no_daemon_on_an_unencrypted_ring() {
    open("oo", "udpu");
    open("od", "udpu");
    open("oo", "knet");
}
