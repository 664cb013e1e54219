//! Starts the daemon, and routes requests to their handlers.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use axum::{Extension, Router};
use tokio::sync::watch;

use crate::api::routes;
use crate::api::tasks::Tasks;
use crate::auth::sessions::Sessions;
use crate::auth::tokens::Tokens;
use crate::http::certificate::{CertificateError, TlsConfig};
use crate::http::connections;
use crate::http::connections::Peer;
use crate::http::routes::Routes;
use crate::log::Log;
use crate::monitoring::health;
use crate::pcs_web_ui::{assets, proxy};
use crate::peers::clusters::OtherClusters;
use crate::peers::convergence;
use crate::peers::daemons::Watchdogs;
use crate::settings::Settings;
use crate::state::{App, AppState, Health};
use crate::web_pages::jobs::Jobs;
use crate::web_pages::live_state::Latest;
use crate::web_pages::{cluster_list, live_state, pages};

/// Added to every response that does not already have the header.
const SECURITY_HEADERS: [(HeaderName, &str); 5] = [
    (header::STRICT_TRANSPORT_SECURITY, "max-age=63072000"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store, no-cache"),
];

/// Why the daemon could not start or continue.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    #[error(transparent)]
    Settings(#[from] crate::settings::SettingsError),
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    #[error(
        "cannot listen on {place}: {error}; to find the program that uses it, run: ss -ltnp sport = :{port}"
    )]
    Listen { place: String, port: u16, error: std::io::Error },
    #[error("cannot listen on {place}: {error}")]
    Local { place: String, error: std::io::Error },
    #[error("cannot start the async runtime: {0}")]
    Runtime(#[from] std::io::Error),
}

/// Serves requests until the process is terminated.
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
    let tls = TlsConfig::load(&directory, &host_name(), settings.tls12, &log)?;
    let port = settings.port;
    let listeners = connections::listen(&settings.addresses, port)
        .await
        .map_err(|(place, error)| ServeError::Listen { place, port, error })?;
    let socket = settings.places.socket.as_path();
    let local = connections::listen_locally(socket)
        .map_err(|error| ServeError::Local { place: socket.display().to_string(), error })?;
    let tokens = Tokens::new(&directory).with_log(log.clone());
    let (state, _) = watch::channel(Latest::nothing());
    let watcher = live_state::watch(state.clone())?;
    let sessions = Sessions::new(settings.session_lifetime);
    let tasks = Tasks::new(directory.clone(), log.clone());
    tokio::spawn(convergence::run(directory.clone(), log.clone()));
    let tls_config = tls.clone();
    let shared = Arc::new(AppState {
        directory,
        tokens,
        sessions,
        state,
        watcher,
        port,
        tasks,
        health: Health::default(),
        other_clusters: OtherClusters::default(),
        watchdogs: Watchdogs::default(),
        jobs: Jobs::default(),
        tls,
        log: log.clone(),
    });
    let router = router(shared, settings.has_web_ui);
    let connections = connections::Shared::new(log.clone());
    for listener in listeners {
        tokio::spawn(connections::serve(
            listener,
            tls_config.clone(),
            router.clone(),
            connections.clone(),
            log.clone(),
        ));
    }
    tokio::spawn(connections::serve_locally(local, router, connections));
    let mut term = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    sys::service::ready();
    term.recv().await;
    Ok(())
}

pub(crate) fn all_routes(has_web_ui: bool) -> Routes {
    let calls = crate::node_calls::handlers::routes()
        .merge(routes::routes())
        .merge(health::routes())
        // Without the web UI there are no sessions, but Cockpit needs none.
        .merge(cluster_list::routes())
        .merge(proxy::routes())
        .merge(crate::pcs_web_ui::setup::routes());
    if has_web_ui { calls.merge(pages::routes()).merge(assets::routes()) } else { calls }
}

fn router(shared: Arc<AppState>, has_web_ui: bool) -> Router {
    let all = all_routes(has_web_ui).into_router();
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
        SECURITY_HEADERS.into_iter().chain([(header::CONTENT_SECURITY_POLICY, pages::POLICY.as_str())])
    {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

fn host_name() -> String {
    let text = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let name = text.trim();
    if name.is_empty() { "localhost".into() } else { name.to_string() }
}
