//! The progress of a job.

use maud::{Markup, html};

use crate::components::{link, pill};
use crate::phrases::Tone;
use crate::{View, Viewer};

pub(crate) fn render(id: &str, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let Some(job) = viewer.jobs.iter().find(|job| job.id == id) else {
        return html! {
            h1 { (l.say("Nothing of this kind is under way", "No hay nada así en curso")) }
            p { (link(&View::Events, l.say("What happened last", "Lo último que pasó"))) }
        };
    };
    let address = View::Job(job.id.clone()).address();
    html! {
        div.title {
            h1 { (job.title(l)) }
            @if !job.has_ended { (pill(Tone::Busy, &format!("{} {}", l.say("under way", "en curso"), job.since(l, viewer.now_s)))) }
        }
        p { code { (job.command) } }
        section.panel {
            // A screen reader announces only the node that has changed.
            ul.rows aria-live="polite" aria-atomic="false" aria-label=(l.say("How far it is", "Cómo va")) {
                @for step in job.steps() {
                    @let (tone, text) = step.state(l);
                    li { strong { (step.name) } (pill(tone, &text)) }
                }
                @if job.steps().next().is_none() { li { (job.lines().last().map_or(l.say("It has begun.", "Ha empezado."), String::as_str)) } }
            }
            @if !job.lines().is_empty() {
                details { summary { (l.say("What it says", "Qué dice")) } pre { (job.lines().join("\n")) } }
            }
        }
        @if job.has_ended {
            // The script follows this link automatically.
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

/// The notices about this user's jobs, shown above every other view.
pub(crate) fn notices(viewer: &Viewer) -> Markup {
    let l = viewer.language;
    html! {
        @for job in &*viewer.jobs {
            @let (tone, text) = if job.has_ended { ("quiet", l.say("Ended", "Terminado")) } else { ("busy", l.say("Under way", "En curso")) };
            div class={ "notice " (tone) } {
                p { strong { (text) ": " } (job.title(l)) }
                a.a href=(View::Job(job.id.clone()).address()) {
                    (if job.has_ended { l.say("See what came of it", "Ver el resultado") } else { l.say("See how far it is", "Ver cómo va") })
                }
            }
        }
    }
}
