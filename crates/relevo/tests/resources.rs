//! Reconfiguring active resources and addresses, and the environment that agents receive. Each test has its own lab, and is
//! skipped if namespaces cannot be created.

use std::time::Duration;

use crate::common::{Cluster, cluster, cluster_with_own_agents};

const LOG: &str = "/var/log/pacemaker/pacemaker.log";

impl Cluster {
    fn has_failures(&self) -> bool {
        let status = self.status();
        status.contains("Failed Resource Actions")
            || status.contains("fail-count")
            || status.contains("FAILED")
    }

    /// All addresses of all nodes.
    fn addresses(&self) -> String {
        self.everywhere("ip -o addr show")
    }

    fn has(&self, address: &str) -> bool {
        self.addresses().contains(&format!(" {address}/"))
    }
}

/// Some tests need the packaged agent scripts.
fn is_installed(agent: &str) -> bool {
    test_support::has_upstream(&[&format!("/usr/lib/ocf/resource.d/{agent}")])
}

/// An address that is changed or deleted in the configuration is removed from the interface, even if Pacemaker has restarted
/// meanwhile or the resource is no longer configured.
#[test]
fn a_stop_uses_the_parameters_of_the_start() {
    let Some(c) = cluster("stopped", 2) else { return };
    c.ok("nodo1", "pcs resource update CLUSTER_IP ip=172.31.0.101");
    c.until("the new address is there and the old one gone", |c| {
        c.has("172.31.0.101") && !c.has("172.31.0.100")
    });

    c.everywhere("kill -9 $(systemctl status pacemaker | sed -n 's/.*Main PID: \\([0-9]*\\).*/\\1/p')");
    c.until("the managers are back", |c| c.run("nodo1", "timeout 2 crmadmin -S nodo2.example.com").0 == 0);
    c.all_online();
    assert!(c.has("172.31.0.101"), "a crash of the managers stops nothing\n{}", c.state());
    c.ok("nodo1", "pcs resource update CLUSTER_IP ip=172.31.0.102");
    c.until("the next one is there, and only that", |c| c.has("172.31.0.102") && !c.has("172.31.0.101"));

    c.ok("nodo1", "pcs resource delete CLUSTER_IP --force");
    c.until("it is deleted with its address", |c| !c.has("172.31.0.102"));

    // Installs a configuration without the resource.
    c.ok("nodo1", "cibadmin -Q > /run/without.xml");
    c.ok("nodo1", "pcs resource create late ocf:heartbeat:IPaddr2 ip=172.31.0.103 cidr_netmask=16 op monitor interval=60s");
    c.until("it runs", |c| c.has("172.31.0.103"));
    c.ok("nodo1", "sed -i '1s/admin_epoch=\"[0-9]*\"/admin_epoch=\"7\"/' /run/without.xml");
    c.ok("nodo1", "cibadmin --replace --xml-file /run/without.xml");
    c.until("what nobody knows of is stopped", |c| !c.has("172.31.0.103"));
    assert!(!c.has_failures(), "{}", c.status());
}

/// A mount point that is left behind would let two nodes mount one disk.
#[test]
fn the_old_mount_point_is_unmounted_after_a_change() {
    if !is_installed("heartbeat/Filesystem") {
        return;
    }
    let Some(c) = cluster("mounted", 2) else { return };
    // The agent tries to load a module even for a built-in file system.
    c.everywhere("mkdir /run/a /run/b; ln -s /bin/true /run/relevo/bin/modprobe");
    c.ok(
        "nodo1",
        "pcs resource create fs ocf:heartbeat:Filesystem device=tmpfs directory=/run/a fstype=tmpfs",
    );
    c.until("it is mounted", |c| c.everywhere("cat /proc/mounts").contains(" /run/a "));
    c.ok("nodo1", "pcs resource update fs directory=/run/b");
    c.until("it is mounted elsewhere, and only there", |c| {
        let mounts = c.everywhere("cat /proc/mounts");
        mounts.contains(" /run/b ") && !mounts.contains(" /run/a ")
    });
}

