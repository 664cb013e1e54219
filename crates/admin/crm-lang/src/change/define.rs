//! Stores definitions in a configuration. An object that a definition does not change is not touched, and a changed one
//! keeps its place.

use std::collections::{HashMap, HashSet};

use cib_model::nvset::{NvPair, NvSet};
use cib_model::{removal, renamed};
use xml::{Document, Element, NodeId};

use super::constraints::{self, Replacement};
use super::ids::Ids;
use super::prepare::{self, Plan};
use super::{Changed, Method, remove};
use crate::declared::operational::Operational;
use crate::object::{MEMBER, own_id, section};
use crate::parse::{Definition, Notation};
use crate::{Environment, Error, Key, Kind, Object, objects};

pub(crate) fn define(
    old: &Document,
    definitions: Vec<Definition>,
    method: Method<'_>,
    environment: &Environment,
) -> Result<Changed, Error> {
    let existing = objects(old);
    let renamed_properties = renamed_properties(&definitions, method);
    let mut plans = prepare::plans(old, &existing, definitions, method, environment)?;
    plans.iter().try_for_each(|plan| check_allowed(plan, method).map_err(|error| error.at(plan.new.line)))?;
    // An object that changes its kind is deleted and created anew.
    plans
        .iter_mut()
        .for_each(|plan| plan.old = plan.old.filter(|old| is_same_family(old.kind, plan.new.kind)));
    let defined: HashSet<NodeId> = plans.iter().filter_map(|plan| Some(plan.old?.element.id())).collect();
    let mut doomed: Vec<Object<'_>> = existing
        .iter()
        .copied()
        .filter(|object| !defined.contains(&object.element.id()) && is_replaced(*object, method))
        .collect();
    if matches!(method, Method::Declare { .. }) {
        let operational = Operational::of(old);
        doomed.retain(|object| !operational.has_object(*object));
    }
    let doomed_ids: HashSet<&str> =
        doomed.iter().filter(|object| object.kind != Kind::Node).map(|object| object.id()).collect();
    let adds_resource = plans.iter().any(|plan| plan.old.is_none() && plan.new.kind.is_resource());
    // Unchanged statements follow the deletion of an object that they name, as with `delete`. If a resource is added too,
    // the user has more probably changed an id and overlooked a reference.
    let is_strict = adds_resource || matches!(method, Method::Replace | Method::Declare { .. });
    let (unchanged, mut plans): (Vec<Plan<'_>>, Vec<Plan<'_>>) = plans.into_iter().partition(|plan| {
        plan.is_unchanged() && !(is_strict && references(&plan.new, method).any(|id| doomed_ids.contains(id)))
    });

    let released = plans.iter().filter_map(|plan| plan.old).chain(doomed.iter().copied());
    let released: HashSet<NodeId> = released.map(|object| object.element.id()).collect();
    let mut ids = Ids::of(existing.iter().copied().filter(|object| !released.contains(&object.element.id())));
    assign_ids(&mut plans, &mut ids)?;

    let mut changed = Changed::from(old.clone());
    let doc = &mut changed.doc;
    let heirs = remove::take_out(doc, &doomed);
    let written: Vec<NodeId> = plans.iter().map(|plan| write(doc, plan)).collect();
    let stored = by_id(doc);
    for (plan, element) in plans.iter().zip(written) {
        let mut finish = || {
            check_references(&plan.new, method, &stored, &ids)?;
            check_node(doc, element, plan)?;
            link_members(doc, element, &stored)?;
            resolve_id_references(doc, element, &stored, &mut ids)
        };
        finish().map_err(|error| error.at(plan.new.line))?;
    }

    for [set_id, name, value] in &renamed_properties {
        renamed::mirror(doc, set_id, name, Some(value));
    }

    let given: HashSet<&str> = plans.iter().chain(&unchanged).map(|plan| plan.new.object().id()).collect();
    let containers = plans.iter().filter(|plan| plan.old.is_none()).map(|plan| &plan.new);
    adopt_constraints(&mut changed, containers, &given);
    remove::clean_up(old, &mut changed, &heirs)?;
    Ok(changed)
}

/// Set id, name and value of the renamed properties that are added to existing sets under only one of their names.
fn renamed_properties(definitions: &[Definition], method: Method<'_>) -> Vec<[String; 3]> {
    if matches!(method, Method::Replace | Method::Edit(_)) {
        return Vec::new();
    }
    let properties = definitions.iter().filter(|new| new.kind == Kind::Property);
    let sets: Vec<NvSet<'_>> = properties.filter_map(|new| NvSet::of(new.xml.root_element())).collect();
    let is_given = |name: &str| sets.iter().any(|set| set.pair(name).is_some());
    let mut found = Vec::new();
    // A rule without a set id makes a new set, in which the other name cannot be.
    for set in sets.iter().filter(|set| set.id().is_some() || set.rule().is_none()) {
        for (name, value) in set.pairs().filter_map(NvPair::entry) {
            if renamed::other_name(name).is_some_and(|other| !is_given(other)) {
                found.push([set.id().unwrap_or_default(), name, value].map(str::to_string));
            }
        }
    }
    found
}

