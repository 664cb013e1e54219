//! Lists constraints: all, those of one kind, or locations by resource or by node.

use admin::constraint::{listed, text};
use admin::export::json_indented;
use admin::rule::{self, Dates};
use cib_model::constraint::{Constraint, Kind};
use xml::Document;

use super::{export, text_v011};
use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::words::typed;

pub(super) fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, &Kind::ALL)
}

pub(super) fn order_config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, &[Kind::Order])
}

pub(super) fn colocation_config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, &[Kind::Colocation])
}

pub(super) fn ticket_config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    print(context, &[Kind::Ticket])
}

fn print(context: &mut Context<'_>, kinds: &[Kind]) -> Outcome {
    let format = Format::of(context)?;
    let (full, with_expired) = (context.options.has("--full"), context.options.has("--all"));
    if full && format == Format::Json {
        return Err(Failure::usage("Option '--full' is not compatible with 'json' output format."));
    }
    let doc = context.load()?;
    let shown = match format {
        Format::Text if context.is_v011() => {
            text_v011::lines(&doc, kinds, full, with_expired, Dates::Judged).join("\n")
        }
        Format::Text => lines(&doc, kinds, full, with_expired, Dates::Judged).join("\n"),
        Format::Json => json_indented(&admin::constraint::config(&doc, kinds, with_expired)),
        Format::Cmd => export::cmd(context, &doc, kinds, with_expired),
    };
    if !shown.is_empty() || format == Format::Cmd {
        context.output(shown);
    }
    Ok(())
}

/// Constraints of some kinds under their titles.
fn lines(doc: &Document, kinds: &[Kind], with_ids: bool, with_expired: bool, dates: Dates) -> Vec<String> {
    let mut lines = Vec::new();
    for kind in kinds {
        let title = match *kind {
            Kind::Location => "Location",
            Kind::Colocation => "Colocation",
            Kind::Order => "Order",
            _ => "Ticket",
        };
        let list = listed(doc, *kind, with_expired);
        let (sets, single): (Vec<_>, Vec<_>) = list.partition(|constraint| constraint.has_sets());
        for (title, list) in
            [(format!("{title} Constraints:"), single), (format!("{title} Set Constraints:"), sets)]
        {
            if !list.is_empty() {
                lines.push(title);
                lines.extend(
                    list.into_iter()
                        .flat_map(|constraint| text::one(constraint, with_ids, dates))
                        .map(|line| format!("  {line}")),
                );
            }
        }
    }
    lines
}

/// Everything, as `pcs config` shows it.
pub fn all_lines(doc: &Document) -> Vec<String> {
    lines(doc, &Kind::ALL, true, true, Dates::AsWritten)
}

pub(super) fn location_config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some((by, wanted)) = words.split_first() else { return print(context, &[Kind::Location]) };
    if !matches!(by.as_str(), "resources" | "nodes") {
        return Err(Failure::usage(format!(
            "Unknown keyword '{by}'. Allowed keywords: 'nodes', 'resources'"
        )));
    }
    if Format::of(context)? != Format::Text {
        return Err(Failure::usage(
            "Only the 'text' output format can be grouped or filtered by node or resource",
        ));
    }
    let doc = context.load()?;
    let (full, with_expired) = (context.options.has("--full"), context.options.has("--all"));
    if context.is_v011() {
        let listing = text_v011::Locations { doc: &doc, full, with_expired, dates: Dates::Judged };
        let lines =
            if by == "nodes" { listing.by_node(wanted) } else { listing.by_resource(&targets(wanted)?) };
        context.lines(&[vec!["Location Constraints:".to_string()], lines].concat());
        return Ok(());
    }

    let all: Vec<_> =
        listed(&doc, Kind::Location, with_expired).filter(|constraint| !constraint.has_sets()).collect();
    let lines =
        if by == "nodes" { by_node(context, &all, wanted, full) } else { by_resource(&all, wanted, full)? };
    if !lines.is_empty() {
        context.output(format!("Location Constraints:\n{}", lines.join("\n")));
    }
    Ok(())
}

/// Groups constraints by a key. Groups and their members are in document order.
fn grouped<'a, K: PartialEq>(
    all: &[Constraint<'a>],
    key: impl Fn(Constraint<'a>) -> Option<K>,
) -> Vec<(K, Vec<Constraint<'a>>)> {
    let mut groups: Vec<(K, Vec<Constraint<'a>>)> = Vec::new();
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
fn by_sign(
    list: &[Constraint<'_>],
    titles: [&str; 2],
    line: impl Fn(Constraint<'_>) -> String,
) -> Vec<String> {
    let is_negative = |c: &Constraint<'_>| text::split_score(c.attr("score").unwrap_or_default()).0;
    let mut lines = Vec::new();
    for (title, negative) in titles.into_iter().zip([false, true]) {
        let here: Vec<&Constraint<'_>> = list.iter().filter(|c| is_negative(c) == negative).collect();
        if !here.is_empty() {
            lines.push(format!("    {title}:"));
            lines.extend(here.into_iter().map(|constraint| format!("      {}", line(*constraint))));
        }
    }
    lines
}

fn score_and_id(constraint: Constraint<'_>, full: bool) -> String {
    let id = constraint.attr("id").filter(|_| full).map(|id| format!(" (id: {id})")).unwrap_or_default();
    format!("with score {}{id}", text::split_score(constraint.attr("score").unwrap_or("0")).1)
}

/// The resources and patterns that a listing is limited to, each with whether it is a pattern.
fn targets(wanted: &[String]) -> Result<Vec<(bool, &str)>, Failure> {
    let mut only = Vec::new();
    for word in wanted {
        let (kind, value) = typed(word, &["resource", "regexp"], "resource")?;
        only.push((kind == "regexp", value));
    }
    Ok(only)
}

fn by_resource(all: &[Constraint<'_>], wanted: &[String], full: bool) -> Result<Vec<String>, Failure> {
    let only = targets(wanted)?;
    let key = |constraint: Constraint<'_>| {
        let pattern = constraint.attr("rsc-pattern").map(|pattern| (true, pattern.to_string()));
        pattern.or_else(|| constraint.attr("rsc").map(|resource| (false, resource.to_string())))
    };
    let mut groups = grouped(all, key);
    groups.sort_by_key(|((is_pattern, _), _)| *is_pattern);
    groups.retain(|((kind, value), _)| only.is_empty() || only.contains(&(*kind, value.as_str())));
    let mut lines = Vec::new();
    for ((is_pattern, name), list) in groups {
        lines.push(format!("  Resource{}: {name}", if is_pattern { " pattern" } else { "" }));
        let (with_rules, plain): (Vec<_>, Vec<_>) = list.into_iter().partition(|c| c.has_rules());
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
            lines.extend(constraint.rules().flat_map(|r| rule::lines(r, full, 8, Dates::Judged)));
        }
    }
    Ok(lines)
}

fn by_node(context: &mut Context<'_>, all: &[Constraint<'_>], wanted: &[String], full: bool) -> Vec<String> {
    let is_wanted = |node: &str| wanted.is_empty() || wanted.iter().any(|name| name == node);
    if wanted.is_empty() && all.iter().any(|constraint| constraint.has_rules()) {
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
