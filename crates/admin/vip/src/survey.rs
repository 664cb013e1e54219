//! What `relevo vip` asks of each node: above all, whether it can serve a virtual IP.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use admin::remote::{Body, Host, RequestReport};
use admin::{Env, Error, Paths, procedure, reports};
use agents::command_line::CommandLine;
use agents::healthcheck::{Check, DEFAULT_TIMEOUT_MS, own_addresses};
use agents::installed::Installed;
use agents::ipaddr2::{choose, other_owner};
use agents::systemd::{self, UnitStatus};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sys::rtnl::{self, Link, Rtnl};

use super::Request;
use super::keepalived::{Control, daemon};
use super::members::{self, Standing};
use super::request::{Address, Wanted};

/// The pcsd call that answers a [`Question`], given as `data_json`.
pub const CALL: &str = "relevo_vip_node";

reports! {
    pub(super) enum SurveyReport {
        OnNode { node: String, problem: String } = Other("{node}: {problem}"),
    }
}

/// Each with the name of its node.
pub(super) type Surveys = Vec<(String, Survey)>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Question {
    /// The host runs the user's checks, and changes nothing itself.
    Survey(Box<Request>),
    InspectKeepalived(PathBuf),
    ControlKeepalived(Control),
    /// The host's place in a cluster.
    Standing,
    /// The configuration and the keys of its cluster, for a host that is to join it.
    Description,
    Claim(super::claim::Action),
}

impl Question {
    /// This host's answer, as JSON: a `Result`.
    pub fn answer(&self, paths: &Paths) -> String {
        let answer = match self {
            Question::Survey(request) => {
                json!(
                    request
                        .wanted()
                        .map(|wanted| Survey::of_this_host(paths, &wanted))
                        .map_err(|_| "the request is invalid")
                )
            }
            Question::InspectKeepalived(file) => {
                json!(daemon::inspect(file).map_err(|error| error.to_string()))
            }
            Question::ControlKeepalived(control) => json!(control.run().map_err(|error| error.to_string())),
            Question::Claim(action) => json!(action.run().map_err(|error| error.to_string())),
            Question::Standing => json!(Standing::of_this_host(paths)),
            Question::Description => json!(members::describe(paths)),
        };
        answer.to_string()
    }
}

pub(super) fn ask<T: serde::de::DeserializeOwned>(
    env: &mut Env<'_>,
    hosts: &[Host],
    question: &Question,
) -> Result<Vec<(String, T)>, Error> {
    let mut answers = Vec::new();
    for (node, answer) in
        procedure::inspect::<Result<T, String>>(env, hosts, CALL, &Body::data_json(&json!(question)))?
    {
        match answer {
            Ok(answer) => answers.push((node, answer)),
            Err(problem) => return Err(Error::failed(SurveyReport::OnNode { node, problem })),
        }
    }
    Ok(answers)
}

pub(super) fn ask_one<T: serde::de::DeserializeOwned>(
    env: &mut Env<'_>,
    host: &Host,
    question: &Question,
) -> Result<T, Error> {
    let answer = ask(env, std::slice::from_ref(host), question)?.pop().map(|(_, answer)| answer);
    answer.ok_or_else(|| Error::failed(RequestReport::NoResponse { node: host.name.clone() }))
}

pub(super) fn failures(surveys: &Surveys, check: usize) -> Vec<&Problem> {
    let problems = surveys.iter().flat_map(|(_, survey)| &survey.problems);
    problems.filter(|problem| matches!(problem, Problem::Check { index, .. } if *index == check)).collect()
}

/// The failure of a check on the first node, if it fails on all of them.
pub(super) fn failure_on_all(surveys: &Surveys, check: usize) -> Option<&Problem> {
    let found = failures(surveys, check);
    found.first().copied().filter(|_| found.len() == surveys.len())
}

impl Survey {
    pub fn fails(&self, check: usize) -> bool {
        self.problems.iter().any(|problem| matches!(problem, Problem::Check { index, .. } if *index == check))
    }
}

