//! `PCMK_*` settings, read from the daemon's environment or else from the distribution's settings file. See
//! `docs/reference/settings.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Mutex;

use base::is_true;
use remote_transport::Security;
use sys::env_file::{PACEMAKER_SETTINGS, assignments};

use crate::log::Log;

const PREFIX: &str = "PCMK_";
/// Older spelling of the same settings.
const OLD_PREFIX: &str = "HA_";
const LOG_FILE: &str = "/var/log/pacemaker/pacemaker.log";

/// The supported settings. Any others that are set are reported in the log.
const HONOURED: &[&str] = &[
    "authkey_location",
    "ca_file",
    "cert_file",
    "crl_file",
    "debug",
    "fail_fast",
    "key_file",
    "logfacility",
    "logfile",
    "logfile_mode",
    "logpriority",
    "node_action_limit",
    "node_start_state",
    "panic_action",
    "record",
    "record_limit",
    "remote_address",
    "remote_pid1",
    "remote_port",
    "stderr",
    "tls_priorities",
];

/// X.509 needs all of these.
const CERTIFICATE_FILES: [&str; 3] = ["ca_file", "cert_file", "key_file"];

/// The texts of those environment files that exist. One that cannot be read is reported and skipped, because the service
/// manager may have passed its settings in the environment.
pub(crate) fn read_files(paths: &[&str]) -> Vec<String> {
    static REPORTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

    let mut texts = Vec::new();
    for path in paths {
        match sys::env_file::read(path) {
            Ok(text) => texts.extend(text),
            Err(error) => {
                // SBD's settings are read every few seconds.
                if REPORTED.lock().is_ok_and(|mut reported| reported.insert(path.to_string())) {
                    sys::errln!("warning: Ignoring the settings in {path}, which cannot be read: {error}");
                }
            }
        }
    }
    texts
}

/// The settings of this node.
#[derive(Debug, Clone, Default)]
pub struct Settings(BTreeMap<String, String>);

impl Settings {
    /// The first file that has a setting wins.
    pub fn load() -> Settings {
        let files = read_files(&PACEMAKER_SETTINGS).into_iter();
        let environment = std::env::vars_os();
        let environment =
            environment.filter_map(|(k, v)| Some((k.into_string().ok()?, v.into_string().ok()?)));
        Settings::of(files, environment)
    }

    fn of(
        files: impl Iterator<Item = String>,
        environment: impl Iterator<Item = (String, String)>,
    ) -> Settings {
        let mut values = BTreeMap::new();
        let own = |name: &str| name.starts_with(PREFIX) || name.starts_with(OLD_PREFIX);
        for (name, value) in environment.filter(|(name, _)| own(name)) {
            values.insert(name, value);
        }
        for text in files {
            for (name, value) in assignments(&text).filter(|(name, _)| own(name)) {
                values.entry(name).or_insert(value);
            }
        }
        Settings(values)
    }

