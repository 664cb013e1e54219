//! The commands of pcs for programs: calls with a name, named arguments, and an answer of reports and data. The node daemon
//! offers them over HTTPS, to other nodes, to web interfaces and to its own page.
//!
//! A call reads its arguments into a structure and says which command line they stand for ([`line`]), so both ways have one
//! meaning; what gives data back has a function of its own. [`report`] turns what a command says into reports with codes.
//! [`serve`] is the daemon's side of it: one call on standard input, its reports as they arise on standard output.

mod access;
mod agents;
mod cluster;
mod constraints;
mod devices;
mod line;
mod meta_options;
mod report;
mod resources;
mod states;
mod unfence;

use std::io::Read;

use admin::Paths;
use admin::store::{FileStore, Store};
use line::Line;
use pacemaker_client::Place;
use report::Report;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::context::Context;
use crate::report::{Failure, Message, Outcome, Sink};

/// Word that makes `pcs` answer one call.
pub const WORD: &str = "--library-call";
/// Largest call that is read, in bytes.
const MAX_CALL_BYTES: u64 = 16 << 20;

/// What a call needs its caller to be allowed, with the names in `pcs_settings.conf`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// To be logged in is enough.
    Anybody,
    Read,
    Write,
    Grant,
    Full,
    Superuser,
}

impl Access {
    fn name(self) -> &'static str {
        match self {
            Access::Anybody => "",
            Access::Read => "read",
            Access::Write => "write",
            Access::Grant => "grant",
            Access::Full => "full",
            Access::Superuser => "superuser",
        }
    }
}

/// A call was refused or failed; its reports say why.
#[derive(Debug, PartialEq, Eq)]
pub struct Refused;

pub type Answer = Result<Value, Refused>;

/// A call: its name, who may make it, and what it does with its arguments.
#[derive(Debug)]
pub struct Call {
    pub name: &'static str,
    pub access: Access,
    pub run: fn(&mut Session<'_>, Value) -> Answer,
}

const TABLES: &[&[Call]] = &[
    access::CALLS,
    agents::CALLS,
    cluster::CALLS,
    constraints::CALLS,
    devices::CALLS,
    resources::CALLS,
    states::CALLS,
];

/// Names in the first version of the interface that do not follow from the others.
const OLD_NAMES: &[(&str, &str)] = &[
    ("cluster-property-remove-name/v1", "cluster_property.remove_cluster_name"),
    ("node-maintenance-unmaintenance/v1", "node.maintenance_unmaintenance_list"),
    ("node-standby-unstandby/v1", "node.standby_unstandby_list"),
    ("scsi-unfence-node/v2", "scsi.unfence_node"),
];

/// Calls that only the first version of the interface and nodes make.
const OLD_ONLY: &[&str] = &[
    "resource_agent.describe_agent",
    "resource_agent.list_agents",
    "resource_agent.list_agents_for_standard_and_provider",
    "resource_agent.list_ocf_providers",
    "resource_agent.list_standards",
    "status.full_cluster_status_plaintext",
    "stonith_agent.describe_agent",
    "stonith_agent.list_agents",
];

fn calls() -> impl Iterator<Item = &'static Call> {
    TABLES.iter().flat_map(|table| table.iter())
}

/// `acl.create_role`, in the first version of the interface `acl-create-role/v1`.
fn find(name: &str, is_old: bool) -> Option<&'static Call> {
    if !is_old {
        return calls().find(|call| call.name == name && !OLD_ONLY.contains(&name));
    }
    if let Some((_, today)) = OLD_NAMES.iter().find(|(old, _)| *old == name) {
        return calls().find(|call| call.name == *today);
    }
    let stem = name.strip_suffix("/v1")?;
    calls().find(|call| call.name.replace(['.', '_'], "-") == stem)
}

/// Where a call works, and to whom it reports.
pub struct Session<'a> {
    pub paths: Paths,
    pub place: Place,
    /// Seconds for a request to another node.
    pub request_timeout_s: Option<u64>,
    pub tell: &'a mut dyn FnMut(Report),
}

