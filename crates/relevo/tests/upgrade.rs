//! Upgrades a used cluster of the newest release, node by node. `RELEVO_PROGRAM` names another new version.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::common::{Cluster, PASSWORD, PROGRAM, chosen_program, machines};

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/released");
const RELEASES: &str = include_str!("../../../tests/released/releases.txt");
const COMMANDS: &str = include_str!("../../../tests/released/commands.txt");
const NODES: [&str; 2] = ["nodo1", "nodo2"];
const ADDRESSES: [&str; 2] = ["172.31.0.100", "172.31.0.101"];
const REQUEST: &str = "curl -sf -m 20 --noproxy '*' http://172.31.0.100/";

/// After the installation and after the restart, each must have its former exit status and print at least its former lines.
const SAME_OUTPUT: &[&str] = &[
    "cibadmin -Q -o resources",
    "cibadmin -Q -o constraints",
    "cibadmin -Q -o alerts",
    "pcs resource config",
    "pcs stonith config",
    "pcs constraint config --full",
    "pcs cluster corosync",
    "pcs status nodes",
    "pcs resource failcount show broken",
    "crm configure show vip vip-link vip-check power",
    "crm_resource -r vip --locate",
    "crm_resource -r vip-link -g fall",
    "crm_node -l",
    "relevo events --json | grep -o '\"at_ms\":[0-9]*'",
    "relevo notify | grep -o -e ^pager -e ^journal -e 172.31.0.1",
];

/// These print for people, or print the time, so only their exit status must stay.
const SAME_STATUS: &[&str] = &[
    "pcs status",
    "pcs resource config nothing",
    "crm status",
    "crm_resource -r nothing --locate",
    "relevo status",
    "relevo status --json",
    "relevo vip",
    "relevo vip move nothing",
    "relevo why broken",
    "relevo incidents last",
    "relevo incidents nothing",
    "relevo events --summary vip",
    "relevo events --summary nothing",
    "relevo notify test nothing",
];

/// The announced changes to what commands write, since the newest release: the end of an id, its former value and its new one.
const NEW_VALUES: &[(&str, &str, &str)] = &[];

struct Release {
    program: PathBuf,
    /// 0.1.0 has no hooks and another layout, and accepts endpoints and URLs that 0.2.0 does not.
    is_first: bool,
}

impl Release {
    fn build(version: &str) -> Release {
        let commit = RELEASES.lines().find_map(|line| line.strip_prefix(version)).unwrap().trim();
        let target = Path::new(PROGRAM).ancestors().nth(2).unwrap();
        let status =
            Command::new(Path::new(RELEASED).join("build.sh")).arg(target).arg(commit).status().unwrap();
        assert!(status.success(), "cannot build {version}");
        Release { program: target.join("released").join(commit).join("relevo"), is_first: version == "0.1.0" }
    }
}

/// Does what the packages do. The lab's own `systemctl` and fence agent stay.
fn install(c: &Cluster, node: &str, program: &Path) {
    c.install(node, program, "/run/installed/relevo");
    c.ok(
        node,
        "for name in relevo $(/run/installed/relevo --names); do ln -sf /run/installed/relevo /run/relevo/bin/$name; done &&
         systemctl restart pcsd",
    );
}

fn start_server(c: &Cluster, host: &str) {
    c.install(host, &Path::new(RELEASED).join("server.py"), "/run/server.py");
    c.ok(host, "setsid -f python3 /run/server.py >/dev/null");
    c.until("the server listens", |c| c.run(host, "curl -sf --noproxy '*' http://127.0.0.1/").0 == 0);
}

fn create_cluster(c: &Cluster, program: &Path) {
    start_server(c, "host");
    for node in NODES {
        install(c, node, program);
        start_server(c, node);
        c.ok(
            node,
            &format!("echo hacluster:{PASSWORD} | chpasswd && echo PCMK_record=yes >>/etc/default/pacemaker"),
        );
    }

    c.ok(
        "nodo1",
        &format!("pcs host auth nodo1 addr=172.31.0.11 nodo2 addr=172.31.0.12 -u hacluster -p {PASSWORD}"),
    );
    c.ok("nodo1", "pcs cluster setup used nodo1 nodo2 --start --wait=90");
    c.ok("nodo1", "pcs stonith create power fence_lab pcmk_host_list=nodo1,nodo2 pcmk_delay_base=nodo1:30s");
}

