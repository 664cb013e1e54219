//! Compares Relevo's agents with the packaged agents of the same names. In separate network namespaces, the same parameters
//! and actions must give the same statuses, addresses and files. Relevo's may decline parameters at start, in which case
//! Pacemaker uses the packaged agent.

use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_relevo");
const AGENTS: &str = "/usr/lib/ocf/resource.d";
/// The agents of Debian 13 in the target directory, where `cargo xtask test --install` unpacks them.
const DEBIAN_13: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/../pacemaker-3/root/usr/lib/ocf");

/// Two interfaces with addresses of their own, and a `/run` for the agents' files.
const HOST: &str = "
    mount -t tmpfs none /run && mkdir /run/resource-agents /run/other && ip link set lo up || exit 99
    ip link add eth0 type veth peer name far0 && ip link add eth1 type veth peer name far1 || exit 99
    for link in eth0 far0 eth1 far1; do ip link set $link up; done
    ip addr add 172.31.0.11/16 brd + dev eth0; ip addr add 10.9.0.1/24 brd + dev eth1
    ip addr add fd00::11/64 dev eth0 nodad
";

/// Runs the actions (`name:interval`) and prints the state after each.
const STEPS: &str = "
    seen() {
        ip -o addr show | sed 's/^[0-9]*: //; s/ *\\\\ */ /g' | grep -v ' fe80:' | sort
        find /run -type f ! -name 'send_arp*' ! -name reason \\( -size 0 -print -o -exec grep -H '' {} + \\) | sort
    }
    for step in $STEPS; do
        [ $step = fault ] && { fault; continue; }
        export OCF_RESKEY_CRM_meta_interval=${step#*:}
        $AGENT ${step%:*} >/dev/null 2>/run/reason </dev/null
        echo \"${step%:*} $?\"
        [ \"$OURS\" ] && grep 'package' /run/reason
        seen
    done
";

/// The results, and whether our agent deferred to the packaged one.
struct Seen {
    story: String,
    is_refused: bool,
}

struct Agents {
    provider: &'static str,
    name: &'static str,
    steps: &'static str,
}

impl Agents {
    fn is_installed(&self) -> bool {
        test_support::has_upstream(&[&format!("{AGENTS}/{}/{}", self.provider, self.name)])
    }

    /// `None` if namespaces cannot be created.
    fn run(&self, ours: bool, before: &str, parameters: &[(&str, &str)]) -> Option<Seen> {
        let agent = match ours {
            true => format!("{PROGRAM} {}", self.name),
            false => format!("{AGENTS}/{}/{}", self.provider, self.name),
        };
        let mut command = Command::new("unshare");
        command.args([
            "--map-root-user",
            "--net",
            "--mount",
            "sh",
            "-c",
            &format!("{HOST}{before}\n{STEPS}"),
        ]);
        command.envs([
            ("AGENT", agent.as_str()),
            ("OURS", if ours { "1" } else { "" }),
            ("STEPS", self.steps),
            ("OCF_ROOT", "/usr/lib/ocf"),
            ("OCF_RESOURCE_INSTANCE", "thing:1"),
            ("OCF_RESOURCE_PROVIDER", self.provider),
            ("OCF_RESOURCE_TYPE", self.name),
            ("OCF_RESKEY_CRM_meta_globally_unique", "false"),
            ("HA_LOGFACILITY", "none"),
        ]);
        command.envs(parameters.iter().map(|(name, value)| match *name {
            "OCF_CHECK_LEVEL" => (name.to_string(), *value),
            name => (format!("OCF_RESKEY_{name}"), *value),
        }));
        let output = command.output().unwrap();
        let story = String::from_utf8_lossy(&output.stdout).into_owned();
        if !output.status.success() {
            test_support::skip!("no namespaces: {}", String::from_utf8_lossy(&output.stderr));
            return None;
        }
        let is_refused = story.contains(" requires the agent from the ");
        Some(Seen { story, is_refused })
    }

    /// `refuses`: whether our agent leaves these parameters to the packaged one.
    fn compare(&self, refuses: bool, before: &str, parameters: &[(&str, &str)]) {
        let Some(ours) = self.run(true, before, parameters) else { return };
        assert_eq!(ours.is_refused, refuses, "{parameters:?}\n{}", ours.story);
        if refuses {
            return;
        }
        let Some(theirs) = self.run(false, before, parameters) else { return };
        assert_eq!(ours.story, theirs.story, "{parameters:?}: ours, then the packaged agent's");
    }
}

const ADDRESS: Agents = Agents {
    provider: "heartbeat",
    name: "IPaddr2",
    steps: "monitor:0 start:0 start:0 monitor:10000 status:10000 validate-all:0 stop:0 stop:0 monitor:10000 monitor:0",
};

#[test]
fn addresses_in_all_forms() {
    if !ADDRESS.is_installed() {
        return;
    }
    let ip = ("ip", "172.31.0.100");
    for more in [
        &[][..],
        &[("cidr_netmask", "16")],
        &[("cidr_netmask", "24")],
        &[("cidr_netmask", "32")],
        &[("cidr_netmask", "255.255.0.0")],
        &[("netmask", "24")],
        &[("nic", "eth0")],
        &[("nic", "eth1"), ("cidr_netmask", "24")],
        &[("nic", "eth0:web")],
        &[("iflabel", "web")],
        &[("broadcast", "+"), ("cidr_netmask", "16")],
        &[("broadcast", "-")],
        &[("broadcast", "172.31.9.9")],
        &[("noprefixroute", "true")],
        &[("preferred_lft", "60")],
        &[("nodad", "true")],
        &[("arp_count", "1"), ("arp_interval", "10"), ("arp_bg", "false")],
        &[("arp_count_refresh", "1")],
        &[("CRM_meta_clone_max", "1")],
        &[("CRM_meta_clone", "1")],
    ] {
        ADDRESS.compare(false, "", &[&[ip], more].concat());
    }
    // Addresses in other networks, with or without a route.
    ADDRESS.compare(false, "", &[("ip", "10.9.0.7")]);
    ADDRESS.compare(false, "", &[("ip", "192.0.2.7"), ("nic", "eth1"), ("cidr_netmask", "24")]);
    ADDRESS.compare(false, "", &[("ip", "192.0.2.7")]);
    // As with direct routing and anycast, the address is already on the loopback interface and stays there.
    ADDRESS.compare(false, "ip addr add 172.31.0.100/32 dev lo", &[ip]);
    ADDRESS.compare(false, "ip addr add 172.31.0.100/24 dev eth1", &[ip]);
    ADDRESS.compare(false, "ip link set eth0 down; ip link set eth0 up", &[ip]);
}

/// `installation` makes the packaged agent the one to compare with.
fn compare_in_unusual_networks(installation: &str) {
    const SECOND_PORT: &str = "ip addr add 172.31.0.12/16 dev eth1";
    let agents = Agents { steps: "monitor:0 start:0 fault monitor:10000 stop:0", ..ADDRESS };
    let ip = ("ip", "172.31.0.100");
    let far = ("ip", "192.0.2.7");

    for (before, parameters) in [
        ("", &[ip, ("iflabel", "web"), ("broadcast", "+"), ("noprefixroute", "true")][..]),
        ("", &[ip, ("cidr_netmask", "8")]),
        ("", &[ip, ("nic", "eth7"), ("cidr_netmask", "16")]),
        ("", &[ip, ("nic", "eth1")]),
        (SECOND_PORT, &[ip]),
        (&format!("{SECOND_PORT} metric 600"), &[ip, ("cidr_netmask", "32")]),
        (&format!("{SECOND_PORT} metric 600"), &[ip, ("nic", "eth1")]),
        ("ip addr add 172.31.0.12/24 dev eth1", &[ip, ("cidr_netmask", "16")]),
        ("ip addr add 172.31.0.100/32 dev eth0", &[ip]),
        ("ip route add 192.0.2.0/24 dev eth1", &[far, ("cidr_netmask", "32")]),
        ("ip route add 192.0.2.0/24 via 10.9.0.2", &[far]),
        // NetworkManager adds the route itself.
        (
            "ip addr add 192.0.2.1/24 brd + dev eth1 noprefixroute
          ip route add 192.0.2.0/24 dev eth1 proto kernel src 192.0.2.1 metric 100",
            &[far],
        ),
        ("ip link set eth0 down", &[ip, ("nic", "eth0"), ("cidr_netmask", "16")]),
        ("fault() { ip link set far0 down; }", &[ip]),
        ("fault() { ip addr flush dev eth0; }", &[ip]),
    ] {
        agents.compare(false, &format!("{installation}\nfault() {{ :; }}\n{before}"), parameters);
    }
}

#[test]
fn unusual_networks_as_on_debian_12() {
    if ADDRESS.is_installed() {
        compare_in_unusual_networks("");
    }
}

#[test]
fn unusual_networks_as_on_debian_13() {
    if ADDRESS.is_installed()
        && test_support::has_upstream(&[&format!("{DEBIAN_13}/resource.d/heartbeat/IPaddr2")])
    {
        compare_in_unusual_networks(&format!("mount --bind '{DEBIAN_13}' /usr/lib/ocf || exit 99"));
    }
}

#[test]
fn addresses_of_ipv6() {
    if !ADDRESS.is_installed() {
        return;
    }
    for parameters in [
        &[("ip", "fd00::100")][..],
        &[("ip", "FD00:0::0100"), ("cidr_netmask", "64")],
        &[("ip", "fd00::100"), ("nodad", "true"), ("preferred_lft", "0")],
        &[("ip", "fd00::100"), ("nic", "eth1"), ("cidr_netmask", "64"), ("noprefixroute", "true")],
    ] {
        ADDRESS.compare(false, "", parameters);
    }
    // A neighbour already has the address.
    let taken = "ip addr add fd00::100/64 dev far0 nodad";
    ADDRESS.compare(false, taken, &[("ip", "fd00::100"), ("nic", "eth0"), ("cidr_netmask", "64")]);
}

#[test]
fn invalid_addresses_are_refused() {
    if !ADDRESS.is_installed() {
        return;
    }
    let ip = ("ip", "172.31.0.100");
    for more in [
        ("mac", "01:00:5e:00:00:01"),
        ("lvs_support", "true"),
        ("CRM_meta_clone_max", "2"),
        ("unique_clone_address", "true"),
        ("flush_routes", "true"),
        ("run_arping", "true"),
        ("network_namespace", "blue"),
        ("send_arp_opts", "-x"),
        ("arp_sender", "iputils_arping"),
    ] {
        ADDRESS.compare(true, "", &[ip, more]);
    }
    ADDRESS.compare(true, "", &[("ip", "fd00::100"), ("lvs_ipv6_addrlabel", "true")]);
    // Both agents reject the same invalid input, on start and on check. Ours never fails a stop because of it.
    let start = Agents { steps: "start:0 validate-all:0", ..ADDRESS };
    for wrong in [
        &[("ip", "999.1.1.1")][..],
        &[ip, ("cidr_netmask", "33")],
        &[ip, ("broadcast", "x")],
        &[ip, ("nic", "eth7")],
        &[ip, ("arp_count", "0")],
        &[ip, ("arp_interval", "x")],
        &[ip, ("iflabel", "much-too-long")],
        &[("nic", "eth0")],
        &[("ip", "fe80::9")],
    ] {
        start.compare(false, "", wrong);
    }
}

#[test]
fn dummies() {
    let steps = "monitor:0 start:0 start:0 monitor:10000 reload:0 reload-agent:0 migrate_to:0 monitor:0 migrate_from:0 \
        monitor:10000 validate-all:0 stop:0 stop:0 monitor:10000 dance:0";
    for provider in ["heartbeat", "pacemaker"] {
        let dummy = Agents { provider, name: "Dummy", steps };
        if !dummy.is_installed() {
            continue;
        }
        dummy.compare(false, "", &[]);
        dummy.compare(false, "", &[("state", "/run/other/state")]);
        dummy.compare(false, "", &[("state", "/run/none/state")]);
        dummy.compare(false, "", &[("fake", "x"), ("CRM_meta_globally_unique", "true")]);
        let is_pacemakers = provider == "pacemaker";
        for more in [
            ("op_sleep", "1"),
            ("fail_start_on", "nodo1"),
            ("envfile", "/run/env"),
            ("OCF_CHECK_LEVEL", "30"),
        ] {
            if is_pacemakers {
                dummy.compare(true, "", &[more]);
            }
        }
    }
}

#[test]
fn stateful() {
    let steps = "monitor:0 promote:0 demote:0 start:0 monitor:10000 promote:0 monitor:10000 start:0 stop:0 demote:0 \
        demote:0 notify:0 reload-agent:0 validate-all:0 monitor:0 stop:0 stop:0 monitor:10000 dance:0";
    let stateful = Agents { provider: "pacemaker", name: "Stateful", steps };
    if stateful.is_installed() {
        stateful.compare(false, "", &[]);
        stateful.compare(false, "", &[("state", "/run/other/state"), ("CRM_meta_globally_unique", "true")]);
        stateful.compare(true, "", &[("envfile", "/run/env")]);
    }
}
