//! The scheduler's reasons in Spanish.

use scheduler::Role;
use simulate::why::reason::{
    Colocation, ColocationOrigin, Fact, FactEffect, Failure, MissingPrimary, PlacedPrimary, parenthesized,
};
use simulate::why::{NodeCondition, ReasonKind};

use super::Translate;

impl Translate for NodeCondition {
    fn spanish(&self) -> String {
        let text = match self {
            Self::Unclean => "en estado desconocido (unclean), pendiente de fencing",
            Self::Pending => "uniéndose al clúster",
            Self::Offline => "fuera de línea",
            Self::ShuttingDown => "deteniéndose",
            Self::StandbyOnFail => "en standby tras un fallo (on-fail=standby)",
            Self::Standby => "en standby",
            Self::Maintenance => "en mantenimiento",
        };
        text.into()
    }
}

impl Translate for Fact {
    fn spanish(&self) -> String {
        let value = self.value.as_ref().map_or("no está definido".into(), |value| format!("vale {value}"));
        let effect = match &self.effect {
            FactEffect::Health => String::new(),
            FactEffect::Satisfies(expression) => format!(", por lo que se cumple '{expression}'"),
            FactEffect::IsScore => ", que es la puntuación".into(),
            FactEffect::LacksWriter(writer) => {
                return format!("{writer}, que define {}, no está en ejecución allí", self.name);
            }
        };
        format!("{} {value} en {}{effect}", self.name, self.node)
    }
}

/// The facts after a separator, or nothing.
fn facts(separator: &str, facts: &[Fact]) -> String {
    let all = facts.iter().map(Fact::spanish).collect::<Vec<_>>().join("; ");
    if all.is_empty() { all } else { format!("{separator}{all}") }
}

fn primaries_apart(primaries: &[PlacedPrimary]) -> String {
    let mut each = Vec::new();
    for PlacedPrimary { resource, is_promoted, nodes } in primaries {
        let role = if *is_promoted { "promovido " } else { "" };
        each.push(format!("{resource} ({role}en {})", nodes.join(", ")));
    }
    format!("necesita {} en el mismo nodo", crate::Language::Spanish.list(&each))
}

fn failure(failure: Failure, nodes: &[String]) -> String {
    let place = if nodes.is_empty() { "en ese nodo".into() } else { format!("en {}", nodes.join(", ")) };
    match failure {
        Failure::MigrationThreshold => format!("su contador de fallos alcanzó migration-threshold {place}"),
        Failure::OnFailBan => format!("una operación con on-fail=stop o ban falló {place}"),
        Failure::Connection => format!("falló {place} y espera a su reconnect_interval"),
        Failure::Hard => format!("falló {place} con un error permanente"),
        Failure::Fatal => format!("falló {place} con un error fatal, que se repetiría en todos los nodos"),
        Failure::Start => format!("su inicio falló {place}"),
        Failure::Stop => format!("su parada falló {place}"),
        Failure::Probe => format!("su sondeo (probe) falló {place}"),
    }
}

