//! The parameters that the resources on this node were started with.
//!
//! As with upstream, `stop` gets those parameters whatever the configuration says by then: an address that was changed
//! there must still leave the interface. Every other operation gets the configured ones, and a cleanup or refresh forgets
//! the record, so that a corrected parameter takes effect. The driver keeps the records across a restart of the daemon.

use std::collections::{BTreeMap, BTreeSet};

use base::{OcfExit, Task};
use cib_model::nvset::{NvPair, SetKind, own_pairs};
use executor::{Operation, is_meta};
use xml::Document;

use super::orphans::is_configured;
use crate::common::Effects;
use crate::interface::{Output, Start};

/// How the parameters of a running resource became known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// This node started or reloaded the resource with them.
    Start,
    /// A probe with them found the resource running.
    Probe,
}

/// The start parameters of all local resources.
#[derive(Debug)]
pub(super) struct Started {
    starts: BTreeMap<String, Start>,
    /// Resources whose record is from a probe.
    probed: BTreeSet<String>,
}

impl Started {
    pub fn new(starts: BTreeMap<String, Start>) -> Started {
        Started { starts, probed: BTreeSet::new() }
    }

    pub fn get(&self, resource: &str) -> Option<&Start> {
        self.starts.get(resource)
    }

    pub fn resources(&self) -> impl Iterator<Item = (&str, &Start)> {
        self.starts.iter().map(|(id, start)| (id.as_str(), start))
    }

    /// Records the parameters of an operation; returns the record if it is new.
    fn remember(&mut self, operation: &Operation, source: Source) -> Option<Start> {
        let is_known = self.get(&operation.resource).is_some_and(|start| start.is_in(operation));
        if source == Source::Start {
            self.probed.remove(&operation.resource);
        } else if !is_known {
            self.probed.insert(operation.resource.clone());
        }
        if is_known {
            return None;
        }
        let own = operation.parameters.iter().filter(|(name, _)| !is_meta(name)).cloned();
        let start = Start { agent: operation.agent.clone(), parameters: own.collect() };
        self.starts.insert(operation.resource.clone(), start.clone());
        Some(start)
    }

    /// Returns whether there was a record.
    fn forget(&mut self, resource: &str) -> bool {
        self.probed.remove(resource);
        self.starts.remove(resource).is_some()
    }

    /// Gives the recorded agent and parameters to a stop, and to the probe of an orphan, which has no others.
    pub fn apply(&self, cib: &Document, operation: &mut Operation) {
        let is_stop = operation.task == Task::Stop;
        if !is_stop && !is_probe(operation) {
            return;
        }
        let Some(start) = self.get(&operation.resource).filter(|start| !start.is_in(operation)) else {
            return;
        };
        // Upstream stops a resource that it only found running with the configured parameters. For a virtual IP that
        // would leave the old address behind, and removing it cannot fail on a stale value.
        let is_trusted = !self.probed.contains(&operation.resource) || start.agent.kind == "IPaddr2";
        if (is_stop && is_trusted) || !is_configured(cib, &operation.resource) {
            start.replace_in(operation, &of_operation(cib, &operation.resource, operation.task.as_str()));
        } else if is_stop {
            operation.agent = start.agent.clone();
        }
    }

    pub fn remember_start(&mut self, effects: &mut Effects, operation: &Operation, source: Source) {
        // A connection ends with the daemon, and its stop needs no parameters.
        if operation.agent.is_remote_connection() {
            return;
        }
        let remote = operation.remote_node.as_deref();
        if let Some(start) = self.remember(operation, source).filter(|_| remote.is_none()) {
            let resource = operation.resource.clone();
            effects.output(Output::Remember { resource, start: Some(start) });
        }
    }

    pub fn forget_start(&mut self, effects: &mut Effects, remote: Option<&str>, resource: &str) {
        if self.forget(resource) && remote.is_none() {
            effects.output(Output::Remember { resource: resource.to_string(), start: None });
        }
    }

    /// Updates the record after an operation. `rc` is `None` if the agent gave no result.
    pub fn note_running(&mut self, effects: &mut Effects, operation: &Operation, rc: Option<OcfExit>) {
        let (resource, remote) = (&operation.resource, operation.remote_node.as_deref());
        let is_stale = self.get(resource).is_some_and(|start| !start.is_in(operation));
        match (operation.task.as_str(), rc) {
            ("stop", Some(OcfExit::OK)) => self.forget_start(effects, remote, resource),
            ("start" | "migrate_from" | "reload" | "reload-agent", Some(OcfExit::OK)) => {
                self.remember_start(effects, operation, Source::Start);
            }
            _ if !is_probe(operation) => {}
            (_, Some(OcfExit::OK | OcfExit::RUNNING_PROMOTED)) => {
                self.remember_start(effects, operation, Source::Probe)
            }
            (_, Some(OcfExit::NOT_RUNNING)) => self.forget_start(effects, remote, resource),
            // A record from before a restart of the daemon must not outrank a parameter that was corrected since.
            _ if is_stale => self.forget_start(effects, remote, resource),
            _ => {}
        }
    }
}

