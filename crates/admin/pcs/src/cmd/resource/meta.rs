//! Meta attributes: enable, disable, manage, unmanage, meta; and utilization.

use std::collections::{BTreeMap, BTreeSet};

use admin::check::{Check, Force};
use admin::{Report, Reports};
use cib_model::{Pairs, find, id, nvset};
use xml::{Document, NodeId};

use super::{ANY_OR_TAG, Expected, Standing, change_and_expect, change_options, missing};
use crate::cmd::cluster::remote::{guest_conflicts, member_conflicts};
use crate::cmd::kinds::{fencing_left, resources_only};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

/// Resources by id; a tag stands for its members. Also what is wrong with the ids.
fn targets(doc: &Document, ids: &[String]) -> (Vec<NodeId>, Reports) {
    let mut issues = Reports::default();
    let mut found = Vec::new();
    for id in ids {
        match find::resource_or_tagged(doc, id) {
            Some(nodes) => found.extend(nodes),
            None => issues.push(missing(doc, id, ANY_OR_TAG)),
        }
    }
    (found, issues)
}

/// The same, and all ids must be right.
fn all_targets(context: &mut Context<'_>, doc: &Document, ids: &[String]) -> Result<Vec<NodeId>, Failure> {
    let (found, issues) = targets(doc, ids);
    context.settle(issues).map(|()| found)
}

/// A clone or a bundle together with the resource that it holds, whichever of the two is named; else the resource alone.
fn pair(doc: &Document, node: NodeId) -> Vec<NodeId> {
    let wraps = |node: &NodeId| matches!(doc.name(*node), "clone" | "master" | "bundle");
    match Some(node).filter(wraps).or(doc.parent(node).filter(wraps)) {
        Some(outer) => {
            let inner = doc.element(outer).children().filter(|inner| find::is_resource(inner.name()));
            [outer].into_iter().chain(inner.map(xml::Element::id)).collect()
        }
        None => vec![node],
    }
}

pub(crate) fn enable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("You must specify resource(s) to enable"));
    }
    change_and_expect(context, words, Expected::Working, |context, doc| {
        let (found, mut issues) = targets(doc, words);
        let parts: BTreeSet<NodeId> = found.into_iter().flat_map(|node| pair(doc, node)).collect();
        issues.0.extend(unmanaged(doc, &parts));
        context.settle(issues)?;
        parts.into_iter().for_each(|part| nvset::set_meta(doc, part, "target-role", ""));
        Ok(())
    })
}

/// The cluster neither starts nor stops these, whatever is written down.
pub(super) fn unmanaged<'a>(doc: &Document, nodes: impl IntoIterator<Item = &'a NodeId>) -> Vec<Report> {
    let standing = Standing::of(doc);
    let ids = nodes.into_iter().filter_map(|node| doc.attr(*node, "id"));
    let mut told = BTreeSet::new();
    ids.filter(|id| !standing.is_managed(id) && told.insert(*id))
        .map(|id| Report::warning(format!("'{id}' is unmanaged")))
        .collect()
}

pub(crate) fn disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("You must specify resource(s) to disable"));
    }
    change_and_expect(context, words, Expected::Stopped, |context, doc| {
        set_disabled(context, doc, words).map(|_| ())
    })
}

/// Writes it down, and says which resources were meant.
pub(super) fn set_disabled(
    context: &mut Context<'_>,
    doc: &mut Document,
    words: &[String],
) -> Result<Vec<NodeId>, Failure> {
    let (found, mut issues) = targets(doc, words);
    issues.0.extend(fencing_left(context, doc, &found));
    issues.0.extend(unmanaged(doc, &found));
    context.settle(issues)?;
    nvset::set_meta_of_all(doc, found.iter().copied(), "target-role", "Stopped");
    Ok(found)
}

pub(crate) fn manage(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("You must specify resource(s) to manage"));
    }
    let monitors = context.options.has("--monitor");
    context.change(|context, doc| {
        for node in all_targets(context, doc, words)? {
            let mut parts = pair(doc, node);
            parts.extend(find::wrapper(doc, node));
            // In a group that is not managed, none of its members is.
            parts.extend(doc.parent(node).filter(|outer| doc.name(*outer) == "group"));
            parts.extend(find::primitives_in(doc, node));
            for part in parts {
                nvset::set_meta(doc, part, "is-managed", "");
            }
            for primitive in find::primitives_in(doc, node) {
                let off = set_monitors(doc, primitive, monitors.then_some(true));
                if off && !monitors {
                    let id = doc.attr(primitive, "id").unwrap_or_default().to_string();
                    context.warn(format!(
                        "Resource '{id}' has no enabled monitor operations. Re-run with '--monitor' to enable them."
                    ));
                }
            }
        }
        Ok(())
    })
}

