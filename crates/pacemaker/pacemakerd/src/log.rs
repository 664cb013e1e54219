//! Logging in upstream's format: every line goes to a file, and important ones also to syslog.

use std::fs::File;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use pacemaker_core::Level;
use runner::Ended;
use sys::log::{Line, Writer, syslog_message};

use crate::settings::Settings;
use crate::store::cluster_files;

/// How long an exiting process waits for the writer.
const SETTLE_WAIT: Duration = Duration::from_millis(200);
/// Maximum lines of an agent's output that are logged.
const MAX_LOGGED_LINES: usize = 200;
const FILE_MODE: u32 = 0o660;
const DIRECTORY_MODE: u32 = 0o770;

/// A handle for writing; cheap to copy.
#[derive(Clone)]
pub struct Log {
    writer: Writer,
    also_stderr: bool,
    host: String,
    settings: Arc<Settings>,
    /// The syslog priority threshold and facility.
    system: Option<(u8, u8)>,
    /// Debug logging is enabled for at least one daemon.
    has_debug: bool,
}

impl Log {
    /// Starts the writer. Without a usable file, lines go only to syslog and, if requested, standard error.
    pub fn start(settings: Arc<Settings>, host: &str, also_stderr: bool) -> Log {
        let writer = Writer::start();
        let wanted = settings.clone();
        writer.run(move |destinations| {
            if let Some(file) = wanted.log_file().and_then(|path| open(&wanted, path).ok()) {
                destinations.set_file(file);
            }
        });

        let also_stderr = also_stderr || settings.is_on_for("stderr", "pacemakerd");
        let system = facility(&settings.log_facility().to_ascii_lowercase()).map(|facility| {
            (settings.text("logpriority").and_then(priority).unwrap_or(Level::Notice as u8), facility)
        });
        let has_debug = settings.has_debug() || system.is_some_and(|(most, _)| most >= Level::Debug as u8);
        Log { writer, also_stderr, host: host.to_string(), settings, system, has_debug }
    }

    pub fn line(&self, daemon: &str, level: Level, text: &str) {
        // Syslog has its own threshold.
        let system = self.system.filter(|(most, _)| level as u8 <= *most);
        let is_for_file = level != Level::Debug || self.settings.is_on_for("debug", daemon);
        if !is_for_file && system.is_none() {
            return;
        }

        let pid = std::process::id();
        let name = level.name();
        let file = is_for_file.then(|| {
            let time = sys::clock::local_now().strftime("%b %d %H:%M:%S%.3f");
            format!("{time} {} {daemon:<20}[{pid}] {name}: {text}\n", self.host)
        });
        let stderr = file.as_ref().filter(|_| self.also_stderr).cloned();
        let syslog = system
            .map(|(_, facility)| syslog_message(facility, level as u8, daemon, &format!(" {name}: {text}")));
        self.writer.write(Line { file, stderr, syslog });
    }

    /// Logs a debug message under a daemon's name. It is formatted only if debug logging is enabled.
    pub fn debug(&self, line: impl FnOnce() -> Option<(&'static str, String)>) {
        if self.has_debug
            && let Some((daemon, text)) = line()
        {
            self.line(daemon, Level::Debug, &text);
        }
    }

    /// Logs an agent's output: prominently after a failure, otherwise at a lower level. It is masked now, because no reader
    /// of the log can recognise a secret that has been replaced since.
    pub fn agent_output(&self, daemon: &str, ended: &Ended) {
        if ended.errors.is_empty() && ended.output.is_empty() {
            return;
        }

        let mut mask = event_log::Mask::default();
        for (name, value) in ended.operation.parameters.iter().filter(|(name, _)| !executor::is_meta(name)) {
            mask.add_parameter(name, value);
        }

        let failed = ended.finish.rc != 0;
        let errors = if failed { Level::Notice } else { Level::Info };
        let output = if failed && ended.errors.is_empty() { Level::Notice } else { Level::Debug };
        for (text, what, level) in
            [(&ended.errors, "error output", errors), (&ended.output, "output", output)]
        {
            for line in text.lines().take(MAX_LOGGED_LINES) {
                self.line(daemon, level, &format!("{} {what} [ {} ]", ended.label, mask.apply(line)));
            }
        }
    }

    /// Logs a connection that was closed before it had authenticated.
    pub fn refusal(&self, daemon: &str, peer: SocketAddr, reason: &str, is_last: bool) {
        let more = if is_last { "; further refusals within this minute are not logged" } else { "" };
        self.warning(daemon, &format!("Refused a connection from {}: {reason}{more}", peer.ip()));
    }

    /// Gives the writer time to finish before the process exits.
    pub fn settle(&self) {
        self.writer.flush(SETTLE_WAIT);
    }

    pub fn notice(&self, daemon: &str, text: &str) {
        self.line(daemon, Level::Notice, text);
    }

    pub fn warning(&self, daemon: &str, text: &str) {
        self.line(daemon, Level::Warning, text);
    }

    pub fn error(&self, daemon: &str, text: &str) {
        self.line(daemon, Level::Error, text);
    }
}

/// Readable and writable for the cluster's group: agents add their own lines, and log files are rotated as that group.
fn open(settings: &Settings, path: &std::path::Path) -> std::io::Result<File> {
    if let Some(parent) = path.parent() {
        cluster_files::directory(parent, DIRECTORY_MODE)?;
    }
    let mode = settings.text("logfile_mode").and_then(|text| u32::from_str_radix(text, 8).ok());
    cluster_files::append(path, mode.filter(|mode| *mode <= 0o7777).unwrap_or(FILE_MODE))
}

/// A syslog facility's number; `None` for "none" or an unknown name.
fn facility(name: &str) -> Option<u8> {
    match name {
        "user" => Some(1),
        "daemon" => Some(3),
        _ => name
            .strip_prefix("local")?
            .parse::<u8>()
            .ok()
            .filter(|number| *number < 8)
            .map(|number| 16 + number),
    }
}

pub(crate) fn priority(name: &str) -> Option<u8> {
    let names = ["emerg", "alert", "crit", "error", "warning", "notice", "info", "debug"];
    names
        .iter()
        .position(|known| known.eq_ignore_ascii_case(name))
        .and_then(|number| u8::try_from(number).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn facilities_and_priorities() {
        assert_eq!(["daemon", "local7", "local8", "none"].map(facility), [Some(3), Some(23), None, None]);
        assert_eq!(["emerg", "notice", "trace"].map(priority), [Some(0), Some(5), None]);
    }
}
