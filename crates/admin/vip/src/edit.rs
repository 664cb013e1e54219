//! Changes of the CIB. They run no agent, so a plan can try them on a copy, and many can be saved as one change.

use std::collections::BTreeMap;
use std::fmt;

use admin::constraint::order::Action;
use admin::procedure::words;
use admin::report::common;
use admin::rule::{self, Allowed};
use admin::{Error, Reports, reports};
use base::shell::word;
use cib_model::constraint::{self, Kind};
use cib_model::nvset::{self, SetKind};
use cib_model::resource::Resource;
use cib_model::{Pairs, find, id};
use xml::{Document, Element, NodeId};

use super::references;

const PIN_SECONDS: i64 = 180;

reports! {
    pub(super) enum EditReport {
        Outdated = Other("The configuration has changed since the plan was made; try again"),
    }
}

/// `Display` gives the pcs command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Edit {
    Create(Primitive),
    /// Sets the given values, and removes those that are empty.
    Update(Primitive),
    Constrain {
        id: String,
        tie: Tie,
    },
    Unconstrain(String),
    /// Gives one address the place of another in the administrator's constraints, tags and groups.
    Replace {
        from: String,
        to: String,
    },
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Primitive {
    pub(super) id: String,
    pub(super) agent: String,
    pub(super) parameters: Pairs,
    pub(super) meta: Pairs,
    /// By the name of the action.
    pub(super) operations: Vec<(&'static str, Pairs)>,
    pub(super) is_cloned: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Tie {
    Rule {
        resource: String,
        score: String,
        expression: String,
    },
    /// Keeps a resource off all other nodes. It expires, so that an interrupted command cannot prevent a failover for long.
    Pin {
        resource: String,
        node: String,
    },
    Colocation {
        resource: String,
        with: String,
    },
    /// Optional and one-way: it orders these two actions only if both are due anyway.
    Sequence {
        action: Action,
        first: String,
        then: String,
    },
    /// Mandatory and symmetrical.
    Dependency {
        first: String,
        then: String,
    },
}

impl Edit {
    pub(super) fn apply(&self, cib: &mut Document) -> Result<(), Error> {
        match self {
            Edit::Create(Primitive { id, .. }) | Edit::Constrain { id, .. } if id::exists(cib, id) => {
                return Err(common::id_exists(id).into());
            }
            Edit::Create(new) => new.create(cib)?,
            Edit::Update(changes) => {
                let primitive =
                    find::resource(cib, &changes.id).ok_or_else(|| Error::failed(EditReport::Outdated))?;
                changes.write(cib, primitive);
            }
            Edit::Constrain { id, tie } => tie.append(cib, id)?,
            Edit::Replace { from, to } => references::replace(cib, from, to),
            Edit::Unconstrain(id) => {
                let found = constraint::all(cib).find(|one| one.id() == id).map(|one| one.node());
                if let Some(node) = found {
                    cib.remove(node);
                }
            }
        }
        Ok(())
    }
}

impl Primitive {
    fn create(&self, cib: &mut Document) -> Result<(), Error> {
        let mut parent = find::resources(cib);
        if self.is_cloned {
            let id = format!("{}-clone", self.id);
            if id::exists(cib, &id) {
                return Err(common::id_exists(&id).into());
            }
            parent = cib.append(parent, "clone");
            cib.set_attr(parent, "id", &id);
        }

        let primitive = cib.append(parent, "primitive");
        cib.set_attr(primitive, "id", &self.id);
        let names = if self.agent.starts_with("ocf:") {
            &["class", "provider", "type"][..]
        } else {
            &["class", "type"]
        };
        for (name, value) in names.iter().zip(self.agent.split(':')) {
            cib.set_attr(primitive, name, value);
        }
        self.write(cib, primitive);
        Ok(())
    }

    fn write(&self, cib: &mut Document, primitive: NodeId) {
        for (kind, values) in [(SetKind::Instance, &self.parameters), (SetKind::Meta, &self.meta)] {
            if !values.is_empty() {
                nvset::update(cib, primitive, kind, &values.sorted());
            }
        }

        for (action, options) in &self.operations {
            let found = Resource::at(cib, primitive).and_then(|resource| operation(resource, action));
            let node = match found.map(Element::id) {
                Some(node) => node,
                None => {
                    let id = id::unique(cib, &format!("{}-{action}", self.id));
                    let list = find::child_or_new(cib, primitive, "operations");
                    let node = cib.append(list, "op");
                    cib.set_attr(node, "id", &id);
                    cib.set_attr(node, "name", action);
                    node
                }
            };
            for (name, value) in options.iter() {
                cib.set_attr(node, name, value);
            }
        }
    }

    /// The values that a resource has now for the names that this one sets.
    pub(super) fn current(&self, resource: Resource<'_>) -> Primitive {
        let mut current = self.clone();
        for (name, value) in &mut current.parameters.0 {
            *value = resource.parameter(name).unwrap_or_default().into();
        }
        for (name, value) in &mut current.meta.0 {
            *value = resource.meta(name).unwrap_or_default().into();
        }
        for (action, options) in &mut current.operations {
            for (name, value) in &mut options.0 {
                if let Some(own) = operation(resource, action).and_then(|operation| operation.attr(name)) {
                    *value = own.into();
                }
            }
        }
        current
    }
}

fn operation<'a>(resource: Resource<'a>, action: &str) -> Option<Element<'a>> {
    resource.operations().find(|operation| operation.name() == action).map(|operation| operation.element())
}

