//! `pcs resource debug-start` and its relatives, which run an agent action on this node outside the cluster's control.

use admin::resource;
use cib_model::resource::{Kind, Resource};

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// The commands, each with the corresponding option of `crm_resource`.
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
    let mut command = sys::Spawn::new("crm_resource").args(["-r", resource, option]);
    if context.options.has("--full") {
        // One level of verbosity shows too little for debugging.
        command = command.args(["--verbose", "--verbose"]);
    }
    if context.force() {
        command = command.arg("--force");
    }
    let output =
        admin::program::output(command).map_err(|error| Failure::Error(format!("crm_resource: {error}")))?;
    let text = [output.stdout, output.stderr].concat();
    context.output(text.trim_end());
    match output.code {
        0 => Ok(()),
        code => Err(Failure::Exit(code.max(1))),
    }
}

/// Only a primitive has an agent that could be run.
fn check(context: &mut Context<'_>, id: &str, word: &str) -> Outcome {
    let doc = context.load()?;
    let Some(resource) = Resource::find(&doc, id) else {
        let hint = crate::report::report_hint(&resource::missing(&doc, id, ""));
        return Err(Failure::hinted(format!("unable to find a resource/clone/group/bundle: {id}"), hint));
    };
    if resource.is_fence_device() {
        return Err(Failure::issue(resource::fence_device_not_accepted()));
    }
    let inside = Vec::from_iter(resource.primitives().map(Resource::id)).join(",");
    Err(Failure::Error(match resource.kind() {
        Kind::Primitive => return Ok(()),
        Kind::Group => format!("unable to {word} a group, try one of the group's resource(s) ({inside})"),
        Kind::Bundle if inside.is_empty() => format!("unable to {word} a bundle"),
        Kind::Bundle => format!("unable to {word} a bundle, try the bundle's resource: {inside}"),
        Kind::Clone => format!("unable to {word} a clone, try the clone's resource: {inside}"),
    }))
}
