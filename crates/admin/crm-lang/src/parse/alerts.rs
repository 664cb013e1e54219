//! Alerts and their recipients.

use cib_model::nvset::SetKind;
use xml::Document;

use super::sets::{self, Keywords};
use super::words::{Parsed, Words};
use super::{description, set};
use crate::Problem;
use crate::object::child_or_new;

const SETS: &Keywords = &[("attributes", SetKind::Instance), ("meta", SetKind::Meta)];
const STOPS: &[&str] = &["to", "select", "}"];

/// `<id> <path> [description=<text>] [attributes ...] [meta ...] [select ...] [to <recipient>]...`
pub(super) fn alert(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let root = xml.root();
    set(xml, "id", words.id()?);
    let is_keyword = |word: &str| ["to", "select", "meta", "attributes"].contains(&word);
    set(
        xml,
        "path",
        words.require("the path of the alert agent", |word| (!is_keyword(word)).then_some(word))?,
    );
    description(words, xml, root);
    loop {
        if words.eat("select") {
            select(words, xml)?;
        } else if words.eat("to") {
            recipient(words, xml)?;
        } else if !sets::keyword_set(words, xml, root, SETS, STOPS)? {
            return Ok(());
        }
    }
}

/// `[nodes] [fencing] [resources] [attributes { <name>... }]`
fn select(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let select = child_or_new(xml, xml.root(), "select");
    loop {
        if let Some(events) = words.keyword(&["nodes", "fencing", "resources"]) {
            child_or_new(xml, select, &format!("select_{events}"));
        } else if words.rest().get(1).is_some_and(|word| word == "{")
            && words.eat("attributes")
            && words.eat("{")
        {
            let list = child_or_new(xml, select, "select_attributes");
            while !words.eat("}") {
                xml.append_with(list, "attribute", &[("name", words.any("an attribute name or '}'")?)]);
            }
        } else if xml.first_child(select).is_none() {
            return Err(
                words.error(Problem::Expected("nodes, fencing, resources or attributes { <name>... }"))
            );
        } else {
            return Ok(());
        }
    }
}

/// `<value> [description=<text>] [attributes ...] [meta ...]`, in braces if sets of the alert follow.
fn recipient(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let has_braces = words.eat("{");
    let recipient = xml.append_with(xml.root(), "recipient", &[("value", words.any("a recipient")?)]);
    description(words, xml, recipient);
    while sets::keyword_set(words, xml, recipient, SETS, STOPS)? {}
    if has_braces && !words.eat("}") {
        return Err(words.error(Problem::Expected("'}'")));
    }
    Ok(())
}
