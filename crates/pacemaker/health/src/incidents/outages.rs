//! Measures outages. The health says whether a service works, and the events since the previous health say since when.
//!
//! The keeper sends this state to the other nodes, so that its successor continues the measurement.

use std::collections::BTreeMap;

use base::FenceAction;
use event_log::decision::{Decision, Verb};
use event_log::history::{Interval, OPEN, Outage};
use event_log::{Active, Entry, Event};
use serde::{Deserialize, Serialize};

use crate::{Health, Level, Origin, Problem, Reason};

/// The first failed attempt of a check is dated by its node's clock, and is not believed if it is older than this.
const CHECK_AGE_MAX_MS: i64 = 120_000;
/// A monitor that begins within this time after maintenance is taken for the first one.
const FIRST_MONITOR_MS: i64 = 5_000;
/// The most services whose state is sent to the other nodes.
const SHARED_MAX: usize = 1_000;

/// What is known about an ongoing outage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Evidence {
    /// The service has failed, has been stopped, or has needed a start.
    #[default]
    Certain,
    /// It may have kept running on its node, which was lost or is being probed again.
    #[serde(alias = "no-quorum")]
    Presumed,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct Service {
    /// The nodes that serve its clients.
    nodes: Vec<String>,
    /// Its first start, or the end of its last outage.
    up_since_ms: i64,
    outage: Option<Outage>,
    evidence: Evidence,
    /// This address is still in place, but the instance of that clone on its node has failed.
    awaits: Option<String>,
    /// More than a check has shown the ongoing outage.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_confirmed: bool,
    /// It has been seen to work without a problem.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_served: bool,
    /// Its last period of maintenance.
    #[serde(skip_serializing_if = "Option::is_none")]
    maintenance: Option<Interval>,
}

/// What a keeper passes on to its successor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checkpoint(BTreeMap<String, Service>);

impl Checkpoint {
    /// Whether a decision fences a node, or concerns a service that is still down.
    pub fn is_under_way(&self, decision: &Decision) -> bool {
        let is_down = |id: &String| self.0.get(id).is_some_and(|it| it.outage.is_some());
        decision.actions.iter().any(|it| it.verb == Verb::Fence || is_down(&it.subject))
    }
}

#[derive(Debug, Default)]
pub(super) struct Outages {
    services: BTreeMap<String, Service>,
    /// Those that have ended since the previous health.
    ended: Vec<Outage>,
    /// The services that have just been found failed after maintenance, with the time for which they were not monitored.
    failed_unmonitored: Vec<(String, Interval)>,
    /// The nodes that have started nothing since they joined, with that time.
    newcomers: BTreeMap<String, i64>,
    /// When the checkpoint arrived. It includes the earlier events.
    restored_ms: Option<i64>,
}

impl Outages {
    pub fn checkpoint(&self) -> Checkpoint {
        Checkpoint(self.services.iter().take(SHARED_MAX).map(|(id, it)| (id.clone(), it.clone())).collect())
    }

    /// The clock of the checkpoint's author is `behind_ms` behind.
    pub fn restore(checkpoint: Checkpoint, behind_ms: i64, now_ms: i64) -> Outages {
        let mut outages = Outages { services: checkpoint.0, ..Outages::default() };
        outages.shift(behind_ms);
        outages.restored_ms = Some(now_ms);
        outages
    }

    /// Continues an outage that another keeper has recorded.
    pub fn resume(&mut self, outage: &Outage) {
        let service = || Service { outage: Some(outage.clone()), ..Service::default() };
        self.services.entry(outage.resource.clone()).or_insert_with(service);
    }

    /// Those that have just ended, and then the ongoing one.
    pub fn of<'a>(&'a self, id: &'a str) -> impl Iterator<Item = &'a Outage> {
        let ongoing = self.services.get(id).and_then(|it| it.outage.as_ref());
        self.ended.iter().filter(move |it| it.resource == id).chain(ongoing)
    }

