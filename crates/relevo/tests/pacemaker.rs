//! Alerts, init scripts with unusual exit statuses, and nodes that join later. Each test has its own lab, and is skipped if
//! namespaces cannot be created.

use crate::common::{PASSWORD, cluster};

/// Like upstream's sample alert agents: writes one line per event to the recipient.
const TELLER: &str = "#!/bin/sh\necho \"$CRM_alert_kind|$CRM_alert_node|$CRM_alert_rsc|$CRM_alert_task|$CRM_alert_desc|\
    $CRM_alert_attribute_name=$CRM_alert_attribute_value|$greeting|$CRM_alert_timestamp\" >> \"$CRM_alert_recipient\"\n";

#[test]
fn alerts_reach_their_recipients() {
    let Some(c) = cluster("alerts", 2) else { return };
    // The programs run as hacluster.
    let script = format!(
        "mkdir -p -m 777 /run/told; cat > /run/told/tell <<'END'\n{TELLER}END\nchmod 755 /run/told/tell; \
         printf '#!/bin/sh\\nsleep 60\\n' > /run/told/hang; chmod 755 /run/told/hang"
    );
    c.everywhere(&script);
    let alerts = "<alerts><alert id='a' path='/run/told/tell'>\
        <meta_attributes id='a-m'><nvpair id='a-f' name='timestamp-format' value='%Y.%3N'/></meta_attributes>\
        <instance_attributes id='a-i'><nvpair id='a-g' name='greeting' value='hola'/></instance_attributes>\
        <recipient id='a-all' value='/run/told/all'/></alert>\
        <alert id='b' path='/run/told/tell'><select><select_attributes><attribute id='b-s' name='wanted'/>\
        </select_attributes></select><recipient id='b-some' value='/run/told/some'/></alert>\
        <alert id='slow' path='/run/told/hang'><meta_attributes id='s-m'><nvpair id='s-t' name='timeout' value='1s'/>\
        </meta_attributes></alert></alerts>";
    c.ok("nodo1", &format!("cibadmin --modify -c -o alerts --xml-text \"{alerts}\""));
    c.ok("nodo1", "pcs resource create told ocf:pacemaker:Dummy op monitor interval=1s");
    c.until("a start is told", |c| c.everywhere("cat /run/told/all").contains("|told|start|ok|=|hola|20"));
    c.ok("nodo1", "attrd_updater -n wanted -U 5; attrd_updater -n other -U 5");
    c.until("an attribute is told", |c| c.everywhere("cat /run/told/some").contains("wanted=5"));
    c.until("what hangs is ended", |c| {
        c.everywhere("cat /var/log/pacemaker/pacemaker.log").contains("Alert slow timed out")
    });
    c.ok("nodo2", "systemctl stop pacemaker; systemctl stop corosync");
    c.until("a lost node is told", |c| {
        c.ok("nodo1", "cat /run/told/all").contains("node|nodo2.example.com|||lost|")
    });
    let some = c.everywhere("cat /run/told/some");
    assert!(!some.contains("other=5") && !some.contains("|start|"), "{some}");
}

/// Agents for databases and replicated disks rely on notifications. Each of their starts and promotions changes an
/// attribute, which aborts the transition.
#[test]
fn clone_instances_receive_notifications() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/pacemaker/Stateful"]) {
        return;
    }
    let Some(c) = cluster("notified", 2) else { return };
    c.ok("nodo1", "pcs resource create s ocf:pacemaker:Stateful envfile=/run/env promotable notify=true");
    let told = |node: &str, operation: &str| {
        let text = c.run(node, "cat /run/env").1;
        let mut calls = text.split("\n###\n").filter(|call| call.contains("notify_type=post\n"));
        calls.any(|call| call.contains(&format!("notify_operation={operation}\n")))
    };
    for operation in ["start", "promote"] {
        c.until(operation, |_| told("nodo1", operation) && told("nodo2", operation));
    }
    c.ok("nodo1", "crm_resource --move -r s-clone --promoted");
    c.until("the demotion is told", |_| told("nodo1", "demote") && told("nodo2", "demote"));
}

