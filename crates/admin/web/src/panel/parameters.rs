//! An agent's metadata, and the part of a form that asks for its parameters.

use cib_model::properties::Property;
use maud::{Html, html};
use scheduler::ClusterState;
use serde::Deserialize;
use snapshot::{NodeKind, Snapshot};

use super::{Panel, choice, value_of};
use crate::actions::fields::AGENT;
use crate::actions::{PARAMETER_PREFIX, ParametersOf};
use crate::{Language, translate};

pub(super) const HOST_LIST: &str = "pcmk_host_list";
/// What nearly every fence device needs, although agents mark it as optional; with English and Spanish labels.
const DEVICE_PARAMETERS: [(&str, &str, &str); 8] = [
    ("ip", "Address of the device", "Dirección del dispositivo"),
    ("ipaddr", "Address of the device", "Dirección del dispositivo"),
    ("username", "User", "Usuario"),
    ("login", "User", "Usuario"),
    ("password", "Password", "Contraseña"),
    ("passwd", "Password", "Contraseña"),
    ("lanplus", "Use IPMI 2.0", "Usar IPMI 2.0"),
    (HOST_LIST, "Nodes that it can fence", "Nodos de los que puede hacer fencing"),
];
/// More optional parameters than this get a search field.
const UNSEARCHED_MAX: usize = 8;

/// An agent's metadata.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Agent {
    #[serde(default)]
    pub shortdesc: Option<String>,
    #[serde(default)]
    pub parameters: Vec<Parameter>,
    #[serde(default)]
    pub actions: Vec<AgentAction>,
}

/// An operation that an agent recommends.
#[derive(Debug, Clone, Deserialize)]
pub struct AgentAction {
    name: String,
    interval: Option<String>,
    timeout: Option<String>,
    role: Option<String>,
    depth: Option<String>,
}

impl Agent {
    /// The interval and timeout of the basic monitor, if the agent also recommends deeper ones. Those of nginx, for example,
    /// fail fatally unless they have been set up.
    pub(super) fn basic_monitor(&self) -> Option<(&str, &str)> {
        let monitors = self.actions.iter().filter(|action| action.name == "monitor");
        let (basic, deep): (Vec<_>, Vec<_>) =
            monitors.partition(|action| action.depth.as_deref().is_none_or(|depth| depth == "0"));
        match basic[..] {
            [one] if one.role.is_none() && !deep.is_empty() => {
                one.interval.as_deref().zip(one.timeout.as_deref())
            }
            _ => None,
        }
    }
}

#[derive(Debug, Clone, Default, Deserialize)]
pub struct Parameter {
    pub name: String,
    #[serde(default)]
    pub shortdesc: Option<String>,
    #[serde(default)]
    pub longdesc: Option<String>,
    #[serde(default)]
    pub r#type: Option<String>,
    #[serde(default)]
    pub default: Option<String>,
    #[serde(default, alias = "enum")]
    pub enum_values: Option<Vec<String>>,
    #[serde(default)]
    pub required: bool,
    #[serde(default)]
    pub advanced: bool,
    #[serde(default)]
    pub deprecated: bool,
}

impl Parameter {
    pub(super) fn choices(&self) -> Vec<String> {
        match self.r#type.as_deref() {
            Some("boolean") => vec!["true".to_string(), "false".to_string()],
            _ => self.enum_values.clone().unwrap_or_default(),
        }
    }

    /// The description of a cluster property.
    pub(super) fn description(&self, l: Language) -> Option<&'static str> {
        Property::find(&self.name).map(|property| translate::property(l, property))
    }

    /// The label of the empty choice.
    pub(super) fn unset(&self, l: Language) -> String {
        let default = self.default.as_ref().filter(|value| !value.is_empty());
        default.map_or_else(
            || "–".to_string(),
            |value| format!("{} ({value})", l.say("default", "predeterminado")),
        )
    }
}

fn parameter(l: Language, panel: &Panel, parameter: &Parameter) -> Html {
    let name = format!("{PARAMETER_PREFIX}{}", parameter.name);
    let own = value_of(&panel.current, &parameter.name).unwrap_or_default();
    let own = base::shown_value(&parameter.name, own);
    let given = if panel.form.contains(&name) { panel.form.text(&name) } else { &own };
    let (choices, unset) = (parameter.choices(), parameter.unset(l));
    let is_listed = choices.iter().any(|choice| choice == given) || given.is_empty();
    html! {
        label title=(parameter.longdesc.as_deref().unwrap_or_default()) {
            span {
                @if let Some((_, label)) = device_parameter(l, panel, &parameter.name) {
                    b { (label) } " " small { (parameter.name) }
                } @else {
                    b { (parameter.name) }
                    @if let Some(text) = parameter.shortdesc.as_deref().filter(|text| *text != parameter.name) { " " (text) }
                }
            }
            @if !choices.is_empty() && is_listed {
                @let options: Vec<(&str, String)> = [("", unset)].into_iter().chain(choices.iter().map(|one| (one.as_str(), one.clone()))).collect();
                (choice(&name, given, &options))
            } @else {
                input name=(name) value=(given) placeholder=(parameter.default.as_deref().unwrap_or_default())
                    type=(if base::is_secret_name(&parameter.name) { "password" } else { "text" }) required[parameter.required] autocomplete="off";
            }
        }
    }
}

