//! The agents whose purpose is to maintain a node attribute. A simulation runs no agent, so it makes their writes itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use agents::healthcheck::stable_attribute;
use base::{Score, Task};
use cib_model::nvset::{self, SetKind};
use cib_model::status;
use cib_model::text::interval_ms;
use cib_model::vip::{Level, UNIT_INACTIVE, UNIT_SUFFIX};
use scheduler::graph::Action;
use scheduler::{ClusterState, NodeIdx, ResourceIdx};
use xml::Document;

/// A change of a transient node attribute.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Write {
    attribute: String,
    /// `None` deletes the attribute.
    value: Option<String>,
    /// It takes effect only after a delay, for which no command waits.
    is_late: bool,
}

impl Write {
    fn now(attribute: &str, value: Option<&str>) -> Write {
        Write { attribute: attribute.into(), value: value.map(str::to_string), is_late: false }
    }

    fn late(attribute: &str, value: Option<&str>) -> Write {
        Write { is_late: true, ..Write::now(attribute, value) }
    }
}

/// What the agent of a resource writes on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Writer {
    on_start: Vec<Write>,
    on_stop: Vec<Write>,
    /// The values of `on_start` hold only if the agent's check passes.
    is_check: bool,
    /// The systemd unit that a check needs.
    unit: Option<String>,
}

impl Writer {
    /// `None` unless the resource has one of the known agents. The parameters of a removed resource are unknown.
    pub fn of(state: &ClusterState, index: ResourceIdx, node: Option<NodeIdx>) -> Option<Writer> {
        let resource = Some(state.resource(index)).filter(|it| it.is_primitive() && !it.is_removed())?;
        let id = resource.configured_id().as_str();
        let value = |name: &str, default: &str| {
            state.parameters_on(index, node).get(name).unwrap_or(default).to_string()
        };

        let agent = resource.agent();
        let (on_start, on_stop) = match (agent.provider.as_deref()?, agent.kind.as_deref()?) {
            ("pacemaker", "ping") => {
                let name = value("name", "pingd");
                let hosts = value("host_list", "").split_whitespace().count();
                let score = hosts.saturating_mul(value("multiplier", "1").parse().unwrap_or(1));
                let is_late = interval_ms(Some(&value("dampen", "5s"))) > 0;
                (
                    vec![Write::now(&name, Some(&score.to_string()))],
                    vec![Write { is_late, ..Write::now(&name, None) }],
                )
            }
            ("heartbeat", "ethmonitor") => {
                let name = value("name", &format!("ethmonitor-{}", value("interface", "")));
                (vec![Write::now(&name, Some(&value("multiplier", "1")))], vec![Write::now(&name, None)])
            }
            ("pacemaker", "attribute") => {
                let name = value("name", &format!("opa-{id}"));
                return Some(Writer {
                    on_start: vec![Write::now(&name, Some(&value("active_value", "1")))],
                    on_stop: vec![Write::now(&name, Some(&value("inactive_value", "0")))],
                    is_check: false,
                    unit: None,
                });
            }
            ("relevo", "healthcheck") => {
                let stable = stable_attribute(id);
                let healthy = Write::now(id, Some(&Level::Healthy.score().to_string()));
                (
                    vec![healthy, Write::late(&stable, Some("1"))],
                    vec![
                        Write::now(id, None),
                        Write::now(&stable, None),
                        Write::now(&format!("{id}{UNIT_SUFFIX}"), None),
                    ],
                )
            }
            _ => return None,
        };
        let unit = state.parameters_on(index, node).get("unit").map(|name| unit_name(name).to_string());
        Some(Writer { on_start, on_stop, is_check: true, unit })
    }

    pub(crate) fn attributes(&self) -> impl Iterator<Item = &str> {
        self.on_start.iter().map(|write| write.attribute.as_str())
    }
}

fn unit_name(name: &str) -> &str {
    name.trim_end_matches(".service")
}

/// A configured resource that sets an attribute while it runs, unless one of those is active on the node.
pub(crate) fn absent_writer(state: &ClusterState, attribute: &str, node: NodeIdx) -> Option<ResourceIdx> {
    let sets_it = |index: &ResourceIdx| {
        Writer::of(state, *index, Some(node)).is_some_and(|it| it.attributes().any(|own| own == attribute))
    };
    if state.node_state(node).active.iter().any(sets_it) {
        return None;
    }
    state.config.resources.indices().find(sets_it)
}

/// The writers during a simulation.
#[derive(Debug, Clone, Default)]
pub(crate) struct Writers {
    /// By resource and node. A stop uses the parameters of the start, even if the resource has been changed or deleted since.
    running: BTreeMap<(String, String), Writer>,
    /// The values that have yet to take effect, by node and attribute.
    late: BTreeMap<(String, String), Option<String>>,
    /// The checks that are taken to pass, by node and attribute.
    pub assumed: BTreeMap<(String, String), String>,
    /// The attributes that only a quick restart of this resource preserves, by node and attribute.
    pub preserved: BTreeMap<(String, String), String>,
    /// The attributes that have been written.
    pub written: BTreeSet<String>,
    /// A check that starts publishes nothing.
    pub assumes_nothing: bool,
}

impl Writers {
    /// Notes the writers that are active already.
    pub fn observe(&mut self, state: &ClusterState) {
        for index in state.config.resources.indices() {
            for &node in state.resource_state(index).active_on.iter() {
                if let Some(writer) = Writer::of(state, index, Some(node)) {
                    self.running.entry(key(state, index, node)).or_insert(writer);
                }
            }
        }
    }

