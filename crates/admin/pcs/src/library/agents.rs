//! Agents and what they say of themselves.

use admin::agent::{Action, AgentName, Library, Metadata, Parameter, STANDARDS, default_interval};
use serde::Deserialize;
use serde_json::{Value, json};

use super::report::Report;
use super::{Access, Answer, Call, Refused, Session, read};

pub const CALLS: &[Call] = &[
    Call { name: "resource_agent.describe_agent", access: Access::Read, run: describe },
    Call { name: "resource_agent.get_agent_metadata", access: Access::Read, run: metadata },
    Call { name: "resource_agent.get_agents_list", access: Access::Read, run: names },
    Call {
        name: "resource_agent.get_meta_attributes_metadata",
        access: Access::Read,
        run: super::meta_options::metadata,
    },
    Call {
        name: "resource_agent.list_agents",
        access: Access::Read,
        run: |s, params| list(s, params, false),
    },
    Call {
        name: "resource_agent.list_agents_for_standard_and_provider",
        access: Access::Read,
        run: of_standard,
    },
    Call { name: "resource_agent.list_ocf_providers", access: Access::Read, run: providers },
    Call { name: "resource_agent.list_standards", access: Access::Read, run: standards },
    Call { name: "scsi.unfence_node", access: Access::Write, run: crate::library::unfence::by_node },
    Call { name: "scsi.unfence_node_mpath", access: Access::Write, run: crate::library::unfence::by_key },
    Call { name: "stonith_agent.describe_agent", access: Access::Read, run: describe_device },
    Call { name: "stonith_agent.list_agents", access: Access::Read, run: |s, params| list(s, params, true) },
];

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Nothing {}

fn library(session: &Session<'_>) -> Library {
    Library::new(&session.paths.agents)
}

fn standards(session: &mut Session<'_>, params: Value) -> Answer {
    let Nothing {} = read(session, params)?;
    Ok(STANDARDS.iter().filter(|name| **name != "stonith").copied().collect())
}

fn providers(session: &mut Session<'_>, params: Value) -> Answer {
    let Nothing {} = read(session, params)?;
    Ok(library(session).providers().into())
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Standard {
    #[serde(default)]
    standard_provider: Option<String>,
}

fn of_standard(session: &mut Session<'_>, params: Value) -> Answer {
    let Standard { standard_provider } = read(session, params)?;
    let wanted = standard_provider.map(|text| text.trim_end_matches(':').to_string());
    let all = installed(&library(session), false).into_iter();
    let is_wanted =
        |name: &AgentName| match wanted.as_deref().map(|text| text.split_once(':').unwrap_or((text, ""))) {
            None => true,
            Some((class, "")) => name.class == class,
            Some((class, provider)) => name.class == class && name.provider.as_deref() == Some(provider),
        };
    let mut kinds: Vec<String> = all.filter(is_wanted).map(|name| name.kind).collect();
    kinds.sort_by_key(|kind| kind.to_lowercase());
    Ok(kinds.into())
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

fn names(session: &mut Session<'_>, params: Value) -> Answer {
    let Nothing {} = read(session, params)?;
    let library = library(session);
    let mut all = [installed(&library, false), installed(&library, true)].concat();
    all.sort_by_key(ToString::to_string);
    Ok(json!({"names": all.iter().map(name_json).collect::<Vec<_>>()}))
}

fn text(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}

pub(super) fn parameter(parameter: &Parameter) -> Value {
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
fn described_of_old(metadata: &Metadata, with_defaults: bool) -> Value {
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

fn load(session: &mut Session<'_>, name: &AgentName) -> Result<Metadata, Refused> {
    library(session).metadata(name).map_err(|error| session.refuse(error.to_string()))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Named {
    agent_name: Structured,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Structured {
    standard: String,
    #[serde(default)]
    provider: Option<String>,
    r#type: String,
}

fn metadata(session: &mut Session<'_>, params: Value) -> Answer {
    let Named { agent_name: name } = read(session, params)?;
    let name = AgentName { class: name.standard, provider: name.provider, kind: name.r#type };
    load(session, &name).map(|metadata| described(&metadata))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Called {
    agent_name: String,
}

fn describe(session: &mut Session<'_>, params: Value) -> Answer {
    let Called { agent_name } = read(session, params)?;
    let name = library(session).resolve(&agent_name).map_err(|error| session.refuse(error.to_string()))?;
    if !agent_name.contains(':') {
        (session.tell)(Report::new(
            "INFO",
            format!("Assumed agent name '{name}' (deduced from '{agent_name}')"),
        ));
    }
    load(session, &name).map(|metadata| described_of_old(&metadata, true))
}

fn describe_device(session: &mut Session<'_>, params: Value) -> Answer {
    let Called { agent_name } = read(session, params)?;
    if agent_name.contains(':') {
        return Err(session.refuse(format!(
            "Invalid stonith agent name '{agent_name}'. Agent name cannot contain the ':' character, do not use the \
             'stonith:' prefix."
        )));
    }
    let name = AgentName { class: "stonith".into(), provider: None, kind: agent_name };
    load(session, &name).map(|metadata| described_of_old(&metadata, true))
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Filter {
    #[serde(default)]
    describe: Option<bool>,
    #[serde(default)]
    search: Option<String>,
}

/// All agents, with what they say of themselves unless that is not asked for.
fn list(session: &mut Session<'_>, params: Value, devices: bool) -> Answer {
    let filter: Filter = read(session, params)?;
    let library = library(session);
    let wanted = filter.search.map(|text| text.to_lowercase()).unwrap_or_default();
    let mut found = Vec::new();
    for name in installed(&library, devices) {
        if !name.to_string().to_lowercase().contains(&wanted) {
            continue;
        }
        if filter.describe == Some(false) {
            found.push(described_of_old(&Metadata::unknown(&name), false));
            continue;
        }
        match library.metadata(&name) {
            Ok(metadata) => found.push(described_of_old(&metadata, true)),
            Err(error) => (session.tell)(Report::new("WARNING", error.to_string())),
        }
    }
    Ok(found.into())
}
