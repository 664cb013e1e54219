//! Changes to a configuration. Each function returns a changed copy, so a failure changes nothing. Only [`Additions`]
//! works in place.

mod additions;
mod commands;
mod constraints;
mod define;
mod ids;
mod prepare;
mod remove;
mod retain;

use std::collections::HashSet;
use std::fmt;

use xml::Document;

use crate::parse::{self, Instruction};
use crate::script::{self, Statement};
use crate::{Environment, Error, Key, Kind, Object, objects, select};

pub use additions::Additions;
pub use commands::{add_operation, set};
pub(crate) use define::define;
pub(crate) use prepare::CLUSTER_PROPERTIES;

#[derive(Debug)]
pub struct Changed {
    pub doc: Document,
    pub notices: Vec<Notice>,
}

impl From<Document> for Changed {
    fn from(doc: Document) -> Changed {
        Changed { doc, notices: Vec::new() }
    }
}

/// An effect of a change on an object that the user did not name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// It had no meaning without an object that is gone.
    Deleted { kind: Kind, id: String },
    /// It no longer refers to `from`, but to `to` if that is given.
    Updated { kind: Kind, id: String, from: String, to: Option<String> },
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::Deleted { kind, id } => write!(f, "hanging {kind}:{id} deleted"),
            Notice::Updated { kind, id, from, to: Some(to) } => {
                write!(f, "modified {kind}:{id} from {from} to {to}")
            }
            Notice::Updated { kind, id, from, to: None } => write!(f, "removed {from} from {kind}:{id}"),
        }
    }
}

/// How definitions are combined with the existing objects.
#[derive(Debug, Clone, Copy)]
pub enum Method<'a> {
    /// Objects must be new, except that properties, defaults and node attributes are added to the existing ones.
    Create,
    /// Objects replace those with the same ids. Properties, defaults and the attributes of a node without an id are
    /// added to the existing ones.
    Update,
    /// As [`Method::Update`], and all other objects are deleted.
    Push,
    /// The definitions become the whole configuration. Only nodes remain without being defined.
    Replace,
    /// As [`Method::Update`], but the operational state stays. See [`crate::declared`].
    Declare { prunes: bool },
    /// The definitions replace these objects, and must leave all others alone.
    Edit(&'a HashSet<Key<'a>>),
}

/// Applies one command: a definition, `monitor`, `modgroup`, `rename` or `delete`.
///
/// # Errors
/// If the command is malformed or does not fit the configuration.
pub fn command(doc: &Document, words: &[String], environment: &Environment) -> Result<Changed, Error> {
    execute(doc, parse::parse(&Statement::command(words), environment)?, environment)
}

fn execute(doc: &Document, instruction: Instruction, environment: &Environment) -> Result<Changed, Error> {
    match instruction {
        Instruction::Define(definitions) => define(doc, definitions, Method::Create, environment),
        Instruction::Monitor { resource, operation } => {
            commands::monitor(doc, &resource, &operation).map(Changed::from)
        }
        Instruction::ModifyGroup { group, member, how } => {
            commands::modgroup(doc, &group, &member, &how).map(Changed::from)
        }
        Instruction::Rename { old, new } => commands::rename(doc, &old, &new).map(Changed::from),
        Instruction::Delete(ids) => {
            let all = objects(doc);
            delete(
                doc,
                &ids.iter().map(|id| select::find_all(&all, id)).collect::<Result<Vec<_>, _>>()?.concat(),
            )
        }
    }
}

/// Applies a text. Its definitions may be in any order; other commands are applied after them.
///
/// # Errors
/// The first error, with its line.
pub fn load(
    doc: &Document,
    text: &str,
    method: Method<'_>,
    environment: &Environment,
) -> Result<Changed, Error> {
    let (mut definitions, mut others) = (Vec::new(), Vec::new());
    for statement in script::statements(text)? {
        // The text may have been written as a script for the shell.
        if matches!(statement.words.as_slice(), [word] if ["configure", "commit", "quit", "exit"].contains(&word.as_str()))
        {
            continue;
        }
        match parse::parse(&statement, environment)? {
            Instruction::Define(more) => definitions.extend(more),
            other => others.push((statement.line_of(0), other)),
        }
    }
    let mut changed = define(doc, definitions, method, environment)?;
    for (line, instruction) in others {
        let next = execute(&changed.doc, instruction, environment).map_err(|error| error.at(line))?;
        changed.doc = next.doc;
        changed.notices.extend(next.notices);
    }
    Ok(changed)
}

/// Applies the objects in a CIB, in a section of one, or a single object.
///
/// # Errors
/// If an element is unknown, or an object does not fit the configuration.
pub fn load_xml(
    doc: &Document,
    given: &Document,
    method: Method<'_>,
    environment: &Environment,
) -> Result<Changed, Error> {
    define(doc, parse::definitions_in(given.root_element())?, method, environment)
}

/// Deletes objects. The members of a container remain, and the first one inherits its constraints. Whatever has no meaning
/// without the objects is deleted too: the primitives of a template, empty containers and tags, constraints and permissions.
///
/// # Errors
/// If another object shares a rule or a set with one of them.
pub fn delete(doc: &Document, doomed: &[Object<'_>]) -> Result<Changed, Error> {
    let mut changed = Changed::from(doc.clone());
    let templates: HashSet<&str> =
        doomed.iter().filter(|object| object.kind == Kind::Template).map(|object| object.id()).collect();
    let named: HashSet<Key<'_>> = doomed.iter().map(|object| object.key()).collect();
    let mut all = objects(doc);
    all.retain(|object| {
        let is_named = named.contains(&object.key());
        let is_derived = object.element.attr("template").is_some_and(|template| templates.contains(template));
        if is_derived && !is_named {
            changed.notices.push(Notice::Deleted { kind: object.kind, id: object.id().into() });
        }
        is_named || is_derived
    });
    let heirs = remove::take_out(&mut changed.doc, &all);
    remove::clean_up(doc, &mut changed, &heirs)?;
    Ok(changed)
}
