//! The `corosync` level.

use crate::command::{Command, Level};

pub(super) static LEVEL: Level = Level::new(
    "corosync",
    "Corosync configuration and status",
    &[
        Command::new("status", "", "Show the quorum status", |shell, _| {
            shell.run("corosync-quorumtool", &["-s"])
        })
        .arguments(0, 0),
        Command::new("show", "", "Show corosync.conf", |shell, _| shell.run("pcs", &["cluster", "corosync"]))
            .arguments(0, 0),
        Command::new("reload", "", "Reload corosync.conf on all nodes", |shell, _| {
            shell.run("corosync-cfgtool", &["-R"])
        })
        .arguments(0, 0),
        Command::refused("set", "use 'pcs cluster config update'"),
    ],
);
