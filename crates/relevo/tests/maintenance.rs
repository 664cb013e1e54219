//! `relevo drain` and `relevo rolling`, over a real SSH server.
//!
//! The `systemctl` of a lab cannot reboot anything. A wrapper notes the request, and the test restarts the lab's host.

use std::collections::BTreeSet;

use crate::common::ssh::{WITH_PASSWORD, limit_connections, machines_with_ssh, start_server};
use crate::common::{Cluster, cluster, cluster_with_recorder};

const NODES: [&str; 2] = ["nodo1", "nodo2"];
const ROLLING: &str = "env PATH=/root/bin:$PATH relevo rolling --yes --settle 0";
const WRAP_SYSTEMCTL: &str = r#"mkdir /root/bin; cat >/root/bin/systemctl <<'END'
#!/bin/sh
case "$*" in
reboot) touch /run/reboot-requested ;;
enable*/relevo-rolling.service) ln -s "$2" /root/unit ;;
disable*relevo-rolling.service) rm /root/unit ;;
*) exec /run/relevo/bin/systemctl "$@" ;;
esac
END
chmod +x /root/bin/systemctl"#;
/// Fails on the node with the virtual IP, or if that address does not answer.
const WORK: &str =
    "--run '! ip address | grep -q 172.31.0.100/ && ping -c 1 -W 10 172.31.0.100 && echo >>/root/runs'";

/// Two nodes with fencing and a promotable clone. nodo1 has the virtual IP.
fn pair(name: &str) -> Option<Cluster> {
    let c = machines_with_ssh(name, 2)?;
    for node in NODES {
        c.ok(node, WRAP_SYSTEMCTL);
    }
    c.ok("nodo1", "crm cluster init -y -A 172.31.0.100");
    c.ok("nodo2", &format!("{WITH_PASSWORD} crm cluster join -y -c nodo1"));
    for line in [
        "pcs resource defaults update resource-stickiness=100",
        "pcs stonith create power fence_lab pcmk_host_list='nodo1.example.com nodo2.example.com'",
        "pcs property set stonith-enabled=true",
        "pcs resource create db ocf:pacemaker:Stateful promotable --wait",
        "crm cluster disable --all",
    ] {
        c.ok("nodo1", line);
    }
    c.until("the cluster is healthy", |c| c.run("nodo1", "relevo rolling --dry-run").0 == 0);
    Some(c)
}

/// Restarts the hosts that have asked for it, as systemd would.
fn serve_reboots(c: &Cluster) {
    for node in NODES.into_iter().filter(|node| c.run(node, "test -e /run/reboot-requested").0 == 0) {
        assert!(!c.has_address(node), "{node} reboots with the address");
        c.ok(node, "pcs cluster stop && echo >>/root/boots");
        c.lab.kill(node).unwrap();
        c.ok("host", "ping -c 1 -W 10 172.31.0.100");

        c.lab.boot(node).unwrap();
        c.ok(node, "test ! -e /root/at-boot || sh /root/at-boot");
        c.ok(node, &start_server());
        c.ok(node, "test ! -e /root/unit || PATH=/root/bin:$PATH $(sed -n s/^ExecStart=//p /root/unit)");
    }
}

fn counts(c: &Cluster, file: &str) -> String {
    c.everywhere(&format!("cat /root/{file} 2>/dev/null | wc -l")).replace('\n', "")
}

fn progress(c: &Cluster) -> serde_json::Value {
    let status: serde_json::Value =
        serde_json::from_str(&c.ok("nodo1", "relevo rolling status --json")).unwrap();
    status["run"].clone()
}

