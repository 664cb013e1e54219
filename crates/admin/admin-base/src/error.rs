//! How an operation fails.

use crate::report::{Kind, Report};

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// One error ended the operation.
    #[error("{0}")]
    Failed(Report),
    /// Validation found at least one error. Its warnings are included, in the order in which they were found.
    #[error("{}", .0.iter().map(Report::to_string).collect::<Vec<_>>().join("\n"))]
    Invalid(Vec<Report>),
    /// The errors have already gone to the reporter.
    #[error("the operation failed")]
    Reported,
}

impl Error {
    pub fn failed(kind: impl Kind) -> Error {
        Error::Failed(Report::new(kind))
    }

    /// The reports that have not yet gone to the reporter.
    pub fn into_reports(self) -> Vec<Report> {
        match self {
            Error::Failed(report) => vec![report],
            Error::Invalid(reports) => reports,
            Error::Reported => Vec::new(),
        }
    }
}

/// A validation that fails with its first finding.
impl From<Report> for Error {
    fn from(report: Report) -> Error {
        Error::Invalid(vec![report])
    }
}
