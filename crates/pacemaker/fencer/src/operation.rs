//! A fencing operation as all nodes track it: the request, the query replies and the result.

use std::collections::BTreeMap;

use base::FenceAction;
use xml::Element;

use crate::message::{number, options};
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
    Requested = 0,
    Off = 1,
    On = 2,
}

/// A peer's reported properties of one device, for one phase.
#[derive(Debug, Clone, Copy, Default)]
pub struct Terms {
    pub is_used: bool,
    pub is_refused: bool,
    pub timeout_s: Option<i64>,
    pub delay_max_s: i64,
    pub delay_base_s: i64,
}

/// A device that a node can use against the target.
#[derive(Debug, Clone)]
pub struct Offer {
    pub is_verified: bool,
    pub can_switch_on: bool,
    pub terms: [Terms; 3],
}

/// A peer's query reply.
#[derive(Debug, Clone)]
pub struct Answer {
    pub host: String,
    pub devices: BTreeMap<String, Offer>,
    pub is_tried: bool,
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
    pub created_ms: u64,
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
    pub answers: Vec<Answer>,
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

    /// Records a peer's query reply.
    pub fn add_answer(&mut self, host: &str, list: Element<'_>) {
        let mut devices = BTreeMap::new();
        for device in list.children() {
            let Some(id) = device.attr("id") else { continue };
            let flags = number::<u32>(device, "st_device_support_flags");
            let mut offer = Offer {
                is_verified: number::<i32>(device, "st_monitor_verified").is_some_and(|number| number != 0),
                // Fencers before 2.1.5 do not report this flag.
                can_switch_on: flags.is_none_or(|flags| flags & 2 != 0),
                terms: [Terms::default(); 3],
            };
            let requested = self.requested_action().to_string();
            offer.terms[0] = self.terms(device, id, &requested);
            for part in device.children_named("st_device_action") {
                let action = part.attr("id").unwrap_or_default();
                match FenceAction::parse(action) {
                    Some(FenceAction::Off) => offer.terms[1] = self.terms(part, id, action),
                    Some(FenceAction::On) => offer.terms[2] = self.terms(part, id, action),
                    _ => {}
                }
            }
            devices.insert(id.to_string(), offer);
        }
        if !devices.is_empty() {
            let answer = Answer { host: host.to_string(), devices, is_tried: false };
            // Peers with more devices are tried first.
            let place = self.answers.iter().position(|known| known.devices.len() < answer.devices.len());
            self.answers.insert(place.unwrap_or(self.answers.len()), answer);
        }
    }

    fn terms(&mut self, part: Element<'_>, device: &str, action: &str) -> Terms {
        let is_required = number::<i32>(part, "st_required").is_some_and(|number| number != 0);
        if is_unfencing(action) && is_required && !self.required.iter().any(|known| known == device) {
            self.required.push(device.to_string());
        }
        let seconds = |name: &str| number::<i64>(part, name).unwrap_or(0).clamp(0, i64::from(i32::MAX));
        Terms {
            is_used: false,
            is_refused: matches!(part.attr("st_action_disallowed"), Some("true" | "1")),
            timeout_s: Some(seconds("st_action_timeout")).filter(|s| *s > 0),
            delay_max_s: seconds("st_delay_max"),
            delay_base_s: seconds("st_delay_base"),
        }
    }

    /// A peer's entry for a device, if it is still usable.
    pub fn offer<'a>(&self, answer: &'a Answer, device: &str) -> Option<&'a Offer> {
        answer.devices.get(device).filter(|offer| self.is_usable(offer))
    }

    fn is_usable(&self, offer: &Offer) -> bool {
        let terms = &offer.terms[self.phase as usize];
        !terms.is_used && !terms.is_refused && (!is_unfencing(&self.action) || offer.can_switch_on)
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

    /// Notes the start of an attempt, which uses up the executor's offer (FC5.2).
    pub fn assign(&mut self, executor: String) {
        for answer in self.answers.iter_mut().filter(|answer| answer.host == executor) {
            answer.is_tried = true;
            if let Some(offer) = self.route.device().and_then(|device| answer.devices.get_mut(device)) {
                offer.terms[self.phase as usize].is_used = true;
            }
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

    /// Timeout of one device on one peer, with or without its delays.
    pub fn device_timeout_s(&self, host: &str, device: &str, with_delay: bool) -> i64 {
        let answer = self.answers.iter().find(|answer| answer.host == host);
        let Some(offer) = answer.and_then(|answer| answer.devices.get(device)) else {
            return self.base_timeout_s;
        };
        let terms = &offer.terms[self.phase as usize];
        let delay = if terms.delay_max_s > 0 { terms.delay_max_s } else { terms.delay_base_s };
        let delay = if with_delay && self.delay_s >= 0 { delay } else { 0 };
        terms.timeout_s.unwrap_or(self.base_timeout_s).saturating_add(delay)
    }

    /// Total timeout of all devices of one peer, run in sequence.
    pub fn host_timeout_s(&self, host: &str) -> i64 {
        let answer = self.answers.iter().find(|answer| answer.host == host);
        let usable = answer.into_iter().flat_map(|a| &a.devices).filter(|(_, offer)| {
            let terms = &offer.terms[self.phase as usize];
            !terms.is_used && !terms.is_refused
        });
        let total = usable.map(|(device, _)| self.device_timeout_s(host, device, true)).sum::<i64>();
        if total > 0 { total } else { self.base_timeout_s }
    }

    /// Total timeout of these devices, each on the first peer that offers it.
    pub fn levels_timeout_s<'a>(&self, devices: impl Iterator<Item = &'a str>) -> i64 {
        let of = |device: &str| {
            let answer = self.answers.iter().find(|answer| self.offer(answer, device).is_some())?;
            Some(self.device_timeout_s(&answer.host, device, true))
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
