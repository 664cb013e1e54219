//! Power loss with fencing enabled: a failed node's resources start elsewhere only after a fence agent confirms that it is
//! off.

use crate::common::{Cluster, PROGRAM, cluster};

fn log(c: &Cluster, node: &str) -> String {
    c.run(node, "cat /var/log/pacemaker/pacemaker.log").1
}

/// A two-node cluster with power fencing.
fn fenced_cluster(name: &str) -> Option<Cluster> {
    let c = cluster(name, 2)?;
    c.shorten_detection();
    let map = "nodo1.example.com:nodo1;nodo2.example.com:nodo2";
    c.ok("nodo1", &format!("pcs stonith create plugs fence_lab pcmk_host_map='{map}' --wait=30"));
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    Some(c)
}

#[test]
fn pulling_the_cable_of_the_idle_node_does_not_get_the_active_one_fenced() {
    let Some(c) = fenced_cluster("idle-cable") else { return };
    c.ok("nodo1", "pcs resource defaults update priority=1; pcs stonith update plugs meta priority=0");
    c.ok("nodo1", "pcs property set priority-fencing-delay=15s");
    let (active, idle) = c.active_and_other();
    c.lab.cut(&idle).unwrap();
    c.until("a node is fenced", |c| c.lab.strips().unwrap().contains(" reboot "));
    let pulls = c.lab.strips().unwrap();
    assert!(pulls.contains(&format!("reboot {idle} for {active}")) && c.has_address(&active), "{pulls}");
}

#[test]
fn a_lost_nodes_address_moves_only_once_the_node_is_off() {
    let Some(c) = fenced_cluster("fencing") else { return };

    // The agent fails: nothing starts, and the log says why and what to do.
    let (active, other) = c.active_and_other();
    c.lab.strip("strip-a", "jammed").unwrap();
    c.lab.kill(&active).unwrap();
    let jammed = format!("the plug of {active} is jammed");
    c.until("the failure is told", |c| log(c, &other).contains(&jammed));
    std::thread::sleep(std::time::Duration::from_secs(4));
    assert!(!c.has_address(&other), "started without a confirmation\n{}", c.state());
    let text = log(&c, &other);
    assert!(text.contains(&format!("stonith_admin --confirm {active}.example.com")), "{text}");
    // The status output shows the failure.
    for tool in ["pcs status", "crm_mon -1"] {
        let text = c.ok(&other, tool);
        for part in
            ["is waiting to be fenced since", &jammed, &format!("pcs stonith confirm {active}.example.com")]
        {
            assert!(text.contains(part), "{tool}: {text}");
        }
    }
    assert!(c.ok(&other, "relevo why").contains(&format!("plugs could not fence {active}")));

    // The agent works again: the node is fenced, and the address moves.
    c.lab.strip("strip-a", "works").unwrap();
    c.until("the other node takes over", |c| c.has_address(&other));
    let pulls = c.lab.strips().unwrap();
    assert!(pulls.contains(&format!("strip-a reboot {active} for {other}")), "{pulls}");
    let history = c.ok(&other, "stonith_admin --history '*' --verbose");
    assert!(history.contains(&format!("{active}.example.com")), "{history}");

    // The node rejoins and receives the history of its fencing.
    c.all_online();
    let sees = |c: &Cluster| {
        c.run(&active, "stonith_admin --history '*'").1.contains(&format!("{active}.example.com"))
    };
    c.until("the history is the same on both", sees);
    assert_eq!(c.holders(), std::slice::from_ref(&other));

    // Predictions for the next failure and for a command; neither changes the cluster.
    let moves = format!("moves from {other}.example.com to {active}.example.com");
    let lost = c.ok(&active, &format!("relevo what-if --node-down {other}"));
    assert!(
        lost.contains(&format!("{other}.example.com is fenced; resources are recovered only"))
            && lost.contains(&moves),
        "{lost}"
    );
    let standby = c.ok(&active, &format!("relevo what-if -- pcs node standby {other}.example.com"));
    assert!(standby.contains(&moves), "{standby}");
    assert_eq!(c.holders(), std::slice::from_ref(&other));

    // A device reports false success: the surviving target stops its resources and leaves the ring, since the others would
    // otherwise wait for it.
    c.lab.strip("strip-a", "lies").unwrap();
    c.ok(&active, &format!("pcs stonith fence {other}.example.com"));
    c.until("the address is here", |c| c.holders() == [active.clone()]);
    c.until("the target has left", |c| c.run(&other, "systemctl is-active corosync pacemaker").0 != 0);
}

