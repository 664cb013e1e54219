//! `pcs config backup` and `pcs config restore`.

use std::path::Path;

use admin::backup::{self, Backup, BackupReport};
use admin::files::{self, SECRET};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[
    Command {
        path: "config backup",
        synopsis: "[<file>]",
        about: "Pack the files of this node's cluster into a file (tar.bz2), without a name to standard output: the \
                configurations of cluster and engine, keys, and permissions.",
        options: &["--force"],
        run: backup,
    },
    Command {
        path: "config restore",
        synopsis: "[--local] [<file>]",
        about: "Bring back what 'pcs config backup' has packed, on all nodes that are in it, with --local on this one. The \
                cluster must be stopped. Without a file, standard input is read.",
        options: &["--local"],
        run: restore,
    },
];

fn backup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let packed = backup::create(&context.paths)?;
    let [name] = words else {
        if words.is_empty() {
            context.sink.raw(&packed);
            return Ok(());
        }
        return Err(Failure::USAGE);
    };
    let name = if name.ends_with(".tar.bz2") { name.clone() } else { format!("{name}.tar.bz2") };
    let path = Path::new(&name);
    if path.exists() && !context.force() {
        return Err(Failure::Error(format!("{name} already exists, use --force to overwrite")));
    }
    files::replace(path, &packed, SECRET)
        .map_err(|error| Failure::Error(format!("unable to write '{name}': {error}")))
}

fn restore(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let unreadable =
        |error: std::io::Error| admin::Error::failed(BackupReport::Unreadable { reason: error.to_string() });
    let backup = match words {
        [] => Backup::read(std::io::stdin())?,
        [name] => Backup::read(std::fs::File::open(name).map_err(unreadable)?)?,
        _ => return Err(Failure::USAGE),
    };
    let restore = if context.options.has("--local") { backup::restore_local } else { backup::restore_all };
    Ok(restore(&mut context.env(), &backup)?)
}
