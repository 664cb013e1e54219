//! Incidents: as a list, and as a report.

use event_log::history::{Outage, duration};
use event_log::incident::{Bound, Incident, Severity, State, Trigger};
use maud::{Html, html};
use snapshot::Snapshot;
use wording::{Account, Describe};

use super::{missing, unavailable};
use crate::advice::fix;
use crate::components::{
    agent_errors, event_list, filter_form, folded_rows, link, match_count, pager, pill, resource_link,
    select, time,
};
use crate::language::say;
use crate::phrases::{Tone, capitalized};
use crate::translate::Translate;
use crate::{Details, Filter, Language, Running, View, Viewer};

const PAGE_SIZE: usize = 25;
/// A report folds a longer list of events.
const UNFOLDED_EVENTS_MAX: usize = 20;

fn title(l: Language, incident: &Incident) -> String {
    if incident.is_split {
        return capitalized(&Account(incident).first_fault().text(l));
    }
    // A cause may begin with the id of a resource, which keeps its case.
    if let Some(cause) = &incident.cause {
        return cause.describe().text(l);
    }
    let text = incident.trigger.describe().text(l);
    // The name of a user or node keeps its case.
    if matches!(incident.trigger, Trigger::ConfigurationChanged { .. } | Trigger::ClusterInterrupted { .. }) {
        text
    } else {
        capitalized(&text)
    }
}

fn outcome(l: Language, incident: &Incident, now_ms: i64) -> String {
    let brief = Account(incident).brief(now_ms);
    format!("{}; {}", brief.impact.text(l), brief.place.text(l))
}

/// The stored causes are in English, so these come from the status.
fn present_causes(l: Language, snapshot: &Snapshot, incident: &Incident) -> Vec<String> {
    let mut causes = Vec::from_iter(Account(incident).recent_fault().map(|it| it.text(l)));
    for topic in snapshot.digest() {
        if topic.problems.iter().any(|shown| incident.problems.iter().any(|it| it.is_like(shown))) {
            causes.push(topic.title.text(l));
            causes.extend(topic.causes.iter().map(|it| it.text(l)));
        }
    }
    causes
}

fn state(l: Language, incident: &Incident) -> Html {
    match incident.state {
        State::Open if incident.severity() == Severity::Critical => {
            pill(Tone::Bad, l.say("Open, critical", "Abierto, crítico"))
        }
        State::Open => pill(Tone::Warn, l.say("Open, warning", "Abierto, aviso")),
        State::Resolved => pill(Tone::Quiet, l.say("Resolved", "Resuelto")),
        State::Unobserved => pill(Tone::Quiet, l.say("End not observed", "Final no observado")),
    }
}

pub(super) fn list(running: &Running, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let heading = html! {
        div.title { h1 { (l.say("Incidents", "Incidentes")) } }
        (super::notifications::unnotified(running, viewer))
    };
    let Details::Events(log) = &viewer.details else { return html! { (heading) (unavailable(viewer)) } };
    let text = |one: &Incident| {
        let resources: Vec<&str> = one.outages.iter().map(|outage| &*outage.resource).collect();
        format!("{} {} {} {}", one.id, title(l, one), outcome(l, one, viewer.now_ms()), resources.join(" "))
    };
    let is_selected =
        |one: &&Incident| (filter.show != "open" || one.is_open()) && filter.matches(|| text(one));
    let mut shown: Vec<&Incident> = log.incidents.iter().rev().filter(is_selected).collect();
    shown.sort_by_key(|one| !one.is_open());
    let states = [("", l.say("All incidents", "Todos los incidentes")), ("open", l.say("Open", "Abiertos"))];
    html! {
        (heading)
        section.panel {
            div.tools {
                (filter_form(l, view, filter, select("show", l.say("State", "Estado"), &filter.show, &states)))
                (match_count(l, shown.len(), log.incidents.len()))
            }
            @if shown.is_empty() { p.soft { (l.say("No incidents.", "No hay incidentes.")) } } @else {
                table {
                    thead { tr { th { (l.say("Began", "Comienzo")) } th { (l.say("State", "Estado")) } th { (l.say("Incident", "Incidente")) } } }
                    tbody { @for one in shown.chunks(PAGE_SIZE).nth(filter.page).unwrap_or_default() {
                        tr {
                            td.soft { (time(viewer, one.began_ms / 1_000)) }
                            td { (state(l, one)) }
                            td { strong { (link(&View::Incident(one.id.clone()), &title(l, one))) } p.soft { (outcome(l, one, viewer.now_ms())) } }
                        }
                    } }
                }
            }
            (pager(l, filter, shown.len().div_ceil(PAGE_SIZE), View::Incidents))
        }
    }
}

