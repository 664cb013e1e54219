//! The cluster at a glance: its picture, and each problem once with its remedy.

use event_log::incident::Incident;
use maud::{Html, html};
use snapshot::health::Level;
use snapshot::{Code, EventKind, Severity, Snapshot, Topic};
use wording::{Account, Describe};

use crate::actions::cluster::UNSILENCE;
use crate::actions::fields::{AGENT, ID};
use crate::actions::resources::CREATE;
use crate::actions::virtual_ip::VIP_ADD;
use crate::advice::{fix, remedies};
use crate::components::{act, act_named, act_on, agent_errors, link, recent_events, time};
use crate::language::say;
use crate::phrases::Tone;
use crate::translate::Translate;
use crate::{Filter, Running, View, Viewer};

const EVENTS_MAX: usize = 5;
/// Further problems, warnings or causes of one problem are folded.
const UNFOLDED_MAX: usize = 3;

pub(super) fn render(running: &Running, view: &View, viewer: &Viewer) -> Html {
    let snapshot = &running.snapshot;
    let events = snapshot.events.iter().filter(|it| !matches!(it.what, EventKind::Configuration { .. }));
    let events: Vec<_> = events.take(EVENTS_MAX).collect();
    let (risks, topics): (Vec<_>, Vec<_>) =
        snapshot.digest().into_iter().partition(|it| is_risk(it, snapshot));
    let list = |is_wanted: fn(&Topic<'_>) -> bool| {
        folded(viewer, topics.iter().filter(|it| is_wanted(it)).map(|it| notice(it, view, viewer)).collect())
    };
    html! {
        h1.unseen { (snapshot.cluster_name) }
        div.notices #problems { (list(|it| it.severity > Severity::Notice)) }
        div.notices #risks { @for same in by_remedy(&risks) { (risk(&same, view, viewer)) } }
        div.notices #silences { (silences(snapshot, view, viewer)) }
        (super::picture::render(snapshot, view, viewer))
        @if snapshot.resources.iter().all(|one| one.is_fence_device) { (first_steps(view, viewer)) }
        div.notices #incidents { @for incident in snapshot.other_incidents() { (other_incident(incident, viewer)) } }
        div.notices { (list(|it| it.is_warning())) }
        (super::notifications::unnotified(running, viewer))
        (recent_events(viewer, &events, EVENTS_MAX, Filter::default()))
    }
}

/// Whether a topic is a serious flaw of the configuration that has not affected any service yet.
fn is_risk(topic: &Topic<'_>, snapshot: &Snapshot) -> bool {
    let is_latent = topic
        .lead
        .is_some_and(|it| it.problems.is_empty() && !matches!(it.code, Code::Fencing | Code::NoQuorum));
    topic.severity == Severity::Serious && (is_latent || snapshot.health.level == Level::Ok)
}

/// Risks with the same remedy share one notice, and so one button.
fn by_remedy<'a, 'b>(risks: &'a [Topic<'b>]) -> Vec<Vec<&'a Topic<'b>>> {
    let mut groups: Vec<Vec<&Topic<'_>>> = Vec::new();
    for topic in risks {
        match groups.iter_mut().find(|group| group.iter().all(|other| other.steps == topic.steps)) {
            Some(group) => group.push(topic),
            None => groups.push(vec![topic]),
        }
    }
    groups
}

fn risk(topics: &[&Topic<'_>], view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        div class={ "notice " (Tone::Warn.class()) } {
            div { @for topic in topics {
                p { span.symbol aria-hidden="true" { (Tone::Warn.symbol()) } b { (l.say("Risk: ", "Riesgo: ")) } (topic.title.text(l)) "." }
                (causes(topic, viewer))
            } }
            @if let Some(finding) = topics.first().and_then(|it| it.lead) { (remedies(viewer, view, finding)) }
        }
    }
}

fn causes(topic: &Topic<'_>, viewer: &Viewer) -> Html {
    let l = viewer.language;
    folded(
        viewer,
        topic
            .causes
            .iter()
            .map(|it| html! { p { b { (l.say("Cause: ", "Causa: ")) } (it.text(l)) } })
            .collect(),
    )
}

fn folded(viewer: &Viewer, items: Vec<Html>) -> Html {
    let (first, rest) = items.split_at(items.len().min(UNFOLDED_MAX));
    let count = rest.len();
    html! {
        @for item in first { (item) }
        @if count > 0 {
            details { summary { (say!(viewer.language, "{count} more", "{count} más")) } div.notices { @for item in rest { (item) } } }
        }
    }
}

