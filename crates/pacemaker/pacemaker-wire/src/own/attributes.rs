//! Additions to the tables that the attribute managers exchange.

use std::collections::BTreeSet;

use super::{Field, Flag, Value};

/// Describes the sender's own values in a table.
pub const OWN_VALUES: Field<OwnValues> = Field::new("relevo_own");
/// Marks an empty table that asks all nodes to end their write delays.
pub const REFRESH: Flag = Flag::new("relevo_refresh", "1");
/// In the saved table, and in those of a node that has just restored it: the attributes that it has set for other nodes.
pub const SET_FOR_OTHERS: Field<BTreeSet<String>> = Field::new("relevo_set_for_others");

/// A transient attribute of the DC: a text that says which action it holds back, and what ends the wait.
pub const HELD_ACTION: &str = "#held-action";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnValues {
    /// The sender has no other values than these.
    Complete,
    /// The sender saved these values before it crashed.
    Saved,
}

impl Value for OwnValues {
    fn encode(&self) -> String {
        match self {
            OwnValues::Complete => "complete".into(),
            OwnValues::Saved => "saved".into(),
        }
    }

    fn decode(text: &str) -> Option<OwnValues> {
        match text {
            "complete" => Some(OwnValues::Complete),
            "saved" => Some(OwnValues::Saved),
            _ => None,
        }
    }
}

/// A JSON array, because names may contain spaces.
impl Value for BTreeSet<String> {
    fn encode(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    fn decode(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }
}
