//! Crashes and hangs of the daemons while resources keep running. The tests judge by the calls that the agent gets.

use std::time::Duration;

use crate::common::{Cluster, cluster, cluster_with_own_agents};

/// Like the agents for SAP HANA, this one keeps its role in a transient attribute, and sets its score only when it starts.
/// `/run/script.RESOURCE.ACTION` is run first if it exists.
const AGENT: &str = r#"#!/bin/sh
name=${OCF_RESOURCE_INSTANCE%:*}
role() { attrd_updater -n role-$name "$@"; }
[ $1 != meta-data ] || { echo '<resource-agent name="Roles"><version>1.1</version></resource-agent>'; exit 0; }
case $1 in
notify) echo $name $OCF_RESKEY_CRM_meta_notify_type-$OCF_RESKEY_CRM_meta_notify_operation >>/run/notifications ;;
monitor) echo $name >>/run/monitors ;;
*) echo $name $1 >>/run/calls ;;
esac
[ ! -e /run/script.$name.$1 ] || . /run/script.$name.$1
case $1 in
start) touch /run/on.$name; crm_attribute --promotion=$name -v $(cat /run/score) ;;
promote) role -U promoted; touch /run/promoted.$name ;;
demote) role -D && rm -f /run/promoted.$name ;;
stop) crm_attribute --promotion=$name -D && rm -f /run/on.$name ;;
monitor) [ -e /run/on.$name ] || exit 7; role -Q 2>/dev/null | grep -q promoted && exit 8; exit 0 ;;
esac"#;

const DATABASE: &str = "pcs resource create db ocf:heartbeat:Roles --force op monitor interval=1s timeout=5s \
    role=Promoted op monitor interval=2s timeout=5s role=Unpromoted op promote timeout=60s op stop timeout=5s \
    promotable notify=true";
const FENCING: &str = "pcs stonith create plugs fence_lab \
    pcmk_host_map='nodo1.example.com:nodo1;nodo2.example.com:nodo2' && pcs property set stonith-enabled=true";
/// Keeps Corosync from starting again, and kills it.
const LOSE_COROSYNC: &str = "mv /etc/corosync/corosync.conf /run/ && kill -9 $(pidof corosync)";
const NODES: [&str; 2] = ["nodo1", "nodo2"];

/// A cluster with the agent, which prefers to be promoted on nodo1.
fn cluster_with_agent(name: &str, nodes: u8) -> Option<Cluster> {
    let c = cluster_with_own_agents(name, nodes)?;
    c.ok("nodo1", "pcs resource delete CLUSTER_IP");
    for n in 1..=nodes {
        let install = format!(
            "cat >/run/ocf/Roles <<'END'\n{AGENT}\nEND\nchmod 755 /run/ocf/Roles; \
             touch /run/calls /run/notifications; echo {} >/run/score",
            100 / n
        );
        c.ok(&format!("nodo{n}"), &install);
    }
    Some(c)
}

impl Cluster {
    fn exists(&self, node: &str, file: &str) -> bool {
        self.run(node, &format!("test -e /run/{file}")).0 == 0
    }

    /// Returns the lines of one of the agent's logs, and empties it. The file is gone if the node has been fenced.
    fn take(&self, node: &str, log: &str) -> Vec<String> {
        let text = self.ok(node, &format!("cat /run/{log} && : >/run/{log}"));
        text.lines().map(str::to_string).collect()
    }

    fn has_logged(&self, node: &str, text: &str) -> bool {
        self.run(node, &format!("grep -qF '{text}' /var/log/pacemaker/pacemaker.log")).0 == 0
    }

    fn dc(&self) -> String {
        self.ok("nodo1", "crmadmin -Dq").trim().replace(".example.com", "")
    }

    fn settle_on_all(&self) {
        let hosts: Vec<String> = (1..=self.nodes).map(live::host).collect();
        self.settle_on(&Vec::from_iter(hosts.iter().map(String::as_str)));
    }

    fn start_database(&self) {
        self.ok("nodo1", "pcs property set maintenance-mode=true");
        self.ok("nodo1", DATABASE);
        // Both instances have their scores before one is promoted.
        self.ok(
            "nodo1",
            "pcs resource meta db-clone target-role=Unpromoted; pcs property set maintenance-mode=false",
        );
        self.until("it runs", |c| (1..=c.nodes).all(|n| c.exists(&format!("nodo{n}"), "on.db")));
        self.settle_on_all();
    }

