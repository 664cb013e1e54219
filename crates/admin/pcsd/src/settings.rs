//! The daemon's settings: `PCSD_*` variables from its environment, or else from the file that upstream's unit reads.

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::Duration;

use sys::env_file::assignments;

pub const LOG_FILE: &str = "/var/log/pcsd/pcsd.log";
const FILES: [&str; 2] = ["/etc/default/pcsd", "/etc/sysconfig/pcsd"];
const DEFAULT_SESSION_LIFETIME: Duration = Duration::from_secs(60 * 60);
/// The supported settings, and an obsolete one that packages used to ship.
const KNOWN: [&str; 7] = [
    "PCSD_BIND_ADDR",
    "PCSD_DEBUG",
    "PCSD_DISABLE_GUI",
    "PCSD_PORT",
    "PCSD_RESTART_AFTER_REQUESTS",
    "PCSD_SESSION_LIFETIME",
    "PCSD_SSL_OPTIONS",
];
/// Upstream's settings that have no effect here, each with the reason.
const WITHOUT_EFFECT: [(&str, &str); 10] = [
    ("PCSD_WORKER_COUNT", ONE_PROCESS_EACH),
    ("PCSD_MAX_WORKER_COUNT", ONE_PROCESS_EACH),
    ("PCSD_WORKER_RESET_LIMIT", ONE_PROCESS_EACH),
    ("PCSD_DEADLOCK_THRESHOLD_TIMEOUT", ONE_PROCESS_EACH),
    ("PCSD_CHECK_INTERVAL_MS", ONE_PROCESS_EACH),
    ("PCSD_TASK_ABANDONED_TIMEOUT", KEPT_A_MINUTE),
    ("PCSD_TASK_UNRESPONSIVE_TIMEOUT", KEPT_A_MINUTE),
    ("PCSD_TASK_DELETION_TIMEOUT", KEPT_A_MINUTE),
    ("PCSD_SSL_CIPHERS", "only TLS 1.2 and 1.3 with forward secrecy are offered"),
    ("PCSD_SSL_CERT_SYNC_ENABLED", "certificates are not sent to other nodes; each has its own"),
];

const ONE_PROCESS_EACH: &str = "each call runs in its own process, up to 64 at a time";
const KEPT_A_MINUTE: &str =
    "finished tasks are kept for a minute, and unresponsive tasks are killed after an hour";

/// The paths of the daemon's files and local socket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Places {
    pub directory: PathBuf,
    pub log: PathBuf,
    pub socket: PathBuf,
}

impl Default for Places {
    fn default() -> Places {
        Places { directory: "/var/lib/pcsd".into(), log: LOG_FILE.into(), socket: "/run/pcsd.socket".into() }
    }
}

