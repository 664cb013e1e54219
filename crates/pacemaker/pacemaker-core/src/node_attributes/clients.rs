//! Requests of local programs: changes go to all nodes, and queries are answered from this node's table.

use attributes::message::{self, Entry};
use attributes::{PROTOCOL_VERSION, Task, Update};
use base::ExitCode;
use pacemaker_wire::own::attributes::REFRESH;
use regex_lite::Regex;
use xml::{Document, Element};

use super::{Attrd, Context};

/// Lists the values that a request touches. Only a user whom ACLs restrict needs that list.
type Affected<'a> = &'a dyn Fn() -> Vec<Update>;

/// A client and its rights.
pub(super) struct Caller<'a> {
    /// The node on which it runs, which may be a remote node.
    pub node: &'a str,
    pub may_set: &'a dyn Fn(Affected<'_>) -> bool,
    pub keep_readable: &'a dyn Fn(&mut Vec<Update>),
}

impl Caller<'_> {
    fn resolve_localhost<'a>(&'a self, node: &'a str) -> &'a str {
        if node.eq_ignore_ascii_case("localhost") { self.node } else { node }
    }
}

/// Why a request is rejected.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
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
    pub fn status(&self) -> ExitCode {
        match self {
            Refusal::Unknown => ExitCode::PROTOCOL,
            Refusal::NoName | Refusal::BadPattern(_) | Refusal::NoDelay(_) => ExitCode::USAGE,
            Refusal::NoAttribute(_) => ExitCode::NOSUCH,
            Refusal::Denied => ExitCode::INSUFFICIENT_PRIV,
        }
    }
}

impl Attrd {
    /// The peer message that implements a request; `None` if there is nothing to do.
    pub(super) fn message_for_peers(
        &self,
        context: &Context<'_>,
        caller: &Caller<'_>,
        message: &Document,
    ) -> Result<Option<Document>, Refusal> {
        let root = message.root_element();
        let permit =
            |affected: Affected<'_>| if (caller.may_set)(affected) { Ok(()) } else { Err(Refusal::Denied) };
        match root.attr("task").unwrap_or("") {
            "refresh" => {
                permit(&|| self.table.entries(|_| true))?;
                let mut refresh = message::sync([]);
                REFRESH.set(&mut refresh);
                Ok(Some(refresh))
            }
            "clear-failure" => permit(&|| self.cleared_failures(root)).map(|()| Some(message.clone())),
            "peer-remove" => {
                let Some(node) = context.node_to_remove(root) else { return Ok(None) };
                permit(&|| self.table.entries(|name| name.eq_ignore_ascii_case(&node)))?;
                let mut message = message.clone();
                message.set_attr(message.root(), "attr_host", &node);
                Ok(Some(message))
            }
            task if message::read_task(task).is_some() => {
                let updates = self.client_updates(context, caller, root)?;
                permit(&|| updates.iter().flat_map(|update| self.affected_by(update)).collect())?;
                Ok((!updates.is_empty()).then(|| message::updates(&updates)))
            }
            _ => Err(Refusal::Unknown),
        }
    }

    /// Expands patterns, the local node and increments, so that all nodes apply the same updates.
    fn client_updates(
        &self,
        context: &Context<'_>,
        caller: &Caller<'_>,
        message: Element<'_>,
    ) -> Result<Vec<Update>, Refusal> {
        let mut updates = Vec::new();
        for entry in Entry::all(message) {
            let names = match (entry.name(), entry.pattern()) {
                (Some(name), _) => vec![name],
                (None, Some(pattern)) => {
                    let regex = Regex::new(pattern).map_err(|_| Refusal::BadPattern(pattern.to_string()))?;
                    self.table.names().filter(|name| regex.is_match(name)).collect()
                }
                (None, None) => return Err(Refusal::NoName),
            };
            let node = caller.resolve_localhost(entry.node().unwrap_or("localhost"));
            for name in names {
                let mut update = context.identify(entry.update(name, node));
                if update.task == Task::Delay && self.table.definition(name).is_none() {
                    return Err(Refusal::NoAttribute(update.name));
                }
                if update.task != Task::Value && update.delay_ms.is_none() {
                    return Err(Refusal::NoDelay(update.name));
                }
                update.value = update.value.map(|value| self.table.expand(name, node, &value));
                updates.push(update);
            }
        }
        Ok(updates)
    }

    /// The values that an update touches: a different delay applies to those of all nodes.
    fn affected_by(&self, update: &Update) -> Vec<Update> {
        let definition = self.table.definition(&update.name).unwrap_or(&update.definition).clone();
        let mut affected = vec![Update { definition, ..update.clone() }];
        if update.task != Task::Value && update.delay_ms != Some(self.table.delay_ms(&update.name)) {
            affected.extend(self.table.entries_of(&update.name));
        }
        affected
    }

    /// An attribute that the user may not read is reported like one that does not exist.
    pub(super) fn answer_query(
        &self,
        context: &Context<'_>,
        caller: &Caller<'_>,
        query: Element<'_>,
    ) -> Document {
        let mut answer = Document::new("build_query_reply");
        let root = answer.root();
        for (key, text) in [("t", "attrd"), ("subt", "query"), ("attr_version", PROTOCOL_VERSION)] {
            answer.set_attr(root, key, text);
        }
        let name = query.attr("attr_name").unwrap_or("");
        let Some(definition) = self.table.definition(name).cloned() else { return answer };
        let mut entries: Vec<Update> = match query
            .attr("attr_host")
            .map(|node| caller.resolve_localhost(node))
        {
            Some(node) => {
                let value = self.table.value(name, node).map(str::to_string);
                let entry =
                    Update { name: name.into(), value, node: node.into(), definition, ..Update::default() };
                vec![Update { node: node.into(), ..context.identify(entry) }]
            }
            None => self.table.entries_of(name).collect(),
        };
        (caller.keep_readable)(&mut entries);
        if !entries.is_empty() {
            answer.set_attr(root, "attr_name", name);
        }
        for entry in entries {
            let node = answer.append_with(root, "node", &[("attr_host", &entry.node)]);
            if let Some(value) = &entry.value {
                answer.set_attr(node, "attr_value", value);
            }
        }
        answer
    }
}
