//! An address that follows a role, and the commands on gaining and losing it.

use super::{PATIENT, await_listed, await_on, on_both};
use crate::common::cluster_over;

const IP: &str = "172.31.0.101";

#[test]
fn commands_neither_delay_the_address_nor_run_when_they_are_removed() {
    let Some(c) = cluster_over("vip-hooks", 2, PATIENT) else { return };
    let add =
        format!("relevo vip add {IP} --yes --require 'test -e /run/primary' --interval 250ms --timeout 20s");
    let switch = |from: &str, to: &str| {
        c.ok(from, "rm /run/primary");
        c.ok(to, "touch /run/primary");
        await_on(&c, IP, to);
    };
    on_both(&c, "echo 'echo $1 >>/run/calls; while test -e /run/slow; do sleep 0.2; done' >/run/hook");
    c.ok("nodo1", "touch /run/primary");
    c.ok(
        "nodo1",
        &format!("{add} --on-gain 'sh /run/hook gain' --on-loss 'sh /run/hook loss' --hook-timeout 600"),
    );
    c.until("the replica's failing check is no problem", |c| c.run("nodo1", "relevo status --check").0 == 0);

    c.ok("nodo1", "touch /run/slow");
    switch("nodo1", "nodo2");
    switch("nodo2", "nodo1");
    c.ok("nodo1", "rm /run/slow");
    c.until("the hook has followed", |c| c.ok("nodo1", "cat /run/calls") == "gain\nloss\ngain\n");

    c.ok("nodo1", &add);
    assert_eq!(c.ok("nodo1", "cat /run/calls"), "gain\nloss\ngain\n");
    c.ok("nodo2", "test ! -e /run/calls");
}

#[test]
fn a_failing_gain_is_repeated_then_moves_the_address_and_is_followed_by_the_loss() {
    let Some(c) = cluster_over("vip-gain", 2, PATIENT) else { return };
    on_both(&c, "echo 'echo $1 >>/run/calls; test $1 = loss || cat /run/token' >/run/hook");
    c.ok("nodo1", "touch /run/token");
    c.ok("nodo1", &format!("relevo vip add {IP} --yes && relevo vip move vip nodo2"));
    c.ok(
        "nodo1",
        &format!("relevo vip add {IP} --yes --on-gain 'sh /run/hook gain' --on-loss 'sh /run/hook loss'"),
    );

    await_on(&c, IP, "nodo1");
    await_listed(&c, "/run/token: No such file", 1);
    assert!(c.ok("nodo2", "cat /run/calls").ends_with("gain\ngain\nloss\n"));
    c.ok("nodo2", "grep 'relevo-vip.*/run/token: No such file' /var/log/pacemaker/pacemaker.log");

    c.ok("nodo2", "touch /run/token && pcs node standby nodo1.example.com");
    c.until("the last node tries again", |c| c.ok("nodo2", "cat /run/calls").ends_with("loss\ngain\n"));
    await_listed(&c, "No such file", 0);
}

#[test]
fn each_node_runs_the_command_for_its_role_without_waiting() {
    let Some(c) = cluster_over("vip-roles", 2, PATIENT) else { return };
    on_both(
        &c,
        "echo 'echo $1 >>/run/calls; while test -e /run/slow; do sleep 0.2; done; exit 1' >/run/hook",
    );
    let add = format!("relevo vip add {IP} --yes");
    let options =
        ["master", "backup", "stop"].map(|role| format!("--notify-{role} 'sh /run/hook {role}'")).join(" ");
    let await_calls = |node: &str, calls: &str| {
        c.until(&format!("{node} has run: {calls}"), |c| c.run(node, "xargs </run/calls").1.trim() == calls);
    };

    c.ok("nodo1", &format!("{add} && relevo vip move vip nodo1 && {add} {options}"));
    await_calls("nodo1", "master");
    await_calls("nodo2", "backup");

    c.ok("nodo1", "touch /run/slow && relevo vip move vip nodo2");
    await_calls("nodo2", "backup master");
    await_calls("nodo1", "master backup");
    c.ok("nodo2", "pcs cluster stop --force");
    await_calls("nodo1", "master backup master");
    c.ok("nodo2", "pcs cluster start --wait=90");
    await_calls("nodo2", "backup master backup stop backup");

    c.ok("nodo1", &format!("rm /run/slow && {add} {options} --hook-timeout 30 && {add}"));
    await_calls("nodo1", "master backup master");
    await_calls("nodo2", "backup master backup stop backup");
}

#[test]
fn the_imported_scripts_of_one_role_do_not_wait_for_each_other() {
    const FILE: &str = r#"vrrp_instance front {
        interface eth0
        virtual_ipaddress { 172.31.0.101 }
        notify_backup "/bin/sh -c 'until test -e /run/second; do sleep 0.2; done; exit 7'" root
        notify "/bin/sh -c 'touch /run/second'" root
    }"#;
    let Some(c) = cluster_over("vip-together", 2, PATIENT) else { return };
    c.ok(
        "nodo1",
        &format!("cat >/run/k.conf <<'END'\n{FILE}\nEND\nrelevo vip import /run/k.conf --apply --yes"),
    );

    c.until("the failure of the first script is logged", |c| {
        super::NODES.iter().any(|node| {
            c.run(node, "grep 'has failed.*exit status 7' /var/log/pacemaker/pacemaker.log").0 == 0
        })
    });
}
