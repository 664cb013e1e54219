//! An incident in the four parts that every screen and message shows.

use std::collections::BTreeMap;

use base::{Text, text};

use super::{Bound, Failure, Incident, Place, Trigger, Wait};
use crate::health::{Problem, Reason};
use crate::history::duration;
use crate::one_line;

const SUBJECT_CHARS_MAX: usize = 80;
/// The beginning of a cause is of no use in a subject unless this much of it fits.
const CUT_CAUSE_CHARS_MIN: usize = 40;
/// The most services, causes or locations that a sentence names.
pub(super) const NAMED_MAX: usize = 3;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Brief {
    pub impact: Text,
    /// The present causes while the incident is open, and afterwards its first fault.
    pub cause: Text,
    /// Where the services run. After the end, also what is left to repair.
    pub place: Text,
    /// `None` once the incident has ended.
    pub next: Option<String>,
}

impl Bound {
    #[must_use]
    pub fn qualify(self, time_ms: u64) -> Text {
        let time = duration(time_ms);
        match self {
            Bound::Exact => time.into(),
            Bound::AtMost => text!("up to {time}", "{time} como máximo"),
            Bound::AtLeast => text!("at least {time}", "al menos {time}"),
        }
    }
}

/// The ids of services. If they are too many to list, the members of each group are counted under its name.
pub fn name_services<'a>(
    ids: impl IntoIterator<Item = &'a str>,
    place_of: impl Fn(&str) -> Option<&'a Place>,
) -> Text {
    let ids = Vec::from_iter(ids);
    if ids.len() <= NAMED_MAX {
        return Text::list(&ids);
    }

    let mut groups: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for id in ids {
        groups.entry(place_of(id).and_then(|it| it.group.as_deref()).unwrap_or(id)).or_default().push(id);
    }
    let mut names: Vec<Text> = Vec::new();
    for (group, members) in groups {
        let count = members.len();
        names.push(match members[..] {
            [id] => id.into(),
            _ => text!("{count} services of {group}", "{count} servicios de {group}"),
        });
    }

    Text {
        english: Text::list(&Vec::from_iter(names.iter().map(|it| &it.english))).english,
        spanish: Text::list(&Vec::from_iter(names.iter().map(|it| &it.spanish))).spanish,
    }
}

pub(super) fn explained(problem: &Problem) -> Text {
    problem.explanation.as_ref().map_or_else(|| problem.describe(), Text::from)
}

/// What is known about a cause in few words: its node, and what an agent or a check has reported there.
struct ShortCause<'a> {
    node: Option<&'a str>,
    words: String,
}

impl Incident {
    #[must_use]
    pub fn brief(&self, now_ms: i64) -> Brief {
        let mut place = self.location();
        if let Some(aftermath) = self.aftermath() {
            place = text!("{place}; {aftermath}", "{place:#}; {aftermath:#}");
        }
        Brief { impact: self.impact(now_ms), cause: self.brief_cause(), place, next: self.next_step() }
    }

    /// The impact and the cause in one line.
    #[must_use]
    pub fn headline(&self, now_ms: i64) -> String {
        let impact = self.impact(now_ms).english;
        let cause = self.brief_cause().english;
        one_line(&if cause.starts_with(&impact) { cause } else { format!("{impact}: {cause}") })
    }

    /// The headline as the subject of a message. If that is too long, it has the most complete form of the cause that fits.
    #[must_use]
    pub fn subject(&self, label: &str, now_ms: i64) -> String {
        let impact = one_line(&format!("{label}: {}", self.impact(now_ms)));
        let mut forms = vec![one_line(&format!("{label}: {}", self.headline(now_ms)))];
        if let Some(ShortCause { node, words }) = self.short_cause() {
            let unnamed = node.filter(|node| !words.contains(node));
            forms.extend(unnamed.map(|node| one_line(&format!("{impact} ({node}: {words})"))));
            forms.push(one_line(&format!("{impact} ({words})")));
        }

        // The last form is cut if none fits.
        if impact.chars().count() + CUT_CAUSE_CHARS_MIN > SUBJECT_CHARS_MAX {
            forms.push(impact);
            forms.extend(self.short_duplicate_impact().map(|impact| one_line(&format!("{label}: {impact}"))));
        }
        if let Some(subject) = forms.iter().find(|it| it.chars().count() <= SUBJECT_CHARS_MAX) {
            return subject.clone();
        }

        let shortest = forms.pop().unwrap_or_default();
        shortest.chars().take(SUBJECT_CHARS_MAX - "...".len()).collect::<String>() + "..."
    }

