//! The parser. It turns the words of one statement into the XML of one object, and does not look at the configuration. Inner
//! elements get only the ids that the statement gives, and members are [`MEMBER`] elements.

mod access;
mod alerts;
mod cluster;
mod constraints;
mod resource_sets;
mod resources;
mod rules;
mod sets;
mod words;

use xml::{Document, Element};

use crate::object::{MEMBER, is_member};
use crate::script::Statement;
use crate::{Environment, Error, Kind, Object};

pub(crate) use cluster::apply_to_all_nodes;
pub(crate) use constraints::EXPLICIT_SET;
pub(crate) use resources::check_operation_attribute;
pub use resources::{OPERATION_ATTRIBUTES, bundle_options};
pub use rules::DATE_SPEC_FIELDS;
use words::Words;

/// The roles of resources.
const ROLES: &[&str] = cib_model::role::ALL;

/// How an object was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Notation {
    Words,
    /// As an order or colocation that names only one resource, which is a mistake unless that stands for several.
    LoneResource,
    Xml,
    /// Inside the XML of its container.
    XmlMember,
}

/// The definition of one object.
#[derive(Debug, Clone)]
pub(crate) struct Definition {
    pub kind: Kind,
    pub xml: Document,
    pub notation: Notation,
    pub line: Option<usize>,
}

impl Definition {
    pub fn object(&self) -> Object<'_> {
        Object { kind: self.kind, element: self.xml.root_element() }
    }

    /// The definition of an existing object, without those of its members.
    pub fn of(object: Object<'_>) -> Definition {
        let mut xml = object.element.document().extract(object.element.id());
        for member in xml
            .root_element()
            .children()
            .filter(|child| is_member(*child))
            .map(Element::id)
            .collect::<Vec<_>>()
        {
            let mut reference = Document::new(MEMBER);
            reference.set_attr(reference.root(), "id", xml.attr(member, "id").unwrap_or_default());
            xml.overwrite(member, &reference, reference.root());
        }
        Definition { kind: object.kind, xml, notation: Notation::Xml, line: None }
    }

    pub fn is_xml(&self) -> bool {
        matches!(self.notation, Notation::Xml | Notation::XmlMember)
    }

    /// The ids of a container's members.
    pub fn members(&self) -> impl Iterator<Item = &str> {
        self.xml.root_element().children_named(MEMBER).filter_map(|member| member.attr("id"))
    }

    fn add_comments(&mut self, comments: &[String]) {
        let root = self.xml.root();
        let first = self.xml.first_child(root);
        for comment in comments {
            // An XML comment cannot contain two hyphens in a row, or end with one.
            let text = comment.replace("--", "- -").replace("--", "- -");
            let added = self.xml.append_comment(root, &if text.ends_with('-') { text + " " } else { text });
            self.xml.move_to(added, root, first);
        }
    }
}

/// What a statement asks for.
#[derive(Debug)]
pub(crate) enum Instruction {
    Define(Vec<Definition>),
    Monitor { resource: String, operation: Document },
    ModifyGroup { group: String, member: String, how: GroupChange },
    Rename { old: String, new: String },
    Delete(Vec<String>),
}

#[derive(Debug)]
pub(crate) enum GroupChange {
    Append,
    Before(String),
    After(String),
    Remove,
}

pub(crate) fn unknown_keyword(word: &str) -> Error {
    let near = base::nearest(word, Kind::ALL.map(Kind::keyword));
    Error::UnknownKeyword { word: base::shown_argument(word), near }
}

pub(crate) fn parse(statement: &Statement, environment: &Environment) -> Result<Instruction, Error> {
    let mut instruction = instruction(&statement.words, environment).map_err(|error| {
        let index = if let Error::Syntax(syntax) = &error { syntax.index } else { 0 };
        error.at(statement.line_of(index))
    })?;
    if let Instruction::Define(definitions) = &mut instruction {
        definitions.iter_mut().for_each(|definition| definition.line = statement.line_of(0));
        if let Some(first) = definitions.first_mut() {
            first.add_comments(&statement.comments);
        }
    }
    Ok(instruction)
}

