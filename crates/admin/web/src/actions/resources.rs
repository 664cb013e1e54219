//! The actions on resources, their operations and their groups.

use base::Role;
use operations::{Operation, ResourceOperation as R};
use privileges::Privilege;

use super::Argument::{Fixed, IfFilled, List, Named, NamedOptional, Optional, Parameters, Required, Setting};
use super::fields::{AGENT, ID, NAME, NODE, RESOURCE, VALUE};
use super::virtual_ip::{self, VIP_MOVE, VIP_REMOVE, VIP_UPDATE};
use super::{Action, Field, Input, ParametersOf, Sequel, Values};
use crate::language::say;
use crate::{Language, failed_check, failures};

pub const GROUP: &Field =
    &Field::new("group", ("Group (existing or new)", "Grupo (existente o nuevo)")).input(Input::Group);
pub const BEFORE: &Field =
    &Field::new("before", ("Position in the group", "Posición en el grupo")).input(Input::Member).hint(
        "Members start in order, so an address belongs before the service that uses it.",
        "Los miembros se inician en orden, así que una dirección va antes del servicio que la usa.",
    );
pub const AFTER: &Field =
    &Field::new("after", ("Preceding member", "Miembro anterior")).input(Input::Resource);
pub const INTERVAL: &Field = &Field::new("interval", ("Monitor interval", "Intervalo del monitor")).input(Input::Proposed)
    .hint(
        "The agent also has deeper checks, which may need setting up. You can add them later as operations.",
        "El agente tiene también comprobaciones más profundas, que pueden requerir preparación. Puede añadirlas después como operaciones.",
    );
pub const TIMEOUT: &Field =
    &Field::new("timeout", ("Monitor timeout", "Timeout del monitor")).input(Input::Proposed);
const TASK: &Field =
    &Field::new("task", ("Action, such as monitor, start or stop", "Acción, como monitor, start o stop"))
        .preset("monitor");
pub const OPERATION: &Field = &Field::new("operation", ("Operation ID", "ID de la operación"));
const SELECTED: &Field =
    &Field::new("selected", ("Resources, separated by spaces", "Recursos, separados por espacios"));

