//! Shared strings, and small parsers for values in the configuration and in histories.

use std::borrow::Borrow;
use std::cmp::Ordering;
use std::fmt::{self, Write};
use std::hash::{Hash, Hasher};
use std::ops::Deref;

use base::{Task, leading_int, scheduler_interval_ms};
use smol_str::{SmolStr, SmolStrBuilder};

/// A string that is cheap to copy: a literal, a short text in place, or a longer one that is shared by
/// reference count.
#[derive(Clone, Default)]
pub struct Str(SmolStr);

impl Str {
    /// A literal; never allocates.
    pub const fn lit(text: &'static str) -> Str {
        Str(SmolStr::new_static(text))
    }

    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }
}

impl Deref for Str {
    type Target = str;
    fn deref(&self) -> &str {
        self.as_str()
    }
}

impl From<&str> for Str {
    fn from(text: &str) -> Str {
        Str(text.into())
    }
}

impl From<&Task> for Str {
    fn from(task: &Task) -> Str {
        task.as_str().into()
    }
}

impl From<String> for Str {
    fn from(text: String) -> Str {
        Str(text.into())
    }
}

impl fmt::Debug for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl fmt::Display for Str {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl PartialEq for Str {
    fn eq(&self, other: &Str) -> bool {
        self.as_str() == other.as_str()
    }
}
impl Eq for Str {}
impl PartialEq<str> for Str {
    fn eq(&self, other: &str) -> bool {
        self.as_str() == other
    }
}
impl PartialEq<&str> for Str {
    fn eq(&self, other: &&str) -> bool {
        self.as_str() == *other
    }
}
impl PartialOrd for Str {
    fn partial_cmp(&self, other: &Str) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Str {
    fn cmp(&self, other: &Str) -> Ordering {
        self.as_str().cmp(other.as_str())
    }
}
impl Hash for Str {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.as_str().hash(state);
    }
}
impl Borrow<str> for Str {
    fn borrow(&self) -> &str {
        self.as_str()
    }
}

/// A small map that keeps the order of first insertion. Lookup is linear: meant for tens of entries.
#[derive(Clone, Debug, Default)]
pub struct Table {
    items: Vec<(Str, Str)>,
}

/// The first value for a name applies.
impl<N: Into<Str>, V: Into<Str>> FromIterator<(N, V)> for Table {
    fn from_iter<Pairs: IntoIterator<Item = (N, V)>>(pairs: Pairs) -> Table {
        let mut table = Table::default();
        for (name, value) in pairs {
            table.add(name, value);
        }
        table
    }
}

impl Table {
    /// Adds the values of another table for the names that have none.
    pub fn fill_from(&mut self, other: &Table) {
        for (name, value) in other.iter() {
            self.add(name.clone(), value.clone());
        }
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.items.iter().find(|(key, _)| &**key == name).map(|(_, value)| &**value)
    }

    pub fn get_str(&self, name: &str) -> Option<Str> {
        self.items.iter().find(|(key, _)| &**key == name).map(|(_, value)| value.clone())
    }

