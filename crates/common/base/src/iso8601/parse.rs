//! Reads points in time (docs/reference/commands.md has the departures from ISO 8601).

use super::{DAY_S, Time, YEAR_MAX, month_days, week, year_days};

/// Why a text is not a valid date, time, duration or period.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DateError {
    #[error("No ISO 8601 {0} given")]
    Empty(&'static str),
    #[error("'{0}' is not a valid ISO 8601 {1}")]
    Unknown(String, &'static str),
    #[error("'{text}' is not a valid ISO 8601 {kind} because {reason}")]
    Because { text: String, kind: &'static str, reason: String },
    /// Upstream does not quote a time of day in this message.
    #[error("{text} is not a valid ISO 8601 time specification because {number} is not a valid {part}")]
    Clock { text: String, number: u32, part: &'static str },
}

impl DateError {
    pub(super) fn new(text: &str, kind: &'static str, reason: impl Into<String>) -> DateError {
        DateError::Because { text: text.into(), kind, reason: reason.into() }
    }
}

const POINT: &str = "date/time specification";
const WHITE_SPACE: [char; 6] = [' ', '\t', '\n', '\x0b', '\x0c', '\r'];

/// The text before the first slash or white space.
pub(super) fn first_word(text: &str) -> &str {
    text.split(|c| c == '/' || WHITE_SPACE.contains(&c)).next().unwrap_or(text)
}

/// The leading digits of a text, and the rest.
pub(super) fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

impl Time {
    /// Reads a date, a time of day, or both. `now` supplies the date and the offset where the text has none.
    ///
    /// # Errors
    /// The text has none of the forms, or a number is out of range.
    pub fn parse(text: &str, now: Time) -> Result<Time, DateError> {
        let ((year, day), clock) = match text.as_bytes() {
            [] => return Err(DateError::Empty(POINT)),
            [b'T', ..] => ((now.year, now.day), text.get(1..)),
            [_, _, b':', ..] => ((now.year, now.day), Some(text)),
            _ if first_word(text).eq_ignore_ascii_case("epoch") => ((1970, 1), None),
            _ => {
                let date = WrittenDate::read(text).ok_or_else(|| DateError::Unknown(text.into(), POINT))?;
                let date = date.to_ordinal().map_err(|reason| DateError::new(text, POINT, reason))?;
                let rest = text.trim_start_matches(|c| matches!(c, '0'..='9' | '-' | 'W'));
                (date, rest.strip_prefix([' ', 'T']))
            }
        };
        let mut time = Time { year, day, second: 0, offset_s: 0 };
        if let Some(clock) = clock {
            match clock_seconds(clock)? {
                DAY_S => time.add_days(1),
                second => time.second = second,
            }
            time.offset_s = written_offset(clock)?.unwrap_or(now.offset_s);
        }
        Ok(time)
    }
}

/// A date whose numbers have not been checked yet.
struct WrittenDate {
    year: u32,
    day: WrittenDay,
}

enum WrittenDay {
    Calendar { month: u32, day: u32 },
    Ordinal(u32),
    Week { week: u32, day: u32 },
}

impl WrittenDate {
    fn read(text: &str) -> Option<WrittenDate> {
        if let [year, month, day] = fields(text, '-', 4)[..] {
            return Some(WrittenDate { year, day: WrittenDay::Calendar { month, day } });
        }
        let (year, rest) = number(text)?;
        let day = match rest.strip_prefix("-W").map(|rest| separated(rest, '-')).as_deref() {
            Some(&[week, day, ..]) => WrittenDay::Week { week, day },
            _ => WrittenDay::Ordinal(number(rest.strip_prefix('-')?)?.0),
        };
        Some(WrittenDate { year, day })
    }

    /// The year and the day of the year, or the reason why there is no such date.
    fn to_ordinal(&self) -> Result<(i64, i64), String> {
        let invalid = |value: u32, what: &str| format!("'{value}' is not a valid {what}");
        let up_to = |last: i64, value: u32, what: &str| {
            Some(i64::from(value))
                .filter(|value| (1..=last).contains(value))
                .ok_or_else(|| invalid(value, what))
        };
        let year = up_to(YEAR_MAX, self.year, "year");
        match self.day {
            WrittenDay::Calendar { month, day } => {
                let (month, year) = (up_to(12, month, "month")?, year?);
                let before: i64 = (1..month).map(|earlier| month_days(earlier, year)).sum();
                Ok((year, before + up_to(month_days(month, year), day, "day of the month")?))
            }
            WrittenDay::Ordinal(day) => {
                let year = year?;
                let last = year_days(year);
                Ok((year, up_to(last, day, &format!("day of year {year} (1-{last})"))?))
            }
            WrittenDay::Week { week, day } => {
                let year = year?;
                let last = week::last_week(year);
                let week = up_to(last, week, &format!("week of year {year} (1-{last})"))?;
                week::to_ordinal(year, week, day.into()).ok_or_else(|| invalid(day, "day of the week"))
            }
        }
    }
}

/// A time of day, or the magnitude of an offset.
fn clock_seconds(text: &str) -> Result<i64, DateError> {
    const PARTS: [(&str, u32, i64); 3] = [("hour", 24, 3600), ("minute", 60, 60), ("second", 60, 1)];
    match &fields(text, ':', 2)[..] {
        [] => Err(DateError::Unknown(text.into(), "time specification")),
        [24] | [24, 0] | [24, 0, 0] => Ok(DAY_S),
        numbers => {
            let mut seconds = 0;
            for (&number, (part, limit, unit_s)) in numbers.iter().zip(PARTS) {
                if number >= limit {
                    return Err(DateError::Clock { text: text.into(), number, part });
                }
                seconds += i64::from(number) * unit_s;
            }
            Ok(seconds)
        }
    }
}

/// The offset that follows a time of day, if any.
fn written_offset(clock: &str) -> Result<Option<i64>, DateError> {
    if clock.contains('Z') {
        return Ok(Some(0));
    }
    let Some(start) = clock.find([' ', '+', '-']) else { return Ok(None) };
    let zone = clock[start..].trim_start_matches(WHITE_SPACE);
    Ok(Some(match zone.as_bytes() {
        [b'-', ..] => -clock_seconds(&zone[1..])?,
        [b'+', ..] => clock_seconds(&zone[1..])?,
        [b'0'..=b'9', ..] => clock_seconds(zone)?,
        _ => 0,
    }))
}

/// Up to three numbers, in ISO's extended format (`07:30:15`) or else its basic one (`073015`).
fn fields(text: &str, separator: char, first_width: usize) -> Vec<u32> {
    let extended = separated(text, separator);
    if extended.len() > 1 {
        return extended;
    }
    let mut rest = text;
    let group = |width: usize| {
        let start = rest.trim_start_matches(WHITE_SPACE);
        let end = start.char_indices().nth(width).map_or(start.len(), |(index, _)| index);
        let (value, unread) = number(&start[..end])?;
        rest = &start[end - unread.len()..];
        Some(value)
    };
    [first_width, 2, 2].into_iter().map_while(group).collect()
}

fn separated(text: &str, separator: char) -> Vec<u32> {
    let numbers = std::iter::successors(number(text), |(_, rest)| number(rest.strip_prefix(separator)?));
    numbers.take(3).map(|(value, _)| value).collect()
}

/// The number at the start of a text, and the rest. As upstream, it may have a sign, and wraps at 32 bits.
fn number(text: &str) -> Option<(u32, &str)> {
    let text = text.trim_start_matches(WHITE_SPACE);
    let (digits, rest) = split_digits(text.strip_prefix(['+', '-']).unwrap_or(text));
    match digits.parse::<u64>() {
        Ok(value) if text.starts_with('-') => Some((value.wrapping_neg() as u32, rest)),
        Ok(value) => Some((value as u32, rest)),
        Err(_) => (!digits.is_empty()).then_some((u32::MAX, rest)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn examples_of_each_notation() {
        for (text, utc) in [
            ("2026-03-09", "2026-03-09 00:00:00Z"),
            ("2026-03-09T0730", "2026-03-09 05:30:00Z"),
            ("2026-03-09 07:30 -05", "2026-03-09 12:30:00Z"),
            ("2026-03-09 07:30 CET", "2026-03-09 07:30:00Z"),
            ("2026-03-09 24:00", "2026-03-09 22:00:00Z"),
            ("2026-03", "2026-01-03 00:00:00Z"),
            ("2026068", "2026-06-08 00:00:00Z"),
            ("2026-W01-1", "2025-12-29 00:00:00Z"),
            ("12026-W11-1", "12026-03-09 00:00:00Z"),
        ] {
            assert_eq!(Time::parse(text, Time::from_epoch(0, 7200)).unwrap().utc_text(), utc, "{text}");
        }
    }

    #[test]
    fn numbers_wrap_at_32_bits() {
        assert_eq!(number(" -1x"), Some((u32::MAX, "x")));
        assert_eq!(number("4294967297"), Some((1, "")));
        assert_eq!(number("18446744073709551617"), Some((u32::MAX, "")));
        assert_eq!(fields("+730", ':', 2), [7, 30]);
    }
}
