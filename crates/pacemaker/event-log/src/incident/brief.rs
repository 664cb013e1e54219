//! An incident in the four parts that every screen and message shows.

use base::{Text, text};

use super::{Bound, Failure, Incident, Trigger, Wait};
use crate::health::{Origin, Problem, Reason};
use crate::history::duration;
use crate::one_line;

const SUBJECT_CHARS_MAX: usize = 80;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Brief {
    pub impact: Text,
    pub cause: Text,
    /// Where the services run now, and what is still in the way.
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

/// The names, and in English the verb that agrees with them. The Spanish sentences need none.
pub(super) fn with_verb(names: &[impl AsRef<str>], singular: &str, plural: &str) -> Text {
    let list = Text::list(names);
    let verb = if names.len() == 1 { singular } else { plural };
    text!("{list} {verb}", "{list:#}")
}

fn explained(problem: &Problem) -> Text {
    problem.explanation.as_ref().map_or_else(|| problem.describe(), Text::from)
}

impl Incident {
    #[must_use]
    pub fn brief(&self, now_ms: i64) -> Brief {
        let impact = self.impact(now_ms);
        let mut place = self.place();
        if let Some(obstacle) = self.obstacle().filter(|it| *it != impact) {
            place = text!("{place}; {obstacle}", "{place:#}; {obstacle:#}");
        }
        Brief { impact, cause: self.root_cause(), place, next: self.next_step() }
    }

    /// The impact and the cause in one line.
    #[must_use]
    pub fn headline(&self, now_ms: i64) -> String {
        let impact = self.impact(now_ms).english;
        let cause = self.root_cause().english;
        one_line(&if cause.starts_with(&impact) { cause } else { format!("{impact}: {cause}") })
    }

    /// The headline as the subject of a message. If that is too long, the cause is shortened.
    #[must_use]
    pub fn subject(&self, label: &str, now_ms: i64) -> String {
        let fits = |text: &str| text.chars().count() <= SUBJECT_CHARS_MAX;
        let mut subject = one_line(&format!("{label}: {}", self.headline(now_ms)));
        if let Some(words) = self.short_cause().filter(|_| !fits(&subject)) {
            subject = one_line(&format!("{label}: {} ({words})", self.impact(now_ms)));
        }
        if !fits(&subject) {
            subject = subject.chars().take(SUBJECT_CHARS_MAX - "...".len()).collect::<String>() + "...";
        }
        subject
    }

    /// The node, and what its agent or check has reported.
    fn short_cause(&self) -> Option<String> {
        let (node, words) = match (&self.cause, &self.trigger) {
            _ if self.is_split => return Some("split".into()),
            (Some(cause), _) if matches!(cause.reason, Reason::LinkDown { .. }) => {
                return Some(cause.summary().english);
            }
            (Some(cause), _) => (cause.node.as_ref(), cause.detail.as_ref()?),
            (None, Trigger::OperationFailed { node, reason, .. }) => (Some(node), reason),
            (None, Trigger::NodeLost { nodes, quorum_lost: true }) => {
                return Some(format!("no quorum without {}", nodes.join(", ")));
            }
            _ => return None,
        };
        let unnamed = node.filter(|node| !words.contains(*node));
        Some(unnamed.map_or_else(|| words.clone(), |node| format!("{node}: {words}")))
    }

    fn root_cause(&self) -> Text {
        self.split().or(self.cause.as_ref().map(explained)).unwrap_or_else(|| self.trigger.describe())
    }

    /// The place of the service that matters most, which is one that is down or else an address, and of those beside it.
    fn place(&self) -> Text {
        let Some(main) = self.places.values().min_by_key(|it| (!it.nodes.is_empty(), it.address.is_none()))
        else {
            return text!("no location is recorded", "no consta ninguna ubicación");
        };

        let mut names = Vec::new();
        for (id, place) in self.places.iter().filter(|(_, it)| it.nodes == main.nodes) {
            names.push(place.address.as_ref().map_or_else(|| id.clone(), |ip| format!("{id} ({ip})")));
        }
        if !main.nodes.is_empty() {
            let names = with_verb(&names, "runs", "run");
            let nodes = Text::list(&main.nodes);
            return text!("{names} on {nodes}", "{names:#} en {nodes:#}");
        }

        let names = with_verb(&names, "is", "are");
        let mut ongoing = self.outages.iter().filter(|it| it.is_ongoing()).peekable();
        if ongoing.peek().is_some() && ongoing.all(|it| it.is_address_kept) {
            return text!("{names} kept in place", "{names:#} sin traslado");
        }
        if self.waits.contains(&Wait::Quorum) || main.may_run_elsewhere || self.may_be_split() {
            return text!(
                "{names} not in service in this partition",
                "{names:#} sin servicio en esta partición"
            );
        }
        text!("{names} not in service on any node", "{names:#} sin servicio en ningún nodo")
    }

    /// The most urgent present fault that the cause does not name.
    fn obstacle(&self) -> Option<Text> {
        if !self.is_open() {
            // A failed start bans its node until a cleanup, although the service has recovered elsewhere.
            if let Some(Failure { resource, operation, node, .. }) = self.failed_recovery()
                && self.absent_nodes.is_empty()
                && self.places.get(resource).is_some_and(|it| !it.nodes.contains(node))
            {
                return Some(text!(
                    "{operation} of {resource} failed on {node}",
                    "la operación {operation} de {resource} falló en {node}"
                ));
            }

            let absent = with_verb(&self.absent_nodes, "has", "have");
            return (!self.absent_nodes.is_empty())
                .then(|| text!("{absent} not rejoined", "{absent:#} aún fuera del clúster"));
        }

        let mut unfenced = self.fencing.iter().filter(|it| it.fenced_by.is_none());
        if let Some((node, reason)) = unfenced.find_map(|it| Some((&it.node, it.last_failure.as_ref()?))) {
            return Some(text!("fencing of {node} failed: {reason}", "el fencing de {node} falló: {reason}"));
        }

        let is_news = |it: &&Problem| match (&it.reason, &self.cause) {
            (_, Some(cause)) if explained(it) == explained(cause) => false,
            _ if it.explanation.is_some() => true,
            (Reason::NodeOffline | Reason::NodeUnclean | Reason::NoQuorum | Reason::Unconfirmed, _) => false,
            (Reason::NotRunning | Reason::NoPrimary, _) => it.detail.is_some(),
            _ => it.origin == Origin::Fault,
        };
        self.problems.iter().find(is_news).map(explained).or_else(|| self.waits.first().map(Wait::describe))
    }

    /// The keeper of an earlier release records no remedies.
    pub(super) fn next_step(&self) -> Option<String> {
        let remedy = self.problems.first().and_then(|it| it.remedy.clone());
        let inquiry =
            self.unavailable().next().map_or("relevo status".into(), |id| format!("relevo why {id}"));
        self.is_open().then(|| remedy.unwrap_or(inquiry))
    }
}
