//! Commands for all nodes in unusual situations: what pcs 0.12.3 refuses, and what the nodes receive.

use std::sync::{Arc, Mutex};

use admin::Paths;
use admin::remote::{Host, KnownHosts};

use crate::Desk;
use crate::mock_pcsd::{self, listen, usual};

const CONF: &str = "totem {\ncluster_name: c\ntransport: knet\n}\nnodelist {\n\
    node {\nring0_addr: 127.0.0.1\nname: n1\nnodeid: 1\n}\nnode {\nring0_addr: 127.0.0.2\nname: n2\nnodeid: 2\n}\n\
    node {\nring0_addr: 127.0.0.3\nname: n3\nnodeid: 3\n}\n}\nquorum {\nprovider: corosync_votequorum\n}\n";
const ADD: &str = "cluster node add n4 addr=127.0.0.4";
const ON_NO_NODE: &str = "the operation did not succeed on any node";

#[derive(Clone, Copy, PartialEq)]
enum Mood {
    Well,
    Off,
    RefusesToken,
    /// It fails the requests whose path contains this.
    Fails(&'static str),
}
use Mood::{Fails, Off, RefusesToken, Well};

/// The requests that were served: node, request, and the values of its form.
type Calls = Arc<Mutex<Vec<(String, String, String)>>>;

struct Node {
    name: String,
    mood: Mood,
    calls: Calls,
}

impl mock_pcsd::Node for Node {
    fn accepts(&self) -> bool {
        self.mood != Off
    }

    fn answer(&self, call: &str, form: &str) -> (u16, String) {
        match self.mood {
            RefusesToken => return (401, String::new()),
            Fails(part) if call.contains(part) => return (400, "it failed".into()),
            _ => {}
        }
        self.calls.lock().unwrap().push((self.name.clone(), call.into(), form.into()));
        (200, usual(call))
    }
}

/// The known hosts n1 to n4, and the files of the host that runs the commands.
struct Hosts {
    paths: Paths,
    calls: Calls,
}

impl Hosts {
    fn new(desk: &Desk, conf: &str, moods: [Mood; 4]) -> Hosts {
        let own = desk.folder.join("odd");
        let _ = std::fs::remove_dir_all(&own);
        std::fs::create_dir_all(own.join("booth")).unwrap();
        let paths = Paths {
            corosync_conf: own.join("corosync.conf"),
            corosync_authkey: own.join("authkey"),
            pacemaker_authkey: own.join("remote-key"),
            known_hosts: own.join("known-hosts"),
            booth_dir: own.join("booth"),
            sbd_settings: own.join("sbd"),
            cib_dir: own,
            ..Paths::default()
        };
        std::fs::write(&paths.corosync_conf, conf).unwrap();
        let (calls, mut known) = (Calls::default(), KnownHosts::default());
        for (number, mood) in (1..).zip(moods) {
            let name = format!("n{number}");
            let port = listen(desk, Node { name: name.clone(), mood, calls: calls.clone() }).port();
            known
                .hosts
                .insert(name.clone(), Host { name, address: "127.0.0.1".into(), port, token: "t".into() });
        }
        known.save(&paths.known_hosts).unwrap();
        Hosts { paths, calls }
    }

    /// Runs a command that must exit with this status and print this text.
    fn run(&self, line: &str, status: i32, told: &str) {
        self.calls.lock().unwrap().clear();
        let words: Vec<String> = line.split(' ').map(str::to_string).collect();
        let mut kept = pcs::report::Kept::default();
        let ended = pcs::run(&words, self.paths.clone(), &mut kept);
        let said = format!("{:?}", kept.0);
        assert!(ended == status && said.contains(told), "{line}\n{said}");
    }

    /// The same for a command that must be refused before any node is changed.
    fn refused(&self, line: &str, told: &str) {
        self.run(line, 1, told);
        let calls = self.calls.lock().unwrap();
        assert!(calls.iter().all(|(_, call, _)| call.starts_with("check_")), "{line}\n{calls:?}");
    }

