//! The period to which the history is restricted.

use jiff::{Timestamp, ZonedDateTime};

use super::HistoryError;
use crate::Error;
use crate::shell::Shell;

/// Both ends are Unix times in milliseconds, and are included.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Period {
    pub from_ms: Option<i64>,
    pub to_ms: Option<i64>,
}

impl Period {
    pub fn contains(self, at_ms: i64) -> bool {
        self.from_ms.is_none_or(|from| from <= at_ms) && self.to_ms.is_none_or(|to| at_ms <= to)
    }
}

/// Parses an age, a date with an optional time, or a time of today.
fn parse(text: &str, now: &ZonedDateTime) -> Result<i64, HistoryError> {
    crate::levels::time::parse(text, now)
        .map(Timestamp::as_millisecond)
        .ok_or_else(|| HistoryError::BadTime(text.into()))
}

pub(super) fn format(at_ms: i64) -> String {
    let time =
        Timestamp::from_millisecond(at_ms).unwrap_or_default().to_zoned_datetime(sys::clock::zone().clone());
    time.strftime("%Y-%m-%d %H:%M:%S%.3f").to_string()
}

pub(super) fn limit(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let now = sys::clock::local_now();
    let time = |index: usize| {
        words.get(index).filter(|word| !word.is_empty()).map(|word| parse(word, &now)).transpose()
    };
    let period = Period { from_ms: time(0)?, to_ms: time(1)? };
    if period.from_ms.zip(period.to_ms).is_some_and(|(from, to)| from > to) {
        return Err(HistoryError::EmptyPeriod.into());
    }
    shell.state.history.period = period;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_ages_dates_or_times_of_today() {
        let now =
            "2026-03-01T12:00:00Z".parse::<Timestamp>().unwrap().to_zoned_datetime(jiff::tz::TimeZone::UTC);
        let minutes_ago =
            |text| parse(text, &now).map(|at_ms| (now.timestamp().as_millisecond() - at_ms) / 60_000);
        for (text, minutes) in [
            ("2h", 120),
            ("-12H", 720),
            ("1d", 1440),
            ("9:30", 150),
            ("2026-03-01", 720),
            ("2026/03/01 11:15", 45),
        ] {
            assert_eq!(minutes_ago(text).unwrap(), minutes, "{text}");
        }
        for wrong in ["", "12", "soon", "2026-13-01"] {
            assert!(minutes_ago(wrong).is_err(), "{wrong}");
        }
    }
}
