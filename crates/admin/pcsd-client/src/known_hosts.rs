//! The known-hosts file: the addresses of other hosts and the tokens that they have issued.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use crate::PORT;
use crate::shared::{Rights, SharedFile};

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("Unable to read known hosts file '{}': {source}", path.display())]
    Read { path: PathBuf, source: io::Error },
    #[error("Unable to write known hosts file '{}': {source}", path.display())]
    Write { path: PathBuf, source: io::Error },
    #[error("Unable to parse known hosts file: {0}")]
    Json(#[from] serde_json::Error),
    #[error("Unable to parse known hosts file: no {0}")]
    MissingField(&'static str),
    #[error("Unable to parse known hosts file: port out of range")]
    InvalidPort,
}

/// Why a `known_hosts_change` request is refused.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    #[error("'known_hosts_add' is missing")]
    NoAdditions,
    #[error("host '{0}' has no token")]
    NoToken(String),
    #[error("host '{0}' has no address")]
    NoAddress(String),
}

/// How to reach a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Host {
    pub name: String,
    pub address: String,
    pub port: u16,
    /// Empty until the host is authenticated.
    pub token: String,
}

impl Host {
    /// An unknown host, whose name serves as its address.
    pub fn unknown(name: &str) -> Host {
        Host { name: name.into(), address: name.into(), port: PORT, token: String::new() }
    }

    /// `{"dest_list": […], "token": …}`.
    pub fn to_json(&self) -> Value {
        json!({"dest_list": [{"addr": self.address, "port": self.port}], "token": self.token})
    }

    fn right(&self) -> String {
        format!("token {} for host {}", digest(&self.token), self.name)
    }
}

/// Identifies a token without disclosing it.
pub fn digest(token: &str) -> String {
    Sha256::digest(token).iter().map(|byte| format!("{byte:02x}")).collect()
}

/// The [`digest`] of the token in one of the file's [`Rights`].
pub fn digest_in(right: &str) -> Option<&str> {
    right.split(' ').nth(1)
}

/// The file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KnownHosts {
    /// Incremented with every change. When nodes compare their files, the higher version wins.
    pub data_version: u64,
    pub hosts: BTreeMap<String, Host>,
    /// The `dest_list` of hosts with several addresses. Relevo uses the first address; the others are kept for upstream's
    /// pcs, which tries them all.
    further: BTreeMap<String, Vec<Value>>,
}

/// The only version of the format.
const FORMAT_VERSION: u64 = 1;

impl KnownHosts {
    /// Reads the file; a missing or empty one has no hosts.
    ///
    /// # Errors
    /// When the file cannot be read or parsed.
    pub fn load(path: &Path) -> Result<KnownHosts, Error> {
        match std::fs::read_to_string(path) {
            Ok(text) if text.trim().is_empty() => Ok(KnownHosts::default()),
            Ok(text) => KnownHosts::parse(&text),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(KnownHosts::default()),
            Err(source) => Err(Error::Read { path: path.into(), source }),
        }
    }

    /// Reads the valid entries of the file. pcsd must keep serving with a damaged file, and accept a replacement.
    ///
    /// # Errors
    /// When the file exists but cannot be read.
    pub fn load_lossy(path: &Path) -> Result<KnownHosts, Error> {
        let bytes = match std::fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(KnownHosts::default()),
            Err(source) => return Err(Error::Read { path: path.into(), source }),
        };

        let file: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let mut found = KnownHosts::with_version_of(&file);
        for (name, entry) in file["known_hosts"].as_object().into_iter().flatten() {
            let _ = found.insert_entry(name, entry);
        }
        Ok(found)
    }

    /// # Errors
    /// When the text is not in this format.
    pub fn parse(text: &str) -> Result<KnownHosts, Error> {
        let file: Value = serde_json::from_str(text)?;
        let mut found = KnownHosts::with_version_of(&file);
        for (name, entry) in file["known_hosts"].as_object().ok_or(Error::MissingField("known_hosts"))? {
            found.insert_entry(name, entry)?;
        }
        Ok(found)
    }

    fn with_version_of(file: &Value) -> KnownHosts {
        KnownHosts { data_version: file["data_version"].as_u64().unwrap_or(0), ..KnownHosts::default() }
    }

    fn insert_entry(&mut self, name: &str, entry: &Value) -> Result<(), Error> {
        let destination = entry["dest_list"].get(0).ok_or(Error::MissingField("dest_list"))?;
        let address = destination["addr"].as_str().ok_or(Error::MissingField("addr"))?.into();
        let port =
            destination["port"].as_u64().map_or(Ok(PORT), u16::try_from).map_err(|_| Error::InvalidPort)?;
        let token = entry["token"].as_str().unwrap_or_default().into();
        match entry["dest_list"].as_array().filter(|all| all.len() > 1) {
            Some(all) => self.further.insert(name.into(), all.clone()),
            None => self.further.remove(name),
        };
        self.hosts.insert(name.into(), Host { name: name.into(), address, port, token });
        Ok(())
    }

    /// The body of a `known_hosts_change` request.
    pub fn change_request<'a>(&self, add: impl IntoIterator<Item = &'a Host>, remove: &[String]) -> Value {
        json!({"known_hosts_add": self.entries(add), "known_hosts_remove": remove})
    }

    /// Applies a `known_hosts_change` request.
    ///
    /// # Errors
    /// When the request is malformed. It may have been applied in part; do not save the result.
    pub fn apply_change(&mut self, request: &Value) -> Result<(), ChangeError> {
        for (name, entry) in request["known_hosts_add"].as_object().ok_or(ChangeError::NoAdditions)? {
            if !entry["token"].is_string() {
                return Err(ChangeError::NoToken(name.clone()));
            }
            self.insert_entry(name, entry).map_err(|_| ChangeError::NoAddress(name.clone()))?;
        }
        for name in request["known_hosts_remove"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            self.hosts.remove(name);
        }
        Ok(())
    }

    /// The entries of these hosts, by name.
    pub fn entries<'a>(&self, hosts: impl IntoIterator<Item = &'a Host>) -> Map<String, Value> {
        hosts.into_iter().map(|host| (host.name.clone(), self.entry(host))).collect()
    }

    /// A host's entry in the file and in requests.
    pub fn entry(&self, host: &Host) -> Value {
        let mut entry = host.to_json();
        // A host that has been given a new address loses its other ones.
        if let Some(all) = self.further.get(&host.name).filter(|all| all.first() == entry["dest_list"].get(0))
        {
            entry["dest_list"] = all.clone().into();
        }
        entry
    }

    pub fn to_text(&self) -> String {
        let value = json!({
            "format_version": FORMAT_VERSION,
            "data_version": self.data_version,
            "known_hosts": self.entries(self.hosts.values()),
        });
        serde_json::to_string_pretty(&value).unwrap_or_default()
    }

    /// Writes the file, readable by its owner only, with a new version.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn save(&mut self, path: &Path) -> Result<(), Error> {
        self.data_version = self.data_version.saturating_add(1);
        sys::file::replace(path, self.to_text().as_bytes(), Self::MODE)
            .map_err(|source| Error::Write { path: path.into(), source })
    }

    /// The host of this name, known or not.
    pub fn find(&self, name: &str) -> Host {
        self.hosts.get(name).cloned().unwrap_or_else(|| Host::unknown(name))
    }
}

