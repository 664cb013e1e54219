//! The agent's metadata: the packaged agent's names, types and defaults, with Relevo's own descriptions.

use crate::environment::{Described, metadata};

const fn row(
    name: &'static str,
    kind: &'static str,
    default: &'static str,
    short: &'static str,
) -> Described {
    Described { name, kind, required: false, marks: "unique=\"0\"", default, short, long: short }
}

const PARAMETERS: &[Described] = &[
    Described {
        name: "ip",
        kind: "string",
        required: true,
        marks: "unique=\"1\"",
        default: "",
        short: "IPv4 or IPv6 address",
        long: "The virtual IPv4 or IPv6 address, for example 192.168.1.1 or fd00::1.",
    },
    Described {
        name: "nic",
        kind: "string",
        required: false,
        marks: "unique=\"0\"",
        default: "",
        short: "Network interface",
        long: "The interface to add the address to, for example eth0. By default, it is determined from the \
            node's addresses.",
    },
    Described {
        name: "cidr_netmask",
        kind: "string",
        required: false,
        marks: "unique=\"0\"",
        default: "",
        short: "Prefix length or netmask",
        long: "The prefix length, for example 24. By default, it is determined from the node's addresses.",
    },
    row(
        "broadcast",
        "string",
        "",
        "Broadcast address; + for the last address of the network, - for the first",
    ),
    row("iflabel", "string", "", "Interface label, appended to the interface name"),
    row(
        "lvs_support",
        "boolean",
        "false",
        "Keep the address on the loopback interface of inactive nodes (LVS direct routing)",
    ),
    row("lvs_ipv6_addrlabel", "boolean", "false", "Add an IPv6 address label for LVS"),
    row("lvs_ipv6_addrlabel_value", "integer", "99", "Value of the IPv6 address label"),
    row("mac", "string", "", "Multicast MAC address of a cloned IP address"),
    row(
        "clusterip_hash",
        "string",
        "sourceip-sourceport",
        "Hash algorithm that distributes clients over the instances of a cloned address",
    ),
    row("unique_clone_address", "boolean", "false", "Give each clone instance a unique address"),
    row("arp_interval", "integer", "200", "Interval between unsolicited ARP or NA packets, in ms"),
    row("arp_count", "integer", "5", "Number of unsolicited ARP or NA packets sent on start"),
    row("arp_count_refresh", "integer", "0", "Number of unsolicited ARP packets sent on each monitor"),
    row("arp_bg", "string", "true", "Send all but the first ARP packet in the background"),
    row("arp_sender", "string", "", "Program that sends the ARP packets"),
    row("send_arp_opts", "string", "", "Extra options for the ARP sender"),
    row("flush_routes", "boolean", "false", "Flush the routing cache on stop"),
    row("run_arping", "boolean", "false", "Check for IPv4 address conflicts before adding the address"),
    row("nodad", "boolean", "false", "Do not wait for IPv6 duplicate address detection"),
    row("noprefixroute", "boolean", "false", "Do not add a prefix route for the address"),
    row("preferred_lft", "string", "forever", "Preferred lifetime of an IPv6 address, in seconds"),
    row("network_namespace", "string", "", "Network namespace to use"),
];

const ACTIONS: &[(&str, &str, &str, &str)] = &[
    ("start", "20s", "", ""),
    ("stop", "20s", "", ""),
    ("status", "20s", "10s", ""),
    ("monitor", "20s", "10s", ""),
    ("meta-data", "5s", "", ""),
    ("validate-all", "20s", "", ""),
];

pub(super) fn describe() -> String {
    metadata(
        ("IPaddr2", "1.0"),
        "Virtual IPv4 or IPv6 address (Linux)",
        "Manages a virtual IPv4 or IPv6 address: adds it to an interface, announces it to neighbours \
         and removes it on stop.",
        PARAMETERS,
        ACTIONS,
    )
}
