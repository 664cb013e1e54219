//! Requests: who asks, what they may do, and which part answers.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes};
use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use serde_json::json;
use tokio::sync::watch;

use crate::access::{self, Access};
use crate::api;
use crate::auth::{self, User};
use crate::certificate::{CertificateError, Greeting};
use crate::clusters::{self, Neighbours};
use crate::connections::{self, PATIENCE, Peer};
use crate::elsewhere;
use crate::health::{self, Health};
use crate::log::Log;
use crate::remote;
use crate::run_pcs;
use crate::scene::{self, Seen};
use crate::sessions::Sessions;
use crate::settings::Settings;
use crate::tasks::Tasks;
use crate::tokens::Tokens;
use crate::watchdogs::Watchdogs;
use crate::web;
use crate::web_ui;
use crate::works::Works;

/// Largest body of a request that somebody makes who is logged in, in bytes.
const MAX_BODY_BYTES: usize = 16 << 20;
/// The same for a user who may change nothing. Parsed JSON takes up to 16 times the memory of its text.
const MAX_READER_BODY_BYTES: usize = 128 << 10;
/// Largest body of a log-in, in bytes.
const MAX_LOGIN_BYTES: usize = 16 << 10;
/// Time for the body of a request that somebody makes who is logged in.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// On every answer, unless it has a header of that name already.
const SECURITY_HEADERS: [(HeaderName, &str); 5] = [
    (header::STRICT_TRANSPORT_SECURITY, "max-age=63072000"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store, no-cache"),
];

/// Why the daemon could not start or go on.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    #[error("{place} cannot be used: {error}; which program has it: ss -ltnp sport = :{port}")]
    Listen { place: String, port: u16, error: std::io::Error },
    #[error("{place} cannot be used: {error}")]
    Local { place: String, error: std::io::Error },
    #[error("the runtime cannot start: {0}")]
    Runtime(#[from] std::io::Error),
}

/// What all requests share.
pub struct Shared {
    pub directory: PathBuf,
    pub tokens: Tokens,
    pub sessions: Sessions,
    pub state: watch::Sender<Seen>,
    /// Keeps the state up to date while it has receivers; wakes up sooner when it is told that there is one.
    pub watcher: std::thread::Thread,
    pub port: u16,
    pub tasks: Tasks,
    pub health: Health,
    pub neighbours: Neighbours,
    pub watchdogs: Watchdogs,
    pub works: Works,
    pub greeting: Greeting,
    pub log: Log,
}

pub type App = State<Arc<Shared>>;

/// Serves until the process is ended.
///
/// # Errors
/// [`ServeError`].
pub fn run(settings: &Settings) -> Result<(), ServeError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(serve(settings))
}

async fn serve(settings: &Settings) -> Result<(), ServeError> {
    let directory = settings.places.directory.clone();
    let log = Log::open(&settings.places.log, settings.debug);
    for note in &settings.notes {
        log.warning(note);
    }
    let greeting = Greeting::load(&directory, &host_name(), settings.tls12, &log)?;
    let port = settings.port;
    let listeners = connections::listen(&settings.addresses, port)
        .await
        .map_err(|(place, error)| ServeError::Listen { place, port, error })?;
    let socket = settings.places.socket.as_path();
    let local = connections::listen_locally(socket)
        .map_err(|error| ServeError::Local { place: socket.display().to_string(), error })?;
    let tokens = Tokens::new(&directory);
    let (state, _) = watch::channel(Seen::nothing());
    let watcher = scene::watch(state.clone())?;
    let sessions = Sessions::new(settings.session_lifetime);
    let tasks = Tasks::new(directory.clone(), log.clone());
    let greetings = greeting.clone();
    let shared = Arc::new(Shared {
        directory,
        tokens,
        sessions,
        state,
        watcher,
        port,
        tasks,
        health: Health::default(),
        neighbours: Neighbours::default(),
        watchdogs: Watchdogs::default(),
        works: Works::default(),
        greeting,
        log: log.clone(),
    });
    let router = router(shared, settings.has_page);
    let guests = connections::Shared::new(log.clone());
    for listener in listeners {
        tokio::spawn(connections::serve(
            listener,
            greetings.clone(),
            router.clone(),
            guests.clone(),
            log.clone(),
        ));
    }
    tokio::spawn(connections::serve_locally(local, router, guests));
    let mut term = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    sys::service::ready();
    term.recv().await;
    Ok(())
}