    /// What a node received in a request of the last command.
    fn got(&self, node: &str, call: &str) -> Option<String> {
        let calls = self.calls.lock().unwrap();
        calls.iter().find(|done| done.0 == node && done.1 == call).map(|done| done.2.clone())
    }
}

pub fn all(desk: &Desk) {
    a_new_node_brings_nothing_along(desk);
    no_node_is_passed_over_silently(desk);
    a_trial_file_changes_no_node(desk);
    sbd_stays_while_the_cluster_counts_on_it(desk);
    all_nodes_know_the_same_hosts(desk);
    only_who_lacks_a_token_is_asked_for_one(desk);
    a_broken_file_is_not_spread(desk);
    only_some_options_need_a_stop(desk);
    a_link_takes_no_address_of_a_remote_node(desk);
}

fn a_new_node_brings_nothing_along(desk: &Desk) {
    let hosts = Hosts::new(desk, CONF, [Well, Well, Off, Well]);
    let line = format!("{ADD} --skip-offline");
    std::fs::write(hosts.paths.booth_dir.join("bad.conf"), "rubbish\n").unwrap();
    hosts.refused(&line, "unexpected line in booth config");
    hosts.run(&format!("{line} --force"), 0, "n4: Successfully destroyed cluster");
    let calls = hosts.calls.lock().unwrap().clone();
    let first = calls.iter().find(|(_, call, _)| !call.starts_with("check_")).unwrap();
    assert_eq!((first.0.as_str(), first.1.as_str()), ("n4", "cluster_destroy"));
    assert_eq!(hosts.got("n4", "booth_save_files"), None);
    assert!(
        hosts.got("n4", "known_hosts_change").unwrap().contains("\"n3\""),
        "it cannot reach who was away"
    );
}

fn no_node_is_passed_over_silently(desk: &Desk) {
    let to_all = [
        ADD,
        "cluster authkey corosync",
        "cluster link add n1=127.0.1.1 n2=127.0.1.2 n3=127.0.1.3",
        "cluster rename other",
        "quorum update wait_for_all=1",
    ];
    let of_sbd = ["stonith sbd enable", "stonith sbd disable --force"];
    let hosts = Hosts::new(desk, CONF, [Off, Off, Off, Well]);
    for line in to_all.iter().chain(&of_sbd) {
        hosts.refused(&format!("{line} --skip-offline"), ON_NO_NODE);
    }
    let hosts = Hosts::new(desk, &CONF.replace("name: n3\n", ""), [Well; 4]);
    for line in to_all.iter().chain(&["cluster node remove n2", "dr set-recovery-site n4"]) {
        hosts.refused(
            &line.replace(" n3=127.0.1.3", ""),
            "missing names in corosync.conf, unable to continue",
        );
    }
    hosts.run("stonith sbd status", 0, "missing names in corosync.conf, those nodes were omitted");
    let pack = hosts.paths.cib_dir.join("pack.tar.bz2");
    std::fs::write(hosts.paths.cib_dir.join("cib.xml"), "<cib/>").unwrap();
    hosts.run(&format!("config backup {}", pack.display()), 0, "");
    // It fails later, because these nodes do not report which services are running.
    hosts.run(&format!("config restore {}", pack.display()), 1, "those nodes were omitted");
    let hosts = Hosts::new(desk, "totem {\ncluster_name: c\n}\n", [Well; 4]);
    of_sbd.iter().for_each(|line| hosts.refused(line, "No nodes found in corosync.conf"));

    // A node that responds is not offline.
    let hosts = Hosts::new(desk, CONF, [Well, Well, RefusesToken, Well]);
    for line in [ADD, "cluster authkey corosync", "cluster node remove n2"].iter().chain(&of_sbd) {
        hosts.refused(&format!("{line} --skip-offline"), "Unable to authenticate to n3");
    }
    hosts.run("quorum update wait_for_all=1 --skip-offline", 0, "Unable to authenticate to n3");
    let hosts = Hosts::new(desk, CONF, [Well, Well, Off, Well]);
    hosts.run("cluster node remove n2 --skip-offline", 0, "cannot be sent to the unreachable node 'n3'");
    let mut known = KnownHosts::load(&hosts.paths.known_hosts).unwrap();
    known.hosts.get_mut("n3").unwrap().token.clear();
    known.save(&hosts.paths.known_hosts).unwrap();
    hosts.refused("cluster authkey corosync --skip-offline", "Host 'n3' is not known to pcs");
    hosts.run("host deauth n4", 0, "known-hosts on nodes: 'n3'. Run 'pcs host deauth n4' there");
}

fn a_trial_file_changes_no_node(desk: &Desk) {
    let hosts = Hosts::new(desk, CONF, [Well; 4]);
    for line in ["stonith sbd enable", "cluster authkey corosync", "dr set-recovery-site n4"]
        .into_iter()
        .chain(["cluster sync", "cluster stop --all", "cluster destroy --all --yes"])
    {
        let line = format!("{line} --corosync_conf={}", hosts.paths.corosync_conf.display());
        hosts.refused(&line, "'--corosync_conf' is not supported");
    }
}

fn sbd_stays_while_the_cluster_counts_on_it(desk: &Desk) {
    let fails = Fails("watchdog_timeout");
    let hosts = Hosts::new(desk, CONF, [fails; 4]);
    hosts.refused("stonith sbd disable --force", ON_NO_NODE);
    hosts.run("stonith sbd enable", 1, ON_NO_NODE);
    assert_eq!(hosts.got("n1", "sbd_enable"), None);
    hosts.refused("stonith sbd enable SBD_DELAY_START=1", "'1' is not a valid SBD_DELAY_START value");
    hosts.refused("stonith sbd enable SBD_STARTMODE=never", "use 'always', 'clean', use --force");
    let hosts = Hosts::new(desk, CONF, [fails, Well, fails, Well]);
    hosts.run("stonith sbd disable --force", 0, "n3: sbd disabled");
}

fn only_who_lacks_a_token_is_asked_for_one(desk: &Desk) {
    let hosts = Hosts::new(desk, CONF, [Well; 4]);
    hosts.run("cluster auth", 0, "n3: Already authorized");
    assert!(hosts.got("n1", "auth").is_none() && hosts.got("n1", "known_hosts_change").is_some());
    let hosts = Hosts::new(desk, CONF, [Well, Well, Fails("check_auth"), Well]);
    hosts.run("cluster auth -u hacluster -p x", 0, "Nodes to authorize: n3");
    assert!(hosts.got("n1", "auth").is_none() && hosts.got("n3", "auth").is_some());
}

fn a_broken_file_is_not_spread(desk: &Desk) {
    Hosts::new(desk, CONF, [Well; 4]).run("cluster sync", 0, "has been synchronized");
    Hosts::new(desk, &format!("{CONF}logging {{\n"), [Well; 4])
        .refused("cluster sync", "Unable to parse corosync config");
}

fn all_nodes_know_the_same_hosts(desk: &Desk) {
    let hosts = Hosts::new(desk, CONF, [Well, Well, Well, RefusesToken]);
    let known = KnownHosts::load(&hosts.paths.known_hosts).unwrap();
    let at = |name: &str| format!("{name} addr=127.0.0.1:{}", known.find(name).port);
    hosts.run(&format!("host auth {} -u hacluster -p x", at("n2")), 0, "n2: Authorized");
    assert!(hosts.got("n2", "known_hosts_change").unwrap().contains("\"n1\""));
    // The host is given the token afterwards.
    let token = hosts.paths.known_hosts.with_file_name("token");
    std::fs::write(&token, "secret").unwrap();
    hosts.run(
        &format!("host auth {} --token {}", at("n4"), token.display()),
        0,
        "Unable to authenticate to n4",
    );
    hosts.run("host deauth n4", 0, "");
    let change: serde_json::Value =
        serde_json::from_str(&hosts.got("n3", "known_hosts_change").unwrap()).unwrap();
    assert!(change["known_hosts_remove"][0] == "n4" && change["known_hosts_add"]["n4"].is_null(), "{change}");
}

fn only_some_options_need_a_stop(desk: &Desk) {
    let hosts = Hosts::new(desk, CONF, [Well; 4]);
    for (option, needs_stop) in [("link_mode=active", false), ("ip_version=ipv4", true)] {
        hosts.run(&format!("cluster config update transport {option}"), 0, "n1: Succeeded");
        assert_eq!(hosts.got("n1", "status").is_some(), needs_stop, "{option}");
    }
}

fn a_link_takes_no_address_of_a_remote_node(desk: &Desk) {
    let hosts = Hosts::new(desk, CONF, [Well; 4]);
    hosts.run("cluster node add-remote far 127.0.1.2", 0, "");
    hosts.refused("cluster link add n1=127.0.1.1 n2=127.0.1.2 n3=127.0.1.3", "'127.0.1.2' is already used");
}
