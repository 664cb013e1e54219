//! The fields that the templates of actions name, and their controls.

use maud::{Markup, html};
use snapshot::{Collection, Resource, Snapshot};

use super::{Panel, Parameter, choice};
use crate::Language;
use crate::actions::{Slot, SlotKind};
use crate::graph::subtree;

/// The kind of input control.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Input {
    Text,
    Password,
    Node,
    Resource,
    Group,
    /// A member of a group.
    Member,
    /// Text that is asked for only if it has an initial value.
    Proposed,
    Agent,
    Choice(&'static [(&'static str, &'static str, &'static str)]),
}

#[derive(Debug)]
pub(crate) struct Field {
    pub name: &'static str,
    label: (&'static str, &'static str),
    input: Input,
    /// The initial value.
    pub preset: &'static str,
    /// An explanation below the control.
    hint: (&'static str, &'static str),
}

const fn field_of(name: &'static str, label: (&'static str, &'static str), input: Input) -> Field {
    Field { name, label, input, preset: "", hint: ("", "") }
}

const fn preset(preset: &'static str, field: Field) -> Field {
    Field { preset, ..field }
}

const fn hinted(field: Field, english: &'static str, spanish: &'static str) -> Field {
    Field { hint: (english, spanish), ..field }
}

const FIELDS: &[Field] = &[
    field_of("resource", ("Resource", "Recurso"), Input::Resource),
    field_of(
        "resources",
        ("Resources in order, separated by spaces", "Recursos en orden, separados por espacios"),
        Input::Text,
    ),
    field_of("other", ("Resource that it depends on", "Recurso del que depende"), Input::Resource),
    field_of(
        "login",
        ("User at the mail server (optional)", "Usuario en el servidor de correo (opcional)"),
        Input::Text,
    ),
    field_of("secret", ("Password of that user", "Contraseña de ese usuario"), Input::Password),
    field_of("proxy", ("Proxy (optional)", "Proxy (opcional)"), Input::Text),
    field_of(
        "header",
        ("HTTP header, as NAME: VALUE (optional)", "Cabecera HTTP, como NOMBRE: VALOR (opcional)"),
        Input::Password,
    ),
    hinted(
        field_of("template", ("JSON template (optional)", "Plantilla JSON (opcional)"), Input::Text),
        "Its strings may contain placeholders such as {{subject}}, {{text}}, {{action}} and {{id}}.",
        "Sus cadenas pueden contener marcadores como {{subject}}, {{text}}, {{action}} e {{id}}.",
    ),
    field_of(
        "critical",
        ("Send only outages, as for a pager", "Enviar solo las caídas, como para un busca"),
        Input::Text,
    ),
    field_of("untested", ("Do not send a test message", "No enviar un mensaje de prueba"), Input::Text),
    field_of("node", ("Node", "Nodo"), Input::Node),
    field_of("name", ("Name", "Nombre"), Input::Text),
    field_of("value", ("Value (leave empty to remove)", "Valor (vacío para eliminarlo)"), Input::Text),
    field_of("group", ("Group (existing or new)", "Grupo (existente o nuevo)"), Input::Group),
    field_of("id", ("Name", "Nombre"), Input::Text),
    hinted(
        field_of("agent", ("Agent", "Agente"), Input::Agent),
        "Enter any part of its name.",
        "Escriba cualquier parte de su nombre.",
    ),
    hinted(
        field_of("before", ("Position in the group", "Posición en el grupo"), Input::Member),
        "Members start in order, so an address belongs before the service that uses it.",
        "Los miembros se inician en orden, así que una dirección va antes del servicio que la usa.",
    ),
    field_of("after", ("Preceding member", "Miembro anterior"), Input::Resource),
    hinted(
        field_of("interval", ("Monitor interval", "Intervalo del monitor"), Input::Proposed),
        "The agent also has deeper checks, which may need setting up. You can add them later as operations.",
        "El agente tiene también comprobaciones más profundas, que pueden requerir preparación. Puede añadirlas después como operaciones.",
    ),
    field_of("timeout", ("Monitor timeout", "Timeout del monitor"), Input::Proposed),
    preset(
        "monitor",
        field_of(
            "task",
            ("Action, such as monitor, start or stop", "Acción, como monitor, start o stop"),
            Input::Text,
        ),
    ),
    field_of("operation", ("Operation ID", "ID de la operación"), Input::Text),
    field_of("selected", ("Resources, separated by spaces", "Recursos, separados por espacios"), Input::Text),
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
    hinted(
        field_of("hosts", ("Hosts", "Equipos"), Input::Text),
        "Their names or addresses, separated by spaces. Include this host.",
        "Sus nombres o direcciones, separados por espacios. Incluya este equipo.",
    ),
    field_of("recipient", ("Mail address", "Dirección de correo"), Input::Text),
    field_of("sender", ("Sender (optional)", "Remitente (opcional)"), Input::Text),
    hinted(
        field_of("server", ("Mail server (optional)", "Servidor de correo (opcional)"), Input::Text),
        "smtp://HOST or smtps://HOST:PORT. Without it, every node needs sendmail.",
        "smtp://HOST o smtps://HOST:PUERTO. Sin él, cada nodo necesita sendmail.",
    ),
    hinted(
        field_of("url", ("URL of the webhook", "URL del webhook"), Input::Text),
        "It is treated as a secret: only its host is shown later.",
        "Se trata como un secreto: después solo se muestra su host.",
    ),
    field_of(
        "script",
        ("Path of the script on every node", "Ruta del script en todos los nodos"),
        Input::Text,
    ),
    field_of("target", ("Notification target", "Destino de las notificaciones"), Input::Text),
    hinted(
        field_of("ip", ("Address", "Dirección"), Input::Text),
        "An unused address in the network of the nodes, such as 192.0.2.10/24.",
        "Una dirección libre de la red de los nodos, como 192.0.2.10/24.",
    ),
    hinted(
        field_of("service", ("Service (optional)", "Servicio (opcional)"), Input::Text),
        "A systemd unit that is installed on every node, such as haproxy.",
        "Una unidad de systemd instalada en todos los nodos, como haproxy.",
    ),
    hinted(
        field_of("check", ("Health check (optional)", "Comprobación de salud (opcional)"), Input::Text),
        "http://localhost/health, tcp://localhost:443 or the path of a script. It is tried on every node first.",
        "http://localhost/health, tcp://localhost:443 o la ruta de un script. Se prueba antes en todos los nodos.",
    ),
    field_of(
        "gateway",
        (
            "Gateway that the node must reach (optional)",
            "Puerta de enlace que el nodo debe alcanzar (opcional)",
        ),
        Input::Text,
    ),
    field_of("prefer", ("Preferred node", "Nodo preferido"), Input::Node),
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

pub(super) fn input(
    l: Language,
    panel: &Panel,
    slot: Slot,
    known: &Field,
    snapshot: Option<&Snapshot>,
) -> Markup {
    let given = panel.form.text(known.name);
    let is_needed = matches!(slot.kind, SlotKind::Needed | SlotKind::List);
    let nodes = || snapshot.into_iter().flat_map(|snapshot| &snapshot.nodes).map(|node| node.name.as_str());
    let none = if is_needed { l.say("Choose…", "Elija…") } else { l.say("automatic", "automático") };
    let resources = || {
        snapshot
            .into_iter()
            .flat_map(|all| {
                all.resources
                    .iter()
                    .filter(move |it| !all.is_helper(it) || subtree(it).iter().any(|one| one.id == given))
            })
            .flat_map(subtree)
    };
    let groups = || resources().filter(|one| one.collection == Collection::Group);
    if (known.input == Input::Proposed && given.is_empty())
        || (known.input == Input::Member && groups().next().is_none())
    {
        return html! {};
    }
    let option = |value: &str| html! { option value=(value) selected[value == given] { (value) } };
    let hint = l.say(known.hint.0, known.hint.1);
    let label = l.say(known.label.0, known.label.1);
    if slot.kind == SlotKind::Flag {
        return html! { label.check { input type="checkbox" name=(known.name) checked[!given.is_empty()]; span { (label) } } };
    }

    html! {
        label {
            span { (label) }
            @match known.input {
                Input::Choice(options) => {
                    @let options: Vec<(&str, String)> = options.iter().map(|(value, en, es)| (*value, l.say(en, es).to_string())).collect();
                    (choice(known.name, given, &options))
                }
                Input::Node => select name=(known.name) required[is_needed] {
                    option value="" { (none) }
                    @for name in nodes() {
                        @if snapshot.is_some_and(|it| it.health.failed_check(panel.about(), name).is_some()) {
                            option value=(name) selected[name == given] { (name) (l.say(" (check fails)", " (la comprobación falla)")) }
                        } @else { (option(name)) }
                    }
                },
                Input::Resource => select name=(known.name) required {
                    @let all = resources().filter(|one| known.name != "other" || one.id != panel.about());
                    @let (devices, services): (Vec<&Resource>, Vec<_>) = all.partition(|one| one.is_fence_device);
                    option value="" { (none) }
                    @for one in services { (option(&one.id)) }
                    @if !devices.is_empty() {
                        optgroup label=(l.say("Fence devices", "Dispositivos de fencing")) { @for one in devices { (option(&one.id)) } }
                    }
                },
                // The script shows only the members of the group that is entered.
                Input::Member => select name=(known.name) {
                    option value="" { (l.say("Last", "Al final")) }
                    @for group in groups() {
                        optgroup label=(group.id) { @for one in &group.members {
                            option value=(one.id) selected[one.id == given] { (l.say("Before ", "Antes de ")) (one.id) }
                        } }
                    }
                },
                Input::Password => input type="password" name=(known.name) value=(given) autocomplete="new-password";,
                Input::Proposed => input name=(known.name) value=(given) required autocomplete="off";,
                Input::Group => {
                    input name=(known.name) value=(given) list="groups" required[is_needed] autocomplete="off";
                    datalist id="groups" { @for group in groups() { option value=(group.id); } }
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
            @if !hint.is_empty() { small { (hint) } }
        }
    }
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
