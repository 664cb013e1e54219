//! Results of operations: which action of a transition they end, and failures that count.

use crate::core::{Controller, Env, Output, Role};
use crate::event::OperationResult;

/// `op-status` of an operation that has begun.
const PENDING: i32 = -1;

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
        let failed = result.status > 1 || (result.status == 0 && result.rc != key.target_rc);
        let matched = self.graphs.iter_mut().any(|graph| {
            let is_meant = ours && graph.id == key.transition;
            let ends =
                is_meant && graph.confirm(key.action, failed) || graph.confirm_recurring(result, failed);
            if ends {
                graph.hear(&result.node, env.now_ms);
            }
            ends
        });
        if failed {
            self.count_failure(env, result, key.target_rc);
            let what = format!("{}_{}_{}", result.resource, result.operation, result.interval_ms);
            self.log(&format!(
                "{what} on {}: result {} (expected {})",
                result.node, result.rc, key.target_rc
            ));
            self.request_decision(&format!("{what} failed on {}", result.node));
        } else if !matched && result.status == 0 {
            self.request_decision("a result that this transition does not know");
        }
    }

    /// Fail counts: unexpected results of anything but probes count.
    fn count_failure(&mut self, env: &Env<'_>, result: &OperationResult, target_rc: i32) {
        let is_probe = result.operation == "monitor" && result.interval_ms == 0;
        // Who is alone decides without them.
        if self.is_alone
            || is_probe
            || target_rc == -1
            || matches!(result.operation.as_str(), "notify" | "meta-data")
        {
            return;
        }
        let fatal = env.options().is_on("start-failure-is-fatal");
        let infinite = (result.operation == "start" && fatal) || result.operation == "stop";
        let value = if infinite { "INFINITY" } else { "value++" };
        let suffix = format!("{}#{}_{}", result.resource, result.operation, result.interval_ms);
        // What we have ordered fails now, whatever the clock of its node says. An older failure keeps its date.
        let is_old = result.key.as_ref().is_none_or(|key| key.uuid != self.config.uuid);
        let when = if is_old && result.last_rc_change_s > 0 { result.last_rc_change_s } else { env.wall_s };
        for (name, value) in [
            (format!("fail-count-{suffix}"), value.to_string()),
            (format!("last-failure-{suffix}"), when.to_string()),
        ] {
            self.wait_for_attribute(env, &result.node, &name);
            self.outputs.push_back(Output::Attribute { node: result.node.clone(), name, value: Some(value) });
        }
    }
}
