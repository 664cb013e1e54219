//! Writing the known-hosts file, with support for dry runs.

use std::path::Path;

use pcsd_client::known_hosts::{Error, Host, KnownHosts};

use crate::{dry_run, files};

/// # Errors
/// When the file cannot be written.
pub fn save(known: &mut KnownHosts, path: &Path) -> Result<(), Error> {
    if !dry_run::is_on() {
        return known.save(path);
    }
    files::may_change(path).map_err(|source| Error::Write { path: path.into(), source })?;
    dry_run::note(difference(known, path));
    Ok(())
}

/// How the file would change, without the tokens.
fn difference(new: &KnownHosts, path: &Path) -> String {
    let old = KnownHosts::load(path).unwrap_or_default();
    let shown = |all: &KnownHosts| -> String {
        let line = |host: &Host| {
            let is_new = old.hosts.get(&host.name).is_none_or(|known| known.token != host.token);
            let token = if is_new { ", with a new token" } else { "" };
            format!("{} at {} port {}{token}\n", host.name, host.address, host.port)
        };
        all.hosts.values().map(line).collect()
    };
    dry_run::lines::change(&path.display().to_string(), Some(&shown(&old)), &shown(new))
}