    pub fn all(&self) -> impl Iterator<Item = &Outage> {
        self.ended.iter().chain(self.services.values().filter_map(|it| it.outage.as_ref()))
    }

    /// Those that may be side effects of a failure. A service that was disabled or was found running has had none.
    pub fn interruptions(&self) -> impl Iterator<Item = &Outage> {
        self.all().filter(|it| it.is_ongoing() || (it.to_node.is_some() && !it.is_unobserved))
    }

    pub fn has_served(&self, id: &str) -> bool {
        self.services.get(id).is_some_and(|it| it.has_served)
    }

    pub fn failed_unmonitored(&self) -> &[(String, Interval)] {
        &self.failed_unmonitored
    }

    pub fn shift(&mut self, by_ms: i64) {
        self.restored_ms = self.restored_ms.map(|ms| ms.saturating_add(by_ms));
        for joined_ms in self.newcomers.values_mut() {
            *joined_ms = joined_ms.saturating_add(by_ms);
        }
        for service in self.services.values_mut() {
            service.up_since_ms = service.up_since_ms.saturating_add(by_ms);
            if let Some(period) = &mut service.maintenance {
                period.from_ms = period.from_ms.saturating_add(by_ms);
                if period.to_ms != OPEN {
                    period.to_ms = period.to_ms.saturating_add(by_ms);
                }
            }
            if let Some(outage) = &mut service.outage {
                outage.time.from_ms = outage.time.from_ms.saturating_add(by_ms);
            }
        }
    }

    pub fn update(&mut self, health: &Health, events: &[Entry], now_ms: i64) {
        self.ended.clear();
        self.failed_unmonitored.clear();
        for (id, _) in health.primitives.iter().filter(|(_, it)| it.is_service) {
            self.services.entry(id.clone()).or_default();
        }

        let restored_ms = self.restored_ms.take();
        for entry in events.iter().filter(|it| Some(it.at_ms) >= restored_ms) {
            self.replay(health, entry);
        }

        let mut troubles: BTreeMap<&str, &Problem> = BTreeMap::new();
        for problem in health.problems.iter().rev().filter(|it| it.level > Level::Degraded) {
            troubles.extend(problem.resource.as_deref().map(|id| (id, problem)));
        }
        for id in self.services.keys().cloned().collect::<Vec<_>>() {
            let trouble = troubles.get(&*id).or_else(|| troubles.get(health.first_address(&id)?));
            self.correct(health, &id, trouble.copied(), now_ms);
            self.note_kept_address(health, &id);
        }
        self.services.retain(|id, _| health.primitives.get(id).is_some_and(|it| it.is_service));
    }

