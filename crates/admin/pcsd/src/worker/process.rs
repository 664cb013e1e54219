//! The main function of a worker.

use std::io::Read;
use std::path::Path;

use admin::live::LiveStore;
use admin::store::{FileStore, Store, StoreError};
use admin::{Env, Error, Paths, Report, Reporter, Severity};
use pacemaker_client::Place;
use serde_json::{Value, json};

use super::protocol::{GROUPS_VARIABLE, Line, Message, OPTION, Request};
use super::{execute, fencing, preview, progress, status};
use crate::auth::access;
use crate::auth::user::User;
use crate::monitoring::metrics;

/// The largest HTTP body, with room for its encoding.
const MAX_REQUEST_BYTES: u64 = 64 << 20;

/// Writes each report to the daemon at once.
struct Pipe;

fn send(line: &Line) {
    // If the daemon has gone, the operation still runs to its end.
    sys::outln!("{}", json!(line));
}

pub(crate) fn message(report: &Report) -> Message {
    let (form_text, spanish) = web::form_wording(report).map(|text| (text.english, text.spanish)).unzip();
    Message {
        severity: report.severity,
        code: report.code(),
        text: report.to_string(),
        form_text,
        spanish: spanish.or_else(|| web::spanish_report(report)),
        flag: report.open_flag(),
        progress: progress::of(report),
        json: json!(report),
    }
}

impl Reporter for Pipe {
    fn report(&mut self, report: Report) {
        if report.severity != Severity::Hint {
            send(&Line::Report(message(&report)));
        }
    }
}

/// Serves the request on standard input, and returns the exit status. `directory` has the daemon's permissions.
pub fn main(directory: &Path) -> i32 {
    let mut bytes = Vec::new();
    let read = std::io::stdin().take(MAX_REQUEST_BYTES).read_to_end(&mut bytes);
    // The error is not printed, because it may quote a secret from the request.
    let Some(request) = read.ok().and_then(|_| serde_json::from_slice(&bytes).ok()) else {
        sys::errln!("pcsd --{OPTION}: invalid request");
        return 1;
    };
    match serve(directory, request) {
        Ok(result) => send(&Line::Succeeded(result)),
        Err(error) => {
            error.into_reports().into_iter().for_each(|report| Pipe.report(report));
            send(&Line::Failed);
        }
    }
    0
}

/// The user for whom the daemon has started this worker.
fn user() -> User {
    let variable = |name| std::env::var(name).unwrap_or_default();
    let groups = variable(GROUPS_VARIABLE).lines().map(str::to_string).collect();
    User { name: variable("CIB_user"), groups }
}

fn serve(directory: &Path, request: Request) -> Result<Value, Error> {
    let user = user();
    if !request.privileges().into_iter().all(|privilege| access::may(directory, &user, privilege)) {
        return Err(Error::failed(api::ApiReport::NotAuthorized));
    }
    let place = Place::chosen(None).map_err(|error| StoreError::Unreadable(error.to_string()))?;
    let mut store: Box<dyn Store> = match &place {
        Place::Live => Box::new(LiveStore::for_client(if matches!(request, Request::Run(..)) {
            "web-ui"
        } else {
            "pcsd"
        })),
        file => Box::new(FileStore::new(file.clone())),
    };
    let (paths, mut pipe) = (Paths::default(), Pipe);
    let mut env = Env::new(&paths, &mut *store, &mut pipe);
    match request {
        Request::Call(call) => api::call(&mut env, call),
        Request::Run(operation, force) => execute::run(&mut Env { force, is_strict: true, ..env }, operation),
        Request::Preview(subject, force, language) => {
            Ok(json!(preview::effects(&mut Env { force, is_strict: true, ..env }, subject, language)?))
        }
        Request::PlanProtection(request, language) => {
            Ok(json!(fencing::offer(&mut env, &request, language)?))
        }
        Request::PlanVirtualIp(request, force, language) => {
            Ok(json!(preview::virtual_ip(&mut Env { force, is_strict: true, ..env }, &request, language)?))
        }
        Request::ClusterState => Ok(status::cluster(&place)),
        Request::NodeStatus { with_operations } => Ok(json!(status::node(&paths, &place, with_operations))),
        Request::PacemakerNodeStatus => Ok(status::local_node(&place)),
        Request::LogPage(page) => Ok(json!(crate::web_pages::details::render_log_page(&user, &page))),
        Request::Metrics => Ok(metrics::collect().into()),
    }
}
