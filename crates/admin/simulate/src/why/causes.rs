//! Causes in words.

use cib_model::rules;
use cib_model::rules::RuleInput;
use scheduler::{Cluster, Colocation, NodeIx, Role, RscIx, Step as Trace, at};
use xml::{Element, NodeId};

use super::Reason;

/// The scheduler's own words for causes: word, what it means, command that takes it away (`{}` is the
/// resource).
const OWN: &[(&str, &str, Option<&str>)] = &[
    ("symmetric_default", "where no constraint says otherwise", None),
    ("remote_connection_default", "where no constraint says otherwise", None),
    ("stickiness", "it is running there, and resource-stickiness holds it", None),
    ("not_managed_default", "it is running there and is not managed", Some("pcs resource manage {}")),
    ("__fail_limit__", "it failed there migration-threshold times", Some("pcs resource cleanup {}")),
    ("target-role", "it is disabled (target-role=Stopped)", Some("pcs resource enable {}")),
    ("promotion score", "its agent has given it a promotion score there", None),
    ("shutdown-lock", "it is locked to the node that was shut down (shutdown-lock)", None),
    ("__removed_do_not_run__", "it is no longer configured", None),
    (
        "__action_migration_auto__",
        "an operation with on-fail=stop or ban failed there",
        Some("pcs resource cleanup {}"),
    ),
    ("hard-error", "it failed there in a way that will not pass by itself", Some("pcs resource cleanup {}")),
    (
        "fatal-error",
        "it failed in a way that would be the same on every node",
        Some("pcs resource cleanup {}"),
    ),
    ("__stop_fail__", "a stop failed there", Some("pcs resource cleanup {}")),
    ("masked-probe-failure", "its state there could not be found out", Some("pcs resource cleanup {}")),
    (
        "__limit_utilization__",
        "the node has not enough capacity left (utilization)",
        Some("pcs node utilization   (what nodes have; what it needs: pcs resource utilization {})"),
    ),
    ("collective_limit_reached", "all wanted instances run already (clone-max)", None),
    (
        "no room for this instance",
        "no room for another instance there, or the clone is not allowed there",
        None,
    ),
    ("__no_ticket__", "the ticket that it depends on is not granted", None),
    ("__ticket_standby__", "the ticket that it depends on is in standby", None),
    ("__loss_of_ticket__", "the ticket that it depends on was lost", None),
    ("__stateful_without_ticket__", "the ticket for the promoted role is not granted", None),
];

/// Whether the scheduler has made this location, and no user.
pub(super) fn is_own(cause: &str) -> bool {
    OWN.iter().any(|(word, _, _)| *word == cause)
}

/// That members of a group follow each other explains nothing, nor that an instance finds the places of a clone taken.
pub(super) fn explains(cause: &str) -> bool {
    !cause.starts_with('#') && !is_taken(cause)
}

/// Whether a node is closed to an instance only because other instances of its clone have been placed.
pub(super) fn is_taken(cause: &str) -> bool {
    matches!(cause, "collective_limit_reached" | "no room for this instance")
}

/// Causes of which the agent may have said more.
const FAILURES: &[&str] =
    &["__fail_limit__", "hard-error", "fatal-error", "__stop_fail__", "masked-probe-failure"];

/// What the agent said when it failed on the node of a step.
fn said(cluster: &Cluster, step: &Trace) -> Option<String> {
    let (id, node) = (&cluster.rscs[step.rsc].id, &cluster.nodes[step.node].name);
    // What would be the same everywhere was tried on one node only.
    let is_anywhere = &*step.cause == "fatal-error";
    let mut failures = cluster.failed.iter().rev().filter(|failed| failed.rsc == *id);
    let failed = failures.find(|failed| is_anywhere || failed.node == *node)?;
    cluster.doc.attr(failed.xml, "exit-reason").filter(|said| !said.is_empty()).map(str::to_string)
}