    /// Applies what the health says of a service.
    fn correct(&mut self, health: &Health, id: &str, trouble: Option<&Problem>, now_ms: i64) {
        let nodes = health.primitives.get(id).map(|it| it.place.nodes.clone()).unwrap_or_default();
        let Some(service) = self.services.get_mut(id) else { return };
        let before = std::mem::replace(&mut service.nodes, nodes.clone());
        service.has_served |= trouble.is_none() && !nodes.is_empty();

        let is_unmonitored = trouble.is_some_and(|it| it.reason == Reason::Unmonitored);
        match service.maintenance.as_mut().filter(|it| it.to_ms == OPEN) {
            Some(period) if !is_unmonitored => period.to_ms = now_ms,
            None if is_unmonitored => service.maintenance = Some(Interval { from_ms: now_ms, to_ms: OPEN }),
            _ => {}
        }

        service.awaits.take_if(|clone| !nodes.iter().any(|node| lacks_instance(health, clone, node)));
        if service.awaits.is_some() {
            service.nodes.clear();
            return;
        }

        // After a split, one copy is stopped while the node that has rejoined keeps serving.
        let has_brought_it = |node: &String, outage: &Outage| {
            *node != outage.from_node && self.newcomers.get(node).is_some_and(|ms| *ms <= outage.time.from_ms)
        };
        service.outage.take_if(|outage| nodes.iter().any(|node| has_brought_it(node, outage)));

        if let Some(outage) = &mut service.outage {
            outage.is_unobserved |= is_out_of_sight(health, id);
        }

        match (nodes.first(), trouble) {
            (Some(node), _) => {
                if let Some(outage) = service
                    .outage
                    .as_mut()
                    .filter(|it| service.evidence == Evidence::Presumed && nodes.contains(&it.from_node))
                {
                    outage.is_unobserved = true;
                }
                self.end(id, Some(node), now_ms);
            }
            (None, None) => self.end(id, None, now_ms),
            // A node whose Pacemaker has crashed keeps serving until it is lost or fenced.
            (None, Some(problem)) if problem.reason == Reason::Unconfirmed && !problem.has_cause() => {
                if service.outage.is_none() {
                    service.nodes.extend(problem.node.clone());
                }
            }
            // The first start of a service ends no outage.
            (None, Some(problem)) if problem.origin != Origin::Fault && before.is_empty() => {}
            (None, Some(problem)) => {
                let node = before.first().or(problem.node.as_ref()).map_or("", String::as_str);
                let evidence =
                    if problem.origin == Origin::Fault { Evidence::Certain } else { Evidence::Presumed };
                self.begin(health, id, node, began_ms(problem, now_ms), evidence);
            }
        }
    }

    /// Marks an outage for which the only evidence is a check that fails on all nodes.
    fn note_kept_address(&mut self, health: &Health, id: &str) {
        let Some(Service { outage: Some(outage), is_confirmed, .. }) = self.services.get_mut(id) else {
            return;
        };
        *is_confirmed |= health.shared_problems_of(id).any(|it| {
            it.origin == Origin::Fault
                && matches!(it.reason, Reason::NotRunning | Reason::Unconfirmed | Reason::Pinned)
        });

        let is_kept = health.primitives.get(id).is_some_and(|it| it.place.is_kept);
        outage.is_address_kept = (outage.is_address_kept || is_kept) && !*is_confirmed;
    }

    fn replay(&mut self, health: &Health, entry: &Entry) {
        let at_ms = entry.at_ms;
        match &entry.event {
            Event::Operation { resource, operation, node, took_ms, failure, active, .. } => {
                let id = health.relations.service_of(resource);
                if let Some(active) = active {
                    self.learn(health, id, active);
                }

                let last_step = if is_promotable(health, id) { "promote" } else { "start" };
                if let Some(service) = self.services.get_mut(id) {
                    service.awaits = None;
                    if operation == last_step {
                        service.evidence = Evidence::Certain;
                    }
                }

                if matches!(operation.as_str(), "start" | "promote" | "migrate_from")
                    && self.services.contains_key(id)
                {
                    self.newcomers.remove(node);
                }
                if operation == "monitor" && failure.is_some() {
                    self.note_failed_monitor(id, at_ms.saturating_sub_unsigned(*took_ms));
                }

                match (operation.as_str(), failure) {
                    ("stop" | "demote", _) => {
                        self.leave(health, id, node, at_ms.saturating_sub_unsigned(*took_ms))
                    }
                    ("monitor", Some(_)) if ignores_failure(health, id) => {}
                    ("monitor" | "asyncmon" | "start" | "promote", Some(_)) => {
                        self.leave(health, id, node, at_ms);
                        self.interrupt_addresses(health, id, node, at_ms);
                        self.note_undetected(health, id, entry);
                    }
                    (done, None) if done == last_step || done == "migrate_from" => {
                        self.arrive(health, id, node, at_ms);
                        self.restore_addresses(health, id, node, at_ms);
                    }
                    _ => {}
                }
            }
            Event::Joined { node } => {
                self.newcomers.insert(node.clone(), at_ms);
            }
            Event::Lost { node, noticed_after_ms, resources } => {
                for (id, active) in resources {
                    self.learn(health, health.relations.service_of(id), active);
                }
                self.lose(health, node, at_ms.saturating_sub_unsigned(noticed_after_ms.unwrap_or(0)));
            }
            Event::Fenced { node, action, failure: None, .. }
                if FenceAction::parse(action) != Some(FenceAction::On) =>
            {
                self.lose(health, node, at_ms);
            }
            Event::Decided(decision) => {
                for check in
                    decision.problems.iter().filter(|it| it.is_failed_check() && it.level == Level::Down)
                {
                    if let (Some(id), Some(node)) = (&check.resource, &check.node) {
                        self.leave(health, id, node, began_ms(check, at_ms));
                        self.backdate(id, node, began_ms(check, at_ms));
                    }
                }
            }
            _ => {}
        }
    }

