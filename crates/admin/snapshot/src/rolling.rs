//! The finding about a rolling run that has not finished.

use base::text;
use cib_model::nvset::NvSet;
use serde::Deserialize;
use status::Remedy;
use xml::Document;

use crate::{Code, Finding, Observation};

/// The name of the property with the record of the run, and the id of its set. pcs and crmsh check the names in the first set.
pub const PROPERTY: &str = "relevo-rolling";

/// The part of the record that the status shows.
#[derive(Default, Deserialize)]
struct Progress {
    /// The first one is the current node.
    pending: Vec<String>,
    failure: Option<String>,
}

pub fn set(cib: &Document) -> Option<NvSet<'_>> {
    NvSet::of(cib.root_element().path(&["configuration", "crm_config"])?.find_id(PROPERTY)?)
}

/// The stored record, which is JSON.
pub fn record(cib: &Document) -> Option<&str> {
    set(cib)?.pair(PROPERTY)?.value()
}

pub(crate) fn finding(cib: &Document) -> Option<Finding> {
    // `relevo rolling status` reports a damaged record.
    let Progress { pending, failure } = serde_json::from_str(record(cib)?).unwrap_or_default();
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

/// The run has drained its node, which may be half updated. Only the run may return it to service.
pub(crate) fn keep_node_drained(findings: &mut [Finding]) {
    let Some(run) = findings.iter().find(|it| it.code == Code::Rolling) else { return };
    let undo = Some(Remedy::EndStandby(run.subject.clone()));

    for finding in findings.iter_mut().filter(|it| it.remedy == undo) {
        finding.remedy = Some(Remedy::ShowRolling);
    }
}
