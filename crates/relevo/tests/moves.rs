//! Manual moves and bans in a running cluster, and their exit statuses.

use crate::common::{Cluster, cluster};

/// The node on which the clone `s-clone` is promoted.
fn promoted(c: &Cluster) -> Option<String> {
    let text = c.ok("nodo1", "crm_resource --locate -r s-clone");
    let line = text.lines().find(|line| line.contains("Promoted") || line.contains("Master"))?;
    ["nodo1", "nodo2"].into_iter().find(|node| line.contains(node)).map(str::to_string)
}

fn bans(c: &Cluster) -> usize {
    c.ok("nodo1", "cibadmin -Q -o constraints").matches("id=\"cli-ban-").count()
}

#[test]
fn wait_is_accurate_and_moves_match_upstream() {
    let Some(c) = cluster("moves", 2) else { return };

    let wrong = "pcs resource create malo ocf:heartbeat:IPaddr2 ip=10.99.99.99 nic=noexiste --wait=30";
    let (status, text) = c.run("nodo1", wrong);
    assert_eq!(status, 1, "{text}");
    assert!(text.contains("Error: resource 'malo' is not running on any node"), "{text}");
    c.ok("nodo1", "pcs resource delete malo --force");
    c.ok("nodo1", "pcs resource create d ocf:pacemaker:Dummy --wait=30");
    c.ok("nodo1", "pcs resource disable d --wait=30");
    c.ok("nodo1", "pcs resource enable d --wait=30");

    // A second ban keeps the first, which leaves no node for the resource.
    c.ok("nodo1", "pcs resource ban d nodo1.example.com --wait=30");
    let (status, text) = c.run("nodo1", "pcs resource ban d nodo2.example.com --wait=30");
    assert_eq!((status, bans(&c)), (1, 2), "{text}");
    let shown = c.ok("nodo1", "pcs status --full");
    assert!(
        shown.contains("move constraints are still in place: 'd'\n") && !shown.contains("\nerror: "),
        "{shown}"
    );
    assert!(shown.contains("\nTickets:\n\nPCSD Status:\n"), "{shown}");
    assert_eq!(c.ok("nodo1", "pcs status corosync").trim(), c.ok("nodo1", "corosync-quorumtool -l").trim());
    c.ok("nodo1", "pcs resource clear d --wait=30");
    assert_eq!(bans(&c), 0);
    c.ok("nodo1", "pcs cluster uidgid add uid=nobody");
    assert!(c.ok("nodo1", "pcs config").contains("\nUID/GID: uid=nobody gid="));

    // With one promoted instance, the command applies to that instance.
    c.ok("nodo1", "pcs resource create s ocf:pacemaker:Stateful promotable --wait=30");
    for line in [
        "crm_resource --move -r s-clone --promoted",
        "crm resource move s-clone force",
        "pcs resource move-with-constraint s-clone --promoted",
        "pcs resource ban s-clone --master",
    ] {
        c.until("one instance is promoted", |c| promoted(c).is_some());
        let from = promoted(&c).unwrap();
        c.ok("nodo1", line);
        c.until(line, |c| promoted(c).is_some_and(|node| node != from));
        assert_eq!(bans(&c), 1, "{line}");
        c.ok("nodo1", "crm_resource --clear -r s-clone");
        c.settle();
    }

    // No lasting constraint is used: agents update their promotion scores, and the promoted role stays where it moved.
    for line in ["pcs resource move s-clone", "pcs resource move s-clone --promoted"] {
        c.until("one instance is promoted", |c| promoted(c).is_some());
        let from = promoted(&c).unwrap();
        let text = c.ok("nodo1", line);
        assert!(promoted(&c).is_some_and(|node| node != from) && bans(&c) == 0, "{line}: {text}");
        assert!(text.contains("is promoted on node") && text.contains("; unpromoted on node"), "{text}");
    }
    c.refused("pcs resource move s", "you must use the promotable clone id (s-clone)");
    let there = format!("pcs resource move s-clone {}.example.com", promoted(&c).unwrap());
    c.refused(&there, "cannot move resource 's-clone'");

    // A strict move does not affect other resources.
    c.ok("nodo1", "pcs resource create e ocf:pacemaker:Dummy --wait=30");
    c.ok("nodo1", "pcs constraint colocation add e with d INFINITY");
    c.settle();
    c.refused("pcs resource move d --strict", "Moving resource 'd' affects resource: 'e'");
    c.ok("nodo1", "pcs resource delete e");

    // Moving a member moves its whole group.
    c.ok("nodo1", "pcs resource group add g CLUSTER_IP d --wait=30");
    let (from, _) = c.active_and_other();
    c.ok("nodo1", "pcs resource move CLUSTER_IP");
    assert_ne!(c.active_and_other().0, from);
    assert_eq!(bans(&c), 0);

    // An enabled member of a disabled group stays stopped, and `--wait` accepts that.
    c.ok("nodo1", "pcs resource disable g --wait=30");
    let (status, text) = c.run("nodo1", "pcs resource enable d --wait=30");
    assert!(status == 1 && text.contains("not running"), "{status}: {text}");
    c.ok("nodo1", "pcs resource enable g --wait=30");

    // Working on a copy does not affect the live cluster.
    c.refused("CIB_shadow=nope pcs resource disable d", "nope");
    c.ok("nodo1", "crm_shadow --batch --create t && CIB_shadow=t pcs resource delete d");
    c.refused("CIB_shadow=t attrd_updater -n a -U 1", "CIB_shadow=t");
    assert!(c.ok("nodo1", "crm_resource --locate -r d").contains("running on"));
    c.ok("nodo1", "crm_resource -r d --force-check || [ $? = 7 ]");
    c.refused("CIB_shadow=t crm_resource -r d --force-stop", "CIB_shadow=t");
    // Differences do not abort a script.
    let script = "cib new w\\nconfigure property priority-fencing-delay=7s\\ncib diff\\ncib commit\\n";
    c.ok("nodo1", &format!("printf '{script}' | crm"));
    assert!(c.ok("nodo1", "cibadmin -Q -o crm_config").contains("value=\"7s\""));
}

