//! Describes the scheduler's reasons for scores. The names of built-in causes are part of the JSON output.

use base::{OcfExit, Score, Task, text};
use cib_model::resource::Resource;
use cib_model::rules::{self, RuleInput};
use cib_model::status::Record;
use cib_model::vip::{self, CONSTRAINT_PREFIX, CheckResult, Level};
use scheduler::constraints::{self, Colocation, Location, TicketConstraint};
use scheduler::observed::{self, BanReason};
use scheduler::placement::ScoreReason;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;
use xml::{Element, NodeId};

use super::conditions::{self, enable, is_disabled};
use super::reason::{self, ColocationOrigin, Fact, FactEffect, Failure, MissingPrimary, Reason, ReasonKind};
use super::waits;
use crate::writers::absent_writer;

/// The cause of all bans that a clone imposes on an instance for one node.
const NO_ROOM: &str = "no room for this instance";

/// Why a resource's score on a node has changed.
pub(super) fn of_score(
    schedule: &Schedule,
    resource: ResourceIdx,
    node: NodeIdx,
    reason: ScoreReason,
) -> Reason {
    let Schedule { state, constraints, placement, .. } = schedule;
    let plain = |cause, kind| Reason::new(cause, kind, None);
    let id = |resource| state.resource(resource).configured_id().to_string();
    match reason {
        ScoreReason::Base if state.config.options.symmetric => {
            plain("symmetric_default", ReasonKind::DefaultScore)
        }
        ScoreReason::Base => plain("remote_connection_default", ReasonKind::DefaultScore),
        ScoreReason::BundleNode => plain("bundle", ReasonKind::BundleNode),
        ScoreReason::History(reason) => of_history(state, node, reason),
        ScoreReason::Removed => plain("__removed_do_not_run__", ReasonKind::Removed),
        ScoreReason::Unmanaged => Reason::new(
            "not_managed_default",
            ReasonKind::UnmanagedOnNode,
            conditions::unmanaged(state, resource).remedy,
        ),
        ScoreReason::Prerequisite(first) => waits::no_partner(schedule, first),
        ScoreReason::Ticket(index) => of_ticket(state, resource, &constraints.tickets[index]),
        ScoreReason::PromotionTicket(index) if constraints.tickets[index].granted => {
            let ticket = constraints.tickets[index].ticket.to_string();
            plain("__stateful_without_ticket__", ReasonKind::TicketInStandby { ticket })
        }
        ScoreReason::PromotionTicket(index) => {
            let ticket = constraints.tickets[index].ticket.to_string();
            plain("__stateful_without_ticket__", ReasonKind::PromotionTicketNotGranted { ticket })
        }
        ScoreReason::ShutdownLock => plain("shutdown-lock", ReasonKind::ShutdownLock),
        ScoreReason::Location(index) => of_location(state, &constraints.locations[index], node),
        ScoreReason::Health => of_health(state, node),
        ScoreReason::Avoided => of_avoidance(schedule, state.config.top(resource), node),
        ScoreReason::Stickiness => plain("stickiness", ReasonKind::Stickiness),

        ScoreReason::ExclusiveDiscovery => {
            Reason::new("resource-discovery", ReasonKind::ExclusiveDiscovery, Some(Remedy::ShowConstraints))
        }
        ScoreReason::NeedsClusterNode => plain("remote node", ReasonKind::NeedsClusterNode),
        ScoreReason::InsideNode(connection) => {
            plain("container", ReasonKind::InsideNode { node: id(connection) })
        }
        ScoreReason::Primary(index) => {
            let colocation = placement.colocation(index);
            of_colocation(state, colocation, missing_primary(schedule, colocation))
        }
        ScoreReason::Dependent { colocation, last, .. } => {
            // The next member of a group only passes on the scores of those that follow it.
            let index = if placement.colocation(colocation).is_explicit() { colocation } else { last };
            of_colocation(state, placement.colocation(index), None)
        }
        ScoreReason::RoleLimit if is_disabled(state, resource) => conditions::disabled(state, resource),
        ScoreReason::RoleLimit => plain("target-role", ReasonKind::RoleFixed),
        ScoreReason::Capacity => Reason::new(
            "__limit_utilization__",
            ReasonKind::NoCapacity,
            Some(Remedy::ShowUtilization(id(resource))),
        ),
        ScoreReason::NodeUnavailable => plain(NO_ROOM, ReasonKind::NodeUnavailable),
        ScoreReason::NodeLimit => {
            let is_replica = state.resource(state.config.top(resource)).as_bundle().is_some();
            let option = if is_replica { "replicas-per-host" } else { "clone-node-max" };
            plain(NO_ROOM, ReasonKind::NoRoomForInstance { option })
        }
        ScoreReason::TotalLimit => plain("collective_limit_reached", ReasonKind::CloneMaxReached),
        ScoreReason::AgentScore => plain("promotion score", ReasonKind::PromotionScore),
        ScoreReason::NoAgentScore => plain("promotion score", ReasonKind::NoPromotionScore),
    }
}

