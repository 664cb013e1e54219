//! Clones.

use std::collections::BTreeMap;

use admin::agent::{AgentName, Library, Metadata};
use admin::{Report, Reports};
use cib_model::find::{constraints, resources};
use cib_model::{Pairs, find, id, nvset, role};
use xml::{Document, NodeId};

use super::{change_and_show, change_then_show};
use crate::cmd::kinds::resources_only;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;
use crate::words::groups;

pub(super) fn clone(context: &mut Context<'_>, words: &[String]) -> Outcome {
    make(context, words, false)
}

pub(super) fn promotable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    make(context, words, true)
}

fn make(context: &mut Context<'_>, words: &[String], promotable: bool) -> Outcome {
    let [resource_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    resources_only(context, std::slice::from_ref(resource_id), "")?;
    change_and_show(context, std::slice::from_ref(resource_id), |context, doc| {
        let node = find::resource(doc, resource_id)
            .filter(|r| matches!(doc.name(*r), "primitive" | "group"))
            .ok_or_else(|| Failure::Error(format!("unable to find group or resource: {resource_id}")))?;
        if let Some(outer) = find::wrapper(doc, node) {
            return Err(match (doc.name(outer), doc.name(node)) {
                ("bundle", _) => Failure::error("cannot clone bundle resource"),
                (_, "group") => Failure::error("cannot clone a group that has already been cloned"),
                _ => Failure::Error(format!("{resource_id} is already a clone resource")),
            });
        }
        let (clone_id, meta) = read(context, rest, promotable)?;
        check_clone_options(context, doc, node, &meta)?;
        // Scripts that read the error get the one about the id first, as from the reference.
        clone_id.map_or(Ok(()), |given| check_id(doc, given))?;
        super::group::check_emptied(doc, None, &[node])?;
        let clone = wrap(doc, node, clone_id)?;
        if meta.iter().any(|(name, value)| !value.is_empty() && (!promotable || name != "promotable")) {
            context.warn("Meta attributes of clone are not validated");
        }
        nvset::update(doc, clone, "meta_attributes", &meta.sorted());
        Ok(())
    })
}

/// The id and the meta attributes that the new clone is to have.
fn read<'a>(
    context: &mut Context<'_>,
    words: &'a [String],
    promotable: bool,
) -> Result<(Option<&'a str>, Pairs), Failure> {
    let (clone_id, rest) = match words.split_first() {
        Some((first, others)) if first != "meta" && first != "op" && !first.contains('=') => {
            (Some(first.as_str()), others)
        }
        _ => (None, words),
    };
    let (first, found) = groups(rest, &["meta", "op"]);
    if found.iter().any(|(k, _)| *k == "op") {
        return Err(Failure::usage("op settings must be changed on base resource, not the clone"));
    }
    if !first.is_empty() {
        context.deprecated(
            "configuring meta attributes without specifying the 'meta' keyword is deprecated and will be removed in a \
             future release",
        );
    }
    let all: Vec<&str> = first.into_iter().chain(found.into_iter().flat_map(|(_, g)| g)).collect();
    let mut meta = words::pairs(&all)?;
    if promotable {
        if meta.has("promotable") {
            return Err(Failure::usage("you cannot specify both promotable option and promotable keyword"));
        }
        meta.set("promotable", "true");
    }
    Ok((clone_id, meta))
}

/// Options of clones that not every agent can do.
pub(super) fn check_clone_options(
    context: &mut Context<'_>,
    doc: &Document,
    node: NodeId,
    meta: &Pairs,
) -> Outcome {
    let issues = Reports(unfit_inside(context, doc, node, meta));
    let checked = context.settle(issues);
    context.plainly(checked)
}

/// What speaks against options of a clone in the agents of the resources that it has.
pub(super) fn unfit_inside(context: &Context<'_>, doc: &Document, node: NodeId, meta: &Pairs) -> Vec<Report> {
    let library = Library::new(&context.paths.agents);
    // Agents take their time, and only an option that is about them needs their word.
    let is_asked = meta.value("promotable").is_some_and(base::is_true);
    let mut known = BTreeMap::new();
    let mut issues = Vec::new();
    for primitive in find::primitives_in(doc, node) {
        let element = doc.element(primitive);
        let name = AgentName::of(element);
        // A member that is cloned by itself leaves its group.
        let group = element.parent().filter(|outer| outer.name() == "group" && primitive != node);
        let group = group.and_then(|group| group.attr("id"));
        let place = group.map(|id| format!(" in group '{id}'")).unwrap_or_default();
        let owner = format!(" of resource '{}'{place}", element.attr("id").unwrap_or_default());
        let described = known.entry(name).or_insert_with_key(|name| {
            let is_needed = (is_asked && name.class == "ocf") || library.lacks_ocf_agent(name);
            if is_needed { library.metadata(name) } else { Ok(Metadata::unknown(name)) }
        });
        match described {
            Ok(metadata) => issues.extend(unfit(metadata, meta, &owner)),
            Err(error) => issues.push(Report::forceable(error.to_string())),
        }
    }
    issues
}

/// A clone of the kind that had a name of its own says by an option what its name said.
pub(super) fn modernise(doc: &mut Document, master: NodeId) {
    doc.rename(master, "clone");
    nvset::update(doc, master, "meta_attributes", &[("promotable", "true")]);
    let is_monitor = |e: &xml::Element<'_>| e.name() == "op" && e.attr("name") == Some("monitor");
    let monitors: Vec<NodeId> =
        doc.element(master).descendants().filter(is_monitor).map(|e| e.id()).collect();
    for monitor in monitors {
        if let Some(given) = doc.attr(monitor, "role").map(str::to_string) {
            doc.set_attr(monitor, "role", role::primary(&given));
        }
    }
}

