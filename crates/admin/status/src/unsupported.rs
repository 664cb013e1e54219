//! Features that a configuration may use but that are not supported yet. Removing a feature here removes its warning from
//! all tools.

use cib_model::nvset::{self, SetKind};
use xml::{Document, Element};

/// An unsupported feature, with the ids of the resources that use it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unsupported {
    #[error("Remote and guest nodes are accepted but not yet supported ({}): no resources run on them", .ids.join(", "))]
    RemoteNodes { ids: Vec<String> },
    #[error("Bundles are accepted but not yet supported ({}): their containers do not start", .ids.join(", "))]
    Bundles { ids: Vec<String> },
}

/// The unsupported features that this configuration uses.
pub fn unsupported(cib: &Document) -> Vec<Unsupported> {
    let root = cib.root_element();
    let resources = root.path(&["configuration", "resources"]);
    let ids = |wanted: fn(&Element<'_>) -> bool| {
        let all = resources.into_iter().flat_map(|r| r.descendants()).filter(wanted);
        let ids: Vec<String> = all.filter_map(|e| e.attr("id").map(str::to_string)).collect();
        (!ids.is_empty()).then_some(ids)
    };
    let remote_nodes = ids(is_remote).map(|ids| Unsupported::RemoteNodes { ids });
    let bundles = ids(|e| e.name() == "bundle").map(|ids| Unsupported::Bundles { ids });
    remote_nodes.into_iter().chain(bundles).collect()
}

/// The connection to a remote node, or a resource that is a guest node.
fn is_remote(element: &Element<'_>) -> bool {
    if element.name() != "primitive" {
        return false;
    }
    let is_connection =
        element.attr("provider") == Some("pacemaker") && element.attr("type") == Some("remote");
    is_connection || nvset::own_pairs(*element, SetKind::Meta).any(|pair| pair.is_named("remote-node"))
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
        let remote_nodes = Unsupported::RemoteNodes { ids: vec!["r".into(), "vm".into()] };
        assert_eq!(unsupported(&cib), [remote_nodes, Unsupported::Bundles { ids: vec!["b".into()] }]);
        let plain = Document::parse(
            "<cib><configuration><resources><primitive id='x'/></resources></configuration></cib>",
        );
        assert!(unsupported(&plain.unwrap()).is_empty());
    }
}
