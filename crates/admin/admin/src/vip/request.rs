//! What the user asks for, and the checks that need no node.

use std::net::IpAddr;

use agents::healthcheck::{COUNTS, Check, InvalidCheck};
use serde::{Deserialize, Serialize};

use super::survey::Question;
use crate::report::common;
use crate::{Error, reports};

reports! {
    enum RequestReport {
        Address { text: String } = Other("'{text}' is not a unicast IP address, such as 192.0.2.10 or 2001:db8::10"),
        Prefix { text: String } = Other("'{text}' is not a valid prefix length for this address"),
        Service { text: String } = Other("'{text}' is not a systemd unit, such as systemd:haproxy"),
        Check { text: String } = Other("{text:?} is not valid: {}", InvalidCheck),
        Count = Other("fall and rise are numbers from {} to {}, and need a service or a check", COUNTS.start(), COUNTS.end()),
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// `IP` or `IP/PREFIX`.
    pub address: String,
    pub id: Option<String>,
    /// The nodes of the cluster that is created if there is none.
    pub nodes: Vec<String>,
    pub interface: Option<String>,
    /// A systemd unit, with or without `systemd:`.
    pub service: Option<String>,
    /// A URL, or a program with its arguments.
    pub check: Option<String>,
    pub gateway: Option<String>,
    /// The node to which the address returns whenever that node is healthy.
    pub prefer: Option<String>,
    pub fall: Option<u32>,
    pub rise: Option<u32>,
    /// Set explicit timeouts for the fastest failover.
    pub is_fast: bool,
}

fn unicast(text: &str) -> Result<IpAddr, Error> {
    let is_unicast = |ip: &IpAddr| !ip.is_unspecified() && !ip.is_loopback() && !ip.is_multicast();
    text.parse()
        .ok()
        .filter(is_unicast)
        .ok_or_else(|| Error::failed(RequestReport::Address { text: text.into() }))
}

impl Request {
    /// The equivalent command line.
    pub fn command(&self) -> String {
        let options = [
            ("id", self.id.clone()),
            ("nodes", (!self.nodes.is_empty()).then(|| self.nodes.join(","))),
            ("interface", self.interface.clone()),
            ("service", self.service.clone()),
            ("check", self.check.clone()),
            ("gateway", self.gateway.clone()),
            ("prefer", self.prefer.clone()),
            ("fall", self.fall.map(|count| count.to_string())),
            ("rise", self.rise.map(|count| count.to_string())),
        ];
        let options: String = options
            .into_iter()
            .filter_map(|(name, value)| Some(format!(" --{name} {}", base::shell::word(&value?))))
            .collect();
        let fast = if self.is_fast { " --fast" } else { "" };
        format!("relevo vip add {}{options}{fast}", base::shell::word(&self.address))
    }

    /// Validates the request, and returns what the nodes must be asked.
    ///
    /// # Errors
    /// The first value that is malformed.
    pub fn question(&self) -> Result<Question, Error> {
        let mut parts = self.address.splitn(2, '/');
        let ip = unicast(parts.next().unwrap_or_default())?;
        let lengths = 1..=if ip.is_ipv4() { 32 } else { 128 };
        let prefix = parts.next().map(|text| {
            let length = text.parse().ok().filter(|length| lengths.contains(length));
            length.ok_or_else(|| Error::failed(RequestReport::Prefix { text: text.into() }))
        });
        if let Some(report) = self.id.iter().flat_map(|id| common::invalid_id("id", id)).next() {
            return Err(report.into());
        }
        let unit = self
            .service
            .as_ref()
            .map(|text| text.trim_start_matches("systemd:").trim_end_matches(".service"));
        if let Some(text) = unit.filter(|name| !agents::systemd::is_unit_name(name)) {
            return Err(Error::failed(RequestReport::Service { text: text.into() }));
        }
        if let Some(text) = self.check.clone().filter(|text| text.parse::<Check>().is_err()) {
            return Err(Error::failed(RequestReport::Check { text }));
        }
        let has_check = unit.is_some() || self.check.is_some();
        if self.fall.iter().chain(&self.rise).any(|count| !has_check || !COUNTS.contains(count)) {
            return Err(Error::failed(RequestReport::Count));
        }
        Ok(Question {
            ip,
            prefix: prefix.transpose()?,
            interface: self.interface.clone(),
            unit: unit.map(str::to_string),
            check: self.check.clone(),
            gateway: self.gateway.as_deref().map(unicast).transpose()?,
        })
    }
}
