//! Whether a date-based rule is in effect.

use base::ExitCode;
use base::iso8601::Time;
use cib_model::rules;
use cib_model::rules::Verdict;
use xml::{Document, Element};

/// The state as text and as the exit status of `crm_rule`. Only rules with exactly one date expression can be checked,
/// because the others depend on the node or resource.
///
/// # Errors
/// The exit status and the reason why the rule cannot be checked.
pub fn rule_state(
    doc: &Document,
    id: &str,
    when: Time,
) -> Result<(&'static str, ExitCode), (ExitCode, &'static str)> {
    let all = doc.root_element().descendants().filter(|e| e.name() == "rule");
    let mut named = all.filter(|rule| rule.attr("id") == Some(id));
    let Some(rule) = named.next() else { return Err((ExitCode::NOSUCH, "Rule not found")) };
    if named.next().is_some() {
        return Err((ExitCode::MULTIPLE, "Found more than one rule with matching ID"));
    }
    state_of_rule(rule, when)
}

/// Like [`rule_state`], given the rule's element.
///
/// # Errors
/// See [`rule_state`].
pub fn state_of_rule(
    rule: Element<'_>,
    when: Time,
) -> Result<(&'static str, ExitCode), (ExitCode, &'static str)> {
    let mut dates = rule.descendants().filter(|e| e.name() == "date_expression");
    let Some(date) = dates.next() else {
        return Err((ExitCode::UNIMPLEMENTED, "Rule does not have a date expression"));
    };
    if dates.next().is_some() {
        return Err((ExitCode::UNIMPLEMENTED, "Rule has more than one date expression"));
    }
    let by_spec = date.attr("operation") == Some("date_spec");
    let with_years =
        || date.children().any(|spec| spec.name() == "date_spec" && spec.attr("years").is_some());
    if by_spec && !with_years() {
        let why = "Rule must either not use date_spec, or use date_spec with years=";
        return Err((ExitCode::UNIMPLEMENTED, why));
    }
    match rules::evaluate_date(rule.document(), date.id(), when) {
        Verdict::Satisfied if by_spec => Ok(("satisfies conditions", ExitCode::OK)),
        Verdict::Satisfied => Ok(("is still in effect", ExitCode::OK)),
        Verdict::Expired => Ok(("is expired", ExitCode::EXPIRED)),
        Verdict::NotYet => Ok(("has not yet taken effect", ExitCode::NOT_YET_IN_EFFECT)),
        Verdict::Unsatisfied => Ok(("does not satisfy conditions", ExitCode::UNSATISFIED)),
        Verdict::Invalid => Err((ExitCode::CONFIG, "Error parsing rule")),
    }
}