fn use_cluster(c: &Cluster, old: &Release) {
    let of_release = if old.is_first {
        [
            "relevo vip add 172.31.0.100/16 --yes --check https://localhost/health --fall 2 --rise 2",
            "relevo vip add 172.31.0.101/16 --yes --id second --check http://localhost/script --rise 2",
            "relevo notify add webhook 'http://user:word@172.31.0.1/send?to=ops@example.com' --id pager",
        ]
    } else {
        [
            "relevo vip add 172.31.0.100/16 --yes --check http://localhost/health --fall 2 --rise 2 \
             --on-gain 'touch /run/holder' --on-loss 'rm -f /run/holder'",
            "relevo vip add 172.31.0.101/16 --yes --id second --require \"sh -c '! test -e /run/sick'\" --rise 2 --timeout 10s",
            "relevo notify add webhook http://user:word@172.31.0.1/send --id pager",
        ]
    };
    for line in of_release {
        c.ok("nodo1", line);
    }
    for line in [
        "relevo metrics-token >/root/token",
        "pcs resource update vip-link fall=20 rise=2",
        "pcs resource update vip-check timeout_ms=9000",
        "relevo notify add script /bin/true --id journal",
        "pcs resource create broken ocf:pacemaker:Dummy state=/missing/state",
    ] {
        c.ok("nodo1", line);
    }

    await_checks(c);
    fail_check(c, old, "nodo2", "nodo1");
    c.ok("nodo1", "pcs config backup /root/backup && cp /var/log/pacemaker/recording /root/recording");
}

/// Waits until all checks pass, and the cluster has reacted.
fn await_checks(c: &Cluster) {
    c.until("both nodes pass all checks", |c| {
        c.run("nodo1", "relevo vip").1.matches(": healthy").count() == NODES.len() * ADDRESSES.len()
    });
    c.settle();
}

fn await_service_on(c: &Cluster, old: &Release, node: &str) {
    c.until(&format!("{node} has the addresses and serves the client"), |c| {
        let assigned = c.ok(node, "ip -o addr");
        ADDRESSES.iter().all(|ip| assigned.contains(ip)) && c.run("host", REQUEST).1.starts_with(node)
    });
    if !old.is_first {
        c.until("the hook for the gain has run", |c| c.run(node, "test -e /run/holder").0 == 0);
    }
}

fn fail_check(c: &Cluster, old: &Release, from: &str, to: &str) {
    c.ok(from, "touch /run/sick");
    await_service_on(c, old, to);
    assert_eq!(c.holders(), [to]);
    c.until("the hook for the loss has run", |c| c.run(from, "test ! -e /run/holder").0 == 0);

    c.ok(from, "rm /run/sick");
    await_checks(c);
}

fn fencings(c: &Cluster) -> Vec<String> {
    c.lab.strips().unwrap().lines().filter(|line| line.contains(" for ")).map(str::to_string).collect()
}

/// Moves the addresses to nodo2 by a failed check, and back by a hang. nodo2 then returns with this program.
fn fail_over_and_back(c: &Cluster, old: &Release, program: &Path) {
    fail_check(c, old, "nodo1", "nodo2");

    let earlier = fencings(c).len();
    c.lab.freeze("nodo2").unwrap();
    c.until("nodo1 takes over", |c| c.has_address("nodo1"));
    assert_eq!(fencings(c)[earlier..], ["strip-a reboot nodo2 for nodo1"]);
    await_service_on(c, old, "nodo1");

    c.until("nodo2 has booted", |c| c.run("nodo2", "systemctl is-active pcsd").0 == 0);
    install(c, "nodo2", program);
    start_server(c, "nodo2");
    c.ok("nodo2", "pcs cluster start --wait=90");
    await_checks(c);
}

/// Follows docs/how-to/upgrade.md for one node. The client must notice nothing.
fn upgrade_node(c: &Cluster, node: &str, program: &Path) {
    let client = format!("while test -e /run/asking; do {REQUEST} || echo failed; sleep 0.1; done");
    c.ok(
        "host",
        &format!("touch /run/asking && setsid -f flock /run/answers sh -c \"{client}\" >/run/answers"),
    );

    c.change(node, "pcs property set maintenance-mode=true");
    install(c, node, program);
    c.ok(node, "pcs cluster stop && pcs cluster start --wait=90");
    await_checks(c);
    c.ok(node, "pcs property set maintenance-mode=false");
    await_checks(c);

    for daemon in ["corosync", "pacemakerd", "pcsd"] {
        c.ok(node, &format!("test /proc/$(pgrep -ox {daemon})/exe -ef /run/installed/relevo"));
    }
    assert_eq!(
        c.ok("host", "rm /run/asking && flock /run/answers cut -d. -f1 /run/answers | uniq"),
        "nodo1\n"
    );
}

