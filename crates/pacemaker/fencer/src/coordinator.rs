//! Coordinates a fencing operation: queries all nodes, chooses one for each device, and falls back to the next node or level
//! on failure.

use std::collections::VecDeque;

use base::OpStatus;
use xml::Element;

use crate::completion::MANUAL_DELEGATE;
use crate::core::{Fencer, Level, Now, Output};
use crate::device::WATCHDOG;
use crate::message::{command, copied, delay_s, named, number, options, owned, set, with_attr};
use crate::operation::{Operation, Phase, State};
use crate::outcome::Outcome;
use crate::request::Sender;
use crate::timer::Timer;

/// Adds a safety margin to a device timeout.
fn with_reserve_s(seconds: i64) -> i64 {
    seconds.saturating_mul(12) / 10
}

fn after_s(now: Now, seconds: i64) -> u64 {
    now.ms.saturating_add(u64::try_from(seconds).unwrap_or(0).saturating_mul(1000))
}

impl Fencer {
    pub(crate) fn new_operation(
        &mut self,
        now: Now,
        request: Element<'_>,
        part: Element<'_>,
        target: &str,
    ) -> Operation {
        // A node that coordinates a relayed request acts in its own name.
        let is_relayed = request.attr("st_op") == Some("st_relay");
        let own_name = format!("pacemaker-fenced.{}", self.config.pid);
        let client_name = owned(request, "st_clientname").filter(|_| !is_relayed).unwrap_or(own_name);
        Operation {
            id: String::new(),
            action: owned(part, "st_device_action").unwrap_or_default(),
            target: target.to_string(),
            state: State::Query,
            phase: Phase::Requested,
            delegate: owned(part, "st_delegate"),
            originator: owned(part, "st_origin").unwrap_or_default(),
            client: owned(request, "st_clientid").or_else(|| owned(part, "st_clientid")).unwrap_or_default(),
            client_name,
            client_node: owned(request, "st_clientnode"),
            request: copied(request),
            call_id: number(request, "st_callid").unwrap_or(0),
            options: crate::message::call_options(request) & !options::NODE_ID,
            base_timeout_s: number(request, "st_timeout").unwrap_or(0).clamp(0, i64::from(i32::MAX)),
            total_timeout_s: 0,
            delay_s: delay_s(request),
            created_ms: now.ms,
            completed: (0, 0),
            ended_ms: None,
            outcome: Outcome::new(OpStatus::Pending, 0, None),
            is_ours: false,
            is_told: false,
            is_survived: false,
            level: 0,
            level_devices: Vec::new(),
            devices: VecDeque::new(),
            required: Vec::new(),
            answers: Vec::new(),
            replies: 0,
            replies_expected: self.members.len(),
            worker: None,
            awaits_watchdog: false,
            duplicates: Vec::new(),
        }
    }

    /// Records the operation behind a peer's query, so that its result can be tracked.
    pub(crate) fn note_query(&mut self, now: Now, sender: &Sender, query: Element<'_>) {
        let part = with_attr(query, "st_target");
        let id = with_attr(query, "st_remote_op").and_then(|part| owned(part, "st_remote_op"));
        let (Some(_), Some(part), Some(id)) = (sender.peer(), part, id) else { return };
        if !self.operations.contains_key(&id) {
            self.record(now, id, query, part);
        }
    }

    /// Records an operation coordinated by another node.
    pub(crate) fn record(&mut self, now: Now, id: String, message: Element<'_>, part: Element<'_>) {
        let Some(target) = owned(part, "st_target") else { return };
        let mut op = self.new_operation(now, message, part, &target);
        op.id = id;
        self.merge(&mut op);
        self.operations.insert(op.id.clone(), op);
        self.trim_history();
    }

