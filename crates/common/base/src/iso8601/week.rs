//! ISO week dates.
//!
//! jiff stops at the year 9999, but a [`Time`] does not. The calendar repeats every 400 years, weekdays included, so each
//! calculation is done in the corresponding year from 2000 to 2399.

use jiff::SignedDuration;
use jiff::civil::{ISOWeekDate, Weekday, date};

use super::Time;

fn corresponding_year(year: i64) -> i16 {
    2000 + year.rem_euclid(400) as i16
}

/// The number of the year's last week, which is the one with 28 December.
pub(super) fn last_week(year: i64) -> i64 {
    date(corresponding_year(year), 12, 28).iso_week_date().week().into()
}

/// The calendar year and the day of that year, if the week date exists.
pub(super) fn to_ordinal(year: i64, week: i64, weekday: i64) -> Option<(i64, i64)> {
    let base = corresponding_year(year);
    let weekday = Weekday::from_monday_one_offset(weekday.try_into().ok()?).ok()?;
    let day = ISOWeekDate::new(base, week.try_into().ok()?, weekday).ok()?.date();
    Some((year + i64::from(day.year() - base), day.day_of_year().into()))
}

impl Time {
    /// The year to which the ISO week belongs, the week, and the weekday (Monday is 1).
    pub fn week(&self) -> (i64, i64, i64) {
        let base = corresponding_year(self.year);
        let day =
            date(base, 1, 1).saturating_add(SignedDuration::from_hours(24 * (self.day - 1))).iso_week_date();
        (
            self.year + i64::from(day.year() - base),
            day.week().into(),
            day.weekday().to_monday_one_offset().into(),
        )
    }
}
