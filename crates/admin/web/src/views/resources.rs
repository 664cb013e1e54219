//! The list of resources.

use cib_model::secrets::Secrets;
use maud::{Markup, html};
use snapshot::{Collection, Resource, Snapshot, State};

use crate::components::{
    act, filter_form, match_count, node_select, pill, places, resource_link, select, state_of, tabs,
};
use crate::graph::subtree;
use crate::phrases::{self, Tone};
use crate::translate::Translate;
use crate::{Filter, Language, View, Viewer};

pub(super) fn render(snapshot: &Snapshot, filter: &Filter, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let services = || snapshot.resources.iter().filter(|one| !one.is_fence_device);
    let rows: Vec<(&Resource, usize)> =
        services().flat_map(|top| rows(top, "", 0, filter, &snapshot.secrets)).collect();
    let all = services().flat_map(subtree).filter(|one| one.members.is_empty()).count();
    let states = [
        ("", l.say("All states", "Todos los estados")),
        ("problem", l.say("Stopped or failed", "Detenidos o con fallos")),
        ("started", l.say("Started", "Iniciados")),
        ("disabled", l.say("Disabled", "Deshabilitados")),
        ("unmanaged", l.say("Unmanaged", "No gestionados")),
    ];
    let controls = html! { (select("show", l.say("State", "Estado"), &filter.show, &states)) (node_select(l, filter, &snapshot.nodes)) };
    html! {
        div.title { h1 { (l.say("Resources", "Recursos")) } (act(viewer, view, "create", &[])) }
        (tabs(viewer, view))
        section.panel {
            div.tools { (filter_form(l, view, filter, controls)) (match_count(l, rows.iter().filter(|(one, _)| one.members.is_empty()).count(), all)) }
            table.resources {
                thead { tr { th { (l.say("Name", "Nombre")) } th { (l.say("State", "Estado")) } th { (l.say("Node", "Nodo")) } th { (l.say("Type", "Tipo")) } } }
                tbody { @for (one, depth) in &rows { (row(l, one, *depth)) } }
            }
            @if rows.is_empty() { p.soft { (l.say("No resources.", "No hay recursos.")) } }
        }
    }
}

/// The matching primitives and their ancestors, with their depths. A primitive also matches by the names of its ancestors.
fn rows<'a>(
    resource: &'a Resource,
    ancestors: &str,
    depth: usize,
    filter: &Filter,
    secrets: &Secrets,
) -> Vec<(&'a Resource, usize)> {
    // The primitive of a bundle runs on a guest node, but also counts as running on its host.
    let is_host = resource.collection == Collection::Bundle
        && resource.places.iter().any(|place| place.node == filter.node);
    let filter = if is_host { &Filter { node: String::new(), ..filter.clone() } } else { filter };
    let names = format!("{ancestors} {} {}", resource.id, resource.description);
    let members: Vec<_> =
        resource.members.iter().flat_map(|member| rows(member, &names, depth + 1, filter, secrets)).collect();
    let is_shown = if resource.members.is_empty() {
        matches(resource, &names, filter, secrets)
    } else {
        !members.is_empty()
    };
    is_shown.then_some((resource, depth)).into_iter().chain(members).collect()
}

fn matches(resource: &Resource, names: &str, filter: &Filter, secrets: &Secrets) -> bool {
    let has_state = match filter.show.as_str() {
        "problem" => resource.is_in_trouble() || !resource.failures.is_empty(),
        "started" => resource.state == State::Running,
        "disabled" => resource.is_disabled,
        "unmanaged" => !resource.is_managed,
        _ => true,
    };
    // A search must not reveal secret values.
    let values = || {
        resource.options.iter().map(|(name, value)| secrets.shown(name, value)).collect::<Vec<_>>().join(" ")
    };
    has_state
        && (filter.node.is_empty() || resource.places.iter().any(|place| place.node == filter.node))
        && filter.matches(|| format!("{names} {} {}", resource.agent, values()))
}

fn row(l: Language, resource: &Resource, depth: usize) -> Markup {
    // The member of a clone shows the nodes.
    let is_clone = matches!(resource.collection, Collection::Clone | Collection::Promotable);
    html! {
        tr.member[depth > 0] {
            th scope="row" class={ "in" (depth.min(3)) } { (resource_link(&resource.id)) }
            td {
                (state_of(l, resource))
                @if !resource.is_managed { " " (pill(Tone::Warn, l.say("Unmanaged", "No gestionado"))) }
                @if !resource.failures.is_empty() && !resource.is_in_trouble() { " " (pill(Tone::Warn, l.say("Failures", "Fallos"))) }
            }
            td {
                @if let Some(reason) = &resource.reason { small { (reason.kind.text(l)) } }
                @else if !is_clone { (places(l, &resource.places)) }
            }
            td.soft { (phrases::kind(l, resource)) }
        }
    }
}
