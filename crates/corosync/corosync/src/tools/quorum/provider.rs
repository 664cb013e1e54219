//! The daemon's quorum provider, and the opening of the connections to its services.

use corosync_client::{Cfg, Cmap, Quorum, VoteQuorum};

use super::{QuorumError, text, unable};

const VOTEQUORUM: &str = "corosync_votequorum";

pub(super) enum Provider {
    None,
    Votequorum(Box<VoteQuorum>),
    Other(String),
}

impl Provider {
    /// Asks the daemon for its provider, and connects to it if it is votequorum.
    pub fn query(cmap: &mut Cmap, quorum: &Quorum) -> Result<Provider, QuorumError> {
        // The key can be set at run time, but a daemon that started without a provider does not load one.
        if !quorum.is_enabled() {
            return Ok(Provider::None);
        }

        match text(cmap, "quorum.provider").map_err(unable("get the quorum provider"))? {
            Some(name) if name == VOTEQUORUM => open_votequorum().map(Box::new).map(Provider::Votequorum),
            Some(name) => Ok(Provider::Other(name)),
            None => Ok(Provider::None),
        }
    }

    pub fn name(&self) -> Option<&str> {
        match self {
            Provider::None => None,
            Provider::Votequorum(_) => Some(VOTEQUORUM),
            Provider::Other(name) => Some(name),
        }
    }

    pub fn votequorum(&mut self) -> Option<&mut VoteQuorum> {
        match self {
            Provider::Votequorum(votequorum) => Some(votequorum),
            Provider::None | Provider::Other(_) => None,
        }
    }
}

/// The one connection that a change of votes uses. `action` names the change in the error for any other provider.
pub(super) fn require_votequorum(action: &'static str) -> Result<VoteQuorum, QuorumError> {
    match Provider::query(&mut open_cmap()?, &open_quorum()?)? {
        Provider::Votequorum(votequorum) => Ok(*votequorum),
        Provider::None | Provider::Other(_) => Err(QuorumError::NeedsVotequorum(action)),
    }
}

/// Each request opens this connection first, because pcs recognises a stopped daemon by its error.
pub(super) fn open_cmap() -> Result<Cmap, QuorumError> {
    Cmap::open().map_err(|_| QuorumError::Initialize("CMAP"))
}

/// Uses model 1, whose events carry the whole ring ID.
pub(super) fn open_quorum() -> Result<Quorum, QuorumError> {
    Quorum::open_v1().map_err(|_| QuorumError::Initialize("QUORUM"))
}

pub(super) fn open_cfg() -> Result<Cfg, QuorumError> {
    Cfg::open().map_err(|_| QuorumError::Initialise("CFG"))
}

fn open_votequorum() -> Result<VoteQuorum, QuorumError> {
    VoteQuorum::open().map_err(|_| QuorumError::Initialise("VOTEQUORUM"))
}
