//! Every action of the transition is listed with a cause, and so is every choice for or against a promotion.

use simulate::why::{ReasonKind, explain_all};

use super::{Cases, Findings, GENERATED, decide, suite};

fn check(cases: &Cases) -> Findings {
    let mut findings = Findings::default();
    for (case, cib) in cases {
        let schedule = decide(cib.clone());
        let state = &schedule.state;
        let table = &schedule.graph.actions;
        for answer in explain_all(&schedule) {
            let index = state.config.resource_with_id(&answer.resource);
            for action in table.indices() {
                if table[action].resource != index || table[action].is_pseudo {
                    continue;
                }
                let node = table[action].node.map(|node| state.node_name(node));
                let listed = answer
                    .actions
                    .iter()
                    .find(|listed| listed.task == table[action].task() && Some(listed.node.as_str()) == node);
                findings.check(listed.is_some_and(|listed| is_specific(&listed.cause.kind)), || {
                    format!(
                        "{case}: {}: {:?}: {:?}",
                        schedule.label(action),
                        table[action].work,
                        listed.map(|listed| listed.cause.to_string())
                    )
                });
            }
            if let Some(candidacy) = &answer.promotion {
                findings.check(is_specific(&candidacy.reason.kind), || format!("{case}: {candidacy:?}"));
            }
        }
    }
    findings
}

/// The other kinds are the fallbacks for a cause that was not found.
fn is_specific(kind: &ReasonKind) -> bool {
    !matches!(kind.root(), ReasonKind::Ordering | ReasonKind::OtherScores)
}

#[test]
fn every_action_in_generated_clusters_has_a_cause() {
    check(&GENERATED).assert_none(2_000);
}

#[test]
fn every_action_in_the_suite_has_a_cause() {
    let Some(cases) = suite() else { return };
    check(&cases).assert_none(5_000);
}
