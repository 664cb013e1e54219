//! The terms in which health is described. The crate `health` determines it.

use std::fmt;

use base::{Text, text};
use serde::{Deserialize, Serialize};

use crate::one_line;

/// Later variants are worse.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Stopped on purpose.
    Stopped,
    #[default]
    Ok,
    /// It works, with less redundancy than is configured.
    Degraded,
    Unknown,
    Down,
}

impl Level {
    pub const ALL: [Level; 5] = [Level::Stopped, Level::Ok, Level::Degraded, Level::Unknown, Level::Down];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Level::Stopped => "stopped",
            Level::Ok => "ok",
            Level::Degraded => "degraded",
            Level::Unknown => "unknown",
            Level::Down => "down",
        }
    }
}

/// What a problem means for incidents.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    /// It opens an incident.
    #[default]
    Fault,
    /// The cluster is working on it. It keeps an incident open, and opens one only if it takes too long.
    Transition,
    /// It follows from an administrator's request, or from the absence of a node, which is a problem of its own.
    Expected,
}

/// Its serialised form is stored on disk and must not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Reason {
    NotRunning,
    NoPrimary,
    MissingInstances {
        active: usize,
        wanted: usize,
    },
    NoFailover,
    RunsTwice {
        nodes: Vec<String>,
        /// It has the promoted role on those nodes.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_promoted: bool,
    },
    /// Another host answers for an address while a node is missing.
    MayRunTwice,
    /// A host that is not in contact with the problem's node serves the address.
    ServedElsewhere,
    /// The cluster cannot tell whether it runs. Without a node, it may run in another partition.
    Unconfirmed,
    /// Maintenance mode has suspended its monitors.
    Unmonitored,
    /// Its monitor fails, with `on-fail=ignore`.
    FailureIgnored,
    /// `since_ms` is the Unix time of the first failed attempt.
    CheckFailed {
        since_ms: Option<i64>,
    },
    /// An address stays where a check fails, although the problem's node passes all checks.
    Pinned,
    /// It is down if it fails within one monitor interval of each start.
    Flapping {
        failures: usize,
    },
    FenceDeviceFailed,
    NodeOffline,
    NodeUnclean,
    /// The node was lost without fencing. If it is only cut off, it runs these services too, which must run only once.
    PossibleSplit {
        services: Vec<String>,
    },
    /// A health attribute or a `ping` resource keeps resources off the node.
    NodeUnhealthy,
    /// Fencing is enabled, but would fail.
    Unfenceable,
    /// The loss of one node would cost quorum.
    LastVote,
    /// This user may not read what the daemon has found.
    Unreadable,
    NoQuorum,
    NoDc,
    /// With a detail, the link is up but loses packets.
    LinkDown {
        link: u8,
        peer: String,
    },
    DiskFull {
        path: String,
    },
    /// A reason of a later version.
    #[serde(other)]
    Other,
}

/// One reason why a service or the cluster is not ok. `Display` gives the English text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    pub level: Level,
    #[serde(default)]
    pub origin: Origin,
    #[serde(flatten)]
    pub reason: Reason,
    /// The id of a primitive or bundle.
    pub resource: Option<String>,
    pub node: Option<String>,
    /// What an agent or a check has reported.
    pub detail: Option<String>,
    /// The ids of the checks that fail on the node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<String>,
    /// The failed check reports the failure of the `--on-gain` command.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_on_gain: bool,
    /// The text of the finding that has its root cause, if that says more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    /// The remedy of that finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
}

impl Problem {
    #[must_use]
    pub fn new(level: Level, reason: Reason) -> Problem {
        Problem {
            level,
            origin: Origin::Fault,
            reason,
            resource: None,
            node: None,
            detail: None,
            checks: Vec::new(),
            is_on_gain: false,
            explanation: None,
            remedy: None,
        }
    }

    #[must_use]
    pub fn on(self, node: &str) -> Problem {
        Problem { node: Some(node.into()), ..self }
    }

    /// Whether both describe the same condition, although its figures or texts may have changed.
    #[must_use]
    pub fn is_like(&self, other: &Problem) -> bool {
        self.resource == other.resource
            && self.node == other.node
            && self.level == other.level
            && std::mem::discriminant(&self.reason) == std::mem::discriminant(&other.reason)
    }

    #[must_use]
    pub fn is_failed_check(&self) -> bool {
        matches!(self.reason, Reason::CheckFailed { .. })
    }

    /// Whether the `--on-gain` command has failed and is being repeated, which does not move the address yet.
    #[must_use]
    pub fn is_repeated_gain(&self) -> bool {
        self.is_on_gain && self.reason == (Reason::CheckFailed { since_ms: None })
    }

    /// Whether this node has the address and fails a check. A holder with only a warning still serves its clients.
    #[must_use]
    pub fn is_failed_holder(&self, node: &str) -> bool {
        self.is_failed_check() && self.level == Level::Down && self.node.as_deref() == Some(node)
    }

    #[must_use]
    pub fn is_missing_node(&self) -> bool {
        matches!(self.reason, Reason::NodeOffline | Reason::NodeUnclean)
    }

    #[must_use]
    pub fn is_possible_split(&self) -> bool {
        matches!(self.reason, Reason::PossibleSplit { .. })
    }

    /// What is wrong, without the detail.
    #[must_use]
    pub fn summary(&self) -> Text {
        let id = self.resource.as_deref().unwrap_or("the cluster");
        let node = self.node.as_deref().unwrap_or_default();
        match &self.reason {
            Reason::NotRunning if self.origin == Origin::Transition && self.detail.is_none() => {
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
            Reason::Unconfirmed if self.node.is_none() => not_known(&id.into()),
            Reason::Unconfirmed => text!("the state of {id} is unknown", "se desconoce el estado de {id}"),
            Reason::Unmonitored => text!(
                "{id} is in maintenance and is not monitored",
                "{id} está en mantenimiento y no se supervisa"
            ),
            Reason::FailureIgnored => text!(
                "{id} has a failure that is configured to be ignored",
                "{id} tiene un fallo que se ignora por configuración"
            ),
            Reason::CheckFailed { .. } if self.is_on_gain => {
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
            Reason::Flapping { .. } if self.level == Level::Down => {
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
            Reason::NodeUnclean if self.detail.is_some() => text!(
                "node {node} is unclean and cannot be fenced",
                "no es posible el fencing del nodo {node}"
            ),
            Reason::NodeUnclean => {
                text!("node {node} is unclean", "el nodo {node} está pendiente de fencing")
            }
            Reason::PossibleSplit { services } => {
                let names = Text::list(services);
                text!(
                    "{names} may also be running on {node}",
                    "{names:#} quizá en ejecución también en {node}"
                )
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
            Reason::LinkDown { link, peer } if self.detail.is_some() => text!(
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
    pub fn hint(&self) -> Option<Text> {
        let node = self.node.as_deref().unwrap_or_default();
        Some(match &self.reason {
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

    #[must_use]
    pub fn describe(&self) -> Text {
        let summary = self.summary();
        match self.detail.as_deref().map(one_line) {
            Some(detail) => text!("{summary} ({detail})", "{summary:#} ({detail})"),
            None => summary,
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

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.describe().fmt(f)
    }
}

/// All that is wrong with the cluster, as the DC reports it to the event logs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The worst first.
    pub faults: Vec<Problem>,
    /// Further resources that are not known to be healthy.
    pub pending: Vec<String>,
    /// The primitives that are no services of their own, so that their stop is no outage.
    pub helpers: Vec<String>,
    /// For how long the new faults had lasted when they were reported.
    pub waited_ms: u64,
}
