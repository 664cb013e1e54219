//! An incident in the four parts that every screen and message shows.

use base::{Text, text};
use event_log::health::{Origin, Problem, Reason};
use event_log::incident::{Failure, Trigger, Wait};
use event_log::one_line;

use super::Account;
use crate::{Describe, NAMED_MAX, Services, block, problem};

const SUBJECT_CHARS_MAX: usize = 80;
/// The beginning of a cause is of no use in a subject unless this much of it fits.
const CUT_CAUSE_CHARS_MIN: usize = 40;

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

fn explained(problem: &Problem) -> Text {
    problem.explanation.as_ref().map_or_else(|| problem.describe(), Text::from)
}

/// What is known about a cause in few words: its node, and what an agent or a check has reported there.
struct ShortCause {
    node: Option<String>,
    words: String,
}

fn without_quorum(lost: &[String]) -> ShortCause {
    ShortCause { node: None, words: format!("no quorum without {}", lost.join(", ")) }
}

impl Account<'_> {
    #[must_use]
    pub fn brief(&self, now_ms: i64) -> Brief {
        let mut place = self.location();
        if let Some(aftermath) = self.aftermath() {
            place = text!("{place}; {aftermath}", "{place:#}; {aftermath:#}");
        }
        Brief {
            impact: self.impact(now_ms),
            cause: self.brief_cause(),
            place,
            next: self.next_steps().into_iter().next(),
        }
    }

    /// The impact and the cause in one line.
    #[must_use]
    pub fn headline(&self, now_ms: i64) -> String {
        let began_twice = self.cause.as_ref().is_some_and(|it| matches!(it.reason, Reason::RunsTwice { .. }));
        let line = if self.is_titled_by_fault(now_ms) {
            self.brief_cause().english
        } else if began_twice && !self.is_open() && !self.is_split && !self.duplicates.is_empty() {
            self.impact(now_ms).english
        } else if self.is_titled_by_downtime(now_ms) {
            format!("{}: {}", self.impact(now_ms), self.cause_of_downtime())
        } else {
            format!("{}: {}", self.impact(now_ms), self.brief_cause())
        };
        one_line(&line)
    }

    /// Whether its impact is the title of its first block, with which its causes begin.
    fn is_titled_by_fault(&self, now_ms: i64) -> bool {
        self.measured_impact(now_ms).is_none()
            && self.own_blocks().first().is_some_and(block::has_fault_as_title)
    }

    /// The headline as the subject of a message. `outage` names all that is down in the cluster, and replaces this incident's own
    /// impact.
    #[must_use]
    pub fn subject(&self, label: &str, outage: Option<&str>, now_ms: i64) -> String {
        if let Some(outage) = outage {
            let headline = format!("{outage}: {}", self.brief_cause());
            return self.fit(label, outage, &headline, self.short_cause(now_ms));
        }

        let mut cause = self.short_cause(now_ms);
        if self.is_titled_by_downtime(now_ms) {
            cause = self.short_cause_of_downtime();
        } else if let Some(cause) = cause.as_mut().filter(|_| self.is_titled_by_fault(now_ms)) {
            cause.node = None;
        }
        self.fit(label, &self.impact(now_ms).english, &self.headline(now_ms), cause)
    }

    /// The subject of an outage without any cause.
    pub(crate) fn bare_subject(&self, label: &str, outage: &str) -> String {
        self.fit(label, outage, outage, None)
    }

    /// The subject that tells a target of critical alerts that only a warning remains.
    pub(crate) fn all_clear(&self, label: &str, now_ms: i64) -> String {
        let impact = self.past_outage(now_ms).english;
        let headline = format!("{impact}: {}", self.cause_of_downtime());
        self.fit(label, &impact, &headline, self.short_cause_of_downtime())
    }

    /// If the headline is too long for a subject, this takes the impact with the most complete form of the cause that fits.
    fn fit(&self, label: &str, impact: &str, headline: &str, cause: Option<ShortCause>) -> String {
        let impact = one_line(&format!("{label}: {impact}"));
        let mut forms = vec![one_line(&format!("{label}: {headline}"))];
        if let Some(ShortCause { node, words }) = cause {
            forms.extend(node.map(|node| one_line(&format!("{impact} ({node}: {words})"))));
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

    fn short_cause(&self, now_ms: i64) -> Option<ShortCause> {
        if let Trigger::NodeLost { nodes, quorum_lost: true } = &self.trigger
            && (!self.is_open() || self.waits.contains(&Wait::Quorum))
        {
            return Some(without_quorum(nodes));
        }

        let blocks = self.own_blocks();
        let mut causes = blocks.iter().filter(|it| !it.is_changing).flat_map(|it| &it.causes);
        let quoted =
            causes.find_map(|it| Some(ShortCause { node: it.node.clone(), words: it.words.clone()? }));
        if quoted.is_some() || self.is_titled_by_fault(now_ms) {
            return quoted;
        }

        let mut lasting = self.problems.iter().filter(|it| it.origin != Origin::Transition).peekable();
        let has_lasting = lasting.peek().is_some();
        if let Some(problem) = lasting.find(|it| it.resource.is_none() && !it.is_possible_split()) {
            return self.short_problem(problem);
        }
        if let Some(Failure { node, reason, .. }) = self.unresolved_failure() {
            return Some(ShortCause { node: Some(node.clone()), words: reason.clone() });
        }

        // The first fault may have been repaired, while a problem without a short form lasts.
        self.short_first_fault().filter(|_| !has_lasting)
    }

    fn cause_of_downtime(&self) -> Text {
        // Its explanation is that of the present, and may name a later fault.
        self.lasting_cause_of_outage().map_or_else(|| self.first_fault(), Problem::describe)
    }

    fn short_cause_of_downtime(&self) -> Option<ShortCause> {
        let Some(problem) = self.lasting_cause_of_outage() else { return self.short_first_fault() };
        self.short_problem(problem)
    }

    fn short_first_fault(&self) -> Option<ShortCause> {
        match (&self.cause, &self.trigger) {
            (_, Trigger::NodeLost { nodes, quorum_lost: true }) => Some(without_quorum(nodes)),
            (Some(cause), _) => self.short_problem(cause),
            (None, Trigger::OperationFailed { node, reason, .. }) => {
                Some(ShortCause { node: Some(node.clone()), words: reason.clone() })
            }
            _ => None,
        }
    }

    fn short_problem(&self, problem: &Problem) -> Option<ShortCause> {
        if problem.resource.is_some() {
            let node = problem.node.clone().filter(|_| problem.is_failed_check());
            return Some(ShortCause { node, words: problem::detail(problem)?.english });
        }

        let fenced =
            self.fencing.iter().find(|it| Some(&it.node) == problem.node.as_ref() && it.fenced_by.is_some());
        let words = match fenced {
            Some(fencing) if problem.reason == Reason::NodeOffline => format!("{} was fenced", fencing.node),
            _ => problem::summary(problem).english,
        };
        Some(ShortCause { node: None, words })
    }

    /// The names, and in English the verb that agrees with them. The Spanish sentences need none.
    pub(super) fn with_verb(&self, names: &[impl AsRef<str>], singular: &str, plural: &str) -> Text {
        let list = Services::new(names.iter().map(AsRef::as_ref), |id| self.places.get(id)).describe();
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
