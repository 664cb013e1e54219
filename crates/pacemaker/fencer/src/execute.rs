//! Executes actions on local devices. Each action waits for its device and delay, is retried while time remains, and then
//! moves to the next device or replies.

use std::collections::VecDeque;

use base::OpStatus;
use serde::{Deserialize, Serialize};
use xml::{Document, Element};

use crate::capabilities::{NODE_ID, is_watchdog};
use crate::core::{Fencer, Level, Now, Output, Run};
use crate::delay::DelayRange;
use crate::device::Device;
use crate::message::{call_options, delay_s, number, owned, set, with_attr};
use crate::outcome::{Outcome, exit};
use crate::parameters::{is_fencing, non_fencing_action};
use crate::request::{Sender, Trust};
use crate::rng::Rng;
use crate::timer::Timer;

/// Number of attempts, unless overridden by `pcmk_ACTION_retries`.
const TRIES: u32 = 2;
/// Delay before a failed agent is retried, as upstream: a device that allows only one session is often free by then.
const PAUSE_MS: u64 = 1_000;
/// Percentage of the timeout after which an agent is no longer retried.
const LAST_TRY_PERCENT: u64 = 70;
/// Maximum lines of an agent's stderr that are logged.
const MAX_LINES: usize = 50;

/// Maximum bytes of agent output forwarded in messages, and maximum characters of the exit reason.
const MAX_OUTPUT_BYTES: usize = 256 << 10;
const MAX_REASON_CHARS: usize = 300;

/// Sanitizes agent output for use in XML.
fn legible(text: &str) -> String {
    let end = (0..=text.len().min(MAX_OUTPUT_BYTES)).rev().find(|end| text.is_char_boundary(*end));
    let text = text.get(..end.unwrap_or(0)).unwrap_or_default();
    text.chars()
        .filter(|c| matches!(c, '\n' | '\t') || !(c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}')))
        .collect()
}

/// Extracts the cause from the end of an agent's stderr. Agents from `fence-agents` follow it with a help hint, and prefix
/// each line with a timestamp.
fn cause(errors: &str) -> Option<&str> {
    const LEVELS: [&str; 3] = [" ERROR: ", " CRITICAL: ", " WARNING: "];
    let place_of_text = |line: &str| {
        let is_dated = line.starts_with(|c: char| c.is_ascii_digit());
        let ends = LEVELS.iter().filter_map(|level| Some(line.find(level)? + level.len()));
        ends.min().filter(|_| is_dated).unwrap_or(0)
    };
    let mut lines =
        errors.lines().map(|line| line.trim().get(place_of_text(line.trim())..).unwrap_or_default());
    let is_cause = |line: &&str| !line.is_empty() && !line.starts_with("Please use '-h' for usage");
    lines.rfind(is_cause)
}

/// How an agent ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    Exited(i32),
    Signal(i32),
    NotInstalled(String),
    NotStarted(String),
    NoSecrets(String),
}

impl End {
    pub(crate) fn text(&self) -> String {
        match self {
            End::Exited(code) => format!("it exited with status {code}"),
            End::Signal(signal) => format!("it was killed by signal {signal}"),
            End::NotInstalled(reason) | End::NotStarted(reason) | End::NoSecrets(reason) => reason.clone(),
        }
    }
}

/// The result of an agent run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ended {
    pub end: End,
    /// 0 if it was never started.
    pub pid: i32,
    pub output: String,
    pub errors: String,
}

impl Ended {
    fn outcome(self) -> Outcome {
        let mut outcome = match &self.end {
            End::Exited(code) => Outcome::new(OpStatus::Done, *code, None),
            End::Signal(signal) => {
                Outcome::error(OpStatus::Error, format!("the agent was killed by signal {signal}"))
            }
            End::NotInstalled(reason) => Outcome::error(OpStatus::NotInstalled, reason.clone()),
            End::NotStarted(reason) => Outcome::error(OpStatus::Error, reason.clone()),
            End::NoSecrets(reason) => Outcome::error(OpStatus::NoSecrets, reason.clone()),
        };
        outcome.errors = legible(&self.errors);
        if !outcome.is_success() && outcome.reason.is_none() {
            outcome.reason = cause(&outcome.errors).map(|line| line.chars().take(MAX_REASON_CHARS).collect());
        }
        outcome.output = Some(legible(&self.output)).filter(|text| !text.is_empty());
        outcome
    }
}

