//! Requests of local programs: changes go to all nodes, and queries are answered from this node's table.

use attributes::message::{self, Entry};
use attributes::{PROTOCOL_VERSION, Task, Update};
use base::ExitCode;
use regex_lite::Regex;
use xml::{Document, Element};

use super::{DAEMON, REFRESH};
use crate::clients::Request;
use crate::core::Pacemaker;

/// Why a request is rejected.
#[derive(Debug, thiserror::Error)]
enum Refusal {
    #[error("invalid request")]
    Unknown,
    #[error("the request has neither an attribute name nor a pattern")]
    NoName,
    #[error("'{0}' is not a valid regular expression")]
    BadPattern(String),
    #[error("attribute {0} does not exist")]
    NoAttribute(String),
    #[error("no valid delay was given for attribute {0}")]
    NoDelay(String),
    #[error("denied by ACLs")]
    Denied,
}

impl Refusal {
    fn status(&self) -> ExitCode {
        match self {
            Refusal::Unknown => ExitCode::PROTOCOL,
            Refusal::NoName | Refusal::BadPattern(_) | Refusal::NoDelay(_) => ExitCode::USAGE,
            Refusal::NoAttribute(_) => ExitCode::NOSUCH,
            Refusal::Denied => ExitCode::INSUFFICIENT_PRIV,
        }
    }
}

impl Pacemaker {
    pub(crate) fn attribute_request(&mut self, request: Request) {
        let Some(message) = &request.message else {
            return self.clients.acknowledge(&request, ExitCode::PROTOCOL.0);
        };
        let task = message.root_element().attr("task").unwrap_or("");
        if task == "query" {
            let answer = self.attribute_answer(&request, message.root_element());
            return self.clients.respond(request.service, request.conn, request.id, &answer);
        }
        match self.message_for_peers(&request, message) {
            Ok(message) => {
                self.clients.acknowledge(&request, 0);
                message.iter().for_each(|message| self.send_to_attrd(message));
            }
            Err(refusal) => {
                let user = self.requester(&request).unwrap_or("");
                self.log.warning(DAEMON, &format!("Refused the {task} request of user {user}: {refusal}"));
                self.clients.acknowledge(&request, refusal.status().0);
            }
        }
    }

    /// The peer message that implements a request; `None` if there is nothing to do.
    fn message_for_peers(&self, request: &Request, message: &Document) -> Result<Option<Document>, Refusal> {
        let root = message.root_element();
        let permit = |affected: &dyn Fn() -> Vec<Update>| match self.may_set_attributes(request, affected) {
            true => Ok(()),
            false => Err(Refusal::Denied),
        };
        match root.attr("task").unwrap_or("") {
            "refresh" => {
                permit(&|| self.attributes.entries(|_| true))?;
                let mut refresh = message::sync([]);
                refresh.set_attr(refresh.root(), REFRESH, "1");
                Ok(Some(refresh))
            }
            "clear-failure" => permit(&|| self.cleared_failures(root)).map(|()| Some(message.clone())),
            "peer-remove" => {
                let Some(node) = self.node_to_remove(root) else { return Ok(None) };
                permit(&|| self.attributes.entries(|name| name.eq_ignore_ascii_case(&node)))?;
                let mut message = message.clone();
                message.set_attr(message.root(), "attr_host", &node);
                Ok(Some(message))
            }
            task if message::read_task(task).is_some() => {
                let updates = self.client_updates(request, root)?;
                permit(&|| updates.iter().flat_map(|update| self.affected_by(update)).collect())?;
                Ok((!updates.is_empty()).then(|| message::updates(&updates)))
            }
            _ => Err(Refusal::Unknown),
        }
    }

    /// Expands patterns, the local node and increments, so that all nodes apply the same updates.
    fn client_updates(&self, request: &Request, message: Element<'_>) -> Result<Vec<Update>, Refusal> {
        let mut updates = Vec::new();
        for entry in Entry::all(message) {
            let names = match (entry.name(), entry.pattern()) {
                (Some(name), _) => vec![name],
                (None, Some(pattern)) => {
                    let regex = Regex::new(pattern).map_err(|_| Refusal::BadPattern(pattern.to_string()))?;
                    self.attributes.names().filter(|name| regex.is_match(name)).collect()
                }
                (None, None) => return Err(Refusal::NoName),
            };
            let node = self.resolve_localhost(request, entry.node().unwrap_or("localhost"));
            for name in names {
                let mut update = self.identify(entry.update(name, node));
                if update.task == Task::Delay && self.attributes.definition(name).is_none() {
                    return Err(Refusal::NoAttribute(update.name));
                }
                if update.task != Task::Value && update.delay_ms.is_none() {
                    return Err(Refusal::NoDelay(update.name));
                }
                update.value = update.value.map(|value| self.attributes.expand(name, node, &value));
                updates.push(update);
            }
        }
        Ok(updates)
    }

    fn resolve_localhost<'a>(&'a self, request: &Request, node: &'a str) -> &'a str {
        let own = || self.clients.remote_node_of(request).unwrap_or(&self.identity.name);
        if node.eq_ignore_ascii_case("localhost") { own() } else { node }
    }

    /// The values that an update touches: a different delay applies to those of all nodes.
    fn affected_by(&self, update: &Update) -> Vec<Update> {
        let definition = self.attributes.definition(&update.name).unwrap_or(&update.definition).clone();
        let mut affected = vec![Update { definition, ..update.clone() }];
        if update.task != Task::Value && update.delay_ms != Some(self.attributes.delay_ms(&update.name)) {
            affected.extend(self.attributes.entries_of(&update.name));
        }
        affected
    }

    /// An attribute that the user may not read is reported like one that does not exist.
    fn attribute_answer(&self, request: &Request, query: Element<'_>) -> Document {
        let mut answer = Document::new("build_query_reply");
        let root = answer.root();
        for (key, text) in [("t", "attrd"), ("subt", "query"), ("attr_version", PROTOCOL_VERSION)] {
            answer.set_attr(root, key, text);
        }
        let name = query.attr("attr_name").unwrap_or("");
        let Some(definition) = self.attributes.definition(name).cloned() else { return answer };
        let mut entries: Vec<Update> = match query
            .attr("attr_host")
            .map(|node| self.resolve_localhost(request, node))
        {
            Some(node) => {
                let value = self.attributes.value(name, node).map(str::to_string);
                let entry =
                    Update { name: name.into(), value, node: node.into(), definition, ..Update::default() };
                vec![Update { node: node.into(), ..self.identify(entry) }]
            }
            None => self.attributes.entries_of(name).collect(),
        };
        self.keep_readable_attributes(request, &mut entries);
        if !entries.is_empty() {
            answer.set_attr(root, "attr_name", name);
        }
        for entry in entries {
            let node = answer.append_with(root, "node", &[("attr_host", &entry.node)]);
            entry.value.iter().for_each(|value| answer.set_attr(node, "attr_value", value));
        }
        answer
    }
}
