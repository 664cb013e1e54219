//! Which attributes decide a promotion, and how the scheduler is kept from promoting on an unconfirmed one.

use std::collections::BTreeSet;

use base::{Role, Task};
use cib_model::constraint::{self, Constraint, Kind};
use cib_model::nvset::append_pair;
use cib_model::resource::Resource;
use cib_model::status::{self, Activity, NodeState};
use xml::{Document, Element};

use super::unconfirmed::marked_name;

pub(super) const SCORE_PREFIX: &str = "master-";
/// The score that no constraint outweighs.
pub(super) const BARRED: &str = "-INFINITY";

fn without_instance_number(id: &str) -> &str {
    id.split_once(':').map_or(id, |(resource, _)| resource)
}

/// The primitives whose promotion depends on a node attribute: as their score, or through a rule for the promoted role.
pub(super) fn decided_by<'a>(cib: &'a Document, attribute: &str) -> BTreeSet<&'a str> {
    let mut resources = Vec::new();
    if let Some(instance) = attribute.strip_prefix(SCORE_PREFIX) {
        resources.extend(Resource::find(cib, without_instance_number(instance)));
    }
    for location in constraint::of_kind(cib, Kind::Location) {
        if !promotes_by(location, attribute) {
            continue;
        }
        resources.extend(location.resources().filter_map(|id| Resource::find_or_tagged(cib, id)).flatten());
        if location.attr("rsc-pattern").is_some() {
            resources.extend(Resource::all(cib));
        }
    }

    let promotable = resources.into_iter().filter(|resource| resource.outermost().is_promotable());
    promotable.flat_map(Resource::primitives).map(Resource::id).collect()
}

fn promotes_by(location: Constraint<'_>, attribute: &str) -> bool {
    let cib = location.element().document();
    let mut parts: Vec<Element<'_>> = location.element().descendants().collect();
    for id in location.element().descendants().filter_map(|part| part.attr("id-ref")) {
        if let Some(rule) = cib.find_id(cib.root(), id) {
            parts.extend(cib.element(rule).descendants());
        }
    }

    parts.iter().any(|part| part.attr("role").and_then(Role::parse) == Some(Role::Promoted))
        && parts
            .iter()
            .any(|part| [part.attr("attribute"), part.attr("score-attribute")].contains(&Some(attribute)))
}

/// Whether an instance is promoted on a node, or is being promoted; `None` if it has not been probed.
pub(super) fn is_promoted(node: NodeState<'_>, instance: &str) -> Option<bool> {
    node.histories()
        .filter(|history| {
            history.id().is_some_and(|id| id == instance || without_instance_number(id) == instance)
        })
        .filter_map(|history| history.latest())
        .map(|last| {
            last.activity() == Some(Activity::Promoted)
                || last.is_pending() && last.task() == Some(Task::Promote)
        })
        .max()
}

/// The instances on a node that an unconfirmed attribute must not get promoted. A promoted one keeps its score, because it
/// would otherwise be demoted.
fn barred_instances<'a>(cib: &'a Document, node: NodeState<'a>, attribute: &str) -> BTreeSet<&'a str> {
    let resources = decided_by(cib, attribute);
    let known = node.histories().filter_map(|history| history.id());
    let mut instances: BTreeSet<&str> =
        known.filter(|id| resources.contains(without_instance_number(id))).collect();
    instances.extend(resources);
    instances.retain(|instance| is_promoted(node, instance) != Some(true));
    instances
}

/// Gives those instances the lowest promotion score in the scheduler's input. Returns a log message for each.
pub(crate) fn bar_unconfirmed(view: &mut Document) -> Vec<String> {
    let mut messages = Vec::new();
    let mut bars = Vec::new();
    for node in status::nodes(view) {
        for mark in node.attributes() {
            let Some(attribute) = mark.name().and_then(marked_name) else { continue };
            let Some(set) = mark.element().parent() else { continue };
            for instance in barred_instances(view, node, attribute) {
                let score = format!("{SCORE_PREFIX}{instance}");
                let present = node.attributes().find(|pair| pair.is_named(&score));
                bars.push((set.id(), present.map(|pair| pair.element().id()), score));
                messages.push(format!(
                    "Not promoting {instance} on {} until its attribute {attribute} is set again: the node may \
                     have missed an update while its controller was down",
                    node.name().unwrap_or_default()
                ));
            }
        }
    }

    for (number, (set, present, score)) in bars.into_iter().enumerate() {
        if let Some(pair) = present {
            view.set_attr(pair, "value", BARRED);
        } else {
            append_pair(view, set, &format!("unconfirmed-{number}"), &score, BARRED);
        }
    }
    messages
}
