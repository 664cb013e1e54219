//! The HTTP handlers of `/healthz` and `/metrics`.

use std::time::{Duration, Instant};

use axum::extract::{RawQuery, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use privileges::Privilege;
use web::Form;

use crate::auth::user::User;
use crate::auth::{access, user};
use crate::http::request::cookie;
use crate::http::routes::Routes;
use crate::monitoring::node_health::NodeHealth;
use crate::monitoring::{metrics, token};
use crate::state::App;
use crate::web_pages::live_state;
use crate::worker::client;
use crate::worker::protocol::Request;

/// How long the result of `/healthz` is cached. It needs no login, so many requests must cost no more than one.
const KEPT: Duration = Duration::from_secs(1);

pub fn routes() -> Routes {
    Routes::default().route("/metrics", get(metrics)).route("/healthz", get(healthz))
}

/// Status 200 if the cluster runs on this node and has quorum, and `resource`, if given, runs here in `role`. Otherwise 503
/// with the reason.
async fn healthz(State(shared): App, RawQuery(query): RawQuery) -> (StatusCode, &'static str) {
    let query = Form::parse(&query.unwrap_or_default());
    let resource = query.contains("resource").then(|| query.text("resource"));
    let promoted = match (resource, query.text("role").to_ascii_lowercase().as_str()) {
        (None, _) | (_, "") => None,
        (_, "promoted") => Some(true),
        (_, "unpromoted") => Some(false),
        _ => return (StatusCode::BAD_REQUEST, "role must be promoted or unpromoted\n"),
    };
    let mut kept = shared.health.0.lock().await;
    let (_, health) = match &*kept {
        Some(fresh) if fresh.0.elapsed() < KEPT => fresh,
        _ => {
            let read = tokio::task::spawn_blocking(|| NodeHealth::of(&live_state::read(""))).await;
            &*kept.insert((Instant::now(), read.unwrap_or(NodeHealth::Stopped)))
        }
    };
    match health.problem(resource, promoted) {
        Some(text) => (StatusCode::SERVICE_UNAVAILABLE, text),
        None => (StatusCode::OK, "ok\n"),
    }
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
