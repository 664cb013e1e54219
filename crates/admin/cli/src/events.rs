//! `relevo events`: prints the event log.

mod summary;

use std::time::Duration;

use base::{ExitCode, parse_interval_ms};
use event_log::{Entry, Formatter};
use jiff::civil::DateTime;
use jiff::{Timestamp, tz::TimeZone};

use crate::definition::{Command, Form, JSON, Opt};
use crate::{Call, Exit, err, out};

const SINCE: Opt =
    Opt::value("since", "WHEN", "Start at this time: '2h', '3d', '2026-12-24' or '2026-12-24 18:00'")
        .short('S');
const FAILURES: Opt = Opt::flag("failures", "Show only failures and fencing");
const FOLLOW: Opt = Opt::flag("follow", "Keep printing new entries").short('f');
const SUMMARY: Opt =
    Opt::flag("summary", "Show availability, downtime and failovers (default period: 30 days)");

pub(crate) const COMMAND: Command = Command {
    name: "events",
    about: "Show the event log",
    forms: &[Form {
        usage: "[WORD…]",
        about: Some("Show the entries that contain these words"),
        examples: &["--since 1h", "vip --failures", "--summary --since 7d"],
        options: &[SINCE, FAILURES, FOLLOW, SUMMARY, JSON],
        run,
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
With --summary, the words select resources.

A node that rejoins receives the entries that it missed. For the same events grouped by their
cause: relevo incidents";

/// How often `--follow` checks for new entries.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The parsed command line.
#[derive(Debug, Default, PartialEq, Eq)]
struct Request {
    words: Vec<String>,
    since_ms: Option<i64>,
    follows: bool,
    only_failures: bool,
    is_json: bool,
    is_summary: bool,
}

fn run(call: &Call) -> Exit {
    let request = read(call, Timestamp::now(), &TimeZone::system())?;
    Ok(if request.is_summary { summary::show(&request) } else { show(&request) })
}

fn read(call: &Call, now: Timestamp, zone: &TimeZone) -> Result<Request, String> {
    let request = Request {
        words: call.operands.iter().map(|word| word.to_lowercase()).collect(),
        since_ms: call.value(SINCE).map(|text| moment(&text, now, zone)).transpose()?,
        follows: call.has(FOLLOW),
        only_failures: call.has(FAILURES),
        is_json: call.is_json(),
        is_summary: call.has(SUMMARY),
    };

    if request.is_summary && request.follows {
        return Err("--summary cannot be combined with --follow".into());
    }
    if request.is_summary && request.only_failures {
        return Err("--summary cannot be combined with --failures".into());
    }
    if request.is_summary && request.since_ms > Some(now.as_millisecond()) {
        return Err("the time of --since is in the future".into());
    }
    Ok(request)
}

/// Parses an age, or a date with an optional time, into Unix time in ms.
pub(crate) fn moment(text: &str, now: Timestamp, zone: &TimeZone) -> Result<i64, String> {
    let days = text.strip_suffix('d').and_then(|days| days.parse::<u64>().ok());
    let ago = days.and_then(|days| days.checked_mul(86_400_000)).or_else(|| parse_interval_ms(text));
    if let Some(ago) = ago.filter(|_| text.ends_with(|last: char| last.is_ascii_alphabetic())) {
        return Ok(now.as_millisecond().saturating_sub(i64::try_from(ago).unwrap_or(i64::MAX)));
    }
    let local = text.parse::<DateTime>().ok().and_then(|date| date.to_zoned_datetime(zone.clone()).ok());
    local.map(|found| found.timestamp().as_millisecond()).ok_or_else(|| {
        format!("'{text}' is not a valid time; use '2h', '3d', '2026-12-24' or '2026-12-24 18:00'")
    })
}

fn show(request: &Request) -> ExitCode {
    // Earlier releases logged exit reasons without masking them. The secrets come from the saved CIB if possible, because
    // the log is needed most when the daemon hangs.
    let saved = pacemaker_client::read_document(&admin::Paths::default().cib_dir.join("cib.xml")).ok();
    let cib =
        saved.or_else(|| snapshot::live::connect("relevo events", "").ok().map(|overview| overview.cib));
    let mask = snapshot::secrets::mask(cib.as_ref());

    let mut formatter = Formatter::default();
    let mut printed = 0;
    loop {
        let entries = match snapshot::log_files::entries() {
            Ok(entries) => entries,
            Err(error) => return unreadable(&error),
        };
        if entries.is_empty() && !request.follows {
            return empty();
        }
        // The log was rotated, and entries that were printed are gone.
        if entries.len() < printed {
            (formatter, printed) = (Formatter::default(), 0);
        }
        let (new, count) = (entries[printed..].to_vec(), entries.len());
        // With `--follow`, late entries are printed when they arrive.
        let mut new = if printed == 0 { event_log::in_order(new) } else { new };
        formatter.learn_helpers(&new);
        for entry in &mut new {
            mask.apply_to(entry);
            let text = formatter.format(entry);
            let is_hidden = formatter
                .helper_of(entry)
                .is_some_and(|id| !request.is_json && !request.words.contains(&id.to_lowercase()));
            if !is_hidden && matches(request, entry, &text) {
                out(&if request.is_json { entry.to_line() } else { line(entry, &text) });
            }
        }
        printed = count;
        if !request.follows || sys::console::is_closed() {
            return ExitCode::OK;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn unreadable(error: &std::io::Error) -> ExitCode {
    err(&format!("relevo events: cannot read the event log: {error}. Run it as root: sudo relevo events"));
    ExitCode::NOPERM
}

fn empty() -> ExitCode {
    err(match snapshot::live::is_remote_host() {
        true => "relevo events: a remote node keeps no event log. Run this command on a cluster node",
        false => "relevo events: the event log is empty because no cluster has run on this node yet",
    });
    ExitCode::NOSUCH
}

fn matches(request: &Request, entry: &Entry, text: &str) -> bool {
    let text = text.to_lowercase();
    !entry.event.is_internal()
        && (!request.only_failures || entry.event.is_failure())
        && request.since_ms.is_none_or(|since_ms| entry.at_ms >= since_ms)
        && request.words.iter().all(|word| text.contains(word.as_str()))
}

fn line(entry: &Entry, text: &str) -> String {
    format!("{} {text}", time(entry.at_ms))
}

/// Formats a Unix time in ms as local time.
pub(crate) fn time(at_ms: i64) -> String {
    let at = Timestamp::from_millisecond(at_ms).unwrap_or_default().to_zoned_datetime(TimeZone::system());
    at.strftime("%Y-%m-%d %H:%M:%S%.3f").to_string()
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "a test says what it expects by panicking")]
mod tests {
    use super::*;

    #[test]
    fn ages_and_dates_are_parsed() {
        let now: Timestamp = "2026-12-24T18:00:00Z".parse().unwrap();
        let since = |text: &str| {
            moment(text, now, &TimeZone::UTC).map(|since_ms| (now.as_millisecond() - since_ms) / 60_000)
        };
        for (text, minutes) in [
            ("30min", 30),
            ("2h", 120),
            ("3d", 3 * 1_440),
            ("2026-12-24", 18 * 60),
            ("2026-12-24 17:30", 30),
            ("2026-12-24T17:30:00", 30),
        ] {
            assert_eq!(since(text), Ok(minutes), "{text}");
        }
        for wrong in ["yesterdax", "", "24.12.2026"] {
            assert!(since(wrong).unwrap_err().contains("is not a valid time"), "{wrong}");
        }
    }
}
