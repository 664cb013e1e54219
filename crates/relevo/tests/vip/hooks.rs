//! An address that follows a role, and the commands on gaining and losing it.

use super::{PATIENT, await_on, on_both};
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