fn router(shared: Arc<Shared>, has_page: bool) -> Router {
    let calls = Router::new()
        .route("/remote/auth", post(remote_auth).get(remote_auth))
        .route("/remote/{name}", post(remote_call).get(remote_call))
        .route("/run_pcs", post(run_pcs))
        .route("/capabilities", get(capabilities))
        .merge(api::routes())
        .merge(health::routes())
        // Without a page nobody has a session; Cockpit needs none.
        .merge(clusters::routes())
        .merge(elsewhere::routes());
    let all = if has_page { calls.merge(web::routes()).merge(web_ui::routes()) } else { calls };
    all.fallback(unknown_path).layer(axum::middleware::map_response(secure)).with_state(shared)
}

async fn unknown_path(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> StatusCode {
    const LOGGED_CHARS: usize = 200;
    shared.log.info(&format!("{:.LOGGED_CHARS$} from {}: 404", request.uri().path(), peer.address));
    StatusCode::NOT_FOUND
}

async fn secure(mut response: Response) -> Response {
    let headers = response.headers_mut();
    for (name, value) in
        SECURITY_HEADERS.into_iter().chain([(header::CONTENT_SECURITY_POLICY, web::POLICY.as_str())])
    {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

pub fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let all = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut pairs = all.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(key, _)| *key == name).map(|(_, value)| value)
}

/// Reads a body that must be here soon: who holds it back holds up nobody but themselves.
async fn read_body(body: Body, limit_bytes: usize, limit: Duration) -> Result<Bytes, StatusCode> {
    match tokio::time::timeout(limit, axum::body::to_bytes(body, limit_bytes)).await {
        Ok(Ok(bytes)) => Ok(bytes),
        Ok(Err(_)) => Err(StatusCode::PAYLOAD_TOO_LARGE),
        Err(_) => Err(StatusCode::REQUEST_TIMEOUT),
    }
}

/// Fields of a form that somebody sends who has not logged in yet.
pub async fn login_form(body: Body) -> Result<HashMap<String, String>, StatusCode> {
    read_body(body, MAX_LOGIN_BYTES, PATIENCE).await.map(|body| fields(&body))
}

/// The body of a request that somebody makes who is logged in.
pub async fn body(shared: &Shared, user: &User, body: Body) -> Result<Bytes, StatusCode> {
    let may = |access| access::is_allowed(&shared.directory, user, access);
    let limit = if may(Access::Write) || may(Access::Grant) { MAX_BODY_BYTES } else { MAX_READER_BODY_BYTES };
    read_body(body, limit, BODY_TIMEOUT).await
}

/// Fields of a form; a body of another kind has none. Of two fields with one name the last counts; what is a list by its
/// name (`ids[]`) has a line for each.
fn fields(body: &[u8]) -> HashMap<String, String> {
    let mut all: HashMap<String, String> = HashMap::new();
    for (name, value) in form_urlencoded::parse(body).into_owned() {
        match all.get_mut(&name).filter(|_| name.ends_with("[]")) {
            Some(list) => {
                list.push('\n');
                list.push_str(&value);
            }
            None => {
                all.insert(name, value);
            }
        }
    }
    all
}

/// Checks a password and says in the log who came, or why not.
pub async fn log_in(shared: &Shared, peer: &Peer, name: &str, password: &str) -> Option<User> {
    match auth::by_password(name, password).await {
        Ok(user) => {
            peer.introduce(&user.name);
            shared.log.info(&format!("Successful login by '{name}' from {}", peer.address));
            Some(user)
        }
        Err(refusal) => {
            shared.log.info(&format!("Failed login by '{name}' from {}: {refusal}", peer.address));
            None
        }
    }
}

async fn remote_auth(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    Query(query): Query<HashMap<String, String>>,
    request: Request,
) -> Response {
    let form = match login_form(request.into_body()).await {
        Ok(form) => form,
        Err(code) => return code.into_response(),
    };
    let text = |name: &str| form.get(name).or(query.get(name)).cloned().unwrap_or_default();
    let Some(user) = log_in(&shared, &peer, &text("username"), &text("password")).await else {
        // The reference's answer to a wrong password is an empty one.
        return String::new().into_response();
    };
    match shared.tokens.create(&user.name) {
        Ok(token) => token.into_response(),
        Err(error) => (StatusCode::BAD_REQUEST, format!("Unable to store token: {error}")).into_response(),
    }
}

/// A field of a form as bytes.
fn binary_field(body: &[u8], name: &str) -> Option<Vec<u8>> {
    let mut pairs = body.split(|byte| *byte == b'&').map(|pair| pair.splitn(2, |byte| *byte == b'='));
    let value =
        pairs.find_map(|mut pair| (pair.next() == Some(name.as_bytes())).then(|| pair.next()).flatten())?;
    let digit = |at: usize| {
        value.get(at).and_then(|byte| char::from(*byte).to_digit(16)).and_then(|n| u8::try_from(n).ok())
    };
    let (mut bytes, mut at) = (Vec::with_capacity(value.len()), 0);
    while let Some(byte) = value.get(at) {
        let (decoded, length) = match (byte, digit(at + 1), digit(at + 2)) {
            (b'%', Some(high), Some(low)) => (high << 4 | low, 3),
            (b'+', ..) => (b' ', 1),
            _ => (*byte, 1),
        };
        bytes.push(decoded);
        at += length;
    }
    Some(bytes)
}

/// Whose token came with a request; without one, who it is on this host.
pub async fn caller(shared: &Shared, peer: &Peer, headers: &HeaderMap) -> Option<User> {
    let name = match cookie(headers, "token").filter(|token| !token.is_empty()) {
        Some(token) => shared.tokens.user(token)?,
        None => peer.local_user.clone()?,
    };
    let user = auth::member(&name).await.ok()?;
    peer.introduce(&user.name);
    Some(user)
}

/// In whose name a request is to be carried out: the superuser may act for others, with their rights. They are in the
/// cookies `CIB_user` and `CIB_user_groups`, the latter as base64 of names with blanks between them.
pub fn acting_for(user: User, headers: &HeaderMap) -> User {
    use base64::Engine as _;
    if user.name != access::SUPERUSER {
        return user;
    }
    let Some(name) = cookie(headers, "CIB_user").filter(|name| !name.is_empty()) else { return user };
    let groups = cookie(headers, "CIB_user_groups").unwrap_or("");
    let groups = base64::engine::general_purpose::STANDARD.decode(groups).unwrap_or_default();
    let groups = String::from_utf8_lossy(&groups).split_whitespace().map(str::to_owned).collect();
    User { name: name.to_owned(), groups }
}

async fn remote_call(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    Path(name): Path<String>,
    Query(query): Query<HashMap<String, String>>,
    request: Request,
) -> Response {
    let headers = request.headers().clone();
    let Some(user) = caller(&shared, &peer, &headers).await else {
        shared.log.info(&format!("{name} from {}: 401, no valid token", peer.address));
        return unauthorized();
    };
    let user = acting_for(user, &headers);
    let begun = Instant::now();
    let response = answer(&shared, &user, &name, query, request.into_body()).await;
    let (code, ms) = (response.status().as_u16(), begun.elapsed().as_millis());
    let text = format!("{name} by '{}' from {}: {code} in {ms} ms", user.name, peer.address);
    // Questions come every second from those who wait; what changes something or is refused is worth a line.
    if access::needed(&name).is_some_and(|access| access != Access::Read) || code >= 400 {
        shared.log.info(&text);
    } else {
        shared.log.debug(&text);
    }
    response
}

pub fn unauthorized() -> Response {
    (StatusCode::UNAUTHORIZED, json!({"notauthorized": "true"}).to_string()).into_response()
}

async fn answer(
    shared: &Arc<Shared>,
    user: &User,
    name: &str,
    mut form: HashMap<String, String>,
    body: Body,
) -> Response {
    let is_allowed = |access| access::is_allowed(&shared.directory, user, access);
    if access::needed(name).is_some_and(|access| !is_allowed(access)) && !is_allowed_in_part(name, is_allowed)
    {
        return (StatusCode::FORBIDDEN, "Permission denied").into_response();
    }
    match self::body(shared, user, body).await {
        Ok(body) => {
            form.extend(fields(&body));
            // The only field that is no text.
            if let Some(packed) = (name == "config_restore").then(|| binary_field(&body, "tarball")).flatten()
            {
                use base64::Engine as _;
                form.insert("tarball".into(), base64::engine::general_purpose::STANDARD.encode(packed));
            }
        }
        Err(code) => return code.into_response(),
    }
    let (shared, user, name) = (shared.clone(), user.clone(), name.to_string());
    // What was begun is brought to its end, also when nobody waits for the answer any more.
    let work = tokio::spawn(async move {
        let place = remote::Place { directory: &shared.directory, user: &user, greeting: &shared.greeting };
        remote::call(&name, &form, &place).await
    });
    match work.await {
        Ok(Some(answer)) => {
            let code = StatusCode::from_u16(answer.code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
            (code, answer.text).into_response()
        }
        Ok(None) => (StatusCode::NOT_FOUND, "{\"error\":\"unknown command\"}").into_response(),
        Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}

/// Who may change access rules may also switch them on and off, which is a property like others.
fn is_allowed_in_part(name: &str, is_allowed: impl Fn(Access) -> bool) -> bool {
    name == "update_cluster_settings" && is_allowed(Access::Grant)
}

async fn run_pcs(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let headers = request.headers().clone();
    let Some(user) = caller(&shared, &peer, &headers).await else { return unauthorized() };
    let user = acting_for(user, &headers);
    let form = match body(&shared, &user, request.into_body()).await {
        Ok(body) => fields(&body),
        Err(code) => return code.into_response(),
    };
    let command = run_pcs::logged(&form);
    let may = |access| access::is_allowed(&shared.directory, &user, access);
    let begun = Instant::now();
    let (answer, result) = run_pcs::answer(&user, &form, may).await;
    let ms = begun.elapsed().as_millis();
    let who = format!("'{}' from {}", user.name, peer.address);
    shared.log.info(&format!("run_pcs {command} by {who}: {result} in {ms} ms"));
    match answer {
        Some(text) => text.into_response(),
        None => (StatusCode::FORBIDDEN, "Permission denied").into_response(),
    }
}

async fn capabilities(State(shared): App, Extension(peer): Extension<Peer>, headers: HeaderMap) -> Response {
    if caller(&shared, &peer, &headers).await.is_none() {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    ([(header::CONTENT_TYPE, "application/json")], remote::capabilities()).into_response()
}

fn host_name() -> String {
    let text = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let name = text.trim();
    if name.is_empty() { "localhost".into() } else { name.to_string() }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A form as the text that a browser or curl makes of it, some letters escaped although they need not be.
    fn written(pairs: &[(String, String)], escape_all: bool) -> String {
        let word = |text: &str| -> String {
            let one = |byte: u8| match byte {
                b' ' if !escape_all => "+".to_owned(),
                b'a'..=b'z' | b'0'..=b'9' if !escape_all => char::from(byte).to_string(),
                _ if escape_all => format!("%{byte:02x}"),
                _ => format!("%{byte:02X}"),
            };
            text.bytes().map(one).collect()
        };
        let pairs: Vec<String> =
            pairs.iter().map(|(key, value)| format!("{}={}", word(key), word(value))).collect();
        pairs.join("&")
    }

    proptest! {
        /// Every text comes through, and of two fields with one name the last counts.
        #[test]
        fn forms(pairs in proptest::collection::vec(("[a-c&=%+ é]{0,3}", "\\PC{0,12}"), 0..6), escape_all: bool) {
            let model: HashMap<String, String> = pairs.iter().cloned().collect();
            prop_assert_eq!(fields(written(&pairs, escape_all).as_bytes()), model);
        }

        /// Bytes come through as they were.
        #[test]
        fn fields_of_bytes(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let text: String = form_urlencoded::byte_serialize(&bytes).collect();
            prop_assert_eq!(binary_field(format!("a=b&x={text}").as_bytes(), "x"), Some(bytes));
        }

        /// Any body is read, with no more fields than it has separators.
        #[test]
        fn any_body(body in proptest::collection::vec(prop_oneof![any::<u8>(), Just(b'%'), Just(b'&'), Just(b'=')], 0..80)) {
            let parts = body.split(|byte| *byte == b'&').filter(|part| !part.is_empty()).count();
            let read = fields(&body);
            prop_assert!(read.len() <= parts);
            prop_assert_eq!(read.is_empty(), parts == 0);
        }
    }
}
