//! The keys of findings. Those that an administrator has silenced are stored in the CIB, and so apply on all nodes.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use base::{Text, text};
use xml::Document;

/// The cluster property that holds the keys, separated by spaces.
pub const PROPERTY: &str = "relevo-silenced-warnings";

/// What a finding is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    Cluster,
    Node,
    Resource,
}

macro_rules! codes {
    (
        silenceable { $($code:ident = $name:literal, $scope:ident, $english:literal, $spanish:literal;)* }
        others { $($other:ident = $other_name:literal;)* }
    ) => {
        /// A kind of finding.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Code { $($code,)* $($other,)* }

        impl Code {
            pub const SILENCEABLE: &[Code] = &[$(Code::$code),*];

            /// The stable name in keys and in JSON.
            pub fn name(self) -> &'static str {
                match self { $(Code::$code => $name,)* $(Code::$other => $other_name,)* }
            }

            pub fn scope(self) -> Scope {
                match self { $(Code::$code => Scope::$scope,)* _ => Scope::Cluster }
            }

            /// What its key silences.
            pub fn about(self) -> Text {
                match self { $(Code::$code => text!($english, $spanish),)* _ => self.name().into() }
            }
        }
    };
}

codes! {
    silenceable {
        AgentMissing = "agent-missing", Resource, "A node lacks the agent of a resource",
            "En un nodo falta el agente de un recurso";
        Boot = "boot", Node, "Cluster services are not enabled at boot",
            "Los servicios del clúster no están habilitados en el arranque";
        Clocks = "clocks", Node, "A node's clock differs from the others",
            "El reloj de un nodo difiere del de los demás";
        // No finding has this code any more, but a stored list or a script may name it.
        ColocationLimit = "colocations", Resource, "Colocations form too many chains to follow",
            "Las colocaciones forman demasiadas cadenas";
        Degraded = "degraded", Resource, "A resource works, but is degraded",
            "Un recurso funciona, pero está degradado";
        Displaced = "displaced", Resource, "A resource is not on its preferred node",
            "Un recurso no está en su nodo preferido";
        EnabledUnit = "enabled-unit", Resource, "The unit of a resource is enabled at boot",
            "La unidad de un recurso está habilitada en el arranque";
        FailoverUnchecked = "failover-unchecked", Cluster, "The cluster is too large to check failovers",
            "El clúster es demasiado grande para comprobar las conmutaciones";
        FenceAction = "fence-action", Resource, "A fence device has the 'action' option",
            "Un dispositivo de fencing tiene la opción 'action'";
        FenceAgents = "fence-agents", Node, "No fence agents are installed",
            "No hay agentes de fencing instalados";
        FenceCycle = "fence-cycle", Resource, "A fence device has method=cycle",
            "Un dispositivo de fencing tiene method=cycle";
        FenceRace = "fence-race", Cluster, "Two nodes have no fencing delay",
            "Los dos nodos no tienen retardo de fencing";
        Firewall = "firewall", Node, "The other nodes cannot reach the port of pcsd",
            "Los demás nodos no alcanzan el puerto de pcsd";
        LastVote = "last-vote", Cluster, "One more node failure would cost quorum",
            "Si falla un nodo más, se pierde el quórum";
        LeftOver = "left-over", Resource, "A manual move or ban has left a constraint",
            "Un move o ban ha dejado una restricción";
        Network = "network", Node, "systemd-networkd may remove virtual IPs",
            "systemd-networkd puede eliminar las IP virtuales";
        Node = "node", Node, "A node is offline or unhealthy, or has a bad link or disk",
            "Un nodo está fuera de línea o no está sano, o le falla un enlace o un disco";
        NoSurvivor = "no-survivor", Resource, "A resource cannot fail over",
            "Un recurso no puede conmutar a otro nodo";
        Password = "password", Node, "hacluster has no password",
            "hacluster no tiene contraseña";
        Pcsd = "pcsd", Node, "pcsd is not running or not authenticated",
            "pcsd no está en ejecución o no está autenticado";
        Protection = "protection", Cluster, "Fencing is disabled",
            "El fencing está deshabilitado";
        ShortTimeout = "short-timeout", Resource, "An operation came close to its timeout",
            "Una operación se ha acercado a su timeout";
        Unfenceable = "unfenceable", Cluster, "A node cannot be fenced",
            "No se puede hacer fencing de un nodo";
        Unmanaged = "unmanaged", Resource, "A resource is not managed",
            "Un recurso no está gestionado";
        UnprotectedTraffic = "unprotected-traffic", Cluster, "Cluster traffic is not encrypted or authenticated",
            "El tráfico del clúster no está cifrado ni autenticado";
        WaitForAll = "wait-for-all", Cluster, "A node that is alone serves no virtual IP",
            "Un nodo que está solo no sirve las IP virtuales";
    }
    others {
        Blocked = "blocked";
        Configuration = "configuration";
        Down = "down";
        Fencing = "fencing";
        FencingSetup = "fencing-setup";
        HeldAction = "held-action";
        InterfaceDown = "interface-down";
        LostChanges = "lost-changes";
        MaintenanceMode = "maintenance-mode";
        NoQuorum = "no-quorum";
        Notification = "notification";
        QuorumDevice = "quorum-device";
        Rolling = "rolling";
        StopAllResources = "stop-all-resources";
        Stopped = "stopped";
        Unknown = "unknown";
    }
}

