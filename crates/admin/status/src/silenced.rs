//! Warnings that an administrator has accepted. They are stored in the CIB, so they are silenced on all nodes.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use xml::Document;

/// The cluster property that holds the keys, separated by spaces.
pub const PROPERTY: &str = "relevo-silenced-warnings";

/// A kind of warning that can be silenced. Warnings about an outage in progress cannot.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    AgentMissing,
    Boot,
    Clocks,
    /// No warning has this topic any more, but a stored list or a script may name it.
    ColocationLimit,
    Degraded,
    Displaced,
    FenceAction,
    FenceAgents,
    FenceCycle,
    FenceRace,
    Firewall,
    LastVote,
    LeftOver,
    Network,
    Node,
    NoSurvivor,
    Password,
    Pcsd,
    Protection,
    ShortTimeout,
    Unfenceable,
    Unmanaged,
}

/// What a warning is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    Cluster,
    Node,
    Resource,
}

impl Topic {
    pub const ALL: [Topic; 22] = [
        Self::AgentMissing,
        Self::Boot,
        Self::Clocks,
        Self::ColocationLimit,
        Self::Degraded,
        Self::Displaced,
        Self::FenceAction,
        Self::FenceAgents,
        Self::FenceCycle,
        Self::FenceRace,
        Self::Firewall,
        Self::LastVote,
        Self::LeftOver,
        Self::Network,
        Self::Node,
        Self::NoSurvivor,
        Self::Password,
        Self::Pcsd,
        Self::Protection,
        Self::ShortTimeout,
        Self::Unfenceable,
        Self::Unmanaged,
    ];

    fn facts(self) -> (&'static str, Scope, &'static str) {
        use Scope::{Cluster, Node, Resource};
        match self {
            Self::AgentMissing => ("agent-missing", Resource, "A node lacks the agent of a resource"),
            Self::Boot => ("boot", Node, "Cluster services are not enabled at boot"),
            Self::Clocks => ("clocks", Node, "A node's clock differs from the others"),
            Self::ColocationLimit => ("colocations", Resource, "Colocations form too many chains to follow"),
            Self::Degraded => ("degraded", Resource, "A resource works, but is degraded"),
            Self::Displaced => ("displaced", Resource, "A resource is not on its preferred node"),
            Self::FenceAction => ("fence-action", Resource, "A fence device has the 'action' option"),
            Self::FenceAgents => ("fence-agents", Node, "No fence agents are installed"),
            Self::FenceCycle => ("fence-cycle", Resource, "A fence device has method=cycle"),
            Self::FenceRace => ("fence-race", Cluster, "Two nodes have no fencing delay"),
            Self::Firewall => ("firewall", Node, "firewalld does not allow the high-availability service"),
            Self::LastVote => ("last-vote", Cluster, "One more node failure would cost quorum"),
            Self::LeftOver => ("left-over", Resource, "A manual move or ban has left a constraint"),
            Self::Network => ("network", Node, "systemd-networkd may remove virtual IPs"),
            Self::Node => ("node", Node, "A node is offline or unhealthy, or has a bad link or disk"),
            Self::NoSurvivor => ("no-survivor", Resource, "A resource cannot fail over"),
            Self::Password => ("password", Node, "hacluster has no password"),
            Self::Pcsd => ("pcsd", Node, "pcsd is not running or not authenticated"),
            Self::Protection => ("protection", Cluster, "Fencing is disabled"),
            Self::ShortTimeout => ("short-timeout", Resource, "An operation came close to its timeout"),
            Self::Unfenceable => ("unfenceable", Cluster, "A node cannot be fenced"),
            Self::Unmanaged => ("unmanaged", Resource, "A resource is not managed"),
        }
    }

    /// The stored name, which is also the warning's code in JSON and metrics.
    pub fn name(self) -> &'static str {
        self.facts().0
    }

    pub fn scope(self) -> Scope {
        self.facts().1
    }

    pub fn about(self) -> &'static str {
        self.facts().2
    }

    /// The key for this warning about one node or resource.
    pub fn of(self, subject: &str) -> Key {
        Key { topic: self, subject: (self.scope() != Scope::Cluster).then(|| subject.to_string()) }
    }
}

/// `TOPIC` for all warnings of a kind, or `TOPIC:SUBJECT` for those about one node or resource.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub topic: Topic,
    pub subject: Option<String>,
}

impl Key {
    /// The key for all warnings of the same kind.
    #[must_use]
    pub fn for_all(&self) -> Key {
        Key { topic: self.topic, subject: None }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.topic.name())?;
        self.subject.as_ref().map_or(Ok(()), |subject| write!(f, ":{subject}"))
    }
}

/// The text is not a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyError {
    UnknownTopic,
    /// The subject is empty or contains whitespace, or the topic takes none.
    InvalidSubject(Topic),
}

impl FromStr for Key {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Key, KeyError> {
        let (name, subject) = text.split_once(':').map_or((text, None), |(name, rest)| (name, Some(rest)));
        let topic =
            Topic::ALL.into_iter().find(|topic| topic.name() == name).ok_or(KeyError::UnknownTopic)?;
        let is_invalid = |subject: &str| {
            subject.is_empty() || subject.contains(char::is_whitespace) || topic.scope() == Scope::Cluster
        };
        if subject.is_some_and(is_invalid) {
            return Err(KeyError::InvalidSubject(topic));
        }
        Ok(Key { topic, subject: subject.map(str::to_string) })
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
    fn a_key_covers_its_subject_and_a_bare_topic_covers_all() {
        let cib = Document::parse(&format!(
            "<cib><configuration><crm_config><cluster_property_set id='s'><nvpair id='p' name='{PROPERTY}' \
             value='boot left-over:web from-the-future:x'/></cluster_property_set></crm_config></configuration></cib>"
        ));
        let silenced = Silenced::of(&cib.unwrap());
        assert_eq!(silenced.keys().map(Key::to_string).collect::<Vec<_>>(), ["boot", "left-over:web"]);
        assert!(silenced.covers(&Topic::Boot.of("n1")) && silenced.covers(&Topic::LeftOver.of("web")));
        assert!(!silenced.covers(&Topic::LeftOver.of("db")) && !silenced.covers(&Topic::Displaced.of("web")));
    }

    #[test]
    fn invalid_keys_are_rejected() {
        assert_eq!("no-quorum".parse::<Key>(), Err(KeyError::UnknownTopic));
        for text in ["boot:", "boot:n1 clocks", "last-vote:n1"] {
            assert!(matches!(text.parse::<Key>(), Err(KeyError::InvalidSubject(_))), "{text}");
        }
    }
}
