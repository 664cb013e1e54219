//! Operation results: matches them to transition actions, and updates fail counts.

use base::{OcfExit, OpStatus, Task};
use cib_model::status;
use executor::Operation;
use xml::{Document, Element};

use crate::core::{Controller, Env, Output, Role};
use crate::event::{Digest, OperationResult, Removal};
use crate::history::{Digests, Record};
use crate::log::{Level, unexpected};
use crate::transition::{Graph, Purpose};

/// Id suffix of a resource's last-failure history entry.
const LAST_FAILURE: &str = "_last_failure_0";
/// How long scheduling waits for the second half of a cleanup, in ms.
const CLEANUP_WAIT_MS: u64 = 500;

impl Controller {
    /// A result of an operation, from the CIB or sent to us directly.
    pub fn handle_result(&mut self, env: &Env<'_>, result: &OperationResult) {
        if self.role != Role::Dc {
            return self.confirm_quorum_loss_action(result);
        }
        self.graphs.iter_mut().for_each(|graph| graph.holders.note(result));
        let Some(key) = &result.key else {
            if result.status != OpStatus::Pending {
                self.request_transition("Result without a transition key");
            }
            return;
        };
        let ours = key.uuid == self.config.uuid;
        if result.status == OpStatus::Pending {
            let meant = self.graphs.iter_mut().find(|graph| ours && graph.id == key.transition);
            return meant.into_iter().for_each(|graph| graph.hear(&result.node, env.now_ms));
        }
        if result.operation == Task::Start {
            self.note_connection_result(&result.resource);
        }
        let meant = self.graphs.iter().find(|graph| ours && graph.id == key.transition);
        if meant.is_some_and(|graph| graph.has_removed(key.action)) {
            return;
        }
        if result.operation == Task::Delete {
            // The rest of the transition relies on the deleted history, so the resource must be probed first.
            self.request_transition("Resource history removal");
        }
        let is_as_expected = OcfExit(result.rc).effective() == OcfExit(key.target_rc);
        let is_bad = result.status.is_error() || (result.status == OpStatus::Done && !is_as_expected);
        let is_ignored = |graph: &Graph| ours && graph.id == key.transition && graph.may_fail(key.action);
        let failed = is_bad && !self.graphs.iter().any(is_ignored);
        let matched = self.graphs.iter_mut().any(|graph| {
            let is_meant = ours && graph.id == key.transition;
            let ends =
                is_meant && graph.confirm(key.action, failed) || graph.confirm_recurring(result, failed);
            if ends {
                graph.hear(&result.node, env.now_ms);
            }
            ends
        });
        // The result of an action in flight is new, even if it arrives with the history of a node that joins again.
        let is_new = matched || !result.is_repeated;
        if is_bad && is_new && !self.is_alone && counts(result, key.target_rc) {
            self.note_failure(env, result, failed);
        }
        if failed {
            let what = format!("{}_{}_{}", result.resource, result.operation, result.interval_ms);
            if is_new {
                let unexpected = unexpected(result, key.target_rc);
                self.log(&format!("Transition {} action {} {unexpected}", key.transition, key.action));
            }
            let is_probe = result.operation == Task::Monitor && result.interval_ms == 0;
            let is_found = is_probe
                && result.status == OpStatus::Done
                && [OcfExit::OK, OcfExit::RUNNING_PROMOTED].contains(&OcfExit(result.rc).effective());
            self.request_transition(&match is_found {
                true => format!("Probe found {} active on {}", result.resource, result.node),
                false => format!("{what} failed on {}", result.node),
            });
            let meant = self.graphs.iter_mut().find(|graph| matched && ours && graph.id == key.transition);
            meant
                .filter(|_| result.status != OpStatus::Invalid)
                .into_iter()
                .for_each(|graph| graph.keep_promises(key.action));
        } else if !matched && result.status == OpStatus::Done {
            self.request_transition("Unexpected action result");
        }
    }

    /// History was removed from the CIB. That is all that upstream reports of a `cancel`.
    pub(crate) fn confirm_removals(&mut self, removals: &[Removal]) {
        for graph in &mut self.graphs {
            for removal in removals {
                if let Some(id) = graph.remover(removal) {
                    graph.confirm(id, false);
                }
            }
        }
    }

    /// A cleanup clears the fail count first and the history just after it. A transition between the two would start
    /// the resource without probing it, so scheduling waits briefly for the history to go.
    pub(crate) fn await_cleanups(&mut self, env: &Env<'_>, change: &Digest) {
        for (node_id, name) in &change.attributes {
            if let Some(resource) = uncounted_failure(env.cib, node_id, name) {
                self.attribute_waits.add(node_id, resource, env.now_ms + CLEANUP_WAIT_MS);
            }
        }
        for removal in &change.removals {
            match removal {
                Removal::Resource { node_id, resource } => self.attribute_waits.end(node_id, resource),
                Removal::Entry { node_id, key } => {
                    key.strip_suffix(LAST_FAILURE)
                        .into_iter()
                        .for_each(|resource| self.attribute_waits.end(node_id, resource));
                }
            }
        }
    }

    /// Fails the actions whose nodes have not reported within their timeout plus `cluster-delay`. The failure goes into
    /// the node's history, so that the scheduler recovers the resource, and fences the node after a stop.
    pub(crate) fn expire_actions(&mut self, env: &Env<'_>) {
        let (mut lost, mut states) = (Vec::new(), Vec::new());
        for graph in &mut self.graphs {
            for id in graph.expire(env.now_ms) {
                let Some((action, order)) = graph.action(id).zip(graph.element(id)) else { continue };
                lost.push(format!(
                    "{} on {}",
                    order.attr("operation_key").unwrap_or(action.operation.as_str()),
                    action.node
                ));
                if graph.purpose == Purpose::Goal && action.is_recorded() {
                    let key = format!("{id}:{}:{}:{}", graph.id, action.target_rc, self.config.uuid);
                    states.extend(timed_out(env, order, key, action.target_rc));
                }
            }
        }
        for action in lost {
            self.log_at(
                Level::Error,
                format!("No result for {action} within its timeout plus cluster-delay"),
            );
            self.request_transition("Action lost");
        }
        for state in states {
            self.change_cib(cib::Operation::Modify, Some("status"), cib::options::CAN_CREATE, Some(state));
        }
    }

    /// Records the time of a failure, and increments the fail count unless the failure is ignored.
    fn note_failure(&mut self, env: &Env<'_>, result: &OperationResult, is_counted: bool) {
        let fatal = env.options().is_on("start-failure-is-fatal");
        let infinite = (result.operation == Task::Start && fatal) || result.operation == Task::Stop;
        let count = is_counted.then(|| if infinite { "INFINITY" } else { "value++" }.to_string());
        if let Some(count) = &count {
            let OperationResult { resource, node, operation, rc, .. } = result;
            self.log(&format!(
                "Updating failcount for {resource} on {node} after failed {operation}: rc={rc} (update={count})"
            ));
        }
        let suffix = format!("{}#{}_{}", result.resource, result.operation, result.interval_ms);
        for (name, value) in [("fail-count", count), ("last-failure", Some(env.wall_s.to_string()))] {
            if value.is_some() {
                let name = format!("{name}-{suffix}");
                self.wait_for_attribute(env, &result.node, &name);
                self.outputs.push_back(Output::Attribute { node: result.node.clone(), name, value });
            }
        }
    }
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
    let (node, node_id) = (order.attr("on_node")?, order.attr("on_node_uuid")?);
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
