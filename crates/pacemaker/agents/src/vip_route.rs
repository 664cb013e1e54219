//! `vip-route`: a route that exists only on the holder of a virtual IP.
//!
//! Unlike `ocf:heartbeat:Route`, it stops successfully when its interface is gone, which is when the address must move.

use std::io;
use std::time::Duration;

use base::{OcfExit, Task};
use sys::child::Spawn;

use crate::environment::{Described, metadata};
use crate::network_watcher::{Duty, duty};
use crate::{Agent, Outcome, Parameters, log};

pub(crate) const AGENT: Agent = Agent {
    name: "vip-route",
    providers: &["relevo"],
    metadata: describe,
    run,
    foreign: |_| None,
    is_stopped: |_| false,
    is_instant: |_, _| false,
};

/// An unassigned routing protocol number, which tells these routes from the node's own.
pub(crate) const PROTOCOL: u8 = 245;
const TIMEOUT: Duration = Duration::from_secs(5);
/// The options of `ip route` that can both create and select a route.
pub const OPTIONS: [&str; 6] = ["via", "dev", "src", "metric", "table", "scope"];

/// Whether the text is a destination, followed by some of [`OPTIONS`] with their values.
pub fn is_valid(route: &str) -> bool {
    let words: Vec<&str> = route.split(' ').filter(|word| !word.is_empty()).collect();
    let Some((destination, options)) = words.split_first() else { return false };
    let network = destination.split('/').next().unwrap_or_default();

    (*destination == "default" || network.parse::<std::net::IpAddr>().is_ok())
        && !options.is_empty()
        && options.chunks(2).all(|pair| matches!(pair, [name, _] if OPTIONS.contains(name)))
        && words.iter().all(|word| base::shell::is_plain(word))
}

fn ip_route(verb: &str, route: &str) -> io::Result<Vec<u8>> {
    let family = if route.contains(':') { "-6" } else { "-4" };
    let spawn = Spawn::new("ip")
        .args([family, "route", verb])
        .args(route.split_whitespace())
        .args(["proto", &PROTOCOL.to_string()]);
    let finished = spawn.run(TIMEOUT)?;
    if finished.is_success() {
        Ok(finished.stdout)
    } else {
        Err(io::Error::other(finished.stderr_text().trim()))
    }
}

fn exists(route: &str) -> bool {
    // The query fails if the interface or the table does not exist.
    is_valid(route) && ip_route("show", route).is_ok_and(|lines| !lines.is_empty())
}

/// Returns whether the route was missing.
fn add(route: &str) -> io::Result<bool> {
    if exists(route) {
        return Ok(false);
    }
    // A route of the node's own to the same destination stays, and applies again after the stop.
    ip_route("prepend", route).map(|_| true)
}

/// Adds the route of a resource again, unless the resource has stopped.
pub(crate) fn restore(id: &str) -> io::Result<()> {
    let _lock = duty::lock(id)?;
    let Some(parameters) = Duty::Route.read(id) else { return Ok(()) };

    let route = parameters.text("route").unwrap_or_default();
    if add(route)? {
        log::notice(id, &format!("restored the route {route}"));
    }
    Ok(())
}

fn stop(id: &str, route: &str) -> io::Result<()> {
    Duty::Route.remove(id)?;
    // This waits for a restoration that has begun.
    let _lock = duty::lock_for_stop(id);

    if !exists(route) {
        return Ok(());
    }
    match ip_route("delete", route) {
        Err(error) if exists(route) => Err(error),
        _ => Ok(()),
    }
}

fn monitor(parameters: &Parameters, route: &str) -> Outcome {
    let id = parameters.id();
    if !(exists(route) || restore(id).is_ok() && exists(route)) {
        // No stop follows a probe that finds nothing.
        let _ = Duty::Route.remove(id);
        return Outcome::of(OcfExit::NOT_RUNNING);
    }

    if Duty::Route.is_assigned(id) {
        return Outcome::of(OcfExit::OK);
    }
    // An earlier release has started it.
    Outcome::of_result(Duty::Route.save(parameters))
}

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let route = parameters.text("route").unwrap_or_default();

    match action {
        Task::Start | Task::ValidateAll if !is_valid(route) => {
            Outcome::because(OcfExit::NOT_CONFIGURED, "route must be like '203.0.113.0/24 via 192.0.2.1'")
        }
        Task::Start => Outcome::of_result(add(route).and_then(|_| Duty::Route.save(parameters))),
        Task::Stop => Outcome::of_result(stop(parameters.id(), route)),
        Task::Monitor | Task::Status => monitor(parameters, route),
        Task::ValidateAll => Outcome::of(OcfExit::OK),
        _ => Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{action}'")),
    }
}

fn describe() -> String {
    let route = (
        "route",
        "string",
        "",
        "Destination, then any of via, dev, src, metric, table and scope, as for ip route",
    );
    let actions = [
        ("start", "20s", "", ""),
        ("stop", "20s", "", ""),
        ("monitor", "20s", "10s", ""),
        ("validate-all", "20s", "", ""),
        ("meta-data", "5s", "", ""),
    ];
    let long = "Colocate this resource with a virtual IP, and start it after that address.";
    let parameters = [Described { required: true, ..Described::optional(route) }];
    metadata((AGENT.name, "1.1"), "A route that moves with a virtual IP", long, &parameters, &actions)
}