/// What of a clone an agent cannot do. Only OCF agents are told which instance or role they are, and those of OCF 1.1 say
/// whether they can be promoted; of older and unknown ones it is not known that they cannot.
pub(super) fn unfit(metadata: &Metadata, meta: &Pairs, owner: &str) -> Vec<Report> {
    let is_ocf = metadata.name.class == "ocf";
    let is_wanted = |option: &&str| meta.value(option).is_some_and(base::is_true);
    let has = |action: &str| metadata.actions.iter().any(|a| a.name == action);
    let cannot = metadata.ocf_1_1 && !(has("promote") && has("demote"));
    let is_unfit = |option: &&str| !is_ocf || (*option == "promotable" && cannot);
    let issue = |option| Report {
        forceable: is_ocf,
        ..Report::new(format!(
            "Clone option '{option}' is not compatible with '{}' resource agent{owner}",
            metadata.name
        ))
    };
    ["globally-unique", "promotable"].into_iter().filter(is_wanted).filter(is_unfit).map(issue).collect()
}

fn check_id(doc: &Document, given: &str) -> Outcome {
    if id::validate("id", given).is_err() {
        return Err(Failure::Error(format!("invalid id '{given}'")));
    }
    if id::exists(doc, given) {
        return Err(Failure::Error(format!("id '{given}' already exists")));
    }
    Ok(())
}

/// Puts a primitive or group into a new clone, which comes last. The only member of a group takes the group with it.
///
/// # Errors
/// When the chosen id is malformed or taken.
pub(super) fn wrap(doc: &mut Document, node: NodeId, clone_id: Option<&str>) -> Result<NodeId, Failure> {
    let inner_id = doc.attr(node, "id").unwrap_or_default().to_string();
    let clone_id = match clone_id {
        Some(given) => check_id(doc, given).map(|()| given.to_string())?,
        None => id::unique(doc, &format!("{inner_id}-clone")),
    };
    let group = doc.parent(node).filter(|p| doc.name(*p) == "group");
    let top = resources(doc);
    let clone = doc.append_with(top, "clone", &[("id", &clone_id)]);
    doc.move_to(node, clone, None);
    if let Some(group) = group {
        super::group::drop_if_empty(doc, group);
    }
    // What was said of the resource is now said of all its instances.
    let top = constraints(doc);
    for constraint in doc.child_elements(top) {
        // A ticket of the resource holds for its instances as it is.
        if doc.name(constraint) == "rsc_ticket" {
            continue;
        }
        for attribute in ["rsc", "with-rsc", "first", "then"] {
            if doc.attr(constraint, attribute) == Some(&inner_id) {
                doc.set_attr(constraint, attribute, &clone_id);
            }
        }
    }
    Ok(clone)
}

pub(super) fn unclone(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [wanted] = words else { return Err(Failure::USAGE) };
    change_then_show(context, words, |context, doc| {
        let node = find::resource(doc, wanted)
            .filter(|node| doc.name(*node) != "bundle")
            .ok_or_else(|| Failure::Error(format!("could not find resource: {wanted}")))?;
        let clone = if matches!(doc.name(node), "clone" | "master") {
            node
        } else {
            find::wrapper(doc, node)
                .filter(|w| doc.name(*w) != "bundle")
                .ok_or_else(|| Failure::Error(format!("'{wanted}' is not a clone resource")))?
        };
        let top = resources(doc);
        if let Some(group) = doc.parent(node).filter(|outer| doc.name(*outer) == "group") {
            doc.move_to(node, top, None);
            super::group::drop_if_empty(doc, group).into_iter().for_each(|line| context.info(line));
            return Ok(());
        }
        let clone_id = doc.attr(clone, "id").unwrap_or_default().to_string();
        for line in super::remove::drop_mentions(doc, &clone_id) {
            // What only loses a member goes without saying.
            if ["Removing set ", "Removing constraint "].iter().any(|start| line.starts_with(start)) {
                context.info(line);
            }
        }
        for inner in doc.child_elements(clone) {
            if find::is_resource(doc.name(inner)) {
                doc.move_to(inner, top, None);
            }
        }
        doc.remove(clone);
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    /// As pcs 0.12.3 does it.
    #[test]
    fn nobody_knows_whether_a_missing_agent_can_be_cloned() {
        let doc = cib("<primitive id='A' class='ocf' provider='none' type='None'/>");
        assert!(run(&doc, "resource clone A").is_err());
        let (doc, said) = run(&doc, "resource clone A --force").unwrap();
        assert!(format!("{said:?}").contains("Agent 'ocf:none:None' is not installed"), "{said:?}");
        assert!(run(&doc, "resource meta A-clone promotable=true").is_err());
    }

    #[test]
    fn clone_and_unclone() {
        let doc = cib(&dummy("A"));
        let (doc, _) = run(&doc, "resource promotable A meta interleave=true --force").unwrap();
        assert!(doc.to_text().contains(
            "<clone id=\"A-clone\"><primitive id=\"A\" class=\"ocf\" provider=\"pacemaker\" type=\"Dummy\"/>\
             <meta_attributes id=\"A-clone-meta_attributes\">"
        ));
        assert!(run(&doc, "resource clone A").is_err());
        let (doc, _) = run(&doc, "constraint location A-clone prefers nodo1.example.com").unwrap();
        let (doc, _) = run(&doc, "resource unclone A").unwrap();
        assert!(!doc.to_text().contains("clone"));
        assert!(run(&doc, "resource unclone A").is_err());
        let (doc, _) = run(&doc, "constraint location A prefers nodo1.example.com").unwrap();
        let (doc, _) = run(&doc, "resource clone A").unwrap();
        assert!(doc.to_text().contains("rsc=\"A-clone\""));
    }
}