/// Runs a command on one node, while the other one may reboot.
fn with_reboots(c: &Cluster, node: &str, line: &str) -> String {
    c.ok(
        node,
        &format!("rm -f /root/ended; ({line}; touch /root/ended) >/root/output 2>&1 </dev/null & true"),
    );
    c.until("the command has ended or a node reboots", |c| {
        c.run(node, "test -e /root/ended").0 == 0 || c.everywhere("ls /run").contains("reboot-requested")
    });
    let has_ended = |c: &Cluster| c.run(node, "test -e /root/ended").0 == 0;
    if !has_ended(c) && c.run(node, "test -e /run/reboot-requested").0 != 0 {
        serve_reboots(c);
    }
    c.until("the command has ended", has_ended);
    c.ok(node, "cat /root/output")
}

fn assert_finished(c: &Cluster) {
    assert!(progress(c).is_null());
    c.all_online();
    c.ok("host", "ping -c 1 -W 10 172.31.0.100");
    assert!(!c.lab.strips().unwrap().contains("nodo"), "a node was fenced");
}

#[test]
fn a_rolling_reboot_survives_an_interruption_at_each_step() {
    let Some(c) = pair("rolling-reboot") else { return };

    // Each process repeats the step at which its predecessor was killed, and is killed when it announces the next one.
    let mut announced = BTreeSet::new();
    let mut driver = "nodo1";
    let mut form = "";
    loop {
        let line = format!(
            "sh -c 'echo $$ >/root/pid; exec \"$@\"' - {ROLLING} {form} {WORK} --reboot 2>&1 | \
             {{ grep -m 2 -E '^(\\[|Error)' && kill -KILL $(cat /root/pid); }}"
        );
        let output = with_reboots(&c, driver, &line);
        assert!(output.contains('[') && !output.contains("Error"), "{output}");
        announced.extend(output.lines().filter(|line| line.starts_with('[')).map(str::to_string));
        c.until("the lock is free", |c| !c.everywhere("corosync-cpgtool").contains("relevo-maintenance"));

        form = "resume";
        driver = match progress(&c)["pending"][0].as_str() {
            Some("nodo2.example.com") => "nodo1",
            Some(_) => "nodo2",
            None => break,
        };
    }
    assert!(announced.iter().any(|line| line.starts_with("[2/2]")), "{announced:#?}");
    assert_eq!([counts(&c, "runs"), counts(&c, "boots")], ["11", "11"]);
    assert_finished(&c);

    let output = with_reboots(&c, "nodo2", &format!("{ROLLING} --reboot"));
    assert!(output.contains("admin-ip: down for") && output.contains("by itself"), "{output}");
    serve_reboots(&c);
    assert_eq!(counts(&c, "boots"), "22");
    c.ok("nodo2", "test ! -L /root/unit && test ! -e /etc/corosync/relevo-rolling.service");
    assert_finished(&c);
}