/// Option names appear in messages between nodes, but not every name is a valid XML attribute name.
#[test]
fn any_option_name_is_handled() {
    let Some(c) = cluster("odd", 2) else { return };
    c.ok("nodo1", "pcs resource create w1 ocf:pacemaker:Dummy 'my option=x' 'a/b=x' 'a@b=x' --force");
    c.ok("nodo1", "pcs resource op defaults update '$id=x'");
    c.ok("nodo1", "pcs resource create good ocf:pacemaker:Dummy");
    c.until("all run", |c| c.status().matches("Started").count() == 3);
    c.ok("nodo1", "pcs node standby nodo1.example.com");
    c.until("all have moved", |c| c.status().matches("Started nodo2").count() == 3);
    assert!(!c.has_failures(), "{}", c.status());
}

/// A monitor that is running when its resource stops does not count as failed and does not delay the stop.
#[test]
fn a_resource_stops_while_its_monitor_runs() {
    if !is_installed("heartbeat/Delay") {
        return;
    }
    let Some(c) = cluster("delayed", 2) else { return };
    c.ok(
        "nodo1",
        "pcs resource create slow ocf:heartbeat:Delay startdelay=0 stopdelay=0 mondelay=3 op monitor interval=1s timeout=60s",
    );
    for _ in 0..3 {
        c.until("it runs", |c| c.status().contains("slow\t(ocf:heartbeat:Delay):\t Started"));
        // The monitor is running for three seconds out of four.
        std::thread::sleep(Duration::from_millis(1_500));
        c.ok("nodo1", "pcs resource disable slow");
        c.until("it is stopped", |c| {
            c.status().contains("slow\t(ocf:heartbeat:Delay):\t Stopped (disabled)")
        });
        c.settle();
        assert!(!c.has_failures(), "{}", c.status());
        c.ok("nodo1", "pcs resource enable slow");
    }
}

/// The agent of `name`, with the environment of each call in `/run/env`.
fn with_environment(name: &str, more: &str) -> String {
    format!("pcs resource create {name} ocf:pacemaker:Dummy envfile=/run/env {more}")
}

#[test]
fn agent_environment_and_output() {
    if !is_installed("pacemaker/Dummy") {
        return;
    }
    let Some(c) = cluster("told", 2) else { return };
    const SECRETS: &str = "/var/lib/pacemaker/lrm/secrets/db";
    c.everywhere(&format!(
        "mkdir -p {SECRETS}; printf geheim > {SECRETS}/passwd; printf geheim | md5sum | cut -c1-32 > {SECRETS}/passwd.sign"
    ));
    c.ok("nodo1", &with_environment("db", "passwd=lrm:// op monitor interval=1s OCF_CHECK_LEVEL=30"));
    c.until("the monitor fails", |c| c.status().contains("hyperdrive quota reached"));
    let environment = c.everywhere("cat /run/env");
    assert!(environment.contains("\nOCF_RESKEY_passwd=geheim\n"), "{environment}");
    assert!(environment.contains("\nOCF_CHECK_LEVEL=30\n"), "{environment}");
    assert!(environment.contains("\nLC_ALL=C\n"), "{environment}");
    assert!(!environment.contains("NOTIFY_SOCKET="), "{environment}");

    // What the agent has logged, and what it has written to standard error.
    let log = c.everywhere(&format!("cat {LOG}"));
    assert!(log.contains("error output [ ocf-exit-reason:hyperdrive quota reached ]"), "{log}");
    c.ok("nodo1", "pcs resource update db op monitor interval=1s OCF_CHECK_LEVEL=0");
    c.ok("nodo1", "pcs resource cleanup db");
    // A recovery that is still in progress would start the resource with the new value, and leave nothing to reload.
    c.settle();
    c.ok("nodo1", "pcs resource update db fake=other");
    c.until("it is reloaded", |c| {
        c.everywhere(&format!("cat {LOG}")).contains("ERROR: Reloading db (agent)")
    });
    c.ok("nodo1", "stat -c '%U:%G %a' /var/log/pacemaker/pacemaker.log | grep -x 'hacluster:haclient 660'");
}

