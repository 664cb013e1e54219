//! A fencing operation as all nodes track it: the request, the query replies and the result.

use base::FenceAction;
use pacemaker_wire::fencing::Offer;

use crate::candidate::{Allowance, Candidate, terms};
use crate::message::options;
use crate::outcome::Outcome;
use crate::parameters::{is_fencing, is_unfencing};
use crate::requester::Requester;
use crate::route::Route;

/// The state of an operation. The values are part of the wire protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    Query = 0,
    Exec = 1,
    Done = 2,
    /// Merged into an identical operation, whose result it shares.
    Duplicate = 3,
    Failed = 4,
}

impl State {
    pub fn read(number: i32) -> State {
        match number {
            0 => State::Query,
            1 => State::Exec,
            2 => State::Done,
            3 => State::Duplicate,
            _ => State::Failed,
        }
    }

    pub fn is_over(self) -> bool {
        matches!(self, State::Done | State::Failed)
    }
}

/// A reboot with several devices switches all off, then all on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Requested,
    Off,
    On,
}

/// A fencing operation.
#[derive(Debug, Clone)]
pub struct Operation {
    pub id: String,
    pub action: String,
    pub target: String,
    pub state: State,
    pub phase: Phase,
    /// The node that executed it, or the source of a manual confirmation.
    pub delegate: Option<String>,
    /// The coordinating node.
    pub originator: String,
    pub client: String,
    pub client_name: String,
    pub client_node: Option<String>,
    pub requester: Requester,
    /// Request attributes to echo in the client's reply.
    pub request: Vec<(&'static str, String)>,
    pub call_id: i32,
    pub options: u32,
    pub base_timeout_s: i64,
    pub total_timeout_s: i64,
    /// The client's requested delay; -1 disables all delays.
    pub delay_s: i64,
    /// When this node received the request or its query; 0 if it has missed them.
    pub created_ms: u64,
    /// The incarnation of the target at the request, if the coordinator knows it.
    pub incarnation: Option<u64>,
    /// Completion time, in seconds and nanoseconds since the epoch.
    pub completed: (i64, u32),
    /// Monotonic completion time in ms, if known.
    pub ended_ms: Option<u64>,
    pub outcome: Outcome,
    /// Whether this node coordinates it.
    pub is_ours: bool,
    /// Whether clients have been notified of its result.
    pub is_told: bool,
    /// The target received the notification of its own fencing, so it was still running.
    pub is_survived: bool,
    pub route: Route,
    /// Devices required for unfencing.
    pub required: Vec<String>,
    /// The nodes that have offered devices, the preferred one first.
    pub answers: Vec<Candidate>,
    pub replies: usize,
    pub replies_expected: usize,
    /// The node that is currently executing it.
    pub worker: Option<String>,
    /// The target is expected to self-fence, so no result will be reported.
    pub awaits_watchdog: bool,
    pub duplicates: Vec<String>,
    /// For a duplicate, the node that left while it coordinated the original.
    pub lost_coordinator: Option<String>,
}

impl Operation {
    /// The originally requested action, before any remapping.
    pub fn requested_action(&self) -> &str {
        if self.phase == Phase::Requested { &self.action } else { FenceAction::Reboot.as_str() }
    }

    pub fn uses_levels(&self) -> bool {
        self.options & options::LEVELS != 0
    }

    /// The device that is in use, and what to do if it is too slow.
    pub fn in_use(&self) -> Option<String> {
        let host = self.worker.as_ref()?;
        let offered = self.answers.iter().find(|answer| answer.host == *host);
        let device = self.route.device().or_else(|| offered?.devices.keys().next())?;
        let action = &self.action;
        Some(format!(
            "{device} on {host} timed out; to increase the timeout: pcs stonith update {device} \
             pcmk_{action}_timeout=…"
        ))
    }

    /// Changes the phase of a reboot, and with it the action. Returns a line for the log if the phase is new.
    pub fn enter_phase(&mut self, phase: Phase) -> Option<String> {
        let target = &self.target;
        let client = &self.client_name;
        let (action, text) = match phase {
            _ if phase == self.phase => return None,
            Phase::Off => {
                (FenceAction::Off, format!("Remapping multiple-device reboot targeting {target} to 'off'"))
            }
            Phase::On => (
                FenceAction::On,
                format!("Remapped 'off' targeting {target} complete, remapping to 'on' for {client}"),
            ),
            Phase::Requested => {
                (FenceAction::Reboot, format!("Undoing remap of reboot targeting {target} for {client}"))
            }
        };
        self.phase = phase;
        self.action = action.to_string();
        Some(text)
    }

