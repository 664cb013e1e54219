//! `pcs resource op`: operations of a resource.

use admin::agent::{AgentName, Library, Metadata, default_interval};
use admin::model::schema;
use admin::values::seconds;
use admin::{Reports, agent};
use cib_model::{Pairs, find, id, nvset, role};
use xml::{Document, NodeId};

use super::kinds::resources_only;
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "resource op add",
        synopsis: "<resource> <action> [<name>=<value>]...",
        about: "Add an operation to a resource.",
        options: &["-f", "--force"],
        run: |c, w| {
            resources_only(c, w.get(..1).unwrap_or_default(), "pcs stonith op add")?;
            add(c, w)
        },
    },
    Command {
        path: "resource op delete",
        synopsis: "<resource> <action> [<name>=<value>]... | <operation id>",
        about: "Remove an operation. Action and properties must match exactly; with the action \
                alone all operations of that name go.",
        options: &["-f"],
        run: |c, w| {
            resources_only(c, w.get(..1).unwrap_or_default(), "pcs stonith op delete")?;
            delete(c, w)
        },
    },
    Command {
        path: "resource op remove",
        synopsis: "<resource> <action> [<name>=<value>]... | <operation id>",
        about: "Remove an operation.",
        options: &["-f"],
        run: |c, w| {
            resources_only(c, w.get(..1).unwrap_or_default(), "pcs stonith op delete")?;
            delete(c, w)
        },
    },
];

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [resource, action, rest @ ..] = words else { return Err(Failure::USAGE) };
    let options = words::pairs(rest)?;
    context.change(|context, doc| {
        let found = find::resource(doc, resource)
            .filter(|found| doc.name(*found) == "primitive")
            .ok_or_else(|| Failure::Error(format!("Unable to find resource: {resource}")))?;
        let agent = AgentName::of(doc.element(found));
        let metadata = Library::new(&context.paths.agents).metadata(&agent).unwrap_or_else(|error| {
            context.warn(error.to_string());
            Metadata::unknown(&agent)
        });
        insert(context, doc, (found, &metadata), action, &options, true, None).map(|_| ())
    })
}

/// Adds one operation to a primitive with this agent. `strict` refuses a second operation of the same name without `--force`.
///
/// # Errors
/// For unknown options, or when there is such an operation already.
pub fn insert(
    context: &mut Context<'_>,
    doc: &mut Document,
    (found, metadata): (NodeId, &Metadata),
    action: &str,
    options: &Pairs,
    strict: bool,
    before: Option<NodeId>,
) -> Result<NodeId, Failure> {
    let resource = &doc.attr(found, "id").unwrap_or_default().to_string();
    if action.contains('=') {
        return Err(Failure::Error(format!("{action} does not appear to be a valid operation action")));
    }
    if options.value("on-fail") == Some("demote") {
        schema::require(&mut context.env(), doc, schema::DEMOTE, schema::UPGRADED_OLD)?;
    }
    let options = &check(context, metadata, action, options)?;
    let interval = options.value("interval").unwrap_or(default_interval(action)).to_string();
    let operations = match doc.child(found, "operations") {
        Some(operations) => operations,
        None => doc.append(found, "operations"),
    };
    // Whoever gives another name means it, though the id is that of the action.
    let name = options.value("name").unwrap_or(action);
    existing(doc, operations, resource, (name, &interval), options, strict && !context.force())?;
    let op_id = match options.value("id") {
        Some(given) => {
            id::validate("operation id", given).map_err(Failure::Error)?;
            if id::exists(doc, given) {
                let text = format!("id '{given}' is already in use, please specify another one");
                return Err(Failure::Error(text));
            }
            given.to_string()
        }
        None => id::unique(doc, &format!("{resource}-{action}-interval-{interval}")),
    };
    let mut all = options.clone();
    all.set("interval", &interval);
    let element = doc.append_with(operations, "op", &[("id", &op_id), ("name", name)]);
    let new_roles = role::new_names(doc);
    for (name, value) in all.sorted() {
        match name {
            "id" | "OCF_CHECK_LEVEL" | "name" => {}
            "role" => doc.set_attr(element, name, role::for_cib(&role::capitalize(value), new_roles)),
            _ => doc.set_attr(element, name, value),
        }
    }
    if let Some(level) = options.value("OCF_CHECK_LEVEL") {
        let set_id = id::unique(doc, &format!("params-{op_id}"));
        let set = nvset::append_with_id(doc, element, "instance_attributes", &set_id, &[]);
        let pair_id = id::unique(doc, &format!("{op_id}-OCF_CHECK_LEVEL-{level}"));
        doc.append_with(set, "nvpair", &[("name", "OCF_CHECK_LEVEL"), ("value", level), ("id", &pair_id)]);
    }
    if before.is_some() {
        doc.move_to(element, operations, before);
    }
    Ok(element)
}

/// The options in their usual spelling; what is wrong is shown without the closing line.
fn check(
    context: &mut Context<'_>,
    metadata: &Metadata,
    action: &str,
    options: &Pairs,
) -> Result<Pairs, Failure> {
    if options.has("name") {
        context.deprecated(
            "Specifying an operation name with 'name=<value>' syntax is deprecated and might be removed in a future \
             release. Use the operation name as the first argument instead.",
        );
    }
    let mut checked = options.clone();
    if !checked.has("name") {
        checked.set("name", action);
    }
    let mut issues = Vec::new();
    agent::check_operation(metadata, &mut checked, &mut issues);
    // The agent may be on other nodes only: nobody here knows the names of its operations.
    issues.retain(|issue| metadata.exists || !issue.forceable);
    let valid = context.settle(Reports(issues));
    context.plainly(valid).map(|()| checked)
}

