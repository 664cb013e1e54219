//! One node's part in keeping the table of incidents.
//!
//! The keeper, normally the DC, changes the rows as the health changes, and sends them to the others. Whenever the membership
//! changes, the nodes compare their tables and merge them. Any node may deliver a message.
//!
//! Stored times are Unix times, for display. When the clock steps, all times that are still in use move with it.

mod details;
mod grace;
mod keeper;
mod outages;
mod quorum;
mod silences;
mod splits;
#[cfg(test)]
mod tests;
mod unrecorded;

use std::collections::{BTreeSet, VecDeque};

use event_log::health::Report;
use event_log::history::Interval;
use event_log::incident::table::{Row, Table};
use event_log::incident::{Incident, Trigger, Wait};
use event_log::notification::{Attempt, Due, Outbox, Status, Target, Turn};
use event_log::{Entry, Event};
use grace::Timer;
use keeper::{Keeper, Step};
use outages::{Checkpoint, Outages};
use serde::{Deserialize, Serialize};
use silences::Silences;
use splits::{cut_off, dismissed, standing};
use unrecorded::Unrecorded;

use crate::keys::Key;
use crate::{Facts, Health, Origin};

/// Where the daemon publishes its [`Facts`], the current part of its table, and the whole table.
pub const DIRECTORY: &str = "/run/relevo-incidents";
pub const FACTS_FILE: &str = "story.facts.json";
pub const CURRENT_FILE: &str = "story.current.json";
/// It is also kept beside the event log.
pub const TABLE_FILE: &str = "story.incidents.json";

/// How long the tables take to be merged after a node has joined.
const MERGING_MS: u64 = 1_000;
/// How long the election of a DC and its first assessment may take after that.
const REASSESSMENT_MS: u64 = 5_000;
/// A DC that has not offered its table for this long keeps none.
const SILENT_DC_MS: u64 = 5_000;
/// The tables are compared this often, in case a message was dropped.
const COMPARISON_MS: u64 = 300_000;
/// How long the other hosts may take to boot.
const BOOT_MS: u64 = 60_000;
/// Smaller differences between two clocks are not corrected: they may be delays.
const STEP_MIN_MS: u64 = 1_000;
/// The events that wait for the next health, and for how long a node keeps them in case it becomes the keeper.
const EVENTS_MAX: usize = 10_000;
const EVENT_AGE_MAX_MS: i64 = 20_000;
const ROWS_PER_MESSAGE: usize = 10;
const REPORTED_MAX: usize = 100;

#[derive(Debug, Clone, Copy)]
pub struct Now {
    pub monotonic_ms: u64,
    pub wall_ms: i64,
}

/// The nodes on which Pacemaker runs, and their DC.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Partition {
    pub members: BTreeSet<String>,
    pub dc: Option<String>,
}

/// The contents of [`TABLE_FILE`].
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Stored {
    #[serde(flatten)]
    pub table: Table,
    pub timers: Vec<Timer>,
    pub saved_ms: i64,
    /// The host went down while the daemon was running.
    #[serde(skip)]
    pub was_interrupted: bool,
}

/// A message to all other nodes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Update {
    /// The sender's clock.
    now_ms: i64,
    /// Whether the sender is the keeper, or expects to be.
    is_keeper: bool,
    /// The digests of all the sender's rows. They ask for the rows that differ.
    digests: Option<BTreeSet<String>>,
    rows: Vec<Row>,
    /// Only from the keeper.
    shared: Option<(Facts, Vec<Timer>)>,
    checkpoint: Option<Checkpoint>,
    /// See [`Incidents::loss_id`]. It is sent with `shared`.
    loss_id: Option<String>,
}

#[derive(Debug)]
pub enum Output {
    Send(Box<Update>),
    /// Answer with [`Incidents::handle_attempt`].
    Deliver(Box<Due>),
    /// Add it to the event logs of all nodes.
    Announce(Box<Entry>),
    /// Remove this silence from the CIB.
    Unsilence(Key),
}

