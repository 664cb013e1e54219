//! Applies a patch atomically: on error, the document is unchanged.

use super::{resolve, resolve_any};
use crate::{Document, Element, NodeId};

/// Why a patch does not apply. The document is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PatchError {
    #[error("the patch changes {0}, which does not exist here")]
    NoSuchPlace(String),
    #[error("the patch is malformed: {0}")]
    Malformed(String),
}

enum Placed<'p> {
    /// Also used for comments.
    Create {
        parent: NodeId,
        patch: &'p Document,
        content: NodeId,
    },
    Move {
        node: NodeId,
        parent: NodeId,
    },
}

/// Applies a `<diff format="2">` as upstream does: deletions and attribute changes in order, then creations and moves by
/// ascending position.
///
/// # Errors
/// [`PatchError`] if a path does not exist or the patch is malformed.
pub fn apply(doc: &mut Document, patch: Element<'_>) -> Result<(), PatchError> {
    let mut work = doc.clone();
    apply_in_place(&mut work, patch)?;
    *doc = work;
    Ok(())
}

/// As [`apply`], without a copy. On error the document is left partly modified and must be discarded.
///
/// # Errors
/// As [`apply`].
pub fn apply_in_place(doc: &mut Document, patch: Element<'_>) -> Result<(), PatchError> {
    let mut placed: Vec<(usize, Placed<'_>)> = Vec::new();
    for change in patch.children_named("change") {
        let operation = change.attr("operation").unwrap_or("");
        let path = change.attr("path").ok_or_else(|| PatchError::Malformed("a change has no path".into()))?;
        let node = match operation {
            "delete" => resolve_any(doc, path, position(change).ok()),
            "move" => resolve_any(doc, path, None),
            _ => resolve(doc, path),
        };
        let found = node.ok_or_else(|| PatchError::NoSuchPlace(path.to_string()));
        match operation {
            "delete" => {
                if let Some(node) = node {
                    doc.remove(node);
                }
            }
            "modify" => modify(doc, found?, change)?,
            "create" => {
                let patch = change.document();
                let content = patch.first_child(change.id());
                let content = content
                    .ok_or_else(|| PatchError::Malformed("a create operation has no content".into()))?;
                placed.push((position(change)?, Placed::Create { parent: found?, patch, content }));
            }
            "move" => {
                let node = found?;
                let parent = doc
                    .parent(node)
                    .ok_or_else(|| PatchError::Malformed("the root element cannot be moved".into()))?;
                placed.push((position(change)?, Placed::Move { node, parent }));
            }
            other => return Err(PatchError::Malformed(format!("unknown operation '{other}'"))),
        }
    }
    place(doc, placed);
    Ok(())
}

fn position(change: Element<'_>) -> Result<usize, PatchError> {
    let text = change.attr("position").unwrap_or("");
    text.parse().map_err(|_| PatchError::Malformed(format!("'{text}' is not a valid position")))
}

fn modify(doc: &mut Document, node: NodeId, change: Element<'_>) -> Result<(), PatchError> {
    let result = change.child("change-result").and_then(|result| result.children().next());
    let result = result.ok_or_else(|| PatchError::Malformed("a modify operation has no result".into()))?;
    doc.clear_attrs(node);
    for (name, value) in result.attrs() {
        doc.set_attr(node, name, value);
    }
    Ok(())
}

fn place(doc: &mut Document, mut placed: Vec<(usize, Placed<'_>)>) {
    placed.sort_by_key(|(position, _)| *position);
    // Nodes that are about to move must not count as siblings while others are being positioned.
    for (_, entry) in &placed {
        if let Placed::Move { node, .. } = entry {
            doc.unlink(*node);
        }
    }
    for (position, entry) in placed {
        let (node, parent) = match entry {
            Placed::Create { parent, patch, content } => (doc.import(parent, patch, content), parent),
            Placed::Move { node, parent } => (node, parent),
        };
        doc.unlink(node);
        let before = doc.child_at(parent, position);
        doc.move_to(node, parent, before);
    }
}
