//! The `maintenance` level.

use super::resource::find;
use crate::Error;
use crate::command::Skill::Administrator;
use crate::command::{Command, Level};
use crate::completion::{choice, resources};
use crate::shell::{Shell, unpack};

/// The agent actions that can be run, each with the option of `crm_resource`.
const ACTIONS: &[(&str, &str)] = &[
    ("start", "--force-start"),
    ("stop", "--force-stop"),
    ("monitor", "--force-check"),
    ("promote", "--force-promote"),
    ("demote", "--force-demote"),
    ("validate-all", "--validate"),
];

#[derive(Debug, thiserror::Error)]
pub enum MaintenanceError {
    #[error("the action {0} is not supported; use start, stop, monitor, promote, demote or validate-all")]
    UnknownAction(String),
    #[error("{0} is not in maintenance mode; run 'crm maintenance on {0}' first")]
    Managed(String),
}

pub(super) static LEVEL: Level = Level::new(
    "maintenance",
    "Maintenance mode",
    &[
        Command::new(
            "on",
            "[<rsc>]",
            "Enable maintenance mode for the cluster or a resource",
            |shell, words| switch(shell, words, "true"),
        )
        .arguments(0, 1)
        .completes(&[resources])
        .skill(Administrator),
        Command::new(
            "off",
            "[<rsc>]",
            "Disable maintenance mode for the cluster or a resource",
            |shell, words| switch(shell, words, "false"),
        )
        .arguments(0, 1)
        .completes(&[resources])
        .waits()
        .skill(Administrator),
        Command::new("action", "<rsc> <action>", "Run an action of a resource's agent on this node", action)
            .arguments(2, 2)
            .completes(&[resources, |_| choice(&ACTIONS.iter().map(|(name, _)| *name).collect::<Vec<_>>())])
            .skill(Administrator)
            .details("The cluster is bypassed, so the resource must be in maintenance mode."),
    ],
);

fn switch(shell: &Shell, words: &[String], value: &str) -> Result<(), Error> {
    match words.first() {
        None => shell.run("crm_attribute", &["--name", "maintenance-mode", "--update", value]),
        Some(id) => shell.run(
            "crm_resource",
            &["--resource", id, "--meta", "--set-parameter", "maintenance", "--parameter-value", value],
        ),
    }
}

fn action(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [id, action] = words else { return Err(Error::BadArguments) };
    let known = ACTIONS.iter().find(|(name, _)| name == action);
    let (_, option) = known.ok_or_else(|| MaintenanceError::UnknownAction(action.clone()))?;
    let doc = shell.load()?.1;
    find(&doc, id)?;
    let cluster = unpack(&doc);
    let is_managed =
        cluster.find_rsc(id).is_some_and(|rsc| cluster.rscs[rsc].is(scheduler::ResourceFlags::MANAGED));
    if is_managed && !shell.force && !matches!(action.as_str(), "monitor" | "validate-all") {
        return Err(MaintenanceError::Managed(id.clone()).into());
    }
    shell.run("crm_resource", &["--resource", id, option])
}
