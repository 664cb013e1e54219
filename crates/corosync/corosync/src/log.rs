//! Logging to a file, syslog and standard error in upstream's format. A separate thread writes, so that the ring never waits
//! for a disk.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::{OpenOptionsExt as _, symlink};
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};

use corosync_core::Map;
use totem::Level;

use crate::conf::FACILITIES;

/// The capacity of the queue. Further lines are dropped and counted.
const QUEUE_LINES: usize = 8192;
/// How many lines are kept for [`Logger::dump`].
const RECENT_LINES: usize = 2048;
/// The symbolic link to the latest dump, named as in upstream.
pub(crate) const DUMP: &str = "fdata";
const SYSLOG_SOCKET: &str = "/dev/log";
/// The unused numbers between the last named facility and `local0`.
const FACILITY_GAP: u8 = 4;
const FACILITY_DAEMON: u8 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Timestamp {
    Off,
    Seconds,
    Milliseconds,
}

/// Where lines of one subsystem go.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Targets {
    stderr: bool,
    file: bool,
    syslog: bool,
    file_level: Level,
    syslog_level: Level,
    debug: bool,
    trace: bool,
}

/// Section `logging` of the configuration.
#[derive(Clone, Debug)]
pub struct LogConfig {
    timestamp: Timestamp,
    logfile: Option<String>,
    facility: u8,
    default: Targets,
    subsystems: BTreeMap<String, Targets>,
}

fn level_of(name: &str) -> Level {
    match name {
        "emerg" | "alert" | "crit" | "critical" | "err" | "error" => Level::Error,
        "warning" => Level::Warning,
        "notice" => Level::Notice,
        "debug" => Level::Debug,
        _ => Level::Info,
    }
}

impl LogConfig {
    /// Standard error only, for the time before the configuration is read.
    #[must_use]
    pub fn early() -> Self {
        let default = Targets {
            stderr: true,
            file: false,
            syslog: false,
            file_level: Level::Info,
            syslog_level: Level::Info,
            debug: false,
            trace: false,
        };
        Self {
            timestamp: Timestamp::Seconds,
            logfile: None,
            facility: FACILITY_DAEMON,
            default,
            subsystems: BTreeMap::new(),
        }
    }

    /// Syslog only, for errors before the configuration is read.
    #[must_use]
    pub fn system() -> Self {
        let early = Self::early();
        Self { default: Targets { stderr: false, syslog: true, ..early.default.clone() }, ..early }
    }

    /// Reads the keys under `logging.`; `foreground` allows standard error.
    #[must_use]
    pub fn from_map(map: &Map, foreground: bool) -> Self {
        let base = Targets { stderr: foreground, syslog: true, ..Self::early().default };
        let default = read_targets(map, "logging.", &base, foreground);
        let mut subsystems = BTreeMap::new();
        for (key, _) in map.with_prefix("logging.logger_subsys.") {
            let Some(name) = key.split('.').nth(2) else { continue };
            if !subsystems.contains_key(name) {
                let prefix = format!("logging.logger_subsys.{name}.");
                subsystems.insert(name.to_owned(), read_targets(map, &prefix, &default, foreground));
            }
        }
        let timestamp = match map.text("logging.timestamp") {
            Some("off") => Timestamp::Off,
            Some("on") => Timestamp::Seconds,
            _ => Timestamp::Milliseconds,
        };
        let facility = map.text("logging.syslog_facility").and_then(facility_number);
        Self {
            timestamp,
            logfile: map.text("logging.logfile").map(str::to_owned),
            facility: facility.unwrap_or(FACILITY_DAEMON),
            default,
            subsystems,
        }
    }

    /// Opens the configured log file, so that a daemon that cannot log fails at start-up.
    ///
    /// # Errors
    /// The path and why it cannot be written.
    pub fn check_file(&self) -> Result<(), (String, std::io::Error)> {
        let is_wanted = self.default.file || self.subsystems.values().any(|targets| targets.file);
        match self.logfile.as_deref().filter(|_| is_wanted) {
            Some(path) => open_file(path).map(drop).map_err(|error| (path.to_owned(), error)),
            None => Ok(()),
        }
    }

    fn targets(&self, subsystem: &str) -> &Targets {
        self.subsystems.get(subsystem).unwrap_or(&self.default)
    }
}

