//! Ids: XML NCNames that are unique in the whole configuration.

use std::collections::HashSet;

use xml::{Document, Element};

fn is_first(c: char) -> bool {
    c.is_ascii_alphabetic() || c == '_'
}

fn is_later(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-')
}

/// Drops the characters that are not allowed in an id.
pub fn sanitize(text: &str) -> String {
    text.chars()
        .enumerate()
        .filter(|(i, c)| if *i == 0 { is_first(*c) } else { is_later(*c) })
        .map(|(_, c)| c)
        .collect()
}

/// The characters that are not allowed in an id, each with its position.
pub fn invalid_characters(id: &str) -> impl Iterator<Item = (usize, char)> {
    id.chars().enumerate().filter(|&(at, c)| !(if at == 0 { is_first(c) } else { is_later(c) }))
}

/// Whether this id is taken in the configuration. References to ids and the status section do not count.
pub fn exists(doc: &Document, id: &str) -> bool {
    find(doc, id).is_some()
}

/// The configuration element with this id. The name of a guest node counts as an id, because the cluster creates a
/// connection resource of that name.
pub fn find<'a>(doc: &'a Document, id: &str) -> Option<Element<'a>> {
    // Most lookups are for new ids.
    if !doc.may_have_value(id) {
        return None;
    }
    let top = doc.child(doc.root(), "configuration").unwrap_or(doc.root());
    // The id is compared first, because it rules out nearly all elements.
    doc.element(top).descendants().find(|element| {
        (element.attr("id") == Some(id) && !is_reference(*element))
            || (element.attr("value") == Some(id) && names_guest(*element))
    })
}

fn is_reference(element: Element<'_>) -> bool {
    matches!(element.name(), "resource_ref" | "obj_ref" | "role" | "acl_target")
}

fn names_guest(element: Element<'_>) -> bool {
    element.attr("name") == Some("remote-node")
}

/// `base`, or `base-1`, `base-2` … when it is taken.
pub fn unique(doc: &Document, base: &str) -> String {
    first_free(base, |id| exists(doc, id))
}

/// `base`, or else the first of `base-1`, `base-2` … that is not taken.
pub fn first_free(base: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (1u64..).map(|n| format!("{base}-{n}"));
    std::iter::once(base.to_string()).chain(numbered).find(|id| !is_taken(id)).unwrap_or_default()
}

/// Generates ids as [`unique`] does, but reads the configuration only once. Nothing else may add ids while it is in use.
#[derive(Debug, Default)]
pub struct Supply {
    given: usize,
    taken: Option<HashSet<String>>,
}

/// The number of searches that take about as long as building an index of all ids.
const SEARCHES_MAX: usize = 16;

impl Supply {
    pub fn unique(&mut self, doc: &Document, base: &str) -> String {
        self.given += 1;
        if self.given <= SEARCHES_MAX {
            return unique(doc, base);
        }
        let taken = self.taken.get_or_insert_with(|| {
            let top = doc.child(doc.root(), "configuration").unwrap_or(doc.root());
            let ids = doc.element(top).descendants().flat_map(|element| {
                let guest = names_guest(element).then(|| element.attr("value")).flatten();
                [element.attr("id").filter(|_| !is_reference(element)), guest]
            });
            ids.flatten().map(str::to_string).collect()
        });
        let id = first_free(base, |id| taken.contains(id));
        taken.insert(id.clone());
        id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cached_ids_match_a_search() {
        let taken = "<a id='x'/><obj_ref id='x-1'/><nvpair id='x-20' name='remote-node' value='x-30'/>";
        let mut doc = Document::parse(&format!("<configuration>{taken}</configuration>")).unwrap();
        let mut supply = Supply::default();
        for n in (1..40).filter(|n| ![20, 30].contains(n)) {
            let (id, root) = (supply.unique(&doc, "x"), doc.root());
            assert_eq!(id, format!("x-{n}"));
            doc.append_with(root, "a", &[("id", &id)]);
        }
    }

    #[test]
    fn ids_are_checked_and_made_unique() {
        let doc =
            Document::parse("<cib><configuration><a id='x'/><b id='x-1'/></configuration></cib>").unwrap();
        assert_eq!(unique(&doc, "x"), "x-2");
        assert_eq!(unique(&doc, "y"), "y");
        let invalid = |id| invalid_characters(id).collect::<Vec<_>>();
        assert_eq!((invalid("1a"), invalid("a b")), (vec![(0, '1')], vec![(1, ' ')]));
        assert!(invalid("a.b-c_d").is_empty());
        assert_eq!(
            sanitize("location-A-nodo1.example.com-+INFINITY"),
            "location-A-nodo1.example.com-INFINITY"
        );
    }
}
