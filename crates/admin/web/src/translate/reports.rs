//! The reports that users of the web UI meet in its own checks. Other reports stay in English, as those of pcs.

use admin::checkpoint::CheckpointReport;
use admin::resource::forecast::ForecastReport;
use admin::{Report, reports};
use status::protection::Verdict;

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

    match report.kind()? {
        CheckpointReport::OtherMembers { nodes } => Some(format!(
            "Los nodos del clúster han cambiado desde este checkpoint ({nodes}), así que no se puede restaurar: el clúster \
             olvidaría un miembro, o haría fencing de un equipo que ya no le pertenece. Revierta los cambios uno a uno"
        )),
        CheckpointReport::Halfway { number } => Some(format!(
            "El checkpoint {number} se escribió en mitad de una orden, así que su configuración está incompleta. Elija \
             «Deshacer» en la fila de esa orden"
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
