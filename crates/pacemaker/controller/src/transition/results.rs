//! Operation results: matches them to transition actions, and updates fail counts.

use base::{OcfExit, OpStatus, Task};
use cib_model::status;
use executor::Operation;
use executor::history::{Digests, Record};
use xml::{Document, Element};

use super::attribute_waits::Waits;
use super::event::{Digest, OperationResult, Removal, TransitionKey, digest};
use super::{Purpose, Transitions};
use crate::context::{Context, Env};
use crate::output::Level;

/// Id suffix of a resource's last-failure history entry.
const LAST_FAILURE: &str = "_last_failure_0";
/// How long scheduling waits for the second half of a cleanup, in ms.
const CLEANUP_WAIT_MS: u64 = 500;

/// The DC's handling of results. A node that is exiting alone sets `counts_failures` to false.
pub(crate) struct Results<'a> {
    pub cx: &'a mut Context,
    pub transitions: &'a mut Transitions,
    pub counts_failures: bool,
}

impl Results<'_> {
    /// Handles a change of the CIB. `is_replaced`: the results in it come from another copy, and are not new.
    pub fn read_change(&mut self, env: &Env<'_>, patch: Element<'_>, is_replaced: bool) {
        let change = digest(patch, env.cib, &self.transitions.graphs);
        update_waits(&mut self.transitions.waits, env, &change);

        for mut result in change.results {
            result.is_repeated |= is_replaced;
            self.handle(env, &result);
        }
        if let Some(reason) = change.reason {
            self.transitions.request(&reason);
        }

        // The removal of its history is all that upstream reports of a `cancel`.
        for graph in &mut self.transitions.graphs {
            for removal in &change.removals {
                if let Some(id) = graph.remover(removal) {
                    graph.confirm(id, false);
                }
            }
        }
    }

    pub fn handle(&mut self, env: &Env<'_>, result: &OperationResult) {
        for graph in &mut self.transitions.graphs {
            graph.holders.note(result);
        }

        match (&result.key, result.status) {
            (None, OpStatus::Pending) => {}
            (None, _) => self.transitions.request("Result without a transition key"),
            (Some(key), OpStatus::Pending) => {
                if let Some(graph) = self.graph_of(key) {
                    graph.hear(&result.node, env.now_ms);
                }
            }
            (Some(key), _) => self.complete(env, result, key),
        }
    }

    fn graph_of(&mut self, key: &TransitionKey) -> Option<&mut super::Graph> {
        if key.uuid != self.cx.config.uuid {
            return None;
        }
        self.transitions.graph_mut(key.transition)
    }

    fn complete(&mut self, env: &Env<'_>, result: &OperationResult, key: &TransitionKey) {
        if result.operation == Task::Start {
            self.end_connection_attempt(&result.resource);
        }
        if self.graph_of(key).is_some_and(|graph| graph.has_removed(key.action)) {
            return;
        }
        if result.operation == Task::Delete {
            // The rest of the transition relies on the deleted history, so the resource must be probed first.
            self.transitions.request("Resource history removal");
        }

        let is_as_expected = OcfExit(result.rc).effective() == OcfExit(key.target_rc);
        let is_bad = result.status.is_error() || (result.status == OpStatus::Done && !is_as_expected);
        let has_failed = is_bad && !self.graph_of(key).is_some_and(|graph| graph.may_fail(key.action));
        let was_in_flight = self.confirm(env, result, key, has_failed);

        // The result of an action in flight is new, even if it arrives with the history of a node that joins again.
        let is_new = was_in_flight || !result.is_repeated;
        if is_bad && is_new && self.counts_failures && counts(result, key.target_rc) {
            self.record_failure(env, result, has_failed);
        }

        if has_failed {
            if is_new {
                let unexpected = unexpected(result, key.target_rc);
                self.cx.out.log(format!("Transition {} action {} {unexpected}", key.transition, key.action));
            }
            self.transitions.request(&abort_reason(result));
            if was_in_flight
                && result.status != OpStatus::Invalid
                && let Some(graph) = self.graph_of(key)
            {
                graph.keep_promises(key.action);
            }
        } else if !was_in_flight && result.status == OpStatus::Done {
            self.transitions.request("Unexpected action result");
        }
    }

    /// Ends the action that waits for this result; returns whether there was one.
    fn confirm(
        &mut self,
        env: &Env<'_>,
        result: &OperationResult,
        key: &TransitionKey,
        has_failed: bool,
    ) -> bool {
        for graph in &mut self.transitions.graphs {
            let is_named = key.uuid == self.cx.config.uuid && key.transition == graph.id;
            let is_confirmed = is_named && graph.confirm(key.action, has_failed);
            if is_confirmed || graph.confirm_recurring(result, has_failed) {
                graph.hear(&result.node, env.now_ms);
                return true;
            }
        }
        false
    }

    /// Resources on a guest can be probed only after the start of its connection, so another transition follows.
    fn end_connection_attempt(&mut self, node: &str) {
        if self.transitions.attempts.end(node) {
            self.transitions.request("Remote connection attempt ended");
        } else if self.transitions.graphs.iter().any(|graph| graph.is_connecting(node)) {
            self.transitions.request_next("Pacemaker Remote node integrated");
        }
    }

    /// Records the time of a failure, and increments the fail count unless the failure is ignored.
    fn record_failure(&mut self, env: &Env<'_>, result: &OperationResult, is_counted: bool) {
        let OperationResult { resource, node, operation, interval_ms, rc, .. } = result;
        let suffix = format!("{resource}#{operation}_{interval_ms}");

        if is_counted {
            let count = match operation {
                Task::Start if env.options().is_on("start-failure-is-fatal") => "INFINITY",
                Task::Stop => "INFINITY",
                _ => "value++",
            };
            self.cx.out.log(format!(
                "Updating failcount for {resource} on {node} after failed {operation}: rc={rc} (update={count})"
            ));
            self.transitions.set_attribute(self.cx, env, node, &format!("fail-count-{suffix}"), count.into());
        }
        self.transitions.set_attribute(
            self.cx,
            env,
            node,
            &format!("last-failure-{suffix}"),
            env.wall_s.to_string(),
        );
    }

    /// Handles a result on a node that is not the DC. Only its stops after a loss of quorum wait for results.
    pub fn handle_as_member(&mut self, result: &OperationResult) {
        let Some(key) = &result.key else { return };
        if result.status != OpStatus::Pending
            && let Some(graph) = self.graph_of(key)
        {
            graph.confirm(key.action, result.status != OpStatus::Done || result.rc != key.target_rc);
        }
    }

    /// Fails the actions whose nodes have not reported within their timeout plus `cluster-delay`; returns whether there were
    /// any. The failure goes into the node's history, so that the scheduler recovers the resource, and fences the node after
    /// a stop.
    pub fn expire(&mut self, env: &Env<'_>) -> bool {
        let mut has_any = false;
        let mut states = Vec::new();
        for graph in &mut self.transitions.graphs {
            for id in graph.expire(env.now_ms) {
                let Some((action, order)) = graph.action(id).zip(graph.element(id)) else { continue };
                let name = order.attr("operation_key").unwrap_or(action.operation.as_str());
                let text =
                    format!("No result for {name} on {} within its timeout plus cluster-delay", action.node);
                self.cx.out.log_at(Level::Error, text);
                has_any = true;

                if graph.purpose == Purpose::Goal && action.is_recorded() {
                    let key = format!("{id}:{}:{}:{}", graph.id, action.target_rc, self.cx.config.uuid);
                    states.extend(timed_out(env, order, key, action.target_rc));
                }
            }
        }

        for state in states {
            self.cx.out.write("status", state);
        }
        has_any
    }
}

