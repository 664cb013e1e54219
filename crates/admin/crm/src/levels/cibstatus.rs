//! The `cibstatus` level, which edits a copy of the status section to show how the cluster would react.

use std::collections::BTreeMap;
use std::path::PathBuf;

use pacemaker_client::{Place, read_document, shadow, write_document};
use xml::Document;

use crate::Error;
use crate::command::Skill::Expert;
use crate::command::{Command, Level};
use crate::completion::{Request, choice, files, nodes, nothing, primitives};
use crate::output::say;
use crate::scratch::Scratch;
use crate::shell::Shell;

/// Words with the corresponding option of `crm_simulate`, or with their number.
type Table = &'static [(&'static str, &'static str)];

const NODE_STATES: Table = &[("online", "--node-up"), ("offline", "--node-down"), ("unclean", "--node-fail")];
const TICKET_ACTIONS: Table = &[
    ("grant", "--ticket-grant"),
    ("revoke", "--ticket-revoke"),
    ("activate", "--ticket-activate"),
    ("standby", "--ticket-standby"),
];
const EXIT_CODES: Table = &[
    ("success", "0"),
    ("unknown", "1"),
    ("generic", "1"),
    ("args", "2"),
    ("unimplemented", "3"),
    ("perm", "4"),
    ("installed", "5"),
    ("configured", "6"),
    ("not_running", "7"),
    ("master", "8"),
    ("failed_master", "9"),
];
const OPERATION_STATES: &[&str] = &["pending", "done", "cancelled", "timeout", "notsupported", "error"];
const RUN_SYNTAX: &str = "[nograph] [v...] [scores] [utilization]";

#[derive(Debug, thiserror::Error)]
pub enum StatusError {
    #[error("{0} has no status section")]
    NoStatus(String),
    #[error("the status cannot be saved to the cluster; name a file or shadow:<cib>")]
    SaveToCluster,
    #[error(
        "the history has no single {operation} operation of {resource}; give its interval and node, as in 'op monitor:10s {resource} 7 done NODE'"
    )]
    UnclearOperation { operation: String, resource: String },
}

pub(crate) static LEVEL: Level = Level::new(
    "cibstatus",
    "Simulated failures and other changes of the cluster status",
    &[
        Command::new("load", "<file> | shadow:<cib> | live", "Load the status from a CIB", load).arguments(1, 1).completes(&[files]).skill(Expert),
        Command::new("save", "[<file> | shadow:<cib>]", "Save the status", save)
            .arguments(0, 1)
            .completes(&[files])
            .skill(Expert)
            .details("The default is the CIB that the status came from. If the destination exists, only its status\nsection is replaced."),
        Command::new("origin", "", "Show where the status came from", origin).arguments(0, 0),
        Command::new("show", "[changed]", "Show the status as XML, or list the changes", show).arguments(0, 1).completes(&[|_| choice(&["changed"])]),
        Command::new("node", "<node> online|offline|unclean", "Change the state of a node", node)
            .arguments(2, 2)
            .completes(&[nodes, |_| words_of(NODE_STATES)])
            .skill(Expert),
        Command::new("op", "<operation>[:<interval>] <rsc> <exit_code> [<op_status>] [<node>]", "Change the result of an operation", operation)
            .arguments(3, 5)
            .completes(&[|_| choice(&["probe", "monitor", "start", "stop", "promote", "demote"]), primitives, |_| words_of(EXIT_CODES), |_| choice(OPERATION_STATES), nodes])
            .skill(Expert)
            .details(
                "The result of a monitor is recorded at once. Any other operation fails in this way when\n\
                 'simulate' executes it, unless its status is given as 'done'.\n\nExample:\n  op monitor vip not_running",
            ),
        Command::new("quorum", "true|false", "Change whether the cluster has quorum", quorum).arguments(1, 1).completes(&[|_| choice(&["true", "false"])]),
        Command::new("ticket", "<ticket> grant|revoke|activate|standby", "Change the state of a ticket", ticket)
            .arguments(2, 2)
            .completes(&[nothing, |_| words_of(TICKET_ACTIONS)])
            .skill(Expert),
        Command::new("run", RUN_SYNTAX, "Show the actions that the cluster would take", |shell, words| run(shell, "--run", words)).completes(&[run_words]),
        Command::new("simulate", RUN_SYNTAX, "Show these actions and the resulting status", |shell, words| run(shell, "--simulate", words)).completes(&[run_words]),
    ],
);

/// A CIB whose status section is being edited.
pub(super) struct Status {
    /// `live`, `shadow:NAME` or a path.
    origin: String,
    cib: Document,
    /// What was changed, and to what.
    changes: BTreeMap<String, String>,
    /// The options of `crm_simulate` for operations that are to fail during a simulation.
    failures: Vec<String>,
}

