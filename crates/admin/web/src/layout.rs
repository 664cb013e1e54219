//! The page around a view: head, navigation, summary, and the form of an action.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use snapshot::{Snapshot, State};

use crate::components::pill;
use crate::language::say;
use crate::phrases::Tone;
use crate::{
    ClusterState, Draft, Flash, Language, Panel, SCRIPT, STYLE, View, Viewer, panel, permits, views,
};

/// With `is_waiting`, the page reloads itself if JavaScript is disabled. Style and script are inline, so that the first
/// paint needs no further request.
fn head(title: &str, is_waiting: bool) -> Markup {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            meta name="color-scheme" content="light dark";
            @if is_waiting { noscript { meta http-equiv="refresh" content="3"; } }
            title { (title) " · Relevo" }
            link rel="icon" href={ "/assets/icon.svg" };
            style { (PreEscaped(STYLE)) }
        }
    }
}

/// A form above a view.
#[derive(Debug, Clone, Copy)]
pub enum Sheet<'a> {
    Action(&'a Panel),
    Permit(&'a Draft),
}

/// The whole page.
pub fn document(
    scene: &ClusterState,
    view: &View,
    viewer: &Viewer,
    sheet: Option<Sheet<'_>>,
    flash: Option<&Flash>,
) -> String {
    let l = viewer.language;
    let name = match scene {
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
                a.skip href="#content" { (l.say("Skip to the content", "Ir al contenido")) }
                div #live { (content(scene, view, viewer, sheet, flash)) }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    };
    page.into_string()
}

/// The part of the page that is updated live.
pub fn live(scene: &ClusterState, view: &View, viewer: &Viewer) -> String {
    content(scene, view, viewer, None, None).into_string()
}

fn content(
    scene: &ClusterState,
    view: &View,
    viewer: &Viewer,
    sheet: Option<Sheet<'_>>,
    flash: Option<&Flash>,
) -> Markup {
    let snapshot = match scene {
        ClusterState::Running(running) => Some(&running.snapshot),
        _ => None,
    };
    html! {
        (header(scene, view, viewer))
        main #content tabindex="-1" {
            div #told data-keep="" {
                @if let Some(flash) = flash { (outcome(viewer.language, flash)) }
            }
            @if !matches!(view, View::Job(_)) { (views::notices(viewer)) }
            @match sheet {
                Some(Sheet::Action(panel)) => (panel::render(panel, view, viewer, snapshot)),
                Some(Sheet::Permit(draft)) => (permits::render(draft, viewer)),
                None => div #panel data-keep="" {},
            }
            @match (view, scene) {
                // These views do not depend on the cluster's state.
                (View::Clusters, _) => (views::clusters(viewer)),
                (View::Daemons, _) => (views::daemons(view, viewer)),
                (View::Permissions, _) => (permits::list(viewer)),
                (View::Watchdogs, _) => (views::watchdogs(view, viewer)),
                (View::Job(id), _) => (views::job(id, viewer)),
                (_, ClusterState::Running(running)) => (views::render(running, view, viewer)),
                (_, ClusterState::Stopped(stopped)) => (views::stopped(stopped, view, viewer)),
                (_, ClusterState::New) => (views::new(view, viewer)),
            }
        }
    }
}

fn outcome(l: Language, flash: &Flash) -> Markup {
    let tone = if flash.is_good { Tone::Good } else { Tone::Bad };
    html! {
        div class={ "notice " (tone.class()) } role="status" tabindex="-1" {
            div {
                strong { (if flash.is_good { l.say("Done.", "Hecho.") } else { l.say("That failed.", "Eso ha fallado.") }) } " "
                code { (flash.command) }
                @match flash.text.lines().count() {
                    0 => {}
                    1 => { br; (flash.text) }
                    _ => details { summary { (l.say("What it said", "Qué dijo")) } pre { (flash.text) } },
                }
            }
        }
    }
}