/// The consumer of an action's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Answer,
    /// A search for the targets that a device can fence.
    Search(u64),
}

#[derive(Debug, Clone)]
pub struct Attempt {
    /// The running agent; `None` between attempts.
    pub run: Option<u64>,
    /// The agent has been asked to make way for a fencing, so its result does not count.
    pub is_interrupted: bool,
    tries: u32,
    started_ms: u64,
    action: String,
    input: Vec<(String, String)>,
}

/// An action on a device of this node.
#[derive(Debug, Clone)]
pub struct Command {
    pub purpose: Purpose,
    pub op: String,
    pub call_id: i32,
    pub options: u32,
    /// The requesting peer; `None` for a local client.
    pub origin: Option<String>,
    pub client: String,
    pub client_name: String,
    pub remote_op: Option<String>,
    pub target: Option<String>,
    pub action: String,
    pub default_timeout_s: i64,
    pub timeout_s: i64,
    /// The requested delay; -1 disables all delays.
    pub delay_s: i64,
    /// How long it waits before the device is used.
    pub waits_ms: u64,
    pub created_ms: u64,
    pub device: Option<String>,
    pub next_devices: VecDeque<String>,
    pub attempt: Option<Attempt>,
}

impl Command {
    /// Parses a request to execute a device action.
    pub(crate) fn read(now: Now, sender: &Sender, message: Element<'_>) -> Option<Command> {
        let part = with_attr(message, "st_device_action")?;
        let timeout_s = number::<i64>(message, "st_timeout").unwrap_or(0).clamp(0, i64::from(i32::MAX));
        Some(Command {
            purpose: Purpose::Answer,
            op: owned(message, "st_op")?,
            call_id: number(message, "st_callid").unwrap_or(0),
            options: call_options(message),
            origin: sender.peer().map(str::to_string),
            client: owned(message, "st_clientid")?,
            client_name: owned(message, "st_clientname").unwrap_or_default(),
            remote_op: owned(message, "st_remote_op"),
            target: owned(part, "st_target"),
            action: owned(part, "st_device_action")?,
            default_timeout_s: timeout_s,
            timeout_s,
            delay_s: delay_s(message),
            waits_ms: 0,
            created_ms: now.ms,
            device: owned(part, "st_device_id"),
            next_devices: VecDeque::new(),
            attempt: None,
        })
    }

    /// Takes the timeout and the delay that apply on this device, and uses up the requested delay (FC8.2, FC8.4).
    fn bind(&mut self, device: &Device, rng: &mut Rng, log: &mut VecDeque<Output>) {
        let id = device.id();
        self.device = Some(id.to_string());
        self.timeout_s = device.timeout_s(&self.action).unwrap_or(self.default_timeout_s);
        if self.delay_s < 0 {
            return;
        }

        let range = DelayRange::of(&device.given.parameters, &self.action, self.target.as_deref());
        let requested_s = std::mem::take(&mut self.delay_s);
        let total_s = requested_s.saturating_add(range.draw_s(rng));
        self.waits_ms = total_s.unsigned_abs().saturating_mul(1000);

        if range.is_capped {
            let text = format!(
                "pcmk_delay_base of {id} counts as {}s, because it exceeds pcmk_delay_max",
                range.most_s
            );
            log.push_back(Output::Log(Level::Warning, text));
        }
        if total_s > 0 {
            let text = format!(
                "Delaying '{}' action{} using {id} for {total_s}s | timeout={}s requested_delay={requested_s}s base={}s max={}s",
                self.action,
                self.against(),
                self.timeout_s,
                range.least_s,
                range.most_s
            );
            log.push_back(Output::Log(Level::Notice, text));
        }
    }

    fn against(&self) -> String {
        self.target.as_ref().map_or(String::new(), |target| format!(" targeting {target}"))
    }
}