    /// Looks up a setting by its unprefixed name. An empty value counts as unset.
    pub fn text(&self, name: &str) -> Option<&str> {
        let known =
            [PREFIX, OLD_PREFIX].into_iter().find_map(|prefix| self.0.get(&format!("{prefix}{name}")));
        known.map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Overrides a setting with an option of the command line, if that is given.
    pub fn set(&mut self, name: &str, value: Option<&str>) {
        self.0.extend(value.map(|value| (format!("{PREFIX}{name}"), value.to_string())));
    }

    pub fn remote_security(&self) -> Security {
        Security::of_remote_nodes(|name| self.text(name).map(str::to_string))
    }

    /// Logs the settings that have no effect or an invalid value.
    pub fn warn_of_mistakes(&self, log: &Log, daemon: &str) {
        for name in self.without_effect() {
            log.warning(
                daemon,
                &format!("PCMK_{name} has no effect in Relevo; docs/reference/settings.md lists the supported variables"),
            );
        }
        for (name, value, known) in self.misunderstood() {
            let text =
                format!("Ignoring invalid PCMK_{name}={value} and using the default; expected {known}");
            log.warning(daemon, &text);
        }
        let missing: Vec<&str> =
            CERTIFICATE_FILES.into_iter().filter(|name| self.text(name).is_none()).collect();
        if (1..CERTIFICATE_FILES.len()).contains(&missing.len()) {
            log.warning(
                daemon,
                &format!(
                    "X.509 certificates are not used: PCMK_{} must be set too",
                    missing.join(" and PCMK_")
                ),
            );
        }
    }

    pub fn is_on(&self, name: &str) -> bool {
        self.text(name).is_some_and(is_true)
    }

    /// Whether a setting is enabled for all daemons, or lists this one.
    pub fn is_on_for(&self, name: &str, daemon: &str) -> bool {
        self.text(name).is_some_and(|text| {
            is_true(text) || text.split(',').any(|part| part.trim().eq_ignore_ascii_case(daemon))
        })
    }

    /// Whether debug messages of any daemon are wanted.
    pub fn has_debug(&self) -> bool {
        self.text("debug").is_some_and(|text| !is_false(text))
    }

    /// The detail log file; `None` if disabled.
    pub fn log_file(&self) -> Option<&Path> {
        let path = self.text("logfile").unwrap_or(LOG_FILE);
        (!path.eq_ignore_ascii_case("none") && path != "/dev/null").then(|| Path::new(path))
    }

    pub fn log_facility(&self) -> &str {
        self.text("logfacility").unwrap_or("daemon")
    }

    /// Settings that are set but have no effect in Relevo.
    pub fn without_effect(&self) -> Vec<&str> {
        let names = self.0.keys().filter_map(|name| name.strip_prefix(PREFIX));
        names.filter(|name| !HONOURED.contains(name)).collect()
    }

    /// Settings with invalid values, for which the default applies: name, value, and the accepted values.
    pub fn misunderstood(&self) -> Vec<(&'static str, &str, &'static str)> {
        type Check = fn(&str) -> bool;
        const CHECKS: [(&str, &str, Check); 5] = [
            ("logfile_mode", "permissions in octal, such as 0660", |text| {
                u32::from_str_radix(text, 8).is_ok_and(|mode| mode <= 0o7777)
            }),
            ("logpriority", "emerg, alert, crit, error, warning, notice, info or debug", |text| {
                crate::log::priority(text).is_some()
            }),
            ("node_action_limit", "a number", |text| text.parse::<u32>().is_ok()),
            ("node_start_state", "default, online or standby", |text| {
                ["default", "online", "standby"].contains(&text)
            }),
            ("panic_action", "reboot, off or crash, optionally prefixed with sync-", |text| {
                ["reboot", "off", "crash"].contains(&text.strip_prefix("sync-").unwrap_or(text))
            }),
        ];
        let wrong = CHECKS.iter().filter_map(|(name, known, is_known)| {
            self.text(name)
                .filter(|text| !is_known(&text.to_ascii_lowercase()))
                .map(|text| (*name, text, *known))
        });
        wrong.collect()
    }

    /// The environment of the agents that Pacemaker's `daemon` would run. Fence agents disable their own timeouts when
    /// `PCMK_service` names the fencer.
    pub fn for_agents(&self, daemon: &str) -> Vec<(&'static str, String)> {
        let debug = if self.is_on_for("debug", daemon) { "1" } else { "0" };
        let mut known = vec![
            ("HA_cluster_type", "corosync".to_string()),
            ("HA_quorum_type", "corosync".to_string()),
            ("HA_mcp", "true".to_string()),
            ("HA_debug", debug.to_string()),
            ("HA_LOGFACILITY", self.log_facility().to_string()),
            ("HA_logfacility", self.log_facility().to_string()),
            // Agents parse the output of other programs, and expect English.
            ("LC_ALL", "C".to_string()),
            ("OCF_OUTPUT_FORMAT", "text".to_string()),
            ("PCMK_cluster_type", "corosync".to_string()),
            ("PCMK_quorum_type", "corosync".to_string()),
            ("PCMK_mcp", "true".to_string()),
            ("PCMK_debug", debug.to_string()),
            ("PCMK_logfacility", self.log_facility().to_string()),
            ("PCMK_service", daemon.to_string()),
            ("PCMK_watchdog", crate::sbd::runs().to_string()),
        ];
        let file = self.log_file().map(|path| path.display().to_string());
        known.extend(
            file.into_iter().flat_map(|path| {
                ["HA_LOGFILE", "HA_logfile", "PCMK_logfile"].map(|name| (name, path.clone()))
            }),
        );
        known
    }
}

pub(crate) fn is_false(text: &str) -> bool {
    matches!(text.to_ascii_lowercase().as_str(), "false" | "no" | "off" | "0" | "n")
}

/// What to do with the whole host when the daemon fails and `PCMK_fail_fast` asks for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PanicAction {
    Reboot,
    Off,
    Crash,
}

impl Settings {
    /// The action, and whether to sync file systems first.
    pub fn panic_action(&self) -> (PanicAction, bool) {
        let text = self.text("panic_action").unwrap_or("reboot").to_ascii_lowercase();
        let (sync, action) =
            text.strip_prefix("sync-").map_or((false, text.as_str()), |action| (true, action));
        let action = match action {
            "off" => PanicAction::Off,
            "crash" => PanicAction::Crash,
            _ => PanicAction::Reboot,
        };
        (action, sync)
    }
}

/// The kernel's SysRq trigger.
pub const EMERGENCY_KEYS: &str = "/proc/sysrq-trigger";
/// The id of the initial PID namespace.
const FIRST_NAMESPACE: &str = "pid:[4026531836]";

