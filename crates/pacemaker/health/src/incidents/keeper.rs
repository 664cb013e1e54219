//! Opens, updates and ends the rows of the table. One node of each partition does so.
//!
//! An incident is a period. Whatever appears belongs to the newest row that has not settled, and otherwise opens a new one. An
//! outage also opens a new one once the row has been sent, unless it follows from that row's recovery, so that an acknowledged
//! alert cannot swallow it.
//!
//! A row's claims are the keys of what has appeared in it. They only tell when it ends: when the health has had no problem for
//! any of them for a moment. A failure that was recovered between two assessments of the health makes a claim too.

use std::collections::{BTreeMap, BTreeSet};

use base::FenceAction;
use event_log::decision::{Decision, Occasion, Verb};
use event_log::history::{Interval, Outage};
use event_log::incident::table::{Claim, Row, Subject};
use event_log::incident::{Failure, Severity, State, Trigger, Wait};
use event_log::{Entry, Event};

use super::details::{self, Details};
use super::grace::{self, Drain, Judged, Timer};
use super::outages::{Checkpoint, Outages};
use super::quorum;
use crate::{Health, Level, Origin, Problem, Reason};

/// Faults that appear within this time are one incident. It ends before the first message is due.
const TOGETHER_MS: i64 = 1_500;
/// For how long a claim outlasts its problem, and for how long nothing may change until a row has settled.
const QUIET_MS: i64 = 2_000;
/// Beyond this many outages in a row, further ones are added to the last of their resource.
const OUTAGES_MAX: usize = 200;

/// The input of one step.
pub(super) struct Step<'a> {
    pub health: &'a Health,
    /// Those since the previous step.
    pub events: Vec<Entry>,
    pub timers: &'a mut Vec<Timer>,
    pub new_row: &'a mut dyn FnMut() -> Row,
    /// The id for the loss of a node, which the other side of a [split](super::splits) uses too.
    pub loss_id: Option<String>,
    /// This node, if it has just formed the cluster after a power loss or reset.
    pub interrupted_node: Option<&'a str>,
    /// Hosts take different times to boot, so only failures, and outages of services that have worked, open incidents for now.
    pub is_booting: bool,
    pub now_ms: i64,
}

#[derive(Debug, Default)]
pub(super) struct Keeper {
    outages: Outages,
    details: Details,
    drain: Drain,
    /// Since when the claims of each row have had no problem.
    quiet_since_ms: BTreeMap<(String, Claim), i64>,
    /// The rows that have not settled, by id, with the time since which nothing has changed in them.
    unsettled: BTreeMap<String, Option<i64>>,
    /// The row that has just been opened, and when.
    newest: Option<(String, i64)>,
    /// Since when this partition has had no quorum.
    quorum_lost_ms: Option<i64>,
}

impl Keeper {
    pub fn continuing(outages: Outages) -> Keeper {
        Keeper { outages, ..Keeper::default() }
    }

    /// Forgets everything but the measurement, while another node keeps the table.
    pub fn retire(&mut self) {
        *self = Keeper::continuing(std::mem::take(&mut self.outages));
    }

    pub fn checkpoint(&self) -> Checkpoint {
        self.outages.checkpoint()
    }

    pub fn shift(&mut self, by_ms: i64) {
        self.outages.shift(by_ms);
        self.details.shift(by_ms);
        self.drain.last_seen_ms = self.drain.last_seen_ms.map(|ms| ms.saturating_add(by_ms));
        self.quorum_lost_ms = self.quorum_lost_ms.map(|ms| ms.saturating_add(by_ms));
        let calm = self.unsettled.values_mut().flatten();
        for time in
            self.quiet_since_ms.values_mut().chain(calm).chain(self.newest.as_mut().map(|(_, at_ms)| at_ms))
        {
            *time = time.saturating_add(by_ms);
        }
    }