/// There is no fence device. A process named sbd stands in for SBD, and the test cuts the power as a watchdog would.
#[test]
fn a_lost_node_counts_as_off_only_if_its_watchdog_is_fast_enough() {
    let Some(c) = cluster("fencing-watchdog", 3) else { return };
    c.shorten_detection();
    let start_sbd = |node: &str, timeout_s: u32| {
        c.ok(
            node,
            &format!("echo SBD_WATCHDOG_TIMEOUT={timeout_s} >/etc/default/sbd; cp /bin/sleep /run/sbd"),
        );
        c.ok(node, "/run/sbd 600 >/dev/null 2>&1 & echo $! >/run/sbd.pid; systemctl restart pacemaker");
        c.all_online();
    };
    let protection = |part: &str| c.until(part, |c| c.run("nodo1", "relevo why").1.contains(part));
    let lose_active = || {
        c.until("nodo3 has the address", |c| c.holders() == ["nodo3"]);
        c.lab.kill("nodo3").unwrap();
    };
    [("nodo1", 1), ("nodo2", 1), ("nodo3", 30)].into_iter().for_each(|(node, s)| start_sbd(node, s));
    c.ok("nodo1", "pcs constraint location CLUSTER_IP prefers nodo3.example.com");
    c.ok(
        "nodo1",
        "crm_attribute -n stonith-watchdog-timeout -v 2s && crm_attribute -n stonith-enabled -v true",
    );
    protection(
        "nodo3.example.com cannot be fenced: stonith-watchdog-timeout is shorter than SBD_WATCHDOG_TIMEOUT",
    );
    lose_active();
    let logs = |c: &Cluster| log(c, "nodo1") + &log(c, "nodo2");
    c.until("fencing has failed", |c| logs(c).contains("Resources from nodo3"));
    assert!(c.holders().is_empty(), "{}", c.state());

    c.lab.boot("nodo3").unwrap();
    c.all_online();
    start_sbd("nodo3", 1);
    protection("each node can be fenced by its watchdog");
    lose_active();
    c.until("another node takes over", |c| c.holders().len() == 1);
    assert!(logs(&c).contains("Self-fencing by nodo3.example.com assumed complete"));
}

/// Every starting node is briefly pending, because Corosync starts before Pacemaker.
#[test]
fn a_pending_node_is_fenced_only_after_its_time() {
    let Some(c) = fenced_cluster("fencing-pending") else { return };
    let is_fenced = |c: &Cluster| c.lab.strips().unwrap().contains("nodo2 for nodo1");
    c.ok("nodo2", "pcs cluster stop --force && systemctl start corosync");
    c.until("it is pending", |c| c.run("nodo1", "crm_mon -1").1.contains("pending"));
    c.change("nodo1", "pcs property set node-pending-timeout=2h");
    assert!(!is_fenced(&c), "{}", c.state());
    c.ok("nodo1", "pcs property set node-pending-timeout=3s");
    c.until("it is fenced", is_fenced);
}

/// Debian's client, which uses upstream's formats, against both fencers.
const CLIENT: &str = "/run/relevo/machine-sbin/stonith_admin";
/// The same program's path outside the lab.
const INSTALLED_CLIENT: &str = "/usr/sbin/stonith_admin";