    /// Merges duplicate requests. A target that rejoined after the first request is fenced again, unless it has left again
    /// in the incarnation that the first request ends.
    fn merge(&mut self, op: &mut Operation) {
        let same = self.operations.values().find(|other| {
            // A client that repeats its request without a new reason does not trust the first one.
            let has_reason = !other.client_name.eq_ignore_ascii_case(&op.client_name)
                || self.has_come_since(&op.target, other.created_ms);
            other.does_the_same_as(op)
                && has_reason
                && self.is_member(&other.originator)
                && !self.is_back_since(&op.target, other.created_ms)
        });
        let Some(other) = same.map(|other| other.id.clone()) else { return };
        let Some(other) = self.operations.get_mut(&other) else { return };
        other.duplicates.push(op.id.clone());
        op.state = State::Duplicate;
        let total_s = other.total_timeout_s.max(with_reserve_s(other.base_timeout_s));
        let text = format!(
            "Merging fencing action '{}' targeting {} originating from client {} with identical request from {} | \
             original={} duplicate={} total_timeout={total_s}s",
            op.action,
            op.target,
            op.client_name,
            other.who(),
            other.short_id(),
            op.short_id()
        );
        self.log(Level::Notice, text);
        self.report_timeout(op, total_s);
    }

    /// Starts an operation that this node coordinates.
    pub(crate) fn start_operation(
        &mut self,
        now: Now,
        message: Element<'_>,
        part: Element<'_>,
        target: &str,
    ) {
        let mut op = self.new_operation(now, message, part, target);
        op.id = self.dice.uuid();
        op.originator = self.config.name.clone();
        op.is_ours = true;
        let id = op.id.clone();
        self.merge(&mut op);
        if op.state == State::Duplicate {
            self.operations.insert(id, op);
            return;
        }
        self.notify("st_notify_history", &Outcome::success(), None);
        self.next_level(&mut op, true);
        let text = format!(
            "Requesting peer fencing ({}) targeting {target} | id={} base_timeout={}s",
            op.action,
            op.short_id(),
            op.base_timeout_s
        );
        self.log(Level::Notice, text);
        let mut query = command("st_query", op.call_id, op.options);
        let root = query.root();
        let timeout = op.base_timeout_s.to_string();
        let relayed = message.attr("st_remote_op").filter(|_| message.attr("st_op") == Some("st_relay"));
        let values = [
            ("st_remote_op", Some(op.id.as_str())),
            ("st_target", Some(target)),
            ("st_device_action", Some(op.requested_action())),
            ("st_origin", Some(&op.originator)),
            ("st_clientid", Some(&op.client)),
            ("st_clientname", Some(&op.client_name)),
            ("st_timeout", Some(&timeout)),
            ("st_remote_op_relay", relayed),
        ];
        set(&mut query, root, &values);
        self.send(None, query);
        self.timers.set(Timer::Query(id.clone()), after_s(now, with_reserve_s(op.base_timeout_s)));
        self.operations.insert(id, op);
        self.trim_history();
    }

    /// Accepts a manual confirmation that a node is down, and broadcasts it.
    pub(crate) fn confirm_manually(
        &mut self,
        now: Now,
        message: Element<'_>,
        part: Element<'_>,
        target: &str,
    ) {
        let mut op = self.new_operation(now, message, part, target);
        op.id = self.dice.uuid();
        (op.originator, op.is_ours) = (self.config.name.clone(), true);
        op.delegate = Some(MANUAL_DELEGATE.into());
        self.end(&mut op, Outcome::success());
        self.operations.insert(op.id.clone(), op);
    }

    /// Returns a predicate that matches a node's permanent attributes by name and value.
    fn attributes_of(&self, node: &str) -> impl Fn(&str, &str) -> bool {
        let all = self.settings.attributes.get(node);
        move |name, value| all.is_some_and(|all| all.iter().any(|(n, v)| n == name && v == value))
    }

