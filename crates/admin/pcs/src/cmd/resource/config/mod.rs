//! `pcs resource config` and `pcs stonith config`: resources with all their options, as text, as JSON, and as commands.

mod cmd;
mod parts;
mod text;

use std::collections::BTreeSet;

use admin::report::quoted_list;
use admin::resource::config::{Configured, with_promotable};
use admin::resource::{bundle, secrets};
use base::nearest;
use cib_model::find;
use cib_model::resource::{Kind, Resource};
use xml::Document;

use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};

/// The CIB to display, with the values of secrets if `--show-secrets` is given.
///
/// # Errors
/// If the CIB cannot be read, or secrets are requested in another format than text.
pub fn shown(context: &mut Context<'_>) -> Result<Document, Failure> {
    let mut doc = context.load()?;
    if context.options.has("--show-secrets") {
        if Format::of(context)? != Format::Text {
            return Err(Failure::usage("using '--show-secrets' is supported only with --output-format=text"));
        }
        secrets::reveal(&mut doc).into_iter().for_each(|missing| context.env().warn(missing));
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

/// The selected resources, by kind.
struct Selection<'a> {
    primitives: Vec<Resource<'a>>,
    groups: Vec<Resource<'a>>,
    clones: Vec<Resource<'a>>,
    bundles: Vec<Resource<'a>>,
    /// The resources that are listed at the top level; if empty, all that have no parent.
    named: Vec<&'a str>,
    /// Whether fence devices are shown, wherever they are, instead of other resources.
    are_devices: bool,
}

impl<'a> Selection<'a> {
    fn all(doc: &'a Document, devices: bool) -> Selection<'a> {
        let is_shown =
            |one: &Resource<'a>| one.is_fence_device() == devices || (!devices && one.parent().is_some());
        let of = |kind| Vec::from_iter(Resource::all(doc).filter(|one| one.is(kind)).filter(is_shown));
        let mut clones = of(Kind::Clone);
        clones.sort_by_key(|clone| clone.is_legacy_master());
        Selection {
            primitives: of(Kind::Primitive),
            groups: of(Kind::Group),
            clones,
            bundles: of(Kind::Bundle),
            named: Vec::new(),
            are_devices: devices,
        }
    }

    fn lists(&mut self) -> [&mut Vec<Resource<'a>>; 4] {
        [&mut self.primitives, &mut self.groups, &mut self.clones, &mut self.bundles]
    }

    /// Keeps the named resources and their members. Returns the names that match nothing.
    fn keep(&mut self, words: &'a [String]) -> Vec<&'a str> {
        let mut missing = Vec::new();
        let mut kept = BTreeSet::new();
        for word in words {
            let found =
                self.lists().into_iter().flat_map(|list| list.iter()).copied().find(|e| e.id() == word);
            match found {
                Some(found) => {
                    self.named.push(word);
                    kept.extend(found.subtree().map(Resource::id));
                }
                None => missing.push(word.as_str()),
            }
        }
        for list in self.lists() {
            list.retain(|resource| kept.contains(resource.id()));
            list.sort_by_key(|resource| resource.id());
        }
        missing
    }

    fn is_listed(&self, resource: Resource<'_>) -> bool {
        if self.named.is_empty() {
            self.are_devices || resource.parent().is_none()
        } else {
            self.named.contains(&resource.id())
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
    let mut chosen = Selection::all(doc, stonith);
    if !words.is_empty() {
        let what = if stonith { "stonith device" } else { "resource" };
        let ids = find::resource_ids(doc);
        for missing in chosen.keep(words) {
            context.warn(format!("Unable to find {what} '{missing}'"));
            if let Some(near) = nearest(missing, ids.iter().map(String::as_str)) {
                context.hint(format!("did you mean '{near}'?"));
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
            .filter_map(|bundle| bundle::unsupported(bundle.element()))
            .for_each(|warning| context.env().warn(warning));
    }
    if format != Format::Json {
        mention_hidden_sets(context, &mut chosen);
    }
    Ok(match format {
        Format::Text => text::lines(&chosen).join("\n"),
        Format::Json => admin::export::json_line(&Configured::from_iter(
            chosen.lists().into_iter().flat_map(|list| list.iter().copied()),
        )),
        Format::Cmd => cmd::all(context, &chosen),
    })
}

/// Kinds of sets that a resource may have, with their titles.
const SETS: [(&str, &str); 3] = [
    ("instance_attributes", "Attributes"),
    ("meta_attributes", "Meta Attributes"),
    ("utilization", "Utilization"),
];

/// The text and command formats show only the first set of each kind, although the cluster uses the others too.
fn mention_hidden_sets(context: &mut Context<'_>, chosen: &mut Selection<'_>) {
    let resources = chosen.lists().into_iter().flat_map(|list| list.iter());
    let sets = resources.flat_map(|resource| {
        SETS.iter().flat_map(|(kind, _)| resource.element().children_named(kind).skip(1))
    });
    let ids: Vec<&str> = sets.filter_map(|set| set.attr("id")).collect();
    if !ids.is_empty() {
        context.hint(format!("try: --output-format=json, which also has the sets {}", quoted_list(ids)));
    }
}

/// The lines for all resources, as part of `pcs config`.
pub fn config_lines(doc: &Document, stonith: bool) -> Vec<String> {
    text::lines(&Selection::all(&with_promotable(doc), stonith))
}
