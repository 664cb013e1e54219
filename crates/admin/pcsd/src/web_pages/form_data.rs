//! Loads what a form offers and edits: agents, their parameters, and the current values.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use admin::agent::Library;
use admin::constraint::Editable;
use admin::{AgentDirs, Force};
use cib_model::resource::Resource;
use operations::Operation;
use serde_json::{Value, json};
use snapshot::Snapshot;
use web::actions::constraints::CONSTRAINT;
use web::actions::fields::RESOURCE;
use web::actions::resources::OPERATION;
use web::actions::{Action, ParametersOf};
use web::panel::Stage;
use web::{Agent, Form, Panel, Parameter};

use crate::auth::user::User;
use crate::state::AppState;
use crate::web_pages::actions::{PREVIEW_TIMEOUT, running, snapshot};
use crate::web_pages::live_state::Observed;
use crate::worker::client::{self, Call};

/// The user is waiting for the form, which does without a warning if the name service is slow.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

pub async fn load(shared: &AppState, user: &User, shown: &Observed, panel: &mut Panel) {
    let options = |parameters| Agent { parameters, ..Agent::default() };
    match panel.action.parameters() {
        Some(ParametersOf::Constraint) => {
            panel.agent = constraint_options(shown, &panel.form)
                .map(|all| options(all.into_iter().map(parameter).collect()));
        }
        Some(ParametersOf::NewOperation) => panel.agent = Some(options(operation_options(true))),
        Some(ParametersOf::Operation) => panel.agent = Some(options(operation_options(false))),
        Some(_) => load_agent(shared, user, shown, panel).await,
        None if panel.action.lists_properties() => panel.names = properties(user).await,
        None if panel.action.has_cards() => panel.agents = agents(shared, user, true).await,
        None => {}
    }
}

async fn load_agent(shared: &AppState, user: &User, shown: &Observed, panel: &mut Panel) {
    let is_device = panel.action.is_for_fence_device();
    if panel.action.creates() {
        panel.agents = agents(shared, user, is_device).await;
    }
    let Some(mut name) = panel.agent_name(snapshot(shown)) else { return };
    if is_device && panel.agents.contains(&format!("fence_{name}")) {
        name = format!("fence_{name}");
    }
    match agent(shared, user, name, is_device).await {
        Ok((name, agent)) => panel.set_agent(&name, agent, running(shown)),
        Err(reason) if panel.action.creates() || panel.parameters().is_empty() => {
            panel.stage = Stage::NoAgent { reason }
        }
        // The preview reports the error, which can be overridden.
        Err(_) => {}
    }
}

/// The full name and the metadata of an agent.
async fn agent(
    shared: &AppState,
    user: &User,
    name: String,
    is_device: bool,
) -> Result<(String, Agent), String> {
    let (name, parts) = if is_device {
        let kind = name.trim_start_matches("stonith:");
        (kind.to_string(), json!({"standard": "stonith", "type": kind}))
    } else {
        let resolve =
            move || Library::new(&AgentDirs::default()).resolve(&name).map_err(|report| report.to_string());
        let full = tokio::task::spawn_blocking(resolve).await.map_err(|error| error.to_string())??;
        (full.to_string(), json!({"standard": full.class, "provider": full.provider, "type": full.kind}))
    };
    let call = Call::new("resource_agent.get_agent_metadata", json!({"agent_name": parts}));
    let outcome = client::call(&shared.directory, user, &call).await;
    if !outcome.is_success() {
        return Err(outcome.reasons());
    }
    Ok((name, serde_json::from_value(outcome.result).map_err(|error| error.to_string())?))
}

/// The node that has this address in corosync.conf, literally or by name.
pub async fn node_with_address(snapshot: &Snapshot, ip: IpAddr) -> Option<String> {
    let nodes: Vec<_> =
        snapshot.nodes.iter().map(|node| (node.name.clone(), node.addresses.clone())).collect();
    let search = tokio::task::spawn_blocking(move || {
        let is_ip = |host: &String| sys::names::address(host).is_ok_and(|found| found.contains(&ip));
        nodes.into_iter().find(|(_, hosts)| hosts.iter().any(is_ip)).map(|(name, _)| name)
    });
    tokio::time::timeout(LOOKUP_TIMEOUT, search).await.ok()?.ok()?
}

