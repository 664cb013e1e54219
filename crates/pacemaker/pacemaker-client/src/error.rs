//! Errors of calls to Pacemaker.

use base::{CibError, ExitCode};

use crate::fencing::FenceError;

/// A failed call. [`Error::exit`] gives the tools' exit status.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The daemon is not running.
    #[error("Transport endpoint is not connected")]
    NotConnected,
    /// The host that `CIB_server` names cannot be reached, or has refused the login.
    #[error("cannot connect to the CIB at {server} port {port}: {cause}")]
    RemoteHost { server: String, port: u16, cause: String },
    #[error("no cluster node is connected to the remote node {0}")]
    NoRouter(String),
    /// The daemon denied access to this user.
    #[error("Permission denied")]
    Denied,
    #[error("Timer expired")]
    Timeout,
    /// The daemon's reply violates the protocol.
    #[error("Protocol error: {0}")]
    Protocol(String),
    /// The CIB rejected the operation; `details` lists the offending objects.
    #[error("{error}")]
    Refused { error: CibError, details: Option<Box<xml::Document>> },
    /// The fencer refused, or could not fence.
    #[error("{}", .0.failure)]
    Fencing(FenceError),
    /// The environment does not identify the target CIB unambiguously.
    #[error("{0}")]
    Place(String),
    /// The operation needs the live cluster, but the user is working on a copy.
    #[error("{0}")]
    TrialCopy(String),
    #[error(
        "shadow CIB '{0}' does not exist: create it with 'crm_shadow --create {0}', or run 'unset \
         CIB_shadow' to use the live cluster"
    )]
    NoShadow(String),
    #[error("shadow CIB '{0}' already exists")]
    ShadowExists(String),
    #[error("{path}: {cause}")]
    File { path: String, cause: String },
}

impl Error {
    /// The exit status for this error.
    pub fn exit(&self) -> ExitCode {
        match self {
            Error::NotConnected | Error::RemoteHost { .. } | Error::NoRouter(_) => ExitCode::DISCONNECT,
            Error::Denied => ExitCode::INSUFFICIENT_PRIV,
            Error::Timeout => ExitCode::TIMEOUT,
            Error::Protocol(_) => ExitCode::PROTOCOL,
            Error::Refused { error, .. } => error.exit(),
            Error::Fencing(error) => error.failure.exit(),
            Error::Place(_) | Error::TrialCopy(_) => ExitCode::USAGE,
            Error::NoShadow(_) => ExitCode::NOSUCH,
            Error::ShadowExists(_) => ExitCode::CANTCREAT,
            Error::File { .. } => ExitCode::NOINPUT,
        }
    }

    /// The error message, followed by the fencer's reason or the list of validation errors, if any.
    #[must_use]
    pub fn explained(&self) -> String {
        let mut text = self.to_string();
        if let Error::Fencing(FenceError { reason: Some(reason), .. }) = self
            && *reason != text
        {
            text.push_str(&format!(" ({reason})"));
        }
        if let Error::Refused { details: Some(details), .. } = self {
            let faults = details.child_elements(details.root()).into_iter();
            for fault in faults.filter_map(|fault| details.attr(fault, "message")) {
                text.push('\n');
                text.push_str(fault);
            }
        }
        text
    }

    /// The CIB error, if the CIB rejected the operation.
    pub fn cib(&self) -> Option<CibError> {
        match self {
            Error::Refused { error, .. } => Some(*error),
            Error::NotConnected => Some(CibError::NotConnected),
            _ => None,
        }
    }
}

impl From<qb::ConnectError> for Error {
    fn from(error: qb::ConnectError) -> Self {
        match error {
            qb::ConnectError::NotRunning { .. } | qb::ConnectError::Again { .. } => Error::NotConnected,
            // A remote node that no cluster is connected to.
            qb::ConnectError::System { errno: sys::Errno::REMOTEIO, .. } => Error::NotConnected,
            qb::ConnectError::Access { .. } => Error::Denied,
            qb::ConnectError::Timeout { .. } => Error::Timeout,
            other => Error::Protocol(other.to_string()),
        }
    }
}

impl From<qb::Error> for Error {
    fn from(error: qb::Error) -> Self {
        match error {
            qb::Error::Disconnected => Error::NotConnected,
            qb::Error::Timeout | qb::Error::Again => Error::Timeout,
            other => Error::Protocol(other.to_string()),
        }
    }
}
