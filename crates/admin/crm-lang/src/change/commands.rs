//! The commands that change part of an object: `rename`, `modgroup`, `monitor` and `set`.

use cib_model::nvset::NvPair;
use cib_model::removal;
use xml::{Document, Element, NodeId};

use super::define::check_member;
use super::ids::Ids;
use crate::object::{RESOURCE_ATTRIBUTES, child_or_new, elements, is_reference, section};
use crate::parse::{GroupChange, check_operation_attribute};
use crate::select::find;
use crate::{Error, Key, Kind, OPERATION_ATTRIBUTES, Object, SyntaxError, objects};

fn find_kind<'d>(
    all: &[Object<'d>],
    id: &str,
    kind: Kind,
    expected: &'static str,
) -> Result<Object<'d>, Error> {
    let object = find(all, id)?;
    if object.kind == kind {
        Ok(object)
    } else {
        Err(Error::WrongKind { id: id.into(), actual: object.kind, expected })
    }
}

/// Changes an object's id, and all references to it.
pub(super) fn rename(old: &Document, from: &str, to: &str) -> Result<Document, Error> {
    let all = objects(old);
    let object = find(&all, from)?;
    let is_taken = match object.key() {
        Key::Id(_) => Ids::of(all.iter().copied()).is_taken(to),
        Key::User(_) => all.iter().any(|other| other.key() == Key::User(to)),
        _ => return Err(Error::CannotRename(from.into())),
    };
    if is_taken {
        return Err(Error::IdInUse(to.into()));
    }
    let mut doc = old.clone();
    doc.set_attr(object.element.id(), "id", to);
    for element in elements(old).filter(|_| object.key() == Key::Id(from)) {
        let names = RESOURCE_ATTRIBUTES.into_iter().chain(["template", "id-ref", "reference"]);
        for name in
            names.chain(is_reference(element).then_some("id")).filter(|name| element.attr(name) == Some(from))
        {
            doc.set_attr(element.id(), name, to);
        }
        if removal::devices(element).any(|device| device == from) {
            let devices: Vec<&str> =
                removal::devices(element).map(|device| if device == from { to } else { device }).collect();
            doc.set_attr(element.id(), "devices", &devices.join(","));
        }
    }
    Ok(doc)
}

pub(super) fn modgroup(
    old: &Document,
    group: &str,
    member: &str,
    how: &GroupChange,
) -> Result<Document, Error> {
    let all = objects(old);
    let group = find_kind(&all, group, Kind::Group, "a group")?;
    let member_of_group = |id: &str| {
        let found = group.members().find(|member| member.id() == id).map(|member| member.element.id());
        found.ok_or_else(|| Error::NotMember { member: id.into(), group: group.id().into() })
    };
    let mut doc = old.clone();
    let before = match how {
        GroupChange::Append => None,
        GroupChange::Before(id) => Some(member_of_group(id)?),
        GroupChange::After(id) => old.next_sibling(member_of_group(id)?),
        GroupChange::Remove => {
            let element = member_of_group(member)?;
            if group.members().count() == 1 {
                return Err(Error::LastMember { member: member.into(), group: group.id().into() });
            }
            let resources = section(&mut doc, Kind::Primitive);
            doc.move_to(element, resources, None);
            return Ok(doc);
        }
    };
    let member = find(&all, member)?;
    check_member(Kind::Group, member)?;
    doc.move_to(member.element.id(), group.element.id(), before);
    Ok(doc)
}

fn interval_ms(op: Element<'_>) -> Option<u64> {
    op.attr("interval").and_then(base::configured_interval_ms)
}

fn operations<'d>(primitive: Object<'d>, name: &'d str) -> impl Iterator<Item = Element<'d>> {
    primitive.parts().filter(move |part| part.name() == "op" && part.attr("name") == Some(name))
}

pub(super) fn monitor(old: &Document, resource: &str, operation: &Document) -> Result<Document, Error> {
    let primitive = find_kind(&objects(old), resource, Kind::Primitive, "a primitive")?;
    let new = operation.root_element();
    if operations(primitive, "monitor").any(|op| interval_ms(op) == interval_ms(new)) {
        let interval = new.attr("interval").unwrap_or_default().into();
        return Err(Error::DuplicateOperation {
            resource: resource.into(),
            name: "monitor".into(),
            interval,
        });
    }
    let mut doc = old.clone();
    add_operation(&mut doc, primitive.element.id(), &Vec::from_iter(new.attrs()));
    Ok(doc)
}

/// Adds an operation with these attributes, which include its name and interval, to a primitive.
pub fn add_operation(doc: &mut Document, primitive: NodeId, attributes: &[(&str, &str)]) {
    let mut op = Document::new("op");
    let root = op.root();
    attributes.iter().for_each(|(name, value)| op.set_attr(root, name, value));
    Ids::of(objects(doc)).assign(&mut op, root, doc.attr(primitive, "id").unwrap_or_default());
    let list = child_or_new(doc, primitive, "operations");
    doc.import(list, &op, root);
}

/// Changes the value at `<id>.<name>`, or the attribute of an operation at `<id>.<operation>[.<interval>].<name>`.
///
/// # Errors
/// Unless the path names exactly one value.
pub fn set(old: &Document, path: &str, value: &str) -> Result<Document, Error> {
    let all = objects(old);
    let (first, _) = path.split_once('.').ok_or_else(|| Error::InvalidPath(path.into()))?;
    // An id may contain dots too.
    let mut splits = path.rmatch_indices('.').map(|(at, _)| (&path[..at], &path[at + 1..]));
    let (id, rest) = splits
        .find(|(id, _)| all.iter().any(|object| object.name() == *id))
        .unwrap_or((first, &path[first.len() + 1..]));
    let object = find(&all, id)?;
    let is_named =
        |part: &Element<'_>| NvPair::of(*part).is_some_and(|pair| pair.is_named(rest) && pair.id().is_some());
    let mut found: Vec<Element<'_>> = object.parts().filter(is_named).collect();
    if found.is_empty() {
        found.extend(object.element.descendants().filter(is_named));
    }
    let (mut attribute, mut value) = ("value", value);
    if let Some((operation, name)) = rest.rsplit_once('.').filter(|_| found.is_empty()) {
        let (operation, interval) =
            operation.split_once('.').map_or((operation, None), |(name, interval)| (name, Some(interval)));
        let fits = |op: &Element<'_>| {
            interval.is_none_or(|interval| base::configured_interval_ms(interval) == interval_ms(*op))
        };
        found.extend(operations(object, operation).filter(fits));
        let error = |index, word: &str, problem| SyntaxError {
            command: "set".into(),
            word: Some(word.into()),
            index,
            problem,
        };
        if !found.is_empty() && !OPERATION_ATTRIBUTES.contains(&name) {
            return Err(error(1, name, crate::Problem::OneOf(OPERATION_ATTRIBUTES)).into());
        }
        (attribute, value) =
            (name, check_operation_attribute(name, value).map_err(|problem| error(2, value, problem))?);
    }
    match *found {
        [] => Err(Error::NotSet(path.into())),
        [element] => {
            let mut doc = old.clone();
            doc.set_attr(element.id(), attribute, value);
            if object.kind == Kind::Property {
                cib_model::renamed::mirror(&mut doc, object.id(), rest, Some(value));
            }
            Ok(doc)
        }
        _ => Err(Error::AmbiguousPath { path: path.into(), count: found.len() }),
    }
}
