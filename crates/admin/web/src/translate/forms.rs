//! Reports whose own text names an option of a command, worded for a user who has a form instead.
//!
//! A sentence takes the label of a field from its definition. The matches list every variant, so a new report does not compile
//! until someone has decided whether it needs a wording here. A whole command is valid advice on a page too, and needs none.

use admin::Report;
use admin::cluster::AdmissionReport;
use admin::notification::NotificationReport;
use admin::remote::{self, Remedy, RemoteReport, ReplyError};
use admin::resource::ManageReport;
use base::{Text, text};
use vip::{ChangesReport, PlanReport, RequestReport, RosterReport, SiteReport};

use crate::actions::fields::ADDRESS;
use crate::actions::notifications::{SERVER, UNTESTED};
use crate::actions::virtual_ip::{CHECK, HOSTS, PREFERRED_NODE};

/// `None` if the report's own text suits a form.
pub fn form_wording(report: &Report) -> Option<Text> {
    let wordings = [
        report.kind().map(of_notification),
        report.kind().map(of_request),
        report.kind().map(of_site),
        report.kind().map(of_roster),
        report.kind().map(of_changes),
        report.kind().map(of_plan),
        report.kind().map(of_admission),
        report.kind().map(of_management),
    ];
    wordings.into_iter().flatten().next().unwrap_or_else(|| of_other_hosts(report))
}

fn of_notification(report: &NotificationReport) -> Option<Text> {
    use NotificationReport as R;
    let (server, untested) = (SERVER.quoted(), UNTESTED.quoted());
    Some(match report {
        R::NotAdded => text!(
            "The target was not added, because its test failed. To add it anyway, select {untested}",
            "No se ha añadido el destino, porque su prueba ha fallado. Para añadirlo de todos modos, marque {untested:#}"
        ),
        R::NeedsServer => text!(
            "A user and a password apply only if {server} is filled in",
            "El usuario y la contraseña solo se aplican si se rellena {server:#}"
        ),
        R::ProxyOfShell => text!(
            "The message was sent without a proxy, because the target names none",
            "El mensaje se ha enviado sin proxy, porque el destino no indica ninguno"
        ),
        R::InvalidAddress { .. }
        | R::InvalidUrl { .. }
        | R::InvalidScript { .. }
        | R::Exists { .. }
        | R::NotFound { .. }
        | R::InFile { .. }
        | R::NotSent { .. }
        | R::Sent { .. }
        | R::Offline { .. }
        | R::NoAnswer { .. }
        | R::NotRecorded { .. }
        | R::InvalidProxy
        | R::InvalidHeader
        | R::InvalidLogin
        | R::InvalidTemplate { .. }
        | R::UnknownPlaceholder { .. }
        | R::InvalidRate
        | R::SizeTooSmall { .. } => return None,
    })
}

fn of_request(report: &RequestReport) -> Option<Text> {
    use RequestReport as R;
    let (check, preferred) = (CHECK.quoted(), PREFERRED_NODE.quoted());
    Some(match report {
        R::ManyPreferred => text!(
            "The list of preferred nodes is full. In {preferred}, choose a node that it has already",
            "La lista de nodos preferidos está completa. En {preferred:#}, elija un nodo que ya esté en ella"
        ),
        // A form cannot add the other obstacle, a route.
        R::NoWayBack { .. } => text!(
            "This virtual IP hands its connections over, which is not possible with a link-local address",
            "Esta IP virtual traspasa sus conexiones, lo que no es posible con una dirección de enlace local"
        ),
        R::Placeholder { .. } => text!(
            "A field has a placeholder in place of a secret. Enter the secret again, for example in {check}",
            "Un campo tiene un marcador en lugar de un secreto. Vuelva a escribir el secreto, por ejemplo en {check:#}"
        ),
        R::PerCheck { .. } => text!(
            "The checks of this virtual IP have different settings, which this form cannot assign to another number of checks. \
             Use 'relevo vip add' instead",
            "Las comprobaciones de esta IP virtual tienen ajustes distintos, que este formulario no puede asignar a otro número \
             de comprobaciones. Use 'relevo vip add' en su lugar"
        ),
        // These two concern options that no form sets.
        R::LongHandover | R::Needs { .. } => return None,
        R::Address { .. }
        | R::Repeated { .. }
        | R::Prefix { .. }
        | R::Name { .. }
        | R::Ipv6Label
        | R::LinkLocal { .. }
        | R::Service { .. }
        | R::Invalid { .. }
        | R::Route { .. }
        | R::Count => return None,
    })
}

fn of_site(report: &SiteReport) -> Option<Text> {
    use SiteReport as R;
    Some(match report {
        R::NoCluster => text!(
            "This host is in no cluster. Create one on the first page",
            "Este equipo no está en ningún clúster. Cree uno en la primera página"
        ),
        R::OtherNodes { members } => text!(
            "This host is already in a cluster of {members}. Its nodes can be changed only while it runs on one of them",
            "Este equipo ya está en un clúster de {members}. Sus nodos solo se pueden cambiar mientras se ejecuta en uno de ellos"
        ),
        R::Silent { node } => text!(
            "{node} is outside the cluster and does not answer, so it cannot be readmitted now. Power it on or reconnect it, \
             and repeat this. If it has a new address, enter that under \"Add a node\"",
            "{node} está fuera del clúster y no responde, así que no se puede readmitir ahora. Enciéndalo o restablezca su \
             conexión, y repita esto. Si tiene otra dirección, indíquela en «Añadir un nodo»"
        ),
        R::NoDevices => text!(
            "Fencing is enabled but there is no fence device, so no resource can start. Set it up on the page \"Fencing\", or \
             accept the risk and set stonith-enabled to false under \"Settings\"",
            "El fencing está habilitado, pero no hay ningún dispositivo, así que ningún recurso puede iniciarse. Configúrelo en \
             la página «Fencing», o acepte el riesgo y ponga stonith-enabled a false en «Configuración»"
        ),
        // No form of a virtual IP names the cluster.
        R::OtherName { .. } | R::Sample | R::Offline { .. } => return None,
    })
}

