//! The `history` level: what happened in the cluster, from the event log and from the saved scheduler inputs.

mod events;
mod period;
mod transitions;

use std::path::PathBuf;

use self::period::Period;
use crate::Error;
use crate::command::{ANY, Command, Level};
use crate::completion::{choice, files, nodes, resources};
use crate::output::say;
use crate::shell::Shell;

#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    #[error("'{0}' is not a time; use a form such as 2h, 10:15, 2026-03-01 or \"2026-03-01 10:15\"")]
    BadTime(String),
    #[error("the period ends before it begins")]
    EmptyPeriod,
    #[error("'{pattern}' is not a valid regular expression: {error}")]
    BadPattern { pattern: String, error: regex_lite::Error },
    #[error("could not read the event log, which requires root: {0}")]
    Unreadable(std::io::Error),
    #[error("{0} is not a directory with scheduler inputs; unpack a report first")]
    BadSource(String),
    #[error(
        "only the scheduler inputs of a report are read; its events are in its text files, and 'source live' returns to this cluster"
    )]
    EventsOfReport,
    #[error(
        "this node has no such scheduler input in this period; each input is stored on the node that was the DC at the time"
    )]
    NoTransition,
}

const INPUT: &str = "An input is given by its number, its file, 'live', or an index: 0 is the latest input, -1 the\none before it, and so on.";

pub(crate) static LEVEL: Level = Level::new(
    "history",
    "Past events and transitions",
    &[
        Command::new("info", "", "Summarize the available history", info).arguments(0, 0),
        Command::new("events", "", "Show all events", events::all).arguments(0, 0),
        Command::new("log", "[<node>...]", "Show all events, or those of some nodes", events::of_nodes).completes(&[nodes]),
        Command::new("node", "<node>...", "Show the events of nodes", events::of_nodes).arguments(1, ANY).completes(&[nodes]),
        Command::new("resource", "<rsc>...", "Show the events of resources", events::of_resources)
            .arguments(1, ANY)
            .completes(&[resources])
            .details("A group or clone stands for its members. A name may be a regular expression."),
        Command::new("exclude", "[<regex> | clear]", "Hide the events that match a pattern", events::exclude).arguments(0, 1),
        Command::new("limit", "[<from> [<to>]]", "Restrict the history to a period", period::limit)
            .aliases(&["timeframe"])
            .arguments(0, 2)
            .details("Without arguments, the whole history is used again.\n\nExamples:\n  limit 2h\n  limit 10:15 10:30\n  limit \"2026-03-01 10:15\""),
        Command::new("source", "[<directory> | live]", "Read the scheduler inputs of an unpacked report", source).arguments(0, 1).completes(&[files]),
        Command::new("refresh", "[force]", "Accepted for compatibility; each command reads the current history", |_, _| Ok(())).arguments(0, 1),
        Command::new("peinputs", "[<number> | <first>:<last>]... [v]", "List the files of the scheduler inputs", transitions::list_inputs),
        Command::new("transitions", "", "List the transitions with their times", transitions::list).arguments(0, 0),
        Command::new("latest", "", "Show the latest transition and its events", |shell, _| transitions::transition(shell, &[])).arguments(0, 0),
        Command::new("transition", "[<input>] [nograph] [v...] [scores] [utilization]\nlog [<input>]\nsave [<input> [<cib>]]\nshowdot [<input>]", "Show the actions of a transition and its events", transitions::transition)
            .completes(&[|_| choice(&["log", "save", "showdot"]), super::cibstatus::run_words])
            .details(INPUT),
        Command::new("show", "<input> [status]", "Show the configuration or the status of a scheduler input", transitions::show).arguments(1, 2).details(INPUT),
        Command::new("diff", "<input> <input> [status]", "Compare two scheduler inputs", transitions::diff).aliases(&["wdiff"]).arguments(2, 3).details(INPUT),
        Command::new("graph", "<input> [dot [<file> [<format>]]]", "Draw the configuration of a scheduler input", transitions::graph).arguments(1, 4).details(INPUT),
        Command::refused("detail", "the event log has one level of detail, and 'crm report' collects the full logs"),
        Command::refused("session", "'crm report' saves the logs and the configuration of a period"),
        Command::refused("setnodes", "every node has the events of the whole cluster"),
    ],
);

/// What the level keeps between commands.
#[derive(Default)]
pub(super) struct Session {
    period: Period,
    excluded: Vec<regex_lite::Regex>,
    /// An unpacked report; `None` for the local cluster.
    report: Option<PathBuf>,
}

impl Shell {
    /// Makes the level read an unpacked report, or `live`.
    pub(crate) fn set_history_source(&mut self, source: &str) -> Result<(), Error> {
        let report = (source != "live").then(|| PathBuf::from(source));
        if report
            .as_ref()
            .is_some_and(|directory| !transitions::inputs_below(directory).is_ok_and(|all| !all.is_empty()))
        {
            return Err(HistoryError::BadSource(source.into()).into());
        }
        self.state.history.report = report;
        Ok(())
    }

    fn history_source(&self) -> String {
        self.state.history.report.as_ref().map_or("live".into(), |path| path.display().to_string())
    }
}

fn source(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    match words.first() {
        Some(source) => shell.set_history_source(source)?,
        None => say(&shell.history_source()),
    }
    Ok(())
}

fn info(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    say(&format!("Source: {}", shell.history_source()));
    if shell.state.history.report.is_none() {
        let events = events::read(shell)?;
        if let (Some(first), Some(last)) = (events.first(), events.last()) {
            say(&format!(
                "Period: {} - {}",
                period::format(first.entry.at_ms),
                period::format(last.entry.at_ms)
            ));
        }
        say(&format!("Events: {}", events.len()));
    }
    let numbers: Vec<String> =
        transitions::inputs(shell)?.iter().map(|input| input.number.to_string()).collect();
    say(&format!("Transitions: {}", numbers.join(" ")));
    Ok(())
}
