//! Intervals and timeouts: a number with an optional unit (`60s`, `500ms`, `2min`), or an ISO 8601 duration (`PT10S`).

use crate::iso8601::Duration;
use crate::leading_int;

/// The units in Pacemaker Explained. A number without a unit means seconds.
const UNITS: [&str; 11] = ["", "us", "usec", "ms", "msec", "s", "sec", "m", "min", "h", "hr"];
const DAY_S: u64 = 86_400;

/// Strictly parses an interval in user input, where an error can be reported, to milliseconds. Stored values are read by
/// [`configured_interval_ms`].
pub fn parse_interval_ms(text: &str) -> Option<u64> {
    let text = text.trim();
    let is_plain = leading_int(text).is_none_or(|(_, unit)| UNITS.contains(&unit.trim_start()));
    configured_interval_ms(text).filter(|_| is_plain)
}

/// Parses an interval in the configuration as leniently as Pacemaker does: "5 Minutes" is five minutes, and "1.5s" one second.
/// With a stricter parser, a configuration that works upstream would silently get a default here.
pub fn configured_interval_ms(text: &str) -> Option<u64> {
    let text = text.trim();
    if text.starts_with('P') {
        return iso_duration_ms(text);
    }
    parse_ms(text).filter(|_| !text.starts_with('-')).and_then(|ms| u64::try_from(ms).ok())
}

/// Parses an interval exactly as Pacemaker's scheduler does, because the result is part of operation keys and digests. It may be
/// negative, and ISO 8601 durations count as in [`Duration::seconds_total`].
pub fn scheduler_interval_ms(text: &str) -> Option<i64> {
    if text.starts_with('P') {
        return Duration::parse(text).ok().map(|duration| duration.seconds_total().saturating_mul(1000));
    }
    parse_ms(text)
}

/// Parses a number with an optional unit. Decimals are ignored, and only the first letters of the unit count.
pub fn parse_ms(text: &str) -> Option<i64> {
    let (number, rest) = leading_int(text)?;
    let unit = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.').trim_start();
    let begins = |word: &str| unit.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
    let units =
        [("s", (1000, 1)), ("ms", (1, 1)), ("us", (1, 1000)), ("m", (60_000, 1)), ("h", (3_600_000, 1))];
    let named = units.into_iter().find(|(word, _)| begins(word)).map(|(_, ms)| ms);
    let (multiplier, divisor) = named.or(unit.is_empty().then_some((1000, 1)))?;
    Some(number.saturating_mul(multiplier) / divisor)
}

/// Years and months have no fixed length, so they are not accepted.
fn iso_duration_ms(text: &str) -> Option<u64> {
    let is_whole =
        text.bytes().all(|byte| byte.is_ascii_alphanumeric()) && text.contains(|c: char| c.is_ascii_digit());
    let duration =
        Duration::parse_allowing_zero(text).ok().filter(|d| is_whole && d.years == 0 && d.months == 0)?;
    let (days, seconds) = (u64::try_from(duration.days).ok()?, u64::try_from(duration.seconds).ok()?);
    Some((days * DAY_S + seconds) * 1000)
}

#[cfg(test)]
mod tests {
    use super::parse_interval_ms as ms;
    use proptest::prelude::*;

    /// Names of units, and milliseconds in one of them as a fraction.
    const UNITS: [(&str, u128, u128); 11] = [
        ("", 1000, 1),
        ("s", 1000, 1),
        ("sec", 1000, 1),
        ("ms", 1, 1),
        ("msec", 1, 1),
        ("us", 1, 1000),
        ("usec", 1, 1000),
        ("m", 60_000, 1),
        ("min", 60_000, 1),
        ("h", 3_600_000, 1),
        ("hr", 3_600_000, 1),
    ];

    #[test]
    fn units() {
        assert_eq!(ms("60s"), Some(60_000));
        assert_eq!(ms("10"), Some(10_000));
        assert_eq!(ms("5min"), Some(300_000));
        assert_eq!(ms("1500us"), Some(1));
        assert_eq!(ms("2h"), Some(7_200_000));
        assert_eq!(ms("PT10S"), Some(10_000));
        assert_eq!(ms("P1DT1M"), Some(86_460_000));
    }

    #[test]
    fn invalid_input_is_rejected() {
        for text in ["", "s", "10 parsecs", "P", "PT", "P5", "PT5", "-5s"] {
            assert_eq!(ms(text), None, "{text}");
        }
    }

    /// Pacemaker drops decimals, and matches only the first letters of a unit, ignoring case.
    #[test]
    fn stored_intervals_are_parsed_as_in_pacemaker() {
        for (text, expected) in [
            ("13MIN", 780_000),
            ("5 minutes", 300_000),
            ("10secs", 10_000),
            ("3.14 ms", 3),
            ("3.1.4", 3_000),
            ("2 hours", 7_200_000),
        ] {
            assert_eq!((super::configured_interval_ms(text), ms(text)), (Some(expected), None), "{text}");
        }
        for text in ["", ".5s", "10 parsecs", "1d", "-5s"] {
            assert_eq!(super::configured_interval_ms(text), None, "{text}");
        }
    }

    /// Builds an ISO 8601 duration from its parts, with its expected value.
    fn iso(parts: &[(u64, char)]) -> (String, u128) {
        let seconds = |unit: char| match unit {
            'W' => 604_800,
            'D' => 86_400,
            'H' => 3_600,
            'M' => 60,
            _ => 1u128,
        };
        let time = parts.iter().position(|(_, unit)| "HMS".contains(*unit));
        let mut text = String::from("P");
        for (index, (number, unit)) in parts.iter().enumerate() {
            text += if time == Some(index) { "T" } else { "" };
            text += &format!("{number}{unit}");
        }
        (text, parts.iter().map(|(number, unit)| u128::from(*number) * seconds(*unit) * 1000).sum())
    }

    proptest! {
        /// Numbers with a unit match exact arithmetic. Like Pacemaker, the parser saturates at `i64::MAX`.
        #[test]
        fn numbers_with_units(number: u64, unit in 0..UNITS.len(), gap in " {0,2}", plus in "[+]?") {
            let (name, multiply, divide) = UNITS[unit];
            let exact = (u128::from(number) * multiply).min(i64::MAX as u128) / divide;
            prop_assert_eq!(ms(&format!(" {plus}{number}{gap}{name} ")), u64::try_from(exact).ok());
        }

        #[test]
        fn iso_durations(
            days in proptest::collection::vec((0u64..100_000, "[WD]"), 0..3),
            times in proptest::collection::vec((0u64..100_000, "[HMS]"), 0..4),
        ) {
            let parts: Vec<(u64, char)> = days
                .iter()
                .chain(&times)
                .map(|(number, unit)| (*number, unit.chars().next().unwrap_or('S')))
                .collect();
            let (text, exact) = iso(&parts);
            let expected = if parts.is_empty() { None } else { u64::try_from(exact).ok() };
            prop_assert_eq!(ms(&text), expected);
        }

        /// Accepted input always begins with a digit, a plus sign or a P, and a sign is never silently dropped.
        #[test]
        fn arbitrary_input_never_panics(text in "\\PC{0,20}", near in "[+P]?[0-9]{0,22}[ a-zA-Z0-9]{0,6}") {
            for text in [&text, &near] {
                if ms(text).is_some() {
                    prop_assert!(text.trim().starts_with(|c: char| c.is_ascii_digit() || c == '+' || c == 'P'));
                }
                prop_assert_eq!(ms(&format!("-{text}")), None);
                prop_assert_eq!(ms(&format!("  {text}")), ms(text));
            }
        }
    }
}