fn notice(topic: &Topic<'_>, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let is_problem = topic.severity > Severity::Notice;
    let tone = match topic.severity {
        Severity::Serious | Severity::Down => Tone::Bad,
        _ if topic.is_remark => Tone::Quiet,
        _ => Tone::Warn,
    };
    let title = html! { span.symbol aria-hidden="true" { (tone.symbol()) } (topic.title.text(l)) };
    html! {
        div class={ "notice " (tone.class()) @if is_problem { " problem" } } {
            div {
                @if is_problem { h2 { (title) } } @else { p { (title) "." } }
                (causes(topic, viewer))
                @if let Some((id, failure)) = topic.failure { (agent_errors(viewer, id, &failure.node, &failure.stderr)) }
                @if let Some(change) = topic.incident.and_then(Incident::suspect_change) {
                    p { b { (l.say("Preceded by: ", "Precedido por: ")) } (change.describe().text(l)) }
                }
            }
            @if is_problem && !topic.steps.is_empty() { b { (l.say("Next:", "Siguiente paso:")) } }
            @if let Some(finding) = topic.lead { (remedies(viewer, view, finding)) }
            @for step in topic.steps.iter().skip(usize::from(topic.lead.is_some())) { (fix(viewer, view, step)) }
            @if let Some(incident) = topic.incident { (reference(incident, viewer)) }
        }
    }
}

fn reference(incident: &Incident, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        p.report {
            @if incident.is_open() { (l.say("Incident open since ", "Incidente abierto desde ")) (time(viewer, incident.began_ms / 1_000)) }
            @else { (l.say("Ended ", "Terminó el ")) (time(viewer, incident.updated_ms / 1_000)) }
            " · " (link(&View::Incident(incident.id.clone()), l.say("View incident", "Ver el incidente")))
        }
    }
}

/// Refers to an incident without naming its cause, which may have been repaired.
fn other_incident(incident: &Incident, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let impact = (!incident.is_open() && incident.has_impact())
        .then(|| Account(incident).brief(viewer.now_ms()).impact);
    html! {
        div class={ "notice " (Tone::Quiet.class()) } {
            div { p { (l.say("Earlier incident", "Incidente anterior")) @if let Some(impact) = impact { ": " (impact.text(l)) } "." } }
            (reference(incident, viewer))
        }
    }
}

/// The health omits a silenced problem, so the overview states it.
fn silences(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    if snapshot.silenced.is_empty() {
        return html! {};
    }

    let problems = snapshot
        .silenced_problems()
        .map(|it| html! { p { b { (l.say("Silenced: ", "Silenciado: ")) } (it.text(l)) } });
    let keys = snapshot.silenced.iter().map(|key| html! {
        p { (key.code.about().text(l)) " " code { (key) } " " span.minor { (act_on(viewer, view, &UNSILENCE, &key.to_string())) } }
    });
    let count = snapshot.silenced.len();
    let tone = if snapshot.silenced_problems().next().is_some() { Tone::Warn } else { Tone::Quiet };
    html! {
        div class={ "notice " (tone.class()) } { div {
            (folded(viewer, problems.collect()))
            details { summary { (say!(l, "Silenced warnings: {count}", "Avisos silenciados: {count}")) } @for key in keys { (key) } }
        } }
    }
}

/// The first steps, for a cluster without resources.
fn first_steps(view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    html! {
        section.panel.empty {
            h2 { (l.say("No resources are configured", "No hay recursos configurados")) }
            p { (l.say(
                "Most clusters start with a virtual IP: an address that moves to another node when its node fails.",
                "La mayoría de los clústeres empiezan con una IP virtual: una dirección que pasa a otro nodo cuando falla el suyo.",
            )) }
            div.acts {
                // The guided form needs more permissions than the generic one.
                @let guided = act(viewer, view, &VIP_ADD, &[]);
                @if crate::components::is_blank(&guided) {
                    (act_named(viewer, view, &CREATE, &[(AGENT, "ocf:heartbeat:IPaddr2"), (ID, "CLUSTER_IP")], l.say("Add a virtual IP", "Añadir una IP virtual")))
                } @else { (guided) }
                (act(viewer, view, &CREATE, &[]))
            }
        }
    }
}
