//! The Spanish for texts that other crates define. The English text is the value's `Display`.
//!
//! No match in these modules has a catch-all arm, so a new kind of reason or warning does not compile without its
//! translation. Exit reasons of agents and the messages of pcs stay in English.

mod fencing;
mod health;
mod incidents;
mod properties;
mod reasons;

use std::fmt::Display;

use event_log::history::GapReason;
use simulate::why::{Displaced, Displacement};
use snapshot::{LeftOver, MissingAgent, Obstacle, Warning, WarningKind};
use status::Remedy;
use status::silenced::Topic;

pub(crate) use incidents::outcome;
pub(crate) use properties::property;

use crate::Language;

pub(crate) trait Translate: Display {
    fn spanish(&self) -> String;

    fn text(&self, language: Language) -> String {
        match language {
            Language::English => self.to_string(),
            Language::Spanish => self.spanish(),
        }
    }
}

impl Translate for MissingAgent {
    fn spanish(&self) -> String {
        let Self { resource, agent, node, dependency } = self;
        match dependency {
            None => format!("El agente {agent} de {resource} no está instalado en {node}"),
            Some(exit_reason) => format!("En {node} falta una dependencia de {resource}: {exit_reason}"),
        }
    }
}

impl Translate for Displaced {
    fn spanish(&self) -> String {
        let (resource, reason, list) =
            (&self.resource, self.reason.spanish(), |nodes| Language::Spanish.list::<String>(nodes));
        match &self.displacement {
            Displacement::Running { nodes, preferred } => {
                format!(
                    "{resource} se ejecuta en {} y no en su nodo preferido, {preferred}: {reason}",
                    list(nodes)
                )
            }
            Displacement::Promoted { nodes, preferred } => {
                format!(
                    "{resource} está promovido en {} y no en su nodo preferido, {preferred}: {reason}",
                    list(nodes)
                )
            }
            Displacement::NotPromoted { best } => {
                format!("{resource} no está promovido en ningún nodo, ni siquiera en {best}: {reason}")
            }
        }
    }
}

impl Translate for Warning {
    fn spanish(&self) -> String {
        match &self.kind {
            WarningKind::NoQuorum => {
                "Esta partición no tiene quórum: los recursos que lo requieren están detenidos".into()
            }
            WarningKind::WaitForAll => {
                "No se inicia ningún recurso hasta que todos los nodos se hayan unido una vez (wait_for_all). Si están \
                 en marcha, revise el cortafuegos (puerto UDP 5405) y corosync-cfgtool -s"
                    .into()
            }
            WarningKind::Unprotected(verdict) => verdict.spanish(),
            WarningKind::PendingFencing(pending) => pending.spanish(),
            WarningKind::MaintenanceMode => {
                "Modo de mantenimiento: el clúster no inicia, detiene ni monitoriza recursos".into()
            }
            WarningKind::StopAllResources => {
                "Todos los recursos están detenidos por la propiedad stop-all-resources".into()
            }
            WarningKind::ClockSkew { node, dc, ahead_s } => format!(
                "El reloj de {node} va {} s {} respecto al de {dc}, que rige las reglas y la caducidad de los fallos",
                ahead_s.unsigned_abs(),
                if *ahead_s > 0 { "adelantado" } else { "atrasado" }
            ),
            WarningKind::InterfaceDown { node, interface } => format!(
                "Hay una IP virtual en la interfaz {interface} de {node}, que está caída: repare el enlace o mueva la dirección"
            ),
            WarningKind::NetworkdRemovesAddresses { node } => {
                format!(
                    "En {node}, systemd-networkd elimina las IP virtuales cada vez que reconfigura la interfaz"
                )
            }
            WarningKind::LeftOver { resource, node, effect } => {
                let node = node.as_deref().unwrap_or("su nodo");
                match effect {
                    LeftOver::Move => {
                        format!("Una restricción creada por un move mantiene {resource} en {node}")
                    }
                    LeftOver::Ban => {
                        format!("Una restricción creada por un move o ban excluye {resource} de {node}")
                    }
                    LeftOver::PromotionBan => format!(
                        "Una restricción creada por un move o ban impide promover {resource} en {node}"
                    ),
                }
            }
            WarningKind::Unmanaged { resource } => {
                format!("{resource} no está gestionado: el clúster no lo recuperará")
            }
            WarningKind::NotificationFailed { target, reason } => {
                format!("No se pudo enviar la última notificación a {target}: {reason}")
            }
            WarningKind::Blocked { resource } => {
                format!("{resource} está bloqueado tras un fallo: el clúster no lo recuperará")
            }
            WarningKind::Displaced(displaced) => displaced.spanish(),
            WarningKind::NotEnabledAtBoot { node } => {
                format!("Los servicios del clúster no están habilitados en el arranque de {node}")
            }
            WarningKind::FenceRace => {
                "No hay retardo de fencing: si los dos nodos pierden el contacto, ambos pueden recibir fencing".into()
            }
            WarningKind::HeldAction(explanation) => format!("El DC retiene una acción: {explanation}"),
            WarningKind::LostChanges(lost) => format!(
                "La CIB de otro nodo ha descartado cambios de configuración hechos con los nodos separados; para \
                 verlos: {}; para aplicarlos de nuevo: {}; después, borre {}",
                lost.show_command, lost.apply_command, lost.file
            ),
            WarningKind::LastVote => {
                "Si falla un nodo más, el clúster perderá el quórum y detendrá sus recursos".into()
            }
            WarningKind::NoFailover { node, resources, obstacle } => {
                let verb = if resources.len() == 1 { "podrá" } else { "podrán" };
                let obstacle = match obstacle {
                    Obstacle::Placement(reason) => reason.spanish(),
                    Obstacle::MissingAgent(missing) => missing.spanish(),
                };
                format!(
                    "Si falla {node}, {} no {verb} ejecutarse en otro nodo: {obstacle}",
                    resources.join(", ")
                )
            }
            WarningKind::MissingAgent(missing) => missing.spanish(),
            WarningKind::Hazard(hazard) => hazard.spanish(),
            WarningKind::ShortTimeout { resource, operation, took_ms, timeout_ms } => {
                let [took, timeout] = [*took_ms, *timeout_ms].map(event_log::seconds);
                format!(
                    "La operación {operation} de {resource} tardó {took} y su timeout es de {timeout}: si lo supera, contará como fallo"
                )
            }
        }
    }
}