/// Refuses a second operation of one interval. `strict` refuses a second one of the same name too; monitors may differ
/// in role and depth.
fn existing(
    doc: &Document,
    operations: NodeId,
    resource: &str,
    (action, interval): (&str, &str),
    options: &Pairs,
    strict: bool,
) -> Outcome {
    let named: Vec<_> =
        doc.element(operations).children_named("op").filter(|o| o.attr("name") == Some(action)).collect();
    let same_time: Vec<String> = named
        .iter()
        .filter(|o| seconds(o.attr("interval").unwrap_or("0")) == seconds(interval))
        .map(|o| text(*o))
        .collect();
    if !same_time.is_empty() {
        return Err(Failure::Error(format!(
            "operation {action} with interval {}s already specified for {resource}:\n{}",
            seconds(interval).unwrap_or(0),
            same_time.join("\n")
        )));
    }
    let same_purpose = |o: &xml::Element<'_>| {
        let same_role = o.attr("role").map(role::primary) == options.value("role").map(role::primary);
        action != "monitor" || (same_role && check_level(*o) == options.value("OCF_CHECK_LEVEL"))
    };
    let list: Vec<String> = named.into_iter().filter(same_purpose).map(text).collect();
    if strict && !list.is_empty() {
        return Err(Failure::Error(format!(
            "operation {action} already specified for {resource}, use --force to override:\n{}",
            list.join("\n")
        )));
    }
    Ok(())
}

/// How thorough a monitor is.
fn check_level(operation: xml::Element<'_>) -> Option<&str> {
    nvset::value(operation, "instance_attributes", "OCF_CHECK_LEVEL")
}

/// `monitor interval=60s (A-monitor-interval-60s)`.
fn text(operation: xml::Element<'_>) -> String {
    let mut parts = vec![operation.attr("name").unwrap_or_default().to_string()];
    let mut list: Vec<String> = operation
        .attrs()
        .filter(|(n, _)| !matches!(*n, "id" | "name"))
        .map(|(n, v)| format!("{n}={v}"))
        .collect();
    list.sort();
    parts.extend(list);
    parts.extend(check_level(operation).map(|level| format!("OCF_CHECK_LEVEL={level}")));
    parts.push(format!("({})", operation.attr("id").unwrap_or_default()));
    parts.join(" ")
}

pub(super) fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [resource, rest @ ..] = words else { return Err(Failure::USAGE) };
    context.change(|_, doc| match rest {
        [] => {
            let found = find::all(doc)
                .into_iter()
                .flat_map(|r| r.descendants())
                .find(|o| o.name() == "op" && o.attr("id") == Some(resource))
                .map(xml::Element::id);
            match found {
                Some(op) => {
                    doc.remove(op);
                    Ok(())
                }
                None => Err(Failure::Error(format!("unable to find operation id: {resource}"))),
            }
        }
        [action, options @ ..] => remove_matching(doc, resource, action, &words::pairs(options)?),
    })
}

fn remove_matching(doc: &mut Document, resource: &str, action: &str, options: &Pairs) -> Outcome {
    let found = find::resource(doc, resource)
        .filter(|r| doc.name(*r) == "primitive")
        .ok_or_else(|| Failure::Error(format!("Unable to find resource: {resource}")))?;
    let wanted = options.sorted();
    let matching: Vec<NodeId> = doc
        .element(found)
        .descendants()
        .filter(|o| o.name() == "op" && o.attr("name") == Some(action))
        .filter(|o| {
            let mut own: Vec<(&str, &str)> =
                o.attrs().filter(|(n, _)| !matches!(*n, "id" | "name")).collect();
            own.sort_unstable();
            wanted.is_empty() || own == wanted
        })
        .map(xml::Element::id)
        .collect();
    if matching.is_empty() {
        let mut words = vec![action.to_string()];
        words.extend(options.iter().map(|(n, v)| format!("{n}={v}")));
        return Err(Failure::Error(format!("Unable to find operation matching: {}", words.join(" "))));
    }
    let count = if wanted.is_empty() { matching.len() } else { 1 };
    matching.into_iter().take(count).for_each(|op| doc.remove(op));
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn add_and_delete() {
        let doc = cib(&dummy("A"));
        let (doc, _) = run(&doc, "resource op add A monitor interval=44 timeout=5").unwrap();
        assert!(
            doc.to_text().contains(
                "<op id=\"A-monitor-interval-44\" name=\"monitor\" interval=\"44\" timeout=\"5\"/>"
            )
        );
        assert!(run(&doc, "resource op add A monitor interval=45").is_err());
        assert!(run(&doc, "resource op add A monitor interval=44s --force").is_err());
        assert!(run(&doc, "resource op add A monitor interval=45 OCF_CHECK_LEVEL=10").is_ok());
        assert!(run(&doc, "resource op add A monitor interval=44 role=Promoted").is_err());
        let (doc, _) = run(&doc, "resource op add A monitor interval=45 --force").unwrap();
        assert!(run(&doc, "resource op delete A monitor interval=44").is_err());
        let (doc, _) = run(&doc, "resource op delete A monitor interval=44 timeout=5").unwrap();
        let (doc, _) = run(&doc, "resource op remove A-monitor-interval-45").unwrap();
        assert!(!doc.to_text().contains("<op "));
    }
}
