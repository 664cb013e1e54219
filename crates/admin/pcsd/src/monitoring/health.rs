//! The HTTP handlers of `/healthz` and `/metrics`.

use std::time::{Duration, Instant};

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use privileges::Privilege;
use web::ClusterState;

use crate::auth::user::User;
use crate::auth::{access, user};
use crate::http::request::cookie;
use crate::http::routes::Routes;
use crate::monitoring::{metrics, token};
use crate::state::App;
use crate::ui::live_state;
use crate::worker::client;
use crate::worker::protocol::Request;

/// How long the result of `/healthz` is cached. It needs no login, so many requests must cost no more than one.
const KEPT: Duration = Duration::from_secs(1);

pub fn routes() -> Routes {
    Routes::default().route("/metrics", get(metrics)).route("/healthz", get(healthz))
}

/// Status 200 if the cluster runs on this node and has quorum, otherwise 503 with the reason.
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

/// Requires a metrics token or that of a user, in the header `Authorization: Bearer` or in the cookie `token`.
async fn metrics(State(shared): App, headers: HeaderMap) -> Response {
    let bearer =
        headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
    let name =
        bearer.or_else(|| cookie(&headers, "token")).and_then(|token| shared.tokens.user(token.trim()));
    let user = match name {
        // No ACL hides a resource from the monitoring.
        Some(name) if name == token::OWNER => {
            Some(User { name: access::SUPERUSER.into(), groups: Vec::new() })
        }
        Some(name) => user::member(&name).await.ok(),
        None => None,
    };
    let Some(user) = user.filter(|user| access::may(&shared.directory, user, Privilege::ReadMetrics)) else {
        let text = "A token is required. To get one, run as root on this node: relevo metrics-token\n";
        return (StatusCode::UNAUTHORIZED, [(header::WWW_AUTHENTICATE, "Bearer")], text).into_response();
    };
    let text = client::query(&user, &Request::Metrics).await.unwrap_or_else(metrics::unavailable);
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], text).into_response()
}
