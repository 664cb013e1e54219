//! Finds out which user a request comes from: by token, session cookie or local socket.

use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use privileges::{Permission, Privilege};
use web::Form;

use crate::auth::user::User;
use crate::auth::{access, user};
use crate::http::answer::unauthorized;
use crate::http::connections::Peer;
use crate::http::request::{cookie, is_cross_site, is_script, read_body};
use crate::state::AppState;

/// The maximum body size for an authenticated user, in bytes.
const MAX_BODY_BYTES: usize = 16 << 20;

/// The same for a user who may change nothing. Parsed JSON takes up to 16 times the memory of its text.
const MAX_READER_BODY_BYTES: usize = 128 << 10;

/// The timeout for the body of an authenticated request.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// Reads the body of an authenticated request.
pub async fn body(shared: &AppState, user: &User, body: Body) -> Result<Bytes, StatusCode> {
    let may = |access| access::is_allowed(&shared.directory, user, access);
    let limit =
        if may(Permission::Write) || may(Permission::Grant) { MAX_BODY_BYTES } else { MAX_READER_BODY_BYTES };
    read_body(body, limit, BODY_TIMEOUT).await
}

/// Checks a password, and logs the result.
pub async fn log_in(shared: &AppState, peer: &Peer, name: &str, password: &str) -> Option<User> {
    match user::by_password(name, password).await {
        Ok(user) => {
            peer.set_authenticated(&user.name);
            shared.log.info(&format!("Successful login by '{name}' from {}", peer.address));
            Some(user)
        }
        Err(refusal) => {
            shared.log.info(&format!("Failed login by '{name}' from {}: {refusal}", peer.address));
            None
        }
    }
}

/// Whether a user has the privilege of the request's route. A refusal is logged.
fn may_use_route(shared: &AppState, peer: &Peer, user: &User) -> bool {
    let Some(privilege) = peer.privilege else { return false };
    let is_allowed = access::may(&shared.directory, user, privilege);
    if !is_allowed {
        shared.log.info(&format!("'{}' from {}: {privilege:?}: not permitted", user.name, peer.address));
    }
    is_allowed
}

fn denied() -> Response {
    (StatusCode::FORBIDDEN, "Permission denied.").into_response()
}

/// The owner of the request's token or, without a token, the user on the local socket.
pub async fn caller(shared: &AppState, peer: &Peer, headers: &HeaderMap) -> Option<User> {
    let name = match cookie(headers, "token").filter(|token| !token.is_empty()) {
        Some(token) => shared.tokens.user(token)?,
        None => peer.local_user.clone()?,
    };
    let user = user::member(&name).await.ok().filter(|user| may_use_route(shared, peer, user))?;
    peer.set_authenticated(&user.name);
    Some(user)
}

/// The user on whose behalf a request runs. The superuser may act as another user through the cookies `CIB_user` and
/// `CIB_user_groups`; the latter is a space-separated list in base64.
pub async fn acting_for(user: User, headers: &HeaderMap) -> User {
    use base64::Engine as _;
    if user.name != access::SUPERUSER {
        return user;
    }
    let Some(name) = cookie(headers, "CIB_user").filter(|name| !name.is_empty()) else { return user };
    let groups = cookie(headers, "CIB_user_groups").unwrap_or("");
    let groups = base64::engine::general_purpose::STANDARD.decode(groups).unwrap_or_default();
    User::forwarded(name, &String::from_utf8_lossy(&groups)).await
}

pub const SESSION_COOKIE: &str = "pcsd.sid";

/// Logs that a form was rejected.
pub fn refuse(shared: &AppState, peer: &Peer, code: StatusCode) -> StatusCode {
    shared.log.info(&format!("form from {}: {code}", peer.address));
    code
}

/// A form of the web UI, and the user who sent it.
pub struct Posted {
    pub user: User,
    pub headers: HeaderMap,
    pub form: Form,
}

/// Reads a form, after checking that it is a same-origin request of a logged-in user who has the privilege of the
/// route.
///
/// # Errors
/// The response that rejects the request.
pub async fn posted(shared: &AppState, peer: &Peer, request: Request) -> Result<Posted, Response> {
    let headers = request.headers().clone();
    if is_cross_site(&headers) {
        let text = "Cross-site form submission rejected.";
        return Err((refuse(shared, peer, StatusCode::FORBIDDEN), text).into_response());
    }
    // A script would follow a redirect to the login page, and mistake that page for success.
    let user = if is_script(&headers) {
        script_user(shared, peer, &headers).await?
    } else {
        user_of(shared, &headers).await.ok_or_else(|| Redirect::to("/login").into_response())?
    };
    peer.set_authenticated(&user.name);
    if !may_use_route(shared, peer, &user) {
        return Err(denied());
    }
    let body = body(shared, &user, request.into_body())
        .await
        .map_err(|code| refuse(shared, peer, code).into_response())?;
    Ok(Posted { user, headers, form: Form::parse(&String::from_utf8_lossy(&body)) })
}

/// The user of the request's session, if that user still has read permission. The request renews the session.
pub async fn user_of(shared: &AppState, headers: &HeaderMap) -> Option<User> {
    let user = watcher(shared, headers).await?;
    shared.sessions.renew(cookie(headers, SESSION_COOKIE)?);
    Some(user)
}

/// The same for background requests of an open page, which do not renew the session.
pub async fn watcher(shared: &AppState, headers: &HeaderMap) -> Option<User> {
    let secret = cookie(headers, SESSION_COOKIE)?;
    let user = user::member(&shared.sessions.user(secret)?).await.ok();
    let user = user.filter(|user| access::may(&shared.directory, user, Privilege::View));
    if user.is_none() {
        shared.sessions.close(secret);
    }
    user
}

/// The user of a browser session or, as for Cockpit, the user on the local socket.
pub async fn visitor(shared: &AppState, peer: &Peer, headers: &HeaderMap) -> Option<User> {
    match &peer.local_user {
        Some(name) => user::member(name).await.ok(),
        None => user_of(shared, headers).await,
    }
}

/// The user of a script's request, or the response that rejects it.
pub async fn script_user(shared: &AppState, peer: &Peer, headers: &HeaderMap) -> Result<User, Response> {
    let is_own = is_script(headers) && !is_cross_site(headers);
    let user = if is_own { visitor(shared, peer, headers).await } else { None };
    let Some(user) = user else {
        return Err(unauthorized());
    };
    peer.set_authenticated(&user.name);
    if may_use_route(shared, peer, &user) { Ok(user) } else { Err(denied()) }
}
