//! `pcs resource delete`: a resource with everything that refers to it.

use std::collections::BTreeSet;

use admin::report::quoted_list;
use admin::{Report, Reports, Severity};
use base::nearest;
use cib_model::find::{constraints, resource_ids};
use cib_model::{find, nvset, removal};
use xml::{Document, Element, NodeId};

use super::Standing;
use crate::cmd::gone::{self, Gone};
use crate::cmd::{kinds, puppet};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if context.options.has("-f") && context.options.has("--no-stop") {
        return Err(Failure::usage("Only one of '--no-stop', '-f' can be used"));
    }
    words::unique(words)?;
    let doc = context.load()?;
    let is_device =
        |id: &&String| find::resource(&doc, id).is_some_and(|node| find::is_stonith(doc.element(node)));
    let devices: Vec<&String> = words.iter().filter(is_device).collect();
    if !devices.is_empty() && !puppet::reads(context) {
        let plural = if devices.len() == 1 { "" } else { "s" };
        return Err(Failure::Error(format!(
            "This command cannot remove stonith resource{plural}: {}. Use 'pcs stonith remove' instead.",
            quoted_list(devices)
        )));
    }
    if let Some(nodes) = words.iter().map(|id| find::resource(&doc, id)).collect::<Option<Vec<_>>>() {
        let parts: Vec<Element<'_>> = nodes
            .iter()
            .flat_map(|node| find::primitives_in(&doc, *node))
            .map(|part| doc.element(part))
            .collect();
        let mut issues: Vec<Report> = parts.iter().copied().filter_map(connection).collect();
        if context.force() || context.store.is_live() {
            // As pcs 0.11 has it. The command that is named needs an answer of the host, which may never have existed.
            issues.iter_mut().for_each(|issue| issue.severity = Severity::Warning);
        }
        // A group or a clone takes the fence devices in it along.
        let inner = parts.iter().filter(|part| !devices.iter().any(|id| part.attr("id") == Some(id)));
        issues.extend(kinds::fencing_left(context, &doc, &inner.map(|part| part.id()).collect::<Vec<_>>()));
        if let Some(unchecked) = unchecked_if_refused(context, &doc, words, &issues) {
            context.warn(NOT_STOPPED);
            issues.push(unchecked);
        }
        context.settle(Reports(issues))?;
    }
    remove_all(context, words, "resource")
}

/// The warning of a removal from a copy of the configuration, which is given even when these issues end it.
pub(crate) fn unchecked_if_refused(
    context: &Context<'_>,
    doc: &Document,
    ids: &[String],
    issues: &[Report],
) -> Option<Report> {
    if context.store.is_live()
        || !issues.iter().any(|issue| issue.is_error() && !(issue.forceable && context.force()))
    {
        return None;
    }
    let mut after = doc.clone();
    removal::remove(&mut after, &ids.iter().filter_map(|id| find::resource(doc, id)).collect::<Vec<_>>());
    let resources = Gone::between(doc, &after).resources();
    (!resources.is_empty()).then(|| Report::warning(not_checked(&resources)))
}

/// Remote nodes and guests go with the command that also clears their hosts.
fn connection(resource: Element<'_>) -> Option<Report> {
    let id = resource.attr("id").unwrap_or_default();
    let is_guest =
        nvset::value(resource, "meta_attributes", "remote-node").is_some_and(|name| !name.is_empty());
    let text = if is_guest {
        format!("a guest node: '{id}, use 'pcs cluster node remove-guest'")
    } else if find::agent_name(resource) == "ocf:pacemaker:remote" {
        format!("a remote node: '{id}', use 'pcs cluster node remove-remote'")
    } else {
        return None;
    };
    Some(Report::new(format!("this command is not sufficient for removing {text}")))
}

/// Stops resources in the running cluster and removes them with all that refers to them; nothing if one of them does
/// not exist. `noun` is what messages call them.
///
/// # Errors
/// When one does not exist or does not stop.
pub fn remove_all(context: &mut Context<'_>, words: &[String], noun: &str) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let doc = context.load()?;
    let missing: Vec<&String> = words.iter().filter(|id| find::resource(&doc, id).is_none()).collect();
    if let Some(first) = missing.first() {
        let ids = resource_ids(&doc);
        let near = nearest(first, ids.iter().map(String::as_str));
        let hint = near.map(|near| format!("\nHint: did you mean '{near}'?")).unwrap_or_default();
        let plural = if missing.len() == 1 { "" } else { "s" };
        let (missing, absent) = (quoted_list(missing.clone()), does_not_exist(first));
        return Err(Failure::Error(format!("Unable to find {noun}{plural}: {missing}\n{absent}{hint}")));
    }
    if context.store.is_live() {
        stop(context, &doc, words)?;
    }
    let (before, after) = context.change(|_, doc| {
        let before = doc.clone();
        let nodes: Vec<NodeId> = words.iter().filter_map(|id| find::resource(doc, id)).collect();
        removal::remove(doc, &nodes);
        Ok((before, doc.clone()))
    })?;
    let went = Gone::between(&before, &after);
    if !context.store.is_live() {
        if noun == "resource" {
            context.warn(NOT_STOPPED);
        }
        let resources = went.resources();
        if !resources.is_empty() {
            context.warn(not_checked(&resources));
        }
    }
    gone::tell(context, &went, words);
    Ok(())
}