/// The configuration of the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    pub places: Places,
    pub port: u16,
    /// The addresses or host names to listen on; empty for all.
    pub addresses: Vec<String>,
    pub session_lifetime: Duration,
    /// Whether the web UI is enabled.
    pub has_web_ui: bool,
    pub debug: bool,
    /// Whether TLS 1.2 is offered in addition to 1.3.
    pub tls12: bool,
    /// Messages for the log about settings that are ignored.
    pub notes: Vec<String>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum SettingsError {
    #[error("Invalid port number '{0}', use 1..65535")]
    Port(String),
    #[error("Invalid PCSD_SESSION_LIFETIME value '{0}' (it must be an integer)")]
    SessionLifetime(String),
    #[error("Unable to read {file}: {reason}")]
    Unreadable { file: &'static str, reason: String },
}

impl Settings {
    /// # Errors
    /// If a file is unreadable or a setting is invalid. Not starting is safer than listening on an unintended address.
    pub fn load() -> Result<Settings, SettingsError> {
        let mut values = HashMap::new();
        for file in FILES {
            let text = sys::env_file::read(file)
                .map_err(|error| SettingsError::Unreadable { file, reason: error.to_string() })?;
            values.extend(assignments(&text.unwrap_or_default()));
        }
        values.extend(std::env::vars().filter(|(name, _)| name.starts_with("PCSD_")));
        Settings::read(&values)
    }

    fn read(values: &HashMap<String, String>) -> Result<Settings, SettingsError> {
        let value = |name: &str| values.get(name).map(|text| text.trim()).filter(|text| !text.is_empty());
        let is_true = |name: &str| value(name).is_some_and(|text| text.eq_ignore_ascii_case("true"));
        let port = match value("PCSD_PORT") {
            None => pcsd_client::PORT,
            Some(text) => {
                text.parse().ok().filter(|port| *port > 0).ok_or_else(|| SettingsError::Port(text.into()))?
            }
        };
        let session_lifetime = match value("PCSD_SESSION_LIFETIME") {
            None => DEFAULT_SESSION_LIFETIME,
            Some(text) => {
                Duration::from_secs(text.parse().map_err(|_| SettingsError::SessionLifetime(text.into()))?)
            }
        };
        let addresses = value("PCSD_BIND_ADDR").into_iter().flat_map(|text| text.split(','));
        let mut notes: Vec<String> = WITHOUT_EFFECT
            .iter()
            .filter(|(name, _)| value(name).is_some_and(|text| !text.eq_ignore_ascii_case("false")))
            .map(|(name, reason)| format!("{name} has no effect: {reason}"))
            .collect();
        let is_odd = |name: &&String| {
            let is_listed = WITHOUT_EFFECT.iter().any(|(known, _)| known == name);
            name.starts_with("PCSD_") && !KNOWN.contains(&name.as_str()) && !is_listed
        };
        let mut odd: Vec<&String> = values.keys().filter(is_odd).collect();
        odd.sort();
        notes.extend(odd.iter().map(|name| format!("{name} is not a pcsd setting")));
        let options: Vec<&str> =
            value("PCSD_SSL_OPTIONS").into_iter().flat_map(|text| text.split(',')).map(str::trim).collect();
        if options.contains(&"OP_NO_TLSv1_3") {
            notes.push("PCSD_SSL_OPTIONS: OP_NO_TLSv1_3 has no effect: TLS 1.3 is always offered".into());
        }
        Ok(Settings {
            places: Places::default(),
            port,
            addresses: addresses.map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()).collect(),
            session_lifetime,
            has_web_ui: !is_true("PCSD_DISABLE_GUI"),
            debug: is_true("PCSD_DEBUG"),
            tls12: !options.contains(&"OP_NO_TLSv1_2"),
            notes,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Settings, SettingsError> {
        Settings::read(&assignments(text).collect())
    }

    #[test]
    fn the_packages_file_changes_nothing() {
        let text = "# pcsd configuration file\nPCSD_DEBUG=false\nPCSD_SESSION_LIFETIME=3600\n#PCSD_BIND_ADDR='::'\n\
            PCSD_RESTART_AFTER_REQUESTS=200\nRACK_ENV=production\n";
        assert_eq!(read(text).unwrap(), read("").unwrap());
    }

    #[test]
    fn a_list_of_addresses_is_a_list() {
        let settings =
            read("PCSD_BIND_ADDR='127.0.0.1, ::1,nodo1'\nPCSD_PORT=2225\nPCSD_DISABLE_GUI=true").unwrap();
        assert_eq!(settings.addresses, ["127.0.0.1", "::1", "nodo1"]);
        assert_eq!((settings.port, settings.has_web_ui), (2225, false));
    }

    #[test]
    fn errors_name_the_setting() {
        assert!(read("PCSD_PORT=99999").unwrap_err().to_string().contains("'99999'"));
        assert!(read("PCSD_SESSION_LIFETIME=1h").unwrap_err().to_string().contains("PCSD_SESSION_LIFETIME"));
        let settings = read("PCSD_SSL_CIPHERS=\"DEFAULT:!RC4\"\nPCSD_SSL_OPTIONS=OP_NO_TLSv1_2").unwrap();
        assert!(settings.notes[0].contains("PCSD_SSL_CIPHERS") && !settings.tls12);
        let settings = read("PCSD_WORKER_COUNT=2\nPCSD_PROT=2225").unwrap();
        assert_eq!(settings.notes.len(), 2, "{:?}", settings.notes);
        assert_eq!(settings.notes[1], "PCSD_PROT is not a pcsd setting");
    }
}
