//! An answer as text.

use std::fmt::Write;

use base::{INFINITY, Task};
use status::Remedy;

use super::reason::{Colocation, ColocationOrigin};
use super::{Answer, NodeCondition, NodeGroup, Outlook, Place, Reason, ReasonKind, Root, Step};

/// Width of a score.
const SCORE_WIDTH: usize = 9;

fn score(value: Option<i32>) -> String {
    match value {
        None => "not allowed".to_string(),
        Some(value) if value >= INFINITY => "INFINITY".to_string(),
        Some(value) if value <= -INFINITY => "-INFINITY".to_string(),
        Some(value) => value.to_string(),
    }
}

/// The unclean node on which the resource was active, if it has to be fenced first.
fn awaited(answer: &Answer) -> Option<&Place> {
    let is_unclean = |place: &&Place| place.condition() == Some(NodeCondition::Unclean);
    answer.nodes.iter().filter(|place| answer.active_on.contains(&place.node)).find(is_unclean)
}

/// What happens, in one sentence.
pub(super) fn headline(answer: &Answer) -> String {
    if let Some(lost) = awaited(answer).map(|place| &place.node) {
        let next = match &answer.wanted_on {
            Some(node) if answer.active_on.contains(node) => format!("is now running on {node}"),
            Some(node) => format!("will start on {node} once {lost} has been fenced"),
            None => "cannot start on any other node".to_string(),
        };
        return format!(
            "{} ({}) was active on {lost}, which is unclean, and {next}.",
            answer.resource, answer.agent
        );
    }
    let in_progress = match answer.pending {
        Some(Task::Start) => Some("starting"),
        Some(Task::Stop) => Some("stopping"),
        Some(Task::Promote) => Some("being promoted"),
        Some(Task::Demote) => Some("being demoted"),
        _ => None,
    };
    if let (Some(activity), [node]) = (in_progress, answer.active_on.as_slice()) {
        return format!("{} ({}) is {activity} on {node}.", answer.resource, answer.agent);
    }
    let now = match answer.active_on.as_slice() {
        [] => "is stopped".to_string(),
        [node] if answer.outlook == Outlook::Recovery => format!("has failed on {node}"),
        [node] if answer.role == "Promoted" => format!("is promoted on {node}"),
        [node] => format!("is running on {node}"),
        several => format!("is active on multiple nodes ({})", several.join(", ")),
    };
    let promoted = answer.wanted_role == "Promoted";
    let next = match (&answer.wanted_on, answer.active_on.as_slice()) {
        (None, []) => "and cannot start".to_string(),
        _ if answer.outlook == Outlook::LeftAlone => "and is not under cluster control".to_string(),
        _ if answer.outlook == Outlook::Waiting => "and is waiting for other actions".to_string(),
        (None, _) => "and will be stopped".to_string(),
        (Some(node), [_]) if answer.outlook == Outlook::Recovery => {
            format!("and will be recovered on {node}")
        }
        (Some(node), [_, _, ..]) => format!("and will run only on {node}"),
        (Some(node), [here]) if node == here => match (answer.role == "Promoted", promoted) {
            (false, true) => "and will be promoted there".to_string(),
            (true, false) => "and will be demoted there".to_string(),
            _ => "and stays there".to_string(),
        },
        (Some(node), []) if promoted => format!("and will be promoted on {node}"),
        (Some(node), []) => format!("and will start on {node}"),
        (Some(node), _) => format!("and will move to {node}"),
    };
    format!("{} ({}) {now} {next}.", answer.resource, answer.agent)
}

/// The whole answer. `obstacle` is why the resource cannot run anywhere, and `root` the end of its chain of dependencies.
pub(super) fn answer(answer: &Answer, obstacle: Option<&Reason>, root: Option<&Root>) -> String {
    let mut out = headline(answer) + "\n";
    for reason in answer.reasons.iter().chain(obstacle.filter(|_| answer.reasons.is_empty())) {
        let _ = writeln!(out, "  Reason: {reason}");
    }
    if let Some(root) = root {
        let _ = writeln!(out, "  Root cause: {} {}: {}", root.resource, root.problem(), root.reason);
    }
    out.push_str("Scores:\n");
    for group in answer.node_groups() {
        node(&mut out, &group);
    }
    out.push_str(tie(answer));
    let mut fixes = fixes(answer);
    if let Some(fix) = root.and_then(|root| root.reason.remedy.clone()) {
        fixes.retain(|other| *other != fix && !matches!(other, Remedy::ExplainResource(_)));
        fixes.insert(0, fix);
    }
    if !fixes.is_empty() {
        out.push_str("To change this:\n");
        for fix in fixes {
            let _ = writeln!(out, "  {fix}");
        }
    }
    out
}

