//! The form of an action, with its preview and its buttons.

mod fencing;
mod fields;
mod parameters;
mod receipt;

use std::net::IpAddr;

use maud::{Html, html};
use operations::{Operation, Preview};
use snapshot::Snapshot;

pub use fencing::{FencingOffer, FencingOutcome};
use fields::input;
pub use parameters::{Agent, Parameter};
pub use receipt::{Outdated, Receipt};

use crate::actions::fields::{AGENT, ID, NAME, NODE, RESOURCE, VALUE};
use crate::actions::resources::{INTERVAL, META, MOVE_KEEP, TIMEOUT};
use crate::actions::{Action, Command, Field, Input, Override, PARAMETER_PREFIX, Sequel, Slot, Values, Work};
use crate::components::{act_named, warning};
use crate::language::say;
use crate::{Effect, Filter, Form, Language, Plan, Running, View, Viewer, failures};

/// The most agents that are suggested for an unknown name.
const SUGGESTIONS_MAX: usize = 12;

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
    /// The [`Panel::fingerprint`] of the action's object when the form was rendered.
    pub seen: String,
    /// What the form shows; `None` if its preview could not be completed.
    pub receipt: Option<Receipt>,
    pub outdated: Option<Outdated>,
    /// The result of [`Panel::caution_for`].
    pub caution: Option<String>,
    /// The warnings of a successful preview.
    pub warnings: Vec<String>,
    /// What a refused operation has reported after its first error, apart from further errors.
    pub explanations: Vec<String>,
    pub plan: Option<Plan>,
    pub fencing: Option<FencingOffer>,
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
    /// The cluster is already as the form asks.
    NothingToDo,
    /// The agent is unknown or ambiguous, or has no metadata.
    NoAgent { reason: String },
    /// The resource would return as soon as the temporary constraint of a move is removed.
    MovesBack,
    /// The object has been deleted since the form was rendered.
    Gone { by: String },
}

