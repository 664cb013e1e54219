//! What corosync.conf accepts: the same rules for a new cluster and for changes. (corosync.conf(5), pcs(8).)

use std::net::IpAddr;

use admin::check::{Check, Force, number};
use admin::report::quoted_list;
use admin::{Report, Reports};
use cib_model::Pairs;

const IP_VERSIONS: &[&str] = &["ipv4", "ipv6", "ipv4-6", "ipv6-4"];
const TOTEM: &[&str] = &[
    "block_unlisted_ips",
    "consensus",
    "downcheck",
    "fail_recv_const",
    "heartbeat_failures_allowed",
    "hold",
    "join",
    "max_messages",
    "max_network_delay",
    "merge",
    "miss_count_const",
    "send_join",
    "seqno_unchanged_const",
    "token",
    "token_coefficient",
    "token_retransmit",
    "token_retransmits_before_loss_const",
    "window_size",
];
const LINK_KNET: &[&str] = &[
    "link_priority",
    "linknumber",
    "mcastport",
    "ping_interval",
    "ping_precision",
    "ping_timeout",
    "pong_count",
    "transport",
];
/// Most links of one node.
pub(super) const LINKS_MAX: usize = 8;

/// The clock of libknet ticks no faster, and a node that has it refuses shorter times.
const PING_MIN_MS: u64 = 200;

/// Options of the transport, by kind.
#[derive(Debug, Clone, Copy)]
pub(super) struct Transport<'a> {
    pub own: &'a Pairs,
    pub compression: &'a Pairs,
    pub crypto: &'a Pairs,
}

/// What the options are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    NewCluster,
    /// An empty value removes an option.
    Change,
}

/// Options of this kind.
fn named<'a>(
    options: &'a Pairs,
    names: &[&str],
    kind: &'a str,
    purpose: Purpose,
    issues: &'a mut Reports,
) -> Check<'a> {
    let mut check = Check::new(options, kind, issues);
    check.names(names, Force::No);
    for (name, _) in options.iter() {
        // It would end the line, or the section.
        let is_safe = |value: &str| !value.contains(['{', '}', '\n', '\r']);
        check.value(name, "a value without line breaks and curly brackets", Force::No, is_safe);
    }
    check.removable_if(purpose == Purpose::Change)
}

pub(super) fn totem(options: &Pairs, purpose: Purpose, issues: &mut Reports) {
    let mut check = named(options, TOTEM, "totem", purpose, issues);
    check.choice("block_unlisted_ips", &["yes", "no"], Force::No);
    TOTEM.iter().filter(|name| **name != "block_unlisted_ips").for_each(|name| check.not_negative(name));
}

/// `crypto` tells what is set already.
pub(super) fn knet<'a>(
    options: Transport<'a>,
    crypto: impl Fn(&str) -> Option<&'a str>,
    purpose: Purpose,
    issues: &mut Reports,
) {
    let names = ["ip_version", "knet_pmtud_interval", "link_mode"];
    let mut check = named(options.own, &names, "knet transport", purpose, issues);
    check.choice("ip_version", IP_VERSIONS, Force::No);
    check.not_negative("knet_pmtud_interval");
    check.choice("link_mode", &["active", "passive", "rr"], Force::No);
    let names = ["level", "model", "threshold"];
    let mut check = named(options.compression, &names, "compression", purpose, issues);
    check.not_negative("level");
    if purpose == Purpose::NewCluster {
        check.not_empty("model", "a compression model e.g. zlib, lz4 or bzip2");
    }
    check.not_negative("threshold");
    let mut check = named(options.crypto, &["cipher", "hash", "model"], "crypto", purpose, issues);
    check.choice("cipher", &["none", "aes256", "aes192", "aes128"], Force::No);
    check.choice("hash", &["none", "md5", "sha1", "sha256", "sha384", "sha512"], Force::No);
    check.choice("model", &["nss", "openssl"], Force::No);
    let is_off =
        |name: &str| matches!(options.crypto.value(name).or(crypto(name)).unwrap_or("none"), "none" | "");
    if !is_off("cipher") && is_off("hash") {
        issues.push(Report::new(
            "If crypto option 'cipher' is enabled, crypto option 'hash' must be enabled as well",
        ));
    }
}

pub(super) fn udp(options: Transport<'_>, purpose: Purpose, issues: &mut Reports) {
    let mut check = named(options.own, &["ip_version", "netmtu"], "udp/udpu transport", purpose, issues);
    check.choice("ip_version", IP_VERSIONS, Force::No);
    check.positive("netmtu");
    for (what, given) in [("compression", options.compression), ("crypto", options.crypto)] {
        if !given.is_empty() {
            issues.push(Report::new(format!(
                "The udp/udpu transport does not support '{what}' options, use 'knet' transport"
            )));
        }
    }
}

/// Options of links, of which the nodes' addresses make `count`.
pub(super) fn links(links: &[Pairs], transport: &str, count: usize, issues: &mut Reports) {
    if transport == "knet" {
        for link in links {
            check_number(link, count, issues);
            link_knet(link, Purpose::NewCluster, issues);
        }
        let numbers: Vec<&str> = links.iter().filter_map(|link| link.value("linknumber")).collect();
        let is_double = |one: &&str| numbers.iter().filter(|other| *other == one).count() > 1;
        let mut double: Vec<&str> = numbers.iter().copied().filter(is_double).collect();
        double.sort_unstable();
        double.dedup();
        if !double.is_empty() {
            let list = quoted_list(double);
            issues.push(Report::new(format!("Link numbers must be unique, duplicate link numbers: {list}")));
        }
    } else if let Some(link) = links.first() {
        link_udp(link, Purpose::NewCluster, issues);
    }
    if links.len() > count {
        issues.push(Report::new(format!(
            "Cannot specify options for more links ({}) than how many is defined by number of addresses per node ({count})",
            links.len()
        )));
    }
}

