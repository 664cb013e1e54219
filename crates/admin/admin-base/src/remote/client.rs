//! Sending requests to several hosts in parallel, each with its own timeout.

use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant};

use pcsd_client::{Connection, Request, send_on, send_over};
use tokio::runtime::Runtime;

use super::ssh::Ssh;
use super::ssh_connection::block_interruptions;
use super::{Host, responses};

/// The body of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Body {
    /// A GET.
    None,
    /// Fields of a form.
    Form(Vec<(String, String)>),
    /// A content type and a text.
    Text(&'static str, String),
}

/// One request to one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call {
    pub host: Host,
    /// Path below the root: `remote/auth`.
    pub path: String,
    pub body: Body,
    pub timeout: Duration,
}

/// How a request reaches its host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transport {
    Pcsd,
    Ssh,
}

impl Transport {
    fn advice(self) -> &'static str {
        match self {
            Transport::Pcsd => {
                ", check if pcsd is running there or try setting higher timeout with --request-timeout option"
            }
            Transport::Ssh => " over SSH",
        }
    }
}

/// Why there is no usable response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReplyError {
    #[error("Unable to connect to {node}{} ({cause})", transport.advice())]
    Unreachable { node: String, transport: Transport, cause: String },
    #[error("Unable to authenticate to {0} - (HTTP error: 401), try running 'pcs host auth {0}'")]
    Unauthorized(String),
    #[error("{0}: Permission denied - (HTTP error: 403)")]
    Denied(String),
    #[error("Error connecting to {node} - (HTTP error: {status})")]
    Status { node: String, status: u16, body: String },
    /// The status is 200, but the body is not one that pcsd sends for this request.
    #[error("{node}: Invalid format of response ({path} returned '{excerpt}')")]
    InvalidResponse { node: String, path: String, excerpt: String },
}

/// The body of a successful, valid response.
pub type Reply = Result<String, ReplyError>;

