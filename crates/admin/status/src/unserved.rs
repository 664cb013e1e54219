//! What a configuration may ask for and this program does not do yet. Whoever builds one of these takes it out here,
//! and the warnings of all tools go with it.

use xml::{Document, Element};

/// Something that is configured and not carried out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unserved {
    /// Ids of what asks for it.
    pub ids: Vec<String>,
    what: &'static str,
    consequence: &'static str,
}

impl std::fmt::Display for Unserved {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({}): {}", self.what, self.ids.join(", "), self.consequence)
    }
}

/// What this configuration asks for in vain.
pub fn unserved(cib: &Document) -> Vec<Unserved> {
    let root = cib.root_element();
    let resources = root.path(&["configuration", "resources"]);
    let of_kind = |wanted: fn(&Element<'_>) -> bool| -> Vec<String> {
        let all = resources.into_iter().flat_map(|r| r.descendants()).filter(wanted);
        all.filter_map(|e| e.attr("id").map(str::to_string)).collect()
    };
    let kinds = [
        (
            of_kind(is_remote),
            "Remote and guest nodes are accepted but not connected yet",
            "nothing runs on them",
        ),
        (
            of_kind(|e| e.name() == "bundle"),
            "Bundles are accepted but not run yet",
            "their containers do not start",
        ),
    ];
    let all = kinds.map(|(ids, what, consequence)| Unserved { ids, what, consequence });
    all.into_iter().filter(|found| !found.ids.is_empty()).collect()
}

/// The connection to a remote node, or a resource that is a guest node.
fn is_remote(element: &Element<'_>) -> bool {
    if element.name() != "primitive" {
        return false;
    }
    let is_connection =
        element.attr("provider") == Some("pacemaker") && element.attr("type") == Some("remote");
    is_connection
        || element
            .children_named("meta_attributes")
            .flat_map(|set| set.children())
            .any(|pair| pair.attr("name") == Some("remote-node"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_is_found() {
        let cib = Document::parse(
            "<cib><configuration><resources><group id='g'><primitive id='ip' class='ocf' provider='heartbeat' type='IPaddr2'/></group>\
             <bundle id='b'/>\
             <primitive id='r' class='ocf' provider='pacemaker' type='remote'/><primitive id='vm'><meta_attributes>\
             <nvpair name='remote-node' value='guest'/></meta_attributes></primitive></resources>\
             </configuration></cib>",
        )
        .unwrap();
        let ids: Vec<Vec<String>> = unserved(&cib).into_iter().map(|found| found.ids).collect();
        assert_eq!(ids, [vec!["r", "vm"], vec!["b"]]);
        let plain = Document::parse(
            "<cib><configuration><resources><primitive id='x'/></resources></configuration></cib>",
        );
        assert!(unserved(&plain.unwrap()).is_empty());
    }
}
