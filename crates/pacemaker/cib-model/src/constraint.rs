//! Typed views of constraints.

use xml::{Document, Element, NodeId};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Location,
    Colocation,
    Order,
    Ticket,
}

impl Kind {
    pub const ALL: [Kind; 4] = [Kind::Location, Kind::Colocation, Kind::Order, Kind::Ticket];

    /// The name of the XML element.
    pub const fn element(self) -> &'static str {
        match self {
            Kind::Location => "rsc_location",
            Kind::Colocation => "rsc_colocation",
            Kind::Order => "rsc_order",
            Kind::Ticket => "rsc_ticket",
        }
    }

    pub fn from_element(name: &str) -> Option<Kind> {
        Kind::ALL.into_iter().find(|kind| kind.element() == name)
    }

    /// `location`, `colocation`, `order` or `ticket`.
    pub fn name(self) -> &'static str {
        self.element().trim_start_matches("rsc_")
    }
}

#[derive(Debug, Clone, Copy)]
pub struct Constraint<'a> {
    element: Element<'a>,
    kind: Kind,
}

impl<'a> Constraint<'a> {
    pub fn of(element: Element<'a>) -> Option<Constraint<'a>> {
        Kind::from_element(element.name()).map(|kind| Constraint { element, kind })
    }

    pub fn element(self) -> Element<'a> {
        self.element
    }

    pub fn node(self) -> NodeId {
        self.element.id()
    }

    pub fn kind(self) -> Kind {
        self.kind
    }

    pub fn id(self) -> &'a str {
        self.attr("id").unwrap_or_default()
    }

    pub fn attr(self, name: &str) -> Option<&'a str> {
        self.element.attr(name)
    }

    pub fn has_sets(self) -> bool {
        self.sets().next().is_some()
    }

    pub fn sets(self) -> impl Iterator<Item = ResourceSet<'a>> {
        self.element.children_named("resource_set").map(ResourceSet)
    }

    pub fn has_rules(self) -> bool {
        self.rules().next().is_some()
    }

    /// The top-level rules of a location constraint.
    pub fn rules(self) -> impl Iterator<Item = Element<'a>> {
        self.element.children_named("rule")
    }

    /// The rules in the deprecated `lifetime` element.
    pub fn lifetime_rules(self) -> impl Iterator<Item = Element<'a>> {
        self.element.child("lifetime").into_iter().flat_map(|lifetime| lifetime.children_named("rule"))
    }

    /// The ids of the resources, templates and tags that the constraint names, directly or in sets.
    pub fn resources(self) -> impl Iterator<Item = &'a str> {
        let direct = ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(move |name| self.attr(name));
        direct.chain(self.sets().flat_map(ResourceSet::members))
    }

    pub fn mentions(self, id: &str) -> bool {
        self.resources().any(|resource| resource == id)
    }
}

#[derive(Debug, Clone, Copy)]
pub struct ResourceSet<'a>(Element<'a>);

impl<'a> ResourceSet<'a> {
    pub fn element(self) -> Element<'a> {
        self.0
    }

    pub fn attr(self, name: &str) -> Option<&'a str> {
        self.0.attr(name)
    }

    /// The ids of the resources in the set.
    pub fn members(self) -> impl Iterator<Item = &'a str> {
        self.0.children_named("resource_ref").filter_map(|member| member.attr("id"))
    }
}

/// All constraints, in document order.
pub fn all(doc: &Document) -> impl Iterator<Item = Constraint<'_>> {
    let section = doc.root_element().path(&["configuration", "constraints"]);
    section.into_iter().flat_map(Element::children).filter_map(Constraint::of)
}

pub fn of_kind(doc: &Document, kind: Kind) -> impl Iterator<Item = Constraint<'_>> {
    all(doc).filter(move |constraint| constraint.kind == kind)
}

/// Appends a constraint with these attributes. Of two attributes with the same name, the later one wins.
pub fn append<'a>(
    doc: &mut Document,
    kind: Kind,
    attributes: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> NodeId {
    let section = crate::find::constraints(doc);
    let element = doc.append(section, kind.element());
    attributes.into_iter().for_each(|(name, value)| doc.set_attr(element, name, value));
    element
}
