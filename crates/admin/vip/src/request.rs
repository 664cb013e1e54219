//! What the user asks for, and the validation that needs no node.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use admin::report::common;
use admin::{Error, reports};
use agents::command_line::CommandLine;
use agents::healthcheck::{COUNTS, Check, DEFAULT_TIMEOUT_MS, TIMES_MS};
use agents::vip_notify::Role;
use agents::vip_route;
use base::shell::word;
use cib_model::resource::Resource;
use cib_model::vip::{MAX_HANDOVER_MS, Part, VirtualIp};
use serde::{Deserialize, Serialize};

use super::{QuorumRule, fast, preference};

/// With three, another node has a whole interval to report a common failure before this one counts as failed.
const DEFAULT_FALL: u32 = 3;
/// By default a check must pass for this long before the node is healthy again.
const RECOVERY_MS: u32 = 2_000;
/// The kernel's limit for the name of an interface, including a label.
const MAX_INTERFACE_BYTES: usize = 15;

reports! {
    pub enum RequestReport {
        Address { text: String } = Other("'{text}' is not a unicast IP address, such as 192.0.2.10 or 2001:db8::10"),
        Repeated { text: String } = Other("'{text}' is given twice"),
        Prefix { text: String } = Other("'{text}' is not a valid prefix length for this address"),
        Name { text: String, kind: &'static str } = Other("{text:?} is not the name of {kind}"),
        Ipv6Label = Other("An IPv6 address cannot have a label"),
        LinkLocal { ip: String } = Other("{ip} is link-local, so its interface must be given, as in {ip}/64@eth0"),
        Service { text: String } = Other("'{text}' is not a systemd unit, such as systemd:haproxy"),
        Invalid { text: String, reason: String } = Other("{:?} is not valid: {reason}", shown(text)),
        Route { text: String } = Other(
            "{text:?} is not a route such as '203.0.113.0/24 via 192.0.2.1'; its options are {}", vip_route::OPTIONS.join(", ")
        ),
        ManyPreferred = Other("--prefer takes at most {} nodes", preference::NODES_MAX),
        Count = Other("fall and rise are numbers from {} to {}", COUNTS.start(), COUNTS.end()),
        LongHandover = Other("--handover may be at most {} minutes, because a shutdown waits for it", MAX_HANDOVER_MS / 60_000),
        NoWayBack { what: &'static str } = Other("--handover cannot be used with {what}, because the former holder could not answer its clients"),
        PerCheck { option: &'static str } = Other("--{option} needs a service or a check; give it after the check to which it applies"),
        Placeholder { option: &'static str } = Other("--{option} has a placeholder in place of a secret; 'relevo vip config' prints the stored value"),
        Needs { option: &'static str, other: &'static str } = Other("{option} needs {other}"),
    }
}

/// A check or a hook as it may be shown.
pub(super) fn shown(text: &str) -> String {
    base::hide_embedded_secrets(text, base::HIDDEN_VALUE).into_owned()
}

/// A time, written as `500ms`, or in seconds as `2`, `0.5` or `2s`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Millis(pub(super) u32);

impl FromStr for Millis {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Millis, Self::Err> {
        let mut units = [("ms", 1.0), ("s", 1e3), ("min", 6e4), ("m", 6e4), ("", 1e3)].into_iter();
        let ms =
            units.find_map(|(unit, factor)| Some(text.strip_suffix(unit)?.parse::<f64>().ok()? * factor));
        let ms = ms.map(|ms| ms.round() as u32).filter(|ms| TIMES_MS.contains(ms));
        ms.map(Millis).ok_or("expected a time from 10ms to 60min, such as 500ms or 2s")
    }
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_multiple_of(1_000) {
            write!(f, "{}s", self.0 / 1_000)
        } else {
            write!(f, "{}ms", self.0)
        }
    }
}

/// The whole definition of a virtual IP: an update removes whatever it omits.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// Each is `IP[/PREFIX][@INTERFACE[:LABEL]]`.
    pub addresses: Vec<String>,
    pub id: Option<String>,
    /// The name of a new cluster. An existing one must have it already.
    #[serde(default)]
    pub cluster_name: Option<String>,
    /// The nodes that the cluster is to have, as names of known hosts. Empty to keep the present ones.
    pub nodes: Vec<String>,
    /// The addresses by which the user has given some of them.
    #[serde(default)]
    pub node_addresses: BTreeMap<String, IpAddr>,
    /// The members whose removal the user has confirmed. `nodes` must not have them.
    #[serde(default)]
    pub removed_nodes: Vec<String>,
    /// For the addresses that name none.
    pub interface: Option<String>,
    /// Further interfaces that must be up.
    pub tracked: Vec<String>,
    /// A systemd unit, with or without `systemd:`.
    pub service: Option<String>,
    /// URLs, or programs with their arguments.
    pub checks: Vec<String>,
    /// Checks without which a node never holds the address.
    pub required: Vec<String>,
    /// This and the next four have no value, one for all checks, or one for each of `checks` and then of `required`. The
    /// service is part of the first of `checks`, or takes its place.
    pub interval: Vec<Millis>,
    pub timeout: Vec<Millis>,
    pub fall: Vec<u32>,
    pub rise: Vec<u32>,
    pub user: Vec<String>,
    pub gateway: Option<String>,
    pub routes: Vec<String>,
    pub on_gain: Option<String>,
    pub on_loss: Option<String>,
    /// The command that a node runs when it enters each role.
    #[serde(default)]
    pub notify: BTreeMap<Role, String>,
    pub hook_timeout: Option<Millis>,
    pub hook_user: Option<String>,
    /// Nodes, separated by commas. The address returns to the first whenever that is healthy, and fails over in this order.
    pub prefer: Option<String>,
    pub prefer_delay: Option<Millis>,
    /// How long the former holder may finish its connections after a planned move.
    #[serde(default)]
    pub handover: Option<Millis>,
    /// Set explicit timeouts for the fastest failover.
    pub is_fast: bool,
    /// Without this, a stored virtual IP keeps its rule, and a new one needs quorum only with fencing.
    #[serde(default)]
    pub quorum: Option<QuorumRule>,
}

/// The options of one check; `None` stands for the default.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CheckOptions {
    pub interval: Option<Millis>,
    pub timeout: Option<Millis>,
    pub fall: Option<u32>,
    pub rise: Option<u32>,
    pub user: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    pub ip: IpAddr,
    pub prefix: Option<u8>,
    pub interface: Option<String>,
    pub label: Option<String>,
}

/// A check with its defaults filled in. It has a unit, a check, or both.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TimedCheck {
    pub unit: Option<String>,
    pub check: Option<Check>,
    pub is_required: bool,
    pub interval: Millis,
    pub timeout: Millis,
    pub fall: u32,
    pub rise: u32,
    pub user: Option<String>,
}

