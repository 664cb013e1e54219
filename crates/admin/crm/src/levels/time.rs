//! The forms of dates and times that `report` and `history` accept. crmsh takes whatever Python's dateutil can read.

use jiff::civil::{Date, Time};
use jiff::tz::{Offset, TimeZone};
use jiff::{Span, Timestamp, ZonedDateTime};

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// An age in the units of `crm report`, in which `1m` is 30 days and `1M` a minute.
pub(super) fn crmsh_age(text: &str, now: &ZonedDateTime) -> Option<Timestamp> {
    let text = text.strip_prefix('-').unwrap_or(text);
    let (count, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let minutes = match unit {
        "Y" => 365 * 24 * 60,
        "m" => 30 * 24 * 60,
        "d" => 24 * 60,
        "H" => 60,
        "M" => 1,
        _ => return None,
    };
    let age = Span::new().try_minutes(i64::from(count.parse::<u32>().ok()?) * minutes).ok()?;
    now.timestamp().checked_sub(age).ok()
}

/// Parses a date, a time of today, both, or an age such as `2h`.
pub(super) fn parse(text: &str, now: &ZonedDateTime) -> Option<Timestamp> {
    let age = || {
        now.checked_sub(text.trim_start_matches('-').to_ascii_lowercase().parse::<Span>().ok()?.abs()).ok()
    };
    text.parse().ok().or_else(|| date_and_time(text, now).or_else(age).map(|time| time.timestamp()))
}

fn date_and_time(text: &str, now: &ZonedDateTime) -> Option<ZonedDateTime> {
    let mut text = text.to_ascii_lowercase().replace(" am", "am").replace(" pm", "pm");
    // The T of ISO 8601 stands between two digits.
    let is_separator = |part: &[u8]| part[0].is_ascii_digit() && part[1] == b't' && part[2].is_ascii_digit();
    if let Some(at) = text.as_bytes().windows(3).position(is_separator) {
        text.replace_range(at + 1..at + 2, " ");
    }
    let (mut time, mut zone, mut fields) = (None, now.time_zone().clone(), Vec::new());
    for word in text.split([' ', ',']).filter(|word| !word.is_empty()) {
        if let Some(named) = time.and_then(|_| time_zone(word, now)) {
            zone = named;
        } else if word.contains(':') || word.ends_with("am") || word.ends_with("pm") {
            time.replace(time_of_day(word)?).is_none().then_some(())?;
        } else if position(&WEEKDAYS, word).is_none() {
            fields.extend(word.split(['-', '/', '.']).filter(|field| !field.is_empty()));
        }
    }
    let date = if fields.is_empty() { time.and(Some(now.date()))? } else { date(&fields, now)? };
    date.to_datetime(time.unwrap_or_default()).to_zoned_datetime(zone).ok()
}

/// The position of the name that a word of at least three letters begins.
fn position(names: &[&str], word: &str) -> Option<usize> {
    names.iter().position(|name| word.len() >= 3 && name.starts_with(word))
}

/// `UTC`, an offset such as `+01:00`, or the abbreviation of the local zone as `date` prints it.
fn time_zone(word: &str, now: &ZonedDateTime) -> Option<TimeZone> {
    if matches!(word, "utc" | "gmt" | "z") {
        return Some(TimeZone::UTC);
    } else if word.eq_ignore_ascii_case(now.time_zone().to_offset_info(now.timestamp()).abbreviation()) {
        return Some(now.time_zone().clone());
    }
    let offset: i32 = Some(word.replace(':', ""))
        .filter(|word| word.len() == 5 && word.starts_with(['+', '-']))?
        .parse()
        .ok()?;
    Offset::from_seconds(offset / 100 * 3600 + offset % 100 * 60).ok().map(TimeZone::fixed)
}

/// `14:30`, `9:05:07.250`, `2pm` or `2:30pm`.
fn time_of_day(word: &str) -> Option<Time> {
    let clock = word.strip_suffix("am").or(word.strip_suffix("pm")).unwrap_or(word);
    let (whole, fraction) = clock.split_once('.').unwrap_or((clock, "0"));
    let numbers: Vec<i8> = whole.split(':').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    let (mut hour, minute, second) = match *numbers {
        [hour] => (hour, 0, 0),
        [hour, minute] => (hour, minute, 0),
        [hour, minute, second] => (hour, minute, second),
        _ => return None,
    };
    if clock != word {
        hour = Some(hour).filter(|hour| *hour <= 12)? % 12 + if word.ends_with("pm") { 12 } else { 0 };
    }
    Time::new(hour, minute, second, format!("{fraction:0<9.9}").parse().ok()?).ok()
}

/// As in dateutil, the month precedes the day unless it has a name or cannot be a month, and the year is this one by default.
fn date(fields: &[&str], now: &ZonedDateTime) -> Option<Date> {
    if let [compact] = fields {
        return Some(compact).filter(|compact| compact.len() == 8)?.parse().ok();
    }
    let named = fields.iter().find_map(|field| position(&MONTHS, field));
    let number = |field: &&str| field.trim_end_matches(['s', 't', 'n', 'r', 'd', 'h']).parse::<i16>().ok();
    let numbers: Vec<i16> = fields.iter().filter_map(number).collect();
    if numbers.len() + usize::from(named.is_some()) != fields.len() {
        return None;
    }
    let ordered = |one, other| if one > 12 { (other, one) } else { (one, other) };
    let (year, (month, day)) = match (named.and_then(|at| i16::try_from(at + 1).ok()), numbers.as_slice()) {
        (Some(month), &[day]) => (now.year(), (month, day)),
        (Some(month), &[year, day]) if year > 31 => (year, (month, day)),
        (Some(month), &[day, year]) => (year, (month, day)),
        (None, &[one, other]) => (now.year(), ordered(one, other)),
        (None, &[year, month, day]) if year > 31 => (year, (month, day)),
        (None, &[one, other, year]) => (year, ordered(one, other)),
        _ => return None,
    };
    Date::new(if year < 100 { 2000 + year } else { year }, month.try_into().ok()?, day.try_into().ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The texts are from the help of `crm report`, SUSE's guide and Hawk, and the results those of dateutil.
    #[test]
    fn times_are_read_as_crmsh_reads_them() {
        let now: ZonedDateTime = "2026-12-27T15:00:00+01:00[+01:00]".parse().unwrap();
        for (text, expected) in [
            ("2pm", "2026-12-27T14:00"),
            ("12:30 AM", "2026-12-27T00:30"),
            ("1:00", "2026-12-27T01:00"),
            ("2007/9/5 12:30", "2007-09-05T12:30"),
            ("09-Sep-07 2:00", "2007-09-09T02:00"),
            ("Aug 23 12:00", "2026-08-23T12:00"),
            ("Sun Oct 17th, 2010", "2010-10-17T00:00"),
            ("Sun Dec 27 11:30:20 UTC 2026", "2026-12-27T12:30:20"),
            ("12/1/26 10:00", "2026-12-01T10:00"),
            ("23.8.2026", "2026-08-23T00:00"),
            ("20261201", "2026-12-01T00:00"),
            ("2026-12-01T10:00:00", "2026-12-01T10:00"),
            ("2026-12-01T10:00:00+00:00", "2026-12-01T11:00"),
            ("2026-12-01 10:00:00 -0130", "2026-12-01T12:30"),
            ("-12H", "2026-12-27T03:00"),
            ("1d", "2026-12-26T15:00"),
            ("1m", "2026-11-27T15:00"),
            ("30M", "2026-12-27T14:30"),
        ] {
            let found =
                crmsh_age(text, &now).or_else(|| parse(text, &now)).unwrap_or_else(|| panic!("{text}"));
            assert_eq!(
                found.to_zoned_datetime(now.time_zone().clone()).datetime(),
                expected.parse().unwrap(),
                "{text}"
            );
        }
        for wrong in ["", "12", "soon", "2026-13-01", "25:00", "13pm", "1:00 2:00", "é"] {
            assert_eq!(crmsh_age(wrong, &now).or_else(|| parse(wrong, &now)), None, "{wrong}");
        }
    }
}
