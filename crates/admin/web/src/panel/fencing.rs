//! The choice between the kinds of fencing, as one card for each.

use maud::{Markup, html};
use procedures::protect::{Choice, Method, Obstacle, Plan, Proposal, Refusal, Step};
use serde::{Deserialize, Serialize};
use snapshot::Snapshot;

use super::Panel;
use crate::actions::fencing::{PROTECT, PROTECT_DEVICE, SBD_DISK, USE_WATCHDOG, WITNESS};
use crate::actions::fields::{AGENT, ID};
use crate::actions::{Action, Field};
use crate::components::pill;
use crate::language::say;
use crate::phrases::{Tone, capitalized};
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
    Watchdog,
    Witness,
    /// The path of a disk, with the shared disks that were found.
    Disk(Vec<String>),
}

impl FencingOffer {
    pub fn new(l: Language, proposal: &Proposal) -> FencingOffer {
        let configured =
            proposal.choices.iter().filter(|choice| choice.obstacle != Some(Obstacle::NoDevices));
        let mut cards: Vec<Card> = configured.map(|choice| Card::new(l, choice, proposal)).collect();
        cards.sort_by_key(|card| card.readiness);

        let outcome = match &proposal.plan {
            Ok(plan) if plan.steps.is_empty() => FencingOutcome::AlreadySetUp,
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
    fn new(l: Language, choice: &Choice, proposal: &Proposal) -> Card {
        let is_chosen = proposal.plan.as_ref().is_ok_and(|plan| plan.method == choice.method);
        let readiness = match &choice.obstacle {
            None if is_chosen => Readiness::Chosen,
            None => Readiness::Possible,
            Some(Obstacle::Incomplete(_)) => Readiness::Incomplete,
            Some(_) if choice.is_possible() => Readiness::Incomplete,
            Some(_) => Readiness::Impossible,
        };
        let (title, description) = method_texts(l, choice.method);
        Card {
            title: title.into(),
            description: description.into(),
            readiness,
            obstacle: choice.obstacle.as_ref().map(|obstacle| obstacle_text(l, obstacle)),
            control: if is_chosen { Control::None } else { control(choice, proposal) },
        }
    }
}

fn control(choice: &Choice, proposal: &Proposal) -> Control {
    use Obstacle as O;
    let platform_agent = proposal.nodes.first().and_then(|(_, survey)| survey.platform.fence_agent());
    match (choice.method, &choice.obstacle) {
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

/// Unlike its text in `relevo protect`, this names no options.
fn obstacle_text(l: Language, obstacle: &Obstacle) -> String {
    use Obstacle as O;
    let nodes = match obstacle {
        O::NoBmc(nodes) | O::NoWatchdog(nodes) | O::NotInstalled { nodes, .. } => l.list(nodes),
        O::DiskMissing { nodes, .. } | O::DiskInUse { nodes, .. } => l.list(nodes),
        _ => String::new(),
    };
    match obstacle {
        O::NoDevices => say!(l, "There are none.", "No hay ninguno."),
        O::Incomplete(verdict) => format!("{}.", capitalized(&verdict.text(l))),
        O::NoBmc(_) => say!(l, "No BMC was found on {nodes}.", "No se ha encontrado un BMC en {nodes}."),
        O::NoPlatform => say!(
            l,
            "The nodes are not virtual machines of one known platform.",
            "Los nodos no son máquinas virtuales de una misma plataforma conocida."
        ),
        O::NeedsCredentials => {
            say!(l, "It needs an address and credentials.", "Necesita una dirección y credenciales.")
        }
        O::NoWatchdog(_) => say!(
            l,
            "There is no watchdog on {nodes}. Load its driver, or else softdog.",
            "No hay watchdog en {nodes}. Cargue su controlador o, si no, softdog."
        ),
        O::NotInstalled { package, .. } => {
            say!(l, "Install {package} on {nodes}.", "Instale {package} en {nodes}.")
        }
        O::RemoteNodes => say!(
            l,
            "Remote nodes need SBD of their own, which must be set up by hand.",
            "Los nodos remotos necesitan su propio SBD, que hay que configurar a mano."
        ),
        O::NeedsWitness => say!(
            l,
            "Two nodes need a third vote from another host, to which this node is authenticated.",
            "Dos nodos necesitan un tercer voto de otro equipo, en el que este nodo esté autenticado."
        ),
        O::WitnessIsNode(name) => say!(
            l,
            "{name} is a node of this cluster, and a witness must be another host.",
            "{name} es un nodo de este clúster, y el testigo debe ser otro equipo."
        ),
        O::OddNodes(count) => say!(
            l,
            "A witness would make {count} nodes less available.",
            "Un testigo reduciría la disponibilidad de {count} nodos."
        ),
        O::PreparedDisks(disks) => {
            let disks = l.list(disks);
            say!(l, "The SBD settings already name {disks}.", "La configuración de SBD ya indica {disks}.")
        }
        O::OtherWitness(host) => say!(
            l,
            "The cluster already has a quorum device, on {host}.",
            "El clúster ya tiene un dispositivo de quórum, en {host}."
        ),
        O::NeedsDisk(found) if found.is_empty() => {
            say!(
                l,
                "No disk was found that all nodes see.",
                "No se ha encontrado un disco que vean todos los nodos."
            )
        }
        O::NeedsDisk(_) => say!(
            l,
            "Choose a disk that all nodes see. A blank one is formatted.",
            "Elija un disco que vean todos los nodos. Si está vacío, se formatea."
        ),
        O::DiskMissing { path, .. } => say!(
            l,
            "{path} is not a readable block device on {nodes}.",
            "{path} no es un dispositivo de bloques legible en {nodes}."
        ),
        O::DiskInUse { path, .. } => {
            say!(l, "{path} is in use on {nodes}.", "{path} está en uso en {nodes}.")
        }
        O::DiskHasData(path) => say!(
            l,
            "{path} holds data. If it is not needed, erase the first MiB of the disk.",
            "{path} contiene datos. Si no los necesita, borre el primer MiB del disco."
        ),
        O::DiskDiffers(path) => {
            say!(
                l,
                "{path} is not the same disk on all nodes.",
                "{path} no es el mismo disco en todos los nodos."
            )
        }
        O::OtherSbd => say!(
            l,
            "SBD is already enabled in another way. Disable it first.",
            "SBD ya está habilitado de otra forma. Deshabilítelo antes."
        ),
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
    let notes = proposal.notes(plan).into_iter().map(|text| Effect { text, is_loss: false });
    let is_loss = plan
        .steps
        .iter()
        .any(|step| matches!(step, Step::FormatDisk { .. } | Step::Restart(_) | Step::StopAll));
    [Effect { text: risk, is_loss }].into_iter().chain(notes).collect()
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
    parts.join(" ")
}

/// The cards. That for a device entered by hand is shown even if the nodes could not be inspected.
pub(super) fn render(panel: &Panel, view: &View, viewer: &Viewer, snapshot: Option<&Snapshot>) -> Markup {
    let l = viewer.language;
    let cards = Cards { panel, view, viewer, device_id: free_device_id(snapshot) };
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
    /// The name that is proposed for a new device.
    device_id: String,
}

impl Cards<'_> {
    fn card(&self, card: &Card) -> Markup {
        let l = self.viewer.language;
        let (tone, state) = match card.readiness {
            Readiness::Chosen => (Tone::Good, l.say("Selected", "Seleccionado")),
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
                @if let Some(obstacle) = &card.obstacle { p.obstacle { (obstacle) } }
                @match &card.control {
                    Control::None => {}
                    Control::Device(agent) => (self.form(&PROTECT_DEVICE, choose, html! { (hidden(ID, &self.device_id)) (hidden(AGENT, agent)) })),
                    Control::Watchdog => (self.form(&PROTECT, choose, hidden(USE_WATCHDOG, "yes"))),
                    Control::Witness => (self.form(&PROTECT, choose, self.input(WITNESS, &[]))),
                    Control::Disk(found) => (self.form(&PROTECT, choose, self.input(SBD_DISK, found))),
                }
            }
        }
    }

    /// A form that opens the action with its fields, as a link would.
    fn form(&self, action: &Action, text: &str, fields: Markup) -> Markup {
        html! {
            form action=(self.view.action()) {
                @for (name, value) in self.view.query() { input type="hidden" name=(name) value=(value); }
                input type="hidden" name="do" value=(action.name);
                (fields)
                button.a { (text) }
            }
        }
    }

    fn input(&self, field: &Field, suggestions: &[String]) -> Markup {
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

        let offer = FencingOffer::new(Language::English, &proposal);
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
}