/// A valid request, with its values parsed.
#[derive(Debug, Clone)]
pub(super) struct Wanted<'a> {
    pub request: &'a Request,
    pub addresses: Vec<Address>,
    pub unit: Option<&'a str>,
    pub checks: Vec<TimedCheck>,
    pub gateway: Option<IpAddr>,
    pub hooks: Vec<CommandLine>,
}

pub(super) fn is_gateway(text: &str) -> bool {
    unicast(text).is_ok()
}

fn unicast(text: &str) -> Result<IpAddr, RequestReport> {
    let is_unicast = |ip: &IpAddr| !ip.is_unspecified() && !ip.is_loopback() && !ip.is_multicast();
    text.parse().ok().filter(is_unicast).ok_or_else(|| RequestReport::Address { text: text.into() })
}

fn parsed<T: FromStr<Err: fmt::Display>>(text: &str) -> Result<T, RequestReport> {
    text.parse()
        .map_err(|error: T::Err| RequestReport::Invalid { text: text.into(), reason: error.to_string() })
}

fn require_name(text: &str, kind: &'static str, max_bytes: usize) -> Result<(), RequestReport> {
    if base::shell::is_plain(text) && text.len() <= max_bytes {
        return Ok(());
    }
    Err(RequestReport::Name { text: text.into(), kind })
}

fn split_suffix(text: &str, separator: char) -> (&str, Option<&str>) {
    text.split_once(separator).map_or((text, None), |(head, suffix)| (head, Some(suffix)))
}

/// The value of an option for the check with this index.
fn value_for<T: Clone>(values: &[T], index: usize) -> Option<T> {
    values.get(index).or(values.first()).cloned()
}

/// Keeps one value of an option that is the same for all checks.
fn collapse<T: PartialEq>(values: &mut Vec<T>) {
    if values.iter().all(|value| Some(value) == values.first()) {
        values.truncate(1);
    }
}

fn texts<T: ToString>(values: impl IntoIterator<Item = T>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}

