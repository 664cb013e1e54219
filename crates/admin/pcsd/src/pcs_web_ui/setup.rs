//! The calls with which pcs-web-ui sets up a cluster: authenticating hosts, checking that names are free, and running the
//! setup on one of the nodes.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Extension, RawQuery, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use serde_json::{Map, Value, json};
use web::Form;

use crate::auth::access::SUPERUSER;
use crate::auth::user::User;
use crate::http::answer::Answer;
use crate::http::connections::Peer;
use crate::http::identity::{body, script_user};
use crate::http::routes::Routes;
use crate::peers::forward::{Reply, ask_node, check_auth};
use crate::peers::{clusters, forward};
use crate::state::{App, AppState};
use crate::worker::client;
use crate::worker::client::{Call, End};

/// The timeout for checking a host's token.
const LIMIT: Duration = Duration::from_secs(15);
/// The timeout for setting up a cluster.
const SETUP: Duration = Duration::from_secs(300);

pub fn routes() -> Routes {
    Routes::default()
        .route("/manage/check_auth_against_nodes", get(check))
        .route("/manage/auth_gui_against_nodes", post(log_in))
        .route("/manage/can-add-cluster-or-nodes", get(can_add))
        .route("/manage/send-known-hosts-to-node", post(send_tokens))
        .route("/manage/api/v1/cluster-setup", post(set_up))
        .route("/manage/remember-cluster", post(remember))
}

/// The values of a list in a form.
fn list(text: &str, name: &str) -> Vec<String> {
    let pairs = form_urlencoded::parse(text.as_bytes());
    pairs.filter(|(key, _)| key == name).map(|(_, value)| value.into_owned()).collect()
}

/// The user and the form of a request that changes something.
async fn user_form(
    shared: &Arc<AppState>,
    peer: &Peer,
    request: Request,
) -> Result<(User, String), Response> {
    let headers = request.headers().clone();
    let user = script_user(shared, peer, &headers).await?;
    let body = body(shared, &user, request.into_body()).await.map_err(IntoResponse::into_response)?;
    Ok((user, String::from_utf8_lossy(&body).into_owned()))
}

async fn check(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Response {
    let user = match script_user(&shared, &peer, &headers).await {
        Ok(user) => user,
        Err(refusal) => return refusal,
    };
    let nodes = list(query.as_deref().unwrap_or_default(), "node_list[]");
    let word = |reply| match reply {
        Reply::Answer(Answer { code: 200, .. }) => "Online",
        Reply::Unreachable(_) => "Offline",
        _ => "Unable to authenticate",
    };
    let replies = check_auth(&shared.directory, &nodes, &user, LIMIT).await;
    let found = replies.into_iter().map(|(node, reply)| (node, word(reply).into())).collect();
    Json(Value::Object(found)).into_response()
}

async fn log_in(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let (user, text) = match user_form(&shared, &peer, request).await {
        Ok(user_form) => user_form,
        Err(refusal) => return refusal,
    };
    let data: Value = serde_json::from_str(Form::parse(&text).text("data_json")).unwrap_or_default();
    let mut faults = Map::new();
    for (name, node) in data["nodes"].as_object().into_iter().flatten() {
        let place = &node["dest_list"][0];
        let given = |value: &Value| value.as_str().filter(|text| !text.is_empty()).map(str::to_string);
        let address = given(&place["addr"]).unwrap_or_else(|| name.clone());
        // pcs-web-ui sends the port as a string.
        let port = given(&place["port"]).and_then(|port| port.parse::<u16>().ok()).unwrap_or(shared.port);
        let login = json!({"username": SUPERUSER, "password": node["password"], "dest_list": [{"addr": address, "port": port}]});
        let user_form = Call::new("auth.auth_hosts", json!({"hosts": {name: login}}));
        let ended = client::call(&shared.directory, &user, &user_form).await;
        faults.insert(name.clone(), u8::from(ended.end != End::Success).into());
    }
    Json(json!({"node_auth_error": faults, "local_cluster_node_auth_error": {}, "plaintext_error": ""}))
        .into_response()
}

async fn can_add(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Response {
    if let Err(refusal) = script_user(&shared, &peer, &headers).await {
        return refusal;
    }
    let query = query.unwrap_or_default();
    let wanted = Form::parse(&query);
    let all = match clusters::all(&shared.directory) {
        Ok(all) => all,
        Err(error) => return (StatusCode::BAD_REQUEST, error.to_string()).into_response(),
    };
    let mut errors = Vec::new();
    if all.iter().any(|(name, _)| name == wanted.text("cluster")) {
        errors.push(format!("The cluster name '{}' is already in use", wanted.text("cluster")));
    }
    for node in list(&query, "node_names[]") {
        if let Some((cluster, _)) = all.iter().find(|(_, nodes)| nodes.contains(&node)) {
            errors.push(format!("The node '{node}' already belongs to cluster '{cluster}'"));
        }
    }
    let code = if errors.is_empty() { StatusCode::OK } else { StatusCode::BAD_REQUEST };
    (code, errors.join("\n")).into_response()
}

/// Sends a request to a known host.
async fn ask_host(
    shared: &AppState,
    user: &User,
    name: &str,
    question: &pcsd_client::Request,
    limit: Duration,
) -> Answer {
    ask_node(&shared.directory, name, user, question, limit).await.into_answer()
}

async fn send_tokens(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let (user, text) = match user_form(&shared, &peer, request).await {
        Ok(user_form) => user_form,
        Err(refusal) => return refusal,
    };
    let question = match forward::tokens_request(&shared.directory, &list(&text, "node_names[]")) {
        Ok(question) => question,
        Err(error) => return (StatusCode::BAD_REQUEST, error.to_string()).into_response(),
    };
    let answer = ask_host(&shared, &user, Form::parse(&text).text("target_node"), &question, LIMIT).await;
    let word = if answer.code == 200 { "success" } else { "error" };
    word.into_response()
}

async fn set_up(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let (user, text) = match user_form(&shared, &peer, request).await {
        Ok(user_form) => user_form,
        Err(refusal) => return refusal,
    };
    let form = Form::parse(&text);
    let data = form.text("setup_data").to_string();
    let question = pcsd_client::Request::post("api/v1/cluster-setup/v1", "application/json", data);
    let answer = ask_host(&shared, &user, form.text("target_node"), &question, SETUP).await;
    let (from, node) = (peer.address, form.text("target_node"));
    shared.log.info(&format!("'{}' from {from}: cluster setup through {node}: {}", user.name, answer.code));
    answer.into_response()
}

async fn remember(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let (_, text) = match user_form(&shared, &peer, request).await {
        Ok(user_form) => user_form,
        Err(refusal) => return refusal,
    };
    let form = Form::parse(&text);
    let (cluster, nodes) = (form.text("cluster_name").to_string(), list(&text, "nodes[]"));
    match clusters::remember(&shared.directory, cluster, nodes).await {
        Ok(unstored) => unstored.to_string().into_response(),
        Err(error) => (StatusCode::BAD_REQUEST, error.to_string()).into_response(),
    }
}
