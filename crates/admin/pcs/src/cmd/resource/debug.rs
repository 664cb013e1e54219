//! `pcs resource debug-start` and its like: one operation of an agent, here and now, past the cluster.

use std::process::Command;

use admin::Report;
use cib_model::find;

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// Words of the commands, and what crm_resource calls them.
const ACTIONS: &[(&str, &str)] = &[
    ("debug-start", "--force-start"),
    ("debug-stop", "--force-stop"),
    ("debug-promote", "--force-promote"),
    ("debug-demote", "--force-demote"),
    ("debug-monitor", "--force-check"),
];

pub(super) fn run(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let word = context.command.rsplit(' ').next().unwrap_or_default();
    let Some((_, option)) = ACTIONS.iter().find(|(known, _)| *known == word) else {
        return Err(Failure::USAGE);
    };
    let resource = match words {
        [] => return Err(Failure::Error(format!("You must specify a resource to {word}"))),
        [resource] => resource,
        _ => return Err(Failure::USAGE),
    };
    context.need_live()?;
    check(context, resource, word)?;
    let mut command = Command::new("crm_resource");
    command.args(["-r", resource, option]);
    if context.options.has("--full") {
        // Once says too little to find a fault with.
        command.args(["--verbose", "--verbose"]);
    }
    if context.force() {
        command.arg("--force");
    }
    let output = admin::program::output(&mut command)
        .map_err(|error| Failure::Error(format!("crm_resource: {error}")))?;
    let text =
        [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned()).concat();
    context.output(text.trim_end());
    match output.status.code() {
        Some(0) => Ok(()),
        code => Err(Failure::Exit(code.unwrap_or(1))),
    }
}

/// Only a resource that an agent manages has operations.
fn check(context: &mut Context<'_>, resource: &str, word: &str) -> Outcome {
    let doc = context.load()?;
    let Some(node) = find::resource(&doc, resource) else {
        let missing = super::missing(&doc, resource, "");
        let near = missing.near.map(|near| format!("\nHint: did you mean '{near}'?")).unwrap_or_default();
        return Err(Failure::Error(format!(
            "unable to find a resource/clone/group/bundle: {resource}{near}"
        )));
    };
    if find::is_stonith(doc.element(node)) {
        return Err(Failure::issue(Report::new("This command does not accept stonith resource.")));
    }
    let inside: Vec<&str> =
        find::primitives_in(&doc, node).into_iter().filter_map(|inner| doc.attr(inner, "id")).collect();
    let inside = inside.join(",");
    let text = match doc.name(node) {
        "primitive" => return Ok(()),
        "group" => format!("unable to {word} a group, try one of the group's resource(s) ({inside})"),
        "bundle" if inside.is_empty() => format!("unable to {word} a bundle"),
        "bundle" => format!("unable to {word} a bundle, try the bundle's resource: {inside}"),
        _ => format!("unable to {word} a clone, try the clone's resource: {inside}"),
    };
    Err(Failure::Error(text))
}