/// A list with commas, unless it is empty.
fn joined<T: ToString>(values: impl IntoIterator<Item = T>) -> Option<String> {
    Some(texts(values).join(",")).filter(|list| !list.is_empty())
}

fn number(resource: Resource<'_>, name: &str) -> Option<u32> {
    resource.parameter(name)?.parse().ok()
}

pub(super) fn default_rise(interval: Millis) -> u32 {
    (1 + RECOVERY_MS.div_ceil(interval.0.max(1))).min(*COUNTS.end())
}

impl Address {
    pub fn parse(text: &str, default_interface: Option<&str>) -> Result<Address, Error> {
        Address::read(text, default_interface).map_err(Error::failed)
    }

    fn read(text: &str, default_interface: Option<&str>) -> Result<Address, RequestReport> {
        let (network, device) = split_suffix(text, '@');
        let (ip, prefix) = split_suffix(network, '/');
        let mut address = Address { ip: unicast(ip)?, prefix: None, interface: None, label: None };

        if let Some(text) = prefix {
            let lengths = 1..=if address.ip.is_ipv4() { 32 } else { 128 };
            let length = text.parse().ok().filter(|length| lengths.contains(length));
            address.prefix = Some(length.ok_or_else(|| RequestReport::Prefix { text: text.into() })?);
        }
        if let Some(device) = device.or(default_interface) {
            require_name(device, "an interface", MAX_INTERFACE_BYTES)?;
            let (interface, label) = split_suffix(device, ':');
            address.interface = Some(interface.to_string()).filter(|name| !name.is_empty());
            address.label = label.map(str::to_string);
        }

        match address.ip {
            IpAddr::V6(_) if address.label.is_some() => Err(RequestReport::Ipv6Label),
            IpAddr::V6(ip) if ip.is_unicast_link_local() && address.interface.is_none() => {
                Err(RequestReport::LinkLocal { ip: ip.to_string() })
            }
            _ => Ok(address),
        }
    }

    pub fn of(resource: Resource<'_>, ip: IpAddr) -> Address {
        Address {
            ip,
            prefix: resource.parameter("cidr_netmask").and_then(|text| text.parse().ok()),
            interface: resource.parameter("nic").map(str::to_string),
            label: resource.parameter("iflabel").map(str::to_string),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.ip)?;
        if let Some(prefix) = self.prefix {
            write!(f, "/{prefix}")?;
        }
        if self.interface.is_some() || self.label.is_some() {
            write!(f, "@{}", self.interface.as_deref().unwrap_or_default())?;
        }
        self.label.iter().try_for_each(|label| write!(f, ":{label}"))
    }
}

impl TimedCheck {
    /// `None` for the checks of the interfaces and of the gateway.
    pub fn of(configured: &cib_model::vip::Check<'_>) -> Option<TimedCheck> {
        let resource = configured.resource;
        let found = TimedCheck {
            unit: resource.parameter("unit").map(str::to_string),
            check: Check::of_parameters(resource.parameter("check"), resource.parameter("command")).ok()?,
            is_required: configured.is_required,
            ..TimedCheck::timing_of(resource)
        };
        (found.unit.is_some() || found.check.is_some()).then_some(found)
    }

    /// How a configured check runs, without what it checks.
    pub fn timing_of(resource: Resource<'_>) -> TimedCheck {
        TimedCheck {
            unit: None,
            check: None,
            is_required: false,
            interval: Millis(number(resource, "interval_ms").unwrap_or(1_000)),
            timeout: Millis(number(resource, "timeout_ms").unwrap_or(DEFAULT_TIMEOUT_MS)),
            fall: number(resource, "fall").unwrap_or(3),
            rise: number(resource, "rise").unwrap_or(3),
            user: resource.parameter("user").map(str::to_string),
        }
    }
}

