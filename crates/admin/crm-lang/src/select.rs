//! Selecting objects for `show`, `edit`, `filter` and `save`.

use std::collections::HashSet;

use xml::{Document, Element, NodeId};

use crate::{Error, Kind, Object, compare, objects};

/// Whether a name matches a shell pattern with `*`, `?` and `[...]`.
pub fn matches_pattern(name: &str, pattern: &str) -> bool {
    let (mut name, mut pattern) = (name, pattern);
    // After a mismatch, the last `*` takes one more character.
    let mut retry = None;
    while let Some(letter) = name.chars().next() {
        if let Some(rest) = pattern.strip_prefix('*') {
            (pattern, retry) = (rest, Some((&name[letter.len_utf8()..], pattern)));
        } else if let Some(rest) = match_one(letter, pattern) {
            (name, pattern) = (&name[letter.len_utf8()..], rest);
        } else if let Some(state) = retry.take() {
            (name, pattern) = state;
        } else {
            return false;
        }
    }
    pattern.chars().all(|letter| letter == '*')
}

/// The rest of a pattern whose first item matches this character.
fn match_one(letter: char, pattern: &str) -> Option<&str> {
    let Some((class, rest)) = pattern.strip_prefix('[').and_then(|rest| rest.split_once(']')) else {
        return pattern.strip_prefix([letter, '?']);
    };
    let listed: Vec<char> = class.strip_prefix('!').unwrap_or(class).chars().collect();
    let is_in_range = |range: &[char]| matches!(*range, [low, '-', high] if (low..=high).contains(&letter));
    let is_listed = listed.contains(&letter) || listed.windows(3).any(is_in_range);
    (is_listed != class.starts_with('!')).then_some(rest)
}

fn is_named(object: Object<'_>, pattern: &str) -> bool {
    matches_pattern(object.id(), pattern) || matches_pattern(object.name(), pattern)
}

/// Whether an object has this id, contains it or refers to it.
fn is_related(object: Object<'_>, id: &str) -> bool {
    let names = |part: Element<'_>| ["id", "template", "node"].iter().any(|name| part.attr(name) == Some(id));
    is_named(object, id)
        || object.constrained().any(|resource| resource == id)
        || match object.kind {
            Kind::Primitive | Kind::Location => names(object.element),
            _ => object.element.descendants().any(|part| part.attr("id") == Some(id)),
        }
}

/// Whether a resource's agent matches a class, a provider, part of a type, or `<class>:[<provider>:]<part of type>`.
fn uses_agent(object: Object<'_>, wanted: &str) -> bool {
    let [Some(class), provider, Some(kind)] =
        ["class", "provider", "type"].map(|name| object.element.attr(name))
    else {
        return false;
    };
    let has_type = |part: &str| kind.to_lowercase().contains(&part.to_lowercase());
    match *wanted.split(':').collect::<Vec<_>>() {
        [""] => false,
        [any] => has_type(any) || class == any || provider == Some(any),
        [of, part] => class == of && has_type(part),
        [of, by, part] => class == of && provider == Some(by) && has_type(part),
        _ => false,
    }
}

/// The object with this id. A remote node has the same name as its resource, which is preferred.
pub fn find<'d>(all: &[Object<'d>], id: &str) -> Result<Object<'d>, Error> {
    let found = all.iter().filter(|object| object.id() == id || object.name() == id);
    let found = found.min_by_key(|object| (object.kind == Kind::Node, object.kind == Kind::AclTarget));
    found.copied().ok_or_else(|| Error::not_found(id, all.iter().map(|object| object.name())))
}

/// Whether a word is a pattern. No id contains these characters.
pub fn is_pattern(word: &str) -> bool {
    word.contains(['*', '?', '['])
}

/// The object with this id, or all that match a pattern. A pattern does not select nodes or sets of options, which a user
/// who writes `db*` for resources does not have in mind.
///
/// # Errors
/// If there is none.
pub fn find_all<'d>(all: &[Object<'d>], word: &str) -> Result<Vec<Object<'d>>, Error> {
    if !is_pattern(word) {
        return Ok(vec![find(all, word)?]);
    }
    let is_candidate = |object: &Object<'_>| object.kind != Kind::Node && object.kind.default_set().is_none();
    let found: Vec<Object<'d>> = all
        .iter()
        .copied()
        .filter(|object| is_candidate(object) && matches_pattern(object.id(), word))
        .collect();
    if found.is_empty() { Err(Error::not_found(word, [])) } else { Ok(found) }
}

