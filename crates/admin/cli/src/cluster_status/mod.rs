//! `relevo status`: the state of the cluster as tables, as one line, or as JSON.

mod screen;
mod table;

use std::io::IsTerminal;
use std::time::Duration;

use base::ExitCode;
use pacemaker_client::Place;
use serde_json::json;
use snapshot::health::{Health, Level};
use snapshot::{Outside, Snapshot, live};
use wording::block;

use crate::definition::{Command, Form, JSON, Opt};
use crate::{Call, Exit, err, out};

/// A table with more rows is shortened.
const ROWS_MAX: usize = 16;
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

const WATCH: Opt = Opt::flag("watch", "Update the display every second, until Ctrl-C").short('w');
const CHECK: Opt = Opt::flag("check", "Print the health in one line, and exit as a monitoring plugin does");

pub(crate) const COMMAND: Command = Command {
    name: "status",
    about: "Show the cluster status",
    forms: &[Form {
        usage: "",
        about: Some(""),
        examples: &["--watch", "--check"],
        options: &[WATCH, CHECK, JSON],
        run,
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
FAILOVER is where a service would go if its node were lost. A terminal gets colours, unless NO_COLOR is set.

Exit status: 0, or 102 if the cluster is not running on this node.
With --check: 0 (ok), 1 (degraded), 2 (down, or not running on this node) or 3 (unknown).";

fn run(call: &Call) -> Exit {
    if call.has(WATCH) {
        if call.has(CHECK) || call.is_json() {
            return Err("--watch cannot be combined with --check or --json".into());
        }
        return Ok(watch());
    }
    if call.has(CHECK) {
        return if call.is_json() { Err("--check has no JSON form".into()) } else { Ok(check()) };
    }
    if call.is_json() {
        return Ok(json());
    }

    let Ok(snapshot) = read() else {
        // crm_mon explains why there is no cluster, and has an exit status for each reason.
        return Ok(ExitCode(tools::crm_mon(vec!["--one-shot".into(), "--inactive".into()])));
    };
    out(&screen::render(&snapshot, ROWS_MAX, has_colour()).join("\n"));
    Ok(ExitCode::OK)
}

fn read() -> Result<Snapshot, Box<dyn std::error::Error>> {
    let place = Place::chosen(None)?;
    let overview = pacemaker_client::overview("relevo status", &place)?;
    if place == Place::Live {
        return Ok(live::snapshot(&overview)?);
    }

    Ok(Snapshot::new(&overview.cib.into(), &Outside::now())?)
}

fn is_terminal() -> bool {
    std::io::stdout().is_terminal() && std::env::var_os("TERM").is_none_or(|name| name != "dumb")
}

fn has_colour() -> bool {
    is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Changes no mode of the terminal, so that a signal can end it at any time, even while a daemon hangs.
fn watch() -> ExitCode {
    const HOME: &str = "\x1b[H";
    const ERASE_LINE: &str = "\x1b[2K";
    const ERASE_BELOW: &str = "\x1b[J";

    while !sys::console::is_closed() && sys::console::failure().is_none() {
        if is_terminal() {
            let lines = frame(crm::terminal_size().1).join(&format!("\n{ERASE_LINE}"));
            sys::outln!("{HOME}{ERASE_LINE}{lines}{ERASE_BELOW}");
        } else {
            sys::outln!("{}\n", frame(usize::MAX).join("\n"));
        }
        std::thread::sleep(WATCH_INTERVAL);
    }
    ExitCode::OK
}

/// The status and the time, in fewer than `height` lines. The tables are shortened before the problems are cut off.
fn frame(height: usize) -> Vec<String> {
    let room = height.saturating_sub(3);
    let mut lines = Vec::new();
    match read() {
        Ok(snapshot) => {
            for rows_max in [ROWS_MAX, ROWS_MAX / 2, ROWS_MAX / 4] {
                lines = screen::render(&snapshot, rows_max, has_colour());
                if lines.len() <= room {
                    break;
                }
            }
        }
        Err(error) => {
            lines.extend(["Health: unknown".into(), format!("The cluster cannot be read: {error}")])
        }
    }

    let end = if lines.len() > room { "..." } else { "" };
    lines.truncate(room);
    lines.extend([
        end.into(),
        jiff::ZonedDateTime::now().strftime("Updated at %T. Ctrl-C quits.").to_string(),
    ]);
    lines
}

fn health() -> Result<Health, (Level, String)> {
    let overview = live::connect("relevo status", "").map_err(|error| match error {
        pacemaker_client::Error::NotConnected => {
            (Level::Down, "the cluster is not running on this node".into())
        }
        other => (Level::Unknown, other.to_string()),
    })?;
    live::snapshot(&overview).map(|it| it.health).map_err(|error| (Level::Unknown, error.to_string()))
}

fn check() -> ExitCode {
    let (level, text) = health().map_or_else(|error| error, |it| (it.level, block::health_summary(&it)));
    let (status, word) = match level {
        Level::Ok | Level::Stopped => (0, "OK"),
        Level::Degraded => (1, "WARNING"),
        Level::Down => (2, "CRITICAL"),
        Level::Unknown => (3, "UNKNOWN"),
    };
    // A vertical bar would begin the performance data.
    out(&format!("CLUSTER {word} - {}", event_log::one_line(&text).replace('|', "/")));
    ExitCode(status)
}

fn json() -> ExitCode {
    let overview = match live::connect("relevo status", "") {
        Ok(overview) => overview,
        Err(error) => {
            let known = live::facts(None);
            let name = known.as_ref().map(|facts| facts.cluster_name.as_str());
            let nodes = known.iter().flat_map(|facts| &facts.nodes).map(|(name, _)| json!({ "name": name }));
            let state = json!({"schema": snapshot::SCHEMA, "is_running": false, "reason": error.to_string(),
                "cluster_name": name, "nodes": nodes.collect::<Vec<_>>()});
            out(&format!("{state:#}"));
            return ExitCode::DISCONNECT;
        }
    };
    match live::snapshot(&overview).map(|snapshot| snapshot.to_json()) {
        Ok(Ok(text)) => {
            out(&text);
            ExitCode::OK
        }
        Ok(Err(error)) => broken(&error.to_string()),
        Err(error) => broken(&error.to_string()),
    }
}

fn broken(text: &str) -> ExitCode {
    err(&format!("relevo status: {text}"));
    ExitCode::DATAERR
}
