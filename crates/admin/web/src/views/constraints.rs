//! Constraints as sentences.

use maud::{Markup, html};
use snapshot::{Constraint, Kind, Snapshot};

use crate::components::act;
use crate::phrases;
use crate::{View, Viewer};

/// A title, the actions that add a constraint, and the filter for the list.
type Section<'a> = (&'static str, &'static [&'static str], &'a dyn Fn(&Constraint) -> bool);

pub(super) fn render(snapshot: &Snapshot, view: &View, viewer: &Viewer) -> Markup {
    let l = viewer.language;
    let place = |one: &Constraint| matches!(&one.kind, Kind::Location { .. }) || is_set(one, "location");
    let company =
        |one: &Constraint| matches!(&one.kind, Kind::Colocation { .. }) || is_set(one, "colocation");
    let order = |one: &Constraint| matches!(&one.kind, Kind::Order { .. }) || is_set(one, "order");
    let other = |one: &Constraint| !place(one) && !company(one) && !order(one);
    let sections: [Section<'_>; 4] = [
        (
            l.say("Where resources run", "Dónde funcionan los recursos"),
            &["prefer", "avoid", "location-rule"],
            &place,
        ),
        (l.say("What belongs together", "Qué va junto"), &["together", "together-set"], &company),
        (l.say("In which order", "En qué orden"), &["after", "order-set"], &order),
        (l.say("Tickets", "Tiques"), &["ticket", "ticket-set"], &other),
    ];
    html! {
        h1 { (l.say("Rules", "Reglas")) }
        @for (title, actions, fits) in sections {
            section.panel {
                h2 { (title) }
                ul.rows {
                    @for one in snapshot.constraints.iter().filter(|one| fits(one)) {
                        li {
                            span {
                                (phrases::constraint(l, one))
                                @if one.is_left_over { " " span.pill.warn { (l.say("left by a move by hand", "dejada por un traslado manual")) } }
                            }
                            (act(viewer, view, "rule-delete", &[("constraint", &one.id)]))
                        }
                    }
                }
                div.acts { @for name in actions { (act(viewer, view, name, &[])) } }
            }
        }
    }
}

fn is_set(constraint: &Constraint, kind: &str) -> bool {
    matches!(&constraint.kind, Kind::Sets { of, .. } if of == kind)
}
