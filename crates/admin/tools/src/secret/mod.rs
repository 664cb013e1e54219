//! `cibsecret`: keeps parameter values out of the CIB. The CIB has a placeholder, and each node has the value in a file that
//! only root can read.

mod files;
mod peers;

use std::ffi::OsString;
use std::io::BufRead as _;
use std::path::Path;

use base::ExitCode;
use pacemaker_client::Place;

use crate::options::Parsed;
use crate::resource::{self, attribute};
use crate::{out, out_raw, session};
use files::Secret;
use peers::{Delivery, Peers};

const DIRECTORY: &str = "/var/lib/pacemaker/lrm/secrets";
/// The placeholder for a secret in the CIB.
pub(crate) const MARK: &str = "lrm://";

const USAGE: &str = "cibsecret: store sensitive resource parameters outside the CIB

Usage:
  cibsecret [-C] COMMAND [ARGUMENT…]

Commands:
  set RESOURCE PARAMETER [VALUE]   Store a secret; prompts for the value if it is omitted
  get RESOURCE PARAMETER           Show a secret
  check RESOURCE PARAMETER         Verify a secret against its checksum
  stash RESOURCE PARAMETER         Move a value from the CIB into a secret
  unstash RESOURCE PARAMETER       Move a secret back into the CIB
  delete RESOURCE PARAMETER        Delete the secret and the parameter
  sync                             Copy all local secrets to the other nodes

Options:
  -C                               Do not read or modify the CIB (not for stash and unstash)
  --help                           Show this help
  --version                        Show the version

Secrets are stored in /var/lib/pacemaker/lrm/secrets on each node, readable only by root. They are copied with ssh,
so root needs a key for the other nodes. If a node was offline, run 'cibsecret sync' on another node before starting it.
";

/// The value of a secret parameter on this node.
///
/// # Errors
/// When a file is missing or corrupt.
pub(crate) fn value(resource: &str, parameter: &str) -> Result<String, String> {
    let secret = Secret::new(Path::new(DIRECTORY), resource, parameter).and_then(|secret| secret.checked());
    secret.map_err(|(text, _)| text)
}

/// A message for the user, and the exit status.
type Failure = (String, ExitCode);

pub fn main(arguments: Vec<OsString>) -> i32 {
    let words: Vec<String> = arguments.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let (without_cib, words) = match words.split_first() {
        Some((first, rest)) if first == "-C" => (true, rest),
        _ => (false, words.as_slice()),
    };
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let fits = match words.as_slice() {
        ["--help"] => {
            out_raw(USAGE);
            return 0;
        }
        ["--version"] => {
            out(&pacemaker_client::versions::pacemaker());
            return 0;
        }
        ["set", rest @ ..] => matches!(rest.len(), 2 | 3),
        ["get" | "check" | "stash" | "unstash" | "delete", rest @ ..] => rest.len() == 2,
        ["sync", rest @ ..] => rest.is_empty(),
        _ => {
            out_raw(USAGE);
            return ExitCode::USAGE.0;
        }
    };
    if !fits {
        out_raw(USAGE);
        return ExitCode::ERROR.0;
    }
    match run(&words, without_cib) {
        Ok(()) => 0,
        Err((text, status)) => {
            out(&format!("ERROR: {text}"));
            status.0
        }
    }
}

