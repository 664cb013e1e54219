//! The web UI's form for permissions. It shows what would change, and then applies it as `set_permissions` does.

use axum::extract::{Extension, Request, State};
use axum::response::{Html, IntoResponse, Redirect, Response};
use privileges::{Permission, Privilege};
use serde_json::{Map, Value, json};
use web::permits::DraftStage;
use web::{Draft, Flash, Form, Permit, Sheet, View, Viewer};

use crate::auth::permissions;
use crate::auth::permissions::Refusal;
use crate::auth::user::{self, User};
use crate::http::connections::Peer;
use crate::http::identity::{Posted, posted};
use crate::state::{App, AppState};
use crate::web_pages::context::{set_flash, shown, viewer_of};

/// A digest of the permissions, used to detect concurrent changes.
fn mark(viewer: &Viewer) -> String {
    let all: Vec<String> = viewer.permits.iter().map(Permit::mark).collect();
    xml::md5_hex(all.join("\n").as_bytes())
}

/// The form that the query opens, if any.
pub fn open(query: &Form, viewer: &Viewer) -> Option<Draft> {
    if !query.has("type") || !viewer.rights.allow(Privilege::ChangePermissions) {
        return None;
    }
    let wanted = Permit::read(query);
    let known = viewer.permits.iter().find(|permit| permit.is_same(&wanted)).cloned();
    Some(Draft {
        is_fixed: known.is_some(),
        permit: known.unwrap_or(wanted),
        seen: mark(viewer),
        ..Draft::default()
    })
}

/// Completes the entry of a user, whose groups may have entries too.
pub async fn look_up_groups(permit: &mut Permit) {
    if !permit.is_group {
        permit.groups = user::groups_of(&permit.name).await;
    }
}

/// The complete list after a change, in the format of `set_permissions`.
fn updated_list(viewer: &Viewer, draft: &Draft) -> String {
    let all = draft.applied_to(&viewer.permits);
    let entry = |permit: &Permit| {
        let allow: Map<String, Value> =
            permit.allow.iter().map(|right| (right.name().to_string(), json!("1"))).collect();
        json!({"type": permit.kind(), "name": permit.name, "allow": allow})
    };
    let entries: Map<String, Value> =
        all.iter().enumerate().map(|(number, permit)| (number.to_string(), entry(permit))).collect();
    json!({ "permissions": entries }).to_string()
}

pub async fn act(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let Posted { user, headers, form } = match posted(&shared, &peer, request).await {
        Ok(posted) => posted,
        Err(refusal) => return refusal,
    };
    let shown = shown(&shared, &user).await;
    let viewer = viewer_of(&shared, &user, &headers, &shown, &View::Permissions).await;
    let mut draft = Draft { seen: mark(&viewer), ..Draft::read(&form) };
    look_up_groups(&mut draft.permit).await;

    let text = draft.mark(&viewer.permits);
    draft.stage = if form.text("seen") != draft.seen {
        DraftStage::Overtaken
    } else if form.text("step") == "go" && form.text("looked") == text {
        let done = permissions::set(&shared.directory, &user, &updated_list(&viewer, &draft)).await;
        let result =
            done.as_ref().map_or_else(Refusal::to_string, |saved| format!("done {saved}").trim_end().into());
        shared.log.info(&format!("'{}' from {}: permissions of {text}: {result}", user.name, peer.address));
        match done {
            Ok(saved) => {
                let flash =
                    Flash { is_good: true, command: text, text: on_one_line(&saved), ..Flash::default() };
                set_flash(&shared, &headers, flash);
                // A user who can no longer see this list is redirected from there.
                return Redirect::to(&View::Permissions.address()).into_response();
            }
            Err(refusal) => refused(&refusal),
        }
    } else {
        refresh(&shared, &user, &viewer, &draft)
    };
    let sheet = Some(Sheet::Permit(&draft));
    Html(web::document(&shown.scene, &View::Permissions, &viewer, sheet, None)).into_response()
}

/// The page folds a text of several lines away, but warnings must be visible.
pub fn on_one_line(warnings: &impl ToString) -> String {
    warnings.to_string().lines().collect::<Vec<_>>().join(". ")
}

fn refresh(shared: &AppState, user: &User, viewer: &Viewer, draft: &Draft) -> DraftStage {
    match permissions::losses(&shared.directory, user, &updated_list(viewer, draft)) {
        Ok(lost) => DraftStage::Ready { lost: lost.into_iter().filter_map(Permission::from_name).collect() },
        Err(refusal) => refused(&refusal),
    }
}

fn refused(refusal: &Refusal) -> DraftStage {
    match refusal {
        Refusal::NeedsFull => DraftStage::NeedsFull,
        other => DraftStage::Refused(other.to_string()),
    }
}
