//! The words for each kind of problem, and for its circumstances.

use base::{Text, text};
use event_log::one_line;
use health::{Circumstance, Level, Origin, Problem, Reason};

use crate::Describe;

/// What is wrong, without the detail.
#[must_use]
pub fn summary(problem: &Problem) -> Text {
    let id = problem.resource.as_deref().unwrap_or("the cluster");
    let node = problem.node.as_deref().unwrap_or_default();
    match &problem.reason {
        Reason::NotRunning if problem.origin == Origin::Transition && !problem.has_cause() => {
            text!("{id} is being started", "{id} se está iniciando")
        }
        Reason::NotRunning => text!("{id} is unavailable", "{id} no está disponible"),
        Reason::NoPrimary => {
            text!("{id} has no promoted instance", "{id} no tiene ninguna instancia promovida")
        }
        Reason::MissingInstances { active, wanted } => {
            text!("{id} has {active} of {wanted} instances", "{id} tiene {active} de {wanted} instancias")
        }
        Reason::NoFailover => {
            text!("{id} has no node to fail over to", "{id} no tiene ningún nodo al que conmutar")
        }
        Reason::RunsTwice { nodes, is_promoted: true } => found_twice(&[id], &[], nodes),
        Reason::RunsTwice { nodes, is_promoted: false } => found_twice(&[], &[id], nodes),
        Reason::MayRunTwice => text!(
            "{id} may be running on both {node} and a node that is cut off or hung",
            "{id} puede estar activo a la vez en {node} y en un nodo aislado o bloqueado"
        ),
        Reason::ServedElsewhere => text!(
            "{node} has no contact with the host that serves {id}",
            "{node} no tiene contacto con el equipo que sirve {id}"
        ),
        Reason::Unconfirmed if problem.node.is_none() => not_known(&id.into()),
        Reason::Unconfirmed => text!("the state of {id} is unknown", "se desconoce el estado de {id}"),
        Reason::Unmonitored => text!(
            "{id} is in maintenance and is not monitored",
            "{id} está en mantenimiento y no se supervisa"
        ),
        Reason::FailureIgnored => text!(
            "{id} has a failure that is configured to be ignored",
            "{id} tiene un fallo que se ignora por configuración"
        ),
        Reason::CheckFailed { .. } if problem.is_on_gain => {
            text!(
                "the --on-gain command of {id} failed on {node}",
                "el comando de --on-gain de {id} falló en {node}"
            )
        }
        Reason::CheckFailed { .. } => {
            text!("the check of {id} failed on {node}", "la comprobación de {id} falló en {node}")
        }
        Reason::Pinned => text!(
            "{node} passes the checks, but the configuration keeps {id} from moving there",
            "{node} supera las comprobaciones, pero la configuración impide mover {id} allí"
        ),
        Reason::Flapping { .. } if problem.level == Level::Down => {
            text!("{id} fails after every start", "{id} falla tras cada inicio")
        }
        Reason::Flapping { failures } => text!(
            "{id} keeps failing ({failures} times so far)",
            "{id} falla repetidamente ({failures} veces hasta ahora)"
        ),
        Reason::FenceDeviceFailed => {
            text!("fence device {id} has failed", "el dispositivo de fencing {id} ha fallado")
        }
        Reason::NodeOffline => text!("node {node} is offline", "el nodo {node} está fuera de línea"),
        Reason::NodeUnclean if problem.detail.is_some() => {
            text!("node {node} is unclean and cannot be fenced", "no es posible el fencing del nodo {node}")
        }
        Reason::NodeUnclean => {
            text!("node {node} is unclean", "el nodo {node} está pendiente de fencing")
        }
        Reason::PossibleSplit { services } => {
            let names = Text::list(services);
            text!("{names} may also be running on {node}", "{names:#} quizá en ejecución también en {node}")
        }
        Reason::NoQuorum => text!("this partition has no quorum", "esta partición no tiene quórum"),
        Reason::NodeUnhealthy => text!("node {node} is unhealthy", "el nodo {node} no está sano"),
        Reason::Unfenceable => text!("fencing would fail", "el fencing fallaría"),
        Reason::LastVote => {
            text!("the loss of one node would cost quorum", "la pérdida de un nodo costaría el quórum")
        }
        Reason::Unreadable => {
            text!("the daemon's findings cannot be read", "no se pueden leer los datos del demonio")
        }
        Reason::NoDc => text!("no DC has been elected", "no se ha elegido ningún DC"),
        Reason::LinkDown { link, peer } if problem.detail.is_some() => text!(
            "link {link} from {node} to {peer} loses packets",
            "el enlace {link} de {node} a {peer} pierde paquetes"
        ),
        Reason::LinkDown { link, peer } => text!(
            "link {link} from {node} to {peer} is down",
            "el enlace {link} de {node} a {peer} está caído"
        ),
        Reason::DiskFull { path } => text!(
            "the file system of {path} on {node} is full",
            "el sistema de archivos de {path} en {node} está lleno"
        ),
        Reason::Other => text!("{id} has a problem", "{id} tiene un problema"),
    }
}

/// What to do about it, for the kinds that no command of the cluster repairs.
#[must_use]
pub fn hint(problem: &Problem) -> Option<Text> {
    let node = problem.node.as_deref().unwrap_or_default();
    Some(match &problem.reason {
        Reason::MayRunTwice => text!(
            "repair the cluster network, or keep a node whose service works and power off the other",
            "repare la red del clúster, o conserve un nodo cuyo servicio funcione y apague el otro"
        ),
        Reason::ServedElsewhere => text!(
            "check the network and the firewall (UDP port 5405) between {node} and the other nodes",
            "revise la red y el cortafuegos (puerto UDP 5405) entre {node} y los demás nodos"
        ),
        Reason::LinkDown { peer, .. } => text!(
            "check the cables and switches between {node} and {peer}",
            "revise los cables y conmutadores entre {node} y {peer}"
        ),
        Reason::DiskFull { path } => {
            text!("free some space in {path} on {node}", "libere espacio en {path} de {node}")
        }
        _ => return None,
    })
}

