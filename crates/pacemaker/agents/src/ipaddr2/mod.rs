//! `IPaddr2`: a virtual IP address, managed with netlink and raw frames instead of a shell.
//!
//! [`run`] executes an action. Parameters, their meaning and the exit statuses are those of the packaged agent (`man
//! ocf_heartbeat_IPaddr2`). [`foreign`] and [`replaces_packaged`] decide which of the two runs a resource.

mod announce;
mod config;
mod conflict;
mod describe;
mod echo;
pub mod lease;
mod packaged;
mod place;

use std::net::IpAddr;
use std::time::{Duration, Instant};

use announce::announce_in_background;
pub use announce::reclaim;
pub(crate) use announce::{YIELDING_TIME, announce_once};
use base::{OcfExit, Task};
use cib_model::vip::OWNED_PARAMETER;
use config::Config;
pub(crate) use conflict::served_elsewhere;
pub use conflict::{other_owner, rivals};
pub use echo::responders;
pub use packaged::Packaged;
use place::{Place, Unplaced};
pub use place::{choose, contains};
use sys::rtnl::{Address, AddressOptions, Link, Rtnl};

use crate::healthcheck::{has_link_fault, is_partly_working, may_restore};
use crate::log;
use crate::{Agent, Outcome, Parameters};

pub const AGENT: Agent = Agent {
    name: "IPaddr2",
    providers: &["heartbeat", "relevo"],
    metadata: describe::describe,
    run,
    foreign,
    is_stopped,
    is_instant,
};

/// Address flags for duplicate address detection: disabled (IFA_F_NODAD), failed, and in progress.
const NODAD: u32 = 0x02;
const DADFAILED: u32 = 0x08;
const TENTATIVE: u32 = 0x40;
/// Timeout and polling interval for duplicate address detection.
const DAD_WAIT: Duration = Duration::from_secs(10);
const DAD_POLL: Duration = Duration::from_millis(50);

/// Parameters for features that only the packaged agent supports.
const FOREIGN: &[&str] = &[
    "mac",
    "clusterip_hash",
    "lvs_support",
    "lvs_ipv6_addrlabel",
    "unique_clone_address",
    "flush_routes",
    "run_arping",
    "network_namespace",
    "send_arp_opts",
    "arp_sender",
    "proto",
];

fn foreign(parameters: &Parameters) -> Option<String> {
    let usual = |name: &&&str| {
        matches!(parameters.text(name), None | Some("false" | "no" | "0" | "sourceip-sourceport"))
    };
    let is_ipv4 = parameters.text("ip").is_some_and(|ip| !ip.contains(':'));
    let applies = |name: &&&str| !(is_ipv4 && **name == "lvs_ipv6_addrlabel");
    if let Some(name) = FOREIGN.iter().filter(applies).find(|name| !usual(name)) {
        return Some(format!("{name} requires the agent from the resource-agents package"));
    }
    if parameters.number("CRM_meta_clone_max", 1) != Some(1) {
        return Some("a cloned address requires the agent from the resource-agents package".into());
    }
    match Config::read(parameters) {
        Ok(config) if config.ip.is_loopback() => Some("a loopback address".into()),
        Ok(config) if config.ip.is_ipv6() && config.label.is_some() => {
            Some("a label on an IPv6 address".into())
        }
        Ok(config) if is_on_infiniband(&config) => {
            Some("an InfiniBand address requires the agent from the resource-agents package".into())
        }
        Ok(_) => None,
        Err(reason) => Some(reason.to_string()),
    }
}

fn has_owner(parameters: &Parameters) -> bool {
    parameters.text(OWNED_PARAMETER).is_some()
}

/// Whether this agent runs a resource whose parameters it supports. The answer is the same for all actions.
pub(crate) fn replaces_packaged(parameters: &Parameters) -> bool {
    parameters.provider == "relevo" || has_owner(parameters) || is_equivalent(Packaged::current(), parameters)
}

