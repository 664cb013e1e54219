//! Groups.

use admin::report::quoted_list;
use admin::{Report, Reports};
use cib_model::find::resources;
use cib_model::{find, id, removal};
use xml::{Document, NodeId};

use super::{change_and_show, change_then_show, missing};
use crate::context::Context;
use crate::report::{Failure, Outcome};

/// The group with this id, made at the end of the resources when there is none.
///
/// # Errors
/// When the id is malformed or belongs to something else.
pub(super) fn group_or_new(doc: &mut Document, group_id: &str) -> Result<NodeId, Failure> {
    if let Some(found) = find::resource(doc, group_id) {
        if doc.name(found) == "group" {
            return Ok(found);
        }
        return Err(Failure::issue(Report::new(format!("'{group_id}' is not a group"))));
    }
    if id::exists(doc, group_id) {
        return Err(Failure::issue(Report::new(format!("'{group_id}' is not a group"))));
    }
    id::validate("group name", group_id).map_err(|e| Failure::issue(Report::new(e)))?;
    let top = resources(doc);
    Ok(doc.append_with(top, "group", &[("id", group_id)]))
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [group_id, members @ ..] = words else { return Err(Failure::USAGE) };
    if members.is_empty() {
        return Err(Failure::USAGE);
    }
    let before = context.options.value("--before").map(str::to_string);
    let after = context.options.value("--after").map(str::to_string);
    if before.is_some() && after.is_some() {
        return Err(Failure::usage("you cannot specify both --before and --after"));
    }
    change_and_show(context, std::slice::from_ref(group_id), |context, doc| {
        let beside = before.as_deref().or(after.as_deref());
        if let Some(other) = beside.filter(|other| !id::exists(doc, other)) {
            return Err(Failure::issue(missing(doc, other, "")));
        }
        let mut issues = Reports::default();
        if !id::exists(doc, group_id) {
            issues.0.extend(id::faults("group name", group_id).into_iter().map(Report::new));
        }
        let nodes = members_to_move(doc, members, &mut issues);
        let group = find::resource(doc, group_id).filter(|found| doc.name(*found) == "group");
        if group.is_some() || !id::exists(doc, group_id) {
            check_members(doc, group, group_id, &nodes, beside, &mut issues);
        } else {
            issues.push(Report::new(format!("'{group_id}' is not a group")));
        }
        context.settle(issues)?;
        let group = group_or_new(doc, group_id)?;
        let anchor = anchor(doc, before.as_deref(), after.as_deref(), &nodes);
        check_emptied(doc, Some(group), &nodes)?;
        for node in nodes {
            let old = doc.parent(node);
            doc.move_to(node, group, anchor);
            if let Some(old) = old.filter(|o| *o != group && doc.name(*o) == "group") {
                drop_if_empty(doc, old);
            }
        }
        Ok(())
    })
}

/// A group goes with its last member, and the constraints, tags and permissions that name it would go unnoticed.
pub(super) fn check_emptied(doc: &Document, target: Option<NodeId>, moved: &[NodeId]) -> Outcome {
    let groups = moved.iter().filter_map(|node| doc.parent(*node));
    for group in groups.filter(|group| Some(*group) != target && doc.name(*group) == "group") {
        let members = find::primitives_in(doc, group);
        if !members.iter().all(|member| moved.contains(member)) {
            continue;
        }
        let mut going = std::iter::once(group).chain(find::wrapper(doc, group));
        if going.any(|node| removal::is_named(doc, node)) {
            let id = doc.attr(group, "id").unwrap_or_default();
            let plural = if members.len() == 1 { "" } else { "s" };
            return Err(Failure::issue(Report::new(format!(
                "Unable to move resource{plural} {} as it would leave group '{id}' empty. Please, use the 'pcs resource \
                 ungroup {id}' command first.",
                quoted_list(members.iter().filter_map(|member| doc.attr(*member, "id")))
            ))));
        }
    }
    Ok(())
}

