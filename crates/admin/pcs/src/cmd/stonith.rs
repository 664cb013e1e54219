//! `pcs stonith`: fence devices.

use admin::agent::{AgentName, Library};
use admin::export::commands;
use admin::report::{plural, quoted_list};
use cib_model::resource::Resource;

use super::kinds::devices_only;
use super::resource;
use super::{level_config, operation};
use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "stonith config",
        synopsis: "[--show-secrets] [<stonith id>]...",
        about: "Show the configuration of all fence devices or of the given ones.",
        options: &["-f", "--output-format", "--show-secrets"],
        run: config,
    },
    Command {
        path: "stonith list",
        synopsis: "[filter] [--nodesc]",
        about: "Show the fence agents that are installed.",
        options: &["--nodesc"],
        run: list,
    },
    Command {
        path: "stonith describe",
        synopsis: "<stonith agent> [--full]",
        about: "Show the options of a fence agent.",
        options: &["--full"],
        run: describe,
    },
    Command {
        path: "stonith create",
        synopsis: "<stonith id> <stonith device type> [stonith device options] [op <operation action> \
                   <operation options>...] [meta <meta options>...] [--disabled] [--no-default-ops] [--wait[=n]]",
        about: "Create a fence device.",
        options: &["-f", "--force", "--disabled", "--wait", "--agent-validation", "--no-default-ops"],
        run: create,
    },
    Command {
        path: "stonith delete",
        synopsis: "<stonith id>...",
        about: "Remove fence devices.",
        options: &["-f", "--force"],
        run: delete,
    },
    Command {
        path: "stonith remove",
        synopsis: "<stonith id>...",
        about: "Same as 'pcs stonith delete'.",
        options: &["-f", "--force"],
        run: delete,
    },
    Command {
        path: "stonith update",
        synopsis: "<stonith id> [stonith device options] [op <operation action> <operation options>...] \
                   [meta <meta options>...] [--wait[=n]]",
        about: "Change options of a fence device; an empty value removes one.",
        options: &["-f", "--force", "--wait", "--agent-validation"],
        run: |c, w| of_device(c, w, "pcs resource update", resource::update_resource),
    },
    Command {
        path: "stonith meta",
        synopsis: "<stonith id> <meta options> [--wait[=n]]",
        about: "Set meta attributes of a fence device; an empty value removes one.",
        options: &["-f", "--force", "--wait"],
        run: |c, w| of_device(c, w, "pcs resource meta", resource::meta),
    },
    Command {
        path: "stonith op add",
        synopsis: "<stonith id> <operation action> [operation properties]",
        about: "Add an operation to a fence device.",
        options: &["-f", "--force"],
        run: |c, w| of_device(c, w, "pcs resource op add", operation::add),
    },
    Command {
        path: "stonith op delete",
        synopsis: "<stonith id> <operation action> [<operation properties>...] | <operation id>",
        about: "Remove an operation of a fence device.",
        options: &["-f"],
        run: |c, w| of_device(c, w, "pcs resource op delete", operation::delete),
    },
    Command {
        path: "stonith op remove",
        synopsis: "<stonith id> <operation action> [<operation properties>...] | <operation id>",
        about: "Same as 'pcs stonith op delete'.",
        options: &["-f"],
        run: |c, w| of_device(c, w, "pcs resource op delete", operation::delete),
    },
    Command {
        path: "stonith enable",
        synopsis: "<stonith id>... [--wait[=n]]",
        about: "Allow the cluster to use fence devices that were disabled.",
        options: &["-f", "--wait"],
        run: |c, w| {
            if w.is_empty() {
                return Err(Failure::usage("You must specify stonith resource(s) to enable"));
            }
            devices_only(c, w, "pcs resource enable")?;
            resource::enable(c, w)
        },
    },
    Command {
        path: "stonith disable",
        synopsis: "<stonith id>... [--wait[=n]]",
        about: "Prevent the cluster from using fence devices.",
        options: &["-f", "--force", "--wait"],
        run: disable,
    },
    Command {
        path: "stonith cleanup",
        synopsis: "[<stonith id>] [node=<node>]",
        about: "Clear the failed operations of a fence device, or of all resources.",
        options: &["--strict"],
        run: resource::cleanup,
    },
    Command {
        path: "stonith refresh",
        synopsis: "[<stonith id>] [node=<node>]",
        about: "Clear the operation history of a fence device, or of all resources, and probe their state again.",
        options: &["--strict", "--force"],
        run: resource::refresh,
    },
];