    pub fn contains(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    /// Sets, replacing an older value.
    pub fn set(&mut self, name: impl Into<Str>, value: impl Into<Str>) {
        let name = name.into();
        match self.items.iter_mut().find(|(key, _)| *key == name) {
            Some((_, old)) => *old = value.into(),
            None => self.items.push((name, value.into())),
        }
    }

    /// Sets unless there is a value already.
    pub fn add(&mut self, name: impl Into<Str>, value: impl Into<Str>) {
        let name = name.into();
        if !self.contains(&name) {
            self.items.push((name, value.into()));
        }
    }

    pub fn remove(&mut self, name: &str) {
        self.items.retain(|(key, _)| &**key != name);
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Str, &Str)> {
        self.items.iter().map(|(key, value)| (key, value))
    }

    pub fn len(&self) -> usize {
        self.items.len()
    }

    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }
}

/// Whether an optional value is present and true.
pub fn is_true(text: Option<&str>) -> bool {
    text.is_some_and(base::is_true)
}

/// Integer at the start of a text.
pub fn parse_int(text: &str) -> Option<i64> {
    leading_int(text).map(|(value, _)| value)
}

/// As upstream's "scan with minimum": clamps to 32 bits, and returns `minimum` if the value is absent, invalid or smaller.
pub fn min_int(text: Option<&str>, minimum: i32) -> i32 {
    let value = text.and_then(parse_int).unwrap_or(i64::from(minimum));
    value.clamp(i64::from(minimum), i64::from(i32::MAX)) as i32
}

/// Unsigned number of milliseconds in a history entry; 0 if absent or bad.
pub fn parse_uint(text: Option<&str>) -> u32 {
    let value = text.and_then(parse_int).unwrap_or(0);
    u32::try_from(value).unwrap_or(0)
}

/// An interval or timeout in milliseconds; 0 if invalid.
pub fn interval_ms(text: Option<&str>) -> u32 {
    text.and_then(scheduler_interval_ms).map_or(0, |ms| ms.clamp(0, i64::from(u32::MAX)) as u32)
}

/// Whether this is a valid value for an interval cluster option. Invalid values are treated as unset.
pub fn is_interval(text: &str) -> bool {
    scheduler_interval_ms(text).is_some_and(|ms| ms >= 0) && (text.starts_with('P') || is_int(text))
}

/// Whether a text begins with an integer that fits.
pub fn is_int(text: &str) -> bool {
    fitting_int(text).is_some()
}

/// Integer at the start of a text, if it fits.
pub fn fitting_int(text: &str) -> Option<i64> {
    parse_int(text).filter(|value| *value != i64::MAX && *value != i64::MIN)
}

/// Number at the start of a text, as C's `strtod` reads it (hexadecimal and infinite ones too). `None` if there
/// is none, or one that is too large or too small.
pub fn parse_double(text: &str) -> Option<f64> {
    let number = text.trim_ascii_start();
    let unsigned = number.strip_prefix(['-', '+']).unwrap_or(number);
    let sign = if number.starts_with('-') { -1.0 } else { 1.0 };
    let (value, rest) = leading_hexadecimal(unsigned).or_else(|| leading_decimal(unsigned))?;
    let is_word = unsigned.starts_with(|c: char| c.is_ascii_alphabetic());
    if value.is_infinite() && !is_word {
        return None;
    }
    // Upstream treats a zero result as underflow if the text contains any characters other than these.
    let read = text.get(..text.len() - rest.len())?;
    let is_small = value.abs() <= f64::MIN_POSITIVE && !read.chars().all(|c| "0.eE".contains(c));
    (!is_small).then_some(sign * value)
}

/// The longest decimal number, or keyword for one, at the start of a text, and the remaining text.
fn leading_decimal(text: &str) -> Option<(f64, &str)> {
    let begins_with = |word: &&str| text.get(..word.len()).is_some_and(|t| t.eq_ignore_ascii_case(word));
    let word = ["infinity", "inf", "nan"].into_iter().find(begins_with);
    let (number, rest) = text.split_at_checked(word.map_or_else(|| decimal_length(text), str::len))?;
    Some((number.parse().ok()?, rest))
}

/// Length of "12", "1.5", ".5" or "1.5e-3" at the start of a text.
fn decimal_length(text: &str) -> usize {
    let bytes = text.as_bytes();
    let digits = |from: usize| bytes.iter().skip(from).take_while(|b| b.is_ascii_digit()).count();
    let mut end = digits(0);
    if bytes.get(end) == Some(&b'.') {
        let fraction = digits(end + 1);
        if end + fraction == 0 {
            return 0;
        }
        end += 1 + fraction;
    }
    if end > 0 && matches!(bytes.get(end), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(bytes.get(end + 1), Some(b'+' | b'-')));
        let exponent = digits(end + 1 + sign);
        if exponent > 0 {
            end += 1 + sign + exponent;
        }
    }
    end
}

/// "0x1f.8p-2", and what follows it.
fn leading_hexadecimal(text: &str) -> Option<(f64, &str)> {
    let mut rest = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"))?;
    let (mut value, mut scale, mut digits, mut in_fraction) = (0.0, 1.0, 0, false);
    while let Some(c) = rest.chars().next() {
        match c.to_digit(16) {
            Some(digit) => {
                value = value * 16.0 + f64::from(digit);
                digits += 1;
                scale *= if in_fraction { 16.0 } else { 1.0 };
            }
            None if c == '.' && !in_fraction => in_fraction = true,
            None => break,
        }
        rest = rest.get(1..)?;
    }
    if digits == 0 {
        return None;
    }
    let mut power = 0;
    if let Some((exponent, after)) = rest.strip_prefix(['p', 'P']).and_then(exponent) {
        (power, rest) = (exponent, after);
    }
    Some((value / scale * f64::from(power).exp2(), rest))
}

/// A whole number without white space before it.
fn exponent(text: &str) -> Option<(i32, &str)> {
    let (value, rest) = leading_int(text).filter(|_| !text.starts_with(|c: char| c.is_ascii_whitespace()))?;
    Some((value.clamp(-5000, 5000) as i32, rest))
}

/// A timeout in whole seconds: rounded, but never 0 unless the timeout is 0.
pub fn ms_to_s(ms: u32) -> u32 {
    match ms {
        0 => 0,
        1..1000 => 1,
        _ => ms / 1000 + u32::from(ms % 1000 >= 500),
    }
}

