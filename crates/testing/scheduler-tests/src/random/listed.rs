//! Recognizes the differences from Pacemaker that `docs/internals/scheduler.md` lists.

use scheduler::{ClusterState, Settings};
use xml::{Document, XPath};

use super::config::NOW_S;
use crate::meaning::Differences;

/// Whether only aspects differ that depend on Pacemaker's order of evaluation. The same actions then run, and none earlier.
pub fn is_accident_of_order(found: &Differences) -> bool {
    let stalled = found.iter().find(|(aspect, _)| *aspect == "stalled").map_or("", |(_, text)| text);
    let names =
        |sign| stalled.lines().filter_map(move |line| line.strip_prefix(sign)?.split(" after ").next());
    let stalls_only_here = names('+').any(|name| !names('-').any(|other| other == name));
    // The summary calls an action blocked that Pacemaker announces and never runs.
    let is_harmless = |aspect| {
        matches!(aspect, "reasons" | "extra-orderings" | "stalled")
            || (aspect == "summary" && !stalled.is_empty())
    };
    !stalls_only_here && found.iter().all(|(aspect, _)| is_harmless(*aspect))
}

/// The name of the listed difference that explains these, if there is one.
pub fn listed(cib: &Document, found: &Differences) -> Option<&'static str> {
    if is_accident_of_order(found) {
        return Some("order of evaluation");
    }
    let actions = found.iter().filter(|(aspect, _)| *aspect == "actions").flat_map(|(_, text)| text.lines());
    let adds_stop =
        actions.filter(|line| line.starts_with('+')).any(|line| line.contains(" operation=\"stop\""));
    if !adds_stop && super::has_bundle_in_loop(cib) {
        return Some("bundle in a colocation loop");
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
