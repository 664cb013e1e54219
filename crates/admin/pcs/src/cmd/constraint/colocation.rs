//! Colocation constraints: a resource follows or shuns another.

use admin::model::schema;
use admin::report::quoted_list;
use admin::values::is_score;
use cib_model::find::constraints;
use cib_model::{id, role};
use xml::{Document, Element};

use super::location::fresh_id;
use super::{check_resource, of_kind, other_options};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::words::pair;

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let at = words.iter().position(|w| w == "with").ok_or(Failure::USAGE)?;
    let (left, right) = (words.get(..at).unwrap_or_default(), words.get(at + 1..).unwrap_or_default());
    if right.iter().any(|w| w == "with") {
        context.message(Message::Error("Multiple 'with's cannot be specified.".into()));
        return Err(Failure::Usage {
            message: None,
            hint: Some(
                "Use the 'pcs constraint colocation set' command if you want to create a constraint for \
                 more than two resources."
                    .into(),
            ),
        });
    }
    let (first_role, first) = match left {
        [resource] => (None, resource),
        [role, resource] => (Some(role), resource),
        _ => return Err(Failure::USAGE),
    };
    let (second_role, second, rest) = match right {
        [resource] => (None, resource, &[] as &[String]),
        [resource, next, ..] if is_score(next) || next.contains('=') => {
            (None, resource, right.get(1..).unwrap_or_default())
        }
        [role, resource, rest @ ..] => (Some(role), resource, rest),
        [] => return Err(Failure::USAGE),
    };
    let (score, mut options) = match rest.split_first() {
        Some((first, others)) if !first.contains('=') => {
            context.deprecated(super::STANDALONE_SCORE);
            (first.as_str(), others.to_vec())
        }
        _ => ("INFINITY", rest.to_vec()),
    };
    for option in &options {
        let (name, value) = pair(option)?;
        if value.is_empty() {
            return Err(Failure::usage(format!("value of '{name}' option is empty")));
        }
    }
    let given = options.iter().position(|word| word.starts_with("score="));
    let given = given.map(|at| options.remove(at));
    let score = given.as_deref().and_then(|word| word.strip_prefix("score=")).unwrap_or(score);
    context.change(|context, doc| {
        if options.iter().any(|word| word.starts_with("influence=")) {
            schema::require(&mut context.env(), doc, schema::INFLUENCE, schema::UPGRADED_OLD)?;
        }
        let roles = [checked_role(doc, first_role)?, checked_role(doc, second_role)?];
        write(context, doc, (first, second), roles, score, &options)
    })
}

fn checked_role(doc: &Document, given: Option<&String>) -> Result<Option<String>, Failure> {
    let Some(given) = given else { return Ok(None) };
    let normal = role::capitalize(given);
    if !role::ALL.contains(&normal.as_str()) {
        return Err(Failure::Error(format!(
            "invalid role value '{given}', allowed values are: {}",
            quoted_list(["Promoted", "Started", "Stopped", "Unpromoted"])
        )));
    }
    Ok(Some(role::for_cib(&normal, role::new_names(doc)).to_string()))
}

fn write(
    context: &Context<'_>,
    doc: &mut Document,
    (first, second): (&str, &str),
    mut roles: [Option<String>; 2],
    score: &str,
    words: &[String],
) -> Outcome {
    check_resource(context, doc, first)?;
    check_resource(context, doc, second)?;
    if !is_score(score) {
        return Err(Failure::Error(format!("invalid score '{score}', use integer or INFINITY or -INFINITY")));
    }
    let mut options = Vec::new();
    let mut chosen = None;
    for word in words {
        let (name, value) = pair(word)?;
        if name == "id" {
            chosen = Some(fresh_id(doc, "constraint id", value)?);
        } else {
            options.push((name, value));
        }
    }
    let constraint_id =
        chosen.unwrap_or_else(|| id::unique(doc, &format!("colocation-{first}-{second}-{score}")));
    // With one role given the other one is that of a running resource.
    if roles.iter().any(Option::is_some) {
        roles = roles.map(|r| r.or_else(|| Some("Started".to_string())));
    }
    let top = constraints(doc);
    let element =
        doc.append_with(top, "rsc_colocation", &[("rsc", first), ("with-rsc", second), ("score", score)]);
    for (name, value) in ["rsc-role", "with-rsc-role"].iter().zip(&roles) {
        if let Some(value) = value {
            doc.set_attr(element, name, value);
        }
    }
    for (name, value) in options {
        doc.set_attr(element, name, value);
    }
    doc.set_attr(element, "id", &constraint_id);
    let normal = |c: Element<'_>| {
        let role =
            |name: &str| role::primary(&role::capitalize(c.attr(name).unwrap_or("Started"))).to_string();
        let text = |name: &str| c.attr(name).unwrap_or_default().to_string();
        (text("rsc"), text("with-rsc"), role("rsc-role"), role("with-rsc-role"))
    };
    let own = normal(doc.element(element));
    let doubles: Vec<String> = of_kind(doc, "rsc_colocation")
        .into_iter()
        .filter(|c| c.id() != element && c.child("resource_set").is_none() && normal(*c) == own)
        .map(|c| format!("  {}", line(c)))
        .collect();
    if !doubles.is_empty() && !context.force() {
        return Err(Failure::Error(format!(
            "duplicate constraint already exists, use --force to override\n{}",
            doubles.join("\n")
        )));
    }
    Ok(())
}

/// `A with B (score:INFINITY)`.
fn line(constraint: Element<'_>) -> String {
    let text = |name: &str| constraint.attr(name).unwrap_or_default();
    let rest: String = other_options(constraint, &["rsc", "with-rsc", "score"])
        .into_iter()
        .map(|(name, value)| format!(" ({name}:{value})"))
        .collect();
    format!("{} with {} (score:{}){rest} (id:{})", text("rsc"), text("with-rsc"), text("score"), text("id"))
}

pub(super) fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [first, second] = words else { return Err(Failure::USAGE) };
    let doc = context.load()?;
    let mut ids = Vec::new();
    for constraint in super::of_kind(&doc, "rsc_colocation") {
        let ends = (constraint.attr("rsc"), constraint.attr("with-rsc"));
        if ends != (Some(first), Some(second)) {
            if ends != (Some(second), Some(first)) {
                continue;
            }
            context.deprecated(
                "Removing colocation constraint with interchanged source resource id and target resource id. This \
                 behavior is deprecated and will be removed.",
            );
        }
        ids.extend(constraint.attr("id").map(str::to_string));
    }
    if ids.is_empty() {
        return Err(Failure::usage(format!(
            "Unable to find colocation constraint with source resource '{first}' and target resource '{second}'"
        )));
    }
    super::remove(context, &ids)
}