    /// The outages that begin with a failed monitor may have begun at any time since the previous one.
    fn note_undetected(&mut self, health: &Health, failed: &str, entry: &Entry) {
        let Some(limit_ms) = entry.event.since_last_monitor_ms() else { return };
        if self.failed_unmonitored.iter().any(|(id, _)| id == failed) {
            return;
        }

        for id in health.relations.addresses_of(failed).map(String::as_str).chain([failed]) {
            if let Some(Service { outage: Some(outage), up_since_ms, .. }) = self.services.get_mut(id)
                && outage.time.from_ms == entry.at_ms
            {
                outage.undetected_ms = limit_ms.min(entry.at_ms.abs_diff(*up_since_ms));
            }
        }
    }

    /// If the first monitor after maintenance fails, the service may have been down for all of that time.
    fn note_failed_monitor(&mut self, id: &str, began_ms: i64) {
        let Some(period) = self.services.get_mut(id).and_then(|it| it.maintenance.take()) else { return };
        if (period.from_ms..period.to_ms.saturating_add(FIRST_MONITOR_MS)).contains(&began_ms) {
            self.failed_unmonitored.push((id.into(), Interval { to_ms: began_ms, ..period }));
        }
    }

    /// A keeper without a checkpoint has not seen where a service ran before the failure.
    fn learn(&mut self, health: &Health, id: &str, active: &Active) {
        if let Some(service) =
            self.services.get_mut(id).filter(|it| it.nodes.is_empty() && it.outage.is_none())
        {
            service.nodes.clone_from(if is_promotable(health, id) {
                &active.promoted
            } else {
                &active.nodes
            });
        }
    }

    /// The clients of an address reach only the instance on its node, however many others are running.
    fn interrupt_addresses(&mut self, health: &Health, clone: &str, node: &str, at_ms: i64) {
        for id in health.relations.addresses_of(clone) {
            if let Some(address) = self.services.get_mut(id).filter(|it| it.nodes == [node]) {
                address.awaits = Some(clone.into());
                self.leave(health, id, node, at_ms);
            }
        }
    }

    fn restore_addresses(&mut self, health: &Health, clone: &str, node: &str, at_ms: i64) {
        for id in health.relations.addresses_of(clone) {
            let Some(address) = self.services.get_mut(id) else { continue };
            let is_there = address.outage.as_ref().is_some_and(|it| it.from_node == node);
            if is_there && address.awaits.take_if(|it| it == clone).is_some() {
                self.arrive(health, id, node, at_ms);
            }
        }
    }

    fn lose(&mut self, health: &Health, node: &str, at_ms: i64) {
        let hit = self.services.iter().filter(|(_, it)| it.nodes.iter().any(|own| own == node));
        for id in hit.map(|(id, _)| id.clone()).collect::<Vec<_>>() {
            self.leave(health, &id, node, at_ms);
            self.services.entry(id).and_modify(|it| it.evidence = Evidence::Presumed);
        }
    }