fn header(scene: &ClusterState, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let navigation_entry = view.navigation_entry();
    let chapters = [
        (View::Overview, l.say("Overview", "Resumen")),
        (View::Resources, l.say("Resources", "Recursos")),
        (View::Nodes, l.say("Nodes", "Nodos")),
        (View::Constraints, l.say("Rules", "Reglas")),
        (View::Fencing, l.say("Fencing", "Aislamiento")),
        (View::Events, l.say("Story", "Historia")),
        (View::Settings, l.say("Settings", "Ajustes")),
    ];
    let other = l.other();
    html! {
        header {
            @match scene {
                ClusterState::Running(running) => {
                    b { (running.snapshot.cluster_name) }
                    (summary(l, &running.snapshot))
                }
                ClusterState::Stopped(stopped) => {
                    b { (stopped.cluster_name) }
                    @if !stopped.is_hidden { (pill(Tone::Bad, &{ let here = &viewer.here; say!(l, "stopped on {here}", "parado en {here}") })) }
                }
                ClusterState::New => b { "Relevo" },
            }
            @if matches!(scene, ClusterState::Running(_)) {
                nav aria-label=(l.say("Views", "Vistas")) {
                    @for (target, name) in &chapters {
                        a href=(target.address()) aria-current=[(*target == navigation_entry).then_some("page")] { (name) }
                    }
                }
            }
            @if !viewer.other_clusters.is_empty() && *view != View::Clusters {
                a href=(View::Clusters.address()) { (l.say("Other clusters", "Otros clústeres")) }
            }
            // The script writes the age of the state here.
            span #age data-keep="" role="status"
                data-live=(l.say("live", "en directo"))
                data-silent=(l.say("This node does not answer. What you see is from", "Este nodo no responde. Lo que ve es de las"))
                data-stale=(l.say("The cluster does not answer. What you see is from", "El clúster no responde. Lo que ve es de las")) {}
            span.soft.user { (viewer.user) }
            a.soft href=(view.with(&[("lang", other.code())])) hreflang=(other.code()) lang=(other.code()) {
                (other.say("English", "Español"))
            }
            form method="post" action="/logout" { button.plain { (l.say("Log out", "Salir")) } }
        }
    }
}

/// A short summary of the nodes and resources.
fn summary(l: Language, snapshot: &Snapshot) -> Markup {
    let services: Vec<_> = snapshot
        .resources
        .iter()
        .filter(|one| !one.is_fence_device && one.state != State::Disabled)
        .collect();
    let (all, down) = (services.len(), services.iter().filter(|one| one.is_in_trouble()).count());
    let is_unprotected = snapshot.protection.as_ref().is_some_and(|protection| protection.remedy.is_some());
    let (nodes, away) =
        (snapshot.nodes.len(), snapshot.nodes.iter().filter(|node| !node.state.is_there()).count());
    html! {
        @if !snapshot.has_quorum { (pill(Tone::Bad, l.say("no quorum", "sin quórum"))) }
        @if away > 0 { (pill(Tone::Warn, &say!(l, "{away} of {nodes} nodes away", "{away} de {nodes} nodos ausentes"))) }
        @if down > 0 {
            (pill(Tone::Bad, &say!(l, "{down} of {all} services down", "{down} de {all} servicios caídos")))
        } @else if all > 0 {
            @let all = if all == 1 { l.say("the service runs", "el servicio funciona").to_string() } else { say!(l, "all {all} services run", "los {all} servicios funcionan") };
            @let all = if services.len() == 2 { l.say("both services run", "los dos servicios funcionan").to_string() } else { all };
            (pill(Tone::Good, &all))
        }
        @if is_unprotected { (pill(Tone::Warn, l.say("not protected", "sin protección"))) }
    }
}

/// The login form, with a note after a failed login.
pub fn login(l: Language, note: &str) -> String {
    let page = html! {
        (DOCTYPE)
        html lang=(l.code()) {
            (head(l.say("Log in", "Entrar"), false))
            body.login {
                main {
                    h1 { "Relevo" }
                    p.soft { (l.say("Log in as a user of the cluster, for instance ", "Entre como usuario del clúster, por ejemplo ")) code { "hacluster" } "." }
                    @if !note.is_empty() { p.bad role="alert" { (note) } }
                    form method="post" action="/login" {
                        label { span { (l.say("User name", "Usuario")) } input name="username" autocomplete="username" autofocus required; }
                        label { span { (l.say("Password", "Contraseña")) } input name="password" type="password" autocomplete="current-password" required; }
                        button.a.p { (l.say("Log in", "Entrar")) }
                    }
                }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    };
    page.into_string()
}
