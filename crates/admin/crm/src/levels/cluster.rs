//! The `cluster` level.

use pacemaker_client::{Controller, Place};

use crate::Error;
use crate::command::{Command, Level};
use crate::shell::{CLIENT, Shell};

pub(super) static LEVEL: Level = Level::new(
    "cluster",
    "Cluster setup and services",
    &[
        Command::new("status", "", "Show the cluster services", |shell, words| pcs(shell, "status", words))
            .arguments(0, 0),
        Command::new("start", "[--all | <node>...]", "Start the cluster services", |shell, words| {
            pcs(shell, "start", words)
        }),
        Command::new("stop", "[--all | <node>...]", "Stop the cluster services", |shell, words| {
            pcs(shell, "stop", words)
        }),
        Command::new("enable", "[--all | <node>...]", "Start the services at boot", |shell, words| {
            pcs(shell, "enable", words)
        }),
        Command::new(
            "disable",
            "[--all | <node>...]",
            "Do not start the services at boot",
            |shell, words| pcs(shell, "disable", words),
        ),
        Command::new("restart", "", "Restart the cluster services", |shell, _| {
            pcs(shell, "stop", &[]).and_then(|()| pcs(shell, "start", &[]))
        })
        .arguments(0, 0),
        Command::new(
            "wait_for_startup",
            "[<seconds>]",
            "Wait until the cluster has started",
            wait_for_startup,
        )
        .arguments(0, 1),
        Command::refused("init", "use 'pcs cluster setup NAME NODE...'"),
        Command::refused("join", "use 'pcs cluster node add NODE' on a node of the cluster"),
    ],
);

fn pcs(shell: &Shell, command: &str, words: &[String]) -> Result<(), Error> {
    shell.run(
        "pcs",
        &["cluster", command].into_iter().chain(words.iter().map(String::as_str)).collect::<Vec<_>>(),
    )
}

/// Waits until the controller on this node answers.
fn wait_for_startup(_: &mut Shell, words: &[String]) -> Result<(), Error> {
    let limit_s =
        words.first().map_or(Some(10), |text| text.parse::<u32>().ok()).ok_or(Error::BadArguments)?;
    let end = std::time::Instant::now() + std::time::Duration::from_secs(limit_s.into());
    while Controller::open(CLIENT, &Place::Live).and_then(|mut c| c.node_info(None)).is_err() {
        if std::time::Instant::now() >= end {
            return Err(Error::invalid("Timed out waiting for cluster"));
        }
        std::thread::sleep(std::time::Duration::from_millis(200));
    }
    Ok(())
}