/// Cause of one step of the trail.
pub(super) fn of_step(cluster: &Cluster, step: &Trace) -> Reason {
    let cause: &str = &step.cause;
    let rsc = &cluster.rscs[step.rsc].xml_id;
    if let Some((_, text, fix)) = OWN.iter().find(|(word, _, _)| *word == cause) {
        let said = FAILURES.contains(&cause).then(|| said(cluster, step)).flatten();
        let text = said.map_or((*text).to_string(), |said| format!("{text} ({said})"));
        return Reason::new(cause, text, fix.map(|fix| fix.replace("{}", rsc)));
    }
    // Several may share an id: members of a group, and those of a set.
    let alike = || cluster.colocations.iter().filter(|c| &*c.id == cause);
    if let Some(c) = alike().find(|c| c.dependent == step.rsc).or(alike().next()) {
        return of_colocation(cluster, c, step.rsc);
    }
    if cluster.locations.iter().any(|location| &*location.id == cause) {
        return of_location(cluster, cause, step.rsc, step.node);
    }
    Reason::new(cause, cause, None)
}

/// The next step for a constraint that an administrator has configured. Such a constraint may be all that keeps an address
/// on the primary or a service off a disconnected node, so deleting it is never suggested.
const SHOW_CONSTRAINTS: &str = "pcs constraint config --full   (shows the constraints)";
const SHOW_ATTRIBUTES: &str = "crm_mon -1A   (shows the node attributes)";

/// Whether a move or a ban has created the location constraint or rule with this id.
pub fn is_left_over(id: &str) -> bool {
    ["cli-prefer-", "cli-ban-", "cli-standby-"].iter().any(|prefix| id.starts_with(prefix))
}

/// Why a location applies to `rsc` on `node`. It goes by the id of its constraint or of its rule.
pub(super) fn of_location(cluster: &Cluster, cause: &str, rsc: RscIx, node: NodeIx) -> Reason {
    let doc = &cluster.doc;
    let found = doc.root_element().child("configuration").and_then(|all| doc.find_id(all.id(), cause));
    let found = found.filter(|id| matches!(doc.name(*id), "rule" | "rsc_location"));
    if found.is_none() && *cluster.option("node-health-strategy") == *cause {
        return of_health(cluster, cause, node);
    }
    let rule = found.filter(|id| doc.name(*id) == "rule");
    let constraint = rule.and_then(|id| doc.parent(id)).or(found);
    let whole = constraint.and_then(|id| doc.attr(id, "id")).unwrap_or(cause);
    if is_left_over(whole) {
        // The constraint may be that of a group or clone, and `rsc` only a member.
        let moved = constraint.and_then(|id| doc.attr(id, "rsc")).unwrap_or(&cluster.rscs[rsc].xml_id);
        let text = format!("left by a move or ban by hand ({whole})");
        return Reason::new(cause, text, Some(format!("pcs resource clear {moved}")));
    }
    let facts = rule.map(|rule| rule_facts(cluster, rule, rsc, node)).unwrap_or_default();
    let (text, fix) = match rule {
        None => (format!("location constraint {whole}"), SHOW_CONSTRAINTS),
        Some(_) if facts.is_empty() => {
            (format!("location constraint {whole} (rule {cause})"), SHOW_CONSTRAINTS)
        }
        Some(_) => {
            (format!("location constraint {whole} (rule {cause}: {})", facts.join("; ")), SHOW_ATTRIBUTES)
        }
    };
    Reason::new(cause, text, Some(fix.to_string()))
}

/// The value of a node attribute as a clause: `pingd is 0 on n1`.
fn attribute_fact(cluster: &Cluster, node: NodeIx, name: &str) -> String {
    let value = cluster.nodes[node].attr(name).map_or("not defined", |value| base::shown_value(name, value));
    format!("{name} is {value} on {}", cluster.node_name(node))
}

/// The node attributes because of which a rule holds on a node, and the one that gives its score.
fn rule_facts(cluster: &Cluster, rule: NodeId, rsc: RscIx, node: NodeIx) -> Vec<String> {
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
        Some(format!("{}, so '{written}' is true", attribute_fact(cluster, node, name)))
    };
    let satisfied = rules::satisfied_expressions(&cluster.doc, rule, &input);
    let score = cluster.doc.attr(rule, "score-attribute").filter(is_plain);
    let score = score.map(|name| format!("{}, which is the score", attribute_fact(cluster, node, name)));
    satisfied.into_iter().filter_map(|id| fact(cluster.doc.element(id))).chain(score).collect()
}

