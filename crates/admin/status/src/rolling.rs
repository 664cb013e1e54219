//! The record of a rolling run, as far as displays need it.

use cib_model::nvset::NvSet;
use serde::Deserialize;
use xml::Document;

use crate::Remedy;

/// The name of the property with the record of the run, and the id of its set. pcs and crmsh check the names in the first set.
pub const PROPERTY: &str = "relevo-rolling";

#[derive(Debug, Default, Deserialize)]
pub struct Progress {
    /// The first one is the current node.
    pub pending: Vec<String>,
    pub failure: Option<String>,
}

pub fn set(cib: &Document) -> Option<NvSet<'_>> {
    NvSet::of(cib.root_element().path(&["configuration", "crm_config"])?.find_id(PROPERTY)?)
}

/// The stored record, which is JSON.
pub fn record(cib: &Document) -> Option<&str> {
    set(cib)?.pair(PROPERTY)?.value()
}

/// `None` without an unfinished run. A damaged record names no node; `relevo rolling status` reports the damage.
pub fn progress(cib: &Document) -> Option<Progress> {
    Some(serde_json::from_str(record(cib)?).unwrap_or_default())
}

/// The step that returns a node in standby to service. The node of a run may be half updated, so only the run may return it.
pub fn end_standby(cib: &Document, node: String) -> Remedy {
    let is_in_run = progress(cib).is_some_and(|it| it.pending.first() == Some(&node));
    if is_in_run { Remedy::ShowRolling } else { Remedy::EndStandby(node) }
}
