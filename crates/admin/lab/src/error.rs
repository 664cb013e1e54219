//! Errors of the lab.

use std::path::PathBuf;

/// What went wrong, and what to do about it.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("no lab is up; start one with: relevo lab up")]
    NotUp,
    #[error(
        "a lab is already up in {dir}; destroy it first with: RELEVO_LAB_DIR={dir} relevo lab down",
        dir = .0.display()
    )]
    AlreadyUp(PathBuf),
    #[error("unknown host {name}; the hosts are: {known}")]
    UnknownHost { name: String, known: String },
    #[error("{name} is powered off; power it on with: relevo lab boot {name}")]
    HostOff { name: String },
    #[error("the cluster has not settled within {seconds} s: {reason}")]
    Unsettled { seconds: u64, reason: String },
    #[error("{0}")]
    Usage(String),
    #[error("{what}: {source}")]
    Io { what: String, source: std::io::Error },
    #[error("{what}: {errno}")]
    System { what: String, errno: sys::Errno },
    #[error("{0}")]
    Failed(String),
}

pub(crate) type Result<T> = std::result::Result<T, Error>;

/// Adds a description of the operation that failed.
pub(crate) trait Context<T> {
    fn context(self, what: impl FnOnce() -> String) -> Result<T>;
}

impl<T> Context<T> for std::io::Result<T> {
    fn context(self, what: impl FnOnce() -> String) -> Result<T> {
        self.map_err(|source| Error::Io { what: what(), source })
    }
}

impl<T> Context<T> for sys::Result<T> {
    fn context(self, what: impl FnOnce() -> String) -> Result<T> {
        self.map_err(|errno| Error::System { what: what(), errno })
    }
}
