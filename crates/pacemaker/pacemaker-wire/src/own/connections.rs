//! The message with which the nodes tell each other of the connections to virtual IPs. Upstream ignores its task.

use xml::{Document, Element};

use super::Field;

const TASK: &str = "relevo_connections";
/// A message of the crate `connections`, as JSON.
const CONTENT: Field<String> = Field::new("content");

#[must_use]
pub fn encode(content: String) -> Document {
    let mut message = Document::new(TASK);
    message.set_attr(message.root(), "crm_task", TASK);
    CONTENT.write(&mut message, &content);
    message
}

/// Returns `None` for another task.
#[must_use]
pub fn decode(message: Element<'_>) -> Option<String> {
    CONTENT.read(message).filter(|_| message.attr("crm_task") == Some(TASK))
}