impl Fencer {
    pub(crate) fn add_command(&mut self, command: Command) -> u64 {
        let key = self.next_key();
        self.commands.insert(key, command);
        key
    }

    /// Queues an action on a device (FC8.1).
    pub(crate) fn schedule(&mut self, now: Now, key: u64, id: &str) {
        let (Some(command), Some(device)) = (self.commands.get_mut(&key), self.devices.get_mut(id)) else {
            return self.finish(
                now,
                key,
                Outcome::error(OpStatus::NoFenceDevice, "the device was removed"),
                0,
            );
        };
        command.bind(device, &mut self.rng, &mut self.outputs);
        if command.waits_ms > 0 {
            self.timers.set(Timer::Start(key), now.ms.saturating_add(command.waits_ms));
        }
        device.queue.push_back(key);
        self.advance(now, id);
    }

    pub(crate) fn begin(&mut self, now: Now, key: u64, id: &str) {
        let (Some(command), Some(device)) = (self.commands.get_mut(&key), self.devices.get(id)) else {
            return;
        };
        let real = device.real_action(&command.action).to_string();
        if is_watchdog(&device.given.agent) {
            let isolates = is_fencing(&command.action);
            let target = command.target.clone();
            return self.watchdog_action(now, key, isolates, target.as_deref());
        }

        // The agent would report success while the target keeps running its resources.
        if let Some(word) = non_fencing_action(&device.given.parameters, &real) {
            let reason = format!(
                "pcmk_{real}_action={word} does not fence the node, so {id} is not used: pcs stonith \
                 update {id} pcmk_{real}_action={real}"
            );
            return self.finish(now, key, Outcome::error(OpStatus::Invalid, reason), 0);
        }

        let mut input = device.input(&real, command.target.as_deref());
        // Pacemaker 2.1 passes the node id and 3.0 does not; agents that accept it were written for 2.1.
        let wants_id = device.abilities.takes_node_id && device.parameter(NODE_ID).is_none();
        if wants_id
            && let Some(target) = &command.target
            && let Some((id, _)) = self.names.iter().find(|(_, name)| name.eq_ignore_ascii_case(target))
            && let Ok(input) = &mut input
        {
            input.push((NODE_ID.into(), id.to_string()));
            let text = format!("Passing '{id}' as nodeid with fence action '{real}'{}", command.against());
            self.outputs.push_back(Output::Log(Level::Info, text));
        }

        match input {
            Ok(input) => {
                if real != command.action {
                    let text = format!(
                        "Remapping 'reboot' action{} using {id} to 'off' because agent '{}' does not support reboot",
                        command.against(),
                        device.given.agent
                    );
                    self.outputs.push_back(Output::Log(Level::Notice, text));
                }
                command.attempt = Some(Attempt {
                    run: None,
                    is_interrupted: false,
                    tries: 0,
                    started_ms: now.ms,
                    action: real,
                    input,
                });
                self.try_agent(now, key);
            }
            Err(crate::device::UnsafeParameter(name)) => {
                let reason = format!(
                    "parameter '{name}' of {id} contains a line break: pcs stonith update {id} {name}=…"
                );
                self.finish(now, key, Outcome::error(OpStatus::Invalid, reason), 0);
            }
        }
    }

    /// The watchdog device fences only the local node, by resetting it, so no reply is sent.
    fn watchdog_action(&mut self, now: Now, key: u64, isolates: bool, target: Option<&str>) {
        if !isolates {
            self.finish(now, key, Outcome::success(), 0);
        } else if target.is_some_and(|target| self.is_own(target)) {
            self.log(Level::Error, "Watchdog self-fencing required: fencing this node".into());
            self.outputs.push_back(Output::EndHost);
        } else {
            self.finish(
                now,
                key,
                Outcome::error(OpStatus::NoFenceDevice, "a watchdog can fence only its own node"),
                0,
            );
        }
    }