    /// Advances to the target's next fencing level; false if there is none. Without a topology, any device may be used.
    pub(crate) fn next_level(&mut self, op: &mut Operation, is_first: bool) -> bool {
        let Some(levels) = self.topology.of(&op.target, self.attributes_of(&op.target)) else {
            return is_first;
        };
        let next = levels.next(op.level).map(|(level, devices)| (level, devices.to_vec()));
        op.options |= options::LEVELS;
        self.outputs.extend(op.undo_remap().map(|text| Output::Log(Level::Info, text)));
        let Some((level, devices)) = next else {
            let text = format!("All fencing options targeting {} for {} failed", op.target, op.who());
            self.log(Level::Info, text);
            return false;
        };
        if level > 1 {
            op.delay_s = op.delay_s.min(0);
        }
        (op.level, op.level_devices) = (level, devices.clone());
        op.devices = devices.into();
        if op.devices.len() > 1 && op.action == "reboot" {
            let text = format!("Remapping multiple-device reboot targeting {} to 'off'", op.target);
            self.log(Level::Info, text);
            (op.phase, op.action) = (Phase::Off, "off".into());
        }
        true
    }

    /// Handles a peer's query reply.
    pub(crate) fn handle_offer(&mut self, now: Now, host: &str, message: Element<'_>) {
        let id = with_attr(message, "st_remote_op").and_then(|part| part.attr("st_remote_op"));
        let (Some(id), Some(list)) = (id, with_attr(message, "st-available-devices")) else { return };
        let members = self.members.len();
        let Some(op) = self.operations.get_mut(id).filter(|op| op.is_ours && !op.state.is_over()) else {
            return;
        };
        op.replies += 1;
        let before = op.answers.len();
        op.add_answer(host, list);
        let has_all = op.replies >= op.replies_expected.min(members);
        let text = format!(
            "Query result {} of {} from {host} for {}/{} ({} devices)",
            op.replies,
            op.replies_expected.min(members),
            op.target,
            op.action,
            list.attr("st-available-devices").unwrap_or("0")
        );
        let is_target = host.eq_ignore_ascii_case(&op.target);
        let answer =
            op.answers.iter().find(|answer| answer.host == host).filter(|_| op.answers.len() > before);
        let is_verified = answer.is_some_and(|answer| answer.devices.values().any(|offer| offer.is_verified));
        let is_asking = op.awaits_answers();
        // Unfencing waits for all replies, because the last one may list a required device.
        let has_enough = op.action != "on"
            && if op.uses_levels() { self.has_all_devices(id) } else { is_verified && !is_target };
        let goes_on = is_asking && (has_all || has_enough);
        self.log(Level::Info, text);
        if goes_on {
            self.pursue(now, id);
        }
    }

    /// Whether each device of the target's levels was offered by some other node.
    fn has_all_devices(&self, id: &str) -> bool {
        let Some(op) = self.operations.get(id) else { return false };
        let levels = self.topology.of(&op.target, self.attributes_of(&op.target));
        levels.is_some_and(|levels| {
            levels.all_devices().all(|device| {
                let others =
                    op.answers.iter().filter(|a| !op.isolates() || !a.host.eq_ignore_ascii_case(&op.target));
                others.into_iter().any(|answer| op.offer(answer, device).is_some())
            })
        })
    }

    /// Advances an operation that this node coordinates.
    pub(crate) fn pursue(&mut self, now: Now, id: &str) {
        let Some(mut op) = self.operations.remove(id) else { return };
        debug_assert!(op.is_ours, "only the coordinator advances a fencing operation");
        while !op.state.is_over() && self.step(now, &mut op) {}
        self.operations.insert(id.to_string(), op);
    }

