//! The wall clock may be stepped at any moment. No timer here uses it, but the CIB contains timestamps, so whatever depends
//! on them is evaluated again.

use cib_model::status;

use crate::context::{Context, Env};
use crate::transition::Transitions;

/// How far in the future a failure may be dated, in s, to allow for clock skew.
const FUTURE_S: i64 = 60;

/// Redates failures in the future to now: the clock was wrong then, or has been set back. Otherwise `failure-timeout`
/// would not start until that time, which may be a year away. Returns whether there were any.
pub(crate) fn redate_failures(cx: &mut Context, env: &Env<'_>, transitions: &mut Transitions) -> bool {
    let latest_s = env.wall_s.saturating_add(FUTURE_S);
    let mut has_any = false;
    for state in status::nodes(env.cib) {
        let Some(node) = state.name() else { continue };
        for (name, value) in state.attributes().filter_map(|pair| pair.entry()) {
            if name.starts_with("last-failure-") && value.parse::<i64>().is_ok_and(|at_s| at_s > latest_s) {
                transitions.set_attribute(cx, env, node, name, env.wall_s.to_string());
                has_any = true;
            }
        }
    }
    has_any
}