#[test]
fn a_run_stops_at_a_failure_and_a_restart_moves_nothing() {
    let Some(c) = pair("rolling-failure") else { return };

    let work = "--run 'echo >>/root/runs; until test -e /root/go; do sleep 0.1; done; cat /root/repaired'";
    c.ok("nodo1", "pcs resource move db-clone nodo1.example.com --promoted; touch /root/go /root/repaired");
    c.ok("nodo1", &format!("{ROLLING} {work} >/root/output 2>&1 </dev/null & true"));
    c.until("the command runs on the idle node", |c| counts(c, "runs") == "01");
    c.refused(ROLLING, "already in progress");
    for line in
        [&format!("{ROLLING} resume {work}"), "relevo rolling abandon", "relevo drain nodo1.example.com"]
    {
        c.refused(line, "already running");
    }
    assert!(!c.ok("nodo1", "cibadmin -Q").contains("repaired"), "the command is in the CIB");

    c.ok("nodo2", "touch /root/go");
    c.until("the run has stopped", |c| !c.everywhere("corosync-cpgtool").contains("relevo-maintenance"));
    let output = c.ok("nodo1", "cat /root/output");
    for part in
        ["/root/repaired: No such file", "nodo2.example.com stays drained", "relevo rolling resume --run"]
    {
        assert!(output.contains(part), "{output}");
    }
    c.refused(&format!("{ROLLING} resume"), "other options");
    c.refused(&format!("{ROLLING} resume --run true --reboot"), "other options");
    c.refused("relevo rolling resume --run true </dev/null", "replaces the command");
    assert!(progress(&c)["stopped"].as_str().unwrap().contains("exit status 1"));
    assert!(!c.ok("nodo1", "cibadmin -Q").contains("repaired"), "the output is in the CIB");

    c.ok("nodo2", "touch /root/repaired; relevo drain nodo2.example.com --undo");
    c.ok("nodo2", &format!("{ROLLING} resume {work} --timeout 60"));
    assert_eq!(counts(&c, "runs"), "12");

    let lasting = "--run 'touch /root/began; until test -e /root/end; do sleep 0.1; done'";
    c.ok("nodo1", &format!("{ROLLING} {lasting} >/dev/null 2>&1 </dev/null & echo $! >/root/pid"));
    c.until("the command runs", |c| c.everywhere("ls /root").contains("began"));
    c.ok("nodo1", "kill -KILL $(cat /root/pid)");
    c.until("the lock is free", |c| !c.everywhere("corosync-cpgtool").contains("relevo-maintenance"));
    let output = c.ok("nodo2", "relevo rolling abandon");
    assert!(output.contains("stays drained") && output.contains("may still be running"), "{output}");
    c.refused(ROLLING, "still running");
    c.ok("nodo1", "pcs node unstandby --all --wait");
    c.refused(ROLLING, "still running");
    c.everywhere("touch /root/end; flock /run/relevo-rolling/lock true");

    let holders = c.holders();
    let processes = NODES.map(|node| c.ok(node, "pgrep -x corosync"));
    let output = c.ok("nodo1", &format!("{ROLLING} --restart"));
    assert!(output.contains("admin-ip: no downtime") && output.contains("db: no downtime"), "{output}");
    assert_eq!(c.holders(), holders);
    for (node, before) in NODES.into_iter().zip(processes) {
        assert_ne!(c.ok(node, "pgrep -x corosync"), before);
    }
    assert_finished(&c);

    c.ok("nodo1", "pcs resource create web ocf:pacemaker:Dummy state=/run/web clone --wait");
    // This resource depends on an attribute that returns late, and must not move because another one is recovered.
    let idle = NODES.into_iter().find(|node| !c.has_address(node)).unwrap();
    for line in [
        "pcs resource create ping ocf:pacemaker:ping host_list=127.0.0.1 attempts=1 dampen=600 clone --wait",
        "attrd_updater --refresh",
        "pcs resource create tied ocf:pacemaker:Dummy state=/run/tied clone --wait",
        "pcs constraint location tied-clone rule score=-INFINITY 'not_defined pingd'",
    ] {
        c.ok("nodo1", line);
    }
    c.settle();
    c.ok(idle, "echo original >/run/tied");
    let (status, output) = c.run("nodo1", &format!("{ROLLING} --restart --run 'rm /run/web'"));
    assert!(status == 1 && output.contains("were not running: web"), "{output}");
    assert!(output.contains("admin-ip: downtime unknown"), "{output}");
    c.settle();
    c.everywhere("test -e /run/web");
    assert_eq!(progress(&c)["pending"][0], format!("{idle}.example.com"));
    c.ok(idle, "grep original /run/tied");
}