/// The penalty that has made the score of a whole clone or bundle negative.
fn of_avoidance(schedule: &Schedule, collective: ResourceIdx, node: NodeIdx) -> Reason {
    let penalty = schedule.placement.scores(collective).steps(node).find(|step| step.to < Some(Score::ZERO));
    penalty
        .map_or(Reason::plain(ReasonKind::OtherScores), |step| {
            of_score(schedule, collective, node, step.reason)
        })
        .wrapped(|penalty| ReasonKind::NegativeCloneScore { penalty })
}

fn of_history(state: &ClusterState, node: NodeIdx, reason: BanReason) -> Reason {
    let (cause, failure, failed) = match reason {
        BanReason::Threshold(primitive) => return of_threshold(state, primitive, node),
        BanReason::MultiplyActive => {
            return Reason::new("multiple-active", ReasonKind::MultipleActiveStop, None);
        }
        BanReason::Unusable(failed) => ("masked-probe-failure", Failure::Probe, failed),
        BanReason::HardFailure(failed) => ("hard-error", Failure::Hard, failed),
        BanReason::FatalFailure(failed) => ("fatal-error", Failure::Fatal, failed),
        BanReason::FailedStop(failed) => ("__stop_fail__", Failure::Stop, failed),
        BanReason::StopPolicy(failed) if state.resource(failed.resource).reconnect_interval_ms > 0 => {
            ("on-fail=stop", Failure::Connection, failed)
        }
        BanReason::StopPolicy(failed) => ("on-fail=stop", Failure::OnFailBan, failed),
        BanReason::MigratePolicy(failed) => ("__action_migration_auto__", Failure::OnFailBan, failed),
    };
    let bans_everywhere = matches!(reason, BanReason::FatalFailure(_) | BanReason::StopPolicy(_));
    let nodes = bans_everywhere.then(|| state.node_name(failed.node).to_string()).into_iter().collect();
    let kind = ReasonKind::Failure { failure, nodes, exit_reason: exit_reason(state.record(failed)) };
    Reason::new(
        cause,
        kind,
        Some(Remedy::CleanUpResource(state.resource(failed.resource).configured_id().to_string())),
    )
}

