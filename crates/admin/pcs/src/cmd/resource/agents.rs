//! Listing and describing agents.

use admin::Report;
use admin::agent::{AgentName, Library, OLD_FENCE_PARAMETERS, Parameter, STANDARDS};
use admin::report::quoted_list;

use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

pub(super) fn standards(context: &mut Context<'_>, _: &[String]) -> Outcome {
    context.output(STANDARDS.join("\n"));
    Ok(())
}

pub(super) fn providers(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let all = Library::new(&context.paths.agents).providers();
    if all.is_empty() {
        return Err(Failure::error("No OCF providers found"));
    }
    context.lines(&all);
    Ok(())
}

pub(super) fn agents(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let library = Library::new(&context.paths.agents);
    let standard = match words {
        [] => None,
        [one] => Some(one.as_str()),
        _ => return Err(Failure::USAGE),
    };
    let mut all: Vec<String> = match standard {
        None => library.resource_agents().into_iter().map(|n| n.kind).collect(),
        Some("stonith") => library.fence_agents(),
        Some(class @ ("systemd" | "lsb" | "service")) => library.services(class),
        Some(ocf) => {
            let provider = ocf.strip_prefix("ocf").map(|p| p.trim_start_matches(':'));
            let fits = |n: &AgentName| match provider {
                Some("") => true,
                Some(wanted) => n.provider.as_deref() == Some(wanted),
                None => false,
            };
            library.ocf_agents().into_iter().filter(fits).map(|n| n.kind).collect()
        }
    };
    all.sort_by_key(|n| n.to_lowercase());
    all.dedup();
    if all.is_empty() {
        let of = standard.map(|s| format!(" for {s}")).unwrap_or_default();
        return Err(Failure::Error(format!("No agents found{of}")));
    }
    context.lines(&all);
    Ok(())
}

pub(super) fn list(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.len() > 1 {
        return Err(Failure::USAGE);
    }
    let filter = words.first().map(|w| w.to_lowercase()).unwrap_or_default();
    let library = Library::new(&context.paths.agents);
    let mut lines: Vec<String> = Vec::new();
    for name in library.resource_agents() {
        let text = name.to_string();
        if !text.to_lowercase().contains(&filter) {
            continue;
        }
        let about = match (context.options.has("--nodesc"), name.class.as_str()) {
            (false, "ocf") => library.metadata(&name).map(|m| m.short).unwrap_or_default(),
            _ => String::new(),
        };
        lines.push(if about.is_empty() { text } else { format!("{text} - {about}") });
    }
    if lines.is_empty() {
        return Err(Failure::error(if filter.is_empty() {
            "No resource agents available. Do you have resource agents installed?"
        } else {
            "No resource agents matching the filter."
        }));
    }
    context.lines(&lines);
    Ok(())
}

pub(super) fn describe(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    describe_agent(context, name)
}

/// The description of one parameter.
fn parameter_lines(parameter: &Parameter) -> Vec<String> {
    let mut head = format!("  {}", parameter.name);
    if !parameter.deprecated_by.is_empty() {
        head.push_str(&format!(" (deprecated by {})", parameter.deprecated_by.join(", ")));
    } else if parameter.deprecated {
        head.push_str(" (deprecated)");
    }
    if parameter.advanced {
        head.push_str(" (advanced use only)");
    }
    if parameter.required {
        head.push_str(" (required)");
    }
    match parameter.unique_group.as_deref() {
        Some(group) if group.starts_with("_pcs_") => head.push_str(" (unique)"),
        Some(group) => head.push_str(&format!(" (unique group: {group})")),
        None => {}
    }
    let about = if parameter.long.is_empty() { &parameter.short } else { &parameter.long };
    let about = if about.is_empty() { "No description available" } else { about };
    let about = about.split_whitespace().collect::<Vec<_>>().join(" ");
    let values = match parameter.choices.as_slice() {
        [] => format!("    Type: {}", parameter.kind),
        choices => format!("    Allowed values: {}", quoted_list(choices)),
    };
    let default = parameter.default.as_deref().filter(|default| !default.is_empty());
    let default = default.map(|default| format!("    Default: {default}"));
    [head, format!("    Description: {about}"), values].into_iter().chain(default).collect()
}

/// Prints an agent's metadata.
///
/// # Errors
/// When there is no such agent.
pub fn describe_agent(context: &mut Context<'_>, name: &str) -> Outcome {
    let library = Library::new(&context.paths.agents);
    let found =
        library.resolve(name).inspect(|found| admin::agent::report_guess(&mut context.env(), name, found));
    let metadata = match found.and_then(|found| library.metadata(&found)) {
        Ok(metadata) => metadata,
        Err(report) => {
            let failure = Failure::issue(Report { forceable: false, next: None, ..report });
            // Upstream prints no closing line after a failed guess.
            return if name.contains(':') { Err(failure) } else { context.plainly(Err(failure)) };
        }
    };
    let shown = metadata.name.to_string();
    let shown = shown.strip_prefix("stonith:").unwrap_or(&shown);
    let mut lines = vec![match metadata.short.is_empty() {
        true => shown.to_string(),
        false => format!("{shown} - {}", metadata.short),
    }];
    if !metadata.long.is_empty() {
        lines.extend([String::new(), metadata.long.clone()]);
    }
    let title = if metadata.name.class == "stonith" { "Stonith options:" } else { "Resource options:" };
    if !metadata.parameters.is_empty() {
        lines.extend([String::new(), title.to_string()]);
    }
    let is_shown = |parameter: &&Parameter| {
        let is_old = OLD_FENCE_PARAMETERS.contains(&parameter.name.as_str());
        let is_common = !parameter.advanced && !parameter.deprecated && parameter.deprecated_by.is_empty();
        (is_common || context.options.has("--full")) && !(is_old && metadata.name.class == "stonith")
    };
    lines.extend(metadata.parameters.iter().filter(is_shown).flat_map(parameter_lines));
    lines.extend([String::new(), "Default operations:".to_string()]);
    for action in metadata.default_operations(false) {
        let interval = action.interval.unwrap_or_else(|| admin::agent::default_interval(&action.name).into());
        let timeout = action.timeout.map(|timeout| format!(" timeout={timeout}")).unwrap_or_default();
        lines.push(format!("  {}:", action.name));
        lines.push(format!("    interval={interval}{timeout}"));
    }
    context.message(Message::Output(lines.join("\n")));
    Ok(())
}