/// Changing a reloadable parameter does not stop the resource, and its monitor continues.
#[test]
fn a_reloadable_parameter_restarts_nothing() {
    let Some(c) = cluster("reloaded", 2) else { return };
    let stops = |c: &Cluster, name: &str| {
        c.everywhere(&format!("grep -c 'Result of stop operation for {name} ' {LOG}"))
    };
    c.ok("nodo1", "pcs resource create quick ocf:pacemaker:Dummy op monitor interval=1s");
    c.until("it runs", |c| c.status().matches("Started").count() == 2);
    c.ok("nodo1", "pcs resource update quick fake=other");
    c.until("it is reloaded", |c| {
        c.everywhere(&format!("cat {LOG}")).contains("Result of reload-agent operation for quick on")
    });
    assert_eq!(stops(&c, "quick"), "0\n0\n", "{}", c.state());
    // OCF 1.0 agents use a different name for the reload action; test a built-in agent and a script.
    for (name, agent, before, after) in [
        ("old", "heartbeat/Dummy", "", "fake=other"),
        ("script", "heartbeat/Route", "destination=10.99.0.0/16 device=eth0", "family=ip4"),
    ] {
        if agent.ends_with("Route") && !is_installed(agent) {
            continue;
        }
        let kind = agent.replace('/', ":");
        c.ok("nodo1", &format!("pcs resource create {name} ocf:{kind} {before}"));
        c.until("it runs", |c| c.status().contains(&format!("{name}\t(ocf:{kind}):\t Started")));
        c.ok("nodo1", &format!("pcs resource update {name} {after}"));
        c.until("it is reloaded", |c| {
            c.everywhere(&format!("cat {LOG}")).contains(&format!("Result of reload operation for {name} on"))
        });
        assert_eq!((stops(&c, name), c.has_failures()), ("0\n0\n".into(), false), "{}", c.state());
    }
    c.everywhere("rm -f /run/Dummy-quick.state");
    c.until("the monitor has noticed", |c| c.status().contains("quick: migration-threshold"));
    // The state file's location is not reloadable.
    c.ok("nodo1", "pcs resource update quick state=/run/elsewhere");
    c.until("it is started anew", |c| c.everywhere("ls /run").contains("elsewhere"));
}