fn update_waits(waits: &mut Waits, env: &Env<'_>, change: &Digest) {
    for (node_id, name) in &change.attributes {
        waits.end(node_id, name);
        // A cleanup clears the fail count first and the history just after it. A transition between the two would start
        // the resource without probing it, so scheduling waits briefly for the history to go.
        if let Some(resource) = uncounted_failure(env.cib, node_id, name) {
            waits.add(node_id, resource, env.now_ms + CLEANUP_WAIT_MS);
        }
    }

    for removal in &change.removals {
        match removal {
            Removal::Resource { node_id, resource } => waits.end(node_id, resource),
            Removal::Entry { node_id, key } => {
                if let Some(resource) = key.strip_suffix(LAST_FAILURE) {
                    waits.end(node_id, resource);
                }
            }
        }
    }
}

fn abort_reason(result: &OperationResult) -> String {
    let OperationResult { resource, node, operation, interval_ms, .. } = result;
    let is_probe = *operation == Task::Monitor && *interval_ms == 0;
    let is_active = matches!(OcfExit(result.rc).effective(), OcfExit::OK | OcfExit::RUNNING_PROMOTED);
    if is_probe && result.status == OpStatus::Done && is_active {
        format!("Probe found {resource} active on {node}")
    } else {
        format!("{resource}_{operation}_{interval_ms} failed on {node}")
    }
}

