//! `relevo vip import`: [`read`] translates keepalived.conf, and [`Takeover`] replaces the running keepalived with the result.

pub(super) mod daemon;
mod handover;
mod keywords;
mod scripts;
mod state;
mod succession;
mod syntax;
mod takeover;
#[cfg(test)]
mod tests;
mod translate;
mod weights;

use std::io::Read;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::{fmt, fs};

pub use daemon::Control;
pub use handover::Holder;
pub(super) use handover::{await_master, control, verify_holders};
use serde::{Deserialize, Serialize};
pub use syntax::{Files, Location, SyntaxError};
pub use takeover::Takeover;

use super::{Millis, Request};
use admin::{Error, reports};

/// keepalived runs scripts as this user if it exists.
const SCRIPT_USER: &str = "keepalived_script";

reports! {
    enum ReadReport {
        Unreadable { reason: String } = Other("{reason}"),
        Empty { path: String } = Other("{path} has no vrrp_instance"),
    }
}

/// What the meaning of a file depends on.
#[derive(Debug, Clone, Default)]
pub struct Host {
    pub name: String,
    /// Selects the `@NAME` lines.
    pub config_id: String,
    pub script_user: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    Translated(String),
    Unnecessary(&'static str),
    /// It does not affect the addresses, and the user can set it up in this way.
    Advice(String),
    Refused(String),
}

/// What became of a directive. It omits the values, which may be passwords.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub at: Location,
    pub keyword: String,
    pub outcome: Outcome,
}

impl Finding {
    pub fn is_refusal(&self) -> bool {
        matches!(self.outcome, Outcome::Refused(_))
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: ", self.at, self.keyword.escape_debug())?;
        match &self.outcome {
            Outcome::Translated(how) => write!(f, "translated: {how}"),
            Outcome::Unnecessary(reason) => write!(f, "unnecessary: {reason}"),
            Outcome::Advice(how) => write!(f, "advice: {how}"),
            Outcome::Refused(reason) => write!(f, "refused: {reason}"),
        }
    }
}

/// A sync group, or an instance outside one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    pub request: Request,
    pub preempts: bool,
    priority: u8,
    preempt_delay: Option<Millis>,
    /// The entries of `unicast_peer`.
    #[serde(default)]
    peers: Vec<IpAddr>,
    /// How much a failed check lowers the priority, if any check has a weight.
    #[serde(default)]
    weight: Option<u16>,
    /// The name of an instance, if the service has only a placeholder for an address.
    #[serde(default)]
    without_address: Option<String>,
}

#[derive(Debug, Clone)]
pub struct Translation {
    pub services: Vec<Service>,
    /// In the order of the file.
    pub findings: Vec<Finding>,
}

impl Translation {
    /// # Errors
    /// If the structure of the text, or of a file that it includes, cannot be read.
    pub fn of(path: &Path, text: &str, host: &Host, files: Files<'_>) -> Result<Translation, SyntaxError> {
        syntax::parse(path, text, &host.config_id, files).map(|top| translate::translate(&top, host, files))
    }

    pub fn refusals(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.is_refusal())
    }
}

/// Comments may be in any encoding.
fn content(path: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    match fs::File::open(path).and_then(|file| file.take(syntax::MAX_BYTES as u64).read_to_end(&mut bytes)) {
        Ok(syntax::MAX_BYTES) => Err(format!("{} is too large", path.display())),
        Ok(_) => Ok(String::from_utf8_lossy(&bytes).into()),
        Err(error) => Err(format!("{}: {error}", path.display())),
    }
}

fn matching_files(pattern: &str) -> Result<Vec<(PathBuf, String)>, String> {
    let options = glob::MatchOptions { require_literal_leading_dot: true, ..glob::MatchOptions::new() };
    let mut all = Vec::new();
    for path in glob::glob_with(pattern, options).map_err(|error| error.to_string())? {
        let path = path.map_err(|error| error.to_string())?;
        if path.is_file() {
            let text = content(&path)?;
            all.push((path, text));
        }
    }
    Ok(all)
}

/// Translates a file as keepalived would read it on this host.
///
/// # Errors
/// If it cannot be read, or defines nothing.
pub fn read(path: &Path) -> Result<Translation, Error> {
    let unreadable = |reason| Error::failed(ReadReport::Unreadable { reason });
    let name = admin::remote::ssh::host_name().split('.').next().unwrap_or_default().to_string();
    let host = Host {
        config_id: daemon::config_id().unwrap_or(name.clone()),
        name,
        script_user: sys::accounts::user_id(SCRIPT_USER).map(|_| SCRIPT_USER.into()),
    };

    let text = content(path).map_err(unreadable)?;
    let path = std::path::absolute(path).unwrap_or(path.into());
    let translation = Translation::of(&path, &text, &host, &matching_files)
        .map_err(|error| unreadable(error.to_string()))?;
    if translation.services.is_empty() && translation.refusals().next().is_none() {
        return Err(Error::failed(ReadReport::Empty { path: path.display().to_string() }));
    }
    Ok(translation)
}
