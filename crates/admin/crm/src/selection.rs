//! Selecting objects for `configure show` and `edit`: by id, pattern, type, tag or relation.

use xml::{Document, Element};

use crate::Error;
use crate::canonical::Canonical;
use crate::render::{objects, syntax};

/// The first word of an object's line; for an object that is shown only as XML, the name of its element.
fn kind<'a>(object: Element<'a>, text: &'a str) -> &'a str {
    text.split_whitespace().next().unwrap_or(object.name())
}

/// Whether a name matches a pattern in which `*` stands for any text.
pub(crate) fn matches_pattern(name: &str, pattern: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = parts.next().and_then(|start| name.strip_prefix(start)) else { return false };
    let Some(end) = parts.next_back() else { return rest.is_empty() };
    for part in parts {
        let Some((_, after)) = rest.split_once(part) else { return false };
        rest = after;
    }
    rest.ends_with(end)
}

fn is_named(object: Element<'_>, pattern: &str) -> bool {
    let name = if object.name() == "node" { object.attr("uname") } else { None };
    [object.attr("id"), name].into_iter().flatten().any(|name| matches_pattern(name, pattern))
}

/// Whether an object has this id, contains it, or refers to it.
fn is_related(object: Element<'_>, id: &str) -> bool {
    let speaks_of = |part: Element<'_>| {
        let names = ["rsc", "with-rsc", "first", "then", "template", "node"];
        names.iter().any(|name| part.attr(name) == Some(id))
            || (matches!(part.name(), "resource_ref" | "obj_ref") && part.attr("id") == Some(id))
    };
    is_named(object, id) || object.descendants().any(|part| part.attr("id") == Some(id) || speaks_of(part))
}

fn has_tag(doc: &Document, object: Element<'_>, tag: &str) -> bool {
    let tags = doc.root_element().path(&["configuration", "tags"]);
    let mut tags = tags.into_iter().flat_map(|tags| tags.children_named("tag"));
    let found = tags.find(|found| found.attr("id") == Some(tag));
    found.is_some_and(|tag| tag.children().any(|of| of.attr("id") == object.attr("id")))
}

/// The objects that these words name, in the order of the configuration.
///
/// # Errors
/// If a word matches no object.
pub(crate) fn selected<'d>(doc: &'d Document, words: &[String]) -> Result<Vec<Element<'d>>, Error> {
    let all: Vec<(Element<'d>, String)> =
        objects(doc).into_iter().map(|object| (object, syntax(object).unwrap_or_default())).collect();
    let fits = |object: Element<'_>, text: &str, word: &str| match word.split_once(':') {
        Some(("type", wanted)) => kind(object, text) == wanted || (wanted, object.name()) == ("ms", "master"),
        Some(("related", id)) => is_related(object, id),
        Some(("tag", tag)) => has_tag(doc, object, tag),
        _ => is_named(object, word),
    };
    for word in words {
        // A type or a pattern may match nothing, but an unknown id is a typing error.
        let may_be_empty = word.starts_with("type:") || word.contains('*');
        if !may_be_empty && !all.iter().any(|(object, text)| fits(*object, text, word)) {
            return Err(Error::not_found("object", word));
        }
    }
    let meant = all.iter().filter(|(object, text)| words.iter().any(|word| fits(*object, text, word)));
    Ok(meant.map(|(object, _)| *object).collect())
}

/// The objects that have been changed or added.
pub(crate) fn changed<'d>(before: &Document, after: &'d Document) -> Vec<Element<'d>> {
    let canonical = Canonical::of(after);
    let old: Vec<String> = objects(before).into_iter().map(|object| canonical.form(object)).collect();
    objects(after).into_iter().filter(|object| !old.contains(&canonical.form(*object))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_are_selected_by_id_type_and_relation() {
        let doc = Document::parse(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources><primitive id='A'/><group id='G'>\
             <primitive id='A2'/></group></resources><constraints><rsc_location id='l' rsc='A' node='n1' score='1'/>\
             </constraints><tags><tag id='T'><obj_ref id='A2'/></tag></tags></configuration></cib>",
        )
        .unwrap();
        let ids = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_string).collect();
            let found = selected(&doc, &words)?;
            Ok::<_, Error>(found.iter().filter_map(|o| o.attr("id")).collect::<Vec<_>>().join(" "))
        };
        for (line, want) in [
            ("A", "A"),
            ("n1", "1"),
            ("A*", "A A2"),
            ("type:location", "l"),
            ("type:order", ""),
            ("related:A", "A l"),
            ("related:A2", "G A2 T"),
            ("tag:T type:node", "1 A2"),
        ] {
            assert_eq!(ids(line).unwrap(), want, "{line}");
        }
        assert!(ids("B").is_err() && ids("related:B").is_err());
        assert!(changed(&doc, &doc).is_empty());
    }
}
