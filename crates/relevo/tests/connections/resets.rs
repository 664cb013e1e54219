//! A node that gives an address up without a handover.

use super::*;

#[test]
fn a_move_tells_both_ends_wherever_they_are() {
    let Some(c) = serving("connections-move", 2, PATIENT, "") else { return };
    for node in ["nodo1", "nodo2"] {
        add_container(&c, node, 7001);
    }
    c.ok("nodo1", &format!("nft add rule ip box in tcp dport 7002 redirect to {PORT}"));
    let server = Server::on(&c, "nodo1");
    let published = Server::on(&c, "nodo1/box");

    let mut links = Vec::new();
    for from in ["host", "nodo1", "nodo2"] {
        links.extend(server.connect_both(&c, from));
    }
    for from in ["nodo1/box", "nodo2/box"] {
        links.push(server.connect(&c, from, IPV4, PORT));
    }
    links.push(published.connect(&c, "host", IPV4, 7001));
    links.push(server.connect(&c, "host", IPV4, 7002));
    let unrelated =
        [server.connect(&c, "host", "172.31.0.11", PORT), published.connect(&c, "host", "172.31.0.11", 7001)];

    c.ok("nodo1", "relevo vip move vip nodo2");
    links.iter().for_each(Link::assert_both_are_told);
    unrelated.iter().for_each(Link::assert_alive);
    await_event(&c, "nodo2", &format!("connections to {IPV4} on nodo1.example.com: 0 finished, 7 reset"));
    await_no_remains(&c, "nodo1");

    // The listener has survived.
    c.ok("nodo1", "relevo vip move vip nodo1");
    server.connect_both(&c, "host");
}

/// The new holder tracks the former holder's reset, but drops it because of its source. That may happen before or after it has
/// looked for its own clients, so the move is repeated.
#[test]
fn a_client_in_a_container_of_the_new_holder_is_told_at_each_move() {
    let Some(c) = serving("connections-late", 2, PATIENT, "") else { return };
    add_container(&c, "nodo2", 7001);
    let server = Server::on(&c, "nodo1");

    for _ in 0..5 {
        let link = server.connect(&c, "nodo2/box", IPV4, PORT);
        c.change("nodo1", "relevo vip move vip nodo2");
        link.assert_both_are_told();
        c.change("nodo1", "relevo vip move vip nodo1");
    }
}

#[test]
fn a_restart_keeps_the_connections_and_a_stop_ends_them() {
    let Some(c) = serving("connections-restart", 2, PATIENT, "") else { return };
    c.ok(
        "nodo1",
        "pcs resource create slow ocf:pacemaker:Dummy op_sleep=1 && pcs constraint order slow then vip",
    );
    c.change("nodo1", "pcs constraint location vip prefers nodo1.example.com");
    let server = Server::on(&c, "nodo1");
    let links = server.connect_both(&c, "host");

    for restart in [
        "pcs resource restart slow",
        "pcs resource update slow state=/run/other",
        "pcs resource restart vip",
        "crm resource restart slow",
    ] {
        c.change("nodo2", restart);
        await_holder(&c, "nodo1");
        links.iter().for_each(Link::assert_alive);
    }

    let latest = server.connect(&c, "host", IPV4, PORT);
    c.ok("nodo2", "pcs resource disable vip");
    links.iter().chain([&latest]).for_each(Link::assert_both_are_told);
}

#[test]
fn routed_connections_and_those_of_a_plain_address_are_left_alone() {
    let Some(c) = serving("connections-routed", 3, PATIENT, "--prefer nodo1") else { return };
    c.ok(
        "nodo1",
        "pcs resource create plain IPaddr2 ip=172.31.0.102 && pcs constraint colocation add plain with vip",
    );
    c.settle();
    c.ok("nodo1", "sysctl -qw net.ipv4.ip_forward=1");
    c.ok(
        "nodo1",
        &format!(
            "nft 'table ip gateway {{
                chain in {{ type nat hook prerouting priority -100; tcp dport 7003 dnat to 172.31.0.13:{PORT}; }};
                chain out {{ type nat hook postrouting priority 100; ct status dnat snat to 172.31.0.11; }}; }}'"
        ),
    );
    c.ok("nodo1", "pcs constraint location vip avoids nodo3.example.com");

    let server = Server::on(&c, "nodo1");
    let kept = [
        Server::on(&c, "nodo3").connect(&c, "host", IPV4, 7003),
        server.connect(&c, "host", "172.31.0.102", PORT),
    ];
    let ended = server.connect(&c, "host", IPV4, PORT);
    std::thread::sleep(REPORTING_TIME);

    c.ok("nodo1", "relevo drain nodo1");
    ended.assert_both_are_told();
    std::thread::sleep(REPORTING_TIME);
    c.ok("nodo1", "relevo drain nodo1 --undo");
    await_holder(&c, "nodo1");
    kept.iter().for_each(Link::assert_alive);
}

#[test]
fn connections_wait_briefly_for_a_required_check_that_only_their_node_passes() {
    let Some(c) = serving("connections-require", 2, PATIENT, "") else { return };
    c.ok("nodo1", "touch /run/primary");
    c.ok(
        "nodo1",
        &format!(
            "relevo vip add {IPV4} {IPV6} --require 'test -e /run/primary' --interval 100ms --rise 1 --yes"
        ),
    );
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");

    c.ok("nodo1", &format!("rm /run/primary; while ip -o addr | grep -q {IPV4}; do sleep 0.1; done; sleep 1; touch /run/primary"));
    await_holder(&c, "nodo1");
    links.iter().for_each(Link::assert_alive);

    c.ok("nodo1", "rm /run/primary");
    links.iter().for_each(Link::assert_both_are_told);
}
