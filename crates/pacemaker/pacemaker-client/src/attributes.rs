//! Client for transient node attributes (`attrd`).

use std::time::Duration;

use base::{CibError, ExitCode};
use xml::Document;

use crate::connection::Connection;
use crate::error::Error;
use crate::history::FailedOperation;
use crate::place::Place;

const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A change of one attribute on one node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Update<'a> {
    pub name: &'a str,
    /// `None` removes the attribute.
    pub value: Option<&'a str>,
    /// `None`: the local node.
    pub node: Option<&'a str>,
    /// The node is a remote or guest node. Without this, upstream waits for its Corosync id and never writes the value.
    pub is_remote: bool,
    /// Time to wait for more changes before writing, with unit ("5s").
    pub dampening: Option<&'a str>,
    pub set: Option<&'a str>,
    /// Kept in memory only, never written to the configuration.
    pub private: bool,
    /// A new attribute is a utilization attribute.
    pub utilization: bool,
    /// `update`, `update-both` or `update-delay`.
    pub task: Option<&'a str>,
    /// The name is a regular expression.
    pub pattern: bool,
}

/// Value of an attribute on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Value {
    pub node: String,
    pub value: Option<String>,
}

/// A connection to the attribute manager.
#[derive(Debug)]
pub struct Attributes {
    connection: Connection,
    client: String,
    /// The user's target CIB. The live cluster is changed only if it is the target.
    place: Place,
}

impl Attributes {
    /// # Errors
    /// [`Error::NotConnected`] if the attribute manager is not running.
    pub fn open(client: &str, place: &Place) -> Result<Attributes, Error> {
        let connection = Connection::open("attrd")?;
        Ok(Attributes { connection, client: client.to_string(), place: place.clone() })
    }

    /// # Errors
    /// On a connection error.
    pub fn update(&mut self, update: &Update<'_>) -> Result<(), Error> {
        self.place.must_be_live("this command would change the attribute in the live cluster")?;
        let flag = |on: bool| Some(if on { "1" } else { "0" });
        let name = if update.pattern { "attr_regex" } else { "attr_name" };
        self.send(&[
            (name, Some(update.name)),
            ("task", Some(update.task.unwrap_or("update"))),
            ("attr_value", update.value),
            ("attr_dampening", update.dampening),
            ("attr_host", update.node),
            ("attr_set", update.set),
            ("attr_set_type", update.utilization.then_some("utilization")),
            ("attr_is_remote", flag(update.is_remote)),
            ("attr_is_private", flag(update.private)),
        ])
        .map(|_| ())
    }

    /// Sets or removes attributes of the local node in one request, which Pacemaker accepts from release 2.1.5.
    ///
    /// # Errors
    /// On a connection error.
    pub fn update_all(&mut self, values: &[(String, Option<String>)]) -> Result<(), Error> {
        self.place.must_be_live("this command would change the attributes in the live cluster")?;

        let mut message = self.message(&[("task", Some("update"))]);
        for (name, value) in values {
            let entry = message.append(message.root(), "op");
            message.set_attr(entry, "task", "update");
            message.set_attr(entry, "attr_name", name);
            if let Some(value) = value {
                message.set_attr(entry, "attr_value", value);
            }
        }
        self.request(&message).map(|_| ())
    }

    /// Clears failures, optionally limited to a resource, an operation and a node.
    ///
    /// # Errors
    /// On a connection error.
    pub fn clear_failures(
        &mut self,
        resource: Option<&str>,
        operation: Option<(&str, &str)>,
        node: Option<&str>,
    ) -> Result<(), Error> {
        self.place.must_be_live("this command would clear failures in the live cluster")?;
        self.send(&[
            ("task", Some("clear-failure")),
            ("attr_host", node),
            ("attr_resource", resource),
            ("attr_clear_operation", operation.map(|(name, _)| name)),
            ("attr_clear_interval", operation.map(|(_, interval)| interval)),
            ("attr_is_remote", Some("0")),
        ])
        .map(|_| ())
    }

    /// Clears failures, selecting the operation by its interval.
    ///
    /// # Errors
    /// On a connection error.
    pub fn forget_failures(
        &mut self,
        resource: Option<&str>,
        operation: Option<FailedOperation<'_>>,
        node: Option<&str>,
    ) -> Result<(), Error> {
        let interval = operation.map(|operation| format!("{}ms", operation.interval_ms)).unwrap_or_default();
        self.clear_failures(resource, operation.map(|operation| (operation.name, interval.as_str())), node)
    }

    /// Values of one attribute, on one node or on all.
    ///
    /// # Errors
    /// On a connection error.
    pub fn query(&mut self, name: &str, node: Option<&str>) -> Result<Vec<Value>, Error> {
        let reply = self.send(&[("attr_name", Some(name)), ("task", Some("query")), ("attr_host", node)])?;
        let root = reply.root_element();
        let nodes = root.children_named("node").map(|n| Value {
            node: n.attr("attr_host").unwrap_or_default().to_string(),
            value: n.attr("attr_value").map(str::to_string),
        });
        Ok(nodes.collect())
    }

    /// Writes all values to the configuration again.
    ///
    /// # Errors
    /// On a connection error.
    pub fn refresh(&mut self) -> Result<(), Error> {
        self.place.must_be_live("this command would write the attributes to the live cluster")?;
        self.send(&[("task", Some("refresh"))]).map(|_| ())
    }

    /// Removes a node's attributes.
    ///
    /// # Errors
    /// On a connection error.
    pub fn purge(&mut self, node: &str) -> Result<(), Error> {
        self.place.must_be_live("this command would remove the node from the live cluster")?;
        self.send(&[("task", Some("peer-remove")), ("attr_host", Some(node))]).map(|_| ())
    }

    fn send(&mut self, attributes: &[(&str, Option<&str>)]) -> Result<Document, Error> {
        self.request(&self.message(attributes))
    }

    fn message(&self, attributes: &[(&str, Option<&str>)]) -> Document {
        let mut message = Document::new("create_attrd_op");
        let root = message.root();
        message.set_attr(root, "t", "attrd");
        message.set_attr(root, "src", &self.client);
        for (name, value) in attributes {
            if let Some(value) = value {
                message.set_attr(root, name, value);
            }
        }
        message
    }

    fn request(&mut self, message: &Document) -> Result<Document, Error> {
        let reply = self.connection.request(message, CALL_TIMEOUT)?;
        if is_denied(&reply) {
            return Err(Error::Refused { error: CibError::Denied, details: None });
        }
        Ok(reply)
    }
}

/// Only ACLs cause a change to be rejected. Upstream's daemon acknowledges every change with a status that means "not yet
/// done".
fn is_denied(reply: &Document) -> bool {
    reply.root_element().attr("status") == Some(ExitCode::INSUFFICIENT_PRIV.0.to_string().as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_acknowledgement_is_no_refusal() {
        let is_denied = |text: &str| is_denied(&Document::parse(text).unwrap());
        assert!(is_denied("<ack status='4'/>"));
        // Pacemaker 2.1.5's reply to an update.
        assert!(!is_denied("<ack function='attrd_ipc_dispatch' line='640' status='112'/>"));
        assert!(!is_denied("<ack status='0'/>") && !is_denied("<attrd_response/>"));
    }
}