    /// Makes the writes of the actions that have led from `state` to `cib`.
    pub fn follow<'a>(
        &mut self,
        state: &ClusterState,
        actions: impl Iterator<Item = &'a Action>,
        cib: &mut Arc<Document>,
    ) {
        self.observe(state);

        let calls = actions.filter(|action| action.calls_executor());
        let calls: Vec<_> = calls.filter_map(|it| Some((it.task(), it.resource?, it.node?))).collect();
        for &(_, index, node) in calls.iter().filter(|(task, ..)| *task == Task::Stop) {
            let name = state.node_name(node);
            // A check notices the stop of its unit only after some attempts.
            for (check, _) in self.checks_of_unit(state, index, name) {
                self.write(cib, name, &Write::late(&check, Some(&Level::Failed.score().to_string())));
                self.write(cib, name, &Write::late(&format!("{check}{UNIT_SUFFIX}"), Some(UNIT_INACTIVE)));
                self.write(cib, name, &Write::late(&stable_attribute(&check), None));
            }

            let Some(writer) = self.running.remove(&key(state, index, node)) else { continue };
            for write in &writer.on_stop {
                self.write(cib, state.node_name(node), write);
            }
        }

        for &(_, index, node) in calls.iter().filter(|(task, ..)| *task == Task::Start) {
            let (id, name) = key(state, index, node);
            for (check, writer) in self.checks_of_unit(state, index, &name) {
                self.write(cib, &name, &Write::now(&format!("{check}{UNIT_SUFFIX}"), None));
                self.publish(cib, &name, &writer, &check, &id);
            }

            let Some(writer) = Writer::of(state, index, Some(node)) else { continue };
            self.publish(cib, &name, &writer, &id, &id);
            self.running.insert((id, name), writer);
        }
    }

    /// Makes the writes of the resource `id` after the start of `started`, which is that resource or its unit.
    fn publish(&mut self, cib: &mut Arc<Document>, node: &str, writer: &Writer, id: &str, started: &str) {
        if writer.is_check && self.assumes_nothing {
            return;
        }

        for write in &writer.on_start {
            let key = (node.to_string(), write.attribute.clone());
            let is_restart = self.late.contains_key(&key);
            self.write(cib, node, write);

            if is_restart {
                self.preserved.insert(key, started.into());
            } else if writer.is_check {
                self.assumed.insert(key, id.into());
            }
        }
    }

    /// The checks on a node that need this resource as their unit, with their ids.
    fn checks_of_unit(&self, state: &ClusterState, index: ResourceIdx, node: &str) -> Vec<(String, Writer)> {
        let agent = state.resource(index).agent();
        let is_unit = matches!(agent.class.as_deref(), Some("systemd" | "service"));
        let Some(unit) = agent.kind.as_deref().filter(|_| is_unit).map(unit_name) else { return Vec::new() };

        let checks =
            self.running.iter().filter(|((_, own), it)| own == node && it.unit.as_deref() == Some(unit));
        checks.map(|((id, _), writer)| (id.clone(), writer.clone())).collect()
    }

    pub fn has_late_writes(&self) -> bool {
        !self.late.is_empty()
    }

    /// Lets the delays pass. Returns whether any write was waiting.
    pub fn catch_up(&mut self, cib: &mut Arc<Document>) -> bool {
        let late = std::mem::take(&mut self.late);
        for ((node, attribute), value) in &late {
            set_transient(Arc::make_mut(cib), node, attribute, value.as_deref());
        }
        !late.is_empty()
    }

    fn write(&mut self, cib: &mut Arc<Document>, node: &str, write: &Write) {
        let key = (node.to_string(), write.attribute.clone());
        self.assumed.remove(&key);
        self.written.insert(write.attribute.clone());

        if write.is_late {
            self.late.insert(key, write.value.clone());
        } else {
            self.late.remove(&key);
            set_transient(Arc::make_mut(cib), node, &write.attribute, write.value.as_deref());
        }
    }
}

/// Exchanges the promotion scores of a former primary and its successor, if the former had the higher one. Most agents rank
/// their primary first, and with the old scores the role would seem to move back.
pub(crate) fn pass_on_score(state: &ClusterState, cib: &mut Document, resource: &str, from: &str, to: &str) {
    let name = format!("master-{resource}");
    let score =
        |node| state.node_state(state.config.node_named(node)?).attribute(&name)?.parse::<Score>().ok();
    if let Some((former, successor)) =
        score(from).zip(score(to)).filter(|(former, successor)| former > successor)
    {
        set_transient(cib, from, &name, Some(&successor.to_string()));
        set_transient(cib, to, &name, Some(&former.to_string()));
    }
}

fn key(state: &ClusterState, resource: ResourceIdx, node: NodeIdx) -> (String, String) {
    (state.resource(resource).configured_id().to_string(), state.node_name(node).to_string())
}

fn set_transient(cib: &mut Document, node: &str, name: &str, value: Option<&str>) {
    let Some(state) = status::node_named(cib, node).map(|it| it.element().id()) else { return };
    let owner = match (cib.child(state, "transient_attributes"), value) {
        (Some(owner), _) => owner,
        (None, Some(_)) => cib.append_with(state, "transient_attributes", &[("id", node)]),
        (None, None) => return,
    };

    for pair in nvset::pairs_to_edit(cib.element(owner), SetKind::Instance, name) {
        cib.remove(pair);
    }
    if let Some(value) = value {
        nvset::update(cib, owner, SetKind::Instance, &[(name, value)]);
    }
}
