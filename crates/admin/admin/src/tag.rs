//! Tags: one name for several resources.

use std::collections::BTreeSet;

use cib_model::constraint;
use cib_model::find::{self, section};
use serde::Serialize;
use xml::{Document, Element, NodeId};

use crate::report::{common, plural, quoted_list, strings};
use crate::{Env, Error, Report, Reports, reports};

reports! {
    pub enum TagReport {
        ContainsItself = TagCannotContainItself("Tag cannot contain itself"),
        DuplicateIds { duplicate_ids_list: Vec<String>, add_or_not_remove: bool } = TagAddRemoveIdsDuplication(
            "Ids to {} must be unique, duplicate ids: {}",
            if *add_or_not_remove { "add" } else { "remove" },
            quoted_list(duplicate_ids_list)
        ),
        Referenced { tag_id: String, constraint_id_list: Vec<String> } = TagCannotRemoveTagReferencedInConstraints(
            "Tag '{tag_id}' cannot be removed because it is referenced in constraint{} {}",
            plural(constraint_id_list.len()),
            quoted_list(constraint_id_list)
        ),
        AdjacentWithoutIds { adjacent_id: String } =
            TagCannotSpecifyAdjacentIdWithoutIdsToAdd("Cannot specify adjacent id '{adjacent_id}' without ids to add"),
        AddedAndRemoved { idref_list: Vec<String> } = TagCannotAddAndRemoveIdsAtTheSameTime(
            "Ids cannot be added and removed at the same time: {}",
            quoted_list(idref_list)
        ),
        AlreadyMembers { tag_id: String, idref_list: Vec<String> } = TagCannotAddReferenceIdsAlreadyInTheTag(
            "Cannot add reference id{} already in the tag '{tag_id}': {}",
            plural(idref_list.len()),
            quoted_list(idref_list)
        ),
        NotMembers { tag_id: String, id_list: Vec<String> } =
            TagIdsNotInTheTag("Tag '{tag_id}' does not contain id{}: {}", plural(id_list.len()), quoted_list(id_list)),
        AdjacentNotMember { adjacent_id: String, tag_id: String } = TagAdjacentReferenceIdNotInTheTag(
            "There is no reference id '{adjacent_id}' in the tag '{tag_id}', cannot put reference ids next to it in \
             the tag"
        ),
        NextToItself { adjacent_id: String } = TagCannotPutIdNextToItself("Cannot put id '{adjacent_id}' next to itself."),
        AdjacentRemoved { adjacent_id: String } =
            TagCannotRemoveAdjacentId("Cannot remove id '{adjacent_id}' next to which ids are being added"),
        WouldBeEmpty { tag_id: String } = TagCannotRemoveReferencesWithoutRemovingTag(
            "There would be no references left in the tag '{tag_id}', please remove the whole tag using the 'pcs tag \
             remove {tag_id}' command"
        ),
    }
}

#[derive(Debug, Serialize)]
pub struct Tag<'a> {
    pub id: &'a str,
    #[serde(rename = "idref_list")]
    pub members: Vec<&'a str>,
}

impl<'a> Tag<'a> {
    fn new(element: Element<'a>) -> Tag<'a> {
        let members = element.children().filter_map(|member| member.attr("id")).collect();
        Tag { id: element.attr("id").unwrap_or_default(), members }
    }
}

/// Tags as data.
#[derive(Debug, Serialize)]
pub struct Config<'a> {
    pub tags: Vec<Tag<'a>>,
}

/// Where added members go.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Position {
    End,
    Before(String),
    After(String),
}

#[derive(Debug, Clone)]
pub struct Update {
    pub id: String,
    pub add: Vec<String>,
    pub remove: Vec<String>,
    /// With a position other than the end, `add` may name present members, which are moved.
    pub position: Position,
}

fn elements(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    doc.root_element()
        .path(&["configuration", "tags"])
        .into_iter()
        .flat_map(|tags| tags.children_named("tag"))
}

pub fn all(doc: &Document) -> Vec<Tag<'_>> {
    elements(doc).map(Tag::new).collect()
}

/// The tags with these ids, or all tags if there are no ids.
pub fn config<'a>(doc: &'a Document, ids: &[String]) -> Result<Config<'a>, Error> {
    if ids.is_empty() {
        return Ok(Config { tags: all(doc) });
    }
    let (mut tags, mut missing) = (Vec::new(), Vec::new());
    for id in ids {
        match find(doc, id) {
            Ok(tag) => tags.push(Tag::new(doc.element(tag))),
            Err(report) => missing.push(report),
        }
    }
    if missing.is_empty() { Ok(Config { tags }) } else { Err(Error::Invalid(missing)) }
}

fn find(doc: &Document, id: &str) -> Result<NodeId, Report> {
    let found = elements(doc).find(|tag| tag.attr("id") == Some(id));
    found.map(Element::id).ok_or_else(|| common::id_not_found(doc, "tag", id))
}

/// The ids that satisfy `test`, sorted and each once. `None` if there are none.
fn matching(ids: &[String], mut test: impl FnMut(&String) -> bool) -> Option<Vec<String>> {
    let found: BTreeSet<&String> = ids.iter().filter(|id| test(id)).collect();
    (!found.is_empty()).then(|| strings(found))
}

