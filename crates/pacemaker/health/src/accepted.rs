//! What an administrator has accepted, as recorded in cluster properties.

use std::fmt;

use cib_model::properties;
use xml::Document;

use crate::{Level, Problem, Reason};

/// The property with the [`PlannedStop`]s, separated by spaces.
pub const PLANNED_STOPS: &str = "relevo-planned-stops";
/// The property of `relevo warnings silence`.
const SILENCED: &str = "relevo-silenced-warnings";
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
pub fn key(problem: &Problem) -> Option<String> {
    let topic = topic(problem)?;
    let subject = problem.resource.as_ref().or(problem.node.as_ref());
    Some(subject.map_or(topic.into(), |subject| format!("{topic}:{subject}")))
}

fn topic(problem: &Problem) -> Option<&'static str> {
    match problem.reason {
        _ if problem.level > Level::Degraded => None,
        Reason::NodeUnclean => None,
        Reason::NoFailover => Some("no-survivor"),
        Reason::LastVote => Some("last-vote"),
        Reason::Unfenceable => Some("unfenceable"),
        _ if problem.resource.is_some() => Some("degraded"),
        _ => Some("node"),
    }
}

/// `subjects` are the names under which the problem's resource or node may have been silenced.
pub(crate) fn is_silenced(cib: &Document, problem: &Problem, subjects: &[&str]) -> bool {
    topic(problem).is_some_and(|topic| has_key(cib, topic, subjects))
}

pub(crate) fn has_key(cib: &Document, topic: &str, subjects: &[&str]) -> bool {
    let mut keys = properties::configured(cib, SILENCED).unwrap_or_default().split_whitespace();
    keys.any(|key| {
        key.split_once(':').map_or(key == topic, |(own, subject)| own == topic && subjects.contains(&subject))
    })
}