#[test]
fn a_drain_is_refused_unless_services_can_move() {
    let Some(c) = cluster("drain", 2) else { return };
    let (active, other) = c.active_and_other();
    let drain = format!("relevo drain {active}.example.com");
    c.ok("nodo1", "pcs resource defaults update resource-stickiness=100");
    c.refused("relevo drain nodo9", "nodo9");

    c.ok("nodo1", &format!("pcs resource ban CLUSTER_IP {other}.example.com --wait"));
    c.refused(&drain, "nowhere healthy");
    c.ok("nodo1", &format!("{drain} --allow-stop CLUSTER_IP --dry-run"));
    c.ok("nodo1", "pcs resource clear CLUSTER_IP && pcs resource unmanage CLUSTER_IP");
    c.refused(&drain, "would stay");
    c.ok("nodo1", "pcs resource manage CLUSTER_IP");
    assert_eq!(c.holders(), [active.as_str()]);

    assert!(c.ok("nodo1", &drain).contains("CLUSTER_IP moves"));
    assert_eq!(c.holders(), [other.as_str()]);
    c.refused(&format!("relevo drain {other}.example.com"), "nowhere healthy");
    c.ok("nodo1", &format!("{drain} --undo"));
    c.all_online();

    c.ok(
        &active,
        "mkdir /run/here; pcs resource create local ocf:pacemaker:Dummy state=/run/here/state --wait",
    );
    let (status, output) = c.run("nodo1", &drain);
    assert!(status == 1 && output.contains("was undone") && output.contains("start failed"), "{output}");
    c.ok(&active, "test -e /run/here/state && pcs resource failcount show local | grep INFINITY");
    c.ok("nodo1", "pcs resource delete local");

    c.ok("nodo1", "pcs resource create db ocf:pacemaker:Stateful promotable --wait");
    // A demotion would reset the score.
    c.ok("nodo1", "pcs resource unmanage db && crm_attribute -l reboot -n master-db --update=-1000");
    c.until("a replica is broken", |c| {
        c.run("nodo1", "relevo rolling --dry-run").1.contains("negative promotion score")
    });
    for (option, is_refused) in [("--allow-stop", true), ("--allow-unpromotable", false)] {
        let (status, output) = c.run("nodo1", &format!("relevo rolling --dry-run {option} db"));
        assert!(status != 2 && output.contains("negative promotion score") == is_refused, "{output}");
    }
    c.ok("nodo1", "pcs resource manage db && pcs resource delete db");

    c.everywhere("sed -i /two_node/d /etc/corosync/corosync.conf");
    c.ok("nodo1", "pcs cluster stop --all && pcs cluster start --all --wait");
    c.until("nodo1 is indispensable", |c| {
        c.run("nodo1", "relevo rolling --dry-run").1.contains("no quorum without nodo1")
    });
    assert!(c.ok("nodo1", &format!("{drain} --dry-run")).contains("no quorum without"));
}

/// Runs a command on nodo1 that must fail with these words.
fn fails(c: &Cluster, line: &str, words: &str) {
    let (status, output) = c.run("nodo1", line);
    assert!(status == 1 && output.contains(words), "{line}: {status}\n{output}");
}

/// Starts `app` on nodo1, with a state file that a restart would empty.
fn add_app(c: &Cluster) {
    c.everywhere("mkdir /run/app");
    c.ok(
        "nodo1",
        "printf '%s\\n' 'primitive app ocf:pacemaker:Dummy state=/run/app/state' 'location home app 50: nodo1.example.com' | \
         relevo apply - --yes && test -e /run/app/state && echo original >/run/app/state",
    );
    // This fails if the primary is already there.
    c.run("nodo1", "pcs resource move db-clone nodo1.example.com --promoted");
    c.settle();
}

#[test]
fn a_rolling_reboot_stays_within_a_limit_on_ssh_connections() {
    if !test_support::has_tools(&["iptables"]) {
        return;
    }
    let Some(c) = pair("rolling-limit") else { return };
    limit_connections(&c, "nodo2");
    // The firewall starts before sshd, and counts the attempts that fail meanwhile.
    c.ok(
        "nodo2",
        "iptables-save >/root/rules && echo 'iptables-restore </root/rules && sleep 8' >/root/at-boot",
    );

    let output = with_reboots(&c, "nodo1", &format!("{ROLLING} --reboot"));
    assert!(output.contains("by itself") && !output.contains("Error"), "{output}");
    serve_reboots(&c);
    assert_eq!(counts(&c, "boots"), "11");
    assert_finished(&c);
}

