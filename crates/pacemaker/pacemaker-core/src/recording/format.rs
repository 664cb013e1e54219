//! The lines of a recording: JSON, with documents as XML in them.

use std::collections::BTreeMap;

use base::iso8601::Zone;
use cib::{Lineage, State};
use controller::Age;
use executor::OwnAgents;
use serde::{Deserialize, Serialize};
use xml::Document;

use crate::interface::encoding::{maybe, text};
use crate::interface::{Config, Identity, Input, Now, Start};

/// Version of the format.
pub(crate) const FORMAT: u32 = 1;
/// Times beyond this many seconds or ms indicate corruption.
const TIME_MAX: u64 = 1 << 50;
const NS_PER_S: u64 = 1_000_000_000;

/// The fields of the first line that are common to all format versions.
#[derive(Debug, Deserialize)]
pub(crate) struct Head {
    pub relevo_recording: u32,
    pub program: String,
}

/// The first line: the initial state.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Beginning {
    pub relevo_recording: u32,
    /// Version of the program that has written it.
    pub program: String,
    pub at: Time,
    pub identity: Identity,
    pub uuid: String,
    pub pid: u32,
    pub seed: u64,
    pub utc_offset_s: i32,
    pub start_state: Option<String>,
    pub action_limit: Option<String>,
    pub processors: usize,
    /// Built-in agents are used.
    pub own_agents: bool,
    #[serde(rename = "standing")]
    pub lineage: String,
    #[serde(with = "text")]
    pub cib: Document,
    /// The configuration before the first change that was made without the others.
    #[serde(with = "maybe")]
    pub base: Option<Document>,
    pub started: BTreeMap<String, Start>,
}

/// All other lines.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Line {
    At {
        time: Time,
        /// The input arrived while outputs were still queued.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        amid: bool,
        input: Box<Input>,
    },
    /// An output.
    #[serde(rename = "wish")]
    Effect(String),
    /// A log message. Nothing depends on it, so another version may word it differently.
    Log(String),
    /// Why the recording ends here.
    End(String),
}

/// The time of an input: monotonic ms, ns since the epoch, and ns of CPU time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Time(pub u64, pub i128, pub u64);

impl From<Now> for Time {
    fn from(now: Now) -> Time {
        let Age { seconds, nanoseconds } = now.age;
        let wall_ns = i128::from(now.wall_s) * i128::from(NS_PER_S) + i128::from(now.wall_ns);
        Time(now.ms, wall_ns, seconds.saturating_mul(NS_PER_S).saturating_add(nanoseconds))
    }
}

impl Time {
    /// `None` if the time is out of range.
    pub fn now(self) -> Option<Now> {
        let ns_per_s = i128::from(NS_PER_S);
        let wall_s = i64::try_from(self.1.div_euclid(ns_per_s)).ok()?;
        let is_sane = self.0 < TIME_MAX && wall_s.unsigned_abs() < TIME_MAX;
        is_sane.then_some(Now {
            ms: self.0,
            wall_s,
            wall_ns: u32::try_from(self.1.rem_euclid(ns_per_s)).ok()?,
            age: Age { seconds: self.2 / NS_PER_S, nanoseconds: self.2 % NS_PER_S },
        })
    }
}

impl Beginning {
    pub fn config(&self, agents: OwnAgents) -> Config {
        Config {
            uuid: self.uuid.clone(),
            pid: self.pid,
            seed: self.seed,
            zone: Zone::Fixed(self.utc_offset_s),
            start_state: self.start_state.clone(),
            action_limit: self.action_limit.clone(),
            processors: self.processors,
            agents: self.own_agents.then_some(agents),
        }
    }

    /// The stored CIB.
    pub fn state(&self) -> State {
        let base = self.base.clone().map(std::sync::Arc::new);
        State { cib: self.cib.clone(), lineage: Lineage::parse(&self.lineage), base }
    }
}
