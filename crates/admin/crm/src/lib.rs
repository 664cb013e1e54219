//! The `crm` shell. Its commands are grouped in levels, and are read interactively or given as arguments.
//!
//! [`input`] reads lines and [`shell`] dispatches them. The levels are `editing` (configure), `shadow` (cib), `resource`,
//! `node` and `cluster`; they call operations of [`admin`], or another tool through `delegated`. [`configure`] parses the
//! configuration language into CIB elements, and [`render`] does the reverse.

mod agents;
mod arguments;
mod arity;
mod canonical;
mod cluster;
pub mod configure;
mod delegated;
mod editing;
mod error;
mod fence_lint;
mod fencing;
pub mod input;
mod node;
mod obscure;
pub mod render;
mod resource;
mod running;
mod selection;
mod shadow;
pub mod shell;
mod trace;
mod unsupported;

use std::ffi::OsString;
use std::io::IsTerminal;

pub use error::Error;
use input::Input;
use pacemaker_client::Place;
use shell::Shell;

/// An entry point, which takes the arguments without the program's name and returns the exit status.
pub type Entry = fn(Vec<OsString>) -> i32;

/// Programs of this crate: name and entry point.
pub const ENTRIES: &[(&str, Entry)] = &[("crm", main)];

const USAGE: &str = "usage: crm [-h|--help] [OPTIONS] [LEVEL...] COMMAND [ARGS...]\n\nOptions:\n  -f FILE, --file=FILE  \
Read commands from FILE\n  -c CIB, --cib=CIB     Work on this trial copy, or on a CIB in a file\n  -F, --force           Go on where a check \
would stop the command\n  -w, --wait            Wait until the cluster has settled\n  --version             Show the \
version\n\nWithout a command an interactive shell starts; 'help' lists its commands.";

/// `crm`: arguments without the program's name; returns the exit status.
pub fn main(arguments: Vec<OsString>) -> i32 {
    let mut words = Vec::new();
    for argument in arguments {
        match argument.into_string() {
            Ok(word) => words.push(word),
            Err(_) => {
                shell::error("arguments must be valid UTF-8");
                return 1;
            }
        }
    }
    let (mut script, mut cib, mut force, mut wait) = (None, None, false, false);
    let mut rest = words.into_iter().peekable();
    while let Some(option) = rest.next_if(|w| w.starts_with('-') && w.len() > 1) {
        let (name, inline) = match option.split_once('=') {
            Some((name, value)) => (name.to_string(), Some(value.to_string())),
            None => (option.clone(), None),
        };
        match name.as_str() {
            "-h" | "--help" => {
                sys::outln!("{USAGE}");
                return 0;
            }
            "--version" => {
                sys::outln!("crm {}", pacemaker_client::versions::CRMSH);
                return 0;
            }
            "-F" | "--force" => force = true,
            "-w" | "--wait" => wait = true,
            "-f" | "--file" => script = inline.or_else(|| rest.next()),
            "-c" | "--cib" => cib = inline.or_else(|| rest.next()),
            "-D" | "--display" | "-X" | "-H" | "--history" => {
                let _ = inline.or_else(|| rest.next());
            }
            "-d" | "--debug" | "-R" | "--regression-tests" => {}
            _ => {
                shell::error(&format!("unknown option {option}\n{USAGE}"));
                return 1;
            }
        }
    }
    let words = shell::expand_abbreviations(None, &arguments::unquoted(rest.collect()));
    let mut shell = match place(cib) {
        Ok(place) => Shell::new(force, place),
        Err(error) => {
            shell::error(&error);
            return 1;
        }
    };
    let from_terminal = std::io::stdin().is_terminal();
    let status = if let Some(path) = script {
        match Input::file(&path) {
            Ok(input) => shell.run_lines(input, false),
            Err(error) => {
                shell::error(&error);
                1
            }
        }
    } else if words.is_empty() || Shell::is_level(&words) {
        // With only a level as argument, the commands are read from standard input.
        match shell.enter_level(&words) {
            0 => shell.run_lines(Input::Standard, from_terminal),
            failed => failed,
        }
    } else {
        shell.run_once(&words)
    };
    if wait && status == 0 {
        return shell.run_once(&["resource".into(), "wait".into()]);
    }
    status
}

/// The CIB to work on: the shadow CIB or file that is named, or else the one that the environment selects.
fn place(named: Option<String>) -> Result<Place, pacemaker_client::Error> {
    let Some(name) = named else { return Place::chosen(None) };
    let is_file = name.contains('/') || name == "-" || std::path::Path::new(&name).is_file();
    if name == "live" {
        return Place::behind_shadows();
    }
    if is_file && !pacemaker_client::shadow::names().contains(&name) {
        return Ok(Place::File(name.into()));
    }
    pacemaker_client::shadow::read(&name)?;
    Place::shadow(&name)
}
