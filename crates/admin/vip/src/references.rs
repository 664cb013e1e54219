//! The administrator's references to an address that is removed from a virtual IP.
//!
//! All addresses move together, so a constraint, tag or group that names one of them concerns the whole virtual IP. Deleting it
//! with the address would stop the dependents, and then let them and the remaining addresses run apart.

use cib_model::constraint::{self, Constraint};
use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::resource::{Kind, Resource};
use cib_model::vip::{self, CONSTRAINT_PREFIX, VirtualIp};
use cib_model::{find, id};
use xml::{Document, Element, NodeId};

use super::edit::Primitive;
use super::pairs;

/// The attributes with which a constraint without sets names its resources.
const OPERANDS: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

fn constraints<'a>(cib: &'a Document, address: &str) -> Vec<Constraint<'a>> {
    let others = constraint::all(cib).filter(|one| !one.id().starts_with(CONSTRAINT_PREFIX));
    others.filter(|one| one.mentions(address)).collect()
}

/// The element with which a tag or a resource set lists a resource.
fn entry<'a>(list: Element<'a>, resource: &str) -> Option<Element<'a>> {
    list.children().find(|member| member.attr("id") == Some(resource))
}

fn tags<'a>(cib: &'a Document, address: &str) -> Vec<Element<'a>> {
    let section = cib.root_element().path(&["configuration", "tags"]);
    section.into_iter().flat_map(Element::children).filter(|tag| entry(*tag, address).is_some()).collect()
}

fn group<'a>(cib: &'a Document, address: &str) -> Option<Resource<'a>> {
    Resource::find(cib, address)?.parent_of_kind(Kind::Group)
}

pub(super) fn exist(cib: &Document, address: &str) -> bool {
    !constraints(cib, address).is_empty() || !tags(cib, address).is_empty() || group(cib, address).is_some()
}

/// The administrator's meta attributes that a new first address takes over. Without them, a disabled virtual IP would start.
pub(super) fn inherited_meta(cib: &Document, former: &VirtualIp<'_>, heir: &str) -> Option<Primitive> {
    // An interrupted removal has left the address untied, and has disabled it only in order to delete it.
    let id = former.leader.id();
    if id == heir || !former.constraints().iter().any(|one| one.mentions(id)) {
        return None;
    }

    let (old, new) = (Resource::find(cib, id)?, Resource::find(cib, heir)?);
    let own = [vip::OWNER, vip::FAST, vip::QUORUM, vip::WITHOUT_QUORUM.0];
    let mut meta = Vec::from_iter(nvset::own_pairs(old.element(), SetKind::Meta).filter_map(NvPair::entry));
    meta.retain(|(name, value)| !own.contains(name) && new.meta(name) != Some(value));
    (!meta.is_empty()).then(|| Primitive { id: heir.into(), meta: pairs(&meta), ..Primitive::default() })
}

/// The id that a move or ban of `from` gets for `to`, because the commands that clear one find it by its id.
fn id_of_move(constraint: &str, from: &str, to: &str) -> Option<String> {
    if constraint.strip_prefix("cli-prefer-") == Some(from) {
        return Some(format!("cli-prefer-{to}"));
    }
    let node = constraint.strip_prefix(&format!("cli-ban-{from}-on-"))?;
    Some(format!("cli-ban-{to}-on-{node}"))
}

/// Makes the references to `from` name `to`. Where both are named already, only `to` remains.
pub(super) fn replace(cib: &mut Document, from: &str, to: &str) {
    let before = cib.clone();
    for constraint in constraints(&before, from) {
        replace_in_constraint(cib, constraint, from, to);
    }

    for tag in tags(&before, from) {
        match entry(tag, from) {
            Some(member) if entry(tag, to).is_some() => cib.remove(member.id()),
            Some(member) => cib.set_attr(member.id(), "id", to),
            None => {}
        }
    }

    replace_in_group(cib, &before, from, to);
}

fn replace_in_constraint(cib: &mut Document, constraint: Constraint<'_>, from: &str, to: &str) {
    let node = constraint.node();
    if constraint.mentions(to) {
        if !find::drop_references(cib, node, from) {
            cib.remove(node);
        }
        return;
    }

    if let Some(id) = id_of_move(constraint.id(), from, to) {
        if id::exists(cib, &id) {
            return cib.remove(node);
        }
        cib.set_attr(node, "id", &id);
    }

    for name in OPERANDS.into_iter().filter(|name| constraint.attr(name) == Some(from)) {
        cib.set_attr(node, name, to);
    }
    for member in constraint.sets().filter_map(|set| entry(set.element(), from)) {
        cib.set_attr(member.id(), "id", to);
    }
}

/// Takes `from` out of its group, so that its stop does not stop the later members.
fn replace_in_group(cib: &mut Document, before: &Document, from: &str, to: &str) {
    let Some(group) = group(before, from) else { return };
    let (Some(old), Some(new)) = (Resource::find(before, from), Resource::find(before, to)) else { return };

    if new.parent().is_none() {
        cib.move_to(new.node(), group.node(), Some(old.node()));
    } else if group.children().count() < 2 {
        // A group cannot be empty, and is deleted with its last member.
        return;
    }

    let section = find::resources(cib);
    cib.move_to(old.node(), section, None);
}

/// Undoes [`replace`]. `before` is the CIB to which it was applied.
pub(super) fn restore(cib: &mut Document, from: &str, to: &str, before: &Document) {
    let constraints = constraints(before, from).into_iter().map(|one| ("constraints", one.element()));
    let tags = tags(before, from).into_iter().map(|tag| ("tags", tag));
    for (section, original) in constraints.chain(tags) {
        let id = original.attr("id").unwrap_or_default();
        let renamed = id_of_move(id, from, to).filter(|renamed| !id::exists(before, renamed));
        if let Some(changed) = id::find(cib, renamed.as_deref().unwrap_or(id)).map(Element::id) {
            cib.remove(changed);
        }
        let section = find::section(cib, section);
        cib.import(section, before, original.id());
    }

    // Of two neighbours, the later one must be in its place first.
    let moved = Vec::from_iter(Resource::all(before).filter(|one| [from, to].contains(&one.id())));
    for original in moved.into_iter().rev() {
        restore_position(cib, original);
    }
}

fn restore_position(cib: &mut Document, original: Resource<'_>) {
    let section = find::resources(cib);
    let present = |resource: Resource<'_>| -> Option<NodeId> { find::resource(cib, resource.id()) };

    let siblings =
        original.element().parent().into_iter().flat_map(Element::children).filter_map(Resource::of);
    let next = siblings.skip_while(|one| one.id() != original.id()).skip(1).find_map(present);
    let parent = original.parent().and_then(present).unwrap_or(section);
    if let Some(node) = present(original) {
        cib.move_to(node, parent, next);
    }
}
