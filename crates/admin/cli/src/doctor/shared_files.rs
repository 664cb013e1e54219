//! Checks the files that pcsd shares between the nodes: the permissions and the known hosts.

use std::io::ErrorKind;
use std::path::Path;

use pcsd_client::known_hosts::KnownHosts;
use pcsd_client::settings::Settings;
use pcsd_client::shared::{self, Error, Replica, SharedFile};
use serde_json::Value;

use super::{Check, failed};

const DIRECTORY: &str = "/var/lib/pcsd";

/// This host's copies that are unreadable or damaged.
pub(super) fn unusable() -> impl Iterator<Item = Check> {
    let directory = Path::new(DIRECTORY);
    let errors = [shared::load::<Settings>(directory).err(), shared::load::<KnownHosts>(directory).err()];
    // Only root may read the directory.
    let is_denied = |error: &Error| matches!(error, Error::Unreadable { source, .. } if source.kind() == ErrorKind::PermissionDenied);
    errors
        .into_iter()
        .flatten()
        .filter(move |it| !is_denied(it))
        .map(|it| failed(it, format!("ls -l {DIRECTORY}")))
}

/// The copies in a node's response to `get_configs` that differ from the local ones.
pub(super) fn differences(response: &str) -> Vec<Check> {
    let response = admin::remote::json(response);
    if response["status"] != "ok" {
        return Vec::new();
    }

    let settings = difference::<Settings>(&response, "the permissions and the list of clusters");
    settings.into_iter().chain(difference::<KnownHosts>(&response, "the tokens for other hosts")).collect()
}

fn difference<F: SharedFile>(response: &Value, subject: &str) -> Option<Check> {
    let ours = shared::load::<F>(Path::new(DIRECTORY)).ok()?;
    let theirs = Replica::<F>::in_response(response).map(|replica| replica.content).unwrap_or_default();
    if ours.has_same_content(&theirs) {
        return None;
    }

    let text = format!(
        "its {DIRECTORY}/{}, with {subject}, differs from the local one (version {} there, {} here)",
        F::NAME,
        theirs.version(),
        ours.version()
    );
    let remedy = format!(
        "wait a minute for pcsd to synchronize it; if it does not, see {DIRECTORY}/cfgsync_ctl and \
         /var/log/pcsd/pcsd.log"
    );
    Some(failed(text, remedy))
}