fn answers(c: &Cluster) -> Vec<(&'static str, (i32, String))> {
    SAME_OUTPUT.iter().chain(SAME_STATUS).map(|line| (*line, c.run("nodo1", line))).collect()
}

fn assert_has_lines(what: &str, former: &str, present: &str) {
    let lost: Vec<&str> = former.lines().filter(|line| !present.lines().any(|own| own == *line)).collect();
    assert!(!former.is_empty() && lost.is_empty(), "{what} has lost {lost:#?}\n{present}");
}

fn assert_same_answers(c: &Cluster, former: &[(&str, (i32, String))]) {
    for (line, (former_status, former_text)) in former {
        let (status, text) = c.run("nodo1", line);
        assert_eq!(status, *former_status, "{line}\n{text}");
        if SAME_OUTPUT.contains(line) {
            assert_eq!(status, 0, "{line}\n{text}");
            assert_has_lines(line, former_text, &text);
        }
    }
}

/// The ids of the open incidents about the resource that cannot start.
fn open_incidents(c: &Cluster) -> Vec<String> {
    let all: Value = serde_json::from_str(&c.ok("nodo1", "relevo incidents --open --json")).unwrap();
    let about_it = all["incidents"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|incident| incident.to_string().contains("broken"));
    about_it.map(|incident| incident["id"].as_str().unwrap().to_string()).collect()
}

fn assert_incident_is_shown(c: &Cluster, id: &str) {
    assert!(open_incidents(c).iter().any(|open| open == id), "{id}\n{}", c.ok("nodo1", "relevo incidents"));
    c.ok("nodo1", &format!("relevo status | grep -e '^Open for' -e '{id} (open for'"));

    let metric = "curl -sk --noproxy '*' -H \"Authorization: Bearer $(cat /root/token)\" https://127.0.0.1:2224/metrics |
                  grep '^relevo_incidents_open.*} [1-9]'";
    c.until("the metrics count the incident", |c| c.run("nodo1", metric).0 == 0);
}

fn targets_get_messages(c: &Cluster) {
    c.ok("host", "rm /run/posts");
    c.ok("nodo1", "relevo notify test pager && relevo notify test journal");
    c.ok("host", "grep ^/send /run/posts");
}

