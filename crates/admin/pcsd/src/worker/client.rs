//! Calls of the library of pcs: a process of our own program for each, in the name of the caller. It answers line by line, so
//! that reports are known before the end.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

use crate::auth::access;
use crate::auth::user::User;

/// Word by which `pcs` answers one call.
const WORD: &str = "--library-call";
/// Bytes that are read of an answer.
const MAX_ANSWER_BYTES: u64 = 64 << 20;
/// A call that says nothing for so long is given up.
const SILENCE: Duration = Duration::from_secs(60 * 60);

/// What somebody asks for.
#[derive(Debug, Clone)]
pub struct Order {
    pub command: String,
    /// It is named as in the first version of the interface: `acl-create-role/v1`.
    pub is_old: bool,
    pub params: Value,
    pub request_timeout: Option<i64>,
}

impl Order {
    pub fn new(command: &str, params: Value) -> Order {
        Order { command: command.into(), is_old: false, params, request_timeout: None }
    }
}

/// How a call ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Success,
    /// The reports say why.
    Fail,
    /// It went away without a word.
    Broken,
    Late,
}

/// A call and what it said.
#[derive(Debug)]
pub struct Ended {
    pub end: End,
    pub reports: Vec<Value>,
    pub result: Value,
}

impl Ended {
    /// The errors as plain lines.
    pub fn errors(&self) -> String {
        let errors = self.reports.iter().filter(|report| report["severity"]["level"] == "ERROR");
        let line = |report: &Value| {
            // Web interfaces offer to go on when they find the option.
            let way =
                if report["severity"]["force_code"] == "FORCE" { ", use --force to override" } else { "" };
            Some(format!("Error: {}{way}\n", report["message"]["message"].as_str()?))
        };
        errors.filter_map(line).collect()
    }

    /// The code of the first report.
    pub fn code(&self) -> &str {
        self.reports.first().and_then(|report| report["message"]["code"].as_str()).unwrap_or("")
    }
}

/// Carries a call out and waits for its end.
pub async fn carry_out(directory: &Path, user: &User, order: &Order) -> Ended {
    let mut reports = Vec::new();
    let (end, result) = follow(directory, user, order, |report| reports.push(report)).await;
    Ended { end, reports, result }
}

/// Carries a call out; hands its reports on as they arise.
pub async fn follow(
    directory: &Path,
    user: &User,
    order: &Order,
    mut tell: impl FnMut(Value),
) -> (End, Value) {
    let request = json!({
        "command": order.command,
        "is_old": order.is_old,
        "params": order.params,
        "request_timeout": order.request_timeout,
        "allowed": access::given(directory, user),
    });
    let broken = (End::Broken, Value::Null);
    let Ok(mut child) = crate::worker::command::as_user(user, "pcs").arg(WORD).stdin(Stdio::piped()).spawn()
    else {
        return broken;
    };
    let (Some(mut input), Some(output)) = (child.stdin.take(), child.stdout.take()) else { return broken };
    // All of it is read before anything is answered.
    if input.write_all(request.to_string().as_bytes()).await.is_err() {
        return broken;
    }
    drop(input);
    let mut lines = BufReader::new(output.take(MAX_ANSWER_BYTES)).lines();
    loop {
        let line = match tokio::time::timeout(SILENCE, lines.next_line()).await {
            Ok(Ok(Some(line))) => line,
            Ok(_) => return broken,
            Err(_) => return (End::Late, Value::Null),
        };
        let Ok(mut said) = serde_json::from_str::<Value>(&line) else { return broken };
        if said.get("report").is_some() {
            tell(said["report"].take());
            continue;
        }
        let end = if said["end"] == "SUCCESS" { End::Success } else { End::Fail };
        return (end, said["result"].take());
    }
}
