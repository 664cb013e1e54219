//! `pcs resource config` and `pcs stonith config`: resources with all their options, as text, as JSON, and as commands.

mod cmd;
mod parts;
mod text;

use std::collections::HashSet;

use admin::report::quoted_list;
use admin::resource::config::{Configured, with_promotable};
use admin::resource::{bundle, secrets};
use base::nearest;
use cib_model::find;
use cib_model::resource::{Kind, Resource};
use xml::Document;

use crate::context::Context;
use crate::dialect::Dialect;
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

/// The resources to show, in the order of the output.
struct Forest<'a> {
    /// Those that get an entry of their own in the text.
    roots: Vec<Resource<'a>>,
    /// The roots and everything in them, each once.
    resources: Vec<Resource<'a>>,
}

impl<'a> Forest<'a> {
    /// The fence devices or the other resources that have these ids, or all of them if there are no ids.
    fn of(doc: &'a Document, stonith: bool, ids: &[String]) -> Forest<'a> {
        let mut resources = Vec::from_iter(Resource::all(doc));
        if ids.is_empty() {
            resources.sort_by_key(|one| (rank(one.kind()), one.is_legacy_master()));
        } else {
            resources.sort_by_key(|one| (rank(one.kind()), one.id()));
        }

        // A fence device inside another resource belongs to both listings.
        let is_eligible = |one: &Resource<'_>| {
            if stonith { one.is_fence_device() } else { !one.outermost().is_fence_device() }
        };
        let is_wanted = |one: &Resource<'_>| match ids {
            [] => stonith || one.parent().is_none(),
            _ => ids.iter().any(|id| id == one.id()),
        };
        let roots = Vec::from_iter(resources.iter().copied().filter(is_eligible).filter(is_wanted));

        let covered: HashSet<_> = roots.iter().flat_map(|root| root.subtree()).map(Resource::node).collect();
        resources.retain(|one| covered.contains(&one.node()));
        Forest { roots, resources }
    }
}

fn rank(kind: Kind) -> u8 {
    match kind {
        Kind::Primitive => 0,
        Kind::Group => 1,
        Kind::Clone => 2,
        Kind::Bundle => 3,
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
    let Forest { roots, resources } = Forest::of(doc, stonith, words);
    if !words.is_empty() {
        let what = if stonith { "stonith device" } else { "resource" };
        let ids = find::resource_ids(doc);
        for missing in words.iter().filter(|id| roots.iter().all(|root| root.id() != id.as_str())) {
            context.warn(format!("Unable to find {what} '{missing}'"));
            if let Some(near) = nearest(missing, ids.iter().map(String::as_str)) {
                context.hint(format!("did you mean '{near}'?"));
            }
        }
        if roots.is_empty() {
            return Err(Failure::Error(format!("No {what} found")));
        }
    }
    if format != Format::Cmd {
        resources
            .iter()
            .filter(|one| one.is(Kind::Bundle))
            .filter_map(|bundle| bundle::unsupported(bundle.element()))
            .for_each(|warning| context.env().warn(warning));
    }
    if format != Format::Json {
        mention_hidden_sets(context, &resources);
    }
    Ok(match format {
        Format::Text => text::lines(&roots, context.options.dialect).join("\n"),
        Format::Json => admin::export::json_line(&Configured::from_iter(resources)),
        Format::Cmd => cmd::script(context, &resources, stonith),
    })
}

/// Kinds of sets that a resource may have, with their titles.
const SETS: [(&str, &str); 3] = [
    ("instance_attributes", "Attributes"),
    ("meta_attributes", "Meta Attributes"),
    ("utilization", "Utilization"),
];

/// The text and command formats show only the first set of each kind, although the cluster uses the others too.
fn mention_hidden_sets(context: &mut Context<'_>, resources: &[Resource<'_>]) {
    let sets = resources.iter().flat_map(|resource| {
        SETS.iter().flat_map(|(kind, _)| resource.element().children_named(kind).skip(1))
    });
    let ids: Vec<&str> = sets.filter_map(|set| set.attr("id")).collect();
    if !ids.is_empty() {
        context.hint(format!("try: --output-format=json, which also has the sets {}", quoted_list(ids)));
    }
}

/// The lines for all resources, as part of `pcs config`.
pub fn config_lines(doc: &Document, stonith: bool, dialect: Dialect) -> Vec<String> {
    text::lines(&Forest::of(&with_promotable(doc), stonith, &[]).roots, dialect)
}