/// `crm_resource --cleanup` clears only the named operation of the named resource; `--refresh` reprobes on all nodes.
#[test]
fn only_the_named_failures_are_cleaned_up() {
    let Some(c) = cluster("forgotten", 2) else { return };
    c.ok("nodo1", "pcs resource create A ocf:heartbeat:Dummy --group all");
    c.ok("nodo1", "pcs resource create B ocf:heartbeat:Dummy --group all");
    let settle = |c: &Cluster| {
        c.settle();
        c.until("they run", |c| c.status().matches("Started").count() == 3);
    };
    let fail = |c: &Cluster| {
        // A cleanup erases the history, so a running resource has no known node until its probe returns.
        settle(c);

        for id in ["A", "B"] {
            let place = c.ok("nodo1", &format!("crm_resource --locate -r {id}"));
            let (_, node) = place.trim().split_once("is running on: ").expect(&place);
            let count = |c: &Cluster| c.ok("nodo1", &format!("crm_failcount --query -r {id} -N {node}"));
            let before = count(c);

            c.ok("nodo1", &format!("crm_resource --fail -r {id} -N {node}"));
            c.until("it counts", |c| count(c) != before);
            settle(c);
        }
    };
    let failed = |c: &Cluster| {
        let status = c.status();
        ["A", "B"].map(|id| {
            (
                status.contains(&format!("* {id}: migration-threshold")),
                status.contains(&format!("* {id} asyncmon on")),
            )
        })
    };
    let (yes, no) = ((true, true), (false, false));
    fail(&c);
    for other in ["monitor", "asyncmon --interval 10s", "monitor --interval 10s"] {
        c.ok("nodo1", &format!("crm_resource --cleanup -r A --operation {other}"));
        assert_eq!(failed(&c), [yes, yes], "{other}");
    }
    c.ok("nodo1", "crm_resource --cleanup -r A --operation asyncmon --force");
    c.until("A is forgotten alone", |c| failed(c) == [no, yes]);
    fail(&c);
    c.ok("nodo1", "pcs resource cleanup A operation=monitor interval=10s");
    assert_eq!(failed(&c), [yes, yes]);
    c.ok("nodo1", "pcs resource cleanup A operation=asyncmon --strict");
    c.until("the same with pcs", |c| failed(c) == [no, yes]);
    fail(&c);
    c.ok("nodo1", "crm_resource --cleanup -r A");
    c.until("a part stands for its group", |c| failed(c) == [no, no]);
    fail(&c);
    let looks = |c: &Cluster| {
        let of = |node| c.run(node, &format!("grep -c 'Result of probe operation for A on' {LOG}")).1;
        [of("nodo1"), of("nodo2")]
    };
    let before = looks(&c);
    c.ok("nodo1", "crm_resource --refresh");
    c.until("nothing has failed", |c| failed(c) == [no, no]);
    c.until("both nodes have looked anew", |c| looks(c).iter().zip(&before).all(|(now, old)| now != old));
    assert_eq!(c.run("nodo1", "crm_resource --cleanup -r A --interval 10s").0, 64);

    // Fail counts under an instance name, and those without any history, are cleared too.
    let has = |c: &Cluster, text: &str| c.ok("nodo1", "cibadmin -Q -o status").contains(text);
    c.ok("nodo1", "pcs resource create U ocf:pacemaker:Dummy clone meta globally-unique=true --wait");
    let place = c.ok("nodo1", "crm_resource --locate -r U:1");
    let node = place.trim().rsplit(' ').next().unwrap();
    for (name, line) in [("U:1", "pcs resource cleanup U-clone"), ("gone", "pcs resource cleanup")] {
        c.ok("nodo1", &format!("attrd_updater -N {node} -n 'fail-count-{name}#start_0' -U 1"));
        c.until("it counts", |c| has(c, &format!("fail-count-{name}#")));
        c.ok("nodo1", line);
        c.until(line, |c| !has(c, &format!("fail-count-{name}#")));
    }
    // A resource that was deleted while active is known only from its history.
    c.ok("nodo1", "pcs property set maintenance-mode=true && pcs resource delete B --force");
    assert!(c.ok("nodo1", "pcs resource refresh B").contains("Cleaned up B on"));
    let looks_again = format!("grep -q 'B was started on this node but is no longer configured' {LOG}");
    c.until("its node looks anew", |c| {
        ["nodo1", "nodo2"].iter().any(|node| c.run(node, &looks_again).0 == 0)
    });
}

/// `crm_simulate` replays the cluster's scheduler input.
#[test]
fn scheduler_inputs_are_saved() {
    const INPUTS: &str = "/var/lib/pacemaker/pengine";
    let Some(c) = cluster("inputs", 2) else { return };
    c.ok("nodo1", "pcs property set pe-input-series-max=3");
    for value in 0..5 {
        c.ok("nodo1", &format!("pcs resource defaults update resource-stickiness={value}"));
        c.settle();
    }
    c.ok("nodo1", "pcs resource create D ocf:pacemaker:Dummy");
    c.until("it runs", |c| c.status().matches("Started").count() == 2);
    let dc = c.ok("nodo1", "crmadmin -D");
    let dc = if dc.contains("nodo1") { "nodo1" } else { "nodo2" };
    let files = c.ok(dc, &format!("ls {INPUTS}"));
    assert!(files.contains("pe-input-2.bz2") && !files.contains("pe-input-3.bz2"), "{files}");
    let named = format!("grep -o 'saving inputs in .*pe-input-[0-9]*.bz2' {LOG} | sed 's/.* //' | tail -n 3");
    let replayed = c.ok(dc, &format!("for f in $({named}); do crm_simulate -S -x $f || exit; done"));
    assert!(replayed.contains("Resource action: D               start on"), "{replayed}");
}

