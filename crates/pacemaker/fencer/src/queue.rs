//! Decides which of a device's queued actions run. Fencing goes first, so that only configured delays decide a race (FC8.1).

use crate::core::{Fencer, Level, Now, Output};
use crate::execute::{Command, Purpose};
use crate::outcome::Outcome;
use crate::parameters::{action_limit, is_fencing, is_unfencing};
use crate::timer::Timer;

/// Client name prefix of the executor, which starts and monitors devices; its PID follows.
const EXECUTOR: &str = "pacemaker-execd";
/// How long before its timeout a displaced monitor is answered, in ms. The executor has rounded that timeout up to seconds.
const SKIP_MARGIN_MS: u64 = 1_500;
/// How long an interrupted agent has to log out before it is killed, in ms. Some devices permit only one session.
const LOGOUT_MS: u64 = 1_000;

impl Command {
    /// Whether a fencing or an unfencing waits for this action.
    fn is_urgent(&self) -> bool {
        matches!(self.purpose, Purpose::Search(_)) || is_fencing(&self.action) || is_unfencing(&self.action)
    }

    /// Whether this is the start or the recurring monitor of the device's resource.
    pub(crate) fn is_resource_monitor(&self) -> bool {
        self.action == "monitor" && self.client_name.starts_with(EXECUTOR)
    }
}

impl Fencer {
    /// Starts the queued actions that may run on a device.
    pub(crate) fn advance(&mut self, now: Now, id: &str) {
        while let Some((key, is_urgent)) = self.next_due(id) {
            if self.has_free_slot(id) {
                self.dequeue(id, key);
                self.begin(now, key, id);
                continue;
            }

            let test = self.active_on(id).find(|(_, command)| !command.is_urgent()).map(|(key, _)| key);
            if let Some(test) = test.filter(|_| is_urgent) {
                self.preempt(now, id, test);
            }
            if !self.has_free_slot(id) {
                return self.excuse_waiting_monitors(now, id);
            }
        }
    }

    /// The next action whose delay has passed, and whether it is urgent.
    fn next_due(&self, id: &str) -> Option<(u64, bool)> {
        let due = self.devices.get(id)?.queue.iter().filter(|key| !self.timers.is_set(&Timer::Start(**key)));
        due.map(|key| (*key, self.commands.get(key).is_some_and(Command::is_urgent)))
            .min_by_key(|(_, is_urgent)| !is_urgent)
    }

    /// The actions that run on a device, or wait for a retry.
    fn active_on(&self, id: &str) -> impl Iterator<Item = (u64, &Command)> {
        let all = self.commands.iter().map(|(key, command)| (*key, command));
        all.filter(move |(_, command)| command.attempt.is_some() && command.device.as_deref() == Some(id))
    }

    fn has_free_slot(&self, id: &str) -> bool {
        let limit = self.devices.get(id).and_then(|device| action_limit(&device.given.parameters));
        limit.is_none_or(|limit| self.active_on(id).count() < limit)
    }

    fn dequeue(&mut self, id: &str, key: u64) {
        if let Some(device) = self.devices.get_mut(id) {
            device.queue.retain(|waiting| *waiting != key);
        }
    }

    /// Kills an action's agent, or cancels its retry.
    fn end_attempt(&mut self, key: u64) {
        self.timers.clear(&Timer::Start(key));
        if let Some(run) = self.commands.get_mut(&key).and_then(|command| command.attempt.take()?.run) {
            self.timers.clear(&Timer::Agent(run));
            self.outputs.push_back(Output::Kill(run));
        }
    }

    /// Makes an action give up its slot: at once between two attempts, and otherwise when its agent has ended.
    fn preempt(&mut self, now: Now, id: &str, key: u64) {
        let attempt = self.commands.get_mut(&key).and_then(|command| command.attempt.as_mut());
        let Some(attempt) = attempt.filter(|attempt| !attempt.is_interrupted) else { return };
        let Some(run) = attempt.run else { return self.requeue(id, key) };

        attempt.is_interrupted = true;
        self.timers.set(Timer::Agent(run), now.ms + LOGOUT_MS);
        self.outputs.push_back(Output::Interrupt(run));
        self.log(
            Level::Info,
            format!("Interrupting a test of {id}, because the device is needed for fencing"),
        );
    }

    /// Call when an agent has ended or is killed. If it was interrupted, frees its slot and returns true.
    pub(crate) fn end_interruption(&mut self, now: Now, run: u64) -> bool {
        let Some(key) = self.command_of(run) else { return false };
        let is_interrupted =
            |command: &&Command| command.attempt.as_ref().is_some_and(|it| it.is_interrupted);
        let device =
            self.commands.get(&key).filter(is_interrupted).and_then(|command| command.device.clone());
        let Some(id) = device.filter(|id| self.devices.contains_key(id)) else { return false };

        self.requeue(&id, key);
        self.advance(now, &id);
        true
    }

    fn requeue(&mut self, id: &str, key: u64) {
        self.timers.clear(&Timer::Start(key));
        if let Some((command, device)) = self.commands.get_mut(&key).zip(self.devices.get_mut(id)) {
            command.attempt = None;
            device.queue.push_front(key);
        }
    }

    /// The timeout of a resource operation runs while it waits, and a busy device must not be recorded as failed.
    fn excuse_waiting_monitors(&mut self, now: Now, id: &str) {
        // An earlier monitor that still runs is a sign that the device hangs.
        if self.active_on(id).all(|(_, command)| command.is_resource_monitor()) {
            return;
        }

        let Some(device) = self.devices.get(id) else { return };
        for key in &device.queue {
            if let Some(monitor) = self.commands.get(key).filter(|command| command.is_resource_monitor()) {
                let end_ms = monitor.created_ms + monitor.default_timeout_s.unsigned_abs() * 1000;
                self.timers.set(Timer::Skip(*key), end_ms.saturating_sub(SKIP_MARGIN_MS).max(now.ms));
            }
        }
    }

    /// Ends a displaced monitor that has run out of time. It has found no fault, but does not verify the device either.
    pub(crate) fn skip_monitor(&mut self, now: Now, key: u64) {
        self.end_attempt(key);
        let Some(monitor) = self.commands.remove(&key) else { return };
        let id = monitor.device.clone().unwrap_or_default();
        self.dequeue(&id, key);

        self.log(Level::Notice, format!("Skipping a monitor of {id}, because the device was in use"));
        self.send_end(&monitor, &Outcome::success(), 0, false);
        self.advance(now, &id);
    }
}