    pub fn short_id(&self) -> &str {
        self.id.get(..8).unwrap_or(&self.id)
    }

    pub fn who(&self) -> String {
        format!("{}@{}", self.client_name, self.originator)
    }

    /// Records a node's reply to the query. A node with more devices has more chances to succeed, so it is preferred.
    pub fn record_offers(&mut self, host: &str, offers: Vec<Offer>) {
        self.replies += 1;
        for offer in &offers {
            let unfences = terms(offer, Phase::On).is_required
                || (is_unfencing(self.requested_action()) && offer.terms.is_required);
            if unfences && !self.required.contains(&offer.device) {
                self.required.push(offer.device.clone());
            }
        }

        if !offers.is_empty() {
            let candidate = Candidate::new(host, offers);
            let rank = self.answers.partition_point(|other| other.devices.len() >= candidate.devices.len());
            self.answers.insert(rank, candidate);
        }
    }

    /// A peer's entry for a device, if it is still usable.
    pub fn offer<'a>(&self, answer: &'a Candidate, device: &str) -> Option<&'a Offer> {
        answer
            .open_offer(device, self.phase)
            .filter(|offer| !is_unfencing(&self.action) || offer.can_switch_on())
    }

    /// Whether a required device has yet to unfence the target. No other device can substitute: turning on a power switch
    /// does not restore disk access.
    pub fn lacks_unfencing(&self) -> bool {
        let is_offered = |id: &String| self.answers.iter().any(|answer| self.offer(answer, id).is_some());
        is_unfencing(self.requested_action()) && self.required.iter().any(is_offered)
    }

    /// Without a topology, a peer that succeeds has used all of its devices that are required for unfencing.
    pub fn host_succeeded(&mut self, host: &str) {
        if let Some(answer) = self.answers.iter().find(|answer| answer.host == host) {
            self.required.retain(|id| !answer.devices.contains_key(id));
        }
    }

    /// Notes the start of an attempt, which uses up the executor's offer.
    pub fn assign(&mut self, executor: String) {
        for answer in self.answers.iter_mut().filter(|answer| answer.host == executor) {
            answer.note_order(self.phase, self.route.device());
        }
        self.state = State::Exec;
        self.worker = Some(executor);
        // Otherwise the timeout of this attempt would count as an expired watchdog.
        self.awaits_watchdog = false;
    }

    /// Whether an answer to the query can advance the operation: nobody has been asked to act yet, or all who were have failed.
    pub fn awaits_answers(&self) -> bool {
        self.state == State::Query
            || self.state == State::Exec && self.worker.is_none() && !self.awaits_watchdog
    }

    /// The time that a node gets for one device, or for all that it has offered.
    pub fn allowance(&self, host: &str, device: Option<&str>) -> Allowance {
        let or_base = |seconds: i64| if seconds > 0 { seconds } else { self.base_timeout_s };
        let mut allowance = Allowance { agent_s: self.base_timeout_s, total_s: 0 };
        let candidate = self.answers.iter().find(|answer| answer.host == host);
        for (id, offer) in candidate.iter().flat_map(|candidate| &candidate.devices) {
            let terms = terms(offer, self.phase);
            match device {
                Some(wanted) if wanted == id => allowance.agent_s = or_base(terms.timeout_s),
                None if candidate.and_then(|it| it.open_offer(id, self.phase)).is_some() => {}
                _ => continue,
            }
            allowance.total_s += or_base(terms.timeout_s);
            if self.delay_s >= 0 {
                allowance.total_s +=
                    if terms.delay_max_s > 0 { terms.delay_max_s } else { terms.delay_base_s };
            }
        }
        allowance.total_s = or_base(allowance.total_s);
        allowance
    }

    /// Total timeout of these devices, each on the first peer that offers it.
    pub fn levels_timeout_s<'a>(&self, devices: impl Iterator<Item = &'a str>) -> i64 {
        let of = |device: &str| {
            let answer = self.answers.iter().find(|answer| self.offer(answer, device).is_some())?;
            Some(self.allowance(&answer.host, Some(device)).total_s)
        };
        devices.filter_map(of).fold(0, i64::saturating_add)
    }

    /// Whether the two operations are equivalent and can share a result.
    pub fn does_the_same_as(&self, other: &Operation) -> bool {
        matches!(self.state, State::Query | State::Exec)
            && self.target.eq_ignore_ascii_case(&other.target)
            && self.requested_action() == other.action
            // A self-fencing node may be down before it can report the result.
            && !self.target.eq_ignore_ascii_case(&self.originator)
    }

    pub fn isolates(&self) -> bool {
        is_fencing(&self.action)
    }
}
