//! The objects of a configuration: the elements that have a statement of their own.

use std::fmt;

use xml::{Document, Element, NodeId, NodeKind};

/// In a parsed group, clone or bundle, the element that stands for a member. The name is crmsh's.
pub(crate) const MEMBER: &str = "crmsh-ref";

/// The attributes by which a constraint without sets names its resources.
pub(crate) const RESOURCE_ATTRIBUTES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Kind {
    Node,
    Template,
    Primitive,
    Bundle,
    Group,
    Master,
    Clone,
    Tag,
    Location,
    Colocation,
    Order,
    Ticket,
    Topology,
    Property,
    RscDefaults,
    OpDefaults,
    Role,
    AclTarget,
    AclGroup,
    User,
    Alert,
}

impl Kind {
    pub const ALL: [Kind; 21] = {
        use Kind::*;
        [
            Node,
            Template,
            Primitive,
            Bundle,
            Group,
            Master,
            Clone,
            Tag,
            Location,
            Colocation,
            Order,
            Ticket,
            Topology,
            Property,
            RscDefaults,
            OpDefaults,
            Role,
            AclTarget,
            AclGroup,
            User,
            Alert,
        ]
    };

    /// The keyword, the element, and the element's parent.
    const fn names(self) -> [&'static str; 3] {
        match self {
            Kind::Node => ["node", "node", "nodes"],
            Kind::Template => ["rsc_template", "template", "resources"],
            Kind::Primitive => ["primitive", "primitive", "resources"],
            Kind::Bundle => ["bundle", "bundle", "resources"],
            Kind::Group => ["group", "group", "resources"],
            Kind::Master => ["ms", "master", "resources"],
            Kind::Clone => ["clone", "clone", "resources"],
            Kind::Tag => ["tag", "tag", "tags"],
            Kind::Location => ["location", "rsc_location", "constraints"],
            Kind::Colocation => ["colocation", "rsc_colocation", "constraints"],
            Kind::Order => ["order", "rsc_order", "constraints"],
            Kind::Ticket => ["rsc_ticket", "rsc_ticket", "constraints"],
            Kind::Topology => ["fencing_topology", "fencing-topology", "configuration"],
            Kind::Property => ["property", "cluster_property_set", "crm_config"],
            Kind::RscDefaults => ["rsc_defaults", "meta_attributes", "rsc_defaults"],
            Kind::OpDefaults => ["op_defaults", "meta_attributes", "op_defaults"],
            Kind::Role => ["role", "acl_role", "acls"],
            Kind::AclTarget => ["acl_target", "acl_target", "acls"],
            Kind::AclGroup => ["acl_group", "acl_group", "acls"],
            Kind::User => ["user", "acl_user", "acls"],
            Kind::Alert => ["alert", "alert", "alerts"],
        }
    }

    /// The first word of a statement.
    pub const fn keyword(self) -> &'static str {
        self.names()[0]
    }

    pub(crate) const fn element(self) -> &'static str {
        self.names()[1]
    }

    pub(crate) const fn section(self) -> &'static str {
        self.names()[2]
    }

    pub fn from_keyword(word: &str) -> Option<Kind> {
        match word {
            "resource" => Some(Kind::Primitive),
            "master" => Some(Kind::Master),
            "collocation" => Some(Kind::Colocation),
            "fencing-topology" => Some(Kind::Topology),
            _ => Kind::ALL.into_iter().find(|kind| kind.keyword() == word),
        }
    }

    /// The kind of object that an element is. Sets of defaults are recognised by their parent.
    pub(crate) fn of(element: Element<'_>) -> Option<Kind> {
        let name = element.name();
        let is_in = |section: &str| element.parent().is_some_and(|parent| parent.name() == section);
        Kind::ALL
            .into_iter()
            .find(|kind| kind.element() == name && (name != "meta_attributes" || is_in(kind.section())))
    }

    /// The position in the output of `show`. Kinds of equal rank are sorted together.
    pub(crate) fn rank(self) -> Kind {
        match self {
            Kind::Colocation | Kind::Order => Kind::Location,
            Kind::Topology => Kind::Ticket,
            Kind::AclGroup | Kind::User => Kind::AclTarget,
            other => other,
        }
    }

    /// Whether the cluster can run objects of this kind.
    pub fn is_resource(self) -> bool {
        self == Kind::Primitive || self.is_container()
    }

    pub fn is_container(self) -> bool {
        matches!(self, Kind::Bundle | Kind::Group | Kind::Master | Kind::Clone)
    }

    pub fn is_constraint(self) -> bool {
        matches!(self, Kind::Location | Kind::Colocation | Kind::Order | Kind::Ticket)
    }

    /// For properties and defaults, the id of the set that a statement without an id refers to.
    pub fn default_set(self) -> Option<&'static str> {
        match self {
            Kind::Property => Some(cib_model::FIRST_SET),
            Kind::RscDefaults => Some("rsc-options"),
            Kind::OpDefaults => Some("op-options"),
            _ => None,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.keyword())
    }
}

