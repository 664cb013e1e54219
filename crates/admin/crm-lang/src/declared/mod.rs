//! A configuration that is kept in a file: its export, and the configuration that results from applying it.
//!
//! The file describes what the cluster runs. It leaves out the operational state, and refers to secrets by name.

mod inherited;
pub(crate) mod operational;
pub(crate) mod references;
mod unmentioned;

use std::collections::{BTreeSet, HashMap, HashSet};

use cib_model::secrets::Secrets;
use xml::Document;

use crate::change::{self, Method};
use crate::parse::{self, Instruction};
use crate::render::{self, Format};
use crate::{Environment, Error, Key, Kind, Object, compare, objects, script};
use operational::Operational;
use references::Resolver;
pub use references::{Lookup, Reference};
use unmentioned::Unmentioned;

/// The order of resources decides ties in their placement, so it is kept.
const FORMAT: Format = Format { layout: render::Layout::Indented, sorted: false };

#[derive(Debug)]
pub struct Export {
    pub text: String,
    /// The name and the value of each secret.
    pub secrets: Vec<(String, String)>,
}

/// The secrets become references to files in `directory`, or else to variables.
pub fn export(doc: &Document, directory: Option<&str>, environment: &Environment) -> Export {
    let mut view = Operational::of(doc).removed_from(doc);
    let secrets = references::replace_secrets(&mut view, directory);
    let text = render::statements(&view, &objects(&view), environment, FORMAT);
    Export { text: text.as_str().into(), secrets }
}

/// A file to apply.
#[derive(Clone, Copy)]
pub struct Source<'a> {
    pub text: &'a str,
    /// Whether what the text does not define is deleted.
    pub prunes: bool,
    pub lookup: Lookup<'a>,
    pub environment: &'a Environment,
}

impl std::fmt::Debug for Source<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Source").field("prunes", &self.prunes).finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Create,
    Change,
    Delete,
}

impl Action {
    pub fn name(self) -> &'static str {
        match self {
            Action::Create => "create",
            Action::Change => "change",
            Action::Delete => "delete",
        }
    }
}

/// What happens to one object. Two differences are equal only if they have the same old and new definition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    pub action: Action,
    pub kind: Kind,
    pub name: String,
    /// The lines of its statement with `-` and `+`, and without secrets.
    pub text: String,
    forms: [Option<String>; 2],
}

#[derive(Debug)]
pub struct Applied {
    pub doc: Document,
    pub differences: Vec<Difference>,
    /// The line on which each object is defined.
    pub lines: HashMap<String, usize>,
    /// The variables that are not set. Their secrets keep the stored values.
    pub unset: BTreeSet<String>,
    /// What stays although the file does not define it, such as `primitive web`.
    pub staying: Vec<String>,
}

/// The configuration that results from a file.
///
/// # Errors
/// The first mistake, with its line.
pub fn apply(doc: &Document, source: Source<'_>) -> Result<Applied, Error> {
    let mut definitions = Vec::new();
    for statement in script::statements(source.text)? {
        match parse::parse(&statement, source.environment)? {
            Instruction::Define(more) => definitions.extend(more),
            _ => return Err(Error::NotDefinition.at(statement.line_of(0))),
        }
    }
    let is_empty = definitions.is_empty();

    let mut resolver = Resolver::new(doc, source.lookup);
    let mut lines = HashMap::new();
    for definition in &mut definitions {
        resolver.resolve(definition).map_err(|error| error.at(definition.line))?;
        let name = Some(definition.object().name()).filter(|name| !name.is_empty());
        lines.extend(name.or(definition.kind.default_set()).map(str::to_string).zip(definition.line));
    }

    let method = Method::Declare { prunes: source.prunes };
    let mut after = change::define(doc, definitions.clone(), method, source.environment)?.doc;
    inherited::keep_holds(doc, &mut after);
    resolver.mark(&mut after)?;
    let differences = differences([doc, &after], &resolver, source.environment);

    // An empty file more probably results from a failed export than from the wish to delete everything.
    if is_empty && !differences.is_empty() {
        return Err(Error::NothingDefined);
    }
    if !source.prunes
        && let Some(deleted) = differences.iter().find(|it| it.action == Action::Delete)
    {
        return Err(Error::NeedsPrune(deleted.name.clone()));
    }

    let unmentioned = Unmentioned::new(doc, &after, &definitions);
    unmentioned.check()?;
    let staying = unmentioned.staying();
    Ok(Applied { doc: after, differences, lines, staying, unset: resolver.into_unset() })
}

fn differences(docs: [&Document; 2], resolver: &Resolver<'_>, environment: &Environment) -> Vec<Difference> {
    let [before, after] = docs;
    let mut affected = compare::changed(before, after);
    affected.extend(compare::removed(before, after));
    let mut keys = HashSet::new();
    affected.retain(|object| keys.insert(object.key()));
    if affected.is_empty() {
        return Vec::new();
    }

    let secrets = Secrets::of(before);
    let sides = docs.map(|doc| describe(doc, &resolver.masked(doc, &secrets), &keys, environment));

    let difference = |object: Object<'_>| {
        let both = [0, 1].map(|side| sides[side].get(&object.key()));
        let action = match both {
            [None, _] => Action::Create,
            [_, None] => Action::Delete,
            _ => Action::Change,
        };
        let [old, new] = both.map(|side| side.map_or("", |it| it.statement.as_str()));
        Difference {
            action,
            kind: object.kind,
            name: object.name().into(),
            text: if old == new { "  (a secret or an inner id changes)".into() } else { marked(old, new) },
            forms: both.map(|side| side.map(|it| it.form.clone())),
        }
    };
    affected.into_iter().map(difference).collect()
}

fn marked(old: &str, new: &str) -> String {
    // A clause does not change by becoming the last one.
    let [old, new] = [old, new].map(|text| text.replace(" \\\n", "\n"));
    base::diff::unified(&old, &new, old.len())
        .lines()
        .filter(|line| !line.starts_with("@@"))
        .collect::<Vec<_>>()
        .join("\n")
}

struct Description {
    statement: String,
    form: String,
}

/// Describes the objects with these keys. `masked` is a copy of `doc` without secrets.
fn describe<'d>(
    doc: &'d Document,
    masked: &Document,
    keys: &HashSet<Key<'d>>,
    environment: &Environment,
) -> HashMap<Key<'d>, Description> {
    let pairs = objects(doc).into_iter().zip(objects(masked));
    let (chosen, shown): (Vec<_>, Vec<_>) = pairs.filter(|(object, _)| keys.contains(&object.key())).unzip();

    let mut all = HashMap::new();
    for (object, statement) in chosen.into_iter().zip(render::each(masked, &shown, environment)) {
        all.insert(object.key(), Description { statement, form: compare::form(object.element, &|_| false) });
    }
    all
}