    /// Runs the agent of an action, for the first time or again.
    fn try_agent(&mut self, now: Now, key: u64) {
        let run = self.next_key();
        let Some(command) = self.commands.get_mut(&key) else { return };
        // The target may be the node that is taking over this one's resources.
        if self.is_isolated && is_fencing(&command.action) {
            let outcome = Outcome::error(OpStatus::Cancelled, "this node is no longer in the cluster");
            return self.finish(now, key, outcome, 0);
        }

        let device = command.device.clone();
        let timeout_ms = command.timeout_s.unsigned_abs() * 1000;
        let agent =
            device.as_ref().and_then(|id| self.devices.get(id)).map(|device| device.given.agent.clone());
        let (Some(attempt), Some(agent)) = (command.attempt.as_mut(), agent) else {
            return self.finish(
                now,
                key,
                Outcome::error(OpStatus::NoFenceDevice, "the device was removed"),
                0,
            );
        };

        attempt.run = Some(run);
        attempt.tries += 1;
        let Attempt { action, input, tries, .. } = attempt.clone();
        let end_ms = attempt.started_ms.saturating_add(timeout_ms);
        if tries > 1 {
            let left_s = end_ms.saturating_sub(now.ms).div_ceil(1000);
            let text = format!(
                "Attempt {tries} to execute '{action}' action of agent {agent} ({left_s}s timeout remaining)"
            );
            self.log(Level::Info, text);
        }

        self.timers.set(Timer::Agent(run), end_ms);
        self.outputs.push_back(Output::Run(Run { run, agent, device, action, input }));
    }

    /// Handles expiry of a fencing delay or retry delay.
    pub(crate) fn delay_over(&mut self, now: Now, key: u64) {
        let Some(command) = self.commands.get(&key) else { return };
        match (&command.attempt, command.device.clone()) {
            (Some(_), _) => self.try_agent(now, key),
            (None, Some(device)) => self.advance(now, &device),
            (None, None) => {}
        }
    }

    pub(crate) fn command_of(&self, run: u64) -> Option<u64> {
        let runs =
            |command: &Command| command.attempt.as_ref().is_some_and(|attempt| attempt.run == Some(run));
        self.commands.iter().find(|(_, command)| runs(command)).map(|(key, _)| *key)
    }

    /// Handles an agent timeout. Any later result from the agent is ignored.
    pub(crate) fn agent_expired(&mut self, now: Now, run: u64) {
        self.outputs.push_back(Output::Kill(run));
        if self.metadata_answered(now, run, None) || self.end_interruption(now, run) {
            return;
        }
        let Some(key) = self.command_of(run) else { return };
        let Some(command) = self.commands.get(&key) else { return };
        let Command { action, timeout_s, .. } = command;
        let reason = match &command.device {
            Some(id) => format!(
                "{id} timed out after {timeout_s}s and its agent was killed; to increase the timeout: \
                 pcs stonith update {id} pcmk_{}_timeout=…",
                self.devices.get(id).map_or(action.as_str(), |device| device.real_action(action))
            ),
            None => format!("the agent did not complete within {timeout_s}s and was killed"),
        };
        self.finish(now, key, Outcome::error(OpStatus::Timeout, reason), 0);
    }

    pub(crate) fn agent_ended(&mut self, now: Now, run: u64, ended: Ended) {
        if self.metadata_answered(now, run, Some(&ended)) {
            return;
        }
        self.timers.clear(&Timer::Agent(run));
        if self.end_interruption(now, run) {
            return;
        }

        let Some(key) = self.command_of(run) else { return };
        let pid = ended.pid;
        let outcome = ended.outcome();

        // A missing agent will still be missing a second later.
        let is_final = matches!(outcome.status, OpStatus::NotInstalled | OpStatus::NoSecrets);
        if is_final || outcome.is_success() || !self.tries_again(now, key, &outcome) {
            self.finish(now, key, outcome, pid);
        }
    }

