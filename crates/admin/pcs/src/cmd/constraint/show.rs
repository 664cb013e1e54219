//! Shows constraints: all, of one kind, or those of a place by resource or by node.

use admin::rule;
use admin::rule::Dates;
use xml::{Document, Element};

use super::{KINDS, export, former, of_kind, text};
use crate::cmd::puppet;
use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::words::typed;

pub(super) fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, KINDS)
}

pub(super) fn order_config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, &["rsc_order"])
}

pub(super) fn colocation_config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, &["rsc_colocation"])
}

pub(super) fn ticket_config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, &["rsc_ticket"])
}

fn print(context: &mut Context<'_>, kinds: &[&str]) -> Outcome {
    let format = Format::of(context)?;
    let (full, with_expired) = (context.options.has("--full"), context.options.has("--all"));
    if full && format == Format::Json {
        return Err(Failure::usage("Option '--full' is not compatible with 'json' output format."));
    }
    let doc = context.load()?;
    let shown = match format {
        Format::Text if puppet::reads(context) => former::lines(&doc, kinds, full, with_expired).join("\n"),
        Format::Text => text::all(&doc, kinds, full, with_expired, Dates::Judged).join("\n"),
        Format::Json => export::json(&doc, kinds, with_expired).indented(),
        Format::Cmd => export::cmd(context, &doc, kinds, with_expired),
    };
    if !shown.is_empty() || format == Format::Cmd {
        context.output(shown);
    }
    Ok(())
}

/// Everything, as `pcs config` shows it.
pub fn all_lines(doc: &Document) -> Vec<String> {
    text::all(doc, KINDS, true, true, Dates::AsWritten)
}

pub(super) fn location_config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some((by, wanted)) = words.split_first() else { return print(context, &["rsc_location"]) };
    if !matches!(by.as_str(), "resources" | "nodes") {
        return Err(Failure::usage(format!(
            "Unknown keyword '{by}'. Allowed keywords: 'nodes', 'resources'"
        )));
    }
    if Format::of(context)? != Format::Text {
        return Err(Failure::usage(
            "Output formats other than 'text' are not supported together with grouping and filtering by nodes or \
             resources",
        ));
    }
    let doc = context.load()?;
    let (full, with_expired) = (context.options.has("--full"), context.options.has("--all"));
    let mut all = of_kind(&doc, "rsc_location");
    all.retain(|constraint| !super::is_set(*constraint) && (with_expired || !text::is_expired(*constraint)));
    let lines =
        if by == "nodes" { by_node(context, &all, wanted, full) } else { by_resource(&all, wanted, full)? };
    if !lines.is_empty() {
        context.output(format!("Location Constraints:\n{}", lines.join("\n")));
    }
    Ok(())
}

