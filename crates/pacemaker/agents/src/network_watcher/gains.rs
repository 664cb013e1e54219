//! Repeats an `on_gain` that has failed, and makes one that keeps failing a fault of the node.

use std::collections::BTreeMap;
use std::io;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use super::cluster::Service;
use super::{Duty, duty, wake};
use crate::healthcheck::network::{Fault, Impairment};
use crate::{Parameters, vip_hook};

/// The pause between attempts doubles from the first value to the second.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// The command keeps failing if it has not succeeded this long after its first failure. That allows for three repetitions.
const TOLERANCE: Duration = Duration::from_secs(8);
/// A node cannot try the command without the address, so it stays at fault for a while after it has lost it. The time
/// doubles with each such loss, so that a lasting fault seldom moves the address.
const FIRST_PENALTY: Duration = Duration::from_secs(60);
const LONGEST_PENALTY: Duration = Duration::from_secs(16 * 60);

enum Phase {
    Repeating {
        since: Instant,
        results: Receiver<io::Result<()>>,
    },
    /// The hook has stopped, and the node is at fault until this time.
    Abandoned {
        until: Instant,
    },
}

struct Failure {
    parameters: Parameters,
    cause: String,
    phase: Phase,
    penalty: Duration,
}

impl Failure {
    fn is_fault(&self) -> bool {
        match self.phase {
            Phase::Repeating { since, .. } => since.elapsed() >= TOLERANCE,
            Phase::Abandoned { until } => Instant::now() < until,
        }
    }

    fn is_repeating(&self) -> bool {
        matches!(self.phase, Phase::Repeating { .. })
    }

    /// Returns whether the failure is still worth remembering.
    fn update(&mut self) -> bool {
        let id = self.parameters.id();
        if !vip_hook::has_failed(id) {
            return false;
        }

        match &self.phase {
            Phase::Abandoned { until } => until.elapsed() < LONGEST_PENALTY,
            Phase::Repeating { results, .. } if Duty::Gain.is_assigned(id) => {
                if let Some(Err(error)) = results.try_iter().last() {
                    self.cause = error.to_string();
                }
                true
            }
            Phase::Repeating { .. } => {
                let is_fault = self.is_fault();
                self.phase = Phase::Abandoned { until: Instant::now() + self.penalty };
                is_fault
            }
        }
    }

    fn text(&self) -> String {
        format!("the command for the gain has failed: {}", self.cause)
    }
}

/// Ends after a success, or when the duty has ended or changed.
fn repeat(parameters: &Parameters, results: &SyncSender<io::Result<()>>) -> io::Result<()> {
    let id = parameters.id();
    let is_wanted = || Duty::Gain.read(id).as_ref() == Some(parameters);

    let mut pause = FIRST_PAUSE;
    loop {
        std::thread::sleep(pause);
        pause = LONGEST_PAUSE.min(pause * 2);

        let _lock = duty::lock(id)?;
        if !is_wanted() {
            return Ok(());
        }
        let result = vip_hook::gain(parameters, is_wanted);
        if result.is_ok() {
            Duty::Gain.remove(id)?;
        }

        // A busy watcher only misses the latest cause.
        let _ = results.try_send(result);
        wake();
    }
}

/// By the id of the hook.
#[derive(Default)]
pub(super) struct Gains(BTreeMap<String, Failure>);

impl Gains {
    pub fn read_duties(&mut self) {
        for (id, parameters) in Duty::Gain.all() {
            let earlier = self.0.get(&id);
            if earlier.is_some_and(|earlier| earlier.parameters == parameters) {
                continue;
            }

            let (sender, results) = sync_channel(1);
            let copy = parameters.clone();
            if std::thread::Builder::new().spawn(move || repeat(&copy, &sender)).is_err() {
                continue;
            }
            let failure = Failure {
                cause: parameters.text(vip_hook::FIRST_FAILURE).unwrap_or_default().into(),
                phase: Phase::Repeating { since: Instant::now(), results },
                penalty: earlier.map_or(FIRST_PENALTY, |earlier| LONGEST_PENALTY.min(earlier.penalty * 2)),
                parameters,
            };
            self.0.insert(id, failure);
        }
    }

    pub fn collect(&mut self) {
        self.0.retain(|_, failure| failure.update());
    }

    pub fn has_failures(&self) -> bool {
        self.0.values().any(|failure| failure.is_repeating() || failure.is_fault())
    }

    fn of(&self, service: &Service) -> Option<&Failure> {
        service.parts.iter().find_map(|id| self.0.get(id))
    }

    pub fn fault(&self, service: &Service) -> Option<Fault> {
        let failure = self.of(service).filter(|failure| failure.is_fault())?;
        Some(Fault { cause: failure.text(), impairment: Some(Impairment::GainFails) })
    }

    pub fn warning(&self, service: &Service) -> Option<String> {
        self.of(service).filter(|failure| failure.is_repeating()).map(Failure::text)
    }
}
