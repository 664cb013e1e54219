//! An outage of the holder that is shorter than the automatic timeout moves nothing, and a longer one moves the address once.

use std::thread::sleep;
use std::time::{Duration, Instant};

use lab::Outage;

use super::{NEW_CLUSTER, PATIENT, UPLINK, await_on, calls, has, on_both, web_hosts};
use crate::common::{Cluster, cluster_over, is_brief};

const IP: &str = "172.31.0.100";
/// Twice the timeout of release 0.4.0. It leaves a busy machine time to end the fault.
const BRIEF: Duration = Duration::from_millis(1_500);
/// The automatic timeout and the hold time of a link are 2.5 s. The last packet may precede the fault.
const TOLERATED: Duration = Duration::from_millis(2_200);
/// A verdict or a failed link check would have taken effect after this time.
const AFTERMATH: Duration = Duration::from_secs(3);

/// Faults of a link that are this far apart do not add up.
const CALM: Duration = Duration::from_millis(5_500);

/// A pair in which nodo1 holds an address with commands.
fn pair(name: &str) -> Option<Cluster> {
    let c = web_hosts(name)?;
    c.ok("nodo1", &format!("relevo vip add {IP} {NEW_CLUSTER} --on-gain true --notify-master true --yes"));
    c.until("the automatic timeout applies", |c| {
        c.run("nodo2", "relevo failover-time").1.contains("2500 ms (shortened")
    });
    return_to_first_node(&c, IP);
    Some(c)
}

fn return_to_first_node(c: &Cluster, ip: &str) {
    c.until("nodo1 can hold the address", |c| c.run("nodo1", "relevo vip move vip nodo1").0 == 0);
    await_on(c, ip, "nodo1");
}

#[test]
fn a_brief_outage_of_the_holder_moves_nothing() {
    let Some(c) = pair("vip-brief") else { return };
    c.ok(
        "nodo1",
        "test -e /etc/corosync/corosync.conf && ! grep -E 'token|consensus' /etc/corosync/corosync.conf",
    );

    for outage in [Outage::Loss, Outage::Cut, Outage::Freeze] {
        let before = calls(&c, "vip");
        let lasted = c.lab.interrupt("nodo1", outage, BRIEF).unwrap();
        sleep(AFTERMATH);

        if is_brief(lasted, TOLERATED) {
            assert_eq!(calls(&c, "vip"), before, "{outage:?} for {lasted:?}");
        } else {
            return_to_first_node(&c, IP);
        }
    }
}

#[test]
fn a_recreated_interface_gets_its_address_back_without_a_failure() {
    const PUBLIC: &str = "10.1.0.100";
    let Some(c) = cluster_over("vip-recreated", 2, PATIENT) else { return };
    on_both(&c, UPLINK);
    c.ok("nodo1", &format!("relevo vip add {PUBLIC} --notify-backup 'touch /run/demoted' --yes"));
    // A monitor then falls into each gap.
    c.ok("nodo1", "pcs resource update vip op monitor interval=1s && relevo vip move vip nodo1");
    await_on(&c, PUBLIC, "nodo1");
    sleep(AFTERMATH);

    for (fault, repair) in
        [("ip link del eth1", UPLINK), ("ip addr flush dev eth1", "ip addr add 10.1.0.1/24 dev eth1")]
    {
        let before = calls(&c, "vip");
        c.ok("nodo1", "rm -f /run/demoted");

        // The gap includes the fault's own command, because deleting an interface can block on a busy machine.
        let start = Instant::now();
        c.ok("nodo1", &format!("sleep 1.6 & {fault} && wait $! && {repair}"));
        let lasted = start.elapsed();
        sleep(CALM);

        if is_brief(lasted, TOLERATED) {
            await_on(&c, PUBLIC, "nodo1");
            assert_eq!(calls(&c, "vip"), before, "{fault} for {lasted:?}");
            c.ok("nodo1", "test ! -e /run/demoted");
            assert!(!c.ok("nodo2", "cibadmin -Q -o status").contains("vip_last_failure"));
        } else {
            c.change("nodo1", "pcs resource cleanup vip");
            return_to_first_node(&c, PUBLIC);
            sleep(CALM);
        }
    }

    c.ok("nodo1", "ip link del eth1");
    await_on(&c, PUBLIC, "nodo2");

    c.change("nodo2", "pcs resource unmanage vip");
    c.ok("nodo2", &format!("ip link del eth1 && sleep 1 && {UPLINK}"));
    c.until("the monitor fails", |c| c.ok("nodo2", "cibadmin -Q -o status").contains("vip_last_failure"));
    assert!(!has(&c, "nodo2", PUBLIC), "an unmanaged address is left alone");
}

#[test]
fn a_flapping_link_moves_the_address() {
    const PUBLIC: &str = "10.1.0.100";
    let Some(c) = cluster_over("vip-flapping", 2, PATIENT) else { return };
    on_both(&c, UPLINK);
    c.ok("nodo1", &format!("relevo vip add {PUBLIC} --yes && relevo vip move vip nodo1"));
    await_on(&c, PUBLIC, "nodo1");

    c.ok(
        "nodo1",
        "for i in 1 2 3 4; do ip link set eth1 down; sleep 1.2; ip link set eth1 up; sleep 1; done",
    );
    await_on(&c, PUBLIC, "nodo2");
}

/// The holder's next announcement falls due while it is frozen, because they are at most 10 s apart.
#[test]
fn a_holder_that_wakes_up_does_not_draw_the_clients_back() {
    let Some(c) = pair("vip-waking") else { return };
    let mac = |node| c.ok(node, "ip -o link show eth0 | grep -o 'ether [^ ]*' | cut -c7-").trim().to_string();
    let old_holder = mac("nodo1");
    let new_holder = mac("nodo2");
    c.ok("host", &format!("ping -c 1 {IP}"));

    c.lab.freeze("nodo1").unwrap();
    c.until("nodo2 takes over", |c| has(c, "nodo2", IP));
    c.until("the client follows", |c| c.ok("host", &format!("ip neigh show {IP}")).contains(&new_holder));
    sleep(Duration::from_secs(10));

    let mut monitor = c.lab.command("host", &["timeout", "8", "ip", "monitor", "neigh"]);
    let monitor = monitor.stdout(std::process::Stdio::piped()).spawn().unwrap();
    sleep(Duration::from_secs(1));
    c.lab.thaw("nodo1").unwrap();
    sleep(Duration::from_secs(1));
    // This change shows that the monitor works.
    c.ok("host", "ip neigh replace 172.31.0.77 lladdr 02:00:00:00:00:77 dev eth0");
    await_on(&c, IP, "nodo2");

    let changes = String::from_utf8(monitor.wait_with_output().unwrap().stdout).unwrap();
    assert!(changes.contains("172.31.0.77"), "{changes}");
    let is_misdirected = |line: &str| line.starts_with(&format!("{IP} ")) && line.contains(&old_holder);
    assert!(!changes.lines().any(is_misdirected), "{changes}");
}
