//! Turns the causes in the scheduler's score trail into reasons.

use base::{OcfExit, Task};
use cib_model::rules;
use cib_model::rules::RuleInput;
use scheduler::{
    ActionReason, Cluster, Colocation, FailedOp, NodeIx, PlaceFlags, Role, RscIx, Step as Trace,
};
use status::Remedy;
use xml::{Element, NodeId};

use super::reason::{self, ColocationOrigin, Fact, FactEffect, Failure, MissingPrimary, Reason, ReasonKind};

/// The meaning of a cause that the scheduler creates by itself. A failure still lacks its exit reason.
fn built_in(cause: &str) -> Option<ReasonKind> {
    let failure = |failure| ReasonKind::Failure { failure, nodes: Vec::new(), exit_reason: None };
    Some(match cause {
        "symmetric_default" | "remote_connection_default" => ReasonKind::DefaultScore,
        "stickiness" => ReasonKind::Stickiness,
        "not_managed_default" => ReasonKind::UnmanagedOnNode,
        "target-role" => ReasonKind::Disabled,
        "promotion score" => ReasonKind::PromotionScore,
        "shutdown-lock" => ReasonKind::ShutdownLock,
        "__removed_do_not_run__" => ReasonKind::Removed,
        "__fail_limit__" => failure(Failure::MigrationThreshold),
        "__action_migration_auto__" | "on-fail=stop" => failure(Failure::OnFailBan),
        "hard-error" => failure(Failure::Hard),
        "fatal-error" => failure(Failure::Fatal),
        "__stop_fail__" => failure(Failure::Stop),
        "masked-probe-failure" => failure(Failure::Probe),
        "__limit_utilization__" => ReasonKind::NoCapacity,
        "collective_limit_reached" => ReasonKind::CloneMaxReached,
        "no room for this instance" => ReasonKind::NoRoomForInstance,
        "__no_ticket__" => ReasonKind::TicketNotGranted,
        "__ticket_standby__" => ReasonKind::TicketInStandby,
        "__loss_of_ticket__" => ReasonKind::TicketLost,
        "__stateful_without_ticket__" => ReasonKind::PromotionTicketNotGranted,
        _ => return None,
    })
}

/// Whether the scheduler created this location, rather than a user.
pub(super) fn is_built_in(cause: &str) -> bool {
    built_in(cause).is_some()
}

/// Whether a cause is worth showing. Implicit colocations are not, and neither is a node being taken by another clone
/// instance.
pub(super) fn explains(cause: &str) -> bool {
    !cause.starts_with('#') && !is_taken(cause)
}

/// Whether a node is closed to an instance only because other instances of its clone have been placed.
pub(super) fn is_taken(cause: &str) -> bool {
    matches!(built_in(cause), Some(ReasonKind::CloneMaxReached | ReasonKind::NoRoomForInstance))
}

/// Whether a failure on one node bans the resource from all nodes.
fn bans_all(cause: &str) -> bool {
    matches!(cause, "fatal-error" | "on-fail=stop")
}

/// The failed operation that caused a step.
fn last_failure<'a>(cluster: &'a Cluster, step: &Trace) -> Option<&'a FailedOp> {
    let (id, node) = (&cluster.rscs[step.rsc].id, &cluster.nodes[step.node].name);
    let failures =
        || cluster.failed.iter().rev().filter(|failed| bans_all(&step.cause) || failed.node == *node);
    // The failure of one instance bans its whole clone.
    let top = cluster.top_of(step.rsc, false);
    let is_of_clone = |id: &str| cluster.find_rsc(id).is_some_and(|rsc| cluster.top_of(rsc, false) == top);
    failures()
        .find(|failed| failed.rsc == *id)
        .or_else(|| failures().find(|failed| cluster.is_clone(top) && is_of_clone(&failed.rsc)))
}

/// The agent's exit reason, or else the meaning of its exit status unless that is the generic error.
fn exit_reason_of(operation: Element<'_>) -> Option<String> {
    let exit = operation.attr("rc-code").and_then(|code| code.parse().ok()).map(OcfExit);
    let meaning = exit.filter(|exit| *exit != OcfExit::UNKNOWN_ERROR).map(OcfExit::text);
    operation.attr("exit-reason").filter(|said| !said.is_empty()).or(meaning).map(str::to_string)
}

/// The primitive whose failure a step is about, for a cleanup.
fn failed_id(operation: Element<'_>) -> Option<String> {
    Some(operation.parent()?.attr("id")?.split(':').next()?.to_string())
}

