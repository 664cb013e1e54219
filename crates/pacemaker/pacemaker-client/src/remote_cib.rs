//! A connection to the CIB of another host, as `CIB_port`, `CIB_server`, `CIB_user`, `CIB_passwd` and `CIB_encrypted` ask.

use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::sync::{Once, OnceLock};
use std::time::{Duration, Instant};

use remote_transport::{Credentials, Event, Failure, Links, Security};
use sys::poll::{Interest, wait_one};
use xml::Document;

use crate::connection::parse;
use crate::error::Error;

/// The time for connecting and logging in.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(20);
const LINK: u64 = 1;

fn variable(name: &str) -> Option<String> {
    std::env::var(format!("CIB_{name}")).ok().filter(|value| !value.is_empty())
}

/// A program that opens several connections asks once.
fn password() -> &'static str {
    static PASSWORD: OnceLock<String> = OnceLock::new();
    let ask = || sys::console::ask(&mut std::io::stderr(), "Password: ", false);
    PASSWORD.get_or_init(|| variable("passwd").or_else(ask).unwrap_or_default())
}

/// A user who names only some of the files expects the server to be authenticated, and it is not.
fn warn_of_unused_certificates() {
    const FILES: [&str; 3] = ["ca_file", "cert_file", "key_file"];
    static ONCE: Once = Once::new();
    let missing: Vec<&str> = FILES.into_iter().filter(|name| variable(name).is_none()).collect();
    if missing.len() < FILES.len() {
        let missing = missing.join(" and CIB_");
        ONCE.call_once(|| {
            sys::errln!("warning: the server is not authenticated, because CIB_{missing} must be set too")
        });
    }
}

/// A connection that has logged in.
pub(crate) struct RemoteCib {
    links: Links,
    server: String,
    port: u16,
    received: VecDeque<Event>,
}

impl std::fmt::Debug for RemoteCib {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RemoteCib")
            .field("server", &self.server)
            .field("port", &self.port)
            .finish_non_exhaustive()
    }
}

impl RemoteCib {
    pub fn open(port: u16, client: &str) -> Result<RemoteCib, Error> {
        let (user, password) = (variable("user").unwrap_or_else(|| "hacluster".into()), password());
        let server = variable("server").unwrap_or_else(|| "localhost".into());
        let security = match variable("encrypted").is_none_or(|text| base::parse_bool(&text) != Some(false)) {
            true => Security::of_cib(variable),
            false => Security::CLEAR,
        };
        if security.credentials == Credentials::Anonymous {
            warn_of_unused_certificates();
        }
        let mut links =
            Links::new(base::MAX_STREAM_BYTES).map_err(|error| Error::Protocol(error.to_string()))?;
        links.dial(LINK, &server, port, security);
        let mut cib = RemoteCib { links, server, port, received: VecDeque::new() };
        let deadline = Instant::now() + LOGIN_TIMEOUT;
        let mut login = Document::new("cib_command");
        for (name, value) in [
            ("op", "authenticate"),
            ("user", &user),
            ("password", password),
            ("hidden", "password"),
            ("name", client),
        ] {
            login.set_attr(login.root(), name, value);
        }
        let cause = loop {
            match cib.next_event(deadline) {
                Some(Event::Opened { .. }) => cib.post(&login),
                Some(Event::Message { .. }) => return Ok(cib),
                Some(Event::Closed { failure: Failure::Closed, .. }) => {
                    break format!(
                        "login refused; check the password, that {user} is in the group haclient there, and that \
                         CIB_encrypted and any certificate fit the port"
                    );
                }
                Some(Event::Closed { failure, .. }) => break failure.to_string(),
                Some(Event::Refused { .. }) | None => break "no answer".into(),
            }
        };
        Err(Error::RemoteHost { server: cib.server, port, cause })
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    pub fn post(&mut self, message: &Document) {
        self.links.send(LINK, message.to_text());
        self.links.flush();
    }

    /// The next message, waiting at most `timeout`.
    pub fn receive(&mut self, timeout: Duration) -> Result<Option<Document>, Error> {
        match self.next_event(Instant::now() + timeout) {
            Some(Event::Message { text, .. }) => parse(&text).map(Some),
            Some(_) => Err(Error::NotConnected),
            None => Ok(None),
        }
    }

    /// Readable when a message may be pending.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.links.fd()
    }

    fn next_event(&mut self, deadline: Instant) -> Option<Event> {
        while self.received.is_empty() {
            let left = deadline.saturating_duration_since(Instant::now());
            wait_one(self.links.fd(), Interest::READ, Some(left)).ok().flatten()?;
            self.received.extend(self.links.dispatch());
        }
        self.received.pop_front()
    }
}
