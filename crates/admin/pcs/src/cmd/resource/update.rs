//! `pcs resource update`.

use admin::agent::{Library, Metadata};
use admin::{Report, Reports, agent};
use base::nearest;
use cib_model::find::resource_ids;
use cib_model::{Pairs, find, nvset, role};
use xml::{Document, Element, NodeId};

use super::opinion::{self, Options};
use super::{change_options, clone};
use crate::cmd::{operation, puppet};
use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words;

/// The words of an update. As long as no keyword has come, they are options of the agent.
#[derive(Debug, Default)]
struct Given<'a> {
    options: Vec<&'a str>,
    meta: Vec<&'a str>,
    /// Each begins with the action.
    operations: Vec<Vec<&'a str>>,
    /// What has no value and is no action either: there is nothing to do with it.
    idle: Vec<&'a str>,
}

impl<'a> Given<'a> {
    fn read(words: &'a [String]) -> Given<'a> {
        let mut given = Given::default();
        let mut keyword = "";
        for word in words {
            match (keyword, word.as_str()) {
                (_, "op") => {
                    keyword = "op";
                    given.operations.push(Vec::new());
                }
                (_, "meta") => keyword = "meta",
                ("op", word) => match given.operations.last_mut() {
                    Some(operation) if operation.is_empty() || word.contains('=') => operation.push(word),
                    _ => given.operations.push(vec![word]),
                },
                (_, word) if !word.contains('=') => given.idle.push(word),
                ("meta", word) => given.meta.push(word),
                (_, word) => given.options.push(word),
            }
        }
        given
    }
}

/// Options of which the last counts.
fn last(words: &[&str]) -> Pairs {
    let mut all = Pairs::default();
    words.iter().filter_map(|word| word.split_once('=')).for_each(|(name, value)| all.set(name, value));
    all
}

pub(crate) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [resource_id, rest @ ..] = words else { return Err(Failure::USAGE) };
    if rest.is_empty() {
        return Err(Failure::USAGE);
    }
    let given = Given::read(rest);
    change_options(context, resource_id, |context, doc| {
        let node = find::resource(doc, resource_id).ok_or_else(|| absent(doc, resource_id))?;
        match doc.name(node) {
            "primitive" => update_primitive(context, doc, node, &given)?,
            "clone" | "master" => return update_clone(context, doc, node, &given),
            kind => {
                let command = if kind == "bundle" { "resource bundle update" } else { "resource meta" };
                return Err(Failure::Error(format!(
                    "Unable to find resource: {resource_id}\nHint: try: pcs {command} {resource_id} …   (it is a {kind})"
                )));
            }
        }
        // Puppet names the agent again.
        if !given.idle.is_empty() && !puppet::reads(context) {
            let list = admin::report::quoted_list(&given.idle);
            context.info(format!("Hint: missing a value, and therefore passed over: {list}"));
        }
        Ok(())
    })
}

fn absent(doc: &Document, resource_id: &str) -> Failure {
    let ids = resource_ids(doc);
    let near = nearest(resource_id, ids.iter().map(String::as_str));
    let hint = near.map(|near| format!("\nHint: did you mean '{near}'?")).unwrap_or_default();
    Failure::Error(format!("Unable to find resource: {resource_id}{hint}"))
}

/// Options of a clone are its meta attributes, with and without the keyword.
fn update_clone(context: &mut Context<'_>, doc: &mut Document, node: NodeId, given: &Given<'_>) -> Outcome {
    if let Some(word) = given.idle.first() {
        return words::pair(word).map(drop);
    }
    if given.operations.iter().any(|operation| !operation.is_empty()) {
        return Err(Failure::error("op settings must be changed on base resource, not the clone"));
    }
    if let Some(device) = doc.element(node).children().find(|inner| find::is_stonith(*inner)) {
        let useless = context.settle(Reports(vec![Report::forceable(format!(
            "No need to clone stonith resource '{}', any node can use a stonith resource (unless specifically banned) \
             regardless of whether the stonith resource is running on that node or not",
            device.attr("id").unwrap_or_default()
        ))]));
        context.plainly(useless)?;
    }
    let all: Vec<&str> = given.options.iter().chain(&given.meta).copied().collect();
    let meta = words::pairs(&all)?;
    clone::check_clone_options(context, doc, node, &meta)?;
    if meta.iter().any(|(_, value)| !value.is_empty()) {
        context.warn("Meta attributes of clone are not validated");
    }
    if doc.name(node) == "master" {
        // What its name said, an option says now.
        doc.rename(node, "clone");
        nvset::update(doc, node, "meta_attributes", &[("promotable", "true")]);
    }
    nvset::update(doc, node, "meta_attributes", &meta.sorted());
    Ok(())
}

