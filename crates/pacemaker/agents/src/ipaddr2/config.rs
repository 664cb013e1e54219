//! Parsing and validation of the agent's parameters.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use crate::Parameters;

pub(super) const DEFAULT_ARP_COUNT: u64 = 5;
pub(super) const DEFAULT_ARP_INTERVAL_MS: u64 = 200;
/// Upper limit on the configured number of announcements.
const MAX_ARP_COUNT: u64 = 1_000;
/// The kernel's maximum label length, including the interface name and the colon.
const MAX_LABEL: usize = 15;
/// Networks from this length on have no room for a broadcast address.
const NO_BROADCAST_FROM: u8 = 31;

/// Which broadcast address is wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Broadcast {
    /// That of the interface's own address.
    OfInterface,
    /// All host bits set.
    Last,
    /// All host bits clear.
    First,
    Given(Ipv4Addr),
}

#[derive(Debug)]
pub(super) struct Config {
    pub ip: IpAddr,
    /// It is an address of `relevo vip`, so a link check watches and announces it.
    pub is_watched: bool,
    pub nic: Option<String>,
    pub prefix: Option<u8>,
    pub label: Option<String>,
    pub count: u32,
    pub refresh_count: u32,
    pub interval: Duration,
    pub no_dad: bool,
    pub no_prefix_route: bool,
    pub preferred_s: Option<u32>,
    pub broadcast: Broadcast,
}

/// An invalid parameter.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    #[error("the required parameter ip is missing")]
    MissingAddress,
    #[error("{name}={value} is not {expected}")]
    Invalid { name: String, value: String, expected: &'static str },
    #[error("{0} is a link-local address: specify the interface with nic")]
    LinkLocal(IpAddr),
    #[error("preferred_lft={0}: expected a number of seconds or 'forever'")]
    Lifetime(String),
    #[error("the label {0} is longer than {MAX_LABEL} characters")]
    LongLabel(String),
    #[error("cidr_netmask={value}: 1 to {most}")]
    PrefixRange { value: String, most: u8 },
}

impl ConfigError {
    fn invalid(name: &str, value: &str, expected: &'static str) -> ConfigError {
        ConfigError::Invalid { name: name.into(), value: value.into(), expected }
    }
}

impl Config {
    pub fn read(parameters: &Parameters) -> Result<Config, ConfigError> {
        let ip = parameters.text("ip").ok_or(ConfigError::MissingAddress)?;
        let ip: IpAddr = ip.parse().map_err(|_| ConfigError::invalid("ip", ip, "an IP address"))?;
        // "netmask" is the parameter's legacy name.
        let mask = parameters.text("cidr_netmask").or_else(|| parameters.text("netmask"));
        let broadcast = match parameters.text("broadcast") {
            None => Broadcast::OfInterface,
            Some("+") => Broadcast::Last,
            Some("-") => Broadcast::First,
            Some(text) => Broadcast::Given(
                text.parse().map_err(|_| ConfigError::invalid("broadcast", text, "an IPv4 address"))?,
            ),
        };
        let number = |name: &str, default: u64, least: u64| {
            let value = parameters.number(name, default).filter(|value| *value >= least);
            value.ok_or_else(|| ConfigError::invalid(name, parameters.text(name).unwrap_or(""), "a number"))
        };
        let (nic, label) = match parameters.text("nic").map(|nic| nic.split_once(':').ok_or(nic)) {
            // The legacy way to specify a label, which takes precedence.
            Some(Ok((nic, label))) => (Some(nic), Some(label)),
            Some(Err(nic)) => (Some(nic), parameters.text("iflabel")),
            None => (None, parameters.text("iflabel")),
        };
        if nic.is_none() && matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local()) {
            return Err(ConfigError::LinkLocal(ip));
        }
        let is_watched = super::has_owner(parameters) || crate::healthcheck::is_watched(ip);
        let preferred_s = match parameters.text("preferred_lft") {
            // The kernel does not choose a deprecated address as the source of outgoing connections.
            None if ip.is_ipv6() && is_watched => Some(0),
            None | Some("forever") => None,
            Some(text) => Some(text.parse().map_err(|_| ConfigError::Lifetime(text.into()))?),
        };
        Ok(Config {
            ip,
            is_watched,
            nic: nic.map(str::to_string),
            prefix: mask.map(|text| prefix(text, ip)).transpose()?,
            label: label.filter(|label| !label.is_empty()).map(str::to_string),
            count: number("arp_count", DEFAULT_ARP_COUNT, 1)?.min(MAX_ARP_COUNT) as u32,
            refresh_count: number("arp_count_refresh", 0, 0)?.min(MAX_ARP_COUNT) as u32,
            interval: Duration::from_millis(number("arp_interval", DEFAULT_ARP_INTERVAL_MS, 1)?),
            no_dad: parameters.is_true("nodad", false),
            no_prefix_route: parameters.is_true("noprefixroute", false),
            preferred_s: preferred_s.filter(|_| ip.is_ipv6()),
            broadcast,
        })
    }

    /// The broadcast address in a network of this length; `own` is that of the interface's own address.
    pub fn broadcast(&self, prefix: u8, own: Option<Ipv4Addr>) -> Option<Ipv4Addr> {
        let IpAddr::V4(ip) = self.ip else { return None };
        let host = u32::MAX.checked_shr(u32::from(prefix)).unwrap_or(0);
        let has_room = prefix < NO_BROADCAST_FROM;
        match self.broadcast {
            Broadcast::OfInterface => own,
            Broadcast::Last => has_room.then(|| Ipv4Addr::from_bits(ip.to_bits() | host)),
            Broadcast::First => has_room.then(|| Ipv4Addr::from_bits(ip.to_bits() & !host)),
            Broadcast::Given(address) => Some(address),
        }
    }

    /// The label on an interface.
    pub fn label_on(&self, interface: &str) -> Result<Option<String>, ConfigError> {
        let Some(label) = &self.label else { return Ok(None) };
        let label = format!("{interface}:{label}");
        if label.len() > MAX_LABEL {
            return Err(ConfigError::LongLabel(label));
        }
        Ok(Some(label))
    }
}

