//! `pcs tag`: names for several resources at once.

use std::collections::BTreeSet;

use admin::export::{Json, word};
use admin::report::quoted_list;
use admin::{Report, Reports, export};
use cib_model::find::{constraints, section};
use cib_model::id;
use xml::{Document, Element, NodeId};

use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{each_once, groups, joined};

pub const COMMANDS: &[Command] = &[
    Command {
        path: "tag config",
        synopsis: "[<tag id>...] [--output-format=text|cmd|json]",
        about: "Show tags.",
        options: &["-f", "--output-format"],
        run: config,
    },
    Command {
        path: "tag create",
        synopsis: "<tag id> <id> [<id>]...",
        about: "Give resources a common name.",
        options: &["-f"],
        run: create,
    },
    Command {
        path: "tag delete",
        synopsis: "<tag id>...",
        about: "Remove tags; their resources stay.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "tag remove",
        synopsis: "<tag id>...",
        about: "Same as 'pcs tag delete'.",
        options: &["-f"],
        run: delete,
    },
    Command {
        path: "tag update",
        synopsis: "<tag id> [add <id>... [--before <id> | --after <id>]] [remove <id>...]",
        about: "Add resources to a tag and take others out.",
        options: &["-f", "--before", "--after"],
        run: update,
    },
];

fn all(doc: &Document) -> Vec<Element<'_>> {
    let tags = doc.root_element().path(&["configuration", "tags"]);
    tags.into_iter().flat_map(|tags| tags.children_named("tag")).collect()
}

fn members(tag: Element<'_>) -> impl Iterator<Item = &str> {
    tag.children().filter_map(|member| member.attr("id"))
}

fn text(tag: Element<'_>) -> Vec<String> {
    let id = tag.attr("id").unwrap_or_default().to_string();
    [id].into_iter().chain(members(tag).map(|member| format!("  {member}"))).collect()
}

/// All tags with what they stand for.
pub(super) fn lines(doc: &Document) -> Vec<String> {
    all(doc).into_iter().flat_map(text).collect()
}

fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let format = Format::of(context)?;
    let doc = context.load()?;
    let mut issues = Reports::default();
    let mut shown = if words.is_empty() { all(&doc) } else { Vec::new() };
    for word in words {
        match find(&doc, word) {
            Ok(tag) => shown.push(doc.element(tag)),
            Err(issue) => issues.push(issue),
        }
    }
    context.settle(issues)?;
    let id = |tag: &Element<'_>| tag.attr("id").unwrap_or_default().to_string();
    let output = match format {
        Format::Text => shown.into_iter().flat_map(text).collect::<Vec<_>>().join("\n"),
        Format::Json => {
            let one = |tag: Element<'_>| {
                let list = Json::list(members(tag).map(Json::from));
                Json::map([("id", id(&tag).as_str().into()), ("idref_list", list)])
            };
            Json::map([("tags", Json::list(shown.into_iter().map(one)))]).indented()
        }
        Format::Cmd => {
            let one = |tag: &Element<'_>| {
                format!("pcs -- tag create {} {}", word(&id(tag)), export::words(members(*tag)))
            };
            export::commands(&shown.iter().map(one).collect::<Vec<_>>())
        }
    };
    if !output.is_empty() || format == Format::Cmd {
        context.output(output);
    }
    Ok(())
}

fn find(doc: &Document, tag: &str) -> Result<NodeId, Report> {
    let tags = doc.root_element().path(&["configuration", "tags"]);
    let found = tags.into_iter().flat_map(|tags| tags.children()).find(|t| t.attr("id") == Some(tag));
    found.map(|tag| tag.id()).ok_or_else(|| Report::new(id::absent(doc, "tag", tag)))
}

/// Ids that occur more than once, each once.
fn repeated<'a>(ids: &[&'a str]) -> Vec<&'a str> {
    let mut found: Vec<&str> = ids
        .iter()
        .enumerate()
        .filter(|(at, id)| ids.iter().take(*at).any(|other| other == *id))
        .map(|(_, id)| *id)
        .collect();
    found.sort_unstable();
    found.dedup();
    found
}

