//! The `maintenance` level.

use cib_model::nvset::SetKind;

use super::attributes::{self, Action};
use super::resource::{expand, find};
use crate::Error;
use crate::command::Skill::Administrator;
use crate::command::{Command, Level};
use crate::completion::{choice, resources};
use crate::peers::Peers;
use crate::shell::{Shell, unpack};

/// The agent actions that can be run, each with the option of `crm_resource`.
const ACTIONS: &[(&str, &str)] = &[
    ("start", "--force-start"),
    ("stop", "--force-stop"),
    ("monitor", "--force-check"),
    ("promote", "--force-promote"),
    ("demote", "--force-demote"),
    ("reload", "--force-reload"),
    ("validate-all", "--validate"),
];

#[derive(Debug, thiserror::Error)]
pub enum MaintenanceError {
    #[error(
        "the action {0} is not supported; use start, stop, monitor, promote, demote, reload or validate-all"
    )]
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
        .waits()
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
        Command::new("action", "<rsc> <action> [ssh]", "Run an action of a resource's agent on this node", action)
            .arguments(2, 3)
            .completes(&[resources, |_| choice(&ACTIONS.iter().map(|(name, _)| *name).collect::<Vec<_>>()), |_| choice(&["ssh"])])
            .skill(Administrator)
            .details("The cluster is bypassed, so the resource must be in maintenance mode. With 'ssh', the\nactions other than start, promote and demote run on all nodes."),
    ],
);

fn switch(shell: &Shell, words: &[String], value: &str) -> Result<(), Error> {
    if words.is_empty() {
        return shell.configure_lines(&format!("property maintenance-mode={value}\n"));
    }
    for id in expand(shell, words)? {
        attributes::edit_resource(shell, &id, SetKind::Meta, "maintenance", Action::Set(value))?;
    }
    Ok(())
}

fn action(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (id, action, is_everywhere) = match words {
        [id, action] => (id, action, false),
        [id, action, ssh] if ssh == "ssh" => {
            (id, action, !matches!(action.as_str(), "start" | "promote" | "demote"))
        }
        _ => return Err(Error::BadArguments),
    };
    let known = ACTIONS.iter().find(|(name, _)| name == action);
    let (_, option) = known.ok_or_else(|| MaintenanceError::UnknownAction(action.clone()))?;
    let doc = shell.load()?.1;
    find(&doc, id)?;
    let cluster = unpack(&doc);
    let is_managed = cluster.find(id).is_some_and(|rsc| cluster.resource_state(rsc).managed);
    if is_managed && !shell.force && !matches!(action.as_str(), "monitor" | "validate-all") {
        return Err(MaintenanceError::Managed(id.clone()).into());
    }
    if !is_everywhere {
        return shell.run("crm_resource", &["--resource", id, option]);
    }
    shell.place.must_be_live("the action would run on the nodes of the real cluster")?;
    let peers = Peers::over_ssh(shell)?;
    let command = |node: &str| peers.ssh.program(node, &["crm_resource", "--resource", id, option]);
    super::cluster::files::run_everywhere(&peers, &peers.named_or_all(&[])?, command)
}