/// A hash of an object's configuration, which detects concurrent changes. Empty if there is no such object.
pub(crate) fn fingerprint(cib: &xml::Document, id: &str) -> String {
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
    pub fn open(
        action: &'static Action,
        mut form: Form,
        current: Vec<(String, String)>,
        running: Option<&Running>,
    ) -> Panel {
        // A preview runs the health check and the agent's validation, so a link from another site must not supply their input.
        form.retain(|name| !name.starts_with(PARAMETER_PREFIX));
        for slot in action.slots().iter().filter(|slot| slot.field.must_be_typed) {
            form.set(slot.field.name, "");
        }

        if action.about.or(action.given.first().copied()).is_some_and(|field| form.has(field.name)) {
            form.set(FIXED, "yes");
        }
        if let Some(initial_values) = action.initial_values {
            for (field, value) in initial_values(&Values::new(&form, &current, running)) {
                form.set(field.name, &value);
            }
        }
        Panel::new(action, form, current)
    }

    /// A form with these values. Unchanged parameters are dropped, and so are empty parameters of a new resource.
    pub fn new(action: &'static Action, mut form: Form, current: Vec<(String, String)>) -> Panel {
        // Agents for addresses take the prefix length as a parameter of its own.
        if form.contains("o_cidr_netmask")
            && let Some((ip, length)) = form.text("o_ip").to_string().split_once('/')
        {
            form.set("o_ip", ip);
            form.set("o_cidr_netmask", length);
        }
        for Slot { field, .. } in action.slots() {
            if !field.preset.is_empty() && !form.has(field.name) {
                form.set(field.name, field.preset);
            }
        }
        let is_as_before = |name: &str, value: &str| {
            let own = value_of(&current, name).unwrap_or_default();
            // The form has a placeholder instead of a secret.
            value == own || value == base::shown_value(name, own)
        };
        let kept = form.pairs().filter(|(name, value)| {
            name.strip_prefix(PARAMETER_PREFIX).is_none_or(|option| !is_as_before(option, value.trim()))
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
            receipt: None,
            outdated: None,
            caution: None,
            warnings: Vec::new(),
            explanations: Vec::new(),
            plan: None,
            fencing: None,
        }
    }

    fn values<'a>(&'a self, running: Option<&'a Running>) -> Values<'a> {
        Values::new(&self.form, &self.current, running)
    }

    /// The parameters that the form sets.
    pub fn parameters(&self) -> Vec<(String, String)> {
        self.values(None).parameters()
    }

    /// The equivalent command; `None` unless the form is complete.
    pub fn command(&self, running: Option<&Running>) -> Option<Command> {
        let mut command = self.action.command(&self.form).ok()?;
        command.line = self.action.whole_command.map(|line| line(&self.values(running)));
        Some(command)
    }

    /// The operation of a complete form; `None` for a simulation.
    pub fn operation(&self, running: Option<&Running>) -> Option<Operation> {
        match self.action.work {
            Work::Run(operation) => Some(operation(&self.values(running))),
            Work::Simulate(_) => None,
        }
    }

    /// What the preview simulates; `None` if the effect cannot be predicted.
    pub fn preview(&self, running: Option<&Running>) -> Option<Preview> {
        match self.action.work {
            Work::Run(operation) => Preview::of(operation(&self.values(running))),
            Work::Simulate(preview) => Some(preview(&self.values(running))),
        }
    }

    /// Why the action's own definition refuses these values, if it does.
    pub fn refusal(&self, running: Option<&Running>, language: Language) -> Option<String> {
        (self.action.refusal?)(&self.values(running), language)
    }

    /// What the action's own definition warns of in this cluster.
    pub fn caution_for(&self, running: Option<&Running>, language: Language) -> Option<String> {
        (self.action.caution?)(&self.values(running), language)
    }

    /// The address that the form gives to an agent which adds it to an interface.
    pub fn address(&self, snapshot: &Snapshot) -> Option<IpAddr> {
        let agent = self.agent_name(Some(snapshot))?;
        let is_address = matches!(agent.rsplit(':').next(), Some("IPaddr" | "IPaddr2"));
        self.form.text("o_ip").parse().ok().filter(|_| is_address)
    }

    /// Warns that [`Panel::address`] is the address of this node.
    pub fn warn_of_node_address(&mut self, ip: IpAddr, node: &str, language: Language) {
        self.caution = Some(say!(
            language,
            "{ip} is the address of the node {node}. When the resource stops or moves, that node loses the address and leaves the cluster. Choose an unused address.",
            "{ip} es la dirección del nodo {node}. Cuando el recurso se detenga o se mueva, ese nodo perderá la dirección y saldrá del clúster. Elija una dirección libre."
        ));
    }

    /// Begins the errors of an action with the failures that its resource has had since `begun_s`. The errors themselves
    /// only state where the resource has ended up.
    pub fn explain_with_failures(&mut self, running: Option<&Running>, begun_s: i64, language: Language) {
        let Some(resource) = running.and_then(|running| running.snapshot.resource(self.about())) else {
            return;
        };
        let Stage::Refused { text, .. } = &mut self.stage else { return };

        let recent = failures::all(resource).filter(|(_, failure)| failure.at_s >= Some(begun_s));
        let causes: Vec<String> =
            recent.map(|(id, failure)| failures::describe(language, id, failure)).collect();
        if !causes.is_empty() {
            self.explanations.insert(0, std::mem::replace(text, causes.join("\n")));
        }
    }

    /// A hash of the action's object, which detects concurrent changes. Empty if there is no such object.
    pub fn fingerprint(&self, cib: &xml::Document) -> String {
        if !self.action.replaces_configuration {
            return fingerprint(cib, self.about());
        }
        // Any change invalidates the preview of a restore, and may reuse the checkpoint's number.
        let configuration = cib.child(cib.root(), "configuration");
        configuration.map(|all| xml::md5_hex(cib.node_to_text(all).as_bytes())).unwrap_or_default()
    }

    /// The nodes that the form names. If the action logs in, it does so to these.
    pub fn nodes(&self) -> Vec<String> {
        self.form.list(self.action.logs_in_to.unwrap_or(NODE).name)
    }

    /// The agent whose parameters the form shows.
    pub fn agent_name(&self, snapshot: Option<&Snapshot>) -> Option<String> {
        self.action.parameters()?;
        let existing = snapshot.and_then(|snapshot| snapshot.resource(self.form.text(RESOURCE.name)));
        let name = existing.map_or(self.form.text(AGENT.name), |resource| resource.agent.as_str());
        Some(name.to_string()).filter(|name| !name.is_empty())
    }

    /// Sets the agent whose parameters the form shows. `name` is its full name.
    pub fn set_agent(&mut self, name: &str, agent: Agent, running: Option<&Running>) {
        if self.action.creates() {
            self.form.set(AGENT.name, name);
        }
        if !self.has_been_asked() {
            let (interval, timeout) = agent.basic_monitor().unwrap_or_default();
            self.form.set(INTERVAL.name, interval);
            self.form.set(TIMEOUT.name, timeout);

            let field = format!("{PARAMETER_PREFIX}{}", parameters::HOST_LIST);
            if let Some(running) =
                running.filter(|_| self.action.is_for_fence_device() && !self.form.has(&field))
            {
                let cluster = scheduler::ClusterState::read(running.cib.clone(), &Default::default());
                self.form.set(&field, &parameters::proposed_targets(&agent, &cluster).join(" "));
            }
        }
        self.agent = Some(agent);
    }

    /// The agents whose names contain the entered one, or resemble it.
    fn suggestions(&self) -> Vec<&String> {
        let short =
            |name: &str| name.rsplit(':').next().unwrap_or(name).trim_start_matches("fence_").to_lowercase();
        let (entered, names) = (
            short(self.form.text(AGENT.name)),
            self.agents.iter().map(|name| short(name)).collect::<Vec<_>>(),
        );
        let nearest = base::nearest(&entered, names.iter().map(String::as_str));
        let is_similar = |name: &str| name.contains(&entered) || nearest == Some(name);
        self.agents.iter().filter(|name| is_similar(&short(name))).take(SUGGESTIONS_MAX).collect()
    }

    /// The action to offer after this one, and its object.
    pub fn next_action(&self) -> Option<(&'static Action, String)> {
        match self.action.sequel {
            Sequel::Offer(next) => next(&self.values(None)),
            _ => None,
        }
    }

    /// The URL to show after the action has succeeded. `view` is where it was started.
    pub fn next_address(&self, view: &View) -> String {
        let about = self.about();
        let next = match (&self.action.sequel, view) {
            (Sequel::ShowList, View::Resource(id)) if id == about => View::Resources(Filter::default()),
            (Sequel::ShowList, View::Constraint(id)) if id == about => View::Constraints(Filter::default()),
            (Sequel::ShowList, View::Node(name)) if name == about => View::Nodes,
            (Sequel::Open(action), _) => return view.with(&[("do", action.name)]),
            (Sequel::ShowResource(field), _) => View::Resource(self.form.text(field.name).into()),
            (_, View::Diff(..)) if self.action.replaces_configuration => View::Checkpoints(Filter::default()),
            _ => view.clone(),
        };
        next.address()
    }

    /// Whether the user has seen the parameters of the selected agent.
    pub fn has_been_asked(&self) -> bool {
        !self.action.creates() || self.form.text("asked") == self.form.text(AGENT.name)
    }

    /// The definition of the name that was entered.
    fn named(&self) -> Option<&Parameter> {
        self.names.iter().find(|one| one.name == self.form.text(NAME.name))
    }

    /// The object of the action; empty if it has none.
    pub fn about(&self) -> &str {
        self.action.about.map_or("", |field| self.form.text(field.name))
    }
}

fn choice(name: &str, given: &str, options: &[(&str, String)]) -> Html {
    html! {
        select name=(name) {
            @for (value, text) in options { option value=(value) selected[*value == given] { (text) } }
        }
    }
}

fn password(l: Language) -> Html {
    html! {
        label {
            span { (l.say("Password of hacluster on the nodes", "Contraseña de hacluster en los nodos")) }
            input name="password" type="password" autocomplete="off" required;
        }
    }
}

/// The form of an action that logs in to the nodes, as a part of a page. Such an action has no preview.
pub(crate) fn embedded(panel: &Panel, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let action = panel.action;
    html! {
        form.fields id=(action.name) data-keep="" method="post" action="/manage/do" {
            input type="hidden" name="do" value=(action.name);
            input type="hidden" name="back" value=(view.address());
            @for slot in action.slots() { (input(l, panel, slot, None)) }
            (password(l))
            p { (l.say(action.note.0, action.note.1)) }
            div.acts { button.a.p name="step" value="go" { (action.title(l)) } }
        }
    }
}

/// The form with its preview.
pub fn render(panel: &Panel, view: &View, viewer: &Viewer, snapshot: Option<&Snapshot>) -> Html {
    let l = viewer.language;
    let action = panel.action;
    let is_chosen = |slot: &Slot| {
        let is_from_link = action.about == Some(slot.field) || action.given.contains(&slot.field);
        slot.field.input == Input::Card || (is_from_link && panel.form.has(FIXED) && !action.creates())
    };
    let (chosen, asked): (Vec<Slot>, Vec<Slot>) = action.slots().into_iter().partition(is_chosen);
    // The command need not have the object of the action.
    let mut hidden: Vec<&Field> = chosen.iter().map(|slot| slot.field).collect();
    hidden.extend(action.about.filter(|about| action.slots().iter().all(|slot| slot.field != *about)));
    let has_fields = !asked.is_empty() || panel.agent.is_some() || action.logs_in();
    let needs_agent = action.creates() && panel.agent.is_none();
    // The fields that follow the parameters in the command follow them in the form.
    let (first, last) = asked.split_at(
        asked.iter().position(|slot| slot.field.input == Input::Agent).map_or(asked.len(), |at| at + 1),
    );
    let note = l.say(action.note.0, action.note.1);
    let ready = matches!(panel.stage, Stage::Ready { .. });
    let options = match &panel.stage {
        Stage::Refused { overrides, .. } => {
            overrides.iter().map(|one| one.option()).collect::<Vec<_>>().join(" ")
        }
        // The user has overridden a refusal, and now sees the effects.
        Stage::Ready { .. } => panel.form.text("force").into(),
        _ => String::new(),
    };
    let moves_back = matches!(panel.stage, Stage::MovesBack);
    let can_force = !options.is_empty();
    html! {
        section #panel .preview.wide[action.has_cards()] {
            h2 #panel-title { (action.title(l)) @if !panel.about().is_empty() && !action.creates() { ": " (panel.about()) } }
            @if !note.is_empty() { p { (note) } }
            @if let Some(text) = &panel.caution { (warning(l, text)) }
            @if action.has_cards() { (fencing::render(panel, view, viewer, snapshot)) }
            form method="post" action="/manage/do" {
                input type="hidden" name="do" value=(action.name);
                input type="hidden" name="back" value=(view.address());
                input type="hidden" name="seen" value=(panel.seen);
                @if let Some(receipt) = &panel.receipt { input type="hidden" name=(receipt::FIELD) value=(receipt); }
                input type="hidden" name=(FIXED) value=(panel.form.text(FIXED));
                @for field in hidden { input type="hidden" name=(field.name) value=(panel.form.text(field.name)); }
                @for slot in first { (input(l, panel, *slot, snapshot)) }
                (parameters::render(l, panel, snapshot))
                @if !needs_agent { @for slot in last { (input(l, panel, *slot, snapshot)) } }
                @if action.logs_in() { (password(l)) }
                div.outcome {
                    @if let Some(reason) = &panel.outdated { p.bad role="alert" { (outdated(l, reason)) } }
                    (outcome(panel, view, viewer))
                }
                @if can_force {
                    label.check { input type="checkbox" name="force" value=(options) checked[ready]; span { (l.say("Override the errors", "Forzar a pesar de los errores")) } }
                }
                div.acts {
                    @if !action.is_simulation() && (ready || can_force || action.logs_in()) {
                        button.a.p.danger[action.is_dangerous] name="step" value="go" { (l.say("Apply", "Aplicar")) }
                    }
                    @if matches!(panel.stage, Stage::Refused { .. }) && !has_fields && !can_force {
                        button.a name="step" value="look" { (l.say("Retry", "Reintentar")) }
                    }
                    @if moves_back { button.a.p name="do" value=(MOVE_KEEP.name) { (MOVE_KEEP.title(l)) } }
                    @if has_fields && !action.logs_in() {
                        button.a.p[!ready && !can_force && !moves_back] name="step" value="look" {
                            (if needs_agent { l.say("Next", "Siguiente") } else { l.say("Preview", "Vista previa") })
                        }
                    }
                    a.a href=(view.address()) { (l.say("Cancel", "Cancelar")) }
                }
            }
        }
    }
}

