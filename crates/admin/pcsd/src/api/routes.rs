//! The HTTP handlers of `/api/v1/` and `/api/v2/`. API v1 answers when a call has finished. API v2 can also start a call as
//! a task, poll it and kill it.

use axum::Json;
use axum::extract::{Extension, Path, Query, Request, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::auth::user::User;
use crate::http::connections::Peer;
use crate::http::identity;
use crate::http::identity::{acting_for, caller};
use crate::http::routes::Routes;
use crate::state::{App, AppState};
use crate::worker::client::Call;

pub fn routes() -> Routes {
    Routes::default()
        .route("/api/v1/{*command}", post(old).get(old))
        .route("/api/v2/task/run", post(run))
        .route("/api/v2/task/create", post(create))
        .route("/api/v2/task/result", get(result))
        .route("/api/v2/task/kill", post(kill))
}

/// A response of API v1. The HTTP status is 200 even for an error.
fn answer(status: &str, text: Option<&str>, reports: Value, data: Value) -> Value {
    json!({"status": status, "status_msg": text, "report_list": reports, "data": data})
}

async fn old(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    Path(command): Path<String>,
    request: Request,
) -> Response {
    let headers = request.headers().clone();
    let Some(user) = caller(&shared, &peer, &headers).await else {
        return Json(json!({"notauthorized": "true"})).into_response();
    };
    let body = match identity::body(&shared, &user, request.into_body()).await {
        Ok(body) => body,
        Err(code) => return code.into_response(),
    };
    let Ok(params) = serde_json::from_slice::<Value>(&body) else {
        return Json(answer("input_error", Some("Input is not valid JSON object"), json!([]), Value::Null))
            .into_response();
    };
    Json(call_v1(&shared, &peer, user, &headers, &command, params).await).into_response()
}

/// Runs an API v1 call for an authenticated user.
pub async fn call_v1(
    shared: &AppState,
    peer: &Peer,
    user: User,
    headers: &HeaderMap,
    command: &str,
    params: Value,
) -> Value {
    let owner = user.name.clone();
    let user = acting_for(user, headers).await;
    let call = Call { command: command.into(), is_old: true, params, request_timeout: None };
    let Some(id) = shared.tasks.create(&owner, peer.address, user, Value::Null, call) else {
        return answer("exception", Some("Too many concurrent calls"), json!([]), Value::Null);
    };
    let Some(mut task) = shared.tasks.wait(&id, &owner).await else {
        return answer("exception", Some("Internal server error"), json!([]), Value::Null);
    };
    let reports = task["reports"].take();
    let first = reports.get(0).map(|report| (&report["message"]["code"], &report["message"]["message"]));
    match (task["task_finish_type"].as_str(), first) {
        (Some("SUCCESS"), _) => answer("success", None, reports, task["result"].take()),
        (Some("FAIL"), Some((code, text))) if code == "COMMAND_UNKNOWN" => {
            answer("unknown_cmd", text.as_str(), json!([]), Value::Null)
        }
        (Some("FAIL"), Some((code, _))) if code == "NOT_AUTHORIZED" => {
            answer("permission_denied", Some("Permission denied"), json!([]), Value::Null)
        }
        (Some("FAIL"), _) => answer("error", None, reports, Value::Null),
        _ => answer("exception", None, reports, Value::Null),
    }
}

/// An error response of API v2.
struct Refusal(StatusCode, Option<String>);

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let body = json!({
            "http_code": self.0.as_u16(),
            "http_error": self.0.canonical_reason(),
            "error_message": self.1,
        });
        (self.0, Json(body)).into_response()
    }
}

fn bad(text: impl Into<String>) -> Refusal {
    Refusal(StatusCode::BAD_REQUEST, Some(text.into()))
}

fn no_task() -> Refusal {
    Refusal(StatusCode::NOT_FOUND, Some("Task with this identifier does not exist.".into()))
}

/// Authenticates the request, and parses its body as JSON.
async fn read(shared: &AppState, peer: &Peer, request: Request) -> Result<(User, Value), Refusal> {
    let user = caller(shared, peer, request.headers()).await;
    let user = user.ok_or(Refusal(StatusCode::UNAUTHORIZED, None))?;
    let is_json = request.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    let body =
        identity::body(shared, &user, request.into_body()).await.map_err(|code| Refusal(code, None))?;
    if !is_json {
        return Err(bad("Request body is missing, has wrong format or wrong/missing headers."));
    }
    let body = serde_json::from_slice(&body).map_err(|_| bad("Malformed JSON data."))?;
    Ok((user, body))
}

