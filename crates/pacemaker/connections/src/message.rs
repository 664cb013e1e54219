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
        /// The virtual IPs that it holds.
        held: Vec<IpAddr>,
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_notation_of_release_0_6_is_kept() {
        for text in [
            r#"{"begin":{"host":["192.0.2.11"],"held":["192.0.2.10"],"is_first":true}}"#,
            r#""complete""#,
            r#"{"opened":[{"s":"192.0.2.10:80","c":"198.51.100.7:4000"}]}"#,
            r#"{"closed":[{"s":"[2001:db8::10]:80","c":"[2001:db8::7]:4000"}]}"#,
            r#"{"abandoned":[]}"#,
            r#"{"released":"192.0.2.10"}"#,
            r#"{"offer":{"address":"192.0.2.10","via":"192.0.2.11","remaining_ms":30000,"open":null}}"#,
            r#"{"taken":{"address":"192.0.2.10","forwards_to":1,"own":["192.0.2.12"]}}"#,
        ] {
            assert_eq!(Message::decode(text).unwrap().encode(), text);
        }
    }
}
