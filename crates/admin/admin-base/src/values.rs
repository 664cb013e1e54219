//! Syntax of the values that operations accept.

/// Digits, with or without a sign.
pub fn is_integer(text: &str) -> bool {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// A score: an integer or plus or minus infinity.
pub fn is_score(text: &str) -> bool {
    text.strip_prefix(['+', '-']).unwrap_or(text) == "INFINITY" || is_integer(text)
}

/// Parses a duration (`20`, `20s`, `5min`, `100ms`) into seconds.
pub fn seconds(text: &str) -> Option<u64> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
    base::parse_interval_ms(text).filter(|_| is_plain).map(|ms| ms / 1000)
}

/// One of the spellings of a boolean.
pub fn is_boolean(text: &str) -> bool {
    base::parse_bool(text).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times() {
        assert_eq!(seconds("20"), Some(20));
        assert_eq!(seconds("2min"), Some(120));
        assert_eq!(seconds("1500ms"), Some(1));
        assert_eq!(seconds("5x"), None);
        assert_eq!(seconds(""), None);
    }
}