/// Cause of one step of the trail.
pub(super) fn of_step(cluster: &Cluster, step: &Trace) -> Reason {
    let cause: &str = &step.cause;
    if let Some(mut kind) = built_in(cause) {
        let rsc = cluster.rscs[step.rsc].xml_id.to_string();
        let remedy = match &mut kind {
            ReasonKind::UnmanagedOnNode => Some(Remedy::ManageResource(rsc)),
            ReasonKind::Disabled => Some(Remedy::EnableResource(rsc)),
            ReasonKind::NoCapacity => Some(Remedy::ShowUtilization(rsc)),
            ReasonKind::Failure { failure, nodes, exit_reason } => {
                let failed = last_failure(cluster, step);
                nodes.extend(failed.filter(|_| bans_all(cause)).map(|failed| failed.node.to_string()));
                let operation = failed.map(|failed| cluster.doc.element(failed.xml));
                let is_start =
                    operation.is_some_and(|operation| operation.attr("operation") == Some("start"));
                let is_fatal = base::is_true(cluster.option("start-failure-is-fatal").as_ref());
                if *failure == Failure::MigrationThreshold && is_start && is_fatal {
                    *failure = Failure::Start;
                }
                *exit_reason = operation.and_then(exit_reason_of);
                Some(Remedy::CleanUpResource(operation.and_then(failed_id).unwrap_or(rsc)))
            }
            _ => None,
        };
        return Reason::new(cause, kind, remedy);
    }
    if let Some(c) = cluster.colocation_named(cause, step.rsc) {
        return of_colocation(cluster, c, step.rsc);
    }
    if cluster.has_location(cause) {
        return of_location(cluster, cause, step.rsc, step.node);
    }
    Reason::new(cause, ReasonKind::Other(cause.into()), None)
}

/// Whether a move or a ban has created the location constraint or rule with this id.
pub fn is_left_over(id: &str) -> bool {
    ["cli-prefer-", "cli-ban-", "cli-standby-"].iter().any(|prefix| id.starts_with(prefix))
}

/// Why a location constraint applies to `rsc` on `node`. `cause` is the id of the constraint or of its rule.
pub(super) fn of_location(cluster: &Cluster, cause: &str, rsc: RscIx, node: NodeIx) -> Reason {
    let doc = &cluster.doc;
    let found = cluster.location_element(cause);
    if found.is_none() && *cluster.option("node-health-strategy") == *cause {
        return of_health(cluster, cause, node);
    }
    let rule = found.filter(|id| doc.name(*id) == "rule");
    let constraint = rule.and_then(|id| doc.parent(id)).or(found);
    let whole = constraint.and_then(|id| doc.attr(id, "id")).unwrap_or(cause);
    if is_left_over(whole) {
        // The constraint may be that of a group or clone, and `rsc` only a member.
        let moved = constraint.and_then(|id| doc.attr(id, "rsc")).unwrap_or(&cluster.rscs[rsc].xml_id);
        let kind = ReasonKind::LeftOver { constraint: whole.into() };
        return Reason::new(cause, kind, Some(Remedy::ClearResource(moved.into())));
    }
    let facts = rule.map(|rule| rule_facts(cluster, rule, rsc, node)).unwrap_or_default();
    let remedy = if facts.is_empty() { Remedy::ShowConstraints } else { Remedy::ShowAttributes };
    let kind = ReasonKind::Location { constraint: whole.into(), rule: rule.map(|_| cause.into()), facts };
    Reason::new(cause, kind, Some(remedy))
}

fn attribute_fact(cluster: &Cluster, node: NodeIx, name: &str, effect: FactEffect) -> Fact {
    let value = cluster.nodes[node].attr(name).map(|value| base::shown_value(name, value).to_string());
    Fact { name: name.into(), value, node: cluster.node_name(node).to_string(), effect }
}

/// The node attributes that satisfy a rule on a node, and the one that gives its score.
fn rule_facts(cluster: &Cluster, rule: NodeId, rsc: RscIx, node: NodeIx) -> Vec<Fact> {
    let input = RuleInput {
        node_attrs: Some(&cluster.nodes[node].attrs),
        rsc_meta: Some(&cluster.rscs[rsc].meta),
        ..RuleInput::at(cluster.now)
    };
    // `input` lacks the resource's parameters and the parts of its id (`%1`), so nothing is claimed about those.
    let is_plain = |name: &&str| !name.contains('%') && *name != "#uname";
    let fact = |expression: Element<'_>| {
        let name = expression.attr("attribute").filter(is_plain)?;
        let operation =
            expression.attr("operation").filter(|_| expression.attr("value-source") != Some("param"))?;
        let written = match expression.attr("value") {
            Some(value) => format!("{name} {operation} {}", base::shown_value(name, value)),
            None => format!("{operation} {name}"),
        };
        Some(attribute_fact(cluster, node, name, FactEffect::Satisfies(written)))
    };
    let satisfied = rules::satisfied_expressions(&cluster.doc, rule, &input);
    let score = cluster.doc.attr(rule, "score-attribute").filter(is_plain);
    let score = score.map(|name| attribute_fact(cluster, node, name, FactEffect::IsScore));
    satisfied.into_iter().filter_map(|id| fact(cluster.doc.element(id))).chain(score).collect()
}

