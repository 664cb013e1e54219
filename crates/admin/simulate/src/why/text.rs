//! An answer as text.

use std::fmt::Write;

use base::INFINITY;
use status::Remedy;

use super::reason::{Colocation, ColocationOrigin};
use super::{Answer, NodeCondition, Place, Reason, ReasonKind, Step};

/// Width of a score.
const SCORE_WIDTH: usize = 9;

fn score(value: Option<i32>) -> String {
    match value {
        None => "not there".to_string(),
        Some(value) if value >= INFINITY => "INFINITY".to_string(),
        Some(value) if value <= -INFINITY => "-INFINITY".to_string(),
        Some(value) => value.to_string(),
    }
}

/// The unclean node on which the resource was active, if it has to be fenced first.
fn awaited(answer: &Answer) -> Option<&Place> {
    let [node] = answer.active_on.as_slice() else { return None };
    let is_unclean = |place: &&Place| place.condition() == Some(NodeCondition::Unclean);
    answer.nodes.iter().find(|place| place.node == *node).filter(is_unclean)
}

/// What happens, in one sentence.
pub(super) fn headline(answer: &Answer) -> String {
    if let Some(lost) = awaited(answer).map(|place| &place.node) {
        let next = match &answer.wanted_on {
            Some(node) => format!("starts on {node} only when {lost} has been fenced"),
            None => "starts nowhere now".to_string(),
        };
        return format!("{} ({}) was on {lost}, which is lost, and {next}.", answer.resource, answer.agent);
    }
    let now = match answer.active_on.as_slice() {
        [] => "is stopped".to_string(),
        [node] if answer.role == "Promoted" => format!("is promoted on {node}"),
        [node] => format!("runs on {node}"),
        several => format!("runs on {} at once", several.join(" and ")),
    };
    let promoted = answer.wanted_role == "Promoted";
    let next = match (&answer.wanted_on, answer.active_on.as_slice()) {
        (None, []) => "and cannot start".to_string(),
        (None, _) => "and has to stop".to_string(),
        (Some(node), [here]) if node == here => match (answer.role == "Promoted", promoted) {
            (false, true) => "and is to be promoted there".to_string(),
            (true, false) => "and is to be demoted there".to_string(),
            _ => "and stays there".to_string(),
        },
        (Some(node), []) if promoted => format!("and is to be promoted on {node}"),
        (Some(node), []) => format!("and is to start on {node}"),
        (Some(node), _) => format!("and is to move to {node}"),
    };
    format!("{} ({}) {now} {next}.", answer.resource, answer.agent)
}

/// The whole answer.
pub(super) fn answer(answer: &Answer) -> String {
    let mut out = headline(answer) + "\n";
    for reason in &answer.reasons {
        let _ = writeln!(out, "  because {}", reason.kind);
    }
    out.push('\n');
    for place in answer.nodes.iter().filter(|place| place.score.is_some() || !place.steps.is_empty()) {
        node(&mut out, place);
    }
    out.push_str(tie(answer));
    let fixes = fixes(answer);
    if !fixes.is_empty() {
        out.push_str("What would change it:\n");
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
        Some(_) => {
            "  (Of equal scores that of the node with fewer resources counts, then the running one's, then the first name.)\n"
        }
        None => "",
    }
}

fn node(out: &mut String, place: &Place) {
    let mark = if place.chosen { "  ← best" } else { "" };
    let _ = match &place.unusable {
        Some(reason) => writeln!(out, "  {}: cannot be used, it is {}", place.node, reason.kind),
        None => writeln!(out, "  {}: {}{mark}", place.node, score(place.score)),
    };
    for step in &place.steps {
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
    fn what_waits_for_a_fencing_says_so() {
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
            wanted_on: Some("n2".into()),
            wanted_role: "Started",
            reasons: Vec::new(),
            nodes: vec![place("n1", Some(unclean)), place("n2", None)],
        };
        let said = "web (ocf:x:y) was on n1, which is lost, and starts on n2 only when n1 has been fenced.";
        assert_eq!(headline(&found), said);
        assert_eq!(fixes(&found), [confirm]);
    }
}