impl Code {
    /// The key for this warning about one node or resource.
    pub fn of(self, subject: &str) -> Key {
        Key { code: self, subject: (self.scope() != Scope::Cluster).then(|| subject.to_string()) }
    }
}

/// `CODE` for all warnings of a kind, or `CODE:SUBJECT` for those about one node or resource.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub code: Code,
    pub subject: Option<String>,
}

impl Key {
    /// The key for all warnings of the same kind.
    #[must_use]
    pub fn for_all(&self) -> Key {
        Key { code: self.code, subject: None }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code.name())?;
        self.subject.as_ref().map_or(Ok(()), |subject| write!(f, ":{subject}"))
    }
}

/// The text is not a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyError {
    UnknownCode,
    /// The subject is empty or contains whitespace, or the code takes none.
    InvalidSubject(Code),
}

impl FromStr for Key {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Key, KeyError> {
        let (name, subject) = text.split_once(':').map_or((text, None), |(name, rest)| (name, Some(rest)));
        let code = Code::SILENCEABLE
            .iter()
            .copied()
            .find(|code| code.name() == name)
            .ok_or(KeyError::UnknownCode)?;
        let is_invalid = |subject: &str| {
            subject.is_empty() || subject.contains(char::is_whitespace) || code.scope() == Scope::Cluster
        };
        if subject.is_some_and(is_invalid) {
            return Err(KeyError::InvalidSubject(code));
        }
        Ok(Key { code, subject: subject.map(str::to_string) })
    }
}

/// The silenced warnings of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Silenced(BTreeSet<Key>);

impl Silenced {
    /// Reads the keys. Those of a later version are ignored.
    pub fn of(cib: &Document) -> Silenced {
        Silenced(stored(cib).filter_map(|key| key.parse().ok()).collect())
    }

    pub fn covers(&self, key: &Key) -> bool {
        self.0.contains(key) || self.0.contains(&key.for_all())
    }

    /// The keys that silence the code for all subjects, or for one of these.
    pub(crate) fn covering(&self, code: Code, subjects: &[&str]) -> impl Iterator<Item = &Key> {
        let is_meant = |key: &Key| key.subject.as_deref().is_none_or(|it| subjects.contains(&it));
        self.0.iter().filter(move |key| key.code == code && is_meant(key))
    }

    pub(crate) fn covers_any(&self, code: Code, subjects: &[&str]) -> bool {
        self.covering(code, subjects).next().is_some()
    }

    pub fn keys(&self) -> impl Iterator<Item = &Key> {
        self.0.iter()
    }
}

/// The keys as they are stored.
pub fn stored(cib: &Document) -> impl Iterator<Item = &str> {
    cib_model::properties::configured(cib, PROPERTY).unwrap_or_default().split_whitespace()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_covers_its_subject_and_a_bare_code_covers_all() {
        let cib = Document::parse(&format!(
            "<cib><configuration><crm_config><cluster_property_set id='s'><nvpair id='p' name='{PROPERTY}' \
             value='boot left-over:web from-the-future:x'/></cluster_property_set></crm_config></configuration></cib>"
        ));
        let silenced = Silenced::of(&cib.unwrap());
        assert_eq!(silenced.keys().map(Key::to_string).collect::<Vec<_>>(), ["boot", "left-over:web"]);
        assert!(silenced.covers(&Code::Boot.of("n1")) && silenced.covers(&Code::LeftOver.of("web")));
        assert!(!silenced.covers(&Code::LeftOver.of("db")) && !silenced.covers(&Code::Displaced.of("web")));
    }

    #[test]
    fn invalid_keys_are_rejected() {
        assert_eq!("no-quorum".parse::<Key>(), Err(KeyError::UnknownCode));
        for text in ["boot:", "boot:n1 clocks", "last-vote:n1"] {
            assert!(matches!(text.parse::<Key>(), Err(KeyError::InvalidSubject(_))), "{text}");
        }
    }
}