/// An unsupported resource fails to start, with a reason. It never fails to stop, which would get the node fenced.
#[test]
fn an_impossible_start_fails_with_a_reason() {
    let Some(c) = cluster("refused", 2) else { return };
    for (name, create, reason) in [
        (
            "far",
            "pcs resource create far ocf:pacemaker:remote server=172.31.0.77 port=x --force",
            "port=x is not a number",
        ),
        (
            "own",
            "pcs resource create own ocf:heartbeat:IPaddr2 ip=172.31.0.11",
            "the address of node nodo1.example.com",
        ),
    ] {
        c.ok("nodo1", create);
        c.until("it says why", |c| c.status().contains(reason));
        c.until("it is stopped", |c| {
            c.status().lines().any(|line| line.contains(name) && line.contains("Stopped"))
        });
        c.ok(
            "nodo1",
            &format!("timeout {} pcs resource delete {name}", crate::common::WAIT_TIMEOUT.as_secs()),
        );
    }
    assert!(c.has("172.31.0.11"), "the node keeps its own address");
    c.all_online();
}

#[test]
fn a_live_migration_without_a_stop() {
    let Some(c) = cluster("migrated", 2) else { return };
    for agent in ["pacemaker", "heartbeat"] {
        let create = format!(
            "pcs resource create v1 ocf:{agent}:Dummy op monitor interval=1s meta allow-migrate=true"
        );
        c.ok("nodo1", &create);
        let runs_on = |c: &Cluster| c.status().lines().find(|line| line.contains("v1\t")).map(str::to_string);
        c.until("it runs", |c| runs_on(c).is_some_and(|line| line.contains("Started")));
        let before = runs_on(&c);
        c.ok("nodo1", "crm_resource --move -r v1");
        c.until("it has moved", |c| {
            runs_on(c) != before && runs_on(c).is_some_and(|line| line.contains("Started"))
        });
        c.settle();
        assert!(!c.has_failures(), "{}", c.status());
        c.ok("nodo1", "pcs resource delete v1");
    }
}

/// The cluster controls a unit while it runs: systemd neither restarts it nor stops it before the cluster does.
#[test]
fn a_unit_of_systemd() {
    if !test_support::has_upstream(&["/lib/systemd/system/pcsd.service"]) {
        return;
    }
    const DROP_IN: &str = "/run/systemd/system/pcsd.service.d/50-pacemaker.conf";
    let Some(c) = cluster("unit", 2) else { return };
    // Make the host look booted with systemd; the cluster starts its units itself.
    c.everywhere("mkdir -p /run/systemd/system; systemctl stop pcsd");
    c.ok("nodo1", "pcs resource create web systemd:pcsd op monitor interval=1s");
    c.until("it runs", |c| c.status().contains("web\t(systemd:pcsd):\t Started"));
    let text = c.everywhere(&format!("cat {DROP_IN}"));
    assert!(text.contains("Before=pacemaker.service") && text.contains("Restart=no"), "{text}");
    c.ok("nodo1", "pcs resource disable web");
    c.until("it is stopped", |c| c.everywhere("systemctl is-active pcsd").contains("inactive"));
    assert!(!c.everywhere(&format!("ls {DROP_IN}")).starts_with(DROP_IN));
    assert!(!c.has_failures(), "{}", c.status());
}