    /// Schedules a delayed retry of a failed agent, if one is allowed.
    fn tries_again(&mut self, now: Now, key: u64, outcome: &Outcome) -> bool {
        let Some(command) = self.commands.get_mut(&key) else { return false };
        let device = command.device.as_ref().and_then(|id| self.devices.get(id));
        let (Some(attempt), Some(device)) = (command.attempt.as_mut(), device) else { return false };
        attempt.run = None;
        let retries = device.parameter(&format!("pcmk_{}_retries", attempt.action));
        let most = retries.and_then(|text| text.trim().parse().ok()).unwrap_or(TRIES);
        let lines = outcome.errors.lines().take(MAX_LINES);
        let lines =
            lines.map(|line| format!("{} stderr: [ {line} ]", device.given.agent)).collect::<Vec<_>>();
        let tries = attempt.tries;
        let action = attempt.action.clone();
        let agent = device.given.agent.clone();
        let elapsed_ms = now.ms.saturating_sub(attempt.started_ms);
        let last_try_ms = command.timeout_s.unsigned_abs() * 1000 * LAST_TRY_PERCENT / 100;
        let has_time = elapsed_ms < last_try_ms;
        // The delay must leave the agent part of its timeout.
        let pause_ms = PAUSE_MS.min(last_try_ms.saturating_sub(elapsed_ms));
        for line in lines {
            self.log(Level::Warning, line);
        }
        if tries >= most {
            self.log(
                Level::Info,
                format!(
                    "Attempted to execute agent {agent} ({action}) the maximum number of times ({most}) allowed"
                ),
            );
            return false;
        }
        if has_time {
            self.timers.set(Timer::Start(key), now.ms + pause_ms);
        }
        has_time
    }

    /// Completes an action on one device.
    pub(crate) fn finish(&mut self, now: Now, key: u64, outcome: Outcome, pid: i32) {
        let Some(mut command) = self.commands.remove(&key) else { return };
        self.timers.clear(&Timer::Start(key));
        self.timers.clear(&Timer::Skip(key));
        command.attempt = None;
        let used = command.device.clone();
        let mut was_required = false;
        if let Some(device) = used.as_ref().and_then(|id| self.devices.get_mut(id)) {
            was_required = device.is_required(&command.action);
            device.is_verified |=
                outcome.is_success() && matches!(command.action.as_str(), "list" | "monitor" | "status");
        }
        if let Purpose::Search(search) = command.purpose {
            self.searched(now, search, used.as_deref(), &outcome);
        } else if let Some(next) = self.next_device(&mut command, outcome.is_success(), was_required) {
            self.log_end(&command, &outcome, pid, Some(&next), false);
            let key = self.add_command(command);
            self.schedule(now, key, &next);
        } else {
            self.send_end(&command, &outcome, pid, false);
            if outcome.is_success() {
                self.answer_same(&command, &outcome, pid);
            }
        }
        if let Some(id) = used {
            self.advance(now, &id);
        }
    }

    /// Selects the next device: after a success, another one required for unfencing; after a failure, any other one, unless
    /// the failed device was required.
    fn next_device(&self, command: &mut Command, is_success: bool, was_required: bool) -> Option<String> {
        if !is_success && was_required {
            return None;
        }
        while let Some(id) = command.next_devices.pop_front() {
            let device = self.devices.get(&id);
            if device.is_some_and(|device| !is_success || device.is_required(&command.action)) {
                return Some(id);
            }
        }
        None
    }

    /// Completes identical actions queued on this device with the same result.
    fn answer_same(&mut self, done: &Command, outcome: &Outcome, pid: i32) {
        // A target that restarted in the meantime must be fenced again.
        if done.target.as_deref().is_some_and(|target| self.has_restarted_since(target, done.created_ms)) {
            return;
        }
        let is_same = |other: &Command| {
            other.purpose == Purpose::Answer
                && other.attempt.is_none()
                && other.client != done.client
                && (&other.target, &other.action, &other.device) == (&done.target, &done.action, &done.device)
        };
        let same: Vec<u64> =
            self.commands.iter().filter(|(_, other)| is_same(other)).map(|(key, _)| *key).collect();
        for key in same {
            let Some(other) = self.commands.remove(&key) else { continue };
            self.timers.clear(&Timer::Start(key));
            if let Some(device) = other.device.as_ref().and_then(|id| self.devices.get_mut(id)) {
                device.queue.retain(|waiting| *waiting != key);
            }
            let text = format!(
                "Merging fencing action '{}'{} originating from client {} with identical fencing request from client {}",
                other.action,
                other.against(),
                other.client_name,
                done.client_name
            );
            self.log(Level::Notice, text);
            self.send_end(&other, outcome, pid, true);
        }
    }

