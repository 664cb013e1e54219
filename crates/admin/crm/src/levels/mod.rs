//! The top level, and the modules of all other levels except `configure`.

mod attributes;
pub(crate) mod cib;
pub(crate) mod cibstatus;
mod cluster;
mod corosync;
mod error;
pub(crate) mod history;
mod maintenance;
mod node;
mod node_fencing;
mod options;
pub(crate) mod ra;
mod report;
mod resource;
mod sbd;
mod site;
mod status;
mod time;

pub use error::LevelError;

use crate::Error;
use crate::command::{Command, Level};
use crate::completion::choice;

use crate::shell::Shell;

pub(crate) static ROOT: Level = Level::new(
    "crm",
    "Cluster management shell",
    &[
        Command::new("status", "[<option>...]", "Show the cluster status", status::status)
            .completes(&[status::option_names])
            .details(
                "The options are bynode, inactive, ops, timing, failcounts, tickets, detail,\n\
                 brief, full, verbose, quiet, noheaders, simple, html and xml, and those of crm_mon.",
            ),
        Command::new("verify", "[scores]", "Check the configuration of the cluster", verify)
            .arguments(0, 1)
            .completes(&[|_| choice(&["scores"])])
            .details("With 'scores', the allocation scores of the resources are shown too."),
        Command::new(
            "report",
            "[<option>...] [<destination>]",
            "Collect logs and configuration for analysis",
            report::run,
        )
        .flags(report::FLAGS)
        .details(report::DETAILS),
        Command::level(&cib::LEVEL),
        Command::level(&cibstatus::LEVEL),
        Command::level(&cluster::LEVEL),
        Command::level(&crate::configure::LEVEL),
        Command::level(&corosync::LEVEL),
        Command::level(&history::LEVEL),
        Command::level(&maintenance::LEVEL),
        Command::level(&node::LEVEL),
        Command::level(&options::LEVEL),
        Command::level(&ra::LEVEL),
        Command::level(&resource::LEVEL),
        Command::level(&sbd::LEVEL),
        Command::level(&site::LEVEL),
        Command::refused(
            "assist",
            "define the objects with 'configure rsc_template' and 'configure colocation'",
        ),
        Command::refused(
            "script",
            "set up a cluster with 'crm cluster init', and its resources with 'crm configure'",
        ),
        Command::refused("template", "'crm ra info AGENT' shows the parameters that a resource needs"),
    ],
);

/// What the levels keep between commands.
#[derive(Default)]
pub(crate) struct State {
    history: history::Session,
    /// The status section that `cibstatus` has loaded or changed.
    status: Option<cibstatus::Status>,
    /// A shadow CIB without a name of the user's, which is deleted when it is no longer in use.
    temporary_shadow: Option<cib::TemporaryShadow>,
}

fn verify(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    if words.iter().any(|word| word != "scores") {
        return Err(Error::BadArguments);
    }
    let verified = shell.verify();
    if !words.is_empty() {
        shell.run("crm_simulate", &["--show-scores", "--live-check"])?;
    }
    verified
}