fn recording_opens_whole(c: &Cluster) {
    // The daemon may have been writing the last line during the copy.
    c.ok("nodo1", "sed -i '$d' /root/recording");
    let inputs = c.ok("nodo1", r#"grep -c '^{"at":' /root/recording"#);
    let verdict = c.ok("nodo1", "relevo replay /root/recording 2>&1 | tail -n 1");
    assert!(verdict.starts_with(&format!("{} inputs: ", inputs.trim())), "{inputs}{verdict}");
}

fn conversion_keeps_parameters(c: &Cluster) {
    let former = c.ok("nodo1", "cibadmin -Q -o resources");
    c.ok("nodo1", "relevo events --summary vip-check && relevo vip convert --yes");
    assert_has_lines("the conversion", &former, &c.ok("nodo1", "cibadmin -Q -o resources"));
    await_checks(c);
}

fn backup_is_restored(c: &Cluster, resources: &str) {
    c.ok("nodo1", "pcs resource delete broken && pcs cluster stop --all");
    c.ok("nodo1", "pcs config restore /root/backup.tar.bz2 && pcs cluster start --all --wait=90");
    await_checks(c);
    assert_eq!(c.ok("nodo1", "cibadmin -Q -o resources"), resources);
    c.ok("host", REQUEST);
}

/// A cluster that this release has created and used, with an open incident.
fn used_cluster(version: &str) -> Option<(Cluster, Release)> {
    if !test_support::has_tools(&["git", "python3", "openssl"]) {
        return None;
    }
    let old = Release::build(version);
    let c = machines("upgrade", 2)?;

    create_cluster(&c, &old.program);
    assert!(c.ok("nodo1", "relevo --version").contains(version));
    use_cluster(&c, &old);

    // An incident appears only when its events have settled, and the answers depend on it.
    c.until("the failed starts are an incident", |c| !open_incidents(c).is_empty());
    Some((c, old))
}

/// Follows docs/how-to/upgrade.md for a release that cannot run beside this one. All that it has stored must open.
pub fn upgrade_stopped_cluster(version: &str) {
    let Some((c, old)) = used_cluster(version) else { return };
    let new = chosen_program();
    let resources = c.ok("nodo1", "cibadmin -Q -o resources");
    let incident = open_incidents(&c).remove(0);

    c.ok("nodo1", "pcs cluster stop --all");
    for node in NODES {
        install(&c, node, &new);
    }
    c.ok("nodo1", "pcs cluster start --all --wait=90");
    await_checks(&c);

    assert_eq!(c.ok("nodo1", "cibadmin -Q -o resources"), resources);
    c.until("the incident is known", |c| c.run("nodo1", &format!("relevo incidents {incident}")).0 == 0);
    c.ok("nodo1", "relevo notify test pager && relevo notify test journal");
    recording_opens_whole(&c);
    conversion_keeps_parameters(&c);

    fail_check(&c, &old, "nodo1", "nodo2");
    backup_is_restored(&c, &resources);
}

#[test]
fn from_the_newest_release() {
    let Some((c, old)) = used_cluster(newest_release()) else { return };
    let new = chosen_program();
    let former = answers(&c);
    let resources = c.ok("nodo1", "cibadmin -Q -o resources");
    let incident = open_incidents(&c).remove(0);

    // Until the restart, the new commands and the new pcsd work with the daemons of the release.
    install(&c, "nodo1", &new);
    assert_same_answers(&c, &former);
    assert_incident_is_shown(&c, &incident);

    upgrade_node(&c, "nodo1", &new);
    fail_over_and_back(&c, &old, &old.program);
    upgrade_node(&c, "nodo2", &new);

    assert_same_answers(&c, &former);
    assert_incident_is_shown(&c, &incident);
    targets_get_messages(&c);
    recording_opens_whole(&c);
    conversion_keeps_parameters(&c);

    fail_over_and_back(&c, &old, &new);
    backup_is_restored(&c, &resources);
    assert_eq!(fencings(&c).len(), 2, "only the hangs lead to fencing");

    let is_unfinished = || c.run("nodo1", "relevo doctor --local").1.contains("has been replaced");
    assert!(!is_unfinished());
    c.ok("nodo1", "cd /run/installed && cp relevo next && mv next relevo");
    assert!(is_unfinished());
}

fn newest_release() -> &'static str {
    RELEASES.lines().last().and_then(|line| line.split(' ').next()).unwrap()
}

/// The configuration after each recorded command, on a new cluster of this program.
fn written_configurations(program: &Path) -> Option<Vec<String>> {
    // The omitted lines depend on the order of joining, the program's version and the time.
    const QUERY: &str =
        "cibadmin -Q -o configuration | grep -vE '<node |name=.(dc-version|last-lrm-refresh|since). '";

    let c = machines("written", 2)?;
    create_cluster(&c, program);

    let mut configurations = Vec::new();
    for command in COMMANDS.lines() {
        c.ok("nodo1", command);
        configurations.push(c.ok("nodo1", QUERY));
    }
    Some(configurations)
}

fn with_new_values(configuration: &str) -> String {
    let mut updated = String::new();
    for line in configuration.split_inclusive('\n') {
        match NEW_VALUES.iter().find(|(id, ..)| line.contains(&format!("{id}\""))) {
            Some((_, former, new)) => {
                updated += &line.replace(&format!("value=\"{former}\""), &format!("value=\"{new}\""));
            }
            None => updated += line,
        }
    }
    updated
}

#[test]
fn recorded_commands_write_the_same_cib() {
    if !test_support::has_tools(&["git", "python3", "openssl"]) {
        return;
    }
    let Some(former) = written_configurations(&Release::build(newest_release()).program) else { return };
    let present = written_configurations(&chosen_program()).unwrap();

    assert!(
        former.len() > 1 && former.windows(2).all(|pair| pair[0] != pair[1]),
        "each command changes the CIB"
    );
    for ((command, former), present) in COMMANDS.lines().zip(former).zip(present) {
        let former = with_new_values(&former);
        assert!(former == present, "{command}\n{}", base::diff::unified(&former, &present, 2));
    }
}
