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
        about: "Back up the cluster configuration to a tar.bz2 file, or to standard output if no file is \
            given. The backup contains the CIB, corosync.conf, keys and permissions.",
        options: &["--force"],
        run: backup,
    },
    Command {
        path: "config restore",
        synopsis: "[--local] [<file>]",
        about: "Restore a backup made by 'pcs config backup' on all nodes listed in it, or with --local on \
            this node only. The cluster must be stopped. If no file is given, read standard input.",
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
