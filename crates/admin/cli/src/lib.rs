//! Relevo's own commands. Each is a [`Command`], from which its parser, its help and its completions follow.

mod call;
mod cluster_status;
mod completion;
mod declared;
mod definition;
mod doctor;
mod events;
mod help;
mod incidents;
mod maintenance;
mod metrics_token;
mod no_cluster;
mod notify;
mod operation;
mod preview;
mod protect;
mod replay;
mod revoke;
mod run;
mod undo;
mod vip;
mod vip_members;
mod vip_nodes;
mod warnings;
mod what_if;

use std::ffi::OsString;

use base::ExitCode;

use call::{Call, Parsed, UsageError};
pub use completion::{configured_nodes, configured_resources};
pub use definition::Command;

/// The commands in the order of `relevo help`. Most users need only the first group.
pub const COMMANDS: &[(&str, &[Command])] = &[
    (
        "Main commands",
        &[
            vip::COMMAND,
            run::COMMAND,
            cluster_status::COMMAND,
            incidents::COMMAND,
            notify::COMMAND,
            maintenance::DRAIN,
            doctor::COMMAND,
            protect::COMMAND,
        ],
    ),
    (
        "Investigate",
        &[
            what_if::WHY,
            what_if::WHAT_IF,
            what_if::FAILOVER_TIME,
            events::COMMAND,
            warnings::COMMAND,
            replay::COMMAND,
        ],
    ),
    (
        "Automate",
        &[
            maintenance::ROLLING,
            declared::EXPORT,
            declared::APPLY,
            undo::COMMAND,
            metrics_token::COMMAND,
            revoke::COMMAND,
        ],
    ),
];

/// The exit status of a command, or what is wrong with its command line.
type Exit = Result<ExitCode, UsageError>;

pub fn commands() -> impl Iterator<Item = &'static Command> {
    COMMANDS.iter().flat_map(|(_, commands)| *commands)
}

pub fn find(name: &str) -> Option<&'static Command> {
    commands().find(|command| command.name == name)
}

/// Runs a command and returns its exit status. `programs` are the names under which a cluster node has this program.
pub fn run(command: &Command, arguments: Vec<OsString>, programs: Vec<&'static str>) -> i32 {
    // The help of a subcommand has its options.
    let is_keyword = |word: &&str| command.public_forms().any(|form| form.keywords().contains(word));
    let keywords = arguments.iter().map_while(|word| word.to_str().filter(is_keyword));
    let topic = [command.name].into_iter().chain(keywords).collect::<Vec<_>>().join(" ");

    let exit = call::parse(command, arguments).and_then(|parsed| match parsed {
        Parsed::Help(words) => {
            sys::out!("{}", command.help(&words));
            Ok(ExitCode::OK)
        }
        Parsed::Run(form, mut call) => {
            call.programs = programs;
            let exit = (form.run)(&call);
            admin::remote::ssh::close_connections();

            let status = exit?;
            if !call.is_json()
                && let Some(advice) = no_cluster::advice(command, form, status)
            {
                err(advice);
            }
            Ok(status)
        }
    });

    match exit {
        Ok(status) => status.0,
        Err(UsageError(problem)) => {
            sys::errln!("relevo {}: {problem} (relevo {topic} --help)", command.name);
            ExitCode::USAGE.0
        }
    }
}

fn out(line: &str) {
    sys::outln!("{line}");
}

fn err(line: &str) {
    sys::errln!("{line}");
}

/// Prints a JSON object together with the version of its schema.
fn out_json(mut object: serde_json::Value) {
    object["schema"] = snapshot::SCHEMA.into();
    sys::outln!("{object:#}");
}
