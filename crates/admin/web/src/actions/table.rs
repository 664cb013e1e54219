//! The table of actions.

use super::{Action, Right};

const fn action(
    name: &'static str,
    title: (&'static str, &'static str),
    about: &'static str,
    words: &'static str,
) -> Action {
    Action { name, title, about, right: Right::Write, words, note: ("", ""), logs_in_to: "" }
}

const fn noted(action: Action, english: &'static str, spanish: &'static str) -> Action {
    Action { note: (english, spanish), ..action }
}

const fn needs(right: Right, action: Action) -> Action {
    Action { right, ..action }
}

pub fn find(name: &str) -> Option<&'static Action> {
    ACTIONS.iter().find(|action| action.name == name)
}

pub const ACTIONS: &[Action] = &[
    // Resources.
    action("move", ("Move", "Trasladar"), "resource", "resource move {resource} {node?}"),
    action("ban", ("Keep off a node", "Vetar un nodo"), "resource", "resource ban {resource} {node?}"),
    action(
        "clear",
        ("Forget moves and bans", "Olvidar traslados y vetos"),
        "resource",
        "resource clear {resource}",
    ),
    action("disable", ("Stop", "Parar"), "resource", "resource disable {resource}"),
    action("enable", ("Start", "Arrancar"), "resource", "resource enable {resource}"),
    noted(
        action("restart", ("Restart", "Reiniciar"), "resource", "resource restart {resource}"),
        "It is stopped and started again, with everything that needs it. Its clients wait meanwhile.",
        "Se para y se arranca de nuevo, con todo lo que lo necesita. Sus clientes esperan mientras tanto.",
    ),
    noted(
        action("cleanup", ("Forget failures", "Olvidar fallos"), "resource", "resource cleanup {resource}"),
        "The cluster tries again where it had given up.",
        "El clúster lo intenta de nuevo donde se había rendido.",
    ),
    noted(
        action("refresh", ("Look anew", "Comprobar de nuevo"), "resource", "resource refresh {resource}"),
        "The cluster forgets what it knows of it, and asks the agent on every node.",
        "El clúster olvida lo que sabe de él y pregunta al agente en cada nodo.",
    ),
    noted(
        action(
            "unmanage",
            ("Leave it alone", "Dejar de gestionar"),
            "resource",
            "resource unmanage {resource}",
        ),
        "The cluster does not start, stop or move it any more, whatever happens.",
        "El clúster ya no lo arranca, para ni traslada, pase lo que pase.",
    ),
    action("manage", ("Manage again", "Gestionar de nuevo"), "resource", "resource manage {resource}"),
    action("delete", ("Delete", "Borrar"), "resource", "resource delete {resource}"),
    action("update", ("Settings", "Ajustes"), "resource", "resource update {resource} {o_*}"),
    action(
        "meta",
        ("Meta attributes", "Metaatributos"),
        "resource",
        "resource meta {resource} {name}={value!}",
    ),
    action(
        "demand",
        ("Utilization", "Utilización"),
        "resource",
        "resource utilization {resource} {name}={value!}",
    ),
    action(
        "clone",
        ("Run on every node", "Ejecutar en todos los nodos"),
        "resource",
        "resource clone {resource}",
    ),
    action(
        "promotable",
        ("Run everywhere, one promoted", "Ejecutar en todos, uno promovido"),
        "resource",
        "resource promotable {resource}",
    ),
    action(
        "unclone",
        ("Run on one node only", "Ejecutar en un solo nodo"),
        "resource",
        "resource unclone {resource}",
    ),
    action(
        "group",
        ("Put into a group", "Añadir a un grupo"),
        "resource",
        "resource group add {group} {resource}",
    ),
    action(
        "ungroup",
        ("Take out of its group", "Sacar de su grupo"),
        "resource",
        "resource group remove {group} {resource}",
    ),
    action(
        "create",
        ("New resource", "Recurso nuevo"),
        "agent",
        "resource create {id} {agent} {o_*} group+{group?}",
    ),
    // Nodes.
    action("standby", ("Standby", "Poner en espera"), "node", "node standby {node}"),
    action("unstandby", ("End standby", "Terminar la espera"), "node", "node unstandby {node}"),
    noted(
        action("maintenance", ("Maintenance", "Mantenimiento"), "node", "node maintenance {node}"),
        "What runs there goes on running, and nobody watches it.",
        "Lo que funciona allí sigue funcionando, y nadie lo vigila.",
    ),
    action(
        "unmaintenance",
        ("End maintenance", "Terminar el mantenimiento"),
        "node",
        "node unmaintenance {node}",
    ),
    action(
        "node-start",
        ("Start the cluster here", "Arrancar el clúster aquí"),
        "node",
        "cluster start {node} --wait=60",
    ),
    action("node-stop", ("Stop the cluster here", "Parar el clúster aquí"), "node", "cluster stop {node}"),
    action(
        "attribute",
        ("Set an attribute", "Fijar un atributo"),
        "node",
        "node attribute {node} {name}={value!}",
    ),
    action(
        "utilization",
        ("Set a capacity", "Fijar una capacidad"),
        "node",
        "node utilization {node} {name}={value!}",
    ),
    needs(Right::Read, action("down", ("What if it fails?", "¿Y si falla?"), "node", "")),
    noted(
        action("fence", ("Fence it", "Aislarlo"), "node", "stonith fence {node}"),
        "Its power is cut, or whatever its fence device does.",
        "Se le corta la corriente, o lo que haga su dispositivo de aislamiento.",
    ),
    noted(
        action(
            "confirm",
            ("It is off: go on without it", "Está apagado: seguir sin él"),
            "node",
            "stonith confirm {node} --force",
        ),
        "Only when you have seen that this node is powered off. If it still runs, its services run twice, and data is destroyed.",
        "Solo si ha visto que este nodo está apagado. Si aún funciona, sus servicios funcionarán dos veces y se destruirán datos.",
    ),
    Action {
        logs_in_to: "name",
        ..needs(
            Right::Full,
            action(
                "node-add",
                ("Add a node", "Añadir un nodo"),
                "",
                "cluster node add {name} addr={address?} --start --enable --wait=60",
            ),
        )
    },
    noted(
        needs(
            Right::Full,
            action(
                "node-remove",
                ("Remove the node", "Quitar el nodo"),
                "node",
                "cluster node remove {node}",
            ),
        ),
        "The cluster's configuration is deleted on that node.",
        "La configuración del clúster se borra en ese nodo.",
    ),
    Action {
        logs_in_to: "nodes",
        ..noted(
            needs(
                Right::Full,
                action(
                    "auth",
                    ("Log in to the nodes anew", "Autenticar los nodos de nuevo"),
                    "",
                    "status pcsd {nodes...}",
                ),
            ),
            "For nodes that no longer accept this one. It logs in to each, as pcs host auth does, and then tries it.",
            "Para nodos que ya no aceptan a este. Entra en cada uno, como hace pcs host auth, y luego lo prueba.",
        )
    },
    // The cluster.
    action("start-all", ("Start the cluster", "Arrancar el clúster"), "", "cluster start --all --wait=60"),
    noted(
        action("stop-all", ("Stop the cluster", "Parar el clúster"), "", "cluster stop --all"),
        "All services stop, on all nodes.",
        "Se paran todos los servicios, en todos los nodos.",
    ),
    action(
        "enable-all",
        ("Start it with the machines", "Arrancarlo con las máquinas"),
        "",
        "cluster enable --all",
    ),
    action(
        "disable-all",
        ("Do not start it with the machines", "No arrancarlo con las máquinas"),
        "",
        "cluster disable --all",
    ),
    Action {
        logs_in_to: "nodes",
        ..needs(
            Right::Full,
            action(
                "setup",
                ("Make a cluster", "Crear un clúster"),
                "",
                "cluster setup {name} {nodes...} --start --enable --wait=60",
            ),
        )
    },
    noted(
        needs(
            Right::Full,
            action("destroy", ("Destroy the cluster", "Destruir el clúster"), "", "cluster destroy --all"),
        ),
        "All services stop, and the configuration is deleted on all nodes. Nothing brings it back.",
        "Se paran todos los servicios y se borra la configuración en todos los nodos. No hay vuelta atrás.",
    ),
    action("property", ("Set a property", "Fijar una propiedad"), "name", "property set {name}={value!}"),
    action(
        "default",
        ("Set a default of resources", "Fijar un valor predeterminado de recursos"),
        "name",
        "resource defaults update {name}={value!}",
    ),
    action(
        "op-default",
        ("Set a default of operations", "Fijar un valor predeterminado de operaciones"),
        "name",
        "resource op defaults update {name}={value!}",
    ),
    // Constraints.
    action(
        "prefer",
        ("Prefer a node", "Preferir un nodo"),
        "resource",
        "constraint location {resource} prefers {node}={score}",
    ),
    action(
        "avoid",
        ("Avoid a node", "Evitar un nodo"),
        "resource",
        "constraint location {resource} avoids {node}={score}",
    ),
    action(
        "together",
        ("Run beside another one", "Ejecutar junto a otro"),
        "resource",
        "constraint colocation add {resource} with {other} score={score}",
    ),
    action(
        "after",
        ("Start after another one", "Arrancar después de otro"),
        "resource",
        "constraint order {other} then {resource}",
    ),
    action(
        "ticket",
        ("Depend on a ticket", "Depender de un tique"),
        "resource",
        "constraint ticket add {ticket} {resource}",
    ),
    action(
        "together-set",
        ("Keep several together", "Mantener varios juntos"),
        "",
        "constraint colocation set {resources...} setoptions score={score}",
    ),
    action(
        "order-set",
        ("Start several in a row", "Arrancar varios en orden"),
        "",
        "constraint order set {resources...}",
    ),
    action(
        "ticket-set",
        ("Several depend on a ticket", "Varios dependen de un tique"),
        "",
        "constraint ticket set {resources...} setoptions ticket={ticket}",
    ),
    action(
        "location-rule",
        ("A rule for where it runs", "Una regla para dónde funciona"),
        "resource",
        "constraint location {resource} rule score={score} {rule}",
    ),
    action(
        "rule-delete",
        ("Delete the rule", "Borrar la regla"),
        "constraint",
        "constraint delete {constraint}",
    ),
    // Fencing.
    action(
        "device-create",
        ("New fence device", "Dispositivo de aislamiento nuevo"),
        "agent",
        "stonith create {id} {agent} {o_*}",
    ),
    action("device-update", ("Settings", "Ajustes"), "resource", "stonith update {resource} {o_*}"),
    action("device-delete", ("Delete", "Borrar"), "resource", "stonith delete {resource}"),
    action(
        "level-add",
        ("Add a level", "Añadir un nivel"),
        "",
        "stonith level add {level} {node} {devices...}",
    ),
    action(
        "level-remove",
        ("Remove the level", "Quitar el nivel"),
        "node",
        "stonith level remove {level} target {node}",
    ),
    noted(
        action(
            "sbd-enable",
            ("Set up SBD", "Configurar SBD"),
            "",
            "stonith sbd enable watchdog={watchdog?} device={disk?} SBD_WATCHDOG_TIMEOUT={seconds?}",
        ),
        "It holds from the next start of the cluster on. Without a shared disk the cluster has to be stopped for the change.",
        "Vale desde el próximo arranque del clúster. Sin disco compartido hay que parar el clúster para el cambio.",
    ),
    noted(
        action("sbd-disable", ("Switch SBD off", "Apagar SBD"), "", "stonith sbd disable"),
        "It holds from the next start of the cluster on.",
        "Vale desde el próximo arranque del clúster.",
    ),
    // ACLs.
    needs(
        Right::Grant,
        action(
            "role-create",
            ("New role", "Rol nuevo"),
            "",
            "acl role create {id} description={description?} {permission} xpath {xpath}",
        ),
    ),
    needs(
        Right::Grant,
        action("role-delete", ("Delete the role", "Borrar el rol"), "role", "acl role delete {role}"),
    ),
    needs(
        Right::Grant,
        action(
            "permission-add",
            ("Add a permission", "Añadir un permiso"),
            "role",
            "acl permission add {role} {permission} xpath {xpath}",
        ),
    ),
    needs(
        Right::Grant,
        action(
            "permission-delete",
            ("Remove the permission", "Quitar el permiso"),
            "permission-id",
            "acl permission delete {permission-id}",
        ),
    ),
    needs(
        Right::Grant,
        action(
            "user-create",
            ("Give it to a new user", "Darlo a un usuario nuevo"),
            "role",
            "acl user create {user} {role}",
        ),
    ),
    needs(
        Right::Grant,
        action(
            "user-remove",
            ("Take it from the user", "Quitarlo al usuario"),
            "role",
            "acl role unassign {role} from user {user}",
        ),
    ),
    needs(
        Right::Grant,
        action(
            "group-create",
            ("Give it to a new group", "Darlo a un grupo nuevo"),
            "role",
            "acl group create {name} {role}",
        ),
    ),
    needs(
        Right::Grant,
        action(
            "group-remove",
            ("Take it from the group", "Quitarlo al grupo"),
            "role",
            "acl role unassign {role} from group {name}",
        ),
    ),
    needs(
        Right::Grant,
        action(
            "assign",
            ("Give it to a known user or group", "Darlo a un usuario o grupo conocido"),
            "role",
            "acl role assign {role} to {name}",
        ),
    ),
    needs(
        Right::Grant,
        action("acl-enable", ("Apply the access rules", "Aplicar las reglas de acceso"), "", "acl enable"),
    ),
    needs(
        Right::Grant,
        action(
            "acl-disable",
            ("Ignore the access rules", "No aplicar las reglas de acceso"),
            "",
            "acl disable",
        ),
    ),
];
