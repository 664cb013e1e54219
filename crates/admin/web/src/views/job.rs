//! The progress of a job.

use maud::{Html, html};

use crate::components::{link, pill};
use crate::phrases::Tone;
use crate::{Filter, View, Viewer};

pub(crate) fn render(id: &str, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let Some(job) = viewer.jobs.iter().find(|job| job.id == id) else {
        return html! {
            h1 { (l.say("No such task is in progress", "No hay ninguna tarea así en curso")) }
            p { (link(&View::Events(Filter::default()), l.say("Event log", "Registro de eventos"))) }
        };
    };
    let address = View::Job(job.id.clone()).address();
    html! {
        div.title {
            h1 { (job.title(l)) }
            @if !job.has_ended { (pill(Tone::Busy, &format!("{} {}", l.say("In progress", "En curso"), job.since(l, viewer.now_s)))) }
        }
        p { code { (job.command) } }
        section.panel {
            // A screen reader announces only the node that has changed.
            ul.rows aria-live="polite" aria-atomic="false" aria-label=(l.say("Progress", "Progreso")) {
                @for step in job.steps() {
                    @let (tone, text) = step.state(l);
                    li { strong { (step.name) } (pill(tone, &text)) }
                }
                @if job.steps().next().is_none() { li { (job.lines().last().map_or(l.say("Started.", "Iniciada."), String::as_str)) } }
            }
            @if !job.lines().is_empty() {
                details { summary { (l.say("Output", "Salida")) } pre { (job.lines().join("\n")) } }
            }
        }
        @if job.has_ended {
            // The script follows this link automatically.
            p { a.a.p data-go="" href=(address) { (l.say("View result", "Ver el resultado")) } }
        } @else {
            p.soft { (l.say(
                "The task continues if you leave this page. Every other page links back to it.",
                "La tarea continúa aunque salga de esta página. Todas las demás páginas enlazan con ella.",
            )) }
            noscript { p { a.a href=(address) { (l.say("Refresh", "Actualizar")) } } }
        }
    }
}

/// The notices about this user's jobs, shown above every other view.
pub(crate) fn notices(viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        @for job in &*viewer.jobs {
            @let (tone, text) = if job.has_ended { ("quiet", l.say("Finished", "Finalizada")) } else { ("busy", l.say("In progress", "En curso")) };
            div class={ "notice " (tone) } {
                p { strong { (text) ": " } (job.title(l)) }
                a.a href=(View::Job(job.id.clone()).address()) {
                    (if job.has_ended { l.say("View result", "Ver el resultado") } else { l.say("View progress", "Ver el progreso") })
                }
            }
        }
    }
}
