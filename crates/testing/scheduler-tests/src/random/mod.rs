//! Random clusters and events, scheduled by both Pacemaker and Relevo.
//!
//! A seed determines a configuration, in which every feature occurs occasionally, and a history: Pacemaker's own simulated
//! executions, with failures and configuration changes in between. Each step is an input to both schedulers.

mod clone_meta;
mod compare;
mod config;
mod constraints;
mod dice;
mod evolve;
mod incidents;
mod listed;
mod loops;
mod minimise;
mod mixtures;
mod mutate;
mod past;
mod resources;
mod ruled;
mod rules;
mod status;
mod themes;
mod words;

pub use compare::{REFUSED, Reference, Verdict, compare, has_conflicting_options, installed, packaged};
pub use config::cib;
pub use dice::Dice;
pub use evolve::Events;
pub use incidents::Clusters;
pub use listed::{is_accident_of_order, listed};
pub use loops::has_bundle_in_loop;
pub use minimise::minimise;
pub use mutate::{Pool, inputs};

use crate::meaning::Meaning;
use xml::{Document, XmlError};

/// One step of a history.
#[derive(Debug)]
pub struct Step {
    pub seed: u64,
    pub number: usize,
    pub cib: Document,
    pub events: Events,
    pub verdict: Verdict,
}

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

/// Runs the given number of steps of a seed's history, passing each to the callback.
pub fn history(reference: &Reference, seed: u64, start: Start, steps: usize, mut each: impl FnMut(Step)) {
    let Start { mut cib, date } = start;
    let mut dice = Dice::new(!seed);
    for number in 0..steps {
        let mut events = match number {
            0 => Events::default(),
            _ => evolve::events(&cib, &mut dice),
        };
        events.date = date;
        let verdict = compare(reference, &cib, &events);
        let next = verdict.next_input();
        each(Step { seed, number, cib, events, verdict });
        let Some(next) = next else { break };
        cib = next;
        evolve::evolve(&mut cib, &mut dice);
    }
}

/// Like [`history`], with the mutations of `incidents` before each step.
pub fn history_of_incidents(
    reference: &Reference,
    seed: u64,
    mut cib: Document,
    steps: usize,
    mut each: impl FnMut(Step),
) {
    let mut dice = Dice::new(!seed);
    for number in 0..steps {
        let events = incidents::happen(&mut cib, &mut dice);
        let verdict = compare(reference, &cib, &events);
        let next = verdict.next_input();
        each(Step { seed, number, cib, events, verdict });
        let Some(next) = next else { break };
        cib = next;
    }
}

/// Runs a seed's history with Relevo's own simulated executions, so that it is reproducible on any machine. Passes each step
/// to the callback with Relevo's result, or the reason for rejecting it.
pub fn own_history(
    seed: u64,
    start: Start,
    steps: usize,
    mut each: impl FnMut(usize, &Document, &Events, Result<&Meaning, &str>),
) {
    let Start { mut cib, date } = start;
    let mut dice = Dice::new(!seed);
    for number in 0..steps {
        let mut events = match number {
            0 => Events::default(),
            _ => evolve::events(&cib, &mut dice),
        };
        events.date = date;
        let next = match compare::ours(&cib, &events) {
            Ok((answer, next)) => {
                each(number, &cib, &events, Ok(&answer));
                next
            }
            Err(reason) => {
                each(number, &cib, &events, Err(&reason));
                None
            }
        };
        let Some(next) = next else { break };
        cib = next;
        evolve::evolve(&mut cib, &mut dice);
    }
}