/// The position and label of a parameter that a fence device usually needs.
fn device_parameter(l: Language, panel: &Panel, name: &str) -> Option<(usize, &'static str)> {
    let position = DEVICE_PARAMETERS.iter().position(|(known, ..)| *known == name)?;
    let (_, english, spanish) = DEVICE_PARAMETERS[position];
    panel.action.is_for_fence_device().then(|| (position, l.say(english, spanish)))
}

/// The nodes that a new device is proposed for: those that no device can fence yet. A device that controls a single host would
/// power off that host for any other, so the user must say which one it is.
pub(super) fn proposed_targets(agent: &Agent, cluster: &ClusterState) -> Vec<String> {
    let mut nodes = status::protection::target_names(cluster);
    nodes.retain(|node| !status::can_be_fenced(cluster, node));

    let has = |name: &str| agent.parameters.iter().any(|one| one.name == name);
    let has_outlets = (has("plug") || has("port")) && !has("port_as_ip");
    if has_outlets || nodes.len() == 1 { nodes } else { Vec::new() }
}

/// The targets of a new fence device, as check boxes.
fn targets(l: Language, panel: &Panel, snapshot: &Snapshot) -> Html {
    let field = format!("{PARAMETER_PREFIX}{HOST_LIST}");
    let chosen = panel.form.list(&field);
    html! {
        fieldset {
            legend { @if let Some((_, label)) = device_parameter(l, panel, HOST_LIST) { b { (label) } } }
            // A guest node is fenced by stopping its container.
            @for node in snapshot.nodes.iter().filter(|node| node.kind != NodeKind::Guest) {
                label.check { input type="checkbox" name={ (field) "[]" } value=(node.name) checked[chosen.contains(&node.name)]; span { (node.name) } }
            }
            small { (l.say(
                "A management board (IPMI, iLO, iDRAC) controls one node, so create a device for each. If the device has other names for the nodes, set pcmk_host_map instead.",
                "Una placa de gestión (IPMI, iLO, iDRAC) controla un solo nodo: cree un dispositivo para cada uno. Si el dispositivo usa otros nombres para los nodos, defina pcmk_host_map en su lugar.",
            )) }
        }
    }
}

pub(super) fn render(l: Language, panel: &Panel, snapshot: Option<&Snapshot>) -> Html {
    let Some(agent) = &panel.agent else { return html! {} };
    let is_set = |one: &Parameter| {
        value_of(&panel.current, &one.name).is_some()
            || panel.form.has(&format!("{PARAMETER_PREFIX}{}", one.name))
    };
    let position = |one: &Parameter| device_parameter(l, panel, &one.name).map(|(position, _)| position);
    let is_timing = |one: &Parameter| {
        matches!(panel.action.parameters(), Some(ParametersOf::NewOperation | ParametersOf::Operation))
            && matches!(one.name.as_str(), "interval" | "timeout")
    };
    let shown = agent.parameters.iter().filter(|one| !one.deprecated || is_set(one));
    let (mut first, more): (Vec<&Parameter>, Vec<&Parameter>) =
        shown.partition(|one| one.required || is_set(one) || is_timing(one) || position(one).is_some());
    first.sort_by_key(|one| position(one).unwrap_or(usize::MAX));
    let search = l.say("Search parameters", "Buscar parámetros");
    html! {
        @if panel.action.creates() { input type="hidden" name="asked" value=(panel.form.text(AGENT.name)); }
        @if let Some(text) = &agent.shortdesc { p.soft { (text) } }
        @for one in first {
            @match snapshot {
                Some(snapshot) if one.name == HOST_LIST && panel.action.creates() => (targets(l, panel, snapshot)),
                _ => (parameter(l, panel, one)),
            }
        }
        @if !more.is_empty() {
            details {
                summary { (l.say("Optional parameters", "Parámetros opcionales")) " (" (more.len()) ")" }
                @if more.len() > UNSEARCHED_MAX { input #parameter-search type="search" placeholder=(search) aria-label=(search); }
                @for one in more { (parameter(l, panel, one)) }
            }
        }
    }
}