impl Shell {
    /// A CIB with the status that `cibstatus` has loaded or changed in place of its own.
    pub(crate) fn with_edited_status(&self, mut cib: Document) -> Document {
        if let Some(status) = &self.state.status {
            copy_status(&status.cib, &mut cib);
        }
        cib
    }
}

fn copy_status(source: &Document, target: &mut Document) {
    let root = target.root();
    if let Some(old) = target.child(root, "status") {
        target.remove(old);
    }
    if let Some(new) = source.child(source.root(), "status") {
        target.import(root, source, new);
    }
    if let Some(quorum) = source.root_element().attr("have-quorum") {
        target.set_attr(root, "have-quorum", quorum);
    }
}

fn words_of(table: Table) -> Vec<String> {
    table.iter().map(|(word, _)| word.to_string()).collect()
}

fn look_up(table: Table, word: &str) -> Result<&'static str, Error> {
    table.iter().find(|(known, _)| *known == word).map(|(_, value)| *value).ok_or(Error::BadArguments)
}

pub(super) fn run_words(_: &Request<'_>) -> Vec<String> {
    choice(&["nograph", "scores", "utilization"])
}

/// The file of a CIB; `None` for the live one.
fn path_of(source: &str) -> Result<Option<PathBuf>, Error> {
    Ok(match source.strip_prefix("shadow:") {
        Some(name) => Place::shadow(name).map(|_| Some(shadow::file(name)))?,
        None => (source != "live").then(|| source.into()),
    })
}

fn read(origin: &str, cib: Document) -> Result<Status, Error> {
    cib.root_element().child("status").ok_or_else(|| StatusError::NoStatus(origin.into()))?;
    Ok(Status { origin: origin.into(), cib, changes: BTreeMap::new(), failures: Vec::new() })
}

/// The status of the CIB in use.
fn current(shell: &Shell) -> Result<Status, Error> {
    let origin = shell.place.shadow_name().map_or("live".into(), |name| format!("shadow:{name}"));
    read(&origin, shell.load()?.1)
}

/// Calls a function with the edited status, or else with the current one.
fn with_status<T>(shell: &Shell, inspect: impl FnOnce(&Status) -> Result<T, Error>) -> Result<T, Error> {
    match &shell.state.status {
        Some(status) => inspect(status),
        None => inspect(&current(shell)?),
    }
}

fn edited(shell: &mut Shell) -> Result<&mut Status, Error> {
    let status = shell.state.status.take().map_or_else(|| current(shell), Ok)?;
    Ok(shell.state.status.insert(status))
}

fn load(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let origin = words.concat();
    let cib = match path_of(&origin)? {
        Some(path) => read_document(&path)?,
        None => super::cib::original()?.query(None, 0)?,
    };
    shell.state.status = Some(read(&origin, cib)?);
    Ok(())
}

fn save(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    with_status(shell, |status| {
        let path = path_of(words.first().unwrap_or(&status.origin))?.ok_or(StatusError::SaveToCluster)?;
        let mut cib = if path.exists() { read_document(&path)? } else { status.cib.clone() };
        copy_status(&status.cib, &mut cib);
        Ok(write_document(&path, &cib)?)
    })
}

fn origin(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    with_status(shell, |status| {
        say(&format!("{}{}", status.origin, if status.changes.is_empty() { "" } else { " (modified)" }));
        Ok(())
    })
}

fn show(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let text = with_status(shell, |Status { cib, changes, .. }| match words.concat().as_str() {
        "" => {
            Ok(cib.child(cib.root(), "status").map(|status| cib.node_to_pretty(status)).unwrap_or_default())
        }
        "changed" => Ok(changes.iter().map(|(subject, change)| format!("{subject} {change}\n")).collect()),
        _ => Err(Error::BadArguments),
    })?;
    shell.page(&text)
}

/// Applies an event to the status with `crm_simulate`, and notes the change.
fn inject(shell: &mut Shell, event: [&str; 2], subject: &str, change: &str) -> Result<(), Error> {
    let directory = Scratch::new()?;
    let path = directory.path().join("cib.xml");
    write_document(&path, &edited(shell)?.cib)?;
    let file = path.to_string_lossy();
    shell.capture(
        "crm_simulate",
        &[&["--xml-file", &file, "--save-input", &file], event.as_slice()].concat(),
    )?;
    let status = edited(shell)?;
    status.cib = read_document(&path)?;
    status.changes.insert(subject.into(), change.into());
    Ok(())
}

fn node(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [node, state] = words else { return Err(Error::BadArguments) };
    let option = look_up(NODE_STATES, state)?;
    let node = with_status(shell, |status| super::node::known_name(&status.cib, node))?;
    inject(shell, [option, &node], &node, state)
}