#[test]
fn a_rebooted_node_is_probed_and_returns_without_the_run() {
    let Some(c) = pair("rolling-alone") else { return };
    add_app(&c);
    c.ok(
        "nodo2",
        "systemctl enable corosync pacemaker; echo 'mkdir /run/app; touch /run/app/state' >/root/at-boot",
    );

    c.ok("nodo1", &format!("{ROLLING} --reboot >/dev/null 2>&1 </dev/null & echo $! >/root/pid"));
    c.until("nodo2 reboots", |c| c.run("nodo2", "test -e /run/reboot-requested").0 == 0);
    c.ok("nodo1", "kill -KILL $(cat /root/pid)");
    serve_reboots(&c);

    c.all_online();
    c.ok("nodo1", "grep original /run/app/state");
    c.ok(
        "nodo2",
        "test ! -e /run/app/state && systemctl is-enabled corosync && systemctl is-enabled pacemaker",
    );
    assert_eq!(progress(&c)["done"][0], "nodo2.example.com");
    assert!(progress(&c)["stopped"].is_string());
}

#[test]
fn a_bad_update_spares_the_intact_node_and_can_be_corrected() {
    let Some(c) = pair("rolling-update") else { return };
    add_app(&c);

    fails(&c, &format!("{ROLLING} --run 'touch /run/app/state; false'"), "and was stopped there");
    c.ok("nodo1", "grep original /run/app/state");
    fails(
        &c,
        &format!("{ROLLING} resume --run 'rm -r /run/app'"),
        "the drain of nodo1.example.com was undone",
    );
    c.ok("nodo1", "test -e /run/app/state");

    c.change("nodo1", "relevo rolling abandon && relevo drain nodo2.example.com && pcs resource cleanup");
    let output = c.ok(
        "nodo1",
        &format!("MINE=1 {ROLLING} --run 'test -z \"$MINE\" && mkdir -p /run/app && touch /run/app/state'"),
    );
    assert_eq!(output.matches("and was stopped there").count(), 2, "{output}");
    assert_eq!(c.everywhere("ls /run/app"), "state\n");
    assert_finished(&c);

    c.ok("nodo1", "rm /root/.ssh/known_hosts; echo StrictHostKeyChecking yes >/root/.ssh/config");
    c.refused("relevo rolling --dry-run", "Host key verification failed");
}

#[test]
fn a_run_tolerates_old_problems_and_fails_at_a_new_one() {
    let Some(c) = pair("rolling-problems") else { return };
    add_app(&c);
    for line in [
        "pcs stonith update power pcmk_host_list=nodo1.example.com",
        "pcs resource create manual ocf:pacemaker:Dummy meta is-managed=false",
        "pcs resource create web ocf:pacemaker:Dummy clone",
        "pcs resource ban web-clone nodo2.example.com",
        "pcs resource meta app resource-stickiness=0",
    ] {
        c.ok("nodo1", line);
    }
    c.settle();
    c.until("the gap is known", |c| {
        c.run("nodo1", "relevo status --json").1.contains("\"kind\": \"unfenceable")
    });
    c.ok("nodo1", "relevo rolling --restart --dry-run");

    // The command damages only the last node, so no later drain would notice it.
    let work = "--allow-stop web --timeout 15 --run 'hostname | grep nodo2 || rm -r /run/app'";
    fails(&c, &format!("{ROLLING} {work}"), "app cannot fail over (start of app failed on nodo1");
    assert_eq!(progress(&c)["done"][0], "nodo2.example.com");
    c.ok("nodo2", "test -e /run/app/state");
}