impl Settings {
    /// Self-fences the host without writing its caches; returns only if that is impossible.
    pub(crate) fn self_fence(&self, log: &crate::log::Log, daemon: &str) {
        if !is_on_host() {
            return log.error(daemon, "Not self-fencing this host: running in a container");
        }
        if let Err(error) = end_host(self.panic_action().0, Path::new(EMERGENCY_KEYS)) {
            log.error(daemon, &format!("{EMERGENCY_KEYS}: {error}"));
        }
    }

    /// Self-fences the host after a crash, as `PCMK_fail_fast` requires.
    pub(crate) fn fail_fast(&self, log: &crate::log::Log) {
        if !is_on_host() {
            return log.error("pacemakerd", "Ignoring PCMK_fail_fast: running in a container");
        }
        let (action, sync) = self.panic_action();
        log.error(
            "pacemakerd",
            &format!("Self-fencing this host ({action:?}), as configured by PCMK_fail_fast"),
        );
        log.settle();
        if sync {
            rustix::fs::sync();
        }
        self.self_fence(log, "pacemakerd");
    }
}

/// Whether this process may self-fence the host. In a container, the host is not ours to reset.
pub fn is_on_host() -> bool {
    std::fs::read_link("/proc/self/ns/pid").is_ok_and(|name| name == Path::new(FIRST_NAMESPACE))
}

/// Self-fences the host immediately; returns only if the kernel refuses.
///
/// # Errors
/// Any I/O error.
pub fn end_host(action: PanicAction, keys: &Path) -> std::io::Result<()> {
    let key = match action {
        PanicAction::Reboot => "b",
        PanicAction::Off => "o",
        PanicAction::Crash => "c",
    };
    std::fs::write(keys, key)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(files: &[&str], environment: &[(&str, &str)]) -> Settings {
        let environment = environment.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        Settings::of(files.iter().map(|text| text.to_string()), environment)
    }

    #[test]
    fn files_and_environment() {
        let file = "# PCMK_debug=yes\nPCMK_logfile=\"/var/log/a b.log\" # here\nexport PCMK_logfacility='local3'\n\
                    PCMK_logpriority=info  # x\nOTHER=1\n";
        let found = settings(&[file, "PCMK_logfile=/second"], &[("PCMK_logpriority", "error")]);
        assert_eq!(found.log_file(), Some(Path::new("/var/log/a b.log")));
        assert_eq!((found.log_facility(), found.text("logpriority")), ("local3", Some("error")));
        assert_eq!(found.text("debug"), None);
        assert_eq!(settings(&["PCMK_logfile=none"], &[]).log_file(), None);
        assert_eq!(settings(&[], &[]).log_file(), Some(Path::new(LOG_FILE)));
        assert_eq!(settings(&["HA_logfacility=local1"], &[]).log_facility(), "local1");
    }

    #[test]
    fn for_all_daemons_or_for_some() {
        let some = settings(&["PCMK_debug=pacemakerd,pacemaker-execd"], &[]);
        assert!(some.is_on_for("debug", "pacemaker-execd") && !some.is_on_for("debug", "pacemaker-based"));
        assert!(settings(&["PCMK_debug=yes"], &[]).is_on_for("debug", "pacemaker-based"));
    }

    #[test]
    fn ineffective_settings_are_listed() {
        let found = settings(&["PCMK_ipc_type=socket\nPCMK_debug=no\nHA_odd=1"], &[]);
        assert_eq!(found.without_effect(), ["ipc_type"]);
    }

    #[test]
    fn invalid_settings_are_listed() {
        let names = |text: &str| -> Vec<&'static str> {
            settings(&[text], &[]).misunderstood().into_iter().map(|(name, ..)| name).collect()
        };
        assert!(
            names("PCMK_node_start_state=STANDBY\nPCMK_panic_action=sync-off\nPCMK_node_action_limit=4\nPCMK_logfile_mode=0640").is_empty()
        );
        let wrong = "PCMK_panic_action=explode\nPCMK_node_action_limit=many\nPCMK_logfile_mode=rw\nPCMK_logpriority=loud\n\
                     PCMK_node_start_state=off";
        assert_eq!(names(wrong).len(), 5);
    }

    #[test]
    fn panic_actions() {
        let scratch = tempfile::tempdir().unwrap();
        let keys = scratch.path().join("keys");
        for (text, expected, sync) in [("", "b", false), ("off", "o", false), ("Sync-CRASH", "c", true)] {
            let (action, first) = settings(&[&format!("PCMK_panic_action={text}")], &[]).panic_action();
            end_host(action, &keys).unwrap();
            assert_eq!((std::fs::read_to_string(&keys).unwrap().as_str(), first), (expected, sync));
        }
    }
}