/// Said before resources go from a copy of the configuration.
pub(crate) const NOT_STOPPED: &str = "Resources are not going to be stopped before deletion because the command does not run on a live cluster";

/// The same about these resources.
pub(crate) fn not_checked(ids: &[String]) -> String {
    let (plural, are) = if ids.len() == 1 { ("", "is") } else { ("s", "are") };
    format!(
        "Not checking if resource{plural} {} {are} stopped before deletion because the command does not run on a live \
         cluster. Deleting unstopped resources may result in orphaned resources being present in the cluster.",
        quoted_list(ids)
    )
}

/// Longest time for the resources to stop, in seconds; then the user decides about `--force`.
const STOP_LIMIT_S: u64 = 3600;

/// These resources and all that are in them.
fn with_inner<'a>(doc: &'a Document, resources: &'a [String]) -> impl Iterator<Item = Element<'a>> {
    let named = resources.iter().filter_map(|id| find::resource(doc, id));
    named.flat_map(|node| doc.element(node).descendants()).filter(|part| find::is_resource(part.name()))
}

/// Those of them that have not stopped. Fence devices need not: they leave nothing behind.
fn running<'a>(doc: &'a Document, resources: &'a [String]) -> BTreeSet<&'a str> {
    let standing = Standing::of(doc);
    let ids =
        with_inner(doc, resources).filter(|part| !find::is_stonith(*part)).filter_map(|part| part.attr("id"));
    ids.filter(|id| !standing.active(id).is_empty()).collect()
}

/// Stops what runs, unless the options say otherwise. What runs on is removed by force only.
fn stop(context: &mut Context<'_>, doc: &Document, resources: &[String]) -> Outcome {
    if running(doc, resources).is_empty() {
        return Ok(());
    }
    let skips = context.options.has("--no-stop") || (context.force() && !context.options.has("--future"));
    if !skips {
        context.change(|context, doc| {
            // Also those that stand still: one of them may start when another has stopped.
            let parts =
                with_inner(doc, resources).filter(|part| matches!(part.name(), "primitive" | "bundle"));
            let parts: BTreeSet<NodeId> = parts.map(Element::id).collect();
            let unmanaged = super::meta::unmanaged(doc, &parts).into_iter();
            context.settle(Reports(unmanaged.map(|issue| Report::forceable(issue.to_string())).collect()))?;
            let plural = if parts.len() == 1 { "" } else { "s" };
            let ids = quoted_list(parts.iter().filter_map(|part| doc.attr(*part, "id")));
            context.info(format!("Stopping resource{plural} {ids}"));
            nvset::set_meta_of_all(doc, parts, "target-role", "Stopped");
            Ok(())
        })?;
        if let Err(error) = context.store.wait_idle(Some(STOP_LIMIT_S)) {
            context.warn(error.to_string());
        }
    }
    let doc = context.load()?;
    let left = running(&doc, resources);
    let (plural, are) = match left.len() {
        0 => return Ok(()),
        1 => ("", "is"),
        _ => ("s", "are"),
    };
    context.settle(Reports(vec![Report::forceable(format!(
        "Resource{plural} {} {are} not stopped, removing unstopped resources can lead to orphaned resources being present \
         in the cluster.",
        quoted_list(left)
    ))]))
}

/// Removes a resource; what becomes empty around it goes as well.
pub(crate) fn delete(doc: &mut Document, node: NodeId) {
    removal::remove(doc, &[node]);
}