/// What identifies an object. Nodes and ACL users have their own namespaces, and all other ids share one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Key<'d> {
    Node {
        id: &'d str,
        name: &'d str,
    },
    User(&'d str),
    Topology,
    /// A set of properties or defaults that only refers to another set.
    Reference(Kind, &'d str),
    Id(&'d str),
}

#[derive(Debug, Clone, Copy)]
pub struct Object<'d> {
    pub kind: Kind,
    pub element: Element<'d>,
}

impl<'d> Object<'d> {
    pub fn of(element: Element<'d>) -> Option<Object<'d>> {
        Some(Object { kind: Kind::of(element)?, element })
    }

    pub fn id(self) -> &'d str {
        let id = self.element.attr("id").or_else(|| self.element.attr("id-ref"));
        if self.kind == Kind::Topology { self.kind.keyword() } else { id.unwrap_or_default() }
    }

    /// What users call the object: a node's name, or else the id.
    pub fn name(self) -> &'d str {
        self.element.attr("uname").filter(|_| self.kind == Kind::Node).unwrap_or_else(|| self.id())
    }

    pub fn key(self) -> Key<'d> {
        match self.kind {
            Kind::Node => Key::Node { id: self.id(), name: self.name() },
            Kind::AclTarget | Kind::User => Key::User(self.id()),
            Kind::Topology => Key::Topology,
            kind if self.element.attr("id").is_none() => Key::Reference(kind, self.id()),
            _ => Key::Id(self.id()),
        }
    }

    /// The group, clone or bundle that directly contains this resource.
    pub fn container(self) -> Option<Object<'d>> {
        Object::of(self.element.parent()?)
    }

    /// The resources directly in a group, clone or bundle.
    pub fn members(self) -> impl Iterator<Item = Object<'d>> {
        self.element.children().filter(|child| is_member(*child)).filter_map(Object::of)
    }

    /// The object's element and all elements in it, except its members.
    pub fn parts(self) -> impl Iterator<Item = Element<'d>> {
        let own = self.element.children().filter(|child| !is_member(*child));
        std::iter::once(self.element).chain(own.flat_map(Element::descendants))
    }

    /// The resources, templates and tags that a constraint names.
    pub fn constrained(self) -> impl Iterator<Item = &'d str> {
        let direct = RESOURCE_ATTRIBUTES.into_iter().filter_map(move |name| self.element.attr(name));
        let sets = self.element.children_named("resource_set").flat_map(Element::children);
        direct.chain(sets.filter_map(|member| member.attr("id")))
    }
}

pub(crate) fn is_member(element: Element<'_>) -> bool {
    matches!(element.name(), "primitive" | "group" | "clone" | "master" | "bundle" | MEMBER)
}

/// Whether the `id` of an element refers to another element.
pub(crate) fn is_reference(element: Element<'_>) -> bool {
    matches!(element.name(), "resource_ref" | "obj_ref" | "role" | "role_ref" | MEMBER)
}

/// The id that an element takes up in the namespace that all elements share.
pub(crate) fn own_id(element: Element<'_>) -> Option<&str> {
    element.attr("id").filter(|_| !is_reference(element) && !matches!(element.name(), "node" | "acl_target"))
}

pub(crate) fn is_valid_id(id: &str) -> bool {
    let mut letters = id.chars();
    letters.next().is_some_and(|first| first.is_alphabetic() || first == '_') && letters.all(is_plain)
}

/// Whether a character may occur in an id, and in a value without quotes.
pub(crate) fn is_plain(letter: char) -> bool {
    letter.is_alphanumeric() || matches!(letter, '_' | '-' | '.')
}

/// All elements of the configuration section.
pub(crate) fn elements(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    doc.root_element().child("configuration").into_iter().flat_map(Element::descendants)
}

/// The comments directly in an element.
pub(crate) fn comments(element: Element<'_>) -> impl Iterator<Item = &str> {
    let doc = element.document();
    let children = std::iter::successors(doc.first_child(element.id()), |child| doc.next_sibling(*child));
    children.filter(|child| doc.kind(*child) == NodeKind::Comment).map(|child| doc.text(child))
}

/// All objects in document order; a container precedes its members.
pub fn objects(doc: &Document) -> Vec<Object<'_>> {
    fn add<'d>(object: Object<'d>, all: &mut Vec<Object<'d>>) {
        all.push(object);
        object.members().for_each(|member| add(member, all));
    }
    let mut all = Vec::new();
    for section in doc.root_element().child("configuration").into_iter().flat_map(Element::children) {
        match Object::of(section) {
            Some(topology) => all.push(topology),
            None => section.children().filter_map(Object::of).for_each(|object| add(object, &mut all)),
        }
    }
    all
}

/// The element that holds objects of this kind. It is created if it is missing.
pub(crate) fn section(doc: &mut Document, kind: Kind) -> NodeId {
    let root = doc.root();
    let configuration = child_or_new(doc, root, "configuration");
    if kind == Kind::Topology { configuration } else { child_or_new(doc, configuration, kind.section()) }
}

pub(crate) fn child_or_new(doc: &mut Document, parent: NodeId, name: &str) -> NodeId {
    doc.child(parent, name).unwrap_or_else(|| doc.append(parent, name))
}

/// The names of all nodes, sorted.
pub(crate) fn node_names(doc: &Document) -> Vec<&str> {
    let nodes = doc.root_element().path(&["configuration", "nodes"]).into_iter().flat_map(Element::children);
    let mut names: Vec<&str> = nodes.filter_map(|node| node.attr("uname")).collect();
    names.sort_unstable();
    names.dedup();
    names
}
