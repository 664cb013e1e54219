//! Access to the CIB from other hosts, on the ports that `remote-tls-port` and `remote-clear-port` name.
//!
//! A client logs in as a member of the group `haclient`. It is then a CIB client like a local one, under that user's ACLs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::Read;

use pacemaker_core::{Input, Request, Service};
use remote_transport::{Event, Links, Security};
use sys::child::{Child, ChildExit, Output, Spawn, own_program};
use sys::poll::{Interest, Poller};
use xml::{Document, Element};

use crate::certificates::ExpiryWatch;
use crate::endpoints::DAEMON_GROUP;
use crate::log::Log;
use crate::settings::Settings;

/// These clients are numbered from here on, apart from those of the IPC endpoints.
pub(crate) const FIRST_CONN: u64 = 1 << 40;
/// The argument that makes `pacemaker-based` run [`authenticate_main`].
pub const AUTHENTICATE: &str = "authenticate";

const DAEMON: &str = "pacemaker-based";
const SERVICE: Service = Service::CibReadWrite;
const PORT_ATTRIBUTES: [&str; 2] = ["remote-tls-port", "remote-clear-port"];
/// Password checks that run at once. PAM delays a failure, so this also limits guessing.
const MAX_LOGINS: usize = 16;
const LOGIN_MS: u64 = 10_000;
const MAX_CLIENTS: usize = 256;
/// A user name and password together, in bytes.
const MAX_LOGIN_BYTES: u64 = 8 << 10;

/// A password check in a child process, because PAM and the name services may block.
struct Login {
    child: Child,
    user: String,
    client: String,
    until_ms: u64,
}

pub(crate) struct CibServer {
    pub links: Links,
    /// The poller token of the links and of the password checks.
    token: u64,
    security: Security,
    /// Connections to remote nodes use the same certificates.
    expiry: ExpiryWatch,
    ports: [Option<String>; 2],
    logins: BTreeMap<u64, Login>,
    /// The login messages that wait for a password check to end, at most one for each of the `strangers`.
    waiting: VecDeque<(u64, String)>,
    /// Links that are open and have not logged in.
    strangers: BTreeSet<u64>,
    clients: BTreeSet<u64>,
    log: Log,
}

impl CibServer {
    pub fn new(poller: &Poller, token: u64, settings: &Settings, log: Log) -> Result<CibServer, sys::Errno> {
        let links = Links::new(base::MAX_STREAM_BYTES)?;
        poller.add(links.fd(), token, Interest::READ)?;
        Ok(CibServer {
            links,
            token,
            security: Security::of_cib(|name| settings.text(name).map(str::to_string)),
            expiry: ExpiryWatch::default(),
            ports: [None, None],
            logins: BTreeMap::new(),
            waiting: VecDeque::new(),
            strangers: BTreeSet::new(),
            clients: BTreeSet::new(),
            log,
        })
    }

    /// Call often: opens and closes the ports as the CIB changes, and ends password checks that hang.
    pub fn follow(&mut self, cib: Element<'_>, now_ms: u64) {
        self.expiry.check(&self.security, &self.log, DAEMON, now_ms);
        for login in self.logins.values().filter(|login| login.until_ms <= now_ms) {
            let _ = login.child.signal_group(sys::signal::SIGKILL);
        }
        let ports = PORT_ATTRIBUTES.map(|name| cib.attr(name));
        if ports.iter().copied().eq(self.ports.iter().map(Option::as_deref)) {
            return;
        }
        self.ports = ports.map(|port| port.map(str::to_string));
        self.links.stop_listening();
        for ((name, text), security) in
            PORT_ATTRIBUTES.into_iter().zip(ports).zip([self.security.clone(), Security::CLEAR])
        {
            let is_clear = security == Security::CLEAR;
            let listening = match text.map(|text| text.trim().parse::<u16>()) {
                None | Some(Ok(0)) => continue,
                Some(Ok(port)) => self.links.listen(None, port, security).map_err(|error| error.to_string()),
                Some(Err(_)) => Err("it is not a number from 1 to 65535".into()),
            };
            match listening {
                Ok(address) if is_clear => {
                    self.log.warning(
                        DAEMON,
                        &format!("Accepting CIB clients on {address} without encryption ({name})"),
                    );
                }
                Ok(address) => {
                    self.log.notice(DAEMON, &format!("Accepting CIB clients on {address} ({name})"))
                }
                Err(reason) => self
                    .log
                    .error(DAEMON, &format!("Cannot listen on {name}={}: {reason}", text.unwrap_or(""))),
            }
        }
    }

