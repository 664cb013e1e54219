//! Reasons, warnings and fencing verdicts in the viewer's language. The English text is the value's `Display`, and is also used
//! for the rarer values that have no Spanish text.

use std::fmt::Display;

use scheduler::Role;
use simulate::why::reason::{
    Colocation, ColocationOrigin, Failure, MissingPrimary, join_facts, parenthesized,
};
use simulate::why::{Displaced, Displacement, NodeCondition, ReasonKind};
use snapshot::{LeftOver, MissingAgent, Obstacle, Warning, WarningKind};
use status::Remedy;
use status::protection::{Gap, Means, PendingFencing, Verdict};

use crate::Language;

pub(crate) trait Translate: Display {
    fn spanish(&self) -> Option<String>;

    fn text(&self, language: Language) -> String {
        let translated = match language {
            Language::English => None,
            Language::Spanish => self.spanish(),
        };
        translated.unwrap_or_else(|| self.to_string())
    }
}

fn es(value: &impl Translate) -> String {
    value.text(Language::Spanish)
}

impl Translate for NodeCondition {
    fn spanish(&self) -> Option<String> {
        let text = match self {
            Self::Unclean => "en estado desconocido, y hay que aislarlo",
            Self::Offline => "desconectado",
            Self::ShuttingDown => "saliendo del clúster",
            Self::StandbyOnFail => "en espera tras un fallo (on-fail=standby)",
            Self::Standby => "en espera",
            Self::Maintenance => "en mantenimiento",
        };
        Some(text.into())
    }
}

impl Translate for ReasonKind {
    fn spanish(&self) -> Option<String> {
        Some(match self {
            Self::DefaultScore => "cuando ninguna regla dice otra cosa".into(),
            Self::Stickiness => "ya funciona allí, y resource-stickiness lo retiene".into(),
            Self::NoCapacity => "al nodo no le queda capacidad (utilization)".into(),
            Self::TicketNotGranted => "el tique del que depende no está concedido".into(),
            Self::Failure { failure, nodes, exit_reason } => {
                let place =
                    if nodes.is_empty() { "allí".into() } else { format!("en {}", nodes.join(", ")) };
                let text = match failure {
                    Failure::MigrationThreshold => format!("ha fallado {place} migration-threshold veces"),
                    Failure::Start => format!("no pudo arrancar {place}"),
                    Failure::Hard => format!("falló {place} de un modo que no se arregla solo"),
                    Failure::Fatal => "falló de un modo que sería igual en todos los nodos".into(),
                    Failure::Stop => format!("{place} falló una parada"),
                    Failure::Probe => "no se pudo averiguar su estado allí".into(),
                    Failure::OnFailBan => return None,
                };
                text + &parenthesized(exit_reason.as_ref())
            }
            Self::LeftOver { constraint } => format!("lo dejó un traslado o veto manual ({constraint})"),
            Self::Location { constraint, rule: None, .. } => format!("la regla de ubicación {constraint}"),
            Self::Location { constraint, rule: Some(rule), facts } => {
                let colon = if facts.is_empty() { "" } else { ": " };
                format!("la regla de ubicación {constraint} (regla {rule}{colon}{})", join_facts(facts))
            }
            Self::NodeHealth { strategy, facts } if !facts.is_empty() => {
                format!("la salud del nodo ({}; node-health-strategy={strategy})", join_facts(facts))
            }
            Self::Colocation(colocation) => return colocation.spanish(),
            Self::Removed => "ya no está configurado".into(),
            Self::Disabled => "está apagado (target-role=Stopped)".into(),
            Self::Unmanaged => "no está gestionado: el clúster lo deja como está".into(),
            Self::Blocked => "está bloqueado tras un fallo".into(),
            Self::MultipleActive => "bloqueado: está activo en varios nodos (multiple-active=block)".into(),
            Self::InMaintenance => "en modo de mantenimiento (maintenance=true)".into(),
            Self::StopAllResources => "stop-all-resources está activado".into(),
            Self::MaintenanceMode => "el clúster está en modo de mantenimiento".into(),
            Self::NoFenceDevices => {
                "el aislamiento está activado, pero no hay ningún dispositivo: no se arranca nada".into()
            }
            Self::NoQuorum { freeze } => {
                format!(
                    "esta parte no tiene quórum (no-quorum-policy={})",
                    if *freeze { "freeze" } else { "stop" }
                )
            }
            Self::OrderedAfter { resource } => format!("va después de {resource}, que no funciona"),
            Self::OrderedAfterDisabled { resource } => {
                format!("va después de {resource}, que está deshabilitado")
            }
            Self::WaitsFor { action } => format!("espera a: {action}, que ahora no es posible"),
            Self::Node(condition) => es(condition),
            Self::NamedNode { node, condition } => format!("{node} está {}", es(condition)),
            Self::PreferredNode(condition) => format!("ese nodo está {}", es(condition)),
            Self::AllNodes(condition) => format!("todos los nodos: {}", es(condition)),
            Self::NoUsableNode(nodes) => {
                let each: Vec<String> =
                    nodes.iter().map(|(node, condition)| format!("{node}: {}", es(condition))).collect();
                format!("no se puede usar ningún nodo ({})", each.join("; "))
            }
            Self::AllowedNode { node, condition, ban } => {
                format!("{node} está {}, y {} lo prohíbe en los demás nodos", es(condition), ban.spanish()?)
            }
            Self::HeldByStickiness => "resource-stickiness lo retiene donde está".into(),
            Self::OtherScores => "otras puntuaciones pesan más".into(),
            _ => return None,
        })
    }
}