/// The file is mounted over the host's own, which other hosts share.
#[test]
fn pacemaker_settings_are_honoured() {
    if !test_support::has_upstream(&["/etc/default/pacemaker"]) {
        return;
    }
    let Some(c) = cluster("settings", 2) else { return };
    c.ok(
        "nodo2",
        "printf 'PCMK_node_start_state=standby\\nPCMK_logfile=/run/other.log\\nPCMK_ipc_type=socket\\n\
         PCMK_debug=pacemaker-controld\\n' > /run/settings; \
         mount --bind /run/settings /etc/default/pacemaker && systemctl restart pacemaker",
    );
    c.until("it joins in standby", |c| c.status().contains("Node nodo2.example.com: standby"));
    let log = c.ok("nodo2", "cat /run/other.log");
    assert!(log.contains("PCMK_ipc_type has no effect in Relevo"), "{log}");
    let debugged: Vec<&str> = log.lines().filter(|line| line.contains("] debug: ")).collect();
    assert!(debugged.iter().any(|line| line.contains("join_")), "no word of the join: {log}");
    assert!(debugged.iter().all(|line| line.contains(" pacemaker-controld")), "{debugged:?}");
}

#[test]
fn pacemakerd_is_stopped_and_started_by_its_options() {
    let Some(c) = cluster("options", 2) else { return };
    c.ok("nodo2", "pacemakerd --shutdown");
    assert_eq!(
        c.ok("nodo2", "pacemakerd -S 2>&1; echo $?"),
        "pacemakerd: Pacemaker is not running on this node\n102\n"
    );
    c.until("the other node knows", |c| c.status().contains("OFFLINE: [ nodo2.example.com ]"));
    c.ok("nodo2", "pacemakerd --standby >/dev/null 2>&1 &");
    c.until("it joins in standby", |c| c.status().contains("Node nodo2.example.com: standby"));
}

/// A start continues across a Pacemaker restart. The resource must not be considered stopped meanwhile, or it would run
/// twice.
#[test]
fn a_start_that_outlives_pacemakerd_is_waited_for() {
    let Some(c) = cluster_with_own_agents("outlived", 2) else { return };
    let script = "#!/bin/sh\ncase $1 in start) sleep 5; touch /run/runs;; stop) rm -f /run/runs;; \
        monitor) test -e /run/runs || exit 7;; esac\n";
    c.everywhere(&format!("printf '%s' '{script}' > /run/ocf/slow; chmod 755 /run/ocf/slow"));
    c.ok("nodo1", "pcs resource create r ocf:heartbeat:slow --force; pcs constraint location r prefers nodo1.example.com");
    c.until("it starts", |c| c.run("nodo1", "ps ax").1.contains("heartbeat/slow start"));
    c.ok("nodo1", "crm_resource --ban -r r --node nodo1.example.com");
    c.ok("nodo1", "kill -9 $(systemctl status pacemaker | sed -n 's/.*Main PID: \\([0-9]*\\).*/\\1/p')");
    c.until("it runs on the other node", |c| c.run("nodo2", "ls /run/runs").0 == 0);
    // Longer than the first start could take.
    std::thread::sleep(Duration::from_secs(2));
    assert_ne!(c.run("nodo1", "ls /run/runs").0, 0, "it runs twice\n{}", c.status());
}

/// Fails an action while `/run/rc.RESOURCE.ACTION` holds an exit status, and logs each notification.
const SCRIPTED: &str = r#"#!/bin/sh
name=$OCF_RESOURCE_INSTANCE
[ $1 != notify ] || echo $OCF_RESKEY_CRM_meta_notify_type-$OCF_RESKEY_CRM_meta_notify_operation >>/run/told
! read status 2>/dev/null </run/rc.$name.$1 || exit $status
case $1 in
start | migrate_from) touch /run/on.$name ;;
stop | migrate_to) rm -f /run/on.$name ;;
monitor) test -e /run/on.$name || exit 7 ;;
esac"#;

