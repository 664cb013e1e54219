//! Recognizes the differences from Pacemaker that `docs/internals/scheduler.md` lists.

use scheduler::actions::Cause;
use scheduler::{ClusterState, Schedule, Settings};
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
    if found.iter().any(|(aspect, _)| *aspect == "lost-orderings") {
        return None;
    }

    let state = ClusterState::read(cib.clone(), &Settings { now_s: NOW_S, ..Settings::default() });
    let actions = found.iter().filter(|(aspect, _)| *aspect == "actions").flat_map(|(_, text)| text.lines());
    let adds_stop =
        actions.filter(|line| line.starts_with('+')).any(|line| line.contains(" operation=\"stop\""));
    if super::has_bundle_in_loop(cib) {
        if has_surplus_replica(&state) {
            return Some("surplus replica on a host");
        }
        return (!adds_stop).then_some("bundle in a colocation loop");
    }
    if adds_stop {
        return None;
    }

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
    only_confirms_monitors(&Schedule::of(state), found).then_some("monitor after an expired failure")
}

/// Whether a host already runs more containers of a bundle than `replicas-per-host` permits (I6.4).
fn has_surplus_replica(state: &ClusterState) -> bool {
    state.config.resources.iter().filter_map(|resource| resource.as_bundle()).any(|bundle| {
        let hosts =
            || bundle.replicas.iter().flat_map(|replica| &state.resource_state(replica.container).active_on);
        hosts().any(|host| hosts().filter(|other| *other == host).count() > bundle.replicas_per_host as usize)
    })
}

/// Whether the only difference is that monitors start again after their failures have been cleared (RO2.4).
fn only_confirms_monitors(schedule: &Schedule, found: &Differences) -> bool {
    let actions = schedule.actions().ids().map(|id| schedule.actions()[id]);
    let confirmed =
        actions.filter(|action| action.interval_ms > 0 && action.cause == Some(Cause::Obsolete)).count();
    let is_added_monitor = |line: &str| line.starts_with('+') && line.contains(" operation=\"monitor\"");

    confirmed > 0
        && found.iter().all(|(aspect, text)| match *aspect {
            "actions" => text.lines().count() <= confirmed && text.lines().all(is_added_monitor),
            "extra-orderings" => true,
            _ => false,
        })
}