/// Checks that an object has all `needed` members and no unknown ones.
fn check(object: &Value, needed: &[&str], known: &[&str]) -> Result<(), Refusal> {
    let members = object.as_object().ok_or_else(|| bad("Malformed request body."))?;
    if let Some(missing) = needed.iter().find(|name| !members.contains_key(**name)) {
        return Err(bad(format!("Required key \"{missing}\" is missing in request body.")));
    }
    let others =
        members.keys().filter(|name| !needed.contains(&name.as_str()) && !known.contains(&name.as_str()));
    let others: Vec<&str> = others.map(String::as_str).collect();
    if others.is_empty() {
        return Ok(());
    }
    Err(bad(format!("Request body contains unexpected keys: {}.", others.join(", "))))
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Options {
    request_timeout: Option<i64>,
    effective_username: Option<String>,
    effective_groups: Option<Vec<String>>,
}

/// Starts the call in a request body, and returns the task's id and owner.
fn begin(shared: &AppState, peer: &Peer, user: User, mut body: Value) -> Result<(String, String), Refusal> {
    check(&body, &["command_name", "params", "options"], &[])?;
    check(&body["options"], &[], &["request_timeout", "effective_username", "effective_groups"])?;
    let malformed = || bad("Malformed request body.");
    let options: Options = serde_json::from_value(body["options"].clone()).map_err(|_| malformed())?;
    let command = body["command_name"].as_str().ok_or_else(malformed)?.to_string();
    let params = Some(body["params"].take()).filter(Value::is_object).ok_or_else(malformed)?;
    let owner = user.name.clone();
    let shown = json!({"command_name": command, "params": params, "options": {
        "request_timeout": options.request_timeout,
        "effective_username": options.effective_username,
        "effective_groups": options.effective_groups,
    }});
    // The superuser may act as another user, with that user's permissions.
    let user = match options
        .effective_username
        .filter(|name| owner == crate::auth::access::SUPERUSER && !name.is_empty())
    {
        Some(name) => User { name, groups: options.effective_groups.unwrap_or_default() },
        None => user,
    };
    let call = Call { command, is_old: false, params, request_timeout: options.request_timeout };
    let id = shared.tasks.create(&owner, peer.address, user, shown, call);
    let id = id.ok_or(Refusal(StatusCode::SERVICE_UNAVAILABLE, Some("Too many concurrent calls.".into())))?;
    Ok((id, owner))
}

async fn create(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    request: Request,
) -> Result<Response, Refusal> {
    let (user, body) = read(&shared, &peer, request).await?;
    let (id, _) = begin(&shared, &peer, user, body)?;
    Ok(Json(json!({ "task_ident": id })).into_response())
}

async fn run(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    request: Request,
) -> Result<Response, Refusal> {
    let (user, body) = read(&shared, &peer, request).await?;
    let (id, owner) = begin(&shared, &peer, user, body)?;
    let task = shared.tasks.wait(&id, &owner).await;
    task.map(|task| Json(task).into_response()).ok_or(Refusal(StatusCode::INTERNAL_SERVER_ERROR, None))
}

#[derive(Debug, Deserialize)]
struct Target {
    task_ident: Option<String>,
}

async fn result(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    Query(asked): Query<Target>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let user = caller(&shared, &peer, &headers).await.ok_or(Refusal(StatusCode::UNAUTHORIZED, None))?;
    let id = asked.task_ident.ok_or_else(|| bad("URL argument \"task_ident\" is missing."))?;
    shared.tasks.get(&id, &user.name).map(|task| Json(task).into_response()).ok_or_else(no_task)
}

async fn kill(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    request: Request,
) -> Result<StatusCode, Refusal> {
    let (user, body) = read(&shared, &peer, request).await?;
    check(&body, &["task_ident"], &[])?;
    let id = body["task_ident"].as_str().ok_or_else(|| bad("Malformed request body."))?;
    if shared.tasks.kill(id, &user.name) { Ok(StatusCode::OK) } else { Err(no_task()) }
}