    /// Runs one step; returns whether another can follow immediately.
    fn step(&mut self, now: Now, op: &mut Operation) -> bool {
        if self.is_spared(op) {
            let reason = format!("{} rejoined before fencing began", op.target);
            self.end(op, Outcome::error(OpStatus::Cancelled, reason));
            return false;
        }
        if op.phase == Phase::On
            && let Some(device) = op.devices.front().cloned()
            && let Some(reason) = self.stays_off(&device)
        {
            self.log(
                Level::Info,
                format!("Not turning {} back on using {device} because {reason}", op.target),
            );
            return self.device_done(op);
        }
        let mut host = None;
        if !op.uses_levels() {
            host = self.choose_host(op);
        }
        if !self.timers.is_set(&Timer::Total(op.id.clone())) {
            self.start_total(now, op, host.as_deref());
        }
        if op.uses_levels() && !op.devices.is_empty() {
            host = self.choose_host(op);
        }
        match host {
            Some(host) => {
                self.order(now, op, &host);
                false
            }
            None if op.phase == Phase::On => {
                let device = op.devices.front().cloned().unwrap_or_default();
                let text = format!(
                    "Ignoring {device} 'on' failure (no capable peers) targeting {} after successful 'off'",
                    op.target
                );
                self.log(Level::Warning, text);
                self.device_done(op)
            }
            None => {
                self.nobody_can(now, op);
                false
            }
        }
    }

    /// Whether the target rejoined before any device acted on it. As with queued actions ([`Fencer::spare`]), fencing is
    /// requested again if it is still needed.
    pub(crate) fn is_spared(&self, op: &Operation) -> bool {
        let is_untouched =
            op.phase != Phase::On && (!op.uses_levels() || op.devices.len() == op.level_devices.len());
        op.isolates()
            && is_untouched
            && self.is_member(&op.target)
            && self.has_come_since(&op.target, op.created_ms)
    }

