//! The actions that set up, test and use fencing.

use operations::{ClusterOperation as C, NodeOperation as N, Operation, ResourceOperation as R};
use privileges::Privilege;
use scheduler::ClusterState;
use snapshot::NodeState;

use super::Argument::{Fixed, Flag, List, Named, NamedOptional, Parameters, Required};
use super::fields::{AGENT, ID, NODE, RESOURCE};
use super::nodes::on_node;
use super::resources::on_resource;
use super::{Action, Field, Input, ParametersOf, Sequel, Values};
use crate::Language;
use crate::language::say;

pub const LEVEL: &Field = &Field::new("level", ("Level", "Nivel")).preset("1");
const DEVICES: &Field = &Field::new(
    "devices",
    ("Fence devices, all of which must succeed", "Dispositivos de fencing; todos deben tener éxito"),
);
const WATCHDOG: &Field = &Field::new(
    "watchdog",
    ("Watchdog device (default: /dev/watchdog)", "Dispositivo watchdog (predeterminado: /dev/watchdog)"),
);
pub const USE_WATCHDOG: &Field = &Field::new("watchdog", ("Watchdog", "Watchdog")).input(Input::Card);
pub const WITNESS: &Field = &Field::new("witness", ("Witness host", "Equipo testigo")).input(Input::Card);
pub const SBD_DISK: &Field = &Field::new("disk", ("Path of the disk", "Ruta del disco")).input(Input::Card);
const DISK: &Field = &Field::new("disk", ("Shared disk (optional)", "Disco compartido (opcional)"));
const SECONDS: &Field = &Field::new(
    "seconds",
    ("Watchdog timeout in seconds (default: 5)", "Timeout del watchdog en segundos (predeterminado: 5)"),
);

