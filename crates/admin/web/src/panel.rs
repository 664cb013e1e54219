//! The form of an action, with its preview and its buttons.

use cib_model::properties::Property;
use maud::{Markup, html};
use serde::Deserialize;
use snapshot::Snapshot;

use crate::actions::{Action, Override, Slot, SlotKind};
use crate::{Effect, Form, Language, View, Viewer, translate};

/// A hidden field that is set if the object of the action was chosen before the form was opened.
const FIXED: &str = "fixed";

/// The state of an action's form.
#[derive(Debug, Clone)]
pub struct Panel {
    pub action: &'static Action,
    pub form: Form,
    pub stage: Stage,
    /// Agents to choose from.
    pub agents: Vec<String>,
    /// The chosen agent.
    pub agent: Option<Agent>,
    /// The present parameters of the resource, or options of the constraint, that the form edits.
    pub current: Vec<(String, String)>,
    /// The known names, for a form that asks for a name and a value.
    pub names: Vec<Parameter>,
    /// The [`fingerprint`] of the action's object when the form was rendered.
    pub seen: String,
}

#[derive(Debug, Clone)]
pub enum Stage {
    /// The form is incomplete.
    Asking,
    Ready {
        command: String,
        /// The scheduler's prediction, if there is one.
        effects: Option<Vec<Effect>>,
    },
    /// The action or its preview was refused. `overrides` may force it.
    Refused { command: String, text: String, overrides: Vec<Override> },
    /// Another user has changed the object since the form was rendered.
    Overtaken { by: String },
    /// The object has been deleted since the form was rendered.
    Gone { by: String },
}

/// An agent's metadata.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Agent {
    #[serde(default)]
    pub shortdesc: Option<String>,
    #[serde(default)]
    pub parameters: Vec<Parameter>,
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
    fn choices(&self) -> Vec<String> {
        match self.r#type.as_deref() {
            Some("boolean") => vec!["true".to_string(), "false".to_string()],
            _ => self.enum_values.clone().unwrap_or_default(),
        }
    }

    /// The description of a cluster property.
    fn description(&self, l: Language) -> Option<&'static str> {
        Property::find(&self.name).map(|property| translate::property(l, property))
    }

    /// The label of the empty choice.
    fn unset(&self, l: Language) -> String {
        let default = self.default.as_ref().filter(|value| !value.is_empty());
        default.map_or_else(
            || "–".to_string(),
            |value| format!("{} ({value})", l.say("default", "predeterminado")),
        )
    }
}

/// The kind of input control.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Input {
    Text,
    Node,
    Resource,
    Group,
    Agent,
    Choice(&'static [(&'static str, &'static str, &'static str)]),
}

#[derive(Debug)]
pub(crate) struct Field {
    name: &'static str,
    label: (&'static str, &'static str),
    input: Input,
    /// The initial value.
    preset: &'static str,
}

const fn field_of(name: &'static str, label: (&'static str, &'static str), input: Input) -> Field {
    Field { name, label, input, preset: "" }
}

const fn preset(preset: &'static str, field: Field) -> Field {
    Field { preset, ..field }
}

