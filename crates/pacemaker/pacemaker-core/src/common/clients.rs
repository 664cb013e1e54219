//! Local IPC clients and their outgoing messages.

use std::collections::{BTreeMap, VecDeque};

use xml::Document;

use crate::interface::{Answer, Request, Service};

/// The cluster user, which has the same privileges as root.
pub const DAEMON_USER: &str = "hacluster";
/// A user id without privileges.
const NOBODY: u32 = 65_534;

/// A connected client.
#[derive(Debug, Clone)]
pub struct Client {
    pub service: Service,
    /// Number of its connection to that service.
    pub conn: u64,
    /// The client id, unique on this node.
    pub uuid: String,
    /// The name that the client reported.
    pub name: String,
    pub uid: u32,
    /// Name of that user.
    pub user: String,
    /// Set if the client has subscribed to CIB changes.
    pub(crate) watcher: Option<Watcher>,
    /// The request that it waits on.
    pub waiting_id: Option<i32>,
    pub(crate) proxied: Option<Proxied>,
}

/// Where a client on a remote node is.
#[derive(Debug, Clone)]
pub(crate) struct Proxied {
    pub node: String,
    pub session: String,
}

/// The user whose ACLs apply to a client's notifications.
#[derive(Debug, Clone)]
pub(crate) struct Watcher {
    pub user: String,
    pub groups: Vec<String>,
}

/// All connected clients.
#[derive(Debug)]
pub struct Clients {
    known: BTreeMap<(Service, u64), Client>,
    next: u64,
    prefix: String,
    answers: VecDeque<Answer>,
}

impl Clients {
    /// `prefix` starts every client id, and must be unique to this run of the daemon.
    pub fn new(prefix: &str) -> Clients {
        Clients { known: BTreeMap::new(), next: 1, prefix: prefix.to_string(), answers: VecDeque::new() }
    }

    /// Adds a client; `name` is used until it reports its own.
    pub fn add(&mut self, service: Service, conn: u64, name: String, (uid, user): (u32, String)) {
        let uuid = format!("{}-{:012x}", self.prefix, self.next);
        self.next += 1;
        let client =
            Client { service, conn, uuid, name, uid, user, watcher: None, waiting_id: None, proxied: None };
        self.known.insert((service, conn), client);
    }

    /// Adds a client on a remote node. Its user is the name of that node.
    pub(crate) fn add_proxied(&mut self, service: Service, conn: u64, proxied: Proxied) {
        self.add(service, conn, "proxy".into(), (NOBODY, proxied.node.clone()));
        self.known.entry((service, conn)).and_modify(|client| client.proxied = Some(proxied));
    }

    pub fn remove(&mut self, service: Service, conn: u64) {
        self.known.remove(&(service, conn));
    }

    /// The next outgoing client message.
    pub fn poll_answer(&mut self) -> Option<Answer> {
        self.answers.pop_front()
    }

    pub(crate) fn client(&self, service: Service, conn: u64) -> Option<&Client> {
        self.known.get(&(service, conn))
    }

    /// The remote node on which the client of a request runs.
    pub(crate) fn remote_node_of(&self, request: &Request) -> Option<&str> {
        Some(&self.client(request.service, request.conn)?.proxied.as_ref()?.node)
    }

    pub(crate) fn client_mut(&mut self, service: Service, conn: u64) -> Option<&mut Client> {
        self.known.get_mut(&(service, conn))
    }

    pub(crate) fn by_uuid(&self, uuid: &str) -> Option<&Client> {
        self.known.values().find(|client| client.uuid == uuid)
    }

    pub(crate) fn has_listeners(&self) -> bool {
        self.known.values().any(|client| client.watcher.is_some())
    }

    pub(crate) fn listeners(&self) -> Vec<(Service, u64, Watcher)> {
        self.known.values().filter_map(|c| Some((c.service, c.conn, c.watcher.clone()?))).collect()
    }

    /// Answers a request that its client waits on.
    pub(crate) fn respond(&mut self, service: Service, conn: u64, id: i32, message: &Document) {
        self.respond_text(service, conn, id, message.to_text());
    }

    pub(crate) fn respond_text(&mut self, service: Service, conn: u64, id: i32, text: String) {
        self.answers.push_back(Answer { service, conn, request: Some(id), text });
    }

    pub(crate) fn event(&mut self, service: Service, conn: u64, text: &str) {
        self.answers.push_back(Answer { service, conn, request: None, text: text.to_string() });
    }

    /// Acknowledges receipt of a request, with a status.
    pub(crate) fn acknowledge(&mut self, request: &Request, status: i32) {
        if request.wants_response {
            let mut ack = Document::new("ack");
            let root = ack.root();
            ack.set_attr(root, "function", "dispatch");
            ack.set_attr(root, "status", &status.to_string());
            self.respond(request.service, request.conn, request.id, &ack);
        }
    }
}