pub(crate) fn unmanage(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("You must specify resource(s) to unmanage"));
    }
    let monitors = context.options.has("--monitor");
    context.change(|context, doc| {
        let mut parts = Vec::new();
        for node in all_targets(context, doc, words)? {
            parts.extend((doc.name(node) == "bundle").then_some(node));
            for primitive in find::primitives_in(doc, node) {
                parts.push(primitive);
                if monitors {
                    set_monitors(doc, primitive, Some(false));
                }
            }
        }
        nvset::set_meta_of_all(doc, parts, "is-managed", "false");
        Ok(())
    })
}

/// Switches a primitive's monitors; tells whether it has some and all are off.
fn set_monitors(doc: &mut Document, primitive: NodeId, on: Option<bool>) -> bool {
    let monitors: Vec<NodeId> = doc
        .element(primitive)
        .descendants()
        .filter(|o| o.name() == "op" && o.attr("name") == Some("monitor"))
        .map(xml::Element::id)
        .collect();
    for monitor in &monitors {
        match on {
            Some(true) => {
                doc.remove_attr(*monitor, "enabled");
            }
            Some(false) => doc.set_attr(*monitor, "enabled", "false"),
            None => {}
        }
    }
    !monitors.is_empty()
        && monitors.iter().all(|m| doc.attr(*m, "enabled").is_some_and(|v| !base::is_true(v)))
}

