//! Parses the times that `crm_report` accepts.

use jiff::ZonedDateTime;
use jiff::civil::{Date, Time};

/// Parses `2026-12-20 13:05:00`, `2026-12-20` (midnight) or `13:05` (today) in the time zone of `now`.
pub fn parse(text: &str, now: &ZonedDateTime) -> Option<i64> {
    let mut date = now.date();
    let mut time = Time::midnight();
    let words: Vec<&str> = text.split([' ', 'T']).filter(|word| !word.is_empty()).collect();
    let (day, clock) = match words.as_slice() {
        [day, clock] => (Some(*day), Some(*clock)),
        [word] if word.contains(':') => (None, Some(*word)),
        [day] => (Some(*day), None),
        _ => return None,
    };
    if let Some(day) = day {
        let [year, month, day] = numbers(day, '-')?;
        date = Date::new(year, i8::try_from(month).ok()?, i8::try_from(day).ok()?).ok()?;
    }
    if let Some(clock) = clock {
        let with_seconds =
            if clock.matches(':').count() == 1 { format!("{clock}:0") } else { clock.to_owned() };
        let [hour, minute, second] = numbers(&with_seconds, ':')?.map(|number| i8::try_from(number).ok());
        time = Time::new(hour?, minute?, second?, 0).ok()?;
    }
    let zoned = date.to_datetime(time).to_zoned_datetime(now.time_zone().clone()).ok()?;
    Some(zoned.timestamp().as_second())
}

fn numbers(text: &str, between: char) -> Option<[i16; 3]> {
    let all: Option<Vec<i16>> = text.split(between).map(|part| part.parse().ok()).collect();
    all?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documented_time_formats_are_parsed() {
        let now: ZonedDateTime = "2011-12-16T15:00:00+01:00[+01:00]".parse().unwrap();
        // Expected values are from `date -d '2011-12-14 13:05:00 +0100' +%s` and so on.
        for (text, expected) in [
            ("2011-12-14 13:05:00", Some(1_323_864_300)),
            ("2011-12-14", Some(1_323_817_200)),
            ("2011-2-1 3:4:5", Some(1_296_525_845)),
            ("13:05:00", Some(1_324_037_100)),
            ("13:05", Some(1_324_037_100)),
            ("yesterday", None),
            ("2011-13-01", None),
            ("25:00", None),
            ("", None),
        ] {
            assert_eq!(parse(text, &now), expected, "{text}");
        }
    }
}