/// Who keeps a table, and which of them changes it.
#[derive(Debug, Default)]
struct Roles {
    partition: Partition,
    /// The members that have sent an [`Update`], and this node.
    peers: BTreeSet<String>,
    joined_ms: u64,
}

impl Roles {
    /// The keeper, or the node that will be if the DC stays silent.
    fn expected_keeper(&self) -> Option<&String> {
        let dc = self.partition.dc.as_ref()?;
        self.peers.get(dc).or(self.peers.first())
    }

    fn keeper(&self, now_ms: u64) -> Option<&String> {
        let has_waited = now_ms >= self.joined_ms + SILENT_DC_MS;
        self.expected_keeper().filter(|node| has_waited || self.partition.dc.as_ref() == Some(node))
    }

    fn turn(&self, node: &str, now_ms: u64) -> Option<Turn> {
        let keeper = self.keeper(now_ms)?;
        let mut order = std::iter::once(keeper).chain(self.peers.iter().filter(|it| *it != keeper));
        Some(Turn { position: order.position(|it| it == node)?, nodes: self.peers.len() })
    }
}

#[derive(Debug)]
struct Recipient {
    target: Target,
    outbox: Outbox,
    /// The marks of the status in the message that this node is delivering.
    sending: Option<BTreeSet<String>>,
}

#[derive(Debug)]
pub struct Incidents {
    node: String,
    /// Random text from which the ids are derived.
    seed: String,
    now: Now,
    roles: Roles,
    table: Table,
    facts: Facts,
    timers: Vec<Timer>,
    /// What this node has last sent as the keeper.
    shared: Option<(Facts, Vec<Timer>)>,
    checkpoint: Option<Checkpoint>,
    /// The id for the next loss of a node. All members know it, so that the sides of a [split](splits) agree on it.
    loss_id: Option<String>,
    report: Option<Report>,
    keeper: Keeper,
    silences: Silences,
    /// The last assessment, until an event outdates it.
    health: Option<Health>,
    events: VecDeque<Entry>,
    recipients: Vec<Recipient>,
    /// The targets whose last attempt has failed while this partition had no contact, which says nothing about them.
    unreached: BTreeSet<String>,
    /// The time for which this node was stopped, unless another one has kept the table meanwhile.
    gap: Option<Interval>,
    /// See [`Stored::was_interrupted`]; until this node has reported it, or has joined another DC.
    was_interrupted: bool,
    unrecorded: Unrecorded,
    booted_ms: u64,
    comparison_ms: u64,
    has_changed: bool,
    outputs: VecDeque<Output>,
}

impl Incidents {
    #[must_use]
    pub fn new(now: Now, node: String, seed: String, stored: Stored) -> Incidents {
        let unrecorded = if stored.was_interrupted {
            Unrecorded::new(&stored.table, &node)
        } else {
            Unrecorded::default()
        };
        let mut incidents = Incidents {
            roles: Roles { peers: [node.clone()].into(), ..Roles::default() },
            node,
            seed,
            now,
            table: stored.table,
            facts: Facts::default(),
            timers: stored.timers,
            shared: None,
            checkpoint: None,
            loss_id: None,
            report: None,
            keeper: Keeper::default(),
            silences: Silences::default(),
            health: None,
            events: VecDeque::new(),
            recipients: Vec::new(),
            unreached: BTreeSet::new(),
            gap: None,
            was_interrupted: stored.was_interrupted,
            unrecorded,
            booted_ms: now.monotonic_ms + BOOT_MS,
            comparison_ms: now.monotonic_ms + COMPARISON_MS,
            has_changed: true,
            outputs: VecDeque::new(),
        };

        if stored.saved_ms > now.wall_ms {
            incidents.shift(now.wall_ms.saturating_sub(stored.saved_ms));
        } else if stored.saved_ms > 0 {
            incidents.gap = Some(Interval { from_ms: stored.saved_ms, to_ms: now.wall_ms });
        }
        incidents
    }

    #[must_use]
    pub fn table(&self) -> &Table {
        &self.table
    }

    #[must_use]
    pub fn facts(&self) -> &Facts {
        &self.facts
    }

