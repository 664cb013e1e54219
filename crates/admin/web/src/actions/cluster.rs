//! The actions on the whole cluster and its configuration.

use operations::{ClusterOperation as C, Operation};
use privileges::Privilege;

use super::Argument::{Fixed, List, Required, Setting};
use super::fields::{NAME, NODES, VALUE};
use super::{Action, Field, Input};

pub const WARNING: &Field = &Field::new("warning", ("Warning", "Aviso"));
pub const CHECKPOINT: &Field = &Field::new("checkpoint", ("Checkpoint", "Checkpoint"));
const PROPERTY_NAME: &Field = &NAME.input(Input::Property);
const PROPERTY_VALUE: &Field = &VALUE.input(Input::PropertyValue);

actions! {
    pub static START_ALL: Action = Action::new(
        "start-all",
        ("Start cluster", "Iniciar el clúster"),
        Privilege::ControlServices,
        &[Fixed("pcs cluster start --all --wait=60")],
        |_| Operation::Cluster(C::Start { all: true, wait: true }),
    );

    pub static STOP_ALL: Action = Action::new(
        "stop-all",
        ("Stop cluster", "Detener el clúster"),
        Privilege::ControlServices,
        &[Fixed("pcs cluster stop --all")],
        |_| Operation::Cluster(C::Stop { all: true, only: None }),
    )
    .note(
        "Stops all resources and the cluster services on all nodes. If you reach this page through a virtual IP, you lose it; \
         log in at a node's own address to start the cluster again.",
        "Detiene todos los recursos y los servicios del clúster en todos los nodos. Si accede a esta página a través de una IP \
         virtual, la perderá; inicie sesión en la dirección propia de un nodo para volver a iniciar el clúster.",
    );

    pub static ENABLE_ALL: Action = Action::new(
        "enable-all",
        ("Enable at boot", "Habilitar en el arranque"),
        Privilege::ControlServices,
        &[Fixed("pcs cluster enable --all")],
        |_| Operation::Cluster(C::Enable { all: true }),
    );

    pub static DISABLE_ALL: Action = Action::new(
        "disable-all",
        ("Disable at boot", "Deshabilitar en el arranque"),
        Privilege::ControlServices,
        &[Fixed("pcs cluster disable --all")],
        |_| Operation::Cluster(C::Disable { all: true }),
    );

    pub static SETUP: Action = Action::new(
        "setup",
        ("Create cluster", "Crear clúster"),
        Privilege::ChangeMembership,
        &[Fixed("pcs cluster setup"), Required(NAME), List(NODES), Fixed("--start --enable --wait=60")],
        |form| Operation::Cluster(C::Setup { name: form.text(NAME), nodes: form.list(NODES) }),
    )
    .logs_in_to(NODES);

    pub static DESTROY: Action = Action::new(
        "destroy",
        ("Destroy cluster", "Destruir el clúster"),
        Privilege::ChangeMembership,
        &[Fixed("pcs cluster destroy --all")],
        |_| Operation::Cluster(C::Destroy { all: true }),
    )
    .dangerous()
    .note(
        "Stops all resources and deletes the configuration on all nodes. This cannot be undone.",
        "Detiene todos los recursos y elimina la configuración en todos los nodos. No se puede deshacer.",
    );

    pub static SET_PROPERTY: Action = Action::new(
        "property",
        ("Set property", "Definir propiedad"),
        Privilege::Configure,
        &[Fixed("pcs property set"), Setting(PROPERTY_NAME, PROPERTY_VALUE)],
        |form| Operation::SetProperties(form.pairs(PROPERTY_NAME, PROPERTY_VALUE)),
    )
    .about(PROPERTY_NAME);

    pub static RESOURCE_DEFAULT: Action = Action::new(
        "default",
        ("Set resource default", "Definir valor para los recursos"),
        Privilege::Configure,
        &[Fixed("pcs resource defaults update"), Setting(NAME, VALUE)],
        |form| Operation::SetResourceDefaults(form.pairs(NAME, VALUE)),
    )
    .about(NAME);

    pub static OP_DEFAULT: Action = Action::new(
        "op-default",
        ("Set operation default", "Definir valor para las operaciones"),
        Privilege::Configure,
        &[Fixed("pcs resource op defaults update"), Setting(NAME, VALUE)],
        |form| Operation::SetOperationDefaults(form.pairs(NAME, VALUE)),
    )
    .about(NAME);

    pub static SILENCE: Action = Action::new(
        "silence",
        ("Silence", "Silenciar"),
        Privilege::Configure,
        &[Fixed("relevo warnings silence"), Required(WARNING)],
        |form| Operation::SilenceWarning(form.text(WARNING)),
    )
    .about(WARNING)
    .note(
        "Hides this warning on all nodes. You can show it again under Settings.",
        "Oculta este aviso en todos los nodos. Puede volver a mostrarlo en Configuración.",
    );

    pub static UNSILENCE: Action = Action::new(
        "unsilence",
        ("Unsilence", "Volver a mostrar"),
        Privilege::Configure,
        &[Fixed("relevo warnings unsilence"), Required(WARNING)],
        |form| Operation::UnsilenceWarning(form.text(WARNING)),
    )
    .about(WARNING);

    /// Reverts the command that follows a checkpoint.
    pub static UNDO: Action = Action::new(
        "undo",
        ("Undo", "Deshacer"),
        Privilege::Restore,
        &[Fixed("relevo undo"), Required(CHECKPOINT)],
        |form| Operation::Undo(form.text(CHECKPOINT)),
    )
    .given(&[CHECKPOINT])
    .replaces_configuration()
    .note(
        "Reverts this command. Later changes stay, as do files such as corosync.conf and the service of a virtual IP.",
        "Revierte esta orden. Los cambios posteriores se mantienen, igual que los archivos como corosync.conf y el servicio de una IP virtual.",
    );

    /// A checkpoint contains ACLs as well as resources.
    pub static RESTORE: Action = Action::new(
        "restore",
        ("Restore checkpoint", "Restaurar checkpoint"),
        Privilege::Restore,
        &[Fixed("pcs config checkpoint restore"), Required(CHECKPOINT)],
        |form| Operation::RestoreCheckpoint(form.text(CHECKPOINT)),
    )
    .about(CHECKPOINT)
    .replaces_configuration()
    .note(
        "Replaces the whole configuration, including node attributes and ACLs. The current one remains available as a checkpoint.",
        "Sustituye toda la configuración, incluidos los atributos de los nodos y las ACL. La actual queda disponible como checkpoint.",
    );
}
