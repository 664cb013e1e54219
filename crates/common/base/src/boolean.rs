//! Pacemaker's boolean values. corosync.conf, OCF shell functions and XML schemas each have other spellings.

/// Parses `true`, `on`, `yes`, `y`, `1` or `false`, `off`, `no`, `n`, `0`, ignoring case.
pub fn parse_bool(text: &str) -> Option<bool> {
    let is = |word: &&str| text.eq_ignore_ascii_case(word);
    if ["true", "on", "yes", "y", "1"].iter().any(is) {
        Some(true)
    } else if ["false", "off", "no", "n", "0"].iter().any(is) {
        Some(false)
    } else {
        None
    }
}

/// Whether `text` is a true boolean. Anything that is not a boolean is false.
pub fn is_true(text: &str) -> bool {
    parse_bool(text) == Some(true)
}
