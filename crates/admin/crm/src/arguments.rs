//! The words of a command that is given as program arguments.

use crate::input::split;

/// Removes quotes that are part of the arguments.
///
/// crmsh joins its arguments and splits the line again, and callers without a shell rely on that: they pass
/// `ip="192.0.2.1"` as one argument, or `a="b` and `c"` as two. An argument that contains a space keeps its quotes, and
/// arguments whose quotes do not pair up are taken literally.
pub(crate) fn unquoted(arguments: Vec<String>) -> Vec<String> {
    let is_xml = arguments.iter().take(2).any(|word| word == "xml");
    if is_xml || !arguments.iter().any(|word| word.contains(['"', '\''])) {
        return arguments;
    }
    let protected = |word: &String| {
        let has_space = word.is_empty() || word.contains(char::is_whitespace);
        match (has_space, word.contains('"'), word.contains('\'')) {
            (_, false, false) | (true, true, false) => format!("'{word}'"),
            (true, false, true) => format!("\"{}\"", word.replace('\\', "\\\\")),
            _ => word.clone(),
        }
    };
    split(&arguments.iter().map(protected).collect::<Vec<_>>().join(" ")).unwrap_or(arguments)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_paired_quotes_are_removed() {
        let cases: [(&[&str], &[&str]); 4] = [
            (&["ip=\"192.0.2.1\"", "", r"a=\d"], &["ip=192.0.2.1", "", r"a=\d"]),
            (&["a=\"b", "c\""], &["a=b c"]),
            (&["a=say \"hi\"", "b=it's so"], &["a=say \"hi\"", "b=it's so"]),
            (&["a=it's"], &["a=it's"]),
        ];
        for (given, expected) in cases {
            assert_eq!(unquoted(given.iter().map(ToString::to_string).collect()), expected);
        }
    }
}