fn of_roster(report: &RosterReport) -> Option<Text> {
    use RosterReport as R;
    let hosts = HOSTS.quoted();
    Some(match report {
        R::Repeated { node } => text!("{node} is given twice", "{node} se ha indicado dos veces"),
        R::Replaced { node } => text!(
            "{node} is online in the cluster, but the host that answers under its name is not. Check the names and addresses \
             of the hosts",
            "{node} está en línea en el clúster, pero el equipo que responde con su nombre no. Compruebe los nombres y las \
             direcciones de los equipos"
        ),
        R::NotHere { node } => text!(
            "This host would not be in the running cluster. Add it to {hosts}, or open the web UI of {node}",
            "Este equipo no estaría en el clúster en ejecución. Añádalo a {hosts:#}, o abra la interfaz web de {node}"
        ),
        // The form that removes a node takes it off the list.
        R::NamedAndRemoved { .. } => return None,
        R::Forming { .. }
        | R::Silent { .. }
        | R::OtherCluster { .. }
        | R::OtherNode { .. }
        | R::OtherAddresses { .. } => return None,
    })
}

fn of_changes(report: &ChangesReport) -> Option<Text> {
    use ChangesReport as R;
    match report {
        R::ServedElsewhere { ip, mac } => Some(text!(
            "Another host ({mac}) serves {ip}, so the cluster would become a second holder. If it is a node with a new \
             address, enter that address as a host; otherwise power it off",
            "Otro equipo ({mac}) sirve {ip}, así que el clúster sería un segundo poseedor. Si es un nodo con otra dirección, \
             indique esa dirección como equipo; si no, apáguelo"
        )),
        R::HasResources { .. }
        | R::WouldMissChange { .. }
        | R::MayBeRunning { .. }
        | R::HasAddress { .. }
        | R::SendsFromAddress { .. }
        | R::LacksAddOns { .. }
        | R::FixedAddress { .. } => None,
    }
}

fn of_plan(report: &PlanReport) -> Option<Text> {
    let hosts = HOSTS.quoted();
    match report {
        PlanReport::Unnamed { nodes } => Some(text!(
            "These hosts are already in a cluster with {nodes}. Complete the list in {hosts}. A node can then be removed on the \
             page of the virtual IP",
            "Estos equipos ya están en un clúster con {nodes}. Complete la lista de {hosts:#}. Después podrá quitar un nodo en \
             la página de la IP virtual"
        )),
        PlanReport::Removes { .. } | PlanReport::FastWithFencing | PlanReport::Taken { .. } => None,
    }
}

fn of_admission(report: &AdmissionReport) -> Option<Text> {
    use AdmissionReport as R;
    let field = ADDRESS.quoted();
    Some(match report {
        R::ForeignAddress { node, address } => text!(
            "{node} does not have the address {address}, so Corosync could not start there. Enter its own in {field}",
            "{node} no tiene la dirección {address}, así que Corosync no podría iniciarse allí. Indique la suya en {field:#}"
        ),
        R::Undone { node } => text!(
            "{node} was not added, and the cluster is as it was. Check that the nodes reach each other on Corosync's UDP ports. \
             If its name is a loopback address in its /etc/hosts, fill in {field}",
            "No se ha añadido {node}, y el clúster está como estaba. Compruebe que los nodos se alcanzan en los puertos UDP de \
             Corosync. Si su nombre es una dirección de loopback en su /etc/hosts, rellene {field:#}"
        ),
        R::QuorumLoss | R::NotJoined { .. } | R::NotStopped { .. } | R::NotUndone { .. } => return None,
    })
}

fn of_management(ManageReport::NoMonitorEnabled { resource_id }: &ManageReport) -> Option<Text> {
    Some(text!(
        "{resource_id} has no enabled monitor, so its failures go unnoticed. Edit its operations on its page",
        "{resource_id} no tiene ningún monitor habilitado, así que no se detectan sus fallos. Edite sus operaciones en su página"
    ))
}

/// Any operation that reaches other hosts can report these.
fn of_other_hosts(report: &Report) -> Option<Text> {
    let unreachable = |node: &str, cause: &str| {
        text!(
            "Unable to connect to {node}; check that pcsd is running there ({cause})",
            "No se puede conectar con {node}; compruebe que pcsd se ejecuta allí ({cause})"
        )
    };
    if let Some(remote::RequestReport::Unreachable { node, reason }) = report.kind() {
        return Some(unreachable(node, reason));
    }
    if let Some(ReplyError::Unreachable { node, cause, .. }) = report.kind() {
        return Some(unreachable(node, cause));
    }

    let RemoteReport::Incomplete { failed, remedy: Remedy::RepeatWithForce, .. } = report.kind()? else {
        return None;
    };
    let failed = Text::list(failed);
    Some(text!(
        "A step has failed on {failed}. Fix the problem and apply this again. The hosts now look like members of a cluster, so \
         you may have to select \"Override the errors\"",
        "Un paso ha fallado en {failed:#}. Corrija el problema y vuelva a aplicar esto. Los equipos parecen ahora miembros de un \
         clúster, así que quizá tenga que marcar «Forzar a pesar de los errores»"
    ))
}
