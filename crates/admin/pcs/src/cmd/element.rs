//! `pcs cib element`: what any element of the configuration may have.

use admin::Report;
use cib_model::{find, id};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[Command {
    path: "cib element description",
    synopsis: "<element id> [<text>]",
    about: "Show the description of an element, or set it; an empty text removes it.",
    options: &["-f"],
    run: description,
}];

/// Elements with a description, besides resources.
const DESCRIBED: &[&str] = &["acl_permission", "acl_role", "alert", "node", "recipient"];

/// What messages call an element.
fn named(element: &str) -> &str {
    match element {
        "acl_group" => "ACL group",
        "acl_target" => "ACL user",
        "fencing-level" => "fencing level",
        "resource_set" => "resource set",
        "rsc_colocation" => "colocation constraint",
        "rsc_location" => "location constraint",
        "rsc_order" => "order constraint",
        "rsc_ticket" => "ticket constraint",
        other => other,
    }
}

fn description(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (wanted, text) = match words {
        [wanted] => (wanted, None),
        [wanted, text] => (wanted, Some(text)),
        _ => return Err(Failure::USAGE),
    };
    let doc = context.load()?;
    let element =
        id::find(&doc, wanted).ok_or_else(|| Failure::issue(super::resource::missing(&doc, wanted, "")))?;
    if !find::is_resource(element.name()) && !DESCRIBED.contains(&element.name()) {
        // As people know them.
        let all =
            ["ACL permission", "ACL role", "alert", "alert recipient", "bundle", "clone", "group", "node"];
        return Err(Failure::issue(Report::new(format!(
            "'{wanted}' is a {}, descriptions are only supported for {} / resource",
            named(element.name()),
            all.join(" / ")
        ))));
    }
    let Some(text) = text else {
        if let Some(found) = element.attr("description").filter(|found| !found.is_empty()) {
            context.output(found);
        }
        return Ok(());
    };
    let node = element.id();
    context.change(|_, doc| {
        if text.is_empty() {
            doc.remove_attr(node, "description");
        } else {
            doc.set_attr(node, "description", text);
        }
        Ok(())
    })
}