fn duplicates(ids: &[String], add_or_not_remove: bool) -> Option<Report> {
    let duplicate_ids_list = matching(ids, |id| ids.iter().filter(|other| *other == id).count() > 1)?;
    Some(Report::new(TagReport::DuplicateIds { duplicate_ids_list, add_or_not_remove }))
}

fn not_a_resource(doc: &Document, id: &str) -> Option<Report> {
    find::resource(doc, id).is_none().then(|| crate::resource::missing(doc, id, crate::resource::ANY))
}

fn check_added(doc: &Document, ids: &[String], found: &mut Reports) {
    found.extend(duplicates(ids, true));
    let mut seen = BTreeSet::new();
    found.extend(ids.iter().filter(|id| seen.insert(*id)).filter_map(|id| not_a_resource(doc, id)));
}

pub fn create(env: &mut Env<'_>, id: &str, members: &[String]) -> Result<(), Error> {
    env.change(|env, doc| {
        let mut found = Reports(common::invalid_new_id(doc, "id", id));
        found.extend(
            members.iter().any(|member| member == id).then(|| Report::new(TagReport::ContainsItself)),
        );
        found.extend(members.iter().filter_map(|member| not_a_resource(doc, member)));
        found.extend(duplicates(members, true));
        env.settle(found)?;
        let tags = section(doc, "tags");
        let tag = doc.append_with(tags, "tag", &[("id", id)]);
        for member in members {
            doc.append_with(tag, "obj_ref", &[("id", member)]);
        }
        Ok(())
    })
}

/// Deletes tags that no constraint refers to.
pub fn delete(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    env.change(|env, doc| {
        let mut found = Reports::default();
        for id in ids {
            let users = strings(constraint::all(doc).filter(|one| one.mentions(id)).map(|one| one.id()));
            if !users.is_empty() {
                found.push(Report::new(TagReport::Referenced {
                    tag_id: id.clone(),
                    constraint_id_list: users,
                }));
            }
        }
        let mut tags = BTreeSet::new();
        for id in ids {
            match find(doc, id) {
                Ok(tag) => drop(tags.insert(tag)),
                Err(report) => found.push(report),
            }
        }
        env.settle(found)?;
        tags.into_iter().for_each(|tag| doc.remove(tag));
        Ok(())
    })
}

fn member(doc: &Document, tag: NodeId, id: &str) -> Option<NodeId> {
    doc.element(tag).children().find(|member| member.attr("id") == Some(id)).map(Element::id)
}

fn check_update(doc: &Document, tag: NodeId, update: &Update) -> Reports {
    let Update { id, add, remove, position } = update;
    let adjacent = match position {
        Position::End => None,
        Position::Before(id) | Position::After(id) => Some(id),
    };
    let is_member = |id: &String| member(doc, tag, id).is_some();
    let mut found = Reports::default();
    if let Some(adjacent_id) = adjacent.filter(|_| add.is_empty()).cloned() {
        found.push(Report::new(TagReport::AdjacentWithoutIds { adjacent_id }));
    }
    if let Some(idref_list) = matching(add, |id| remove.contains(id)) {
        found.push(Report::new(TagReport::AddedAndRemoved { idref_list }));
    }
    check_added(doc, add, &mut found);
    if let Some(idref_list) = matching(add, is_member).filter(|_| adjacent.is_none()) {
        found.push(Report::new(TagReport::AlreadyMembers { tag_id: id.clone(), idref_list }));
    }
    found.extend(duplicates(remove, false));
    if let Some(id_list) = matching(remove, |id| !is_member(id)) {
        found.push(Report::new(TagReport::NotMembers { tag_id: id.clone(), id_list }));
    }
    let Some(adjacent) = adjacent else { return found };
    if !is_member(adjacent) {
        found.push(Report::new(TagReport::AdjacentNotMember {
            adjacent_id: adjacent.clone(),
            tag_id: id.clone(),
        }));
        return found;
    }
    if add.contains(adjacent) {
        found.push(Report::new(TagReport::NextToItself { adjacent_id: adjacent.clone() }));
    }
    if remove.contains(adjacent) {
        found.push(Report::new(TagReport::AdjacentRemoved { adjacent_id: adjacent.clone() }));
    }
    found
}

pub fn update(env: &mut Env<'_>, update: &Update) -> Result<(), Error> {
    env.change(|env, doc| {
        let tag = find(doc, &update.id).map_err(|missing| {
            let mut found = Reports(vec![missing]);
            check_added(doc, &update.add, &mut found);
            Error::Invalid(found.0)
        })?;
        env.settle(check_update(doc, tag, update))?;
        for id in update.remove.iter().chain(&update.add) {
            if let Some(old) = member(doc, tag, id) {
                doc.remove(old);
            }
        }
        let next = match &update.position {
            Position::End => None,
            Position::Before(id) => member(doc, tag, id),
            Position::After(id) => member(doc, tag, id).and_then(|member| doc.next_sibling(member)),
        };
        for id in &update.add {
            let reference = doc.append_with(tag, "obj_ref", &[("id", id)]);
            if next.is_some() {
                doc.move_to(reference, tag, next);
            }
        }
        if doc.child_elements(tag).is_empty() {
            return Err(Report::new(TagReport::WouldBeEmpty { tag_id: update.id.clone() }).into());
        }
        Ok(())
    })
}
