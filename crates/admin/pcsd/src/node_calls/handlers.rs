//! The HTTP handlers of `/remote/`, `/run_pcs` and `/capabilities`: authentication, permissions and logging.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use privileges::{Entrance, Privilege};

use crate::auth::access;
use crate::auth::user::User;
use crate::http::answer::unauthorized;
use crate::http::connections::Peer;
use crate::http::identity::{acting_for, body, caller, log_in};
use crate::http::request::{binary_field, fields, login_form};
use crate::http::routes::Routes;
use crate::node_calls::{calls, run_pcs};
use crate::pcs_web_ui::legacy;
use crate::state::{App, AppState};

pub fn routes() -> Routes {
    Routes::default()
        .route("/remote/auth", post(remote_auth).get(remote_auth))
        .route("/remote/{name}", post(remote_call).get(remote_call))
        .route("/run_pcs", post(run_pcs))
        .route("/capabilities", get(capabilities))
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
        // As in upstream, a wrong password gets an empty response.
        return String::new().into_response();
    };
    match shared.tokens.create(&user.name) {
        Ok(token) => token.into_response(),
        Err(error) => (StatusCode::BAD_REQUEST, format!("Unable to store token: {error}")).into_response(),
    }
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
    let user = acting_for(user, &headers).await;
    let begun = Instant::now();
    let response = answer(&shared, &user, &name, query, request.into_body()).await;
    let (code, ms) = (response.status().as_u16(), begun.elapsed().as_millis());
    let text = format!("{name} by '{}' from {}: {code} in {ms} ms", user.name, peer.address);
    // Clients poll every second, so only changes and refusals are logged.
    let is_poll = name == "get_configs"
        || matches!(Entrance::Remote(&name).privilege(), Some(Privilege::Connect | Privilege::View));
    if !is_poll || code >= 400 {
        shared.log.info(&text);
    } else {
        shared.log.debug(&text);
    }
    response
}

async fn answer(
    shared: &Arc<AppState>,
    user: &User,
    name: &str,
    mut form: HashMap<String, String>,
    content: Body,
) -> Response {
    // A large request is refused as forbidden, not as too large. The call checks again, with its fields.
    let may = |privilege| access::may(&shared.directory, user, privilege);
    if Entrance::Remote(name).privilege().is_some_and(|privilege| !may(privilege))
        && name != legacy::SET_PROPERTIES
    {
        return (StatusCode::FORBIDDEN, "Permission denied").into_response();
    }
    match body(shared, user, content).await {
        Ok(body) => {
            form.extend(fields(&body));
            // This is the only binary field.
            if let Some(packed) = (name == "config_restore").then(|| binary_field(&body, "tarball")).flatten()
            {
                use base64::Engine as _;
                form.insert("tarball".into(), base64::engine::general_purpose::STANDARD.encode(packed));
            }
        }
        Err(code) => return code.into_response(),
    }
    let (shared, user, name) = (shared.clone(), user.clone(), name.to_string());
    // The call runs to its end even if the client disconnects.
    let work = tokio::spawn(async move {
        let context = calls::CallContext {
            directory: &shared.directory,
            user: &user,
            tls: Some(&shared.tls),
            jobs: Some(&shared.jobs),
        };
        calls::call(&name, &form, &context).await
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

async fn run_pcs(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let headers = request.headers().clone();
    let Some(user) = caller(&shared, &peer, &headers).await else { return unauthorized() };
    let user = acting_for(user, &headers).await;
    let form = match body(&shared, &user, request.into_body()).await {
        Ok(body) => fields(&body),
        Err(code) => return code.into_response(),
    };
    let command = run_pcs::logged(&form);
    let may = |privilege| access::may(&shared.directory, &user, privilege);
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
    ([(header::CONTENT_TYPE, "application/json")], calls::capabilities()).into_response()
}