    /// `rows` are the open ones, oldest first.
    pub fn step(&mut self, rows: &mut Vec<Row>, mut step: Step<'_>) {
        let Step { health, now_ms, .. } = step;
        self.newest.take_if(|(_, opened_ms)| now_ms.saturating_sub(*opened_ms) > TOGETHER_MS);

        // Without quorum, the services may be running in another partition.
        if health.has_quorum() {
            for outage in rows.iter().flat_map(|row| &row.incident.outages).filter(|it| it.is_ongoing()) {
                self.outages.resume(outage);
            }
            self.outages.update(health, &step.events, now_ms);
            self.quorum_lost_ms = None;
        } else {
            self.outages = Outages::default();
            self.quorum_lost_ms.get_or_insert_with(|| quorum::last_contact_ms(&step.events, now_ms));
        }

        let is_draining = self.drain.is_at_work(health, now_ms);
        let findings = grace::judge(health, &self.outages, step.timers, is_draining, now_ms);
        let events = std::mem::take(&mut step.events);
        self.claim_interruption(rows, &mut step);
        let mut opener = self.claim_failures(rows, &events, &mut step);
        self.claim_findings(rows, &findings, &mut step);
        self.details.add(&events, now_ms);
        for entry in &events {
            if let Event::Decided(decision) = &entry.event {
                self.claim_overdue_failover(rows, decision, &mut step);
                self.claim_duplicates(rows, decision, &mut step);
                self.claim_recovery(rows, decision, health);
                self.claim_failed_probe(rows, decision, &mut step);
            }
        }
        self.claim_side_effects(rows, health);
        details::share_failed_fencing(rows);

        let claimed: BTreeSet<Claim> = rows.iter().flat_map(|row| row.claims.clone()).collect();
        for row in rows.iter_mut().rev() {
            quorum::record_period(row, self.quorum_lost_ms, now_ms);
            self.record_outages(row, health, &findings, &claimed);
            let is_new = self.is_newest(row);
            self.details.explain(row, health, is_new);
            // The failure itself may belong to an older warning.
            if let Some(trigger) = opener.take()
                && row.incident.trigger == Trigger::Unknown
            {
                row.incident.trigger = trigger;
            }
            self.review(row, &findings, health, &claimed, now_ms);
        }
        self.note_settled(rows, health, now_ms);
        self.link_concurrent_outage(rows);
        self.details.forget_completed(health);
        self.details.forget_returned(&events);
        self.quiet_since_ms.retain(|(id, claim), _| {
            rows.iter().any(|row| row.incident.id == *id && row.claims.contains(claim))
        });
    }

    /// A row has settled once its recovery has ended, and none of its claims has come or gone for a moment.
    fn note_settled(&mut self, rows: &[Row], health: &Health, now_ms: i64) {
        let before = std::mem::take(&mut self.unsettled);
        for row in rows.iter().filter(|row| row.incident.is_open()) {
            let id = &row.incident.id;
            let has_quiet_claim =
                row.claims.iter().any(|it| self.quiet_since_ms.contains_key(&(id.clone(), it.clone())));
            // The operations of a recovery may be those of other resources, such as the stops of its dependents.
            let goes_on = before.contains_key(id) && health.is_busy;
            if self.is_newest(row) || has_quiet_claim || goes_on || is_recovering(row, health) {
                self.unsettled.insert(id.clone(), None);
            } else if let Some(calm_ms) = before.get(id).map(|it| it.unwrap_or(now_ms))
                && now_ms.saturating_sub(calm_ms) < QUIET_MS
            {
                self.unsettled.insert(id.clone(), Some(calm_ms));
            }
        }
    }

    /// An outage during a warning has its own row. The warning refers to it, so that its own downtime does not pass for the total.
    fn link_concurrent_outage(&self, rows: &mut [Row]) {
        for outage in self.outages.interruptions() {
            let claim = outage_claim(&outage.resource);
            let Some(owner) = rows.iter().find(|row| row.claims.contains(&claim)) else { continue };
            let id = owner.incident.id.clone();

            for row in rows.iter_mut().filter(|row| !row.claims.contains(&claim)) {
                if row.incident.outages.is_empty() || has_interrupted(row, &outage.resource) {
                    row.incident.concurrent_outage.get_or_insert_with(|| id.clone());
                }
                if let Some(place) =
                    row.incident.places.get_mut(&outage.resource).filter(|_| outage.is_ongoing())
                {
                    place.separate_outage = Some(id.clone());
                }
            }
        }
    }

