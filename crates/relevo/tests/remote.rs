//! Remote nodes in a lab, as an administrator sees them. `remote_suite` has the whole acceptance suite.

use crate::common::{Cluster, PASSWORD, cluster_with_remotes, remote_suite};

/// A cluster in which the resource `app` runs on the remote node `remote1`.
fn with_remote_node(name: &str, remotes: u8) -> Option<Cluster> {
    let c = cluster_with_remotes(name, remotes)?;
    c.ok("remote1", &format!("echo hacluster:{PASSWORD} | chpasswd"));
    c.until("its pcsd answers", |c| {
        c.run("nodo1", &format!("pcs host auth remote1 -u hacluster -p {PASSWORD}")).0 == 0
    });
    let said = c.ok("nodo1", "pcs cluster node add-remote remote1 op monitor interval=2s");
    assert!(!said.contains("Warning"), "{said}");
    c.settle();
    c.ok("nodo1", "pcs constraint location CLUSTER_IP avoids remote1");
    c.ok("nodo1", "pcs resource create app ocf:pacemaker:Dummy --disabled");
    c.ok("nodo1", "pcs constraint location app prefers remote1 && pcs resource enable app --wait=30");
    assert!(shows(&c, "crm_resource --locate -r app", "remote1"));
    Some(c)
}

fn shows(c: &Cluster, line: &str, text: &str) -> bool {
    c.run("nodo1", line).1.contains(text)
}

#[test]
fn a_remote_node_runs_resources_and_is_fenced_when_it_is_lost() {
    let Some(c) = with_remote_node("remote-node", 1) else { return };
    assert_eq!(c.ok("remote1", "crm_node -n"), "remote1\n");
    for line in ["pcs status", "crm status", "crm_mon -1"] {
        let text = c.ok("remote1", line);
        assert!(text.contains("RemoteOnline: [ remote1 ]"), "{line}: {text}");
    }
    c.ok("remote1", "crm_attribute --type nodes --name rack --update 7 && attrd_updater -n load -U 3");
    c.until("the attributes have arrived", |c| {
        shows(c, "pcs node attribute", "rack=7")
            && shows(c, "attrd_updater -n load -N remote1 -Q", "value=\"3\"")
    });
    let why = c.ok("nodo2", "relevo why app");
    assert!(why.contains("remote1"), "{why}");

    c.ok("nodo1", "pcs stonith create some fence_lab pcmk_host_map='nodo1.example.com:nodo1;nodo2.example.com:nodo2' --wait=30");
    c.ok("nodo1", "pcs property set stonith-enabled=true");
    assert!(
        shows(&c, "relevo doctor", "✗ remote1 cannot be fenced"),
        "{}",
        c.run("nodo1", "relevo doctor").1
    );
    let map = "remote1:remote1;nodo1.example.com:nodo1;nodo2.example.com:nodo2";
    let said = c.ok("nodo1", &format!("pcs stonith create plugs fence_lab pcmk_host_map='{map}' --wait=30"));
    let log = c.ok("nodo1", "cat /var/log/pacemaker/pacemaker.log");
    assert!(!said.contains("not a cluster node") && !log.contains("not a cluster node"), "{said}{log}");
    c.ok("nodo1", "pcs stonith delete some && pcs constraint location app prefers nodo2.example.com=10");
    assert!(!c.diagnosis("").contains("cannot be fenced"));
    assert!(shows(&c, "relevo failover-time remote1", "fencing of remote1"));
    let forecast = c.ok("nodo1", "relevo what-if --node-down remote1");
    assert!(forecast.contains("nodo2.example.com") && forecast.contains("enc"), "{forecast}");
    c.ok("remote1", "pkill -KILL -f '[p]acemaker-remoted'");
    c.until("the node has rebooted and is back", |c| {
        shows(c, "pcs stonith history", "reboot of remote1 successful")
            && shows(c, "crm_resource --locate -r app", "remote1")
    });
    let events = c.ok("nodo2", "relevo events");
    for text in ["remote1 joined", "remote1 was lost", "app was started on remote1"] {
        assert!(events.contains(text), "{text}: {events}");
    }

    c.ok("remote1", "systemctl stop pacemaker_remote");
    c.until("the resource has moved", |c| shows(c, "crm_resource --locate -r app", "nodo2"));
    assert_eq!(c.ok("nodo1", "pcs stonith history").matches("reboot of").count(), 1);
    c.ok("nodo1", "pcs cluster node remove-remote remote1");
    assert!(!c.ok("nodo1", "crm_mon -1 --inactive --exclude=fencing").contains("remote1"), "{}", c.state());
}

