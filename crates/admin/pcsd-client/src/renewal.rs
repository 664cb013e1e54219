//! Relevo's own call that replaces the token which the nodes of a cluster share for a host. A former node has that token too.

use serde::{Deserialize, Serialize};

pub const CALL: &str = "relevo_renew_token";

/// The field `data_json` of the call.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Renewal {
    /// The caller's token for the host. It is revoked together with those in the host's own known-hosts file.
    pub token: Option<String>,
    /// The hosts whose SSH keys are withdrawn. If there are any, all tokens of `hacluster` are revoked.
    pub former: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Renewed {
    /// `None` if there was no token to revoke.
    pub token: Option<String>,
    /// All hosts in its known-hosts file.
    pub known: Vec<String>,
    /// Those of them whose token was revoked: the names of the host itself.
    pub own_names: Vec<String>,
    /// Why an SSH key could not be withdrawn.
    pub key_problem: Option<String>,
}
