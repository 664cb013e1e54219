//! What an incident means for the clients, as far as the cluster has observed it.

use std::collections::{BTreeMap, BTreeSet};

use base::{Text, text};
use event_log::health::{Level, Problem, Reason};
use event_log::history::{Outage, downtimes_ms, duration};
use event_log::incident::{Bound, State, Trigger, Unserved, Verdict};

use super::{Account, terms};
use crate::problem::{self, found_twice};
use crate::{Describe, Services};

/// Downtimes that differ by less than this are given as one.
const ALIKE_MS: u64 = 500;
/// A service is named apart if it was down for less than half as long as another, and for at least this much less.
const MUCH_LESS_MS: u64 = 10_000;

/// Names what is down now, each service with its verdict; `None` if nothing is.
#[must_use]
pub fn present_outage(unserved: &Unserved) -> Option<Text> {
    let Unserved { verdicts, places, lacks_quorum } = unserved;
    if verdicts.is_empty() {
        return lacks_quorum.then(|| text!("services may be down", "los servicios pueden estar caídos"));
    }

    let with = |wanted: &[Verdict]| {
        let ids =
            Vec::from_iter(verdicts.iter().filter(|(_, it)| wanted.contains(it)).map(|(id, _)| id.as_str()));
        let verb = if ids.len() == 1 { "is" } else { "are" };
        (!ids.is_empty()).then(|| (Services::new(ids, |id| places.get(id)).describe(), verb))
    };

    let mut parts = Vec::new();
    if let Some((names, verb)) = with(&[Verdict::Down]) {
        parts.push(text!("{names} {verb} down", "{names:#} sin servicio"));
    }
    if let Some((names, _)) = with(&[Verdict::Unconfirmed, Verdict::NotKnown]) {
        parts.push(text!("{names} may be down", "{names:#} quizá sin servicio"));
    }
    if let Some((names, _)) = with(&[Verdict::Unverified]) {
        parts.push(text!(
            "the check of {names} fails on all nodes",
            "la comprobación de {names:#} falla en todos los nodos"
        ));
    }
    parts.into_iter().reduce(|list, next| text!("{list}, and {next}", "{list:#}, y {next:#}"))
}