    fn is_newest(&self, row: &Row) -> bool {
        self.newest.as_ref().is_some_and(|(id, _)| *id == row.incident.id)
    }

    fn rename_newest(&mut self, rows: &mut [Row], id: String) {
        if let (Some(row), Some((newest, _))) = (rows.last_mut(), &mut self.newest) {
            row.incident.id.clone_from(&id);
            *newest = id;
        }
    }

    /// When all nodes go down together, none is left to record the loss of another or to measure the outage.
    fn claim_interruption(&mut self, rows: &mut Vec<Row>, step: &mut Step<'_>) {
        let Some(node) = step.interrupted_node else { return };
        let claim = Claim::new(Subject::Node(node.into()), Severity::Warning);
        let known: BTreeSet<Claim> = rows.iter().flat_map(|row| row.claims.clone()).collect();
        if known.contains(&claim) {
            return;
        }

        let index = rows.len();
        self.open(rows, claim, None, step.now_ms, step);
        let Some(row) = rows.get_mut(index) else { return };
        row.incident.trigger = Trigger::ClusterInterrupted { node: node.into() };

        let is_hit = |id: &str| {
            step.health.services.get(id) != Some(&Level::Stopped) && !known.contains(&outage_claim(id))
        };
        let services = step.health.primitives.iter().filter(|(id, it)| it.is_service && is_hit(id));
        for (id, service) in services.take(OUTAGES_MAX) {
            row.claims.push(outage_claim(id));
            row.incident.outages.push(Outage {
                resource: id.clone(),
                from_node: String::new(),
                to_node: None,
                time: Interval { from_ms: step.now_ms, to_ms: step.now_ms },
                is_promotion: service.is_promotable,
                is_unobserved: true,
                undetected_ms: 0,
                is_address_kept: false,
            });
        }
    }

    /// Returns the failure that has opened a row, if one has.
    fn claim_failures(
        &mut self,
        rows: &mut Vec<Row>,
        events: &[Entry],
        step: &mut Step<'_>,
    ) -> Option<Trigger> {
        let mut opener = None;
        for entry in events {
            let mut claims = self.claims_of(&entry.event, step.health);
            let is_excused = |it: &Claim| grace::is_excused(step.health, &it.subject);
            let is_fencing = matches!(entry.event, Event::Fenced { .. });
            if !is_fencing && claims.iter().all(is_excused) {
                continue;
            }
            // A node in standby or maintenance is still the cause if a service was lost with it.
            claims.retain(|it| matches!(it.subject, Subject::Node(_)) || !is_excused(it));

            // The short outages of a service that keeps failing are one incident. A long one becomes a finding.
            let is_flapping = |it: &Claim| {
                rows.iter().flat_map(flapping).any(|id| it.subject == Subject::Resource(id.into()))
            };
            let is_repeat = match entry.event {
                Event::Decided(_) => claims.iter().any(is_flapping),
                _ => claims.first().is_some_and(is_flapping),
            };
            if is_repeat {
                continue;
            }

            if matches!(entry.event, Event::Operation { .. }) {
                self.claim_for_retry(rows, &claims);
            }
            for claim in claims {
                if !self.join(rows, &claim, is_fencing) {
                    self.open(rows, claim, None, entry.at_ms, step);
                    opener = self.details.trigger_of(&entry.event);
                    if let Some(id) = step.loss_id.take_if(|_| is_loss(entry)) {
                        self.rename_newest(rows, id);
                    }
                }
            }
        }
        opener
    }

    /// If a service that is down fails again, what its recovery interrupts belongs to its row. In a row of its own, that would be
    /// sent as resolved in the middle of the outage.
    fn claim_for_retry(&self, rows: &mut [Row], claims: &[Claim]) {
        let Some((own, interrupted)) = claims.split_first() else { return };
        let is_new = |claim: &&Claim| !rows.iter().any(|row| row.claims.contains(claim));
        let new = Vec::from_iter(interrupted.iter().filter(is_new).cloned());

        let has_outage = |row: &&mut Row| own.severity == Severity::Critical && row.claims.contains(own);
        if let Some(row) = rows.iter_mut().find(has_outage).filter(|row| self.may_worsen(row)) {
            row.claims.extend(new);
        }
    }