fn of_threshold(state: &ClusterState, primitive: ResourceIdx, node: NodeIdx) -> Reason {
    // The failures of a launched resource count for its launcher, and a cleanup of the launcher leaves them.
    let launched =
        state.resource(primitive).launched.iter().copied().filter(|_| !state.config.is_in_bundle(primitive));
    let worst = launched.chain([primitive]).max_by_key(|counted| state.fail_count(*counted, node).effective);
    let resource = state.resource(worst.unwrap_or(primitive));
    // The instances of an anonymous clone share their fail count.
    let is_counted = |failed: &observed::Failure| {
        failed.node == node && state.resource(failed.resource).display_id() == resource.display_id()
    };
    let latest = state.observed.failures.iter().copied().rfind(is_counted).map(|failed| state.record(failed));
    let is_fatal_start =
        state.config.options.start_failure_is_fatal && latest.and_then(Record::task) == Some(Task::Start);
    let failure = if is_fatal_start { Failure::Start } else { Failure::MigrationThreshold };
    let kind = ReasonKind::Failure { failure, nodes: Vec::new(), exit_reason: latest.and_then(exit_reason) };
    Reason::new("__fail_limit__", kind, Some(Remedy::CleanUpResource(resource.configured_id().to_string())))
}

/// The agent's exit reason, or else the meaning of its exit status unless that is the generic error.
pub(super) fn exit_reason(record: Record<'_>) -> Option<String> {
    let meaning = record.exit().filter(|exit| *exit != OcfExit::UNKNOWN_ERROR).map(OcfExit::text);
    record.exit_reason().filter(|text| !text.is_empty()).or(meaning).map(str::to_string)
}

fn of_ticket(state: &ClusterState, resource: ResourceIdx, constraint: &TicketConstraint) -> Reason {
    let ticket = constraint.ticket.to_string();
    if constraint.granted {
        Reason::new("__ticket_standby__", ReasonKind::TicketInStandby { ticket }, None)
    } else if state.resource_state(resource).active_on.is_empty() {
        Reason::new("__no_ticket__", ReasonKind::TicketNotGranted { ticket }, None)
    } else {
        Reason::new("__loss_of_ticket__", ReasonKind::TicketLost { ticket }, None)
    }
}

/// Whether a move or a ban has created the location constraint or rule with this id.
pub fn is_left_over(id: &str) -> bool {
    ["cli-prefer-", "cli-ban-", "cli-standby-"].iter().any(|prefix| id.starts_with(prefix))
}

fn of_location(state: &ClusterState, location: &Location, node: NodeIdx) -> Reason {
    let element = state.config.cib.element(location.constraint);
    let constraint = element.attr("id").unwrap_or_default().to_string();
    if is_left_over(&constraint) {
        let moved = element.attr("rsc").unwrap_or(state.resource(location.resource).configured_id());
        return Reason::new(
            &location.id,
            ReasonKind::LeftOver { constraint },
            Some(Remedy::ClearResource(moved.into())),
        );
    }
    let mut facts =
        location.rule.map(|rule| rule_facts(state, rule, location.resource, node)).unwrap_or_default();
    let is_against = element.children().any(|rule| rule.attr("score").is_some_and(|it| it.starts_with('-')));
    if constraint.starts_with(CONSTRAINT_PREFIX)
        && is_against
        && let Some(Fact { name, node, .. }) = facts.first()
    {
        let mut check =
            Resource::find(&state.config.cib, name).into_iter().flat_map(|check| [check, check.outermost()]);
        if let Some(id) = check.find(|one| one.is_disabled()).map(Resource::id) {
            let text = text!("its check {id} is disabled", "su comprobación {id} está deshabilitada");
            return Reason::new(
                &location.id,
                ReasonKind::Check(text),
                Some(Remedy::EnableResource(id.into())),
            );
        }

        let result = CheckResult::read(&state.config.cib, node, name);
        let all = vip::all(&state.config.cib);
        let tests_role =
            all.iter().flat_map(|it| &it.checks).any(|it| it.resource.id() == name && it.tests_role());
        if tests_role && result.level == Some(Level::Failed) {
            return of_role_check(state, location, name, node);
        }

        let Some(why) = result.problem().filter(|_| result.level == Some(Level::Failed)) else {
            let text = text!("a check has yet to pass on {node}", "falta superar una comprobación en {node}");
            return Reason::new(&location.id, ReasonKind::Check(text), None);
        };
        let text = text!("a check fails on {node} ({why})", "una comprobación falla en {node} ({why})");
        let advice = text!(
            "repair {node}; relevo vip shows its checks",
            "repare {node}; relevo vip muestra sus comprobaciones"
        );
        return Reason::new(&location.id, ReasonKind::Check(text), Some(Remedy::Manual(advice)));
    }

    let mut remedy = if facts.is_empty() { Remedy::ShowConstraints } else { Remedy::ShowAttributes };
    // No writer can run on an unusable node, and the reasons name that condition already.
    let mut undefined = facts.iter().filter(|it| it.value.is_none() && state.node_state(node).is_available());
    if let Some((fact, writer)) = undefined.find_map(|it| Some((it, absent_writer(state, &it.name, node)?))) {
        let id = state.resource(writer).configured_id().to_string();
        let enabling = is_disabled(state, writer).then(|| enable(state, writer)).flatten();
        remedy = enabling.unwrap_or_else(|| Remedy::ExplainResource(id.clone()));
        facts.push(Fact { effect: FactEffect::LacksWriter(id), ..fact.clone() });
    }

    let kind =
        ReasonKind::Location { constraint, rule: location.rule.map(|_| location.id.to_string()), facts };
    Reason::new(&location.id, kind, Some(remedy))
}

