//! `relevo run`: the command line of [`node`].

use std::io::ErrorKind;
use std::path::Path;

use admin::store::MemoryStore;
use admin::{Env, Paths, Report};
use base::ExitCode;
use vip::file::{Definition, PATH};

use crate::definition::{Command, Form, Opt};
use crate::{Call, Exit, err, out};

const CHECK: Opt = Opt::flag("check", "Only validate the file; this needs neither a cluster nor root");
const RELOAD: Opt = Opt::flag("reload", "Have the running node load its file again, and fail if it refuses");
const FORCE: Opt = Opt::flag("force", "With --reload: load the file although a test fails on this host");
const CONTAINER: Opt = Opt::flag(
    "container",
    "Let the addresses expire if the node is killed; this is the default for process 1",
);

pub(crate) const COMMAND: Command = Command {
    name: "run",
    about: "Run this host's node from a file",
    forms: &[Form {
        usage: "[FILE]",
        about: Some(ABOUT),
        examples: &["--check relevo.toml", "/etc/relevo/relevo.toml"],
        options: &[CHECK, RELOAD, FORCE, CONTAINER],
        run,
    }],
    notes: String::new,
};

const ABOUT: &str = "\
Run the node in the foreground, as relevo.service does

FILE has the nodes and the virtual IPs, and is the same on each host. The default is /etc/relevo/relevo.toml.
A change takes effect when all online nodes have loaded it. 'relevo vip config --file' prints the file of a cluster.";

fn run(call: &Call) -> Exit {
    let path = Path::new(call.operands.first().map_or(PATH, String::as_str));
    match (call.has(CHECK), call.has(RELOAD)) {
        (true, true) => Err("give either --check or --reload".into()),
        (_, false) if call.has(FORCE) => Err("--force needs --reload".into()),
        (_, true) if !call.operands.is_empty() => {
            Err("--reload takes no file: the node reads the one that it has".into())
        }
        (_, true) => Ok(reload(call.has(FORCE))),
        (true, _) => Ok(check(path)),
        _ => Ok(node::run(path, call.has(CONTAINER))),
    }
}

fn check(path: &Path) -> ExitCode {
    let read = match sys::namespace::effective_uid() {
        0 => Definition::read(path).map(|definition| (definition, Vec::new())),
        _ => Definition::read_without_secrets(path),
    };

    let (paths, mut store, mut warnings) =
        (Paths::default(), MemoryStore(xml::Document::new("cib")), Vec::<Report>::new());
    let outcome = read.and_then(|(definition, unread)| {
        definition.test(&mut Env::new(&paths, &mut store, &mut warnings)).map(|()| unread)
    });
    for warning in warnings.iter().map(Report::to_string).chain(vip::file::exposed_key(path)) {
        err(&format!("Warning: {warning}"));
    }

    match outcome {
        Ok(unread) => {
            for file in unread {
                err(&format!(
                    "Warning: {file} cannot be read by this user, so what depends on it was not validated"
                ));
            }
            out(&format!("{} is valid", path.display()));
            ExitCode::OK
        }
        Err(error) => {
            err(&error.to_string());
            ExitCode::CONFIG
        }
    }
}

fn reload(is_forced: bool) -> ExitCode {
    let answer = match node::reload(is_forced) {
        Ok(answer) => answer,
        Err(error) => {
            err(&match error.kind() {
                ErrorKind::NotFound | ErrorKind::ConnectionRefused => {
                    "relevo run: no node is running from a file. To start it: systemctl start relevo".into()
                }
                ErrorKind::PermissionDenied => "relevo run: only root can reload the node".into(),
                _ => format!(
                    "relevo run: the node has not answered: {error}. Its log says whether it has loaded the file"
                ),
            });
            return ExitCode::ERROR;
        }
    };

    answer.lines.iter().for_each(|line| if answer.is_accepted { out(line) } else { err(line) });
    if answer.is_accepted { ExitCode::OK } else { ExitCode::CONFIG }
}
