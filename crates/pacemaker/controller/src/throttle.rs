//! How many jobs the DC may run on each node at a time.
//!
//! Every node reports its maximum and its load level to the DC in upstream's `throttle` message.

use base::NodeId;
use executor::Operation;
use xml::Element;

use crate::core::{Controller, Env, Output};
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

impl Controller {
    /// Identifies the operations that Relevo runs without a process. They do not count as jobs.
    pub fn set_builtin_agents(&mut self, is_instant: fn(&Operation) -> bool) {
        self.is_instant = Some(is_instant);
    }

    /// This node's capacity, as last set.
    pub fn throttle(&self) -> Option<Throttle> {
        self.peers.0.get(&self.config.id)?.throttle
    }

    /// Sets this node's capacity, and tells the DC if it has changed.
    pub fn set_throttle(&mut self, env: &Env<'_>, throttle: Throttle) {
        if self.throttle() != Some(throttle) {
            self.note_throttle(self.config.id, throttle);
            self.report_throttle(env);
            self.run_graphs(env);
        }
    }

    pub(crate) fn report_throttle(&mut self, env: &Env<'_>) {
        let dc = self.dc_name().filter(|dc| *dc != self.config.name).map(str::to_string);
        let Some((dc, throttle)) = dc.zip(self.throttle()) else { return };
        let route = Route { task: "throttle", to: "crmd", from: "crmd", host: Some(&dc) };
        let mut message = self.messages.request("throttle_send_command", route, env.wall_s, None);
        let root = message.root();
        message.set_attr(root, MODE, &(throttle.load as u32).to_string());
        message.set_attr(root, MAXIMUM, &throttle.maximum.to_string());
        self.outputs.push_back(Output::Send { host: Some(dc), message });
    }

    pub(crate) fn receive_throttle(&mut self, from: NodeId, message: Element<'_>) {
        let mode = message.attr(MODE).and_then(|text| text.parse().ok());
        if let Some((mode, maximum)) = mode.zip(message.attr(MAXIMUM).and_then(|text| text.parse().ok())) {
            self.note_throttle(from, Throttle { load: Load::from_wire(mode), maximum });
        }
    }

    fn note_throttle(&mut self, id: NodeId, throttle: Throttle) {
        let peer = self.peers.entry(id);
        peer.throttle = Some(throttle);
        self.graphs.iter_mut().for_each(|graph| graph.slots.set_job_limit(&peer.name, throttle.job_limit()));
    }

    /// Starts executing a graph within the nodes' job limits.
    pub(crate) fn begin_graph(&mut self, mut graph: Graph) {
        // Like upstream, assume that a node that has not reported yet is like this one and slightly loaded.
        let assumed = self.throttle().map(|own| Throttle { load: Load::Low, ..own });
        for peer in self.peers.running() {
            if let Some(throttle) = peer.throttle.or(assumed) {
                graph.slots.set_job_limit(&peer.name, throttle.job_limit());
            }
        }
        graph.assign_jobs(|action, xml, slots| {
            action.loads_router = self.runs_pacemaker(action.host());
            if action.loads_router {
                return;
            }
            if action.host() != action.node {
                // The agent runs on the remote node, which does not report its capacity.
                return assumed.into_iter().for_each(|own| slots.set_job_limit(&action.node, own.maximum));
            }
            // A connection needs no process, and one that waits for a dead host must not hold up the others.
            let is_instant =
                |is_instant: fn(&Operation) -> bool| Operation::read(xml).is_ok_and(|op| is_instant(&op));
            action.is_job = !xml.child("primitive").is_some_and(cib_model::remote::is_connection)
                && !self.is_instant.is_some_and(is_instant);
        });
        self.graphs.push(graph);
    }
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
