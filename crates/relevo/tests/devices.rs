//! Quorum devices, SBD and booth, and the pcs commands that need a running two-node cluster. The daemons are Debian's,
//! except that SBD is mocked because the real one resets the whole machine.

use crate::common::{Cluster, PASSWORD, machines};

/// A running two-node cluster, plus further known hosts. `None` if namespaces or one of the programs are unavailable.
fn pair(name: &str, hosts: u8, programs: &[&str]) -> Option<Cluster> {
    if !test_support::has_upstream(programs) {
        return None;
    }
    let c = machines(name, hosts)?;
    let known = |n: u8| format!("nodo{n} addr=172.31.0.{}", 10 + n);
    for n in 1..=hosts {
        c.ok(&format!("nodo{n}"), &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    let all: Vec<String> = (1..=hosts).map(known).collect();
    c.until("pcsd answers", |c| {
        c.run("nodo1", &format!("pcs host auth {} -u hacluster -p {PASSWORD}", all.join(" "))).0 == 0
    });
    c.ok("nodo1", "pcs cluster setup pair nodo1 nodo2 --start --enable --wait");
    c.ok("nodo1", "pcs property set stonith-enabled=false");
    Some(c)
}

/// Calls the first node's pcsd as a local program would; the call must succeed.
fn call(c: &Cluster, name: &str, params: &str) -> String {
    let text = try_call(c, name, params);
    assert!(text.contains("\"SUCCESS\""), "{name}: {text}");
    text
}

fn try_call(c: &Cluster, name: &str, params: &str) -> String {
    let task = format!(r#"{{"command_name": "{name}", "params": {params}, "options": {{}}}}"#);
    let curl = "curl -s --unix-socket /run/pcsd.socket -H 'Content-Type: application/json'";
    c.ok("nodo1", &format!("{curl} -d '{task}' http://localhost/api/v2/task/run"))
}

/// API clients remove a resource in two steps, stop and remove, and neither step implies the other.
fn programs_stop_before_they_remove(c: &Cluster) {
    let (ids, stop) = (r#"{"ids": ["G"]}"#, r#"{"resource_or_tag_ids": ["G"]}"#);
    c.ok("nodo1", "pcs property set stonith-enabled=false");
    c.ok("nodo1", "pcs resource create D ocf:pacemaker:Dummy meta target-role=Started --group G --wait=60");
    assert!(try_call(c, "cib.remove_elements", ids).contains("'D', 'G' are not stopped"));
    c.ok("nodo1", "pcs resource unmanage D");
    assert!(try_call(c, "resource.stop", stop).contains("RESOURCE_IS_UNMANAGED"));
    c.ok("nodo1", "pcs resource manage D");
    call(c, "resource.stop", stop);
    c.settle();
    call(c, "cib.remove_elements", ids);
}

/// Whether all these nodes have quorum with this number of votes.
fn has_votes(c: &Cluster, nodes: &[&str], votes: u32) -> bool {
    let votes = format!("Total votes:      {votes}\n");
    nodes.iter().all(|node| {
        let text = c.run(node, "corosync-quorumtool").1;
        text.contains(&votes) && text.contains("Quorate:          Yes")
    })
}

const ADD: &str = "pcs quorum device add timeout=5000 model net host=nodo3 algorithm=ffsplit";

#[test]
fn a_quorum_device_votes_for_two_nodes() {
    let programs = ["/usr/sbin/corosync-qdevice", "/usr/bin/corosync-qnetd", "/usr/bin/certutil"];
    let Some(c) = pair("device", 4, &programs) else { return };
    let both = ["nodo1", "nodo2"];

    // If the host has no qnetd server, nothing is changed.
    let before = c.ok("nodo2", "cat /etc/corosync/corosync.conf");
    let (status, text) = c.run("nodo1", ADD);
    assert!(status == 1 && text.contains("nodo3: Unable to read certificate: No such file"), "{text}");
    assert_eq!(c.ok("nodo2", "cat /etc/corosync/corosync.conf"), before);

    let text = c.ok("nodo3", "pcs qdevice setup model net --enable --start");
    assert!(text.contains("Quorum device 'net' initialized\nquorum device enabled\n"), "{text}");
    // A member that fails halfway, an offline member, and invalid certificates: the cluster continues without the device.
    let broken = "/run/relevo/bin/corosync-qdevice-net-certutil";
    c.ok(
        "nodo2",
        &format!("printf '#!/bin/sh\\necho no room >&2; exit 1\\n' > {broken} && chmod +x {broken}"),
    );
    let (status, text) = c.run("nodo1", ADD);
    let told = "was stored on nodo1, but not on nodo2: corosync.conf was not changed";
    assert!(status == 1 && text.contains("quorum device 'net': no room") && text.contains(told), "{text}");
    c.ok("nodo2", &format!("rm {broken}"));
    c.ok("nodo2", "systemctl stop pcsd");
    let (status, text) = c.run("nodo1", ADD);
    assert!(
        status == 1 && text.contains("Unable to connect to nodo2") && text.contains("use --skip-offline"),
        "{text}"
    );
    c.ok("nodo2", "systemctl start pcsd");
    for (rubbish, told) in
        [("???", "is not a valid qnetd client certificate value"), ("YWJj", "Unable to import")]
    {
        let (status, text) =
            c.run("nodo2", &format!("echo '{rubbish}' | pcs qdevice net-client import-certificate"));
        assert!(status == 1 && (text.contains(told) || text.contains("has not been initialized")), "{text}");
    }
    assert_eq!(c.ok("nodo2", "cat /etc/corosync/corosync.conf"), before);

    let text = c.ok("nodo1", ADD);
    for line in ["nodo2: corosync-qdevice enabled\n", "nodo1: corosync-qdevice started\n"] {
        assert!(text.contains(line), "{text}");
    }
    c.until("the device votes", |c| has_votes(c, &both, 3));
    assert!(c.ok("nodo1", "pcs quorum device status").contains("State:\t\t\tConnected"));
    assert!(c.run("nodo1", ADD).1.contains("quorum device is already defined"));
    assert!(c.ok("nodo3", "pcs qdevice status net pair").contains("Cluster \"pair\":"));
    for line in ["pcs qdevice stop net", "pcs qdevice destroy net"] {
        let (status, text) = c.run("nodo3", line);
        assert!(status == 1 && text.contains("being used by cluster(s): 'pair', use --force"), "{text}");
    }

    // The device's host fails and returns.
    c.lab.kill("nodo3").unwrap();
    c.until("the pair goes on without the device", |c| has_votes(c, &both, 2));
    assert!(c.ok("nodo1", "pcs status").contains("The quorum device is not voting for this node"));
    c.lab.boot("nodo3").unwrap();
    c.until("the device votes again", |c| has_votes(c, &both, 3));
    c.until("the status has noticed", |c| !c.ok("nodo1", "pcs status").contains("quorum device"));

    // One node fails, and returns with the qdevice service running.
    c.lab.kill("nodo2").unwrap();
    c.until("one node and the device are enough", |c| has_votes(c, &["nodo1"], 2));
    c.lab.boot("nodo2").unwrap();
    c.until("all votes are back", |c| has_votes(c, &both, 3));

    // A new node gets its certificates.
    c.ok("nodo1", "pcs cluster node add nodo4 --start --enable --wait");
    c.until("the device votes for three nodes", |c| has_votes(c, &["nodo1", "nodo2", "nodo4"], 4));
    assert!(c.ok("nodo4", "pcs quorum device status").contains("State:\t\t\tConnected"));
    let check = "pcs quorum device check_local_qnetd_certs nodo3";
    assert_eq!(c.ok("nodo1", &format!("{check} pair")), "certificate present\n");
    assert_eq!(c.ok("nodo1", &format!("{check} other")), "certificate missing\n");
    c.ok("nodo1", "pcs cluster node remove nodo4");
    assert_eq!(c.run("nodo4", "ls /etc/corosync/qdevice/net/nssdb").0, 2);

    // Options change while the cluster runs.
    c.ok("nodo1", "pcs quorum device update model algorithm=lms heuristics mode=on exec_true=/bin/true");
    c.until("the device votes by another algorithm", |c| {
        c.run("nodo2", "pcs quorum device status").1.contains("Algorithm:\t\tLMS")
    });

    c.ok("nodo1", "pcs quorum device remove");
    c.until("a pair needs no device", |c| has_votes(c, &both, 2));
    for node in both {
        assert!(c.run(node, "corosync-quorumtool").1.contains("2Node"));
        assert_eq!(c.run(node, "systemctl is-active corosync-qdevice").1, "inactive\n");
        assert_eq!(c.run(node, "ls /etc/corosync/qdevice/net/nssdb").0, 2);
    }
    c.ok("nodo3", "pcs qdevice destroy net");
    assert_eq!(c.run("nodo3", "ls /etc/corosync/qnetd/nssdb").0, 2);
}

const SBD: &str = include_str!("mocks/sbd.sh");

#[test]
fn sbd_is_set_up_on_all_nodes() {
    let Some(c) = pair("sbd", 3, &[]) else { return };
    let refused = |line: &str, words: &str| {
        let (status, text) = c.run("nodo1", line);
        assert!(status == 1 && text.contains(words), "{line}\n{text}");
    };
    const ENABLE: &str = "pcs stonith sbd enable watchdog=/dev/mock SBD_WATCHDOG_TIMEOUT=7";
    // The real program must not be reachable in a lab.
    assert!(
        c.run("nodo1", "(sbd query-watchdog; /usr/sbin/sbd query-watchdog)")
            .1
            .matches("not in a lab")
            .count()
            == 2
    );
    c.ok("nodo1", SBD);
    refused(
        "pcs stonith sbd enable --no-watchdog-validation",
        "nodo2: Required cluster services not installed: 'sbd'",
    );
    c.ok("nodo2", SBD);
    refused("pcs stonith sbd enable", "Watchdog '/dev/watchdog' does not exist on node 'nodo1'");
    refused(
        "pcs stonith sbd enable watchdog=/dev/mock device=/dev/null",
        "device '/dev/null' is not a block device",
    );
    refused(ENABLE, "nodo1: corosync is running");
    assert_eq!(c.run("nodo2", "ls /etc/default/sbd").0, 2);

    c.ok("nodo1", "pcs property set stonith-watchdog-timeout=30 fencing-watchdog-timeout=30 --force");
    c.ok("nodo1", "pcs cluster stop --all");
    let text = c.ok("nodo1", ENABLE);
    assert!(text.contains("nodo2: sbd enabled\n") && text.contains("Cluster restart is required"), "{text}");
    for node in ["nodo1", "nodo2"] {
        let text = c.ok(node, "cat /etc/default/sbd /etc/corosync/corosync.conf; systemctl is-enabled sbd");
        for line in
            [&format!("SBD_OPTS=\"-n {node}\""), "SBD_WATCHDOG_DEV=/dev/mock", "SBD_WATCHDOG_TIMEOUT=7"]
        {
            assert!(text.contains(&format!("{line}\n")), "{line}\n{text}");
        }
        assert!(
            text.contains("auto_tie_breaker: 1") && !text.contains("two_node") && text.ends_with("enabled\n")
        );
    }
    refused(
        "pcs quorum update auto_tie_breaker=0",
        "Unable to disable auto_tie_breaker, SBD fencing would have no effect",
    );
    assert!(
        c.ok("nodo1", "pcs stonith sbd config")
            .contains("Watchdogs:\n  nodo1: /dev/mock\n  nodo2: /dev/mock\n")
    );

    c.ok("nodo1", "pcs cluster start --all --wait");
    assert!(!c.ok("nodo1", "cibadmin -Q").contains("-watchdog-timeout"));
    c.ok("nodo2", "systemctl start sbd");
    let text = c.ok("nodo1", "pcs stonith sbd status");
    assert!(text.contains("nodo1: YES | YES |  NO") && text.contains("nodo2: YES | YES | YES"), "{text}");
    assert!(c.ok("nodo2", "pcs status").contains("  sbd: active/enabled\n"));
    // While SBD is active, the last fence device may be removed.
    c.ok("nodo1", "pcs stonith create last fence_lab pcmk_host_list=nodo2");
    c.ok("nodo2", "systemctl stop sbd");
    refused("pcs stonith delete last", "no enabled means to fence nodes");
    c.ok("nodo2", "systemctl start sbd");
    c.ok("nodo1", "pcs stonith delete last");
    // SBD is set up on nodes that join and removed from nodes that leave.
    refused("pcs cluster node add nodo3", "nodo3: Required cluster services not installed: 'sbd'");
    c.ok("nodo3", SBD);
    c.ok("nodo1", "cp /etc/default/sbd /run/kept && rm /etc/default/sbd");
    refused("pcs cluster node add nodo3 watchdog=/dev/mock", "Unable to get SBD configuration");
    c.ok("nodo1", "cp /run/kept /etc/default/sbd");
    refused("pcs cluster node add nodo3 watchdog=/dev/mock device=/dev/a", "this cluster uses diskless SBD");
    c.ok("nodo1", "pcs cluster node add nodo3 watchdog=/dev/mock --start --wait");
    let text = c.ok("nodo3", "cat /etc/default/sbd; systemctl is-enabled sbd");
    assert!(
        text.contains("SBD_OPTS=\"-n nodo3\"\n") && text.ends_with("SBD_WATCHDOG_TIMEOUT=7\nenabled\n"),
        "{text}"
    );
    c.ok("nodo1", "pcs cluster node remove nodo3");
    assert_eq!(c.run("nodo3", "systemctl is-enabled sbd").1, "disabled\n");

    refused("pcs stonith sbd disable", "leaves the cluster with no enabled means to fence nodes");
    c.ok("nodo1", "pcs stonith sbd disable --force");
    assert!(c.ok("nodo2", "cibadmin -Q").contains("name=\"stonith-watchdog-timeout\" value=\"0\""));
    assert_eq!(c.run("nodo2", "systemctl is-enabled sbd").1, "disabled\n");
    let text = c.ok("nodo1", "pcs cluster stop --all && pcs stonith sbd disable");
    assert!(text.contains("Warning: Requested action leaves the cluster with no enabled means"), "{text}");

    // Commands that act on the local host.
    c.ok("nodo1", "rm /var/log/sbd-calls");
    assert_eq!(c.ok("nodo1", "pcs stonith sbd watchdog list"), "Available watchdog(s):\n  /dev/mock\n");
    refused("pcs stonith sbd device setup device=/dev/a", "use --yes to override");
    c.ok("nodo1", "pcs stonith sbd device setup device=/dev/a device=/dev/b watchdog-timeout=9 --yes");
    c.ok("nodo1", "pcs stonith sbd device message /dev/a nodo2 test");
    refused("pcs stonith sbd device message /dev/a nodo2 bang", "'bang' is not a valid message value");
    refused("pcs stonith sbd watchdog test /dev/mock --yes", "System should have been reset already");
    assert_eq!(
        c.ok("nodo1", "cat /var/log/sbd-calls"),
        "query-watchdog\n-d /dev/a -d /dev/b -1 9 create\n-d /dev/a message nodo2 test\ntest-watchdog -w /dev/mock\n"
    );
}

const BOOTH: &str = include_str!("mocks/booth.sh");

#[test]
fn booth_is_configured_and_queried() {
    let Some(c) = pair("booth", 3, &["/usr/sbin/boothd", "/usr/lib/ocf/resource.d/pacemaker/booth-site"])
    else {
        return;
    };
    if c.run("nodo1", "grep ' /usr/sbin overlay ' /proc/mounts").0 != 0 {
        test_support::skip!("the hosts have no programs of their own here");
        return;
    }
    for node in ["nodo1", "nodo2", "nodo3"] {
        c.ok(node, BOOTH);
    }
    c.ok("nodo1", "pcs booth setup sites 172.31.0.101 172.31.0.102 arbitrators 172.31.0.13");
    c.ok("nodo1", "pcs booth ticket add gold");
    let text = c.ok("nodo1", "pcs booth sync");
    assert!(
        text.contains("nodo1: Booth config saved") && text.contains("nodo2: Booth config saved"),
        "{text}"
    );

    // The arbitrator is not part of any cluster.
    let (status, text) = c.run("nodo3", "pcs booth pull nodo1");
    assert!(status == 1 && text.contains("try running 'pcs host auth nodo1'"), "{text}");
    c.ok("nodo3", &format!("pcs host auth nodo1 addr=172.31.0.11 -u hacluster -p {PASSWORD}"));
    assert!(c.ok("nodo3", "pcs booth pull nodo1").ends_with("Booth config saved\n"));
    for node in ["nodo2", "nodo3"] {
        assert_eq!(c.ok(node, "cat /etc/booth/booth.conf"), c.ok("nodo1", "pcs booth config"));
        assert_eq!(c.ok(node, "md5sum /etc/booth/booth.key"), c.ok("nodo1", "md5sum /etc/booth/booth.key"));
    }
    assert_eq!(c.ok("nodo3", "pcs booth config nodo1"), c.ok("nodo1", "pcs booth config"));
    assert_eq!(c.ok("nodo3", "pcs booth start"), "booth@booth started\n");
    assert_eq!(c.ok("nodo3", "pcs booth enable"), "booth@booth enabled\n");
    assert_eq!(c.ok("nodo3", "systemctl is-active booth@booth"), "active\n");
    let (status, text) = c.run("nodo3", "pcs booth destroy");
    assert!(status == 1 && text.contains("it is running in") && text.contains("it is enabled in"), "{text}");
    assert_eq!(c.ok("nodo3", "pcs booth stop"), "booth@booth stopped\n");
    assert_eq!(c.ok("nodo3", "pcs booth disable"), "booth@booth disabled\n");
    // The key that is removed is the one that the configuration names.
    c.ok("nodo3", "cd /etc/booth && cp booth.key own.key && sed -i s/booth.key/own.key/ booth.conf");
    c.ok(
        "nodo3",
        "pcs booth destroy && cd /etc/booth && test ! -e own.key -a ! -e booth.conf -a -e booth.key",
    );
    // Both explicitly named files are sent.
    let files = "--name other --booth-conf /run/other.conf --booth-key /run/other.key";
    c.ok(
        "nodo1",
        &format!("pcs booth setup sites 10.0.0.1 10.0.0.2 10.0.0.3 {files} && pcs booth sync {files}"),
    );
    assert_eq!(c.ok("nodo2", "md5sum < /etc/booth/other.key"), c.ok("nodo1", "md5sum < /run/other.key"));

    let (status, text) = c.run("nodo1", "pcs booth ticket grant gold");
    assert!(
        status == 1 && text.contains("cannot determine local site ip, please specify site parameter"),
        "{text}"
    );
    c.ok("nodo1", "pcs booth create ip 172.31.0.101");
    c.until("booth runs in the cluster", |c| c.run("nodo1", "crm_mon -1").1.matches("Started").count() == 2);
    let holder = if c.run("nodo1", "pgrep -f '[b]oothd serve'").0 == 0 { "nodo1" } else { "nodo2" };
    c.ok(holder, "rm /var/log/booth-calls");
    c.ok(holder, "pcs booth ticket grant gold");
    c.ok(holder, "pcs booth ticket revoke gold 172.31.0.102");
    let (status, text) = c.run(holder, "pcs booth ticket grant lead");
    let reason = "unable to grant booth ticket 'lead' for site '172.31.0.101', reason: no such ticket";
    assert!(status == 1 && text.contains(reason), "{text}");
    let text = c.ok(holder, "pcs status booth");
    let parts = ["TICKETS:\nticket: gold", "PEERS:\narbitrator 172.31.0.13", "DAEMON STATUS:\nbooth_state="];
    assert!(parts.iter().all(|part| text.contains(part)), "{text}");
    let calls = c.ok(holder, "grep -v monitor /var/log/booth-calls");
    assert!(calls.starts_with("grant -s 172.31.0.101 gold\nrevoke -s 172.31.0.102 gold\n"), "{calls}");

    // The ticket state in the cluster itself.
    c.ok("nodo1", "crm_ticket --ticket gold --grant --force");
    c.refused("pcs booth ticket standby golt", "Unable to find ticket 'golt' in CIB");
    assert!(
        call(&c, "booth.ticket_standby", r#"{"ticket_name": "gold"}"#)
            .contains("BOOTH_TICKET_CHANGING_STATE")
    );
    call(&c, "booth.ticket_unstandby", r#"{"ticket_name": "gold"}"#);
    call(&c, "booth.ticket_cleanup_auto", "{}");
    assert!(
        call(&c, "booth.get_config_and_authfile", "{}")
            .contains(&c.ok("nodo1", "base64 -w0 /etc/booth/booth.key"))
    );
    c.ok("nodo2", "pcs booth ticket standby gold");
    assert!(c.ok("nodo1", "crm_ticket --info").contains("gold\tgranted [standby]"));
    c.ok("nodo2", "pcs booth ticket unstandby gold");
    assert!(!c.ok("nodo1", "crm_ticket --info").contains("[standby]"));
    c.ok("nodo1", "crm_ticket --ticket old --set-attr booth-cfg-name --attr-value booth");
    c.ok("nodo1", "pcs booth ticket cleanup");
    let text = c.ok("nodo1", "crm_ticket --info");
    assert!(text.contains("gold") && !text.contains("old\t\n") && !text.contains("\nold"), "{text}");
    let text = call(&c, "booth.ticket_cleanup", r#"{"ticket_name": "gold"}"#);
    assert!(text.contains("Changing state of ticket 'gold' to standby"), "{text}");
    assert!(!c.ok("nodo1", "crm_ticket --info").contains("gold"));
    c.ok("nodo1", "pcs booth restart");
    c.ok("nodo1", "pcs booth remove");
}

#[test]
fn restart_and_delete_report_their_results() {
    let Some(c) = pair("restart", 2, &[]) else { return };
    let fails = |line: &str, words: &str| {
        let (status, text) = c.run("nodo1", line);
        assert!(status == 1 && text.contains(words), "{line}\n{text}");
    };
    // The promotion depends on an attribute that the start sets, and the command waits for it, on the DC and on the other
    // node.
    for node in ["nodo1", "nodo2"] {
        let text = c.ok(node, "pcs resource create S ocf:pacemaker:Stateful promotable --wait");
        assert!(text.contains("is promoted on node"), "{text}");
        c.ok(node, "pcs resource delete S");
    }
    for node in ["nodo1", "nodo2"] {
        c.ok(node, "mkdir /run/d");
    }
    c.ok("nodo1", "pcs resource create D ocf:pacemaker:Dummy state=/run/d/state clone --wait");
    for node in ["nodo1", "nodo2"] {
        c.ok(node, "ln /run/d/state /run/first");
    }
    assert!(c.ok("nodo1", "pcs resource restart D nodo2").contains("Restarting 'D-clone' instead"));
    c.ok("nodo1", "test /run/d/state -ef /run/first");
    c.ok("nodo2", "test -e /run/d/state && ! test /run/d/state -ef /run/first");

    c.ok("nodo1", "pcs resource create E ocf:pacemaker:Dummy --wait");
    c.refused("pcs resource restart E nodo1", "only a clone or bundle can be restarted on a single node");
    c.refused("pcs resource delete E --no-stop", "Resource 'E' is not stopped");
    c.ok("nodo1", "pcs resource unmanage E");
    c.refused("pcs resource delete E", "'E' is unmanaged");
    fails("pcs resource restart E", "Unmanaged resources cannot be restarted");
    c.ok("nodo1", "pcs resource manage E");
    assert!(c.ok("nodo1", "pcs resource delete E --force --future").contains("Stopping resource 'E'"));

    // Remove the monitor, so that it does not detect the problem before the restart does.
    c.change("nodo1", "pcs resource op delete D monitor");
    c.ok("nodo2", "rm -r /run/d && ln -s /proc /run/d");
    fails("pcs resource restart D-clone", "Could not complete restart of D-clone");
}

#[test]
fn files_are_created_and_removed_with_the_cluster() {
    let Some(c) = pair("files", 4, &[]) else { return };
    assert!(call(&c, "quorum.status_text", "{}").contains("Quorate:"));
    call(&c, "cluster.reload_corosync_conf", "{}");
    programs_stop_before_they_remove(&c);
    c.ok("nodo1", &format!("pcs cluster auth -u hacluster -p {PASSWORD}"));
    c.ok("nodo1", "pcs cluster setup far nodo4 --start --wait");
    call(&c, "manage_clusters.add_existing_cluster", r#"{"node_name": "nodo4"}"#);
    c.ok("nodo1", "pcs dr set-recovery-site nodo4");
    c.ok("nodo3", "echo '<cib admin_epoch=\"9\"/>' > /var/lib/pacemaker/cib/cib.xml");
    c.refused("pcs cluster node add nodo3", "configuration files have been found");
    c.ok("nodo1", "pcs cluster node add nodo3 --force");
    c.ok("nodo3", "test ! -e /var/lib/pacemaker/cib/cib.xml");
    let files =
        "cd /var/lib/pcsd && grep -c far pcs_settings.conf && cat pcs_settings.conf disaster-recovery";
    assert_eq!(c.ok("nodo3", files), c.ok("nodo1", files));

    c.ok("nodo1", "mkdir /run/full && mount -t tmpfs -o size=4k none /run/full && cp /etc/corosync/corosync.conf /run/full/c");
    let long = format!("{ADD} heuristics exec_long=/{}", "x".repeat(70_000));
    c.refused(&format!("{long} --corosync_conf /run/full/c"), "No space left on device");
    c.ok("nodo1", "cmp /etc/corosync/corosync.conf /run/full/c");

    c.ok("nodo1", "pcs cluster stop --all --wait && pcs cluster destroy --all --yes");
    c.ok("nodo3", "test ! -e /var/lib/pcsd/disaster-recovery");
}
