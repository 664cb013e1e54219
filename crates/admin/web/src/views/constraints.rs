//! The list of constraints, and the page of one constraint.

use std::collections::HashSet;

use cib_model::constraint;
use maud::{Html, html};
use snapshot::{Constraint, Kind};

use super::missing;
use crate::actions::Action;
use crate::actions::constraints::{
    ADD_TICKET, AVOID, COLOCATE, COLOCATION_SET, CONSTRAINT, CONSTRAINT_DELETE, CONSTRAINT_UPDATE,
    LOCATION_RULE, ORDER, ORDER_SET, PREFER, TICKET_SET,
};
use crate::actions::fields::RESOURCE;
use crate::components::{
    act, act_named, filter_form, link, match_count, menu, pager, pill, places, resource_link, select,
    state_of, tabs,
};
use crate::phrases::{self, Tone};
use crate::{Filter, Language, Running, View, Viewer};

const PAGE_SIZE: usize = 40;
const TYPES: [&str; 4] = ["location", "colocation", "order", "ticket"];

fn type_of(constraint: &Constraint) -> &str {
    match &constraint.kind {
        Kind::Location { .. } => "location",
        Kind::Colocation { .. } => "colocation",
        Kind::Order { .. } => "order",
        Kind::Ticket { .. } => "ticket",
        Kind::Sets { of, .. } => of,
    }
}

fn type_name(l: Language, name: &str) -> &'static str {
    match name {
        "location" => l.say("Location", "Ubicación"),
        "colocation" => l.say("Colocation", "Colocación"),
        "order" => l.say("Order", "Orden"),
        _ => "Ticket",
    }
}

/// The score or, for an order constraint, its kind.
fn score(constraint: &Constraint) -> &str {
    [&constraint.score, &constraint.order_kind]
        .into_iter()
        .find(|text| !text.is_empty())
        .map_or("–", String::as_str)
}

/// The constraints other than those that `relevo vip` maintains.
pub(super) fn of_administrator(running: &Running) -> Vec<&Constraint> {
    let vips = cib_model::vip::all(&running.cib);
    let generated: HashSet<&str> = vips.iter().flat_map(|vip| vip.constraints()).map(|it| it.id()).collect();
    running.snapshot.constraints.iter().filter(|it| !generated.contains(it.id.as_str())).collect()
}

/// A search also finds the constraints of virtual IPs.
pub(super) fn list(running: &Running, filter: &Filter, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let all = if filter.text.is_empty() {
        of_administrator(running)
    } else {
        running.snapshot.constraints.iter().collect()
    };
    let mut shown: Vec<&Constraint> = all
        .iter()
        .copied()
        .filter(|one| filter.show.is_empty() || filter.show == type_of(one))
        .filter(|one| filter.matches(|| format!("{} {} {}", one.id, phrases::constraint(l, one), score(one))))
        .collect();
    shown.sort_by_key(|one| TYPES.iter().position(|name| *name == type_of(one)));
    let types: Vec<_> = [("", l.say("All types", "Todos los tipos"))]
        .into_iter()
        .chain(TYPES.map(|name| (name, type_name(l, name))))
        .collect();
    html! {
        div.title {
            h1 { (l.say("Constraints", "Restricciones")) }
            (add_menu(None, view, viewer))
        }
        (tabs(viewer, view))
        section.panel {
            div.tools {
                (filter_form(l, view, filter, select("show", l.say("Type", "Tipo"), &filter.show, &types)))
                (match_count(l, shown.len(), all.len()))
            }
            (table(shown.chunks(PAGE_SIZE).nth(filter.page).unwrap_or_default(), view, viewer))
            (pager(l, filter, shown.len().div_ceil(PAGE_SIZE), View::Constraints))
        }
    }
}

/// The menu that creates a constraint, for this resource or for any.
pub(super) fn add_menu(resource: Option<&str>, view: &View, viewer: &Viewer) -> Html {
    let fields = resource.map(|id| (RESOURCE, id));
    let section = |actions: &[&Action]| html! { @for action in actions { (act(viewer, view, action, fields.as_slice())) } };
    let sets: &[&Action] = if resource.is_none() { &[&COLOCATION_SET, &ORDER_SET, &TICKET_SET] } else { &[] };
    let sections = [
        section(&[&PREFER, &AVOID, &LOCATION_RULE]),
        section(&[&COLOCATE, &ORDER, &ADD_TICKET]),
        section(sets),
    ];
    menu(viewer.language.say("Add constraint", "Añadir restricción"), &sections)
}

pub(super) fn table(constraints: &[&Constraint], view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    if constraints.is_empty() {
        return html! { p.soft { (l.say("No constraints.", "No hay restricciones.")) } };
    }
    let score_title = l.say("Score or kind", "Puntuación o tipo");
    html! {
        table.constraints {
            thead { tr {
                th { (l.say("Type", "Tipo")) } th { (l.say("Constraint", "Restricción")) } th { (score_title) } th { "ID" }
                th { span.unseen { (l.say("Actions", "Acciones")) } }
            } }
            tbody { @for one in constraints {
                tr {
                    th.tight scope="row" { (type_name(l, type_of(one))) }
                    td { (description(l, one)) }
                    td.tight data-label=(score_title) { (score(one)) }
                    td data-label="ID" { small { (link(&View::Constraint(one.id.clone()), &one.id)) } }
                    td.buttons { (buttons(one, view, viewer)) }
                }
            } }
        }
    }
}

fn description(l: Language, constraint: &Constraint) -> Html {
    html! {
        (phrases::constraint(l, constraint))
        @if constraint.is_left_over { " " (pill(Tone::Warn, l.say("From a move or ban", "De un move o ban"))) }
    }
}

fn buttons(constraint: &Constraint, view: &View, viewer: &Viewer) -> Html {
    let (l, fields) = (viewer.language, [(CONSTRAINT, constraint.id.as_str())]);
    html! {
        (act_named(viewer, view, &CONSTRAINT_UPDATE, &fields, l.say("Edit", "Editar")))
        (act_named(viewer, view, &CONSTRAINT_DELETE, &fields, l.say("Delete", "Eliminar")))
    }
}

pub(super) fn one(running: &Running, id: &str, view: &View, viewer: &Viewer) -> Html {
    let l = viewer.language;
    let found = running.snapshot.constraints.iter().find(|one| one.id == id);
    let Some((one, element)) = found.zip(constraint::all(&running.cib).find(|one| one.id() == id)) else {
        return missing(viewer, id, &View::Constraints(Filter::default()));
    };
    html! {
        div.title { h1 { (id) } }
        div.acts { (buttons(one, view, viewer)) }
        div.columns {
            section.panel {
                dl {
                    dt { (l.say("Type", "Tipo")) } dd { (type_name(l, type_of(one))) }
                    dt { (l.say("Effect", "Efecto")) } dd { (description(l, one)) }
                    dt { (l.say("Score or kind", "Puntuación o tipo")) } dd { (score(one)) }
                }
                h2.sub { (l.say("Resources", "Recursos")) }
                ul.rows {
                    @for resource in element.resources().filter_map(|id| running.snapshot.resource(id)) {
                        li { span { (resource_link(&resource.id)) " " (state_of(l, resource)) } span { (places(l, resource)) } }
                    }
                }
            }
            section.panel { h2 { "XML" } pre { (running.cib.node_to_pretty(element.node())) } }
        }
    }
}