/// A note on how the scheduler breaks a tie, if there is one.
fn tie(answer: &Answer) -> &'static str {
    let best = answer.nodes.iter().find(|place| place.chosen);
    let same = |place: &&Place| {
        !place.chosen && place.unusable.is_none() && best.is_some_and(|best| best.score == place.score)
    };
    match answer.nodes.iter().find(same) {
        Some(Place { score: Some(0), .. }) => {
            "  (On scores of 0, by default the node with fewer resources is preferred, then the current node, \
             then the first by name.)\n"
        }
        Some(_) => {
            "  (On equal scores, by default the current node is preferred, then the node with fewer resources, \
             then the first by name.)\n"
        }
        None => "",
    }
}

fn node(out: &mut String, NodeGroup { nodes, place, steps }: &NodeGroup<'_>) {
    let (nodes, mark) = (nodes.join(", "), if place.chosen { "  ← best" } else { "" });
    let _ = match &place.unusable {
        Some(reason) => writeln!(out, "  {nodes}: {reason}"),
        None => writeln!(out, "  {nodes}: {}{mark}", score(place.score)),
    };
    for step in steps {
        let _ = writeln!(out, "    {:>SCORE_WIDTH$}  {}", score(step.to), step.reason.kind);
    }
}

/// The remedies for whatever keeps the resource from running, or from running elsewhere.
pub(super) fn fixes(answer: &Answer) -> Vec<Remedy> {
    let mut all: Vec<&Reason> = answer.reasons.iter().collect();
    for place in answer.nodes.iter().filter(|place| !place.chosen) {
        all.extend(&place.unusable);
        // Colocated resources ban each other from an unusable node, so there the colocation is not the cause.
        let is_own = |step: &&Step| {
            place.unusable.is_none()
                || !matches!(
                    step.reason.kind,
                    ReasonKind::Colocation(Colocation { origin: ColocationOrigin::Constraint { .. }, .. })
                )
        };
        let bans = place.steps.iter().filter(|step| step.to == Some(-INFINITY)).filter(is_own);
        all.extend(bans.map(|step| &step.reason));
    }
    let mut found: Vec<Remedy> = Vec::new();
    for fix in all.into_iter().filter_map(|reason| reason.remedy.clone()) {
        if !found.contains(&fix) {
            found.push(fix);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `web` was on n1, which is unclean; the colocated `db` bans it from there.
    #[test]
    fn a_recovery_is_shown_as_waiting_for_fencing_and_then_as_starting() {
        let colocation = Colocation {
            origin: ColocationOrigin::Constraint { id: "c1".into(), is_negative: false },
            dependent: "db".into(),
            primary: "web".into(),
            primary_role: scheduler::Role::Started,
            missing: None,
        };
        let beside = Step {
            reason: Reason::new("c1", ReasonKind::Colocation(colocation), Some(Remedy::ShowConstraints)),
            from: Some(0),
            to: Some(-INFINITY),
        };
        let place = |node: &str, unusable: Option<Reason>| Place {
            node: node.to_string(),
            chosen: unusable.is_none(),
            steps: unusable.iter().map(|_| beside.clone()).collect(),
            unusable,
            score: Some(0),
        };
        let confirm = Remedy::ConfirmUnclean("n1".into());
        let unclean = Reason::new("unclean", ReasonKind::Node(NodeCondition::Unclean), Some(confirm.clone()));
        let found = Answer {
            resource: "web".into(),
            agent: "ocf:x:y".into(),
            active_on: vec!["n1".into()],
            role: "Started",
            pending: None,
            wanted_on: Some("n2".into()),
            wanted_role: "Started",
            outlook: Outlook::Normal,
            reasons: Vec::new(),
            nodes: vec![place("n1", Some(unclean)), place("n2", None)],
        };
        let said =
            "web (ocf:x:y) was active on n1, which is unclean, and will start on n2 once n1 has been fenced.";
        assert_eq!(headline(&found), said);
        assert_eq!(fixes(&found), [confirm]);

        let starting = Answer { active_on: vec!["n2".into()], pending: Some(Task::Start), ..found };
        assert_eq!(headline(&starting), "web (ocf:x:y) is starting on n2.");
    }
}
