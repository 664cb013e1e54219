//! The actions on constraints.

use operations::{ConstraintOperation as K, Operation, Pairs, SetKind};
use privileges::Privilege;

use super::Argument::{Fixed, List, Named, Pair, Parameters, Required};
use super::fields::{NODE, RESOURCE};
use super::{Action, Field, Input, ParametersOf, Sequel, Values};

const RESOURCES: &Field = &Field::new(
    "resources",
    ("Resources in order, separated by spaces", "Recursos en orden, separados por espacios"),
);
const OTHER: &Field = &Field::new("other", ("Resource that it depends on", "Recurso del que depende"))
    .input(Input::OtherResource);
const SCORE: &Field =
    &Field::new("score", ("Score (INFINITY means mandatory)", "Puntuación (INFINITY significa obligatorio)"))
        .preset("INFINITY");
const TICKET: &Field = &Field::new("ticket", ("Ticket", "Ticket"));
const RULE: &Field = &Field::new("rule", ("Rule, such as: rack eq b", "Regla, por ejemplo: rack eq b"));
pub const CONSTRAINT: &Field = &Field::new("constraint", ("Constraint ID", "ID de la restricción"));
/// A location constraint begins as a preference, because a mandatory one can override stickiness or prevent a failover.
const PREFERENCE: &Field = &SCORE.preset("100");

actions! {
    pub static PREFER: Action = Action::new(
        "prefer",
        ("Location: prefer a node", "Ubicación: preferir un nodo"),
        Privilege::Configure,
        &[Fixed("pcs constraint location"), Required(RESOURCE), Fixed("prefers"), Pair(NODE, PREFERENCE)],
        |form| Operation::Constraint(location(form, false)),
    )
    .about(RESOURCE);

    pub static AVOID: Action = Action::new(
        "avoid",
        ("Location: avoid a node", "Ubicación: evitar un nodo"),
        Privilege::Configure,
        &[Fixed("pcs constraint location"), Required(RESOURCE), Fixed("avoids"), Pair(NODE, PREFERENCE)],
        |form| Operation::Constraint(location(form, true)),
    )
    .about(RESOURCE);

    pub static COLOCATE: Action = Action::new(
        "together",
        ("Colocation: run with a resource", "Colocación: ejecutar junto a un recurso"),
        Privilege::Configure,
        &[
            Fixed("pcs constraint colocation add"),
            Required(RESOURCE),
            Fixed("with"),
            Required(OTHER),
            Named("score", SCORE),
        ],
        |form| {
            Operation::Constraint(K::Colocation {
                resource: form.text(RESOURCE),
                with: form.text(OTHER),
                score: form.text(SCORE),
            })
        },
    )
    .about(RESOURCE);

    pub static ORDER: Action = Action::new(
        "after",
        ("Order: start after a resource", "Orden: iniciar después de un recurso"),
        Privilege::Configure,
        &[Fixed("pcs constraint order"), Required(OTHER), Fixed("then"), Required(RESOURCE)],
        |form| {
            Operation::Constraint(K::Order {
                first: (String::new(), form.text(OTHER)),
                then: (String::new(), form.text(RESOURCE)),
                options: Vec::new(),
            })
        },
    )
    .about(RESOURCE);

    pub static ADD_TICKET: Action = Action::new(
        "ticket",
        ("Ticket: depend on a ticket", "Ticket: depender de un ticket"),
        Privilege::Configure,
        &[Fixed("pcs constraint ticket add"), Required(TICKET), Required(RESOURCE)],
        |form| Operation::Constraint(K::Ticket { ticket: form.text(TICKET), resource: form.text(RESOURCE) }),
    )
    .about(RESOURCE);

    pub static COLOCATION_SET: Action = Action::new(
        "together-set",
        ("Colocation set", "Conjunto de colocación"),
        Privilege::Configure,
        &[
            Fixed("pcs constraint colocation set"),
            List(RESOURCES),
            Fixed("setoptions"),
            Named("score", SCORE),
        ],
        |form| sets(form, SetKind::Colocation, form.option(SCORE)),
    );

    pub static ORDER_SET: Action = Action::new(
        "order-set",
        ("Order set", "Conjunto de orden"),
        Privilege::Configure,
        &[Fixed("pcs constraint order set"), List(RESOURCES)],
        |form| sets(form, SetKind::Order, Vec::new()),
    );

    pub static TICKET_SET: Action = Action::new(
        "ticket-set",
        ("Ticket set", "Conjunto de ticket"),
        Privilege::Configure,
        &[Fixed("pcs constraint ticket set"), List(RESOURCES), Fixed("setoptions"), Named("ticket", TICKET)],
        |form| sets(form, SetKind::Ticket, form.option(TICKET)),
    );

    pub static LOCATION_RULE: Action = Action::new(
        "location-rule",
        ("Location: rule", "Ubicación: regla"),
        Privilege::Configure,
        &[
            Fixed("pcs constraint location"),
            Required(RESOURCE),
            Fixed("rule"),
            Named("score", PREFERENCE),
            Required(RULE),
        ],
        |form| {
            Operation::Constraint(K::LocationRule {
                resource: form.text(RESOURCE),
                rule: form.text(RULE),
                options: form.option(SCORE),
            })
        },
    )
    .about(RESOURCE);

    pub static CONSTRAINT_DELETE: Action = Action::new(
        "rule-delete",
        ("Delete constraint", "Eliminar restricción"),
        Privilege::Configure,
        &[Fixed("pcs constraint delete"), Required(CONSTRAINT)],
        |form| Operation::Constraint(K::Delete(form.text(CONSTRAINT))),
    )
    .about(CONSTRAINT)
    .dangerous()
    .then(Sequel::ShowList);

    pub static CONSTRAINT_UPDATE: Action = Action::new(
        "constraint-update",
        ("Edit constraint", "Editar restricción"),
        Privilege::Configure,
        &[Fixed("pcs constraint update"), Required(CONSTRAINT), Parameters(ParametersOf::Constraint)],
        |form| Operation::Constraint(K::Update(form.text(CONSTRAINT), form.parameters())),
    )
    .about(CONSTRAINT);
}

fn location(form: &Values<'_>, avoid: bool) -> K {
    K::Location { resource: form.text(RESOURCE), node: form.text(NODE), score: form.optional(SCORE), avoid }
}

/// As in the command that is shown, `set` begins another set, and `name=value` is an option of the current one.
fn sets(form: &Values<'_>, kind: SetKind, options: Pairs) -> Operation {
    let set = |items: &[String]| {
        let options = items.iter().filter_map(|item| item.split_once('='));
        let options = options.map(|(name, value)| (name.into(), value.into()));
        (items.iter().filter(|item| !item.contains('=')).cloned().collect(), options.collect())
    };
    let sets = form.list(RESOURCES).split(|item| item == "set").map(set).collect();
    Operation::Constraint(K::Sets { kind, sets, options })
}