impl Translate for Colocation {
    fn spanish(&self) -> Option<String> {
        let Self { origin, dependent, primary, primary_role, missing } = self;
        let text = match origin {
            ColocationOrigin::Group => format!("{dependent} sigue a {primary} en su grupo"),
            ColocationOrigin::Constraint { id, is_negative } => {
                let relation = if *is_negative { "separado de" } else { "con" };
                let instance = match primary_role {
                    Role::Promoted => "la instancia promovida de ",
                    Role::Unpromoted => "una instancia no promovida de ",
                    _ => "",
                };
                format!("la regla {id}: {dependent} va {relation} {instance}{primary}")
            }
            ColocationOrigin::Container | ColocationOrigin::Implicit => return None,
        };
        let missing = match missing {
            Some(MissingPrimary::Stopped) => ", que no funciona en ningún sitio",
            Some(MissingPrimary::Disabled) => ", que está deshabilitado",
            Some(MissingPrimary::NotPromoted) => ", y ninguna lo está ni puede estarlo",
            None => "",
        };
        Some(text + missing)
    }
}

impl Translate for Verdict {
    fn spanish(&self) -> Option<String> {
        const PROTECTED: &str = "Protegido contra servicios duplicados";
        const DISABLED: &str = "Nada impide que un servicio funcione dos veces: el aislamiento está apagado";
        Some(match self {
            Self::Protected(means) => format!("{PROTECTED}: cada nodo se puede aislar con {}", es(means)),
            Self::ProtectedPerNode(nodes) => {
                let each: Vec<String> =
                    nodes.iter().map(|(node, means)| format!("{node} con {}", es(means))).collect();
                format!("{PROTECTED}: {}", each.join(", "))
            }
            Self::FencingDisabled { has_devices: true } => DISABLED.into(),
            Self::FencingDisabled { has_devices: false } => format!("{DISABLED} y no hay ningún dispositivo"),
            Self::NoDevices => {
                "Los servicios no arrancan: el aislamiento está activado y no hay ningún dispositivo".into()
            }
            Self::Unfenceable { node, gap } => format!("{node} no se puede aislar: {}", gap.spanish()?),
            Self::Misconfigured(_) | Self::WrongPort { .. } => return None,
        })
    }
}

impl Translate for Means {
    fn spanish(&self) -> Option<String> {
        (*self == Means::Watchdog).then(|| "su watchdog".into())
    }
}

impl Translate for Gap {
    fn spanish(&self) -> Option<String> {
        Some(match self {
            Self::NoDevice => "ningún dispositivo es para él".into(),
            Self::Disabled { device } => format!("{device} está apagado"),
            Self::LevelDeviceDisabled { level, device } => {
                format!("{device}, del nivel {level}, está apagado")
            }
            Self::Failed { device, exit_reason } => {
                format!("{device} no funciona{}", parenthesized(exit_reason.as_ref()))
            }
            _ => return None,
        })
    }
}

impl Translate for MissingAgent {
    fn spanish(&self) -> Option<String> {
        let Self { resource, agent, node, dependency } = self;
        Some(match dependency {
            None => format!("{agent}, que {resource} necesita, no está instalado en {node}"),
            Some(exit_reason) => format!("A {node} le falta lo que {resource} necesita: {exit_reason}"),
        })
    }
}

