//! The list of resources.

use cib_model::secrets::Secrets;
use maud::{Html, html};
use snapshot::{Collection, Resource, Snapshot, State};

use super::resource::common_actions;
use crate::actions::Action;
use crate::actions::resources::{CREATE, DELETE, DISABLE_MANY, ENABLE_MANY, MANAGE_MANY, UNMANAGE_MANY};
use crate::actions::virtual_ip::VIP_ADD;
use crate::components::{
    act, act_on, filter_form, match_count, node_select, pager, pill, places, resource_link, row_menu, select,
    state_of, tabs,
};
use crate::graph::subtree;
use crate::language::say;
use crate::phrases::{self, Tone};
use crate::translate::Translate;
use crate::{Filter, Language, View, Viewer};

/// With more primitives than this, groups and clones are folded and problems come first.
const UNFOLDED_MAX: usize = 20;
/// The top-level resources on one page.
const PAGE_SIZE: usize = 25;
/// The actions for the selected rows.
static BULK_ACTIONS: [&Action; 4] = [&ENABLE_MANY, &DISABLE_MANY, &MANAGE_MANY, &UNMANAGE_MANY];

pub(super) fn render(snapshot: &Snapshot, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let services =
        || snapshot.resources.iter().filter(|one| !one.is_fence_device && !snapshot.is_helper(one));
    let mut trees: Vec<_> = services()
        .map(|top| rows(top, "", 0, filter, &snapshot.secrets))
        .filter(|rows| !rows.is_empty())
        .collect();
    let matching = trees.iter().flatten().filter(|(one, _)| one.members.is_empty()).count();
    let is_long = matching > UNFOLDED_MAX;
    if is_long {
        trees.sort_by_key(|rows| (!rows[0].0.is_in_trouble(), !needs_attention(rows[0].0)));
    }
    let bulk: Vec<_> = BULK_ACTIONS.into_iter().filter(|action| viewer.rights.permit(action)).collect();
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
        div.title { h1 { (l.say("Resources", "Recursos")) } div.acts { (act(viewer, view, &CREATE, &[])) (act(viewer, view, &VIP_ADD, &[])) } }
        (tabs(viewer, view))
        section.panel {
            div.tools { (filter_form(l, view, filter, controls)) (match_count(l, matching, all)) }
            form.selection action=(view.action()) {
                @for (name, value) in view.query() { input type="hidden" name=(name) value=(value); }
                table.resources {
                    thead { tr {
                        th { (l.say("Name", "Nombre")) } th { (l.say("State", "Estado")) } th { (l.say("Node", "Nodo")) } th { (l.say("Type", "Tipo")) }
                        th { span.unseen { (l.say("Actions", "Acciones")) } }
                    } }
                    @for tree in trees.chunks(PAGE_SIZE).nth(filter.page).unwrap_or_default() {
                        tbody { @for (one, depth) in tree {
                            @let folded = if is_long && *depth == 0 && !needs_attention(one) { tree.len() - 1 } else { 0 };
                            tr.member[*depth > 0] { (name_cell(l, one, *depth, folded, !bulk.is_empty())) (cells(one, view, viewer)) }
                        } }
                    }
                }
                div.acts.bulk {
                    span { (l.say("Selected resources:", "Recursos seleccionados:")) }
                    @for action in &bulk { button.a name="do" value=(action.name) { (action.title(l)) } }
                }
            }
            (pager(l, filter, trees.len().div_ceil(PAGE_SIZE), View::Resources))
            @if trees.is_empty() { p.soft { (l.say("No resources.", "No hay recursos.")) } }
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
        && (filter.node.is_empty()
            || resource.places.iter().chain(&resource.unclean_places).any(|place| place.node == filter.node))
        && filter.matches(|| format!("{names} {} {}", resource.agent, values()))
}

fn needs_attention(resource: &Resource) -> bool {
    subtree(resource).iter().any(|one| one.is_in_trouble() || !one.failures.is_empty())
}

/// `folded` is the number of following rows that the style sheet hides until the user unfolds them.
fn name_cell(l: Language, resource: &Resource, depth: usize, folded: usize, is_selectable: bool) -> Html {
    let id = &resource.id;
    html! {
        th scope="row" class={ "in" (depth.min(3)) } {
            @if is_selectable { input type="checkbox" name="selected[]" value=(id) aria-label=(say!(l, "Select {id}", "Seleccionar {id}")); }
            (resource_link(id))
            @if folded > 0 { details.fold { summary { (folded) " " (if folded == 1 { l.say("member", "miembro") } else { l.say("members", "miembros") }) } } }
        }
    }
}

fn cells(resource: &Resource, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let actions = [common_actions(resource, view, viewer), act_on(viewer, view, &DELETE, &resource.id)];
    html! {
        td {
            (state_of(l, resource))
            @if !resource.is_managed { " " (pill(Tone::Warn, l.say("Unmanaged", "No gestionado"))) }
            @if !resource.failures.is_empty() && !resource.is_in_trouble() { " " (pill(Tone::Warn, l.say("Failures", "Fallos"))) }
        }
        td { @if let Some(reason) = &resource.reason { small { (reason.kind.text(l)) } } @else { (places(l, resource)) } }
        td.soft { (phrases::kind(l, resource)) }
        td.buttons { (row_menu(l, &resource.id, &actions)) }
    }
}