/// What is known of its cause.
#[must_use]
pub fn detail(problem: &Problem) -> Option<Text> {
    let text = match &problem.circumstance {
        Some(circumstance) => circumstance.describe(),
        None => problem.detail.as_ref()?.into(),
    };
    Some(Text { english: one_line(&text.english), spanish: one_line(&text.spanish) })
}

/// Puts the circumstance into the detail, where the JSON and the stored incidents have it.
#[must_use]
pub fn with_detail(mut problem: Problem) -> Problem {
    if let Some(circumstance) = problem.circumstance.take() {
        problem.detail = Some(circumstance.describe().english);
    }
    problem
}

impl Describe for Problem {
    fn describe(&self) -> Text {
        let summary = summary(self);
        match detail(self) {
            Some(detail) => text!("{summary} ({detail})", "{summary:#} ({detail:#})"),
            None => summary,
        }
    }
}

impl Describe for Circumstance {
    fn describe(&self) -> Text {
        match self {
            Self::OperationFailed { operation, node, words } => text!(
                "{operation} failed on {node}: {words}",
                "la operación {operation} falló en {node}: {words}"
            ),
            Self::InProgress { operation, resource, node } => text!(
                "{operation} of {resource} in progress on {node}",
                "la operación {operation} de {resource} está en curso en {node}"
            ),
            Self::InstanceFailed { clone, node } => {
                text!("{clone} has failed on {node}", "{clone} ha fallado en {node}")
            }
            Self::MonitorKeepsFailing { node, words } => text!(
                "its monitor last failed on {node}: {words}",
                "su monitor falló por última vez en {node}: {words}"
            ),
            Self::CheckKeepsFailing { node, words } => {
                let words = words.as_ref().map(|it| format!(": {it}")).unwrap_or_default();
                text!(
                    "its check has repeatedly failed on {node}{words}",
                    "su comprobación ha fallado repetidamente en {node}{words}"
                )
            }
            Self::FailureExpired => text!(
                "its failure has expired, but no monitor has passed since",
                "su fallo ha caducado, pero ningún monitor ha tenido éxito desde entonces"
            ),
            Self::LostInMaintenance { node } => text!(
                "it ran on {node}, which was lost, and maintenance prevents its recovery",
                "se ejecutaba en {node}, que se perdió, y el mantenimiento impide su recuperación"
            ),
            Self::InMaintenance => text!("it is in maintenance", "está en mantenimiento"),
            Self::Unmanaged => text!("it is not managed", "no está gestionado"),
            Self::LeftOvers { constraints } => {
                let ids = constraints.join(", ");
                text!("left-over constraint: {ids}", "restricción residual: {ids}")
            }
            Self::BarredReplicas { nodes } => {
                let nodes = nodes.join(", ");
                text!(
                    "the promotion score is negative or missing on {nodes}",
                    "la puntuación de promoción es negativa o no existe en {nodes}"
                )
            }
            Self::NeedsNode { node } => {
                text!("it would stop if {node} failed", "se detendría si fallara {node}")
            }
            Self::NeverJoined => text!("it has never joined", "nunca se ha unido"),
            Self::NotYetJoined => text!("it has not joined yet", "aún no se ha unido"),
            Self::StandbyAfterFailure => {
                text!("it is in standby after a failure", "está en standby tras un fallo")
            }
            Self::BadHealth => text!(
                "a #health attribute bans resources from it",
                "un atributo #health excluye de él los recursos"
            ),
            Self::PingFails { hosts, attribute } => text!(
                "it cannot reach {hosts}, so {attribute} is 0",
                "no alcanza {hosts}, por lo que {attribute} es 0"
            ),
            Self::SilentQuorumDevice => {
                text!("the quorum device is not voting", "el dispositivo de quórum no vota")
            }
        }
    }
}

/// All that a node can say of services while it has no contact with the nodes that may run them.
#[must_use]
pub fn not_known(names: &Text) -> Text {
    text!("the state of {names} is not known from here", "desde aquí no se conoce el estado de {names:#}")
}

/// Says which resources were promoted, and which were active, on all of these nodes. One list may be empty.
pub(crate) fn found_twice(promoted: &[&str], active: &[&str], nodes: &[String]) -> Text {
    // The data of each resource must be checked, so this names more of them than other sentences do.
    const NAMED_MAX: usize = 10;

    let found = |ids: &[&str], role: Text| {
        let names = if ids.len() <= NAMED_MAX { ids.join(", ").into() } else { Text::list(ids) };
        match ids {
            [_] => text!("{names} was found {role}", "{names:#} se encontró {role:#}"),
            _ => text!("{names} were found {role}", "{names:#} se encontraron {role:#}s"),
        }
    };
    let primaries = found(promoted, text!("promoted", "promovido"));
    let others = found(active, text!("active", "activo"));
    let all = match (promoted, active) {
        ([], _) => others,
        (_, []) => primaries,
        _ => text!("{primaries} and {others}", "{primaries:#} y {others:#}"),
    };

    let nodes = Text { english: nodes.join(" and "), spanish: nodes.join(" y ") };
    text!("{all} on {nodes} at the same time", "{all:#} a la vez en {nodes:#}")
}
