//! The kinds of findings, and the titles of blocks.

use std::fmt;

use base::{Text, text};
use event_log::incident::Unserved;
use health::Problem;

use crate::incident::present_outage;
use crate::{Describe, Hazard, Services, problem};

/// What is wrong, without its cause. `{}` formats it in English, and `{:#}` in Spanish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Summary {
    WaitsForAll,
    NoQuorum,
    SilentQuorumDevice,
    FenceRace,
    MaintenanceMode,
    StopAllResources,
    HeldAction {
        explanation: String,
    },
    Blocked {
        id: String,
    },
    Unmanaged {
        id: String,
    },
    BannedFromPromotion {
        id: String,
        node: Option<String>,
    },
    Banned {
        id: String,
        node: Option<String>,
    },
    Pinned {
        id: String,
        node: Option<String>,
    },
    Clock {
        node: String,
        dc: String,
        ahead_s: i64,
    },
    InterfaceDown {
        node: String,
        name: String,
    },
    Networkd {
        node: String,
    },
    EarlierCib {
        file: String,
        fallback: String,
    },
    EmptyCib {
        file: String,
    },
    LostChanges {
        file: String,
        show_command: String,
        apply_command: String,
    },
    StaysOff {
        node: String,
    },
    NotificationFailed {
        id: String,
        reason: String,
    },
    RateLimited {
        id: String,
    },
    Unread {
        fact: Text,
    },
    WaitsNeedlessly,
    UnprotectedTraffic,
    FailoverUnchecked,
    NoSurvivor {
        node: String,
        ids: Vec<String>,
    },
    ShortTimeout {
        id: String,
        name: String,
        took_ms: u64,
        limit_ms: u64,
    },
    /// A start has ended with that exit status, which many agents also give for an invalid configuration file.
    NotInstalled {
        id: String,
        node: String,
    },
    MissingAgent {
        id: String,
        node: String,
        agent: String,
    },
    MissingDependency {
        id: String,
        node: String,
        exit_reason: String,
    },
    EnabledUnit {
        resource: String,
        node: String,
        unit: String,
    },
    PreferenceSuspended {
        id: String,
        node: String,
    },
    FileProblem {
        node: String,
        problem: String,
    },
    FileDiffers {
        nodes: Vec<String>,
    },
    RollingUnfinished,
    RollingStopped {
        node: String,
    },
    RollingReached {
        node: String,
    },
    Stopped(Vec<String>),
    /// The same with only the first few names.
    StoppedInBrief(Services),
    LastVote,
    Contested {
        subject: String,
    },
    Draining {
        subject: String,
        node: String,
    },
    Likewise {
        summary: Box<Summary>,
        others: Vec<String>,
    },
    NoFencing,
    /// A pending fencing or a missing primary, and the services that wait for it.
    Both {
        title: Box<Summary>,
        waiting: Box<Summary>,
    },
    RisksQuorum {
        title: Box<Summary>,
    },
    Barred {
        id: String,
        nodes: Vec<String>,
    },
    WithDependents {
        summary: Box<Summary>,
        names: Services,
    },
    Problem(Box<Problem>),
    Hazard(Hazard),
    Outage(Unserved),
    /// The words of the scheduler or of the verdict on fencing, which other commands show too.
    Quoted(Text),
}

