//! The handlers that list, add and remove other clusters.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use serde_json::{Value, json};
use web::{Flash, Form};

use crate::auth::access;
use crate::auth::user::User;
use crate::http::connections::Peer;
use crate::http::identity::{Posted, posted, visitor};
use crate::http::routes::Routes;
use crate::peers::clusters::{self, ListError, add_known, forget};
use crate::peers::convergence::Unstored;
use crate::state::{App, AppState};
use crate::web_pages::context::set_flash;
use crate::web_pages::permits::on_one_line;
use crate::worker::client;
use crate::worker::client::{Call, End};

pub fn routes() -> Routes {
    Routes::default()
        .route("/imported-cluster-list", get(list))
        .route("/manage/existingcluster", post(add))
        .route("/manage/removecluster", post(remove))
}

/// The list of clusters for pcs-web-ui.
pub async fn list(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    if visitor(&shared, &peer, request.headers()).await.is_none() {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    // pcs-web-ui can reach the local cluster only through this list.
    let all: Vec<Value> = match clusters::all(&shared.directory) {
        Ok(all) => all.into_iter().map(|(name, _)| json!({ "name": name })).collect(),
        Err(error) => return (StatusCode::BAD_REQUEST, error.to_string()).into_response(),
    };
    Json(json!({ "cluster_list": all })).into_response()
}

async fn add(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    change(shared, peer, request, |shared, user, form| async move {
        let node = form.text("node-name").trim().to_string();
        let done = add_cluster(&shared, &user, &node, form.text("password")).await;
        (format!("{node}: Add cluster"), done)
    })
    .await
}

async fn remove(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    change(shared, peer, request, |shared, _, form| async move {
        let gone: Vec<String> = form.starting("clusterid-").map(|(name, _)| name.to_string()).collect();
        (format!("{}: Remove from list", gone.join(", ")), forget(&shared.directory, &gone).await)
    })
    .await
}

/// The common part of adding and removing: the log entry and the redirect for browsers.
async fn change<F>(
    shared: Arc<AppState>,
    peer: Peer,
    request: Request,
    act: impl FnOnce(Arc<AppState>, User, Form) -> F,
) -> Response
where
    F: Future<Output = (String, Result<Unstored, ListError>)>,
{
    let Posted { user, headers, form } = match posted(&shared, &peer, request).await {
        Ok(posted) => posted,
        Err(refusal) => return refusal,
    };
    let is_page = form.has("back");
    let (what, done) = act(shared.clone(), user.clone(), form).await;
    let done = done.map_err(|error| error.to_string());
    let result = done.as_ref().map_or_else(String::as_str, |_| "done");
    shared.log.info(&format!("'{}' from {}: {what}: {result}", user.name, peer.address));
    shared.other_clusters.forget();
    match done {
        _ if is_page => {
            let text = done.as_ref().map_or_else(String::clone, on_one_line);
            set_flash(
                &shared,
                &headers,
                Flash { is_good: done.is_ok(), command: what, text, ..Flash::default() },
            );
            Redirect::to(&web::View::Clusters.address()).into_response()
        }
        Ok(unstored) => unstored.to_string().into_response(),
        Err(text) => (StatusCode::BAD_REQUEST, text).into_response(),
    }
}

async fn add_cluster(
    shared: &Arc<AppState>,
    user: &User,
    node: &str,
    password: &str,
) -> Result<Unstored, ListError> {
    if node.is_empty() {
        return Err(ListError::NoNode);
    }
    if !password.is_empty() {
        let login = json!({"username": access::SUPERUSER, "password": password,
            "dest_list": [{"addr": node, "port": shared.port}]});
        let order = Call::new("auth.auth_hosts", json!({"hosts": {node: login}}));
        let ended = client::call(&shared.directory, user, &order).await;
        if ended.end != End::Success {
            return Err(ListError::Login(ended.errors()));
        }
    }
    add_known(&shared.directory, node).await
}
