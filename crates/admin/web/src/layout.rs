//! The page around a view: head, navigation, summary, and the form of an action.

use maud::{DOCTYPE, Html, html};
use snapshot::{Code, Snapshot};

use crate::components::{act_on, pill, warning};
use crate::language::say;
use crate::phrases::Tone;
use crate::{
    ClusterState, Draft, Filter, Flash, Language, Panel, SCRIPT, STYLE, View, Viewer, panel, permits, views,
};

/// With `is_waiting`, the page reloads itself if JavaScript is disabled. Style and script are inline, so that the first
/// paint needs no further request.
fn head(title: &str, is_waiting: bool) -> Html {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            meta name="color-scheme" content="light dark";
            @if is_waiting { noscript { meta http-equiv="refresh" content="3"; } }
            title { (title) " · Relevo" }
            link rel="icon" href={ "/assets/icon.svg" };
            style { (Html::from_already_escaped_const(STYLE)) }
        }
    }
}

/// A form in a dialog over a view.
#[derive(Debug, Clone, Copy)]
pub enum Sheet<'a> {
    Action(&'a Panel),
    Permit(&'a Draft),
}

/// The whole page.
pub fn document(
    state: &ClusterState,
    view: &View,
    viewer: &Viewer,
    sheet: Option<Sheet<'_>>,
    flash: Option<&Flash>,
) -> String {
    let l = viewer.language;
    let name = match state {
        ClusterState::Running(running) => running.snapshot.cluster_name.as_str(),
        ClusterState::Stopped(stopped) => stopped.cluster_name.as_str(),
        ClusterState::New => "",
    };
    let title = if name.is_empty() { l.say("Cluster", "Clúster") } else { name };
    let page = html! {
        (DOCTYPE)
        html lang=(l.code()) {
            (head(title, matches!(view, View::Job(_))))
            body data-at=(view.address()) {
                a.skip href="#content" { (l.say("Skip to content", "Ir al contenido")) }
                div #live { (content(state, view, viewer, sheet, flash)) }
                script { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    };
    page.into_string()
}

/// The part of the page that is updated live.
pub fn live(state: &ClusterState, view: &View, viewer: &Viewer) -> String {
    content(state, view, viewer, None, None).into_string()
}

/// A view without the page around it.
pub fn view_alone(state: &ClusterState, view: &View, viewer: &Viewer) -> String {
    views::render(state, view, viewer).into_string()
}

fn content(
    state: &ClusterState,
    view: &View,
    viewer: &Viewer,
    sheet: Option<Sheet<'_>>,
    flash: Option<&Flash>,
) -> Html {
    let snapshot = match state {
        ClusterState::Running(running) => Some(&running.snapshot),
        _ => None,
    };
    html! {
        (header(state, view, viewer))
        main #content tabindex="-1" {
            div #told data-keep="" {
                @if let Some(flash) = flash { (outcome(flash, view, viewer)) }
            }
            // The element is always there, so that a live update finds those after it in their places.
            div.notices { @if !matches!(view, View::Job(_)) { (views::notices(viewer)) } }
            dialog #sheet data-keep="" open[sheet.is_some()] aria-labelledby=[sheet.map(|_| "panel-title")] {
                @match sheet {
                    Some(Sheet::Action(panel)) => (panel::render(panel, view, viewer, snapshot)),
                    Some(Sheet::Permit(draft)) => (permits::render(draft, viewer)),
                    None => {}
                }
            }
            (views::render(state, view, viewer))
        }
    }
}

fn outcome(flash: &Flash, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let tone = if flash.is_good { Tone::Good } else { Tone::Bad };
    html! {
        @if !flash.command.is_empty() {
            div class={ "notice " (tone.class()) } role="status" tabindex="-1" {
                div {
                    strong { (if flash.is_good { l.say("Done.", "Completado.") } else { l.say("Failed.", "Error.") }) } " "
                    code { (flash.command) }
                    @match flash.text.lines().count() {
                        0 => {}
                        1 if !flash.is_transcript => { br; (flash.text) }
                        _ => details { summary { (l.say("Output", "Salida")) } pre { (flash.text) } },
                    }
                }
                @if let Some((action, object)) = &flash.next { (act_on(viewer, view, action, object)) }
            }
        }
        @if !flash.warnings.is_empty() {
            div.notice.warn role="status" { div { @for text in &flash.warnings { (warning(l, text)) } } }
        }
    }
}

fn header(state: &ClusterState, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let navigation_entry = view.navigation_entry();
    let entries = [
        (View::Overview, l.say("Overview", "Resumen")),
        (View::Resources(Filter::default()), l.say("Resources", "Recursos")),
        (View::Nodes, l.say("Nodes", "Nodos")),
        (View::Fencing, "Fencing"),
        (View::Incidents(Filter::default()), l.say("Incidents", "Incidentes")),
        (View::Notifications, l.say("Notifications", "Notificaciones")),
        (View::Events(Filter::default()), l.say("History", "Historial")),
        (View::Settings(Filter::default()), l.say("Settings", "Configuración")),
    ];
    let other = l.other();
    html! {
        header {
            @match state {
                ClusterState::Running(running) => {
                    b { (running.snapshot.cluster_name) }
                    @let (tone, verdict) = crate::phrases::health(l, running.snapshot.health.level);
                    span { (pill(tone, verdict)) }
                    @if *view != View::Overview { (summary(l, &running.snapshot)) }
                }
                ClusterState::Stopped(stopped) => {
                    b { (stopped.cluster_name) }
                    @if !stopped.is_hidden { (pill(Tone::Bad, &{ let here = &viewer.here; say!(l, "Stopped on {here}", "Detenido en {here}") })) }
                }
                ClusterState::New => b { "Relevo" },
            }
            @if matches!(state, ClusterState::Running(_)) {
                nav aria-label=(l.say("Main", "Principal")) {
                    @for (target, name) in &entries {
                        a href=(target.address()) aria-current=[(*target == navigation_entry).then_some("page")] { (name) }
                    }
                }
            }
            @if !viewer.other_clusters.is_empty() && *view != View::Clusters {
                a href=(View::Clusters.address()) { (l.say("Other clusters", "Otros clústeres")) }
            }
            // The script writes the age of the state here.
            span #age data-keep="" role="status"
                data-live=(l.say("Live", "En directo"))
                data-silent=(l.say("This node is not responding. Last update:", "Este nodo no responde. Última actualización:"))
                data-stale=(l.say("The cluster is not responding. Last update:", "El clúster no responde. Última actualización:")) {}
            span.soft.user { (viewer.user) }
            a.soft href=(view.with(&[("lang", other.code())])) hreflang=(other.code()) lang=(other.code()) {
                (other.say("English", "Español"))
            }
            form method="post" action="/logout" { button.plain { (l.say("Log out", "Salir")) } }
        }
    }
}

/// The state of the quorum, the nodes and fencing, for the pages that do not list the problems.
fn summary(l: Language, snapshot: &Snapshot) -> Html {
    let nodes = || snapshot.nodes.iter().filter(|node| node.bundle.is_none());
    let (nodes, offline) = (nodes().count(), nodes().filter(|node| !node.state.is_there()).count());
    html! {
        @if snapshot.lacks_quorum() { (pill(Tone::Bad, l.say("No quorum", "Sin quórum"))) }
        @if offline > 0 { (pill(Tone::Warn, &say!(l, "{offline} of {nodes} nodes offline", "{offline} de {nodes} nodos fuera de línea"))) }
        @if views::is_fencing_failing(snapshot) {
            (pill(Tone::Bad, l.say("Fencing is failing", "El fencing falla")))
        } @else if snapshot.findings.iter().any(|it| it.code == Code::Protection) {
            span.wide-only { (pill(Tone::Warn, if snapshot.is_fencing_off { l.say("Fencing disabled", "Fencing deshabilitado") } else { l.say("Fencing incomplete", "Fencing incompleto") })) }
        }
    }
}

/// The login form, with a note on why it is shown. `next` is the view to show afterwards.
pub fn login(l: Language, note: &str, next: &View) -> String {
    let page = html! {
        (DOCTYPE)
        html lang=(l.code()) {
            (head(l.say("Log in", "Iniciar sesión"), false))
            body.login {
                main {
                    h1 { "Relevo" }
                    p.soft { (l.say("Log in as a member of the group haclient, such as ", "Inicie sesión como miembro del grupo haclient, por ejemplo ")) code { "hacluster" } "." }
                    @if !note.is_empty() { p.bad role="alert" { (note) } }
                    form method="post" action="/login" {
                        input type="hidden" name="next" value=(next.address());
                        label { span { (l.say("User name", "Usuario")) } input name="username" autocomplete="username" autofocus required; }
                        label { span { (l.say("Password", "Contraseña")) } input name="password" type="password" autocomplete="current-password" required; }
                        button.a.p { (l.say("Log in", "Iniciar sesión")) }
                    }
                }
                script { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    };
    page.into_string()
}
