//! Health in Spanish. The agents' and checks' own words stay in English.

use event_log::health::{Origin, Problem, Reason};

use super::Translate;

impl Translate for Problem {
    fn spanish(&self) -> String {
        let id = self.resource.as_deref().unwrap_or("el clúster");
        let node = self.node.as_deref().unwrap_or_default();
        let text = match &self.reason {
            Reason::NotRunning if self.origin == Origin::Transition && self.detail.is_none() => {
                format!("{id} se está iniciando")
            }
            Reason::NotRunning => format!("{id} no está disponible"),
            Reason::NoPrimary => format!("{id} no tiene ninguna instancia promovida"),
            Reason::MissingInstances { active, wanted } => {
                format!("{id} tiene {active} de {wanted} instancias")
            }
            Reason::NoFailover => format!("{id} no tiene ningún nodo al que conmutar"),
            Reason::RunsTwice { nodes } => {
                format!("{id} se encontró activo a la vez en {}", nodes.join(" y "))
            }
            Reason::MayRunTwice => {
                format!("{id} puede estar activo a la vez en {node} y en un nodo aislado o bloqueado")
            }
            Reason::Unconfirmed => format!("se desconoce el estado de {id}"),
            Reason::Unmonitored => format!("{id} está en mantenimiento y no se supervisa"),
            Reason::FailureIgnored => format!("{id} tiene un fallo que se ignora por configuración"),
            Reason::CheckFailed { .. } => format!("la comprobación de {id} falló en {node}"),
            Reason::Pinned => {
                format!("{node} supera las comprobaciones, pero la configuración impide mover {id} allí")
            }
            Reason::Flapping { failures } => {
                format!("{id} falla repetidamente ({failures} veces hasta ahora)")
            }
            Reason::FenceDeviceFailed => format!("el dispositivo de fencing {id} ha fallado"),
            Reason::NodeOffline => format!("el nodo {node} está fuera de línea"),
            Reason::NodeUnclean => format!("el nodo {node} está pendiente de fencing"),
            Reason::NoQuorum => "esta partición no tiene quórum".into(),
            Reason::NodeUnhealthy => format!("el nodo {node} no está sano"),
            Reason::Unfenceable => "el fencing fallaría".into(),
            Reason::LastVote => "la pérdida de un nodo costaría el quórum".into(),
            Reason::Unreadable => "no se pueden leer los datos del demonio".into(),
            Reason::NoDc => "no se ha elegido ningún DC".into(),
            Reason::LinkDown { link, peer } => format!("el enlace {link} de {node} a {peer} está caído"),
            Reason::DiskFull { path } => format!("el sistema de archivos de {path} en {node} está lleno"),
            Reason::Other => format!("{id} tiene un problema"),
        };

        match &self.detail {
            Some(detail) => format!("{text} ({detail})"),
            None => text,
        }
    }
}