impl Translate for GapReason {
    fn spanish(&self) -> String {
        let text = match self {
            Self::BeforeLog => "antes de la primera entrada del registro de eventos",
            Self::NotRunning => {
                "el clúster no estaba en ejecución en este nodo y ningún otro nodo aportó los eventos"
            }
            Self::NoQuorum => {
                "este nodo no tenía quórum, por lo que los recursos pudieron ejecutarse en otra partición"
            }
            Self::Partitioned => "este nodo estaba separado de los demás",
        };
        text.into()
    }
}

/// The description of a kind of warning.
pub(crate) fn topic(language: Language, topic: Topic) -> &'static str {
    let spanish = match topic {
        Topic::AgentMissing => "En un nodo falta el agente de un recurso",
        Topic::Boot => "Los servicios del clúster no están habilitados en el arranque",
        Topic::Clocks => "El reloj de un nodo difiere del de los demás",
        Topic::ColocationLimit => "Las colocaciones forman demasiadas cadenas",
        Topic::Degraded => "Un recurso funciona, pero está degradado",
        Topic::Node => "Un nodo está fuera de línea o no está sano, o le falla un enlace o un disco",
        Topic::Unfenceable => "No se puede hacer fencing de un nodo",
        Topic::Displaced => "Un recurso no está en su nodo preferido",
        Topic::FenceAction => "Un dispositivo de fencing tiene la opción 'action'",
        Topic::FenceAgents => "No hay agentes de fencing instalados",
        Topic::FenceCycle => "Un dispositivo de fencing tiene method=cycle",
        Topic::Firewall => "firewalld no permite el servicio high-availability",
        Topic::FenceRace => "Los dos nodos no tienen retardo de fencing",
        Topic::LastVote => "Si falla un nodo más, se pierde el quórum",
        Topic::LeftOver => "Un move o ban ha dejado una restricción",
        Topic::Network => "systemd-networkd puede eliminar las IP virtuales",
        Topic::NoSurvivor => "Un recurso no puede conmutar a otro nodo",
        Topic::Password => "hacluster no tiene contraseña",
        Topic::Pcsd => "pcsd no está en ejecución o no está autenticado",
        Topic::Protection => "El fencing está deshabilitado",
        Topic::Unmanaged => "Un recurso no está gestionado",
        Topic::ShortTimeout => "Una operación se ha acercado a su timeout",
    };
    language.say(topic.about(), spanish)
}