#[test]
fn the_upstream_client_fences_confirms_and_registers() {
    if !test_support::has_upstream(&[INSTALLED_CLIENT]) {
        return;
    }
    let Some(c) = fenced_cluster("fencing-client") else { return };
    let (active, other) = c.active_and_other();

    // A live node is rebooted, and its resources move.
    assert!(c.ok(&other, &format!("{CLIENT} --list {active}.example.com")).contains("plugs"));
    c.ok(&other, &format!("{CLIENT} --reboot {active}.example.com"));
    c.until("the other node takes over", |c| c.has_address(&other));
    c.all_online();

    // An administrator confirms the fencing manually when no device can.
    c.lab.strip("strip-a", "jammed").unwrap();
    c.settle();
    let (lost, left) = (other.clone(), active.clone());
    c.lab.kill(&lost).unwrap();
    c.until("fencing has failed", |c| log(c, &left).contains("Resources from"));
    assert!(!c.has_address(&left), "{}", c.state());
    c.ok(&left, &format!("{CLIENT} --confirm {lost}.example.com"));
    c.until("the node that is left takes over", |c| c.has_address(&left));

    // Without the rest of Pacemaker, devices are registered only by the client.
    c.lab.strip("strip-a", "works").unwrap();
    c.ok(&left, "systemctl stop pacemaker");
    let alone = format!(
        "{PROGRAM} pacemaker-fenced --stand-alone --logfile /run/alone.log & \
         until grep -q 'successfully started' /run/alone.log; do sleep 0.1; done; \
         {CLIENT} -R solo -a fence_lab -o pcmk_host_map='box:{lost}' && {CLIENT} -Q solo && {CLIENT} -F box -t 20; \
         status=$?; kill $!; exit $status"
    );
    c.ok(&left, &alone);
    assert!(c.lab.strips().unwrap().contains(&format!("off {lost} for {left}")));
}

/// Before DLM releases a failed node's locks, it requests fencing by node id, unless the node has been fenced since it
/// failed.
#[test]
fn dlm_stonith_fences_a_node_once() {
    const DLM: &str = "/usr/sbin/dlm_stonith";
    if !test_support::has_upstream(&[DLM]) {
        return;
    }
    let Some(c) = fenced_cluster("fencing-dlm") else { return };
    let ask = format!("{DLM} -n 2 -t {}", c.ok("nodo1", "date +%s").trim());
    let pulls = |c: &Cluster| c.lab.strips().unwrap().matches("reboot nodo2 for nodo1").count();
    c.lab.strip("strip-a", "jammed").unwrap();
    assert_ne!(c.run("nodo1", &ask).0, 0, "a failed fencing counts");
    c.lab.strip("strip-a", "works").unwrap();
    c.ok("nodo1", &ask);
    assert!(pulls(&c) > 0);
    c.all_online();
    let before = pulls(&c);
    c.ok("nodo1", &ask);
    assert_eq!(pulls(&c), before);
}

/// Debian's `crm_resource --wait`, which pcs calls, asks upstream's scheduler whether there is anything left to do.
#[test]
fn a_changed_device_leaves_no_pending_action() {
    const PROGRAM: &str = "/usr/sbin/crm_resource";
    if !test_support::has_upstream(&[PROGRAM]) {
        return;
    }
    let Some(c) = fenced_cluster("fencing-changed") else { return };
    // A probe that finds the device running is recorded like a failure, with the parameters at that time.
    c.change("nodo1", "pcs stonith refresh plugs");
    c.ok("nodo1", "pcs stonith update plugs ip=strip-b --wait=20");
    c.ok("nodo1", "timeout 30 /run/relevo/machine-sbin/crm_resource --wait");
}