fn instruction(all: &[String], environment: &Environment) -> Result<Instruction, Error> {
    let command = all.first().map(String::as_str).unwrap_or_default();
    let words = &mut Words::new(all);
    let instruction = match command.to_ascii_lowercase().as_str() {
        "xml" => {
            let text = words.rest().join(" ");
            words.any("an XML element")?;
            return Ok(Instruction::Define(definitions_in(Document::parse(&text)?.root_element())?));
        }
        "delete" | "remove" | "rm" => {
            let ids = words.rest().to_vec();
            words.any("an id")?;
            return Ok(Instruction::Delete(ids));
        }
        "rename" => Instruction::Rename { old: words.any("an id")?.into(), new: words.id()?.into() },
        "monitor" => resources::monitor(words)?,
        "modgroup" => resources::modgroup(words)?,
        keyword => {
            let kind = Kind::from_keyword(keyword).ok_or_else(|| unknown_keyword(command))?;
            Instruction::Define(vec![definition(kind, words, environment)?])
        }
    };
    words.end()?;
    Ok(instruction)
}

fn definition(kind: Kind, words: &mut Words<'_>, environment: &Environment) -> words::Parsed<Definition> {
    // Every supported schema has replaced users with targets.
    let stored = if kind == Kind::User { Kind::AclTarget } else { kind };
    let mut definition = Definition {
        kind: stored,
        xml: Document::new(stored.element()),
        notation: Notation::Words,
        line: None,
    };
    let xml = &mut definition.xml;
    match kind {
        Kind::Node => cluster::node(words, xml)?,
        Kind::Template | Kind::Primitive => resources::primitive(words, xml, environment)?,
        Kind::Bundle => resources::bundle(words, xml)?,
        Kind::Group | Kind::Master | Kind::Clone => resources::container(words, xml)?,
        Kind::Tag => cluster::tag(words, xml)?,
        Kind::Location => constraints::location(words, xml)?,
        Kind::Colocation => definition.notation = constraints::colocation(words, xml)?,
        Kind::Order => definition.notation = constraints::order(words, xml)?,
        Kind::Ticket => constraints::ticket(words, xml)?,
        Kind::Topology => cluster::topology(words, xml)?,
        Kind::Property | Kind::RscDefaults | Kind::OpDefaults => cluster::options(words, xml)?,
        Kind::Role => access::role(words, xml)?,
        Kind::AclTarget | Kind::AclGroup => access::target(words, xml)?,
        Kind::User => access::user(words, xml)?,
        Kind::Alert => alerts::alert(words, xml)?,
    }
    Ok(definition)
}

/// The definitions in a CIB, a section of it, or one object.
pub(crate) fn definitions_in(element: Element<'_>) -> Result<Vec<Definition>, Error> {
    fn add(element: Element<'_>, notation: Notation, all: &mut Vec<Definition>) -> Result<(), Error> {
        let name = element.name();
        if let Some(object) = Object::of(element) {
            if object.name().is_empty() && object.kind.default_set().is_none() {
                return Err(Error::MissingId(name.into()));
            }
            all.push(Definition { notation, ..Definition::of(object) });
            object.members().try_for_each(|member| add(member.element, Notation::XmlMember, all))
        } else if name == "cib" || Kind::ALL.iter().any(|kind| kind.section() == name) {
            let mut children = element.children().filter(|child| child.name() != "status");
            children.try_for_each(|child| add(child, Notation::Xml, all))
        } else {
            Err(Error::UnknownElement(name.into()))
        }
    }
    let mut all = Vec::new();
    add(element, Notation::Xml, &mut all)?;
    Ok(all)
}

/// Sets an attribute of the object itself.
fn set(xml: &mut Document, name: &str, value: &str) {
    xml.set_attr(xml.root(), name, value);
}

fn description(words: &mut Words<'_>, xml: &mut Document, element: xml::NodeId) -> bool {
    words.option("description").inspect(|text| xml.set_attr(element, "description", text)).is_some()
}
