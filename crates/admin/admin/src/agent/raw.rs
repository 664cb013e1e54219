//! Agent metadata as unparsed XML, obtained the way Pacemaker's own tools do.

use std::path::{Path, PathBuf};
use std::process::Command;

use agents::installed::{DIRECTORY, Installed};

use super::lsb;
use super::process::{self, Capture};

pub const OCF_ROOT: &str = "/usr/lib/ocf";
pub const LSB_ROOT: &str = "/etc/init.d";

/// The command that runs an OCF agent, if the agent is installed.
pub fn ocf_command(provider: &str, kind: &str) -> Option<Command> {
    Some(Installed::find(&[PathBuf::from(DIRECTORY)], provider, kind)?.command())
}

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
    let mut parts: Vec<&str> = spec.split(':').collect();
    let script = match parts.as_slice() {
        ["lsb" | "service", name] if !name.contains('/') => Path::new(LSB_ROOT).join(name),
        _ => PathBuf::new(),
    };
    if let Ok(text) = std::fs::read(&script) {
        return Ok(lsb::metadata(parts.last().unwrap_or(&""), &String::from_utf8_lossy(&text)));
    }
    if let Some(class @ &mut "service") = parts.first_mut() {
        *class = "systemd";
    }
    let output = match parts.as_slice() {
        ["ocf", provider, kind] => ocf_command(provider, kind)
            .map(|mut agent| agent.arg("meta-data").env("OCF_ROOT", OCF_ROOT).output()),
        ["systemd", name] if !name.contains('/') => {
            let words = ["systemd-unit", "meta-data", name];
            Some(Command::new(sys::child::own_program()).args(words).output())
        }
        ["stonith", kind] if kind.starts_with("fence_") && !kind.contains('/') => {
            let output = process::fence_metadata(&Path::new("/usr/sbin").join(kind), Capture::Stdout).ok();
            let text = output.filter(|output| output.success).map(|output| output.text);
            return text.ok_or_else(|| MetadataError::Unavailable(spec.into()));
        }
        ["stonith", kind] if agents::glue::is_plugin(kind) => {
            agents::glue::metadata_command(kind).map(|mut command| command.output())
        }
        ["lsb", _] => None,
        _ => return Err(MetadataError::InvalidName(spec.into())),
    };
    match output {
        Some(Ok(output)) if output.status.success() => {
            Ok(String::from_utf8_lossy(&output.stdout).into_owned())
        }
        _ => Err(MetadataError::Unavailable(spec.into())),
    }
}
