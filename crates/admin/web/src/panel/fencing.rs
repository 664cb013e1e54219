//! The choice between the kinds of fencing, as one card for each.

use maud::{Html, html};
use procedures::protect::{Choice, Method, Obstacle, Plan, Proposal, Refusal, Step};
use serde::{Deserialize, Serialize};
use snapshot::Snapshot;
use status::protection::Verdict;

use super::Panel;
use crate::actions::fencing::{PROTECT, PROTECT_DEVICE, PROTECT_EDIT, SBD_DISK, USE_WATCHDOG, WITNESS};
use crate::actions::fields::{AGENT, ID, RESOURCE};
use crate::actions::{Action, Field};
use crate::components::{act_named, pill};
use crate::language::say;
use crate::phrases::Tone;
use crate::translate::Translate;
use crate::{Effect, Language, View, Viewer, views};

/// The agent for a BMC.
const IPMI_AGENT: &str = "fence_ipmilan";

/// What `relevo protect` has found, in the viewer's language.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FencingOffer {
    cards: Vec<Card>,
    pub outcome: FencingOutcome,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum FencingOutcome {
    /// The chosen kind can be set up with these commands.
    Ready {
        effects: Vec<Effect>,
        steps: Vec<String>,
    },
    /// The cards say what is missing.
    Undecided,
    AlreadySetUp,
    /// No card can be chosen until this is resolved.
    Refused(String),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Card {
    title: String,
    description: String,
    readiness: Readiness,
    /// What this kind lacks.
    obstacle: Option<String>,
    control: Control,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Readiness {
    Chosen,
    /// The cluster is still starting a device, which tests it.
    Testing,
    Failed,
    Possible,
    Incomplete,
    Impossible,
}

/// How the user goes on from a card.
#[derive(Debug, Clone, Serialize, Deserialize)]
enum Control {
    None,
    /// The form of a fence device with this agent.
    Device(String),
    /// The forms of the configured devices.
    Edit,
    Watchdog,
    Witness,
    /// The path of a disk, with the shared disks that were found.
    Disk(Vec<String>),
}

impl FencingOffer {
    /// `starting` are the devices that have not passed their test yet.
    pub fn new(l: Language, proposal: &Proposal, starting: &[String]) -> FencingOffer {
        let configured =
            proposal.choices.iter().filter(|choice| choice.obstacle != Some(Obstacle::NoDevices));
        let mut cards: Vec<Card> =
            configured.map(|choice| Card::new(l, choice, proposal, starting)).collect();
        cards.sort_by_key(|card| card.readiness);

        let outcome = match &proposal.plan {
            Ok(plan) if plan.steps.is_empty() => FencingOutcome::AlreadySetUp,
            Ok(plan) if plan.method == Method::Devices && !starting.is_empty() => FencingOutcome::Undecided,
            Ok(plan) => FencingOutcome::Ready {
                effects: effects(l, proposal, plan),
                steps: plan.steps.iter().map(ToString::to_string).collect(),
            },
            Err(Refusal::NothingPossible | Refusal::Obstructed { .. }) => FencingOutcome::Undecided,
            Err(refusal) => FencingOutcome::Refused(refusal_text(l, refusal)),
        };
        FencingOffer { cards, outcome }
    }
}

impl Card {
    fn new(l: Language, choice: &Choice, proposal: &Proposal, starting: &[String]) -> Card {
        let is_chosen = proposal.plan.as_ref().is_ok_and(|plan| plan.method == choice.method);
        let readiness = match &choice.obstacle {
            None if choice.method == Method::Devices && !starting.is_empty() => Readiness::Testing,
            None if is_chosen => Readiness::Chosen,
            None => Readiness::Possible,
            Some(Obstacle::Incomplete(Verdict::DeviceFailed { .. })) => Readiness::Failed,
            Some(Obstacle::Incomplete(_)) => Readiness::Incomplete,
            Some(_) if choice.is_possible() => Readiness::Incomplete,
            Some(_) => Readiness::Impossible,
        };
        let mut obstacle = choice.obstacle.as_ref().map(|obstacle| obstacle_text(l, obstacle));
        if readiness == Readiness::Testing {
            let ids = l.list(starting);
            obstacle = Some(say!(l, "no answer from {ids} yet", "aún no hay respuesta de {ids}"));
        }

        let (title, description) = method_texts(l, choice.method);
        Card {
            title: title.into(),
            description: description.into(),
            readiness,
            obstacle,
            control: if readiness == Readiness::Chosen { Control::None } else { control(choice, proposal) },
        }
    }
}

fn control(choice: &Choice, proposal: &Proposal) -> Control {
    use Obstacle as O;
    let platform_agent = proposal.nodes.first().and_then(|(_, survey)| survey.platform.fence_agent());
    match (choice.method, &choice.obstacle) {
        (Method::Devices, _) => Control::Edit,
        (Method::Bmc, Some(O::NeedsCredentials)) => Control::Device(IPMI_AGENT.into()),
        (Method::Platform, Some(O::NeedsCredentials)) => {
            platform_agent.map_or(Control::None, |(agent, _)| Control::Device(agent.into()))
        }
        (Method::Watchdog, None | Some(O::OddNodes(_) | O::OtherWitness(_))) => Control::Watchdog,
        (Method::Watchdog, Some(O::NeedsWitness | O::WitnessIsNode(_))) => Control::Witness,
        (Method::Disk, Some(O::NeedsDisk(found))) => {
            Control::Disk(found.iter().map(|it| it.path.clone()).collect())
        }
        (Method::Disk, Some(O::PreparedDisks(disks))) => Control::Disk(disks.clone()),
        (
            Method::Disk,
            Some(O::DiskMissing { .. } | O::DiskInUse { .. } | O::DiskHasData(_) | O::DiskDiffers(_)),
        ) => Control::Disk(Vec::new()),
        _ => Control::None,
    }
}

fn method_texts(l: Language, method: Method) -> (&'static str, &'static str) {
    match method {
        Method::Devices => (
            l.say("Configured devices", "Dispositivos configurados"),
            l.say(
                "Uses the fence devices that the cluster has.",
                "Usa los dispositivos de fencing que tiene el clúster.",
            ),
        ),
        Method::Bmc => (
            l.say("Management board (IPMI)", "Placa de gestión (IPMI)"),
            l.say("The BMC of each server cuts its power.", "El BMC de cada servidor le corta la corriente."),
        ),
        Method::Platform => (
            l.say("Hypervisor or cloud", "Hipervisor o nube"),
            l.say("The platform powers off a virtual machine.", "La plataforma apaga una máquina virtual."),
        ),
        Method::Watchdog => (
            "Watchdog (SBD)",
            l.say(
                "A node that hangs or loses quorum resets itself.",
                "Un nodo que se cuelga o pierde el quórum se reinicia solo.",
            ),
        ),
        Method::Disk => (
            l.say("Shared disk (SBD)", "Disco compartido (SBD)"),
            l.say(
                "A message on a disk makes a node reset itself.",
                "Un mensaje en un disco hace que un nodo se reinicie.",
            ),
        ),
    }
}

/// The text of `relevo protect`, unless that names options, for which a card has controls.
fn obstacle_text(l: Language, obstacle: &Obstacle) -> String {
    use Obstacle as O;
    match obstacle {
        _ if l == Language::Spanish => obstacle.spanish(),
        O::NeedsWitness => {
            "two nodes need a third vote from another host, to which this node is authenticated".into()
        }
        O::OddNodes(count) => format!("a witness would make {count} nodes less available"),
        O::PreparedDisks(disks) => format!("the SBD settings already name {}", l.list(disks)),
        O::NeedsDisk(found) if found.is_empty() => "no disk was found that all nodes see".into(),
        O::NeedsDisk(_) => "choose a disk that all nodes see; a blank one is formatted".into(),
        _ => obstacle.to_string(),
    }
}

/// The rare refusals that concern existing SBD settings stay in English, as the messages of pcs do.
fn refusal_text(l: Language, refusal: &Refusal) -> String {
    match refusal {
        Refusal::SingleNode => {
            say!(l, "A cluster of one node needs no fencing.", "Un clúster de un nodo no necesita fencing.")
        }
        Refusal::Offline(node) => say!(
            l,
            "{node} is not online. Start the cluster on all nodes first.",
            "{node} no está en línea. Inicie antes el clúster en todos los nodos."
        ),
        Refusal::Unmanaged => say!(
            l,
            "Resources are unmanaged or in maintenance mode, so the nodes cannot be restarted safely.",
            "Hay recursos no gestionados o en mantenimiento, así que no es seguro reiniciar los nodos."
        ),
        other => format!("{other}."),
    }
}

fn effects(l: Language, proposal: &Proposal, plan: &Plan) -> Vec<Effect> {
    let risk = match l {
        Language::English => plan.risk(),
        Language::Spanish => spanish_risk(plan),
    };
    let notes = proposal.notes(plan).into_iter().map(|text| Effect::new(text, false));
    let is_loss = plan
        .steps
        .iter()
        .any(|step| matches!(step, Step::FormatDisk { .. } | Step::Restart(_) | Step::StopAll));
    [Effect::new(risk, is_loss)].into_iter().chain(notes).collect()
}

/// The translation of [`Plan::risk`].
fn spanish_risk(plan: &Plan) -> String {
    let mut parts: Vec<String> = Vec::new();
    for step in &plan.steps {
        parts.push(match step {
            Step::FormatDisk { path, .. } => format!("Se formateará {path}."),
            Step::Restart(_) => {
                "Los nodos saldrán del clúster de uno en uno, y los recursos se moverán.".into()
            }
            Step::StopAll => "Se reiniciará todo el clúster, y todos los recursos se detendrán.".into(),
            _ => continue,
        });
    }
    parts.dedup();
    parts.push("A partir de entonces, se hará fencing del nodo que falle.".into());
    if plan.method == Method::Devices {
        parts.push(
            "Solo una prueba de fencing muestra si los dispositivos actúan sobre los equipos correctos."
                .into(),
        );
    }
    parts.join(" ")
}

/// The cards. That for a device entered by hand is shown even if the nodes could not be inspected.
pub(super) fn render(panel: &Panel, view: &View, viewer: &Viewer, snapshot: Option<&Snapshot>) -> Html {
    let l = viewer.language;
    let cards = Cards { panel, view, viewer, snapshot, device_id: free_device_id(snapshot) };
    let all = panel.fencing.iter().flat_map(|offer| &offer.cards);
    let (usable, impossible): (Vec<_>, Vec<_>) =
        all.partition(|card| card.readiness != Readiness::Impossible);
    html! {
        ul.cards {
            @for card in usable { (cards.card(card)) }
            li.card {
                h3 { (l.say("Another device", "Otro dispositivo")) }
                p { (l.say(
                    "A power switch, or any other device that has a fence agent.",
                    "Una regleta gestionada, o cualquier otro dispositivo con un agente de fencing.",
                )) }
                (cards.form(&PROTECT_DEVICE, l.say("Enter device", "Indicar dispositivo"), html! {
                    input type="hidden" name=(ID.name) value=(cards.device_id);
                    (cards.input(AGENT, &panel.agents))
                }))
            }
            @for card in impossible { (cards.card(card)) }
        }
        @if let Some(snapshot) = snapshot { div.minor { (views::disable_fencing(snapshot, view, viewer)) } }
    }
}

fn free_device_id(snapshot: Option<&Snapshot>) -> String {
    let mut id = "power".to_string();
    let mut number = 1;
    while snapshot.is_some_and(|snapshot| snapshot.resource(&id).is_some()) {
        number += 1;
        id = format!("power-{number}");
    }
    id
}

struct Cards<'a> {
    panel: &'a Panel,
    view: &'a View,
    viewer: &'a Viewer,
    snapshot: Option<&'a Snapshot>,
    /// The name that is proposed for a new device.
    device_id: String,
}

impl Cards<'_> {
    fn card(&self, card: &Card) -> Html {
        let l = self.viewer.language;
        let (tone, state) = match card.readiness {
            Readiness::Chosen => (Tone::Good, l.say("Selected", "Seleccionado")),
            Readiness::Testing => (Tone::Busy, l.say("Being tested", "En prueba")),
            Readiness::Failed => (Tone::Bad, l.say("Test failed", "Prueba fallida")),
            Readiness::Possible => (Tone::Good, l.say("Possible", "Posible")),
            Readiness::Incomplete => (Tone::Busy, l.say("Needs more", "Falta algo")),
            Readiness::Impossible => (Tone::Quiet, l.say("Not possible", "No es posible")),
        };
        let hidden =
            |field: &Field, value: &str| html! { input type="hidden" name=(field.name) value=(value); };
        let choose = l.say("Choose", "Elegir");
        html! {
            li.card.chosen[card.readiness == Readiness::Chosen].impossible[card.readiness == Readiness::Impossible] {
                h3 { (card.title) " " (pill(tone, state)) }
                p { (card.description) }
                // The text may begin with the name of a host, so it is not made into a sentence of its own.
                @if let Some(obstacle) = &card.obstacle { p.obstacle { b { (l.say("Reason: ", "Motivo: ")) } (obstacle) "." } }
                @match &card.control {
                    Control::None => {}
                    Control::Device(agent) => (self.form(&PROTECT_DEVICE, choose, html! { (hidden(ID, &self.device_id)) (hidden(AGENT, agent)) })),
                    Control::Edit => div.acts { (self.edit_buttons()) },
                    Control::Watchdog => (self.form(&PROTECT, choose, hidden(USE_WATCHDOG, "yes"))),
                    Control::Witness => (self.form(&PROTECT, choose, self.input(WITNESS, &[]))),
                    Control::Disk(found) => (self.form(&PROTECT, choose, self.input(SBD_DISK, found))),
                }
            }
        }
    }

    fn edit_buttons(&self) -> Html {
        let Cards { view, viewer, .. } = *self;
        let l = viewer.language;
        let resources = self.snapshot.into_iter().flat_map(Snapshot::primitives);
        html! {
            @for id in resources.filter(|(one, _)| one.is_fence_device).map(|(one, _)| &one.id) {
                (act_named(viewer, view, &PROTECT_EDIT, &[(RESOURCE, id)], &say!(l, "Edit {id}", "Editar {id}")))
            }
            (act_named(viewer, view, &PROTECT, &[], l.say("Refresh", "Actualizar")))
        }
    }

    /// A form that opens the action with its fields, as a link would.
    fn form(&self, action: &Action, text: &str, fields: Html) -> Html {
        html! {
            form action=(self.view.action()) {
                @for (name, value) in self.view.query() { input type="hidden" name=(name) value=(value); }
                input type="hidden" name="do" value=(action.name);
                (fields)
                button.a { (text) }
            }
        }
    }

    fn input(&self, field: &Field, suggestions: &[String]) -> Html {
        let label = self.viewer.language.say(field.label.0, field.label.1);
        let list = format!("suggested-{}", field.name);
        html! {
            input name=(field.name) value=(self.panel.form.text(field.name)) list=(list) placeholder=(label) aria-label=(label) required autocomplete="off";
            datalist id=(list) { @for value in suggestions { option value=(value); } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_card_asks_for_what_its_kind_lacks() {
        let choices = [
            (Method::Devices, Obstacle::NoDevices),
            (Method::Platform, Obstacle::NoPlatform),
            (Method::Bmc, Obstacle::NeedsCredentials),
            (Method::Watchdog, Obstacle::NeedsWitness),
            (Method::Disk, Obstacle::PreparedDisks(vec!["/dev/sdb".into()])),
        ];
        let choices = choices.map(|(method, obstacle)| Choice { method, obstacle: Some(obstacle) }).into();
        let proposal =
            Proposal { nodes: Vec::new(), protection: None, choices, plan: Err(Refusal::NothingPossible) };

        let offer = FencingOffer::new(Language::English, &proposal, &[]);
        let cards: Vec<_> =
            offer.cards.iter().map(|card| format!("{:?} {:?}", card.readiness, card.control)).collect();
        assert_eq!(
            cards,
            [
                r#"Incomplete Device("fence_ipmilan")"#,
                "Incomplete Witness",
                r#"Incomplete Disk(["/dev/sdb"])"#,
                "Impossible None"
            ]
        );
        assert!(matches!(offer.outcome, FencingOutcome::Undecided));
    }

    fn devices(obstacle: Option<Obstacle>, starting: &[String]) -> FencingOffer {
        let plan = match obstacle.clone() {
            Some(obstacle) => {
                Err(Refusal::Obstructed { method: Method::Devices, obstacle, commands: Vec::new() })
            }
            None => Ok(Plan { method: Method::Devices, steps: vec![Step::WaitForAll], timeouts: None }),
        };
        let choices = vec![Choice { method: Method::Devices, obstacle }];
        let proposal = Proposal { nodes: Vec::new(), protection: None, choices, plan };
        FencingOffer::new(Language::English, &proposal, starting)
    }

    #[test]
    fn a_device_is_ready_only_after_its_test() {
        assert!(matches!(devices(None, &[]).outcome, FencingOutcome::Ready { .. }));

        let failed = Verdict::DeviceFailed {
            device: "power".into(),
            nodes: vec!["n1".into()],
            cause: "refused".into(),
        };
        let failed = devices(Some(Obstacle::Incomplete(failed)), &[]);
        assert_eq!(failed.cards[0].obstacle.as_deref(), Some("n1 cannot be fenced: refused"));

        for (offer, readiness) in
            [(failed, Readiness::Failed), (devices(None, &["power".into()]), Readiness::Testing)]
        {
            assert!(matches!(offer.outcome, FencingOutcome::Undecided));
            assert!(matches!(offer.cards[0].control, Control::Edit));
            assert_eq!(offer.cards[0].readiness, readiness);
        }
    }
}