#[test]
fn a_former_node_loses_its_access_to_a_remote_node() {
    let Some(c) = with_remote_node("remote-revoke", 1) else { return };
    let admits_stored_token = |file: &str| {
        let known: serde_json::Value = serde_json::from_str(&c.ok("nodo2", &format!("cat {file}"))).unwrap();
        let token = known["known_hosts"]["remote1"]["token"].as_str().unwrap();
        c.run("nodo2", &format!("curl -skf -b token={token} https://172.31.0.151:2224/remote/check_auth")).0
            == 0
    };
    c.ok("nodo2", "cp /var/lib/pcsd/known-hosts /run/earlier");
    assert!(admits_stored_token("/run/earlier"));

    c.ok("nodo1", "relevo revoke nodo3.example.com");
    assert!(!admits_stored_token("/run/earlier"));
    assert!(admits_stored_token("/var/lib/pcsd/known-hosts"));
    c.ok("remote1", "! grep -s nodo1 /var/lib/pcsd/known-hosts");
}

#[test]
fn a_fencing_test_notices_the_reset_of_a_remote_node() {
    let Some(c) = with_remote_node("remote-proof", 1) else { return };
    c.shorten_detection();
    c.ok("nodo1", "pcs constraint location remote1 prefers nodo1.example.com");
    c.ok("nodo1", "pcs stonith create power fence_lab");
    c.ok("nodo1", "pcs stonith create wrong fence_lab pcmk_host_map=nodo2.example.com:remote1");
    c.ok("nodo1", "pcs stonith level add 1 nodo2.example.com power wrong");
    c.change("nodo1", "pcs property set stonith-enabled=true");

    let (status, text) = c.run("nodo1", "relevo protect --test nodo2.example.com --yes");
    assert!(status == 1 && !text.contains("Verified"), "{text}");
    assert!(text.contains("remote1 was reset") || text.contains("remote1 does not report"), "{text}");
}

#[test]
fn unauthenticated_and_broken_peers_do_not_disturb_a_remote_node() {
    if !test_support::has_tools(&["python3"]) {
        return;
    }
    let Some(c) = with_remote_node("remote-strangers", 2) else { return };
    // Idle connections, and some that send junk.
    let flood = "import socket\nopened = [socket.create_connection(('remote1', 3121)) for _ in range(300)]\n\
        for one in opened[-20:]:\n    one.send(b'GET / HTTP/1.0' * 50)";
    c.ok("host", &format!("python3 -c \"{flood}\""));

    c.ok("remote2", "head -c 256 /dev/urandom > /etc/pacemaker/authkey && systemctl start pacemaker_remote");
    for (name, server, reason) in [
        ("keyless", "remote2", "same authkey"),
        ("twin", "172.31.0.151", "already connected as node remote1"),
        ("nowhere", "172.31.0.99", "Cannot connect to 172.31.0.99 port 3121"),
    ] {
        c.ok(
            "nodo1",
            &format!(
                "pcs resource create {name} ocf:pacemaker:remote server={server} op start timeout=5s --force"
            ),
        );
        c.until(reason, |c| shows(c, "crm_mon -1", reason));
    }
    let (_, findings) = c.run("remote1", "relevo doctor");
    assert!(
        findings.contains("✓ a cluster is connected") && !findings.contains("cluster setup"),
        "{findings}"
    );
    assert!(!c.diagnosis("--local").contains("missing programs"));
    // As upstream, a node counts as online while its connection is starting.
    c.until("only remote1 is online", |c| {
        c.ok("remote1", "crm_mon -1").contains("RemoteOnline: [ remote1 ]")
    });
    assert!(!c.ok("nodo1", "crm_mon -1").contains("remote1 2s"), "{}", c.state());
    c.ok("nodo2", "relevo doctor --resources && rm /etc/pacemaker/authkey /etc/corosync/authkey");
    let (_, findings) = c.run("nodo2", "relevo doctor --resources");
    assert!(findings.contains("cannot use Pacemaker Remote"), "{findings}");
    let log = c.ok("remote1", "cat /var/log/pacemaker/pacemaker.log");
    assert_eq!(log.matches("Result of start operation for app").count(), 1, "{log}");
    assert!(log.contains("172.31.0.1:") && log.lines().count() < 100, "{log}");
}

