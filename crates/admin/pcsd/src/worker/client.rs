//! The daemon's side: starts a worker, and collects its reports and its result.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use admin::{Code, Force};
use operations::Operation;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

use super::protocol::{GROUPS_VARIABLE, Line, Message, OPTION, Request};
use crate::auth::access;
use crate::auth::user::User;
use crate::node::programs;

const MAX_OUTPUT_BYTES: u64 = 64 << 20;
/// A worker that reports nothing for this long is killed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60 * 60);
/// The time limit of a query about the cluster's state.
const QUERY_TIMEOUT: Duration = Duration::from_secs(20);

/// A named call of the API.
#[derive(Debug, Clone)]
pub struct Call {
    pub command: String,
    /// Whether `command` is a name of API v1, such as `acl-create-role/v1`.
    pub is_old: bool,
    pub params: Value,
    pub request_timeout: Option<i64>,
}

impl Call {
    pub fn new(command: &str, params: Value) -> Call {
        Call { command: command.into(), is_old: false, params, request_timeout: None }
    }

    /// The request for a worker, which checks the user's permissions against those that the call requires.
    pub fn request(&self, directory: &Path, user: &User) -> Request {
        let Call { command, is_old, params, request_timeout } = self.clone();
        let allowed = access::given(directory, user).into_iter().map(str::to_string).collect();
        Request::Call(api::Call { command, is_old, params, request_timeout, allowed })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    Success,
    /// The reports give the reasons.
    Fail,
    /// The worker could not be started, or exited without a result.
    Crashed,
    TimedOut(Duration),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Outcome {
    pub end: End,
    pub reports: Vec<Message>,
    pub result: Value,
}

impl Outcome {
    pub fn is_success(&self) -> bool {
        self.end == End::Success
    }

    pub fn has_error(&self, code: Code) -> bool {
        self.reports.iter().any(|report| report.is_error() && report.code == code)
    }

    /// Why the worker delivered no result, if that is the case.
    pub fn abort_reason(&self) -> Option<String> {
        match self.end {
            End::Success | End::Fail => None,
            End::Crashed => Some("pcs failed".into()),
            End::TimedOut(limit) => Some(format!("pcs timed out after {} s", limit.as_secs())),
        }
    }

    /// The errors as pcs prints them.
    pub fn errors(&self) -> String {
        self.lines(Message::is_error)
    }

    /// All reports as pcs prints them.
    pub fn output(&self) -> String {
        self.lines(|_| true)
    }

    fn lines(&self, is_wanted: fn(&Message) -> bool) -> String {
        let reports = self.reports.iter().filter(|report| is_wanted(report)).map(Message::line);
        let abort = self.abort_reason().map(|reason| format!("Error: {reason}"));
        reports.chain(abort).map(|line| line + "\n").collect()
    }

    /// The reports from the first error on, without prefixes. All of them if none is an error.
    pub fn reasons(&self) -> String {
        let first = self.reports.iter().position(Message::is_error).unwrap_or(0);
        let text =
            |report: &Message| if report.is_error() { report.text_with_option() } else { report.line() };
        self.abort_reason()
            .unwrap_or_else(|| self.reports.iter().skip(first).map(text).collect::<Vec<_>>().join("\n"))
    }
}

/// Makes an API call and waits for its end.
pub async fn call(directory: &Path, user: &User, call: &Call) -> Outcome {
    let mut reports = Vec::new();
    let (end, result) = stream(user, &call.request(directory, user), |report| reports.push(report)).await;
    Outcome { end, reports, result }
}

/// Runs an operation, if the user has its privileges.
pub async fn run(user: &User, operation: Operation, force: Force, limit: Duration) -> Outcome {
    follow(user, &Request::Run(operation, force), limit, |_| ()).await
}

/// The result of a request that only reads; `None` if it fails.
pub async fn query<T: DeserializeOwned>(user: &User, request: &Request) -> Option<T> {
    let outcome = follow(user, request, QUERY_TIMEOUT, |_| ()).await;
    outcome.is_success().then(|| serde_json::from_value(outcome.result).ok())?
}

/// Runs a request within a time limit, and shows each report to `observe` as it arrives.
pub async fn follow(
    user: &User,
    request: &Request,
    limit: Duration,
    mut observe: impl FnMut(&Message),
) -> Outcome {
    let mut reports = Vec::new();
    let work = stream(user, request, |report| {
        observe(&report);
        reports.push(report);
    });
    let (end, result) =
        tokio::time::timeout(limit, work).await.unwrap_or((End::TimedOut(limit), Value::Null));
    Outcome { end, reports, result }
}

/// Runs a request and passes on its reports as they arrive. Dropping the future kills the worker.
pub async fn stream(user: &User, request: &Request, mut report: impl FnMut(Message)) -> (End, Value) {
    let crashed = (End::Crashed, Value::Null);
    let mut command = programs::as_user(user, "pcsd");
    command.arg(format!("--{OPTION}")).env(GROUPS_VARIABLE, user.groups.join("\n"));
    let child = command.stdin(Stdio::piped()).spawn();
    let (Ok(mut child), Ok(request)) = (child, serde_json::to_vec(request)) else { return crashed };
    let (Some(mut input), Some(output)) = (child.stdin.take(), child.stdout.take()) else { return crashed };
    // The worker reads the whole request before it writes anything.
    if input.write_all(&request).await.is_err() {
        return crashed;
    }
    drop(input);
    let mut lines = BufReader::new(output.take(MAX_OUTPUT_BYTES)).lines();
    loop {
        let line = match tokio::time::timeout(IDLE_TIMEOUT, lines.next_line()).await {
            Ok(Ok(Some(line))) => line,
            Ok(_) => return crashed,
            Err(_) => return (End::TimedOut(IDLE_TIMEOUT), Value::Null),
        };
        match serde_json::from_str(&line) {
            Ok(Line::Report(message)) => report(message),
            Ok(Line::Succeeded(result)) => return (End::Success, result),
            Ok(Line::Failed) => return (End::Fail, Value::Null),
            Err(_) => return crashed,
        }
    }
}