/// Constraints under the key that they share, both in the order of the configuration.
fn grouped<'a, K: PartialEq>(
    all: &[Element<'a>],
    key: impl Fn(Element<'a>) -> Option<K>,
) -> Vec<(K, Vec<Element<'a>>)> {
    let mut groups: Vec<(K, Vec<Element<'a>>)> = Vec::new();
    for constraint in all {
        let Some(key) = key(*constraint) else { continue };
        match groups.iter_mut().find(|(known, _)| *known == key) {
            Some((_, list)) => list.push(*constraint),
            None => groups.push((key, vec![*constraint])),
        }
    }
    groups
}

/// Constraints that prefer, then those that avoid, each under its title.
fn by_sign(list: &[Element<'_>], titles: [&str; 2], line: impl Fn(Element<'_>) -> String) -> Vec<String> {
    let is_negative = |c: &Element<'_>| text::split_score(c.attr("score").unwrap_or_default()).0;
    let mut lines = Vec::new();
    for (title, negative) in titles.into_iter().zip([false, true]) {
        let here: Vec<&Element<'_>> = list.iter().filter(|c| is_negative(c) == negative).collect();
        if !here.is_empty() {
            lines.push(format!("    {title}:"));
            lines.extend(here.into_iter().map(|constraint| format!("      {}", line(*constraint))));
        }
    }
    lines
}

fn score_and_id(constraint: Element<'_>, full: bool) -> String {
    let id = constraint.attr("id").filter(|_| full).map(|id| format!(" (id: {id})")).unwrap_or_default();
    format!("with score {}{id}", text::split_score(constraint.attr("score").unwrap_or("0")).1)
}

fn by_resource(all: &[Element<'_>], wanted: &[String], full: bool) -> Result<Vec<String>, Failure> {
    let mut only = Vec::new();
    for word in wanted {
        let (kind, value) = typed(word, &["resource", "regexp"], "resource")?;
        only.push((kind == "regexp", value));
    }
    let key = |constraint: Element<'_>| {
        let pattern = constraint.attr("rsc-pattern").map(|pattern| (true, pattern.to_string()));
        pattern.or_else(|| constraint.attr("rsc").map(|resource| (false, resource.to_string())))
    };
    let mut groups = grouped(all, key);
    groups.sort_by_key(|((is_pattern, _), _)| *is_pattern);
    groups.retain(|((kind, value), _)| only.is_empty() || only.contains(&(*kind, value.as_str())));
    let mut lines = Vec::new();
    for ((is_pattern, name), list) in groups {
        lines.push(format!("  Resource{}: {name}", if is_pattern { " pattern" } else { "" }));
        let (with_rules, plain): (Vec<_>, Vec<_>) = list.into_iter().partition(|c| c.child("rule").is_some());
        lines.extend(by_sign(&plain, ["Prefers", "Avoids"], |constraint| {
            format!(
                "node '{}' {}",
                constraint.attr("node").unwrap_or_default(),
                score_and_id(constraint, full)
            )
        }));
        for constraint in with_rules {
            let id = constraint.attr("id").filter(|_| full).map(|id| format!(" {id}")).unwrap_or_default();
            lines.extend([format!("    Constraint:{id}"), "      Rules:".to_string()]);
            lines.extend(
                constraint.children_named("rule").flat_map(|r| rule::lines(r, full, 8, Dates::Judged)),
            );
        }
    }
    Ok(lines)
}

fn by_node(context: &mut Context<'_>, all: &[Element<'_>], wanted: &[String], full: bool) -> Vec<String> {
    let is_wanted = |node: &str| wanted.is_empty() || wanted.iter().any(|name| name == node);
    if wanted.is_empty() && all.iter().any(|constraint| constraint.child("rule").is_some()) {
        context.warn("Constraints with rules are not displayed.");
    }
    let mut lines = Vec::new();
    for (node, list) in grouped(all, |constraint| constraint.attr("node").map(str::to_string)) {
        if !is_wanted(&node) {
            continue;
        }
        lines.push(format!("  Node: {node}"));
        lines.extend(by_sign(&list, ["Preferred by", "Avoided by"], |constraint| {
            let (what, name) = match constraint.attr("rsc-pattern") {
                Some(pattern) => ("resource pattern", pattern),
                None => ("resource", constraint.attr("rsc").unwrap_or_default()),
            };
            format!("{what} '{name}' {}", score_and_id(constraint, full))
        }));
    }
    lines
}

/// Says which constraints are the same as a new one, and refuses it unless forced.
pub(super) fn refuse_doubles(context: &mut Context<'_>, doubles: &[Element<'_>]) -> Outcome {
    if doubles.is_empty() {
        return Ok(());
    }
    let lines = doubles
        .iter()
        .flat_map(|double| text::one(*double, true, Dates::AsWritten))
        .map(|line| format!("\n  {line}"));
    context.info(format!("Duplicate constraints:{}", lines.collect::<String>()));
    let mut issues = admin::Reports::default();
    issues.push(admin::Report::forceable("Duplicate constraint already exists"));
    context.settle(issues)
}
