//! From objects to text, in crmsh's layout.
//!
//! The writers of the single kinds print what the syntax has room for and ignore the rest. [`statements`] parses their output
//! again, and falls back to `xml` if that does not give the same object. The writers use only syntax that crmsh reads too.

mod clauses;
mod constraints;
mod others;
mod resources;
mod text;

use std::collections::{HashMap, HashSet};

use cib_model::nvset::NvPair;
use xml::{Document, Element};

use crate::compare::{form, is_default};
use crate::object::{comments, elements, node_names, section};
use crate::parse::{self, Instruction};
use crate::{Environment, Kind, Object, script};

pub use text::{Layout, Part, Text};

#[derive(Debug, Clone, Copy)]
pub struct Format {
    pub layout: Layout,
    /// Whether objects of one kind are sorted by id. Otherwise they keep the order of the configuration.
    pub sorted: bool,
}

impl Default for Format {
    fn default() -> Format {
        Format { layout: Layout::Indented, sorted: true }
    }
}

/// The statements for these objects of a configuration, sorted by kind.
pub fn statements(doc: &Document, objects: &[Object<'_>], environment: &Environment, format: Format) -> Text {
    let mut writer = Writer::new(doc, environment, format.layout);
    let ordered = kinds_with_precedence(objects);
    let mut objects = objects.to_vec();
    objects.sort_by_key(|object| {
        (object.kind.rank(), (format.sorted && !ordered.contains(&object.kind)).then(|| object.id()))
    });
    for object in objects {
        writer.object(object);
    }
    writer.out
}

/// The statement of each object.
pub(crate) fn each(doc: &Document, objects: &[Object<'_>], environment: &Environment) -> Vec<String> {
    let mut writer = Writer::new(doc, environment, Layout::Indented);
    let mut all = Vec::new();
    for object in objects {
        writer.object(*object);
        all.push(writer.out.as_str().to_string());
        writer.out.truncate(0);
    }
    all
}

/// The kinds of which several sets have the same option. Their order decides which value is used, so it must be kept.
fn kinds_with_precedence(objects: &[Object<'_>]) -> HashSet<Kind> {
    let (mut first_set, mut kinds) = (HashMap::new(), HashSet::new());
    for set in objects
        .iter()
        .filter(|object| object.kind.default_set().is_some() && object.id() != cib_model::FIRST_SET)
    {
        for name in set.element.children().filter_map(|pair| NvPair::of(pair)?.name()) {
            if *first_set.entry((set.kind, name)).or_insert(set.id()) != set.id() {
                kinds.insert(set.kind);
            }
        }
    }
    kinds
}

/// A CIB without a status that has only these objects, each with its outermost container.
pub fn cib_of(doc: &Document, objects: &[Object<'_>]) -> Document {
    let mut cib = Document::new("cib");
    doc.attrs(doc.root()).for_each(|(name, value)| cib.set_attr(cib.root(), name, value));
    for required in [Kind::Property, Kind::Node, Kind::Primitive, Kind::Location] {
        section(&mut cib, required);
    }
    let mut seen = HashSet::new();
    for object in objects {
        let top = std::iter::successors(Some(*object), |inner| inner.container()).last().unwrap_or(*object);
        if seen.insert(top.element.id()) {
            let parent = section(&mut cib, top.kind);
            cib.import(parent, doc, top.element.id());
        }
    }
    cib
}

/// The result of writing a statement or clause: `None` if the syntax cannot express it.
type Written = Option<()>;

struct Writer<'a> {
    out: Text,
    environment: &'a Environment,
    /// The ids that other elements refer to. The other ids inside an object are arbitrary, and are not shown.
    referenced: HashSet<&'a str>,
    nodes: Vec<&'a str>,
}

impl<'a> Writer<'a> {
    fn new(doc: &'a Document, environment: &'a Environment, layout: Layout) -> Writer<'a> {
        let referenced =
            elements(doc).filter_map(|element| element.attr("id-ref").or_else(|| element.attr("reference")));
        Writer {
            out: Text::new(layout),
            environment,
            referenced: referenced.collect(),
            nodes: node_names(doc),
        }
    }

    fn object(&mut self, object: Object<'_>) {
        let start = self.out.len();
        if self.statement(object).is_none() || !self.defines(start, object) {
            self.out.truncate(start);
            self.xml(object);
        }
        self.out.push("\n");
    }

    fn statement(&mut self, object: Object<'_>) -> Written {
        let element = object.element;
        for comment in comments(element).map(str::trim) {
            self.out.push(if comment.starts_with('#') { "" } else { "# " }).push(comment).push("\n");
        }
        self.out.keyword(object.kind.keyword());
        if !matches!(object.kind, Kind::Node | Kind::Topology) && object.kind.default_set().is_none() {
            self.out.marked(Part::Identifier, element.attr("id")?);
        }
        match object.kind {
            Kind::Node => self.node(element),
            Kind::Template | Kind::Primitive => self.primitive(element),
            Kind::Bundle => self.bundle(object),
            Kind::Group | Kind::Master | Kind::Clone => self.container(object),
            Kind::Tag => self.tag(element),
            Kind::Location => self.location(element),
            Kind::Colocation => self.colocation(element),
            Kind::Order => self.order(element),
            Kind::Ticket => self.ticket(element),
            Kind::Topology => self.topology(element),
            Kind::Property | Kind::RscDefaults | Kind::OpDefaults => self.options(element),
            Kind::Role => self.role(element),
            Kind::AclTarget | Kind::AclGroup => self.roles(element),
            Kind::User => None,
            Kind::Alert => self.alert(element),
        }
    }

    /// Whether the text from `start` on defines exactly this object.
    fn defines(&self, start: usize, object: Object<'_>) -> bool {
        let text = &self.out.as_str()[start..];
        // A carriage return would be read as the end of a line.
        let statements = script::statements(text).ok().filter(|_| !text.contains('\r')).unwrap_or_default();
        let [statement] = statements.as_slice() else { return false };
        let Ok(Instruction::Define(mut definitions)) = parse::parse(statement, self.environment) else {
            return false;
        };
        let [definition] = definitions.as_mut_slice() else { return false };
        match definition.kind {
            Kind::Topology => parse::apply_to_all_nodes(&mut definition.xml, &self.nodes),
            Kind::Node if definition.object().id().is_empty() => {
                definition.xml.set_attr(definition.xml.root(), "id", object.name());
            }
            _ => {}
        }
        let is_referenced = |id: &str| self.referenced.contains(id);
        form(definition.xml.root_element(), &is_referenced) == form(object.element, &is_referenced)
    }

    fn xml(&mut self, object: Object<'_>) {
        let mut xml = Document::new(object.kind.section());
        let copy = xml.import(xml.root(), object.element.document(), object.element.id());
        // As in crmsh, inner elements lose the attributes that state a default.
        let defaults = xml.element(copy).descendants().skip(1).flat_map(|part| {
            let names = part.attrs().filter(move |(name, value)| is_default(part, name, value));
            names.map(move |(name, _)| (part.id(), name.to_string()))
        });
        for (part, name) in defaults.collect::<Vec<_>>() {
            xml.remove_attr(part, &name);
        }
        // Only the section tells the two kinds of defaults apart.
        let is_defaults = matches!(object.kind, Kind::RscDefaults | Kind::OpDefaults);
        let text = xml.node_to_pretty(if is_defaults { xml.root() } else { copy });
        self.out.keyword("xml");
        for (number, line) in text.split(['\n', '\r']).filter(|line| !line.trim().is_empty()).enumerate() {
            if number == 0 { self.out.space() } else { self.out.continuation("") }.push(line.trim_end());
        }
    }

    /// Writes `$id=<id>` if another element refers to this one.
    fn id_if_referenced(&mut self, element: Element<'_>) {
        if let Some(id) = element.attr("id").filter(|id| self.referenced.contains(id)) {
            self.out.pair("$id", id);
        }
    }

    /// Writes those of the attributes that the element has, as pairs.
    fn attributes(&mut self, element: Element<'_>, names: &[&str]) {
        for (name, value) in names.iter().filter_map(|name| Some((name, element.attr(name)?))) {
            self.out.pair(name, value);
        }
    }

    fn description(&mut self, element: Element<'_>) {
        if let Some(text) = element.attr("description") {
            self.out.clause().pair("description", text);
        }
    }
}
