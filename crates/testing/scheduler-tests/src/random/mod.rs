//! Random clusters and what befalls them, decided by the reference and by us.
//!
//! A seed gives a configuration with every feature now and then, and a history: the reference's own
//! pretended executions, with failures and changes of the configuration in between. Each step is a
//! question to both.

mod compare;
mod config;
mod constraints;
mod dice;
mod evolve;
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

pub use compare::{Answer, REFUSED, Reference, Verdict, compare, installed};
pub use config::cib;
pub use evolve::Events;
pub use minimise::minimise;
pub use mutate::{Pool, inputs};

use dice::Dice;
use xml::{Document, XmlError};

/// One question of a history.
#[derive(Debug)]
pub struct Step {
    pub seed: u64,
    pub number: usize,
    pub cib: Document,
    pub events: Events,
    pub verdict: Verdict,
}

/// Where a history starts, and the date that is pretended in all of it.
#[derive(Debug, Clone)]
pub struct Start {
    pub cib: Document,
    pub date: &'static str,
}

impl Start {
    /// At the usual time.
    pub fn given(cib: Document) -> Start {
        Start { cib, date: config::NOW }
    }

    /// The random configuration of a seed.
    ///
    /// # Errors
    /// When it is no XML: a fault of the generator.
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
}

/// Goes through the history of a seed, of so many steps; hands over each.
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
        let next = match &verdict {
            Verdict::Same(next) | Verdict::Different(_, next) => next.clone(),
            Verdict::Refused(_) | Verdict::Broken(_) => None,
        };
        each(Step { seed, number, cib, events, verdict });
        let Some(next) = next else { break };
        cib = next;
        evolve::evolve(&mut cib, &mut dice);
    }
}

/// Goes through the history of a seed by our own pretended executions, so that it is the same
/// wherever it is done; hands over each question with our answer, or why we refuse it.
pub fn own_history(
    seed: u64,
    start: Start,
    steps: usize,
    mut each: impl FnMut(usize, &Document, &Events, Result<&Answer, &str>),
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
