//! How far something is that takes a while.

use maud::{Markup, html};

use crate::components::{link, pill};
use crate::phrases::Tone;
use crate::{View, Viewer};

pub(crate) fn render(id: &str, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let Some(work) = viewer.works.iter().find(|work| work.id == id) else {
        return html! {
            h1 { (l.say("Nothing of this kind is under way", "No hay nada así en curso")) }
            p { (link(&View::Story, l.say("What happened last", "Lo último que pasó"))) }
        };
    };
    let address = View::Work(work.id.clone()).address();
    html! {
        div.title {
            h1 { (work.title(l)) }
            @if !work.has_ended { (pill(Tone::Busy, &format!("{} {}", l.say("under way", "en curso"), work.since(l, viewer.now_s)))) }
        }
        p { code { (work.command) } }
        section.panel {
            // Only what is new is read out: a node at a time.
            ul.rows aria-live="polite" aria-atomic="false" aria-label=(l.say("How far it is", "Cómo va")) {
                @for step in work.steps() {
                    @let (tone, text) = step.state(l);
                    li { strong { (step.name) } (pill(tone, &text)) }
                }
                @if work.steps().next().is_none() { li { (work.lines().last().map_or(l.say("It has begun.", "Ha empezado."), String::as_str)) } }
            }
            @if !work.lines().is_empty() {
                details { summary { (l.say("What it says", "Qué dice")) } pre { (work.lines().join("\n")) } }
            }
        }
        @if work.has_ended {
            // The script goes there by itself.
            p { a.a.p data-go="" href=(address) { (l.say("See what came of it", "Ver el resultado")) } }
        } @else {
            p.soft { (l.say(
                "It goes on, also when you leave this page. Every other page has the way back.",
                "Sigue adelante aunque deje esta página. Desde cualquier otra se puede volver.",
            )) }
            noscript { p { a.a href=(address) { (l.say("Look again", "Mirar de nuevo")) } } }
        }
    }
}

/// Above every other view: what this user has begun.
pub(crate) fn notices(viewer: &Viewer) -> Markup {
    let l = viewer.language;
    html! {
        @for work in &*viewer.works {
            @let (tone, text) = if work.has_ended { ("quiet", l.say("Ended", "Terminado")) } else { ("busy", l.say("Under way", "En curso")) };
            div class={ "notice " (tone) } {
                p { strong { (text) ": " } (work.title(l)) }
                a.a href=(View::Work(work.id.clone()).address()) {
                    (if work.has_ended { l.say("See what came of it", "Ver el resultado") } else { l.say("See how far it is", "Ver cómo va") })
                }
            }
        }
    }
}
