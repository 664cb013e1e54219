//! Upgrades configurations from older schema series to the current one.
//!
//! Start with [`transform`]. Each step upgrades a document to the next schema series: [`v2`] (ACLs), [`v3`] (old option
//! names), [`v4`] (removed features). The rules follow upstream's transformations upgrade-1.3, upgrade-2.10 and
//! upgrade-3.10.

mod references;
mod survivors;
mod v2;
mod v3;
mod v4;

pub use v4::promotable;

use crate::schema::is_known;
use xml::{Document, NodeId};

/// The target of an upgrade.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Goal {
    /// The 3.x series, used for storage.
    V3,
    /// The 4.x series, used by the scheduler.
    V4,
}

/// Something that an upgrade changed or removed, for the administrator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Note {
    /// The cluster behaves differently because of it.
    Changed(String),
    /// A setting was removed that already had no effect in Pacemaker 2.
    Obsolete(String),
}

/// The major version of a schema name. `None` for `none` and for unknown or missing names.
#[must_use]
pub fn line(schema: Option<&str>) -> Option<u32> {
    let name = schema?;
    if matches!(name, "pacemaker-next" | "transitional-0.6") {
        return Some(0);
    }
    let (major, minor) = name.strip_prefix("pacemaker-")?.split_once('.')?;
    minor.parse::<u32>().ok()?;
    major.parse().ok()
}

/// Whether [`transform`] would make a significant change. Cheap: one pass over the configuration.
#[must_use]
pub fn is_needed(cib: &Document, goal: Goal) -> bool {
    match line(cib.attr(cib.root(), "validate-with")) {
        None => false,
        Some(0..=2) => true,
        Some(3) => goal == Goal::V4 && v4::is_needed(cib),
        Some(_) => false,
    }
}

/// Runs the upgrade steps up to the goal, leaving `validate-with` unchanged. Returns notes for the administrator on what was
/// changed or dropped.
pub fn transform(cib: &mut Document, goal: Goal) -> Vec<Note> {
    let mut notes = Vec::new();
    let Some(from) = line(cib.attr(cib.root(), "validate-with")) else { return notes };
    let Some(configuration) = cib.child(cib.root(), "configuration") else { return notes };
    if from < 2 {
        v2::transform(cib, configuration);
    }
    if from < 3 && v3::is_needed(cib) {
        v3::transform(cib, configuration, &mut notes);
    }
    if from < 4 && goal == Goal::V4 {
        v4::transform(cib, configuration, &mut notes);
    }
    notes
}

/// The document's schema is missing or unknown.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "cannot use the configuration: validate-with='{0}' is not a known schema (pacemaker-1.0 to \
     pacemaker-4.0, none)"
)]
pub struct UnknownSchema(pub String);

/// Upgrades a configuration to the newest schema series for a scheduler run.
///
/// # Errors
/// If `validate-with` is missing or unknown.
pub fn for_decision(cib: &mut Document) -> Result<Vec<Note>, UnknownSchema> {
    let root = cib.root();
    let schema = cib.attr(root, "validate-with").unwrap_or("").to_string();
    if schema == "none" {
        return Ok(Vec::new());
    }
    if !is_known(&schema) || schema == "pacemaker-next" {
        return Err(UnknownSchema(schema));
    }
    if !is_needed(cib, Goal::V4) {
        return Ok(Vec::new());
    }
    let notes = transform(cib, Goal::V4);
    if line(Some(&schema)).is_some_and(|line| line < 3) {
        cib.set_attr(root, "validate-with", base::CURRENT_SCHEMA);
    }
    Ok(notes)
}

/// All elements below a node that have one of these names, in document order.
fn all(cib: &Document, below: NodeId, names: &[&str]) -> Vec<NodeId> {
    let found = cib.element(below).descendants().filter(|e| names.contains(&e.name()));
    found.map(|e| e.id()).collect()
}

/// Name/value pairs directly in these sets of an element.
fn pairs(cib: &Document, of: NodeId, set: &str) -> Vec<NodeId> {
    let sets = cib.child_elements(of).into_iter().filter(|child| cib.name(*child) == set);
    sets.flat_map(|set| cib.child_elements(set)).filter(|pair| cib.name(*pair) == "nvpair").collect()
}

fn text(cib: &Document, node: NodeId, name: &str) -> String {
    cib.attr(node, name).unwrap_or("").to_string()
}

#[cfg(test)]
mod tests;
