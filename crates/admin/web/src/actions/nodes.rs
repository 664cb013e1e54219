//! The actions on nodes.

use operations::{ClusterOperation as C, NodeOperation as N, Operation, Preview};
use privileges::Privilege;

use super::Argument::{Fixed, List, NamedOptional, Required, Setting};
use super::fencing::unfenced_new_node;
use super::fields::{ADDRESS, NAME, NODE, NODES, VALUE};
use super::{Action, Sequel, Values};

actions! {
    pub static STANDBY: Action = Action::new(
        "standby",
        ("Standby", "Poner en standby"),
        Privilege::Configure,
        &[Fixed("relevo drain"), Required(NODE)],
        |form| on_node(form, N::Drain),
    )
    .about(NODE);

    pub static STANDBY_ANYWAY: Action = Action::new(
        "standby-anyway",
        ("Standby without checks", "Poner en standby sin comprobar"),
        Privilege::Configure,
        &[Fixed("pcs node standby"), Required(NODE)],
        |form| on_node(form, N::Standby(true)),
    )
    .about(NODE);

    /// The probes of a returning node would reveal what ACLs hide.
    pub static UNSTANDBY: Action = Action::new(
        "unstandby",
        ("Unstandby", "Quitar de standby"),
        Privilege::Configure,
        &[Fixed("relevo drain"), Required(NODE), Fixed("--undo")],
        |form| on_node(form, N::UndoDrain),
    )
    .about(NODE)
    .without_whole_cib(&UNSTANDBY_ANYWAY);

    pub static UNSTANDBY_ANYWAY: Action = Action::new(
        "unstandby-anyway",
        ("Unstandby without checks", "Quitar de standby sin comprobar"),
        Privilege::Configure,
        &[Fixed("pcs node unstandby"), Required(NODE)],
        |form| on_node(form, N::Standby(false)),
    )
    .about(NODE);

    pub static MAINTENANCE: Action = Action::new(
        "maintenance",
        ("Maintenance", "Poner en mantenimiento"),
        Privilege::Configure,
        &[Fixed("pcs node maintenance"), Required(NODE)],
        |form| on_node(form, N::Maintenance(true)),
    )
    .about(NODE)
    .note(
        "The node's resources keep running, but are neither monitored nor recovered.",
        "Los recursos del nodo siguen en ejecución, pero no se monitorizan ni se recuperan.",
    );

    pub static UNMAINTENANCE: Action = Action::new(
        "unmaintenance",
        ("End maintenance", "Quitar de mantenimiento"),
        Privilege::Configure,
        &[Fixed("pcs node unmaintenance"), Required(NODE)],
        |form| on_node(form, N::Maintenance(false)),
    )
    .about(NODE);

    pub static NODE_START: Action = Action::new(
        "node-start",
        ("Start cluster services", "Iniciar los servicios del clúster"),
        Privilege::ControlServices,
        &[Fixed("pcs cluster start"), Required(NODE), Fixed("--wait=60")],
        |form| on_node(form, N::Start),
    )
    .about(NODE);

    pub static NODE_STOP: Action = Action::new(
        "node-stop",
        ("Stop cluster services", "Detener los servicios del clúster"),
        Privilege::ControlServices,
        &[Fixed("pcs cluster stop"), Required(NODE)],
        |form| on_node(form, N::Stop),
    )
    .about(NODE);

    pub static NODE_ATTRIBUTE: Action = Action::new(
        "attribute",
        ("Set attribute", "Definir atributo"),
        Privilege::Configure,
        &[Fixed("pcs node attribute"), Required(NODE), Setting(NAME, VALUE)],
        |form| on_node(form, N::SetAttributes(form.pairs(NAME, VALUE))),
    )
    .about(NODE);

    pub static NODE_UTILIZATION: Action = Action::new(
        "utilization",
        ("Set utilization", "Definir utilización"),
        Privilege::Configure,
        &[Fixed("pcs node utilization"), Required(NODE), Setting(NAME, VALUE)],
        |form| on_node(form, N::SetUtilization(form.pairs(NAME, VALUE))),
    )
    .about(NODE);

    pub static SIMULATE_FAILURE: Action =
        Action::simulation("down", ("Simulate failure", "Simular un fallo"), |form| {
            Preview::NodeLoss(form.text(NODE))
        })
        .about(NODE);

    pub static NODE_ADD: Action = Action::new(
        "node-add",
        ("Add node", "Añadir nodo"),
        Privilege::ChangeMembership,
        &[
            Fixed("pcs cluster node add"),
            Required(NAME),
            NamedOptional("addr", ADDRESS),
            Fixed("--start --enable --wait=60"),
        ],
        |form| Operation::Node(form.text(NAME), N::Add { address: form.optional(ADDRESS) }),
    )
    .logs_in_to(NAME)
    .warns_if(unfenced_new_node);

    pub static NODE_REMOVE: Action = Action::new(
        "node-remove",
        ("Remove node", "Quitar nodo"),
        Privilege::ChangeMembership,
        &[Fixed("pcs cluster node remove"), Required(NODE)],
        |form| on_node(form, N::Remove),
    )
    .about(NODE)
    .dangerous()
    .then(Sequel::ShowList)
    .note(
        "Deletes the cluster configuration on that node, and ends its access to the cluster.",
        "Elimina la configuración del clúster en ese nodo y le retira el acceso al clúster.",
    );

    pub static AUTHENTICATE: Action = Action::new(
        "auth",
        ("Authenticate nodes", "Autenticar los nodos"),
        Privilege::AuthenticateHosts,
        &[Fixed("pcs status pcsd"), List(NODES)],
        |form| Operation::Cluster(C::CheckPcsd(form.list(NODES))),
    )
    .logs_in_to(NODES)
    .note(
        "Obtains a new token from each node, as pcs host auth does, and then checks the connection.",
        "Obtiene un token nuevo de cada nodo, como pcs host auth, y comprueba después la conexión.",
    );
}

pub(super) fn on_node(form: &Values<'_>, operation: N) -> Operation {
    Operation::Node(form.text(NODE), operation)
}
