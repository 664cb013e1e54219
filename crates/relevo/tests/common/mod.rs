//! A cluster in a lab of its own, for tests.

#![allow(dead_code, reason = "each test program uses only some helpers")]

pub mod dice;
pub mod ssh;
pub mod terminal;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lab::LabOptions;
use live::Hosts;
pub use live::directory;

pub const PROGRAM: &str = env!("CARGO_BIN_EXE_relevo");
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(30);
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);
pub const VIP: &str = " 172.31.0.100/";
/// Password of hacluster on all nodes.
pub const PASSWORD: &str = live::PASSWORD;

/// Under plain `cargo test`, only one lab runs at a time, so that timings do not depend on other tests.
static TURN: Mutex<()> = Mutex::new(());

pub fn turn() -> MutexGuard<'static, ()> {
    TURN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A lab and its directory; torn down on drop.
pub struct Cluster {
    pub lab: Hosts,
    pub nodes: u8,
    _turn: MutexGuard<'static, ()>,
}

/// The program that `RELEVO_PROGRAM` names, such as a packaged one, or else the one that Cargo has built.
pub fn chosen_program() -> PathBuf {
    std::env::var_os("RELEVO_PROGRAM").map_or_else(|| PROGRAM.into(), PathBuf::from)
}

/// Whether a fault has ended within the time that the cluster must tolerate. A busy machine can prolong it, and the cluster
/// may then rightly react.
pub fn is_brief(lasted: Duration, tolerated: Duration) -> bool {
    if lasted >= tolerated {
        eprintln!("The fault has lasted {lasted:?}, and only {tolerated:?} must be tolerated.");
    }
    lasted < tolerated
}

/// Whether nginx can run in a lab; if not, the test is reported as skipped. It gives its directories to another user.
pub fn has_nginx() -> bool {
    test_support::has_tools(&["/usr/sbin/nginx"]) && test_support::has_root()
}

/// The arguments of `pcs cluster setup` for a test that is not about timeouts. Without real-time priority, a busy machine
/// can keep Corosync waiting for longer than the automatic timeout.
fn tolerant_totem() -> &'static str {
    let real_time = Command::new("chrt").args(["--rr", "1", "true"]).output();
    if real_time.is_ok_and(|output| output.status.success()) { "" } else { "totem token=3000" }
}

/// A cluster with a virtual IP; `None` without namespaces.
pub fn cluster(name: &str, nodes: u8) -> Option<Cluster> {
    cluster_over(name, nodes, &format!("transport udp {}", tolerant_totem()))
}

/// A cluster whose nodes take the agents of `ocf:heartbeat` from their empty directory `/run/ocf`.
pub fn cluster_with_own_agents(name: &str, nodes: u8) -> Option<Cluster> {
    const AGENTS: &str = "/usr/lib/ocf/resource.d/heartbeat";
    let c = cluster(name, nodes)?;
    let make_mount_point = format!(
        "test -d {AGENTS} || {{ mkdir -p /run/layer{AGENTS} && \
         mount -t overlay -o lowerdir=/run/layer/usr/lib:/usr/lib agents /usr/lib; }}"
    );
    for node in (1..=nodes).map(|n| format!("nodo{n}")) {
        if c.run(&node, &make_mount_point).0 != 0 {
            test_support::skip!("needs {AGENTS}, or the right to mount an overlay");
            return None;
        }
        c.ok(&node, &format!("mkdir /run/ocf && mount --bind /run/ocf {AGENTS}"));
    }
    Some(c)
}

/// Two nodes without resources, and with `recorder.sh` as the agent `ocf:heartbeat:Recorder`.
pub fn cluster_with_recorder(name: &str) -> Option<Cluster> {
    let c = cluster_with_own_agents(name, 2)?;
    for node in ["nodo1", "nodo2"] {
        c.install(
            node,
            &Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/common/recorder.sh"),
            "/run/ocf/Recorder",
        );
        c.ok(node, "touch /run/actions");
    }
    c.ok("nodo1", "pcs resource delete CLUSTER_IP");
    Some(c)
}

