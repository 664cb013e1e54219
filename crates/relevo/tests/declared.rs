//! `relevo export` and `relevo apply` on a running cluster.

mod random;

use crate::common::terminal::{IN_SESSION, Session};
use crate::common::{Cluster, cluster, cluster_with_recorder};

const EXTRA: &str = "primitive extra ocf:pacemaker:Dummy params state=/run/extra passwd=@env:WORD
order first Mandatory: extra CLUSTER_IP";

fn shows(c: &Cluster, line: &str, status: i32, parts: &[&str]) {
    let (actual, text) = c.run("nodo1", line);
    assert!(actual == status && parts.iter().all(|part| text.contains(part)), "{line}: {actual}\n{text}");
    assert!(!text.contains("hush"), "{line} shows a secret\n{text}");
}

#[test]
fn a_file_is_planned_applied_and_pruned() {
    let Some(c) = cluster("declared", 1) else { return };
    c.ok("nodo1", &format!("relevo export >/root/base; {{ cat /root/base; echo '{EXTRA}'; }} >/root/more"));
    shows(&c, "relevo apply /root/base --check --prune", 0, &["matches"]);
    shows(&c, "WORD=hush relevo apply /root/more --check", 2, &["+primitive extra", "extra starts"]);

    c.refused("relevo apply /root/more --yes", "@env:WORD");
    c.refused("WORD=hush relevo apply /root/more </dev/null", "--yes");
    for mistake in [
        "node ghost",
        "primitive a NoSuchAgent",
        "primitive a IPaddr2",
        "primitive a IPaddr2 ip=172.31.0.100",
        "xml <group id=\"g\" odd=\"1\"/>",
    ] {
        c.refused(&format!("printf 'property batch-limit=7\\n{mistake}' | relevo apply - --yes"), "line 2: ");
    }

    shows(&c, "WORD=hush relevo apply /root/more --yes --json", 0, &["\"changed\": true"]);
    shows(&c, "WORD=hush relevo apply /root/more --yes --json", 0, &["\"changed\": false"]);
    c.settle();
    c.ok("nodo1", "test -e /run/extra");
    shows(&c, "relevo export", 0, &["@env:RELEVO_SECRET_EXTRA_PASSWD"]);
    shows(&c, "relevo export --secrets /root/s | relevo apply - --check --prune", 0, &["matches"]);
    assert_eq!(c.ok("nodo1", "stat -c %a /root/s/*; cat /root/s/*"), "600\nhush\n");
    c.ok(
        "nodo1",
        r"relevo export --secrets /root/s >/root/all; printf '\357\273\277hush\r\n' | tee /root/s/*",
    );
    shows(&c, "relevo apply /root/all --check", 0, &["matches"]);

    c.ok("nodo1", "pcs resource unmanage extra");
    c.refused("relevo apply /root/base --prune --yes", "unmanaged");
    c.ok("nodo1", "pcs resource manage extra");

    let prune = [&IN_SESSION[..], &["relevo", "apply", "/root/base", "--prune"]].concat();
    let mut session = Session::start(c.lab.command("nodo1", &prune));
    session.expect("to cancel: ");
    c.ok("nodo1", "pcs resource meta extra priority=3");
    assert_eq!(session.send("y\r").expect("extra changed after the plan").finish(), Some(1));
    c.ok("nodo1", "test -e /run/extra");

    let mut session = Session::start(c.lab.command("nodo1", &prune));
    session.expect("CLUSTER_IP restarts").expect("to cancel: ");
    c.ok("nodo1", "pcs node attribute nodo1.example.com rack=2");
    assert_eq!(session.send("y\r").expect("Stopping extra").expect("was applied").finish(), Some(0));
    c.ok("nodo1", "test ! -e /run/extra && relevo export | grep rack=2");
    shows(&c, "relevo apply /root/base --check --prune", 0, &["matches"]);
}

