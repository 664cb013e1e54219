//! The table of actions.

use super::Action;

const fn action(
    name: &'static str,
    title: (&'static str, &'static str),
    about: &'static str,
    words: &'static str,
) -> Action {
    Action { name, title, about, words, note: ("", ""), logs_in_to: "", given: &[], presets: &[] }
}

const fn noted(action: Action, english: &'static str, spanish: &'static str) -> Action {
    Action { note: (english, spanish), ..action }
}

/// A location constraint begins as a preference, because a mandatory one can override stickiness or prevent a failover.
const fn preference(action: Action) -> Action {
    Action { presets: &[("score", "100")], ..action }
}

pub fn find(name: &str) -> Option<&'static Action> {
    ACTIONS.iter().find(|action| action.name == name)
}

pub const ACTIONS: &[Action] = &[
    // Resources.
    action("move", ("Move", "Mover"), "resource", "resource move {resource} {node?}"),
    noted(
        action(
            "move-keep",
            ("Move and keep there", "Mover y mantener allí"),
            "resource",
            "resource move-with-constraint {resource} {node?}",
        ),
        "Adds a location constraint that stays until you clear it. If you choose no node, the constraint bans the resource from its current node, even if all others fail.",
        "Añade una restricción de ubicación que permanece hasta que la quite. Si no elige un nodo, la restricción excluye el recurso de su nodo actual, aunque fallen todos los demás.",
    ),
    action("ban", ("Ban", "Excluir de un nodo (ban)"), "resource", "resource ban {resource} {node?}"),
    action(
        "clear",
        ("Clear moves and bans", "Quitar move y ban (clear)"),
        "resource",
        "resource clear {resource}",
    ),
    action("disable", ("Disable", "Deshabilitar"), "resource", "resource disable {resource}"),
    action("enable", ("Enable", "Habilitar"), "resource", "resource enable {resource}"),
    noted(
        action("restart", ("Restart", "Reiniciar"), "resource", "resource restart {resource}"),
        "Stops and starts the resource and all resources that depend on it. Their service is interrupted.",
        "Detiene e inicia el recurso y todos los que dependen de él. Su servicio se interrumpe.",
    ),
    noted(
        action(
            "cleanup",
            ("Clean up", "Limpiar fallos (cleanup)"),
            "resource",
            "resource cleanup {resource}",
        ),
        "Clears the resource's failures and fail counts, so that the cluster tries to run it again.",
        "Borra los fallos y los contadores de fallos del recurso, para que el clúster vuelva a intentar ejecutarlo.",
    ),
    noted(
        action(
            "refresh",
            ("Refresh", "Volver a sondear (refresh)"),
            "resource",
            "resource refresh {resource}",
        ),
        "Deletes the resource's operation history and probes its state on every node.",
        "Borra el historial de operaciones del recurso y sondea su estado en todos los nodos.",
    ),
    noted(
        action("unmanage", ("Unmanage", "Dejar de gestionar"), "resource", "resource unmanage {resource}"),
        "The cluster no longer starts, stops or recovers the resource.",
        "El clúster deja de iniciar, detener y recuperar el recurso.",
    ),
    action("manage", ("Manage", "Gestionar"), "resource", "resource manage {resource}"),
    action(
        "vip-update",
        ("Edit the virtual IP", "Editar la IP virtual"),
        "resource",
        "relevo vip add {ip} --id={resource} --service={service?} --check={check?} --gateway={gateway?} --prefer={prefer?}",
    ),
    action("vip-move", ("Move", "Mover"), "resource", "relevo vip move {resource} {node?}"),
    noted(
        action("vip-remove", ("Delete", "Eliminar"), "resource", "relevo vip remove {resource}"),
        "Removes the virtual IP with its checks and constraints. Its service keeps running.",
        "Elimina la IP virtual con sus comprobaciones y restricciones. Su servicio sigue en ejecución.",
    ),
    action("delete", ("Delete", "Eliminar"), "resource", "resource delete {resource}"),
    action(
        "update",
        ("Edit parameters", "Editar parámetros"),
        "resource",
        "resource update {resource} {o_*}",
    ),
    action(
        "meta",
        ("Set meta attribute", "Definir metaatributo"),
        "resource",
        "resource meta {resource} {name}={value!}",
    ),
    action(
        "demand",
        ("Set utilization", "Definir utilización"),
        "resource",
        "resource utilization {resource} {name}={value!}",
    ),
    action("clone", ("Clone", "Clonar"), "resource", "resource clone {resource}"),
    action(
        "promotable",
        ("Make promotable", "Convertir en clon promocionable"),
        "resource",
        "resource promotable {resource}",
    ),
    action("unclone", ("Unclone", "Deshacer el clon"), "resource", "resource unclone {resource}"),
    action(
        "group",
        ("Add to group", "Añadir a un grupo"),
        "resource",
        "resource group add {group} {resource} --before={before?}",
    ),
    action(
        "ungroup",
        ("Remove from group", "Quitar del grupo"),
        "resource",
        "resource group remove {group} {resource}",
    ),
    action(
        "create",
        ("Create resource", "Crear recurso"),
        "agent",
        "resource create {id} {agent} {o_*} op+monitor+interval={interval?}+timeout={timeout?} --group={group?} --before={before?}",
    ),
    Action {
        given: &["group", "before"],
        ..action(
            "member-up",
            ("Move up", "Subir"),
            "resource",
            "resource group add {group} {resource} --before={before}",
        )
    },
    Action {
        given: &["group", "after"],
        ..action(
            "member-down",
            ("Move down", "Bajar"),
            "resource",
            "resource group add {group} {resource} --after={after}",
        )
    },
    action(
        "op-add",
        ("Add operation", "Añadir operación"),
        "resource",
        "resource op add {resource} {task} {o_*}",
    ),
    action(
        "op-update",
        ("Edit operation", "Editar operación"),
        "operation",
        "resource op update {operation} {o_*}",
    ),
    action(
        "op-delete",
        ("Delete operation", "Eliminar operación"),
        "operation",
        "resource op delete {operation}",
    ),
    action("enable-many", ("Enable", "Habilitar"), "selected", "resource enable {selected...}"),
    action("disable-many", ("Disable", "Deshabilitar"), "selected", "resource disable {selected...}"),
    action("manage-many", ("Manage", "Gestionar"), "selected", "resource manage {selected...}"),
    action(
        "unmanage-many",
        ("Unmanage", "Dejar de gestionar"),
        "selected",
        "resource unmanage {selected...}",
    ),
    noted(
        action(
            "vip",
            ("Add a virtual IP", "Añadir una IP virtual"),
            "",
            "relevo vip add {ip} --service={service?} --check={check?} --gateway={gateway?} --prefer={prefer?} --yes",
        ),
        "The address runs on one healthy node, and moves to another when that node, its network link or the service fails.",
        "La dirección está en un nodo sano y pasa a otro cuando falla ese nodo, su enlace de red o el servicio.",
    ),
    Action {
        logs_in_to: "hosts",
        ..noted(
            action(
                "vip-setup",
                ("Create a cluster with a virtual IP", "Crear un clúster con una IP virtual"),
                "",
                "relevo vip add {ip} --nodes={hosts} --check={check?} --yes",
            ),
            "The cluster has no fencing, so nodes that lose contact can both hold the address. Configure fencing before you add a database or shared storage.",
            "El clúster no tiene fencing, así que dos nodos que pierden el contacto pueden tener ambos la dirección. Configure el fencing antes de añadir una base de datos o almacenamiento compartido.",
        )
    },
    // Nodes.
    action("standby", ("Standby", "Poner en standby"), "node", "relevo drain {node}"),
    action(
        "standby-anyway",
        ("Standby without checks", "Poner en standby sin comprobar"),
        "node",
        "node standby {node}",
    ),
    action("unstandby", ("Unstandby", "Quitar de standby"), "node", "relevo drain {node} --undo"),
    action(
        "unstandby-anyway",
        ("Unstandby without checks", "Quitar de standby sin comprobar"),
        "node",
        "node unstandby {node}",
    ),
    noted(
        action("maintenance", ("Maintenance", "Poner en mantenimiento"), "node", "node maintenance {node}"),
        "The node's resources keep running, but are neither monitored nor recovered.",
        "Los recursos del nodo siguen en ejecución, pero no se monitorizan ni se recuperan.",
    ),
    action(
        "unmaintenance",
        ("End maintenance", "Quitar de mantenimiento"),
        "node",
        "node unmaintenance {node}",
    ),
    action(
        "node-start",
        ("Start cluster services", "Iniciar los servicios del clúster"),
        "node",
        "cluster start {node} --wait=60",
    ),
    action(
        "node-stop",
        ("Stop cluster services", "Detener los servicios del clúster"),
        "node",
        "cluster stop {node}",
    ),
    action(
        "attribute",
        ("Set attribute", "Definir atributo"),
        "node",
        "node attribute {node} {name}={value!}",
    ),
    action(
        "utilization",
        ("Set utilization", "Definir utilización"),
        "node",
        "node utilization {node} {name}={value!}",
    ),
    action("down", ("Simulate failure", "Simular un fallo"), "node", ""),
    noted(
        action("fence", ("Fence", "Hacer fencing"), "node", "stonith fence {node}"),
        "The node's fence device reboots or isolates it, without a clean shutdown.",
        "El dispositivo de fencing reinicia o aísla el nodo, sin un apagado ordenado.",
    ),
    noted(
        action(
            "fence-test",
            ("Test fencing", "Probar fencing"),
            "node",
            "relevo protect --test={node} --yes",
        ),
        "Fences the node without a clean shutdown, and reports how long each phase of the recovery takes.",
        "Hace fencing del nodo sin un apagado ordenado e informa de la duración de cada fase de la recuperación.",
    ),
    noted(
        action("confirm", ("Confirm fencing", "Confirmar fencing"), "node", "stonith confirm {node} --force"),
        "Confirm only after you have verified that the node is powered off. If it is still running, its resources will run on two nodes, which can destroy data.",
        "Confirme solo después de comprobar que el nodo está apagado. Si sigue encendido, sus recursos se ejecutarán en dos nodos, lo que puede destruir datos.",
    ),
    Action {
        logs_in_to: "name",
        ..action(
            "node-add",
            ("Add node", "Añadir nodo"),
            "",
            "cluster node add {name} addr={address?} --start --enable --wait=60",
        )
    },
    noted(
        action("node-remove", ("Remove node", "Quitar nodo"), "node", "cluster node remove {node}"),
        "Deletes the cluster configuration on that node.",
        "Elimina la configuración del clúster en ese nodo.",
    ),
    Action {
        logs_in_to: "nodes",
        ..noted(
            action("auth", ("Authenticate nodes", "Autenticar los nodos"), "", "status pcsd {nodes...}"),
            "Obtains a new token from each node, as pcs host auth does, and then checks the connection.",
            "Obtiene un token nuevo de cada nodo, como pcs host auth, y comprueba después la conexión.",
        )
    },
    // The cluster.
    action("start-all", ("Start cluster", "Iniciar el clúster"), "", "cluster start --all --wait=60"),
    noted(
        action("stop-all", ("Stop cluster", "Detener el clúster"), "", "cluster stop --all"),
        "Stops all resources and the cluster services on all nodes.",
        "Detiene todos los recursos y los servicios del clúster en todos los nodos.",
    ),
    action("enable-all", ("Enable at boot", "Habilitar en el arranque"), "", "cluster enable --all"),
    action("disable-all", ("Disable at boot", "Deshabilitar en el arranque"), "", "cluster disable --all"),
    Action {
        logs_in_to: "nodes",
        ..action(
            "setup",
            ("Create cluster", "Crear clúster"),
            "",
            "cluster setup {name} {nodes...} --start --enable --wait=60",
        )
    },
    noted(
        action("destroy", ("Destroy cluster", "Destruir el clúster"), "", "cluster destroy --all"),
        "Stops all resources and deletes the configuration on all nodes. This cannot be undone.",
        "Detiene todos los recursos y elimina la configuración en todos los nodos. No se puede deshacer.",
    ),
    action("property", ("Set property", "Definir propiedad"), "name", "property set {name}={value!}"),
    action(
        "default",
        ("Set resource default", "Definir valor para los recursos"),
        "name",
        "resource defaults update {name}={value!}",
    ),
    action(
        "op-default",
        ("Set operation default", "Definir valor para las operaciones"),
        "name",
        "resource op defaults update {name}={value!}",
    ),
    noted(
        action("silence", ("Silence", "Silenciar"), "warning", "relevo warnings silence {warning}"),
        "Hides this warning on all nodes. You can show it again under Settings.",
        "Oculta este aviso en todos los nodos. Puede volver a mostrarlo en Configuración.",
    ),
    action("unsilence", ("Unsilence", "Volver a mostrar"), "warning", "relevo warnings unsilence {warning}"),
    // A checkpoint contains ACLs as well as resources.
    noted(
        action(
            "restore",
            ("Restore checkpoint", "Restaurar checkpoint"),
            "checkpoint",
            "config checkpoint restore {checkpoint}",
        ),
        "Replaces the whole configuration, including nodes and ACLs. The current one remains available as a checkpoint.",
        "Sustituye toda la configuración, incluidos los nodos y las ACL. La actual queda disponible como checkpoint.",
    ),
    // Notifications.
    Action {
        presets: &[("id", "notify-mail")],
        ..action(
            "notify-mail",
            ("Notify by mail", "Notificar por correo"),
            "",
            "relevo notify add mail {recipient} --from={sender?} --server={server?} --user={login?} --password={secret?} --id={id} --critical-only{critical#} --no-test{untested#}",
        )
    },
    Action {
        presets: &[("id", "notify-chat")],
        ..action(
            "notify-chat",
            ("Notify a chat", "Notificar a un chat"),
            "",
            "relevo notify add chat {url} --proxy={proxy?} --id={id} --critical-only{critical#} --no-test{untested#}",
        )
    },
    Action {
        presets: &[("id", "notify-webhook")],
        ..action(
            "notify-webhook",
            ("Call a webhook", "Llamar a un webhook"),
            "",
            "relevo notify add webhook {url} --template={template?} --header={header?} --proxy={proxy?} --id={id} --critical-only{critical#} --no-test{untested#}",
        )
    },
    Action {
        presets: &[("id", "notify-script")],
        ..action(
            "notify-script",
            ("Run a script", "Ejecutar un script"),
            "",
            "relevo notify add script {script} --id={id} --critical-only{critical#} --no-test{untested#}",
        )
    },
    action(
        "notify-test",
        ("Send test message", "Enviar mensaje de prueba"),
        "target",
        "relevo notify test {target}",
    ),
    action("notify-remove", ("Remove", "Quitar"), "target", "relevo notify remove {target}"),
    // Constraints.
    preference(action(
        "prefer",
        ("Location: prefer a node", "Ubicación: preferir un nodo"),
        "resource",
        "constraint location {resource} prefers {node}={score}",
    )),
    preference(action(
        "avoid",
        ("Location: avoid a node", "Ubicación: evitar un nodo"),
        "resource",
        "constraint location {resource} avoids {node}={score}",
    )),
    action(
        "together",
        ("Colocation: run with a resource", "Colocación: ejecutar junto a un recurso"),
        "resource",
        "constraint colocation add {resource} with {other} score={score}",
    ),
    action(
        "after",
        ("Order: start after a resource", "Orden: iniciar después de un recurso"),
        "resource",
        "constraint order {other} then {resource}",
    ),
    action(
        "ticket",
        ("Ticket: depend on a ticket", "Ticket: depender de un ticket"),
        "resource",
        "constraint ticket add {ticket} {resource}",
    ),
    action(
        "together-set",
        ("Colocation set", "Conjunto de colocación"),
        "",
        "constraint colocation set {resources...} setoptions score={score}",
    ),
    action("order-set", ("Order set", "Conjunto de orden"), "", "constraint order set {resources...}"),
    action(
        "ticket-set",
        ("Ticket set", "Conjunto de ticket"),
        "",
        "constraint ticket set {resources...} setoptions ticket={ticket}",
    ),
    preference(action(
        "location-rule",
        ("Location: rule", "Ubicación: regla"),
        "resource",
        "constraint location {resource} rule score={score} {rule}",
    )),
    action(
        "rule-delete",
        ("Delete constraint", "Eliminar restricción"),
        "constraint",
        "constraint delete {constraint}",
    ),
    action(
        "constraint-update",
        ("Edit constraint", "Editar restricción"),
        "constraint",
        "constraint update {constraint} {o_*}",
    ),
    // Fencing.
    action(
        "device-create",
        ("Create fence device", "Crear dispositivo de fencing"),
        "agent",
        "stonith create {id} {agent} {o_*}",
    ),
    action(
        "device-update",
        ("Edit parameters", "Editar parámetros"),
        "resource",
        "stonith update {resource} {o_*}",
    ),
    noted(
        action(
            "device-test",
            ("Test connection", "Probar la conexión"),
            "resource",
            "stonith_admin --query={resource}",
        ),
        "Asks the device for its status from this node. No node is fenced; for that, use \"Test fencing\" on the page of a node.",
        "Consulta el estado del dispositivo desde este nodo. No hace fencing de ningún nodo; para eso, use «Probar fencing» en la página de un nodo.",
    ),
    action("device-delete", ("Delete", "Eliminar"), "resource", "stonith delete {resource}"),
    action(
        "level-add",
        ("Add fencing level", "Añadir nivel de fencing"),
        "",
        "stonith level add {level} {node} {devices...}",
    ),
    action(
        "level-remove",
        ("Remove level", "Quitar nivel"),
        "node",
        "stonith level remove {level} target {node}",
    ),
    noted(
        action(
            "sbd-enable",
            ("Enable SBD", "Habilitar SBD"),
            "",
            "stonith sbd enable watchdog={watchdog?} device={disk?} SBD_WATCHDOG_TIMEOUT={seconds?}",
        ),
        "Takes effect when the cluster is next started. Without a shared disk, the cluster must be stopped first.",
        "Surte efecto la próxima vez que se inicie el clúster. Sin disco compartido, hay que detener antes el clúster.",
    ),
    noted(
        action("sbd-disable", ("Disable SBD", "Deshabilitar SBD"), "", "stonith sbd disable"),
        "Takes effect when the cluster is next started.",
        "Surte efecto la próxima vez que se inicie el clúster.",
    ),
    noted(
        action(
            "protect",
            ("Set up fencing", "Configurar fencing"),
            "",
            "relevo protect --witness={witness?} --disk={disk?} --yes",
        ),
        "Inspects all nodes and recommends a kind of fencing. Two nodes need a shared disk, or a witness host that pcs is authenticated to. A blank disk is formatted.",
        "Inspecciona todos los nodos y recomienda un tipo de fencing. Dos nodos necesitan un disco compartido o un host testigo en el que pcs esté autenticado. Un disco vacío se formatea.",
    ),
    // ACLs.
    action(
        "role-create",
        ("Create role", "Crear rol"),
        "",
        "acl role create {id} description={description?} {permission} xpath {xpath}",
    ),
    action("role-delete", ("Delete role", "Eliminar rol"), "role", "acl role delete {role}"),
    action(
        "permission-add",
        ("Add permission", "Añadir permiso"),
        "role",
        "acl permission add {role} {permission} xpath {xpath}",
    ),
    action(
        "permission-delete",
        ("Remove permission", "Quitar permiso"),
        "permission-id",
        "acl permission delete {permission-id}",
    ),
    action("user-create", ("Create user", "Crear usuario"), "role", "acl user create {user} {role}"),
    action("user-remove", ("Unassign", "Desasignar"), "role", "acl role unassign {role} from user {user}"),
    action("group-create", ("Create group", "Crear grupo"), "role", "acl group create {name} {role}"),
    action("group-remove", ("Unassign", "Desasignar"), "role", "acl role unassign {role} from group {name}"),
    action(
        "assign",
        ("Assign to user or group", "Asignar a un usuario o grupo"),
        "role",
        "acl role assign {role} to {name}",
    ),
    action("acl-enable", ("Enable ACLs", "Habilitar las ACL"), "", "acl enable"),
    action("acl-disable", ("Disable ACLs", "Deshabilitar las ACL"), "", "acl disable"),
];