/// The kind and the element of each object that has an id in the common namespace.
pub(super) fn by_id(doc: &Document) -> HashMap<String, (Kind, NodeId)> {
    objects(doc)
        .into_iter()
        .filter(|object| matches!(object.key(), Key::Id(_)))
        .map(|object| (object.id().to_string(), (object.kind, object.element.id())))
        .collect()
}

/// Whether an object can turn into one of the other kind in place.
fn is_same_family(old: Kind, new: Kind) -> bool {
    let is_clone = |kind| matches!(kind, Kind::Clone | Kind::Master);
    old == new || (is_clone(old) && is_clone(new)) || (old.is_constraint() && new.is_constraint())
}

/// Whether an existing object goes away unless it is defined.
fn is_replaced(object: Object<'_>, method: Method<'_>) -> bool {
    match method {
        Method::Create | Method::Update => false,
        Method::Push => true,
        Method::Declare { prunes } => prunes && object.kind != Kind::Node,
        Method::Replace => object.kind != Kind::Node,
        Method::Edit(selected) => selected.contains(&object.key()),
    }
}

fn check_allowed(Plan { new, old }: &Plan<'_>, method: Method<'_>) -> Result<(), Error> {
    let Some(old) = *old else { return Ok(()) };
    let id = || old.name().to_string();
    let is_addition = old.kind == new.kind
        && (old.kind == Kind::Node
            || old.kind.default_set().is_some()
            || (old.kind == Kind::Topology && old.element.children().next().is_none()));
    let is_member = new.notation == Notation::XmlMember && old.kind == new.kind;
    match method {
        Method::Create if !is_addition && !is_member => Err(Error::IdInUse(id())),
        Method::Edit(selected) if !selected.contains(&old.key()) && !is_member => {
            Err(Error::NotSelected(id()))
        }
        Method::Update | Method::Declare { .. } if !is_same_family(old.kind, new.kind) => {
            Err(Error::KindChanged { id: id(), actual: old.kind, new: new.kind })
        }
        _ => Ok(()),
    }
}

fn assign_ids<'d>(plans: &mut [Plan<'d>], ids: &mut Ids<'d>) -> Result<(), Error> {
    plans.iter().try_for_each(|plan| ids.reserve(&plan.new).map_err(|error| error.at(plan.new.line)))?;
    for Plan { new, old } in plans.iter_mut() {
        let root = new.xml.root();
        old.iter().for_each(|old| ids.inherit(&mut new.xml, root, old.element));
    }
    plans.iter_mut().for_each(|plan| ids.complete(&mut plan.new));
    Ok(())
}

/// Writes a definition into the configuration. A container has only references to its members afterwards.
fn write(doc: &mut Document, Plan { new, old }: &Plan<'_>) -> NodeId {
    let Some(old) = old else {
        let parent = section(doc, new.kind);
        return doc.import(parent, &new.xml, new.xml.root());
    };
    let element = old.element.id();
    remove::release_members(doc, element);
    doc.overwrite(element, &new.xml, new.xml.root());
    element
}

/// The ids that must exist for a definition to be stored. The schema allows tags and fencing levels to name anything, so an
/// existing configuration may have such names, and only a command is held to them.
fn references<'a>(new: &'a Definition, method: Method<'_>) -> impl Iterator<Item = &'a str> {
    let is_command = matches!(method, Method::Create);
    let inner = new.object().parts().flat_map(move |part| {
        let is_listed = matches!(part.name(), "role" | MEMBER) || (is_command && part.name() == "obj_ref");
        let direct = ["template", "reference", "id-ref"].into_iter().chain(is_listed.then_some("id"));
        direct
            .filter_map(move |name| part.attr(name))
            .chain(removal::devices(part).filter(move |_| is_command))
    });
    new.object().constrained().chain(inner)
}

pub(super) fn check_references(
    new: &Definition,
    method: Method<'_>,
    stored: &HashMap<String, (Kind, NodeId)>,
    ids: &Ids<'_>,
) -> Result<(), Error> {
    if let Some(id) = references(new, method).find(|id| !ids.is_taken(id)) {
        return Err(Error::not_found(
            id,
            stored.keys().map(String::as_str).collect::<std::collections::BTreeSet<_>>(),
        ));
    }
    let object = new.object();
    let kind_of = |id: &str| stored.get(id).map(|(kind, _)| *kind);
    let require = |id: &str, expected, fits: fn(Kind) -> bool| match kind_of(id) {
        Some(actual) if !fits(actual) && !new.is_xml() => {
            Err(Error::WrongKind { id: id.into(), actual, expected })
        }
        _ => Ok(()),
    };
    let is_collective = |kind| matches!(kind, Kind::Tag | Kind::Template);
    for id in object.constrained() {
        require(id, "a resource", |kind| kind.is_resource() || matches!(kind, Kind::Tag | Kind::Template))?;
        if new.notation == Notation::LoneResource && !kind_of(id).is_some_and(is_collective) {
            return Err(Error::LoneResource { constraint: object.id().into(), resource: id.into() });
        }
    }
    let mut roles = object.element.children_named("role").filter_map(|role| role.attr("id"));
    roles.try_for_each(|id| require(id, "a role", |kind| kind == Kind::Role))?;
    object
        .element
        .attr("template")
        .map_or(Ok(()), |id| require(id, "an rsc_template", |kind| kind == Kind::Template))
}

