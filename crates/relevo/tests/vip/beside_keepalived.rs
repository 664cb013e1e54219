//! Generated files and faults, first under keepalived and then after the import. keepalived gives the expected holder, and the
//! script that each node has run last.
//!
//! `RELEVO_SEEDS=N` runs N seeds. No two faults overlap for which docs/how-to/keepalived.md lists a difference.

use std::time::{Duration, Instant};

use super::{NEW_CLUSTER, NODES, PATIENT, UPLINK, has, has_keepalived, on_both, seeds, web_hosts};
use crate::common::Cluster;
use crate::common::dice::Dice;

const IP: &str = "172.31.0.101";
const START: &str = "/usr/sbin/keepalived --vrrp -f /run/k.conf";
const STOP: &str =
    "kill $(cat /run/keepalived.pid); timeout 30 sh -c 'while pidof keepalived; do sleep 0.1; done'";
/// keepalived has reacted if nothing changes for longer than a check and an election take.
const QUIET: Duration = Duration::from_secs(4);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    Check,
    Interface,
    Stop,
}

#[derive(Debug, Clone, Copy)]
struct Event {
    node: &'static str,
    fault: Fault,
    is_repair: bool,
}

impl Event {
    fn command(self, is_imported: bool) -> &'static str {
        let [cause, repair] = match self.fault {
            Fault::Check => ["touch /run/sick", "rm /run/sick"],
            Fault::Interface => ["ip link set far down", "ip link set far up"],
            Fault::Stop if is_imported => ["pcs node standby", "pcs node unstandby"],
            Fault::Stop => [STOP, START],
        };
        if self.is_repair { repair } else { cause }
    }
}

struct Case {
    file: String,
    /// The nodes, in the order in which keepalived starts.
    order: [&'static str; 2],
    exit_status: u8,
    events: Vec<Event>,
}

fn either_order(dice: &mut Dice) -> [&'static str; 2] {
    dice.pick(&[NODES, [NODES[1], NODES[0]]])
}

fn file(dice: &mut Dice, weight: i8) -> String {
    let [high, low] = either_order(dice);
    let preemption = if weight == 0 { dice.pick(&["", "nopreempt", "nopreempt"]) } else { "" };
    let peers = dice.pick(&["", "unicast_peer {\n@nodo1 172.31.0.12\n@nodo2 172.31.0.11\n}"]);
    let second_address = dice.pick(&["", "172.31.0.102/16"]);
    let for_each_role = ["master", "backup", "fault", "stop"]
        .map(|role| format!("notify_{role} \"/run/notify - - {role}\""))
        .join("\n");
    let notify = dice.pick(&["notify /run/notify", &for_each_role]);

    format!(
        "global_defs {{\nscript_user root\nvrrp_version 3\n}}\n\
         vrrp_script web {{\nscript \"/usr/bin/test ! -e /run/sick\"\ntimeout 20\nweight {weight}\n}}\n\
         vrrp_instance front {{\ninterface eth0\nvirtual_router_id 5\nadvert_int 0.5\n\
         @{high} priority 110\n@{low} priority 100\n{preemption}\n{peers}\n{notify}\n\
         virtual_ipaddress {{\n{IP}\n{second_address}\n}}\ntrack_script {{\nweb\n}}\ntrack_interface {{\neth1\n}}\n}}"
    )
}

impl Case {
    fn generate(seed: u64) -> Case {
        let mut dice = Dice(seed);
        let weight = dice.pick(&[0, -20, 0, 20]);

        let mut events = Vec::new();
        for fault in [Fault::Check, Fault::Interface, Fault::Stop] {
            let [node, other] = either_order(&mut dice);
            let mut faults = vec![Event { node, fault, is_repair: false }];
            if weight == 0 && fault != Fault::Interface && dice.pick(&[false, true]) {
                faults.push(Event { node: other, fault: Fault::Check, is_repair: false });
            }

            events.extend(&faults);
            events.extend(faults.iter().map(|event| Event { is_repair: true, ..*event }));
        }
        Case {
            file: file(&mut dice, weight),
            order: either_order(&mut dice),
            exit_status: dice.pick(&[0, 1]),
            events,
        }
    }

    fn start_keepalived(&self, c: &Cluster) -> State {
        c.ok(self.order[0], START);
        c.until("keepalived has a master", |c| has(c, self.order[0], IP));
        c.ok(self.order[1], START);
        quiet_state(c, QUIET)
    }
}

/// For each node, whether it has the address, and the arguments of its last script.
type State = [(bool, String); 2];

fn state(c: &Cluster) -> State {
    NODES.map(|node| (has(c, node, IP), c.ok(node, "tail -n 1 /run/calls")))
}

fn quiet_state(c: &Cluster, quiet: Duration) -> State {
    let began = Instant::now();
    let mut since = began;
    let mut last = state(c);
    while since.elapsed() < quiet {
        assert!(began.elapsed() < Duration::from_secs(60), "the state keeps changing: {last:?}");
        std::thread::sleep(Duration::from_millis(250));

        let present = state(c);
        if present != last {
            last = present;
            since = Instant::now();
        }
    }
    last
}

fn require_state(c: &Cluster, expected: &State) {
    c.until(&format!("the state is keepalived's: {expected:?}"), |c| state(c) == *expected);
    // An event that should change nothing needs time to show that.
    assert_eq!(quiet_state(c, QUIET / 2), *expected);
}

fn run(case: &Case) {
    let Some(c) = web_hosts("vip-beside") else { return };
    on_both(&c, UPLINK);
    on_both(&c, &format!("cat >/run/k.conf <<'END'\n{}\nEND\ntrue", case.file));
    let script = format!("#!/bin/sh\necho $1 $2 $3 >>/run/calls\nexit {}", case.exit_status);
    on_both(&c, &format!("echo '{script}' >/run/notify && chmod 755 /run/notify && touch /run/calls"));

    let first = case.start_keepalived(&c);
    assert!(first.iter().all(|(_, call)| !call.is_empty()), "keepalived has run no script: {first:?}");
    let mut expected = Vec::new();
    for event in &case.events {
        c.ok(event.node, event.command(false));
        expected.push(quiet_state(&c, QUIET));
    }
    if state(&c) != first {
        on_both(&c, STOP);
        assert_eq!(case.start_keepalived(&c), first);
    }

    c.ok("nodo1", &format!("relevo vip import /run/k.conf {NEW_CLUSTER} --apply --yes"));
    c.ok("nodo1", &format!("pcs cluster config update {PATIENT}"));
    require_state(&c, &first);
    for (event, expected) in case.events.iter().zip(&expected) {
        println!("{event:?}: {expected:?}");
        c.ok(event.node, event.command(true));
        require_state(&c, expected);
    }
}

#[test]
fn the_holder_and_the_last_scripts_are_those_of_keepalived() {
    if !has_keepalived() {
        return;
    }
    for seed in seeds() {
        let case = Case::generate(seed);
        println!("seed {seed}, started on {:?}: {:?}", case.order, case.file);
        run(&case);
    }
}
