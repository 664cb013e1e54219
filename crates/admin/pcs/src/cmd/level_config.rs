//! Fencing levels as text, as JSON, and as commands.

use admin::export::{Json, commands};
use xml::{Document, Element};

use super::puppet;
use crate::context::Context;
use crate::format::Format;
use crate::report::Outcome;

/// Kinds of targets: title, the attribute that holds the target, the word before it in commands.
const KINDS: &[(&str, &str, &str)] = &[
    ("node", "target", ""),
    ("regexp", "target-pattern", "regexp%"),
    ("attribute", "target-value", "attrib%"),
];

struct Level<'a> {
    element: Element<'a>,
    target: String,
    index: i64,
}

/// Levels of one kind of target, as they are stored.
fn levels<'a>(doc: &'a Document, attribute: &str) -> Vec<Level<'a>> {
    let topology = doc.root_element().path(&["configuration", "fencing-topology"]);
    let all = topology.into_iter().flat_map(|list| list.children_named("fencing-level"));
    all.filter_map(|element| {
        let value = element.attr(attribute)?;
        let target = match element.attr("target-attribute") {
            Some(name) => format!("{name}={value}"),
            None => value.to_string(),
        };
        let index = element.attr("index").and_then(|index| index.parse().ok()).unwrap_or(0);
        Some(Level { element, target, index })
    })
    .collect()
}

fn devices<'a>(level: &Level<'a>) -> impl Iterator<Item = &'a str> {
    level.element.attr("devices").unwrap_or_default().split(',')
}

/// `Target (node): n1` and its levels.
pub fn lines(doc: &Document) -> Vec<String> {
    shown(doc, |title, target| format!("Target ({title}): {target}"), ": ", " ")
}

fn shown(doc: &Document, head: impl Fn(&str, &str) -> String, before: &str, between: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for (title, attribute, _) in KINDS {
        let mut own = levels(doc, attribute);
        own.sort_by_cached_key(|level| {
            (level.element.attr(attribute).unwrap_or_default().to_string(), level.target.clone(), level.index)
        });
        let mut last = None;
        for level in &own {
            if last != Some(&level.target) {
                lines.push(head(title, &level.target));
            }
            last = Some(&level.target);
            let devices: Vec<&str> = devices(level).collect();
            lines.push(format!("  Level {}{before}{}", level.index, devices.join(between)));
        }
    }
    lines
}

/// Commands that add the same levels again.
pub fn as_commands(doc: &Document) -> Vec<String> {
    let kinds = KINDS.iter().flat_map(|(_, attribute, prefix)| {
        levels(doc, attribute).into_iter().map(move |level| {
            let devices = devices(&level).collect::<Vec<_>>().join(" ");
            let id = level.element.attr("id").unwrap_or_default();
            format!(
                "pcs stonith level add --force -- {} {prefix}{} {devices} id={id}",
                level.index, level.target
            )
        })
    });
    kinds.collect()
}

fn json(doc: &Document) -> Json {
    let list = |attribute: &str, names: &[(&str, &str)]| {
        Json::list(levels(doc, attribute).iter().map(|level| {
            let text = |name: &str| Json::from(level.element.attr(name).unwrap_or_default());
            let mut members = vec![("id".to_string(), text("id"))];
            members.extend(names.iter().map(|(member, name)| ((*member).to_string(), text(name))));
            members.push(("index".to_string(), Json::Number(level.index)));
            members.push(("devices".to_string(), Json::list(devices(level).map(Json::from))));
            Json::map(members)
        }))
    };
    Json::map([
        ("target_node", list("target", &[("target", "target")])),
        ("target_regex", list("target-pattern", &[("target_pattern", "target-pattern")])),
        (
            "target_attribute",
            list(
                "target-value",
                &[("target_attribute", "target-attribute"), ("target_value", "target-value")],
            ),
        ),
    ])
}

pub(super) fn config(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let format = Format::of(context)?;
    let doc = context.load()?;
    let text = match format {
        Format::Text if puppet::reads(context) => {
            shown(&doc, |_, target| format!("Target: {target}"), " - ", ",").join("\n")
        }
        Format::Text => lines(&doc).join("\n"),
        Format::Json => json(&doc).to_string(),
        Format::Cmd => commands(&as_commands(&doc)),
    };
    if !text.is_empty() {
        context.output(text);
    }
    Ok(())
}
