//! The maximum number of arguments of each command. An extra argument would be ignored, so the command is refused instead.

use crate::Error;

/// Level, command and maximum. Commands that are not listed check their own arguments.
const MAX_ARGUMENTS: &[(&str, &str, usize)] = &[
    ("", "verify", 0),
    ("configure", "commit", 1),
    ("configure", "verify", 0),
    ("configure", "refresh", 0),
    ("configure", "save", 2),
    ("resource", "promote", 1),
    ("resource", "demote", 1),
    ("resource", "manage", 1),
    ("resource", "unmanage", 1),
    ("resource", "maintenance", 2),
    ("resource", "constraints", 1),
    ("resource", "clear", 2),
    ("resource", "unmove", 2),
    ("resource", "unmigrate", 2),
    ("resource", "unban", 2),
    ("resource", "wait", 0),
    ("resource", "operations", 2),
    ("resource", "scores", 0),
    ("node", "maintenance", 1),
    ("node", "ready", 1),
    ("node", "show", 1),
    ("node", "list", 1),
    ("node", "status", 1),
    ("cluster", "status", 0),
    ("cluster", "restart", 0),
    ("ra", "classes", 0),
    ("ra", "providers", 1),
    ("ra", "info", 1),
    ("ra", "meta", 1),
    ("ra", "list", 2),
    ("cib", "list", 0),
    ("cib", "diff", 0),
    ("corosync", "status", 0),
    ("corosync", "show", 0),
    ("corosync", "reload", 0),
    ("cluster", "wait_for_startup", 1),
];

/// # Errors
/// If there are too many arguments. The error names the first extra one.
pub(crate) fn check(level: Option<&str>, verb: &str, words: &[String]) -> Result<(), Error> {
    let level = level.unwrap_or_default();
    let most =
        MAX_ARGUMENTS.iter().find(|(of, name, _)| *of == level && *name == verb).map(|(.., most)| *most);
    match most.and_then(|most| words.get(most)) {
        Some(more) => Err(Error::syntax(format!("{verb} takes no '{more}'"))),
        None => Ok(()),
    }
}
