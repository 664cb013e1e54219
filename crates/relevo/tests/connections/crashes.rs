//! A holder that leaves the cluster without notice.

use super::*;

/// Longer than the silence after which clients are told.
const LONG_OUTAGE: Duration = Duration::from_secs(10);

#[test]
fn the_new_holder_tells_the_clients_through_firewalls() {
    let Some(c) = serving("connections-power", 2, "", "") else { return };
    add_container(&c, "nodo1", 7001);
    for host in ["host", "nodo2"] {
        c.ok(
            host,
            "nft 'table inet firewall {
                chain in { type filter hook input priority 0; meta l4proto tcp ct state invalid drop; };
                chain out { type filter hook output priority 0; meta l4proto tcp ct state invalid drop; }; }'",
        );
    }

    let server = Server::on(&c, "nodo1");
    let mut links = server.connect_both(&c, "host");
    links.extend(server.connect_both(&c, "nodo2"));
    links.push(Server::on(&c, "nodo1/box").connect(&c, "host", IPV4, 7001));
    std::thread::sleep(REPORTING_TIME);

    c.lab.cut("nodo1").unwrap();
    c.lab.kill("nodo1").unwrap();
    await_holder(&c, "nodo2");
    let new = Server::on(&c, "nodo2").connect_both(&c, "host");

    links.iter().for_each(Link::assert_client_is_told);
    new.iter().for_each(Link::assert_alive);
    await_event(&c, "nodo2", &format!("connections to {IPV6} that nodo1.example.com had: 2 reset by nodo2"));
}

#[test]
fn idle_connections_survive_while_their_holder_answers() {
    let Some(c) = serving("connections-split", 2, "", "") else { return };
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");
    std::thread::sleep(REPORTING_TIME);

    // Only the virtual IPs show that the holder is alive.
    let split = "table ip split { chain in { type filter hook input priority 0; ip saddr 172.31.0.12 drop; }; \
                 chain out { type filter hook output priority 0; ip daddr 172.31.0.12 drop; }; }";
    c.ok("nodo1", &format!("nft '{split}'"));
    await_holder(&c, "nodo2");
    std::thread::sleep(LONG_OUTAGE);

    c.ok("nodo1", "nft delete table ip split");
    c.until("nodo2 gives the addresses up", |c| !c.ok("nodo2", "ip -o addr").contains(IPV4));
    c.all_online();
    c.settle();
    std::thread::sleep(REPORTING_TIME);
    links.iter().for_each(Link::assert_alive);
}

#[test]
fn connections_survive_an_outage_of_the_switch_but_not_a_takeover_meanwhile() {
    let Some(c) = serving("connections-switch", 2, "", "") else { return };
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");
    let await_release =
        || c.until("nodo1 releases the address", |c| !c.ok("nodo1", "ip -o addr").contains(IPV4));

    // The ban keeps the cluster from choosing the other node afterwards.
    c.ok("nodo1", "pcs resource ban vip nodo2.example.com");
    c.lab.cut("nodo1").unwrap();
    await_release();
    std::thread::sleep(LONG_OUTAGE);
    c.lab.heal("nodo1").unwrap();
    await_holder(&c, "nodo1");
    links.iter().for_each(Link::assert_alive);

    c.all_online();
    c.change("nodo1", "pcs resource clear vip");
    c.lab.cut("nodo1").unwrap();
    await_release();
    await_holder(&c, "nodo2");
    c.lab.heal("nodo1").unwrap();
    links.iter().for_each(Link::assert_both_are_told);
}

#[test]
fn idle_connections_survive_a_false_failover_from_the_preferred_node() {
    let Some(c) = serving("connections-prefer", 2, "", "--prefer nodo1 --fast") else { return };
    let links = Server::on(&c, "nodo1").connect_both(&c, "host");
    std::thread::sleep(REPORTING_TIME);

    c.lab.cut("nodo1").unwrap();
    await_holder(&c, "nodo2");
    c.lab.heal("nodo1").unwrap();
    c.until("the address has returned", |c| !c.ok("nodo2", "ip -o addr").contains(IPV4));
    await_holder(&c, "nodo1");
    links.iter().for_each(Link::assert_alive);
}

#[test]
fn a_holder_that_has_rebooted_tells_its_former_clients() {
    let Some(c) = serving("connections-reboot", 2, "", "") else { return };
    c.change("nodo1", &format!("relevo vip remove {IPV6} && pcs resource ban vip nodo2.example.com"));
    let link = Server::on(&c, "nodo1").connect(&c, "host", IPV4, PORT);
    std::thread::sleep(REPORTING_TIME);

    c.lab.cut("nodo1").unwrap();
    c.lab.kill("nodo1").unwrap();
    c.lab.boot("nodo1").unwrap();
    c.lab.heal("nodo1").unwrap();
    c.ok("nodo1", "pcs cluster start");
    c.until("the address has returned", |c| c.ok("nodo1", "ip -o addr").contains(IPV4));
    link.assert_client_is_told();
}