/// A node without the role needs no repair, and giving it the role could make a second primary.
fn of_role_check(state: &ClusterState, location: &Location, check: &str, node: &str) -> Reason {
    let cib = &state.config.cib;
    let online = state.nodes().filter(|(_, own)| own.online).map(|(node, _)| &*node.name);
    let results = Vec::from_iter(online.map(|node| (node, CheckResult::read(cib, node, check))));
    if results.iter().any(|(_, result)| result.level != Some(Level::Failed)) {
        let text = text!(
            "{node} does not have the role that {check} tests",
            "{node} no tiene el rol que comprueba {check}"
        );
        return Reason::new(&location.id, ReasonKind::Check(text), None);
    }

    let quotations =
        results.iter().filter_map(|(node, result)| Some(format!("{node}: {}", result.problem()?)));
    let words = Vec::from_iter(quotations).join("; ");
    let text = text!(
        "no online node has the role that {check} tests ({words})",
        "ningún nodo en línea tiene el rol que comprueba {check} ({words})"
    );
    let advice = text!(
        "find out why no node has that role; relevo vip shows the checks",
        "averigüe por qué ningún nodo tiene ese rol; relevo vip muestra las comprobaciones"
    );
    Reason::new(&location.id, ReasonKind::Check(text), Some(Remedy::Manual(advice)))
}

fn attribute_fact(state: &ClusterState, node: NodeIdx, name: &str, effect: FactEffect) -> Fact {
    let value =
        state.node_state(node).attribute(name).map(|value| base::shown_value(name, value).to_string());
    Fact { name: name.into(), value, node: state.node_name(node).to_string(), effect }
}

/// The node attributes that satisfy a rule on a node, and the one that gives its score.
fn rule_facts(state: &ClusterState, rule: NodeId, rsc: ResourceIdx, node: NodeIdx) -> Vec<Fact> {
    let input = RuleInput {
        node_attrs: Some(&state.node_state(node).attributes),
        rsc_meta: Some(&state.resource(rsc).meta),
        ..state.config.rule_input()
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
        Some(attribute_fact(state, node, name, FactEffect::Satisfies(written)))
    };
    let satisfied = rules::satisfied_expressions(&state.config.cib, rule, &input);
    let score = state.config.cib.attr(rule, "score-attribute").filter(is_plain);
    let score = score.map(|name| attribute_fact(state, node, name, FactEffect::IsScore));
    satisfied.into_iter().filter_map(|id| fact(state.config.cib.element(id))).chain(score).collect()
}