/// Debian's Pacemaker exits when it meets a newer version, and leaves its resources to its next start.
#[test]
fn a_newer_cib_does_not_eject_an_older_pacemaker() {
    const UPSTREAM_PACEMAKERD: &str = "/usr/sbin/pacemakerd";
    if !test_support::has_upstream(&[UPSTREAM_PACEMAKERD]) {
        return;
    }
    let Some(c) = cluster("older", 3) else { return };
    let push = |epoch: u32| {
        c.ok(
            "nodo1",
            &format!(
                "cibadmin -Q | sed '1s/crm_feature_set=\"[0-9.]*\"/crm_feature_set=\"3.20.1\"/; \
                 1s/admin_epoch=\"[0-9]*\"/admin_epoch=\"{epoch}\"/' > /run/newer.xml; \
                 cibadmin --replace --xml-file /run/newer.xml"
            ),
        )
    };
    c.ok("nodo2", "systemctl stop pacemaker; rm -f /var/lib/pacemaker/cib/*");
    push(5);
    c.ok("nodo2", &format!("(setsid {UPSTREAM_PACEMAKERD} -f > /run/pacemakerd.out 2>&1 &)"));
    c.all_online();
    push(6);
    c.ok("nodo1", "pcs resource create d ocf:heartbeat:Dummy");
    c.ok("nodo1", "pcs constraint location d prefers nodo2.example.com");
    c.until("the older one goes on with all changes", |c| {
        c.run("nodo2", "/run/relevo/machine-sbin/crm_resource --locate -r d")
            .1
            .contains("running on: nodo2.example.com")
    });
    // This holds whichever node is DC, even on a node that saw the older one only as a member.
    c.ok("nodo3", "systemctl restart pacemaker");
    c.all_online();
    for node in ["nodo1", "nodo3"] {
        let (status, text) = c.run(node, "cibadmin -M -X '<cib validate-with=\"pacemaker-4.0\"/>'");
        assert!(
            status != 0 && text.contains("not supported by Pacemaker on nodo2.example.com"),
            "{node}: {text}"
        );
    }
    // Relevo's Pacemaker may replace it, after which the older one cannot rejoin.
    c.ok(
        "nodo2",
        "kill $(pidof pacemakerd); while pidof pacemakerd; do sleep 0.1; done; systemctl start pacemaker",
    );
    c.all_online();
    c.ok("nodo3", "cibadmin -M -X '<cib validate-with=\"pacemaker-4.0\"/>'");
    c.ok("nodo2", "systemctl stop pacemaker");
    c.ok("nodo2", &format!("(setsid {UPSTREAM_PACEMAKERD} -f > /run/pacemakerd.out 2>&1 &)"));
    c.until("it is told why", |c| {
        c.everywhere("cat /var/log/pacemaker/pacemaker.log")
            .contains("join request from nodo2.example.com: its Pacemaker")
    });
    assert!(!c.ok("nodo1", "crm_mon -1").contains("nodo2.example.com nodo3.example.com ]"), "{}", c.status());
    c.ok("nodo2", "kill $(pidof pacemakerd); while pidof pacemakerd; do sleep 0.1; done");
}

/// The Linux Standard Base, "Init Script Actions"; 150 and 151 are Pacemaker's.
#[test]
fn exit_statuses_of_lsb_scripts() {
    let Some(c) = cluster("script", 2) else { return };
    // Lab hosts share the init script directory, so a private one is mounted over it.
    let script = "#!/bin/sh\ncase $1 in status) cat /run/answer >/dev/null 2>&1 && exit $(cat /run/answer); \
        test -e /run/on && exit 0; exit 3;; start) touch /run/on;; stop) rm -f /run/on;; esac\n";
    c.everywhere(&format!(
        "mkdir /run/init; printf '%s' '{script}' > /run/init/odd; chmod 755 /run/init/odd; mount --bind /run/init /etc/init.d"
    ));
    c.ok("nodo1", "pcs resource create odd lsb:odd op monitor interval=1s --force");
    c.until("it runs", |c| c.status().lines().any(|line| line.contains("odd\t") && line.contains("Started")));
    for (answer, meaning) in [(4, "Error occurred"), (150, "Not installed"), (151, "Insufficient privileges")]
    {
        // After a cleanup it may still be moving back.
        c.settle();
        let place = if c.run("nodo1", "test -e /run/on").0 == 0 { "nodo1" } else { "nodo2" };
        c.ok(place, &format!("echo {answer} > /run/answer"));
        c.until("its answer is understood", |c| {
            c.status().lines().any(|line| line.contains("odd") && line.contains(&format!("'{meaning}'")))
        });
        c.everywhere("rm -f /run/answer");
        c.ok("nodo1", "pcs resource cleanup odd");
        c.until("it runs again", |c| {
            c.status().lines().any(|line| line.contains("odd\t") && line.contains("Started"))
        });
    }
}

