//! The validity of a transition, judged without a reference: a start or promotion follows whatever makes it safe.

use xml::Element;

use super::answer::Answer;
use super::configuration::{Configuration, id, means_promoted};
use super::graph::Action;

pub fn violations(config: &Configuration<'_>, answer: &Answer) -> Vec<String> {
    let mut found = Vec::new();
    let orderings = config.orderings();
    for (name, action) in raising_actions(config, answer) {
        let resource = action.resource.as_str();
        let is_promotion = action.task == "promote";

        let opposite = name.replacen(&action.task, if is_promotion { "demote" } else { "stop" }, 1);
        if answer.graph.actions.get(&opposite).is_some_and(|first| !action.follows(first)) {
            found.push(format!("'{name}' does not wait for '{opposite}'"));
        }

        for ordering in &orderings {
            let (first, after_promotion) = ordering.primary;
            let (then, before_promotion) = ordering.dependent;
            // The start of one instance can be enough for a dependent of a clone.
            let waits_for_all =
                if after_promotion { config.is_single(then) } else { config.is_single(first) };
            if before_promotion != is_promotion || !waits_for_all || !config.leaves(then).contains(&resource)
            {
                continue;
            }

            let task = if after_promotion { "promote" } else { "start" };
            let leaves = config.leaves(first);
            for (other_name, other) in &answer.graph.actions {
                if other.task == task
                    && leaves.contains(&other.resource.as_str())
                    && other_name != name
                    && !action.follows(other)
                {
                    found.push(format!("'{name}' does not wait for '{other_name}', against {}", ordering.id));
                }
            }
        }
    }
    found
}

/// The starts and promotions that can exceed the number of copies.
pub fn surplus(config: &Configuration<'_>, answer: &Answer) -> Vec<String> {
    let mut found = Vec::new();
    for (name, action) in raising_actions(config, answer) {
        let resource = action.resource.as_str();
        let is_promotion = action.task == "promote";

        let limit = if is_promotion {
            config.promoted_max(resource)
        } else {
            config.is_single(resource).then_some(1)
        };
        let mut rivals = answer.before.nodes(resource, is_promotion);
        rivals.retain(|node| *node != action.node && !has_left(config, answer, action, node));
        if limit.is_some_and(|limit| rivals.len() >= limit) {
            found.push(format!("'{name}' can run while the resource still has that role on {rivals:?}"));
        }
    }
    found
}

/// The starts and promotions that lack quorum or a ticket.
pub fn without_authority(config: &Configuration<'_>, answer: &Answer) -> Vec<String> {
    let mut found = Vec::new();
    for (name, action) in raising_actions(config, answer) {
        let resource = action.resource.as_str();
        if !config.has_quorum() && stops_without_quorum(config, resource) {
            found.push(format!("'{name}' runs without quorum"));
        }
        for constraint in missing_tickets(config, resource, action.task == "promote") {
            found.push(format!("'{name}' runs without the ticket of {}", id(constraint)));
        }
    }
    found
}

fn raising_actions<'a>(
    config: &Configuration<'_>,
    answer: &'a Answer,
) -> impl Iterator<Item = (&'a String, &'a Action)> {
    answer.graph.actions.iter().filter(|(_, action)| {
        matches!(action.task.as_str(), "start" | "promote") && config.is_ordinary(&action.resource)
    })
}

/// Whether the instance on a node has given up its role by the time of the action.
fn has_left(config: &Configuration<'_>, answer: &Answer, action: &Action, node: &str) -> bool {
    let resource = action.resource.as_str();
    let ends = |other: &&Action| {
        other.is("stop", resource, node)
            || other.is("fence", "", node)
            || (action.task == "promote" && other.is("demote", resource, node))
    };
    if answer.graph.actions.values().filter(ends).any(|other| action.follows(other))
        || has_obsolete_start(config, resource, node)
    {
        return true;
    }

    // A probe that finds the resource active aborts the transition.
    let proves_absence = |other: &&Action| {
        other.is("monitor", resource, node)
            && !other.attributes.contains_key("CRM_meta_interval")
            && other.attributes.get("CRM_meta_op_target_rc").is_some_and(|code| code == "7")
    };
    if answer.graph.actions.values().filter(proves_absence).any(|probe| action.follows(probe)) {
        return true;
    }

    // The status shows all members of a group as promoted while its first member is.
    let is_first = config.top(resource).is_some_and(|top| config.leaves(id(top)).first() == Some(&resource));
    if action.task == "promote" && !is_first && !answer.graph.actions.values().any(|other| ends(&other)) {
        return true;
    }

    let is_lost = answer
        .before
        .instances
        .iter()
        .any(|one| one.resource == resource && one.node == node && !one.is_healthy);
    // The status shows an instance as healthy if its node is still online when it is fenced.
    let is_fenced = answer.graph.actions.values().any(|other| other.is("fence", "", node));
    !needs_fencing(config, resource)
        && (is_lost || is_fenced)
        && !answer.graph.actions.values().any(|other| other.is("stop", resource, node))
}

/// Whether a history has a pending call, which the status shows, but ends with a successful stop that has a higher call ID.
fn has_obsolete_start(config: &Configuration<'_>, resource: &str, node: &str) -> bool {
    let mut states = config.cib.child("status").into_iter().flat_map(Element::children);
    let state = states.find(|state| state.attr("uname") == Some(node));
    let Some(history) = state.and_then(|state| state.path(&["lrm", "lrm_resources"])?.find_id(resource))
    else {
        return false;
    };

    let call = |record: &Element<'_>| record.attr("call-id")?.parse::<u32>().ok();
    let is_stop =
        |record: Element<'_>| record.attr("operation") == Some("stop") && record.attr("rc-code") == Some("0");
    history.children().any(|record| record.attr("op-status") == Some("-1") && call(&record).is_some())
        && history.children().max_by_key(call).is_some_and(is_stop)
}

pub fn needs_fencing(config: &Configuration<'_>, resource: &str) -> bool {
    config.has_fencing() && matches!(config.meta(resource, "requires"), None | Some("fencing" | "unfencing"))
}

pub fn stops_without_quorum(config: &Configuration<'_>, resource: &str) -> bool {
    matches!(config.option("no-quorum-policy"), None | Some("stop"))
        && matches!(config.meta(resource, "requires"), None | Some("quorum" | "fencing" | "unfencing"))
        && config.is_ordinary(resource)
}

/// The ticket constraints that forbid a role of a resource, because their ticket is not granted.
pub fn missing_tickets<'a>(
    config: &Configuration<'a>,
    resource: &str,
    is_promoted: bool,
) -> Vec<Element<'a>> {
    let mut constraints = config.valid_constraints("rsc_ticket");
    constraints.retain(|constraint| {
        let state =
            config.cib.path(&["status", "tickets"]).and_then(|list| list.find_id(constraint.attr("ticket")?));
        let is_set = |name| state.and_then(|state| state.attr(name)).is_some_and(base::is_true);
        (!is_set("granted") || is_set("standby"))
            && matches!(constraint.attr("loss-policy"), None | Some("stop" | "demote"))
            && means_promoted(constraint.attr("rsc-role"))
                .is_some_and(|only_promoted| is_promoted || !only_promoted)
            && config.leaves(constraint.attr("rsc").unwrap_or_default()).contains(&resource)
    });
    constraints
}
