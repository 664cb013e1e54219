//! Finds the administrator's edits of a legacy virtual IP that its conversion would discard.

use std::collections::BTreeSet;

use admin::{Report, Reports, reports};
use cib_model::constraint::Constraint;
use cib_model::vip::{Level, Part, VirtualIp};

reports! {
    enum ConversionReport {
        Edited { id: String } = Other(
            "The constraint {id} was changed by hand, and the conversion would discard that. To keep it, create it under another id"
        ),
        Unused { check: String, id: String } = Other(
            "The constraint {check}-score was deleted, but after the conversion a failure of {check} would move {id} again. \
             If that is unwanted, delete {check}"
        ),
        Renamed { check: String, name: String } = Other(
            "{check} sets the node attribute {name}, which the conversion would rename to {check}. Change the rules that read it"
        ),
    }
}

/// The attribute, the operation and the value of an expression.
type Condition<'a> = [Option<&'a str>; 3];

/// Whether the constraint has nothing but one rule, which has this kind of score and requires exactly these conditions.
fn has_rule<'a>(constraint: Constraint<'a>, score: &str, expected: &BTreeSet<Condition<'a>>) -> bool {
    let element = constraint.element();
    let [rule] = element.children().collect::<Vec<_>>()[..] else { return false };
    let conditions: BTreeSet<_> =
        rule.children().map(|one| ["attribute", "operation", "value"].map(|name| one.attr(name))).collect();

    element.attrs().all(|(name, _)| ["id", "rsc"].contains(&name))
        && rule.attr(score).is_some()
        && rule.attr("boolean-op") != Some("or")
        && conditions == *expected
}

/// Another score for the preference is no edit in this sense, because the conversion keeps it.
fn is_unedited(vip: &VirtualIp<'_>, constraint: Constraint<'_>) -> bool {
    if let Some(check) = constraint.id().strip_suffix("-score") {
        return has_rule(constraint, "score-attribute", &[[Some(check), Some("defined"), None]].into())
            && constraint.rules().all(|rule| rule.attr("score-attribute") == Some(check));
    }

    let healthy = Level::Healthy.score().to_string();
    let first = constraint.element().path(&["rule", "expression"]);
    let mut expected =
        BTreeSet::from([[Some("#uname"), Some("eq"), first.and_then(|one| one.attr("value"))]]);
    expected.extend(
        vip.checks.iter().map(|check| [Some(check.resource.id()), Some("eq"), Some(healthy.as_str())]),
    );
    has_rule(constraint, "score", &expected)
}

/// All of them are forceable.
pub(super) fn lost_edits(vip: &VirtualIp<'_>) -> Reports {
    let constraints = vip.constraints();
    let mut lost = Vec::new();
    for constraint in constraints.iter().filter(|one| !is_unedited(vip, **one)) {
        lost.push(ConversionReport::Edited { id: constraint.id().into() });
    }

    for resource in vip.checks.iter().map(|check| check.resource) {
        let check = resource.id().to_string();
        let name = resource.parameter("name").unwrap_or("pingd");
        if Part::by_agent(resource) == Some(Part::Gateway) && name != check {
            lost.push(ConversionReport::Renamed { check, name: name.into() });
        } else if constraints.iter().all(|one| one.id().strip_suffix("-score") != Some(&check)) {
            lost.push(ConversionReport::Unused { check, id: vip.id.into() });
        }
    }
    Reports(lost.into_iter().map(Report::forceable).collect())
}