/// [`Remedy::note`] in the viewer's language.
pub(crate) fn note(language: Language, remedy: &Remedy) -> Option<String> {
    use Remedy as R;
    let spanish = match remedy {
        _ if language == Language::English => return remedy.note(),
        R::ShowUtilization(id) => {
            return Some(format!(
                "muestra las capacidades; para los requisitos: pcs resource utilization {id}"
            ));
        }
        R::RepairFenceDevice { node, .. } => {
            return Some(format!("tras repararlo: pcs stonith history cleanup {node}"));
        }
        R::FenceNode(_) => "si el fencing ha fallado, después de reparar el dispositivo",
        R::ConfirmUnclean(_) | R::ConfirmPending(_) => "solo si ha comprobado que el nodo está apagado",
        R::UnblockQuorum => "solo si ha comprobado que los nodos que faltan están apagados",
        R::EnableAtBoot => "o, si es intencionado: relevo warnings silence boot",
        R::ListWatchdogs => "en ese nodo; si no aparece ninguno, cargue el controlador del watchdog",
        R::ShowDisk(_) => "en ese nodo; después vuelva a conectar el disco",
        R::SetUpSbdDisks { .. } => "con el clúster detenido",
        R::SetSbdTimeout(_) => "después reinicie el clúster y vuelva a definir stonith-watchdog-timeout",
        R::CleanUpResource(_) => "tras corregir la causa",
        R::ShowConstraints => "muestra las restricciones",
        R::ShowAttributes => "muestra los atributos de los nodos",
        R::ShowPromotionScores => "muestra las puntuaciones de promoción y los demás atributos del agente",
        R::ShowHealthAttributes => "muestra los atributos de salud",
        R::ShowMembers => "muestra los miembros y el historial de fencing",
        R::ShowMissingNodes => "muestra los miembros y los votos",
        R::CreateFenceDevice => "o, con riesgo de split brain, pcs property set stonith-enabled=false",
        R::EnableResource(_)
        | R::ManageResource(_)
        | R::TestNotification(_)
        | R::ClearResource(_)
        | R::ExplainResource(_)
        | R::RaiseTimeout { .. }
        | R::InstallAgent { .. }
        | R::ShowQuorum
        | R::StartNode(_)
        | R::EndStandby(_)
        | R::EndMaintenance(_)
        | R::SetMeta { .. }
        | R::DeleteTransientAttribute { .. }
        | R::SetProperty { .. }
        | R::UnifyProperty { .. }
        | R::SynchronizeClocks
        | R::KeepVirtualIps { .. }
        | R::ListFenceAgents
        | R::ShowFenceDevices
        | R::ShowFenceDevice(_)
        | R::EnableFenceDevice(_)
        | R::RecheckFenceDevice(_)
        | R::RaiseFenceTimeout { .. }
        | R::InstallFenceAgents { .. }
        | R::FixFencing(_)
        | R::SetTimeout { .. }
        | R::RemoveTwoNode
        | R::ResetTokenTimeout
        | R::DelayFencing(_)
        | R::Protect
        | R::ProtectWithWitness
        | R::ShowSbd => return remedy.note(),
    };
    Some(spanish.into())
}

#[cfg(test)]
mod tests {
    use snapshot::Weight;

    use super::*;

    /// The compiler notices a new remedy, but not a new note of an existing one.
    #[test]
    fn remedies_without_a_spanish_note_have_no_english_one() {
        use Remedy as R;
        let text = String::new;
        let named = [
            R::EnableResource,
            R::ManageResource,
            R::CleanUpResource,
            R::ClearResource,
            R::ExplainResource,
            R::StartNode,
            R::EndStandby,
            R::EndMaintenance,
            R::ShowFenceDevice,
            R::EnableFenceDevice,
            R::RecheckFenceDevice,
        ];
        let others = [
            R::RaiseTimeout { resource: text(), operation: text(), interval: None, timeout_s: 1 },
            R::InstallAgent { package: None, resource: text() },
            R::SetMeta { resource: text(), name: "", value: "" },
            R::SetProperty { name: "", value: true },
            R::KeepVirtualIps { network_file: text() },
            R::RaiseFenceTimeout { device: text(), operation: text() },
            R::InstallFenceAgents { device: text() },
            R::FixFencing(fencer::lint::Fix::set("", "", "")),
            R::ShowQuorum,
            R::SynchronizeClocks,
            R::ListFenceAgents,
            R::ShowFenceDevices,
            R::ShowSbd,
        ];
        for remedy in named.map(|remedy| remedy(text())).into_iter().chain(others) {
            assert!(
                remedy.note().is_none() || remedy.note() != note(Language::Spanish, &remedy),
                "{remedy:?}"
            );
        }
    }

    #[test]
    fn nested_reasons_are_translated() {
        let location =
            simulate::why::ReasonKind::Location { constraint: "here".into(), rule: None, facts: Vec::new() };
        let kind = WarningKind::NoFailover {
            node: "n1".into(),
            resources: vec!["web".into()],
            obstacle: Obstacle::Placement(location),
        };
        let warning = Warning { kind, weight: Weight::Notice, remedy: None };
        assert_eq!(
            warning.text(Language::Spanish),
            "Si falla n1, web no podrá ejecutarse en otro nodo: la restricción de ubicación here"
        );
        assert_eq!(warning.text(Language::English), warning.to_string());
    }
}
