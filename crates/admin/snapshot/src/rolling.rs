//! The finding about a rolling run that has not finished.

use base::text;
use status::Remedy;
use status::rolling::{Progress, progress};
use xml::Document;

use crate::{Code, Finding, Observation};

pub(crate) fn finding(cib: &Document) -> Option<Finding> {
    let Progress { pending, failure } = progress(cib)?;
    let node = pending.first().map_or("", String::as_str);

    let summary = match (node, &failure) {
        ("", _) => {
            text!("A rolling run has not finished", "Hay una ejecución de relevo rolling sin terminar")
        }
        (_, Some(_)) => {
            text!("A rolling run has stopped at {node}", "relevo rolling se ha detenido en {node}")
        }
        (_, None) => text!(
            "A rolling run has reached {node}, and has not finished",
            "relevo rolling ha llegado a {node} y no ha terminado"
        ),
    };
    let cause = failure.map(|words| Observation::Detail { node: None, words: event_log::one_line(&words) });
    Some(Finding { cause, ..Finding::notice(Code::Rolling, node, summary, Remedy::ShowRolling) })
}

/// Names the run in each finding that follows from the standby of its node, which only the run may end.
pub(crate) fn keep_node_drained(findings: &mut [Finding]) {
    let Some(run) = findings.iter().find(|it| it.code == Code::Rolling).cloned() else { return };
    let undo = Some(Remedy::EndStandby(run.subject));
    let state = Observation::Finding { summary: run.summary, cause: run.cause.map(Box::new) };

    for finding in findings {
        let is_spare =
            finding.evidence.iter().any(|it| matches!(it, Observation::Spare { is_in_run: true, .. }));
        if finding.remedy == undo {
            finding.remedy = Some(Remedy::ShowRolling);
        }
        if finding.code != Code::Rolling && (is_spare || finding.remedy == Some(Remedy::ShowRolling)) {
            finding.evidence.push(state.clone());
        }
    }
}
