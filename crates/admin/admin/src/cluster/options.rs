//! The valid options of corosync.conf, for a new cluster and for changes (corosync.conf(5), pcs(8)).

use std::net::IpAddr;

use cib_model::Pairs;
use corosync_conf::MAX_LINKS;

use super::duplicates;
use crate::check::{Check, Force, number};
use crate::report::quoted_list;
use crate::{Report, Reports, reports};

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
/// The resolution of libknet's timer. A node that uses libknet refuses shorter times.
const PING_MIN_MS: u64 = 200;

reports! {
    pub enum OptionReport {
        PrerequisiteDisabled { option_type: &'static str, option_name: &'static str, prerequisite_name: &'static str } =
            PrerequisiteOptionMustBeEnabledAsWell(
                "If {option_type} option '{option_name}' is enabled, {option_type} option '{prerequisite_name}' must be enabled as well"
            ),
        MulticastWithBroadcast =
            PrerequisiteOptionMustBeDisabled("If link option 'mcastaddr' is enabled, link option 'broadcast' must be disabled"),
        UnsupportedByTransport { option_type: &'static str, actual_transport: &'static str, required_transports: [&'static str; 1] } =
            CorosyncTransportUnsupportedOptions(
                "The {actual_transport} transport does not support '{option_type}' options, use {} transport", quoted_list(required_transports)
            ),
        UnsupportedTransport { actual_transport: String } = CorosyncConfigUnsupportedTransport(
            "corosync.conf sets the unsupported transport '{actual_transport}'; it must be 'knet', 'udp' or \
             'udpu'"
        ),
        DuplicateLinks { link_number_list: Vec<String> } =
            CorosyncLinkNumberDuplication("Link numbers must be unique, duplicate link numbers: {}", quoted_list(link_number_list)),
        TooManyLinks { links_options_count: usize, links_count: usize } = CorosyncTooManyLinksOptions(
            "Options are given for more links ({links_options_count}) than each node has addresses \
             ({links_count})"
        ),
        NoSuchLink { link_number: String, existing_link_list: Vec<String> } = CorosyncLinkDoesNotExistCannotUpdate(
            "Cannot set options for non-existent link '{link_number}', existing links: {}", quoted_list(existing_link_list)
        ),
        DeprecatedValue { option_name: &'static str, deprecated_value: &'static str } = DeprecatedOptionValue(
            "Value '{deprecated_value}' of option {option_name} is deprecated and might be removed in a future release, therefore it \
             should not be used"
        ),
    }
}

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

/// Starts a check of one type of options, with their names and characters.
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
        // These characters would end the line or the section.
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

/// `crypto` gives the current value of a crypto option.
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
        issues.push(Report::new(OptionReport::PrerequisiteDisabled {
            option_type: "crypto",
            option_name: "cipher",
            prerequisite_name: "hash",
        }));
    }
}

pub(super) fn udp(options: Transport<'_>, purpose: Purpose, issues: &mut Reports) {
    let mut check = named(options.own, &["ip_version", "netmtu"], "udp/udpu transport", purpose, issues);
    check.choice("ip_version", IP_VERSIONS, Force::No);
    check.positive("netmtu");
    for (what, given) in [("compression", options.compression), ("crypto", options.crypto)] {
        if !given.is_empty() {
            issues.push(Report::new(OptionReport::UnsupportedByTransport {
                option_type: what,
                actual_transport: "udp/udpu",
                required_transports: ["knet"],
            }));
        }
    }
}

/// Checks the options of links. `count` is the number of addresses per node.
pub(super) fn links(links: &[Pairs], transport: &str, count: usize, issues: &mut Reports) {
    if transport == "knet" {
        for link in links {
            check_number(link, count, issues);
            link_knet(link, Purpose::NewCluster, issues);
        }
        let link_number_list = duplicates(links.iter().filter_map(|link| link.value("linknumber")));
        if !link_number_list.is_empty() {
            issues.push(Report::new(OptionReport::DuplicateLinks { link_number_list }));
        }
    } else if let Some(link) = links.first() {
        link_udp(link, Purpose::NewCluster, issues);
    }
    if links.len() > count {
        issues.push(Report::new(OptionReport::TooManyLinks {
            links_options_count: links.len(),
            links_count: count,
        }));
    }
}

fn in_range(check: &mut Check<'_>, name: &str, most: u64) {
    check.value(name, &format!("0..{most}"), Force::No, |value| number(value).is_some_and(|n| n <= most));
}

/// Options can be set only for links on which the nodes have addresses.
fn check_number(link: &Pairs, count: usize, issues: &mut Reports) {
    let last = MAX_LINKS as u64 - 1;
    let given = link.value("linknumber").filter(|text| number(text).is_some_and(|n| n <= last));
    if let Some(wrong) = given.filter(|text| number(text).is_some_and(|n| n >= count as u64)) {
        let existing_link_list = (0..count).map(|number| number.to_string()).collect();
        issues.push(Report::new(OptionReport::NoSuchLink { link_number: wrong.into(), existing_link_list }));
    }
}

/// Checks the options of a knet link. Its number cannot be changed.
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
        issues.push(Report::deprecation(OptionReport::DeprecatedValue {
            option_name: "transport",
            deprecated_value: "sctp",
        }));
    }
    if is_new {
        in_range(&mut Check::new(link, "link", issues), "linknumber", MAX_LINKS as u64 - 1);
        link_dependencies(link, true, issues);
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
        link_dependencies(link, false, issues);
    }
}

/// Checks options that require or exclude each other. `link` has all the options that the link will have.
pub(super) fn link_dependencies(link: &Pairs, is_knet: bool, issues: &mut Reports) {
    if is_knet {
        let mut check = Check::new(link, "link", issues);
        check.depends("ping_interval", "ping_timeout");
        check.depends("ping_timeout", "ping_interval");
    } else if link.value("broadcast") == Some("1") && link.has("mcastaddr") {
        issues.push(Report::new(OptionReport::MulticastWithBroadcast));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(words: &[&str]) -> Pairs {
        Pairs(
            words
                .iter()
                .filter_map(|word| word.split_once('='))
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        )
    }

    fn errors(words: &[&[&str]], transport: &str, count: usize) -> Vec<String> {
        let all: Vec<Pairs> = words.iter().map(|words| pairs(words)).collect();
        let mut issues = Reports::default();
        links(&all, transport, count, &mut issues);
        issues.0.into_iter().map(|issue| issue.to_string()).collect()
    }

    #[test]
    fn invalid_links_are_refused() {
        assert_eq!(errors(&[&["linknumber=1", "mcastport=5405"]], "knet", 2), Vec::<String>::new());
        let wrong = errors(&[&["linknumber=1"], &["linknumber=1", "ping_interval=500"]], "knet", 1);
        assert_eq!(
            wrong,
            [
                "Cannot set options for non-existent link '1', existing links: '0'",
                "Cannot set options for non-existent link '1', existing links: '0'",
                "If link option 'ping_interval' is specified, link option 'ping_timeout' must be specified as well",
                "Link numbers must be unique, duplicate link numbers: '1'",
                "Options are given for more links (2) than each node has addresses (1)",
            ]
        );
        let wrong = errors(&[&["broadcast=1", "mcastaddr=239.1.1.1", "ttl=256"]], "udp", 1);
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
        let given = pairs(&["token="]);
        let mut issues = Reports::default();
        totem(&given, Purpose::Change, &mut issues);
        assert!(issues.0.is_empty());
        totem(&given, Purpose::NewCluster, &mut issues);
        assert_eq!(issues.0.len(), 1);
    }
}