pub(crate) fn meta(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [resource_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    if rest.is_empty() {
        return Err(Failure::USAGE);
    }
    let pairs = words::pairs(rest)?;
    change_options(context, resource_id, |context, doc| {
        let node = find::resource(doc, resource_id)
            .ok_or_else(|| Failure::Error(id::absent(doc, "resource", resource_id)))?;
        let is_device = find::is_stonith(doc.element(node));
        let mut issues = Reports::default();
        if pairs.iter().any(|(_, value)| !value.is_empty()) {
            let kind = if is_device { "Stonith" } else { "Resource" };
            let doubt = match doc.name(node) {
                "bundle" | "clone" | "master" => {
                    Some("Meta attributes of bundle / clone are not validated".into())
                }
                _ => crate::cmd::meta_names::unknown(kind, pairs.iter()),
            };
            issues.0.extend(doubt.map(Report::warning));
        }
        if doc.name(node) == "master" {
            super::clone::modernise(doc, node);
        }
        let current = doc
            .child(node, "meta_attributes")
            .map(|set| nvset::pairs(doc.element(set)).into_iter().collect());
        if !is_device {
            check_guest(doc, &pairs, &current.unwrap_or_default(), &mut issues);
            issues.0.extend(member_conflicts(
                context,
                pairs.value("remote-node"),
                pairs.value("remote-addr"),
            ));
        }
        if doc.name(node) == "clone" {
            issues.0.extend(super::clone::unfit_inside(context, doc, node, &pairs));
        }
        context.settle(issues)?;
        if let Some(set) = nvset::set_for(doc, node, "meta_attributes", &pairs.sorted()) {
            pairs.iter().for_each(|(name, value)| nvset::set_brief_pair(doc, set, name, value));
        }
        Ok(())
    })
}

/// Attributes that make a guest node of a resource, or name its host, are changed by commands that prepare the host.
fn check_guest(doc: &Document, given: &Pairs, current: &BTreeMap<String, String>, issues: &mut Reports) {
    let mut check = Check::new(given, "guest", issues).removable();
    let interval = "time interval (e.g. 1, 2s, 3m, 4h, ...)";
    check.value("remote-connect-timeout", interval, Force::No, |value| {
        admin::values::seconds(value).is_some()
    });
    check.port("remote-port");
    let (name, address) = (given.value("remote-node"), given.value("remote-addr"));
    guest_conflicts(doc, name.unwrap_or_default(), address, issues);
    if name.is_some() && !current.contains_key("remote-node") {
        issues.push(Report::forceable(
            "this command is not sufficient for creating a guest node, use 'pcs cluster node add-guest'",
        ));
        return;
    }
    let connect_anew = || {
        Report::forceable(
            "Changing connection parameters of an existing guest node is not sufficient for connecting to a different \
             guest node, remove the existing guest node with 'pcs cluster node remove-guest' and add a new one with 'pcs \
             cluster node add-guest'",
        )
    };
    let known = [("remote-node", name), ("remote-addr", address)];
    let changed: Vec<(&str, &String)> =
        known.into_iter().filter_map(|(key, new)| Some((new?, current.get(key)?))).collect();
    if changed.iter().any(|(new, old)| new != old) {
        if changed.iter().any(|(new, _)| new.is_empty()) {
            issues.push(Report::forceable(
                "this command is not sufficient for removing a guest node, use 'pcs cluster node remove-guest'",
            ));
        } else if current.contains_key("remote-node") {
            issues.push(connect_anew());
        }
    }
    // Without an address of its own, the name is the address.
    let had_name = current.get("remote-node").is_some_and(|name| !name.is_empty());
    if had_name && !current.contains_key("remote-addr") && address.is_some_and(|address| !address.is_empty())
    {
        issues.push(connect_anew());
    }
}

pub(super) fn utilization(context: &mut Context<'_>, words: &[String]) -> Outcome {
    resources_only(context, words.get(..1).unwrap_or_default(), "")?;
    let doc = context.load()?;
    crate::cmd::node_config::warn_of_placement(context, &doc);
    let Some((resource_id, rest)) = words.split_first().filter(|(_, rest)| !rest.is_empty()) else {
        let wanted = words.first();
        if let Some(id) = wanted
            && find::resource(&doc, id).is_none_or(|node| doc.name(node) != "primitive")
        {
            return Err(Failure::Error(format!("Unable to find a resource: {id}")));
        }
        let mut rows = BTreeMap::new();
        for resource in find::all(&doc).into_iter().filter(|r| r.name() == "primitive") {
            let id = resource.attr("id").unwrap_or_default();
            let pairs: Vec<String> = resource
                .child("utilization")
                .into_iter()
                .flat_map(nvset::pairs)
                .map(|(n, v)| format!("{n}={v}"))
                .collect();
            if wanted.map_or(!pairs.is_empty(), |wanted| wanted == id) {
                rows.insert(id, format!(" {id}: {}", pairs.join(" ")));
            }
        }
        let lines: Vec<String> =
            ["Resource Utilization:".into()].into_iter().chain(rows.into_values()).collect();
        context.lines(&lines);
        return Ok(());
    };
    context.change(|_, doc| {
        let node = find::resource(doc, resource_id)
            .filter(|r| doc.name(*r) == "primitive")
            .ok_or_else(|| Failure::Error(format!("Unable to find a resource: {resource_id}")))?;
        let pairs = words::pairs(rest)?;
        crate::cmd::node::check_utilization(&pairs.sorted())?;
        nvset::update(doc, node, "utilization", &pairs.sorted());
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, dummy, run};

    fn role(doc: &Document, id: &str) -> Option<String> {
        let node = find::resource(doc, id)?;
        nvset::value(doc.element(node), "meta_attributes", "target-role").map(str::to_string)
    }

    #[test]
    fn disable_and_enable() {
        let doc = cib(&format!("<clone id='C'>{}</clone>", dummy("A")));
        let (doc, _) = run(&doc, "resource disable C").unwrap();
        assert_eq!(role(&doc, "C").as_deref(), Some("Stopped"));
        let (doc, _) = run(&doc, "resource enable A").unwrap();
        assert_eq!(role(&doc, "C"), None);
        assert!(run(&doc, "resource disable nope A").is_err());
    }

    /// As pcs 0.12.3 writes them.
    #[test]
    fn new_utilization_is_sorted() {
        for owner in ["resource utilization A", "node utilization nodo1.example.com"] {
            let text = run(&cib(&dummy("A")), &format!("{owner} ram=9 cpu=1")).unwrap().0.to_text();
            assert!(text.contains("name=\"cpu\" value=\"1\"/><nvpair "), "{text}");
        }
    }

    #[test]
    fn unmanage_with_monitors_and_back() {
        let doc = cib(
            "<primitive id='A' class='ocf' provider='pacemaker' type='Dummy'><operations><op id='m' name='monitor' interval='10'/></operations></primitive>",
        );
        let (doc, _) = run(&doc, "resource unmanage A --monitor").unwrap();
        assert!(doc.to_text().contains("enabled=\"false\"") && doc.to_text().contains("is-managed"));
        let (doc, messages) = run(&doc, "resource manage A").unwrap();
        assert_eq!(messages.len(), 1);
        let (doc, _) = run(&doc, "resource manage A --monitor").unwrap();
        assert!(!doc.to_text().contains("enabled"));
    }
}