impl Translate for Warning {
    fn spanish(&self) -> Option<String> {
        Some(match &self.kind {
            WarningKind::NoQuorum => {
                "Esta parte del clúster no tiene quórum: los servicios que lo necesitan están parados".into()
            }
            WarningKind::WaitForAll => {
                "Nada arranca hasta que se haya visto una vez a todos los nodos (wait_for_all)".into()
            }
            WarningKind::Unprotected(verdict) => es(verdict),
            WarningKind::PendingFencing(PendingFencing { node, since, progress, may_be_off }) => format!(
                "{node} espera su aislamiento{}, y lo que funcionaba allí no arranca en otro sitio: {progress}{}",
                since.as_ref().map(|time| format!(" desde {time}")).unwrap_or_default(),
                if *may_be_off { "" } else { ". Puede que siga funcionando" }
            ),
            WarningKind::MaintenanceMode => {
                "Modo de mantenimiento: el clúster no arranca, para ni vigila nada".into()
            }
            WarningKind::StopAllResources => {
                "Todos los recursos deben estar parados (stop-all-resources)".into()
            }
            WarningKind::ClockSkew { node, dc, ahead_s } => format!(
                "El reloj de {node} va {} s por {} del de {dc}, por el que se rigen las reglas y la caducidad de los fallos",
                ahead_s.unsigned_abs(),
                if *ahead_s > 0 { "delante" } else { "detrás" }
            ),
            WarningKind::NetworkdRemovesAddresses { node } => format!(
                "systemd-networkd quita en {node} las direcciones flotantes cada vez que vuelve a configurar su interfaz"
            ),
            WarningKind::LeftOver { resource, node, effect } => {
                let node = node.as_deref().unwrap_or("su nodo");
                match effect {
                    LeftOver::Move => format!("Un traslado manual retiene {resource} en {node}"),
                    LeftOver::Ban => format!("Un traslado o veto manual aleja {resource} de {node}"),
                    LeftOver::PromotionBan => {
                        format!("Un traslado o veto manual impide promover {resource} en {node}")
                    }
                }
            }
            WarningKind::Blocked { resource } => {
                format!("{resource} está bloqueado tras un fallo: el clúster lo deja como está")
            }
            WarningKind::Displaced(Displaced { resource, displacement, reason, .. }) => {
                let Displacement::Running { nodes, preferred } = displacement else { return None };
                let nodes = Language::Spanish.list(nodes);
                format!("{resource} funciona en {nodes}, no en su preferido {preferred}: {}", es(reason))
            }
            WarningKind::NotEnabledAtBoot { node } => format!("El clúster no arranca cuando arranca {node}"),
            WarningKind::LastVote => {
                "Si falla un nodo más, los demás no tendrán quórum y pararán sus servicios".into()
            }
            WarningKind::NoFailover { node, resources, obstacle } => {
                let verb = if resources.len() == 1 { "funcionará" } else { "funcionarán" };
                let obstacle = match obstacle {
                    Obstacle::Placement(reason) => es(reason),
                    Obstacle::MissingAgent(missing) => es(missing),
                };
                format!("Si falla {node}, {} no {verb} en ningún sitio: {obstacle}", resources.join(", "))
            }
            WarningKind::MissingAgent(missing) => es(missing),
            WarningKind::ShortTimeout { resource, operation, took_ms, timeout_ms } => {
                let [took, timeout] = [*took_ms, *timeout_ms].map(event_log::seconds);
                format!(
                    "{operation} de {resource} tardó {took} y puede tardar {timeout}: si tarda más, contará como fallo"
                )
            }
            WarningKind::Unsupported(_) => return None,
        })
    }
}

/// [`Remedy::note`] in the viewer's language.
pub(crate) fn note(language: Language, remedy: &Remedy) -> Option<String> {
    let spanish = match remedy {
        _ if language == Language::English => return remedy.note(),
        Remedy::ConfirmUnclean(_) => "solo si está apagado con seguridad",
        Remedy::ConfirmPending(_) => "solo si ha visto que está apagado",
        Remedy::UnblockQuorum => "solo si los que faltan están apagados con seguridad",
        Remedy::ShowConstraints => "muestra las reglas",
        Remedy::ShowAttributes => "muestra los atributos de los nodos",
        Remedy::ShowHealthAttributes => "muestra los atributos de salud",
        Remedy::ShowMembers => "muestra los miembros y el historial de aislamiento",
        Remedy::ShowMissingNodes => "muestra quién falta",
        _ => return remedy.note(),
    };
    Some(spanish.into())
}

#[cfg(test)]
mod tests {
    use snapshot::Weight;

    use super::*;

    #[test]
    fn nested_reasons_are_translated_and_others_stay_english() {
        let warning = |kind| Warning { kind, weight: Weight::Notice, remedy: None };
        let held =
            WarningKind::LeftOver { resource: "web".into(), node: Some("n1".into()), effect: LeftOver::Move };
        assert_eq!(es(&warning(held)), "Un traslado manual retiene web en n1");
        let colocation = Colocation {
            origin: ColocationOrigin::Constraint { id: "c1".into(), is_negative: false },
            dependent: "web".into(),
            primary: "ip".into(),
            primary_role: Role::Started,
            missing: Some(MissingPrimary::Stopped),
        };
        assert_eq!(es(&colocation), "la regla c1: web va con ip, que no funciona en ningún sitio");
        let location = ReasonKind::Location { constraint: "here".into(), rule: None, facts: Vec::new() };
        let stuck = WarningKind::NoFailover {
            node: "n1".into(),
            resources: vec!["web".into()],
            obstacle: Obstacle::Placement(location),
        };
        assert_eq!(
            es(&warning(stuck)),
            "Si falla n1, web no funcionará en ningún sitio: la regla de ubicación here"
        );
        assert_eq!(es(&ReasonKind::Other("something new".into())), "something new");
        assert_eq!(NodeCondition::Standby.text(Language::English), "in standby");
    }
}