actions! {
    pub static FENCE: Action = Action::new(
        "fence",
        ("Fence", "Hacer fencing"),
        Privilege::Fence,
        &[Fixed("pcs stonith fence"), Required(NODE)],
        |form| on_node(form, N::Fence),
    )
    .about(NODE)
    .warns_if(not_awaiting_fencing)
    .note(
        "The node's fence device reboots or isolates it, without a clean shutdown.",
        "El dispositivo de fencing reinicia o aísla el nodo, sin un apagado ordenado.",
    );

    pub static FENCE_TEST: Action = Action::new(
        "fence-test",
        ("Test fencing", "Probar fencing"),
        Privilege::Fence,
        &[Fixed("relevo protect"), Named("--test", NODE), Fixed("--yes")],
        |form| on_node(form, N::TestFencing),
    )
    .about(NODE)
    .note(
        "Fences the node without a clean shutdown, and reports how long each phase of the recovery takes.",
        "Hace fencing del nodo sin un apagado ordenado e informa de la duración de cada fase de la recuperación.",
    );

    pub static CONFIRM_FENCING: Action = Action::new(
        "confirm",
        ("Confirm fencing", "Confirmar fencing"),
        Privilege::Fence,
        &[Fixed("pcs stonith confirm"), Required(NODE), Fixed("--force")],
        |form| on_node(form, N::ConfirmFenced),
    )
    .about(NODE)
    .warns_if(not_awaiting_fencing)
    .dangerous()
    .note(
        "Confirm only after you have verified that the node is powered off. If it is still running, its resources will run on two nodes, which can destroy data.",
        "Confirme solo después de comprobar que el nodo está apagado. Si sigue encendido, sus recursos se ejecutarán en dos nodos, lo que puede destruir datos.",
    );

    pub static CLEAR_FENCING_HISTORY: Action = Action::new(
        "fence-history-cleanup",
        ("Clear the failure after the repair", "Borrar el fallo tras la reparación"),
        Privilege::Fence,
        &[Fixed("pcs stonith history cleanup"), Required(NODE)],
        |form| on_node(form, N::ClearFencingHistory),
    )
    .about(NODE)
    .note(
        "The cluster forgets its attempts to fence this node. That does not test the device.",
        "El clúster olvida sus intentos de fencing de este nodo. Esto no prueba el dispositivo.",
    );

    pub static DEVICE_CREATE: Action = Action::new(
        "device-create",
        ("Create fence device", "Crear dispositivo de fencing"),
        Privilege::Configure,
        &[Fixed("pcs stonith create"), Required(ID), Required(AGENT), Parameters(ParametersOf::NewDevice)],
        create_device,
    )
    .about(AGENT)
    .then(Sequel::Offer(|form| Some((&DEVICE_TEST, form.optional(ID)?))));

    pub static DEVICE_UPDATE: Action = Action::new(
        "device-update",
        ("Edit parameters", "Editar parámetros"),
        Privilege::Configure,
        &[Fixed("pcs stonith update"), Required(RESOURCE), Parameters(ParametersOf::Device)],
        |form| on_resource(form, R::UpdateFenceDevice(form.parameters())),
    )
    .about(RESOURCE)
    .then(Sequel::Offer(|form| Some((&DEVICE_TEST, form.optional(RESOURCE)?))));

    pub static DEVICE_TEST: Action = Action::new(
        "device-test",
        ("Test connection", "Probar la conexión"),
        Privilege::Fence,
        &[Fixed("stonith_admin"), Named("--query", RESOURCE)],
        |form| Operation::TestFenceDevice(form.text(RESOURCE)),
    )
    .about(RESOURCE)
    .note(
        "Asks the device for its status from this node. No node is fenced; for that, use \"Test fencing\" on the page of a node.",
        "Consulta el estado del dispositivo desde este nodo. No hace fencing de ningún nodo; para eso, use «Probar fencing» en la página de un nodo.",
    );

    pub static DEVICE_DELETE: Action = Action::new(
        "device-delete",
        ("Delete", "Eliminar"),
        Privilege::Configure,
        &[Fixed("pcs stonith delete"), Required(RESOURCE)],
        |form| on_resource(form, R::DeleteFenceDevice),
    )
    .about(RESOURCE)
    .dangerous()
    .then(Sequel::ShowList);

    pub static LEVEL_ADD: Action = Action::new(
        "level-add",
        ("Add fencing level", "Añadir nivel de fencing"),
        Privilege::Configure,
        &[Fixed("pcs stonith level add"), Required(LEVEL), Required(NODE), List(DEVICES)],
        |form| on_node(form, N::AddFencingLevel { level: form.text(LEVEL), devices: form.list(DEVICES) }),
    );

    pub static LEVEL_REMOVE: Action = Action::new(
        "level-remove",
        ("Remove level", "Quitar nivel"),
        Privilege::Configure,
        &[Fixed("pcs stonith level remove"), Required(LEVEL), Fixed("target"), Required(NODE)],
        |form| on_node(form, N::RemoveFencingLevel { level: form.text(LEVEL) }),
    )
    .about(NODE)
    .dangerous();

    pub static SBD_ENABLE: Action = Action::new(
        "sbd-enable",
        ("Enable SBD", "Habilitar SBD"),
        Privilege::SetUpAddOns,
        &[
            Fixed("pcs stonith sbd enable"),
            NamedOptional("watchdog", WATCHDOG),
            NamedOptional("device", DISK),
            NamedOptional("SBD_WATCHDOG_TIMEOUT", SECONDS),
        ],
        |form| {
            Operation::Cluster(C::EnableSbd {
                watchdog: form.optional(WATCHDOG),
                device: form.optional(DISK),
                timeout: form.optional(SECONDS),
            })
        },
    )
    .note(
        "Takes effect when the cluster is next started. Without a shared disk, the cluster must be stopped first.",
        "Surte efecto la próxima vez que se inicie el clúster. Sin disco compartido, hay que detener antes el clúster.",
    );

    pub static SBD_DISABLE: Action = Action::new(
        "sbd-disable",
        ("Disable SBD", "Deshabilitar SBD"),
        Privilege::SetUpAddOns,
        &[Fixed("pcs stonith sbd disable")],
        |_| Operation::Cluster(C::DisableSbd),
    )
    .note(
        "Takes effect when the cluster is next started.",
        "Surte efecto la próxima vez que se inicie el clúster.",
    );

    pub static PROTECT: Action = Action::new(
        "protect",
        ("Set up fencing", "Configurar fencing"),
        Privilege::ChangeMembership,
        &[
            Fixed("relevo protect"),
            Flag("--watchdog", USE_WATCHDOG),
            NamedOptional("--witness", WITNESS),
            NamedOptional("--disk", SBD_DISK),
            Fixed("--yes"),
        ],
        |form| {
            Operation::Cluster(C::Protect(procedures::protect::Request {
                witness: form.optional(WITNESS),
                disk: form.optional(SBD_DISK),
                watchdog: form.has(USE_WATCHDOG),
            }))
        },
    );

    /// The step of [`PROTECT`] that creates a device.
    pub static PROTECT_DEVICE: Action = Action::new(
        "protect-device",
        ("Set up fencing: the device", "Configurar fencing: el dispositivo"),
        Privilege::Configure,
        &[Fixed("pcs stonith create"), Required(ID), Required(AGENT), Parameters(ParametersOf::NewDevice)],
        create_device,
    )
    .about(AGENT)
    .then(Sequel::Open(&PROTECT));

    /// The step of [`PROTECT`] that corrects a device.
    pub static PROTECT_EDIT: Action = Action::new(
        "protect-edit",
        ("Edit fence device", "Editar el dispositivo de fencing"),
        Privilege::Configure,
        &[Fixed("pcs stonith update"), Required(RESOURCE), Parameters(ParametersOf::Device)],
        |form| on_resource(form, R::UpdateFenceDevice(form.parameters())),
    )
    .about(RESOURCE)
    .then(Sequel::Open(&PROTECT));
}

