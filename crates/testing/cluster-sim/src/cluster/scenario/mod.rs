//! Clusters that are driven by a scenario file; `tests/scenarios/README.md` describes the syntax.
//!
//! `syntax` parses a file, `steps` runs it, and `expectations` evaluates its `expect` lines.

mod expectations;
mod steps;
mod syntax;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::{NodeId, Task};
use executor::Operation;
use steps::Step;

use super::Cluster;
use super::promotable::notification;
use crate::random::Random;

/// How a fence device responds to a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Does {
    Its,
    /// The device refuses every request.
    Nothing,
    /// The device reports success without switching the node off.
    Lie,
    Late(Duration),
    /// The device switches the node off at once, and reports that after this time.
    ReportsLate(Duration),
}

/// A fence device.
#[derive(Debug, Clone, Copy)]
pub(super) struct Device {
    /// How long it takes to switch a node off.
    pub usual: Duration,
    pub does: Does,
}

impl Device {
    pub fn takes(self) -> Duration {
        match self.does {
            Does::Late(time) => time,
            Does::Its | Does::Nothing | Does::Lie => self.usual,
            Does::ReportsLate(_) => Duration::ZERO,
        }
    }

    /// The time between switching a node off and reporting it.
    pub fn report_delay(self) -> Duration {
        match self.does {
            Does::ReportsLate(time) => time,
            _ => Duration::from_millis(1),
        }
    }
}

/// A scenario's settings and recorded events.
#[derive(Debug, Default)]
pub(super) struct Script {
    pub devices: Vec<Device>,
    /// The number of upcoming operations that will fail, by operation name.
    fail: BTreeMap<&'static str, u32>,
    /// Nodes that a device has switched off, in this order.
    pub fenced: Vec<NodeId>,
    /// Resources started and stopped since the last query.
    started: BTreeSet<String>,
    stopped: BTreeSet<String>,
    /// The calls of each resource's agent on each node since the last query, excluding monitors.
    calls: BTreeMap<(String, NodeId), Vec<String>>,
    /// Pending changes by call id, and the changes confirmed since the last query.
    asked: BTreeMap<u32, String>,
    confirmed: Vec<String>,
}

impl Script {
    /// Records an operation and returns whether it must fail.
    pub fn note_operation(&mut self, id: NodeId, operation: &Operation) -> bool {
        if !matches!(operation.task, Task::Monitor | Task::MetaData) {
            let call = notification(operation)
                .map_or(operation.task.to_string(), |(when, what)| format!("{when}-{what}"));
            self.calls.entry((operation.resource.clone(), id)).or_default().push(call);
        }
        let list = match operation.task {
            Task::Start => &mut self.started,
            Task::Stop => &mut self.stopped,
            _ => return false,
        };
        list.insert(operation.resource.clone());
        let left = self.fail.get_mut(operation.task.as_str()).filter(|left| **left > 0);
        left.map(|left| *left -= 1).is_some()
    }

    /// Records that a client's change was confirmed.
    pub fn note_answer(&mut self, call: u32) {
        self.confirmed.extend(self.asked.remove(&call));
    }
}

/// A completed scenario.
#[derive(Debug)]
pub struct Played {
    /// The scenario with the actual values in its `expect` lines.
    pub text: String,
    /// The nodes' event log, for diagnosing a difference.
    pub story: String,
}

/// Runs a scenario. The seed determines everything that it leaves unspecified, such as agent durations.
///
/// # Errors
/// The line that cannot be parsed or run, or the invariant that was violated.
pub fn play_scenario(text: &str, seed: u64) -> Result<Played, String> {
    let scenario = syntax::read(text)?;
    let mut cluster = Cluster::new(Random::new(seed), &scenario.layout, 0)?;
    let devices = scenario.devices.iter().map(|usual| Device { usual: *usual, does: Does::Its }).collect();
    cluster.script = Some(Script { devices, ..Script::default() });
    let mut lines: Vec<String> = text.lines().map(str::to_string).collect();
    for (number, step) in &scenario.steps {
        let outcome = match step {
            Step::Expect(fact) => {
                let fact = cluster.fact(fact);
                if let Some(line) = lines.get_mut(number - 1) {
                    *line = syntax::with_fact(line, &fact);
                }
                Ok(())
            }
            step => cluster.carry_out_step(step),
        };
        outcome.map_err(|problem| format!("line {number}: {problem}\n{}", cluster.told()))?;
    }
    Ok(Played { text: lines.join("\n") + "\n", story: cluster.told() })
}

/// The cluster at the end of a scenario.
#[cfg(test)]
pub(super) fn played(text: &str, seed: u64) -> Result<Cluster, String> {
    let scenario = syntax::read(text)?;
    let mut cluster = Cluster::new(Random::new(seed), &scenario.layout, 0)?;
    cluster.script = Some(Script::default());
    scenario.steps.iter().try_for_each(|(_, step)| cluster.carry_out_step(step))?;
    Ok(cluster)
}

/// Runs further steps on the cluster.
#[cfg(test)]
pub(super) fn go_on(cluster: &mut Cluster, text: &str) -> Result<(), String> {
    let scenario = syntax::read(&format!("nodes {}\n{text}", cluster.nodes))?;
    scenario.steps.iter().try_for_each(|(_, step)| cluster.carry_out_step(step))
}
