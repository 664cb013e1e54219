//! Agent metadata as unparsed XML, obtained the way Pacemaker's own tools do.

use agents::catalog::{AgentDirs, ResolveError, Resolved};
use agents::installed::Installed;

use super::process::{self, Output};
use super::{AgentError, lsb};

/// Why there is no metadata for an agent.
#[derive(Debug, thiserror::Error)]
pub enum MetadataError {
    #[error("'{0}' is not a valid agent specification")]
    InvalidName(String),
    #[error("Metadata query for {0} failed: No such device or address")]
    Unavailable(String),
}

/// The metadata of an agent such as `ocf:heartbeat:IPaddr2`, as XML.
///
/// # Errors
/// If the name is invalid, or the agent is not installed or fails.
pub fn metadata(spec: &str) -> Result<String, MetadataError> {
    let dirs = AgentDirs::default();
    let agent = match spec.split(':').collect::<Vec<_>>()[..] {
        ["ocf", provider, kind] => dirs.resolve("ocf", Some(provider), kind),
        [class, kind] if class != "ocf" => dirs.resolve(class, None, kind),
        _ => return Err(MetadataError::InvalidName(spec.into())),
    };

    match agent.map(|agent| describe(&agent)) {
        Ok(Ok(output)) if output.success => Ok(output.text),
        Ok(_) | Err(ResolveError::NotInstalled(_) | ResolveError::Slash) => {
            Err(MetadataError::Unavailable(spec.into()))
        }
        Err(_) => Err(MetadataError::InvalidName(spec.into())),
    }
}

/// Asks an agent for its metadata.
pub(super) fn describe(agent: &Resolved) -> Result<Output, AgentError> {
    let known = |text| Ok(Output { text, messages: String::new(), success: true });
    match agent {
        Resolved::Ocf(Installed::Own(agent)) => known((agent.metadata)()),
        Resolved::InitScript(path) => {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            known(lsb::metadata(&name, &String::from_utf8_lossy(&std::fs::read(path)?)))
        }
        Resolved::Fence(path) => process::run(process::fence_command(path, "action=metadata\n")),
        Resolved::Plugin(name) => process::run(agents::glue::metadata_command(name)),
        Resolved::Ocf(_) | Resolved::Unit(_) => {
            process::run(agent.command("meta-data").ok_or(AgentError::NotMetadata)?)
        }
    }
}
