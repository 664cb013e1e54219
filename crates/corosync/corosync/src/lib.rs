//! The Corosync daemon (configuration, transports, IPC and the event loop) and the `corosync-*` tools.

pub mod conf;
pub mod daemon;
mod ipc;
mod log;
pub mod settings;
mod state_dir;
mod state_writer;
mod stats;
pub mod tools;
mod transport;

use std::ffi::OsString;
use std::path::PathBuf;

use daemon::{Exit, Options, StartError};
use tools::UsageError;

/// The upstream release whose behaviour this daemon implements.
pub const VERSION: &str = "3.1.9";

/// An entry point: takes the arguments after the program name and returns the exit status.
pub type Program = fn(Vec<OsString>) -> i32;

/// All programs of this crate by name.
pub const PROGRAMS: &[(&str, Program)] = &[
    ("corosync", daemon_main),
    ("corosync-blackbox", tools::blackbox),
    ("corosync-cfgtool", tools::cfgtool),
    ("corosync-cmapctl", tools::cmapctl),
    ("corosync-cpgtool", tools::cpgtool),
    ("corosync-keygen", tools::keygen),
    ("corosync-quorumtool", tools::quorumtool),
];

const EXIT_USAGE: i32 = 1;

const USAGE: &str = "Usage: corosync [-f] [-t] [-v] [-c FILE]
Runs the daemon for cluster membership, messaging and quorum.

  -c FILE  Read FILE instead of /etc/corosync/corosync.conf
  -f       Stay in the foreground
  -t       Only check the configuration
  -v       Print the version
";

struct CommandLine {
    options: Options,
    test: bool,
    version: bool,
}

fn parse_command_line(args: &[OsString]) -> Result<CommandLine, UsageError> {
    let config_file = std::env::var_os("COROSYNC_MAIN_CONFIG_FILE")
        .map_or_else(|| PathBuf::from(corosync_conf::PATH), PathBuf::from);
    let mut line =
        CommandLine { options: Options { config_file, foreground: false }, test: false, version: false };

    let parsed = tools::arguments::parse("corosync", args, "c:ftvprP", &[])?;
    if let Some(word) = parsed.words.first() {
        return Err(UsageError::UnexpectedArgument("corosync", word.clone()));
    }
    for (letter, value) in parsed.options {
        match letter {
            'f' => line.options.foreground = true,
            't' => line.test = true,
            'v' => line.version = true,
            'c' => line.options.config_file = value.into(),
            // Older versions of Corosync had the others.
            _ => {}
        }
    }
    Ok(line)
}

/// The entry point of `corosync`.
#[must_use]
pub fn daemon_main(args: Vec<OsString>) -> i32 {
    let line = match parse_command_line(&args) {
        Ok(line) => line,
        Err(problem) => {
            sys::errln!("{problem}");
            sys::err!("{USAGE}");
            return EXIT_USAGE;
        }
    };
    if line.version {
        let (own, transports) = (env!("CARGO_PKG_VERSION"), "Available transports: knet udp udpu");
        let text = format!("Corosync Cluster Engine, version '{VERSION}'\nRelevo {own}\n\n{transports}\n");
        // Scripts use `corosync -v` to see whether Corosync is installed, so it succeeds even if the write fails.
        let _ = std::io::Write::write_all(&mut std::io::stdout(), text.as_bytes());
        return 0;
    }
    if line.test {
        return test_config(&line.options);
    }
    if !line.options.foreground && !daemon::is_background() {
        return run_in_background(&args);
    }
    let foreground = line.options.foreground;
    match daemon::start(line.options) {
        Ok(daemon) => {
            if !foreground {
                daemon::announce_ready();
            }
            daemon::announce_service();
            let status = daemon.run();
            daemon::withdraw_service();
            status
        }
        Err(error) => report(&error),
    }
}

fn report(error: &StartError) -> i32 {
    sys::errln!("corosync: {error}");
    error.exit() as i32
}

fn test_config(options: &Options) -> i32 {
    let checked = daemon::read_config(&options.config_file).and_then(|map| {
        daemon::check(&map)?;
        Ok(conf::misleading_keys(&map).into_iter().chain(daemon::missing_address(&map)).collect::<Vec<_>>())
    });
    match checked {
        Ok(notes) => {
            notes.iter().for_each(|note| sys::errln!("corosync: {note}"));
            sys::outln!("Configuration {} is valid", options.config_file.display());
            0
        }
        Err(error) => report(&error),
    }
}

/// Starts a copy of this program in a new session, and waits until it is ready or has failed.
fn run_in_background(args: &[OsString]) -> i32 {
    match daemon::background(args) {
        Ok(status) => status,
        Err(error) => {
            sys::errln!("corosync: cannot start in the background: {error}");
            Exit::Config as i32
        }
    }
}