    fn promote_database(&self) {
        self.start_database();
        self.ok("nodo1", "pcs resource meta db-clone target-role=");
        self.until("it is promoted", |c| c.exists("nodo1", "promoted.db"));
        self.settle_on_all();
    }

    /// Kills daemons, and waits until the node has joined again.
    fn crash(&self, node: &str, daemons: &str) {
        let joins = "grep -c 'S_PENDING -> S_NOT_DC\\|-> S_INTEGRATION\\|Tracking existing' /var/log/pacemaker/pacemaker.log";
        let before = self.run(node, joins).1;
        self.ok(node, &format!("kill -9 $(pidof {daemons})"));
        self.until("it has been restarted", |c| c.run(node, joins).1 != before);
    }

    fn await_monitor(&self, node: &str) {
        self.ok(node, "rm -f /run/monitors");
        self.until("the database is monitored", |c| c.run(node, "grep -q db /run/monitors").0 == 0);
    }
}

#[test]
fn history_and_attributes_survive_a_crash_of_any_daemon() {
    let Some(c) = cluster_with_agent("state", 2) else { return };
    c.ok("nodo1", FENCING);
    for node in NODES {
        c.ok(node, "attrd_updater -n pingd -U 1");
    }
    c.promote_database();
    c.ok("nodo1", "pcs constraint location db-clone rule score=-INFINITY 'not_defined pingd'");
    c.ok("nodo1", "pcs resource create held ocf:heartbeat:Roles --force --disabled op monitor interval=1s on-fail=block");
    c.ok(
        "nodo1",
        "pcs constraint location held prefers nodo1.example.com; pcs resource enable held --wait=30",
    );
    c.ok("nodo1", "rm /run/on.held");
    let is_blocked =
        |c: &Cluster| c.run("nodo2", "crm_mon -1").1.contains("FAILED nodo1.example.com (blocked)");
    c.until("the failed resource is blocked", is_blocked);
    c.settle_on_all();
    for node in NODES {
        c.take(node, "calls");
    }
    let crashes = [
        ("nodo1", "pacemakerd"),
        ("nodo1", "pacemaker-controld"),
        ("nodo1", "pacemakerd pacemaker-controld"),
        ("nodo1", "corosync"),
        ("nodo2", "corosync"),
    ];
    for (node, daemons) in crashes {
        if daemons == "corosync" {
            c.ok(node, "pcs property set stonith-enabled=false --force");
            c.settle_on_all();
        }
        c.crash(node, daemons);
        c.settle_on_all();
        c.await_monitor(node);
        c.settle_on_all();
        for other in NODES {
            assert_eq!(
                c.take(other, "calls"),
                [""; 0],
                "on {other}, after a crash of {daemons} on {node}\n{}",
                c.state()
            );
        }
        assert!(is_blocked(&c), "after a crash of {daemons} on {node}\n{}", c.state());
        let status = c.ok("nodo1", "crm_mon -1f");
        assert_eq!(status.matches("fail-count=").count(), 1, "{status}");
        assert!(status.contains("fail-count=1 "), "{status}");
    }
    let events = c.ok("nodo2", "relevo events --json");
    assert!(events.matches("\"crashed\"").count() >= 2, "{events}");
    // The restored monitor still detects a failure.
    c.ok("nodo2", "rm /run/on.db");
    c.until("the failed instance is restarted", |c| c.exists("nodo2", "on.db"));
}

/// Pacemaker 2.1.5 also completes the shutdown, and then rejoins.
#[test]
fn a_start_counts_after_the_supervisor_has_crashed_during_a_shutdown() {
    let Some(c) = cluster_with_agent("late-start", 2) else { return };
    c.ok("nodo1", "pcs resource create held ocf:heartbeat:Roles --force op stop timeout=120s clone");
    c.until("it runs", |c| c.exists("nodo1", "on.held"));
    c.settle_on_all();
    c.take("nodo1", "calls");

    let stop = "touch /run/stopping; until [ -e /run/released ]; do sleep 0.1; done";
    c.ok("nodo1", &format!("echo '{stop}' >/run/script.held.stop; kill $(pidof pacemakerd)"));
    c.until("the shutdown has begun", |c| c.exists("nodo1", "stopping"));
    c.crash("nodo1", "pacemakerd");
    c.ok("nodo1", "touch /run/released");

    c.until("the node has rejoined", |c| c.run("nodo1", "grep -q start /run/calls").0 == 0);
    assert_eq!(c.take("nodo1", "calls"), ["held stop", "held start"]);

    // A shutdown that is requested after the adoption is final.
    c.settle_on_all();
    c.crash("nodo1", "pacemakerd");
    c.ok("nodo1", "pacemakerd --shutdown");
    c.until("Pacemaker has exited", |c| c.run("nodo1", "pidof pacemakerd pacemaker-controld").0 != 0);
    assert_eq!(c.take("nodo1", "calls"), ["held stop"]);
}

