//! Integers as C's `strtoll` reads them, which is how Pacemaker reads its configuration.

/// A number with this many digits always fits in a signed 64-bit integer.
const SAFE_DIGITS: usize = 18;

/// Parses a leading integer, with optional white space and sign, and returns it with the remaining text. Returns `None` if
/// there is none. Out-of-range numbers are clamped.
pub fn leading_int(text: &str) -> Option<(i64, &str)> {
    let blanks = text.bytes().take_while(|byte| matches!(byte, b' ' | b'\t'..=b'\r')).count();
    let text = text.get(blanks..)?;
    let (negative, digits) = match text.as_bytes().first() {
        Some(b'-') => (true, text.get(1..)?),
        Some(b'+') => (false, text.get(1..)?),
        _ => (false, text),
    };
    let end = digits.bytes().take_while(u8::is_ascii_digit).count();
    if end == 0 {
        return None;
    }
    let (number, rest) = digits.split_at(end);
    let add = |value: i64, digit: u8| value * 10 + i64::from(digit - b'0');
    let value = if end <= SAFE_DIGITS {
        Some(number.bytes().fold(0, add))
    } else {
        let checked = |value: i64, digit: u8| value.checked_mul(10)?.checked_add(i64::from(digit - b'0'));
        number.bytes().try_fold(0, checked)
    };
    let value = match value {
        Some(value) if negative => -value,
        Some(value) => value,
        None if negative => i64::MIN,
        None => i64::MAX,
    };
    Some((value, rest))
}
