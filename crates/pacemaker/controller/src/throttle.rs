//! How many jobs the DC may run on each node at a time.
//!
//! Every node reports its maximum and its load level to the DC in upstream's `throttle` message.

use executor::Operation;
use xml::Element;

use crate::context::{Context, Env};
use crate::join::Integration;
use crate::message::Route;
use crate::transition::Graph;

const MODE: &str = "crm-limit-mode";
const MAXIMUM: &str = "crm-limit-max";

/// How busy a node is, relative to `load-threshold`. The numbers are those on the wire.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Load {
    #[default]
    Negligible = 0,
    Low = 0x1,
    Medium = 0x10,
    High = 0x100,
}

impl Load {
    /// Classifies a one-minute load average. `threshold` is a fraction of the processors; 0 disables throttling.
    pub fn of(average: f64, threshold: f64, processors: usize) -> Load {
        // A single processor must also run the cluster's own daemons.
        let capacity = if processors <= 1 { 0.6 } else { processors as f64 };
        let levels = [(2.0, Load::High), (1.6, Load::Medium), (1.2, Load::Low)];
        let exceeded = levels.into_iter().find(|(factor, _)| average > threshold * capacity * factor);
        exceeded.filter(|_| threshold > 0.0).map_or(Load::Negligible, |(_, load)| load)
    }

    /// Upstream has a level above `High`, with the same limit per node.
    fn from_wire(mode: u32) -> Load {
        let known = [Load::Negligible, Load::Low, Load::Medium];
        known.into_iter().find(|load| *load as u32 == mode).unwrap_or(Load::High)
    }
}

/// What a node reports about its capacity.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Throttle {
    pub load: Load,
    /// Concurrent jobs when the load is negligible.
    pub maximum: usize,
}

impl Throttle {
    /// Concurrent jobs at the present load; at least one.
    pub fn job_limit(self) -> usize {
        let limit = match self.load {
            Load::Negligible => self.maximum,
            Load::Low => self.maximum / 2,
            Load::Medium => self.maximum / 4,
            Load::High => 1,
        };
        limit.max(1)
    }
}

/// Identifies the operations that Relevo runs without a process.
pub(crate) type IsInstant = fn(&Operation) -> bool;

/// This node's capacity.
pub(crate) fn own(cx: &Context) -> Option<Throttle> {
    cx.peers.get(cx.config.id)?.throttle()
}

pub(crate) fn report(cx: &mut Context, env: &Env<'_>, dc: &str) {
    if dc != cx.config.name
        && let Some(throttle) = own(cx)
    {
        let route = Route { host: Some(dc), ..Route::to_all("throttle") };
        let attributes =
            [(MODE, (throttle.load as u32).to_string()), (MAXIMUM, throttle.maximum.to_string())];
        cx.out.send(env, "throttle_send_command", route, None, &attributes);
    }
}

pub(crate) fn read(message: Element<'_>) -> Option<Throttle> {
    let load = Load::from_wire(message.attr(MODE)?.parse().ok()?);
    Some(Throttle { load, maximum: message.attr(MAXIMUM)?.parse().ok()? })
}

/// Applies the nodes' job limits to a graph.
pub(crate) fn limit_jobs(
    cx: &Context,
    integration: &Integration,
    is_instant: Option<IsInstant>,
    graph: &mut Graph,
) {
    // Like upstream, assume that a node that has not reported yet is like this one and slightly loaded.
    let assumed = own(cx).map(|own| Throttle { load: Load::Low, ..own });
    for peer in cx.peers.running() {
        if let Some(throttle) = peer.throttle().or(assumed) {
            graph.slots.set_job_limit(&peer.name, throttle.job_limit());
        }
    }

    graph.assign_jobs(|action, xml, slots| {
        if integration.is_upstream(&cx.peers, action.host()) {
            action.loads_router = true;
        } else if action.host() != action.node {
            // The agent runs on the remote node, which does not report its capacity.
            if let Some(assumed) = assumed {
                slots.set_job_limit(&action.node, assumed.maximum);
            }
        } else if xml.child("primitive").is_some_and(cib_model::remote::is_connection) {
            // A connection needs no process, and one that waits for a dead host must not hold up the others.
            action.is_job = false;
        } else if let Some(is_instant) = is_instant {
            action.is_job = !Operation::read(xml).is_ok_and(|operation| is_instant(&operation));
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_job_limit_falls_with_the_load_but_never_below_one() {
        let jobs = |average, threshold, processors| {
            Throttle { load: Load::of(average, threshold, processors), maximum: 2 * processors }.job_limit()
        };
        // With 80% of 4 processors the levels begin at 3.84, 5.12 and 6.4.
        assert_eq!([3.8, 3.9, 5.2, 6.5].map(|average| jobs(average, 0.8, 4)), [8, 4, 2, 1]);
        assert_eq!([0.5, 0.6, 0.8, 99.0].map(|average| jobs(average, 0.8, 1)), [2, 1, 1, 1]);
        assert_eq!(jobs(99.0, 0.0, 4), 8, "a threshold of 0 disables throttling");
    }
}
