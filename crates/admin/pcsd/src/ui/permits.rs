//! People change from the page who may do what. The call `set_permissions` does it, as for any other program, once they have seen
//! what would change.

use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::{Extension, Request, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Redirect, Response};
use serde_json::{Map, Value, json};
use web::actions::Right;
use web::permits::DraftStage;
use web::{Draft, Flash, Form, Permit, Sheet, View, Viewer};

use crate::auth::permissions::Refusal;
use crate::auth::user::User;
use crate::auth::{access, permissions};
use crate::http::connections::Peer;
use crate::http::identity::{Posted, posted};
use crate::remote::calls;
use crate::state::{App, AppState};
use crate::ui::context::{shown, tell, viewer};

/// What the list looks like, in a few letters.
fn mark(viewer: &Viewer) -> String {
    let all: Vec<String> = viewer.permits.iter().map(Permit::mark).collect();
    xml::md5_hex(all.join("\n").as_bytes())
}

/// The form behind a control, if one was pressed.
pub fn open(query: &Form, viewer: &Viewer) -> Option<Draft> {
    if !query.has("type") || !viewer.rights.allow(Right::Grant) {
        return None;
    }
    let wanted = Permit::read(query);
    let known = viewer.permits.iter().find(|permit| permit.is_same(&wanted)).cloned();
    Some(Draft {
        is_fixed: known.is_some(),
        permit: known.unwrap_or(wanted),
        seen: mark(viewer),
        stage: DraftStage::Asking,
    })
}

/// The whole list with this entry in its place, as `set_permissions` takes it. An entry that allows nothing is left out.
fn request(viewer: &Viewer, permit: &Permit) -> String {
    let others = viewer.permits.iter().filter(|other| !other.is_same(permit));
    let all = others.chain(Some(permit).filter(|permit| !permit.allow.is_empty()));
    let entry = |permit: &Permit| {
        let allow: Map<String, Value> =
            permit.allow.iter().map(|right| (right.name().to_string(), json!("1"))).collect();
        json!({"type": permit.kind(), "name": permit.name, "allow": allow})
    };
    let entries: Map<String, Value> =
        all.enumerate().map(|(number, permit)| (number.to_string(), entry(permit))).collect();
    json!({ "permissions": entries }).to_string()
}

pub async fn act(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let Posted { user, headers, form } = match posted(&shared, &peer, request).await {
        Ok(posted) => posted,
        Err(refusal) => return refusal,
    };
    let shown = shown(&shared, &user).await;
    let viewer = viewer(&shared, &user, &headers, &shown.here);
    if !viewer.rights.allow(Right::Grant) {
        return (StatusCode::FORBIDDEN, "Permission denied").into_response();
    }
    let permit = Permit::read(&form);
    let stage = if form.text("seen") != mark(&viewer) {
        DraftStage::Overtaken
    } else if form.text("step") == "go" && form.text("looked") == permit.mark() {
        let done = set(&shared, &user, &viewer, &permit).await;
        let result = done.as_ref().map_or_else(String::as_str, |()| "done");
        let text = permit.mark();
        shared.log.info(&format!("'{}' from {}: permissions of {text}: {result}", user.name, peer.address));
        match done {
            Ok(()) => {
                tell(&shared, &headers, Flash { is_good: true, command: text, text: String::new() });
                // Who has given up seeing this list sees the rest.
                return Redirect::to(&View::Permissions.address()).into_response();
            }
            Err(text) => DraftStage::Refused(text),
        }
    } else {
        look(&shared, &user, &viewer, &permit)
    };
    let draft = Draft { is_fixed: form.has("fixed"), seen: mark(&viewer), permit, stage };
    let sheet = Some(Sheet::Permit(&draft));
    Html(web::document(&shown.scene, &View::Permissions, &viewer, sheet, None)).into_response()
}

fn look(shared: &AppState, user: &User, viewer: &Viewer, permit: &Permit) -> DraftStage {
    match permissions::losses(&shared.directory, user, &request(viewer, permit)) {
        Ok(lost) => DraftStage::Ready { lost: lost.into_iter().filter_map(Right::from_name).collect() },
        Err(Refusal::Wrong(text)) => DraftStage::Refused(text),
        Err(Refusal::Denied(_)) => DraftStage::NeedsFull,
    }
}

async fn set(shared: &Arc<AppState>, user: &User, viewer: &Viewer, permit: &Permit) -> Result<(), String> {
    let form = HashMap::from([("json_data".to_string(), request(viewer, permit))]);
    let place = calls::Place { directory: &shared.directory, user, tls: &shared.tls };
    // The call leaves it to the caller to know who may make it.
    if !access::is_allowed(&shared.directory, user, access::Access::Grant) {
        return Err("Permission denied".into());
    }
    match calls::call("set_permissions", &form, &place).await {
        Some(answer) if answer.code == 200 => Ok(()),
        Some(answer) => Err(answer.text),
        None => Err("this daemon cannot set permissions".into()),
    }
}