#[test]
fn a_start_counts_after_both_daemons_have_crashed_during_a_shutdown() {
    let Some(c) = cluster_with_agent("later-start", 2) else { return };
    c.ok("nodo1", "pcs resource create held ocf:heartbeat:Roles --force op stop timeout=120s clone");
    c.until("it runs", |c| c.exists("nodo1", "on.held"));
    let crash_during_shutdown = |daemons| {
        c.settle_on_all();
        c.take("nodo1", "calls");
        let stop = "touch /run/stopping; until [ -e /run/released ]; do sleep 0.1; done";
        c.ok("nodo1", &format!("rm -f /run/stopping /run/released; echo '{stop}' >/run/script.held.stop"));
        c.ok("nodo1", "kill $(pidof pacemaker-controld)");
        c.until("the shutdown has begun", |c| c.exists("nodo1", "stopping"));
        c.crash("nodo1", daemons);
        c.ok("nodo1", "touch /run/released");
    };

    crash_during_shutdown("pacemakerd pacemaker-controld");
    c.until("the node has rejoined", |c| c.run("nodo1", "grep -q start /run/calls").0 == 0);
    assert_eq!(c.take("nodo1", "calls"), ["held stop", "held start"]);

    // Without a new start of the service, the shutdown is final.
    crash_during_shutdown("pacemaker-controld");
    c.until("Pacemaker has exited", |c| c.run("nodo1", "pidof pacemakerd pacemaker-controld").0 != 0);
    assert_eq!(c.take("nodo1", "calls"), ["held stop"]);
}

#[test]
fn a_slow_action_survives_a_crash_and_its_result_counts() {
    let Some(c) = cluster_with_agent("slow", 2) else { return };
    c.ok("nodo1", FENCING);
    c.start_database();
    // The DC crashes first, so the other node is DC when nodo1 crashes, and has begun the transition.
    if c.dc() == "nodo1" {
        c.crash("nodo1", "pacemaker-controld");
        c.settle_on_all();
    }
    assert_eq!(c.dc(), "nodo2");
    for node in NODES {
        c.take(node, "calls");
        c.take(node, "notifications");
    }
    // It takes longer than the timeouts of the monitor and the stop, and writes to its pipe after the crash.
    c.ok("nodo1", "echo 'sleep 8; echo still here' >/run/script.db.promote");
    c.ok("nodo1", "pcs resource meta db-clone target-role=");
    c.until("the promotion has begun", |c| c.run("nodo1", "grep promote /run/calls").0 == 0);
    c.crash("nodo1", "pacemaker-controld");
    c.until("it is promoted", |c| c.exists("nodo1", "promoted.db"));
    c.settle_on_all();
    assert_eq!(c.take("nodo1", "calls"), ["db promote"], "{}", c.state());
    assert_eq!(c.take("nodo2", "calls"), [""; 0], "{}", c.state());
    for node in NODES {
        assert_eq!(
            c.take(node, "notifications"),
            ["db pre-promote", "db post-promote"],
            "{node}\n{}",
            c.state()
        );
    }

    // The DC crashes during its own start of a resource. That start fails half way, and is not tried again there.
    c.ok("nodo2", "echo 'touch /run/on.app; sleep 4; exit 1' >/run/script.app.start");
    c.ok("nodo1", "pcs resource create app ocf:heartbeat:Roles --force --disabled");
    c.ok("nodo1", "pcs constraint location app prefers nodo2.example.com=50; pcs resource enable app");
    c.until("the start has begun", |c| c.exists("nodo2", "on.app"));
    c.crash("nodo2", "pacemaker-controld");
    c.until("it has moved", |c| c.exists("nodo1", "on.app"));
    assert_eq!(c.take("nodo2", "calls"), ["app start", "app stop"], "{}", c.state());
}