const FIELDS: &[Field] = &[
    field_of("resource", ("Resource", "Recurso"), Input::Resource),
    field_of(
        "resources",
        ("Resources in order, separated by spaces", "Recursos en orden, separados por espacios"),
        Input::Text,
    ),
    field_of("other", ("Resource that it depends on", "Recurso del que depende"), Input::Resource),
    field_of("node", ("Node", "Nodo"), Input::Node),
    field_of("name", ("Name", "Nombre"), Input::Text),
    field_of("value", ("Value (leave empty to remove)", "Valor (vacío para eliminarlo)"), Input::Text),
    field_of("group", ("Group (existing or new)", "Grupo (existente o nuevo)"), Input::Group),
    field_of("id", ("Name", "Nombre"), Input::Text),
    field_of("agent", ("Agent", "Agente"), Input::Agent),
    field_of(
        "address",
        ("Address (if the name does not resolve)", "Dirección (si el nombre no se resuelve)"),
        Input::Text,
    ),
    field_of(
        "nodes",
        ("Node names, separated by spaces", "Nombres de los nodos, separados por espacios"),
        Input::Text,
    ),
    preset(
        "INFINITY",
        field_of(
            "score",
            ("Score (INFINITY means mandatory)", "Puntuación (INFINITY significa obligatorio)"),
            Input::Text,
        ),
    ),
    field_of("ticket", ("Ticket", "Ticket"), Input::Text),
    field_of("rule", ("Rule, such as: rack eq b", "Regla, por ejemplo: rack eq b"), Input::Text),
    field_of("constraint", ("Constraint ID", "ID de la restricción"), Input::Text),
    preset("1", field_of("level", ("Level", "Nivel"), Input::Text)),
    field_of(
        "devices",
        ("Fence devices, all of which must succeed", "Dispositivos de fencing; todos deben tener éxito"),
        Input::Text,
    ),
    field_of(
        "watchdog",
        ("Watchdog device (default: /dev/watchdog)", "Dispositivo watchdog (predeterminado: /dev/watchdog)"),
        Input::Text,
    ),
    field_of(
        "witness",
        (
            "Witness host for a quorum device (optional)",
            "Host testigo para el dispositivo de quórum (opcional)",
        ),
        Input::Text,
    ),
    field_of("disk", ("Shared disk (optional)", "Disco compartido (opcional)"), Input::Text),
    field_of(
        "seconds",
        ("Watchdog timeout in seconds (default: 5)", "Timeout del watchdog en segundos (predeterminado: 5)"),
        Input::Text,
    ),
    field_of("description", ("Description", "Descripción"), Input::Text),
    preset(
        "read",
        field_of(
            "permission",
            ("Permission", "Permiso"),
            Input::Choice(&[
                ("read", "read", "leer"),
                ("write", "write", "escribir"),
                ("deny", "deny", "denegar"),
            ]),
        ),
    ),
    preset("/cib", field_of("xpath", ("Part of the CIB (XPath)", "Parte de la CIB (XPath)"), Input::Text)),
    field_of("role", ("Role", "Rol"), Input::Text),
    field_of("permission-id", ("Permission", "Permiso"), Input::Text),
    field_of("warning", ("Warning", "Aviso"), Input::Text),
    field_of("checkpoint", ("Checkpoint", "Checkpoint"), Input::Text),
    field_of("user", ("User", "Usuario"), Input::Text),
];

pub(crate) fn field(name: &str) -> Option<&'static Field> {
    FIELDS.iter().find(|field| field.name == name)
}

/// A hash of an object's configuration, which detects concurrent changes. Empty if there is no such object.
pub fn fingerprint(cib: &xml::Document, id: &str) -> String {
    let configuration = cib.child(cib.root(), "configuration");
    let found = configuration.filter(|_| !id.is_empty()).and_then(|top| {
        let by_name =
            || cib.element(top).descendants().find(|one| one.attr("uname") == Some(id)).map(|one| one.id());
        cib.find_id(top, id).or_else(by_name)
    });
    found.map(|node| xml::md5_hex(cib.node_to_text(node).as_bytes())).unwrap_or_default()
}

fn value_of<'a>(pairs: &'a [(String, String)], name: &str) -> Option<&'a str> {
    pairs.iter().find(|(own, _)| own == name).map(|(_, value)| value.as_str())
}

impl Panel {
    /// A form opened from a button. The object that the button names is not asked for again.
    pub fn open(action: &'static Action, mut form: Form, current: Vec<(String, String)>) -> Panel {
        if form.has(action.about) {
            form.set(FIXED, "yes");
        }
        Panel::new(action, form, current)
    }