    fn leave(&mut self, health: &Health, id: &str, node: &str, at_ms: i64) {
        let Some(service) = self.services.get_mut(id) else { return };
        let Some(index) = service.nodes.iter().position(|own| own == node) else { return };
        service.nodes.remove(index);
        if service.nodes.is_empty() {
            self.begin(health, id, node, at_ms, Evidence::Certain);
        }
    }

    fn arrive(&mut self, health: &Health, id: &str, node: &str, at_ms: i64) {
        // An address is announced at the end of its start, and serves from then on despite a warning of the network.
        let is_usable = health.failed_check(id, node).is_none_or(crate::checks::is_warning);
        let Some(service) = self.services.get_mut(id).filter(|_| is_usable) else { return };

        // A new keeper cannot tell from one start where else the service runs. A failure or the health will say so.
        if service.nodes.is_empty() && service.outage.is_none() {
            service.up_since_ms = at_ms;
            return;
        }

        if !service.nodes.iter().any(|own| own == node) {
            service.nodes.push(node.into());
        }
        self.end(id, Some(node), at_ms);
    }

    fn begin(&mut self, health: &Health, id: &str, node: &str, at_ms: i64, evidence: Evidence) {
        let Some(service) = self.services.get_mut(id).filter(|it| it.outage.is_none()) else { return };
        service.evidence = evidence;
        service.is_confirmed = false;
        service.outage = Some(Outage {
            resource: id.into(),
            from_node: node.into(),
            to_node: None,
            time: Interval { from_ms: at_ms.max(service.up_since_ms), to_ms: OPEN },
            is_promotion: is_promotable(health, id),
            is_unobserved: is_out_of_sight(health, id),
            undetected_ms: 0,
            is_address_kept: false,
        });

        // The services of a guest node end with their virtual machine, without a stop of their own.
        if let Some(guest) = health.relations.guest_node_of(id) {
            self.lose(health, guest, at_ms);
        }
    }

    /// A monitor may report a failure while a check is still counting its failed attempts.
    fn backdate(&mut self, id: &str, node: &str, at_ms: i64) {
        let Some(service) = self.services.get_mut(id) else { return };
        if let Some(outage) = service.outage.as_mut().filter(|it| it.from_node == node) {
            outage.time.from_ms = outage.time.from_ms.min(at_ms.max(service.up_since_ms));
            outage.undetected_ms = 0;
        }
    }

    fn end(&mut self, id: &str, node: Option<&str>, at_ms: i64) {
        let Some(service) = self.services.get_mut(id) else { return };
        let Some(mut outage) = service.outage.take() else { return };
        outage.to_node = node.map(str::to_string);
        outage.time.to_ms =
            if outage.is_unobserved { outage.time.from_ms } else { at_ms.max(outage.time.from_ms) };
        service.up_since_ms = at_ms;
        self.ended.push(outage);
    }
}

fn lacks_instance(health: &Health, clone: &str, node: &String) -> bool {
    health.services.get(clone) > Some(&Level::Ok)
        && health.primitives.get(clone).is_some_and(|it| !it.place.nodes.contains(node))
}

/// A node without contact measures no downtime.
fn is_out_of_sight(health: &Health, id: &str) -> bool {
    health.primitives.get(id).is_some_and(|it| it.place.may_run_elsewhere)
}

fn is_promotable(health: &Health, id: &str) -> bool {
    health.primitives.get(id).is_some_and(|it| it.is_promotable)
}

fn ignores_failure(health: &Health, id: &str) -> bool {
    let mut problems = health.problems.iter().chain(&health.accepted);
    problems.any(|it| it.reason == Reason::FailureIgnored && it.resource.as_deref() == Some(id))
}

fn began_ms(problem: &Problem, noticed_ms: i64) -> i64 {
    match problem.reason {
        Reason::CheckFailed { since_ms: Some(ms) }
            if (0..CHECK_AGE_MAX_MS).contains(&noticed_ms.saturating_sub(ms)) =>
        {
            ms
        }
        _ => noticed_ms,
    }
}
