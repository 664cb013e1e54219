//! The reports that users of the web UI meet in its own checks. Other reports stay in English, as those of pcs.

use admin::checkpoint::CheckpointReport;
use admin::resource::forecast::ForecastReport;
use admin::{Report, reports};
use procedures::undo::UndoReport;
use status::protection::Verdict;
use vip::RemovalReport;

use super::Translate;

reports! {
    pub enum WebReport {
        FencingGap { english: String, spanish: String } = Other(
            "{english}. If that node fails, its resources are not recovered. Add it to a fence device"
        ),
    }
}

impl WebReport {
    pub fn fencing_gap(verdict: &Verdict) -> WebReport {
        WebReport::FencingGap { english: verdict.to_string(), spanish: verdict.spanish() }
    }
}

/// `None` if the report has no translation.
pub fn spanish_report(report: &Report) -> Option<String> {
    if let Some(WebReport::FencingGap { spanish, .. }) = report.kind() {
        return Some(format!(
            "{spanish}. Si ese nodo falla, sus recursos no se recuperan. Añádalo a un dispositivo de fencing"
        ));
    }
    if let Some(ForecastReport::FencingPending { nodes }) = report.kind() {
        return Some(format!(
            "El clúster está esperando el fencing de {nodes}. Hasta que se complete, un recurso que se detenga no podrá \
             iniciarse en otro nodo, así que no se ha cambiado nada. Espere al fencing, o repárelo si falla"
        ));
    }
    if let Some(removal) = report.kind() {
        return Some(spanish_removal(removal));
    }

    if let Some(undo) = report.kind() {
        return spanish_undo(undo);
    }

    match report.kind()? {
        CheckpointReport::OtherMembers { nodes } => Some(format!(
            "Los nodos del clúster han cambiado desde este checkpoint ({nodes}), así que no se puede restaurar: el clúster \
             olvidaría un miembro, o haría fencing de un equipo que ya no le pertenece. Revierta los cambios uno a uno"
        )),
        CheckpointReport::Halfway { number } => Some(format!(
            "El checkpoint {number} se escribió en mitad de una orden, así que su configuración está incompleta. Deshaga \
             esa orden entera; aparece en el historial y en 'relevo undo'"
        )),
        CheckpointReport::AdoptedService { id } => Some(format!(
            "Restaurar este checkpoint detendría {id} en todos los nodos, aunque quizá ya estaba en ejecución antes de que el \
             clúster lo adoptara. Para que siga en ejecución, revierta los cambios uno a uno: 'relevo vip remove', o repetir \
             'relevo vip add' sin --service, no lo detiene. Si debe detenerse, deshabilítelo antes"
        )),
        CheckpointReport::UnorderedStops { ids } => Some(format!(
            "Restaurar este checkpoint eliminaría los recursos en ejecución {ids} y los detendría todos a la vez, sin \
             respetar los grupos ni las restricciones de orden. Deshabilítelos antes, y repita esto cuando se hayan detenido"
        )),
        CheckpointReport::ListFailed { .. }
        | CheckpointReport::Unreadable { .. }
        | CheckpointReport::NoConfiguration => None,
    }
}

fn spanish_undo(report: &UndoReport) -> Option<String> {
    Some(match report {
        UndoReport::ChangedSince { id } => {
            format!(
                "Esta orden no se puede deshacer, porque otra posterior ha cambiado {id}. Deshaga antes la posterior"
            )
        }
        UndoReport::Dangling { id } => format!(
            "Esta orden no se puede deshacer, porque {id} haría referencia a algo que no existe. Deshaga antes la orden \
             posterior que lo añadió o que eliminó su destino"
        ),
        UndoReport::StillActive { ids } => format!(
            "No se ha deshecho nada, porque estos recursos se eliminarían pero no se detienen: {ids}. Compruebe si están \
             sin gestionar o bloqueados"
        ),
        UndoReport::Stopping { .. } | UndoReport::LeftDisabled { .. } | UndoReport::ServiceKept { .. } => {
            return None;
        }
    })
}

fn spanish_removal(report: &RemovalReport) -> String {
    match report {
        RemovalReport::NoSuccessor { id, holder } => format!(
            "{holder} tiene {id}, y ninguno de los nodos restantes está igual de sano. 'relevo vip' muestra sus problemas"
        ),
        RemovalReport::WouldStop { ids, nodes } => format!(
            "Sin {nodes}, estos servicios no funcionarían en ninguno de los nodos restantes: {ids}. \
             'relevo what-if --standby NODO' muestra el motivo"
        ),
        RemovalReport::WouldStay { ids, nodes } => format!(
            "Estos recursos seguirían en ejecución en {nodes}, fuera del control del clúster: {ids}. Compruebe si están \
             sin gestionar o bloqueados"
        ),
        RemovalReport::Unpredictable { nodes, reason } => {
            format!("No se sabe si los servicios funcionarían sin {nodes}: {reason}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_refusals_about_a_virtual_ip_are_translated() {
        for report in [
            Report::new(CheckpointReport::AdoptedService { id: "n3".into() }),
            Report::new(RemovalReport::WouldStop { ids: "db".into(), nodes: "n3".into() }),
        ] {
            assert!(spanish_report(&report).is_some_and(|text| text.contains("n3")), "{report}");
        }
    }
}
