//! The reports of operations on several nodes, in the terms of this shell.

use std::fmt;

use admin::cluster::MembershipReport;
use admin::remote::{RemoteReport, ReplyError, RequestReport};
use admin::report::Kind;
use admin::{Code, Report, Reporter, Severity};

use crate::output::warn;

/// Warnings about things that this shell has already asked about, or takes care of itself.
const HANDLED: &[Code] = &[
    Code::HostAlreadyInClusterConfig,
    Code::CorosyncConfigReloadNotPossible,
    Code::ClusterRestartRequiredToApplyChanges,
    Code::CibLoadErrorGetNodesForValidation,
];

/// Prints warnings and collects errors. The steps of an operation are not shown; each command reports its own progress.
pub(super) struct Printer(Failures);

/// The errors of an operation.
#[derive(Debug)]
pub struct Failures {
    reports: Vec<Report>,
    is_over_ssh: bool,
    /// Whether `crm --force` would override the errors that can be overridden.
    obeys_force: bool,
}

impl Printer {
    pub fn new(is_over_ssh: bool, obeys_force: bool) -> Printer {
        Printer(Failures { reports: Vec::new(), is_over_ssh, obeys_force })
    }

    pub fn failures(mut self, error: admin::Error) -> Failures {
        // The warnings of a failed validation are dropped: they describe a change that is not made.
        self.0.reports.extend(error.into_reports().into_iter().filter(Report::is_error));
        self.0
    }
}

impl Reporter for Printer {
    fn report(&mut self, report: Report) {
        match report.severity {
            Severity::Error => self.0.reports.push(report),
            Severity::Warning if !HANDLED.contains(&report.code()) => warn(&self.0.text(&report)),
            _ => {}
        }
    }

    /// Commands ask their questions before they start an operation.
    fn confirm(&mut self, _: &Report) -> Option<bool> {
        Some(true)
    }
}

impl Failures {
    pub fn has<K: Kind>(&self, matches: impl Fn(&K) -> bool) -> bool {
        self.reports.iter().filter_map(Report::kind).any(matches)
    }

    /// The text of a report. Where the original advises a command of pcs, the advice is replaced.
    fn text(&self, report: &Report) -> String {
        let unreachable = match (report.kind(), report.kind()) {
            (Some(RequestReport::UnreachableOverSsh { node, reason }), _) => Some((node, reason)),
            (_, Some(ReplyError::Unreachable { node, cause, .. })) => Some((node, cause)),
            _ => None,
        };
        let text = match (unreachable, report.kind()) {
            (Some((node, reason)), _) if self.is_over_ssh => {
                format!(
                    "cannot reach {node} over ssh: {reason} (if keys are missing, run 'crm cluster init ssh')"
                )
            }
            (_, Some(RemoteReport::Incomplete { failed, .. })) if self.is_over_ssh => {
                format!(
                    "the change is incomplete, because a step failed on {}; fix the cause and repeat the command",
                    failed.join(", ")
                )
            }
            _ if let Some(MembershipReport::RemovedNodesOffline { node_list }) = report.kind() => format!(
                "{} could not be reached and kept the cluster's configuration; before it starts there again, run \
                 'crm cluster disable' and delete /etc/corosync/corosync.conf there",
                node_list.join(", ")
            ),
            _ => report.to_string(),
        };
        if report.open_flag().is_some() && self.obeys_force {
            text + "; to override this, use crm --force"
        } else {
            text
        }
    }
}

impl fmt::Display for Failures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.reports.is_empty() {
            return f.write_str("the operation failed");
        }
        f.write_str(&self.reports.iter().map(|report| self.text(report)).collect::<Vec<_>>().join("\n"))
    }
}
