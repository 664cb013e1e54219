//! The actions on a virtual IP, which treat its resources as one service.

use std::net::IpAddr;

use cib_model::vip::VirtualIp;
use operations::{ClusterOperation as C, Operation};
use privileges::Privilege;
use snapshot::NodeKind;
use vip::Request;

use super::Argument::{Fixed, Named, NamedOptional, Optional, Required};
use super::fencing::unfenced_new_node;
use super::fields::{NODE, RESOURCE};
use super::resources::unfit_targets;
use super::{Action, Field, Input, Sequel, Values};
use crate::Language;
use crate::language::say;

pub const HOSTS: &Field = &Field::new("hosts", ("Hosts", "Equipos")).hint(
    "Their names or addresses, separated by spaces. Include this host.",
    "Sus nombres o direcciones, separados por espacios. Incluya este equipo.",
);
const HOST: &Field = &Field::new("host", ("Name or address of the host", "Nombre o dirección del equipo"));
const REMOVED_NODE: &Field = &Field::new(
    "remove-node",
    ("To confirm, type the name of the node", "Para confirmar, escriba el nombre del nodo"),
)
.typed();
const IP: &Field = &Field::new("ip", ("Address", "Dirección")).hint(
    "An unused address in the network of the nodes, such as 192.0.2.10/24.",
    "Una dirección libre de la red de los nodos, como 192.0.2.10/24.",
);
const SERVICE: &Field = &Field::new("service", ("Service (optional)", "Servicio (opcional)")).hint(
    "A systemd unit that is installed on every node, such as haproxy.",
    "Una unidad de systemd instalada en todos los nodos, como haproxy.",
);
pub(crate) const CHECK: &Field = &Field::new("check", ("Health check (optional)", "Comprobación de salud (opcional)"))
    .hint(
        "http://localhost/health, tcp://localhost:443 or the path of a script. It is tried on every node first.",
        "http://localhost/health, tcp://localhost:443 o la ruta de un script. Se prueba antes en todos los nodos.",
    ).typed();
const GATEWAY: &Field = &Field::new(
    "gateway",
    ("Gateway that the node must reach (optional)", "Puerta de enlace que el nodo debe alcanzar (opcional)"),
);
pub(crate) const PREFERRED_NODE: &Field =
    &Field::new("prefer", ("Preferred node", "Nodo preferido")).input(Input::Node);

