//! Which tokens a host has and accepts, in a form that discloses none of them.

use std::collections::{BTreeMap, BTreeSet};

use pcsd_client::known_hosts::digest;
use serde::{Deserialize, Serialize};

use crate::remote::KnownHosts;
use crate::{Paths, pcsd};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trust {
    /// The digest of its token for each known host.
    held: BTreeMap<String, String>,
    /// Those of these digests whose token it has issued itself.
    accepted: BTreeSet<String>,
    /// Its file of issued tokens cannot be read, so it accepts none.
    pub is_damaged: bool,
}

impl Trust {
    /// `None` if the known-hosts file cannot be read.
    pub fn of_this_host(paths: &Paths) -> Option<Trust> {
        let known = KnownHosts::load_lossy(&paths.known_hosts).ok()?;
        let issued = pcsd::read_tokens(paths);
        let is_issued = |token: &str| issued.iter().flatten().any(|entry| entry["token"] == token);

        let hosts = || known.hosts.values();
        Some(Trust {
            held: hosts().map(|host| (host.name.clone(), digest(&host.token))).collect(),
            accepted: hosts().filter(|host| is_issued(&host.token)).map(|host| digest(&host.token)).collect(),
            is_damaged: issued.is_err(),
        })
    }

    /// Whether this host has the token that the node `name` accepts from all nodes.
    pub fn reaches(&self, name: &str, node: &Trust) -> bool {
        self.held.get(name).is_some_and(|token| node.accepted.contains(token))
    }
}
