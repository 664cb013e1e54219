//! One call to many hosts at once, each with its own time limit.

use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant};

use pcsd_client::{Connection, Request, send_on, send_over};
use tokio::runtime::Runtime;

use super::{Host, answers};

/// What goes with a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Body {
    /// A GET.
    None,
    /// Fields of a form.
    Form(Vec<(String, String)>),
    /// A text of this kind.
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

/// Why there is no good answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReplyError {
    #[error(
        "Unable to connect to {node}, check if pcsd is running there or try setting higher timeout with \
         --request-timeout option ({cause})"
    )]
    Unreachable { node: String, cause: String },
    #[error("Unable to authenticate to {0} - (HTTP error: 401), try running 'pcs host auth {0}'")]
    Unauthorized(String),
    #[error("{0}: Permission denied - (HTTP error: 403)")]
    Denied(String),
    #[error("Error connecting to {node} - (HTTP error: {status})")]
    Status { node: String, status: u16, body: String },
    /// It says that all is well, in words that no node daemon has for this call.
    #[error("{node}: Invalid format of response ({path} was answered with '{said}')")]
    Foreign { node: String, path: String, said: String },
}

/// Text of an answer with status 200 that fits its call.
pub type Reply = Result<String, ReplyError>;

/// What happens to calls that were made together.
#[derive(Debug)]
pub enum News<'a> {
    Answer(&'a Host, Reply),
    /// Told once a second: who has not answered yet, and for how long.
    Silence(&'a [String], Duration),
}

const NEWS_INTERVAL: Duration = Duration::from_secs(1);

/// How long a connection is kept for the next step of a command. A node daemon closes it after three times as long; a call
/// that met it just then would be lost.
const KEPT_FOR: Duration = Duration::from_secs(5);

/// Open connections by address and port, with the time of their last answer.
static CONNECTIONS: Mutex<BTreeMap<(String, u16), (Connection, Instant)>> = Mutex::new(BTreeMap::new());
/// They live in it.
static RUNTIME: LazyLock<std::io::Result<Runtime>> =
    LazyLock::new(|| tokio::runtime::Builder::new_current_thread().enable_all().build());

/// Makes calls to several hosts in parallel on the calling thread.
#[derive(Debug)]
pub struct Fleet {
    runtime: &'static Runtime,
}

impl Fleet {
    /// # Errors
    /// When the event loop cannot be created.
    pub fn new() -> Result<Fleet, &'static std::io::Error> {
        RUNTIME.as_ref().map(|runtime| Fleet { runtime })
    }

    /// Makes all calls at once; `each` gets the answers in the order in which they arrive.
    pub fn run(&self, calls: Vec<Call>, mut each: impl FnMut(&Host, Reply)) {
        self.follow(calls, |news| {
            if let News::Answer(host, reply) = news {
                each(host, reply);
            }
        });
    }

    /// The same for who wants to know how far it is.
    pub fn follow(&self, calls: Vec<Call>, mut each: impl FnMut(News<'_>)) {
        if crate::dry_run::is_on() {
            return crate::dry_run::calls::follow(calls, &|calls, each| self.make(calls, each), &mut each);
        }
        self.make(calls, &mut each);
    }

    fn make(&self, calls: Vec<Call>, each: &mut dyn FnMut(News<'_>)) {
        let mut silent: Vec<String> = calls.iter().map(|call| call.host.name.clone()).collect();
        self.runtime.block_on(async {
            let begin = Instant::now();
            let mut tasks = tokio::task::JoinSet::new();
            for call in calls {
                tasks.spawn(perform(call));
            }
            loop {
                match tokio::time::timeout(NEWS_INTERVAL, tasks.join_next()).await {
                    Ok(None) => break,
                    Ok(Some(done)) => {
                        if let Ok((host, reply)) = done {
                            if let Some(place) = silent.iter().position(|name| *name == host.name) {
                                silent.remove(place);
                            }
                            each(News::Answer(&host, reply));
                        }
                    }
                    Err(_) => each(News::Silence(&silent, begin.elapsed())),
                }
            }
        });
    }
}

async fn perform(call: Call) -> (Host, Reply) {
    let Call { host, path, body, timeout } = call;
    let cookies = if host.token.is_empty() { String::new() } else { cookies(&host.token, &path, own_user()) };
    let request = match body {
        Body::None => Request::get(path),
        Body::Form(fields) => Request::form(path, &fields),
        Body::Text(kind, text) => Request::post(path, kind, text),
    };
    let connections = || CONNECTIONS.lock().unwrap_or_else(PoisonError::into_inner);
    let place = (host.address.clone(), host.port);
    let mut connection = connections()
        .remove(&place)
        .filter(|(_, used)| used.elapsed() < KEPT_FOR)
        .map(|(connection, _)| connection);
    let answer = send_on(&mut connection, &host.address, host.port, &cookies, &request, timeout).await;
    // Who refuses a call may not have read all of it.
    if let (Some(connection), Ok((200..=299, _))) = (connection, &answer) {
        connections().insert(place, (connection, Instant::now()));
    }
    let reply = match answer {
        Ok((status, body)) => judge(&host, &request.path, status, body),
        Err(cause) => Err(ReplyError::Unreachable { node: host.name.clone(), cause: cause.to_string() }),
    };
    (host, reply)
}

fn judge(host: &Host, path: &str, status: u16, body: String) -> Reply {
    let node = host.name.clone();
    match status {
        200..=299 if answers::fits(path, &body) => Ok(body),
        200..=299 => Err(ReplyError::Foreign { node, path: path.into(), said: answers::beginning(&body) }),
        401 => Err(ReplyError::Unauthorized(node)),
        403 => Err(ReplyError::Denied(node)),
        status => Err(ReplyError::Status { node, status, body }),
    }
}

/// Calls that only spread what was decided here, whoever decided it: other nodes take them from the superuser.
const SPREADING: [&str; 2] = ["remote/known_hosts_change", "remote/set_configs"];

/// For whom an administrator's program works: name and groups, as the node daemon that starts it says.
fn own_user() -> Option<(String, String)> {
    let value = |name| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
    let user = value("CIB_user").filter(|_| rustix::process::geteuid().is_root())?;
    Some((user, value("CIB_user_groups").unwrap_or_default()))
}

/// The token is the superuser's. Who is behind the call goes with it, so that the other node asks for that user's rights.
fn cookies(token: &str, path: &str, user: Option<(String, String)>) -> String {
    use base64::Engine as _;
    let Some((user, groups)) = user.filter(|_| !SPREADING.contains(&path)) else {
        return format!("token={token}");
    };
    let user: String = user.chars().filter(|c| c.is_ascii_graphic() && *c != ';').collect();
    let groups = base64::engine::general_purpose::STANDARD.encode(groups.trim());
    format!("token={token};CIB_user={user};CIB_user_groups={groups}")
}

/// Where the node daemon of this host listens for its programs.
const SOCKET: &str = "/run/pcsd.socket";

/// Asks the node daemon of this host, which sees who asks. Nothing if it cannot be reached this way.
pub fn ask_socket(path: &str, form: &[(String, String)], limit: Duration) -> Option<Result<String, String>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let request = Request::form(path, form);
    runtime.block_on(async {
        let stream = tokio::net::UnixStream::connect(SOCKET).await.ok()?;
        let exchange = async {
            let (status, text) =
                send_over(stream, "localhost", "", &request).await.map_err(|error| error.to_string())?;
            match status {
                200..=399 => Ok(text),
                401 => {
                    Err("You are no member of the group haclient, whose members may use the cluster".into())
                }
                403 => Err("Permission denied".into()),
                code => Err(format!("pcsd on this host answers with HTTP error {code}")),
            }
        };
        Some(
            tokio::time::timeout(limit, exchange)
                .await
                .unwrap_or_else(|_| Err("pcsd does not answer".into())),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_that_is_not_there_is_named() {
        let host = Host { address: "127.0.0.1".into(), port: 1, ..Host::unknown("n1") };
        let call = Call {
            host,
            path: "remote/check_auth".into(),
            body: Body::None,
            timeout: Duration::from_secs(5),
        };
        let mut replies = Vec::new();
        Fleet::new().unwrap().run(vec![call], |host, reply| replies.push((host.name.clone(), reply)));
        let (name, Err(error)) = &replies[0] else { panic!("answered") };
        assert_eq!(name, "n1");
        assert!(error.to_string().starts_with("Unable to connect to n1, check if pcsd is running there"));
    }

    #[test]
    fn the_user_goes_with_the_call() {
        let ana = || Some(("a;na".to_string(), "haclient ops".to_string()));
        assert_eq!(cookies("t1", "remote/cluster_stop", None), "token=t1");
        assert_eq!(
            cookies("t1", "remote/cluster_stop", ana()),
            "token=t1;CIB_user=ana;CIB_user_groups=aGFjbGllbnQgb3Bz"
        );
        assert_eq!(cookies("t1", "remote/set_configs", ana()), "token=t1");
    }

    #[test]
    fn who_answers_something_else_has_not_done_it() {
        let host = Host::unknown("n1");
        let path = "remote/set_corosync_conf";
        assert_eq!(judge(&host, path, 200, "Succeeded".into()), Ok("Succeeded".into()));
        let error = judge(&host, path, 200, "<html>\n<h1>It works!</h1>".into()).unwrap_err();
        assert_eq!(
            error.to_string(),
            "n1: Invalid format of response (remote/set_corosync_conf was answered with '<html> <h1>It works!</h1>')"
        );
        assert!(matches!(judge(&host, path, 302, "Succeeded".into()), Err(ReplyError::Status { .. })));
    }

    #[test]
    fn a_host_that_hangs_is_given_up() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let host = Host { address: "127.0.0.1".into(), port, ..Host::unknown("n1") };
        let call = Call { host, path: "x".into(), body: Body::None, timeout: Duration::from_millis(200) };
        let mut errors = Vec::new();
        Fleet::new().unwrap().run(vec![call], |_, reply| errors.push(reply.unwrap_err().to_string()));
        assert!(errors[0].contains("Operation timed out after 200 milliseconds"), "{errors:?}");
    }

    #[test]
    fn who_waits_hears_for_whom() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let call = |name: &str, port| Call {
            host: Host { address: "127.0.0.1".into(), port, ..Host::unknown(name) },
            path: "x".into(),
            body: Body::None,
            timeout: NEWS_INTERVAL * 3 / 2,
        };
        let mut heard = Vec::new();
        Fleet::new().unwrap().follow(vec![call("gone", 1), call("silent", port)], |news| {
            heard.push(match news {
                News::Answer(host, reply) => format!("{} {}", host.name, reply.is_ok()),
                News::Silence(names, time) => format!("{names:?} {}", time.as_secs()),
            });
        });
        assert_eq!(heard, ["gone false", "[\"silent\"] 1", "silent false"]);
    }
}
