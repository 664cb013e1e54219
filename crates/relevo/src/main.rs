//! A multi-call binary: the program name, or else the first argument, selects the entry point.

mod complete;
mod daemons;
mod help;
mod manager;
mod remoted;

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use help::{own_commands, usage};

/// An entry point: takes the arguments and returns an exit status.
type Entry = fn(Vec<OsString>) -> i32;

/// Exit status for an invalid command line (EX_USAGE).
const USAGE: u8 = 64;
/// Exit status when the output could not be written (EX_IOERR).
const OUTPUT_LOST: u8 = 74;
/// The same for the commands that are Python programs upstream.
const PYTHON_OUTPUT_LOST: u8 = 120;

/// Entry points that no tools crate provides.
const DAEMONS: &[(&str, Entry)] = &[
    ("pacemakerd", manager::main),
    ("pacemaker-fenced", pacemakerd::fenced_main),
    (remoted::NAMES[0], remoted::main),
    (remoted::NAMES[1], remoted::main),
    ("pacemaker-attrd", daemons::attrd),
    ("pacemaker-based", daemons::based),
    ("pacemaker-controld", daemons::controld),
    ("pacemaker-execd", daemons::execd),
    ("pacemaker-schedulerd", daemons::schedulerd),
    ("pcsd", pcsd::main),
];

/// Available only as subcommands of `relevo`, since other packages own these program names.
const WORDS: &[(&str, Entry)] = &[
    ("lab", lab::main),
    ("systemctl", lab::systemctl_main),
    ("ping", lab::ping_main),
    ("fence_lab", lab::fence_lab_main),
    (pacemakerd::holder::COMMAND, pacemakerd::holder::main),
    ("complete", complete::main),
    ("capabilities", pcs::capabilities::main),
    ("help", help::main),
];

/// Agents are subcommands too; as programs they are installed in the agent directories.
const AGENTS: &[(&str, Entry)] = agents::ENTRIES;

fn main() -> ExitCode {
    sys::child::name_after_first_argument();
    run().into()
}

/// Runs the program and returns its exit status.
fn run() -> u8 {
    let mut words = std::env::args_os();
    let own = words.next().unwrap_or_default();
    let mut rest: Vec<OsString> = words.collect();
    let name = Path::new(&own).file_name().unwrap_or_default().to_string_lossy().into_owned();
    // sbd and container images need `pacemaker-remoted` to be a copy of this program, not a link. The daemon then starts
    // its built-in agents under that name.
    let is_subcommand = remoted::NAMES.contains(&name.as_str())
        && rest.first().is_some_and(|word| word.to_str().is_some_and(is_known));
    if let Some(entry) = find(&name).filter(|_| !is_subcommand) {
        end_with_the_reader(&name, &rest);
        return delivered(&name, status(entry(rest)));
    }
    end_with_the_reader("relevo", &rest);
    if rest.is_empty() {
        sys::err!("{}", usage());
        return USAGE;
    }
    let word = rest.remove(0).to_string_lossy().into_owned();
    if let Some(command) = cli::find(&word) {
        end_with_the_reader(&word, &rest);
        let programs = names().filter(|name| !remoted::NAMES.contains(name)).collect();
        return delivered(&word, status(cli::run(command, rest, programs)));
    }

    let status = match word.as_str() {
        "--names" => {
            names().for_each(|name| sys::outln!("{name}"));
            0
        }
        "--help" | "-h" => {
            sys::out!("{}", usage());
            0
        }
        "--version" => {
            sys::outln!("relevo {}", env!("CARGO_PKG_VERSION"));
            0
        }
        _ => match find(&word) {
            Some(entry) => {
                end_with_the_reader(&word, &rest);
                return delivered(&word, status(entry(rest)));
            }
            None => {
                let near = match word.as_str() {
                    // The nearest name would do the opposite.
                    "undrain" => Some("drain NODE --undo"),
                    _ => base::nearest(&word, names().chain(own_commands().map(|(word, _)| word))),
                };
                let hint = near
                    .map_or("relevo --help lists them".to_string(), |near| format!("did you mean '{near}'?"));
                sys::errln!("relevo: unknown program '{word}'; {hint}");
                USAGE
            }
        },
    };
    delivered("relevo", status)
}

/// The exit status of a program. A program whose output was lost, for example on a full disk, has failed.
fn delivered(name: &str, status: u8) -> u8 {
    let Some(error) = sys::console::failure() else { return status };
    sys::errln!("{name}: could not write the output, so it is incomplete: {error}");
    match (status, name) {
        (0, "pcs" | "crm") => PYTHON_OUTPUT_LOST,
        (0, _) => OUTPUT_LOST,
        (failed, _) => failed,
    }
}

/// A node's commands, under their upstream names.
fn commands() -> impl Iterator<Item = (&'static str, Entry)> {
    DAEMONS
        .iter()
        .chain(corosync::PROGRAMS)
        .chain(pcs::ENTRIES)
        .chain(crm::ENTRIES)
        .chain(tools::ENTRIES)
        .copied()
}

fn names() -> impl Iterator<Item = &'static str> {
    commands().map(|(name, _)| name)
}

/// Commands that only print exit silently on a closed pipe, as in `… | head`. Corosync reverts this at startup; programs
/// that communicate over pipes must get an error instead.
fn end_with_the_reader(name: &str, rest: &[OsString]) {
    let first = rest.first().and_then(|word| word.to_str()).unwrap_or_default();
    let only_prints = matches!(name, "doctor" | "capabilities")
        || corosync::PROGRAMS.iter().any(|(known, _)| *known == name)
        || matches!(first, "--help" | "--version" | "--names" | "--features")
        || (name == "lab" && matches!(first, "help" | "status" | "strip"));
    if only_prints {
        sys::signal::default_sigpipe();
    }
}

fn find(name: &str) -> Option<Entry> {
    let all = commands().chain(WORDS.iter().chain(AGENTS).copied());
    let mut found = all.filter(|(known, _)| *known == name);
    found.next().map(|(_, entry)| entry)
}

fn is_known(word: &str) -> bool {
    find(word).is_some() || cli::find(word).is_some()
}

fn status(code: i32) -> u8 {
    u8::try_from(code).unwrap_or(1)
}