    /// The connections, requests and disconnections of clients that have logged in.
    pub fn dispatch(&mut self, poller: &Poller, now_ms: u64) -> Vec<Input> {
        let mut inputs = self.end_logins(poller);
        for event in self.links.dispatch() {
            match event {
                Event::Opened { link, .. } => {
                    self.strangers.insert(link);
                }
                Event::Message { link, text } if self.clients.contains(&link) => {
                    inputs.push(request(link, &text))
                }
                Event::Message { link, .. } if self.waiting.iter().any(|(other, _)| *other == link) => {
                    self.refuse(link, "it has not logged in".into())
                }
                Event::Message { link, text } => self.waiting.push_back((link, text)),
                Event::Closed { link, .. } => {
                    self.strangers.remove(&link);
                    let conn = FIRST_CONN + link;
                    inputs.extend(
                        self.clients.remove(&link).then_some(Input::Disconnected { service: SERVICE, conn }),
                    );
                }
                Event::Refused { peer, reason, is_last } => self.log.refusal(DAEMON, peer, &reason, is_last),
            }
        }
        self.waiting.retain(|(link, _)| self.strangers.contains(link));
        while self.logins.len() < MAX_LOGINS
            && let Some((link, text)) = self.waiting.pop_front()
        {
            if let Err(reason) = self.begin_login(poller, now_ms, link, &text) {
                self.refuse(link, reason);
            }
        }
        inputs
    }

    fn refuse(&mut self, link: u64, reason: String) {
        self.strangers.remove(&link);
        self.links.refuse(link, reason);
    }

    fn begin_login(&mut self, poller: &Poller, now_ms: u64, link: u64, text: &str) -> Result<(), String> {
        let message = Document::parse(text)
            .ok()
            .filter(|_| self.strangers.contains(&link) && !self.logins.contains_key(&link));
        let login =
            message.as_ref().map(Document::root_element).filter(|root| root.attr("op") == Some(AUTHENTICATE));
        let (user, password) = login
            .and_then(|root| root.attr("user").zip(root.attr("password")))
            .ok_or("it has not logged in")?;
        if self.clients.len() >= MAX_CLIENTS {
            return Err(format!("the limit is {MAX_CLIENTS} clients"));
        }
        let mut spawn = Spawn::new(own_program()).arg(DAEMON).arg(AUTHENTICATE);
        (spawn.stdin, spawn.output) = (Some(format!("{user}\0{password}").into_bytes()), Output::Discard);
        let child = spawn.launch().map_err(|error| format!("cannot check its password: {error}"))?;
        poller.add(child.exit_fd(), self.token, Interest::READ).map_err(|error| error.to_string())?;
        let client = login.and_then(|root| root.attr("name")).unwrap_or("remote").to_string();
        self.logins
            .insert(link, Login { child, user: user.to_string(), client, until_ms: now_ms + LOGIN_MS });
        Ok(())
    }

    fn end_logins(&mut self, poller: &Poller) -> Vec<Input> {
        let exit = |(link, login): (&u64, &mut Login)| Some((*link, login.child.try_wait().ok().flatten()?));
        let ended: Vec<(u64, ChildExit)> = self.logins.iter_mut().filter_map(exit).collect();
        let mut inputs = Vec::new();
        for (link, exit) in ended {
            let Some(Login { child, user, client, .. }) = self.logins.remove(&link) else { continue };
            let _ = poller.remove(child.exit_fd());
            if exit != ChildExit::Code(0) {
                self.refuse(
                    link,
                    format!("wrong password for user {user:?}, or not a member of {DAEMON_GROUP}"),
                );
            } else if self.strangers.remove(&link) {
                self.log.notice(DAEMON, &format!("Remote CIB client connection accepted for user {user}"));
                self.links.trust(link);
                self.links
                    .send(link, format!("<cib_result cib_op=\"register\" cib_clientid=\"remote-{link}\"/>"));
                self.clients.insert(link);
                // The name decides what the user may do; the id only marks it as not root.
                inputs.push(Input::Connected {
                    service: SERVICE,
                    conn: FIRST_CONN + link,
                    name: client,
                    uid: u32::MAX,
                    user,
                });
            }
        }
        inputs
    }
}

fn request(link: u64, text: &str) -> Input {
    let mut message = Document::parse(text).ok();
    if let Some(message) = &mut message {
        // As upstream, not even the cluster user may act for another one from afar.
        message.remove_attr(message.root(), "cib_user");
    }
    // These clients expect no acknowledgements. The reply to a call does not depend on the flag.
    let conn = FIRST_CONN + link;
    Input::Request(Request { service: SERVICE, conn, id: 0, wants_response: false, message, groups: None })
}

/// Reads a user name, a NUL and a password from standard input. Returns 0 if that user may log in.
pub fn authenticate_main() -> i32 {
    let mut text = String::new();
    let read = std::io::stdin().take(MAX_LOGIN_BYTES).read_to_string(&mut text);
    let Some((user, password)) = read.ok().and_then(|_| text.split_once('\0')) else { return 1 };
    let service = std::env::var("CIB_pam_service").unwrap_or_else(|_| "login".into());
    let is_member = sys::accounts::groups_of(user).iter().any(|group| group == DAEMON_GROUP);
    i32::from(!is_member || sys::pam::check_password(&service, user, password).is_err())
}