/// A prefix length, or a netmask in dotted form.
fn prefix(text: &str, ip: IpAddr) -> Result<u8, ConfigError> {
    let most = if ip.is_ipv6() { 128 } else { 32 };
    if let Ok(length) = text.parse::<u8>() {
        let fits = (1..=most).contains(&length);
        return if fits { Ok(length) } else { Err(ConfigError::PrefixRange { value: text.into(), most }) };
    }
    let mask: Ipv4Addr =
        text.parse().map_err(|_| ConfigError::invalid("cidr_netmask", text, "a prefix length"))?;
    let bits = mask.to_bits();
    let length = bits.leading_ones();
    let is_mask = length > 0 && bits.checked_shl(length).unwrap_or(0) == 0;
    if is_mask { Ok(length as u8) } else { Err(ConfigError::invalid("cidr_netmask", text, "a netmask")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(pairs: &[(&str, &str)]) -> Result<Config, ConfigError> {
        Config::read(&Parameters::new("v", pairs.iter().map(|(k, v)| (k.to_string(), v.to_string()))))
    }

    #[test]
    fn netmasks_in_both_forms() {
        let of = |mask| config(&[("ip", "10.0.0.1"), ("cidr_netmask", mask)]).map(|config| config.prefix);
        assert_eq!(of("24"), Ok(Some(24)));
        assert_eq!(of("255.255.0.0"), Ok(Some(16)));
        assert_eq!(of("255.255.255.255"), Ok(Some(32)));
        assert!(of("33").is_err());
        assert!(of("0").is_err());
        assert!(of("255.0.255.0").is_err());
        assert!(of("x").is_err());
        let old = config(&[("ip", "10.0.0.1"), ("netmask", "24")]).unwrap();
        assert_eq!(old.prefix, Some(24));
    }

    #[test]
    fn broadcast_addresses() {
        let of = |text, prefix| {
            let config = config(&[("ip", "172.31.0.100"), ("broadcast", text)]).unwrap();
            config.broadcast(prefix, Some(Ipv4Addr::new(172, 31, 9, 9))).map(|address| address.to_string())
        };
        assert_eq!(of("+", 16).as_deref(), Some("172.31.255.255"));
        assert_eq!(of("-", 16).as_deref(), Some("172.31.0.0"));
        assert_eq!(of("+", 32), None);
        assert_eq!(of("", 24).as_deref(), Some("172.31.9.9"));
        assert_eq!(of("1.2.3.4", 32).as_deref(), Some("1.2.3.4"));
    }

    #[test]
    fn labels_in_two_places() {
        let label = |pairs: &[(&str, &str)]| {
            let config = config(&[&[("ip", "10.0.0.1")], pairs].concat()).unwrap();
            config.label_on(config.nic.as_deref().unwrap_or("eth0"))
        };
        assert_eq!(label(&[("iflabel", "a")]), Ok(Some("eth0:a".into())));
        assert_eq!(label(&[("nic", "eth1:b"), ("iflabel", "a")]), Ok(Some("eth1:b".into())));
        assert!(label(&[("iflabel", "much-too-long")]).is_err());
    }

    #[test]
    fn wrong_values_name_their_parameter() {
        assert!(config(&[]).err().unwrap().to_string().contains("ip"));
        assert!(
            config(&[("ip", "10.0.0.1"), ("arp_count", "many")])
                .err()
                .unwrap()
                .to_string()
                .contains("arp_count")
        );
        assert!(
            config(&[("ip", "10.0.0.1"), ("arp_count", "0")])
                .err()
                .unwrap()
                .to_string()
                .contains("arp_count")
        );
        assert!(config(&[("ip", "fe80::9")]).err().unwrap().to_string().contains("nic"));
        assert!(config(&[("ip", "fe80::9"), ("nic", "eth0")]).is_ok());
    }
}