#[test]
fn an_unfinished_prune_restores_the_service() {
    let Some(c) = cluster("unpruned", 1) else { return };
    c.ok("nodo1", "relevo export >/root/base");
    c.change("nodo1", &format!("echo '{EXTRA}' | WORD=hush relevo apply - --yes"));

    for change in ["ocf:heartbeat:Dummy", "ocf:pacemaker:Dummy state=/run/other"] {
        let (_, plan) = c.run("nodo1", &format!("echo primitive extra {change} | relevo apply - --check"));
        assert!(plan.contains("extra restarts") && !plan.contains("stabilize"), "{plan}");
    }

    c.ok("nodo1", "pcs constraint delete first; echo primitive extra ocf:heartbeat:Dummy >/root/other");
    let mut session = Session::start(
        c.lab.command("nodo1", &[&IN_SESSION[..], &["relevo", "apply", "/root/other"]].concat()),
    );
    session.expect("to cancel: ");
    c.ok("nodo1", "pcs constraint order extra then CLUSTER_IP");
    assert_eq!(session.send("y\r").expect("CLUSTER_IP restarts").finish(), Some(1));

    // The stop lasts for as long as /run/hold exists.
    let script = r"#!/bin/sh\ncase $1 in start) touch /run/held;; status) test -e /run/held || exit 3;;\nstop) while test -e /run/hold; do sleep 0.1; done; rm -f /run/held;; esac\n";
    // A lab host shares this directory with the machine.
    c.ok("nodo1", "mkdir -p /etc/init.d && mount -t tmpfs none /etc/init.d");
    c.ok("nodo1", &format!("printf '{script}' | install -D /dev/stdin /etc/init.d/held"));
    let held = "primitive held lsb:held op stop timeout=120\norder held-first Mandatory: held extra";
    c.change("nodo1", &format!("echo '{held}' | relevo apply - --yes --force"));
    let assert_restored = || {
        c.change("nodo1", "rm /run/hold");
        c.ok("nodo1", "test -e /run/held -a -e /run/extra");
    };

    shows(&c, "touch /run/hold; relevo apply /root/base --prune --yes --timeout 1", 1, &["have not stopped"]);
    assert_restored();

    c.ok("nodo1", "touch /run/hold");
    let prune = [&IN_SESSION[..], &["relevo", "apply", "/root/base", "--prune", "--yes"]].concat();
    let mut session = Session::start(c.lab.command("nodo1", &prune));
    session.expect("Stopping").send("\x03").expect("interrupted");
    assert_restored();

    c.ok(
        "nodo1",
        "touch /run/hold; nohup relevo apply /root/base --prune --yes >/run/out 2>&1 & \
         timeout 60 sh -c 'until grep -q Stopping /run/out; do sleep 0.1; done'; kill -HUP $!; rm /run/hold; wait $!",
    );
    shows(&c, "relevo apply /root/base --check --prune", 0, &["matches"]);
}

#[test]
fn a_primitive_runs_after_its_bundle_is_pruned() {
    let Some(c) = cluster("unbundled", 1) else { return };
    c.ok(
        "nodo1",
        "{ relevo export; echo primitive inner ocf:pacemaker:Dummy state=/run/inner; } >/root/base",
    );
    c.ok(
        "nodo1",
        "set -e; pcs cluster cib /run/f; pcs -f /run/f resource create extra ocf:pacemaker:Dummy; \
         pcs -f /run/f resource bundle create box container podman image=none network control-port=3121; \
         pcs -f /run/f resource create inner ocf:pacemaker:Dummy state=/run/inner bundle box; \
         pcs -f /run/f constraint location add off box nodo1.example.com -- -INFINITY resource-discovery=never; \
         pcs cluster cib-push /run/f --config --wait=60",
    );

    shows(&c, "relevo apply /root/base --prune --yes", 0, &["inner starts", "Stopping", "was applied"]);
    c.settle();
    c.ok("nodo1", "test -e /run/inner");
}

#[test]
fn the_result_is_verified() {
    let Some(c) = cluster_with_recorder("verified") else { return };
    let apply =
        |value: &str| format!("echo primitive app Recorder hard={value} | WORD=badhush relevo apply - --yes");
    shows(
        &c,
        &apply("1"),
        0,
        &["app starts", "The cluster is ok", "does not define them: property stonith-enabled"],
    );
    shows(
        &c,
        &apply("@env:WORD"),
        1,
        &["line 1: app: Validation", "The cluster is down", "not reached the planned state"],
    );
    shows(&c, "relevo export", 0, &["@env:RELEVO_SECRET_APP_HARD"]);
    shows(&c, &apply("2"), 0, &["app starts", "The cluster is ok"]);
}

#[test]
fn a_plan_follows_the_attributes_of_agents() {
    const RULE: &str = "location connected app rule -inf: not_defined pingd";
    const PING: &str = "primitive gateway ocf:pacemaker:ping host_list=127.0.0.1 attempts=1 dampen=0\nclone gateways gateway";
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/pacemaker/ping"]) {
        return;
    }
    let Some(c) = cluster("attributes", 1) else { return };
    c.ok("nodo1", "{ relevo export; echo primitive app ocf:pacemaker:Dummy state=/run/app; } >/root/base");
    let apply = |more: &str| format!("echo '{more}' | cat /root/base - | relevo apply - --prune --yes");

    let slow = "primitive slow ocf:pacemaker:Dummy op_sleep=2";
    shows(
        &c,
        &apply(&format!("{PING}\n{RULE}\n{slow}")),
        0,
        &["app starts", "which gateway has yet to write"],
    );
    shows(&c, &(apply(RULE) + " --check"), 2, &["app stops"]);

    c.ok("nodo1", "test -e /run/app && echo original >/run/app");
    shows(&c, &apply(""), 0, &["gateway stops", "Stopping slow\n"]);
    c.ok("nodo1", "grep original /run/app && ! crm_mon -1A | grep -e pingd -e gateway");
}
