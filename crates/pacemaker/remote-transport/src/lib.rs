//! Non-blocking TCP and TLS links that carry Pacemaker's framed XML: for remote nodes, and for access to the CIB from another
//! host.
//!
//! Start with [`Links`]: poll its descriptor, and call [`Links::dispatch`] when it is readable. No call blocks, so a slow or
//! dead peer never delays the others.

mod link;
mod links;
mod resolver;
mod security;

use std::io;
use std::path::PathBuf;

pub use links::{Event, Links};
use pacemaker_wire::stream::StreamError;
pub use security::{Credentials, Security};

/// Why a link has ended or could not be made.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error("cannot read the key {}: {cause}", .path.display())]
    NoKey { path: PathBuf, cause: String },
    /// GnuTLS is missing, or refuses this host's certificates or settings.
    #[error(transparent)]
    Setup(sys::tls::Error),
    #[error("the host name does not resolve")]
    UnknownHost,
    #[error("{}", without_number(.0))]
    Io(#[from] io::Error),
    #[error("the peer closed the connection")]
    Closed,
    #[error("the peer closed the connection during the TLS handshake")]
    ClosedInHandshake,
    #[error("the peer closed the connection in the middle of a message")]
    Truncated,
    /// One side has refused the other's key or certificate.
    #[error("{0}")]
    Rejected(String),
    /// An established TLS session has failed.
    #[error("{0}")]
    Tls(String),
    #[error(transparent)]
    Stream(#[from] StreamError),
    #[error("the peer does not read: more than {} bytes wait for it", link::MAX_QUEUED_BYTES)]
    Backlog,
    #[error("the peer did not authenticate within {} s", links::AUTHENTICATION_MS / 1_000)]
    Unauthenticated,
    #[error("more than {} connections wait to authenticate", links::MAX_UNTRUSTED)]
    Crowded,
}

/// The system's description of an error, without Rust's "(os error N)".
fn without_number(error: &io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or(&text).to_string()
}