/// As in Pacemaker 2.1.5 with the same agent, these results move nothing and do not count as failures on any node.
#[test]
fn not_every_bad_result_is_a_failure() {
    let Some(c) = cluster_with_own_agents("lenient", 2) else { return };
    c.everywhere(&format!("cat >/run/ocf/odd <<'END'\n{SCRIPTED}\nEND\nchmod 755 /run/ocf/odd"));
    let create = |words: &str| c.change("nodo1", &format!("pcs resource create {words} --force"));
    let runs = |node: &str, name: &str| c.run(node, &format!("test -e /run/on.{name}")).0 == 0;
    c.ok("nodo1", "pcs node standby nodo2.example.com");

    create("weak ocf:heartbeat:odd op monitor interval=200ms meta migration-threshold=1 allow-migrate=true");
    c.ok("nodo1", "echo 190 >/run/rc.weak.monitor");
    c.until("a degraded service is shown", |c| c.status().contains("might fail soon"));
    c.change("nodo1", "rm /run/rc.weak.monitor");
    assert!(runs("nodo1", "weak"), "{}", c.status());

    c.ok("nodo1", "echo 1 >/run/rc.lax.start");
    create(
        "lax ocf:heartbeat:odd --no-default-ops op start on-fail=ignore monitor interval=60s enabled=false",
    );
    assert!(
        c.status().contains("lax start on nodo1") && !c.ok("nodo1", "crm_mon -1rf").contains("fail-count"),
        "{}",
        c.status()
    );
    c.ok("nodo1", "pcs resource delete lax");

    // A failed notification or live migration does not prevent a node from handing over its resources.
    c.ok("nodo1", "pcs node unstandby nodo2.example.com; pcs constraint location weak prefers nodo1.example.com --force");
    create("both ocf:heartbeat:odd clone notify=true");
    c.everywhere("echo 1 | tee /run/rc.both.notify >/run/rc.weak.migrate_to");
    c.ok("nodo1", "pcs node standby nodo1.example.com");
    c.until("all has left", |_| !runs("nodo1", "both") && runs("nodo2", "weak"));
    c.settle();
    assert!(!c.ok("nodo1", "crm_mon -1rf").contains("fail-count"), "{}", c.status());

    // Instances that got a pre-start notification also get the post-start one, even after a failure.
    c.ok("nodo2", "rm /run/told");
    c.ok("nodo1", "echo 1 >/run/rc.both.start; pcs node unstandby nodo1.example.com");
    c.until("the failed start is told", |c| c.run("nodo2", "grep -x post-start /run/told").0 == 0);
}

/// A resource with a broken agent is deleted with its history, so its state is unknown.
#[test]
fn a_deleted_resource_with_a_broken_agent_lets_the_cluster_settle() {
    let Some(c) = cluster_with_own_agents("broken", 2) else { return };
    let script = "#!/bin/sh\\ncase $1 in start) touch /run/on;; stop) rm -f /run/on;; monitor) test -e /run/on || exit 7;; esac\\n";
    let decisions = || -> u32 {
        let all = c.everywhere(&format!("grep -c 'Calculating transition' {LOG}"));
        all.lines().filter_map(|line| line.parse::<u32>().ok()).sum()
    };
    for broken in ["printf '#!/bin/sh\\nexit 2\\n' > /run/ocf/odd", "rm /run/ocf/odd"] {
        c.everywhere(&format!("printf '{script}' > /run/ocf/odd; chmod 755 /run/ocf/odd"));
        c.ok("nodo1", "pcs resource create odd ocf:heartbeat:odd --force --wait=30");
        c.everywhere(broken);
        let before = decisions();
        c.ok("nodo1", "cibadmin --erase --force");
        std::thread::sleep(Duration::from_secs(3));
        let made = decisions() - before;
        assert!(made < 30, "{made} decisions after: {broken}");
    }
}