/// The health attributes that change a node's score under `strategy`.
fn of_health(cluster: &Cluster, strategy: &str, node: NodeIx) -> Reason {
    let counts = |value: &str| cluster.parse_score(value).is_some_and(|score| score != 0);
    let health =
        cluster.nodes[node].attrs.iter().filter(|(name, value)| name.starts_with("#health") && counts(value));
    let mut facts: Vec<Fact> =
        health.map(|(name, _)| attribute_fact(cluster, node, name, FactEffect::Health)).collect();
    facts.sort();
    Reason::new(
        strategy,
        ReasonKind::NodeHealth { strategy: strategy.into(), facts },
        Some(Remedy::ShowHealthAttributes),
    )
}

/// A colocation as it affects `rsc`, which is its dependent or its primary.
pub(super) fn of_colocation(cluster: &Cluster, c: &Colocation, rsc: RscIx) -> Reason {
    let [dependent, primary] = [c.dependent, c.primary].map(|rsc| cluster.rscs[rsc].id.to_string());
    let origin = match &*c.id {
        "#group-members" => ColocationOrigin::Group,
        "#resource-with-container" | "#ip-with-container" => ColocationOrigin::Container,
        id if id.starts_with('#') => ColocationOrigin::Implicit,
        id => ColocationOrigin::Constraint { id: id.into(), is_negative: c.score < 0 },
    };
    let mut ancestors = std::iter::successors(Some(rsc), |rsc| cluster.rscs[*rsc].parent);
    let follows = c.score > 0 && ancestors.any(|rsc| rsc == c.dependent);
    let missing = if follows && cluster.places(c.primary, PlaceFlags::ASSIGNED).is_empty() {
        Some(if cluster.is_disabled(c.primary) { MissingPrimary::Disabled } else { MissingPrimary::Stopped })
    } else if follows
        && c.primary_role == Role::Promoted
        && cluster.role_of(c.primary, false) != Role::Promoted
    {
        Some(MissingPrimary::NotPromoted)
    } else {
        None
    };
    let remedy = match missing {
        Some(MissingPrimary::Disabled) => Some(Remedy::EnableResource(super::disabled(cluster, c.primary))),
        Some(_) => Some(Remedy::ExplainResource(primary.clone())),
        None => matches!(origin, ColocationOrigin::Constraint { .. }).then_some(Remedy::ShowConstraints),
    };
    let colocation = reason::Colocation { origin, dependent, primary, primary_role: c.primary_role, missing };
    Reason::new(&c.id, ReasonKind::Colocation(colocation), remedy)
}

/// Why a required action is unrunnable.
pub(super) fn of_blocked(cluster: &Cluster, task: &Task, why: &ActionReason) -> Reason {
    let (kind, remedy) = match why {
        ActionReason::NoQuorum | ActionReason::QuorumFreeze => (
            ReasonKind::NoQuorum { freeze: *why == ActionReason::QuorumFreeze },
            Some(Remedy::ShowMissingNodes),
        ),
        ActionReason::Unrunnable { resource: Some(resource), .. }
            if let Some(first) = cluster.find_rsc(resource).filter(|first| cluster.is_disabled(*first)) =>
        {
            let remedy = Remedy::EnableResource(super::disabled(cluster, first));
            (ReasonKind::OrderedAfterDisabled { resource: resource.to_string() }, Some(remedy))
        }
        ActionReason::Unrunnable { resource: Some(resource), task: first } => {
            let kind = match first {
                Task::Start => ReasonKind::OrderedAfter { resource: resource.to_string() },
                Task::Stop | Task::Promote | Task::Demote => {
                    ReasonKind::WaitsFor { action: format!("the {first} operation of {resource}") }
                }
                _ => ReasonKind::WaitsFor { action: format!("an action of {resource}") },
            };
            (kind, Some(Remedy::ExplainResource(resource.to_string())))
        }
        ActionReason::Unrunnable { resource: None, task } => {
            (ReasonKind::WaitsFor { action: task.to_string() }, None)
        }
        ActionReason::Other(text) => {
            (ReasonKind::Unrunnable { task: task.to_string(), reason: text.to_string() }, None)
        }
    };
    Reason::new(&why.to_string(), kind, remedy)
}
