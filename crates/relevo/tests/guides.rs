//! Types the guides of the manual into a lab and compares the output that they show.
//!
//! In a `console` block, a line that begins with a prompt is a command, and the lines after it must appear in its output.
//! `…` matches any text.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use crate::common::{Cluster, PROGRAM, directory, machines};

/// Prompts and their hosts; `None` is the machine that runs the lab.
const PROMPTS: [(&str, Option<&str>); 5] = [
    ("remote1# ", Some("remote1")),
    ("nodo1# ", Some("nodo1")),
    ("nodo2# ", Some("nodo2")),
    ("client$ ", Some("host")),
    ("$ ", None),
];
/// Commands that change nothing. A reader types slower than this test, so they are repeated until the cluster has caught up.
const QUERIES: [&str; 14] = [
    "relevo status",
    "relevo incidents",
    "systemctl status",
    "crm status",
    "crm history",
    "pcs status",
    "pcs stonith status",
    "pcs stonith history",
    "pcs resource failcount show",
    "relevo why",
    "relevo events",
    "ip ",
    "ping ",
    "curl ",
];

#[derive(Debug, PartialEq)]
struct Step<'a> {
    host: Option<&'a str>,
    command: &'a str,
    expected: Vec<&'a str>,
}

fn page(name: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs").join(name)).unwrap()
}

fn steps(page: &str) -> Vec<Step<'_>> {
    let mut steps: Vec<Step<'_>> = Vec::new();
    let blocks = page.split("```console\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    for line in blocks.flat_map(str::lines) {
        match PROMPTS.iter().find_map(|(prompt, host)| Some((*host, line.strip_prefix(prompt)?))) {
            Some((host, command)) => steps.push(Step { host, command, expected: Vec::new() }),
            None => steps.last_mut().unwrap().expected.push(line),
        }
    }
    assert!(!steps.is_empty());
    steps
}

/// Whether the expected lines appear in this order, ignoring the amount of white space.
fn shows(output: &str, expected: &[&str]) -> bool {
    let plain = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let matches = |line: &str, pattern: &str| {
        let mut rest = line;
        pattern.split('…').all(|part| rest.split_once(part).map(|(_, after)| rest = after).is_some())
    };
    let mut lines = output.lines().map(plain);
    let mut patterns =
        expected.iter().map(|line| plain(line)).filter(|line| !matches!(line.as_str(), "" | "…"));
    patterns.all(|pattern| lines.any(|line| matches(&line, &pattern)))
}