impl Request {
    /// The request that defines a virtual IP as it is configured.
    pub fn of(vip: &VirtualIp<'_>) -> Request {
        let of_checks = |name| vip.checks.iter().find_map(|check| check.resource.parameter(name));
        let notify = vip.parts(Part::Notify).next();
        let hook = vip.parts(Part::Hook).next().or(notify);
        let of_hook = |name| hook?.parameter(name).map(str::to_string);
        let has_address =
            |name: &str| vip.parts(Part::Address).any(|address| address.parameter("nic") == Some(name));

        let mut request = Request {
            addresses: texts(vip.addresses().map(|(resource, ip)| Address::of(resource, ip))),
            id: Some(vip.id.into()),
            tracked: texts(
                of_checks("interface")
                    .unwrap_or_default()
                    .split_whitespace()
                    .filter(|name| !has_address(name)),
            ),
            service: vip.unit().map(str::to_string),
            gateway: of_checks("host_list").map(str::to_string),
            routes: texts(vip.parts(Part::Route).filter_map(|route| route.parameter("route"))),
            on_gain: of_hook("on_gain"),
            on_loss: of_hook("on_loss"),
            notify: Role::ALL
                .into_iter()
                .filter_map(|role| Some((role, notify?.parameter(role.name())?.into())))
                .collect(),
            hook_timeout: hook.and_then(|hook| number(hook, "timeout_ms")).map(Millis),
            hook_user: of_hook("user"),
            prefer: joined(vip.preferences().iter().map(|one| one.node)),
            prefer_delay: of_checks("stable_ms").and_then(|text| text.parse().ok()).map(Millis),
            handover: vip.handover_ms().map(Millis),
            is_fast: fast::saved_by(vip).is_some(),
            quorum: QuorumRule::chosen_for(vip),
            ..Request::default()
        };
        request.add_checks(vip.checks.iter().filter_map(TimedCheck::of).collect());
        request
    }

    /// The nodes of [`Request::prefer`].
    pub fn preferred(&self) -> Vec<String> {
        texts(self.prefer.iter().flat_map(|list| list.split(',')).map(str::trim))
    }

    /// Without nodes, this also removes the delay.
    pub fn set_preferred(&mut self, nodes: &[String]) {
        self.prefer = joined(nodes);
        self.prefer_delay = self.prefer_delay.filter(|_| !nodes.is_empty());
    }

    /// Gives a request without checks these, with no option that only repeats a default.
    pub(super) fn add_checks(&mut self, mut all: Vec<TimedCheck>) {
        all.sort_by_key(|one| (one.is_required, one.unit.is_none()));
        for one in &all {
            let list = if one.is_required { &mut self.required } else { &mut self.checks };
            list.extend(one.check.as_ref().map(ToString::to_string));
        }

        self.set_timing(&all);
    }

    /// Gives a request without options for its checks one entry for each, in the order of [`Request::interval`].
    ///
    /// # Errors
    /// As [`Request::validate`].
    pub fn set_check_options(&mut self, options: Vec<CheckOptions>) -> Result<(), Error> {
        let mut all = self.wanted()?.checks;
        for (check, own) in all.iter_mut().zip(options) {
            check.interval = own.interval.unwrap_or(check.interval);
            check.timeout = own.timeout.unwrap_or(check.timeout);
            check.fall = own.fall.unwrap_or(check.fall);
            check.rise = own.rise.unwrap_or(default_rise(check.interval));
            check.user = own.user;
        }

        self.set_timing(&all);
        Ok(())
    }

    fn set_timing(&mut self, all: &[TimedCheck]) {
        if all.iter().any(|one| one.interval != self.default_interval(one.check.as_ref())) {
            self.interval = all.iter().map(|one| one.interval).collect();
        }
        if all.iter().any(|one| one.timeout.0 != DEFAULT_TIMEOUT_MS) {
            self.timeout = all.iter().map(|one| one.timeout).collect();
        }
        if all.iter().any(|one| one.fall != DEFAULT_FALL) {
            self.fall = all.iter().map(|one| one.fall).collect();
        }
        if all.iter().any(|one| one.rise != default_rise(one.interval)) {
            self.rise = all.iter().map(|one| one.rise).collect();
        }
        if all.iter().any(|one| one.user.is_some()) {
            self.user = texts(all.iter().map(|one| one.user.as_deref().unwrap_or("root")));
        }

        collapse(&mut self.interval);
        collapse(&mut self.timeout);
        collapse(&mut self.fall);
        collapse(&mut self.rise);
        collapse(&mut self.user);
    }

