//! The handlers for login, the views, and the event stream that keeps them up to date.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use axum::Json;
use axum::extract::{Extension, Path, RawQuery, Request, State};
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::sse::{Event, Sse};
use axum::response::{AppendHeaders, Html, IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use privileges::Privilege;
use sha2::{Digest, Sha256};
use web::{Form, Language, Panel, Sheet, View};

use crate::auth::access;
use crate::auth::user::User;
use crate::http::connections::Peer;
use crate::http::identity::{SESSION_COOKIE, log_in, refuse, user_of, watcher};
use crate::http::request::{cookie, is_cross_site, login_form};
use crate::http::routes::Routes;
use crate::node_calls::status;
use crate::pcs_web_ui::assets;
use crate::state::{App, AppState};
use crate::web_pages::context::{FRESH, LANGUAGE_COOKIE, language, read, shown, viewer, viewer_of};
use crate::web_pages::handover::{self, Origin, Remainder};
use crate::web_pages::live_state::{Latest, Observed};
use crate::web_pages::{actions, details, form_data, permits};

/// The heartbeat interval. A page that misses several heartbeats shows a warning.
const HEARTBEAT: Duration = Duration::from_millis(250);
/// How often the permissions of an open event stream are checked again.
const RECHECK: Duration = Duration::from_secs(5);
const ICON_HEADERS: [(HeaderName, &str); 2] = [
    (header::CONTENT_TYPE, "image/svg+xml"),
    (header::CACHE_CONTROL, "private, max-age=31536000, immutable"),
];

/// The Content-Security-Policy. It allows only the page's own style and script, identified by their digests.
pub static POLICY: LazyLock<String> = LazyLock::new(|| {
    let [style, script] = [web::STYLE, web::SCRIPT].map(|text| STANDARD.encode(Sha256::digest(text)));
    format!(
        "default-src 'self'; style-src 'sha256-{style}'; script-src 'sha256-{script}'; frame-ancestors 'none'; \
         form-action 'self'; base-uri 'none'"
    )
});

pub fn routes() -> Routes {
    Routes::default()
        .route("/", get(|| async { Redirect::to("/manage") }))
        .route("/manage", get(overview))
        .route("/manage/{view}", get(show))
        .route("/manage/do", post(actions::act))
        .route("/manage/permit", post(permits::act))
        .route("/manage/live", get(live))
        .route("/manage/session", get(session))
        .route("/manage/state.json", get(state_json))
        .route("/manage/events", get(events))
        .route("/login", get(ask_to_log_in).post(post_login))
        .route("/ui/login", get(assets::serve).post(post_login_of_script))
        .route("/logout", get(log_out).post(log_out))
        .route("/ui/logout", get(log_out_of_script))
        .route("/assets/icon.svg", get(|| async { (ICON_HEADERS, web::ICON) }))
}

async fn overview(app: App, peer: Extension<Peer>, query: RawQuery, headers: HeaderMap) -> Response {
    show(app, peer, Path(String::new()), query, headers).await
}

async fn show(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    Path(path): Path<String>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Response {
    let query = Form::parse(&query.unwrap_or_default());
    let view = View::parse(&path, &query);
    let Some(user) = user_of(&shared, &headers).await else {
        return Redirect::to(&view.unwrap_or_default().after_login()).into_response();
    };
    peer.set_authenticated(&user.name);
    let Some(view) = view else { return Redirect::to("/manage").into_response() };
    if let Some(language) = Language::from_code(query.text("lang")).filter(|_| query.has("lang")) {
        let cookie =
            format!("{LANGUAGE_COOKIE}={}; Path=/; Secure; SameSite=Lax; Max-Age=31536000", language.code());
        return ([(header::SET_COOKIE, cookie)], Redirect::to(&view.address())).into_response();
    }
    // With a cached state, a form could take the user's own previous change for a concurrent one.
    let shown = if query.has("do") { read("", &user).await } else { shown(&shared, &user).await };
    if let View::Job(id) = &view
        && let Some(ended) = shared.jobs.ended(&user, id)
    {
        return actions::result(&shared, &user, &shown, &headers, ended).await;
    }
    fetch_remote_state(&shared, &user, &view).await;
    let viewer = viewer_of(&shared, &user, &headers, &shown, &view).await;
    let draft = if view == View::Permissions { permits::open(&query, &viewer) } else { None };
    let running = actions::running(&shown);
    let panel = match viewer.rights.linked_action(&query, running) {
        Some(action) => {
            let current = form_data::current(&shown, action, &query);
            let panel = Panel::open(action, query, current, running);
            Some(actions::prepare(&shared, &user, &shown, viewer.language, panel).await)
        }
        None => None,
    };
    let flash = cookie(&headers, SESSION_COOKIE).and_then(|secret| shared.sessions.take_flash(secret));
    let sheet = panel.as_ref().map(Sheet::Action).or(draft.as_ref().map(Sheet::Permit));
    Html(web::document(&shown.scene, &view, &viewer, sheet, flash.as_ref())).into_response()
}

/// Fetches from other nodes what the view needs.
async fn fetch_remote_state(shared: &AppState, user: &User, view: &View) {
    match view {
        View::Clusters => shared.other_clusters.refresh(&shared.directory).await,
        View::Daemons | View::Watchdogs => shared.watchdogs.refresh(&shared.directory, user).await,
        _ => {}
    }
}

async fn ask_to_log_in(State(shared): App, RawQuery(query): RawQuery, headers: HeaderMap) -> Html<String> {
    let l = language(&headers);
    // Only a view is accepted, so that a link cannot lead to another site.
    let next = View::at(Form::parse(&query.unwrap_or_default()).text("next")).unwrap_or_default();

    let has_ended = Origin::of(&headers).is_some() && watcher(&shared, &headers).await.is_none();
    let note = l.say(
        "Your session has ended, for example because another node now serves this address. If you have just applied an action, \
         log in to see its result.",
        "Su sesión ha terminado, por ejemplo porque ahora otro nodo sirve esta dirección. Si acaba de aplicar una acción, inicie \
         sesión para ver su resultado.",
    );
    Html(web::login(l, if has_ended { note } else { "" }, &next))
}

/// Why a login is refused, in English and Spanish.
type Refusal = (StatusCode, &'static str, &'static str);

async fn read_login(
    shared: &AppState,
    peer: &Peer,
    request: Request,
) -> Result<HashMap<String, String>, Refusal> {
    if is_cross_site(request.headers()) {
        return Err((
            refuse(shared, peer, StatusCode::FORBIDDEN),
            "The login request came from another site and was rejected. Log in here:",
            "La solicitud de inicio de sesión procedía de otro sitio y se ha rechazado. Inicie sesión aquí:",
        ));
    }
    let unreadable =
        |code| (refuse(shared, peer, code), "The form cannot be read.", "No se puede leer el formulario.");
    login_form(request.into_body()).await.map_err(unreadable)
}

/// Checks name and password, opens a session, and returns its secret.
async fn open_session(
    shared: &AppState,
    peer: &Peer,
    form: &HashMap<String, String>,
) -> Result<(User, String), Refusal> {
    let text = |name: &str| form.get(name).map_or("", String::as_str);
    let Some(user) = log_in(shared, peer, text("username"), text("password")).await else {
        return Err((
            StatusCode::UNAUTHORIZED,
            "Incorrect user name or password.",
            "Usuario o contraseña incorrectos.",
        ));
    };
    if !access::may(&shared.directory, &user, Privilege::View) {
        return Err((
            StatusCode::FORBIDDEN,
            "This user does not have the read permission (pcs_settings.conf).",
            "Este usuario no tiene el permiso read (pcs_settings.conf).",
        ));
    }
    let secret = shared.sessions.open(&user.name).map_err(|_| {
        let code = StatusCode::INTERNAL_SERVER_ERROR;
        (
            code,
            "Cannot create a session: no random numbers are available.",
            "No se puede crear la sesión: no hay números aleatorios disponibles.",
        )
    })?;
    Ok((user, secret))
}

fn session_cookie(secret: &str) -> String {
    format!("{SESSION_COOKIE}={secret}; Path=/; Secure; HttpOnly; SameSite=Lax")
}

async fn post_login(State(shared): App, Extension(peer): Extension<Peer>, request: Request) -> Response {
    let (l, former) = (language(request.headers()), Origin::of(request.headers()));
    let refused = |(code, english, spanish): Refusal, next: &View| {
        (code, Html(web::login(l, l.say(english, spanish), next))).into_response()
    };
    let form = match read_login(&shared, &peer, request).await {
        Ok(form) => form,
        Err(refusal) => return refused(refusal, &View::Overview),
    };
    let mut next = form.get("next").and_then(|address| View::at(address)).unwrap_or_default();
    let (user, secret) = match open_session(&shared, &peer, &form).await {
        Ok(session) => session,
        Err(refusal) => return refused(refusal, &next),
    };

    let shown = shown(&shared, &user).await;
    let origin = Origin { node: shown.here.clone(), since_s: sys::clock::now_s() };
    if let Some(former) = former {
        match handover::collect(&shared, &user, &shown, former, l).await {
            Remainder::Job(id) => next = View::Job(id),
            Remainder::Notice(flash) => shared.sessions.set_flash(&secret, flash),
            Remainder::Nothing => {}
        }
    }

    let cookies = [session_cookie(&secret), origin.cookie()].map(|cookie| (header::SET_COOKIE, cookie));
    (AppendHeaders(cookies), Redirect::to(&next.address())).into_response()
}

/// The login of pcs-web-ui, which expects no HTML.
async fn post_login_of_script(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    request: Request,
) -> Response {
    let session = async { open_session(&shared, &peer, &read_login(&shared, &peer, request).await?).await };
    match session.await {
        Ok((_, secret)) => [(header::SET_COOKIE, session_cookie(&secret))].into_response(),
        Err((code, text, _)) => (code, text).into_response(),
    }
}

fn close(shared: &AppState, headers: &HeaderMap) {
    if let Some(secret) = cookie(headers, SESSION_COOKIE).filter(|_| !is_cross_site(headers)) {
        shared.sessions.close(secret);
    }
}

async fn log_out(State(shared): App, headers: HeaderMap) -> Response {
    close(&shared, &headers);
    let forgotten = format!("{}=; Path=/; Secure; Max-Age=0", handover::COOKIE);
    ([(header::SET_COOKIE, forgotten)], Redirect::to("/login")).into_response()
}

async fn log_out_of_script(State(shared): App, headers: HeaderMap) -> &'static str {
    close(&shared, &headers);
    "OK"
}

/// Whether the session is still valid. A page asks when its event stream breaks.
async fn session(State(shared): App, headers: HeaderMap) -> StatusCode {
    match watcher(&shared, &headers).await {
        Some(_) => StatusCode::NO_CONTENT,
        None => StatusCode::UNAUTHORIZED,
    }
}

async fn state_json(State(shared): App, Extension(peer): Extension<Peer>, headers: HeaderMap) -> Response {
    let Some(user) = user_of(&shared, &headers).await else {
        return StatusCode::UNAUTHORIZED.into_response();
    };
    peer.set_authenticated(&user.name);
    Json(status::cluster(&user).await).into_response()
}

/// Streams the state as JSON.
async fn events(State(shared): App, Extension(peer): Extension<Peer>, headers: HeaderMap) -> Response {
    let Some(user) = watcher(&shared, &headers).await else {
        return StatusCode::UNAUTHORIZED.into_response();
    };
    peer.set_authenticated(&user.name);
    stream(shared, headers, None)
}

/// Streams a view as HTML.
async fn live(
    State(shared): App,
    Extension(peer): Extension<Peer>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Response {
    let Some(user) = watcher(&shared, &headers).await else {
        return StatusCode::UNAUTHORIZED.into_response();
    };
    peer.set_authenticated(&user.name);
    let query = Form::parse(&query.unwrap_or_default());
    let view = View::at(query.text("at")).unwrap_or_default();
    stream(shared, headers, Some(view))
}

/// One state in the format that the stream's client asked for.
async fn message(
    shared: &AppState,
    headers: &HeaderMap,
    seen: &Latest,
    view: Option<&View>,
) -> Option<String> {
    let user = watcher(shared, headers).await?;
    let Some(view) = view else { return Some(status::cluster(&user).await.to_string()) };
    let shown = if seen.shown.is_restricted(&user) {
        read(&seen.shown.here, &user).await
    } else {
        seen.shown.clone()
    };
    let mut viewer = viewer(shared, &user, headers, &shown);
    let key = (view.clone(), viewer.user.clone(), viewer.language, viewer.rights);
    let is_own = view.changes_without_cib() || !viewer.jobs.is_empty();
    let make = async {
        // The page keeps the log with which it was loaded.
        if !matches!(view, View::Log(..)) {
            viewer.details = details::load(shared, &user, &shown, &viewer, view).await;
        }
        web::live(&shown.scene, view, &viewer)
    };
    let markup = if is_own { make.await.into() } else { shown.view(key, make).await };
    // A carriage return ends a line in server-sent events, and HTML does not need it.
    Some(markup.replace('\r', " "))
}

/// Sends each change, and heartbeats with the state's age, until the session ends.
fn stream(shared: Arc<AppState>, headers: HeaderMap, view: Option<View>) -> Response {
    let flash = async_stream::stream! {
        let mut receiver = shared.state.subscribe();
        shared.watcher.unpark();
        let (mut last, mut last_text) = (None::<Arc<Observed>>, String::new());
        let (mut checked, mut looked, mut beaten) = (Instant::now(), Instant::now(), None::<Instant>);
        let mut jobs = shared.jobs.version();
        let mut asking = tokio::task::JoinSet::new();
        let opened = Instant::now();
        loop {
            let seen: Latest = receiver.borrow_and_update().clone();
            // The state is not updated while no page is open, so it may be older than the page that was just rendered.
            let is_waking = seen.at.elapsed() >= FRESH && opened.elapsed() < FRESH;
            let mut is_news = last.as_ref().is_none_or(|last| !Arc::ptr_eq(last, &seen.shown));
            let version = shared.jobs.version();
            // The view of a job shows the elapsed time, so it is always rendered again.
            if version != jobs || matches!(view, Some(View::Job(_))) {
                (is_news, jobs) = (true, version);
            }
            // Other nodes are queried in a separate task, so that an unresponsive one does not delay the heartbeats.
            if asking.try_join_next().is_some() {
                (is_news, looked) = (true, Instant::now());
            }
            if let Some(view) = view.as_ref().filter(|view| view.changes_without_cib() && asking.is_empty() && looked.elapsed() >= RECHECK)
                && let Some(user) = watcher(&shared, &headers).await
            {
                let (shared, view) = (shared.clone(), view.clone());
                asking.spawn(async move { fetch_remote_state(&shared, &user, &view).await });
            }
            if is_news && !is_waking && !seen.shown.here.is_empty() {
                if let Some(text) = message(&shared, &headers, &seen, view.as_ref()).await.filter(|text| *text != last_text) {
                    yield Ok::<Event, Infallible>(Event::default().data(&text));
                    last_text = text;
                }
                last = Some(seen.shown.clone());
            }
            if beaten.is_none_or(|at| at.elapsed() >= HEARTBEAT) {
                let age = if is_waking { opened.elapsed() } else { seen.at.elapsed() };
                let age_ms = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
                yield Ok(Event::default().event("beat").data(age_ms.to_string()));
                beaten = Some(Instant::now());
            }
            // A timeout and a change both lead to the next iteration.
            let _ = tokio::time::timeout(HEARTBEAT, receiver.changed()).await;
            let is_open = cookie(&headers, SESSION_COOKIE).is_some_and(|secret| shared.sessions.user(secret).is_some());
            let is_due = checked.elapsed() >= RECHECK;
            if !is_open || (is_due && watcher(&shared, &headers).await.is_none()) {
                yield Ok(Event::default().event("end").data("logged out"));
                return;
            }
            if is_due {
                checked = Instant::now();
            }
        }
    };
    Sse::new(flash).into_response()
}