/// An event while parallel requests are in progress.
#[derive(Debug)]
pub enum CallEvent<'a> {
    Reply(&'a Host, Reply),
    /// Sent once a second: the hosts that have not responded, and the elapsed time.
    Pending(&'a [String], Duration),
}

const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// How long a connection is kept for an operation's next step. pcsd closes it after three times as long, and a request sent
/// at that very moment would be lost.
const KEEP_ALIVE: Duration = Duration::from_secs(5);

/// The open connections by address and port, with the time of their last response.
static CONNECTIONS: Mutex<BTreeMap<(String, u16), (Connection, Instant)>> = Mutex::new(BTreeMap::new());
/// The runtime that owns the connections.
static RUNTIME: LazyLock<std::io::Result<Runtime>> = LazyLock::new(|| {
    tokio::runtime::Builder::new_current_thread().enable_all().on_thread_start(block_interruptions).build()
});

/// The tokens that this process has had replaced, in that order: a host with its old token, and the new one. A plan holds its
/// hosts from the start, and a host that removes itself must not store the new tokens.
static REPLACED: Mutex<Vec<(Host, String)>> = Mutex::new(Vec::new());

/// Makes the later requests of this process use a host's new token.
pub fn replace_token(host: &Host, token: &str) {
    let old = with_current_token(host);
    REPLACED.lock().unwrap_or_else(PoisonError::into_inner).push((old, token.into()));
}

pub(super) fn with_current_token(host: &Host) -> Host {
    let mut host = host.clone();
    for (old, new) in REPLACED.lock().unwrap_or_else(PoisonError::into_inner).iter() {
        if (&old.name, &old.token) == (&host.name, &host.token) {
            host.token.clone_from(new);
        }
    }
    host
}

/// Sends requests to several hosts in parallel, on the calling thread.
#[derive(Debug)]
pub struct Client {
    runtime: &'static Runtime,
    ssh: Option<Ssh>,
}

impl Client {
    /// # Errors
    /// When the event loop cannot be created.
    pub fn new() -> Result<Client, &'static std::io::Error> {
        RUNTIME.as_ref().map(|runtime| Client { runtime, ssh: None })
    }

    /// Sends the requests over SSH, if it is given, instead of to the hosts' pcsd.
    #[must_use]
    pub fn over(self, ssh: Option<Ssh>) -> Client {
        Client { ssh, ..self }
    }

    /// Sends all requests at once. `each` gets the replies as they arrive.
    pub fn run(&self, calls: Vec<Call>, mut each: impl FnMut(&Host, Reply)) {
        self.follow(calls, |event| {
            if let CallEvent::Reply(host, reply) = event {
                each(host, reply);
            }
        });
    }

    /// The same, with progress events.
    pub fn follow(&self, calls: Vec<Call>, mut each: impl FnMut(CallEvent<'_>)) {
        if crate::dry_run::is_on() {
            return crate::dry_run::calls::follow(calls, &|calls, each| self.make(calls, each), &mut each);
        }
        self.make(calls, &mut each);
    }

    fn make(&self, calls: Vec<Call>, each: &mut dyn FnMut(CallEvent<'_>)) {
        let mut pending: Vec<String> = calls.iter().map(|call| call.host.name.clone()).collect();
        self.runtime.block_on(async {
            let begin = Instant::now();
            let mut tasks = tokio::task::JoinSet::new();
            for call in calls {
                match self.ssh.as_ref().filter(|ssh| !ssh.through_pcsd.contains_key(&call.host.name)) {
                    Some(ssh) => tasks.spawn(perform_over_ssh(ssh.clone(), call)),
                    None => tasks.spawn(perform(call)),
                };
            }
            loop {
                match tokio::time::timeout(PROGRESS_INTERVAL, tasks.join_next()).await {
                    Ok(None) => break,
                    Ok(Some(done)) => {
                        if let Ok((host, reply)) = done {
                            if let Some(place) = pending.iter().position(|name| *name == host.name) {
                                pending.remove(place);
                            }
                            each(CallEvent::Reply(&host, reply));
                        }
                    }
                    Err(_) => each(CallEvent::Pending(&pending, begin.elapsed())),
                }
            }
        });
    }
}

async fn perform(call: Call) -> (Host, Reply) {
    let Call { host, path, body, timeout } = call;
    let token = with_current_token(&host).token;
    let cookies = if token.is_empty() { String::new() } else { cookies(&token, &path, acting_user()) };
    let request = match body {
        Body::None => Request::get(path),
        Body::Form(fields) => Request::form(path, &fields),
        Body::Text(kind, text) => Request::post(path, kind, text),
    };
    let connections = || CONNECTIONS.lock().unwrap_or_else(PoisonError::into_inner);
    let place = (host.address.clone(), host.port);
    let mut connection = connections()
        .remove(&place)
        .filter(|(_, used)| used.elapsed() < KEEP_ALIVE)
        .map(|(connection, _)| connection);
    let answer = send_on(&mut connection, &host.address, host.port, &cookies, &request, timeout).await;
    // A host that refuses a request may not have read all of it.
    if let (Some(connection), Ok((200..=299, _))) = (connection, &answer) {
        connections().insert(place, (connection, Instant::now()));
    }
    let reply = match answer {
        Ok((status, body)) => classify(&host, &request.path, status, body),
        Err(cause) => Err(unreachable(&host, Transport::Pcsd, &cause)),
    };
    (host, reply)
}

async fn perform_over_ssh(ssh: Ssh, call: Call) -> (Host, Reply) {
    let reply = match ssh.send(&call).await {
        Ok((status, body)) => classify(&call.host, &call.path, status, body),
        Err(cause) => Err(unreachable(&call.host, Transport::Ssh, &cause)),
    };
    (call.host, reply)
}

fn unreachable(host: &Host, transport: Transport, cause: &impl ToString) -> ReplyError {
    ReplyError::Unreachable { node: host.name.clone(), transport, cause: cause.to_string() }
}

fn classify(host: &Host, path: &str, status: u16, body: String) -> Reply {
    let node = host.name.clone();
    match status {
        200..=299 if responses::is_valid(path, &body) => Ok(body),
        200..=299 => {
            Err(ReplyError::InvalidResponse { node, path: path.into(), excerpt: responses::excerpt(&body) })
        }
        401 => Err(ReplyError::Unauthorized(node)),
        403 => Err(ReplyError::Denied(node)),
        status => Err(ReplyError::Status { node, status, body }),
    }
}

/// Requests that only propagate a decision made on this node. They are sent as the superuser, whoever made the decision.
const PROPAGATING: [&str; 2] = ["remote/known_hosts_change", "remote/get_configs"];

/// The user and groups for whom this process acts, as set by the pcsd that started it.
fn acting_user() -> Option<(String, String)> {
    let value = |name| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
    let user = value("CIB_user").filter(|_| rustix::process::geteuid().is_root())?;
    Some((user, value("CIB_user_groups").unwrap_or_default()))
}

/// The token is the superuser's. The acting user is sent with it, so that the other node checks that user's permissions.
fn cookies(token: &str, path: &str, user: Option<(String, String)>) -> String {
    use base64::Engine as _;
    let Some((user, groups)) = user.filter(|_| !PROPAGATING.contains(&path)) else {
        return format!("token={token}");
    };
    let user: String = user.chars().filter(|c| c.is_ascii_graphic() && *c != ';').collect();
    let groups = base64::engine::general_purpose::STANDARD.encode(groups.trim());
    format!("token={token};CIB_user={user};CIB_user_groups={groups}")
}

/// The Unix socket of the local pcsd.
const SOCKET: &str = "/run/pcsd.socket";

/// Why the local pcsd gave no usable response.
#[derive(Debug, thiserror::Error)]
pub enum LocalError {
    #[error("You must be a member of the group haclient to use the cluster")]
    NotInGroup,
    #[error("Permission denied")]
    Denied,
    #[error("The local pcsd returned HTTP error {0}")]
    Status(u16),
    #[error("pcsd is not responding")]
    Timeout,
    #[error(transparent)]
    Request(#[from] pcsd_client::Error),
}

/// Sends a request to the local pcsd, which identifies the caller by the socket. `None` if the socket is unavailable.
pub fn send_to_local(
    path: &str,
    form: &[(String, String)],
    limit: Duration,
) -> Option<Result<String, LocalError>> {
    let request = Request::form(path, form);
    RUNTIME.as_ref().ok()?.block_on(async {
        let stream = tokio::net::UnixStream::connect(SOCKET).await.ok()?;
        let exchange = async {
            match send_over(stream, "localhost", "", &request).await? {
                (200..=399, text) => Ok(text),
                (401, _) => Err(LocalError::NotInGroup),
                (403, _) => Err(LocalError::Denied),
                (status, _) => Err(LocalError::Status(status)),
            }
        };
        Some(tokio::time::timeout(limit, exchange).await.unwrap_or(Err(LocalError::Timeout)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreachable_host_is_named() {
        let host = Host { address: "127.0.0.1".into(), port: 1, ..Host::unknown("n1") };
        let call = Call {
            host,
            path: "remote/check_auth".into(),
            body: Body::None,
            timeout: Duration::from_secs(5),
        };
        let mut replies = Vec::new();
        Client::new().unwrap().run(vec![call], |host, reply| replies.push((host.name.clone(), reply)));
        let (name, Err(error)) = &replies[0] else { panic!("answered") };
        assert_eq!(name, "n1");
        assert!(error.to_string().starts_with("Unable to connect to n1, check if pcsd is running there"));
    }

    #[test]
    fn the_user_is_sent_with_the_request() {
        let ana = || Some(("a;na".to_string(), "haclient ops".to_string()));
        assert_eq!(cookies("t1", "remote/cluster_stop", None), "token=t1");
        assert_eq!(
            cookies("t1", "remote/cluster_stop", ana()),
            "token=t1;CIB_user=ana;CIB_user_groups=aGFjbGllbnQgb3Bz"
        );
        assert_eq!(cookies("t1", "remote/get_configs", ana()), "token=t1");
    }

    #[test]
    fn an_unexpected_body_is_a_failure() {
        let host = Host::unknown("n1");
        let path = "remote/set_corosync_conf";
        assert_eq!(classify(&host, path, 200, "Succeeded".into()), Ok("Succeeded".into()));
        let error = classify(&host, path, 200, "<html>\n<h1>It works!</h1>".into()).unwrap_err();
        assert_eq!(
            error.to_string(),
            "n1: Invalid format of response (remote/set_corosync_conf returned '<html> <h1>It works!</h1>')"
        );
        assert!(matches!(classify(&host, path, 302, "Succeeded".into()), Err(ReplyError::Status { .. })));
    }

    #[test]
    fn a_host_that_hangs_times_out() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let host = Host { address: "127.0.0.1".into(), port, ..Host::unknown("n1") };
        let call = Call { host, path: "x".into(), body: Body::None, timeout: Duration::from_secs(6) };
        let mut errors = Vec::new();
        Client::new().unwrap().run(vec![call], |_, reply| errors.push(reply.unwrap_err().to_string()));
        assert!(errors[0].contains("Operation timed out after 6000 milliseconds"), "{errors:?}");
    }

    #[test]
    fn pending_hosts_are_reported() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let call = |name: &str, port| Call {
            host: Host { address: "127.0.0.1".into(), port, ..Host::unknown(name) },
            path: "x".into(),
            body: Body::None,
            timeout: PROGRESS_INTERVAL * 3 / 2,
        };
        let mut heard = Vec::new();
        Client::new().unwrap().follow(vec![call("gone", 1), call("silent", port)], |event| {
            heard.push(match event {
                CallEvent::Reply(host, reply) => format!("{} {}", host.name, reply.is_ok()),
                CallEvent::Pending(names, time) => format!("{names:?} {}", time.as_secs()),
            });
        });
        assert_eq!(heard, ["gone false", "[\"silent\"] 1", "silent false"]);
    }
}
