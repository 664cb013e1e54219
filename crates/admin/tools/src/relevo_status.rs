//! `relevo status`: the state of the cluster, as `crm_mon` shows it or as JSON.

use std::ffi::OsString;
use std::sync::Arc;

use base::ExitCode;
use serde_json::json;
use snapshot::{Snapshot, live};

use crate::{err, out, out_raw};

const HELP: &str = "relevo status - show the cluster status

Usage: relevo status [--json]

  --json       Print JSON; docs/reference/json.md describes the fields
  -?, --help   Show this help

Exit status: 0, or 102 if the cluster is not running on this node.
";

pub fn main(arguments: Vec<OsString>) -> i32 {
    let words: Vec<String> = arguments.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>().as_slice() {
        [] => crate::mon::main(vec!["--one-shot".into(), "--inactive".into()]),
        ["--json"] => json().0,
        ["--help" | "-?" | "-h"] => {
            out_raw(HELP);
            0
        }
        [word, ..] => {
            err(&format!("relevo status: unknown option '{word}' (relevo status --help)"));
            ExitCode::USAGE.0
        }
    }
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