actions! {
    pub static MOVE: Action = Action::new(
        "move",
        ("Move", "Mover"),
        Privilege::Configure,
        &[Fixed("pcs resource move"), Required(RESOURCE), Optional(NODE)],
        |form| on_resource(form, R::Move { node: form.optional(NODE), promoted_only: false }),
    )
    .about(RESOURCE)
    .for_virtual_ip(&VIP_MOVE)
    .refused_if(unfit_targets);

    pub static MOVE_PROMOTED: Action = Action::new(
        "move-promoted",
        ("Move the promoted role", "Mover el rol promovido"),
        Privilege::Configure,
        &[Fixed("pcs resource move"), Required(RESOURCE), Optional(NODE), Fixed("--promoted")],
        |form| on_resource(form, R::Move { node: form.optional(NODE), promoted_only: true }),
    )
    .about(RESOURCE)
    .refused_if(unfit_targets);

    pub static MOVE_KEEP: Action = Action::new(
        "move-keep",
        ("Move and keep there", "Mover y mantener allí"),
        Privilege::Configure,
        &[Fixed("pcs resource move-with-constraint"), Required(RESOURCE), Optional(NODE)],
        |form| on_resource(form, R::MoveWithConstraint { node: form.optional(NODE) }),
    )
    .about(RESOURCE)
    .note(
        "Adds a location constraint that stays until you clear it. If you choose no node, the constraint bans the resource from its current node, even if all others fail.",
        "Añade una restricción de ubicación que permanece hasta que la quite. Si no elige un nodo, la restricción excluye el recurso de su nodo actual, aunque fallen todos los demás.",
    );

    pub static BAN: Action = Action::new(
        "ban",
        ("Ban", "Excluir de un nodo (ban)"),
        Privilege::Configure,
        &[Fixed("pcs resource ban"), Required(RESOURCE), Optional(NODE)],
        |form| on_resource(form, R::Ban { node: form.optional(NODE) }),
    )
    .about(RESOURCE);

    pub static CLEAR: Action = Action::new(
        "clear",
        ("Clear moves and bans", "Quitar move y ban (clear)"),
        Privilege::Configure,
        &[Fixed("pcs resource clear"), Required(RESOURCE)],
        |form| on_resource(form, R::Clear),
    )
    .about(RESOURCE);

    pub static DISABLE: Action = Action::new(
        "disable",
        ("Disable", "Deshabilitar"),
        Privilege::Configure,
        &[Fixed("pcs resource disable"), Required(RESOURCE)],
        |form| on_resource(form, R::Disable),
    )
    .about(RESOURCE);

    pub static ENABLE: Action = Action::new(
        "enable",
        ("Enable", "Habilitar"),
        Privilege::Configure,
        &[Fixed("pcs resource enable"), Required(RESOURCE)],
        |form| on_resource(form, R::Enable),
    )
    .about(RESOURCE);

    pub static RESTART: Action = Action::new(
        "restart",
        ("Restart", "Reiniciar"),
        Privilege::Configure,
        &[Fixed("pcs resource restart"), Required(RESOURCE)],
        |form| on_resource(form, R::Restart),
    )
    .about(RESOURCE)
    .note(
        "Stops and starts the resource and all resources that depend on it. Their service is interrupted.",
        "Detiene e inicia el recurso y todos los que dependen de él. Su servicio se interrumpe.",
    );

    pub static CLEANUP: Action = Action::new(
        "cleanup",
        ("Clean up", "Limpiar fallos (cleanup)"),
        Privilege::CleanUp,
        &[Fixed("pcs resource cleanup"), Required(RESOURCE)],
        |form| on_resource(form, R::CleanUp { strict: false }),
    )
    .about(RESOURCE)
    .note(
        "Clears the resource's failures and fail counts, so that the cluster tries to run it again.",
        "Borra los fallos y los contadores de fallos del recurso, para que el clúster vuelva a intentar ejecutarlo.",
    );

    pub static REFRESH: Action = Action::new(
        "refresh",
        ("Refresh", "Volver a sondear (refresh)"),
        Privilege::CleanUp,
        &[Fixed("pcs resource refresh"), Required(RESOURCE)],
        |form| on_resource(form, R::Refresh { strict: false }),
    )
    .about(RESOURCE)
    .note(
        "Deletes the resource's operation history and probes its state on every node.",
        "Borra el historial de operaciones del recurso y sondea su estado en todos los nodos.",
    );

    pub static UNMANAGE: Action = Action::new(
        "unmanage",
        ("Unmanage", "Dejar de gestionar"),
        Privilege::Configure,
        &[Fixed("pcs resource unmanage"), Required(RESOURCE)],
        |form| on_resource(form, R::Unmanage),
    )
    .about(RESOURCE)
    .note(
        "The cluster no longer starts, stops or recovers the resource.",
        "El clúster deja de iniciar, detener y recuperar el recurso.",
    );

    pub static MANAGE: Action = Action::new(
        "manage",
        ("Manage", "Gestionar"),
        Privilege::Configure,
        &[Fixed("pcs resource manage"), Required(RESOURCE)],
        |form| on_resource(form, R::Manage),
    )
    .about(RESOURCE);

    pub static DELETE: Action = Action::new(
        "delete",
        ("Delete", "Eliminar"),
        Privilege::Configure,
        &[Fixed("pcs resource delete"), Required(RESOURCE)],
        |form| on_resource(form, R::Delete),
    )
    .about(RESOURCE)
    .dangerous()
    .then(Sequel::ShowList)
    .for_virtual_ip(&VIP_REMOVE);

    pub static UPDATE: Action = Action::new(
        "update",
        ("Edit parameters", "Editar parámetros"),
        Privilege::Configure,
        &[Fixed("pcs resource update"), Required(RESOURCE), Parameters(ParametersOf::Resource)],
        |form| on_resource(form, R::Update(form.parameters())),
    )
    .about(RESOURCE)
    .for_virtual_ip(&VIP_UPDATE);

    pub static META: Action = Action::new(
        "meta",
        ("Set meta attribute", "Definir metaatributo"),
        Privilege::Configure,
        &[Fixed("pcs resource meta"), Required(RESOURCE), Setting(NAME, VALUE)],
        |form| on_resource(form, R::SetMeta(form.pairs(NAME, VALUE))),
    )
    .about(RESOURCE);

    pub static RESOURCE_UTILIZATION: Action = Action::new(
        "demand",
        ("Set utilization", "Definir utilización"),
        Privilege::Configure,
        &[Fixed("pcs resource utilization"), Required(RESOURCE), Setting(NAME, VALUE)],
        |form| on_resource(form, R::SetUtilization(form.pairs(NAME, VALUE))),
    )
    .about(RESOURCE);

    pub static CLONE: Action = Action::new(
        "clone",
        ("Clone", "Clonar"),
        Privilege::Configure,
        &[Fixed("pcs resource clone"), Required(RESOURCE)],
        |form| on_resource(form, R::Clone { promotable: false }),
    )
    .about(RESOURCE);

    pub static PROMOTABLE: Action = Action::new(
        "promotable",
        ("Make promotable", "Convertir en clon promocionable"),
        Privilege::Configure,
        &[Fixed("pcs resource promotable"), Required(RESOURCE)],
        |form| on_resource(form, R::Clone { promotable: true }),
    )
    .about(RESOURCE);

    pub static UNCLONE: Action = Action::new(
        "unclone",
        ("Unclone", "Deshacer el clon"),
        Privilege::Configure,
        &[Fixed("pcs resource unclone"), Required(RESOURCE)],
        |form| on_resource(form, R::Unclone),
    )
    .about(RESOURCE);

    pub static ADD_TO_GROUP: Action = Action::new(
        "group",
        ("Add to group", "Añadir a un grupo"),
        Privilege::Configure,
        &[
            Fixed("pcs resource group add"),
            Required(GROUP),
            Required(RESOURCE),
            NamedOptional("--before", BEFORE),
        ],
        |form| {
            on_resource(
                form,
                R::AddToGroup { group: form.text(GROUP), before: form.optional(BEFORE), after: None },
            )
        },
    )
    .about(RESOURCE);

    pub static UNGROUP: Action = Action::new(
        "ungroup",
        ("Remove from group", "Quitar del grupo"),
        Privilege::Configure,
        &[Fixed("pcs resource group remove"), Required(GROUP), Required(RESOURCE)],
        |form| on_resource(form, R::RemoveFromGroup(form.text(GROUP))),
    )
    .about(RESOURCE);

    pub static CREATE: Action = Action::new(
        "create",
        ("Create resource", "Crear recurso"),
        Privilege::Configure,
        &[
            Fixed("pcs resource create"),
            Required(ID),
            Required(AGENT),
            Parameters(ParametersOf::NewResource),
            IfFilled(&[Fixed("op monitor"), Named("interval", INTERVAL), Named("timeout", TIMEOUT)]),
            NamedOptional("--group", GROUP),
            NamedOptional("--before", BEFORE),
        ],
        |form| {
            Operation::Resource(
                form.text(ID),
                R::Create {
                    agent: form.text(AGENT),
                    parameters: form.parameters(),
                    group: form.optional(GROUP),
                    before: form.optional(BEFORE),
                    monitor: form.optional(INTERVAL).zip(form.optional(TIMEOUT)),
                },
            )
        },
    )
    .about(AGENT)
    .then(Sequel::ShowResource(ID));

    pub static MEMBER_UP: Action = Action::new(
        "member-up",
        ("Move up", "Subir"),
        Privilege::Configure,
        &[Fixed("pcs resource group add"), Required(GROUP), Required(RESOURCE), Named("--before", BEFORE)],
        |form| {
            on_resource(
                form,
                R::AddToGroup { group: form.text(GROUP), before: form.optional(BEFORE), after: None },
            )
        },
    )
    .about(RESOURCE)
    .given(&[GROUP, BEFORE]);

    pub static MEMBER_DOWN: Action = Action::new(
        "member-down",
        ("Move down", "Bajar"),
        Privilege::Configure,
        &[Fixed("pcs resource group add"), Required(GROUP), Required(RESOURCE), Named("--after", AFTER)],
        |form| {
            on_resource(
                form,
                R::AddToGroup { group: form.text(GROUP), before: None, after: form.optional(AFTER) },
            )
        },
    )
    .about(RESOURCE)
    .given(&[GROUP, AFTER]);

    pub static OP_ADD: Action = Action::new(
        "op-add",
        ("Add operation", "Añadir operación"),
        Privilege::Configure,
        &[
            Fixed("pcs resource op add"),
            Required(RESOURCE),
            Required(TASK),
            Parameters(ParametersOf::NewOperation),
        ],
        |form| on_resource(form, R::AddOp { action: form.text(TASK), options: form.parameters() }),
    )
    .about(RESOURCE);

    pub static OP_UPDATE: Action = Action::new(
        "op-update",
        ("Edit operation", "Editar operación"),
        Privilege::Configure,
        &[Fixed("pcs resource op update"), Required(OPERATION), Parameters(ParametersOf::Operation)],
        |form| Operation::UpdateOp(form.text(OPERATION), form.parameters()),
    )
    .about(OPERATION);

    pub static OP_DELETE: Action = Action::new(
        "op-delete",
        ("Delete operation", "Eliminar operación"),
        Privilege::Configure,
        &[Fixed("pcs resource op delete"), Required(OPERATION)],
        |form| Operation::DeleteOp(form.text(OPERATION)),
    )
    .about(OPERATION)
    .dangerous();

    pub static ENABLE_MANY: Action = Action::new(
        "enable-many",
        ("Enable", "Habilitar"),
        Privilege::Configure,
        &[Fixed("pcs resource enable"), List(SELECTED)],
        |form| Operation::SetEnabled(form.list(SELECTED), true),
    )
    .about(SELECTED);

    pub static DISABLE_MANY: Action = Action::new(
        "disable-many",
        ("Disable", "Deshabilitar"),
        Privilege::Configure,
        &[Fixed("pcs resource disable"), List(SELECTED)],
        |form| Operation::SetEnabled(form.list(SELECTED), false),
    )
    .about(SELECTED);

    pub static MANAGE_MANY: Action = Action::new(
        "manage-many",
        ("Manage", "Gestionar"),
        Privilege::Configure,
        &[Fixed("pcs resource manage"), List(SELECTED)],
        |form| Operation::SetManaged(form.list(SELECTED), true),
    )
    .about(SELECTED);

    pub static UNMANAGE_MANY: Action = Action::new(
        "unmanage-many",
        ("Unmanage", "Dejar de gestionar"),
        Privilege::Configure,
        &[Fixed("pcs resource unmanage"), List(SELECTED)],
        |form| Operation::SetManaged(form.list(SELECTED), false),
    )
    .about(SELECTED);
}

