//! The administrator's references to an address that is removed from a virtual IP.
//!
//! All addresses move together, so a constraint, tag or group that names one of them concerns the whole virtual IP. Deleting it
//! with the address would stop the dependents, and then let them and the remaining addresses run apart.

use std::collections::BTreeSet;

use admin::resource::State;
use admin::{Error, reports};
use base::Task;
use cib_model::constraint::{self, Constraint};
use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::resource::{Kind, Resource};
use cib_model::vip::{self, CONSTRAINT_PREFIX, Part, VirtualIp};
use cib_model::{find, id};
use scheduler::{ClusterState, Settings};
use xml::{Document, Element, NodeId};

use super::edit::Primitive;
use super::pairs;

/// The attributes with which a constraint without sets names its resources.
const OPERANDS: [&str; 4] = ["rsc", "with-rsc", "first", "then"];

reports! {
    enum HandoverReport {
        Unmanaged { id: String } = Other(
            "{id} is unmanaged, or its node is in maintenance, so no address can be removed. Nothing was changed"
        ),
        Apart { id: String, leader: String } = Other(
            "{id} does not run beside {leader}, and the removal would apply its settings or constraints to all addresses. \
             Nothing was changed. Start it first ('relevo why {id}'), or remove it with 'pcs resource delete {id}'"
        ),
        Loop { from: String, to: String } = Other(
            "Another resource is ordered between {from} and {to}, so {to} cannot take over the constraints of {from}. Nothing \
             was changed. Delete one of these orderings first ('pcs constraint ref {from} {to}')"
        ),
    }
}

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

/// Refuses a removal of addresses that could not be completed, or that would harm the remaining ones. `heir` leads these.
pub(super) fn require_safe_handover(
    cib: &Document,
    vip: &VirtualIp<'_>,
    obsolete: &[String],
    heir: &str,
) -> Result<(), Error> {
    if obsolete.is_empty() {
        return Ok(());
    }
    let state = State::of(cib);
    let leader = vip.leader.id();
    let holders = state.active(leader).started;

    for id in vip.parts(Part::Address).map(Resource::id) {
        let nodes = state.active(id).started;
        if !nodes.is_empty() && !state.is_managed(id) {
            return Err(Error::failed(HandoverReport::Unmanaged { id: id.into() }));
        }

        let is_passed_on = obsolete.iter().any(|one| one == id) && exist(cib, id);
        if (id == heir || is_passed_on) && !holders.is_empty() && nodes != holders {
            return Err(Error::failed(HandoverReport::Apart { id: id.into(), leader: leader.into() }));
        }
        if is_passed_on && has_resource_between(cib, id, heir) {
            return Err(Error::failed(HandoverReport::Loop { from: id.into(), to: heir.into() }));
        }
    }
    Ok(())
}

/// Whether mandatory orderings put the start of another resource between those of two addresses.
fn has_resource_between(cib: &Document, one: &str, other: &str) -> bool {
    let state = ClusterState::read(cib.clone(), &Settings::default());
    let top = |resource| state.config.top(resource);
    let (Some(one), Some(other)) = (state.find(one).map(top), state.find(other).map(top)) else {
        return false;
    };

    let constraints = scheduler::constraints::read(&state);
    let starts =
        constraints.prerequisites().filter(|[_, (_, task)]| [Task::Start, Task::Promote].contains(task));
    let orderings = Vec::from_iter(starts.map(|[(first, _), (then, _)]| (top(first), top(then))));
    let successors =
        |resource| orderings.iter().filter(move |(first, _)| *first == resource).map(|(_, then)| *then);

    [(one, other), (other, one)].into_iter().any(|(first, last)| {
        let mut visited = BTreeSet::from([first]);
        let mut unvisited = Vec::from_iter(successors(first).filter(|next| *next != last));
        while let Some(resource) = unvisited.pop() {
            if visited.insert(resource) {
                unvisited.extend(successors(resource));
            }
        }
        first != last && visited.contains(&last)
    })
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