fn ticket(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [ticket, action] = words else { return Err(Error::BadArguments) };
    inject(shell, [look_up(TICKET_ACTIONS, action)?, ticket], ticket, action)
}

fn quorum(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let has_quorum = base::parse_bool(&words.concat()).ok_or(Error::BadArguments)?;
    let status = edited(shell)?;
    let root = status.cib.root();
    status.cib.set_attr(root, "have-quorum", if has_quorum { "1" } else { "0" });
    status.changes.insert("quorum:".into(), has_quorum.to_string());
    Ok(())
}

/// The nodes on which the history has an operation of a resource, each with the operation's interval.
fn recorded<'d>(cib: &'d Document, resource: &str, task: &str) -> Vec<(&'d str, u64)> {
    let mut found = Vec::new();
    for state in cib_model::status::nodes(cib) {
        let records = state.history(resource).into_iter().flat_map(|history| history.records());
        let intervals = records
            .filter(|record| record.task() == Some(task.into()))
            .map(|record| u64::from(record.interval_ms()));
        found.extend(intervals.filter_map(|interval_ms| Some((state.name()?, interval_ms))));
    }
    found.sort_unstable();
    found.dedup();
    found
}

fn operation(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [operation, resource, code, rest @ ..] = words else { return Err(Error::BadArguments) };
    let code = if code.parse::<u8>().is_ok() { code } else { look_up(EXIT_CODES, code)? };
    let is_state = |word: &str| OPERATION_STATES.contains(&word) || word.parse::<i8>().is_ok();
    let (state, node) = match rest {
        [] => (None, None),
        [state] if is_state(state) => (Some(state), None),
        [node] => (None, Some(node)),
        [state, node] if is_state(state) => (Some(state), Some(node)),
        _ => return Err(Error::BadArguments),
    };
    let (task, interval_ms) = match operation.split_once(':') {
        Some((task, interval)) => (task, Some(base::parse_interval_ms(interval).ok_or(Error::BadArguments)?)),
        None if operation == "probe" => ("monitor", Some(0)),
        None => (operation.as_str(), (operation != "monitor").then_some(0)),
    };
    let (node, interval_ms) = with_status(shell, |Status { cib, .. }| {
        super::resource::find(cib, resource)?;
        let node = node.map(|node| super::node::known_name(cib, node)).transpose()?;
        let mut found = recorded(cib, resource, task);
        found.retain(|(at, ms)| {
            node.as_ref().is_none_or(|node| node == at) && interval_ms.map_or(*ms > 0, |given| given == *ms)
        });
        match (node.zip(interval_ms), found.as_slice()) {
            (Some(given), _) => Ok(given),
            (None, [(node, interval_ms)]) => Ok((node.to_string(), *interval_ms)),
            _ => Err(StatusError::UnclearOperation {
                operation: operation.clone(),
                resource: resource.clone(),
            }
            .into()),
        }
    })?;
    let result = format!("{resource}_{task}_{interval_ms}@{node}={code}");
    let (subject, change) = (format!("{node}:{resource}:{operation}"), format!("rc={code}"));
    if task == "monitor" || state.is_some_and(|state| state == "done" || state == "0") {
        return inject(shell, ["--op-inject", &result], &subject, &change);
    }
    let status = edited(shell)?;
    status.failures.push(format!("--op-fail={result}"));
    status.changes.insert(subject, change);
    Ok(())
}

/// Runs `crm_simulate` on a CIB. The words are those of `[nograph] [v...] [scores] [utilization]`.
pub(crate) fn simulate(
    shell: &Shell,
    cib: &Document,
    options: &[&str],
    words: &[String],
) -> Result<(), Error> {
    let directory = Scratch::new()?;
    let path = directory.path().join("cib.xml");
    write_document(&path, cib)?;
    let file = path.to_string_lossy();
    let mut options = [options, &["--xml-file", &file]].concat();
    for word in words {
        match word.as_str() {
            "scores" => options.push("--show-scores"),
            "utilization" => options.push("--show-utilization"),
            "nograph" | "actions" => {}
            verbose if verbose.chars().all(|letter| letter == 'v') => {
                options.extend(verbose.chars().map(|_| "--verbose"))
            }
            _ => return Err(Error::BadArguments),
        }
    }
    shell.run("crm_simulate", &options)
}

fn run(shell: &Shell, mode: &str, words: &[String]) -> Result<(), Error> {
    with_status(shell, |status| {
        let options: Vec<&str> =
            [mode].into_iter().chain(status.failures.iter().map(String::as_str)).collect();
        // Below the configure level, the uncommitted changes are part of the simulation.
        let cib = shell.working_copy().map(|cib| shell.with_edited_status(cib.clone()));
        simulate(shell, cib.as_ref().unwrap_or(&status.cib), &options, words)
    })
}