/// Runs a command for one resource, after checking that the resource is a fence device.
fn of_device(
    context: &mut Context<'_>,
    words: &[String],
    instead: &str,
    run: impl FnOnce(&mut Context<'_>, &[String]) -> Outcome,
) -> Outcome {
    let device = words.get(..1).ok_or(Failure::USAGE)?;
    devices_only(context, device, instead)?;
    run(context, words)
}

fn disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::usage("You must specify stonith resource(s) to disable"));
    }
    devices_only(context, words, "pcs resource disable")?;
    resource::disable(context, words)
}

fn delete(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    words::unique(words)?;
    let doc = context.load()?;
    let missing: Vec<&String> = words.iter().filter(|id| Resource::find(&doc, id).is_none()).collect();
    if let Some(first) = missing.first() {
        // Ansible modules recognise an absent device by the second line, which is that of pcs 0.11.
        return Err(Failure::usage(format!(
            "Unable to find stonith resource{}: {}\nError: Resource '{first}' does not exist.",
            plural(missing.len()),
            quoted_list(&missing)
        )));
    }
    let others: Vec<&String> =
        words.iter().filter(|id| !Resource::find(&doc, id).is_some_and(Resource::is_fence_device)).collect();
    if !others.is_empty() {
        return Err(Failure::usage(format!(
            "This command cannot remove resource{}: {}. Use 'pcs resource remove' instead.",
            plural(others.len()),
            quoted_list(&others)
        )));
    }
    let request = resource::delete_request(context, words);
    Ok(admin::resource::delete(&mut context.env(), &request)?)
}

fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let format = Format::of(context)?;
    let doc = resource::config::shown(context)?;
    let devices = resource::config::show(context, &doc, words, true, format)?;
    let text = match format {
        Format::Text => {
            let levels = level_config::indented_lines(&doc, context.options.dialect);
            let title = if levels.is_empty() { "" } else { "\n\nFencing Levels:\n" };
            format!("{devices}{title}{}", levels.join("\n"))
        }
        Format::Json => {
            context.warn(
                "Fencing levels are not included in this format. For those, run 'pcs stonith level config \
             --output-format=json'",
            );
            devices
        }
        Format::Cmd => {
            let all: Vec<String> = [devices].into_iter().chain(level_config::as_commands(&doc)).collect();
            commands(&all)
        }
    };
    if !text.is_empty() {
        context.output(text);
    }
    Ok(())
}

fn list(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let filter = words.first().map(|word| word.to_lowercase()).unwrap_or_default();
    let library = Library::new(&context.paths.agents);
    let mut lines = Vec::new();
    for kind in library.fence_agents().into_iter().filter(|k| k.to_lowercase().contains(&filter)) {
        let name = AgentName { class: "stonith".into(), provider: None, kind };
        let about = if context.options.has("--nodesc") {
            String::new()
        } else {
            library.metadata(&name).map(|m| m.short).unwrap_or_default()
        };
        lines.push(if about.is_empty() { name.kind } else { format!("{} - {about}", name.kind) });
    }
    if lines.is_empty() {
        return Err(Failure::error(if filter.is_empty() {
            "No stonith agents available. Do you have fence agents installed?"
        } else {
            "No stonith agents matching the filter."
        }));
    }
    context.lines(&lines);
    Ok(())
}

fn describe(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [name] => resource::agents::describe_agent(context, &full_name(name)),
        _ => Err(Failure::USAGE),
    }
}

fn full_name(agent: &str) -> String {
    if agent.starts_with("stonith:") { agent.to_string() } else { format!("stonith:{agent}") }
}

fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [stonith_id, agent, rest @ ..] = words else { return Err(Failure::USAGE) };
    let device = resource::new_primitive(context, stonith_id, agent, rest)?;
    let wait = resource::deprecated_wait(context)?;
    Ok(admin::resource::create_fence_device(&mut context.env(), &device, wait)?)
}

#[cfg(test)]
mod tests {

    #[test]
    fn secrets_of_devices_are_looked_for() {
        let doc = crate::testing::cib(
            "<primitive id='nowhere' class='stonith' type='fence_x'><instance_attributes id='i'>\
             <nvpair id='p' name='password' value='lrm://'/></instance_attributes></primitive>",
        );
        let said = format!("{:?}", crate::testing::run(&doc, "stonith config --show-secrets").unwrap().1);
        assert!(said.contains("Unable to get secret 'password' for resource 'nowhere'"), "{said}");
    }
}