/// The health attributes that change a node's score under `strategy`.
fn of_health(cluster: &Cluster, strategy: &str, node: NodeIx) -> Reason {
    let counts = |value: &str| cluster.parse_score(value).is_some_and(|score| score != 0);
    let health =
        cluster.nodes[node].attrs.iter().filter(|(name, value)| name.starts_with("#health") && counts(value));
    let mut facts: Vec<String> = health.map(|(name, _)| attribute_fact(cluster, node, name)).collect();
    facts.sort();
    facts.push(format!("node-health-strategy={strategy}"));
    let fix =
        "cibadmin --query --xpath \"//nvpair[starts-with(@name,'#health')]\"   (shows the health attributes)";
    Reason::new(strategy, format!("node health ({})", facts.join("; ")), Some(fix.to_string()))
}

/// As it concerns `rsc`, one of its two.
pub(super) fn of_colocation(cluster: &Cluster, c: &Colocation, rsc: RscIx) -> Reason {
    let (dependent, primary) = (&cluster.rscs[c.dependent].id, &cluster.rscs[c.primary].id);
    let target = match c.primary_role {
        Role::Promoted => format!("the promoted instance of {primary}"),
        Role::Unpromoted => format!("an unpromoted instance of {primary}"),
        _ => primary.to_string(),
    };
    let text = match &*c.id {
        "#group-members" => format!("{dependent} follows {primary} in its group"),
        "#resource-with-container" | "#ip-with-container" => {
            format!("{dependent} belongs to container {primary}")
        }
        id if id.starts_with('#') => format!("{dependent} belongs with {primary}"),
        id if c.score < 0 => format!("colocation {id}: {dependent} apart from {target}"),
        id => format!("colocation {id}: {dependent} with {target}"),
    };
    let mut around = std::iter::successors(Some(rsc), |rsc| cluster.rscs[*rsc].parent);
    let follows = c.score > 0 && around.any(|rsc| rsc == c.dependent);
    let lack = if follows && cluster.places(c.primary, at::ASSIGNED).is_empty() {
        Some("which runs nowhere")
    } else if follows
        && c.primary_role == Role::Promoted
        && cluster.role_of(c.primary, false) != Role::Promoted
    {
        Some("and none is or could be promoted")
    } else {
        None
    };
    let (text, fix) = match lack {
        Some(lack) => (format!("{text}, {lack}"), Some(format!("relevo why {primary}"))),
        None => (text, (!c.id.starts_with('#')).then(|| SHOW_CONSTRAINTS.to_string())),
    };
    Reason::new(&c.id, text, fix)
}

/// Why an action that is wanted cannot run: the scheduler's words made into a sentence.
pub(super) fn of_blocked(cluster: &Cluster, task: &str, why: &str) -> Reason {
    let text = match why {
        "no quorum" => "this partition has no quorum (no-quorum-policy=stop)".to_string(),
        "quorum freeze" => "this partition has no quorum (no-quorum-policy=freeze)".to_string(),
        _ => match why.strip_prefix("unrunnable ") {
            Some(other) if other.ends_with(" start") => {
                format!("it comes after {}, which does not run", other.trim_end_matches(" start"))
            }
            Some(other) => format!("it waits for: {other}, which cannot be done now"),
            None => format!("it cannot {task} now: {why}"),
        },
    };
    let fix = match why {
        "no quorum" | "quorum freeze" => Some("corosync-quorumtool   (shows who is missing)".to_string()),
        _ => why
            .strip_prefix("unrunnable ")
            .and_then(|rest| rest.split_whitespace().next())
            .filter(|other| cluster.find_rsc(other).is_some())
            .map(|other| format!("relevo why {other}")),
    };
    Reason::new(why, text, fix)
}