fn run(words: &[&str], without_cib: bool) -> Result<(), Failure> {
    if !matches!(words.first(), Some(&("get" | "check"))) {
        let place = Place::chosen(None);
        let meant = place.and_then(|place| place.must_be_live("secrets belong to the live cluster"));
        meant.map_err(|error| (error.to_string(), error.exit()))?;
    }
    let peers = Peers::find()?;
    let (command, resource, parameter) = match words {
        [command, resource, parameter, ..] => (*command, *resource, *parameter),
        _ => return peers.distribute(&Delivery::All(Path::new(DIRECTORY))),
    };
    let secret = Secret::new(Path::new(DIRECTORY), resource, parameter)?;
    let cib = Parameter { resource, name: parameter, is_ignored: without_cib };
    if without_cib && matches!(command, "stash" | "unstash") {
        return Err((format!("no access to Pacemaker, {command} not supported"), ExitCode::USAGE));
    }
    match command {
        "set" => {
            let value = words.get(3).map_or_else(ask, |value| Ok((*value).to_owned()))?;
            let current = cib.value()?.filter(|current| current != MARK && *current != value);
            if let Some(current) = current {
                let text = format!(
                    "CIB value <{current}> different for {resource} parameter {parameter}; please delete it first"
                );
                return Err((text, ExitCode::CONFIG));
            }
            keep(&peers, &secret, &cib, &value)
        }
        "stash" => match cib.value()? {
            None => Err((
                format!("nothing to stash for resource {resource} parameter {parameter}"),
                ExitCode::NOSUCH,
            )),
            Some(value) if value == MARK => {
                let text = format!(
                    "resource {resource} parameter {parameter} already set as secret, nothing to stash"
                );
                Err((text, ExitCode::EXISTS))
            }
            Some(value) => keep(&peers, &secret, &cib, &value),
        },
        "unstash" => {
            let value = secret.read().map_err(|_| {
                let text = format!("nothing to unstash for resource {resource} parameter {parameter}");
                (text, ExitCode::NOSUCH)
            })?;
            // Update the CIB first: the resource cannot start if the value is in neither place.
            cib.set(&value)?;
            secret.remove()?;
            peers.distribute(&Delivery::Delete(&secret))
        }
        "delete" => {
            cib.delete()?;
            secret.remove()?;
            peers.distribute(&Delivery::Delete(&secret))
        }
        _ => {
            if !without_cib && cib.value()?.as_deref() != Some(MARK) {
                let text =
                    format!("resource {resource} parameter {parameter} not set as secret, nothing to check");
                return Err((text, ExitCode::CONFIG));
            }
            let value = secret.checked()?;
            if command == "get" {
                out(&value);
            }
            Ok(())
        }
    }
}

/// Every node has the secret before the configuration refers to it.
fn keep(peers: &Peers, secret: &Secret, cib: &Parameter<'_>, value: &str) -> Result<(), Failure> {
    secret.write(value)?;
    peers.distribute(&Delivery::One(secret))?;
    cib.set(MARK)
}

fn ask() -> Result<String, Failure> {
    sys::out!("Enter value: ");
    let mut line = String::new();
    match std::io::stdin().lock().read_line(&mut line) {
        Ok(length) if length > 0 => Ok(line.trim_end_matches('\n').to_owned()),
        _ => Err(("no value was given".to_owned(), ExitCode::USAGE)),
    }
}

/// A resource's parameter in the configuration.
struct Parameter<'a> {
    resource: &'a str,
    name: &'a str,
    /// With `-C`.
    is_ignored: bool,
}

impl Parameter<'_> {
    /// The parameter's value. It is an error if the resource does not exist.
    fn value(&self) -> Result<Option<String>, Failure> {
        if self.is_ignored {
            return Ok(None);
        }
        let (_, cib) = session::load_cib("cibsecret").map_err(already_printed)?;
        let node = resource::find(&cib, self.resource).map_err(already_printed)?;
        Ok(attribute::parameter(&cib, node, self.name).map(str::to_owned))
    }

    fn set(&self, value: &str) -> Result<(), Failure> {
        let given = [("set-parameter", self.name), ("parameter-value", value)];
        self.change(&given, attribute::set)
    }

    fn delete(&self) -> Result<(), Failure> {
        self.change(&[("delete-parameter", self.name)], attribute::delete)
    }

    /// Changes the parameter as `crm_resource` does with these options.
    fn change(
        &self,
        options: &[(&'static str, &str)],
        run: fn(&Parsed, &str) -> Result<(), ExitCode>,
    ) -> Result<(), Failure> {
        if self.is_ignored {
            return Ok(());
        }
        let given = options.iter().map(|(name, value)| (*name, Some((*value).to_owned()))).collect();
        run(&Parsed { given, words: Vec::new() }, self.resource).map_err(already_printed)
    }
}

/// The error has already been printed.
fn already_printed(status: ExitCode) -> Failure {
    ("the configuration was not changed".to_owned(), status)
}
