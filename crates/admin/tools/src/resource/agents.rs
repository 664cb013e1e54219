//! Listing agents and printing their metadata.

use std::path::{Path, PathBuf};

use admin::agent::raw::{self, MetadataError};
use agents::installed::{self, DIRECTORY};
use base::ExitCode;

use crate::options::Parsed;
use crate::session;
use crate::{err, out, out_raw};

const STANDARDS: &[&str] = &["ocf", "lsb", "service", "systemd", "stonith"];

fn names_in(dir: &Path) -> Vec<String> {
    let Ok(entries) = std::fs::read_dir(dir) else { return Vec::new() };
    let mut all: Vec<String> = entries
        .flatten()
        .filter_map(|e| e.file_name().into_string().ok())
        .filter(|n| !n.starts_with('.'))
        .collect();
    all.sort();
    all
}

pub(super) fn run(parsed: &Parsed) -> Result<(), ExitCode> {
    if parsed.has("list-standards") {
        STANDARDS.iter().for_each(|s| out(s));
        return Ok(());
    }
    if parsed.has("list-ocf-providers") {
        let mut providers: Vec<String> = ocf_agents().map(|(provider, _)| provider).collect();
        providers.dedup();
        providers.iter().for_each(|provider| out(provider));
        return Ok(());
    }
    if let Some(agent) = parsed.value("list-ocf-alternatives") {
        let found: Vec<String> =
            ocf_agents().filter(|(_, name)| name == agent).map(|(provider, _)| provider).collect();
        found.iter().for_each(|p| out(p));
        return if found.is_empty() {
            err(&format!("crm_resource: No OCF providers found for {agent}"));
            Err(session::failed(ExitCode::NOSUCH))
        } else {
            Ok(())
        };
    }
    if let Some(spec) = parsed.value("list-agents") {
        return list(spec);
    }
    metadata(parsed.value("show-metadata").unwrap_or_default())
}

fn list(spec: &str) -> Result<(), ExitCode> {
    let (standard, provider) = spec.split_once(':').map_or((spec, None), |(s, p)| (s, Some(p)));
    let mut found = match standard {
        "ocf" => ocf_agents()
            .filter(|(found, _)| provider.is_none_or(|wanted| wanted == found))
            .map(|(_, name)| name)
            .collect(),
        "stonith" => crate::fence_agent::installed(),
        "lsb" => names_in(Path::new("/etc/init.d")),
        "systemd" | "service" => ["/usr/lib/systemd/system", "/etc/systemd/system"]
            .iter()
            .flat_map(|d| names_in(Path::new(d)))
            .filter_map(|name| unit(&name))
            .collect(),
        _ => Vec::new(),
    };
    found.sort();
    found.dedup();
    if found.is_empty() {
        let of = provider.map(|p| format!(" and provider {p}")).unwrap_or_default();
        err(&format!("crm_resource: No agents found for standard {standard}{of}"));
        return Err(session::failed(ExitCode::NOSUCH));
    }
    found.iter().for_each(|a| out(a));
    Ok(())
}

/// The agent name for a unit file; `None` for a unit that cannot be a resource, such as a target.
fn unit(file: &str) -> Option<String> {
    let (name, kind) = file.rsplit_once('.')?;
    match kind {
        "service" => Some(name.to_string()),
        "socket" | "mount" | "timer" | "path" => Some(file.to_string()),
        _ => None,
    }
}

fn ocf_agents() -> impl Iterator<Item = (String, String)> {
    installed::all(&[PathBuf::from(DIRECTORY)]).into_iter()
}

fn metadata(spec: &str) -> Result<(), ExitCode> {
    let text = raw::metadata(spec).map_err(|error| {
        err(&format!("crm_resource: {error}"));
        session::failed(match error {
            MetadataError::InvalidName(_) => ExitCode(2),
            MetadataError::Unavailable(_) => ExitCode::NOSUCH,
        })
    })?;
    out_raw(&text);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_that_can_be_resources() {
        let found =
            ["web@.service", "dbus.socket", "a.b.timer", "multi-user.target", "web.service.d", "README"]
                .map(unit);
        let names = ["web@", "dbus.socket", "a.b.timer"].map(|name| Some(name.to_string()));
        assert_eq!(found[..3], names);
        assert_eq!(found[3..], [None, None, None]);
    }
}
