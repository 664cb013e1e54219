//! Planned moves with `--handover`, and the faults that can interrupt them.

use std::process::{Child, Stdio};

use super::*;

/// No test waits for this time to pass.
const LONG: &str = "--handover 5min";

fn begin(c: &Cluster, node: &str, line: &str) -> Child {
    c.lab.command(node, &["sh", "-c", line]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Waits for a command that must succeed, and returns its output.
fn finish(command: Child) -> String {
    let output = command.wait_with_output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{text}");
    text
}

fn serving_with_nginx(name: &str) -> Option<Cluster> {
    if !crate::common::has_nginx() {
        return None;
    }

    let c = serving(name, 2, PATIENT, "")?;
    c.everywhere(
        "mount -t tmpfs conf /etc/nginx && echo 'pid /run/nginx.pid; events {}' >/etc/nginx/nginx.conf",
    );
    c.ok("nodo1", &format!("relevo vip add {IPV4} {IPV6} {LONG} --service nginx --yes"));
    c.until("both nodes are healthy", |c| c.run("nodo1", "relevo vip").1.matches(": healthy").count() == 2);
    Some(c)
}

/// Moves the addresses without waiting for the connections.
fn move_to(c: &Cluster, node: &str) {
    c.ok(node, &format!("pcs resource move vip {node}.example.com"));
    await_holder(c, node);
}

#[test]
fn open_connections_finish_on_the_former_holder() {
    let Some(c) = serving("handover-move", 2, PATIENT, LONG) else { return };
    add_container(&c, "nodo1", 7001);
    let [first, second] = ["nodo1", "nodo2"].map(|node| Server::on(&c, node));
    let mut old = first.connect_both(&c, "host");
    old.push(Server::on(&c, "nodo1/box").connect(&c, "host", IPV4, 7001));
    let mut local = first.connect_both(&c, "nodo1");
    local.extend(first.connect_both(&c, "nodo2"));

    let mut command = begin(&c, "nodo2", "relevo vip move vip nodo2");
    await_holder(&c, "nodo2");
    let new = second.connect_both(&c, "host");
    local.iter().for_each(Link::assert_both_are_told);
    let from_former = second.connect_both(&c, "nodo1");

    for node in ["nodo1", "nodo2"] {
        c.ok(node, "nft list ruleset >/run/saved.nft");
    }
    c.ok("nodo2", "nft flush ruleset");
    old.iter().chain(&new).for_each(Link::assert_alive);
    assert!(!c.ok("nodo2", "relevo doctor || true").contains("also answers"));
    assert!(command.try_wait().unwrap().is_none(), "the command waits");

    drop(old);
    assert!(finish(command).contains("on nodo1.example.com to finish"));
    await_event(&c, "nodo2", &format!("connections to {IPV4} on nodo1.example.com: 2 finished, 2 reset"));
    for node in ["nodo1", "nodo2"] {
        await_no_remains(&c, node);
    }

    // A ruleset that was saved meanwhile does not bring the forwarding back.
    c.ok("nodo2", "nft -f /run/saved.nft || true");
    await_no_remains(&c, "nodo2");
    new.iter().chain(&from_former).for_each(Link::assert_alive);
}

#[test]
fn what_remains_after_the_time_is_reset() {
    let Some(c) = serving("handover-time", 2, PATIENT, "--handover 2s") else { return };
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");

    c.ok("nodo1", "relevo vip move vip nodo2");
    links.iter().for_each(Link::assert_both_are_told);
    await_no_remains(&c, "nodo1");

    assert!(c.ok("nodo1", "relevo vip config").contains("--handover 2s"));
    c.ok("nodo1", &format!("relevo vip add {IPV4} {IPV6} --yes"));
    assert!(!c.ok("nodo1", "cibadmin -Q -o resources").contains("handover"));
}

#[test]
fn a_further_move_keeps_what_it_can_and_resets_the_rest() {
    let Some(c) = serving("handover-again", 3, PATIENT, LONG) else { return };
    let [first, second, third] = ["nodo1", "nodo2", "nodo3"].map(|node| Server::on(&c, node));
    let on_first = first.connect_both(&c, "host");
    move_to(&c, "nodo2");
    let on_second = second.connect_both(&c, "host");

    move_to(&c, "nodo1");
    on_first.iter().chain(&on_second).for_each(Link::assert_alive);

    move_to(&c, "nodo3");
    on_second.iter().for_each(Link::assert_both_are_told);
    on_first.iter().chain(&third.connect_both(&c, "host")).for_each(Link::assert_alive);
}

#[test]
fn a_crash_of_either_controller_ends_in_a_reset() {
    let Some(c) = serving("handover-crash", 2, PATIENT, LONG) else { return };
    for (former, next) in [("nodo1", "nodo2"), ("nodo2", "nodo1")] {
        let links = Server::on(&c, former).connect_both(&c, "host");
        move_to(&c, next);
        links.iter().for_each(Link::assert_alive);

        c.ok("nodo1", "kill -9 $(pgrep -f '[p]acemaker-controld')");
        links.iter().for_each(Link::assert_both_are_told);
        for node in [former, next] {
            await_no_remains(&c, node);
        }
        c.all_online();
        c.settle();
    }
}

#[test]
fn a_failed_check_gets_no_handover() {
    let options = format!("{LONG} --check 'test ! -e /run/sick' --interval 100ms");
    let Some(c) = serving("handover-check", 2, PATIENT, &options) else { return };
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");

    c.ok("nodo1", "touch /run/sick");
    links.iter().for_each(Link::assert_both_are_told);
}

#[test]
fn a_unit_and_its_node_stop_afterwards_but_no_recovery_waits() {
    let Some(c) = serving_with_nginx("handover-unit") else { return };
    c.ok("nodo1", "pcs resource create other ocf:pacemaker:Dummy op monitor interval=1s");
    c.settle();

    let steps =
        [("nodo1", "nodo2", "relevo drain nodo1"), ("nodo2", "nodo1", "pcs cluster stop nodo2.example.com")];
    for (former, next, line) in steps {
        c.until("the address can move", |c| c.run(next, "relevo vip").1.matches(": healthy").count() == 2);
        let links = Server::on(&c, former).connect_both(&c, "host");
        let mut command = begin(&c, next, line);
        await_holder(&c, next);

        let state = "/run/resource-agents/Dummy-other.state /run/Dummy-other.state";
        let is_running = |c: &Cluster| c.run(next, &format!("ls {state} 2>/dev/null | grep -q .")).0 == 0;
        c.until("the other resource has moved", is_running);
        c.ok(next, &format!("rm -f {state}"));
        c.until("the other resource is recovered", is_running);

        links.iter().for_each(Link::assert_alive);
        c.ok(former, "systemctl is-active nginx && crm_node -n");
        assert!(command.try_wait().unwrap().is_none(), "'{line}' waits");

        drop(links);
        finish(command);
        assert_ne!(c.run(former, "systemctl is-active nginx").0, 0);
        if former == "nodo1" {
            c.ok(next, "pcs resource cleanup other && relevo drain nodo1 --undo");
        }
    }
}

#[test]
fn the_failure_of_a_colocated_resource_gets_no_handover() {
    let Some(c) = serving("handover-failure", 2, PATIENT, LONG) else { return };
    c.ok(
        "nodo1",
        "pcs resource create app ocf:pacemaker:Dummy meta migration-threshold=1 target-role=Stopped",
    );
    c.ok("nodo1", "pcs constraint colocation add app with vip && pcs resource enable app --wait");
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");

    c.ok("nodo1", "crm_resource --fail --resource app --node nodo1.example.com");
    links.iter().for_each(Link::assert_both_are_told);
}

#[test]
fn the_recovery_of_the_unit_on_the_new_holder_does_not_wait() {
    let Some(c) = serving_with_nginx("handover-recovery") else { return };
    let _links = Server::on(&c, "nodo1").connect_both(&c, "host");
    c.ok("nodo2", "pcs node standby nodo1.example.com");
    await_holder(&c, "nodo2");

    c.ok("nodo2", "pkill -9 nginx");
    c.until("nginx has ended", |c| c.run("nodo2", "relevo events").1.contains("nginx failed"));
    c.until("nginx runs again", |c| c.run("nodo2", "systemctl is-active nginx").0 == 0);
}

#[test]
fn a_busy_connection_survives_a_move_there_and_back() {
    let Some(c) = serving("handover-busy", 2, PATIENT, LONG) else { return };
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");

    let mut moves =
        begin(&c, "nodo1", "for n in 2 1 2 1; do pcs resource move vip nodo$n.example.com || exit; done");
    while moves.try_wait().unwrap().is_none() {
        links.iter().for_each(Link::assert_alive);
        std::thread::sleep(Duration::from_millis(1));
    }
    finish(moves);
    links.iter().for_each(Link::assert_alive);
}

#[test]
fn an_address_whose_routes_leave_with_it_gets_no_handover() {
    const OWN_NETWORK: &str = "198.51.100.2";
    let Some(c) = serving("handover-routes", 2, PATIENT, "") else { return };
    c.refused(
        &format!("relevo vip add {IPV4} {LONG} --route '203.0.113.0/24 via 172.31.0.1' --yes"),
        "--route",
    );

    let plan = c.ok("nodo1", &format!("relevo vip add {IPV4} {IPV6} {OWN_NETWORK}/29@eth0 {LONG} --yes"));
    assert!(plan.contains("are reset instead"), "{plan}");
    c.ok("host", "ip addr add 198.51.100.1/29 dev eth0");
    let link = Server::on(&c, "nodo1").connect(&c, "host", OWN_NETWORK, PORT);

    move_to(&c, "nodo2");
    link.assert_both_are_told();
}

#[test]
fn a_clone_that_is_ordered_before_the_address_stops_afterwards() {
    let Some(c) = serving("handover-clone", 2, PATIENT, LONG) else { return };
    c.ok(
        "nodo1",
        "pcs resource create web ocf:pacemaker:Dummy state=/run/web.state clone interleave=true --wait",
    );
    c.ok("nodo1", "pcs constraint order web-clone then vip");
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");

    let drain = begin(&c, "nodo2", "relevo drain nodo1");
    await_holder(&c, "nodo2");
    std::thread::sleep(REPORTING_TIME);
    c.ok("nodo1", "test -e /run/web.state");

    drop(links);
    finish(drain);
    c.ok("nodo1", "test ! -e /run/web.state");
}
