//! Simulates the execution of a transition. Every action succeeds unless the user has asked for it to fail.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap, HashSet};

use base::{Score, Task};
use cib_model::text::{Table, op_key, parse_int, parse_uint};
use executor::history;
use xml::{Document, Element};

use crate::fake::{self, Fake};
use crate::inject::ResultSpec;
use crate::record::Record;

/// The priority of actions that run even after a failure.
const INFINITY: i64 = 1_000_000;

/// The result of a simulated transition.
#[derive(Debug, Default)]
pub struct Executed {
    pub records: Vec<Record>,
    /// Messages for standard error.
    pub errors: Vec<String>,
    /// Whether the transition completed.
    pub complete: bool,
}

struct Step<'a> {
    priority: i64,
    action: Element<'a>,
    id: &'a str,
    /// How many actions it still waits for.
    waits_for: usize,
}

/// The actions to execute, and the steps that wait for each.
#[derive(Default)]
struct Plan<'a> {
    steps: Vec<Step<'a>>,
    waiting: HashMap<&'a str, Vec<usize>>,
}

/// Executes the graph; `fail`: operations that fail, as `RSC_TASK_INTERVAL@NODE=EXITCODE`.
pub fn execute(graph: &Document, cib: &mut Fake, fail: &[String], when_s: i64) -> Executed {
    let mut run = Run { cib, fail, when_s, graph, out: Executed::default(), aborted: false };
    run.run(plan(graph));
    run.out
}

fn plan(graph: &Document) -> Plan<'_> {
    let mut plan = Plan::default();
    for synapse in graph.root_element().children_named("synapse") {
        let priority = synapse.attr("priority").and_then(parse_int).unwrap_or(0);
        let inputs = synapse.children_named("inputs").flat_map(|i| i.children_named("trigger"));
        let waits_for: HashSet<&str> =
            inputs.flat_map(|t| t.children()).filter_map(|a| a.attr("id")).collect();
        for action in synapse.children_named("action_set").flat_map(|s| s.children()) {
            let Some(id) = action.attr("id") else { continue };
            for first in &waits_for {
                plan.waiting.entry(first).or_default().push(plan.steps.len());
            }
            plan.steps.push(Step { priority, action, id, waits_for: waits_for.len() });
        }
    }
    plan
}

struct Run<'a> {
    cib: &'a mut Fake,
    fail: &'a [String],
    when_s: i64,
    graph: &'a Document,
    out: Executed,
    aborted: bool,
}

impl<'a> Run<'a> {
    /// Repeatedly scans the steps in order until none is ready.
    fn run(&mut self, mut plan: Plan<'a>) {
        let ready = plan.steps.iter().enumerate().filter(|(_, step)| step.waits_for == 0);
        let mut round: BinaryHeap<Reverse<usize>> = ready.map(|(at, _)| Reverse(at)).collect();
        let mut next = BinaryHeap::new();
        let mut left = plan.steps.len();
        loop {
            let Some(Reverse(at)) = round.pop() else {
                if next.is_empty() {
                    break;
                }
                std::mem::swap(&mut round, &mut next);
                continue;
            };
            let Some(step) = plan.steps.get(at) else { continue };
            if self.aborted && step.action.name() != "pseudo_event" && step.priority < INFINITY {
                continue;
            }
            left -= 1;
            let (action, id) = (step.action, step.id);
            let failed = self.fire(action);
            self.aborted |= failed;
            for then in plan.waiting.remove(id).unwrap_or_default() {
                let Some(step) = plan.steps.get_mut(then) else { continue };
                if failed && step.priority < INFINITY {
                    continue;
                }
                step.waits_for -= 1;
                if step.waits_for == 0 {
                    if then > at { &mut round } else { &mut next }.push(Reverse(then));
                }
            }
        }
        self.out.complete = self.aborted || left == 0;
        if !self.out.complete {
            self.out.errors.push("Transition failed: terminated".to_string());
            self.out.errors.push("An invalid transition was produced".to_string());
        }
    }

    /// Executes; returns whether it failed.
    fn fire(&mut self, action: Element<'a>) -> bool {
        let node = action.attr("on_node");
        match (action.name(), action.attr("operation").unwrap_or("")) {
            ("pseudo_event", _) => {
                let key = action.attr("operation_key").unwrap_or("(null)");
                let place = node.map(|n| format!(" on {n}")).unwrap_or_default();
                let mut record =
                    Record::new("pseudo_action", format!("Pseudo action:   {key}{place}"), &[("task", key)]);
                record.attrs.extend(node.map(|n| ("node", n.to_string())));
                self.out.records.push(record);
            }
            ("rsc_op", task) => return self.resource_action(action, task),
            (_, "stonith") => self.fence(action),
            (_, task) => {
                let rsc = action.child("primitive").and_then(|p| p.attr("id"));
                let about = rsc.map(|r| format!(" for {r}")).unwrap_or_default();
                let node = node.unwrap_or("(null)");
                let text = format!("Cluster action:  {task}{about} on {node}");
                let mut record = Record::new("cluster_action", text, &[("task", task), ("node", node)]);
                record.attrs.extend(rsc.map(|r| ("id", r.to_string())));
                self.out.records.push(record);
            }
        }
        false
    }

