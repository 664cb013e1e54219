//! Results of operations: which action of a transition they end, and failures that count.

use base::OcfExit;

use crate::core::{Controller, Env, Output, Role};
use crate::event::OperationResult;
use crate::transition::Graph;

/// `op-status` of an operation that has begun.
const PENDING: i32 = -1;
/// `op-status` of an order that its node could not even try.
const INVALID: i32 = 11;

impl Controller {
    /// A result of an operation, from the CIB or sent to us directly.
    pub fn handle_result(&mut self, env: &Env<'_>, result: &OperationResult) {
        if self.role != Role::Leader {
            return;
        }
        self.graphs.iter_mut().for_each(|graph| graph.holders.note(result));
        let Some(key) = &result.key else {
            if result.status != PENDING {
                self.request_decision("a result without a transition key");
            }
            return;
        };
        let ours = key.uuid == self.config.uuid;
        if result.status == PENDING {
            let meant = self.graphs.iter_mut().find(|graph| ours && graph.id == key.transition);
            return meant.into_iter().for_each(|graph| graph.hear(&result.node, env.now_ms));
        }
        let is_as_expected = OcfExit(result.rc).effective() == OcfExit(key.target_rc);
        let is_bad = result.status > 1 || (result.status == 0 && !is_as_expected);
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
        if is_bad && !self.is_alone && counts(result, key.target_rc) {
            self.note_failure(env, result, failed);
        }
        if failed {
            let what = format!("{}_{}_{}", result.resource, result.operation, result.interval_ms);
            if !result.is_retold {
                self.log(&format!(
                    "{what} on {}: result {} (expected {})",
                    result.node, result.rc, key.target_rc
                ));
            }
            self.request_decision(&format!("{what} failed on {}", result.node));
            let meant = self.graphs.iter_mut().find(|graph| matched && ours && graph.id == key.transition);
            meant.into_iter().for_each(|graph| graph.keep_promises(key.action));
        } else if !matched && result.status == 0 {
            self.request_decision("a result that this transition does not know");
        }
    }

    /// Writes the time of a failure, and unless it is ignored raises the fail count.
    fn note_failure(&mut self, env: &Env<'_>, result: &OperationResult, is_counted: bool) {
        let fatal = env.options().is_on("start-failure-is-fatal");
        let infinite = (result.operation == "start" && fatal) || result.operation == "stop";
        let count = is_counted.then(|| if infinite { "INFINITY" } else { "value++" }.to_string());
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

/// Whether a result that was not expected is held against its node. A probe, a live migration, a reload or a notification
/// that fails is not: the stop and start that follow show how the resource is.
fn counts(result: &OperationResult, target_rc: i32) -> bool {
    let is_own_work =
        matches!(result.operation.as_str(), "start" | "stop" | "promote" | "demote" | "asyncmon");
    (is_own_work || result.interval_ms > 0)
        && !result.is_retold
        && target_rc != -1
        && result.status != INVALID
}