/// The state of the form's node, unless it awaits fencing. A form that was opened in another state is thereby outdated.
fn not_awaiting_fencing(form: &Values<'_>, l: Language) -> Option<String> {
    let node = form.text(NODE);
    match form.running?.snapshot.node(&node)?.state {
        NodeState::Lost => None,
        NodeState::Offline => Some(say!(
            l,
            "{node} is offline, and the cluster is not waiting to fence it. It may have been fenced already.",
            "{node} está fuera de línea, y el clúster no espera su fencing. Puede que ya se haya completado."
        )),
        _ => Some(say!(
            l,
            "{node} is online, and the cluster is not waiting to fence it.",
            "{node} está en línea, y el clúster no espera su fencing."
        )),
    }
}

/// The warning of a form that adds a node, if the fence devices know only the nodes that they list.
pub(super) fn unfenced_new_node(form: &Values<'_>, l: Language) -> Option<String> {
    let running = form.running.filter(|running| !running.snapshot.is_fencing_off)?;
    let cluster = ClusterState::read(running.cib.clone(), &Default::default());

    // No list has the empty name, so it stands for any new host.
    if status::can_be_fenced(&cluster, "") {
        return None;
    }
    Some(say!(
        l,
        "Fencing is enabled, and no fence device covers a new node unless it lists that node. Add the node to a device, or its resources cannot be recovered when it fails.",
        "El fencing está habilitado, y ningún dispositivo cubre un nodo nuevo que no figure en su lista. Añada el nodo a un dispositivo, o sus recursos no se podrán recuperar cuando falle."
    ))
}

fn create_device(form: &Values<'_>) -> Operation {
    let operation = R::CreateFenceDevice { agent: form.text(AGENT), parameters: form.parameters() };
    Operation::Resource(form.text(ID), operation)
}
