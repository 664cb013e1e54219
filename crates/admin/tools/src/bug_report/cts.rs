//! `--cts`: finds the time spans of CTS tests in the log of their run.

use std::path::Path;

use jiff::ZonedDateTime;
use jiff::fmt::strtime;

use super::Span;

/// The default locations of the CTS log; `--cts-log` overrides them.
const LOGS: [&str; 3] = ["/var/log/cluster-suite.log", "/var/log/messages", "/var/log/syslog"];

/// One span for each test or range of tests, as in `3,7-9`.
///
/// # Errors
/// When the list is malformed or no log contains these tests.
pub fn spans(tests: &str, log: Option<&str>, now: &ZonedDateTime) -> Result<Vec<Span>, String> {
    let candidates = log.map_or(LOGS.to_vec(), |log| vec![log]);
    let read = |path: &&str| std::fs::read(Path::new(path)).ok();
    let texts = candidates.iter().filter_map(read);
    let mut texts = texts.map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let text = texts.find(|text| text.contains("Running test"));
    let text =
        text.ok_or_else(|| format!("no CTS log found in {}: use --cts-log FILE", candidates.join(", ")))?;
    tests.split([',', ' ']).filter(|set| !set.is_empty()).map(|set| span(set, &text, now)).collect()
}

fn span(set: &str, log: &str, now: &ZonedDateTime) -> Result<Span, String> {
    let wrong = || format!("--cts {set}: expected a test number or a range such as 3-7");
    let (first, last) = set.split_once('-').unwrap_or((set, set));
    let first: u32 = first.parse().map_err(|_| wrong())?;
    let last: u32 = last.parse().map_err(|_| wrong())?;
    let from_s = begin(log, first, now).ok_or_else(|| format!("test {first} is not in the log"))?;
    // If no later test has started, this one may still be running.
    let next = last.checked_add(1).and_then(|next| begin(log, next, now));
    let to_s = next.filter(|next| *next >= from_s).unwrap_or(now.timestamp().as_second());
    Ok(Span { label: Some(format!("CTS-{set}-{}", now.strftime("%b-%d-%Y"))), from_s, to_s })
}

/// The latest start of a test. Test 0 is the setup before the first test.
fn begin(log: &str, test: u32, now: &ZonedDateTime) -> Option<i64> {
    let is_begin = |line: &&str| match test {
        0 => line.contains("BEGINNING ") && line.contains(" TESTS"),
        _ => line.split_once("Running test").is_some_and(|(_, rest)| {
            let number = rest.rsplit_once('[').and_then(|(_, rest)| rest.split(']').next());
            number.and_then(|number| number.trim().parse().ok()) == Some(test)
        }),
    };
    time(log.lines().rev().find(is_begin)?, now)
}

/// Parses the timestamp of a syslog line, which has no year.
fn time(line: &str, now: &ZonedDateTime) -> Option<i64> {
    let text = format!("{} {}", now.year(), line.get(..15)?);
    let at = strtime::parse("%Y %b %d %H:%M:%S", text).ok()?.to_datetime().ok()?;
    let at = at.to_zoned_datetime(now.time_zone().clone()).ok()?;
    let at = if at > *now { at.checked_sub(jiff::Span::new().years(1)).ok()? } else { at };
    Some(at.timestamp().as_second())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_are_found_in_the_log_of_their_run() {
        let now: ZonedDateTime = "2027-01-01T01:00:00+00:00[+00:00]".parse().unwrap();
        let log = "Dec 31 23:00:00 ctl CTS: BEGINNING 3 TESTS\n\
                   Dec 31 23:10:00 ctl CTS: Running test Flip           (nodo1) [  1]\n\
                   Dec 31 23:50:00 ctl CTS: Running test StopOnebyOne   (nodo2) [  2]\n\
                   Jan  1 00:20:00 ctl CTS: Running test Restart        (nodo2) [  3]\n";
        let at = |set: &str| span(set, log, &now).map(|span| (span.from_s, span.to_s));
        let begin = "2026-12-31T23:00:00Z".parse::<jiff::Timestamp>().unwrap().as_second();
        let minutes = |from: i64, to: i64| Ok((begin + from * 60, begin + to * 60));
        assert_eq!(at("0"), minutes(0, 10));
        assert_eq!(at("1-2"), minutes(10, 80));
        assert_eq!(at("3"), minutes(80, 120), "it may go on");
        assert!(at("4").is_err() && at("x").is_err());
        assert_eq!(span("1-2", log, &now).unwrap().label.unwrap(), "CTS-1-2-Jan-01-2027");
    }
}
