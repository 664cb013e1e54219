//! `vip-route`: a route that exists only on the holder of a virtual IP.
//!
//! Unlike `ocf:heartbeat:Route`, it stops successfully when its interface is gone, which is when the address must move.

use std::io;
use std::time::Duration;

use base::{OcfExit, Task};
use sys::child::Spawn;

use crate::environment::{Described, metadata};
use crate::{Agent, Outcome, Parameters};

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
const PROTOCOL: &str = "245";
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
        .args(["proto", PROTOCOL]);
    let finished = spawn.run(TIMEOUT)?;
    if finished.is_success() {
        Ok(finished.stdout)
    } else {
        Err(io::Error::other(finished.stderr_text().trim()))
    }
}

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let route = parameters.text("route").unwrap_or_default();
    // The query fails if the interface or the table does not exist.
    let exists = || is_valid(route) && ip_route("show", route).is_ok_and(|lines| !lines.is_empty());

    match action {
        Task::Start | Task::ValidateAll if !is_valid(route) => {
            Outcome::because(OcfExit::NOT_CONFIGURED, "route must be like '203.0.113.0/24 via 192.0.2.1'")
        }
        // A route of the node's own to the same destination stays, and applies again after the stop.
        Task::Start if !exists() => Outcome::of_result(ip_route("prepend", route).map(drop)),
        Task::Stop if exists() => match ip_route("delete", route) {
            Err(error) if exists() => Outcome::of_result(Err(error)),
            _ => Outcome::of(OcfExit::OK),
        },
        Task::Monitor | Task::Status if !exists() => Outcome::of(OcfExit::NOT_RUNNING),
        Task::Start | Task::Stop | Task::Monitor | Task::Status | Task::ValidateAll => {
            Outcome::of(OcfExit::OK)
        }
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
