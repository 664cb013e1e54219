//! One failover: its phases, the downtime that it caused, and its steps.

use event_log::history::{Cause, Failover, Interval, Phase, duration};
use maud::{Html, html};
use snapshot::history::EventLog;

use super::timeline::Scale;
use super::{missing, unavailable};
use crate::components::{pill, resource_link, tabs, time};
use crate::language::say;
use crate::phrases::{self, Tone};
use crate::translate::Translate;
use crate::{Details, Filter, Language, View, Viewer};

pub(super) fn title(l: Language, failover: &Failover) -> String {
    match &failover.cause {
        Cause::NodeLost { node } => say!(l, "Node {node} was lost", "Se perdió el nodo {node}"),
        Cause::NodeFenced { node } => say!(l, "Node {node} was fenced", "Fencing del nodo {node}"),
        Cause::OperationFailed { resource, operation, node } => {
            say!(l, "{resource} failed on {node} ({operation})", "{resource} falló en {node} ({operation})")
        }
        Cause::CheckFailed { resource, node } => {
            say!(
                l,
                "A check of {resource} failed on {node}",
                "Falló una comprobación de {resource} en {node}"
            )
        }
    }
}

pub(super) fn phase_name(l: Language, phase: Phase) -> &'static str {
    match phase {
        Phase::Detection => l.say("Detection", "Detección"),
        Phase::Fencing => "Fencing",
        Phase::Stop => l.say("Stop", "Parada"),
        Phase::Start => l.say("Start", "Inicio"),
    }
}

/// The longest downtime, and whether all resources have recovered.
pub(super) fn outcome(failover: &Failover, viewer: &Viewer) -> Html {
    html! {
        @if !failover.is_recovered() { (pill(Tone::Bad, viewer.language.say("No recovery recorded", "Sin recuperación registrada"))) " " }
        (wording::incident::longest_downtime(failover, viewer.now_ms()).text(viewer.language))
    }
}

pub(super) fn render(at_ms: i64, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let name = l.say("Failover", "Conmutación por error");
    let Details::Events(log) = &viewer.details else { return html! { h1 { (name) } (unavailable(viewer)) } };
    let Some(failover) = log.history.failovers.iter().find(|failover| failover.at_ms == at_ms) else {
        return missing(viewer, name, &View::Timeline(Filter::default()));
    };
    html! {
        div.title { h1 { (name) ": " (title(l, failover)) } }
        (tabs(viewer, view))
        p { (time(viewer, failover.time.from_ms / 1_000)) " · " (l.say("Longest downtime: ", "Inactividad máxima: ")) strong { (outcome(failover, viewer)) } }
        p { a.a href=(View::Incident(failover.incident.clone()).address()) { (l.say("Incident report", "Informe del incidente")) } }
        (phases(l, failover))
        (outages(failover, viewer))
        (steps(l, log, failover))
    }
}

fn bar(failover: &Failover, class: &str, time: Interval) -> Html {
    // The margin keeps a short last step visible.
    let scale = Scale(Interval {
        to_ms: failover.time.to_ms + (failover.time.to_ms - failover.time.from_ms) / 100,
        ..failover.time
    });
    html! {
        td.chart { svg width="100%" height="16" aria-hidden="true" { rect class=(class) x=(scale.x(time.from_ms)) width=(scale.width(time)) height="16" rx="2" {} } }
    }
}

fn header(l: Language, first: &str) -> Html {
    html! {
        thead { tr { th { (first) } th.number { (l.say("Begins", "Comienzo")) } th.number { (l.say("Duration", "Duración")) } th.chart { span.unseen { (l.say("Timeline", "Cronología")) } } } }
    }
}

/// The beginning relative to the failure, the duration, and the bar.
fn cells(l: Language, failover: &Failover, class: &str, time: Interval) -> Html {
    html! {
        td.number data-label=(l.say("Begins", "Comienzo")) { "+" (duration(time.from_ms.abs_diff(failover.time.from_ms))) }
        td.number data-label=(l.say("Duration", "Duración")) { (duration(time.length_ms())) }
        (bar(failover, class, time))
    }
}

fn phases(l: Language, failover: &Failover) -> Html {
    let absence = |phase| match (phase, &failover.cause) {
        (Phase::Detection, Cause::OperationFailed { operation, .. }) if operation == "monitor" => l.say(
            "Not measured: at most the interval of the monitor",
            "Sin medir: como máximo, el intervalo del monitor",
        ),
        (Phase::Detection, _) => l.say("Not measured", "Sin medir"),
        _ => l.say("Did not occur", "No se produjo"),
    };
    html! {
        section.panel {
            h2 { (l.say("Phases", "Fases")) }
            table.waterfall {
                (header(l, l.say("Phase", "Fase")))
                tbody { @for phase in Phase::ALL {
                    tr {
                        th scope="row" { (phase_name(l, phase)) }
                        @match failover.phases.get(&phase) {
                            Some(time) => (cells(l, failover, phase.name(), *time)),
                            None => td.soft colspan="3" { (absence(phase)) },
                        }
                    }
                } }
            }
        }
    }
}

fn outages(failover: &Failover, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        section.panel {
            h2 { (l.say("Downtime", "Inactividad")) }
            @if failover.outages.is_empty() { p.soft { (l.say("No resource became unavailable.", "Ningún recurso dejó de estar disponible.")) } } @else {
                table.waterfall {
                    (header(l, l.say("Resource", "Recurso")))
                    tbody { @for outage in &failover.outages {
                        tr {
                            th scope="row" {
                                (resource_link(&outage.resource)) " "
                                small { (outage.from_node) " → " (outage.to_node.as_deref().unwrap_or(l.say("no recovery recorded", "sin recuperación registrada"))) }
                            }
                            (cells(l, failover, "down", Interval { to_ms: outage.time.to_ms.min(viewer.now_ms()), ..outage.time }))
                        }
                    } }
                }
            }
        }
    }
}

fn steps(l: Language, log: &EventLog, failover: &Failover) -> Html {
    html! {
        section.panel {
            h2 { (l.say("Steps", "Pasos")) }
            table.waterfall {
                (header(l, l.say("Event", "Evento")))
                tbody { @for step in &failover.steps {
                    @if let Some(Some(event)) = log.events.get(step.entry) {
                        tr { td.bad[event.failure.is_some()] { (phrases::event(l, event)) } (cells(l, failover, step.phase.name(), step.time)) }
                    }
                } }
            }
        }
    }
}
