//! `relevo status`: the state of the cluster, as `crm_mon` shows it or as JSON.

use std::sync::Arc;

use base::ExitCode;
use serde_json::json;
use snapshot::{Snapshot, live};

use crate::definition::{Command, Form, JSON};
use crate::{Call, Exit, err, out};

pub(crate) const COMMAND: Command = Command {
    name: "status",
    about: "Show the cluster status",
    forms: &[Form { usage: "", about: Some(""), options: &[JSON], run: run }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
Exit status: 0, or 102 if the cluster is not running on this node.";

fn run(call: &Call) -> Exit {
    if call.is_json() {
        return Ok(json());
    }
    Ok(ExitCode(tools::crm_mon(vec!["--one-shot".into(), "--inactive".into()])))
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
    let outside = live::facts(Some(&overview)).map(|facts| facts.outside()).unwrap_or_default();
    match Snapshot::new(&Arc::new(overview.cib), &outside).map(|snapshot| snapshot.to_json()) {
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