/// Machines that belong to no cluster yet; `None` without namespaces.
pub fn machines(name: &str, nodes: u8) -> Option<Cluster> {
    machines_with(name, nodes, lab::Stack::Relevo)
}

/// The same with the programs of this stack.
pub fn machines_with(name: &str, nodes: u8, stack: lab::Stack) -> Option<Cluster> {
    machines_of(name, LabOptions { nodes, stack, ..LabOptions::new(PROGRAM) })
}

fn machines_of(name: &str, options: LabOptions) -> Option<Cluster> {
    let turn = turn();
    let nodes = options.nodes;
    let lab = test_support::has_namespaces().then(|| Hosts::up(name, options).unwrap())?;
    Some(Cluster { lab, nodes, _turn: turn })
}

/// The same with these transport arguments; empty means the default of pcs.
pub fn cluster_over(name: &str, nodes: u8, transport: &str) -> Option<Cluster> {
    Some(set_up(machines(name, nodes)?, transport))
}

/// A two-node cluster with a virtual IP, and remote hosts that do not belong to it yet.
pub fn cluster_with_remotes(name: &str, remotes: u8) -> Option<Cluster> {
    Some(set_up(machines_of(name, LabOptions { remotes, ..LabOptions::new(PROGRAM) })?, tolerant_totem()))
}

/// Runs scenarios of the acceptance suite for remote nodes, and checks that this many pass.
pub fn remote_suite(name: &str, arguments: &[&str], count: usize) {
    if !test_support::has_upstream(&["python3", "/usr/sbin/pacemakerd"])
        || !test_support::has_root()
        || !test_support::has_namespaces()
    {
        return;
    }
    let _turn = turn();
    let logs = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}", std::process::id()));
    let mut command = Command::new("python3");
    let output = command
        .arg("-B")
        .arg(test_support::suites("remotesuite.py"))
        .arg(chosen_program())
        .args(arguments)
        .arg("--logs")
        .arg(&logs)
        .env("RELEVO_LAB_DIR", directory(name))
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        text.ends_with(&format!("\n{count}/{count}\n")),
        "{text}{}\nThe logs of failed scenarios are in {}",
        String::from_utf8_lossy(&output.stderr),
        logs.display()
    );
}

fn set_up(cluster: Cluster, transport: &str) -> Cluster {
    cluster.lab.start_cluster(cluster.nodes, transport).unwrap();
    cluster.ok("nodo1", "pcs cluster enable --all");
    cluster.all_online();
    cluster.ok("nodo1", "pcs property set stonith-enabled=false");
    cluster.ok("nodo1", live::CREATE_ADDRESS);
    cluster.until("the address is somewhere", |c| c.holders().len() == 1);
    cluster
}

impl Cluster {
    /// Removes a silent node after 3.25 s, for tests whose subject is not failure detection.
    pub fn shorten_detection(&self) {
        self.ok("nodo1", "pcs cluster config update totem token=2000 token_coefficient=0 consensus=1250");
    }

    pub fn run(&self, host: &str, line: &str) -> (i32, String) {
        self.lab.run(host, line).unwrap()
    }

    pub fn ok(&self, host: &str, line: &str) -> String {
        let (status, text) = self.run(host, line);
        assert_eq!(status, 0, "{host}: {line}\n{text}");
        text
    }

    /// Copies a program of this machine into a host. Like a package, it replaces the file and not its contents.
    pub fn install(&self, host: &str, source: &Path, path: &str) {
        let script = r#"mkdir -p "${0%/*}" && cat >"$0.new" && chmod 755 "$0.new" && mv "$0.new" "$0""#;
        let mut command = self.lab.command(host, &["sh", "-c", script, path]);
        let status = command.stdin(std::fs::File::open(source).unwrap()).status().unwrap();
        assert!(status.success(), "{host}: cannot install {path}");
    }

