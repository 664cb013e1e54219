//! How many words commands take. Who gives more means something that would not be done: it is refused before anything is.

/// Level, command, most words behind it. The others look at all their words themselves.
const MOST: &[(&str, &str, usize)] = &[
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
/// The first word that is too many.
pub(crate) fn check(level: Option<&str>, verb: &str, words: &[String]) -> Result<(), String> {
    let level = level.unwrap_or_default();
    let most = MOST.iter().find(|(of, name, _)| *of == level && *name == verb).map(|(.., most)| *most);
    match most.and_then(|most| words.get(most)) {
        Some(more) => Err(format!("bad syntax: {verb} takes no '{more}'")),
        None => Ok(()),
    }
}