    /// A form with these values. Unchanged parameters are dropped, and so are empty parameters of a new resource.
    pub fn new(action: &'static Action, mut form: Form, current: Vec<(String, String)>) -> Panel {
        for slot in action.slots() {
            if let Some(known) =
                field(slot.name).filter(|known| !known.preset.is_empty() && !form.has(known.name))
            {
                form.set(known.name, known.preset);
            }
        }
        let is_as_before = |name: &str, value: &str| {
            let own = value_of(&current, name).unwrap_or_default();
            // The form has a placeholder instead of a secret.
            value == own || value == base::shown_value(name, own)
        };
        let kept = form.pairs().filter(|(name, value)| {
            name.strip_prefix("o_").is_none_or(|option| !is_as_before(option, value.trim()))
        });
        let mut reduced = Form::default();
        kept.for_each(|(name, value)| reduced.set(name, value));
        Panel {
            action,
            form: reduced,
            stage: Stage::Asking,
            agents: Vec::new(),
            agent: None,
            current,
            names: Vec::new(),
            seen: String::new(),
        }
    }

    /// The parameters that the form sets. A placeholder inside an edited value stands for the secret that is there now.
    pub fn parameters(&self) -> Vec<(String, String)> {
        let stored = |(name, value): (&str, &str)| {
            let own = value_of(&self.current, name).unwrap_or_default();
            let restored = base::restore_embedded_secrets(value, own, base::HIDDEN_VALUE);
            (name.to_string(), restored.unwrap_or_else(|| value.into()))
        };
        self.form.starting("o_").map(stored).collect()
    }

    /// The agent whose parameters the form shows.
    pub fn agent_name(&self, snapshot: Option<&Snapshot>) -> Option<String> {
        if !self.action.slots().iter().any(|slot| slot.kind == SlotKind::Pairs) {
            return None;
        }
        let existing = snapshot.and_then(|snapshot| snapshot.resource(self.form.text("resource")));
        let name = existing.map_or(self.form.text("agent"), |resource| resource.agent.as_str());
        Some(name.to_string()).filter(|name| !name.is_empty())
    }

    /// Whether the user has seen the parameters of the selected agent.
    pub fn has_been_asked(&self) -> bool {
        !self.action.creates() || self.form.text("asked") == self.form.text("agent")
    }

    /// The definition of the name that was entered.
    fn named(&self) -> Option<&Parameter> {
        self.names.iter().find(|one| one.name == self.form.text("name"))
    }

    /// The object of the action.
    fn about(&self) -> &str {
        self.form.text(self.action.about)
    }
}

fn choice(name: &str, given: &str, options: &[(&str, String)]) -> Markup {
    html! {
        select name=(name) {
            @for (value, text) in options { option value=(value) selected[*value == given] { (text) } }
        }
    }
}

fn input(l: Language, panel: &Panel, slot: Slot, known: &Field, snapshot: Option<&Snapshot>) -> Markup {
    let given = panel.form.text(known.name);
    let is_needed = matches!(slot.kind, SlotKind::Needed | SlotKind::List);
    let nodes = || snapshot.into_iter().flat_map(|snapshot| &snapshot.nodes).map(|node| node.name.as_str());
    let none = (!is_needed).then(|| ("", l.say("automatic", "automático").to_string()));
    let label = l.say(known.label.0, known.label.1);
    html! {
        label {
            span { (label) }
            @match known.input {
                Input::Choice(options) => {
                    @let options: Vec<(&str, String)> = options.iter().map(|(value, en, es)| (*value, l.say(en, es).to_string())).collect();
                    (choice(known.name, given, &options))
                }
                Input::Node => {
                    @let options: Vec<(&str, String)> = none.into_iter().chain(nodes().map(|name| (name, name.to_string()))).collect();
                    (choice(known.name, given, &options))
                }
                Input::Resource => {
                    @let all: Vec<&str> = ids(snapshot, |_| true).into_iter().filter(|id| known.name != "other" || *id != panel.about()).collect();
                    @let options: Vec<(&str, String)> = all.iter().map(|id| (*id, id.to_string())).collect();
                    (choice(known.name, given, &options))
                }
                Input::Group => {
                    input name=(known.name) value=(given) list="groups" required[is_needed] autocomplete="off";
                    datalist id="groups" { @for id in ids(snapshot, |one| one.collection == snapshot::Collection::Group) { option value=(id); } }
                }
                Input::Agent => {
                    input name=(known.name) value=(given) list="agents" required[is_needed] autocomplete="off";
                    datalist id="agents" { @for agent in &panel.agents { option value=(agent); } }
                }
                Input::Text if known.name == "name" && !panel.names.is_empty() => {
                    input name="name" value=(given) list="names" required autocomplete="off";
                    datalist id="names" {
                        @for one in panel.names.iter().filter(|one| !one.deprecated) {
                            option value=(one.name) { (one.description(l).unwrap_or_default()) }
                        }
                    }
                }
                Input::Text if known.name == "value" && panel.named().is_some() => {
                    @if let Some(named) = panel.named() { (value(l, named, given)) }
                }
                Input::Text => input name=(known.name) value=(given) required[is_needed] autocomplete="off";,
            }
        }
    }
}