/// Where a host would put an address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Place {
    pub interface: String,
    pub prefix: u8,
    /// The host's own addresses on the interface.
    pub interface_addresses: Vec<IpAddr>,
    /// The one among them that is in the network of the virtual IP.
    pub own_address: Option<IpAddr>,
    /// The prefix length of that address. Earlier releases do not report it.
    pub own_prefix: Option<u8>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Survey {
    pub host_name: String,
    /// In the order of the request's addresses.
    pub places: Vec<Option<Place>>,
    pub is_unit_active: bool,
    /// Earlier releases have no `vip-notify` agent.
    #[serde(default)]
    pub has_notify_agent: bool,
    pub problems: Vec<Problem>,
    /// The files of systemd-networkd that make it remove the addresses. Earlier releases do not report them.
    #[serde(default)]
    pub networkd_files: Vec<String>,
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
    #[error(
        "this node already has the address {0}; remove it, or stop the program that manages it. For keepalived, use 'relevo vip import'"
    )]
    Assigned(IpAddr),
    #[error("another host ({mac}) already answers for {ip}")]
    Answered { ip: IpAddr, mac: String },
    #[error("the network cannot be inspected: {0}")]
    Kernel(String),
    #[error("the systemd unit {0} is not installed, or is masked")]
    NoUnit(String),
    #[error("the check fails: {cause}")]
    Check { index: usize, cause: String },
    #[error("{0}")]
    Program(String),
    #[error("the gateway does not answer: {0}")]
    Gateway(String),
    #[error("a gateway needs the agent ocf:pacemaker:ping, which is not installed")]
    NoPingAgent,
}

impl From<sys::Errno> for Problem {
    fn from(error: sys::Errno) -> Problem {
        Problem::Kernel(error.to_string())
    }
}

fn link_named<'a>(links: &'a [Link], name: &str) -> Result<&'a Link, Problem> {
    links.iter().find(|link| link.name == name).ok_or_else(|| Problem::NoInterface(name.into()))
}

fn require_running(link: &Link) -> Result<(), Problem> {
    if link.is_running() { Ok(()) } else { Err(Problem::InterfaceDown(link.name.clone())) }
}

impl Place {
    fn find(address: &Address, links: &[Link], own: &[&rtnl::Address]) -> Result<Place, Problem> {
        let ip = address.ip;
        let named = address.interface.as_ref().map(|name| link_named(links, name)).transpose()?;
        let (link, nearest) =
            choose(ip, named.map_or(links, std::slice::from_ref), own.iter().copied()).unzip();

        let link = named.or(link);
        let link_local = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local()).then_some(64);
        let prefix = address.prefix.or(nearest.map(|own| own.prefix)).or(link_local);
        let (link, prefix) = link.zip(prefix).ok_or(Problem::NoNetwork(ip))?;

        if let (IpAddr::V4(address), length @ ..=30) = (ip, nearest.map_or(prefix, |own| own.prefix)) {
            let host_bits = u32::MAX >> length;
            if [0, host_bits].contains(&(address.to_bits() & host_bits)) {
                return Err(Problem::Reserved(ip));
            }
        }
        Ok(Place {
            interface: link.name.clone(),
            prefix,
            interface_addresses: own.iter().filter(|own| own.index == link.index).map(|own| own.ip).collect(),
            own_address: nearest.map(|own| own.ip),
            own_prefix: nearest.map(|own| own.prefix),
        })
    }
}

fn require_free(link: &Link, ip: IpAddr, assigned: &[rtnl::Address]) -> Result<(), Problem> {
    require_running(link)?;
    if assigned.iter().any(|own| own.ip == ip) {
        return Ok(());
    }
    other_owner(link, ip)?.map_or(Ok(()), |mac| Err(Problem::Answered { ip, mac }))
}

