//! Sets of name-value pairs as text and JSON, in the form that pcs prints.

use cib_model::nvset::{self, by_id};
use serde::Serialize;
use xml::Element;

use super::Object;
use crate::rule::{self, Dates};

/// The first line of a set: a title, its id and its other attributes.
pub fn heading(set: Element<'_>, title: &str) -> String {
    let mut options: Vec<String> =
        set.attrs().filter(|(name, _)| *name != "id").map(|(name, value)| show(name, value)).collect();
    options.sort();
    let id = set.attr("id").filter(|id| !id.is_empty()).map(str::to_string);
    [format!("{title}:")].into_iter().chain(id).chain(options).collect::<Vec<_>>().join(" ")
}

/// A set under a title: its pairs, or only those named `only`, and its rule.
pub fn lines(set: Element<'_>, title: &str, with_ids: bool, only: Option<&str>, dates: Dates) -> Vec<String> {
    let rule = set.child("rule");
    let state = rule.map_or("", |rule| dates.effect(rule).label());
    let mut lines = vec![heading(set, &format!("{title}{state}"))];
    let mut all: Vec<_> = pairs(set, only).collect();
    all.sort_by_key(|pair| (pair.name(), pair.value()));
    for pair in all {
        let id = if with_ids { format!(" (id: {})", pair.id().unwrap_or_default()) } else { String::new() };
        lines.push(format!(
            "  {}{id}",
            show(pair.name().unwrap_or_default(), pair.value().unwrap_or_default())
        ));
    }
    lines.extend(rule.into_iter().flat_map(|rule| rule::lines(rule, with_ids, 2, dates)));
    lines
}

fn pairs<'a>(set: Element<'a>, only: Option<&'a str>) -> impl Iterator<Item = nvset::NvPair<'a>> {
    set.children().filter_map(nvset::NvPair::of).filter(move |pair| only.is_none() || pair.name() == only)
}

/// The first set of a kind under a title, unless it has no matching pairs.
pub fn first_lines(owner: Element<'_>, kind: &str, title: &str, only: Option<&str>) -> Vec<String> {
    owner
        .child(kind)
        .filter(|set| pairs(*set, only).next().is_some())
        .map(|set| lines(set, title, false, only, Dates::AsWritten))
        .unwrap_or_default()
}

/// A name-value set as data.
#[derive(Debug, Serialize)]
pub struct NvSet<'a> {
    pub id: &'a str,
    pub options: Object<&'a str, &'a str>,
    pub rule: Option<rule::Expression<'a>>,
    pub nvpairs: Vec<NvPair<'a>>,
}

#[derive(Debug, Serialize)]
pub struct NvPair<'a> {
    pub id: &'a str,
    pub name: &'a str,
    pub value: &'a str,
}

impl<'a> NvSet<'a> {
    pub fn new(set: Element<'a>, dates: Dates) -> NvSet<'a> {
        let text = |element: Element<'a>, name: &str| element.attr(name).unwrap_or_default();
        let pair =
            |pair| NvPair { id: text(pair, "id"), name: text(pair, "name"), value: text(pair, "value") };
        NvSet {
            id: text(set, "id"),
            options: options(set),
            rule: set.child("rule").map(|rule| rule::Expression::new(rule, dates)),
            nvpairs: by_id(set).into_iter().map(pair).collect(),
        }
    }

    /// All sets of one kind in `owner`. Their rules are not evaluated.
    pub fn all(owner: Element<'a>, kind: &'a str) -> Vec<NvSet<'a>> {
        owner.children_named(kind).map(|set| NvSet::new(set, Dates::AsWritten)).collect()
    }
}

/// The attributes of an element, except its id.
pub fn options(element: Element<'_>) -> Object<&str, &str> {
    element.attrs().filter(|(name, _)| *name != "id").collect()
}

/// `name=value`, with each side quoted if it contains a space or `=`.
pub fn show(name: &str, value: &str) -> String {
    [name, value].map(|side| quote(side, " =")).join("=")
}

/// Quotes a text if it contains one of the `special` characters.
pub fn quote(text: &str, special: &str) -> String {
    let needs_quotes = text.contains(|c: char| special.contains(c));
    // The first mark that needs no escaping, if there is one.
    let mark =
        needs_quotes.then(|| ['"', '\''].into_iter().find(|mark| !text.contains(*mark)).unwrap_or('"'));

    let mut shown = String::from_iter(mark);
    for c in text.chars() {
        if Some(c) == mark {
            shown.push('\\');
        }
        shown.push(c);
    }
    shown.extend(mark);
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_are_chosen_to_avoid_escapes() {
        assert_eq!(show("a=b", ""), r#""a=b"="#);
        assert_eq!(show("a 'b", "a \"b"), r#""a 'b"='a "b'"#);
        assert_eq!(quote(r#"a \"'b"#, " "), r#""a \\"'b""#);
        assert_eq!(quote("a=\"'b", " "), "a=\"'b");
    }
}