/// The resources that are there, with what speaks against any of them.
fn members_to_move(doc: &Document, members: &[String], issues: &mut Reports) -> Vec<NodeId> {
    let absent = members.iter().filter(|member| !id::exists(doc, member));
    issues.0.extend(absent.map(|member| missing(doc, member, "")));
    let mut nodes = Vec::new();
    for member in members {
        let Some(found) = id::find(doc, member) else { continue };
        let node = found.id();
        nodes.push(node);
        let kind = doc.name(node);
        let outer = doc.parent(node).map_or("", |p| doc.name(p));
        let what = if find::is_stonith(found) { "stonith" } else { kind };
        if !find::is_resource(kind) {
            issues.push(Report::new(format!("'{member}' is not a resource")));
        } else if what != "primitive" {
            let what = if what == "master" { "clone" } else { what };
            issues.push(Report::new(format!(
                "'{member}' is a {what} resource, {what} resources cannot be put into a group"
            )));
        } else if matches!(outer, "clone" | "master" | "bundle") {
            let outer_id = doc.parent(node).and_then(|p| doc.attr(p, "id")).unwrap_or_default();
            let outer = if outer == "master" { "clone" } else { outer };
            issues.push(Report::new(format!(
                "'{member}' cannot be put into a group because its parent '{outer_id}' is a {outer} resource"
            )));
        }
    }
    nodes
}

/// What speaks against the members as a whole: each goes in once, and beside another one.
fn check_members(
    doc: &Document,
    group: Option<NodeId>,
    group_id: &str,
    nodes: &[NodeId],
    beside: Option<&str>,
    issues: &mut Reports,
) {
    let id = |node: &NodeId| doc.attr(*node, "id").unwrap_or_default();
    if nodes.is_empty() {
        let text = format!("Cannot modify group '{group_id}', no resources to add or remove specified");
        issues.push(Report::new(text));
    }
    let mut twice: Vec<&str> = nodes
        .iter()
        .enumerate()
        .filter(|(at, node)| nodes.iter().take(*at).any(|n| n == *node))
        .map(|(_, n)| id(n))
        .collect();
    twice.dedup();
    if !twice.is_empty() {
        issues.push(Report::new(format!(
            "Resources to add or remove must be unique, duplicate resources: {}",
            quoted_list(twice)
        )));
    }
    let is_inside = |node: &NodeId| group.is_some() && doc.parent(*node) == group;
    let Some(other) = beside else {
        // A member may be moved within its group, but only beside another one.
        let inside: Vec<&str> = nodes.iter().filter(|node| is_inside(node)).map(id).collect();
        if !inside.is_empty() {
            let (plural, they) = if inside.len() == 1 { ("", "it is") } else { ("s", "they are") };
            issues.push(Report::new(format!(
                "Cannot add resource{plural} {}, {they} already present in group '{group_id}'",
                quoted_list(inside)
            )));
        }
        return;
    };
    let other_node = id::find(doc, other).map(|found| found.id());
    if !other_node.as_ref().is_some_and(is_inside) {
        issues.push(Report::new(format!(
            "There is no resource '{other}' in the group '{group_id}', cannot add resources next to it"
        )));
    }
    if other_node.is_some_and(|node| nodes.contains(&node)) {
        issues.push(Report::new(format!("Cannot put resource '{other}' next to itself")));
    }
}

/// The member before which new ones go; none for the end.
fn anchor(doc: &Document, before: Option<&str>, after: Option<&str>, moving: &[NodeId]) -> Option<NodeId> {
    if let Some(before) = before {
        return find::resource(doc, before);
    }
    let mut next = doc.next_sibling(find::resource(doc, after?)?);
    while next.is_some_and(|n| moving.contains(&n)) {
        next = next.and_then(|n| doc.next_sibling(n));
    }
    next
}

/// A group without members goes, with its clone and what refers to them. Returns what to say about constraints.
pub(super) fn drop_if_empty(doc: &mut Document, group: NodeId) -> Vec<String> {
    if doc.element(group).children().any(|c| find::is_resource(c.name())) {
        return Vec::new();
    }
    let mut told = Vec::new();
    let outer = doc.parent(group).filter(|o| matches!(doc.name(*o), "clone" | "master"));
    for empty in std::iter::once(group).chain(outer) {
        let id = doc.attr(empty, "id").unwrap_or_default().to_string();
        told.extend(super::remove::drop_mentions(doc, &id));
        doc.remove(empty);
    }
    told
}