    pub(super) fn per_check_options(&self) -> [(&'static str, Vec<String>); 5] {
        [
            ("interval", texts(&self.interval)),
            ("timeout", texts(&self.timeout)),
            ("fall", texts(&self.fall)),
            ("rise", texts(&self.rise)),
            ("user", texts(&self.user)),
        ]
    }

    /// The service and the checks, each followed by its options.
    fn check_words(&self) -> Vec<(&'static str, Vec<String>)> {
        let mut words = Vec::new();
        let mut checks: Vec<_> = self.checks.iter().map(|text| ("check", text)).collect();
        match &self.service {
            Some(unit) if checks.is_empty() => checks.push(("service", unit)),
            unit => words.push(("service", texts(unit))),
        }
        checks.extend(self.required.iter().map(|text| ("require", text)));

        for (index, (name, text)) in checks.into_iter().enumerate() {
            words.push((name, vec![text.clone()]));
            for (option, values) in self.per_check_options() {
                words.push((option, texts(value_for(&values, index))));
            }
        }
        words
    }

    /// The options of the equivalent command, each with its values.
    pub(super) fn options(&self) -> Vec<(&'static str, Vec<String>)> {
        let mut options = vec![
            ("id", texts(&self.id)),
            ("nodes", texts((!self.nodes.is_empty()).then(|| self.nodes.join(",")))),
            ("name", texts(&self.cluster_name)),
            ("remove-node", texts(&self.removed_nodes)),
            ("interface", texts(&self.interface)),
            ("track-interface", texts(&self.tracked)),
        ];
        options.extend(self.check_words());
        options.extend([
            ("gateway", texts(&self.gateway)),
            ("route", texts(&self.routes)),
            ("on-gain", texts(&self.on_gain)),
            ("on-loss", texts(&self.on_loss)),
            ("notify-master", texts(self.notify.get(&Role::Master))),
            ("notify-backup", texts(self.notify.get(&Role::Backup))),
            ("notify-fault", texts(self.notify.get(&Role::Fault))),
            ("notify-stop", texts(self.notify.get(&Role::Stop))),
            ("hook-timeout", texts(self.hook_timeout)),
            ("hook-user", texts(&self.hook_user)),
            ("prefer", texts(&self.prefer)),
            ("prefer-delay", texts(self.prefer_delay)),
            ("handover", texts(self.handover)),
        ]);
        options
    }

    /// The equivalent command line, with its secrets.
    pub fn command(&self) -> String {
        self.command_with(word)
    }

    /// The equivalent command line as it may be shown.
    pub fn shown_command(&self) -> String {
        self.command_with(|value| word(&shown(value)))
    }

    fn command_with(&self, quoted: fn(&str) -> String) -> String {
        let mut words = vec!["relevo vip add".to_string()];
        words.extend(self.addresses.iter().map(|address| word(address)));
        for (name, values) in self.options() {
            words.extend(values.iter().map(|value| format!("--{name} {}", quoted(value))));
        }
        words.extend(self.is_fast.then(|| "--fast".into()));
        words.extend(self.quorum.map(|rule| rule.option().into()));
        words.join(" ")
    }

    /// # Errors
    /// The first value that is malformed.
    pub fn validate(&self) -> Result<(), Error> {
        self.wanted().map(drop)
    }

    pub(super) fn wanted(&self) -> Result<Wanted<'_>, Error> {
        if let Some(report) = self.id.iter().flat_map(|id| common::invalid_id("id", id)).next() {
            return Err(report.into());
        }
        self.check_options().and_then(|()| self.parse()).map_err(Error::failed)
    }

    fn check_options(&self) -> Result<(), RequestReport> {
        for (option, values) in self.options() {
            if values.iter().any(|value| value.contains(base::HIDDEN_VALUE)) {
                return Err(RequestReport::Placeholder { option });
            }
        }
        for name in &self.tracked {
            require_name(name, "an interface", MAX_INTERFACE_BYTES)?;
        }
        for name in self.user.iter().chain(&self.hook_user) {
            require_name(name, "a user", usize::MAX)?;
        }
        for (index, text) in self.routes.iter().enumerate() {
            if !vip_route::is_valid(text) {
                return Err(RequestReport::Route { text: text.clone() });
            }
            if self.routes[..index].contains(text) {
                return Err(RequestReport::Repeated { text: text.clone() });
            }
        }
        let preferred = self.preferred();
        if preferred.len() > preference::NODES_MAX {
            return Err(RequestReport::ManyPreferred);
        }
        for (index, node) in preferred.iter().enumerate() {
            require_name(node, "a node", usize::MAX)?;
            if preferred[..index].contains(node) {
                return Err(RequestReport::Repeated { text: node.clone() });
            }
        }
        if self.fall.iter().chain(&self.rise).any(|count| !COUNTS.contains(count)) {
            return Err(RequestReport::Count);
        }

        if self.handover.is_some_and(|time| time.0 > MAX_HANDOVER_MS) {
            return Err(RequestReport::LongHandover);
        }

        let needs = |option, other| Err(RequestReport::Needs { option, other });
        if self.addresses.is_empty() {
            return needs("A virtual IP", "an address");
        }
        if !self.removed_nodes.is_empty() && self.nodes.is_empty() {
            return needs("--remove-node", "--nodes, with the nodes that stay");
        }
        if self.prefer_delay.is_some() && self.prefer.is_none() {
            return needs("--prefer-delay", "--prefer");
        }
        let has_hook = self.on_gain.is_some() || self.on_loss.is_some() || !self.notify.is_empty();
        if !has_hook && (self.hook_timeout.is_some() || self.hook_user.is_some()) {
            return needs("--hook-timeout or --hook-user", "--on-gain, --on-loss or a --notify option");
        }
        Ok(())
    }

