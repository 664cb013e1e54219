//! Location constraints: a resource prefers or avoids nodes.

use admin::model::{members, schema};
use admin::report::quoted_list;
use admin::rule::Allowed;
use admin::values::is_score;
use admin::{Report, Reports, rule};
use cib_model::find::constraints;
use cib_model::{Pairs, id, nodes, role};
use xml::{Document, Element, NodeId};

use super::show::refuse_doubles;
use super::{check_resource, of_kind};
use crate::cmd::node::unknown_node;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::words::{pairs, typed};

const TYPES: &[&str] = &["resource", "regexp"];
const SKIPPED: &str = "Validation for node existence in the cluster will be skipped";

/// One constraint to be written.
struct Preference {
    id: String,
    node: String,
    score: String,
    options: Vec<(String, String)>,
}

pub(super) fn location(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [resource, verb, rest @ ..] if !rest.is_empty() => match verb.as_str() {
            "prefers" => prefer(context, resource, rest, true),
            "avoids" => prefer(context, resource, rest, false),
            "rule" => by_rule(context, resource, rest),
            _ => Err(Failure::USAGE),
        },
        _ => Err(Failure::USAGE),
    }
}

/// Names of nodes are not checked when the cluster cannot be asked for them, or when it is forced.
fn skips_nodes(context: &mut Context<'_>) -> bool {
    let skips = context.force() || !context.store.is_live();
    if skips {
        context.warn(SKIPPED);
    }
    skips
}

fn prefer(context: &mut Context<'_>, resource: &str, places: &[String], prefers: bool) -> Outcome {
    let (kind, value) = typed(resource, TYPES, "resource")?;
    let skips = skips_nodes(context);
    let mut wanted = Vec::new();
    for place in places {
        let (node, score) = match place.split_once('=') {
            None => (place.as_str(), if prefers { "INFINITY".to_string() } else { "-INFINITY".to_string() }),
            Some((node, score)) => (node, signed(score, prefers)?),
        };
        let id = id::sanitize(&format!("location-{value}-{node}-{score}"));
        wanted.push(Preference { id, node: node.into(), score, options: Vec::new() });
    }
    write(context, kind, value, &wanted, skips)
}

/// "avoids" turns the sign.
fn signed(score: &str, prefers: bool) -> Result<String, Failure> {
    check_score(score)?;
    if prefers {
        return Ok(score.to_string());
    }
    Ok(match score.strip_prefix('-') {
        Some(positive) => positive.to_string(),
        None => format!("-{}", score.trim_start_matches('+')),
    })
}

