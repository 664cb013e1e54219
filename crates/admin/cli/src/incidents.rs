//! `relevo incidents`: lists incidents, and shows one as a report.

use base::ExitCode;
use event_log::Entry;
use event_log::incident::{Incident, State};
use jiff::{Timestamp, tz::TimeZone};
use serde_json::json;
use snapshot::incidents::{now_ms, zoned_time};
use wording::Account;
use xml::Document;

use crate::definition::{Command, Form, JSON, Opt};
use crate::{Call, Exit, err, events, out, out_json};

const OPEN: Opt = Opt::flag("open", "List only the incidents that are not over");
const SINCE: Opt =
    Opt::value("since", "WHEN", "Omit those that ended before this time: '2h', '3d' or '2026-12-24 18:00'");

pub(crate) const COMMAND: Command = Command {
    name: "incidents",
    about: "Show what went wrong, why, and what was affected",
    forms: &[
        Form {
            usage: "[list]",
            about: Some("List the incidents, oldest first"),
            examples: &["--since 7d"],
            options: &[OPEN, SINCE, JSON],
            run,
        },
        Form {
            usage: "ID|last",
            about: Some("Show one as a report"),
            examples: &["last"],
            options: &[OPEN, SINCE, JSON],
            run,
        },
    ],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
To be told of incidents by mail, webhook or script: relevo help notify";

struct Request {
    id: Option<String>,
    only_open: bool,
    since_ms: Option<i64>,
    is_json: bool,
}

fn run(call: &Call) -> Exit {
    let since = call.value(SINCE).map(|text| events::moment(&text, Timestamp::now(), &TimeZone::system()));
    let request = Request {
        id: call.operands.first().cloned(),
        only_open: call.has(OPEN),
        since_ms: since.transpose()?,
        is_json: call.is_json(),
    };

    let Err((status, problem)) = show(&request) else { return Ok(ExitCode::OK) };
    err(&format!("relevo incidents: {problem}"));
    Ok(status)
}

/// The event log in order. Earlier releases logged exit reasons without masking them.
pub(crate) fn masked_log(cib: Option<&Document>) -> std::io::Result<Vec<Entry>> {
    let mask = snapshot::secrets::mask(cib);
    let mut entries = event_log::in_order(snapshot::log_files::entries()?);
    for entry in &mut entries {
        mask.apply_to(entry);
    }
    Ok(entries)
}

fn show(request: &Request) -> Result<(), (ExitCode, String)> {
    let cib = snapshot::live::connect("relevo incidents", "").ok().map(|overview| overview.cib);
    // The log supplies only the timeline, and fewer users may read it.
    let log = masked_log(cib.as_ref());
    let entries = log.as_deref().unwrap_or_default();
    let mut all = snapshot::incidents::all(entries, cib.is_some())
        .map_err(|error| (ExitCode::NOPERM, format!("the incidents are unknown: {error}. Run it as root")))?;
    if log.is_ok() && entries.is_empty() && all.is_empty() {
        return Err((
            ExitCode::NOSUCH,
            "this host has no event log. Run this command on a cluster node".into(),
        ));
    }

    all.retain(|it| it.is_open() || (!request.only_open && Some(it.updated_ms) >= request.since_ms));
    let Some(id) = &request.id else {
        list(&all, request.is_json);
        return Ok(());
    };
    let missing = || (ExitCode::NOSUCH, format!("there is no incident '{id}' (relevo incidents lists them)"));
    // The view of a node that was cut off only accompanies the incident of the others.
    let is_secondary = |it: &Incident| it.state == State::Unobserved && it.observer.is_some();
    let incident =
        all.iter().rfind(|it| it.id == *id || (id == "last" && !is_secondary(it))).ok_or_else(missing)?;
    if let Err(error) = &log {
        err(&format!(
            "relevo incidents: the timeline is omitted, because the event log cannot be read: {error}"
        ));
    }
    if request.is_json {
        let mut data = json!(Account(incident));
        let timeline = Account(incident).timeline(entries).into_iter();
        data["timeline"] = timeline.map(|(at_ms, text)| json!({"at_ms": at_ms, "text": text})).collect();
        out_json(data);
    } else {
        sys::out!("{}", Account(incident).report(entries, now_ms(), &zoned_time));
    }
    Ok(())
}

fn list(all: &[Incident], is_json: bool) {
    if is_json {
        let accounts = Vec::from_iter(all.iter().map(Account));
        return out(&format!("{:#}", json!({"schema": snapshot::SCHEMA, "incidents": accounts})));
    }
    if all.is_empty() {
        out("No incidents.");
    }
    for incident in all {
        let (began, state) = (events::time(incident.began_ms), incident.state.to_string());
        out(&format!("{}  {began}  {state:<10}  {}", incident.id, Account(incident).headline(now_ms())));
    }
}
