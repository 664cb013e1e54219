//! Random clusters and events, scheduled by both Pacemaker and Relevo.
//!
//! A seed determines a configuration, in which every feature occurs occasionally, and a history: Pacemaker's own simulated
//! executions, with failures and configuration changes in between. Each step is an input to both schedulers.

mod clone_meta;
mod config;
mod constraints;
mod dice;
mod evolve;
mod incidents;
mod mixtures;
mod mutate;
mod past;
mod resources;
mod ruled;
mod rules;
mod status;
mod themes;
mod words;

pub use config::cib;
pub use dice::Dice;
pub use evolve::Events;
pub(crate) use evolve::{events, evolve, set_pair};
pub use incidents::Clusters;
pub(crate) use incidents::{happen, split};
pub use mutate::{Pool, inputs};

use crate::simulator::{Builtin, Simulator};
use xml::{Document, XmlError};

/// A history's initial input, and the date simulated throughout it.
#[derive(Debug, Clone)]
pub struct Start {
    pub cib: Document,
    pub date: &'static str,
}

impl Start {
    /// Starts from the given CIB at the default time.
    pub fn given(cib: Document) -> Start {
        Start { cib, date: config::NOW }
    }

    /// The random configuration of a seed.
    ///
    /// # Errors
    /// If it is not valid XML, which is a bug in the generator.
    pub fn random(seed: u64) -> Result<Start, XmlError> {
        config::cib(seed).map(Start::given)
    }

    /// The same with many rules, at one of many dates.
    ///
    /// # Errors
    /// As [`Start::random`].
    pub fn ruled(seed: u64) -> Result<Start, XmlError> {
        ruled::ruled(seed).map(|(cib, date)| Start { cib, date })
    }

    /// The random configuration of a seed, with the meta attributes of clones also on other resources and in the defaults.
    ///
    /// # Errors
    /// As [`Start::random`].
    pub fn with_clone_meta(seed: u64) -> Result<Start, XmlError> {
        clone_meta::cib(seed).map(Start::given)
    }
}

/// Runs a seed's history with Relevo's own simulated executions, so that it needs no other program. Passes the number and the
/// input of each step to the callback. An invalid input ends the history.
pub fn own_history(seed: u64, start: Start, steps: usize, mut each: impl FnMut(usize, &Document)) {
    let Start { mut cib, date } = start;
    let mut dice = Dice::new(!seed);
    for number in 0..steps {
        each(number, &cib);
        if number + 1 == steps || cib::schema::validate_upgradable(&cib).is_err() {
            break;
        }

        let events = if number == 0 { Events::default() } else { events(&cib, &mut dice, &Builtin) };
        let Ok(output) = Builtin.run(&cib, &Events { date: Some(date.to_string()), ..events }) else { break };
        cib = output.next;
        evolve(&mut cib, &mut dice);
    }
}
