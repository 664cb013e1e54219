//! Attributes and utilization of nodes as text, as JSON, and as commands.

use admin::export;
use admin::export::{sets, word};
use cib_model::{nodes, nvset};
use xml::Element;

use super::text_v011;
use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};

/// Shows the sets of this kind: of all nodes or one, all pairs or those of one name.
pub(super) fn show(context: &mut Context<'_>, words: &[String], kind: &str) -> Outcome {
    let format = Format::of(context)?;
    let filter = context.options.value("--name").map(str::to_string);
    if format != Format::Text && (filter.is_some() || !words.is_empty()) {
        return Err(Failure::usage("filtering is not supported with --output-format=cmd|json"));
    }
    let doc = context.load()?;
    let mut shown = nodes::elements(&doc);
    if let Some(wanted) = words.first() {
        shown.retain(|node| node.attr("uname") == Some(wanted));
        if shown.is_empty() {
            return Err(Failure::usage(format!("Unable to find a node: {wanted}")));
        }
    }
    if kind == "utilization" && format == Format::Text && !context.is_v011() {
        admin::node::warn_if_utilization_unused(&mut context.env(), &doc);
    }
    let output = match format {
        Format::Text if context.is_v011() => text_v011::of_nodes(&shown, kind, filter.as_deref()).join("\n"),
        Format::Text => shown
            .into_iter()
            .flat_map(|node| lines(node, kind, filter.as_deref()))
            .collect::<Vec<_>>()
            .join("\n"),
        Format::Json => export::json_line(&admin::node::config(&doc)),
        Format::Cmd => {
            export::commands(&shown.into_iter().filter_map(|node| command(node, kind)).collect::<Vec<_>>())
        }
    };
    if !output.is_empty() {
        context.output(output);
    }
    Ok(())
}

fn lines(node: Element<'_>, kind: &str, only: Option<&str>) -> Vec<String> {
    let title = if kind == "utilization" { "Utilization" } else { "Attributes" };
    let own = sets::first_lines(node, kind, title, only);
    if own.is_empty() {
        return own;
    }
    let mut lines = vec![format!("Node: {}", node.attr("uname").unwrap_or_default())];
    let description = node.attr("description").filter(|text| !text.is_empty());
    lines.extend(description.map(|text| format!("  Description: {text}")));
    lines.extend(own.into_iter().map(|line| format!("  {line}")));
    lines
}

fn command(node: Element<'_>, kind: &str) -> Option<String> {
    let pairs = nvset::in_order(node.child(kind)?);
    let verb = if kind == "utilization" { "utilization" } else { "attribute" };
    let name = word(node.attr("uname").unwrap_or_default());
    (!pairs.is_empty()).then(|| format!("pcs -- node {verb} {name} {}", export::pairs(pairs)))
}