pub(super) fn one(snapshot: &Snapshot, id: &str, view: &View, viewer: &Viewer) -> Html {
    let (l, now_ms) = (viewer.language, viewer.now_ms());
    let name = l.say("Incident", "Incidente");
    let Details::Events(log) = &viewer.details else { return html! { h1 { (name) } (unavailable(viewer)) } };
    let Some(incident) = log.incidents.iter().find(|incident| incident.id == id) else {
        return missing(viewer, name, &View::Incidents(Filter::default()));
    };
    let section = |title: &str, rows: Vec<Html>| html! { @if !rows.is_empty() { section.panel { h2 { (title) } (folded_rows(l, &rows)) } } };
    let failures = incident.failures.iter().map(|failure| html! {
        div.whole { p { (failure.describe().text(l)) } (agent_errors(viewer, &failure.resource, &failure.node, &failure.stderr)) }
    });
    let outages =
        incident.outages.iter().map(|outage| impact(l, outage, incident.bound(&outage.resource), now_ms));
    let decisions = incident.decisions.iter().map(|action| html! { span { (capitalized(&action.text(l))) } });
    let events: Vec<_> =
        incident.entries.iter().filter_map(|index| log.events.get(*index)?.as_ref()).collect();
    let next =
        snapshot.findings.iter().filter(|it| it.is_part_of(incident)).find_map(|it| it.remedy.as_ref());
    html! {
        div.title { h1 { (title(l, incident)) } (state(l, incident)) }
        section.panel {
            dl {
                dt { (name) } dd { code { (incident.id) } }
                dt { (l.say("Began", "Comienzo")) } dd { (time(viewer, incident.began_ms / 1_000)) }
                @if incident.state == State::Resolved { dt { (l.say("Ended", "Final")) } dd { (time(viewer, incident.updated_ms / 1_000)) } }
                @if let Some(change) = &incident.change { dt { (l.say("Preceded by", "Precedido por")) } dd { (change.describe().text(l)) } }
                dt { (l.say("Outcome", "Resultado")) } dd { (outcome(l, incident, now_ms)) }
                @if incident.is_open() {
                    @for cause in present_causes(l, snapshot, incident) { dt { (l.say("Present cause", "Causa actual")) } dd { (cause) } }
                }
                @for fencing in &incident.fencing { dt { "Fencing" } dd { (fencing.describe().text(l)) } }
            }
            div.acts {
                @if let Some(next) = next { (fix(viewer, view, next)) }
                @if let Some(failover) = log.history.failovers.iter().find(|failover| failover.incident == id) {
                    a.a href=(View::Failover(failover.at_ms).address()) { (l.say("Phases of the failover", "Fases de la conmutación")) }
                }
            }
        }
        (section(l.say("Failed operations", "Operaciones fallidas"), failures.collect()))
        div.columns {
            (section(l.say("Affected resources", "Recursos afectados"), outages.collect()))
            (section(l.say("Decisions of the scheduler", "Decisiones del planificador"), decisions.collect()))
        }
        details.panel open[events.len() <= UNFOLDED_EVENTS_MAX] {
            summary { (l.say("Events", "Eventos")) " (" (events.len()) ")" }
            (event_list(viewer, &events))
        }
        details.panel {
            summary { (l.say("Text for a post-mortem", "Texto para un post mortem (en inglés)")) }
            pre.output.copy lang="en" { (Account(incident).report(&log.entries, now_ms, &snapshot::incidents::zoned_time)) }
        }
    }
}

fn impact(l: Language, outage: &Outage, bound: Bound, now_ms: i64) -> Html {
    let time = duration(outage.downtime_ms(now_ms));
    let time = match bound {
        Bound::Exact => time,
        Bound::AtMost => say!(l, "up to {time}", "{time} como máximo"),
        Bound::AtLeast => say!(l, "at least {time}", "al menos {time}"),
    };
    let loss = if outage.is_promotion {
        say!(l, "Not promoted for {time}", "Sin promover durante {time}")
    } else {
        say!(l, "Unavailable for {time}", "Sin servicio durante {time}")
    };
    html! {
        span { (resource_link(&outage.resource)) " " small { (outage.from_node) @if let Some(node) = outage.to_node.as_ref().filter(|node| **node != outage.from_node) { " → " (node) } } }
        span {
            @if outage.is_unobserved { (l.say("Downtime unknown", "Inactividad desconocida")) }
            @else if outage.is_ongoing() { (loss) (l.say(" so far", " hasta ahora")) }
            @else if outage.to_node.is_none() { (loss) (l.say(", then stopped on purpose", "; después se detuvo a propósito")) }
            @else { (loss) }
        }
    }
}