pub(super) fn on_resource(form: &Values<'_>, operation: R) -> Operation {
    Operation::Resource(form.text(RESOURCE), operation)
}

/// Why a resource cannot be moved: on each node that it could go to, a check fails or the resource has failed.
pub(super) fn unfit_targets(form: &Values<'_>, l: Language) -> Option<String> {
    let snapshot = &form.running?.snapshot;
    let resource = snapshot.resource(&form.text(RESOURCE))?;
    let vip = virtual_ip::of_form(form);
    let obstacle = |node: &str| {
        let Some((id, failure)) = failures::barring(resource, node) else {
            return failed_check(l, vip.as_ref()?, node);
        };
        let cause = failures::describe(l, id, failure);
        Some(say!(
            l,
            "{cause} Correct the cause and clean up the failure before you move it there.",
            "{cause} Corrija la causa y limpie el fallo antes de moverlo allí."
        ))
    };
    if let Some(node) = form.optional(NODE) {
        return obstacle(&node);
    }

    // An unpromoted instance can take over the promoted role.
    let holders: Vec<&str> = resource
        .places
        .iter()
        .filter(|place| place.role != Role::Unpromoted)
        .map(|place| place.node.as_str())
        .collect();
    let others =
        snapshot.nodes.iter().filter(|node| node.state.is_usable() && !holders.contains(&node.name.as_str()));
    let reasons: Vec<String> = others.map(|node| obstacle(&node.name)).collect::<Option<_>>()?;
    if reasons.is_empty() { None } else { Some(reasons.join("\n")) }
}