impl std::fmt::Debug for Session<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Session").field("place", &self.place).finish_non_exhaustive()
    }
}

/// Takes what a command says: messages become reports, results are kept.
struct Teller<'a> {
    tell: &'a mut dyn FnMut(Report),
    output: Vec<String>,
}

impl Sink for Teller<'_> {
    fn take(&mut self, message: Message) {
        match message {
            Message::Output(text) => self.output.push(text),
            other => {
                if let Some(report) = Report::of(other) {
                    (self.tell)(report);
                }
            }
        }
    }
}

impl Session<'_> {
    /// Says why a call cannot go on.
    pub fn refuse(&mut self, text: impl Into<String>) -> Refused {
        (self.tell)(Report::error(text));
        Refused
    }

    pub fn store(&self) -> Box<dyn Store> {
        match &self.place {
            Place::Live => Box::new(admin::live::LiveStore::default()),
            place => Box::new(FileStore::new(place.clone())),
        }
    }

    /// Runs the command that a call stands for; gives its output.
    pub fn run(&mut self, line: Line) -> Result<String, Refused> {
        if let Some(fault) = &line.fault {
            return Err(self.refuse(format!("Invalid command payload: {fault}")));
        }
        if line.is_idle {
            return Ok(String::new());
        }
        if line.allowed.is_empty() {
            return self.once(&line, false);
        }
        // Some complaints may be passed over and others not: all must be known before any is.
        let (result, reports) = self.kept(|session| session.once(&line, false));
        let mut errors = reports.iter().filter(|report| report.is_error()).peekable();
        if result.is_err() && errors.peek().is_some() && errors.all(|report| line.allows(report)) {
            return self.once(&line, true);
        }
        reports.into_iter().for_each(|report| (self.tell)(report));
        result
    }

    /// Does something whose reports are not passed on yet.
    pub fn kept<T>(&mut self, work: impl FnOnce(&mut Session<'_>) -> T) -> (T, Vec<Report>) {
        let mut reports = Vec::new();
        let mut keep = |report| reports.push(report);
        let result = work(&mut Session {
            paths: self.paths.clone(),
            place: self.place.clone(),
            request_timeout_s: self.request_timeout_s,
            tell: &mut keep,
        });
        (result, reports)
    }

    fn once(&mut self, line: &Line, is_forced: bool) -> Result<String, Refused> {
        let mut options = line.typed(is_forced);
        if let Some(seconds) = self.request_timeout_s {
            options.give("--request-timeout", &seconds.to_string());
        }
        let store = self.store();
        let mut teller = Teller { tell: &mut *self.tell, output: Vec::new() };
        let result = {
            let sink = &mut teller;
            let mut context = Context { options, paths: self.paths.clone(), store, sink, command: "" };
            let outcome = match (line.command, line.instead) {
                (Some(command), None) => crate::router::call(&mut context, command, &line.words),
                (_, Some(handler)) => handler(&mut context, &line.words),
                (None, None) => Err(Failure::error("this call has no command")),
            };
            said(&mut context, outcome)
        };
        result.map(|()| teller.output.join("\n"))
    }
}

/// Lets a failed command say why.
fn said(context: &mut Context<'_>, outcome: Outcome) -> Result<(), Refused> {
    match outcome {
        Ok(()) | Err(Failure::Exit(0)) => return Ok(()),
        Err(Failure::Exit(_)) => {}
        Err(Failure::Error(text) | Failure::Hinted { message: text, .. }) => {
            context.message(Message::Error(text))
        }
        Err(Failure::Issues(issues)) => issues.iter().for_each(|issue| context.message(Message::from(issue))),
        Err(Failure::Usage { message, .. }) => {
            let why = message.unwrap_or_else(|| "something is missing".into());
            context.message(Message::Error(format!("Invalid command payload: {why}")));
        }
    }
    Err(Refused)
}

/// Arguments of a call, and the command line that they stand for.
trait Arguments: DeserializeOwned {
    fn line(self) -> Line;
}

