//! Repeats an `on_gain` that has failed, and makes one that keeps failing a fault of the node.

use std::collections::BTreeMap;
use std::io;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use cib_model::vip::Impairment;

use super::cluster::{Observer, Peer, Service};
use super::{Duty, duty, wake};
use crate::healthcheck::network::Fault;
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

    /// While the command fails on the holder too, another move would only interrupt the clients. This node stays at fault,
    /// and the holder repeats the command.
    fn compare_with(&mut self, peers: &[Peer]) {
        if let Phase::Abandoned { until } = &mut self.phase
            && peers.iter().any(|peer| peer.is_holder && peer.impairment == Impairment::GainFails as u8)
        {
            *until = Instant::now() + self.penalty;
        }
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

    pub fn collect(&mut self, cluster: &Observer) {
        for (id, failure) in &mut self.0 {
            if let Some(service) = cluster.service_of(id) {
                failure.compare_with(&service.peers);
            }
        }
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
        Some(Fault { cause: failure.cause.clone(), impairment: Some(Impairment::GainFails) })
    }

    pub fn warning(&self, service: &Service) -> Option<String> {
        self.of(service).filter(|failure| failure.is_repeating()).map(|failure| failure.cause.clone())
    }
}

#[cfg(test)]
mod tests {
    use cib_model::vip::Level;

    use super::*;

    #[test]
    fn a_node_stays_at_fault_only_while_the_holder_fails_too() {
        let failing = Impairment::GainFails as u8;
        for (is_holder, impairment, expected) in
            [(true, failing, true), (true, 0, false), (false, failing, false)]
        {
            let mut failure = Failure {
                parameters: Parameters::default(),
                cause: String::new(),
                phase: Phase::Abandoned { until: Instant::now() },
                penalty: FIRST_PENALTY,
            };
            failure.compare_with(&[Peer {
                required: Level::Healthy,
                fails_more: false,
                impairment,
                is_holder,
            }]);
            assert_eq!(failure.is_fault(), expected);
        }
    }
}