    pub fn facts_mut(&mut self) -> &mut Facts {
        &mut self.facts
    }

    /// Whether this node needs the health.
    #[must_use]
    pub fn is_keeper(&self) -> bool {
        self.roles.keeper(self.now.monotonic_ms) == Some(&self.node)
    }

    /// Whether the table does not follow the health yet, because a node has just joined.
    pub fn is_merging(&self) -> bool {
        self.now.monotonic_ms < self.roles.joined_ms + MERGING_MS
    }

    /// The others merge their tables with this node's. They must do so before it begins to keep the table, or it would not
    /// know the incidents that were opened in its absence.
    fn is_expected_keeper(&self) -> bool {
        self.roles.expected_keeper() == Some(&self.node)
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// What to store, if it has changed.
    pub fn poll_stored(&mut self) -> Option<Stored> {
        let has_changed = std::mem::take(&mut self.has_changed);
        has_changed.then(|| Stored {
            table: self.table.clone(),
            timers: self.long_timers(),
            saved_ms: self.now.wall_ms,
            was_interrupted: false,
        })
    }

    pub fn handle_partition(&mut self, now: Now, partition: Partition) {
        self.set_time(now);
        if partition == self.roles.partition {
            return;
        }

        if !partition.members.is_subset(&self.roles.partition.members) {
            self.roles.joined_ms = now.monotonic_ms;
            for target in std::mem::take(&mut self.unreached) {
                self.has_changed |= self.table.attempts.remove(&target).is_some();
            }
        }
        // It may return with another release.
        for gone in self.roles.partition.members.difference(&partition.members).filter(|it| **it != self.node)
        {
            self.roles.peers.remove(gone);
        }
        self.roles.partition = partition;
        self.health = None;
        self.compare();
    }

    pub fn handle_targets(&mut self, targets: Vec<Target>) {
        let mut before = std::mem::take(&mut self.recipients);
        for target in targets.into_iter().filter(|it| it.is_enabled) {
            self.recipients.push(match before.iter().position(|it| it.target.id == target.id) {
                Some(index) => Recipient { target, ..before.swap_remove(index) },
                None => Recipient { target, outbox: Outbox::default(), sending: None },
            });
        }
        for removed in before {
            self.has_changed |= self.table.attempts.remove(&removed.target.id).is_some();
        }
    }

    /// A test message from this node has reached the target, so its last failure no longer describes it.
    pub fn handle_passed_test(&mut self, target: &str) {
        if self.table.attempts.get(target).is_some_and(|(_, attempt)| attempt.failure.is_some()) {
            self.table.attempts.remove(target);
            self.has_changed = true;
        }
    }

    /// Takes each entry of the event log as it happens.
    pub fn handle_event(&mut self, now: Now, entry: Entry) {
        self.set_time(now);
        let entry = Entry { at_ms: now.wall_ms, ..entry };
        match &entry.event {
            // A DC learns of its own crash from a peer, and may have been elected again before that peer could record it.
            event if entry.is_late && *event != (Event::Crashed { node: self.node.clone() }) => {}
            Event::Health(_) => {}
            Event::Stopped { .. } => self.has_changed = true,
            Event::Notified(attempt) => {
                if let Some(it) = self.recipients.iter_mut().find(|it| it.target.id == attempt.target) {
                    it.outbox.record(&it.target, attempt, now.monotonic_ms);
                }
                self.record_attempt(attempt);
            }
            event => {
                if matches!(event, Event::Stalled { .. }) {
                    // It has missed what has happened since the last checkpoint.
                    if !self.is_keeper() {
                        self.keeper = Keeper::default();
                    }
                    self.roles.joined_ms = now.monotonic_ms;
                    self.compare();
                }
                if !entry.is_late {
                    self.facts.note(&entry);
                }
                self.health = None;
                if self.events.len() >= EVENTS_MAX {
                    self.events.pop_front();
                }
                self.events.push_back(entry);
            }
        }
    }

    fn record_attempt(&mut self, attempt: &Attempt) {
        let row = self.table.rows.iter().rfind(|row| row.incident.id == attempt.incident);
        if attempt.failure.is_some() && row.is_some_and(|row| row.incident.lacks_contact()) {
            self.unreached.insert(attempt.target.clone());
        } else {
            self.unreached.remove(&attempt.target);
        }

        self.table.attempts.insert(attempt.target.clone(), (self.now.wall_ms, attempt.clone()));
        self.has_changed = true;
    }

    /// Takes the health as of the last event; `None` if it is not [reportable](crate::is_reportable).
    pub fn handle_health(&mut self, now: Now, health: Option<Health>) {
        self.health = health;
        self.handle_timeout(now);
    }

    pub fn handle_update(&mut self, now: Now, from: &str, update: Update) {
        self.set_time(now);
        // A node that has just started may have missed this node's digests.
        if self.roles.peers.insert(from.into()) {
            self.compare();
        }

        let behind_ms =
            Some(now.wall_ms.saturating_sub(update.now_ms)).filter(|ms| ms.unsigned_abs() >= STEP_MIN_MS);
        for mut row in update.rows {
            row.shift(behind_ms.unwrap_or(0));
            // If this node becomes the keeper, it must not open another incident for these.
            if update.is_keeper && !self.is_keeper() {
                let last = self
                    .events
                    .iter()
                    .rposition(|it| it.id.as_ref().is_some_and(|id| row.entry_ids.contains(id)));
                self.events.drain(..last.map_or(0, |index| index + 1));
            }
            self.receive(row);
        }

        if let Some((facts, timers)) = update.shared.filter(|_| !self.is_keeper()) {
            self.facts = facts;
            self.loss_id = update.loss_id;
            self.has_changed |= self.timers != timers;
            self.timers = timers;
            self.shift_shared(behind_ms.unwrap_or(0));
            self.gap = None;
        }
        if let Some(checkpoint) = update.checkpoint.filter(|_| !self.is_keeper()) {
            // A decision that has been carried out must not explain the loss that makes this node the keeper.
            self.events.retain(|entry| match &entry.event {
                Event::Decided(decision) => checkpoint.is_under_way(decision),
                _ => true,
            });
            self.keeper =
                Keeper::continuing(Outages::restore(checkpoint, behind_ms.unwrap_or(0), now.wall_ms));
        }

        if let Some(digests) = update.digests.filter(|_| update.is_keeper || self.is_expected_keeper()) {
            let rows: Vec<Row> =
                self.table.rows.iter().filter(|row| !digests.contains(&row.digest())).cloned().collect();
            self.send_rows(&rows);
            self.shared = None;
            self.checkpoint = None;

            // Nobody has answered this node's digests if they arrived during an election.
            let own: BTreeSet<String> = self.table.rows.iter().map(Row::digest).collect();
            if !self.is_expected_keeper() && !digests.is_subset(&own) {
                self.compare();
            }
        }
    }

    /// Takes the incidents of an event log from before the table existed. A row that a peer has sent meanwhile stays.
    pub fn handle_imported(&mut self, imported: Table) {
        for (target, attempt) in imported.attempts {
            self.table.attempts.entry(target).or_insert(attempt);
        }
        for mut row in imported.rows {
            if self.table.row_mut(&row.incident.id).is_none() {
                row.sequence = self.table.next_sequence();
                self.commit(row);
            }
        }
        self.has_changed = true;
    }

    /// Takes the result of an [`Output::Deliver`].
    pub fn handle_attempt(&mut self, now: Now, attempt: Attempt) {
        self.set_time(now);
        let recipient = self.recipients.iter_mut().find(|it| it.target.id == attempt.target);
        let marks = recipient.and_then(|it| it.sending.take()).unwrap_or_default();

        let mut rows = Vec::new();
        for id in std::iter::once(&attempt.incident).chain(&attempt.merged) {
            if let Some(row) = self.table.row_mut(id) {
                let delivery = row.deliveries.entry(attempt.target.clone()).or_default();
                delivery.record(&attempt);
                if attempt.failure.is_none() {
                    delivery.record_marks(&marks);
                }
                rows.push(row.clone());
            }
        }

        rows.extend(self.update_lead(&attempt, &marks));

        // The next node must know of a `Retry-After` before it knows that it is its turn.
        self.outputs.push_back(Output::Announce(Box::new(Entry::new(now.wall_ms, Event::Notified(attempt)))));
        self.send_rows(&rows);
        self.has_changed = true;
    }

    /// A message about any incident has the whole status, so the leading alert need not repeat it. Returns the changed row.
    fn update_lead(&mut self, attempt: &Attempt, marks: &BTreeSet<String>) -> Option<Row> {
        let recipient = self.recipients.iter().find(|it| it.target.id == attempt.target)?;
        let lead = Status::of(&self.table.rows, &recipient.target).lead?;
        if attempt.failure.is_some() || lead == attempt.incident {
            return None;
        }

        let row = self.table.row_mut(&lead)?;
        let delivery = row.deliveries.get_mut(&attempt.target)?;
        delivery.successes = delivery.successes.saturating_add(1);
        delivery.failures = 0;
        delivery.record_marks(marks);
        Some(row.clone())
    }

    /// Call at least twice a second.
    pub fn handle_timeout(&mut self, now: Now) {
        self.set_time(now);
        self.facts.expire(now.wall_ms);
        if now.monotonic_ms >= self.comparison_ms {
            self.compare();
        }
        if self.is_merging() {
            return;
        }

        if self.is_keeper() {
            self.keep();
        } else if self.roles.keeper(now.monotonic_ms).is_some() {
            self.keeper.retire();
            self.silences = Silences::default();
            self.report = None;
            self.was_interrupted = false;
            self.booted_ms = 0;
            self.events.retain(|entry| now.wall_ms.saturating_sub(entry.at_ms) < EVENT_AGE_MAX_MS);
        }
        self.record_lost_deliveries();
        self.deliver();
        self.note_rate_limits();
    }

    fn set_time(&mut self, now: Now) {
        let offset_ms = |it: Now| it.wall_ms.saturating_sub_unsigned(it.monotonic_ms);
        let step_ms = offset_ms(now).saturating_sub(offset_ms(self.now));
        if step_ms.unsigned_abs() >= STEP_MIN_MS {
            self.shift(step_ms);
        }
        self.now = now;
    }

    fn shift(&mut self, by_ms: i64) {
        self.shift_shared(by_ms);
        self.keeper.shift(by_ms);
        for row in &mut self.table.rows {
            row.shift(by_ms);
        }
        for entry in &mut self.events {
            entry.at_ms = entry.at_ms.saturating_add(by_ms);
        }
        self.has_changed = true;
    }

    fn shift_shared(&mut self, by_ms: i64) {
        self.facts.shift(by_ms);
        for timer in &mut self.timers {
            timer.since_ms = timer.since_ms.saturating_add(by_ms);
        }
    }

    fn long_timers(&self) -> Vec<Timer> {
        self.timers.iter().filter(|it| it.is_long()).take(REPORTED_MAX).cloned().collect()
    }

    fn send(&mut self, update: Update) {
        let update = Update { now_ms: self.now.wall_ms, is_keeper: self.is_expected_keeper(), ..update };
        self.outputs.push_back(Output::Send(Box::new(update)));
    }

    fn send_rows(&mut self, rows: &[Row]) {
        for rows in rows.chunks(ROWS_PER_MESSAGE) {
            self.send(Update { rows: rows.to_vec(), ..Update::default() });
        }
    }

    fn compare(&mut self) {
        self.comparison_ms = self.now.monotonic_ms + COMPARISON_MS;
        self.send(Update {
            digests: Some(self.table.rows.iter().map(Row::digest).collect()),
            ..Update::default()
        });
    }

    fn commit(&mut self, mut row: Row) {
        row.revision = (row.revision.0.saturating_add(1), self.node.clone());
        self.send_rows(std::slice::from_ref(&row));
        self.table.merge(row);
        self.has_changed = true;
    }

    /// Takes a row of another node, which may be its side's view of a split.
    fn receive(&mut self, row: Row) {
        self.has_changed = true;
        let known = self.table.row_mut(&row.incident.id).filter(|it| !it.is_converted && !row.is_converted);
        let Some(known) = known.filter(|it| splits::observers(it) != splits::observers(&row)) else {
            return self.table.merge(row);
        };
        // A side may deliver its alert while the rows are being united. Without that record, the alert would never end.
        if splits::observers(known).is_superset(&splits::observers(&row)) {
            return known.add_deliveries(&row);
        }

        let is_united = splits::observers(&row).is_superset(&splits::observers(known));
        let mut united = if is_united { row.clone() } else { splits::unite(known, &row) };
        united.add_deliveries(known);
        let has_late_delivery = united.deliveries != row.deliveries;
        let own = std::mem::replace(known, united.clone());
        for view in [own, row].iter().filter(|it| it.incident.observer != united.incident.observer) {
            self.supersede(view, &united);
        }
        if !is_united {
            self.commit(united);
        } else if has_late_delivery {
            self.send_rows(&[united]);
        }
    }

    /// Drops what else a side has concluded, if it was cut off from the clients too.
    fn supersede(&mut self, view: &Row, united: &Row) {
        if view.incident.observer.as_ref() == Some(&self.node) {
            self.keeper = Keeper::default();
        }
        if standing(view) >= standing(united) {
            return;
        }

        let mut later = self.table.rows.clone();
        later.retain(|row| row.incident.observer == view.incident.observer && row.sequence > view.sequence);
        for row in later.iter().filter(|row| row.incident.is_open() && !row.was_sent()) {
            self.commit(dismissed(row, self.now.wall_ms));
        }
    }

    fn keep(&mut self) {
        if let Some(health) = self.health.take() {
            self.step(&health);
            self.log_faults(&health);
            let ended = self.silences.ended(&health, self.now.monotonic_ms);
            self.outputs.extend(ended.into_iter().map(Output::Unsilence));
            self.facts.forget_recovered(&health);
            self.health = Some(health);

            let checkpoint = Some(self.keeper.checkpoint());
            if checkpoint != self.checkpoint {
                self.checkpoint.clone_from(&checkpoint);
                self.send(Update { checkpoint, ..Update::default() });
            }
        }

        if self.loss_id.is_none() {
            self.loss_id = Some(event_log::short_id(&format!("{} at {}", self.seed, self.now.monotonic_ms)));
            self.shared = None;
        }

        let shared = Some((self.facts.clone(), self.long_timers()));
        if shared != self.shared {
            self.has_changed |= self.shared.as_ref().is_none_or(|(_, timers)| *timers != self.long_timers());
            self.shared.clone_from(&shared);
            self.send(Update { shared, loss_id: self.loss_id.clone(), ..Update::default() });
        }
    }

    fn step(&mut self, health: &Health) {
        if !health.problems.iter().any(|it| it.is_missing_node() || it.origin == Origin::Fault) {
            self.booted_ms = 0;
        }
        for row in cut_off(&self.table, self.now.wall_ms) {
            // What this node has measured meanwhile was no outage for the clients.
            if row.incident.observer.as_ref() == Some(&self.node) {
                self.keeper = Keeper::default();
            }
            self.commit(row);
        }

        let before: Vec<Row> = self.table.rows.iter().filter(|row| row.incident.is_open()).cloned().collect();
        let mut rows = before.clone();
        if let Some(gap) = self.gap.take() {
            for row in rows.iter_mut().filter(|row| row.incident.updated_ms <= gap.from_ms) {
                row.incident.unobserved.insert(0, gap);
            }
        }

        let is_recorded = |id: &String| {
            self.table.rows.iter().any(|row| row.entry_ids.contains(id) || row.incident.id == *id)
        };
        self.events.retain(|entry| !(entry.is_late && entry.id.as_ref().is_none_or(is_recorded)));

        // The first result of a link check tells whether another host has kept serving the addresses.
        let awaits_checks = health.helpers.iter().any(|id| health.is_unsettled(id));
        self.was_interrupted &= !health.is_isolated;

        // Without quorum, or beside a node that keeps no table, the cluster may have been running all along.
        let was_interrupted = health.has_quorum()
            && !awaits_checks
            && std::mem::take(&mut self.was_interrupted)
            && self.roles.partition.members.is_subset(&self.roles.peers);

        // A side without quorum serves nothing, and reports that in an incident of its own.
        let loss_id = self
            .loss_id
            .take_if(|_| self.events.iter().any(keeper::is_loss))
            .filter(|id| health.has_quorum() && self.table.rows.iter().all(|row| row.incident.id != *id));

        let now_ms = self.now.wall_ms;
        let mut sequence = self.table.next_sequence();
        let mut new_row = || {
            sequence += 1;
            let id = event_log::short_id(&format!("{} {sequence}", self.seed));
            let incident =
                Incident { observer: Some(self.node.clone()), ..Incident::new(id, now_ms, Trigger::Unknown) };
            Row { sequence, ..Row::new(incident) }
        };
        let step = Step {
            health,
            events: self.events.drain(..).collect(),
            timers: &mut self.timers,
            new_row: &mut new_row,
            loss_id,
            interrupted_node: was_interrupted.then_some(self.node.as_str()),
            is_booting: self.now.monotonic_ms < self.booted_ms,
            now_ms,
        };
        self.keeper.step(&mut rows, step);

        for (index, mut row) in rows.into_iter().enumerate() {
            // From now on, another node's import of its own log must not replace it.
            row.is_converted = false;
            // A target is told of the incidents that are open while it exists.
            for recipient in &self.recipients {
                row.deliveries.entry(recipient.target.id.clone()).or_default();
            }
            if before.get(index) != Some(&row) {
                if row.incident.is_open() {
                    row.incident.updated_ms = now_ms;
                }
                self.commit(row);
            }
        }
    }

    /// Logs the problems of the open incidents when they change.
    fn log_faults(&mut self, health: &Health) {
        let faults = self.table.rows.iter().flat_map(|row| &row.incident.problems).take(REPORTED_MAX);
        let report = Report {
            faults: faults.cloned().collect(),
            helpers: health.helpers.iter().cloned().collect(),
            ..Report::default()
        };
        if self.report.as_ref() != Some(&report) {
            self.report = Some(report.clone());
            let entry = Entry::new(self.now.wall_ms, Event::Health(report));
            self.outputs.push_back(Output::Announce(Box::new(entry)));
        }
    }

    fn record_lost_deliveries(&mut self) {
        let targets: Vec<&Target> = self.recipients.iter().map(|it| &it.target).collect();
        let rows = self.unrecorded.assume_sent(&mut self.table, &targets);
        self.has_changed |= !rows.is_empty();
        self.send_rows(&rows);
    }

    fn deliver(&mut self) {
        let now_ms = self.now.monotonic_ms;
        let Some(turn) = self.roles.turn(&self.node, now_ms).filter(|_| !self.recipients.is_empty()) else {
            return;
        };
        let mut rows: Vec<&Row> = self.table.rows.iter().collect();
        let mistaken = cut_off(&self.table, self.now.wall_ms);
        rows.retain(|row| mistaken.iter().all(|it| it.incident.id != row.incident.id));
        // The network that has brought a node back has often brought the recipient back too, and a retry must not tell it
        // of a lack of quorum that has just ended.
        if now_ms < self.roles.joined_ms + REASSESSMENT_MS {
            rows.retain(|row| !row.incident.waits.contains(&Wait::Quorum));
        }

        for recipient in self.recipients.iter_mut().filter(|it| it.sending.is_none()) {
            if let Some(due) = recipient.outbox.next(&recipient.target, &rows, turn, now_ms) {
                recipient.sending = Some(due.status.marks());
                self.outputs.push_back(Output::Deliver(Box::new(due)));
            }
        }
    }

    fn note_rate_limits(&mut self) {
        let limited = self.recipients.iter().filter(|it| it.outbox.is_rate_limited());
        let ids: BTreeSet<String> = limited.map(|it| it.target.id.clone()).collect();
        self.has_changed |= ids != self.table.rate_limited;
        self.table.rate_limited = ids;
    }
}
