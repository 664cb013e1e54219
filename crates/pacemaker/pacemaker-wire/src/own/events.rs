//! The message with which the nodes share their event logs and incidents. Upstream ignores its task.

use base::NodeId;
use xml::{Document, Element};

use super::Field;

const TASK: &str = "relevo_story";
const NODE: Field<NodeId> = Field::new("node");
const SINCE: Field<i64> = Field::new("since_ms");
const UNTIL: Field<i64> = Field::new("until_ms");
const LINE: Field<String> = Field::new("line");
const ANNOUNCED: Field<String> = Field::new("announced");
const INCIDENTS: Field<String> = Field::new("incidents");

/// Entries travel as lines of the event log. A release that lacks a variant reads it as an answer without entries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Message {
    /// Asks a node for its entries between two Unix times.
    Question {
        node: NodeId,
        since_ms: i64,
        until_ms: i64,
    },
    Answer(Vec<String>),
    /// An entry that only the sender knows.
    Announcement(String),
    /// An update of the table of incidents, as JSON.
    Incidents(String),
}

impl Message {
    #[must_use]
    pub fn encode(&self) -> Document {
        let mut message = Document::new(TASK);
        let root = message.root();
        message.set_attr(root, "crm_task", TASK);
        match self {
            Message::Question { node, since_ms, until_ms } => {
                NODE.write(&mut message, node);
                SINCE.write(&mut message, since_ms);
                UNTIL.write(&mut message, until_ms);
            }
            Message::Answer(lines) => {
                for line in lines {
                    let entry = message.append(root, "entry");
                    LINE.write_at(&mut message, entry, line);
                }
            }
            Message::Announcement(line) => ANNOUNCED.write(&mut message, line),
            Message::Incidents(update) => INCIDENTS.write(&mut message, update),
        }
        message
    }

    /// Returns `None` for another task, or a malformed question.
    #[must_use]
    pub fn decode(message: Element<'_>) -> Option<Message> {
        if message.attr("crm_task") != Some(TASK) {
            return None;
        }

        Some(if let Some(line) = ANNOUNCED.read(message) {
            Message::Announcement(line)
        } else if let Some(update) = INCIDENTS.read(message) {
            Message::Incidents(update)
        } else if let Some(node) = NODE.read(message) {
            Message::Question { node, since_ms: SINCE.read(message)?, until_ms: UNTIL.read(message)? }
        } else {
            Message::Answer(message.children_named("entry").filter_map(|entry| LINE.read(entry)).collect())
        })
    }
}