fn is_equivalent(packaged: Packaged, parameters: &Parameters) -> bool {
    match packaged {
        Packaged::Absent | Packaged::Debian12 => true,
        // That agent gives an IPv6 address a label, which keeps it from being the source of outgoing connections.
        Packaged::Debian13 => parameters.text("ip").is_some_and(|ip| !ip.contains(':')),
        Packaged::Other => false,
    }
}

fn is_on_infiniband(config: &Config) -> bool {
    /// Length of an IP-over-InfiniBand hardware address (RFC 4391).
    const ADDRESS_BYTES: usize = 20;

    // This is asked several times for each action, and listing the interfaces costs as much as the action itself.
    let modules = std::path::Path::new("/sys/module");
    if modules.exists() && !modules.join("ib_ipoib").exists() {
        return false;
    }

    let is_infiniband = |link: &Link| link.mac.len() == ADDRESS_BYTES;
    let Ok(mut kernel) = Rtnl::open() else { return false };
    kernel.links().is_ok_and(|links| links.iter().any(is_infiniband))
        && place::find(&mut kernel, config).is_ok_and(|place| is_infiniband(&place.link))
}

/// True if no interface has the address, whatever the other parameters are.
fn is_stopped(parameters: &Parameters) -> bool {
    // An unknown agent may have more to undo than the address.
    if Packaged::current() == Packaged::Other {
        return false;
    }
    // With these the packaged agent uses another address or another network namespace.
    if parameters.is_true("unique_clone_address", false) || parameters.text("network_namespace").is_some() {
        return false;
    }
    let Some(text) = parameters.text("ip") else { return true };
    match text.trim().parse::<IpAddr>() {
        Ok(ip) => Rtnl::open()
            .and_then(|mut kernel| kernel.addresses())
            .is_ok_and(|all| all.iter().all(|a| a.ip != ip)),
        // `ip address` lists canonical forms only, and the packaged agent looks for the parameter's text in that list.
        Err(_) => true,
    }
}

/// Every action is instant except a start that must wait for duplicate address detection.
fn is_instant(action: &Task, parameters: &Parameters) -> bool {
    let is_ipv6 = parameters.text("ip").is_some_and(|ip| ip.contains(':'));
    *action != Task::Start || !is_ipv6 || parameters.is_true("nodad", false)
}

/// Executes an action.
pub fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let config = match Config::read(parameters) {
        Ok(config) => config,
        // A resource with an invalid configuration cannot be running.
        Err(_) if *action == Task::Stop => return Outcome::of(OcfExit::OK),
        Err(reason) => return Outcome::because(OcfExit::NOT_CONFIGURED, reason.to_string()),
    };
    let mut kernel = match Rtnl::open() {
        Ok(kernel) => kernel,
        Err(error) => return Outcome::because(OcfExit::UNKNOWN_ERROR, format!("netlink: {error}")),
    };
    let result = match action {
        Task::Start => start(&mut kernel, &config),
        Task::Stop => stop(&mut kernel, &config),
        Task::Monitor | Task::Status => {
            monitor(&mut kernel, &config, parameters.number("CRM_meta_interval", 0))
        }
        Task::ValidateAll => placed(&mut kernel, &config).map(|_| Outcome::of(OcfExit::OK)),
        // Used only when run as a program: sends the remaining announcements after the agent has returned.
        Task::Other(name) if &**name == "announce" => return announce::rest(&mut kernel, &config),
        other => return Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{other}'")),
    };
    let outcome = result.unwrap_or_else(|outcome| outcome);

    if outcome.exit == OcfExit::OK || !config.is_watched {
        return outcome;
    }

    let is_tolerated = match action {
        Task::Start => is_left_to_link_check(&mut kernel, &config),
        Task::Monitor if !parameters.is_probe() => outlasts_link_fault(&mut kernel, &config, parameters),
        _ => false,
    };
    if is_tolerated { Outcome::of(OcfExit::OK) } else { outcome }
}

/// The interface on which the address would start.
pub fn interface(parameters: &Parameters) -> Option<Link> {
    let config = Config::read(parameters).ok()?;
    Some(place::find(&mut Rtnl::open().ok()?, &config).ok()?.link)
}

