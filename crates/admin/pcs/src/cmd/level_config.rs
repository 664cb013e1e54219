//! Fencing levels as text, as JSON, and as commands.

use admin::export::{commands, json_line};
use admin::fencing::level::{self, Level, Target};
use xml::Document;

use crate::context::Context;
use crate::dialect::Dialect;
use crate::format::Format;
use crate::report::Outcome;

/// The levels by type of target, each with its title and its prefix in commands.
fn by_type(doc: &Document) -> [(&'static str, &'static str, Vec<Level<'_>>); 3] {
    let level::Config { target_node, target_regex, target_attribute } = level::config(doc);
    [
        ("node", "", target_node),
        ("regexp", "regexp%", target_regex),
        ("attribute", "attrib%", target_attribute),
    ]
}

/// `Target (node): n1` and its levels.
pub fn lines(doc: &Document, dialect: Dialect) -> Vec<String> {
    if !dialect.is_v011() {
        return layout(doc, dialect, |title, target| format!("Target ({title}): {target}"), ": ", " ");
    }

    let head = |title: &str, target: &Target| match target {
        Target::Pattern(_) => format!("Target ({title}): {target}"),
        _ => format!("Target: {target}"),
    };
    layout(doc, dialect, head, " - ", ",")
}

/// The levels as they follow a list of fence devices.
pub fn indented_lines(doc: &Document, dialect: Dialect) -> Vec<String> {
    let indent = if dialect.is_v011() { " " } else { "  " };
    lines(doc, dialect).into_iter().map(|line| format!("{indent}{line}")).collect()
}

fn layout(
    doc: &Document,
    dialect: Dialect,
    head: impl Fn(&str, &Target) -> String,
    before: &str,
    between: &str,
) -> Vec<String> {
    let mut lines = Vec::new();
    for (title, _, mut levels) in by_type(doc) {
        levels.sort_by_cached_key(|level| {
            let (Target::Node(value) | Target::Pattern(value) | Target::Attribute { value, .. }) =
                &level.target;
            // pcs 0.11 orders attributes by their names, and 0.12 by their values.
            let first = if dialect.is_v011() { None } else { Some(value.clone()) };
            (first, level.target.to_string(), level.index)
        });
        for levels in levels.chunk_by(|one, next| one.target == next.target) {
            lines.extend(levels.first().map(|level| head(title, &level.target)));
            let line =
                |level: &Level<'_>| format!("  Level {}{before}{}", level.index, level.devices.join(between));
            lines.extend(levels.iter().map(line));
        }
    }
    lines
}

/// Commands that add the same levels again.
pub fn as_commands(doc: &Document) -> Vec<String> {
    let all = by_type(doc).into_iter().flat_map(|(_, prefix, levels)| {
        levels.into_iter().map(move |Level { id, target, index, devices }| {
            format!("pcs stonith level add --force -- {index} {prefix}{target} {} id={id}", devices.join(" "))
        })
    });
    all.collect()
}

pub(super) fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let format = Format::of(context)?;
    let doc = context.load()?;
    let text = match format {
        Format::Text => lines(&doc, context.options.dialect).join("\n"),
        Format::Json => json_line(&level::config(&doc)),
        Format::Cmd => commands(&as_commands(&doc)),
    };
    if !text.is_empty() {
        context.output(text);
    }
    Ok(())
}