/// Compares names as upstream sorts nodes: case-insensitively, with runs of digits compared by value.
pub fn numeric_cmp(a: &str, b: &str) -> Ordering {
    let (mut a, mut b) = (a.as_bytes(), b.as_bytes());
    while let (Some(x), Some(y)) = (a.first(), b.first()) {
        if x.is_ascii_digit() && y.is_ascii_digit() {
            let (na, ra) = split_digits(a);
            let (nb, rb) = split_digits(b);
            let order = value_of(na).cmp(&value_of(nb)).then(na.len().cmp(&nb.len()));
            if order != Ordering::Equal {
                return order;
            }
            (a, b) = (ra, rb);
        } else {
            let order = x.to_ascii_lowercase().cmp(&y.to_ascii_lowercase());
            if order != Ordering::Equal {
                return order;
            }
            (a, b) = (a.split_at(1).1, b.split_at(1).1);
        }
    }
    a.is_empty().cmp(&b.is_empty()).reverse()
}

fn split_digits(text: &[u8]) -> (&[u8], &[u8]) {
    text.split_at(text.iter().take_while(|c| c.is_ascii_digit()).count())
}

fn value_of(digits: &[u8]) -> i64 {
    digits.iter().fold(0i64, |sum, d| sum.saturating_mul(10).saturating_add(i64::from(*d - b'0')))
}

/// Compares dotted version numbers; what is missing counts as 0.
pub fn compare_versions(a: &str, b: &str) -> Ordering {
    let (mut a, mut b) = (version_parts(a), version_parts(b));
    loop {
        let (a, b) = (a.next(), b.next());
        if a.is_none() && b.is_none() {
            return Ordering::Equal;
        }
        let order = a.unwrap_or(0).cmp(&b.unwrap_or(0));
        if order != Ordering::Equal {
            return order;
        }
    }
}

/// The numeric components of a version, up to the first dot not followed by a digit, or any other character.
fn version_parts(text: &str) -> impl Iterator<Item = i64> {
    let text = text.trim_start();
    let end = text.bytes().take_while(|byte| byte.is_ascii_digit() || *byte == b'.').count();
    text.get(..end).unwrap_or("").split('.').map_while(parse_int).fuse()
}

/// `RSC_TASK_INTERVAL`: the name of an operation.
pub fn op_key(rsc: &str, task: impl AsRef<str>, interval_ms: u32) -> Str {
    // A large cluster creates a million keys, and formatting would dominate the cost.
    let mut key = SmolStrBuilder::new();
    for part in [rsc, "_", task.as_ref()] {
        key.push_str(part);
    }
    match interval_ms {
        0 => key.push_str("_0"),
        // Writing to memory cannot fail.
        _ => drop(write!(key, "_{interval_ms}")),
    }
    Str(key.finish())
}

/// The name of a notification operation.
pub fn notify_key(rsc: &str, kind: &str, task: &str) -> Str {
    format!("{rsc}_{kind}_notify_{task}_0").into()
}

/// Splits an operation key into the resource, the action and the interval in ms.
pub fn parse_op_key(key: &str) -> Option<(&str, &str, u32)> {
    let (name, interval) = split_last_word(key)?;
    let (mut resource, last) = split_last_word(name)?;
    if matches!(last, "to" | "from")
        && let Some((before, "migrate")) = split_last_word(resource)
    {
        resource = before;
    }
    if let Some((before, "pre" | "post" | "confirmed-pre" | "confirmed-post")) =
        resource.strip_suffix("_notify").and_then(split_last_word)
    {
        resource = before;
    }
    Some((resource, &name[resource.len() + 1..], parse_uint(Some(interval))))
}

/// The texts before and after the last underscore that has text on both sides.
fn split_last_word(text: &str) -> Option<(&str, &str)> {
    let (before, _) = text.strip_suffix('_').unwrap_or(text).rsplit_once('_')?;
    (!before.is_empty()).then(|| (before, &text[before.len() + 1..]))
}

/// Decoded `ACTION:TRANSITION:TARGET_RC:UUID`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransitionKey<'a> {
    pub action: i32,
    pub transition: i32,
    pub target_rc: i32,
    pub uuid: &'a str,
}

pub fn parse_transition_key(key: &str) -> Option<TransitionKey<'_>> {
    let (action, rest) = leading_int(key)?;
    let (transition, rest) = leading_int(rest.strip_prefix(':')?)?;
    let (target_rc, rest) = leading_int(rest.strip_prefix(':')?)?;
    let uuid = rest.strip_prefix(':')?.split_ascii_whitespace().next()?;
    Some(TransitionKey {
        action: action as i32,
        transition: transition as i32,
        target_rc: target_rc as i32,
        uuid,
    })
}