/// Upstream's fencer runs on one node and Relevo's on the other; each needs the other's device.
#[test]
fn relevo_and_upstream_fencers_interoperate() {
    const DAEMONS: &str = "/usr/lib/pacemaker";
    let needed = [
        format!("{DAEMONS}/pacemaker-fenced"),
        format!("{DAEMONS}/pacemaker-based"),
        INSTALLED_CLIENT.into(),
    ];
    if !test_support::has_upstream(&needed.each_ref().map(String::as_str)) {
        return;
    }
    let Some(c) = cluster("fencing-mixed", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, "systemctl stop pacemaker");
    }
    let options = |fencer: &str| {
        let line = format!("{fencer} metadata | grep -oE '(parameter name|content type)=.*'");
        c.ok("nodo1", &line)
    };
    assert_eq!(options(&format!("{PROGRAM} pacemaker-fenced")), options(&needed[0]));
    let started = "until grep -q 'successfully started' /run/alone.log; do sleep 0.1; done";
    c.ok(
        "nodo1",
        &format!(
            "mkdir -p /run/crm /var/lib/pacemaker/cores; chown -R hacluster:haclient /run/crm /var/lib/pacemaker; \
             timeout 90 {DAEMONS}/pacemaker-based >/dev/null 2>&1 & sleep 2; \
             timeout 90 {DAEMONS}/pacemaker-fenced --logfile /run/alone.log >/dev/null 2>&1 & timeout 20 sh -c \"{started}\""
        ),
    );
    c.ok(
        "nodo2",
        &format!(
            "timeout 90 {PROGRAM} pacemaker-fenced --stand-alone --logfile /run/alone.log >/dev/null 2>&1 & \
             timeout 20 sh -c \"{started}\""
        ),
    );
    for (has, asks) in [("nodo1", "nodo2"), ("nodo2", "nodo1")] {
        let (device, plug) = (format!("of-{has}"), format!("box-{has}"));
        c.ok(has, &format!("{CLIENT} -R {device} -a fence_lab -o pcmk_host_map='{plug}:dns'"));
        c.ok(asks, &format!("{CLIENT} -F {plug} -t 20"));
        assert!(c.lab.strips().unwrap().ends_with(&format!("strip-a off dns for {has}\n")));
        for node in [has, asks] {
            let history = c.ok(node, &format!("{CLIENT} -H {plug}"));
            assert!(history.contains(&format!("delegate={has}.example.com")), "{node}: {history}");
        }
    }
}

/// Installs a mock agent in a node's `/usr/sbin`; `cases` are the branches of a shell `case` on the action.
fn play(c: &Cluster, nodes: &[&str], name: &str, cases: &str) {
    let script = format!(
        "#!/bin/sh\na=$1$2; [ $# = 0 ] && while read l; do case $l in action=*) a=${{l#*=}};; esac; done\n\
         case $a in *metadata) fence_lab -o metadata;; {cases} esac\n"
    );
    for node in nodes {
        c.ok(node, &format!("printf '%s' '{script}' >/usr/sbin/{name} && chmod 755 /usr/sbin/{name}"));
    }
}