/// Reads the arguments of a call.
fn read<A: DeserializeOwned>(session: &mut Session<'_>, params: Value) -> Result<A, Refused> {
    serde_json::from_value(params)
        .map_err(|error| session.refuse(format!("Invalid command payload: {error}")))
}

/// A call that changes something and gives nothing back.
fn change<A: Arguments>(session: &mut Session<'_>, params: Value) -> Answer {
    let arguments: A = read(session, params)?;
    session.run(arguments.line()).map(|_| Value::Null)
}

/// A call that gives back what its command prints.
fn text<A: Arguments>(session: &mut Session<'_>, params: Value) -> Answer {
    let arguments: A = read(session, params)?;
    session.run(arguments.line()).map(Value::from)
}

/// A call that gives back data, which its command prints as JSON.
fn data<A: Arguments>(session: &mut Session<'_>, params: Value) -> Answer {
    let arguments: A = read(session, params)?;
    let text = session.run(arguments.line())?;
    serde_json::from_str(&text)
        .map_err(|error| session.refuse(format!("the answer is not readable: {error}")))
}

/// Declares the arguments of a call: those it needs, after a semicolon those that may be left out, and the line that they
/// stand for.
macro_rules! arguments {
    ($name:ident { $($need:ident: $type:ty),* $(; $($may:ident: $kind:ty),*)? } |$own:ident| $line:expr) => {
        #[derive(Debug, serde::Deserialize)]
        #[serde(deny_unknown_fields)]
        #[allow(dead_code, reason = "whether rules have expired is always told")]
        struct $name {
            $($need: $type,)*
            $($(#[serde(default)] $may: $kind,)*)?
        }

        impl $crate::library::Arguments for $name {
            fn line(self) -> $crate::library::line::Line {
                let $own = self;
                $line
            }
        }
    };
}
use arguments;

/// A call as the daemon hands it on.
#[derive(Debug, Deserialize)]
struct Request {
    command: String,
    /// The command is named as in the first version of the interface.
    #[serde(default)]
    is_old: bool,
    params: Value,
    #[serde(default)]
    request_timeout: Option<i64>,
    /// What the caller may do.
    #[serde(default)]
    allowed: Vec<String>,
}

fn answer(session: &mut Session<'_>, request: Request) -> Answer {
    let Some(call) = find(&request.command, request.is_old) else {
        return Err(session.refuse(format!("Unknown command '{}'", request.command)));
    };
    if call.access != Access::Anybody && !request.allowed.iter().any(|name| name == call.access.name()) {
        return Err(session.refuse("Current user is not authorized for this operation"));
    }
    session.request_timeout_s =
        request.request_timeout.and_then(|s| u64::try_from(s).ok()).filter(|s| *s > 0);
    (call.run)(session, request.params)
}

/// Answers the call on standard input. Each line of the output is a report or, at the end, how the call ended.
pub fn serve() -> i32 {
    let mut text = String::new();
    let read = std::io::stdin().take(MAX_CALL_BYTES + 1).read_to_string(&mut text);
    let request = match read
        .map_err(|error| error.to_string())
        .and_then(|_| serde_json::from_str::<Request>(&text).map_err(|error| error.to_string()))
    {
        Ok(request) => request,
        Err(error) => {
            sys::errln!("pcs {WORD}: {error}");
            return 1;
        }
    };
    // Whoever asked may have gone; the call goes on all the same.
    let say = |line: Value| sys::outln!("{line}");
    let mut tell = |report: Report| say(json!({"report": report.to_json()}));
    let place = match Place::chosen(None) {
        Ok(place) => place,
        Err(error) => {
            tell(Report::error(error.to_string()));
            say(json!({"end": "FAIL", "result": null}));
            return 0;
        }
    };
    let mut session = Session { paths: Paths::default(), place, request_timeout_s: None, tell: &mut tell };
    let (end, result) = match answer(&mut session, request) {
        Ok(result) => ("SUCCESS", result),
        Err(Refused) => ("FAIL", Value::Null),
    };
    say(json!({"end": end, "result": result}));
    0
}

#[cfg(test)]
mod tests;