impl SharedFile for KnownHosts {
    const NAME: &str = "known-hosts";
    const MODE: u32 = 0o600;

    fn decode(text: &str) -> Option<KnownHosts> {
        if text.trim().is_empty() { Some(KnownHosts::default()) } else { KnownHosts::parse(text).ok() }
    }

    fn encode(&self) -> String {
        self.to_text()
    }

    fn version(&self) -> u64 {
        self.data_version
    }

    fn set_version(&mut self, version: u64) {
        self.data_version = version;
    }

    fn has_same_content(&self, other: &KnownHosts) -> bool {
        self.entries(self.hosts.values()) == other.entries(other.hosts.values())
    }

    fn rights(&self) -> Rights {
        self.hosts.values().map(Host::right).collect()
    }

    fn withdraw(&mut self, rights: &Rights, own: Option<&KnownHosts>) {
        self.hosts.retain(|name, host| {
            if let Some(replacement) = own.and_then(|own| own.hosts.get(name))
                && rights.contains(&host.right())
            {
                host.clone_from(replacement);
            }
            !rights.contains(&host.right())
        });
    }

    /// A lost token would need a password to replace it, so the hosts of both copies are kept.
    fn merge(&mut self, other: &KnownHosts) {
        for (name, host) in &other.hosts {
            if !self.hosts.contains_key(name) {
                self.hosts.insert(name.clone(), host.clone());
                self.further.extend(other.further.get(name).map(|all| (name.clone(), all.clone())));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn round_trip() {
        let mut known = KnownHosts { data_version: 3, ..KnownHosts::default() };
        let host = Host { name: "n1".into(), address: "10.0.0.1".into(), port: 2224, token: "t".into() };
        known.hosts.insert("n1".into(), host);
        assert_eq!(KnownHosts::parse(&known.to_text()).unwrap(), known);
    }

    #[test]
    fn further_addresses_stay_until_the_host_gets_another_one() {
        let text = r#"{"known_hosts": {"a": {"token": "t", "dest_list": [{"addr": "x", "port": 1}, {"addr": "y", "port": 2}]}}}"#;
        let mut known = KnownHosts::parse(text).unwrap();
        assert!(known.to_text().contains("\"y\""));
        known.hosts.insert("a".into(), Host::unknown("a"));
        assert!(!known.to_text().contains("\"y\""));
    }

    #[test]
    fn a_change_adds_replaces_and_removes() {
        let host = |token: &str| json!({"token": token, "dest_list": [{"addr": "10.0.0.1", "port": 2224}]});
        let mut known = KnownHosts::default();
        known.apply_change(&json!({"known_hosts_add": {"a": host("1"), "b": host("2")}})).unwrap();
        known
            .apply_change(&json!({"known_hosts_add": {"a": host("3")}, "known_hosts_remove": ["b"]}))
            .unwrap();
        assert_eq!(Value::from(known.entries(known.hosts.values())), json!({"a": host("3")}));
        assert_eq!(known.apply_change(&json!({})), Err(ChangeError::NoAdditions));
        let without_address = json!({"known_hosts_add": {"a": {"token": "1"}}});
        assert_eq!(known.apply_change(&without_address), Err(ChangeError::NoAddress("a".into())));
    }

    #[test]
    fn invalid_files_are_refused() {
        for text in [
            "[]",
            "{",
            r#"{"known_hosts": {"a": {}}}"#,
            r#"{"known_hosts": {"a": {"dest_list": [{"addr": "x", "port": 99999}]}}}"#,
        ] {
            assert!(KnownHosts::parse(text).is_err(), "{text}");
        }
    }
}