fn not_unique(ids: &[&str], verb: &str) -> Option<Report> {
    let twice = repeated(ids);
    let text = || format!("Ids to {verb} must be unique, duplicate ids: {}", quoted_list(&twice));
    (!twice.is_empty()).then(|| Report::new(text()))
}

/// The complaints about ids that are no resources.
fn not_resources(doc: &Document, ids: &[&str]) -> Vec<Report> {
    ids.iter()
        .filter(|id| cib_model::find::resource(doc, id).is_none())
        .map(|id| admin::resource::missing(doc, id, admin::resource::ANY))
        .collect()
}

/// The complaints about ids that cannot be added to a tag that is there.
fn check_new(doc: &Document, new: &[&str], issues: &mut Reports) {
    issues.0.extend(not_unique(new, "add"));
    let mut seen = BTreeSet::new();
    let once: Vec<&str> = new.iter().copied().filter(|id| seen.insert(*id)).collect();
    issues.0.extend(not_resources(doc, &once));
}

fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [tag, members @ ..] = words else { return Err(Failure::USAGE) };
    if members.is_empty() {
        return Err(Failure::USAGE);
    }
    let members: Vec<&str> = members.iter().map(String::as_str).collect();
    context.change(|context, doc| {
        let mut issues = Reports::default();
        issues.0.extend(id::faults_of_new(doc, "id", tag).into_iter().map(Report::new));
        if members.contains(&tag.as_str()) {
            issues.push(Report::new("Tag cannot contain itself"));
        }
        issues.0.extend(not_resources(doc, &members));
        issues.0.extend(not_unique(&members, "add"));
        context.settle(issues)?;
        let tags = section(doc, "tags");
        let element = doc.append_with(tags, "tag", &[("id", tag)]);
        for member in &members {
            doc.append_with(element, "obj_ref", &[("id", member)]);
        }
        Ok(())
    })
}

fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    context.change(|context, doc| {
        let mut issues = Reports::default();
        let mut found = BTreeSet::new();
        let top = constraints(doc);
        for tag in words {
            let all = doc.element(top).children();
            let users: Vec<&str> = all
                .filter(|one| super::constraint::mentions(*one, tag))
                .filter_map(|one| one.attr("id"))
                .collect();
            if !users.is_empty() {
                let noun = if users.len() == 1 { "constraint" } else { "constraints" };
                issues.push(Report::new(format!(
                    "Tag '{tag}' cannot be removed because it is referenced in {noun} {}",
                    quoted_list(users)
                )));
            }
        }
        for tag in words {
            match find(doc, tag) {
                Ok(node) => drop(found.insert(node)),
                Err(issue) => issues.push(issue),
            }
        }
        context.settle(issues)?;
        found.into_iter().for_each(|tag| doc.remove(tag));
        Ok(())
    })
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [tag, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (first, parts) = groups(rest, &["add", "remove"]);
    let (new, gone) = (joined(&parts, "add"), joined(&parts, "remove"));
    if !first.is_empty() {
        return Err(Failure::USAGE);
    }
    each_once(&parts)?;
    if parts.is_empty() || parts.iter().any(|(_, ids)| ids.is_empty()) {
        return Err(Failure::Usage {
            message: None,
            hint: Some("Specify at least one id for 'add' or 'remove' arguments.".into()),
        });
    }
    let before = context.options.value("--before").map(str::to_string);
    let after = context.options.value("--after").map(str::to_string);
    if before.is_some() && after.is_some() {
        return Err(Failure::error("Cannot specify both --before and --after"));
    }
    context.change(|context, doc| {
        let mut issues = Reports::default();
        let element = match find(doc, tag) {
            Ok(element) => element,
            Err(issue) => {
                issues.push(issue);
                check_new(doc, &new, &mut issues);
                return context.settle(issues);
            }
        };
        let member = |doc: &Document, id: &str| {
            doc.element(element).children().find(|m| m.attr("id") == Some(id)).map(|m| m.id())
        };
        let anchor = before.as_deref().or(after.as_deref());
        if let Some(id) = anchor.filter(|_| new.is_empty()) {
            issues.push(Report::new(format!("Cannot specify adjacent id '{id}' without ids to add")));
        }
        let mut both: Vec<&str> = new.iter().copied().filter(|id| gone.contains(id)).collect();
        both.sort_unstable();
        both.dedup();
        let present: BTreeSet<&str> = new.iter().copied().filter(|id| member(doc, id).is_some()).collect();
        let absent: BTreeSet<&str> = gone.iter().copied().filter(|id| member(doc, id).is_none()).collect();
        if !both.is_empty() {
            let text = format!("Ids cannot be added and removed at the same time: {}", quoted_list(both));
            issues.push(Report::new(text));
        }
        check_new(doc, &new, &mut issues);
        // Who names a place for them moves members that are there already.
        if !present.is_empty() && anchor.is_none() {
            let noun = if present.len() == 1 { "id" } else { "ids" };
            let text =
                format!("Cannot add reference {noun} already in the tag '{tag}': {}", quoted_list(present));
            issues.push(Report::new(text));
        }
        issues.0.extend(not_unique(&gone, "remove"));
        if !absent.is_empty() {
            let noun = if absent.len() == 1 { "id" } else { "ids" };
            issues.push(Report::new(format!("Tag '{tag}' does not contain {noun}: {}", quoted_list(absent))));
        }
        if let Some(id) = anchor {
            if member(doc, id).is_none() {
                issues.push(Report::new(format!(
                    "There is no reference id '{id}' in the tag '{tag}', cannot put reference ids next to it in the tag"
                )));
            } else {
                if new.contains(&id) {
                    issues.push(Report::new(format!("Cannot put id '{id}' next to itself.")));
                }
                if gone.contains(&id) {
                    let text = format!("Cannot remove id '{id}' next to which ids are being added");
                    issues.push(Report::new(text));
                }
            }
        }
        context.settle(issues)?;
        for id in gone.iter().chain(&new) {
            if let Some(old) = member(doc, id) {
                doc.remove(old);
            }
        }
        let next = match (&before, &after) {
            (Some(id), _) => member(doc, id),
            (_, Some(id)) => member(doc, id).and_then(|m| doc.next_sibling(m)),
            _ => None,
        };
        for id in &new {
            let reference = doc.append_with(element, "obj_ref", &[("id", id)]);
            if next.is_some() {
                doc.move_to(reference, element, next);
            }
        }
        if doc.child_elements(element).is_empty() {
            return Err(Failure::issue(Report::new(format!(
                "There would be no references left in the tag '{tag}', please remove the whole tag using the 'pcs tag \
                 remove {tag}' command"
            ))));
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn tags_come_and_go() {
        let doc = cib(&format!("{}{}{}", dummy("A"), dummy("B"), dummy("C")));
        let (doc, _) = run(&doc, "tag create T A B").unwrap();
        let (doc, _) = run(&doc, "tag update T add C --after A remove B").unwrap();
        let tags = "<tags><tag id=\"T\"><obj_ref id=\"A\"/><obj_ref id=\"C\"/></tag></tags>";
        assert!(doc.to_text().contains(tags), "{}", doc.to_text());
        for wrong in [
            "create T A",
            "create U nope",
            "create U U",
            "create U A A",
            "update T add A",
            "update T remove B",
            "update T remove A C",
            "update A add B",
            "update T add remove A",
            "update T add B remove",
            "update T add B remove A remove C",
            "delete U",
        ] {
            assert!(run(&doc, &format!("tag {wrong}")).is_err(), "{wrong}");
        }
        let (used, _) = run(&doc, "constraint location A prefers nodo1.example.com").unwrap();
        let used = xml::Document::parse(&used.to_text().replace("rsc=\"A\"", "rsc=\"T\"")).unwrap();
        assert!(run(&used, "tag delete T").is_err());
        let (doc, _) = run(&doc, "tag delete T").unwrap();
        assert!(!doc.to_text().contains("<tag "));
    }
}
