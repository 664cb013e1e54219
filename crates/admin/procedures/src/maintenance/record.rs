//! The progress of a rolling run, which is stored in a cluster property.
//!
//! Users other than root may be able to write the CIB. The record therefore has only a digest of the work: what runs on a node,
//! and whether the node reboots, always comes from the administrator's command line.

use std::collections::BTreeSet;

use admin::{Env, Error, reports};
use cib_model::nvset::{self, NvSet};
use serde::{Deserialize, Serialize};
use status::rolling::{PROPERTY, set};
use xml::Document;

use super::Restart;
use super::replicas::Replicas;

reports! {
    pub(super) enum RecordReport {
        Unreadable { reason: String } =
            Other("cannot read the progress of the rolling run ({reason}); 'relevo rolling abandon' removes it"),
        Replaced = Other("another process has continued or abandoned this rolling run"),
        NoSection = Other("unable to access the cluster properties in the CIB"),
    }
}

/// The steps on each node, in their order. Each may be repeated after an interruption.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Step {
    Check,
    /// Standby, or maintenance mode if only the cluster's services restart.
    Withdraw,
    Run,
    Restart,
    Return,
    Verify,
}

impl std::fmt::Display for Step {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Step::Check => "checking the cluster",
            Step::Withdraw => "taking it out of service",
            Step::Run => "running the command",
            Step::Restart => "restarting",
            Step::Return => "returning it to service",
            Step::Verify => "waiting until the cluster is healthy",
        })
    }
}

/// Its serialised form is read by other versions during an upgrade.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The Unix time of the start, which also identifies the run.
    pub started_ms: i64,
    pub done: Vec<String>,
    /// The first one is the current node.
    pub pending: Vec<String>,
    pub step: Step,
    pub(super) work_digest: String,
    pub(super) may_stop: Vec<String>,
    /// As they were before the run.
    pub(super) replicas: Replicas,
    /// Why the run has stopped. Release 0.2.0 has neither this field nor the following ones.
    pub failure: Option<String>,
    /// The command of the current node has failed, and is known not to run any more.
    #[serde(default)]
    pub(super) has_command_ended: bool,
    pub(super) restart: Option<Restart>,
    /// How often the command has been replaced.
    #[serde(default)]
    pub(super) corrections: u32,
    /// The nodes that were in standby before the run.
    #[serde(default)]
    pub(super) drained: Vec<String>,
    /// The one among them that returns to service, if any.
    pub(super) returning: Option<String>,
    /// The changes at the end of maintenance mode that the administrator has been shown, and has yet to accept.
    #[serde(default)]
    pub(super) unaccepted: Vec<String>,
    #[serde(default)]
    pub(super) accepted: Vec<String>,
    /// The keys of the tolerable problems with which the run began.
    pub(super) known_problems: Option<BTreeSet<String>>,
}

impl Record {
    pub(super) fn stays_drained(&self, node: &str) -> bool {
        self.drained.iter().any(|it| it == node) && self.returning.as_deref() != Some(node)
    }

    /// The record of the unfinished run, if there is one.
    ///
    /// # Errors
    /// If it is damaged.
    pub fn read(cib: &Document) -> Result<Option<Record>, Error> {
        let Some(text) = status::rolling::record(cib) else { return Ok(None) };
        serde_json::from_str(text)
            .map_err(|error| Error::failed(RecordReport::Unreadable { reason: error.to_string() }))
    }

    /// Stores it in place of `former`. A run without pending nodes leaves no record.
    pub(super) fn write(&self, env: &mut Env<'_>, former: Option<&Record>) -> Result<(), Error> {
        env.change(|_, cib| {
            if Record::read(cib)?.as_ref() != former {
                return Err(Error::failed(RecordReport::Replaced));
            }
            if self.pending.is_empty() {
                Record::remove(cib);
                return Ok(());
            }

            let section = cib.root_element().path(&["configuration", "crm_config"]);
            let section = section.ok_or_else(|| Error::failed(RecordReport::NoSection))?.id();
            let existing = set(cib).map(NvSet::node);
            let set = existing
                .unwrap_or_else(|| cib.append_with(section, "cluster_property_set", &[("id", PROPERTY)]));
            nvset::set_pair(cib, set, PROPERTY, &serde_json::json!(self).to_string());
            Ok(())
        })
    }

    /// Returns whether there was a record.
    pub(super) fn remove(cib: &mut Document) -> bool {
        let Some(set) = set(cib).map(NvSet::node) else { return false };
        cib.remove(set);
        super::steering::remove(cib);
        true
    }
}