    fn log_end(
        &mut self,
        command: &Command,
        outcome: &Outcome,
        pid: i32,
        next: Option<&str>,
        is_merged: bool,
    ) {
        let level = match (outcome.is_success(), command.target.is_some()) {
            (true, true) | (false, false) => Level::Notice,
            (true, false) => Level::Debug,
            (false, true) => Level::Error,
        };
        let process = if pid == 0 { String::new() } else { format!(" [{pid}]") };
        let device = command.device.as_ref().map_or(String::new(), |id| format!(" using {id}"));
        let end = match outcome.status {
            OpStatus::Done => format!("returned {}", outcome.exit),
            status => format!("could not be executed: {}", status.text()),
        };
        let reason = outcome.reason.as_ref().map_or(String::new(), |reason| format!(" ({reason})"));
        let next = if outcome.is_success() { None } else { next };
        let next = next.map_or(String::new(), |id| format!(", retrying with {id}"));
        let text = format!(
            "Operation '{}'{process}{}{device} {end}{reason}{next} | {}call {} from {}",
            command.action,
            command.against(),
            if is_merged { "merged " } else { "" },
            command.call_id,
            command.client_name
        );
        self.log(level, text);
    }

    /// Sends an action's result to the requester.
    pub(crate) fn send_end(&mut self, command: &Command, outcome: &Outcome, pid: i32, is_merged: bool) {
        self.log_end(command, outcome, pid, None, is_merged);
        let mut answer = Document::new("st-reply");
        let root = answer.root();
        let call_id = command.call_id.to_string();
        let call_options = command.options.to_string();
        let values = [
            ("t", Some("stonith-ng")),
            ("st_op", Some(command.op.as_str())),
            ("st_device_id", command.device.as_deref()),
            ("st_remote_op", command.remote_op.as_deref()),
            ("st_clientid", Some(&command.client)),
            ("st_clientname", Some(&command.client_name)),
            ("st_target", command.target.as_deref()),
            ("st_device_action", Some(&command.action)),
            ("st_origin", command.origin.as_deref()),
            ("st_callid", Some(&call_id)),
            ("st_callopt", Some(&call_options)),
            ("st_op_merged", is_merged.then_some("true")),
        ];
        set(&mut answer, root, &values);
        outcome.write(&mut answer, root);
        match &command.origin {
            // The target requested its own fencing, so it can no longer broadcast the result.
            Some(origin) if is_fencing(&command.action) && Some(origin) == command.target.as_ref() => {
                answer.set_attr(root, "subt", "broadcast");
                answer.set_attr(root, "st_op", "st_notify");
                self.send(None, answer);
            }
            Some(origin) => self.send(Some(origin), answer),
            None => {
                let sender =
                    Sender::Client { id: command.client.clone(), trust: Trust::Asks(Default::default()) };
                self.reply(&sender, command.options, answer);
            }
        }
    }

    /// Fails the queued actions of a removed device.
    pub(crate) fn drop_queue(&mut self, now: Now, queue: VecDeque<u64>, id: &str) {
        for key in queue {
            let reason = format!("{id} was removed before it could be used");
            self.finish(now, key, Outcome::new(OpStatus::NoFenceDevice, exit::ERROR, Some(&reason)), 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Output of `fence-agents` 4.12 agents for a missing address, a missing program, and a device fault.
    #[test]
    fn the_cause_is_the_output_before_the_usage_text() {
        for (errors, expected) in [
            (
                "  from pipes import quote\n2026-12-21 02:50:31,729 ERROR: Failed: You have to enter fence address\n\n\
                 2026-12-21 02:50:31,729 ERROR: Please use '-h' for usage\n\n",
                Some("Failed: You have to enter fence address"),
            ),
            ("Traceback:\n    main()\nExceptionPexpect: no telnet.\n", Some("ExceptionPexpect: no telnet.")),
            ("the plug is jammed", Some("the plug is jammed")),
            ("\n \n", None),
        ] {
            assert_eq!(cause(errors), expected);
        }
    }
}
