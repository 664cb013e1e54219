//! Resource agents and fence agents.

use admin::agent::{
    Action, AgentName, AgentReport, Library, Metadata, Parameter, STANDARDS, default_interval, report_guess,
};
use admin::{Env, Error, Report, Severity};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::calls;

calls! { env;
    "resource_agent.describe_agent"(agent_name: String) => {
        let name = library(env).resolve(&agent_name).map_err(Error::Failed)?;
        report_guess(env, &agent_name, &name);
        Ok(described_v1(&load(env, &name)?, true))
    },
    "resource_agent.get_agent_metadata"(agent_name: Name) => {
        let Name { standard, provider, r#type } = agent_name;
        Ok(described(&load(env, &AgentName { class: standard, provider, kind: r#type })?))
    },
    "resource_agent.get_agents_list"() => {
        let mut all = [false, true].map(|devices| installed(&library(env), devices)).concat();
        all.sort_by_key(ToString::to_string);
        Ok(json!({"names": all.iter().map(name_json).collect::<Vec<_>>()}))
    },
    "resource_agent.get_meta_attributes_metadata"(resource_type: String) =>
        crate::meta_attributes::metadata(&resource_type),
    "resource_agent.list_agents"(; describe: Option<bool>, search: Option<String>) =>
        Ok(list(env, false, describe, search)),
    "resource_agent.list_agents_for_standard_and_provider"(; standard_provider: Option<String>) =>
        Ok(of_standard(&library(env), standard_provider.as_deref())),
    "resource_agent.list_ocf_providers"() => Ok(library(env).providers()),
    "resource_agent.list_standards"() =>
        Ok(STANDARDS.iter().filter(|name| **name != "stonith").collect::<Vec<_>>()),
    "stonith_agent.describe_agent"(agent_name: String) => describe_fence_agent(env, agent_name),
    "stonith_agent.list_agents"(; describe: Option<bool>, search: Option<String>) =>
        Ok(list(env, true, describe, search)),
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Name {
    standard: String,
    #[serde(default)]
    provider: Option<String>,
    r#type: String,
}

fn library(env: &Env<'_>) -> Library {
    Library::new(&env.paths.agents)
}

fn load(env: &Env<'_>, name: &AgentName) -> Result<Metadata, Error> {
    library(env).metadata(name).map_err(|report| Error::Failed(report.forceable_if(false)))
}

/// The types of the agents of `standard` or `standard:provider`, or of all agents.
fn of_standard(library: &Library, standard_provider: Option<&str>) -> Vec<String> {
    let wanted = standard_provider.map(|text| text.trim_end_matches(':'));
    let is_wanted = |name: &AgentName| match wanted.map(|text| text.split_once(':').unwrap_or((text, ""))) {
        None => true,
        Some((class, "")) => name.class == class,
        Some((class, provider)) => name.class == class && name.provider.as_deref() == Some(provider),
    };
    let mut kinds: Vec<String> =
        installed(library, false).into_iter().filter(is_wanted).map(|name| name.kind).collect();
    kinds.sort_by_key(|kind| kind.to_lowercase());
    kinds
}

/// Agents for resources, or fence agents, by full name.
fn installed(library: &Library, devices: bool) -> Vec<AgentName> {
    let named = |class: &str, kind| AgentName { class: class.into(), provider: None, kind };
    let mut all: Vec<AgentName> = if devices {
        library.fence_agents().into_iter().map(|kind| named("stonith", kind)).collect()
    } else {
        let services = ["lsb", "service", "systemd"];
        let services =
            services.iter().flat_map(|class| library.services(class).into_iter().map(|k| named(class, k)));
        library.ocf_agents().into_iter().chain(services).collect()
    };
    all.sort_by_key(ToString::to_string);
    all
}

fn name_json(name: &AgentName) -> Value {
    json!({"standard": name.class, "provider": name.provider, "type": name.kind})
}

fn text(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

pub(crate) fn parameter(parameter: &Parameter) -> Value {
    let is_choice = !parameter.choices.is_empty();
    json!({
        "name": parameter.name,
        "shortdesc": text(&parameter.short),
        "longdesc": text(&parameter.long),
        "type": parameter.kind,
        "default": parameter.default,
        "enum_values": is_choice.then_some(&parameter.choices),
        "required": parameter.required,
        "advanced": parameter.advanced,
        "deprecated": parameter.deprecated,
        "deprecated_by": parameter.deprecated_by,
        "deprecated_desc": null,
        "unique_group": parameter.unique_group,
        "reloadable": parameter.reloadable,
    })
}

/// An action under the names of today, or with its depth and delay under those of operations.
fn action(action: &Action, metadata: &Metadata, depth: &str) -> Value {
    let is_automatic = metadata.unfences && action.name == "on";
    let level = action.depth.as_deref().filter(|level| depth == "depth" || *level != "0");
    json!({
        "name": action.name,
        "timeout": action.timeout,
        "interval": action.interval,
        "role": action.role,
        "start-delay": action.start_delay,
        depth: level,
        "automatic": is_automatic,
        "on_target": is_automatic,
    })
}

fn described(metadata: &Metadata) -> Value {
    let actions = metadata.actions.iter().map(|one| action(one, metadata, "depth"));
    json!({
        "name": name_json(&metadata.name),
        "shortdesc": text(&metadata.short),
        "longdesc": text(&metadata.long),
        "parameters": metadata.parameters.iter().map(parameter).collect::<Vec<_>>(),
        "actions": actions.collect::<Vec<_>>(),
    })
}

/// The older form: the name as a text, and what a new resource gets by itself.
fn described_v1(metadata: &Metadata, with_defaults: bool) -> Value {
    let mut all = described(metadata);
    let defaults = if with_defaults { metadata.default_operations(false) } else { Vec::new() };
    let defaults = defaults.into_iter().map(|mut one| {
        one.interval = Some(one.interval.unwrap_or_else(|| default_interval(&one.name).into()));
        action(&one, metadata, "OCF_CHECK_LEVEL")
    });
    let name = metadata.name.to_string();
    all["name"] = name.strip_prefix("stonith:").unwrap_or(&name).into();
    all["standard"] = metadata.name.class.clone().into();
    all["provider"] = metadata.name.provider.clone().into();
    all["type"] = metadata.name.kind.clone().into();
    all["actions"] = metadata.actions.iter().map(|one| action(one, metadata, "OCF_CHECK_LEVEL")).collect();
    all["default_actions"] = defaults.collect();
    all
}

fn describe_fence_agent(env: &Env<'_>, name: String) -> Result<Value, Error> {
    if name.contains(':') {
        return Err(Error::failed(AgentReport::InvalidFenceAgentName { name }));
    }
    let name = AgentName { class: "stonith".into(), provider: None, kind: name };
    Ok(described_v1(&load(env, &name)?, true))
}

/// The agents whose names contain `search`, with their metadata unless `describe` is false.
fn list(env: &mut Env<'_>, devices: bool, describe: Option<bool>, search: Option<String>) -> Vec<Value> {
    let library = library(env);
    let search = search.unwrap_or_default().to_lowercase();
    let mut found = Vec::new();
    for name in installed(&library, devices) {
        if !name.to_string().to_lowercase().contains(&search) {
            continue;
        }
        if describe == Some(false) {
            found.push(described_v1(&Metadata::unknown(&name), false));
            continue;
        }
        match library.metadata(&name) {
            Ok(metadata) => found.push(described_v1(&metadata, true)),
            Err(report) => env.report(Report { severity: Severity::Warning, ..report }),
        }
    }
    found
}