/// The objects that one word selects.
fn matching(all: &[Object<'_>], word: &str) -> Result<HashSet<NodeId>, Error> {
    let those = |fits: &dyn Fn(Object<'_>) -> bool| -> HashSet<NodeId> {
        all.iter().filter(|object| fits(**object)).map(|object| object.element.id()).collect()
    };
    let (found, name) = match word.split_once(':') {
        Some(("type", keyword)) => {
            let kind = Kind::from_keyword(keyword).ok_or_else(|| crate::parse::unknown_keyword(keyword))?;
            return Ok(those(&|object| object.kind == kind));
        }
        Some(("tag", id)) => {
            let tagged: HashSet<&str> =
                find(all, id)?.element.children().filter_map(|entry| entry.attr("id")).collect();
            return Ok(those(&|object| object.kind != Kind::Node && tagged.contains(object.id())));
        }
        Some(("related", id)) => (those(&|object| is_related(object, id) || uses_agent(object, id)), id),
        _ => (those(&|object| is_named(object, word)), word),
    };
    // A pattern may match nothing, but an unknown id is a typing error.
    if found.is_empty() && !word.contains('*') {
        return Err(Error::not_found(name, all.iter().map(|object| object.name())));
    }
    Ok(found)
}

/// The objects that these words select, in document order; all objects if there are no words. A word is an id, a pattern,
/// `type:<keyword>`, `tag:<id>`, `related:<id>`, or `changed` for those that differ from `original`. Each word adds to the
/// selection, except after `and`, where it narrows it.
///
/// # Errors
/// If a word names nothing.
pub fn select<'d>(
    doc: &'d Document,
    original: &Document,
    words: &[String],
) -> Result<Vec<Object<'d>>, Error> {
    let mut all = objects(doc);
    if words.is_empty() {
        return Ok(all);
    }
    let (mut selected, mut narrows) = (HashSet::new(), false);
    for word in words {
        let found = match word.as_str() {
            "and" | "or" => {
                narrows = word == "and";
                continue;
            }
            "changed" => compare::changed(original, doc).iter().map(|object| object.element.id()).collect(),
            _ => matching(&all, word)?,
        };
        if std::mem::take(&mut narrows) {
            selected.retain(|object| found.contains(object));
        } else {
            selected.extend(found);
        }
    }
    all.retain(|object| selected.contains(&object.element.id()));
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_are_selected_by_id_type_and_relation() {
        let doc = Document::parse(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources><primitive id='A' class='lsb' \
             type='exim4'/><group id='G'><primitive id='A2'/></group></resources><constraints><rsc_location id='l' rsc='A' \
             node='n1' score='1'/></constraints><tags><tag id='T'><obj_ref id='A2'/></tag></tags></configuration></cib>",
        )
        .unwrap();
        let ids = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_string).collect();
            Ok::<_, Error>(
                select(&doc, &doc, &words)?.into_iter().map(Object::id).collect::<Vec<_>>().join(" "),
            )
        };
        for (line, want) in [
            ("A", "A"),
            ("n1", "1"),
            ("A*", "A A2"),
            ("?2", "A2"),
            ("[A-G]", "A G"),
            ("[!A-Z]", "1 l"),
            ("type:location", "l"),
            ("type:order", ""),
            ("related:A", "A l"),
            ("related:A2", "G A2 T"),
            ("related:lsb:Exim", "A"),
            ("tag:T type:node", "1 A2"),
            ("G or l", "G l"),
            ("type:primitive and tag:T", "A2"),
            ("changed", ""),
        ] {
            assert_eq!(ids(line).unwrap(), want, "{line}");
        }
        assert!(ids("B").is_err() && ids("related:B").is_err() && ids("type:primitiv").is_err());
    }
}