    /// Why a device will not power the node back on after a remapped reboot, if it will not.
    fn stays_off(&self, device: &str) -> Option<&'static str> {
        let known = self.devices.get(device);
        if known.and_then(|device| device.parameter("pcmk_reboot_action")) == Some("off") {
            return Some("the device is configured to stay off (pcmk_reboot_action='off')");
        }
        (!known.is_some_and(|device| device.abilities.on)).then_some("the agent doesn't support 'on'")
    }

    fn start_total(&mut self, now: Now, op: &mut Operation, host: Option<&str>) {
        let levels =
            self.topology.of(&op.target, self.attributes_of(&op.target)).filter(|_| op.uses_levels());
        let mut total_s = match (levels, host) {
            (Some(levels), _) => {
                let extra =
                    op.required.iter().filter(|id| !levels.all_devices().any(|known| known == id.as_str()));
                let extra: Vec<&str> = extra.map(String::as_str).filter(|_| op.action == "on").collect();
                op.levels_timeout_s(levels.all_devices().chain(extra))
            }
            (None, Some(host)) => op.host_timeout_s(host),
            (None, None) => 0,
        };
        if total_s <= 0 {
            total_s = op.base_timeout_s;
        }
        if self.is_for_watchdog(op) {
            total_s =
                total_s.max(i64::try_from(self.settings.watchdog_ms.div_ceil(1000)).unwrap_or(i64::MAX));
        }
        op.total_timeout_s = with_reserve_s(total_s.saturating_add(op.delay_s.max(0)));
        self.timers.set(Timer::Total(op.id.clone()), after_s(now, op.total_timeout_s));
        self.report_timeout(op, op.total_timeout_s);
        let text = format!(
            "Total timeout set to {}s for peer's fencing targeting {} for {} | id={}",
            op.total_timeout_s,
            op.target,
            op.client_name,
            op.short_id()
        );
        self.log(Level::Info, text);
    }

    /// Whether the target is known to self-fence by watchdog.
    fn is_for_watchdog(&self, op: &Operation) -> bool {
        op.isolates()
            && self.settings.ends_itself(&op.target)
            && op.devices.front().is_none_or(|device| device == WATCHDOG)
    }

    /// Prefers a peer with a verified device, then any peer, then the target itself.
    fn choose_host(&mut self, op: &mut Operation) -> Option<String> {
        loop {
            let device = op.devices.front().cloned();
            let device = device.as_deref();
            if let Some(host) = op.choose(device, false, true) {
                return Some(host);
            }
            let is_asking = self.timers.is_set(&Timer::Query(op.id.clone()));
            if is_asking && op.replies < op.replies_expected.min(self.members.len()) {
                return None;
            }
            let found = op.choose(device, false, false);
            let found =
                found.or_else(|| (op.phase != Phase::On).then(|| op.choose(device, true, false)).flatten());
            if found.is_some() {
                return found;
            }
            if op.phase == Phase::On || !op.uses_levels() || !self.next_level(op, false) {
                let using = op.devices.front().map_or("any device", String::as_str);
                let text =
                    format!("Couldn't find anyone to fence ({}) {} using {using}", op.action, op.target);
                self.log(Level::Notice, text);
                return None;
            }
        }
    }

    /// Asks a peer to execute the action.
    fn order(&mut self, now: Now, op: &mut Operation, host: &str) {
        // After a failed watchdog level, the timeout of this attempt must not count as self-fencing.
        op.awaits_watchdog = false;
        let device = op.devices.front().cloned().filter(|_| op.uses_levels());
        let (timeout_s, own_s) = match &device {
            Some(device) => {
                (op.device_timeout_s(host, device, false), op.device_timeout_s(host, device, true))
            }
            None => (op.base_timeout_s, op.host_timeout_s(host)),
        };
        let attempt_s = with_reserve_s(op.delay_s.max(0)).saturating_add(with_reserve_s(own_s));
        let using = device.as_ref().map_or(String::new(), |device| format!(" using {device}"));
        let text = format!(
            "Requesting that {host} perform '{}' action targeting {}{using} | for client {} ({attempt_s}s)",
            op.action, op.target, op.client_name
        );
        self.log(Level::Notice, text);
        let mut order = command("st_fence", op.call_id, op.options);
        let root = order.root();
        let (timeout, delay) = (timeout_s.to_string(), op.delay_s.to_string());
        let values = [
            ("st_remote_op", Some(op.id.as_str())),
            ("st_target", Some(&op.target)),
            ("st_device_action", Some(&op.action)),
            ("st_origin", Some(&op.originator)),
            ("st_clientid", Some(&op.client)),
            ("st_clientname", Some(&op.client_name)),
            ("st_timeout", Some(&timeout)),
            ("st_delay", Some(&delay)),
            ("st_device_id", device.as_deref()),
        ];
        set(&mut order, root, &values);
        (op.state, op.worker) = (State::Exec, Some(host.to_string()));
        if let Some(answer) = op.answers.iter_mut().find(|answer| answer.host == host) {
            answer.is_tried = true;
        }
        if !(self.is_for_watchdog(op) && device.as_deref() == Some(WATCHDOG) && self.await_watchdog(now, op))
        {
            self.timers.set(Timer::Attempt(op.id.clone()), after_s(now, attempt_s));
        }
        self.send(Some(host), order);
    }

    fn await_watchdog(&mut self, now: Now, op: &mut Operation) -> bool {
        let wait_ms = self.settings.watchdog_ms;
        let text =
            format!("Waiting {}s for {} to self-fence ({})", wait_ms.div_ceil(1000), op.target, op.action);
        self.log(Level::Notice, text);
        let remote = self.settings.remote_nodes.iter().find(|node| node.eq_ignore_ascii_case(&op.target));
        self.outputs.extend(remote.cloned().map(crate::Output::AwaitsRemoteNode));
        (op.awaits_watchdog, op.state) = (true, State::Exec);
        self.timers.set(Timer::Attempt(op.id.clone()), now.ms.saturating_add(wait_ms));
        true
    }

    fn nobody_can(&mut self, now: Now, op: &mut Operation) {
        if !self.timers.is_set(&Timer::Query(op.id.clone())) {
            let last = op.outcome.reason.as_ref().map_or(String::new(), |reason| format!(": {reason}"));
            let reason = format!("All nodes failed, or are unable, to fence target{last}");
            return self.end(op, Outcome::error(OpStatus::Timeout, reason));
        }
        if op.replies < op.replies_expected.min(self.members.len()) {
            op.worker = None;
            let text =
                format!("Waiting for additional peers capable of fencing ({}) {}", op.action, op.target);
            return self.log(Level::Info, text);
        }
        if self.is_for_watchdog(op) && !op.awaits_watchdog {
            self.await_watchdog(now, op);
            return;
        }
        // A failed attempt is more informative than "no peers left".
        let has_failed =
            op.state == State::Exec && op.outcome.status != OpStatus::Pending && !op.outcome.is_success();
        let outcome = if has_failed {
            op.outcome.clone()
        } else {
            Outcome::error(OpStatus::NoFenceDevice, self.no_device_reason(op))
        };
        self.end(op, outcome);
    }

    /// Why no device can be used against a target, and what to do about it.
    fn no_device_reason(&self, op: &Operation) -> String {
        let target = &op.target;
        let levels = self.topology.of(target, self.attributes_of(target)).filter(|_| op.uses_levels());
        let is_offered = |id: &str| op.answers.iter().any(|answer| answer.devices.contains_key(id));
        let missing = levels.into_iter().flat_map(|levels| levels.all_devices()).filter(|id| !is_offered(id));
        let missing: Vec<&str> = missing.collect();
        if missing.is_empty() {
            let objections: Vec<String> =
                self.devices.values().filter_map(|device| device.objection(target)).collect();
            if !objections.is_empty() {
                return format!("no device can fence {target}: {}", objections.join("; "));
            }
            let count = op.replies;
            return format!(
                "no device on {count} nodes can fence {target}: check pcmk_host_list and pcmk_host_map \
                 with pcs stonith config"
            );
        }
        format!(
            "the fencing levels for {target} refer to {}, which cannot fence it: pcs stonith level config",
            missing.join(", ")
        )
    }

    /// Handles completion of the level's current device; true if another step follows.
    pub(crate) fn device_done(&mut self, op: &mut Operation) -> bool {
        let done = op.devices.pop_front();
        if op.phase == Phase::Requested && op.action == "on" {
            op.required.retain(|id| Some(id) != done.as_ref());
            if op.devices.is_empty() {
                op.devices = op.required.clone().into();
            }
        }
        if op.devices.is_empty() && op.phase == Phase::Off {
            let text = format!(
                "Remapped 'off' targeting {} complete, remapping to 'on' for {}",
                op.target, op.client_name
            );
            self.log(Level::Info, text);
            (op.phase, op.action) = (Phase::On, "on".into());
            // The cluster unfences the node itself when it joins.
            let required = std::mem::take(&mut op.required);
            op.devices = op.level_devices.iter().filter(|id| !required.contains(id)).cloned().collect();
        }
        op.delay_s = op.delay_s.min(0);
        if op.devices.is_empty() {
            self.end(op, Outcome::success());
        }
        !op.devices.is_empty()
    }

    /// Records an unknown operation from a peer's message.
    pub(crate) fn learn_operation(&mut self, now: Now, id: &str, message: Element<'_>) {
        let part = named(message, "st_notify_fence").or_else(|| with_attr(message, "st_target"));
        if let Some(part) = part {
            self.record(now, id.to_string(), part, part);
        }
        // The operation began before we joined. A manual confirmation is the exception: no query precedes it, and it refers
        // to the node's current state.
        if let Some(op) =
            self.operations.get_mut(id).filter(|op| op.delegate.as_deref() != Some(MANUAL_DELEGATE))
        {
            op.created_ms = 0;
        }
    }
}