impl Start {
    /// Rewrites an operation on a running resource to use the agent and parameters of the start. Only the operation's own
    /// parameters (named in `of_operation`) are kept.
    fn replace_in(&self, operation: &mut Operation, of_operation: &BTreeSet<String>) {
        operation.agent = self.agent.clone();
        let own = |name: &str| name == "OCF_CHECK_LEVEL" || of_operation.contains(name);
        operation.parameters.retain(|(name, _)| is_meta(name) || own(name));
        let kept = self.parameters.iter().filter(|(name, _)| !own(name)).cloned();
        operation.parameters.extend(kept);
    }

    /// Whether an operation already matches the start.
    fn is_in(&self, operation: &Operation) -> bool {
        let asked: BTreeSet<&(String, String)> =
            operation.parameters.iter().filter(|(name, _)| !is_meta(name)).collect();
        self.agent == operation.agent && asked == self.parameters.iter().collect()
    }
}

/// Names of the parameters that the configuration gives to one operation of a resource only.
fn of_operation(cib: &Document, resource: &str, operation: &str) -> BTreeSet<String> {
    let id = resource.split(':').next().unwrap_or(resource);
    let Some(resources) = cib.root_element().path(&["configuration", "resources"]) else {
        return BTreeSet::new();
    };
    let primitive = resources.find_id(id);
    let template = primitive.and_then(|found| found.attr("template")).and_then(|id| resources.find_id(id));
    let operations =
        [primitive, template].into_iter().flatten().filter_map(|holder| holder.child("operations"));
    let fitting = operations.flat_map(|all| all.children()).filter(|op| op.attr("name") == Some(operation));
    let pairs = fitting.flat_map(|op| own_pairs(op, SetKind::Instance));
    pairs.filter_map(NvPair::name).map(str::to_string).collect()
}

fn is_probe(operation: &Operation) -> bool {
    operation.task == Task::Monitor && operation.interval_ms == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(name: &str, parameters: &[(&str, &str)]) -> Operation {
        let mut doc = Document::new("rsc_op");
        let root = doc.root();
        doc.set_attr(root, "operation", name);
        doc.append_with(root, "primitive", &[("id", "vip"), ("class", "ocf"), ("type", "IPaddr2")]);
        let place = doc.append(root, "attributes");
        for (name, value) in parameters {
            doc.append_with(place, "param", &[("name", name), ("value", value)]);
        }
        Operation::read(doc.root_element()).unwrap()
    }

    fn pairs(operation: &Operation) -> Vec<(&str, &str)> {
        let mut pairs: Vec<(&str, &str)> =
            operation.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        pairs.sort_unstable();
        pairs
    }

    #[test]
    fn a_stop_uses_the_parameters_of_the_start() {
        let mut started = Started::new(BTreeMap::new());
        let first = order("start", &[("ip", "10.0.0.1"), ("my \"option", "a\nb")]);
        assert!(started.remember(&first, Source::Start).is_some());
        assert!(started.remember(&first, Source::Start).is_none(), "nothing new");
        let start = started.get("vip").unwrap().clone();
        let mut stop = order("stop", &[("ip", "10.0.0.2"), ("nic", "eth1"), ("CRM_meta_timeout", "5")]);
        assert!(!start.is_in(&stop));
        start.replace_in(&mut stop, &BTreeSet::new());
        assert_eq!(pairs(&stop), [("CRM_meta_timeout", "5"), ("ip", "10.0.0.1"), ("my \"option", "a\nb")]);
        assert!(started.forget("vip") && started.get("vip").is_none());
    }

    #[test]
    fn operation_parameters_come_from_the_action() {
        let cib = Document::parse(
            "<cib><configuration><resources><primitive id='vip'><operations><op name='monitor'>\
             <instance_attributes><nvpair name='depth' value='2'/></instance_attributes></op><op name='stop'/>\
             </operations></primitive></resources></configuration></cib>",
        )
        .unwrap();
        let start = Start {
            agent: order("start", &[]).agent,
            parameters: vec![("ip".into(), "10.0.0.1".into()), ("depth".into(), "1".into())],
        };
        let mut monitor = order("monitor", &[("ip", "x"), ("depth", "2"), ("OCF_CHECK_LEVEL", "10")]);
        start.replace_in(&mut monitor, &of_operation(&cib, "vip:0", "monitor"));
        assert_eq!(pairs(&monitor), [("OCF_CHECK_LEVEL", "10"), ("depth", "2"), ("ip", "10.0.0.1")]);
    }
}
