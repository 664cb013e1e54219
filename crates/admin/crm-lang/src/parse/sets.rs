//! Sets of name-value pairs.

use cib_model::nvset::{NvPair, SetKind};
use xml::{Document, NodeId};

use super::rules;
use super::words::{Parsed, Words, labelled_score, one_of};
use crate::Problem;
use crate::object::{is_plain, is_valid_id};

/// The keywords that start a set in some statement, with the kind of set.
pub(super) type Keywords = [(&'static str, SetKind)];

/// The words that end a list of pairs in every statement.
const RESERVED: &[&str] =
    &["params", "meta", "utilization", "operations", "op", "op_params", "op_meta", "rule", "attributes"];

/// Parses a set if the next word is one of the keywords. `stops` are further words that end it.
pub(super) fn keyword_set(
    words: &mut Words<'_>,
    xml: &mut Document,
    owner: NodeId,
    keywords: &Keywords,
    stops: &[&'static str],
) -> Parsed<bool> {
    let Some((_, kind)) = keywords.iter().find(|(keyword, _)| words.eat(keyword)) else { return Ok(false) };
    let set = xml.append(owner, kind.element());
    content(words, xml, set, stops).map(|()| true)
}

/// Parses the instance attributes that may follow the head of a statement without a keyword. A `description=` among them
/// belongs to the owner.
pub(super) fn implicit_set(words: &mut Words<'_>, xml: &mut Document, owner: NodeId) -> Parsed {
    super::description(words, xml, owner);
    if words.peek().is_none_or(|word| one_of(word, RESERVED).is_some_and(|keyword| keyword != "rule")) {
        return Ok(());
    }
    let set = xml.append(owner, SetKind::Instance.element());
    if head(words, xml, set)? {
        while super::description(words, xml, owner) || pair(words, xml, set, &[])? {}
    }
    Ok(())
}

/// `$id-ref=<id>`, or `[$id=<id>] [<score>:] [rule ...] <pair>...`
pub(super) fn content(
    words: &mut Words<'_>,
    xml: &mut Document,
    set: NodeId,
    stops: &[&'static str],
) -> Parsed {
    if head(words, xml, set)? {
        while pair(words, xml, set, stops)? {}
    }
    Ok(())
}

/// Parses what precedes the pairs. Returns false for a reference, which has none.
pub(super) fn head(words: &mut Words<'_>, xml: &mut Document, set: NodeId) -> Parsed<bool> {
    if let Some(target) = words.option("$id-ref") {
        xml.set_attr(set, "id-ref", words.valid_id(target)?);
        return Ok(false);
    }
    let label =
        |word| str::strip_suffix(word, ':').filter(|id| is_valid_id(id) && labelled_score(word).is_none());
    if let Some(id) = words.option("$id").or_else(|| words.take(label)) {
        xml.set_attr(set, "id", words.valid_id(id)?);
    }
    if let Some(score) = words.take(labelled_score) {
        xml.set_attr(set, "score", &score);
    }
    rules::rules(words, xml, set)?;
    Ok(true)
}

/// `<name>[=<value>]`, `$<id>[:<name>]=<value>` or `@<id>[:<name>]`. Returns false at the end of the list.
pub(super) fn pair(
    words: &mut Words<'_>,
    xml: &mut Document,
    set: NodeId,
    stops: &[&'static str],
) -> Parsed<bool> {
    let Some(word) =
        words.take(|word| one_of(word, RESERVED).or(one_of(word, stops)).is_none().then_some(word))
    else {
        return Ok(false);
    };
    let attributes = match (word.strip_prefix('@'), word.split_once('=')) {
        (Some(reference), _) => match reference.split_once(':') {
            Some((id, name)) => vec![("id-ref", words.valid_id(id)?), ("name", name)],
            None => vec![("id-ref", words.valid_id(reference)?)],
        },
        (_, Some(("$id" | "$id-ref" | "$role", _))) => {
            return Err(words.error_in_previous(Problem::Unexpected));
        }
        (_, Some((name, value))) if let Some(named) = name.strip_prefix('$') => {
            let (id, name) = named.split_once(':').unwrap_or((named, named));
            vec![("id", words.valid_id(id)?), ("name", name), ("value", value)]
        }
        (_, Some((name, value))) if !name.is_empty() => vec![("name", name), ("value", value)],
        (_, None) if is_bare_name(word) => vec![("name", word)],
        _ => return Err(words.error_in_previous(Problem::Expected("<name>=<value>"))),
    };
    xml.append_with(set, NvPair::ELEMENT, &attributes);
    Ok(true)
}

/// Whether a word can be the name of a pair without a value.
fn is_bare_name(word: &str) -> bool {
    let name = word.strip_prefix('#').unwrap_or(word);
    !name.is_empty() && name.chars().all(is_plain)
}