#[test]
fn a_restart_affects_the_named_resource_and_reports_its_result() {
    let Some(c) = cluster("restarts", 2) else { return };
    c.ok("nodo1", "pcs resource create i ocf:pacemaker:Dummy clone --wait=30");
    let stops = |node: &str| {
        c.run(node, "grep -c 'Result of stop operation for i ' /var/log/pacemaker/pacemaker.log").1
    };
    c.ok("nodo1", "crm_resource -r i-clone --restart -N nodo2.example.com");
    assert_eq!((stops("nodo1").trim(), stops("nodo2").trim()), ("0", "1"), "the other instance goes on");
    assert_eq!(bans(&c), 0);
    c.ok("nodo2", "crm_resource -r i --force-check");

    c.ok("nodo1", "pcs resource create p ocf:heartbeat:Dummy state=/run/place/state --disabled");
    c.ok("nodo1", "pcs constraint location p prefers nodo1.example.com");
    c.ok("nodo1", "mkdir /run/place");
    c.ok("nodo1", "pcs resource enable p --wait=30");
    c.refused("crm_resource -r p --restart -N nodo2.example.com", "not running on nodo2.example.com");
    c.ok("nodo1", "crm_resource -r p --restart");
    // The resource can stop, but cannot start anywhere.
    c.ok("nodo1", "rm -r /run/place");
    c.refused("crm_resource -r p --restart", "Could not complete restart of p");
    assert!(!c.ok("nodo1", "cibadmin -Q -o resources").contains("value=\"Stopped\""));
    c.ok("nodo1", "pcs resource unmanage i");
    let (status, text) = c.run("nodo1", "crm_resource -r i-clone --restart");
    assert!(status == 124 && text.contains("Could not complete shutdown of i-clone, 2 resources"), "{text}");
}

/// As Pacemaker Explained describes `shutdown-lock` and `shutdown-lock-limit`.
#[test]
fn a_locked_resource_waits_for_its_node() {
    let Some(c) = cluster("shutdown-lock", 2) else { return };
    c.ok(
        "nodo1",
        "pcs property set shutdown-lock=true && pcs resource defaults update resource-stickiness=100",
    );
    let leave = || {
        let (active, other) = c.active_and_other();
        c.settle();
        c.ok(&active, "pcs cluster stop --force");
        c.until("the other one leads", |c| c.run(&other, "crmadmin --dc_lookup").1.contains(&other));
        c.settle();
        let status = c.ok(&other, "crm_mon -1r");
        assert!(c.holders().is_empty() && status.contains("LOCKED"), "{}", c.state());
        (active, other)
    };
    let come_back = |node: &str| {
        c.ok(node, "pcs cluster start");
        c.all_online();
        c.settle();
    };

    // The resource restarts there even though the other node is now preferred, and is then free to move.
    let (active, other) = leave();
    c.ok(&other, &format!("pcs constraint location add liked CLUSTER_IP {other}.example.com 50"));
    come_back(&active);
    c.until("it is back on its node", |c| c.holders() == [active.clone()]);
    c.ok(&other, "pcs resource move CLUSTER_IP");
    assert_eq!(c.holders(), [other]);

    for lift in ["pcs resource refresh CLUSTER_IP node=NODE", "pcs property set shutdown-lock-limit=2s"] {
        let (active, other) = leave();
        c.ok(&other, &lift.replace("NODE", &format!("{active}.example.com")));
        c.until(lift, |c| c.holders() == [other.clone()]);
        c.until("the lock is gone", |c| !c.ok(&other, "cibadmin -Q -o status").contains("shutdown-lock=\"1"));
        come_back(&active);
    }
}

#[test]
fn dry_runs_and_cib_files_leave_corosync_conf_unchanged() {
    let Some(c) = crate::common::cluster_over("dry-conf", 2, "") else { return };
    let state =
        || ["nodo1", "nodo2"].map(|node| c.ok(node, "cat /etc/corosync/corosync.conf") + &c.ring(node));
    let before = state();
    const LINK: &str = "cluster link add nodo1.example.com=172.31.1.11 nodo2.example.com=172.31.1.12";
    for (command, new, how) in [
        ("cluster config update totem token=4000", "token: 4000", "can keep running"),
        (LINK, "ring1_addr: 172.31.1.12", "can keep running"),
        ("quorum update wait_for_all=0", "wait_for_all: 0", "requires a stopped cluster"),
    ] {
        let (status, text) = c.run("nodo1", &format!("pcs {command} --dry-run"));
        assert_eq!(status, i32::from(how != "can keep running"), "{text}");
        assert!(
            text.contains(how) && text.lines().any(|line| line.starts_with('+') && line.ends_with(new)),
            "{text}"
        );
    }
    const ON_A_COPY: &str = "cp /etc/corosync/corosync.conf /run/trial && pcs --corosync_conf /run/trial";
    c.ok("nodo1", &format!("{ON_A_COPY} {LINK} && grep ring1_addr /run/trial"));
    c.refused(&format!("{ON_A_COPY} cluster node remove nodo2.example.com --force"), "--corosync_conf");
    assert_eq!(state(), before);

    for line in ["pcs cluster", "pcs cluster xyzzy"] {
        let text = c.run("nodo1", &format!("script -qec '{line}' /dev/null")).1;
        assert!(text.lines().count() == 1 && text.contains("setup, "), "{text}");
    }
}