/// Decoded `STATUS:RC;KEY`.
pub fn parse_transition_magic(magic: &str) -> Option<(i32, i32, TransitionKey<'_>)> {
    let (status, rest) = leading_int(magic)?;
    let (rc, rest) = leading_int(rest.strip_prefix(':')?)?;
    Some((status as i32, rc as i32, parse_transition_key(rest.strip_prefix(';')?)?))
}

/// A resource id without the `:N` of a clone instance.
pub fn clone_strip(id: &str) -> &str {
    match id.rsplit_once(':') {
        Some((base, number)) if !base.is_empty() && number.bytes().all(|c| c.is_ascii_digit()) => base,
        _ => id,
    }
}

/// `CRM_meta_` name of a meta-attribute.
pub fn meta_name(name: &str) -> Str {
    format!("CRM_meta_{}", name.replace('-', "_")).into()
}

/// Formats a duration in suitable units.
pub fn readable_interval(ms: u32) -> String {
    const UNITS: [(u32, &str); 3] = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m")];
    let (mut out, mut rest) = (String::new(), ms);
    for (unit, name) in UNITS {
        if rest >= unit {
            out += &format!("{}{name}", rest / unit);
            rest %= unit;
        }
    }
    match (rest / 1000, rest % 1000) {
        (0, 0) if ms == 0 => out += "0s",
        (0, 0) => {}
        (0, part) => out += &format!("{part}ms"),
        (seconds, 0) => out += &format!("{seconds}s"),
        (seconds, part) => out += &format!("{seconds}.{part:03}s"),
    }
    out
}

#[cfg(test)]
mod tests {

    use base::parse_ms;

    use super::*;

    /// For every string of these characters, the parsed number is the longest valid prefix.
    #[test]
    fn longest_numeric_prefix_is_parsed() {
        let mut texts = vec![String::new()];
        for _ in 0..5 {
            let longer = texts.iter().flat_map(|text| "1.e-+x".chars().map(move |c| format!("{text}{c}")));
            texts = longer.chain([String::new()]).collect();
        }
        texts.extend(["inf", "INFINITYx", "infin", "nan1", "1inf"].map(str::to_string));
        for text in texts.iter().filter(|text| !text.starts_with(['+', '-'])) {
            let longest =
                (1..=text.len()).rev().find_map(|end| text[..end].parse::<f64>().ok().map(|n| (n, end)));
            let found = leading_decimal(text).map(|(number, rest)| (number, text.len() - rest.len()));
            assert_eq!(format!("{found:?}"), format!("{longest:?}"), "{text}");
        }
    }

    #[test]
    fn op_keys_split_at_the_task() {
        assert_eq!(parse_op_key("a_b_migrate_to_0"), Some(("a_b", "migrate_to", 0)));
        assert_eq!(parse_op_key("rsc_monitor_10000"), Some(("rsc", "monitor", 10000)));
        assert_eq!(
            parse_op_key("r_confirmed-post_notify_start_0"),
            Some(("r", "confirmed-post_notify_start", 0))
        );
        assert_eq!(parse_op_key("x"), None);
    }

    #[test]
    fn names_sort_by_number() {
        assert_eq!(numeric_cmp("node2", "node10"), Ordering::Less);
        assert_eq!(numeric_cmp("Node2", "node2"), Ordering::Equal);
        assert_eq!(numeric_cmp("node", "node1"), Ordering::Less);
    }

    #[test]
    fn durations() {
        assert_eq!(interval_ms(Some("20s")), 20_000);
        assert_eq!(interval_ms(Some("5min")), 300_000);
        assert_eq!(interval_ms(Some("PT10S")), 10_000);
        assert_eq!(interval_ms(Some("nonsense")), 0);
    }

    #[test]
    fn invalid_interval_options_count_as_unset() {
        let all =
            ["0", "5", "1h", "-0", "PT5S", "-5", "-1min", "P", "PT-5S", "x", "", "99999999999999999999s"];
        let good: Vec<&str> = all.into_iter().filter(|text| is_interval(text)).collect();
        assert_eq!(good, ["0", "5", "1h", "-0", "PT5S"]);
    }

    #[test]
    fn clone_names() {
        assert_eq!(clone_strip("rsc:12"), "rsc");
        assert_eq!(clone_strip("rsc:x"), "rsc:x");
    }

    proptest::proptest! {
        #[test]
        fn parsers_never_panic(text in "\\PC{0,40}") {
            let _ = (parse_op_key(&text), parse_transition_magic(&text), parse_ms(&text));
            let _ = (interval_ms(Some(&text)), compare_versions(&text, "1.2"), clone_strip(&text));
            let _ = numeric_cmp(&text, "node1");
        }
    }
}