/// The ids of resources, including groups and clones.
fn ids(snapshot: Option<&Snapshot>, fits: fn(&snapshot::Resource) -> bool) -> Vec<&str> {
    fn collect<'a>(
        all: &'a [snapshot::Resource],
        fits: fn(&snapshot::Resource) -> bool,
        found: &mut Vec<&'a str>,
    ) {
        for one in all {
            if fits(one) {
                found.push(&one.id);
            }
            collect(&one.members, fits, found);
        }
    }
    let mut found = Vec::new();
    collect(snapshot.map(|snapshot| snapshot.resources.as_slice()).unwrap_or_default(), fits, &mut found);
    found
}

/// A choice of values, or a text field that shows the default. An empty value restores the default.
fn value(l: Language, named: &Parameter, given: &str) -> Markup {
    let choices = named.choices();
    let is_listed = choices.iter().any(|choice| choice == given) || given.is_empty();
    html! {
        @if !choices.is_empty() && is_listed {
            @let options: Vec<(&str, String)> = [("", named.unset(l))].into_iter().chain(choices.iter().map(|one| (one.as_str(), one.clone()))).collect();
            (choice("value", given, &options))
        } @else {
            input name="value" value=(given) placeholder=(named.default.as_deref().unwrap_or_default()) autocomplete="off";
        }
        @if let Some(text) = named.description(l) { small { (text) } }
    }
}