fn play(c: &Cluster, lab: &str, steps: &[Step<'_>]) {
    for Step { host, command, expected } in steps {
        let Some(host) = host else {
            let words = command.strip_prefix("relevo ").unwrap().split(' ');
            let status =
                Command::new(PROGRAM).args(words).env("RELEVO_LAB_DIR", directory(lab)).status().unwrap();
            assert!(status.success(), "{command}");
            continue;
        };
        if QUERIES.iter().any(|query| command.starts_with(query)) {
            c.until(&format!("{command} shows {expected:?}"), |c| shows(&c.run(host, command).1, expected));
        } else {
            let mut output = c.ok(host, command);
            if command.starts_with("pcs host auth") {
                // The nodes answer in any order.
                output = output.lines().collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join("\n");
            }
            assert!(shows(&output, expected), "{command} does not show {expected:?}\n{output}");
        }
    }
}

fn fresh_nodes(lab: &str) -> Option<Cluster> {
    let c = machines(lab, 2)?;
    for node in ["nodo1", "nodo2"] {
        c.until("pcsd listens", |c| c.run(node, "curl -sk https://localhost:2224/healthz").0 == 0);
    }
    Some(c)
}

#[test]
fn getting_started() {
    let Some(c) = fresh_nodes("english") else { return };
    play(&c, "english", &steps(&page("getting-started.md")));
}

/// Debian's `pacemaker-common` creates the key of Pacemaker Remote on every host.
#[test]
fn a_newly_installed_host_says_how_to_create_a_cluster() {
    let Some(c) = machines("newly-installed", 2) else { return };
    c.ok("nodo1", "rm -f /etc/corosync/corosync.conf; echo key > /etc/pacemaker/authkey");

    for command in ["status", "vip", "incidents", "notify", "protect", "doctor", "events"] {
        let (status, text) = c.run("nodo1", &format!("relevo {command}"));
        assert_ne!(status, 0, "{command}: {text}");
        assert!(text.contains("relevo vip add ADDRESS --nodes A,B"), "{command}: {text}");
    }

    let (_, text) = c.run("nodo1", "relevo events");
    assert!(text.contains("the event log is empty"), "{text}");
    assert!(!text.contains("pcs cluster start"), "there is nothing to start: {text}");
    c.ok("nodo1", "relevo lab tour --help | grep -e --stay");
}

#[test]
fn a_stopped_node_says_how_to_start_the_cluster() {
    let Some(c) = machines("stopped-node", 2) else { return };
    c.ok("nodo1", "touch /etc/corosync/corosync.conf");

    for command in ["status", "events", "protect", "protect --test nodo2"] {
        let (status, text) = c.run("nodo1", &format!("relevo {command}"));
        assert_ne!(status, 0, "{command}: {text}");
        assert!(text.contains("pcs cluster start"), "{command}: {text}");
    }
}

#[test]
fn pcs_tutorial() {
    let Some(c) = fresh_nodes("pcs-tutorial") else { return };
    play(&c, "pcs-tutorial", &steps(&page("pcs-tutorial.md")));
}

#[test]
fn the_spanish_pages_have_the_same_steps() {
    assert_eq!(steps(&page("primeros-pasos.md")), steps(&page("getting-started.md")));
    assert_eq!(steps(&page("tutorial-de-pcs.md")), steps(&page("pcs-tutorial.md")));
}

#[test]
fn a_command_without_a_cluster_names_the_next_step() {
    let Some(c) = machines("no-cluster", 1) else { return };
    for (command, status) in [("status", 102), ("vip", 1), ("notify", 102), ("drain nodo1", 1), ("export", 1)]
    {
        let answer = c.run("nodo1", &format!("relevo {command}"));
        assert!(answer.0 == status && answer.1.contains("relevo vip add"), "{command}: {answer:?}");
    }
    assert_eq!(c.run("nodo1", "relevo status --check").1.lines().count(), 1);

    c.ok("nodo1", "touch /etc/corosync/corosync.conf");
    for command in ["relevo status", "relevo vip"] {
        let (_, text) = c.run("nodo1", command);
        assert!(text.contains("pcs cluster start") && !text.contains("vip add"), "{command}: {text}");
    }
}

#[test]
fn web_server() {
    if !crate::common::has_nginx() {
        return;
    }
    let Some(c) = fresh_nodes("web-server") else { return };
    let start = page("pcs-tutorial.md");
    play(&c, "web-server", &steps(start.split_once("\n## 5. ").unwrap().0));
    play(&c, "web-server", &steps(&page("how-to/web-server.md")));
}

#[test]
fn remote_nodes() {
    let Some(c) = crate::common::cluster_with_remotes("remote-nodes", 1) else { return };
    c.until("pcsd listens", |c| c.run("remote1", "curl -sk https://localhost:2224/healthz").0 == 0);
    // The virtual IP and the fence device of the pcs tutorial.
    c.ok(
        "nodo1",
        "pcs resource delete CLUSTER_IP && pcs resource create vip IPaddr2 ip=172.31.0.100 cidr_netmask=16",
    );
    c.ok("nodo1", "pcs stonith create power fence_lab && pcs property set stonith-enabled=true");
    play(&c, "remote-nodes", &steps(&page("how-to/remote-nodes.md")));
}

#[test]
fn crm() {
    let Some(c) = crate::common::ssh::machines_with_ssh("crm", 2) else { return };
    // The reader types the password of root here.
    c.ok("nodo2", &format!("{} crm cluster join ssh -y -c nodo1", crate::common::ssh::WITH_PASSWORD));
    play(&c, "crm", &steps(&page("how-to/crm.md")));
}

#[test]
fn output_that_differs_is_noticed() {
    assert!(shows("a  b\nc 12 d\n", &["a b", "…", "c … d"]));
    assert!(!shows("a b\nc d\n", &["c d", "a b"]) && !shows("c 12 e\n", &["c … d"]));
}