    /// The claims for a failure, which the health may no longer show. That of the failed node or resource is the first.
    fn claims_of(&self, event: &Event, health: &Health) -> Vec<Claim> {
        let of_node = |node: &String| Claim::new(Subject::Node(node.clone()), Severity::Warning);
        match event {
            Event::Fenced { action, .. } if FenceAction::parse(action) == Some(FenceAction::On) => Vec::new(),
            Event::Lost { node, .. } | Event::Fenced { node, failure: None, .. } => {
                let own = self.outages.all().filter(|it| it.from_node == *node);
                // The loss of a node also holds up each move or restart that is under way. Its fencing ends that wait.
                let holds_up = matches!(event, Event::Lost { .. }) && !health.withdrawn_nodes.contains(node);
                let delayed = self.outages.interruptions().filter(|_| holds_up);
                let hit = own.chain(delayed);
                std::iter::once(of_node(node)).chain(hit.map(|it| outage_claim(&it.resource))).collect()
            }
            Event::Crashed { node } | Event::Stalled { node } | Event::Fenced { node, .. } => {
                vec![of_node(node)]
            }
            // Probes routinely fail on nodes that are not meant to run the resource.
            Event::Operation { resource, operation, failure: Some(_), .. } if operation != "probe" => {
                let subject = details::subject_of(health, resource);
                let id = health.relations.service_of(resource);
                let is_down =
                    self.outages.of(id).next().is_some() || health.services.get(id) > Some(&Level::Degraded);
                let own = Claim::new(subject, if is_down { Severity::Critical } else { Severity::Warning });
                let hit = self.outages.interruptions().filter(|it| may_follow(it, id, health));
                std::iter::once(own).chain(hit.map(|it| outage_claim(&it.resource))).collect()
            }
            Event::Decided(decision) if matches!(decision.occasion, Occasion::Attribute { .. }) => {
                self.interrupted(decision, health)
            }
            _ => Vec::new(),
        }
    }

    /// The claims for the services that a decision interrupts.
    fn interrupted(&self, decision: &Decision, health: &Health) -> Vec<Claim> {
        let actions = decision
            .actions
            .iter()
            .filter(|it| !matches!(it.verb, Verb::Start | Verb::Promote | Verb::Fence));
        let is_hit = |id: &&str| {
            let is_about_to_move =
                health.primitives.get(*id).is_some_and(|it| it.is_service && it.is_changing);
            is_about_to_move || self.outages.of(id).next().is_some()
        };
        actions.map(|it| it.subject.as_str()).filter(is_hit).map(outage_claim).collect()
    }

