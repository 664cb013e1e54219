//! The resource sets of a constraint. The words are parsed into bracket groups, and each group gives one set or several.

use xml::Document;

use super::constraints::{EXPLICIT_SET, Grammar, member};
use super::words::{Parsed, Words};
use crate::Problem;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Bracket {
    Round,
    Square,
}

/// The words between two brackets, or a run of words outside of brackets.
#[derive(Default)]
struct Group<'w> {
    bracket: Option<Bracket>,
    items: Vec<Item<'w>>,
}

enum Item<'w> {
    /// A resource, with its role or action.
    Resource(&'w str, Option<&'static str>),
    Sequential(bool),
    RequireAll(bool),
}

struct ResourceSet<'w> {
    resources: Vec<&'w str>,
    /// The role or action of all its resources.
    suffix: Option<&'static str>,
    sequential: bool,
    require_all: bool,
}

/// Parses the next `count` words, and appends their sets to the constraint.
pub(super) fn append(words: &mut Words<'_>, count: usize, grammar: &Grammar, xml: &mut Document) -> Parsed {
    for set in groups(words, count, grammar)?.iter().flat_map(sets) {
        let element = xml.append_with(xml.root(), "resource_set", &[]);
        if !set.require_all {
            xml.set_attr(element, "require-all", "false");
        }
        if !set.sequential {
            xml.set_attr(element, "sequential", "false");
        }
        if let Some(suffix) = set.suffix {
            xml.set_attr(element, grammar.suffix.0, suffix);
        }

        for id in set.resources {
            xml.append_with(element, "resource_ref", &[("id", id)]);
        }
    }
    Ok(())
}

fn groups<'w>(words: &mut Words<'w>, count: usize, grammar: &Grammar) -> Parsed<Vec<Group<'w>>> {
    let mut finished = Vec::new();
    let mut group = Group::default();
    for _ in 0..count {
        let word = words.any("a resource")?;
        let (opening, text, closing) = split_brackets(word);

        if opening.is_some() {
            if group.bracket.is_some() {
                let problem = Problem::Expected("a closing bracket, because sets cannot be nested");
                return Err(words.error_in_previous(problem));
            }
            finished.push(group);
            group = Group { bracket: opening, items: Vec::new() };
        }

        let is_only_brackets = text.is_empty() && !word.is_empty();
        if !is_only_brackets && text != EXPLICIT_SET {
            group.items.push(item(words, text, grammar)?);
        }

        if closing.is_some() {
            if closing != group.bracket {
                return Err(words.error_in_previous(Problem::Unexpected));
            }
            if !group.items.iter().any(|item| matches!(item, Item::Resource(..))) {
                return Err(words.error_in_previous(Problem::EmptySet));
            }
            finished.push(group);
            group = Group::default();
        }
    }

    match group.bracket {
        Some(Bracket::Round) => return Err(words.error(Problem::Expected("')'"))),
        Some(Bracket::Square) => return Err(words.error(Problem::Expected("']'"))),
        None => finished.push(group),
    }
    Ok(finished)
}

/// Splits a word into its opening bracket, its text and its closing bracket, because brackets need no spaces.
fn split_brackets(word: &str) -> (Option<Bracket>, &str, Option<Bracket>) {
    let (opening, rest) = match word.split_at_checked(1) {
        Some(("(", rest)) => (Some(Bracket::Round), rest),
        Some(("[", rest)) => (Some(Bracket::Square), rest),
        _ => (None, word),
    };
    match rest.split_at_checked(rest.len().saturating_sub(1)) {
        Some((text, ")")) => (opening, text, Some(Bracket::Round)),
        Some((text, "]")) => (opening, text, Some(Bracket::Square)),
        _ => (opening, rest, None),
    }
}

/// Parses a text that is part of the previous word.
fn item<'w>(words: &Words<'w>, text: &'w str, grammar: &Grammar) -> Parsed<Item<'w>> {
    match text.split_once('=') {
        Some(("sequential", value)) => words.valid_boolean(value).map(Item::Sequential),
        Some(("require-all", value)) => words.valid_boolean(value).map(Item::RequireAll),
        Some(_) => Err(words.error_in_previous(Problem::Unexpected)),
        None => member(words, text, grammar).map(|(id, suffix)| Item::Resource(id, suffix)),
    }
}

/// The sets of a group. The CIB stores one role or action for a whole set, so each change of it starts another set. An option
/// applies to the set in which it is written, and to the later sets of the group.
fn sets<'w>(group: &Group<'w>) -> Vec<ResourceSet<'w>> {
    let mut sequential = group.bracket.is_none();
    let mut require_all = group.bracket != Some(Bracket::Square);
    let mut sets: Vec<ResourceSet<'w>> = Vec::new();
    for item in &group.items {
        match *item {
            Item::Sequential(value) => sequential = value,
            Item::RequireAll(value) => require_all = value,
            Item::Resource(id, suffix) => match sets.last_mut() {
                Some(set) if set.suffix == suffix => set.resources.push(id),
                _ => sets.push(ResourceSet { resources: vec![id], suffix, sequential, require_all }),
            },
        }

        if let Some(set) = sets.last_mut() {
            set.sequential = sequential;
            set.require_all = require_all;
        }
    }
    sets
}
