//! The wall clock may be stepped at any moment. No timer here uses it, but the CIB contains timestamps, so whatever depends
//! on them is evaluated again.

use crate::core::{Controller, Env, Output};

/// How far in the future a failure may be dated, in s, to allow for clock skew.
const FUTURE_S: i64 = 60;

impl Controller {
    /// Handles a wall clock step, which may change the result of rules and failure expiry.
    pub fn handle_clock_set(&mut self, env: &Env<'_>) {
        self.request_transition("System clock changed");
        self.progress(env);
    }

    /// Redates failures in the future to now: the clock was wrong then, or has been set back. Otherwise `failure-timeout`
    /// would not start until that time, which may be a year away. Returns whether there were any.
    pub(crate) fn redate_failures(&mut self, env: &Env<'_>) -> bool {
        let latest_s = env.wall_s.saturating_add(FUTURE_S);
        let states =
            env.cib.root_element().child("status").into_iter().flat_map(|s| s.children_named("node_state"));
        let mut late = Vec::new();
        for state in states {
            let attributes =
                state.child("transient_attributes").into_iter().flat_map(|all| all.descendants());
            for pair in attributes {
                let name = pair.attr("name").filter(|name| name.starts_with("last-failure-"));
                let at_s = pair.attr("value").and_then(|value| value.parse::<i64>().ok());
                if let (Some(name), Some(node), Some(_)) =
                    (name, state.attr("uname"), at_s.filter(|at_s| *at_s > latest_s))
                {
                    late.push((node.to_string(), name.to_string()));
                }
            }
        }
        for (node, name) in &late {
            self.wait_for_attribute(env, node, name);
            let (node, name, value) = (node.clone(), name.clone(), Some(env.wall_s.to_string()));
            self.outputs.push_back(Output::Attribute { node, name, value });
        }
        !late.is_empty()
    }
}