/// Refuses a new node that has the id of another one.
fn check_node(doc: &Document, element: NodeId, Plan { new, old }: &Plan<'_>) -> Result<(), Error> {
    let siblings = doc.element(element).parent().filter(|_| new.kind == Kind::Node && old.is_none());
    let mut others = siblings
        .into_iter()
        .flat_map(Element::children)
        .filter(|other| other.id() != element)
        .filter_map(Object::of);
    let node = new.object();
    match others.find(|other| other.id() == node.id()) {
        Some(other) => Err(Error::NodeIdInUse {
            id: node.id().into(),
            actual: other.name().into(),
            given: node.name().into(),
        }),
        None => Ok(()),
    }
}

/// Refuses a resource that cannot become a member of a container of this kind.
pub(super) fn check_member(container: Kind, member: Object<'_>) -> Result<(), Error> {
    let takes_groups = matches!(container, Kind::Clone | Kind::Master);
    if member.kind != Kind::Primitive && !(takes_groups && member.kind == Kind::Group) {
        let expected = if takes_groups { "a primitive or a group" } else { "a primitive" };
        return Err(Error::WrongKind { id: member.id().into(), actual: member.kind, expected });
    }
    match member.container() {
        Some(other) => Err(Error::AlreadyMember { member: member.id().into(), container: other.id().into() }),
        None => Ok(()),
    }
}

/// Moves the members of a container into it.
pub(super) fn link_members(
    doc: &mut Document,
    container: NodeId,
    stored: &HashMap<String, (Kind, NodeId)>,
) -> Result<(), Error> {
    let Some(container_kind) = Kind::of(doc.element(container)) else { return Ok(()) };
    for reference in doc.element(container).children_named(MEMBER).map(Element::id).collect::<Vec<_>>() {
        let id = doc.attr(reference, "id").unwrap_or_default();
        let &(kind, member) = stored.get(id).ok_or_else(|| Error::not_found(id, []))?;
        check_member(container_kind, Object { kind, element: doc.element(member) })?;
        doc.move_to(member, container, Some(reference));
        doc.remove(reference);
    }
    Ok(())
}

/// `$id-ref` may name an object instead of its set, rule or operations. This makes it refer to the first such element.
fn resolve_id_references(
    doc: &mut Document,
    element: NodeId,
    stored: &HashMap<String, (Kind, NodeId)>,
    ids: &mut Ids<'_>,
) -> Result<(), Error> {
    let parts = Object::of(doc.element(element)).into_iter().flat_map(Object::parts);
    let referring: Vec<_> =
        parts.filter_map(|part| Some((part.id(), *stored.get(part.attr("id-ref")?)?))).collect();
    for (reference, (kind, owner)) in referring {
        let (owner, name) = (Object { kind, element: doc.element(owner) }, doc.name(reference));
        let target =
            owner.parts().filter(|part| part.name() == name && part.id() != reference).min_by_key(|part| {
                // The sets of an operation come second.
                part.id() != owner.element.id() && part.parent().map(Element::id) != Some(owner.element.id())
            });
        let target = target
            .ok_or_else(|| Error::NothingToReference { object: owner.id().into(), element: name.into() })?;
        let (node, id) = (target.id(), target.attr("id-ref").or(own_id(target)).map(str::to_string));
        let id = match id {
            Some(id) => id,
            None => {
                let id = ids.fresh(&format!("{}-{name}", owner.id()));
                doc.set_attr(node, "id", &id);
                id
            }
        };
        doc.set_attr(reference, "id-ref", &id);
    }
    Ok(())
}

/// Makes the constraints on the members of new containers refer to the containers, except those that were just `given`.
fn adopt_constraints<'a>(
    changed: &mut Changed,
    containers: impl Iterator<Item = &'a Definition>,
    given: &HashSet<&str>,
) {
    let parents: HashMap<&str, &str> = containers
        .flat_map(|container| container.members().map(|member| (member, container.object().id())))
        .collect();
    if parents.is_empty() {
        return;
    }
    let replacement = |id: &str| {
        let parent = parents.get(id)?;
        // A new group may be in a new clone.
        let outermost = parents.get(parent).unwrap_or(parent);
        Some(Replacement { direct: Some(outermost), in_sets: Some(outermost) })
    };
    constraints::replace(changed, &replacement, given);
}
