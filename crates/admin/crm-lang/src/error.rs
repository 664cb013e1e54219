//! Why a text cannot be read, or a change cannot be made.

use std::fmt;

use crate::Kind;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("line {line}: {error}")]
    AtLine { line: usize, error: Box<Error> },
    #[error(
        "the text is not UTF-8 (byte 0x{byte:02X}); convert it, for example with 'iconv -f latin1 -t utf-8'"
    )]
    Encoding { byte: u8 },
    #[error("the file may contain only definitions, because a command cannot be applied twice")]
    NotDefinition,
    #[error("a set with a rule or score needs an id, as in 'rsc_defaults night: rule ...'")]
    AnonymousSet,
    #[error("the file defines nothing; to delete the whole configuration, use 'crm configure erase'")]
    NothingDefined,
    #[error("this change would delete {0}, which requires --prune")]
    NeedsPrune(String),
    #[error(
        "{member} would stay and run outside {container}, although the file does not define it; define it to keep it, or \
         delete it with --prune"
    )]
    Stranded { member: String, container: String },
    #[error(
        "{new} would run beside {old}, which may control the same service and which the file does not define; a rename requires \
         --prune. To keep both, define both"
    )]
    Duplicate { new: String, old: String },
    #[error(
        "{0} names a resource that joins a new group or clone; define that constraint in the file, or delete it first"
    )]
    Redirected(String),
    #[error(
        "{constraint} would not apply to {resource} after this change; define that constraint in the file as it should be, or \
         wait until the ban or move has been cleared"
    )]
    LostBan { constraint: String, resource: String },
    #[error("cannot use {reference}: {reason}")]
    Secret { reference: String, reason: String },
    #[error("the text contains the control character U+{:04X}; save it as plain UTF-8 text", u32::from(*.0))]
    ControlCharacter(char),
    #[error("the quote ({quote}) in '{word}' is not closed")]
    OpenQuote { quote: char, word: String },
    #[error("nothing follows the backslash in '{0}'")]
    TrailingBackslash(String),
    #[error("here-documents (<<) are not supported; write the text in quotes")]
    HereDocument,
    #[error("{word}: no such kind of object{}", did_you_mean(*.near))]
    UnknownKeyword { word: String, near: Option<&'static str> },
    #[error(transparent)]
    Syntax(#[from] SyntaxError),
    #[error("the XML is not well-formed: {0}")]
    Xml(#[from] xml::XmlError),
    #[error("<{0}> is not an object of the configuration")]
    UnknownElement(String),
    #[error("<{0}> has no id")]
    MissingId(String),
    #[error(
        "'{0}' is not a valid id: it must start with a letter or '_', and contain only letters, digits, '_', '-' and '.'"
    )]
    InvalidId(String),
    #[error("object {id} does not exist{}", did_you_mean(.near.as_deref()))]
    NotFound { id: String, near: Option<String> },
    #[error("{0} is already in use; to change an existing object, use 'edit' or 'load update'")]
    IdInUse(String),
    #[error("{0} is defined twice")]
    DefinedTwice(String),
    #[error("{0} already exists, and is not among the objects being edited")]
    NotSelected(String),
    #[error("{id} is of type {actual}, but {expected} is needed")]
    WrongKind { id: String, actual: Kind, expected: &'static str },
    #[error("{id} already exists with type {actual}, not {new}; delete it first")]
    KindChanged { id: String, actual: Kind, new: Kind },
    #[error("{member} is already a member of {container}")]
    AlreadyMember { member: String, container: String },
    #[error("{member} is not a member of {group}")]
    NotMember { member: String, group: String },
    #[error("{member} is the only member of {group}; delete the group instead")]
    LastMember { member: String, group: String },
    #[error("{constraint} needs at least two resources, or a tag or template, but names only {resource}")]
    LoneResource { constraint: String, resource: String },
    #[error("{id} cannot be removed, because {user} refers to it")]
    StillReferenced { id: String, user: String },
    #[error("{object} has no <{element}> to refer to")]
    NothingToReference { object: String, element: String },
    #[error("node {id} is called {actual} in this cluster, not {given}")]
    NodeIdInUse { id: String, actual: String, given: String },
    #[error("{0} cannot be renamed")]
    CannotRename(String),
    #[error("{resource} already has a {name} operation with interval {interval}")]
    DuplicateOperation { resource: String, name: String, interval: String },
    #[error("'{0}' is not a valid path; use <id>.<name>, or <id>.<operation>[.<interval>].<name>")]
    InvalidPath(String),
    #[error("{0} is not set; 'set' changes existing values only")]
    NotSet(String),
    #[error("{path} matches {count} values; add the operation's interval, or use 'edit'")]
    AmbiguousPath { path: String, count: usize },
    #[error(
        "{object}: the value of {name} is the placeholder that 'configure show' prints for a secret; enter the real value, \
         or export the configuration with 'crm configure save FILE'"
    )]
    Placeholder { object: String, name: String },
}

impl Error {
    /// Adds the line number, if the statement came from a text.
    pub(crate) fn at(self, line: Option<usize>) -> Error {
        match line {
            Some(line) if !matches!(self, Error::AtLine { .. }) => {
                Error::AtLine { line, error: Box::new(self) }
            }
            _ => self,
        }
    }

    pub(crate) fn not_found<'a>(id: &str, known: impl IntoIterator<Item = &'a str>) -> Error {
        Error::NotFound { id: id.into(), near: base::nearest(id, known).map(str::to_string) }
    }
}

fn did_you_mean(near: Option<&str>) -> String {
    near.map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
}

/// A statement that does not follow the grammar.
#[derive(Debug, thiserror::Error)]
pub struct SyntaxError {
    pub command: String,
    /// The offending word, without the value of a secret; `None` if the statement ends too early.
    pub word: Option<String>,
    /// The position of the word in the statement.
    pub index: usize,
    pub problem: Problem,
}

impl fmt::Display for SyntaxError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SyntaxError { command, problem, .. } = self;
        match &self.word {
            Some(word) => write!(f, "syntax in {command} at '{word}': {problem}"),
            None => write!(f, "syntax in {command} at the end of the line: {problem}"),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("expected {0}")]
    Expected(&'static str),
    #[error("expected one of {}", .0.join(", "))]
    OneOf(&'static [&'static str]),
    #[error("this word is not expected here")]
    Unexpected,
    #[error("a comment must be on a line of its own, before the object")]
    Comment,
    #[error("an id must start with a letter or '_', and contain only letters, digits, '_', '-' and '.'")]
    InvalidId,
    #[error(
        "a value is required, as in <name>=<value>; 'get_property' and 'show' print values, and 'edit' removes them"
    )]
    NoValue,
    #[error("it is given twice")]
    Repeated,
    #[error("a rule cannot mix 'and' with 'or'; nested rules can be written with 'xml'")]
    MixedOperators,
    #[error("a resource set cannot be empty")]
    EmptySet,
    #[error(
        "an operation has no such option (did you mean '{0}'?); to pass it to the agent, put it after op_params"
    )]
    MisspeltOption(&'static str),
    #[error("users have no rules of their own any more; create a role, and assign it with acl_target")]
    UserRule,
}
