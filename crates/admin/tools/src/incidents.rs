//! `relevo incidents`: lists incidents, and shows one as a report.

use std::ffi::OsString;
use std::path::Path;

use base::ExitCode;
use event_log::incident::{self, Incident};
use event_log::{Entry, Mask};
use jiff::{Timestamp, tz::TimeZone};
use lexopt::{Arg, Parser, ValueExt};
use serde_json::json;
use snapshot::incidents::{now_ms, zoned_time};
use xml::Document;

use crate::{err, events, out, out_raw};

const HELP: &str = "\
relevo incidents - show what went wrong, why, and what was affected

Usage: relevo incidents [OPTIONS]           List the incidents, oldest first
       relevo incidents ID|last [--json]    Show one as a report

  --open         List only the incidents that are not over
  --since WHEN   Omit those that ended before this time: '2h', '3d' or '2026-12-24 18:00'
  --json         Print JSON; docs/reference/incidents.md describes the fields
  -?, --help     Show this help

To be told of incidents by mail, webhook or script: relevo notify --help
";

#[derive(Default)]
struct Request {
    id: Option<String>,
    only_open: bool,
    since_ms: Option<i64>,
    is_json: bool,
    wants_help: bool,
}

/// Runs the command and returns its exit status.
pub fn main(arguments: Vec<OsString>) -> i32 {
    let request =
        parse(arguments).map_err(|error| (ExitCode::USAGE, format!("{error} (relevo incidents --help)")));
    let Err((status, problem)) = request.and_then(|request| show(&request)) else { return 0 };
    err(&format!("relevo incidents: {problem}"));
    status.0
}

fn parse(arguments: Vec<OsString>) -> Result<Request, lexopt::Error> {
    let (mut request, mut parser) = (Request::default(), Parser::from_args(arguments));
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Short('?' | 'h') | Arg::Long("help") => request.wants_help = true,
            Arg::Long("open") => request.only_open = true,
            Arg::Long("json") => request.is_json = true,
            Arg::Long("since") => {
                request.since_ms =
                    Some(events::moment(&parser.value()?.string()?, Timestamp::now(), &TimeZone::system())?);
            }
            Arg::Value(id) if request.id.is_none() => request.id = Some(id.string()?),
            other => return Err(other.unexpected()),
        }
    }
    Ok(request)
}

/// The event log in order, without the secrets that agents have put into their exit reasons.
pub(crate) fn masked_log(cib: Option<&Document>) -> std::io::Result<Vec<Entry>> {
    let mut mask = cib.map(Mask::of).unwrap_or_default();
    for secret in runner::secrets::all(Path::new(runner::secrets::DIRECTORY)) {
        mask.add(&secret);
    }
    let mut entries = event_log::in_order(snapshot::log_files::entries()?);
    for entry in &mut entries {
        mask.apply_to(entry);
    }
    Ok(entries)
}

fn show(request: &Request) -> Result<(), (ExitCode, String)> {
    if request.wants_help {
        out_raw(HELP);
        return Ok(());
    }
    let cib = snapshot::live::connect("relevo incidents", "").ok().map(|overview| overview.cib);
    let entries = masked_log(cib.as_ref())
        .map_err(|error| (ExitCode::NOPERM, format!("cannot read the event log: {error}. Run it as root")))?;
    if entries.is_empty() {
        return Err((
            ExitCode::NOSUCH,
            "this host has no event log. Run this command on a cluster node".into(),
        ));
    }
    let mut all = incident::find(&entries, cib.is_some());
    all.retain(|it| it.is_open() || (!request.only_open && Some(it.updated_ms) >= request.since_ms));
    let Some(id) = &request.id else {
        list(&all, request.is_json);
        return Ok(());
    };
    let missing = || (ExitCode::NOSUCH, format!("there is no incident '{id}' (relevo incidents lists them)"));
    let incident = all.iter().rfind(|it| id == "last" || it.id == *id).ok_or_else(missing)?;
    if request.is_json {
        let mut data = json!(incident);
        let timeline = incident.timeline(&entries).into_iter();
        data["timeline"] = timeline.map(|(at_ms, text)| json!({"at_ms": at_ms, "text": text})).collect();
        data["schema"] = snapshot::SCHEMA.into();
        out(&format!("{data:#}"));
    } else {
        out_raw(&incident.report(&entries, now_ms(), &zoned_time));
    }
    Ok(())
}

fn list(all: &[Incident], is_json: bool) {
    if is_json {
        return out(&format!("{:#}", json!({"schema": snapshot::SCHEMA, "incidents": all})));
    }
    if all.is_empty() {
        out("No incidents.");
    }
    for incident in all {
        let (began, state) = (events::time(incident.began_ms), incident.state.to_string());
        out(&format!("{}  {began}  {state:<10}  {}", incident.id, incident.headline(now_ms())));
    }
}