fn in_range(check: &mut Check<'_>, name: &str, most: u64) {
    check.value(name, &format!("0..{most}"), Force::No, |value| number(value).is_some_and(|n| n <= most));
}

/// Options can be set only for links that the addresses make.
fn check_number(link: &Pairs, count: usize, issues: &mut Reports) {
    let last = LINKS_MAX as u64 - 1;
    let given = link.value("linknumber").filter(|text| number(text).is_some_and(|n| n <= last));
    if let Some(wrong) = given.filter(|text| number(text).is_some_and(|n| n >= count as u64)) {
        let existing = quoted_list((0..count).map(|number| number.to_string()));
        issues.push(Report::new(format!(
            "Cannot set options for non-existent link '{wrong}', existing links: {existing}"
        )));
    }
}

/// Options of a link over knet; its number cannot be changed.
pub(super) fn link_knet(link: &Pairs, purpose: Purpose, issues: &mut Reports) {
    let is_new = purpose == Purpose::NewCluster;
    let names: Vec<&str> = LINK_KNET.iter().copied().filter(|name| is_new || *name != "linknumber").collect();
    let mut check = named(link, &names, "link", purpose, issues);
    in_range(&mut check, "link_priority", 255);
    check.port("mcastport");
    let long_enough = format!("an integer greater than or equal to {PING_MIN_MS}");
    let is_long_enough = |value: &str| number(value).is_some_and(|ms| ms >= PING_MIN_MS);
    check.value("ping_interval", &long_enough, Force::No, is_long_enough);
    check.not_negative("ping_precision");
    check.value("ping_timeout", &long_enough, Force::No, is_long_enough);
    check.not_negative("pong_count");
    check.choice("transport", &["sctp", "udp"], Force::No);
    if link.value("transport") == Some("sctp") {
        issues.push(Report::deprecation(
            "Value 'sctp' of option transport is deprecated and might be removed in a future release, therefore it should \
             not be used",
        ));
    }
    if is_new {
        in_range(&mut Check::new(link, "link", issues), "linknumber", LINKS_MAX as u64 - 1);
        together(link, true, issues);
    }
}

pub(super) fn link_udp(link: &Pairs, purpose: Purpose, issues: &mut Reports) {
    let names = ["bindnetaddr", "broadcast", "mcastaddr", "mcastport", "ttl"];
    let mut check = named(link, &names, "link", purpose, issues);
    let is_address = |value: &str| value.parse::<IpAddr>().is_ok();
    check.value("bindnetaddr", "an IP address", Force::No, is_address);
    check.choice("broadcast", &["0", "1"], Force::No);
    check.value("mcastaddr", "an IP address", Force::No, is_address);
    check.port("mcastport");
    in_range(&mut check, "ttl", 255);
    if purpose == Purpose::NewCluster {
        together(link, false, issues);
    }
}

/// Options that need or exclude each other, among all that a link is to have.
pub(super) fn together(link: &Pairs, is_knet: bool, issues: &mut Reports) {
    if is_knet {
        let mut check = Check::new(link, "link", issues);
        check.depends("ping_interval", "ping_timeout");
        check.depends("ping_timeout", "ping_interval");
    } else if link.value("broadcast") == Some("1") && link.has("mcastaddr") {
        issues.push(Report::new(
            "If link option 'mcastaddr' is enabled, link option 'broadcast' must be disabled",
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::words::pairs;

    fn said(words: &[&[&str]], transport: &str, count: usize) -> Vec<String> {
        let all: Vec<Pairs> = words.iter().map(|words| pairs(words).unwrap()).collect();
        let mut issues = Reports::default();
        links(&all, transport, count, &mut issues);
        issues.0.into_iter().map(|issue| issue.to_string()).collect()
    }

    #[test]
    fn links_that_cannot_be() {
        assert_eq!(said(&[&["linknumber=1", "mcastport=5405"]], "knet", 2), Vec::<String>::new());
        let wrong = said(&[&["linknumber=1"], &["linknumber=1", "ping_interval=500"]], "knet", 1);
        assert_eq!(
            wrong,
            [
                "Cannot set options for non-existent link '1', existing links: '0'",
                "Cannot set options for non-existent link '1', existing links: '0'",
                "If link option 'ping_interval' is specified, link option 'ping_timeout' must be specified as well",
                "Link numbers must be unique, duplicate link numbers: '1'",
                "Cannot specify options for more links (2) than how many is defined by number of addresses per node (1)",
            ]
        );
        let wrong = said(&[&["broadcast=1", "mcastaddr=239.1.1.1", "ttl=256"]], "udp", 1);
        assert_eq!(
            wrong,
            [
                "'256' is not a valid ttl value, use 0..255",
                "If link option 'mcastaddr' is enabled, link option 'broadcast' must be disabled",
            ]
        );
    }

    #[test]
    fn an_empty_value_is_a_removal_or_a_mistake() {
        let given = pairs(&["token="]).unwrap();
        let mut issues = Reports::default();
        totem(&given, Purpose::Change, &mut issues);
        assert!(issues.0.is_empty());
        totem(&given, Purpose::NewCluster, &mut issues);
        assert_eq!(issues.0.len(), 1);
    }
}