/// For a misconfigured device, the user sees the cause and the fix before any node fails.
#[test]
fn wrong_devices_are_explained() {
    let Some(c) = cluster("fencing-wrong", 2) else { return };
    const BOTH: &str = "pcmk_host_list='nodo1.example.com nodo2.example.com'";
    let told = |tools: &[&str], parts: &[&str]| {
        for tool in tools {
            let text = c.run("nodo1", tool).1;
            parts
                .iter()
                .for_each(|part| assert!(text.contains(part), "{tool} does not say '{part}'\n{text}"));
        }
    };
    const STATUS: &[&str] = &["pcs status", "crm_mon -1", "crm status", "pcs stonith status", "relevo why"];
    c.ok("nodo1", "pcs property set stonith-enabled=true");

    // Problems that are detectable immediately are reported immediately.
    play(&c, &["nodo1"], "fence_broken", "*) echo >&2 no module called pexpect; exit 1;;");
    c.ok(
        "nodo1",
        "sed -i 's/fence_lab -o metadata/echo >\\&2 no module called pexpect/' /usr/sbin/fence_broken",
    );
    c.refused("pcs stonith create x fence_broken", "printed 'no module called pexpect' instead of metadata");
    c.refused("pcs stonith create x fence_nothere", "Agent 'stonith:fence_nothere' is not installed");
    let text = c.ok("nodo1", "pcs stonith create x fence_lab pcmk_host_map='nodo1:1;nodo2:2'");
    assert!(
        text.contains("pcs stonith update x pcmk_host_map=\"nodo1.example.com:1;nodo2.example.com:2\""),
        "{text}"
    );
    c.ok("nodo1", "pcs stonith delete x --force");

    // The device has ports, but none for a cluster node.
    play(&c, &["nodo1", "nodo2"], "fence_foreign", "list) echo web1; echo db7;; monitor) ;; *) exit 1;;");
    c.ok("nodo1", "pcs stonith create x fence_foreign --wait=20");
    told(
        &["relevo doctor"],
        &["nodo1.example.com cannot be fenced: x has ports web1, db7", "pcs stonith update x pcmk_host_map="],
    );
    c.ok("nodo1", "pcs stonith delete x --force");

    // The device also lacks one of the ports in a host map.
    let map = "nodo1.example.com:web1;nodo2.example.com:web2";
    c.ok("nodo1", &format!("pcs stonith create x fence_foreign pcmk_host_map='{map}' --wait=20"));
    told(
        &["relevo doctor"],
        &[
            "nodo2.example.com cannot be fenced: x has ports web1, db7, but none named web2",
            "pcs stonith update x pcmk_host_map=\"nodo1.example.com:web1;nodo2.example.com:PORT\"",
        ],
    );
    c.ok("nodo1", "pcs stonith delete x --force");

    // The crm shell shows the fix in its own syntax.
    let text =
        c.ok("nodo1", "crm configure primitive x stonith:fence_lab params pcmk_host_map='nodo1:1;nodo2:2'");
    let next = "crm resource param x set pcmk_host_map \"nodo1.example.com:1;nodo2.example.com:2\"";
    assert!(text.contains(next), "{text}");
    let text = c.ok("nodo1", "crm --force configure primitive y stonith:fence_nothere");
    assert!(text.contains("the agent fence_nothere of 'y' is not installed here"), "{text}");
    let text = c.ok("nodo1", "crm resource param x set pcmk_off_timeout soon");
    assert!(text.contains("pcmk_off_timeout of 'x' is 'soon', which is not a duration"), "{text}");
    c.ok("nodo1", "crm configure delete --force x y");

    // A wrong password.
    c.lab.strip("strip-a", "password=right").unwrap();
    assert_ne!(
        c.run("nodo1", &format!("pcs stonith create x fence_lab password=mistyped {BOTH} --wait=20")).0,
        0
    );
    told(
        STATUS,
        &[
            "nodo1.example.com, nodo2.example.com cannot be fenced: x has failed (",
            "wrong password",
            "pcs stonith config x",
        ],
    );
    c.ok("nodo1", "pcs stonith delete x --force");

    // The agent is installed only on the node that it would have to fence.
    play(&c, &["nodo1"], "fence_here", "monitor) ;; *) exit 1;;");
    c.ok("nodo1", "cibadmin -Q >/run/copy.xml");
    c.ok("nodo1", &format!("pcs -f /run/copy.xml stonith create x fence_here {BOTH}"));
    c.ok("nodo1", "pcs -f /run/copy.xml constraint location x prefers nodo1.example.com");
    c.ok("nodo1", "pcs cluster cib-push /run/copy.xml --config --wait=20");
    assert!(c.ok("nodo1", "crm_mon -1").contains("Started nodo1"), "it was not to be tried on nodo2");
    told(STATUS, &["nodo1.example.com cannot be fenced: fence_here is not installed on nodo2.example.com"]);
    c.ok("nodo1", "pcs stonith delete x --force");

    // The agent hangs or exceeds its timeout.
    play(&c, &["nodo1", "nodo2"], "fence_slow", "monitor) ;; *) exec sleep 60;;");
    c.ok("nodo1", &format!("pcs stonith create x fence_slow {BOTH} pcmk_reboot_timeout=1 --wait=20"));
    let slow = ["x on nodo1.example.com timed out", "pcs stonith update x pcmk_reboot_timeout="];
    told(&["pcs stonith fence nodo2.example.com", "pcs status", "crm_mon -1", "pcs stonith history"], &slow);
    c.ok("nodo1", "pcs stonith delete x --force");

    // The agent reports success but does nothing; the surviving node informs the others.
    c.ok("nodo1", &format!("pcs stonith create x fence_lab password=right {BOTH} --wait=20"));
    c.lab.strip("strip-a", "lies").unwrap();
    c.ok("nodo1", "pcs stonith fence nodo2.example.com");
    let lie = "but nodo2.example.com was still running";
    c.until("the lie is known", |c| c.ok("nodo1", "pcs stonith history").contains(lie));
    told(&["pcs status", "crm_mon -1"], &["Failed Fencing Actions", lie]);
}