#[test]
fn a_restart_moves_nothing_until_that_is_accepted() {
    const MOVE: &str = "app moves from nodo1.example.com to nodo2.example.com";
    let Some(c) = pair("rolling-accept") else { return };
    add_app(&c);
    assert!(c.ok("nodo1", "relevo doctor --resources").contains("would leave all services"));

    // The constraint stands for a scheduler that decides differently.
    let work = "--restart --run 'crm_resource --move -r app -N nodo2.example.com'";
    let (status, text) = c.run("nodo1", &format!("{ROLLING} {work}"));
    assert!(status == 1 && text.contains(MOVE) && text.contains("is postponed"), "{text}");
    assert!(c.ok("nodo2", "relevo doctor --resources").contains(MOVE));
    c.ok("nodo1", "grep original /run/app/state && crm_attribute -q -n maintenance-mode | grep true");

    c.ok("nodo1", &format!("{ROLLING} resume --restart --run true --accept-changes"));
    c.ok("nodo2", "test -e /run/app/state");
    assert_finished(&c);
}

#[test]
fn a_node_returns_only_when_that_disturbs_nothing() {
    const DRAIN: &str = "relevo drain nodo2.example.com";
    let Some(c) = cluster_with_recorder("undo") else { return };
    let define = |text: &str| c.ok("nodo1", &format!("echo '{text}' | relevo apply - --yes"));
    define(
        "primitive vm Recorder hard=vm meta allow-migrate=true op migrate_from timeout=120\nlocation home vm 50: nodo2.example.com\n\
         primitive web Recorder hard=web\nclone webs web",
    );

    c.ok("nodo1", "touch /run/hold-migrate_from");
    fails(&c, &format!("{DRAIN} --timeout 2"), "stays in standby");
    c.refused(&format!("{DRAIN} --undo --timeout 2"), "vm may be migrating");
    c.ok("nodo1", &format!("rm /run/hold-migrate_from; {DRAIN} --undo && {DRAIN}"));
    assert_eq!(c.everywhere("cat /run/actions").matches("vm start").count(), 1);

    c.everywhere(": >/run/actions");
    c.ok("nodo2", "echo 0 | tee /run/recorder-vm /run/recorder-web");
    c.refused(&format!("{DRAIN} --undo"), "its stop might affect");
    c.ok(
        "nodo2",
        "rm /run/recorder-vm && pcs constraint delete home && pcs resource meta vm resource-stickiness=9",
    );
    c.ok("nodo1", &format!("{DRAIN} --undo"));
    assert_eq!(c.everywhere("cat /run/actions"), "web stop\nweb start\n");

    // The cluster repeats a failed promotion for ever, so it never becomes idle.
    define(
        "node nodo1.example.com attributes master-db=5\nnode nodo2.example.com attributes master-db=10\n\
         primitive db Recorder hard=db\nclone dbs db meta promotable=true",
    );
    c.ok("nodo1", "touch /run/fail-promote");
    fails(&c, DRAIN, "was undone");
    c.ok("nodo2", "grep 8 /run/recorder-db && pcs resource failcount show db | grep nodo1");
}

#[test]
fn a_daemon_that_ends_after_its_start_returns_to_the_intact_node() {
    const DRAIN: &str = "relevo drain nodo2.example.com";
    /// The daemon ends a second after each start.
    const DAMAGE: &str = "touch /run/damaged; while test -e /run/damaged; do sleep 0.1; \
         test -e /run/recorder-web && sleep 1 && rm /run/recorder-web; done >/dev/null 2>&1 </dev/null & true";
    let Some(c) = cluster_with_recorder("short-lived") else { return };
    c.ok("nodo2", DAMAGE);

    let text = "primitive web Recorder op monitor interval=2\nlocation home web 50: nodo2.example.com";
    fails(&c, &format!("echo '{text}' | relevo apply - --yes"), "web");
    c.ok("nodo1", &format!("{DRAIN} && test -e /run/recorder-web"));

    fails(&c, &format!("{DRAIN} --undo"), "drained again");
    c.ok("nodo1", "test -e /run/recorder-web");

    c.ok("nodo1", "pcs constraint location web prefers nodo1.example.com=100");
    c.ok("nodo1", &format!("{DRAIN} --undo"));
    fails(&c, "relevo drain nodo1.example.com", "was undone");
    c.ok("nodo1", "test -e /run/recorder-web");

    c.ok("nodo2", "rm /run/damaged; crm_standby -l reboot -v on");
    c.until("nodo2 is in standby", |c| c.ok("nodo1", "crm_mon -1").contains("standby"));
    fails(&c, &format!("{DRAIN} --undo --timeout 10"), "until its reboot");
    c.ok("nodo1", "crm_standby -N nodo2.example.com -l reboot -D");

    c.change("nodo1", &format!("{DRAIN} && pcs resource ban web nodo1.example.com"));
    c.ok("nodo2", "touch /run/fail-start");
    fails(&c, &format!("{DRAIN} --undo"), "start failed");
}