fn operation_options(is_new: bool) -> Vec<Parameter> {
    let option = |name: &str, choices: &[&str]| Parameter {
        name: name.into(),
        enum_values: Some(choices.iter().map(ToString::to_string).collect()),
        ..Parameter::default()
    };
    let mut options = vec![
        option("interval", &[]),
        option("timeout", &[]),
        option("on-fail", admin::validation::ON_FAIL),
        option("role", &["Started", "Stopped", "Promoted", "Unpromoted"]),
        option("enabled", &["true", "false"]),
        option("start-delay", &[]),
    ];
    if is_new {
        options.push(option("OCF_CHECK_LEVEL", &[]));
    }
    options
}

/// The options of the constraint that a form names.
fn constraint_options(shown: &Observed, form: &Form) -> Option<Vec<Editable>> {
    admin::constraint::editable(&running(shown)?.cib, form.text(CONSTRAINT.name))
}

/// The present values of the parameters that a form edits.
pub fn current(shown: &Observed, action: &Action, form: &Form) -> Vec<(String, String)> {
    let Some(running) = running(shown) else { return Vec::new() };
    match action.parameters() {
        Some(ParametersOf::Constraint) => {
            let options = constraint_options(shown, form).unwrap_or_default();
            options.into_iter().map(|option| (option.name.into(), option.value)).collect()
        }
        Some(ParametersOf::Operation) => {
            let all = Resource::all(&running.cib).flat_map(Resource::operations);
            let named = all.filter(|one| one.id() == form.text(OPERATION.name));
            named.flat_map(|one| one.properties()).map(|(name, value)| (name.into(), value.into())).collect()
        }
        Some(ParametersOf::Resource | ParametersOf::Device) => {
            parameters(&running.snapshot, form.text(RESOURCE.name))
        }
        _ => Vec::new(),
    }
}

fn parameters(snapshot: &Snapshot, id: &str) -> Vec<(String, String)> {
    let mut options = snapshot.resource(id).map(|one| one.options.clone()).unwrap_or_default();
    // The form recognizes the other secrets by itself.
    for (name, value) in options.iter_mut().filter(|(name, _)| snapshot.secrets.private.contains(name)) {
        *value = snapshot.secrets.shown(name, value).into();
    }
    options
}

fn parameter(option: Editable) -> Parameter {
    Parameter {
        name: option.name.into(),
        default: option.default.map(str::to_string),
        enum_values: Some(option.choices.iter().map(ToString::to_string).collect()),
        required: option.default.is_none(),
        ..Parameter::default()
    }
}

async fn call(shared: &AppState, user: &User, name: &str, params: Value) -> Option<Value> {
    let ended = client::call(&shared.directory, user, &Call::new(name, params)).await;
    ended.is_success().then_some(ended.result)
}

async fn agents(shared: &AppState, user: &User, devices: bool) -> Vec<String> {
    let all = call(shared, user, "resource_agent.get_agents_list", json!({})).await.unwrap_or_default();
    let names = all["names"].as_array().into_iter().flatten();
    names
        .filter(|name| (name["standard"] == "stonith") == devices)
        .map(|name| {
            let parts = if devices { vec!["type"] } else { vec!["standard", "provider", "type"] };
            let parts: Vec<&str> = parts.iter().filter_map(|part| name[*part].as_str()).collect();
            parts.join(":")
        })
        .collect()
}

/// The cluster properties, with their descriptions.
async fn properties(user: &User) -> Vec<Parameter> {
    let outcome = client::run(user, Operation::PropertyDefinitions, Force::default(), PREVIEW_TIMEOUT).await;
    let all = serde_json::from_value::<BTreeMap<String, Parameter>>(outcome.result);
    all.map(|all| all.into_values().collect()).unwrap_or_default()
}