/// `G: A B`.
pub(super) fn list(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let doc = context.load()?;
    let lines: Vec<String> = find::all(&doc)
        .into_iter()
        .filter(|g| g.name() == "group")
        .map(|g| {
            let members: Vec<&str> = g.children_named("primitive").filter_map(|p| p.attr("id")).collect();
            format!("{}: {}", g.attr("id").unwrap_or_default(), members.join(" "))
        })
        .collect();
    context.lines(&lines);
    Ok(())
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [group_id, members @ ..] = words else { return Err(Failure::USAGE) };
    change_then_show(context, members, |context, doc| {
        let group = find::resource(doc, group_id)
            .filter(|g| doc.name(*g) == "group")
            .ok_or_else(|| Failure::Error(format!("Group '{group_id}' does not exist")))?;
        let inside: Vec<NodeId> =
            doc.child_elements(group).into_iter().filter(|c| doc.name(*c) == "primitive").collect();
        let absent = members.iter().find(|m| !inside.iter().any(|c| doc.attr(*c, "id") == Some(m)));
        if let Some(absent) = absent {
            return Err(Failure::Error(format!("Resource '{absent}' does not exist in group '{group_id}'")));
        }
        let outer = doc.parent(group).filter(|o| matches!(doc.name(*o), "clone" | "master"));
        let leaving: Vec<NodeId> = inside
            .iter()
            .copied()
            .filter(|c| members.is_empty() || members.iter().any(|m| doc.attr(*c, "id") == Some(m)))
            .collect();
        if outer.is_some() && leaving.len() > 1 && leaving.len() == inside.len() {
            return Err(Failure::error("Cannot remove all resources from a cloned group"));
        }
        let told =
            if let (Some(clone), [only], true) = (outer, leaving.as_slice(), leaving.len() == inside.len()) {
                // The clone goes on with the resource itself.
                doc.move_to(*only, clone, Some(group));
                let told = super::remove::drop_mentions(doc, group_id);
                doc.remove(group);
                told
            } else {
                let top = resources(doc);
                leaving.into_iter().for_each(|node| doc.move_to(node, top, None));
                drop_if_empty(doc, group)
            };
        for line in told {
            context.info(line);
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Message;
    use crate::testing::{cib, dummy, run};

    #[test]
    fn a_group_that_something_names_does_not_go_unnoticed() {
        let doc = cib(&format!("<group id='G'>{}</group>{}", dummy("A"), dummy("B")));
        for naming in ["tag create T G B", "constraint order G then B"] {
            let (doc, _) = run(&doc, naming).unwrap();
            for line in ["resource group add H A", "resource clone A --force"] {
                let said = format!("{:?}", run(&doc, line).unwrap_err());
                assert!(said.contains("would leave group 'G' empty"), "{naming}; {line}: {said}");
            }
        }
    }

    #[test]
    fn members_come_and_go() {
        let doc = cib(&format!("{}{}{}", dummy("A"), dummy("B"), dummy("C")));
        let (doc, _) = run(&doc, "resource group add G A B").unwrap();
        let (doc, _) = run(&doc, "resource group add G C --before B").unwrap();
        let (_, messages) = run(&doc, "resource group list").unwrap();
        assert_eq!(messages, [Message::Output("G: A C B".into())]);
        let (doc, _) = run(&doc, "resource group remove G A C").unwrap();
        let (doc, _) = run(&doc, "resource group add H B").unwrap();
        assert!(find::resource(&doc, "G").is_none());
        assert!(run(&doc, "resource group add G nope").is_err());
        assert!(run(&doc, "resource group add A B").is_err());
        assert!(run(&doc, "resource group remove G").is_err());
        let (doc, _) = run(&doc, "resource clone H").unwrap();
        let (doc, _) = run(&doc, "resource ungroup H").unwrap();
        assert!(doc.to_text().contains("<clone id=\"H-clone\"><primitive id=\"B\""));
    }
}