    fn parse(&self) -> Result<Wanted<'_>, RequestReport> {
        let mut addresses: Vec<Address> = Vec::new();
        for text in &self.addresses {
            let address = Address::read(text, self.interface.as_deref())?;
            if addresses.iter().any(|earlier| earlier.ip == address.ip) {
                return Err(RequestReport::Repeated { text: address.ip.to_string() });
            }
            addresses.push(address);
        }

        if self.handover.is_some() && !self.routes.is_empty() {
            return Err(RequestReport::NoWayBack { what: "--route" });
        }
        let is_link_local =
            |address: &Address| matches!(address.ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
        if self.handover.is_some() && addresses.iter().any(is_link_local) {
            return Err(RequestReport::NoWayBack { what: "a link-local address" });
        }

        let unit = self
            .service
            .as_ref()
            .map(|text| text.trim_start_matches("systemd:").trim_end_matches(".service"));
        if let Some(text) = unit.filter(|name| !agents::systemd::is_unit_name(name)) {
            return Err(RequestReport::Service { text: text.into() });
        }

        Ok(Wanted {
            request: self,
            addresses,
            unit,
            checks: self.timed_checks(unit)?,
            gateway: self.gateway.as_deref().map(unicast).transpose()?,
            hooks: self
                .on_gain
                .iter()
                .chain(&self.on_loss)
                .chain(self.notify.values())
                .map(|text| parsed(text))
                .collect::<Result<_, _>>()?,
        })
    }

    fn default_interval(&self, check: Option<&Check>) -> Millis {
        match (check.is_some_and(Check::is_costly), self.is_fast) {
            (true, false) => Millis(1_000),
            (false, true) => Millis(50),
            _ => Millis(250),
        }
    }

    fn timed_checks(&self, unit: Option<&str>) -> Result<Vec<TimedCheck>, RequestReport> {
        let mut given: Vec<(Option<&String>, bool)> =
            self.checks.iter().map(|text| (Some(text), false)).collect();
        if given.is_empty() && unit.is_some() {
            given.push((None, false));
        }
        given.extend(self.required.iter().map(|text| (Some(text), true)));

        // It would be taken for the name of a program.
        let is_endpoint = |text: &&String| {
            text.rsplit_once(':')
                .is_some_and(|(host, port)| !host.contains([' ', '/']) && port.parse::<u16>().is_ok())
        };
        if let Some(text) = self.checks.iter().chain(&self.required).find(is_endpoint) {
            return Err(RequestReport::Invalid {
                text: text.clone(),
                reason: "begin it with tcp:// or http://".into(),
            });
        }

        for (option, values) in self.per_check_options() {
            if values.len() > given.len().min(1) && values.len() != given.len() {
                return Err(RequestReport::PerCheck { option });
            }
        }

        let mut all: Vec<TimedCheck> = Vec::new();
        for (index, (text, is_required)) in given.into_iter().enumerate() {
            let check: Option<Check> = text.map(|text| parsed(text)).transpose()?;
            if all.iter().any(|earlier| earlier.check == check) {
                return Err(RequestReport::Repeated { text: text.cloned().unwrap_or_default() });
            }
            let interval = value_for(&self.interval, index).unwrap_or(self.default_interval(check.as_ref()));
            all.push(TimedCheck {
                unit: unit.filter(|_| index == 0).map(str::to_string),
                check,
                is_required,
                interval,
                timeout: value_for(&self.timeout, index).unwrap_or(Millis(DEFAULT_TIMEOUT_MS)),
                fall: value_for(&self.fall, index).unwrap_or(DEFAULT_FALL),
                rise: value_for(&self.rise, index).unwrap_or(default_rise(interval)),
                user: value_for(&self.user, index).filter(|name| name != "root"),
            });
        }
        Ok(all)
    }
}
