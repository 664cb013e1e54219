//! `relevo status`: the state of the cluster, as `crm_mon` shows it or as JSON.

use base::ExitCode;
use serde_json::json;
use snapshot::health::{Health, Level};
use snapshot::{incidents, live};

use crate::definition::{Command, Form, JSON, Opt};
use crate::{Call, Exit, err, out};

const CHECK: Opt = Opt::flag("check", "Print the health in one line, and exit as a monitoring plugin does");

pub(crate) const COMMAND: Command = Command {
    name: "status",
    about: "Show the cluster status",
    forms: &[Form { usage: "", about: Some(""), examples: &["--check"], options: &[CHECK, JSON], run }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
Exit status: 0, or 102 if the cluster is not running on this node.
With --check: 0 (ok), 1 (degraded), 2 (down, or not running on this node) or 3 (unknown).";

fn run(call: &Call) -> Exit {
    if call.has(CHECK) {
        return if call.is_json() { Err("--check has no JSON form".into()) } else { Ok(check()) };
    }
    if call.is_json() {
        return Ok(json());
    }

    // crm_mon explains why there is no cluster.
    let is_live =
        pacemaker_client::Place::chosen(None).is_ok_and(|place| place == pacemaker_client::Place::Live);
    let published = incidents::Published::read();
    if is_live
        && let Ok(overview) = live::connect("relevo status", "")
        && let Ok(snapshot) = live::snapshot(&overview)
    {
        let health = &snapshot.health;
        out(&format!("Health: {}", health.summary()));
        for line in addresses(health).into_iter().chain(published.status_lines()) {
            out(&line);
        }
        for finding in snapshot.distinct_findings().filter(|it| it.is_warning) {
            out(&format!("Warning: {}", finding.line()));
        }
        out("");

        if !health.helpers.is_empty() {
            sys::out!("{}", admin::status::without_helpers(&overview, health));
            return Ok(ExitCode::OK);
        }
    }
    Ok(ExitCode(tools::crm_mon(vec!["--one-shot".into(), "--inactive".into()])))
}

/// One line for each virtual IP.
fn addresses(health: &Health) -> Vec<String> {
    let mut lines = Vec::new();
    for (id, primitive) in &health.primitives {
        let (Some(address), Some(level)) = (&primitive.place.address, health.services.get(id)) else {
            continue;
        };
        let nodes = primitive.place.nodes.join(", ");
        let place = if nodes.is_empty() { nodes } else { format!(", on {nodes}") };
        lines.push(event_log::one_line(&format!("Virtual IP {address} ({id}): {}{place}", level.name())));
    }
    lines
}

fn health() -> Result<Health, (Level, String)> {
    let overview = live::connect("relevo status", "").map_err(|error| match error {
        pacemaker_client::Error::NotConnected => {
            (Level::Down, "the cluster is not running on this node".into())
        }
        other => (Level::Unknown, other.to_string()),
    })?;
    live::health(overview.cib, incidents::facts()).map_err(|error| (Level::Unknown, error.to_string()))
}

fn check() -> ExitCode {
    let (level, text) = health().map_or_else(|error| error, |it| (it.level, it.summary()));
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
