//! The state of a node.

use base::parse_bool;
use xml::Element;

use super::ResourceHistory;
use crate::nvset::{NvPair, SetKind, own_pairs};
use crate::text::{is_true, parse_int};

/// Whether a node is in the membership or the controller group. Pacemaker writes a word up to 2.1.6, and later a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Presence {
    /// The attribute is missing or invalid.
    Unknown,
    Absent,
    Present {
        since_s: Option<i64>,
    },
}

impl Presence {
    pub fn is_present(self) -> bool {
        matches!(self, Presence::Present { .. })
    }

    fn from_time(text: &str) -> Presence {
        match parse_int(text) {
            Some(0) => Presence::Absent,
            Some(since_s @ 1..) => Presence::Present { since_s: Some(since_s) },
            _ => Presence::Unknown,
        }
    }
}

/// How far a node's controller has joined, or is expected to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Join {
    Down,
    Pending,
    Member,
    Banned,
    Invalid,
}

impl Join {
    fn parse(text: &str) -> Join {
        let words = [
            ("member", Join::Member),
            ("down", Join::Down),
            ("pending", Join::Pending),
            ("banned", Join::Banned),
        ];
        words
            .into_iter()
            .find(|(word, _)| word.eq_ignore_ascii_case(text))
            .map_or(Join::Invalid, |(_, join)| join)
    }
}

/// A `<node_state>`.
#[derive(Debug, Clone, Copy)]
pub struct NodeState<'a>(Element<'a>);

impl<'a> NodeState<'a> {
    pub fn new(element: Element<'a>) -> NodeState<'a> {
        NodeState(element)
    }

    pub fn element(self) -> Element<'a> {
        self.0
    }

    pub fn id(self) -> Option<&'a str> {
        self.0.attr("id")
    }

    pub fn name(self) -> Option<&'a str> {
        self.0.attr("uname")
    }

    /// Whether this is a remote or guest node.
    pub fn is_remote(self) -> bool {
        is_true(self.0.attr("remote_node"))
    }

    /// Whether the node is a Corosync member or, for a remote node, connected.
    pub fn membership(self) -> Presence {
        let text = self.0.attr("in_ccm").unwrap_or_default();
        match parse_bool(text) {
            Some(true) => Presence::Present { since_s: None },
            Some(false) => Presence::Absent,
            None => Presence::from_time(text),
        }
    }

    /// Whether the node's controller is in the process group.
    pub fn controller(self) -> Presence {
        match self.0.attr("crmd").unwrap_or_default() {
            text if text.eq_ignore_ascii_case("online") => Presence::Present { since_s: None },
            text if text.eq_ignore_ascii_case("offline") => Presence::Absent,
            text => Presence::from_time(text),
        }
    }

    /// Whether the node is a member and its controller is up. It need not have joined yet.
    pub fn is_online(self) -> bool {
        self.membership().is_present() && self.controller().is_present()
    }

    pub fn join(self) -> Option<Join> {
        self.0.attr("join").map(Join::parse)
    }

    pub fn expected(self) -> Option<Join> {
        self.0.attr("expected").map(Join::parse)
    }

    /// Whether a remote node has been fenced since it was last connected.
    pub fn was_fenced(self) -> bool {
        self.0.attr("node_fenced").and_then(parse_int) > Some(0)
    }

    /// Whether the controller treats a remote node as in maintenance.
    pub fn is_in_maintenance(self) -> bool {
        self.0.attr("node_in_maintenance").and_then(parse_int) > Some(0)
    }

    /// Whether the state has a list of histories, even an empty one. An update of the membership alone has none.
    pub fn has_history_list(self) -> bool {
        self.0.path(&["lrm", "lrm_resources"]).is_some()
    }

    /// The history of each resource, in document order.
    pub fn histories(self) -> impl Iterator<Item = ResourceHistory<'a>> {
        let cib = self.0.document();
        let name = cib.key("lrm_resource");
        let all = self.0.path(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children);
        all.filter(move |child| cib.is_named(child.id(), name)).map(ResourceHistory::new)
    }

    /// The history with exactly this ID.
    pub fn history(self, resource: &str) -> Option<ResourceHistory<'a>> {
        self.histories().find(|history| history.id() == Some(resource))
    }

    /// The element that holds the sets of transient attributes.
    pub fn attribute_owner(self) -> Option<Element<'a>> {
        self.0.child("transient_attributes")
    }

    /// The transient attributes, in document order.
    pub fn attributes(self) -> impl Iterator<Item = NvPair<'a>> {
        self.attribute_owner().into_iter().flat_map(|owner| own_pairs(owner, SetKind::Instance))
    }

    /// The value of a transient attribute.
    pub fn attribute(self, name: &str) -> Option<&'a str> {
        self.attributes().find(|pair| pair.is_named(name))?.value()
    }
}

#[cfg(test)]
mod tests {
    use xml::Document;

    use super::*;

    #[test]
    fn presence_is_a_word_or_a_time() {
        for (attributes, expected) in [
            ("in_ccm='true' crmd='online'", Presence::Present { since_s: None }),
            ("in_ccm='1700' crmd='1700'", Presence::Present { since_s: Some(1700) }),
            ("in_ccm='false' crmd='offline'", Presence::Absent),
            ("in_ccm='0' crmd='0'", Presence::Absent),
            ("in_ccm='-1' crmd='maybe'", Presence::Unknown),
            ("", Presence::Unknown),
        ] {
            let doc = Document::parse(&format!("<node_state {attributes}/>")).unwrap();
            let node = NodeState::new(doc.root_element());
            assert_eq!([node.membership(), node.controller()], [expected; 2], "{attributes}");
        }
    }
}
