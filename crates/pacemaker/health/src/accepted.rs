//! What an administrator has accepted, as recorded in cluster properties.

use std::fmt;

use cib_model::properties;
use xml::Document;

use crate::keys::{Code, Key, Silenced};
use crate::{Facts, Level, Origin, Problem, Reason};

/// The property with the [`PlannedStop`]s, separated by spaces.
pub const PLANNED_STOPS: &str = "relevo-planned-stops";
/// For how long standby, maintenance and a planned stop hold back incidents.
pub const PLANNED_WORK_S: i64 = 4 * 3_600;

/// A resource that may be down while a node is in standby. `Display` gives the stored form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedStop<'a> {
    pub resource: &'a str,
    /// A Unix time.
    pub until_s: i64,
    pub node: &'a str,
}

impl PlannedStop<'_> {
    /// Those that have not expired.
    pub fn all(cib: &Document, now_s: i64) -> impl Iterator<Item = PlannedStop<'_>> {
        let words = properties::configured(cib, PLANNED_STOPS).unwrap_or_default().split_whitespace();
        let all = words.filter_map(|word| {
            let mut parts = word.splitn(3, '/');
            Some(PlannedStop {
                resource: parts.next()?,
                until_s: parts.next()?.parse().ok()?,
                node: parts.next()?,
            })
        });
        all.filter(move |it| now_s < it.until_s)
    }
}

impl fmt::Display for PlannedStop<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.resource, self.until_s, self.node)
    }
}

/// The key with which `relevo warnings silence` accepts a problem. An outage has none.
#[must_use]
pub fn key(problem: &Problem) -> Option<Key> {
    let code = match problem.reason {
        _ if problem.level > Level::Degraded => return None,
        Reason::NodeUnclean => return None,
        Reason::NoFailover => Code::NoSurvivor,
        Reason::LastVote => Code::LastVote,
        Reason::Unfenceable => Code::Unfenceable,
        _ if problem.resource.is_some() => Code::Degraded,
        _ => Code::Node,
    };
    Some(Key { code, subject: problem.resource.clone().or(problem.node.clone()) })
}

/// The resource and the node of a problem. They stay the same while its reason or level changes.
pub(crate) type Site = (Option<String>, Option<String>);

/// A problem that a key hides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Acceptance {
    pub key: Key,
    pub site: Site,
    /// It follows from the configuration, and not from a fault.
    pub is_risk: bool,
}

/// The stored keys that cover a problem. `subjects` are the names under which its resource or node may have been silenced.
pub(crate) fn acceptances(
    silenced: &Silenced,
    problem: &Problem,
    subjects: &[&str],
    facts: &Facts,
) -> Vec<Acceptance> {
    let Some(Key { code, .. }) = key(problem) else { return Vec::new() };
    let is_risk = match problem.reason {
        Reason::Unfenceable => facts.fencing_gap.is_some(),
        Reason::LastVote => problem.origin == Origin::Fault && !problem.has_cause(),
        Reason::NoFailover => problem.origin == Origin::Fault && problem.node.is_none(),
        _ => false,
    };

    let site = (problem.resource.clone(), problem.node.clone());
    let keys = silenced.covering(code, subjects);
    keys.map(|key| Acceptance { key: key.clone(), site: site.clone(), is_risk }).collect()
}