    fn claim_findings(&mut self, rows: &mut Vec<Row>, findings: &[Judged<'_>], step: &mut Step<'_>) {
        // The second copies in a split belong to the loss of the node, which stays one incident.
        for finding in findings {
            let is_loss = |row: &&mut Row| match finding.problem.reason {
                Reason::MayRunTwice => {
                    finding.is_due && matches!(row.incident.trigger, Trigger::NodeLost { .. })
                }
                Reason::PossibleSplit { .. } => row.has(&finding.claim.subject),
                _ => false,
            };
            let is_claimed = rows.iter().any(|row| row.claims.contains(&finding.claim));
            if let Some(row) = rows.iter_mut().rfind(is_loss).filter(|_| !is_claimed) {
                row.claims.push(finding.claim.clone());
            }
        }

        // The state of a service becomes unknown because of its node or its partition.
        let is_consequence = |it: &Judged<'_>| it.problem.reason == Reason::Unconfirmed;
        for finding in findings.iter().filter(|it| it.is_due) {
            let has_failed = finding.claim.severity == Severity::Critical
                && finding.problem.resource.as_ref().is_some_and(|id| self.outages.has_served(id));
            if !self.join(rows, &finding.claim, is_consequence(finding)) && (has_failed || !step.is_booting) {
                self.open(rows, finding.claim.clone(), Some(finding.problem), finding.since_ms, step);
            }
        }
        for finding in findings.iter().filter(|it| it.is_fault && !it.is_due) {
            self.join(rows, &finding.claim, is_consequence(finding));
        }
    }

    /// When maintenance ends, an address leaves a failing node so quickly that no health shows the outage unexcused.
    fn claim_overdue_failover(&mut self, rows: &mut Vec<Row>, decision: &Decision, step: &mut Step<'_>) {
        if decision.epochs.is_none() {
            return;
        }

        let interrupted = self.interrupted(decision, step.health);
        for check in decision.problems.iter().filter(|it| it.is_failed_check()) {
            let claim = Claim::of(check);
            let is_outage = interrupted.contains(&claim) && !grace::is_excused(step.health, &claim.subject);
            if is_outage && !self.join(rows, &claim, false) {
                self.open(rows, claim, Some(check), step.now_ms, step);
            }
        }
    }

    /// Adds what a recovery has found running twice to the incident.
    fn claim_duplicates(&mut self, rows: &mut Vec<Row>, decision: &Decision, step: &mut Step<'_>) {
        let helpers = &step.health.helpers;
        let is_helper = |it: &Problem| it.resource.as_ref().is_some_and(|id| helpers.contains(id));
        for problem in decision.problems.iter().filter(|it| !is_helper(it)) {
            let Reason::RunsTwice { nodes, .. } = &problem.reason else { continue };
            let claim = Claim::of(problem);
            let is_meant = |row: &Row| {
                row.claims.contains(&claim) || nodes.iter().any(|it| row.has(&Subject::Node(it.clone())))
            };
            if !rows.iter().any(is_meant) {
                self.open(rows, claim.clone(), Some(problem), step.now_ms, step);
            }
            let is_known = |row: &Row| row.incident.duplicates.iter().any(|it| it.is_like(problem));
            for row in rows.iter_mut().filter(|row| is_meant(row) && !is_known(row)) {
                row.incident.duplicates.push(problem.clone());
            }

            // The incident lasts until one copy is left, so that its end can name the node.
            let is_claimed = rows.iter().any(|row| row.claims.contains(&claim));
            if let Some(row) =
                rows.iter_mut().rfind(|row| !is_claimed && is_meant(row) && self.may_worsen(row))
            {
                row.claims.push(claim);
            }
        }
    }

    /// Adds what else the recovery from a failure interrupts, such as an unrelated service that makes room.
    fn claim_recovery(&self, rows: &mut [Row], decision: &Decision, health: &Health) {
        if decision.occasion != Occasion::Failure {
            return;
        }

        let mut claims = self.interrupted(decision, health);
        claims.retain(|claim| !rows.iter().any(|row| row.claims.contains(claim)));
        if let Some(row) =
            rows.iter_mut().rfind(|row| self.may_worsen(row) && details::acts_on(row, decision))
        {
            row.claims.extend(claims);
        }
    }

    /// After a probe has failed with an error, the resource may be active twice, so the scheduler also stops its working instance.
    fn claim_failed_probe(&mut self, rows: &mut Vec<Row>, decision: &Decision, step: &mut Step<'_>) {
        if decision.occasion != Occasion::Failure {
            return;
        }

        let is_claimed = |id: &str| {
            let claim = outage_claim(id);
            rows.iter()
                .any(|row| row.claims.contains(&claim) || (self.is_newest(row) && row.has(&claim.subject)))
        };
        let Some(probe) = self.details.harmful_probe(decision, is_claimed) else { return };

        let index = rows.len();
        for claim in self.interrupted(decision, step.health) {
            if !grace::is_excused(step.health, &claim.subject) && !self.join(rows, &claim, false) {
                self.open(rows, claim, None, probe.at_ms, step);
            }
        }

        if let Some(row) = rows.get_mut(index) {
            let Failure { resource, operation, node, reason, .. } = probe.clone();
            row.incident.trigger = Trigger::OperationFailed { resource, operation, node, reason };
            row.incident.failures.push(probe);
        }
    }

    /// Adds the outages that follow from a recovery, in whichever transition they occur.
    fn claim_side_effects(&self, rows: &mut [Row], health: &Health) {
        for outage in self.outages.interruptions() {
            let claim = outage_claim(&outage.resource);
            if grace::is_excused(health, &claim.subject) || rows.iter().any(|row| row.claims.contains(&claim))
            {
                continue;
            }

            let is_cause =
                |it: &Claim| matches!(&it.subject, Subject::Resource(id) if may_follow(outage, id, health));
            let fits =
                |row: &Row| self.is_unsettled(row) && self.may_worsen(row) && row.claims.iter().any(is_cause);
            if let Some(row) = rows.iter_mut().rfind(|row| fits(row)) {
                row.claims.push(claim);
            }
        }
    }

    fn is_unsettled(&self, row: &Row) -> bool {
        self.is_newest(row) || self.unsettled.contains_key(&row.incident.id)
    }

    fn may_worsen(&self, row: &Row) -> bool {
        let is_known_as_warning = row.deliveries.values().any(|it| it.sent == Some(Severity::Warning));
        let is_critical = row.claims.iter().any(|it| it.severity == Severity::Critical);
        self.is_newest(row) || (is_critical && !is_known_as_warning)
    }

    /// Gives a claim to the open row that it belongs to. Returns whether there is one.
    fn join(&mut self, rows: &mut [Row], claim: &Claim, is_consequence: bool) -> bool {
        if let Some(row) = rows.iter().find(|row| row.claims.contains(claim)) {
            self.quiet_since_ms.remove(&(row.incident.id.clone(), claim.clone()));
            return true;
        }

        let takes_outage = |row: &Row| self.may_worsen(row) && (is_consequence || !row.was_sent());
        let fits =
            |row: &Row| self.is_unsettled(row) && (claim.severity == Severity::Warning || takes_outage(row));
        let Some(row) = rows.iter_mut().rfind(|row| fits(row)) else { return false };
        row.claims.push(claim.clone());
        true
    }

    fn open(
        &mut self,
        rows: &mut Vec<Row>,
        claim: Claim,
        cause: Option<&Problem>,
        began_ms: i64,
        step: &mut Step<'_>,
    ) {
        let mut row = (step.new_row)();
        row.claims.push(claim);
        row.incident.cause = cause.cloned();
        row.incident.began_ms = began_ms;
        self.newest = Some((row.incident.id.clone(), step.now_ms));
        rows.push(row);
    }

    /// `claimed` has the claims of all rows.
    fn record_outages(
        &self,
        row: &mut Row,
        health: &Health,
        findings: &[Judged<'_>],
        claimed: &BTreeSet<Claim>,
    ) {
        let is_repaired = !findings.iter().any(|it| it.counts && row.claims.contains(&it.claim));
        let is_about_node = matches!(row.claims.first(), Some(Claim { subject: Subject::Node(_), .. }));

        for outage in self.outages.all() {
            // A DC can be lost just after a move, before it has assessed the health. Its successor then sees both at once.
            if is_about_node && !outage.is_unobserved && outage.time.to_ms < row.incident.began_ms {
                continue;
            }

            let claim = outage_claim(&outage.resource);
            let is_brief = outage.to_node.is_some() && !outage.is_unobserved && !claimed.contains(&claim);
            let is_repeat = flapping(row).any(|id| may_follow(outage, id, health));
            let is_failback = is_repaired && has_interrupted(row, &outage.resource);
            let is_own = row.claims.contains(&claim) || (is_brief && (is_repeat || is_failback));
            let all = &mut row.incident.outages;
            let is_full = all.len() >= OUTAGES_MAX;
            match all.iter_mut().rfind(|it| it.resource == outage.resource) {
                Some(last) if last.is_ongoing() => {
                    if last.from_node == outage.from_node {
                        last.time.from_ms = last.time.from_ms.min(outage.time.from_ms);
                        last.undetected_ms = outage.undetected_ms;
                    }
                    last.time.to_ms = outage.time.to_ms.max(last.time.from_ms);
                    last.to_node.clone_from(&outage.to_node);
                    last.is_unobserved = outage.is_unobserved;
                    last.is_address_kept = outage.is_address_kept;
                }
                Some(last) if is_own && is_full => {
                    let from_ms =
                        outage.time.from_ms.saturating_sub_unsigned(last.downtime_ms(last.time.to_ms));
                    *last = outage.clone();
                    last.time.from_ms = from_ms;
                }
                _ if is_own && !is_full => all.push(outage.clone()),
                _ => {}
            }
        }

        // The periods of several services would overlap, and one is enough to qualify the downtime.
        for (id, period) in self.outages.failed_unmonitored() {
            let is_later = row.incident.unobserved.iter().all(|it| it.to_ms <= period.from_ms);
            if is_later && row.claims.contains(&outage_claim(id)) {
                row.incident.unobserved.push(*period);
            }
        }

        // Another partition has recorded an outage that this one never had.
        for outage in row.incident.outages.iter_mut().filter(|it| it.is_ongoing() && health.has_quorum()) {
            if self.outages.of(&outage.resource).next().is_none() {
                outage.time.to_ms = outage.time.from_ms;
                outage.is_unobserved = true;
            }
        }

        // What was measured after the boot is only the end of the outage, and must not pass for its duration.
        if matches!(row.incident.trigger, Trigger::ClusterInterrupted { .. }) {
            row.incident.outages.retain(|it| it.is_unobserved || it.is_ongoing());
        }
    }

    /// Whether a service of the row is moving, as when it returns to a repaired node. A move that fails or takes too long is
    /// claimed by a new row, which ends the wait.
    fn awaits_failback(&self, row: &Row, health: &Health, claimed: &BTreeSet<Claim>) -> bool {
        self.outages.all().filter(|it| it.is_ongoing()).any(|outage| {
            let id = &outage.resource;
            let is_moving = health.primitives.get(id).is_some_and(|it| it.is_changing && !it.is_excused);
            is_moving && has_interrupted(row, id) && !claimed.contains(&outage_claim(id))
        })
    }

    /// Updates a row's problems, drops the claims that have been quiet, and ends the row with the last of them.
    fn review(
        &mut self,
        row: &mut Row,
        findings: &[Judged<'_>],
        health: &Health,
        claimed: &BTreeSet<Claim>,
        now_ms: i64,
    ) {
        let claims: BTreeSet<Claim> = row.claims.drain(..).collect();
        let own: Vec<_> = findings.iter().filter(|it| it.counts && claims.contains(&it.claim)).collect();
        let mut supported: BTreeSet<Claim> = own.iter().map(|it| it.claim.clone()).collect();

        let is_accepted = |problem: &Problem| health.accepted.iter().any(|it| it.is_like(problem));
        row.incident.is_silenced &= !health.accepted.is_empty();
        // An older silence applies again when an outage has been repaired.
        let was_down = row.incident.problems.iter().any(|it| it.level > Level::Degraded);
        row.incident.is_silenced |= !was_down && row.incident.problems.iter().any(is_accepted);

        // The host that was serving has fallen silent, at a time that this node cannot tell.
        let is_taken_over = |problem: &Problem| {
            let address = problem.resource.as_ref().and_then(|id| health.primitives.get(id));
            problem.reason == Reason::ServedElsewhere && address.is_some_and(|it| !it.place.may_run_elsewhere)
        };
        if row.incident.problems.iter().any(is_taken_over)
            && health.problems.iter().any(Problem::is_missing_node)
        {
            let from_ms = row.incident.updated_ms;
            row.incident.unobserved.push(Interval { from_ms, to_ms: now_ms });
        }

        let mut hidden = std::mem::take(&mut row.incident.problems);
        hidden.retain(|it| is_hidden(it, health) && !supported.contains(&Claim::of(it)));
        supported.extend(hidden.iter().map(Claim::of));
        supported.extend(row.incident.unavailable().map(outage_claim));
        row.incident.problems = own.iter().map(|it| it.problem.clone()).chain(hidden).collect();
        details::summarise(&mut row.incident, health);

        let mut ended_ms = None;
        for claim in claims {
            let key = (row.incident.id.clone(), claim.clone());
            let is_unsettled = matches!(&claim.subject, Subject::Resource(id) if health.is_unsettled(id));
            if supported.contains(&claim) || is_unsettled {
                self.quiet_since_ms.remove(&key);
                row.claims.push(claim);
                continue;
            }

            let since_ms = *self.quiet_since_ms.entry(key).or_insert(now_ms);
            if now_ms.saturating_sub(since_ms) < QUIET_MS {
                row.claims.push(claim);
            } else {
                ended_ms = ended_ms.max(Some(since_ms));
            }
        }

        if row.claims.is_empty() && !self.awaits_failback(row, health, claimed) {
            row.incident.end(State::Resolved, ended_ms.unwrap_or(now_ms));

            let failures = &row.incident.failures;
            let remains = |it: &Failure| health.primitives.get(&it.resource).is_some_and(|it| it.has_failure);
            row.incident.is_cleaned_up = !failures.is_empty() && !failures.iter().any(remains);

            let is_absent = |node: &&String| {
                health
                    .problems
                    .iter()
                    .chain(&health.accepted)
                    .any(|it| it.is_missing_node() && it.node.as_ref() == Some(node))
            };
            let mut nodes = BTreeSet::from_iter(row.incident.fencing.iter().map(|it| &it.node));
            if let Trigger::NodeLost { nodes: lost, .. } = &row.incident.trigger {
                nodes.extend(lost);
            }
            row.incident.absent_nodes = nodes.into_iter().filter(is_absent).cloned().collect();
        }
    }
}

/// Whether this node has just lost contact with another.
pub(super) fn is_loss(entry: &Entry) -> bool {
    !entry.is_late && matches!(entry.event, Event::Lost { .. } | Event::Stalled { .. })
}

/// Whether the cluster is about to start a service of the row, or waits for a fencing or for quorum to do so.
fn is_recovering(row: &Row, health: &Health) -> bool {
    let is_starting = |claim: &Claim| match &claim.subject {
        Subject::Resource(id) if claim.severity == Severity::Critical => {
            health.primitives.get(id).is_some_and(|it| it.is_changing)
        }
        _ => false,
    };
    row.claims.iter().any(is_starting)
        || row.incident.waits.iter().any(|it| matches!(it, Wait::Fencing { .. } | Wait::Quorum))
}

fn has_interrupted(row: &Row, resource: &str) -> bool {
    row.incident.outages.iter().any(|it| it.resource == resource)
}

fn outage_claim(resource: &str) -> Claim {
    Claim::new(Subject::Resource(resource.into()), Severity::Critical)
}

/// Whether the absence of a node or of quorum keeps the health from showing a fault, which must not count as its repair.
fn is_hidden(problem: &Problem, health: &Health) -> bool {
    let is_away = |node: &String| {
        let absence =
            health.problems.iter().find(|it| it.is_missing_node() && it.node.as_ref() == Some(node));
        if health.withdrawn_nodes.contains(node) {
            return absence.is_some_and(|it| it.origin == Origin::Fault);
        }
        absence.is_some() || health.leaving_nodes.contains(node)
    };
    let is_on_absent_node = problem.node.as_ref().is_some_and(is_away);
    match &problem.reason {
        _ if problem.level > Level::Degraded => false,
        Reason::LastVote => !health.has_quorum(),
        Reason::LinkDown { peer, .. } => is_on_absent_node || is_away(peer),
        Reason::CheckFailed { .. }
        | Reason::DiskFull { .. }
        | Reason::MissingInstances { .. }
        | Reason::NodeUnhealthy
        | Reason::NoFailover => is_on_absent_node,
        _ => false,
    }
}

/// Whether the recovery of a resource can cause this outage.
fn may_follow(outage: &Outage, failed: &str, health: &Health) -> bool {
    health.relations.connects(failed, &outage.resource)
        || health.relations.guest_node_of(failed) == Some(&outage.from_node)
}

/// The services of a row that keep failing.
fn flapping(row: &Row) -> impl Iterator<Item = &str> {
    let problems = row.incident.problems.iter().filter(|it| matches!(it.reason, Reason::Flapping { .. }));
    problems.filter_map(|it| it.resource.as_deref())
}
