//! The lines of a recording: JSON, with documents as XML in them.

use std::collections::BTreeMap;

use base::iso8601::Zone;
use cib::{Epochs, Kept, Lineage, State};
use controller::Age;
use executor::OwnAgents;
use serde::{Deserialize, Serialize};
use xml::Document;

use crate::core::{Config, Identity, Now};
use crate::input::Input;
use crate::start_params::Start;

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

/// [`Kept`] in a recording.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Kept")]
pub(crate) struct KeptOnDisk {
    epochs: Epochs,
}

/// Swaps single and double quotes, so that JSON need not escape the XML's. The result is still valid XML, and swapping again
/// restores the text.
fn swap_quotes(text: &str) -> String {
    let turn = |c| match c {
        '"' => '\'',
        '\'' => '"',
        c => c,
    };
    text.chars().map(turn).collect()
}

fn read<E: serde::de::Error>(text: &str) -> Result<Document, E> {
    Document::parse(&swap_quotes(text)).map_err(|error| E::custom(format!("its XML is corrupt: {error}")))
}

/// A document as text.
pub(crate) mod text {
    use serde::{Deserialize, Deserializer, Serializer};

    use super::{Document, read, swap_quotes};

    pub fn serialize<S: Serializer>(document: &Document, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&swap_quotes(&document.to_text()))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Document, D::Error> {
        read(&String::deserialize(from)?)
    }
}

/// A document as text, if there is one.
pub(crate) mod maybe {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{Document, read, swap_quotes};

    pub fn serialize<S: Serializer>(document: &Option<Document>, to: S) -> Result<S::Ok, S::Error> {
        document.as_ref().map(|document| swap_quotes(&document.to_text())).serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Document>, D::Error> {
        Option::<String>::deserialize(from)?.map(|text| read(&text)).transpose()
    }
}

/// A user's groups, in the notation of the messages between nodes.
pub(crate) mod group_names {
    use pacemaker_wire::own::Value;
    use pacemaker_wire::own::cib::GroupNames;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub fn serialize<S: Serializer>(names: &Option<Vec<String>>, to: S) -> Result<S::Ok, S::Error> {
        names.clone().map(|names| GroupNames(names).encode()).serialize(to)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Vec<String>>, D::Error> {
        let text = Option::<String>::deserialize(from)?;
        Ok(text.and_then(|text| GroupNames::decode(&text)).map(|names| names.0))
    }
}