/// Removes what refers to a resource or tag: constraints, set members, tags, permissions, fencing levels. Returns what
/// to say about constraints.
pub(super) fn drop_mentions(doc: &mut Document, id: &str) -> Vec<String> {
    let mut told = drop_from_tags(doc, id);
    let top = constraints(doc);
    let id_of = |doc: &Document, node: NodeId| doc.attr(node, "id").unwrap_or_default().to_string();
    let (named, others): (Vec<NodeId>, Vec<NodeId>) = doc
        .child_elements(top)
        .into_iter()
        .partition(|one| ["rsc", "with-rsc", "first", "then"].iter().any(|a| doc.attr(*one, a) == Some(id)));
    let mut ids: Vec<String> = named.iter().map(|constraint| id_of(doc, *constraint)).collect();
    ids.sort();
    told.extend(ids.into_iter().map(|constraint| format!("Removing Constraint - {constraint}")));
    named.into_iter().for_each(|constraint| doc.remove(constraint));
    for constraint in others {
        let sets = doc.child_elements(constraint).into_iter().map(|set| (set, id_of(doc, set)));
        let mentions = |set: NodeId| {
            doc.element(set).children_named("resource_ref").any(|member| member.attr("id") == Some(id))
        };
        let sets: Vec<(NodeId, String)> = sets.filter(|(set, _)| mentions(*set)).collect();
        let constraint_id = id_of(doc, constraint);
        if sets.is_empty() {
            continue;
        }
        for (set, set_id) in &sets {
            told.push(format!("Removing {id} from set {set_id}"));
            if doc.element(*set).children_named("resource_ref").all(|member| member.attr("id") == Some(id)) {
                told.push(format!("Removing set {set_id}"));
            }
        }
        find::drop_references(doc, constraint, id);
        if !doc.child_elements(top).contains(&constraint) {
            told.push(format!("Removing constraint {constraint_id}"));
        }
    }
    let root = doc.root();
    if let Some(configuration) = doc.child(root, "configuration")
        && let Some(levels) = doc.child(configuration, "fencing-topology")
    {
        drop_fence_device(doc, levels, id);
    }
    drop_permissions(doc, id);
    told
}

/// Takes a resource out of all tags. A tag without members goes, with what refers to it.
fn drop_from_tags(doc: &mut Document, id: &str) -> Vec<String> {
    let root = doc.root();
    let tags = doc.child(root, "configuration").and_then(|configuration| doc.child(configuration, "tags"));
    let Some(tags) = tags else { return Vec::new() };
    let mut told = Vec::new();
    for tag in doc.child_elements(tags) {
        for reference in doc.child_elements(tag) {
            if doc.attr(reference, "id") == Some(id) {
                doc.remove(reference);
            }
        }
        if doc.child_elements(tag).is_empty() {
            let tag_id = doc.attr(tag, "id").unwrap_or_default().to_string();
            doc.remove(tag);
            told.extend(drop_mentions(doc, &tag_id));
        }
    }
    told
}

/// Access rules for an element that is gone.
fn drop_permissions(doc: &mut Document, id: &str) {
    let acls = doc.root_element().path(&["configuration", "acls"]);
    let all = acls.into_iter().flat_map(|acls| acls.descendants());
    let found = all.filter(|rule| rule.name() == "acl_permission" && rule.attr("reference") == Some(id));
    let found: Vec<NodeId> = found.map(|rule| rule.id()).collect();
    found.into_iter().for_each(|rule| doc.remove(rule));
}

fn drop_fence_device(doc: &mut Document, levels: NodeId, id: &str) {
    for level in doc.child_elements(levels) {
        let devices = doc.attr(level, "devices").unwrap_or_default().to_string();
        let kept: Vec<&str> = devices.split(',').filter(|d| *d != id).collect();
        if kept.is_empty() {
            doc.remove(level);
        } else if kept.len() != devices.split(',').count() {
            doc.set_attr(level, "devices", &kept.join(","));
        }
    }
}

/// The error line of pcs 0.11, by which Ansible's modules recognize that a resource is already absent.
pub(crate) fn does_not_exist(id: &str) -> String {
    format!("Error: Resource '{id}' does not exist.")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, dummy, run};

    #[test]
    fn everything_that_refers_goes_too() {
        let doc = cib(&format!("{}<clone id='C'><group id='G'>{}</group></clone>", dummy("A"), dummy("B")));
        let (doc, _) = run(&doc, "constraint location C prefers nodo1.example.com").unwrap();
        let (doc, _) = run(&doc, "constraint order A then C").unwrap();
        let (doc, _) = run(&doc, "resource delete B").unwrap();
        assert!(find::resource(&doc, "C").is_none() && find::resource(&doc, "A").is_some());
        assert!(doc.to_text().contains("<constraints/>"));
        assert!(run(&doc, "resource delete nope").is_err());
    }

    #[test]
    fn a_tag_without_members_goes_with_its_constraints() {
        let text = cib(&format!("<group id='G'>{}</group>{}", dummy("A"), dummy("B"))).to_text();
        let text = text.replace(
            "<constraints/>",
            "<constraints><rsc_location id='l' rsc='T' node='nodo1.example.com' score='1'/></constraints>\
             <tags><tag id='T'><obj_ref id='G'/></tag><tag id='U'><obj_ref id='G'/><obj_ref id='B'/></tag></tags>",
        );
        let doc = Document::parse(&text).unwrap();
        let (after, messages) = run(&doc, "resource ungroup G").unwrap();
        assert_eq!(messages, [crate::report::Message::Info("Removing Constraint - l".into())]);
        let text = after.to_text();
        assert!(text.contains("<tags><tag id=\"U\"><obj_ref id=\"B\"/></tag></tags>"), "{text}");
    }
}
