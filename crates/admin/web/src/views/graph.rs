//! The dependency graph of the whole cluster.

use maud::{Html, html};

use crate::actions::resources::CREATE;
use crate::components::{act, filter_form, match_count, tabs};
use crate::graph::{self, Graph, Part, subtree};
use crate::{Filter, Running, View, Viewer};

pub(super) fn render(running: &Running, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let mut parts = Graph::new(running).components();
    parts.retain(|part| part.has_edges() || part.resources().any(|one| !one.is_fence_device));
    let count = |parts: &[Part<'_>]| parts.iter().map(|part| part.resources().count()).sum::<usize>();
    let all = count(&parts);
    parts.retain(|part| part.resources().flat_map(subtree).any(|one| filter.matches(|| &one.id)));
    let shown = count(&parts);
    let (connected, single): (Vec<_>, Vec<_>) = parts.into_iter().partition(Part::has_edges);
    let drawings = |parts: &[Part<'_>]| html! { div.drawings { @for part in parts { (graph::render(l, running, part, &filter.text)) } } };
    html! {
        div.title { h1 { (l.say("Resources", "Recursos")) } (act(viewer, view, &CREATE, &[])) }
        (tabs(viewer, view))
        section.panel {
            div.tools { (filter_form(l, view, filter, html! {})) (match_count(l, shown, all)) }
            (graph::legend(l))
            (drawings(&connected))
            @if connected.is_empty() {
                p.soft { (l.say("No order or colocation constraints between resources.", "No hay restricciones de orden ni de colocación entre recursos.")) }
            }
        }
        @if !single.is_empty() {
            section.panel { h2 { (l.say("Independent resources", "Recursos independientes")) } (drawings(&single)) }
        }
    }
}
