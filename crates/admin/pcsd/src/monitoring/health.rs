//! The cluster for monitoring systems: metrics under the names of `ha_cluster_exporter`, and one word on whether all is well.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use web::ClusterState;
use xml::Document;

use crate::auth::access::Access;
use crate::auth::{access, user};
use crate::http::request::cookie;
use crate::monitoring::metrics::Metrics;
use crate::state::{App, AppState};
use crate::ui::live_state;
use crate::worker::command;

/// Time for `crm_mon`.
const LIMIT: Duration = Duration::from_secs(20);
/// Who asks without a log-in gets an answer that is at most this old: many who ask cost no more than one.
const KEPT: Duration = Duration::from_secs(1);

pub fn routes() -> Router<Arc<AppState>> {
    Router::new().route("/metrics", get(metrics)).route("/healthz", get(healthz))
}

/// 200 when this node's cluster runs and has quorum, else 503; and why.
async fn healthz(State(shared): App) -> Response {
    let kept = shared.health.0.lock().ok().and_then(|kept| *kept).filter(|(at, ..)| at.elapsed() < KEPT);
    let (_, code, text) = match kept {
        Some(kept) => kept,
        None => {
            let read = tokio::task::spawn_blocking(|| live_state::read("")).await;
            let (code, text) = match read.as_ref().map(|shown| &shown.scene) {
                Ok(ClusterState::Running(running)) if running.snapshot.has_quorum => (StatusCode::OK, "ok\n"),
                Ok(ClusterState::Running(_)) => (StatusCode::SERVICE_UNAVAILABLE, "no quorum\n"),
                Ok(ClusterState::New) => (StatusCode::SERVICE_UNAVAILABLE, "no cluster\n"),
                _ => (StatusCode::SERVICE_UNAVAILABLE, "stopped\n"),
            };
            let fresh = (Instant::now(), code, text);
            if let Ok(mut kept) = shared.health.0.lock() {
                *kept = Some(fresh);
            }
            fresh
        }
    };
    (code, text).into_response()
}

/// Needs a token, as `/remote/auth` gives it: in the header `Authorization: Bearer`, or in the cookie `token`.
async fn metrics(State(shared): App, headers: HeaderMap) -> Response {
    let bearer =
        headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    let name =
        bearer.or_else(|| cookie(&headers, "token")).and_then(|token| shared.tokens.user(token.trim()));
    let user = match name {
        Some(name) => user::member(&name).await.ok(),
        None => None,
    };
    let Some(user) = user.filter(|user| access::is_allowed(&shared.directory, user, Access::Read)) else {
        let text = "a token is needed: curl -d username=NAME -d password=… https://NODE:2224/remote/auth\n";
        return (StatusCode::UNAUTHORIZED, [(header::WWW_AUTHENTICATE, "Bearer")], text).into_response();
    };
    let (name, begun) = (user.name.clone(), Instant::now());
    let read = tokio::task::spawn_blocking(move || live_state::read(&name)).await;
    let read_s = begun.elapsed().as_secs_f64();
    let options = ["--output-as=xml", "--inactive", "--include=all"];
    let state = command::run_as(&user, "crm_mon", &options, LIMIT).await;
    let state = Document::parse(&state.stdout).ok();
    let mut all = match (read.as_ref().map(|shown| (&shown.scene, &shown.here)), state) {
        (Ok((ClusterState::Running(running), here)), Some(state)) => {
            Metrics::of(&running.snapshot, here, state.root_element())
        }
        _ => Metrics::unreachable(),
    };
    let took = [("corosync", read_s), ("pacemaker", begun.elapsed().as_secs_f64() - read_s)];
    for (collector, seconds) in took {
        all.add("ha_cluster_scrape_duration_seconds", &[("collector", collector)], seconds);
    }
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], all.text()).into_response()
}