fn update_primitive(
    context: &mut Context<'_>,
    doc: &mut Document,
    node: NodeId,
    given: &Given<'_>,
) -> Outcome {
    let options = last(&given.options);
    let metadata = check_options(context, doc, node, &options)?;
    nvset::update(doc, node, "instance_attributes", &options.iter().collect::<Vec<_>>());
    let meta = words::pairs(&given.meta)?;
    super::guest_by_hand(context, doc, node, &meta)?;
    if meta.iter().any(|(_, value)| !value.is_empty()) {
        let topic = if find::is_stonith(doc.element(node)) { "stonith" } else { "resource" };
        context.warn(format!(
            "Meta attributes are not validated by this command. For validation, please use 'pcs {topic} meta' instead."
        ));
    }
    nvset::update(doc, node, "meta_attributes", &meta.iter().collect::<Vec<_>>());
    if doc.child(node, "operations").is_none() {
        doc.append(node, "operations");
    }
    for operation in &given.operations {
        let Some((action, options)) = operation.split_first() else { continue };
        if action.contains('=') {
            return Err(Failure::Error(format!("{action} does not appear to be a valid operation action")));
        }
        // A name alone changes nothing.
        if !options.is_empty() {
            update_operation(context, doc, node, &metadata, action, &last(options))?;
        }
    }
    Ok(())
}

/// Gives what the agent says of itself, for the checks that follow.
fn check_options(
    context: &mut Context<'_>,
    doc: &Document,
    node: NodeId,
    options: &Pairs,
) -> Result<Metadata, Failure> {
    let element = doc.element(node);
    let name = agent::AgentName::of(element);
    // Here problems are shown without the closing line.
    let metadata: Metadata = match Library::new(&context.paths.agents).metadata(&name) {
        Ok(metadata) => metadata,
        Err(error) => {
            let known = context.settle(Reports(vec![Report::forceable(error.to_string())]));
            return context.plainly(known).map(|()| Metadata::unknown(&name));
        }
    };
    let before: Options = element.child("instance_attributes").into_iter().flat_map(nvset::pairs).collect();
    let id = element.attr("id").unwrap_or_default();
    let mut issues = Reports(agent::instance_attributes(&metadata, options, Some((id, &before)), doc));
    if !issues.0.iter().any(|issue| issue.is_error() && !(issue.forceable && context.force())) {
        let mut after = before.clone();
        after.extend(options.iter().map(|(name, value)| (name.to_string(), value.to_string())));
        after.retain(|_, value| !value.is_empty());
        issues.0.extend(opinion::ask(context, &metadata, id, Some(&before), &after).0);
    }
    let fits = context.settle(issues);
    context.plainly(fits).map(|()| metadata)
}

/// Replaces the operation of this name and role, with what is given now, or adds one.
fn update_operation(
    context: &mut Context<'_>,
    doc: &mut Document,
    node: NodeId,
    metadata: &Metadata,
    action: &str,
    given: &Pairs,
) -> Outcome {
    let wanted = given.value("role").map(role::primary).unwrap_or_default().to_string();
    let found = doc
        .element(node)
        .descendants()
        .filter(|o| o.name() == "op" && o.attr("name") == Some(action))
        .find(|o| o.attr("role").map(role::primary).unwrap_or_default() == wanted)
        .map(Element::id);
    let before = found.and_then(|op| doc.next_sibling(op));
    if let Some(old) = found {
        doc.remove(old);
    }
    operation::insert(context, doc, (node, metadata), action, given, false, before).map(|_| ())
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, dummy, run};

    #[test]
    fn meta_and_operations() {
        let doc = cib(&dummy("A"));
        let (doc, _) =
            run(&doc, "resource update A meta a=b op monitor interval=33 op start timeout=5").unwrap();
        let (doc, _) = run(&doc, "resource update A op monitor interval=34 timeout=7").unwrap();
        let text = doc.to_text();
        assert!(text.contains("name=\"monitor\" interval=\"34\" timeout=\"7\""), "{text}");
        assert!(!text.contains("33") && text.contains("value=\"b\""));
        assert!(run(&doc, "resource update nope a=b").is_err());
    }
}