#[test]
fn a_node_that_returns_without_its_state_is_fenced_before_the_takeover() {
    let Some(c) = cluster_with_agent("stateless", 2) else { return };
    c.ok("nodo1", FENCING);
    c.promote_database();
    c.ok("nodo2", "echo 'stonith_admin -H nodo1.example.com >/run/history' >/run/script.db.promote");
    c.run("nodo1", "p=$(pidof pacemaker-controld); kill -STOP $p; rm /run/relevo/attributes.xml; kill -9 $p");
    c.until("the other instance is promoted", |c| c.exists("nodo2", "promoted.db"));
    assert!(!c.exists("nodo1", "promoted.db"), "{}", c.state());
    let history = c.ok("nodo2", "cat /run/history");
    assert!(history.contains("reboot of nodo1.example.com successful"), "{history}");
}

#[test]
fn without_fencing_nothing_moves_if_corosync_and_the_controller_crash_together() {
    let Some(c) = cluster_with_agent("together", 2) else { return };
    c.promote_database();
    c.take("nodo2", "calls");

    c.ok("nodo1", "kill -STOP $(pidof pacemaker-controld)");
    c.crash("nodo1", "corosync pacemaker-controld");
    c.settle_on_all();
    assert_eq!(c.take("nodo2", "calls"), [""; 0], "{}", c.state());
}

#[test]
fn with_fencing_a_node_whose_corosync_ends_is_fenced() {
    let Some(c) = cluster_with_agent("expelled", 2) else { return };
    c.ok("nodo1", FENCING);
    c.promote_database();
    c.take("nodo1", "calls");

    c.ok("nodo1", "corosync-cfgtool -k 2");
    c.until("the node is fenced", |c| {
        c.run("nodo1", "stonith_admin -H nodo2.example.com").1.contains("successful")
    });
    assert_eq!(c.take("nodo1", "calls"), [""; 0], "{}", c.state());
}

/// Pacemaker 2.1.5 also leaves the resources running, and continues when Corosync is started.
#[test]
fn with_fencing_the_last_node_waits_until_corosync_is_started() {
    let Some(c) = cluster_with_agent("awaiting", 1) else { return };
    c.ok("nodo1", FENCING);
    c.promote_database();
    c.take("nodo1", "calls");

    c.ok("nodo1", "kill -9 $(pidof corosync)");
    c.until("Pacemaker waits", |c| c.has_logged("nodo1", "Waiting until Corosync"));
    assert_ne!(c.run("nodo1", "pidof corosync").0, 0);

    c.ok("nodo1", "pcs cluster start");
    c.await_monitor("nodo1");
    c.settle_on_all();
    assert_eq!(c.take("nodo1", "calls"), [""; 0], "{}", c.state());
}

#[test]
fn an_agent_that_could_not_be_recorded_ends_with_the_controller() {
    let Some(c) = cluster_with_agent("unsaved", 1) else { return };
    c.ok("nodo1", "pcs resource create app ocf:heartbeat:Roles --force --disabled");
    c.settle_on_all();
    c.ok("nodo1", "mkdir -p /run/relevo/agents; mount -t tmpfs -o ro none /run/relevo/agents");
    c.ok("nodo1", "echo '[ -e /run/first ] || { echo $$ >/run/first; sleep 600; }' >/run/script.app.start");
    c.ok("nodo1", "pcs resource enable app");
    c.until("the start has begun", |c| {
        c.exists("nodo1", "first") && c.has_logged("nodo1", "Cannot save this")
    });

    c.crash("nodo1", "pacemaker-controld");
    c.until("the agent is gone", |c| c.run("nodo1", "kill -0 $(cat /run/first)").0 != 0);
    assert!(!c.has_logged("nodo1", "Restoring this node"), "{}", c.state());
}