fn has_place(kernel: &mut Rtnl, config: &Config) -> bool {
    place::find(kernel, config).is_ok_and(|place| config.ip.is_ipv4() || has_ipv6(&place.link))
}

/// Whether the node has no place for one of several addresses of `relevo vip`. The link check reports that, and moves them
/// if another node is better. A failure of this resource would stop the others, or move them at each retry.
fn is_left_to_link_check(kernel: &mut Rtnl, config: &Config) -> bool {
    !has_place(kernel, config) && is_partly_working(config.ip)
}

/// Handles a missing address of `relevo vip`, and returns whether it still counts as started.
///
/// An interface loses its addresses when it is recreated or reconfigured. The link check decides whether that lasts long
/// enough for a move; a failed monitor would bypass its hold time. Once the place is back, the address is added again.
fn outlasts_link_fault(kernel: &mut Rtnl, config: &Config, parameters: &Parameters) -> bool {
    let link = place::find(kernel, config).ok().map(|place| place.link);
    let link = link.filter(|link| link.is_up() && (config.ip.is_ipv4() || has_ipv6(link)));
    let Some(link) = link else { return has_link_fault(config.ip) || may_restore(config.ip) };
    if !may_restore(config.ip) {
        return has_link_fault(config.ip);
    }

    // Another node has taken over during a longer fault. The cluster is about to stop this copy.
    let is_taken = conflict::served_elsewhere(&link, &[config.ip], None).is_ok_and(|hosts| !hosts.is_empty());
    if is_taken {
        return true;
    }

    // A monitor must not wait for duplicate address detection.
    if !is_instant(&Task::Start, parameters) || start(kernel, config).is_err() {
        return false;
    }
    log::notice(parameters.id(), &format!("added {} again after a fault of its interface", config.ip));
    true
}

fn has_ipv6(link: &Link) -> bool {
    let setting = std::fs::read_to_string(format!("/proc/sys/net/ipv6/conf/{}/disable_ipv6", link.name));
    setting.is_ok_and(|value| value.trim() == "0")
}

fn failed(what: &str) -> impl Fn(sys::Errno) -> Outcome {
    let what = what.to_string();
    move |error| {
        let exit = if matches!(error, sys::Errno::PERM | sys::Errno::ACCESS) {
            OcfExit::INSUFFICIENT_PRIV
        } else {
            OcfExit::UNKNOWN_ERROR
        };
        Outcome::because(exit, format!("{what}: {error}"))
    }
}

fn links(kernel: &mut Rtnl) -> Result<Vec<Link>, Outcome> {
    kernel.links().map_err(failed("cannot list interfaces"))
}

/// Finds the address on its expected interface. On another interface, or with another prefix length, it does not belong to
/// this resource.
fn served(kernel: &mut Rtnl, config: &Config, place: &Place) -> Result<Option<Address>, Outcome> {
    let addresses = kernel.addresses().map_err(failed("cannot list addresses"))?;
    let is_ours = |a: &Address| a.ip == config.ip && a.index == place.link.index && a.prefix == place.prefix;
    Ok(addresses.into_iter().find(is_ours))
}

/// Returns whether the address is [`served`], and then takes its [`lease`].
fn keep_served(kernel: &mut Rtnl, config: &Config, place: &Place) -> Result<bool, Outcome> {
    let Some(address) = served(kernel, config, place)? else { return Ok(false) };
    lease::take(kernel, &address, !config.no_prefix_route).map_err(|error| {
        Outcome::because(OcfExit::UNKNOWN_ERROR, format!("cannot give {} a lifetime: {error}", config.ip))
    })?;
    Ok(true)
}