actions! {
    pub static VIP_UPDATE: Action = Action::new(
        "vip-update",
        ("Edit the virtual IP", "Editar la IP virtual"),
        Privilege::ChangeMembership,
        &[
            Fixed("relevo vip add"),
            Required(IP),
            Named("--id", RESOURCE),
            NamedOptional("--service", SERVICE),
            NamedOptional("--check", CHECK),
            NamedOptional("--gateway", GATEWAY),
            NamedOptional("--prefer", PREFERRED_NODE),
        ],
        |form| add(edited(form)),
    )
    .about(RESOURCE)
    .opened_with(present_values)
    .shown_as(|form| edited(form).shown_command());

    pub static VIP_MOVE: Action = Action::new(
        "vip-move",
        ("Move", "Mover"),
        Privilege::Configure,
        &[Fixed("relevo vip move"), Required(RESOURCE), Optional(NODE)],
        |form| Operation::MoveVirtualIp { id: form.text(RESOURCE), node: form.optional(NODE) },
    )
    .about(RESOURCE)
    .refused_if(|form, l| in_maintenance(form, l).or_else(|| unfit_targets(form, l)));

    pub static VIP_REMOVE: Action = Action::new(
        "vip-remove",
        ("Delete", "Eliminar"),
        Privilege::Configure,
        &[Fixed("relevo vip remove"), Required(RESOURCE)],
        |form| Operation::RemoveVirtualIp(id_of(form)),
    )
    .shown_as(|form| format!("relevo vip remove {}", base::shell::word(&id_of(form))))
    .about(RESOURCE)
    .dangerous()
    .then(Sequel::ShowList)
    .note(
        "Removes the virtual IP with its checks and constraints. Its service keeps running.",
        "Elimina la IP virtual con sus comprobaciones y restricciones. Su servicio sigue en ejecución.",
    );

    pub static VIP_ADD: Action = Action::new(
        "vip",
        ("Add a virtual IP", "Añadir una IP virtual"),
        Privilege::ChangeMembership,
        &[
            Fixed("relevo vip add"),
            Required(IP),
            NamedOptional("--service", SERVICE),
            NamedOptional("--check", CHECK),
            NamedOptional("--gateway", GATEWAY),
            NamedOptional("--prefer", PREFERRED_NODE),
            Fixed("--yes"),
        ],
        |form| add(with_fields(form, Request::default())),
    )
    .refused_if(existing_address)
    .note(
        "The address runs on one healthy node, and moves to another when that node, its network link or the service fails.",
        "La dirección está en un nodo sano y pasa a otro cuando falla ese nodo, su enlace de red o el servicio.",
    );

    pub static VIP_SETUP: Action = Action::new(
        "vip-setup",
        ("Create a cluster with a virtual IP", "Crear un clúster con una IP virtual"),
        Privilege::ChangeMembership,
        &[
            Fixed("relevo vip add"),
            Required(IP),
            Named("--nodes", HOSTS),
            NamedOptional("--check", CHECK),
            Fixed("--yes"),
        ],
        |form| add(new_cluster(form)),
    )
    .logs_in_to(HOSTS)
    .shown_as(|form| new_cluster(form).shown_command())
    .note(
        "The cluster has no fencing, so nodes that lose contact can both hold the address. Configure fencing before you add a database or shared storage.",
        "El clúster no tiene fencing, así que dos nodos que pierden el contacto pueden tener ambos la dirección. Configure el fencing antes de añadir una base de datos o almacenamiento compartido.",
    );

    pub static VIP_NODE_ADD: Action = Action::new(
        "vip-node-add",
        ("Add a node", "Añadir un nodo"),
        Privilege::ChangeMembership,
        &[Fixed("relevo vip add"), Named("--id", RESOURCE), Named("--nodes", HOST)],
        |form| add(with_new_node(form)),
    )
    .about(RESOURCE)
    .logs_in_to(HOST)
    .warns_if(unfenced_new_node)
    .shown_as(|form| with_new_node(form).shown_command())
    .note(
        "Tries the checks on the host, and makes it a node of the cluster. A node that has been reinstalled is readmitted, and an outdated configuration of this cluster on it is erased. Stopped nodes are started.",
        "Prueba las comprobaciones en el equipo y lo convierte en nodo del clúster. Un nodo reinstalado se readmite, y se borra la configuración obsoleta de este clúster que tenga. Los nodos detenidos se inician.",
    );

    pub static VIP_NODE_REMOVE: Action = Action::new(
        "vip-node-remove",
        ("Remove node", "Quitar nodo"),
        Privilege::ChangeMembership,
        &[Fixed("relevo vip add"), Named("--id", RESOURCE), Named("--remove-node", REMOVED_NODE)],
        |form| add(without_node(form)),
    )
    .about(NODE)
    .given(&[RESOURCE])
    .dangerous()
    .shown_as(|form| Request { removed_nodes: vec![form.text(NODE)], ..without_node(form) }.shown_command())
    .refused_if(other_name)
    .note(
        "Removes the node from the whole cluster, and erases its cluster configuration. This is refused if a service would be left without a node.",
        "Quita el nodo de todo el clúster y borra su configuración del clúster. Se rechaza si un servicio se quedaría sin nodo.",
    );

    pub static VIP_REPAIR: Action = Action::new(
        "vip-repair",
        ("Repair", "Reparar"),
        Privilege::ChangeMembership,
        &[Fixed("relevo vip add"), Named("--id", RESOURCE)],
        |form| add(with_members(form)),
    )
    .about(RESOURCE)
    .shown_as(|form| with_members(form).shown_command())
    .note(
        "Starts or readmits the nodes that are outside the cluster, and enables the disabled parts of the virtual IP.",
        "Inicia o readmite los nodos que están fuera del clúster y habilita las partes deshabilitadas de la IP virtual.",
    );
}

fn in_maintenance(form: &Values<'_>, l: Language) -> Option<String> {
    if !form.running?.snapshot.is_maintenance {
        return None;
    }
    Some(say!(
        l,
        "The cluster is in maintenance mode, so it moves nothing. Set the property maintenance-mode to false first.",
        "El clúster está en modo de mantenimiento, así que no mueve nada. Ponga antes la propiedad maintenance-mode a false."
    ))
}

/// The command would update that virtual IP, and remove the settings that this form leaves empty.
fn existing_address(form: &Values<'_>, l: Language) -> Option<String> {
    let given = form.list(IP);
    let ips: Vec<IpAddr> = given.iter().filter_map(|address| vip::ip_of(address)).collect();
    cib_model::vip::all(&form.running?.cib).iter().find_map(|vip| {
        let (_, ip) = vip.addresses().find(|(_, ip)| ips.contains(ip))?;
        let id = vip.id;
        Some(say!(
            l,
            "{ip} is already an address of {id}. To change it, choose \"Edit parameters\" on the page of {id}.",
            "{ip} ya es una dirección de {id}. Para cambiarla, elija «Editar parámetros» en la página de {id}."
        ))
    })
}

fn add(request: Request) -> Operation {
    Operation::Cluster(C::AddVirtualIp(Box::new(request)))
}

/// The virtual IP whose address is the form's resource.
pub(super) fn of_form<'a>(form: &Values<'a>) -> Option<VirtualIp<'a>> {
    cib_model::vip::find(&form.running?.cib, &form.text(RESOURCE))
}