    /// Runs a command on each node, and joins the output.
    pub fn everywhere(&self, line: &str) -> String {
        (1..=self.nodes).map(|n| self.run(&format!("nodo{n}"), line).1).collect()
    }

    pub fn status(&self) -> String {
        self.run("nodo1", "crm_mon -1rf").1
    }

    /// The output of `relevo doctor`, which may have found problems but must have run its checks.
    pub fn diagnosis(&self, options: &str) -> String {
        let (status, text) = self.run("nodo1", &format!("relevo doctor {options}"));
        assert!(matches!(status, 0 | 1) && text.contains('✓'), "relevo doctor {options}: {status}\n{text}");
        text
    }

    /// Runs a command that must fail with this message and change nothing.
    pub fn refused(&self, line: &str, words: &str) {
        let before = self.ok("nodo1", "cibadmin -Q -o configuration");
        let (status, text) = self.run("nodo1", line);
        assert_ne!(status, 0, "{line} was accepted\n{text}");
        assert!(text.contains(words), "{line} does not say '{words}'\n{text}");
        assert_eq!(self.ok("nodo1", "cibadmin -Q -o configuration"), before, "{line} changed something");
    }

    /// The lab's barrier, for all nodes that run Pacemaker and are neither cut off nor frozen.
    pub fn settle(&self) {
        self.settle_on(&[]);
    }

    /// The same for a cluster that must consist of these hosts.
    pub fn settle_on(&self, hosts: &[&str]) {
        if let Err(error) = self.lab.settle(hosts, SETTLE_TIMEOUT) {
            panic!("{error}\n{}", self.state());
        }
    }

    /// Runs a command that must succeed, and waits until the cluster has reacted.
    pub fn change(&self, host: &str, line: &str) -> String {
        let text = self.ok(host, line);
        self.settle();
        text
    }

    /// Waits for a particular outcome. To wait until the cluster has finished, use [`Cluster::settle`].
    pub fn until(&self, what: &str, holds: impl Fn(&Cluster) -> bool) {
        let waited = live::wait_until(WAIT_TIMEOUT, || holds(self));
        assert!(waited.is_some(), "not in time: {what}\n{}", self.state());
    }

    /// Diagnostics for a failed test: each node's status and latest log lines.
    pub fn state(&self) -> String {
        const SEEN: &str = "crm_mon -1; ip -4 -o addr; corosync-quorumtool; corosync-cpgtool; \
            for f in /var/log/corosync/corosync.log /var/log/pacemaker/pacemaker.log; do \
            echo \"== $f\"; tail -n 60 $f; done";
        let nodes = (1..=self.nodes).map(|n| format!("nodo{n}"));
        nodes.map(|node| format!("{node}: {}\n", self.run(&node, SEEN).1)).collect()
    }

    pub fn all_online(&self) {
        self.until("all nodes are online", |c| c.lab.are_online(c.nodes));
    }

    /// Nodes that have the virtual IP.
    pub fn holders(&self) -> Vec<String> {
        let nodes = (1..=self.nodes).map(|n| format!("nodo{n}"));
        nodes.filter(|node| self.has_address(node)).collect()
    }

    pub fn has_address(&self, node: &str) -> bool {
        self.lab.has_address(node)
    }

    pub fn ring(&self, node: &str) -> String {
        let text = self.run(node, "corosync-quorumtool").1;
        text.lines().find(|line| line.starts_with("Ring ID")).unwrap_or("").to_string()
    }

    pub fn active_and_other(&self) -> (String, String) {
        let holders = self.holders();
        assert_eq!(holders.len(), 1, "{}", self.state());
        let other = if holders[0] == "nodo1" { "nodo2" } else { "nodo1" };
        (holders[0].clone(), other.to_string())
    }
}