impl Translate for ReasonKind {
    fn spanish(&self) -> String {
        match self {
            Self::DefaultScore => "puntuación predeterminada".into(),
            Self::Stickiness => "ya se ejecuta en ese nodo (resource-stickiness)".into(),
            Self::UnmanagedOnNode => "se ejecuta en ese nodo y no está gestionado".into(),
            Self::PromotionScore => "su agente le ha dado una puntuación de promoción en ese nodo".into(),
            Self::ShutdownLock => "está reservado para el nodo que se apagó (shutdown-lock)".into(),
            Self::NoCapacity => "el nodo no tiene capacidad suficiente (utilization)".into(),
            Self::CloneMaxReached => "ya se ejecutan todas las instancias (clone-max)".into(),
            Self::NoRoomForInstance { option } => format!("el nodo no admite otra instancia ({option})"),
            Self::TicketNotGranted { ticket } => format!("el ticket {ticket} del que depende no está concedido"),
            Self::TicketInStandby { ticket } => format!("el ticket {ticket} del que depende está en standby"),
            Self::TicketLost { ticket } => format!("se perdió el ticket {ticket} del que depende"),
            Self::PromotionTicketNotGranted { ticket } => format!("el ticket {ticket} del rol Promoted no está concedido"),
            Self::Failure { failure: kind, nodes, exit_reason } => failure(*kind, nodes) + &parenthesized(exit_reason.as_ref()),
            Self::NodeUnavailable => "el nodo no está disponible".into(),
            Self::BundleNode => "un nodo de bundle solo ejecuta la instancia de su propia réplica".into(),
            Self::NeedsClusterNode => "no puede ejecutarse en un nodo remoto o invitado".into(),
            Self::InsideNode { node } => format!("su metaatributo container lo limita a {node}"),
            Self::ExclusiveDiscovery => "está limitado a otros nodos (resource-discovery=exclusive)".into(),
            Self::MultipleActiveStop => "está activo en varios nodos (multiple-active=stop_only)".into(),
            Self::RoleFixed => "su próximo rol ya estaba decidido, por ejemplo por un fallo".into(),
            Self::NoAllowedNode => "ninguna restricción de ubicación le permite un nodo (symmetric-cluster=false)".into(),
            Self::PromotedMaxReached => "promoted-max o promoted-node-max no permite más promociones".into(),
            Self::OrderedAfterPromotion { resource } => format!("debe esperar a la promoción de {resource}, que no puede promoverse"),
            Self::ColocatedWithBlocked { resource, is_stuck: true } => format!("debe ejecutarse junto a {resource}, que está bloqueado"),
            Self::ColocatedWithBlocked { resource, .. } => format!("debe ejecutarse junto a {resource}, que no puede iniciarse"),
            Self::WaitsForFencing { node, through: None } => format!("espera al fencing de {node}"),
            Self::WaitsForFencing { node, through: Some(resource) } => format!("espera a {resource}, que espera al fencing de {node}"),
            Self::LeftOver { constraint } => format!("la restricción {constraint}, creada por un move o ban"),
            Self::Location { constraint, rule: None, .. } => format!("la restricción de ubicación {constraint}"),
            Self::Location { constraint, rule: Some(rule), facts: all } => {
                format!("la restricción de ubicación {constraint} (regla {rule}{})", facts(": ", all))
            }
            Self::Check(result) => result.spanish.clone(),
            Self::NodeHealth { strategy, facts: all } => format!("la salud del nodo (node-health-strategy={strategy}{})", facts("; ", all)),
            Self::Colocation(colocation) => colocation.spanish(),
            Self::PrimariesApart(primaries) => primaries_apart(primaries),
            Self::Dependent { resource, constraint } => format!("{resource} tendría que moverse con él ({constraint}) y prefiere su nodo actual"),
            Self::Removed => "se ha eliminado de la configuración".into(),
            Self::Disabled => "está deshabilitado (target-role=Stopped)".into(),
            Self::TargetUnpromoted => "su target-role es Unpromoted".into(),
            Self::Unmanaged => "no está gestionado, así que el clúster no lo inicia ni lo detiene".into(),
            Self::Blocked => "está bloqueado tras un fallo".into(),
            Self::MultipleActive => "está bloqueado porque está activo en varios nodos (multiple-active=block)".into(),
            Self::InMaintenance => "está en modo de mantenimiento (maintenance=true)".into(),
            Self::OrderedAfterDisabled { resource } => format!("debe iniciarse después de {resource}, que está deshabilitado"),
            Self::StopAllResources => "stop-all-resources está activado".into(),
            Self::MaintenanceMode => "el clúster está en modo de mantenimiento".into(),
            Self::NoFenceDevices => "el fencing está habilitado pero no hay ningún dispositivo, así que no se inicia ningún recurso".into(),
            Self::NoQuorum { freeze: true } => "esta partición no tiene quórum (no-quorum-policy=freeze)".into(),
            Self::NoQuorum { freeze: false } => "esta partición no tiene quórum".into(),
            Self::OrderedAfter { resource, is_stuck: true } => format!("debe iniciarse después de {resource}, que está bloqueado"),
            Self::OrderedAfter { resource, .. } => format!("debe iniciarse después de {resource}, que no puede iniciarse"),
            Self::WaitsFor { action } => format!("espera a una acción que ahora no se puede ejecutar: {action}"),
            Self::Unrunnable { task, reason } => format!("la operación {task} no se puede ejecutar ahora: {reason}"),
            Self::Node(condition) => condition.spanish(),
            Self::NamedNode { node, condition } => format!("{node} está {}", condition.spanish()),
            Self::PreferredNode(condition) => format!("ese nodo está {}", condition.spanish()),
            Self::AllNodes(condition) => format!("todos los nodos están {}", condition.spanish()),
            Self::NoUsableNode(nodes) => {
                let each: Vec<String> = nodes.iter().map(|(node, condition)| format!("{node}: {}", condition.spanish())).collect();
                format!("no hay ningún nodo disponible ({})", each.join("; "))
            }
            Self::AllowedNode { node, condition, ban } if matches!(**ban, Self::Check(_)) => {
                format!("{node} está {}, y {}", condition.spanish(), ban.spanish())
            }
            Self::AllowedNode { node, condition, ban } => {
                format!("{node} está {}, y en los demás nodos lo impide {}", condition.spanish(), ban.spanish())
            }
            Self::NoPromotionScore => "su agente no le ha dado puntuación de promoción en ese nodo".into(),
            Self::LowerPromotionScore { own, rival } => format!("su puntuación de promoción es menor en ese nodo ({own} frente a {rival})"),
            Self::PromotionRefused { score } => format!("su agente impide promoverlo en ese nodo (puntuación de promoción {score})"),
            Self::HeldByStickiness => "resource-stickiness lo mantiene en su nodo actual".into(),
            Self::OtherScores => "otras puntuaciones pesan más".into(),
            Self::InheritedBan { resource, ban } => format!("heredado de {resource}: {}", ban.spanish()),
            Self::NegativeCloneScore { penalty } => format!("una puntuación negativa de todo el clon o bundle descarta el nodo: {}", penalty.spanish()),
            Self::InDefaults { setting } => format!("{}, según los valores predeterminados de los recursos", setting.spanish()),
            Self::RequiredBy { resource, task, cause } => format!("lo exige la operación {task} de {resource}: {}", cause.spanish()),
            Self::BlockedBy { resource, task, cause } => format!("espera a la operación {task} de {resource}, que no se puede ejecutar: {}", cause.spanish()),
            Self::HigherScore { node, cause } => format!("{node} tiene mayor puntuación: {}", cause.spanish()),
            Self::ShouldRun => "está configurado para ejecutarse".into(),
            Self::DefinitionChanged => "su definición ha cambiado (agente, parámetros u operaciones)".into(),
            Self::OperationFailed { resource, task, node, exit_reason } => format!("la operación {task} de {resource} falló en {node}{}", parenthesized(exit_reason.as_ref())),
            Self::NeedsRecovery => "se considera fallido, por ejemplo por la pérdida de su conexión o nodo invitado".into(),
            Self::ActiveOnSeveralNodes => "está activo en varios nodos (multiple-active)".into(),
            Self::UnfinishedMigration => "una migración en vivo no ha terminado".into(),
            Self::UnexpectedRole => "está activo en un rol que su configuración no contempla".into(),
            Self::LoadBalancing => "las puntuaciones son iguales y decide placement-strategy; resource-stickiness lo mantendría en su nodo".into(),
            Self::NodeNotAllowed => "ninguna restricción de ubicación permite el nodo (symmetric-cluster=false)".into(),
            Self::Fencing { node } => format!("se va a aplicar fencing a {node}"),
            Self::Unfencing { node } => format!("se va a aplicar unfencing a {node}"),
            Self::NotProbed => "aún no se conoce su estado en el nodo".into(),
            Self::RecurringOperations => "sus operaciones periódicas deben corresponder a su próximo rol".into(),
            Self::ObsoleteHistory => "un fallo o un shutdown-lock ya no se aplica".into(),
            Self::Ordering => "lo exige el orden respecto a otra acción".into(),
            Self::BestPromotionScore => "ninguna instancia apta que queda sin promover tiene mayor puntuación de promoción".into(),
            Self::PromotionTie => "otra instancia tiene la misma puntuación de promoción, y ya está promovida o va antes".into(),
        }
    }
}

impl Translate for Colocation {
    fn spanish(&self) -> String {
        let Self { origin, dependent, primary, primary_role, missing } = self;
        let text = match origin {
            ColocationOrigin::Group => format!("{dependent} va después de {primary} en su grupo"),
            ColocationOrigin::Container => format!("{dependent} pertenece al contenedor {primary}"),
            ColocationOrigin::Constraint { id, is_negative } => {
                let relation = if *is_negative { "separado de" } else { "junto a" };
                let roles = [
                    (Role::Promoted, "la instancia promovida de "),
                    (Role::Unpromoted, "una instancia no promovida de "),
                ];
                let instance =
                    roles.iter().find(|(role, _)| role == primary_role).map_or("", |(_, text)| text);
                format!("la restricción de colocación {id}: {dependent} {relation} {instance}{primary}")
            }
        };
        text + match missing {
            Some(MissingPrimary::Stopped) => ", que está detenido",
            Some(MissingPrimary::Disabled) => ", que está deshabilitado",
            Some(MissingPrimary::NotPromoted) => ", y no se puede promover ninguna instancia",
            None => "",
        }
    }
}