/// The number that syslog(3) has for a facility.
fn facility_number(name: &str) -> Option<u8> {
    let place =
        FACILITIES.iter().position(|known| *known == name).and_then(|place| u8::try_from(place).ok())?;
    Some(if name.starts_with("local") { place + FACILITY_GAP } else { place })
}

fn read_targets(map: &Map, prefix: &str, base: &Targets, foreground: bool) -> Targets {
    let yes = |name: &str, default: bool| {
        map.text(&format!("{prefix}{name}")).map_or(default, |value| value == "yes" || value == "on")
    };
    let level = |name: &str, default| map.text(&format!("{prefix}{name}")).map_or(default, level_of);
    // Corosync 1 used `to_file` and `syslog_level`. The current names take precedence.
    let debug = map.text(&format!("{prefix}debug"));
    Targets {
        stderr: foreground && yes("to_stderr", base.stderr),
        file: yes("to_logfile", yes("to_file", base.file)),
        syslog: yes("to_syslog", base.syslog),
        file_level: level("logfile_priority", base.file_level),
        syslog_level: level("syslog_priority", level("syslog_level", base.syslog_level)),
        debug: debug.map_or(base.debug, |value| value == "on" || value == "trace"),
        trace: debug.map_or(base.trace, |value| value == "trace"),
    }
}

enum Command {
    Line { at_ns: u64, level: Level, subsystem: &'static str, text: String },
    Configure(Box<LogConfig>),
    Reopen,
    Dump(PathBuf),
    Flush(SyncSender<()>),
}

/// The sending side. It is cheap and never blocks.
#[derive(Debug)]
pub struct Logger {
    commands: Sender<Command>,
    /// The number of queued commands. A bounded channel would allocate memory for all of them in advance.
    waiting: Arc<AtomicUsize>,
    dropped: u64,
    verbose: bool,
}

impl Logger {
    /// Starts the writing thread.
    ///
    /// # Errors
    /// When no thread can be started.
    pub fn start(config: LogConfig) -> std::io::Result<Self> {
        let (commands, receiver) = channel();
        let waiting = Arc::new(AtomicUsize::new(0));
        let taken = Arc::clone(&waiting);
        std::thread::Builder::new()
            .name("logger".to_owned())
            .spawn(move || Writer::new(config).run(&receiver, &taken))?;
        Ok(Self { commands, waiting, dropped: 0, verbose: false })
    }

    fn command(&mut self, command: Command) {
        if self.waiting.load(Relaxed) >= QUEUE_LINES {
            self.dropped += 1;
        } else {
            self.waiting.fetch_add(1, Relaxed);
            // This fails only if the thread has ended, in which case nothing can be logged.
            let _ = self.commands.send(command);
        }
    }

    /// Writes a line.
    pub fn line(&mut self, level: Level, subsystem: &'static str, text: impl Into<String>) {
        if level >= Level::Debug && !self.verbose {
            return;
        }
        if self.dropped > 0 {
            let dropped = core::mem::take(&mut self.dropped);
            let text = format!("Dropped {dropped} log lines because the disk is too slow");
            self.command(Command::Line {
                at_ns: sys::clock::realtime_ns(),
                level: Level::Warning,
                subsystem: "MAIN",
                text,
            });
        }
        self.command(Command::Line { at_ns: sys::clock::realtime_ns(), level, subsystem, text: text.into() });
    }

    /// Applies a new configuration.
    pub fn configure(&mut self, config: LogConfig) {
        self.verbose = config.default.debug || config.subsystems.values().any(|targets| targets.debug);
        self.command(Command::Configure(Box::new(config)));
    }

    /// Closes the log file; the next line opens it again.
    pub fn reopen(&mut self) {
        self.command(Command::Reopen);
    }

    /// Writes the most recent lines to a new file in this directory, including those that no log target received.
    pub fn dump(&mut self, directory: &Path) {
        self.command(Command::Dump(directory.to_path_buf()));
    }

