//! The messages of Pacemaker's attribute manager.

use xml::{Document, Element, NodeId};

use crate::PROTOCOL_VERSION;
use crate::table::{Definition, SetType, Task, Update};

/// Task of a message that carries a table.
pub const SYNC: &str = "sync-response";
/// Marks a value of a remote node, whose id is its name.
pub const IS_REMOTE: &str = "attr_is_remote";

/// An empty message with this task.
pub fn new(element: &str, task: &str) -> Document {
    let mut message = Document::new(element);
    let root = message.root();
    for (name, value) in [("t", "attrd"), ("task", task), ("attr_version", PROTOCOL_VERSION)] {
        message.set_attr(root, name, value);
    }
    message
}

/// A message with a table, or a part of one.
pub fn sync(entries: impl IntoIterator<Item = Update>) -> Document {
    let mut message = new("attrd_peer_sync", SYNC);
    for entry in entries {
        let place = message.append(message.root(), "attrd_add_value_xml");
        write(&mut message, place, &entry);
    }
    message
}

/// A message with updates that are applied together.
pub fn updates(updates: &[Update]) -> Document {
    let task = updates.first().map_or(Task::Value, |update| update.task);
    let mut message = new("create_attrd_op", task_name(task));
    for update in updates {
        let root = message.root();
        let place = if updates.len() == 1 { root } else { message.append(root, "op") };
        message.set_attr(place, "task", task_name(update.task));
        write(&mut message, place, update);
    }
    message
}

/// One update in a message. Missing fields are inherited from the message.
#[derive(Debug, Clone, Copy)]
pub struct Entry<'a> {
    own: Element<'a>,
    message: Element<'a>,
}

impl<'a> Entry<'a> {
    /// The updates of a message; none if it has another task.
    pub fn all(message: Element<'a>) -> Vec<Entry<'a>> {
        let task = message.attr("task").unwrap_or("");
        let parts: Vec<Element<'a>> = match task {
            SYNC => message.children().collect(),
            _ if read_task(task).is_none() => Vec::new(),
            _ if message.child("op").is_some() => message.children_named("op").collect(),
            _ => vec![message],
        };
        parts.into_iter().map(|own| Entry { own, message }).collect()
    }

    pub fn name(self) -> Option<&'a str> {
        self.text("attr_name")
    }

    /// A regular expression for the names, in a client's request that has no name.
    pub fn pattern(self) -> Option<&'a str> {
        self.text("attr_regex")
    }

    pub fn node(self) -> Option<&'a str> {
        self.text("attr_host")
    }

    /// The update for this attribute and node.
    pub fn update(self, name: &str, node: &str) -> Update {
        let is_utilization = self.text("attr_set_type") == Some(SetType::Utilization.element());
        let id = if self.text(IS_REMOTE) == Some("1") { Some(node) } else { self.text("attr_host_id") };
        Update {
            // The entries of a table have no task.
            task: self.text("task").and_then(read_task).unwrap_or(Task::Both),
            name: name.to_string(),
            value: self.attr("attr_value").map(str::to_string),
            node: node.to_string(),
            node_id: self.node().and(id).unwrap_or("").to_string(),
            delay_ms: self.text("attr_dampening").and_then(base::configured_interval_ms),
            definition: Definition {
                is_private: self.text("attr_is_private") == Some("1"),
                set: self.text("attr_set").map(str::to_string),
                set_type: if is_utilization { SetType::Utilization } else { SetType::Instance },
            },
        }
    }

    fn attr(self, name: &str) -> Option<&'a str> {
        self.own.attr(name).or_else(|| self.message.attr(name))
    }

    fn text(self, name: &str) -> Option<&'a str> {
        self.attr(name).filter(|text| !text.is_empty())
    }
}

fn task_name(task: Task) -> &'static str {
    match task {
        Task::Value => "update",
        Task::Delay => "update-delay",
        Task::Both => "update-both",
    }
}

/// The kind of update that a message's task names.
pub fn read_task(name: &str) -> Option<Task> {
    [Task::Value, Task::Delay, Task::Both].into_iter().find(|task| task_name(*task) == name)
}

fn write(message: &mut Document, place: NodeId, update: &Update) {
    let Definition { is_private, set, set_type } = &update.definition;
    let is_remote = update.node_id == update.node && update.node.parse::<base::NodeId>().is_err();
    let delay = update.delay_ms.map(|ms| format!("{ms}ms"));
    for (name, value) in [
        ("attr_name", Some(update.name.as_str())),
        ("attr_value", update.value.as_deref()),
        ("attr_host", Some(&update.node)),
        ("attr_host_id", Some(update.node_id.as_str()).filter(|id| !id.is_empty() && !is_remote)),
        (IS_REMOTE, is_remote.then_some("1")),
        ("attr_is_private", Some(if *is_private { "1" } else { "0" })),
        ("attr_dampening", delay.as_deref()),
        ("attr_set", set.as_deref()),
        ("attr_set_type", (*set_type != SetType::Instance).then(|| set_type.element())),
    ] {
        if let Some(value) = value {
            message.set_attr(place, name, value);
        }
    }
}
