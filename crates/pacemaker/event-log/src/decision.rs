//! A decision of the scheduler, as the DC reports it to the event logs of all nodes.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Active;
use crate::health::Problem;

/// How a transition differs from the previous one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    pub occasion: Occasion,
    /// The actions that the previous transition did not have.
    pub actions: Vec<Action>,
    /// All nodes that wait to be fenced.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unclean: Vec<String>,
    /// Where the clones among those resources are active.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub clones: BTreeMap<String, Active>,
    /// The resources that run twice, and all failed checks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<Problem>,
    /// The first and the last epoch of the configuration changes since the previous transition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub epochs: Option<[u64; 2]>,
}

/// The difference between two inputs of the scheduler that led to new actions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", tag = "kind")]
pub enum Occasion {
    /// A node or resource has failed, or there is a new DC.
    Failure,
    /// A node is to be fenced for a reason that has no entry of its own.
    Fencing {
        node: String,
        reason: String,
    },
    Attribute {
        node: String,
        name: String,
        from: Option<String>,
        to: Option<String>,
    },
    /// The changes with these epochs leave a resource unavailable, although it was not disabled.
    Configuration {
        first_epoch: u64,
        last_epoch: u64,
    },
    /// Something else does.
    Unknown,
    /// The actions were requested, or make nothing unavailable for longer than a move takes.
    #[serde(other)]
    Routine,
}

/// One line of a transition's summary. `Display` gives the English text.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Action {
    pub verb: Verb,
    /// The id of the primitive, or the node that is fenced.
    pub subject: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// In the scheduler's words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// It is needed, but cannot be executed.
    #[serde(default, rename = "blocked", skip_serializing_if = "std::ops::Not::not")]
    pub is_blocked: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verb {
    Fence,
    Start,
    Stop,
    Restart,
    Recover,
    Move,
    Promote,
    Demote,
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = match self.verb {
            Verb::Fence => "fence",
            Verb::Start => "start",
            Verb::Stop => "stop",
            Verb::Restart => "restart",
            Verb::Recover => "recover",
            Verb::Move => "move",
            Verb::Promote => "promote",
            Verb::Demote => "demote",
        };
        write!(f, "{verb} {}", self.subject)?;
        match (&self.from, &self.to) {
            (Some(from), Some(to)) if from != to => write!(f, " from {from} to {to}")?,
            (Some(node), _) | (_, Some(node)) => write!(f, " on {node}")?,
            (None, None) => {}
        }
        if let Some(reason) = &self.reason {
            write!(f, " (reason: {reason})")?;
        }
        if self.is_blocked { f.write_str(", which is blocked") } else { Ok(()) }
    }
}