#[test]
fn a_fence_agent_is_killed_after_a_crash_but_outlives_a_clean_stop() {
    const HANGING: &str = r#"#!/bin/sh
case "$* $(cat)" in
*metadata*) echo '<resource-agent name="fence_hanging"><actions><action name="reboot"/></actions></resource-agent>' ;;
*action=reboot*) sleep 600 & echo $! >/run/fencing; wait ;;
esac"#;
    let Some(c) = cluster_with_agent("orphan", 2) else { return };
    c.everywhere(&format!(
        "cat >/usr/sbin/fence_hanging <<'END'\n{HANGING}\nEND\nchmod 755 /usr/sbin/fence_hanging"
    ));

    let runs = |c: &Cluster| c.run("nodo1", "grep -qa sleep /proc/$(cat /run/fencing)/cmdline").0 == 0;
    let begin_fencing = || {
        c.ok("nodo1", "stonith_admin -R plug -a fence_hanging -o pcmk_host_list=nodo2.example.com");
        c.ok("nodo1", "rm -f /run/fencing; stonith_admin -B nodo2.example.com >/dev/null 2>&1 & :");
        c.until("the agent runs", runs);
    };

    for daemon in ["pacemaker-controld", "corosync"] {
        begin_fencing();
        c.crash("nodo1", daemon);
        c.until("the agent is gone", |c| !runs(c));
        c.settle_on_all();
    }

    // As upstream, so that a reboot does not end with the power off.
    begin_fencing();
    c.ok("nodo1", "pcs cluster stop --force");
    assert!(runs(&c));
}

#[test]
fn tickets_and_node_states_survive_a_crash_of_the_last_controller() {
    let Some(c) = cluster_with_agent("last", 2) else { return };
    c.ok("nodo1", "pcs property set dc-deadtime=1s && crm_ticket -t site --grant --force");
    c.ok("nodo2", "pcs cluster stop --force");
    c.until("nodo2 has left", |c| c.run("nodo1", "cibadmin -Q").1.contains("in_ccm=\"false\""));

    c.crash("nodo1", "pacemaker-controld");
    assert_eq!(c.ok("nodo1", "crm_ticket -t site -G granted").trim(), "true");
    c.ok("nodo1", "cibadmin -Q --xpath \"//node_state[@id='2'][@expected='down']\"");
}

#[test]
fn without_fencing_such_a_node_is_probed_before_anything_else() {
    let Some(c) = cluster_with_agent("probed", 2) else { return };
    c.promote_database();
    // The probe is slow, and the ban keeps a start on nodo1 from ordering the promotion on nodo2 after it.
    c.ok("nodo1", "echo '[ ! -e /run/promoted.db ] || { sleep 3; exit 8; }' >/run/script.db.monitor");
    c.ok("nodo1", "attrd_updater -n pingd -U 1; attrd_updater -n pingd -U 1 -N nodo2.example.com");
    c.ok("nodo1", "pcs constraint location db-clone rule score=-INFINITY 'not_defined pingd'");
    c.settle_on_all();
    c.ok("nodo1", "p=$(pidof pacemaker-controld); kill -STOP $p; rm /run/relevo/attributes.xml; kill -9 $p");
    c.until("the other instance is promoted", |c| c.exists("nodo2", "promoted.db"));
    assert!(!c.exists("nodo1", "promoted.db"), "two instances are promoted\n{}", c.state());
}

#[test]
fn a_hung_controller_is_restarted_and_signals_are_survived() {
    let Some(c) = cluster_with_agent("hung", 1) else { return };
    c.promote_database();
    c.take("nodo1", "calls");
    let pids = c.ok("nodo1", "pidof pacemakerd pacemaker-controld");
    c.ok("nodo1", "for s in HUP USR1 USR2 TRAP; do kill -$s $(pidof pacemakerd pacemaker-controld); done");
    c.await_monitor("nodo1");
    assert_eq!(c.ok("nodo1", "pidof pacemakerd pacemaker-controld"), pids);
    let (status, text) = c.run("nodo1", "pacemakerd");
    assert!(status == 100 && text.contains("already active"), "{text}");

    c.ok("nodo1", "kill -STOP $(pidof pacemaker-controld)");
    std::thread::sleep(Duration::from_secs(15));
    assert_eq!(c.ok("nodo1", "pidof pacemakerd pacemaker-controld"), pids, "a slow controller is left alone");
    c.await_monitor("nodo1");
    c.settle_on_all();
    assert_eq!(c.take("nodo1", "calls"), [""; 0], "{}", c.state());

    // No other node can take over, so the resources keep running without Corosync.
    c.ok("nodo1", LOSE_COROSYNC);
    c.until("Pacemaker has exited", |c| {
        c.run("nodo1", "grep 'no other member' /var/log/pacemaker/pacemaker.log").0 == 0
    });
    c.ok("nodo1", "mv /run/corosync.conf /etc/corosync/; systemctl start corosync pacemaker");
    c.settle_on_all();
    c.await_monitor("nodo1");
    assert_eq!(c.take("nodo1", "calls"), [""; 0], "{}", c.state());
}

