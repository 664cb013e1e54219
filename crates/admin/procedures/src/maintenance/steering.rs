//! Leads the services of a drained node to the nodes that a rolling run has finished, so that they move only once.
//!
//! The constraints have the lowest score, so they only decide between nodes that the configuration leaves equal. They exist
//! only during the drain.

use std::collections::BTreeSet;

use admin::{Env, Error};
use cib_model::resource::{Kind as ResourceKind, Resource};
use cib_model::{constraint, find};
use simulate::what_if::{Change, Kind, Outlook};
use xml::Document;

use super::drain;
use super::view::View;

/// The ids of the constraints begin with this.
const PREFIX: &str = "rolling-run-prefers-";
const SCORE: &str = "1";

/// The predicted drain of one node.
pub(super) struct Departure {
    /// Each resource with a node that it is to prefer meanwhile.
    pub preferences: Vec<(String, String)>,
    pub outlook: Outlook,
    pub after: View,
}

/// Predicts a drain, with preferences for the nodes that are `done` if they spare a service a later move and cause no other.
pub(super) fn departure(
    view: &View,
    node: &str,
    excused: &BTreeSet<String>,
    done: &[String],
) -> Result<Departure, Error> {
    let (outlook, after) = drain::predict_with_state(view, node, excused)?;
    let repeated = repeated_moves(&outlook, done);

    let moving = repeated.iter().filter_map(|change| Resource::find(&view.cib, &change.resource));
    let services = moving
        .map(Resource::outermost)
        .filter(|it| it.is(ResourceKind::Primitive) || it.is(ResourceKind::Group));
    let services: BTreeSet<&str> = services.map(Resource::id).collect();
    let preferences: Vec<(String, String)> =
        services.iter().flat_map(|id| done.iter().map(|node| (id.to_string(), node.clone()))).collect();

    if !preferences.is_empty()
        && let Ok((steered, after)) = steered(view, node, &preferences)
        && after.active_on(node).is_empty()
        && after.outages_except(excused).is_empty()
        && repeated_moves(&steered, done).len() < repeated.len()
        && disturbs_no_more(&steered, &outlook)
    {
        return Ok(Departure { preferences, outlook: steered, after });
    }
    Ok(Departure { preferences: Vec::new(), outlook, after })
}

/// The moves and promotions to a node that is still to be drained.
pub(super) fn repeated_moves<'a>(outlook: &'a Outlook, done: &[String]) -> Vec<&'a Change> {
    let mut changes = outlook.shown_changes();
    changes.retain(|it| {
        matches!(it.kind, Kind::Move | Kind::Promote) && it.to.iter().any(|to| !done.contains(to))
    });
    changes
}

/// Without stickiness, a resource may move again when its preference ends. The agents alone choose a primary.
fn disturbs_no_more(steered: &Outlook, plain: &Outlook) -> bool {
    let is_known = |change: &Change| {
        plain.found.changes.iter().any(|it| {
            (&it.resource, it.kind) == (&change.resource, change.kind)
                && (it.kind != Kind::Promote || it.to == change.to)
        })
    };
    steered.found.detours.len() <= plain.found.detours.len() && steered.found.changes.iter().all(is_known)
}

fn steered(view: &View, node: &str, preferences: &[(String, String)]) -> Result<(Outlook, View), Error> {
    drain::simulate(view, |env| {
        during(env, preferences, |env| {
            drain::set_standby(env, node, true)?;
            Ok(env.store.wait_idle(None)?)
        })
    })
}

/// Runs a drain under these preferences, and removes them whatever its outcome.
pub(super) fn during(
    env: &mut Env<'_>,
    preferences: &[(String, String)],
    drain: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<(), Error> {
    if !preferences.is_empty() {
        set(env, preferences)?;
    }
    let outcome = drain(env);
    outcome.and(set(env, &[]))
}

/// Replaces the constraints, including any that an interrupted run has left.
pub(super) fn set(env: &mut Env<'_>, preferences: &[(String, String)]) -> Result<(), Error> {
    if preferences.is_empty() && own_constraints(&env.load()?).is_empty() {
        return Ok(());
    }

    env.change(|_, cib| {
        remove(cib);
        let section = find::constraints(cib);
        for (index, (resource, node)) in preferences.iter().enumerate() {
            let id = format!("{PREFIX}{}", index + 1);
            let attributes = [("id", &*id), ("rsc", resource), ("node", node), ("score", SCORE)];
            cib.append_with(section, "rsc_location", &attributes);
        }
        Ok(())
    })
}

pub(super) fn remove(cib: &mut Document) {
    for element in own_constraints(cib) {
        cib.remove(element);
    }
}

fn own_constraints(cib: &Document) -> Vec<xml::NodeId> {
    constraint::all(cib).filter(|it| it.id().starts_with(PREFIX)).map(|it| it.node()).collect()
}