    fn say(&mut self, element: &'static str, line: String, attrs: &[(&'static str, &str)]) {
        self.out.records.push(Record::new(element, line, attrs));
    }

    fn fence(&mut self, action: Element<'a>) {
        let node = action.attr("on_node").unwrap_or_default();
        let parameters = parameters(action);
        let power = parameters.get("CRM_meta_stonith_action").unwrap_or_default();
        self.say("fencing_action", format!("Fencing {node} ({power})"), &[("target", node), ("op", power)]);
        if power != "on" {
            self.cib.fence(node);
        }
    }

    /// Returns whether the action has failed.
    fn resource_action(&mut self, action: Element<'a>, task: &str) -> bool {
        let Some((primitive, node)) = action.child("primitive").zip(action.attr("on_node")) else {
            return false;
        };
        let parameters = parameters(action);
        let interval_ms = parse_uint(parameters.get("CRM_meta_interval"));
        let state = self.cib.node_state(node);

        // Old versions recorded anonymous instances with their numbers.
        let id = primitive.attr("id").unwrap_or_default();
        let long_id = primitive.attr("long-id").unwrap_or(id);
        let is_recorded_plainly = action.attr("operation_key") == Some(&op_key(id, task, interval_ms));
        let name =
            if !is_recorded_plainly && self.cib.history(state, long_id).is_some() { long_id } else { id };
        self.announce(name, task, interval_ms, node);

        let agent = ["class", "provider", "type"].map(|part| primitive.attr(part));
        let mut result = fake::success(name, agent, task.into(), interval_ms, self.when_s);
        result.target_rc =
            parameters.get("CRM_meta_op_target_rc").and_then(|text| text.parse().ok()).unwrap_or(0);
        result.rc = result.target_rc;
        result.digests.all = history::parameters_digest(
            parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())),
            interval_ms.into(),
        );
        let [source, target] = ["CRM_meta_migrate_source", "CRM_meta_migrate_target"]
            .map(|name| parameters.get(name).map(str::to_string));
        result.migration = source.zip(target);

        let mut requests = self.fail.iter().filter_map(|spec| ResultSpec::parse(spec).ok());
        let request = requests.find(|spec| {
            spec.node.eq_ignore_ascii_case(node)
                && [id, long_id].iter().any(|name| op_key(name, task, interval_ms) == spec.key)
        });
        if let Some(request) = &request {
            result.rc = request.exit;
            result.exit_reason = "User-injected result".to_string();
            let number = action.attr("id").unwrap_or_default();
            self.out
                .records
                .push(Record::notice(format!("Pretending action {number} failed with rc={}", result.rc)));
            let offset = self.graph.root_element().attr("failed-start-offset").unwrap_or("INFINITY");
            self.out.records.extend(self.cib.inject(node, result, offset.parse() == Ok(Score::INFINITY)));
            return true;
        }

        match result.operation {
            Task::Cancel => self.cib.cancel(
                state,
                name,
                parameters.get("CRM_meta_operation").unwrap_or_default(),
                interval_ms,
            ),
            Task::Notify | Task::Delete => {}
            _ => self.cib.write(state, result),
        }
        false
    }

    fn announce(&mut self, resource: &str, task: &str, interval_ms: u32, node: &str) {
        let interval = interval_ms.to_string();
        let mut attrs = vec![("resource", resource), ("op", task), ("node", node)];
        let mut operation = task.to_string();
        if interval_ms > 0 {
            attrs.push(("interval", &interval));
            operation = format!("{task}={interval}");
        }
        self.say("rsc_action", format!("Resource action: {resource:<15} {operation} on {node}"), &attrs);
    }
}

fn parameters(action: Element<'_>) -> Table {
    let mut out = Table::default();
    let Some(attributes) = action.child("attributes") else { return out };
    for (name, value) in attributes.attrs() {
        out.set(name, value);
    }
    for param in attributes.children_named("param") {
        if let (Some(name), Some(value)) = (param.attr("name"), param.attr("value")) {
            out.set(name, value);
        }
    }
    out
}
