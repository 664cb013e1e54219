//! The finding about a rolling run that has not finished.

use status::Remedy;
use status::rolling::{Progress, progress};
use wording::Summary;
use xml::Document;

use crate::{Code, Finding, Observation};

pub(crate) fn finding(cib: &Document) -> Option<Finding> {
    let Progress { pending, failure } = progress(cib)?;
    let node = pending.first().map_or("", String::as_str);

    let summary = match (node, &failure) {
        ("", _) => Summary::RollingUnfinished,
        (_, Some(_)) => Summary::RollingStopped { node: node.into() },
        (_, None) => Summary::RollingReached { node: node.into() },
    };
    let cause =
        failure.map(|words| Observation::Detail { node: None, words: event_log::one_line(&words).into() });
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
