//! Date expressions.

use std::ops::RangeInclusive;

use base::iso8601::Time;
use base::leading_int;
use xml::Element;

use super::{Verdict, has_id, keyword};
use crate::text::{fitting_int, parse_int};

#[derive(Clone, Copy)]
enum Operation {
    InRange,
    After,
    Before,
    Recurring,
}

/// The first one is the default.
const OPERATIONS: [(&str, Operation); 4] = [
    ("in_range", Operation::InRange),
    ("gt", Operation::After),
    ("lt", Operation::Before),
    ("date_spec", Operation::Recurring),
];

/// The times at which a date expression holds.
pub(super) enum Schedule<'a> {
    /// From `opens` up to, but not including, `closes`.
    Window { opens: Option<Time>, closes: Option<Time> },
    /// Whenever the calendar and the clock match this `date_spec`.
    Recurring(Element<'a>),
}

impl<'a> Schedule<'a> {
    /// `None` if the expression is invalid.
    pub(super) fn read(expression: Element<'a>, now: Time) -> Option<Self> {
        let date = |name| expression.attr(name).map(|text| Time::parse(text, now)).transpose().ok();
        let child = |name| expression.children_named(name).next();
        let (opens, closes) = match keyword(expression.attr("operation"), &OPERATIONS)? {
            Operation::Recurring => return child("date_spec").filter(has_id).map(Schedule::Recurring),
            Operation::After => (date("start")?.map(next_second), None),
            Operation::Before => (None, date("end")?),
            Operation::InRange => match (date("start")?, date("end")?, child("duration")) {
                (Some(start), None, Some(length)) => (Some(start), Some(next_second(end_of(length, start)?))),
                (start, end, _) => (start, end.map(next_second)),
            },
        };
        (opens.is_some() || closes.is_some()).then_some(Schedule::Window { opens, closes })
    }

    /// The verdict, and the time at which to check again.
    pub(super) fn at(&self, now: Time) -> (Verdict, Option<Time>) {
        match *self {
            Schedule::Window { opens: Some(opens), .. } if now.compare(&opens).is_lt() => {
                (Verdict::NotYet, Some(opens))
            }
            Schedule::Window { closes: Some(closes), .. } if now.compare(&closes).is_ge() => {
                (Verdict::Expired, None)
            }
            Schedule::Window { closes, .. } => (Verdict::Satisfied, closes),
            Schedule::Recurring(spec) => {
                let mismatch = |(name, value)| match field_range(spec.attr(name)?) {
                    None => Some(Verdict::Invalid),
                    Some(range) if value < *range.start() => Some(Verdict::NotYet),
                    Some(range) => (value > *range.end()).then_some(Verdict::Expired),
                };
                (now.spec_parts().into_iter().find_map(mismatch).unwrap_or(Verdict::Satisfied), None)
            }
        }
    }
}

fn next_second(mut time: Time) -> Time {
    time.add_seconds(1);
    time
}

/// The end of a `duration` element that begins at `time`.
fn end_of(duration: Element<'_>, mut time: Time) -> Option<Time> {
    type Add = fn(&mut Time, i64);
    const FIELDS: [(&str, Add, i64); 7] = [
        ("years", Time::add_years, 1),
        ("months", Time::add_months, 1),
        ("weeks", Time::add_days, 7),
        ("days", Time::add_days, 1),
        ("hours", Time::add_seconds, 3600),
        ("minutes", Time::add_seconds, 60),
        ("seconds", Time::add_seconds, 1),
    ];
    for (name, add, factor) in FIELDS {
        let count = i32::try_from(duration.attr(name).map_or(Some(0), parse_int)?).ok()?;
        add(&mut time, i64::from(count) * factor);
    }
    has_id(&duration).then_some(time)
}

/// Reads `5`, `5-7`, `5-` or `-7`.
fn field_range(text: &str) -> Option<RangeInclusive<i64>> {
    let whole = |text| fitting_int(text).filter(|_| matches!(leading_int(text), Some((_, ""))));
    match text.split_once('-').unwrap_or((text, text)) {
        ("", last) => Some(i64::MIN..=whole(last)?),
        (first, "") => Some(whole(first)?..=i64::MAX),
        (first, last) => Some(whole(first)?..=whole(last)?),
    }
}