impl Account<'_> {
    pub(super) fn impact(&self, now_ms: i64) -> Text {
        let Some(ending) = self.ending_without_repair() else { return self.observed_impact(now_ms) };
        if !self.has_impact() {
            return ending;
        }

        let observed = self.observed_impact(now_ms);
        text!("{ending}; {observed}", "{ending:#}; {observed:#}")
    }

    fn ending_without_repair(&self) -> Option<Text> {
        if self.is_open() {
            return None;
        }
        if self.is_silenced {
            return Some(text!("silenced, not repaired", "silenciado, sin reparar"));
        }

        let last: BTreeMap<&str, &Outage> =
            self.outages.iter().map(|it| (it.resource.as_str(), it)).collect();
        let is_stopped = |it: &&Outage| it.to_node.is_none() && !it.is_unobserved;
        let stopped = Vec::from_iter(last.into_values().filter(is_stopped).map(|it| &it.resource));
        let names = self.with_verb(&stopped, "was", "were");
        (!stopped.is_empty()).then(|| {
            text!("{names} stopped on purpose, not repaired", "parada intencionada de {names:#}, sin reparar")
        })
    }

    /// What to tell a target of critical alerts when only a warning remains.
    #[must_use]
    pub fn past_outage(&self, now_ms: i64) -> Text {
        let ended = || text!("the outage has ended", "la interrupción ha terminado");
        self.downtime(now_ms).unwrap_or_else(ended)
    }

    /// Without a measurement, it is the title of the status. Nothing is inferred.
    fn observed_impact(&self, now_ms: i64) -> Text {
        let title = || self.own_blocks().first().map(|it| it.title.clone());
        let hidden = || self.problems.first().map(problem::summary);
        self.measured_impact(now_ms).or_else(title).or_else(hidden).unwrap_or_default()
    }

    /// What the incident itself has observed of its services; `None` if the status has more to say.
    pub(super) fn measured_impact(&self, now_ms: i64) -> Option<Text> {
        if let Some(outage) = present_outage(&Unserved::of(&[self])) {
            return Some(outage);
        }
        if self.may_affect_clients() {
            return None;
        }
        if let Some(duplicates) = self.duplicate_impact() {
            return Some(duplicates);
        }

        if let Some(downtime) = self.recent_downtime(now_ms) {
            return Some(downtime);
        }

        if !self.problems.is_empty() {
            None
        } else if self.has_unknown_downtime() {
            Some(text!("the downtime is unknown", "se desconoce la inactividad"))
        } else if let Some(other) = self.concurrent_outage.as_ref().filter(|_| self.is_open()) {
            Some(text!(
                "overtaken by the outage of incident {other}",
                "superado por la interrupción del incidente {other}"
            ))
        } else if self.concurrent_outage.is_some() {
            Some(text!("this fault has ended", "este fallo ha terminado"))
        } else {
            Some(text!("no downtime was observed", "no se observó inactividad"))
        }
    }

    /// Names all resources that have run twice, in one sentence for each set of nodes.
    fn duplicate_impact(&self) -> Option<Text> {
        let mut by_nodes: BTreeMap<&[String], (Vec<&str>, Vec<&str>)> = BTreeMap::new();
        for problem in &self.duplicates {
            if let Reason::RunsTwice { nodes, is_promoted } = &problem.reason {
                let (promoted, active) = by_nodes.entry(nodes).or_default();
                let ids = if *is_promoted { promoted } else { active };
                ids.extend(problem.resource.as_deref());
            }
        }

        let sentences =
            by_nodes.iter().map(|(nodes, (promoted, active))| found_twice(promoted, active, nodes));
        let all = sentences.reduce(|list, next| text!("{list}; {next}", "{list:#}; {next:#}"));
        all.or_else(|| self.duplicates.first().map(problem::summary))
    }

    /// The downtime, unless it is no longer the news: after a later outage, or once its cause has been repaired.
    fn recent_downtime(&self, now_ms: i64) -> Option<Text> {
        let is_outdated = !self.problems.is_empty()
            && (self.concurrent_outage.is_some() || self.lasting_cause_of_outage().is_none());
        self.downtime(now_ms).filter(|_| !is_outdated)
    }

    /// Whether the impact is a downtime that has ended.
    pub(super) fn is_titled_by_downtime(&self, now_ms: i64) -> bool {
        let has_other_impact = present_outage(&Unserved::of(&[self])).is_some()
            || self.may_affect_clients()
            || !self.duplicates.is_empty();
        !has_other_impact && self.recent_downtime(now_ms).is_some()
    }

    /// The problem of a node that the services had to leave. Later faults of other nodes and services did not cause the downtime.
    pub(super) fn lasting_cause_of_outage(&self) -> Option<&Problem> {
        self.problems.iter().find(|problem| {
            let Some(node) = &problem.node else { return false };
            let is_hit = |id: &String| problem.resource.as_ref().is_none_or(|own| own == id);
            let was_lost = matches!(&self.trigger, Trigger::NodeLost { nodes, .. } if nodes.contains(node));
            !problem.is_possible_split()
                && self.outages.iter().any(|it| (was_lost || it.from_node == *node) && is_hit(&it.resource))
        })
    }

    /// Whether a present problem matters more than a downtime that has ended.
    fn may_affect_clients(&self) -> bool {
        let is_contested = self.places.values().any(|it| it.is_contested);
        self.problems.iter().any(|it| {
            let is_flapping = matches!(it.reason, Reason::Flapping { .. });
            it.level > Level::Degraded || it.is_possible_split() || is_flapping || is_contested
        })
    }

    fn has_unknown_downtime(&self) -> bool {
        self.state == State::Unobserved
            || self.was_contested
            || !self.unobserved.is_empty()
            || self.outages.iter().any(|it| it.is_unobserved)
            || matches!(self.trigger, Trigger::ClusterInterrupted { .. })
            || self.has_lacked_quorum()
    }

    fn has_lacked_quorum(&self) -> bool {
        matches!(self.trigger, Trigger::QuorumLost | Trigger::NodeLost { quorum_lost: true, .. })
            || self.cause.as_ref().is_some_and(|it| it.reason == Reason::NoQuorum)
    }

    /// The outages that have been observed, and the time for which a check has failed on all nodes.
    fn downtime(&self, now_ms: i64) -> Option<Text> {
        // Nobody knows which of the two holders the clients have reached.
        let measured = self.measured_downtime(now_ms).filter(|_| !self.was_contested)?;
        if !self.has_lacked_quorum() {
            return Some(measured);
        }

        // The other services may have been down for all that time.
        Some(text!(
            "the downtime without quorum is unknown; {measured}",
            "se desconoce la inactividad sin quórum; {measured:#}"
        ))
    }

    fn measured_downtime(&self, now_ms: i64) -> Option<Text> {
        let observed = self.outages.iter().filter(|it| !it.is_unobserved);
        let (kept, others): (Vec<&Outage>, _) = observed.partition(|it| it.is_address_kept);
        // The service may also have been down while its check was failing everywhere.
        let known_bound = (!kept.is_empty()).then_some(Bound::AtLeast);
        let down = self.longest_downtime(&downtimes_ms(others, now_ms), known_bound);

        let failing_ms = downtimes_ms(kept, now_ms);
        let Some(longest_ms) = failing_ms.values().max() else { return down };
        let names = Text::list(&Vec::from_iter(failing_ms.keys()));
        let time = duration(*longest_ms);
        let failed = text!(
            "the check of {names} failed on all nodes for {time}",
            "la comprobación de {names:#} falló en todos los nodos durante {time}"
        );
        Some(match down {
            Some(down) => text!("{down}, and {failed}", "{down:#}, y {failed:#}"),
            None => failed,
        })
    }

    fn longest_downtime(&self, totals_ms: &BTreeMap<&str, u64>, bound: Option<Bound>) -> Option<Text> {
        let (worst, longest_ms) = totals_ms.iter().max_by_key(|(_, ms)| **ms)?;
        let bound = match bound.unwrap_or_else(|| self.bound(worst)) {
            Bound::Exact if totals_ms.values().any(|ms| longest_ms - ms >= ALIKE_MS) => Bound::AtMost,
            bound => bound,
        };

        let (brief, long): (Vec<&str>, Vec<&str>) = totals_ms.keys().partition(|id| {
            let own_ms = totals_ms[**id];
            own_ms < longest_ms / 2 && longest_ms - own_ms >= MUCH_LESS_MS
        });
        let names = self.with_verb(&long, "was", "were");
        let time = terms::downtime(bound, *longest_ms);
        let longest = text!("{names} down for {time}", "{names:#} sin servicio durante {time:#}");
        if brief.is_empty() {
            return Some(longest);
        }

        let others = Text::list(&brief);
        Some(text!("{longest}, and {others} for less", "{longest:#}, y {others:#} durante menos tiempo"))
    }

    /// The cause, if the sides of a split have reported the incident together.
    pub(super) fn split(&self) -> Option<Text> {
        let nodes = self.observer.iter().chain(&self.other_observers).map(String::as_str);
        let nodes = Vec::from_iter(BTreeSet::from_iter(nodes));
        let nodes = Text { english: nodes.join(" and "), spanish: nodes.join(" y ") };
        self.is_split
            .then(|| text!("the cluster was split between {nodes}", "el clúster se dividió entre {nodes:#}"))
    }
}