/// Changes the disks of a storage fence device: nothing restarts, and the nodes are unfenced on the new disk.
#[test]
fn scsi_devices_change_without_a_restart() {
    let Some(c) = cluster("fencing-disks", 2) else { return };
    let agent = "#!/bin/sh\\nif [ $# = 0 ]; then i=$(cat); else i=\"$*\"; fi\\necho $i >>/run/disks.log\\n\
                 case $i in *metadata*) fence_lab -o metadata | sed \"s/automatic=.0./automatic=\\\\\"1\\\\\" on_target=\\\\\"1\\\\\"/; \
                 s/name=.ip./name=\\\\\"devices\\\\\"/\";; esac\\n";
    for node in ["nodo1", "nodo2"] {
        c.ok(node, &format!("printf '{agent}' >/usr/sbin/fence_scsi && chmod 755 /usr/sbin/fence_scsi"));
    }
    let nodes = "pcmk_host_list='nodo1.example.com nodo2.example.com'";
    c.ok("nodo1", &format!("pcs stonith create disks fence_scsi devices=/dev/a {nodes}"));
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    c.until("both nodes are let in", |c| {
        c.run("nodo1", "cibadmin -Q").1.matches("name=\"#digests-all\" value=\"disks:fence_scsi:").count()
            == 2
    });
    c.settle();
    let ran = || c.ok("nodo1", "cibadmin -Q | grep -o 'operation_key=\"[^\"]*\"\\|call-id=\"[^\"]*\"'");
    let before = ran();
    assert!(before.contains("disks_start_0"), "{before}");
    c.ok("nodo1", "pcs stonith update-scsi-devices disks add /dev/b");
    // This also holds when the attribute manager rewrites its values.
    c.change("nodo1", "attrd_updater --refresh");
    assert_eq!(ran(), before);
    for node in ["nodo1", "nodo2"] {
        let log = c.ok(node, "cat /run/disks.log");
        assert!(log.contains(&format!("--action=on --devices=/dev/b --plug={node}.example.com")), "{log}");
    }
    assert!(c.ok("nodo1", "pcs stonith config disks").contains("devices=/dev/a,/dev/b"));
    // Updating the device in any other way causes a restart.
    c.ok("nodo1", "pcs stonith update disks devices=/dev/a --wait=20");
    assert_ne!(ran(), before);
}

/// Every option of every installed agent is described.
#[test]
fn all_installed_agents_are_understood() {
    if !test_support::has_upstream(&["/usr/sbin/fence_apc"]) {
        return;
    }
    let Some(c) = crate::common::machines("fencing-agents", 1) else { return };
    const CHECK: &str = r#"a=$1; raw=$(timeout 20 $a -o metadata 2>/dev/null </dev/null)
case $raw in *"<resource-agent"*) ;; *) echo "NONE $a"; exit;; esac
text=$(pcs stonith describe $a --full 2>&1) || { echo "BAD $a: $text"; exit; }
echo "$raw" | grep -o "<parameter name=\"[^\"]*" | cut -d\" -f2 | grep -vx "help\|version" | sort -u >/run/$a.has
echo "$text" | sed -n "s/^  \([^ ]*\).*/\1/p" | sort -u | comm -23 /run/$a.has - | sed "s/^/BAD $a does not describe /"
echo "GOOD $a""#;
    c.ok("nodo1", &format!("cat >/run/check <<'END'\n{CHECK}\nEND\n true"));
    let text = c.ok("nodo1", "ls /usr/sbin | grep ^fence_ | xargs -P 4 -n 1 sh /run/check");
    let count = |word: &str| text.lines().filter(|line| line.starts_with(word)).count();
    assert_eq!(count("BAD"), 0, "{text}");
    assert!(count("GOOD") > 20 && count("NONE") < 5, "{text}");
}