/// Describes a result that differs from the expected one. A probe that finds a resource running is such a result, and is no
/// failure.
fn unexpected(result: &OperationResult, target_rc: i32) -> String {
    let got = match result.status {
        OpStatus::Done => OcfExit(result.rc).text(),
        status => status.text(),
    };
    format!(
        "({}_{}_{} on {}): expected '{}' but got '{got}'",
        result.resource,
        result.operation,
        result.interval_ms,
        result.node,
        OcfExit(target_rc).text()
    )
}

/// The resource of a fail count attribute that was deleted while the failure is still in the node's history.
fn uncounted_failure<'a>(cib: &Document, node_id: &str, attribute: &'a str) -> Option<&'a str> {
    // The name may come from the attribute's id, which has a dot in place of `#`.
    let (resource, _) = attribute.strip_prefix("fail-count-")?.rsplit_once(['#', '.'])?;
    let state = status::nodes(cib).find(|state| state.id() == Some(node_id))?;
    let prefix = format!("fail-count-{resource}#");
    let mut pairs = state.attribute_owner().into_iter().flat_map(Element::descendants);
    if pairs.any(|pair| {
        pair.attr("name").is_some_and(|name| name.starts_with(&prefix)) && pair.attr("value").is_some()
    }) {
        return None;
    }
    state.history(resource)?.records().any(status::Record::is_last_failure).then_some(resource)
}

/// A `<node_state>` that records an action of a graph as timed out.
fn timed_out(env: &Env<'_>, order: Element<'_>, transition_key: String, target_rc: i32) -> Option<Document> {
    let node = order.attr("on_node")?;
    let node_id = order.attr("on_node_uuid")?;
    let operation = Operation { transition_key, target_rc, ..Operation::read(order).ok()? };
    let record = Record {
        status: OpStatus::Timeout,
        rc: 1,
        exit_reason: format!("Controller on {node} did not return result in time"),
        ..Record::pending(&operation, Digests::of(&operation.parameters, operation.interval_ms), env.wall_s)
    };
    let entry = record.to_xml(node, "controld_record_action_event");
    let mut state = Document::new("node_state");
    let root = state.root();
    state.set_attr(root, "id", node_id);
    state.set_attr(root, "uname", node);
    let lrm = state.append_with(root, "lrm", &[("id", node_id)]);
    let resources = state.append(lrm, "lrm_resources");
    state.import(resources, &entry, entry.root());
    Some(state)
}

/// Whether an unexpected result raises the fail count. A failed probe, live migration, reload or notification does not: the
/// following stop and start establish the resource's state.
fn counts(result: &OperationResult, target_rc: i32) -> bool {
    let is_own_work = matches!(result.operation, Task::Start | Task::Stop | Task::Promote | Task::Demote)
        || result.operation.as_str() == "asyncmon";
    (is_own_work || result.interval_ms > 0) && target_rc != -1 && result.status != OpStatus::Invalid
}