fn check_score(score: &str) -> Outcome {
    if is_score(score) {
        return Ok(());
    }
    Err(Failure::Error(format!("invalid score '{score}', use integer or INFINITY or -INFINITY")))
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [constraint, resource, node, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (kind, value) = typed(resource, TYPES, "resource")?;
    let mut score = "INFINITY".to_string();
    let mut options = Vec::new();
    for (at, word) in rest.iter().enumerate() {
        let Some((name, value)) = word.split_once('=') else {
            if at > 0 {
                return Err(Failure::usage(format!("missing value of '{word}' option")));
            }
            context.deprecated(super::STANDALONE_SCORE);
            score.clone_from(word);
            continue;
        };
        match name {
            _ if value.is_empty() => {
                return Err(Failure::usage(format!("value of '{name}' option is empty")));
            }
            "score" => score = value.to_string(),
            "resource-discovery" => options.push((name.to_string(), value.to_string())),
            _ if context.force() => options.push((name.to_string(), value.to_string())),
            _ => return Err(Failure::Error(format!("bad option '{name}', use --force to override"))),
        }
    }
    let discovery = options.iter().find(|(name, _)| name == "resource-discovery");
    if let Some((_, wrong)) = discovery.filter(|(_, given)| !DISCOVERIES.contains(&given.as_str()))
        && !context.force()
    {
        return Err(Failure::Error(format!(
            "invalid resource-discovery value '{wrong}', allowed values are: {}, use --force to override",
            quoted_list(DISCOVERIES)
        )));
    }
    let skips = skips_nodes(context);
    id::validate("constraint id", constraint).map_err(Failure::Error)?;
    check_score(&score)?;
    let wanted = Preference { id: constraint.clone(), node: node.clone(), score, options };
    write(context, kind, value, &[wanted], skips)
}

fn write(context: &mut Context<'_>, kind: &str, value: &str, wanted: &[Preference], skip: bool) -> Outcome {
    context.change(|context, doc| {
        if !skip {
            known(context, doc, wanted)?;
        }
        if kind == "resource" {
            check_resource(context, doc, value)?;
        }
        for preference in wanted {
            put(doc, kind, value, preference);
        }
        Ok(())
    })
}

fn known(context: &mut Context<'_>, doc: &Document, wanted: &[Preference]) -> Outcome {
    let mut names = nodes::names(doc);
    names.extend(members::in_corosync_conf(&context.paths.corosync_conf).unwrap_or_default());
    let mut bad = false;
    for preference in wanted.iter().filter(|p| !names.contains(&p.node)) {
        let mut issue = unknown_node(doc, &preference.node);
        issue.forceable = true;
        context.message(Message::Error(crate::report::report_text(&issue)));
        if let Some(near) = &issue.near {
            context.info(format!("Hint: did you mean '{near}'?"));
        }
        bad = true;
    }
    if bad { Err(Failure::Exit(1)) } else { Ok(()) }
}

/// Writes one constraint in the place of those with its id, or for its resource and node.
fn put(doc: &mut Document, kind: &str, value: &str, preference: &Preference) {
    let attribute = if kind == "regexp" { "rsc-pattern" } else { "rsc" };
    let top = constraints(doc);
    let is_meant = |old: &NodeId| {
        let same_place = doc.attr(*old, "node") == Some(preference.node.as_str())
            && doc.attr(*old, attribute) == Some(value);
        doc.name(*old) == "rsc_location"
            && (same_place || doc.attr(*old, "id") == Some(preference.id.as_str()))
    };
    let olds: Vec<NodeId> = doc.child_elements(top).into_iter().filter(is_meant).collect();
    let mut attributes = vec![
        ("id", preference.id.as_str()),
        (attribute, value),
        ("node", &preference.node),
        ("score", &preference.score),
    ];
    attributes.extend(preference.options.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    // Automation says the same again and again: then nothing is to change, not even the order.
    if let [old] = olds.as_slice() {
        let old = doc.element(*old);
        let is_same = attributes.iter().all(|(name, value)| old.attr(name) == Some(value));
        if is_same && old.attrs().count() == attributes.len() && old.children().next().is_none() {
            return;
        }
    }
    olds.into_iter().for_each(|old| doc.remove(old));
    doc.append_with(top, "rsc_location", &attributes);
}

pub(super) fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.deprecated(
        "This command is deprecated and will be removed. Please use 'pcs constraint delete' or 'pcs constraint \
         remove' instead.",
    );
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    crate::words::unique(words)?;
    let doc = context.load()?;
    let all = of_kind(&doc, "rsc_location");
    let is_missing = |word: &&String| !all.iter().any(|constraint| constraint.attr("id") == Some(word));
    let missing: Vec<&String> = words.iter().filter(is_missing).collect();
    if !missing.is_empty() {
        return Err(Failure::usage(format!("Unable to find location constraints: {}", quoted_list(missing))));
    }
    super::remove(context, words)
}

const RULE_OPTIONS: &[&str] =
    &["id", "role", "score", "score-attribute", "constraint-id", "resource-discovery"];
const DISCOVERIES: &[&str] = &["always", "exclusive", "never"];

fn by_rule(context: &mut Context<'_>, resource: &str, words: &[String]) -> Outcome {
    let (kind, value) = typed(resource, TYPES, "resource")?;
    let is_option =
        |word: &&String| word.split_once('=').is_some_and(|(name, _)| RULE_OPTIONS.contains(&name));
    let count = words.iter().take_while(is_option).count();
    let (options, rest) = words.split_at(count);
    let options = pairs(options)?;
    context.change(|context, doc| {
        let mut issues = Reports::default();
        if kind == "resource" {
            super::check_resources(doc, [value].into_iter(), &mut issues);
        }
        super::chosen_id(doc, "constraint id", options.value("constraint-id"), &mut issues);
        if let Some(wrong) = options.value("resource-discovery").filter(|given| !DISCOVERIES.contains(given))
        {
            let list = quoted_list(DISCOVERIES);
            issues.push(Report::forceable(format!(
                "'{wrong}' is not a valid resource-discovery value, use {list}"
            )));
        }
        check_rule_options(doc, &options, &mut issues);
        let allowed = Allowed { attributes: true, ..Allowed::default() };
        let condition = super::super::read_rule(context, rest, allowed, &mut issues);
        schema::require(&mut context.env(), doc, schema::RULES, schema::UPGRADED)?;
        context.settle(issues)?;
        let Some(condition) = condition else { return Err(Failure::USAGE) };
        let constraint_id = match options.value("constraint-id") {
            Some(given) => given.to_string(),
            None => {
                let base = id::sanitize(&format!("location-{value}"));
                // The rule's id is not in the configuration yet, and is taken all the same.
                id::first_free(&base, |id| id::exists(doc, id) || options.value("id") == Some(id))
            }
        };
        let top = constraints(doc);
        let attribute = if kind == "regexp" { "rsc-pattern" } else { "rsc" };
        let element = doc.append_with(top, "rsc_location", &[("id", &constraint_id), (attribute, value)]);
        if let Some(discovery) = options.value("resource-discovery").filter(|given| !given.is_empty()) {
            doc.set_attr(element, "resource-discovery", discovery);
        }
        let attributes = rule_attributes(doc, &options);
        let list: Vec<(&str, &str)> = attributes.iter().map(|(n, v)| (*n, v.as_str())).collect();
        rule::build(doc, element, options.value("id"), &list, &condition);
        let (about, rules) = described(doc.element(element));
        let same = |other: &Element<'_>| {
            let (other_about, other_rules) = described(*other);
            other.id() != element
                && other_about == about
                && other_rules.iter().any(|rule| rules.contains(rule))
        };
        let doubles: Vec<_> = of_kind(doc, "rsc_location").into_iter().filter(same).collect();
        refuse_doubles(context, &doubles)
    })
}