/// Mock devices for the agents in `fence-agents`; each controls the power of the lab's hosts.
const MOCKS: [(&str, &str); 3] = [
    ("power.py", include_str!("mocks/power.py")),
    ("redfish.py", include_str!("mocks/redfish.py")),
    ("apc_snmp.py", include_str!("mocks/apc_snmp.py")),
];

/// Real agents against a mock management controller and power strip: their messages reach the user, and a node that loses
/// power is fenced before its address moves.
#[test]
fn real_agents_fence() {
    const NEEDED: [&str; 5] = [
        "/usr/sbin/fence_redfish",
        "/usr/sbin/fence_apc_snmp",
        "/usr/bin/snmpget",
        "/usr/bin/openssl",
        "/usr/bin/python3",
    ];
    if !test_support::has_upstream(&NEEDED) {
        return;
    }
    let Some(c) = cluster("fencing-agents-real", 2) else { return };
    let folder = crate::common::directory("mocks");
    std::fs::create_dir_all(&folder).unwrap();
    MOCKS.iter().for_each(|(name, text)| std::fs::write(folder.join(name), text).unwrap());
    let folder = folder.display();
    c.ok("host", "cd /run; openssl req -x509 -newkey rsa:2048 -nodes -keyout k -out c -days 2 -subj /CN=bmc; cat k c >kc");
    for line in ["redfish.py /run/kc", "apc_snmp.py"] {
        c.ok("host", &format!("cd {folder}; setsid python3 {line} >/run/mock.log 2>&1 </dev/null &"));
    }
    let login = "ip=172.31.0.1 username=fence password=secret ssl_insecure=1";
    let (active, other) = c.active_and_other();
    let create = |node: &str| {
        let system = format!("systems_uri=/redfish/v1/Systems/{node} pcmk_host_list={node}.example.com");
        format!("pcs stonith create bmc-{node} fence_redfish {login} {system} --wait=30")
    };
    let status = format!(
        "fence_redfish --ip=172.31.0.1 --username=fence --password=secret --ssl-insecure \
                          --systems-uri=/redfish/v1/Systems/{other} --action=status"
    );
    c.until("the controller answers", |c| c.run("nodo1", &status).1.contains("Status: ON"));
    for node in ["nodo1", "nodo2"] {
        c.ok("nodo1", &create(node));
    }
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    c.lab.kill(&active).unwrap();
    let done = format!("reboot of {active}.example.com successful");
    c.until("the lost node is fenced", |c| c.ok(&other, "pcs stonith history").contains(&done));
    // The agent waits until the node is on again, so the node may rejoin and take the address itself.
    c.all_online();
    c.until("the address is somewhere", |c| c.holders().len() == 1);

    // The agent's own error message is shown.
    c.run("nodo1", "pcs stonith update bmc-nodo1 password=wrong --wait=30");
    assert!(c.ok("nodo1", "pcs status").contains("bmc-nodo1 has failed (Unable to get PowerState"));
    c.ok("nodo1", "pcs stonith delete bmc-nodo1 bmc-nodo2 --force");

    // For a strip with numbered ports, a host map is suggested and works unchanged.
    c.ok("nodo1", "pcs stonith create strip fence_apc_snmp ip=172.31.0.1 --wait=30");
    let map = "pcs stonith update strip pcmk_host_map=\"nodo1.example.com:nodo1;nodo2.example.com:nodo2\"";
    let text = c.run("nodo1", "relevo doctor").1;
    assert!(text.contains(map), "{text}");
    c.ok("nodo1", &format!("{} --wait=30", map.replace("com:nodo2", "com:nodo9")));
    let text = c.run("nodo1", "relevo doctor").1;
    assert!(text.contains("none named nodo9"), "{text}");
    c.ok("nodo1", &format!("{map} --wait=30"));
    assert!(!c.diagnosis("").contains("none named"));
    c.ok(&other, &format!("pcs stonith fence {active}.example.com"));
    let pulls = c.lab.strips().unwrap();
    assert!(
        pulls.contains(&format!("off {active} for host")) && !pulls.contains(&format!("off {other}")),
        "{pulls}"
    );
    std::fs::remove_dir_all(crate::common::directory("mocks")).unwrap();
}