impl Survey {
    pub fn of_this_host(paths: &Paths, wanted: &Wanted<'_>) -> Survey {
        let mut survey = Survey {
            host_name: admin::remote::ssh::host_name(),
            has_notify_agent: true,
            ..Survey::default()
        };
        if let Err(problem) = survey.inspect_network(wanted, true) {
            survey.problems.push(problem);
        }
        if let Some(unit) = wanted.unit {
            match systemd::status(unit) {
                UnitStatus::Unavailable => survey.problems.push(Problem::NoUnit(unit.into())),
                status => survey.is_unit_active = status == UnitStatus::Active,
            }
        }
        survey.run_checks(wanted);

        for command in &wanted.hooks {
            if let Err(error) = command.verify(wanted.request.hook_user.as_deref()) {
                survey.problems.push(Problem::Program(error.to_string()));
            }
        }
        if let Some(gateway) = wanted.gateway {
            survey.inspect_gateway(paths, gateway);
        }
        survey.problems.dedup();
        survey
    }

    /// Only where the addresses belong. It sends nothing and runs nothing, so that a start does not wait.
    pub fn of_places(wanted: &Wanted<'_>) -> Survey {
        let mut survey = Survey::default();
        if let Err(problem) = survey.inspect_network(wanted, false) {
            survey.problems.push(problem);
        }
        survey
    }

    fn inspect_network(&mut self, wanted: &Wanted<'_>, asks_network: bool) -> Result<(), Problem> {
        let mut kernel = Rtnl::open()?;
        let links = kernel.links()?;
        let assigned = kernel.addresses()?;
        let mut own = own_addresses(&assigned);
        let managed = daemon::managed_addresses();
        own.retain(|own| {
            !managed.contains(&own.ip) && wanted.addresses.iter().all(|address| address.ip != own.ip)
        });

        for address in &wanted.addresses {
            if assigned.iter().any(|own| own.ip == address.ip) {
                self.problems.push(Problem::Assigned(address.ip));
            }
            let place = Place::find(address, &links, &own);
            let usable = place.clone().and_then(|place| match asks_network {
                true => require_free(link_named(&links, &place.interface)?, address.ip, &assigned),
                false => Ok(()),
            });
            self.problems.extend(usable.err());
            self.places.push(place.ok());
        }

        let used = links
            .iter()
            .filter(|link| self.places.iter().flatten().any(|place| place.interface == link.name));
        self.networkd_files =
            used.filter_map(|link| sys::networkd::forgetful("/".as_ref(), link.index)).collect();

        for name in &wanted.request.tracked {
            self.problems.extend(link_named(&links, name).and_then(require_running).err());
        }
        Ok(())
    }

    fn run_checks(&mut self, wanted: &Wanted<'_>) {
        // The check of a stopped service can be judged only after the cluster has started it.
        let can_pass = wanted.unit.is_none() || self.is_unit_active;
        for (index, timed) in wanted.checks.iter().enumerate() {
            let Some(check) = &timed.check else { continue };
            let user = timed.user.as_deref();

            if let Check::Program(command) = check
                && let Err(error) = command.verify(user)
            {
                self.problems.push(Problem::Program(error.to_string()));
            } else if can_pass
                && let Err(error) = check.run(user, Duration::from_millis(timed.timeout.0.into()))
            {
                self.problems.push(Problem::Check { index, cause: error.to_string() });
            }
        }
    }

    fn inspect_gateway(&mut self, paths: &Paths, gateway: IpAddr) {
        let ping =
            CommandLine::of_words(["ping", "-nc1", &gateway.to_string()]).map_err(std::io::Error::other);
        if let Err(error) =
            ping.and_then(|ping| ping.run(None, Duration::from_millis(DEFAULT_TIMEOUT_MS.into())))
        {
            self.problems.push(Problem::Gateway(error.to_string()));
        }
        if Installed::find(&paths.agents.ocf, "pacemaker", "ping").is_none() {
            self.problems.push(Problem::NoPingAgent);
        }
    }
}