    /// Waits until everything is written.
    pub fn flush(&mut self) {
        let (done, wait) = sync_channel(1);
        self.command(Command::Flush(done));
        let _ = wait.recv_timeout(std::time::Duration::from_secs(2));
    }
}

impl Drop for Logger {
    /// The thread is not joined, because a hung disk would keep the daemon from exiting.
    fn drop(&mut self) {
        self.flush();
    }
}

const PRECISE: &str = "%b %d %H:%M:%S.%3f ";

/// The writing side.
struct Writer {
    config: LogConfig,
    file: Option<File>,
    syslog: Option<UnixDatagram>,
    host: String,
    pid: u32,
    zone: &'static jiff::tz::TimeZone,
    /// The most recent lines, with their times.
    recent: VecDeque<(u64, String)>,
}

impl Writer {
    fn new(config: LogConfig) -> Self {
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let host = host.trim().split('.').next().unwrap_or_default().to_owned();
        let (pid, zone) = (std::process::id(), sys::clock::zone());
        Self { config, file: None, syslog: None, host, pid, zone, recent: VecDeque::new() }
    }

    fn run(mut self, commands: &Receiver<Command>, waiting: &AtomicUsize) {
        while let Ok(command) = commands.recv() {
            waiting.fetch_sub(1, Relaxed);
            match command {
                Command::Line { at_ns, level, subsystem, text } => self.write(at_ns, level, subsystem, &text),
                Command::Configure(config) => {
                    self.config = *config;
                    self.file = None;
                    self.syslog = None;
                }
                Command::Reopen => self.file = None,
                Command::Dump(directory) => {
                    // The client that asked for the dump notices that the file is missing.
                    let _ = self.write_recent(&directory);
                }
                Command::Flush(done) => {
                    let _ = done.send(());
                }
            }
        }
    }

    fn write(&mut self, at_ns: u64, level: Level, subsystem: &str, text: &str) {
        let targets = self.config.targets(subsystem).clone();
        let passes = |limit: Level| match level {
            Level::Trace => targets.trace,
            Level::Debug => targets.debug,
            _ => targets.debug || level <= limit,
        };
        let time = self.time(at_ns);
        let tail = format!("{:<7} [{subsystem:<6}] {text}", label(level));
        if targets.stderr && passes(Level::Info) {
            let _ = writeln!(std::io::stderr(), "{time}{tail}");
        }
        if self.recent.len() == RECENT_LINES {
            self.recent.pop_front();
        }
        self.recent.push_back((at_ns, tail.clone()));
        if targets.file && passes(targets.file_level) {
            let line = format!("{time}[{}] {} corosync {tail}\n", self.pid, self.host);
            self.write_file(&line);
        }
        if targets.syslog && passes(targets.syslog_level) {
            self.write_syslog(at_ns, level, &format!("  [{subsystem:<6}] {text}"));
        }
    }

    /// The link is updated only after the file is complete.
    fn write_recent(&self, directory: &Path) -> std::io::Result<()> {
        let at = self.format_time(sys::clock::realtime_ns(), "%Y-%m-%dT%H:%M:%S.%3f");
        let path = directory.join(format!("{DUMP}-{at}-{}", self.pid));
        let lines = self.recent.iter();
        let lines = lines.map(|(at_ns, tail)| format!("{}{tail}\n", self.format_time(*at_ns, PRECISE)));
        let text = lines.collect::<String>();
        File::options().create_new(true).write(true).mode(0o600).open(&path)?.write_all(text.as_bytes())?;
        let link = directory.join(format!("{DUMP}.new"));
        let _ = std::fs::remove_file(&link);
        symlink(&path, &link)?;
        std::fs::rename(link, directory.join(DUMP))
    }

    fn time(&self, at_ns: u64) -> String {
        let format = match self.config.timestamp {
            Timestamp::Off => return String::new(),
            Timestamp::Seconds => "%b %d %H:%M:%S ",
            Timestamp::Milliseconds => PRECISE,
        };
        self.format_time(at_ns, format)
    }

    fn format_time(&self, at_ns: u64, format: &str) -> String {
        let time = jiff::Timestamp::from_nanosecond(i128::from(at_ns)).unwrap_or_default();
        time.to_zoned(self.zone.clone()).strftime(format).to_string()
    }

    fn write_file(&mut self, line: &str) {
        if self.file.is_none() {
            let Some(path) = &self.config.logfile else { return };
            self.file = open_file(path).ok();
        }
        if let Some(file) = &mut self.file {
            let _ = file.write_all(line.as_bytes());
        }
    }