/// The id of the form's virtual IP, which its resource need not have.
fn id_of(form: &Values<'_>) -> String {
    of_form(form).map_or_else(|| form.text(RESOURCE), |vip| vip.id.into())
}

/// The present definition of the form's virtual IP.
fn configured(form: &Values<'_>) -> Request {
    match of_form(form) {
        Some(vip) => Request::of(&vip),
        None => Request { id: Some(form.text(RESOURCE)), ..Request::default() },
    }
}

/// The present definition, with the nodes of corosync.conf. The CIB may still list one that has been removed.
fn with_members(form: &Values<'_>) -> Request {
    let nodes = form.running.iter().flat_map(|running| &running.snapshot.nodes);
    let members = nodes.filter(|node| node.kind == NodeKind::Member && !node.addresses.is_empty());
    Request { nodes: members.map(|node| node.name.clone()).collect(), ..configured(form) }
}

fn with_new_node(form: &Values<'_>) -> Request {
    let mut request = with_members(form);
    for host in form.list(HOST) {
        if !request.nodes.contains(&host) {
            request.nodes.push(host);
        }
    }
    request
}

/// The procedure refuses this request unless the name that the user has typed is that of the node which the list lacks.
fn without_node(form: &Values<'_>) -> Request {
    let node = form.text(NODE);
    let mut request = Request { removed_nodes: vec![form.text(REMOVED_NODE)], ..with_members(form) };
    request.nodes.retain(|member| *member != node);
    let mut preferred = request.preferred();
    preferred.retain(|one| *one != node);
    request.set_preferred(&preferred);
    request
}

fn other_name(form: &Values<'_>, l: Language) -> Option<String> {
    let node = form.text(NODE);
    if form.text(REMOVED_NODE) == node {
        return None;
    }
    Some(say!(
        l,
        "To remove {node}, type exactly that name.",
        "Para quitar {node}, escriba exactamente ese nombre."
    ))
}

fn new_cluster(form: &Values<'_>) -> Request {
    Request {
        addresses: form.list(IP),
        nodes: form.list(HOSTS),
        checks: form.optional(CHECK).into_iter().collect(),
        ..Request::default()
    }
}

/// Of several checks or preferred nodes, the form has the first.
fn present_values(form: &Values<'_>) -> Vec<(&'static Field, String)> {
    let request = configured(form);
    let check = request.checks.first().map_or("", String::as_str);
    let preferred = request.preferred().into_iter().next().unwrap_or_default();
    vec![
        (IP, request.addresses.join(" ")),
        (CHECK, base::hide_embedded_secrets(check, base::HIDDEN_VALUE).into_owned()),
        (SERVICE, request.service.unwrap_or_default()),
        (GATEWAY, request.gateway.unwrap_or_default()),
        (PREFERRED_NODE, preferred),
    ]
}

fn edited(form: &Values<'_>) -> Request {
    with_fields(form, configured(form))
}

/// A definition with the form's values. An update removes whatever it omits, so the settings that the form lacks are kept.
fn with_fields(form: &Values<'_>, old: Request) -> Request {
    let old_check = old.checks.first().map_or("", String::as_str);
    let restored =
        |new: String| base::restore_embedded_secrets(&new, old_check, base::HIDDEN_VALUE).unwrap_or(new);
    let check = form.optional(CHECK).map(restored);

    let mut preferred = Vec::from_iter(form.optional(PREFERRED_NODE));
    if let Some(first) = preferred.first().cloned() {
        let earlier = old.preferred();
        // The only preferred node is replaced. In a list, the chosen one comes first.
        preferred.extend(earlier.iter().filter(|node| earlier.len() > 1 && **node != first).cloned());
    }

    let former_count = timed_checks(&old);
    let mut request = Request {
        addresses: form.list(IP),
        service: form.optional(SERVICE),
        checks: check.into_iter().chain(old.checks.iter().skip(1).cloned()).collect(),
        gateway: form.optional(GATEWAY),
        ..old
    };
    request.set_preferred(&preferred);

    // The form has no fields for the options of a check, so they go with the check.
    let count = timed_checks(&request);
    if count < former_count {
        drop_first(&mut request.interval, count);
        drop_first(&mut request.timeout, count);
        drop_first(&mut request.fall, count);
        drop_first(&mut request.rise, count);
        drop_first(&mut request.user, count);
    }
    request
}

/// The service is part of the first check, or takes its place.
fn timed_checks(request: &Request) -> usize {
    request.checks.len().max(usize::from(request.service.is_some())) + request.required.len()
}

/// A single value applies to all `remaining` checks.
fn drop_first<T>(values: &mut Vec<T>, remaining: usize) {
    if values.len() > remaining {
        values.remove(0);
    }
}