fn outdated(l: Language, reason: &Outdated) -> String {
    match reason {
        Outdated::Object { by } => say!(
            l,
            "The configuration was changed in the meantime by {by}. Nothing was applied. Review the current values and try again.",
            "La configuración ha sido modificada entretanto por {by}. No se ha aplicado nada. Revise los valores actuales e inténtelo de nuevo."
        ),
        Outdated::Request => say!(
            l,
            "The form has changed since the preview. Nothing was applied. Review the new preview.",
            "El formulario ha cambiado desde la vista previa. No se ha aplicado nada. Revise la nueva vista previa."
        ),
        Outdated::Outcome => say!(
            l,
            "The cluster has changed since the preview. Nothing was applied. Review the new preview and its warnings.",
            "El clúster ha cambiado desde la vista previa. No se ha aplicado nada. Revise la nueva vista previa y sus avisos."
        ),
    }
}

fn outcome(panel: &Panel, view: &View, viewer: &Viewer) -> Html {
    let (l, about) = (viewer.language, panel.about());
    html! {
        @match &panel.stage {
            Stage::Asking => {}
            Stage::NothingToDo => p role="status" { (l.say("This is already set up.", "Ya está configurado.")) },
            Stage::NoAgent { reason } => {
                p.bad role="alert" { (reason) }
                div.acts { @for agent in panel.suggestions() {
                    a.a href=(view.with(&[("do", panel.action.name), (AGENT.name, agent), (ID.name, panel.form.text(ID.name))])) { (agent) }
                } }
            }
            Stage::MovesBack => {
                p role="status" { (say!(
                    l,
                    "{about} would not stay there, because its stickiness does not outweigh the cluster's preference for another node. Keep it there with a constraint, or raise its stickiness first.",
                    "{about} no se quedaría allí, porque su stickiness no supera la preferencia del clúster por otro nodo. Manténgalo allí con una restricción, o aumente antes su stickiness."
                )) }
                @let fields = [(RESOURCE, about), (NAME, "resource-stickiness"), (VALUE, "100")];
                p { (act_named(viewer, view, &META, &fields, l.say("Set stickiness", "Definir stickiness"))) }
            }
            Stage::Gone { by } => p.bad role="alert" {
                (panel.about()) (l.say(" no longer exists. Nothing was applied. The last change was made by ", " ya no existe. No se ha aplicado nada. El último cambio lo hizo ")) (by) "."
            },
            Stage::Refused { command, text, .. } => {
                p.bad role="alert" { (text) }
                @if !panel.explanations.is_empty() { ul.effects { @for line in &panel.explanations { li { (line) } } } }
                @if !command.is_empty() { p { small { (l.say("Equivalent command", "Orden equivalente")) } code { (command) } } }
            }
            Stage::Ready { command, effects } => {
                input type="hidden" name="looked" value=(command);
                @for text in &panel.warnings { (warning(l, text)) }
                @if let Some(plan) = panel.plan.as_ref().filter(|plan| !plan.notes.is_empty()) {
                    ul.effects { @for note in &plan.notes { li { (note) } } }
                }
                @if let Some(effects) = effects {
                    ul.effects {
                        @for one in effects.iter().filter(|it| it.concerns(&viewer.host, &viewer.here)) { li class=(if one.is_loss { "bad" } else { "" }) { (one.text) } }
                    }
                }
                @if let Some(Plan { steps, .. }) = &panel.plan {
                    details { summary { (l.say("Steps", "Pasos")) " (" (steps.len()) ")" } ol.steps { @for step in steps { li { code { (step) } } } } }
                }
                @if !command.is_empty() { p { small { (l.say("Equivalent command", "Orden equivalente")) } code { (command) } } }
            }
        }
    }
}
