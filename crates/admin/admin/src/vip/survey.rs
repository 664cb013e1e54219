//! Whether a host can serve a virtual IP. The host runs the user's check, and changes nothing itself.

use std::net::IpAddr;
use std::time::Duration;

use agents::healthcheck::{Check, DEFAULT_TIMEOUT_MS};
use agents::installed::Installed;
use agents::ipaddr2::{contains, other_owner};
use agents::systemd::{self, UnitStatus};
use serde::{Deserialize, Serialize};
use sys::rtnl::Rtnl;

use crate::Paths;

/// The pcsd call that answers a [`Question`], given as `data_json`, with a [`Survey`].
pub const CALL: &str = "relevo_vip_survey";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    pub ip: IpAddr,
    pub prefix: Option<u8>,
    pub interface: Option<String>,
    pub unit: Option<String>,
    pub check: Option<String>,
    pub gateway: Option<IpAddr>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Survey {
    pub(super) host_name: String,
    /// The interface and the prefix length for the virtual IP.
    pub(super) place: Option<(String, u8)>,
    /// The host's own address in the network of the virtual IP.
    pub(super) own_address: Option<IpAddr>,
    pub(super) is_unit_active: bool,
    pub(super) problems: Vec<Problem>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub(super) enum Problem {
    #[error(
        "no interface is in the network of {0}; correct the address, or give its interface and its prefix length"
    )]
    NoNetwork(IpAddr),
    #[error("{0} is the network address or the broadcast address of its network")]
    Reserved(IpAddr),
    #[error("there is no interface {0}; 'ip link' lists them")]
    NoInterface(String),
    #[error("the interface {0} is down")]
    InterfaceDown(String),
    #[error("this node already has the address {0}; remove it, or stop the program that manages it")]
    Assigned(IpAddr),
    #[error("another host ({mac}) already answers for {ip}")]
    Answered { ip: IpAddr, mac: String },
    #[error("the network cannot be inspected: {0}")]
    Kernel(String),
    #[error("the systemd unit {0} is not installed, or is masked")]
    NoUnit(String),
    #[error("the check fails: {0}")]
    Check(String),
    #[error("the gateway does not answer: {0}")]
    Gateway(String),
    #[error("a gateway needs the agent ocf:pacemaker:ping, which is not installed")]
    NoPingAgent,
}

impl Survey {
    pub fn of_this_host(paths: &Paths, question: &Question) -> Survey {
        let mut survey = Survey { host_name: crate::remote::ssh::host_name(), ..Survey::default() };
        let network = survey.inspect_network(question);
        survey.problems.extend(network.err());
        if let Some(unit) = &question.unit {
            match systemd::status(unit) {
                UnitStatus::Unavailable => survey.problems.push(Problem::NoUnit(unit.clone())),
                status => survey.is_unit_active = status == UnitStatus::Active,
            }
        }
        let timeout = Duration::from_millis(DEFAULT_TIMEOUT_MS.into());
        let failure = |check: Check| check.run(timeout).err().map(|error| error.to_string());
        // The check of a stopped service can be judged only after the cluster has started it.
        if let Some(text) =
            question.check.as_ref().filter(|_| question.unit.is_none() || survey.is_unit_active)
        {
            let failure = text.parse::<Check>().map_or_else(|error| Some(error.to_string()), failure);
            survey.problems.extend(failure.map(Problem::Check));
        }
        if let Some(gateway) = question.gateway {
            let arguments = vec!["-nc1".into(), gateway.to_string()];
            survey
                .problems
                .extend(failure(Check::Program { path: "ping".into(), arguments }).map(Problem::Gateway));
            if Installed::find(&paths.agents.ocf, "pacemaker", "ping").is_none() {
                survey.problems.push(Problem::NoPingAgent);
            }
        }
        survey
    }

    fn inspect_network(&mut self, question: &Question) -> Result<(), Problem> {
        let (ip, failed) = (question.ip, |error: sys::Errno| Problem::Kernel(error.to_string()));
        let mut kernel = Rtnl::open().map_err(failed)?;
        let (links, addresses) = (kernel.links().map_err(failed)?, kernel.addresses().map_err(failed)?);
        let find = |name: &String| {
            links.iter().find(|link| link.name == *name).ok_or_else(|| Problem::NoInterface(name.clone()))
        };
        let named = question.interface.as_ref().map(find).transpose()?;
        let candidates = addresses.iter().filter(|own| named.is_none_or(|link| link.index == own.index));
        let own =
            candidates.rev().filter(|own| contains(own.ip, own.prefix, ip)).max_by_key(|own| own.prefix);
        let link = named.or_else(|| links.iter().find(|link| own.is_some_and(|own| own.index == link.index)));
        let (link, prefix) =
            link.zip(question.prefix.or(own.map(|own| own.prefix))).ok_or(Problem::NoNetwork(ip))?;
        self.place = Some((link.name.clone(), prefix));
        self.own_address = own.map(|own| own.ip);
        if let (IpAddr::V4(address), length @ ..=30) = (ip, own.map_or(prefix, |own| own.prefix)) {
            let host_bits = u32::MAX >> length;
            if [0, host_bits].contains(&(address.to_bits() & host_bits)) {
                return Err(Problem::Reserved(ip));
            }
        }
        if !link.is_running() {
            return Err(Problem::InterfaceDown(link.name.clone()));
        }
        if addresses.iter().any(|own| own.ip == ip) {
            return Err(Problem::Assigned(ip));
        }
        other_owner(link, ip).map_err(failed)?.map_or(Ok(()), |mac| Err(Problem::Answered { ip, mac }))
    }
}
