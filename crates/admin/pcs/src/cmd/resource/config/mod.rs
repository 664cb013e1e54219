//! `pcs resource config` and `pcs stonith config`: resources with all their options, as text, as JSON, and as commands.

mod cmd;
mod json;
mod parts;
mod text;

use std::collections::BTreeSet;

use admin::model::bundles;
use admin::report::quoted_list;
use base::nearest;
use cib_model::find;
use xml::{Document, Element};

use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};

/// The configuration that is to be shown: with the values of secrets, if asked for.
///
/// # Errors
/// When this node does not have such a value.
pub fn shown(context: &mut Context<'_>) -> Result<Document, Failure> {
    let mut doc = context.load()?;
    if context.options.has("--show-secrets") {
        if Format::of(context)? != Format::Text {
            return Err(Failure::usage("using '--show-secrets' is supported only with --output-format=text"));
        }
        for (resource, name) in admin::model::secrets::reveal(&mut doc) {
            context.warn(format!("Unable to get secret '{name}' for resource '{resource}'"));
        }
    }
    Ok(doc)
}

pub(super) fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let format = Format::of(context)?;
    let doc = shown(context)?;
    let text = show(context, &doc, words, false, format)?;
    if !text.is_empty() {
        context.output(text);
    }
    Ok(())
}

/// What `<master>` says by its name is shown as a clone says it: by an option, which has no id.
fn with_promotable(doc: &Document) -> Document {
    let mut shown = doc.clone();
    for master in find::all(doc).into_iter().filter(|resource| resource.name() == "master").map(Element::id) {
        let set = shown.child(master, "meta_attributes");
        let set = set.unwrap_or_else(|| shown.append_with(master, "meta_attributes", &[("id", "")]));
        shown.append_with(set, "nvpair", &[("id", ""), ("name", "promotable"), ("value", "true")]);
    }
    shown
}

/// Resources by kind.
struct Chosen<'a> {
    primitives: Vec<Element<'a>>,
    groups: Vec<Element<'a>>,
    clones: Vec<Element<'a>>,
    bundles: Vec<Element<'a>>,
    /// Only these are listed by themselves; all that are in nothing else when it is empty.
    named: Vec<&'a str>,
    /// Fence devices, wherever they are.
    are_devices: bool,
}

fn id(element: Element<'_>) -> &str {
    element.attr("id").unwrap_or_default()
}

fn is_inner(element: Element<'_>) -> bool {
    element.parent().is_some_and(|parent| find::is_resource(parent.name()))
}

/// The resource that a clone or a bundle holds, or the resources of a group.
fn members(element: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    element.children().filter(|inner| find::is_resource(inner.name()))
}

impl<'a> Chosen<'a> {
    fn all(doc: &'a Document, stonith: bool) -> Chosen<'a> {
        let all = find::all(doc);
        let of = |names: &[&str]| -> Vec<Element<'a>> {
            all.iter().copied().filter(|e| names.contains(&e.name()) && !stonith).collect()
        };
        let is_shown = |e: &Element<'a>| {
            e.name() == "primitive" && (find::is_stonith(*e) == stonith || (!stonith && is_inner(*e)))
        };
        Chosen {
            primitives: all.iter().copied().filter(is_shown).collect(),
            groups: of(&["group"]),
            clones: [of(&["clone"]), of(&["master"])].concat(),
            bundles: of(&["bundle"]),
            named: Vec::new(),
            are_devices: stonith,
        }
    }

    fn lists(&mut self) -> [&mut Vec<Element<'a>>; 4] {
        [&mut self.primitives, &mut self.groups, &mut self.clones, &mut self.bundles]
    }

    /// Keeps the named resources and what is in them; says which names fit nothing.
    fn keep(&mut self, words: &'a [String]) -> Vec<&'a str> {
        let mut missing = Vec::new();
        let mut kept = BTreeSet::new();
        for word in words {
            let found =
                self.lists().into_iter().flat_map(|list| list.iter()).copied().find(|e| id(*e) == word);
            match found {
                Some(found) => {
                    self.named.push(word);
                    kept.extend(found.descendants().filter(|e| find::is_resource(e.name())).map(id));
                }
                None => missing.push(word.as_str()),
            }
        }
        for list in self.lists() {
            list.retain(|element| kept.contains(id(*element)));
            list.sort_by_key(|element| id(*element));
        }
        missing
    }

    fn is_listed(&self, element: Element<'_>) -> bool {
        if self.named.is_empty() {
            self.are_devices || !is_inner(element)
        } else {
            self.named.contains(&id(element))
        }
    }
}

/// Resources (or, with `stonith`, fence devices) with all their options.
///
/// # Errors
/// When none of the named ones exists.
pub fn show(
    context: &mut Context<'_>,
    doc: &Document,
    words: &[String],
    stonith: bool,
    format: Format,
) -> Result<String, Failure> {
    let doc = &with_promotable(doc);
    let mut chosen = Chosen::all(doc, stonith);
    if !words.is_empty() {
        let what = if stonith { "stonith device" } else { "resource" };
        let ids = find::resource_ids(doc);
        for missing in chosen.keep(words) {
            context.warn(format!("Unable to find {what} '{missing}'"));
            if let Some(near) = nearest(missing, ids.iter().map(String::as_str)) {
                context.info(format!("Hint: did you mean '{near}'?"));
            }
        }
        if chosen.named.is_empty() {
            return Err(Failure::Error(format!("No {what} found")));
        }
    }
    if format != Format::Cmd {
        chosen
            .bundles
            .iter()
            .filter_map(|bundle| bundles::unsupported(*bundle))
            .for_each(|text| context.warn(text));
    }
    if format != Format::Json {
        name_further_sets(context, &mut chosen);
    }
    Ok(match format {
        Format::Text => text::lines(&chosen).join("\n"),
        Format::Json => json::all(&chosen).to_string(),
        Format::Cmd => cmd::all(context, &chosen),
    })
}

/// Kinds of sets that a resource may have, with their titles.
const SETS: [(&str, &str); 3] = [
    ("instance_attributes", "Attributes"),
    ("meta_attributes", "Meta Attributes"),
    ("utilization", "Utilization"),
];

/// Text and commands have the first set of each kind only; the others count in the cluster all the same.
fn name_further_sets(context: &mut Context<'_>, chosen: &mut Chosen<'_>) {
    let resources = chosen.lists().into_iter().flat_map(|list| list.iter());
    let sets = resources
        .flat_map(|resource| SETS.iter().flat_map(|(kind, _)| resource.children_named(kind).skip(1)));
    let ids: Vec<&str> = sets.filter_map(|set| set.attr("id")).collect();
    if !ids.is_empty() {
        context
            .info(format!("Hint: try: --output-format=json, which also has the sets {}", quoted_list(ids)));
    }
}

/// All resources as lines of a longer display.
pub fn config_lines(doc: &Document, stonith: bool) -> Vec<String> {
    text::lines(&Chosen::all(&with_promotable(doc), stonith))
}