/// A node is removed and added again while the others keep running. No resource may use its address, even though it joined
/// after the cluster started.
#[test]
fn a_node_that_is_removed_and_added_while_the_cluster_runs() {
    let Some(c) = cluster("later", 3) else { return };
    let holder = c.holders();
    let (status, text) = c.run("nodo1", "pcs cluster stop nodo2.example.com nodo3.example.com");
    assert!(status == 1 && text.contains("cause a loss of the quorum"), "{text}");
    c.ok("nodo1", "pcs cluster node remove nodo3.example.com");
    let two = c.ok("nodo2", "corosync-quorumtool -s; cibadmin -Q -o nodes");
    assert!(two.contains("Expected votes:   2") && !two.contains("nodo3"), "{two}");
    assert!(c.run("nodo3", "ls /etc/corosync/corosync.conf").0 != 0);
    c.refused("pcs cluster node add nodo3.example.com", "pcs host auth nodo3.example.com");
    c.ok("nodo3", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    c.ok("nodo1", &format!("pcs host auth nodo3.example.com -u hacluster -p {PASSWORD}"));
    // The other nodes learn of the node before it joins.
    c.ok("nodo1", "pcs cluster node add nodo3.example.com");
    c.until("it is expected", |c| {
        c.ok("nodo2", "corosync-quorumtool -s; true").contains("Expected votes:   3")
    });
    // Two of three nodes are running, so neither can leave.
    c.refused("pcs cluster stop", "Stopping the node will cause a loss of the quorum");
    c.ok("nodo1", "pcs cluster start nodo3.example.com --wait=30");
    c.all_online();
    let three = c.ok("nodo3", "corosync-quorumtool -s");
    assert!(three.contains("Expected votes:   3") && three.contains("Quorum:           2"), "{three}");
    assert!(c.ok("nodo1", "pcs cluster stop --dry-run").contains("pacemaker is stopped"));
    if holder != ["nodo3"] {
        assert_eq!(c.holders(), holder, "nobody else's service has moved");
    }
    c.ok("nodo1", "pcs resource create own ocf:heartbeat:IPaddr2 ip=172.31.0.13 --force");
    c.until("it says why not", |c| c.status().contains("the address of node nodo3.example.com"));
}

/// Agents call `${HA_SBIN_DIR}/crm_resource`, which must not be the program of an upstream installation on the machine.
#[test]
fn agents_in_a_lab_call_relevos_tools() {
    let Some(c) = crate::common::machines("sbin", 1) else { return };
    let version = c.ok("nodo1", "/usr/sbin/crm_resource --version");
    assert!(version.contains("relevo"), "{version}");
}

#[test]
fn crm_protects_running_resources() {
    let Some(c) = cluster("crm-running", 2) else { return };
    c.ok("nodo1", "crm --wait configure primitive web ocf:pacemaker:Dummy");
    for line in ["delete web", "rename web other", "erase"] {
        let (status, text) = c.run("nodo1", &format!("crm configure {line}"));
        assert!(status == 1 && text.contains("is running, can't delete it"), "{line}: {text}");
    }
    c.ok("nodo1", "crm configure group g web && crm configure delete g");
    assert!(c.ok("nodo1", "crm resource status web").contains("is running on"));
    c.ok("nodo1", "crm configure delete --force web");
    assert!(!c.ok("nodo1", "crm_mon -1r").contains("web"));
}
