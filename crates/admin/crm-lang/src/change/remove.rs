//! Deleting objects, and its effect on the objects that refer to them.

use std::collections::{HashMap, HashSet};

use cib_model::removal::{Removal, Section};
use xml::{Document, Element, NodeId};

use super::constraints::{self, Replacement};
use super::{Changed, Notice};
use crate::object::{elements, is_member, own_id};
use crate::{Error, Kind, Object, objects};

/// For each deleted container, the member that inherits its constraints.
pub(super) type Heirs<'d> = HashMap<&'d str, &'d str>;

/// Makes the members of a container top-level resources, in the container's place.
pub(super) fn release_members(doc: &mut Document, container: NodeId) {
    let members: Vec<NodeId> =
        doc.element(container).children().filter(|child| is_member(*child)).map(Element::id).collect();
    let ancestors = std::iter::successors(Some(doc.element(container)), |inner| inner.parent());
    let outermost = ancestors.take_while(|ancestor| is_member(*ancestor)).last();
    if let Some((section, outermost)) = outermost.and_then(|top| Some((top.parent()?.id(), top.id()))) {
        members.into_iter().for_each(|member| doc.move_to(member, section, Some(outermost)));
    }
}

/// Removes objects from a copy of their document. Their members remain.
pub(super) fn take_out<'d>(doc: &mut Document, doomed: &[Object<'d>]) -> Heirs<'d> {
    fn heir<'d>(container: Object<'d>, doomed: &HashSet<NodeId>) -> Option<&'d str> {
        container.members().find_map(|member| {
            if doomed.contains(&member.element.id()) { heir(member, doomed) } else { Some(member.id()) }
        })
    }
    for object in doomed {
        release_members(doc, object.element.id());
        doc.remove(object.element.id());
    }
    let elements: HashSet<NodeId> = doomed.iter().map(|object| object.element.id()).collect();
    doomed.iter().filter_map(|object| Some((object.id(), heir(*object, &elements)?))).collect()
}

/// Removes the references to ids that `old` had and that are gone, and whatever has no meaning without them.
///
/// # Errors
/// If a reference cannot be dropped without changing another resource's options.
pub(super) fn clean_up(old: &Document, changed: &mut Changed, heirs: &Heirs<'_>) -> Result<(), Error> {
    loop {
        remove_emptied_containers(old, changed);
        let present: HashSet<&str> = elements(&changed.doc).filter_map(own_id).collect();
        let gone: HashSet<&str> =
            elements(old).filter_map(own_id).filter(|id| !present.contains(id)).collect();
        if gone.is_empty() {
            return Ok(());
        }
        let size = changed.doc.len();
        let replacement = |id: &str| {
            let direct = heirs.get(id).copied().filter(|heir| !gone.contains(heir));
            gone.contains(id).then_some(Replacement { direct, in_sets: None })
        };
        constraints::replace(changed, &replacement, &HashSet::new());
        remove_entries(changed, &gone);
        if changed.doc.len() == size {
            return check_shared(&changed.doc, &gone);
        }
    }
}

fn remove_emptied_containers(old: &Document, changed: &mut Changed) {
    let is_empty = |object: &Object<'_>| {
        object.kind.is_container() && object.kind != Kind::Bundle && object.members().next().is_none()
    };
    // The last member of a group may also have been all that a clone had.
    for _ in [Kind::Group, Kind::Clone] {
        let mut empty: Vec<Object<'_>> = objects(&changed.doc).into_iter().filter(is_empty).collect();
        if empty.is_empty() {
            return;
        }
        let filled = objects(old).into_iter().filter(|object| object.members().next().is_some());
        let filled: HashSet<&str> = filled.map(Object::id).collect();
        empty.retain(|object| filled.contains(object.id()));
        changed
            .notices
            .extend(empty.iter().map(|object| Notice::Deleted { kind: object.kind, id: object.id().into() }));
        let empty: Vec<NodeId> = empty.iter().map(|object| object.element.id()).collect();
        empty.into_iter().for_each(|container| changed.doc.remove(container));
    }
}

/// Removes the entries of tags, the permissions and the role assignments that name what is gone. Constraints have crmsh's
/// rules of inheritance. Fencing levels stay as they are, as in crmsh: a level that lacked one of two power supplies would
/// report success for a node that is still running.
fn remove_entries(changed: &mut Changed, gone: &HashSet<&str>) {
    let ids = Vec::from_iter(gone.iter().copied());
    let removal = Removal::of_references(&changed.doc, &ids, &[Section::Tags, Section::Acls]);
    for object in objects(&changed.doc) {
        let (kind, id) = (object.kind, object.id());
        if removal.removes(object.element) {
            changed.notices.push(Notice::Deleted { kind, id: id.into() });
            continue;
        }
        for entry in object.element.children().filter(|entry| removal.removes(*entry)) {
            let from = entry.attr("reference").or(entry.attr("id")).unwrap_or_default().into();
            changed.notices.push(Notice::Updated { kind, id: id.into(), from, to: None });
        }
    }
    removal.apply(&mut changed.doc);
}

fn check_shared(doc: &Document, gone: &HashSet<&str>) -> Result<(), Error> {
    for object in objects(doc) {
        let mut targets =
            object.parts().filter_map(|part| part.attr("id-ref").or_else(|| part.attr("template")));
        if let Some(id) = targets.find(|id| gone.contains(id)) {
            return Err(Error::StillReferenced { id: id.into(), user: object.name().into() });
        }
    }
    Ok(())
}