/// No real sbd runs: a sleeping process stands in for it, and `crmadmin` pings under its name.
#[test]
fn sbd_watches_a_remote_node_while_the_cluster_relies_on_it() {
    let Some(c) = with_remote_node("remote-sbd", 1) else { return };
    let ping = "ln -sf $(which crmadmin) /run/sbd-ping; \
        bash -c 'exec -a crmadmin /run/sbd-ping --pacemakerd --quiet --ipc-name sbd:pcmk'";
    let is_watched = |c: &Cluster| c.run("remote1", ping).1.trim() == "running";
    let objects = |c: &Cluster, text: &str| shows(c, "pcs node attribute remote1", text);
    // Agents would wait for an sbd that stays connected.
    c.ok("nodo1", "pcs resource disable app --wait=30");
    c.ok("nodo1", "crm_attribute -n stonith-watchdog-timeout -v 20");
    c.until("it has no sbd", |c| objects(c, "sbd is not running"));
    c.ok(
        "remote1",
        "echo 'SBD_OPTS=\"-n other\"' >/etc/default/sbd; ln -s /bin/sleep /run/sbd; \
         /run/sbd 120 >/dev/null 2>&1 & echo $! >/run/sbd.pid",
    );
    c.until("sbd looks for another node", |c| objects(c, "another name"));
    assert!(!is_watched(&c));

    c.ok("remote1", "printf 'SBD_OPTS=\"-n remote1\"\\nSBD_WATCHDOG_TIMEOUT=8\\n' >/etc/default/sbd");
    c.until("sbd is answered", is_watched);
    c.until("the objection is gone", |c| !objects(c, "relevo-no-watchdog"));
    assert!(!c.ok("remote1", "crmadmin --pacemakerd --quiet").contains("running"));
    c.ok("nodo1", "pcs node maintenance remote1");
    c.until("the watch has ended", |c| !is_watched(c));
    assert!(objects(&c, "maintenance mode"), "the cluster must know before the watch ends");
    c.ok("nodo1", "pcs node unmaintenance remote1");
    c.until("the watch has begun again", is_watched);

    c.ok("nodo1", "pcs acl enable");
    c.until("sbd cannot read the CIB", |c| objects(c, "ACLs") && !is_watched(c));
    c.ok("nodo1", "pcs acl role create reader read xpath /cib && pcs acl user create remote1 reader");
    c.until("it can", is_watched);
    c.until("the watch is confirmed", |c| objects(c, "relevo-watched") && !objects(c, "relevo-no-watchdog"));

    // The holder fails and cannot be fenced, so the connection is not recovered. sbd must keep its CIB all the same.
    let map = "nodo1.example.com:nodo1;nodo2.example.com:nodo2";
    c.ok("nodo1", &format!("pcs stonith create plugs fence_lab pcmk_host_map='{map}' --wait=30"));
    c.ok("nodo1", "crm_attribute -n stonith-enabled -v true && pcs resource meta remote1 requires=fencing");
    c.lab.strip("strip-a", "jammed").unwrap();
    let holder = if shows(&c, "crm_resource --locate -r remote1", "nodo1") { "nodo1" } else { "nodo2" };
    c.lab.kill(holder).unwrap();
    c.until("the other node serves the CIB", |c| {
        let status = c.run("remote1", "timeout 2 crm_mon -1").1;
        status.contains("UNCLEAN") && status.contains("RemoteOnline: [ remote1 ]")
    });
    assert!(is_watched(&c));
}

#[test]
fn connections_move_guests_recover_and_the_cib_is_served() {
    let scenarios = ["connection_moves", "promotable_on_remote", "guest_fails", "cib_clear_port"];
    remote_suite("remote-part", &["--only", &scenarios.join(",")], scenarios.len());
}