fn parameter(l: Language, panel: &Panel, parameter: &Parameter) -> Markup {
    let name = format!("o_{}", parameter.name);
    let own = value_of(&panel.current, &parameter.name).unwrap_or_default();
    let own = base::shown_value(&parameter.name, own);
    let given =
        if panel.form.pairs().any(|(known, _)| known == name) { panel.form.text(&name) } else { &own };
    let (choices, unset) = (parameter.choices(), parameter.unset(l));
    let is_listed = choices.iter().any(|choice| choice == given) || given.is_empty();
    html! {
        label title=(parameter.longdesc.as_deref().unwrap_or_default()) {
            span {
                b { (parameter.name) }
                @if let Some(text) = parameter.shortdesc.as_deref().filter(|text| *text != parameter.name) { " " (text) }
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

fn parameters(l: Language, panel: &Panel) -> Markup {
    let Some(agent) = &panel.agent else { return html! {} };
    let is_set = |one: &Parameter| {
        value_of(&panel.current, &one.name).is_some() || panel.form.has(&format!("o_{}", one.name))
    };
    let shown = agent.parameters.iter().filter(|one| !one.deprecated || is_set(one));
    let (first, more): (Vec<&Parameter>, Vec<&Parameter>) =
        shown.partition(|one| one.required || is_set(one));
    html! {
        @if panel.action.creates() { input type="hidden" name="asked" value=(panel.form.text("agent")); }
        @if let Some(text) = &agent.shortdesc { p.soft { (text) } }
        @for one in first { (parameter(l, panel, one)) }
        @if !more.is_empty() {
            details {
                summary { (l.say("Optional parameters", "Parámetros opcionales")) " (" (more.len()) ")" }
                @for one in more { (parameter(l, panel, one)) }
            }
        }
    }
}

/// The form with its preview.
pub fn render(panel: &Panel, view: &View, viewer: &Viewer, snapshot: Option<&Snapshot>) -> Markup {
    let l = viewer.language;
    let action = panel.action;
    let is_chosen = |slot: &Slot| slot.name == action.about && panel.form.has(FIXED) && !action.creates();
    let asked: Vec<(Slot, &Field)> = action
        .slots()
        .into_iter()
        .filter(|slot| !is_chosen(slot))
        .filter_map(|slot| Some((slot, field(slot.name)?)))
        .collect();
    let has_fields = !asked.is_empty() || panel.agent.is_some() || !action.logs_in_to.is_empty();
    let note = l.say(action.note.0, action.note.1);
    let ready = matches!(panel.stage, Stage::Ready { .. });
    let options = match &panel.stage {
        Stage::Refused { overrides, .. } => {
            overrides.iter().map(|one| one.option()).collect::<Vec<_>>().join(" ")
        }
        _ => String::new(),
    };
    let can_force = !options.is_empty();
    html! {
        section #panel .panel.preview data-keep="" aria-label=(action.title(l)) {
            h2 { (action.title(l)) @if !panel.about().is_empty() && !action.creates() { ": " (panel.about()) } }
            @if !note.is_empty() { p { (note) } }
            form method="post" action="/manage/do" {
                input type="hidden" name="do" value=(action.name);
                input type="hidden" name="back" value=(view.address());
                input type="hidden" name="seen" value=(panel.seen);
                input type="hidden" name=(FIXED) value=(panel.form.text(FIXED));
                @for slot in action.slots().iter().filter(|slot| is_chosen(slot)) {
                    input type="hidden" name=(slot.name) value=(panel.form.text(slot.name));
                }
                @for (slot, known) in asked { (input(l, panel, slot, known, snapshot)) }
                (parameters(l, panel))
                @if !action.logs_in_to.is_empty() {
                    label {
                        span { (l.say("Password of hacluster on the nodes", "Contraseña de hacluster en los nodos")) }
                        input name="password" type="password" autocomplete="off" required;
                    }
                }
                (outcome(l, panel))
                @if can_force {
                    label.check { input type="checkbox" name="force" value=(options); span { (l.say("Override the errors", "Forzar a pesar de los errores")) } }
                }
                div.acts {
                    @if !action.words.is_empty() && (ready || can_force || !action.logs_in_to.is_empty()) {
                        button.a.p name="step" value="go" { (l.say("Apply", "Aplicar")) }
                    }
                    @if matches!(panel.stage, Stage::Refused { .. } | Stage::Overtaken { .. }) && !has_fields && !can_force {
                        button.a name="step" value="look" { (l.say("Retry", "Reintentar")) }
                    }
                    @if has_fields && action.logs_in_to.is_empty() {
                        button.a name="step" value="look" { (l.say("Preview", "Vista previa")) }
                    }
                    a.a href=(view.address()) { (l.say("Cancel", "Cancelar")) }
                }
            }
        }
    }
}

fn outcome(l: Language, panel: &Panel) -> Markup {
    html! {
        @match &panel.stage {
            Stage::Asking => {}
            Stage::Overtaken { by } => p.bad role="alert" {
                (l.say("The configuration was changed in the meantime by ", "La configuración ha sido modificada entretanto por ")) (by)
                (l.say(". Nothing was applied. Review the current values and try again.", ". No se ha aplicado nada. Revise los valores actuales e inténtelo de nuevo."))
            },
            Stage::Gone { by } => p.bad role="alert" {
                (panel.about()) (l.say(" no longer exists. Nothing was applied. The last change was made by ", " ya no existe. No se ha aplicado nada. El último cambio lo hizo ")) (by) "."
            },
            Stage::Refused { command, text, .. } => {
                p.bad role="alert" { (text) }
                p { code { (command) } }
            }
            Stage::Ready { command, effects } => {
                input type="hidden" name="looked" value=(command);
                @if let Some(effects) = effects {
                    ul.effects {
                        @for one in effects { li class=(if one.is_loss { "bad" } else { "" }) { (one.text) } }
                    }
                }
                @if !command.is_empty() { p { code { (command) } } }
            }
        }
    }
}
