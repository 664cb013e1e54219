//! Recognizes the differences from Pacemaker that `docs/internals/scheduler.md` lists.

use scheduler::{ClusterState, Settings};
use xml::{Document, XPath};

use super::config::NOW_S;
use crate::meaning::Differences;

/// Whether only aspects differ that depend on Pacemaker's order of evaluation. The same actions then run, and none earlier.
pub fn is_accident_of_order(found: &Differences) -> bool {
    found.iter().all(|(aspect, _)| ["reasons", "extra-orderings", "stalled"].contains(aspect))
}

/// The name of the listed difference that explains these, if there is one.
pub fn listed(cib: &Document, found: &Differences) -> Option<&'static str> {
    if is_accident_of_order(found) {
        return Some("order of evaluation");
    }
    let state = ClusterState::read(cib.clone(), &Settings { now_s: NOW_S, ..Settings::default() });
    let parts = || state.config.resources.enumerate().filter(|(_, resource)| resource.parent.is_some());
    if matches!(found[..], [("status", _)]) && parts().any(|(part, _)| !state.resource_state(part).managed) {
        return Some("status of unmanaged parts");
    }

    let has =
        |path| XPath::parse(path).and_then(|path| path.select(cib)).is_ok_and(|matches| !matches.is_empty());
    let promotion_differs =
        found.iter().any(|(aspect, text)| *aspect == "scores" && text.contains(" promotion on "));
    if promotion_differs && has("//rsc_colocation[@node-attribute and @rsc-role='Promoted']") {
        return Some("promotion by node attribute");
    }
    let may_expire = has("//op[@on-fail='block']") && has("//nvpair[@name='failure-timeout']");
    (may_expire && has("//lrm_rsc_op[contains(@id, ':') and contains(@id, '_last_failure_')]"))
        .then_some("on-fail=block with failure-timeout")
}