/// `interval_ms` is the operation's interval. It is 0 for a probe, which checks whether the resource is running at all.
fn monitor(kernel: &mut Rtnl, config: &Config, interval_ms: Option<u64>) -> Result<Outcome, Outcome> {
    let is_probe = interval_ms == Some(0);
    let place = match place::find(kernel, config) {
        Ok(place) => place,
        Err(Unplaced::Kernel(outcome)) => return Err(outcome),
        Err(_) if is_probe => return Ok(Outcome::of(OcfExit::NOT_RUNNING)),
        Err(Unplaced::NoInterface(text)) if config.prefix.is_some() => {
            return Ok(Outcome::because(OcfExit::NOT_RUNNING, text));
        }
        Err(unplaced) => return Err(unplaced.outcome(false)),
    };
    if !keep_served(kernel, config, &place)? {
        return Ok(Outcome::of(OcfExit::NOT_RUNNING));
    }
    if config.refresh_count > 0 && !config.ip.is_ipv6() {
        announce_in_background(&place.link, config.ip, config.refresh_count, config.interval, false);
    }
    Ok(Outcome::of(OcfExit::OK))
}

fn stop(kernel: &mut Rtnl, config: &Config) -> Result<Outcome, Outcome> {
    let ours = match place::find(kernel, config) {
        Ok(place) if !config.is_watched || place.link.is_loopback() => served(kernel, config, &place)?,
        // The interface may have lost its routes or its name, but not the address.
        _ => place::forlorn(kernel, config)?,
    };
    lease::release(config.ip);
    if let Some(address) = ours {
        match delete_alone(kernel, &address) {
            // The address may already have been removed by another process.
            Ok(()) | Err(sys::Errno::ADDRNOTAVAIL) => {}
            Err(error) => return Err(failed(&format!("cannot remove {}", config.ip))(error)),
        }
    }
    Ok(Outcome::of(OcfExit::OK))
}

/// Without `promote_secondaries`, the kernel deletes all later IPv4 addresses of a network together with the first. The
/// setting stays on, because restoring it would race with the stop of another address.
fn delete_alone(kernel: &mut Rtnl, address: &Address) -> Result<(), sys::Errno> {
    /// IFA_F_SECONDARY.
    const SECONDARY: u32 = 0x01;
    let depends = |other: &Address| {
        other.index == address.index
            && other.flags & SECONDARY != 0
            && contains(address.ip, address.prefix, other.ip)
    };

    if address.ip.is_ipv4()
        && address.flags & SECONDARY == 0
        && kernel.addresses()?.iter().any(depends)
        && let Some(link) = kernel.links()?.iter().find(|link| link.index == address.index)
    {
        // The file is read-only in some containers, and the address must be removed there too.
        let _ = std::fs::write(format!("/proc/sys/net/ipv4/conf/{}/promote_secondaries", link.name), "1");
    }
    kernel.delete_address(address.index, address.ip, address.prefix)
}

/// The interface and label for the address. Configuration errors are detected here.
fn placed(kernel: &mut Rtnl, config: &Config) -> Result<(Place, Option<String>), Outcome> {
    // A configuration error rules out all nodes. `relevo vip` has verified the interface, so only this node is at fault.
    let place = place::find(kernel, config).map_err(|unplaced| unplaced.outcome(!config.is_watched))?;
    let label = config.label_on(&place.link.name);
    let label = label.map_err(|why| Outcome::because(OcfExit::NOT_CONFIGURED, why.to_string()))?;
    Ok((place, label))
}

fn start(kernel: &mut Rtnl, config: &Config) -> Result<Outcome, Outcome> {
    let (place, label) = placed(kernel, config)?;
    let Place { link, prefix, .. } = &place;
    if keep_served(kernel, config, &place)? {
        return Ok(Outcome::of(OcfExit::OK));
    }
    let options = AddressOptions {
        broadcast: config.broadcast(*prefix, place.broadcast),
        label,
        flags: if config.ip.is_ipv6() && config.no_dad { NODAD } else { 0 },
        preferred_s: config.preferred_s,
        // A leased IPv6 address gets a route of its own.
        no_prefix_route: config.no_prefix_route || config.ip.is_ipv6() && sys::service::is_in_container(),
    };
    if let Err(error) = kernel.add_address(link.index, config.ip, *prefix, &options) {
        return Err(failed(&format!("cannot add {}/{prefix} to {}", config.ip, link.name))(error));
    }
    if !link.is_up() {
        kernel.set_up(link.index, true).map_err(failed(&format!("cannot bring up {}", link.name)))?;
    }
    if sys::service::is_in_container() {
        keep_served(kernel, config, &place)?;
    }
    if config.ip.is_ipv6() && !config.no_dad && !link.is_loopback() {
        wait_until_usable(kernel, config, &place)?;
    }

    announce_in_background(link, config.ip, config.count, config.interval, config.is_watched);
    Ok(Outcome::of(OcfExit::OK))
}

