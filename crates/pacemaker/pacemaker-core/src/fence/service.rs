//! The fencer with its clients, embedded in the daemon or stand-alone.

use std::collections::BTreeSet;

use fencer::{Conclusion, Fencer, Now, Output, Requester, Run, Trust};
use xml::Document;

use crate::common::acl::user_of;
use crate::common::{Clients, DAEMON_USER};
use crate::interface::{Identity, Level, Request, Service};

/// An action for the caller.
#[derive(Debug)]
pub enum Todo {
    /// Run a fence agent, and report its result to `core`.
    Run(Run),
    Kill(u64),
    Interrupt(u64),
    /// Send to the fencer group.
    Send {
        to: Option<String>,
        text: String,
    },
    Log(Level, String),
    Concluded(Conclusion),
    /// An answer to a request of the daemon itself.
    Answered {
        client: String,
        message: Document,
    },
    EndHost,
    AwaitsRemoteNode(String),
}

/// A running fencer.
#[derive(Debug)]
pub struct FenceService {
    pub core: Fencer,
    /// Id prefix of in-process clients.
    own_prefix: String,
}

impl FenceService {
    /// `uuid` identifies this run of the program, `seed` is for ids and delays.
    pub fn new(identity: &Identity, uuid: &str, pid: u32, seed: u64) -> FenceService {
        let core = Fencer::new(fencer::Config {
            id: identity.id,
            name: identity.name.clone(),
            pid,
            nodes: identity.nodes.clone(),
            seed,
        });
        FenceService { core, own_prefix: format!("{uuid}-own-") }
    }

    /// Id of an in-process client.
    pub(crate) fn own_client(&self, name: &str) -> String {
        format!("{}{name}", self.own_prefix)
    }

    /// Delivers replies to clients until there is an action for the caller.
    pub fn next(&mut self, clients: &mut Clients) -> Option<Todo> {
        while let Some(output) = self.core.poll_output() {
            match output {
                Output::Run(order) => return Some(Todo::Run(order)),
                Output::Kill(run) => return Some(Todo::Kill(run)),
                Output::Interrupt(run) => return Some(Todo::Interrupt(run)),
                Output::Send { to, message } => return Some(Todo::Send { to, text: message.to_text() }),
                Output::Answer { client, is_awaited, message } => {
                    if client.starts_with(&self.own_prefix) {
                        return Some(Todo::Answered { client, message });
                    }
                    self.answer(clients, &client, is_awaited, &message);
                }
                Output::Concluded(conclusion) => return Some(Todo::Concluded(conclusion)),
                Output::EndHost => return Some(Todo::EndHost),
                Output::AwaitsRemoteNode(node) => return Some(Todo::AwaitsRemoteNode(node)),
                Output::Log(level, text) => return Some(Todo::Log(level_of(level), text)),
            }
        }
        None
    }

    fn answer(&mut self, clients: &mut Clients, client: &str, is_awaited: bool, message: &Document) {
        let Some(known) = clients.by_uuid(client) else {
            // Clients of other nodes are answered there.
            return self.core.handle_client_gone(client);
        };
        let (service, conn) = (known.service, known.conn);
        let waiting = clients.client_mut(service, conn).and_then(|client| match is_awaited {
            true => client.waiting_id.take(),
            false => None,
        });
        match waiting {
            Some(id) => clients.respond(service, conn, id, message),
            None => clients.event(service, conn, &message.to_text()),
        }
    }

    /// Handles a local client's request. If ACLs restrict its user, `readable` lists the resources that it may read.
    pub fn request(
        &mut self,
        now: Now,
        clients: &mut Clients,
        request: Request,
        readable: Option<BTreeSet<String>>,
    ) {
        let Some(message) = &request.message else {
            return clients.acknowledge(&request, base::ExitCode::PROTOCOL.0);
        };
        let Some(client) = clients.client_mut(Service::Fencer, request.conn) else { return };
        if request.wants_response {
            client.waiting_id = Some(request.id);
        }
        if !client.name.contains('.') {
            let name = message.root_element().attr("st_clientname").unwrap_or("unknown");
            client.name = format!("{name}.{}", client.name);
        }
        let trust = match readable {
            Some(readable) => Trust::Asks(readable),
            None if client.uid == 0 || client.user == DAEMON_USER || client.proxied.is_some() => Trust::Full,
            None => Trust::Fences,
        };
        let mut identified = message.clone();
        Requester::identify(&mut identified, user_of(message, client));
        self.core.handle_client(now, &client.uuid, &client.name, trust, identified);
    }
}

fn level_of(level: fencer::Level) -> Level {
    match level {
        fencer::Level::Error => Level::Error,
        fencer::Level::Warning => Level::Warning,
        fencer::Level::Notice => Level::Notice,
        fencer::Level::Info => Level::Info,
        fencer::Level::Debug => Level::Debug,
    }
}