#[test]
fn an_unrelated_failure_does_not_stop_a_service_that_has_waited_for_its_node() {
    const DRAIN: &str = "relevo drain nodo2.example.com";
    /// Once the standby has ended, `other` ends after each start.
    const DAMAGE: &str = "timeout 120 sh -c 'while crm_mon -1 | grep -q standby; do sleep 0.2; done; \
         while sleep 0.2; do rm -f /run/recorder-other; done' >/dev/null 2>&1 </dev/null & true";
    let Some(c) = cluster_with_recorder("unrelated") else { return };

    let text = "primitive tied Recorder op monitor interval=10\nlocation only tied -inf: nodo1.example.com\n\
         primitive other Recorder op monitor interval=1\nlocation home other 50: nodo1.example.com";
    c.ok("nodo1", &format!("echo '{text}' | relevo apply - --yes"));
    c.ok("nodo1", &format!("{DRAIN} --allow-stop tied"));

    c.ok("nodo1", DAMAGE);
    fails(&c, &format!("{DRAIN} --undo"), "other");
    c.ok("nodo2", "test -e /run/recorder-tied");
}

#[test]
fn the_first_result_of_a_check_is_awaited() {
    let Some(c) = cluster("first-result", 2) else { return };
    c.ok("nodo1", "relevo vip add --yes 172.31.0.101 --gateway 172.31.0.1");

    // The renamed check publishes its attribute only after a delay, as it does after a restart of Pacemaker.
    let output =
        c.ok("nodo1", "relevo export | sed s/vip-gateway/vip-router/g | relevo apply - --prune --yes");
    assert!(output.contains("The cluster is ok"), "{output}");
}

#[test]
fn a_low_score_stops_a_run_but_not_its_replica_and_can_be_accepted() {
    let Some(c) = pair("rolling-score") else { return };
    // This fails if the primary is already there.
    c.run("nodo1", "pcs resource move db-clone nodo1.example.com --promoted");
    c.settle();

    // The agent sets 5 at each start, and keeps a score that it finds while it runs.
    c.ok("nodo1", "crm_attribute -N nodo1.example.com -l reboot -n master-db -v 1000");
    c.change("nodo1", "crm_attribute -N nodo2.example.com -l reboot -n master-db -v 102");
    fails(&c, &format!("{ROLLING} {WORK} --timeout 15"), "has 5 instead of 102");
    assert_eq!(counts(&c, "runs"), "01");
    assert!(!c.status().contains("standby"), "{}", c.status());

    c.ok("nodo1", &format!("{ROLLING} resume {WORK} --accept-scores"));
    assert_eq!(counts(&c, "runs"), "11");
    assert!(!c.ok("nodo1", "cibadmin -Q -o configuration").contains("rolling"));
    assert_finished(&c);
}

#[test]
fn enabled_units_are_named() {
    let Some(c) = cluster("units", 2) else { return };
    c.ok("nodo1", "pcs resource create daemon systemd:pcsd meta is-managed=false --force --disabled");
    c.ok("nodo2", "systemctl enable pcsd");
    let output = c.run("nodo1", "relevo doctor").1;
    assert!(output.contains("! The unit pcsd is enabled on nodo2.example.com"), "{output}");
}