    fn write_syslog(&mut self, at_ns: u64, level: Level, text: &str) {
        if self.syslog.is_none() {
            self.syslog = UnixDatagram::unbound().ok().filter(|socket| socket.connect(SYSLOG_SOCKET).is_ok());
        }
        let severity = match level {
            Level::Error => 3,
            Level::Warning => 4,
            Level::Notice => 5,
            Level::Info => 6,
            Level::Debug | Level::Trace => 7,
        };
        let time = self.format_time(at_ns, "%b %e %H:%M:%S");
        let priority = self.config.facility * 8 + severity;
        let message = format!("<{priority}>{time} corosync[{}]: {text}", self.pid);
        let failed = self.syslog.as_ref().is_some_and(|socket| socket.send(message.as_bytes()).is_err());
        if failed {
            self.syslog = None;
        }
    }
}

/// Creates the file's directory if necessary, but not its parents, so that a mistyped path is noticed.
fn open_file(path: &str) -> std::io::Result<File> {
    if let Some(dir) = std::path::Path::new(path).parent() {
        let _ = std::fs::create_dir(dir);
    }
    File::options().create(true).append(true).open(path)
}

fn label(level: Level) -> &'static str {
    match level {
        Level::Error => "error",
        Level::Warning => "warning",
        Level::Notice => "notice",
        Level::Info => "info",
        Level::Debug => "debug",
        Level::Trace => "trace",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(entries: &[(&str, &str)]) -> Map {
        let mut map = Map::default();
        for (key, value) in entries {
            map.set(key, *value);
        }
        map
    }

    #[test]
    fn lines_look_like_upstream() {
        let dir = std::env::temp_dir().join(format!("corosync-log-{}", std::process::id()));
        let path = dir.join("corosync.log");
        let entries = [
            ("logging.to_logfile", "yes"),
            ("logging.to_syslog", "no"),
            ("logging.timestamp", "on"),
            ("logging.logfile", path.to_str().expect("UTF-8")),
        ];
        let mut logger = Logger::start(LogConfig::early()).expect("a thread");
        logger.configure(LogConfig::from_map(&map(&entries), false));
        logger.line(Level::Notice, "TOTEM", "A new membership (1.5) was formed.");
        logger.line(Level::Debug, "TOTEM", "not wanted");
        logger.flush();
        let text = std::fs::read_to_string(&path).expect("the log");
        std::fs::remove_dir_all(&dir).expect("removable");
        let (_, tail) = text.split_once(" corosync ").expect("program name");
        assert_eq!(tail, "notice  [TOTEM ] A new membership (1.5) was formed.\n");
        assert!(text.contains(&format!(" [{}] ", std::process::id())), "{text}");
    }

    #[test]
    fn the_last_lines_are_dumped_whatever_the_log_has() {
        let dir = std::env::temp_dir().join(format!("corosync-fdata-{}", std::process::id()));
        std::fs::create_dir_all(&dir).expect("a directory");
        let mut logger = Logger::start(LogConfig::early()).expect("a thread");
        let nowhere = [("logging.to_syslog", "no"), ("logging.to_logfile", "no")];
        logger.configure(LogConfig::from_map(&map(&nowhere), false));
        for number in 0..=RECENT_LINES {
            logger.line(Level::Info, "TOTEM", format!("line {number}"));
        }
        logger.dump(&dir);
        logger.flush();
        let text = std::fs::read_to_string(dir.join(DUMP)).expect("a dump");
        std::fs::remove_dir_all(&dir).expect("removable");
        assert_eq!(text.lines().count(), RECENT_LINES);
        assert!(text.lines().next().is_some_and(|line| line.ends_with("info    [TOTEM ] line 1")), "{text}");
    }

    #[test]
    fn subsystems_override_the_defaults() {
        let config = LogConfig::from_map(
            &map(&[("logging.to_syslog", "no"), ("logging.logger_subsys.CPG.debug", "on")]),
            true,
        );
        assert!(config.targets("CPG").debug);
        assert!(!config.targets("TOTEM").debug);
        assert!(config.targets("TOTEM").stderr);
    }
}