    /// The services that have run twice, without their roles and nodes. An open incident may have a more urgent impact.
    fn short_duplicate_impact(&self) -> Option<String> {
        let mut ids = Vec::from_iter(self.duplicates.iter().filter_map(|it| it.resource.as_ref()));
        ids.sort();
        let names = self.with_verb(&ids, "was", "were");
        (!ids.is_empty() && !self.is_open())
            .then(|| format!("{names} found on several nodes at the same time"))
    }

    fn short_cause(&self) -> Option<ShortCause<'_>> {
        if let Trigger::NodeLost { nodes, quorum_lost: true } = &self.trigger
            && (!self.is_open() || self.waits.contains(&Wait::Quorum))
        {
            return Some(ShortCause { node: None, words: format!("no quorum without {}", nodes.join(", ")) });
        }

        // A possible split is the impact, and the loss of its node is the cause.
        let mut causes = self.lasting_problems().filter(|it| !it.is_possible_split());
        let lasting = causes.find(|it| it.detail.is_some() || it.resource.is_none());
        if let Some(problem) = lasting {
            return self.short_problem(problem);
        }
        if let Some(Failure { node, reason, .. }) = self.unresolved_failure() {
            return Some(ShortCause { node: Some(node), words: reason.clone() });
        }
        // The first fault may have been repaired, while a problem without a short form lasts.
        if self.lasting_problems().next().is_some() {
            return None;
        }

        match (&self.cause, &self.trigger) {
            (Some(cause), _) => self.short_problem(cause),
            (None, Trigger::OperationFailed { node, reason, .. }) => {
                Some(ShortCause { node: Some(node), words: reason.clone() })
            }
            _ => None,
        }
    }

    fn short_problem<'a>(&self, problem: &'a Problem) -> Option<ShortCause<'a>> {
        let node = problem.node.as_deref();
        let is_fenced = self.fencing.iter().any(|it| Some(&*it.node) == node && it.fenced_by.is_some());
        let words = match (&problem.reason, &problem.detail) {
            (Reason::NodeOffline, _) if is_fenced => format!("{} was fenced", node?),
            (Reason::NodeUnclean, Some(failure)) => format!("fencing failed: {failure}"),
            (Reason::LinkDown { .. }, _) => problem.summary().english,
            (_, None) if problem.resource.is_none() => problem.summary().english,
            (_, detail) => {
                // The detail of a failed operation also names the operation and the node.
                let detail = detail.as_ref()?;
                let is_meant = |it: &&Failure| Some(&*it.node) == node && detail.ends_with(&it.reason);
                self.failures.iter().rfind(is_meant).map_or(detail, |it| &it.reason).clone()
            }
        };
        Some(ShortCause { node, words })
    }

    /// The names, and in English the verb that agrees with them. The Spanish sentences need none.
    pub(super) fn with_verb(&self, names: &[impl AsRef<str>], singular: &str, plural: &str) -> Text {
        let list = name_services(names.iter().map(AsRef::as_ref), |id| self.places.get(id));
        let verb = if names.len() == 1 { singular } else { plural };
        text!("{list} {verb}", "{list:#}")
    }

    /// The fault with which it began, and which may have been repaired since.
    #[must_use]
    pub fn first_fault(&self) -> Text {
        self.split().or(self.cause.as_ref().map(explained)).unwrap_or_else(|| self.trigger.describe())
    }

    fn brief_cause(&self) -> Text {
        if !self.is_open() {
            return self.first_fault();
        }

        let causes = self.present_causes().into_iter().take(NAMED_MAX);
        causes.reduce(|list, next| text!("{list}; {next}", "{list:#}; {next:#}")).unwrap_or_default()
    }

    /// What was left to repair when it ended.
    fn aftermath(&self) -> Option<Text> {
        if self.is_open() {
            return None;
        }
        if !self.absent_nodes.is_empty() {
            let absent = self.with_verb(&self.absent_nodes, "has", "have");
            return Some(text!("{absent} not rejoined", "{absent:#} aún fuera del clúster"));
        }

        // A failed start bans its node until a cleanup, although the service has recovered elsewhere.
        let Failure { resource, operation, node, .. } =
            self.failed_recovery().filter(|_| !self.is_cleaned_up)?;
        self.places.get(resource).filter(|it| !it.nodes.contains(node))?;
        Some(text!(
            "{operation} of {resource} failed on {node}",
            "la operación {operation} de {resource} falló en {node}"
        ))
    }
}