/// The health attributes that change a node's score.
fn of_health(state: &ClusterState, node: NodeIdx) -> Reason {
    let strategy = state.config.options.text("node-health-strategy").unwrap_or_default();
    let counts = |value: &str| state.config.options.score(value).is_some_and(|score| score != Score::ZERO);
    let health = state
        .node_state(node)
        .attributes
        .iter()
        .filter(|(name, value)| name.starts_with("#health") && counts(value));
    let mut facts: Vec<Fact> =
        health.map(|(name, _)| attribute_fact(state, node, name, FactEffect::Health)).collect();
    facts.sort();
    Reason::new(
        strategy,
        ReasonKind::NodeHealth { strategy: strategy.into(), facts },
        Some(Remedy::ShowHealthAttributes),
    )
}

/// Why a primitive runs nowhere although its scores may allow a node: its container cannot run.
pub(super) fn beyond_scores(schedule: &Schedule, primitive: ResourceIdx) -> Option<Reason> {
    let Schedule { state, placement, .. } = schedule;
    let bundle = state.resource(state.config.top(primitive)).as_bundle();
    let replica =
        bundle.and_then(|bundle| bundle.replicas.iter().find(|replica| replica.instance == Some(primitive)));
    let replica = replica.filter(|replica| placement.node(replica.container).is_none())?;
    let implied = Colocation::new(constraints::ColocationOrigin::Launcher, primitive, replica.container);
    Some(of_colocation(state, &implied, missing_primary(schedule, &implied)))
}

/// Why the dependent of a colocation has nothing to follow.
fn missing_primary(
    Schedule { state, placement, .. }: &Schedule,
    colocation: &Colocation,
) -> Option<MissingPrimary> {
    let primary = state.resource(colocation.primary);
    // A mandatory colocation needs the whole of a group, or of the cloned group that is its partner.
    let needs_last = colocation.is_mandatory() && !primary.is_primitive();
    let counts = |part: &ResourceIdx| {
        let group = state
            .resource(*part)
            .parent
            .map(|parent| state.resource(parent))
            .filter(|parent| parent.as_group().is_some());
        !needs_last || group.is_none_or(|group| group.children.last() == Some(part))
    };
    let parts = || state.config.primitives(colocation.primary).filter(counts);
    if colocation.score < Score::ZERO {
        None
    } else if parts().all(|part| placement.node(part).is_none()) {
        Some(if is_disabled(state, colocation.primary) {
            MissingPrimary::Disabled
        } else {
            MissingPrimary::Stopped
        })
    } else if colocation.primary_role == Some(Role::Promoted)
        && parts().all(|part| placement.role(part) != Role::Promoted)
    {
        Some(MissingPrimary::NotPromoted)
    } else {
        None
    }
}

pub(super) fn of_colocation(
    state: &ClusterState,
    colocation: &Colocation,
    missing: Option<MissingPrimary>,
) -> Reason {
    let [dependent, primary] =
        [colocation.dependent, colocation.primary].map(|side| state.resource(side).id.to_string());
    let (cause, origin) = match colocation.origin {
        constraints::ColocationOrigin::Group => ("#group-members", ColocationOrigin::Group),
        constraints::ColocationOrigin::Launcher => ("#resource-with-container", ColocationOrigin::Container),
        constraints::ColocationOrigin::ReplicaAddress => ("#ip-with-container", ColocationOrigin::Container),
        constraints::ColocationOrigin::Constraint(element) => {
            let id = state.config.cib.attr(element, "id").unwrap_or_default();
            (id, ColocationOrigin::Constraint { id: id.into(), is_negative: colocation.score < Score::ZERO })
        }
    };
    let remedy = match missing {
        Some(MissingPrimary::Disabled) => enable(state, colocation.primary),
        Some(_) => Some(Remedy::ExplainResource(primary.clone())),
        None => colocation.is_explicit().then_some(Remedy::ShowConstraints),
    };
    let primary_role = colocation.primary_role.unwrap_or(Role::Started);
    Reason::new(
        cause,
        ReasonKind::Colocation(reason::Colocation { origin, dependent, primary, primary_role, missing }),
        remedy,
    )
}
