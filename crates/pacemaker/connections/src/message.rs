//! What the nodes tell each other. Nodes of different releases exchange these messages, so their notation must not change.

use std::net::IpAddr;

use base::NodeId;
use serde::{Deserialize, Serialize};

use crate::Connection;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// The sender is about to report all of its connections as opened.
    Begin {
        /// Its addresses in the cluster's networks.
        host: Vec<IpAddr>,
        /// Its controller has just started, so whatever the previous one has installed is gone.
        is_first: bool,
    },
    /// The connections that the sender had before [`Message::Begin`], and has not reported since, are gone.
    Complete,
    Opened(Vec<Connection>),
    /// Their clients know that they have ended.
    Closed(Vec<Connection>),
    /// They have ended, but their clients may not know.
    Abandoned(Vec<Connection>),
    /// The same for all of the sender's connections to this address. Its handover has ended too.
    Released(IpAddr),
    /// The sender no longer holds the address, but finishes its connections. It repeats this as their number changes.
    Offer(Offer),
    /// The sender now holds the address.
    Taken {
        address: IpAddr,
        /// The node whose offer it has accepted.
        forwards_to: Option<NodeId>,
        /// Its own addresses on the interface.
        own: Vec<IpAddr>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offer {
    pub address: IpAddr,
    /// The sender's own address, to which the new holder forwards the old connections.
    pub via: IpAddr,
    pub remaining_ms: u32,
    /// `None` until the connections have been counted.
    pub open: Option<usize>,
}

impl Message {
    #[must_use]
    pub fn encode(&self) -> String {
        // Serialisation fails only for maps with non-string keys, and there are none.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Returns `None` for a message of a later release.
    #[must_use]
    pub fn decode(text: &str) -> Option<Message> {
        serde_json::from_str(text).ok()
    }
}
