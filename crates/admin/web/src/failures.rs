//! The failed operations of a resource, as the reason for which an action is refused or has failed.

use snapshot::{Failure, Resource};

use crate::Language;
use crate::graph::subtree;
use crate::language::say;

/// The failures of a resource and its members, each with the id of its resource.
pub(crate) fn all(resource: &Resource) -> impl Iterator<Item = (&str, &Failure)> {
    subtree(resource)
        .into_iter()
        .flat_map(|one| one.failures.iter().map(|failure| (one.id.as_str(), failure)))
}

/// The failure that keeps a resource off this node until a cleanup.
pub(crate) fn barring<'a>(resource: &'a Resource, node: &str) -> Option<(&'a str, &'a Failure)> {
    all(resource).find(|(_, failure)| failure.bars_node && failure.node == node)
}

/// A sentence with the agent's words.
pub(crate) fn describe(l: Language, id: &str, failure: &Failure) -> String {
    let Failure { operation, node, .. } = failure;
    let words = failure.text.trim_end_matches('.');
    say!(
        l,
        "The {operation} operation of {id} failed on {node}: {words}.",
        "La operación {operation} de {id} falló en {node}: {words}."
    )
}