#[test]
fn agents_on_a_hung_mount_time_out_and_block_nothing_else() {
    const HANG: &str = "exec 3<>/dev/fuse; mount -inc -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other \
        hung /run/vendor && (setsid sleep 300 >/dev/null 2>&1 &)";
    let Some(c) = cluster_with_agent("mount", 1) else { return };
    // The interpreter of one agent is on the mount, and the file of another.
    c.ok(
        "nodo1",
        "mkdir /run/vendor; cp /bin/sh /run/ocf/Roles /run/vendor/; ln -s /run/vendor/Roles /run/ocf/Linked",
    );
    c.ok("nodo1", "sed -i '1c#!/run/vendor/sh' /run/ocf/Roles");
    c.ok("nodo1", "pcs alert create path=/run/vendor/Roles");
    for (agent, interval) in [("Linked", "1s"), ("Roles", "5s")] {
        let operations = format!("op monitor interval={interval} timeout=3s on-fail=block");
        c.ok(
            "nodo1",
            &format!("pcs resource create {agent} ocf:heartbeat:{agent} --force {operations} --wait=30"),
        );
    }
    if c.run("nodo1", HANG).0 != 0 {
        test_support::skip!("needs the right to mount a FUSE file system");
        return;
    }

    // Lookups in one directory wait for each other, so only the first of them can be killed.
    c.until("both monitors have timed out", |c| {
        c.run("nodo1", "crm_mon -1").1.matches("FAILED").count() == 2
    });
    assert!(!c.has_logged("nodo1", "Respawning"), "{}", c.state());
}

#[test]
fn corosync_returns_although_the_service_manager_ignores_the_first_request() {
    // A service manager that has not yet seen Corosync exit considers it started.
    const IGNORE_ONE_REQUEST: &str = "cd /run/relevo/bin && mv systemctl real && \
        printf '#!/bin/sh\\nmv %s/real $0\\n' $PWD >systemctl && chmod 755 systemctl";
    let Some(c) = cluster_with_agent("ignored", 1) else { return };
    c.promote_database();
    c.take("nodo1", "calls");

    c.ok("nodo1", IGNORE_ONE_REQUEST);
    c.crash("nodo1", "corosync");
    c.settle_on_all();

    assert!(!c.exists("nodo1", "relevo/bin/real"), "no request was ignored");
    assert!(!c.has_logged("nodo1", "exit status 102"), "{}", c.state());
    assert_eq!(c.take("nodo1", "calls"), [""; 0], "{}", c.state());
}

#[test]
fn reconnecting_to_corosync_is_bounded_and_leaves_no_zombies() {
    let Some(c) = cluster_with_agent("reconnect", 1) else { return };
    for _ in 0..10 {
        c.crash("nodo1", "corosync");
    }
    c.until("there is no zombie", |c| c.run("nodo1", "grep -qs '^State:.Z' /proc/[0-9]*/status").0 != 0);

    c.ok("nodo1", "kill -9 $(pidof corosync)");
    c.until("Pacemaker has exited", |c| c.has_logged("nodo1", "exit status 102"));
    assert!(c.has_logged("nodo1", "Not reconnecting"), "{}", c.state());
}

/// Each connection to Corosync has a new thread that compresses the scheduler's inputs, which takes 4 MB.
#[test]
fn the_controller_returns_the_memory_of_finished_work() {
    const IDLE_KB_MAX: u64 = 7_000;

    let Some(c) = cluster_with_agent("memory", 1) else { return };
    for round in 0..3 {
        c.crash("nodo1", "corosync");
        for stickiness in [round, round + 10] {
            c.change("nodo1", &format!("pcs resource defaults update resource-stickiness={stickiness}"));
        }
    }

    let anonymous_kb = |c: &Cluster| -> u64 {
        let field = c.ok("nodo1", "awk '/^RssAnon/ {print $2}' /proc/$(pgrep -ox pacemaker-contr)/status");
        field.trim().parse().unwrap()
    };
    c.until("the controller has returned its memory", |c| anonymous_kb(c) < IDLE_KB_MAX);
}