/// An IPv6 address is unusable until the kernel has completed duplicate address detection.
fn wait_until_usable(kernel: &mut Rtnl, config: &Config, place: &Place) -> Result<(), Outcome> {
    let begin = Instant::now();
    while begin.elapsed() < DAD_WAIT {
        let Some(address) = served(kernel, config, place)? else { break };
        if address.flags & DADFAILED != 0 {
            let _ = kernel.delete_address(address.index, address.ip, address.prefix);
            let text =
                format!("address conflict on {}: another host already uses {}", place.link.name, config.ip);
            return Err(Outcome::because(OcfExit::UNKNOWN_ERROR, text));
        }
        if address.flags & TENTATIVE == 0 {
            break;
        }
        std::thread::sleep(DAD_POLL);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(pairs: &[(&str, &str)]) -> Parameters {
        Parameters::new("vip", pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())))
    }

    #[test]
    fn invalid_parameters_are_rejected_except_for_stop() {
        assert_eq!(run(&Task::Start, &with(&[("ip", "172.31.0.300")])).exit, OcfExit::NOT_CONFIGURED);
        assert_eq!(run(&Task::Monitor, &with(&[("ip", "")])).exit, OcfExit::NOT_CONFIGURED);
        assert_eq!(run(&Task::Stop, &with(&[("ip", "x")])).exit, OcfExit::OK);
        assert_eq!(run(&Task::Monitor, &with(&[("ip", "192.0.2.77")])).exit, OcfExit::NOT_RUNNING);
    }

    #[test]
    fn unsupported_features_are_delegated_to_the_packaged_agent() {
        let ip = ("ip", "10.0.0.1");
        let left = |name: &str, value: &str| foreign(&with(&[ip, (name, value)])).is_some();
        assert!(!left("lvs_support", "false") && left("lvs_support", "true"));
        assert!(left("network_namespace", "blue"));
        assert!(!left("lvs_ipv6_addrlabel", "true"), "it means nothing for IPv4");
        assert!(foreign(&with(&[("ip", "fd00::1"), ("lvs_ipv6_addrlabel", "true")])).is_some());
        assert!(!left("CRM_meta_clone_max", "1") && left("CRM_meta_clone_max", "2"));
        assert!(foreign(&with(&[("ip", "999.1.1.1")])).is_some());
    }

    #[test]
    fn an_agent_that_has_not_been_compared_runs_itself() {
        let four = with(&[("ip", "192.0.2.77")]);
        let six = with(&[("ip", "fd00::1")]);
        let all = [Packaged::Absent, Packaged::Debian12, Packaged::Debian13, Packaged::Other];
        assert_eq!(all.map(|packaged| is_equivalent(packaged, &four)), [true, true, true, false]);
        assert_eq!(all.map(|packaged| is_equivalent(packaged, &six)), [true, true, false, false]);

        let owned = six.with(OWNED_PARAMETER, "vip");
        assert!(AGENT.handles(&owned));
        assert!(!AGENT.handles(&owned.with("trace_ra", "1")));
    }

    #[test]
    fn only_duplicate_address_detection_takes_time() {
        let six = ("ip", "fd00::1");
        assert!(!is_instant(&Task::Start, &with(&[six])) && is_instant(&Task::Stop, &with(&[six])));
        assert!(is_instant(&Task::Start, &with(&[six, ("nodad", "true")])));
        assert!(is_instant(&Task::Start, &with(&[("ip", "10.0.0.1")])));
    }
}