impl Describe for Summary {
    fn describe(&self) -> Text {
        match self {
            Self::WaitsForAll => text!(
                "This node starts no resources until all nodes have joined at least once (wait_for_all). The others may be running them",
                "Este nodo no inicia recursos hasta que todos los nodos se hayan unido una vez (wait_for_all). Puede que los demás los ejecuten"
            ),
            Self::NoQuorum => text!(
                "This partition has no quorum: resources that require quorum cannot run",
                "Esta partición no tiene quórum: los recursos que lo requieren están detenidos"
            ),
            Self::SilentQuorumDevice => text!(
                "The quorum device is not voting for this node",
                "El dispositivo de quórum no vota por este nodo"
            ),
            Self::FenceRace => text!(
                "No fencing delay is configured, so both nodes may be fenced if they lose contact with each other",
                "No hay retardo de fencing: si los dos nodos pierden el contacto, ambos pueden recibir fencing"
            ),
            Self::MaintenanceMode => text!(
                "Maintenance mode is enabled: the cluster does not start, stop or monitor resources",
                "Modo de mantenimiento: el clúster no inicia, detiene ni monitoriza recursos"
            ),
            Self::StopAllResources => text!(
                "All resources are kept stopped (stop-all-resources)",
                "Todos los recursos están detenidos por la propiedad stop-all-resources"
            ),
            Self::HeldAction { explanation } => {
                text!("{explanation}", "El DC retiene una acción: {explanation}")
            }
            Self::Blocked { id } => text!(
                "{id} is blocked after a failure: the cluster will not recover it",
                "{id} está bloqueado tras un fallo: el clúster no lo recuperará"
            ),
            Self::Unmanaged { id } => text!(
                "{id} is not managed: the cluster will not recover it",
                "{id} no está gestionado: el clúster no lo recuperará"
            ),
            Self::BannedFromPromotion { id, node } => {
                let node = constrained_node(node.as_deref());
                text!(
                    "{id} cannot be promoted on {node} because of a constraint from a manual move or ban",
                    "Una restricción creada por un move o ban impide promover {id} en {node:#}"
                )
            }
            Self::Banned { id, node } => {
                let node = constrained_node(node.as_deref());
                text!(
                    "{id} is banned from {node} by a constraint from a manual move or ban",
                    "Una restricción creada por un move o ban excluye {id} de {node:#}"
                )
            }
            Self::Pinned { id, node } => {
                let node = constrained_node(node.as_deref());
                text!(
                    "{id} is pinned to {node} by a constraint from a manual move",
                    "Una restricción creada por un move mantiene {id} en {node:#}"
                )
            }
            Self::Clock { node, dc, ahead_s } => {
                let seconds = ahead_s.unsigned_abs();
                let way =
                    if *ahead_s > 0 { text!("ahead of", "adelantado") } else { text!("behind", "atrasado") };
                text!(
                    "The clock on {node} is {seconds} s {way} the clock on the DC, {dc}, which is used for rules and failure timeouts",
                    "El reloj de {node} va {seconds} s {way:#} respecto al de {dc}, que rige las reglas y la caducidad de los fallos"
                )
            }
            Self::InterfaceDown { node, name } => text!(
                "A virtual IP is on {name} of {node}, which is down: repair the link, or move the address",
                "Hay una IP virtual en la interfaz {name} de {node}, que está caída: repare el enlace o mueva la dirección"
            ),
            Self::Networkd { node } => text!(
                "systemd-networkd on {node} removes virtual IPs whenever it reconfigures their interface",
                "En {node}, systemd-networkd elimina las IP virtuales cada vez que reconfigura la interfaz"
            ),
            Self::EarlierCib { file, fallback } => text!(
                "This node started from an earlier version of the configuration, because its cib.xml was missing, damaged or \
             edited by hand; to view the difference: diff {fallback} {file}; check the configuration, then delete {file}",
                "Este nodo arrancó con una versión anterior de la configuración, porque su cib.xml faltaba, estaba dañado o se \
             editó a mano; para ver la diferencia: diff {fallback} {file}; revise la configuración y borre {file}"
            ),
            Self::EmptyCib { file } => text!(
                "This node started with an empty configuration, because neither its cib.xml nor an earlier version was \
             usable; check the configuration, then delete {file}",
                "Este nodo arrancó con una configuración vacía, porque no pudo usar su cib.xml ni una versión anterior; \
             revise la configuración y borre {file}"
            ),
            Self::LostChanges { file, show_command, apply_command } => text!(
                "Configuration changes made while the nodes were apart were discarded, superseded by another \
             node's CIB; to view them: {show_command}; to apply them again: {apply_command}; then delete {file}",
                "La CIB de otro nodo ha descartado cambios de configuración hechos con los nodos separados; para \
             verlos: {show_command}; para aplicarlos de nuevo: {apply_command}; después, borre {file}"
            ),
            Self::StaysOff { node } => text!(
                "Cluster services are not enabled at boot on {node}",
                "Los servicios del clúster no están habilitados en el arranque de {node}"
            ),
            Self::NotificationFailed { id, reason } => text!(
                "The last notification to {id} could not be sent: {reason}",
                "No se pudo enviar la última notificación a {id}: {reason}"
            ),
            Self::RateLimited { id } => text!(
                "The rate limit of {id} is holding back a message, so its last one may be out of date",
                "El límite de frecuencia de {id} retiene un mensaje, así que el último puede estar desfasado"
            ),
            Self::Unread { fact } => text!(
                "Unknown, because it cannot be read: {fact}",
                "Se desconoce, porque no se puede leer: {fact:#}"
            ),
            Self::WaitsNeedlessly => text!(
                "With wait_for_all, a node that boots while its peer is down does not take the virtual IPs",
                "Con wait_for_all, un nodo que arranca mientras el otro está caído no toma las IP virtuales"
            ),
            Self::UnprotectedTraffic => text!(
                "Cluster traffic is not encrypted or authenticated, so any host on its network can control the cluster",
                "El tráfico del clúster no está cifrado ni autenticado: cualquier host de su red puede controlarlo"
            ),
            Self::FailoverUnchecked => text!(
                "In a cluster of this size, the health does not tell whether the services can fail over",
                "En un clúster de este tamaño, la salud no indica si los servicios pueden conmutar"
            ),
            Self::NoSurvivor { node, ids } => {
                let names = ids.join(", ");
                text!(
                    "If {node} fails, {names} cannot fail over",
                    "Si falla {node}, no será posible ejecutar {names} en otro nodo"
                )
            }
            Self::ShortTimeout { id, name, took_ms, limit_ms } => {
                let [took, timeout] = [*took_ms, *limit_ms].map(event_log::seconds);
                text!(
                    "{name} of {id} took {took}, close to its timeout of {timeout}",
                    "La operación {name} de {id} tardó {took}, cerca de su timeout de {timeout}"
                )
            }
            Self::NotInstalled { id, node } => text!(
                "{id} failed to start on {node}: check its program and its configuration there",
                "El inicio de {id} falló en {node}: revise allí su programa y su configuración"
            ),
            Self::MissingAgent { id, node, agent } => text!(
                "{agent}, required by {id}, is not installed on {node}",
                "El agente {agent} de {id} no está instalado en {node}"
            ),
            Self::MissingDependency { id, node, exit_reason } => text!(
                "{id} is missing a dependency on {node}: {exit_reason}",
                "En {node} falta una dependencia de {id}: {exit_reason}"
            ),
            Self::EnabledUnit { resource, node, unit } => text!(
                "The unit {unit} is enabled on {node}, so a boot or a package update starts a second copy of {resource}",
                "La unidad {unit} está habilitada en {node}, así que un arranque o una actualización inicia otra copia de {resource}"
            ),
            Self::PreferenceSuspended { id, node } => text!(
                "{id} was moved by hand, so its preference for {node} is suspended",
                "{id} se movió a mano, por lo que su preferencia por {node} está suspendida"
            ),
            Self::FileProblem { node, problem } => text!("{node}: {problem}", "{node} informa: {problem}"),
            Self::FileDiffers { nodes } => {
                let nodes = nodes.join(", ");
                text!(
                    "The file on {nodes} is not the one in force. Give all online nodes the same file, and run \
             'relevo run --reload' on each",
                    "El archivo de {nodes} no es el vigente. Ponga el mismo archivo en todos los nodos en línea, y ejecute \
             'relevo run --reload' en cada uno"
                )
            }
            Self::RollingUnfinished => {
                text!("A rolling run has not finished", "Hay una ejecución de relevo rolling sin terminar")
            }
            Self::RollingStopped { node } => {
                text!("A rolling run has stopped at {node}", "relevo rolling se ha detenido en {node}")
            }
            Self::RollingReached { node } => text!(
                "A rolling run has reached {node}, and has not finished",
                "relevo rolling ha llegado a {node} y no ha terminado"
            ),
            Self::Stopped(ids) => cannot_run(&ids.join(", ").into()),
            Self::StoppedInBrief(services) => cannot_run(&services.describe()),
            Self::LastVote => text!(
                "If one more node fails, the cluster loses quorum and stops its resources",
                "Si falla un nodo más, el clúster perderá el quórum y detendrá sus recursos"
            ),
            Self::Contested { subject } => {
                text!("the address of {subject} is in use twice", "la dirección de {subject} está duplicada")
            }
            Self::Draining { subject, node } => text!(
                "{subject} is being moved off {node}, which is in standby",
                "{subject} se está trasladando desde {node}, que está en standby"
            ),
            Self::Likewise { summary, others } => {
                let others = Text::list(others);
                text!("{summary} (likewise {others})", "{summary:#} (también {others:#})")
            }
            Self::NoFencing => text!(
                "No fencing: a network split can put an address on several nodes",
                "Sin fencing: una partición de la red puede dejar una dirección en varios nodos"
            ),
            Self::Both { title, waiting } => text!("{title}; {waiting}", "{title:#}; {waiting:#}"),
            Self::RisksQuorum { title } => text!(
                "{title}; the loss of another node would cost quorum",
                "{title:#}; la pérdida de otro nodo costaría el quórum"
            ),
            Self::Barred { id, nodes } => {
                let names = Text::list(nodes);
                text!("{id} cannot run on {names}", "No es posible ejecutar {id} en {names:#}")
            }
            Self::WithDependents { summary, names } => {
                let names = names.describe();
                text!(
                    "{summary}; stopped as a result: {names}",
                    "{summary:#}; detenidos como consecuencia: {names:#}"
                )
            }
            Self::Problem(problem) => problem::summary(problem),
            Self::Hazard(hazard) => hazard.describe(),
            Self::Outage(unserved) => present_outage(unserved).unwrap_or_default(),
            Self::Quoted(words) => words.clone(),
        }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.describe().fmt(f)
    }
}

fn cannot_run(names: &Text) -> Text {
    text!("{names} cannot run", "no es posible ejecutar {names:#}")
}

fn constrained_node(node: Option<&str>) -> Text {
    node.map_or(text!("its node", "su nodo"), Text::from)
}
