//! Listing agents and printing their metadata.

use admin::agent::raw::{self, MetadataError};
use agents::catalog::AgentDirs;
use agents::installed;
use base::ExitCode;

use crate::options::Parsed;
use crate::session;
use crate::{err, out, out_raw};

const STANDARDS: &[&str] = &["ocf", "lsb", "service", "systemd", "stonith"];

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
        class => AgentDirs::default().list(class),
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

fn ocf_agents() -> impl Iterator<Item = (String, String)> {
    installed::all(&AgentDirs::default().ocf).into_iter()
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