impl Tie {
    fn pin_rule(resource: &str, node: &str) -> Tie {
        let end = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(PIN_SECONDS);
        let expression = format!("#uname ne {node} and date lt {end:.0}");
        Tie::Rule { resource: resource.into(), score: "-INFINITY".into(), expression }
    }

    fn append(&self, cib: &mut Document, id: &str) -> Result<(), Error> {
        let (kind, attributes) = match self {
            Tie::Pin { resource, node } => return Tie::pin_rule(resource, node).append(cib, id),
            Tie::Rule { resource, .. } => (Kind::Location, vec![("rsc", resource.as_str())]),
            Tie::Colocation { resource, with } => (
                Kind::Colocation,
                vec![("rsc", resource.as_str()), ("with-rsc", with.as_str()), ("score", "INFINITY")],
            ),
            Tie::Dependency { first, then } => (Kind::Order, ordered(Action::Start, first, then)),
            Tie::Sequence { action, first, then } => {
                let mut attributes = ordered(*action, first, then);
                attributes.extend([("kind", "Optional"), ("symmetrical", "false")]);
                (Kind::Order, attributes)
            }
        };
        let node = constraint::append(cib, kind, [("id", id)].into_iter().chain(attributes));

        if let Tie::Rule { score, expression, .. } = self {
            let mut found = Reports::default();
            let condition =
                rule::read(expression, Allowed { attributes: true, ..Allowed::default() }, &mut found);
            rule::build(cib, node, None, &[("score", score)], &condition.ok_or(Error::Invalid(found.0))?);
        }
        Ok(())
    }

    /// Whether a configured constraint differs from this one in nothing but its ids.
    pub(super) fn is(&self, configured: Element<'_>) -> bool {
        let mut scratch = cib::empty_cib();
        self.append(&mut scratch, "wanted").is_ok()
            && constraint::all(&scratch).any(|own| is_alike(own.element(), configured))
    }
}

fn ordered<'a>(action: Action, first: &'a str, then: &'a str) -> Vec<(&'a str, &'a str)> {
    vec![("first", first), ("first-action", action.name()), ("then", then), ("then-action", action.name())]
}

fn is_alike<'a>(one: Element<'a>, other: Element<'a>) -> bool {
    let attributes =
        |element: Element<'a>| element.attrs().filter(|(name, _)| *name != "id").collect::<BTreeMap<_, _>>();
    attributes(one) == attributes(other)
        && one.children().count() == other.children().count()
        && one.children().zip(other.children()).all(|(one, other)| is_alike(one, other))
}

impl fmt::Display for Primitive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&words(&self.parameters))?;
        for (action, options) in &self.operations {
            write!(f, " op {action}{}", words(options))?;
        }
        if self.meta.is_empty() { Ok(()) } else { write!(f, " meta{}", words(&self.meta)) }
    }
}

impl fmt::Display for Edit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (id, tie) = match self {
            Edit::Create(new) => {
                let clone = if new.is_cloned { " clone" } else { "" };
                return write!(f, "pcs resource create {} {}{new}{clone}", new.id, word(&new.agent));
            }
            Edit::Update(changes) => return write!(f, "pcs resource update {}{changes}", changes.id),
            Edit::Unconstrain(id) => return write!(f, "pcs constraint delete {id}"),
            Edit::Replace { from, to } => {
                return write!(
                    f,
                    "pcs cluster edit   # replace {from} with {to} in your constraints, tags and groups"
                );
            }
            Edit::Constrain { id, tie } => (id, tie),
        };

        f.write_str("pcs constraint ")?;
        tie.write(f, id)
    }
}

impl Tie {
    /// The arguments of `pcs constraint`.
    fn write(&self, f: &mut fmt::Formatter<'_>, id: &str) -> fmt::Result {
        match self {
            Tie::Pin { resource, node } => Tie::pin_rule(resource, node).write(f, id),
            Tie::Rule { resource, score, expression } => {
                write!(f, "location {resource} rule constraint-id={id} score={score} {}", word(expression))
            }
            Tie::Colocation { resource, with } => write!(f, "colocation add {resource} with {with} id={id}"),
            Tie::Dependency { first, then } => write!(f, "order {first} then {then} id={id}"),
            Tie::Sequence { action, first, then } => {
                let action = action.name();
                write!(
                    f,
                    "order {action} {first} then {action} {then} kind=Optional symmetrical=false id={id}"
                )
            }
        }
    }
}
