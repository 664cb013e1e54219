//! Sets of name-value pairs as text and JSON, in the form that pcs prints.

use cib_model::nvset::by_id;
use serde::Serialize;
use xml::Element;

use super::{Json, Object};
use crate::rule::{self, Dates};

/// The first line about a set: a title, its id, and its other attributes.
pub fn heading(set: Element<'_>, title: &str) -> String {
    let mut options: Vec<String> =
        set.attrs().filter(|(name, _)| *name != "id").map(|(name, value)| show(name, value)).collect();
    options.sort();
    let id = set.attr("id").filter(|id| !id.is_empty()).map(str::to_string);
    [format!("{title}:")].into_iter().chain(id).chain(options).collect::<Vec<_>>().join(" ")
}

/// A set under a title: its pairs (or only the one of a name), and its rule.
pub fn lines(set: Element<'_>, title: &str, with_ids: bool, only: Option<&str>, dates: Dates) -> Vec<String> {
    let rule = set.child("rule");
    let state = rule.map_or("", |rule| dates.effect(rule).label());
    let mut lines = vec![heading(set, &format!("{title}{state}"))];
    let mut all: Vec<Element<'_>> = set.children_named("nvpair").collect();
    all.sort_by_key(|pair| (pair.attr("name"), pair.attr("value")));
    for pair in all.into_iter().filter(|pair| only.is_none() || pair.attr("name") == only) {
        let text = |name: &str| pair.attr(name).unwrap_or_default();
        let id = if with_ids { format!(" (id: {})", text("id")) } else { String::new() };
        lines.push(format!("  {}{id}", show(text("name"), text("value"))));
    }
    lines.extend(rule.into_iter().flat_map(|rule| rule::lines(rule, with_ids, 2, dates)));
    lines
}

/// The first set of a kind under a title, if there is anything in it.
pub fn first_lines(owner: Element<'_>, kind: &str, title: &str, only: Option<&str>) -> Vec<String> {
    let is_there = |set: &Element<'_>| {
        set.children_named("nvpair").any(|pair| only.is_none() || pair.attr("name") == only)
    };
    owner
        .child(kind)
        .filter(is_there)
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

/// A set as programs read it.
pub fn json(set: Element<'_>) -> Json {
    json_with(set, Dates::AsWritten)
}

/// The same for who wants to know which rules are in effect.
pub fn json_with(set: Element<'_>, dates: Dates) -> Json {
    let text = |element: Element<'_>, name: &str| Json::from(element.attr(name).unwrap_or_default());
    let pairs = by_id(set);
    let pair = |pair: Element<'_>| {
        Json::map([("id", text(pair, "id")), ("name", text(pair, "name")), ("value", text(pair, "value"))])
    };
    Json::map([
        ("id", text(set, "id")),
        ("options", attributes(set)),
        ("rule", set.child("rule").map_or(Json::Null, |rule| rule::json(rule, dates))),
        ("nvpairs", Json::list(pairs.into_iter().map(pair))),
    ])
}

/// Attributes of an element but its id.
pub fn attributes(element: Element<'_>) -> Json {
    let all = element.attrs().filter(|(name, _)| *name != "id");
    Json::map(all.map(|(name, value)| (name, value.into())))
}

/// `name=value`; either in quotes when it has blanks or `=`.
pub fn show(name: &str, value: &str) -> String {
    format!("{}={}", quote(name, "= "), quote(value, "= "))
}

/// A text in quotes if one of these characters is in it.
pub fn quote(text: &str, special: &str) -> String {
    if !text.contains(|c| special.contains(c)) {
        text.to_string()
    } else if !text.contains('"') {
        format!("\"{text}\"")
    } else if !text.contains('\'') {
        format!("'{text}'")
    } else {
        format!("\"{}\"", text.replace('"', "\\\""))
    }
}
