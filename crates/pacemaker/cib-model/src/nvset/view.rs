//! Typed views of name-value sets and their pairs.

use xml::{Document, Element, NodeId};

use crate::rules;

/// The kinds of set that hold `<nvpair>` elements.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SetKind {
    /// Parameters of a resource, or attributes of a node.
    Instance,
    Meta,
    Utilization,
    ClusterProperties,
}

impl SetKind {
    /// The name of the XML element.
    pub const fn element(self) -> &'static str {
        match self {
            SetKind::Instance => "instance_attributes",
            SetKind::Meta => "meta_attributes",
            SetKind::Utilization => "utilization",
            SetKind::ClusterProperties => "cluster_property_set",
        }
    }

    pub fn from_element(name: &str) -> Option<SetKind> {
        let all = [SetKind::Instance, SetKind::Meta, SetKind::Utilization, SetKind::ClusterProperties];
        all.into_iter().find(|kind| kind.element() == name)
    }
}

/// An `<nvpair>`.
#[derive(Debug, Clone, Copy)]
pub struct NvPair<'a>(Element<'a>);

impl<'a> NvPair<'a> {
    /// The name of the XML element.
    pub const ELEMENT: &'static str = "nvpair";

    pub fn of(element: Element<'a>) -> Option<NvPair<'a>> {
        (element.name() == Self::ELEMENT).then_some(NvPair(element))
    }

    pub fn element(self) -> Element<'a> {
        self.0
    }

    pub fn node(self) -> NodeId {
        self.0.id()
    }

    pub fn id(self) -> Option<&'a str> {
        self.0.attr("id")
    }

    /// `None` in a reference to another pair, and in a partial update.
    pub fn name(self) -> Option<&'a str> {
        self.0.attr("name")
    }

    pub fn value(self) -> Option<&'a str> {
        self.0.attr("value")
    }

    /// Name and value, if it has both.
    pub fn entry(self) -> Option<(&'a str, &'a str)> {
        self.name().zip(self.value())
    }

    pub fn is_named(self, name: &str) -> bool {
        self.name() == Some(name)
    }

    /// The set that contains this pair.
    pub fn set(self) -> Option<NvSet<'a>> {
        self.0.parent().and_then(NvSet::of)
    }

    /// The pair that its `id-ref` names, or this pair if it is no reference.
    pub fn resolved(self) -> Option<NvPair<'a>> {
        resolved(self.0).map(NvPair)
    }
}

/// A set of pairs, optionally with a score and a rule.
#[derive(Debug, Clone, Copy)]
pub struct NvSet<'a> {
    element: Element<'a>,
    kind: SetKind,
}

impl<'a> NvSet<'a> {
    pub fn of(element: Element<'a>) -> Option<NvSet<'a>> {
        SetKind::from_element(element.name()).map(|kind| NvSet { element, kind })
    }

    pub fn element(self) -> Element<'a> {
        self.element
    }

    pub fn node(self) -> NodeId {
        self.element.id()
    }

    pub fn kind(self) -> SetKind {
        self.kind
    }

    pub fn id(self) -> Option<&'a str> {
        self.element.attr("id")
    }

    /// A missing or invalid score counts as 0.
    pub fn score(self) -> i32 {
        let parse = |text| rules::parse_score(text, &rules::Health::default());
        self.element.attr("score").and_then(parse).unwrap_or(0)
    }

    pub fn rule(self) -> Option<Element<'a>> {
        self.element.child("rule")
    }

    /// Whether this element only refers to a set that is defined elsewhere.
    pub fn is_reference(self) -> bool {
        self.element.attr("id-ref").is_some()
    }

    /// The set that its `id-ref` names, or this set if it is no reference.
    pub fn resolved(self) -> Option<NvSet<'a>> {
        resolved(self.element).and_then(NvSet::of)
    }

    /// The pairs as they are written, in document order.
    pub fn pairs(self) -> impl Iterator<Item = NvPair<'a>> {
        self.element.children().filter_map(NvPair::of)
    }

    /// The first pair with this name.
    pub fn pair(self, name: &str) -> Option<NvPair<'a>> {
        self.pairs().find(|pair| pair.is_named(name))
    }

    /// The pairs as the cluster reads them: with references resolved, and from the `<attributes>` wrapper of old schemas.
    pub fn resolved_pairs(self) -> impl Iterator<Item = NvPair<'a>> {
        let wrapper = self.element.children().next().filter(|child| child.name() == "attributes");
        wrapper.unwrap_or(self.element).children().filter_map(NvPair::of).filter_map(NvPair::resolved)
    }
}

fn resolved(element: Element<'_>) -> Option<Element<'_>> {
    let doc = element.document();
    rules::resolve(doc, element.id()).map(|node| doc.element(node))
}

/// The owner's sets of one kind as they are written, in document order.
pub fn sets(owner: Element<'_>, kind: SetKind) -> impl Iterator<Item = NvSet<'_>> {
    owner.children_named(kind.element()).map(move |element| NvSet { element, kind })
}

/// The pairs in the owner's sets of one kind as they are written, in document order.
pub fn own_pairs(owner: Element<'_>, kind: SetKind) -> impl Iterator<Item = NvPair<'_>> {
    sets(owner, kind).flat_map(NvSet::pairs)
}

/// All pairs at any depth, `top` included.
pub fn pairs_below(top: Element<'_>) -> impl Iterator<Item = NvPair<'_>> {
    top.descendants().filter_map(NvPair::of)
}

/// Appends a pair with exactly this id.
pub fn append_pair(doc: &mut Document, set: NodeId, id: &str, name: &str, value: &str) -> NodeId {
    doc.append_with(set, NvPair::ELEMENT, &[("id", id), ("name", name), ("value", value)])
}