fn check_rule_options(doc: &Document, options: &Pairs, issues: &mut Reports) {
    if options.has("score") && options.has("score-attribute") {
        issues.push(Report::new("Only one of rule options 'score' and 'score-attribute' can be used"));
    }
    let id = options.value("id");
    super::chosen_id(doc, "rule id", id, issues);
    let is_free = |id: &&str| id::faults_of_new(doc, "", id).is_empty();
    if let Some(id) = id.filter(|id| options.value("constraint-id") == Some(id)).filter(is_free) {
        issues.push(Report::new(format!("'{id}' already exists")));
    }
    if let Some(score) = options.value("score").filter(|score| !is_score(score)) {
        issues.push(Report::new(format!("invalid score '{score}', use integer or INFINITY or -INFINITY")));
    }
    let is_role = |role: &str| matches!(role::primary(&role::capitalize(role)), "Promoted" | "Unpromoted");
    if let Some(wrong) = options.value("role").filter(|given| !is_role(given)) {
        issues
            .push(Report::new(format!("'{wrong}' is not a valid role value, use 'Promoted', 'Unpromoted'")));
    }
}

/// Attributes of the rule itself; the score is INFINITY unless something else is given.
fn rule_attributes(doc: &Document, options: &Pairs) -> Vec<(&'static str, String)> {
    let mut attributes = Vec::new();
    if let Some(role) = options.value("role") {
        attributes.push(("role", role::for_cib(&role::capitalize(role), role::new_names(doc)).to_string()));
    }
    // An empty name of an attribute would make a rule that never counts.
    attributes.push(match options.value("score-attribute").filter(|name| !name.is_empty()) {
        Some(name) => ("score-attribute", name.to_string()),
        None => ("score", options.value("score").unwrap_or("INFINITY").to_string()),
    });
    attributes
}

/// What a constraint with rules is about, however its ids are.
fn described(constraint: Element<'_>) -> ([Option<&str>; 2], Vec<String>) {
    let about = ["rsc", "rsc-pattern"].map(|name| constraint.attr(name));
    (about, constraint.children_named("rule").map(rule::meaning).collect())
}

/// An id of the user's choice that is well-formed and free.
pub(super) fn fresh_id(doc: &Document, what: &str, given: &str) -> Result<String, Failure> {
    id::validate(what, given).map_err(Failure::Error)?;
    if id::exists(doc, given) {
        return Err(Failure::Error(format!("id '{given}' is already in use, please specify another one")));
    }
    Ok(given.to_string())
}