#[test]
fn without_corosync_and_fencing_resources_stop_only_if_another_node_can_take_over() {
    let Some(c) = cluster_with_agent("alone", 2) else { return };
    c.promote_database();
    for node in NODES {
        c.take(node, "calls");
    }
    std::thread::scope(|scope| {
        for node in NODES {
            scope.spawn(|| c.ok(node, LOSE_COROSYNC));
        }
    });
    for node in NODES {
        c.until("Pacemaker has exited", |c| {
            c.run(node, "grep 'without being monitored' /var/log/pacemaker/pacemaker.log").0 == 0
        });
    }
    for node in NODES {
        c.ok(node, "mv /run/corosync.conf /etc/corosync/; systemctl start corosync pacemaker");
    }
    c.settle_on_all();
    for node in NODES {
        c.await_monitor(node);
        assert_eq!(c.take(node, "calls"), [""; 0], "{}", c.state());
    }

    // The demote and the stop both call cluster tools, and fail if those do.
    c.ok("nodo1", LOSE_COROSYNC);
    c.until("it is stopped", |c| !c.exists("nodo1", "on.db"));
    assert_eq!(c.take("nodo1", "calls"), ["db demote", "db stop"], "{}", c.state());
    assert!(!c.exists("nodo1", "promoted.db"));
    c.until("the other instance is promoted", |c| c.exists("nodo2", "promoted.db"));
}

#[test]
fn an_upstream_dc_does_not_notice_a_crash_of_the_controller() {
    const UPSTREAM: &str = "/usr/sbin/pacemakerd";
    if !test_support::has_upstream(&[UPSTREAM]) {
        return;
    }
    let Some(c) = cluster_with_agent("upstream-dc", 2) else { return };
    // Only the copy of the CIB on nodo2 gets the short dc-deadtime.
    c.ok("nodo1", "pcs cluster stop --force");
    c.ok("nodo2", "pcs property set dc-deadtime=1s; pcs cluster stop --force");
    // With every configured node present, a joining node waits only briefly for a DC before it calls an election, which it
    // would win by its feature set. With a node absent, it waits for dc-deadtime.
    let absent = r"nodelist {\n node {\n ring0_addr: 172.31.0.13\n name: absent\n nodeid: 3\n }";
    for node in NODES {
        c.ok(node, &format!("sed -i '/two_node/d; s/^nodelist {{/{absent}/' /etc/corosync/corosync.conf"));
    }
    c.ok("nodo1", "systemctl start corosync");
    c.ok("nodo2", &format!("systemctl start corosync; (setsid {UPSTREAM} -f >/run/pacemakerd.out 2>&1 &)"));
    c.until("upstream is the DC", |c| c.run("nodo2", "crm_mon -1").1.contains("Current DC: nodo2"));
    c.ok("nodo2", "crm_attribute --name dc-deadtime --update 20s");
    c.ok("nodo1", "systemctl start pacemaker");
    c.all_online();
    c.promote_database();
    assert_eq!(c.dc(), "nodo2", "{}", c.run("nodo2", "grep -i 'elect\\|replac' /var/log/pacemaker/*.log").1);
    let members = "corosync-cpgtool | sed -n '/^crmd/,/^[a-z]/p' | grep -c 172.31.0.11";
    c.until("the supervisor is in the process group", |c| c.run("nodo1", members).1.trim() == "2");
    for node in NODES {
        c.take(node, "calls");
    }
    c.crash("nodo1", "pacemaker-controld");
    c.settle_on_all();
    c.await_monitor("nodo1");
    c.settle_on_all();
    for node in NODES {
        assert_eq!(c.take(node, "calls"), [""; 0], "{}", c.state());
    }
}

#[test]
fn a_wait_for_the_cluster_outlasts_the_loss_of_the_dc() {
    let Some(c) = cluster("wait-dc", 2) else { return };
    c.shorten_detection();
    c.settle_on_all();
    let dc = c.dc();
    let other = if dc == "nodo1" { "nodo2" } else { "nodo1" };
    c.change("nodo1", &format!("pcs constraint location CLUSTER_IP prefers {dc}.example.com"));

    c.lab.cut(&dc).unwrap();
    c.ok(other, "crm_resource --wait --timeout=120s");

    assert!(c.has_address(other), "{}", c.state());
}
