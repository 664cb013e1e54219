//! What every page of the web UI needs: the viewer, and the cluster as that user may see it.

use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, header};
use base::iso8601::Zone;
use privileges::{Permission, Privilege};
use web::{Details, Language, Rights, View, Viewer};

use crate::auth::user::User;
use crate::auth::{access, permissions};
use crate::http::identity::SESSION_COOKIE;
use crate::http::request::cookie;
use crate::state::AppState;
use crate::web_pages::live_state::{Latest, Observed};
use crate::web_pages::{details, jobs, live_state};

/// A state that was confirmed within this time is shown without reading the cluster again.
pub const FRESH: Duration = Duration::from_millis(1_500);

pub const LANGUAGE_COOKIE: &str = "lang";

pub fn language(headers: &HeaderMap) -> Language {
    let chosen = cookie(headers, LANGUAGE_COOKIE).and_then(Language::from_code);
    let wanted = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
    chosen.unwrap_or_else(|| Language::preferred(wanted.unwrap_or_default()))
}

fn requested_host(headers: &HeaderMap) -> Option<String> {
    let authority: axum::http::uri::Authority = headers.get(header::HOST)?.to_str().ok()?.parse().ok()?;
    Some(authority.host().into())
}

pub fn viewer(shared: &AppState, user: &User, headers: &HeaderMap, shown: &Observed) -> Viewer {
    let may = |access| access::is_allowed(&shared.directory, user, access);
    let is_read_only = shown.is_read_only_for(user);
    Viewer {
        user: user.name.clone(),
        rights: Rights {
            // Every member of haclient has these permissions by default, so an ACL is the usual way to withhold them.
            write: may(Permission::Write) && !is_read_only,
            grant: may(Permission::Grant) && !is_read_only,
            full: may(Permission::Full),
            reads_whole_cib: shown.is_whole_for(user),
        },
        language: language(headers),
        here: shown.here.clone(),
        host: requested_host(headers).unwrap_or_else(|| shown.here.clone()),
        port: shared.port,
        now_s: sys::clock::now_s(),
        zone: Zone::Local(sys::clock::utc_offset_s),
        permits: if access::may(&shared.directory, user, Privilege::ChangePermissions) {
            permissions::permits(&shared.directory).into()
        } else {
            Arc::default()
        },
        watchdogs: shared.watchdogs.known(),
        other_clusters: shared.other_clusters.known(),
        jobs: shared.jobs.of(user, jobs::QUICK),
        details: Details::None,
    }
}

/// The viewer, with the data from outside the CIB that the view needs.
pub async fn viewer_of(
    shared: &AppState,
    user: &User,
    headers: &HeaderMap,
    shown: &Observed,
    view: &View,
) -> Viewer {
    let mut viewer = viewer(shared, user, headers, shown);
    if *view == View::Permissions {
        let mut permits = viewer.permits.to_vec();
        for permit in &mut permits {
            super::permits::look_up_groups(permit).await;
        }
        viewer.permits = permits.into();
    }
    Viewer { details: details::load(shared, user, shown, &viewer, view).await, ..viewer }
}

/// The cluster as this user may see it now.
pub async fn shown(shared: &AppState, user: &User) -> Arc<Observed> {
    let seen: Latest = shared.state.borrow().clone();
    let is_fresh =
        shared.state.receiver_count() > 0 && seen.at.elapsed() < FRESH && !seen.shown.here.is_empty();
    if is_fresh && !seen.shown.is_restricted(user) {
        return seen.shown;
    }
    read(&seen.shown.here, user).await
}

/// Reads the cluster on a blocking thread, as the user if ACLs apply to that user.
pub async fn read(here: &str, user: &User) -> Arc<Observed> {
    let user = user.clone();
    let read = tokio::task::spawn_blocking(move || {
        let all = live_state::read("");
        if all.is_restricted(&user) { all.restricted_to(&user) } else { all }
    });
    Arc::new(read.await.unwrap_or_else(|_| Observed::hidden(here.into())))
}

/// Stores the result of an action for the next page of this session.
pub fn set_flash(shared: &AppState, headers: &HeaderMap, flash: web::Flash) {
    if let Some(secret) = cookie(headers, SESSION_COOKIE) {
        shared.sessions.set_flash(secret, flash);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chosen_language_takes_precedence() {
        let of = |pairs: &[(&'static str, &'static str)]| {
            let pairs = pairs.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
            language(&pairs.collect::<HeaderMap>())
        };
        assert_eq!(of(&[]), Language::English);
        assert_eq!(of(&[("accept-language", "es-ES,en;q=0.5")]), Language::Spanish);
        assert_eq!(of(&[("accept-language", "es-ES"), ("cookie", "lang=en")]), Language::English);
    }
}
